//! Names the fault schedule of each run: the setting `fault`.
//!
//! ⚠ Different schedules must get different names. The names are keys in users' documents too.

use telegraft_formats::settings::{NO_CONDITION, Setting};
use telegraft_formats::workload::units::duration_text;
use telegraft_formats::workload::{Fault, FaultAction, FaultTarget};

use crate::input::data::Data;
use crate::input::definition::planned_duration_s;
use crate::input::run::Run;
use crate::input::system::is_null_system;
use crate::lists::grouped_by;
use crate::prose::{join_non_empty, tally};

/// A longer schedule would not fit into a label, so a checksum stands for its times.
const MAX_FAULTS_WITH_TIMES: usize = 2;

/// The description of a longer schedule has only the times of its first and its last fault.
const MAX_DESCRIBED_FAULTS: usize = 5;

/// How much shorter than planned a run's measured duration may be, in seconds.
const DURATION_ERROR_S: f64 = 0.01;

/// `null` cannot have faults, and a stress run draws its own, so neither has the setting.
pub(in crate::input) fn assign(data: &mut Data) {
    let benchmarks = (0..data.runs.len()).filter(|at| {
        let run = &data.runs[*at];
        !run.is_stress() && !is_null_system(run.config())
    });
    let workloads = grouped_by(benchmarks, |at| {
        let run = &data.runs[*at];
        (run.source, &run.config().workload)
    });
    for indexes in workloads {
        let runs: Vec<&Run> = indexes.iter().map(|at| &data.runs[*at]).collect();
        let (name, label) = match data.workload_of(runs[0]) {
            Some(workload) if !workload.faults.is_empty() => {
                let duration_s = planned_duration_s(&runs);
                let name = planned(&workload.faults, duration_s);
                (name, label(&workload.faults, duration_s))
            }
            _ => (observed(&runs), None),
        };
        for at in indexes {
            data.runs[at].set_derived(Setting::Fault, &name);
            if let Some(label) = &label {
                data.runs[at].set_fault_label(label);
            }
        }
    }
}

/// For example `pause leader at 2s for 500ms`, or `3 × kill leader (schedule 5d1c07a2)`.
fn planned(faults: &[Fault], duration_s: Option<f64>) -> String {
    let faults = in_order(faults);
    let timed = faults.iter().map(|fault| with_times(fault, duration_s));
    let schedule = join_non_empty(timed, " + ");
    if faults.len() <= MAX_FAULTS_WITH_TIMES {
        return schedule;
    }
    let mut checksum = flate2::Crc::new();
    checksum.update(schedule.as_bytes());
    let actions = tally(faults.iter().map(action));
    format!("{actions} (schedule {:08x})", checksum.sum())
}

/// Returns what readers see in place of the name of a schedule with equal faults:
/// `3 × kill follower at 500ms`. Returns `None` if no faults are equal, or too many differ.
fn label(faults: &[Fault], duration_s: Option<f64>) -> Option<String> {
    let steps = steps(&in_order(faults), duration_s);
    let is_shorter = steps.len() < faults.len() && steps.len() <= MAX_FAULTS_WITH_TIMES;
    is_shorter.then(|| steps.join(" + "))
}

/// Describes a schedule that readers see with a checksum; `None` if they see its times.
pub(crate) fn behind_checksum(faults: &[Fault], runs: &[&Run]) -> Option<String> {
    let faults = in_order(faults);
    let steps = steps(&faults, planned_duration_s(runs));
    match &faults[..] {
        _ if steps.len() <= MAX_FAULTS_WITH_TIMES => None,
        [first, .., last] if steps.len() > MAX_DESCRIBED_FAULTS => Some(format!(
            "{} from {} to {}",
            tally(faults.iter().map(action)),
            duration_text(first.at),
            duration_text(last.at)
        )),
        _ => Some(steps.join(" + ")),
    }
}

fn in_order(faults: &[Fault]) -> Vec<Fault> {
    let mut faults = faults.to_vec();
    faults.sort_by_key(|fault| fault.at);
    faults
}

/// Names the faults with their times, and counts equal ones that follow each other.
fn steps(faults: &[Fault], duration_s: Option<f64>) -> Vec<String> {
    let timed = faults.iter().map(|fault| with_times(fault, duration_s));
    let timed: Vec<String> = timed.collect();
    let equal = timed.chunk_by(|one, next| one == next);
    equal.map(|same| tally(same.iter().cloned())).collect()
}

fn action(fault: &Fault) -> String {
    match fault.action {
        FaultAction::Add => "add replica".to_owned(),
        action => format!("{action} {}", fault.to),
    }
}

/// A fault that would outlast its run ends with the load, like one without a length.
fn with_times(fault: &Fault, duration_s: Option<f64>) -> String {
    let mut name = format!("{} at {}", action(fault), duration_text(fault.at));
    if let Some(length) = fault.lasts {
        let end_s = (fault.at + length).as_secs_f64();
        if duration_s.is_none_or(|duration_s| end_s <= duration_s + DURATION_ERROR_S) {
            name += &format!(" for {}", duration_text(length));
        }
    }
    name
}

/// Names the faults by their events, because `suite.toml` may be missing.
fn observed(runs: &[&Run]) -> String {
    let Some(run) = runs.iter().find(|run| run.has_faults()) else {
        return NO_CONDITION.to_owned();
    };
    let events = run.events.iter();
    let faults = events.filter(|row| row.detail.parse::<FaultTarget>().is_ok());
    match tally(faults.map(|row| format!("{} {}", row.event, row.detail))) {
        name if name.is_empty() => "unknown".to_owned(),
        name => name,
    }
}
