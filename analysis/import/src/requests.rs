//! Reduces a log with one row per request to one row per configuration.
//!
//! The first pass finds the labels. The second keeps only the latencies, with 8 bytes for each.

use std::iter::zip;
use std::mem::take;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use telegraft_formats::csv_reader::number::DecimalMark;

use crate::aggregates::{Aggregate, ReducedLog};
use crate::choices::Choices;
use crate::column::{Basis, Column, positions};
use crate::decimal::MarkEvidence;
use crate::error::{Refusal, TableError};
use crate::failures::{self, Failures, RowCounts};
use crate::files::{Line, Row, Source};
use crate::latencies::{Latencies, PERCENTILES, statistic};
use crate::metric_rows::{MetricRows, find_doubtful_label};
use crate::names::{Meaning, is_missing};
use crate::starts::Starts;
use crate::status_conflicts::StatusConflict;
use crate::survey::Survey;
use crate::throughput::{Meter, Throughput};
use crate::{
    MAX_CONFIGURATIONS, RunTable, jmeter, meanings, outcome_columns, pooling, request_labels,
};

/// The most latencies. All stay in memory.
pub(crate) const MAX_LATENCIES: usize = 50_000_000;

/// Ends each label in the key of a configuration. UTF-8 never has this byte.
const END_OF_LABEL: u8 = 0xff;

/// Request counts and caveats of a log that was reduced to one row per configuration.
#[derive(Clone, Debug)]
pub struct Requests {
    /// The requests and failures of each row.
    pub rows: Vec<RowCounts>,
    /// The throughput of each row's configuration, over all its outcomes. `None` if the log has no
    /// times, or if the outcome is unclear.
    pub throughputs: Vec<Option<Throughput>>,
    /// The totals of the configurations. `None` if some outcome is unclear, and in a selection.
    pub aggregates: Option<Vec<Aggregate>>,
    /// Why the times in JMeter's default column cannot be read.
    pub time_error: Option<Arc<TableError>>,
    /// The columns that say which requests failed.
    pub failures: Vec<Failures>,
    /// The columns of statuses that contradict the successes.
    pub conflicts: Vec<StatusConflict>,
    /// For a log of JMeter, the defaults that apply, as a value of `--columns`. May be empty.
    pub jmeter_defaults: Option<String>,
    /// The positions of the labels that [`RunTable::pooled`] drops.
    pub(crate) weakest_guesses: Vec<usize>,
    /// The positions of the columns that vary and are not labels, the most likely setting first.
    pub pooled: Vec<usize>,
    /// The position of a label that may name metrics, of which only some are latencies.
    pub doubtful_label: Option<usize>,
    /// Last lines that were read, although their latency may be cut off.
    pub unterminated: Vec<Line>,
}

impl Requests {
    /// Whether some configuration has a throughput, or a reason why its times give none.
    pub fn has_times(&self) -> bool {
        self.throughputs.iter().any(Option::is_some)
    }
}

/// The requests of one configuration.
struct Group {
    counts: RowCounts,
    /// The requests whose latency cells are all empty.
    blank: usize,
    /// One for each latency column.
    latencies: Vec<LatencyCells>,
}

/// The cells of one latency column in one group.
#[derive(Clone, Default)]
struct LatencyCells {
    values_ms: Vec<f64>,
    /// The cells with a mark such as `-1` or `timeout`.
    marks: usize,
}

impl Group {
    fn take_latencies(&mut self, nth: usize) -> Latencies {
        let LatencyCells { values_ms, marks } = take(&mut self.latencies[nth]);
        // A blank request belongs to this column only if all other requests do. Otherwise it may
        // be a write, and this the column of the reads.
        let covers_all = values_ms.len() + marks + self.blank == self.counts.requests;
        let is_in_use = values_ms.len() + marks > 0 || self.latencies.len() == 1;
        let failed = if covers_all && is_in_use {
            marks + self.blank
        } else {
            marks
        };
        Latencies::new(values_ms, failed)
    }
}

/// The state of the second pass.
struct Grouping {
    /// The output columns, with one row for each group.
    columns: Vec<Column>,
    /// Whether a column has the same value in all requests of a group.
    is_constant_in_group: Vec<bool>,
    /// The positions of the settings.
    setting_positions: Vec<usize>,
    /// The positions of the latencies.
    latency_positions: Vec<usize>,
    /// The decimal mark of each column in the current file.
    decimal_marks: Vec<DecimalMark>,
    groups: Vec<Group>,
    group_by_key: FxHashMap<Vec<u8>, usize>,
    /// The labels of the current row. The buffer is reused.
    key: Vec<u8>,
    stored_latencies: usize,
    starts: Option<Starts>,
}

