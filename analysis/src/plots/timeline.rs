//! Plots the throughput and the latency of runs over time, with their events.

use super::custom::{Custom, axis_name};
use super::legend::{MAX_SERIES, Symbol, series_entries};
use super::panel::{Frame, Panel, Segments, segments, values};
use super::scale::Scale;
pub(crate) use super::stack::SECONDS;
use super::stack::Stack;
use super::style::{Marker, Paint, SeriesStyle, series_styles};
use super::text::{float, not_drawn, three_digits};
use super::time::{
    Marks, SECONDS_CAPTION, TENTHS_CAPTION, TimeAxis, describe_rates, in_buckets, maximum,
    rate_curve,
};
use super::{Colour, Drawing, Heading, Latency, Mark, MarkKind, Plot};
use crate::number::all_digits;
use crate::prose::{capitalized, text_if, up_to};

/// The height of a panel, in pixels.
const HEIGHT: f64 = 170.0;

/// A segment may begin this long before a fault: the resolution of the throughput.
const RESOLUTION_S: f64 = 0.1;

/// Says why a curve of a percentile lacks points.
pub(crate) const OUTAGE_NOTE: &str = "A percentile is left out where an outage has already lasted longer than its value, \
    because it omits the operations that are still waiting.";

/// Says why a curve has a gap although no point is missing.
pub(crate) const BREAK_NOTE: &str = "a line may break at an event";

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
    /// The start and the ops/s of each 100 ms bin. If there are any bins, they replace the
    /// throughput of `seconds`.
    pub(crate) tenths: Vec<(f64, f64)>,
    pub(crate) outages: Vec<Outage>,
}

/// A time in which no write succeeded, in seconds since the measurement began.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Outage {
    pub(crate) start_s: f64,
    /// It is at most the end of the run.
    pub(crate) end_s: f64,
    /// Whether the outage was still running when the run ended.
    pub(crate) outlasts_run: bool,
}

impl Outage {
    /// Whether the outage is running at `at_s`, and has lasted longer than a latency of `ms`. The
    /// last point of a curve may lie beyond the end of the run.
    fn exceeds(&self, at_s: f64, ms: f64) -> bool {
        let is_running = at_s <= self.end_s || self.outlasts_run;
        is_running && (at_s.min(self.end_s) - self.start_s) * 1e3 > ms
    }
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
    /// The longest response time.
    pub(crate) max: Latency,
}

/// What a panel shows.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Quantity {
    Throughput,
    P50,
    P99,
    Max,
}

/// The panels of a plot, from the top, and the names of their axes.
pub(crate) struct Axes {
    pub(crate) x: String,
    pub(crate) panels: Vec<(Quantity, String)>,
}

/// The curves of a panel, one for each series.
#[derive(Default)]
pub(crate) struct Curves {
    pub(crate) lines: Vec<Segments>,
    /// The times at which a percentile is beyond the timeout.
    pub(crate) timeouts_s: Vec<Vec<f64>>,
    /// Whether [`OUTAGE_NOTE`] applies.
    pub(crate) omits_outage: bool,
    /// Whether [`BREAK_NOTE`] applies.
    pub(crate) breaks_at_event: bool,
    unit: &'static str,
}

impl TimelinePlot {
    fn shown(&self) -> &[Series] {
        &self.series[..self.series.len().min(MAX_SERIES)]
    }

    fn time_axis(&self) -> TimeAxis {
        let seconds = self.shown().iter().flat_map(|series| &series.seconds);
        TimeAxis::covering(seconds.map(|second| second.at_s))
    }

    /// Leaves the panel of the p99 out of what [`draw`] shows.
    pub(crate) fn remove_p99(&mut self) {
        for second in self
            .series
            .iter_mut()
            .flat_map(|series| &mut series.seconds)
        {
            second.p99 = Latency::Unknown;
        }
    }

    pub(crate) fn curves(&self, quantity: Quantity) -> Curves {
        let bucket_s = self.time_axis().bucket_s;
        let mut curves = Curves::default();
        for series in self.shown() {
            match quantity {
                Quantity::Throughput => curves.add_throughput(series, bucket_s),
                Quantity::P50 => curves.add_latency(series, bucket_s, |second| second.p50),
                Quantity::P99 => curves.add_latency(series, bucket_s, |second| second.p99),
                Quantity::Max => curves.add_latency(series, bucket_s, |second| second.max),
            }
        }
        let split = split_at_faults(&curves.lines, &self.marks);
        curves.breaks_at_event = split != curves.lines;
        curves.lines = split;
        curves
    }
}

impl Curves {
    /// Returns the number of points of the longest curve, with those beyond the timeout.
    pub(crate) fn max_points(&self) -> usize {
        let curves = self.lines.iter().zip(&self.timeouts_s);
        let counts =
            curves.map(|(line, timeouts_s)| line.iter().flatten().count() + timeouts_s.len());
        counts.max().unwrap_or(0)
    }

