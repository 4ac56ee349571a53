//! Shared parts of plots over time: buckets for long runs, and marks for events.

use std::ops::Range;

use super::canvas::{Canvas, line};
use super::drawing::Anchor;
use super::panel::{Panel, Segments, segments};
use super::style::{DOTTED, Marker, Paint, REFERENCE_DASH, Role};
use super::text::{
    FontStyle, LINE_HEIGHT, events_sentence, finite, fit, float, three_digits, width, wrap,
};
use super::{Mark, MarkKind};

/// The maximum number of points of a line, which leaves two pixels for each.
const MAX_POINTS: f64 = 280.0;

/// The maximum number of marks. Runs have far fewer.
const MAX_MARKS: usize = 60;

const ROW_HEIGHT: f64 = LINE_HEIGHT;

/// The most rows that the labels of events usually take.
pub(crate) const MAX_EVENT_ROWS: usize = 4;

/// Short labels may take more rows, because an event without a label tells readers nothing.
const MAX_ROWS_OF_SHORT_LABELS: usize = 6;

/// Returns how many seconds one point represents.
fn bucket_width_s(duration_s: f64) -> f64 {
    let round_sizes_s = [
        1.0, 2.0, 5.0, 10.0, 15.0, 20.0, 30.0, 60.0, 120.0, 300.0, 600.0, 1_200.0, 3_600.0,
    ];
    let min_bucket_s = duration_s / MAX_POINTS;
    let smallest_fitting = round_sizes_s
        .into_iter()
        .find(|bucket_s| *bucket_s >= min_bucket_s);
    smallest_fitting.unwrap_or_else(|| min_bucket_s.ceil())
}

/// The resolution and the length of a plot over time.
pub(super) struct TimeAxis {
    /// How many seconds one point represents.
    pub(super) bucket_s: f64,
    /// The end of the last bucket.
    pub(super) end_s: f64,
}

impl TimeAxis {
    pub(super) fn covering(times_s: impl Iterator<Item = f64>) -> TimeAxis {
        let last_s = times_s.filter_map(finite).fold(0.0, f64::max);
        let bucket_s = bucket_width_s(last_s);
        TimeAxis {
            bucket_s,
            end_s: last_s + bucket_s,
        }
    }
}

/// Groups points into buckets of `bucket_s` seconds. `combine` merges the known values of a bucket;
/// without known values, the result is `None`. A bucket is drawn at its end, so that no effect
/// appears before its cause.
pub(super) fn in_buckets(
    points: impl Iterator<Item = (f64, Option<f64>)>,
    bucket_s: f64,
    combine: fn(&[f64]) -> f64,
) -> Vec<(f64, Option<f64>)> {
    let mut points: Vec<(f64, Option<f64>)> = points
        .filter_map(|(at, value)| Some((finite(at)?, value.and_then(finite))))
        .collect();
    points.sort_by(|(at_s, _), (other_s, _)| at_s.total_cmp(other_s));
    let bucket_index = |at_s: f64| (at_s / bucket_s).floor();
    let mut buckets = Vec::new();
    for chunk in
        points.chunk_by(|(at_s, _), (next_s, _)| bucket_index(*at_s) == bucket_index(*next_s))
    {
        let (first_s, _) = chunk[0];
        let end_s = if bucket_s > 1.0 {
            (bucket_index(first_s) + 1.0) * bucket_s
        } else {
            first_s + 1.0
        };
        let known: Vec<f64> = chunk.iter().filter_map(|(_, value)| *value).collect();
        buckets.push((end_s, (!known.is_empty()).then(|| combine(&known))));
    }
    buckets
}

/// Returns the curve of a rate: by tenths of a second if there are any, or else by buckets of
/// `bucket_s` seconds.
pub(super) fn rate_curve(
    rates_1s: impl Iterator<Item = (f64, Option<f64>)>,
    rates_100ms: &[(f64, f64)],
    bucket_s: f64,
) -> Segments {
    if rates_100ms.is_empty() {
        let means = in_buckets(rates_1s, bucket_s, mean);
        return segments(means.into_iter(), bucket_s * 1.5);
    }
    let ends = rates_100ms
        .iter()
        .map(|(at_s, rate)| (at_s + 0.1, Some(*rate)));
    segments(ends, 0.15)
}

/// The caption for throughput by tenths of a second.
pub(super) const TENTHS_CAPTION: &str = "Throughput is in 100 ms bins, by completion time.";

/// The caption for throughput by seconds.
pub(super) const SECONDS_CAPTION: &str = "Throughput is in 1 s bins, by completion time, which can hide a \
     shorter outage.";

/// The mean of one or more values.
pub(super) fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / float(values.len().max(1))
}

/// The largest of one or more values.
pub(super) fn maximum(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::NEG_INFINITY, f64::max)
}

