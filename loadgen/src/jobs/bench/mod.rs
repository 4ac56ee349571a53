//! The job `bench`: makes all runs of a suite, each on a fresh cluster.

pub(crate) mod fresh;
mod leftovers;
mod plan;
mod programs;
mod resume;
mod slos;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use fresh::{Bench, Planned};
use plan::plan;
use programs::{Found, find_programs};
use slos::{Slos, Trial};
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::local::Links;
use telegraft_cluster::say;

use crate::check::audit;
use crate::driver::{Programs, Promise};
use crate::engine::{DRAIN, Stop};
use crate::jobs::descriptors::{self, SERVER_RESERVE};
use crate::jobs::run::{Done, Scenario};
use crate::jobs::{
    JobError, Lengths, Progress, ResumeError, create_data_dir, environment, lengths, new_nonce,
    result_dir, system_files,
};
use crate::results::{BuildInfo, ResultDir};
use crate::suite::{self, Overrides, Suite, SuiteError, System};

/// The file in a result directory that has the resolved suite.
const SUITE_FILE: &str = "suite.toml";

/// What to measure, and how.
#[derive(Clone, Debug)]
pub struct Job {
    /// The suite: a built-in name (`default`) or a file.
    pub suite: String,
    /// The options that replace parts of the suite.
    pub overrides: Overrides,
    /// The result directory; by default `results/<UTC yyyymmddThhmmssZ>-<suite>`.
    pub out: Option<PathBuf>,
    /// The `telegraft` binary that the replicas run.
    pub binary: PathBuf,
    /// The programs of other systems than Telegraft.
    pub programs: Programs,
    /// The source that the binary was built from.
    pub build: BuildInfo,
    /// The result directory of an interrupted suite, whose missing runs are made. `suite`,
    /// `overrides` and `out` are ignored then, but for the system files in `overrides.systems`.
    pub resume: Option<PathBuf>,
    /// The file that the operations are recorded in. The suite must have one run only.
    pub record: Option<PathBuf>,
    /// Whether to show no progress on stderr.
    pub quiet: bool,
}

/// The outcome of a benchmark. The rows are in the result directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// The result directory.
    pub directory: PathBuf,
    /// The number of runs whose results were written.
    pub runs: usize,
    /// The runs among them whose audit found an acknowledged message lost, altered or duplicated, or
    /// replicas that differ: exit code 3.
    pub violated: usize,
    /// The runs among them that could not be audited: exit code 1.
    pub not_audited: usize,
    /// The number of runs that failed, or whose replicas did not end cleanly. The notes say why.
    pub failed: usize,
    /// The number of configurations whose trials missed an SLO of their workload: exit code 99.
    pub slo_missed: usize,
    /// The number of runs that had been finished before a resumed suite went on.
    pub resumed: usize,
    /// The systems whose programs this machine lacks. Their runs are missing.
    pub missing: Vec<System>,
    /// Whether the suite was interrupted: exit code 105. The rows that were measured until then are
    /// kept and marked.
    pub interrupted: bool,
    /// Lines for the terminal that the report does not have, such as findings of audits.
    pub notes: Vec<String>,
}

/// Makes the runs. When `interrupt` completes, the current run ends early, and no other begins.
///
/// # Errors
/// When no run can be made. A run that fails and what audits find are no errors: the [`Outcome`] has
/// them.
pub async fn run(
    job: Job,
    interrupt: impl Future<Output = ()> + Send,
) -> Result<Outcome, JobError> {
    let (suite, nonce) = match &job.resume {
        None => (load_suite(&job.suite, &job.overrides)?, new_nonce()?),
        Some(directory) => {
            let mut files = job.overrides.systems.clone().unwrap_or_default();
            files.retain(|system| system.file().is_some());
            let begun = resume::read(directory, &files);
            let (nonce, overrides) = begun.map_err(not_resumed(directory))?;
            let path = directory.join(SUITE_FILE);
            let suite = suite::load(&path.to_string_lossy(), &overrides)?;
            (suite, nonce)
        }
    };
    let stop = Stop::default();
    let work = boxed(job, suite, nonce, stop.clone());
    stop.on(interrupt, work).await
}

/// Boxes the work, so that this crate compiles it and not each caller of [`run`].
fn boxed(
    job: Job,
    suite: Suite,
    nonce: String,
    stop: Stop,
) -> BoxFuture<'static, Result<Outcome, JobError>> {
    Box::pin(run_all(job, suite, nonce, stop))
}

fn not_resumed(directory: &Path) -> impl FnOnce(ResumeError) -> JobError + '_ {
    move |reason| JobError::Resume {
        directory: directory.to_owned(),
        reason,
    }
}

