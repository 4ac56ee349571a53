//! Telegraft's results table, with the names that `table` and `plot` take.

mod annotations;
mod dimensions;
mod entry;
mod metrics;

pub(crate) use annotations::Review;
use entry::Entry;
pub(crate) use entry::Split;
pub(crate) use metrics::{mark_reasons, relative_to};
use telegraft_formats::settings::Setting;

use super::Filter;
use super::dataset::{Annotations, Dataset, Dimension, Distribution, MetricInfo, Reading, Row};
use super::dataset::{same_name, without_interval};
use crate::groups::differences::are_comparable;
use crate::groups::distortion::Distortion;
use crate::groups::faults::differ_in_quorum;
use crate::groups::group::{Group, ceiling};
use crate::groups::metric::Metric;
use crate::groups::withheld::Withheld;
use crate::input::op::Op;
use crate::input::run::Run;
use crate::report::context::Context;
use crate::report::document::RowFacts;
use crate::report::wording::cells::ms;
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::notes;
use crate::stats::Estimate;

pub(crate) const OP: &str = "op";
pub(super) const DIRECTORY: &str = "directory";
const ROLE: &str = "role";
pub(crate) const TRIAL: &str = "trial";

/// The metric of a search.
pub(crate) const MAX_RATE: &str = "max-rate";

pub(crate) struct Results<'a> {
    context: &'a Context<'a>,
    split: Split,
    entries: Vec<Entry<'a>>,
    review: Option<Review>,
    /// Whether the names of columns and series are keys in CSV or JSON, and so are not reworded.
    is_for_programs: bool,
}

impl<'a> Results<'a> {
    /// Returns a row for each configuration and each search.
    pub(crate) fn new(context: &'a Context<'a>) -> Self {
        Results::split(context, Split::default())
    }

    pub(crate) fn split(context: &'a Context<'a>, split: Split) -> Self {
        Results {
            context,
            split,
            entries: split.entries(context),
            review: None,
            is_for_programs: false,
        }
    }

    /// Keeps only the runs with these trial numbers. A search has no trials.
    pub(crate) fn only_trials(mut self, trials: &[u32]) -> Self {
        self.entries.retain_mut(|entry| {
            let mut runs = entry.group.runs.clone();
            runs.retain(|run| entry.search.is_none() && trials.contains(&run.config().trial));
            let is_selected = !runs.is_empty();
            if is_selected {
                entry.group = entry.group.part(runs).into();
            }
            is_selected
        });
        self
    }

    /// Prepares the rows for `table` or `plot`, whose output stands without a report.
    pub(crate) fn standalone(mut self, review: Review, is_for_programs: bool) -> Self {
        self.review = Some(review);
        self.is_for_programs = is_for_programs;
        self
    }

    /// Returns `None` for a search.
    fn entry_of_runs(&self, row: Row) -> Option<&Entry<'a>> {
        Some(&self.entries[row]).filter(|entry| entry.search.is_none())
    }

    /// Returns the rows of some groups of the context.
    pub(crate) fn rows_of(&self, groups: &[&Group<'_>]) -> Vec<Row> {
        let is_wanted = |row: &Row| groups.contains(&&*self.entries[*row].group);
        (0..self.entries.len()).filter(is_wanted).collect()
    }
}

