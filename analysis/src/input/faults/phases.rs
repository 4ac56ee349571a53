//! Cuts a run at the starts and ends of its faults, and measures each phase.

use std::collections::BTreeMap;
use std::ops::Range;

use telegraft_formats::results::{HlogInterval, IntervalRow, Latencies};

use crate::input::faults::FaultPlan;
use crate::input::op::is_client_operation;
use crate::input::run::{Run, sum};
use crate::stats::Responses;

/// The resolution of `intervals.csv`.
const BIN_MS: u64 = 100;
const BINS_PER_S: u64 = 10;

/// A fault begins a few milliseconds after its planned time. A phase's throughput includes a bin
/// that began at most this long before it.
const INJECTION_DELAY_MS: u64 = 20;

/// The start or the end of a fault.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Cut {
    Start(FaultPlan),
    End(FaultPlan),
}

/// A time in which no fault began or ended.
#[derive(Clone, Debug)]
pub(crate) struct Phase {
    pub(crate) planned_start_ms: u64,
    /// What begins the phase; nothing for the time before the first fault.
    pub(crate) cuts: Vec<Cut>,
    /// Empty if a late fault left nothing of the phase.
    pub(crate) span_ms: Range<u64>,
    /// The successes in the phase's bins, and the length of these bins in seconds.
    pub(crate) completed: Option<(f64, f64)>,
    /// The operations that ended in the phase's seconds; none if a file lacks some, or if the phase
    /// begins or ends within a second.
    pub(crate) responses: Option<Responses>,
}

/// The clients' operations in each second of a run, from `intervals.csv`.
#[derive(Debug, Default)]
pub(in crate::input) struct Completions(BTreeMap<u64, SecondTotals>);

#[derive(Debug, Default)]
struct SecondTotals {
    /// The number of rows that were added.
    rows: usize,
    ok: u64,
    missed: u64,
    bins: [u64; BINS_PER_S as usize],
}

impl Completions {
    pub(in crate::input) fn add(&mut self, row: &IntervalRow) {
        let Some(tenths) = row.ok_per_100ms.filter(|_| is_client_operation(&row.op)) else {
            return;
        };
        let totals = self.0.entry(row.second.into()).or_default();
        totals.rows += 1;
        totals.ok = totals.ok.saturating_add(row.ok);
        totals.missed = sum([totals.missed, row.failed, row.unknown, row.unfinished].into_iter());
        for (total, ok) in totals.bins.iter_mut().zip(tenths.0) {
            *total += u64::from(ok);
        }
    }

    fn second(&self, second: u64, run: &Run) -> Option<&SecondTotals> {
        let totals = self.0.get(&second)?;
        (totals.rows == run.operations().count()).then_some(totals)
    }

    /// Returns `None` if a bin is missing.
    fn ok_in(&self, bins: Range<u64>, run: &Run) -> Option<u64> {
        bins.map(|bin| Some(self.second(bin / BINS_PER_S, run)?.bins[(bin % BINS_PER_S) as usize]))
            .sum()
    }

    /// Whether anything succeeded in the whole bins of a span. If not, the successes in an earlier
    /// part of its first bin must not be taken for the span's.
    fn has_successes(&self, span_ms: &Range<u64>, run: &Run) -> bool {
        self.ok_in(span_ms.start.div_ceil(BIN_MS)..span_ms.end / BIN_MS, run) > Some(0)
    }

    /// Returns the bins that lie inside a span of time.
    fn bins_inside(&self, span_ms: &Range<u64>, run: &Run) -> Range<u64> {
        let end = span_ms.end / BIN_MS;
        if self.has_successes(span_ms, run) && span_ms.start % BIN_MS <= INJECTION_DELAY_MS {
            span_ms.start / BIN_MS..end
        } else {
            span_ms.start.div_ceil(BIN_MS)..end
        }
    }

    /// Returns the seconds that cover a span, to within a bin at either end. Returns `None` if there
    /// are none, because a part of the span may lack the operations that waited for the fault.
    fn seconds_covering(&self, span_ms: &Range<u64>, run: &Run) -> Option<Range<u64>> {
        let second_at = |ms: u64| (ms % 1000 < BIN_MS).then_some(ms / 1000);
        let end = if span_ms.end < run.duration_ms() {
            second_at(span_ms.end)?
        } else if run.was_lifted_during_outage() {
            // The last second also has the operations that ended after the run.
            return None;
        } else {
            span_ms.end.div_ceil(1000)
        };
        let first = second_at(span_ms.start)?;
        self.has_successes(span_ms, run).then_some(first..end)
    }
}

