//! Collects when the requests of a log were in flight. Rows may be in any order, which changes no
//! result, and no time of a single request is kept.

use std::cmp::max_by_key;
use std::hash::Hash;
use std::iter::zip;
use std::mem::take;

use rustc_hash::FxHashMap;

use crate::error::Refusal;
use crate::line::Line;
use crate::logs::slots::Slots;
use crate::logs::span::{self, SECOND_NS, Span};
use crate::{MAX_CONFIGURATIONS, greatest_common_divisor};

/// After a longer time without a request in flight, the log may continue with another run.
const MAX_IDLE_NS: u64 = 60 * SECOND_NS;

/// Programs and spreadsheets round times to a minute, or to a part of it.
pub(crate) const MINUTE_S: u64 = 60;

/// The most minutes in which a request starts: nearly two years. Each stays in memory.
const MAX_MINUTES: usize = 1_000_000;

/// The most slots of one file, and the most of its trials. They still fit into a CPU's cache.
const MAX_FILE_SLOTS: usize = 100_000;

/// Many files share this number of slots, but each gets at least two for each row.
const MAX_LOG_SLOTS: usize = 2_000_000;

/// A request of a log.
#[derive(Clone, Copy)]
pub(crate) struct Request {
    /// Its row in the reduced log.
    pub(crate) row: usize,
    /// The hash of its trial's name, if the log has trials.
    pub(crate) trial: Option<u64>,
    /// The time in the log, which may be rounded.
    pub(crate) logged_ns: u64,
    pub(crate) in_flight: Span,
}

/// A long time in which no request of a file is in flight.
#[derive(Clone, Debug)]
pub struct Pause {
    pub(crate) span: Span,
    /// The line at which to split the file: of the runs before and after the pause, the one that
    /// stands later in the file begins here.
    pub next_line: Line,
}

/// The times of one file.
pub(crate) struct FileTimes {
    /// The number of requests of each row. Like the other lists, it ends with the file's last row.
    pub(crate) requests: Vec<usize>,
    /// The spans of each row's slots. A slot has the requests that start in the same second, so it
    /// hides no gap of a second. A file with too many slots has longer ones.
    pub(crate) slots: Vec<Vec<Span>>,
    /// The span of each trial of each row, with the hash of the trial's name.
    pub(crate) trials: Vec<Vec<(u64, Span)>>,
    /// In order of time.
    pub(crate) pauses: Vec<Pause>,
    /// The greatest part of a minute of which all times are multiples; 0 if some have a fraction of
    /// a second.
    pub(crate) step_s: u64,
}

/// Requests with no pause between them, such as those that start within the same [`MAX_IDLE_NS`].
struct BusyTime {
    span: Span,
    /// The first in the file. A log in the order of completion may have an earlier start below it.
    first_line: Line,
}

/// The file that is being read.
struct OpenFile {
    requests: Vec<usize>,
    minutes: Vec<BusyTime>,
    /// The positions of the first `minutes`, by their numbers. It is completed only when a request goes back in time.
    minute_positions: FxHashMap<u64, usize>,
    /// The position of the latest request's minute.
    latest_minute: usize,
    /// No minute from this number on has a request so far.
    unused_minute: u64,
    slots: Slots,
    /// By row and trial. `None` if there were too many, so that they explain no gap.
    trials: Option<FxHashMap<(usize, u64), Span>>,
    step_s: u64,
}

pub(crate) struct Timeline {
    current: OpenFile,
    pub(crate) files: Vec<FileTimes>,
    minute_count: usize,
    max_file_slots: usize,
}

impl Pause {
    /// Returns the length.
    pub fn seconds(&self) -> f64 {
        span::seconds(self.span.ns())
    }
}

impl Timeline {
    pub(crate) fn new(file_count: usize) -> Timeline {
        Timeline {
            current: OpenFile::default(),
            files: Vec::new(),
            minute_count: 0,
            max_file_slots: (MAX_LOG_SLOTS / file_count)
                .clamp(2 * MAX_CONFIGURATIONS, MAX_FILE_SLOTS),
        }
    }

    /// Adds a request of the current file.
    #[inline]
    pub(crate) fn add(&mut self, request: Request, line: &Line) -> Result<(), Refusal> {
        let file = &mut self.current;
        if file.requests.len() <= request.row {
            file.requests.resize(request.row + 1, 0);
        }
        file.requests[request.row] += 1;
        file.add_to_step(request.logged_ns);
        file.slots
            .add(request.row, request.in_flight, self.max_file_slots);
        file.add_to_trial(request, self.max_file_slots);
        self.add_to_minute(request.in_flight, line)
    }

