//! Decides whether the throughput of a run was steady. The mean over a window is meaningless if the
//! throughput drifts, or if the window starts before the system has warmed up.
//!
//! There are two tests of the throughput per whole second. A change must be significant, so that it
//! is not noise, and large, so that it matters.
//!
//! - Is there a trend? This is Mann–Kendall's test (Mann, Econometrica 13, 1945; Kendall, "Rank
//!   correlation methods", 1975) with the Theil–Sen slope (Sen, JASA 63, 1968). Both use the order
//!   or the median of pairs, so that a stalled second counts as one second, no matter how low it
//!   is.
//! - Do the first seconds differ from the rest? The change point is where the sum of absolute
//!   deviations from the medians on both sides is smallest. This follows MSER (White, "An effective
//!   truncation heuristic for bias reduction in simulation output", Simulation 69, 1997), which
//!   cuts where the rest fits one level best. MSER uses squared deviations, and then a single
//!   stalled second is enough to cut everything before it. A change in the second half of the
//!   window is not caused by a short warm-up, and is reported as a shift.
//!
//! The seconds are not independent, because a compaction or a slow disk lasts for several of them.
//! A test for independent values would find trends in noise. So both tests widen their variance by
//! the serial correlation. For Mann–Kendall this is the correction of Hamed and Rao (J. Hydrology
//! 204, 1998) on the ranks of the residuals. They estimate the correlation at every lag, which is
//! impossible with 20 values. Here it is the correlation of a first-order process: φ at lag 1, φ²
//! at lag 2, and so on. Pre-whitening would remove a part of the trend together with the noise.

use std::fmt;

use statrs::distribution::{ContinuousCDF as _, Normal};

/// The fewest whole seconds that are judged. With five values, noise would often look like a trend.
pub const LEAST_INTERVALS: usize = 20;
/// The most values that are judged. In longer series, neighbouring seconds are averaged, because
/// the tests need quadratic time and memory.
const MOST_VALUES: usize = 600;
/// A trend is significant if its probability by chance is below this.
pub const SIGNIFICANT: f64 = 0.01;
/// The smallest change that matters, as a share of the level. A smaller change does not invalidate
/// a run.
pub const LARGE: f64 = 0.10;
/// The smallest significant difference between the two parts, in standard deviations of the
/// difference. It is larger than for a fixed change point, because the test searches for the
/// largest difference. The value comes from simulations; `tests/loadgen/steady.rs` has the error rates.
const MIN_SIGMAS: f64 = 4.0;
/// The fewest values of a part. A single low second is a stall and not a part.
const LEAST_PART: usize = 2;
/// The largest serial correlation that is assumed. With 1, the values would have no information.
const MOST_CORRELATED: f64 = 0.9;
/// The assumed serial correlation is the estimate plus this many standard deviations: the upper end of a
/// one-sided 90 % interval. Without it, correlated noise would look like a trend twice as often as
/// [`SIGNIFICANT`] says (measured at φ = 0.5).
const MARGIN_SIGMAS: f64 = 1.28;

/// Whether a run was steady. Changes are shares: −0.23 is a fall by 23 %.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Steadiness {
    /// No test found a change.
    Steady,
    /// The throughput rises or falls over the whole window.
    Trend {
        /// The change over the window, as a share of the median.
        change: f64,
        /// The probability that independent values have such an order.
        p: f64,
    },
    /// The first seconds differ from the rest: the warm-up was too short.
    WarmUpShort {
        /// The number of these seconds.
        seconds: usize,
        /// Their difference from the rest, as a share of the rest's median.
        change: f64,
    },
    /// The throughput changes suddenly in the second half of the window, or drops to 0.
    Shift {
        /// The seconds before the change.
        seconds: usize,
        /// The change, as a share of the window's median, or of its mean if the median is 0.
        change: f64,
    },
    /// There are too few whole seconds.
    NotJudged {
        /// The number of whole seconds.
        intervals: usize,
    },
}

impl fmt::Display for Steadiness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = |change: f64| change.abs() * 100.0;
        let verb = |change: f64| if change < 0.0 { "falls" } else { "rises" };
        match *self {
            Steadiness::Steady => write!(f, "steady"),
            Steadiness::Trend { change, p } => {
                let (verb, percent) = (verb(change), percent(change));
                write!(f, "throughput {verb} by {percent:.0} % over the window ")?;
                if p < 0.0001 {
                    write!(f, "(Mann–Kendall, p < 0.0001)")
                } else {
                    write!(f, "(Mann–Kendall, p = {p:.4})")
                }
            }
            Steadiness::WarmUpShort { seconds, change } => {
                let side = if change < 0.0 { "below" } else { "above" };
                let percent = percent(change);
                write!(
                    f,
                    "the first {seconds} s are {percent:.0} % {side} the rest: the warm-up is too short"
                )
            }
            Steadiness::Shift { seconds, change } => {
                let (verb, percent) = (verb(change), percent(change));
                write!(
                    f,
                    "throughput {verb} by {percent:.0} % at once after {seconds} s"
                )
            }
            Steadiness::NotJudged { intervals } => {
                write!(
                    f,
                    "not judged: {intervals} intervals, {LEAST_INTERVALS} are needed"
                )
            }
        }
    }
}

