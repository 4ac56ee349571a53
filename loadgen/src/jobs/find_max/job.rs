//! The job `find-max`: searches the highest rate with probes, each on a fresh cluster or all on one
//! that is already up.

use std::fs;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_cluster::local::Links;
use telegraft_cluster::say;
use telegraft_formats::results::searches::UNFINISHED;
use telegraft_formats::results::{BuildInfo, ResultsError};
use telegraft_formats::settings::Setting;
use telegraft_formats::suite;
use telegraft_formats::suite::{HostList, Overrides, RunSettings, Suite, SuiteError};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::{Arrival, Share, Slo, Tls, counted};
use telegraft_generator::driver::telegraft::target::TargetCluster;
use telegraft_generator::engine::Stop;

pub use super::outcome::SearchResult;
use super::outcome::title;
use super::probing::{End, ProbeLog, ProbeTarget, Prober};
use super::{MAX_RATE_PER_S, MIN_RATE_PER_S, Options, search};
use crate::check::interface::PeerLinks;
use crate::hosts::overview::warn_of_timeouts;
use crate::hosts::programs::Upload;
use crate::jobs::bench::runner::Runner;
use crate::jobs::descriptors::{self, GENERATOR_RESERVE, SERVER_RESERVE};
use crate::jobs::load::{check_seen, single_run_suite};
use crate::jobs::pilot::ExplicitOptions;
use crate::jobs::run::{PlannedRun, generators};
use crate::jobs::{
    JobContext, JobError, Machines, Progress, SearchError, generator, result_dir, system_files,
};

/// The default length of a probe, without its warm-up.
pub const DURATION: Duration = Duration::from_secs(5);
/// The default warm-up of a probe.
pub const WARMUP: Duration = Duration::from_secs(1);
/// The default rate of the first probe if the workload has none, in operations a second.
pub const START_PER_S: f64 = 500.0;
/// About so many probes make one search.
const USUAL_PROBES: u32 = 10;
/// How long open operations may take after a probe's window. A probe above the highest rate always has
/// a backlog. One that takes longer than this has missed the SLO already, so there is no reason to
/// wait for it.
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
    /// The same for the 95th percentile.
    pub slo_p95: Option<Duration>,
    /// The rate of the first probe, in operations a second.
    pub start_per_s: Option<f64>,
    /// The highest rate that is tried, in operations a second.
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
    /// The machines that they run on; by default this one.
    pub hosts: Option<HostList>,
    /// The result directory; by default `results/<UTC yyyymmddThhmmssZ>-find-max-<workload>`.
    pub out: Option<PathBuf>,
    /// The source that this program was built from.
    pub build: BuildInfo,
    /// Whether to show no progress on stderr.
    pub quiet: bool,
}

/// Searches the highest rate. When `interrupt` completes, the current probe ends early, and the search
/// with it.
///
/// # Errors
/// When a probe fails. It is not an error if no rate meets the SLO or an audit finds something: the
/// [`SearchResult`] has that.
pub async fn run(
    job: Job,
    interrupt: impl Future<Output = ()> + Send,
) -> Result<SearchResult, JobError> {
    let stop = Stop::default();
    stop.on(interrupt, boxed(job, stop.clone())).await
}

/// Boxes the search, so that this crate compiles it and not each caller of [`run`].
fn boxed(job: Job, stop: Stop) -> Pin<Box<dyn Future<Output = Result<SearchResult, JobError>>>> {
    Box::pin(async move {
        let mut subject = Subject::check(&job, &stop).await?;
        let machines = subject.machines(&job, &stop).await?;
        let place = subject
            .begin(&job, machines, job.out.as_deref(), &stop)
            .await?;
        subject.search_until(job.repeats, &place).await
    })
}

/// The outcome of [`run_sizes`].
#[derive(Debug)]
pub struct SizeResults {
    /// The directory that has a result directory for each size.
    pub directory: PathBuf,
    /// The sizes that have begun. After an interruption, each has the answer of its finished searches.
    pub sizes: Vec<SearchResult>,
}

/// Like [`run`], for each of these numbers of replicas. The sizes take turns with one search each, so that a drift of the
/// machine affects all of them.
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
    let mut subjects = Vec::new();
    for &replicas in sizes {
        subjects.push(
            Subject::check(
                &Job {
                    replicas,
                    ..job.clone()
                },
                stop,
            )
            .await?,
        );
    }
    let largest = subjects.iter().max_by_key(|subject| subject.work.replicas);
    let largest = largest.expect("there is a size");
    let machines = largest.machines(&job, stop).await?;
    let parent = result_dir(job.out.as_deref(), &largest.suite.name)?;
    let directory = parent.path().to_owned();
    let unused = directory.join("latency");
    fs::remove_dir(&unused).map_err(ResultsError::io("remove", &unused))?;
    let (mut places, mut sizes) = (Vec::new(), Vec::<SearchResult>::new());
    'rounds: for round in 1..=job.repeats {
        for (index, subject) in subjects.iter_mut().enumerate() {
            let replicas = subject.work.replicas;
            if !job.quiet {
                say!(
                    "Search {round} of {} with {}:",
                    job.repeats,
                    counted(replicas, "replica")
                );
            }
            if round == 1 {
                let out = directory.join(format!("replicas-{replicas}"));
                places.push(
                    subject
                        .begin(&job, Arc::clone(&machines), Some(&out), stop)
                        .await?,
                );
            }
            let mut outcome = subject.search_until(round, &places[index]).await?;
            let has_stopped = outcome.found.is_none();
            if let Some(earlier) = sizes.get_mut(index) {
                if has_stopped && !outcome.violated {
                    outcome.found = earlier.found.take();
                    earlier.notes.retain(|note| !outcome.notes.contains(note));
                    outcome.notes.append(&mut earlier.notes);
                }
                *earlier = outcome;
            } else {
                sizes.push(outcome);
            }
            if has_stopped {
                break 'rounds;
            }
        }
    }
    Ok(SizeResults { directory, sizes })
}

