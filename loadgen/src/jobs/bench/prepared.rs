//! Executes the runs of a suite, whether it is new or resumed.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::results::{AuditResult, FailureKind, FailureRow, ResultsError};
use telegraft_formats::suite::Suite;
use telegraft_formats::systems::System;
use telegraft_formats::workload::trace::{Recording, SetUp};
use telegraft_generator::audit;
use telegraft_generator::driver::Installed;
use telegraft_types::say;

use super::plan::{Plan, runs_of};
use super::reuse::{self, Reuse};
use super::runner::Runner;
use super::{Job, SuiteTotals, stress};
use crate::jobs::delegation::{Work, WorkKind};
use crate::jobs::run::{PlannedRun, RunResult};
use crate::jobs::stress::StressRun;
use crate::jobs::{JobContext, JobError, Progress, RunDurations};

/// The file in which the generator's host records operations, below the result directory.
const RECORDING: &str = "latency/recording.csv";

/// A plan whose result directory, machines and programs are ready. If no run is left, no machine is
/// prepared and none is used.
pub(super) struct PreparedSuite {
    pub(super) plan: Plan,
    pub(super) context: JobContext,
    /// The programs of the other systems in the suite, and the baseline.
    pub(super) installed: Vec<Installed>,
}

/// Runs to make in one go: all that are left, or one round of them. The list can be sent to the
/// generator's host.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct RunList {
    pub(super) ids: BTreeSet<String>,
    /// The stress runs that follow the other runs.
    stress: Vec<StressRun>,
    /// The number of runs that are finished already.
    finished: usize,
    /// The progress towards the precision, if these runs are an added round.
    pub(super) precision: Option<PrecisionProgress>,
    installed: Vec<Installed>,
    /// The file that the operations are recorded in.
    record: Option<PathBuf>,
    /// The user's path of the recording, if `record` is a temporary file on the generator's host.
    record_destination: Option<String>,
    writes_samples: bool,
    /// The preheat, if runs share clusters.
    preheat: Option<Duration>,
}

impl Work for RunList {
    const KIND: WorkKind = WorkKind::Bench;
}

/// The progress of a suite towards `--precision`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct PrecisionProgress {
    /// The estimated number of rounds that are left, with this one.
    pub(super) rounds: usize,
    /// For example `±7.2 % so far`.
    pub(super) width_text: String,
}

impl PreparedSuite {
    /// Executes the remaining runs.
    pub(super) async fn execute(&self, job: &Job) -> Result<SuiteTotals, JobError> {
        let PreparedSuite { plan, context, .. } = self;
        let list = RunList {
            ids: plan.runs_left().map(|run| run.id.clone()).collect(),
            stress: plan.stress_left().cloned().collect(),
            finished: plan.finished.len(),
            precision: None,
            installed: self.installed.clone(),
            record: job.record.clone(),
            record_destination: None,
            writes_samples: plan.options.samples,
            preheat: plan.options.preheat,
        };
        let mut totals = SuiteTotals::default();
        if !plan.ids_left().is_empty() {
            context.results.begin()?;
            let sweeps = plan.suite.sweeps();
            if !context.quiet && !sweeps.is_empty() {
                say!("Sweeping {}.", sweeps.join(" and "));
            }
            let outcome = match plan.rounds {
                None => self.execute_list(list).await,
                Some(rounds) => {
                    rounds
                        .execute_until_precise(self, list, job.measure_width)
                        .await
                }
            };
            // If the data of a run was kept, the directory is not empty and stays.
            let _ = fs::remove_dir(&context.data_dir);
            match outcome {
                Err(_) if context.machines.lost().is_some() => totals.interrupted = true,
                outcome => totals = outcome?,
            }
        }
        if !totals.interrupted {
            context.results.remove_unfinished_runs()?;
        }
        // Ignore a host that was lost after the last run, because no result is missing.
        let lost_host = if totals.interrupted {
            context.machines.lost()
        } else {
            None
        };
        Ok(SuiteTotals {
            directory: context.results.path().to_owned(),
            resumed: plan.finished.len(),
            missing: plan.uninstalled.clone(),
            lost_host: lost_host.map(|lost| lost.to_string()),
            ..totals
        })
    }

