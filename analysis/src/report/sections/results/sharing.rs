//! Detects and plots CPU contention: on one machine, the followers take CPU time from the leader.

use std::collections::BTreeSet;

use telegraft_formats::settings::Setting;

use super::replicas;
use crate::groups::group::Group;
use crate::groups::limit::{Limit, Resource, has_busy_processors, limit};
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::input::system::has_system_file;
use crate::plots::Colour;
use crate::plots::sweep::{self, DrawnEstimate, Point, PointValue, Quantity};
use crate::report::document::{Figure, Text};
use crate::report::sections::preconditions::Claim;
use crate::report::wording::cells::{self, heading};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{self, main_op};
use crate::report::wording::{site, trials};
use crate::stats;

/// Returns the leader's CPU time per operation, in microseconds.
pub(crate) fn leader_us(group: &Group<'_>) -> Option<f64> {
    let trials = group.per_trial(|run| {
        let cores = run.cluster.as_ref()?.leader_cores?.per_s();
        let seconds = run.config().duration_s;
        Some((run.ok_per_s() * seconds, cores * seconds))
    });
    let per_cpu_s = stats::rate(&trials)?.value;
    (per_cpu_s > 0.0).then(|| 1e6 / per_cpu_s)
}

/// Whether the replicas competed for the CPUs of one machine.
pub(crate) fn competed(context: &Context<'_>, group: &Group<'_>) -> bool {
    // Busy CPUs prove nothing if the replicas waited for something else.
    let other_limits = group.per_trial(|run| match limit(run)? {
        Limit::By(Resource::Processor | Resource::CpuLimit, _) => None,
        other => Some(other),
    });
    Claim::CpuCost.is_allowed(context, group)
        && site::is_local(group.runs[0])
        && has_busy_processors(&group.valid_runs)
        && other_limits.len() * 2 <= group.valid_runs.len()
}

/// Returns a clause if the replicas of the largest cluster competed for CPUs.
pub(super) fn contention(context: &Context<'_>, sizes: &[&Group<'_>]) -> Option<&'static str> {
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
    competed(context, largest).then_some(text)
}

/// Plots relative throughput by number of replicas, with and without CPU limits.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let curves = <[_; 2]>::try_from(replicas::curves(context)).ok()?;
    let first = curves[0][0];
    if first.is_open() {
        return None;
    }
    let sizes: BTreeSet<usize> = curves
        .iter()
        .flatten()
        .map(|group| group.config().replicas)
        .collect();
    let sizes: Vec<usize> = sizes.into_iter().collect();
    let point = |group: &Group<'_>, smallest: &Group<'_>| Point {
        x_index: sizes.partition_point(|size| *size < group.config().replicas),
        value: match difference(group, smallest, main_op(group), Metric::OkPerS) {
            _ if group == smallest => PointValue::Known(DrawnEstimate {
                value: 1.0,
                interval: Some((1.0, 1.0)),
            }),
            comparison => cells::estimate_in_plot(comparison.map(|change| change.ratio)),
        },
        trials: Vec::new(),
    };
    let points =
        (curves.iter()).map(|curve| curve.iter().map(|group| point(group, curve[0])).collect());
    let series = (curves.iter().zip(0..)).map(|(curve, nth)| {
        (
            phrases::setting(Setting::Cpus, curve[0].config()),
            Colour::Hue(nth),
        )
    });
    let plot = sweep::draw(&sweep::Sweep {
        heading: heading("cost-replicas", "Cost of replication"),
        what: "Relative throughput by number of replicas".to_owned(),
        axis: "replicas".to_owned(),
        x_labels: sizes.iter().map(usize::to_string).collect(),
        numbers: sizes.iter().map(|size| *size as f64).collect(),
        series: series.collect(),
        quantities: vec![Quantity {
            axis: "relative throughput".to_owned(),
            points: points.collect(),
            ..Quantity::default()
        }],
        ..sweep::Sweep::default()
    });
    let caption = "Each curve is normalized to its smallest cluster.";
    let note = Text::plain(format!(
        " A CPU limit emulates one slow machine per replica. The workload is {}.",
        first.config().workload
    ));
    Some(
        Figure::from_plot(plot, caption).with_note(note.then(trials::in_caption(&curves.concat()))),
    )
}
