//! Divides the result directories into experiments: those that the user has named, and guessed ones.
//! The order of the directories decides only the order of the result.

use std::path::PathBuf;

use super::guess::guess;
use crate::input::arguments::NamedPaths;
use crate::input::data::Data;
use crate::input::run::Run;
use crate::input::system::{Subject, is_null_system};
use crate::lists::{distinct, grouped_by};

/// The directories of one experiment.
#[derive(Clone, Debug)]
pub(crate) struct Experiment {
    /// The name that the user gave it.
    pub(crate) name: Option<String>,
    /// Indexes into [`Data::sources`], in the user's order.
    pub(crate) directories: Vec<usize>,
    /// Where the command line has it: the position of its first directory that no earlier experiment has.
    /// Without such a directory, it is that of the directory before it.
    pub(crate) position: usize,
    has_new_directory: bool,
}

impl Data {
    /// Returns the experiments, in the order of the command line. ⚠ A directory with only other
    /// systems is in none unless the user named it, so that its results never read as the subject's.
    pub(crate) fn experiments(&self) -> Vec<Experiment> {
        let mut experiments = self.named_experiments();
        let is_named = |at: &usize| {
            let mut named = experiments.iter();
            named.any(|experiment| experiment.directories.contains(at))
        };
        let unnamed: Vec<usize> = (0..self.sources.len())
            .filter(|at| !is_named(at) && self.has_benchmarks(*at))
            .filter(|at| !self.has_only_other_systems(self.merged_into(*at)))
            .collect();
        for directories in guess(self, &unnamed) {
            experiments.push(Experiment {
                name: None,
                position: self.first_position(&directories),
                has_new_directory: true,
                directories,
            });
        }
        experiments.sort_by_key(|experiment| (experiment.position, !experiment.has_new_directory));
        experiments
    }

    /// Returns the directories that have only the subject's stress runs and situations. They are no experiment.
    pub(crate) fn consistency_tests(&self) -> Vec<usize> {
        let is_test = |at: &usize| !self.has_benchmarks(*at) && !self.has_only_other_systems(*at);
        (0..self.sources.len()).filter(is_test).collect()
    }

    /// Returns the earliest position of these directories on the command line.
    pub(crate) fn first_position(&self, directories: &[usize]) -> usize {
        let positions = directories.iter().map(|at| self.sources[*at].position);
        positions.min().unwrap_or(usize::MAX)
    }

    /// Names the directories that keep their sections, although the user put them into an experiment.
    pub(crate) fn ignored_names(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for named in &self.named {
            let mut directories = self.directories_of(named);
            directories.retain(|at| !self.has_benchmarks(*at));
            notes.extend(
                directories
                    .iter()
                    .map(|at| named.ignored(&self.sources[*at].path)),
            );
        }
        notes
    }

    /// Returns the directories of a named experiment that were read.
    fn directories_of(&self, named: &NamedPaths) -> Vec<usize> {
        let index = |path: &PathBuf| {
            let mut sources = self.sources.iter();
            sources.position(|source| source.canonical_path == *path)
        };
        named.paths.iter().filter_map(index).collect()
    }

    fn has_benchmarks(&self, directory: usize) -> bool {
        !self
            .runs_in(self.merged_into(directory))
            .all(Run::is_stress)
    }

    pub(crate) fn has_only_other_systems(&self, directory: usize) -> bool {
        // The null system runs Telegraft's server.
        let is_own = |run: &Run| {
            run.config().system.as_str() == self.subject.name()
                || is_null_system(run.config()) && self.subject == Subject::Telegraft
        };
        self.runs_in(directory).next().is_some() && !self.runs_in(directory).any(is_own)
    }

    fn named_experiments(&self) -> Vec<Experiment> {
        let mut experiments: Vec<Experiment> = Vec::new();
        let mut earlier: Vec<usize> = Vec::new();
        for same_name in grouped_by(&self.named, |named| named.name.clone()) {
            let mut directories = distinct(
                same_name
                    .iter()
                    .flat_map(|named| self.directories_of(named)),
            );
            directories.retain(|at| self.has_benchmarks(*at));
            if directories.is_empty() {
                continue;
            }
            let first_new = directories.iter().find(|at| !earlier.contains(at));
            let previous = experiments.last().map_or(0, |previous| previous.position);
            let mut sources = self.sources.iter();
            let after =
                sources.find(|source| Some(&source.canonical_path) == same_name[0].after.as_ref());
            let position = match first_new {
                Some(at) => self.sources[*at].position,
                None => previous.max(after.map_or(0, |source| source.position)),
            };
            let has_new_directory = first_new.is_some();
            earlier.extend(&directories);
            experiments.push(Experiment {
                name: Some(same_name[0].name.clone()),
                directories,
                position,
                has_new_directory,
            });
        }
        experiments
    }
}
