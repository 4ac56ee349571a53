//! Finds the line with the column names, the separator and the decimal mark at the start of a file.

use std::cmp::Reverse;
use std::collections::HashSet;

use super::Failure;
use super::block::{Block, Record};
use super::error::Cause;
use super::number::{self, DecimalMark};
use super::split::Splitter;
use crate::encoding::NotUtf8;

/// The separators between fields: comma, semicolon and tab.
const SEPARATORS: [u8; 3] = *b",;\t";

/// The most lines above the column names, such as a title and a date.
const MAX_TITLE_LINES: usize = 10;

/// Scores a line as a header.
pub type Scorer<'a> = dyn Fn(&[String]) -> HeaderScore + 'a;

/// How much a line looks like a header. Scores compare field by field.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct HeaderScore {
    /// The number of column names that the reader knows.
    pub known_names: usize,
    /// Decides between lines with equally many known names.
    pub tie_breaker: usize,
}

/// The line with the column names, and the format of the rows below it.
pub struct Header {
    /// The number of the line.
    pub line: u64,
    /// The byte between fields.
    pub separator: u8,
    pub(super) decimal: DecimalMark,
    /// Whether a space follows each separator, as in files that people type.
    pub(super) has_space_after_separator: bool,
    /// The names of the file's columns, up to the last one that has a name.
    pub names: Vec<String>,
    /// The number of columns in the file.
    pub width: usize,
    /// Whether the header line ends with a line break.
    has_line_break: bool,
    /// The columns of the row type, each with its position in the file; none if the file lacks it.
    pub(super) positions: Vec<(&'static str, Option<usize>)>,
}

/// Returns a column's name as it is compared: in lower case, with `_` between words.
pub fn normal_name(name: &str) -> String {
    name.trim().to_lowercase().replace([' ', '-'], "_")
}

impl Header {
    /// Finds the line with the highest `score` in `sample`, the start of a file.
    ///
    /// # Errors
    /// The file has no text, or its header may not be UTF-8.
    pub(crate) fn find(sample: &[u8], score: &Scorer<'_>) -> Result<Header, Failure> {
        let candidates = SEPARATORS
            .into_iter()
            .flat_map(|separator| candidates(sample, separator));
        // Of equal candidates, `min_by_key` returns the first: commas and earlier lines win.
        let best = candidates.min_by_key(|candidate| Reverse(score(&candidate.names)));
        let best = best.ok_or(Failure::Line(1, Cause::Empty))?;
        let known_names = score(&best.names).known_names;
        if known_names == 0 && sample.contains(&0) {
            return Err(Failure::Line(1, Cause::NulBytes));
        }
        // The sample may end within a character.
        if let Err(error) = str::from_utf8(sample)
            && error.error_len().is_some()
        {
            // Such a line has no names, so a row or a title with one known name may have won.
            let NotUtf8 { line } = NotUtf8::locate(sample, error);
            if line <= best.line || known_names <= 1 {
                return Err(Failure::Line(line, Cause::NotUtf8));
            }
        }
        Ok(best)
    }

    /// Whether a record is below the header, and not blank. It may be a bad one.
    #[inline(always)]
    pub fn is_row(&self, record: Record<'_>) -> bool {
        record.line() > self.line && (record.error().is_some() || !record.is_blank_from(0))
    }

    /// Checks the number of a row's fields. It may lack the unnamed columns at its end, and may
    /// have more blank fields than the header.
    ///
    /// # Errors
    /// It has too few or too many.
    #[inline(always)]
    pub fn check_width(&self, record: Record<'_>) -> Result<(), Cause> {
        let found = record.len();
        let named = self.names.len();
        if found < named && record.lacks_line_break() {
            return Err(Cause::HalfWritten);
        }
        if found < named || !record.is_blank_from(self.width) {
            return Err(Cause::Fields { found, named });
        }
        Ok(())
    }

