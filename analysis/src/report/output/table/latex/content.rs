//! The content of a cell or heading: its LaTeX, its width in characters, and its lines if it wraps.

use std::cell::OnceCell;
use std::ops::{Deref, DerefMut};
use std::rc::Rc;

use super::escape::{escape, lacks_glyph};
use super::notes;
use crate::number::{Number, with_separators};
use crate::report::document::{Cell, MARK, UNKNOWN};
use crate::report::output::latex_cell;

/// The width of a character that may be written as its code point, such as `[U+202E]`.
const CODE_POINT_WIDTH: usize = 9;

/// The width of a space, in sixths of a digit's width.
pub(super) const SPACE_SIXTHS: usize = 4;

/// A parenthesis of up to this width stays on one line.
const MAX_UNBROKEN_PARENTHESIS: usize = 18;

/// The numbers in a text that go through siunitx.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum Numbers {
    /// A user's words stay as they were typed.
    #[default]
    None,
    /// Those with a thousands separator. A label may have a version, such as `etcd 3.5`.
    Grouped,
    /// Those with a thousands separator or decimals. Others may be names, such as `Xeon 6338`.
    Punctuated,
    All,
}

impl Numbers {
    pub(super) fn latex(self, text: &str) -> String {
        let converted = |text: &str| latex_cell::latex(&Cell::with_numbers(text));
        match self {
            Numbers::None => return escape(text),
            Numbers::All => return converted(text),
            // A mark is tied to the next word only if the two are escaped together.
            _ if !self.occur_in(text) && !text.contains(MARK) => return escape(text),
            _ => {}
        }
        let latex = |word: &Word| match &text[word.start..word.end] {
            word if self.occur_in(word) => converted(word),
            word => escape(word),
        };
        words(text).iter().map(latex).collect::<Vec<_>>().join(" ")
    }

    /// Whether the text has a separator of these numbers between two digits.
    fn occur_in(self, text: &str) -> bool {
        let mut rest = text.as_bytes();
        while let [_, tail @ ..] = rest {
            match (rest, self) {
                ([b'0'..=b'9', b',', b'0'..=b'9', ..], _)
                | ([b'0'..=b'9', b'.', b'0'..=b'9', ..], Numbers::Punctuated) => return true,
                _ => rest = tail,
            }
        }
        false
    }
}

/// Clones share their fields until one of them changes, so each text is measured only once.
#[derive(Clone, Debug, Default)]
pub(super) struct Content(Rc<ContentFields>);

#[derive(Clone, Debug, Default)]
pub(super) struct ContentFields {
    /// What readers see, without the symbols.
    pub(super) text: String,
    /// The width of the text, in sixths of a digit's width.
    pub(super) sixths: usize,
    /// The text in LaTeX.
    pub(super) latex: String,
    /// The digits of a number that can be aligned at its decimal point.
    pub(super) digits: Option<String>,
    /// The symbols of the marks, in LaTeX.
    pub(super) symbols: String,
    pub(super) symbol_count: usize,
    pub(super) numbers: Numbers,
    /// Whether it is a number or an interval, which is never broken.
    pub(super) is_value: bool,
    words: OnceCell<Vec<Word>>,
}

impl Deref for Content {
    type Target = ContentFields;

    fn deref(&self) -> &ContentFields {
        &self.0
    }
}

impl DerefMut for Content {
    fn deref_mut(&mut self) -> &mut ContentFields {
        Rc::make_mut(&mut self.0)
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Content) -> bool {
        let (one, other) = (&*self.0, &*other.0);
        std::ptr::eq(one, other)
            || (one.sixths == other.sixths
                && one.text == other.text
                && one.latex == other.latex
                && one.digits == other.digits
                && one.symbols == other.symbols
                && one.numbers == other.numbers
                && one.is_value == other.is_value)
    }
}

/// The byte range of a word in its text, and its width.
#[derive(Clone, Debug)]
struct Word {
    start: usize,
    end: usize,
    sixths: usize,
}

impl Content {
    pub(super) fn of(cell: &Cell) -> Content {
        Content::new(cell, None)
    }

    /// Like [`Content::of`], but these `numbers` of a plain text go through siunitx too.
    pub(super) fn with_numbers(cell: &Cell, numbers: Numbers) -> Content {
        Content::new(cell, Some(numbers))
    }

