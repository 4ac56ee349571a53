//! Reads a table of round trips as pages, spreadsheets and programs write it: perhaps a caption,
//! then a line of sites, and then a line for each site with its name and its round trips. `list.rs`
//! splits tables with one pair on each line.
//!
//! A list may also have spaces between its cells, and notes after `#`. Further columns of numbers
//! need a header with one round trip, such as `rtt_ms` or `avg`. Numbers may have an exponent or a
//! decimal comma; `1,234` is refused unless another number shows the decimal mark. An empty cell,
//! `-`, `n/a` and `NaN` are missing values. Rows may end early in a lower triangle, and in a table
//! with tabs and an empty diagonal.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use super::list;
use super::unit::{self, DefaultUnit};
use crate::csv_reader::number::{self, DecimalMark};
use crate::csv_reader::{Cause, truncated};
use crate::workload::units::parse_duration;

/// The possible cell separators, by priority. The first one that occurs in the header line applies
/// to the table.
pub(super) const SEPARATORS: [char; 4] = ['|', '\t', ';', ','];

/// The texts that tables use for a missing round trip.
const MISSING_VALUES: [&str; 8] = ["", "-", "–", "—", "n/a", "#n/a", "na", "nan"];

/// The most lines above the line of sites, such as a title, a date and a source.
const MAX_CAPTION_LINES: usize = 5;

/// Why a text cannot be read as a table of round trips.
#[derive(Debug, thiserror::Error)]
pub enum MatrixError {
    /// No line has sites with a separator between them.
    #[error("the first line must name the sites, with |, tabs, semicolons or commas between them")]
    NoSites,
    /// The line of sites lacks the cell above the rows' names.
    #[error(
        "the first line begins with {0:?}, and so does a row: begin it with an empty cell above the rows' names"
    )]
    NoCorner(String),
    /// A later line names sites too.
    #[error("a second table begins with the line {0:?}: keep one table, or join them into one")]
    SecondTable(String),
    /// A row has the wrong width. The fields are its name, its number of cells, and the header's
    /// number of cells.
    #[error(
        "the row {0:?} has {1} cells, and the first line has {2}: give each row a cell for each site, and put notes above the table"
    )]
    Width(String, usize, usize),
    /// A line of a list does not have two sites and one clear round trip.
    #[error(
        "the line {0:?} is not a pair: a list has two sites and one RTT on each line, as in a,b,85.3, and its notes begin with #. With further columns, it needs a header that names one RTT column and its unit, as in from,to,rtt_ms,loss"
    )]
    NoPair(String),
    /// A label speaks of one-way delays.
    #[error(
        "{0:?} indicates one-way delays, but the table needs RTTs: double the values, and write \"Round trips (ms)\" there instead"
    )]
    OneWay(String),
    /// The unit is unclear. The fields are the units that the labels may mean, and a number without
    /// a unit.
    #[error(
        "the unit of {1} is unclear, because the first cell or the caption may mean {0}: write (ms), (µs) or (seconds) there instead"
    )]
    Unit(String, String),
    /// A cell is not a round trip. The fields are the cell's two sites and its text.
    #[error("from {0:?} to {1:?}: {2:?} is not an RTT: write it as 85.3 or 85.3ms")]
    NoTime(String, String, String),
    /// A cell's point or comma may be a decimal mark or a thousands separator. The fields are its
    /// two sites and its text.
    #[error(
        "from {0:?} to {1:?}: {2} is ambiguous (decimal mark or thousands separator): write it as 1.2340 or 1234"
    )]
    Ambiguous(String, String, String),
}

/// Returns the round trips of a table in its order, with the names of their sites as they are
/// written.
///
/// # Errors
/// The text is no such table, or can be read in two ways.
pub fn read_matrix(text: &str) -> Result<Vec<([&str; 2], Duration)>, MatrixError> {
    // Skip lines without letters or digits, such as Markdown's `|---|` below the header.
    let has_content = |line: &&str| line.contains(char::is_alphanumeric);
    let lines: Vec<&str> = text.lines().filter(has_content).collect();
    let Cells {
        separator,
        labels,
        mut values,
    } = list::read(&lines).unwrap_or_else(|| read_grid(&lines))?;
    values.retain(|(_, text)| !is_missing(text));
    if let Some(label) = labels.iter().find(|label| unit::is_one_way(label)) {
        return Err(MatrixError::OneWay(truncated(label.trim())));
    }
    let unit = unit::named_in(labels.into_iter());
    let revealed_mark = decimal_mark(values.iter().map(|(_, text)| *text));
    // A point is the decimal mark, unless other numbers use a decimal comma. But in a table with
    // semicolons whose unit is µs or ns, a spreadsheet may have written points as thousands
    // separators.
    let may_group_thousands = separator == ';' && matches!(unit, DefaultUnit::Known("us" | "ns"));
    let mut round_trips = Vec::new();
    for (sites, text) in values {
        let default_mark = if may_group_thousands || text.contains(',') {
            None
        } else {
            Some('.')
        };
        let rtt = parse_rtt(sites, text, &unit, revealed_mark.or(default_mark))?;
        round_trips.push((sites, rtt));
    }
    Ok(round_trips)
}

