//! Records when writes waited and when they succeeded, to find outages. A period in which no write
//! is due is not an outage. But the client of a closed loop cannot write while it waits in a read,
//! so that wait counts too, until any operation succeeds.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::client::Ending;
use super::ledger::Bitmap;

/// How much of the end of the warm-up is recorded.
pub(super) const WARMUP_SPAN: Duration = Duration::from_secs(10);

/// The writes in each millisecond since the start of the window.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Writes {
    succeeded: Bitmap,
    /// The milliseconds at whose end a write was due and had no outcome yet.
    waiting: Bitmap,
    /// The milliseconds in which a thread's last outcome was a failure. Within a millisecond, the
    /// order between threads is unknown, so the success of another thread does not clear it.
    failed: Bitmap,
    /// Like `succeeded`, for the other operations of a closed loop.
    #[serde(default)]
    other_succeeded: Bitmap,
    /// Like `waiting`, for those operations.
    #[serde(default)]
    other_waiting: Bitmap,
    /// The writes of the warm-up. Their times count from [`WARMUP_SPAN`] before the window.
    #[serde(default)]
    warmup: Option<Box<Writes>>,
}

/// The gaps in writes that begin within some time. All times are in milliseconds.
#[derive(Clone, Debug, Default)]
pub struct Gaps {
    /// The longest gap that also ends within that time.
    pub longest_closed: Option<Range<u64>>,
    /// The gap that is still open at the end of that time.
    pub open: Option<OpenGap>,
    /// When the first gap began.
    first_start: Option<u64>,
}

/// A gap in writes that lasts beyond the end of an interval.
#[derive(Clone, Copy, Debug)]
pub struct OpenGap {
    /// When the gap began.
    pub start: u64,
    /// When the next write succeeded, if any did.
    pub end: Option<u64>,
}

/// What the end of the warm-up shows of the gaps in writes.
#[derive(Clone, Copy, Debug, Default)]
pub struct WarmupGaps {
    /// The longest gap.
    pub longest_gap_ms: u64,
    /// The time from the first recorded write to the start of the window.
    pub observed_ms: u64,
}

impl Gaps {
    fn longest_closed_ms(&self) -> u64 {
        let longest = self.longest_closed.as_ref();
        longest.map_or(0, |gap| gap.end - gap.start)
    }

    /// Returns the length of the longest gap, with the open one cut off at `until`.
    fn longest_cut_at(&self, until: u64) -> u64 {
        let open_ms = self.open.map_or(0, |gap| until - gap.start);
        self.longest_closed_ms().max(open_ms)
    }
}

fn millisecond(time: Duration) -> u32 {
    u32::try_from(time.as_millis()).expect("runs are bounded")
}

impl Writes {
    /// Notes a write. Its times count from the start of the window.
    pub(super) fn insert(&mut self, due: Duration, done: Duration, outcome: Ending) {
        let [due, done] = [due, done].map(millisecond);
        self.waiting.insert_all(due..done);
        if outcome == Ending::Ok {
            self.succeeded.insert(done);
            self.failed.remove(done);
        } else {
            self.failed.insert(done);
        }
    }

    /// Notes another operation of a closed loop.
    pub(super) fn insert_other(&mut self, due: Duration, done: Duration, outcome: Ending) {
        let [due, done] = [due, done].map(millisecond);
        self.other_waiting.insert_all(due..done);
        if outcome == Ending::Ok {
            self.other_succeeded.insert(done);
        }
    }

    pub(super) fn warmup_mut(&mut self) -> &mut Writes {
        self.warmup.get_or_insert_default()
    }

    /// Adds the writes of another thread.
    pub fn add(&mut self, other: &Writes) {
        self.succeeded.union_with(&other.succeeded);
        self.waiting.union_with(&other.waiting);
        self.failed.union_with(&other.failed);
        self.other_succeeded.union_with(&other.other_succeeded);
        self.other_waiting.union_with(&other.other_waiting);
        if let Some(warmup) = &other.warmup {
            self.warmup_mut().add(warmup);
        }
    }

