//! Plots p50 latency against throughput for closed loops with a growing number of clients.

use super::canvas::WIDTH;
use super::drawing::Anchor;
use super::legend::{Legend, MAX_SERIES, series_entries};
use super::panel::{Frame, Panel, Y_NAME_HEIGHT};
use super::scale::Scale;
use super::style::looks;
use super::text::{decimal, finite, float, labelled, list, three_digits, width};
use super::{Heading, Plot};

/// The height of the panel, in pixels.
const HEIGHT: f64 = 270.0;

/// The horizontal axis exceeds the highest rate by this factor, which leaves room for its label.
const HEADROOM: f64 = 1.1;

/// The configurations of one cluster, from the fewest clients.
pub(crate) type Series = super::Series<Point>;

/// The measurements of one configuration.
#[derive(Clone, Debug)]
pub(crate) struct Point {
    pub(crate) clients: usize,
    pub(crate) ok_per_s: f64,
    pub(crate) p50_ms: f64,
}

impl Series {
    fn drawable(&self) -> impl Iterator<Item = &Point> {
        let points = self.points.iter();
        points.filter(|point| finite(point.ok_per_s).is_some() && finite(point.p50_ms).is_some())
    }
}

/// Draws the plot.
pub(crate) fn draw(heading: &Heading, series: &[Series]) -> Plot {
    let shown = &series[..series.len().min(MAX_SERIES)];
    let looks = looks(shown.iter().map(|series| series.colour));
    let legend = Legend::new(series_entries(
        series.iter().map(|series| &*series.label),
        &looks,
    ));
    let top = legend.height + Y_NAME_HEIGHT + 4.0;
    let canvas = legend.canvas(top + HEIGHT);

    let points = || shown.iter().flat_map(Series::drawable);
    let x = Scale::linear(points().map(|point| point.ok_per_s * HEADROOM), 6);
    let y = Scale::log(points().map(|point| point.p50_ms));
    let panel = Panel::new(&canvas, Frame::beside(&[&y], top, top + HEIGHT), x, y);
    let y_name = "p50 latency (ms), log scale";
    panel.axes(Some("throughput (ops/s)"), y_name);
    for (series, look) in shown.iter().zip(&looks) {
        let line = series
            .drawable()
            .map(|point| (point.ok_per_s, point.p50_ms));
        panel.marked_curve(&[line.collect()], *look, |rate, p50| {
            let [rate, p50] = [rate, p50].map(three_digits);
            labelled(&series.label, &format!("{p50} ms at {rate} ops/s"))
        });
    }
    // If several points have the same number of clients, only the fastest gets a label.
    let is_slower = |point: &Point| {
        points().any(|other| other.clients == point.clients && other.ok_per_s > point.ok_per_s)
    };
    for point in points().filter(|point| !is_slower(point)) {
        let (x, y) = panel.at(point.ok_per_s, point.p50_ms);
        let label = decimal(float(point.clients), 0);
        let x = (x + 7.0).min(WIDTH - 2.0 - width(&label));
        let y = (y + 9.0).min(panel.frame.bottom - 9.0);
        canvas.text((x, y), &label, Anchor::Start);
    }
    if points().next().is_none() {
        panel.empty();
    }
    let caption = ["Point labels give the number of clients.".to_owned()];
    heading.plot(canvas, alt(shown), &caption)
}

fn alt(shown: &[Series]) -> String {
    let describe = |series: &Series| {
        let points = series.drawable().map(|point| {
            let [p50, rate] = [point.p50_ms, point.ok_per_s].map(three_digits);
            let noun = if point.clients == 1 {
                "client"
            } else {
                "clients"
            };
            format!("{p50} ms at {rate}/s with {} {noun}", point.clients)
        });
        let points: Vec<String> = points.collect();
        format!("{}: {}", series.label, points.join(", "))
    };
    format!(
        "p50 latency against throughput, by number of clients. {}.",
        list(&shown.iter().map(describe).collect::<Vec<_>>(), 6)
    )
}
