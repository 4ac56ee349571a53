//! Plots CDFs of the durations of operations or elections.

use super::custom::{Custom, axis_name};
use super::legend::{MAX_SERIES, series_entries};
use super::panel::{Frame, Panel, Segments, X_AXIS_HEIGHT, Y_NAME_HEIGHT};
use super::scale::Scale;
use super::style::series_styles;
use super::text::{float, labelled, three_digits};
use super::{Colour, Drawing, Heading, Plot};
use crate::prose::up_to;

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

/// The data for a CDF plot.
pub(crate) struct Distributions {
    /// The names of the horizontal and the vertical axis.
    pub(crate) axes: [String; 2],
    /// Only the first ten are drawn.
    pub(crate) curves: Vec<Curve>,
}

pub(crate) struct Curve {
    pub(crate) label: String,
    /// Ascending times in milliseconds, each with the cumulative percentage.
    pub(crate) points: Vec<(f64, f64)>,
}

/// Plots the times of elections.
pub(crate) fn draw(heading: &Heading, series: &[Series]) -> Plot {
    let input = Distributions {
        axes: ["time since leader kill (ms)", "completed elections (%)"].map(str::to_owned),
        curves: series.iter().map(Series::curve).collect(),
    };
    let shown = &series[..series.len().min(MAX_SERIES)];
    let describe = |series: &Series| {
        format!(
            "{}: {} of {}",
            series.label,
            series.ended_ms.len(),
            series.count
        )
    };
    let described: Vec<String> = shown.iter().map(describe).collect();
    let alt = format!(
        "CDF of the election time after a leader kill. Completed: {}.",
        up_to(MAX_SERIES, described)
    );
    let mut caption = Vec::new();
    if shown
        .iter()
        .any(|series| series.ended_ms.len() < series.count)
    {
        caption.push("A line that stays below 100 % ends at the time limit.".to_owned());
    }
    heading.plot_drawing(drawing(&input, &Custom::default()), alt, &caption)
}

pub(crate) fn draw_custom(heading: &Heading, input: &Distributions, custom: &Custom) -> Plot {
    let ends: Vec<String> = input
        .curves
        .iter()
        .filter_map(Curve::describe_end)
        .collect();
    let alt = format!("CDF of {}. {}.", input.axes[0], up_to(MAX_SERIES, ends));
    heading.plot_drawing(drawing(input, custom), alt, &[])
}

fn drawing(input: &Distributions, custom: &Custom) -> Drawing {
    let shown = &input.curves[..input.curves.len().min(MAX_SERIES)];
    let styles = series_styles((0..shown.len()).map(Colour::Hue));
    let labels = input.curves.iter().map(|curve| curve.label.as_str());
    let header = custom.header(series_entries(labels, &styles));
    let top = header.height() + Y_NAME_HEIGHT + 4.0;
    let bottom = top
        + custom
            .panel_height(top + X_AXIS_HEIGHT, 1)
            .unwrap_or(HEIGHT);
    let canvas = header.canvas(bottom + X_AXIS_HEIGHT);

    let lines: Vec<Segments> = shown.iter().map(|curve| vec![curve.corners()]).collect();
    let times = lines.iter().flatten().flatten().map(|&(ms, _)| ms);
    let x = if custom.log_x().unwrap_or(true) {
        Scale::tight_log(times)
    } else {
        Scale::linear(times, 6)
    };
    // The scale ends at the next round number above 95, which is 100 %.
    let y = Scale::linear([95.0].into_iter(), 5);
    let frame = Frame::column(&[&y], top, bottom, 0.0, header.width);
    let [x_name, y_name] = &input.axes;
    let x_name = axis_name(x_name, &x, frame.right - frame.left);
    let panel = Panel::new(&canvas, frame, x, y);
    panel.axes(Some(&x_name), y_name);
    panel.lines(&lines, &styles, |index| &shown[index].label, ["ms", "%"]);
    custom.finish(canvas)
}

impl Series {
    fn curve(&self) -> Curve {
        let percent = |ended: usize| 100.0 * float(ended) / float(self.count);
        let times = self.ended_ms.iter().copied();
        let mut points: Vec<_> = times.zip((1..).map(percent)).collect();
        if self.ended_ms.len() < self.count {
            points.push((self.limit_ms, percent(self.ended_ms.len())));
        }
        Curve {
            label: self.label.clone(),
            points,
        }
    }
}

impl Curve {
    /// Returns the corners of a line that rises by one step at each point.
    fn corners(&self) -> Vec<(f64, f64)> {
        let mut corners = Vec::new();
        let mut previous_percent = 0.0;
        for &(ms, percent) in &self.points {
            corners.extend([(ms, previous_percent), (ms, percent)]);
            previous_percent = percent;
        }
        corners.dedup();
        corners
    }

    fn describe_end(&self) -> Option<String> {
        let &(ms, percent) = self.points.last()?;
        let end = format!("{} % within {} ms", three_digits(percent), three_digits(ms));
        Some(labelled(&self.label, &end))
    }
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
        assert_eq!(
            series.curve().corners(),
            [(10.0, 0.0), (10.0, 25.0), (1_000.0, 25.0)]
        );
    }
}
