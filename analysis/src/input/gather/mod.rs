//! Reads result directories, and gathers any of them into one [`Data`].
//!
//! | file | contents |
//! |---|---|
//! | `machine_and_build.rs` | which directories have an equal machine and build |
//! | `shards.rs`, `slo.rs` | merging shards, and checking SLOs |
//! | `definition.rs`, `fault_schedule.rs` | the settings that come from `suite.toml`: `variant` and `fault` |
//! | `precedence.rs` | which of two measurements of a user's program counts |

pub(crate) mod definition;
pub(crate) mod fault_schedule;
pub(crate) mod machine_and_build;
pub(crate) mod precedence;
pub(crate) mod shards;
pub(crate) mod slo;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::iter::zip;
use std::path::{Path, PathBuf};

use rayon::prelude::*;
use telegraft_formats::home;
use telegraft_formats::results::{Problem, Reason, Row as _, RunRow};
use telegraft_formats::suite::inline_workloads;

use crate::AnalysisError;
use crate::input::arguments::NamedPaths;
use crate::input::data::{Data, Source};
use crate::input::locate;
use crate::input::read::{self, Directory, completeness, drawn_runs, privacy};
use crate::input::run::load_shape::LoadShape;
use crate::input::run::{Run, busy_disk, hosts};
use crate::lists::distinct;

/// Returns the indexes of the runs that keep their per-second values.
type ChooseDrawn = fn(&[&Run]) -> HashSet<usize>;

/// Result directories, each read once and apart from the others.
#[derive(Clone)]
pub(crate) struct Directories {
    /// In the order of the command line.
    all: Vec<Directory>,
    /// The paths that are ignored.
    skipped: Vec<Problem>,
    choose_drawn: ChooseDrawn,
}

impl Directories {
    /// Reads the result directories at `paths`. A path can also be a directory of result
    /// directories, or a file of runs.
    ///
    /// # Errors
    /// A path does not exist, or there are no results in it.
    pub(crate) fn read(paths: &[PathBuf]) -> Result<Directories, AnalysisError> {
        Directories::read_keeping_seconds(paths, drawn_runs::choose)
    }

    fn read_keeping_seconds(
        paths: &[PathBuf],
        choose_drawn: ChooseDrawn,
    ) -> Result<Directories, AnalysisError> {
        let located = locate_all(paths)?;
        let paths = &located.directories;
        let read = paths
            .par_iter()
            .map(|path| read_directory(path, choose_drawn));
        let read: Vec<_> = read.collect();
        let mut all = Vec::new();
        for ((path, spelled), directory) in zip(paths, in_commands(paths)).zip(read) {
            let mut directory = directory?;
            directory.source.path_in_commands = spelled;
            directory.source.position = all.len();
            directory.source.is_nested = located.nested.contains(path);
            all.push(directory);
        }
        Ok(Directories {
            all,
            skipped: located.problems,
            choose_drawn,
        })
    }

    /// Replaces the names of hosts by numbers.
    pub(crate) fn with_numbered_hosts(mut self) -> Directories {
        privacy::number_hosts(&mut self.all);
        self
    }

    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    /// Returns the directories at these [`Source::position`]s, as if no other had been read.
    pub(crate) fn select(&self, positions: impl Iterator<Item = usize>) -> Directories {
        let all: Vec<Directory> = positions.map(|at| self.all[at].clone()).collect();
        let is_whole = all.len() == self.all.len();
        Directories {
            all,
            skipped: if is_whole {
                self.skipped.clone()
            } else {
                Vec::new()
            },
            choose_drawn: self.choose_drawn,
        }
    }

    pub(crate) fn gather(mut self) -> Data {
        precedence::sort(&mut self.all);
        let mut data = Data {
            problems: self.skipped,
            ..Data::default()
        };
        number(&mut self.all);
        mark_missing_rows(&mut self.all);
        let has_several = self.all.len() > 1;
        let names = names(&self.all);
        for (directory, name) in self.all.into_iter().zip(names) {
            data.add(directory, name, has_several);
        }
        if has_several {
            limit_timelines(&mut data.runs, self.choose_drawn);
        }
        shards::merge(&mut data);
        fault_schedule::assign(&mut data);
        definition::assign_variants(&mut data);
        data.name_runs();
        data.choose_subject();
        data
    }
}

/// Spells directories for the commands in a report. A report stays true when its results are moved, so
/// the commands run in the only directory, or in the nearest one that contains them all.
fn in_commands(paths: &[PathBuf]) -> Vec<String> {
    if paths.len() == 1 {
        return vec![".".to_owned()];
    }
    // A directory that is a symbolic link keeps its own name.
    let resolve = |path: &PathBuf| match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) => locate::canonical(&Path::new(".").join(parent)).join(name),
        _ => locate::canonical(path),
    };
    let paths: Vec<PathBuf> = paths.iter().map(resolve).collect();
    let contains_all = |parent: &&Path| paths.iter().all(|path| path.starts_with(parent));
    let is_in_home = |path: &Path| home::shown(path).starts_with('~');
    let spell = |path: &PathBuf| {
        let parent = path.ancestors().find(contains_all).unwrap_or(path);
        // A command hides the home directory only in an absolute path.
        if is_in_home(path) && !is_in_home(parent) {
            return path.display().to_string();
        }
        let relative = path.strip_prefix(parent).expect("it is an ancestor");
        format!("./{}", relative.display())
    };
    paths.iter().map(spell).collect()
}