/// Measures the phases of one run. It gets the histograms one by one, to keep memory bounded.
pub(in crate::input) struct PhaseMeter {
    phases: Vec<MeteredPhase>,
}

struct MeteredPhase {
    phase: Phase,
    whole_seconds: Range<u64>,
    /// The successes in these seconds, according to `intervals.csv`.
    ok: u64,
}

impl PhaseMeter {
    pub(in crate::input) fn new(run: &Run, completions: &Completions) -> PhaseMeter {
        let measure = |mut phase: Phase| {
            let bins = completions.bins_inside(&phase.span_ms, run);
            if !bins.is_empty() {
                let seconds = (bins.end - bins.start) as f64 / BINS_PER_S as f64;
                let ok = completions.ok_in(bins, run);
                phase.completed = ok.map(|ok| (ok as f64, seconds));
            }
            let whole_seconds = completions.seconds_covering(&phase.span_ms, run);
            let totals: Option<Vec<&SecondTotals>> = whole_seconds.clone().and_then(|seconds| {
                seconds
                    .map(|second| completions.second(second, run))
                    .collect()
            });
            phase.responses = totals.as_ref().map(|totals| Responses {
                latencies: Latencies::default(),
                missed: sum(totals.iter().map(|second| second.missed)),
            });
            MeteredPhase {
                phase,
                whole_seconds: whole_seconds.unwrap_or_default(),
                ok: sum(totals.iter().flatten().map(|second| second.ok)),
            }
        };
        PhaseMeter {
            phases: cut_into_phases(run).into_iter().map(measure).collect(),
        }
    }

    /// Adds one histogram of `latency/RUN.hlog`.
    pub(in crate::input) fn add(&mut self, run: &Run, interval: &HlogInterval) {
        let is_response_time = run.operations().any(|row| row.op.as_str() == interval.tag);
        let second = interval.start.as_secs_f64().round() as u64;
        let mut phases = self.phases.iter_mut();
        if is_response_time
            && let Some(metered) = phases.find(|metered| metered.whole_seconds.contains(&second))
            && let Some(responses) = &mut metered.phase.responses
        {
            let latencies = Latencies::of(&interval.histogram);
            responses.latencies.merge(&latencies);
        }
    }

    pub(in crate::input) fn finish(self) -> Vec<Phase> {
        let checked = |MeteredPhase { mut phase, ok, .. }| {
            let responses = &mut phase.responses;
            responses.take_if(|responses| responses.latencies.count() != ok);
            phase
        };
        self.phases.into_iter().map(checked).collect()
    }
}

/// A cut with its planned and its real time.
struct TimedCut {
    cut: Cut,
    planned_ms: u64,
    real_ms: u64,
}

/// Returns the phases without their measurements. Their planned times define them, so all trials
/// have the same. A phase lasts only while all earlier cuts have happened, and no later one.
fn cut_into_phases(run: &Run) -> Vec<Phase> {
    let duration_ms = run.duration_ms();
    let mut cuts = Vec::new();
    for fault in &run.faults {
        cuts.push(TimedCut {
            cut: Cut::Start(fault.plan),
            planned_ms: fault.plan.start_ms,
            real_ms: fault.start_ms,
        });
        if let Some(planned_ms) = fault.plan.end_ms {
            cuts.push(TimedCut {
                cut: Cut::End(fault.plan),
                planned_ms,
                real_ms: fault.end_ms.unwrap_or(duration_ms),
            });
        }
    }
    let mut planned_starts: Vec<u64> = cuts.iter().map(|cut| cut.planned_ms).collect();
    planned_starts.push(0);
    planned_starts.sort_unstable();
    planned_starts.dedup();
    let phase = |planned_start_ms| {
        let (earlier, later): (Vec<&TimedCut>, _) = cuts
            .iter()
            .partition(|cut| cut.planned_ms <= planned_start_ms);
        let start_ms = earlier.iter().map(|cut| cut.real_ms).fold(0, u64::max);
        let end_ms = later
            .iter()
            .map(|cut| cut.real_ms)
            .fold(duration_ms, u64::min);
        Phase {
            planned_start_ms,
            cuts: earlier
                .iter()
                .filter(|cut| cut.planned_ms == planned_start_ms)
                .map(|cut| cut.cut)
                .collect(),
            span_ms: start_ms.min(end_ms)..end_ms,
            completed: None,
            responses: None,
        }
    };
    planned_starts.into_iter().map(phase).collect()
}