    fn new(cell: &Cell, numbers: Option<Numbers>) -> Content {
        let value = &*cell.without_marks();
        let digits = match value {
            Cell::Number(number) | Cell::Sparse(number) => latex_cell::digits(*number),
            _ => None,
        };
        let text = match (value, &digits) {
            (_, Some(digits)) => with_separators(digits),
            (Cell::Number(number) | Cell::Sparse(number), _) => number_text(*number),
            (Cell::Interval(low, high), _) => {
                let separator = if low.value < 0.0 { " to " } else { "–" };
                number_text(*low) + separator + &number_text(*high)
            }
            _ => value.shown(),
        };
        let is_text = matches!(value, Cell::Text(_) | Cell::System(..));
        let (latex, numbers) = match (&digits, numbers) {
            (Some(digits), _) => (latex_cell::num_of_digits(digits), Numbers::All),
            (_, Some(numbers)) if is_text => (numbers.latex(&text), numbers),
            (_, None) if is_text => (latex_cell::latex(value), Numbers::None),
            _ => (latex_cell::latex(value), Numbers::All),
        };
        let symbols = cell.symbols();
        Content(Rc::new(ContentFields {
            sixths: sixths(&text),
            text,
            latex,
            digits,
            symbols: notes::superscript(&symbols),
            symbol_count: symbols.len(),
            numbers,
            is_value: matches!(
                value,
                Cell::Number(_) | Cell::Sparse(_) | Cell::Interval(..)
            ),
            words: OnceCell::new(),
        }))
    }

    pub(super) fn words(text: &str, numbers: Numbers) -> Content {
        Content::with_numbers(&Cell::text(text), numbers)
    }

    pub(super) fn plain(text: &str) -> Content {
        Content::words(text, Numbers::None)
    }

    pub(super) fn is_empty(&self) -> bool {
        let fields = &*self.0;
        fields.sixths == 0 && fields.symbol_count == 0
    }

    pub(super) fn is_dash(&self) -> bool {
        self.text == UNKNOWN && self.symbols.is_empty()
    }

    /// Whether the text has only numerals, such as `1,024` or `2/3`.
    pub(super) fn is_numeral(&self) -> bool {
        let mut chars = self.text.chars();
        chars.next().is_some_and(|c| c.is_ascii_digit())
            && chars.all(|c| c.is_ascii_digit() || ",./".contains(c))
    }

    pub(super) fn width(&self) -> usize {
        let fields = &*self.0;
        fields.sixths.div_ceil(6) + fields.symbol_count
    }

    /// Whether the text needs no wrapping. Its symbols may stick out.
    fn fits(&self, max_width: usize) -> bool {
        self.sixths <= 6 * max_width
    }

    pub(super) fn with_symbols(&self) -> String {
        concat(&[&self.latex, &self.symbols])
    }

    /// Appends a separator, which must need no escaping, and another content.
    pub(super) fn then(&self, separator: &str, next: &Content) -> Content {
        next.with_text(
            concat(&[&self.text, separator, &next.text]),
            concat(&[&self.latex, &self.symbols, separator, &next.latex]),
        )
    }

    pub(super) fn in_parentheses(&self) -> Content {
        self.with_text(
            concat(&["(", &self.text, ")"]),
            concat(&["(", &self.latex, ")"]),
        )
    }

    /// Returns another text with the same symbols.
    fn with_text(&self, text: String, latex: String) -> Content {
        Content(Rc::new(ContentFields {
            sixths: sixths(&text),
            text,
            latex,
            digits: None,
            symbols: self.symbols.clone(),
            words: OnceCell::new(),
            ..*self.0
        }))
    }

    fn measured_words(&self) -> &[Word] {
        self.words.get_or_init(|| words(&self.text))
    }

    pub(super) fn widest_word(&self) -> usize {
        let words = self.measured_words().iter();
        words.map(|word| word.sixths).max().unwrap_or(0).div_ceil(6)
    }

    /// Returns lines of at most `max_width`. The last one has the symbols.
    pub(super) fn wrapped(&self, max_width: usize) -> Vec<Content> {
        if self.fits(max_width) {
            return vec![self.clone()];
        }
        let mut lines = Vec::new();
        for line in wrap(&self.text, self.measured_words(), max_width) {
            lines.push(Content::words(line, self.numbers));
        }
        if let Some(last) = lines.last_mut() {
            last.symbols.clone_from(&self.symbols);
            last.symbol_count = self.symbol_count;
        }
        lines
    }

    /// Returns its words. One that is wider than `max_width` is broken.
    pub(super) fn word_by_word(&self, max_width: usize) -> Vec<&str> {
        let mut pieces = Vec::new();
        for word in self.measured_words() {
            let text = &self.text[word.start..word.end];
            if word.sixths <= 6 * max_width {
                pieces.push(text.trim_end());
            } else {
                pieces.extend(wrap(text, &words(text), max_width));
            }
        }
        pieces
    }

    pub(super) fn line_count(&self, max_width: usize) -> usize {
        if self.fits(max_width) {
            return 1;
        }
        1 + line_breaks(&self.text, self.measured_words(), max_width).len()
    }
}