    /// Finds the position in the file of each of the row type's `columns`.
    ///
    /// # Errors
    /// A column is there twice, or is missing and not `optional`.
    pub(super) fn locate_columns(
        &mut self,
        columns: &[&'static str],
        optional: &[&str],
    ) -> Result<(), Cause> {
        if count_known_names(&self.names, columns) == 0 {
            return Err(Cause::NoHeader(columns[0], columns.join(", ")));
        }
        let names: Vec<String> = self.names.iter().map(|name| normal_name(name)).collect();
        for column in columns {
            let mut occurrences = (0..names.len()).filter(|index| names[*index] == *column);
            let position = occurrences.next();
            if position.is_none() && !optional.contains(column) {
                return Err(Cause::NoColumn(column));
            }
            if occurrences.next().is_some() {
                return Err(Cause::TwoColumns(column));
            }
            self.positions.push((column, position));
        }
        if self.has_line_break {
            Ok(())
        } else {
            Err(Cause::HalfWritten)
        }
    }
}

/// Counts the `known` names that a line has.
pub(super) fn count_known_names(names: &[String], known: &[&str]) -> usize {
    let names: HashSet<String> = names.iter().map(|name| normal_name(name)).collect();
    known.iter().filter(|name| names.contains(**name)).count()
}

/// Calls `visit` for each of the first `count` records of a sample.
fn for_each_record(
    mut sample: &[u8],
    separator: u8,
    mut count: usize,
    mut visit: impl FnMut(Record<'_>),
) {
    /// Few records may be wanted.
    const BLOCK_BYTES: usize = 4096;
    let mut splitter = Splitter::new(separator);
    let mut block = Block::default();
    while count > 0 && !block.is_last {
        splitter
            .read(&mut sample, &mut block, BLOCK_BYTES)
            .expect("a slice can be read");
        block.truncate(count);
        count -= block.records().len();
        block.records().for_each(&mut visit);
    }
}

/// Splits the first lines of a file at a separator.
fn candidates(sample: &[u8], separator: u8) -> Vec<Header> {
    let mut found = Vec::new();
    for_each_record(sample, separator, MAX_TITLE_LINES + 1, |record| {
        let fields: Vec<&str> = (0..record.len()).map(|index| record.field(index)).collect();
        let last = fields.iter().rposition(|name| !name.trim().is_empty());
        let named = &fields[..last.map_or(0, |last| last + 1)];
        found.push(Header {
            line: record.line(),
            separator,
            decimal: None,
            has_space_after_separator: fields.len() > 1
                && fields[1..].iter().all(|field| field.starts_with(' ')),
            names: named.iter().map(|name| name.trim().to_owned()).collect(),
            width: fields.len(),
            has_line_break: !record.lacks_line_break(),
            positions: Vec::new(),
        });
    });
    found
}

/// What the fields of one column show about the decimal mark.
#[derive(Clone, Default)]
struct DecimalMarkEvidence {
    has_point: bool,
    has_comma: bool,
    /// The number of fields that begin like a number, minus the number of fields with other text.
    numeric_balance: i64,
}

/// Returns the decimal mark that all numbers at the start of a file agree on. If no number shows
/// it, the mark is the point in files with commas as separators, and otherwise unknown.
///
/// Columns of text are ignored, because somebody may have sent the message `1,5`.
pub(super) fn decimal_mark(sample: &[u8], header: &Header) -> DecimalMark {
    let mut columns = vec![DecimalMarkEvidence::default(); header.width];
    for_each_record(sample, header.separator, usize::MAX, |record| {
        if record.line() <= header.line {
            return;
        }
        for (index, column) in columns.iter_mut().enumerate().take(record.len()) {
            let field = record.field(index);
            let mark = number::revealed_mark(field);
            column.has_point |= mark == Some('.');
            column.has_comma |= mark == Some(',');
            column.numeric_balance += match field.trim_start().chars().next() {
                None => 0,
                Some('0'..='9' | '-') => 1,
                Some(_) => -1,
            };
        }
    });
    columns.retain(|column| column.numeric_balance >= 0);
    let has_point = columns.iter().any(|column| column.has_point);
    let has_comma = columns.iter().any(|column| column.has_comma);
    match (has_point, has_comma) {
        (true, false) => Some('.'),
        (false, true) => Some(','),
        _ if header.separator == b',' => Some('.'),
        _ => None,
    }
}
