//! `runs.csv`: the configuration, the results and the verdict of each run.

use serde::{Deserialize, Serialize};

use super::latency::LatencyUs;
use super::shard::Shard;
use crate::results::keywords::{
    ArrivalModel, AuditResult, DelayBy, LogStorage, Operation, OrOther, ReadConsistency,
    ReplicaMailbox, RunVerdict, SloResult, SteadyResult,
};
use crate::results::sanity::{
    MAX_PLAUSIBLE_CORES, MAX_PLAUSIBLE_INTEGER, SLACK, SanityCheck, WIDE_SLACK,
};
use crate::results::table::{BadValue, Row, check_finite, check_plain_name};
use crate::systems::{Promise, Promises, System};
use crate::workload::{SEEN, Targets, Tls, Transport};

/// One row of `runs.csv`: one operation of a run, or all its operations together.
///
/// The default row is empty: texts are empty, and counts are 0.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunRow {
    /// [`SCHEMA_VERSION`](crate::results::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The run's name, unique in its directory: `telegraft-3-write-heavy-t1`.
    pub run_id: String,
    /// A hash of everything but trial, seed and time: equal for runs of one configuration.
    pub config_hash: String,
    /// The suite's name.
    pub suite: String,
    /// The workload's name.
    pub workload: String,
    /// The system under test.
    pub system: OrOther<System>,
    /// The number of replicas; 0 for `null`, which has none.
    pub replicas: usize,
    /// Where the replicas keep their logs.
    pub durability: OrOther<LogStorage>,
    /// The consistency that reads asked for.
    pub consistency: OrOther<ReadConsistency>,
    /// The replicas' mailbox.
    pub mailbox: OrOther<ReplicaMailbox>,
    /// The replicas that clients talk to. Stress runs have `mixed`.
    pub targets: OrOther<Targets>,
    /// The arrival model, which schedules the operations.
    pub arrival: OrOther<ArrivalModel>,
    /// The number of closed-loop clients. Other loads have the same value as in `connections`.
    pub clients: usize,
    /// The number of connections; 0 if the run took as many as it needed.
    pub connections: usize,
    /// Bytes of a message's body.
    pub message_bytes: usize,
    /// Operations per second that an open loop offers.
    pub target_rate_per_s: Option<f64>,
    /// The trial's number, from 1.
    pub trial: u32,
    /// Seed of the workload's plan.
    pub seed: u64,
    /// When measuring began: RFC 3339, UTC.
    pub started_at: String,
    /// Seconds of warm-up, which are not measured.
    pub warmup_s: f64,
    /// Seconds that were measured.
    pub duration_s: f64,
    /// The operation.
    pub op: OrOther<Operation>,
    /// Requests sent, including retries.
    pub attempts: u64,
    /// Retries.
    pub retries: u64,
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that certainly had no effect.
    pub failed: u64,
    /// Operations that may have had an effect.
    pub unknown: u64,
    /// Operations that were scheduled but not completed when the run drained.
    pub unfinished: u64,
    /// The operations that were completed in the measured time, per second. In results of earlier
    /// versions it is `ok` over `duration_s`.
    pub ok_per_s: f64,
    /// Mean response time, which is measured from the operation's scheduled time.
    pub response_mean_us: Option<f64>,
    /// Median response time.
    pub response_p50_us: LatencyUs,
    /// 90th percentile of response times.
    pub response_p90_us: LatencyUs,
    /// 95th percentile of response times.
    pub response_p95_us: LatencyUs,
    /// 99th percentile of response times.
    pub response_p99_us: LatencyUs,
    /// 99.9th percentile of response times.
    pub response_p999_us: LatencyUs,
    /// The longest response time.
    pub response_max_us: LatencyUs,
    /// Median service time, which counts from sending.
    pub service_p50_us: LatencyUs,
    /// 99th percentile of service times.
    pub service_p99_us: LatencyUs,
    /// 99.9th percentile of service times.
    pub service_p999_us: LatencyUs,
    /// Cores that the generator used.
    pub generator_cpu_cores: f64,
    /// Cores that the cluster's processes used.
    pub cluster_cpu_cores: f64,
    /// 99th percentile of how late an open loop's operations started although a connection was
    /// free.
    pub schedule_lag_p99_us: Option<u64>,
    /// The audit's result.
    pub audit: OrOther<AuditResult>,
    /// Whether the run is valid, or the reason why it is not.
    pub verdict: OrOther<RunVerdict>,
    /// For a run with faults: the longest time in milliseconds from losing the leader to the next
    /// acknowledged write. Earlier versions did not write this column and the ones below.
    pub failover_ms: Option<f64>,
    /// Which of several generators measured this. The configuration in the row (clients,
    /// connections, rate) is the one of all generators together.
    pub shard: Shard,
    /// 99th percentile of how long operations waited for a connection after their scheduled time.
    pub queue_p99_us: Option<u64>,
    /// 99th percentile of how late the generator's own timers fired.
    pub generator_delay_p99_us: Option<u64>,
    /// Whether the throughput was steady.
    pub steady: OrOther<SteadyResult>,
    /// Whether the run met its SLOs.
    pub slo: OrOther<SloResult>,
    /// If `audit` is `ok`, the number of replicas that the audit read: those that `--target` named.
    pub audited_replicas: Option<usize>,
    /// The CPU utilization of the generator's busiest thread, from 0 to 1.
    pub generator_busy: Option<f64>,
    /// The CPU utilization of the busiest machine over all its CPUs, from 0 to 1.
    pub machine_busy: Option<f64>,
    /// CPU steal, as a fraction of all CPU time.
    pub machine_stolen: Option<f64>,
    /// The simulated round trip between replicas, on top of the real one. This field and the next
    /// three are none for systems without replicas and for clusters that were already running.
    pub rtt_us: Option<u64>,
    /// The largest random delay of a message between replicas.
    pub jitter_us: Option<u64>,
    /// The bandwidth limit of each connection between replicas; none without a limit.
    pub bandwidth_bytes_per_s: Option<u64>,
    /// The simulated minimum time of an fsync; 0 if fsyncs take the disk's real time.
    pub sync_time_us: Option<u64>,
    /// The simulated round trip between clients and replicas, on top of the real one.
    pub client_rtt_us: Option<u64>,
    /// The disk's flushes for each write of a single client, which shows whether the system syncs a
    /// write before it acknowledges it; none if the disk does not count them, or if nothing was
    /// compared with other systems.
    pub flushes_per_write: Option<f64>,
    /// The version of another system than Telegraft.
    pub system_version: Option<String>,
    /// The system's guarantees. Prefer [`RunRow::promises`], which also works for older results
    /// without this column.
    pub promises: Option<Promises>,
    /// What made the delay between the replicas; none without a delay. In older results it was
    /// always the replicas.
    pub delay_by: Option<OrOther<DelayBy>>,
    /// The shortest time without a leader after which a replica starts an election; none for a
    /// system without replicas.
    pub election_min_ms: Option<u64>,
    /// The longest election timeout. Each replica draws its timeout between `election_min_ms` and
    /// this value.
    pub election_max_ms: Option<u64>,
    /// How long a client waited for a response before it retried.
    pub attempt_limit_ms: Option<u64>,
    /// How sends and reads reached the replicas; none for other protocols, and for stress runs.
    /// Older results used HTTP.
    pub transport: Option<OrOther<Transport>>,
    /// Whether clients and replicas used TLS. Older results did not.
    pub tls: Option<OrOther<Tls>>,
    /// The host of each replica, with spaces between them; none unless the command had `--hosts`.
    pub hosts: Option<String>,
    /// The host that `machine_busy` is about; none for the generator's machine.
    pub busiest_host: Option<String>,
    /// How far the clock of a shard's generator was ahead of the cluster's.
    pub clock_offset_ms: Option<f64>,
}

