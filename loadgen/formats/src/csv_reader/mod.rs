//! Reads CSV files: recordings and result files, also after somebody has edited them by hand or in
//! a spreadsheet.
//!
//! A row is read field by field, or as a struct whose fields are in the order of the columns. The
//! reader detects the line with the column names, the separator (comma, semicolon or tab) and the
//! decimal mark. It never guesses: an ambiguous value is an error with its line and column.
//!
//! | file | subject |
//! |---|---|
//! | `head.rs` | the line with the column names |
//! | `stops.rs`, `split.rs`, `block.rs` | the text as blocks of records, and their fields |
//! | `field.rs` | deserializing a record into a struct |
//! | `number.rs` | numbers |
//! | `error.rs` | errors |

mod block;
mod error;
mod field;
mod head;
pub mod number;
mod split;
mod stops;

use std::io::{self, Chain, Cursor, Read};

pub use block::{Block, Record};
pub(crate) use error::CsvError;
pub use error::{Cause, truncated};
use field::Fields;
pub use field::is_formula_error;
pub use head::{Header, HeaderScore, Scorer, normal_name};
use serde::Deserialize;
pub use split::Splitter;

use crate::encoding::decoder;

/// Bytes at the start of a file that are searched for the column names and the decimal mark.
const SAMPLE_BYTES: u64 = 64 * 1024;

/// The bytes that a [`CsvFile`] splits at once.
const BLOCK_BYTES: usize = 64 * 1024;

/// Why a file cannot be read.
#[derive(Debug)]
pub enum Failure {
    /// The operating system reported an error.
    Io(io::Error),
    /// The line with this number is bad.
    Line(u64, Cause),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Failure::Io(error)
    }
}

/// A CSV file, read row by row in bounded memory.
pub(crate) struct CsvFile<R> {
    /// The sample in which the header was found, and the rest of the text.
    input: Chain<Cursor<Vec<u8>>, R>,
    splitter: Splitter,
    block: Block,
    /// The index of the next record in the block.
    next: usize,
    header: Header,
}

/// Opens a CSV file. `columns` names the columns in the order of the row type's fields. The file
/// may lack the columns that are listed in `optional`.
///
/// # Errors
/// The file cannot be read or lacks a column.
pub(crate) fn open<R: Read>(
    input: R,
    columns: &'static [&'static str],
    optional: &[&str],
) -> Result<CsvFile<impl Read + use<R>>, Failure> {
    let mut file = open_any(input, columns)?;
    let located = file.header.locate_columns(columns, optional);
    located.map_err(|cause| Failure::Line(file.header.line, cause))?;
    Ok(file)
}

/// Opens a CSV file whose rows are read field by field. The header is the line that has the most of
/// the `known` column names. These names must be in the form that [`normal_name`] returns.
///
/// # Errors
/// The file cannot be read or has no text.
pub(crate) fn open_any<R: Read>(
    input: R,
    known: &[&str],
) -> Result<CsvFile<impl Read + use<R>>, Failure> {
    open_by(input, &|names| HeaderScore {
        known_names: head::count_known_names(names, known),
        tie_breaker: 0,
    })
}

/// Opens a CSV file whose header is the line with the highest `score`.
///
/// # Errors
/// The file cannot be read or has no text.
pub(crate) fn open_by<R: Read>(
    input: R,
    score: &Scorer<'_>,
) -> Result<CsvFile<impl Read + use<R>>, Failure> {
    let mut input = decoder(input);
    let sample = read_sample(&mut input)?;
    let header = Header::find(&sample, score)?;
    Ok(CsvFile {
        input: Cursor::new(sample).chain(input),
        splitter: Splitter::new(header.separator),
        block: Block::default(),
        next: 0,
        header,
    })
}

/// Finds the line with the highest `score` at the start of a text in UTF-8.
///
/// # Errors
/// The text cannot be read, or is empty.
pub fn find_header(text: impl Read, score: &Scorer<'_>) -> Result<Header, Failure> {
    Header::find(&read_sample(text)?, score)
}

fn read_sample(text: impl Read) -> io::Result<Vec<u8>> {
    let mut sample = Vec::new();
    text.take(SAMPLE_BYTES).read_to_end(&mut sample)?;
    Ok(sample)
}

