//! The style of plots: roles instead of colours, palettes for light and dark pages, dashes and
//! markers.
//!
//! The SVG has a class and the light colour for each role. Viewers with style sheets use the class,
//! whose colour depends on the reader's colour scheme. Other viewers and printers use the light
//! one.

use std::fmt::Write as _;

use strum::VariantArray;

/// What a series stands for, which decides its colour. Equal things have the same colour in all
/// plots of a report.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Colour {
    /// One of several things without an order, by its index: a workload, an operation or a replica.
    Hue(usize),
    /// A system with replicas, by the rank of their number. More replicas have a stronger colour.
    Shade(usize),
    /// The `null` system, which stores nothing.
    Null,
}

/// The number of hues.
const HUES: usize = 6;

/// The number of shades.
const SHADES: usize = 4;

/// Hues for light pages, after the palette of Okabe and Ito ("Color Universal Design", 2008). The
/// first three also differ in lightness, and all have a contrast of 3 : 1 with white.
const LIGHT_HUES: [&str; HUES] = [
    "#005a9e", "#d55e00", "#2a9d62", "#b0608f", "#2f8fc4", "#8a6a00",
];

/// The same hues for dark pages.
const DARK_HUES: [&str; HUES] = [
    "#7cc4f5", "#f0752b", "#0f9a6c", "#d98fb8", "#5a8fd6", "#e6b840",
];

/// Shades of purple for light pages. None of the hues above is purple.
const LIGHT_SHADES: [&str; SHADES] = ["#b07cd8", "#8440b8", "#54168c", "#240746"];

/// The same shades for dark pages.
const DARK_SHADES: [&str; SHADES] = ["#8a55c8", "#ad82e0", "#d0b4f2", "#f3eafe"];

/// Dashes of lines, in pixels. The first line is solid.
const DASHES: [&[u8]; 6] = [
    &[],
    &[9, 4],
    &[3, 3],
    &[12, 3, 3, 3],
    &[18, 4],
    &[12, 3, 3, 3, 3, 3],
];

/// The indexes into [`DASHES`] for successive series with the same colour. The first is solid.
const SERIES_DASHES: [u8; 4] = [0, 3, 4, 5];

/// The dash of reference lines.
pub(super) const REFERENCE_DASH: u8 = 1;

/// The dash of the lines that mark leader changes.
pub(super) const DOTTED: u8 = 2;

/// The purpose of a line or an area.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Role {
    /// Text and other important elements.
    Ink,
    /// Axes, ticks and their labels.
    Axis,
    /// Lines behind the data.
    Grid,
    /// The background of the page, also inside hollow markers.
    Paper,
    /// Data of a series.
    Data(Colour),
}

impl Role {
    /// The class in the style sheet, without the prefix for stroke or fill.
    pub(super) fn class(self) -> String {
        match self {
            Role::Ink => "ink".to_owned(),
            Role::Axis => "axis".to_owned(),
            Role::Grid => "grid".to_owned(),
            Role::Paper => "paper".to_owned(),
            Role::Data(Colour::Hue(index)) => format!("s{}", index % HUES + 1),
            Role::Data(Colour::Shade(index)) => format!("r{}", index % SHADES + 1),
            Role::Data(Colour::Null) => "null".to_owned(),
        }
    }

    /// The colour on light pages, and that on dark pages.
    fn colours(self) -> (&'static str, &'static str) {
        match self {
            Role::Ink => ("#1a1a1a", "#ececec"),
            Role::Axis => ("#545454", "#b4b4b4"),
            Role::Grid => ("#dddddd", "#3a3a3a"),
            Role::Paper => ("#ffffff", "#161616"),
            Role::Data(Colour::Hue(index)) => (LIGHT_HUES[index % HUES], DARK_HUES[index % HUES]),
            Role::Data(Colour::Shade(index)) => {
                (LIGHT_SHADES[index % SHADES], DARK_SHADES[index % SHADES])
            }
            Role::Data(Colour::Null) => ("#666666", "#9a9a9a"),
        }
    }

    /// The colour on light pages, and where style sheets are not supported.
    pub(super) fn light(self) -> &'static str {
        let (light, _) = self.colours();
        light
    }

    fn dark(self) -> &'static str {
        let (_, dark) = self.colours();
        dark
    }

    fn all() -> impl Iterator<Item = Role> {
        [Role::Ink, Role::Axis, Role::Grid, Role::Paper]
            .into_iter()
            .chain(Colour::all().map(Role::Data))
    }
}

impl Colour {
    fn all() -> impl Iterator<Item = Colour> {
        let hues = (0..HUES).map(Colour::Hue);
        let shades = (0..SHADES).map(Colour::Shade);
        hues.chain(shades).chain([Colour::Null])
    }

    /// Returns the same colour with the smallest index.
    fn normalized(self) -> Colour {
        match self {
            Colour::Hue(index) => Colour::Hue(index % HUES),
            Colour::Shade(index) => Colour::Shade(index % SHADES),
            Colour::Null => Colour::Null,
        }
    }

