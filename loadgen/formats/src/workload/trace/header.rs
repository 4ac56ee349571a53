//! Tells the line with the column names from titles above it, and from rows below it.

use std::fs::File;
use std::path::Path;

use super::columns::COLUMNS;
use super::{Columns, Meaning, layout, time};
use crate::csv_reader::{self, HeaderScore, normal_name};

/// The fewest digits of a date, of a time of day with seconds, or of a Unix time.
const MIN_TIME_DIGITS: usize = 6;

/// Returns a function that scores a line as the header.
///
/// A row may have cells like `user` and `message`, and so more known names than the real header.
/// But it also has a time.
pub(super) fn scorer(chosen: &Columns) -> impl Fn(&[String]) -> HeaderScore + use<> {
    let known = layout::known_names(chosen, |_| true);
    let offset_names = layout::known_names(chosen, |meaning| meaning == Meaning::Offset);
    let time_names = layout::known_names(chosen, |meaning| meaning == Meaning::Time);
    move |cells| {
        let names: Vec<String> = cells.iter().map(|cell| normal_name(cell)).collect();
        let count = |known: &[String]| known.iter().filter(|name| names.contains(name)).count();
        // A number may be an offset, or the name of a column that pandas has numbered.
        let has_offset = count(&offset_names) + count(&time_names) == 0
            && cells.iter().any(|cell| cell.parse::<f64>().is_ok());
        let is_row = has_offset || cells.iter().any(|cell| time::is_time(cell));
        let known_names = if is_row { 0 } else { count(&known) };
        // Without a known name, the header is the widest line that has no trace of a time.
        let has_many_digits =
            |cell: &String| cell.bytes().filter(u8::is_ascii_digit).count() >= MIN_TIME_DIGITS;
        let is_decided_by_width = known_names == 0 && !is_row && !cells.iter().any(has_many_digits);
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
