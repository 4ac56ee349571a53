//! Finds the rows whose values are no complete measurement, and removes the zeros of failed runs.

use super::column::{Column, groups_by};
use super::labels::RATES_APART;
use super::names::Meaning;

/// Why the values of a row are in doubt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// The run failed without a result, so its values are removed.
    LeftOut,
    /// The run failed, but has a result.
    Failed,
    /// The file ends within the row's last number.
    CutOff,
    /// The row is part of a request log, and a guessed split hides the tail latency.
    HiddenTail,
}

/// Whether a run has a throughput above 0. In a table without throughput, the latencies decide.
pub(super) fn has_result(columns: &[Column], row: usize) -> bool {
    let has_rate = columns.iter().any(|column| column.meaning == Meaning::Rate);
    let is_main = |column: &&Column| match column.meaning {
        Meaning::Rate => true,
        other => other.is_latency() && !has_rate,
    };
    let mut main = columns.iter().filter(is_main);
    main.any(|column| column.numbers[row] > Some(0.0))
}

/// Returns the flaw of each run, and removes the values that are no measurements.
pub(super) fn find(columns: &mut [Column]) -> Vec<Option<Flaw>> {
    let mut flaws = vec![None; columns[0].texts.len()];
    for row in cut_off_rows(columns) {
        flaws[row] = Some(Flaw::CutOff);
    }
    for row in columns.iter().flat_map(Column::failed_runs) {
        flaws[row] = Some(Flaw::Failed);
    }
    let has_rate = columns.iter().any(|column| column.meaning == Meaning::Rate);
    let is_measured: Vec<bool> = columns.iter().map(is_measured).collect();
    for (row, flaw) in flaws.iter_mut().enumerate() {
        if has_result(columns, row) {
            continue;
        }
        let has_message = columns.iter().any(|column| column.has_error_message(row));
        if *flaw == Some(Flaw::Failed) || has_message {
            *flaw = Some(Flaw::LeftOut);
        }
        for (column, is_measured) in columns.iter_mut().zip(&is_measured) {
            // A run without operations has no latency.
            let is_false_latency =
                has_rate && column.meaning.is_latency() && column.numbers[row] == Some(0.0);
            let is_left_out = *flaw == Some(Flaw::LeftOut) && *is_measured;
            if (is_left_out || is_false_latency) && column.numbers[row].take().is_some() {
                column.texts[row].clear();
            }
        }
    }
    flaws
}

fn is_measured(column: &Column) -> bool {
    column.meaning.is_rate_or_latency()
        || column.is_other_metric()
        || column.meaning == Meaning::Errors && column.varies()
}

/// Returns the rows that end a file without a line break, and with a number that is far smaller
/// than in the previous trial, or else in the previous row.
fn cut_off_rows(columns: &[Column]) -> Vec<usize> {
    let last = columns.iter().rfind(|column| !column.is_from_path);
    let Some(last) = last.filter(|column| column.meaning.is_rate_or_latency()) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for rows in groups_by(columns, Meaning::is_setting) {
        for (nth, &row) in rows.iter().enumerate() {
            let previous = rows[..nth].last().copied().or(row.checked_sub(1));
            if last.lines[row].lacks_line_break
                && let Some(number) = last.numbers[row]
                && previous.is_some_and(|other| last.numbers[other] > Some(number * RATES_APART))
            {
                found.push(row);
            }
        }
    }
    found
}
