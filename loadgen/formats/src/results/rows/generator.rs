//! `generators.csv`: the results of each load generator in runs with several.

use serde::{Deserialize, Serialize};

use super::LatencyUs;
use crate::results::sanity::{SanityCheck, WIDE_SLACK};
use crate::results::table::{BadValue, Row, check_finite, check_plain_name};

/// One row of `generators.csv`: all operations of one generator in a run that several generators
/// shared.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GeneratorRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// The name of the generator's host.
    pub generator: String,
    /// The operations that succeeded.
    pub ok: u64,
    /// The operations that were scheduled and did not succeed.
    pub missed: u64,
    /// The measured time, in seconds.
    pub duration_s: f64,
    /// The throughput.
    pub ok_per_s: f64,
    /// The median response time.
    pub response_p50_us: LatencyUs,
    /// The 99th percentile of response times.
    pub response_p99_us: LatencyUs,
    /// An upper bound on the skew between this generator's start and the first generator's.
    pub start_uncertainty_us: u64,
}

impl Row for GeneratorRow {
    const FILE: &'static str = "generators.csv";

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_finite("duration_s", Some(self.duration_s))?;
        check_finite("ok_per_s", Some(self.ok_per_s))
    }

    fn sanity_checks(&self) -> Vec<SanityCheck> {
        let upper_bound = WIDE_SLACK * (self.ok + 1) as f64 / self.duration_s;
        vec![SanityCheck::Likely("ok_per_s", upper_bound)]
    }
}
