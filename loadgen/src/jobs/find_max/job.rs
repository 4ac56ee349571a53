//! The job `find-max`: searches the highest rate with probes, each on a fresh cluster or all on one
//! that is already up.

use std::fs;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::results::searches::UNFINISHED;
use telegraft_formats::results::{BuildInfo, ResultsError};
use telegraft_formats::settings::Setting;
use telegraft_formats::suite;
use telegraft_formats::suite::{HostList, Overrides, RunSettings, Suite, SuiteError};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::{Arrival, Share, Slo, Tls, counted};
use telegraft_generator::driver::telegraft::target::TargetCluster;
use telegraft_generator::engine::Stop;
use telegraft_testbed::Links;
use telegraft_types::say;

pub use super::outcome::SearchResult;
use super::outcome::title;
use super::probing::{EarlyEnd, ProbeCluster, ProbeLog, Prober};
use super::{MAX_RATE_PER_S, MIN_RATE_PER_S, Options, search};
use crate::check::interface::PeerLinks;
use crate::hosts::overview::{PlannedCluster, warn_of_timeouts};
use crate::hosts::programs::Upload;
use crate::jobs::bench::runner::Runner;
use crate::jobs::delegation::{Work, WorkKind};
use crate::jobs::descriptors::{self, GENERATOR_RESERVE, SERVER_RESERVE};
use crate::jobs::load::{check_delivery_support, single_run_suite};
use crate::jobs::machines::ClusterNeeds;
use crate::jobs::pilot::ExplicitOptions;
use crate::jobs::program_files::Builds;
use crate::jobs::run::{PlannedRun, generators};
use crate::jobs::{
    JobContext, JobError, Machines, Progress, SearchError, result_dir, system_files,
};

/// The default length of a probe, without its warm-up.
pub const DURATION: Duration = Duration::from_secs(5);
/// The default warm-up of a probe.
pub const WARMUP: Duration = Duration::from_secs(1);
/// The default rate of the first probe if the workload has none, in operations per second.
pub(crate) const START_PER_S: f64 = 500.0;
/// The typical number of probes for one estimate.
const TYPICAL_PROBES: u32 = 10;
/// How long open operations may take after a probe's window. A probe above the highest rate always
/// has a backlog. One that takes longer than this has missed the SLO already, so there is no reason
/// to wait for it.
pub(super) const DRAIN: Duration = Duration::from_secs(2);

/// What to search, and how.
#[derive(Clone, Debug)]
pub struct Job {
    /// The workload: a built-in name or a file.
    pub workload: String,
    /// The options that replace parts of the workload. Their rate and replicas are ignored.
    pub overrides: Overrides,
    /// The bound for the 99th percentile of response times. It replaces that of the workload's SLOs
    /// for every operation.
    pub slo_p99: Option<Duration>,
    /// Like `slo_p99`, for the 95th percentile.
    pub slo_p95: Option<Duration>,
    /// The rate of the first probe, in operations per second.
    pub start_per_s: Option<f64>,
    /// The highest rate that is tried, in operations per second.
    pub max_per_s: Option<f64>,
    /// See [`Options::precision`].
    pub precision: f64,
    /// See [`Options::repeats`].
    pub repeats: usize,
    /// The system to measure.
    pub system: System,
    /// The replicas' URLs, of a cluster that is already up. Empty: each probe gets a fresh cluster.
    pub targets: Vec<String>,
    /// The number of replicas of a fresh cluster.
    pub replicas: usize,
    /// The `telegraft` binary that the replicas of fresh clusters run.
    pub binary: PathBuf,
    /// The machines that the replicas run on; by default this one.
    pub hosts: Option<HostList>,
    /// The result directory; by default `results/<UTC yyyymmddThhmmssZ>-find-max-<workload>`.
    pub out: Option<PathBuf>,
    /// The source that this program was built from.
    pub build: BuildInfo,
    /// Whether to show no progress on stderr.
    pub quiet: bool,
}

