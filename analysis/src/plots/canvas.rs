//! A drawing area for text and shapes, measured in pixels of the plot.

use std::rc::Rc;

use plotters::coord::Shift;
use plotters::drawing::{DrawingArea, IntoDrawingArea};
use plotters::element::{Circle, PathElement, Polygon, Rectangle};
use plotters::style::{IntoFont, ShapeStyle, TextStyle};
use plotters_backend::text_anchor::{HPos, Pos, VPos};
use plotters_backend::{FontFamily, FontStyle};

use super::backend::{Drawing, Element, Recorder, TENTHS};
use super::style::{Paint, Role, Shape};
use super::text::{LINE_HEIGHT, SIZE, float};

/// The width of a plot, in pixels. Text of [`SIZE`] stays readable if the plot is scaled down to
/// 390.
pub(super) const WIDTH: f64 = 600.0;

/// Drawing only appends to a list, which cannot fail.
const RECORDS: &str = "recording an element does not fail";

/// The position of a text relative to its point.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Side {
    /// The text begins at the point.
    Right,
    /// The text ends at the point.
    Left,
    Middle,
}

/// A plot in progress. Coordinates are pixels from the upper left corner.
pub(super) struct Canvas {
    drawing: Drawing,
    root: DrawingArea<Recorder, Shift>,
    pub(super) height: f64,
}

/// Converts pixels of the plot to those of the backend.
pub(super) fn tenths(pixels: f64) -> i32 {
    #[allow(
        clippy::cast_possible_truncation,
        reason = "the range is that of a canvas, and the cast saturates"
    )]
    let tenths = (pixels.clamp(-1e5, 1e5) * TENTHS).round() as i32;
    tenths
}

fn point((x, y): (f64, f64)) -> (i32, i32) {
    (tenths(x), tenths(y))
}

fn lengths(pixels: f64) -> u32 {
    u32::try_from(tenths(pixels)).unwrap_or(0)
}

/// Returns the style of a line with a width of `width` pixels.
pub(super) fn line(paint: Paint, width: f64) -> ShapeStyle {
    ShapeStyle::from(paint).stroke_width(lengths(width))
}

impl Canvas {
    pub(super) fn new(height: f64) -> Canvas {
        let drawing = Drawing::default();
        let backend = Recorder {
            drawing: Rc::clone(&drawing),
            size: (lengths(WIDTH), lengths(height)),
        };
        let canvas = Canvas {
            drawing,
            root: backend.into_drawing_area(),
            height,
        };
        canvas.rect((0.0, 0.0), (WIDTH, height), Role::Paper.into());
        canvas
    }

    /// The area for plotters' own coordinates.
    pub(super) fn root(&self) -> &DrawingArea<Recorder, Shift> {
        &self.root
    }

    /// Draws text that is vertically centred at `at`.
    pub(super) fn text(&self, at: (f64, f64), text: &str, side: Side) {
        self.styled(at, text, side, Role::Ink, FontStyle::Normal);
    }

    /// Draws lines of text below each other. The first begins at `(x, y)`.
    pub(super) fn lines(&self, (x, y): (f64, f64), lines: &[String], font: FontStyle) {
        for (nth, text) in lines.iter().enumerate() {
            let at = (x, y + float(nth) * LINE_HEIGHT);
            self.styled(at, text, Side::Right, Role::Ink, font);
        }
    }

    /// Draws text with a colour and a font style.
    pub(super) fn styled(
        &self,
        at: (f64, f64),
        text: &str,
        side: Side,
        role: Role,
        font: FontStyle,
    ) {
        let side = match side {
            Side::Right => HPos::Left,
            Side::Left => HPos::Right,
            Side::Middle => HPos::Center,
        };
        let font = (FontFamily::SansSerif, SIZE * TENTHS, font).into_font();
        let paint = Paint::from(role);
        let style = TextStyle::from(font)
            .color(&paint)
            .pos(Pos::new(side, VPos::Center));
        self.root.draw_text(text, &style, point(at)).expect(RECORDS);
    }

    pub(super) fn path(&self, points: &[(f64, f64)], style: ShapeStyle) {
        if points.len() < 2 {
            return;
        }
        let points: Vec<(i32, i32)> = points.iter().copied().map(point).collect();
        self.root
            .draw(&PathElement::new(points, style))
            .expect(RECORDS);
    }

    /// Fills the rectangle between two corners.
    pub(super) fn rect(&self, one: (f64, f64), other: (f64, f64), paint: Paint) {
        let style = ShapeStyle::from(paint).filled();
        self.root
            .draw(&Rectangle::new([point(one), point(other)], style))
            .expect(RECORDS);
    }

    /// Draws the outline of the rectangle between two corners.
    pub(super) fn rim(&self, one: (f64, f64), other: (f64, f64), style: ShapeStyle) {
        self.root
            .draw(&Rectangle::new([point(one), point(other)], style))
            .expect(RECORDS);
    }

    /// Draws a marker with a radius of about `size` pixels. Hollow markers are filled with the
    /// colour of the page.
    pub(super) fn marker(
        &self,
        at: (f64, f64),
        shape: Shape,
        paint: Paint,
        hollow: bool,
        size: f64,
    ) {
        let paint = paint.dashed(0);
        let corners: Vec<(f64, f64)> = match shape {
            Shape::Circle => {
                let circle = |style: ShapeStyle| Circle::new(point(at), lengths(size), style);
                let inside = if hollow { Role::Paper.into() } else { paint };
                let inside = circle(ShapeStyle::from(inside).filled());
                self.root.draw(&inside).expect(RECORDS);
                if hollow {
                    self.root.draw(&circle(line(paint, 1.6))).expect(RECORDS);
                }
                return;
            }
            Shape::Cross => {
                let size = size * 0.95;
                for side in [-1.0, 1.0] {
                    let ends = [
                        (at.0 - size, at.1 - side * size),
                        (at.0 + size, at.1 + side * size),
                    ];
                    self.path(&ends, line(paint, 2.2));
                }
                return;
            }
            Shape::Square => [(-0.9, -0.9), (0.9, -0.9), (0.9, 0.9), (-0.9, 0.9)].to_vec(),
            Shape::Diamond => [(0.0, -1.3), (1.3, 0.0), (0.0, 1.3), (-1.3, 0.0)].to_vec(),
            Shape::Up => [(0.0, -1.2), (1.15, 0.85), (-1.15, 0.85)].to_vec(),
            Shape::Down => [(0.0, 1.2), (1.15, -0.85), (-1.15, -0.85)].to_vec(),
        };
        let corners: Vec<(f64, f64)> = corners
            .into_iter()
            .map(|(x, y)| (at.0 + x * size, at.1 + y * size))
            .collect();
        let inside = if hollow { Role::Paper.into() } else { paint };
        let whole: Vec<(i32, i32)> = corners.iter().copied().map(point).collect();
        self.root
            .draw(&Polygon::new(whole, ShapeStyle::from(inside).filled()))
            .expect(RECORDS);
        if hollow {
            let closed: Vec<(f64, f64)> = corners.iter().chain(&corners[..2]).copied().collect();
            self.path(&closed, line(paint, 1.6));
        }
    }

    /// Returns everything that was drawn, in order.
    pub(super) fn finish(self) -> Vec<Element> {
        self.drawing.take()
    }
}
