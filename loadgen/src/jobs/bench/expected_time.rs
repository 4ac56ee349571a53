//! Estimates how long a suite takes, with everything that its plan has beside the loads.

use std::time::Duration;

use telegraft_formats::systems::System;
use telegraft_formats::workload::counted;

use super::plan::Plan;
use super::{reuse, stress};

/// What the steps beside the load take, in seconds.
struct Overhead {
    /// The start of a cluster, with its first election and its sync check.
    cluster: f64,
    /// The set-up and the audit of a load.
    load: f64,
    /// The restart after an election.
    restart: f64,
    /// The start of a stress run, its recovery and its check.
    stress: f64,
}

const BUILT_IN: Overhead = Overhead {
    cluster: 0.2,
    load: 0.2,
    restart: 0.1,
    stress: 10.0,
};
/// These are the times of a Raft in Java on two cores.
const OWN_PROGRAM: Overhead = Overhead {
    cluster: 5.0,
    load: 2.0,
    restart: 1.0,
    stress: 45.0,
};
/// The time of a situation for that program, in seconds.
const SITUATION: f64 = 9.0;

fn overhead(system: System) -> Overhead {
    system.file().map_or(BUILT_IN, |_| OWN_PROGRAM)
}

/// Returns the time of the runs that are left, up to this trial; none if a number of operations decides it.
pub(super) fn of(plan: &Plan, last_trial: u32) -> Option<Duration> {
    let (preheat, left) = (plan.options.preheat, plan.runs_left());
    let runs = Vec::from_iter(left.filter(|run| run.trial <= last_trial));
    let runs = reuse::order(runs, &plan.runs, preheat);
    if runs
        .iter()
        .any(|it| it.settings.added.operations().is_some())
    {
        return None;
    }
    let mut seconds = 0.0;
    for (nth, run) in runs.iter().enumerate() {
        let (settings, besides) = (&run.settings, overhead(run.settings.system));
        let load = settings.warmup + settings.duration + settings.added.time_of_elections();
        seconds += load.as_secs_f64() + besides.load;
        seconds += besides.restart * settings.added.elections() as f64;
        match (reuse::preheat_before(&runs, nth, preheat), preheat) {
            (Some(time), _) => seconds += besides.cluster + time.as_secs_f64() + besides.load,
            (None, Some(_)) if reuse::can_share(run) => {}
            (None, _) => seconds += besides.cluster,
        }
    }
    let situations = stress::situation_names(&plan.options).len() as f64 * SITUATION;
    for system in stress::systems(&plan.suite) {
        let length = plan.suite.stress.as_ref().map(|it| it.duration);
        seconds += length.unwrap_or_default().as_secs_f64() + overhead(system).stress;
        seconds += system.file().map_or(0.0, |_| situations);
    }
    Some(Duration::from_secs_f64(seconds))
}

/// Says how long the plan takes. With a precision, that is a range.
pub(super) fn describe(plan: &Plan) -> Option<String> {
    let text = |time: Duration| match time.as_secs() as usize {
        seconds @ ..90 => counted(seconds.max(1), "second"),
        seconds => counted((seconds + 30) / 60, "minute"),
    };
    let longest = text(of(plan, u32::MAX)?);
    let shortest = plan.rounds.and_then(|it| of(plan, it.fewest)).map(text);
    let time = match shortest.filter(|it| *it != longest) {
        Some(shortest) => format!("from about {shortest} to {longest}"),
        None => format!("about {longest}"),
    };
    Some(format!(
        "Estimated total time: {time}, including start-up and audits.\n"
    ))
}
