//! The second pass over a request log. It sorts the requests into configurations, and keeps only
//! their latencies, with 8 bytes for each.

use std::iter::zip;
use std::mem::take;
use std::sync::Arc;

use rayon::prelude::*;
use rustc_hash::FxHashMap;
use telegraft_formats::csv_reader::number::DecimalMark;

use crate::columns::column::{Basis, Column, positions};
use crate::columns::latencies::{Latencies, PERCENTILES, statistic};
use crate::error::Refusal;
use crate::line::Line;
use crate::logs::failures::RowCounts;
use crate::logs::starts::Starts;
use crate::logs::survey::Survey;
use crate::names::words::{Meaning, is_missing};
use crate::text::decimal::MarkEvidence;
use crate::text::files::Source;
use crate::text::passes::{self, Stage};
use crate::text::rows::{Row, Rows, Skipped};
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

/// What the earlier stages have found out about a row.
pub(crate) struct SortedRequest {
    /// The position of its group.
    pub(crate) group: usize,
    /// The longest of its latencies.
    pub(crate) latency_ms: f64,
}

/// The stage that finds the group of each row.
struct Labels {
    /// The output columns, with one row for each group.
    columns: Vec<Column>,
    /// Whether a column has the same value in all requests of a group.
    is_constant_in_group: Vec<bool>,
    setting_positions: Vec<usize>,
    group_by_key: FxHashMap<Vec<u8>, usize>,
    /// The labels of the current row. The buffer is reused.
    key: Vec<u8>,
}

/// The stage that adds the latencies of each row to its group, and the result of the pass.
pub(crate) struct Grouping {
    columns: Vec<Column>,
    latency_positions: Vec<usize>,
    groups: Vec<Group>,
    stored_latencies: usize,
}

impl Labels {
    /// Returns the position of a row's group, and adds the group if it is new. `marks` has the decimal mark of each column.
    #[inline]
    fn find_group(
        &mut self,
        row: &Row<'_>,
        line: &Line,
        marks: &[DecimalMark],
    ) -> Result<usize, Refusal> {
        // The key is never empty, because `memcmp` is slow on an empty `Vec` (see `ValueCounts`).
        self.key.clear();
        self.key.push(END_OF_LABEL);
        for &at in &self.setting_positions {
            let label = self.columns[at].normalized_text(row.cell(at), marks[at]);
            self.key.extend_from_slice(label.as_bytes());
            self.key.push(END_OF_LABEL);
        }
        if let Some(group) = self.group_by_key.get(&self.key) {
            return Ok(*group);
        }
        let group = self.group_by_key.len();
        if group == MAX_CONFIGURATIONS {
            let names = self
                .setting_positions
                .iter()
                .map(|at| self.columns[*at].name.clone());
            return Err(Refusal::TooManyGroups(MAX_CONFIGURATIONS, names.collect()));
        }
        self.group_by_key.insert(self.key.clone(), group);
        let mut line = line.clone();
        for (at, column) in self.columns.iter_mut().enumerate() {
            line.decimal = marks[at];
            let text = if self.is_constant_in_group[at] {
                row.cell(at)
            } else {
                ""
            };
            column.push(text, &line);
        }
        Ok(group)
    }
}

/// Returns the decimal mark of each column in one file.
fn decimal_marks(
    columns: &[Column],
    source: &Source<'_>,
    evidence: &[MarkEvidence],
) -> Vec<DecimalMark> {
    let of_latencies = zip(columns, evidence).filter(|(column, _)| column.meaning.is_latency());
    let in_latencies =
        of_latencies.fold(MarkEvidence::default(), |all, (_, more)| all.merge(*more));
    let mark = |(column, in_column): (&Column, &MarkEvidence)| {
        let default = source
            .default_mark()
            .filter(|_| column.meaning.is_setting());
        in_column.decide(in_latencies, source).or(default)
    };
    zip(columns, evidence).map(mark).collect()
}

