//! Plots the time that a write spends in each stage.
//!
//! Queue, commit and apply follow each other, so their bars are joined end to end. The leader's own
//! log write runs while the entry is replicated: it delays the commit only if the leader's vote was
//! needed. It therefore has a thin bar of its own below, which starts with the commit.

use super::canvas::WIDTH;
use super::drawing::Anchor;
use super::legend::{Legend, Symbol};
use super::panel::{Frame, Panel};
use super::scale::Scale;
use super::style::{Area, Paint, Role};
use super::text::{FontStyle, LINE_HEIGHT, decimal, finite, fit, float, three_digits, width, wrap};
use super::{Colour, Heading, Plot};
use crate::prose::up_to;

/// The mean times of a configuration's writes, in milliseconds. Means can be added up, unlike
/// medians and percentiles.
#[derive(Clone, Debug, Default)]
pub(crate) struct StageMeans {
    pub(crate) label: String,
    /// From the mailbox to the proposal.
    pub(crate) queue_ms: Option<f64>,
    /// From the proposal to the commit.
    pub(crate) commit_ms: Option<f64>,
    /// From the commit to the response.
    pub(crate) apply_ms: Option<f64>,
    /// The leader's own log write including fdatasync, which overlaps the commit.
    pub(crate) log_write_ms: Option<f64>,
}

/// The height of a configuration with a short label: its label, the bar, the thin bar and a gap.
const LANE_HEIGHT: f64 = 74.0;

