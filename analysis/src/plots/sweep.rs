//! Plots measurements by the value of a setting, with confidence intervals, in one panel or
//! several.

mod layout;

use super::canvas::line;
use super::custom::Custom;
use super::drawing::Anchor;
use super::legend::Symbol;
use super::names::{self, MAX_NAME_WIDTH};
use super::panel::{Frame, LabelPosition, Panel};
use super::scale::{Scale, grows_geometrically};
use super::style::{Marker, Paint, REFERENCE_DASH, Role, SeriesStyle, series_styles};
use super::text::{FontStyle, LINE_HEIGHT, finite, fit, float, labelled, width, with_interval};
use super::{Colour, Heading, Plot};
use crate::number::Number;
use crate::prose::{text_if, up_to};
use layout::Layout;

/// The maximum width of the slot that the series share at one value of a numeric axis, in pixels.
/// It is small, because a shifted point would suggest another value.
const MAX_NUMERIC_SLOT: f64 = 36.0;

/// Confidence intervals and single trials widen an axis by at most this factor beyond the values.
const MAX_AXIS_STRETCH: f64 = 1.5;

/// Lines get a logarithmic axis if their values differ by more than this factor.
pub(super) const LOG_AXIS_RATIO: f64 = 40.0;

/// The data for the plot of a sweep.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sweep {
    pub(crate) heading: Heading,
    /// What the plot shows, for the alternative text:
    /// `Operations per second by number of replicas`.
    pub(crate) description: String,
    /// The name of the horizontal axis, with the unit.
    pub(crate) axis: String,
    /// The values of the setting.
    pub(crate) x_labels: Vec<String>,
    /// The same values as numbers, for a linear or logarithmic axis. Without them, the values are
    /// evenly spaced, and no line joins them.
    pub(crate) x_values: Vec<f64>,
    /// If x is a metric, each point has its own x value, and a line joins the points in their
    /// order. The field holds the text beside each point, which may be empty.
    pub(crate) measured_x: Option<Vec<String>>,
    /// Whether the values are names. Names get bars, and numbers get lines.
    pub(crate) bars: bool,
    /// The series of all panels, with their colours. An empty label is not in the legend.
    pub(crate) series: Vec<(String, Colour)>,
    /// Each quantity has its own panel.
    pub(crate) quantities: Vec<Quantity>,
}

/// Something that was measured for each configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct Quantity {
    /// What distinguishes the panel's configurations from those of other panels. May be empty.
    pub(crate) title: String,
    /// The name of the vertical axis, with the unit. Axes with the same name have the same scale.
    pub(crate) axis: String,
    /// The name in the alternative text. Empty if the plot has no other quantity.
    pub(crate) name: String,
    /// The name and the values of a horizontal axis that replaces the plot's. Each such axis has a
    /// column of panels.
    pub(crate) x_axis: Option<(String, Vec<String>)>,
    /// The points of each series, in the order of [`Sweep::series`].
    pub(crate) points: Vec<Vec<Point>>,
    /// Values that the setting does not change, for comparison.
    pub(crate) ceilings: Vec<Ceiling>,
}

/// The measurement of one configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct Point {
    /// An index into [`Sweep::x_labels`].
    pub(crate) x_index: usize,
    pub(crate) value: PointValue,
    /// Whether the value may be distorted.
    pub(crate) is_marked: bool,
    /// The value of each trial, if they are to be drawn.
    pub(crate) trials: Vec<f64>,
}

/// The value that the trials of a configuration give for a point.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum PointValue {
    Known(DrawnEstimate),
    /// A value that includes runs in which too many operations failed.
    WithErrors(DrawnEstimate),
    /// A lower bound.
    MoreThan(f64),
    /// A latency that is unknown because too many operations failed.
    BeyondTimeout,
    /// No trial is valid, or the files do not contain the value.
    #[default]
    Unknown,
}

/// A value with its confidence interval.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DrawnEstimate {
    pub(crate) value: f64,
    /// The 95 % CI; `None` if there are too few trials.
    pub(crate) interval: Option<(f64, f64)>,
}

/// A horizontal line at the value that the `null` system reaches.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ceiling {
    /// `ceiling`, or `ceiling` and the workload.
    pub(crate) label: String,
    pub(crate) value: DrawnEstimate,
}

