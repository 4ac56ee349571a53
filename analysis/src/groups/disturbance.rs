//! Finds the trials that stalled, drifted or were disturbed from outside, and decides whether that
//! was harmless.

use telegraft_formats::results::RunLine;
use telegraft_formats::results::cause::Cause;
use telegraft_formats::settings::Setting;

use super::group::Group;
use super::metric::Metric;
use super::stalls::stalls;
use super::steady_state::unsteady_runs;
use crate::input::data::Data;
use crate::input::op::ALL;
use crate::input::run::Run;
use crate::number::Number;
use crate::stats::MIN_TRIALS;

/// What disturbed a run. Its text can follow "distorted by".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display)]
pub(crate) enum DisturbanceKind {
    #[strum(to_string = "a load generator pause")]
    GeneratorPause,
    #[strum(to_string = "connection pool waits")]
    PoolWaits,
    #[strum(to_string = "a backlog")]
    Backlog,
    #[strum(to_string = "a listen queue overflow")]
    ListenQueue,
    #[strum(to_string = "a busy load generator")]
    BusyGenerator,
    #[strum(to_string = "background load")]
    BackgroundLoad,
    #[strum(to_string = "background disk writes")]
    BackgroundWrites,
    #[strum(to_string = "a replica above its CPU limit")]
    OverCpuLimit,
    #[strum(to_string = "CPU steal")]
    CpuSteal,
    /// The generator was late, although the CPUs were idle.
    #[strum(to_string = "a stall")]
    GeneratorStall,
    /// An operation waited very long.
    #[strum(to_string = "a stall")]
    Stall,
    /// A single trial changed from its start to its end.
    #[strum(to_string = "the lack of a steady state")]
    Unsteady,
    /// All trials changed in the same way.
    #[strum(to_string = "the lack of a steady state")]
    Ramp,
    #[strum(to_string = "an unplanned election")]
    Election,
}

impl DisturbanceKind {
    /// Returns `None` for an overload and a saturated generator, which have their own warnings.
    pub(crate) fn from_cause(cause: Cause) -> Option<Self> {
        Some(match cause {
            Cause::Overload(_) | Cause::Generator(_) => return None,
            Cause::Pause(_) => DisturbanceKind::GeneratorPause,
            Cause::Connections(..) | Cause::Opening(_) => DisturbanceKind::PoolWaits,
            Cause::Backlog(..) => DisturbanceKind::Backlog,
            Cause::ListenQueue(_) => DisturbanceKind::ListenQueue,
            Cause::FullMachine(_) => DisturbanceKind::BusyGenerator,
            Cause::OtherPrograms(_) => DisturbanceKind::BackgroundLoad,
            Cause::BusyDisk(_) => DisturbanceKind::BackgroundWrites,
            Cause::OverShare(_) => DisturbanceKind::OverCpuLimit,
            Cause::Host(_) => DisturbanceKind::CpuSteal,
            Cause::Stall(_) => DisturbanceKind::GeneratorStall,
        })
    }

    /// Under message loss, stalls may be a result of the experiment.
    pub(crate) fn is_expected_in(self, config: &RunLine) -> bool {
        self == DisturbanceKind::Stall && Setting::Loss.differs_from_default(config)
    }
}

/// Returns the runs behind a group's results. Without any, the disturbances may explain why.
pub(crate) fn relevant_runs<'a>(group: &Group<'a>) -> Vec<&'a Run> {
    let mut runs = group.included_runs.clone();
    if runs.is_empty() {
        runs.extend(&group.runs);
        runs.retain(|run| !run.was_interrupted());
    }
    runs
}

/// Whether the command was suspended. That has its own warning, and explains a stall or a change.
pub(super) fn was_suspended(run: &Run) -> bool {
    let mut causes = run.causes().into_iter();
    causes.any(|cause| matches!(cause, Cause::Pause(_)))
}

/// Returns the trials that reached no steady state, and were not suspended.
pub(crate) fn drifting_runs<'a>(group: &Group<'a>) -> Vec<&'a Run> {
    let mut runs = unsteady_runs(group);
    runs.retain(|run| !was_suspended(run));
    runs
}

/// Returns the disturbances of a group's trials, unless they were harmless. The check covers all
/// disturbed trials together.
pub(super) fn harmful_disturbances<'a>(
    group: &Group<'a>,
    data: &Data,
) -> Vec<(&'a Run, DisturbanceKind)> {
    let mut found = Vec::new();
    for run in relevant_runs(group) {
        let causes = run.causes().into_iter();
        let kinds = causes.filter_map(DisturbanceKind::from_cause);
        found.extend(kinds.map(|kind| (run, kind)));
    }
    for stall in stalls(group, data) {
        found.push((stall.run, DisturbanceKind::Stall));
    }
    for run in drifting_runs(group) {
        found.push((run, DisturbanceKind::Unsteady));
    }
    if found.is_empty() || agrees_with_undisturbed(group, data) {
        return Vec::new();
    }
    found
}

/// Whether enough trials are undisturbed, and each result of the group lies within the confidence
/// interval of those trials.
fn agrees_with_undisturbed(group: &Group<'_>, data: &Data) -> bool {
    let stalls = stalls(group, data);
    let drifts = !unsteady_runs(group).is_empty();
    let trials = relevant_runs(group).len();
    let mut undisturbed = group.included_runs.clone();
    undisturbed.retain(|run| run.causes().is_empty() && !(drifts && run.is_unsteady()));
    undisturbed.retain(|run| !stalls.iter().any(|stall| std::ptr::eq(stall.run, *run)));
    if undisturbed.len() < MIN_TRIALS || undisturbed.len() * 2 <= trials {
        return false;
    }
    let undisturbed = Group::new(undisturbed);
    let op = group.operations().pop().unwrap_or(ALL);
    let chosen_percentiles = data.percentiles.iter().map(|at| Metric::Response(*at));
    chosen_percentiles.chain(Metric::COMPARED).all(|metric| {
        let [all, undisturbed] = [group, &undisturbed].map(|side| side.pooled(op, metric));
        let rounded = |value| Number::sig3(value).rounded();
        match (
            all.known(),
            undisturbed.known().and_then(|estimate| estimate.interval),
        ) {
            (Some(all), Some(interval)) => {
                (rounded(interval.low)..=rounded(interval.high)).contains(&rounded(all.value))
            }
            _ => all == undisturbed,
        }
    })
}
