//! Each number is the same in all outputs that have it.

use std::fs;

use telegraft_analysis::report::query::{TableFormat, TableLayout};

use crate::fixtures::steady_sweep;
use crate::measured;
use crate::query::{filtered, query, report_tables, table};

#[test]
fn election_times_are_those_of_their_file_in_the_report_and_in_table() {
    let path = measured("elections");
    let mut reader = csv::Reader::from_path(path.join("elections.csv")).unwrap();
    let header = reader.headers().unwrap().clone();
    let column = |name| header.iter().position(|other| other == name).unwrap();
    let records = reader.records().map(Result::unwrap);
    // This is the only configuration with the default timeout.
    let own =
        records.filter(|record| record[column("run_id")].starts_with("telegraft-5-send-only-t"));
    let mut times_ms: Vec<f64> = own
        .map(|record| record[column("elected_ms")].parse().unwrap())
        .collect();
    times_ms.sort_by(f64::total_cmp);
    let at = |percent: usize| times_ms[(times_ms.len() * percent).div_ceil(100).max(1) - 1];
    let mean_ms = times_ms.iter().sum::<f64>() / times_ms.len() as f64;

    let tables = report_tables(&path);
    let reported = tables["elections"]["rows"]
        .as_array()
        .unwrap()
        .last()
        .unwrap();
    let selection = filtered(&path, "op=election election-timeout=default");
    let queried = &table(&selection, "", "", "p50 p99 mean max election-time")[0];
    for (key, true_ms, rows) in [
        ("min_ms", at(0), &[reported][..]),
        ("p50_ms", at(50), &[reported, queried]),
        ("election_p50_ms", at(50), &[queried]),
        ("p99_ms", at(99), &[reported, queried]),
        ("max_ms", at(100), &[reported, queried]),
        ("mean_ms", mean_ms, &[reported, queried]),
    ] {
        for row in rows {
            let found_ms = row[key].as_f64().unwrap();
            assert!((found_ms - true_ms).abs() < 0.001, "{key}: {true_ms} {row}");
        }
    }
}

#[test]
fn a_count_and_its_interval_have_all_whole_digits() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("sizes.csv");
    let rows = "codec,rep,mean_ms,bytes\n\
        plain,1,41.9,15492531\nplain,2,42.6,15492531\nplain,3,43.3,15492531\n\
        packed,1,33.8,1234560\npacked,2,34.5,1234570\npacked,3,35.2,1234580\n";
    fs::write(&path, rows).unwrap();
    let layout = TableLayout {
        format: TableFormat::Markdown,
        ..TableLayout::default()
    };
    let text = String::from_utf8(query(&path).table(&layout).unwrap().bytes).unwrap();
    // The standard error is 10 / √3, and the t quantile 4.303.
    for cells in [
        "15,492,531 | 15,492,531–15,492,531",
        "1,234,570 | 1,234,545–1,234,595",
    ] {
        assert!(text.contains(cells), "{cells} in {text}");
    }
}

#[test]
fn the_report_and_the_paper_name_each_key_of_a_workload_that_is_not_at_its_default() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    steady_sweep(&path, 3, &[Box::new(|_| {})]);
    let suite = path.join("suite.toml");
    let usual = fs::read_to_string(&suite).unwrap();
    let texts = || {
        let draft = crate::default_draft(std::slice::from_ref(&path)).unwrap();
        let method = crate::paper::paper(&path)("method").replace("\\,\\%", " %");
        [draft.report().markdown.clone(), method]
    };
    let usual_texts = texts();
    for (before, key, phrase) in [
        (
            "users = 64",
            "popularity = { zipf = 0.99 },",
            "popularity Zipf(0.99)",
        ),
        (
            "users = 64",
            "room_sizes = { hot = { rooms = 2, share = 0.5 } },",
            "sizes 50 % in 2 hot rooms",
        ),
        ("users = 64", "prefill = 7,", "7 messages prefilled"),
        ("weight = 10", "limit = 33,", "up to 33 messages"),
        ("weight = 10", "page = \"latest\",", "latest 50 messages"),
        (
            "clients = 64",
            "think = { exponential = \"1ms\" },",
            "exponential think",
        ),
        (
            "message_bytes",
            "listening = { users = 9, on = \"leader\" }\n",
            "9 listeners on the leader",
        ),
        ("message_bytes", "max_errors = 0.2\n", "20 % errors"),
    ] {
        fs::write(&suite, usual.replace(before, &format!("{key} {before}"))).unwrap();
        for (text, usual_text) in texts().iter().zip(&usual_texts) {
            assert!(text.contains(phrase), "{phrase} in {text}");
            assert!(!usual_text.contains(phrase), "{phrase}");
        }
    }
}