impl DrawnEstimate {
    /// Returns the value and its interval, if they can be drawn. The bounds are in order.
    pub(super) fn finite(self) -> Option<DrawnEstimate> {
        let interval = self.interval.and_then(|(low, high)| {
            let low = finite(low)?;
            let high = finite(high)?;
            Some((low.min(high), low.max(high)))
        });
        let value = finite(self.value)?;
        Some(DrawnEstimate { value, interval })
    }
}

impl Point {
    pub(crate) fn estimate(&self) -> Option<DrawnEstimate> {
        match self.value {
            PointValue::Known(estimate) | PointValue::WithErrors(estimate) => estimate.finite(),
            PointValue::MoreThan(value) => Some(DrawnEstimate {
                value: finite(value)?,
                interval: None,
            }),
            PointValue::BeyondTimeout | PointValue::Unknown => None,
        }
    }

    /// Returns the ends of the interval, if there is one.
    fn ci_bounds(&self) -> impl Iterator<Item = f64> {
        let interval = self.estimate().and_then(|estimate| estimate.interval);
        interval.into_iter().flat_map(|(low, high)| [low, high])
    }

    /// Returns the value with its interval, if it is known.
    fn text(&self) -> Option<String> {
        if self.beyond_timeout() {
            return Some("beyond the timeout".to_owned());
        }
        let DrawnEstimate { value, interval } = self.estimate()?;
        if self.is_lower_bound() {
            let bound = Number::sig3(value).rounded_down().value;
            return Some(format!("more than {}", with_interval(bound, interval)));
        }
        Some(with_interval(value, interval))
    }

    fn has_errors(&self) -> bool {
        matches!(self.value, PointValue::WithErrors(_))
    }

    fn is_lower_bound(&self) -> bool {
        matches!(self.value, PointValue::MoreThan(_))
    }

    fn beyond_timeout(&self) -> bool {
        matches!(self.value, PointValue::BeyondTimeout)
    }
}

impl Quantity {
    fn all_points(&self) -> impl Iterator<Item = &Point> {
        self.points.iter().flatten()
    }

    fn ceilings(&self) -> impl Iterator<Item = (&str, DrawnEstimate)> {
        let ceilings = self.ceilings.iter();
        ceilings.filter_map(|ceiling| Some((&*ceiling.label, ceiling.value.finite()?)))
    }
}

impl Sweep {
    /// Whether the plot shows `null`, as a series or as a horizontal line.
    pub(crate) fn has_ceiling(&self) -> bool {
        self.series
            .iter()
            .any(|(_, colour)| *colour == Colour::Null)
            || self
                .quantities
                .iter()
                .any(|panel| !panel.ceilings.is_empty())
    }

    fn points(&self) -> impl Iterator<Item = &Point> {
        self.quantities.iter().flat_map(Quantity::all_points)
    }

    /// Returns the positions of the values on an axis that is drawn to scale; none for other axes.
    fn positions(&self) -> &[f64] {
        let is_to_scale = !self.bars && self.x_values.len() == self.x_labels.len();
        if is_to_scale { &self.x_values } else { &[] }
    }

    fn x_scale(&self, quantity: &Quantity, axis_width: f64, custom: &Custom) -> Scale {
        let values = self.positions();
        if values.is_empty() {
            let (_, labels) = self.x_axis(quantity);
            let cut = names::cut(labels, axis_width).filter(|_| custom.cuts_labels);
            return Scale::named(&cut.unwrap_or_else(|| names::wrapped(labels, axis_width)));
        }
        let is_log = custom.log_x();
        if self.measured_x.is_none() {
            let is_log = is_log.unwrap_or(grows_geometrically(values));
            Scale::around(values, &self.x_labels, is_log)
        } else if is_log == Some(true) {
            Scale::log(values.iter().copied())
        } else {
            Scale::linear(values.iter().copied(), 6)
        }
    }

