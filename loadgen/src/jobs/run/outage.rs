//! The time without successful writes after each fault, and after all faults of a run.

use std::ops::Range;
use std::time::Duration;

use telegraft_formats::results::{FaultRow, SCHEMA_VERSION};
use telegraft_formats::workload::FaultAction;
use telegraft_generator::engine::recorder::Writes;
use tokio::time::Instant;

use super::Audited;
use crate::faults::log::{BegunFault, needs_election};

/// A shorter time before the first fault may lie within one burst of writes, and so miss the gaps
/// between the bursts.
const MIN_TIME_BEFORE_FAULT_MS: u64 = 1_000;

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

impl Outage {
    /// Returns `None` unless a fault began in the measured time.
    pub(super) fn find(audited: &Audited) -> Option<Outage> {
        let load = FaultedLoad::new(audited);
        load.outage().filter(|_| load.faults[0].start < load.to)
    }
}

/// Returns the rows of `faults.csv`.
pub(super) fn fault_rows(run_id: &str, replicas: usize, audited: &Audited) -> Vec<FaultRow> {
    FaultedLoad::new(audited).rows(run_id, replicas)
}

/// The writes and the faults of a run. Times are milliseconds of the measured time.
struct FaultedLoad<'a> {
    writes: &'a Writes,
    faults: &'a [BegunFault],
    from: Instant,
    to: Instant,
}

/// What the faults with one planned time did to the writes.
struct Effect {
    /// The longest gap; none if no write was due.
    gap: Option<Range<u64>>,
    has_resumed: bool,
    /// The end of an outage that lasted beyond the start of the next fault.
    overruns_to: Option<u64>,
}

impl Effect {
    fn gap_ms(&self) -> u64 {
        self.gap.as_ref().map_or(0, |gap| gap.end - gap.start)
    }

    fn is_outage(&self, ordinary_ms: Option<u64>) -> bool {
        !self.has_resumed || exceeds(self.gap_ms(), ordinary_ms.unwrap_or(0))
    }
}

fn exceeds(gap_ms: u64, ordinary_ms: u64) -> bool {
    gap_ms as f64 > FaultRow::tolerated_gap_ms(ordinary_ms as f64)
}

fn whole_ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).expect("runs are bounded")
}

impl<'a> FaultedLoad<'a> {
    fn new(audited: &'a Audited) -> Self {
        FaultedLoad {
            writes: &audited.measured.totals.writes,
            faults: audited.facts.faults(),
            from: audited.measured.window.from,
            to: audited.measured.window.to,
        }
    }

    fn offset_ms(&self, moment: Instant) -> u64 {
        whole_ms(moment.saturating_duration_since(self.from))
    }

    fn outage(&self) -> Option<Outage> {
        let first_fault = self.offset_ms(self.faults.first()?.start);
        let last_fault = self.offset_ms(self.faults.last()?.start);
        let end = self.offset_ms(self.to);
        let ms = self.writes.longest_gap(first_fault, end);
        let writes_stopped_at = self.writes.stopped_at().map(|at| at.max(first_fault));
        Some(Outage {
            ms,
            before_fault_ms: self.ordinary_gap_ms(first_fault),
            permanent_from_ms: writes_stopped_at
                .filter(|since| is_permanent(*since..end, ms, last_fault)),
        })
    }

    /// Returns the longest gap before the first fault. The warm-up counts only if the measured time
    /// is too short, because it may have the stalls of a cold start.
    fn ordinary_gap_ms(&self, first_fault: u64) -> Option<u64> {
        // A gap that fills most of the observed time may be a part of a longer one.
        let is_whole = |gap: u64, observed: u64| gap > 0 && gap <= observed / 2;
        let gap = self.writes.longest_gap_before(first_fault);
        if first_fault >= MIN_TIME_BEFORE_FAULT_MS && is_whole(gap, first_fault) {
            return Some(gap);
        }
        let warmup = self.writes.warmup();
        let gap = gap.max(warmup.longest_gap_ms);
        is_whole(gap, warmup.observed_ms + first_fault).then_some(gap)
    }

    fn rows(&self, run_id: &str, replicas: usize) -> Vec<FaultRow> {
        let Some(outage) = self.outage() else {
            return Vec::new();
        };
        let mut rows = Vec::new();
        let mut earlier_outage_end = 0;
        let mut remaining = self.faults;
        for simultaneous in self.faults.chunk_by(|a, b| a.planned.at == b.planned.at) {
            remaining = &remaining[simultaneous.len()..];
            let start = self.offset_ms(simultaneous[0].start);
            let next_fault = remaining.first().map(|next| self.offset_ms(next.start));
            let from = start.max(earlier_outage_end);
            let effect = self.effect(simultaneous, from, next_fault, outage, replicas);
            // Ordinary gaps after an earlier outage do not show that this fault was harmless.
            let is_known = from == start || effect.is_outage(outage.before_fault_ms);
            earlier_outage_end = effect.overruns_to.unwrap_or(earlier_outage_end);
            for fault in simultaneous {
                // A fault that has waited for a leader beyond the end of the load shows no effect.
                let is_known = is_known && fault.start < self.to;
                rows.push(self.row(run_id, fault, is_known.then_some(&effect)));
            }
        }
        rows
    }

