//! The row of a directory lacks a steady state only if its own trials do.

use std::fs;
use std::path::Path;

use telegraft_analysis::report::query::{TableFormat, TableLayout};
use telegraft_formats::results::{IntervalRow, ResultDir, SCHEMA_VERSION, Tenths};

use super::csv_column;
use crate::fixtures::{Variant, steady_sweep};
use crate::query::filtered;

/// Writes trials of 0.4 s, in which the throughput rises by the factor `rise`.
fn results(root: &Path, name: &str, trials: u32, rise: f64) {
    let path = root.join(name);
    let variant: Variant = Box::new(|row| row.steady = "steady".into());
    steady_sweep(&path, trials, &[variant]);
    let suite = fs::read_to_string(path.join("suite.toml")).unwrap();
    fs::write(
        path.join("suite.toml"),
        format!("nonce = {name:?}\n{suite}"),
    )
    .unwrap();
    let interval = |trial: u32| {
        let first = 150 + trial % 3;
        let last = (151.0 * rise) as u32;
        IntervalRow {
            schema_version: SCHEMA_VERSION,
            run_id: format!("variant-0-t{trial}"),
            second: 0,
            op: "send".into(),
            ok: u64::from(first + 400 + last),
            failed: 0,
            unknown: 0,
            response_p50_us: Some(1_000),
            response_p99_us: Some(1_000),
            response_max_us: Some(1_000),
            failures: String::new(),
            unfinished: 0,
            retries: 0,
            service_p50_us: None,
            service_p99_us: None,
            queued: None,
            ok_per_100ms: Some(Tenths([first, 200, 200, last, 0, 0, 0, 0, 0, 0])),
        }
    };
    let intervals: Vec<IntervalRow> = (1..=trials).map(interval).collect();
    let dir = ResultDir::open(&path).unwrap();
    dir.append_intervals(&intervals).unwrap();
}

/// Says for each row whether it is flagged for the lack of a steady state.
fn unsteady_rows(root: &Path, filter: &str, rows: &str) -> Vec<bool> {
    let layout = TableLayout {
        rows: vec![rows.to_owned()],
        metrics: vec!["throughput".to_owned()],
        format: TableFormat::Csv,
        ..TableLayout::default()
    };
    let csv = String::from_utf8(filtered(root, filter).table(&layout).unwrap().bytes).unwrap();
    let flags = csv_column(&csv, "flags").into_iter();
    flags.map(|flags| flags.contains("steady state")).collect()
}

#[test]
fn each_directory_has_its_own_mark_and_other_rows_have_that_of_the_pool() {
    // Together, 24 trials show a significant change, and 6 do not.
    for (trials, is_pool_unsteady) in [(12, true), (3, false)] {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        results(root, "flat", trials, 1.0);
        results(root, "rising", trials, 3.0);
        assert_eq!(unsteady_rows(root, "", "directory"), [false, true]);
        assert_eq!(unsteady_rows(root, "directory=flat", "replicas"), [false]);
        assert_eq!(unsteady_rows(root, "directory=rising", "replicas"), [true]);
        assert_eq!(unsteady_rows(root, "", "replicas"), [is_pool_unsteady]);
        let by_trial = vec![is_pool_unsteady; 2 * trials as usize];
        assert_eq!(unsteady_rows(root, "", "trial"), by_trial);
    }
}