impl RunRow {
    /// Returns the system's guarantees in this run. For older results without the column, the
    /// system's name decides.
    pub fn promises(&self) -> Promises {
        if let Some(promises) = self.promises {
            return promises;
        }
        match self.system.known() {
            // The versions without this column sent messages to NATS without ids, so NATS did not
            // deduplicate retries.
            Some(System::Nats) => Promises::of(&[Promise::Stores, Promise::Order]),
            Some(system) => system.promises(),
            None => Promises::of(&[Promise::Stores]),
        }
    }

    /// Whether the row is valid by its verdict. A stalled or unsteady run is valid with the results
    /// that it achieved, even if an earlier version marked it as invalid.
    pub fn counts(&self) -> bool {
        match self.verdict.known() {
            Some(RunVerdict::Valid | RunVerdict::NotSteady) => true,
            Some(RunVerdict::NothingDue) => self.arrival == ArrivalModel::Closed,
            _ => false,
        }
    }

    /// Whether `telegraft stress` wrote this row. Mixed consistency tells it from a user's suite
    /// that is named `stress`.
    pub fn is_stress(&self) -> bool {
        self.suite == RunRow::STRESS
            && self.workload == RunRow::STRESS
            && self.consistency == ReadConsistency::Mixed
    }

    /// Returns the number of operations completed in the measured time, rounded to remove
    /// floating-point error.
    pub fn completed(&self) -> f64 {
        (self.ok_per_s * self.duration_s * 1e6).round() / 1e6
    }

