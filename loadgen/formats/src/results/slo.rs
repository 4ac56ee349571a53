//! Compares the measurements of an operation with its SLO (service level objective).

use std::fmt;
use std::time::Duration;

use crate::results::LatencyUs;
use crate::workload::Slo;
use crate::workload::text::with_decimals;

/// The measurements of an operation.
#[derive(Clone, Debug, PartialEq)]
pub struct Measured<'a> {
    /// `send`, `read`, …, `all`.
    pub operation: &'a str,
    /// Scheduled operations.
    pub due: u64,
    /// Scheduled operations that did not succeed.
    pub missed: u64,
    /// Successful operations per second.
    pub ok_per_s: f64,
    /// Median response time.
    pub response_p50: LatencyUs,
    /// 90th percentile of response times.
    pub response_p90: LatencyUs,
    /// 95th percentile of response times.
    pub response_p95: LatencyUs,
    /// 99th percentile of response times.
    pub response_p99: LatencyUs,
    /// 99.9th percentile of response times.
    pub response_p999: LatencyUs,
    /// The longest response time.
    pub response_max: LatencyUs,
}

/// A part of an SLO that was missed.
#[derive(Clone, Debug, PartialEq)]
pub struct Miss {
    /// The operation.
    pub operation: String,
    /// The SLO's key in the workload file: `response_p99`, `failed` or `ok_per_s`. It is `due` if
    /// no operation was scheduled.
    pub what: &'static str,
    /// The measured value: `31.2 ms`.
    pub measured: String,
    /// The upper bound. For `ok_per_s` and `due` it is a lower bound.
    pub bound: String,
    /// The measured value divided by the bound: below 1 for `ok_per_s`, and otherwise above 1. None
    /// if the value is unknown or the bound is 0.
    pub factor: Option<f64>,
}

/// Formats a miss as `send: response_p99 31.2 ms, bound 20 ms (off by a factor of 1.56)`.
impl fmt::Display for Miss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Miss {
            operation,
            what,
            measured,
            bound,
            factor,
        } = self;
        if *what == NOTHING_SCHEDULED {
            return write!(f, "{operation}: {measured}");
        }
        write!(f, "{operation}: {what} {measured}, bound {bound}")?;
        // A rate misses its bound from below.
        let factor = factor.map(|factor| factor.max(factor.recip()));
        match factor.filter(|factor| factor.is_finite()) {
            Some(factor) if factor >= 10.0 => write!(f, " (off by a factor of {factor:.0})"),
            Some(factor) => write!(f, " (off by a factor of {factor:.2})"),
            None => Ok(()),
        }
    }
}

/// [`Miss::what`] if no operation was scheduled.
const NOTHING_SCHEDULED: &str = "due";

/// Returns the missed parts of the SLO, in the SLO's order.
pub fn judge(measured: &Measured<'_>, slo: &Slo) -> Vec<Miss> {
    if *slo == Slo::default() {
        return Vec::new();
    }
    let miss = |what, text: String, bound: String, factor| Miss {
        operation: measured.operation.to_owned(),
        what,
        measured: text,
        bound,
        factor,
    };
    if measured.due == 0 {
        let text = "nothing was measured".to_owned();
        return vec![miss(NOTHING_SCHEDULED, text, "1".to_owned(), None)];
    }
    let latencies = [
        ("response_p50", measured.response_p50, slo.response_p50),
        ("response_p90", measured.response_p90, slo.response_p90),
        ("response_p95", measured.response_p95, slo.response_p95),
        ("response_p99", measured.response_p99, slo.response_p99),
        ("response_p999", measured.response_p999, slo.response_p999),
        ("response_max", measured.response_max, slo.response_max),
    ];
    let mut misses = Vec::new();
    for (what, latency, bound) in latencies {
        if let Some(bound) = bound
            && let Some(excess) = latency_excess(latency, bound)
        {
            misses.push(miss(what, excess.measured, excess.bound, excess.factor));
        }
    }
    let failed_fraction = measured.missed as f64 / measured.due as f64;
    if let Some(bound) = slo.failed
        && failed_fraction > bound
    {
        let (text, bound_text) = distinct_texts(failed_fraction * 100.0, bound * 100.0);
        let factor = ratio_to_bound(failed_fraction, bound);
        misses.push(miss("failed", text + " %", bound_text + " %", factor));
    }
    if let Some(bound) = slo.ok_per_s
        && !reaches(measured.ok_per_s, bound)
    {
        let (measured_text, bound_text) = distinct_texts(measured.ok_per_s, bound);
        let ratio = measured.ok_per_s / bound;
        let factor = if ratio.is_finite() { Some(ratio) } else { None };
        misses.push(miss("ok_per_s", measured_text, bound_text, factor));
    }
    misses
}

