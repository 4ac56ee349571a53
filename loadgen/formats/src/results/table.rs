//! Writing the CSV files: each run appends its rows.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::Path;

use serde::de::{self, DeserializeOwned, Deserializer, Visitor};
use serde::{Serialize, forward_to_deserialize_any};

use super::error::{Problem, ResultsError};
use super::sanity::SanityCheck;
use crate::home;

/// A row of a CSV file. Its fields are the file's columns.
pub trait Row: Serialize + DeserializeOwned {
    /// The file's name.
    const FILE: &'static str;

    /// The first column that files of earlier versions lack. They lack all columns after it, too.
    const ADDED_FROM: Option<&'static str> = None;

    /// The columns, in the order in which they are written.
    fn columns() -> &'static [&'static str] {
        field_names::<Self>()
    }

    /// The columns that a file may lack.
    fn optional_columns() -> &'static [&'static str] {
        let columns = Self::columns();
        let first_optional = columns
            .iter()
            .position(|&column| Some(column) == Self::ADDED_FROM);
        &columns[first_optional.unwrap_or(columns.len())..]
    }

    /// Checks for values that the field types allow but Telegraft never writes, such as a negative
    /// rate.
    ///
    /// # Errors
    /// The first such value.
    fn check(&self) -> Result<(), BadValue>;

    /// Returns upper bounds for columns, derived from the rest of the row, to detect a
    /// spreadsheet's damage.
    fn sanity_checks(&self) -> Vec<SanityCheck> {
        Vec::new()
    }
}

/// A value that this program never writes.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum BadValue {
    /// The name may be part of a file's name, and has characters that such names must not have.
    #[error("{column} {name:?} has characters other than letters, digits, '.', '_' and '-'")]
    Name {
        /// The column.
        column: &'static str,
        /// The value.
        name: String,
    },
    /// The number is negative, infinite or NaN.
    #[error("{column} {value} is negative or not finite")]
    Number {
        /// The column.
        column: &'static str,
        /// The value.
        value: f64,
    },
    /// A spreadsheet has cut off a long text.
    #[error("{column} is cut off")]
    CutOff {
        /// The column.
        column: &'static str,
    },
    /// Nothing was counted, but there are times.
    #[error("count is 0, but the row has times")]
    TimesOfNothing,
    /// A higher percentile is less than a lower one.
    #[error("percentiles {0:?} do not ascend")]
    Percentiles(Vec<u64>),
}

/// The rows of a file.
#[derive(Clone, Debug, PartialEq)]
pub struct Rows<T> {
    /// The good rows, each with the number of its first line.
    pub rows: Vec<(u64, T)>,
    /// The rows that were left out.
    pub problems: Vec<Problem>,
}

/// Returns the names of a struct's fields, in their order, as serde knows them.
fn field_names<T: DeserializeOwned>() -> &'static [&'static str] {
    let mut names: &[&str] = &[];
    // A struct passes its field names before it asks for a value, so the error that follows can be
    // ignored.
    let _ = T::deserialize(FieldNames(&mut names));
    names
}

/// Keeps the field names that a struct passes to its deserializer.
struct FieldNames<'a>(&'a mut &'static [&'static str]);

impl<'de> Deserializer<'de> for FieldNames<'_> {
    type Error = de::value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _visitor: V) -> Result<V::Value, Self::Error> {
        Err(de::Error::custom("there are no values"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        *self.0 = fields;
        self.deserialize_any(visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

/// Whether `name` can be part of a file's name.
pub(super) fn is_plain_name(name: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    !name.is_empty() && !name.starts_with('.') && name.chars().all(plain)
}

/// Checks that a value can be part of a file's name.
pub(super) fn check_plain_name(column: &'static str, name: &str) -> Result<(), BadValue> {
    if is_plain_name(name) {
        return Ok(());
    }
    let name = name.to_owned();
    Err(BadValue::Name { column, name })
}

/// Checks that a value is a finite number of at least 0.
pub(super) fn check_finite(column: &'static str, value: Option<f64>) -> Result<(), BadValue> {
    match value {
        Some(value) if !(value.is_finite() && value >= 0.0) => {
            Err(BadValue::Number { column, value })
        }
        _ => Ok(()),
    }
}

/// Appends rows to their file and syncs it. The rows before them stay as they are.
pub(super) fn append<T: Row>(directory: &Path, rows: &[T]) -> Result<(), ResultsError> {
    let name = T::FILE;
    let path = directory.join(name);
    let io_error = |action| ResultsError::io(action, &path);
    let mut options = OpenOptions::new();
    let options = options.read(true).append(true).create(true);
    let mut file = options.open(&path).map_err(io_error("open"))?;
    let length = file.seek(SeekFrom::End(0)).map_err(io_error("read"))?;

    let mut writer = csv::WriterBuilder::new()
        .has_headers(false)
        .from_writer(Vec::new());
    if length == 0 {
        writer
            .write_record(T::columns())
            .expect("a vector takes every byte");
    } else if let Some(problem) =
        why_cannot_append::<T>(&mut file, length).map_err(io_error("read"))?
    {
        return Err(ResultsError::Unreadable(problem));
    }
    for row in rows {
        writer.serialize(row).map_err(|error| {
            ResultsError::unreadable(name, None, format!("a row cannot be written: {error}"))
        })?;
    }
    let bytes = writer.into_inner().expect("a vector takes every byte");
    // The reason for a failure may have paths.
    let text = home::hide(&String::from_utf8_lossy(&bytes));
    file.write_all(text.as_bytes())
        .and_then(|()| file.sync_all())
        .map_err(|error| {
            // Cut off the partial write, so that later rows do not follow half a line.
            let _ = file.set_len(length);
            io_error("write")(error)
        })
}

/// Checks that the file has the expected header and ends with a line break.
fn why_cannot_append<T: Row>(file: &mut File, length: u64) -> io::Result<Option<Problem>> {
    let header = T::columns().join(",");
    let mut start = vec![0; header.len() + 2];
    file.rewind()?;
    let read = io::Read::by_ref(file)
        .take(start.len() as u64)
        .read(&mut start)?;
    let line_end = start[..read].strip_prefix(header.as_bytes());
    if !line_end.is_some_and(|line_end| line_end.starts_with(b"\n") || line_end == b"\r\n") {
        let reason = "its columns differ from this version's, or another program saved it: use \
                      a new result directory";
        return Ok(Some(Problem::new(T::FILE, Some(1), reason)));
    }
    let mut last = [0];
    file.seek(SeekFrom::Start(length - 1))?;
    file.read_exact(&mut last)?;
    if last == *b"\n" {
        return Ok(None);
    }
    let reason =
        "the last line lacks the line break at its end: add the line break, or remove the line";
    Ok(Some(Problem::of_file(T::FILE, reason)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::{EventRow, RunRow};

    #[test]
    fn the_fields_are_the_columns() {
        let columns = [
            "schema_version",
            "run_id",
            "at_s",
            "event",
            "replica",
            "detail",
        ];
        assert_eq!(EventRow::columns(), columns);
        assert!(EventRow::optional_columns().is_empty());
        assert_eq!(RunRow::optional_columns().first(), Some(&"failover_ms"));
        assert_eq!(RunRow::optional_columns().last(), Some(&"clock_offset_ms"));
    }
}
