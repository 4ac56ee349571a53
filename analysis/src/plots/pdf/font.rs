//! The fonts of PDF and PNG files, and the characters that they have.
//!
//! They are the sans-serif fonts of Chromium's PDF viewer, which have the metrics of Helvetica.

use pdf_writer::types::FontFlags;
use pdf_writer::{Name, Pdf, Rect, Ref};
use ttf_parser::{OutlineBuilder, cff};

use crate::plots::drawing::{Anchor, Label, TENTHS};
use crate::plots::text;

/// The two fonts.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Font {
    Regular,
    Bold,
}

/// The characters of the Windows code page 1252 from 0x80 on. Control characters stand for codes
/// that it does not use.
const CHARS_FROM_0X80: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";

/// The widths of the characters from the space on, in thousandths of the font size. Source: Adobe's
/// metrics of the PDF core fonts.
#[rustfmt::skip]
const REGULAR_WIDTHS: [u16; 224] = [278, 278, 355, 556, 556, 889, 667, 191, 333, 333, 389, 584, 278, 333, 278, 278, 556, 556, 556, 556, 556, 556, 556, 556, 556, 556, 278, 278, 584, 584, 584, 556, 1015, 667, 667, 722, 722, 667, 611, 778, 722, 278, 500, 667, 556, 833, 722, 778, 667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 278, 278, 278, 469, 556, 333, 556, 556, 500, 556, 556, 278, 556, 556, 222, 222, 500, 222, 833, 556, 556, 556, 556, 333, 500, 278, 556, 500, 722, 500, 500, 500, 334, 260, 334, 584, 350, 556, 350, 222, 556, 333, 1000, 556, 556, 333, 1000, 667, 333, 1000, 350, 611, 350, 350, 222, 222, 333, 333, 350, 556, 1000, 333, 1000, 500, 333, 944, 350, 500, 667, 278, 333, 556, 556, 556, 556, 260, 556, 333, 737, 370, 556, 584, 333, 737, 333, 400, 584, 333, 333, 333, 556, 537, 278, 333, 333, 365, 556, 834, 834, 834, 611, 667, 667, 667, 667, 667, 667, 1000, 722, 667, 667, 667, 667, 278, 278, 278, 278, 722, 722, 778, 778, 778, 778, 778, 584, 778, 722, 722, 722, 722, 667, 667, 611, 556, 556, 556, 556, 556, 556, 889, 500, 556, 556, 556, 556, 278, 278, 278, 278, 556, 556, 556, 556, 556, 556, 556, 584, 611, 556, 556, 556, 556, 500, 556, 500];

/// The same for the bold font.
#[rustfmt::skip]
const BOLD_WIDTHS: [u16; 224] = [278, 333, 474, 556, 556, 889, 722, 238, 333, 333, 389, 584, 278, 333, 278, 278, 556, 556, 556, 556, 556, 556, 556, 556, 556, 556, 333, 333, 584, 584, 584, 611, 975, 722, 722, 722, 722, 667, 611, 778, 722, 278, 556, 722, 611, 833, 722, 778, 667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 333, 278, 333, 584, 556, 333, 556, 611, 556, 611, 556, 333, 611, 611, 278, 278, 556, 278, 889, 611, 611, 611, 611, 389, 556, 333, 611, 556, 778, 556, 556, 500, 389, 280, 389, 584, 350, 556, 350, 278, 556, 500, 1000, 556, 556, 333, 1000, 667, 333, 1000, 350, 611, 350, 350, 278, 278, 500, 500, 350, 556, 1000, 333, 1000, 556, 333, 944, 350, 500, 667, 278, 333, 556, 556, 556, 556, 280, 556, 333, 737, 370, 556, 584, 333, 737, 333, 400, 584, 333, 333, 333, 611, 556, 278, 333, 333, 365, 556, 834, 834, 834, 611, 722, 722, 722, 722, 722, 722, 1000, 722, 667, 667, 667, 667, 278, 278, 278, 278, 722, 722, 778, 778, 778, 778, 778, 584, 778, 722, 722, 722, 722, 667, 667, 611, 556, 556, 556, 556, 556, 556, 889, 556, 556, 556, 556, 556, 278, 278, 278, 278, 611, 611, 611, 611, 611, 611, 611, 584, 611, 611, 611, 611, 611, 556, 611, 556];

