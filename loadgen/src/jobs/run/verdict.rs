//! Decides whether a run is valid.

use std::time::Duration;

use telegraft_formats::results::cause::KEPT_UP_SHARE;
use telegraft_formats::results::cause::{Cause, MAX_BUSY, verdict_advice};
use telegraft_formats::results::slo::Miss;
use telegraft_formats::results::{
    LatencyUs, OrOther, RunVerdict, SloResult, Steadiness, SteadyResult, Word as _, slo,
};
use telegraft_formats::workload::{Arrival, Fault, Kind, SEEN, Share, Slo, Spacing, Workload};
use telegraft_generator::audit;
use telegraft_generator::driver::OPERATION_DEADLINE;
use telegraft_generator::engine::recorder::{ByKind, Counts, Timing};
use telegraft_generator::engine::steady::{self, Unsteady};

use super::{Audited, ClusterFacts, Measured, Run};

/// The largest 99th percentile of how late operations start, in microseconds. Response times
/// include this delay, which the generator causes.
const MAX_LAG_US: u64 = 5_000;
/// A larger delay is fine if it is at most this share of the 99th percentile of response times.
const LAG_SHARE: f64 = 0.05;
/// The largest share of the measured time that may pass before a remote generator starts.
const MAX_LATE_START: f64 = 0.01;
/// In a run of this length, rising response times show an overload that is too slight for
/// [`is_overloaded`]. In a shorter run, they may be a slow moment of the machine.
const LONG_RUN: Duration = Duration::from_secs(20);
/// A closed loop with `--operations` is judged by its whole seconds. Fewer cannot show a drift.
const MIN_LENGTH_FOR_DRIFT: Duration = Duration::from_secs(10);
/// A replica spends its CPU limit at full speed, early in each period of up to 100 ms. A run with
/// `--operations` ends within a period, so a shorter one may overstate throughput by more than 5 %.
const MIN_LENGTH_WITH_CPU_LIMIT: Duration = Duration::from_secs(2);

/// Why a run is invalid. The last two variants are only warnings, and [`Judgement::flaw`] never has
/// them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// The audit found a violation.
    AuditFailed,
    /// The audit could not be completed.
    NotAudited,
    /// The run was ended early.
    Interrupted,
    /// No operation was scheduled in the measured time.
    NothingDue,
    /// The generator was the bottleneck.
    GeneratorSaturated,
    /// Too many operations did not succeed.
    Errors,
    /// Operations started late although connections were free.
    ScheduleMissed,
    /// Throughput or latency changed during the run, or the run was too short.
    NotSteady,
    /// Response times grew during the run.
    QueueGrew,
}

impl Flaw {
    /// Returns the verdict in `runs.csv`.
    pub fn verdict(self) -> RunVerdict {
        match self {
            Flaw::AuditFailed | Flaw::NotAudited => RunVerdict::AuditFailed,
            Flaw::Interrupted => RunVerdict::Interrupted,
            Flaw::NothingDue => RunVerdict::NothingDue,
            Flaw::GeneratorSaturated => RunVerdict::GeneratorSaturated,
            Flaw::Errors => RunVerdict::Errors,
            Flaw::ScheduleMissed => RunVerdict::ScheduleMissed,
            Flaw::NotSteady | Flaw::QueueGrew => RunVerdict::Valid,
        }
    }

    /// Says what to change so that the next run of the workload does not have this flaw.
    pub fn advice(self, workload: &Workload) -> &'static str {
        match self {
            Flaw::NotAudited => "All replicas must stay up and respond until the audit is over.",
            Flaw::QueueGrew => {
                "Lower --rate: telegraft find-max finds the highest rate that the cluster sustains."
            }
            Flaw::NotSteady => verdict_advice(RunVerdict::NotSteady, (&workload.arrival).into()),
            _ => verdict_advice(self.verdict(), (&workload.arrival).into()),
        }
    }
}

/// Whether a run is valid, and whether it met its SLOs.
#[derive(Clone, Debug, PartialEq)]
pub struct Judgement {
    /// Why the run is invalid; none if it is valid.
    pub flaw: Option<Flaw>,
    /// A description of the flaw, with the numbers of this run; empty if the run is valid.
    pub reason: String,
    /// Whether the throughput was steady.
    pub steady: OrOther<SteadyResult>,
    /// Whether the run met its SLOs.
    pub slo: OrOther<SloResult>,
    /// The SLO bounds that the run missed.
    pub misses: Vec<Miss>,
}

impl Judgement {
    /// Returns the verdict in `runs.csv`.
    pub fn verdict(&self) -> RunVerdict {
        self.flaw.map_or(RunVerdict::Valid, Flaw::verdict)
    }
}

