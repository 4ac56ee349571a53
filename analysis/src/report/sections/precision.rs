//! How precise the results are that `bench --precision` measures.

use std::path::Path;

use telegraft_formats::results::RunVerdict;
use telegraft_formats::suite::{MOST_ROUNDS, precision_of};
use telegraft_formats::workload::counted;

use super::results::{replicas, settings, systems};
use crate::groups::group::{Group, ceiling, main_op};
use crate::groups::pairing::difference;
use crate::input::data::Data;
use crate::number::{all_digits, percent_off};
use crate::report::context::Context;

/// Returns half the width of the widest 95 % interval that `bench --precision` narrows, as a
/// fraction. It is infinite if a row has no interval, and `None` if no trial is valid.
pub fn precision_reached(directory: &Path) -> Option<f64> {
    let data = Data::read(&[directory.to_owned()]).ok()?;
    max_half_width(&data, 0)
}

/// Returns the half width of the widest interval among the ratios that the report shows for one
/// directory. Closed loops use the total rate, and open loops the total median. Only valid runs
/// count, because `compare` needs this precision and uses no others.
fn max_half_width(data: &Data, source: usize) -> Option<f64> {
    let mut context = Context::new(data);
    context
        .groups
        .iter_mut()
        .for_each(Group::keep_only_valid_runs);
    let context = &context;
    let mut pairs = replicas::pairs(context);
    let changes = settings::pairs(context);
    pairs.extend(changes.iter().map(|change| (change.group, change.base)));
    for group in &context.groups {
        let others = systems::other_systems(context, group).chain(ceiling(group, &context.groups));
        pairs.extend(others.map(|other| (group, other)));
    }
    let mut groups = context.select(|group| is_benchmark_in(group, source));
    if groups.iter().all(|group| group.included_runs.is_empty()) {
        return None;
    }
    // `null` is only the ceiling, and may saturate the generator in every trial.
    groups.retain(|group| !(group.is_null_system() && group.included_runs.is_empty()));
    pairs.retain(|(one, other)| is_benchmark_in(one, source) && is_benchmark_in(other, source));
    groups
        .iter()
        .map(|group| half_width(group, &pairs))
        .reduce(f64::max)
}

fn is_benchmark_in(group: &Group<'_>, source: usize) -> bool {
    !group.is_stress() && group.runs.iter().all(|run| run.source == source)
}

/// Returns the half width of the widest confidence interval among a group's ratios. A group without
/// a ratio uses the interval of its own value.
fn half_width<'a>(group: &Group<'a>, pairs: &[(&Group<'a>, &Group<'a>)]) -> f64 {
    let metric = group.load_metric();
    let op = main_op(group);
    let mut intervals: Vec<_> = pairs
        .iter()
        .filter(|(one, other)| *one == group || *other == group)
        .filter_map(|(one, other)| difference(one, other, op, metric)?.ratio.interval)
        .collect();
    if intervals.is_empty()
        && let Some(estimate) = group.pooled(op, metric).known()
        && let Some(interval) = estimate.interval
    {
        intervals.push(interval);
    }
    intervals
        .iter()
        .map(|interval| (interval.high / interval.low).sqrt() - 1.0)
        .reduce(f64::max)
        .unwrap_or(f64::INFINITY)
}

/// A directory whose intervals are wider than its suite asks.
pub(crate) struct Shortfall {
    pub(crate) text: String,
    /// Whether `bench` stopped before it reached the maximum number of rounds.
    pub(crate) is_unfinished: bool,
}

pub(crate) fn shortfalls(data: &Data) -> Vec<Shortfall> {
    (0..data.sources.len())
        .filter_map(|source| shortfall(data, source))
        .collect()
}

fn shortfall(data: &Data, source: usize) -> Option<Shortfall> {
    let target = precision_of(data.sources[source].suite.as_ref()?)?;
    let width = max_half_width(data, source).filter(|width| *width > target)?;
    let runs = data.runs_in(source);
    let runs = runs.filter(|run| run.config().verdict != RunVerdict::Interrupted);
    let rounds = runs.map(|run| run.config().trial).max()?;
    let is_unfinished = rounds < MOST_ROUNDS.max(data.sources[source].planned_trials.unwrap_or(0));
    let name = &data.sources[source].name;
    let target = all_digits(target * 100.0);
    let reached = if width.is_finite() {
        format!("reach a precision of ±{} %", percent_off(1.0 + width))
    } else {
        "have a row without a CI".to_owned()
    };
    let end = if is_unfinished {
        let rounds = counted(rounds as usize, "round");
        format!("after {rounds}; finish it with `telegraft bench --resume`")
    } else {
        format!("after the maximum of {rounds} rounds")
    };
    Some(Shortfall {
        text: format!("the results in {name} {reached} instead of ±{target} %, {end}"),
        is_unfinished,
    })
}