/// A matrix or list, split into cells.
pub(super) struct Cells<'a> {
    pub(super) separator: char,
    /// The captions and headings, which may name the unit.
    pub(super) labels: Vec<&'a str>,
    /// The text of each round trip, after its two sites.
    pub(super) values: Vec<([&'a str; 2], &'a str)>,
}

/// Returns the cells of a table with a row and a column for each site.
fn read_grid<'a>(lines: &[&'a str]) -> Result<Cells<'a>, MatrixError> {
    // The header is a line that names sites while the next line does not, because a caption may
    // name sites too.
    let is_header = |index: &usize| {
        let matrix = lines.get(*index..).and_then(Matrix::split);
        matrix.is_some_and(|matrix| {
            matrix.is_site_header(&matrix.header) && !matrix.is_site_header(&matrix.rows[0])
        })
    };
    let header_line = (0..=MAX_CAPTION_LINES).find(is_header).unwrap_or(0);
    let (caption, lines) = lines.split_at(header_line);
    let matrix = Matrix::split(lines).ok_or(MatrixError::NoSites)?;
    if let Some(index) = matrix
        .rows
        .iter()
        .position(|row| matrix.is_site_header(row))
    {
        return Err(MatrixError::SecondTable(truncated(lines[index + 1].trim())));
    }
    matrix.check_rows()?;
    let labels = caption.iter().copied().chain(matrix.labels()).collect();
    Ok(Cells {
        separator: matrix.separator,
        labels,
        values: matrix.values().collect(),
    })
}

/// The rows and columns of a table.
struct Matrix<'a> {
    separator: char,
    /// The cell above the rows' names, and then the sites.
    header: Vec<&'a str>,
    rows: Vec<Vec<&'a str>>,
    /// The rows' names, except those that look like a number or a missing value.
    names: HashSet<&'a str>,
}

