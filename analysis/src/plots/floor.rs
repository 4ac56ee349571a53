//! Plots the response time and throughput of writes against their lower bound: the time that
//! network and disk alone take.

use super::canvas::WIDTH;
use super::legend::{Legend, MAX_SERIES, Symbol, series_entries};
use super::panel::{Frame, Panel, Y_NAME_HEIGHT, segments};
use super::scale::{Scale, extent};
use super::style::{Paint, REFERENCE_DASH, Role, SeriesStyle, series_styles};
use super::text::{finite, labelled, not_drawn, three_digits};
use super::{Colour, Heading, Latency, Plot};
use crate::prose::up_to;

/// The height of the panels, in pixels.
const HEIGHT: f64 = 270.0;

/// Configurations that differ in one condition.
#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub(crate) label: String,
    pub(crate) colour: Colour,
    pub(crate) points: Vec<Point>,
}

/// The measurements of one configuration.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Point {
    /// The lower bound on write latency from network and disk, in milliseconds.
    pub(crate) floor_ms: f64,
    /// The median response time, if it is known.
    pub(crate) p50_ms: Option<f64>,
    pub(crate) ok_per_s: Option<f64>,
    /// Whether the values may be distorted.
    pub(crate) is_marked: bool,
}

/// Draws the plot. Only the first ten series are drawn.
pub(crate) fn draw(heading: &Heading, all_series: &[Series]) -> Plot {
    let shown = &all_series[..all_series.len().min(MAX_SERIES)];
    let styles = series_styles(shown.iter().map(|series| series.colour));
    let bound_paint = Paint::from(Role::Ink).dashed(REFERENCE_DASH);
    let mut entries = series_entries(all_series.iter().map(|series| &*series.label), &styles);
    if !shown.is_empty() {
        let label = "lower bound (network + disk)".to_owned();
        entries.push((Symbol::Line(bound_paint, None), label));
    }
    let legend = Legend::new(entries);
    let top = legend.height + Y_NAME_HEIGHT + 4.0;
    let bottom = top + HEIGHT;
    let canvas = legend.canvas(bottom);

    let points = || shown.iter().flat_map(|series| &series.points);
    let lower_bounds = || points().filter_map(|point| finite(point.floor_ms));
    let panel = |values: Vec<f64>, left: f64, name: &str| {
        let y = Scale::log(values.into_iter());
        let frame = Frame::column(&[&y], top, bottom, left, left + WIDTH / 2.0);
        let panel = Panel::new(&canvas, frame, Scale::log(lower_bounds()), y);
        panel.axes(Some("lower bound (ms)"), name);
        panel
    };
    let medians = points().filter_map(|point| point.p50_ms.and_then(finite));
    let times_ms = medians.chain(lower_bounds()).collect();
    let latency = panel(times_ms, 0.0, "p50 latency (ms)");
    if let Some((low, high)) = extent(lower_bounds()) {
        latency.curve(&[vec![(low, low), (high, high)]], bound_paint, 1.6);
    }
    let rates = points().filter_map(|point| point.ok_per_s.and_then(finite));
    let throughput = panel(rates.collect(), WIDTH / 2.0, "throughput (ops/s)");
    for (series, style) in shown.iter().zip(&styles) {
        draw_series(&latency, series, *style, "ms", |point| point.p50_ms);
        draw_series(&throughput, series, *style, "ops/s", |point| point.ok_per_s);
    }
    if points().next().is_none() {
        latency.draw_no_data();
        throughput.draw_no_data();
    }
    let alt = alt(shown, all_series.len() - shown.len());
    let caption = ["All axes are logarithmic.".to_owned()];
    heading.plot(canvas, alt, &caption)
}

fn draw_series(
    panel: &Panel,
    series: &Series,
    style: SeriesStyle,
    unit: &str,
    value: fn(&Point) -> Option<f64>,
) {
    let points = series.points.iter();
    let points = points.map(|point| (point.floor_ms, value(point)));
    panel.marked_curve(&segments(points, f64::INFINITY), style, |bound, value| {
        let [bound, value] = [bound, value].map(three_digits);
        labelled(&series.label, &format!("{value} {unit} at {bound} ms"))
    });
    for point in series.points.iter().filter(|point| point.is_marked) {
        if let (Some(x), Some(y)) = (finite(point.floor_ms), value(point).and_then(finite)) {
            panel.canvas.dagger(panel.at(x, y), style.line);
        }
    }
}

fn alt(shown: &[Series], omitted: usize) -> String {
    if shown.is_empty() {
        return "Write latency against its lower bound: no data.".to_owned();
    }
    let describe = |series: &Series| {
        let points = series.points.iter().map(|point| {
            let p50 = point.p50_ms.map_or(Latency::Unknown, Latency::Ms);
            format!("{p50} at {} ms", three_digits(point.floor_ms))
        });
        let points: Vec<String> = points.collect();
        format!("{}: {}", series.label, points.join(", "))
    };
    let described: Vec<String> = shown.iter().map(describe).collect();
    let left_out = not_drawn(omitted);
    format!(
        "p50 latency against its lower bound from network and disk. {}.{left_out}",
        up_to(6, described)
    )
}
