//! Reads one result directory, and notes everything that cannot be read.
//!
//! The small files come first. They determine what is kept of the large ones.
//!
//! | file | contents |
//! |---|---|
//! | `measured.rs`, `faults.rs`, `verdicts.rs`, `situations.rs` | the files beside `runs.csv` |
//! | `audit_row.rs` | what can still be read of a damaged row |
//! | `completeness.rs`, `drawn_runs.rs` | missing rows, and the runs that are plotted over time |
//! | `privacy.rs` | removing paths, logins and host names |

pub(crate) mod audit_row;
pub(super) mod completeness;
pub(crate) mod drawn_runs;
mod faults;
mod measured;
pub(super) mod privacy;
mod situations;
mod verdicts;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs;
use std::path::Path;

use telegraft_formats::home;
use telegraft_formats::results::{
    ElectionRow, EventRow, FailureRow, GeneratorRow, Hlog, HlogInterval, PositionRow, Problem,
    ReadConsistency, RefusalRow, ResultDir, ResultsError, Row, RunLine, RunRow, Shard, StageRow,
    for_each_row, searches,
};
use telegraft_formats::suite;
use telegraft_formats::suite::{JobOptions, Overrides, Suite};
use telegraft_formats::workload::Workload;

use crate::input::audit_row::{AuditRow, is_violation};
use crate::input::data::suite_history::MissingRuns;
use crate::input::data::{Recording, Source};
use crate::input::locate::{exists, has_only_situations};
use crate::input::machine_and_build::{Resume, same, same_hosts, setup_changes};
use crate::input::run::Run;
use crate::input::situations::Situation;
use crate::input::stress::Stress;

const RECORDINGS: &str = "recordings.json";

/// The largest `suite.toml` and `environment.json` that are read, in bytes.
const MAX_TEXT_BYTES: u64 = 4 << 20;

/// The most problems that one reader lists for a file, or for one kind of small files.
const MAX_PROBLEMS: usize = 20;

/// The most problems that are listed for a file with several readers.
const MAX_PROBLEMS_PER_FILE: usize = 5 * MAX_PROBLEMS;

/// The most runs without a row that are listed.
const MAX_WITHOUT_ROW: usize = 1_000;

/// The content of a result directory, or of a file of runs alone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Directory {
    /// The directory, if it should have the files that accompany runs.
    dir: Option<ResultDir>,
    /// What the small files say about the whole directory.
    pub(crate) source: Source,
    /// The runs, in the file's order.
    pub(crate) runs: Vec<Run>,
    /// The runs of `telegraft stress`.
    pub(crate) stress: Vec<Stress>,
    /// The results of `stress --situations`.
    pub(crate) situations: Vec<Situation>,
    /// The rows whose audits found a violation, including damaged rows.
    pub(crate) failed_audits: Vec<AuditRow>,
    /// The names of the runs that some file has, but of which no row can be read.
    pub(crate) lost_runs: BTreeSet<String>,
    /// What was left out.
    pub(crate) problems: Vec<Problem>,
    /// The files in `problems` that are intact, but record a resume on another machine or build.
    pub(crate) changed_setup_files: Vec<String>,
    /// Why a `runs.csv` that is not empty has no readable run.
    pub(crate) unreadable: Option<Problem>,
    /// It is read beside the small files, because one thread decodes it all.
    packed: measured::PackedLog,
    /// The index of the first run with each name. Files other than `runs.csv` have only the name.
    run_index_by_id: HashMap<String, usize>,
    /// Runs that other files name but `runs.csv` lacks, each with its first line there.
    runs_without_row: BTreeMap<String, String>,
}

impl Directory {
    /// Reads the small files at `path`, which is a result directory or a file of runs.
    pub(crate) fn open(path: &Path) -> Result<Directory, ResultsError> {
        let mut directory = Directory::default();
        if path.is_file() {
            directory.read_runs(path);
        } else if !has_only_situations(path) {
            let dir = ResultDir::open(path)?;
            let small_files = || directory.read_small_files(&dir);
            directory.packed = rayon::join(small_files, || measured::PackedLog::read(&dir)).1;
            directory.dir = Some(dir);
        }
        directory.stress = verdicts::read(&mut directory, path);
        directory.situations = situations::read(path, &mut directory.problems);
        Ok(directory)
    }

