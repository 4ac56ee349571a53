//! Takes the start, the end and the trial of each request from the rows of a log.

use std::hash::Hasher;

use rustc_hash::FxHasher;
use telegraft_formats::csv_reader::number::real;
use telegraft_formats::workload::trace::start_times::StartTimes;

use crate::MAX_CONFIGURATIONS;
use crate::columns::column::{Basis, Column};
use crate::error::Refusal;
use crate::line::Line;
use crate::logs::notes::SortedRequest;
use crate::logs::span::Span;
use crate::logs::stamps::{self, Stamp};
use crate::logs::survey::Survey;
use crate::logs::timeline::{Request, Timeline};
use crate::names::choices::Choices;
use crate::names::jmeter_names;
use crate::names::words::{Meaning, Unit};
use crate::text::files::Source;
use crate::text::rows::{Row, Rows};

/// Names of trials that often count requests instead.
const COUNTERS: &str = "iteration sample attempt try";

/// The columns from which the times are taken, and how they are read.
#[derive(PartialEq)]
pub(crate) struct TimeColumns {
    position: usize,
    name: String,
    stamp: Stamp,
    /// The position of JMeter's `elapsed`, if the user has chosen another latency.
    elapsed_position: Option<usize>,
    trial_positions: Vec<usize>,
    has_stated_trials: bool,
    /// If the user has not named the column, a bad time only costs the throughput.
    is_default: bool,
}

/// The stage that collects the time of each request.
pub(crate) struct Starts {
    pub(crate) columns: TimeColumns,
    reader: StartTimes,
    pub(crate) times: Result<Times, Refusal>,
}

pub(crate) struct Times {
    pub(crate) timeline: Timeline,
    /// The same times as ends, if it is only assumed that they are starts.
    pub(crate) as_ends: Option<Timeline>,
    pub(crate) other_unit: Option<OtherUnit>,
    /// Whether the user has chosen the column of trials, or it has that name.
    pub(crate) has_stated_trials: bool,
    pub(crate) stamp: Stamp,
}

/// The times in the unit of their header, if their size suggests another. A monotonic clock's
/// nanoseconds since the boot may look like Unix microseconds.
pub(crate) struct OtherUnit {
    pub(crate) guessed: Unit,
    pub(crate) named: Unit,
    /// The first time, which both readings share.
    origin_ns: u64,
    /// `None` if the times are too far apart in this unit.
    pub(crate) timeline: Option<Timeline>,
}

/// Whether a column names the trials of a file. It has this many requests for each value.
fn names_trials(column: &Column, counts: &[usize]) -> bool {
    let may_count_requests = column.words().has(COUNTERS)
        || counts.len() > MAX_CONFIGURATIONS
        || counts.iter().all(|count| *count == 1);
    column.meaning == Meaning::Trial
        && !column.is_from_path
        && (column.basis == Basis::Chosen || !may_count_requests)
}

fn states_trials(column: &Column) -> bool {
    column.meaning == Meaning::Trial
        && !column.is_from_path
        && (column.basis == Basis::Chosen || column.words().has("trial"))
}

