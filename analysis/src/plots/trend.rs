//! Plots how throughput and response times change over several measurements, relative to the first.

use super::canvas::{Canvas, WIDTH, line};
use super::legend::{Legend, series_entries};
use super::panel::{Frame, Panel, X_AXIS_HEIGHT, X_TICKS_HEIGHT, Y_NAME_HEIGHT, segments};
use super::scale::Scale;
use super::style::{Colour, SeriesStyle, series_styles};
use super::sweep::DrawnEstimate;
use super::text::{float, not_drawn, three_digits, width, with_interval};
use super::{Heading, MAX_LINES, Plot};
use crate::lists::{even_chunks, present};
use crate::prose::up_to;

/// The data for the plot of a trend.
#[derive(Clone, Debug, Default)]
pub(crate) struct TrendPlot {
    pub(crate) heading: Heading,
    /// The measurements in order of time.
    pub(crate) measurements: Vec<Measurement>,
    /// One line per configuration. More than [`MAX_LINES`] get several rows of small panels.
    pub(crate) series: Vec<Series>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Measurement {
    pub(crate) name: String,
    /// A short label, which is used if the names of the measurements do not fit.
    pub(crate) letter: String,
}

/// The changes of a configuration, one for each measurement; `None` if it is unknown.
#[derive(Clone, Debug, Default)]
pub(crate) struct Series {
    pub(crate) label: String,
    /// The change in successful operations per second, in percent of the first measurement.
    pub(crate) throughput_percent: Vec<Option<DrawnEstimate>>,
    /// The change of the 99th percentile of response times, in percent of the first measurement.
    pub(crate) p99_percent: Vec<Option<DrawnEstimate>>,
}

/// Returns the changes that a panel shows.
type ChangeSelector = fn(&Series) -> &[Option<DrawnEstimate>];

/// A metric that has its own panel.
#[derive(Clone, Copy)]
struct Metric {
    axis_name: &'static str,
    /// The axis name in small panels.
    short_axis_name: &'static str,
    changes: ChangeSelector,
}

const METRICS: [Metric; 2] = [
    Metric {
        axis_name: "throughput change (%), higher is better",
        short_axis_name: "throughput change (%)",
        changes: |series| &series.throughput_percent,
    },
    Metric {
        axis_name: "p99 latency change (%), lower is better",
        short_axis_name: "p99 change (%)",
        changes: |series| &series.p99_percent,
    },
];

/// The height of a panel.
const HEIGHT: f64 = 190.0;

/// The height of a panel if the series need several legends.
const SMALL_HEIGHT: f64 = 130.0;

/// The maximum number of series. More would not fit on a few screens.
const MAX_TREND_SERIES: usize = 8 * MAX_LINES;

/// Draws the plot. A panel without any change is left out.
pub(crate) fn draw(input: &TrendPlot) -> Plot {
    let shown = &input.series[..input.series.len().min(MAX_TREND_SERIES)];
    let mut metrics = METRICS.to_vec();
    metrics.retain(|metric| points(shown, metric.changes).next().is_some());
    if metrics.is_empty() {
        metrics.push(METRICS[0]);
    }
    let scales: Vec<Scale> = metrics
        .iter()
        .map(|metric| y_scale(shown, metric.changes))
        .collect();
    let all_scales: Vec<&Scale> = scales.iter().collect();

    // Many series are split into groups, each with its own legend and small panels side by side.
    let is_small = shown.len() > MAX_LINES;
    let columns = if is_small { metrics.len() } else { 1 };
    let panel_height = if is_small { SMALL_HEIGHT } else { HEIGHT };
    let mut groups: Vec<&[Series]> = even_chunks(shown, MAX_LINES).collect();
    if groups.is_empty() {
        groups.push(&[]);
    }
    let styles = series_styles((0..MAX_LINES).map(Colour::Hue));
    let legend = |group: &&[Series]| {
        Legend::new(series_entries(
            group.iter().map(|series| &*series.label),
            &styles,
        ))
    };
    let legends: Vec<Legend> = groups.iter().map(legend).collect();
    let row_height = Y_NAME_HEIGHT + panel_height + X_TICKS_HEIGHT + 8.0;
    let rows = metrics.len() / columns;
    let group_height = |legend: &Legend| {
        legend.height + float(rows) * row_height - 4.0 + X_AXIS_HEIGHT - X_TICKS_HEIGHT
    };
    let canvas = Canvas::new(legends.iter().map(group_height).sum());
    let mut group_top = 0.0;
    for (group, legend) in groups.iter().zip(&legends) {
        legend.draw(&canvas, group_top + 2.0);
        for (index, (metric, y)) in metrics.iter().zip(&scales).enumerate() {
            let row = index / columns;
            let column = index % columns;
            let top = group_top + legend.height + Y_NAME_HEIGHT + 4.0 + float(row) * row_height;
            let edge = float(column) * WIDTH / float(columns);
            let end = float(column + 1) * WIDTH / float(columns);
            let frame = Frame::column(&all_scales, top, top + panel_height, edge, end);
            let x = x_scale(&input.measurements, frame.right - frame.left);
            let panel = Panel::new(&canvas, frame, x, y.clone());
            let (x_name, y_name) = if is_small {
                ("in time order", metric.short_axis_name)
            } else {
                ("measurements in time order", metric.axis_name)
            };
            let is_last_row = row + 1 == rows;
            let x_name = if is_last_row { Some(x_name) } else { None };
            panel.axes(x_name, y_name);
            for (index, (series, style)) in group.iter().zip(&styles).enumerate() {
                let changes = (metric.changes)(series);
                draw_series(&panel, &series.label, changes, *style, index, group.len());
            }
            if points(group, metric.changes).next().is_none() {
                panel.draw_no_data();
            }
        }
        group_top += group_height(legend);
    }
    let has_intervals = metrics
        .iter()
        .flat_map(|metric| points(shown, metric.changes))
        .any(|point| point.interval.is_some());
    let mut caption = vec!["Changes are relative to the first measurement.".to_owned()];
    if has_intervals {
        caption.push("Error bars are 95 % CIs.".to_owned());
    }
    if input.series.len() > MAX_TREND_SERIES {
        caption.push(format!(
            "The plot has the first {MAX_TREND_SERIES} of {} configurations.",
            input.series.len()
        ));
    }
    input.heading.plot(canvas, alt(input, shown), &caption)
}

/// Returns a vertical axis that covers all changes and their confidence intervals.
fn y_scale(series: &[Series], changes: ChangeSelector) -> Scale {
    let values = points(series, changes).flat_map(|point| {
        let (low, high) = point.interval.unwrap_or((point.value, point.value));
        [low, point.value, high]
    });
    Scale::linear(values, 5)
}

/// Returns the horizontal axis, with names if all of them fit, or else with letters.
fn x_scale(measurements: &[Measurement], pixels: f64) -> Scale {
    let positions: Vec<f64> = (0..measurements.len()).map(float).collect();
    let mut scale = Scale::with_ticks_at(&positions);
    let max_name_width = pixels / float(measurements.len().max(1)) - 8.0;
    let names_fit = measurements
        .iter()
        .all(|measurement| width(&measurement.name) <= max_name_width);
    for tick in &mut scale.ticks {
        let at = positions.iter().position(|position| *position >= tick.at);
        let measurement = at.and_then(|at| measurements.get(at));
        tick.label = measurement.map(|measurement| {
            if names_fit {
                measurement.name.clone()
            } else {
                measurement.letter.clone()
            }
        });
    }
    scale
}

/// Returns all changes that can be drawn.
fn points(series: &[Series], select: ChangeSelector) -> impl Iterator<Item = DrawnEstimate> {
    let changes = series.iter().flat_map(select);
    changes.filter_map(|change| (*change)?.finite())
}

fn draw_series(
    panel: &Panel,
    label: &str,
    changes: &[Option<DrawnEstimate>],
    style: SeriesStyle,
    index: usize,
    series_count: usize,
) {
    let paint = style.line;
    let positions = (0..changes.len()).map(float);
    let changes = positions.zip(changes.iter().map(|change| (*change)?.finite()));
    // Series are drawn next to each other, so that equal intervals do not overlap.
    let x_offset = (float(index) - (float(series_count) - 1.0) / 2.0) * 3.0;
    let at = |x: f64, y: f64| {
        let (x, y) = panel.at(x, y);
        (x + x_offset, y)
    };
    let values = changes.clone();
    let values = values.map(|(x, change)| (x, change.map(|change| change.value)));
    for segment in segments(values, 1.5) {
        let segment: Vec<(f64, f64)> = segment.into_iter().map(|(x, y)| at(x, y)).collect();
        panel.canvas.path(&segment, line(paint, 2.0));
    }
    for (x, change) in changes {
        let Some(change) = change else { continue };
        if let Some((low, high)) = change.interval {
            let thin = line(paint.solid(), 1.4);
            panel.canvas.path(&[at(x, low), at(x, high)], thin);
        }
        panel
            .canvas
            .marker(at(x, change.value), style.shape.filled(paint), 4.2);
        let tooltip = format!(
            "{label}: {} %",
            with_interval(change.value, change.interval)
        );
        panel.canvas.tooltip(at(x, change.value), tooltip);
    }
}

/// Describes the change in the last measurement, if it is known.
fn describe_last(changes: &[Option<DrawnEstimate>], name: &str) -> Option<String> {
    let last = changes.last().copied().flatten()?.finite()?;
    let sign = if last.value > 0.0 { "+" } else { "" };
    Some(format!("{name} {sign}{} %", three_digits(last.value)))
}

fn alt(input: &TrendPlot, shown: &[Series]) -> String {
    let describe = |series: &Series| {
        let changes = present([
            describe_last(&series.throughput_percent, "ops/s"),
            describe_last(&series.p99_percent, "p99"),
        ]);
        if changes.is_empty() {
            format!("{}: unknown", series.label)
        } else {
            format!("{}: {}", series.label, changes.join(", "))
        }
    };
    let described: Vec<String> = shown.iter().map(describe).collect();
    let (Some(first), Some(last)) = (input.measurements.first(), input.measurements.last()) else {
        return "Changes over several measurements: no data.".to_owned();
    };
    let left_out = not_drawn(input.series.len() - shown.len());
    format!(
        "Changes from {} to {}, over {} measurements. {}.{left_out}",
        first.name,
        last.name,
        input.measurements.len(),
        up_to(6, described)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(value: f64) -> Option<DrawnEstimate> {
        Some(DrawnEstimate {
            value,
            interval: Some((value - 2.0, value + 2.0)),
        })
    }

    fn input(name: &str, series: usize) -> TrendPlot {
        let measurement = |letter: &str| Measurement {
            name: format!("{name}{letter}"),
            letter: letter.to_owned(),
        };
        let workload = |index: usize| Series {
            label: format!("workload {index}"),
            throughput_percent: vec![change(0.0), None, change(-12.0), change(-11.0)],
            p99_percent: vec![change(0.0), change(4.0), change(30.0), change(f64::NAN)],
        };
        TrendPlot {
            heading: Heading {
                name: "trend".to_owned(),
                title: "Trend".to_owned(),
            },
            measurements: ["A", "B", "C", "D"].map(measurement).to_vec(),
            series: (0..series).map(workload).collect(),
        }
    }

    /// Returns all texts, and panics if the SVG is malformed or draws anything outside its bounds.
    fn texts(plot: &Plot) -> Vec<String> {
        let svg = plot.svg();
        let document = roxmltree::Document::parse(&svg).expect("it is well-formed");
        let numbers = |text: &str| -> Vec<f64> {
            let numbers = text.split([' ', ',']);
            numbers
                .map(|number| number.parse().expect("a number"))
                .collect()
        };
        let view = numbers(document.root_element().attribute("viewBox").expect("a box"));
        for node in document.descendants() {
            let points = node.attribute("points").map_or_default(numbers);
            for point in points.chunks(2) {
                let inside =
                    (0.0..=view[2]).contains(&point[0]) && (0.0..=view[3]).contains(&point[1]);
                assert!(inside, "{point:?} is outside {view:?}");
            }
        }
        let texts = document
            .descendants()
            .filter(|node| node.has_tag_name("text"));
        texts
            .filter_map(|node| node.text().map(str::to_owned))
            .collect()
    }

    #[test]
    fn measurements_have_names_if_these_fit() {
        let short = texts(&draw(&input("day ", 2)));
        assert!(short.contains(&"day C".to_owned()), "{short:?}");
        assert!(short.contains(&"−10".to_owned()), "{short:?}");
        let long = texts(&draw(&input("20261224T101950Z-full-", 2)));
        assert!(long.contains(&"C".to_owned()), "{long:?}");
    }

    #[test]
    fn every_input_can_be_drawn() {
        let many = draw(&input("", 12));
        let count = |needle: &str| {
            texts(&many)
                .iter()
                .filter(|text| text.contains(needle))
                .count()
        };
        assert_eq!(
            [count("workload "), count("change"), count("…")],
            [12, 4, 0]
        );
        assert!(many.alt.contains("ops/s −11.0 %"), "{}", many.alt);
        let mut open_loop = input("", 1);
        open_loop.series[0].throughput_percent = vec![None; 4];
        let names = |plot: &Plot| {
            let names = texts(plot)
                .into_iter()
                .filter(|text| text.contains("change"));
            names.collect::<Vec<String>>()
        };
        assert_eq!(names(&draw(&open_loop)), [METRICS[1].axis_name]);
        let empty = draw(&TrendPlot::default());
        assert_eq!(names(&empty), [METRICS[0].axis_name]);
        assert!(texts(&empty).contains(&"no data".to_owned()));
    }
}