impl Dataset for Results<'_> {
    fn row_count(&self) -> usize {
        self.entries.len()
    }

    fn dimensions(&self) -> Vec<Dimension> {
        self.all_dimensions()
    }

    fn has_applied(&self, filter: &Filter) -> bool {
        !self.split.by_trial && same_name(&filter.setting, TRIAL)
    }

    fn metrics(&self) -> Vec<MetricInfo> {
        self.listed_metrics()
    }

    fn metric(&self, name: &str) -> Option<MetricInfo> {
        self.find_metric(name)
    }

    fn metrics_limited_by(&self) -> Option<&'static str> {
        self.split.by_role.then_some(ROLE)
    }

    fn read(&self, row: Row, metric: &MetricInfo) -> Option<Reading> {
        self.entries[row].read(metric)
    }

    fn distortions(&self, row: Row) -> Vec<Distortion> {
        let entry = &self.entries[row];
        match &entry.search {
            Some(search) => search.distortions(),
            None => entry.group.distortions(),
        }
    }

    fn describe(&self, rows: &[Row], scope: Scope) -> Description {
        self.description(rows, scope)
    }

    fn facts(&self, row: Row, name: String) -> Option<RowFacts> {
        let entry = &self.entries[row];
        let mut facts = notes::facts(&entry.group, name);
        if entry.search.is_some() || !entry.depends_on_load(Metric::P99) {
            facts.steal.clear();
        }
        facts.pool.take_if(|_| entry.search.is_some());
        Some(facts)
    }

    fn is_intended_overload(&self, row: Row, metric: &MetricInfo) -> bool {
        let entry = &self.entries[row];
        entry.search.is_none()
            && entry.metric(metric).is_some_and(|metric| {
                entry.depends_on_load(metric)
                    && self.context.is_overload(&entry.group)
                    && entry.runs_for(metric).is_overloaded()
            })
    }

    fn why_withheld(&self, row: Row, metric: &MetricInfo) -> Option<Withheld> {
        let entry = self.entry_of_runs(row)?;
        entry.group.why_withheld(entry.op, entry.metric(metric)?)
    }

    fn ratio(&self, row: Row, reference: Row, metric: &MetricInfo) -> Option<Estimate> {
        let [entry, base] = [row, reference].map(|row| &self.entries[row]);
        if differ_in_quorum(&entry.group, &base.group) {
            return None;
        }
        if let Some(metric) = entry.metric(metric)
            && entry.op == base.op
            && entry.replicas == base.replicas
        {
            return Some(entry.divided_by(base, metric)?.ratio);
        }
        let dividend = entry.read(metric)?.estimate?;
        let divisor = base.read(metric)?.estimate?;
        let trials = dividend.trials.min(divisor.trials);
        (divisor.value > 0.0).then(|| without_interval(dividend.value / divisor.value, trials))
    }

    fn annotate(&self, rows: &[Row]) -> Annotations {
        self.annotations(rows)
    }

    fn warnings(&self, rows: &[Row]) -> Vec<String> {
        self.warnings_on(rows)
    }

    fn are_comparable(&self, row: Row, reference: Row, changed: &Dimension) -> bool {
        // Another workload or directory is expected to bring its own conditions.
        let Some(setting) = changed.setting else {
            return true;
        };
        let [entry, base] = [row, reference].map(|row| &self.entries[row]);
        let mut changed = vec![setting];
        if entry.search.is_some() {
            changed.push(Setting::Rate);
        }
        are_comparable(&entry.group, &base.group, &changed)
    }

    fn is_null_system(&self, row: Row) -> bool {
        self.entries[row].group.is_null_system()
    }

    fn ceiling(&self, row: Row, metric: &MetricInfo) -> Option<Row> {
        if metric.run_metric != Some(Metric::AchievedPerS) {
            return None;
        }
        let null = ceiling(&self.entries[row].group, &self.context.groups)?;
        self.rows_of(&[null]).first().copied()
    }

    fn distribution(&self, row: Row) -> Option<Distribution> {
        let entry = self.entry_of_runs(row)?;
        let pooled = entry.runs_for(Metric::P50).latencies(entry.op, "")?;
        let buckets = pooled.latencies.buckets();
        Some(Distribution {
            buckets: buckets.map(|(us, count)| (ms(us), count)).collect(),
            failed: pooled.missed,
        })
    }

    fn run(&self, row: Row) -> Option<(&Run, &Op)> {
        let entry = self.entry_of_runs(row)?;
        Some((entry.group.runs[0], entry.op))
    }

    fn trials(&self, row: Row, metric: &MetricInfo) -> Vec<f64> {
        let entry = &self.entries[row];
        match entry.metric(metric) {
            // A pooled percentile is not an average of the trials' percentiles.
            None | Some(Metric::Response(_)) => Vec::new(),
            Some(metric) => entry.runs_for(metric).per_trial(|run| {
                let value = metric.trial_value(run, entry.op)?.known()?;
                Some(metric.in_unit(value))
            }),
        }
    }
}
