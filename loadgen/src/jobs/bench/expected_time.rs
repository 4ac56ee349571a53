//! Estimates how long a suite takes, including start-up and audits, for the outline of its plan.

use std::time::Duration;

use telegraft_formats::systems::System;
use telegraft_formats::workload::counted;

use super::plan::Plan;
use super::{reuse, stress};

/// The durations of the steps other than the load, in seconds.
struct Overhead {
    /// The start of a cluster, with its first election and its fsync check.
    cluster_start_s: f64,
    /// The set-up and the audit of a load.
    set_up_and_audit_s: f64,
    /// The restart after an election.
    restart_s: f64,
    /// The start of a stress run, its recovery and its check.
    stress_s: f64,
}

const BUILT_IN_OVERHEAD: Overhead = Overhead {
    cluster_start_s: 0.2,
    set_up_and_audit_s: 0.2,
    restart_s: 0.1,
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

fn overhead_for(system: System) -> Overhead {
    if system.file().is_some() {
        USER_PROGRAM_OVERHEAD
    } else {
        BUILT_IN_OVERHEAD
    }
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
        let load =
            settings.warmup + settings.duration + settings.extra_settings.time_of_elections();
        seconds += load.as_secs_f64() + overhead.set_up_and_audit_s;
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

/// Says how long the plan takes. With `--precision`, the estimate is a range.
pub(super) fn describe(plan: &Plan) -> Option<String> {
    let format_time = |time: Duration| match time.as_secs() as usize {
        seconds @ ..90 => counted(seconds.max(1), "second"),
        seconds => counted((seconds + 30) / 60, "minute"),
    };
    let longest = format_time(estimate(plan, u32::MAX)?);
    let shortest = plan
        .rounds
        .and_then(|rounds| estimate(plan, rounds.min_trials))
        .map(format_time);
    let time = match shortest {
        Some(shortest) if shortest != longest => format!("from about {shortest} to {longest}"),
        _ => format!("about {longest}"),
    };
    Some(format!(
        "Estimated total time: {time}, including start-up and audits.\n"
    ))
}