pub(crate) fn read(
    sources: &[Source<'_>],
    columns: &[Column],
    choices: &Choices,
) -> Result<RunTable, Refusal> {
    let mut survey = Survey::read(sources, columns, choices, None)?;
    if let Some(rows) = MetricRows::find(&survey.cells.columns, choices) {
        let metric = rows
            .selected(choices)
            .ok_or_else(|| rows.refusal(sources, choices))?;
        survey = Survey::read(sources, columns, choices, Some(metric))?;
    }
    meanings::assign(&mut survey.cells, choices)?;
    let mut columns = take(&mut survey.cells.columns);
    if let Some(metric) = &survey.metric {
        columns[metric.position].meaning = Meaning::Label;
    }
    let outcomes = outcome_columns::find(&columns, &survey.tallies, choices);
    let jmeter_defaults = choices
        .is_for_jmeter
        .then(|| jmeter::assign_labels(&mut columns, &survey.tallies, choices));
    let pooled = request_labels::find(&mut columns, &survey.tallies, &outcomes, choices);
    let doubtful_label = match survey.metric {
        Some(_) => None,
        None => find_doubtful_label(&columns),
    };

    let starts = Starts::find(&mut columns, sources, &survey, choices)?;
    let mut grouping = Grouping::new(columns, starts)?;
    for (source, file) in zip(sources, &survey.files) {
        grouping.choose_decimal_marks(source, &file.evidence);
        source.for_each_row_again(&survey.cells.skipped, |row, line| {
            if line.number <= file.last_line && survey.is_selected(row) {
                grouping.add(row, line)?;
            }
            Ok(())
        })?;
        if let Some(starts) = &mut grouping.starts {
            starts.end_file();
        }
    }
    let (times, time_error) = match grouping.starts.take().map(|starts| starts.times) {
        Some(Ok(times)) => (Some(times), None),
        Some(Err(refusal)) => (None, Some(Arc::new(refusal.into()))),
        None => (None, None),
    };
    let mut rows: Vec<RowCounts> = grouping.groups.iter().map(|group| group.counts).collect();
    let mut columns = grouping.reduce()?;
    let (failures, conflicts) =
        failures::decide(&mut columns, &mut rows, &outcomes, &survey.tallies, sources);
    let threads = columns.iter().find(|column| {
        choices.is_for_jmeter
            && jmeter::is_thread_count(&column.name)
            && column.splits_all_outcomes()
    });
    let threads = threads.map(|column| &column.texts[..]);
    let reduced = ReducedLog {
        columns: &columns,
        rows: &rows,
        meter: times.as_ref().map(|times| Meter::new(times, threads)),
        has_outcome: !outcomes.is_empty(),
    };
    let samplers = columns
        .iter()
        .position(|column| choices.is_for_jmeter && jmeter::is_sampler(&column.name));
    let requests = Requests {
        throughputs: reduced.throughputs(),
        aggregates: reduced.aggregates(samplers),
        time_error,
        rows,
        failures,
        conflicts,
        jmeter_defaults,
        weakest_guesses: pooling::weakest_guesses(&columns, &survey.tallies),
        pooled,
        doubtful_label,
        unterminated: survey.unterminated,
    };
    let mut log = RunTable::new(columns, survey.cells.skipped, Some(requests))?;
    pooling::check_hidden_tails(&mut log, &survey.tallies, choices)?;
    Ok(log)
}

impl Grouping {
    fn new(mut columns: Vec<Column>, starts: Option<Starts>) -> Result<Grouping, Refusal> {
        let latency_positions = positions(&columns, |column| column.meaning.is_latency());
        if latency_positions.is_empty() {
            return Err(Refusal::NoRequestLatency(meanings::list_names(&columns)));
        }
        let mut is_constant_in_group = Vec::new();
        for column in &mut columns {
            is_constant_in_group.push(column.meaning.is_setting() || !column.varies());
            column.texts.clear();
            column.lines.clear();
        }
        Ok(Grouping {
            setting_positions: positions(&columns, |column| column.meaning.is_setting()),
            starts,
            columns,
            is_constant_in_group,
            latency_positions,
            decimal_marks: Vec::new(),
            groups: Vec::new(),
            group_by_key: FxHashMap::default(),
            key: Vec::new(),
            stored_latencies: 0,
        })
    }

    fn choose_decimal_marks(&mut self, source: &Source<'_>, evidence: &[MarkEvidence]) {
        let in_latencies = self.latency_positions.iter().map(|at| evidence[*at]);
        let in_latencies = in_latencies.fold(MarkEvidence::default(), MarkEvidence::merge);
        self.decimal_marks = evidence
            .iter()
            .map(|in_column| in_column.decide(in_latencies, source))
            .collect();
        for &at in &self.setting_positions {
            self.decimal_marks[at] = self.decimal_marks[at].or(source.default_mark());
        }
    }

    fn add(&mut self, row: &Row<'_>, line: &Line) -> Result<(), Refusal> {
        let group_index = self.find_group(row, line)?;
        let group = &mut self.groups[group_index];
        let mut has_latency = false;
        let mut has_mark = false;
        let mut longest_ms: f64 = 0.0;
        for (&at, latencies) in zip(&self.latency_positions, &mut group.latencies) {
            match self.columns[at].request_latency(row.cell(at), line, self.decimal_marks[at])? {
                Some(latency) => {
                    latencies.values_ms.push(latency);
                    self.stored_latencies += 1;
                    has_latency = true;
                    longest_ms = longest_ms.max(latency);
                }
                // A read may leave the column of the writes empty.
                None if is_missing(row.cell(at)) => {}
                None => {
                    latencies.marks += 1;
                    has_mark = true;
                }
            }
        }
        group.counts.requests += 1;
        group.blank += usize::from(!has_mark && !has_latency);
        group.counts.without_latency += usize::from(has_mark || !has_latency);
        if self.stored_latencies > MAX_LATENCIES {
            return Err(Refusal::TooManyLatencies(MAX_LATENCIES));
        }
        match &mut self.starts {
            Some(starts) => starts.add(group_index, row, longest_ms, line),
            None => Ok(()),
        }
    }

    /// Returns the position of a row's group, and adds the group if it is new.
    fn find_group(&mut self, row: &Row<'_>, line: &Line) -> Result<usize, Refusal> {
        self.key.clear();
        for &at in &self.setting_positions {
            let label = self.columns[at].normalized_text(row.cell(at), self.decimal_marks[at]);
            self.key.extend_from_slice(label.as_bytes());
            self.key.push(END_OF_LABEL);
        }
        if let Some(group_index) = self.group_by_key.get(&self.key) {
            return Ok(*group_index);
        }
        let group_index = self.groups.len();
        if group_index == MAX_CONFIGURATIONS {
            let names = self
                .setting_positions
                .iter()
                .map(|at| self.columns[*at].name.clone());
            return Err(Refusal::TooManyGroups(MAX_CONFIGURATIONS, names.collect()));
        }
        self.group_by_key.insert(self.key.clone(), group_index);
        self.groups.push(Group {
            counts: RowCounts::default(),
            blank: 0,
            latencies: vec![LatencyCells::default(); self.latency_positions.len()],
        });
        let mut line = line.clone();
        for (at, column) in self.columns.iter_mut().enumerate() {
            line.decimal = self.decimal_marks[at];
            column.push(
                if self.is_constant_in_group[at] {
                    row.cell(at)
                } else {
                    ""
                },
                &line,
            );
        }
        Ok(group_index)
    }

    /// Replaces each latency column by its mean, and appends columns with its percentiles.
    fn reduce(mut self) -> Result<Vec<Column>, Refusal> {
        for column in &mut self.columns {
            if !column.meaning.is_latency() {
                column.parse()?;
            }
        }
        for (nth, &at) in self.latency_positions.iter().enumerate() {
            let sorted: Vec<Arc<Latencies>> = self
                .groups
                .iter_mut()
                .map(|group| Arc::new(group.take_latencies(nth)))
                .collect();
            let original = self.columns[at].clone();
            let computed = |meaning| Column {
                meaning,
                basis: Basis::Computed,
                numbers: sorted
                    .iter()
                    .map(|group| statistic(&[group], meaning))
                    .collect(),
                ..original.clone()
            };
            self.columns
                .extend(PERCENTILES.map(|(meaning, _)| computed(meaning)));
            self.columns[at] = computed(Meaning::Mean);
            self.columns[at].latencies = sorted;
        }
        Ok(self.columns)
    }
}
