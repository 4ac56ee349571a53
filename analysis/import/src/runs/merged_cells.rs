//! Refuses the empty cells that a spreadsheet saves for a merged label. They would all count as one
//! value of their setting, so that different systems would be averaged.

use std::collections::HashSet;

use crate::columns::column::{Column, groups, having};
use crate::error::Refusal;
use crate::names::words::Meaning;
use crate::runs::labels::is_restarting_trial_number;

/// Refuses the first column that `is_candidate` and looks merged.
pub(crate) fn refuse(
    columns: &[Column],
    is_candidate: impl Fn(&Column) -> bool,
) -> Result<(), Refusal> {
    let mut candidates = columns.iter().filter(|column| is_candidate(column));
    let is_merged = |column: &&Column| {
        looks_merged(column)
            && !has_baselines(column, columns)
            && !has_interleaved_trials(column, columns)
    };
    let Some(column) = candidates.find(is_merged) else {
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

/// Whether a label returns with a new trial number, and no trial occurs twice. The empty cells of
/// merged labels would repeat each other's trials.
fn has_interleaved_trials(column: &Column, columns: &[Column]) -> bool {
    let row_count = column.texts.len();
    let group_by =
        |is_key: fn(Meaning) -> bool| groups(row_count, having(columns, is_key).chain([column]));
    let returns = |rows: &Vec<usize>| rows.len() > 1 && !column.texts[rows[0]].is_empty();
    columns.iter().any(is_restarting_trial_number)
        && group_by(Meaning::is_setting).iter().any(returns)
        && group_by(Meaning::identifies_run).len() == row_count
}

/// Whether the other settings keep each label and the empty cells below it apart from all other
/// labels. Those rows are then its baseline, such as a run without the fault, and nothing is mixed.
fn has_baselines(column: &Column, columns: &[Column]) -> bool {
    let others = having(columns, Meaning::is_setting).filter(|other| other.name != column.name);
    groups(column.texts.len(), others).iter().all(|rows| {
        let label = &column.texts[rows[0]];
        let mut texts = rows.iter().map(|row| &column.texts[*row]);
        !label.is_empty() && texts.all(|text| text.is_empty() || text == label)
    })
}