    fn read_small_files(&mut self, dir: &ResultDir) {
        self.source.suite = self.read_small_file(dir, "suite.toml", ResultDir::read_suite);
        let options = self.source.suite.as_deref().and_then(JobOptions::stored_in);
        self.source.options = options.unwrap_or_default();
        self.source.environment =
            self.read_small_file(dir, "environment.json", ResultDir::read_environment);
        self.source.testbed = self
            .read_small_file(dir, "hosts.json", ResultDir::read_testbed)
            .flatten();
        if exists(dir.path(), RECORDINGS) {
            let recordings = self.read_small_file(dir, RECORDINGS, |dir| dir.read_json(RECORDINGS));
            self.source.recordings = recordings.unwrap_or_default();
            // Spell each path as the workloads do.
            for Recording { file, .. } in &mut self.source.recordings {
                *file = home::resolve(file, dir.path()).unwrap_or_default();
            }
        }
        if let Err(error) = self.read_resumes(dir) {
            self.problems.push(error.into());
        }
        self.read_runs(&dir.path().join(RunRow::FILE));
        self.read_failures(dir);
        self.source.missing_runs = self.read_missing_runs(dir);
        self.source.probes = self.rows(dir).into_iter().map(|(_, row)| row).collect();
        self.source.finished_probes = searches::finished_probes(dir.path());
        self.add_to_runs(dir, |row: &StageRow| &row.run_id, |run| &mut run.stages);
        self.add_to_runs(dir, |row: &RefusalRow| &row.run_id, |run| &mut run.refusals);
        self.add_to_runs(dir, |row: &EventRow| &row.run_id, |run| &mut run.events);
        self.add_to_runs(
            dir,
            |row: &PositionRow| &row.run_id,
            |run| &mut run.positions,
        );
        for run in &mut self.runs {
            // A spreadsheet may have sorted the files by another column.
            run.events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
            run.positions.sort_by_key(|position| position.at_ms);
            self.problems.extend(run.drop_incomplete_positions());
            run.drop_first_sight_of_leader();
            run.add_polled_leaders();
            run.refine_new_leader_time();
        }
        self.add_to_runs(
            dir,
            |row: &ElectionRow| &row.run_id,
            |run| &mut run.elections,
        );
        self.add_to_runs(
            dir,
            |row: &GeneratorRow| &row.run_id,
            |run| &mut run.generators,
        );
    }

    fn read_failures(&mut self, dir: &ResultDir) {
        for (_, row) in self.rows::<FailureRow>(dir) {
            if let Some(violation) = AuditRow::from_failure(&row) {
                self.failed_audits.push(violation);
            }
            if self.run_index_by_id.contains_key(&row.run_id) {
                self.source.repeated.push(row);
            } else {
                self.source.failed.push(row);
            }
        }
    }

    fn read_missing_runs(&mut self, dir: &ResultDir) -> Option<MissingRuns> {
        let file = ResultDir::UNFINISHED_RUNS;
        if !exists(dir.path(), file) {
            return None;
        }
        let unfinished = self.read_small_file(dir, file, ResultDir::read_unfinished_runs)?;
        let failed: Vec<&str> = self.source.failed.iter().map(|row| &*row.run_id).collect();
        MissingRuns::find(&unfinished, &self.runs, &failed)
    }

    /// Loads `suite.toml`. A report can do without it, so a file that cannot be loaded is not a
    /// problem.
    pub(crate) fn loaded_suite(&self) -> Option<Suite> {
        let path = self.dir.as_ref()?.path().join("suite.toml");
        let is_resolved = self.source.suite.as_ref()?.contains("\n[workload.");
        if !is_resolved {
            return None;
        }
        let path = path.to_str()?;
        Some(suite::open(path, &Overrides::default()).ok()?.suite)
    }

