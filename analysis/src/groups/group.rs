//! Groups the trials of each configuration.
//!
//! A group's results come from its included trials (`input/run/inclusion.rs`). The report lists the
//! invalid ones separately.

use std::sync::{Arc, Mutex};

use rustc_hash::FxHashMap;
use telegraft_formats::results::cause::overload;
use telegraft_formats::results::{Latencies, LatencyUs, Percentile, RunLine, RunRow};
use telegraft_formats::settings::Setting;

use super::distortion::{self, DistortedRun};
use super::metric::{self, Metric, PooledValue};
use super::settings::{Aspect, CLOSED, Settings, settings};
use super::{cpu, id};
use crate::input::data::Data;
use crate::input::op::{ALL, Op};
use crate::input::run::{MinorFlaw, Run, ascending, missed, recorded_percentile, sum};
use crate::input::system::{delay_label, is_null_system, system_and_replicas_label};
use crate::lists::{distinct, grouped_by};
use crate::number::spread;
use crate::stats::{self, Estimate, Responses};

/// An open loop has fallen behind if it completes less than this fraction of its offered load. This
/// also covers results that predate the column `overloaded`.
const MIN_SERVED: f64 = 0.9;

/// From this many flushes per write, a system counts as calling fsync before it acknowledges.
pub(crate) const MIN_DURABLE_FLUSHES: f64 = 0.9;
/// Up to this many flushes per write, a system counts as skipping fsync. The limit is above 0,
/// because other programs also cause flushes.
const MAX_VOLATILE_FLUSHES: f64 = 0.5;

const NO_PANIC: &str = "no thread panics while it fills a cache";

/// The runs of one configuration.
#[derive(Debug)]
pub(crate) struct Group<'a> {
    /// All trials, valid or not.
    pub(crate) runs: Vec<&'a Run>,
    /// The trials from which the group's results are computed.
    pub(crate) included_runs: Vec<&'a Run>,
    /// How the group differs from others with the same workload, system and replicas; mostly empty.
    /// ⚠ The label is part of the [id](super::id) of the group's table rows, so it must not change.
    pub(crate) label: String,
    /// The aspects that `label` names.
    pub(crate) labelled: Vec<Aspect>,
    /// The configuration's settings.
    pub(crate) settings: Settings,
    /// See [`Group::distortions`].
    pub(super) distorted_runs: Vec<DistortedRun>,
    cache: Cache,
}

/// Pooled latencies that several tables and plots use; none if there are no latencies.
type CachedLatencies = Option<Arc<PooledLatencies>>;

/// A cache of results from a group's histograms, because several tables and plots need the same.
/// ⚠ Code that fills it must not call rayon, whose waiting threads take up other work.
#[derive(Debug, Default)]
struct Cache {
    /// Pooled latencies by operation and suffix.
    pooled: Mutex<FxHashMap<(Op, String), CachedLatencies>>,
    pooled_values: Mutex<FxHashMap<(Op, Metric), PooledValue>>,
}

