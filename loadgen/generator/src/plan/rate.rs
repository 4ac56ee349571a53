//! Computes the due times of arrivals for a rate that changes over the run.
//!
//! Arrivals are drawn for a process with one arrival per second. The inverse of the integrated rate
//! maps the times of this process to the times of the run (the time-rescaling theorem; Çinlar,
//! "Introduction to Stochastic Processes", 1975, section 4.7). Rates may therefore change in any
//! way, and every due time has a closed formula.

use std::time::Duration;

use telegraft_formats::workload::Stage;

/// A part of the run in which the rate is constant or changes linearly.
#[derive(Clone, Copy, Debug)]
struct Segment {
    /// The segment's start, in seconds from the start of the run.
    start: f64,
    /// The segment's length, in seconds.
    length: f64,
    /// The rate at its start, per second.
    start_rate: f64,
    /// The rate at its end, per second.
    end_rate: f64,
    /// The expected number of arrivals before this segment.
    arrivals_before: f64,
}

impl Segment {
    /// Returns the expected number of arrivals in this segment.
    fn arrivals(&self) -> f64 {
        (self.start_rate + self.end_rate) / 2.0 * self.length
    }

    /// Returns the time at which `nth` arrivals are expected, in seconds from its start.
    fn time_of_arrival(&self, nth: f64) -> f64 {
        if nth <= 0.0 {
            // For a rate that rises from zero, the formula below would be 0 / 0.
            return 0.0;
        }
        if self.start_rate == self.end_rate {
            return nth / self.start_rate;
        }
        // The solution t of start_rate × t + slope / 2 × t² = nth, in the form without
        // cancellation.
        let slope = (self.end_rate - self.start_rate) / self.length;
        let root = (self.start_rate * self.start_rate + 2.0 * slope * nth)
            .max(0.0)
            .sqrt();
        2.0 * nth / (self.start_rate + root)
    }
}

/// The rate of arrivals over a run.
#[derive(Clone, Debug)]
pub struct Rate {
    segments: Vec<Segment>,
    /// The endless segment after the others. Its rate is constant.
    last: Segment,
}

impl Rate {
    /// Returns the rate for `stages` after a warm-up. The warm-up has the first stage's first rate.
    /// The last stage's last rate continues for ever.
    pub fn new(stages: &[Stage], warmup: Duration) -> Self {
        let first_rate = stages.first().map_or(0.0, |stage| stage.rate);
        let mut segments = Vec::new();
        let mut current = Segment {
            start: 0.0,
            length: warmup.as_secs_f64(),
            start_rate: first_rate,
            end_rate: first_rate,
            arrivals_before: 0.0,
        };
        for stage in stages {
            let end_rate = stage.to.unwrap_or(stage.rate);
            let next = Segment {
                start: current.start + current.length,
                length: stage
                    .length
                    .map_or(f64::INFINITY, |length| length.as_secs_f64()),
                start_rate: stage.rate,
                end_rate,
                arrivals_before: current.arrivals_before + current.arrivals(),
            };
            segments.push(current);
            current = next;
        }
        // A last stage without a length is the endless segment itself.
        if current.length.is_finite() {
            segments.push(current);
            current = Segment {
                start: current.start + current.length,
                length: f64::INFINITY,
                start_rate: current.end_rate,
                end_rate: current.end_rate,
                arrivals_before: current.arrivals_before + current.arrivals(),
            };
        }
        segments.retain(|segment| segment.length > 0.0);
        Rate {
            segments,
            last: current,
        }
    }

    /// Returns the time at which `nth` arrivals are expected, in seconds from the start of the run.
    /// `None` if there are never so many.
    pub fn due(&self, nth: f64) -> Option<f64> {
        let within = |segment: &&Segment| nth < segment.arrivals_before + segment.arrivals();
        match self.segments.iter().find(within) {
            Some(segment) => {
                Some(segment.start + segment.time_of_arrival(nth - segment.arrivals_before))
            }
            None if self.last.start_rate > 0.0 => {
                Some(self.last.start + (nth - self.last.arrivals_before) / self.last.start_rate)
            }
            None => None,
        }
    }

    /// Returns the expected number of arrivals between two times, in seconds from the start of the
    /// run.
    pub fn expected(&self, from: f64, to: f64) -> f64 {
        self.expected_by(to) - self.expected_by(from)
    }

    fn expected_by(&self, at: f64) -> f64 {
        let within = |segment: &&Segment| at < segment.start + segment.length;
        match self.segments.iter().find(within) {
            Some(segment) => {
                let since = at - segment.start;
                let slope = (segment.end_rate - segment.start_rate) / segment.length;
                segment.arrivals_before + since * (segment.start_rate + slope * since / 2.0)
            }
            None => self.last.arrivals_before + (at - self.last.start) * self.last.start_rate,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stage(rate: f64, to: Option<f64>, seconds: Option<u64>) -> Stage {
        Stage {
            rate,
            to,
            length: seconds.map(Duration::from_secs),
        }
    }

    fn assert_near(a: f64, b: f64) {
        assert!((a - b).abs() < 1e-9 * b.abs().max(1.0), "{a} is not {b}");
    }

    #[test]
    fn arrivals_of_a_constant_rate_are_evenly_spaced() {
        let rate = Rate::new(&[stage(250.0, None, None)], Duration::from_secs(2));
        for nth in [0.0, 1.0, 499.0, 500.0, 12_345.0] {
            assert_near(rate.due(nth).expect("the rate never ends"), nth / 250.0);
        }
        assert_near(rate.expected(2.0, 6.0), 1_000.0);
    }

    #[test]
    fn due_times_are_the_inverse_of_the_expected_arrivals() {
        let stages = [
            stage(100.0, None, Some(2)),
            stage(100.0, Some(500.0), Some(4)),
            stage(500.0, Some(0.0), Some(2)),
            stage(0.0, None, Some(1)),
            stage(50.0, None, Some(1)),
        ];
        let rate = Rate::new(&stages, Duration::from_secs(1));
        // The warm-up has 100 arrivals, the stages 200, 1200, 500, 0 and 50. Then there are 50 a
        // second.
        assert_near(rate.expected(0.0, 10.0), 2_000.0);
        assert_near(rate.expected(9.0, 10.0), 0.0);
        assert_near(rate.expected(11.0, 13.0), 100.0);
        for nth in 0..2_500 {
            let nth = f64::from(nth) + 0.25;
            let due = rate.due(nth).expect("the last rate holds");
            let expected = rate.expected(0.0, due);
            assert!(
                (expected - nth).abs() < 1e-6,
                "{nth}: {expected} are due by {due}"
            );
        }
        // When the rate rises from zero, the first arrival is at the start of the rise.
        let rises = [
            stage(0.0, Some(10.0), Some(2)),
            stage(10.0, Some(0.0), Some(2)),
            stage(0.0, Some(10.0), Some(2)),
        ];
        let rises = Rate::new(&rises, Duration::from_secs(1));
        let due: Vec<f64> = [0.0, 10.0, 20.0]
            .map(|nth| rises.due(nth).expect("the last rate holds"))
            .to_vec();
        assert_eq!(due, [1.0, 3.0, 5.0]);
        let ends = Rate::new(&[stage(10.0, Some(0.0), Some(2))], Duration::ZERO);
        assert!(ends.due(9.9).is_some());
        assert_eq!(ends.due(10.1), None);
    }
}
