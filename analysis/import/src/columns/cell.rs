//! What the text of one cell is: a number, a time or a label.

use crate::names::words::unit;

/// The most characters of a column's name or of a label. A command line has about 100.
pub(crate) const MAX_LABEL_CHARS: usize = 500;

/// The prefix of the generated name for a column with an empty header cell.
pub(crate) const UNNAMED: &str = "unnamed";

pub(crate) fn is_too_long(label: &str) -> bool {
    label.chars().nth(MAX_LABEL_CHARS).is_some()
}

/// Whether a text is a number with any decimal mark.
pub(crate) fn is_number(text: &str) -> bool {
    begins_number(text) && text.replace([',', '.'], "").parse::<f64>().is_ok()
}

/// Whether a text is a number with a unit of time.
pub(crate) fn is_time(text: &str) -> bool {
    let digits = text.trim_end_matches(char::is_alphabetic);
    is_number(digits.trim_end()) && unit(&text[digits.len()..]).is_some()
}

pub(crate) fn begins_number(text: &str) -> bool {
    text.starts_with(|first: char| first.is_numeric() || first == '.')
}