    /// Makes the listed runs, here or on the generator's host.
    pub(super) async fn execute_list(&self, list: RunList) -> Result<SuiteTotals, JobError> {
        let PreparedSuite { plan, context, .. } = self;
        let stress_ids = list.stress.iter().map(|run| &run.run_id);
        let ids: Vec<&str> = list
            .ids
            .iter()
            .chain(stress_ids)
            .map(String::as_str)
            .collect();
        context.results.write_unfinished_runs(&ids)?;
        if context.has_generator() {
            list.send_to_generator(&plan.suite, context).await
        } else {
            list.execute_locally(&plan.suite, &plan.runs, context).await
        }
    }
}

impl RunList {
    /// The loop of `bench`: executes those of the suite's `runs` that are listed, and then the
    /// stress runs.
    async fn execute_locally(
        self,
        suite: &Suite,
        runs: &[PlannedRun],
        context: &JobContext,
    ) -> Result<SuiteTotals, JobError> {
        let mut reuse = Reuse::new(runs, self.preheat);
        let listed = runs
            .iter()
            .filter(|run| self.ids.contains(&run.id))
            .collect();
        let runs = reuse::order(listed, runs, self.preheat);
        let runner = self.runner(suite, context);
        let mut progress = self.progress(&runs, context.quiet);
        let width_text = match self.precision {
            Some(precision) => precision.width_text + ", ",
            None => String::new(),
        };
        let mut totals = SuiteTotals::default();
        for (nth, run) in runs.iter().enumerate() {
            let lengths = expected_lengths(&runs, nth, self.preheat);
            progress.begin(&format!("{width_text}{}", run.id), lengths);
            let outcome = match &mut reuse {
                Some(reuse) if reuse::can_share(run) => {
                    reuse.run(&runner, &runs[nth..], &mut progress).await
                }
                _ => runner.run(run, &mut progress).await,
            };
            match outcome {
                Ok(Some(result)) => totals.add(result),
                Ok(None) => totals.interrupted = true,
                // Add no note: the job reports the lost host.
                Err(error @ JobError::Run { .. })
                    if context.machines.lost().is_some() && !error.is_violation() => {}
                // The next runs may succeed, and the results so far are kept.
                Err(ref error @ JobError::Run { ref reason, .. }) => {
                    let kind = if error.is_violation() {
                        FailureKind::Violation
                    } else {
                        FailureKind::Error
                    };
                    let system = run.settings.system.name();
                    let failure = FailureRow::new(&run.id, system, kind, &reason.to_string());
                    totals.add_failure(failure, context, &progress)?;
                    totals.notes.push(error.to_string());
                }
                Err(JobError::ProgramChanged(error)) => totals.stop_for_changed_program(error),
                Err(error) => return Err(error),
            }
            totals.interrupted |= context.stop.is_stopped();
            if totals.interrupted {
                break;
            }
        }
        for run in self.stress {
            if !totals.interrupted {
                progress.begin(&run.run_id, stress_lengths(&run));
                // A stress run shows its own progress.
                progress.finish();
                stress::execute(run, context, &progress, &mut totals).await?;
            }
        }
        progress.finish();
        Ok(totals)
    }

    fn runner(&self, suite: &Suite, context: &JobContext) -> Runner {
        let mut runner = Runner::new(context, &suite.name);
        runner.installed.clone_from(&self.installed);
        runner.options.record.clone_from(&self.record);
        runner
            .options
            .record_destination
            .clone_from(&self.record_destination);
        runner.options.writes_samples = self.writes_samples;
        // A comparison with other systems must show which of them fsync their writes.
        let has_other_systems = self
            .installed
            .iter()
            .any(|program| program.system != System::Telegraft);
        if has_other_systems || suite.systems.iter().any(|system| system.file().is_some()) {
            runner.options.sync_check = Some(context.data_dir.clone());
        }
        runner
    }

    fn progress(&self, runs: &[&PlannedRun], quiet: bool) -> Progress {
        let lengths = (0..runs.len()).map(|nth| expected_lengths(runs, nth, self.preheat));
        let lengths: Vec<_> = lengths
            .chain(self.stress.iter().map(stress_lengths))
            .collect();
        let rounds = self
            .precision
            .as_ref()
            .map_or(1, |precision| precision.rounds.max(1));
        Progress::new(quiet, self.finished, Some(&lengths.repeat(rounds)))
    }

