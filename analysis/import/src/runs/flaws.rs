//! Finds the rows whose values are no complete measurement, and removes the zeros of failed runs.

use crate::columns::column::{Column, groups, groups_by, having};
use crate::names::words::{Meaning, is_missing};
use crate::runs::labels::RATES_APART;
use crate::runs::trials::trial_columns;

/// A latency of fewer units in its last digit may be rounded to 0 in another trial.
const MIN_UNITS_FAR_FROM_ZERO: f64 = 5.0;

/// Why the values of a row are in doubt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// The run failed, and has no result or was repeated. Its values are removed.
    LeftOut,
    /// The run failed, but has a result.
    Failed,
    /// The file ends within the row's last number.
    CutOff,
    /// The row is part of a request log, and a guessed split hides the tail latency.
    HiddenTail,
}

/// Whether a run has a throughput above 0. In a table without throughput, the latencies decide.
pub(crate) fn has_result(columns: &[Column], row: usize) -> bool {
    let has_rate = columns.iter().any(|column| column.meaning == Meaning::Rate);
    let is_main = |column: &&Column| match column.meaning {
        Meaning::Rate => true,
        other => other.is_latency() && !has_rate,
    };
    let mut main = columns.iter().filter(is_main);
    main.any(|column| column.numbers[row] > Some(0.0))
}

/// Returns the flaw of each run, and removes the values that are no measurements.
pub(crate) fn find(columns: &mut [Column]) -> Vec<Option<Flaw>> {
    let mut flaws = vec![None; columns[0].texts.len()];
    for row in cut_off_rows(columns) {
        flaws[row] = Some(Flaw::CutOff);
    }
    for row in columns.iter().flat_map(Column::failed_runs) {
        flaws[row] = Some(Flaw::Failed);
    }
    let has_rate = columns.iter().any(|column| column.meaning == Meaning::Rate);
    let configurations = groups_by(columns, Meaning::is_setting);
    let zero_runs = configurations
        .iter()
        .flat_map(|rows| runs_of_zeros(columns, rows));
    let zero_runs: Vec<usize> = zero_runs.collect();
    for row in zero_runs {
        flaws[row] = Some(Flaw::LeftOut);
    }
    for row in repeated_failures(columns, &configurations, &flaws) {
        flaws[row] = Some(Flaw::LeftOut);
    }
    let is_measured: Vec<bool> = columns.iter().map(is_measured).collect();
    for (row, flaw) in flaws.iter_mut().enumerate() {
        if has_result(columns, row) && *flaw != Some(Flaw::LeftOut) {
            continue;
        }
        if *flaw == Some(Flaw::Failed) || has_error_message(columns, row) {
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

fn has_error_message(columns: &[Column], row: usize) -> bool {
    columns.iter().any(|column| column.has_error_message(row))
}

/// Returns the runs of a configuration that a script has logged as zeros: no rate, latency or count
/// of errors is above 0, although a latency that is 0 here is far from 0 in all other trials. Any
/// other 0 is a measurement, such as the throughput during an outage.
fn runs_of_zeros(columns: &[Column], rows: &[usize]) -> Vec<usize> {
    let (mut zeros, others): (Vec<usize>, Vec<usize>) = rows.iter().partition(|row| {
        let mut metrics = having(columns, Meaning::is_rate_or_latency);
        !metrics.any(|metric| metric.numbers[**row] > Some(0.0))
    });
    // A run without operations has no latency, so beside a throughput no rounding explains its 0.
    let has_rate = columns.iter().any(|column| column.meaning == Meaning::Rate);
    let is_far_from_zero = |latency: &&Column| {
        let mut known = others.clone();
        known.retain(|row| latency.numbers[*row].is_some());
        let is_far = |row: &usize| {
            latency.numbers[*row] > Some(0.0)
                && (has_rate
                    || units_in_last_digit(&latency.texts[*row]) >= MIN_UNITS_FAR_FROM_ZERO)
        };
        // A downtime that is 0 in half of the trials or more is measured.
        let are_enough = has_rate || known.len() > zeros.len();
        !known.is_empty() && are_enough && known.iter().all(is_far)
    };
    let latencies = having(columns, Meaning::is_latency);
    let latencies: Vec<&Column> = latencies.filter(is_far_from_zero).collect();
    zeros.retain(|row| {
        let mut errors = having(columns, |meaning| meaning == Meaning::Errors);
        latencies
            .iter()
            .any(|latency| latency.numbers[*row] == Some(0.0))
            && !errors.any(|errors| errors.numbers[*row] > Some(0.0))
    });
    zeros
}

/// Returns 31 for `31`, `31.0`, `0.031` and `3.1e-2 ms`.
fn units_in_last_digit(text: &str) -> f64 {
    let mantissa = text.split(char::is_alphabetic).next().unwrap_or_default();
    let digits = mantissa.trim_end().trim_end_matches(".0").chars();
    digits
        .filter_map(|digit| digit.to_digit(10))
        .fold(0.0, |units, digit| 10.0 * units + f64::from(digit))
}

/// Returns the failed runs that a script has repeated under the same trial number.
fn repeated_failures(
    columns: &[Column],
    configurations: &[Vec<usize>],
    flaws: &[Option<Flaw>],
) -> Vec<usize> {
    let mut trials = trial_columns(columns, configurations);
    // Beside a trial number, `attempt` counts the repetitions of that trial.
    let counts_attempts = |column: &Column| column.words().has("attempt try");
    if !trials.iter().all(|trial| counts_attempts(trial)) {
        trials.retain(|trial| !counts_attempts(trial));
    }
    let Some(trial) = trials.first() else {
        return Vec::new();
    };
    let keys = columns.iter().filter(|column| {
        column.meaning.is_setting() || column.meaning == Meaning::Trial && column.is_from_path
    });
    let has_failed = |row: &usize| {
        matches!(flaws[*row], Some(Flaw::Failed | Flaw::LeftOut))
            || has_error_message(columns, *row)
    };
    let mut repeated = Vec::new();
    for mut attempts in groups(flaws.len(), keys.chain(trials.iter().copied())) {
        if attempts.iter().all(has_failed) {
            // The last attempt stands for the trial.
            attempts.pop();
        }
        attempts.retain(|row| has_failed(row) && !is_missing(&trial.texts[*row]));
        repeated.append(&mut attempts);
    }
    repeated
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
