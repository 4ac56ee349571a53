//! Plots response time by offered load, and marks the knee.

use super::canvas::line;
use super::drawing::Anchor;
use super::legend::{Legend, MOST_SERIES, Symbol, and_more};
use super::panel::{Frame, HEAD, Panel, runs};
use super::scale::Scale;
use super::style::{DOTTED, Look, Marker, REFERENCE_DASH, looks};
use super::text::{fit, float, labelled, list, not_drawn, sane, three_digits, width};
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
const FLAT: f64 = 10.0;

/// The highest offered rate up to which the p99 of all valid points stays within a limit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Knee {
    pub(crate) offered_per_s: f64,
    /// Whether p99 exceeded the limit at a higher rate. Otherwise the knee is beyond all measured
    /// rates.
    pub(crate) seen: bool,
}

/// Finds the knee of a series. The limit is [`FLAT`] times the p99 at the lowest
/// rate. Returns `None` if no point is valid, or the lowest rate exceeds the limit.
pub(crate) fn knee(points: &[Point]) -> Option<Knee> {
    let mut valid: Vec<Point> = points
        .iter()
        .copied()
        .filter(|point| point.valid && sane(point.offered_per_s).is_some())
        .filter(|point| point.p99 != Latency::Unknown)
        .collect();
    valid.sort_by(|one, other| one.offered_per_s.total_cmp(&other.offered_per_s));
    let limit_ms = FLAT * valid.first()?.p99.ms()?;
    let kept = |point: &&Point| point.p99.ms().is_some_and(|ms| ms <= limit_ms);
    let fails = valid.iter().find(|point| !kept(point));
    // If there are several runs at one rate, all of them must stay within the limit.
    let below =
        |point: &&Point| fails.is_none_or(|fails| point.offered_per_s < fails.offered_per_s);
    let last = valid.iter().rfind(below)?;
    Some(Knee {
        offered_per_s: last.offered_per_s,
        seen: fails.is_some(),
    })
}

/// Draws the plot, with p50 and p99 of a series in the same colour. Only the first ten series are drawn.
pub(crate) fn draw(heading: &Heading, all: &[Series]) -> Plot {
    let shown = &all[..all.len().min(MOST_SERIES)];
    let looks = looks(shown.iter().map(|series| series.colour));
    let points = || shown.iter().flat_map(|series| &series.points);

    let knees: Vec<Option<Knee>> = shown.iter().map(|s| knee(&s.points)).collect();
    let latencies = points().flat_map(|point| [point.p50.ms(), point.p99.ms()]);
    let x = Scale::linear(points().map(|point| point.offered_per_s), 5);
    let y = Scale::log(latencies.flatten());

    let beyond = points().any(|point| [point.p50, point.p99].contains(&Latency::BeyondTimeout));
    let invalid = points().any(|point| !point.valid);
    let legend = Legend::new(entries(all, &looks, beyond, invalid));
    // Reserve a row above the panel for each knee's label.
    let seen = knees.iter().flatten().filter(|knee| knee.seen);
    let rows = seen.count().min(3);

    let head = legend.height + HEAD + 4.0;
    let top = head + 19.0 * float(rows) + 4.0;
    let bottom = top + 270.0;
    let canvas = legend.canvas(bottom);
    let panel = Panel::new(&canvas, Frame::beside(&[&y], top, bottom), x, y);
    let y_name = "latency (ms), log scale";
    panel.axes_below(head, Some("offered load (ops/s)"), y_name);

    draw_knees(&panel, &knees, &looks, head);
    for (series, look) in shown.iter().zip(&looks) {
        draw_percentile(&panel, series, *look, DOTTED, |point| point.p50);
        draw_percentile(&panel, series, *look, 0, |point| point.p99);
    }
    if points().next().is_none() {
        panel.empty();
    }
    let caption = caption(&knees, invalid, beyond);
    let alt = alt(shown, &knees, all.len() - shown.len());
    heading.plot(canvas, alt, &caption)
}

fn entries(all: &[Series], looks: &[Look], beyond: bool, invalid: bool) -> Vec<(Symbol, String)> {
    let mut entries = Vec::new();
    for (series, look) in all.iter().zip(looks) {
        let symbol = |dash| Symbol::Line(look.line.dashed(dash), Some(look.shape));
        entries.push((symbol(0), format!("{}: p99", series.label)));
        entries.push((symbol(DOTTED), "p50".to_owned()));
    }
    entries.extend(and_more(all.len() - looks.len()));
    if invalid {
        let symbol = Symbol::hollow(Marker::Circle);
        entries.push((symbol, "hollow: invalid run".to_owned()));
    }
    if beyond {
        entries.push((Symbol::beyond_timeout(), "at the top: >timeout".to_owned()));
    }
    entries
}

