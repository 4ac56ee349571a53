//! Creates the users and rooms of a run, and has the state that all clients share.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use telegraft_formats::systems::{Promise, Promises};
use telegraft_formats::workload::Targets;
use telegraft_generator::driver::telegraft::builder::Builder;
use telegraft_generator::driver::telegraft::call::{Caller, Keys};
use telegraft_generator::driver::telegraft::connections::Connections;
use telegraft_generator::driver::telegraft::routes::Routes;
use telegraft_generator::driver::{Limits, SetUpError};
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::recorder::Recorder;

use super::journal::Journal;
use super::live::LiveState;
use crate::threads::lock;

/// The number of users per room, excluding the author of the messages that fill disks.
const USERS_PER_ROOM: usize = 2;
/// The messages of a room whose ids are remembered: those of about half a minute.
const MAX_REMEMBERED: usize = 1024;
/// The time limit of a set-up operation. It is long, because no fault has begun yet.
const SET_UP_TIMEOUT: Duration = Duration::from_secs(20);

/// A room that clients use.
#[derive(Debug)]
pub(super) struct Room {
    pub(super) id: u64,
    /// The highest `seq` that any client has read or that was acknowledged to it.
    pub(super) highest_seq: AtomicU64,
    /// The ids of the newest messages by seq, as acknowledgements and subscriptions had them.
    recent_ids: Mutex<BTreeMap<u64, String>>,
}

/// A user, and the indexes of its rooms.
#[derive(Debug)]
pub(super) struct User {
    pub(super) id: u64,
    pub(super) rooms: Vec<usize>,
}

/// The state that all clients share.
#[derive(Debug)]
pub(super) struct StressWorld {
    pub(super) promises: Promises,
    /// Whether the cluster keeps only some messages.
    pub(super) drops_messages: bool,
    pub(super) nonce: String,
    pub(super) seed: u64,
    pub(super) rooms: Vec<Room>,
    pub(super) users: Vec<User>,
    /// The room for large messages.
    pub(super) ballast_room: Room,
    /// The id of that room's only member.
    pub(super) ballast_author: u64,
    pub(super) journal: Arc<Journal>,
    pub(super) live: Arc<LiveState>,
    pub(super) recorder: Arc<Mutex<Recorder>>,
    pub(super) stop: Stop,
    /// The end of the load. No operation begins after it.
    pub(super) load_ended: Stop,
}

impl StressWorld {
    /// Whether the load has ended, or the run was stopped.
    pub(super) fn is_over(&self) -> bool {
        self.load_ended.is_stopped() || self.stop.is_stopped()
    }
}

/// The users, rooms and sessions of a run.
#[derive(Debug)]
pub(super) struct Accounts {
    /// The ids of the rooms.
    pub(super) rooms: Vec<u64>,
    pub(super) users: Vec<User>,
    /// The id of the room for the large messages that fill disks.
    pub(super) ballast_room: u64,
    /// The id of that room's only member.
    pub(super) ballast_author: u64,
    /// The session of each client, if the system has sessions.
    pub(super) sessions: Vec<Option<Keys>>,
}

impl Room {
    pub(super) fn new(id: u64) -> Self {
        Room {
            id,
            highest_seq: AtomicU64::new(0),
            recent_ids: Mutex::default(),
        }
    }

    /// Records which message has `seq`. If a different message had that seq before, returns its id.
    pub(super) fn record_message_id(&self, seq: u64, id: &str) -> Option<String> {
        let mut recent_ids = lock(&self.recent_ids);
        let first = recent_ids.entry(seq).or_insert_with(|| id.to_owned());
        let conflicting_id = if first == id {
            None
        } else {
            Some(first.clone())
        };
        if recent_ids.len() > MAX_REMEMBERED {
            recent_ids.pop_first();
        }
        conflicting_id
    }

    /// Notes that a client knows the message `seq`.
    pub(super) fn raise_highest_seq(&self, seq: u64) {
        self.highest_seq.fetch_max(seq, Ordering::Relaxed);
    }
}

/// Creates users, rooms, memberships and sessions, and writes the memberships into the history.
///
/// # Errors
/// When something cannot be created.
pub(super) async fn set_up(
    urls: &[String],
    nonce: &str,
    promises: Promises,
    rooms: usize,
    clients: usize,
    journal: &Journal,
) -> Result<Accounts, SetUpError> {
    let routes = Arc::new(Routes::new(urls, Targets::Leader)?);
    let mut caller = Caller::new(Connections::default(), routes, 0);
    caller.limits = Limits {
        operation: SET_UP_TIMEOUT,
        ..Limits::default()
    };
    let mut builder = Builder::open(caller.clone(), promises).await?;
    let mut sessions = Vec::new();
    for _ in 0..clients {
        sessions.push(Builder::open(caller.clone(), promises).await?.keys);
    }
    if !promises.has(Promise::Accounts) {
        // Users and rooms exist as soon as they are named.
        let user = |(id, room)| User {
            id,
            rooms: vec![room],
        };
        return Ok(Accounts {
            rooms: (1..=rooms as u64).collect(),
            users: (1..).zip(0..rooms).map(user).collect(),
            ballast_room: rooms as u64 + 1,
            ballast_author: 1,
            sessions,
        });
    }
    let mut users = Vec::new();
    for index in 0..rooms * USERS_PER_ROOM {
        let id = builder.create_user(format!("{nonce}-user-{index}")).await?;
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
        for (index, user) in users.iter_mut().enumerate() {
            // Each room gets another half of the users. Its creator is a member already.
            if index != room && (index + room) % count < count / 2 {
                builder.join(id, user.id).await?;
                user.rooms.push(room);
            }
        }
    }
    let ballast_author = builder.create_user(format!("{nonce}-filler")).await?;
    let ballast_room = builder
        .create_room(format!("{nonce}-ballast"), ballast_author)
        .await?;
    // A user without a room cannot send anything.
    users.retain(|user| !user.rooms.is_empty());
    // Write the memberships last: the history's time begins with its first line, and should begin
    // with the load.
    journal.member(ballast_room, ballast_author);
    for user in &users {
        for room in &user.rooms {
            journal.member(room_ids[*room], user.id);
        }
    }
    Ok(Accounts {
        rooms: room_ids,
        users,
        ballast_room,
        ballast_author,
        sessions,
    })
}
