//! Several files, request logs, and the rules for numbered trials.

use std::fs;

use serde_json::Value;
use telegraft_analysis::report::ForeignReport;
use telegraft_import::{Choices, RowKind};

fn report(files: &[(&str, &str)], choices: &Choices) -> Result<Value, String> {
    let dir = tempfile::tempdir().unwrap();
    let write = |(name, text): &(&str, &str)| {
        fs::write(dir.path().join(name), text).unwrap();
        dir.path().join(name)
    };
    let paths: Vec<_> = files.iter().map(write).collect();
    let report = ForeignReport::of_tables(&paths, choices).map_err(|error| error.to_string())?;
    Ok(serde_json::from_str(&report.json()).unwrap())
}

fn default_report(text: &str) -> Value {
    report(&[("t.csv", text)], &Choices::default()).unwrap()
}

fn each_row(kind: RowKind) -> Choices {
    let mut choices = Choices::default();
    choices.each_row = Some(kind);
    choices
}

/// Returns a column of the summary, with spaces between its values.
fn column(report: &Value, key: &str) -> String {
    let rows = report["tables"]["summary"]["rows"].as_array().unwrap();
    let cells: Vec<_> = rows.iter().map(|row| row[key].to_string()).collect();
    cells.join(" ").replace('"', "")
}

fn warnings(report: &Value) -> String {
    let findings = report["findings"]["findings"].as_array().unwrap();
    let texts = findings.iter().map(|text| text.as_str().unwrap());
    texts.filter(|text| text.starts_with('⚠')).collect()
}

#[test]
fn each_file_keeps_its_own_dialect_and_column_order() {
    let files = [
        ("nodes3_run1.csv", "tps,p99_ms\n1000,2.500\n"),
        ("nodes3_run2.csv", "P99_ms;TPS\n2,5;1.200\n"),
        ("nodes5_run1.csv", "tps\n700\n"),
    ];
    let json = report(&files, &Choices::default()).unwrap();
    assert_eq!(column(&json, "replicas"), "3 5");
    assert_eq!(column(&json, "ops_per_s"), "1100 700");
    assert_eq!(column(&json, "p99_ms"), "2.5 null");
    assert!(warnings(&json).contains("nodes5_run1.csv"));
}

#[test]
fn a_path_that_repeats_a_column_adds_no_label() {
    let files = [
        ("n3.csv", "nodes,tps\n3,90\n"),
        ("n5.csv", "nodes,tps\n5,70\n"),
    ];
    let json = report(&files, &Choices::default()).unwrap();
    assert_eq!(
        json["tables"]["summary"],
        default_report("nodes,tps\n3,90\n5,70\n")["tables"]["summary"]
    );
}

#[test]
fn an_error_names_its_file() {
    for (name, text) in [
        ("b.csv", "tps\n7x\n"),
        ("b.csv", "tps\n"),
        ("b.csv", ""),
        ("a.csv", "tps\n5\n"),
    ] {
        let error =
            report(&[("a.csv", "tps\n5\n"), (name, text)], &Choices::default()).unwrap_err();
        assert!(error.contains(name), "{error}");
    }
}

