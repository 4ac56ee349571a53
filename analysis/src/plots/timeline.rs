//! Plots the throughput and the latency of runs over time, with its events.

use super::custom::{Custom, axis_name};
use super::legend::{MOST_SERIES, Symbol, of_series};
use super::panel::{FOOT, Frame, HEAD, NAMED_FOOT, Panel, Runs, runs, values};
use super::scale::Scale;
pub(crate) use super::stack::SECONDS;
use super::style::{Look, Marker, Paint, looks};
use super::text::{float, list, not_drawn, sane, three_digits};
use super::time::{COARSE, FINE, Marks, describe_rates, extent, greatest, in_buckets, rate};
use super::{Colour, Heading, Latency, Mark, MarkKind, Plot};
use crate::number::all_digits;

/// The height of a panel, in pixels.
const HEIGHT: f64 = 170.0;

/// The room between two panels, for the ticks of one and the name of the next.
const PANEL_GAP: f64 = FOOT + HEAD + 8.0;

/// A segment may begin this long before a fault: the resolution of the throughput.
const UNSEEN_S: f64 = 0.1;

/// The data for the plot of a run over time.
#[derive(Clone, Debug, Default)]
pub(crate) struct TimelinePlot {
    pub(crate) heading: Heading,
    /// One series per operation. Only the first ten are drawn.
    pub(crate) series: Vec<Series>,
    pub(crate) marks: Vec<Mark>,
}

#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub(crate) label: String,
    pub(crate) colour: Colour,
    /// The line has a gap where a second is missing.
    pub(crate) seconds: Vec<Second>,
    /// The time of each tenth of a second, and its successful operations per second. If there are
    /// any, they are drawn instead of those of seconds.
    pub(crate) tenths: Vec<(f64, f64)>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Second {
    /// Seconds since the measurement began.
    pub(crate) at_s: f64,
    /// Successful operations per second.
    pub(crate) ops_per_s: Option<f64>,
    /// The median response time.
    pub(crate) p50: Latency,
    /// The 99th percentile of response times.
    pub(crate) p99: Latency,
}

/// What a panel shows.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Quantity {
    Throughput,
    P50,
    P99,
}

/// The panels of a plot, from the top, and the names of their axes.
pub(crate) struct Axes {
    pub(crate) x: String,
    pub(crate) panels: Vec<(Quantity, String)>,
}

/// The curves of a panel, one for each series.
pub(crate) struct Curves {
    pub(crate) lines: Vec<Runs>,
    /// The times at which a percentile is beyond the timeout.
    pub(crate) beyond_s: Vec<Vec<f64>>,
    unit: &'static str,
}

impl TimelinePlot {
    fn shown(&self) -> &[Series] {
        &self.series[..self.series.len().min(MOST_SERIES)]
    }

    /// Returns how many seconds one point represents, and the end of the last point.
    fn extent(&self) -> (f64, f64) {
        let seconds = self.shown().iter().flat_map(|series| &series.seconds);
        extent(seconds.map(|second| second.at_s))
    }

    pub(crate) fn curves(&self, quantity: Quantity) -> Curves {
        let (length, _) = self.extent();
        let curve = |series| match quantity {
            Quantity::Throughput => (throughput(series, length), Vec::new()),
            Quantity::P50 => latency(series, length, |second| second.p50),
            Quantity::P99 => latency(series, length, |second| second.p99),
        };
        let (lines, beyond_s): (Vec<Runs>, _) = self.shown().iter().map(curve).unzip();
        Curves {
            lines: split_at_faults(&lines, &self.marks),
            beyond_s,
            unit: if quantity == Quantity::Throughput {
                "ops/s"
            } else {
                "ms"
            },
        }
    }
}

impl Curves {
    fn has_timeouts(&self) -> bool {
        self.beyond_s.iter().any(|times| !times.is_empty())
    }

    fn draw(&self, panel: &Panel, series: &[Series], looks: &[Look]) {
        // A panel with marks for timeouts is not empty.
        if !self.has_timeouts() || values(&self.lines).next().is_some() {
            panel.lines(
                &self.lines,
                looks,
                |nth| &series[nth].label,
                ["s", self.unit],
            );
        }
        let mut taken = Vec::new();
        for (times_s, look) in self.beyond_s.iter().zip(looks) {
            draw_beyond_timeout(panel, times_s, look.line, &mut taken);
        }
    }
}

