//! `stages.csv`: the time that writes spent in each stage of a replica.

use serde::{Deserialize, Serialize};

use crate::results::sanity::{MAX_PLAUSIBLE_INTEGER, SanityCheck, WIDE_SLACK};
use crate::results::table::{BadValue, Row, check_finite, check_plain_name};

/// One row of `stages.csv`: one stage of one replica over the measured time of a run.
///
/// The row is the difference between the replica's histograms in the first and the last scrape, so
/// that failed scrapes in between do not matter. If the process restarted, the row is
/// the sum over both processes. These times are missing: the last second of the old process, and the
/// time before the first successful scrape.
///
/// A stage that nothing passed has a row with `count` 0; on a follower these are `commit` and
/// `apply`. A replica with only one successful scrape has no rows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StageRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// The replica's id.
    pub replica: u64,
    /// - `queue`: from the client mailbox to the proposal.
    /// - `log_write`: from the hand-over to the log writer until the append is durable.
    /// - `commit`: from the proposal to the commit.
    /// - `apply`: from the commit until the entry is applied.
    /// - `log_sync`: one write to the log with its fdatasync, which may hold several appends.
    pub stage: String,
    /// How often something passed the stage.
    pub count: u64,
    /// The mean time in microseconds, from the exact sum; none if `count` is 0.
    pub mean_us: Option<f64>,
    /// The median, interpolated within a bucket of the replica's histogram. Each bucket's bound is
    /// 1.6 times the previous one.
    pub p50_us: Option<u64>,
    /// The 90th percentile, interpolated within a bucket.
    pub p90_us: Option<u64>,
    /// The 99th percentile, interpolated within a bucket.
    pub p99_us: Option<u64>,
}

impl Row for StageRow {
    const FILE: &'static str = "stages.csv";

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_plain_name("stage", &self.stage)?;
        check_finite("mean_us", self.mean_us)?;
        let percentiles = [self.p50_us, self.p90_us, self.p99_us];
        let known: Vec<u64> = percentiles.into_iter().flatten().collect();
        if self.count == 0 && (self.mean_us.is_some() || !known.is_empty()) {
            return Err(BadValue::TimesOfNothing);
        }
        if !known.is_sorted() {
            return Err(BadValue::Percentiles(known));
        }
        Ok(())
    }

    fn sanity_checks(&self) -> Vec<SanityCheck> {
        let upper_bound = WIDE_SLACK * self.p50_us.unwrap_or(0) as f64;
        vec![SanityCheck::Likely(
            "mean_us",
            upper_bound.max(MAX_PLAUSIBLE_INTEGER),
        )]
    }
}
