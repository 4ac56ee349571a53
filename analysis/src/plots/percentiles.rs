//! Plots latency by percentile. As in HdrHistogram's plots, the way from 90 % to 99 % is as wide as
//! that from 99 % to 99.9 %.

use super::canvas::Canvas;
use super::legend::{Legend, Symbol, of_series};
use super::panel::{Frame, HEAD, NAMED_FOOT, Panel, runs};
use super::scale::Scale;
use super::style::{Look, Marker, looks};
use super::text::{labelled, list, sane, three_digits};
use super::{Colour, Heading, Plot};
use crate::lists::{present, text_if};

/// The data of a plot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Percentiles {
    pub(crate) heading: Heading,
    /// The series of each panel. Panels are below each other, with equal axes and their own legends.
    pub(crate) panels: Vec<Vec<Series>>,
}

/// The latencies of one configuration.
#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub(crate) label: String,
    pub(crate) colour: Colour,
    /// Quantiles from 0 to below 1, in any order, each with the milliseconds within which that
    /// fraction of all due operations was answered. Unknown percentiles have no point.
    pub(crate) points: Vec<(f64, f64)>,
    /// Whether there are operations beyond the last point. They have no latency and count as slower
    /// than the timeout.
    pub(crate) beyond_timeout: bool,
}

/// The quantiles with markers, and their names.
const MARKED: [(f64, &str); 7] = [
    (0.5, "p50"),
    (0.9, "p90"),
    (0.99, "p99"),
    (0.999, "p99.9"),
    (0.9999, "p99.99"),
    (0.99999, "p99.999"),
    (0.999_999, "p99.9999"),
];

/// The distance between two panels, in pixels.
const GAP: f64 = 16.0;

/// Draws the plot.
pub(crate) fn draw(input: &Percentiles) -> Plot {
    let nothing = [Vec::new()];
    let panels = match &input.panels[..] {
        [] => &nothing[..],
        some => some,
    };
    let all: Vec<&Series> = panels.iter().flatten().collect();
    let lines: Vec<Vec<(f64, f64)>> = all.iter().copied().map(line).collect();
    let ends = lines.iter().filter_map(|line| line.last());
    let x = Scale::nines(ends.map(|end| end.0).fold(0.0, f64::max));
    let y = Scale::log(lines.iter().flatten().map(|point| point.1));

    let high = if panels.len() > 1 { 190.0 } else { 270.0 };
    let legends: Vec<Legend> = panels.iter().map(|series| legend(series)).collect();
    let height = |legend: &Legend| legend.height + HEAD + 4.0 + high + NAMED_FOOT;
    let canvas = Canvas::new(legends.iter().map(|it| height(it) + GAP).sum::<f64>() - GAP);
    let (mut above, mut rest) = (0.0, &lines[..]);
    for (series, legend) in panels.iter().zip(&legends) {
        legend.draw(&canvas, above + 2.0);
        let bottom = above + height(legend) - NAMED_FOOT;
        let frame = Frame::beside(&[&y], bottom - high, bottom);
        let own;
        (own, rest) = rest.split_at(series.len());
        let panel = Panel::new(&canvas, frame, x.clone(), y.clone());
        draw_panel(&panel, series, own);
        above += height(legend) + GAP;
    }
    let beyond = all.iter().any(|series| series.beyond_timeout);
    input
        .heading
        .plot(canvas, alt(&all, &lines), &caption(beyond))
}

fn looks_of(series: &[Series]) -> Vec<Look> {
    looks(series.iter().map(|series| series.colour))
}

fn legend(series: &[Series]) -> Legend {
    let labels = series.iter().map(|series| &*series.label);
    let mut entries = of_series(labels, &looks_of(series));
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
    for ((line, look), series) in lines.iter().zip(looks_of(series)).zip(series) {
        panel.curve(&[thin(line, panel)], look.line, 2.2);
        for (quantile, name) in MARKED {
            if let Some(ms) = value_at(line, quantile, &panel.x) {
                let at_point = panel.at(quantile, ms);
                panel
                    .canvas
                    .marker(at_point, look.shape, look.line, false, 4.4);
                // The line slopes between its points, and the tables have the next point's value.
                let ms = three_digits(at_least(line, quantile).unwrap_or(ms));
                let tip = labelled(&series.label, &format!("{name} {ms} ms"));
                panel.canvas.tip(at_point, tip);
            }
        }
        if let (Some((quantile, ms)), true) = (line.last(), series.beyond_timeout) {
            let end = panel.at(*quantile, *ms);
            panel.canvas.marker(end, Marker::Up, look.line, true, 6.5);
        }
    }
    if lines.iter().all(Vec::is_empty) {
        panel.empty();
    }
}

