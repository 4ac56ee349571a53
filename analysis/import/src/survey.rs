//! The first pass over a request log. It finds the values of each column, and the decimal marks.

use std::iter::zip;

use telegraft_formats::progress::Progress;
use telegraft_formats::workload::trace::start_times::StartTimes;

use crate::cells::{Cells, MAX_MIB, begins_number, is_number, is_time};
use crate::choices::Choices;
use crate::column::{Column, positions};
use crate::decimal::{MarkEvidence, MarkSamples};
use crate::error::Refusal;
use crate::files::{Line, Source};
use crate::metric_rows::SelectedMetric;
use crate::named_settings::TrialFilter;
use crate::names::Meaning;
use crate::passes::{self, Collector};
use crate::rows::{Row, Skip};
use crate::value_counts::{ValueBatch, ValueCounts};
use crate::{MAX_CONFIGURATIONS, MAX_TRIALS, jmeter};

pub(crate) struct Survey {
    /// Each column has its distinct values.
    pub(crate) cells: Cells,
    pub(crate) tallies: Vec<ValueCounts>,
    pub(crate) files: Vec<SurveyedFile>,
    pub(crate) selection: Selection,
    /// Last lines that end with a latency and without a line break.
    pub(crate) unterminated: Vec<Line>,
}

/// The rows that are requests of the table.
pub(crate) struct Selection {
    /// The metric whose rows are requests; `None` if all rows are.
    pub(crate) metric: Option<SelectedMetric>,
    trial_filters: Vec<TrialFilter>,
}

/// Collects the rows of the first pass.
struct Surveyor<'s> {
    selection: &'s Selection,
    latency_positions: &'s [usize],
    /// The [`max_values`] of each column.
    limits: Vec<usize>,
    /// The position of each file's last column.
    last_positions: Vec<Option<usize>>,
}

struct Batch {
    /// The columns whose values are still counted.
    columns: Vec<ValueBatch>,
    /// The position of the file that the `marks` are of.
    source: usize,
    /// One for each latency column. They are kept from part to part, because a sample adds its evidence only once.
    marks: Vec<MarkSamples>,
    last_line: u64,
    /// The line that ends the file without a line break, and its last cell. It is the only row of its batch.
    unterminated: Option<(Line, String)>,
}

#[derive(Clone)]
pub(crate) struct SurveyedFile {
    /// The line of the last request. A client may append more during the second pass.
    pub(crate) last_line: u64,
    /// One for each column. Only latencies are examined.
    pub(crate) evidence: Vec<MarkEvidence>,
}

