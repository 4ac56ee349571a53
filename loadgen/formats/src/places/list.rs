//! Reads a table of round trips in list form: one pair of sites on each line, as `from,to,ms`.

use std::collections::HashSet;

use super::matrix::{Cells, MatrixError, SEPARATORS, cells, is_word};
use super::unit::{self, BareUnit};
use crate::csv_reader::shown;

/// Possible headings of a list's second column. If sites are named by numbers, only this heading tells a list from a matrix.
const DESTINATIONS: [&str; 5] = ["to", "dst", "dest", "destination", "target"];

/// The words, besides a unit, of a heading that names the usual round trip.
const ROUND_TRIP: &str = "rtt round trip latency ping delay avg average mean median p50";

/// Returns the cells of a table in list form; none if the lines have another form.
pub(super) fn read<'a>(lines: &[&'a str]) -> Option<Result<Cells<'a>, MatrixError>> {
    let is_comment = |line: &&str| line.trim_start().starts_with('#');
    let (mut labels, lines): (Vec<&str>, Vec<&str>) = lines.iter().copied().partition(is_comment);
    let splits = |it: &char| {
        lines
            .iter()
            .rev()
            .take(2)
            .any(|line| cells(line, *it).len() > 2)
    };
    let separator = SEPARATORS.into_iter().chain([' ']).find(splits)?;
    let rows: Vec<_> = lines.iter().map(|line| cells(line, separator)).collect();
    let is_number = |cell: &&str| cell.starts_with(char::is_numeric);
    let pairs = || rows.iter().filter(|row| row.iter().skip(2).any(is_number));
    let is_to = |cell: &&str| DESTINATIONS.contains(&&*cell.to_lowercase());
    // In a list the second cell is a site's name, while in a matrix it is a round trip.
    let has_names = pairs().filter(|row| is_word(row[1])).count() * 2 > pairs().count();
    let comment = labels.last().map(|it| cells(it, separator));
    if !has_names
        && !rows
            .iter()
            .chain(&comment)
            .filter_map(|row| row.get(1))
            .any(is_to)
    {
        return None;
    }
    // A line that names a site is a pair even if its round trip is damaged, so that it causes an error.
    let sites: HashSet<&str> = pairs().flat_map(|row| [row[0], row[1]]).collect();
    let names_site = |row: &Vec<&str>| row.iter().take(2).any(|cell| sites.contains(cell));
    let top = rows.iter().position(names_site)?;
    // The header is the last line above the pairs, and may be a comment.
    labels.extend(&lines[..top]);
    let headings = labels
        .last()
        .map(|it| cells(it.trim_start_matches('#'), separator));
    let headings = headings.unwrap_or_default();
    let is_wide =
        headings.len() == rows[top].len() && headings.iter().skip(3).any(|it| !it.is_empty());
    let column = round_trip_column(&headings).filter(|_| is_wide);
    match column {
        // The units of other columns do not apply.
        Some(at) => *labels.last_mut()? = headings[at],
        None if separator == ' ' && headings.len() > 3 => {}
        None => labels.extend(&headings),
    }
    let pair = |(row, line): (&Vec<&'a str>, &&str)| {
        let at = column.unwrap_or(2);
        // Without a heading, a further number may be the fraction after a decimal comma.
        let fits = match column {
            Some(_) => row.len() == headings.len(),
            None => row.len() > 2 && !row[3..].iter().any(is_number),
        };
        if fits
            && !row[..2].contains(&"")
            && (2..row.len()).all(|it| it == at || is_neutral(row[it]))
        {
            Ok(([row[0], row[1]], row[at]))
        } else {
            Err(MatrixError::NoPair(shown(line.trim())))
        }
    };
    let values: Result<_, _> = rows.iter().zip(&lines).skip(top).map(pair).collect();
    Some(values.map(|values| (separator, labels, values)))
}

/// Returns the column of the round trips, if exactly one heading names them and leaves no doubt about their unit.
fn round_trip_column(headings: &[&str]) -> Option<usize> {
    let words = |at: usize| {
        headings[at]
            .split(|c: char| !c.is_alphanumeric())
            .filter(|it| !it.is_empty())
    };
    let is_unit = |word: &str| word == "us" || unit::symbol(word).is_some();
    let is_known = |word| {
        is_unit(word)
            || ROUND_TRIP
                .split(' ')
                .any(|it| it.eq_ignore_ascii_case(word))
    };
    let mut found =
        (2..headings.len()).filter(|at| words(*at).count() > 0 && words(*at).all(is_known));
    let only = found.next().filter(|_| found.next().is_none())?;
    (words(only).any(is_unit) || headings.iter().all(|it| is_neutral(it))).then_some(only)
}

/// Whether a further cell can be ignored: it names neither a one-way delay nor another unit than milliseconds.
fn is_neutral(cell: &str) -> bool {
    matches!(unit::named_in([cell].into_iter()), BareUnit::Known("ms")) && !unit::is_one_way(cell)
}
