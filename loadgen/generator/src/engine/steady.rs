//! Decides whether a load was in a steady state. If it was not, its results depend on the warm-up
//! and on the measured time.
//!
//! A change must be large, so that it matters, and beyond the noise. The noise is estimated from
//! the differences between neighbouring values (von Neumann's mean square successive difference). A
//! drift hardly raises this estimate, while periodic bursts and single stalls do, so they are not
//! mistaken for a drift.

use std::fmt;
use std::time::Duration;

use telegraft_formats::workload::with_commas;

use super::backlog::Backlog;
use super::recorder::Window;

/// The smallest change that matters, as a fraction of the mean.
pub const LARGE: f64 = 0.10;
/// The measured time must be at least this multiple of the response time.
pub const MIN_RESPONSE_TIMES: u32 = 3;
/// The start and the end of a series are compared at each of these lengths, given as fractions of
/// the series.
const END_FRACTIONS: [f64; 4] = [0.075, 0.125, 0.25, 0.5];
/// A change at one end must shift the mean of the whole series by this fraction.
const MIN_EFFECT: f64 = 0.025;
/// A change must also outweigh a pause of this length, which any busy machine has.
const TOLERATED_PAUSE: Duration = Duration::from_millis(50);
/// A change is beyond the noise if it exceeds this many standard deviations.
const NOISE_SIGMAS: f64 = 4.5;
/// Response times vary more than rates, so their median must change by this factor.
const RESPONSE_FACTOR: f64 = 2.0;

/// The levels of a series at its start and at its end.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Change {
    /// The mean of the first values.
    pub from: f64,
    /// The mean of the last values.
    pub to: f64,
}

/// Why a load was not steady.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Unsteady {
    /// The measured time is too short for this response time.
    ShortDuration(Duration),
    /// The warm-up is shorter than this response time.
    ShortWarmup(Duration),
    /// The successes per second changed.
    Rate(Change),
    /// The median response time of an open loop changed, in microseconds.
    Response(Change),
}

/// Formats a value with one decimal if it rounds to less than 10, and otherwise with none.
fn format_value(value: f64) -> String {
    let decimals = if value < 9.95 { 1 } else { 0 };
    with_commas(&format!("{value:.decimals$}"))
}

fn format_ms(time: Duration) -> String {
    format_value(time.as_secs_f64() * 1e3)
}

/// Describes a change, with its levels divided by `unit`.
fn describe_change(Change { from, to }: Change, unit: f64) -> String {
    let verb = if to < from { "fell" } else { "rose" };
    format!(
        "{verb} from {} to {}",
        format_value(from / unit),
        format_value(to / unit)
    )
}

impl fmt::Display for Unsteady {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match *self {
            Unsteady::ShortDuration(time) => format!(
                "the measured time is too short for a response time of {} ms",
                format_ms(time)
            ),
            Unsteady::ShortWarmup(time) => format!(
                "the warm-up is too short for a response time of {} ms",
                format_ms(time)
            ),
            Unsteady::Rate(change) => format!("throughput {} ops/s", describe_change(change, 1.0)),
            Unsteady::Response(change) => {
                format!(
                    "the median response time {} ms",
                    describe_change(change, 1e3)
                )
            }
        })
    }
}

/// Says why a constant load was not steady, if it was not. `p50_us` has the median response time of
/// each second, or 0.
pub fn judge(
    backlog: &Backlog,
    window: Window,
    p50_us: &[u64],
    is_overloaded: bool,
) -> Option<Unsteady> {
    let length = window.length();
    let rate_drift = drift(&backlog.rates(window), length).map(Unsteady::Rate);
    if is_overloaded {
        // The overload explains why response times are long, and why they grow.
        return rate_drift;
    }
    // In a closed loop, the response time follows from the rate.
    if backlog.is_open()
        && let Some(change) = response_drift(p50_us, length)
    {
        return Some(Unsteady::Response(change));
    }
    if let Some(service) = backlog.median_service_time(window)
        && let Some(reason) = check_durations(service, backlog.warmup(), length)
    {
        return Some(reason);
    }
    rate_drift
}

/// Returns the drift of the median response time over the whole seconds, if it reaches
/// [`RESPONSE_FACTOR`].
fn response_drift(p50_us: &[u64], length: Duration) -> Option<Change> {
    let whole_seconds = p50_us.iter().take(length.as_secs() as usize);
    let medians: Vec<f64> = whole_seconds
        .filter(|us| **us > 0)
        .map(|us| *us as f64)
        .collect();
    let change = drift(&medians, length)?;
    let Change { from, to } = change;
    if from.max(to) >= RESPONSE_FACTOR * from.min(to) {
        Some(change)
    } else {
        None
    }
}

