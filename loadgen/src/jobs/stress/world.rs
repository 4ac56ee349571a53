//! Creates the users and rooms of a run, and has the state that all clients share.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::Instant;

use super::journal::Journal;
use super::live::LiveState;
use crate::driver::telegraft::builder::Builder;
use crate::driver::telegraft::call::Caller;
use crate::driver::telegraft::connections::Connections;
use crate::driver::telegraft::routes::Routes;
use crate::driver::{Limits, SetUpError};
use crate::engine::Stop;
use crate::engine::recorder::Recorder;
use crate::suite::Targets;

/// The number of users for each room, without the one who fills disks.
const USERS_PER_ROOM: usize = 2;
/// The time limit of a set-up operation. It is long, because no fault has begun yet.
const SET_UP: Duration = Duration::from_secs(20);

/// A room that clients use.
#[derive(Debug)]
pub(super) struct Room {
    pub(super) id: u64,
    /// The highest `seq` that any client has read or that was acknowledged to it.
    pub(super) known: AtomicU64,
}

/// A user, and the indexes of its rooms.
#[derive(Debug)]
pub(super) struct User {
    pub(super) id: u64,
    pub(super) rooms: Vec<usize>,
}

/// The state that all clients share.
#[derive(Debug)]
pub(super) struct World {
    pub(super) nonce: String,
    pub(super) seed: u64,
    pub(super) rooms: Vec<Room>,
    pub(super) users: Vec<User>,
    /// The room for large messages, and the id of its only member.
    pub(super) ballast: (Room, u64),
    pub(super) journal: Arc<Journal>,
    pub(super) live: Arc<LiveState>,
    pub(super) recorder: Arc<Mutex<Recorder>>,
    pub(super) stop: Stop,
    /// The end of the load. No operation begins after it.
    pub(super) until: Instant,
}

/// The users, rooms and sessions of a run.
#[derive(Debug)]
pub(super) struct People {
    /// The ids of the rooms.
    pub(super) rooms: Vec<u64>,
    pub(super) users: Vec<User>,
    /// The ids of the room for large messages and of its only member.
    pub(super) ballast: (u64, u64),
    /// The ids of the sessions, one for each client.
    pub(super) sessions: Vec<u64>,
}

impl Room {
    pub(super) fn new(id: u64) -> Self {
        Room {
            id,
            known: AtomicU64::new(0),
        }
    }

    /// Notes that a client knows the message `seq`.
    pub(super) fn learn(&self, seq: u64) {
        self.known.fetch_max(seq, Ordering::Relaxed);
    }
}

/// Creates users, rooms, memberships and sessions, and writes the memberships into the history.
///
/// # Errors
/// When something cannot be created.
pub(super) async fn set_up(
    urls: &[String],
    nonce: &str,
    rooms: usize,
    clients: usize,
    journal: &Journal,
) -> Result<People, SetUpError> {
    let routes = Arc::new(Routes::new(urls, Targets::Leader)?);
    let mut caller = Caller::new(Connections::default(), routes, 0);
    caller.limits = Limits {
        operation: SET_UP,
        ..Limits::default()
    };
    let mut builder = Builder::open(caller.clone()).await?;
    let mut sessions = Vec::new();
    for _ in 0..clients {
        sessions.push(Builder::open(caller.clone()).await?.keys.session);
    }
    let mut users = Vec::new();
    for nth in 0..rooms * USERS_PER_ROOM {
        let id = builder.create_user(format!("{nonce}-user-{nth}")).await?;
        users.push(User {
            id,
            rooms: Vec::new(),
        });
    }
    let mut room_ids = Vec::new();
    for room in 0..rooms {
        let name = format!("{nonce}-room-{room}");
        let creator = users[room].id;
        let id = builder.create_room(name, creator).await?;
        room_ids.push(id);
        users[room].rooms.push(room);
        let count = users.len();
        for (nth, user) in users.iter_mut().enumerate() {
            // Each room gets another half of the users. Its creator is a member already.
            if nth != room && (nth + room) % count < count / 2 {
                builder.join(id, user.id).await?;
                user.rooms.push(room);
            }
        }
    }
    let filler = builder.create_user(format!("{nonce}-filler")).await?;
    let ballast = builder
        .create_room(format!("{nonce}-ballast"), filler)
        .await?;
    // A user without a room cannot send anything.
    users.retain(|user| !user.rooms.is_empty());
    // Write the memberships last: the history's time begins with its first line, and should begin with
    // the load.
    journal.member(ballast, filler);
    for user in &users {
        for room in &user.rooms {
            journal.member(room_ids[*room], user.id);
        }
    }
    Ok(People {
        rooms: room_ids,
        users,
        ballast: (ballast, filler),
        sessions,
    })
}
