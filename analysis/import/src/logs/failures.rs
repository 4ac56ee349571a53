//! Decides which requests of a log failed. Every table, plot and warning uses this decision.

use std::iter::zip;

use crate::columns::column::{Column, groups};
use crate::columns::outcome_cells::{Notation, Outcome};
use crate::logs::outcome_columns::{OutcomeColumn, Role};
use crate::logs::outcome_labels;
use crate::logs::status_conflicts::StatusConflict;
use crate::logs::value_counts::ValueCounts;
use crate::names::words::is_missing;
use crate::text::files::Source;

/// The requests behind one row of a reduced log.
#[derive(Clone, Copy, Debug, Default)]
pub struct RowCounts {
    /// The number of requests.
    pub requests: usize,
    /// How many lack a latency, or have a mark such as `-1` or `timeout` in its place.
    pub without_latency: usize,
    /// How many failed, by their outcome or for lack of a latency. Each counts once.
    pub failed: usize,
    /// The percentage of failures among all rows that differ from this one only in their outcome.
    /// `None` if the log does not say which requests failed.
    pub error_percent: Option<f64>,
}

impl RowCounts {
    /// Adds up some rows. The total has no error rate.
    pub fn total<'r>(rows: impl IntoIterator<Item = &'r RowCounts>) -> RowCounts {
        let mut total = RowCounts::default();
        for row in rows {
            total.requests += row.requests;
            total.without_latency += row.without_latency;
            total.failed += row.failed;
        }
        total
    }

    pub(crate) fn failed_percent(&self) -> f64 {
        100.0 * self.failed as f64 / self.requests as f64
    }

    /// Whether no request succeeded.
    pub fn all_failed(&self) -> bool {
        self.failed == self.requests
    }
}

/// How one column says that a request failed.
#[derive(Clone, Debug)]
pub struct Failures {
    /// The position of the column.
    pub position: usize,
    /// The values that mark a failure.
    pub values: Vec<String>,
    /// The values that leave a request's outcome open.
    pub unknown_values: Vec<String>,
}

/// A column that decides, with its outcome in each row; `None` if it has no say in the row, for
/// example because the row's file lacks the column.
struct Verdicts {
    position: usize,
    notation: Notation,
    outcomes: Vec<Option<Outcome>>,
}

