//! The time without successful writes after a fault.

use std::ops::Range;

use tokio::time::Instant;

use super::Audited;

/// The longest time after a fault in which writes were pending and none succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Outage {
    pub(super) ms: u64,
    /// The longest such time before the first fault; `None` if the fault came too early to show it.
    pub(super) before_fault_ms: Option<u64>,
    /// When writes stopped for good, in milliseconds of the measured time. The real outage is then
    /// longer than `ms`.
    pub(super) permanent_from_ms: Option<u64>,
}

/// How long after a fault a write that was on its way may still succeed, in milliseconds.
const IN_FLIGHT_MS: u64 = 100;

impl Outage {
    /// Returns `None` for a run without faults.
    pub(super) fn find(audited: &Audited) -> Option<Outage> {
        let Audited {
            measured, facts, ..
        } = audited;
        let offset_ms = |moment: Instant| {
            let since = moment.saturating_duration_since(measured.window.from);
            u64::try_from(since.as_millis()).expect("runs are bounded")
        };
        let first_fault = offset_ms(facts.fault_periods().first()?.start);
        let last_period = facts.fault_periods().last()?;
        let last_fault = offset_ms(last_period.start);
        let end = offset_ms(last_period.end);
        let ms = measured.totals.writes.longest_gap(first_fault, end);
        let writes_stopped_at = measured
            .totals
            .writes
            .stopped_at()
            .map(|at| at.max(first_fault));
        let gap_before = measured.totals.writes.longest_gap_before(first_fault);
        let before_fault_ms = if gap_before > 0 && gap_before <= first_fault / 2 {
            Some(gap_before)
        } else {
            None
        };
        Some(Outage {
            ms,
            before_fault_ms,
            permanent_from_ms: writes_stopped_at
                .filter(|since| is_outage(*since..end, ms, last_fault)),
        })
    }
}

/// Whether the pause after the last write is an outage. Every load ends with a short one, so it
/// must be the longest pause, or begin with the last fault.
fn is_outage(pause: Range<u64>, longest: u64, last_fault: u64) -> bool {
    !pause.is_empty()
        && (pause.end - pause.start >= longest || pause.start <= last_fault + IN_FLIGHT_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_final_pause_is_an_outage_if_longest_or_begun_by_the_last_fault() {
        assert!(is_outage(1_010..3_000, 1_990, 1_000));
        assert!(is_outage(2_500..3_000, 900, 2_500), "after a second fault");
        assert!(
            !is_outage(2_950..3_000, 900, 1_000),
            "the load has a low rate"
        );
        let late_write = Range {
            start: 4_500,
            end: 3_000,
        };
        assert!(!is_outage(late_write, 3_500, 1_000));
    }
}
