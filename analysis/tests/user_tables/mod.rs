//! Refusals and advice for tables that Telegraft has not written.

mod copies;
mod drawn_outcomes;
mod elections;
mod failed_runs;
mod gaps;
mod jmeter;
mod k6;
mod named_settings;
mod outcomes;
mod sample_names;
mod schedules;
mod sets_and_logs;
mod spreadsheets;
mod stamps;
mod throughput;
mod trials;

use std::fs;

use telegraft_analysis::AnalysisError;
use telegraft_analysis::report::ForeignReport;
use telegraft_analysis::report::query::Query;
use telegraft_import::Choices;

use crate::query::{query, table};

fn report(table: &str) -> Result<String, AnalysisError> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    fs::write(&path, table).unwrap();
    ForeignReport::of_tables(&[path], &Choices::default()).map(|report| report.json())
}

#[test]
fn pandas_describe_output_is_rejected() {
    let table = ",nodes,tps\ncount,6.0,6.0\nmean,3.0,1000\nstd,1.79,20\nmin,1.0,970\n\
    25%,1.5,990\n50%,3.0,1000\n75%,4.5,1010\nmax,5.0,1030\n";
    let error = report(table).unwrap_err().to_string();
    assert!(error.contains("pandas' describe()"), "{error}");
    assert!(report("query,tps\ncount,90\nmin,70\nmax,80\n").is_ok());
}