/// Describes the range and the mean of the rates of a [`rate_curve`]; `None` if there are none.
pub(super) fn describe_rates(
    rates_1s: impl Iterator<Item = f64>,
    rates_100ms: &[(f64, f64)],
) -> Option<String> {
    let rates: Vec<f64> = match rates_100ms {
        [] => rates_1s.filter_map(finite).collect(),
        tenths => tenths
            .iter()
            .filter_map(|&(_, rate)| finite(rate))
            .collect(),
    };
    let min = rates.iter().copied().reduce(f64::min)?;
    let [min, max, mean] = [min, maximum(&rates), mean(&rates)].map(three_digits);
    Some(format!("{min} to {max} ops/s, mean {mean}"))
}

/// The label of a mark, with its position.
struct PlacedLabel {
    /// The row of the first line above the panel, from 0.
    row: f64,
    left: f64,
    lines: Vec<String>,
}

/// Marks with labels in rows above the first panel.
pub(super) struct Marks<'a> {
    marks: Vec<&'a Mark>,
    /// The label of each mark; `None` if there is no room.
    labels: Vec<Option<PlacedLabel>>,
    pub(super) height: f64,
    /// The marks beyond [`MAX_MARKS`].
    left_out: Vec<&'a Mark>,
}

/// Puts a label beside its mark at `x`, into the first rows that are free there. `rows` has the
/// horizontal ranges that are taken in each row.
fn place_label(
    lines: Vec<String>,
    x: f64,
    plot_width: f64,
    rows: &mut [Vec<Range<f64>>],
) -> Option<PlacedLabel> {
    // The label is to the right of the symbol, or else to its left.
    let label_width = lines.iter().map(|line| width(line)).fold(0.0, f64::max) + 12.0;
    let left = if x + label_width > plot_width - 2.0 {
        x - label_width - 2.0
    } else {
        x + 10.0
    };
    let row_count = lines.len().max(1);
    let range = left.min(x - 8.0)..(left + label_width).max(x + 8.0);
    let is_apart =
        |taken: &Range<f64>| range.start >= taken.end + 6.0 || range.end + 6.0 <= taken.start;
    let row = rows
        .windows(row_count)
        .position(|rows| rows.iter().flatten().all(is_apart))?;
    for taken in &mut rows[row..row + row_count] {
        taken.push(range.clone());
    }
    Some(PlacedLabel {
        row: float(row),
        left,
        lines,
    })
}

/// The labels of some marks, in rows.
struct LabelRows {
    /// The label of each mark; `None` if there is no room.
    labels: Vec<Option<PlacedLabel>>,
    row_count: usize,
}

impl LabelRows {
    /// Gives each text the first row with enough room beside its position. A text is wrapped if
    /// neither side has room for it and it `may_wrap`, and cut if no rows are free for that.
    fn new<'t>(
        texts: impl Iterator<Item = (f64, &'t str)>,
        plot_width: f64,
        max_rows: usize,
        may_wrap: bool,
    ) -> Self {
        let mut rows = vec![Vec::new(); max_rows];
        let mut labels = Vec::new();
        for (x, text) in texts {
            let room = x.max(plot_width - x) - 14.0;
            let mut place = |lines| place_label(lines, x, plot_width, &mut rows);
            let wrapped = may_wrap.then(|| wrap(text, room, FontStyle::Normal));
            let placed = wrapped.and_then(&mut place);
            labels.push(placed.or_else(|| place(vec![fit(text, room)])));
        }
        LabelRows {
            labels,
            row_count: rows.iter().filter(|taken| !taken.is_empty()).count(),
        }
    }

    fn lacks_label(&self) -> bool {
        self.labels.iter().any(Option::is_none)
    }
}

impl<'a> Marks<'a> {
    /// Places the labels of all marks within the plotted time. All marks get their short labels if
    /// the long ones do not all fit, or if the plot's height sets a `row_limit`. If those do not all
    /// fit either, the planned faults get theirs first.
    pub(super) fn new(
        marks: &'a [Mark],
        time_to_x: impl Fn(f64) -> f64,
        end_s: f64,
        plot_width: f64,
        row_limit: Option<usize>,
    ) -> Self {
        let is_in_range = |mark: &&Mark| mark.at_s >= 0.0 && mark.at_s <= end_s;
        let mut shown: Vec<&Mark> = marks.iter().filter(is_in_range).collect();
        shown.sort_by(|one, other| one.at_s.total_cmp(&other.at_s));
        let left_out = shown.split_off(shown.len().min(MAX_MARKS));
        let place = |marks: &[&Mark], text: fn(&Mark) -> &str, max_rows| {
            let texts = marks.iter().map(|mark| (time_to_x(mark.at_s), text(mark)));
            LabelRows::new(texts, plot_width, max_rows, row_limit.is_none())
        };
        let mut rows = place(&shown, Mark::long_text, MAX_EVENT_ROWS);
        let max_rows = row_limit.unwrap_or(MAX_ROWS_OF_SHORT_LABELS);
        if row_limit.is_some() || rows.lacks_label() {
            rows = place(&shown, Mark::short_text, max_rows);
        }
        if rows.lacks_label() {
            shown.sort_by_key(|mark| !mark.is_planned);
            rows = place(&shown, Mark::short_text, max_rows);
        }
        let mut labelled: Vec<_> = shown.into_iter().zip(rows.labels).collect();
        labelled.sort_by(|(one, _), (other, _)| one.at_s.total_cmp(&other.at_s));
        let (shown, labels) = labelled.into_iter().unzip();
        Marks {
            marks: shown,
            labels,
            height: if rows.row_count > 0 {
                float(rows.row_count) * ROW_HEIGHT + 4.0
            } else {
                0.0
            },
            left_out,
        }
    }

