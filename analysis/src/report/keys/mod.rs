//! Resolves the keys `TABLE/ROW/COLUMN`, by which a write-up and a LaTeX document quote a cell.
//!
//! ⚠ A key that fits several values is an error. So no key changes its meaning if experiments are
//! added or reordered.
//!
//! | file | contents |
//! |---|---|
//! | `rows.rs` | the rows of one table that a key fits, and the keys of a row |
//! | `columns.rs` | the columns that a key can name, and their cells |
//! | `configurations.rs` | the settings with which a row ran |
//! | `set_up.rs` | the table of an experiment's constant settings, which only keys read |
//! | `marks.rs` | why a quoted cell has a mark |

mod columns;
mod configurations;
mod marks;
mod rows;
mod set_up;

pub(crate) use columns::{KeyedColumn, Quote};
pub(crate) use configurations::Configurations;
pub(crate) use rows::{IN_ASCII, RowKeys, normalized};
pub(crate) use set_up::SET_UP;

use rows::{Part, parts};

use super::document::Table;

/// A table of one experiment, with its keys.
pub(crate) struct KeyedTable<'r> {
    /// The NAME of the experiment. A table that joins several has none.
    pub(crate) experiment: Option<&'r str>,
    pub(crate) table: &'r Table,
    pub(crate) rows: RowKeys,
    pub(crate) columns: Vec<KeyedColumn>,
    configurations: &'r Configurations,
}

/// The rows of one table that a key fits. There is at least one.
pub(crate) struct Fit<'k> {
    pub(crate) keyed: &'k KeyedTable<'k>,
    pub(crate) rows: Vec<usize>,
}

/// Returns the rows that a key fits in each of the experiments' `tables` of one name, also by settings
/// that a table does not show.
pub(crate) fn fits<'k>(
    tables: &'k [KeyedTable<'k>],
    row_key: &'k str,
) -> impl Iterator<Item = Fit<'k>> {
    let typed = normalized(row_key);
    let parts = parts(&typed);
    // Most tables lack a part of the key, which is much quicker to find than that no row fits.
    let tables: Vec<&KeyedTable<'_>> = tables.iter().filter(|one| one.has_all(&parts)).collect();
    let named: Vec<Option<Fit<'k>>> = tables.iter().map(|keyed| keyed.fit(row_key)).collect();
    let model = named.iter().flatten().next().map(|fit| fit.keyed.table);
    let all = tables.into_iter().zip(named);
    all.filter_map(move |(keyed, fit)| fit.or_else(|| keyed.fit_by_settings(row_key, model?)))
}

impl<'r> KeyedTable<'r> {
    /// In a built-in suite, a key that fits several rows means the main configuration.
    pub(crate) fn new(
        experiment: Option<&'r str>,
        table: &'r Table,
        is_built_in_suite: bool,
        configurations: &'r Configurations,
    ) -> Self {
        KeyedTable {
            experiment,
            table,
            rows: RowKeys::new(table, is_built_in_suite),
            columns: KeyedColumn::all(table),
            configurations,
        }
    }

    /// Whether each of these parts of a key names some row, or is a setting of the experiment.
    fn has_all(&self, parts: &[Part<'_>]) -> bool {
        let is_known = |part: &str| self.configurations.has_word(part) || self.rows.has_part(part);
        parts.iter().all(|part| is_known(part.text))
    }

    /// Returns the rows that a key fits by what the table shows.
    pub(crate) fn fit(&self, row_key: &str) -> Option<Fit<'_>> {
        self.with_rows(self.rows.find(row_key))
    }

    /// Returns the rows that ran with the settings which a key names in another experiment's table, the `model`.
    fn fit_by_settings(&self, row_key: &str, model: &Table) -> Option<Fit<'_>> {
        let KeyedTable {
            table,
            configurations,
            ..
        } = self;
        let mut rows: Vec<usize> = (0..table.rows.len()).collect();
        for (column, wanted) in model.columns.iter().zip(normalized(row_key).split('/')) {
            let position = table.position(&column.key);
            // Further settings may follow the value, as in `telegraft x3, 64 clients`.
            let (value, labels) = wanted.split_once(", ").unwrap_or((wanted, ""));
            rows.retain(|&row| {
                let cell = match position {
                    Some(at) => table.rows[row][at].unmarked(),
                    None => configurations.cell(table, row, &column.key),
                };
                let shown = normalized(&cell.shown());
                let is_shown = |part: &str| shown.split(", ").any(|other| other == part);
                let has_label =
                    |label| is_shown(label) || configurations.has_label(table, row, label);
                is_shown(value) && labels.split_terminator(", ").all(has_label)
            });
        }
        self.with_rows(rows)
    }

    fn with_rows(&self, rows: Vec<usize>) -> Option<Fit<'_>> {
        (!rows.is_empty()).then_some(Fit { keyed: self, rows })
    }
}
