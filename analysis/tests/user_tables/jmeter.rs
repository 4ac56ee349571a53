//! JMeter's standard columns have fixed meanings.

use std::fs;
use std::path::Path;

use serde_json::Value;
use telegraft_analysis::report::ForeignReport;
use telegraft_analysis::report::query::Query;

use super::outcomes::{cdf, error_rates, messages, write_log};
use crate::query::{points, table};

const HEADER: &str = "timeStamp,elapsed,label,responseCode,responseMessage,threadName,dataType,success,\
    failureMessage,bytes,sentBytes,grpThreads,allThreads,URL,Latency,IdleTime,Connect";

const OK: &str = "200,OK";

#[derive(Clone)]
struct Sample {
    label: &'static str,
    elapsed: usize,
    /// The code and the message.
    response: &'static str,
    success: bool,
    failure_message: String,
    threads: usize,
    url: &'static str,
    connect: usize,
}

fn sample(label: &'static str, elapsed: usize) -> Sample {
    Sample {
        label,
        elapsed,
        response: OK,
        success: true,
        failure_message: String::new(),
        threads: 4,
        url: "http://chat.example/rooms",
        connect: 0,
    }
}

fn text(samples: impl IntoIterator<Item = Sample>) -> String {
    let mut text = format!("{HEADER}\n");
    for (nth, sample) in samples.into_iter().enumerate() {
        let Sample {
            label,
            elapsed,
            response,
            success,
            failure_message,
            threads,
            url,
            connect,
        } = sample;
        let start = 1_790_000_000_000 + 7 * nth;
        let thread = ["Readers 1-1", "Writers 2-1"][nth % 2];
        let bytes = [310, 640][nth % 2];
        text += &format!(
            "{start},{elapsed},{label},{response},{thread},text,{success},{failure_message},\
             {bytes},120,{threads},{threads},{url},{},0,{connect}\n",
            elapsed / 2
        );
    }
    text
}

/// Each sampler has the times 1 to 200 ms, times its factor. The slowest requests open connections.
fn two_samplers() -> Vec<Sample> {
    let requests = (1..=200).flat_map(|ms| {
        [("list", 1), ("post", 2)].map(|(label, factor)| Sample {
            connect: if ms > 195 { 90 } else { 0 },
            threads: if ms < 3 { 1 } else { 4 },
            ..sample(label, ms * factor)
        })
    });
    requests.collect()
}

/// Returns the labels and one metric of each row.
fn rows(query: &Query, metric: &str, key: &str) -> Vec<String> {
    let describe = |row: &Value| {
        let cells = row.as_object().unwrap().iter();
        let mut labels: Vec<String> = cells
            .filter_map(|(name, cell)| Some(format!("{}={cell} ", name.strip_prefix("label_")?)))
            .collect();
        labels.sort();
        format!("{}{}", labels.concat().replace('"', ""), row[key])
    };
    table(query, "", "", metric).iter().map(describe).collect()
}

fn p99(dir: &Path, log: &str, columns: &str) -> Vec<String> {
    rows(&write_log(dir, log, columns), "p99", "p99_ms")
}

fn report(query: &Query) -> Value {
    let report = ForeignReport::of_tables(&query.paths, query.choices.as_ref().unwrap());
    serde_json::from_str(&report.unwrap().json()).unwrap()
}

#[test]
fn only_the_label_splits_a_log_and_elapsed_is_the_latency() {
    let dir = tempfile::tempdir().unwrap();
    let log = text(two_samplers());
    let expected = ["label=list 198", "label=post 396"];
    for columns in ["", "unit=ms", "latency=elapsed", "latency=elapsed,unit=ms"] {
        assert_eq!(p99(dir.path(), &log, columns), expected, "{columns}");
    }
    let with_units = log.replacen('\n', &format!("\nms,ms{}\n", ",".repeat(15)), 1);
    let with_spaces = log.replace("timeStamp", "Time Stamp");
    for saved in [log.to_lowercase(), with_units, with_spaces] {
        assert_eq!(p99(dir.path(), &saved, ""), expected);
    }
    let curves = points(&write_log(dir.path(), &log, ""), cdf());
    assert_eq!(curves.last().unwrap()["x"], 400.0);
}

