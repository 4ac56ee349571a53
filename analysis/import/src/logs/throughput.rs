//! The throughput of a request log: a configuration's successes, divided by its own time. A value
//! that may be over 5 % off says why.

use std::iter::zip;

use crate::logs::gaps::{Configuration, MIN_REQUESTS, ThreadSteps};
use crate::logs::span::{self, SECOND_NS, Span};
use crate::logs::stamps::Stamp;
use crate::logs::starts::{OtherUnit, Times};
use crate::logs::timeline::{MINUTE_S, Pause, Timeline};
use crate::names::words::Unit;

/// An error of one part in this many is tolerated: 5 %.
const TOLERANCE_PARTS: u64 = 20;

/// The throughput of some requests.
#[derive(Clone, Debug)]
pub struct Throughput {
    /// The successes per second.
    pub per_s: Result<f64, Obstacle>,
    /// Why the value may be wrong.
    pub uncertainties: Vec<Uncertainty>,
}

/// Why the times of some requests give no throughput.
#[derive(Clone, Debug)]
pub enum Obstacle {
    /// The span contains a long time without a request in flight.
    Paused(Pause),
    /// The time is too short for times that are rounded.
    Rounded {
        /// The step of the times.
        step_s: u64,
        /// The shortest time that would have a throughput.
        min_span_s: u64,
    },
    /// All requests start and end at the same time.
    NoSpan,
}

/// Why a throughput may be over 5 % off.
#[derive(Clone, Copy, Debug)]
pub enum Uncertainty {
    /// The time includes gaps that may not belong to the configuration.
    Gaps {
        /// The total length of the gaps.
        gaps_s: f64,
        /// The time with the gaps.
        counted_s: f64,
        /// The throughput without them; `None` if no time remains.
        other_per_s: Option<f64>,
    },
    /// The separate spans have fewer than [`MIN_REQUESTS`] on average.
    FewRequests,
    /// The separate spans are short, and each may be off by a step of the rounded times.
    Rounded {
        /// The step of the times.
        step_s: u64,
    },
    /// The log does not say whether its times are starts or ends, and the two readings differ.
    StartsOrEnds {
        /// The throughput if they are ends.
        as_ends_per_s: f64,
        /// Whether the times are those of k6's WebSocket sessions.
        are_k6_sessions: bool,
    },
    /// The header of the times names another unit than their size suggests.
    OtherUnit {
        /// The unit in which the times were read.
        guessed: Unit,
        /// The unit in the header.
        named: Unit,
        /// The throughput with that unit.
        other_per_s: Option<f64>,
    },
}

/// Computes the throughputs of a log.
pub(crate) struct Meter<'l> {
    main: Reading<'l>,
    /// The times as ends, if it is only assumed that they are starts.
    as_ends: Option<Reading<'l>>,
    stamp: Stamp,
    other_unit: Option<&'l OtherUnit>,
    /// The times in the other unit.
    other: Option<Reading<'l>>,
}

/// One way to read the times of a log.
struct Reading<'l> {
    timeline: &'l Timeline,
    /// One for each file.
    steps: Vec<ThreadSteps<'l>>,
    has_stated_trials: bool,
}

impl Throughput {
    /// Returns the successes per second, if they are known.
    pub fn value(&self) -> Option<f64> {
        self.per_s.as_ref().ok().copied()
    }
}

impl From<Obstacle> for Throughput {
    fn from(obstacle: Obstacle) -> Throughput {
        Throughput {
            per_s: Err(obstacle),
            uncertainties: Vec::new(),
        }
    }
}

impl<'l> Meter<'l> {
    /// `threads` has JMeter's thread count of each row, if that splits the log.
    pub(crate) fn new(times: &'l Times, threads: Option<&'l [String]>) -> Self {
        let other_unit = times.other_unit.as_ref();
        let other_timeline = other_unit.and_then(|unit| unit.timeline.as_ref());
        let reading = |timeline| Reading::new(timeline, threads, times);
        Meter {
            main: reading(&times.timeline),
            as_ends: times.as_ends.as_ref().map(reading),
            stamp: times.stamp,
            other_unit,
            other: other_timeline.map(reading),
        }
    }

