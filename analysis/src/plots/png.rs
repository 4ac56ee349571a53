//! Writes drawings as PNG for Word and slides, with the colours and fonts of the PDF.

use std::io::Write as _;

use flate2::write::ZlibEncoder;
use flate2::{Compression, Crc};
use tiny_skia::{
    Color, FillRule, LineJoin, Path, PathBuilder, Pixmap, Rect, Stroke, StrokeDash, Transform,
};

use super::drawing::{Drawing, Element, Label, PIXELS_PER_CM, Position, Shape, ShapeStyle, TENTHS};
use super::pdf::font::TextLayout;
use super::pdf::rgb;
use super::style::{Paint, Role};
use super::text::FONT_SIZE;

/// The default number of PNG pixels for one pixel of a plot. It gives 376 dpi.
pub(crate) const PNG_SCALE: f64 = 3.0;

impl Drawing {
    /// Returns the complete PNG, with `scale` pixels for each pixel of the plot.
    pub(crate) fn png(&self, scale: f64) -> Vec<u8> {
        let [width, height] = [self.width, self.height].map(|side| (side * scale).round() as u32);
        let mut raster = Raster {
            pixmap: Pixmap::new(width, height).expect("a plot has a positive, bounded size"),
            transform: Transform::from_scale(scale as f32, scale as f32),
        };
        raster.pixmap.fill(Color::WHITE);
        for element in &self.elements {
            match element {
                Element::Shape(shape, style) => raster.draw(outline(shape), *style),
                Element::Text(label) => raster.text(label),
                Element::Tooltip(..) => {}
            }
        }
        let pixels_per_metre = (PIXELS_PER_CM * 100.0 * scale).round() as u32;
        encode(&raster.pixmap, pixels_per_metre, self.producer)
    }
}

struct Raster {
    pixmap: Pixmap,
    transform: Transform,
}

impl Raster {
    /// The path is `None` if it is empty, such as that of a space.
    fn draw(&mut self, path: Option<Path>, style: ShapeStyle) {
        let Some(path) = path else { return };
        let Raster { pixmap, transform } = self;
        match style {
            ShapeStyle::Fill(paint) => {
                pixmap.fill_path(&path, &brush(paint), FillRule::Winding, *transform, None);
            }
            ShapeStyle::Stroke(paint, width) => {
                let dashes = paint.dashes().iter().copied().map(f32::from);
                let stroke = Stroke {
                    width: pixels(width),
                    line_join: LineJoin::Round,
                    dash: StrokeDash::new(dashes.collect(), 0.0),
                    ..Stroke::default()
                };
                pixmap.stroke_path(&path, &brush(paint), &stroke, *transform, None);
            }
        }
    }

    fn text(&mut self, label: &Label) {
        let layout = TextLayout::new(label);
        let mut outlines = PathBuilder::new();
        let mut left = layout.left;
        for &code in &layout.encoded {
            let mut glyph = Glyph(PathBuilder::new());
            layout.font.outline(code, &mut glyph);
            // Glyph coordinates are in thousandths of the font size, and their y axis points up.
            let unit = FONT_SIZE / 1000.0;
            let placement =
                Transform::from_scale((unit * layout.horizontal_scale) as f32, -unit as f32)
                    .post_translate(left as f32, label.baseline as f32);
            if let Some(path) = glyph.0.finish().and_then(|path| path.transform(placement)) {
                outlines.push_path(&path);
            }
            left += layout.font.width(&[code]) * FONT_SIZE * layout.horizontal_scale;
        }
        let outlines = outlines.finish();
        if label.has_halo {
            self.draw(
                outlines.clone(),
                super::canvas::line(Role::Paper.into(), 4.0),
            );
        }
        self.draw(outlines, ShapeStyle::Fill(label.paint));
    }
}

fn brush(paint: Paint) -> tiny_skia::Paint<'static> {
    let [red, green, blue] = rgb(paint);
    let mut brush = tiny_skia::Paint::default();
    brush.set_color(Color::from_rgba(red, green, blue, 1.0).expect("channels are from 0 to 1"));
    brush
}

fn pixels(tenths: impl Into<f64>) -> f32 {
    (tenths.into() / TENTHS) as f32
}

