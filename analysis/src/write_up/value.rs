//! Looks up the value of a key `TABLE/ROW/COLUMN`.
//!
//! ⚠ A key that fits several values is an error. So no key changes its meaning if experiments are
//! added or reordered.

use super::content::{Content, experiment, find, table, unknown_name};
use super::error::Problem;
use super::markers::{EXPERIMENT, FROM};
use super::marks;
use super::rows::{RowKeys, normalized};
use super::warning::Concern;
use crate::lists::text_if;
use crate::report::document::text::escape;
use crate::report::document::{Cell, Table, split_qualified};
use crate::report::quotable::Quotable;

/// Follows a marked value. The mark of the reports would stop pdfLaTeX.
const DAGGER: &str = "†";

#[derive(Clone, Copy)]
struct Key<'k> {
    table: &'k str,
    row: &'k str,
    column: &'k str,
}

/// The rows of one report that a key fits. There is at least one.
struct Fits<'r> {
    report: &'r Quotable,
    table: &'r Table,
    keys: RowKeys,
    rows: Vec<usize>,
}

/// Returns the cell with this key.
pub(super) fn value(report: &Quotable, key: &str) -> Result<Content, Problem> {
    let parts = key.split_once('/').and_then(|(table, rest)| {
        let (row, column) = rest.rsplit_once('/')?;
        Some(Key { table, row, column })
    });
    let Some(mut parts) = parts else {
        return Err(Problem::MalformedKey {
            key: key.to_owned(),
        });
    };
    let mut report = report;
    if let Some((table, name)) = split_qualified(parts.table)
        && !report.experiments.is_empty()
    {
        report = experiment(report, name)?;
        parts.table = table;
    }
    let mut all = Fits::in_experiments(report, parts);
    // Only a joined table has the settings that no experiment varies.
    let lacks_column = |fits: &Fits<'_>| fits.table.position(parts.column).is_none();
    if all.len() < 2 && all.iter().all(lacks_column) {
        all = vec![Fits::new(report, parts)?];
    }
    if let [only] = &all[..] {
        let column = only.column(parts)?;
        if let [row] = only.rows[..] {
            return Ok(cell(only.table, row, column));
        }
    }
    let (table, _) = key.split_once('/').expect("it has three parts");
    let mut keys = Vec::new();
    for fits in all.iter().filter(|fits| !lacks_column(fits)) {
        let name = fits.report.name.as_ref().filter(|_| all.len() > 1);
        let origin = name.map_or_default(|name| format!("{FROM}{EXPERIMENT}{name}"));
        for row in fits.rows.iter().filter_map(|row| fits.keys.shortest(*row)) {
            keys.push(format!("{table}/{row}/{}{origin}", parts.column));
        }
    }
    Err(Problem::AmbiguousKey {
        key: key.to_owned(),
        count: all.iter().map(|fits| fits.rows.len()).sum(),
        keys,
    })
}

impl<'r> Fits<'r> {
    /// Returns the rows of each experiment that a key fits, also by settings that their table does not show.
    fn in_experiments(report: &'r Quotable, key: Key<'_>) -> Vec<Self> {
        let fit = |experiment| Fits::new(experiment, key).ok();
        let named: Vec<Option<Self>> = report.experiments.iter().map(fit).collect();
        let Some(model) = named.iter().flatten().next().map(|fits| fits.table) else {
            return Vec::new();
        };
        let all = report.experiments.iter().zip(named);
        all.filter_map(|(experiment, fits)| {
            fits.or_else(|| Fits::by_settings(experiment, key, model))
        })
        .collect()
    }

    fn new(report: &'r Quotable, key: Key<'_>) -> Result<Self, Problem> {
        let table = table(&report.document, key.table)?;
        let keys = RowKeys::new(table, report.is_built_in_suite);
        let rows = keys.find(key.row);
        if rows.is_empty() {
            let item = format!("row of the table `{}` named", key.table);
            return Err(unknown_name(&item, key.row, keys.keys));
        }
        Ok(Fits {
            report,
            table,
            keys,
            rows,
        })
    }

    /// Returns the rows that ran with the settings which a key names in another experiment's table, the `model`.
    fn by_settings(report: &'r Quotable, key: Key<'_>, model: &Table) -> Option<Self> {
        let table = table(&report.document, key.table).ok()?;
        let configurations = &report.configurations;
        let has_setting = |row: usize, column: &str, wanted: &str| {
            let cell = match table.position(column) {
                Some(at) => table.rows[row][at].unmarked(),
                None => configurations.cell(table, row, column),
            };
            let shown = normalized(&cell.shown());
            normalized(wanted).split(", ").all(|wanted| {
                shown.split(", ").any(|part| part == wanted)
                    || configurations.has_label(table, row, wanted)
            })
        };
        let fits = |row: &usize| {
            let mut named = model.columns.iter().zip(key.row.split('/'));
            named.all(|(column, wanted)| has_setting(*row, &column.key, wanted))
        };
        let rows: Vec<usize> = (0..table.rows.len()).filter(fits).collect();
        (!rows.is_empty()).then(|| Fits {
            report,
            table,
            keys: RowKeys::new(table, report.is_built_in_suite),
            rows,
        })
    }

    fn column(&self, key: Key<'_>) -> Result<usize, Problem> {
        let columns = self.table.columns.iter().map(|column| &*column.key);
        let item = format!("column of the table `{}` named", key.table);
        find(&item, key.column, columns.zip(0..))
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