/// Searches the highest rate. When `interrupt` completes, the current probe ends early, and the
/// search with it.
///
/// # Errors
/// When a probe fails. It is not an error if no rate meets the SLO or an audit finds something: the
/// [`SearchResult`] has that.
pub async fn run(
    job: Job,
    interrupt: impl Future<Output = ()> + Send,
) -> Result<SearchResult, JobError> {
    let stop = Stop::default();
    stop.on(interrupt, boxed_search(job, stop.clone())).await
}

/// Boxes the search, so that this crate compiles it and not each caller of [`run`].
fn boxed_search(
    job: Job,
    stop: Stop,
) -> Pin<Box<dyn Future<Output = Result<SearchResult, JobError>>>> {
    Box::pin(async move {
        let mut configuration = SearchConfiguration::check(&job, Builds::default(), &stop).await?;
        let machines = configuration.machines(&job, &stop).await?;
        let context = configuration
            .create_context(&job, machines, job.out.as_deref(), &stop)
            .await?;
        configuration.search_until(job.repeats, &context).await
    })
}

/// The outcome of [`run_sizes`].
#[derive(Debug)]
pub struct SizeResults {
    /// The directory that has a result directory for each size.
    pub directory: PathBuf,
    /// The cluster sizes that have begun. After an interruption, each has the result of its
    /// finished estimates.
    pub sizes: Vec<SearchResult>,
}

/// Like [`run`], for each of these numbers of replicas. Their searches are interleaved, so that a
/// drift of the machine affects all of them.
///
/// # Errors
/// As for [`run`].
pub async fn run_sizes(
    job: Job,
    sizes: &[usize],
    interrupt: impl Future<Output = ()> + Send,
) -> Result<SizeResults, JobError> {
    let stop = Stop::default();
    stop.on(interrupt, Box::pin(interleave(job, sizes, &stop)))
        .await
}

async fn interleave(job: Job, sizes: &[usize], stop: &Stop) -> Result<SizeResults, JobError> {
    // All sizes must measure the same build of a user's program.
    let builds = Builds::default();
    let mut configurations = Vec::new();
    for &replicas in sizes {
        let sized_job = Job {
            replicas,
            ..job.clone()
        };
        configurations.push(SearchConfiguration::check(&sized_job, builds.clone(), stop).await?);
    }
    let largest = configurations
        .iter()
        .max_by_key(|configuration| configuration.task.replicas);
    let largest = largest.expect("there is a size");
    let machines = largest.machines(&job, stop).await?;
    let parent = result_dir(job.out.as_deref(), &largest.suite.name)?;
    let directory = parent.path().to_owned();
    let unused_latency_dir = directory.join("latency");
    fs::remove_dir(&unused_latency_dir).map_err(ResultsError::io("remove", &unused_latency_dir))?;
    let mut contexts = Vec::new();
    let mut results: Vec<SearchResult> = Vec::new();
    'rounds: for round in 1..=job.repeats {
        for (index, configuration) in configurations.iter_mut().enumerate() {
            let replicas = configuration.task.replicas;
            if !job.quiet {
                say!(
                    "Estimate {round} of {} with {}:",
                    job.repeats,
                    counted(replicas, "replica")
                );
            }
            if round == 1 {
                let out = directory.join(format!("replicas-{replicas}"));
                let context = configuration
                    .create_context(&job, Arc::clone(&machines), Some(&out), stop)
                    .await?;
                contexts.push(context);
            }
            let mut outcome = configuration.search_until(round, &contexts[index]).await?;
            let has_stopped = outcome.found.is_none();
            if let Some(earlier) = results.get_mut(index) {
                if has_stopped && !outcome.violated {
                    // Keep the result of the earlier rounds.
                    outcome.found = earlier.found.take();
                    earlier.notes.retain(|note| !outcome.notes.contains(note));
                    outcome.notes.append(&mut earlier.notes);
                }
                *earlier = outcome;
            } else {
                results.push(outcome);
            }
            if has_stopped {
                break 'rounds;
            }
        }
    }
    Ok(SizeResults {
        directory,
        sizes: results,
    })
}

