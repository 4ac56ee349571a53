//! Trials that stalled, drifted or were disturbed from outside.
//!
//! All of these stay in the figures. They get a warning if they may have made a figure wrong, and a note otherwise.

use telegraft_formats::results::cause::Cause;

use crate::groups::causes::summarise;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::stalls::Waits;
use crate::input::run::Run;
use crate::number::{Number, sig3};
use crate::report::wording::cells::ms;
use crate::report::wording::context::Context;
use crate::report::wording::phrases::main_op;
use crate::report::wording::reader::Reader;
use crate::stats::MIN_TRIALS;

/// Returns a warning for each kind of disturbance that may have made a figure wrong.
pub(super) fn warnings(context: &Context<'_>, reader: Reader) -> Vec<String> {
    let mut groups = context.select(|group| !is_unharmed(context, group));
    // A paper has no note on the other groups, so its counts must include them.
    if matches!(reader, Reader::Examiner) && !groups.is_empty() {
        groups = context.select(|_| true);
    }
    sentences(context, &groups, reader)
}

/// Returns one note on all other disturbances. It gives no advice.
pub(crate) fn note(context: &Context<'_>) -> Option<String> {
    let groups = context.select(|group| is_unharmed(context, group));
    let text = sentences(context, &groups, Reader::Examiner).join(" ");
    // The counts leave out the runs of the warnings, and would seem to contradict them.
    let opening = if warnings(context, Reader::User).is_empty() {
        ""
    } else {
        "Other configurations had harmless disturbances. "
    };
    (!text.is_empty()).then(|| {
        format!(
            "{opening}{text} The figures include such runs, and agree with the undisturbed trials."
        )
    })
}

/// Whether enough trials are undisturbed, and each figure of the group lies within the interval of those.
fn is_unharmed(context: &Context<'_>, group: &Group<'_>) -> bool {
    let stalls = stalls(context, group);
    let drifts = !unsteady(group).is_empty();
    let mut calm = group.counted.clone();
    calm.retain(|run| run.causes().is_empty() && !(drifts && run.is_unsteady()));
    calm.retain(|run| !stalls.iter().any(|it| std::ptr::eq(it.0, *run)));
    if calm.len() == group.runs.len() {
        return true;
    }
    if calm.len() < MIN_TRIALS || calm.len() * 2 <= group.runs.len() {
        return false;
    }
    let calm = Group::of(calm);
    let chosen = context
        .data
        .percentiles
        .iter()
        .map(|at| Metric::Response(*at));
    chosen.chain(Metric::EACH).all(|metric| {
        let [all, calm] = [group, &calm].map(|it| it.figure(main_op(group), metric));
        let shown = |value| Number::sig3(value).rounded();
        match (all.known(), calm.known().and_then(|it| it.interval)) {
            (Some(all), Some(ends)) => {
                (shown(ends.low)..=shown(ends.high)).contains(&shown(all.value))
            }
            _ => all == calm,
        }
    })
}

/// Returns a sentence for each kind of disturbance in these groups.
fn sentences(context: &Context<'_>, groups: &[&Group<'_>], reader: Reader) -> Vec<String> {
    let total = context.data.runs.len();
    let mut causes = summarise(groups.iter().flat_map(|it| it.runs.iter().copied()));
    // An overload has its own warning, above the table.
    causes.retain(|it| !matches!(it.0, Cause::Overload(_)));
    let mut found = Vec::from_iter(causes.iter().map(|it| reader.cause(it, total)));

    let stalls = Vec::from_iter(groups.iter().flat_map(|it| stalls(context, it)));
    if let Some((run, wait_ms)) = stalls.iter().max_by(|a, b| a.1.total_cmp(&b.1)) {
        found.push(format!(
            "{} of {total} runs stalled, for up to {} ms{}.",
            stalls.len(),
            sig3(*wait_ms),
            reader.reference(&run.name)
        ));
    }

    let unsteady = Vec::from_iter(groups.iter().flat_map(|it| unsteady(it)));
    if let Some(first) = unsteady.first() {
        let times = match reader {
            Reader::User => "--warmup and --duration",
            Reader::Examiner => "the length of the run",
        };
        found.push(format!(
            "At least {} of {total} runs did not reach a steady state, so their figures depend on {times}. In one, {}{}.",
            unsteady.len(),
            first.any().steady,
            reader.reference(&first.name)
        ));
    }
    found
}

/// Returns the trials of a group that were not steady. A short trial may have met a slow moment of the machine, so short trials
/// count only if they are the majority.
fn unsteady<'a>(group: &Group<'a>) -> Vec<&'a Run> {
    let mut runs = group.counted.clone();
    runs.retain(|run| run.is_unsteady() && !run.is_stress());
    let is_majority = runs.len() * 2 > group.counted.len();
    runs.retain(|run| is_majority || run.is_long());
    runs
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