#[test]
fn the_report_prints_the_default_and_names_no_guess() {
    let dir = tempfile::tempdir().unwrap();
    let report = report(&write_log(dir.path(), &text(two_samplers()), ""));
    let text = report.to_string();
    let default = "--columns latency=elapsed,unit=ms,label=label,successes=success";
    assert!(text.contains(default), "{text}");
    assert!(
        !text.contains("guess") && !text.contains("is read as"),
        "{text}"
    );
    // Of 400 times, 400, 398, 396 and 394 ms are above the p99.
    assert_eq!(report["tables"]["pooled"]["rows"][0]["p99_ms"], 392);
}

#[test]
fn the_users_columns_override_the_default() {
    let dir = tempfile::tempdir().unwrap();
    let log = text(two_samplers());
    let first_byte = p99(dir.path(), &log, "latency=Latency");
    assert_eq!(first_byte, ["label=list 99", "label=post 198"]);
    assert_eq!(p99(dir.path(), &log, "ignore=label"), ["392"]);
    assert_eq!(
        p99(dir.path(), &log, "ignore=label,label=threadName"),
        ["threadName=Readers 1-1 198", "threadName=Writers 2-1 396"]
    );
}

#[test]
fn failures_have_their_own_rows_but_no_url_splits_the_error_rate() {
    let dir = tempfile::tempdir().unwrap();
    let redirected = (0..40).map(|nth| match nth % 4 {
        0 => Sample {
            response: "504,Gateway Timeout",
            success: false,
            url: "http://chat.example/",
            ..sample("home", 900)
        },
        _ => sample("home", 20),
    });
    let log = text(redirected.chain(vec![sample("list", 5); 10]));
    let query = write_log(dir.path(), &log, "");
    assert_eq!(
        rows(&query, "error-rate", "errors_percent"),
        [
            "label=home responseCode=200 responseMessage=OK success=true 25",
            "label=home responseCode=504 responseMessage=Gateway Timeout success=false 25",
            "label=list responseCode=200 responseMessage=OK success=true 0",
        ]
    );
}

#[test]
fn success_decides_and_a_contradicting_status_gets_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let mut samples = vec![sample("post", 5); 10];
    samples[3].response = "503,Service Unavailable";
    let log = text(samples);
    let query = write_log(dir.path(), &log, "");
    assert_eq!(error_rates(&query), "0");
    let warning = "Counted as successful: 1 request with a 5xx status";
    assert!(messages(&query).contains(warning));
    let by_status = write_log(dir.path(), &log, "errors=responseCode");
    assert_eq!(error_rates(&by_status), "10");
}

#[test]
fn many_or_long_assertion_messages_are_pooled() {
    let dir = tempfile::tempdir().unwrap();
    let messages: [fn(usize) -> String; 2] = [|ms| format!("It took {ms} ms"), |_| "x".repeat(600)];
    for message in messages {
        let samples = (0..200).map(|ms| Sample {
            success: ms < 150,
            failure_message: if ms < 150 { String::new() } else { message(ms) },
            ..sample("post", ms)
        });
        let query = write_log(dir.path(), &text(samples), "");
        assert_eq!(
            rows(&query, "count", "requests"),
            ["success=true 150", "success=false 50"]
        );
    }
}

#[test]
fn the_threads_split_a_stepped_test_but_no_ramp_up() {
    let dir = tempfile::tempdir().unwrap();
    let counts = |plateaus: &[(usize, usize)]| {
        let samples = plateaus.iter().flat_map(|&(threads, requests)| {
            let sample = Sample {
                threads,
                ..sample("post", 5)
            };
            vec![sample; requests]
        });
        let query = write_log(dir.path(), &text(samples), "");
        rows(&query, "count", "requests").join(", ")
    };
    assert_eq!(
        counts(&[(1, 40), (50, 900)]),
        "allThreads=1 40, allThreads=50 900"
    );
    assert_eq!(
        counts(&[(1, 40), (2, 80), (3, 120)]),
        "allThreads=1 40, allThreads=2 80, allThreads=3 120"
    );
    assert_eq!(
        counts(&[(1, 100), (2, 150), (3, 700)]),
        "allThreads=1 100, allThreads=2 150, allThreads=3 700"
    );
    assert_eq!(counts(&[(1, 40), (2, 80), (3, 900)]), "1020");
    assert_eq!(counts(&[(10, 900), (5, 3)]), "903");
}