/// A report has one group for each configuration, so a group equals only itself.
impl PartialEq for Group<'_> {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl<'a> Group<'a> {
    /// Creates the group of `runs`, which must not be empty.
    pub(crate) fn new(runs: Vec<&'a Run>) -> Self {
        Group {
            included_runs: runs
                .iter()
                .copied()
                .filter(|run| run.is_included())
                .collect(),
            label: String::new(),
            labelled: Vec::new(),
            settings: settings(runs[0].config()),
            runs,
            distorted_runs: Vec::new(),
            cache: Cache::default(),
        }
    }

    /// Leaves the invalid runs out of the group's results.
    pub(crate) fn keep_only_valid_runs(&mut self) {
        self.included_runs.retain(|run| run.valid());
        self.cache = Cache::default();
    }

    /// Returns the configuration: one of the rows, of which only the settings may be read.
    pub(crate) fn config(&self) -> &'a RunLine {
        self.runs[0].config()
    }

    pub(crate) fn is_null_system(&self) -> bool {
        is_null_system(self.config())
    }

    /// Whether the load is an open loop, in which the generator sets the rate.
    pub(crate) fn is_open(&self) -> bool {
        self.config().arrival != CLOSED
    }

    /// Returns the trials whose throughput the tables show, or all if there is none.
    fn measured_runs(&self) -> Vec<&'a Run> {
        let mut runs = self.runs.clone();
        runs.retain(|run| run.is_included() || run.is_valid_but_for_errors());
        if runs.is_empty() {
            self.runs.clone()
        } else {
            runs
        }
    }

    /// Whether the group is an open loop that served its offered load in most trials.
    pub(crate) fn keeps_up(&self) -> bool {
        let falls_behind =
            |run: &&&Run| overload(run.line()).is_some() || served_too_little(&[run]);
        let runs = self.measured_runs();
        self.is_open() && runs.iter().filter(falls_behind).count() * 2 < runs.len()
    }

    /// Whether overloaded trials keep the group's throughput well below its offered load. They may
    /// be too few for [`Group::is_overloaded`].
    pub(super) fn loses_throughput_to_overload(&self) -> bool {
        let runs = self.measured_runs();
        runs.iter().any(|run| overload(run.line()).is_some()) && served_too_little(&runs)
    }

    /// Whether the group is an open loop that fell behind or had too many errors in at least half
    /// of its trials, and not just because of a fault.
    pub(crate) fn is_overloaded(&self) -> bool {
        let was_down =
            |run: &&Run| run.line().has_unreachable_majority() || run.line().has_full_disk();
        if !self.is_open() || self.runs.iter().all(was_down) {
            return false;
        }
        if self.has_faults() {
            return !self.keeps_up() && self.runs.iter().any(|run| overload(run.line()).is_some());
        }
        let with_errors = self
            .runs
            .iter()
            .filter(|run| !run.valid() && run.is_valid_but_for_errors());
        !self.keeps_up() || with_errors.count() * 2 >= self.measured_runs().len()
    }

    /// Returns the different flaws of the included trials.
    pub(crate) fn minor_flaws(&self) -> Vec<MinorFlaw> {
        distinct(self.per_trial(Run::minor_flaw))
    }

    /// Returns the index of the first directory that has one of its runs.
    pub(crate) fn directory(&self) -> usize {
        self.runs[0].source
    }

    pub(crate) fn is_stress(&self) -> bool {
        self.runs[0].is_stress()
    }

    pub(crate) fn has_faults(&self) -> bool {
        self.runs.iter().any(|run| run.has_faults())
    }

    /// Whether the runs measure elections, which follow the load.
    pub(crate) fn has_elections(&self) -> bool {
        self.runs.iter().any(|run| !run.elections.is_empty())
    }

    /// Returns the system, the number of replicas and the label: `telegraft ×3`.
    pub(crate) fn system(&self) -> String {
        system_and_replicas_label(self.config()) + &self.label
    }

    /// Like [`Group::system`], for a note or a legend, which no program reads.
    pub(crate) fn system_for_readers(&self) -> String {
        self.with_counted_faults(self.system())
    }

    /// Gives a name of this group the words that readers see for its faults.
    pub(crate) fn with_counted_faults(&self, name: String) -> String {
        match self.config().label_of(Setting::Fault) {
            Some(label) => name.replace(&Setting::Fault.amount(self.config()), label),
            None => name,
        }
    }

    /// Whether the system fsyncs a write before it acknowledges it; `None` if that is unknown. This
    /// uses the median of the trials, because other programs' flushes can distort a single count.
    pub(crate) fn fsyncs_before_response(&self) -> Option<bool> {
        let runs = self.runs.iter();
        let flushes = spread(runs.filter_map(|run| run.config().flushes_per_write))?.median;
        if flushes >= MIN_DURABLE_FLUSHES {
            Some(true)
        } else {
            (flushes <= MAX_VOLATILE_FLUSHES).then_some(false)
        }
    }

    /// Returns the operations. If there are several, [`ALL`] comes last.
    pub(crate) fn operations(&self) -> Vec<&'a Op> {
        let rows = self.runs.iter().copied().flat_map(Run::operations);
        let mut operations = distinct(rows.map(|row| &row.op));
        if operations.len() > 1 {
            operations.retain(|op| *op != ALL);
            operations.push(ALL);
        }
        operations
    }

    /// Returns a value of each included trial that has it, in the trials' order.
    pub(crate) fn per_trial<T>(&self, value: impl Fn(&Run) -> Option<T>) -> Vec<T> {
        self.included_runs
            .iter()
            .filter_map(|run| value(run))
            .collect()
    }

    /// Returns the successful operations per second of each trial.
    pub(crate) fn ok_per_s_by_trial(&self, op: &Op) -> Vec<f64> {
        self.per_trial(|run| run.ok_per_s_of(op))
    }

    /// Returns the successful operations of all trials, divided by the sum of their seconds.
    pub(crate) fn throughput(&self, op: &Op) -> Option<Estimate> {
        stats::rate(&self.per_trial(|run| {
            let seconds = run.config().duration_s;
            Some((run.ok_per_s_of(op)? * seconds, seconds))
        }))
    }

    /// The value of [`Group::throughput`].
    pub(crate) fn ok_per_s(&self, op: &Op) -> Option<f64> {
        self.throughput(op).map(|estimate| estimate.value)
    }

    /// Returns a metric over all trials.
    pub(crate) fn pooled(&self, op: &Op, metric: Metric) -> PooledValue {
        let mut cache = self.cache.pooled_values.lock().expect(NO_PANIC);
        *cache.entry((op.clone(), metric)).or_insert_with(|| {
            if !cpu::is_resolved(&self.included_runs, |run| metric.cpu_time(run)) {
                return PooledValue::Missing;
            }
            let trials = self.per_trial(|run| metric.trial_value(run, op));
            let trials: Vec<_> = trials.iter().collect();
            let Metric::Response(percentile) = metric else {
                return metric.pool(&trials);
            };
            let Some(latencies) = self.latencies(op, "") else {
                return metric.pool(&trials);
            };
            if latencies.rows.is_empty() {
                return metric::pool_with(&trials, latencies.at(percentile));
            }
            let mut pooled = metric.pool(&trials);
            // Without histograms, use the median trial's percentile, as `Pooled::at` does, so that
            // plots and tables agree.
            if let PooledValue::Known(estimate) = &mut pooled
                && let LatencyUs::Known(us) = latencies.at(percentile)
            {
                estimate.value = us as f64;
                if let Some(interval) = &mut estimate.interval {
                    interval.low = interval.low.min(us as f64);
                    interval.high = interval.high.max(us as f64);
                }
            }
            pooled
        })
    }

    /// Returns the pooled latencies of the trials. A mean of the trials' percentiles would be
    /// meaningless.
    pub(crate) fn latencies(&self, op: &Op, suffix: &str) -> Option<Arc<PooledLatencies>> {
        let key = (op.clone(), suffix.to_owned());
        let mut cache = self.cache.pooled.lock().expect(NO_PANIC);
        let pool = || pooled(&self.included_runs, op, suffix).map(Arc::new);
        cache.entry(key).or_insert_with(pool).clone()
    }
}