    /// Returns the most trials that `suite.toml` plans for a configuration. If the suite cannot be
    /// loaded, returns the lowest `trials` value in the file's text.
    pub(crate) fn planned_trials(&self, suite: Option<&Suite>) -> Option<u32> {
        if let Some(Ok(configurations)) = suite.map(Suite::resolve) {
            return configurations.iter().map(|config| config.trials).max();
        }
        let lines = self.source.suite.iter().flat_map(|text| text.lines());
        lines
            .filter_map(|line| line.strip_prefix("trials = ")?.parse().ok())
            .min()
    }

    /// Returns the names of the systems in `suite.toml`. A suite with a system file loads only
    /// together with that file, so this reads only the key `systems`.
    pub(crate) fn systems(&self) -> Vec<String> {
        #[derive(serde::Deserialize)]
        struct SuiteSystems {
            systems: Vec<String>,
        }

        let text = self.source.suite.as_deref().unwrap_or_default();
        toml::from_str::<SuiteSystems>(text).map_or_default(|suite| suite.systems)
    }

    /// Lists the runs that a resumed suite measured on other machines or with another build.
    fn read_resumes(&mut self, dir: &ResultDir) -> Result<(), ResultsError> {
        let environment = self.source.environment.as_ref();
        let resumes = dir.read_later_environments()?.into_iter();
        let resumes = resumes.map(|resumed| Resume {
            has_same_setup: same(environment, Some(&resumed.environment)),
            pending_runs: resumed.runs,
        });
        let setup = "another machine or another build";
        let changes = setup_changes("environment", setup, resumes.collect());
        self.add_setup_changes(changes);
        self.source.later_testbeds = dir.read_later("hosts")?;
        let testbed = self.source.testbed.as_ref();
        let resumes = self.source.later_testbeds.iter();
        let resumes = resumes.map(|resumed| Resume {
            has_same_setup: same_hosts(testbed, Some(resumed)),
            pending_runs: resumed.runs.clone(),
        });
        let setup = "hosts with different hardware, RTTs or builds";
        let changes = setup_changes("hosts", setup, resumes.collect());
        self.add_setup_changes(changes);
        Ok(())
    }

    fn add_setup_changes(&mut self, changes: Vec<Problem>) {
        for change in changes {
            self.changed_setup_files.push(change.file.clone());
            self.problems.push(change);
        }
    }

    fn read_small_file<T>(
        &mut self,
        dir: &ResultDir,
        file: &str,
        read: impl Fn(&ResultDir) -> Result<T, ResultsError>,
    ) -> Option<T> {
        let result = check_file(dir.path(), file, MAX_TEXT_BYTES)
            .and_then(|()| read(dir).map_err(Problem::from));
        result.map_err(|problem| self.problems.push(problem)).ok()
    }

    /// Returns the good rows of a file, with their lines. Early versions did not write the file, so
    /// it may be missing. A file that a spreadsheet has damaged has no good rows.
    fn rows<T: Row>(&mut self, dir: &ResultDir) -> Vec<(u64, T)> {
        let mut rows = Vec::new();
        if !exists(dir.path(), T::FILE) {
            return rows;
        }
        match dir.for_each(|line, row| rows.push((line, row))) {
            Ok(problems) => {
                // The undamaged rows would be a biased sample. For example, an election without a
                // winner has no number that a spreadsheet could damage.
                if problems.iter().any(Problem::is_spreadsheet_damage) {
                    rows.clear();
                }
                self.problems.extend(problems);
            }
            Err(error) => self.problems.push(error.into()),
        }
        rows
    }

