//! Which requests of a log count as failed.

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::query::{PlotLayout, Query, TableLayout};
use telegraft_import::{Choices, RowKind};

use crate::query::{points, svg, table};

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
pub(super) fn error_rates(query: &Query) -> String {
    let rows = table(query, "", "", "error-rate");
    let mut rates: Vec<String> = rows
        .iter()
        .map(|row| row["errors_percent"].to_string())
        .collect();
    rates.dedup();
    rates.join(" ")
}

/// Returns the warnings and notes of a table.
pub(super) fn messages(query: &Query) -> String {
    let output = query.table(&TableLayout::default()).unwrap();
    output.messages.join("\n")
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
        ("error", "NO_ERROR NO_ERROR NO_ERROR TIMEOUT", "", "25"),
        ("error", "NoError NoError Timeout Refused", "", "50"),
        ("error", "NO_ERROR NO_ERROR", "", "0"),
        ("error", "done done done timeout", "", "25"),
        ("reply", "done timeout", "", "50"),
        ("status", "done done done timeout", "label=status", "25"),
        ("status,ok", "done,1 done,1 queued,1 queued,0", "", "0 50"),
        ("is_error", "False False False True", "", "25"),
        ("status,is_error", "200,0 200,0 200,1 503,1", "", "50"),
        ("status,hasError", "200,no 200,no 200,no 200,yes", "", "25"),
        ("status,is_valid", "200,1 200,1 200,1 404,1", "", "25"),
        ("status,is_valid", "200,1 200,1 200,1 0,1", "", "25"),
        ("is_leader,status", "1,200 1,200 0,200 0,503", "", "50 0"),
        ("status,ok", "200,1 200,1 404,1 503,1", "", "25"),
        ("status,ok", "200,1 200,0 503,0 503,1", "", "75"),
        ("status,ok", "503,1 503,1", "", "100"),
        ("status,ok", "200,1 200,1 404,1 503,1", "successes=ok", "0"),
        (
            "status,ok",
            "200,1 200,1 404,1 503,1",
            "errors=status",
            "50",
        ),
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
        ("success", "true true true false", "label=success", "25"),
        ("status", "ok ok ok timeout", "label=status", "25"),
        ("status,ok", "200,1 200,1 200,1 503,0", "label=status", "25"),
        (
            "failure,status",
            "no,200 no,200 yes,200 yes,503",
            "label=failure",
            "0 50",
        ),
        (
            "status,ok",
            "healthy,1 crashed,1 crashed,0",
            "label=status",
            "0 50",
        ),
        ("error", "success success refused timeout", "", "50"),
        ("exit_code,error", "0, 0, 0, 101,panic", "", "25"),
        ("url,status", "/a,200 /a,200 /a,200 /b,404", "", "0 100"),
        (
            "code,text,ok",
            "200,OK,1 200,OK,1 200,OK,0 201,Created,1",
            "",
            "25",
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
        ("reply", "done done done timeout", "25"),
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
fn a_code_for_no_error_is_a_success_and_keeps_its_name() {
    let dir = tempfile::tempdir().unwrap();
    for code in ["NO_ERROR", "no error"] {
        let log = format!(
            "latency_ms,error\n{}9,TIMEOUT\n",
            format!("4,{code}\n").repeat(9)
        );
        let query = write_log(dir.path(), &log, "");
        assert_eq!(error_rates(&query), "10");
        assert_eq!(table(&query, "", "", "count")[0]["label_error"], code);
    }
}

#[test]
fn a_success_with_an_error_status_gets_a_warning_with_both_counts() {
    let dir = tempfile::tempdir().unwrap();
    let log = |requests: &[(&str, usize)]| {
        let lines = requests
            .iter()
            .map(|(cells, count)| format!("4,{cells}\n").repeat(*count));
        "latency_ms,op,status,success\n".to_owned() + &lines.collect::<String>()
    };
    let mixed = log(&[
        ("put,200,True", 10),
        ("put,200,False", 1),
        ("put,404,True", 2),
        ("put,503,True", 3),
        ("get,200,True", 4),
    ]);
    let mut query = write_log(dir.path(), &mixed, "");
    let text = messages(&query);
    for expected in [
        r#"Counted as failed: 4 requests of 20, where "success" is "False", or "status" is "503"."#,
        r#"⚠ The outcomes disagree: 1 request failed according to "success", and 5 according to "status"."#,
        "Counted as failed: 3 requests with a 5xx status",
        "Counted as successful: 2 requests with a 4xx status",
        r#"--columns successes="success" or --columns errors="status""#,
    ] {
        assert!(text.contains(expected), "{expected} in {text}");
    }
    query.filters = vec!["op=get".parse().unwrap()];
    assert!(!messages(&query).contains("disagree"));
    assert!(!messages(&write_log(dir.path(), &mixed, "successes=success")).contains("disagree"));

    let expected_404 = log(&[("get,200,True", 8), ("get,404,True", 2)]);
    let query = write_log(dir.path(), &expected_404, "");
    assert_eq!(error_rates(&query), "0");
    let counts = r#"0 requests failed according to "success", and 2 according to "status""#;
    assert!(messages(&query).contains(counts));

    let no_response = log(&[("get,200,True", 7), ("get,0,True", 2), ("get,-1,True", 1)]);
    let text = messages(&write_log(dir.path(), &no_response, ""));
    let counts = r#"and 3 according to "status". Counted as successful: 3 requests with a 0 or -1"#;
    assert!(text.contains(counts), "{text}");

    let agreeing = log(&[("get,200,True", 8), ("get,503,False", 2)]);
    assert!(!messages(&write_log(dir.path(), &agreeing, "")).contains("disagree"));
}

#[test]
fn a_file_without_the_outcome_column_has_no_error_rate() {
    let dir = tempfile::tempdir().unwrap();
    let paths = ["a.csv", "b.csv"].map(|name| dir.path().join(name));
    fs::write(&paths[0], "latency_ms,done\n4,1\n4,0\n").unwrap();
    fs::write(&paths[1], "latency_ms\n4\n4\n").unwrap();
    for columns in ["successes=done", "errors=done"] {
        let query = logs(paths.to_vec(), columns);
        let mut rates: Vec<String> = table(&query, "", "", "error-rate")
            .iter()
            .map(|row| {
                format!(
                    "{} {}",
                    row["label_file"].as_str().unwrap(),
                    row["errors_percent"]
                )
            })
            .collect();
        rates.sort();
        assert_eq!(rates, ["a 50", "a 50", "b null"]);
    }
}

#[test]
fn a_doubtful_error_rate_is_refused_with_advice() {
    let dir = tempfile::tempdir().unwrap();
    let layout = TableLayout {
        metrics: vec!["error-rate".to_owned()],
        ..TableLayout::default()
    };
    for (log, advice) in [
        (
            "status,exception,latency_ms\n200,,4\n200,,4\n200,bad body,4\n",
            "errors=NAME",
        ),
        (
            "outcome,latency_ms\nok,4\nok,4\nrefused,4\n",
            "successes=\"outcome\"",
        ),
    ] {
        let error = write_log(dir.path(), log, "")
            .table(&layout)
            .err()
            .unwrap()
            .to_string();
        assert!(error.contains(advice), "{error}");
    }
}

#[test]
fn a_cdf_counts_the_failures_that_have_no_curve() {
    let dir = tempfile::tempdir().unwrap();
    let end = |query: &Query| points(query, cdf()).last().unwrap()["y"].as_f64().unwrap();
    let mut query = write_log(dir.path(), "latency_ms,error\n1,\n2,\n3,\n,boom\n", "");
    assert_eq!(end(&query), 75.0);
    let notes = query.plot(&cdf()).unwrap().messages.concat();
    assert!(
        notes.contains(r#"1 request of 4, where "error" has an error"#),
        "{notes}"
    );
    query.filters = vec!["error=no".parse().unwrap()];
    assert_eq!(end(&query), 100.0);

    let log = "read_latency_ms,write_latency_ms,ok\n1,,1\n2,,1\n,3,1\n,-1,1\n,,0\n";
    let query = write_log(dir.path(), log, "");
    assert_eq!(end(&query), 100.0);
    let notes = query.plot(&cdf()).unwrap().messages.concat();
    assert!(notes.contains(r#"of "write_latency_ms" omit"#), "{notes}");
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