/// Whether the runs together served less than [`MIN_SERVED`] of their scheduled operations.
fn served_too_little(runs: &[&Run]) -> bool {
    let rows = runs.iter().flat_map(|run| run.operations());
    let scheduled: f64 = rows.map(RunRow::scheduled).sum();
    let served: f64 = runs
        .iter()
        .map(|run| run.ok_per_s() * run.config().duration_s)
        .sum();
    served < scheduled * MIN_SERVED
}

/// Pools the latencies of several runs.
pub(crate) fn pooled(runs: &[&Run], op: &Op, suffix: &str) -> Option<PooledLatencies> {
    let trials: Vec<_> = runs
        .iter()
        .filter_map(|run| run.responses(op, suffix))
        .collect();
    // A trial without successes has an empty histogram. If only such trials have one, use the
    // rows of all trials instead.
    let has_no_latency = trials.iter().all(|trial| trial.latencies.count() == 0);
    if trials.is_empty() || (has_no_latency && trials.len() < runs.len()) {
        let rows: Vec<_> = runs
            .iter()
            .filter_map(|run| Some(RunRow::clone(run.row(op)?)))
            .collect();
        if !suffix.is_empty() || rows.is_empty() {
            return None;
        }
        return Some(PooledLatencies {
            latencies: Latencies::default(),
            missed: sum(rows.iter().map(missed)),
            left_out: runs.len(),
            rows,
        });
    }
    let Responses { latencies, missed } = Responses::together(&trials);
    Some(PooledLatencies {
        latencies,
        missed,
        left_out: runs.len() - trials.len(),
        rows: Vec::new(),
    })
}

