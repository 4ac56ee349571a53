//! Plots how far followers are behind the leader over time: entries missing in their logs, and
//! committed entries that they have not applied.

use super::legend::{Legend, MOST_SERIES, of_series};
use super::panel::{Frame, HEAD, Runs, runs, values, widest};
use super::scale::Scale;
use super::stack::Stack;
use super::style::looks;
use super::text::{list, not_drawn, sane, three_digits};
use super::time::{Marks, extent, greatest, in_buckets, mean};
use super::{Colour, Heading, Mark, Plot};
use crate::number::all_digits;

/// The data for the plot of lag over time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lag {
    pub(crate) heading: Heading,
    /// One line per replica. Only the first ten are drawn.
    pub(crate) replicas: Vec<Replica>,
    /// The number of entries per second that the run committed. If it is known, the right axis
    /// converts entries to the time it took to commit them.
    pub(crate) commits_per_s: Option<f64>,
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

/// Draws the plot.
pub(crate) fn draw(input: &Lag) -> Plot {
    let shown = &input.replicas[..input.replicas.len().min(MOST_SERIES)];
    let looks = looks(shown.iter().map(|replica| replica.colour));
    let seconds = shown.iter().flat_map(|replica| &replica.seconds);
    let (length, end_s) = extent(seconds.map(|second| second.at_s));
    let lines = |of: fn(&Second) -> Option<f64>| -> Vec<Runs> {
        let line = |replica: &Replica| {
            let points = replica.seconds.iter().map(|it| (it.at_s, of(it)));
            let worst = in_buckets(points, length, greatest);
            runs(worst.into_iter(), length * 1.5)
        };
        shown.iter().map(line).collect()
    };
    let lines = [
        lines(|second| second.lag_entries),
        lines(|second| second.stale_entries),
    ];
    let scales = lines
        .each_ref()
        .map(|lines| Scale::counts(values(lines), 7));
    let rate = input.commits_per_s.and_then(sane);
    let rate = rate.filter(|rate| *rate > 1e-3);
    let right = scales.each_ref().map(|scale| {
        rate.map(|rate| scale.ticks_times(1000.0 / rate))
            .unwrap_or_default()
    });

    let labels = input.replicas.iter().map(|replica| &*replica.label);
    let legend = Legend::new(of_series(labels, &looks));
    let mut frame = Frame::beside(&[&scales[0], &scales[1]], 0.0, 0.0);
    let widest = widest(right.iter().flatten());
    frame.right = frame.right.min(super::canvas::WIDTH - widest - 12.0);
    let stack = Stack::new(&legend, frame, [150.0, HEAD, 150.0], end_s, &input.marks);
    let name = |what: &str, at: usize| format!("{what} (entries{})", scales[at].suffix());
    let names = [name("lag", 0), name("staleness", 1)];
    let panels = stack.panels(scales);
    stack.axes(&panels, [&names[0], &names[1]]);
    if rate.is_some() {
        let name = "ms at the run's commit rate";
        panels[0].right_axis(stack.head, &right[0], name);
        panels[1].right_axis(panels[1].frame.top, &right[1], name);
    }
    for (panel, lines) in panels.iter().zip(&lines) {
        panel.lines(lines, &looks, |nth| &shown[nth].label, ["s", "entries"]);
    }

    let caption = caption(rate, length, &stack.marks);
    let alt = alt(shown, input.replicas.len(), rate, &stack.marks);
    input.heading.plot(stack.canvas, alt, &caption)
}

fn caption(rate: Option<f64>, length: f64, marks: &Marks) -> Vec<String> {
    let mut caption = vec![
        "Lag: entries of the leader's log that a replica lacks. Staleness: committed entries that it \
         has not applied."
            .to_owned(),
    ];
    if let Some(rate) = rate {
        caption.push(format!(
            "The right axes show both in milliseconds, at {} entries per second.",
            three_digits(rate)
        ));
    }
    if length > 1.0 {
        let length = all_digits(length);
        caption.push(format!("Each point is the maximum over {length} s."));
    }
    caption.extend(marks.caption());
    caption
}

fn alt(shown: &[Replica], all: usize, rate: Option<f64>, marks: &Marks) -> String {
    let amount = |name: &str, values: Vec<f64>| {
        if values.is_empty() {
            return format!("no {name} data");
        }
        let most = greatest(&values).max(0.0);
        let ms = rate.map_or(String::new(), |rate| {
            format!(" ({} ms)", three_digits(most * 1000.0 / rate))
        });
        let mean = three_digits(mean(&values));
        let most = all_digits(most);
        let entries = if most == "1" { "entry" } else { "entries" };
        format!("{name} at most {most} {entries}{ms}, mean {mean}")
    };
    let describe = |replica: &Replica| {
        let of = |value: fn(&Second) -> Option<f64>| {
            let values = replica.seconds.iter().filter_map(value);
            values.filter_map(sane).collect::<Vec<f64>>()
        };
        let lag = amount("lag", of(|second| second.lag_entries));
        let staleness = amount("staleness", of(|second| second.stale_entries));
        format!("{}: {lag}, {staleness}", replica.label)
    };
    let described: Vec<String> = shown.iter().map(describe).collect();
    let (marks, text) = (marks.alt(), list(&described, 6));
    if described.is_empty() {
        return format!("Replication lag and staleness over time: no data.{marks}");
    }
    let left_out = not_drawn(all - shown.len());
    format!("Replication lag and staleness during a run. {text}.{marks}{left_out}")
}
