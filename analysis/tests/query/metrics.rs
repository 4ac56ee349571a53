//! Known answers for the metrics, and the marks on their values.

use std::fs;

use serde_json::Value;
use telegraft_analysis::report::query::{Query, TableFormat, TableLayout};
use telegraft_formats::results::RunRow;
use telegraft_test_support::{copy_results, set_cells};
use tempfile::TempDir;

use super::{assert_near, axes, filtered, query, report_tables, table, texts, words};
use crate::fixtures::sweep;
use crate::{committed, data, measured, set_run_column};

const CRASH_RUN: &str = "telegraft-3-kill-leader-t1";

fn has_flag(row: &Value, flag: &str) -> bool {
    row["flags"].as_str().unwrap().contains(flag)
}

/// Copies the fixture `well`, and replaces the rows of `file` by `rows` of the run [`CRASH_RUN`].
/// Only `columns` have values.
fn results_with_rows(file: &str, columns: &str, rows: &[&str]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    copy_results(&data("well"), dir.path());
    let path = dir.path().join(file);
    let old = fs::read_to_string(&path).unwrap();
    let mut header: Vec<&str> = ["schema_version", "run_id"]
        .into_iter()
        .chain(columns.split(','))
        .collect();
    let mut other_columns: Vec<&str> = old.lines().next().unwrap().split(',').collect();
    other_columns.retain(|name| !header.contains(name));
    let empty_cells = ",".repeat(other_columns.len());
    header.extend(other_columns);
    let lines: Vec<String> = rows
        .iter()
        .map(|row| format!("1,{CRASH_RUN},{row}{empty_cells}\n"))
        .collect();
    fs::write(path, header.join(",") + "\n" + &lines.concat()).unwrap();
    dir
}

#[test]
fn only_throughput_and_error_rate_include_runs_with_errors() {
    let dir = tempfile::tempdir().unwrap();
    let variant = |row: &mut RunRow| match row.trial {
        2 => {
            row.failed = 100;
            row.verdict = "invalid:errors".into();
            row.response_mean_us = Some(50_000.0);
        }
        3 => row.verdict = "invalid:generator-saturated".into(),
        _ => {}
    };
    sweep(dir.path(), 3, &[Box::new(variant)]);
    let query = filtered(dir.path(), "op=send");
    let row = &table(&query, "", "", "throughput error-rate p90")[0];
    // The first two trials last 0.4 s each.
    let succeeded = 1_023.0 + 1_116.0;
    assert_near(&row["ops_per_s"], succeeded / 0.8);
    assert_near(&row["errors_percent"], 100.0 * 100.0 / (succeeded + 100.0));
    assert!(row["p90_ms"].as_f64().unwrap() < 2.0);
    assert!(has_flag(
        row,
        "errors_percent: invalid runs with errors included"
    ));
    assert!(!has_flag(row, "p90_ms: invalid runs with errors included"));
    assert!(
        texts(&query, &axes("replicas", ""))
            .concat()
            .contains("runs with errors")
    );
}

#[test]
fn a_ratio_is_flagged_if_the_baseline_has_other_settings() {
    let mut query = filtered(&committed("peers"), "system=telegraft,etcd,nats");
    query.relative_to = "system=telegraft".parse().ok();
    let mut rows = table(&query, "", "", "throughput");
    rows.retain(|row| row["ops_per_s_ratio"].is_number());
    assert!(rows.iter().any(|row| row["ids"] == "off"));
    for row in rows {
        assert_eq!(
            has_flag(&row, "the baseline differs"),
            row["ids"] == "off",
            "{row}"
        );
    }
}

#[test]
fn election_time_and_delivery_latency_equal_the_report() {
    for (name, metric, key, reported_key) in [
        ("elections", "election-time", "election_p50_ms", "p50_ms"),
        ("delivery", "delivery-latency", "seen_p50_ms", "seen_p50_ms"),
    ] {
        let mut queried = table(&query(&committed(name)), "", "", metric);
        let mut reported = report_tables(&committed(name))[name]["rows"]
            .as_array()
            .unwrap()
            .clone();
        // Positive floats sort like their bit patterns.
        queried.sort_by_key(|row| row[key].as_f64().map(f64::to_bits));
        reported.sort_by_key(|row| row[reported_key].as_f64().map(f64::to_bits));
        assert_eq!(queried.len(), reported.len());
        for (queried, reported) in queried.iter().zip(&reported) {
            match reported[reported_key].as_f64() {
                Some(ms) => assert_near(&queried[key], ms),
                None => assert!(has_flag(queried, "beyond the timeout"), "{queried}"),
            }
        }
    }
}