#[test]
fn a_note_names_pooled_threads_but_no_other_standard_column() {
    let dir = tempfile::tempdir().unwrap();
    let text = messages(&write_log(dir.path(), &text(two_samplers()), ""));
    let note = r#"Requests that differ in "allThreads" are pooled"#;
    assert!(text.contains(note), "{text}");
}

#[test]
fn a_further_column_of_errors_decides_unless_the_user_names_the_outcome() {
    let dir = tempfile::tempdir().unwrap();
    let log = format!(
        "timeStamp,elapsed,label,success,error\n{}2,9,post,true,timeout\n",
        "1,4,post,true,\n".repeat(4)
    );
    assert_eq!(error_rates(&write_log(dir.path(), &log, "")), "20");
    let chosen = write_log(dir.path(), &log, "successes=success");
    assert_eq!(error_rates(&chosen), "0");
}

#[test]
fn a_single_sampler_without_failures_adds_no_column() {
    let dir = tempfile::tempdir().unwrap();
    let log = text((1..=100).map(|ms| sample("post", ms)));
    let report = report(&write_log(dir.path(), &log, ""));
    assert_eq!(report["tables"]["summary"]["columns"][0]["key"], "requests");
}

#[test]
fn a_further_column_is_still_guessed_at() {
    let dir = tempfile::tempdir().unwrap();
    let log = "timeStamp,elapsed,label,success,system\n1,4,post,true,raft\n2,6,post,true,paxos\n";
    assert_eq!(
        rows(&write_log(dir.path(), log, ""), "mean", "mean_ms"),
        ["system=raft 4", "system=paxos 6"]
    );
}

#[test]
fn another_log_with_similar_names_gets_no_default() {
    let dir = tempfile::tempdir().unwrap();
    let log = "timestamp,elapsed,label,success,thread_name,latency_ms\n1,60,post,true,main,4\n\
        2,61,post,true,main,6\n3,62,post,true,main,8\n";
    assert_eq!(
        rows(&write_log(dir.path(), log, ""), "mean", "mean_ms"),
        ["6"]
    );
}

#[test]
fn a_log_needs_no_option() {
    let log = text(two_samplers());
    let plain: Value = serde_json::from_str(&super::report(&log).unwrap()).unwrap();
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(plain, report(&write_log(dir.path(), &log, "")));
}

#[test]
fn a_column_that_the_command_names_is_a_setting() {
    let dir = tempfile::tempdir().unwrap();
    let samples = [("http://a/read", 40, 14), ("http://a/send", 50, 204)];
    let samples = samples.map(|(url, threads, ms)| Sample {
        url,
        threads,
        ..sample("post", ms)
    });
    let log = text(samples.iter().cycle().take(200).cloned());
    let mut query = write_log(dir.path(), &log, "");
    let by_url = table(&query, "URL", "", "p50");
    assert_eq!(by_url[0]["label_URL"], "http://a/read");
    assert_eq!([&by_url[0]["p50_ms"], &by_url[1]["p50_ms"]], [14, 204]);
    for (filter, mean) in [
        ("grpThreads=40", 14),
        ("dataType=text", 109),
        ("success=true", 109),
    ] {
        query.filters = vec![filter.parse().unwrap()];
        assert_eq!(
            table(&query, "", "", "mean")[0]["mean_ms"],
            mean,
            "{filter}"
        );
    }
}

/// Three samplers with their own status codes. Each sends a request every 100 ms, which takes 1 to
/// 200 ms. After these, `search` has 50 failures of 900 ms, each with its own message.
fn three_samplers() -> String {
    let mut log =
        "timeStamp,elapsed,label,responseCode,responseMessage,success,failureMessage\n".to_owned();
    let start = |nth: u64| 1_790_000_000_000 + 100 * nth;
    for nth in 0..200 {
        for sampler in ["browse,200,OK", "upload,201,Created", "search,200,OK"] {
            log += &format!("{},{},{sampler},true,\n", start(nth), nth + 1);
        }
    }
    for nth in 200..250 {
        log += &format!("{},900,search,503,Busy,false,try {nth}\n", start(nth));
    }
    log
}

