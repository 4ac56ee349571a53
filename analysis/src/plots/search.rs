//! Plots the probes of `find-max`, with the SLO and the highest rate that met it.

use super::canvas::line;
use super::drawing::Anchor;
use super::footnote::marked_label;
use super::legend::{Legend, Symbol};
use super::panel::{Frame, LabelPosition, Panel, Y_NAME_HEIGHT};
use super::scale::Scale;
use super::style::{Dot, Marker, Paint, REFERENCE_DASH, Role};
use super::text::{finite, fit, three_digits};
use super::{Colour, Heading, Latency, Plot};
use crate::number::all_digits;
use crate::prose::up_to;

/// The height of the panel, and of the row above it that labels the highest rate, in pixels.
const HEIGHT: f64 = 270.0;
const LABEL_HEIGHT: f64 = 20.0;

/// The probes of one result directory.
#[derive(Clone, Debug)]
pub(crate) struct Probes {
    /// What the SLO limits, for example `p95 of send`.
    pub(crate) measure: String,
    pub(crate) limit_ms: Option<f64>,
    pub(crate) highest_passing_per_s: Option<f64>,
    /// Whether that rate may be distorted.
    pub(crate) is_rate_marked: bool,
    pub(crate) points: Vec<Point>,
}

/// A probe.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Point {
    pub(crate) offered_per_s: f64,
    pub(crate) latency: Latency,
    /// Whether it met the SLO; none if it is invalid.
    pub(crate) meets: Option<bool>,
    /// Whether the latency may be distorted.
    pub(crate) is_marked: bool,
}

/// Draws the plot.
pub(crate) fn draw(heading: &Heading, input: &Probes) -> Plot {
    let Probes {
        points, measure, ..
    } = input;
    let mut entries = Vec::new();
    for meets in [Some(true), Some(false), None] {
        if points.iter().any(|point| point.meets == meets) {
            let (label, dot) = outcome_style(meets);
            entries.push((Symbol::Marker(dot), label.to_owned()));
        }
    }
    if points
        .iter()
        .any(|point| point.latency == Latency::BeyondTimeout)
    {
        entries.push((Symbol::beyond_timeout(), "at the top: >timeout".to_owned()));
    }
    let legend = Legend::new(entries);
    let labels_top = legend.height + Y_NAME_HEIGHT + 4.0;
    let top = labels_top + LABEL_HEIGHT;
    let bottom = top + HEIGHT;
    let canvas = legend.canvas(bottom);
    let x = Scale::linear(points.iter().map(|point| point.offered_per_s), 5);
    let y = Scale::log(
        points
            .iter()
            .filter_map(|point| point.latency.ms())
            .chain(input.limit_ms),
    );
    let panel = Panel::new(&canvas, Frame::full_width(&[&y], top, bottom), x, y);
    let y_name = format!("{measure} (ms), log scale");
    panel.axes_below(labels_top, Some("offered load (ops/s)"), &y_name);

    let mut alt = format!("Latency of each probe against the offered load: {measure}.");
    let reference = Paint::from(Role::Ink).dashed(REFERENCE_DASH);
    if let Some(ms) = input.limit_ms.and_then(finite) {
        let label = format!("SLO: {} ms", all_digits(ms));
        panel.reference_line(ms, &label, reference, LabelPosition::BelowLeft);
        alt += &format!(" A line marks the {label}.");
    }
    if let Some(rate) = input.highest_passing_per_s.and_then(finite) {
        let x = panel.pixel_x(rate);
        let label = format!("highest rate: {}/s", all_digits(rate));
        let label = fit(&marked_label(&label, input.is_rate_marked), 220.0);
        canvas.path(&[(x, labels_top), (x, bottom)], line(reference, 1.6));
        if x < f64::midpoint(panel.frame.left, panel.frame.right) {
            canvas.text((x + 6.0, labels_top + 8.0), &label, Anchor::Start);
        } else {
            canvas.text((x - 6.0, labels_top + 8.0), &label, Anchor::End);
        }
        alt += &format!(" A line marks the {label}.");
    }
    let describe = |point: &Point| {
        format!(
            "{} at {}/s",
            point.latency,
            three_digits(point.offered_per_s)
        )
    };
    for point in points
        .iter()
        .filter(|point| finite(point.offered_per_s).is_some())
    {
        let (outcome, mut dot) = outcome_style(point.meets);
        let y = match point.latency.ms() {
            Some(ms) => panel.pixel_y(ms),
            None if point.latency == Latency::BeyondTimeout => {
                dot = Marker::Up.hollow(dot.paint);
                top + 6.0
            }
            None => continue,
        };
        let at = (panel.pixel_x(point.offered_per_s), y);
        canvas.marker(at, dot, 4.6);
        if point.is_marked {
            canvas.dagger(at, dot.paint);
        }
        canvas.tooltip(at, format!("{}: {outcome}", describe(point)));
    }
    let described: Vec<String> = points.iter().map(describe).collect();
    alt += &format!(" Probes: {}.", up_to(6, described));
    heading.plot(canvas, alt, &[])
}

/// Returns the legend label and the marker for a probe's outcome.
fn outcome_style(meets: Option<bool>) -> (&'static str, Dot) {
    let hue = |index| Role::Data(Colour::Hue(index)).into();
    match meets {
        Some(true) => ("met the SLO", Marker::Circle.filled(hue(0))),
        Some(false) => ("missed the SLO", Marker::Cross.filled(hue(1))),
        None => ("invalid probe", Marker::Circle.hollow(Role::Axis.into())),
    }
}
