//! Another warm-up or duration keeps a ratio and a line, with a warning.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_formats::results::RunRow;

use super::{KILL, SUITE, column, json, with_faults};
use crate::fixtures::{Variant, sweep};
use crate::query::{points, table};

type Edit = fn(&mut RunRow);

const UNCHANGED: Edit = |_| {};
const LONGER_WARM_UP: Edit = |row| row.warmup_s = 7.0;
const TWICE_AS_LONG: Edit = |row| {
    row.duration_s = 0.8;
    row.ok *= 2;
};

const WARNING: &str = "differ in their warm-up or duration";

/// Writes a directory in which n replicas have 1/n of the throughput of one. Size 0 is `null`,
/// which has twice as much.
fn day(root: &Path, name: &str, suite: &str, sizes: &[usize], edit: Edit) -> PathBuf {
    let variants = sizes.iter().map(|&replicas| -> Variant {
        let hash = format!("{name}{replicas}");
        Box::new(move |row| {
            row.suite = "mine".to_owned();
            row.config_hash.clone_from(&hash);
            row.replicas = replicas;
            row.ok = 9_300_u64.checked_div(replicas as u64).unwrap_or(18_600);
            if replicas == 0 {
                row.system = "null".into();
            }
            edit(row);
        })
    });
    let path = root.join(name);
    sweep(&path, 3, &variants.collect::<Vec<_>>());
    fs::write(
        path.join("suite.toml"),
        format!("nonce = {name:?}\n{suite}"),
    )
    .unwrap();
    path
}

fn query(paths: &[PathBuf]) -> Query {
    Query {
        paths: paths.to_vec(),
        ..Query::default()
    }
}

fn relative_to_one_replica(paths: &[PathBuf]) -> Query {
    Query {
        relative_to: Some("replicas=1".parse().unwrap()),
        ..query(paths)
    }
}

fn two_digits(number: &Value) -> String {
    number
        .as_f64()
        .map_or("-".to_owned(), |number| format!("{number:.2}"))
}

fn ratios(paths: &[PathBuf]) -> Vec<String> {
    let rows = table(&relative_to_one_replica(paths), "", "", "throughput");
    rows.iter()
        .map(|row| two_digits(&row["ops_per_s_ratio"]))
        .collect()
}

fn line_count(paths: &[PathBuf], x: &str) -> usize {
    let layout = PlotLayout {
        x: x.to_owned(),
        y: vec!["p50".to_owned()],
        ..PlotLayout::default()
    };
    let mut series: Vec<Value> = points(&query(paths), layout)
        .iter()
        .map(|point| point["series"].clone())
        .collect();
    series.dedup();
    series.len()
}

fn is_warned(report: &Value) -> bool {
    report["summary"]["warnings"].to_string().contains(WARNING)
}

#[test]
fn a_later_size_gets_its_ratio_and_joins_the_line() {
    for (edit, difference) in [
        (LONGER_WARM_UP, "warmup 7s"),
        (TWICE_AS_LONG, "duration 0.4s vs duration 0.8s"),
    ] {
        let root = tempfile::tempdir().unwrap();
        let paths = [
            day(root.path(), "monday", SUITE, &[1, 2], UNCHANGED),
            day(root.path(), "tuesday", SUITE, &[5], edit),
        ];
        assert_eq!(ratios(&paths), ["1.00", "0.50", "0.20"]);
        assert_eq!(line_count(&paths, "replicas"), 1);
        assert_eq!(line_count(&paths, "throughput"), 1);

        let report = json(&paths);
        assert_eq!(column(&report, "effects", "change"), ["1 → 2", "1 → 5"]);
        assert_eq!(
            two_digits(&report["tables"]["effects"]["rows"][1]["ratio"]),
            "0.20"
        );
        let table = relative_to_one_replica(&paths).table(&TableLayout::default());
        for text in [
            report["summary"]["warnings"].to_string(),
            super::one_line(str::from_utf8(&table.unwrap().bytes).unwrap()),
        ] {
            assert!(
                text.contains(WARNING) && text.contains(difference),
                "{text}"
            );
        }
    }
}

#[test]
fn an_effect_names_the_conditions_of_its_own_two_sides() {
    let root = tempfile::tempdir().unwrap();
    let report = json(&[
        day(root.path(), "monday", SUITE, &[1, 2], UNCHANGED),
        day(root.path(), "tuesday", SUITE, &[5], TWICE_AS_LONG),
    ]);
    assert_eq!(
        column(&report, "effects", "with"),
        [
            "duration 0.4s",
            "duration 0.4s vs duration 0.8s, across directories"
        ]
    );
}

#[test]
fn a_single_size_in_the_first_directory_keeps_the_columns_ascending() {
    let root = tempfile::tempdir().unwrap();
    let report = json(&[
        day(root.path(), "tuesday", SUITE, &[0, 5], LONGER_WARM_UP),
        day(root.path(), "monday", SUITE, &[1, 3], UNCHANGED),
    ]);
    let columns = &report["tables"]["replica-costs"]["columns"];
    let keys = [1, 2, 3].map(|at| &columns[at]["key"]);
    assert_eq!(keys, ["replicas_1", "replicas_3", "replicas_5"]);
}

