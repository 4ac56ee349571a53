//! Runs the probes of a search for `job.rs`, and judges whether each one met the SLO.

use std::time::Duration;

use telegraft_formats::results::SCHEMA_VERSION;
use telegraft_formats::results::cause::{Cause, causes, overload, why_invalid};
use telegraft_formats::results::slo::Miss;
use telegraft_formats::results::{ArrivalModel, LatencyUs};
use telegraft_formats::suite::Suite;
use telegraft_formats::systems::System;
use telegraft_formats::workload::{Arrival, Kind, Workload};
use telegraft_generator::driver::telegraft::target::TargetCluster;
use telegraft_generator::{audit, engine};

use super::job::DRAIN;
use super::{FoundMax, Limit, ProbeRow, Probed};
use crate::jobs::bench::runner::Runner;
use crate::jobs::load::{pilot_on_target, run_on_target};
use crate::jobs::machines::JobContext;
use crate::jobs::pilot::ExplicitOptions;
use crate::jobs::run::{
    Cluster, Flaw, PlannedRun, Run, RunOptions, RunResult, as_closed_loop, sum_of_kinds,
};
use crate::jobs::{JobError, Progress, RunDurations};

/// A rate is sustained only if at least this share of its successful operations completed within
/// the measurement window.
const MIN_COMPLETED_SHARE: f64 = 0.95;

/// The cluster that probes run on.
pub(super) enum ProbeCluster {
    /// A fresh cluster for each probe.
    Fresh(Box<Runner>),
    /// A cluster that is already up.
    Running(TargetCluster),
}

/// Why a search ended before it found the rate.
pub(super) enum EarlyEnd {
    Interrupted,
    Violated,
    Failed(JobError),
}

impl From<JobError> for EarlyEnd {
    fn from(error: JobError) -> Self {
        EarlyEnd::Failed(error)
    }
}

/// Makes the probes, and keeps their outcomes.
pub(super) struct Prober {
    pub(super) suite: Suite,
    pub(super) workload: Workload,
    pub(super) system: System,
    /// The number of replicas; 0 for the null system.
    pub(super) replicas: usize,
    pub(super) target: ProbeCluster,
    pub(super) context: JobContext,
    pub(super) progress: Progress,
    pub(super) log: ProbeLog,
}

/// What the search of one configuration has learnt so far. The next estimate continues from it.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub(in crate::jobs) struct ProbeLog {
    /// The warm-up and the duration that the pilot run chose.
    durations: Option<RunDurations>,
    /// The length of the closed loop before each probe.
    pub(super) preheat: Option<Duration>,
    /// All probes so far, in order.
    pub(super) probes: Vec<ProbeRow>,
    /// The number of probes that could not be audited.
    pub(super) not_audited: usize,
    /// Lines for the terminal.
    pub(super) notes: Vec<String>,
    /// What limited or disturbed the probes, each with its probe's number.
    causes: Vec<(usize, Cause)>,
}

impl Prober {
    /// Returns a warning for each cause outside the cluster.
    pub(super) fn warnings(&self, found: &FoundMax) -> Vec<String> {
        let mut warnings = Vec::new();
        let failed = self.log.probes.iter().filter(|probe| !probe.meets);
        let limiting = failed
            .filter(|probe| {
                found.limited_by == Limit::Connections && self.lacked_connections(probe)
            })
            .min_by(|a, b| a.rate_per_s.total_cmp(&b.rate_per_s));
        let mut reported: Vec<Cause> = Vec::new();
        for &(nth, cause) in &self.log.causes {
            let rate = self.log.probes[nth - 1].rate_per_s;
            let is_limit = matches!(cause, Cause::Connections(..))
                && limiting.is_some_and(|probe| probe.nth == nth);
            // Far above the highest rate, every probe is overloaded.
            let is_overload = matches!(
                cause,
                Cause::Overload(_)
                    | Cause::Connections(..)
                    | Cause::Opening(_)
                    | Cause::Backlog(..)
                    | Cause::Generator(_)
            );
            let is_new = !reported.iter().any(|earlier| earlier.is_like(cause));
            if is_limit || (is_new && !is_overload) {
                let advice = cause.advice(ArrivalModel::Open);
                warnings.push(format!("warning: at {rate} ops/s, {cause}. {advice}"));
                reported.push(cause);
            }
        }
        warnings
    }

