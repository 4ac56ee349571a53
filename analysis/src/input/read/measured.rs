//! Reads the large files: the per-second rows of all runs, and the histograms of whole runs.
//!
//! Each file is read once, and several in parallel. Only one decoded histogram per CPU is in memory at
//! a time, because [`Latencies`] leave out the empty buckets.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::time::Duration;

use rayon::prelude::*;
use telegraft_formats::results::{
    ClusterRow, HlogInterval, IntervalRow, Latencies, Problem, ResultDir, Row, RunRow,
    SERVICE_SUFFIX,
};

use super::{Directory, MAX_WITHOUT_ROW, SkippedRows, check_file, exists, read_optional_hlog};
use crate::input::cluster::{ClusterSummary, RunRows};
use crate::input::counter::Successes;
use crate::input::failed_requests::FailedRequests;
use crate::input::op::{ALL, Op};
use crate::input::phases::Completions;
use crate::input::quarters::RunQuarters;
use crate::input::run::Run;
use crate::input::timeline::Timeline;
use crate::lists::distinct;

/// The largest log of whole-run histograms that is read, in bytes. It is a hundred times the size
/// of this program's logs.
const MAX_HLOG_BYTES: u64 = 64 << 20;

/// The histograms of many runs in one log, which `scripts/commit-run` writes. Its tags are
/// `RUN/TAG`.
const PACKED_LOG: &str = "latency/totals.hlog";

/// Reads the large files into the runs of `directory`. Only the `drawn` runs keep their per-second
/// values. Returns the completions of the runs with faults, by their index.
pub(super) fn read(
    directory: &mut Directory,
    drawn: &BTreeSet<usize>,
) -> BTreeMap<usize, Completions> {
    let packed = std::mem::take(&mut directory.packed);
    let Some(dir) = &directory.dir else {
        return BTreeMap::new();
    };
    let intervals = || {
        let mut reader = SecondsReader::new(directory, drawn, IntervalRow::FILE);
        let problems = stream::<IntervalRow>(dir, |line, row| reader.add_interval_row(line, &row));
        reader.finish(problems)
    };
    let cluster = || {
        let mut reader = SecondsReader::new(directory, drawn, ClusterRow::FILE);
        if !exists(dir.path(), ClusterRow::FILE) {
            return reader.finish(Vec::new());
        }
        let problems = stream::<ClusterRow>(dir, |line, row| reader.add_cluster_row(line, row));
        reader.finish(problems)
    };
    let decode = || -> Vec<RunHistograms> {
        let read = |(index, run): (usize, &Run)| {
            let id = &run.config().run_id;
            let is_first = directory.run_index_by_id.get(id) == Some(&index);
            RunHistograms::read(dir, run, packed.runs.get(id).filter(|_| is_first))
        };
        directory.runs.par_iter().enumerate().map(read).collect()
    };
    let ((intervals, cluster), decoded) = rayon::join(|| rayon::join(intervals, cluster), decode);
    directory.problems.extend(packed.problems);
    let mut completions = BTreeMap::new();
    for content in [intervals, cluster] {
        directory.problems.extend(content.problems);
        for (id, first_mention) in content.runs_without_row {
            directory
                .runs_without_row
                .entry(id)
                .or_insert(first_mention);
        }
        for (index, seconds) in content.intervals {
            let run = &mut directory.runs[index];
            run.successes = seconds.successes;
            run.failed_requests = seconds.failed_requests;
            run.quarters = seconds.quarters;
            run.timeline = seconds.timeline;
            completions.insert(index, seconds.completions);
        }
        for (index, summary) in content.clusters {
            let run = &mut directory.runs[index];
            run.cluster = Some(summary.cluster);
            if drawn.contains(&index) {
                run.timeline.get_or_insert_default().replicas = summary.seconds;
            }
        }
    }
    for (run, decoded) in directory.runs.iter_mut().zip(decoded) {
        run.latencies = decoded.latencies;
        run.start = decoded.start;
        // The row for all operations is the last one. Without it, other rows may be missing too.
        if run.row(ALL).is_none() {
            let known = std::mem::take(&mut run.missing_ops);
            run.missing_ops = distinct(known.into_iter().chain(decoded.missing_ops));
        }
        directory.problems.extend(decoded.problems);
    }
    completions
}

fn stream<T: Row>(dir: &ResultDir, each: impl FnMut(u64, T)) -> Vec<Problem> {
    dir.for_each(each)
        .unwrap_or_else(|error| vec![error.into()])
}

/// Reads the rows of `intervals.csv` or `cluster.csv`, in which all rows of a run are together.
struct SecondsReader<'a> {
    directory: &'a Directory,
    drawn: &'a BTreeSet<usize>,
    skipped: SkippedRows,
    /// The name of the current run.
    id: String,
    /// The index of the current run; none if its rows are left out.
    run: Option<usize>,
    /// The runs whose rows were read before.
    visited_runs: HashSet<usize>,
    /// The seconds and operations of the current run. An operation is the index of its row.
    seen_seconds: HashSet<(u32, usize)>,
    /// The current run's rows of `cluster.csv`.
    rows: RunRows,
    /// The current run's operations that have no row in `runs.csv`.
    unknown_ops: BTreeSet<Op>,
    content: FileContent,
}

