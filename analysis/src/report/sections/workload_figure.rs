//! The plot of throughput by workload.

use telegraft_formats::settings::Setting;

use super::results::settings::twin_without_syncs;
use super::results::transports;
use super::sweep_figures;
use crate::groups::group::{Group, ceiling};
use crate::plots::Colour;
use crate::plots::sweep::{self, Point, Quantity};
use crate::report::document::Figure;
use crate::report::wording::cells::heading;
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{self, replicas};
use crate::report::wording::trials;

/// Plots the throughput of each workload beside its ceiling, and beside that of a cluster that does not sync. Each
/// transport has a panel. Returns `None` if the plot would be a single bar.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let mut usual = transports::with_ceilings(context);
    if usual.is_empty() {
        usual = context.usual_closed();
        // The legend and the titles name one cluster and one number of clients.
        let size = |it: &Group<'_>| (it.config().replicas, it.config().clients);
        let first = size(usual.first()?);
        usual.retain(|group| size(group) == first);
    }
    usual.sort_by_key(|group| phrases::is_socket(group));
    let mut series = vec![
        (replicas(context, usual.first()?), Colour::Hue(0)),
        ("without fsync".to_owned(), Colour::Hue(1)),
        ("ceiling".to_owned(), Colour::Baseline),
    ];
    let clients = |it: &Group<'_>| Setting::Clients.phrase(it.config());
    let panel = |same: &[&Group<'_>]| {
        let mut points = vec![Vec::new(); series.len()];
        for (place, group) in same.iter().copied().enumerate() {
            let bars = [
                Some(group),
                twin_without_syncs(context, group),
                ceiling(group, &context.groups),
            ];
            for (points, bar) in points.iter_mut().zip(bars) {
                points.extend(bar.map(|it| Point {
                    place,
                    ..sweep_figures::throughput(it)
                }));
            }
        }
        let mut title = phrases::capitalised(phrases::over_transport(same[0]));
        if same.iter().all(|it| clients(it) == clients(same[0])) {
            title += &format!(", {}", clients(same[0]));
        }
        let workloads = same.iter().map(|it| it.config().workload.clone());
        Quantity {
            title,
            axis: "throughput (ops/s)".to_owned(),
            across: Some(("workload".to_owned(), workloads.collect())),
            points,
            ..Quantity::default()
        }
    };
    let transports =
        usual.chunk_by(|one, other| phrases::over_transport(one) == phrases::over_transport(other));
    let quantities: Vec<Quantity> = transports.map(panel).collect();
    let mut bars = quantities.iter().flat_map(|it| it.points.iter().flatten());
    bars.nth(1)?;
    for (nth, (label, _)) in series.iter_mut().enumerate() {
        if quantities.iter().all(|it| it.points[nth].is_empty()) {
            label.clear();
        }
    }
    let what = match series[2].0.as_str() {
        "" => "Successful operations of all kinds.",
        _ => {
            "Successful operations of all kinds. A ceiling is the throughput of the same server without consensus or a log."
        }
    };
    let plot = sweep::draw(&sweep::Sweep {
        heading: heading("throughput-workload", "Throughput by workload"),
        what: "Operations per second by workload".to_owned(),
        bars: true,
        series,
        quantities,
        ..sweep::Sweep::default()
    });
    Some(Figure::from_plot(plot, what).noting(trials::in_caption(&usual)))
}
