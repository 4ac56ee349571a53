//! Everything that was read of one result directory or several.
//!
//! | file | contents |
//! |---|---|
//! | `failures.rs` | the attempts that left no results |
//! | `suite_history.rs` | a suite that ended early, or whose program changed |
//! | `subject.rs` | which system the findings are about, and its results alone |

mod failures;
mod subject;
pub(super) mod suite_history;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use telegraft_formats::results::{
    Environment, FailureRow, LogStorage, Percentile, ProbeRow, Problem, ResultsError, Testbed,
};
use telegraft_formats::suite::{JobOptions, percentiles_of};
use telegraft_formats::workload::{Workload, counted};

use crate::AnalysisError;
use crate::input::arguments::NamedPaths;
use crate::input::audit_row::AuditRow;
use crate::input::data::suite_history::MissingRuns;
use crate::input::run::Run;
use crate::input::situations::Situation;
use crate::input::stress::Stress;
use crate::input::suite::BuiltInSuite;
use crate::input::system::Subject;
use crate::lists::grouped_by;

/// The content of one result directory or several.
#[derive(Clone, Debug, Default)]
pub(crate) struct Data {
    /// The directories, in the user's order, except as `precedence.rs` says.
    pub(crate) sources: Vec<Source>,
    /// The runs, in the order of the directories and their files.
    pub(crate) runs: Vec<Run>,
    /// The percentiles that the user has chosen, if any.
    pub(crate) percentiles: std::collections::BTreeSet<Percentile>,
    /// The runs of `telegraft stress`, with their verdicts.
    pub(crate) stress: Vec<Stress>,
    /// The results of `stress --situations`.
    pub(crate) situations: Vec<Situation>,
    /// The rows whose audits found a violation. ⚠ Report them even if their runs are excluded.
    pub(crate) failed_audits: Vec<AuditRow>,
    /// The number of runs of which no row can be read.
    pub(crate) lost_runs: usize,
    /// Sentences that count the readable but unused results, with the reason.
    pub(crate) unused: Vec<String>,
    /// What is wrong with the files.
    pub(crate) problems: Vec<Problem>,
    /// The files in `problems` that are intact, but record a resume on another machine or build.
    pub(crate) changed_setup_files: Vec<String>,
    /// The system that the report's findings are about.
    pub(crate) subject: Subject,
    /// The subject's results alone, if a user's program is among several systems, or in several
    /// directories.
    pub(crate) subject_data: Option<Box<Data>>,
    /// The first `runs.csv` that is not empty but has no readable run.
    pub(crate) unreadable: Option<Problem>,
    /// The experiments that the user has named, with the canonical paths of their directories.
    pub(crate) named: Vec<NamedPaths>,
}

/// One result directory.
#[derive(Clone, Debug, Default)]
pub(crate) struct Source {
    /// The directory's name, or its path if several directories have the same name.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    /// The same for all spellings of the path.
    pub(crate) canonical_path: PathBuf,
    /// How the commands in a report name it.
    pub(crate) path_in_commands: String,
    /// Its index among all directories of the command line.
    pub(crate) position: usize,
    /// Whether the user named a directory above it, and not the directory itself.
    pub(crate) is_nested: bool,
    /// The text of `suite.toml`.
    pub(crate) suite: Option<String>,
    /// The options of the job in `suite.toml`.
    pub(crate) options: JobOptions,
    /// The workloads in `suite.toml`; none if it cannot be loaded.
    pub(crate) workloads: Vec<Workload>,
    /// The replayed files.
    pub(crate) recordings: Vec<Recording>,
    /// The number of trials that `suite.toml` plans.
    pub(crate) planned_trials: Option<u32>,
    /// The systems in `suite.toml`, in the order in which the user named them.
    pub(crate) systems: Vec<String>,
    /// The machine and the build.
    pub(crate) environment: Option<Environment>,
    /// The hosts, if the job had any.
    pub(crate) testbed: Option<Testbed>,
    /// The hosts with which the suite was resumed.
    pub(crate) later_testbeds: Vec<Testbed>,
    /// The number of runs, before shards are merged.
    pub(crate) runs: usize,
    /// The failed attempts of the runs that have no results.
    pub(crate) failed: Vec<FailureRow>,
    /// The failed or unaudited attempts of the runs that were repeated and have results now.
    pub(crate) repeated: Vec<FailureRow>,
    /// The runs that `bench` has not made, if it is known to have ended early.
    pub(crate) missing_runs: Option<MissingRuns>,
    /// The probes in `find-max.csv`, in their order.
    pub(crate) probes: Vec<ProbeRow>,
    /// If `find-max` stopped early, the number of probes in its finished searches.
    pub(crate) finished_probes: Option<usize>,
}

/// An entry of `recordings.json`.
#[derive(Clone, Debug, serde::Deserialize)]
pub(crate) struct Recording {
    pub(crate) file: PathBuf,
    pub(crate) xxh3: String,
    pub(crate) set_up_xxh3: Option<String>,
    /// The workloads in which the file's equal times were spread.
    #[serde(default)]
    spread_in: Vec<String>,
    /// The time that a whole replay takes, by workload.
    #[serde(default)]
    replay_s: BTreeMap<String, f64>,
}

