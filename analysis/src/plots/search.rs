//! Plots the probes of `find-max`, with the limit of the SLO and the answer.

use super::canvas::line;
use super::drawing::Anchor;
use super::legend::{Legend, Symbol};
use super::panel::{Frame, HEAD, Panel};
use super::scale::Scale;
use super::style::{Marker, Paint, REFERENCE_DASH, Role};
use super::text::{fit, list, sane, three_digits};
use super::{Colour, Heading, Latency, Plot};
use crate::number::all_digits;

/// The height of the panel, and of the row above it with the label of the answer, in pixels.
const HEIGHT: f64 = 270.0;
const LABEL: f64 = 20.0;

/// The probes of one result directory.
#[derive(Clone, Debug)]
pub(crate) struct Probes {
    /// What the SLO limits, for example `p95 of send`.
    pub(crate) measure: String,
    pub(crate) limit_ms: Option<f64>,
    pub(crate) answer_per_s: Option<f64>,
    pub(crate) points: Vec<Point>,
}

/// A probe.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Point {
    pub(crate) offered_per_s: f64,
    pub(crate) latency: Latency,
    /// Whether it met the SLO; none if it is invalid.
    pub(crate) meets: Option<bool>,
}

/// Draws the plot.
pub(crate) fn draw(heading: &Heading, input: &Probes) -> Plot {
    let (points, measure) = (&input.points, &input.measure);
    let outcomes = [Some(true), Some(false), None].into_iter();
    let seen = outcomes.filter(|meets| points.iter().any(|it| it.meets == *meets));
    let mut entries = Vec::from_iter(seen.map(|meets| {
        let (label, paint, shape, hollow) = look(meets);
        (
            Symbol::Marker {
                paint,
                shape,
                hollow,
            },
            label.to_owned(),
        )
    }));
    if points.iter().any(|it| it.latency == Latency::BeyondTimeout) {
        entries.push((Symbol::beyond_timeout(), "at the top: >timeout".to_owned()));
    }
    let legend = Legend::new(entries);
    let head = legend.height + HEAD + 4.0;
    let (top, bottom) = (head + LABEL, head + LABEL + HEIGHT);
    let canvas = legend.canvas(bottom);
    let x = Scale::linear(points.iter().map(|it| it.offered_per_s), 5);
    let y = Scale::log(
        points
            .iter()
            .filter_map(|it| it.latency.ms())
            .chain(input.limit_ms),
    );
    let panel = Panel::new(&canvas, Frame::beside(&[&y], top, bottom), x, y);
    let y_name = format!("{measure} (ms), log scale");
    panel.axes_below(head, Some("offered load (ops/s)"), &y_name);

    let mut alt = format!("Latency of each probe against the offered load: {measure}.");
    let reference = Paint::from(Role::Ink).dashed(REFERENCE_DASH);
    if let Some(ms) = input.limit_ms.and_then(sane) {
        let label = format!("SLO: {} ms", all_digits(ms));
        panel.level(ms, &label, reference, true);
        alt += &format!(" A line marks the {label}.");
    }
    if let Some(rate) = input.answer_per_s.and_then(sane) {
        let (x, label) = (
            panel.at(rate, 1.0).0,
            fit(&format!("highest rate: {}/s", all_digits(rate)), 220.0),
        );
        canvas.path(&[(x, head), (x, bottom)], line(reference, 1.6));
        if x < f64::midpoint(panel.frame.left, panel.frame.right) {
            canvas.text((x + 6.0, head + 8.0), &label, Anchor::Right);
        } else {
            canvas.text((x - 6.0, head + 8.0), &label, Anchor::Left);
        }
        alt += &format!(" A line marks the {label}.");
    }
    let described = |it: &Point| format!("{} at {}/s", it.latency, three_digits(it.offered_per_s));
    for point in points.iter().filter(|it| sane(it.offered_per_s).is_some()) {
        let (outcome, paint, shape, hollow) = look(point.meets);
        let (x, y) = panel.at(point.offered_per_s, point.latency.ms().unwrap_or(1.0));
        let (at, shape, hollow) = match point.latency.ms() {
            Some(_) => ((x, y), shape, hollow),
            None if point.latency == Latency::BeyondTimeout => ((x, top + 6.0), Marker::Up, true),
            None => continue,
        };
        canvas.marker(at, shape, paint, hollow, 4.6);
        canvas.tip(at, format!("{}: {outcome}", described(point)));
    }
    alt += &format!(
        " Probes: {}.",
        list(&Vec::from_iter(points.iter().map(described)), 6)
    );
    heading.plot(canvas, alt, &[])
}

/// Returns the legend's label for an outcome, and its marker: the paint, the shape, and whether it is hollow.
fn look(meets: Option<bool>) -> (&'static str, Paint, Marker, bool) {
    let hue = |nth| Role::Data(Colour::Hue(nth)).into();
    match meets {
        Some(true) => ("met the SLO", hue(0), Marker::Circle, false),
        Some(false) => ("missed the SLO", hue(1), Marker::Cross, false),
        None => ("invalid probe", Role::Axis.into(), Marker::Circle, true),
    }
}
