//! The metrics in which configurations are compared.

use telegraft_loadgen::results::{LatencyUs, RunRow};

use crate::groups::settings::CLOSED;
use crate::input::op::Op;
use crate::input::run::{Run, missed};
use crate::stats::Better;

/// A metric of an operation that is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Metric {
    /// Successful operations per second.
    OkPerS,
    /// The median response time, in microseconds.
    P50,
    /// The 99th percentile of response times, in microseconds.
    P99,
}

/// Latencies below twice this value, in microseconds, have a bucket for each microsecond.
const FINE_US: f64 = 1_024.0;

/// The value of a metric in one trial.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum TrialValue {
    Known(f64),
    /// Too many operations have no answer, so the percentile is unknown.
    BeyondTimeout,
}

impl TrialValue {
    pub(crate) fn known(self) -> Option<f64> {
        match self {
            TrialValue::Known(value) => Some(value),
            TrialValue::BeyondTimeout => None,
        }
    }
}

impl Metric {
    /// All metrics, in the order of tables.
    pub(crate) const EACH: [Metric; 3] = [Metric::OkPerS, Metric::P50, Metric::P99];

    /// Returns the value in a run; `None` if the run has no such operations. Only closed loops have
    /// a throughput to compare: in an open loop, the generator sets it.
    pub(crate) fn of(self, run: &Run, op: &Op) -> Option<TrialValue> {
        match self {
            Metric::OkPerS if run.any().arrival == CLOSED => {
                run.ok_per_s_of(op).map(TrialValue::Known)
            }
            Metric::OkPerS => None,
            Metric::P50 => percentile(run, op, 500, |row| row.response_p50_us),
            Metric::P99 => percentile(run, op, 990, |row| row.response_p99_us),
        }
    }

    pub(crate) fn better(self) -> Better {
        match self {
            Metric::OkPerS => Better::Higher,
            Metric::P50 | Metric::P99 => Better::Lower,
        }
    }

    /// Returns the resolution at which `value` is recorded; 0 if it is exact. The latency histogram
    /// (HdrHistogram with three digits) records whole microseconds below 2,048, and doubles the
    /// step at each power of two from there on.
    pub(crate) fn step(self, value: f64) -> f64 {
        match self {
            Metric::OkPerS => 0.0,
            Metric::P50 | Metric::P99 => (value / FINE_US).log2().floor().max(0.0).exp2(),
        }
    }
}

/// Returns a row's percentile, or that of all operations together if there is no such row.
fn percentile(
    run: &Run,
    op: &Op,
    per_mille: u64,
    of_row: impl Fn(&RunRow) -> LatencyUs,
) -> Option<TrialValue> {
    let found = match run.row(op) {
        Some(row) => of_row(row),
        None => run.latencies_of(op, "")?.at(per_mille, run.total(missed)),
    };
    match found {
        #[allow(clippy::cast_precision_loss, reason = "latencies stay below 2^52 µs")]
        LatencyUs::Known(us) => Some(TrialValue::Known(us as f64)),
        LatencyUs::BeyondTimeout => Some(TrialValue::BeyondTimeout),
        LatencyUs::None => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use telegraft_loadgen::results::latency_histogram;

    #[test]
    #[allow(clippy::cast_precision_loss, reason = "they are far below 2^52")]
    fn steps_match_the_width_of_buckets() {
        let histogram = latency_histogram();
        let doublings = (10..32).map(|power| 1_u64 << power);
        for edge in doublings {
            for us in [edge - 1, edge, edge + edge / 3] {
                let width = histogram.highest_equivalent(us) - histogram.lowest_equivalent(us) + 1;
                for of_bucket in [
                    histogram.lowest_equivalent(us),
                    histogram.highest_equivalent(us),
                ] {
                    let step = Metric::P99.step(of_bucket as f64);
                    assert!((step - width as f64).abs() < 1e-9, "{us}: {step} {width}");
                }
            }
        }
        assert!((Metric::P50.step(1.0) - 1.0).abs() < 1e-9);
        assert!(Metric::OkPerS.step(5_000.0).abs() < 1e-9);
    }
}