    /// Returns the list of the next round, which has the runs with these `ids`. The first round
    /// also gets the stress runs.
    pub(super) fn next_round(&mut self, ids: BTreeSet<String>) -> RunList {
        let round = RunList {
            ids,
            ..self.clone()
        };
        self.stress.clear();
        self.finished += round.ids.len() + round.stress.len();
        round
    }

    /// Lets the generator's host make the runs. Its agent calls [`Self::execute_on_generator`].
    async fn send_to_generator(
        mut self,
        suite: &Suite,
        context: &JobContext,
    ) -> Result<SuiteTotals, JobError> {
        let destination = self.record.take();
        if let Some(file) = &destination {
            // The file is written after the run, so test now whether that is possible. An
            // unfinished recording leaves no files.
            if let Some(run_id) = self.ids.first() {
                Recording::begin(file, 1).map_err(JobError::in_run(run_id))?;
            }
            self.record = Some(RECORDING.into());
            self.record_destination = Some(file.display().to_string());
        }
        let totals: SuiteTotals = context.delegate(self, Some(suite)).await?;
        let downloaded = context.results.path().join(RECORDING);
        if let Some(file) = destination
            && downloaded.exists()
        {
            let downloaded_set_up = SetUp::path_for(&downloaded);
            move_file(&downloaded, &file)?;
            move_file(&downloaded_set_up, &SetUp::path_for(&file))?;
        }
        Ok(totals)
    }

    /// Plans the runs once more from the suite's text, and makes them.
    pub(in crate::jobs) async fn execute_on_generator(
        mut self,
        suite: &Suite,
        context: &JobContext,
    ) -> Result<SuiteTotals, JobError> {
        let (runs, _) = runs_of(suite)?;
        self.record = self.record.map(|file| context.results.path().join(file));
        self.execute_locally(suite, &runs, context).await
    }
}

/// Moves a file, also to another file system.
fn move_file(from: &Path, to: &Path) -> Result<(), ResultsError> {
    let moved = fs::copy(from, to).and_then(|_| fs::remove_file(from));
    moved.map_err(ResultsError::io("write", to))
}

/// Returns a run's durations for the progress display. Elections and a preheat count as warm-up,
/// because they take time outside the measured window.
fn expected_lengths(runs: &[&PlannedRun], nth: usize, preheat: Option<Duration>) -> RunDurations {
    let mut lengths = runs[nth].lengths();
    lengths.warmup += runs[nth].settings.extra_settings.time_of_elections();
    lengths.warmup += reuse::preheat_before(runs, nth, preheat).unwrap_or_default();
    lengths
}

fn stress_lengths(run: &StressRun) -> RunDurations {
    RunDurations {
        warmup: Duration::ZERO,
        duration: run.duration(),
    }
}

impl SuiteTotals {
    /// Interrupts the suite. The job does not fail, so that the earlier runs get their report and verdict.
    pub(super) fn stop_for_changed_program(&mut self, reason: impl Display) {
        self.notes.push(format!("telegraft: {reason}"));
        self.has_changed_program = true;
        self.interrupted = true;
    }

    /// Counts a run whose results were written.
    fn add(&mut self, result: RunResult) {
        self.runs += 1;
        self.failed += usize::from(!result.stopped);
        // The run's data stays on the disk, so the next run would fail too.
        let has_full_disk = result.audited.facts.has_full_disk;
        self.has_full_disk |= has_full_disk;
        self.interrupted |= has_full_disk;
        match &result.audited.audit {
            audit::Verdict::Violated(_) => self.violated += 1,
            // A resume repeats this run without `--repeat-unaudited`.
            audit::Verdict::Impossible(_) if has_full_disk => {}
            // A repetition would lose its quorum again.
            audit::Verdict::Impossible(why) if why == AuditResult::NO_QUORUM => {
                self.has_failed_check = true
            }
            audit::Verdict::Impossible(_) => self.not_audited += 1,
            audit::Verdict::Ok { .. } | audit::Verdict::Skipped => {}
        }
        self.notes.extend(result.notes);
    }
}
