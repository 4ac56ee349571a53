//! A drawing area for text and shapes, measured in pixels of the plot.

use std::cell::{Cell, RefCell};

use super::drawing::{self, Anchor, Drawing, Element, Label, Position, ShapeStyle, TENTHS};
use super::style::{Area, Dot, Marker, Paint, Role};
use super::text::{FONT_SIZE, FontStyle, LINE_HEIGHT, float};

/// The default width of a plot, in pixels. Text of [`FONT_SIZE`] stays readable if the plot is
/// scaled down to 390 pixels.
pub(crate) const WIDTH: f64 = 600.0;

/// A tooltip appears while the pointer is within this many pixels of its mark.
const TOOLTIP_RADIUS: f64 = 7.0;

/// A plot in progress. Coordinates are pixels from the upper left corner.
pub(super) struct Canvas {
    elements: RefCell<Vec<Element>>,
    pub(super) panels: Cell<usize>,
    pub(super) panels_without_data: Cell<usize>,
    pub(super) width: f64,
    pub(super) height: f64,
}

/// Converts pixels to tenths of a pixel, the unit of all stored coordinates.
pub(super) fn tenths(pixels: f64) -> i32 {
    (pixels.clamp(-1e5, 1e5) * TENTHS).round() as i32
}

fn length_in_tenths(pixels: f64) -> u32 {
    u32::try_from(tenths(pixels)).unwrap_or(0)
}

/// Returns the style of a line with a width of `width` pixels.
pub(super) fn line(paint: Paint, width: f64) -> ShapeStyle {
    ShapeStyle::Stroke(paint, length_in_tenths(width))
}

impl Canvas {
    pub(super) fn new(height: f64) -> Canvas {
        Canvas::sized(WIDTH, height)
    }

    pub(super) fn sized(width: f64, height: f64) -> Canvas {
        let canvas = Canvas {
            elements: RefCell::default(),
            panels: Cell::new(0),
            panels_without_data: Cell::new(0),
            width,
            height,
        };
        canvas.rect((0.0, 0.0), (width, height), Role::Paper.into());
        canvas
    }

    /// Returns the nearest position on the canvas.
    fn position(&self, (x, y): (f64, f64)) -> Position {
        (
            tenths(x.clamp(0.0, self.width)),
            tenths(y.min(self.height).max(0.0)),
        )
    }

    /// Returns the positions of a path without repetitions.
    fn positions(&self, points: &[(f64, f64)]) -> Vec<Position> {
        let mut path: Vec<Position> = points.iter().map(|at| self.position(*at)).collect();
        path.dedup();
        path
    }

    fn draw(&self, shape: drawing::Shape, style: ShapeStyle) {
        self.elements
            .borrow_mut()
            .push(Element::Shape(shape, style));
    }

    /// Draws text that is vertically centred at `at`.
    pub(super) fn text(&self, at: (f64, f64), text: &str, anchor: Anchor) {
        self.styled(at, text, anchor, Role::Ink, FontStyle::Normal);
    }

    /// Draws text around `at` on a coloured area, which stays visible behind it.
    pub(super) fn text_on_area(&self, at: (f64, f64), text: &str) {
        self.text(at, text, Anchor::Middle);
        if let Some(Element::Text(label)) = self.elements.borrow_mut().last_mut() {
            label.has_halo = false;
        }
    }

    /// Draws lines of text below each other. The first begins at `(x, y)`.
    pub(super) fn lines(&self, (x, y): (f64, f64), lines: &[String], font: FontStyle) {
        for (index, text) in lines.iter().enumerate() {
            let at = (x, y + float(index) * LINE_HEIGHT);
            self.styled(at, text, Anchor::Start, Role::Ink, font);
        }
    }

    /// Draws text with a colour and a font style.
    pub(super) fn styled(
        &self,
        at: (f64, f64),
        text: &str,
        anchor: Anchor,
        role: Role,
        font: FontStyle,
    ) {
        let (x, y) = at;
        self.elements.borrow_mut().push(Element::Text(Label {
            text: text.to_owned(),
            x: tenths(x),
            // This centres the text: the baseline is half a capital letter below `at`.
            baseline: f64::from(tenths(y)) / TENTHS + 0.36 * FONT_SIZE,
            anchor,
            bold: font == FontStyle::Bold,
            has_halo: true,
            paint: role.into(),
        }));
    }

