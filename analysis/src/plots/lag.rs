//! Plots how far followers are behind the leader over time: entries missing in their logs, and
//! committed entries that they have not applied.

use super::custom::Custom;
use super::legend::{MAX_SERIES, series_entries};
use super::panel::{Frame, Segments, segments, values};
use super::scale::Scale;
use super::stack::{SECONDS, Stack};
use super::style::series_styles;
use super::text::{finite, not_drawn, three_digits};
use super::time::{Marks, TimeAxis, in_buckets, maximum, mean};
use super::{Colour, Heading, Mark, Plot};
use crate::number::{Number, all_digits};
use crate::prose::up_to;

/// The data for the plot of lag over time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lag {
    pub(crate) heading: Heading,
    /// One line per replica. Only the first ten are drawn.
    pub(crate) replicas: Vec<Replica>,
    pub(crate) marks: Vec<Mark>,
}

#[derive(Clone, Debug)]
pub(crate) struct Replica {
    pub(crate) label: String,
    pub(crate) colour: Colour,
    /// The line has a gap where a second is missing, or the replica was the leader.
    pub(crate) seconds: Vec<Second>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Second {
    /// Seconds since the measurement began.
    pub(crate) at_s: f64,
    /// The number of entries in the leader's log that this replica lacks.
    pub(crate) lag_entries: Option<f64>,
    /// The leader's commit index minus this replica's applied index.
    pub(crate) stale_entries: Option<f64>,
}

/// Returns a line for each replica, with the maximum of `metric` in each bucket.
fn worst_per_bucket(
    replicas: &[Replica],
    bucket_s: f64,
    metric: fn(&Second) -> Option<f64>,
) -> Vec<Segments> {
    let mut lines = Vec::new();
    for replica in replicas {
        let points = replica
            .seconds
            .iter()
            .map(|second| (second.at_s, metric(second)));
        let worst = in_buckets(points, bucket_s, maximum);
        lines.push(segments(worst.into_iter(), bucket_s * 1.5));
    }
    lines
}

/// Draws the plot.
pub(crate) fn draw(input: &Lag) -> Plot {
    let shown = &input.replicas[..input.replicas.len().min(MAX_SERIES)];
    let styles = series_styles(shown.iter().map(|replica| replica.colour));
    let seconds = shown.iter().flat_map(|replica| &replica.seconds);
    let TimeAxis { bucket_s, end_s } = TimeAxis::covering(seconds.map(|second| second.at_s));
    let lines = [
        worst_per_bucket(shown, bucket_s, |second| second.lag_entries),
        worst_per_bucket(shown, bucket_s, |second| second.stale_entries),
    ];
    let scales = lines
        .each_ref()
        .map(|lines| Scale::counts(values(lines), 7));

    let labels = input.replicas.iter().map(|replica| &*replica.label);
    let custom = Custom::default();
    let header = custom.header(series_entries(labels, &styles));
    let sides = Frame::full_width(&scales.each_ref(), 0.0, 0.0);
    let stack = Stack::new(&custom, &header, sides, vec![150.0; 2], end_s, &input.marks);
    let y_axes = scales
        .into_iter()
        .zip(["lag", "staleness"])
        .map(|(y, name)| {
            let name = format!("{name} (entries{})", y.suffix());
            (y, name)
        });
    let panels = stack.draw_panels(SECONDS, y_axes.collect());
    for (panel, lines) in panels.iter().zip(&lines) {
        panel.lines(
            lines,
            &styles,
            |index| &shown[index].label,
            ["s", "entries"],
        );
    }

    let caption = caption(bucket_s, &stack.marks);
    let alt = alt(shown, input.replicas.len(), &stack.marks);
    input.heading.plot(stack.canvas, alt, &caption)
}

fn caption(bucket_s: f64, marks: &Marks) -> Vec<String> {
    let mut caption = vec![
        "Lag: entries behind the leader's log. Staleness: committed entries that a replica has not applied."
            .to_owned(),
    ];
    if bucket_s > 1.0 {
        let bucket_s = all_digits(bucket_s);
        caption.push(format!("Each point is the maximum over {bucket_s} s."));
    }
    caption.extend(marks.caption());
    caption
}

/// Describes the maximum and the mean of a metric that is measured in entries.
fn describe_metric(name: &str, replica: &Replica, metric: fn(&Second) -> Option<f64>) -> String {
    let values = replica.seconds.iter().filter_map(metric);
    let values: Vec<f64> = values.filter_map(finite).collect();
    if values.is_empty() {
        return format!("no {name} data");
    }
    let max = maximum(&values).max(0.0);
    let mean = three_digits(mean(&values));
    let max = Number::setting(max);
    let entries = if max.rounded() == 1.0 {
        "entry"
    } else {
        "entries"
    };
    format!("{name} at most {max} {entries}, mean {mean}")
}

fn alt(shown: &[Replica], total: usize, marks: &Marks) -> String {
    let mut described = Vec::new();
    for replica in shown {
        let lag = describe_metric("lag", replica, |second| second.lag_entries);
        let staleness = describe_metric("staleness", replica, |second| second.stale_entries);
        described.push(format!("{}: {lag}, {staleness}", replica.label));
    }
    let marks = marks.alt();
    if described.is_empty() {
        return format!("Replication lag and staleness over time: no data.{marks}");
    }
    let text = up_to(6, described);
    let left_out = not_drawn(total - shown.len());
    format!("Replication lag and staleness during a run. {text}.{marks}{left_out}")
}