#[test]
fn request_logs_need_the_each_row_option_and_give_exact_percentiles() {
    // The headers of extra columns, and their cells in a given row.
    type ExtraColumns = (&'static str, fn(usize) -> String);
    let extras: [ExtraColumns; 10] = [
        ("retries", |at| (at % 9).saturating_sub(6).to_string()),
        ("ramp", |at| (at / 3).min(4).to_string()),
        ("iteration", |at| at.to_string()),
        ("seq", |at| at.to_string()),
        ("key", |at| format!("k{}", at * 7 % 190)),
        ("client,n", |at| format!("{},{}", at % 10, at / 10)),
        ("run", |at| (at / 20).to_string()),
        ("timestamp", |at| (1_772_368_205_123 + at).to_string()),
        ("qps", |_| "500".to_owned()),
        ("commit_latency_ms", |at| format!("{at}.5")),
    ];
    for (extra_headers, cells) in extras {
        for setting_header in ["nodes", "k"] {
            // A permutation of 1 to 200, times the setting's value.
            let row =
                |value, at| format!("{value},{},{}\n", cells(at), value * (at * 37 % 200 + 1));
            let rows: String = (0..200).flat_map(|at| [row(3, at), row(5, at)]).collect();
            let files = [(
                "t.csv",
                &*format!("{setting_header},{extra_headers},latency_ms\n{rows}"),
            )];
            let error = report(&files, &Choices::default()).expect_err(extra_headers);
            assert!(error.contains("--each-row request") && error.contains("--each-row trial"));
            let json = report(&files, &each_row(RowKind::Request)).unwrap();
            let found = [
                "requests",
                "mean_ms",
                "p50_ms",
                "p99_ms",
                "p999_ms",
                "mean_95_ms",
            ]
            .map(|key| column(&json, key));
            let expected = [
                "200 200",
                "301.5 502.5",
                "300 500",
                "594 990",
                "null null",
                "null null",
            ];
            assert_eq!(found, expected, "{setting_header},{extra_headers}");
        }
    }
}

#[test]
fn bare_latencies_are_trials_by_choice_or_with_a_warning() {
    let many = format!("latency_ms\n5\n{}", "4\n".repeat(39));
    let json = report(&[("t.csv", &many)], &each_row(RowKind::Trial)).unwrap();
    assert_eq!([column(&json, "trials"), warnings(&json)], ["40", ""]);
    assert!(warnings(&default_report("latency_ms\n4\n5\n")).contains("--each-row request"));
    let renamed = many.replace("latency", "took");
    assert!(report(&[("t.csv", &renamed)], &"latency=took_ms".parse().unwrap()).is_err());
}

#[test]
fn failed_requests_stay_visible_in_a_long_log() {
    let log = format!(
        "status,latency_ms\n{}503,1\n504,\n",
        "200,8\n".repeat(12_000)
    );
    let json = report(&[("t.csv", &log)], &each_row(RowKind::Request)).unwrap();
    assert_eq!(column(&json, "requests"), "12000 1 1");
    assert_eq!(column(&json, "without_latency"), "0 0 1");
    assert_eq!(column(&json, "mean_ms"), "8 1 null");
}

#[test]
fn an_unknown_counter_is_shown_and_splits_no_numbered_trials() {
    for pattern in 1..80_u32 {
        // The four base-3 digits of `pattern` choose the counter's value in each trial.
        let counts = [1, 3, 9, 27].map(|power| pattern / power % 3 * 2000);
        let row = |nodes, run: usize| format!("{nodes},{run},9{run},{}\n", counts[run]);
        let rows: String = (0..4).flat_map(|run| [row(3, run), row(5, run)]).collect();
        let json = default_report(&format!("nodes,run,tps,non_2xx\n{rows}"));
        assert_eq!(column(&json, "trials"), "4 4", "{counts:?}");
        if counts != [2000; 4] {
            let mean = counts.iter().sum::<u32>() / 4;
            assert_eq!(column(&json, "other_non_2xx"), format!("{mean} {mean}"));
        }
    }
    assert_eq!(
        column(
            &default_report("run,tps,non_2xx\n1,90,0\n2,91,12\n3,92,4300\n"),
            "trials"
        ),
        "3"
    );
}

#[test]
fn empty_cells_are_read_as_missing_values() {
    let json = default_report("name,mean_ms,items_per_second\na,2,\nb,3,\n");
    assert!(!json["findings"].to_string().contains("items_per_second"));
    let json =
        default_report("setup,metric,value,unit\na,throughput,,ops/s\nb,throughput,70,ops/s\n");
    assert_eq!(column(&json, "ops_per_s"), "null 70");
}

#[test]
fn an_ambiguous_decimal_mark_can_be_chosen() {
    let files = [("t.tsv", "nodes\tp99_ms\n3\t2.451\n")];
    let mut choices = Choices::default();
    assert!(report(&files, &choices).unwrap_err().contains("--decimal"));
    for (mark, expected) in [('.', "2.451"), (',', "2451")] {
        choices.decimal = Some(mark);
        assert_eq!(
            column(&report(&files, &choices).unwrap(), "p99_ms"),
            expected
        );
    }
}

#[test]
fn a_chosen_decimal_mark_leaves_unambiguous_files_alone() {
    let mut choices = Choices::default();
    choices.decimal = Some(',');
    let files = [
        ("a.csv", "tps;p99_ms\n9;2,451\n"),
        ("b.csv", "tps,p99_ms\n9,9.125\n"),
    ];
    assert_eq!(
        column(&report(&files, &choices).unwrap(), "p99_ms"),
        "2.451 9.125"
    );
}

#[test]
fn failed_requests_are_counted_separately() {
    let messages: String = (0..40)
        .map(|at| format!("8,\n1,refused on port {at}\n"))
        .collect();
    for (log, means) in [
        (format!("latency_ms,error\n{messages}"), "8 1"),
        (format!("latency_ms,status\n{}", "1,503\n".repeat(40)), "1"),
        (
            format!("latency_ms,success\n{}", "1,false\n".repeat(40)),
            "1",
        ),
    ] {
        let json = report(&[("t.csv", &log)], &each_row(RowKind::Request)).unwrap();
        assert_eq!(column(&json, "mean_ms"), means);
        assert!(warnings(&json).contains("40 requests"), "{log}");
    }
}

#[test]
fn log_mean_ignores_running_averages_timestamps_and_missing_latencies() {
    let rows: String = (0..1600)
        .map(|at| format!("put,{},4,4.{at}1\n", 7001 + at / 40))
        .collect();
    let log = format!("op,end_time,latency_ms,avg_latency_ms\n{rows}");
    let refusal = report(&[("t.csv", &log)], &Choices::default()).unwrap_err();
    assert!(refusal.ends_with("--each-row request"), "{refusal}");
    for (log, count) in [(&*log, "1600"), ("op,latency_ms\nput,4\nput,\n", "2")] {
        let json = report(&[("t.csv", log)], &each_row(RowKind::Request)).unwrap();
        assert_eq!(
            [column(&json, "requests"), column(&json, "mean_ms")],
            [count, "4"]
        );
    }
}

#[test]
fn the_decimal_mark_is_inferred_from_measured_columns() {
    for table in [
        "version;tps;p99\n3.5;1.200;2,5ms\n",
        "nodes;tps;hits\n3;1.200;0,7312\n3;1.200;0,7345\n",
        "tps,p99_ms\n\"1,200\",2.451\n",
        "tps;p99_ms\n1.200;1.002,5\n",
    ] {
        assert_eq!(
            column(&default_report(table), "ops_per_s"),
            "1200",
            "{table}"
        );
    }
    for table in ["version;tps\n3.5;1.200\n", "tps;errors\n9;1.200\n"] {
        let error = report(&[("t.csv", table)], &Choices::default()).unwrap_err();
        assert!(error.contains("--decimal"), "{error}");
    }
}

#[test]
fn a_log_may_be_cut_anywhere_in_its_last_line() {
    for (header, line) in [
        ("op,latency_ms,ok", "\"put\",12.5,true"),
        ("op,latency", "put,12.5ms"),
    ] {
        for length in 1..=line.len() {
            let log = format!("{header}\n{line}\n{line}\n{}", &line[..length]);
            let json = report(&[("t.csv", &log)], &each_row(RowKind::Request)).unwrap();
            let is_cut = length < line.len();
            assert_eq!(
                column(&json, "requests"),
                if is_cut { "2" } else { "3" },
                "{log}"
            );
            assert_eq!(warnings(&json).contains("cut off"), is_cut, "{log}");
        }
    }
    let json = report(
        &[("t.csv", "latency_ms\n12\n1")],
        &each_row(RowKind::Request),
    )
    .unwrap();
    assert!(warnings(&json).contains("may be cut off"));
}

#[test]
fn a_malformed_latency_with_digits_is_an_input_error() {
    for cell in ["12x", "E503", "-1x", "1e99"] {
        let log = format!("latency_ms\n4\n{cell}\n4\n");
        let error = report(&[("t.csv", &log)], &each_row(RowKind::Request)).unwrap_err();
        assert!(error.contains("line 3"), "{error}");
    }
}

#[test]
fn p50_prefers_the_percentile_column() {
    let json = default_report("median_ms,50% (ms)\n118.5,120\n");
    assert_eq!(column(&json, "p50_ms"), "120");
}

#[test]
fn a_unit_in_the_header_of_the_values_applies_to_latencies_without_their_own() {
    let json = default_report(
        "nodes,metric,value_us\n3,p50,1500\n3,p99_ms,7\n3,tps,90\n3,max,9100\n5,max,9700\n",
    );
    let found = ["p50_ms", "p99_ms", "ops_per_s", "other_max (us)"].map(|key| column(&json, key));
    assert_eq!(found, ["1.5 null", "7 null", "90 null", "9100 9700"]);
}

#[test]
fn numbered_files_are_trials_although_one_is_missing() {
    for (numbers, trials) in [
        ("1 2 4", "3"),
        ("1 3", "2"),
        ("2 4 5", "3"),
        ("1 3 5", "1 1 1"),
        ("1 2 4 8", "1 1 1 1"),
        ("100 500", "1 1"),
    ] {
        let names: Vec<String> = numbers
            .split(' ')
            .map(|number| format!("run{number}.csv"))
            .collect();
        let files: Vec<_> = names
            .iter()
            .map(|name| (name.as_str(), "tps\n90\n"))
            .collect();
        let json = report(&files, &Choices::default()).unwrap();
        assert_eq!(column(&json, "trials"), trials, "{numbers}");
    }
}

#[test]
fn a_guessed_split_is_also_shown_pooled() {
    let mut log = "system,cache,latency_ms\n".to_owned();
    for (system, factor) in [("raft", 1), ("paxos", 2)] {
        for nth in 1..=400 {
            let (cache, ms) = if nth % 40 == 0 {
                ("miss", 300 + nth)
            } else {
                ("hit", 20)
            };
            log += &format!("{system},{cache},{}\n", factor * ms);
        }
    }
    let json = report(&[("t.csv", &log)], &each_row(RowKind::Request)).unwrap();
    assert_eq!(column(&json, "p99_ms"), "20 null 40 null");
    for (row, p99, mean) in [(0, 540.0, 32.5), (1, 1080.0, 65.0)] {
        let pooled = &json["tables"]["pooled"]["rows"][row];
        let found = ["requests", "p99_ms", "mean_ms"].map(|key| pooled[key].as_f64().unwrap());
        assert_eq!(found, [400.0, p99, mean]);
    }
    assert!(warnings(&json).contains("pooled p99 is 540 ms, with system raft"));
}