/// The result of reading a file.
#[derive(Default)]
struct FileContent {
    /// By the index of the run.
    clusters: BTreeMap<usize, ClusterSummary>,
    /// By the index of the run.
    intervals: BTreeMap<usize, RunIntervals>,
    /// Runs without a row in `runs.csv`, each with its first line.
    runs_without_row: BTreeMap<String, String>,
    problems: Vec<Problem>,
}

/// What is kept of a run's rows of `intervals.csv`.
#[derive(Default)]
struct RunIntervals {
    successes: Successes,
    failed_requests: FailedRequests,
    quarters: Option<RunQuarters>,
    completions: Completions,
    timeline: Option<Timeline>,
}

impl<'a> SecondsReader<'a> {
    fn new(directory: &'a Directory, drawn: &'a BTreeSet<usize>, file: &'static str) -> Self {
        SecondsReader {
            directory,
            drawn,
            skipped: SkippedRows::new(file),
            id: String::new(),
            run: None,
            visited_runs: HashSet::new(),
            seen_seconds: HashSet::new(),
            rows: RunRows::default(),
            unknown_ops: BTreeSet::new(),
            content: FileContent::default(),
        }
    }

    /// Returns the index of a row's run; none if the row is left out.
    fn enter_run(&mut self, line: u64, id: &str) -> Option<usize> {
        if id != self.id {
            self.end_run();
            self.id.clear();
            self.id.push_str(id);
            self.run = self.directory.run_index_by_id.get(id).copied();
            match self.run {
                None if self.content.runs_without_row.len() < MAX_WITHOUT_ROW => {
                    let first_mention = || format!("{}:{line}", self.skipped.file);
                    let runs_without_row = &mut self.content.runs_without_row;
                    runs_without_row
                        .entry(id.to_owned())
                        .or_insert_with(first_mention);
                }
                None => {}
                Some(run) if self.visited_runs.contains(&run) => {
                    self.run = None;
                    self.skipped.add(line, || {
                        format!("the rows of {id} are not contiguous: the later ones are skipped")
                    });
                }
                Some(run) => {
                    self.visited_runs.insert(run);
                }
            }
        }
        self.run
    }

    fn add_interval_row(&mut self, line: u64, row: &IntervalRow) {
        let Some(index) = self.enter_run(line, &row.run_id) else {
            return;
        };
        let rows = &self.directory.runs[index].rows;
        let Some(op) = rows.iter().position(|known| known.op == row.op) else {
            if self.unknown_ops.len() < MAX_WITHOUT_ROW && !self.unknown_ops.contains(&row.op) {
                self.unknown_ops.insert(row.op.clone());
                self.skipped.add(line, || {
                    let IntervalRow { op, run_id: id, .. } = row;
                    format!("{} has no row of {op} for {id}: skipped", RunRow::FILE)
                });
            }
            return;
        };
        let is_new = self.seen_seconds.insert((row.second, op));
        if !is_new {
            return self.skipped.add(line, || {
                format!(
                    "second {} of {} of {} is duplicated: the first is used",
                    row.second, row.op, row.run_id
                )
            });
        }
        let kept = self.content.intervals.entry(index).or_default();
        kept.successes.add(row);
        kept.failed_requests.add_cell(&row.failures);
        if let Some(quarters) = RunQuarters::from_row(row, rows[op].duration_s) {
            kept.quarters = Some(kept.quarters.unwrap_or_default().merged(quarters));
        }
        if self.directory.runs[index].gap_after_faults_ms().is_some() {
            kept.completions.add(row);
        }
        if self.drawn.contains(&index) {
            kept.timeline.get_or_insert_default().add(row);
        }
    }

    fn add_cluster_row(&mut self, line: u64, row: ClusterRow) {
        if let Some(index) = self.enter_run(line, &row.run_id) {
            self.rows
                .add(line, row, self.directory.runs[index].config());
        }
    }

    /// Ends the current run after its last row.
    fn end_run(&mut self) {
        self.seen_seconds.clear();
        self.unknown_ops.clear();
        let Some(index) = self.run.take() else { return };
        if self.rows.is_empty() {
            return;
        }
        let mut finished = self.rows.finish(self.directory.runs[index].config());
        for duplicate in finished.duplicates.drain(..) {
            self.skipped.add(duplicate.line, || {
                format!(
                    "second {} of replica {} of {} is duplicated: the first is used",
                    duplicate.second, duplicate.replica, self.id
                )
            });
        }
        if !self.drawn.contains(&index) {
            finished.seconds.clear();
        }
        self.content.clusters.insert(index, finished);
    }