/// Returns the sum over all kinds of operations.
pub(crate) fn sum_of_kinds(total: &ByKind) -> Counts {
    let mut all = Counts::default();
    for counts in total {
        all.add(counts);
    }
    all
}

/// Decides whether a run is valid and steady, and whether it met its SLOs.
pub(super) fn judge(
    run: &Run,
    audited: &Audited,
    deliveries: &Counts,
    is_interrupted: bool,
) -> Judgement {
    let workload = run.workload();
    let measured = &audited.measured;
    let total = &measured.collected.total;
    let all = sum_of_kinds(total);
    let steady = steadiness(run, audited).text;
    let has_schedule = !workload.is_closed() && !workload.overload;
    let flaw = if matches!(audited.audit, audit::Verdict::Violated(_)) {
        Some((Flaw::AuditFailed, audited.audit.text()))
    } else if is_interrupted {
        // This comes before a failed audit, because a resumed suite repeats an interrupted run.
        Some((Flaw::Interrupted, "it was stopped early".to_owned()))
    } else if audited.facts.has_full_disk {
        Some((Flaw::Interrupted, "the disk was full".to_owned()))
    } else if matches!(audited.audit, audit::Verdict::Impossible(_)) {
        Some((Flaw::NotAudited, audited.audit.text()))
    } else if let Some(reason) = run.abandonment_reason(measured) {
        Some((Flaw::Errors, reason))
    } else if all.due() == 0 {
        Some((Flaw::NothingDue, nothing_due_reason(run)))
    } else if let Some(reason) = saturation_reason(&measured.totals.timing) {
        // A saturated generator causes the flaws below too, so it comes first.
        Some((Flaw::GeneratorSaturated, reason))
    } else if let Some(reason) = too_many_errors(workload, &all) {
        Some((Flaw::Errors, reason))
    } else if has_schedule && let Some(reason) = schedule_lag_reason(&measured.totals.timing, &all)
    {
        Some((Flaw::ScheduleMissed, reason))
    } else {
        late_start_reason(measured).map(|reason| (Flaw::ScheduleMissed, reason))
    };
    // SLOs are only for whole runs.
    let is_complete = !is_interrupted && !audited.facts.has_full_disk;
    let slo_workload = run.workload_with_local_slos();
    let misses = if is_complete {
        misses(&slo_workload, total, deliveries, measured.window.length())
    } else {
        Vec::new()
    };
    let (flaw, reason) = flaw.unzip();
    Judgement {
        flaw,
        reason: reason.unwrap_or_default(),
        steady: steady.into(),
        slo: if slo_workload.slo.is_empty() || !is_complete {
            SloResult::NotJudged.into()
        } else if misses.is_empty() {
            SloResult::Met.into()
        } else {
            let texts: Vec<String> = misses.iter().map(Miss::to_string).collect();
            SloResult::missed(&texts)
        },
        misses,
    }
}

impl Run {
    /// Returns the workload with the SLOs that this run can evaluate. A shard has only a part of
    /// the throughput, so the report evaluates that SLO once it has all shards.
    pub(crate) fn workload_with_local_slos(&self) -> Workload {
        let mut workload = self.workload().clone();
        if self.options.share != Share::WHOLE {
            workload.slo.retain(|_, slo| {
                slo.ok_per_s = None;
                *slo != Slo::default()
            });
        }
        workload
    }
}

/// Says that a remote generator missed the beginning of the measured time.
fn late_start_reason(measured: &Measured) -> Option<String> {
    let limit = measured.window.length().mul_f64(MAX_LATE_START);
    let mut generators = measured.totals.generators.iter();
    let generator = generators.find(|generator| generator.late_start > limit)?;
    let name = generator.name.as_ref()?;
    Some(format!(
        "generator {name} missed the first {:.1?} of the measured time, which a longer --warmup prevents",
        generator.late_start
    ))
}

/// Says why no operation was scheduled.
fn nothing_due_reason(run: &Run) -> String {
    let settings = run.settings();
    // Rounded to a millisecond, because a recording can end at any nanosecond.
    let seconds = |length: Duration| format!("{} s", length.as_millis() as f64 / 1e3);
    let [warmup, duration] = [settings.warmup, settings.duration].map(seconds);
    match &run.workload().arrival {
        Arrival::Closed { .. } => {
            format!("all clients were in their think time throughout the measured {duration}")
        }
        Arrival::Open { .. } => {
            let offered = run
                .scenario
                .offered_per_s(settings.warmup, settings.duration);
            let shard_rate = offered.unwrap_or(0.0) / f64::from(run.options.share.of);
            format!("no operation was scheduled in the measured {duration}, at {shard_rate} ops/s")
        }
        Arrival::Trace { .. } => format!(
            "the recording has no operation in the measured {duration}, after a warm-up of {warmup}"
        ),
    }
}

