//! Shortens a table for the report. CSV, JSON and write-ups keep the full table.

use super::table::{Cell, ColumnKind, Table};
use crate::input::op::ALL;

impl Table {
    /// Returns the table without per-operation rows, intervals on fixed rates, and file-only
    /// columns.
    pub(crate) fn brief(&self) -> Table {
        let mut table = self.without_fixed_rate_intervals();
        table.preferred_rows.clear();
        table.keep_total_rows();
        table.into_for_readers().without_columns(|column, cells| {
            let has_only_totals =
                column.key == "op" && cells.iter().all(|cell| **cell == Cell::text(ALL));
            column.file_only || has_only_totals
        })
    }

    /// Returns the table with a dash for each CI of a throughput that the offered rate fixes.
    pub(crate) fn without_fixed_rate_intervals(&self) -> Table {
        let mut table = self.clone();
        for at in std::mem::take(&mut table.fixed_rate_rows) {
            let cells = self.columns.iter().zip(&mut table.rows[at]);
            for (column, cell) in cells {
                if column.key.contains("per_s") && column.is_confidence_interval {
                    *cell = Cell::Unknown;
                }
            }
        }
        table
    }

    /// Removes the per-operation rows of each configuration that has a total row.
    fn keep_total_rows(&mut self) {
        let Some(op_column) = self.position("op") else {
            return;
        };
        let is_text = |at: &usize| self.columns[*at].kind == ColumnKind::Text;
        let id_columns: Vec<usize> = (0..self.columns.len()).take_while(is_text).collect();
        let same_configuration = |one: &Vec<Cell>, other: &Vec<Cell>| {
            id_columns
                .iter()
                .all(|at| *at == op_column || one[*at] == other[*at])
        };
        let is_total = |row: &&Vec<Cell>| row[op_column] == Cell::text(ALL);
        let kept = self.rows.chunk_by(same_configuration).flat_map(|rows| {
            let has_total = rows.iter().any(|row| is_total(&row));
            rows.iter().map(move |row| !has_total || is_total(&row))
        });
        let mut kept = kept.collect::<Vec<bool>>().into_iter();
        self.rows.retain(|_| kept.next() == Some(true));
    }
}