    /// Returns the scale of the vertical axes with this name.
    fn y_scale(&self, axis: &str, custom: &Custom) -> Scale {
        let quantities = || {
            self.quantities
                .iter()
                .filter(|quantity| quantity.axis == axis)
        };
        let points = || quantities().flat_map(Quantity::all_points);
        let ceilings = quantities()
            .flat_map(Quantity::ceilings)
            .map(|(_, estimate)| estimate);
        let values = points().filter_map(Point::estimate).chain(ceilings);
        let values: Vec<f64> = values.map(|estimate| estimate.value).collect();
        let min = values.iter().copied().fold(f64::INFINITY, f64::min);
        let max = values.iter().copied().fold(0.0, f64::max);
        let near_values = min / MAX_AXIS_STRETCH..=max * MAX_AXIS_STRETCH;
        let bounds_and_trials =
            points().flat_map(|point| point.ci_bounds().chain(point.trials.iter().copied()));
        // The mark of a lower bound needs room above its point.
        let headroom = if points().any(Point::is_lower_bound) {
            Some(max * 1.1)
        } else {
            None
        };
        let axis_values = bounds_and_trials
            .filter(|value| near_values.contains(value))
            .chain(values)
            .chain(headroom);
        // A value that is proportional to a setting, such as the latency to an added delay, must
        // give a straight line.
        let is_highest = |point: &Point| {
            point
                .estimate()
                .is_some_and(|estimate| estimate.value == max)
        };
        let rises_from_zero = self.positions().first() == Some(&0.0)
            && points().any(|point| point.x_index + 1 == self.x_labels.len() && is_highest(point));
        let is_wide = !self.bars && min > 0.0 && max > min * LOG_AXIS_RATIO;
        let is_log = custom.log_y().unwrap_or(is_wide && !rises_from_zero);
        if is_log {
            Scale::log(axis_values)
        } else {
            Scale::linear(axis_values, 5)
        }
    }

    /// Returns the name and the values of a panel's horizontal axis.
    fn x_axis<'s>(&'s self, quantity: &'s Quantity) -> (&'s str, &'s [String]) {
        match &quantity.x_axis {
            Some((name, x_labels)) => (name.as_str(), x_labels.as_slice()),
            None => (self.axis.as_str(), self.x_labels.as_slice()),
        }
    }
}

/// Draws the plot.
pub(crate) fn draw(input: &Sweep) -> Plot {
    draw_custom(input, &Custom::default())
}

pub(crate) fn draw_custom(input: &Sweep, custom: &Custom) -> Plot {
    let placeholder = [Quantity::default()];
    let quantities = match &input.quantities[..] {
        [] => &placeholder[..],
        quantities => quantities,
    };
    let styles = series_styles(input.series.iter().map(|&(_, colour)| colour));
    let header = custom.header(legend_entries(input, &styles, custom));
    let Layout { cells, height } = Layout::new(input, quantities, custom, &header);
    let canvas = header.canvas(height);
    for (cell, quantity) in cells.into_iter().zip(quantities) {
        canvas.lines(cell.title_at, &cell.title, FontStyle::Bold);
        let panel = Panel::new(&canvas, cell.frame, cell.x, cell.y);
        panel.axes(cell.x_name.as_deref(), &cell.y_name);
        draw_quantity(&panel, input, quantity, &styles);
    }
    let drawing = custom.finish(canvas);
    let caption = caption(input, custom);
    input.heading.plot_drawing(drawing, alt(input), &caption)
}

fn has_intervals(input: &Sweep) -> bool {
    input.points().flat_map(Point::ci_bounds).next().is_some()
}

fn has_trials(input: &Sweep) -> bool {
    input.points().any(|point| point.trials.len() > 1)
}

/// Counts the `values` of all points that lie beyond the vertical axis of their panel.
fn beyond_axis(input: &Sweep, custom: &Custom, values: fn(&Point) -> Vec<f64>) -> usize {
    let mut count = 0;
    for quantity in &input.quantities {
        let y = input.y_scale(&quantity.axis, custom);
        let values = quantity.all_points().flat_map(values);
        count += values.filter(|value| !y.contains(*value)).count();
    }
    count
}

fn legend_entries(input: &Sweep, styles: &[SeriesStyle], custom: &Custom) -> Vec<(Symbol, String)> {
    let symbol = |style: &SeriesStyle| {
        if input.bars {
            Symbol::Area(style.line.solid().area(BAR_OPACITY))
        } else {
            Symbol::series(*style)
        }
    };
    let labels = input.series.iter().map(|(label, _)| label.clone());
    let mut entries: Vec<_> = styles.iter().map(symbol).zip(labels).collect();
    if has_intervals(input) {
        entries.push((Symbol::Whisker, "95 % CI".to_owned()));
    }
    if has_trials(input) {
        let dot = Marker::Circle.filled(Paint::from(Role::Axis).faint(0.55));
        let label = match beyond_axis(input, custom, |point| point.trials.clone()) {
            0 => "individual trials".to_owned(),
            count => format!("individual trials ({count} beyond the axis)"),
        };
        entries.push((Symbol::Marker(dot), label));
    }
    if input.points().any(Point::beyond_timeout) {
        entries.push((Symbol::beyond_timeout(), "at the top: >timeout".to_owned()));
    }
    if input.points().any(Point::has_errors) {
        let label = "hollow: includes runs with errors".to_owned();
        entries.push((Symbol::hollow(Marker::Circle), label));
    }
    if input.points().any(Point::is_lower_bound) {
        entries.push((Symbol::beyond_timeout(), "lower bound".to_owned()));
    }
    entries
}

