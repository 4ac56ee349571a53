//! Checks that the column `offset` has the times of a file that also has a column of times. In an
//! export from a message queue, `offset` is a position instead.

use std::ops::RangeInclusive;

const SECOND_NS: i64 = 1_000_000_000;
const MINUTE_NS: i64 = 60 * SECOND_NS;
const HOUR_NS: i64 = 60 * MINUTE_NS;
const DAY_NS: i64 = 24 * HOUR_NS;
/// The two values of a row may come from two readings of a clock.
const MAX_JITTER_NS: i64 = SECOND_NS / 10;
/// The units to which times are rounded, from the largest.
const RESOLUTIONS_NS: [i64; 6] = [DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS, SECOND_NS / 10, 0];

/// How far the offsets and the times of a file's rows drift apart.
pub(super) struct TwoClocks {
    /// The first row's offset and time.
    first_ns: [u64; 2],
    /// How much more the times have advanced since the first row than the offsets.
    drift_ns: RangeInclusive<i64>,
    /// The resolutions of the offsets and of the times.
    resolutions_ns: [i64; 2],
}

impl TwoClocks {
    /// Begins with the first row.
    pub(super) fn new(offset_ns: u64, time_ns: u64) -> TwoClocks {
        TwoClocks {
            first_ns: [offset_ns, time_ns],
            drift_ns: 0..=0,
            resolutions_ns: [SECOND_NS, DAY_NS],
        }
    }

    /// Adds a row, including the first.
    pub(super) fn add(&mut self, offset_ns: u64, time_ns: u64) {
        // These count from the first row, because the days of a time zone do not begin at 0:00 UTC.
        let values = [
            offset_ns.cast_signed() - self.first_ns[0].cast_signed(),
            time_ns.cast_signed() - self.first_ns[1].cast_signed(),
        ];
        for (resolution, value) in self.resolutions_ns.iter_mut().zip(values) {
            let divides = |unit: &i64| *unit <= *resolution && (*unit == 0 || value % unit == 0);
            *resolution = RESOLUTIONS_NS.into_iter().find(divides).unwrap_or_default();
        }
        // Whole days are ignored, because the order of day and month is not known yet.
        let drift = values[1] - values[0];
        let drift = (drift + DAY_NS / 2).rem_euclid(DAY_NS) - DAY_NS / 2;
        self.drift_ns = drift.min(*self.drift_ns.start())..=drift.max(*self.drift_ns.end());
    }

    /// Whether rounding explains the drift. Returns `None` if it takes times in whole hours or days
    /// to explain it, which neither confirm nor contradict the offsets.
    pub(super) fn agree(&self) -> Option<bool> {
        let [offset_resolution, time_resolution] = self.resolutions_ns;
        let drift = self.drift_ns.end() - self.drift_ns.start();
        let unexplained = drift - offset_resolution - MAX_JITTER_NS;
        if unexplained > time_resolution {
            return Some(false);
        }
        (unexplained <= MINUTE_NS).then_some(true)
    }
}