    /// Returns the number of scheduled operations.
    pub fn scheduled(&self) -> f64 {
        let counts = [self.ok, self.failed, self.unknown, self.unfinished];
        counts.map(|count| count as f64).iter().sum()
    }

    /// Whether the audit could not reach a replica. A merged run has the texts of all its shards.
    pub fn has_unreachable_replica(&self) -> bool {
        self.audit
            .as_str()
            .contains(AuditResult::UNREACHABLE_MINORITY)
            || self.has_unreachable_majority()
    }

    /// Whether the audit could not reach a majority. Such a cluster serves nothing, whatever the load.
    pub fn has_unreachable_majority(&self) -> bool {
        self.audit
            .as_str()
            .contains(AuditResult::UNREACHABLE_MAJORITY)
    }

    /// Whether the audit was not possible because the log kept growing after the load.
    pub fn has_writes_after_load(&self) -> bool {
        self.audit.as_str().contains(AuditResult::STILL_WRITING)
    }

    /// Whether the audit was not possible because replacements left no quorum.
    pub fn has_lost_quorum_for_good(&self) -> bool {
        self.audit.as_str().contains(AuditResult::NO_QUORUM)
    }

    /// Whether a replica's disk was full during the run. Its writes then failed, whatever the load.
    pub fn has_full_disk(&self) -> bool {
        self.steady.as_str().contains(SteadyResult::FULL_DISK)
    }

    /// Whether the schedule lag is short enough for reports to include the run. Response times
    /// include the lag, and a virtual machine under load often pauses for 10 ms.
    pub fn has_short_schedule_lag(&self) -> bool {
        const MAX_LAG_US: u64 = 100_000;
        self.schedule_lag_p99_us.is_some_and(|us| us <= MAX_LAG_US)
    }

    /// Whether `telegraft load` wrote this row. `bench` always knows its cluster's durability.
    pub fn is_load(&self) -> bool {
        self.suite.starts_with(RunRow::LOAD_PREFIX) && self.durability == LogStorage::Unknown
    }

    /// The prefix of the column `suite` in runs of `telegraft load`.
    pub const LOAD_PREFIX: &str = "load-";

    /// Whether all the system's reads are local, whatever consistency a suite asks for.
    pub fn has_only_local_reads(&self) -> bool {
        self.promises().has(Promise::Stores) && !self.promises().has(Promise::FreshReads)
    }

