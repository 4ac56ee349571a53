//! The results of one kind of operation, in the form that all tools share.

use crate::compare::trial::{Reading, Statistic, TrialValue};

/// Failures are often quick. If a printed percentile includes a greater fraction of them, it may be
/// too low.
const MAX_TIMED_FAILURES: f64 = 0.01;

/// The results of one kind of operation.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Operation {
    pub(super) name: String,
    /// Whether these are the results of all operations of a run or phase together.
    pub(super) is_total: bool,
    /// Successful operations per second, if the tool reports them by operation.
    pub(super) ok_per_s: Option<f64>,
    /// The length of the run, if the tool printed it.
    pub(super) seconds: Option<f64>,
    /// The fraction that failed.
    pub(super) failure_ratio: f64,
    /// This operation's count, for comparing the mixes of runs; 0 if other operations already
    /// include it.
    pub(super) mix_count: f64,
    /// Whether the percentiles include the times of failures, as those of hey and oha do.
    pub(super) has_timed_failures: bool,
    /// Latency percentiles.
    pub(super) p50: Option<PrintedLatency>,
    pub(super) p99: Option<PrintedLatency>,
}

/// The weight of a run's rate when trials are pooled.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum RateWeight {
    RunLength,
    OneSecond,
}

impl Operation {
    /// Returns the measurements that are compared. Failures count as slower than all other
    /// operations, as in Telegraft's own runs.
    pub(super) fn readings(&self, rate_weight: RateWeight) -> Vec<Reading> {
        let reading = |statistic, value, resolution| Reading {
            resolution,
            ..Reading::new(&self.name, statistic, value, self.seconds)
        };
        let mut readings = Vec::new();
        if let Some(ok_per_s) = self.ok_per_s {
            let weight = match self.seconds {
                Some(seconds) if rate_weight == RateWeight::RunLength => seconds,
                _ => 1.0,
            };
            let rate = TrialValue::Rate(ok_per_s, weight);
            readings.push(reading(Statistic::OkPerS, rate, 0.0));
        }
        for (statistic, latency, max_failed) in [
            (Statistic::P50, self.p50, 0.5),
            (Statistic::P99, self.p99, 0.01),
        ] {
            let Some(latency) = latency else {
                continue;
            };
            let is_beyond_timeout = self.failure_ratio > max_failed;
            let is_mixed_with_failures = !is_beyond_timeout
                && self.has_timed_failures
                && self.failure_ratio > MAX_TIMED_FAILURES;
            let value = if is_beyond_timeout || is_mixed_with_failures {
                TrialValue::BeyondTimeout
            } else {
                TrialValue::Known(latency.us)
            };
            readings.push(Reading {
                is_mixed_with_failures,
                ..reading(statistic, value, latency.step_us)
            });
        }
        readings
    }
}

/// A latency in the precision in which a tool prints it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct PrintedLatency {
    pub(super) us: f64,
    /// The value of one step in the last printed digit, in microseconds.
    pub(super) step_us: f64,
}

impl PrintedLatency {
    /// Parses `number` in `unit`. The last digit determines the precision.
    pub(super) fn parse(number: &str, unit: &str) -> Option<PrintedLatency> {
        let factor = match unit {
            "ns" => 1e-3,
            "us" | "µs" => 1.0,
            "ms" => 1e3,
            "sec" | "secs" => 1e6,
            // oha chooses a unit that suits the slowest response, even these multiples.
            "10 sec" => 10e6,
            "min" => 60e6,
            "10 min" => 600e6,
            "hr" => 3600e6,
            _ => return None,
        };
        let value: f64 = number.parse().ok()?;
        let (digits, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
        let decimals = digits
            .split_once('.')
            .map_or(0, |(_, fraction)| fraction.len());
        let exponent = i32::from(exponent.parse::<i16>().ok()?) - i32::try_from(decimals).ok()?;
        if !value.is_finite() || value < 0.0 {
            return None;
        }
        Some(PrintedLatency {
            us: value * factor,
            step_us: 10_f64.powi(exponent) * factor,
        })
    }

    /// Returns the same latency, with a resolution no finer than `step_us`.
    pub(super) fn in_steps_of(self, step_us: f64) -> PrintedLatency {
        PrintedLatency {
            step_us: self.step_us.max(step_us),
            ..self
        }
    }
}

/// The fraction of failures; 0 if nothing was counted.
pub(super) fn failure_ratio(failed: f64, succeeded: f64) -> f64 {
    if failed > 0.0 {
        failed / (failed + succeeded)
    } else {
        0.0
    }
}
