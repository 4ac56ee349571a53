//! Why a metric has no value: its raw data would give a wrong one, or the system has none.

use telegraft_formats::systems::Promise;

use super::cpu;
use super::group::Group;
use super::metric::{Metric, Replicas};
use crate::input::cluster::ReplicaTotals;
use crate::input::op::{ALL, Op, SEND};
use crate::input::run::Run;

/// The reason why a value is unknown. Its text follows "because".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display)]
pub(crate) enum Withheld {
    #[strum(to_string = "a replica missed a scrape, for example after a fault")]
    MissedScrape,
    #[strum(to_string = "the scrapes missed the end of the run on some or all replicas")]
    MissedEnd,
    #[strum(to_string = "the cluster still held the messages of earlier runs")]
    ReusedCluster,
    #[strum(to_string = "no operation is known to have succeeded in the scraped seconds")]
    UnknownOperations,
    #[strum(to_string = "the CPU time is too short for the clock's ticks of 10 ms")]
    FewCpuTicks,
    #[strum(to_string = "the total CPU time of all replicas was not recorded")]
    NoCpuTotal,
    #[strum(to_string = "the sizes of the messages were not recorded")]
    UnknownSizes,
    #[strum(to_string = "polls under a varying rate miss the last deliveries")]
    UnpolledTail,
    #[strum(to_string = "no gap in writes was measured before the fault")]
    NoOrdinaryGap,
    #[strum(to_string = "the workload has no writes")]
    NoWrites,
    #[strum(to_string = "only the metrics of Telegraft's own replicas are scraped")]
    SystemNotScraped,
}

impl Group<'_> {
    /// Says why a metric that has no value is withheld. Returns `None` if the runs did not measure
    /// it at all, although their system allows that.
    pub(crate) fn why_withheld(&self, op: &Op, metric: Metric) -> Option<Withheld> {
        if !cpu::is_resolved(&self.included_runs, |run| metric.cpu_time(run)) {
            return Some(Withheld::FewCpuTicks);
        }
        self.runs
            .iter()
            .filter(|run| metric.trial_value(run, op).is_none())
            .find_map(|run| why_withheld_in(run, op, metric))
    }
}

fn why_withheld_in(run: &Run, op: &Op, metric: Metric) -> Option<Withheld> {
    let needs_scrapes = matches!(
        metric,
        Metric::Cpu(Replicas::Leader | Replicas::Follower)
            | Metric::Memory(_)
            | Metric::MessagesPerOp
            | Metric::FsyncsPerOp
    );
    if needs_scrapes && !run.config().promises().has(Promise::Metrics) {
        return Some(Withheld::SystemNotScraped);
    }
    let all_have = |has: fn(&ReplicaTotals) -> bool| {
        let replicas = run.replica_totals().filter(|replica| has(replica));
        replicas.count() >= run.config().replicas.max(1)
    };
    let has_cpu_total = run.config().cluster_cpu_cores > 0.0;
    let has_operations = run.ok_per_s() > 0.0;
    let (has_raw_data, reason) = match metric {
        Metric::MessagesPerOp => (
            has_operations && all_have(|replica| replica.raft_messages.is_known()),
            match run.raft_messages() {
                Some(_) => Withheld::UnknownOperations,
                None => Withheld::MissedScrape,
            },
        ),
        Metric::FsyncsPerOp => {
            let fsyncs = run.cost_per_replica(|replica| &replica.fdatasyncs, ALL);
            (
                has_operations && fsyncs.is_some(),
                Withheld::UnknownOperations,
            )
        }
        Metric::Cpu(Replicas::All) => (
            has_cpu_total || all_have(|replica| replica.in_any_role.cpu_s.is_known()),
            Withheld::NoCpuTotal,
        ),
        Metric::CpuPerOp => (
            has_operations && has_cpu_total,
            match run.cpu_time(Replicas::All) {
                Some(_) => Withheld::UnknownOperations,
                None => Withheld::NoCpuTotal,
            },
        ),
        Metric::Memory(replicas) => (
            match replicas {
                Replicas::All => all_have(|replica| replica.in_any_role.peak_bytes.is_some()),
                role => run.usages(role).any(|usage| usage.peak_bytes.is_some()),
            },
            if run.is_on_reused_cluster() {
                Withheld::ReusedCluster
            } else {
                Withheld::MissedEnd
            },
        ),
        Metric::MessageBytesPerS => (
            (op == ALL || op == SEND) && run.row(SEND).is_some(),
            Withheld::UnknownSizes,
        ),
        Metric::AchievedPerS => (run.row(op).is_some(), Withheld::UnpolledTail),
        Metric::Outage => (
            run.gap_after_faults_ms().is_some(),
            if run.has_writes() {
                Withheld::NoOrdinaryGap
            } else {
                Withheld::NoWrites
            },
        ),
        _ => return None,
    };
    has_raw_data.then_some(reason)
}