impl Source {
    /// Whether the replay of a workload spread equal times. Earlier versions never did.
    pub(crate) fn has_spread_times(&self, workload: &str) -> bool {
        let mut names = self.recordings.iter().flat_map(|file| &file.spread_in);
        names.any(|name| name == workload)
    }

    /// Returns the time that a workload's whole replay takes. Earlier versions did not record it.
    pub(crate) fn replay_s(&self, workload: &str) -> Option<f64> {
        let mut recordings = self.recordings.iter();
        recordings.find_map(|recording| recording.replay_s.get(workload).copied())
    }

    /// Whether `file` is known to have been replayed without a set-up file.
    pub(crate) fn lacks_set_up(&self, file: &Path) -> bool {
        let mut recordings = self.recordings.iter();
        recordings.any(|recording| recording.file == file && recording.set_up_xxh3.is_none())
    }

    /// Whether `find-max` wrote the directory.
    pub(crate) fn is_search(&self) -> bool {
        !self.probes.is_empty()
    }

    /// Returns the directory in which `find-max` wrote this search, unless the user named the search
    /// itself.
    pub(crate) fn search_directory(&self) -> Option<&Path> {
        self.path
            .parent()
            .filter(|_| self.is_search() && self.is_nested)
    }

    /// Returns the nonce in `suite.toml`, which is above the first table.
    pub(crate) fn nonce(&self) -> Option<&str> {
        let lines = self.suite.as_ref()?.lines();
        let (_, value) = lines
            .take_while(|line| !line.starts_with('['))
            .filter_map(|line| line.split_once('='))
            .find(|(key, _)| key.trim() == "nonce")?;
        Some(value.trim().trim_matches('"'))
    }
}

impl Data {
    /// Sets the `chosen` percentiles, or else those of the first suite that names some. If the
    /// subject is a user's program, only its suites are searched.
    pub(crate) fn with_percentiles(mut self, chosen: &[Percentile]) -> Data {
        let mut sources = self.subject_data.as_deref().unwrap_or(&self).sources.iter();
        match sources.find_map(|source| percentiles_of(source.suite.as_deref()?)) {
            Some(from_suite) if chosen.is_empty() => self.percentiles.extend(from_suite),
            _ => self.percentiles.extend(chosen),
        }
        if let Some(subject) = &mut self.subject_data {
            subject.percentiles.clone_from(&self.percentiles);
        }
        self
    }

    /// Returns a copy that has only the wanted runs. The others, with their histograms, are not
    /// copied.
    pub(crate) fn with_only(&self, is_wanted: impl Fn(&Run) -> bool) -> Data {
        Data {
            runs: self
                .runs
                .iter()
                .filter(|run| is_wanted(run))
                .cloned()
                .collect(),
            sources: self.sources.clone(),
            percentiles: self.percentiles.clone(),
            stress: self.stress.clone(),
            situations: self.situations.clone(),
            failed_audits: self.failed_audits.clone(),
            lost_runs: self.lost_runs,
            unused: self.unused.clone(),
            problems: self.problems.clone(),
            changed_setup_files: self.changed_setup_files.clone(),
            subject: self.subject.clone(),
            subject_data: self.subject_data.clone(),
            unreadable: self.unreadable.clone(),
            named: self.named.clone(),
        }
    }

    /// Returns the chosen percentiles, or else the defaults.
    pub(crate) fn percentiles_or(&self, default_per_mille: &[u64]) -> Vec<Percentile> {
        if self.percentiles.is_empty() {
            default_per_mille
                .iter()
                .copied()
                .map(Percentile::per_mille)
                .collect()
        } else {
            self.percentiles.iter().copied().collect()
        }
    }

    /// Describes the directories in which `bench` has stopped before its last trial.
    pub(crate) fn unfinished(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (index, source) in self.sources.iter().enumerate() {
            let runs = self.runs_in(index).filter(|run| !run.is_external());
            if !source.is_search()
                && let Some(reached) = runs.map(|run| run.config().trial).max()
                && let Some(planned) = source.planned_trials
                && reached < planned
            {
                notes.push(format!(
                    "{} ends after trial {reached} of {planned}; finish it with `telegraft bench --resume`",
                    source.name
                ));
            }
        }
        notes
    }

