//! Two panels below a legend that share the seconds of a run as their horizontal axis.

use super::Mark;
use super::canvas::{Canvas, WIDTH};
use super::legend::Legend;
use super::panel::{Frame, Panel, X_TICKS_HEIGHT, Y_NAME_HEIGHT};
use super::scale::Scale;
use super::time::Marks;

/// The name of the horizontal axis.
pub(crate) const SECONDS: &str = "time since measurement start (s)";

/// The canvas and the layout of two stacked panels.
pub(super) struct Stack<'a> {
    pub(super) canvas: Canvas,
    pub(super) marks: Marks<'a>,
    /// Where the labels of the marks begin. The name of the upper axis is above it.
    labels_top: f64,
    frames: [Frame; 2],
    x: Scale,
}

impl<'a> Stack<'a> {
    /// Draws the legend. `sides` has the left and right edges of the panels. The `heights` are
    /// those of the upper panel, of the name above the lower one, and of the lower one.
    pub(super) fn new(
        legend: &Legend,
        sides: Frame,
        heights: [f64; 3],
        end_s: f64,
        marks: &'a [Mark],
    ) -> Self {
        let x = Scale::seconds(end_s, 6);
        let time_to_x = |at_s: f64| sides.left + x.fraction_at(at_s) * (sides.right - sides.left);
        let marks = Marks::new(marks, time_to_x, x.high(), WIDTH, None);
        let labels_top = legend.height + Y_NAME_HEIGHT + 4.0;
        let frame = |top: f64, height: f64| Frame {
            top,
            bottom: top + height,
            ..sides
        };
        let [upper_height, name_height, lower_height] = heights;
        let upper = frame(labels_top + marks.height, upper_height);
        let lower = frame(
            upper.bottom + X_TICKS_HEIGHT + name_height + 8.0,
            lower_height,
        );
        let canvas = legend.canvas(lower.bottom);
        Stack {
            canvas,
            marks,
            labels_top,
            frames: [upper, lower],
            x,
        }
    }

    /// Returns the panels without drawing anything.
    pub(super) fn panels(&self, [upper, lower]: [Scale; 2]) -> [Panel<'_>; 2] {
        [(self.frames[0], upper), (self.frames[1], lower)]
            .map(|(frame, y)| Panel::new(&self.canvas, frame, self.x.clone(), y))
    }

    /// Draws the axes of both panels with these names, and the marks.
    pub(super) fn axes(&self, [upper, lower]: &[Panel<'_>; 2], names: [&str; 2]) {
        upper.axes_below(self.labels_top, None, names[0]);
        lower.axes(Some(SECONDS), names[1]);
        self.marks.draw(&self.canvas, &[upper, lower]);
    }
}
