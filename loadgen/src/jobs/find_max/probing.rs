//! Makes the probes of a search.

use super::job::DRAIN;
use super::{Probe, ProbeRow};
use crate::check::audit;
use crate::check::slo::Miss;
use crate::driver::Promise;
use crate::driver::telegraft::target::TargetCluster;
use crate::engine::Stop;
use crate::jobs::bench::fresh::{Bench, Planned};
use crate::jobs::load::{measure, run_on, site_on};
use crate::jobs::run::{Done, Flaw, Run, Scenario, Steps, all};
use crate::jobs::{JobError, Lengths, Progress};
use crate::results::{LatencyUs, ResultDir};
use crate::suite::{Arrival, Suite, System, Workload, configuration_name};
use crate::workload::plan::Kind;

/// The cluster that probes run on.
pub(super) enum On {
    /// A fresh one for each probe.
    Fresh(Box<Bench>),
    /// One that is already up.
    Target {
        cluster: TargetCluster,
        /// The nonce of the first probe.
        nonce: String,
    },
}

/// Why a search ended before it found the rate.
pub(super) enum End {
    Interrupted,
    Violated,
    Failed(JobError),
}

impl From<JobError> for End {
    fn from(error: JobError) -> Self {
        End::Failed(error)
    }
}

/// Makes the probes, and keeps their outcomes.
pub(super) struct Prober {
    pub(super) suite: Suite,
    /// Describes the search for the user.
    pub(super) title: String,
    pub(super) workload: Workload,
    pub(super) system: System,
    /// The number of replicas; 0 for the null system.
    pub(super) replicas: usize,
    pub(super) on: On,
    pub(super) results: ResultDir,
    pub(super) stop: Stop,
    pub(super) progress: Progress,
    /// All probes so far, in order.
    pub(super) probes: Vec<Probe>,
    /// The number of probes that could not be audited.
    pub(super) not_audited: usize,
    /// Lines for the terminal.
    pub(super) notes: Vec<String>,
}

impl Prober {
    /// Makes the `nth` probe, from 1: one run at `rate`.
    pub(super) async fn probe(&mut self, rate: f64, nth: usize) -> Result<Probe, End> {
        if self.stop.is_stopped() {
            return Err(End::Interrupted);
        }
        let mut workload = self.workload.clone();
        if let Arrival::Open { stages, .. } = &mut workload.arrival {
            for stage in stages {
                stage.rate = rate;
            }
        }
        let number = u32::try_from(nth).expect("probes are few");
        let configuration = configuration_name(self.system, self.replicas, &workload.name, None);
        let planned = Planned {
            id: format!("{configuration}-p{nth:02}"),
            configuration,
            lengths: Lengths {
                warmup: self.suite.warmup,
                duration: self.suite.duration,
            },
            system: self.system,
            replicas: self.replicas,
            durability: self.suite.durability,
            mailbox: self.suite.mailbox,
            conditions: self.suite.conditions,
            tls: self.suite.sweep.tls().unwrap_or_default(),
            workload,
            trace: None,
            is_compared: !self.system.promises().has(Promise::Conditions),
            trial: number,
            // Each probe has its own seed, so that the result does not depend on one plan.
            seed: self.suite.seed.wrapping_add(u64::from(number) - 1),
        };
        self.progress
            .begin(&format!("{} at {rate}/s", planned.id), planned.lengths);
        let done = match &self.on {
            On::Fresh(bench) => bench.run(&planned, &mut self.progress).await?,
            On::Target { cluster, nonce } => {
                let nonce = nth_nonce(nonce, number);
                self.probe_target(cluster.clone(), nonce, &planned).await?
            }
        };
        let Some(done) = done else {
            return Err(End::Interrupted);
        };
        let violated = matches!(done.facts.audit, audit::Verdict::Violated(_));
        let impossible = matches!(done.facts.audit, audit::Verdict::Impossible(_));
        if self.stop.is_stopped() && !violated {
            return Err(End::Interrupted);
        }
        let probe = judge(rate, &done);
        let row = ProbeRow::new(nth, &probe);
        self.results.append_probe(&row).map_err(JobError::from)?;
        self.progress.done(&decision_text(&probe));
        self.probes.push(probe.clone());
        self.not_audited += usize::from(impossible);
        if violated || impossible {
            self.notes.extend(done.notes);
        }
        if violated {
            return Err(End::Violated);
        }
        Ok(probe)
    }