/// Checks whether the measured time or the warm-up is too short for this mean `response` time.
fn check_durations(response: Duration, warmup: Duration, duration: Duration) -> Option<Unsteady> {
    if duration < response * MIN_RESPONSE_TIMES {
        return Some(Unsteady::ShortDuration(response));
    }
    if response > warmup + duration.mul_f64(MIN_EFFECT) {
        return Some(Unsteady::ShortWarmup(response));
    }
    None
}

/// Returns the change between the start and the end of a series, if it is large and beyond the
/// noise. The values belong to equal slices of a time of this `length`.
pub fn drift(values: &[f64], length: Duration) -> Option<Change> {
    let count = values.len();
    let squared_differences: Vec<f64> = values
        .array_windows()
        .map(|[earlier, later]| (later - earlier).powi(2))
        .collect();
    let variance_of_difference = mean(&squared_differences);
    let min_effect = MIN_EFFECT.max(TOLERATED_PAUSE.div_duration_f64(length));
    for fraction in END_FRACTIONS {
        let end_len = (fraction * count as f64) as usize;
        if end_len < 2 {
            continue;
        }
        let from = mean(&values[..end_len]);
        let to = mean(&values[count - end_len..]);
        let min_change = mean(values) * LARGE.max(min_effect / fraction);
        let noise = NOISE_SIGMAS * (variance_of_difference / end_len as f64).sqrt();
        if (to - from).abs() > min_change.max(noise) {
            return Some(Change { from, to });
        }
    }
    None
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::draw::Draws;

    const LENGTH: Duration = Duration::from_secs(10);

    /// Returns in how many of 1,000 series a drift is found. `level` gets the time from 0 to 1. The
    /// noise of neighbouring values has the correlation `phi`.
    fn count_drifts(noise: f64, phi: f64, level: impl Fn(f64) -> f64) -> usize {
        let drifts = |seed: &u64| {
            let mut draws = Draws::new(*seed, 0, 0);
            let mut state = draws.normal();
            let values = (0..40).map(|at| {
                state = phi * state + (1.0 - phi * phi).sqrt() * draws.normal();
                level(f64::from(at) / 40.0) * (1.0 + noise * state)
            });
            drift(&values.collect::<Vec<_>>(), LENGTH).is_some()
        };
        (0..1_000).filter(drifts).count()
    }

    #[test]
    fn noise_a_small_drift_and_one_stall_are_steady() {
        for (noise, phi) in [(0.01, 0.0), (0.2, 0.0), (0.01, 0.5), (0.05, 0.5)] {
            let count = count_drifts(noise, phi, |_| 1.0);
            assert!(count < 10, "noise {noise}, φ {phi}: {count}");
        }
        assert_eq!(count_drifts(0.01, 0.0, |at| 1.0 + 0.05 * at), 0);
        for stall in 0..40 {
            let level = |at| f64::from(at != f64::from(stall) / 40.0);
            assert_eq!(count_drifts(0.02, 0.0, level), 0, "slice {stall}");
        }
        for values in [&[][..], &[1.0], &[1.0, 9.0, 99.0], &[0.0; 40]] {
            assert_eq!(drift(values, LENGTH), None);
        }
    }

    #[test]
    fn drifts_curves_and_steps_are_found() {
        assert!(count_drifts(0.02, 0.0, |at| 1.0 + 0.15 * (at - 0.5)) > 900);
        assert_eq!(count_drifts(0.02, 0.0, |at| 1.0 - 0.2 * at), 1_000);
        assert_eq!(count_drifts(0.05, 0.0, |at| (0.1 + at).powf(-0.5)), 1_000);
        assert!(count_drifts(0.05, 0.5, |at| if at < 0.17 { 0.7 } else { 1.0 }) > 950);
        assert_eq!(count_drifts(0.05, 0.0, |at| f64::from(at < 0.9)), 1_000);
    }

    #[test]
    fn the_reasons_include_their_values() {
        let ms = Duration::from_millis;
        let reason = |warmup, duration| {
            Some(check_durations(ms(1_280), ms(warmup), ms(duration))?.to_string())
        };
        assert_eq!(
            reason(100, 350).unwrap(),
            "the measured time is too short for a response time of 1,280 ms"
        );
        assert!(
            reason(100, 10_000)
                .unwrap()
                .starts_with("the warm-up is too short")
        );
        assert_eq!([reason(1_300, 4_000), reason(0, 60_000)], [None, None]);
        let fall = Unsteady::Rate(Change {
            from: 88.2,
            to: 4.14,
        });
        assert_eq!(fall.to_string(), "throughput fell from 88 to 4.1 ops/s");
    }
}