    /// Returns an index into [`SHAPES`].
    fn marker_index(self) -> usize {
        match self.normalized() {
            Colour::Hue(index) | Colour::Shade(index) => index,
            Colour::Null => SHAPES.len() - 1,
        }
    }
}

/// The line and the marker of a series.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct SeriesStyle {
    pub(super) line: Paint,
    pub(super) shape: Marker,
}

/// Returns the styles of a plot's series. Series with the same colour differ in dashes and markers.
pub(super) fn series_styles(colours: impl Iterator<Item = Colour>) -> Vec<SeriesStyle> {
    let mut used: Vec<Colour> = Vec::new();
    let mut styles = Vec::new();
    for colour in colours {
        let colour = colour.normalized();
        let earlier_uses = used.iter().filter(|other| **other == colour).count();
        used.push(colour);
        styles.push(SeriesStyle {
            line: Paint::from(Role::Data(colour))
                .dashed(SERIES_DASHES[earlier_uses % SERIES_DASHES.len()]),
            shape: SHAPES[(colour.marker_index() + earlier_uses) % SHAPES.len()],
        });
    }
    styles
}

/// A role with a dash and an opacity.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Paint {
    pub(super) role: Role,
    /// The index of the dash.
    pub(super) dash: u8,
    /// The opacity, from 0 to 1.
    pub(super) opacity: f64,
}

impl From<Role> for Paint {
    fn from(role: Role) -> Paint {
        Paint {
            role,
            dash: 0,
            opacity: 1.0,
        }
    }
}

impl Paint {
    pub(super) fn dashed(self, dash: u8) -> Paint {
        Paint { dash, ..self }
    }

    pub(super) fn solid(self) -> Paint {
        self.dashed(0)
    }

    pub(super) fn faint(self, opacity: f64) -> Paint {
        Paint { opacity, ..self }
    }

    /// Returns an area with this outline, and a fill of the same colour.
    pub(super) fn area(self, opacity: f64) -> Area {
        Area {
            fill: self.faint(opacity),
            outline: self,
        }
    }

    /// Returns the lengths of dashes and gaps, in pixels; none for solid lines.
    pub(super) fn dashes(self) -> &'static [u8] {
        DASHES.get(usize::from(self.dash)).copied().unwrap_or(&[])
    }
}

/// The fill and the outline of a rectangle.
#[derive(Clone, Copy, Debug)]
pub(super) struct Area {
    pub(super) fill: Paint,
    pub(super) outline: Paint,
}

/// The style of a marker.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dot {
    pub(super) shape: Marker,
    pub(super) paint: Paint,
    /// Whether it is filled with the colour of the page.
    pub(super) is_hollow: bool,
}

/// The shapes of markers, which distinguish series without colour.
#[derive(Clone, Copy, Debug, Eq, PartialEq, VariantArray)]
pub(super) enum Marker {
    Circle,
    Square,
    Up,
    Diamond,
    Down,
    Cross,
}

impl Marker {
    pub(super) fn filled(self, paint: Paint) -> Dot {
        Dot {
            shape: self,
            paint,
            is_hollow: false,
        }
    }

    pub(super) fn hollow(self, paint: Paint) -> Dot {
        Dot {
            is_hollow: true,
            ..self.filled(paint)
        }
    }
}

const SHAPES: &[Marker] = Marker::VARIANTS;

