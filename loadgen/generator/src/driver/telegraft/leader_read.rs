//! Makes an idle leader commit the entries that it has inherited.
//!
//! A leader commits entries of earlier terms only together with one of its own (Raft paper,
//! §5.4.2). A user's program need not append a no-op after an election, so its `applied_index` may
//! stay behind until the next request.

use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use tokio::time::Instant;

use super::inspector::{Inspector, leader};
use crate::driver::{ATTEMPT_LIMIT, Driver};

/// How long the replicas get to catch up by themselves, before the first read and between two
/// attempts.
const GRACE_PERIOD: Duration = Duration::from_millis(500);

/// Makes one successful read at the leader in each term, while the caller waits for the replicas to
/// catch up.
#[derive(Debug)]
pub struct LeaderRead {
    inspector: Inspector,
    /// The room to read; `None` if the system has no such route.
    room_id: Option<u64>,
    next_attempt: Instant,
    /// The leader that served the last successful read.
    last_success: Option<Leadership>,
}

/// Identifies a leader. The term alone is not enough, because a user's program without terms always
/// reports the same one.
#[derive(Debug, PartialEq)]
struct Leadership {
    number: u64,
    term: u64,
}

impl LeaderRead {
    /// Begins a wait for the replicas at `urls`, which have these `rooms`.
    pub fn new(driver: &dyn Driver, urls: &[String], rooms: &[u64]) -> Self {
        let room_id = if driver.has_http_reads() {
            rooms.first().copied()
        } else {
            None
        };
        LeaderRead {
            inspector: Inspector::new(urls),
            room_id,
            next_attempt: Instant::now() + GRACE_PERIOD,
            last_success: None,
        }
    }

    /// Reads at a new leader once the grace period is over. Call this after each poll that shows a
    /// lagging replica.
    pub async fn read_if_due(&mut self) {
        let Some(room_id) = self.room_id else {
            return;
        };
        if Instant::now() < self.next_attempt {
            return;
        }
        if let Some((number, term)) = leader(&self.inspector.statuses().await)
            && self.last_success != Some(Leadership { number, term })
        {
            let client = ReplicaClient::new(ATTEMPT_LIMIT);
            let path = format!("/v1/rooms/{room_id}/messages?limit=1");
            let error = client.get(self.inspector.url(number), &path).await.err();
            // A 404 is a completed read too, by a leader that has lost the room.
            if error.is_none_or(|error| error.status() == Some(404)) {
                self.last_success = Some(Leadership { number, term });
            }
        }
        self.next_attempt = Instant::now() + GRACE_PERIOD;
    }

    /// Whether a leader has served a read. The read is linearizable, so that leader claims to have
    /// every acknowledged write.
    pub(crate) fn has_succeeded(&self) -> bool {
        self.last_success.is_some()
    }
}
