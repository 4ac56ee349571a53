//! Looks up the value of a key `TABLE/ROW/COLUMN`.

use super::content::{Content, experiment, find, table, unknown_name};
use super::error::Problem;
use super::markers::{EXPERIMENT, FROM};
use super::warning::Concern;
use crate::prose::{join_non_empty, text_if};
use crate::report::document::text::escape;
use crate::report::document::{Cell, Note, split_qualified};
use crate::report::keys::{self, Fit, KeyedTable, Quote, SET_UP};
use crate::report::write_up_source::Quotable;

/// Follows a marked value. The mark of the reports would stop pdfLaTeX.
const DAGGER: &str = "†";

#[derive(Clone, Copy)]
struct Key<'k> {
    table: &'k str,
    row: &'k str,
    column: &'k str,
}

/// Returns the cell with this key.
pub(super) fn value(report: &Quotable, key: &str) -> Result<Content, Problem> {
    let parts = key.split_once('/').map(|(table, rest)| {
        // The row of a whole experiment's set-up has no name.
        let (row, column) = rest.rsplit_once('/').unwrap_or(("", rest));
        Key { table, row, column }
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
    let experiments = report.experiments.iter();
    let own_tables: Vec<KeyedTable<'_>> = experiments
        .filter_map(|one| keyed(one, parts.table).ok())
        .collect();
    let mut all: Vec<Fit<'_>> = keys::fits(&own_tables, parts.row).collect();
    // Only a joined table has the settings that no experiment varies.
    let lacks_column = |fit: &Fit<'_>| {
        !fit.keyed
            .columns
            .iter()
            .any(|column| column.key == parts.column)
    };
    let whole_table;
    if all.len() < 2 && all.iter().all(lacks_column) {
        whole_table = keyed(report, parts.table)?;
        let Some(fit) = whole_table.fit(parts.row) else {
            let item = format!("row of the table `{}` named", parts.table);
            return Err(unknown_name(
                &item,
                parts.row,
                whole_table.rows.keys.clone(),
            ));
        };
        all = vec![fit];
    }
    // The error then lists the columns.
    if all.iter().all(lacks_column) {
        all.truncate(1);
    }
    if let [only] = &all[..] {
        let columns = only
            .keyed
            .columns
            .iter()
            .map(|column| (&*column.key, column));
        let item = format!("column of the table `{}` named", parts.table);
        let column = find(&item, parts.column, columns)?;
        if let [row] = only.rows[..] {
            let table = only.keyed.table;
            return match column.quote(table, row) {
                Quote::Value { cell, reasons } => {
                    let notes = table.notes_on_cell(row, column.source);
                    Ok(content(&cell, reasons, &notes))
                }
                Quote::Elsewhere(column) => Err(Problem::OtherNumberInCsv {
                    key: key.to_owned(),
                    column,
                }),
                Quote::NotConstant => Err(Problem::NotConstant {
                    key: key.to_owned(),
                }),
            };
        }
    }
    let (table, _) = key.split_once('/').expect("it has a table and a column");
    let mut keys = Vec::new();
    for fit in all.iter().filter(|fit| !lacks_column(fit)) {
        let name = fit.keyed.experiment.filter(|_| all.len() > 1);
        let origin = name.map_or_default(|name| format!("{FROM}{EXPERIMENT}{name}"));
        let shortest = fit.keyed.rows.shortest();
        for row in fit.rows.iter().filter_map(|row| shortest[*row]) {
            keys.push(join_non_empty([table, row, parts.column].map(str::to_owned), "/") + &origin);
        }
    }
    Err(Problem::AmbiguousKey {
        key: key.to_owned(),
        count: all.iter().map(|fit| fit.rows.len()).sum(),
        keys,
    })
}

fn keyed<'r>(report: &'r Quotable, name: &str) -> Result<KeyedTable<'r>, Problem> {
    let table = match name {
        SET_UP => &report.configurations.set_up,
        _ => table(&report.document, name)?,
    };
    Ok(KeyedTable::new(
        report.name.as_deref(),
        table,
        report.is_built_in_suite,
        &report.configurations,
    ))
}

fn content(cell: &Cell, reasons: Vec<String>, notes: &[Note]) -> Content {
    let text = match cell {
        Cell::Interval(low, high) => format!("\\[{low}, {high}\\]"),
        Cell::Sparse(number) => number.to_string(),
        cell => escape(&cell.shown()),
    };
    let markdown = text + &text_if(!reasons.is_empty(), DAGGER);
    let mut concerns = Vec::new();
    if !reasons.is_empty() {
        concerns.push(Concern::Marked(reasons));
    }
    concerns.extend(notes.iter().map(|note| Concern::Note(note.sentence())));
    Content { markdown, concerns }
}
