//! `intervals.csv`: throughput and latency for each second of a run.

use serde::{Deserialize, Serialize};

use super::tenths::Tenths;
use crate::results::keywords::{Operation, OrOther};
use crate::results::table::{BadValue, Row, check_plain_name};

/// One row of `intervals.csv`: one operation in one second of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct IntervalRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// The start of the second, in seconds since measuring began.
    pub second: u32,
    /// The operation.
    pub op: OrOther<Operation>,
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that certainly had no effect.
    pub failed: u64,
    /// Operations that may have had an effect.
    pub unknown: u64,
    /// Median response time.
    pub response_p50_us: Option<u64>,
    /// 99th percentile of response time.
    pub response_p99_us: Option<u64>,
    /// The longest response time.
    pub response_max_us: Option<u64>,
    /// Failed attempts by kind: `503:12 timeout:1`.
    pub failures: String,
    /// Operations that were scheduled in this second but not completed when the run drained.
    /// Earlier versions did not write this column and the ones below.
    pub unfinished: u64,
    /// Retries.
    pub retries: u64,
    /// Median service time, which counts from sending.
    pub service_p50_us: Option<u64>,
    /// 99th percentile of service time.
    pub service_p99_us: Option<u64>,
    /// Operations past their scheduled time that waited for a connection at the end of the second.
    pub queued: Option<u64>,
    /// Operations that succeeded in each tenth of the second, also those from the warm-up. A short
    /// outage is visible here even if the rest of the second makes up for it.
    pub ok_per_100ms: Option<Tenths>,
}

impl Row for IntervalRow {
    const FILE: &'static str = "intervals.csv";
    const ADDED_FROM: Option<&'static str> = Some("unfinished");

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_plain_name("op", self.op.as_str())
    }
}
