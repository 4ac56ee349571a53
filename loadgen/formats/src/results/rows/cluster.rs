//! `cluster.csv`: each replica's state and metrics for each second of a run.

use serde::{Deserialize, Serialize};

use crate::results::keywords::{OrOther, ReplicaRole};
use crate::results::sanity::{MAX_PLAUSIBLE_CORES, SanityCheck};
use crate::results::table::{BadValue, Row, check_finite, check_plain_name};

/// One row of `cluster.csv`: one replica in one second of a run.
///
/// Role, term and indexes are those at the second's end. Rates and percentiles cover the second. A
/// field is empty if its value is unknown: the replica did not respond, it restarted in this
/// second, or nothing passed the stage.
///
/// A run's last row may cover only a part of a second. It has no lag, because the load stops at its
/// end. If it is the only row, its indexes and its lag are from the middle of the run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClusterRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name.
    pub run_id: String,
    /// The start of the second, in seconds since measuring began.
    pub second: u32,
    /// The replica's id.
    pub replica: u64,
    /// The replica's role.
    pub role: OrOther<ReplicaRole>,
    /// The replica's term.
    pub term: Option<u64>,
    /// The replica's commit index.
    pub commit_index: Option<u64>,
    /// The index of the last applied entry.
    pub applied_index: Option<u64>,
    /// The index of the last entry in the replica's log.
    pub last_index: Option<u64>,
    /// Entries that are missing from the replica's log, compared with the leader's log, or else
    /// with the longest.
    pub lag_entries: Option<u64>,
    /// Cores that the process used.
    pub cpu_cores: Option<f64>,
    /// Anonymous memory of the process, in bytes.
    pub anon_bytes: Option<u64>,
    /// Bytes written to the log per second.
    pub log_bytes_per_s: Option<f64>,
    /// fdatasyncs of the log per second.
    pub fdatasyncs_per_s: Option<f64>,
    /// Median time from the client mailbox to the proposal.
    pub queue_p50_us: Option<u64>,
    /// 99th percentile of the time from the client mailbox to the proposal.
    pub queue_p99_us: Option<u64>,
    /// Median time from the hand-over to the log writer until the entry is durable.
    pub log_write_p50_us: Option<u64>,
    /// 99th percentile of the time from the hand-over to the log writer until the entry is durable.
    pub log_write_p99_us: Option<u64>,
    /// Median time from the proposal to the commit. Only a leader has it.
    pub commit_p50_us: Option<u64>,
    /// 99th percentile of the time from the proposal to the commit.
    pub commit_p99_us: Option<u64>,
    /// Median time from the commit until the entry is applied. Only a leader has it.
    pub apply_p50_us: Option<u64>,
    /// 99th percentile of the time from the commit until the entry is applied.
    pub apply_p99_us: Option<u64>,
    /// 99th percentile of the messages in the mailbox when the consensus actor woke up.
    #[serde(default)]
    pub mailbox_depth_p99: Option<u64>,
    /// Mean number of messages that the consensus actor took at one wake-up.
    #[serde(default)]
    pub batch_mean: Option<f64>,
    /// Requests that were refused because a queue was full, per second.
    #[serde(default)]
    pub refusals_per_s: Option<f64>,
    /// 99th percentile of the time from a heartbeat until its first response was handled. Only a
    /// leader has it.
    #[serde(default)]
    pub heartbeat_p99_us: Option<u64>,
    /// Raft messages that the replica sent per second, including lost ones.
    #[serde(default)]
    pub raft_messages_per_s: Option<f64>,
    /// The time between the two responses that the row's rates come from, in seconds.
    #[serde(default)]
    pub elapsed_s: Option<f64>,
    /// How often the consensus actor woke up per second.
    #[serde(default)]
    pub wake_ups_per_s: Option<f64>,
}

impl Row for ClusterRow {
    const FILE: &'static str = "cluster.csv";
    const ADDED_FROM: Option<&'static str> = Some("mailbox_depth_p99");

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_plain_name("role", self.role.as_str())?;
        check_finite("cpu_cores", self.cpu_cores)?;
        check_finite("log_bytes_per_s", self.log_bytes_per_s)?;
        check_finite("batch_mean", self.batch_mean)?;
        check_finite("refusals_per_s", self.refusals_per_s)?;
        check_finite("fdatasyncs_per_s", self.fdatasyncs_per_s)?;
        check_finite("raft_messages_per_s", self.raft_messages_per_s)?;
        check_finite("elapsed_s", self.elapsed_s)?;
        check_finite("wake_ups_per_s", self.wake_ups_per_s)
    }

    fn sanity_checks(&self) -> Vec<SanityCheck> {
        vec![SanityCheck::Likely("cpu_cores", MAX_PLAUSIBLE_CORES)]
    }
}