    fn read_runs(&mut self, file: &Path) {
        let mut run_indexes: HashMap<(String, Shard), usize> = HashMap::new();
        let mut suites: Vec<String> = Vec::new();
        let mut skipped = SkippedRows::new(RunRow::FILE);
        let mut row_count = 0_u64;
        let runs = &mut self.runs;
        let result = for_each_row(file, |line, mut row: RunLine| {
            row_count += 1;
            // Older results have the consistency that the reads asked for.
            if row.has_only_local_reads() {
                row.consistency = ReadConsistency::Local.into();
            }
            // Any suite may end with a stress run.
            let is_new_suite = !row.is_stress() && !suites.contains(&row.suite);
            if is_new_suite && suites.len() < MAX_PROBLEMS {
                if let Some(first) = suites.first() {
                    skipped.add(line, || {
                        format!(
                            "its suite is {:?}, but the first run's is {first:?}: the file mixes several suites",
                            row.suite
                        )
                    });
                }
                suites.push(row.suite.clone());
            }
            let key = (row.run_id.clone(), row.shard.clone());
            let index = *run_indexes.entry(key).or_insert(runs.len());
            match runs.get_mut(index) {
                None => runs.push(Run::new(vec![row])),
                Some(run) if run.row(&row.op).is_some() => skipped.add(line, || {
                    let (id, op) = (&row.run_id, &row.op);
                    format!("{id} has a duplicate row for {op}: the first is used")
                }),
                Some(run) if run.config().config_hash != row.config_hash => skipped.add(line, || {
                    let id = &row.run_id;
                    format!(
                        "{id} already has rows of another configuration: the earlier rows are used"
                    )
                }),
                Some(run) => run.rows.push(row),
            }
        });
        match result {
            Ok(problems) => {
                if row_count == 0 {
                    self.unreadable = problems.first().cloned();
                }
                if row_count == 0 && problems.is_empty() {
                    self.problems
                        .push(Problem::of_file(RunRow::FILE, "it has no rows"));
                }
                self.problems.extend(problems);
            }
            Err(error) => {
                let problem = Problem::from(error);
                if fs::symlink_metadata(file).is_ok() {
                    self.unreadable = Some(problem.clone());
                }
                self.problems.push(problem);
            }
        }
        self.problems.append(&mut skipped.finish());
        for (at, run) in self.runs.iter().enumerate() {
            let id = run.config().run_id.clone();
            self.run_index_by_id.entry(id).or_insert(at);
        }
        if self.problems.is_empty() && self.runs.iter().all(Run::audit_ok_or_skipped) {
            return;
        }
        // A damaged row may still name its run and a violation. Errors are ignored, because the
        // first pass has listed them.
        let _ = for_each_row(file, |_, row: AuditRow| {
            if !self.run_index_by_id.contains_key(&row.run_id) {
                self.lost_runs.insert(row.run_id.clone());
            }
            if is_violation(&row.audit) {
                self.failed_audits.push(row);
            }
        });
    }

    /// Reads the file of `T`, and adds each row to the `list` of its run. Notes the runs that
    /// `runs.csv` lacks.
    fn add_to_runs<T: Row>(
        &mut self,
        dir: &ResultDir,
        run_id: fn(&T) -> &str,
        list: fn(&mut Run) -> &mut Vec<T>,
    ) {
        for (line, row) in self.rows::<T>(dir) {
            if let Some(at) = self.run_index_by_id.get(run_id(&row)) {
                list(&mut self.runs[*at]).push(row);
            } else if self.runs_without_row.len() < MAX_WITHOUT_ROW {
                let first_mention = self.runs_without_row.entry(run_id(&row).to_owned());
                first_mention.or_insert_with(|| format!("{}:{line}", T::FILE));
            }
        }
    }

    /// Reads the large files. Only the `drawn` runs keep their per-second values.
    pub(crate) fn read_large_files(&mut self, drawn: &BTreeSet<usize>, workloads: &[Workload]) {
        let completions = measured::read(self, drawn);
        faults::read(self, workloads, completions);
        self.report_runs_without_row();
    }

    /// Lists the runs that were interrupted: other files have rows of them, but `runs.csv` has
    /// none.
    fn report_runs_without_row(&mut self) {
        for (run_id, first_mention) in std::mem::take(&mut self.runs_without_row) {
            if self.stress.iter().any(|stress| stress.run_id == run_id) {
                // Its verdict is listed as a problem already.
                continue;
            }
            let reason =
                format!("{run_id} was started ({first_mention}) but has no complete row: skipped");
            self.problems.push(Problem::of_file(RunRow::FILE, reason));
            self.lost_runs.insert(run_id);
        }
    }
}