/// Bars are translucent, so that intervals and trials show in front of them.
pub(super) const BAR_OPACITY: f64 = 0.45;

fn caption(input: &Sweep, custom: &Custom) -> Vec<String> {
    let mut sentences = Vec::new();
    if has_intervals(input) {
        sentences.push("Error bars are 95 % CIs.");
    }
    if has_clipped_interval(input, custom) {
        sentences.push("A faint error bar extends beyond the axis.");
    }
    if input.points().any(Point::beyond_timeout) {
        sentences.push(
            "△: the percentile exceeds the timeout, because too many operations did not succeed.",
        );
    }
    sentences.into_iter().map(str::to_owned).collect()
}

/// Whether a confidence interval extends beyond the vertical axis of its panel.
pub(crate) fn has_clipped_interval(input: &Sweep, custom: &Custom) -> bool {
    beyond_axis(input, custom, |point| point.ci_bounds().collect()) > 0
}

fn draw_quantity(panel: &Panel, input: &Sweep, quantity: &Quantity, styles: &[SeriesStyle]) {
    let (name, x_labels) = input.x_axis(quantity);
    let Frame { left, right, .. } = panel.frame;
    let series = quantity.points.iter().zip(styles).zip(&input.series);
    let series: Vec<_> = series
        .filter(|((points, _), _)| !points.is_empty())
        .collect();
    // Series are drawn next to each other, so that equal intervals do not overlap.
    let slot_width = match input.positions() {
        [] => (right - left) / float(x_labels.len().max(1)),
        _ if input.measured_x.is_some() => 0.0,
        values => {
            let x = |value| panel.pixel_x(value);
            let gaps = values
                .array_windows()
                .map(|&[left, right]| (x(right) - x(left)).abs());
            gaps.fold(MAX_NUMERIC_SLOT, f64::min)
        }
    };
    // Each group of bars is centred on its tick, even if it lacks some series. A line keeps one
    // offset, so that it does not bend.
    let series_at = |x_index: usize| -> Vec<usize> {
        let has_slot = |index: &usize| {
            let ((points, _), _) = series[*index];
            !input.bars || points.iter().any(|point| point.x_index == x_index)
        };
        (0..series.len()).filter(has_slot).collect()
    };
    let groups: Vec<Vec<usize>> = (0..x_labels.len()).map(series_at).collect();
    let largest_group = float(groups.iter().map(Vec::len).max().unwrap_or(1));
    let series_width = if input.bars {
        (0.8 * slot_width / largest_group).min(60.0)
    } else {
        (0.25 * slot_width / largest_group).min(15.0)
    };
    for (index, ((points, style), (label, _))) in series.iter().enumerate() {
        let tooltip = |point: &Point| {
            let value = format!("{}: {}", quantity.axis, point.text().unwrap_or_default());
            labelled(
                label,
                &format!("{name} {}, {value}", x_labels[point.x_index]),
            )
        };
        let x_offset = |group: &Vec<usize>| {
            let earlier = group.iter().filter(|other| **other < index).count();
            (float(earlier) - (float(group.len()) - 1.0) / 2.0) * series_width
        };
        let layout = SeriesLayout {
            panel,
            x_values: input.positions(),
            labels: input.measured_x.as_deref().unwrap_or_default(),
            tooltip: &tooltip,
            x_offsets: groups.iter().map(x_offset).collect(),
            bar_width: if input.bars {
                Some(0.85 * series_width)
            } else {
                None
            },
            style: **style,
        };
        let is_on_axis = |point: &&Point| point.x_index < x_labels.len();
        layout.draw(points.iter().filter(is_on_axis).collect());
    }
    draw_ceilings(panel, quantity);
    let is_drawn = |point: &Point| point.beyond_timeout() || point.estimate().is_some();
    if !quantity.all_points().any(is_drawn) {
        panel.draw_no_data();
    }
}

