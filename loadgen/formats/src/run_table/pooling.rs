//! Undoes a guessed split of a request log, because the split may hide the tail.

use super::RunTable;
use super::column::{Basis, Column, groups};
use super::failures::RowCounts;
use super::latencies::{self, Latencies};
use super::names::Meaning;
use super::survey::ValueCounts;

/// A request log without some guessed labels.
#[derive(Debug)]
pub struct Pooled {
    /// The counts, means and percentiles. It has no single latencies.
    pub table: RunTable,
    /// The positions of the labels that were dropped.
    pub labels: Vec<usize>,
    /// The rows of the split log that make up each row.
    pub parts: Vec<Vec<usize>>,
}

/// How much a guessed label resembles a setting, in ascending order.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Evidence {
    FewNumbers,
    Words,
    Planned,
}

/// Returns the positions of the least certain guesses that split the log. So `retries` is pooled
/// for each `system`, although both are guesses. JMeter's labels count too, because the user has
/// not asked for them.
pub(super) fn weakest_guesses(columns: &[Column], tallies: &[ValueCounts]) -> Vec<usize> {
    let evidence = |at: usize| {
        if tallies[at].looks_planned() || columns[at].words().is_setting() {
            Evidence::Planned
        } else if columns[at].has_text() {
            Evidence::Words
        } else {
            Evidence::FewNumbers
        }
    };
    for limit in [Evidence::FewNumbers, Evidence::Words, Evidence::Planned] {
        let mut guesses: Vec<usize> = (0..columns.len())
            .filter(|at| {
                columns[*at].meaning == Meaning::Label
                    && matches!(columns[*at].basis, Basis::Guessed | Basis::Standard)
            })
            .filter(|at| evidence(*at) <= limit)
            .collect();
        let parts = groups_without(columns, &guesses);
        guesses.retain(|at| columns[*at].varies_in(&parts));
        if !guesses.is_empty() {
            return guesses;
        }
    }
    Vec::new()
}

fn groups_without(columns: &[Column], labels: &[usize]) -> Vec<Vec<usize>> {
    let settings = (0..columns.len())
        .filter(|at| columns[*at].meaning.is_setting() && !labels.contains(at))
        .map(|at| &columns[at]);
    groups(columns[0].texts.len(), settings)
}

impl RunTable {
    /// Returns `None` unless this is a request log that a guess splits.
    pub fn pooled(&self) -> Option<Pooled> {
        let requests = self.requests.as_ref()?;
        let labels = requests.weakest_guesses.clone();
        let parts = groups_without(&self.columns, &labels);
        // Different metrics have no common distribution.
        let mixes_metrics = requests
            .doubtful_label
            .is_some_and(|at| labels.contains(&at));
        if parts.len() == self.runs() || mixes_metrics {
            return None;
        }
        let first_rows: Vec<usize> = parts.iter().map(|rows| rows[0]).collect();
        let mut table = self.select(&first_rows);
        table.requests.as_mut()?.rows = parts
            .iter()
            .map(|rows| RowCounts::total(rows.iter().map(|row| &requests.rows[*row])))
            .collect();
        for (at, column) in table.columns.iter_mut().enumerate() {
            if labels.contains(&at) {
                column.meaning = Meaning::Ignore;
                column.basis = Basis::Chosen;
            } else if column.basis == Basis::Computed {
                column.latencies.clear();
                column.numbers = parts
                    .iter()
                    .map(|rows| self.pooled_value(column, rows))
                    .collect();
            }
        }
        Some(Pooled {
            table,
            labels,
            parts,
        })
    }

    pub(super) fn pooled_value(&self, statistic: &Column, rows: &[usize]) -> Option<f64> {
        // The first column of this name is the mean, which has the latencies.
        let mean = self
            .columns
            .iter()
            .find(|column| column.name == statistic.name)?;
        let parts: Vec<&Latencies> = rows.iter().map(|row| &*mean.latencies[*row]).collect();
        latencies::statistic(&parts, statistic.meaning)
    }
}
