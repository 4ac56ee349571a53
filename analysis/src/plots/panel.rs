//! A panel with two axes, grid lines and curves.

use super::canvas::{Canvas, WIDTH, line, tenths};
use super::drawing::{Anchor, ShapeStyle, TENTHS};
use super::scale::{Scale, Tick};
use super::style::{Marker, Paint, Role, SeriesStyle};
use super::text::{FONT_SIZE, FontStyle, LINE_HEIGHT, fit, float, labelled, three_digits, width};

/// The height of the name above a panel's vertical axis.
pub(super) const Y_NAME_HEIGHT: f64 = 30.0;

/// The height of the tick labels below a panel.
pub(super) const X_TICKS_HEIGHT: f64 = 24.0;
/// The height of the tick labels and the name of the horizontal axis.
pub(super) const X_AXIS_HEIGHT: f64 = 46.0;

/// The height below a panel that shares the horizontal axis of the next one.
pub(super) const SHARED_AXIS_HEIGHT: f64 = 4.0;

/// If the curves of a panel have more points than this, only their markers get tooltips, which
/// keeps the file small.
const MAX_TOOLTIPS: usize = 60;

/// The position of a panel, in pixels.
#[derive(Clone, Copy, Debug)]
pub(super) struct Frame {
    /// The left edge of the names and labels that belong to the panel.
    pub(super) edge: f64,
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) top: f64,
    pub(super) bottom: f64,
}

impl Frame {
    /// Returns a frame between two heights, with room for the labels of `scales` on its left.
    pub(super) fn full_width(scales: &[&Scale], top: f64, bottom: f64) -> Frame {
        Frame::column(scales, top, bottom, 0.0, WIDTH)
    }

    /// Like [`Frame::full_width`], but within the part of the plot between `edge` and `end`.
    pub(super) fn column(scales: &[&Scale], top: f64, bottom: f64, edge: f64, end: f64) -> Frame {
        let ticks = scales.iter().flat_map(|scale| &scale.ticks);
        Frame {
            edge,
            left: edge + 12.0 + max_label_width(ticks),
            right: end - 26.0,
            top,
            bottom,
        }
    }
}

fn max_label_width<'a>(ticks: impl Iterator<Item = &'a Tick>) -> f64 {
    ticks
        .filter_map(|tick| tick.label.as_deref())
        .map(width)
        .fold(0.0, f64::max)
}

/// Returns the style of a tick's grid line.
fn grid_style(tick: &Tick) -> ShapeStyle {
    match tick.label {
        Some(_) => line(Role::Grid.into(), 1.0),
        None => line(Paint::from(Role::Grid).faint(0.55), 0.8),
    }
}

/// Returns the pixel at `fraction` of the way between two pixels, rounded to a tenth.
fn interpolate(from: f64, to: f64, fraction: f64) -> f64 {
    let from = f64::from(tenths(from));
    let to = f64::from(tenths(to));
    (from + (fraction * (to - from)).round()) / TENTHS
}

/// The position of a reference line's label.
#[derive(Clone, Copy)]
pub(super) enum LabelPosition {
    /// At the right end, at this height in pixels.
    Right(f64),
    BelowLeft,
}

/// A panel on a canvas.
pub(super) struct Panel<'a> {
    pub(super) canvas: &'a Canvas,
    pub(super) frame: Frame,
    pub(super) x: Scale,
    pub(super) y: Scale,
}