/// The names of the glyphs from 0x80 on. The font files have another encoding, so these are looked
/// up by name.
const GLYPHS_FROM_0X80: &str = "\
    Euro space quotesinglbase florin quotedblbase ellipsis dagger daggerdbl circumflex perthousand Scaron guilsinglleft OE space Zcaron \
    space space quoteleft quoteright quotedblleft quotedblright bullet endash emdash tilde trademark scaron guilsinglright oe space \
    zcaron Ydieresis space exclamdown cent sterling currency yen brokenbar section dieresis copyright ordfeminine guillemotleft \
    logicalnot hyphen registered macron degree plusminus twosuperior threesuperior acute mu paragraph periodcentered cedilla \
    onesuperior ordmasculine guillemotright onequarter onehalf threequarters questiondown Agrave Aacute Acircumflex Atilde Adieresis \
    Aring AE Ccedilla Egrave Eacute Ecircumflex Edieresis Igrave Iacute Icircumflex Idieresis Eth Ntilde Ograve Oacute Ocircumflex \
    Otilde Odieresis multiply Oslash Ugrave Uacute Ucircumflex Udieresis Yacute Thorn germandbls agrave aacute acircumflex atilde \
    adieresis aring ae ccedilla egrave eacute ecircumflex edieresis igrave iacute icircumflex idieresis eth ntilde ograve oacute \
    ocircumflex otilde odieresis divide oslash ugrave uacute ucircumflex udieresis yacute thorn ydieresis";

/// A label as it is set in these fonts. Lengths are in pixels.
pub(crate) struct TextLayout {
    pub(crate) font: Font,
    pub(crate) encoded: Vec<u8>,
    pub(crate) left: f64,
    pub(crate) width: f64,
    /// At most 1: text is condensed, but never stretched.
    pub(crate) horizontal_scale: f64,
}

impl TextLayout {
    pub(in crate::plots) fn new(label: &Label) -> TextLayout {
        let font = Font::for_label(label);
        let encoded = encode(&label.text);
        let natural_width = font.width(&encoded) * text::FONT_SIZE;
        // The plot reserved the width of the original text. Substitutes for missing characters may
        // be wider.
        let horizontal_scale = (text::width(&label.text) / natural_width).min(1.0);
        let x = f64::from(label.x) / TENTHS;
        let width = natural_width * horizontal_scale;
        let left = match label.anchor {
            Anchor::Start => x,
            Anchor::Middle => x - width / 2.0,
            Anchor::End => x - width,
        };
        TextLayout {
            font,
            encoded,
            left,
            width,
            horizontal_scale,
        }
    }
}

impl Font {
    pub(super) fn for_label(label: &Label) -> Font {
        if label.bold {
            Font::Bold
        } else {
            Font::Regular
        }
    }

    /// Returns the name that the font has in its file.
    pub(super) fn name(self) -> Name<'static> {
        match self {
            Font::Regular => Name(b"ChromSansOTF"),
            Font::Bold => Name(b"ChromSansOTF-Bold"),
        }
    }

    fn widths(self) -> &'static [u16] {
        match self {
            Font::Regular => &REGULAR_WIDTHS,
            Font::Bold => &BOLD_WIDTHS,
        }
    }

    fn file(self) -> &'static [u8] {
        match self {
            Font::Regular => typst_assets::pdf::SANS,
            Font::Bold => typst_assets::pdf::SANS_BOLD,
        }
    }

    /// Traces the glyph of an encoded character. Returns its bounds, or `None` for a space.
    pub(crate) fn outline(
        self,
        code: u8,
        pen: &mut dyn OutlineBuilder,
    ) -> Option<ttf_parser::Rect> {
        let font = cff::Table::parse(self.file()).expect("the built-in font is valid");
        let glyph = match code {
            b'\'' => font.glyph_index_by_name("quotesingle"),
            b'`' => font.glyph_index_by_name("grave"),
            ..0x80 => font.glyph_index(code),
            _ => {
                font.glyph_index_by_name(GLYPHS_FROM_0X80.split(' ').nth(usize::from(code - 0x80))?)
            }
        };
        font.outline(glyph?, pen).ok()
    }

    /// Writes the font into a document, as these three objects.
    pub(super) fn embed(self, pdf: &mut Pdf, [font, descriptor, file]: [Ref; 3]) {
        let stem_width = match self {
            Font::Regular => 84.0,
            Font::Bold => 140.0,
        };
        pdf.type1_font(font)
            .base_font(self.name())
            .encoding_predefined(Name(b"WinAnsiEncoding"))
            .first_char(b' ')
            .last_char(u8::MAX)
            .widths(self.widths().iter().map(|width| f32::from(*width)))
            .font_descriptor(descriptor);
        pdf.font_descriptor(descriptor)
            .name(self.name())
            .flags(FontFlags::NON_SYMBOLIC)
            .bbox(Rect::new(-170.0, -228.0, 1003.0, 962.0))
            .italic_angle(0.0)
            .ascent(718.0)
            .descent(-207.0)
            .cap_height(718.0)
            .stem_v(stem_width)
            .font_file3(file);
        pdf.stream(file, self.file())
            .pair(Name(b"Subtype"), Name(b"Type1C"));
    }

    /// Returns the width of an encoded text, as a multiple of the font size.
    pub(crate) fn width(self, encoded: &[u8]) -> f64 {
        let widths = self.widths();
        let width = |byte: &u8| {
            let index = usize::from(*byte).checked_sub(usize::from(b' '));
            index
                .and_then(|index| widths.get(index))
                .copied()
                .unwrap_or(0)
        };
        encoded.iter().map(width).map(f64::from).sum::<f64>() / 1000.0
    }
}

