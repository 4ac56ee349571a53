//! Writes drawings as PDF for papers, in light colours.
//!
//! Text stays text, and the file contains its fonts (`pdf/font.rs`). Colours are blended with the
//! background instead of being translucent, because some publishers refuse translucent pictures.
//! The file has no date: equal plots produce equal bytes.

pub(super) mod font;
#[cfg(test)]
pub(super) mod read;

use font::{Font, TextLayout};
use pdf_writer::types::LineJoinStyle;
use pdf_writer::{Content, Finish as _, Pdf, Rect, Ref, Str, TextStr};

use super::drawing::{
    Drawing, Element, Label, POINTS_PER_PIXEL, Position, Shape, ShapeStyle, TENTHS,
};
use super::style::{Paint, Role};
use super::text;

const INFO: Ref = Ref::new(1);
const CATALOG: Ref = Ref::new(2);
const PAGES: Ref = Ref::new(3);
const PAGE: Ref = Ref::new(4);
const CONTENT: Ref = Ref::new(5);

/// The distance from the ends of a quarter circle to the control points of its Bézier curve, as a
/// fraction of the radius.
const BEZIER_KAPPA: f64 = 0.552_285;

/// Returns the complete PDF.
pub(super) fn pdf(drawing: &Drawing, title: &str, alt: &str) -> Vec<u8> {
    let Drawing { width, height, .. } = *drawing;
    let scale = POINTS_PER_PIXEL;
    let mut pdf = Pdf::new();
    // pdfLaTeX warns of pictures with a later version than its own.
    pdf.set_version(1, 4);
    // This comes first, because Telegraft looks for the producer only at the start of a file.
    pdf.document_info(INFO)
        .producer(TextStr(drawing.producer))
        .title(TextStr(title))
        .subject(TextStr(alt));
    pdf.catalog(CATALOG).pages(PAGES);
    pdf.pages(PAGES).kids([PAGE]).count(1);
    let mut page = pdf.page(PAGE);
    let size = Rect::new(0.0, 0.0, to_f32(width * scale), to_f32(height * scale));
    page.parent(PAGES).contents(CONTENT).media_box(size);
    let mut used_fonts = vec![Font::Regular, Font::Bold];
    used_fonts.retain(|font| uses_font(drawing, *font));
    let mut resources = page.resources();
    let mut fonts = resources.fonts();
    let mut next_id = Ref::new(CONTENT.get() + 1);
    // Each font needs three objects: the font, its descriptor and its file.
    let objects: Vec<[Ref; 3]> = used_fonts
        .iter()
        .map(|_| [next_id.bump(), next_id.bump(), next_id.bump()])
        .collect();
    for (font, [id, ..]) in used_fonts.iter().zip(&objects) {
        fonts.pair(font.name(), *id);
    }
    fonts.finish();
    resources.finish();
    page.finish();
    for (font, objects) in used_fonts.into_iter().zip(objects) {
        font.embed(&mut pdf, objects);
    }

    let mut page = Page {
        content: Content::new(),
        height,
    };
    let scale = to_f32(scale);
    page.content
        .transform([scale, 0.0, 0.0, scale, 0.0, 0.0])
        .set_line_join(LineJoinStyle::RoundJoin);
    for element in &drawing.elements {
        match element {
            Element::Shape(shape, style) => page.shape(shape, *style),
            Element::Text(text) => page.text(text),
            Element::Tooltip(..) => {}
        }
    }
    pdf.stream(CONTENT, &page.content.finish());
    pdf.finish()
}

fn uses_font(drawing: &Drawing, font: Font) -> bool {
    drawing
        .elements
        .iter()
        .any(|element| matches!(element, Element::Text(label) if Font::for_label(label) == font))
}

fn to_f32(value: f64) -> f32 {
    value as f32
}

/// Returns red, green and blue from 0 to 1, blended with the background.
pub(super) fn rgb(paint: Paint) -> [f32; 3] {
    let channels = |role: Role| {
        let hex = role.light().trim_start_matches('#');
        let colour = u32::from_str_radix(hex, 16).expect("colours have six hexadecimal digits");
        let [_, rgb @ ..] = colour.to_be_bytes();
        rgb.map(|channel| f64::from(channel) / 255.0)
    };
    let foreground = channels(paint.role);
    let paper = channels(Role::Paper);
    let opacity = paint.opacity.clamp(0.0, 1.0);
    [0, 1, 2].map(|channel| {
        let mixed = foreground[channel] * opacity + paper[channel] * (1.0 - opacity);
        to_f32((mixed * 1000.0).round() / 1000.0)
    })
}

