//! Rounds numbers and rewords faults in the cells that name rows. Only readers see the result: these
//! cells are keys in CSV, JSON and write-ups, and stay as they are there.

use std::collections::BTreeMap;

use super::{Block, ColumnKind, Document, Section, Table};

/// The rounded text of each exact number.
pub(crate) type Rounded = BTreeMap<String, String>;

/// What readers see in place of parts of a cell.
struct Labels<'l> {
    rounded: &'l Rounded,
    faults: &'l BTreeMap<String, String>,
}

impl Labels<'_> {
    fn label(&self, id: &str) -> String {
        let round = |word| self.rounded.get(word).map_or(word, String::as_str);
        let label = id.split(' ').map(round).collect::<Vec<_>>().join(" ");
        // One name can be a part of another.
        let faults = self.faults.iter().filter(|(name, _)| id.contains(*name));
        match faults.max_by_key(|(name, _)| name.len()) {
            Some((name, words)) => label.replace(name, words),
            None => label,
        }
    }
}

impl Document {
    /// `faults` has the words for each name of a fault that readers do not see as it is.
    pub(crate) fn label_for_readers(
        &mut self,
        rounded: &Rounded,
        faults: &BTreeMap<String, String>,
    ) {
        if !rounded.is_empty() || !faults.is_empty() {
            let labels = Labels { rounded, faults };
            label_tables(&mut self.lead, &mut self.sections, &labels);
        }
    }
}

fn label_tables(blocks: &mut [Block], sections: &mut [Section], labels: &Labels<'_>) {
    for block in blocks {
        match block {
            Block::Table(table) | Block::FileOnlyTable(table) => add_labels(table, labels),
            Block::Folded { blocks, .. } => label_tables(blocks, &mut [], labels),
            _ => {}
        }
    }
    for section in sections {
        label_tables(&mut section.blocks, &mut section.sections, labels);
    }
}

fn add_labels(table: &mut Table, labels: &Labels<'_>) {
    for row in &table.rows {
        for (column, cell) in table.columns.iter_mut().zip(row) {
            if column.kind != ColumnKind::Text {
                continue;
            }
            let id = cell.unmarked().shown();
            let label = labels.label(&id);
            if label != id {
                column.labels.push((id, label));
            }
        }
    }
}
