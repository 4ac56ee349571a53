//! Sorts the requests of a log into configurations, and keeps only their latencies, with 8 bytes for each.

use std::iter::zip;
use std::mem::take;
use std::sync::Arc;

use rayon::prelude::*;
use telegraft_formats::csv_reader::number::DecimalMark;

use crate::columns::column::{Basis, Column, positions};
use crate::columns::latencies::{Latencies, PERCENTILES, statistic};
use crate::error::Refusal;
use crate::line::Line;
use crate::logs::failures::RowCounts;
use crate::logs::group_keys::GroupKeys;
use crate::logs::notes::{Notes, SortedRequest};
use crate::logs::starts::{Starts, Times};
use crate::logs::survey::Survey;
use crate::meanings;
use crate::names::words::{Meaning, Unit, is_missing};
use crate::text::decimal::MarkEvidence;
use crate::text::files::Source;
use crate::text::passes::{self, Stage};
use crate::text::rows::{Row, Skipped};

/// The most latencies. All stay in memory.
pub(crate) const MAX_LATENCIES: usize = 50_000_000;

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

/// How the columns are read, and the requests so far.
pub(crate) struct Grouping {
    /// Each column holds only its distinct values, from the survey.
    columns: Vec<Column>,
    /// For each file, the decimal mark of each column.
    marks_by_file: Vec<Vec<DecimalMark>>,
    keys: GroupKeys,
    groups: Groups,
    starts: Option<Starts>,
}

/// The stage that adds the latencies of each row to its group.
struct Groups {
    latency_positions: Vec<usize>,
    groups: Vec<Group>,
    stored_latencies: usize,
}

/// All that the groups depend on in one column of one file.
#[derive(PartialEq)]
enum Usage {
    Unused,
    Label { is_flag: bool },
    Count(DecimalMark),
    Latency(Option<Unit>, DecimalMark),
}

/// A log with one row for each group.
pub(crate) struct Reduced {
    /// Each latency column has its means, and its percentiles are appended.
    pub(crate) columns: Vec<Column>,
    pub(crate) rows: Vec<RowCounts>,
    /// `None` if no column has times.
    pub(crate) times: Option<Result<Times, Refusal>>,
}