impl Survey {
    pub(crate) fn read(
        sources: &[Source<'_>],
        columns: &[Column],
        choices: &Choices,
        metric: Option<SelectedMetric>,
        progress: &Progress,
    ) -> Result<Survey, Refusal> {
        let is_latency = |column: &Column| choices.meaning(&column.name) == Some(Meaning::Latency);
        let latencies = positions(columns, is_latency);
        let is_trial = |column: &Column| choices.meaning(&column.name) == Some(Meaning::Trial);
        let mut trial_filters = TrialFilter::all(choices, columns, is_trial);
        // A column `run` may hold names instead.
        trial_filters.retain(|filter| {
            filter.has_only_numbers()
                || choices
                    .explicit_meaning(&columns[filter.position].name)
                    .is_some()
        });
        let selection = Selection {
            metric,
            trial_filters,
        };
        let surveyor = Surveyor {
            selection: &selection,
            latency_positions: &latencies,
            limits: (0..columns.len())
                .map(|at| max_values(at, &columns[at], sources, choices))
                .collect(),
            last_positions: sources
                .iter()
                .map(|source| source.positions.last().copied())
                .collect(),
        };
        let mut cells = Cells::new(sources, columns.to_vec());
        let mut tallies = vec![ValueCounts::default(); columns.len()];
        let empty_file = SurveyedFile {
            last_line: 0,
            evidence: vec![MarkEvidence::default(); columns.len()],
        };
        let mut files = vec![empty_file; sources.len()];
        let mut cut_off = Vec::new();
        let mut unterminated = Vec::new();
        let mut bytes = 0;
        cells.skipped = passes::read(sources, progress, &surveyor, |batch, source, _| {
            if let Some((line, cell)) = batch.unterminated.take()
                && let Some(&at) = source.positions.last()
            {
                let is_latency = latencies.contains(&at);
                let column = &cells.columns[at];
                let is_cut_off = match choices.meaning(&column.name) {
                    Some(Meaning::Time) => is_cut_off_time(&cell, &column.texts),
                    _ => is_cut_off(&cell, &column.texts, is_latency),
                };
                if is_cut_off {
                    cut_off.push(line);
                    batch.marks.fill(MarkSamples::default());
                    batch.clear();
                } else if is_latency && is_number(&cell) {
                    unterminated.push(line);
                }
            }
            let file = &mut files[batch.source];
            file.last_line = file.last_line.max(batch.last_line);
            for (at, samples) in zip(&latencies, &batch.marks) {
                file.evidence[*at].add_samples(samples);
            }
            batch.columns.retain_mut(|values| {
                let tally = &mut tallies[values.position];
                bytes += tally.merge(values, &mut cells.columns[values.position]);
                values.is_needed(tally)
            });
            batch.clear();
            if bytes > MAX_MIB << 20 {
                return Err(Refusal::TooWide(MAX_MIB, "MiB of text"));
            }
            Ok(())
        })?;
        cells.skipped.cut_off.extend(cut_off);
        cells.skipped.cut_off.sort_by_key(|line| line.source);
        for filter in &selection.trial_filters {
            filter.check(&cells.columns[filter.position])?;
        }
        if files.iter().all(|file| file.last_line == 0) {
            return Err(Refusal::NoRows);
        }
        Ok(Survey {
            cells,
            tallies,
            files,
            selection,
            unterminated,
        })
    }
}

impl Collector for Surveyor<'_> {
    type Batch = Batch;

    fn new_batch(&self) -> Batch {
        let limits = self.limits.iter().enumerate();
        Batch {
            columns: limits
                .map(|(at, limit)| ValueBatch::new(at, *limit))
                .collect(),
            source: 0,
            marks: vec![MarkSamples::default(); self.latency_positions.len()],
            last_line: 0,
            unterminated: None,
        }
    }

    fn skip(&self, _: &Source<'_>) -> Skip {
        Skip::CommentsAndTotals
    }

    #[inline]
    fn add(&self, batch: &mut Batch, row: &Row<'_>, line: &Line) -> Result<(), Refusal> {
        if !self.selection.has(row) {
            return Ok(());
        }
        if line.lacks_line_break
            && let Some(at) = self.last_positions[line.source]
        {
            batch.unterminated = Some((line.clone(), row.cell(at).to_owned()));
        }
        if batch.source != line.source {
            batch.source = line.source;
            batch.marks.fill(MarkSamples::default());
        }
        batch.last_line = line.number;
        for (at, samples) in zip(self.latency_positions, &mut batch.marks) {
            samples.add(row.cell(*at));
        }
        for values in &mut batch.columns {
            values.add(row, line);
        }
        Ok(())
    }
}

impl Batch {
    fn clear(&mut self) {
        self.columns.iter_mut().for_each(ValueBatch::clear);
        self.last_line = 0;
    }
}

impl Selection {
    #[inline(always)]
    pub(crate) fn has(&self, row: &Row<'_>) -> bool {
        let mut filters = self.trial_filters.iter();
        filters.all(|filter| filter.matches(row.cell(filter.position)))
            && (self.metric.as_ref()).is_none_or(|metric| row.cell(metric.position) == metric.name)
    }
}

/// Returns the number of distinct values beyond which a column's further values decide nothing.
fn max_values(at: usize, column: &Column, sources: &[Source<'_>], choices: &Choices) -> usize {
    let is_unused = choices.is_for_jmeter
        && jmeter::is_unused(&column.name)
        && choices.meaning(&column.name).is_none();
    let is_last = |source: &Source<'_>| source.positions.last() == Some(&at);
    if !is_unused {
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