    fn lacked_connections(&self, probe: &ProbeRow) -> bool {
        let mut causes = self.log.causes.iter();
        causes.any(|(nth, cause)| *nth == probe.nth && matches!(cause, Cause::Connections(..)))
    }

    /// Sets the probes' warm-up and duration to what the system needs. The first round finds them
    /// with a pilot run.
    pub(super) async fn calibrate_durations(
        &mut self,
        explicit: ExplicitOptions,
    ) -> Result<(), JobError> {
        if let Some(RunDurations { warmup, duration }) = self.log.durations {
            self.suite.warmup = warmup;
            self.suite.duration = duration;
            return Ok(());
        }
        self.progress.done("pilot run, to calibrate the warm-up");
        let mut planned = self.plan(self.workload.clone(), 1);
        let may_be_cold = self.system.file().is_some();
        let settling = match &mut self.target {
            ProbeCluster::Fresh(runner) if may_be_cold => {
                planned.settings.workload = as_closed_loop(&self.workload);
                let settling = runner.pilot(&planned, may_be_cold).await?;
                runner.options.preheat = match settling {
                    Some(settling) if settling.was_cold() => Some(settling.rounded_warmup()),
                    _ => None,
                };
                self.log.preheat = runner.options.preheat;
                if let Some(time) = runner.options.preheat {
                    self.log.notes.push(format!("The program starts cold, so it was warmed up in a closed loop for {time:?} before each probe."));
                }
                settling
            }
            ProbeCluster::Fresh(runner) => runner.pilot(&planned, may_be_cold).await?,
            ProbeCluster::Running(cluster) => {
                let cluster = cluster.clone();
                let mut run = self.build_run(&cluster, planned)?;
                // The probes use the same cluster, so the pilot's operations get the default drain
                // time.
                run.options.drain = engine::DRAIN;
                pilot_on_target(run).await?.settling
            }
        };
        if let Some(mut settling) = settling {
            // The closed loop before each probe already covers the ramp-up and the catch-up.
            settling.ramp_up_time = Duration::ZERO;
            settling.catch_up_time = Duration::ZERO;
            explicit.lengthen_single(&mut self.suite, settling, self.context.quiet);
        }
        self.log.durations = Some(RunDurations {
            warmup: self.suite.warmup,
            duration: self.suite.duration,
        });
        Ok(self.context.store_suite(&self.suite)?)
    }

    /// Plans the probe with this `number`, from 1.
    fn plan(&self, workload: Workload, number: u32) -> PlannedRun {
        let mut planned = PlannedRun::single("", &self.suite, self.system, self.replicas);
        planned.id = format!("{}-p{number:02}", planned.settings.name);
        planned.settings.workload = workload;
        planned.trial = number;
        // Each probe has its own seed, so that the result does not depend on one plan.
        planned.seed = self.suite.seed.wrapping_add(u64::from(number) - 1);
        planned
    }

    /// Makes the `nth` probe, from 1: one run at `rate`.
    pub(super) async fn probe(&mut self, rate: f64, nth: usize) -> Result<Probed, EarlyEnd> {
        // Each round repeats the search from its first probe. The search is deterministic, so it
        // asks for the same rates again, and the log has their results.
        let row = match self.log.probes.get(nth - 1) {
            Some(earlier) => earlier.clone(),
            None => self.run_probe(rate, nth).await?,
        };
        Ok(Probed {
            lacked_connections: self.lacked_connections(&row),
            row,
        })
    }

