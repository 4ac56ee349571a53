//! The outcomes of gRPC calls and WebSocket handshakes in a log of k6.

use std::path::Path;

use telegraft_analysis::report::query::{Query, TableLayout};

use super::outcomes::{error_rates, write_log};
use super::throughput::{START_MS, throughputs};

/// Writes 50 requests per second, which take 20 ms. Their statuses repeat those in the list.
fn write_k6(dir: &Path, metric: &str, statuses: &str, columns: &str) -> Query {
    let mut log = "metric_name,timestamp,metric_value,error,status\n".to_owned();
    for (nth, status) in (0..1500).zip(statuses.split(',').cycle()) {
        log += &format!("{metric},{},20,,{status}\n", START_MS + 20 * nth);
    }
    let columns = format!("latency=metric_value,unit=ms,time=timestamp{columns}");
    write_log(dir, &log, &columns)
}

#[test]
fn the_meaning_of_a_status_depends_on_the_protocol() {
    let dir = tempfile::tempdir().unwrap();
    for (metric, statuses, error_percent, per_s) in [
        ("grpc_req_duration", "0,0,0,14,14", "40", "30.00"),
        ("grpc_req_duration", "0.0,0.0,1.0,2.0,4.0", "60", "20.00"),
        ("grpc_req_duration", "0", "0", "50.00"),
        ("grpc_req_duration", "14", "100", "0.00"),
        ("grpc_gateway_time", "200,200,200,503,503", "40", "30.00"),
        ("http_req_duration", "200,200,200,0,0", "40", "30.00"),
        ("ws_connecting", "101,101,101,,", "40", "30.00"),
        ("ws_connecting", "101,101,503,,", "60", "20.00"),
        ("ws_connecting", "503,", "100", "0.00"),
        ("ws_connecting", "101", "0", "50.00"),
        // The script may have turned the tag `status` off.
        ("ws_connecting", "", "0", "50.00"),
    ] {
        for columns in ["", ",label=status"] {
            let query = write_k6(dir.path(), metric, statuses, columns);
            let case = format!("{metric} {statuses} {columns}");
            assert_eq!(error_rates(&query), error_percent, "{case}");
            let shown = throughputs(&query);
            assert!(shown.split(' ').all(|row| row == per_s), "{case}: {shown}");
        }
    }
    let other = write_k6(dir.path(), "my_trend", "101,101,101,,", "");
    assert_eq!(error_rates(&other), "0");
}

#[test]
fn each_protocol_of_one_table_keeps_its_meaning() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = "metric_name,metric_value,status\n".to_owned();
    log.extend(["0", "0", "0", "14"].map(|status| format!("grpc_req_duration,5,{status}\n")));
    log.extend(["200", "503"].map(|status| format!("http_req_duration,5,{status}\n")));
    let columns = "latency=metric_value,unit=ms,label=metric_name";
    assert_eq!(error_rates(&write_log(dir.path(), &log, columns)), "25 50");
}

#[test]
fn a_scripts_own_metric_is_no_failed_handshake() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = "metric_name,metric_value,status\n".to_owned();
    log.extend(["101", "101", "101", ""].map(|status| format!("ws_connecting,5,{status}\n")));
    log += &"ws_message_latency,5,\n".repeat(4);
    let columns = "latency=metric_value,unit=ms,label=metric_name";
    // No column has the outcomes of the script's metric, so it has no error rate.
    assert_eq!(
        error_rates(&write_log(dir.path(), &log, columns)),
        "25 null"
    );
}

#[test]
fn a_chosen_column_overrules_the_status() {
    let dir = tempfile::tempdir().unwrap();
    for columns in [",errors=error", ",ignore=status"] {
        let query = write_k6(dir.path(), "grpc_req_duration", "0,0,0,5,5", columns);
        assert_eq!(error_rates(&query), "0", "{columns}");
    }
}

#[test]
fn a_log_without_failures_speaks_only_of_its_rows() {
    let dir = tempfile::tempdir().unwrap();
    let layout = TableLayout {
        metrics: vec!["throughput".to_owned()],
        ..TableLayout::default()
    };
    let query = write_k6(dir.path(), "http_req_duration", "200", "");
    let notes = query.table(&layout).unwrap().messages.concat();
    assert!(
        notes.contains("None of the logged requests failed"),
        "{notes}"
    );
}