/// Encodes a text for the fonts (`WinAnsiEncoding`). Characters that they lack become similar ASCII
/// text, for example `>=`, or their code point, for example `U+10FFFD`.
pub(super) fn encode(text: &str) -> Vec<u8> {
    let mut encoded = Vec::with_capacity(text.len());
    for c in text.chars() {
        match code(c) {
            Some(code) => encoded.push(code),
            None if c.is_control() => encoded.push(b' '),
            None => match deunicode::deunicode_char(c) {
                // Some replacements are line breaks.
                Some(similar) => encoded.extend(similar.replace(char::is_control, " ").bytes()),
                None => encoded.extend(format!("U+{:04X}", u32::from(c)).bytes()),
            },
        }
    }
    encoded
}

/// Returns the code of a character; `None` if the fonts do not have it.
fn code(c: char) -> Option<u8> {
    match c {
        ' '..='~' | '\u{a0}'..='\u{ff}' => u8::try_from(c).ok(),
        c if c.is_control() => None,
        c => {
            let index = CHARS_FROM_0X80.chars().position(|known| known == c)?;
            u8::try_from(0x80 + index).ok()
        }
    }
}

/// Decodes an encoded text.
#[cfg(test)]
pub(super) fn decode(encoded: &[u8]) -> String {
    let decode = |byte: &u8| match byte {
        0x80..=0x9f => CHARS_FROM_0X80.chars().nth(usize::from(byte - 0x80)),
        byte => Some(char::from(*byte)),
    };
    encoded.iter().filter_map(decode).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn characters_of_plots_are_shown_or_replaced() {
        for (text, shown) in [
            (
                "telegraft ×3, p50 – µs … (a)\\",
                "telegraft ×3, p50 – µs … (a)\\",
            ),
            ("≤ 20 ms", "<= 20 ms"),
            ("≥", ">="),
            ("−5", "-5"),
            ("Zażółć", "Zazólc"),
            ("a\nb", "a b"),
            ("\u{10fffd}", "U+10FFFD"),
        ] {
            assert_eq!(decode(&encode(text)), shown);
        }
    }

    #[test]
    fn each_glyph_name_has_the_width_of_its_code() {
        /// Unused codes, and the glyphs that are wider in these fonts than in Helvetica.
        const SKIPPED_GLYPHS: [&str; 5] = [
            "space",
            "Euro",
            "guilsinglright",
            "guillemotleft",
            "guillemotright",
        ];
        assert_eq!(GLYPHS_FROM_0X80.split(' ').count(), 128);
        for font in [Font::Regular, Font::Bold] {
            let table = cff::Table::parse(font.file()).unwrap();
            let named = (0x80..=0xff).zip(GLYPHS_FROM_0X80.split(' '));
            for (code, name) in named.filter(|(_, name)| !SKIPPED_GLYPHS.contains(name)) {
                let glyph = table.glyph_index_by_name(name).expect(name);
                let width = f64::from(table.glyph_width(glyph).unwrap()) / 1000.0;
                assert!(
                    (width - font.width(&[code])).abs() < 0.01,
                    "{name}: {width}"
                );
            }
        }
    }

    #[test]
    fn widths_are_those_of_the_fonts() {
        assert_eq!(Font::Regular.width(&encode("Wi…")), 2.166);
        assert_eq!(Font::Bold.width(&encode("Wi…")), 2.222);
    }
}