    /// Returns warnings about what could not be read, with the first reason for each file.
    pub(crate) fn read_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.lost_runs > 0 {
            let runs = counted(self.lost_runs, "run");
            warnings.push(format!("Excluded (no readable row): {runs}."));
        }
        for problems in grouped_by(&self.problems, |&problem| file_kind(problem)) {
            let damaged = problems
                .iter()
                .find(|problem| problem.is_spreadsheet_damage());
            let first = problems[0];
            warnings.push(if let Some(problem) = damaged {
                format!(
                    "{} is damaged, so some results are missing: {problem}.",
                    problem.file
                )
            } else if self.changed_setup_files.contains(&first.file) {
                first.to_string()
            } else if problems.len() == 1 {
                format!("Problem in {first}.")
            } else {
                format!("Several problems, the first in {first}.")
            });
        }
        let lacks_histograms = |run: &&Run| run.latencies.is_empty() && run.total(|row| row.ok) > 0;
        let lacking = self.runs.iter().filter(lacks_histograms).count();
        if lacking > 0 {
            warnings.push(format!(
                "The histograms (latency/) are missing for {lacking} of {}. Where no trial has them, \
                 each percentile is the median over the trials in runs.csv.",
                counted(self.runs.len(), "run")
            ));
        }
        warnings
    }

    /// Returns [`Data::failures`] and [`Data::read_warnings`], and names the directories whose
    /// replicas synced their logs to a shared folder.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let shared_folders =
            (0..self.sources.len()).filter_map(|index| self.shared_folder_warning(index));
        [
            self.failures(),
            self.read_warnings(),
            shared_folders.collect(),
        ]
        .concat()
    }

    fn shared_folder_warning(&self, source_index: usize) -> Option<String> {
        let source = &self.sources[source_index];
        let mut runs = self.runs_in(source_index);
        if !runs.any(|run| run.config().durability == LogStorage::Fsync) {
            return None;
        }
        let machines: Vec<&Environment> = match &source.testbed {
            Some(testbed) => testbed.hosts.iter().map(|host| &host.environment).collect(),
            None => source.environment.iter().collect(),
        };
        let machine = machines
            .into_iter()
            .find(|machine| machine.has_shared_folder())?;
        Some(format!(
            "The replicas of {} kept their logs in a shared folder ({}), where fsync does not behave as on a disk. Use a directory on a local disk.",
            source.name, machine.file_system
        ))
    }

    /// Checks that a report may replace an earlier one.
    ///
    /// # Errors
    /// Some `runs.csv` is not empty but has no readable run.
    pub(crate) fn check_readable(&self) -> Result<(), AnalysisError> {
        match &self.unreadable {
            Some(problem) => Err(ResultsError::Unreadable(problem.clone()).into()),
            None => Ok(()),
        }
    }

    /// Returns the measurements of a stress run, if `runs.csv` has them.
    pub(crate) fn run_of(&self, stress: &Stress) -> Option<&Run> {
        self.runs_in(stress.source)
            .find(|run| run.config().run_id == stress.run_id)
    }

    /// Whether `find-max` wrote any of the directories.
    pub(crate) fn has_search(&self) -> bool {
        self.sources.iter().any(Source::is_search)
    }

    /// Returns the runs of the directory with this index.
    pub(crate) fn runs_in(&self, source: usize) -> impl Iterator<Item = &Run> {
        self.runs.iter().filter(move |run| run.source == source)
    }

    /// Returns a run's workload as `suite.toml` describes it, if it does.
    pub(crate) fn workload_of(&self, run: &Run) -> Option<&Workload> {
        let mut workloads = self.sources[run.source].workloads.iter();
        workloads.find(|workload| workload.name == run.config().workload)
    }

    /// Returns the built-in suite that made a run, if one did.
    pub(crate) fn built_in_suite_of(&self, run: &Run) -> Option<BuiltInSuite> {
        let stated = self.sources[run.source].options.built_in.as_ref();
        stated.unwrap_or(&run.config().suite).parse().ok()
    }

    /// Returns the built-in suite that wrote a directory, if one did.
    pub(crate) fn built_in_suite_in(&self, directory: usize) -> Option<BuiltInSuite> {
        self.built_in_suite_of(self.runs_in(directory).next()?)
    }

    /// Returns the directory that has this one's runs. Those of later shards were merged into the first.
    pub(crate) fn merged_into(&self, directory: usize) -> usize {
        let source = &self.sources[directory];
        let has_runs = |at: usize| self.runs_in(at).next().is_some();
        if source.runs == 0 || has_runs(directory) {
            return directory;
        }
        (0..self.sources.len())
            .find(|at| self.sources[*at].nonce() == source.nonce() && has_runs(*at))
            .unwrap_or(directory)
    }

    /// Returns the machines and builds of the directories, as far as they are known.
    pub(crate) fn environments(&self) -> impl Iterator<Item = &Environment> {
        self.sources
            .iter()
            .filter_map(|source| source.environment.as_ref())
    }

    /// Returns the name of a run's directory.
    pub(crate) fn source_of(&self, run: &Run) -> &str {
        &self.sources[run.source].name
    }
}

/// Returns the file of a problem. The histogram logs of a directory count as one file, because each
/// run has its own.
pub(crate) fn file_kind(problem: &Problem) -> &str {
    match problem.file.rsplit_once('/') {
        Some((directory, name)) if name.ends_with(".hlog") => directory,
        _ => &problem.file,
    }
}