impl Grouping {
    /// Each column holds only its distinct values, from the first pass.
    pub(crate) fn read(
        sources: &[Source<'_>],
        survey: &Survey,
        mut columns: Vec<Column>,
        mut starts: Option<&mut Starts>,
    ) -> Result<Grouping, Refusal> {
        let latency_positions = positions(&columns, |column| column.meaning.is_latency());
        if latency_positions.is_empty() {
            return Err(Refusal::NoRequestLatency(
                meanings::list_names(&columns),
                meanings::last_measurement(&columns),
            ));
        }
        let mut is_constant_in_group = Vec::new();
        for column in &mut columns {
            is_constant_in_group.push(column.meaning.is_setting() || !column.varies());
            column.texts.clear();
            column.lines.clear();
        }
        let marks_by_file: Vec<_> = zip(sources, &survey.files)
            .map(|(source, file)| decimal_marks(&columns, source, &file.evidence))
            .collect();
        let mut labels = Labels {
            columns: columns.clone(),
            is_constant_in_group,
            setting_positions: positions(&columns, |column| column.meaning.is_setting()),
            group_by_key: FxHashMap::default(),
            key: Vec::new(),
        };
        let mut grouping = Grouping {
            columns,
            latency_positions,
            groups: Vec::new(),
            stored_latencies: 0,
        };
        let mut find_groups = |rows: &mut Rows<'_>, requests: &mut Vec<SortedRequest>| {
            let file = rows.source.header_line.source;
            let surveyed = rows
                .block
                .records()
                .rposition(|record| record.line() <= survey.files[file].last_line);
            rows.block.truncate(surveyed.map_or(0, |last| last + 1));
            survey.selection.apply(rows);
            requests.clear();
            rows.visit(|row, line| {
                let group = labels.find_group(row, line, &marks_by_file[file])?;
                requests.push(SortedRequest {
                    group,
                    latency_ms: 0.0,
                });
                Ok(())
            })
        };
        let mut add_latencies = |rows: &mut Rows<'_>, requests: &mut Vec<SortedRequest>| {
            let marks = &marks_by_file[rows.source.header_line.source];
            let mut requests = requests.iter_mut();
            rows.visit(|row, line| {
                grouping.add(requests.next().expect("each row has one"), row, line, marks)
            })
        };
        let mut add_times = |rows: &mut Rows<'_>, requests: &mut Vec<SortedRequest>| {
            starts
                .as_mut()
                .map_or(Ok(()), |starts| starts.add(rows, requests))
        };
        let skip = |source: &Source<'_>| survey.cells.skipped.skip_again(source);
        let stages: &mut [Stage<'_, _>] =
            &mut [&mut find_groups, &mut add_latencies, &mut add_times];
        passes::read(sources, skip, &mut Skipped::default(), stages)?;
        // The files may have been emptied since the first pass.
        if grouping.groups.is_empty() {
            return Err(Refusal::NoRows);
        }
        grouping.columns = labels.columns;
        Ok(grouping)
    }

    /// Returns the requests and failures of each group.
    pub(crate) fn counts(&self) -> Vec<RowCounts> {
        self.groups.iter().map(|group| group.counts).collect()
    }

    #[inline]
    fn add(
        &mut self,
        request: &mut SortedRequest,
        row: &Row<'_>,
        line: &Line,
        marks: &[DecimalMark],
    ) -> Result<(), Refusal> {
        while self.groups.len() <= request.group {
            self.groups.push(Group {
                counts: RowCounts::default(),
                blank: 0,
                latencies: vec![LatencyCells::default(); self.latency_positions.len()],
            });
        }
        let group = &mut self.groups[request.group];
        let mut has_latency = false;
        let mut has_mark = false;
        for (&at, latencies) in zip(&self.latency_positions, &mut group.latencies) {
            let cell = row.cell(at);
            match self.columns[at].request_latency(cell, line, marks[at])? {
                Some(ms) => {
                    latencies.values_ms.push(ms);
                    self.stored_latencies += 1;
                    has_latency = true;
                    request.latency_ms = request.latency_ms.max(ms);
                }
                // A read may leave the column of the writes empty.
                None if is_missing(cell) => {}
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
        Ok(())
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
