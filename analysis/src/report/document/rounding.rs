//! Rounds numbers and rewords faults in the cells that name rows. Only readers see the result: these
//! cells are keys in CSV, JSON and write-ups, and stay as they are there.

use std::collections::BTreeMap;

use super::text::replace_names;
use super::{Block, ColumnKind, Document, Table, edit_blocks};

/// The rounded text of each exact number.
pub(crate) type Rounded = BTreeMap<String, String>;

impl Document {
    pub(crate) fn round_for_readers(&mut self, rounded: &Rounded) {
        if !rounded.is_empty() {
            self.edit_tables(&|table| table.add_labels(|id| round(id, rounded)));
        }
    }

    pub(crate) fn edit_tables(&mut self, edit: &(dyn Fn(&mut Table) + Sync)) {
        edit_blocks(&mut self.lead, &mut self.sections, &|block| {
            if let Block::Table(table) | Block::FileOnlyTable(table) = block {
                edit(table);
            }
        });
    }
}

fn round(text: &str, rounded: &Rounded) -> String {
    let words = text.split(' ');
    let words = words.map(|word| rounded.get(word).map_or(word, String::as_str));
    words.collect::<Vec<_>>().join(" ")
}

impl Table {
    /// Gives readers the new names in the text cells and in the notes.
    pub(crate) fn rename_for_readers(&mut self, old_and_new: &[(&str, &str)]) {
        let rename = |text: &str| replace_names(text, old_and_new);
        self.add_labels(rename);
        for note in &mut self.notes {
            *note = note.clone().reworded(rename);
        }
    }

    /// Rewords what readers see of each text cell.
    fn add_labels(&mut self, reword: impl Fn(&str) -> String) {
        for (at, column) in self.columns.iter_mut().enumerate() {
            if column.kind != ColumnKind::Text {
                continue;
            }
            for (_, label) in &mut column.labels {
                *label = reword(label);
            }
            // An earlier label of the same cell comes first, and so stays in effect.
            for row in &self.rows {
                let id = row[at].unmarked().shown();
                let label = reword(&id);
                if label != id {
                    column.labels.push((id, label));
                }
            }
        }
    }
}