/// The labels are at the right, because the smallest cluster, at the left, is nearest the ceiling.
fn draw_ceilings(panel: &Panel, quantity: &Quantity) {
    let mut ceilings: Vec<(&str, DrawnEstimate)> = quantity.ceilings().collect();
    ceilings.sort_by(|(_, one), (_, other)| other.value.total_cmp(&one.value));
    // A label above this would cross the upper edge, or the previous line or its label.
    let mut min_label_y = panel.frame.top + 6.0;
    for &(label, DrawnEstimate { value, interval }) in &ceilings {
        let y = panel.pixel_y(value);
        let paint = Paint::from(Role::Data(Colour::Null)).dashed(REFERENCE_DASH);
        let above = y - 10.0;
        let below = y + 11.0;
        let mut label_y = if above >= min_label_y {
            above
        } else {
            let next_free = min_label_y.min(panel.frame.bottom);
            below.max(next_free)
        };
        // A lower ceiling's line must not cross the label.
        for (_, other) in &ceilings {
            let line_y = panel.pixel_y(other.value);
            if (line_y - label_y).abs() < LINE_HEIGHT / 2.0 {
                label_y = line_y + 11.0;
            }
        }
        min_label_y = below.max(label_y + LINE_HEIGHT);
        panel.reference_line(value, label, paint, LabelPosition::Right(label_y));
        let top_left = (panel.frame.left, y - 3.0);
        let bottom_right = (panel.frame.right, y + 3.0);
        let tooltip = labelled(label, &with_interval(value, interval));
        panel.canvas.tooltip_within(top_left, bottom_right, tooltip);
    }
}

/// Draws a label at the lower right of its point, or at the upper left if it does not fit there.
fn draw_point_label(panel: &Panel, (x, y): (f64, f64), label: &str) {
    let frame = &panel.frame;
    let label = fit(label, MAX_NAME_WIDTH);
    let fits_right = x + 7.0 + width(&label) <= frame.right;
    let start = if fits_right {
        (x + 7.0, (y + 11.0).min(frame.bottom - 9.0))
    } else {
        let left = (x - 7.0 - width(&label)).max(frame.left);
        (left, (y - 11.0).max(frame.top + 9.0))
    };
    panel.canvas.text(start, &label, Anchor::Start);
}

/// Where and how one series is drawn in a panel.
struct SeriesLayout<'a> {
    panel: &'a Panel<'a>,
    /// See [`Sweep::positions`].
    x_values: &'a [f64],
    /// See [`Sweep::measured_x`].
    labels: &'a [String],
    tooltip: &'a dyn Fn(&Point) -> String,
    /// The distance from each of the setting's values, in pixels.
    x_offsets: Vec<f64>,
    /// The width of the bars; `None` for a line.
    bar_width: Option<f64>,
    style: SeriesStyle,
}

