//! Finds the values of each column of a request log, and the decimal marks.

use std::iter::zip;

use telegraft_formats::csv_reader::Record;
use telegraft_formats::workload::trace::start_times::StartTimes;

use crate::columns::cell::{begins_number, is_number, is_time};
use crate::columns::column::{Column, positions};
use crate::error::Refusal;
use crate::line::Line;
use crate::logs::notes::{Notes, Signature};
use crate::logs::value_counts::ValueCounts;
use crate::metric_rows::SelectedMetric;
use crate::names::choices::Choices;
use crate::names::jmeter_names;
use crate::names::words::Meaning;
use crate::runs::named_settings::TrialFilter;
use crate::text::cells::{Cells, MAX_MIB};
use crate::text::decimal::MarkEvidence;
use crate::text::files::Source;
use crate::text::passes::{self, Stage};
use crate::text::rows::{Rows, Skip, Skipped};
use crate::{MAX_CONFIGURATIONS, MAX_TRIALS};

/// This many rows are counted column by column. Unlike a block, they fit into a CPU's fastest cache.
const BATCH_ROWS: usize = 128;

#[derive(Clone)]
pub(crate) struct Survey {
    /// Each column has its distinct values.
    pub(crate) cells: Cells,
    pub(crate) tallies: Vec<ValueCounts>,
    pub(crate) files: Vec<SurveyedFile>,
    pub(crate) selection: Selection,
    /// Last lines that end with a latency and without a line break.
    pub(crate) unterminated: Vec<Line>,
    latency_positions: Vec<usize>,
    /// The length of all distinct values.
    text_bytes: usize,
}

/// The rows that are requests of the table.
#[derive(Clone)]
pub(crate) struct Selection {
    /// The metric whose rows are requests; `None` if all rows are.
    pub(crate) metric: Option<SelectedMetric>,
    trial_filters: Vec<TrialFilter>,
}

#[derive(Clone)]
pub(crate) struct SurveyedFile {
    /// The line of the last request. A client may append more before a second pass.
    pub(crate) last_line: u64,
    /// One for each column. Only latencies are examined.
    pub(crate) evidence: Vec<MarkEvidence>,
}

impl Survey {
    pub(crate) fn new(
        sources: &[Source<'_>],
        columns: &[Column],
        choices: &Choices,
        metric: Option<SelectedMetric>,
    ) -> Survey {
        let is_latency = |column: &Column| choices.meaning(&column.name) == Some(Meaning::Latency);
        let is_trial = |column: &Column| choices.meaning(&column.name) == Some(Meaning::Trial);
        let mut trial_filters = TrialFilter::all(choices, columns, is_trial);
        // A column `run` may hold names instead.
        trial_filters.retain(|filter| {
            filter.has_only_numbers()
                || choices
                    .explicit_meaning(&columns[filter.position].name)
                    .is_some()
        });
        let tallies = (0..columns.len())
            .map(|at| ValueCounts::new(max_values(at, &columns[at], sources, choices)))
            .collect();
        let empty_file = SurveyedFile {
            last_line: 0,
            evidence: vec![MarkEvidence::default(); columns.len()],
        };
        Survey {
            cells: Cells::new(sources, columns.to_vec()),
            tallies,
            files: vec![empty_file; sources.len()],
            selection: Selection {
                metric,
                trial_filters,
            },
            unterminated: Vec::new(),
            latency_positions: positions(columns, is_latency),
            text_bytes: 0,
        }
    }

    /// Surveys only the first block of a file.
    pub(crate) fn peek(mut self, source: &Source<'_>) -> Result<Survey, Refusal> {
        passes::peek(source, Skip::CommentsAndTotals, |rows| {
            self.add(rows, &[], &mut Vec::new())
        })?;
        self.check_rows()?;
        Ok(self)
    }

    /// Surveys all files, and takes their requests through the `later` stages too. These get the signatures of the columns at `label_positions`.
    pub(crate) fn read(
        mut self,
        sources: &[Source<'_>],
        label_positions: &[usize],
        later: Vec<Stage<'_, Notes>>,
    ) -> Result<Survey, Refusal> {
        let mut skipped = Skipped::default();
        let mut stages: Vec<Stage<'_, Notes>> = vec![Box::new(|rows, notes| {
            self.add(rows, label_positions, &mut notes.signatures)
        })];
        for stage in later {
            stages.push(stage);
        }
        passes::read(sources, |_| Skip::CommentsAndTotals, &mut skipped, stages)?;
        skipped.cut_off.append(&mut self.cells.skipped.cut_off);
        skipped.cut_off.sort_by_key(|line| line.source);
        self.cells.skipped = skipped;
        for filter in &self.selection.trial_filters {
            filter.check(&self.cells.columns[filter.position])?;
        }
        self.check_rows()?;
        Ok(self)
    }

    fn check_rows(&self) -> Result<(), Refusal> {
        if self.files.iter().all(|file| file.last_line == 0) {
            return Err(Refusal::NoRows);
        }
        Ok(())
    }

    /// Adds the requests of a block, and removes its other rows.
    fn add(
        &mut self,
        rows: &mut Rows<'_>,
        label_positions: &[usize],
        signatures: &mut Vec<Signature>,
    ) -> Result<(), Refusal> {
        self.selection.apply(rows);
        self.check_last_line(rows);
        let file = &mut self.files[rows.source.header_line.source];
        let mut rest = rows.iter();
        let mut batch = Vec::with_capacity(BATCH_ROWS);
        let mut values = Vec::with_capacity(BATCH_ROWS);
        let mut has_signatures = label_positions.len() <= Signature::MAX_LABELS;
        signatures.clear();
        loop {
            batch.clear();
            batch.extend(rest.by_ref().take(BATCH_ROWS));
            let Some(last) = batch.last() else {
                break;
            };
            file.last_line = last.fields.line();
            let first = signatures.len();
            signatures.resize(first + batch.len(), Signature::default());
            for (at, (tally, column)) in zip(&mut self.tallies, &mut self.cells.columns).enumerate()
            {
                self.text_bytes += tally.add(&batch, rows.source, at, column, &mut values);
                if label_positions.contains(&at) {
                    has_signatures &= values.len() == batch.len();
                    zip(&mut signatures[first..], &values)
                        .for_each(|(signature, value)| signature.push(*value));
                }
            }
            for &at in &self.latency_positions {
                for row in &batch {
                    if file.evidence[at].may_learn_from(row.untrimmed(at)) {
                        file.evidence[at].add(row.cell(at));
                    }
                }
            }
        }
        if !has_signatures {
            signatures.clear();
        }
        if self.text_bytes > MAX_MIB << 20 {
            return Err(Refusal::TooWide(MAX_MIB, "MiB of text"));
        }
        Ok(())
    }

    /// Removes the rows of a block that are not among the surveyed requests.
    pub(crate) fn select_again(&self, rows: &mut Rows<'_>) {
        let last_line = self.files[rows.source.header_line.source].last_line;
        let is_surveyed = |record: Record<'_>| record.line() <= last_line;
        let last = rows.block.records().rposition(is_surveyed);
        rows.block.truncate(last.map_or(0, |last| last + 1));
        self.selection.apply(rows);
    }

    /// Removes a last line without a line break if its last cell is cut off. It is the only row of its block.
    fn check_last_line(&mut self, rows: &mut Rows<'_>) {
        let source = rows.source;
        let (Some(row), Some(&at)) = (rows.iter().next(), source.positions.last()) else {
            return;
        };
        let line = row.line(source);
        if !line.lacks_line_break {
            return;
        }
        let (cell, column) = (row.cell(at), &self.cells.columns[at]);
        let is_latency = self.latency_positions.contains(&at);
        let is_cut_off = match source.choices.meaning(&column.name) {
            Some(Meaning::Time) => is_cut_off_time(cell, &column.texts),
            _ => is_cut_off(cell, &column.texts, is_latency),
        };
        if is_cut_off {
            self.cells.skipped.cut_off.push(line);
            rows.block.truncate(0);
        } else if is_latency && is_number(cell) {
            self.unterminated.push(line);
        }
    }
}