impl<'a> Panel<'a> {
    pub(super) fn new(canvas: &'a Canvas, frame: Frame, x: Scale, y: Scale) -> Panel<'a> {
        canvas.panels.update(|count| count + 1);
        Panel {
            canvas,
            frame,
            x,
            y,
        }
    }

    /// Returns the position of a data point, in pixels.
    pub(super) fn at(&self, x: f64, y: f64) -> (f64, f64) {
        (self.pixel_x(x), self.pixel_y(y))
    }

    pub(super) fn pixel_x(&self, value: f64) -> f64 {
        interpolate(self.frame.left, self.frame.right, self.x.fraction_at(value))
    }

    pub(super) fn pixel_y(&self, value: f64) -> f64 {
        interpolate(self.frame.bottom, self.frame.top, self.y.fraction_at(value))
    }

    /// Draws the grid, ticks and labels. The name of the vertical axis is above it, so that it need
    /// not be rotated; that of the horizontal axis is below.
    pub(super) fn axes(&self, x_name: Option<&str>, y_name: &str) {
        self.axes_below(self.frame.top, x_name, y_name);
    }

    /// Like [`Panel::axes`], but puts the name above `labels_top`, which leaves room for labels
    /// between name and panel.
    pub(super) fn axes_below(&self, labels_top: f64, x_name: Option<&str>, y_name: &str) {
        let Frame {
            edge, left, right, ..
        } = self.frame;
        for tick in &self.y.ticks {
            let y = self.pixel_y(tick.at);
            self.canvas.path(&[(left, y), (right, y)], grid_style(tick));
        }
        let mut last_label_y = f64::INFINITY;
        for tick in self.y.ticks.iter().filter(|tick| tick.label.is_some()) {
            let y = self.pixel_y(tick.at);
            if last_label_y - y >= FONT_SIZE * 0.95 {
                self.tick_label((left - 7.0, y), tick, Anchor::End);
                last_label_y = y;
            }
        }
        self.x_axis(x_name);
        let name = fit(y_name, right + 22.0 - edge);
        let at = (edge + 2.0, labels_top - 19.0);
        self.canvas.text(at, &name, Anchor::Start);
    }

    /// Draws only the horizontal axis.
    pub(super) fn x_axis(&self, name: Option<&str>) {
        let Frame {
            left,
            right,
            top,
            bottom,
            ..
        } = self.frame;
        let axis = line(Role::Axis.into(), 1.2);
        let mut last_label_end = f64::NEG_INFINITY;
        for tick in &self.x.ticks {
            let x = self.pixel_x(tick.at);
            self.canvas.path(&[(x, top), (x, bottom)], grid_style(tick));
            self.canvas.path(&[(x, bottom), (x, bottom + 5.0)], axis);
            let Some(label) = &tick.label else { continue };
            let half_width = label.lines().map(width).fold(0.0, f64::max) / 2.0;
            // Positions are rounded to tenths of a pixel, so keep a tenth as a margin.
            let min_x = half_width + 0.1;
            let x = x.clamp(min_x, (self.canvas.width - half_width - 2.0).max(min_x));
            if x - half_width >= last_label_end + 6.0 {
                self.tick_label((x, bottom + 15.0), tick, Anchor::Middle);
                last_label_end = x + half_width;
            }
        }
        self.canvas.path(&[(left, bottom), (right, bottom)], axis);
        if let Some(name) = name {
            let y = bottom + 36.0 + self.x.wrapped_height();
            let at = (f64::midpoint(left, right), y);
            self.canvas
                .text(at, &fit(name, right - left), Anchor::Middle);
        }
    }

    fn tick_label(&self, (x, y): (f64, f64), tick: &Tick, anchor: Anchor) {
        let label = tick.label.as_deref().unwrap_or_default();
        for (index, text) in label.lines().enumerate() {
            let at = (x, y + float(index) * LINE_HEIGHT);
            self.canvas
                .styled(at, text, anchor, Role::Axis, FontStyle::Normal);
        }
    }

    /// Draws a line for each segment. Single points become dots.
    pub(super) fn curve(&self, segments: &[Vec<(f64, f64)>], paint: Paint, thickness: f64) {
        for segment in segments {
            match segment[..] {
                [] => {}
                [(x, y)] => {
                    let at = self.at(x, y);
                    self.canvas
                        .marker(at, Marker::Circle.filled(paint), thickness);
                }
                _ => {
                    let points: Vec<_> = segment.iter().map(|(x, y)| self.at(*x, *y)).collect();
                    self.canvas.path(&points, line(paint, thickness));
                }
            }
        }
    }

    /// Draws a curve with a marker at each point. `tooltip` describes a point.
    pub(super) fn marked_curve(
        &self,
        segments: &[Vec<(f64, f64)>],
        style: SeriesStyle,
        tooltip: impl Fn(f64, f64) -> String,
    ) {
        self.curve(segments, style.line, 2.2);
        for &(x, y) in segments.iter().flatten() {
            let at = self.at(x, y);
            self.canvas.marker(at, style.shape.filled(style.line), 4.6);
            self.canvas.tooltip(at, tooltip(x, y));
        }
    }

    /// Draws a few markers along a curve. The series is number `index` of `series_count`. Each
    /// series has its markers at different positions, so that they do not overlap.
    fn draw_spaced_markers(
        &self,
        segments: &[Vec<(f64, f64)>],
        style: SeriesStyle,
        index: usize,
        series_count: usize,
        tooltip: impl Fn(f64, f64) -> String,
    ) {
        let spacing = (self.frame.right - self.frame.left) / 5.0;
        let shift = spacing * (float(index) + 0.5) / float(series_count.max(1));
        let mut next_marker_x = self.frame.left + shift;
        let has_few_points = segments.iter().flatten().count() * series_count <= MAX_TOOLTIPS;
        for &(x, y) in segments.iter().flatten() {
            let at = self.at(x, y);
            let (pixel_x, _) = at;
            if pixel_x >= next_marker_x || has_few_points {
                self.canvas.tooltip(at, tooltip(x, y));
            }
            if pixel_x >= next_marker_x {
                self.canvas.marker(at, style.shape.filled(style.line), 4.2);
                while next_marker_x <= pixel_x {
                    next_marker_x += spacing;
                }
            }
        }
    }

    /// Draws a curve with markers for each series, or "no data" if none has a point. `label` names
    /// a series by its index, and the units are those of the horizontal and the vertical axis.
    pub(super) fn lines<'l>(
        &self,
        lines: &[Segments],
        styles: &[SeriesStyle],
        label: impl Fn(usize) -> &'l str,
        [x_unit, y_unit]: [&str; 2],
    ) {
        for (index, (segments, style)) in lines.iter().zip(styles).enumerate() {
            let tooltip = |x, y| {
                let [x, y] = [x, y].map(three_digits);
                labelled(label(index), &format!("{y} {y_unit} at {x} {x_unit}"))
            };
            self.curve(segments, style.line, 1.8);
            self.draw_spaced_markers(segments, *style, index, lines.len(), tooltip);
        }
        if lines.iter().all(Vec::is_empty) {
            self.draw_no_data();
        }
    }

