//! Threats to validity, as far as the data shows them.

use telegraft_formats::results::LogStorage;
use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::systems::Promise;

use super::cells::{has_many_invalid, warning};
use super::context::Context;
use super::design::turns;
use super::lists::{distinct, listed};
use super::results::{delivery, slos};
use super::text::Text;
use super::{hosts, phrases, trials};
use crate::groups::causes::summarise;
use crate::input::run::Run;
use crate::input::stress::Stress;
use crate::input::system::is_baseline;
use crate::number::sig3;
use crate::stats::MIN_TRIALS;

/// Refers to the section that lists the runs which do not count.
pub(super) const SEE_RUNS: &str = " (see “Which runs count”)";

/// The duration from which on the load generator checks whether a run was steady.
pub(super) const STEADY_FROM_S: f64 = 20.0;

/// The ratio between trials of one configuration from which on their spread is reported.
const SPREAD: f64 = 1.1;

/// Warns of runs in which writes never succeeded again after a fault.
fn no_fail_over(runs: &[Run]) -> Option<Text> {
    let stayed_down = |run: &&Run| run.outage().is_some_and(|it| it.is_unended);
    let systems = distinct(
        runs.iter()
            .filter(stayed_down)
            .map(|run| run.any().system.to_string()),
    );
    (!systems.is_empty()).then(|| {
        warning(format!(
            "In a run of {}, no write succeeded after the fault. No other replica took over, or the run was too short.",
            listed(&systems, "and")
        ))
    })
}

/// Returns problems that readers must not overlook.
pub(super) fn warnings(context: &Context<'_>) -> Vec<Text> {
    let runs = &context.data.runs;
    let total = runs.len();
    let mut found = Vec::new();
    if total == 0 && context.data.stress.is_empty() {
        found.push(warning("There is no run to report."));
    }
    let invalid = runs.iter().filter(|run| !run.valid()).count();
    if lost_many(context) {
        found.push(warning(format!(
            "{invalid} of {total} runs {} not count{SEE_RUNS}.",
            if invalid == 1 { "does" } else { "do" },
        )));
    }
    let imprecise = super::precision::shortfalls(context.data).into_iter();
    found.extend(imprecise.map(|it| warning(super::phrases::sentence(&it.text) + ".")));
    found.extend(runs.iter().filter_map(apart));
    found.extend(no_fail_over(runs));
    found.extend(delivery::missed(context));
    let judged = slos::judged(context);
    let missed = judged.iter().filter(|it| !it.misses.is_empty()).count();
    if missed > 0 {
        let all = context.groups.len();
        found.push(warning(format!(
            "{missed} of {all} configurations missed an SLO."
        )));
    }
    let causes = summarise(runs.iter()).into_iter();
    found
        .extend(causes.map(|(count, text)| warning(format!("In {count} of {total} runs, {text}"))));
    let builds = context
        .data
        .sources
        .iter()
        .filter_map(|s| s.environment.as_ref());
    for other in builds.filter(|e| e.profile != "release") {
        found.push(warning(format!(
            "{} was measured with a {} build, which is much slower than a release build.",
            context
                .data
                .sources
                .iter()
                .find(|s| s.environment.as_ref() == Some(other))
                .map_or("", |s| &s.name),
            other.profile
        )));
    }
    let memory = runs
        .iter()
        .filter(|run| run.any().durability == LogStorage::Tmpfs)
        .count();
    if memory > 0 {
        found.push(warning(format!(
            "{memory} of {total} runs kept their logs in memory (tmpfs), where a sync costs nothing and protects nothing.",
        )));
    }
    found.extend(context.data.warnings().into_iter().map(warning));
    found.extend(trials::warnings(context));
    found
}

/// Whether a warning tells of the invalid runs. Otherwise a note does.
fn lost_many(context: &Context<'_>) -> bool {
    context.groups.iter().any(has_many_invalid)
}

/// How the note of [`left_out`] begins.
pub(super) const LEFT_OUT: &str = "Left out of";

/// Says how many runs are left out although no warning tells of them.
pub(super) fn left_out(context: &Context<'_>) -> Option<String> {
    let runs = &context.data.runs;
    let invalid = runs.iter().filter(|run| !run.valid()).count();
    (invalid > 0 && !lost_many(context))
        .then(|| format!("{LEFT_OUT} {} runs: {invalid} invalid.", runs.len()))
}

/// Warns about shards of a run that did not start together.
fn apart(run: &Run) -> Option<Text> {
    let apart = run.shares.as_ref()?.apart?;
    let apart_s = apart.seconds;
    if apart.is_certain {
        return Some(warning(format!(
            "The shards of {} started {apart_s:.1} s apart by the cluster's clock, so the cluster did not get their whole \
             load at once. The rates count from the first start to the last end.",
            run.name
        )));
    }
    Some(warning(format!(
        "The shards of {} started {apart_s:.1} s apart by the clocks of their generators, and none ran longer \
         than {:.1} s. The rates are computed as if all had run at the same time. That is right only if the \
         clocks differ: compare them.",
        run.name,
        run.any().duration_s
    )))
}

