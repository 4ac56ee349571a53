//! Plots metrics by a setting, or against another metric.

use std::slice::from_ref;

use super::lines::{Cut, Lines, Part, readable_parts, require_single_part};
use super::picture::{JsonPoint, Picture};
use super::{PlotFormat, PlotLayout};
use crate::lists::distinct;
use crate::number::sig3;
use crate::plots::sweep::{self, Ceiling, Point, PointValue, Quantity, Sweep};
use crate::plots::{
    Colour, MAX_LINES, MAX_PANELS, MAX_SERIES, PIXELS_PER_CM, WIDTH, marked_label, names,
};
use crate::prose::{join_non_empty, text_if};
use crate::report::document::Doubt;
use crate::report::query::dataset::{
    Annotations, Dimension, DimensionKind, Flag, MetricInfo, MetricKind, Reading, Row, label,
    partition, with_unit,
};
use crate::report::query::selection::Selection;
use crate::report::query::{Output, QueryError, table};
use crate::report::wording::cells::estimate_in_plot;
use crate::report::wording::colours;
use crate::stats::Interval;

/// The most ceilings in a panel. With more, none is drawn, because they would hide the results.
const MAX_CEILINGS: usize = 2;

const CLIPPED_INTERVAL_NOTE: &str = "faint error bar: extends beyond the axis";

const SHARED_VALUE_NOTE: &str = "throughput and error rate cover all outcomes";

enum XAxis<'a> {
    Setting(&'a Dimension),
    Metric(MetricInfo),
}

/// A position on the x axis.
struct XPosition {
    rows: Vec<Row>,
    name: String,
    /// `None` for a group of bars.
    number: Option<f64>,
}

struct Arrangement<'a> {
    lines: Lines<'a>,
    positions: Vec<XPosition>,
}

pub(crate) struct Plotter<'a> {
    layout: &'a PlotLayout,
    selection: Selection<'a>,
    x: XAxis<'a>,
    metrics: Vec<MetricInfo>,
    series: Vec<&'a Dimension>,
}

pub(crate) fn draw(selection: Selection<'_>, layout: &PlotLayout) -> Result<Output, QueryError> {
    let mut plotter = Plotter::new(selection, layout)?;
    let (input, annotations) = plotter.build()?;
    let mut picture = Picture::new(layout, &plotter.selection, annotations);
    if sweep::has_clipped_interval(&input, &picture.custom) {
        picture.custom.notes.push(CLIPPED_INTERVAL_NOTE.to_owned());
    }
    if input.bars
        && layout.size.is_none()
        && let needed = names::wrapped_width_for(&input.x_labels)
        && needed > WIDTH
    {
        picture.custom.width = Some(needed);
        picture.messages.push(format!(
            "The plot is about {} cm wide, so that the names on the x axis fit.",
            whole_cm(needed)
        ));
    }
    picture.write(&json_points(&input), |custom| {
        sweep::draw_custom(&input, custom)
    })
}

fn json_points(input: &Sweep) -> Vec<JsonPoint<'_>> {
    let mut all = Vec::new();
    for panel in &input.quantities {
        for ((series, _), points) in input.series.iter().zip(&panel.points) {
            all.extend(points.iter().map(|point| JsonPoint {
                panel: &panel.axis,
                series,
                x: match input.x_values.get(point.x_index) {
                    Some(number) => (*number).into(),
                    None => input.x_labels[point.x_index].as_str().into(),
                },
                y: point.estimate().map(|estimate| estimate.value),
                y_95: point.estimate().and_then(|estimate| estimate.interval),
            }));
        }
    }
    all
}

fn whole_cm(pixels: f64) -> f64 {
    (pixels / PIXELS_PER_CM).ceil()
}

impl XAxis<'_> {
    fn metrics(&self) -> &[MetricInfo] {
        match self {
            XAxis::Setting(_) => &[],
            XAxis::Metric(metric) => from_ref(metric),
        }
    }
}

impl Arrangement<'_> {
    fn has_bars(&self) -> bool {
        self.positions
            .iter()
            .any(|position| position.number.is_none())
    }

    fn position_names(&self) -> Vec<String> {
        self.positions
            .iter()
            .map(|position| position.name.clone())
            .collect()
    }

    /// Returns the width at which each group of bars has its name.
    fn min_width(&self) -> f64 {
        if self.has_bars() {
            names::wrapped_width_for(&self.position_names())
        } else {
            0.0
        }
    }

    /// Labels the rightmost point of each value of a dimension.
    fn point_labels(&self, dimension: &Dimension) -> Vec<String> {
        let value = |position: &XPosition| dimension.shown(position.rows[0]).unwrap_or_default();
        let mut labels = Vec::new();
        for position in &self.positions {
            let is_rightmost = self
                .positions
                .iter()
                .all(|other| other.number <= position.number || value(other) != value(position));
            labels.push(text_if(is_rightmost, value(position)));
        }
        labels
    }
}