/// Joins the parts. Without optimisation, a plain loop costs less than `format!`.
pub(super) fn concat(mut parts: &[&str]) -> String {
    let mut text = String::with_capacity(64);
    while let [part, rest @ ..] = parts {
        text.push_str(part);
        parts = rest;
    }
    text
}

/// Returns about as many characters as LaTeX prints. A very long number has an exponent there.
fn number_text(number: Number) -> String {
    match latex_cell::digits(number) {
        Some(digits) => with_separators(&digits),
        None if number.value.is_finite() => format!("{:.2e} × 10", number.value),
        None => number.to_string(),
    }
}

pub(super) fn widest(contents: &[Content]) -> usize {
    let mut widest = 0;
    for content in contents {
        widest = content.width().max(widest);
    }
    widest
}

/// Returns the width in sixths of a digit's width. Narrow characters count less, and wide ones more.
pub(super) fn sixths(text: &str) -> usize {
    let mut sixths = 0;
    let mut rest = text.as_bytes();
    while let [byte, tail @ ..] = rest {
        sixths += match byte {
            b' ' => SPACE_SIXTHS,
            b'.' | b',' | b':' | b';' | b'-' | b'(' | b')' | b'f' | b'i' | b'j' | b'l' => 4,
            b'c' | b'e' | b'r' | b's' | b't' | b'z' => 5,
            b'A'..=b'Z' | b'm' | b'w' | b'%' | b'+' | b'=' | b'<' | b'>' => 9,
            ..0x80 => 6,
            // In UTF-8, these bytes continue a character.
            0x80..0xc0 => 0,
            _ => match text[text.len() - rest.len()..].chars().next() {
                Some('−' | '×' | '≥' | '→') => 9,
                Some(c) if lacks_glyph(c) => 6 * CODE_POINT_WIDTH,
                Some(c) if c.is_uppercase() => 9,
                _ => 6,
            },
        };
        rest = tail;
    }
    sixths
}

/// Splits a text at its spaces, except before a percent sign and within a short parenthesis.
fn words(text: &str) -> Vec<Word> {
    let bytes = text.as_bytes();
    let len = bytes.len();
    let mut words: Vec<Word> = Vec::new();
    let mut start = 0;
    while start <= len {
        let mut end = start;
        while end < len && bytes[end] != b' ' {
            end += 1;
        }
        let sixths = sixths(&text[start..end]);
        let is_open = |last: &Word| {
            bytes[last.start] == b'('
                && !text[last.start..last.end].contains(')')
                && last.sixths.div_ceil(6) + sixths.div_ceil(6) < MAX_UNBROKEN_PARENTHESIS
        };
        match words.last_mut() {
            Some(last) if (start < end && bytes[start] == b'%') || is_open(last) => {
                last.end = end;
                last.sixths += SPACE_SIXTHS + sixths;
            }
            _ => words.push(Word { start, end, sixths }),
        }
        start = end + 1;
    }
    words
}

fn wrap<'t>(text: &'t str, words: &[Word], max_width: usize) -> Vec<&'t str> {
    let mut lines = Vec::new();
    let mut start = 0;
    for end in line_breaks(text, words, max_width) {
        lines.push(text[start..end].trim_end());
        start = end;
    }
    lines.push(text[start..].trim_end());
    lines
}

/// Returns the byte offset of each line after the first. Lines break between words if possible.
fn line_breaks(text: &str, mut words: &[Word], max_width: usize) -> Vec<usize> {
    let max_sixths = 6 * max_width;
    let mut breaks = Vec::new();
    let mut line_sixths = 0;
    while let [word, rest @ ..] = words {
        let mut place = |start: usize, sixths: usize| {
            if start > 0 && line_sixths + sixths > max_sixths {
                breaks.push(start);
                line_sixths = 0;
            }
            line_sixths += sixths;
        };
        if word.sixths <= max_sixths {
            place(word.start, word.sixths);
        } else {
            let mut start = word.start;
            for piece in pieces(&text[start..word.end], max_sixths) {
                place(start, sixths(piece));
                start += piece.len();
            }
        }
        line_sixths += SPACE_SIXTHS;
        words = rest;
    }
    breaks
}

/// Breaks a word that is too long after each separator, or else anywhere.
fn pieces(word: &str, max_sixths: usize) -> Vec<&str> {
    let mut pieces = Vec::new();
    for part in word.split_inclusive(['-', '/', '_']) {
        if sixths(part) <= max_sixths {
            pieces.push(part);
        } else {
            pieces.extend(part.split_inclusive(|_| true));
        }
    }
    pieces
}
