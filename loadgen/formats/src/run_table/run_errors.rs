//! Reads how many operations failed in a table of runs: a share, or a count with or without a total.

use super::RunTable;
use super::column::Column;
use super::names::{Meaning, RATIO_WORDS};

/// What a column of errors or successes says about the trials of one configuration.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum RunErrors {
    /// The share of failed operations, in percent.
    Percent(f64),
    /// The same for an error rate without a unit. It is read as a fraction, unless the column has a
    /// value above 1.
    GuessedPercent(f64),
    /// The most failed operations in one trial. The table has no total.
    Count(u64),
    /// The highest value of a column that has neither shares nor counts.
    Other(f64),
}

impl RunTable {
    /// Returns the errors of each configuration; `None` where the column has no number.
    pub fn run_errors(&self, outcome: &Column) -> Vec<Option<RunErrors>> {
        let scale = self.scale(outcome);
        let configurations = self.configurations.iter();
        configurations
            .map(|rows| scale.read(outcome, rows))
            .collect()
    }

    fn scale(&self, outcome: &Column) -> Scale<'_> {
        let words = outcome.words();
        let states_percent = outcome.name.contains('%')
            || words.has("pct percent percentage")
            || outcome.texts.iter().any(|text| text.ends_with('%'));
        let exceeds_one = outcome.numbers.iter().any(|number| *number > Some(1.0));
        let full = if states_percent || exceeds_one {
            100.0
        } else {
            1.0
        };
        if outcome.meaning == Meaning::Successes {
            Scale::Successes { full }
        } else if states_percent {
            Scale::Percent
        } else if words.has_per_second("per") {
            let rate = self.only_column(|column| column.meaning == Meaning::Rate);
            rate.map_or(Scale::Other, Scale::PerSecond)
        } else if words.has(RATIO_WORDS) {
            Scale::Rate { full }
        } else if outcome.is_whole() && !words.has("per") {
            Scale::Count(self.only_column(counts_operations))
        } else {
            Scale::Other
        }
    }

    fn only_column(&self, is_wanted: fn(&Column) -> bool) -> Option<&Column> {
        let mut found = self.columns.iter().filter(|column| is_wanted(column));
        found.next().filter(|_| found.next().is_none())
    }
}

/// What the numbers of a column are. `full` is the value that stands for all operations.
enum Scale<'t> {
    Successes {
        full: f64,
    },
    Percent,
    /// An error rate without a unit.
    Rate {
        full: f64,
    },
    /// Errors per second, with the throughput.
    PerSecond(&'t Column),
    /// Failed operations, with the column of all operations if the table has one.
    Count(Option<&'t Column>),
    Other,
}

impl Scale<'_> {
    fn read(&self, outcome: &Column, rows: &[usize]) -> Option<RunErrors> {
        let trials = outcome.numbers_in(rows);
        let highest = trials.iter().copied().reduce(f64::max)?;
        let mean = trials.iter().sum::<f64>() / trials.len() as f64;
        let share = |total: &Column| percent_of(outcome, total, rows).map(RunErrors::Percent);
        Some(match *self {
            Scale::Successes { full } => RunErrors::Percent(100.0 * (full - mean) / full),
            Scale::Percent => RunErrors::Percent(mean),
            Scale::Rate { full } => RunErrors::GuessedPercent(100.0 * mean / full),
            Scale::PerSecond(rate) => share(rate).unwrap_or(RunErrors::Other(highest)),
            Scale::Count(total) => total
                .and_then(share)
                .unwrap_or(RunErrors::Count(highest as u64)),
            Scale::Other => RunErrors::Other(highest),
        })
    }
}

fn counts_operations(column: &Column) -> bool {
    (column.is_unknown() || column.meaning == Meaning::Label)
        && column.words().is_operation_count()
        && column.is_whole()
}

/// Returns `None` if a trial lacks its total, or has more errors than that.
fn percent_of(errors: &Column, total: &Column, rows: &[usize]) -> Option<f64> {
    let mut error_sum = 0.0;
    let mut total_sum = 0.0;
    for &row in rows {
        if let Some(failed) = errors.numbers[row] {
            error_sum += failed;
            total_sum += total.numbers[row].filter(|all| *all >= failed)?;
        }
    }
    (total_sum > 0.0).then(|| 100.0 * error_sum / total_sum)
}
