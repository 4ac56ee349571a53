//! The values of two directories, in both orders. A change to these fixtures invalidates their
//! pinned values.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_analysis::write_up::write_up;
use telegraft_formats::results::RunRow;

use super::values::Values;
use crate::fixtures::{Variant, sweep};
use crate::query::points;

const CRASH: &str = r#"faults = [{ at = "100ms", action = "kill", to = "leader" }]"#;

/// Writes three trials of each cluster size. Larger clusters are slower, and so is a greater
/// `slowdown`.
fn results(
    root: &Path,
    name: &str,
    sizes: &[usize],
    slowdown: u64,
    edit: fn(&mut RunRow),
) -> PathBuf {
    let variants = sizes.iter().map(|&replicas| -> Variant {
        let hash = format!("{name}{replicas}");
        let factor = slowdown * (replicas as u64 + 1);
        Box::new(move |row| {
            row.suite = "mine".to_owned();
            row.config_hash.clone_from(&hash);
            row.replicas = replicas;
            row.ok = 7_440 / factor;
            row.response_mean_us = Some(factor as f64 * 500.0);
            edit(row);
        })
    });
    let path = root.join(name);
    sweep(&path, 3, &variants.collect::<Vec<_>>());
    path
}

fn calm_and_crash(root: &Path, sizes: &[usize]) -> [PathBuf; 2] {
    let calm = results(root, "calm", sizes, 1, |_| {});
    let crash = results(root, "crash", sizes, 3, |row| row.failover_ms = Some(150.0));
    let suite = crash.join("suite.toml");
    fs::write(&suite, fs::read_to_string(&suite).unwrap() + CRASH).unwrap();
    [calm, crash]
}

/// Checks the report, the paper's macros, some keys of a write-up, `table` and `plot`.
fn check_both_orders(name: &str, [one, other]: [PathBuf; 2], write_up_keys: &[&str]) {
    let orders = [
        (name.to_owned(), [one.clone(), other.clone()]),
        (format!("{name}-reversed"), [other, one]),
    ];
    let cases = orders.map(|(name, paths)| (name, values(&paths, write_up_keys)));
    for (name, values) in cases {
        values.check(&name);
    }
}

fn values(paths: &[PathBuf], write_up_keys: &[&str]) -> Values {
    let out = tempfile::tempdir().unwrap();
    let draft = crate::default_draft(paths).unwrap();
    draft.write(out.path()).unwrap();
    let json: Value = serde_json::from_str(&draft.json().unwrap()).unwrap();
    let mut values = Values::of_report(&json, out.path());

    let paper = tempfile::tempdir().unwrap();
    crate::write_default_paper(paths, paper.path()).unwrap();
    values.add_macros("paper", &paper.path().join("generated/values.tex"));

    for key in write_up_keys {
        let value = write_up_value(paths, out.path(), key);
        values.add(format!("write-up {key}"), vec![value]);
    }

    let mut query = Query {
        paths: paths.to_vec(),
        ..Query::default()
    };
    let plot = PlotLayout {
        x: "replicas".to_owned(),
        ..PlotLayout::default()
    };
    values.add_fields("plot", &points(&query, plot).into(), &["series", "x", "y"]);
    query.relative_to = Some("replicas=3".parse().unwrap());
    let table = TableLayout {
        metrics: vec!["throughput".to_owned()],
        format: TableFormat::Csv,
        ..TableLayout::default()
    };
    values.add_csv("table-command", &query.table(&table).unwrap().bytes);
    values
}

fn write_up_value(paths: &[PathBuf], report: &Path, key: &str) -> String {
    let start = format!("a <!-- telegraft:value {key} -->");
    let end = "<!-- /telegraft -->";
    let file = report.join("write-up.md");
    fs::write(&file, format!("{start}{end}")).unwrap();
    if write_up(paths, &[], report, &file, false).is_err() {
        return "(refused)".to_owned();
    }
    let text = fs::read_to_string(file).unwrap();
    text.replace(&start, "").replace(end, "").trim().to_owned()
}

#[test]
fn directories_with_and_without_a_fault_keep_their_values() {
    let root = tempfile::tempdir().unwrap();
    let keys = ["summary/write-heavy/3/p99_ms"];
    check_both_orders("calm-crash", calm_and_crash(root.path(), &[3]), &keys);
}

#[test]
fn sweeps_with_and_without_a_fault_keep_their_values() {
    let root = tempfile::tempdir().unwrap();
    let keys = ["summary/write-heavy/5/p99_ms", "results/5/p99_ms"];
    let paths = calm_and_crash(root.path(), &[3, 5]);
    check_both_orders("calm-crash-sizes", paths, &keys);
}

#[test]
fn a_cluster_size_with_another_warm_up_keeps_its_values() {
    let root = tempfile::tempdir().unwrap();
    let paths = [
        results(root.path(), "monday", &[1, 3], 1, |_| {}),
        results(root.path(), "tuesday", &[5], 1, |row| row.warmup_s += 1.0),
    ];
    let keys = [
        "effects/replicas/1 → 3/ratio",
        "effects/replicas/1 → 5/ratio",
        "results/5/ops_per_s",
    ];
    check_both_orders("monday-tuesday", paths, &keys);
}
