//! The settings with which the rows of a table ran. A table itself has only those that vary.

use rustc_hash::FxHashSet;

use super::{normalized, set_up};
use crate::groups::group::Group;
use crate::groups::id;
use crate::groups::key::Key;
use crate::report::context::Context;
use crate::report::document::{Cell, Table};

/// The configurations of one experiment.
#[derive(Debug, Default)]
pub(crate) struct Configurations {
    all: Vec<Configuration>,
    /// Their labels, and their cells as a key has them.
    words: FxHashSet<String>,
    /// The settings that they have in common.
    pub(crate) set_up: Table,
}

#[derive(Debug)]
struct Configuration {
    /// The directory and the name of its first run.
    id: (usize, String),
    is_ceiling: bool,
    /// The cell of each setting that its system has, with the key of the column.
    cells: Vec<(&'static str, Cell)>,
    /// Its settings as a row's label would list them: `64 clients`.
    labels: FxHashSet<String>,
}

impl Configuration {
    fn new(group: &Group<'_>) -> Self {
        let row = group.config();
        let cell = |key: Key| Some((key.column_key(), Cell::setting(&key.value(group)?)));
        let aspects = group.settings.iter().map(|(aspect, _)| aspect.label(row));
        let settings = Key::all().filter_map(|key| Some(id::in_row(key.setting()?, row)));
        Configuration {
            id: (group.runs[0].source, group.runs[0].name.clone()),
            is_ceiling: group.is_null_system(),
            cells: Key::all().filter_map(cell).collect(),
            labels: (aspects.chain(settings).map(|label| normalized(&label))).collect(),
        }
    }

    fn cell(&self, column: &str) -> Option<&Cell> {
        let (_, cell) = self.cells.iter().find(|(key, _)| *key == column)?;
        Some(cell)
    }
}

impl Configurations {
    pub(crate) fn new(context: &Context<'_>) -> Self {
        let all: Vec<Configuration> = context.groups.iter().map(Configuration::new).collect();
        let cells = all.iter().flat_map(|one| &one.cells);
        let mut words: FxHashSet<String> =
            cells.map(|(_, cell)| normalized(&cell.shown())).collect();
        words.extend(all.iter().flat_map(|one| one.labels.iter().cloned()));
        Configurations {
            all,
            words,
            set_up: set_up::table(context),
        }
    }

    pub(crate) fn has_word(&self, word: &str) -> bool {
        self.words.contains(word)
    }

    /// Returns those that a row declares, or else all clusters.
    fn of_row(&self, table: &Table, row: usize) -> impl Iterator<Item = &Configuration> {
        let declared = table.shown_by_row.iter().find(|(at, _)| *at == row);
        let facts = declared.map_or(&[][..], |(_, shown)| &shown.rows);
        self.all.iter().filter(move |one| match facts {
            [] => !one.is_ceiling,
            facts => facts.iter().any(|fact| fact.id == one.id),
        })
    }

    /// Returns a row's cell for a column that its table lacks. It is unknown if the column is no
    /// setting, or the row has several values of it.
    pub(crate) fn cell(&self, table: &Table, row: usize, column: &str) -> Cell {
        let mut cells = self.of_row(table, row).map(|one| one.cell(column));
        let first = cells.next().flatten();
        let common = first.filter(|_| cells.all(|cell| cell == first));
        common.map_or(Cell::Unknown, Cell::clone)
    }

    /// Whether a row ran with a setting that a label lists.
    pub(crate) fn has_label(&self, table: &Table, row: usize, label: &str) -> bool {
        let mut all = self.of_row(table, row);
        all.any(|one| one.labels.contains(label))
    }
}
