//! Panels below each other that share the seconds of a run as their horizontal axis.

use super::Mark;
use super::canvas::Canvas;
use super::custom::{Custom, Header};
use super::panel::{
    Frame, Panel, SHARED_AXIS_HEIGHT, X_AXIS_HEIGHT, X_TICKS_HEIGHT, Y_NAME_HEIGHT,
};
use super::scale::Scale;
use super::text::float;
use super::time::Marks;

/// The name of the horizontal axis.
pub(crate) const SECONDS: &str = "time since measurement start (s)";

/// The room between two panels, for the ticks of one and the name of the next.
const PANEL_GAP: f64 = X_TICKS_HEIGHT + Y_NAME_HEIGHT + 8.0;

/// The canvas and the layout of stacked panels.
pub(super) struct Stack<'a> {
    pub(super) canvas: Canvas,
    pub(super) marks: Marks<'a>,
    /// Where the labels of the marks begin. The name of the first axis is above it.
    labels_top: f64,
    /// The frame and the horizontal axis of each panel.
    frames: Vec<(Frame, Scale)>,
}

impl<'a> Stack<'a> {
    /// Draws the header. `sides` has the left and right edges of the panels. These have the given
    /// `heights`, unless the user chose the plot's height.
    pub(super) fn new(
        custom: &Custom,
        header: &Header,
        sides: Frame,
        mut heights: Vec<f64>,
        end_s: f64,
        marks: &'a [Mark],
    ) -> Self {
        let x = Scale::seconds(end_s, 6);
        let time_to_x = |at_s: f64| sides.left + x.fraction_at(at_s) * (sides.right - sides.left);
        let marks = Marks::new(marks, time_to_x, x.high(), header.width, custom.event_rows);
        let labels_top = header.height() + Y_NAME_HEIGHT + 4.0;
        let mut top = labels_top + marks.height;
        let count = heights.len();
        let reserved_with = |gap: f64| top + float(count - 1) * gap + X_AXIS_HEIGHT;
        let shares_axis = custom.is_short_of_height(reserved_with(PANEL_GAP), count);
        let gap = if shares_axis {
            SHARED_AXIS_HEIGHT + Y_NAME_HEIGHT
        } else {
            PANEL_GAP
        };
        let reserved = reserved_with(gap);
        if let Some(height) = custom.panel_height(reserved, count) {
            heights.fill(height);
        }
        let mut frames = Vec::new();
        for (index, height) in heights.iter().enumerate() {
            let mut x = x.clone();
            if shares_axis && index + 1 < count {
                x.remove_labels();
            }
            let bottom = top + height;
            frames.push((
                Frame {
                    top,
                    bottom,
                    ..sides
                },
                x,
            ));
            top = bottom + gap;
        }
        Stack {
            canvas: header.canvas(reserved + heights.iter().sum::<f64>()),
            marks,
            labels_top,
            frames,
        }
    }

    /// Returns the panel with this index, without drawing anything.
    pub(super) fn panel(&self, index: usize, y: Scale) -> Panel<'_> {
        let (frame, x) = self.frames[index].clone();
        Panel::new(&self.canvas, frame, x, y)
    }

    /// Draws the marks, and the axes of all panels, each with its vertical scale and name.
    pub(super) fn draw_panels(&self, x_name: &str, y_axes: Vec<(Scale, String)>) -> Vec<Panel<'_>> {
        let mut panels = Vec::new();
        for (index, (y, y_name)) in y_axes.into_iter().enumerate() {
            let panel = self.panel(index, y);
            let top = if index == 0 {
                self.labels_top
            } else {
                panel.frame.top
            };
            let is_last = index + 1 == self.frames.len();
            panel.axes_below(top, is_last.then_some(x_name), &y_name);
            panels.push(panel);
        }
        self.marks.draw(&self.canvas, &panels);
        panels
    }
}
