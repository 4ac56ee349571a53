//! `events.csv`: the faults, leader changes and checkpoints of each run.

use serde::{Deserialize, Serialize};

use crate::results::keywords::{EventKind, OrOther};
use crate::results::sanity::{MAX_PLAUSIBLE_INTEGER, SanityCheck};
use crate::results::table::{BadValue, Row, check_finite, check_plain_name};

/// One row of `events.csv`: something that happened to a replica during a run. The rows of a run
/// are in the order of time.
///
/// A fault has the time at which it was injected. That is later than the workload's time if there
/// was no leader to hit. A replica that is down at the end of the run is started again for the
/// audit, which has no row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct EventRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// Seconds since measuring began.
    pub at_s: f64,
    /// What happened. A network fault has one row, a fault of several replicas one row for each.
    pub event: OrOther<EventKind>,
    /// The replica's id. For `leader` it is the new leader, and for network faults 0.
    pub replica: u64,
    /// For `kill`, `pause` and `restart` the replica's role, `leader` or `follower`. For `leader`
    /// the term: `term 5`. In stress runs the fault with its targets and the leader at that time:
    /// `partition: a ring, silent drop: 1–3 2–4 (2 leads)`. For `vote` the resolution of its
    /// time, which earlier versions do not give. Otherwise empty.
    pub detail: String,
}

impl Row for EventRow {
    const FILE: &'static str = "events.csv";

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_plain_name("event", self.event.as_str())?;
        check_finite("at_s", Some(self.at_s))
    }

    fn sanity_checks(&self) -> Vec<SanityCheck> {
        vec![SanityCheck::Likely("at_s", MAX_PLAUSIBLE_INTEGER)]
    }
}