    fn add_throughput(&mut self, series: &Series, bucket_s: f64) {
        let seconds = series.seconds.iter();
        let rates = seconds.map(|second| (second.at_s, second.ops_per_s));
        self.lines.push(rate_curve(rates, &series.tenths, bucket_s));
        self.timeouts_s.push(Vec::new());
        self.unit = "ops/s";
    }

    /// Adds the curve of a percentile, and the ends of buckets in which it is beyond the timeout.
    fn add_latency(&mut self, series: &Series, bucket_s: f64, percentile: fn(&Second) -> Latency) {
        let buckets = |value: fn(Latency) -> Option<f64>| {
            let seconds = series.seconds.iter();
            let points = seconds.map(|second| (second.at_s, value(percentile(second))));
            in_buckets(points, bucket_s, maximum)
        };
        // A bucket gets a value only if one of its seconds is beyond the timeout.
        let timeouts = buckets(|latency| match latency {
            Latency::BeyondTimeout => Some(1.0),
            Latency::Ms(_) | Latency::Unknown => None,
        });
        let timeouts_s: Vec<f64> = timeouts
            .into_iter()
            .filter(|(_, timeout)| timeout.is_some())
            .map(|(at_s, _)| at_s)
            .collect();
        // In a bucket with a timeout, the largest known value is not the worst one.
        let mut known = buckets(Latency::ms);
        known.retain(|(at_s, _)| !timeouts_s.contains(at_s));
        let count_with_outages = known.len();
        known.retain(|&(at_s, ms)| {
            let mut outages = series.outages.iter();
            !ms.is_some_and(|ms| outages.any(|outage| outage.exceeds(at_s, ms)))
        });
        self.omits_outage |= known.len() < count_with_outages;
        self.lines.push(segments(known.into_iter(), bucket_s * 1.5));
        self.timeouts_s.push(timeouts_s);
        self.unit = "ms";
    }

    fn has_timeouts(&self) -> bool {
        self.timeouts_s.iter().any(|times| !times.is_empty())
    }

    fn draw(&self, panel: &Panel, series: &[Series], styles: &[SeriesStyle]) {
        // A panel with marks for timeouts is not empty.
        if !self.has_timeouts() || values(&self.lines).next().is_some() {
            panel.lines(
                &self.lines,
                styles,
                |index| &series[index].label,
                ["s", self.unit],
            );
        }
        let mut occupied_x = Vec::new();
        for (times_s, style) in self.timeouts_s.iter().zip(styles) {
            draw_beyond_timeout(panel, times_s, style.line, &mut occupied_x);
        }
    }
}

/// Names what [`draw`] shows. Merged shards have no p99 for single seconds.
pub(crate) fn subject(series: &[Series]) -> &'static str {
    if has_p99(series) {
        "Throughput and p99"
    } else {
        "Throughput"
    }
}

fn has_p99(series: &[Series]) -> bool {
    let mut seconds = series.iter().flat_map(|series| &series.seconds);
    seconds.any(|second| second.p99 != Latency::Unknown)
}

/// Plots the throughput, and below it the p99 if that is known.
pub(crate) fn draw(input: &TimelinePlot) -> Plot {
    let throughput = "throughput (successful ops/s)".to_owned();
    let mut axes = Axes {
        x: SECONDS.to_owned(),
        panels: vec![(Quantity::Throughput, throughput)],
    };
    if has_p99(input.shown()) {
        axes.panels
            .push((Quantity::P99, "p99 latency (ms)".to_owned()));
    }
    draw_custom(input, &axes, &Custom::default())
}

pub(crate) fn draw_custom(input: &TimelinePlot, axes: &Axes, custom: &Custom) -> Plot {
    let mut curves = Vec::new();
    let mut scales = Vec::new();
    for (quantity, _) in &axes.panels {
        let panel_curves = input.curves(*quantity);
        // The throughput is 0 during an outage, so its axis is always linear.
        let is_log = *quantity != Quantity::Throughput && custom.log_y().unwrap_or(true);
        scales.push(if is_log {
            Scale::log(values(&panel_curves.lines))
        } else {
            Scale::linear(values(&panel_curves.lines), 4)
        });
        curves.push(panel_curves);
    }
    let styles = series_styles(input.shown().iter().map(|series| series.colour));
    let mut entries = series_entries(input.series.iter().map(|series| &*series.label), &styles);
    let has_timeouts = curves.iter().any(Curves::has_timeouts);
    if has_timeouts {
        entries.push((Symbol::beyond_timeout(), "at the top: >timeout".to_owned()));
    }
    let header = custom.header(entries);

    let TimeAxis { bucket_s, end_s } = input.time_axis();
    let all_scales: Vec<&Scale> = scales.iter().collect();
    let sides = Frame::column(&all_scales, 0.0, 0.0, 0.0, header.width);
    let heights = vec![HEIGHT; scales.len()];
    let stack = Stack::new(custom, &header, sides, heights, end_s, &input.marks);
    let y_axes = scales.into_iter().zip(&axes.panels).map(|(y, (_, name))| {
        let name = axis_name(name, &y, header.width - 4.0);
        (y, name)
    });
    let panels = stack.draw_panels(&axes.x, y_axes.collect());
    for (panel_curves, panel) in curves.iter().zip(&panels) {
        panel_curves.draw(panel, input.shown(), &styles);
    }

    let Stack { canvas, marks, .. } = stack;
    let mut caption = caption(input, &marks, bucket_s, has_timeouts);
    if curves.iter().any(|curves| curves.omits_outage) {
        caption.push(OUTAGE_NOTE.to_owned());
    }
    if curves.iter().any(|curves| curves.breaks_at_event) {
        caption.push(capitalized(BREAK_NOTE) + ".");
    }
    let alt = if custom.is_standalone {
        format!("{}.{}", input.heading.title, marks.alt())
    } else {
        alt(input, &marks, bucket_s)
    };
    let drawing = Drawing {
        unlabelled_events: marks.unlabelled(),
        ..custom.finish(canvas)
    };
    input.heading.plot_drawing(drawing, alt, &caption)
}

