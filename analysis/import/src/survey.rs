//! The first pass over a request log. It finds the values of each column, and the decimal marks.

use std::collections::HashMap;
use std::iter::zip;

use telegraft_formats::workload::trace::start_times::StartTimes;

use crate::cells::{Cells, MAX_MIB, begins_number, is_number, is_time};
use crate::choices::Choices;
use crate::column::{Column, positions};
use crate::decimal::MarkEvidence;
use crate::error::Refusal;
use crate::files::{Line, Row, Skipped, Source};
use crate::metric_rows::SelectedMetric;
use crate::named_settings::TrialFilter;
use crate::names::Meaning;
use crate::{MAX_CONFIGURATIONS, MAX_TRIALS, jmeter};

/// Up to this many values, a linear search is faster than hashing.
const MAX_LINEAR_SEARCH: usize = 8;

pub(crate) struct Survey {
    /// Each column has its distinct values.
    pub(crate) cells: Cells,
    pub(crate) tallies: Vec<ValueCounts>,
    pub(crate) files: Vec<SurveyedFile>,
    /// The metric whose rows are requests; `None` if all rows are.
    pub(crate) metric: Option<SelectedMetric>,
    pub(crate) trial_filters: Vec<TrialFilter>,
    /// Last lines that end with a latency and without a line break.
    pub(crate) unterminated: Vec<Line>,
}

/// The distribution of a column's values. Counting stops when they are too many for a label.
#[derive(Clone, Default)]
pub(crate) struct ValueCounts {
    positions: HashMap<String, usize>,
    /// The number of rows with each of the column's texts.
    pub(crate) counts: Vec<usize>,
    /// The position of the previous row's value.
    previous: Option<usize>,
    /// The number of blocks of equal values.
    pub(crate) blocks: usize,
}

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
        let mut survey = Survey {
            cells: Cells::new(sources, columns.to_vec()),
            tallies: vec![ValueCounts::default(); columns.len()],
            files: Vec::new(),
            metric,
            trial_filters,
            unterminated: Vec::new(),
        };
        let limits: Vec<usize> = (0..columns.len())
            .map(|at| max_values(at, &columns[at], sources, choices))
            .collect();
        let mut skipped = Skipped::default();
        let mut bytes = 0;
        for source in sources {
            let mut file = SurveyedFile {
                last_line: 0,
                evidence: vec![MarkEvidence::default(); columns.len()],
            };
            let mut cut_off = None;
            source.for_each_row(&mut skipped, |row, line| {
                if !survey.is_selected(row) {
                    return Ok(());
                }
                if line.lacks_line_break
                    && let Some(&at) = source.positions.last()
                {
                    let is_latency = latencies.contains(&at);
                    let column = &survey.cells.columns[at];
                    let is_cut_off = match choices.meaning(&column.name) {
                        Some(Meaning::Time) => is_cut_off_time(row.cell(at), &column.texts),
                        _ => is_cut_off(row.cell(at), &column.texts, is_latency),
                    };
                    if is_cut_off {
                        cut_off = Some(line.clone());
                        return Ok(());
                    } else if is_latency && is_number(row.cell(at)) {
                        survey.unterminated.push(line.clone());
                    }
                }
                file.last_line = line.number;
                for &at in &latencies {
                    file.evidence[at].add(row.cell(at));
                }
                for (at, (tally, limit)) in zip(&mut survey.tallies, &limits).enumerate() {
                    if tally.counts.len() <= *limit {
                        bytes += tally.add(row.cell(at), &mut survey.cells.columns[at], line);
                    }
                }
                if bytes > MAX_MIB << 20 {
                    return Err(Refusal::TooWide(MAX_MIB, "MiB of text"));
                }
                Ok(())
            })?;
            if let Some(line) = cut_off {
                skipped.cut_off.push(line);
            }
            survey.files.push(file);
        }
        for filter in &survey.trial_filters {
            filter.check(&survey.cells.columns[filter.position])?;
        }
        if survey.files.iter().all(|file| file.last_line == 0) {
            return Err(Refusal::NoRows);
        }
        survey.cells.skipped = skipped;
        Ok(survey)
    }

    pub(crate) fn is_selected(&self, row: &Row<'_>) -> bool {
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

impl ValueCounts {
    /// Whether an experimenter seems to have arranged the values, rather than chance.
    pub(crate) fn looks_planned(&self) -> bool {
        self.is_balanced() || self.has_long_blocks()
    }

    /// Like `looks_planned`, but false if a value returns after a long block, as after an outage.
    pub(crate) fn is_clearly_planned(&self) -> bool {
        self.is_balanced() || self.has_long_blocks() && self.blocks == self.counts.len()
    }

    /// Whether all values are equally frequent, within 2 %: a client may stop within a round.
    pub(crate) fn is_balanced(&self) -> bool {
        100 * self.rarest() * self.counts.len() >= 98 * self.counts.iter().sum::<usize>()
    }

    /// Whether even the rarest value comes in long blocks.
    pub(crate) fn has_long_blocks(&self) -> bool {
        self.rarest() * self.counts.len() > MAX_TRIALS * self.blocks
    }

    /// Whether every value has many rows, and the blocks are long on average.
    pub(crate) fn is_in_blocks(&self) -> bool {
        self.rarest() > MAX_TRIALS && self.counts.iter().sum::<usize>() > MAX_TRIALS * self.blocks
    }

    /// Returns the number of rows with the rarest value.
    pub(crate) fn rarest(&self) -> usize {
        self.counts.iter().copied().min().unwrap_or(0)
    }

    /// Counts a cell, and adds a new value to the column. Returns the number of bytes added.
    fn add(&mut self, text: &str, column: &mut Column, line: &Line) -> usize {
        let known = if self.previous.is_some_and(|at| column.texts[at] == text) {
            self.previous
        } else if column.texts.len() <= MAX_LINEAR_SEARCH {
            column.texts.iter().position(|known| known == text)
        } else {
            self.positions.get(text).copied()
        };
        let position = known.unwrap_or(self.counts.len());
        self.blocks += usize::from(self.previous != Some(position));
        self.previous = Some(position);
        if known.is_some() {
            self.counts[position] += 1;
            return 0;
        }
        self.positions.insert(text.to_owned(), position);
        self.counts.push(1);
        column.push(text, line);
        text.len()
    }
}