fn read_directory(path: &Path, choose_drawn: ChooseDrawn) -> Result<Directory, AnalysisError> {
    let mut directory = Directory::open(path)?;
    let suite = directory.loaded_suite();
    let workloads = inline_workloads(&path.join("suite.toml").to_string_lossy());
    let source = Source {
        path: path.to_owned(),
        canonical_path: locate::canonical(path),
        planned_trials: directory.planned_trials(suite.as_ref()),
        workloads: workloads.unwrap_or_default(),
        systems: directory.systems(),
        runs: directory.runs.len(),
        ..std::mem::take(&mut directory.source)
    };
    for run in &mut directory.runs {
        describe(run, &source);
    }
    busy_disk::assign(&mut directory.runs);
    mark_missing_rows(std::slice::from_mut(&mut directory));
    let drawn = choose_drawn(&directory.runs.iter().collect::<Vec<_>>());
    directory.read_large_files(&drawn.into_iter().collect(), &source.workloads);
    directory.source = source;
    privacy::remove_paths_and_logins(&mut directory);
    Ok(directory)
}

/// Adds to a run what only its directory knows.
fn describe(run: &mut Run, source: &Source) {
    let resumed_on = source
        .later_testbeds
        .iter()
        .rfind(|testbed| testbed.runs.contains(&run.config().run_id));
    let testbed = resumed_on.or(source.testbed.as_ref());
    run.write_path = testbed.and_then(|testbed| hosts::write_path(testbed, run.config()));
    run.is_probe = source.is_search();
    let mut probes = source.probes.iter();
    run.met_slo = probes.any(|probe| probe.meets && probe.nth == run.config().trial as usize);
    let mut workloads = source.workloads.iter();
    if let Some(workload) = workloads.find(|known| known.name == run.config().workload) {
        run.load_shape = LoadShape::new(workload, run.config());
        run.error_limit = Some(workload.error_limit());
    }
    run.forget_unmeasured_hosts();
}

/// Chooses again among the timelines of all directories, so that their number stays bounded.
fn limit_timelines(runs: &mut [Run], choose_drawn: ChooseDrawn) {
    let with_timeline: Vec<&mut Run> = runs
        .iter_mut()
        .filter(|run| run.timeline.is_some())
        .collect();
    let drawn = choose_drawn(&with_timeline.iter().map(|run| &**run).collect::<Vec<_>>());
    for (at, run) in with_timeline.into_iter().enumerate() {
        if !drawn.contains(&at) {
            run.timeline = None;
        }
    }
}

impl Data {
    /// See [`Directories::read`].
    pub(crate) fn read(paths: &[PathBuf]) -> Result<Data, AnalysisError> {
        Ok(Directories::read(paths)?.gather())
    }

    /// Like [`Data::read`], but every run keeps its per-second values.
    pub(crate) fn read_with_seconds(paths: &[PathBuf]) -> Result<Data, AnalysisError> {
        let choose_all = |runs: &[&Run]| (0..runs.len()).collect();
        Ok(Directories::read_keeping_seconds(paths, choose_all)?.gather())
    }

    /// Records the experiments that the user has named. Their paths are among those that were read.
    pub(crate) fn with_names(mut self, named: &[NamedPaths]) -> Data {
        let directories = |path: &PathBuf| {
            let found = locate::results(path).into_iter();
            found
                .flat_map(|found| found.directories)
                .map(|path| locate::canonical(&path))
        };
        for NamedPaths { name, paths, after } in named {
            let paths: Vec<PathBuf> = paths.iter().flat_map(directories).collect();
            // `results/* network=results/delay` names a directory twice on purpose.
            self.problems.retain(|problem| {
                let path = home::resolve(Path::new(&problem.file), Path::new(""));
                problem.reason != Reason::from(locate::GIVEN_TWICE)
                    || !path.is_ok_and(|path| paths.contains(&locate::canonical(&path)))
            });
            self.named.push(NamedPaths {
                name: name.clone(),
                paths,
                after: after.iter().flat_map(directories).last(),
            });
        }
        self
    }

    fn add(&mut self, mut directory: Directory, name: String, has_several: bool) {
        directory.source.name = name;
        self.add_problems(&mut directory, has_several);
        self.sources.push(directory.source);
        self.lost_runs += directory.lost_runs.len();
        self.failed_audits.append(&mut directory.failed_audits);
        self.situations.append(&mut directory.situations);
        self.runs.append(&mut directory.runs);
        self.stress.append(&mut directory.stress);
    }

