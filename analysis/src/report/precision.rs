//! How precise the results are that `bench --precision` measures.

use std::path::Path;

use telegraft_formats::results::RunVerdict;
use telegraft_formats::suite::{MOST_ROUNDS, precision_of};

use super::context::Context;
use super::phrases::whole;
use super::results::{replicas, settings, systems};
use crate::groups::group::{Group, ceiling};
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::input::data::Data;
use crate::number::{percent_off, plain};

/// Returns half the width of the widest 95 % interval that `bench --precision` narrows, as a fraction. Returns `None` if
/// the directory has no interval.
pub fn precision_reached(directory: &Path) -> Option<f64> {
    let data = Data::read(&[directory.to_owned()]).ok()?;
    widest(&Context::new(&data), 0)
}

/// Looks at the ratios that the report has for one directory: of all rates in closed loops, and of the total median in open
/// ones. A configuration without a ratio counts with its own figure.
fn widest(context: &Context<'_>, source: usize) -> Option<f64> {
    let mut pairs = replicas::pairs(context);
    pairs.extend(
        settings::pairs(context)
            .iter()
            .map(|it| (it.group, it.base)),
    );
    for group in &context.groups {
        let others = systems::beside(context, group).chain(ceiling(group, &context.groups));
        pairs.extend(others.map(|other| (group, other)));
    }
    let is_own = |it: &Group<'_>| !it.is_stress() && it.runs.iter().all(|run| run.source == source);
    let mut intervals = Vec::new();
    for group in context.groups.iter().filter(|it| is_own(it)) {
        let (metric, operations) = if group.is_open() {
            (Metric::P50, vec![whole(group)])
        } else {
            (Metric::OkPerS, group.operations())
        };
        let has_group = |(of, to): &&(&Group<'_>, &Group<'_>)| {
            is_own(of) && is_own(to) && [of, to].iter().any(|it| std::ptr::eq(**it, group))
        };
        for op in operations {
            let own = pairs.iter().filter(has_group);
            let ratios = own.filter_map(|(of, to)| difference(of, to, op, metric)?.ratio.interval);
            let before = intervals.len();
            intervals.extend(ratios);
            if intervals.len() == before {
                intervals.extend(group.figure(op, metric).known().and_then(|it| it.interval));
            }
        }
    }
    let widths = intervals.iter().map(|it| (it.high / it.low).sqrt() - 1.0);
    widths.reduce(f64::max)
}

/// A directory whose intervals are wider than its suite asks.
pub(crate) struct Shortfall {
    pub(crate) text: String,
    /// Whether `bench` stopped before its bound.
    pub(crate) is_unfinished: bool,
}

pub(crate) fn shortfalls(data: &Data) -> Vec<Shortfall> {
    let shortfall = |at: usize| {
        let goal = precision_of(data.sources[at].suite.as_ref()?)?;
        let width = widest(&Context::new(data), at).filter(|width| *width > goal)?;
        let runs = data.runs.iter();
        let runs =
            runs.filter(|run| run.source == at && run.any().verdict != RunVerdict::Interrupted);
        let rounds = runs.map(|run| run.any().trial).max()?;
        let is_unfinished = rounds < MOST_ROUNDS.max(data.sources[at].planned_trials.unwrap_or(0));
        let (name, width, goal) = (
            &data.sources[at].name,
            percent_off(1.0 + width),
            plain(goal * 100.0),
        );
        let end = if is_unfinished {
            format!("after {rounds} rounds; finish it with `telegraft bench --resume DIR`")
        } else {
            format!("because the bound of {rounds} rounds came first")
        };
        Some(Shortfall {
            text: format!(
                "the results in {name} reach a precision of ±{width} % instead of ±{goal} %, {end}"
            ),
            is_unfinished,
        })
    };
    (0..data.sources.len()).filter_map(shortfall).collect()
}
