//! Decides which configurations of a table of runs are marked for their failed operations.

use std::iter::zip;

use telegraft_formats::run_table::{Column, RunErrors, RunTable};
use telegraft_formats::suite::DEFAULT_MAX_ERRORS;

use super::figures::{outcome_columns, phrase, varied};
use crate::groups::distortion::Distortion;
use crate::report::document::Doubt;
use crate::report::document::text::one_line;

/// A success rate of 0.99 gives slightly more than 1 % in floating point.
const ROUNDING_PERCENT: f64 = 1e-9;

/// Returns the reason to mark each configuration. A request log has none, because its failed
/// requests have rows of their own.
pub(super) fn distortions(table: &RunTable) -> Vec<Option<Distortion>> {
    let mut errors = vec![Vec::new(); table.configurations.len()];
    if table.requests.is_none() {
        for outcome in deciding_outcomes(table) {
            for (all, of_column) in zip(&mut errors, outcome.errors) {
                all.extend(of_column);
            }
        }
    }
    errors.iter().map(|errors| distortion(errors)).collect()
}

/// Returns the [`distortions`] with the names of their configurations.
pub(super) fn doubts(table: &RunTable) -> Vec<Vec<Doubt>> {
    let settings = varied(table);
    let doubts = |(distortion, rows): (Option<Distortion>, &Vec<usize>)| {
        let doubt = distortion.map(|distortion| Doubt {
            distortion,
            subject: one_line(&phrase(&settings, rows)),
        });
        doubt.into_iter().collect()
    };
    zip(distortions(table), &table.configurations)
        .map(doubts)
        .collect()
}

/// A column of errors or successes. Its lists have an item for each configuration.
#[derive(Clone)]
struct Outcome {
    errors: Vec<Option<RunErrors>>,
    has_failures: Vec<bool>,
}

impl Outcome {
    fn new(table: &RunTable, column: &Column) -> Outcome {
        let configurations = table.configurations.iter();
        Outcome {
            errors: table.run_errors(column),
            has_failures: configurations
                .map(|rows| table.has_failures(column, rows))
                .collect(),
        }
    }

    fn has_shares(&self) -> bool {
        let mut all = self.errors.iter().flatten();
        all.all(|errors| matches!(errors, RunErrors::Percent(_) | RunErrors::GuessedPercent(_)))
    }

    /// Whether this share seems to describe the same failures as a count. It may have rounded a
    /// few of them to 0, but has none where the count has none.
    fn covers(&self, count: &Outcome) -> bool {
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
fn deciding_outcomes(table: &RunTable) -> Vec<Outcome> {
    let outcomes = outcome_columns(table).into_iter();
    let (shares, mut counts): (Vec<Outcome>, Vec<Outcome>) = outcomes
        .map(|column| Outcome::new(table, column))
        .partition(Outcome::has_shares);
    counts.retain(|count| !shares.iter().any(|share| share.covers(count)));
    [shares, counts].concat()
}

/// Returns the most informative reason that the columns of one configuration give.
fn distortion(errors: &[RunErrors]) -> Option<Distortion> {
    // The same limit makes one of Telegraft's own runs invalid.
    let is_high = |percent: f64| percent > 100.0 * DEFAULT_MAX_ERRORS + ROUNDING_PERCENT;
    let mut highest_count = 0;
    let mut has_unquantified_errors = false;
    for of_column in errors {
        match *of_column {
            RunErrors::Percent(percent) if is_high(percent) => {
                return Some(Distortion::HighErrorRate);
            }
            RunErrors::Percent(_) => {}
            RunErrors::Count(count) => highest_count = highest_count.max(count),
            RunErrors::GuessedPercent(percent) => has_unquantified_errors |= is_high(percent),
            RunErrors::Other(value) => has_unquantified_errors |= value > 0.0,
        }
    }
    if highest_count > 0 {
        Some(Distortion::ErrorCount(highest_count))
    } else {
        has_unquantified_errors.then_some(Distortion::Errors)
    }
}
