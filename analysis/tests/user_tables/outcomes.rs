//! Which requests of a log count as failed.

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::query::{PlotLayout, Query};
use telegraft_formats::run_table::{Choices, RowKind};

use crate::query::{svg, table};

pub(super) fn logs(paths: Vec<PathBuf>, columns: &str) -> Query {
    let mut choices: Choices = columns.parse().unwrap();
    choices.each_row = Some(RowKind::Request);
    Query {
        paths,
        choices: Some(choices),
        ..Query::default()
    }
}

pub(super) fn write_log(dir: &Path, text: &str, columns: &str) -> Query {
    let path = dir.join("log.csv");
    fs::write(&path, text).unwrap();
    logs(vec![path], columns)
}

pub(super) fn cdf() -> PlotLayout {
    PlotLayout {
        cdf: true,
        ..PlotLayout::default()
    }
}

/// Returns the error rates in the order of the table, without repetitions.
fn error_rates(query: &Query) -> String {
    let rows = table(query, "", "", "error-rate");
    let mut rates: Vec<String> = rows
        .iter()
        .map(|row| row["errors_percent"].to_string())
        .collect();
    rates.dedup();
    rates.join(" ")
}

#[test]
fn the_right_columns_decide() {
    let dir = tempfile::tempdir().unwrap();
    for (header, requests, columns, expected) in [
        ("success", "true true", "", "0"),
        ("reply", "done timeout done done", "", "25"),
        ("status", "200 201 0 503", "", "50"),
        ("status", "ok refused timeout ok", "successes=status", "50"),
        ("rc", "200 201 200 503", "errors=rc", "25"),
        ("error", "timeout refused", "", "100"),
        ("status,error", "200, 503, ,refused 200,", "", "50"),
        // The client expects the 404, and rejects one 200.
        (
            "code,success",
            "200,true 404,true 404,true 200,false",
            "",
            "25",
        ),
        (
            "success,lost",
            "true,0 false,0 false,0 false,1",
            "errors=lost",
            "25",
        ),
        ("ok,server", "1,a 1,b 1,a 0,", "", "25"),
        ("ok,why", "1,OK 1,OK 1,OK 0,busy", "label=why", "100 0"),
        ("ok,why", "1,hit 1,miss 1,hit 0,timeout", "", "25"),
        (
            "fault,ok",
            "none,1 none,1 partition,0 partition,0",
            "",
            "0 100",
        ),
        ("op,status", "get,200 get,200 get,200 put,503", "", "0 100"),
        ("kind,status", "get,200 get,200 put,201 put,503", "", "0 50"),
    ] {
        let mut log = format!("{header},latency_ms\n");
        log.extend(requests.split(' ').map(|cells| format!("{cells},4\n")));
        assert_eq!(
            error_rates(&write_log(dir.path(), &log, columns)),
            expected,
            "{log}"
        );
    }
}

#[test]
fn long_blocks_are_an_outage_or_a_scenario() {
    let dir = tempfile::tempdir().unwrap();
    for (header, blocks, expected) in [
        ("reply", "done timeout done done", "25"),
        ("ok,reply", "1,stored 0,busy 1,stored 1,stored", "25"),
        ("ok,bytes", "1,512 1,512 1,512 0,0", "25"),
        ("nodes_down,ok", "0,1 2,0", "0 100"),
        (
            "failure,status",
            "none,200 none,200 crash,200 crash,503",
            "0 50",
        ),
    ] {
        let mut log = format!("{header},latency_ms\n");
        log.extend(
            blocks
                .split(' ')
                .map(|cells| format!("{cells},4\n").repeat(100)),
        );
        assert_eq!(
            error_rates(&write_log(dir.path(), &log, "")),
            expected,
            "{header}"
        );
    }
}

#[test]
fn a_file_without_the_outcome_column_has_no_error_rate() {
    let dir = tempfile::tempdir().unwrap();
    let paths = ["a.csv", "b.csv"].map(|name| dir.path().join(name));
    fs::write(&paths[0], "latency_ms,done\n4,1\n4,0\n").unwrap();
    fs::write(&paths[1], "latency_ms\n4\n4\n").unwrap();
    assert_eq!(
        error_rates(&logs(paths.to_vec(), "successes=done")),
        "50 null"
    );
}

#[test]
fn latencies_of_zero_get_a_linear_axis_or_a_note() {
    let dir = tempfile::tempdir().unwrap();
    let positive = write_log(dir.path(), "latency_ms\n1\n20\n30\n900\n", "");
    assert!(svg(&positive, &cdf()).contains("[log]"));
    let query = write_log(dir.path(), "latency_ms\n0\n20\n30\n900\n", "");
    assert!(!svg(&query, &cdf()).contains("[log]"));
    let logarithmic = PlotLayout {
        log: Some([true, false]),
        ..cdf()
    };
    let notes = query.plot(&logarithmic).unwrap().messages.concat();
    assert!(notes.contains("logarithmic axis: 25.0 %"), "{notes}");
}