impl Selection {
    /// Removes the rows that are not selected.
    fn apply(&self, rows: &mut Rows<'_>) {
        for filter in &self.trial_filters {
            rows.retain(|row| filter.matches(row.cell(filter.position)));
        }
        if let Some(metric) = &self.metric {
            rows.retain(|row| row.cell(metric.position) == metric.name);
        }
    }
}

/// Returns the number of distinct values beyond which a column's further values decide nothing.
fn max_values(at: usize, column: &Column, sources: &[Source<'_>], choices: &Choices) -> usize {
    let is_unused = choices.is_for_jmeter
        && jmeter_names::is_unused(&column.name)
        && choices.meaning(&column.name).is_none();
    let is_last = |source: &Source<'_>| source.positions.last() == Some(&at);
    let is_elapsed = choices.is_for_jmeter
        && jmeter_names::is_elapsed(&column.name)
        && choices.explicit_meaning(&column.name) == Some(Meaning::Latency);
    if is_elapsed && !sources.iter().any(is_last) {
        // Its meaning and its unit do not depend on its values.
        1
    } else if !is_unused {
        MAX_CONFIGURATIONS
    } else if sources.iter().any(is_last) {
        // For `is_cut_off`.
        MAX_TRIALS
    } else {
        // It only matters whether the column is constant.
        1
    }
}

/// Whether the last cell of a file is only the beginning of a value like the `earlier` ones.
fn is_cut_off(cell: &str, earlier: &[String], is_latency: bool) -> bool {
    if earlier.is_empty() || earlier.iter().any(|text| text == cell) {
        false
    } else if !is_latency {
        earlier.len() <= MAX_TRIALS && earlier.iter().any(|text| text.starts_with(cell))
    } else if earlier.iter().any(|text| is_time(text)) {
        cell.is_empty() || begins_number(cell) && !is_time(cell)
    } else {
        cell.is_empty() || begins_number(cell) && cell.ends_with(['.', ',', 'e', 'E', '-', '+'])
    }
}

/// Whether the last cell of a file is no time, although the first one is.
fn is_cut_off_time(cell: &str, earlier: &[String]) -> bool {
    let mut times = StartTimes::default();
    earlier
        .first()
        .is_some_and(|first| times.read(first).is_ok())
        && times.read(cell).is_err()
}
