//! The elements of a drawn plot, from which `svg`, `pdf` and `png` write their formats.

use super::style::Paint;

/// Coordinates are whole tenths of a pixel, so that equal inputs give equal bytes.
pub(super) const TENTHS: f64 = 10.0;

/// The printed size of a pixel. A plot of the default width then fills a line of LaTeX's `article`,
/// 345 points, and its text has 8.6 points. If it is scaled to a column of 8.6 cm, its text has 6
/// points.
pub(super) const POINTS_PER_PIXEL: f64 = 0.575;

pub(crate) const PIXELS_PER_CM: f64 = 72.0 / 2.54 / POINTS_PER_PIXEL;

/// A drawn plot, independent of its file format.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Drawing {
    pub(super) elements: Vec<Element>,
    pub(super) width: f64,
    pub(crate) height: f64,
    /// Whether every panel says that it has no data.
    pub(crate) is_blank: bool,
    /// The events of a timeline that have no label, each with its time.
    pub(crate) unlabelled_events: Vec<String>,
    /// The width and the height of the SVG with their unit, if the user chose them.
    pub(super) svg_size: Option<[String; 2]>,
    /// The command that the file names as its producer.
    pub(super) producer: &'static str,
}

/// A position in tenths of a pixel from the upper left corner.
pub(super) type Position = (i32, i32);

/// The position of a text relative to its point.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Anchor {
    /// The text begins at the point.
    Start,
    /// The text ends at the point.
    End,
    Middle,
}

/// A drawn element.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Element {
    Shape(Shape, ShapeStyle),
    Text(Label),
    /// An invisible rectangle between two corners, and the text of its tooltip.
    Tooltip(Position, Position, String),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Shape {
    /// A rectangle between two corners.
    Rect(Position, Position),
    Path(Vec<Position>),
    Polygon(Vec<Position>),
    /// A circle with its centre and radius.
    Circle(Position, u32),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ShapeStyle {
    Fill(Paint),
    /// A line with its width.
    Stroke(Paint, u32),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Label {
    pub(super) text: String,
    /// Where the text begins, ends or has its middle.
    pub(super) x: i32,
    /// The baseline, in pixels of the plot.
    pub(super) baseline: f64,
    pub(super) anchor: Anchor,
    pub(super) bold: bool,
    /// Whether the text has an outline in the background colour, which separates it from lines
    /// behind it.
    pub(super) has_halo: bool,
    pub(super) paint: Paint,
}
