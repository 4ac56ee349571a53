//! Reads a table of round trips in list form: one pair of sites on each line, as `from,to,ms`.

use std::collections::HashSet;

use super::matrix::{Cells, MatrixError, SEPARATORS, cells, is_word};
use super::unit::{self, DefaultUnit};
use crate::csv_reader::truncated;

/// Possible headings of a list's second column. If sites are named by numbers, only this heading
/// tells a list from a matrix.
const DESTINATIONS: [&str; 5] = ["to", "dst", "dest", "destination", "target"];

/// The words, besides a unit, of a heading for the mean or median RTT.
const RTT_WORDS: &str = "rtt round trip latency ping delay avg average mean median p50";

/// Returns the cells of a table in list form; none if the lines have another form.
pub(super) fn read<'a>(lines: &[&'a str]) -> Option<Result<Cells<'a>, MatrixError>> {
    let is_comment = |line: &&str| line.trim_start().starts_with('#');
    let (mut labels, lines): (Vec<&str>, Vec<&str>) = lines.iter().copied().partition(is_comment);
    let separator = find_separator(&lines)?;
    let rows: Vec<_> = lines.iter().map(|line| cells(line, separator)).collect();
    let is_number = |cell: &&str| cell.starts_with(char::is_numeric);
    let numeric_rows = || rows.iter().filter(|row| row.iter().skip(2).any(is_number));
    // In a list the second cell is a site's name, while in a matrix it is a round trip.
    let named_destinations = numeric_rows().filter(|row| is_word(row[1])).count();
    let has_names = named_destinations * 2 > numeric_rows().count();
    let comment = labels.last().map(|line| cells(line, separator));
    let has_list_header = rows.iter().chain(&comment).any(|row| is_list_header(row));
    if !has_names && !has_list_header {
        return None;
    }
    // A line that names a site is a pair even if its round trip is damaged, so that it causes an
    // error.
    let sites: HashSet<&str> = numeric_rows().flat_map(|row| [row[0], row[1]]).collect();
    let mentions_site = |row: &Vec<&str>| row.iter().take(2).any(|cell| sites.contains(cell));
    let first_pair = rows.iter().position(mentions_site)?;
    // The header is the last line above the pairs, and may be a comment.
    labels.extend(&lines[..first_pair]);
    let headings = labels
        .last()
        .map(|line| cells(line.trim_start_matches('#'), separator));
    let headings = headings.unwrap_or_default();
    let has_extra_columns = headings.len() == rows[first_pair].len()
        && headings.iter().skip(3).any(|heading| !heading.is_empty());
    let named_column = if has_extra_columns {
        round_trip_column(&headings)
    } else {
        None
    };
    match named_column {
        // The units of other columns do not apply.
        Some(index) => *labels.last_mut()? = headings[index],
        // These are the words of a caption, not headings.
        None if separator == ' ' && headings.len() > 3 => {}
        None => labels.extend(&headings),
    }
    let rtt_column = named_column.unwrap_or(2);
    let mut values = Vec::new();
    for (row, line) in rows.iter().zip(&lines).skip(first_pair) {
        // Without a heading, an extra number may be the fraction after a decimal comma.
        let has_valid_width = match named_column {
            Some(_) => row.len() == headings.len(),
            None => row.len() > 2 && !row[3..].iter().any(is_number),
        };
        let is_pair = has_valid_width
            && !row[..2].contains(&"")
            && (2..row.len()).all(|index| index == rtt_column || is_ignorable(row[index]));
        if !is_pair {
            return Some(Err(MatrixError::NoPair(truncated(line.trim()))));
        }
        values.push(([row[0], row[1]], row[rtt_column]));
    }
    Some(Ok(Cells {
        separator,
        labels,
        values,
    }))
}

/// Returns the first separator that splits one of the last two lines into three cells or more.
fn find_separator(lines: &[&str]) -> Option<char> {
    let last_lines = &lines[lines.len().saturating_sub(2)..];
    let mut candidates = SEPARATORS.into_iter().chain([' ']);
    candidates.find(|&separator| {
        last_lines
            .iter()
            .any(|line| cells(line, separator).len() > 2)
    })
}

fn is_list_header(row: &[&str]) -> bool {
    row.get(1)
        .is_some_and(|cell| DESTINATIONS.contains(&cell.to_lowercase().as_str()))
}

/// Returns the column of the round trips, if exactly one heading names them and leaves no doubt
/// about their unit.
fn round_trip_column(headings: &[&str]) -> Option<usize> {
    let candidates: Vec<usize> = (2..headings.len())
        .filter(|index| is_rtt_heading(headings[*index]))
        .collect();
    let [column] = candidates[..] else {
        return None;
    };
    let is_unit_clear = words(headings[column]).any(is_unit)
        || headings.iter().all(|heading| is_ignorable(heading));
    if is_unit_clear { Some(column) } else { None }
}

fn is_rtt_heading(heading: &str) -> bool {
    words(heading).count() > 0 && words(heading).all(|word| is_unit(word) || is_rtt_word(word))
}

fn words(heading: &str) -> impl Iterator<Item = &str> {
    heading
        .split(|c: char| !c.is_alphanumeric())
        .filter(|word| !word.is_empty())
}

fn is_unit(word: &str) -> bool {
    word == "us" || unit::symbol(word).is_some()
}

fn is_rtt_word(word: &str) -> bool {
    RTT_WORDS
        .split(' ')
        .any(|known| known.eq_ignore_ascii_case(word))
}

/// Whether an extra cell can be ignored: it names neither a one-way delay nor another unit than
/// milliseconds.
fn is_ignorable(cell: &str) -> bool {
    matches!(unit::named_in([cell].into_iter()), DefaultUnit::Known("ms"))
        && !unit::is_one_way(cell)
}
