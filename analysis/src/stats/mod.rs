//! Statistics behind the claims of reports and comparisons.
//!
//! The unit is the trial. The thousands of operations in a run are not independent observations,
//! because they share a cluster, its elections and its disk. No estimate rejects a trial as an
//! outlier.
//!
//! - [`rate`]: all operations divided by all seconds, with a 95 % confidence interval;
//! - [`typical`]: the geometric mean, for numbers that cannot be added up, such as percentiles;
//! - [`Sample::divided_by`]: the ratio of two such values, and the test for a difference;
//! - [`judge`]: the verdict that readers see.
//!
//! Every interval is Student's, on one number for each trial ([`Mean`]). For rates, percentiles and
//! ratios, that number is on a logarithmic scale ([`LogMean`]). A comparison of many rows widens
//! its intervals by Bonferroni's rule.
//!
//! [`student`] computes Student's distribution.
//!
//! `simulation_tests.rs` measures how often the intervals cover the true value. All methods assume
//! that a sample shows the spread of its trials. So coverage drops if a small sample misses a
//! rare stall or a second mode.

mod estimate;
mod log_mean;
mod mean;
mod responses;
mod sample;
mod verdict;

pub mod student;

#[cfg(test)]
pub(crate) mod simulation_tests;

pub use estimate::{CONFIDENCE, Estimate, Interval, MIN_TRIALS, typical};
pub use log_mean::LogMean;
pub use mean::Mean;
pub(crate) use mean::confidence;
pub(crate) use responses::Responses;
pub use sample::{Sample, rate};
pub use verdict::{ALPHA, Better, NOISE, Verdict, judge};

/// Simes' global test (Biometrika 73, 1986): whether any of `tests` tests is significant, given
/// their lowest `p_values`. Unlike Bonferroni's test, it gains power if many tests agree.
pub(crate) fn any_is_significant(mut p_values: Vec<f64>, tests: usize) -> bool {
    p_values.sort_by(f64::total_cmp);
    let mut ranked = p_values.iter().zip(1..);
    ranked.any(|(p, rank)| p * (tests as f64) < ALPHA * f64::from(rank))
}