#[test]
fn the_paper_names_no_trial_length_that_only_one_side_has() {
    let root = tempfile::tempdir().unwrap();
    let paths = [
        day(root.path(), "tuesday", SUITE, &[0, 5], LONGER_WARM_UP),
        day(root.path(), "monday", SUITE, &[1, 3], UNCHANGED),
    ];
    let out = root.path().join("paper");
    crate::write_default_paper(&paths, &out).unwrap();
    for (name, comparison) in [
        ("abstract", "Compared with 1 replica"),
        ("replicas-answer", "Compared with 1 replica"),
    ] {
        let text = fs::read_to_string(out.join(format!("generated/{name}.tex"))).unwrap();
        let line = text.lines().find(|line| line.contains(comparison));
        assert!(line.is_some_and(|line| !line.contains("warmup")), "{text}");
    }
}

#[test]
fn results_that_differ_in_two_settings_get_no_warning() {
    let root = tempfile::tempdir().unwrap();
    let crash = with_faults(KILL);
    let report = json(&[
        day(root.path(), "crash", &crash, &[5], LONGER_WARM_UP),
        day(root.path(), "calm", SUITE, &[3], UNCHANGED),
    ]);
    assert!(!is_warned(&report));
}

#[test]
fn a_table_warns_once() {
    let root = tempfile::tempdir().unwrap();
    let paths = [
        day(root.path(), "monday", SUITE, &[1], UNCHANGED),
        day(root.path(), "tuesday", SUITE, &[5], LONGER_WARM_UP),
    ];
    let layout = TableLayout {
        format: TableFormat::Csv,
        ..TableLayout::default()
    };
    let messages = query(&paths).table(&layout).unwrap().messages.concat();
    assert_eq!(messages.matches(WARNING).count(), 1, "{messages}");
}

#[test]
fn a_smaller_size_from_a_later_day_removes_no_table_and_comes_first() {
    let root = tempfile::tempdir().unwrap();
    let report = json(&[
        day(root.path(), "monday", SUITE, &[2, 5], UNCHANGED),
        day(root.path(), "tuesday", SUITE, &[1], LONGER_WARM_UP),
    ]);
    for table in ["results", "effects", "sweep"] {
        assert!(report["tables"].get(table).is_some(), "{table}");
    }
    let columns = &report["tables"]["replica-costs"]["columns"];
    let keys = [1, 2, 3].map(|at| &columns[at]["key"]);
    assert_eq!(keys, ["replicas_1", "replicas_2", "replicas_5"]);
}

#[test]
fn a_later_size_keeps_the_ceiling_of_the_first_day() {
    let root = tempfile::tempdir().unwrap();
    let report = json(&[
        day(root.path(), "monday", SUITE, &[0, 3], UNCHANGED),
        day(root.path(), "tuesday", SUITE, &[5], TWICE_AS_LONG),
    ]);
    let five = &report["summary"]["rows"][1];
    assert_eq!(five["replicas"], 5);
    assert_eq!(two_digits(&five["of_ceiling"]["value"]), "0.10");
}

#[test]
fn another_workload_or_another_duration_with_faults_prevents_the_ratio() {
    let crash = with_faults(KILL);
    let more_users = SUITE.replace("users = 64", "users = 65");
    for (first, second, edit, has_ratio) in [
        (SUITE, &*more_users, LONGER_WARM_UP, false),
        (&*crash, &*crash, TWICE_AS_LONG, false),
        (&*crash, &*crash, LONGER_WARM_UP, true),
    ] {
        let root = tempfile::tempdir().unwrap();
        let paths = [
            day(root.path(), "monday", first, &[1], UNCHANGED),
            day(root.path(), "tuesday", second, &[5], edit),
        ];
        let report = json(&paths);
        assert_eq!(ratios(&paths)[1], if has_ratio { "0.20" } else { "-" });
        assert_eq!(line_count(&paths, "replicas") == 1, has_ratio);
        assert_eq!(!column(&report, "effects", "change").is_empty(), has_ratio);
        assert_eq!(is_warned(&report), has_ratio);
    }
}

#[test]
fn results_of_equal_length_are_preferred() {
    let root = tempfile::tempdir().unwrap();
    let monday = day(root.path(), "monday", SUITE, &[1, 2], UNCHANGED);
    let faster_again = day(root.path(), "again", SUITE, &[1, 2], |row| {
        row.warmup_s = 7.0;
        row.ok *= 3;
    });
    let paths = [monday.clone(), faster_again];
    assert_eq!(ratios(&paths), ["1.00", "1.00", "0.50", "0.50"]);
    assert_eq!(line_count(&paths, "replicas"), 2);
    assert!(!is_warned(&json(&paths)));

    let overlapping = day(root.path(), "tuesday", SUITE, &[2, 5], LONGER_WARM_UP);
    let report = json(&[monday, overlapping]);
    let changes = column(&report, "effects", "change");
    assert!(
        changes.contains(&"1 → 5") && changes.contains(&"2 → 5"),
        "{changes:?}"
    );
}