/// Judges the throughput per second of a window, in the order of time. The values must be finite and not
/// negative. A part of a second at the end must be left out.
pub fn judge(per_second: &[f64]) -> Steadiness {
    debug_assert!(
        per_second
            .iter()
            .all(|value| value.is_finite() && *value >= 0.0),
        "a throughput is finite and not negative"
    );
    let intervals = per_second.len();
    if intervals < LEAST_INTERVALS {
        return Steadiness::NotJudged { intervals };
    }
    let seconds = intervals.div_ceil(MOST_VALUES);
    let mean = |values: &[f64]| values.iter().sum::<f64>() / values.len() as f64;
    let values: Vec<f64> = per_second.chunks_exact(seconds).map(mean).collect();
    let level = match median(&values) {
        0.0 => mean(&values),
        median => median,
    };
    if level == 0.0 {
        // No operation succeeded in any second. That is bad, but steady.
        return Steadiness::Steady;
    }
    let trend = trend(&values, level);
    let step = step(&values);
    let drift =
        (trend.p < SIGNIFICANT && trend.change.abs() > LARGE).then_some(Steadiness::Trend {
            change: trend.change,
            p: trend.p,
        });
    match (drift, step.verdict(level, seconds)) {
        // A drift also has a low half, and a step also raises later values. The better fit decides.
        (Some(_), Some(verdict)) if step.unexplained < trend.unexplained => verdict,
        (Some(drift), _) => drift,
        (None, Some(step)) => step,
        (None, None) => Steadiness::Steady,
    }
}

/// A line through the values.
struct Trend {
    change: f64,
    p: f64,
    /// The sum of the absolute deviations from the line.
    unexplained: f64,
}

fn trend(values: &[f64], level: f64) -> Trend {
    let n = values.len();
    let mut score = 0_i32;
    let mut slopes = Vec::with_capacity(n * (n - 1) / 2);
    for (later, value) in values.iter().enumerate() {
        for (earlier, before) in values[..later].iter().enumerate() {
            score += i32::from(value > before) - i32::from(value < before);
            slopes.push((value - before) / (later - earlier) as f64);
        }
    }
    let slope = median(&slopes);
    let residuals: Vec<f64> = (values.iter().enumerate())
        .map(|(at, value)| value - slope * at as f64)
        .collect();
    let variance = score_variance(values) * score_inflation(n, correlation(&residuals));
    // The score changes in steps of 2, so half a step is subtracted (Kendall's continuity correction).
    let distance = f64::from((score.abs() - 1).max(0));
    let p = if variance > 0.0 {
        2.0 * Normal::standard().sf(distance.abs() / variance.sqrt())
    } else {
        1.0
    };
    Trend {
        change: slope * n as f64 / level,
        p,
        unexplained: unexplained(&residuals),
    }
}

/// Returns the variance of Mann–Kendall's score for independent values with ties (Kendall 1975).
fn score_variance(values: &[f64]) -> f64 {
    let of = |t: usize| {
        let t = t as f64;
        t * (t - 1.0) * (2.0 * t + 5.0) / 18.0
    };
    let sorted = sorted(values);
    let ties = sorted.chunk_by(|a, b| a == b).map(|tie| of(tie.len()));
    of(values.len()) - ties.sum::<f64>()
}

/// Returns the factor by which the score's variance grows if ranks are correlated by `phi`^lag: n /
/// n* of Hamed and Rao 1998.
fn score_inflation(n: usize, phi: f64) -> f64 {
    let of = |n: f64| n * (n - 1.0) * (n - 2.0);
    1.0 + 2.0 * over_lags(n - 2, phi, |lag| of(n as f64 - lag)) / of(n as f64)
}

/// A change from one level to another.
struct LevelChange {
    /// The number of values before the change.
    at: usize,
    /// The number of all values.
    values: usize,
    /// The median before the change.
    before: f64,
    /// The median after the change.
    after: f64,
    /// The difference of the levels, in its standard deviations.
    distance: f64,
    /// The sum of the absolute deviations from the levels.
    unexplained: f64,
}

