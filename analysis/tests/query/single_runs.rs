//! CDFs and plots over time show what the result files have.

use std::collections::HashMap;

use telegraft_analysis::report::query::{PlotLayout, QueryError};
use telegraft_formats::results::RunRow;

use super::{assert_near, axes, filtered, points, query, texts};
use crate::committed;
use crate::data;
use crate::fixtures::sweep;

fn cdf() -> PlotLayout {
    PlotLayout {
        cdf: true,
        ..PlotLayout::default()
    }
}

#[test]
fn failed_operations_keep_a_cdf_below_100_percent() {
    let dir = tempfile::tempdir().unwrap();
    sweep(
        dir.path(),
        2,
        &[Box::new(|row: &mut RunRow| row.failed = 100)],
    );
    let curve = points(&filtered(dir.path(), "op=send"), cdf());
    let succeeded = 1_023.0 + 1_116.0;
    assert_near(&curve[0]["x"], 0.5);
    assert_near(
        &curve.last().unwrap()["y"],
        100.0 * succeeded / (succeeded + 200.0),
    );
}

#[test]
fn the_filters_that_a_crowded_cdf_suggests_work() {
    let path = committed("conditions");
    let Err(QueryError::Crowded(options)) = query(&path).plot(&cdf()) else {
        panic!("the suite has more than ten configurations");
    };
    let suggested_filters = options.replace("--where", "");
    let curve = points(&filtered(&path, &suggested_filters), cdf());
    assert!(!curve.is_empty());
}

#[test]
fn a_plot_over_time_has_the_seconds_of_the_chosen_trial() {
    let path = data("well");
    let mut file = csv::Reader::from_path(path.join("intervals.csv")).unwrap();
    let rows: Vec<HashMap<String, String>> = file.deserialize().map(Result::unwrap).collect();
    for (filter, trial) in [("", 1), ("trial=2", 2)] {
        let run = format!("telegraft-1-write-heavy-t{trial}");
        let first_second = |column: &'static str| {
            let matching = rows
                .iter()
                .filter(|row| row["run_id"] == run && row["second"] == "0");
            matching.map(move |row| row[column].parse::<f64>().unwrap())
        };
        let query = filtered(&path, &format!("workload=write-heavy replicas=1 {filter}"));
        let mut drawn = points(&query, axes("time", "throughput p99"));
        drawn.retain(|point| point["x"] == 1.0);
        assert_near(&drawn[0]["y"], first_second("ok").sum());
        assert_near(
            &drawn[1]["y"],
            first_second("response_p99_us").fold(0.0, f64::max) / 1e3,
        );
        assert!(
            texts(&query, &axes("time", ""))
                .concat()
                .contains(&format!("trial {trial}"))
        );
    }
}

#[test]
fn a_fault_label_names_its_series_unless_every_series_has_the_fault() {
    for (filters, label) in [
        ("workload=kill-leader", "kill replica 1"),
        ("workload=kill-leader trial=1,2", "kill leader"),
        (
            "workload=kill-leader,write-heavy replicas=3 mailbox=lanes",
            "kill leader: kill-leader",
        ),
    ] {
        let mut marks = texts(&filtered(&data("well"), filters), &axes("time", ""));
        marks.retain(|text| text.starts_with("kill "));
        assert_eq!(marks, [label]);
    }
}

#[test]
fn a_filter_on_the_trials_only_selects_them() {
    let query = filtered(&data("well"), "workload=write-heavy replicas=1 trial=2,3");
    let rates = |rows: &str| -> Vec<f64> {
        let rows = super::table(&query, rows, "", "throughput");
        let rates = rows.iter().map(|row| row["ops_per_s"].as_f64().unwrap());
        rates.collect()
    };
    let [second, third] = rates("trial")[..] else {
        panic!("each trial has a row");
    };
    let [both] = rates("")[..] else {
        panic!("the trials share a row");
    };
    assert_near(&both.into(), f64::midpoint(second, third));
}
