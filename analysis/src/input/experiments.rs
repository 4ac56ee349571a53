//! Divides the result directories into experiments. The order of the directories decides only the
//! order of the result.
//!
//! The user may name experiments. Two other directories *match* if they have the same workloads and
//! kind of load, and differ in at most one setting that not both sweep. The warm-up and the duration
//! are no settings here. Directories are one experiment if a chain of matches connects them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use telegraft_formats::home;
use telegraft_formats::results::{Reason, SettingValue};
use telegraft_formats::settings::Setting;

use crate::input::arguments::NamedPaths;
use crate::input::data::Data;
use crate::input::definition::{Definition, Field};
use crate::input::locate::{self, GIVEN_TWICE, canonical};
use crate::input::run::Run;
use crate::input::system::{Subject, is_null_system};
use crate::lists::{distinct, grouped_by};

/// The built-in suites that the paper's questions were written for.
pub(crate) const EXAM_SUITES: [&str; 2] = ["exam", "full"];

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
    /// Records the experiments that the user has named. Their paths are among those that were read.
    pub(crate) fn with_names(mut self, named: &[NamedPaths]) -> Data {
        let directories = |path: &PathBuf| {
            let found = locate::results(path).into_iter();
            found
                .flat_map(|found| found.directories)
                .map(|path| canonical(&path))
        };
        for NamedPaths { name, paths, after } in named {
            let paths: Vec<PathBuf> = paths.iter().flat_map(directories).collect();
            // `results/* network=results/delay` names a directory twice on purpose.
            self.problems.retain(|problem| {
                let path = home::resolve(Path::new(&problem.file), Path::new(""));
                problem.reason != Reason::from(GIVEN_TWICE)
                    || !path.is_ok_and(|path| paths.contains(&canonical(&path)))
            });
            self.named.push(NamedPaths {
                name: name.clone(),
                paths,
                after: after.iter().flat_map(directories).last(),
            });
        }
        self
    }

    /// Returns the experiments, in the order of the command line. ⚠ A directory with only other
    /// systems is in none unless the user named it, so that its results never read as the subject's.
    pub(crate) fn experiments(&self) -> Vec<Experiment> {
        let mut experiments = self.named_experiments();
        let is_named = |at: &usize| {
            let mut named = experiments.iter();
            named.any(|experiment| experiment.directories.contains(at))
        };
        let unnamed: Vec<Directory<'_>> = (0..self.sources.len())
            .filter(|at| !is_named(at) && self.has_benchmarks(*at))
            .filter(|at| !self.has_only_other_systems(self.merged_into(*at)))
            .map(|at| Directory::new(self, at))
            .collect();
        for chain in guess(self, &unnamed) {
            let directories: Vec<usize> = chain.iter().map(|directory| directory.index).collect();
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

    /// Whether one of these built-in suites wrote a directory.
    pub(crate) fn has_suite(&self, directory: usize, suites: &[&str]) -> bool {
        let first = self.runs_in(directory).next();
        let suite = first.and_then(|run| self.built_in_suite_of(run));
        suite.is_some_and(|suite| suites.contains(&suite))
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

/// What the guess knows of a directory.
struct Directory<'d> {
    index: usize,
    /// See [`Data::merged_into`].
    merged_into: usize,
    benchmarks: Vec<&'d Run>,
    loads: BTreeSet<Load<'d>>,
    /// The values of each setting but the variant. A ceiling is no value of the system.
    values: Vec<(Setting, Vec<SettingValue>)>,
}

/// The workload, the arrival model, and whether the run is a probe of a search.
type Load<'d> = (&'d str, &'d str, bool);

fn load(run: &Run) -> Load<'_> {
    let row = run.config();
    (&row.workload, row.arrival.as_str(), run.is_probe)
}

impl<'d> Directory<'d> {
    fn new(data: &'d Data, index: usize) -> Self {
        let merged_into = data.merged_into(index);
        let runs = data.runs_in(merged_into);
        let benchmarks: Vec<&Run> = runs.filter(|run| !run.is_stress()).collect();
        let rows = benchmarks.iter().map(|run| run.config());
        let clusters: Vec<_> = rows.filter(|row| !is_null_system(row)).collect();
        let settings = Setting::ALL.into_iter();
        let values = settings
            .filter(|setting| *setting != Setting::Variant)
            .map(|setting| {
                (
                    setting,
                    distinct(clusters.iter().filter_map(|row| setting.of(row))),
                )
            })
            .collect();
        // An interrupted probe has no row in `find-max.csv`, but it is part of the search too.
        let is_search = data.sources[merged_into].is_search();
        let loads = benchmarks.iter().map(|run| load(run));
        let loads = loads.map(|(workload, arrival, _)| (workload, arrival, is_search));
        Directory {
            index,
            merged_into,
            loads: loads.collect(),
            benchmarks,
            values,
        }
    }

    fn is_sweep(&self) -> bool {
        self.values.iter().any(|(_, values)| values.len() > 1)
    }

    fn sweeps_what_is_fixed_in(&self, other: &Self) -> bool {
        let mut settings = self.values.iter().zip(&other.values);
        settings.any(|((_, own), (_, others))| own.len() > 1 && others.len() == 1)
    }

    fn matches(&self, other: &Self, data: &Data) -> bool {
        if self.merged_into == other.merged_into {
            return true;
        }
        if self.loads != other.loads {
            return false;
        }
        // `find-max` writes a directory for each configuration, and may vary several settings.
        let search = data.sources[self.index].search_directory();
        if search.is_some() && search == data.sources[other.index].search_directory() {
            return true;
        }
        let mut differing = self.differing_settings(other);
        if data.sources[self.merged_into].is_search() {
            // The rates of the probes are a result of the search, and no choice of the user.
            differing.retain(|setting| *setting != Setting::Rate);
        }
        if differing.len() > 1 {
            return false;
        }
        let fields = self.differing_fields(other, data);
        // The duration decides how much an outage weighs.
        if differing.contains(&Setting::Fault) && fields.contains(&Field::Duration) {
            return false;
        }
        differing.is_empty() || fields.iter().all(Field::is_trial_length)
    }

    /// Returns the settings that have different values, unless both directories sweep them.
    fn differing_settings(&self, other: &Self) -> Vec<Setting> {
        let settings = self.values.iter().zip(&other.values);
        settings
            .filter(|((_, own), (_, others))| own.len().min(others.len()) == 1 && own != others)
            .map(|((setting, _), _)| *setting)
            .collect()
    }

    /// Returns what no setting describes, and differs between the definitions of the same load.
    fn differing_fields(&self, other: &Self, data: &Data) -> BTreeSet<Field> {
        let mut fields = BTreeSet::new();
        for same_load in grouped_by(&self.benchmarks, |run| load(run)) {
            let run = same_load[0];
            if let Some(other) = other
                .benchmarks
                .iter()
                .find(|other| load(other) == load(run))
            {
                let [one, other] = [run, other].map(|run| Definition::new(data, run));
                fields.extend(one.differences(&other).into_iter().cloned());
            }
        }
        fields
    }
}

fn guess<'c, 'd>(data: &Data, directories: &'c [Directory<'d>]) -> Vec<Vec<&'c Directory<'d>>> {
    let mut experiments = Vec::new();
    for chain in chains(directories.iter().collect(), data) {
        if has_crossing_sweeps(&chain) {
            // A baseline run is a point of every sweep, and would make one experiment of them all.
            let (sweeps, singles) = chain
                .into_iter()
                .partition(|directory| directory.is_sweep());
            experiments.extend(chains(sweeps, data));
            experiments.extend(chains(singles, data));
        } else {
            experiments.push(chain);
        }
    }
    experiments
}

/// Whether two directories each sweep a setting that the other keeps fixed.
fn has_crossing_sweeps(chain: &[&Directory<'_>]) -> bool {
    chain.iter().any(|one| {
        let mut others = chain.iter();
        others.any(|other| one.sweeps_what_is_fixed_in(other) && other.sweeps_what_is_fixed_in(one))
    })
}

/// Returns the connected components of the graph of matches, each sorted by index.
fn chains<'c, 'd>(directories: Vec<&'c Directory<'d>>, data: &Data) -> Vec<Vec<&'c Directory<'d>>> {
    let mut chains: Vec<Vec<&Directory<'_>>> = Vec::new();
    for directory in directories {
        let is_connected = |chain: &mut Vec<&Directory<'d>>| {
            chain.iter().any(|other| directory.matches(other, data))
        };
        let mut joined: Vec<_> = chains.extract_if(.., is_connected).flatten().collect();
        joined.push(directory);
        joined.sort_by_key(|directory| directory.index);
        chains.push(joined);
    }
    chains
}