    /// Returns the last millisecond in which a write succeeded.
    pub fn last(&self) -> Option<u64> {
        self.succeeded.last()
    }

    /// Returns the first millisecond from `from` on in which a write succeeded.
    pub fn first_success_from(&self, from: u64) -> Option<u64> {
        (from..=self.last()?)
            .find(|ms| u32::try_from(*ms).is_ok_and(|ms| self.succeeded.contains(ms)))
    }

    fn has_writes(&self) -> bool {
        self.last().is_some() || self.failed.last().is_some()
    }

    /// If writes still waited or failed after the last success, returns the millisecond of that
    /// success, or 0 if there was none. If only reads still waited, any success counts.
    pub fn stopped_at(&self) -> Option<u64> {
        let last_success = self.last().unwrap_or(0);
        if self.waiting.last().max(self.failed.last()) >= Some(last_success) {
            return Some(last_success);
        }
        let last_progress = last_success.max(self.other_succeeded.last().unwrap_or(0));
        if self.has_writes() && self.other_waiting.last() >= Some(last_progress) {
            return Some(last_progress);
        }
        None
    }

    /// Returns the longest outage that begins between `from` and `until`. An outage begins when a
    /// write is due. It lasts until any write succeeds, or until `until` if none does. A closed
    /// loop's wait in reads is an outage too. All times are in milliseconds.
    pub fn longest_gap(&self, from: u64, until: u64) -> u64 {
        let gaps = self.gaps(from, until);
        gaps.longest_cut_at(gaps.open.and_then(|gap| gap.end).unwrap_or(until))
    }

    /// Returns the longest gap before the millisecond `fault`. A gap that lasts beyond the fault is
    /// cut off there.
    pub fn longest_gap_before(&self, fault: u64) -> u64 {
        self.gaps(0, fault).longest_cut_at(fault)
    }

    /// Returns the gaps at the end of the warm-up.
    pub fn warmup(&self) -> WarmupGaps {
        let Some(warmup) = &self.warmup else {
            return WarmupGaps::default();
        };
        let end = u64::from(millisecond(WARMUP_SPAN));
        let gaps = warmup.gaps(0, end);
        WarmupGaps {
            longest_gap_ms: gaps.longest_cut_at(end),
            observed_ms: gaps.first_start.map_or(0, |start| end - start),
        }
    }

