//! Writes the cells of all tables for `\TelegraftValue`, and the comments that list a table's keys.
//!
//! TeX resolves nothing. Each row gets the spellings of its key that the resolver of write-ups leads to
//! this row alone, and `lookup.tex` looks them up.

use std::fmt::Write as _;

use rayon::prelude::*;
use rustc_hash::FxHashMap;

use crate::lists::{distinct, grouped_by};
use crate::prose::text_if;
use crate::report::document::text::one_line;
use crate::report::document::{Document, Table};
use crate::report::keys::{self, Configurations, IN_ASCII, KeyedColumn, KeyedTable, Quote};
use crate::report::output::latex_cell;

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

/// The LaTeX that defines `\TelegraftValue` and its keys.
pub(super) struct Lookup {
    pub(super) text: String,
    /// The total length of the names under which TeX stores the keys.
    pub(super) name_bytes: usize,
}

impl Lookup {
    pub(super) fn of_reports(reports: &[KeyedReport<'_>]) -> Lookup {
        let mut tables = Vec::new();
        for report in reports {
            let mut own = report.document.tables();
            own.retain(|table| is_covered(table));
            own.push(&report.configurations.set_up);
            tables.extend(own.iter().map(|table| (report, table.without_identities())));
        }
        // The order of the directories must not change the file.
        tables.sort_by_cached_key(|(report, table)| (table.name.clone(), report.id));
        let keyed = tables.par_iter().map(|(report, table)| {
            let name = Some(report.id);
            KeyedTable::new(name, table, report.is_built_in_suite, report.configurations)
        });
        let keyed: Vec<KeyedTable<'_>> = keyed.collect();
        Lookup::new(&grouped_by(keyed, |one| one.table.name.clone()))
    }

    /// Each item of `by_name` has the experiments' tables of one name.
    pub(super) fn new(by_name: &[Vec<KeyedTable<'_>>]) -> Lookup {
        let tables = by_name.par_iter().flat_map_iter(|same_name| {
            // Many experiments have the same keys, and each is looked up only once.
            let mut known: FxHashMap<String, bool> = FxHashMap::default();
            let mut needs_name = move |key: &String| {
                let fits_several = || keys::fits(same_name, key).nth(1).is_some();
                same_name.len() > 1 && *known.entry(key.clone()).or_insert_with(fits_several)
            };
            same_name.iter().map(move |one| table(one, &mut needs_name))
        });
        let tables: Vec<Lookup> = tables.collect();
        let replacement = |(sign, ascii): (char, &str)| {
            format!("  \\str_replace_all:Nnn \\l__telegraft_key_str {{ {sign} }} {{ {ascii} }}\n")
        };
        let mut text = COMMANDS.replace("REPLACEMENTS", &IN_ASCII.map(replacement).concat());
        let names = braced(by_name.iter().map(|same| same[0].table.name.clone()));
        let _ = writeln!(text, "\\TelegraftReserve{{{names}}}");
        text.extend(tables.iter().map(|table| table.text.as_str()));
        Lookup {
            text,
            name_bytes: tables.iter().map(|table| table.name_bytes).sum(),
        }
    }
}

/// A table with a row for each run would make the file large, and its rows change with each measurement.
fn is_covered(table: &Table) -> bool {
    table
        .columns
        .first()
        .is_some_and(|column| column.key != "run")
}

/// Defines the cells of a table. `needs_name` says whether a key fits another experiment too.
fn table(keyed: &KeyedTable<'_>, mut needs_name: impl FnMut(&String) -> bool) -> Lookup {
    let experiment = keyed.experiment.unwrap_or_default();
    let name = &keyed.table.name;
    let columns: Vec<(String, &KeyedColumn)> = (keyed.columns.iter())
        .filter_map(|column| Some((typed_column(column)?, column)))
        .collect();
    let column_keys: Vec<String> = columns.iter().map(|(key, _)| key.clone()).collect();
    // `lookup.tex` stores each key under such a name.
    let beginning = |kind, experiment| format!("telegraft {kind}/{experiment}/{name}/").len();
    let column_bytes = beginning("column", experiment);
    let row_bytes = beginning("row", experiment);
    let unnamed_row_bytes = beginning("row", "");
    let mut name_bytes = column_keys.iter().map(|key| column_bytes + key.len()).sum();
    let mut text = format!(
        "\n\\TelegraftTable{{{experiment}}}{{{name}}}{{{}}}\n",
        braced(column_keys)
    );
    for (row, spellings) in keyed.rows.spellings().into_iter().enumerate() {
        let mut with_name = String::new();
        let mut without_name = String::new();
        for key in &spellings {
            name_bytes += row_bytes + key.len();
            let list = if needs_name(key) {
                &mut with_name
            } else {
                name_bytes += unnamed_row_bytes + key.len();
                &mut without_name
            };
            if let Some(typed) = typed(key) {
                push_braced(list, &typed);
            }
        }
        let mut cells = String::new();
        for (_, column) in &columns {
            push_braced(&mut cells, &latex(column.quote(keyed.table, row)));
        }
        let _ = writeln!(
            text,
            "\\TelegraftRow{{{without_name}}}{{{with_name}}}{{{cells}}}"
        );
    }
    Lookup { text, name_bytes }
}

fn latex(quote: Quote) -> String {
    match quote {
        Quote::Value { cell, reasons } if reasons.is_empty() => latex_cell::latex(&cell),
        Quote::Value { cell, .. } => latex_cell::latex(&cell) + "\\TelegraftMark",
        Quote::Elsewhere(column) => format!("\\TelegraftElsewhere{{{column}}}"),
        Quote::NotConstant => "\\TelegraftNotConstant".to_owned(),
    }
}

fn braced(items: impl IntoIterator<Item = String>) -> String {
    let mut text = String::new();
    for item in items {
        push_braced(&mut text, &item);
    }
    text
}

fn push_braced(text: &mut String, item: &str) {
    text.push('{');
    text.push_str(item);
    text.push('}');
}

/// Returns a part of a key as an author types it; `None` if TeX would read other characters.
fn typed(key: &str) -> Option<String> {
    let mut escaped = String::new();
    let mut copied = 0;
    let mut rest = key.as_bytes();
    while let [_, after @ ..] = rest {
        match rest {
            // The last two patterns are the control characters in UTF-8.
            [b'^', b'^', ..]
            | [b' ', b' ', ..]
            | [b'\\', ..]
            | [..0x20 | 0x7f, ..]
            | [0xc2, 0x80..0xa0, ..] => return None,
            [b'%' | b'#' | b'{' | b'}', ..] => {
                let at = key.len() - rest.len();
                escaped += &key[copied..at];
                escaped.push('\\');
                copied = at;
            }
            _ => {}
        }
        rest = after;
    }
    Some(escaped + &key[copied..])
}

/// TeX takes the last `/` of a key for the beginning of its column, and replaces signs such as `×`.
fn typed_column(column: &KeyedColumn) -> Option<String> {
    typed(&column.key).filter(|key| !key.contains('/') && *key == keys::normalized(key))
}

fn typed_rows(keyed: &KeyedTable<'_>) -> impl Iterator<Item = Option<String>> {
    let shortest = keyed.rows.shortest().into_iter();
    shortest.map(|key| typed(&keys::normalized(key?)))
}

/// Returns the names of the rows and columns that an author cannot quote.
pub(super) fn without_keys(keyed: &KeyedTable<'_>) -> Vec<String> {
    let rows = typed_rows(keyed).zip(&keyed.rows.keys);
    let columns = (keyed.columns.iter()).filter(|column| typed_column(column).is_none());
    let rows = rows
        .filter(|(typed, _)| typed.is_none())
        .map(|(_, key)| one_line(key));
    rows.chain(columns.map(|column| column.key.clone()))
        .collect()
}

/// Returns LaTeX comments with the keys of a table of the `experiment`.
pub(crate) fn key_comments(experiment: &str, table: &Table, is_built_in_suite: bool) -> String {
    if !is_covered(table) {
        return String::new();
    }
    let configurations = Configurations::default();
    let keyed = KeyedTable::new(None, table, is_built_in_suite, &configurations);
    let name = &table.name;
    let beginning = format!("With values.tex, \\TelegraftValue[{experiment}]{{{name}");
    list_keys(&beginning, &keyed)
}

/// Returns LaTeX comments with the rows and columns of a table. `beginning` ends with a key's TABLE.
pub(super) fn list_keys(beginning: &str, keyed: &KeyedTable<'_>) -> String {
    let columns: Vec<String> = keyed.columns.iter().filter_map(typed_column).collect();
    let mut rows = distinct(typed_rows(keyed).flatten());
    rows.retain(|row| !row.is_empty());
    let row = text_if(!rows.is_empty(), "/ROW");
    let rows: String = rows.iter().map(|row| format!("% ROW: {row}\n")).collect();
    format!(
        "% {beginning}{row}/COLUMN}} gives a cell.\n% COLUMN: {}\n{rows}",
        columns.join(", ")
    )
}
