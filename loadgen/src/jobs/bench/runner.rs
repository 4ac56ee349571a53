//! One run on a fresh cluster: starts the cluster, lets the run measure it, stops it, and lets the
//! run write its results.

use std::fs;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::time::Duration;

use telegraft_formats::results::{DelayBy, ResultsError};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::{FaultAction, counted};
use telegraft_generator::audit;
use telegraft_generator::driver::{Endpoint, Installed};
use telegraft_generator::plan::Scenario;
use telegraft_testbed::{LinkFault, Links, LocalError};
use telegraft_types::Network;

use super::{baseline, full_disk, leader};
use crate::jobs::pilot::{self, Settling};
use crate::jobs::program_files::Step;
use crate::jobs::run::{
    Audited, Cluster, Generators, Origin, PlannedRun, Run, RunError, RunOptions, RunResult, summary,
};
use crate::jobs::{JobContext, JobError, Progress, system_files};
use crate::launch::{Launcher, Spec};

/// The summary of a shorter run is overwritten by the next one, because a suite has hundreds of
/// such runs.
const MIN_DURATION_TO_KEEP_SUMMARY: Duration = Duration::from_secs(2);

/// Every cluster gets the number of HTTP threads that suits this many replicas. So the number
/// depends neither on the cluster's size nor on the suite.
const REPLICAS_FOR_THREAD_COUNT: usize = 3;

/// Executes runs, each on a fresh cluster.
#[derive(Debug)]
pub(crate) struct Runner {
    context: JobContext,
    pub(crate) options: RunOptions,
    /// The programs of the other systems in the suite, and the baseline.
    pub(crate) installed: Vec<Installed>,
}

/// How the cluster of a run has ended.
struct Shutdown {
    /// Where the replicas' data is kept; none if it is not needed.
    kept_data: Option<std::io::Result<Option<PathBuf>>>,
    stopped: Result<(), LocalError>,
}

impl Runner {
    /// Returns a runner with the default options.
    pub(crate) fn new(context: &JobContext, suite_name: &str) -> Self {
        Runner {
            context: context.clone(),
            options: RunOptions {
                generators: Generators::on_hosts(context.machines.hosts.as_ref()),
                ..RunOptions::new(suite_name, &context.nonce)
            },
            installed: Vec::new(),
        }
    }

    /// Makes a run. Returns `None` if it was interrupted before the load.
    ///
    /// # Errors
    /// [`JobError::Run`] if this run failed, and another error if all others would fail, too.
    pub(crate) async fn run(
        &self,
        planned: &PlannedRun,
        progress: &mut Progress,
    ) -> Result<Option<RunResult>, JobError> {
        let scenario = planned.scenario().map_err(JobError::in_run(&planned.id))?;
        let data_dir = self.data_dir(planned);
        let Some(mut launcher) = self.start(planned, &data_dir, progress).await? else {
            return Ok(None);
        };
        let run = self.build_run(&*launcher, planned, scenario);
        let audited = self.measure(&run, &mut *launcher, progress).await;
        self.stop_and_conclude(&run, audited, launcher, &data_dir, progress)
            .await
    }