    /// Draws a horizontal line at a value.
    pub(super) fn reference_line(
        &self,
        value: f64,
        label: &str,
        paint: Paint,
        position: LabelPosition,
    ) {
        let Frame { left, right, .. } = self.frame;
        let y = self.pixel_y(value);
        self.canvas.path(&[(left, y), (right, y)], line(paint, 1.6));
        let label = fit(label, right - left - 8.0);
        let (point, anchor) = match position {
            LabelPosition::Right(label_y) => ((right - 4.0, label_y), Anchor::End),
            LabelPosition::BelowLeft => ((left + 6.0, y + 11.0), Anchor::Start),
        };
        self.canvas.text(point, &label, anchor);
    }

    /// Writes that there is no data.
    pub(super) fn draw_no_data(&self) {
        self.canvas.panels_without_data.update(|count| count + 1);
        let x = f64::midpoint(self.frame.left, self.frame.right);
        let y = f64::midpoint(self.frame.top, self.frame.bottom);
        self.canvas.text((x, y), "no data", Anchor::Middle);
    }
}

/// The parts of a curve, separated by gaps.
pub(super) type Segments = Vec<Vec<(f64, f64)>>;

/// Returns the values of all points of the curves.
pub(super) fn values(lines: &[Segments]) -> impl Iterator<Item = f64> + Clone {
    lines.iter().flatten().flatten().map(|&(_, y)| y)
}

/// Sorts points by x and drops those that cannot be drawn. Splits the curve where a value is
/// unknown, or where two points are more than `gap` apart.
pub(super) fn segments(points: impl Iterator<Item = (f64, Option<f64>)>, gap: f64) -> Segments {
    let mut points: Vec<(f64, Option<f64>)> = points
        .filter(|(x, _)| super::text::finite(*x).is_some())
        .collect();
    points.sort_by(|(x, _), (other_x, _)| x.total_cmp(other_x));
    let mut segments: Segments = Vec::new();
    let mut segment: Vec<(f64, f64)> = Vec::new();
    for (x, y) in points {
        let y = y.and_then(super::text::finite);
        if y.is_none() || segment.last().is_some_and(|(last, _)| x - last > gap) {
            segments.push(std::mem::take(&mut segment));
        }
        if let Some(y) = y {
            segment.push((x, y));
        }
    }
    segments.push(segment);
    segments.retain(|segment| !segment.is_empty());
    segments
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn curves_have_gaps_where_data_is_missing() {
        let points = [
            (0.0, Some(1.0)),
            (2.0, None),
            (1.0, Some(2.0)),
            (3.0, Some(4.0)),
            (7.0, Some(5.0)),
            (8.0, Some(f64::NAN)),
            (f64::INFINITY, Some(1.0)),
        ];
        assert_eq!(
            segments(points.into_iter(), 1.5),
            [
                vec![(0.0, 1.0), (1.0, 2.0)],
                vec![(3.0, 4.0)],
                vec![(7.0, 5.0)]
            ]
        );
    }
}
