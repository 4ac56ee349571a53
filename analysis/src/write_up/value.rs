//! Looks up the value of a key `TABLE/ROW/COLUMN`.
//!
//! ⚠ A key that fits several values is an error. So no key changes its meaning if results are added
//! or reordered, except as [`Precedence`] says.

use std::path::Path;

use super::content::{Content, find, table, unknown_name};
use super::error::Problem;
use super::file::relative;
use super::markers::{EXPERIMENT, FROM};
use super::marks;
use super::rows::RowKeys;
use super::warning::Concern;
use crate::lists::text_if;
use crate::report::document::text::escape;
use crate::report::document::{Cell, Table};
use crate::report::quotable::Quotable;
use crate::report::wording::precedence::Precedence;

/// Follows a marked value. The mark of the reports would stop pdfLaTeX.
const DAGGER: &str = "†";

#[derive(Clone, Copy)]
struct Key<'k> {
    table: &'k str,
    row: &'k str,
    column: &'k str,
}

/// The cells of one report that a key fits. There is at least one.
struct Fits<'r> {
    report: &'r Quotable,
    table: &'r Table,
    keys: RowKeys,
    rows: Vec<usize>,
    column: usize,
}

/// Returns the cell with this key, for the write-up `file`.
pub(super) fn value(report: &Quotable, key: &str, file: &Path) -> Result<Content, Problem> {
    let parts = key.split_once('/').and_then(|(table, rest)| {
        let (row, column) = rest.rsplit_once('/')?;
        Some(Key { table, row, column })
    });
    let Some(parts) = parts else {
        return Err(Problem::MalformedKey {
            key: key.to_owned(),
        });
    };
    let all = Fits::in_experiments(report, parts)?;
    if let [only] = &all[..]
        && let [row] = only.rows[..]
    {
        return Ok(cell(only.table, row, only.column));
    }
    let mut keys = Vec::new();
    for fits in &all {
        let origins = match all.len() {
            1 => vec![String::new()],
            _ => fits.origins(file),
        };
        for row in fits.rows.iter().filter_map(|row| fits.keys.shortest(*row)) {
            let own = format!("{}/{row}/{}", parts.table, parts.column);
            keys.extend(origins.iter().map(|origin| own.clone() + origin));
        }
    }
    Err(Problem::AmbiguousKey {
        key: key.to_owned(),
        count: all.iter().map(|fits| fits.rows.len()).sum(),
        keys,
    })
}

impl<'r> Fits<'r> {
    /// Returns the fits in each experiment. If there are none, it takes the report on them all.
    fn in_experiments(report: &'r Quotable, key: Key<'_>) -> Result<Vec<Self>, Problem> {
        let experiments = report.experiments.iter();
        let found = experiments.filter_map(|experiment| Fits::in_experiments(experiment, key).ok());
        let mut all: Vec<Fits<'r>> = found.flatten().collect();
        if all.is_empty() {
            all.push(Fits::new(report, key)?);
        }
        let main = all.iter().filter(|fits| fits.has_main_row());
        if let Some(suite) = main.map(|fits| fits.report.position).min() {
            all.retain(|Fits { report, .. }| {
                report.position <= suite || !Precedence::Main.beats_later(report.precedence)
            });
        }
        Ok(all)
    }

    fn has_main_row(&self) -> bool {
        let mut rows = self.rows.iter();
        rows.any(|row| self.report.is_main_row(self.table, *row))
    }

    fn new(report: &'r Quotable, key: Key<'_>) -> Result<Self, Problem> {
        let name = key.table;
        let table = table(&report.document, name)?;
        let columns = table.columns.iter().map(|column| &*column.key).zip(0..);
        let item = format!("column of the table `{name}` named");
        let column = find(&item, key.column, columns)?;
        let keys = RowKeys::new(table, report.precedence);
        let rows = keys.find(key.row);
        if rows.is_empty() {
            let item = format!("row of the table `{name}` named");
            return Err(unknown_name(&item, key.row, keys.keys));
        }
        Ok(Fits {
            report,
            table,
            keys,
            rows,
            column,
        })
    }

    /// Returns the endings that lead a key to this report. An experiment's name, unlike its
    /// directory, stays after another measurement.
    fn origins(&self, file: &Path) -> Vec<String> {
        if let Some(name) = &self.report.name {
            return vec![format!("{FROM}{EXPERIMENT}{name}")];
        }
        let directories = self.report.directories.iter();
        directories
            .map(|path| format!("{FROM}{}", relative(file, path).display()))
            .collect()
    }
}

fn cell(table: &Table, row: usize, column: usize) -> Content {
    let cells = &table.rows[row];
    let reasons = marks::reasons(table, cells, column);
    let text = match cells[column].unmarked() {
        Cell::Interval(low, high) => format!("\\[{low}, {high}\\]"),
        Cell::Sparse(number) => number.to_string(),
        cell => escape(&cell.shown()),
    };
    let markdown = text + &text_if(!reasons.is_empty(), DAGGER);
    let mut concerns = Vec::new();
    if !reasons.is_empty() {
        concerns.push(Concern::Marked(reasons));
    }
    let notes = table.notes_on_cell(row, column);
    concerns.extend(notes.iter().map(|note| Concern::Note(note.sentence())));
    Content { markdown, concerns }
}