    #[inline]
    fn add_to_minute(&mut self, span: Span, line: &Line) -> Result<(), Refusal> {
        let file = &mut self.current;
        file.latest_minute = file.find_minute(span.start_ns / MAX_IDLE_NS);
        if let Some(minute) = file.minutes.get_mut(file.latest_minute) {
            minute.span = minute.span.hull(span);
            return Ok(());
        }
        self.minute_count += 1;
        if self.minute_count > MAX_MINUTES {
            return Err(Refusal::TooManyMinutes(MAX_MINUTES, line.clone()));
        }
        let first_line = line.clone();
        file.minutes.push(BusyTime { span, first_line });
        Ok(())
    }

    pub(crate) fn end_file(&mut self) {
        let file = take(&mut self.current);
        let trials = file.trials.into_iter().flatten();
        self.files.push(FileTimes {
            requests: file.requests,
            slots: file.slots.finish(self.max_file_slots),
            trials: by_row(trials.map(|((row, trial), span)| (row, (trial, span)))),
            pauses: pauses(file.minutes),
            step_s: file.step_s,
        });
    }
}

impl Default for OpenFile {
    fn default() -> OpenFile {
        OpenFile {
            requests: Vec::new(),
            minutes: Vec::new(),
            minute_positions: FxHashMap::default(),
            latest_minute: 0,
            unused_minute: 0,
            slots: Slots::default(),
            trials: Some(FxHashMap::default()),
            step_s: MINUTE_S,
        }
    }
}

impl OpenFile {
    fn add_to_step(&mut self, logged_ns: u64) {
        if self.step_s == 0 || !logged_ns.is_multiple_of(SECOND_NS) {
            self.step_s = 0;
        } else if self.step_s > 1 {
            self.step_s = greatest_common_divisor(logged_ns / SECOND_NS, self.step_s);
        }
    }

    /// Returns the position of a minute, or the position at which to add it.
    #[inline]
    fn find_minute(&mut self, number: u64) -> usize {
        let number_of = |minute: &BusyTime| minute.span.start_ns / MAX_IDLE_NS;
        if number >= self.unused_minute {
            self.unused_minute = number + 1;
            return self.minutes.len();
        } else if self.minutes.get(self.latest_minute).map(number_of) == Some(number) {
            return self.latest_minute;
        }
        for position in self.minute_positions.len()..self.minutes.len() {
            self.minute_positions
                .insert(number_of(&self.minutes[position]), position);
        }
        self.minute_positions
            .get(&number)
            .copied()
            .unwrap_or(self.minutes.len())
    }

    #[inline]
    fn add_to_trial(&mut self, request: Request, max_trials: usize) {
        if let Some(trial) = request.trial
            && let Some(trials) = &mut self.trials
        {
            extend(trials, (request.row, trial), request.in_flight);
            if trials.len() > max_trials {
                self.trials = None;
            }
        }
    }
}

/// Extends the span of a key, so that it contains `span`.
#[inline]
pub(crate) fn extend<K: Eq + Hash>(spans: &mut FxHashMap<K, Span>, key: K, span: Span) {
    spans
        .entry(key)
        .and_modify(|earlier| *earlier = earlier.hull(span))
        .or_insert(span);
}

fn by_row<T>(items: impl Iterator<Item = (usize, T)>) -> Vec<Vec<T>> {
    let mut rows = Vec::new();
    for (row, item) in items {
        if rows.len() <= row {
            rows.resize_with(row + 1, Vec::new);
        }
        rows[row].push(item);
    }
    rows
}

/// Joins the minutes that have no pause between them. The runs are in order of time.
fn runs(mut minutes: Vec<BusyTime>) -> Vec<BusyTime> {
    minutes.sort_unstable_by_key(|minute| minute.span.start_ns);
    let mut runs: Vec<BusyTime> = Vec::new();
    for minute in minutes {
        match runs.last_mut() {
            Some(run) if minute.span.start_ns.saturating_sub(run.span.end_ns) <= MAX_IDLE_NS => {
                run.span = run.span.hull(minute.span);
                if minute.first_line.number < run.first_line.number {
                    run.first_line = minute.first_line;
                }
            }
            _ => runs.push(minute),
        }
    }
    runs
}

fn pauses(minutes: Vec<BusyTime>) -> Vec<Pause> {
    let runs = runs(minutes);
    let neighbours = zip(&runs, runs.iter().skip(1));
    neighbours
        .map(|(before, after)| Pause {
            span: Span {
                start_ns: before.span.end_ns,
                end_ns: after.span.start_ns,
            },
            next_line: max_by_key(&before.first_line, &after.first_line, |line| line.number)
                .clone(),
        })
        .collect()
}