    /// Makes a run on the cluster that is already up.
    async fn probe_target(
        &mut self,
        cluster: TargetCluster,
        nonce: String,
        planned: &Planned,
    ) -> Result<Option<Done>, JobError> {
        let scenario = Scenario::new(planned.workload.clone(), planned.seed, None);
        let scenario = scenario.map_err(JobError::in_run(&planned.id))?;
        let id = planned.id.clone();
        let run = Run {
            trial: planned.trial,
            seed: planned.seed,
            drain: DRAIN,
            ..run_on(&cluster, &self.suite, id, nonce, &planned.workload)
        };
        let site = site_on(&cluster, &self.results, &self.stop);
        let steps = Steps {
            audited: true,
            ..Steps::default()
        };
        let done = measure(&run, &scenario, &site, &mut self.progress, steps).await;
        done.map_err(JobError::in_run(&planned.id))
    }
}

/// Returns the nonce of the `nth` probe, from 1. On one cluster each probe needs its own names. The
/// result directory has the first nonce.
fn nth_nonce(first: &str, nth: u32) -> String {
    let first = u32::from_str_radix(first, 16).expect("a nonce is eight hexadecimal digits");
    format!("{:08x}", first.wrapping_add(nth - 1))
}

/// Judges from a run whether its rate meets the SLO.
fn judge(rate: f64, done: &Done) -> Probe {
    let judgement = &done.judgement;
    let counts = all(&done.measured.collected.total);
    let seconds = done.measured.window.length().as_secs_f64().max(1e-3);
    let at = |per_mille| LatencyUs::at(&counts.response, per_mille, counts.missed());
    // A run may be invalid for other reasons, too, which say nothing about its rate: a short run is
    // not steady, for example.
    let (kept_up, wrong) = match judgement.flaw {
        Some(Flaw::GeneratorSaturated | Flaw::ScheduleMissed | Flaw::NothingDue) => (false, false),
        Some(Flaw::Errors | Flaw::AuditFailed | Flaw::NotAudited) => (true, true),
        _ => (true, false),
    };
    // A short probe may have none of a rare operation. Its SLO is then missed, but not by the rate.
    let total = &done.measured.collected.total;
    let absent = Kind::ALL
        .iter()
        .filter(|kind| total[kind.index()].due() == 0);
    let absent: Vec<&str> = absent.map(|kind| kind.name()).collect();
    let misses = judgement.misses.iter();
    let misses = misses.filter(|miss| !absent.contains(&miss.operation.as_str()));
    let mut why: Vec<String> = misses.map(Miss::to_string).collect();
    let meets = why.is_empty() && !wrong && counts.due() > 0;
    if wrong || !kept_up {
        why.insert(0, judgement.reason.clone());
    }
    Probe {
        rate,
        achieved_per_s: counts.ok as f64 / seconds,
        p50_us: at(500),
        p99_us: at(990),
        p999_us: at(999),
        meets,
        // Response times include the generator's own delay. If they meet the SLO with it, the system
        // meets it, too.
        valid: kept_up || meets,
        why: why.join("; "),
    }
}

/// Returns what a probe has shown, as a line for the user.
fn decision_text(probe: &Probe) -> String {
    let Probe { rate, why, .. } = probe;
    match (probe.valid, probe.meets) {
        (true, true) => format!("  {rate}/s meets the SLO"),
        (true, false) => format!("  {rate}/s misses the SLO: {why}"),
        (false, _) => format!("  {rate}/s says nothing: {why}"),
    }
}
