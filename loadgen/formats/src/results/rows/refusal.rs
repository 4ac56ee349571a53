//! `refusals.csv`: the requests that replicas refused, by reason.

use serde::{Deserialize, Serialize};

use crate::results::table::{BadValue, Row, check_plain_name};

/// One row of `refusals.csv`: the requests that one replica refused for one reason during a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusalRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// The replica's id.
    pub replica: u64,
    /// The bound that was reached, as the replica's metrics name it.
    pub reason: String,
    /// The number of refused requests, summed over the seconds that have a `refusals_per_s` in
    /// `cluster.csv`.
    pub requests: u64,
}

impl Row for RefusalRow {
    const FILE: &'static str = "refusals.csv";

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_plain_name("reason", &self.reason)
    }
}