/// The pooled latencies of several trials.
#[derive(Debug)]
pub(crate) struct PooledLatencies {
    /// The latencies. Empty if no trial has a histogram.
    pub(crate) latencies: Latencies,
    /// The number of operations that were scheduled in these trials and did not succeed.
    pub(crate) missed: u64,
    /// The number of trials whose histograms are missing or bad.
    pub(crate) left_out: usize,
    /// The rows of the trials, if none has a histogram.
    rows: Vec<RunRow>,
}

impl PooledLatencies {
    /// The number of latencies.
    pub(crate) fn operations(&self) -> u64 {
        self.latencies.count() + sum(self.rows.iter().map(|row| row.ok))
    }

    /// Whether the percentile is just the slowest operation: a p99 needs 100 samples.
    pub(crate) fn has_few_samples(&self, at: Percentile) -> bool {
        let samples = self.operations().saturating_add(self.missed);
        (1..at.min_samples()).contains(&samples)
    }

    /// Returns a percentile. Without histograms, it is that of the median trial, or of the slower
    /// of the middle two. The longest latency is always that of all trials.
    pub(crate) fn at(&self, percentile: impl Into<Percentile>) -> LatencyUs {
        let percentile = percentile.into();
        if self.rows.is_empty() {
            return self.latencies.percentile(percentile, self.missed);
        }
        let mut by_trial = ascending(
            self.rows
                .iter()
                .map(|row| recorded_percentile(row, percentile)),
        );
        if percentile < Percentile::per_mille(1000) {
            by_trial.truncate(by_trial.len() / 2 + 1);
        }
        by_trial.pop().unwrap_or_default()
    }
}

/// Returns the runs in the order of the plan, whatever the order of their rows. The suite's own
/// configurations come first in it, and the others are compared with them.
pub(crate) fn runs_in_planned_order(data: &Data) -> Vec<&Run> {
    let mut runs: Vec<&Run> = data.runs.iter().collect();
    runs.sort_by_key(|run| (run.round(), &run.config().started_at, run.start));
    runs
}

/// Groups all runs by configuration. The workloads keep their order. Within a workload, the systems
/// are sorted by name and replicas, with `null` last.
pub(crate) fn groups(data: &Data) -> Vec<Group<'_>> {
    let configurations = grouped_by(runs_in_planned_order(data), |&run| run.configuration());
    let mut groups: Vec<Group<'_>> = configurations.into_iter().map(Group::new).collect();
    label_groups(&mut groups, data);
    label_derived_settings(&mut groups);
    distortion::decide(&mut groups, data);
    let mut workloads = grouped_by(groups, |group| &group.config().workload);
    for same_workload in &mut workloads {
        same_workload.sort_by_key(|group| {
            let row = group.config();
            (group.is_null_system(), &row.system, row.replicas)
        });
    }
    workloads.into_iter().flatten().collect()
}

