//! Collects when the requests of a log were in flight. Rows may be in any order, which changes no
//! result, and no time of a single request is kept.

use std::cmp::max_by_key;
use std::hash::Hash;
use std::iter::zip;
use std::mem::take;

use rustc_hash::FxHashMap;

use crate::error::Refusal;
use crate::line::Line;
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
    /// For each row, its latest requests with the same slot and trial, as one. They are not recorded yet, so most requests need no lookup.
    latest: Vec<Option<Request>>,
    minutes: Vec<BusyTime>,
    minute_positions: FxHashMap<u64, usize>,
    /// The position of the latest request's minute.
    latest_minute: usize,
    /// By row and number.
    slots: FxHashMap<(usize, u64), Span>,
    /// A slot lasts 2 to the power of this many seconds.
    slot_doublings: u32,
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
            file.latest.resize(request.row + 1, None);
        }
        file.requests[request.row] += 1;
        file.add_to_step(request.logged_ns);
        let key = |request: &Request| (slot(request, file.slot_doublings), request.trial);
        match &mut file.latest[request.row] {
            Some(latest) if key(latest) == key(&request) => {
                latest.in_flight = latest.in_flight.hull(request.in_flight);
            }
            latest => {
                if let Some(earlier) = latest.replace(request) {
                    file.record(earlier, self.max_file_slots);
                }
            }
        }
        self.add_to_minute(request.in_flight, line)
    }

    #[inline]
    fn add_to_minute(&mut self, span: Span, line: &Line) -> Result<(), Refusal> {
        let file = &mut self.current;
        let number = span.start_ns / MAX_IDLE_NS;
        let latest = file.minutes.get(file.latest_minute);
        if latest.is_none_or(|latest| latest.span.start_ns / MAX_IDLE_NS != number) {
            let position = file.minute_positions.entry(number);
            file.latest_minute = *position.or_insert(file.minutes.len());
        }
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
        for latest in take(&mut self.current.latest).into_iter().flatten() {
            self.current.record(latest, self.max_file_slots);
        }
        let file = take(&mut self.current);
        let slots = file.slots.into_iter();
        let trials = file.trials.into_iter().flatten();
        let mut slots = by_row(slots.map(|((row, _), span)| (row, span)));
        for spans in &mut slots {
            spans.sort_unstable_by_key(|span| span.start_ns);
        }
        self.files.push(FileTimes {
            requests: file.requests,
            slots,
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
            latest: Vec::new(),
            minutes: Vec::new(),
            minute_positions: FxHashMap::default(),
            latest_minute: 0,
            slots: FxHashMap::default(),
            slot_doublings: 0,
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

    /// Extends the spans that contain a request.
    fn record(&mut self, request: Request, max_slots: usize) {
        self.add_to_slot(request, max_slots);
        self.add_to_trial(request, max_slots);
    }

    fn add_to_slot(&mut self, request: Request, max_slots: usize) {
        let number = slot(&request, self.slot_doublings);
        extend(&mut self.slots, (request.row, number), request.in_flight);
        while self.slots.len() > max_slots {
            self.slot_doublings += 1;
            let short_slots: Vec<_> = self.slots.drain().collect();
            for ((row, number), span) in short_slots {
                extend(&mut self.slots, (row, number / 2), span);
            }
        }
    }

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

/// Returns the number of a request's slot.
fn slot(request: &Request, doublings: u32) -> u64 {
    (request.in_flight.start_ns / SECOND_NS) >> doublings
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