#[test]
fn resources_are_sums_over_the_cluster_and_means_by_role() {
    let dir = results_with_rows(
        "cluster.csv",
        "second,replica,role,cpu_cores,anon_bytes,raft_messages_per_s",
        &[
            "0,1,leader,0.8,40000000,200",
            "0,2,follower,0.2,10000000,100",
            "0,3,follower,0.3,20000000,100",
            "9,1,unreachable,,,",
            "9,2,leader,0.6,30000000,100",
            "9,3,follower,0.1,16000000,100",
        ],
    );
    // The leader ran for half a second after its last sample, which only the total includes.
    set_run_column(dir.path(), CRASH_RUN, "cluster_cpu_cores", "1.2");
    let query = filtered(dir.path(), "workload=kill-leader trial=1");
    let cluster = &table(&query, "", "", "cpu memory messages-per-op throughput")[0];
    assert_near(&cluster["cpu_cores"], 1.2);
    // The replicas' own peaks add up to 90 MB, but they did not coexist.
    assert_near(&cluster["memory_mb"], 70.0);
    // The killed leader's last messages are unknown.
    assert_eq!(cluster["messages_per_op"], Value::Null);
    let roles = &table(&query, "", "role", "cpu memory")[0];
    assert_near(&roles["role_leader_cpu_cores"], 0.7);
    assert_near(&roles["role_follower_cpu_cores"], 0.2);
    assert_near(&roles["role_leader_memory_mb"], 35.0);
    assert_near(&roles["role_follower_memory_mb"], 15.0);
}

#[test]
fn cpu_is_unknown_without_a_total_if_the_scrapes_have_gaps() {
    let dir = results_with_rows(
        "cluster.csv",
        "second,replica,role,cpu_cores",
        &[
            "0,1,leader,0.6",
            "0,2,follower,0.4",
            "0,3,unreachable,",
            "1,1,unreachable,",
            "1,2,unreachable,",
            "1,3,follower,0.2",
        ],
    );
    set_run_column(dir.path(), CRASH_RUN, "cluster_cpu_cores", "0");
    let query = filtered(dir.path(), "workload=kill-leader trial=1");
    assert_eq!(table(&query, "", "", "cpu")[0]["cpu_cores"], Value::Null);
}

/// The fixture's run lasts 10 s.
#[test]
fn a_cost_is_divided_by_the_operations_of_the_scraped_seconds() {
    let dir = results_with_rows(
        "cluster.csv",
        "second,replica,role,fdatasyncs_per_s,raft_messages_per_s,anon_bytes",
        &[
            "0,1,leader,50,200,1000",
            "0,2,follower,50,100,1000",
            "0,3,follower,50,100,1000",
        ],
    );
    let header = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,\
                  response_p99_us,response_max_us,failures";
    let rows = [(0, 100), (1, 900)]
        .map(|(second, ok)| format!("1,{CRASH_RUN},{second},send,{ok},0,0,,,,\n"));
    fs::write(
        dir.path().join("intervals.csv"),
        format!("{header}\n{}", rows.concat()),
    )
    .unwrap();
    let query = filtered(dir.path(), "workload=kill-leader trial=1");
    let row = &table(&query, "", "", "fsyncs-per-op messages-per-op memory")[0];
    assert_near(&row["fsyncs_per_op"], 0.5);
    assert_near(&row["messages_per_op"], 4.0);
    assert_eq!(
        row["memory_mb"],
        Value::Null,
        "the peak may have come later"
    );
}

#[test]
fn an_old_result_has_a_data_rate_only_if_its_messages_have_one_size() {
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 1, &[Box::new(|_: &mut RunRow| {})]);
    let row = || {
        table(
            &filtered(dir.path(), "op=send"),
            "",
            "",
            "throughput data-rate",
        )
        .remove(0)
    };
    let sends_per_s = row()["ops_per_s"].as_f64().unwrap();
    assert_near(&row()["data_mb_per_s"], sends_per_s * 128.0 / 1e6);

    let path = dir.path().join("suite.toml");
    let mixed = "message_bytes = { table = [[128, 90], [4096, 10]] }";
    let suite = fs::read_to_string(&path).unwrap();
    fs::write(path, suite.replace("message_bytes = 128", mixed)).unwrap();
    assert_eq!(row().get("data_mb_per_s"), Some(&Value::Null));
}

#[test]
fn a_cpu_time_needs_ten_ticks_in_all_trials_together() {
    // Each of the three trials lasts 0.4 s.
    for (cores, is_known) in [(0.075, false), (0.1, true)] {
        let dir = tempfile::tempdir().unwrap();
        let variant = move |row: &mut RunRow| row.cluster_cpu_cores = cores;
        sweep(dir.path(), 3, &[Box::new(variant)]);
        let row = &table(&query(dir.path()), "", "", "cpu cpu-per-op")[0];
        assert_eq!(row["cpu_cores"].is_number(), is_known, "{row}");
        assert_eq!(row["cpu_per_op_us"].is_number(), is_known, "{row}");
    }
}

#[test]
fn a_metric_not_measured_on_every_replica_has_no_value() {
    let dir = results_with_rows(
        "cluster.csv",
        "second,replica,role,anon_bytes",
        &["0,1,leader,500"],
    );
    let rows = table(
        &query(dir.path()),
        "",
        "",
        "memory messages-per-op catch-up",
    );
    assert_eq!(rows.len(), table(&query(dir.path()), "", "", "").len());
    for row in rows {
        for key in ["memory_mb", "messages_per_op", "catch_up_ms"] {
            assert_eq!(row.get(key), Some(&Value::Null), "{row}");
        }
    }
}