fn caption(beyond: bool) -> Vec<String> {
    let mut caption = vec![
        "Percentiles cover all scheduled operations. The x axis expands the tail: p90, p99 and p99.9 \
         are evenly spaced."
            .to_owned(),
    ];
    if beyond {
        caption.push(
            "△: beyond this percentile operations failed, have an unknown outcome or never \
             finished, and count as slower than the timeout."
                .to_owned(),
        );
    }
    caption
}

/// Returns the points that can be drawn.
fn line(series: &Series) -> Vec<(f64, f64)> {
    let points = series.points.iter().copied();
    let points = points.filter(|(quantile, _)| (0.0..1.0).contains(quantile));
    let points = points.filter_map(|(quantile, ms)| Some((quantile, Some(sane(ms)?))));
    // This sorts the points. They are one line without gaps.
    runs(points, f64::INFINITY).concat()
}

/// Keeps only the first and the last point in each column that is half a pixel wide. For a line that
/// never falls, these are also the column's lowest and highest points, which is enough to draw it
/// (Jugel et al., "M4: A Visualization-Oriented Time Series Data Aggregation", VLDB 2014).
fn thin(line: &[(f64, f64)], panel: &Panel) -> Vec<(f64, f64)> {
    let column = |point: &(f64, f64)| (panel.at(point.0, point.1).0 * 2.0) as i64;
    let columns = line.chunk_by(|one, other| column(one) == column(other));
    columns
        .flat_map(|column| {
            let last = (column.len() > 1).then(|| column[column.len() - 1]);
            std::iter::once(column[0]).chain(last)
        })
        .collect()
}

/// Returns the value of a drawn line at a quantile; `None` beyond its ends.
fn value_at(line: &[(f64, f64)], quantile: f64, x: &Scale) -> Option<f64> {
    let after = line.partition_point(|point| point.0 < quantile);
    let (right, right_ms) = *line.get(after)?;
    if right <= quantile {
        // The line has a point here.
        return Some(right_ms);
    }
    let (left, left_ms) = *line.get(after.checked_sub(1)?)?;
    let (from, to, here) = (x.place(left), x.place(right), x.place(quantile));
    let share = if to > from {
        (here - from) / (to - from)
    } else {
        1.0
    };
    // Interpolate logarithmically, because the axis is logarithmic.
    let (left_ms, right_ms) = (left_ms.max(1e-9), right_ms.max(1e-9));
    Some(left_ms * (right_ms / left_ms).powf(share))
}

/// Returns the shortest known time within which at least this fraction was answered.
fn at_least(line: &[(f64, f64)], quantile: f64) -> Option<f64> {
    line.get(line.partition_point(|point| point.0 < quantile))
        .map(|point| point.1)
}

fn alt(shown: &[&Series], lines: &[Vec<(f64, f64)>]) -> String {
    if lines.iter().all(Vec::is_empty) {
        return "Latency by percentile: no data.".to_owned();
    }
    let describe = |(series, line): (&&Series, &Vec<(f64, f64)>)| {
        let at = |name: &str, quantile| {
            at_least(line, quantile).map(|ms| format!("{name} {} ms", three_digits(ms)))
        };
        let described = present([at("p50", 0.5), at("p99", 0.99), at("p99.9", 0.999)]);
        let described = if described.is_empty() {
            "no percentiles".to_owned()
        } else {
            described.join(", ")
        };
        let end = text_if(series.beyond_timeout, ", then beyond the timeout");
        format!("{}: {described}{end}", series.label)
    };
    let described: Vec<String> = shown.iter().zip(lines).map(describe).collect();
    format!(
        "Latency by percentile, with a line for each configuration. {}.",
        list(&described, 6)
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
