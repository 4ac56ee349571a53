//! Refuses the empty cells that a spreadsheet saves for a merged label. They would all count as one
//! value of their setting, so that different systems would be averaged.

use std::collections::HashSet;

use super::column::Column;
use super::error::Refusal;

/// Refuses the first of the `columns` that looks merged.
pub(super) fn refuse<'c>(mut columns: impl Iterator<Item = &'c Column>) -> Result<(), Refusal> {
    let Some(column) = columns.find(|column| looks_merged(column)) else {
        return Ok(());
    };
    let empty_rows = (0..column.texts.len()).filter(|row| column.texts[*row].is_empty());
    let lines = empty_rows.map(|row| column.lines[row].clone());
    Err(Refusal::MergedCells(column.name.clone(), lines.collect()))
}

/// Whether each file begins with a label, no label stands in consecutive rows, and empty cells
/// follow two different labels. A column that is either `kill` or empty has only one label.
fn looks_merged(column: &Column) -> bool {
    let mut labels_above_gaps = HashSet::new();
    for (row, text) in column.texts.iter().enumerate() {
        let begins_file = row == 0 || column.lines[row - 1].source != column.lines[row].source;
        if begins_file {
            if text.is_empty() {
                return false;
            }
            continue;
        }
        let above = &column.texts[row - 1];
        if above.is_empty() {
            continue;
        } else if text == above {
            return false;
        } else if text.is_empty() {
            labels_above_gaps.insert(above);
        }
    }
    labels_above_gaps.len() > 1
}