/// Loads the suite, and tells the user at once which parts of it the overrides leave out.
fn load_suite(name: &str, overrides: &Overrides) -> Result<Suite, SuiteError> {
    let (suite, note) = suite::load_with_note(name, overrides)?;
    if let Some(note) = note {
        say!("{note}");
    }
    for system in &suite.systems {
        for note in left_out_by(*system, &suite) {
            say!("{note}");
        }
    }
    Ok(suite)
}

/// Names the workloads of the suite that a system cannot run, and why.
fn left_out_by(system: System, suite: &Suite) -> impl Iterator<Item = String> {
    // Nobody expects faults of a system that stores nothing.
    let reasons = [
        (
            Promise::Accounts,
            "it only sends generated messages and reads rooms",
        ),
        (Promise::Inbox, "it has no inboxes"),
        (
            Promise::Subscriptions,
            "only Telegraft measures when a message is seen",
        ),
        (Promise::Members, "Telegraft cannot add replicas to it"),
    ];
    reasons.into_iter().filter_map(move |(promise, why)| {
        let workloads = suite.workloads.iter();
        let left_out =
            workloads.filter(|each| system.promises().missing_for(each) == Some(promise));
        let names: Vec<&str> = left_out.map(|each| each.name.as_str()).collect();
        let why = match system.file() {
            Some(file) if matches!(promise, Promise::Accounts | Promise::Inbox) => {
                format!("{why}, because {}", file.lacks(promise))
            }
            _ => why.to_owned(),
        };
        (!names.is_empty()).then(|| format!("{system} leaves out {}: {why}", names.join(" and ")))
    })
}

/// Describes the runs of the suite and how long they take, without making them.
///
/// # Errors
/// When the suite, a workload or an override is wrong.
pub fn explain(name: &str, overrides: &Overrides) -> Result<String, JobError> {
    let mut suite = load_suite(name, overrides)?;
    let (mut runs, recordings) = plan::plan_and_describe(&suite)?;
    fit_recording(&mut suite, &mut runs, overrides)
        .inspect_err(|_| crate::jobs::show_span(&recordings))?;
    Ok(suite::outline(&suite)? + &recordings)
}

/// Sets the lengths of the suite and its runs to those of the recording that replaces its workloads, if there is one.
fn fit_recording(
    suite: &mut Suite,
    runs: &mut [Planned],
    overrides: &Overrides,
) -> Result<(), JobError> {
    if overrides.trace.is_some()
        && let Some(run) = runs.first()
    {
        let scenario = Scenario::new(run.workload.clone(), run.seed, run.trace.clone());
        let scenario = scenario.map_err(JobError::Scenario)?;
        let lengths = lengths(&scenario, overrides, suite)?;
        (suite.warmup, suite.duration) = (lengths.warmup, lengths.duration);
        for run in runs {
            run.lengths = lengths;
        }
    }
    Ok(())
}

/// A result directory with the runs that it lacks.
struct Prepared {
    results: ResultDir,
    /// The ids of the runs that are finished already.
    finished: BTreeSet<String>,
    /// The directory for the replicas' data; none if no run is missing.
    data_dir: Option<PathBuf>,
}

/// Creates the result directory, or prepares that of a suite that is resumed.
fn prepare(job: &Job, suite: &Suite, runs: &[Planned]) -> Result<Prepared, JobError> {
    let Some(path) = &job.resume else {
        let results = result_dir(job.out.as_deref(), &suite.name)?;
        let data_dir = create_data_dir(&results)?;
        return Ok(Prepared {
            results,
            finished: BTreeSet::new(),
            data_dir: Some(data_dir),
        });
    };
    let planned: BTreeSet<String> = runs.iter().map(|run| run.id.clone()).collect();
    let resumed = resume::prepare(path, &planned, job.quiet);
    resumed.map_err(not_resumed(path))
}

