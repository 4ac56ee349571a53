//! Measures delivery latency, the operation `seen`: the time from a send's due time until an online
//! member of its room has the message.

use std::collections::HashMap;
use std::sync::Mutex;

use telegraft_formats::workload::Workload;
use tokio::time::Instant;

use super::locked;
use super::recorder::{Counts, Window, record_time};
use crate::body::MessageId;
use crate::plan::People;

/// The most undelivered messages that are tracked; they take about 200 MB. Further messages are
/// counted as undelivered.
const MAX_PENDING: usize = 4_000_000;

/// The messages that some online member does not have yet, and the times of all deliveries so far.
#[derive(Debug)]
pub struct Deliveries {
    /// Only the messages that are due in this window are measured.
    window: Window,
    /// The number of users whose polls are measured. These are the users with the lowest numbers.
    pollers: usize,
    /// For each room, the number of members who get its messages by polling or by a subscription
    /// that they read.
    online_members: Vec<u32>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    pending: HashMap<MessageId, PendingMessage>,
    counts: Counts,
}

#[derive(Debug)]
struct PendingMessage {
    due: Instant,
    /// The number of members that have not received the message yet.
    waiting_members: u32,
    /// Whether the message is known to be in its room: it was acknowledged, or a member has
    /// received it.
    is_stored: bool,
}

impl Deliveries {
    /// Counts the messages of a load that is measured in `window`.
    pub fn new(workload: &Workload, people: &People, mut window: Window) -> Self {
        let pollers = match workload.polling {
            Some(polling) if polling.seen => polling.online(&workload.population),
            _ => 0,
        };
        window.to = window.from + window.length().saturating_sub(workload.unpolled_tail());
        let listeners = workload
            .listening
            .map_or(0, |listening| listening.readers());
        let mut online_members = vec![0; people.rooms()];
        // Both pollers and listeners are the users with the lowest numbers. A user who is both gets
        // each message twice.
        for user in (0..).take(pollers).chain((0..).take(listeners)) {
            for room in people.rooms_of(user) {
                online_members[*room as usize] += 1;
            }
        }
        Deliveries {
            window,
            pollers,
            online_members,
            state: Mutex::default(),
        }
    }

    /// Whether this user's reads of its inbox are measured as deliveries.
    pub(crate) fn is_poller(&self, user: u32) -> bool {
        (user as usize) < self.pollers
    }

    /// Notes a message before it is sent. It may arrive before its acknowledgement.
    pub(crate) fn record_send(&self, id: MessageId, room: u32, due: Instant) {
        let waiting_members = self.online_members[room as usize];
        if waiting_members == 0 || !self.window.contains(due) {
            return;
        }
        let mut state = locked(&self.state);
        if state.pending.len() >= MAX_PENDING {
            state.counts.unfinished += u64::from(waiting_members);
            return;
        }
        state.pending.insert(
            id,
            PendingMessage {
                due,
                waiting_members,
                is_stored: false,
            },
        );
    }

    pub(crate) fn record_acknowledgement(&self, id: MessageId) {
        if let Some(message) = locked(&self.state).pending.get_mut(&id) {
            message.is_stored = true;
        }
    }

    /// Notes that one member has these messages at the moment `at`.
    pub(crate) fn record_arrival(&self, ids: impl IntoIterator<Item = MessageId>, at: Instant) {
        let State { pending, counts } = &mut *locked(&self.state);
        for id in ids {
            let Some(message) = pending.get_mut(&id) else {
                continue;
            };
            counts.ok += 1;
            record_time(
                &mut counts.response,
                at.saturating_duration_since(message.due),
            );
            message.waiting_members -= 1;
            message.is_stored = true;
            if message.waiting_members == 0 {
                pending.remove(&id);
            }
        }
    }

    /// Whether a member still lacks a message that is known to be stored.
    pub(crate) fn has_undelivered(&self) -> bool {
        locked(&self.state)
            .pending
            .values()
            .any(|message| message.is_stored)
    }

    /// Returns the counts. A missing delivery is counted as unfinished, unless its message may
    /// never have been stored.
    pub fn counts(&self) -> Counts {
        let state = locked(&self.state);
        let mut counts = state.counts.clone();
        let pending = state.pending.values().filter(|message| message.is_stored);
        counts.unfinished += pending
            .map(|message| u64::from(message.waiting_members))
            .sum::<u64>();
        counts
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_stored_message_counts_once_for_each_online_member() {
        let from = Instant::now();
        let to = from + Duration::from_secs(1);
        let deliveries = Deliveries {
            window: Window { from, to },
            pollers: 0,
            online_members: vec![3],
            state: Mutex::default(),
        };
        let [early, acknowledged, unknown, late] =
            [0, 1, 2, 3].map(|number| MessageId { client: 0, number });
        for (id, due) in [
            (early, from),
            (acknowledged, from),
            (unknown, from),
            (late, to),
        ] {
            deliveries.record_send(id, 0, due);
        }
        assert!(!deliveries.has_undelivered());
        tokio::time::advance(Duration::from_millis(2)).await;
        deliveries.record_arrival([early, late], Instant::now());
        deliveries.record_acknowledgement(acknowledged);
        let counts = deliveries.counts();
        assert_eq!((counts.ok, counts.unfinished), (1, 2 + 3));
        assert_eq!(counts.response.max(), 2000);
    }
}
