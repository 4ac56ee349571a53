//! How much of the cost of more replicas comes from sharing one machine.
//!
//! On machines of their own, replicas are limited by the leader, which does the most work for each
//! operation (Ailijiang, Charapko and Demirbas, 2019). On one machine, the followers also take
//! processor time from the leader.

use std::collections::BTreeSet;

use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::limit::has_busy_processors;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::number::{Number, percent_off, sig3};
use crate::plots::Colour;
use crate::plots::sweep::{self, DrawnEstimate, Point, PointValue, Quantity};
use crate::report::cells::heading;
use crate::report::context::Context;
use crate::report::document::Figure;
use crate::report::phrases::{basis, number, whole};
use crate::report::results::replicas;
use crate::report::text::Text;
use crate::report::{phrases, site, sweep_figures, trials};
use crate::stats;

/// Returns the leader's processor time for an operation, in microseconds.
pub(crate) fn leader_us(group: &Group<'_>) -> Option<f64> {
    let trials = group.per_trial(|run| {
        let cores = run.cluster.as_ref()?.leader_cores?.per_s();
        let seconds = run.any().duration_s;
        Some((run.ok_per_s() * seconds, cores * seconds))
    });
    let per_cpu_s = stats::rate(&trials)?.value;
    (per_cpu_s > 0.0).then(|| 1e6 / per_cpu_s)
}

/// Whether the replicas competed for the processors of one machine.
pub(crate) fn competed(group: &Group<'_>) -> bool {
    site::is_local(group.runs[0]) && has_busy_processors(&group.counted)
}

/// Says what a larger cluster would lose on separate machines. Returns `None` unless a loss is seen, and the replicas
/// competed for the processors of one machine.
pub(crate) fn sentence(more: &Group<'_>, fewer: &Group<'_>) -> Option<String> {
    let found = difference(more, fewer, whole(more), Metric::OkPerS)?;
    // Use the rounded values, so that readers who recompute the ratio get the same result.
    let shown = |group| Some(Number::sig3(leader_us(group)?).rounded());
    let (from, to) = (shown(fewer)?, shown(more)?);
    let (measured, modelled) = (percent_off(found.ratio.value), from / to);
    if !competed(more) || !found.is_seen() || found.ratio.value > 1.0 {
        return None;
    }
    let separate = match modelled {
        1.0.. => "nothing".to_owned(),
        ratio => format!("{} %", percent_off(ratio)),
    };
    Some(format!(
        "The leader needs {} µs of processor time for an operation with {} replicas, and {} µs with {}. If this time \
         limits a cluster (Ailijiang et al., 2019), separate machines would lose {separate}, where one shared machine loses \
         {measured} %{}.",
        sig3(to),
        number(more.any().replicas),
        sig3(from),
        number(fewer.any().replicas),
        basis(found),
    ))
}

/// Plots the relative throughput of replicas with a share each, beside that on the whole machine.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let curves = <[_; 2]>::try_from(replicas::curves(context)).ok()?;
    let first = Some(curves[0][0]).filter(|it| !it.is_open())?;
    let sizes = curves.iter().flatten().map(|it| it.any().replicas);
    let sizes = Vec::from_iter(BTreeSet::from_iter(sizes));
    let point = |group: &Group<'_>, smallest: &Group<'_>| Point {
        place: sizes.partition_point(|it| *it < group.any().replicas),
        value: match difference(group, smallest, whole(group), Metric::OkPerS) {
            _ if std::ptr::eq(group, smallest) => PointValue::Known(DrawnEstimate {
                value: 1.0,
                interval: Some((1.0, 1.0)),
            }),
            found => sweep_figures::value(found.map(|it| it.ratio)),
        },
        trials: Vec::new(),
    };
    let points = (curves.iter()).map(|curve| curve.iter().map(|it| point(it, curve[0])).collect());
    let series = (curves.iter().zip(0..)).map(|(curve, nth)| {
        (
            phrases::setting(Setting::Cpus, curve[0].any()),
            Colour::Hue(nth),
        )
    });
    let plot = sweep::draw(&sweep::Sweep {
        heading: heading("cost-replicas", "What more replicas cost"),
        what: "Relative throughput by number of replicas".to_owned(),
        axis: "replicas".to_owned(),
        places: sizes.iter().map(usize::to_string).collect(),
        bars: false,
        series: series.collect(),
        quantities: vec![Quantity {
            axis: "throughput ratio".to_owned(),
            points: points.collect(),
            ..Quantity::default()
        }],
    });
    let what = "Each curve is divided by the throughput of its smallest cluster. A share for each replica imitates a slow machine for each.";
    let note = Text::plain(format!(" The workload is {}.", first.any().workload));
    Some(Figure::from_plot(plot, what).noting(note.then(trials::in_caption(&curves.concat()))))
}
