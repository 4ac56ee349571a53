//! Joins the tables that have the same name in the reports of several experiments.

use super::{Named, by_experiment};
use crate::lists::distinct;
use crate::report::document::{
    Cell, Column, EXPERIMENT_COLUMN, Role, Table, Text, set_up_sentence,
};

const LACKING_NOTE: &str =
    "If a setting does not vary within an experiment, its rows have a dash for that setting.";

/// Returns a table with the rows of all. It has the columns of all, and then one for the experiment.
pub(super) fn joined(tables: &[Named<'_, &Table>]) -> Table {
    let first = tables[0].1;
    let columns = columns(tables);
    let has_one_caption = tables
        .iter()
        .all(|(_, table)| table.caption == first.caption);
    let has_one_title = tables
        .iter()
        .all(|(_, table)| table.own_title == first.own_title);
    let mut joined = Table::new(&first.name, Text::default(), &columns);
    joined.output = first.output;
    if has_one_caption {
        joined.caption = first.caption.clone();
    }
    if has_one_title {
        joined.own_title = first.own_title.clone();
    }
    let mut notes = Vec::new();
    for &(name, table) in tables {
        append(&mut joined, name, table);
        let title = table.own_title.as_ref().filter(|_| !has_one_title);
        let title = title.map(|title| Text::plain(format!("{title}.")));
        let caption = (!has_one_caption).then(|| table.caption.clone());
        let set_up = set_up_sentence(&table.set_up).map(Text::plain);
        let conditions = (!table.conditions.is_empty())
            .then(|| Text::plain(format!("Conditions: {}.", table.conditions)));
        let own = title.into_iter().chain(caption).chain(table.notes.clone());
        let own = own.chain(set_up).chain(conditions);
        notes.extend(
            own.filter(|text| !text.content().is_empty())
                .map(|text| (name, text)),
        );
    }
    joined.notes = by_experiment(notes, tables.len());
    let lacks = |column: &Column| {
        let mut all = tables.iter();
        column.is_setting && all.any(|(_, table)| table.position(&column.key).is_none())
    };
    if columns.iter().any(lacks) {
        joined.notes.push(Text::plain(LACKING_NOTE));
    }
    joined
}

/// The columns that name a row in any table come first. Readers see all of these, because a column that
/// is constant in one table may vary in the joined one.
fn columns(tables: &[Named<'_, &Table>]) -> Vec<Column> {
    let names = tables
        .iter()
        .flat_map(|(_, table)| &table.columns[..table.name_columns()])
        .map(|column| Column {
            data_only: false,
            ..column.clone()
        });
    let values = tables
        .iter()
        .flat_map(|(_, table)| table.columns[table.name_columns()..].to_vec());
    let mut columns: Vec<Column> = Vec::new();
    for column in names.chain(values) {
        match columns.iter_mut().find(|known| known.key == column.key) {
            Some(known) => known.labels = distinct([&known.labels[..], &column.labels].concat()),
            None => columns.push(column),
        }
    }
    columns.push(Column::text(EXPERIMENT_COLUMN, "experiment").with_role(Role::Condition));
    columns
}

fn append(joined: &mut Table, name: &str, table: &Table) {
    let offset = joined.rows.len();
    let columns = joined.columns.iter();
    let positions: Vec<Option<usize>> = columns.map(|column| table.position(&column.key)).collect();
    for row in &table.rows {
        let cell = |at: &Option<usize>| at.map_or(Cell::Unknown, |at| row[at].clone());
        let mut cells: Vec<Cell> = positions.iter().map(cell).collect();
        *cells.last_mut().expect("it is the experiment's") = Cell::text(name);
        joined.row(cells);
    }
    let moved = |rows: &[usize]| rows.iter().map(|at| at + offset).collect::<Vec<_>>();
    joined.preferred_rows.extend(moved(&table.preferred_rows));
    joined.fixed_rate_rows.extend(moved(&table.fixed_rate_rows));
    let shown = table.shown_by_row.iter().cloned();
    joined
        .shown_by_row
        .extend(shown.map(|(at, shown)| (at + offset, shown)));
    let marks = table.csv_only_marks.iter().cloned();
    joined
        .csv_only_marks
        .extend(marks.map(|(at, key)| (at + offset, key)));
    joined.facts.extend(table.facts.iter().cloned());
}