    /// The value of the columns `suite` and `workload` in stress runs.
    pub const STRESS: &str = "stress";

    /// The value of the column `targets` in stress runs, whose clients have different targets.
    pub const MIXED_TARGETS: &str = "mixed";
}

impl Row for RunRow {
    const FILE: &'static str = "runs.csv";
    const ADDED_FROM: Option<&'static str> = Some("failover_ms");

    fn check(&self) -> Result<(), BadValue> {
        check_plain_name("run_id", &self.run_id)?;
        check_plain_name("op", self.op.as_str())?;
        check_finite("warmup_s", Some(self.warmup_s))?;
        check_finite("duration_s", Some(self.duration_s))?;
        check_finite("target_rate_per_s", self.target_rate_per_s)?;
        check_finite("ok_per_s", Some(self.ok_per_s))?;
        check_finite("response_mean_us", self.response_mean_us)?;
        check_finite("generator_cpu_cores", Some(self.generator_cpu_cores))?;
        check_finite("cluster_cpu_cores", Some(self.cluster_cpu_cores))?;
        check_finite("failover_ms", self.failover_ms)?;
        check_finite("generator_busy", self.generator_busy)?;
        check_finite("machine_busy", self.machine_busy)?;
        check_finite("machine_stolen", self.machine_stolen)?;
        check_finite("clock_offset_ms", self.clock_offset_ms.map(f64::abs))?;
        check_finite("flushes_per_write", self.flushes_per_write)
    }

    fn sanity_checks(&self) -> Vec<SanityCheck> {
        use SanityCheck::{Certain, Likely};
        let ok = self.ok as f64;
        let rate_of = |operations: f64| operations / self.duration_s;
        let mut checks = vec![
            Certain("generator_busy", SLACK),
            Certain("machine_stolen", SLACK),
            Certain("machine_busy", SLACK),
            Likely("generator_cpu_cores", MAX_PLAUSIBLE_CORES),
            Likely("cluster_cpu_cores", MAX_PLAUSIBLE_CORES),
            Likely("clock_offset_ms", MAX_PLAUSIBLE_INTEGER),
        ];
        if self.op.as_str() == SEEN {
            // The rate of `seen` leaves out the end of the run, when clients have stopped polling.
            checks.push(Likely("ok_per_s", WIDE_SLACK * rate_of(ok + 1.0)));
        } else if self.ok_per_s > 0.0 {
            // In an overloaded run, rate times duration may be far above or below `ok`, so the
            // bounds use other counts.
            checks.push(Certain("ok_per_s", SLACK * rate_of(self.scheduled() + 1.0)));
            let max_ok = (self.completed() + 1.0).max(self.attempts as f64);
            checks.push(Certain("ok", SLACK * max_ok));
        }
        // No latency can exceed a higher percentile of the same distribution.
        for (column, higher, factor) in [
            ("response_p50_us", self.response_p90_us, 1.0),
            ("response_p90_us", self.response_p95_us, 1.0),
            ("response_p95_us", self.response_p99_us, 1.0),
            ("response_p99_us", self.response_p999_us, 1.0),
            ("response_p999_us", self.response_max_us, 1.0),
            ("response_mean_us", self.response_max_us, SLACK),
            ("service_p50_us", self.service_p99_us, 1.0),
            ("service_p99_us", self.service_p999_us, 1.0),
        ] {
            if let LatencyUs::Known(us) = higher {
                checks.push(Certain(column, factor * us as f64));
            }
        }
        if self.op == Operation::All && self.counts() {
            let shards = self.shard.share().map_or(1.0, |shard| shard.of.into());
            let scheduled = (self.scheduled() + 1.0) * shards;
            checks.push(Likely("target_rate_per_s", WIDE_SLACK * rate_of(scheduled)));
        }
        checks
    }
}