/// Leaves out each segment that crosses a fault, because it would rise or fall before the fault.
fn split_at_faults(lines: &[Segments], marks: &[Mark]) -> Vec<Segments> {
    let is_joined = |&(from_s, _): &(f64, f64), &(to_s, _): &(f64, f64)| {
        let mut faults = marks.iter().filter(|mark| mark.kind == MarkKind::Fault);
        !faults.any(|fault| (from_s + RESOLUTION_S..to_s).contains(&fault.at_s))
    };
    let split = |segments: &Segments| {
        let parts = segments
            .iter()
            .flat_map(|segment| segment.chunk_by(is_joined));
        parts.map(<[_]>::to_vec).collect()
    };
    lines.iter().map(split).collect()
}

/// Marks the times at which a percentile is beyond the timeout. `occupied_x` has the markers of
/// earlier series.
fn draw_beyond_timeout(panel: &Panel, timeouts_s: &[f64], paint: Paint, occupied_x: &mut Vec<f64>) {
    let mut drawn_x = Vec::new();
    for at_s in timeouts_s {
        let x = panel.pixel_x(*at_s);
        // Markers of different series at the same time are drawn below each other.
        let overlapping = |other: &&f64| (**other - x).abs() < 9.0;
        let row = occupied_x.iter().filter(overlapping).count();
        drawn_x.push(x);
        let y_offset = float(row.min(9)) * 12.0;
        let position = (x, panel.frame.top + 7.0 + y_offset);
        panel.canvas.marker(position, Marker::Up.hollow(paint), 5.0);
    }
    occupied_x.append(&mut drawn_x);
}

fn caption(input: &TimelinePlot, marks: &Marks, bucket_s: f64, has_timeouts: bool) -> Vec<String> {
    let mut shown = input.series.iter().take(MAX_SERIES);
    let has_tenths = shown.any(|series| !series.tenths.is_empty());
    let has_p99 = has_p99(input.shown());
    let mut caption = Vec::new();
    if bucket_s > 1.0 {
        caption.push(format!(
            "Each point covers the preceding {} s: mean throughput{}.",
            all_digits(bucket_s),
            text_if(has_p99, ", and the worst 1 s p99")
        ));
    } else if !has_tenths {
        caption.push("Each point covers the preceding second.".to_owned());
    } else if has_p99 {
        caption.push(
            "Each p99 point covers the preceding second, and the last one also later responses."
                .to_owned(),
        );
    }
    if has_tenths {
        caption.push(TENTHS_CAPTION.to_owned());
    } else if !input.marks.is_empty() {
        caption.push(SECONDS_CAPTION.to_owned());
    }
    caption.extend(marks.caption());
    if has_timeouts {
        caption.push(
            "△: the p99 exceeds the timeout, because too many operations did not succeed."
                .to_owned(),
        );
    }
    caption
}

fn describe(series: &Series, bucket_s: f64) -> String {
    let seconds = series.seconds.iter().filter_map(|second| second.ops_per_s);
    let mut p99 = Curves::default();
    p99.add_latency(series, bucket_s, |second| second.p99);
    let Some(rates) = describe_rates(seconds, &series.tenths) else {
        return format!("{}: no throughput data", series.label);
    };
    let worst = match values(&p99.lines).reduce(f64::max) {
        Some(ms) => format!(
            "worst 1 s p99 {} ms{}",
            three_digits(ms),
            text_if(p99.omits_outage, " apart from the omitted seconds")
        ),
        None => "no p99 data".to_owned(),
    };
    format!("{}: {rates}, {worst}", series.label)
}

fn alt(input: &TimelinePlot, marks: &Marks, bucket_s: f64) -> String {
    let shown = input.shown();
    let described = shown.iter().map(|series| describe(series, bucket_s));
    let described: Vec<String> = described.collect();
    if described.is_empty() {
        return format!("Throughput and p99 over time: no data.{}", marks.alt());
    }
    let left_out = not_drawn(input.series.len() - shown.len());
    let described = up_to(6, described);
    let marks = marks.alt();
    let subject = subject(shown);
    format!("{subject} during a run. {described}.{marks}{left_out}")
}