    /// Names the events that have no label, or are not drawn at all.
    pub(super) fn unlabelled(&self) -> Vec<String> {
        let drawn = self.marks.iter().zip(&self.labels);
        let unlabelled = drawn.filter_map(|(mark, label)| label.is_none().then_some(mark));
        let all = unlabelled.chain(&self.left_out);
        all.map(|mark| mark.with_time()).collect()
    }

    /// Draws lines through all panels, and the labels above the first one.
    pub(super) fn draw(&self, canvas: &Canvas, panels: &[Panel]) {
        let Some(first) = panels.first() else { return };
        let labels_top = first.frame.top - self.height;
        for (mark, label) in self.marks.iter().zip(&self.labels) {
            let x = first.pixel_x(mark.at_s);
            let dash = match mark.kind {
                MarkKind::Fault => REFERENCE_DASH,
                MarkKind::Leader => DOTTED,
            };
            let style = line(Paint::from(Role::Ink).dashed(dash).faint(0.8), 1.3);
            for (index, panel) in panels.iter().enumerate() {
                // In the first panel, the line reaches up to its label.
                let top = match label {
                    Some(label) if index == 0 => labels_top + label.row * ROW_HEIGHT + 9.0,
                    _ => panel.frame.top,
                };
                canvas.path(&[(x, top), (x, panel.frame.bottom)], style);
            }
        }
        // Labels are drawn last, so that no line crosses them.
        for (mark, label) in self.marks.iter().zip(&self.labels) {
            let Some(PlacedLabel { row, left, lines }) = label else {
                continue;
            };
            let shape = match mark.kind {
                MarkKind::Fault => Marker::Down,
                MarkKind::Leader => Marker::Diamond,
            };
            let x = first.pixel_x(mark.at_s);
            let y = labels_top + row * ROW_HEIGHT + 8.0;
            canvas.marker((x, y), shape.filled(Role::Ink.into()), 4.6);
            // The width of a label is only an estimate, so one on the left ends at its symbol.
            let (text_x, anchor) = if *left < x {
                (x - 10.0, Anchor::End)
            } else {
                (*left, Anchor::Start)
            };
            for (index, text) in lines.iter().enumerate() {
                canvas.text((text_x, y + float(index) * ROW_HEIGHT), text, anchor);
            }
        }
    }

    /// Explains the marks in the caption.
    pub(super) fn caption(&self) -> Vec<String> {
        let mut caption = Vec::new();
        let has_kind = |kind| self.marks.iter().any(|mark| mark.kind == kind);
        if has_kind(MarkKind::Fault) {
            caption.push(
                "▼ and a dashed line: start or end of a fault, or another labelled event."
                    .to_owned(),
            );
        }
        if has_kind(MarkKind::Leader) {
            caption.push("◆ and a dotted line: leader change.".to_owned());
        }
        let unlabelled = self.labels.iter().filter(|label| label.is_none()).count();
        if unlabelled > 0 {
            caption.push(format!(
                "There is no room for a label on {unlabelled} of the lines."
            ));
        }
        if !self.left_out.is_empty() {
            let count = self.left_out.len();
            caption.push(format!("{count} later events are not drawn."));
        }
        caption
    }

    /// Describes the marks in the alternative text; empty without marks.
    pub(super) fn alt(&self) -> String {
        let described = self.marks.iter().map(|mark| mark.with_time());
        events_sentence(described.collect(), 8)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_runs_are_grouped_into_buckets() {
        assert_eq!(bucket_width_s(60.0), 1.0);
        assert_eq!(bucket_width_s(3_600.0), 15.0);
        let points = [
            (0.0, Some(0.0)),
            (1.0, Some(1.0)),
            (2.0, Some(2.0)),
            (3.0, Some(3.0)),
            (4.0, None),
            (5.0, None),
        ];
        let maxima = in_buckets(points.into_iter(), 2.0, maximum);
        assert_eq!(maxima, [(2.0, Some(1.0)), (4.0, Some(3.0)), (6.0, None)]);
        let means = in_buckets(points.into_iter(), 4.0, mean);
        assert_eq!(means, [(4.0, Some(1.5)), (8.0, None)]);
    }
}
