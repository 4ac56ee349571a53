//! Rounds numbers in the cells that name rows. Only readers see the result: these cells are keys in
//! CSV, JSON and write-ups, and stay exact there.

use std::collections::BTreeMap;

use super::{Block, ColumnKind, Document, Section, Table};

/// The rounded text of each exact number.
pub(crate) type Rounded = BTreeMap<String, String>;

impl Document {
    pub(crate) fn round_for_readers(&mut self, rounded: &Rounded) {
        if !rounded.is_empty() {
            round(&mut self.lead, &mut self.sections, rounded);
        }
    }
}

fn round(blocks: &mut [Block], sections: &mut [Section], rounded: &Rounded) {
    for block in blocks {
        match block {
            Block::Table(table) | Block::FileOnlyTable(table) => add_labels(table, rounded),
            Block::Folded { blocks, .. } => round(blocks, &mut [], rounded),
            _ => {}
        }
    }
    for section in sections {
        round(&mut section.blocks, &mut section.sections, rounded);
    }
}

fn add_labels(table: &mut Table, rounded: &Rounded) {
    for row in &table.rows {
        for (column, cell) in table.columns.iter_mut().zip(row) {
            if column.kind != ColumnKind::Text {
                continue;
            }
            let id = cell.unmarked().shown();
            let words: Vec<&str> = id
                .split(' ')
                .map(|word| rounded.get(word).map_or(word, String::as_str))
                .collect();
            let label = words.join(" ");
            if label != id {
                column.labels.push((id, label));
            }
        }
    }
}