fn step(values: &[f64]) -> LevelChange {
    let n = values.len();
    let before = running_unexplained(values.iter());
    let after = running_unexplained(values.iter().rev());
    let unexplained = |at: usize| before[at] + after[n - at];
    let at = (LEAST_PART..=n - LEAST_PART)
        .min_by(|a, b| unexplained(*a).total_cmp(&unexplained(*b)))
        .expect("there are more values than two parts need");
    let unexplained = unexplained(at);

    let (first, second) = (sorted(&values[..at]), sorted(&values[at..]));
    let (before, after) = (median_of_sorted(&first), median_of_sorted(&second));
    // In a part with an even number of values, take the middle value that is nearer to the other
    // part: one of two values may be a stall.
    let (low, high) = if before < after {
        (first[at / 2], second[(n - at - 1) / 2])
    } else {
        (second[(n - at) / 2], first[(at - 1) / 2])
    };
    let difference = (high - low).max(0.0);

    let residuals: Vec<f64> = (values.iter().enumerate())
        .map(|(nth, value)| value - if nth < at { before } else { after })
        .collect();
    let phi = correlation(&residuals);
    // For normal values, the mean absolute deviation is √(2/π) standard deviations, and the
    // variance of the median is π/2 times that of the mean.
    let half_pi = std::f64::consts::FRAC_PI_2;
    let variance = (unexplained / (n - 2) as f64).powi(2) * half_pi;
    let of_mean =
        mean_inflation(at, phi) / at as f64 + mean_inflation(n - at, phi) / (n - at) as f64;
    let deviation = (variance * half_pi * of_mean).sqrt();
    let distance = if difference == 0.0 {
        0.0
    } else {
        // This is infinite if there is no noise.
        difference / deviation
    };
    LevelChange {
        at,
        values: n,
        before,
        after,
        distance,
        unexplained,
    }
}

impl LevelChange {
    /// Returns the verdict if the step is significant and large. Each value is the mean of `each`
    /// seconds.
    fn verdict(&self, level: f64, each: usize) -> Option<Steadiness> {
        let seconds = self.at * each;
        let (change, verdict) = if self.at <= self.values / 2 && self.after > 0.0 {
            let change = (self.before - self.after) / self.after;
            (change, Steadiness::WarmUpShort { seconds, change })
        } else {
            let change = (self.after - self.before) / level;
            (change, Steadiness::Shift { seconds, change })
        };
        (self.distance > MIN_SIGMAS && change.abs() > LARGE).then_some(verdict)
    }
}

/// Returns, for the first 0, 1, 2, … values, the sum of the absolute deviations from their median.
fn running_unexplained<'a>(values: impl Iterator<Item = &'a f64>) -> Vec<f64> {
    let mut sorted: Vec<f64> = Vec::new();
    let mut sums = vec![0.0];
    for value in values {
        let at = sorted.partition_point(|other| other < value);
        sorted.insert(at, *value);
        sums.push(deviation_sum(&sorted));
    }
    sums
}

fn unexplained(values: &[f64]) -> f64 {
    deviation_sum(&sorted(values))
}

fn deviation_sum(sorted: &[f64]) -> f64 {
    let middle = median_of_sorted(sorted);
    sorted.iter().map(|value| (value - middle).abs()).sum()
}

/// Returns the factor by which the variance of a mean of `n` values grows if they are correlated by
/// `phi`^lag.
fn mean_inflation(n: usize, phi: f64) -> f64 {
    1.0 + 2.0 * over_lags(n, phi, |lag| 1.0 - lag / n as f64)
}

/// Returns the sum of `weight(lag)` times `phi`^lag, over the lags from 1 to below `end`.
fn over_lags(end: usize, phi: f64, weight: impl Fn(f64) -> f64) -> f64 {
    let powers = std::iter::successors(Some(phi), |power| Some(power * phi));
    let terms = (1..end)
        .zip(powers)
        .map(|(lag, power)| weight(lag as f64) * power);
    terms.sum()
}

/// Returns a cautious estimate of the serial correlation at lag 1. It uses ranks, so that a stall
/// does not hide the correlation.
///
/// A sample underestimates the correlation by (1 + 4φ) / n (Marriott and Pope, Biometrika 41,
/// 1954), and by about 1 / n more after a line was fitted. The standard deviation of the corrected
/// estimate is √((1 − φ²) / n) (Bartlett, JRSS Suppl. 8, 1946); [`MARGIN_SIGMAS`] of these are added. A
/// negative correlation counts as 0, because the tests would otherwise be stricter than for
/// independent values.
fn correlation(residuals: &[f64]) -> f64 {
    let n = residuals.len() as f64;
    let middle = (n - 1.0) / 2.0;
    let ranks: Vec<f64> = ranks(residuals).iter().map(|rank| rank - middle).collect();
    let squares: f64 = ranks.iter().map(|rank| rank * rank).sum();
    if squares == 0.0 {
        return 0.0;
    }
    let products: f64 = ranks.windows(2).map(|pair| pair[0] * pair[1]).sum();
    let raw = products / squares;
    let phi = (raw + (2.0 + 4.0 * raw) / n).clamp(0.0, MOST_CORRELATED);
    (phi + MARGIN_SIGMAS * ((1.0 - phi * phi) / n).sqrt()).min(MOST_CORRELATED)
}

