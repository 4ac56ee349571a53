//! Statistics behind the claims of reports and comparisons.
//!
//! The unit is the trial: one run of a configuration yields one number (a throughput, a
//! percentile). The thousands of operations in a run are not independent observations, because they
//! share a cluster, its elections and its disk. All numbers are positive and their errors multiply,
//! so means, intervals and tests use logarithms:
//!
//! - [`typical`]: the geometric mean over trials, with a 95 % confidence interval;
//! - [`ratio`]: the ratio of two configurations, with Welch's interval;
//! - [`welch`]: a test for a difference between two configurations;
//! - [`paired()`]: the ratio and the test for trials that were measured in pairs;
//! - [`holm`]: adjusts the p-values of a table, so that a long table raises no more false alarms
//!   than a short one;
//! - [`judge`]: the verdict that readers see.
//!
//! [`student`] computes Student's distribution. No trial is ever rejected as an outlier.
//!
//! The methods assume that the logarithms of trials are independent and roughly normal.
//! `simulation_tests.rs` measures how often the intervals cover the true value over 3, 5 and 10
//! trials: 94.0, 94.7 and 94.9 % for log-normal trials, and 92.8 to 95.0 % for normal, uniform and
//! exponential ones. Coverage is worse for two modes, because three trials may all come from the
//! same one (75 %), and for one outlier in ten trials, because most small samples have no outlier
//! (63, 46 and 65 %).

mod estimate;
mod paired;
mod significance;
mod verdict;

pub mod student;

#[cfg(test)]
mod simulation_tests;

pub use estimate::{CONFIDENCE, Estimate, Interval, MIN_TRIALS, ratio, typical};
pub use paired::{Paired, paired};
pub use significance::{Welch, holm, welch};
pub use verdict::{ALPHA, Better, NOISE, Verdict, judge};