/// Checks the job. Returns the suite that the result directory has for the probes, and the options of
/// the search.
fn prepare(job: &Job) -> Result<(Suite, Options), JobError> {
    let mut overrides = Overrides {
        duration: job.overrides.duration.or(Some(DURATION)),
        warmup: job.overrides.warmup.or(Some(WARMUP)),
        replicas: Some(vec![job.replicas]),
        systems: Some(vec![job.system]),
        rate: None,
        ..job.overrides.clone()
    };
    let own = suite::load_workload(&job.workload, &overrides)?;
    if matches!(own.arrival, Arrival::Trace { .. }) {
        return Err(SearchError::Recording(own.name).into());
    }
    if !own.faults.is_empty() {
        return Err(SearchError::Faults(own.name).into());
    }
    let max_per_s = job.max_per_s.unwrap_or(MAX_RATE_PER_S);
    let usual = own.arrival.peak().unwrap_or(START_PER_S);
    let start_per_s = job
        .start_per_s
        .unwrap_or(usual.max(MIN_RATE_PER_S).min(max_per_s));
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
    check_seen(&own, job.system, Share::WHOLE, suite.duration)?;
    suite.replicas = vec![job.replicas];
    if suite.sweep.has(Setting::Cpus) {
        suite.fit_cpus(job.hosts.is_some(), false)?;
    }
    if let Some(file) = job.system.file() {
        if let Some(promise) = job.system.promises().missing_for(&own) {
            let lack = file.lacks(promise);
            let why = format!("{} cannot run {}: {lack}", job.system, own.name);
            return Err(SuiteError::Override(why).into());
        }
        // This refuses the settings that cannot reach the program.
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
        // A limit also bounds all lower percentiles. `suite.toml` could not be read if one of them had a higher limit.
        let mut limit = slo
            .response_p999
            .or(slo.response_max)
            .unwrap_or(Duration::MAX);
        let descending = [
            &mut slo.response_p99,
            &mut slo.response_p95,
            &mut slo.response_p90,
            &mut slo.response_p50,
        ];
        for own in descending.into_iter().flatten() {
            limit = limit.min(*own);
            *own = limit;
        }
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

/// A configuration whose highest rate is searched.
struct Subject {
    suite: Suite,
    /// The cluster, if it is already up.
    cluster: Option<TargetCluster>,
    uploads: Vec<Upload>,
    work: SearchRuns,
}

impl Subject {
    /// Checks the job and its system, and writes nothing.
    async fn check(job: &Job, stop: &Stop) -> Result<Subject, JobError> {
        let uploads = Upload::all(&[job.system], job.hosts.as_ref())?;
        let (mut suite, options) = prepare(job)?;
        let workload = &suite.workloads[0];
        let reserve = if job.targets.is_empty() {
            SERVER_RESERVE
        } else {
            GENERATOR_RESERVE
        };
        let enough = descriptors::check(workload.connections() + workload.listeners(), reserve);
        enough.map_err(JobError::in_run(&suite.name))?;
        let cluster = if job.targets.is_empty() {
            None
        } else {
            let cluster = TargetCluster::identify(&job.targets, job.system).await;
            let cluster = cluster.map_err(JobError::in_run(&suite.name))?;
            if let Some(note) = cluster.left_out(workload.targets, true) {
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
        let (binary, quiet) = (&job.binary, job.quiet);
        let probe = PlannedRun::single(&suite.name, &suite, job.system, replicas);
        let links = PeerLinks::proxied_if(probe.needs_proxies(), Links::Direct);
        let checking = system_files::check(job.system, replicas, links, binary, stop, quiet);
        if let Some(warning) = checking.await? {
            say!("{warning}");
        }
        let work = SearchRuns {
            options,
            replicas,
            given: ExplicitOptions::by(&job.overrides),
            log: ProbeLog::default(),
        };
        Ok(Subject {
            suite,
            cluster,
            uploads,
            work,
        })
    }

    async fn machines(&self, job: &Job, stop: &Stop) -> Result<Arc<Machines>, JobError> {
        let needs = (
            self.work.replicas.max(1),
            self.suite.sweep.tls() == Some(Tls::On),
        );
        let hosts = job.hosts.as_ref();
        Machines::prepare(&job.binary, hosts, &self.uploads, needs, stop, job.quiet).await
    }

    /// Creates the result directory.
    async fn begin(
        &self,
        job: &Job,
        machines: Arc<Machines>,
        out: Option<&Path>,
        stop: &Stop,
    ) -> Result<JobContext, JobError> {
        let (suite, replicas) = (&self.suite, self.work.replicas);
        let added = suite.sweep.added();
        warn_of_timeouts(machines.testbed(), &[(job.system, replicas, &added)]);
        let mut place = JobContext::create(machines, out, &suite.name, stop.clone(), job.quiet)?;
        system_files::copy(&suite.systems, &place.results)?;
        place.results.write_suite(&place.suite_text(suite))?;
        place.results.write(UNFINISHED, b"")?;
        let length = suite.duration * USUAL_PROBES;
        let probed = place.probe(&job.build, length).await?;
        place.record(&probed)?;
        Ok(place)
    }

    /// Continues until `repeats` searches are finished.
    async fn search_until(
        &mut self,
        repeats: usize,
        place: &JobContext,
    ) -> Result<SearchResult, JobError> {
        let (mut work, suite) = (self.work.clone(), self.suite.clone());
        work.options.repeats = repeats;
        fs::create_dir_all(&place.data_dir).map_err(ResultsError::io("make", &place.data_dir))?;
        let searched = match self.cluster.clone() {
            Some(cluster) => {
                work.search(suite, ProbeTarget::Target(cluster), place)
                    .await
            }
            None if place.has_generator() => {
                let work = generator::Delegation::FindMax(work);
                place.delegate(work, Some(&suite)).await
            }
            None => work.execute(suite, place).await,
        };
        // If the data of a probe was kept, the directory is not empty and stays.
        let _ = fs::remove_dir(&place.data_dir);
        let lost = || place.machines.lost();
        let (outcome, log) = searched.map_err(|error| lost().map_or(error, JobError::from))?;
        self.work.log = log;
        if outcome.found.is_some() && repeats < self.work.options.repeats {
            let finished = outcome.probes.len().to_string();
            place.results.write(UNFINISHED, finished.as_bytes())?;
        } else if outcome.found.is_some() {
            let path = place.results.path().join(UNFINISHED);
            fs::remove_file(&path).map_err(ResultsError::io("remove", &path))?;
        }
        let lost = lost().filter(|_| outcome.interrupted);
        Ok(SearchResult {
            system: self.suite.systems[0],
            lost_host: lost.map(|host| host.to_string()),
            ..outcome
        })
    }
}

type Searched = Result<(SearchResult, ProbeLog), JobError>;

/// A search whose result directory is prepared.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct SearchRuns {
    options: Options,
    given: ExplicitOptions,
    /// The number of replicas; 0 for the null system.
    replicas: usize,
    log: ProbeLog,
}

impl SearchRuns {
    /// Searches on the generator's host. The outcome lacks its system, because a user's program cannot be deserialized.
    pub(in crate::jobs) async fn execute_on_generator(
        self,
        suite: Suite,
        place: &JobContext,
    ) -> Searched {
        let (mut outcome, log) = self.execute(suite, place).await?;
        outcome.system = System::default();
        Ok((outcome, log))
    }

    /// Searches with a fresh cluster for each probe.
    async fn execute(self, suite: Suite, place: &JobContext) -> Searched {
        let mut bench = Runner::new(place, &suite.name);
        bench.options.drain = DRAIN;
        bench.options.preheat = self.log.preheat;
        self.search(suite, ProbeTarget::Fresh(Box::new(bench)), place)
            .await
    }

    async fn search(self, suite: Suite, on: ProbeTarget, place: &JobContext) -> Searched {
        let (system, replicas, mut workload) =
            (suite.systems[0], self.replicas, suite.workloads[0].clone());
        if let ProbeTarget::Target(cluster) = &on {
            workload.targets = cluster.reachable(workload.targets);
        }
        let mut prober = Prober {
            progress: Progress::new(place.quiet, self.log.probes.len(), None),
            title: title(&suite, system, replicas),
            suite,
            workload,
            system,
            replicas,
            on,
            place: place.clone(),
            log: self.log,
        };
        if self.given.needs_pilot(system, &prober.workload) {
            prober.fit_times(self.given).await?;
        }
        let probe = async |rate, nth| prober.probe(rate, nth).await;
        let searched = search(self.options, probe).await;
        prober.progress.finish();
        let mut notes = prober.log.notes.clone();
        let (found, violated, interrupted) = match searched {
            Ok(mut found) => {
                notes.extend(prober.explain(&mut found));
                (Some(found), false, false)
            }
            Err(End::Violated) => (None, true, place.stop.is_stopped()),
            Err(End::Interrupted) => (None, false, true),
            Err(End::Failed(error)) => return Err(error),
        };
        let outcome = SearchResult {
            directory: place.results.path().to_owned(),
            title: prober.title,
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
