//! Decides whether a load was steady. If it was not, its figures depend on the warm-up and on the measured time.
//!
//! A change must be large, so that it matters, and beyond the noise. The noise is estimated from the differences between
//! neighbouring values (von Neumann's mean square successive difference). A drift hardly raises this estimate, while ticks and
//! single stalls do, so they do not pass for a drift.

use std::fmt;
use std::time::Duration;

use telegraft_formats::workload::with_commas;

use super::backlog::Backlog;
use super::recorder::Window;

/// The smallest change that matters, as a share of the mean.
pub const LARGE: f64 = 0.10;
/// The fewest response times that the measured time must last.
pub const LEAST_RESPONSE_TIMES: u32 = 3;
/// The start and the end of a series are compared in several lengths. These are their shares of the series.
const ENDS: [f64; 4] = [0.075, 0.125, 0.25, 0.5];
/// A change at one end must shift the mean of the whole series by this share.
const LEAST_EFFECT: f64 = 0.025;
/// A change must also outweigh a pause of this length, which any busy machine has.
const HICCUP: Duration = Duration::from_millis(50);
/// A change is beyond the noise if it is so many standard deviations.
const SIGMAS: f64 = 4.5;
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
    /// The measured time has too few of these response times.
    ShortDuration(Duration),
    /// The warm-up is shorter than this response time.
    ShortWarmup(Duration),
    /// The successes per second changed.
    Rate(Change),
    /// The median response time of an open loop changed, in microseconds.
    Response(Change),
}

impl fmt::Display for Unsteady {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = |it: f64| with_commas(&format!("{it:.*}", usize::from(it < 9.95)));
        let ms = |time: Duration| number(time.as_secs_f64() * 1e3);
        let moved = |Change { from, to }, unit: f64| {
            let verb = if to < from { "fell" } else { "rose" };
            format!(
                "{verb} from {} to {}",
                number(from / unit),
                number(to / unit)
            )
        };
        f.write_str(&match *self {
            Unsteady::ShortDuration(time) => format!(
                "the measured time is too short for a response time of {} ms",
                ms(time)
            ),
            Unsteady::ShortWarmup(time) => format!(
                "the warm-up is too short for a response time of {} ms",
                ms(time)
            ),
            Unsteady::Rate(change) => format!("throughput {} ops/s", moved(change, 1.0)),
            Unsteady::Response(change) => {
                format!("the median response time {} ms", moved(change, 1e3))
            }
        })
    }
}

/// Says why a constant load was not steady, if it was not. `p50_us` has the median response time of each second, or 0.
pub fn judge(
    backlog: &Backlog,
    window: Window,
    p50_us: &[u64],
    is_overloaded: bool,
) -> Option<Unsteady> {
    let length = window.length();
    let rate = drift(&backlog.rates(window), length).map(Unsteady::Rate);
    if is_overloaded {
        // The overload explains why response times are long, and why they grow.
        return rate;
    }
    let medians = p50_us.iter().take(length.as_secs() as usize);
    let medians = Vec::from_iter(medians.filter(|us| **us > 0).map(|us| *us as f64));
    // In a closed loop, the response time follows from the rate.
    let response = drift(&medians, length).filter(|it| {
        backlog.is_open() && it.from.max(it.to) >= RESPONSE_FACTOR * it.from.min(it.to)
    });
    (response.map(Unsteady::Response))
        .or_else(|| too_short(backlog.typical_service(window)?, backlog.warmup(), length))
        .or(rate)
}

/// Says which time is too short for this mean `response` time, if one is.
fn too_short(response: Duration, warmup: Duration, duration: Duration) -> Option<Unsteady> {
    if duration < response * LEAST_RESPONSE_TIMES {
        return Some(Unsteady::ShortDuration(response));
    }
    (response > warmup + duration.mul_f64(LEAST_EFFECT)).then_some(Unsteady::ShortWarmup(response))
}

