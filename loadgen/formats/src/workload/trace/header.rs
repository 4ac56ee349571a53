//! Tells the line with the column names from titles above it, and from rows below it.

use std::fs::File;
use std::path::Path;

use super::columns::COLUMNS;
use super::{Columns, Meaning, layout, time};
use crate::csv_reader::{self, HeaderScore, normal_name};

/// The fewest digits of a date, of a time of day with seconds, or of a Unix time.
const MIN_TIME_DIGITS: usize = 6;
/// This name of a time column is also a message's state in many rows.
const SENT: &str = "sent";

/// Returns a function that scores a line as the header.
///
/// A row may have cells like `user` and `message`, and so more known names than the real header.
/// But it also has a time or an offset, and does not name their column.
pub(super) fn scorer(chosen: &Columns) -> impl Fn(&[String]) -> HeaderScore + use<> {
    let known = layout::known_names(chosen, |_| true);
    let mut time_names = layout::known_names(chosen, |meaning| {
        matches!(meaning, Meaning::Offset | Meaning::Time)
    });
    time_names.retain(|name| name != SENT);
    move |cells| {
        let names: Vec<String> = cells.iter().map(|cell| normal_name(cell)).collect();
        let count = |known: &[String]| known.iter().filter(|name| names.contains(name)).count();
        let has_time = cells.iter().any(|cell| time::is_time(cell));
        let has_number = cells.iter().any(|cell| cell.parse::<f64>().is_ok());
        let is_row = count(&time_names) == 0 && (has_time || has_number);
        let known_names = if is_row { 0 } else { count(&known) };
        // Without a known name, the header is the widest line that has no trace of a time. A
        // small number is none, because it may be the name of a column that pandas has numbered.
        let has_many_digits =
            |cell: &String| cell.bytes().filter(u8::is_ascii_digit).count() >= MIN_TIME_DIGITS;
        let is_decided_by_width =
            known_names == 0 && !has_time && !cells.iter().any(has_many_digits);
        HeaderScore {
            known_names,
            tie_breaker: if is_decided_by_width { cells.len() } else { 0 },
        }
    }
}

/// Whether a regular file has the columns that `--record` writes, and no others.
pub fn is_recording(path: &Path) -> bool {
    let Ok(file) = File::open(path) else {
        return false;
    };
    csv_reader::open_any(file, &COLUMNS).is_ok_and(|file| {
        let (_, names) = file.header();
        names.iter().map(|name| normal_name(name)).eq(COLUMNS)
    })
}