/// Returns the limits of the results.
pub(super) fn limits(context: &Context<'_>) -> Vec<Text> {
    let mut found = Vec::new();
    found.extend(few_trials(context));
    found.extend(spread(context));
    found.extend(generator(context));
    found.extend(stalling_disk(context));
    found.extend(young(context));
    found.extend(machine_and_build(context));
    if !stress_alone(context) {
        found.push(audit(context));
    }
    found.extend(stress(context));
    if context.data.runs.iter().any(|run| run.cluster.is_some()) {
        found.push(Text::plain(
            "The lag of replicas is sampled once a second, one replica after the other. It includes what was \
             appended between two samples.",
        ));
    }
    found.extend(hosts::limits(context.data));
    if context.data.runs.iter().any(is_local) {
        found.push(Text::plain(
            "The load generator and all replicas share one machine and talk over loopback. The numbers compare \
             configurations on that machine. They do not predict a cluster on several machines with a \
             network between them.",
        ));
    }
    if context.data.runs.iter().any(Run::standing) {
        found.push(Text::plain(
            "The result files do not say what a running cluster did before and besides this load, where it ran, \
             and how it kept its log.",
        ));
    }
    found
}

/// Whether the generator and the replicas of a run shared the machine of the command.
fn is_local(run: &Run) -> bool {
    !run.standing() && run.any().hosts.is_none()
}

/// Says what the audit does not show.
fn audit(context: &Context<'_>) -> Text {
    let clusters = context
        .data
        .runs
        .iter()
        .map(Run::any)
        .filter(|row| !is_baseline(row));
    let (with, without): (Vec<_>, Vec<_>) =
        clusters.partition(|row| row.promises().has(Promise::Metrics));
    let compares = if without.is_empty() {
        "what every replica holds after the load with what was acknowledged, and the digests of the replicas with each other".to_owned()
    } else {
        // Older results of Telegraft do not list the digest among its promises.
        let others = without.iter();
        let others = others.filter(|row| row.promises().has(Promise::Digest));
        let names = distinct(with.iter().chain(others).map(|row| row.system.to_string()));
        let digests = match names.as_slice() {
            [] => String::new(),
            names => format!(
                ". It compares the digests of replicas only for {}",
                listed(names, "and")
            ),
        };
        format!("what it reads back after the load with what was acknowledged{digests}")
    };
    Text::plain(format!(
        "The audit compares {compares}. During the load, clients check that reads contain what \
         was acknowledged before they began, except for local reads, which may be stale. The order of all \
         operations in time is not checked, and a run without faults says nothing about faults. Only the runs \
         of "
    ))
    .then(Text::parse("`telegraft stress` cover both."))
}

/// Whether all runs are stress runs.
fn stress_alone(context: &Context<'_>) -> bool {
    let runs = &context.data.runs;
    !runs.is_empty() && runs.iter().all(Run::is_stress)
}

/// Returns what stress runs cannot show.
fn stress(context: &Context<'_>) -> Vec<Text> {
    let stress = &context.data.stress;
    let verdicts = || stress.iter().filter_map(|stress| stress.verdict.as_ref());
    if stress.is_empty() {
        return Vec::new();
    }
    let on_hosts = |stress: &Stress| context.data.sources[stress.source].testbed.is_some();
    let mut found = vec![
        Text::plain(if stress.iter().all(on_hosts) {
            "In stress runs, clients and recorder share one monotonic clock, so the order of events is known. A fault \
             begins a moment after its time, because its order must reach the host."
        } else {
            "In stress runs, clients, replicas and recorder share one machine and one monotonic clock, so the order \
             of events is known. But the clocks of the replicas never differ, which leases depend on, and \
             there is no real network. A fault of one replica also slows the others, because they share \
             processor and disk."
        }),
        Text::plain(
            "The check of a stress run knows only what clients read, the last reads, and the digests. It misses a \
             wrong state that existed for a moment and that no read or digest covered. A send with an \
             unknown outcome may have happened or not, so it shows less than an acknowledged one.",
        ),
        Text::plain(
            "What a killed process had written stays in the kernel's page cache, so a missing \
             fdatasync does not show. The faults do not include power loss, torn and corrupt writes, failing \
             disks, and jumping clocks.",
        ),
        Text::plain(
            "Faults and the clients' choices follow from the seed, but their exact timing does not. \
             A run without findings shows that these faults broke nothing at these moments, not that no fault \
             can.",
        ),
    ];
    let mut absent: Vec<&str> = FaultKind::ALL.iter().map(|kind| kind.name()).collect();
    let kinds = verdicts().flat_map(|verdict| &verdict.faults);
    for (kind, tally) in kinds {
        absent.retain(|name| *name != kind.name() || tally.happened == 0);
    }
    if !absent.is_empty() && verdicts().next().is_some() {
        let absent: Vec<String> = absent.into_iter().map(str::to_owned).collect();
        found.push(Text::plain(format!(
            "These kinds of faults were in no stress run, or had no effect: {}.",
            absent.join(", ")
        )));
    }
    let alone = stress.len() == 1;
    found.extend(
        alone.then(|| {
            Text::plain("There is only one stress run. Other seeds give other schedules.")
        }),
    );
    found
}