#[test]
fn one_table_has_each_sampler_and_their_total() {
    let report: Value = serde_json::from_str(&super::report(&three_samplers()).unwrap()).unwrap();
    let rows = report["tables"]["aggregate"]["rows"].as_array().unwrap();
    let expected = [
        ("browse", 200.0, 0.0, 200.0 / 20.1),
        ("upload", 200.0, 0.0, 200.0 / 20.1),
        ("search", 250.0, 20.0, 200.0 / 25.8),
        ("all samplers", 650.0, 100.0 / 13.0, 600.0 / 25.8),
    ];
    assert_eq!(rows.len(), expected.len());
    for (row, (label, requests, errors, per_s)) in rows.iter().zip(expected) {
        assert_eq!(row["label_label"], label);
        for (key, value) in [
            ("requests", requests),
            ("errors_percent", errors),
            ("ops_per_s", per_s),
            ("mean_ms", 100.5),
            ("p50_ms", 100.0),
            ("p90_ms", 180.0),
            ("p99_ms", 198.0),
        ] {
            let found = row[key].as_f64().unwrap();
            assert!((found - value).abs() < 1e-3, "{label} {key}: {found}");
        }
    }
}

#[test]
fn the_terminal_fits_one_screen_and_the_page_has_no_plot_along_an_outcome() {
    let dir = tempfile::tempdir().unwrap();
    let query = write_log(dir.path(), &three_samplers(), "");
    let report = ForeignReport::of_tables(&query.paths, query.choices.as_ref().unwrap()).unwrap();
    let text = anstream::adapter::strip_str(&report.terminal()).to_string();
    // The command adds a line with the path of the page.
    assert!(text.lines().count() < 24, "{text}");
    assert!(
        text.lines().all(|line| line.chars().count() <= 80),
        "{text}"
    );
    assert_eq!(text.matches("JMeter").count(), 1, "{text}");
    assert!(text.contains("Counted as failed: 50 requests"), "{text}");
    assert!(text.contains("650 requests of 3 configurations"), "{text}");
    assert!(!text.contains("untested"), "{text}");

    let out = dir.path().join("out");
    report.write(&out).unwrap();
    let page = fs::read_to_string(out.join("report.md")).unwrap();
    assert!(!page.contains("confounded"), "{page}");
    assert!(page.find("all samplers").unwrap() < page.find("plots/").unwrap());
    let plots = fs::read_dir(out.join("plots")).unwrap();
    let (shown, hidden): (Vec<String>, Vec<String>) = plots
        .map(|file| file.unwrap().file_name().into_string().unwrap())
        .filter(|name| name.ends_with(".svg"))
        .partition(|name| page.contains(name));
    assert_eq!(shown, ["by-label1.svg"]);
    assert!(!hidden.is_empty());
    assert!(out.join("tables/effects.csv").exists());
}

#[test]
fn a_throughput_or_a_percentile_makes_a_table_of_runs() {
    let report = |last_columns: &str, last_cells: &str| {
        let mut table = format!("timeStamp,label,run,elapsed,success,{last_columns}\n");
        for (nth, label) in ["raft", "raft", "paxos", "paxos"].iter().enumerate() {
            let start = 1_800_000_000 + 70 * nth;
            let run = nth % 2 + 1;
            table += &format!("{start},{label},{run},30,{},{last_cells}\n", 27_000 + nth);
        }
        super::report(&table).unwrap()
    };
    for metric in ["throughput", "p99_ms"] {
        let text = report(metric, "900");
        assert!(text.contains("4 runs of 2 configurations"), "{text}");
    }
    // JMeter can add a user's variables to each request.
    for column in ["responseCode", "allThreads", "Connect"] {
        let text = report(&format!("{column},throughput"), "200,900");
        assert!(text.contains("This is a JMeter log"), "{text}");
    }
}
