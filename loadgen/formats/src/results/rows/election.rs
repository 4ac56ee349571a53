//! `elections.csv`: the duration of each election after the leader was killed.

use serde::{Deserialize, Serialize};

use crate::results::sanity::{MAX_PLAUSIBLE_INTEGER, SanityCheck, WIDE_SLACK};
use crate::results::table::{BadValue, Row, check_finite, check_plain_name};

/// The operation in `runs.csv` that has the times of [`ElectionRow::elected_ms`].
pub const ELECTION: &str = "election";
/// The operation in `runs.csv` that has the times of [`ElectionRow::first_write_ms`].
pub const FIRST_WRITE: &str = "first-write";

/// One row of `elections.csv`: a kill of the leader, and the election after it. The times count
/// from the kill.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ElectionRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// The id of the leader that was killed.
    pub killed: u64,
    /// The id of the new leader; none if no replica led within the limit.
    pub leader: Option<u64>,
    /// Milliseconds from the kill until a replica first reported that it is the leader.
    pub elected_ms: Option<f64>,
    /// How much earlier the new leader may have won: the time since the previous poll was sent to
    /// it.
    pub uncertainty_ms: Option<f64>,
    /// Milliseconds from the kill until the first send after the election was acknowledged; none
    /// without a leader or a successful send.
    pub first_write_ms: Option<f64>,
    /// How many terms the replicas began until one of them led, or until the time limit.
    pub terms: u64,
    /// The time limit of the election, in milliseconds.
    pub limit_ms: f64,
}

impl Row for ElectionRow {
    const FILE: &'static str = "elections.csv";

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_finite("elected_ms", self.elected_ms)?;
        check_finite("uncertainty_ms", self.uncertainty_ms)?;
        check_finite("first_write_ms", self.first_write_ms)?;
        check_finite("limit_ms", Some(self.limit_ms))
    }

    fn sanity_checks(&self) -> Vec<SanityCheck> {
        let elected = self.elected_ms.unwrap_or(f64::INFINITY);
        let written = self.first_write_ms.unwrap_or(f64::INFINITY);
        vec![
            SanityCheck::Likely("elected_ms", self.limit_ms.min(written)),
            SanityCheck::Likely("uncertainty_ms", MAX_PLAUSIBLE_INTEGER),
            SanityCheck::Likely("first_write_ms", WIDE_SLACK * elected),
        ]
    }
}