fn few_trials(context: &Context<'_>) -> Option<Text> {
    let few = context
        .groups
        .iter()
        .filter(|g| !g.is_stress() && g.counted.len() < MIN_TRIALS);
    let few = few.count();
    (few > 0).then(|| {
        Text::plain(format!(
            "{few} of {} configurations {} fewer than {MIN_TRIALS} valid trials and therefore no interval.",
            context.groups.len(),
            if few == 1 { "has" } else { "have" }
        ))
    })
}

/// Reports the widest spread between trials of one configuration.
fn spread(context: &Context<'_>) -> Option<Text> {
    let mut widest: Option<(f64, String)> = None;
    for group in context.groups.iter().filter(|g| !g.is_open()) {
        let trials: Vec<f64> = group.per_trial(|run| Some(run.ok_per_s()));
        let Some(found) = crate::number::spread(trials.iter().copied()) else {
            continue;
        };
        let ratio = if found.min > 0.0 {
            found.max / found.min
        } else {
            0.0
        };
        if trials.len() > 1 && widest.as_ref().is_none_or(|(other, _)| ratio > *other) {
            let mut which = vec![
                group.any().workload.clone(),
                phrases::replicas(context, group),
            ];
            which.extend(phrases::load(context, group, &[]));
            widest = Some((ratio, which.join(", ")));
        }
    }
    let (ratio, which) = widest.filter(|(ratio, _)| *ratio >= SPREAD)?;
    Some(Text::plain(format!(
        "Trials of the same configuration differ by a factor of up to {} ({which}). This is the noise of the \
         machine.{}",
        sig3(ratio),
        turns(context).map_or(
            "",
            |_| " Configurations take turns, so it affects all of them alike."
        )
    )))
}

/// Reports the largest share of processor time that the generator used.
fn generator(context: &Context<'_>) -> Option<Text> {
    let mut most: Option<(f64, &Run)> = None;
    let ours = |run: &&Run| run.valid() && !is_baseline(run.any()) && is_local(run);
    for run in context.data.runs.iter().filter(ours) {
        let row = run.any();
        let all = row.generator_cpu_cores + row.cluster_cpu_cores;
        let share = if all > 0.0 {
            row.generator_cpu_cores / all
        } else {
            0.0
        };
        if most.is_none_or(|(other, _)| share > other) {
            most = Some((share, run));
        }
    }
    let (share, run) = most.filter(|(share, _)| *share > 0.0)?;
    let cpus = context.data.sources[run.source].environment.as_ref()?.cpus;
    Some(Text::plain(format!(
        "The load generator runs on the same {cpus} CPUs and takes up to {} % of the used processor time ({}). \
         Without it, the cluster would be faster.",
        sig3(share * 100.0),
        run.name
    )))
}

/// Reports a disk that stalls even without load, if replicas synced to it.
pub(super) fn stalling_disk(context: &Context<'_>) -> Option<Text> {
    let syncs_here = |run: &&Run| is_local(run) && run.any().durability == LogStorage::Fsync;
    let runs = context.data.runs.iter().filter(syncs_here);
    let mut probes = runs.filter_map(|run| context.data.sources[run.source].sync_stalls);
    // A single stall may be an accident.
    let stalls = probes.find(|stalls| stalls.count() > 1)?;
    Some(Text::plain(format!(
        "This disk stalls by itself: a bare loop of syncs stood still {} times in {} s, for about {} ms each. Such stalls can set \
         the p99 of every system that syncs.",
        stalls.count(),
        sig3(stalls.seconds()),
        sig3(stalls.median_us()? / 1e3)
    )))
}

fn young(context: &Context<'_>) -> Option<Text> {
    let runs = &context.data.runs;
    let is_young =
        |run: &Run| run.any().duration_s < STEADY_FROM_S && !run.is_stress() && !run.standing();
    (!runs.is_empty() && runs.iter().all(is_young)).then(|| {
        Text::plain("Each run measures a young cluster, so effects that grow slowly (logs, memory, caches) do not show.")
    })
}

fn machine_and_build(context: &Context<'_>) -> Option<Text> {
    let runs = &context.data.runs;
    let first = runs.first()?.machine_and_build;
    if runs.iter().any(|run| run.machine_and_build != first) {
        return Some(warning(
            "The directories come from different machines, file systems or builds, which may explain their \
             differences.",
        ));
    }
    // Shards of one run belong together.
    let apart = runs.iter().any(|run| run.source != runs[0].source);
    apart.then(|| {
        warning(
            "The directories were measured at different times. If a number combines or compares several of them, \
             it includes what changed on the machine in between.",
        )
    })
}
