//! `positions.csv`: the replicas' log positions during a run with faults.

use serde::{Deserialize, Serialize};

use crate::results::keywords::{OrOther, ReplicaRole};
use crate::results::table::{BadValue, Row, check_plain_name};

/// One row of `positions.csv`: one replica's response to a status poll.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PositionRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// When the response arrived, since measuring began.
    pub at_ms: u64,
    /// The replica's id.
    pub replica: u64,
    /// The replica's role.
    pub role: OrOther<ReplicaRole>,
    /// The replica's term.
    pub term: u64,
    /// The index of the last applied entry.
    pub applied_index: u64,
    /// The index of the last entry in the replica's log.
    pub last_index: u64,
}

impl PositionRow {
    /// Polls are sent at the multiples of this time. It is part of the file's format.
    pub const POLL_INTERVAL_MS: u64 = 50;
}

impl Row for PositionRow {
    const FILE: &'static str = "positions.csv";

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_plain_name("role", self.role.as_str())
    }
}