fn draw_percentile(
    panel: &Panel,
    series: &Series,
    look: Look,
    dash: u8,
    of: fn(&Point) -> Latency,
) {
    let paint = look.line.dashed(dash);
    let points = series.points.iter();
    let known = points.filter(|point| of(point) != Latency::Unknown);
    let drawn = known.map(|point| (point.offered_per_s, of(point).ms()));
    panel.curve(&runs(drawn, f64::INFINITY), paint, 2.2);
    for point in &series.points {
        let Some(offered) = sane(point.offered_per_s) else {
            continue;
        };
        if of(point) == Latency::BeyondTimeout {
            let at = (panel.at(offered, 1.0).0, panel.frame.top + 6.0);
            panel.canvas.marker(at, Marker::Up, paint, true, 6.0);
        }
        if let Some(ms) = of(point).ms() {
            let at = panel.at(offered, ms);
            panel
                .canvas
                .marker(at, look.shape, paint, !point.valid, 4.6);
            let tip = format!("{} at {} ops/s", of(point), three_digits(offered));
            panel.canvas.tip(at, labelled(&series.label, &tip));
        }
    }
}

/// Draws a vertical line for each knee, with its rate in one of the rows above the panel.
fn draw_knees(panel: &Panel, knees: &[Option<Knee>], looks: &[Look], head: f64) {
    let mut seen: Vec<(&Look, Knee)> = looks
        .iter()
        .zip(knees)
        .filter_map(|(look, knee)| Some((look, knee.filter(|knee| knee.seen)?)))
        .collect();
    // The leftmost label is in the highest row, so that no line crosses a label.
    seen.sort_by(|one, other| one.1.offered_per_s.total_cmp(&other.1.offered_per_s));
    for (row, (look, knee)) in seen.into_iter().enumerate() {
        let x = panel.at(knee.offered_per_s, 1.0).0;
        let paint = look.line.dashed(REFERENCE_DASH);
        let y = head + 19.0 * float(row) + 8.0;
        let named = y < panel.frame.top;
        let from = if named { y } else { panel.frame.top };
        panel
            .canvas
            .path(&[(x, from), (x, panel.frame.bottom)], line(paint, 1.6));
        if named {
            let rate = three_digits(knee.offered_per_s);
            let label = fit(&format!("knee: {rate}/s"), 260.0);
            let fits_right = panel.frame.right - x - 8.0 > width(&label);
            let (at, side) = if fits_right {
                ((x + 6.0, y), Anchor::Right)
            } else {
                ((x - 6.0, y), Anchor::Left)
            };
            panel.canvas.text(at, &label, side);
        }
    }
}

fn caption(knees: &[Option<Knee>], invalid: bool, beyond: bool) -> Vec<String> {
    let mut caption = vec![format!(
        "The knee is the last offered rate before a valid run's p99 first exceeds {FLAT} times its \
         value at the lowest rate."
    )];
    if knees.iter().flatten().any(|knee| !knee.seen) {
        caption.push("For unmarked curves, no knee was found at the tested rates.".to_owned());
    }
    if invalid {
        caption.push("Hollow points are invalid runs.".to_owned());
    }
    if beyond {
        caption.push(
            "△: the percentile exceeds the timeout, because too many operations did not succeed."
                .to_owned(),
        );
    }
    caption
}

fn alt(shown: &[Series], knees: &[Option<Knee>], more: usize) -> String {
    let describe = |(series, knee): (&Series, &Option<Knee>)| {
        let mut points: Vec<&Point> = series.points.iter().collect();
        points.sort_by(|one, other| one.offered_per_s.total_cmp(&other.offered_per_s));
        let at = |it: &&Point| format!("p99 {} at {}/s", it.p99, three_digits(it.offered_per_s));
        let ends = match &points[..] {
            [] => "no data".to_owned(),
            [only] => at(only),
            [first, .., last] => format!("{}, {}", at(first), at(last)),
        };
        let knee = match knee {
            Some(knee) if knee.seen => {
                format!("the knee is at {}/s", three_digits(knee.offered_per_s))
            }
            Some(_) => "the knee was not reached".to_owned(),
            None => "the knee is undetermined".to_owned(),
        };
        format!("{}: {ends}; {knee}", series.label)
    };
    let described: Vec<String> = shown.iter().zip(knees).map(describe).collect();
    if described.is_empty() {
        return "Latency against offered load: no data.".to_owned();
    }
    let left_out = not_drawn(more);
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