/// Returns the name and the style of each stage. The fills also differ in lightness.
fn stage_styles() -> [(&'static str, Area); 4] {
    let ink = Paint::from(Role::Ink);
    // These hues are late in the palette, so they rarely clash with the colour of a workload.
    let blue = Paint::from(Role::Data(Colour::Hue(4)));
    let pink = Paint::from(Role::Data(Colour::Hue(3)));
    [
        ("queueing", blue.area(0.18)),
        ("commit (proposal to commit)", blue.area(1.0)),
        ("apply", ink.area(0.0)),
        ("leader's log write (overlaps the commit)", pink.area(0.45)),
    ]
}

impl StageMeans {
    fn stages(&self) -> [Option<f64>; 4] {
        let means_ms = [
            self.queue_ms,
            self.commit_ms,
            self.apply_ms,
            self.log_write_ms,
        ];
        means_ms.map(|ms| Some(finite(ms?)?.max(0.0)))
    }

    pub(crate) fn has_values(&self) -> bool {
        self.stages().iter().any(Option::is_some)
    }

    /// The lines of the label, which has the numbers on its right.
    fn label_lines(&self) -> Vec<String> {
        let room = WIDTH - 40.0 - width(&sum_text(self));
        wrap(&self.label, room.max(80.0), FontStyle::Bold)
    }

    fn height(&self) -> f64 {
        LANE_HEIGHT + float(self.label_lines().len().saturating_sub(1)) * LINE_HEIGHT
    }

    /// The total of the stages that follow each other.
    fn sequential_ms(&self) -> f64 {
        self.stages()[..3].iter().flatten().sum()
    }
}

/// Draws the plot, with a bar for each configuration that has a value.
pub(crate) fn draw(heading: &Heading, configurations: &[StageMeans]) -> Plot {
    let mut configurations = configurations.to_vec();
    configurations.retain(StageMeans::has_values);
    let ends = configurations.iter().flat_map(|configuration| {
        let [queue, _, _, log_write] = configuration.stages();
        let log_write_end_ms = queue.unwrap_or(0.0) + log_write.unwrap_or(0.0);
        [configuration.sequential_ms(), log_write_end_ms]
    });
    let x = Scale::linear(ends, 5);
    let entries = stage_styles().map(|(name, area)| (Symbol::Area(area), name.to_owned()));
    let legend = Legend::new(entries.into());

    let heading_y = legend.height + 14.0;
    let top = heading_y + 12.0;
    let lanes_height: f64 = configurations.iter().map(StageMeans::height).sum();
    let frame = Frame {
        edge: 0.0,
        left: 8.0,
        right: WIDTH - 30.0,
        top,
        bottom: top + lanes_height.max(LANE_HEIGHT),
    };
    let canvas = legend.canvas(frame.bottom);
    let panel = Panel::new(&canvas, frame, x, Scale::with_ticks_at(&[]));
    panel.x_axis(Some("mean time since the request was queued (ms)"));
    canvas.text(
        (WIDTH - 8.0, heading_y),
        "queue + commit + apply",
        Anchor::End,
    );
    let mut lane_top = top;
    for configuration in &configurations {
        draw_lane(&panel, configuration, lane_top);
        lane_top += configuration.height();
    }
    if configurations.is_empty() {
        panel.draw_no_data();
    }
    let caption = [
        "Queueing, commit and apply are sequential, so their means add up. The leader's log write \
         overlaps replication, and is drawn below the commit."
            .to_owned(),
    ];
    heading.plot(canvas, alt(&configurations), &caption)
}

fn draw_lane(panel: &Panel, configuration: &StageMeans, top: f64) {
    let canvas = panel.canvas;
    let stages = configuration.stages();
    let [queue, _, _, log_write] = stages;
    let sum_text = fit(&sum_text(configuration), WIDTH - 130.0);
    let label = configuration.label_lines();
    let at = (panel.frame.left + 6.0, top + 17.0);
    canvas.lines(at, &label, FontStyle::Bold);
    let top = top + configuration.height() - LANE_HEIGHT;
    let sum_y = top + 17.0;
    canvas.text((WIDTH - 8.0, sum_y), &sum_text, Anchor::End);
    let draw_bar = |from: f64, to: f64, top: f64, height: f64, index: usize| {
        let (name, area) = stage_styles()[index];
        let top_left = (panel.pixel_x(from), top);
        let bottom_right = (panel.pixel_x(to), top + height);
        canvas.rect(top_left, bottom_right, Role::Paper.into());
        canvas.area(top_left, bottom_right, area, 1.3);
        canvas.tooltip_within(
            top_left,
            bottom_right,
            format!("{name}: {} ms", three_digits(to - from)),
        );
    };
    let mut elapsed_ms = 0.0;
    for (index, ms) in stages[..3].iter().enumerate() {
        let Some(ms) = ms else { continue };
        draw_bar(elapsed_ms, elapsed_ms + ms, top + 29.0, 22.0, index);
        elapsed_ms += ms;
    }
    if let Some(ms) = log_write {
        let from = queue.unwrap_or(0.0);
        draw_bar(from, from + ms, top + 55.0, 9.0, 3);
        let label_ms = format!("{} ms", formatted_ms(ms, configuration));
        let label_x = panel.pixel_x(from + ms) + 6.0;
        let rightmost = WIDTH - 8.0 - width(&label_ms);
        canvas.text(
            (label_x.min(rightmost), top + 60.0),
            &label_ms,
            Anchor::Start,
        );
    }
}

/// Formats milliseconds with the same number of decimals for all stages of a configuration.
fn formatted_ms(ms: f64, configuration: &StageMeans) -> String {
    let [.., log_write] = configuration.stages();
    let longest_ms = log_write.unwrap_or(0.0).max(configuration.sequential_ms());
    let decimals = match longest_ms {
        longest_ms if longest_ms >= 100.0 => 0,
        longest_ms if longest_ms >= 10.0 => 1,
        longest_ms if longest_ms >= 0.1 => 2,
        _ => 4,
    };
    decimal(ms, decimals)
}

/// Formats the sequential stages as a sum: `0.07 + 0.77 + 0.09 = 0.93 ms`.
fn sum_text(configuration: &StageMeans) -> String {
    let stages = configuration.stages();
    let described: Vec<String> = stages[..3]
        .iter()
        .map(|ms| ms.map_or("?".to_owned(), |ms| formatted_ms(ms, configuration)))
        .collect();
    let sum = if stages[..3].iter().all(Option::is_some) {
        let sum = formatted_ms(configuration.sequential_ms(), configuration);
        format!(" = {sum} ms")
    } else {
        " ms".to_owned()
    };
    format!("{}{sum}", described.join(" + "))
}

fn describe(configuration: &StageMeans) -> String {
    let names = ["queue", "commit", "apply", "leader's log write"];
    let stages = configuration.stages();
    let described: Vec<String> = names
        .iter()
        .zip(stages)
        .filter_map(|(name, ms)| Some(format!("{name} {} ms", three_digits(ms?))))
        .collect();
    format!("{}: {}", configuration.label, described.join(", "))
}

fn alt(configurations: &[StageMeans]) -> String {
    let described: Vec<String> = configurations.iter().map(describe).collect();
    if described.is_empty() {
        return "Mean time of a write's stages: no data.".to_owned();
    }
    let described = up_to(8, described);
    format!("Mean time of a write in each stage. {described}.")
}
