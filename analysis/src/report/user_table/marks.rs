//! Decides which configurations of a user's table are marked, and why.

use std::iter::zip;

use telegraft_formats::suite::DEFAULT_MAX_ERRORS;
use telegraft_import::{Column, Flaw, LATENCIES_APART, Meaning, RATES_APART, RunErrors, RunTable};

use super::figures::{columns, outcome_columns, phrase, varied};
use crate::groups::distortion::{Distortion, WorstRun};
use crate::lists::distinct;
use crate::report::document::Doubt;
use crate::report::document::text::one_line;

/// A success rate of 0.99 gives slightly more than 1 % in floating point.
const ROUNDING_PERCENT: f64 = 1e-9;

/// Returns the reasons to mark each configuration.
pub(super) fn distortions(table: &RunTable) -> Vec<Vec<Distortion>> {
    // The failed requests of a log have rows of their own.
    let outcomes = match table.requests {
        Some(_) => Vec::new(),
        None => deciding_outcomes(table),
    };
    let of_configuration = |(at, rows): (usize, &Vec<usize>)| {
        let mut found = of_trials(table, rows);
        let errors = outcomes.iter().find(|outcome| are_many(outcome.errors[at]));
        let worst = errors.and_then(|outcome| worst_run(outcome.column, rows));
        found.extend(worst.map(Distortion::Errors));
        found
    };
    let configurations = table.configurations.iter().enumerate();
    configurations.map(of_configuration).collect()
}

/// Returns the [`distortions`] with the names of their configurations.
pub(super) fn doubts(table: &RunTable) -> Vec<Vec<Doubt>> {
    let settings = varied(table);
    zip(distortions(table), &table.configurations)
        .map(|(distortions, rows)| named(distortions, &phrase(&settings, rows)))
        .collect()
}

/// Returns the doubts on the configuration with this `name`.
pub(super) fn named(distortions: impl IntoIterator<Item = Distortion>, name: &str) -> Vec<Doubt> {
    let doubt = |distortion| Doubt {
        distortion,
        subject: one_line(name),
    };
    distortions.into_iter().map(doubt).collect()
}

/// Returns the distortions of a configuration, apart from its errors.
pub(super) fn of_trials(table: &RunTable, rows: &[usize]) -> Vec<Distortion> {
    let mut found = flaws(table, rows);
    let metrics = columns(table, Meaning::is_rate_or_latency);
    if metrics.iter().any(|metric| is_wide(metric, rows)) {
        found.push(Distortion::WideSpread);
    }
    found
}

/// Returns the distortions that single rows cause.
pub(super) fn flaws(table: &RunTable, rows: &[usize]) -> Vec<Distortion> {
    let has_no_trial = table.trials(rows) == 0;
    let flaws = rows.iter().filter_map(|row| table.flaws[*row]);
    distinct(flaws.map(|flaw| match flaw {
        Flaw::LeftOut if has_no_trial => Distortion::AllRunsFailed,
        Flaw::LeftOut => Distortion::LeftOutRuns,
        Flaw::Failed => Distortion::FailedRuns,
        Flaw::CutOff => Distortion::CutOff,
        Flaw::HiddenTail => Distortion::HiddenTail,
    }))
}

/// Whether the rows differ more in a metric than the trials of one configuration usually do.
pub(super) fn is_wide(metric: &Column, rows: &[usize]) -> bool {
    let limit = if metric.meaning.is_latency() {
        LATENCIES_APART
    } else {
        RATES_APART
    };
    metric.spread_in(rows) >= limit
}

/// Returns the row with the most errors, or the fewest successes.
pub(super) fn worst_row(outcome: &Column, rows: &[usize]) -> Option<usize> {
    let known = rows
        .iter()
        .filter_map(|row| Some((*row, severity(outcome, *row)?)));
    let (worst, _) = known.max_by(|(_, one), (_, other)| one.total_cmp(other))?;
    Some(worst)
}

fn severity(outcome: &Column, row: usize) -> Option<f64> {
    let number = outcome.numbers[row]?;
    Some(match outcome.meaning {
        Meaning::Successes => -number,
        _ => number,
    })
}

fn worst_run(outcome: &Column, rows: &[usize]) -> Option<WorstRun> {
    let worst = worst_row(outcome, rows)?;
    let all = 0..outcome.numbers.len();
    let better = all.filter(|row| severity(outcome, *row) < severity(outcome, worst));
    let cell = one_line(&outcome.texts[worst]);
    Some(WorstRun::new(&outcome.name, &cell, better.count()))
}

/// Whether a column has more errors in the `rows` of a configuration than are tolerated.
pub(super) fn has_many_errors(table: &RunTable, outcome: &Column, rows: &[usize]) -> bool {
    are_many(table.errors_in(outcome, rows))
}

fn are_many(errors: Option<RunErrors>) -> bool {
    match errors {
        // The same limit makes one of Telegraft's own runs invalid.
        Some(RunErrors::Percent(percent)) => {
            percent > 100.0 * DEFAULT_MAX_ERRORS + ROUNDING_PERCENT
        }
        Some(RunErrors::Amount(highest)) => highest > 0.0,
        None => false,
    }
}

/// A column of errors or successes. Its lists have an item for each configuration.
struct Outcome<'t> {
    column: &'t Column,
    errors: Vec<Option<RunErrors>>,
    has_failures: Vec<bool>,
}

impl<'t> Outcome<'t> {
    fn new(table: &RunTable, column: &'t Column) -> Self {
        let configurations = table.configurations.iter();
        Outcome {
            column,
            errors: table.run_errors(column),
            has_failures: configurations
                .map(|rows| table.has_failures(column, rows))
                .collect(),
        }
    }

    fn has_shares(&self) -> bool {
        let mut all = self.errors.iter().flatten();
        all.all(|errors| matches!(errors, RunErrors::Percent(_)))
    }

    /// Whether this share seems to describe the same failures as a count. It may have rounded a
    /// few of them to 0, but has none where the count has none.
    fn covers(&self, count: &Outcome<'_>) -> bool {
        (0..self.errors.len()).all(|at| {
            if count.has_failures[at] {
                self.errors[at].is_some()
            } else {
                !self.has_failures[at]
            }
        })
    }
}

/// Leaves out each count that a share covers, because only the share tells whether it matters.
fn deciding_outcomes(table: &RunTable) -> Vec<Outcome<'_>> {
    let outcomes = outcome_columns(table).into_iter();
    let (mut shares, mut counts): (Vec<_>, Vec<_>) = outcomes
        .map(|column| Outcome::new(table, column))
        .partition(Outcome::has_shares);
    counts.retain(|count| !shares.iter().any(|share| share.covers(count)));
    shares.append(&mut counts);
    shares
}
