//! The metrics of Telegraft's results, and the marks on their values.

use telegraft_formats::results::ELECTION;

use super::entry::{Entry, GroupRef};
use super::{MAX_RATE, Results};
use crate::groups::distortion::Distortion;
use crate::groups::faults::any_lifted_during_outage;
use crate::groups::group::Group;
use crate::groups::metric::{Metric, PooledValue, Replicas, parse_percentile};
use crate::groups::pairing::{Difference, difference_despite_quorum};
use crate::groups::search::Capacity;
use crate::groups::withheld::Withheld;
use crate::input::data::Source;
use crate::input::op::{ALL, Op};
use crate::input::run::PER_MILLE;
use crate::lists::present;
use crate::report::document::ColumnGroup;
use crate::report::query::dataset::{
    Flag, MetricInfo, MetricKind, Reading, same_name, without_interval,
};
use crate::report::wording::audit::Audit;

/// The metrics that `--list` has after the throughput and the response times.
const OTHER_METRICS: [Metric; 12] = [
    Metric::ErrorRate,
    Metric::MessageBytesPerS,
    Metric::Cpu(Replicas::All),
    Metric::Memory(Replicas::All),
    Metric::CpuPerOp,
    Metric::FsyncsPerOp,
    Metric::MessagesPerOp,
    Metric::Outage,
    Metric::CatchUp,
    Metric::JoinTime,
    Metric::ElectionTime,
    Metric::DeliveryLatency,
];

/// The metrics that can be split by role. [`Entry::metric`] replaces `Leader` by each row's role.
const BY_ROLE: [Metric; 2] = [
    Metric::Cpu(Replicas::Leader),
    Metric::Memory(Replicas::Leader),
];

impl Results<'_> {
    pub(super) fn listed_metrics(&self) -> Vec<MetricInfo> {
        if self.split.by_role {
            return BY_ROLE.map(|metric| self.describe(metric)).to_vec();
        }
        let max_rate = MetricInfo {
            name: MAX_RATE.to_owned(),
            key: "max_rate_per_s".to_owned(),
            header: "highest rate".to_owned(),
            group: None,
            unit: "ops/s",
            is_default: true,
            kind: MetricKind::Other,
            run_metric: None,
        };
        [Metric::AchievedPerS, Metric::Mean]
            .into_iter()
            .chain(PER_MILLE.map(|at| Metric::Response(at.into())))
            .chain(OTHER_METRICS)
            .map(|metric| self.describe(metric))
            .chain([max_rate])
            .collect()
    }

    pub(super) fn find_metric(&self, name: &str) -> Option<MetricInfo> {
        let is_among = |names: &[&str]| names.iter().any(|candidate| same_name(candidate, name));
        let mut listed = self.listed_metrics().into_iter();
        let found = listed.find(|metric| is_among(&[&metric.name, &metric.key, &metric.header]));
        if found.is_some() || self.split.by_role {
            return found;
        }
        if is_among(&["outage", "failover time"]) {
            return Some(self.describe(Metric::Outage));
        }
        Some(self.describe(Metric::Response(parse_percentile(name)?)))
    }

    fn describe(&self, metric: Metric) -> MetricInfo {
        let is_main = [Metric::AchievedPerS, Metric::P50, Metric::P99].contains(&metric);
        let has_only_searches = self.context.data.sources.iter().all(Source::is_search);
        let is_latency = matches!(metric, Metric::Mean | Metric::Response(_));
        MetricInfo {
            name: metric.name(),
            key: metric.key(),
            header: metric.header(),
            group: is_latency.then_some(ColumnGroup::LATENCY),
            unit: metric.unit(),
            is_default: self.split.by_role || is_main && !has_only_searches,
            kind: if is_latency {
                MetricKind::Latency
            } else {
                MetricKind::Other
            },
            run_metric: Some(metric),
        }
    }
}

impl<'a> Entry<'a> {
    /// Returns the row that has all operations and replicas of a configuration.
    fn whole(group: &'a Group<'a>) -> Self {
        Entry {
            group: GroupRef::Reported(group),
            op: ALL,
            replicas: Replicas::All,
            search: None,
        }
    }

    /// Divides a metric by that of a row with the same operation and replicas.
    pub(super) fn divided_by(&self, base: &Entry<'_>, metric: Metric) -> Option<Difference> {
        let numerator = self.runs_for(metric);
        difference_despite_quorum(&numerator, &base.runs_for(metric), self.op, metric)
    }

    pub(super) fn read(&self, metric: &MetricInfo) -> Option<Reading> {
        match (&self.search, self.metric(metric)) {
            (Some(search), None) => Some(self.read_search(search)),
            (None, Some(metric)) => self.read_runs(metric),
            _ => None,
        }
    }

    /// Returns a metric of runs, for the replicas of this row.
    pub(super) fn metric(&self, metric: &MetricInfo) -> Option<Metric> {
        Some(match metric.run_metric? {
            Metric::Cpu(_) => Metric::Cpu(self.replicas),
            Metric::Memory(_) => Metric::Memory(self.replicas),
            other => other,
        })
    }

