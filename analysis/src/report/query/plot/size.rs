//! Parses `plot --size`, and converts it to the pixels in which plots are laid out.

use std::str::FromStr;

use crate::plots::{PIXELS_PER_CM, PNG_SCALE, WIDTH};

/// A lower picture is small. One in pixels is laid out at least this high, so that its text does
/// not crowd out the data.
const MIN_HEIGHT: f64 = 380.0;

/// The size of a picture: `8.5x6cm`, `5x3in` or `1600x900px`.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    /// In pixels of the plot.
    pub(super) width: f64,
    /// In pixels of the plot.
    pub(super) height: f64,
    pub(super) png_scale: f64,
    /// Width and height as they were given.
    given: [f64; 2],
    /// `None` for pixels.
    unit: Option<&'static str>,
}

impl Size {
    pub(super) fn is_small(self) -> bool {
        self.height.round() < MIN_HEIGHT
    }

    /// Returns the attributes `width` and `height` of an SVG.
    pub(super) fn in_svg(self) -> [String; 2] {
        self.given
            .map(|side| format!("{side}{}", self.unit.unwrap_or_default()))
    }
}

impl FromStr for Size {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Size, Self::Err> {
        const SYNTAX_ERROR: &str =
            "write WIDTHxHEIGHT with a unit, such as 8.5x6cm, 5x3in or 1600x900px";
        /// The bounds of each side. They leave room for the labels, and keep a PNG below 150 MB of
        /// memory.
        const RANGE_ERROR: &str = "each side must be from 4 to 40 cm, or from 200 to 6000 px";
        let unit = ["cm", "in"].into_iter().find(|unit| text.ends_with(unit));
        let numbers = text.replace(unit.unwrap_or("px"), "");
        let (width, height) = numbers.split_once(['x', '×']).ok_or(SYNTAX_ERROR)?;
        let [Ok(width), Ok(height)] = [width, height].map(|side| side.trim().parse::<f64>()) else {
            return Err(SYNTAX_ERROR);
        };
        let zoom = (width / WIDTH).min(height / MIN_HEIGHT);
        let (bounds, pixels_per_unit, png_scale) = match unit {
            Some("cm") => (4.0..=40.0, PIXELS_PER_CM, PNG_SCALE),
            Some(_) => (4.0 / 2.54..=40.0 / 2.54, PIXELS_PER_CM * 2.54, PNG_SCALE),
            None => (200.0..=6000.0, 1.0 / zoom, zoom),
        };
        let [width_px, height_px] =
            [width, height].map(|side| (side * pixels_per_unit * 100.0).round() / 100.0);
        if !bounds.contains(&width) || !bounds.contains(&height) {
            return Err(RANGE_ERROR);
        }
        Ok(Size {
            width: width_px,
            height: height_px,
            png_scale,
            given: [width, height],
            unit,
        })
    }
}
