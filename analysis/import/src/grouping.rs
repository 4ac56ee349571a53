//! The second pass over a request log. It sorts the requests into configurations, and keeps only
//! their latencies, with 8 bytes for each.

use std::iter::zip;
use std::mem::take;
use std::sync::Arc;

use rayon::prelude::*;
use rustc_hash::FxHashMap;
use telegraft_formats::csv_reader::number::DecimalMark;
use telegraft_formats::progress::Progress;

use crate::column::{Basis, Column, positions};
use crate::decimal::MarkEvidence;
use crate::error::Refusal;
use crate::failures::RowCounts;
use crate::files::{Line, Source};
use crate::latencies::{Latencies, PERCENTILES, statistic};
use crate::names::{Meaning, is_missing};
use crate::passes::{self, Collector};
use crate::rows::{Row, Skip};
use crate::starts::{StartBatch, StartColumns, Starts};
use crate::survey::Survey;
use crate::{MAX_CONFIGURATIONS, meanings};

/// The most latencies. All stay in memory.
pub(crate) const MAX_LATENCIES: usize = 50_000_000;

/// Ends each label in the key of a configuration. UTF-8 never has this byte.
const END_OF_LABEL: u8 = 0xff;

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

/// Collects the rows of the second pass.
struct Sorter<'s> {
    survey: &'s Survey,
    /// The columns, without cells.
    columns: Vec<Column>,
    /// Whether a column has the same value in all requests of a group.
    is_constant_in_group: Vec<bool>,
    setting_positions: Vec<usize>,
    latency_positions: Vec<usize>,
    /// The decimal mark of each column in each file.
    decimal_marks: Vec<Vec<DecimalMark>>,
    starts: Option<StartColumns>,
}

/// The requests that a thread has read since its last merge.
#[derive(Default)]
struct Batch {
    /// The labels of the current row. The buffer is reused.
    key: Vec<u8>,
    /// The groups that this thread has seen, in order.
    groups: Vec<SeenGroup>,
    /// The index of each key in `groups`.
    indexes: FxHashMap<Vec<u8>, usize>,
    /// The index of each request's group, and the number of its line.
    requests: Vec<(usize, u64)>,
    /// One for each latency column of each request.
    latencies: Vec<LatencyCell>,
    starts: StartBatch,
}

struct SeenGroup {
    key: Vec<u8>,
    /// The cells of its first request, where they are constant in the group.
    cells: Vec<String>,
    first_line: Line,
    /// Its position in the [`Grouping`], once it is merged.
    position: Option<usize>,
}

#[derive(Clone, Copy)]
enum LatencyCell {
    Ms(f64),
    /// A read may leave the column of the writes empty.
    Missing,
    /// A mark such as `-1` or `timeout`.
    Mark,
}

/// The result of the second pass.
pub(crate) struct Grouping {
    /// The output columns, with one row for each group.
    columns: Vec<Column>,
    latency_positions: Vec<usize>,
    groups: Vec<Group>,
    group_by_key: FxHashMap<Vec<u8>, usize>,
    stored_latencies: usize,
    pub(crate) starts: Option<Starts>,
}

impl Sorter<'_> {
    fn decimal_marks(&self, source: &Source<'_>, evidence: &[MarkEvidence]) -> Vec<DecimalMark> {
        let in_latencies = self.latency_positions.iter().map(|at| evidence[*at]);
        let in_latencies = in_latencies.fold(MarkEvidence::default(), MarkEvidence::merge);
        let mut marks: Vec<DecimalMark> = evidence
            .iter()
            .map(|in_column| in_column.decide(in_latencies, source))
            .collect();
        for &at in &self.setting_positions {
            marks[at] = marks[at].or(source.default_mark());
        }
        marks
    }

    /// Returns the index of a row's group in the batch, and adds the group if it is new.
    #[inline]
    fn find_group(&self, batch: &mut Batch, row: &Row<'_>, line: &Line) -> Result<usize, Refusal> {
        let marks = &self.decimal_marks[line.source];
        batch.key.clear();
        for &at in &self.setting_positions {
            let label = self.columns[at].normalized_text(row.cell(at), marks[at]);
            batch.key.extend_from_slice(label.as_bytes());
            batch.key.push(END_OF_LABEL);
        }
        if let Some(index) = batch.indexes.get(&batch.key) {
            return Ok(*index);
        }
        let index = batch.groups.len();
        self.check_group_count(index)?;
        let cell = |(at, is_constant): (usize, &bool)| if *is_constant { row.cell(at) } else { "" };
        let cells = self.is_constant_in_group.iter().enumerate().map(cell);
        batch.indexes.insert(batch.key.clone(), index);
        batch.groups.push(SeenGroup {
            key: batch.key.clone(),
            cells: cells.map(str::to_owned).collect(),
            first_line: line.clone(),
            position: None,
        });
        Ok(index)
    }

    /// Refuses a further group after this many.
    fn check_group_count(&self, groups: usize) -> Result<(), Refusal> {
        if groups < MAX_CONFIGURATIONS {
            return Ok(());
        }
        let names = self
            .setting_positions
            .iter()
            .map(|at| self.columns[*at].name.clone());
        Err(Refusal::TooManyGroups(MAX_CONFIGURATIONS, names.collect()))
    }
}