    /// Returns the runs that a metric comes from.
    pub(super) fn runs_for(&self, metric: Metric) -> GroupRef<'a> {
        let is_election = self.op.as_str() == ELECTION && metric.depends_on_op();
        let metric = if is_election {
            Metric::ElectionTime
        } else {
            metric
        };
        match self.group.with_usable_invalid_runs(metric) {
            Some(with_extra_runs) => GroupRef::from(with_extra_runs),
            None => self.group.clone(),
        }
    }

    /// Elections follow the load, so they do not depend on it.
    pub(super) fn depends_on_load(&self, metric: Metric) -> bool {
        metric != Metric::ElectionTime && self.op.as_str() != ELECTION
    }

    fn audit_flag(&self) -> Option<Flag> {
        if Audit::from_group(&self.group) == Audit::Failed {
            Some(Flag::FailedAudit)
        } else if self.group.runs.iter().any(|run| run.audit_impossible()) {
            Some(Flag::NotAudited)
        } else {
            None
        }
    }

    fn read_search(&self, search: &Capacity<'_>) -> Reading {
        let caveats = search.caveats().into_iter().map(Flag::from);
        Reading {
            estimate: (search.rate_per_s())
                .map(|rate| without_interval(rate, search.searches.len())),
            flags: caveats.chain(self.audit_flag()).collect(),
        }
    }

    fn read_runs(&self, metric: Metric) -> Option<Reading> {
        let group = self.runs_for(metric);
        let measured = group.measure(self.op, metric);
        // A configuration without a valid run keeps its row.
        if measured.pooled == PooledValue::Missing
            && group
                .runs
                .iter()
                .all(|run| metric.trial_value(run, self.op).is_none())
        {
            if keeps_row_without(metric, &group, self.op) {
                return Some(Reading::default());
            }
            return None;
        }
        let lacks_histograms = matches!(metric, Metric::Response(_))
            && group
                .latencies(self.op, "")
                .is_some_and(|pooled| pooled.left_out > 0);
        let omits_failures = metric == Metric::Mean
            && group
                .pooled(self.op, Metric::ErrorRate)
                .known()
                .is_some_and(|rate| rate.value > 0.0);
        let is_lifted = matches!(
            metric,
            Metric::Response(_) | Metric::Mean | Metric::ErrorRate
        ) && any_lifted_during_outage(&group);
        let depends_on_load = self.depends_on_load(metric);
        let finished = group.runs.iter().filter(|run| !run.was_interrupted());
        let lacks_runs = group.included_runs.len() < finished.count().max(1);
        let has_errors =
            depends_on_load && group.included_runs.len() > self.group.included_runs.len();
        let mut distortions = group.distortions();
        distortions.retain(|distortion| depends_on_load || distortion.affects_elections());
        let mut flags = present([
            (measured.pooled == PooledValue::BeyondTimeout).then_some(Flag::BeyondTimeout),
            measured.is_lower_bound.then_some(Flag::LowerBound),
            measured.has_few_samples.then_some(Flag::FewSamples),
            self.audit_flag(),
            is_lifted.then_some(Flag::LiftedFault),
            omits_failures.then_some(Flag::FailedOperations),
            lacks_histograms.then_some(Flag::MissingHistograms),
            lacks_runs.then_some(Flag::InvalidRuns),
            has_errors.then_some(Flag::RunsWithErrors),
        ]);
        if distortions.contains(&Distortion::NotAudited) {
            flags.retain(|flag| *flag != Flag::NotAudited);
        }
        flags.extend(distortions.into_iter().map(Flag::Distorted));
        Some(Reading {
            estimate: measured.pooled.known(),
            flags,
        })
    }
}

/// Returns why tables mark a metric of a configuration. A bound shows in the value itself.
pub(crate) fn mark_reasons(group: &Group<'_>, metric: Metric) -> Vec<String> {
    let reading = Entry::whole(group).read_runs(metric);
    let mut flags = reading.unwrap_or_default().flags;
    flags.retain(|flag| !matches!(flag, Flag::BeyondTimeout | Flag::LowerBound));
    flags.iter().map(Flag::to_string).collect()
}

/// Returns the ratio of two configurations that `table --relative-to` computes. The caller must
/// withhold it if only one of them lost its quorum.
pub(crate) fn relative_to(
    group: &Group<'_>,
    base: &Group<'_>,
    metric: Metric,
) -> Option<Difference> {
    Entry::whole(group).divided_by(&Entry::whole(base), metric)
}

/// Whether a configuration that lacks a metric keeps its row, with a dash, even if it has none of
/// the other chosen metrics.
fn keeps_row_without(metric: Metric, group: &Group<'_>, op: &Op) -> bool {
    match metric {
        Metric::Cpu(_) | Metric::Memory(_) | Metric::MessagesPerOp => true,
        Metric::CatchUp => group.has_faults(),
        _ => group
            .why_withheld(op, metric)
            .is_some_and(|reason| reason != Withheld::SystemNotScraped),
    }
}