impl<'a> Matrix<'a> {
    /// Splits all lines at the separator found in the first line; none if that line has no
    /// separator.
    fn split(lines: &[&'a str]) -> Option<Matrix<'a>> {
        let (header, rows) = lines.split_first()?;
        let separator = SEPARATORS
            .into_iter()
            .find(|separator| header.contains(*separator))?;
        let rows: Vec<_> = rows.iter().map(|row| cells(row, separator)).collect();
        let names = rows.iter().map(|row| row[0]).filter(|cell| is_word(cell));
        let names = names.collect();
        Some(Matrix {
            separator,
            header: cells(header, separator),
            names,
            rows,
        })
    }

    fn is_site_header(&self, cells: &[&str]) -> bool {
        let is_number = |cell: &&str| cell.parse::<f64>().is_ok();
        cells[1..].iter().any(|cell| self.names.contains(cell)) && !cells.iter().any(is_number)
    }

    /// Returns the cells that may name the unit: the first one, sites such as `north (µs)`, and
    /// notes in a row of their own.
    fn labels(&self) -> impl Iterator<Item = &'a str> {
        let has_unit = |site: &&str| {
            site.split(['(', ')'])
                .nth(1)
                .and_then(unit::symbol)
                .is_some()
        };
        let is_note =
            |row: &&Vec<&str>| row[0].contains(' ') && row[1..].iter().all(|cell| cell.is_empty());
        let notes = self.rows.iter().filter(is_note).map(|row| row[0]);
        let sites = self.header[1..].iter().copied().filter(has_unit);
        sites.chain(notes).chain([self.header[0]])
    }

    /// Checks that each cell is in its site's column. A row may be short only if the table is a
    /// triangle or has trimmed tabs, because a cell that is lost in the middle would shift the
    /// later ones.
    fn check_rows(&self) -> Result<(), MatrixError> {
        let columns: HashMap<&str, usize> = self.header.iter().copied().zip(0..).skip(1).collect();
        // Each row with the index of its cell on the diagonal.
        let diagonals: Vec<(&Vec<&str>, usize)> = self
            .rows
            .iter()
            .filter_map(|row| Some((row, *columns.get(row[0])?)))
            .collect();
        // All rows of a lower triangle end before the diagonal, or all end on it.
        let end_before_diagonal = diagonals.iter().all(|&(row, index)| row.len() == index);
        let end_on_diagonal = diagonals.iter().all(|&(row, index)| row.len() == index + 1);
        // Rule out a missing corner cell or a split decimal comma, which would shift round trips
        // onto the diagonal.
        let has_corner_and_first_row =
            self.header[0].is_empty() && diagonals.iter().any(|&(_, index)| index == 1);
        let has_zero_diagonal = || diagonals.iter().all(|&(row, index)| is_zero(row[index]));
        let includes_diagonal =
            end_on_diagonal && (has_corner_and_first_row || has_zero_diagonal());
        let is_triangle = end_before_diagonal || includes_diagonal;
        // Editors trim tabs at the end of a line. The empty diagonal shows that the cells are still
        // in their columns.
        let may_be_trimmed = self.separator == '\t'
            && diagonals
                .iter()
                .all(|&(row, index)| row.get(index).is_none_or(|cell| cell.is_empty()));
        for row in &self.rows {
            if row[0] == self.header[0] && !row[0].is_empty() {
                return Err(MatrixError::NoCorner(truncated(row[0])));
            }
            let min_cells = match columns.get(row[0]).copied() {
                Some(_) if may_be_trimmed && row.len() == 1 => 1,
                Some(index) if is_triangle || may_be_trimmed => index,
                _ => self.header.len(),
            };
            if !(min_cells..=self.header.len()).contains(&row.len()) {
                let name = truncated(row[0]);
                return Err(MatrixError::Width(name, row.len(), self.header.len()));
            }
        }
        Ok(())
    }

    /// Returns the cells below the sites, each with its two sites.
    fn values(&self) -> impl Iterator<Item = ([&'a str; 2], &'a str)> {
        self.rows.iter().flat_map(|row| {
            let cells = self.header.iter().zip(row).skip(1);
            cells.map(|(to, text)| ([row[0], *to], *text))
        })
    }
}

/// Returns the decimal mark, if at least one cell reveals it and all such cells agree.
fn decimal_mark<'a>(cells: impl Iterator<Item = &'a str>) -> DecimalMark {
    let mut marks = cells.map(without_unit).filter_map(number::revealed_mark);
    let first = marks.next()?;
    let all_agree = marks.all(|mark| mark == first);
    if all_agree { Some(first) } else { None }
}

/// Splits a line, except within quotation marks. The cells lose their padding and Markdown's
/// emphasis.
pub(super) fn cells(line: &str, separator: char) -> Vec<&str> {
    let inner = line.trim().strip_prefix('|');
    let line = inner
        .and_then(|rest| rest.strip_suffix('|'))
        .unwrap_or(line);
    let mut is_quoted = false;
    let cells = line.split(|c| {
        is_quoted ^= c == '"';
        c == separator && !is_quoted
    });
    let is_padding = |c: char| c.is_whitespace() || "*\"`".contains(c);
    let cells = cells.map(|cell| cell.trim_matches(is_padding));
    cells
        .filter(|cell| separator != ' ' || !cell.is_empty())
        .collect()
}

pub(super) fn is_word(cell: &str) -> bool {
    cell.starts_with(char::is_alphabetic) && !is_missing(cell)
}

fn is_missing(cell: &str) -> bool {
    MISSING_VALUES
        .iter()
        .any(|missing| missing.eq_ignore_ascii_case(cell))
}

fn is_zero(cell: &str) -> bool {
    is_missing(cell) || cell.trim_matches(['0', '.', ',']).is_empty()
}

fn without_unit(cell: &str) -> &str {
    cell.trim_end_matches(char::is_alphabetic)
}

/// Reads a cell, rounded to nanoseconds.
fn parse_rtt(
    [from, to]: [&str; 2],
    text: &str,
    default_unit: &DefaultUnit,
    mark: DecimalMark,
) -> Result<Duration, MatrixError> {
    let invalid_rtt = || MatrixError::NoTime(truncated(from), truncated(to), truncated(text));
    let digits = without_unit(text);
    let number = match number::real(digits, mark) {
        Ok(number) if number.is_finite() && number >= 0.0 => number,
        Err(Cause::Ambiguous(text)) => {
            return Err(MatrixError::Ambiguous(truncated(from), truncated(to), text));
        }
        _ => return Err(invalid_rtt()),
    };
    let unit = match (&text[digits.len()..], default_unit) {
        ("", DefaultUnit::Ambiguous(words)) => {
            return Err(MatrixError::Unit(words.clone(), truncated(text)));
        }
        ("", DefaultUnit::Known(unit)) => unit,
        (cell_unit, _) => unit::symbol(cell_unit).unwrap_or(cell_unit),
    };
    let unit = parse_duration(&format!("1{unit}")).map_err(|_| invalid_rtt())?;
    let nanos = (number * unit.as_nanos() as f64).round();
    Ok(Duration::from_nanos(nanos as u64))
}