    async fn run_probe(&mut self, rate: f64, nth: usize) -> Result<ProbeRow, EarlyEnd> {
        if self.context.stop.is_stopped() {
            return Err(EarlyEnd::Interrupted);
        }
        let mut workload = self.workload.clone();
        if let Arrival::Open { stages, .. } = &mut workload.arrival {
            for stage in stages {
                stage.rate = rate;
            }
        }
        let number = u32::try_from(nth).expect("probes are few");
        let planned = self.plan(workload, number);
        self.progress.begin(
            &format!("{} at {rate} ops/s", planned.id),
            planned.lengths(),
        );
        let result = match &self.target {
            ProbeCluster::Fresh(runner) => runner.run(&planned, &mut self.progress).await?,
            ProbeCluster::Running(cluster) => {
                let run = self.build_run(cluster, planned)?;
                let result = run_on_target(&run, &mut self.progress).await;
                result.map_err(JobError::in_run(&run.planned.id))?
            }
        };
        let Some(result) = result else {
            return Err(EarlyEnd::Interrupted);
        };
        let violated = matches!(result.audited.audit, audit::Verdict::Violated(_));
        let audit_impossible = matches!(result.audited.audit, audit::Verdict::Impossible(_));
        if self.context.stop.is_stopped() && !violated {
            return Err(EarlyEnd::Interrupted);
        }
        // A full disk says nothing about the rate that the cluster sustains.
        if result.audited.facts.has_full_disk && !violated {
            self.log.notes.extend(result.notes);
            return Err(EarlyEnd::Interrupted);
        }
        let probe = judge(rate, nth, &result);
        self.context
            .results
            .append_probe(&probe)
            .map_err(JobError::from)?;
        self.progress.done(&decision_text(&probe));
        self.log.probes.push(probe.clone());
        self.log
            .causes
            .extend(causes(&result.line).into_iter().map(|cause| (nth, cause)));
        self.log.not_audited += usize::from(audit_impossible);
        if violated || audit_impossible {
            self.log.notes.extend(result.notes);
        }
        if violated {
            return Err(EarlyEnd::Violated);
        }
        Ok(probe)
    }

    /// Returns the planned probe as a run on the cluster that is already up.
    fn build_run(&self, cluster: &TargetCluster, planned: PlannedRun) -> Result<Run, JobError> {
        let nonce = nth_nonce(&self.context.nonce, planned.trial);
        let scenario = planned.scenario().map_err(JobError::in_run(&planned.id))?;
        Ok(Run {
            planned,
            scenario,
            cluster: Cluster::running(cluster.endpoints.clone(), None),
            options: RunOptions {
                drain: DRAIN,
                ..RunOptions::new(&self.suite.name, &nonce)
            },
            results: self.context.results.clone(),
            stop: self.context.stop.clone(),
        })
    }
}

/// Returns the nonce of the `nth` probe, from 1. Probes that share a cluster need distinct user
/// and room names, which contain the nonce. The result directory records the first nonce.
fn nth_nonce(first: &str, nth: u32) -> String {
    let first = u32::from_str_radix(first, 16).expect("a nonce is eight hexadecimal digits");
    format!("{:08x}", first.wrapping_add(nth - 1))
}

/// Judges from a run whether its rate meets the SLO.
fn judge(rate: f64, nth: usize, result: &RunResult) -> ProbeRow {
    let judgement = &result.judgement;
    let total = &result.audited.measured.collected.total;
    let counts = sum_of_kinds(total);
    let seconds = result.audited.measured.seconds();
    let latency_at = |per_mille| LatencyUs::at(&counts.response, per_mille, counts.missed());
    let generator_kept_up = !matches!(
        judgement.flaw,
        Some(Flaw::GeneratorSaturated | Flaw::ScheduleMissed | Flaw::NothingDue)
    );
    let has_errors = matches!(
        judgement.flaw,
        Some(Flaw::Errors | Flaw::AuditFailed | Flaw::NotAudited)
    );
    // A short probe may contain no operation of a rare kind. Ignore the SLO of such a kind, because
    // the rate did not cause the miss.
    let absent_kinds = Kind::ALL
        .iter()
        .filter(|kind| total[kind.index()].due() == 0);
    let absent_kinds: Vec<&str> = absent_kinds.map(|kind| kind.name()).collect();
    let misses = judgement.misses.iter();
    let misses = misses.filter(|miss| !absent_kinds.contains(&miss.operation.as_str()));
    let mut reasons: Vec<String> = misses.map(Miss::to_string).collect();
    // An overloaded rate fails even if this probe met the SLO, because a longer probe would miss
    // any bound on response times.
    if let Some(overload) = overload(&result.line) {
        reasons.push(overload.to_string());
    } else if counts.completed < MIN_COMPLETED_SHARE * counts.ok as f64 {
        reasons.push(format!(
            "it ended with a backlog, at {:.1} ops/s",
            counts.completed / seconds
        ));
    } else if result.unsteady == Some(Flaw::QueueGrew) {
        reasons.push(judgement.steady.to_string());
    }
    let meets = reasons.is_empty() && !has_errors && counts.due() > 0;
    if has_errors || !generator_kept_up {
        reasons.insert(0, judgement.reason.clone());
    }
    let cause = if meets {
        None
    } else {
        cause_besides_overload(result)
    };
    let was_paused = matches!(cause, Some(Cause::Pause(_)));
    if let Some(cause) = cause {
        reasons.push(cause.to_string());
    }
    ProbeRow {
        schema_version: SCHEMA_VERSION,
        nth,
        rate_per_s: rate,
        achieved_per_s: counts.completed / seconds,
        p50_us: latency_at(500),
        p99_us: latency_at(990),
        p999_us: latency_at(999),
        meets,
        // Response times include the generator's own delay. If they meet the SLO with it, the
        // system meets it, too.
        valid: meets || (generator_kept_up && !was_paused),
        why: reasons.join("; "),
    }
}

