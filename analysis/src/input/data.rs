//! Everything that was read of one result directory or several.

use telegraft_loadgen::results::{
    Environment, ProbeRow, Problem, ResultsError, SyncStalls, Testbed,
};
use telegraft_loadgen::suite::Workload;

use crate::AnalysisError;
use crate::input::run::Run;
use crate::input::stress::Stress;

/// The content of one result directory or several.
#[derive(Debug)]
pub(crate) struct Data {
    /// The directories, in the user's order.
    pub(crate) sources: Vec<Source>,
    /// The runs, in the order of the directories and their files.
    pub(crate) runs: Vec<Run>,
    /// The runs of `telegraft stress`, with their verdicts.
    pub(crate) stress: Vec<Stress>,
    /// What was left out of the report.
    pub(crate) problems: Vec<Problem>,
    /// The first `runs.csv` that is not empty but has no readable run.
    pub(crate) unreadable: Option<Problem>,
}

/// One result directory.
#[derive(Debug)]
pub(crate) struct Source {
    /// The directory's name, or its path if several directories have the same name.
    pub(crate) name: String,
    /// The text of `suite.toml`.
    pub(crate) suite: Option<String>,
    /// The workloads in `suite.toml`; none if it cannot be loaded.
    pub(crate) workloads: Vec<Workload>,
    /// The number of trials that `suite.toml` plans.
    pub(crate) planned_trials: Option<u32>,
    /// The systems in `suite.toml`, in the order in which the user named them.
    pub(crate) systems: Vec<String>,
    /// The machine and the build.
    pub(crate) environment: Option<Environment>,
    /// The stalls of the idle disk, if they were measured.
    pub(crate) sync_stalls: Option<SyncStalls>,
    /// The hosts, if the job had any.
    pub(crate) testbed: Option<Testbed>,
    /// The number of runs, or of shares of runs.
    pub(crate) runs: usize,
    /// The probes in `find-max.csv`, in their order.
    pub(crate) probes: Vec<ProbeRow>,
}

impl Data {
    /// Describes the directories in which `bench` has stopped before its last trial.
    pub(crate) fn unfinished(&self) -> Vec<String> {
        let unfinished = |(at, source): (usize, &Source)| {
            let own = self
                .runs
                .iter()
                .filter(|run| run.source == at && !run.standing());
            let reached = own.map(|run| run.any().trial).max()?;
            let planned = source.planned_trials.filter(|_| source.probes.is_empty())?;
            (reached < planned).then(|| {
                format!("{} ends after trial {reached} of {planned}; finish it with `telegraft bench --resume`", source.name)
            })
        };
        self.sources
            .iter()
            .enumerate()
            .filter_map(unfinished)
            .collect()
    }

    /// Checks that a report may replace an earlier one.
    ///
    /// # Errors
    /// Some `runs.csv` is not empty but has no readable run.
    pub(crate) fn readable(&self) -> Result<(), AnalysisError> {
        match &self.unreadable {
            Some(problem) => Err(ResultsError::Unreadable(problem.clone()).into()),
            None => Ok(()),
        }
    }

    /// Returns the rows and seconds of a stress run, if there are any.
    pub(crate) fn run_of(&self, stress: &Stress) -> Option<&Run> {
        let mut runs = self.runs.iter();
        runs.find(|run| run.source == stress.source && run.any().run_id == stress.run_id)
    }

    /// Returns the name of a run's directory.
    pub(crate) fn source_of(&self, run: &Run) -> &str {
        &self.sources[run.source].name
    }
}
