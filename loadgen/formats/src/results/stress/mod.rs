//! The verdict of a stress run, `verdict/<run_id>.json`.

mod fault_kind;
mod situation;
mod tally;

pub use fault_kind::FaultKind;
use serde::{Deserialize, Serialize};
pub use situation::{Reached, Situation};
pub use tally::{Tallies, Tally, missing};
use telegraft_types::LinkCounts;

use super::{AuditResult, OrOther, RunVerdict};

/// The judgement of a run. If several apply, the first one in this order wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Judgement {
    /// The cluster violated a guarantee: the history is inconsistent, or a client received a
    /// response that no replica may give.
    Violated,
    /// The run was interrupted. Its history until then is consistent.
    Interrupted,
    /// A replica ended by itself, the cluster did not recover, or a part of the run failed. The
    /// history is consistent.
    Failed,
    /// A kind of fault never had an effect, or a kind of operation never succeeded under faults, so
    /// the run shows less than planned. The history is consistent.
    Inconclusive,
    /// Every kind of fault had an effect, and the history is consistent.
    Consistent,
}

impl Judgement {
    /// Returns the first judgement that applies.
    pub fn of(violated: bool, interrupted: bool, failed: bool, inconclusive: bool) -> Judgement {
        match (violated, interrupted, failed, inconclusive) {
            (true, ..) => Judgement::Violated,
            (_, true, ..) => Judgement::Interrupted,
            (_, _, true, _) => Judgement::Failed,
            (_, _, _, true) => Judgement::Inconclusive,
            _ => Judgement::Consistent,
        }
    }
}

/// What the links between replicas did to frames over the whole run. In network namespaces, only
/// packets that hit a partition are counted, and only if
/// [`cuts_counted`](StressVerdict::cuts_counted) is true.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTotals {
    /// Frames that replicas sent.
    pub frames: u64,
    /// Frames that were lost.
    pub lost: u64,
    /// Copies of frames that were added.
    pub duplicated: u64,
    /// Frames that were overtaken by another.
    pub reordered: u64,
    /// Frames that were held back by a delay or by a throttled link. A frame that was held back by
    /// both counts twice.
    pub delayed: u64,
    /// Frames that a partition dropped; in network namespaces, packets.
    pub dropped_by_cuts: u64,
    /// Connections that a partition broke; in network namespaces, packets that a partition rejected
    /// with a reset, including those that would have opened a connection.
    pub broken: u64,
}

impl From<LinkCounts> for LinkTotals {
    fn from(counts: LinkCounts) -> Self {
        LinkTotals {
            frames: counts.frames,
            lost: counts.lost,
            duplicated: counts.duplicated,
            reordered: counts.reordered,
            delayed: counts.delayed + counts.throttled,
            dropped_by_cuts: counts.dropped_by_cuts,
            broken: counts.broken,
        }
    }
}

/// The content of `verdict/<run_id>.json`. The report is made from it, from `events.csv` and from
/// the rows of the run. `telegraft check` can judge the history again.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StressVerdict {
    /// [`SCHEMA_VERSION`](super::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's id, as in the CSV files.
    pub run_id: String,
    /// The judgement.
    pub judgement: Judgement,
    /// Why the judgement is not `consistent`, one sentence each: the first violations, wrong
    /// responses, failures, kinds of faults without effect, and kinds of operations that were not
    /// checked.
    pub reasons: Vec<String>,
    /// The command that repeats the run. The schedule and the clients' choices follow from the
    /// seed, but the timing does not.
    pub command: String,
    /// The seed of the schedule, the links and the clients.
    pub seed: u64,
    /// The number of replicas.
    pub replicas: usize,
    /// The number of clients. Each has one operation open at a time.
    pub clients: usize,
    /// The number of rooms that the clients wrote to.
    pub rooms: usize,
    /// The length of the load and the faults in seconds, without the recovery and the last reads.
    pub duration_s: f64,
    /// How the replicas reached each other: `proxies` or `namespaces`.
    pub links: String,
    /// Whether frames or packets that hit a partition were counted. Proxies count them; in network
    /// namespaces, nftables does if the machine has it.
    #[serde(default)]
    pub cuts_counted: bool,
    /// `fsync`, or `fsync(tmpfs)` if the replicas' disks are in memory.
    pub durability: String,
    /// The number of faults of each kind: planned, carried out, and with an observed effect.
    pub faults: Tallies,
    /// Whether each situation of the fixed sequence was reached. Older verdicts have none.
    #[serde(default, skip_serializing_if = "Reached::is_empty")]
    pub course: Reached,
    /// The faults and checks that this machine or the system does not allow, each with the reason.
    pub skipped: Vec<String>,
    /// The faults in the schedule that did not begin, because no replica was left to hit or the
    /// load was over.
    pub passed_over: Vec<String>,
    /// How many frames the links between replicas carried, lost, delayed and so on.
    pub link_totals: LinkTotals,
    /// Milliseconds from the end of the load and of the last fault until all replicas responded,
    /// followed one leader and had applied the whole log. The clients' last operations may add to
    /// the log in that time. None if the run was interrupted, or the replicas did not recover.
    pub heal_ms: Option<f64>,
    /// The last messages of replicas that ended by themselves, or that did not end cleanly at
    /// SIGTERM.
    pub deaths: Vec<String>,
    /// What else failed: the recovery, the last reads, or the run itself.
    pub failures: Vec<String>,
    /// The number of responses that no replica may give, whatever happens. Examples are: an
    /// existing room is not found, a write below the session's window is accepted, a repeated write
    /// gets a different response, or a response cannot be parsed.
    pub wrong_answers: u64,
    /// Descriptions of the first wrong responses.
    pub wrong_examples: Vec<String>,
    /// The number of requests that repeated a write with the same key, at once or much later.
    pub retries: u64,
    /// The number of writes with a key below their session's window, which the cluster rightly
    /// refused.
    pub refused_below_window: u64,
    /// The number of reads that were refused because their messages were dropped.
    #[serde(default)]
    pub refused_as_dropped: u64,
    /// The number of checkpoints that replicas received because they lacked dropped entries.
    #[serde(default)]
    pub checkpoints_received: u64,
    /// The number of messages that subscriptions delivered to the listeners.
    #[serde(default)]
    pub delivered: u64,
    /// The result of checking the history: violations, counts, staleness, the longest outage,
    /// digests.
    pub check: telegraft_history::Verdict,
}

impl StressVerdict {
    /// Whether the run found neither a violation nor a failure, so that the replicas' data is not
    /// needed to explain it.
    pub fn is_well(&self) -> bool {
        matches!(
            self.judgement,
            Judgement::Consistent | Judgement::Inconclusive | Judgement::Interrupted
        )
    }

    /// The audit's result in `runs.csv`.
    pub fn audit(&self) -> OrOther<AuditResult> {
        match (self.judgement, self.reasons.first()) {
            (Judgement::Violated, Some(first)) => first.lines().next().unwrap_or_default().into(),
            _ => AuditResult::Ok.into(),
        }
    }

    /// The verdict in `runs.csv`.
    pub fn run_verdict(&self) -> RunVerdict {
        match self.judgement {
            Judgement::Violated => RunVerdict::AuditFailed,
            Judgement::Interrupted => RunVerdict::Interrupted,
            Judgement::Failed => RunVerdict::Errors,
            Judgement::Inconclusive | Judgement::Consistent => RunVerdict::Valid,
        }
    }
}
