//! How the trials went: their number and length, and those that stalled or drifted.
//!
//! All of these count. The report only says that they occurred.

use super::cells::ms;
use super::context::Context;
use super::lists::{distinct, listed, span};
use super::text::Text;
use super::warnings::Reader;
use crate::groups::group::Group;
use crate::groups::stalls::Waits;
use crate::input::run::Run;
use crate::number::{plain, sig3};

/// The most combinations of trial count and length that a sentence lists separately.
const MOST_EXTENTS: usize = 3;

/// For example `20 trials of 0.35 s`; `None` if no trial counts.
pub(crate) fn extent(groups: &[&Group<'_>]) -> Option<String> {
    let counts = groups.iter().map(|group| group.counted.len() as f64);
    let trials = match span(counts.filter(|count| *count > 0.0), plain)?.as_str() {
        "1" => "one trial".to_owned(),
        counts => format!("{counts} trials"),
    };
    let runs = groups.iter().flat_map(|group| &group.counted);
    let seconds = span(runs.map(|run| seconds(run)), plain)?;
    Some(format!("{trials} of {seconds} s"))
}

/// Like [`extent`], and tells workloads apart: `20 trials of 0.35 s (write-heavy) and 3 trials of 2.5 s (chat)`.
pub(crate) fn extent_by_workload(groups: &[&Group<'_>]) -> Option<String> {
    let plan = |group: &Group<'_>| Some((group.runs.len(), seconds(group.counted.first()?)));
    let described = |one| {
        let own = groups.iter().copied().filter(|it| plan(it) == Some(one));
        let own: Vec<&Group<'_>> = own.collect();
        let names = distinct(own.iter().map(|group| group.any().workload.as_str()));
        Some((extent(&own)?, names))
    };
    let plans = distinct(groups.iter().filter_map(|group| plan(group)));
    let each: Vec<(String, Vec<&str>)> = plans.into_iter().filter_map(described).collect();
    let names: Vec<&str> = each.iter().flat_map(|(_, names)| names.clone()).collect();
    if !(2..=MOST_EXTENTS).contains(&each.len()) || distinct(&names).len() < names.len() {
        return extent(groups);
    }
    let with_names =
        |(extent, names): &(String, Vec<&str>)| format!("{extent} ({})", names.join(", "));
    Some(listed(
        &each.iter().map(with_names).collect::<Vec<_>>(),
        "and",
    ))
}

/// Returns the length of a trial to the millisecond, because a recording may end at any time.
fn seconds(run: &Run) -> f64 {
    (run.any().duration_s * 1e3).round() / 1e3
}

/// Returns the sentence that ends a caption: ` From 20 trials of 0.35 s.`
pub(crate) fn in_caption(groups: &[&Group<'_>]) -> Text {
    let extent = extent_by_workload(groups);
    Text::plain(extent.map_or(String::new(), |it| format!(" From {it}.")))
}

/// Returns a warning for each kind of trouble in the runs that count.
pub(super) fn warnings(context: &Context<'_>, reader: Reader) -> Vec<String> {
    let groups = context.groups.iter().filter(|group| !group.is_stress());
    let counted: Vec<&Run> = groups.flat_map(|it| it.counted.iter().copied()).collect();
    let of_all = |count: usize| format!("{count} of {} runs", context.data.runs.len());
    let mut found = Vec::new();

    let stalls = context.groups.iter().flat_map(|it| stalls(context, it));
    let stalls: Vec<(&Run, f64)> = stalls.collect();
    if let Some((run, wait_ms)) = stalls.iter().max_by(|a, b| a.1.total_cmp(&b.1)) {
        found.push(format!(
            "{} stalled, for up to {} ms{}.",
            of_all(stalls.len()),
            sig3(*wait_ms),
            reader.reference(&run.name)
        ));
    }

    let unsteady: Vec<&&Run> = counted.iter().filter(|run| run.is_unsteady()).collect();
    if let Some(first) = unsteady.first() {
        found.push(format!(
            "{} did not reach a steady state, so the figures depend on the length of the run{}.",
            of_all(unsteady.len()),
            reader.reference(&first.name)
        ));
    }

    found
}

/// Returns the trials of a group in which an operation waited very long, with that time in milliseconds.
fn stalls<'a>(context: &Context<'_>, group: &Group<'a>) -> Vec<(&'a Run, f64)> {
    let waits = |run: &&'a Run| Some((*run, Waits::of(run, context.data)?));
    let trials: Vec<(&Run, Waits)> = group.counted.iter().filter_map(waits).collect();
    let stall_us = Waits::stall_us(trials.iter().map(|it| it.1));
    let stalled = trials.into_iter().filter(|it| it.1.reach(stall_us));
    let wait_ms = |run: &Run, waits: Waits| waits.longest_us.map_or(run.any().duration_s * 1e3, ms);
    stalled
        .map(|(run, waits)| (run, wait_ms(run, waits)))
        .collect()
}