fn ratio_to_bound(value: f64, bound: f64) -> Option<f64> {
    if bound > 0.0 {
        Some(value / bound)
    } else {
        None
    }
}

/// Whether a throughput reaches its lower bound. NaN does not.
fn reaches(ok_per_s: f64, bound: f64) -> bool {
    ok_per_s >= bound
}

/// How a percentile misses its bound. The fields are those of [`Miss`].
struct LatencyExcess {
    measured: String,
    bound: String,
    factor: Option<f64>,
}

/// Returns `None` if the percentile was measured and is within the bound.
fn latency_excess(latency: LatencyUs, bound: Duration) -> Option<LatencyExcess> {
    let bound_us = bound.as_secs_f64() * 1e6;
    let without_value = |reason: &str| LatencyExcess {
        measured: reason.to_owned(),
        bound: latency_text(bound_us),
        factor: None,
    };
    let us = match latency {
        LatencyUs::Known(us) if Duration::from_micros(us) <= bound => return None,
        LatencyUs::Known(us) => us as f64,
        LatencyUs::BeyondTimeout => return Some(without_value("beyond the time-out")),
        LatencyUs::None => return Some(without_value("not measured")),
    };
    let mut excess = LatencyExcess {
        measured: latency_text(us),
        bound: latency_text(bound_us),
        factor: ratio_to_bound(us, bound_us),
    };
    if excess.measured == excess.bound {
        // Both round to the same text: show all microseconds.
        excess.measured = format!("{us} µs");
        excess.bound = format!("{bound_us} µs");
    }
    Some(excess)
}

/// Returns a latency as text with three digits: `850 µs`, `31.2 ms`, `1.5 s`.
pub fn latency_text(us: f64) -> String {
    let (value, unit) = match us {
        ..999.5 => (us, "µs"),
        ..999_500.0 => (us / 1e3, "ms"),
        _ => (us / 1e6, "s"),
    };
    format!("{} {unit}", with_significant_digits(value, 3))
}

/// Returns two different numbers as text, with enough digits that the texts differ, and at least
/// three.
fn distinct_texts(one: f64, other: f64) -> (String, String) {
    for digits in 3..=MAX_DIGITS {
        let one_text = with_significant_digits(one, digits);
        let other_text = with_significant_digits(other, digits);
        if one_text != other_text {
            return (one_text, other_text);
        }
    }
    (one.to_string(), other.to_string())
}

/// The maximum number of significant digits in an `f64`.
const MAX_DIGITS: usize = 17;

