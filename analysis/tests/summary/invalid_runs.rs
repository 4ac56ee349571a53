//! Which invalid runs the results include, and how they are marked.

use std::fs;

use serde_json::Value;
use telegraft_analysis::report::query::PlotLayout;
use telegraft_formats::results::{AuditResult, RunRow};
use telegraft_test_support::{ensure_column, set_cells};
use tempfile::TempDir;

use super::{assert_order, draft, printed};
use crate::fixtures::{Variant, steady_sweep};
use crate::query::{query, svg, table};

/// Writes the trials of one open loop. Each has about 1,000 operations, which all take 1 ms unless
/// `change` says otherwise.
fn open_loop(trials: u32, change: impl Fn(&mut RunRow) + 'static) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let variant: Variant = Box::new(move |row| {
        row.arrival = "open".into();
        row.target_rate_per_s = Some(2_500.0);
        row.schedule_lag_p99_us = Some(200);
        change(row);
    });
    steady_sweep(dir.path(), trials, &[variant]);
    dir
}

/// Returns the only row of `telegraft table`.
fn table_row(dir: &TempDir) -> Value {
    table(&query(dir.path()), "", "", "throughput p50").remove(0)
}

/// Trials 1 and 2 take 2 ms and are late. Trial 3 takes 200 ms and is valid.
fn fast_late_trials(lag_us: u64) -> TempDir {
    open_loop(3, move |row| {
        if row.trial < 3 {
            row.response_mean_us = Some(2_000.0);
            row.verdict = "invalid:schedule-missed".into();
            row.schedule_lag_p99_us = Some(lag_us);
        } else {
            row.response_mean_us = Some(200_000.0);
        }
    })
}

fn p50_ms(dir: &TempDir) -> f64 {
    table_row(dir)["p50_ms"].as_f64().unwrap().round()
}

#[test]
fn late_trials_are_included_up_to_a_lag_of_100_ms() {
    assert_eq!(p50_ms(&fast_late_trials(100_000)), 2.0);
    assert_eq!(p50_ms(&fast_late_trials(100_001)), 200.0);
}

#[test]
fn late_trials_get_a_mark_and_one_warning_and_stay_invalid() {
    let dir = fast_late_trials(12_300);
    let draft = draft(dir.path());
    let warnings = &draft.summary().warnings;
    let on_lag = |text: &&String| text.contains("lag") || text.contains("invalid");
    let warnings: Vec<_> = warnings.iter().filter(on_lag).collect();
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert_order(warnings[0], &["2 of 3 runs", "12.3 ms"]);
    assert_order(
        &printed(&draft),
        &["write-heavy", "⚠ includes invalid runs (schedule lag)"],
    );
    assert!(table_row(&dir).to_string().contains("schedule lag"));

    let layout = PlotLayout {
        x: "rate".to_owned(),
        y: vec!["p50".to_owned()],
        ..PlotLayout::default()
    };
    assert!(svg(&query(dir.path()), &layout).contains("† includes invalid runs (schedule lag)"));

    let json: Value = serde_json::from_str(&draft.json().unwrap()).unwrap();
    assert_eq!(json["configurations"][0]["valid_runs"], 1);
    draft.write(dir.path()).unwrap();
    let listed = fs::read_to_string(dir.path().join("tables/not-counted.csv")).unwrap();
    assert_eq!(listed.matches("Included in the results.").count(), 2);
}

#[test]
fn a_late_run_of_several_generators_is_left_out() {
    let dir = fast_late_trials(12_300);
    let mut generators = "schema_version,run_id,generator,ok,missed,duration_s,ok_per_s,\
        response_p50_us,response_p99_us,start_uncertainty_us\n"
        .to_owned();
    for (trial, name) in [(1, "a"), (1, "b"), (2, "a"), (2, "b")] {
        generators += &format!("1,variant-0-t{trial},{name},500,0,0.4,1250,2000,2000,10\n");
    }
    fs::write(dir.path().join("generators.csv"), generators).unwrap();
    assert_eq!(p50_ms(&dir), 200.0);
}

/// Writes a run of `load` whose audit could not reach a replica.
fn load_without_a_replica(change: fn(&mut RunRow)) -> TempDir {
    open_loop(1, move |row| {
        row.suite = "load-write-heavy".to_owned();
        row.durability = "unknown".into();
        row.verdict = "invalid:audit".into();
        row.audit = [AuditResult::IMPOSSIBLE, AuditResult::UNREACHABLE_MINORITY]
            .concat()
            .into();
        row.audited_replicas = None;
        change(row);
    })
}

fn lose_majority(row: &mut RunRow) {
    row.audit = [AuditResult::IMPOSSIBLE, AuditResult::UNREACHABLE_MAJORITY]
        .concat()
        .into();
}

#[test]
fn a_load_that_lost_a_replica_shows_its_values_as_not_audited() {
    let dir = load_without_a_replica(|_| {});
    let row = table_row(&dir);
    // The fixture has 1,023 sends and 77 reads in 0.4 s.
    assert_eq!(row["ops_per_s"], 2_750.0);
    let text = row.to_string();
    assert!(
        text.contains("not audited") && !text.contains("failed"),
        "{text}"
    );
    let summary = printed(&draft(dir.path()));
    assert_order(
        &summary,
        &["2,750", "⚠ includes invalid runs (not audited)"],
    );
}

#[test]
fn other_runs_without_an_audit_are_left_out() {
    let changes: [fn(&mut RunRow); 7] = [
        lose_majority,
        |row| row.suite = "find-max-write-heavy".to_owned(),
        |row| row.durability = "fsync".into(),
        |row| row.audit = "not possible: the replicas keep applying new entries".into(),
        |row| row.audit = "replica 2 lacks message 7".into(),
        |row| row.failed = 7,
        |row| row.generator_busy = Some(0.99),
    ];
    for (index, change) in changes.into_iter().enumerate() {
        let row = table_row(&load_without_a_replica(change));
        assert!(row["ops_per_s"].is_null(), "change {index}: {row}");
    }
}

#[test]
fn a_dead_cluster_is_not_called_overloaded() {
    let dir = load_without_a_replica(|row| {
        lose_majority(row);
        row.failed = 600;
    });
    set_column(&dir, "overloaded", "1");
    let text = printed(&draft(dir.path())) + &table_row(&dir).to_string();
    assert!(
        !text.contains("overload") && !text.contains("--rate"),
        "{text}"
    );
}

#[test]
fn retries_under_a_low_file_limit_name_the_limit() {
    for (retries, is_named) in [(2, true), (0, false)] {
        let dir = open_loop(1, move |row| row.retries = retries);
        set_column(&dir, "low_file_limit", "1024");
        let warnings = draft(dir.path()).summary().warnings.join(" ");
        assert_eq!(
            warnings.contains("1,024 open files"),
            is_named,
            "{warnings}"
        );
    }
}

fn set_column(dir: &TempDir, column: &str, value: &str) {
    let path = dir.path().join("runs.csv");
    ensure_column(&path, column);
    set_cells(&path, column, value, |line, _| line > 1);
}
