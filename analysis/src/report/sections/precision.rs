//! How precise the results are that `bench --precision` measures.

use std::path::Path;

use telegraft_formats::results::RunVerdict;
use telegraft_formats::suite::{MOST_ROUNDS, precision_of};

use super::results::{replicas, settings, systems};
use crate::groups::group::{Group, ceiling};
use crate::groups::pairing::difference;
use crate::input::data::Data;
use crate::number::{all_digits, percent_off};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{main_op, pluralize};

/// Returns half the width of the widest 95 % interval that `bench --precision` narrows, as a fraction. It is infinite if a row has no
/// interval, and `None` if no trial counts.
pub fn precision_reached(directory: &Path) -> Option<f64> {
    let data = Data::read(&[directory.to_owned()]).ok()?;
    widest(&Context::new(&data), 0)
}

/// Returns the half width of the widest interval among the ratios that the report shows for one directory. Closed loops use the
/// total rate, and open loops the total median. A configuration without a ratio uses the interval of its own figure.
fn widest(context: &Context<'_>, source: usize) -> Option<f64> {
    let mut pairs = replicas::pairs(context);
    let changes = settings::pairs(context);
    pairs.extend(changes.iter().map(|it| (it.group, it.base)));
    for group in &context.groups {
        let others = systems::beside(context, group).chain(ceiling(group, &context.groups));
        pairs.extend(others.map(|other| (group, other)));
    }
    let is_own = |it: &Group<'_>| !it.is_stress() && it.runs.iter().all(|run| run.source == source);
    // `null` is only the ceiling, and may saturate the generator in every trial.
    let is_needed = |it: &Group<'_>| !(it.is_null_system() && it.valid_runs.is_empty());
    let mut widths = Vec::new();
    let own_groups = || context.groups.iter().filter(|it| is_own(it));
    for group in own_groups().filter(|it| is_needed(it)) {
        let metric = group.main_metric();
        let has_group = |(of, to): &&(&Group<'_>, &Group<'_>)| {
            is_own(of) && is_own(to) && [*of, *to].contains(&group)
        };
        let op = main_op(group);
        let own = pairs.iter().filter(has_group);
        let mut intervals = Vec::from_iter(
            own.filter_map(|(of, to)| difference(of, to, op, metric)?.ratio.interval),
        );
        if intervals.is_empty() {
            intervals.extend(group.figure(op, metric).known().and_then(|it| it.interval));
        }
        let own = intervals.iter().map(|it| (it.high / it.low).sqrt() - 1.0);
        widths.push(own.reduce(f64::max).unwrap_or(f64::INFINITY));
    }
    let has_trials = own_groups().any(|it| !it.valid_runs.is_empty());
    widths.into_iter().reduce(f64::max).filter(|_| has_trials)
}

/// A directory whose intervals are wider than its suite asks.
pub(crate) struct Shortfall {
    pub(crate) text: String,
    /// Whether `bench` stopped before it reached the maximum number of rounds.
    pub(crate) is_unfinished: bool,
}

pub(crate) fn shortfalls(data: &Data) -> Vec<Shortfall> {
    let shortfall = |at: usize| {
        let goal = precision_of(data.sources[at].suite.as_ref()?)?;
        let width = widest(&Context::new(data), at).filter(|width| *width > goal)?;
        let runs = data.runs_in(at);
        let runs = runs.filter(|run| run.config().verdict != RunVerdict::Interrupted);
        let rounds = runs.map(|run| run.config().trial).max()?;
        let is_unfinished = rounds < MOST_ROUNDS.max(data.sources[at].planned_trials.unwrap_or(0));
        let (name, goal) = (&data.sources[at].name, all_digits(goal * 100.0));
        let reached = if width.is_finite() {
            format!("reach a precision of ±{} %", percent_off(1.0 + width))
        } else {
            "have a row without a CI".to_owned()
        };
        let end = if is_unfinished {
            let rounds = pluralize(rounds as usize, "round");
            format!("after {rounds}; finish it with `telegraft bench --resume`")
        } else {
            format!("after the maximum of {rounds} rounds")
        };
        Some(Shortfall {
            text: format!("the results in {name} {reached} instead of ±{goal} %, {end}"),
            is_unfinished,
        })
    };
    (0..data.sources.len()).filter_map(shortfall).collect()
}
