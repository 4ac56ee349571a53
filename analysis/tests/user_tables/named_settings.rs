//! A column of runs that a command names as a setting is one.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use telegraft_analysis::report::query::{PlotLayout, Query, TableLayout};

use crate::query::{filtered, points, query, table};

/// Writes runs whose setting `name` is not guessed, because the runs are numbered throughout and
/// one is lost. The throughput is 1000 times that setting, plus the clients.
fn write_runs(dir: &Path, name: &str) -> PathBuf {
    let mut lines = vec![format!("runid,clients,{name},throughput\n")];
    for _trial in 0..4 {
        for clients in [8, 32] {
            for value in [3, 5] {
                let throughput = 1000 * value + clients;
                lines.push(format!("{},{clients},{value},{throughput}\n", lines.len()));
            }
        }
    }
    lines.remove(6);
    let path = dir.join("mine.csv");
    fs::write(&path, lines.concat()).unwrap();
    assert!(query(&path).table(&TableLayout::default()).is_err());
    path
}

fn rounded(rows: &[Value], key: &str) -> Vec<u64> {
    let values = rows.iter().map(|row| row[key].as_f64().unwrap());
    values.map(|value| value.round() as u64).collect()
}

fn throughput_by(x: &str) -> PlotLayout {
    PlotLayout {
        x: x.to_owned(),
        y: vec!["throughput".to_owned()],
        ..PlotLayout::default()
    }
}

#[test]
fn each_option_that_needs_a_setting_splits_the_runs() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["quorum", "failures"] {
        let path = write_runs(dir.path(), name);
        let all = query(&path);
        let by_value = [3008, 3032, 5008, 5032];
        let rows = table(&all, name, "", "throughput");
        assert_eq!(rounded(&rows, "ops_per_s"), by_value);

        let rows = table(&all, "clients", name, "throughput");
        let key = format!("label_{name}_5_ops_per_s");
        assert_eq!(rounded(&rows, &key), [5008, 5032]);

        let rows = table(&filtered(&path, &format!("{name}=3")), "", "", "throughput");
        assert_eq!(rounded(&rows, "ops_per_s"), [3008, 3032]);

        let series = PlotLayout {
            series: vec![name.to_owned()],
            ..throughput_by("clients")
        };
        assert_eq!(rounded(&points(&all, series), "y"), by_value);

        let bars = PlotLayout {
            bars: true,
            ..throughput_by(name)
        };
        assert_eq!(rounded(&points(&all, bars), "y"), [3008, 5008, 3032, 5032]);
    }
}

#[test]
fn a_metric_as_the_x_axis_stays_a_metric() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    let runs =
        "clients,run,tps,cpu\n8,1,100,0.213\n8,2,104,0.217\n32,1,300,0.613\n32,2,304,0.617\n";
    fs::write(&path, runs).unwrap();
    let drawn = points(&query(&path), throughput_by("cpu"));
    assert_eq!(rounded(&drawn, "y"), [102, 302]);
}

#[test]
fn an_ignored_column_and_the_throughput_are_no_settings() {
    let dir = tempfile::tempdir().unwrap();
    let path = write_runs(dir.path(), "quorum");
    let ignoring = Query {
        choices: Some("ignore=quorum".parse().unwrap()),
        ..query(&path)
    };
    for name in ["quorum", "throughput"] {
        let layout = TableLayout {
            rows: vec![name.to_owned()],
            ..TableLayout::default()
        };
        let error = ignoring.table(&layout).unwrap_err().to_string();
        assert!(error.contains(&format!("no setting {name:?}")), "{error}");
    }
}