/// Returns the SLO violations of the operations in a measured time of this `length`.
pub(crate) fn misses(
    workload: &Workload,
    total: &ByKind,
    deliveries: &Counts,
    length: Duration,
) -> Vec<Miss> {
    let seconds = length.as_secs_f64().max(1e-3);
    let mut misses = Vec::new();
    for (operation, slo) in &workload.slo {
        let kind = Kind::ALL.into_iter().find(|kind| kind.name() == operation);
        let counts = match kind {
            Some(kind) => total[kind.index()].clone(),
            None if operation == SEEN => deliveries.clone(),
            None => sum_of_kinds(total),
        };
        let percentile = |per_mille| LatencyUs::at(&counts.response, per_mille, counts.missed());
        let measured = slo::Measured {
            operation,
            due: counts.due(),
            missed: counts.missed(),
            ok_per_s: counts.completed / seconds,
            response_p50: percentile(500),
            response_p90: percentile(900),
            response_p95: percentile(950),
            response_p99: percentile(990),
            response_p999: percentile(999),
            response_max: percentile(1000),
        };
        misses.extend(slo::judge(&measured, slo));
    }
    misses
}

/// Whether an open loop kept completing less than it offered. Only the time before the first fault
/// is judged, because a fault causes a backlog too.
pub(super) fn is_overloaded(run: &Run, audited: &Audited) -> bool {
    let Audited {
        measured, facts, ..
    } = audited;
    // A full disk stops the writes at any load.
    if facts.has_full_disk {
        return false;
    }
    let first_fault = facts.faults().first().map(|fault| fault.start);
    let mut window = measured.window;
    if let Some(first_fault) = first_fault {
        let total = sum_of_kinds(&measured.collected.total);
        if total.completed >= KEPT_UP_SHARE * total.due() as f64 {
            return false;
        }
        window.to = window.to.min(first_fault);
    }
    let is_evenly_spaced = matches!(
        run.workload().arrival,
        Arrival::Open {
            spacing: Spacing::Constant,
            ..
        }
    );
    // Each operation's kind is drawn at random.
    let is_random = !is_evenly_spaced || run.scenario.kinds().len() > 1;
    measured.backlog.has_overload(window, is_random)
}

/// Whether a run was in a steady state.
pub(super) struct SteadinessCheck {
    /// The value of the column `steadiness`.
    pub(super) verdict: Steadiness,
    /// The value of the column `steady`.
    text: String,
    /// `None` if the run was steady or not judged.
    pub(super) flaw: Option<Flaw>,
}

impl SteadinessCheck {
    fn not_judged(why: &str) -> SteadinessCheck {
        SteadinessCheck {
            verdict: Steadiness::NotJudged,
            text: format!("not judged: {why}"),
            flaw: None,
        }
    }
}

/// Checks the run for a drift in throughput or response time.
pub(super) fn steadiness(run: &Run, audited: &Audited) -> SteadinessCheck {
    let Audited {
        measured, facts, ..
    } = audited;
    if facts.has_full_disk {
        return SteadinessCheck {
            verdict: Steadiness::NotJudged,
            text: SteadyResult::FULL_DISK.to_owned(),
            flaw: None,
        };
    }
    if let Some(why) = why_not_judged(run.workload(), facts) {
        return SteadinessCheck::not_judged(why);
    }
    let is_overloaded = is_overloaded(run, audited);
    let p50_us = &measured.collected.p50_us;
    let length = measured.window.length();
    let has_cpu_limit = facts.cpus_exceeded.is_some();
    let min_operations = measured.totals.clients as u64 * u64::from(steady::MIN_RESPONSE_TIMES);
    let too_few = |why| SteadinessCheck {
        verdict: Steadiness::OtherFailure,
        text: format!("the operation count is too low for {why}"),
        flaw: Some(Flaw::NotSteady),
    };
    let unsteadiness = match run.quota() {
        None => steady::judge(&measured.backlog, measured.window, p50_us, is_overloaded),
        Some(quota) if quota < min_operations => return too_few("the number of clients"),
        Some(_) if has_cpu_limit && length < MIN_LENGTH_WITH_CPU_LIMIT => return too_few("--cpus"),
        Some(_) if length < MIN_LENGTH_FOR_DRIFT => {
            return SteadinessCheck::not_judged("the run was too short");
        }
        // The backlog's time steps are sized for the run's time limit, so they are too coarse.
        Some(_) => {
            let seconds = measured
                .collected
                .rows
                .chunk_by(|a, b| a.second == b.second);
            let rates: Vec<f64> = seconds
                .take(length.as_secs() as usize)
                .map(|rows| rows.iter().map(|row| row.ok as f64).sum())
                .collect();
            steady::drift(&rates, length).map(Unsteady::Rate)
        }
    };
    let unsteady = match unsteadiness {
        Some(unsteady) => unsteady,
        None if is_overloaded => return SteadinessCheck::not_judged("the load was too high"),
        None => {
            return SteadinessCheck {
                verdict: Steadiness::Steady,
                text: SteadyResult::Steady.name().to_owned(),
                flaw: None,
            };
        }
    };
    let is_long = length >= LONG_RUN;
    let flaw = match unsteady {
        Unsteady::Response(change) if is_long && change.to > change.from => Flaw::QueueGrew,
        _ => Flaw::NotSteady,
    };
    let verdict = match unsteady {
        Unsteady::Rate(_) | Unsteady::Response(_) => Steadiness::Changed,
        Unsteady::ShortDuration(_) | Unsteady::ShortWarmup(_) => Steadiness::OtherFailure,
    };
    SteadinessCheck {
        verdict,
        text: unsteady.to_string(),
        flaw: Some(flaw),
    }
}