impl<'a> Plotter<'a> {
    pub(crate) fn new(
        mut selection: Selection<'a>,
        layout: &'a PlotLayout,
    ) -> Result<Self, QueryError> {
        if layout.y.len() > MAX_PANELS {
            return Err(QueryError::Conflict(format!(
                "a plot has at most {MAX_PANELS} panels, but --y names {} metrics",
                layout.y.len()
            )));
        }
        let metrics = axis_metrics(&mut selection, &layout.y)?;
        let x_name = from_ref(&layout.x);
        let mut series;
        let x = if let Err(QueryError::Unknown {
            given, mut valid, ..
        }) = selection.dimension(&layout.x)
        {
            let Ok(mut metric) = axis_metrics(&mut selection, x_name) else {
                let advice = selection
                    .dataset
                    .missing_metric_advice(&given, &selection.rows);
                if advice.is_some() {
                    return Err(selection.unknown_metric(&given));
                }
                valid.extend(selection.metric_names());
                let kind = "setting or metric".to_owned();
                return Err(QueryError::Unknown { kind, given, valid });
            };
            if !layout.allows_metric_as_x() {
                return Err(QueryError::Conflict(
                    "a metric as --x needs --y, and cannot have --bars".to_owned(),
                ));
            }
            series = selection.choose_dimensions(&layout.series)?;
            XAxis::Metric(metric.remove(0))
        } else {
            series = selection.choose_dimensions(&[x_name, &layout.series].concat())?;
            XAxis::Setting(series.remove(0))
        };
        selection.pool_outcomes(&[&metrics, x.metrics()].concat());
        Ok(Plotter {
            layout,
            selection,
            x,
            metrics,
            series,
        })
    }

    pub(crate) fn build(&mut self) -> Result<(Sweep, Annotations), QueryError> {
        self.drop_side_experiments();
        let arranged = self.arrange(&self.selection);
        let width = self.layout.size.map_or(2.0 * WIDTH, |size| size.width);
        let min_width = arranged.min_width();
        if self.layout.size.is_some() && min_width > width {
            return Err(QueryError::Conflict(format!(
                "the names on the x axis need a width of {} cm: widen --size, or leave it out",
                whole_cm(min_width)
            )));
        }
        require_single_part(&self.readable_parts(MAX_SERIES, width))?;
        let mut input = self.input(&arranged);
        self.layout
            .rename_series(input.series.iter_mut().map(|(name, _)| name))?;
        self.layout
            .rename_y(input.quantities.iter_mut().map(|panel| &mut panel.axis))?;
        check_log_axes(&input, self.layout.log.unwrap_or_default())?;
        let metrics = [&self.metrics, self.x.metrics()].concat();
        let mut annotations = arranged.lines.annotate(&self.selection, &metrics);
        // Only a report labels the points of a curve of one metric against another.
        if matches!(self.x, XAxis::Metric(_)) && !self.selection.is_for_report {
            let shown = arranged.lines.legend_dimensions();
            annotations.set_up = self.selection.set_up(&metrics, &shown);
        }
        if self.names_outcome_of_shared_value(&arranged.lines) {
            annotations.essentials.push(SHARED_VALUE_NOTE.to_owned());
        }
        // The points have their own marks.
        annotations.marked_lines.clear();
        for metric in &self.metrics {
            for row in self.ceiling_rows(&arranged.lines, metric) {
                let distortions = self.selection.dataset.distortions(row).into_iter();
                annotations
                    .doubts
                    .extend(distortions.map(|distortion| Doubt {
                        distortion,
                        subject: "the ceiling".to_owned(),
                    }));
            }
        }
        Ok((input, annotations))
    }