/// Returns the first cause of a miss other than overload, unless that cause is the generator.
fn cause_besides_overload(result: &RunResult) -> Option<Cause> {
    let mut candidates = why_invalid(&result.line)
        .into_iter()
        .chain(causes(&result.line));
    match candidates.find(|cause| !matches!(cause, Cause::Overload(_)))? {
        Cause::Generator(_) => None,
        cause => Some(cause),
    }
}

/// Returns what a probe has shown, as a line for the user.
fn decision_text(probe: &ProbeRow) -> String {
    let rate = probe.rate_per_s;
    let why = &probe.why;
    match (probe.valid, probe.meets) {
        (true, true) => format!("  {rate} ops/s meets the SLO"),
        (true, false) => format!("  {rate} ops/s misses the SLO: {why}"),
        (false, _) => format!("  {rate} ops/s is inconclusive: {why}"),
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use telegraft_formats::results::ResultDir;
    use telegraft_formats::suite::{Overrides, load_alone};
    use telegraft_generator::engine::Stop;
    use telegraft_generator::engine::backlog::Backlog;
    use telegraft_generator::engine::collect::Collected;
    use telegraft_generator::engine::recorder::ByKind;
    use tokio::time::Instant;

    use super::*;
    use crate::jobs::run::{Audited, ClusterFacts, GeneratorTotals, Measured};

    /// Returns the result of 30 s of `chat` that meet its SLOs. `p50_us` gives each second's
    /// median.
    fn chat_result(p50_us: fn(u64) -> u64) -> RunResult {
        let mut suite = load_alone("chat", &Overrides::default()).unwrap();
        suite.warmup = Duration::ZERO;
        suite.duration = Duration::from_secs(30);
        let planned = PlannedRun::single("chat-p01", &suite, System::Telegraft, 1);
        let directory = tempfile::tempdir().unwrap();
        let run = Run {
            scenario: planned.scenario().unwrap(),
            planned,
            cluster: Cluster::running(Vec::new(), None),
            options: RunOptions::new("chat", ""),
            results: ResultDir::create_at(directory.path()).unwrap(),
            stop: Stop::default(),
        };
        let mut total = Box::<ByKind>::default();
        for kind in run.scenario.kinds() {
            total[kind.index()].ok = 100;
            total[kind.index()].completed = 100.0;
            total[kind.index()].response.record_n(1_000, 100).unwrap();
        }
        let window = run.window(Instant::now());
        let measured = Measured {
            window,
            began: SystemTime::now(),
            collected: Collected {
                total,
                p50_us: (0..30).map(p50_us).collect(),
                ..Collected::default()
            },
            backlog: Backlog::new(window.from, window, None),
            totals: GeneratorTotals::default(),
            machine: None,
            cpus: None,
        };
        let audited = Audited {
            measured,
            facts: ClusterFacts::default(),
            audit: audit::Verdict::Skipped,
            notes: Vec::new(),
        };
        run.conclude(audited).unwrap()
    }

    #[test]
    fn an_unsteady_run_is_valid_and_a_growing_queue_is_a_miss() {
        let steady = chat_result(|_| 1_000);
        assert!(steady.unsteady.is_none() && judge(400.0, 1, &steady).meets);
        let warming = chat_result(|second| 20_000 - 500 * second);
        let growing = chat_result(|second| 1_000 + 500 * second);
        for result in [&warming, &growing] {
            assert_eq!(result.judgement.flaw, None);
            assert!(
                result
                    .line
                    .steady
                    .as_str()
                    .starts_with("the median response time")
            );
        }
        assert!(judge(400.0, 1, &warming).meets);
        let probe = judge(400.0, 1, &growing);
        assert!(
            probe.valid && !probe.meets && probe.why.contains("rose"),
            "{probe:?}"
        );
    }
}
