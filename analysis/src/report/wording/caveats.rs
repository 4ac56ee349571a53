//! The caveats that a reader must know before quoting the results of some configurations.
//!
//! Each table gets the caveats of its configurations when it is made. The paper prints them with
//! the table's question, and repeats the relevant ones with each conclusion.

use telegraft_formats::results::Measurement;
use telegraft_formats::workload::counted;

use super::{notes, phrases};
use crate::groups::causes::summarise;
use crate::groups::faults::fault_free;
use crate::groups::group::Group;
use crate::input::run::Run;
use crate::number::{count, spread};
use crate::prose::{some_of, text_if};
use crate::report::context::Context;
use crate::report::document::OutputKind;

/// A replica is far behind if it lacks as many entries as the run had operations in this time.
const FAR_BEHIND_S: f64 = 0.5;

/// A trial in which a replica was far behind.
struct LaggingTrial<'g, 'a> {
    group: &'g Group<'a>,
    entries: u64,
    seconds: f64,
}

/// Returns a sentence or two for each caveat.
pub(crate) fn sentences(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<String> {
    let mut frequent = Vec::new();
    for &group in groups {
        let mut causes = summarise(group.included_runs.iter().copied());
        // A cause that hit few trials hardly affects a result. The threats to validity count all.
        causes.retain(|cause| cause.runs * 2 > group.included_runs.len());
        frequent.extend(causes.into_iter().map(|cause| (cause, group)));
    }
    frequent.sort_by(|(a, _), (b, _)| {
        let order = b.worst.partial_cmp(&a.worst);
        order.expect("measurements are finite")
    });
    let mut sentences = Vec::new();
    sentences.extend(far_behind(context, groups));
    // Name only the worst case of each cause. Mention that there are others, or a reader would
    // assume that the other side of a ratio was undisturbed.
    for same_cause in frequent.chunk_by(|(a, _), (b, _)| b.worst.is_like(a.worst)) {
        let (cause, group) = &same_cause[0];
        let trials = some_of(cause.runs, group.included_runs.len(), "trial");
        let load = workload_and_load(context, group);
        let others = text_if(
            same_cause.len() > 1,
            " Other configurations were also affected.",
        );
        sentences.push(format!("In {trials} of {load}, {:#}.{others}", cause.worst));
    }
    sentences
}

/// Returns the notes that are caveats of a table of rates.
pub(crate) fn value_notes(groups: &[&Group<'_>]) -> Vec<String> {
    notes::sentences(OutputKind::Caveats, &[], groups)
}

/// Returns the median of a measured column over the valid trials.
pub(crate) fn median(group: &Group<'_>, column: Measurement) -> Option<f64> {
    Some(spread(group.per_trial(|run| run.config().measures.value(column)))?.median)
}

/// Whether the server's responses waited for a delayed ACK in at least half of the trials.
pub(crate) fn waits_for_ack(group: &Group<'_>) -> bool {
    median(group, Measurement::DelayedAck).is_some_and(|median| median > 0.0)
}

/// For example `overload (3 replicas, 10,000 clients)`.
pub(crate) fn workload_and_load(context: &Context<'_>, group: &Group<'_>) -> String {
    let load = phrases::cluster_and_load(context, group, &[]);
    format!("{} ({load})", group.config().workload)
}

/// Returns the maximum replication lag in entries.
pub(crate) fn lag(run: &Run) -> Option<u64> {
    if !run.has_complete_lag() {
        return None;
    }
    let samples = run.lag_samples();
    samples.iter().map(|sample| sample.lag_entries).max()
}

/// Names the configuration in which a replica was furthest behind without a fault, if any was far
/// behind.
pub(crate) fn far_behind(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    let mut lagging = Vec::new();
    let groups = fault_free(groups.to_vec()).into_iter();
    for group in groups.filter(|group| !group.is_stress()) {
        for run in &group.included_runs {
            let Some(entries) = lag(run) else { continue };
            let seconds = entries as f64 / run.ok_per_s();
            // Even a replica that keeps up may lack the entries of all requests in flight.
            let in_flight = group.config().clients as u64;
            if entries > in_flight && (FAR_BEHIND_S..f64::MAX).contains(&seconds) {
                lagging.push(LaggingTrial {
                    group,
                    entries,
                    seconds,
                });
            }
        }
    }
    let worst = lagging
        .iter()
        .max_by(|a, b| a.seconds.total_cmp(&b.seconds))?;
    let trials_of_worst = lagging
        .iter()
        .filter(|trial| trial.group == worst.group)
        .count();
    let others = match lagging.len() - trials_of_worst {
        0 => String::new(),
        others => format!(
            " Replicas also lagged in {} of other configurations.",
            counted(others, "trial")
        ),
    };
    Some(format!(
        "In {} of {}, replication lag reached {} entries.{others}",
        some_of(trials_of_worst, worst.group.included_runs.len(), "trial"),
        workload_and_load(context, worst.group),
        count(worst.entries)
    ))
}
