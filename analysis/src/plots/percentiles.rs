//! Plots latency by percentile. As in HdrHistogram's plots, the step from 90 % to 99 % is as wide
//! as that from 99 % to 99.9 %.

use super::canvas::Canvas;
use super::legend::{Legend, Symbol, series_entries};
use super::panel::{Frame, Panel, X_AXIS_HEIGHT, Y_NAME_HEIGHT, segments};
use super::scale::{NAMED_QUANTILES, Scale};
use super::style::{Marker, SeriesStyle, series_styles};
use super::text::{finite, labelled, three_digits};
use super::{Colour, Heading, Plot};
use crate::number::all_digits;
use crate::prose::{text_if, up_to};

/// The data of a plot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Percentiles {
    pub(crate) heading: Heading,
    /// The series of each panel. Panels are below each other, with equal axes and their own
    /// legends.
    pub(crate) panels: Vec<Vec<Series>>,
}

/// The latencies of one configuration.
#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub(crate) label: String,
    pub(crate) colour: Colour,
    /// Quantiles of all scheduled operations, from 0 to below 1 and in any order, each with its
    /// latency in milliseconds. Unknown percentiles have no point.
    pub(crate) points: Vec<(f64, f64)>,
    /// Whether there are operations beyond the last point. They have no latency and count as slower
    /// than the timeout.
    pub(crate) beyond_timeout: bool,
}

/// The distance between two panels, in pixels.
const GAP: f64 = 16.0;

/// Draws the plot.
pub(crate) fn draw(input: &Percentiles) -> Plot {
    let placeholder = [Vec::new()];
    let panels = match &input.panels[..] {
        [] => &placeholder[..],
        panels => panels,
    };
    let all_series: Vec<&Series> = panels.iter().flatten().collect();
    let lines: Vec<Vec<(f64, f64)>> = all_series.iter().copied().map(drawable_points).collect();
    let ends = lines.iter().filter_map(|line| line.last());
    let x = Scale::nines(ends.map(|&(quantile, _)| quantile).fold(0.0, f64::max));
    let y = Scale::log(lines.iter().flatten().map(|&(_, ms)| ms));

    let panel_height = if panels.len() > 1 { 190.0 } else { 270.0 };
    let legends: Vec<Legend> = panels.iter().map(|series| legend(series)).collect();
    let height =
        |legend: &Legend| legend.height + Y_NAME_HEIGHT + 4.0 + panel_height + X_AXIS_HEIGHT;
    let height_with_gaps: f64 = legends.iter().map(|legend| height(legend) + GAP).sum();
    let canvas = Canvas::new(height_with_gaps - GAP);
    let mut top = 0.0;
    let mut remaining_lines = &lines[..];
    for (series, legend) in panels.iter().zip(&legends) {
        legend.draw(&canvas, top + 2.0);
        let bottom = top + height(legend) - X_AXIS_HEIGHT;
        let frame = Frame::full_width(&[&y], bottom - panel_height, bottom);
        let (panel_lines, rest) = remaining_lines.split_at(series.len());
        remaining_lines = rest;
        let panel = Panel::new(&canvas, frame, x.clone(), y.clone());
        draw_panel(&panel, series, panel_lines);
        top += height(legend) + GAP;
    }
    let has_timeouts = all_series.iter().any(|series| series.beyond_timeout);
    input
        .heading
        .plot(canvas, alt(&all_series, &lines), &caption(has_timeouts))
}

fn panel_styles(series: &[Series]) -> Vec<SeriesStyle> {
    series_styles(series.iter().map(|series| series.colour))
}

fn legend(series: &[Series]) -> Legend {
    let labels = series.iter().map(|series| &*series.label);
    let mut entries = series_entries(labels, &panel_styles(series));
    if series.iter().any(|series| series.beyond_timeout) {
        entries.push((
            Symbol::beyond_timeout(),
            "higher percentiles >timeout".to_owned(),
        ));
    }
    Legend::new(entries)
}

fn draw_panel(panel: &Panel, series: &[Series], lines: &[Vec<(f64, f64)>]) {
    let y_name = "latency (ms), log scale";
    panel.axes(Some("percentile"), y_name);
    for ((line, style), series) in lines.iter().zip(panel_styles(series)).zip(series) {
        panel.curve(&[downsample(line, panel)], style.line, 2.2);
        for quantile in NAMED_QUANTILES {
            if let Some(ms) = value_at(line, quantile, &panel.x) {
                let at_point = panel.at(quantile, ms);
                panel
                    .canvas
                    .marker(at_point, style.shape.filled(style.line), 4.4);
                // The line is interpolated, but the tooltip must agree with the tables.
                let text = describe_quantile(line, quantile).unwrap_or_default();
                panel
                    .canvas
                    .tooltip(at_point, labelled(&series.label, &text));
            }
        }
        if series.beyond_timeout
            && let Some((quantile, ms)) = line.last()
        {
            let end = panel.at(*quantile, *ms);
            panel.canvas.marker(end, Marker::Up.hollow(style.line), 6.5);
        }
    }
    if lines.iter().all(Vec::is_empty) {
        panel.draw_no_data();
    }
}

