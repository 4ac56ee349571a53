//! `table --rows metric` shows the same cells as the ordinary table, with a row for each metric.

use std::fs;

use telegraft_analysis::report::query::{Query, TableFormat, TableLayout};

use super::{query, words};

const RUNS: &str = "\
replicas,clients,throughput,p50_ms
1,8,100,1.5
1,64,200,2.5
3,8,300,3.5
3,64,400,4.5
";

fn written(query: &Query, rows: &str, cols: &str, format: TableFormat) -> String {
    let layout = TableLayout {
        rows: words(rows),
        cols: words(cols),
        metrics: words("throughput p50"),
        format,
        ..TableLayout::default()
    };
    String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
}

/// Returns the cells below the head of a Markdown table.
fn cells(query: &Query, rows: &str, cols: &str) -> Vec<String> {
    let text = written(query, rows, cols, TableFormat::Markdown);
    let lines = text.lines().filter(|line| line.starts_with('|')).skip(2);
    lines
        .map(|line| line.trim_matches(['|', ' ']).to_owned())
        .collect()
}

fn with_file(text: &str, test: impl FnOnce(&Query)) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("mine.csv");
    fs::write(&path, text).unwrap();
    test(&query(&path));
}

#[test]
fn the_other_settings_get_the_columns() {
    with_file(RUNS, |query| {
        assert_eq!(
            cells(query, "metric", ""),
            [
                "throughput | 100 | 200 | 300 | 400",
                "p50 (ms) | 1.50 | 2.50 | 3.50 | 4.50"
            ]
        );
    });
}

#[test]
fn the_rows_follow_the_order_of_their_names() {
    with_file(RUNS, |query| {
        let metric_first = [
            "throughput | 8 | 100 | 300",
            "throughput | 64 | 200 | 400",
            "p50 (ms) | 8 | 1.50 | 3.50",
            "p50 (ms) | 64 | 2.50 | 4.50",
        ];
        assert_eq!(cells(query, "metric clients", ""), metric_first);
        assert_eq!(cells(query, "metric", "replicas"), metric_first);
        assert_eq!(
            cells(query, "clients metric", ""),
            [
                "8 | throughput | 100 | 300",
                "8 | p50 (ms) | 1.50 | 3.50",
                "64 | throughput | 200 | 400",
                "64 | p50 (ms) | 2.50 | 4.50",
            ]
        );
    });
}

#[test]
fn csv_and_json_keep_their_form() {
    with_file(RUNS, |query| {
        for format in [TableFormat::Csv, TableFormat::Json] {
            assert_eq!(
                written(query, "metric clients", "", format),
                written(query, "clients", "", format)
            );
        }
    });
}

#[test]
fn a_users_column_of_that_name_wins() {
    with_file(
        "metric,throughput,p50_ms\nl1,100,1.5\nl2,200,2.5\n",
        |query| {
            let expected = ["l1 | 100 | 1.50", "l2 | 200 | 2.50"];
            assert_eq!(cells(query, "metric", ""), expected);
        },
    );
}
