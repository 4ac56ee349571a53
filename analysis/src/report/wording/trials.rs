//! The number and length of the trials, in words.

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by_fit};
use crate::number::all_digits;
use crate::prose::{listed, span};
use crate::report::document::{ShortNote, Text};

/// The most combinations of trial count and length that a sentence lists separately.
const MAX_LISTED_PLANS: usize = 3;

/// For example `20 trials of 0.35 s`; `None` if no trial is valid. Each number may be a range.
pub(crate) fn count_and_length(groups: &[&Group<'_>]) -> Option<String> {
    let runs = groups.iter().flat_map(|group| &group.included_runs);
    let seconds = span(runs.map(|run| seconds(run)), all_digits)?;
    Some(format!("{} of {seconds} s", count(groups)?))
}

/// For example `3 to 20 trials`; `None` if no trial is valid.
fn count(groups: &[&Group<'_>]) -> Option<String> {
    let counts = groups.iter().map(|group| group.included_runs.len() as f64);
    let trials = span(counts.filter(|count| *count > 0.0), all_digits)?;
    let plural = if trials == "1" { "" } else { "s" };
    Some(format!("{trials} trial{plural}"))
}

/// Returns the number of trials that a configuration was given, valid or not, and their seconds.
fn plan(group: &Group<'_>) -> Option<(usize, f64)> {
    Some((group.runs.len(), seconds(group.included_runs.first()?)))
}

/// Returns the trials of each [`plan`] with the names of its workloads. Returns `None` if there is
/// only one plan, if there are too many to list, or if a workload has several.
fn by_workload(groups: &[&Group<'_>]) -> Option<Vec<(String, String)>> {
    let mut per_plan = Vec::new();
    let mut all_names: Vec<&str> = Vec::new();
    let measured = groups.iter().copied().filter(|group| plan(group).is_some());
    for same_plan in grouped_by_fit(measured, |same, group| plan(same[0]) == plan(group)) {
        let names = distinct(same_plan.iter().map(|group| &*group.config().workload));
        per_plan.push((count_and_length(&same_plan)?, names.join(", ")));
        all_names.extend(names);
    }
    let has_one_plan_per_workload = distinct(&all_names).len() == all_names.len();
    if !has_one_plan_per_workload || !(2..=MAX_LISTED_PLANS).contains(&per_plan.len()) {
        return None;
    }
    Some(per_plan)
}

/// Like [`count_and_length`], and tells workloads apart:
/// `20 trials of 0.35 s (write-heavy) and 3 trials of 2.5 s (chat)`.
fn count_and_length_by_workload(groups: &[&Group<'_>]) -> Option<String> {
    let Some(per_plan) = by_workload(groups) else {
        return count_and_length(groups);
    };
    let per_plan = per_plan
        .iter()
        .map(|(extent, names)| format!("{extent} ({names})"));
    Some(listed(per_plan, "and"))
}

/// Like [`count_and_length_by_workload`], but shorter: `20 trials of 0.35 s (chat: 3 trials of 2.5 s)`.
pub(crate) fn in_short(groups: &[&Group<'_>]) -> Option<String> {
    let Some(per_plan) = by_workload(groups) else {
        return count_and_length(groups);
    };
    let others = per_plan[1..]
        .iter()
        .map(|(extent, names)| format!("{names}: {extent}"));
    let others = others.collect::<Vec<_>>().join("; ");
    let (first, _) = &per_plan[0];
    Some(format!("{first} ({others})"))
}

/// Returns the length of a trial to the millisecond, because a recording may end at any time.
fn seconds(run: &Run) -> f64 {
    (run.config().duration_s * 1e3).round() / 1e3
}

/// Returns the sentence that ends a caption: ` Based on 20 trials of 0.35 s.`
pub(crate) fn in_caption(groups: &[&Group<'_>]) -> Text {
    let extent = count_and_length_by_workload(groups);
    Text::plain(extent.map_or_default(|extent| format!(" Based on {extent}.")))
        .printed_as(short_note(groups))
}

/// Returns the trials of a table that is handed in. It has their length only if all have the same.
pub(crate) fn short_note(groups: &[&Group<'_>]) -> Option<ShortNote> {
    let runs = groups.iter().flat_map(|group| &group.included_runs);
    let lengths = distinct(runs.map(|run| seconds(run).to_bits()));
    let trials = match lengths.len() {
        1 => count_and_length(groups),
        _ => count(groups),
    };
    Some(ShortNote::Trials(trials? + "."))
}
