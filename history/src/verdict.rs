//! The result of a check.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::op::{Consistency, EventType, Kind};

/// The result of checking a history.
///
/// Rules are given by name, not as a [`Rule`](crate::Rule), so that a stored verdict stays
/// readable after a rule has been renamed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Verdict {
    /// The first violations and the first one of each rule, explained: at most
    /// [`CheckOptions::max_explained`](crate::CheckOptions).
    pub violations: Vec<Violation>,
    /// The number of violations of each rule, including those that are not explained.
    pub violated: BTreeMap<String, u64>,
    /// The number of lines.
    pub lines: u64,
    /// The time from the first line to the last, in nanoseconds.
    pub span_ns: u64,
    /// The number of operations by kind and consistency.
    pub operations: Vec<Operations>,
    /// The number of rooms that were sent to or read.
    pub rooms: u64,
    /// The number of acknowledged sends.
    pub acknowledged: u64,
    /// The number of sends with an unknown outcome, including those that were open at the end.
    pub unknown_sends: u64,
    /// The number of unknown sends whose message some read shows.
    pub unknown_appeared: u64,
    /// The number of messages that must exist although no read shows them and no answer
    /// acknowledged them: their rooms have messages with higher seqs.
    pub unknown_implied: u64,
    /// The number of messages in the answers to reads and inboxes.
    pub values_read: u64,
    /// How far local reads of rooms were behind.
    pub staleness: Staleness,
    /// The longest time without a successful send while clients were trying to send, in
    /// nanoseconds.
    pub longest_outage_ns: u64,
    /// The number of faults of each kind. Lines that [end](crate::ENDS) a fault do not count. A
    /// fault that hits several replicas counts once for each.
    pub faults: BTreeMap<String, u64>,
    /// The number of digests that were compared with another replica's at the same index.
    pub digests_compared: u64,
    /// Remarks on the file, such as a torn last line.
    pub notes: Vec<String>,
}

impl Verdict {
    /// Whether every promise was kept.
    pub fn is_consistent(&self) -> bool {
        self.violated.is_empty()
    }

    /// Whether any operation succeeded. A history without one breaks no promise, but proves nothing
    /// either.
    pub fn has_checked(&self) -> bool {
        self.operations.iter().any(|of| of.ok > 0)
    }

    /// The time from the history's first line to the last of the contradicting lines of the first violation. None if no
    /// violation is explained.
    pub fn first_shown(&self) -> Option<Duration> {
        let last = self.violations.first()?.excerpt.last()?;
        Some(Duration::from_nanos(u64::try_from(last.at_ns).unwrap_or(0)))
    }
}

/// The number of operations of one kind and consistency, by outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operations {
    /// The kind.
    pub kind: Kind,
    /// The promised consistency; none for sends.
    pub consistency: Option<Consistency>,
    /// Operations that were answered.
    pub ok: u64,
    /// Operations that did not happen.
    pub failed: u64,
    /// Operations with an unknown outcome, including those that were open at the end.
    pub unknown: u64,
}

/// How far local reads of rooms were behind when they began.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Staleness {
    /// The number of local reads that are measured.
    pub reads: u64,
    /// Messages of the room that the replica had not applied although they existed: a message with
    /// the same or a higher seq had been acknowledged.
    pub messages: Percentiles,
    /// Log entries between the highest acknowledged one and the replica's applied index.
    pub log_entries: Percentiles,
    /// Milliseconds since the first acknowledgement of a message that the replica had not applied.
    pub milliseconds: Percentiles,
}

/// Percentiles by the nearest-rank method.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Percentiles {
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The maximum.
    pub max: u64,
}

/// A set of operations that contradict each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// The name of the broken [`Rule`](crate::Rule).
    pub rule: String,
    /// An explanation, followed by the operations in order, the last fault before them, the rule, and
    /// the usual cause.
    pub text: String,
    /// The numbers of the contradicting lines, in order, from 1.
    pub lines: Vec<usize>,
    /// Descriptions of the contradicting lines, and of the most relevant faults between them.
    pub excerpt: Vec<Excerpt>,
}

/// A line of a history, in words.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excerpt {
    /// The line number, from 1.
    pub line: usize,
    /// The time since the history's first line, in nanoseconds.
    pub at_ns: i64,
    /// The process; none for faults and observers.
    pub process: Option<u64>,
    /// The kind of event.
    pub kind: EventType,
    /// A description of the event.
    pub text: String,
}