    /// Returns the throughput of some rows together, which have this many successes.
    pub(crate) fn throughput(&self, rows: &[usize], successes: usize) -> Throughput {
        let mut throughput = self.main.throughput(rows, successes);
        if let Some(per_s) = throughput.value()
            && let Some(as_ends) = &self.as_ends
            && let Some(as_ends_per_s) = as_ends.throughput(rows, successes).value()
            && (per_s - as_ends_per_s).abs() > as_ends_per_s / TOLERANCE_PARTS as f64
        {
            throughput.uncertainties.push(Uncertainty::StartsOrEnds {
                as_ends_per_s,
                are_k6_sessions: self.stamp == Stamp::Ambiguous,
            });
        }
        if let Some(unit) = self.other_unit {
            // The other uncertainties depend on the unit.
            throughput.uncertainties = vec![Uncertainty::OtherUnit {
                guessed: unit.guessed,
                named: unit.named,
                other_per_s: self
                    .other
                    .as_ref()
                    .and_then(|other| other.throughput(rows, successes).value()),
            }];
        }
        if successes == 0 {
            // This value does not depend on the time.
            throughput.uncertainties.clear();
        }
        throughput
    }
}

impl<'l> Reading<'l> {
    fn new(timeline: &'l Timeline, threads: Option<&'l [String]>, times: &Times) -> Self {
        let steps = timeline.files.iter().map(|file| {
            threads.map_or_else(ThreadSteps::default, |threads| {
                ThreadSteps::new(file, threads)
            })
        });
        Reading {
            timeline,
            steps: steps.collect(),
            has_stated_trials: times.has_stated_trials,
        }
    }

    fn throughput(&self, rows: &[usize], successes: usize) -> Throughput {
        let mut counted = Vec::new();
        let mut certain = Vec::new();
        let mut requests = 0;
        let mut rounding_uncertainty = None;
        for (file, steps) in zip(&self.timeline.files, &self.steps) {
            let configuration = Configuration {
                file,
                steps,
                rows,
                has_stated_trials: self.has_stated_trials,
            };
            let Some(time) = configuration.own_time() else {
                continue;
            };
            if let Some(pause) = time.pause {
                return Obstacle::Paused(pause).into();
            }
            match check_rounding(file.step_s, &time.counted) {
                Ok(uncertainty) => rounding_uncertainty = rounding_uncertainty.or(uncertainty),
                Err(obstacle) => return obstacle.into(),
            }
            requests += time.requests;
            counted.extend(time.counted);
            certain.extend(time.certain);
        }
        let counted = span::union(counted);
        let counted_ns = span::total_ns(&counted);
        let certain_ns = span::total_ns(&span::union(certain));
        let gaps_ns = counted_ns - certain_ns;
        let per_s = |ns: u64| (ns > 0).then(|| successes as f64 * SECOND_NS as f64 / ns as f64);
        let Some(value) = per_s(counted_ns) else {
            return Obstacle::NoSpan.into();
        };

        let mut uncertainties = Vec::new();
        if gaps_ns > counted_ns / TOLERANCE_PARTS {
            uncertainties.push(Uncertainty::Gaps {
                gaps_s: span::seconds(gaps_ns),
                counted_s: span::seconds(counted_ns),
                other_per_s: per_s(certain_ns),
            });
        }
        if requests < MIN_REQUESTS * counted.len() {
            uncertainties.push(Uncertainty::FewRequests);
        }
        uncertainties.extend(rounding_uncertainty);
        Throughput {
            per_s: Ok(value),
            uncertainties,
        }
    }
}

/// Checks that the spans of a file are long enough for times that are multiples of `step_s`.
fn check_rounding(step_s: u64, spans: &[Span]) -> Result<Option<Uncertainty>, Obstacle> {
    let total_s = span::total_ns(spans) / SECOND_NS;
    // A step between a second and a minute may be the client's own pace, so it withholds no more.
    let sure_step_s = if step_s == MINUTE_S {
        step_s
    } else {
        step_s.min(1)
    };
    let min_span_s = TOLERANCE_PARTS * sure_step_s;
    if total_s < min_span_s {
        return Err(Obstacle::Rounded {
            step_s: sure_step_s,
            min_span_s,
        });
    }
    let error_s = step_s * spans.len() as u64;
    Ok((total_s < TOLERANCE_PARTS * error_s).then_some(Uncertainty::Rounded { step_s }))
}
