//! The note on CPU steal beside tail latencies.
//!
//! Steal that is too low to disturb a run still pauses more than 1 % of the operations, and so may
//! decide the p99. No value is known to be wrong, so the note has no warning mark.

use telegraft_formats::results::Percentile;

use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::run::{P99, Run};
use crate::lists::{distinct, span, text_if};

/// The note needs this fraction of the CPU time: twice the share of the operations above the p99.
const MIN_STEAL: f64 = 0.02;

/// The note counts the configurations if their names are longer than this.
const MAX_NAMES_CHARS: usize = 80;

const EFFECT: &str = "and such pauses may raise the p99 and higher percentiles";

/// The CPU steal of one configuration.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Steal {
    /// The name of the configuration.
    pub(crate) name: String,
    /// See [`by_trial`].
    pub(crate) by_trial: Vec<f64>,
}

impl Steal {
    fn notable(&self) -> impl Iterator<Item = f64> {
        let fractions = self.by_trial.iter().copied();
        fractions.filter(|fraction| *fraction >= MIN_STEAL)
    }

    fn is_in_most_trials(&self) -> bool {
        self.notable().count() * 2 > self.by_trial.len()
    }
}

/// Returns the steal of each run as a fraction of the CPU time, or 0 if it was not measured.
pub(crate) fn by_trial<'a>(runs: impl Iterator<Item = &'a Run>) -> Vec<f64> {
    let fractions = runs.map(|run| run.config().machine_stolen);
    fractions.map(Option::unwrap_or_default).collect()
}

/// Whether a metric is the p99 or a higher percentile.
pub(crate) fn affects(metric: Metric) -> bool {
    matches!(metric, Metric::Response(percentile) if percentile >= Percentile::from(P99))
}

/// Returns the note without a full stop, if most trials of any configuration had steal.
pub(crate) fn phrase(configurations: &[Steal]) -> Option<String> {
    let all = distinct(configurations);
    let (affected, others): (Vec<&Steal>, Vec<&Steal>) =
        all.iter().partition(|steal| steal.is_in_most_trials());
    let amount = amount(affected.iter().flat_map(|steal| steal.notable()))?;
    let has_quiet_trial = |steal: &&Steal| steal.notable().count() < steal.by_trial.len();
    let trials = text_if(affected.iter().any(has_quiet_trial), " in most trials");
    let names = distinct(affected.iter().map(|steal| steal.name.as_str())).join("; ");
    // A configuration without a trial has no latency.
    let scope = if others.iter().all(|steal| steal.by_trial.is_empty()) {
        String::new()
    } else if (1..=MAX_NAMES_CHARS).contains(&names.chars().count()) {
        format!(" ({names})")
    } else {
        format!(" ({} of {} configurations)", affected.len(), all.len())
    };
    Some(format!("CPU steal was {amount}{trials}{scope}, {EFFECT}"))
}

/// Returns the [`phrase`] for the included trials of some groups.
pub(crate) fn of_groups(groups: &[&Group<'_>]) -> Option<String> {
    let has_several_workloads =
        distinct(groups.iter().map(|group| &group.config().workload)).len() > 1;
    let steal = |group: &&Group<'_>| Steal {
        name: text_if(
            has_several_workloads,
            format!("{}, ", group.config().workload),
        ) + &group.system(),
        by_trial: by_trial(group.included_runs.iter().copied()),
    };
    phrase(&groups.iter().map(steal).collect::<Vec<_>>())
}

/// Says how many of some runs had steal, and how much: `CPU steal was 8 to 9 % in 2 of these runs`.
pub(crate) fn in_runs(runs: &[&Run]) -> Option<String> {
    let mut fractions = by_trial(runs.iter().copied());
    fractions.retain(|fraction| *fraction >= MIN_STEAL);
    let which = match (fractions.len(), runs.len()) {
        (_, 1) => "this run".to_owned(),
        (count, all) if count == all => "these runs".to_owned(),
        (count, _) => format!("{count} of these runs"),
    };
    Some(format!(
        "CPU steal was {} in {which}",
        amount(fractions.into_iter())?
    ))
}

/// Returns the note for a table that has a row for each run.
pub(crate) fn of_runs(runs: &[&Run]) -> Option<String> {
    Some(format!("{}, {EFFECT}", in_runs(runs)?))
}

/// For example `3 to 7 %`.
fn amount(fractions: impl Iterator<Item = f64>) -> Option<String> {
    let percents = span(fractions, |fraction| format!("{:.0}", fraction * 100.0))?;
    Some(format!("{percents} %"))
}
