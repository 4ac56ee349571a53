//! Divides the result directories into experiments: those that the user has named, and guessed ones.
//! The order of the directories decides only the order of the result.

use std::path::PathBuf;

use super::guess::guess;
use super::systems::Systems;
use crate::input::arguments::NamedPaths;
use crate::input::data::Data;
use crate::input::run::Run;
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

/// Returns the experiments, in the order of the command line. A directory with benchmarks that is in
/// none of them is compared with one.
pub(super) fn experiments(systems: &Systems<'_>) -> Vec<Experiment> {
    let data = systems.data;
    let mut experiments = data.named_experiments();
    let is_named = |at: &usize| {
        let mut named = experiments.iter();
        named.any(|experiment| experiment.directories.contains(at))
    };
    let unnamed = (0..data.sources.len()).filter(|at| !is_named(at) && data.has_benchmarks(*at));
    let mut by_subject = grouped_by(unnamed, |at| systems.subject(&[*at]).name());
    by_subject.sort_by_key(|directories| systems.rank(systems.subject(directories)));
    for mut directories in by_subject {
        let subject = systems.subject(&directories);
        let has_partner = |at: usize| {
            let mut partners = experiments.iter().map(|one| &one.directories);
            partners.any(|partner| {
                systems.subject(partner) != subject && systems.shared(&[at], partner) > 0
            })
        };
        if subject.is_peer() {
            directories.retain(|at| !has_partner(*at));
        }
        for directories in guess(data, &directories) {
            experiments.push(Experiment {
                name: None,
                position: data.first_position(&directories),
                has_new_directory: true,
                directories,
            });
        }
    }
    if let Some(comparison) = single_comparison(systems, &experiments) {
        return vec![comparison.clone()];
    }
    experiments.sort_by_key(|experiment| (experiment.position, !experiment.has_new_directory));
    experiments
}

/// Returns an experiment if all others only repeat it with other systems. One report then compares them.
fn single_comparison<'e>(
    systems: &Systems<'_>,
    experiments: &'e [Experiment],
) -> Option<&'e Experiment> {
    let subject = |experiment: &Experiment| systems.subject(&experiment.directories);
    let all = || experiments.iter().enumerate();
    // A rank would let a later stress run decide.
    let directories = experiments.iter().flat_map(|one| &one.directories);
    let main = systems.subject(&directories.copied().collect::<Vec<_>>());
    let (first_index, first) = all().find(|(_, one)| subject(one) == main)?;
    let mut others = all().filter(|(at, _)| *at != first_index);
    let repeats = |other: &Experiment| {
        other.name.is_none()
            && subject(other) != subject(first)
            && systems.have_same_configurations(&first.directories, &other.directories)
    };
    others.all(|(_, other)| repeats(other)).then_some(first)
}

/// Returns the directories that have only stress runs and situations, for each system. They are no experiment.
pub(super) fn consistency_tests(systems: &Systems<'_>) -> Vec<Vec<usize>> {
    let data = systems.data;
    let tests = (0..data.sources.len()).filter(|at| !data.has_benchmarks(*at));
    grouped_by(tests, |at| systems.subject(&[*at]).name())
}

impl Data {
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

    pub(super) fn has_benchmarks(&self, directory: usize) -> bool {
        !self
            .runs_in(self.merged_into(directory))
            .all(Run::is_stress)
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
