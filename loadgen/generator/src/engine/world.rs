//! The state that all clients of a run share: users, rooms, and what clients have read of them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use telegraft_cluster::http::Consistency;
use telegraft_formats::systems::{Promise, Promises};

use super::deliveries::Deliveries;
use crate::plan::People;

/// How closely clients check responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checks {
    /// Compare each response with everything that any client had read before the request.
    Full,
    /// As [`Full`](Checks::Full), but reads may be stale.
    MayBeStale,
    /// The numbers of a room's messages ascend, and may have gaps.
    Ascending {
        /// Whether a read must find a message if one was acknowledged before.
        fresh: bool,
    },
    /// Check only that responses are well-formed, because the system stores nothing.
    Shape,
}

impl Checks {
    /// Returns the checks that fit a system's guarantees and the consistency that its reads ask
    /// for.
    pub fn of(promises: Promises, wanted: Consistency) -> Self {
        let fresh = promises.consistency(wanted) != Consistency::Local;
        if !promises.has(Promise::Stores) {
            Checks::Shape
        } else if !promises.has(Promise::Numbers) {
            Checks::Ascending { fresh }
        } else if fresh {
            Checks::Full
        } else {
            Checks::MayBeStale
        }
    }
}

/// What a user has read. Several clients may act for one user at once, as its devices.
#[derive(Debug, Default)]
pub struct UserState {
    /// The cursor at which the next page of the user's inbox begins.
    pub(crate) cursor: Option<String>,
    /// The `seq` of the last message in the user's inbox, by room id.
    pub(crate) inbox_seqs: BTreeMap<u64, u64>,
    /// The `seq` up to which the user has read each room, in the order of `People::rooms_of`.
    pub(crate) read_seqs: Vec<u64>,
    /// The ids of rooms that the user may have joined during the run.
    pub joined: Vec<u64>,
}

/// The state that all clients of a run share.
#[derive(Debug)]
pub struct World {
    /// The run's nonce.
    pub nonce: String,
    /// How closely responses are checked.
    pub checks: Checks,
    /// The users and their rooms.
    pub people: Arc<People>,
    /// The ids of the users, by number; 0 for users for which this machine does not act.
    pub users: Vec<u64>,
    /// The ids of the rooms, by number.
    pub rooms: Vec<u64>,
    /// Whether clients of other machines act for the same users.
    pub users_are_shared: bool,
    /// Tracks which members still wait for which message. It is set at the start of a load that
    /// measures deliveries.
    pub deliveries: OnceLock<Deliveries>,
    /// For each room, the highest `seq` that any client has read or that was acknowledged to it.
    seen_seqs: Vec<AtomicU64>,
    user_states: Vec<Mutex<UserState>>,
}

impl World {
    /// Creates a world in which nothing has been read yet.
    pub fn new(
        nonce: String,
        checks: Checks,
        people: Arc<People>,
        users: Vec<u64>,
        rooms: Vec<u64>,
    ) -> Self {
        let state = |user| UserState {
            read_seqs: vec![0; people.rooms_of(user).len()],
            ..UserState::default()
        };
        let count = u32::try_from(users.len()).expect("populations are bounded");
        let user_states = (0..count).map(|user| Mutex::new(state(user))).collect();
        World {
            nonce,
            checks,
            people,
            seen_seqs: rooms.iter().map(|_| AtomicU64::new(0)).collect(),
            users,
            rooms,
            users_are_shared: false,
            deliveries: OnceLock::new(),
            user_states,
        }
    }

    /// Whether clients compare responses with earlier ones.
    pub(crate) fn checks_consistency(&self) -> bool {
        self.checks != Checks::Shape
    }

    /// Whether a read must return everything that any client had read before it began.
    pub(crate) fn requires_fresh_reads(&self) -> bool {
        self.checks == Checks::Full
    }

    /// Returns the highest `seq` of a room that any client knows. A fresh read that begins after
    /// this call must reach at least this `seq`.
    pub(crate) fn highest_seen_seq(&self, room: u32) -> u64 {
        self.seen_seqs[room as usize].load(Ordering::Acquire)
    }

    /// Notes that a client has read a message of a room, or that it was acknowledged.
    pub(crate) fn mark_seen(&self, room: u32, seq: u64) {
        self.seen_seqs[room as usize].fetch_max(seq, Ordering::AcqRel);
    }

    /// Locks what a user has read. Callers hold the lock for moments only, never across a request.
    pub fn state(&self, user: u32) -> MutexGuard<'_, UserState> {
        crate::locked(&self.user_states[user as usize])
    }
}