/// Returns a number with `count` significant digits, or more if its whole part has more. The
/// fraction has no zeros at its end.
fn with_significant_digits(value: f64, count: usize) -> String {
    if value == 0.0 || !value.is_finite() {
        return value.to_string();
    }
    let mut decimals = 0;
    let mut scaled = value.abs();
    let min_scaled = 10_f64.powi(i32::try_from(count).expect("few digits") - 1);
    // The limit on the decimals makes a tiny number print as 0.
    while scaled < min_scaled && decimals < MAX_DIGITS {
        scaled *= 10.0;
        decimals += 1;
    }
    with_decimals(value, decimals)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured() -> Measured<'static> {
        Measured {
            operation: "send",
            due: 10_000,
            missed: 20,
            ok_per_s: 998.0,
            response_p50: LatencyUs::Known(850),
            response_p90: LatencyUs::Known(4_200),
            response_p95: LatencyUs::Known(9_000),
            response_p99: LatencyUs::Known(31_231),
            response_p999: LatencyUs::BeyondTimeout,
            response_max: LatencyUs::BeyondTimeout,
        }
    }

    fn misses(measured: &Measured<'_>, slo: &Slo) -> Vec<String> {
        judge(measured, slo).iter().map(Miss::to_string).collect()
    }

    fn millis(count: u64) -> Option<Duration> {
        Some(Duration::from_millis(count))
    }

    #[test]
    fn values_within_their_bounds_meet_the_slo() {
        let exactly = Slo {
            response_p50: Some(Duration::from_micros(850)),
            response_p90: millis(5),
            response_p95: millis(9),
            response_p99: millis(40),
            failed: Some(0.002),
            ok_per_s: Some(998.0),
            ..Slo::default()
        };
        assert_eq!(judge(&measured(), &exactly), []);
        assert_eq!(judge(&measured(), &Slo::default()), []);
    }

    #[test]
    fn every_slo_miss_is_listed_with_its_bound() {
        let slo = Slo {
            response_p50: Some(Duration::from_micros(800)),
            response_p90: millis(1),
            response_p95: millis(9),
            response_p99: millis(20),
            response_p999: millis(20),
            response_max: millis(2_000),
            failed: Some(0.001),
            ok_per_s: Some(1_000.0),
        };
        assert_eq!(
            misses(&measured(), &slo),
            [
                "send: response_p50 850 µs, bound 800 µs (off by a factor of 1.06)",
                "send: response_p90 4.2 ms, bound 1 ms (off by a factor of 4.20)",
                "send: response_p99 31.2 ms, bound 20 ms (off by a factor of 1.56)",
                "send: response_p999 beyond the time-out, bound 20 ms",
                "send: response_max beyond the time-out, bound 2 s",
                "send: failed 0.2 %, bound 0.1 % (off by a factor of 2.00)",
                "send: ok_per_s 998, bound 1000 (off by a factor of 1.00)",
            ]
        );
        let misses = judge(&measured(), &slo);
        assert_eq!(misses[2].what, "response_p99");
        assert_eq!(misses[2].factor, Some(1.56155));
        assert_eq!(misses[3].factor, None);
        assert_eq!(misses[6].factor, Some(0.998));
    }

    #[test]
    fn a_narrow_miss_has_enough_digits() {
        let slo = Slo {
            response_p99: Some(Duration::from_micros(31_230)),
            failed: Some(0.001_999),
            ok_per_s: Some(998.01),
            ..Slo::default()
        };
        assert_eq!(
            misses(&measured(), &slo),
            [
                "send: response_p99 31231 µs, bound 31230 µs (off by a factor of 1.00)",
                "send: failed 0.2 %, bound 0.1999 % (off by a factor of 1.00)",
                "send: ok_per_s 998, bound 998.01 (off by a factor of 1.00)",
            ]
        );
    }

    #[test]
    fn an_slo_without_measurements_is_missed() {
        let idle = Measured {
            due: 0,
            missed: 0,
            ok_per_s: 0.0,
            response_p99: LatencyUs::None,
            ..measured()
        };
        let slo = Slo {
            response_p99: millis(20),
            ok_per_s: Some(1.0),
            ..Slo::default()
        };
        assert_eq!(misses(&idle, &slo), ["send: nothing was measured"]);
        assert_eq!(judge(&idle, &Slo::default()), []);
    }

    #[test]
    fn a_bound_of_zero_has_no_factor() {
        let slo = Slo {
            response_p50: Some(Duration::ZERO),
            failed: Some(0.0),
            ..Slo::default()
        };
        assert_eq!(
            misses(&measured(), &slo),
            [
                "send: response_p50 850 µs, bound 0 µs",
                "send: failed 0.2 %, bound 0 %",
            ]
        );
        let broken = Measured {
            ok_per_s: f64::NAN,
            ..measured()
        };
        let slo = Slo {
            ok_per_s: Some(5.0),
            ..Slo::default()
        };
        assert_eq!(misses(&broken, &slo), ["send: ok_per_s NaN, bound 5"]);
    }

    #[test]
    fn latencies_have_three_digits_and_a_fitting_unit() {
        let latencies_us = [
            0.0,
            7.0,
            850.0,
            999.6,
            31_231.0,
            100_000.0,
            999_600.0,
            12_345_678.0,
        ];
        assert_eq!(
            latencies_us.map(latency_text),
            [
                "0 µs", "7 µs", "850 µs", "1 ms", "31.2 ms", "100 ms", "1 s", "12.3 s"
            ]
        );
    }
}