/// Returns the ranks from 0. Equal values get the mean of their ranks.
fn ranks(values: &[f64]) -> Vec<f64> {
    let mut order: Vec<usize> = (0..values.len()).collect();
    order.sort_unstable_by(|a, b| values[*a].total_cmp(&values[*b]));
    let mut ranks = vec![0.0; values.len()];
    let mut first = 0;
    for tie in order.chunk_by(|a, b| values[*a] == values[*b]) {
        for at in tie {
            ranks[*at] = first as f64 + (tie.len() - 1) as f64 / 2.0;
        }
        first += tie.len();
    }
    ranks
}

fn sorted(values: &[f64]) -> Vec<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    sorted
}

fn median(values: &[f64]) -> f64 {
    // There are n² / 2 slopes, so sorting all of them would take too long.
    let mut values = values.to_vec();
    let middle = values.len() / 2;
    let odd = values.len() % 2 == 1;
    let (below, upper, _) = values.select_nth_unstable_by(middle, f64::total_cmp);
    match below.iter().copied().max_by(f64::total_cmp) {
        Some(lower) if !odd => f64::midpoint(lower, *upper),
        _ => *upper,
    }
}

/// Returns the median of sorted values.
fn median_of_sorted(sorted: &[f64]) -> f64 {
    let n = sorted.len();
    f64::midpoint(sorted[(n - 1) / 2], sorted[n / 2])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns all permutations of the values.
    fn orders(values: &[f64]) -> Vec<Vec<f64>> {
        if values.is_empty() {
            return vec![vec![]];
        }
        let mut all = Vec::new();
        for first in 0..values.len() {
            let mut rest = values.to_vec();
            let value = rest.remove(first);
            for mut order in orders(&rest) {
                order.push(value);
                all.push(order);
            }
        }
        all
    }

    #[test]
    fn the_variance_of_the_score_is_that_over_all_orders() {
        for values in [
            &[1.0, 2.0, 3.0, 4.0, 5.0, 6.0][..],
            &[1.0, 1.0, 2.0, 3.0, 3.0, 3.0],
            &[7.0; 5],
        ] {
            let orders = orders(values);
            let score = |order: &Vec<f64>| -> f64 {
                (0..order.len())
                    .flat_map(|later| (0..later).map(move |earlier| (earlier, later)))
                    .map(|(earlier, later)| match order[later] - order[earlier] {
                        0.0 => 0.0,
                        difference => difference.signum(),
                    })
                    .sum()
            };
            let squares: f64 = orders.iter().map(|order| score(order).powi(2)).sum();
            let wanted = squares / orders.len() as f64;
            let variance = score_variance(values);
            assert!((variance - wanted).abs() < 1e-9, "{variance} for {wanted}");
        }
    }

    #[test]
    fn a_line_has_its_slope_and_the_highest_score() {
        let values: Vec<f64> = (0..20).map(|at| 100.0 + 2.0 * f64::from(at)).collect();
        let line = trend(&values, 119.0);
        assert!((line.change - 40.0 / 119.0).abs() < 1e-12);
        // All 190 pairs rise; the variance is 20 · 19 · 45 / 18.
        assert_eq!(line.p, 2.0 * Normal::standard().sf(189.0 / 950_f64.sqrt()));
        assert_eq!(line.unexplained, 0.0);
    }

    #[test]
    fn correlation_widens_the_variance_of_a_mean() {
        let (n, phi) = (7_i32, 0.6_f64);
        let pairs = (0..n).flat_map(|a| (0..n).map(move |b| (a - b).abs()));
        let wanted = pairs.map(|lag| phi.powi(lag)).sum::<f64>() / f64::from(n);
        assert!((mean_inflation(7, phi) - wanted).abs() < 1e-12);
        assert_eq!(
            (mean_inflation(7, 0.0), score_inflation(7, 0.0)),
            (1.0, 1.0)
        );
        assert!(score_inflation(50, 0.5) > 2.5 && score_inflation(50, 0.5) < 3.0);
    }

    #[test]
    fn equal_values_share_a_rank() {
        assert_eq!(ranks(&[5.0, 1.0, 5.0, 9.0]), [1.5, 0.0, 1.5, 3.0]);
        assert_eq!(median(&[4.0, 1.0, 3.0, 2.0]), 2.5);
        assert_eq!(median(&[3.0, 1.0, 2.0]), 2.0);
    }
}