impl Usage {
    /// `varies` says whether the column has several values in the whole log.
    fn of(column: &Column, mark: DecimalMark, varies: bool) -> Usage {
        match column.meaning {
            Meaning::Replicas | Meaning::Clients => Usage::Count(mark),
            other if other.is_latency() => Usage::Latency(column.unit, mark),
            other if other.is_setting() && varies => Usage::Label {
                is_flag: column.is_flag,
            },
            _ => Usage::Unused,
        }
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
    /// Each column holds only its distinct values, from the survey.
    pub(crate) fn new(
        sources: &[Source<'_>],
        survey: &Survey,
        columns: Vec<Column>,
        starts: Option<Starts>,
    ) -> Result<Grouping, Refusal> {
        let latency_positions = positions(&columns, |column| column.meaning.is_latency());
        if latency_positions.is_empty() {
            return Err(Refusal::NoRequestLatency(
                meanings::list_names(&columns),
                meanings::last_measurement(&columns),
            ));
        }
        Ok(Grouping {
            marks_by_file: zip(sources, &survey.files)
                .map(|(source, file)| decimal_marks(&columns, source, &file.evidence))
                .collect(),
            keys: GroupKeys::new(&columns),
            columns,
            groups: Groups {
                latency_positions,
                groups: Vec::new(),
                stored_latencies: 0,
            },
            starts,
        })
    }

    pub(crate) fn label_positions(&self) -> Vec<usize> {
        self.keys.setting_positions.clone()
    }

    /// Returns the stages that add the requests of a block.
    pub(crate) fn stages(&mut self) -> Vec<Stage<'_, Notes>> {
        let columns = &self.columns[..];
        let marks_by_file = &self.marks_by_file;
        let find_groups: Stage<'_, Notes> = Box::new(|rows, notes| {
            let marks = &marks_by_file[rows.source.header_line.source];
            self.keys.add(rows, notes, columns, marks)
        });
        let add_latencies: Stage<'_, Notes> = Box::new(|rows, notes| {
            let marks = &marks_by_file[rows.source.header_line.source];
            let mut requests = notes.requests.iter_mut();
            rows.visit(|row, line| {
                let request = requests.next().expect("each row has one");
                self.groups.add(request, row, line, columns, marks)
            })
        });
        let mut stages = vec![find_groups, add_latencies];
        if let Some(starts) = &mut self.starts {
            stages.push(Box::new(|rows, notes| starts.add(rows, &notes.requests)));
        }
        stages
    }

    /// Adds all requests. It takes those of the `guess` if that has read the columns in the same way, and otherwise reads the files again.
    pub(crate) fn fill(
        &mut self,
        guess: Option<Grouping>,
        sources: &[Source<'_>],
        survey: &Survey,
    ) -> Result<(), Refusal> {
        if let Some(guess) = guess.filter(|guess| self.agrees_with(guess)) {
            self.keys = guess.keys;
            self.groups = guess.groups;
            self.starts = guess.starts;
            return Ok(());
        }
        sources.iter().for_each(|source| source.announce_passes(1));
        let mut stages = self.stages();
        let select: Stage<'_, _> = Box::new(|rows, _| {
            survey.select_again(rows);
            Ok(())
        });
        stages.insert(0, select);
        let skip = |source: &Source<'_>| survey.cells.skipped.skip_again(source);
        passes::read(sources, skip, &mut Skipped::default(), stages)?;
        // The files may have been emptied since the survey.
        if self.keys.first_requests.is_empty() {
            return Err(Refusal::NoRows);
        }
        Ok(())
    }

    fn agrees_with(&self, guess: &Grouping) -> bool {
        let agrees_in_file = |(marks, guessed_marks): (&Vec<_>, &Vec<_>)| {
            self.columns.iter().enumerate().all(|(at, column)| {
                let varies = column.varies();
                Usage::of(column, marks[at], varies)
                    == Usage::of(&guess.columns[at], guessed_marks[at], varies)
            })
        };
        let [times, guessed_times] =
            [self, guess].map(|grouping| grouping.starts.as_ref().map(|starts| &starts.columns));
        times == guessed_times && zip(&self.marks_by_file, &guess.marks_by_file).all(agrees_in_file)
    }

    pub(crate) fn reduce(self) -> Result<Reduced, Refusal> {
        let mut columns = self.columns;
        for (at, column) in columns.iter_mut().enumerate() {
            let is_constant_in_group = column.is_constant_in_group();
            column.texts.clear();
            column.lines.clear();
            for first in &self.keys.first_requests {
                let text = if is_constant_in_group {
                    &first.cells[at]
                } else {
                    ""
                };
                let line = Line {
                    decimal: self.marks_by_file[first.line.source][at],
                    ..first.line.clone()
                };
                column.push(text, &line);
            }
            if !column.meaning.is_latency() {
                column.parse()?;
            }
        }
        let rows = self
            .groups
            .groups
            .iter()
            .map(|group| group.counts)
            .collect();
        self.groups.add_statistics(&mut columns);
        Ok(Reduced {
            columns,
            rows,
            times: self.starts.map(|starts| starts.times),
        })
    }
}

impl Groups {
    #[inline]
    fn add(
        &mut self,
        request: &mut SortedRequest,
        row: &Row<'_>,
        line: &Line,
        columns: &[Column],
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
            match columns[at].request_latency(cell, line, marks[at])? {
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
    fn add_statistics(mut self, columns: &mut Vec<Column>) {
        for (nth, &at) in self.latency_positions.iter().enumerate() {
            let sorted: Vec<Arc<Latencies>> = self
                .groups
                .par_iter_mut()
                .map(|group| Arc::new(group.take_latencies(nth)))
                .collect();
            let original = columns[at].clone();
            let computed = |meaning| Column {
                meaning,
                basis: Basis::Computed,
                numbers: sorted
                    .iter()
                    .map(|group| statistic(&[group], meaning))
                    .collect(),
                ..original.clone()
            };
            columns.extend(PERCENTILES.map(|(meaning, _)| computed(meaning)));
            columns[at] = computed(Meaning::Mean);
            columns[at].latencies = sorted;
        }
    }
}
