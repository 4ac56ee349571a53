//! Plots response time by offered load, and marks the knee.

use super::canvas::line;
use super::drawing::Anchor;
use super::legend::{Legend, MAX_SERIES, Symbol, and_more};
use super::panel::{Frame, Panel, Y_NAME_HEIGHT, segments};
use super::scale::Scale;
use super::style::{DOTTED, Look, Marker, REFERENCE_DASH, looks};
use super::text::{finite, fit, float, labelled, list, not_drawn, three_digits, width};
use super::{Heading, Latency, Plot};

pub(crate) type Series = super::Series<Point>;

/// A run at an offered load.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Point {
    pub(crate) offered_per_s: f64,
    pub(crate) p50: Latency,
    pub(crate) p99: Latency,
    /// Invalid points are hollow and do not count for the knee.
    pub(crate) valid: bool,
}

/// The knee is where p99 exceeds this multiple of its value at the lowest rate. An
/// order of magnitude is more than the difference between trials at one rate.
const KNEE_FACTOR: f64 = 10.0;

/// The highest offered rate up to which the p99 of all valid points stays within a limit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Knee {
    pub(crate) offered_per_s: f64,
    /// Whether p99 exceeded the limit at a higher rate. Otherwise the knee is beyond all measured
    /// rates.
    pub(crate) seen: bool,
}

/// Finds the knee of a series. The limit is [`KNEE_FACTOR`] times the p99 at the lowest
/// rate. Returns `None` if no point is valid, or the lowest rate exceeds the limit.
pub(crate) fn knee(points: &[Point]) -> Option<Knee> {
    let mut valid: Vec<Point> = points
        .iter()
        .copied()
        .filter(|point| point.valid && finite(point.offered_per_s).is_some())
        .filter(|point| point.p99 != Latency::Unknown)
        .collect();
    valid.sort_by(|one, other| one.offered_per_s.total_cmp(&other.offered_per_s));
    let limit_ms = KNEE_FACTOR * valid.first()?.p99.ms()?;
    let first_failing = valid
        .iter()
        .find(|point| point.p99.ms().is_none_or(|ms| ms > limit_ms));
    let failing_rate = first_failing.map_or(f64::INFINITY, |point| point.offered_per_s);
    // If there are several runs at one rate, all of them must stay within the limit.
    let last = valid
        .iter()
        .rfind(|point| point.offered_per_s < failing_rate)?;
    Some(Knee {
        offered_per_s: last.offered_per_s,
        seen: first_failing.is_some(),
    })
}

/// Draws the plot, with p50 and p99 of a series in the same colour. Only the first ten series are
/// drawn.
pub(crate) fn draw(heading: &Heading, all_series: &[Series]) -> Plot {
    let shown = &all_series[..all_series.len().min(MAX_SERIES)];
    let looks = looks(shown.iter().map(|series| series.colour));
    let points = || shown.iter().flat_map(|series| &series.points);

    let knees: Vec<Option<Knee>> = shown.iter().map(|series| knee(&series.points)).collect();
    let latencies = points().flat_map(|point| [point.p50.ms(), point.p99.ms()]);
    let x = Scale::linear(points().map(|point| point.offered_per_s), 5);
    let y = Scale::log(latencies.flatten());

    let has_timeouts =
        points().any(|point| [point.p50, point.p99].contains(&Latency::BeyondTimeout));
    let has_invalid = points().any(|point| !point.valid);
    let legend = Legend::new(entries(all_series, &looks, has_timeouts, has_invalid));
    // Reserve a row above the panel for each knee's label.
    let reached_knees = knees.iter().flatten().filter(|knee| knee.seen);
    let label_rows = reached_knees.count().min(3);

    let labels_top = legend.height + Y_NAME_HEIGHT + 4.0;
    let top = labels_top + 19.0 * float(label_rows) + 4.0;
    let bottom = top + 270.0;
    let canvas = legend.canvas(bottom);
    let panel = Panel::new(&canvas, Frame::beside(&[&y], top, bottom), x, y);
    let y_name = "latency (ms), log scale";
    panel.axes_below(labels_top, Some("offered load (ops/s)"), y_name);

    draw_knees(&panel, &knees, &looks, labels_top);
    for (series, look) in shown.iter().zip(&looks) {
        draw_percentile(&panel, series, *look, DOTTED, |point| point.p50);
        draw_percentile(&panel, series, *look, 0, |point| point.p99);
    }
    if points().next().is_none() {
        panel.empty();
    }
    let caption = caption(&knees, has_invalid, has_timeouts);
    let alt = alt(shown, &knees, all_series.len() - shown.len());
    heading.plot(canvas, alt, &caption)
}

