//! Plots the throughput and p99 of a run over time, with its events.

use super::legend::{Legend, MOST_SERIES, Symbol, of_series};
use super::panel::{Frame, HEAD, Panel, Runs, runs, values};
use super::scale::Scale;
use super::stack::Stack;
use super::style::{Marker, Paint, looks};
use super::text::{float, list, not_drawn, sane, three_digits};
use super::time::{COARSE, FINE, Marks, describe_rates, extent, greatest, in_buckets, rate};
use super::{Colour, Heading, Latency, Mark, MarkKind, Plot};
use crate::number::all_digits;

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
    /// The 99th percentile of response times.
    pub(crate) p99: Latency,
}

/// Draws the plot.
pub(crate) fn draw(input: &TimelinePlot) -> Plot {
    let shown = &input.series[..input.series.len().min(MOST_SERIES)];
    let seconds = shown.iter().flat_map(|series| &series.seconds);
    let (length, end_s) = extent(seconds.map(|second| second.at_s));
    let ops: Vec<Runs> = shown.iter().map(|it| throughput(it, length)).collect();
    let (p99, beyond_s): (Vec<Runs>, Vec<_>) = shown.iter().map(|it| p99(it, length)).unzip();
    let [ops, p99] = [ops, p99].map(|lines| split_at_faults(&lines, &input.marks));
    let scales = [Scale::linear(values(&ops), 4), Scale::log(values(&p99))];

    let looks = looks(shown.iter().map(|series| series.colour));
    let mut entries = of_series(input.series.iter().map(|series| &*series.label), &looks);
    let beyond = beyond_s.iter().any(|times| !times.is_empty());
    if beyond {
        entries.push((Symbol::beyond_timeout(), "p99 >timeout".to_owned()));
    }
    let sides = Frame::beside(&scales.each_ref(), 0.0, 0.0);
    let legend = Legend::new(entries);
    let stack = Stack::new(&legend, sides, [170.0, HEAD, 170.0], end_s, &input.marks);
    let panels = stack.panels(scales);
    let names = [
        "throughput (successful ops/s)",
        "p99 latency (ms), log scale",
    ];
    stack.axes(&panels, names);
    let [upper, lower] = panels;
    let label = |nth: usize| shown[nth].label.as_str();
    upper.lines(&ops, &looks, label, ["s", "ops/s"]);
    // A panel with marks for timeouts is not empty.
    if !beyond || values(&p99).next().is_some() {
        lower.lines(&p99, &looks, label, ["s", "ms"]);
    }
    let mut taken: Vec<f64> = Vec::new();
    for (times_s, look) in beyond_s.iter().zip(&looks) {
        draw_beyond_timeout(&lower, times_s, look.line, &mut taken);
    }

    let caption = caption(input, &stack.marks, length, beyond);
    let alt = alt(shown, input.series.len(), &stack.marks);
    input.heading.plot(stack.canvas, alt, &caption)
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

/// Returns the curve, and the ends of buckets in which p99 is beyond the timeout.
fn p99(series: &Series, length: f64) -> (Runs, Vec<f64>) {
    let values = |of: fn(&Second) -> Option<f64>| {
        let seconds = series.seconds.iter();
        seconds.map(move |second| (second.at_s, of(second)))
    };
    let p99 = in_buckets(values(|second| second.p99.ms()), length, greatest);
    let beyond = values(|second| (second.p99 == Latency::BeyondTimeout).then_some(1.0));
    let beyond_s: Vec<f64> = in_buckets(beyond, length, greatest)
        .into_iter()
        .filter_map(|(at_s, any)| any.map(|_| at_s))
        .collect();
    // In a bucket with a timeout, the largest known value is not the worst one.
    let p99 = p99.into_iter();
    let p99 = p99.map(|(at_s, ms)| (at_s, ms.filter(|_| !beyond_s.contains(&at_s))));
    (runs(p99, length * 1.5), beyond_s)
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