    /// Finds the gaps that begin between `from` and `until`. One that is open at `from` counts from
    /// there.
    pub fn gaps(&self, from: u64, until: u64) -> Gaps {
        let mut gaps = Gaps::default();
        if !self.has_writes() {
            return gaps;
        }
        let is_marked = |set: &Bitmap, ms: u64| u32::try_from(ms).is_ok_and(|ms| set.contains(ms));
        let last_success = self.last().max(self.other_succeeded.last());
        let mut gap_start = None;
        let mut is_write_pending = false;
        for ms in from..=until.max(last_success.unwrap_or(0)) {
            if ms >= until && gap_start.is_none() {
                break;
            }
            let is_unblocked = !is_write_pending && is_marked(&self.other_succeeded, ms);
            if is_marked(&self.succeeded, ms) || is_unblocked {
                // A write that succeeded within its first millisecond counts as a gap of 1.
                let gap = gap_start.take().map_or(ms..ms + 1, |start| start..ms);
                gaps.first_start.get_or_insert(gap.start);
                is_write_pending = false;
                if ms > until {
                    gaps.open = Some(OpenGap {
                        start: gap.start,
                        end: Some(ms),
                    });
                } else if gap.end - gap.start > gaps.longest_closed_ms() {
                    gaps.longest_closed = Some(gap);
                }
            }
            is_write_pending |= is_marked(&self.waiting, ms) || is_marked(&self.failed, ms);
            if ms < until && (is_write_pending || is_marked(&self.other_waiting, ms)) {
                gap_start.get_or_insert(ms);
                gaps.first_start.get_or_insert(ms);
            }
        }
        if let Some(start) = gap_start {
            gaps.open = Some(OpenGap { start, end: None });
        }
        gaps
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Merges writes that each had a thread of their own. Each is `(due_ms, done_ms, outcome)`.
    fn writes(all: &[(u64, u64, Ending)]) -> Writes {
        let mut sum = Writes::default();
        for &(due, done, outcome) in all {
            let mut thread = Writes::default();
            thread.insert(
                Duration::from_millis(due),
                Duration::from_millis(done),
                outcome,
            );
            sum.add(&thread);
        }
        sum
    }

    #[test]
    fn an_outage_counts_from_the_fault_and_excludes_idle_time() {
        let writes = writes(&[
            (0, 900, Ending::Ok),
            (990, 1_740, Ending::Ok),
            (3_500, 3_502, Ending::Ok),
        ]);
        assert_eq!(writes.longest_gap(1_000, 9_000), 740);
        assert_eq!(writes.longest_gap(1_000, 1_100), 740);
        assert_eq!(writes.longest_gap(2_000, 9_000), 2);
        assert_eq!(writes.longest_gap(4_000, 9_000), 0);
        assert_eq!(writes.stopped_at(), None);
    }

    #[test]
    fn clients_that_are_blocked_in_reads_have_an_outage() {
        let ms = Duration::from_millis;
        let mut blocked = writes(&[(980, 990, Ending::Ok), (1_880, 1_895, Ending::Ok)]);
        blocked.insert_other(ms(990), ms(1_880), Ending::Ok);
        blocked.insert_other(ms(1_895), ms(1_900), Ending::Ok);
        assert_eq!(blocked.longest_gap(1_000, 4_000), 880);
        assert_eq!(blocked.stopped_at(), None);
        blocked.insert_other(ms(1_900), ms(6_000), Ending::Unknown);
        assert_eq!(blocked.longest_gap(1_000, 4_000), 2_100);
        assert_eq!(blocked.stopped_at(), Some(1_900));
    }

    #[test]
    fn successful_reads_neither_begin_nor_end_an_outage() {
        let ms = Duration::from_millis;
        let mut writes = writes(&[(1_000, 1_700, Ending::Ok)]);
        for due in (0..4_000).step_by(5) {
            writes.insert_other(ms(due), ms(due + 5), Ending::Ok);
        }
        assert_eq!(writes.longest_gap(1_000, 4_000), 700);
    }

    #[test]
    fn the_gap_before_a_fault_excludes_the_outage() {
        let writes = writes(&[
            (0, 400, Ending::Ok),
            (400, 810, Ending::Ok),
            (810, 5_000, Ending::Ok),
        ]);
        assert_eq!(writes.longest_gap_before(1_000), 410);
        assert_eq!(writes.longest_gap_before(0), 0);
    }

    #[test]
    fn the_last_outcome_in_a_millisecond_decides_whether_an_outage_begins() {
        for (outcomes, gap, stopped_at) in [
            ([Ending::Failed, Ending::Ok], 1, None),
            ([Ending::Ok, Ending::Failed], 90, Some(10)),
        ] {
            let mut writes = Writes::default();
            for outcome in outcomes {
                writes.insert(Duration::from_millis(9), Duration::from_millis(10), outcome);
            }
            assert_eq!(writes.longest_gap(0, 100), gap);
            assert_eq!(writes.stopped_at(), stopped_at);
        }
    }

    #[test]
    fn a_failed_write_begins_an_outage_that_only_a_success_ends() {
        let writes = writes(&[
            (1_200, 1_200, Ending::Failed),
            (1_800, 1_801, Ending::Ok),
            (3_000, 3_001, Ending::Failed),
        ]);
        assert_eq!(writes.longest_gap(1_000, 3_100), 601);
        assert_eq!(writes.longest_gap(1_000, 5_000), 2_000);
        assert_eq!(writes.stopped_at(), Some(1_801));
    }
}
