//! The columns that a key can name. They are those of the table's CSV file, except that a confidence
//! interval is one column.

use super::{SET_UP, marks};
use crate::report::document::{Cell, Table};

/// A column of a table, or a further value of its cells that CSV has in a column of its own.
pub(crate) struct KeyedColumn {
    pub(crate) key: String,
    /// The index of the column whose cells have the values.
    pub(crate) source: usize,
}

/// What a key gives.
pub(crate) enum Quote {
    Value {
        /// It has no marks.
        cell: Cell,
        /// Why it may be distorted.
        reasons: Vec<String>,
    },
    /// Readers see another number than CSV has. The column with this key has theirs.
    Elsewhere(String),
    /// The set-up has several values of this setting, or none.
    NotConstant,
}

impl KeyedColumn {
    pub(crate) fn all(table: &Table) -> Vec<KeyedColumn> {
        let own = table.columns.iter().map(|column| column.key.to_string());
        let own = own
            .zip(0..)
            .map(|(key, source)| KeyedColumn { key, source });
        let mut all: Vec<KeyedColumn> = own.collect();
        for (source, column) in table.columns.iter().enumerate() {
            let cells = table.rows.iter().map(|row| &row[source]);
            for (key, _) in cells.flat_map(|cell| cell.extra_values(&column.key)) {
                if all.iter().all(|known| known.key != key) {
                    all.push(KeyedColumn { key, source });
                }
            }
        }
        all
    }

    pub(crate) fn quote(&self, table: &Table, row: usize) -> Quote {
        let cells = &table.rows[row];
        let source_key = &table.columns[self.source].key;
        let cell = match cells[self.source].unmarked() {
            cell if *source_key != self.key => {
                let mut extras = cell.extra_values(source_key).into_iter();
                let extra = extras.find(|(key, _)| *key == self.key);
                extra.map_or(Cell::Unknown, |(_, value)| value)
            }
            Cell::Unknown if table.name == SET_UP => return Quote::NotConstant,
            Cell::Phrase {
                shown_extra: Some(ending),
                ..
            } => return Quote::Elsewhere(format!("{source_key}_{ending}")),
            cell => cell,
        };
        Quote::Value {
            cell,
            reasons: marks::reasons(table, cells, self.source),
        }
    }
}
