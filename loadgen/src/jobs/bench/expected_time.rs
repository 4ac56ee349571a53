//! Estimates how long a suite takes, including start-up and audits, for the outline of its plan.

use std::time::Duration;

use telegraft_formats::suite::{Conditions, RunSettings};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::{Arrival, Think, Transport, counted};

use super::plan::Plan;
use super::set_up_time::SetUpWrites;
use super::{reuse, stress};
use crate::jobs::run::PlannedRun;

/// The durations of the steps other than the load, in seconds.
struct Overhead {
    /// The start of a cluster, with its first election and its fsync check.
    cluster_start_s: f64,
    /// The set-up and the audit of a load with a small population.
    set_up_and_audit_s: f64,
    /// The restart after an election.
    restart_s: f64,
    /// The start of a stress run, its recovery and its check.
    stress_s: f64,
}

const BUILT_IN_OVERHEAD: Overhead = Overhead {
    cluster_start_s: 0.2,
    set_up_and_audit_s: 0.2,
    restart_s: 0.2,
    stress_s: 10.0,
};
/// These are the times of a Raft in Java on two cores.
const USER_PROGRAM_OVERHEAD: Overhead = Overhead {
    cluster_start_s: 5.0,
    set_up_and_audit_s: 2.0,
    restart_s: 1.0,
    stress_s: 45.0,
};
/// The duration of one situation (a scripted fault scenario) with the same Java program.
const SITUATION_S: f64 = 9.0;
/// The load of a built-in system's pilot run, if the planned times are long enough.
const PILOT_LOAD_S: f64 = 1.0;

fn overhead_for(system: System) -> Overhead {
    if system.file().is_some() {
        USER_PROGRAM_OVERHEAD
    } else {
        BUILT_IN_OVERHEAD
    }
}

/// Estimates the set-up and the audit of a run.
fn set_up_and_audit_s(run: &PlannedRun) -> f64 {
    let writes = SetUpWrites::of(run);
    let small_population_s = overhead_for(run.settings.system).set_up_and_audit_s;
    small_population_s.max(writes.work_s()) + writes.delay_s(&run.settings)
}

/// Whether the run stores so many messages that reading them back takes about as long as the load.
/// That holds on fast and slow machines, because both steps are CPU-bound.
fn has_long_audit(settings: &RunSettings) -> bool {
    let workload = &settings.workload;
    matches!(
        workload.arrival,
        Arrival::Closed {
            think: Think::None,
            ..
        }
    ) && workload.transport == Transport::WebSocket
        && workload.operations.send.is_some()
        && settings.system.promises().has(Promise::Stores)
        && settings.conditions == Conditions::default()
        && settings.extra_settings.cpus().is_none()
}

/// Estimates the pilot runs of the built-in systems. Those of a user's program last until it is
/// warm, which cannot be predicted.
fn estimate_pilots(pilots: &[&PlannedRun]) -> Duration {
    let start_and_load_s = BUILT_IN_OVERHEAD.cluster_start_s + PILOT_LOAD_S;
    pilots
        .iter()
        .filter(|run| run.settings.system.file().is_none())
        .map(|run| Duration::from_secs_f64(start_and_load_s + set_up_and_audit_s(run)))
        .sum()
}

/// Estimates the duration of the remaining runs up to `last_trial`. It is unknown if a run measures
/// a number of operations.
pub(super) fn estimate(plan: &Plan, last_trial: u32) -> Option<Duration> {
    let preheat = plan.options.preheat;
    let runs = plan
        .runs_left()
        .filter(|run| run.trial <= last_trial)
        .collect();
    let runs = reuse::order(runs, &plan.runs, preheat);
    if runs
        .iter()
        .any(|run| run.settings.extra_settings.operations().is_some())
    {
        return None;
    }
    let mut seconds = 0.0;
    for (nth, run) in runs.iter().enumerate() {
        let settings = &run.settings;
        let overhead = overhead_for(settings.system);
        let load_s = (settings.warmup + settings.duration).as_secs_f64();
        seconds += load_s + set_up_and_audit_s(run);
        if has_long_audit(settings) {
            seconds += load_s;
        }
        seconds += settings.extra_settings.time_of_elections().as_secs_f64();
        seconds += overhead.restart_s * settings.extra_settings.elections() as f64;
        let shares_cluster = preheat.is_some() && reuse::can_share(run);
        if let Some(time) = reuse::preheat_before(&runs, nth, preheat) {
            seconds += overhead.cluster_start_s + time.as_secs_f64() + overhead.set_up_and_audit_s;
        } else if !shares_cluster {
            seconds += overhead.cluster_start_s;
        }
    }
    let situations_s = stress::situation_names(&plan.options).len() as f64 * SITUATION_S;
    for system in stress::systems(&plan.suite) {
        let length = plan.suite.stress.as_ref().map(|stress| stress.duration);
        seconds += length.unwrap_or_default().as_secs_f64() + overhead_for(system).stress_s;
        if system.file().is_some() {
            seconds += situations_s;
        }
    }
    Some(Duration::from_secs_f64(seconds))
}

/// Says how long the plan and its `pilots` take. With `--precision`, the estimate is a range.
pub(super) fn describe(plan: &Plan, pilots: &[&PlannedRun]) -> Option<String> {
    let format_time = |time: Duration| match time.as_secs() as usize {
        seconds @ ..90 => counted(seconds.max(1), "second"),
        seconds => counted((seconds + 30) / 60, "minute"),
    };
    let pilot_time = estimate_pilots(pilots);
    let longest = format_time(pilot_time + estimate(plan, u32::MAX)?);
    let shortest = plan
        .rounds
        .and_then(|rounds| estimate(plan, rounds.min_trials))
        .map(|time| format_time(pilot_time + time));
    let time = match shortest {
        Some(shortest) if shortest != longest => format!("from about {shortest} to {longest}"),
        _ => format!("about {longest}"),
    };
    Some(format!(
        "Estimated total time: {time}, including start-up and audits.\n"
    ))
}