fn entries(
    all_series: &[Series],
    looks: &[Look],
    has_timeouts: bool,
    has_invalid: bool,
) -> Vec<(Symbol, String)> {
    let mut entries = Vec::new();
    for (series, look) in all_series.iter().zip(looks) {
        let symbol = |dash| Symbol::Line(look.line.dashed(dash), Some(look.shape));
        entries.push((symbol(0), format!("{}: p99", series.label)));
        entries.push((symbol(DOTTED), "p50".to_owned()));
    }
    entries.extend(and_more(all_series.len() - looks.len()));
    if has_invalid {
        let symbol = Symbol::hollow(Marker::Circle);
        entries.push((symbol, "hollow: invalid run".to_owned()));
    }
    if has_timeouts {
        entries.push((Symbol::beyond_timeout(), "at the top: >timeout".to_owned()));
    }
    entries
}

fn draw_percentile(
    panel: &Panel,
    series: &Series,
    look: Look,
    dash: u8,
    percentile: fn(&Point) -> Latency,
) {
    let paint = look.line.dashed(dash);
    let points = series.points.iter();
    let known = points.filter(|point| percentile(point) != Latency::Unknown);
    let drawn = known.map(|point| (point.offered_per_s, percentile(point).ms()));
    panel.curve(&segments(drawn, f64::INFINITY), paint, 2.2);
    for point in &series.points {
        let Some(offered) = finite(point.offered_per_s) else {
            continue;
        };
        if percentile(point) == Latency::BeyondTimeout {
            let at = (panel.pixel_x(offered), panel.frame.top + 6.0);
            panel.canvas.marker(at, Marker::Up, paint, true, 6.0);
        }
        if let Some(ms) = percentile(point).ms() {
            let at = panel.at(offered, ms);
            panel
                .canvas
                .marker(at, look.shape, paint, !point.valid, 4.6);
            let tooltip = format!("{} at {} ops/s", percentile(point), three_digits(offered));
            panel.canvas.tooltip(at, labelled(&series.label, &tooltip));
        }
    }
}

/// Draws a vertical line for each knee, with its rate in one of the rows above the panel.
fn draw_knees(panel: &Panel, knees: &[Option<Knee>], looks: &[Look], labels_top: f64) {
    let mut reached: Vec<(&Look, Knee)> = Vec::new();
    for (look, knee) in looks.iter().zip(knees) {
        if let Some(knee) = knee
            && knee.seen
        {
            reached.push((look, *knee));
        }
    }
    // The leftmost label is in the highest row, so that no line crosses a label.
    reached.sort_by(|(_, one), (_, other)| one.offered_per_s.total_cmp(&other.offered_per_s));
    for (row, (look, knee)) in reached.into_iter().enumerate() {
        let x = panel.pixel_x(knee.offered_per_s);
        let paint = look.line.dashed(REFERENCE_DASH);
        let y = labels_top + 19.0 * float(row) + 8.0;
        let has_label = y < panel.frame.top;
        let line_top = if has_label { y } else { panel.frame.top };
        panel
            .canvas
            .path(&[(x, line_top), (x, panel.frame.bottom)], line(paint, 1.6));
        if has_label {
            let rate = three_digits(knee.offered_per_s);
            let label = fit(&format!("knee: {rate}/s"), 260.0);
            let fits_right = panel.frame.right - x - 8.0 > width(&label);
            let (at, anchor) = if fits_right {
                ((x + 6.0, y), Anchor::Start)
            } else {
                ((x - 6.0, y), Anchor::End)
            };
            panel.canvas.text(at, &label, anchor);
        }
    }
}