/// Plots the throughput above the p99.
pub(crate) fn draw(input: &TimelinePlot) -> Plot {
    let axes = Axes {
        x: SECONDS.to_owned(),
        panels: vec![
            (
                Quantity::Throughput,
                "throughput (successful ops/s)".to_owned(),
            ),
            (Quantity::P99, "p99 latency (ms)".to_owned()),
        ],
    };
    draw_custom(input, &axes, &Custom::default())
}

pub(crate) fn draw_custom(input: &TimelinePlot, axes: &Axes, custom: &Custom) -> Plot {
    let mut curves = Vec::new();
    let mut scales = Vec::new();
    for (quantity, _) in &axes.panels {
        let own = input.curves(*quantity);
        // The throughput is 0 during an outage, so its axis is always linear.
        let is_log = *quantity != Quantity::Throughput && custom.log.is_none_or(|[_, y]| y);
        scales.push(if is_log {
            Scale::log(values(&own.lines))
        } else {
            Scale::linear(values(&own.lines), 4)
        });
        curves.push(own);
    }
    let looks = looks(input.shown().iter().map(|series| series.colour));
    let mut entries = of_series(input.series.iter().map(|series| &*series.label), &looks);
    let has_timeouts = curves.iter().any(Curves::has_timeouts);
    if has_timeouts {
        entries.push((Symbol::beyond_timeout(), "at the top: >timeout".to_owned()));
    }
    let header = custom.header(entries);

    let (length, end_s) = input.extent();
    let x = Scale::seconds(end_s, 6);
    let sides = Frame::column(
        &scales.iter().collect::<Vec<_>>(),
        0.0,
        0.0,
        0.0,
        header.width,
    );
    let across = |at_s: f64| sides.left + x.place(at_s) * (sides.right - sides.left);
    let marks = Marks::new(&input.marks, across, x.high(), header.width);
    let head = header.height() + HEAD + 4.0;
    let count = scales.len();
    let taken = head + marks.height + float(count - 1) * PANEL_GAP + NAMED_FOOT;
    let height = custom.panel_height(taken, count).unwrap_or(HEIGHT);
    let canvas = header.canvas(taken + float(count) * height);

    let mut panels = Vec::new();
    for (nth, y) in scales.into_iter().enumerate() {
        let top = head + marks.height + float(nth) * (height + PANEL_GAP);
        let frame = Frame {
            top,
            bottom: top + height,
            ..sides
        };
        let y_name = axis_name(&axes.panels[nth].1, &y, header.width - 4.0);
        let x_name = (nth + 1 == count).then_some(axes.x.as_str());
        let panel = Panel::new(&canvas, frame, x.clone(), y);
        panel.axes_below(if nth == 0 { head } else { top }, x_name, &y_name);
        panels.push(panel);
    }
    marks.draw(&canvas, &panels.iter().collect::<Vec<_>>());
    for (own, panel) in curves.iter().zip(&panels) {
        own.draw(panel, input.shown(), &looks);
    }

    let caption = caption(input, &marks, length, has_timeouts);
    let alt = if custom.is_standalone {
        format!("{}.{}", input.heading.title, marks.alt())
    } else {
        alt(input.shown(), input.series.len(), &marks)
    };
    input
        .heading
        .plot_drawing(custom.finish(canvas), alt, &caption)
}

/// Leaves out each segment that crosses a fault, because it would rise or fall before the fault.
fn split_at_faults(lines: &[Runs], marks: &[Mark]) -> Vec<Runs> {
    let is_joined = |from: &(f64, f64), to: &(f64, f64)| {
        let mut faults = marks.iter().filter(|mark| mark.kind == MarkKind::Fault);
        !faults.any(|fault| (from.0 + UNSEEN_S..to.0).contains(&fault.at_s))
    };
    let split = |runs: &Runs| {
        let parts = runs.iter().flat_map(|run| run.chunk_by(is_joined));
        parts.map(<[_]>::to_vec).collect()
    };
    lines.iter().map(split).collect()
}