    pub(super) fn path(&self, points: &[(f64, f64)], style: ShapeStyle) {
        if points.len() > 1 {
            self.draw(drawing::Shape::Path(self.positions(points)), style);
        }
    }

    /// Fills the rectangle between two corners.
    pub(super) fn rect(&self, one: (f64, f64), other: (f64, f64), paint: Paint) {
        self.draw_rect(one, other, ShapeStyle::Fill(paint));
    }

    /// Fills the rectangle between two corners, and outlines it with a line of `width` pixels.
    pub(super) fn area(&self, one: (f64, f64), other: (f64, f64), area: Area, width: f64) {
        self.rect(one, other, area.fill);
        self.draw_rect(one, other, line(area.outline, width));
    }

    fn draw_rect(&self, (x1, y1): (f64, f64), (x2, y2): (f64, f64), style: ShapeStyle) {
        let top_left = self.position((x1.min(x2), y1.min(y2)));
        let bottom_right = self.position((x1.max(x2), y1.max(y2)));
        self.draw(drawing::Shape::Rect(top_left, bottom_right), style);
    }

    /// Draws a marker with a radius of about `size` pixels.
    pub(super) fn marker(&self, at: (f64, f64), dot: Dot, size: f64) {
        let (x, y) = at;
        let paint = dot.paint.solid();
        let fill = ShapeStyle::Fill(if dot.is_hollow {
            Role::Paper.into()
        } else {
            paint
        });
        let corners: Vec<(f64, f64)> = match dot.shape {
            Marker::Circle => {
                let circle = drawing::Shape::Circle(self.position(at), length_in_tenths(size));
                self.draw(circle.clone(), fill);
                if dot.is_hollow {
                    self.draw(circle, line(paint, 1.6));
                }
                return;
            }
            Marker::Cross => {
                let size = size * 0.95;
                for slope in [-1.0, 1.0] {
                    let ends = [(x - size, y - slope * size), (x + size, y + slope * size)];
                    self.path(&ends, line(paint, 2.2));
                }
                return;
            }
            Marker::Square => [(-0.9, -0.9), (0.9, -0.9), (0.9, 0.9), (-0.9, 0.9)].to_vec(),
            Marker::Diamond => [(0.0, -1.3), (1.3, 0.0), (0.0, 1.3), (-1.3, 0.0)].to_vec(),
            Marker::Up => [(0.0, -1.2), (1.15, 0.85), (-1.15, 0.85)].to_vec(),
            Marker::Down => [(0.0, 1.2), (1.15, -0.85), (-1.15, -0.85)].to_vec(),
        };
        let corners: Vec<(f64, f64)> = corners
            .into_iter()
            .map(|(dx, dy)| (x + dx * size, y + dy * size))
            .collect();
        self.draw(drawing::Shape::Polygon(self.positions(&corners)), fill);
        if dot.is_hollow {
            // Repeat the first edge, so that every corner gets a line join.
            let closed: Vec<(f64, f64)> = corners.iter().chain(&corners[..2]).copied().collect();
            self.path(&closed, line(paint, 1.6));
        }
    }

    /// Gives the mark at `(x, y)` a tooltip.
    pub(super) fn tooltip(&self, (x, y): (f64, f64), text: String) {
        let top_left = (x - TOOLTIP_RADIUS, y - TOOLTIP_RADIUS);
        let bottom_right = (x + TOOLTIP_RADIUS, y + TOOLTIP_RADIUS);
        self.tooltip_within(top_left, bottom_right, text);
    }

    /// Like [`Canvas::tooltip`], for the rectangle between two corners.
    pub(super) fn tooltip_within(&self, one: (f64, f64), other: (f64, f64), text: String) {
        let tooltip = Element::Tooltip(self.position(one), self.position(other), text);
        self.elements.borrow_mut().push(tooltip);
    }

    /// Returns everything that was drawn, in order.
    pub(super) fn finish(self, producer: &'static str) -> Drawing {
        let without_data = self.panels_without_data.get();
        Drawing {
            is_blank: without_data > 0 && without_data == self.panels.get(),
            elements: self.elements.into_inner(),
            width: self.width,
            height: self.height,
            unlabelled_events: Vec::new(),
            svg_size: None,
            producer,
        }
    }
}
