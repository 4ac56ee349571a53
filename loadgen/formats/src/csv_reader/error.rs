//! Errors in a line of a CSV file.

use std::fmt;

use crate::encoding::NOT_UTF8;

/// The most characters of a value that an error quotes.
const MAX_SHOWN: usize = 60;

/// An error in a line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{cause}", in_column(*column))]
pub(crate) struct CsvError {
    /// The column; none if the whole line is bad.
    pub(crate) column: Option<&'static str>,
    /// What is wrong.
    pub(crate) cause: Cause,
}

/// What is wrong with a line or a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Cause {
    /// The file has no text.
    #[error("it is empty")]
    Empty,
    /// The file has NUL bytes instead of column names.
    #[error("it has NUL bytes: if it is UTF-16, save it with a byte-order mark, or as UTF-8")]
    NulBytes,
    /// The line has a byte that is not UTF-8.
    #[error("{NOT_UTF8} (in Excel: \"CSV UTF-8\")")]
    NotUtf8,
    /// The header line lacks this column.
    #[error("there is no column {0}")]
    NoColumn(&'static str),
    /// None of the first lines has any column name.
    #[error("there is no column {0}: the first line must name the columns {1}")]
    NoHeader(&'static str, String),
    /// Two columns have the same name.
    #[error("there are two columns {0}")]
    TwoColumns(&'static str),
    /// The last line was cut off.
    #[error("the last line is half-written, or lacks the line break at its end")]
    HalfWritten,
    /// A warning: the last line was read, although its writer may have been interrupted.
    #[error(
        "the last line lacks the line break at its end: it was read, but its last value may be cut off"
    )]
    NoLineBreak,
    /// The line has more than this many bytes.
    #[error("it is longer than {} KiB", .0 / 1024)]
    TooLong(usize),
    /// The line has this many fields or more.
    #[error("it has {0} fields or more")]
    TooManyFields(usize),
    /// A quoted field has no closing quotation mark.
    #[error("a quote is not closed")]
    OpenQuote,
    /// A quotation mark is neither around a field nor doubled.
    #[error(
        "stray quote inside a field: quote the whole field and double the inner \
         quotes, as in \"the \"\"old\"\" room\""
    )]
    StrayQuote,
    /// The row has fewer or more fields than there are column names.
    #[error("it has {found} fields, but the header has {named}")]
    Fields {
        /// The number of fields.
        found: usize,
        /// The number of column names.
        named: usize,
    },
    /// The row has a control character.
    #[error("it has a NUL byte or another control character")]
    ControlCharacter,
    /// The value is missing.
    #[error("it is empty")]
    Blank,
    /// The value is not a number.
    #[error("{0:?} is not a number")]
    NoNumber(String),
    /// A spreadsheet has replaced the value.
    #[error("{0:?} is a spreadsheet formula error")]
    FormulaError(String),
    /// The value is negative or has a fraction.
    #[error("{0:?} is not a whole number of 0 or more")]
    NotWhole(String),
    /// The number cannot be a rate or a time.
    #[error("{0:?} is negative or too large")]
    OutOfRange(String),
    /// The number does not fit.
    #[error("{0:?} is too large")]
    TooLarge(String),
    /// The point or comma in the value may be either a thousands separator or a decimal mark.
    #[error(
        "{0:?} is ambiguous (decimal mark or thousands separator): save the file with commas \
         between fields, a decimal point and no thousands separators"
    )]
    Ambiguous(String),
    /// A spreadsheet may have saved the value with fewer digits than it had.
    #[error("{0:?} may be rounded: save the column with all digits")]
    Rounded(String),
    /// The value is too large for the other values of its row.
    #[error(
        "the number contradicts its row. A spreadsheet with a decimal comma saves 52.875 as 52875: use the original file"
    )]
    Contradiction,
    /// The value is as long as a cell of a spreadsheet can be, and has no valid end.
    #[error("the text is cut off, as spreadsheets do with long cells: use the original file")]
    CutOff,
    /// The value is neither `true` nor `false`.
    #[error("{0:?} is neither true nor false")]
    NotBool(String),
    /// The value's own type refused it, with this message.
    #[error("{0}")]
    Other(String),
}

/// Returns the start of a value, for an error.
pub fn truncated(value: &str) -> String {
    match value.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{}…", &value[..end]),
        None => value.to_owned(),
    }
}

/// Returns the beginning of a message about `column`, or nothing for a whole row.
fn in_column(column: Option<&str>) -> String {
    match column {
        Some(column) => format!("column {column}: "),
        None => String::new(),
    }
}

impl From<Cause> for CsvError {
    fn from(cause: Cause) -> Self {
        CsvError {
            column: None,
            cause,
        }
    }
}

impl serde::de::Error for CsvError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Cause::Other(message.to_string()).into()
    }
}
