//! Plots cumulative distributions: the share of the elections that had ended after each time.

use super::legend::{Legend, MOST_SERIES, of_series};
use super::panel::{Frame, HEAD, Panel, Runs};
use super::scale::Scale;
use super::style::looks;
use super::text::{float, list};
use super::{Colour, Heading, Plot};

/// The height of the panel, in pixels.
const HEIGHT: f64 = 270.0;

/// The elections of one configuration.
#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub(crate) label: String,
    /// The durations of the elections that ended, in ascending order.
    pub(crate) ended_ms: Vec<f64>,
    /// The number of all elections, including those that never ended.
    pub(crate) count: usize,
    /// The time after which the run stopped waiting for an election.
    pub(crate) limit_ms: f64,
}

/// Draws the plot. Only the first ten series are drawn.
pub(crate) fn draw(heading: &Heading, series: &[Series]) -> Plot {
    let shown = &series[..series.len().min(MOST_SERIES)];
    let looks = looks((0..shown.len()).map(Colour::Hue));
    let legend = Legend::new(of_series(series.iter().map(|it| &*it.label), &looks));
    let top = legend.height + HEAD + 4.0;
    let canvas = legend.canvas(top + HEIGHT);

    let lines: Vec<Runs> = shown.iter().map(|it| vec![steps(it)]).collect();
    let x = Scale::log(lines.iter().flatten().flatten().map(|point| point.0));
    // The scale ends at the next round number above 95, which is 100 %.
    let y = Scale::linear([95.0].into_iter(), 5);
    let panel = Panel::new(&canvas, Frame::beside(&[&y], top, top + HEIGHT), x, y);
    let x_name = "time since leader kill (ms), log scale";
    panel.axes(Some(x_name), "completed elections (%)");
    panel.lines(&lines, &looks, |nth| &shown[nth].label, ["ms", "%"]);
    let describe = |it: &Series| format!("{}: {} of {}", it.label, it.ended_ms.len(), it.count);
    let described: Vec<String> = shown.iter().map(describe).collect();
    let alt = format!(
        "CDF of the election time after a leader kill. Completed: {}.",
        list(&described, MOST_SERIES)
    );
    let has_unended = shown.iter().any(|it| it.ended_ms.len() < it.count);
    let note = "A line that stays below 100 % ends at the time limit.";
    let caption = Vec::from_iter(has_unended.then(|| note.to_owned()));
    heading.plot(canvas, alt, &caption)
}

/// Returns the corners of a series' line: it rises by one step for each election.
fn steps(series: &Series) -> Vec<(f64, f64)> {
    let percent = |ended: usize| 100.0 * float(ended) / float(series.count);
    let step = |(nth, ms): (usize, &f64)| [(*ms, percent(nth)), (*ms, percent(nth + 1))];
    let mut points: Vec<_> = series.ended_ms.iter().enumerate().flat_map(step).collect();
    if series.ended_ms.len() < series.count {
        points.push((series.limit_ms, percent(series.ended_ms.len())));
    }
    points
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elections_without_an_end_keep_the_line_below_the_top() {
        let series = Series {
            label: String::new(),
            ended_ms: vec![10.0],
            count: 4,
            limit_ms: 1_000.0,
        };
        assert_eq!(steps(&series), [(10.0, 0.0), (10.0, 25.0), (1_000.0, 25.0)]);
    }
}