    /// Splits the selection into plots whose lines and names of bars stay within these limits.
    pub(crate) fn readable_parts(&self, max_lines: usize, width: f64) -> Vec<Part> {
        readable_parts(&self.selection, &|selection| {
            let arranged = self.arrange(selection);
            // Bars differ only in colour, and lines in their dashes too.
            let max_series = if arranged.has_bars() {
                MAX_LINES
            } else {
                // A single point crosses no line, and only needs room in the legend.
                let single_points = arranged.lines.rows.iter().filter(|line| line.len() == 1);
                (max_lines + single_points.count()).min(MAX_SERIES)
            };
            match arranged.lines.cut(max_series) {
                None if arranged.min_width() > width => {
                    Cut::in_halves(arranged.lines.along?, &selection.rows)
                }
                cut => cut,
            }
        })
    }

    fn arrange(&self, selection: &Selection<'a>) -> Arrangement<'a> {
        let along = match self.x {
            XAxis::Setting(dimension) => Some(dimension),
            XAxis::Metric(_) => swept_load(selection, &self.series),
        };
        let parts = partition(&selection.rows, along.as_slice()).into_iter();
        let positions = match &self.x {
            XAxis::Setting(dimension) => parts
                .filter_map(|rows| self.position_by_setting(rows, dimension))
                .collect(),
            XAxis::Metric(metric) => parts
                .flatten()
                .filter_map(|row| self.position_by_metric(row, metric))
                .collect(),
        };
        Arrangement {
            lines: Lines::new(selection, &self.series, along),
            positions,
        }
    }

    fn position_by_setting(&self, rows: Vec<Row>, dimension: &Dimension) -> Option<XPosition> {
        Some(XPosition {
            name: match self.layout.format {
                PlotFormat::Json => dimension.stored(rows[0])?,
                _ => dimension.shown(rows[0])?,
            },
            number: if self.layout.bars {
                None
            } else {
                dimension.number(rows[0])
            },
            rows,
        })
    }

    fn position_by_metric(&self, row: Row, metric: &MetricInfo) -> Option<XPosition> {
        let x = self.selection.read(row, metric)?.estimate?.value;
        Some(XPosition {
            rows: vec![row],
            name: sig3(x),
            number: Some(x),
        })
    }

    /// Drops single-point lines if that makes the plot readable. Such lines come from a suite's
    /// experiments on other settings.
    fn drop_side_experiments(&mut self) {
        let arranged = self.arrange(&self.selection);
        if arranged.has_bars() || arranged.lines.rows.len() <= MAX_SERIES {
            return;
        }
        let mut curves = arranged.lines.rows;
        curves.retain(|line| line.len() > 1);
        if let Some(along) = arranged.lines.along
            && (1..=MAX_SERIES).contains(&curves.len())
        {
            let reason = format!(
                "measured at only one value of {}; --where selects them",
                along.name
            );
            let kept = curves.concat();
            self.selection.keep(|row| kept.contains(row), &reason);
        }
    }

    fn input(&self, arranged: &Arrangement<'_>) -> Sweep {
        let axis = match &self.x {
            XAxis::Setting(dimension) => dimension.header.clone(),
            XAxis::Metric(metric) => with_unit(&metric.header, metric.unit),
        };
        let description = format!("{} by {axis}", table::title(&self.metrics, &[]));
        let numbers: Option<Vec<f64>> = arranged
            .positions
            .iter()
            .map(|position| position.number)
            .collect();
        let mut input = Sweep {
            heading: self.layout.heading(&description),
            description,
            axis: self.layout.x_name(&axis),
            x_labels: arranged.position_names(),
            x_values: numbers.unwrap_or_default(),
            bars: arranged.has_bars(),
            ..Sweep::default()
        };
        if matches!(self.x, XAxis::Metric(_)) {
            input.measured_x = Some(match arranged.lines.along {
                Some(along) if self.selection.is_for_report => arranged.point_labels(along),
                _ => Vec::new(),
            });
        }
        let are_latencies = self
            .metrics
            .iter()
            .all(|metric| metric.kind == MetricKind::Latency);
        let fit_one_panel = self.metrics.len() * arranged.lines.rows.len() <= MAX_LINES;
        if self.metrics.len() > 1 && are_latencies && fit_one_panel {
            self.add_shared_panel(&mut input, arranged);
        } else {
            self.add_panels(&mut input, arranged);
        }
        input
    }

    fn add_panels(&self, input: &mut Sweep, arranged: &Arrangement<'_>) {
        for (nth, name) in arranged.lines.names().into_iter().enumerate() {
            let is_null = arranged.lines.rows[nth]
                .iter()
                .all(|row| self.selection.dataset.is_null_system(*row));
            let colour = if is_null {
                Colour::Null
            } else {
                Colour::Hue(nth)
            };
            input.series.push((name, colour));
        }
        colours::tell_apart(input.series.iter_mut().map(|(_, colour)| colour), false);
        for metric in &self.metrics {
            let mut panel = self.empty_panel(&metric.header, metric.unit);
            for line in &self.lines_of(metric, &arranged.lines) {
                panel
                    .points
                    .push(self.points(line, metric, &arranged.positions));
            }
            panel.ceilings = self.ceilings(&arranged.lines, metric);
            input.quantities.push(panel);
        }
    }

    /// Returns the rows that each of the `lines` has in a metric's panel. If all outcomes share the
    /// metric, its whole curve goes to the line of its first point.
    fn lines_of(&self, metric: &MetricInfo, lines: &Lines<'a>) -> Vec<Vec<Row>> {
        let mut pooled = self.selection.clone();
        pooled.pool_outcomes(from_ref(metric));
        if !pooled.pools_outcomes {
            return lines.rows.clone();
        }
        let mut series = self.series.clone();
        series.retain(|dimension| !dimension.is_outcome);
        let curves = Lines::new(&pooled, &series, lines.along).rows;
        let own_curves = |line: &Vec<Row>| {
            let own = curves.iter().filter(|curve| line.contains(&curve[0]));
            own.flatten().copied().collect()
        };
        lines.rows.iter().map(own_curves).collect()
    }

    /// Whether a value that all outcomes share is drawn under the name of one of them.
    fn names_outcome_of_shared_value(&self, lines: &Lines<'a>) -> bool {
        let is_shared = |metric| self.selection.dataset.is_shared_by_outcomes(metric);
        let mut named = lines.named_dimensions().into_iter();
        self.metrics.iter().any(is_shared) && named.any(|dimension| dimension.is_outcome)
    }

    /// Returns the ceilings that hold along a whole line of a report's plot. Systems and workloads
    /// share none.
    fn ceiling_rows(&self, lines: &Lines<'_>, metric: &MetricInfo) -> Vec<Row> {
        if !self.selection.is_for_report || self.selection.references.is_some() {
            return Vec::new();
        }
        let ceiling_rows = distinct(
            lines
                .rows
                .iter()
                .filter_map(|line| self.shared_ceiling(line, metric)),
        );
        let is_by_subject = lines
            .along
            .is_some_and(|along| along.kind == DimensionKind::Subject);
        if is_by_subject || ceiling_rows.len() > MAX_CEILINGS {
            return Vec::new();
        }
        ceiling_rows
    }

    fn ceilings(&self, lines: &Lines<'_>, metric: &MetricInfo) -> Vec<Ceiling> {
        // Each name says which lines the ceiling belongs to.
        let label_dimensions = self
            .selection
            .other_varying_dimensions(lines.along.as_slice());
        let ceiling = |row: &Row| {
            let name = join_non_empty(["ceiling".to_owned(), label(*row, &label_dimensions)], ", ");
            let is_distorted = !self.selection.dataset.distortions(*row).is_empty();
            Some(Ceiling {
                label: marked_label(&name, is_distorted),
                value: self.selection.read(*row, metric)?.estimate?.into(),
            })
        };
        let rows = self.ceiling_rows(lines, metric);
        rows.iter().filter_map(ceiling).collect()
    }

    fn shared_ceiling(&self, line: &[Row], metric: &MetricInfo) -> Option<Row> {
        let ceilings = line
            .iter()
            .map(|row| self.selection.dataset.ceiling(*row, metric));
        match distinct(ceilings)[..] {
            [shared] if line.len() > 1 => shared,
            _ => None,
        }
    }

    fn add_shared_panel(&self, input: &mut Sweep, arranged: &Arrangement<'_>) {
        let names = arranged.lines.names();
        let mut panel = self.empty_panel("latency", self.metrics[0].unit);
        for (nth, line) in arranged.lines.rows.iter().enumerate() {
            for metric in &self.metrics {
                let hue = if input.bars || names.len() == 1 {
                    input.series.len()
                } else {
                    nth
                };
                let name = join_non_empty([names[nth].clone(), metric.name.clone()], ", ");
                input.series.push((name, Colour::Hue(hue)));
                panel
                    .points
                    .push(self.points(line, metric, &arranged.positions));
            }
        }
        input.quantities.push(panel);
    }

    fn empty_panel(&self, header: &str, unit: &str) -> Quantity {
        Quantity {
            axis: match self.selection.reference_label() {
                Some(reference) => format!("{header} relative to {reference}"),
                None => with_unit(header, unit),
            },
            name: header.to_owned(),
            ..Quantity::default()
        }
    }

    fn points(&self, line: &[Row], metric: &MetricInfo, positions: &[XPosition]) -> Vec<Point> {
        line.iter()
            .filter_map(|row| self.point(*row, metric, positions))
            .collect()
    }

    fn point(&self, row: Row, metric: &MetricInfo, positions: &[XPosition]) -> Option<Point> {
        let mut reading = self.selection.ratio_or_value(row, metric)?;
        for x in self.x.metrics() {
            let flags = self.selection.read(row, x)?.flags.into_iter();
            reading
                .flags
                .extend(flags.filter(|flag| *flag == Flag::RunsWithErrors));
        }
        if self.selection.is_for_report
            && self.selection.reference(row) == Some(row)
            && let Some(ratio) = &mut reading.estimate
        {
            // This ratio is exact. Without a CI, the notes would say that it lacks trials.
            ratio.interval = Some(Interval {
                low: 1.0,
                high: 1.0,
            });
        }
        let mut trials = self.selection.dataset.trials(row, metric);
        if !self.selection.is_for_report || self.selection.references.is_some() || trials.len() == 1
        {
            trials.clear();
        }
        Some(Point {
            x_index: positions
                .iter()
                .position(|position| position.rows.contains(&row))?,
            value: point_value(&reading),
            is_marked: reading.flags.iter().any(|flag| flag.distortion().is_some()),
            trials,
        })
    }
}

/// Finds the metrics of an axis, or the main one. Drops the rows that lack them all, because a plot
/// cannot show a missing value. If all values are withheld, a command draws an empty plot.
fn axis_metrics(
    selection: &mut Selection<'_>,
    names: &[String],
) -> Result<Vec<MetricInfo>, QueryError> {
    let mut metrics = selection.choose_metrics(names)?;
    metrics.truncate(names.len().max(1));
    let unfiltered = selection.clone();
    let has_value = |row: &Row| metrics.iter().any(|one| unfiltered.has_value(*row, one));
    let is_withheld = |row: &Row| {
        let mut reasons = metrics.iter().map(|one| unfiltered.why_withheld(*row, one));
        reasons.any(|reason| reason.is_some())
    };
    let reason = format!("without {}", metrics[0].name);
    if unfiltered.rows.iter().any(has_value) {
        selection.keep(has_value, &reason);
    } else if unfiltered.rows.iter().any(is_withheld) && !selection.is_for_report {
        selection.keep(is_withheld, &reason);
    } else {
        return Err(unfiltered.unknown_metric(&metrics[0].name));
    }
    Ok(metrics)
}

/// Returns the dimension along which a curve of two metrics runs: a load, or else the only setting
/// that varies, if its values are numbers.
fn swept_load<'a>(selection: &Selection<'a>, series: &[&'a Dimension]) -> Option<&'a Dimension> {
    let rows = &selection.rows;
    let other_dimensions = selection.dimensions_besides_trial_length(series);
    if let [only] = other_dimensions[..]
        && rows.iter().all(|row| only.number(*row).is_some())
    {
        return Some(only);
    }
    let loads = other_dimensions
        .into_iter()
        .filter(|dimension| dimension.kind == DimensionKind::Load);
    loads.max_by_key(|load| load.values(rows).len())
}

fn point_value(reading: &Reading) -> PointValue {
    let has = |flag| reading.flags.contains(&flag);
    match reading.estimate {
        _ if has(Flag::BeyondTimeout) => PointValue::BeyondTimeout,
        Some(bound) if has(Flag::LowerBound) => PointValue::MoreThan(bound.value),
        Some(estimate) if has(Flag::RunsWithErrors) => PointValue::WithErrors(estimate.into()),
        estimate => estimate_in_plot(estimate),
    }
}

fn check_log_axes(input: &Sweep, [log_x, log_y]: [bool; 2]) -> Result<(), QueryError> {
    let points = input
        .quantities
        .iter()
        .flat_map(|panel| panel.points.iter().flatten());
    let axis = if log_x && (input.bars || input.x_values.iter().any(|x| *x <= 0.0)) {
        "x"
    } else if log_y && points.filter_map(Point::estimate).any(|y| y.value <= 0.0) {
        "y"
    } else {
        return Ok(());
    };
    Err(QueryError::Conflict(format!(
        "--log {axis} needs numbers above 0 on that axis: select them with --where, or use a linear axis"
    )))
}
