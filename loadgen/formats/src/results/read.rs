//! Reading the CSV files row by row in bounded memory. A bad row does not affect the other rows.

use std::fs::{self, File};
use std::path::Path;

use super::error::{Problem, ResultsError};
use super::table::{BadValue, Row, Rows};
use super::{RunRow, sanity, version};
use crate::csv_reader::{self, Cause, CsvError, Failure};

/// The largest `runs.csv`, in bytes. Reports keep all its rows in memory. The largest suite writes
/// 60,000 rows of about 430 bytes, a tenth of this.
const MAX_RUNS_BYTES: u64 = 256 << 20;

/// The most problems of one file that are listed.
const MAX_PROBLEMS: usize = 20;

/// The most listed problems with the same reason.
const MAX_SAME_REASON: usize = 3;

/// Reads a whole file. Bad rows are left out and listed; a row of a later format version is an
/// error.
pub(super) fn read<T: Row>(directory: &Path) -> Result<Rows<T>, ResultsError> {
    let mut table = Rows {
        rows: Vec::new(),
        problems: Vec::new(),
    };
    visit_rows(&directory.join(T::FILE), |line, row| {
        match row {
            Ok(row) => table.rows.push((line, row)),
            Err(newer @ ResultsError::Newer { .. }) => return Err(newer),
            Err(error) => table.problems.push(error.into()),
        }
        Ok(())
    })?;
    Ok(table)
}

/// Passes every good row to `each` with the number of its first line. Returns the first problems,
/// and a last one that counts the rest. The file may have any name, but problems call it `T::FILE`.
///
/// # Errors
/// The file cannot be read, or lacks a column.
pub fn for_each_row<T: Row>(
    file: &Path,
    mut each: impl FnMut(u64, T),
) -> Result<Vec<Problem>, ResultsError> {
    let mut problems: Vec<Problem> = Vec::new();
    let mut unlisted = 0_u64;
    visit_rows(file, |line, row| {
        match row {
            Ok(row) => each(line, row),
            Err(error) => {
                let problem = Problem::from(error);
                let same_reason = problems
                    .iter()
                    .filter(|listed| listed.reason == problem.reason);
                if problems.len() < MAX_PROBLEMS && same_reason.count() < MAX_SAME_REASON {
                    problems.push(problem);
                } else {
                    unlisted += 1;
                }
            }
        }
        Ok(())
    })?;
    if unlisted > 0 {
        let reason = format!("{unlisted} more lines like these");
        problems.push(Problem::of_file(T::FILE, reason));
    }
    Ok(problems)
}

/// Passes every row to `each`, or what is wrong with it, until `each` fails. A last row without a
/// line break is passed on, and then a warning about it.
fn visit_rows<T: Row>(
    path: &Path,
    mut each: impl FnMut(u64, Result<T, ResultsError>) -> Result<(), ResultsError>,
) -> Result<(), ResultsError> {
    let io_error = |error| ResultsError::io("read", path)(error);
    let bad_line =
        |line, cause| ResultsError::unreadable(T::FILE, Some(line), CsvError::from(cause));
    let file = open(T::FILE, path)?;
    let opened = csv_reader::open(file, T::columns(), T::optional_columns());
    let mut reader = opened.map_err(|failure| match failure {
        Failure::Io(error) => io_error(error),
        Failure::Line(line, cause) => bad_line(line, cause),
    })?;
    while let Some((line, row)) = reader.next_row().map_err(io_error)? {
        let may_be_cut_off = row.as_ref().is_ok_and(csv_reader::RawRow::may_be_cut_off);
        let row = match row {
            Ok(row) => parse(&row, line),
            Err(cause) => Err(bad_line(line, cause)),
        };
        let warn = may_be_cut_off && row.is_ok();
        each(line, row)?;
        if warn {
            each(line, Err(bad_line(line, Cause::NoLineBreak)))?;
        }
    }
    Ok(())
}

fn parse<T: Row>(row: &csv_reader::RawRow<'_>, line: u64) -> Result<T, ResultsError> {
    // The version is the first column of every file. The other columns of a later version may
    // differ.
    version::check(T::FILE, line, row.first_number())?;
    read_and_check(row).map_err(|error| ResultsError::unreadable(T::FILE, Some(line), error))
}

/// Reads a row of a known version, and checks its values.
fn read_and_check<T: Row>(row: &csv_reader::RawRow<'_>) -> Result<T, CsvError> {
    if row.has_control_characters() {
        return Err(Cause::ControlCharacter.into());
    }
    let parsed: T = row.read()?;
    parsed.check().map_err(|error| match error {
        BadValue::CutOff { column } => CsvError {
            column: Some(column),
            cause: Cause::CutOff,
        },
        _ => Cause::Other(error.to_string()).into(),
    })?;
    sanity::check(&parsed, row)?;
    Ok(parsed)
}

/// Opens a regular file of an allowed size. Reading a pipe or a device could block forever.
fn open(file: &str, path: &Path) -> Result<File, ResultsError> {
    let io_error = |error| ResultsError::reading(file, path, error);
    let metadata = fs::metadata(path).map_err(io_error)?;
    if !metadata.is_file() {
        let reason = "it is not a regular file";
        return Err(ResultsError::unreadable(file, None, reason));
    }
    if file == RunRow::FILE && metadata.len() > MAX_RUNS_BYTES {
        let reason = format!(
            "it is larger than {} MiB: split its runs among several result directories",
            MAX_RUNS_BYTES >> 20
        );
        return Err(ResultsError::unreadable(file, None, reason));
    }
    File::open(path).map_err(io_error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_runs_csv_that_is_too_large_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        // The file is sparse and takes no space on the disk.
        let file = File::create(directory.path().join(RunRow::FILE)).unwrap();
        file.set_len(MAX_RUNS_BYTES + 1).unwrap();
        let error = read::<RunRow>(directory.path()).unwrap_err().to_string();
        assert!(
            error.starts_with("runs.csv: it is larger than 256 MiB"),
            "{error}"
        );
        let limit = format!("\n| `{}` | {} MiB", RunRow::FILE, MAX_RUNS_BYTES >> 20);
        assert!(include_str!("../../../../docs/reference/limits.md").contains(&limit));
    }
}