/// Returns the change between the start and the end of a series, if it is large and beyond the noise. The values belong to equal
/// slices of a time of this `length`.
pub fn drift(values: &[f64], length: Duration) -> Option<Change> {
    let count = values.len();
    let mean = |values: &[f64]| values.iter().sum::<f64>() / values.len() as f64;
    let squares = values.windows(2).map(|it| (it[1] - it[0]).powi(2));
    let variance_of_difference = mean(&Vec::from_iter(squares));
    let least_effect = LEAST_EFFECT.max(HICCUP.div_duration_f64(length));
    ENDS.into_iter().find_map(|share| {
        let end = Some((share * count as f64) as usize).filter(|end| *end > 1)?;
        let (from, to) = (mean(&values[..end]), mean(&values[count - end..]));
        let large = mean(values) * LARGE.max(least_effect / share);
        let noise = SIGMAS * (variance_of_difference / end as f64).sqrt();
        ((to - from).abs() > large.max(noise)).then_some(Change { from, to })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::draw::Draws;

    const LENGTH: Duration = Duration::from_secs(10);

    /// Returns in how many of 1,000 series a drift is found. `level` gets the time from 0 to 1. The noise of neighbouring
    /// values has the correlation `phi`.
    fn found(noise: f64, phi: f64, level: impl Fn(f64) -> f64) -> usize {
        let drifts = |seed: &u64| {
            let mut draws = Draws::new(*seed, 0, 0);
            let mut state = draws.normal();
            let values = (0..40).map(|at| {
                state = phi * state + (1.0 - phi * phi).sqrt() * draws.normal();
                level(f64::from(at) / 40.0) * (1.0 + noise * state)
            });
            drift(&Vec::from_iter(values), LENGTH).is_some()
        };
        (0..1_000).filter(drifts).count()
    }

    #[test]
    fn noise_a_small_drift_and_one_stall_are_steady() {
        for (noise, phi) in [(0.01, 0.0), (0.2, 0.0), (0.01, 0.5), (0.05, 0.5)] {
            let count = found(noise, phi, |_| 1.0);
            assert!(count < 10, "noise {noise}, φ {phi}: {count}");
        }
        assert_eq!(found(0.01, 0.0, |at| 1.0 + 0.05 * at), 0);
        for stall in 0..40 {
            let level = |at| f64::from(at != f64::from(stall) / 40.0);
            assert_eq!(found(0.02, 0.0, level), 0, "slice {stall}");
        }
        for values in [&[][..], &[1.0], &[1.0, 9.0, 99.0], &[0.0; 40]] {
            assert_eq!(drift(values, LENGTH), None);
        }
    }

    #[test]
    fn drifts_curves_and_steps_are_found() {
        assert!(found(0.02, 0.0, |at| 1.0 + 0.15 * (at - 0.5)) > 900);
        assert_eq!(found(0.02, 0.0, |at| 1.0 - 0.2 * at), 1_000);
        assert_eq!(found(0.05, 0.0, |at| (0.1 + at).powf(-0.5)), 1_000);
        assert!(found(0.05, 0.5, |at| if at < 0.17 { 0.7 } else { 1.0 }) > 950);
        assert_eq!(found(0.05, 0.0, |at| f64::from(at < 0.9)), 1_000);
    }

    #[test]
    fn the_reasons_name_their_figures() {
        let ms = Duration::from_millis;
        let said =
            |warmup, duration| Some(too_short(ms(1_280), ms(warmup), ms(duration))?.to_string());
        assert_eq!(
            said(100, 350).unwrap(),
            "the measured time is too short for a response time of 1,280 ms"
        );
        assert!(
            said(100, 10_000)
                .unwrap()
                .starts_with("the warm-up is too short")
        );
        assert_eq!([said(1_300, 4_000), said(0, 60_000)], [None, None]);
        let fall = Unsteady::Rate(Change {
            from: 88.2,
            to: 4.14,
        });
        assert_eq!(fall.to_string(), "throughput fell from 88 to 4.1 ops/s");
    }
}
