//! The content of a cell or heading: its LaTeX, its width in characters, and its lines if it wraps.

use super::escape::{escape, lacks_glyph};
use super::notes;
use crate::number::Number;
use crate::report::document::{Cell, UNKNOWN};
use crate::report::output::latex_cell;

/// The width of a character that may be written as its code point, such as `[U+202E]`.
const CODE_POINT_WIDTH: usize = 9;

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
    fn latex(self, text: &str) -> String {
        let converted = |text: &str| latex_cell::latex(&Cell::with_numbers(text));
        let signs: &[u8] = match self {
            Numbers::None => return escape(text),
            Numbers::All => return converted(text),
            Numbers::Grouped => b",",
            Numbers::Punctuated => b",.",
        };
        let is_in_number = |&[before, sign, after]: &[u8; 3]| {
            before.is_ascii_digit() && signs.contains(&sign) && after.is_ascii_digit()
        };
        let latex = |word: &str| {
            if word.as_bytes().array_windows().any(is_in_number) {
                converted(word)
            } else {
                escape(word)
            }
        };
        words(text)
            .into_iter()
            .map(latex)
            .collect::<Vec<_>>()
            .join(" ")
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Content {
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
    numbers: Numbers,
    /// Whether it is a number or an interval, which is never broken.
    pub(super) is_value: bool,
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
        let value = match cell.unmarked() {
            Cell::Sparse(number) => Cell::Number(number),
            value => value,
        };
        let digits = match value {
            Cell::Number(number) => latex_cell::digits(number),
            _ => None,
        };
        let text = match value {
            Cell::Number(number) if digits.is_some() => number.to_string(),
            Cell::Number(number) => number_text(number),
            Cell::Interval(low, high) => {
                let separator = if low.value < 0.0 { " to " } else { "–" };
                number_text(low) + separator + &number_text(high)
            }
            _ => value.shown(),
        };
        let (latex, numbers) = match (&value, numbers) {
            (Cell::Text(_) | Cell::System(..), Some(numbers)) => (numbers.latex(&text), numbers),
            (Cell::Text(_) | Cell::System(..), None) => (latex_cell::latex(&value), Numbers::None),
            _ => (latex_cell::latex(&value), Numbers::All),
        };
        let symbols = cell.symbols();
        Content {
            sixths: sixths(&text),
            text,
            latex,
            digits,
            symbols: notes::superscript(&symbols),
            symbol_count: symbols.len(),
            numbers,
            is_value: matches!(value, Cell::Number(_) | Cell::Interval(..)),
        }
    }

    pub(super) fn words(text: &str, numbers: Numbers) -> Content {
        Content::with_numbers(&Cell::text(text), numbers)
    }

    pub(super) fn plain(text: &str) -> Content {
        Content::words(text, Numbers::None)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.text.is_empty() && self.symbols.is_empty()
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
        self.text_width() + self.symbol_count
    }

    fn text_width(&self) -> usize {
        self.sixths.div_ceil(6)
    }

    pub(super) fn with_symbols(&self) -> String {
        format!("{}{}", self.latex, self.symbols)
    }

    /// Appends a separator and another content.
    pub(super) fn then(&self, separator: &str, next: &Content) -> Content {
        Content {
            text: format!("{}{separator}{}", self.text, next.text),
            sixths: self.sixths + sixths(separator) + next.sixths,
            latex: self.with_symbols() + &escape(separator) + &next.latex,
            digits: None,
            ..next.clone()
        }
    }

    pub(super) fn in_parentheses(&self) -> Content {
        Content {
            text: format!("({})", self.text),
            sixths: self.sixths + sixths("()"),
            latex: format!("({})", self.latex),
            digits: None,
            ..self.clone()
        }
    }

    pub(super) fn widest_word(&self) -> usize {
        let words = words(&self.text);
        words.iter().map(|word| width(word)).max().unwrap_or(0)
    }

    /// Returns lines of at most `max_width`. The last one has the symbols.
    pub(super) fn wrapped(&self, max_width: usize) -> Vec<Content> {
        if self.text_width() <= max_width {
            return vec![self.clone()];
        }
        self.divided_into(&wrap(&self.text, max_width))
    }

    /// Returns its words. One that is wider than `max_width` is broken.
    pub(super) fn word_by_word(&self, max_width: usize) -> Vec<String> {
        let mut pieces = Vec::new();
        for word in words(&self.text) {
            if width(word) <= max_width {
                pieces.push(word.trim_end().to_owned());
            } else {
                pieces.extend(wrap(word, max_width));
            }
        }
        pieces
    }

    /// Returns these parts of its text. The last one has the symbols.
    pub(super) fn divided_into(&self, lines: &[String]) -> Vec<Content> {
        let mut lines: Vec<Content> = lines
            .iter()
            .map(|line| Content::words(line, self.numbers))
            .collect();
        if let Some(last) = lines.last_mut() {
            last.symbols.clone_from(&self.symbols);
            last.symbol_count = self.symbol_count;
        }
        lines
    }

    pub(super) fn line_count(&self, max_width: usize) -> usize {
        if self.text_width() <= max_width {
            return 1;
        }
        wrap(&self.text, max_width).len()
    }
}

