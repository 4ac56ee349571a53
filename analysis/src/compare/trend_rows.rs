//! The values of all sides of a trend, and the steps between them.

use std::time::SystemTime;

use super::rows::{MetricRow, SideSample};
use super::trial::Statistic;
use crate::groups::pairing::Difference;

/// Each statistic, followed across the compared sets of results.
#[derive(Debug)]
pub(super) struct Trend {
    /// The sides in the order in which they were given.
    pub(super) sides: Vec<TrendSide>,
    pub(super) rows: Vec<TrendRow>,
}

impl Trend {
    /// Returns the first two neighbours that were measured in the opposite order.
    pub(super) fn measured_out_of_order(&self) -> Option<[&TrendSide; 2]> {
        let dated = self.sides.iter().filter(|side| side.started.is_some());
        let mut neighbours = dated.clone().zip(dated.skip(1));
        let (one, next) = neighbours.find(|(one, next)| one.started > next.started)?;
        Some([one, next])
    }
}

#[derive(Debug)]
pub(super) struct TrendSide {
    pub(super) letter: &'static str,
    /// The names of all directories or files.
    pub(super) name: String,
    /// The name in sentences.
    pub(super) short_name: String,
    /// When the first run started; unknown for other tools.
    pub(super) started: Option<SystemTime>,
    /// The revisions of the build, if they are known.
    pub(super) revision: Option<String>,
}

/// One statistic of one operation, such as the p99 of sends, over all sides of a trend.
#[derive(Debug)]
pub(super) struct TrendRow {
    pub(super) workload: String,
    pub(super) system: String,
    pub(super) op: String,
    pub(super) statistic: Statistic,
    /// Whether the row covers all operations of its workload, as in [`MetricRow::is_total`].
    pub(super) is_total: bool,
    /// The trials of each side.
    pub(super) values: Vec<SideSample>,
    /// Whether the values of all sides may be divided by each other.
    pub(super) has_ratios: bool,
    /// The index in the comparison's rows of the change from the first to the last side; `None` if
    /// one of them lacks the configuration.
    pub(super) change: Option<usize>,
    /// The significant changes between one side and the next.
    pub(super) steps: Vec<Step>,
}

/// Returns the first of `steps` in the direction of `change`.
pub(super) fn step_towards<'a>(steps: &'a [Step], change: &MetricRow) -> Option<&'a Step> {
    steps
        .iter()
        .find(|step| Some(step.change.verdict()) == change.verdict())
}

/// A point in a trend at which the values changed. It compares the sides since the previous step
/// with those up to the next.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    /// The index of the first side after the step.
    pub(super) next_side: usize,
    pub(super) change: Difference,
}