#[test]
fn a_plot_of_a_withheld_metric_is_written_and_says_why() {
    // Replica 3 was killed after one second, and the scrapes ended before the run did.
    let dir = results_with_rows(
        "cluster.csv",
        "second,replica,role,raft_messages_per_s,anon_bytes",
        &[
            "0,1,leader,200,1000",
            "0,2,follower,100,1000",
            "0,3,follower,100,1000",
            "1,1,leader,200,1000",
            "1,2,follower,100,1000",
            "1,3,unreachable,,",
        ],
    );
    let crash = filtered(dir.path(), "workload=kill-leader");
    for (x, y, reason) in [
        ("replicas", "messages-per-op", "a replica missed a scrape"),
        ("replicas", "memory", "the scrapes missed the end"),
        ("memory", "p99", "the scrapes missed the end"),
    ] {
        let plot = crash.plot(&axes(x, y)).unwrap();
        let expected = format!("is unknown for 1 configuration, because {reason}");
        let messages = plot.messages.concat();
        assert!(messages.contains(&expected), "{messages}");
        assert!(String::from_utf8(plot.bytes).unwrap().contains(">no data<"));
    }
    // These were never measured.
    assert!(crash.plot(&axes("replicas", "fsyncs-per-op")).is_err());
    let unscraped = filtered(dir.path(), "workload=read-only");
    assert!(unscraped.plot(&axes("replicas", "memory")).is_err());
}

/// Each send of the fixture adds 200 bytes to the log, and five share an fdatasync.
#[test]
fn the_costs_of_a_message_allow_five_percent_of_other_writes() {
    // The trials have 5,400 to 5,580 sends.
    for (joins, is_known) in [("40", true), ("280", true), ("300", false)] {
        let dir = tempfile::tempdir().unwrap();
        copy_results(&data("well"), dir.path());
        let path = dir.path().join("runs.csv");
        let is_read = |row: &csv::StringRecord| {
            row[1].starts_with("telegraft-1-write-heavy") && row.iter().any(|cell| cell == "read")
        };
        set_cells(&path, "ok", joins, |_, row| is_read(row));
        set_cells(&path, "op", "join", |_, row| is_read(row));
        let row = &report_tables(dir.path())["efficiency"]["rows"][0];
        assert_eq!(row["system"], "telegraft ×1");
        if is_known {
            assert_near(&row["log_bytes_per_message"], 200.0);
            assert_near(&row["messages_per_fdatasync"], 5.0);
        } else {
            assert_eq!(row["log_bytes_per_message"], Value::Null);
            assert_eq!(row["messages_per_fdatasync"], Value::Null);
        }
    }
}

#[test]
fn a_table_says_why_other_systems_have_no_memory() {
    let peers = filtered(&measured("peers"), "workload=steady-sends");
    let layout = TableLayout {
        rows: vec!["system".to_owned()],
        metrics: ["cpu", "memory", "messages-per-op"]
            .map(str::to_owned)
            .to_vec(),
        ..TableLayout::default()
    };
    let output = peers.table(&layout).unwrap();
    let text = String::from_utf8(output.bytes).unwrap().replace('\n', " ");
    let note = "The metrics memory and messages-per-op are unknown for etcd and nats, because";
    assert!(text.contains(note), "{text}");
    assert!(!output.messages.concat().contains(note));
    let plot = peers.plot(&axes("system", "memory")).unwrap();
    assert!(plot.messages.concat().contains("unknown for etcd and nats"));
}

/// Returns a table as Markdown.
fn markdown(query: &Query, rows: &str, metrics: &str) -> String {
    let layout = TableLayout {
        rows: vec![rows.to_owned()],
        metrics: words(metrics),
        format: TableFormat::Markdown,
        ..TableLayout::default()
    };
    String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
}

#[test]
fn the_percentiles_of_elections_are_not_called_latencies() {
    let of = |op| markdown(&filtered(&measured("elections"), op), "op", "p99 mean");
    let elections = of("op=election");
    assert!(
        elections.contains("| p99 election time (ms) |")
            && elections.contains("| mean election time (ms) |"),
        "{elections}"
    );
    assert!(of("op=send").contains("| p99 latency (ms) |"));
}

#[test]
fn an_outage_after_the_loss_of_the_leader_names_the_default_election_timeout() {
    let crash = filtered(&measured("peers"), "workload=failover system=telegraft");
    let timeout = "Election timeout 600–1,200 ms.";
    let text = markdown(&crash, "workload", "failover");
    assert!(text.contains(timeout), "{text}");
    assert!(!markdown(&crash, "workload", "throughput").contains(timeout));
}

#[test]
fn a_slow_disk_has_the_usual_term_as_its_header_and_keeps_its_earlier_name() {
    let disks = filtered(&measured("conditions"), "system=telegraft");
    for name in ["sync-time", "least sync time (ms)"] {
        let text = markdown(&disks, name, "p50");
        assert!(text.contains("| minimum fsync latency (ms) |"), "{text}");
    }
}
