//! Finds the reasons for the marks of a quoted value. A write-up has no notes, so its author gets them.

use crate::report::document::{Cell, ColumnKind, Table, doubts};

/// Returns why the report marks a cell, or the row that the cell is a value of.
pub(super) fn reasons(table: &Table, row: &[Cell], column: usize) -> Vec<String> {
    let (names, _) = row.split_at(table.name_columns());
    if column < names.len() {
        return Vec::new();
    }
    let mut sources: Vec<&Cell> = names.iter().collect();
    sources.push(&row[column]);
    if table.columns[column].kind == ColumnKind::Interval {
        sources.extend(row[..column].last());
    }
    let remark = table.position("remark").map(|at| &row[at]);
    sources.extend(remark);
    let is_plain = |cell: &&Cell| {
        !(cell.is_doubted() || cell.is_marked() || matches!(cell.without_doubts(), Cell::Sparse(_)))
    };
    if sources.iter().all(is_plain) {
        return Vec::new();
    }
    let all_doubts: Vec<_> = sources
        .iter()
        .flat_map(|cell| cell.doubts())
        .cloned()
        .collect();
    let mut reasons = doubts::reasons(&all_doubts);
    // A remark has the other reasons as its text.
    if let Some(remark) = remark.filter(|remark| remark.is_marked()) {
        let text = remark.unmarked().shown();
        let is_new = |part: &&str| !reasons.iter().any(|reason| reason.contains(part));
        let others: Vec<String> = text.split(", ").filter(is_new).map(str::to_owned).collect();
        reasons.extend(others);
    }
    if matches!(row[column].without_doubts(), Cell::Sparse(_)) {
        reasons.push("too few samples".to_owned());
    }
    if reasons.is_empty() && names.iter().chain([&row[column]]).any(Cell::is_marked) {
        reasons.push(format!("see the notes of the table `{}`", table.name));
    }
    reasons
}