    fn finish(mut self, problems: Vec<Problem>) -> FileContent {
        self.end_run();
        let intervals = self.content.intervals.values_mut();
        for timeline in intervals.filter_map(|kept| kept.timeline.as_mut()) {
            timeline.sort();
        }
        self.content.problems = problems;
        self.content.problems.append(&mut self.skipped.finish());
        self.content
    }
}

/// The content of [`PACKED_LOG`]. It is empty without that file.
#[derive(Clone, Debug, Default)]
pub(super) struct PackedLog {
    /// By the name of the run.
    runs: HashMap<String, RunHistograms>,
    problems: Vec<Problem>,
}

impl PackedLog {
    pub(super) fn read(dir: &ResultDir) -> PackedLog {
        let mut runs: HashMap<String, RunHistograms> = HashMap::new();
        let keep = |interval: HlogInterval| {
            if let Some((id, tag)) = interval.tag.split_once('/') {
                let run = runs.entry(id.to_owned()).or_default();
                run.start = Some(interval.start);
                run.add(tag, &interval);
            }
        };
        let problems = read_optional_hlog(dir, PACKED_LOG, MAX_HLOG_BYTES, keep);
        PackedLog { runs, problems }
    }
}

/// The histograms of a whole run.
#[derive(Clone, Debug, Default)]
struct RunHistograms {
    start: Option<Duration>,
    /// By tag.
    latencies: BTreeMap<String, Latencies>,
    /// Operations that have latencies but no row.
    missing_ops: BTreeSet<Op>,
    problems: Vec<Problem>,
}

impl RunHistograms {
    fn add(&mut self, tag: &str, interval: &HlogInterval) {
        let latencies = self.latencies.entry(tag.to_owned()).or_default();
        latencies.merge(&Latencies::of(&interval.histogram));
    }

    /// Reads a run's own log. Only a run without one gets its `packed` histograms.
    fn read(dir: &ResultDir, run: &Run, packed: Option<&RunHistograms>) -> RunHistograms {
        let run_id = &run.config().run_id;
        let file = format!("latency/{run_id}.total.hlog");
        if let Some(packed) = packed
            && !exists(dir.path(), &file)
        {
            let mut decoded = packed.clone();
            decoded.drop_inconsistent(PACKED_LOG, run);
            for problem in &mut decoded.problems {
                problem.reason = format!("for {run_id}, {}", problem.reason).into();
            }
            return decoded;
        }
        let mut decoded = RunHistograms::default();
        let keep = |interval: HlogInterval| decoded.add(&interval.tag, &interval);
        let log = check_file(dir.path(), &file, MAX_HLOG_BYTES)
            .and_then(|()| Ok(dir.for_each_total_hlog(run_id, keep)?));
        let log = match log {
            Ok(log) => log,
            Err(problem) => {
                return RunHistograms {
                    problems: vec![problem],
                    ..RunHistograms::default()
                };
            }
        };
        decoded.problems = log.problems;
        decoded.start = log.start;
        decoded.drop_inconsistent(&file, run);
        decoded
    }

    /// Removes histograms whose count differs from the run's rows, because their percentiles would
    /// be wrong.
    fn drop_inconsistent(&mut self, file: &str, run: &Run) {
        let mut add_problem = |reason: String| {
            self.problems.push(Problem::of_file(file, reason));
        };
        let missing_ops = &mut self.missing_ops;
        self.latencies.retain(|tag, _| {
            let op = Op::from(tag.trim_suffix(SERVICE_SUFFIX));
            let known = op == *ALL || run.row(&op).is_some();
            if !known {
                add_problem(format!("{} has no row of {op}: skipped", RunRow::FILE));
                missing_ops.insert(op);
            }
            known
        });
        let mut ops: Vec<&Op> = run.rows.iter().map(|row| &row.op).collect();
        if run.row(ALL).is_none() {
            ops.push(ALL);
        }
        for op in ops {
            let ok = match run.row(op) {
                Some(row) => row.ok,
                None => run.total(|row| row.ok),
            };
            let service = format!("{op}{SERVICE_SUFFIX}");
            for tag in [op.as_str(), &service] {
                let count = self.latencies.get(tag).map(Latencies::count);
                // There may be no histogram for all operations, and none for service times.
                let is_required =
                    ok > 0 && tag == op.as_str() && run.operations().any(|row| row.op == *op);
                let is_consistent = match count {
                    Some(count) => count == ok,
                    None => !is_required,
                };
                if is_consistent {
                    continue;
                }
                add_problem(format!(
                    "it has {} latencies of {tag}, but {ok} successes according to {}: skipped",
                    count.unwrap_or(0),
                    RunRow::FILE
                ));
                self.latencies.remove(tag);
                if tag == op.as_str() {
                    self.latencies.remove(&service);
                }
            }
        }
    }
}