/// The content of the page, in pixels of the plot.
struct Page {
    content: Content,
    height: f64,
}

impl Page {
    /// Converts a position to PDF coordinates, whose origin is at the lower edge.
    fn to_pdf(&self, (x, y): Position) -> (f32, f32) {
        (
            to_f32(f64::from(x) / TENTHS),
            to_f32(self.height - f64::from(y) / TENTHS),
        )
    }

    fn shape(&mut self, shape: &Shape, style: ShapeStyle) {
        let (ShapeStyle::Fill(paint) | ShapeStyle::Stroke(paint, _)) = style;
        let [red, green, blue] = rgb(paint);
        match style {
            ShapeStyle::Fill(_) => self.content.set_fill_rgb(red, green, blue),
            ShapeStyle::Stroke(_, width) => {
                let dashes = paint.dashes().iter().map(|length| f32::from(*length));
                self.content
                    .set_stroke_rgb(red, green, blue)
                    .set_line_width(to_f32(f64::from(width) / TENTHS))
                    .set_dash_pattern(dashes, 0.0)
            }
        };
        match shape {
            Shape::Path(points) => self.path(points),
            Shape::Polygon(corners) => {
                self.path(corners);
                self.content.close_path();
            }
            Shape::Rect(one, other) => {
                let (x, y) = self.to_pdf(*one);
                let (x2, y2) = self.to_pdf(*other);
                self.content.rect(x, y, x2 - x, y2 - y);
            }
            Shape::Circle(centre, radius) => self.circle(*centre, *radius),
        }
        match style {
            ShapeStyle::Fill(_) => self.content.fill_nonzero(),
            ShapeStyle::Stroke(..) => self.content.stroke(),
        };
    }

    fn path(&mut self, points: &[Position]) {
        for (index, point) in points.iter().enumerate() {
            let (x, y) = self.to_pdf(*point);
            if index == 0 {
                self.content.move_to(x, y);
            } else {
                self.content.line_to(x, y);
            }
        }
    }

    fn circle(&mut self, (x, y): Position, radius: u32) {
        let x = f64::from(x) / TENTHS;
        let y = self.height - f64::from(y) / TENTHS;
        let radius = f64::from(radius) / TENTHS;
        let at = |across: f64, up: f64| (to_f32(x + across * radius), to_f32(y + up * radius));
        let (right, middle) = at(1.0, 0.0);
        self.content.move_to(right, middle);
        // The directions of the quarters' ends, counterclockwise.
        let ends = [(1.0, 0.0), (0.0, 1.0), (-1.0, 0.0), (0.0, -1.0), (1.0, 0.0)];
        for &[(x1, y1), (x2, y2)] in ends.array_windows() {
            let control1 = at(x1 + x2 * BEZIER_KAPPA, y1 + y2 * BEZIER_KAPPA);
            let control2 = at(x2 + x1 * BEZIER_KAPPA, y2 + y1 * BEZIER_KAPPA);
            let end = at(x2, y2);
            self.content
                .cubic_to(control1.0, control1.1, control2.0, control2.1, end.0, end.1);
        }
        self.content.close_path();
    }

    fn text(&mut self, label: &Label) {
        let TextLayout {
            font,
            encoded,
            left,
            width,
            horizontal_scale,
        } = TextLayout::new(label);
        let baseline = self.height - label.baseline;

        if label.has_halo {
            let [red, green, blue] = rgb(Role::Paper.into());
            self.content
                .set_fill_rgb(red, green, blue)
                .rect(
                    to_f32(left - 1.5),
                    to_f32(baseline - 0.22 * text::FONT_SIZE),
                    to_f32(width + 3.0),
                    to_f32(0.96 * text::FONT_SIZE),
                )
                .fill_nonzero();
        }
        let [red, green, blue] = rgb(label.paint);
        self.content
            .set_fill_rgb(red, green, blue)
            .begin_text()
            .set_font(font.name(), to_f32(text::FONT_SIZE))
            .set_horizontal_scaling(to_f32(horizontal_scale * 100.0))
            .next_line(to_f32(left), to_f32(baseline))
            .show(Str(&encoded))
            .end_text();
    }
}
