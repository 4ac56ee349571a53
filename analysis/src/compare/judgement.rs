//! The regressions found in a comparison, and whether the check passed.

use super::rows::OperationKey;

/// The result of [`Comparison::find_regressions`](super::Comparison::find_regressions).
#[derive(Clone, Debug, Default)]
pub struct Regressions {
    /// The largest change for the worse that is accepted, as a fraction.
    pub limit: f64,
    /// A line for each regression: what became how much slower.
    pub found: Vec<String>,
    /// A line for everything that the first side has, but that could not be judged, with the
    /// reason, and for whatever else could hide a regression.
    pub not_judged: Vec<String>,
    /// The number of rows that were judged.
    pub judged: usize,
    /// The number of rows that were not judged because the first side has no value to compare with.
    pub without_baseline: usize,
    /// The indexes of the regressions in the comparison's rows.
    pub(super) rows: Vec<usize>,
    /// The indexes of the regressions in the comparison's stalls.
    pub(super) stalls: Vec<usize>,
    /// The operations whose statistics `not_judged` cites. The terminal lists their rows.
    pub(super) cited_operations: Vec<OperationKey>,
}

/// Whether a comparison has regressions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Judgement {
    /// Everything was judged, and there is no regression.
    Passed,
    /// There is a regression.
    Regressed,
    /// No regression was found, but something could not be judged.
    Incomplete,
}

impl Regressions {
    /// Returns the judgement on all rows together.
    pub fn judgement(&self) -> Judgement {
        if !self.found.is_empty() {
            Judgement::Regressed
        } else if self.judged == 0 || !self.not_judged.is_empty() {
            Judgement::Incomplete
        } else {
            Judgement::Passed
        }
    }
}