/// Says why no steady state can be expected of a run, if that is so.
fn why_not_judged(workload: &Workload, facts: &ClusterFacts) -> Option<&'static str> {
    let adds_replica = |fault: &Fault| fault.action.changes_members();
    match &workload.arrival {
        _ if !facts.faults().is_empty() => Some("replicas were hit by faults"),
        _ if workload.faults.iter().any(adds_replica) => Some("replicas were added"),
        Arrival::Trace { .. } => Some("the load of a recording varies"),
        arrival if arrival.has_varying_rate() => Some("the offered load changes"),
        _ => None,
    }
}

/// Says how many operations did not succeed, if these are more than the workload allows. `all` must
/// have at least one scheduled operation.
pub(crate) fn too_many_errors(workload: &Workload, all: &Counts) -> Option<String> {
    if all.ok == 0 {
        return Some("nothing succeeded".to_owned());
    }
    let limit = workload.error_limit();
    let share = all.missed() as f64 / all.due() as f64;
    if share > limit {
        Some(format!(
            "{} of {} operations ({:.2} %) failed, did not finish or have an unknown outcome: the limit is {:.2} %",
            all.missed(),
            all.due(),
            share * 100.0,
            limit * 100.0
        ))
    } else {
        None
    }
}

/// Says why the generator was the bottleneck, if it was. The null system is judged like the others.
/// Otherwise only the others would lose their slow trials on a busy machine, and would look better
/// in comparison.
fn saturation_reason(timing: &Timing) -> Option<String> {
    if timing.busy > MAX_BUSY {
        Some(Cause::Generator(timing.busy).to_string())
    } else {
        None
    }
}

/// Says that an open loop missed its schedule by a noticeable part of its response times.
/// Operations that did not succeed count with their deadline.
fn schedule_lag_reason(timing: &Timing, all: &Counts) -> Option<String> {
    let lag = timing.lag.value_at_quantile(0.99);
    let response = match LatencyUs::at(&all.response, 990, all.missed()) {
        LatencyUs::Known(us) => us,
        LatencyUs::BeyondTimeout => OPERATION_DEADLINE.as_secs() * 1_000_000,
        LatencyUs::None => return None,
    };
    let is_noticeable = lag > MAX_LAG_US && lag as f64 > LAG_SHARE * response as f64;
    if !is_noticeable {
        return None;
    }
    Some(format!(
        "operations started {:.1} ms late at p99, although connections were free",
        lag as f64 / 1e3
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_busy_generator_is_saturated() {
        let mut timing = Timing {
            busy: 0.19,
            ..Timing::default()
        };
        timing.delay.record(400_000).unwrap();
        assert_eq!(saturation_reason(&timing), None);
        timing.busy = 0.96;
        assert!(saturation_reason(&timing).is_some());
    }

    #[test]
    fn lateness_is_compared_with_failed_operations_too() {
        let mut timing = Timing::default();
        let mut all = Counts {
            ok: 20,
            ..Counts::default()
        };
        timing.lag.record(15_000).unwrap();
        all.response.record_n(2_000, all.ok).unwrap();
        assert!(schedule_lag_reason(&timing, &all).is_some());
        all.unknown = 40;
        assert_eq!(schedule_lag_reason(&timing, &all), None);
        timing.lag.record(5_000_000).unwrap();
        assert!(schedule_lag_reason(&timing, &all).is_some());
    }
}
