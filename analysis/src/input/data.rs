//! Everything that was read of one result directory or several.

use std::collections::BTreeSet;

use telegraft_formats::results::{
    Environment, LogStorage, ProbeRow, Problem, ResultsError, SyncStalls, Testbed,
};
use telegraft_formats::workload::Workload;

use crate::AnalysisError;
use crate::input::machine_and_build::UNLIKE;
use crate::input::run::Run;
use crate::input::stress::Stress;

/// The content of one result directory or several.
#[derive(Debug, Default)]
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
    /// The hosts with which the suite was resumed.
    pub(crate) later_testbeds: Vec<Testbed>,
    /// The number of runs, or of shares of runs.
    pub(crate) runs: usize,
    /// The probes in `find-max.csv`, in their order.
    pub(crate) probes: Vec<ProbeRow>,
}

impl Data {
    /// Describes the directories in which `bench` has stopped before its last trial.
    pub(crate) fn unfinished(&self) -> Vec<String> {
        let unfinished = |(at, source): (usize, &Source)| {
            let runs = self.runs.iter();
            let own = runs.filter(|run| run.source == at && !run.is_external());
            let reached = own.map(|run| run.any().trial).max()?;
            let planned = source.planned_trials.filter(|_| source.probes.is_empty())?;
            (reached < planned).then(|| {
                format!("{} ends after trial {reached} of {planned}; finish it with `telegraft bench --resume`", source.name)
            })
        };
        let sources = self.sources.iter().enumerate();
        sources.filter_map(unfinished).collect()
    }

    /// Names the files that a spreadsheet has damaged, the directories whose replicas synced their logs to a shared folder, and
    /// the runs that were resumed on other machines.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let damaged = self.problems.iter().filter(|it| it.is_spreadsheet_damage());
        let files = BTreeSet::from_iter(damaged.map(|it| &it.file)).into_iter();
        let damaged = files.map(|file| {
            format!("{file} is damaged, so figures are missing. A spreadsheet has probably dropped decimal points or cut a cell: use the original file.")
        });
        let shared = |(at, source): (usize, &Source)| {
            let mut own = self.runs.iter().filter(|run| run.source == at);
            own.find(|run| run.any().durability == LogStorage::Fsync)?;
            let machines: Vec<&Environment> = match &source.testbed {
                Some(testbed) => testbed.hosts.iter().map(|it| &it.environment).collect(),
                None => source.environment.iter().collect(),
            };
            let machine = machines.into_iter().find(|it| it.has_shared_folder())?;
            Some(format!(
                "The replicas of {} kept their logs in a shared folder ({}), where a sync is not that of a disk. Measure in a directory on the machine's own disk.",
                source.name, machine.file_system
            ))
        };
        let shared = self.sources.iter().enumerate().filter_map(shared);
        let mixed = self.problems.iter().map(ToString::to_string);
        let mixed = mixed.filter(|text| text.contains(UNLIKE));
        damaged.chain(shared).chain(mixed).collect()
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
