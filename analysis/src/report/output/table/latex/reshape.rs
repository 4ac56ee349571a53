//! Other shapes of a table, which need less width.

use crate::report::document::{Cell, Column, ColumnKind, Table, TableId, Text};
use crate::report::wording::audit::Audit;

/// A table with more rows is not transposed.
const MAX_TRANSPOSED_ROWS: usize = 3;

/// The columns that a summary can do without, the least important first.
const DISPENSABLE: [&str; 3] = ["audit", "of_ceiling_percent", "ops_per_s_95"];

impl Table {
    /// Returns versions of the summary table that need less and less width; none for other tables.
    pub(super) fn shortened(&self) -> Vec<Table> {
        if self.id() != Some(TableId::Summary) {
            return Vec::new();
        }
        let mut table = self.clone();
        let mut shapes = vec![table.clone()];
        for key in DISPENSABLE {
            let Some(at) = table.position(key) else {
                continue;
            };
            if key == "audit" {
                if table.rows.iter().any(|row| row[at] != Audit::Ok.cell()) {
                    continue;
                }
                table.notes.push(Text::plain("Every audit passed."));
            }
            if table.columns[at].is_confidence_interval {
                shapes.push(table.stacked());
            }
            table.remove_column(at);
            shapes.push(table.clone());
        }
        shapes
    }

    /// Returns the table with each confidence interval below its value.
    pub(super) fn stacked(&self) -> Table {
        let mut table = self.clone();
        for (index, row) in self.rows.iter().enumerate().rev() {
            // Each interval moves one column to the left, below its value.
            let below = (1..=row.len()).map(|next| match row.get(next) {
                Some(interval @ Cell::Interval(..)) => interval.clone(),
                _ => Cell::text(""),
            });
            if row.iter().any(|cell| matches!(cell, Cell::Interval(..))) {
                table.rows.insert(index + 1, below.collect());
            }
        }
        if table.rows.len() > self.rows.len() {
            table.notes.push(Text::plain(
                "Below each value is its 95 % confidence interval.",
            ));
        }
        table.without_columns(|column, _| column.kind == ColumnKind::Interval)
    }

    /// Returns a table of few rows with a row for each column, and without a header.
    pub(super) fn transposed(&self) -> Option<Table> {
        if self.rows.len() > MAX_TRANSPOSED_ROWS {
            return None;
        }
        let row = |(at, column): (usize, &Column)| {
            let cells = self.rows.iter().map(|row| row[at].clone());
            [Cell::text(column.title())]
                .into_iter()
                .chain(cells)
                .collect()
        };
        let mut table = self.clone();
        table.fix_value_notes(|_| true);
        Some(Table {
            columns: vec![Column::text("", ""); self.rows.len() + 1],
            rows: self.columns.iter().enumerate().map(row).collect(),
            ..table
        })
    }
}
