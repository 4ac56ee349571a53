//! Result directories with missing, malformed or large files. The report names each problem with
//! file, line and reason, and covers the rest.

#![allow(
    clippy::unwrap_used,
    reason = "tests may stop at the first surprise, their helpers too"
)]

#[path = "files/csv.rs"]
mod csv;
#[path = "files/directories.rs"]
mod directories;
#[path = "files/histograms.rs"]
mod histograms;
mod large;
#[path = "files/mutated.rs"]
mod mutated;
#[path = "files/nothing_vanishes.rs"]
mod nothing_vanishes;
#[path = "files/scale.rs"]
mod scale;

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::AnalysisError;
use telegraft_analysis::report::{self, Report};
use telegraft_formats::results::{
    ClusterRow, EventKind, EventRow, LatencyUs, ProbeRow, ResultDir, SCHEMA_VERSION, StageRow,
};
use telegraft_test_support::copy_results;

fn default_draft(paths: &[PathBuf]) -> Result<report::Draft, AnalysisError> {
    report::draft(&report::Arguments::unnamed(paths), &[])
}

/// A run of the committed directory.
const RUN: &str = "telegraft-3-write-heavy-t1";

/// The path of a committed directory.
fn committed(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/data")
        .join(name)
}

/// Copies a committed directory, and adds the optional CSV files that it lacks.
fn copy(name: &str) -> tempfile::TempDir {
    let copy = tempfile::tempdir().unwrap();
    copy_into(name, copy.path());
    copy
}

fn copy_into(name: &str, to: &Path) {
    copy_results(&committed(name), to);
    let dir = ResultDir::open(to).unwrap();
    if name != "open" && !to.join("cluster.csv").exists() {
        dir.append_cluster(&[cluster_row(0, 1, "leader"), cluster_row(0, 2, "follower")])
            .unwrap();
    }
    if name != "open" && !to.join("stages.csv").exists() {
        dir.append_stages(&[stage()]).unwrap();
        dir.append_events(&[event()]).unwrap();
    }
    if !to.join("find-max.csv").exists() {
        dir.append_probe(&probe()).unwrap();
    }
}

fn cluster_row(second: u32, replica: u64, role: &str) -> ClusterRow {
    ClusterRow {
        schema_version: SCHEMA_VERSION,
        run_id: RUN.to_owned(),
        second,
        replica,
        role: role.into(),
        term: Some(2),
        commit_index: Some(100),
        applied_index: Some(100),
        last_index: Some(100),
        lag_entries: Some(0),
        cpu_cores: Some(0.4),
        anon_bytes: Some(1 << 24),
        log_bytes_per_s: Some(1e6),
        fdatasyncs_per_s: Some(100.0),
        queue_p50_us: Some(10),
        queue_p99_us: Some(20),
        log_write_p50_us: Some(100),
        log_write_p99_us: Some(200),
        commit_p50_us: None,
        commit_p99_us: None,
        apply_p50_us: None,
        apply_p99_us: None,
        ..ClusterRow::default()
    }
}

fn stage() -> StageRow {
    StageRow {
        schema_version: SCHEMA_VERSION,
        run_id: RUN.to_owned(),
        replica: 1,
        stage: "queue".to_owned(),
        count: 100,
        mean_us: Some(12.5),
        p50_us: Some(10),
        p90_us: Some(15),
        p99_us: Some(20),
    }
}

fn event() -> EventRow {
    EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: RUN.to_owned(),
        at_s: 4.5,
        event: EventKind::Kill.into(),
        replica: 1,
        detail: "leader".to_owned(),
    }
}

fn probe() -> ProbeRow {
    ProbeRow {
        schema_version: SCHEMA_VERSION,
        nth: 1,
        rate_per_s: 1_000.0,
        achieved_per_s: 999.0,
        p50_us: LatencyUs::Known(400),
        p99_us: LatencyUs::Known(2_000),
        p999_us: LatencyUs::BeyondTimeout,
        meets: true,
        valid: true,
        why: String::new(),
    }
}

/// Returns the report. It must be written unless no run could be read.
fn report(dir: &Path) -> Report {
    let draft = crate::default_draft(&[dir.to_owned()]).unwrap();
    if let Err(error) = draft.write(dir) {
        assert!(error.to_string().contains("runs.csv"), "{error}");
        assert!(!dir.join("report.md").exists(), "{error}");
    }
    draft.report().clone()
}

/// Returns the row that begins with `start` in a table that a report has written. The report itself
/// shows only some rows.
fn table_row(dir: &Path, table: &str, start: &str) -> String {
    let text = fs::read_to_string(dir.join(format!("tables/{table}.md"))).unwrap();
    let row = text.lines().find(|line| line.starts_with(start));
    row.unwrap_or_else(|| panic!("no {start} in {text}"))
        .to_owned()
}

/// Returns the warnings of a report that begin with a file name.
fn file_warnings(report: &Report) -> Vec<String> {
    let lines = report.terminal.lines();
    let warnings = lines.filter_map(|line| line.strip_prefix("- ⚠ "));
    let names_file = |line: &&str| {
        let file = line.split(':').next();
        line.contains(':') && file.is_some_and(|file| !file.contains(' '))
    };
    warnings.filter(names_file).map(str::to_owned).collect()
}

fn edit(path: &Path, change: impl Fn(String) -> String) {
    let text = fs::read_to_string(path).unwrap();
    fs::write(path, change(text)).unwrap();
}
