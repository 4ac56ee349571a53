//! Makes the runs of a suite whose result directory is prepared.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::results::ResultsError;
use telegraft_formats::suite::Suite;
use telegraft_formats::systems::System;
use telegraft_generator::audit;
use telegraft_generator::driver::Installed;
use telegraft_generator::engine::DRAIN;

use super::fresh::{Bench, Planned};
use super::{SuiteTotals, plan};
use crate::jobs::run::Done;
use crate::jobs::{JobError, Lengths, Progress, Workplace, generator, stress};

/// The file in which the generator's host records operations, below the result directory.
const RECORDING: &str = "latency/recording.csv";

/// The runs to make.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct SuiteRuns {
    pub(super) ids: BTreeSet<String>,
    /// The number of runs that are finished already.
    pub(super) resumed: usize,
    /// The programs of the other systems in the suite, and the baseline.
    pub(super) installed: Vec<Installed>,
    /// The file that the operations are recorded in.
    pub(super) record: Option<PathBuf>,
    /// The stress runs that follow the other runs.
    pub(super) stress: Vec<stress::StressRun>,
    /// The progress towards the precision, if these runs are an added round.
    pub(super) outlook: Option<Outlook>,
}

/// How far a suite is from its precision.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Outlook {
    /// The estimated number of rounds that are left, with this one.
    pub(super) rounds: usize,
    /// For example `±7.2 % so far`.
    pub(super) reached: String,
}

impl SuiteRuns {
    /// Splits off the work for `runs`. The first part also gets the stress runs.
    pub(super) fn next_part(&mut self, runs: &[Planned]) -> SuiteRuns {
        let part = SuiteRuns {
            ids: super::ids(runs, &self.stress),
            resumed: self.resumed,
            installed: self.installed.clone(),
            record: None,
            stress: std::mem::take(&mut self.stress),
            outlook: self.outlook.take(),
        };
        self.resumed += part.ids.len();
        part
    }

    /// Makes the runs, here or on the generator's host.
    pub(super) async fn make(
        self,
        suite: &Suite,
        runs: &[Planned],
        place: &Workplace,
    ) -> Result<SuiteTotals, JobError> {
        if place.has_generator() {
            self.delegate(suite, place).await
        } else {
            self.carry_out(suite, runs, place).await
        }
    }

    /// Lets the generator's host make the runs.
    async fn delegate(mut self, suite: &Suite, place: &Workplace) -> Result<SuiteTotals, JobError> {
        let record = self
            .record
            .as_mut()
            .map(|file| std::mem::replace(file, RECORDING.into()));
        let mut outcome: SuiteTotals = place
            .delegate(generator::Delegation::Bench(self), Some(suite))
            .await?;
        let arrived = place.results.path().join(RECORDING);
        if let Some(file) = record.filter(|_| arrived.exists()) {
            let moved = fs::copy(&arrived, &file).and_then(|_| fs::remove_file(&arrived));
            moved.map_err(ResultsError::io("write", &file))?;
            let shown = |path: &Path| path.display().to_string();
            for note in &mut outcome.notes {
                *note = note.replace(&shown(&arrived), &shown(&file));
            }
        }
        Ok(outcome)
    }

    /// Plans the runs once more, and makes them. This is for the generator's host.
    pub(in crate::jobs) async fn carry_out_anew(
        mut self,
        suite: &Suite,
        place: &Workplace,
    ) -> Result<SuiteTotals, JobError> {
        let mut runs = plan(suite)?;
        runs.retain(|run| self.ids.contains(&run.id));
        self.record = self.record.map(|file| place.results.path().join(file));
        self.carry_out(suite, &runs, place).await
    }

    async fn carry_out(
        self,
        suite: &Suite,
        runs: &[Planned],
        place: &Workplace,
    ) -> Result<SuiteTotals, JobError> {
        let stressed = |work: &stress::StressRun| Lengths {
            warmup: Duration::ZERO,
            duration: work.extent().1,
        };
        // For the time left, elections are like the warm-up: they take time outside the measured window.
        let expected = |run: &Planned| Lengths {
            warmup: run.lengths.warmup + run.added.time_of_elections(),
            ..run.lengths
        };
        let last = self.stress.iter().map(stressed);
        let lengths: Vec<Lengths> = runs.iter().map(expected).chain(last).collect();
        let (lengths, reached) = match self.outlook {
            Some(outlook) => (
                lengths.repeat(outlook.rounds.max(1)),
                outlook.reached + ", ",
            ),
            None => (lengths, String::new()),
        };
        let mut progress = Progress::new(place.quiet, self.resumed, Some(&lengths));
        let mut outcome = SuiteTotals::default();
        let mut installed = self.installed.iter();
        let has_others = installed.any(|it| it.system != System::Telegraft);
        let bench = Bench {
            // Beside other systems, the results must say which of them sync their writes.
            checks_syncs: has_others || suite.systems.iter().any(|it| it.file().is_some()),
            record: self.record,
            writes_samples: suite.sweep.writes_samples,
            installed: self.installed,
            ..Bench::new(place, &suite.name, DRAIN)
        };
        for run in runs {
            progress.begin(&format!("{reached}{}", run.id), expected(run));
            match bench.run(run, &mut progress).await {
                Ok(Some(done)) => outcome.add(done),
                Ok(None) => outcome.interrupted = true,
                // Add no note: the job reports the lost host.
                Err(JobError::Run { .. }) if place.machines.lost().is_some() => {}
                // The next runs may succeed, and the results so far are kept.
                Err(error @ JobError::Run { .. }) => {
                    outcome.failed += 1;
                    outcome.notes.push(error.to_string());
                }
                Err(error) => return Err(error),
            }
            outcome.interrupted |= place.stop.is_stopped();
            if outcome.interrupted {
                break;
            }
        }
        for work in self.stress {
            if !outcome.interrupted {
                progress.begin(&work.run_id, stressed(&work));
                // A stress run shows its own progress.
                progress.finish();
                super::stress::carry_out(work, place, &mut outcome).await?;
            }
        }
        progress.finish();
        Ok(outcome)
    }
}

impl SuiteTotals {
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
