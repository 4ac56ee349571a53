//! The threats to validity: at most five, the gravest first.

use telegraft_formats::results::LogStorage;
use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::counted;

use super::disturbed;
use super::results::stress::effective_faults;
use crate::groups::cpu;
use crate::groups::group::Group;
use crate::input::resources::Replicas;
use crate::input::run::Run;
use crate::input::system::is_null_system;
use crate::lists::{distinct, present};
use crate::number::{sig3, spread};
use crate::prose::{capitalized, listed, some_of};
use crate::report::context::Context;
use crate::report::document::Text;
use crate::report::wording::site::{self, is_local};
use crate::report::wording::{hosts, trials};
use crate::stats::MIN_TRIALS;

/// The ratio between trials of one configuration from which on their spread is reported.
const MIN_REPORTED_SPREAD: f64 = 1.1;

const SIMULATED: &str = "\
Any slow or lossy network, WAN link or slow disk in these runs is emulated. A real one may behave differently, such as under congestion.";

const CPU_LIMITS: &str = "\
A CPU-limited replica is throttled at its quota, and its measured times include that throttling. \
Ratios measured under CPU limits have not been validated on separate machines.";

const SHARED_DISK: &str = "The replicas also shared one disk.";

const CLOCKS: &str =
    "Lease reads are safe only if clock drift is small, and no clock fault was injected.";

/// Returns the threats that apply, each with its title.
pub(crate) fn threats(context: &Context<'_>) -> Vec<Text> {
    present([
        machines(context),
        short_trials(context),
        emulation(context),
        fault_coverage(context),
        check_limits(context),
    ])
}

/// A threat without sentences does not apply to the results.
fn threat(title: &str, sentences: &[String]) -> Option<Text> {
    let text = Text::parse(&format!("*{title}.* ")).then(Text::plain(sentences.join(" ")));
    (!sentences.is_empty()).then_some(text)
}

fn emulation(context: &Context<'_>) -> Option<Text> {
    if !context.data.runs.iter().any(site::is_simulated) {
        return None;
    }
    threat("Emulated networks and disks", &[SIMULATED.to_owned()])
}

fn machines(context: &Context<'_>) -> Option<Text> {
    let data = context.data;
    let runs = &data.runs;
    let mut sentences = distinct(runs.iter().map(|run| site::sentence(data, run)));
    let has_local = runs.iter().any(is_local);
    if runs.iter().any(shares_disk) {
        sentences.push(SHARED_DISK.to_owned());
    }
    if has_local {
        sentences.push(
            "The results therefore do not predict the performance of a multi-machine cluster."
                .to_owned(),
        );
    }
    if runs.iter().any(|run| run.config().cpus().is_some()) {
        sentences.push(CPU_LIMITS.to_owned());
    }
    sentences.extend(generator_cpu_share(runs));
    sentences.extend(stalling_disk(context));
    sentences.extend(hosts::validity_threats(data));
    sentences.extend(directory_caveat(runs).map(str::to_owned));
    let title = if has_local {
        "One machine"
    } else {
        "The machines"
    };
    threat(title, &sentences)
}

fn shares_disk(run: &Run) -> bool {
    is_local(run) && run.config().replicas > 1 && run.config().durability != LogStorage::Tmpfs
}

/// Reports the largest fraction of the CPU time that the generator used.
fn generator_cpu_share(runs: &[Run]) -> Option<String> {
    let is_local_cluster =
        |run: &&Run| run.is_included() && !is_null_system(run.config()) && is_local(run);
    let shares = runs.iter().filter(is_local_cluster).filter_map(|run| {
        let generator_s = run.generator_cpu_time().amount;
        let cluster_s = run.cpu_time(Replicas::All)?.amount;
        let is_resolved = cpu::is_resolved(&[run], |run| Some(run.generator_cpu_time()));
        is_resolved.then_some(generator_s / (generator_s + cluster_s))
    });
    let max_share = shares.filter(|share| *share > 0.0).reduce(f64::max)?;
    let percent = sig3(max_share * 100.0);
    Some(format!(
        "The load generator accounted for up to {percent} % of the CPU time that it and the replicas used."
    ))
}

/// Reports a disk that stalls even without load, if replicas synced to it.
fn stalling_disk(context: &Context<'_>) -> Option<String> {
    let uses_local_fsync =
        |run: &&Run| is_local(run) && run.config().durability == LogStorage::Fsync;
    let runs = context.data.runs.iter().filter(uses_local_fsync);
    let mut probes = runs
        .filter_map(|run| context.data.sources[run.source].environment.as_ref())
        .filter_map(|environment| environment.fdatasync_stalls);
    // A single stall may be an accident.
    let stalls = probes.find(|stalls| stalls.count() > 1)?;
    Some(format!(
        "This disk stalls even without a cluster: a bare fsync loop stalled {} times in {} s, for about {} ms each. Such stalls can \
         dominate the p99 of any system that uses fsync.",
        stalls.count(),
        sig3(stalls.seconds()),
        sig3(stalls.median_us()? / 1e3)
    ))
}

