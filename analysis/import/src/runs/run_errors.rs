//! Reads how many operations failed in a table of runs: a share, or a count with or without a total.

use std::iter::zip;

use telegraft_formats::csv_reader::normal_name;

use crate::RunTable;
use crate::columns::column::{Basis, Column};
use crate::names::words::Meaning;

/// What a column of errors or successes says about the trials of one configuration.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum RunErrors {
    /// The share of failed operations, in percent. An error rate without a unit is read as a
    /// fraction, unless the column has a value above 1.
    Percent(f64),
    /// The highest value in one trial, if the share is unknown.
    Amount(f64),
}

impl Column {
    /// Whether a column of errors may hold error bars instead. Only its name suggests failures: no
    /// value is 0, and some are no counts.
    pub fn may_have_error_bars(&self) -> bool {
        !self.is_chosen_outcome() && self.resembles_error_bars()
    }

    fn resembles_error_bars(&self) -> bool {
        let mut numbers = self.numbers.iter().flatten();
        matches!(normal_name(&self.name).as_str(), "error" | "err")
            && !self.has_percent_cells()
            && !self.has_text()
            && !self.is_whole()
            && numbers.all(|number| *number > 0.0)
    }

    /// Whether the column has fractions under a name that scripts also use for a count, such as
    /// k6's `http_req_failed`.
    fn has_bare_fractions(&self) -> bool {
        let mut numbers = self.numbers.iter().flatten();
        matches!(
            normal_name(&self.name).as_str(),
            "error" | "err" | "http_req_failed"
        ) && !self.is_whole()
            && numbers.all(|number| (0.0..=1.0).contains(number))
    }

    /// Whether some cells have percentages and others numbers above 0, and the name does not say
    /// what these are.
    pub fn mixes_percentages_with_numbers(&self) -> bool {
        self.has_percent_cells()
            && !self.is_named_percent()
            && self.plain_numbers().any(|number| number > 0.0)
    }

    /// Whether the plain numbers among percentages of errors may be fractions, as in `0.1%` and
    /// `0.31`. They are then read as fractions, which is the worse case.
    pub fn may_mix_percentages_with_fractions(&self) -> bool {
        self.meaning != Meaning::Successes
            && self.mixes_percentages_with_numbers()
            && self.plain_numbers().all(|number| number <= 1.0)
    }

    fn plain_numbers(&self) -> impl Iterator<Item = f64> {
        zip(&self.texts, &self.numbers)
            .filter(|(text, _)| !text.ends_with('%'))
            .filter_map(|(_, number)| *number)
    }

    fn is_named_percent(&self) -> bool {
        self.name.contains('%') || self.words().has("pct percent percentage")
    }

    fn is_chosen_outcome(&self) -> bool {
        self.meaning.is_outcome() && self.basis == Basis::Chosen
    }

    fn has_percent_cells(&self) -> bool {
        self.texts.iter().any(|text| text.ends_with('%'))
    }
}

impl RunTable {
    /// Returns the errors of each configuration; `None` where the column does not tell them.
    pub fn run_errors(&self, outcome: &Column) -> Vec<Option<RunErrors>> {
        let scale = self.scale(outcome);
        let configurations = self.configurations.iter();
        configurations
            .map(|rows| scale.read(outcome, rows))
            .collect()
    }

    /// Like [`RunTable::run_errors`], for the `rows` of one configuration.
    pub fn errors_in(&self, outcome: &Column, rows: &[usize]) -> Option<RunErrors> {
        self.scale(outcome).read(outcome, rows)
    }

    /// Whether a column has any error in these rows, or lacks any success.
    pub fn has_failures(&self, outcome: &Column, rows: &[usize]) -> bool {
        if outcome.meaning == Meaning::Successes {
            let errors = self.errors_in(outcome, rows);
            matches!(errors, Some(RunErrors::Percent(percent)) if percent > 0.0)
        } else {
            outcome.numbers_in(rows).iter().any(|number| *number > 0.0)
        }
    }

