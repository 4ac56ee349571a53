//! Reads the lines of a tool's output.

use super::error::{ParseError, Reason};

/// A line of a file.
pub(super) struct Line<'a> {
    /// The line number, starting at 1.
    pub(super) number: u64,
    /// The line without surrounding white space.
    pub(super) text: &'a str,
    pub(super) has_line_break: bool,
}

/// Returns the lines of a text.
pub(super) fn lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    (1..)
        .zip(text.split_inclusive('\n'))
        .map(|(number, line)| Line {
            number,
            text: line.trim(),
            has_line_break: line.ends_with('\n'),
        })
}

impl Line<'_> {
    /// Parses the number `text` at the end of this line. Fails if the line has no line break,
    /// because digits may be missing.
    pub(super) fn value(&self, text: &str) -> Result<f64, ParseError> {
        if self.has_line_break {
            number(text, self.number)
        } else {
            Err(self.truncation_error())
        }
    }

    /// Stores a value of this line in `slot`. Fails if the slot is already filled, because a run
    /// has each value once.
    pub(super) fn set<T>(&self, slot: &mut Option<T>, value: T) -> Result<(), ParseError> {
        match slot.replace(value) {
            None => Ok(()),
            Some(_) => Err(Reason::DuplicateMetric.at(self.number)),
        }
    }

    pub(super) fn truncation_error(&self) -> ParseError {
        Reason::CutOffLine.at(self.number)
    }
}

/// Parses a number that is not negative.
pub(super) fn number(text: &str, line: u64) -> Result<f64, ParseError> {
    let number = text.trim().parse::<f64>().ok();
    number
        .filter(|number| number.is_finite() && *number >= 0.0)
        .ok_or_else(|| Reason::InvalidNumber(text.trim().to_owned()).at(line))
}
