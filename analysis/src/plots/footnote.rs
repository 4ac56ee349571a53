//! The dagger on values that may be distorted, and the footnotes below a report's plot.

use super::Plot;
use super::canvas::Canvas;
use super::drawing::Anchor;
use super::style::Paint;
use super::text::{FontStyle, LINE_HEIGHT, float, wrap_whole};
use crate::prose::text_if;

/// The fonts of PDF and PNG lack the warning sign of the tables. LaTeX's tables have this sign too.
const DAGGER: &str = "†";

/// The space above and below a footnote, in pixels.
const MARGIN: f64 = 4.0;

/// Puts a dagger before the name of a series or a bar, if it `is_marked`.
pub(crate) fn marked_label(label: &str, is_marked: bool) -> String {
    text_if(is_marked && !label.is_empty(), format!("{DAGGER} ")) + label
}

impl Canvas {
    /// Draws a dagger at the upper left of a point, where no error bar, trial or label is. Its
    /// colour tells neighbouring series apart.
    pub(super) fn dagger(&self, (x, y): (f64, f64), series: Paint) {
        let at = (x - 10.0, y - 10.0);
        self.styled(at, DAGGER, Anchor::Middle, series.role, FontStyle::Bold);
    }
}

impl Plot {
    /// Adds the notes below the plot. Each begins a line.
    pub(crate) fn with_footnotes(mut self, notes: &[String]) -> Plot {
        if notes.is_empty() {
            return self;
        }
        let drawing = &mut self.drawing;
        let lines: Vec<String> = notes
            .iter()
            .flat_map(|note| wrap_whole(note, drawing.width - 4.0))
            .collect();
        let top = drawing.height + MARGIN;
        drawing.height = top + float(lines.len()) * LINE_HEIGHT + MARGIN;
        let canvas = Canvas::sized(drawing.width, drawing.height);
        canvas.lines((2.0, top + LINE_HEIGHT / 2.0), &lines, FontStyle::Normal);
        // The taller background and the footnote go behind the plot.
        let behind = canvas.finish(drawing.producer).elements;
        drawing.elements.splice(..0, behind);
        self
    }
}
