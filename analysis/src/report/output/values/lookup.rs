//! Writes the cells of all tables for `\TelegraftValue`, and the comments that list a table's keys.
//!
//! TeX resolves nothing. Each row gets the spellings of its key that the resolver of write-ups leads to
//! this row alone, and `lookup.tex` looks them up.

use std::collections::HashMap;
use std::fmt::Write as _;

use rayon::prelude::*;

use crate::lists::{distinct, grouped_by};
use crate::prose::text_if;
use crate::report::document::{Document, Table};
use crate::report::keys::{
    self, Configurations, IN_ASCII, KeyedColumn, KeyedTable, Quote, RowKeys,
};

const COMMANDS: &str = include_str!("lookup.tex");

/// The report of one experiment, with what the keys of its cells depend on.
pub(crate) struct KeyedReport<'a> {
    /// The NAME of the experiment.
    pub(crate) id: &'a str,
    pub(crate) document: &'a Document,
    /// Whether a key that fits several rows means the main configuration.
    pub(crate) is_built_in_suite: bool,
    pub(crate) configurations: &'a Configurations,
}

/// Returns the part of `values.tex` that defines `\TelegraftValue`.
pub(super) fn definitions(reports: &[KeyedReport<'_>]) -> String {
    let mut tables = Vec::new();
    for report in reports {
        let own = report.document.tables().into_iter();
        tables.extend(
            own.filter(|table| is_covered(table))
                .map(|table| (report, table.without_identities())),
        );
    }
    // The order of the directories must not change the file.
    tables.sort_by_cached_key(|(report, table)| (table.name.clone(), report.id));
    let by_name = grouped_by(tables, |(_, table)| table.name.clone());
    let cells = by_name.par_iter().map(|same_name| {
        let keyed = same_name.iter().map(|(report, table)| {
            let name = Some(report.id);
            KeyedTable::new(name, table, report.is_built_in_suite, report.configurations)
        });
        let keyed: Vec<KeyedTable<'_>> = keyed.collect();
        // Many experiments have the same keys, and each is looked up only once.
        let mut known: HashMap<String, bool> = HashMap::new();
        let mut needs_name = |key: &String| {
            let fits_several = || keyed.len() > 1 && keys::fits(&keyed, key).nth(1).is_some();
            *known.entry(key.clone()).or_insert_with(fits_several)
        };
        let tables = keyed.iter().map(|one| table(one, &mut needs_name));
        tables.collect::<String>()
    });
    let replacement = |(sign, ascii): (char, &str)| {
        format!("  \\str_replace_all:Nnn \\l__telegraft_key_str {{ {sign} }} {{ {ascii} }}\n")
    };
    COMMANDS.replace("REPLACEMENTS", &IN_ASCII.map(replacement).concat())
        + &cells.collect::<String>()
}

/// A table with a row for each run would make the file large, and its rows change with each measurement.
fn is_covered(table: &Table) -> bool {
    table
        .columns
        .first()
        .is_some_and(|column| column.key != "run")
}

/// Defines the cells of a table. `needs_name` says whether a key fits another experiment too.
fn table(keyed: &KeyedTable<'_>, mut needs_name: impl FnMut(&String) -> bool) -> String {
    let columns: Vec<(String, &KeyedColumn)> = (keyed.columns.iter())
        .filter_map(|column| Some((typed(&column.key)?, column)))
        .collect();
    let mut text = format!(
        "\n\\TelegraftTable{{{}}}{{{}}}{{{}}}\n",
        keyed.experiment.unwrap_or_default(),
        keyed.table.name,
        braced(columns.iter().map(|(key, _)| key.clone()))
    );
    for row in 0..keyed.table.rows.len() {
        let (with_name, without_name): (Vec<String>, Vec<String>) = keyed
            .rows
            .spellings(row)
            .into_iter()
            .partition(&mut needs_name);
        let [without_name, with_name] =
            [without_name, with_name].map(|keys| braced(keys.iter().filter_map(|key| typed(key))));
        let quotes = columns
            .iter()
            .map(|(_, column)| column.quote(keyed.table, row));
        let cells = braced(quotes.map(latex));
        let _ = writeln!(
            text,
            "\\TelegraftRow{{{without_name}}}{{{with_name}}}{{{cells}}}"
        );
    }
    text
}

fn latex(quote: Quote) -> String {
    match quote {
        Quote::Value { cell, reasons } => {
            cell.latex() + &text_if(!reasons.is_empty(), "\\TelegraftMark")
        }
        Quote::Elsewhere(column) => format!("\\TelegraftElsewhere{{{column}}}"),
    }
}

fn braced(items: impl Iterator<Item = String>) -> String {
    items
        .flat_map(|item| ["{".to_owned(), item, "}".to_owned()])
        .collect()
}

/// Returns a part of a key as an author types it; `None` if TeX would read other characters.
fn typed(key: &str) -> Option<String> {
    let is_changed = key.contains(|c: char| c == '\\' || c.is_control())
        || ["^^", "  ", " /", "/ "]
            .iter()
            .any(|text| key.contains(text));
    let escaped = key.chars().map(|c| match c {
        '%' | '#' | '{' | '}' => format!("\\{c}"),
        _ => c.to_string(),
    });
    (!is_changed).then(|| escaped.collect())
}

/// Returns LaTeX comments with the keys of a table of the `experiment`.
pub(crate) fn key_comments(experiment: &str, table: &Table, is_built_in_suite: bool) -> String {
    if !is_covered(table) {
        return String::new();
    }
    let keys = RowKeys::new(table, is_built_in_suite);
    let columns = KeyedColumn::all(table);
    let columns = columns.iter().filter_map(|column| typed(&column.key));
    let rows =
        (0..table.rows.len()).filter_map(|row| typed(&keys::normalized(keys.shortest(row)?)));
    let rows = distinct(rows)
        .into_iter()
        .map(|row| format!("% ROW: {row}\n"));
    format!(
        "% With values.tex, \\TelegraftValue[{experiment}]{{{}/ROW/COLUMN}} gives a cell.\n% COLUMN: {}\n{}",
        table.name,
        columns.collect::<Vec<_>>().join(", "),
        rows.collect::<String>()
    )
}
