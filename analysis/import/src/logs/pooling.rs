//! Undoes a guessed split of a request log, because the split may hide the tail.

use crate::RunTable;
use crate::columns::column::{Basis, Column, groups};
use crate::columns::latencies::{self, Latencies};
use crate::columns::outcome_cells::is_truth_value;
use crate::error::{Refusal, UnclearColumns};
use crate::logs::failures::RowCounts;
use crate::logs::value_counts::ValueCounts;
use crate::names::choices::Choices;
use crate::names::words::Meaning;
use crate::runs::flaws::Flaw;

/// A split hides the tail if a pooled percentile exceeds that of every part by this factor.
const HIDDEN_TAIL_FACTOR: f64 = 1.1;

/// A request log without some guessed labels.
#[derive(Debug)]
pub struct Pooled {
    /// The counts, means and percentiles. It has no single latencies.
    pub table: RunTable,
    /// The positions of the labels that were dropped.
    pub labels: Vec<usize>,
    /// The rows of the split log that make up each row.
    parts: Vec<Vec<usize>>,
}

/// A pooled percentile that no part shows, because the slow part has too few requests.
#[derive(Clone, Copy, Debug)]
pub struct HiddenTail {
    /// The position of the percentile's column, in the split and in the pooled log.
    pub position: usize,
    /// The row of the pooled log.
    pub row: usize,
    /// The pooled percentile.
    pub ms: f64,
}

impl Pooled {
    /// Returns what the split `log` hides.
    pub fn hidden_tails(&self, log: &RunTable) -> Vec<HiddenTail> {
        let mut found = Vec::new();
        for (position, split) in log.columns.iter().enumerate() {
            if split.basis != Basis::Computed {
                continue;
            }
            for (row, parts) in self.parts.iter().enumerate() {
                if let Some(highest) = split.numbers_in(parts).into_iter().reduce(f64::max)
                    && let Some(ms) = self.table.columns[position].numbers[row]
                    && ms > highest * HIDDEN_TAIL_FACTOR
                {
                    found.push(HiddenTail { position, row, ms });
                }
            }
        }
        found
    }
}

/// Handles an unknown column whose split hides the tail. Numbers and flags may well be measured, as
/// `retries` is, so the log is refused. Words usually name kinds of requests, so their rows are only
/// marked.
pub(crate) fn check_hidden_tails(
    log: &mut RunTable,
    tallies: &[ValueCounts],
    choices: &Choices,
) -> Result<(), Refusal> {
    let Some(pooled) = log.pooled() else {
        return Ok(());
    };
    let is_unclear = |at: &&usize| {
        let label = &log.columns[**at];
        label.basis == Basis::Guessed
            && evidence(label, &tallies[**at]) != Evidence::Planned
            && !label.words().is_operation_count()
            && !choices.names_setting(&label.name)
    };
    let unclear = pooled.labels.iter().filter(is_unclear);
    let mut unclear: Vec<&Column> = unclear.map(|at| &log.columns[*at]).collect();
    let tails = pooled.hidden_tails(log);
    if unclear.is_empty() || tails.is_empty() {
        return Ok(());
    }
    unclear
        .retain(|label| !label.has_text() || label.texts.iter().all(|text| is_truth_value(text)));
    let evidence =
        "would move the slowest requests into rows of their own, and so hide the tail latency";
    if let Some(unclear) = UnclearColumns::new(evidence, &unclear) {
        return Err(Refusal::Unclear(UnclearColumns {
            may_be_metrics: false,
            ..unclear
        }));
    }
    for row in tails.iter().flat_map(|tail| &pooled.parts[tail.row]) {
        log.flaws[*row] = Some(Flaw::HiddenTail);
    }
    Ok(())
}

/// How much a guessed label resembles a setting, in ascending order.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Evidence {
    FewNumbers,
    Words,
    Planned,
}

fn evidence(label: &Column, tally: &ValueCounts) -> Evidence {
    if tally.looks_planned() || label.words().is_setting() {
        Evidence::Planned
    } else if label.has_text() {
        Evidence::Words
    } else {
        Evidence::FewNumbers
    }
}

/// Returns the positions of the least certain guesses that split the log. So `retries` is pooled
/// for each `system`, although both are guesses. JMeter's labels count too, because the user has
/// not asked for them.
pub(crate) fn weakest_guesses(columns: &[Column], tallies: &[ValueCounts]) -> Vec<usize> {
    for limit in [Evidence::FewNumbers, Evidence::Words, Evidence::Planned] {
        let mut guesses: Vec<usize> = (0..columns.len())
            .filter(|at| {
                columns[*at].meaning == Meaning::Label
                    && matches!(columns[*at].basis, Basis::Guessed | Basis::Standard)
            })
            .filter(|at| evidence(&columns[*at], &tallies[*at]) <= limit)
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
        table.flaws.fill(None);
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

    pub(crate) fn pooled_value(&self, statistic: &Column, rows: &[usize]) -> Option<f64> {
        // The first column of this name is the mean, which has the latencies.
        let mean = self
            .columns
            .iter()
            .find(|column| column.name == statistic.name)?;
        let parts: Vec<&Latencies> = rows.iter().map(|row| &*mean.latencies[*row]).collect();
        latencies::statistic(&parts, statistic.meaning)
    }
}
