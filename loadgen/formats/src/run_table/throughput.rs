//! The throughput of a request log: successes, divided by the time from the first start to the last
//! end. Rows may be in any order, and no time of a single request is kept.

use std::collections::BTreeMap;

use super::error::Refusal;
use super::files::Line;
use crate::workload::trace::start_times::StartTimes;

const SECOND_NS: u64 = 1_000_000_000;

/// After a longer time without a request in flight, the log may continue with another run.
const MAX_IDLE_NS: u64 = 60 * SECOND_NS;

/// The steps to which programs and spreadsheets round times, the coarsest first.
const ROUNDINGS_S: [u64; 2] = [60, 1];

/// A span of this many steps of its rounded times is off by 5 % at most.
const MIN_STEPS: u64 = 20;

/// The most minutes in which a request starts: nearly two years. Each stays in memory.
const MAX_MINUTES: usize = 1_000_000;

/// The throughput of some requests, or why their times give none.
#[derive(Clone, Debug)]
pub enum Throughput {
    /// The successes per second.
    PerS(f64),
    /// The span contains a long time without a request in flight.
    Paused(Pause),
    /// The span is too short for times that are rounded.
    Rounded {
        /// The step of the times.
        step_s: u64,
        /// The shortest span that would have a throughput.
        min_span_s: u64,
    },
    /// All requests start and end at the same time.
    NoSpan,
}

/// A time in which no request of a file is in flight.
#[derive(Clone, Debug)]
pub struct Pause {
    span: Span,
    /// The request that ends the pause.
    pub next_line: Line,
}

#[derive(Clone, Copy, Debug)]
struct Span {
    start_ns: u64,
    end_ns: u64,
}

/// The requests that start within the same [`MAX_IDLE_NS`], so that no pause is between them.
struct Minute {
    span: Span,
    first_line: Line,
}

#[derive(Default)]
struct FileTimes {
    minutes: BTreeMap<u64, Minute>,
    /// The number of [`ROUNDINGS_S`] that some time contradicts.
    excluded_roundings: usize,
    /// The span of each row of the reduced log that has requests in this file.
    spans: Vec<Option<Span>>,
    /// In order of time. [`Spans::end_file`] finds them.
    pauses: Vec<Pause>,
}

/// Collects when the requests of a log were in flight.
pub(super) struct Spans {
    /// The name of the column of the starts.
    name: String,
    reader: StartTimes,
    current: FileTimes,
    finished: Vec<FileTimes>,
    minute_count: usize,
}

impl Throughput {
    /// Returns the successes per second, if they are known.
    pub fn per_s(&self) -> Option<f64> {
        match self {
            Throughput::PerS(per_s) => Some(*per_s),
            _ => None,
        }
    }
}

impl Pause {
    /// Returns the length.
    pub fn seconds(&self) -> f64 {
        self.span.ns() as f64 / SECOND_NS as f64
    }
}

impl Span {
    fn ns(self) -> u64 {
        self.end_ns - self.start_ns
    }

    /// Returns the shortest span that contains both.
    fn hull(self, other: Span) -> Span {
        Span {
            start_ns: self.start_ns.min(other.start_ns),
            end_ns: self.end_ns.max(other.end_ns),
        }
    }
}

impl Spans {
    pub(super) fn new(name: String) -> Spans {
        Spans {
            name,
            reader: StartTimes::default(),
            current: FileTimes::default(),
            finished: Vec::new(),
            minute_count: 0,
        }
    }

    /// Adds a request of the current file to a row of the reduced log.
    pub(super) fn add(
        &mut self,
        row: usize,
        start: &str,
        latency_ms: f64,
        line: &Line,
    ) -> Result<(), Refusal> {
        let start_ns = self
            .reader
            .read(start)
            .map_err(|error| Refusal::Start(line.clone(), self.name.clone(), error))?;
        let span = Span {
            start_ns,
            end_ns: start_ns.saturating_add((latency_ms * 1e6) as u64),
        };
        let file = &mut self.current;
        if file.spans.len() <= row {
            file.spans.resize(row + 1, None);
        }
        file.spans[row] = Some(file.spans[row].map_or(span, |earlier| earlier.hull(span)));
        while let Some(step_s) = ROUNDINGS_S.get(file.excluded_roundings)
            && !start_ns.is_multiple_of(step_s * SECOND_NS)
        {
            file.excluded_roundings += 1;
        }
        let key = start_ns / MAX_IDLE_NS;
        if let Some(minute) = file.minutes.get_mut(&key) {
            if start_ns < minute.span.start_ns {
                minute.first_line = line.clone();
            }
            minute.span = minute.span.hull(span);
            return Ok(());
        }
        self.minute_count += 1;
        if self.minute_count > MAX_MINUTES {
            return Err(Refusal::TooManyMinutes(MAX_MINUTES, line.clone()));
        }
        let first_line = line.clone();
        file.minutes.insert(key, Minute { span, first_line });
        Ok(())
    }

    pub(super) fn end_file(&mut self) {
        let mut file = std::mem::take(&mut self.current);
        let mut busy_until_ns = None;
        for Minute { span, first_line } in std::mem::take(&mut file.minutes).into_values() {
            if let Some(idle_from_ns) = busy_until_ns
                && span.start_ns.saturating_sub(idle_from_ns) > MAX_IDLE_NS
            {
                file.pauses.push(Pause {
                    span: Span {
                        start_ns: idle_from_ns,
                        end_ns: span.start_ns,
                    },
                    next_line: first_line,
                });
            }
            busy_until_ns = busy_until_ns.max(Some(span.end_ns));
        }
        self.finished.push(file);
        self.reader.begin_file();
    }

    /// Returns the throughput of some rows together, which have this many successes.
    pub(super) fn throughput(&self, rows: &[usize], successes: usize) -> Throughput {
        let mut spans = Vec::new();
        for file in &self.finished {
            let in_file = rows.iter().filter_map(|row| *file.spans.get(*row)?);
            let Some(span) = in_file.reduce(Span::hull) else {
                continue;
            };
            if let Some(obstacle) = file.obstacle(span) {
                return obstacle;
            }
            spans.push(span);
        }
        match union_ns(spans) {
            0 => Throughput::NoSpan,
            ns => Throughput::PerS(successes as f64 * SECOND_NS as f64 / ns as f64),
        }
    }
}

impl FileTimes {
    /// Returns why a span of this file gives no throughput.
    fn obstacle(&self, span: Span) -> Option<Throughput> {
        let earlier = self
            .pauses
            .partition_point(|pause| pause.span.start_ns < span.start_ns);
        if let Some(pause) = self.pauses.get(earlier)
            && pause.span.end_ns <= span.end_ns
        {
            return Some(Throughput::Paused(pause.clone()));
        }
        let step_s = *ROUNDINGS_S.get(self.excluded_roundings)?;
        let min_span_s = MIN_STEPS * step_s;
        (span.ns() < min_span_s * SECOND_NS).then_some(Throughput::Rounded { step_s, min_span_s })
    }
}

/// Returns the time that at least one of the spans covers.
fn union_ns(mut spans: Vec<Span>) -> u64 {
    spans.sort_by_key(|span| span.start_ns);
    let mut total_ns = 0;
    let mut covered_until_ns = 0;
    for span in spans {
        total_ns += span
            .end_ns
            .saturating_sub(span.start_ns.max(covered_until_ns));
        covered_until_ns = covered_until_ns.max(span.end_ns);
    }
    total_ns
}