fn caption(has_timeouts: bool) -> Vec<String> {
    let mut caption = vec![
        "Percentiles cover all scheduled operations. The x axis expands the tail: p90, p99 and p99.9 \
         are evenly spaced."
            .to_owned(),
    ];
    if has_timeouts {
        caption.push(
            "△: beyond this percentile operations failed, have an unknown outcome or never \
             finished, and count as slower than the timeout."
                .to_owned(),
        );
    }
    caption
}

fn drawable_points(series: &Series) -> Vec<(f64, f64)> {
    let points = series.points.iter().copied();
    let points = points.filter(|(quantile, _)| (0.0..1.0).contains(quantile));
    let points = points.filter_map(|(quantile, ms)| Some((quantile, Some(finite(ms)?))));
    // This sorts the points. They are one line without gaps.
    segments(points, f64::INFINITY).concat()
}

/// Keeps only the first and the last point in each column that is half a pixel wide. For a line
/// that never falls, these are also the column's lowest and highest points, which is enough to draw
/// it (Jugel et al., "M4: A Visualization-Oriented Time Series Data Aggregation", VLDB 2014).
fn downsample(line: &[(f64, f64)], panel: &Panel) -> Vec<(f64, f64)> {
    let column = |&point: &(f64, f64)| ((panel.pixel_x(point.0) * 2.0) as i64, point);
    let line: Vec<_> = line.iter().map(column).collect();
    let mut kept = Vec::new();
    for points in line.chunk_by(|(one, _), (other, _)| one == other) {
        kept.push(points[0].1);
        if let [_, .., (_, last)] = points {
            kept.push(*last);
        }
    }
    kept
}

/// Returns the value of a drawn line at a quantile; `None` beyond its ends.
fn value_at(line: &[(f64, f64)], quantile: f64, x: &Scale) -> Option<f64> {
    let after = line.partition_point(|&(point_quantile, _)| point_quantile < quantile);
    let (right, right_ms) = *line.get(after)?;
    if right <= quantile {
        // The line has a point here.
        return Some(right_ms);
    }
    let (left, left_ms) = *line.get(after.checked_sub(1)?)?;
    let from = x.fraction_at(left);
    let to = x.fraction_at(right);
    let here = x.fraction_at(quantile);
    let fraction = if to > from {
        (here - from) / (to - from)
    } else {
        1.0
    };
    // Interpolate logarithmically, because the axis is logarithmic.
    let left_ms = left_ms.max(1e-9);
    let right_ms = right_ms.max(1e-9);
    Some(left_ms * (right_ms / left_ms).powf(fraction))
}

/// Gives the latency of the first point at or above `quantile`: `p99 4.02 ms`.
fn describe_quantile(line: &[(f64, f64)], quantile: f64) -> Option<String> {
    let &(_, ms) = line.get(line.partition_point(|&(at, _)| at < quantile))?;
    Some(format!(
        "p{} {} ms",
        all_digits(quantile * 100.0),
        three_digits(ms)
    ))
}

fn describe_series(series: &Series, line: &[(f64, f64)]) -> String {
    let describe = |quantile| describe_quantile(line, quantile);
    let described: Vec<String> = [0.5, 0.99, 0.999]
        .into_iter()
        .filter_map(describe)
        .collect();
    let described = if described.is_empty() {
        "no percentiles".to_owned()
    } else {
        described.join(", ")
    };
    let end = text_if(series.beyond_timeout, ", then beyond the timeout");
    format!("{}: {described}{end}", series.label)
}

fn alt(shown: &[&Series], lines: &[Vec<(f64, f64)>]) -> String {
    if lines.iter().all(Vec::is_empty) {
        return "Latency by percentile: no data.".to_owned();
    }
    let described: Vec<String> = shown
        .iter()
        .zip(lines)
        .map(|(series, line)| describe_series(series, line))
        .collect();
    format!(
        "Latency by percentile, with a line for each configuration. {}.",
        up_to(6, described)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markers_lie_on_the_drawn_line() {
        let x = Scale::nines(0.999);
        let line = [(0.9, 1.0), (0.999, 100.0)];
        assert!((value_at(&line, 0.99, &x).unwrap() - 10.0).abs() < 1e-9);
        assert_eq!(value_at(&line, 0.5, &x), None);
        assert_eq!(value_at(&line, 0.9999, &x), None);
    }
}