/// Sets the labels of groups with the same workload, system and replicas. A label has the settings
/// that differ from the first group, which is the suite's own configuration. It also has the rate
/// and each added setting if any of their values differ, and the directory if their pools differ.
fn label_groups(groups: &mut [Group<'_>], data: &Data) {
    let similar_sets = grouped_by(groups, |group| {
        let row = group.config();
        (&row.workload, &row.system, row.replicas)
    });
    for similar in similar_sets.into_iter().filter(|similar| similar.len() > 1) {
        let rows: Vec<&RunLine> = similar.iter().map(|group| group.config()).collect();
        let all_settings: Vec<Settings> = rows.iter().copied().map(settings).collect();
        let pools = distinct(similar.iter().map(|group| group.runs[0].pool()));
        for (nth, group) in similar.into_iter().enumerate() {
            let row = group.config();
            for (column, (aspect, value)) in group.settings.iter().enumerate() {
                let differs = |other: &Settings| other[column].1 != *value;
                let is_named = if aspect.is(|one| one == Setting::Rate || one.is_added()) {
                    all_settings.iter().any(differs)
                } else {
                    differs(&all_settings[0]) && !aspect.is_implied(row)
                };
                if is_named && !aspect.is(Setting::is_derived) {
                    group.label += &format!(", {}", aspect.label(row));
                    group.labelled.push(*aspect);
                }
            }
            if let Some(delay) = delay_label(row, rows.iter().copied()) {
                group.label += &format!(", {delay}");
            }
            if pools.len() > 1 {
                group.label += &format!(", in {}", data.sources[group.runs[0].pool()].name);
            }
            if group.label.is_empty() && all_settings[..nth].contains(&group.settings) {
                group.label = format!(", configuration {}", row.config_hash);
            }
        }
    }
}

/// Ends each label with the derived settings that vary within the group's workload.
fn label_derived_settings(groups: &mut [Group<'_>]) {
    for same_workload in grouped_by(groups, |group| &group.config().workload) {
        let rows: Vec<&RunLine> = same_workload.iter().map(|group| group.config()).collect();
        let mut varying = Setting::ALL.to_vec();
        varying.retain(|setting| setting.is_derived() && setting.varies(rows.iter().copied()));
        for group in same_workload {
            let row = group.config();
            for &setting in varying.iter().filter(|setting| setting.of(row).is_some()) {
                group.label += &format!(", {}", id::in_row(setting, row));
                group.labelled.push(Aspect::Of(setting));
            }
        }
    }
}

/// Returns the group of `null` under the same load, whose throughput is the upper bound for a group.
/// Only closed loops have one.
pub(crate) fn ceiling<'g, 'a>(group: &Group<'_>, groups: &'g [Group<'a>]) -> Option<&'g Group<'a>> {
    if group.is_open() || group.is_null_system() {
        return None;
    }
    // The ceiling of an earlier day's clusters holds for a later size too.
    let is_shared_ceiling = |null: &Group<'_>| {
        null.runs[0].is_compared_across_lengths(group.runs[0])
            && groups
                .iter()
                .any(|other| !other.is_null_system() && other.directory() == null.directory())
    };
    groups.iter().find(|other| {
        other.is_null_system()
            && other.runs[0].machine_and_build == group.runs[0].machine_and_build
            && have_same_load(other.config(), group.config())
            && (Setting::Variant.of(other.config()) == Setting::Variant.of(group.config())
                || is_shared_ceiling(other))
    })
}

fn have_same_load(one: &RunLine, other: &RunLine) -> bool {
    let settings = load_settings(one);
    one.workload == other.workload
        && one.arrival == other.arrival
        && settings == load_settings(other)
        && settings
            .iter()
            .all(|setting| setting.of(one) == setting.of(other))
}

/// Returns the settings that a cluster must share with the `null` that it is compared with.
fn load_settings(row: &RunLine) -> Vec<Setting> {
    use Setting::{ClientRtt, Cpus, HttpClient, Tls, Transport};
    let load = Setting::except_system_and_replicas().filter(|setting| setting.is_load());
    // A system with a protocol of its own is compared with `null` over HTTP.
    let request_path = [ClientRtt, Transport, Tls, Cpus, HttpClient]
        .into_iter()
        .filter(|setting| setting.differs_from_default(row));
    load.chain(request_path).collect()
}

/// The operation that represents a group: all operations together, or the only one.
pub(crate) fn main_op<'a>(group: &Group<'a>) -> &'a Op {
    group.operations().last().copied().unwrap_or(ALL)
}
