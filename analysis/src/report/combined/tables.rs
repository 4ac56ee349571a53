//! Joins the tables that have the same name in the reports of several experiments.

use super::by_experiment;
use crate::input::machine_and_build::{same, same_hosts};
use crate::lists::distinct;
use crate::prose::listed;
use crate::report::document::{
    Cell, Column, EXPERIMENT_COLUMN, Role, ShortNote, Table, Text, qualified,
};
use crate::report::single_experiment::OwnReport;
use crate::report::wording::machine::MACHINES_DIFFER;

/// Returns a table with the rows of `tables`. It has their columns, and then one for the experiment.
/// `all` also has the experiments that lack this table.
pub(super) fn joined(tables: &[(&OwnReport, &Table)], all: &[OwnReport]) -> Table {
    let first = tables[0].1;
    let columns = columns(tables);
    let has_one_caption = tables
        .iter()
        .all(|(_, table)| long_caption(table) == long_caption(first));
    let has_one_title = tables
        .iter()
        .all(|(_, table)| table.own_title == first.own_title);
    let mut joined = Table::new(&first.name, Text::default(), &columns);
    joined.output = first.output;
    if has_one_caption {
        joined.caption = long_caption(first);
    }
    let mut printed = short_notes(tables);
    if have_several_machines(tables) {
        printed.push(ShortNote::Caveat(MACHINES_DIFFER.to_owned()));
    }
    joined.caption = joined.caption.then(Text::default().printed_as(printed));
    if has_one_title {
        joined.own_title = first.own_title.clone();
    }
    let mut notes = Vec::new();
    for &(report, table) in tables {
        append(&mut joined, report, table);
        let title = table.own_title.as_ref().filter(|_| !has_one_title);
        let title = title.map(|title| Text::plain(format!("{title}.")));
        let caption = (!has_one_caption).then(|| long_caption(table));
        let conditions = (!table.conditions.is_empty())
            .then(|| Text::plain(format!("Conditions: {}.", table.conditions)).defining());
        let own = title.into_iter().chain(caption).chain(table.notes.clone());
        let own = own.chain(table.set_up_note()).chain(conditions);
        notes.extend(
            own.filter(|text| !text.content().is_empty())
                .map(|text| (&*report.name, text)),
        );
    }
    joined.notes = by_experiment(notes, tables.len());
    let listing = tables
        .iter()
        .filter(|(_, table)| !table.key_comments.is_empty());
    let files = listing.map(|(report, table)| qualified(&table.name, &report.id));
    joined.key_comments = files
        .map(|file| format!("% {file}.tex lists the keys of its rows.\n"))
        .collect();
    let has_table = |report: &&OwnReport| tables.iter().any(|(one, _)| one.id == report.id);
    let lacking = all.iter().filter(|report| !has_table(report));
    let lacking = listed(lacking.map(|report| &report.name), "or");
    if !lacking.is_empty() {
        let note = format!("The report of {lacking} has no such table.");
        joined.notes.push(Text::plain(note));
    }
    joined
}

/// Returns the caption without its short notes. Equal captions may differ in these, as that of a draft does.
fn long_caption(table: &Table) -> Text {
    let mut caption = table.caption.clone().defining();
    caption.retain_short_notes(|_| false);
    caption
}

/// Returns the short notes of the captions. If they differ, each names its experiments.
fn short_notes(tables: &[(&OwnReport, &Table)]) -> Vec<ShortNote> {
    let notes_of = |text: &Text| text.short_notes().unwrap_or_default().to_vec();
    let mut lists = distinct(tables.iter().map(|(_, table)| notes_of(&table.caption)));
    if lists.len() == 1 {
        return lists.swap_remove(0);
    }
    let mut texts = Vec::new();
    for &(report, table) in tables {
        for note in notes_of(&table.caption) {
            let text = Text::plain(note.text());
            if !note.text().is_empty() {
                texts.push((&*report.name, text.printed_as([note])));
            }
        }
    }
    let attributed = by_experiment(texts, tables.len());
    attributed.iter().flat_map(notes_of).collect()
}

fn have_several_machines(tables: &[(&OwnReport, &Table)]) -> bool {
    let mut machines = tables.iter().flat_map(|(report, _)| &report.machines);
    let Some((first, first_hosts)) = machines.next() else {
        return false;
    };
    machines.any(|(other, hosts)| {
        !same(Some(first), Some(other)) || !same_hosts(first_hosts.as_ref(), hosts.as_ref())
    })
}

/// The columns that name a row in any table come first. Readers see all of these, because a column that
/// is constant in one table may vary in the joined one.
fn columns(tables: &[(&OwnReport, &Table)]) -> Vec<Column> {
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

fn append(joined: &mut Table, report: &OwnReport, table: &Table) {
    let offset = joined.rows.len();
    let names = joined.name_columns();
    let columns = joined.columns.iter();
    let positions: Vec<Option<usize>> = columns.map(|column| table.position(&column.key)).collect();
    for (nth, row) in table.rows.iter().enumerate() {
        let cell = |(at, position): (usize, &Option<usize>)| match position {
            Some(position) => row[*position].clone(),
            None if at < names => report
                .configurations
                .cell(table, nth, &joined.columns[at].key),
            None => Cell::Unknown,
        };
        let mut cells: Vec<Cell> = positions.iter().enumerate().map(cell).collect();
        *cells.last_mut().expect("it is the experiment's") = Cell::text(&report.name);
        joined.row(cells);
    }
    let moved = |rows: &[usize]| rows.iter().map(|at| at + offset).collect::<Vec<_>>();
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