impl<R: Read> CsvFile<R> {
    /// Returns the number of the line with the column names, and the names.
    pub(crate) fn header(&self) -> (u64, &[String]) {
        (self.header.line, &self.header.names)
    }

    /// Returns the next row that is not blank, with the number of its first line; none at the end.
    /// A bad line does not affect the lines after it.
    ///
    /// # Errors
    /// The file cannot be read.
    pub(crate) fn next_row(&mut self) -> io::Result<Option<(u64, Result<RawRow<'_>, Cause>)>> {
        // Many callers need only the header, so the decimal mark is found with the first row.
        let (sample, _) = self.input.get_ref();
        if sample.position() == 0 {
            self.header.decimal = head::decimal_mark(sample.get_ref(), &self.header);
        }
        loop {
            if self.next < self.block.records.len() {
                self.next += 1;
                if self.header.is_row(self.block.record(self.next - 1)) {
                    break;
                }
            } else if self.block.is_last {
                return Ok(None);
            } else {
                self.next = 0;
                self.splitter
                    .read(&mut self.input, &mut self.block, BLOCK_BYTES)?;
            }
        }
        let (record, header) = (self.block.record(self.next - 1), &self.header);
        let row = match record.error() {
            Some(cause) => Err(cause.clone()),
            None => Ok(RawRow(Fields { record, header })),
        };
        Ok(Some((record.line(), row)))
    }
}

/// A row whose values are not parsed yet.
pub(crate) struct RawRow<'r>(Fields<'r>);

impl<'r> RawRow<'r> {
    /// Parses the row into the type whose fields are the columns.
    ///
    /// # Errors
    /// The number of fields is wrong, or a value has the wrong type.
    pub(crate) fn read<T: Deserialize<'r>>(&self) -> Result<T, CsvError> {
        self.check_width()?;
        T::deserialize(self.0).map_err(|error| {
            if self.may_be_cut_off() {
                Cause::HalfWritten.into()
            } else {
                error
            }
        })
    }

    /// Checks the number of fields.
    pub(crate) fn check_width(&self) -> Result<(), Cause> {
        self.0.header.check_width(self.0.record)
    }

    /// Whether the file ends with this row, without a line break.
    pub(crate) fn lacks_line_break(&self) -> bool {
        self.0.record.lacks_line_break()
    }

    /// Whether the file ends within or before a value that `read` uses.
    pub(crate) fn may_be_cut_off(&self) -> bool {
        let Fields { record, header } = self.0;
        let mut positions = header
            .positions
            .iter()
            .filter_map(|(_, position)| *position);
        self.lacks_line_break() && positions.any(|index| index + 1 >= record.len())
    }

    /// Returns the field at a position in the file.
    pub(crate) fn text(&self, index: usize) -> &'r str {
        self.0.text(index)
    }

    /// Returns the field of one of the row type's columns; an empty one if the file lacks it.
    pub(crate) fn column(&self, name: &str) -> &'r str {
        let positions = &self.0.header.positions;
        match positions.iter().find(|(column, _)| *column == name) {
            Some((_, Some(position))) => self.text(*position),
            _ => "",
        }
    }

    /// Parses a text from this row as a number that may have a fraction.
    pub(crate) fn parse_real(&self, text: &str) -> Result<f64, Cause> {
        number::real(text, self.0.header.decimal)
    }

    /// Parses the field at a position as a whole number.
    pub(crate) fn whole(&self, index: usize) -> Result<u64, Cause> {
        number::whole(self.text(index), self.0.header.decimal)
    }

    /// Whether the row has control characters other than tabs and line breaks. A crash can leave
    /// zeros in a file.
    pub(crate) fn has_control_characters(&self) -> bool {
        let is_control = |byte: u8| byte < b' ' && !matches!(byte, b'\t' | b'\n' | b'\r');
        let bytes = self.0.record.source().bytes();
        // The compiler vectorizes `fold`, but not `any`, which stops early.
        bytes.fold(false, |any, byte| any | is_control(byte))
    }

    /// Returns the value of the first column, if it is a whole number.
    pub(crate) fn first_number(&self) -> Option<u64> {
        let (_, position) = self.0.header.positions.first()?;
        self.whole((*position)?).ok()
    }
}

#[cfg(test)]
mod tests;