fn caption(knees: &[Option<Knee>], has_invalid: bool, has_timeouts: bool) -> Vec<String> {
    let mut caption = vec![format!(
        "The knee is the last offered rate before a valid run's p99 first exceeds {KNEE_FACTOR} times its \
         value at the lowest rate."
    )];
    if knees.iter().flatten().any(|knee| !knee.seen) {
        caption.push("For unmarked curves, no knee was found at the tested rates.".to_owned());
    }
    if has_invalid {
        caption.push("Hollow points are invalid runs.".to_owned());
    }
    if has_timeouts {
        caption.push(
            "△: the percentile exceeds the timeout, because too many operations did not succeed."
                .to_owned(),
        );
    }
    caption
}

fn describe_point(point: &Point) -> String {
    format!(
        "p99 {} at {}/s",
        point.p99,
        three_digits(point.offered_per_s)
    )
}

fn describe_series(series: &Series, knee: Option<Knee>) -> String {
    let mut points: Vec<&Point> = series.points.iter().collect();
    points.sort_by(|one, other| one.offered_per_s.total_cmp(&other.offered_per_s));
    let ends = match &points[..] {
        [] => "no data".to_owned(),
        [only] => describe_point(only),
        [first, .., last] => format!("{}, {}", describe_point(first), describe_point(last)),
    };
    let knee = match knee {
        Some(knee) if knee.seen => {
            format!("the knee is at {}/s", three_digits(knee.offered_per_s))
        }
        Some(_) => "the knee was not reached".to_owned(),
        None => "the knee is undetermined".to_owned(),
    };
    format!("{}: {ends}; {knee}", series.label)
}

fn alt(shown: &[Series], knees: &[Option<Knee>], omitted: usize) -> String {
    let described: Vec<String> = shown
        .iter()
        .zip(knees)
        .map(|(series, knee)| describe_series(series, *knee))
        .collect();
    if described.is_empty() {
        return "Latency against offered load: no data.".to_owned();
    }
    let left_out = not_drawn(omitted);
    let described = list(&described, 6);
    format!("Latency against offered load. {described}.{left_out}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn point(offered_per_s: f64, p99: Latency, valid: bool) -> Point {
        Point {
            offered_per_s,
            p50: Latency::Unknown,
            p99,
            valid,
        }
    }

    #[test]
    fn the_knee_is_the_last_rate_within_the_limit() {
        let ms = Latency::Ms;
        // The points are not sorted, and p99 falls again beyond the knee.
        let points = [
            point(4_000.0, ms(29.1), true),
            point(1_000.0, ms(3.0), true),
            point(2_000.0, ms(29.9), true),
            point(3_000.0, ms(30.1), true),
        ];
        let found = knee(&points).unwrap();
        assert_eq!((found.offered_per_s, found.seen), (2_000.0, true));
        let found = knee(&points[..3]).unwrap();
        assert_eq!((found.offered_per_s, found.seen), (4_000.0, false));
        assert_eq!(knee(&[]), None);
    }

    #[test]
    fn timeouts_exceed_the_limit_and_invalid_runs_do_not_count() {
        let points = [
            point(500.0, Latency::Ms(0.1), false),
            point(1_000.0, Latency::Ms(3.0), true),
            point(2_000.0, Latency::Ms(4.0), true),
            point(3_000.0, Latency::Unknown, true),
            point(4_000.0, Latency::BeyondTimeout, true),
        ];
        let found = knee(&points).unwrap();
        assert_eq!(found.offered_per_s, 2_000.0);
        // If two runs have the same rate, one failure is enough.
        let twice = [
            points[1],
            points[2],
            point(2_000.0, Latency::Ms(90.0), true),
        ];
        assert_eq!(knee(&twice).unwrap().offered_per_s, 1_000.0);
    }
}