async fn run_all(
    job: Job,
    mut suite: Suite,
    nonce: String,
    stop: Stop,
) -> Result<Outcome, JobError> {
    let mut runs = plan(&suite)?;
    fit_recording(&mut suite, &mut runs, &job.overrides)?;
    for run in &runs {
        // The replicas have the same limit of open files, and the leader has the connections of all
        // clients.
        let enough = descriptors::check(
            run.workload.connections() + run.workload.listeners(),
            SERVER_RESERVE,
        );
        enough.map_err(JobError::in_run(&run.id))?;
    }
    if job.record.is_some() && runs.len() != 1 {
        return Err(JobError::Record { runs: runs.len() });
    }
    // A new suite without its programs must not leave an empty result directory. A resumed one needs only the programs
    // of the runs that it lacks.
    let known = if job.resume.is_none() {
        check_system_files(&job, &runs, &stop).await?;
        Some(find_programs(&runs, &job.programs)?)
    } else {
        None
    };
    let Prepared {
        results,
        finished,
        data_dir,
    } = prepare(&job, &suite, &runs)?;
    let mut outcome = Outcome {
        directory: results.path().to_owned(),
        resumed: finished.len(),
        ..Outcome::default()
    };
    let Some(data_dir) = data_dir else {
        return Ok(outcome);
    };
    runs.retain(|run| !finished.contains(&run.id));
    let Found { installed, missing } = match known {
        Some(known) => known,
        None => {
            check_system_files(&job, &runs, &stop).await?;
            find_programs(&runs, &job.programs)?
        }
    };
    runs.retain(|run| !missing.contains(&run.system));
    outcome.missing = missing;
    let environment = environment(&data_dir, &job.build).await?;
    if job.resume.is_some() {
        let missing = runs.iter().map(|run| run.id.clone()).collect();
        resume::record_environment(&results, &environment, &missing, &finished)?;
    } else {
        system_files::copy(&suite.systems, &results)?;
        results.write_suite(&suite::resolved_text(&suite, &nonce))?;
        results.write_environment(&environment)?;
    }
    results.begin()?;
    let sweeps = suite.sweeps();
    if !job.quiet && !sweeps.is_empty() {
        say!("Sweeping {}.", sweeps.join(" and "));
    }
    let lengths: Vec<Lengths> = runs.iter().map(|run| run.lengths).collect();
    let mut progress = Progress::new(job.quiet, finished.len(), Some(&lengths));
    let mut slos = Slos::default();
    let bench = Bench {
        // Beside other systems, the results must say which of them sync their writes.
        checks_syncs: !installed.is_empty() || suite.systems.iter().any(|it| it.file().is_some()),
        binary: job.binary,
        suite_name: suite.name,
        nonce,
        data_dir,
        results,
        file_system: environment.file_system,
        stop,
        drain: DRAIN,
        record: job.record,
        installed,
    };
    for run in &runs {
        progress.begin(&run.id, run.lengths);
        match bench.run(run, &mut progress).await {
            Ok(Some(done)) => {
                // SLOs are only for whole runs.
                if !bench.stop.is_stopped() {
                    slos.add(&run.configuration, &run.workload, &trial(run, &done));
                }
                outcome.add(done);
            }
            Ok(None) => outcome.interrupted = true,
            // The next runs may succeed, and the results so far are kept.
            Err(error @ JobError::Run { .. }) => {
                outcome.failed += 1;
                outcome.notes.push(error.to_string());
            }
            Err(error) => return Err(error),
        }
        outcome.interrupted |= bench.stop.is_stopped();
        if outcome.interrupted {
            break;
        }
    }
    progress.finish();
    for notes in slos.missed() {
        outcome.slo_missed += 1;
        outcome.notes.extend(notes);
    }
    // If the data of a run was kept, the directory is not empty and stays.
    let _ = fs::remove_dir(&bench.data_dir);
    Ok(outcome)
}

/// Checks the program of each system file once for each number of replicas, from the lowest.
async fn check_system_files(job: &Job, runs: &[Planned], stop: &Stop) -> Result<(), JobError> {
    let clusters: BTreeSet<_> = runs.iter().map(|run| (run.system, run.replicas)).collect();
    for (system, replicas) in clusters {
        system_files::check(
            system,
            replicas,
            Links::Direct,
            &job.binary,
            stop,
            job.quiet,
        )
        .await?;
    }
    Ok(())
}

fn trial<'a>(run: &'a Planned, done: &'a Done) -> Trial<'a> {
    Trial {
        id: &run.id,
        counts: &done.measured.collected.total,
        seen: &done.measured.seen,
        length: done.measured.window.length(),
        is_disturbed: done.measured.disturbance().is_some(),
        misses: &done.judgement.misses,
    }
}

impl Outcome {
    /// Counts a run whose results were written.
    fn add(&mut self, done: Done) {
        self.runs += 1;
        self.failed += usize::from(!done.stopped);
        match done.facts.audit {
            audit::Verdict::Violated(_) => self.violated += 1,
            audit::Verdict::Impossible(_) => self.not_audited += 1,
            audit::Verdict::Ok { .. } | audit::Verdict::Skipped => {}
        }
        self.notes.extend(done.notes);
    }
}
