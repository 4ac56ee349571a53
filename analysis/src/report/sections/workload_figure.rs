//! The plot of throughput by workload.

use telegraft_formats::settings::Setting;

use super::results::settings::twin_without_fsync;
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

/// A workload has up to three bars: the cluster, the same without fsync, and the ceiling.
const SERIES_COUNT: usize = 3;
const CEILING_SERIES: usize = 2;

/// Plots the throughput of each workload beside its ceiling, and beside that of a cluster that does
/// not sync. Each transport has a panel. Returns `None` if the plot would be a single bar.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let mut usual = transports::with_ceilings(context);
    if usual.is_empty() {
        usual = context.usual_closed();
        // The legend and the titles name one cluster and one number of clients.
        let size = |group: &Group<'_>| (group.config().replicas, group.config().clients);
        let first = size(usual.first()?);
        usual.retain(|group| size(group) == first);
    }
    usual.sort_by_key(|group| phrases::is_websocket(group));
    let mut series = vec![
        (replicas(context, usual.first()?), Colour::Hue(0)),
        ("without fsync".to_owned(), Colour::Hue(1)),
        ("ceiling".to_owned(), Colour::Null),
    ];
    let transports =
        usual.chunk_by(|one, other| phrases::over_transport(one) == phrases::over_transport(other));
    let quantities: Vec<Quantity> = transports.map(|groups| panel(context, groups)).collect();
    let bars = quantities
        .iter()
        .flat_map(|panel| panel.points.iter().flatten());
    if bars.count() < 2 {
        return None;
    }
    let has_bars = |nth: usize| quantities.iter().any(|panel| !panel.points[nth].is_empty());
    for (nth, (label, _)) in series.iter_mut().enumerate() {
        if !has_bars(nth) {
            label.clear();
        }
    }
    let caption = if has_bars(CEILING_SERIES) {
        "Successful operations of all kinds. A ceiling is the throughput of the same server without consensus or a log."
    } else {
        "Successful operations of all kinds."
    };
    let plot = sweep::draw(&sweep::Sweep {
        heading: heading("throughput-workload", "Throughput by workload"),
        what: "Operations per second by workload".to_owned(),
        bars: true,
        series,
        quantities,
        ..sweep::Sweep::default()
    });
    Some(Figure::from_plot(plot, caption).with_note(trials::in_caption(&usual)))
}

/// Returns the panel of the workloads that share a transport.
fn panel(context: &Context<'_>, groups: &[&Group<'_>]) -> Quantity {
    let mut points = vec![Vec::new(); SERIES_COUNT];
    for (x_index, group) in groups.iter().copied().enumerate() {
        let bars = [
            Some(group),
            twin_without_fsync(context, group),
            ceiling(group, &context.groups),
        ];
        for (series, bar) in points.iter_mut().zip(bars) {
            if let Some(bar) = bar {
                series.push(Point {
                    x_index,
                    ..sweep_figures::throughput(bar)
                });
            }
        }
    }
    let mut title = phrases::capitalized(phrases::over_transport(groups[0]));
    let clients = |group: &Group<'_>| Setting::Clients.phrase(group.config());
    if groups
        .iter()
        .all(|group| clients(group) == clients(groups[0]))
    {
        title += &format!(", {}", clients(groups[0]));
    }
    let workloads = groups.iter().map(|group| group.config().workload.clone());
    Quantity {
        title,
        axis: "throughput (ops/s)".to_owned(),
        x_axis: Some(("workload".to_owned(), workloads.collect())),
        points,
        ..Quantity::default()
    }
}
