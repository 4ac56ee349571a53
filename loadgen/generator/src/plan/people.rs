//! Generates the population of a run: users, rooms and memberships.

use telegraft_formats::workload::{Popularity, Population};

use super::stream;
use crate::plan::draw::{Draws, Hot, Weighted, zipf_weights};

/// The most attempts to draw a room that the user has not joined yet. If all fail, the user joins
/// the first such room.
const MAX_ATTEMPTS: usize = 64;

/// Lists of numbers in one allocation.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PackedLists {
    /// The index in `items` at which each list starts, and the end of the last list.
    starts: Vec<usize>,
    items: Vec<u32>,
}

impl PackedLists {
    fn new(lists: impl Iterator<Item = Vec<u32>>) -> Self {
        let mut all = PackedLists {
            starts: vec![0],
            items: Vec::new(),
        };
        for list in lists {
            all.items.extend_from_slice(&list);
            all.starts.push(all.items.len());
        }
        all
    }

    fn get(&self, nth: u32) -> &[u32] {
        let nth = nth as usize;
        &self.items[self.starts[nth]..self.starts[nth + 1]]
    }

    fn len(&self) -> usize {
        self.starts.len() - 1
    }
}

/// A population. Users and rooms are numbered from 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct People {
    /// The rooms of each user, in ascending order.
    rooms: PackedLists,
    /// The members of each room, in ascending order.
    members: PackedLists,
    /// The creator of each room.
    creators: Vec<u32>,
    /// The number of messages in each room before the load begins.
    prefill: usize,
}

impl People {
    /// Draws the memberships of a workload's population.
    pub fn new(population: &Population, seed: u64) -> Self {
        let users = to_u32(population.users);
        let rooms = population.rooms;
        let rooms_per_user = population.rooms_per_user;
        let rooms_by_user: Vec<Vec<u32>> = match population.room_sizes {
            // Rooms are assigned round-robin, so their sizes differ by one at most. Nothing is
            // drawn.
            Popularity::Uniform | Popularity::Latest(_) => (0..population.users)
                .map(|user| {
                    let memberships = user * rooms_per_user..(user + 1) * rooms_per_user;
                    memberships.map(|nth| to_u32(nth % rooms)).collect()
                })
                .collect(),
            Popularity::Zipf(exponent) => {
                let zipf = Weighted::new(&zipf_weights(rooms, exponent));
                (0..users)
                    .map(|user| draw_rooms(population, seed, user, |draws| zipf.pick(draws)))
                    .collect()
            }
            Popularity::Hot { rooms: hot, share } => {
                let hot = Hot::new(rooms, hot, share);
                (0..users)
                    .map(|user| draw_rooms(population, seed, user, |draws| hot.pick(draws)))
                    .collect()
            }
        };
        Self::from_memberships(rooms_by_user, rooms, population.prefill)
    }

    /// Returns a population in which the users have these rooms, of `rooms` in total. The first
    /// user joins every room that has no member.
    pub(crate) fn from_memberships(
        mut rooms_by_user: Vec<Vec<u32>>,
        rooms: usize,
        prefill: usize,
    ) -> Self {
        let mut members: Vec<Vec<u32>> = vec![Vec::new(); rooms];
        for (user, rooms) in (0..).zip(&mut rooms_by_user) {
            rooms.sort_unstable();
            rooms.dedup();
            for room in rooms {
                members[*room as usize].push(user);
            }
        }
        for (room, members) in (0..).zip(&mut members) {
            if members.is_empty() {
                members.push(0);
                let first_users_rooms = &mut rooms_by_user[0];
                let at = first_users_rooms.partition_point(|other| *other < room);
                first_users_rooms.insert(at, room);
            }
        }
        People {
            creators: members.iter().map(|members| members[0]).collect(),
            rooms: PackedLists::new(rooms_by_user.into_iter()),
            members: PackedLists::new(members.into_iter()),
            prefill,
        }
    }

    /// Returns the number of users.
    pub fn users(&self) -> usize {
        self.rooms.len()
    }

    /// Returns the number of rooms.
    pub fn rooms(&self) -> usize {
        self.members.len()
    }

    /// Returns the rooms of a user, in ascending order.
    pub fn rooms_of(&self, user: u32) -> &[u32] {
        self.rooms.get(user)
    }

    /// Returns the members of a room, in ascending order. There is at least one.
    pub fn members_of(&self, room: u32) -> &[u32] {
        self.members.get(room)
    }

    /// Returns the member who creates a room and sends its first messages.
    pub fn creator(&self, room: u32) -> u32 {
        self.creators[room as usize]
    }

    /// Returns the number of messages in each room before the load begins.
    pub fn prefill(&self) -> usize {
        self.prefill
    }
}

/// Draws the rooms of a user, each at most once. First, all rooms are assigned to the users
/// round-robin, so that no room stays empty.
fn draw_rooms(
    population: &Population,
    seed: u64,
    user: u32,
    mut draw: impl FnMut(&mut Draws) -> usize,
) -> Vec<u32> {
    let Population {
        users,
        rooms,
        rooms_per_user,
        ..
    } = *population;
    let mut draws = Draws::new(seed, stream::MEMBERS, u64::from(user));
    let mut joined: Vec<u32> = (user as usize..rooms).step_by(users).map(to_u32).collect();
    while joined.len() < rooms_per_user {
        let is_new = |room: &u32| !joined.contains(room);
        let room = (0..MAX_ATTEMPTS)
            .map(|_| to_u32(draw(&mut draws)))
            .find(is_new)
            .or_else(|| (0..to_u32(rooms)).find(is_new));
        joined.push(room.expect("a user has at most as many rooms as there are"));
    }
    joined
}

fn to_u32(index: usize) -> u32 {
    u32::try_from(index).expect("populations are bounded")
}
