//! `faults.csv`: each planned fault of a run, and what it did to the writes.

use serde::{Deserialize, Serialize};

use crate::results::keywords::OrOther;
use crate::results::table::{BadValue, Row, check_plain_name};
use crate::workload::{FaultAction, FaultTarget};

/// A gap in writes is an outage if it exceeds this multiple of the ordinary gap, plus
/// [`FaultRow::JITTER_MS`].
const OUTAGE_FACTOR: f64 = 2.0;

/// One row of `faults.csv`: one fault. Times count from the start of the measured time. The rows of
/// a run are in the order in which the faults began.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FaultRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// What was done.
    pub action: OrOther<FaultAction>,
    /// The replica that was hit, or the one that was added.
    pub replica: u64,
    /// Its role when the fault began; none for a replica that was added.
    pub role: Option<OrOther<FaultTarget>>,
    /// When the fault was to begin.
    pub planned_start_ms: u64,
    /// When it was to end; none if it has no planned length.
    pub planned_end_ms: Option<u64>,
    /// When it began.
    pub start_ms: u64,
    /// When the replica was started, resumed or reconnected. The end of the run may have done that.
    pub end_ms: Option<u64>,
    /// When the fault's longest gap in writes began.
    pub gap_start_ms: Option<u64>,
    /// The length of that gap; none if the outage of an earlier fault hid this one's effect.
    pub gap_ms: Option<u64>,
    /// Whether writes resumed without the help of the run's end. If not, the gap is a lower bound.
    pub resumed: Option<bool>,
    /// The time from the fault until another replica said that it leads.
    pub new_leader_ms: Option<u64>,
    /// The time from the fault until a write succeeded. Earlier versions lack the column.
    #[serde(default)]
    pub first_write_ms: Option<u64>,
}

impl FaultRow {
    /// How long after a fault a write that was in flight may still succeed.
    pub const IN_FLIGHT_MS: u64 = 100;

    /// The scheduler or one slow fsync can add this much to a gap without any fault.
    pub const JITTER_MS: f64 = 50.0;

    /// Returns the longest gap in writes that is no outage, given the longest gap without a fault.
    pub fn tolerated_gap_ms(ordinary_gap_ms: f64) -> f64 {
        OUTAGE_FACTOR * ordinary_gap_ms + Self::JITTER_MS
    }
}

impl Row for FaultRow {
    const FILE: &'static str = "faults.csv";
    const ADDED_FROM: Option<&'static str> = Some("first_write_ms");

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)
    }
}
