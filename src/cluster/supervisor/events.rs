//! The page's list of the latest events.

use std::collections::VecDeque;
use std::time::Instant;

use serde::{Serialize, Serializer};

/// The number of events that are kept.
const MAX_EVENTS: usize = 100;

/// The latest events, oldest first.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Events(VecDeque<Event>);

#[derive(Clone, Debug, Serialize)]
struct Event {
    number: u64,
    #[serde(rename = "age_ms", serialize_with = "age")]
    at: Instant,
    kind: EventKind,
    text: String,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum EventKind {
    Fault,
    /// A replica has won an election.
    Election,
    /// A replica has discarded entries.
    Discard,
    Change,
}

fn age<S: Serializer>(at: &Instant, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_u128(at.elapsed().as_millis())
}

impl Events {
    pub(super) fn push(&mut self, kind: EventKind, text: String) {
        let number = self.0.back().map_or(1, |last| last.number + 1);
        if self.0.len() == MAX_EVENTS {
            self.0.pop_front();
        }
        self.0.push_back(Event {
            number,
            at: Instant::now(),
            kind,
            text,
        });
    }
}