    /// Takes the problems of a directory, and gives their files the names that readers see.
    fn add_problems(&mut self, directory: &mut Directory, has_several: bool) {
        let Source { name, path, .. } = &directory.source;
        let is_file = path.is_file();
        if let Some(problem) = directory.unreadable.take() {
            let file_path = if is_file {
                path.clone()
            } else {
                path.join(&problem.file)
            };
            let file = home::shown(&file_path);
            self.unreadable.get_or_insert(Problem { file, ..problem });
        }
        let mut problems = std::mem::take(&mut directory.problems);
        problems.extend(directory.runs.iter().filter_map(completeness::problem));
        for mut problem in read::truncate_problems(problems) {
            let is_setup_change = directory.changed_setup_files.contains(&problem.file);
            if is_file && problem.file == RunRow::FILE {
                problem.file.clone_from(name);
            } else if has_several {
                problem.file = format!("{name}/{}", problem.file);
            }
            if is_setup_change {
                self.changed_setup_files.push(problem.file.clone());
            }
            self.problems.push(problem);
        }
    }

    /// Adds the directory to the names of runs that several directories have.
    fn name_runs(&mut self) {
        let mut name_counts: HashMap<String, usize> = HashMap::new();
        for run in &self.runs {
            *name_counts.entry(run.name.clone()).or_default() += 1;
        }
        for run in &mut self.runs {
            if name_counts.get(&run.name).is_some_and(|count| *count > 1) {
                run.name = format!("{}/{}", self.sources[run.source].name, run.name);
            }
        }
        for index in 0..self.stress.len() {
            let stress = &self.stress[index];
            self.stress[index].name = match self.run_of(stress) {
                Some(run) => run.name.clone(),
                None if self.sources.len() == 1 => stress.run_id.clone(),
                None => format!("{}/{}", self.sources[stress.source].name, stress.run_id),
            };
        }
    }
}

/// The result directories at some paths.
#[derive(Default)]
struct Located {
    /// Each directory once.
    directories: Vec<PathBuf>,
    /// Those that were found below a path.
    nested: Vec<PathBuf>,
    /// What is ignored.
    problems: Vec<Problem>,
}

fn locate_all(paths: &[PathBuf]) -> Result<Located, AnalysisError> {
    let mut located = Located::default();
    let mut known: BTreeSet<PathBuf> = BTreeSet::new();
    for path in paths {
        let found = locate::results(path)?;
        located.problems.extend(found.skipped);
        for directory in found.directories {
            let is_new = known.insert(locate::canonical(&directory));
            if !is_new {
                let problem = Problem::of_file(home::shown(&directory), locate::GIVEN_TWICE);
                located.problems.push(problem);
                continue;
            }
            if found.are_nested {
                located.nested.push(directory.clone());
            }
            located.directories.push(directory);
        }
    }
    Ok(located)
}

/// Tells the results the index of their directory, and of the first one with the same machine and build.
fn number(directories: &mut [Directory]) {
    for index in 0..directories.len() {
        let source = &directories[index].source;
        let has_same_setup = |other: &Directory| {
            let other = &other.source;
            machine_and_build::same(other.environment.as_ref(), source.environment.as_ref())
                && machine_and_build::same_hosts(other.testbed.as_ref(), source.testbed.as_ref())
        };
        let machine_and_build = directories[..index].iter().position(has_same_setup);
        let directory = &mut directories[index];
        for stress in &mut directory.stress {
            stress.source = index;
        }
        for situation in &mut directory.situations {
            situation.source = index;
        }
        for run in &mut directory.runs {
            run.source = index;
            run.machine_and_build = machine_and_build.unwrap_or(index);
        }
    }
}

/// Notes in each run which of its rows are missing.
fn mark_missing_rows(opened: &mut [Directory]) {
    let all_runs: Vec<&Run> = opened
        .iter()
        .flat_map(|directory| &directory.runs)
        .collect();
    let missing_ops = completeness::find_missing_rows(&all_runs);
    let runs = opened.iter_mut().flat_map(|directory| &mut directory.runs);
    for (run, missing_ops) in runs.zip(missing_ops) {
        // The histograms may have shown others.
        let known = missing_ops.into_iter().chain(run.missing_ops.clone());
        run.missing_ops = distinct(known);
    }
}

/// Returns the last part of each path, or all whole paths if two last parts are equal.
fn names(directories: &[Directory]) -> Vec<String> {
    let paths = || directories.iter().map(|directory| &directory.source.path);
    let last_component = |path: &PathBuf| {
        let name = path.file_name().unwrap_or(path.as_os_str());
        name.to_string_lossy().into_owned()
    };
    let unique: BTreeSet<String> = paths().map(last_component).collect();
    if unique.len() == directories.len() {
        return paths().map(last_component).collect();
    }
    paths().map(|path| home::shown(path)).collect()
}
