//! What a reader must know before quoting the figures of some configurations.
//!
//! Each table gets the caveats of its configurations when it is made. The paper prints them with the table's question, and each
//! of its lessons has those of its own configurations.

use telegraft_formats::results::Measurement;

use super::context::Context;
use super::phrases;
use crate::groups::causes::summarise;
use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, listed};
use crate::number::{count, sig3, spread};
use crate::report::wording::phrases::some_of;

/// A replica is far behind if it lacks the writes of so many seconds.
const FAR_BEHIND_S: f64 = 0.5;

/// Returns a sentence or two for each caveat.
pub(crate) fn sentences(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<String> {
    // A cause that hit few of its trials has hardly shaped a figure. The threats to validity count all.
    let causes = groups.iter().flat_map(|group| {
        let trials = group.valid_runs.len();
        let found = summarise(group.valid_runs.iter().copied()).into_iter();
        found.filter(move |it| it.runs * 2 > trials).map(move |it| {
            let (hit, cause, load) = (it.runs, it.worst, workload_and_load(context, group));
            let trials = some_of(hit, trials, "trial");
            (cause, format!("In {trials} of {load}, {cause:#}."))
        })
    });
    let mut causes = Vec::from_iter(causes);
    causes.sort_by(|one, other| {
        other
            .0
            .partial_cmp(&one.0)
            .expect("measurements are finite")
    });
    // Only the worst case of each cause is named. A reader must not take the other side of a ratio for undisturbed.
    let alike = causes.chunk_by(|one, other| other.0.is_like(one.0));
    let causes = alike.map(|same| match same {
        [(_, text)] => text.clone(),
        _ => format!("{} Other configurations were also affected.", same[0].1),
    });
    far_behind(context, groups)
        .into_iter()
        .chain(causes)
        .collect()
}

/// Names the systems whose answers wait for a delayed ACK.
pub(crate) fn waiting_systems(groups: &[&Group<'_>]) -> Vec<String> {
    let waiting = groups.iter().filter(|it| waits_for_ack(it));
    distinct(waiting.map(|it| it.config().system.to_string()))
}

/// Returns a short caveat for a table of rates. The paper explains the wait with the response times.
pub(crate) fn delayed_ack(groups: &[&Group<'_>]) -> Option<String> {
    let systems = listed(waiting_systems(groups), "and");
    (!systems.is_empty())
        .then(|| format!("Delayed ACKs with the HTTP server of {systems} may limit these results."))
}

/// Returns the median of a measured column over the trials that count.
pub(crate) fn median(group: &Group<'_>, column: Measurement) -> Option<f64> {
    Some(spread(group.per_trial(|run| run.config().measures.value(column)))?.median)
}

/// Whether the server's answers waited for a delayed ACK in at least half of the trials.
pub(crate) fn waits_for_ack(group: &Group<'_>) -> bool {
    median(group, Measurement::DelayedAck).is_some_and(|it| it > 0.0)
}

/// For example `overload (3 replicas, 10,000 clients)`.
pub(crate) fn workload_and_load(context: &Context<'_>, group: &Group<'_>) -> String {
    let mut words = vec![phrases::replicas(context, group)];
    words.extend(phrases::load(context, group, &[]));
    format!("{} ({})", group.config().workload, words.join(", "))
}

/// Returns the most entries that a replica lacked at the end of a second.
pub(crate) fn lag(run: &Run) -> Option<u64> {
    let replicas = run.cluster.as_ref()?.replicas.values();
    replicas.filter_map(|it| Some(it.lag_entries?.max)).max()
}

/// Names the configuration in which a replica was furthest behind without a fault, if any was far behind.
pub(crate) fn far_behind(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    let mut far = Vec::new();
    for group in groups.iter().filter(|it| !it.is_stress()) {
        for run in group.valid_runs.iter().filter(|it| !it.has_faults()) {
            // Even a replica that keeps up may lack the entries of all open requests.
            let entries = lag(run).filter(|entries| *entries > group.config().clients as u64);
            let behind = entries.map(|entries| (entries, entries as f64 / run.ok_per_s()));
            let behind = behind.filter(|(_, seconds)| (FAR_BEHIND_S..f64::MAX).contains(seconds));
            far.extend(behind.map(|(entries, seconds)| (*group, entries, seconds)));
        }
    }
    let (group, entries, seconds) = far.iter().max_by(|one, other| one.2.total_cmp(&other.2))?;
    let hit = far.iter().filter(|it| it.0 == *group).count();
    let others = match far.len() - hit {
        0 => String::new(),
        others => format!(
            " Replicas also lagged in {} of other configurations.",
            phrases::pluralize(others, "trial")
        ),
    };
    Some(format!(
        "In {} of {}, replication lag reached {} entries ({} s).{others} \
         A commit needs only a majority, so such a trial does not show a rate that all replicas can sustain.",
        some_of(hit, group.valid_runs.len(), "trial"),
        workload_and_load(context, group),
        count(*entries),
        sig3(*seconds)
    ))
}
