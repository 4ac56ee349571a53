//! Compares how many trials of each side stalled.
//!
//! A stall in a few trials hardly moves the geometric mean over trials, but widens the rate's
//! interval until it shows no loss. So stalls are counted: a trial scores 1 if it stalled and 0 if
//! not, and the difference of the shares gets Student's interval.

use super::absolute_change::AbsoluteChange;
use super::pairs::{Pair, PairKind, Selection};
use super::rows::{Correction, in_ratio_order};
use super::trial::{Trial, TrialValue};
use crate::groups::pairing::SharedTrials;
use crate::stats::{Estimate, Verdict};

/// How many trials of a configuration stalled on each side. It exists only if at least one did.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stalls {
    /// The index of the configuration's pair in the comparison.
    pub(super) pair: usize,
    pub(super) sides: [StallCount; 2],
    /// The change in the share of trials that stalled.
    pub(super) change: AbsoluteChange,
}

/// How many of the compared trials of one side stalled.
#[derive(Clone, Copy, Debug)]
pub(super) struct StallCount {
    pub(super) stalled: usize,
    pub(super) trials: usize,
}

impl Stalls {
    /// Returns the stalls of all systems under test.
    pub(super) fn for_pairs(
        pairs: &[Pair],
        selection: Selection,
        noise: f64,
        correction: Correction,
    ) -> Vec<Stalls> {
        let under_test = (0..pairs.len()).filter(|index| pairs[*index].kind == PairKind::UnderTest);
        let tests = match correction {
            Correction::Bonferroni => under_test.clone().count(),
            Correction::Uncorrected => 1,
        };
        under_test
            .filter_map(|index| Stalls::for_pair(index, &pairs[index], selection, noise, tests))
            .collect()
    }

    fn for_pair(
        index: usize,
        pair: &Pair,
        selection: Selection,
        noise: f64,
        tests: usize,
    ) -> Option<Stalls> {
        let stall_us = pair.stall_us();
        let score = |trial: &Trial| {
            let score = f64::from(trial.waits?.has_stall(stall_us));
            Some((trial.round, TrialValue::Known(score)))
        };
        let sides = pair
            .trials(selection)
            .map(|side| side.iter().filter_map(score).collect::<Vec<_>>());
        let values = in_ratio_order(sides, pair.may_be_interleaved);
        let shared = SharedTrials::new(values.each_ref().map(Vec::as_slice));
        let counts = |side: &[&TrialValue]| StallCount {
            stalled: side
                .iter()
                .filter(|value| value.known() == Some(1.0))
                .count(),
            trials: side.len(),
        };
        // The noise is a share of all trials, and not of those that stalled.
        let mut change = AbsoluteChange::new(&shared, [false; 2], noise, 0.0)?;
        change.tests = tests as f64;
        let stalls = Stalls {
            pair: index,
            // `shared` is in ratio order, with the second side first.
            sides: [1, 0].map(|side| counts(&shared.sides[side])),
            change,
        };
        if stalls.sides.iter().all(|side| side.stalled == 0) {
            return None;
        }
        Some(stalls)
    }

    /// As for a ratio, a significant change is noise only if its whole interval is.
    pub(super) fn verdict(&self) -> Verdict {
        let Some(interval) = self.change.rise().interval else {
            return Verdict::TooFewTrials;
        };
        if interval.high.max(-interval.low) <= self.change.threshold {
            Verdict::WithinNoise
        } else if interval.low > 0.0 {
            Verdict::Slower
        } else if interval.high < 0.0 {
            Verdict::Faster
        } else {
            Verdict::NoDifferenceSeen
        }
    }

    /// Returns the share of trials that stalled on the second side, minus that on the first.
    pub(super) fn stall_rate_increase(&self) -> Estimate {
        self.change.rise().converted(|share| share.clamp(-1.0, 1.0))
    }
}