    fn scale(&self, outcome: &Column) -> Scale<'_> {
        let words = outcome.words();
        let states_percent = outcome.is_named_percent() || outcome.has_percent_cells();
        let states_share = states_percent || words.is_share();
        let exceeds = |limit: f64| outcome.numbers.iter().any(|number| *number > Some(limit));
        let full = if states_percent || exceeds(1.0) {
            100.0
        } else {
            1.0
        };
        if outcome.meaning == Meaning::Successes {
            // Counts that are averaged over trials have fractions.
            let has_counts = outcome.is_whole() && exceeds(1.0) || exceeds(100.0);
            if has_counts && !states_share {
                self.total().map_or(Scale::Unusable, Scale::SuccessCount)
            } else {
                Scale::Successes { full }
            }
        } else if outcome.may_mix_percentages_with_fractions() {
            Scale::PercentOrFraction
        } else if states_percent {
            Scale::Percent
        } else if outcome.has_bare_fractions() {
            Scale::Rate { full: 1.0 }
        } else if outcome.may_have_error_bars() && exceeds(100.0) {
            Scale::Unusable
        } else if outcome.resembles_error_bars() && !exceeds(100.0) {
            Scale::Percent
        } else if words.has_per_second("per") {
            let rate = self.only_column(|column| column.meaning == Meaning::Rate);
            rate.map_or(Scale::Other, Scale::PartOf)
        } else if states_share {
            Scale::Rate { full }
        } else if words.has("per") {
            Scale::Other
        } else {
            self.total().map_or(Scale::Other, Scale::PartOf)
        }
    }

    /// Returns the column that counts all operations of a run. The clearest name wins.
    fn total(&self) -> Option<&Column> {
        let names: [fn(&Column) -> bool; 3] = [
            |column| normal_name(&column.name) == "requests",
            |column| column.words().is_operation_count(),
            |column| normal_name(&column.name) == "total",
        ];
        names.into_iter().find_map(|has_name| {
            self.only_column(|column| {
                (column.is_unknown() || column.meaning == Meaning::Label) && has_name(column)
            })
        })
    }

    fn only_column(&self, is_wanted: impl Fn(&Column) -> bool) -> Option<&Column> {
        let mut found = self.columns.iter().filter(|column| is_wanted(column));
        found.next().filter(|_| found.next().is_none())
    }
}

/// What the numbers of a column are. `full` is the value that stands for all operations.
enum Scale<'t> {
    Successes {
        full: f64,
    },
    /// Successful operations, with the column of all operations.
    SuccessCount(&'t Column),
    Percent,
    /// A cell without `%` is a fraction.
    PercentOrFraction,
    /// An error rate without a unit.
    Rate {
        full: f64,
    },
    /// Failed operations with the column of all operations, or errors per second with the
    /// throughput.
    PartOf(&'t Column),
    Other,
    /// Successes without a total, or error bars that can be no share.
    Unusable,
}

impl Scale<'_> {
    fn read(&self, outcome: &Column, rows: &[usize]) -> Option<RunErrors> {
        let trials = outcome.numbers_in(rows);
        let highest = trials.iter().copied().reduce(f64::max)?;
        let mean = trials.iter().sum::<f64>() / trials.len() as f64;
        let share = |total: &Column| percent_of(outcome, total, rows).map(RunErrors::Percent);
        Some(match *self {
            Scale::Successes { full } => RunErrors::Percent(100.0 * (full - mean) / full),
            Scale::SuccessCount(total) => {
                RunErrors::Percent(100.0 - percent_of(outcome, total, rows)?)
            }
            Scale::Percent => RunErrors::Percent(mean),
            Scale::PercentOrFraction => {
                let percents = rows.iter().filter_map(|row| {
                    let factor = if outcome.texts[*row].ends_with('%') {
                        1.0
                    } else {
                        100.0
                    };
                    Some(factor * outcome.numbers[*row]?)
                });
                RunErrors::Percent(percents.sum::<f64>() / trials.len() as f64)
            }
            Scale::Rate { full } => RunErrors::Percent(100.0 * mean / full),
            Scale::PartOf(total) => share(total).unwrap_or(RunErrors::Amount(highest)),
            Scale::Other => RunErrors::Amount(highest),
            Scale::Unusable => return None,
        })
    }
}

/// Returns `None` if a trial lacks its total, or if its `part` exceeds that.
fn percent_of(part: &Column, total: &Column, rows: &[usize]) -> Option<f64> {
    let mut part_sum = 0.0;
    let mut total_sum = 0.0;
    for &row in rows {
        if let Some(count) = part.numbers[row] {
            part_sum += count;
            total_sum += total.numbers[row].filter(|all| *all >= count)?;
        }
    }
    (total_sum > 0.0).then(|| 100.0 * (part_sum / total_sum))
}
