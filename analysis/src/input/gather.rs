//! Reads several result directories into one [`Data`].

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

use telegraft_formats::results::{Problem, Row as _, RunRow};
use telegraft_formats::suite::inline_workloads;

use crate::AnalysisError;
use crate::input::data::{Data, Source};
use crate::input::load_shape::LoadShape;
use crate::input::read::{self, Directory};
use crate::input::run::Run;
use crate::input::{
    busy_disk, completeness, definition, drawn_runs, fault_schedule, hosts, locate,
    machine_and_build, shards,
};

impl Data {
    /// Reads the result directories at `paths`. A path can also be a directory of result
    /// directories, or a file of runs.
    ///
    /// # Errors
    /// A path does not exist, or there are no results in it.
    pub(crate) fn read(paths: &[PathBuf]) -> Result<Data, AnalysisError> {
        Data::read_keeping_seconds(paths, drawn_runs::choose)
    }

    /// Like [`Data::read`], but every run keeps its per-second values.
    pub(crate) fn read_with_seconds(paths: &[PathBuf]) -> Result<Data, AnalysisError> {
        Data::read_keeping_seconds(paths, |runs| (0..runs.len()).collect())
    }

    fn read_keeping_seconds(
        paths: &[PathBuf],
        choose_drawn: fn(&[&Run]) -> HashSet<usize>,
    ) -> Result<Data, AnalysisError> {
        let Located {
            directories,
            nested,
            problems,
        } = locate_all(paths)?;
        let mut data = Data {
            problems,
            ..Data::default()
        };
        let mut opened = Vec::new();
        for (path, name) in directories.iter().zip(names(&directories)) {
            opened.push(data.open(path, name)?);
        }
        for source in &mut data.sources {
            source.is_nested = nested.contains(&source.path);
        }
        mark_missing_rows(&mut opened);
        let all_runs: Vec<&Run> = opened
            .iter()
            .flat_map(|directory| &directory.runs)
            .collect();
        let drawn = choose_drawn(&all_runs);
        for (index, mut directory) in opened.into_iter().enumerate() {
            let offset = data.runs.len();
            let drawn_here =
                (0..directory.runs.len()).filter(|run| drawn.contains(&(offset + run)));
            directory.read_large_files(&drawn_here.collect(), &data.sources[index].workloads);
            let incomplete = directory.runs.iter().filter_map(completeness::problem);
            directory.problems.extend(incomplete);
            let mut problems = read::truncate_problems(directory.problems);
            let name = &data.sources[index].name;
            let is_file = directories[index].is_file();
            for problem in &mut problems {
                let is_setup_change = directory.changed_setup_files.contains(&problem.file);
                if is_file && problem.file == RunRow::FILE {
                    problem.file.clone_from(name);
                } else if directories.len() > 1 {
                    problem.file = format!("{name}/{}", problem.file);
                }
                if is_setup_change {
                    data.changed_setup_files.push(problem.file.clone());
                }
            }
            data.lost_runs += directory.lost_runs.len();
            data.failed_audits.append(&mut directory.failed_audits);
            data.situations.append(&mut directory.situations);
            data.problems.append(&mut problems);
            data.runs.append(&mut directory.runs);
            data.stress.append(&mut directory.stress);
        }
        shards::merge(&mut data);
        fault_schedule::assign(&mut data);
        definition::assign_variants(&mut data);
        data.name_runs();
        data.choose_subject();
        Ok(data)
    }

    /// Reads the small files of a directory, and adds it to the sources.
    fn open(&mut self, path: &Path, name: String) -> Result<Directory, AnalysisError> {
        let mut directory = Directory::open(path)?;
        if let Some(problem) = directory.unreadable.take() {
            let file_path = if path.is_dir() {
                path.join(&problem.file)
            } else {
                path.to_owned()
            };
            let file = file_path.display().to_string();
            self.unreadable.get_or_insert(Problem { file, ..problem });
        }
        let suite = directory.loaded_suite();
        let workloads = inline_workloads(&path.join("suite.toml").to_string_lossy());
        let source = Source {
            name,
            path: path.to_owned(),
            planned_trials: directory.planned_trials(suite.as_ref()),
            workloads: workloads.unwrap_or_default(),
            systems: directory.systems(),
            runs: directory.runs.len(),
            ..std::mem::take(&mut directory.source)
        };
        let has_same_setup = |other: &Source| {
            machine_and_build::same(other.environment.as_ref(), source.environment.as_ref())
                && machine_and_build::same_hosts(other.testbed.as_ref(), source.testbed.as_ref())
        };
        let index = self.sources.len();
        let machine_and_build = self
            .sources
            .iter()
            .position(has_same_setup)
            .unwrap_or(index);
        for stress in &mut directory.stress {
            stress.source = index;
        }
        for situation in &mut directory.situations {
            situation.source = index;
        }
        for run in &mut directory.runs {
            let resumed_on = source
                .later_testbeds
                .iter()
                .rfind(|testbed| testbed.runs.contains(&run.config().run_id));
            let testbed = resumed_on.or(source.testbed.as_ref());
            run.write_path = testbed.and_then(|testbed| hosts::write_path(testbed, run.config()));
            run.is_probe = source.is_search();
            let mut probes = source.probes.iter();
            run.met_slo =
                probes.any(|probe| probe.meets && probe.nth == run.config().trial as usize);
            let mut workloads = source.workloads.iter();
            if let Some(workload) = workloads.find(|known| known.name == run.config().workload) {
                run.load_shape = LoadShape::new(workload, run.config());
                run.error_limit = Some(workload.error_limit());
            }
            run.forget_unmeasured_hosts();
            run.source = index;
            run.machine_and_build = machine_and_build;
        }
        busy_disk::assign(&mut directory.runs);
        self.sources.push(source);
        Ok(directory)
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
                let problem = Problem::of_file(directory.display(), locate::GIVEN_TWICE);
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

/// Notes in each run which of its rows are missing.
fn mark_missing_rows(opened: &mut [Directory]) {
    let all_runs: Vec<&Run> = opened
        .iter()
        .flat_map(|directory| &directory.runs)
        .collect();
    let missing_ops = completeness::find_missing_rows(&all_runs);
    let runs = opened.iter_mut().flat_map(|directory| &mut directory.runs);
    for (run, missing_ops) in runs.zip(missing_ops) {
        run.missing_ops = missing_ops;
    }
}

/// Returns the last part of each path, or all whole paths if two last parts are equal.
fn names(directories: &[PathBuf]) -> Vec<String> {
    let last_component = |path: &Path| {
        let name = path.file_name().unwrap_or(path.as_os_str());
        name.to_string_lossy().into_owned()
    };
    let unique: BTreeSet<String> = directories
        .iter()
        .map(|path| last_component(path))
        .collect();
    if unique.len() == directories.len() {
        return directories
            .iter()
            .map(|path| last_component(path))
            .collect();
    }
    directories
        .iter()
        .map(|path| path.display().to_string())
        .collect()
}