impl SeriesLayout<'_> {
    fn at(&self, point: &Point, value: f64) -> (f64, f64) {
        let number = self.x_values.get(point.x_index).copied();
        let (x, y) = self.panel.at(number.unwrap_or(float(point.x_index)), value);
        (x + self.x_offsets[point.x_index], y)
    }

    fn draw(&self, mut points: Vec<&Point>) {
        points.sort_by_key(|point| point.x_index);
        let is_known = |point: &Point| point.estimate().is_some();
        let are_joined = |one: &&Point, other: &&Point| {
            !self.x_values.is_empty() && is_known(one) && is_known(other)
        };
        for segment in points.chunk_by(are_joined) {
            let segment: Vec<(f64, f64)> = segment
                .iter()
                .filter_map(|point| Some(self.at(point, point.estimate()?.value)))
                .collect();
            self.panel.canvas.path(&segment, line(self.style.line, 2.0));
        }
        for point in points {
            self.draw_point(point);
        }
    }

    fn draw_point(&self, point: &Point) {
        let canvas = self.panel.canvas;
        let y_scale = &self.panel.y;
        let solid = self.style.line.solid();
        if point.beyond_timeout() {
            let (x, _) = self.at(point, 0.0);
            let position = (x, self.panel.frame.top + 7.0);
            canvas.marker(position, Marker::Up.hollow(solid), 6.0);
            canvas.tooltip(position, (self.tooltip)(point));
            if point.is_marked {
                canvas.dagger(position, solid);
            }
        }
        let Some(estimate) = point.estimate() else {
            return;
        };
        let (x, top) = self.at(point, estimate.value);
        if let Some(bar_width) = self.bar_width {
            let left = x - bar_width / 2.0;
            let bottom_right = (x + bar_width / 2.0, self.panel.pixel_y(0.0));
            canvas.area((left, top), bottom_right, solid.area(BAR_OPACITY), 1.3);
            canvas.tooltip_within((left, top - 4.0), bottom_right, (self.tooltip)(point));
        }
        if let Some(label) = self.labels.get(point.x_index)
            && !label.is_empty()
        {
            draw_point_label(self.panel, (x, top), label);
        }
        if point.is_lower_bound() {
            canvas.marker((x, top - 7.0), Marker::Up.hollow(solid), 6.0);
        }
        let trial_offset = self
            .bar_width
            .map_or(8.0, |bar_width| (bar_width / 3.0).min(8.0));
        // On a bar, a dot in the bar's own colour would be invisible.
        let dot = if self.bar_width.is_some() {
            Paint::from(Role::Ink)
        } else {
            solid.faint(0.4)
        };
        // A hundred trials show their distribution well enough.
        for trial in point
            .trials
            .iter()
            .filter(|trial| y_scale.contains(**trial))
            .take(100)
        {
            let position = (x + trial_offset, self.panel.pixel_y(*trial));
            canvas.marker(position, Marker::Circle.filled(dot), 2.3);
        }
        // A CI that leaves the axis is faint: it would be the longest line, but is the least
        // informative. It must still show on a bar.
        let style = if point.ci_bounds().all(|end| y_scale.contains(end)) {
            line(solid, 1.8)
        } else if self.bar_width.is_some() {
            line(Paint::from(Role::Ink).faint(0.6), 1.0)
        } else {
            line(solid.faint(0.35), 1.0)
        };
        let whisker: Vec<(f64, f64)> = point.ci_bounds().map(|end| self.at(point, end)).collect();
        canvas.path(&whisker, style);
        for end in point.ci_bounds().filter(|end| y_scale.contains(*end)) {
            let end = self.panel.pixel_y(end);
            canvas.path(&[(x - 5.0, end), (x + 5.0, end)], style);
        }
        if point.has_errors() {
            canvas.marker((x, top), Marker::Circle.hollow(solid), 5.0);
        } else if self.bar_width.is_none() {
            canvas.marker((x, top), self.style.shape.filled(solid), 4.6);
        }
        if point.is_marked {
            canvas.dagger((x, top), solid);
        }
        if self.bar_width.is_none() {
            canvas.tooltip((x, top), (self.tooltip)(point));
        }
    }
}

fn alt(input: &Sweep) -> String {
    if input.points().next().is_none() {
        return "Measurements by setting: no data.".to_owned();
    }
    let quantities = input.quantities.iter();
    let described: Vec<String> = quantities
        .map(|quantity| describe(input, quantity))
        .collect();
    format!("{}. {}", input.description, described.join(" "))
}

fn describe(input: &Sweep, quantity: &Quantity) -> String {
    let (_, x_labels) = input.x_axis(quantity);
    let describe_point = |point: &Point| {
        let x_label = x_labels.get(point.x_index)?;
        Some(format!("{} at {x_label}", point.text()?))
    };
    let mut described = Vec::new();
    for ((label, _), points) in input.series.iter().zip(&quantity.points) {
        if points.is_empty() {
            continue;
        }
        let known: Vec<String> = points.iter().filter_map(describe_point).collect();
        if known.is_empty() {
            described.push(labelled(label, "unknown"));
        } else {
            described.push(labelled(label, &known.join(", ")));
        }
    }
    let ceilings: Vec<String> = quantity
        .ceilings()
        .map(|(label, estimate)| {
            format!(
                "{label} {}",
                with_interval(estimate.value, estimate.interval)
            )
        })
        .collect();
    let ceilings = text_if(
        !ceilings.is_empty(),
        format!(" Reference: {}.", up_to(6, ceilings)),
    );
    let described = format!("{}.{ceilings}", described.join("; "));
    labelled(&quantity.title, &labelled(&quantity.name, &described))
}