impl Starts {
    /// Each column holds only its distinct values, from the survey.
    pub(crate) fn find(
        columns: &mut [Column],
        sources: &[Source<'_>],
        survey: &Survey,
        choices: &Choices,
    ) -> Result<Option<Starts>, Refusal> {
        let is_time = |column: &Column| column.meaning == Meaning::Time;
        let Some(position) = columns.iter().position(is_time) else {
            return Ok(None);
        };
        let stamp = stamps::find(position, columns, sources, survey, choices)?;
        columns[position].has_ends = stamp == Stamp::End;
        let column = &columns[position];
        let file_count = survey.files.len();
        let has_stated_trials = columns.iter().any(states_trials);
        let time_columns = TimeColumns {
            position,
            name: column.name.clone(),
            stamp,
            elapsed_position: columns.iter().position(|column| {
                choices.is_for_jmeter
                    && jmeter_names::is_elapsed(&column.name)
                    && !column.meaning.is_latency()
            }),
            trial_positions: (0..columns.len())
                .filter(|at| names_trials(&columns[*at], &survey.tallies[*at].counts))
                .collect(),
            has_stated_trials,
            is_default: choices.is_default(&column.name),
        };
        Ok(Some(Starts {
            columns: time_columns,
            reader: StartTimes::default(),
            times: Ok(Times {
                timeline: Timeline::new(file_count),
                as_ends: stamp.is_assumed().then(|| Timeline::new(file_count)),
                other_unit: OtherUnit::find(column, file_count),
                has_stated_trials,
                stamp,
            }),
        }))
    }

    /// Adds the rows of a block.
    pub(crate) fn add(
        &mut self,
        rows: &mut Rows<'_>,
        requests: &[SortedRequest],
    ) -> Result<(), Refusal> {
        let mut requests = requests.iter();
        let added = rows
            .visit(|row, line| self.add_row(requests.next().expect("each row has one"), row, line));
        if rows.block.is_last {
            self.end_file();
        }
        match added {
            Err(refusal) if self.columns.is_default => self.times = Err(refusal),
            other => other?,
        }
        Ok(())
    }

    #[inline]
    fn add_row(
        &mut self,
        sorted: &SortedRequest,
        row: &Row<'_>,
        line: &Line,
    ) -> Result<(), Refusal> {
        let trial = self.trial(row);
        let Ok(times) = &mut self.times else {
            return Ok(());
        };
        let elapsed_ms = self
            .columns
            .elapsed_position
            .and_then(|at| real(row.cell(at), None).ok());
        let latency_ns = (elapsed_ms.unwrap_or(sorted.latency_ms) * 1e6) as u64;
        let logged_ns = self
            .reader
            .read(row.cell(self.columns.position))
            .map_err(|error| Refusal::Start(line.clone(), self.columns.name.clone(), error))?;
        let request = |logged_ns| Request {
            row: sorted.group,
            trial,
            logged_ns,
            in_flight: in_flight(logged_ns, latency_ns, self.columns.stamp == Stamp::End),
        };
        if let Some(other) = &mut times.other_unit {
            other.add(request(other.convert(logged_ns)), line);
        }
        if let Some(as_ends) = &mut times.as_ends {
            let ended = Request {
                in_flight: in_flight(logged_ns, latency_ns, true),
                ..request(logged_ns)
            };
            as_ends.add(ended, line)?;
        }
        times.timeline.add(request(logged_ns), line)
    }

    fn trial(&self, row: &Row<'_>) -> Option<u64> {
        if self.columns.trial_positions.is_empty() {
            return None;
        }
        let mut hasher = FxHasher::default();
        for &at in &self.columns.trial_positions {
            hasher.write(row.cell(at).as_bytes());
        }
        Some(hasher.finish())
    }

    fn end_file(&mut self) {
        self.reader.begin_file();
        if let Ok(times) = &mut self.times {
            times.timeline.end_file();
            if let Some(as_ends) = &mut times.as_ends {
                as_ends.end_file();
            }
            if let Some(other) = &mut times.other_unit
                && let Some(timeline) = &mut other.timeline
            {
                timeline.end_file();
            }
        }
    }
}

fn in_flight(logged_ns: u64, latency_ns: u64, is_end: bool) -> Span {
    if is_end {
        Span {
            start_ns: logged_ns.saturating_sub(latency_ns),
            end_ns: logged_ns,
        }
    } else {
        Span {
            start_ns: logged_ns,
            end_ns: logged_ns.saturating_add(latency_ns),
        }
    }
}

impl OtherUnit {
    fn find(column: &Column, file_count: usize) -> Option<OtherUnit> {
        let named = column.words().unit()?;
        let first = column.texts.first()?;
        let number = real(first, Some('.')).ok()?;
        let origin_ns = StartTimes::default().read(first).ok()?;
        let guessed = [Unit::S, Unit::Ms, Unit::Us, Unit::Ns]
            .into_iter()
            .find(|unit| (unit.to_ms(number) * 1e6 / origin_ns as f64).round() == 1.0)?;
        (guessed != named).then(|| OtherUnit {
            guessed,
            named,
            origin_ns,
            timeline: Some(Timeline::new(file_count)),
        })
    }

    /// Converts a time that was read in the guessed unit.
    fn convert(&self, guessed_ns: u64) -> u64 {
        let since_origin_ns = (i128::from(guessed_ns) - i128::from(self.origin_ns)) as f64;
        let scale = self.named.to_ms(1.0) / self.guessed.to_ms(1.0);
        self.origin_ns
            .saturating_add_signed((since_origin_ns * scale).round() as i64)
    }

    fn add(&mut self, request: Request, line: &Line) {
        if let Some(timeline) = &mut self.timeline
            && timeline.add(request, line).is_err()
        {
            self.timeline = None;
        }
    }
}