/// Marks the times at which p99 is beyond the timeout. `taken` has the places of earlier series.
fn draw_beyond_timeout(panel: &Panel, beyond_s: &[f64], paint: Paint, taken: &mut Vec<f64>) {
    let mut own = Vec::new();
    for at_s in beyond_s {
        let x = panel.at(*at_s, 1.0).0;
        // Markers of different series at the same time are drawn below each other.
        let overlapping = |other: &&f64| (**other - x).abs() < 9.0;
        let row = taken.iter().filter(overlapping).count();
        own.push(x);
        let down = float(row.min(9)) * 12.0;
        let place = (x, panel.frame.top + 7.0 + down);
        panel.canvas.marker(place, Marker::Up, paint, true, 5.0);
    }
    taken.append(&mut own);
}

fn caption(input: &TimelinePlot, marks: &Marks, length: f64, beyond: bool) -> Vec<String> {
    let mut shown = input.series.iter().take(MOST_SERIES);
    let fine = shown.any(|series| !series.tenths.is_empty());
    let mut caption = vec![if length > 1.0 {
        format!(
            "Each point covers the preceding {} s: mean throughput, and the worst 1 s p99.",
            all_digits(length)
        )
    } else if fine {
        "Each p99 point covers the preceding second.".to_owned()
    } else {
        "Each point covers the preceding second.".to_owned()
    }];
    if fine {
        caption.push(FINE.to_owned());
    } else if !input.marks.is_empty() {
        caption.push(COARSE.to_owned());
    }
    caption.extend(marks.caption());
    if beyond {
        caption.push(
            "△: the p99 exceeds the timeout, because too many operations did not succeed."
                .to_owned(),
        );
    }
    caption
}

fn throughput(series: &Series, length: f64) -> Runs {
    let seconds = series.seconds.iter().map(|it| (it.at_s, it.ops_per_s));
    rate(seconds, &series.tenths, length)
}

/// Returns the curve of a percentile, and the ends of buckets in which it is beyond the timeout.
fn latency(series: &Series, length: f64, percentile: fn(&Second) -> Latency) -> (Runs, Vec<f64>) {
    let buckets = |value: fn(Latency) -> Option<f64>| {
        let seconds = series.seconds.iter();
        let points = seconds.map(|second| (second.at_s, value(percentile(second))));
        in_buckets(points, length, greatest)
    };
    let beyond_s: Vec<f64> = buckets(|latency| (latency == Latency::BeyondTimeout).then_some(1.0))
        .into_iter()
        .filter_map(|(at_s, any)| any.map(|_| at_s))
        .collect();
    // In a bucket with a timeout, the largest known value is not the worst one.
    let mut known = buckets(Latency::ms);
    known.retain(|(at_s, _)| !beyond_s.contains(at_s));
    (runs(known.into_iter(), length * 1.5), beyond_s)
}

fn alt(shown: &[Series], all: usize, marks: &Marks) -> String {
    let describe = |series: &Series| {
        let seconds = series.seconds.iter();
        let seconds = seconds.filter_map(|second| sane(second.ops_per_s?));
        let tenths = series.tenths.iter().filter_map(|tenth| sane(tenth.1));
        let ops: Vec<f64> = match series.tenths.as_slice() {
            [] => seconds.collect(),
            _ => tenths.collect(),
        };
        let p99 = series.seconds.iter().filter_map(|second| second.p99.ms());
        let Some(rates) = describe_rates(&ops) else {
            return format!("{}: no throughput data", series.label);
        };
        let worst = match p99.reduce(f64::max) {
            Some(ms) => format!("worst 1 s p99 {} ms", three_digits(ms)),
            None => "no p99 data".to_owned(),
        };
        format!("{}: {rates}, {worst}", series.label)
    };
    let described: Vec<String> = shown.iter().map(describe).collect();
    if described.is_empty() {
        return format!("Throughput and p99 over time: no data.{}", marks.alt());
    }
    let left_out = not_drawn(all - shown.len());
    let (described, marks) = (list(&described, 6), marks.alt());
    format!("Throughput and p99 during a run. {described}.{marks}{left_out}")
}
