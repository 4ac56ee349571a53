//! Reads a table of round trips in list form: one pair of sites on each line, as `from,to,ms`.

use std::collections::HashSet;

use super::matrix::{Cells, MAX_CAPTION_LINES, MatrixError, SEPARATORS, cells, is_word};
use crate::csv_reader::shown;

/// Possible headings of a list's second column. If sites are named by numbers, only this heading tells a list from a matrix.
const DESTINATIONS: [&str; 5] = ["to", "dst", "dest", "destination", "target"];

/// Returns the cells of a table in list form; none if the lines have another form.
pub(super) fn read<'a>(lines: &[&'a str]) -> Option<Result<Cells<'a>, MatrixError>> {
    let last = lines.last()?;
    let separator = SEPARATORS.into_iter().find(|it| last.contains(*it))?;
    let rows: Vec<_> = lines.iter().map(|line| cells(line, separator)).collect();
    let is_number = |cell: &&str| cell.starts_with(char::is_numeric);
    let pairs = || rows.iter().filter(|row| row.iter().skip(2).any(is_number));
    let is_to = |cell: &&str| DESTINATIONS.contains(&&*cell.to_lowercase());
    // In a list the second cell is a site's name, while in a matrix it is a round trip.
    let has_names = pairs().filter(|row| is_word(row[1])).count() * 2 > pairs().count();
    if !has_names && !rows.iter().filter_map(|row| row.get(1)).any(is_to) {
        return None;
    }
    // A line that names a site is a pair even if its round trip is damaged, so that it causes an error.
    let sites: HashSet<&str> = pairs().flat_map(|row| [row[0], row[1]]).collect();
    let names_site = |row: &Vec<&str>| row.iter().take(2).any(|cell| sites.contains(cell));
    let top = rows.iter().position(names_site)?.min(MAX_CAPTION_LINES + 1);
    let pair = |(row, line): (&Vec<&'a str>, &&str)| match row[..] {
        [from, to, time] | [from, to, time, ""] if ![from, to].contains(&"") => {
            Ok(([from, to], time))
        }
        _ => Err(MatrixError::NoPair(shown(line.trim()))),
    };
    let values: Result<_, _> = rows.iter().zip(lines).skip(top).map(pair).collect();
    let headings = rows[..top].last().into_iter().flatten();
    let labels = lines[..top].iter().chain(headings).copied().collect();
    Some(values.map(|values| (separator, labels, values)))
}