impl Collector for Sorter<'_> {
    type Batch = Batch;

    fn new_batch(&self) -> Batch {
        Batch::default()
    }

    fn skip(&self, source: &Source<'_>) -> Skip {
        self.survey.cells.skipped.skip_again(source)
    }

    #[inline]
    fn add(&self, batch: &mut Batch, row: &Row<'_>, line: &Line) -> Result<(), Refusal> {
        if line.number > self.survey.files[line.source].last_line || !self.survey.selection.has(row)
        {
            return Ok(());
        }
        let group = self.find_group(batch, row, line)?;
        let marks = &self.decimal_marks[line.source];
        let mut longest_ms: f64 = 0.0;
        for &at in &self.latency_positions {
            let cell = row.cell(at);
            batch.latencies.push(
                match self.columns[at].request_latency(cell, line, marks[at])? {
                    Some(ms) => {
                        longest_ms = longest_ms.max(ms);
                        LatencyCell::Ms(ms)
                    }
                    None if is_missing(cell) => LatencyCell::Missing,
                    None => LatencyCell::Mark,
                },
            );
        }
        batch.requests.push((group, line.number));
        if let Some(starts) = &self.starts {
            batch.starts.add(starts, row, longest_ms);
        }
        Ok(())
    }
}

impl Grouping {
    /// Each column holds only its distinct values, from the first pass.
    pub(crate) fn read(
        sources: &[Source<'_>],
        survey: &Survey,
        mut columns: Vec<Column>,
        starts: Option<Starts>,
        progress: &Progress,
    ) -> Result<Grouping, Refusal> {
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
        let mut sorter = Sorter {
            survey,
            columns: columns.clone(),
            is_constant_in_group,
            setting_positions: positions(&columns, |column| column.meaning.is_setting()),
            latency_positions: latency_positions.clone(),
            decimal_marks: Vec::new(),
            starts: starts.as_ref().map(|starts| starts.columns.clone()),
        };
        sorter.decimal_marks = zip(sources, &survey.files)
            .map(|(source, file)| sorter.decimal_marks(source, &file.evidence))
            .collect();
        let mut grouping = Grouping {
            columns,
            latency_positions,
            groups: Vec::new(),
            group_by_key: FxHashMap::default(),
            stored_latencies: 0,
            starts,
        };
        passes::read(sources, progress, &sorter, |batch, source, ends_file| {
            grouping.merge(batch, source, &sorter)?;
            if ends_file && let Some(starts) = &mut grouping.starts {
                starts.end_file();
            }
            Ok(())
        })?;
        Ok(grouping)
    }

    /// Returns the requests and failures of each group.
    pub(crate) fn counts(&self) -> Vec<RowCounts> {
        self.groups.iter().map(|group| group.counts).collect()
    }

    fn merge(
        &mut self,
        batch: &mut Batch,
        source: &Source<'_>,
        sorter: &Sorter<'_>,
    ) -> Result<(), Refusal> {
        let mut line = source.header_line.clone();
        let latencies = batch.latencies.chunks(self.latency_positions.len());
        for (nth, (&(index, number), cells)) in zip(&batch.requests, latencies).enumerate() {
            let position = self.position_of(&mut batch.groups[index], sorter)?;
            self.add_latencies(position, cells)?;
            if let Some(starts) = &mut self.starts {
                line.number = number;
                starts.add(position, &batch.starts, nth, &line)?;
            }
        }
        // The group of a row with a bad latency counts too.
        if let Some(seen) = batch.groups.last_mut() {
            self.position_of(seen, sorter)?;
        }
        batch.requests.clear();
        batch.latencies.clear();
        batch.starts.clear(self.starts.as_ref());
        Ok(())
    }

    #[inline]
    fn add_latencies(&mut self, position: usize, cells: &[LatencyCell]) -> Result<(), Refusal> {
        let group = &mut self.groups[position];
        let mut has_latency = false;
        let mut has_mark = false;
        for (cell, latencies) in zip(cells, &mut group.latencies) {
            match *cell {
                LatencyCell::Ms(ms) => {
                    latencies.values_ms.push(ms);
                    self.stored_latencies += 1;
                    has_latency = true;
                }
                LatencyCell::Missing => {}
                LatencyCell::Mark => {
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
        Ok(())
    }

    #[inline]
    fn position_of(&mut self, seen: &mut SeenGroup, sorter: &Sorter<'_>) -> Result<usize, Refusal> {
        match seen.position {
            Some(position) => Ok(position),
            None => {
                let position = self.find_or_add(seen, sorter)?;
                seen.cells = Vec::new();
                Ok(*seen.position.insert(position))
            }
        }
    }

    fn find_or_add(&mut self, seen: &SeenGroup, sorter: &Sorter<'_>) -> Result<usize, Refusal> {
        if let Some(position) = self.group_by_key.get(&seen.key) {
            return Ok(*position);
        }
        let position = self.groups.len();
        sorter.check_group_count(position)?;
        self.group_by_key.insert(seen.key.clone(), position);
        self.groups.push(Group {
            counts: RowCounts::default(),
            blank: 0,
            latencies: vec![LatencyCells::default(); self.latency_positions.len()],
        });
        let mut line = seen.first_line.clone();
        let marks = &sorter.decimal_marks[line.source];
        for (column, (cell, mark)) in zip(&mut self.columns, zip(&seen.cells, marks)) {
            line.decimal = *mark;
            column.push(cell, &line);
        }
        Ok(position)
    }

    /// Replaces each latency column by its mean, and appends columns with its percentiles.
    pub(crate) fn reduce(mut self) -> Result<Vec<Column>, Refusal> {
        for column in &mut self.columns {
            if !column.meaning.is_latency() {
                column.parse()?;
            }
        }
        for (nth, &at) in self.latency_positions.iter().enumerate() {
            let sorted: Vec<Arc<Latencies>> = self
                .groups
                .par_iter_mut()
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