/// Checks that a file is a regular file of at most `max_bytes`, because reading a pipe could block
/// forever. A missing file passes, and its reader reports it.
fn check_file(directory: &Path, file: &str, max_bytes: u64) -> Result<(), Problem> {
    let reason = match fs::metadata(directory.join(file)) {
        Ok(metadata) if !metadata.is_file() => "it is not a regular file".to_owned(),
        Ok(metadata) if metadata.len() > max_bytes => {
            format!("it is larger than {} MiB", max_bytes >> 20)
        }
        _ => return Ok(()),
    };
    Err(Problem::of_file(file, reason))
}

/// Reads a histogram log of at most `max_bytes`, if it exists. Returns what is wrong with it.
fn read_optional_hlog(
    dir: &ResultDir,
    file: &str,
    max_bytes: u64,
    each: impl FnMut(HlogInterval),
) -> Vec<Problem> {
    if !exists(dir.path(), file) {
        return Vec::new();
    }
    let log = check_file(dir.path(), file, max_bytes)
        .and_then(|()| Ok(Hlog::for_each(&dir.path().join(file), each)?));
    let mut problems = log.map_or_else(|problem| vec![problem], |log| log.problems);
    for problem in &mut problems {
        file.clone_into(&mut problem.file);
    }
    problems
}

/// The rows of a file that were skipped. Only the first ones are listed.
#[derive(Debug)]
struct SkippedRows {
    file: &'static str,
    listed: Vec<Problem>,
    unlisted: u64,
}

impl SkippedRows {
    fn new(file: &'static str) -> SkippedRows {
        SkippedRows {
            file,
            listed: Vec::new(),
            unlisted: 0,
        }
    }

    fn add(&mut self, line: u64, reason: impl FnOnce() -> String) {
        if self.listed.len() >= MAX_PROBLEMS {
            self.unlisted += 1;
            return;
        }
        self.listed.push(Problem {
            file: self.file.to_owned(),
            line: Some(line),
            reason: reason().into(),
        });
    }

    fn finish(mut self) -> Vec<Problem> {
        if self.unlisted > 0 {
            let reason = format!("{} more lines like these", self.unlisted);
            self.listed.push(Problem::of_file(self.file, reason));
        }
        self.listed
    }
}

/// The problems that [`truncate_problems`] counts together.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ProblemGroup {
    file: String,
    /// Each run has its own histogram log, so the logs are grouped by reason. `None` for other
    /// files.
    reason: Option<String>,
}

impl ProblemGroup {
    fn containing(problem: &Problem) -> ProblemGroup {
        if problem.file.starts_with("latency/") {
            ProblemGroup {
                file: "latency".to_owned(),
                reason: Some(problem.reason.to_string()),
            }
        } else {
            ProblemGroup {
                file: problem.file.clone(),
                reason: None,
            }
        }
    }

    fn max_listed(&self) -> usize {
        match self.reason {
            Some(_) => MAX_PROBLEMS,
            None => MAX_PROBLEMS_PER_FILE,
        }
    }
}

/// Shortens a list of problems. Of many problems in one file, or of equal problems in many
/// histogram logs, only the first ones and the number of the others remain.
pub(crate) fn truncate_problems(problems: Vec<Problem>) -> Vec<Problem> {
    let mut counts: BTreeMap<ProblemGroup, usize> = BTreeMap::new();
    let mut kept = Vec::new();
    for problem in problems {
        let group = ProblemGroup::containing(&problem);
        let limit = group.max_listed();
        let count = counts.entry(group).or_default();
        *count += 1;
        if *count <= limit {
            kept.push(problem);
        }
    }
    for (group, count) in counts {
        let more = count.saturating_sub(group.max_listed());
        if more == 0 {
            continue;
        }
        let reason = match group.reason {
            None => format!("{more} more like these"),
            Some(reason) => format!("{more} more of its files: {reason}"),
        };
        kept.push(Problem::of_file(group.file, reason));
    }
    kept
}