fn outline(shape: &Shape) -> Option<Path> {
    match shape {
        Shape::Rect((left, top), (right, bottom)) => {
            let [left, top, right, bottom] = [*left, *top, *right, *bottom].map(pixels);
            Rect::from_ltrb(left, top, right, bottom).map(PathBuilder::from_rect)
        }
        Shape::Circle((x, y), radius) => {
            PathBuilder::from_circle(pixels(*x), pixels(*y), pixels(*radius))
        }
        // Polygons are only filled, which closes them.
        Shape::Path(points) | Shape::Polygon(points) => polyline(points),
    }
}

fn polyline(points: &[Position]) -> Option<Path> {
    let (&(x, y), rest) = points.split_first()?;
    let mut path = PathBuilder::new();
    path.move_to(pixels(x), pixels(y));
    for &(x, y) in rest {
        path.line_to(pixels(x), pixels(y));
    }
    path.finish()
}

struct Glyph(PathBuilder);

impl ttf_parser::OutlineBuilder for Glyph {
    fn move_to(&mut self, x: f32, y: f32) {
        self.0.move_to(x, y);
    }

    fn line_to(&mut self, x: f32, y: f32) {
        self.0.line_to(x, y);
    }

    fn quad_to(&mut self, x1: f32, y1: f32, x: f32, y: f32) {
        self.0.quad_to(x1, y1, x, y);
    }

    fn curve_to(&mut self, x1: f32, y1: f32, x2: f32, y2: f32, x: f32, y: f32) {
        self.0.cubic_to(x1, y1, x2, y2, x, y);
    }

    fn close(&mut self) {
        self.0.close();
    }
}

/// Writes the chunks of the file. The crate `png` would add two more implementations of deflate to
/// the build.
fn encode(pixmap: &Pixmap, pixels_per_metre: u32, producer: &str) -> Vec<u8> {
    const RGBA_8_BITS: &[u8] = &[8, 6, 0, 0, 0];
    const NO_FILTER: &[u8] = &[0];
    const METRE: &[u8] = &[1];
    let mut rows = ZlibEncoder::new(Vec::new(), Compression::default());
    for row in pixmap.data().chunks(pixmap.width() as usize * 4) {
        let written = rows.write_all(&[NO_FILTER, row].concat());
        written.expect("writing to memory cannot fail");
    }
    let [width, height, density] =
        [pixmap.width(), pixmap.height(), pixels_per_metre].map(u32::to_be_bytes);
    let mut file = b"\x89PNG\r\n\x1a\n".to_vec();
    for (name, data) in [
        (b"IHDR", [&width, &height, RGBA_8_BITS].concat()),
        (b"pHYs", [&density, &density, METRE].concat()),
        (b"tEXt", format!("Software\0{producer}").into_bytes()),
        (
            b"IDAT",
            rows.finish().expect("writing to memory cannot fail"),
        ),
        (b"IEND", Vec::new()),
    ] {
        let chunk = [name, &data[..]].concat();
        let mut crc = Crc::new();
        crc.update(&chunk);
        file.extend((data.len() as u32).to_be_bytes());
        file.extend(chunk);
        file.extend(crc.sum().to_be_bytes());
    }
    file
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;
    use crate::plots::Colour;
    use crate::plots::canvas::Canvas;
    use crate::plots::drawing::Anchor;

    #[test]
    fn shapes_and_letters_reach_their_pixels() {
        let pixels = |text| {
            let canvas = Canvas::sized(40.0, 20.0);
            canvas.rect((0.0, 0.0), (10.0, 10.0), Role::Data(Colour::Hue(0)).into());
            canvas.text((20.0, 10.0), text, Anchor::Start);
            let png = canvas.finish("").png(2.0);
            assert!(png.ends_with(b"IEND\xae\x42\x60\x82"));
            let data = png.windows(4).position(|name| name == b"IDAT").unwrap() + 4;
            let mut rows = Vec::new();
            flate2::read::ZlibDecoder::new(&png[data..])
                .read_to_end(&mut rows)
                .unwrap();
            rows.chunks(1 + 80 * 4)
                .flat_map(|row| row[1..].as_chunks::<4>().0.to_vec())
                .collect::<Vec<_>>()
        };
        let blank = pixels(" ");
        assert_eq!(blank.len(), 80 * 40);
        assert_eq!(
            blank[19 * 80 + 19..][..2],
            [[0x00, 0x5a, 0x9e, 0xff], [0xff; 4]]
        );
        let [blank, plain, umlaut] =
            [" ", "a", "ä"].map(|text| pixels(text).iter().filter(|pixel| pixel[0] < 128).count());
        assert!(
            blank == 400 && blank < plain && plain < umlaut,
            "{blank} {plain} {umlaut}"
        );
    }
}