    /// Finds the longest gap that begins between `from` and the next fault. Under load, some gap is
    /// always open when the next fault begins. It belongs to that fault, unless it is an outage
    /// already.
    fn effect(
        &self,
        faults: &[BegunFault],
        from: u64,
        next_fault: Option<u64>,
        outage: Outage,
        replicas: usize,
    ) -> Effect {
        let run_end = self.offset_ms(self.to);
        let until = next_fault.unwrap_or(run_end);
        let gaps = self.writes.gaps(from, until);
        let mut effect = Effect {
            gap: gaps.longest_closed,
            has_resumed: true,
            overruns_to: None,
        };
        let Some(open) = gaps.open else {
            return effect;
        };
        let whole_end = open.end.unwrap_or(run_end.max(until));
        let own_end = next_fault.unwrap_or(whole_end);
        let ordinary_ms = outage.before_fault_ms.unwrap_or(effect.gap_ms());
        let since_fault = self.writes.gaps(from + FaultRow::IN_FLIGHT_MS, until);
        // The faults of the leader after which no write has succeeded.
        let mut failovers = faults.to_vec();
        failovers
            .retain(|fault| needs_election(&fault.planned) && since_fault.longest_closed.is_none());
        let is_outage = !failovers.is_empty() || exceeds(own_end - open.start, ordinary_ms);
        let end = if is_outage { whole_end } else { own_end };
        if end - open.start > effect.gap_ms() {
            effect.gap = Some(open.start..end);
        }
        if is_outage {
            effect.overruns_to = Some(end);
            // A fault that blocked no write, such as that of one follower, may be lifted too.
            let blocking = if self.ends_without_quorum(replicas) {
                self.faults
            } else {
                &failovers
            };
            effect.has_resumed = open
                .end
                .is_some_and(|end| !blocking.iter().any(|fault| self.is_lifted(fault, end)));
        } else if next_fault.is_none() && outage.permanent_from_ms.is_some() {
            effect.has_resumed = false;
        }
        effect
    }

    /// Whether the end of the run lifted a fault before the write at `success_ms`.
    fn is_lifted(&self, fault: &BegunFault, success_ms: u64) -> bool {
        let is_in_time = |end| end >= self.to && self.offset_ms(end) <= success_ms;
        fault.end.is_some_and(is_in_time)
    }

    /// Whether the faults left no majority when the run ended.
    fn ends_without_quorum(&self, replicas: usize) -> bool {
        let mut voters = replicas;
        let mut down = 0;
        for fault in self.faults {
            if fault.planned.action == FaultAction::Add {
                voters += 1;
            } else if fault.planned.action != FaultAction::Replace {
                down += usize::from(fault.end.is_none_or(|end| end >= self.to));
            }
        }
        down * 2 >= voters
    }

    fn row(&self, run_id: &str, fault: &BegunFault, effect: Option<&Effect>) -> FaultRow {
        let planned = &fault.planned;
        let start_ms = self.offset_ms(fault.start);
        let first_success_ms = self.writes.first_success_from(start_ms);
        FaultRow {
            schema_version: SCHEMA_VERSION,
            run_id: run_id.to_owned(),
            action: planned.action.into(),
            replica: fault.replica,
            role: (planned.action != FaultAction::Add).then(|| planned.to.into()),
            planned_start_ms: whole_ms(planned.at),
            planned_end_ms: planned.lasts.map(|lasts| whole_ms(planned.at + lasts)),
            start_ms,
            end_ms: fault.end.map(|end| self.offset_ms(end)),
            gap_start_ms: effect.and_then(|effect| Some(effect.gap.as_ref()?.start)),
            gap_ms: effect.map(Effect::gap_ms),
            resumed: effect.map(|effect| effect.has_resumed),
            new_leader_ms: fault.election.map(whole_ms),
            first_write_ms: first_success_ms.map(|ms| ms - start_ms),
        }
    }
}

/// Whether the pause after the last write is an outage. Every load ends with a short one, so it
/// must be the longest pause, or begin with the last fault.
fn is_permanent(pause: Range<u64>, longest: u64, last_fault: u64) -> bool {
    !pause.is_empty()
        && (pause.end - pause.start >= longest
            || pause.start <= last_fault + FaultRow::IN_FLIGHT_MS)
}

#[cfg(test)]
mod tests;
