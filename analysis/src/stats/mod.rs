//! Statistics behind the claims of reports and comparisons.
//!
//! The unit is the trial. The thousands of operations in a run are not independent observations,
//! because they share a cluster, its elections and its disk. No estimate rejects a trial as an
//! outlier.
//!
//! Reports and comparisons pool their trials:
//!
//! - [`rate`]: all operations divided by all seconds, with a 95 % confidence interval;
//! - [`rate_ratio`], [`paired_rate_ratio`]: the quotient of two such rates, and a test for a
//!   difference;
//! - [`judge`]: the verdict that readers see.
//!
//! Every interval is Student's, on one number for each trial (`sample.rs`, `log_mean.rs`). A
//! comparison of many rows widens its intervals by Bonferroni's rule.
//!
//! Numbers that cannot be added up, such as the percentiles of trials, get tests on their
//! logarithms:
//!
//! - [`typical`]: the geometric mean over trials, with its interval;
//! - [`ratio`], [`welch`]: the ratio of two such means, and the test for a difference;
//! - [`paired()`]: both for trials that were measured in pairs.
//!
//! [`student`] computes Student's distribution.
//!
//! `simulation_tests.rs` measures how often the intervals cover the true value. All methods assume
//! that a sample shows the spread of its trials. So coverage drops if a small sample misses a
//! rare stall or a second mode.

mod estimate;
mod log_mean;
mod paired;
mod responses;
mod sample;
mod significance;
mod verdict;

pub mod student;

#[cfg(test)]
pub(crate) mod simulation_tests;

pub use estimate::{CONFIDENCE, Estimate, Interval, MIN_TRIALS, ratio, typical};
pub(crate) use log_mean::{LogMean, confidence};
pub use paired::{Paired, paired};
pub(crate) use responses::Responses;
pub(crate) use sample::Sample;
pub use sample::{paired_rate_ratio, rate, rate_ratio};
pub use significance::{Welch, welch};
pub use verdict::{ALPHA, Better, NOISE, Verdict, judge};

/// Simes' global test (Biometrika 73, 1986): whether any of `tests` tests is significant, given
/// their lowest `p_values`. Unlike Bonferroni's test, it gains power if many tests agree.
pub(crate) fn any_is_significant(mut p_values: Vec<f64>, tests: usize) -> bool {
    p_values.sort_by(f64::total_cmp);
    let mut ranked = p_values.iter().zip(1..);
    ranked.any(|(p, rank)| p * (tests as f64) < ALPHA * f64::from(rank))
}
