//! Statistics behind the claims of reports and comparisons.
//!
//! The unit is the trial. The thousands of operations in a run are not independent observations,
//! because they share a cluster, its elections and its disk. No figure rejects a trial as an outlier.
//!
//! Reports and comparisons pool their trials:
//!
//! - [`rate`]: all operations divided by all seconds, with a 95 % confidence interval;
//! - [`rate_ratio`], [`paired_rate_ratio`]: the quotient of two such rates, and a test for a difference;
//! - [`holm`]: adjusts the p-values of a table, so that a long table raises no more false alarms
//!   than a short one;
//! - [`judge`]: the verdict that readers see.
//!
//! A percentile is that of all trials' histograms together (`percentile.rs`). One stall can move it far, so two percentiles
//! are compared by those of their typical trials (`sample.rs`).
//!
//! Numbers that cannot be added up, such as the percentiles that another tool has printed, get tests on
//! their logarithms:
//!
//! - [`typical`]: the geometric mean over trials, with its interval;
//! - [`ratio`], [`welch`]: the ratio of two such means, and the test for a difference;
//! - [`paired()`]: both for trials that were measured in pairs.
//!
//! [`student`] computes Student's distribution.
//!
//! `simulation_tests.rs` measures how often the intervals cover the true value. All methods assume
//! that a sample shows the spread of its trials. So they cover it less often if a few trials miss a
//! rare stall or a second mode.

mod estimate;
mod paired;
mod percentile;
mod sample;
mod significance;
mod verdict;

pub mod student;

#[cfg(test)]
pub(crate) mod simulation_tests;

pub use estimate::{CONFIDENCE, Estimate, Interval, MIN_TRIALS, ratio, typical};
pub use paired::{Paired, paired};
pub(crate) use percentile::{Responses, percentile};
pub(crate) use sample::Sample;
pub use sample::{paired_rate_ratio, rate, rate_ratio};
pub use significance::{Welch, holm, welch};
pub use verdict::{ALPHA, Better, NOISE, Verdict, judge};
