//! Detects and plots CPU contention: on one machine, the followers take CPU time from the leader.

use telegraft_formats::settings::Setting;

use super::replicas;
use super::sweep::command_paths;
use crate::groups::group::Group;
use crate::groups::limit::{Limit, Resource, has_saturated_cpus, limit};
use crate::groups::metric::Metric;
use crate::input::run::Run;
use crate::input::system::has_system_file;
use crate::report::context::Context;
use crate::report::document::{Figure, Text};
use crate::report::query::{Results, View};
use crate::report::sections::preconditions::Claim;
use crate::report::sections::sweep_figures;
use crate::report::wording::cells::heading;
use crate::report::wording::site;

/// Returns the leader's CPU time per operation, in microseconds.
pub(crate) fn leader_cpu_us_per_op(group: &Group<'_>) -> Option<f64> {
    let per_cpu_s = group.operations_per_cpu_s(Run::leader_cpu_time)?.value;
    if per_cpu_s > 0.0 {
        Some(1e6 / per_cpu_s)
    } else {
        None
    }
}

/// Whether the replicas competed for the CPUs of one machine.
pub(crate) fn has_cpu_contention(context: &Context<'_>, group: &Group<'_>) -> bool {
    // Busy CPUs prove nothing if the replicas waited for something else.
    let other_limits = group.per_trial(|run| match limit(run)? {
        Limit::By(Resource::Processor | Resource::CpuLimit, _) => None,
        other => Some(other),
    });
    Claim::CpuCost.is_allowed(context, group)
        && site::is_local(group.runs[0])
        && has_saturated_cpus(&group.included_runs)
        && other_limits.len() * 2 <= group.included_runs.len()
}

/// Returns a clause if the replicas of the largest cluster competed for CPUs.
pub(crate) fn contention(context: &Context<'_>, sizes: &[&Group<'_>]) -> Option<&'static str> {
    let largest = sizes.last()?;
    // `--cpus` applies to the whole suite. A user's program may not survive the throttling.
    let can_limit = context.groups.iter().all(|group| {
        Claim::CpuLimitHelps.is_allowed(context, group) && !has_system_file(group.config())
    });
    let text = match largest.config().cpus() {
        Some(_) => "the machine was busy, so the replicas may have had less CPU than their limit",
        None if can_limit => {
            "the replicas competed for CPU; --cpus 0.1 gives each a fixed CPU limit"
        }
        None => "the replicas competed for CPU",
    };
    if !has_cpu_contention(context, largest) {
        return None;
    }
    Some(text)
}

/// Plots relative throughput by number of replicas, with and without CPU limits.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let [limited, unlimited] = <[_; 2]>::try_from(replicas::curves(context)).ok()?;
    if limited[0].is_open() {
        return None;
    }
    let size = |group: &&Group<'_>| Results::spelled(group, Setting::Replicas);
    let unlimited_sizes: Vec<String> = unlimited.iter().map(size).collect();
    let smallest_shared = limited
        .iter()
        .map(size)
        .find(|size| unlimited_sizes.contains(size))?;
    let results = Results::new(context);
    let view = View::new(&results, command_paths(context))
        .covering(&results.rows_of(&[limited, unlimited].concat()))
        .relative_to(Setting::Replicas.name(), &smallest_shared);
    let layout = sweep_figures::layout(Setting::Replicas.name(), &[Metric::AchievedPerS]);
    let figure = sweep_figures::draw(
        &view,
        &layout,
        &heading("cost-replicas", "Cost of replication"),
    )
    .pop()?;
    Some(figure.with_note(Text::plain(
        " A CPU limit emulates one slow machine per replica.",
    )))
}
