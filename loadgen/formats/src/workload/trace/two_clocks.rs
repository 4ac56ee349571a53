//! Checks that the column `offset` has the times of a file that also has a column of times. In an
//! export from a message queue, `offset` is a position instead.

use std::ops::RangeInclusive;

const SECOND_NS: i64 = 1_000_000_000;
const MINUTE_NS: i64 = 60 * SECOND_NS;
const DAY_NS: i64 = 24 * 60 * MINUTE_NS;
/// The two values of a row may come from two readings of a clock.
const MAX_JITTER_NS: i64 = SECOND_NS / 10;
/// The units to which times are rounded, from the largest.
const RESOLUTIONS_NS: [i64; 4] = [MINUTE_NS, SECOND_NS, SECOND_NS / 10, 0];

/// How far the offsets and the times of a file's rows drift apart.
pub(super) struct TwoClocks {
    /// The first row's time minus its offset.
    first_difference_ns: i64,
    /// How much the other rows' differences deviate from the first.
    drift_ns: RangeInclusive<i64>,
    /// The resolutions of the offsets and of the times.
    resolutions_ns: [i64; 2],
}

impl TwoClocks {
    /// Begins with the first row.
    pub(super) fn new(offset_ns: u64, time_ns: u64) -> TwoClocks {
        TwoClocks {
            first_difference_ns: time_ns.cast_signed() - offset_ns.cast_signed(),
            drift_ns: 0..=0,
            resolutions_ns: [SECOND_NS, MINUTE_NS],
        }
    }

    /// Adds a row, including the first.
    pub(super) fn add(&mut self, offset_ns: u64, time_ns: u64) {
        let values = [offset_ns, time_ns].map(u64::cast_signed);
        for (resolution, value) in self.resolutions_ns.iter_mut().zip(values) {
            let divides = |unit: &i64| *unit <= *resolution && (*unit == 0 || value % unit == 0);
            *resolution = RESOLUTIONS_NS.into_iter().find(divides).unwrap_or_default();
        }
        // Whole days are ignored, because the order of day and month is not known yet.
        let drift = values[1] - values[0] - self.first_difference_ns;
        let drift = (drift + DAY_NS / 2).rem_euclid(DAY_NS) - DAY_NS / 2;
        self.drift_ns = drift.min(*self.drift_ns.start())..=drift.max(*self.drift_ns.end());
    }

    /// Whether rounding explains the drift.
    pub(super) fn agree(&self) -> bool {
        let tolerance = self.resolutions_ns.iter().sum::<i64>() + MAX_JITTER_NS;
        self.drift_ns.end() - self.drift_ns.start() <= tolerance
    }
}
