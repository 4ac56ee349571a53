//! The growth of a replica's counter, and the operations that succeeded in the same seconds.

use std::ops::Range;

use telegraft_formats::results::IntervalRow;
use telegraft_formats::workload::bounds::MAX_DURATION;

use crate::input::op::{Op, SEND, is_client_operation};

/// The time that one row of `cluster.csv` covers.
#[derive(Clone, Copy, Debug)]
pub(in crate::input) struct Interval {
    pub(in crate::input) second: u32,
    /// The part of the second that lies in the measured time.
    pub(in crate::input) length_s: f64,
    /// The time between the two responses that the row's rates come from.
    pub(super) elapsed_s: f64,
}

impl Interval {
    /// Returns the measured time until the interval's end.
    pub(in crate::input) fn end_s(self) -> f64 {
        f64::from(self.second) + self.length_s
    }
}

/// How much a counter grew in the seconds for which that is known.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Counter {
    pub(in crate::input) growth: f64,
    /// The measured time in those seconds.
    pub(in crate::input) length_s: f64,
    /// Those seconds, in ascending order.
    pub(in crate::input) seconds: Vec<Range<u32>>,
}

impl Counter {
    /// Adds the next interval, if its rate is known.
    pub(in crate::input) fn add(&mut self, interval: Interval, per_s: Option<f64>) {
        let Some(per_s) = per_s else { return };
        self.growth += per_s * interval.elapsed_s;
        self.length_s += interval.length_s;
        let end = interval.second.saturating_add(1);
        match self.seconds.last_mut() {
            Some(last) if last.end == interval.second => last.end = end,
            _ => self.seconds.push(interval.second..end),
        }
    }

    pub(crate) fn is_known(&self) -> bool {
        self.length_s > 0.0
    }

    /// Returns the mean growth per second.
    pub(crate) fn per_s(&self) -> Option<f64> {
        self.is_known().then(|| self.growth / self.length_s)
    }
}

/// The operations that succeeded in each second of a run, from `intervals.csv`.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Successes {
    by_second: Vec<Option<SuccessesInSecond>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct SuccessesInSecond {
    all: f64,
    sends: f64,
}

impl Successes {
    pub(in crate::input) fn add(&mut self, row: &IntervalRow) {
        let second = row.second as usize;
        if !is_client_operation(&row.op) || u64::from(row.second) >= MAX_DURATION.as_secs() {
            return;
        }
        // Unlike `ok`, the bins have the operations that completed in this second, and no others.
        let completed = match row.ok_per_100ms {
            Some(bins) => bins.0.into_iter().map(f64::from).sum(),
            None => row.ok as f64,
        };
        if self.by_second.len() <= second {
            self.by_second.resize(second + 1, None);
        }
        let successes = self.by_second[second].get_or_insert_default();
        successes.all += completed;
        if row.op == *SEND {
            successes.sends += completed;
        }
    }

    /// Returns the sends, or all operations, in the seconds of `counter`.
    pub(in crate::input) fn during(&self, counter: &Counter, op: &Op) -> Option<f64> {
        let mut sum = 0.0;
        for second in counter.seconds.iter().cloned().flatten() {
            let successes = (*self.by_second.get(second as usize)?)?;
            sum += if op == SEND {
                successes.sends
            } else {
                successes.all
            };
        }
        Some(sum)
    }
}
