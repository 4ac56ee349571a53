//! Draws the details of each operation: its kind, user, room and size.

use std::sync::Arc;

use telegraft_formats::workload::{
    Kind, NO_ROOM, Popularity, ReadPage, Share, Step, Workload, weight_of,
};

use super::People;
use crate::plan::draw::{Draws, Hot, Recency, SizeDistribution, Weighted, zipf_weights};

/// This number times the number of machines bounds the attempts to draw a reader from this
/// machine's users. The chance that all attempts fail is at most about 1 in 3,000.
const REDRAWS_PER_MACHINE: u32 = 8;

/// The distribution of rooms.
#[derive(Clone, Debug)]
enum RoomDistribution {
    Uniform(usize),
    Zipf(Arc<Weighted>),
    Hot(Hot),
    Latest(Recency),
}

/// Draws the operations of a workload.
///
/// A draw depends on earlier ones only for rooms with [`Popularity::Latest`].
#[derive(Clone, Debug)]
pub struct Mix {
    people: Arc<People>,
    /// The kinds to draw from, or the fixed sequence of kinds.
    kinds: Arc<[Kind]>,
    /// The weights of `kinds`. A sequence has none.
    weights: Option<Arc<Weighted>>,
    rooms: RoomDistribution,
    sizes: Arc<SizeDistribution>,
    read_limit: u32,
    read_latest: bool,
    inbox_limit: u32,
}

impl Mix {
    /// Returns the mix of `workload` for the population `people`.
    pub fn new(workload: &Workload, people: &Arc<People>) -> Self {
        let operations = &workload.operations;
        let has_sequence = !operations.sequence.is_empty();
        let mut kinds = Vec::new();
        let mut weights = Vec::new();
        for kind in Kind::ALL {
            if let Some(weight) = weight_of(operations, kind) {
                kinds.push(kind);
                weights.push(f64::from(weight));
            }
        }
        let room_count = people.rooms();
        Mix {
            people: Arc::clone(people),
            kinds: if has_sequence {
                operations.sequence.clone().into()
            } else {
                kinds.into()
            },
            weights: if has_sequence || weights.is_empty() {
                None
            } else {
                Some(Arc::new(Weighted::new(&weights)))
            },
            rooms: match workload.population.popularity {
                Popularity::Uniform => RoomDistribution::Uniform(room_count),
                Popularity::Zipf(exponent) => {
                    let weights = zipf_weights(room_count, exponent);
                    RoomDistribution::Zipf(Arc::new(Weighted::new(&weights)))
                }
                Popularity::Hot { rooms, share } => {
                    RoomDistribution::Hot(Hot::new(room_count, rooms, share))
                }
                Popularity::Latest(exponent) => {
                    RoomDistribution::Latest(Recency::new(room_count, exponent))
                }
            },
            sizes: Arc::new(SizeDistribution::new(workload.message_bytes.clone())),
            read_limit: to_u32(operations.read.map_or(0, |read| read.limit)),
            read_latest: operations
                .read
                .is_some_and(|read| read.page == ReadPage::Latest),
            inbox_limit: to_u32(operations.inbox.map_or(0, |inbox| inbox.limit)),
        }
    }

    /// Draws an operation: its kind by weight, its room by popularity, and for sends and reads a
    /// member of the room as its user.
    ///
    /// # Panics
    /// When the workload has a sequence instead of weights.
    pub fn drawn(&mut self, due_ns: u64, draws: &mut Draws) -> Step {
        let weights = self.weights.as_ref();
        let nth = weights
            .expect("the operations of a sequence are not drawn")
            .pick(draws);
        let kind = self.kinds[nth];
        let (user, room) = match kind {
            Kind::Send | Kind::Read => {
                let room = self.draw_room(draws);
                (self.draw_member(room, draws), room)
            }
            Kind::Join => (self.draw_user(draws), self.draw_room(draws)),
            Kind::Inbox | Kind::CreateRoom => (self.draw_user(draws), NO_ROOM),
        };
        self.step(due_ns, kind, user, room, draws)
    }

    /// If the step continues from its user's reading position, redraws the user until one belongs
    /// to `shard`. The step keeps its user if no draw succeeds, as in a room without such a member.
    pub(super) fn redraw_reader(&self, shard: Share, step: Step, draws: &mut Draws) -> Step {
        let uses_position = step.kind == Kind::Inbox || (step.kind == Kind::Read && !step.latest);
        if !uses_position || shard.has(step.user.into()) {
            return step;
        }
        for _ in 0..REDRAWS_PER_MACHINE * shard.of {
            let user = match step.kind {
                Kind::Read => self.draw_member(step.room, draws),
                _ => self.draw_user(draws),
            };
            if shard.has(user.into()) {
                return Step { user, ..step };
            }
        }
        step
    }

    /// Returns the `nth` operation of a user who does the sequence, and draws the room.
    pub(crate) fn in_turn(&mut self, due_ns: u64, nth: u64, user: u32, draws: &mut Draws) -> Step {
        let position = nth % self.kinds.len() as u64;
        let kind = self.kinds[usize::try_from(position).expect("the remainder is below a usize")];
        let room = match kind {
            Kind::Send | Kind::Read => {
                let rooms = self.people.rooms_of(user);
                rooms[draws.index_below(rooms.len())]
            }
            Kind::Join => self.draw_room(draws),
            Kind::Inbox | Kind::CreateRoom => NO_ROOM,
        };
        self.step(due_ns, kind, user, room, draws)
    }

    /// Whether the workload has a sequence. Otherwise operations are drawn by weight.
    pub(crate) fn is_in_turn(&self) -> bool {
        self.weights.is_none() && !self.kinds.is_empty()
    }

    /// Returns the length of the sequence.
    pub fn turns(&self) -> usize {
        self.kinds.len()
    }

    /// Returns the population.
    pub fn people(&self) -> &Arc<People> {
        &self.people
    }

    fn step(&self, due_ns: u64, kind: Kind, user: u32, room: u32, draws: &mut Draws) -> Step {
        Step {
            due_ns,
            kind,
            user,
            room,
            size: match kind {
                Kind::Send => to_u32(self.sizes.size(draws)),
                Kind::Read => self.read_limit,
                Kind::Inbox => self.inbox_limit,
                Kind::Join | Kind::CreateRoom => 0,
            },
            latest: kind == Kind::Read && self.read_latest,
        }
    }

    fn draw_user(&self, draws: &mut Draws) -> u32 {
        to_u32(draws.index_below(self.people.users()))
    }

    fn draw_member(&self, room: u32, draws: &mut Draws) -> u32 {
        let members = self.people.members_of(room);
        members[draws.index_below(members.len())]
    }

    fn draw_room(&mut self, draws: &mut Draws) -> u32 {
        to_u32(match &mut self.rooms {
            RoomDistribution::Uniform(count) => draws.index_below(*count),
            RoomDistribution::Zipf(zipf) => zipf.pick(draws),
            RoomDistribution::Hot(hot) => hot.pick(draws),
            RoomDistribution::Latest(recency) => recency.room(draws),
        })
    }
}

fn to_u32(value: usize) -> u32 {
    u32::try_from(value).expect("sizes and populations are bounded")
}