/// Checks the job. Returns the probes' suite, which is stored in the result directory, and the
/// search options.
fn prepare(job: &Job) -> Result<(Suite, Options), JobError> {
    let mut overrides = Overrides {
        duration: job.overrides.duration.or(Some(DURATION)),
        warmup: job.overrides.warmup.or(Some(WARMUP)),
        replicas: Some(vec![job.replicas]),
        systems: Some(vec![job.system]),
        rate: None,
        ..job.overrides.clone()
    };
    let workload = suite::load_workload(&job.workload, &overrides)?;
    if matches!(workload.arrival, Arrival::Trace { .. }) {
        return Err(SearchError::Recording(workload.name).into());
    }
    if !workload.faults.is_empty() {
        return Err(SearchError::Faults(workload.name).into());
    }
    let max_per_s = job.max_per_s.unwrap_or(MAX_RATE_PER_S);
    let default_rate = workload.arrival.peak().unwrap_or(START_PER_S);
    let start_per_s = job
        .start_per_s
        .unwrap_or(default_rate.max(MIN_RATE_PER_S).min(max_per_s));
    let options = Options {
        start_per_s,
        max_per_s,
        precision: job.precision,
        repeats: job.repeats,
    };
    options.check()?;
    overrides.rate = Some(start_per_s);
    let mut suite = single_run_suite(&job.workload, &overrides)?;
    suite.systems = vec![job.system];
    check_delivery_support(&workload, job.system, Share::WHOLE, suite.duration)?;
    suite.replicas = vec![job.replicas];
    if suite.sweep.has(Setting::Cpus) {
        let on_hosts = job.hosts.is_some();
        let is_built_in = false;
        suite.fit_cpus(on_hosts, is_built_in)?;
    }
    if let Some(file) = job.system.file() {
        if let Some(promise) = job.system.promises().missing_for(&workload) {
            let lack = file.lacks(promise);
            let why = format!("{} cannot run {}: {lack}", job.system, workload.name);
            return Err(SuiteError::Override(why).into());
        }
        // This rejects settings that cannot be passed to the user's program.
        suite.resolve()?;
    }
    let workload = &mut suite.workloads[0];
    for slo in workload.slo.values_mut() {
        // The search varies the rate, so a bound for it would be missed at every lower rate.
        slo.ok_per_s = None;
    }
    for kind in workload.kinds() {
        let slo = workload.slo.entry(kind.name().to_owned()).or_default();
        slo.response_p95 = job.slo_p95.or(slo.response_p95);
        slo.response_p99 = job.slo_p99.or(slo.response_p99);
        cap_lower_percentiles(slo);
    }
    workload.slo.retain(|_, slo| *slo != Slo::default());
    if workload.slo.is_empty() {
        return Err(SearchError::NoSlo(workload.name.clone()).into());
    }
    suite.name = format!("find-max-{}", workload.name);
    let settings = RunSettings::single(&suite, job.system, job.replicas);
    generators::check(job.hosts.as_ref(), [&settings], None)?;
    if job.hosts.as_ref().is_some_and(|hosts| !hosts.insecure) {
        suite.use_tls_by_default();
    }
    Ok((suite, options))
}

/// Lowers each percentile's limit to that of the next higher percentile. The parser of
/// `suite.toml` rejects limits that are not in ascending order.
fn cap_lower_percentiles(slo: &mut Slo) {
    let mut cap = slo
        .response_p999
        .or(slo.response_max)
        .unwrap_or(Duration::MAX);
    let descending = [
        &mut slo.response_p99,
        &mut slo.response_p95,
        &mut slo.response_p90,
        &mut slo.response_p50,
    ];
    for limit in descending.into_iter().flatten() {
        cap = cap.min(*limit);
        *limit = cap;
    }
}

/// A configuration whose highest rate is searched.
struct SearchConfiguration {
    suite: Suite,
    /// The cluster, if it is already up.
    cluster: Option<TargetCluster>,
    uploads: Vec<Upload>,
    builds: Builds,
    task: SearchTask,
}