    /// Takes the steps of a run that need its cluster.
    pub(super) async fn measure(
        &self,
        run: &Run,
        launcher: &mut (dyn Launcher + 'static),
        progress: &mut Progress,
    ) -> Result<Option<Audited>, RunError> {
        let first_leader = self.user_program_leader(&run.planned, launcher).await;
        let mut audited = Box::pin(run.measure(Some(&mut *launcher), progress)).await?;
        if let Some(audited) = &mut audited {
            audited.facts.has_full_disk =
                full_disk::has_disturbed(run, audited, &launcher.urls()).await;
            self.check_build_after_load(run, audited).await?;
        }
        if let Some(audited) = &mut audited
            && let Some(first_leader) = first_leader
        {
            let may_move =
                !run.workload().faults.is_empty() || run.settings().extra_settings.elections() > 0;
            match self.user_program_leader(&run.planned, launcher).await {
                Some(last_leader)
                    if last_leader != first_leader && !may_move && !run.stop.is_stopped() =>
                {
                    let note = format!(
                        "leadership moved from replica {first_leader} to replica {last_leader} without a fault"
                    );
                    audited.notes.push(note);
                }
                _ => audited.facts.leader = Some(first_leader),
            }
        }
        Ok(audited)
    }

    /// Returns the directory for the replicas' data of a cluster that begins with this run.
    pub(super) fn data_dir(&self, planned: &PlannedRun) -> PathBuf {
        self.context.data_dir.join(&planned.id)
    }

    /// Starts the cluster of a run. Returns `None` if the start was interrupted.
    pub(super) async fn start(
        &self,
        planned: &PlannedRun,
        data_dir: &Path,
        progress: &Progress,
    ) -> Result<Option<Box<dyn Launcher>>, JobError> {
        progress.stage("starting the cluster");
        let system = planned.settings.system;
        let replicas = planned.settings.replicas;
        let _ = self
            .context
            .check_build(system, Step::BeforeStart { replicas })
            .await;
        let starting = self.start_cluster(planned, data_dir);
        let Some(started) = self.context.stop.unless_stopped(starting).await else {
            // Dropping the future has ended the processes that it had started.
            let _ = fs::remove_dir_all(data_dir);
            return Ok(None);
        };
        // A half-finished edit also explains a failed start.
        let step = match started {
            Ok(_) => Step::AfterStart,
            Err(_) => Step::Verify,
        };
        let checked = match self.installed(planned) {
            Some(installed) if planned.is_baseline() => {
                let build = baseline::build(installed);
                self.context.builds.verify_baseline(build).await
            }
            _ => self.context.check_build(system, step).await,
        };
        if let Err(change) = checked {
            if let Ok(launcher) = started {
                let _ = launcher.kill_all().await;
            }
            let _ = fs::remove_dir_all(data_dir);
            return Err(change.before(&planned.id).into());
        }
        let launcher = started.map_err(|error| self.start_error(planned, error))?;
        self.record_build(system)?;
        Ok(Some(launcher))
    }

    /// Checks that a run of a user's program has measured the build of the earlier runs.
    async fn check_build_after_load(
        &self,
        run: &Run,
        audited: &mut Audited,
    ) -> Result<(), RunError> {
        let context = &self.context;
        let system = run.settings().system;
        if system.file().is_none() || run.stop.is_stopped() {
            return Ok(());
        }
        let mut checked = context.check_build(system, Step::AfterLoad).await;
        let mut actions = run.workload().faults.iter().map(|fault| fault.action);
        // A replica that was started again has loaded the files as they were then.
        if actions.any(|action| matches!(action, FaultAction::Kill | FaultAction::Restart))
            || run.settings().extra_settings.elections() > 0
        {
            checked = context.check_build(system, Step::Verify).await;
        }
        // ⚠ A violation is never discarded. The next start stops the job.
        if !matches!(audited.audit, audit::Verdict::Violated(_)) {
            checked.map_err(|change| change.during(&run.planned.id))?;
        }
        audited.facts.program_hash = context.builds.hash(system);
        Ok(self.record_build(system)?)
    }

    fn record_build(&self, system: System) -> Result<(), ResultsError> {
        // The record of a program on hosts is complete before its first run.
        if self.context.machines.are_remote() {
            return Ok(());
        }
        system_files::record(&[system], &self.context.builds, &self.context.results)
    }

    /// Stops the cluster that was started in `data_dir`, and writes the results of its last run.
    pub(super) async fn stop_and_conclude(
        &self,
        run: &Run,
        audited: Result<Option<Audited>, RunError>,
        mut launcher: Box<dyn Launcher>,
        data_dir: &Path,
        progress: &Progress,
    ) -> Result<Option<RunResult>, JobError> {
        progress.stage("stopping the cluster");
        let planned = &run.planned;
        let keeps_data = matches!(&audited, Ok(Some(audited)) if audited.facts.has_full_disk || !passed_or_skipped(&audited.audit));
        let last_leader = self.last_leader(planned, &*launcher).await;
        let shutdown = Shutdown {
            kept_data: if keeps_data {
                Some(launcher.keep_data())
            } else {
                None
            },
            stopped: launcher.kill_all().await,
        };
        if matches!(audited, Ok(None) | Err(RunError::ProgramChanged(_))) {
            let _ = fs::remove_dir_all(data_dir);
        }
        let Some(audited) = audited.map_err(JobError::in_run(&planned.id))? else {
            return Ok(None);
        };
        // Write the results first, so that no later failure loses them.
        let mut result = self.conclude(run, audited, last_leader, progress)?;
        self.clean_up(run, shutdown, data_dir.to_owned(), &mut result);
        self.context.send_results()?;
        Ok(Some(result))
    }

    /// Writes the results of a run whose cluster serves further runs.
    pub(super) async fn conclude_and_keep(
        &self,
        run: &Run,
        audited: Audited,
        launcher: &dyn Launcher,
        progress: &Progress,
    ) -> Result<RunResult, JobError> {
        let last_leader = self.last_leader(&run.planned, launcher).await;
        let result = self.conclude(run, audited, last_leader, progress)?;
        self.context.send_results()?;
        Ok(result)
    }

    /// Writes the results, gathers the notes on the run, and shows its summary.
    fn conclude(
        &self,
        run: &Run,
        audited: Audited,
        last_leader: Option<u64>,
        progress: &Progress,
    ) -> Result<RunResult, JobError> {
        let planned = &run.planned;
        let id = &planned.id;
        let mut result = run.conclude(audited)?;
        let mut notes = result.audited.notes.clone();
        // A lost host explains a new leader.
        if let Some(wanted) = self.fixed_leader(planned)
            && self.context.machines.lost().is_none()
        {
            let rows = &result.audited.facts.scraped.cluster;
            if let Some(note) = leader::change_note(wanted, rows, last_leader) {
                notes.push(note);
            }
        }
        result
            .notes
            .splice(..0, notes.iter().map(|note| format!("{id}: {note}")));
        result.notes.extend(findings(id, &result.audited.audit));
        if planned.settings.duration >= MIN_DURATION_TO_KEEP_SUMMARY
            || result.judgement.flaw.is_some()
        {
            progress.done(&summary(run, &result));
        } else {
            progress.done_in_line_mode(&summary(run, &result));
        }
        Ok(result)
    }

    /// Makes the pilot of a run. See [`pilot::outcome`].
    pub(crate) async fn pilot(
        &self,
        planned: &PlannedRun,
        may_be_cold: bool,
    ) -> Result<Option<Settling>, JobError> {
        let stop = &self.context.stop;
        let data_dir = self.context.data_dir.join(pilot::DIRECTORY);
        let piloting = async {
            let scenario = planned.scenario()?;
            let started = stop
                .unless_stopped(self.start_cluster(planned, &data_dir))
                .await;
            let launcher = started.ok_or(RunError::Interrupted)??;
            let run = self.build_run(&*launcher, planned, scenario);
            let pilot_result = run.pilot(Some(&*launcher), may_be_cold).await;
            let stopped = launcher.kill_all().await;
            let pilot_result = pilot_result?;
            stopped?;
            Ok(pilot_result)
        };
        let pilot_result = piloting.await;
        let _ = fs::remove_dir_all(&data_dir);
        Ok(pilot::outcome(pilot_result, &planned.id, stop)?.settling)
    }

    async fn start_cluster(
        &self,
        planned: &PlannedRun,
        data_dir: &Path,
    ) -> Result<Box<dyn Launcher>, LocalError> {
        let settings = &planned.settings;
        let mut spec = Spec {
            system: settings.system,
            replicas: settings.replicas.max(1),
            replicas_for_thread_count: Some(
                self.context
                    .machines
                    .replicas_per_machine(REPLICAS_FOR_THREAD_COUNT),
            ),
            durability: settings.durability,
            mailbox: settings.mailbox,
            conditions: settings.conditions.cluster,
            tls: settings.tls,
            elects_early: true,
            is_overloaded: settings.workload.overload,
            byte_proxies: planned.uses_proxies,
            extra_settings: settings.extra_settings.clone(),
            loss_seed: planned.seed,
            ..Spec::default()
        };
        let delay = link_delay(planned);
        if delay.is_some() {
            spec.conditions.network = Network::default();
        }
        // A shared cluster gets its delay before each run.
        if planned.shared_cluster.is_none() {
            spec.delay = delay.unwrap_or_default();
        }
        if planned.needs_proxies() {
            spec.links = Links::Faulty { seed: planned.seed };
        }
        let program = self
            .installed(planned)
            .map(|program| program.binary.as_path());
        let launcher = self.context.machines.start(spec, program, data_dir).await?;
        if let Some(id) = self.wanted_leader(planned) {
            let slowness = settings.extra_settings.slowness();
            leader::move_to(id, settings.system, &launcher.urls(), slowness).await?;
        }
        Ok(launcher)
    }

    fn start_error(&self, planned: &PlannedRun, error: LocalError) -> JobError {
        match (self.installed(planned), error) {
            // An older baseline may not know an option. Fail the whole job, because the other runs
            // are useless without the baseline.
            (Some(program), LocalError::NotServing(why)) if planned.is_baseline() => {
                baseline::unusable(&program.binary, format!("{}: {why}", planned.id))
            }
            (_, error) => JobError::in_run(&planned.id)(error),
        }
    }

    /// Returns the planned run on the cluster that `launcher` has started.
    pub(super) fn build_run(
        &self,
        launcher: &dyn Launcher,
        planned: &PlannedRun,
        scenario: Scenario,
    ) -> Run {
        Run {
            planned: planned.clone(),
            scenario,
            cluster: Cluster {
                endpoints: launcher.urls().into_iter().map(Endpoint::from).collect(),
                origin: Origin::Fresh {
                    hosts: launcher.hosts(),
                    is_in_memory: self.context.is_in_memory,
                    version: self
                        .installed(planned)
                        .map(|program| program.version.clone()),
                },
            },
            options: self.options.clone(),
            results: self.context.results.clone(),
            stop: self.context.stop.clone(),
        }
    }

    /// Asks for the leader at the end of a run, if the run needs a fixed leader and the system has
    /// no metrics that would show a change.
    async fn last_leader(&self, planned: &PlannedRun, launcher: &dyn Launcher) -> Option<u64> {
        let system = planned.settings.system;
        // With metrics, the scrapes show who has led.
        match self.fixed_leader(planned) {
            Some(_) if !system.promises().has(Promise::Metrics) => {
                leader::find(system, &launcher.urls()).await
            }
            _ => None,
        }
    }

    /// Removes the replicas' data unless it is kept, and adds the notes on the cluster's end.
    fn clean_up(&self, run: &Run, shutdown: Shutdown, data_dir: PathBuf, result: &mut RunResult) {
        let id = &run.planned.id;
        let is_violated = matches!(result.audited.audit, audit::Verdict::Violated(_));
        if let Err(error) = shutdown.stopped
            && self.context.machines.lost().is_none()
        {
            result.stopped = false;
            result
                .notes
                .insert(0, format!("{id}: stopping the cluster: {error}"));
        }
        let has_full_disk = result.audited.facts.has_full_disk;
        if has_full_disk {
            let kept_data = match &shutdown.kept_data {
                Some(Ok(moved)) => Some(moved.as_deref().unwrap_or(&data_dir)),
                Some(Err(_)) | None => None,
            };
            let note = full_disk::note(id, &result.audited.audit, kept_data);
            result.notes.push(note);
        }
        match shutdown.kept_data {
            // The note on the full disk has named the directory.
            Some(Ok(_)) if has_full_disk && !is_violated => {}
            Some(Ok(moved)) => result.notes.push(format!(
                "  the replicas' data is kept in {}, and their logs are node-<id>.log there",
                moved.unwrap_or(data_dir).display()
            )),
            Some(Err(why)) => result
                .notes
                .push(format!("  the replicas' data is not kept: {why}")),
            None if !run.cluster.hosts().is_empty() => {}
            None => {
                if let Err(error) = fs::remove_dir_all(&data_dir) {
                    let note = format!("{id}: cannot remove {}: {error}", data_dir.display());
                    result.notes.push(note);
                }
            }
        }
    }

    /// Returns the replica that must lead when a run begins, if that matters.
    fn wanted_leader(&self, planned: &PlannedRun) -> Option<u64> {
        if let Some(placement) = planned.settings.places() {
            return Some(placement.leader());
        }
        // With distant hosts, the result depends on where the leader is. So every system begins
        // with its leader on the first host.
        let is_on_hosts = self.context.machines.are_remote() && planned.settings.replicas > 1;
        let can_move = planned.settings.system.file().is_none();
        if is_on_hosts && can_move {
            Some(1)
        } else {
            None
        }
    }

    /// Returns the replica that a user's program has elected on the hosts. Such a program cannot
    /// move its leadership.
    async fn user_program_leader(
        &self,
        planned: &PlannedRun,
        launcher: &dyn Launcher,
    ) -> Option<u64> {
        let system = planned.settings.system;
        if system.file().is_none() || !self.context.machines.are_remote() {
            return None;
        }
        leader::find(system, &launcher.urls()).await
    }

    /// Returns the wanted leader if it should lead until the end, because the run has no faults.
    fn fixed_leader(&self, planned: &PlannedRun) -> Option<u64> {
        if planned.settings.workload.faults.is_empty() {
            self.wanted_leader(planned)
        } else {
            None
        }
    }

    /// Returns the program of a run's replicas, unless they run the current binary.
    fn installed(&self, planned: &PlannedRun) -> Option<&Installed> {
        let system = planned.settings.system;
        if system == System::Telegraft && !planned.is_baseline() {
            return None;
        }
        self.installed
            .iter()
            .find(|program| program.system == system)
    }
}

/// Returns what proxies must do to each link in a run; none if they add no delay.
pub(super) fn link_delay(planned: &PlannedRun) -> Option<LinkFault> {
    let network = planned.settings.conditions.cluster.network;
    if planned.delay_by() != Some(DelayBy::Proxies) {
        return None;
    }
    Some(LinkFault {
        delay: network.round_trip / 2,
        jitter: network.jitter,
        bytes_per_s: network.bytes_per_s.map(NonZeroU64::get),
        ..LinkFault::default()
    })
}

/// Whether the audit passed or was skipped, so that the replicas' data need not be kept.
pub(super) fn passed_or_skipped(audit: &audit::Verdict) -> bool {
    matches!(audit, audit::Verdict::Ok { .. } | audit::Verdict::Skipped)
}

/// Returns what the audit has found, as notes for the user.
fn findings(run_id: &str, audit: &audit::Verdict) -> Vec<String> {
    match audit {
        audit::Verdict::Violated(findings) => {
            let count = counted(findings.count() as usize, "finding");
            let mut notes = vec![format!("{run_id}: {count}")];
            let examples = findings.examples().iter();
            notes.extend(examples.map(|finding| format!("  {finding}")));
            notes
        }
        audit::Verdict::Impossible(why) => {
            vec![format!("{run_id}: the audit was not possible: {why}")]
        }
        audit::Verdict::Ok { .. } | audit::Verdict::Skipped => Vec::new(),
    }
}
