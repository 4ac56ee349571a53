//! `find-max.csv`: the rates that `find-max` probed, and whether each met the SLO.

use serde::{Deserialize, Serialize};

use super::latency::LatencyUs;
use crate::results::sanity::{SanityCheck, WIDE_SLACK};
use crate::results::table::{BadValue, Row, check_finite};

/// One row of `find-max.csv`: one probe of a search for the highest rate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ProbeRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The probe's number, from 1.
    pub nth: usize,
    /// Operations per second that the probe offered.
    pub rate_per_s: f64,
    /// Operations per second that succeeded.
    pub achieved_per_s: f64,
    /// Median response time.
    pub p50_us: LatencyUs,
    /// 99th percentile of response times.
    pub p99_us: LatencyUs,
    /// 99.9th percentile of response times.
    pub p999_us: LatencyUs,
    /// Whether the probe met the SLO.
    pub meets: bool,
    /// Whether the generator kept up. Also true if the probe met the SLO anyway.
    pub valid: bool,
    /// Why the probe missed the SLO or is not valid.
    pub why: String,
}

impl Row for ProbeRow {
    const FILE: &'static str = "find-max.csv";

    fn check(&self) -> Result<(), BadValue> {
        check_finite("rate_per_s", Some(self.rate_per_s))?;
        check_finite("achieved_per_s", Some(self.achieved_per_s))
    }

    fn sanity_checks(&self) -> Vec<SanityCheck> {
        let upper_bound = WIDE_SLACK * (self.rate_per_s + 1.0);
        vec![SanityCheck::Likely("achieved_per_s", upper_bound)]
    }
}