impl SearchConfiguration {
    /// Checks the job and its system, and writes nothing.
    async fn check(
        job: &Job,
        builds: Builds,
        stop: &Stop,
    ) -> Result<SearchConfiguration, JobError> {
        let uploads = Upload::all(&[job.system], job.hosts.as_ref())?;
        let (mut suite, options) = prepare(job)?;
        let workload = &suite.workloads[0];
        let reserve = if job.targets.is_empty() {
            SERVER_RESERVE
        } else {
            GENERATOR_RESERVE
        };
        descriptors::check(workload.connections() + workload.listeners(), reserve)
            .map_err(JobError::in_run(&suite.name))?;
        let cluster = if job.targets.is_empty() {
            None
        } else {
            let cluster = TargetCluster::identify(&job.targets, job.system).await;
            let cluster = cluster.map_err(JobError::in_run(&suite.name))?;
            let is_audited = true;
            if let Some(note) = cluster.left_out(workload.targets, is_audited) {
                say!("{note}");
            }
            Some(cluster)
        };
        let replicas = match &cluster {
            Some(cluster) => cluster.replicas,
            None if job.system.promises().has(Promise::Stores) => job.replicas,
            None => 0,
        };
        suite.replicas = vec![replicas.max(1)];
        let probe = PlannedRun::single(&suite.name, &suite, job.system, replicas);
        if cluster.is_none()
            && job.hosts.is_none()
            && let Some(warning) = descriptors::forwarding::warning(&probe.settings)
        {
            say!("warning: {warning}");
        }
        let links = PeerLinks::proxied_if(probe.needs_proxies(), Links::Direct);
        let checking = system_files::check(
            job.system,
            replicas,
            links,
            &job.binary,
            &builds,
            stop,
            job.quiet,
        );
        if let Some(warning) = checking.await? {
            say!("{warning}");
        }
        let task = SearchTask {
            options,
            replicas,
            explicit: ExplicitOptions::from_overrides(&job.overrides),
            log: ProbeLog::default(),
        };
        Ok(SearchConfiguration {
            suite,
            cluster,
            uploads,
            builds,
            task,
        })
    }

    async fn machines(&self, job: &Job, stop: &Stop) -> Result<Arc<Machines>, JobError> {
        let replicas = self.task.replicas.max(1);
        let tls = self.suite.sweep.tls() == Some(Tls::On);
        let needs = ClusterNeeds { replicas, tls };
        let hosts = job.hosts.as_ref();
        Machines::prepare(&job.binary, hosts, &self.uploads, needs, stop, job.quiet).await
    }

    /// Creates the result directory.
    async fn create_context(
        &self,
        job: &Job,
        machines: Arc<Machines>,
        out: Option<&Path>,
        stop: &Stop,
    ) -> Result<JobContext, JobError> {
        let suite = &self.suite;
        let replicas = self.task.replicas;
        let extra_settings = suite.sweep.extra_settings();
        let cluster = PlannedCluster {
            system: job.system,
            replicas,
            settings: &extra_settings,
        };
        warn_of_timeouts(machines.testbed(), &[cluster]);
        let mut context = JobContext::create(machines, out, &suite.name, stop.clone(), job.quiet)?;
        context.builds = self.builds.clone();
        system_files::record(&suite.systems, &self.builds, &context.results)?;
        context.store_suite(suite)?;
        context.results.write(UNFINISHED, b"")?;
        let length = suite.duration * TYPICAL_PROBES;
        let probed = context.probe(&job.build, length).await?;
        context.record(&probed)?;
        Ok(context)
    }