/// Fills in the failures and error rates of `rows`. The columns have a cell for each of them.
/// Returns why requests count as failed, and where the columns disagree.
pub(crate) fn decide(
    columns: &mut [Column],
    rows: &mut [RowCounts],
    outcome_columns: &[OutcomeColumn],
    tallies: &[ValueCounts],
    sources: &[Source<'_>],
) -> (Vec<Failures>, Vec<StatusConflict>) {
    let mut verdicts = read_verdicts(columns, rows, outcome_columns, sources);
    let conflicts = find_conflicts(columns, rows, outcome_columns, &verdicts);
    verdicts.extend(
        conflicts
            .iter()
            .filter_map(|conflict| server_errors(conflict, rows.len())),
    );
    let mut open_rows = Vec::new();
    for (row, counts) in rows.iter_mut().enumerate() {
        counts.failed = counts.without_latency;
        match combine(&verdicts, columns, row) {
            Outcome::Failed => counts.failed = counts.requests,
            Outcome::Unknown if !counts.all_failed() => open_rows.push(row),
            _ => {}
        }
    }
    outcome_labels::mark(columns, tallies, rows);

    if rows.iter().all(|row| row.failed == 0)
        && !can_show_success(outcome_columns, columns, tallies)
    {
        return (Vec::new(), conflicts);
    }
    set_error_rates(columns, rows, &open_rows);
    let all_rows: Vec<usize> = (0..rows.len()).collect();
    let failures = verdicts
        .iter()
        .map(|verdicts| Failures {
            position: verdicts.position,
            values: verdicts.values(Outcome::Failed, columns, &all_rows),
            unknown_values: verdicts.values(Outcome::Unknown, columns, &open_rows),
        })
        .collect();
    (failures, conflicts)
}

/// Compares each overruled column of statuses with the successes, unless the user has decided.
fn find_conflicts(
    columns: &[Column],
    rows: &[RowCounts],
    outcome_columns: &[OutcomeColumn],
    verdicts: &[Verdicts],
) -> Vec<StatusConflict> {
    let Some(successes) = verdicts
        .iter()
        .find(|verdicts| verdicts.notation == Notation::Successes)
    else {
        return Vec::new();
    };
    outcome_columns
        .iter()
        .filter(|status| {
            matches!(
                status.role,
                Role::FailsServerErrors | Role::OverruledByDefault
            )
        })
        .filter_map(|status| {
            StatusConflict::find(
                columns,
                rows,
                [successes.position, status.position],
                &successes.outcomes,
                status.role == Role::FailsServerErrors,
            )
        })
        .collect()
}

/// Returns the failures that a column of statuses adds to those of the successes, if any.
fn server_errors(conflict: &StatusConflict, row_count: usize) -> Option<Verdicts> {
    let outcomes: Vec<Option<Outcome>> = (0..row_count)
        .map(|row| conflict.fails(row).then_some(Outcome::Failed))
        .collect();
    outcomes.iter().any(Option::is_some).then_some(Verdicts {
        position: conflict.status,
        notation: Notation::Status,
        outcomes,
    })
}

/// Whether a log without known failures gets a rate of 0 %. An unknown column may hold the
/// failures, also beside a status of 200.
fn can_show_success(
    outcomes: &[OutcomeColumn],
    columns: &[Column],
    tallies: &[ValueCounts],
) -> bool {
    let has_doubt =
        zip(columns, tallies).any(|(label, tally)| outcome_labels::may_hold_failures(label, tally));
    outcomes
        .iter()
        .any(|outcome| outcome.notation != Notation::Status || !has_doubt)
}

fn read_verdicts(
    columns: &[Column],
    rows: &[RowCounts],
    outcome_columns: &[OutcomeColumn],
    sources: &[Source<'_>],
) -> Vec<Verdicts> {
    let has_latency: Vec<bool> = rows
        .iter()
        .map(|row| row.without_latency < row.requests)
        .collect();
    let mut all = Vec::new();
    for deciding in outcome_columns
        .iter()
        .filter(|column| column.role == Role::Decides)
    {
        let position = deciding.position;
        let column = &columns[position];
        let mut outcomes = Vec::new();
        for (outcome, line) in deciding
            .read(columns, &has_latency)
            .into_iter()
            .zip(&column.lines)
        {
            let has_cell =
                column.is_from_path || sources[line.source].positions.contains(&position);
            outcomes.push(has_cell.then_some(outcome));
        }
        all.push(Verdicts {
            position,
            notation: deciding.notation,
            outcomes,
        });
    }
    all
}

/// Returns the outcome of a row. An unknown value casts doubt on another column's success only if
/// its own column records failures.
fn combine(verdicts: &[Verdicts], columns: &[Column], row: usize) -> Outcome {
    if verdicts.is_empty() {
        return Outcome::Succeeded;
    }
    let outcomes = verdicts.iter().filter_map(|column| {
        let outcome = column.outcomes[row]?;
        let is_relevant = outcome != Outcome::Unknown
            || column.outcomes.contains(&Some(Outcome::Failed))
                && !is_missing(&columns[column.position].texts[row]);
        is_relevant.then_some(outcome)
    });
    outcomes.max().unwrap_or(Outcome::Unknown)
}

fn set_error_rates(columns: &[Column], rows: &mut [RowCounts], open_rows: &[usize]) {
    let settings = columns.iter().filter(|column| column.splits_all_outcomes());
    for group in groups(rows.len(), settings) {
        if group.iter().any(|row| open_rows.contains(row)) {
            continue;
        }
        let total = RowCounts::total(group.iter().map(|row| &rows[*row]));
        for row in group {
            rows[row].error_percent = Some(total.failed_percent());
        }
    }
}

impl Verdicts {
    /// Returns the distinct cells in `rows` that have this outcome.
    fn values(&self, outcome: Outcome, columns: &[Column], rows: &[usize]) -> Vec<String> {
        let mut values: Vec<String> = rows
            .iter()
            .filter(|row| self.outcomes[**row] == Some(outcome))
            .map(|row| columns[self.position].texts[*row].clone())
            .collect();
        values.sort();
        values.dedup();
        values
    }
}