/// Returns the style sheet of a plot. All rules are limited to the class `telegraft-plot`, because
/// a page may contain several plots. Pages can override colours with the variables `--plot-ink`,
/// `--plot-axis`, `--plot-grid`, `--plot-paper`, `--plot-s1` to `--plot-s6` (hues), `--plot-r1` to
/// `--plot-r4` (shades) and `--plot-null`.
pub(super) fn sheet() -> String {
    let mut css = String::from(
        ".telegraft-plot{color-scheme:light dark;max-width:100%;height:auto;\
         font-family:system-ui,-apple-system,\"Segoe UI\",Roboto,\"Helvetica Neue\",Arial,sans-serif;\
         font-variant-numeric:tabular-nums",
    );
    let colours = |palette: fn(Role) -> &'static str| {
        Role::all().fold(String::new(), |mut css, role| {
            let _ = write!(css, ";--tp-{}:{}", role.class(), palette(role));
            css
        })
    };
    css += &colours(Role::light);
    css += "}@media screen and (prefers-color-scheme:dark){.telegraft-plot{";
    css += colours(Role::dark).trim_start_matches(';');
    // Programs without variables, such as Typst, skip this block and use the colours in the
    // attributes.
    css += "}}@supports (fill:var(--tp-ink)){";
    for role in Role::all() {
        let class = role.class();
        let _ = write!(
            css,
            ".telegraft-plot .f-{class}{{fill:var(--plot-{class},var(--tp-{class}))}}\
             .telegraft-plot .l-{class}{{stroke:var(--plot-{class},var(--tp-{class}))}}"
        );
    }
    // An outline in the page's colour separates text from the lines behind it.
    css += "}@supports (paint-order:stroke){.telegraft-plot .rim{paint-order:stroke;\
            stroke:var(--plot-paper,var(--tp-paper));stroke-width:4px;stroke-linejoin:round}}";
    css
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Red, green and blue of linear light, from 0 to 1.
    fn linear(colour: &str) -> [f64; 3] {
        [1, 3, 5].map(|index| {
            let value = u8::from_str_radix(&colour[index..index + 2], 16).unwrap();
            let value = f64::from(value) / 255.0;
            if value <= 0.04045 {
                value / 12.92
            } else {
                ((value + 0.055) / 1.055).powf(2.4)
            }
        })
    }

    /// The contrast of two colours according to WCAG 2.2.
    fn contrast(one: &str, other: &str) -> f64 {
        let luminance = |colour: &str| -> f64 {
            let [red, green, blue] = linear(colour);
            0.2126 * red + 0.7152 * green + 0.0722 * blue
        };
        let (one, other) = (luminance(one), luminance(other));
        (one.max(other) + 0.05) / (one.min(other) + 0.05)
    }

    #[test]
    fn text_and_data_have_enough_contrast_on_light_and_dark_pages() {
        for colour in Colour::all() {
            let role = Role::Data(colour);
            for (colour, paper) in [
                (role.light(), Role::Paper.light()),
                (role.dark(), Role::Paper.dark()),
            ] {
                let contrast = contrast(colour, paper);
                assert!(contrast >= 3.0, "{colour} on {paper}: {contrast:.2}");
            }
        }
        for role in [Role::Ink, Role::Axis] {
            assert!(contrast(role.light(), Role::Paper.light()) >= 4.5);
            assert!(contrast(role.dark(), Role::Paper.dark()) >= 4.5);
        }
    }

    /// Red, green and blue of linear light as readers without red or green cones see them (Machado,
    /// Oliveira and Fernandes, "A Physiologically-based Model for Simulation of Color Vision
    /// Deficiency", 2009).
    const COLOUR_BLIND: [[[f64; 3]; 3]; 2] = [
        [
            [0.152286, 1.052583, -0.204868],
            [0.114503, 0.786281, 0.099216],
            [-0.003882, -0.048116, 1.051998],
        ],
        [
            [0.367322, 0.860646, -0.227968],
            [0.280085, 0.672501, 0.047413],
            [-0.011820, 0.042940, 0.968881],
        ],
    ];

    fn multiply(matrix: &[[f64; 3]; 3], vector: [f64; 3]) -> [f64; 3] {
        matrix.map(|row| row.iter().zip(vector).map(|(one, other)| one * other).sum())
    }

    /// The lightness and the two hue coordinates of Ottosson's Oklab.
    fn oklab(linear: [f64; 3]) -> [f64; 3] {
        let cones = [
            [0.4122214708, 0.5363325363, 0.0514459929],
            [0.2119034982, 0.6806995451, 0.1073969566],
            [0.0883024619, 0.2817188376, 0.6299787005],
        ];
        let lab = [
            [0.2104542553, 0.7936177850, -0.0040720468],
            [1.9779984951, -2.4285922050, 0.4505937099],
            [0.0259040371, 0.7827717662, -0.8086757660],
        ];
        multiply(
            &lab,
            multiply(&cones, linear.map(|c| c.clamp(0.0, 1.0))).map(f64::cbrt),
        )
    }

    #[test]
    fn colours_differ_for_colour_blind_readers() {
        // Plots of workloads rarely have more than three series; `null` is in both kinds.
        let hues = [0, 1, 2].map(Colour::Hue);
        let shades = [0, 1, 2, 3].map(Colour::Shade);
        for colours in [&hues[..], &shades[..]] {
            let colours = [colours, &[Colour::Null]].concat();
            for (index, one) in colours.iter().enumerate() {
                for other in &colours[..index] {
                    for colour in [Role::light, Role::dark] {
                        let [one, other] = [one, other].map(|c| colour(Role::Data(*c)));
                        for deficiency in &COLOUR_BLIND {
                            let [a, b] =
                                [one, other].map(|c| oklab(multiply(deficiency, linear(c))));
                            let squares = a.iter().zip(b).map(|(a, b)| (a - b).powi(2));
                            let distance = squares.sum::<f64>().sqrt();
                            assert!(distance > 0.06, "{one} and {other}: {distance:.3}");
                        }
                    }
                }
            }
        }
    }

    #[test]
    fn series_differ_without_colour() {
        let colours = [1, 1, 1, 2, 0, 1].map(Colour::Shade);
        let styles = series_styles(colours.into_iter().chain([Colour::Null]));
        for (index, one) in styles.iter().enumerate() {
            for other in &styles[..index] {
                let differ = (one.line.dash, one.shape) != (other.line.dash, other.shape);
                assert!(differ, "{styles:?}");
            }
        }
    }
}