    /// Continues until `repeats` estimates are finished.
    async fn search_until(
        &mut self,
        repeats: usize,
        context: &JobContext,
    ) -> Result<SearchResult, JobError> {
        let mut task = self.task.clone();
        let suite = self.suite.clone();
        task.options.repeats = repeats;
        fs::create_dir_all(&context.data_dir)
            .map_err(ResultsError::io("make", &context.data_dir))?;
        let search_result = match self.cluster.clone() {
            Some(cluster) => {
                task.search(suite, ProbeCluster::Running(cluster), context)
                    .await
            }
            None if context.has_generator() => context.delegate(task, Some(&suite)).await,
            None => task.execute(suite, context).await,
        };
        // If the data of a probe was kept, the directory is not empty and stays.
        let _ = fs::remove_dir(&context.data_dir);
        // A lost host explains any other error.
        let (outcome, log) = search_result.map_err(|error| match context.machines.lost() {
            Some(lost) => JobError::from(lost),
            None => error,
        })?;
        self.task.log = log;
        if outcome.found.is_some() && repeats < self.task.options.repeats {
            let finished = outcome.probes.len().to_string();
            context.results.write(UNFINISHED, finished.as_bytes())?;
        } else if outcome.found.is_some() {
            let path = context.results.path().join(UNFINISHED);
            fs::remove_file(&path).map_err(ResultsError::io("remove", &path))?;
        }
        let lost = if outcome.interrupted {
            context.machines.lost()
        } else {
            None
        };
        Ok(SearchResult {
            system: self.suite.systems[0],
            lost_host: lost.map(|host| host.to_string()),
            ..outcome
        })
    }
}

type ResultWithLog = Result<(SearchResult, ProbeLog), JobError>;

/// A search whose result directory is prepared.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct SearchTask {
    options: Options,
    explicit: ExplicitOptions,
    /// The number of replicas; 0 for the null system.
    replicas: usize,
    log: ProbeLog,
}

impl Work for SearchTask {
    const KIND: WorkKind = WorkKind::FindMax;
}

impl SearchTask {
    /// Searches with a fresh cluster for each probe.
    pub(in crate::jobs) async fn execute(
        self,
        suite: Suite,
        context: &JobContext,
    ) -> ResultWithLog {
        let mut runner = Runner::new(context, &suite.name);
        runner.options.drain = DRAIN;
        runner.options.preheat = self.log.preheat;
        self.search(suite, ProbeCluster::Fresh(Box::new(runner)), context)
            .await
    }

    async fn search(
        self,
        suite: Suite,
        target: ProbeCluster,
        context: &JobContext,
    ) -> ResultWithLog {
        let system = suite.systems[0];
        let replicas = self.replicas;
        let mut workload = suite.workloads[0].clone();
        if let ProbeCluster::Running(cluster) = &target {
            workload.targets = cluster.reachable(workload.targets);
        }
        let title = title(&suite, system, replicas);
        let mut prober = Prober {
            progress: Progress::new(context.quiet, self.log.probes.len(), None),
            suite,
            workload,
            system,
            replicas,
            target,
            context: context.clone(),
            log: self.log,
        };
        if self.explicit.needs_pilot(system, &prober.workload) {
            prober.calibrate_durations(self.explicit).await?;
        }
        let probe = async |rate, nth| prober.probe(rate, nth).await;
        let search_result = search(self.options, probe).await;
        prober.progress.finish();
        let mut notes = prober.log.notes.clone();
        let violated = matches!(search_result, Err(EarlyEnd::Violated));
        let interrupted = matches!(search_result, Err(EarlyEnd::Interrupted))
            || (violated && context.stop.is_stopped());
        let found = match search_result {
            Ok(found) => {
                notes.extend(prober.warnings(&found));
                Some(found)
            }
            Err(EarlyEnd::Violated | EarlyEnd::Interrupted) => None,
            Err(EarlyEnd::Failed(error)) => return Err(error),
        };
        let outcome = SearchResult {
            directory: context.results.path().to_owned(),
            title,
            workload: prober.workload.name,
            system,
            replicas,
            found,
            probes: prober.log.probes.clone(),
            violated,
            not_audited: prober.log.not_audited,
            interrupted,
            lost_host: None,
            notes,
        };
        Ok((outcome, prober.log))
    }
}
