//! A suite that ended early says so, and so does one whose program changed.

use std::fs;

use telegraft_formats::results::{FailureKind, FailureRow, ResultDir};
use telegraft_test_support::{ensure_column, set_cells};
use tempfile::TempDir;

use super::draft;
use crate::fixtures::{Variant, steady_sweep};

fn three_trials() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let variant: Variant = Box::new(|_| {});
    steady_sweep(dir.path(), 3, &[variant]);
    dir
}

fn warnings(dir: &TempDir) -> String {
    draft(dir.path()).summary().warnings.join(" ")
}

fn plan_trials(dir: &TempDir, trials: u32) {
    let ids = (1..=trials).map(|trial| format!("variant-0-t{trial}\n"));
    fs::write(dir.path().join("bench.unfinished"), ids.collect::<String>()).unwrap();
}

#[test]
fn a_killed_suite_counts_its_missing_runs() {
    let dir = three_trials();
    plan_trials(&dir, 8);
    let expected = "The suite did not finish: the results lack 5 of 8 runs. \
                    Finish it with telegraft bench --resume DIR.";
    assert!(warnings(&dir).contains(expected), "{}", warnings(&dir));
    draft(dir.path()).write(dir.path()).unwrap();
    let report = fs::read_to_string(dir.path().join("report.md")).unwrap();
    assert!(report.contains("the results lack 5 of 8 runs"), "{report}");
}

#[test]
fn an_unknown_plan_a_late_kill_or_a_failed_run_is_no_early_end() {
    let dir = three_trials();
    assert!(!warnings(&dir).contains("--resume"));
    plan_trials(&dir, 3);
    assert!(!warnings(&dir).contains("--resume"));
    plan_trials(&dir, 4);
    let failure = FailureRow::new("variant-0-t4", "telegraft", FailureKind::Error, "a crash");
    let results = ResultDir::open(dir.path()).unwrap();
    results.append_if_any(&[failure]).unwrap();
    assert!(!warnings(&dir).contains("--resume"), "{}", warnings(&dir));
}

#[test]
fn a_changed_program_is_named_with_its_first_run() {
    let dir = three_trials();
    let path = dir.path().join("runs.csv");
    ensure_column(&path, "program_hash");
    set_cells(&path, "program_hash", "4000000007", |line, _| line > 1);
    assert!(!warnings(&dir).contains("changed"));
    set_cells(&path, "program_hash", "4000000008", |line, row| {
        line > 1 && !row.iter().any(|cell| cell.ends_with("-t1"))
    });
    let expected = "changed before run variant-0-t2, so the results mix 2 builds.";
    assert!(warnings(&dir).contains(expected), "{}", warnings(&dir));
}