fn directory_caveat(runs: &[Run]) -> Option<&'static str> {
    let first = runs.first()?;
    if runs
        .iter()
        .any(|run| run.machine_and_build != first.machine_and_build)
    {
        return Some(
            "The directories come from different machines, file systems or builds, which may explain their differences.",
        );
    }
    // A sharded run belongs to the directory of its first shard.
    if runs.iter().all(|run| run.source == first.source) {
        return None;
    }
    Some(
        "The directories were measured at different times. Any result that combines or compares them may include machine drift.",
    )
}

fn short_trials(context: &Context<'_>) -> Option<Text> {
    let groups = context.select(|group| !group.is_stress());
    let extent = trials::count_and_length(&groups);
    let subject = if groups.len() < context.groups.len() {
        "Apart from stress runs, a"
    } else {
        "A"
    };
    let mut sentences = Vec::new();
    if let Some(extent) = extent {
        sentences.push(format!("{subject} configuration has {extent}."));
    }
    let is_short = |run: &&Run| !run.is_long() && !run.is_external();
    let are_short = groups.iter().all(|group| group.runs.iter().all(is_short));
    if are_short && !sentences.is_empty() {
        sentences.push(
            "That is too short to show long-term effects (log growth, memory, caches).".to_owned(),
        );
    }
    sentences.extend(trial_spread(&groups));
    sentences.extend(disturbed::noise_note(context));
    let has_few_trials = |group: &&&Group<'_>| group.included_runs.len() < MIN_TRIALS;
    let few = groups.iter().filter(has_few_trials).count();
    if few > 0 {
        let verb = if few == 1 { "has" } else { "have" };
        let few = capitalized(&some_of(few, groups.len(), "configuration"));
        sentences.push(format!(
            "{few} {verb} fewer than {MIN_TRIALS} valid trials and therefore no CI."
        ));
    }
    let title = if are_short {
        "Short trials"
    } else {
        "Few trials"
    };
    threat(title, &sentences)
}

/// Reports the widest spread between the rates of one closed loop.
fn trial_spread(groups: &[&Group<'_>]) -> Option<String> {
    let closed = groups.iter().filter(|group| !group.is_open());
    let rates = closed.filter_map(|group| spread(group.per_trial(|run| Some(run.ok_per_s()))));
    let ratios = rates
        .filter(|rates| rates.min > 0.0)
        .map(|rates| rates.max / rates.min);
    let widest = sig3(
        ratios
            .filter(|ratio| *ratio >= MIN_REPORTED_SPREAD)
            .reduce(f64::max)?,
    );
    Some(format!(
        "Throughput varies between trials of one configuration by a factor of up to {widest}."
    ))
}

/// Says which faults the stress runs did not try.
fn fault_coverage(context: &Context<'_>) -> Option<Text> {
    let stress = &context.data.stress;
    let mut sentences = Vec::new();
    if !stress.is_empty() {
        let runs = counted(stress.len(), "stress run");
        sentences.push(format!(
            "The results cover {runs}; other seeds give other fault schedules. No power loss or disk corruption was injected, so a \
             missing fsync would go undetected."
        ));
        let mut rows = context.data.runs.iter().map(Run::config);
        let has_lease = rows.any(|row| row.promises().has(Promise::Lease));
        if has_lease {
            sentences.push(CLOCKS.to_owned());
        }
        let effective = effective_faults(stress);
        let absent = FaultKind::ALL
            .iter()
            .filter(|kind| !effective.contains(kind));
        let absent: Vec<_> = absent.map(|kind| kind.name().to_owned()).collect();
        if !absent.is_empty() {
            sentences.push(format!(
                "These fault types were not injected in any stress run, or had no effect: {}.",
                absent.join(", ")
            ));
        }
    }
    threat("Fault coverage", &sentences)
}

/// Says what audits and stress runs cannot see.
fn check_limits(context: &Context<'_>) -> Option<Text> {
    let runs = context.data.runs.iter().filter(|run| !run.is_stress());
    let clusters: Vec<_> = runs
        .map(Run::config)
        .filter(|row| !is_null_system(row))
        .collect();
    let mut sentences = Vec::new();
    if !clusters.is_empty() {
        sentences.push(
            "An audit compares only the final state with the acknowledged writes. Unlike a stress run, it does not check \
             the order of all operations."
                .to_owned(),
        );
    }
    // Older Telegraft results have digests too, but list only the `metrics` capability.
    let digests = [Promise::Digest, Promise::Metrics];
    let rows = clusters.iter();
    let without_digests =
        rows.filter(|row| !digests.iter().any(|promise| row.promises().has(*promise)));
    let without_digests = listed(
        distinct(without_digests.map(|row| row.system.to_string())),
        "and",
    );
    if !without_digests.is_empty() {
        sentences.push(format!(
            "The audit does not compare the replicas' state digests for {without_digests}."
        ));
    }
    if !context.data.stress.is_empty() {
        sentences.push(
            "A stress run misses incorrect state that no read observed, unless the replicas' state digests reveal it.".to_owned(),
        );
    }
    threat("Limits of the checks", &sentences)
}