#[test]
fn a_rate_in_another_unit_gets_advice_to_convert_it() {
    let convert = r#"If it is \"throughput_mbps\", convert it to ops/s"#;
    let alone = report("trial,throughput_mbps,p99_ms\n1,13.2,2\n2,13.7,3\n").unwrap();
    assert!(
        alone.contains(convert) && !alone.contains("rate=\\\""),
        "{alone}"
    );
    let both = report("trial,throughput_mbps,speed,p99_ms\n1,13.2,417,2\n2,13.7,433,3\n").unwrap();
    assert!(both.contains(convert), "{both}");
    assert!(both.contains(r#"add --columns rate=\"speed\""#), "{both}");
}

#[test]
fn a_rate_is_never_offered_as_a_latency() {
    for rate in [
        "download_mib_s",
        "MB_sec",
        "rows_s",
        "tok_s",
        "tx_s",
        "avg_tok_s",
        "speed_s",
        "ops_ms",
    ] {
        let error =
            report(&format!("clients,read_s,{rate}\n1,4.1,31.3\n4,1.7,77.1\n")).unwrap_err();
        assert!(error.to_string().contains("latency=\"read_s\""), "{error}");
        let error = report(&format!("clients,{rate}\n1,31.3\n4,77.1\n")).unwrap_err();
        let offer = format!("latency={rate:?}");
        assert!(!error.to_string().contains(&offer), "{error}");
    }
    for (name, is_offered) in [
        ("bytes_per_ms", false),
        ("time_per_op_ms", true),
        ("dns_ms", true),
    ] {
        let text = report(&format!("clients,tps,{name}\n1,90,31.3\n4,80,77.1\n")).unwrap();
        assert_eq!(text.contains("--columns latency="), is_offered, "{name}");
    }
}

#[test]
fn a_unix_time_is_no_latency() {
    let dir = tempfile::tempdir().unwrap();
    for (unit, time) in [
        ("s", "1770000000.25"),
        ("ms", "1770000000"),
        ("ms", "1770000000250"),
        ("ns", "1770000000250000000"),
    ] {
        let runs = query(&trials::write(
            dir.path(),
            &format!("response_time_{unit} {time}"),
        ));
        for file in [trials::as_log(runs.clone()), runs] {
            assert!(trials::refusal(&file).contains("Unix time"), "{time}");
        }
    }
    let slow = query(&trials::write(dir.path(), "latency_ns 1770000000"));
    assert_eq!(
        trials::column(&table(&slow, "", "", ""), "latency_ms"),
        "1770"
    );
}

#[test]
fn a_word_with_a_digit_stays_whole_in_a_heading_and_keeps_its_key() {
    let dir = tempfile::tempdir().unwrap();
    for (name, metric, key) in [
        ("e2e_latency_ms", "e2e-latency", "latency_e2_e_ms"),
        ("E2E p99 (ms)", "e2e-p99", "p99_e2_e_ms"),
        ("v2ReadLatencyMs", "v2-read-latency", "latency_v2_read_ms"),
    ] {
        let path = dir.path().join("mine.csv");
        fs::write(&path, format!("{name}\n316\n")).unwrap();
        assert_eq!(table(&query(&path), "", "", metric)[0][key], 316, "{name}");
    }
}

#[test]
fn the_mean_time_of_one_operation_is_a_latency() {
    let dir = tempfile::tempdir().unwrap();
    for item in ["tx", "txn", "msg"] {
        let path = trials::write(dir.path(), &format!("system,mean_{item}_s a,0.11 b,0.23"));
        let rows = table(&query(&path), "", "", "");
        assert_eq!(trials::column(&rows, &format!("mean_{item}_ms")), "110 230");
    }
}

#[test]
fn the_number_at_the_end_of_each_file_can_be_the_trial() {
    let dir = tempfile::tempdir().unwrap();
    for names in [
        ["raft_1", "raft_2"],
        ["raft1", "raft2"],
        ["1", "2"],
        ["raft-01", "raft-02"],
    ] {
        let paths = names.map(|name| dir.path().join(format!("{name}.csv")));
        fs::write(&paths[0], "tps\n5110\n").unwrap();
        fs::write(&paths[1], "tps\n5150\n").unwrap();
        let numbered = Query {
            paths: paths.to_vec(),
            choices: Some("trial=file_number".parse().unwrap()),
            ..Query::default()
        };
        assert_eq!(trials::rates(&numbered), "5130", "{names:?}");
    }
}

#[test]
fn a_column_that_counts_up_is_suggested_as_the_trial_number() {
    let text = report("nodes,lap,tps\n1,1,97\n1,2,93\n1,3,95\n3,1,71\n3,2,73\n3,3,69\n").unwrap();
    assert!(text.contains(r#"add --columns trial=\"lap\""#), "{text}");
}

#[test]
fn a_text_that_differs_in_every_row_gets_advice_only_if_no_row_needs_it() {
    let advice = r#"add --columns ignore=\"served_by\""#;
    let needless = "policy,clients,tps,served_by\nrandom,8,1013,a or b\nrandom,64,4021,b or c\n\
        nearest,8,1517,only a\nnearest,64,6113,mostly c\n";
    let text = report(needless).unwrap();
    assert!(text.contains(advice), "{text}");
    let needed = "served_by,tps\nraft,1013\npaxos,4021\nzab,1517\n";
    let text = report(needed).unwrap();
    assert!(!text.contains(advice), "{text}");
}

#[test]
fn the_advice_on_a_trial_column_precedes_the_table() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    for first in [0, 1] {
        let row = |nodes: usize, i: usize| format!("{nodes},{i},{}\n", 9871 / nodes + 13 * i);
        let rows = (first..first + 40).flat_map(|i| [row(3, i), row(5, i)]);
        fs::write(&path, format!("nodes,i,tps\n{}", rows.collect::<String>())).unwrap();
        let report = ForeignReport::of_tables(std::slice::from_ref(&path), &Choices::default());
        let text = report.unwrap().terminal();
        let (above, below) = text.split_once("throughput").unwrap();
        assert!(above.contains("trial=\"i\""), "{text}");
        assert!(!below.contains("trial=\"i\""), "{text}");
    }
}

#[test]
fn the_name_of_its_column_selects_the_p50() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("stats.csv");
    fs::write(&path, "median,50%\n118.5ms,120ms\n").unwrap();
    for metric in ["", "50%", "p50", "p50_ms"] {
        assert_eq!(table(&query(&path), "", "", metric)[0]["p50_ms"], 120);
    }
}

#[test]
fn a_percentile_column_is_a_setting_only_if_the_user_says_so() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("stats.csv");
    for name in ["66%", "99.99%", "100 %"] {
        let rows = "/,417.3,2\n/items,433.9,2\n/cart,212.1,30\n/pay,98.7,30\n";
        fs::write(&path, format!("Name,Requests/s,{name}\n{rows}")).unwrap();
        let labels = |columns: &str| {
            let chosen = Query {
                choices: Some(columns.parse().unwrap()),
                ..query(&path)
            };
            let rows = table(&chosen, "", "", "throughput");
            let keys = rows[0].as_object().unwrap().keys();
            keys.filter(|key| key.starts_with("label_")).count()
        };
        assert_eq!(labels(""), 1, "{name}");
        assert_eq!(labels(&format!("label={name},label=Name")), 2, "{name}");
    }
}