/// Returns about as many characters as LaTeX prints. A very long number has an exponent there.
fn number_text(number: Number) -> String {
    match latex_cell::digits(number) {
        None if number.value.is_finite() => format!("{:.2e} × 10", number.value),
        _ => number.to_string(),
    }
}

pub(super) fn widest<'a>(contents: impl IntoIterator<Item = &'a Content>) -> usize {
    contents.into_iter().map(Content::width).max().unwrap_or(0)
}

/// Counts characters, in units of a digit's width. Narrow ones count less, and wide ones more.
fn width(text: &str) -> usize {
    sixths(text).div_ceil(6)
}

/// Returns the width in sixths of a digit's width.
pub(super) fn sixths(text: &str) -> usize {
    let mut sixths = 0;
    for c in text.chars() {
        sixths += match c {
            ' ' | '.' | ',' | ':' | ';' | '-' | '(' | ')' | 'f' | 'i' | 'j' | 'l' => 4,
            'c' | 'e' | 'r' | 's' | 't' | 'z' => 5,
            'A'..='Z' | 'm' | 'w' | '%' | '+' | '=' | '<' | '>' | '−' | '×' | '≥' | '→' => 9,
            '\0'..='\x7f' => 6,
            _ if lacks_glyph(c) => 6 * CODE_POINT_WIDTH,
            _ if c.is_uppercase() => 9,
            _ => 6,
        };
    }
    sixths
}

/// Splits a text at its spaces, except before a percent sign and within a short parenthesis.
fn words(text: &str) -> Vec<&str> {
    let mut words: Vec<&str> = Vec::new();
    let mut start = 0;
    for word in text.split(' ') {
        let is_open = |last: &str| {
            matches!(last.as_bytes(), [b'(', ..])
                && !last.contains(')')
                && width(last) + width(word) < MAX_UNBROKEN_PARENTHESIS
        };
        let end = start + word.len();
        match words.last_mut() {
            Some(last) if matches!(word.as_bytes(), [b'%', ..]) || is_open(last) => {
                *last = &text[start - 1 - last.len()..end];
            }
            _ => words.push(word),
        }
        start = end + 1;
    }
    words
}

/// Breaks a text between words. A word that is too long is broken after a separator, or else anywhere.
fn wrap(text: &str, max_width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut line = String::new();
    let mut line_sixths = 0;
    for word in words(text) {
        for piece in pieces(word, max_width) {
            let piece_sixths = sixths(piece);
            if !line.is_empty() && line_sixths + piece_sixths > 6 * max_width {
                lines.push(line.trim_end().to_owned());
                line.clear();
                line_sixths = 0;
            }
            line += piece;
            line_sixths += piece_sixths;
        }
        line.push(' ');
        line_sixths += sixths(" ");
    }
    lines.push(line.trim_end().to_owned());
    lines
}

fn pieces(word: &str, max_width: usize) -> Vec<&str> {
    if width(word) <= max_width {
        return vec![word];
    }
    let mut pieces = Vec::new();
    for part in word.split_inclusive(['-', '/', '_']) {
        if width(part) <= max_width {
            pieces.push(part);
        } else {
            pieces.extend(part.split_inclusive(|_| true));
        }
    }
    pieces
}
