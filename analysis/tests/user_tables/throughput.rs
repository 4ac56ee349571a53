//! The throughput of a request log.

use std::fs;

use serde_json::Value;
use telegraft_analysis::report::ForeignReport;
use telegraft_analysis::report::query::{PlotLayout, Query, TableLayout};

use super::outcomes::{logs, messages, write_log};
use crate::query::{points, table};

/// 2027-01-15 08:00:00 UTC.
pub(super) const START_MS: u64 = 1_800_000_000_000;

pub(super) const TIME: &str = "time=start";

/// Returns a log of requests that take 10 ms.
pub(super) fn log(starts: impl IntoIterator<Item = impl ToString>) -> String {
    let rows = starts.into_iter().map(|start| start.to_string() + ",10\n");
    format!("start,latency_ms\n{}", rows.collect::<String>())
}

/// Returns the starts of 100 requests per second.
pub(super) fn steady(from_s: u64, seconds: u64) -> impl DoubleEndedIterator<Item = u64> {
    (0..100 * seconds).map(move |nth| START_MS + 1000 * from_s + 10 * nth)
}

/// Returns the throughput of each row, with two decimals, and with a `!` if it is marked.
pub(super) fn throughputs(query: &Query) -> String {
    let rows = table(query, "", "", "throughput");
    let shown = |row: &Value| match row["ops_per_s"].as_f64() {
        Some(per_s) if row["flags"] == "" => format!("{per_s:.2}"),
        Some(per_s) => format!("{per_s:.2}!"),
        None => "-".to_owned(),
    };
    rows.iter().map(shown).collect::<Vec<_>>().join(" ")
}

fn refusal(query: &Query) -> String {
    let layout = TableLayout {
        metrics: vec!["throughput".to_owned()],
        ..TableLayout::default()
    };
    query.table(&layout).unwrap_err().to_string()
}

pub(super) fn report(query: &Query) -> Value {
    let report = ForeignReport::of_tables(&query.paths, query.choices.as_ref().unwrap());
    serde_json::from_str(&report.unwrap().json()).unwrap()
}

#[test]
fn successes_are_divided_by_the_span_of_all_outcomes_in_any_order() {
    let dir = tempfile::tempdir().unwrap();
    let requests = [
        (2_000, 500, "get", true),
        (1_000, 3_000, "get", true),
        (0, 5, "put", false),
        (3_000, 5, "put", true),
        (4_000, 1_000, "put", false),
        (2_500, 5, "get", true),
    ];
    let mut log = "timeStamp,elapsed,label,success,Latency\n".to_owned();
    for (start, elapsed, label, success) in requests {
        log += &format!("{},{elapsed},{label},{success},1\n", START_MS + start);
    }
    // A request ends after `elapsed`, also if the time to the first byte is the latency.
    for columns in ["", "latency=Latency"] {
        let query = write_log(dir.path(), &log, columns);
        assert_eq!(throughputs(&query), "1.00! 0.20! 0.20!", "{columns}");
    }
    let query = write_log(dir.path(), &log, "");
    let layout = PlotLayout {
        x: "label".to_owned(),
        y: vec!["throughput".to_owned()],
        ..PlotLayout::default()
    };
    assert_eq!(points(&query, layout)[0]["y"], 1.0);
    assert!(table(&query, "", "", "")[0].get("ops_per_s").is_none());
}

#[test]
fn each_spelling_of_the_times_gives_the_same_throughput() {
    let dir = tempfile::tempdir().unwrap();
    let spellings: [fn(u64, u64) -> String; 8] = [
        |s, ms| format!("180000000{s}{ms:03}"),
        |s, ms| format!("180000000{s}.{ms:03}"),
        |s, ms| format!("\"180000000{s},{ms:03}\""),
        |s, ms| format!("180000000{s}{ms:03}000000"),
        |s, ms| format!("2027-01-15T08:00:0{s}.{ms:03}Z"),
        |s, ms| format!("2027-01-15 0{}:00:0{s}.{ms:03}000+0{}:00", s + 1, s),
        |s, ms| format!("2027/01/15 08:00:0{s}.{:02}", ms / 10),
        |s, ms| format!("3/4/2027 8:00:0{s}.{ms:03} PM"),
    ];
    for spell in spellings {
        let starts = (0..300).rev().map(|nth| spell(nth / 100, nth % 100 * 10));
        let query = write_log(dir.path(), &log(starts), TIME);
        assert_eq!(throughputs(&query), "100.00", "{}", spell(0, 0));
    }
    let midnight = log(["2027-01-31 23:59:59.51", "2027-02-01 00:00:00.5"]);
    assert_eq!(
        throughputs(&write_log(dir.path(), &midnight, TIME)),
        "2.00!"
    );
}

#[test]
fn several_files_give_the_union_of_their_spans() {
    let dir = tempfile::tempdir().unwrap();
    let mut paths = Vec::new();
    for (run, from_s) in [(1, 86_400), (2, 0), (3, 5)] {
        paths.push(dir.path().join(format!("run{run}.csv")));
        fs::write(&paths[run - 1], log(steady(from_s, 10))).unwrap();
    }
    // 3,000 requests in 10 s and 15 s.
    assert_eq!(throughputs(&logs(paths, TIME)), "120.00");
}

#[test]
fn the_warning_of_a_pause_names_the_line_where_the_second_run_begins() {
    let dir = tempfile::tempdir().unwrap();
    // The first requests of a run are slow, so later ones complete before them. With the second
    // offset, those later ones start in the next minute.
    for offset_ms in [0, 59_990] {
        let mut text = "start,latency_ms\n".to_owned();
        for begin_ms in [START_MS + offset_ms, START_MS + offset_ms + 3_600_000] {
            let mut requests: Vec<(u64, u64)> = (0..300)
                .map(|nth| (begin_ms + 10 * nth, 400_u64.saturating_sub(25 * nth).max(5)))
                .collect();
            requests.sort_by_key(|(start_ms, latency_ms)| start_ms + latency_ms);
            for (start_ms, latency_ms) in requests {
                text += &format!("{start_ms},{latency_ms}\n");
            }
        }
        let warnings = messages(&write_log(dir.path(), &text, TIME));
        assert!(warnings.contains("before line 302."), "{warnings}");
    }
}

#[test]
fn a_pause_of_over_a_minute_withholds_the_throughput() {
    let dir = tempfile::tempdir().unwrap();
    let paused = |from_s| log(steady(from_s, 10).rev().chain(steady(0, 10)));
    assert_eq!(
        throughputs(&write_log(dir.path(), &paused(70), TIME)),
        "25.00!"
    );
    let query = write_log(dir.path(), &paused(71), TIME);
    assert_eq!(throughputs(&query), "-");
    let cause = "no request is in flight for 61 s before line 1002";
    assert!(messages(&query).contains(cause), "{}", messages(&query));

    let with_slow_request = format!("{}{},70000\n", paused(90), START_MS + 5_000);
    let query = write_log(dir.path(), &with_slow_request, TIME);
    assert_eq!(throughputs(&query), "20.01!");
}

#[test]
fn a_pause_only_affects_the_configurations_that_span_it() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = "timeStamp,elapsed,label,success\n".to_owned();
    // `login` pauses for 99 s, but `browse` is in flight meanwhile.
    for (label, from_s, seconds) in [
        ("login", 0, 1),
        ("browse", 1, 99),
        ("login", 100, 1),
        ("pay", 3_600, 2),
    ] {
        log.extend(steady(from_s, seconds).map(|start| format!("{start},10,{label},true\n")));
    }
    let query = write_log(dir.path(), &log, "");
    assert_eq!(throughputs(&query), "1.98! 100.00 100.00");
    assert!(!messages(&query).contains("pause"));
    let report = report(&query);
    assert!(report["tables"]["aggregate"]["rows"][3]["ops_per_s"].is_null());
    assert!(report["findings"].to_string().contains("for 3,499 s"));
}

#[test]
fn rounded_times_need_a_long_span() {
    let dir = tempfile::tempdir().unwrap();
    for (step_s, steps, expected) in [
        (1, 20, "-"),
        (1, 21, "1.05"),
        (60, 20, "-"),
        (60, 21, "0.02"),
    ] {
        let starts = (0..steps).map(|nth| START_MS / 1000 + step_s * nth);
        let query = write_log(dir.path(), &log(starts), TIME);
        assert_eq!(throughputs(&query), expected);
        let cause = format!("all times are multiples of {step_s} s");
        assert_eq!(messages(&query).contains(&cause), expected == "-");
    }
    let instant = write_log(dir.path(), "start,latency_ms\n1800000000123,0\n", TIME);
    assert_eq!(throughputs(&instant), "-");
}

#[test]
fn a_bad_time_in_a_named_column_is_an_error_without_options_of_a_replay() {
    let dir = tempfile::tempdir().unwrap();
    for (first, second, cause) in [
        ("1800000000000", "", "neither a Unix time"),
        ("1800000000000", "12.5", "neither a Unix time"),
        ("1800000000000", "08:00:01", "neither a Unix time"),
        ("1800000000000", "2027-01-15", "neither a Unix time"),
        ("1800000000000", "1.8E+12", "may be rounded"),
        ("1800000000000", "639355968000000000", ".NET ticks"),
        ("1800000000000", "2027-01-15 08:00:01", "without a zone"),
        ("3/4/2027 23:59:59", "3/5/2027 00:00:01", "ambiguous"),
        ("3/12/2027 23:59:59", "3/13/2027 00:00:01", "ambiguous"),
    ] {
        let error = refusal(&write_log(dir.path(), &log([first, second]), TIME));
        assert!(error.contains("line 3, column \"start\""), "{error}");
        assert!(error.contains(cause) && !error.contains(" --"), "{error}");
    }
}

#[test]
fn a_bad_time_under_jmeters_default_only_costs_the_throughput() {
    let dir = tempfile::tempdir().unwrap();
    let log = "timeStamp,elapsed,label,success\n1.8E+12,4,get,true\n1.8E+12,6,get,true\n";
    let query = write_log(dir.path(), log, "");
    let report = report(&query);
    let row = &report["tables"]["aggregate"]["rows"][0];
    assert_eq!(row["mean_ms"], 5);
    assert!(row["ops_per_s"].is_null());
    assert!(
        report["findings"]
            .to_string()
            .contains("No throughput: line 2")
    );
    assert!(refusal(&query).contains("No throughput: line 2"));
    let named = write_log(dir.path(), log, "time=timeStamp");
    assert!(named.table(&TableLayout::default()).is_err());
}

#[test]
fn a_last_line_that_ends_within_its_time_is_skipped() {
    let dir = tempfile::tempdir().unwrap();
    let log = "latency_ms,start\n10,1800000000000\n10,1800000000490\n10,180000";
    let query = write_log(dir.path(), log, TIME);
    assert_eq!(throughputs(&query), "4.00!");
    assert!(messages(&query).contains("cut off: 1 line (line 4)"));
}

#[test]
fn no_time_column_is_guessed() {
    let dir = tempfile::tempdir().unwrap();
    let log = log(steady(0, 1));
    assert!(refusal(&write_log(dir.path(), &log, "")).contains("--columns time=NAME"));
    let mut trials = write_log(dir.path(), &log, TIME);
    trials.choices.as_mut().unwrap().each_row = None;
    assert!(refusal(&trials).contains("--each-row request"));
}

#[test]
fn without_an_outcome_all_requests_count() {
    let dir = tempfile::tempdir().unwrap();
    let query = write_log(dir.path(), &log(steady(0, 2)), TIME);
    assert!(messages(&query).contains("the throughput counts all requests"));
    let table = &report(&query)["tables"]["aggregate"];
    assert_eq!(table["rows"][0]["ops_per_s"], 100);
    assert!(table["rows"][0]["errors_percent"].is_null());
    assert!(table["caption"].to_string().contains("count all requests"));
}

#[test]
fn an_unclear_outcome_keeps_the_split_table_without_throughput() {
    let dir = tempfile::tempdir().unwrap();
    let log = "start,latency_ms,status\n1800000000000,9,ok\n1800000000100,1,refused\n\
        1800000000490,10,ok\n";
    let query = write_log(dir.path(), log, TIME);
    let tables = &report(&query)["tables"];
    assert!(tables["aggregate"].is_null());
    assert_eq!(tables["summary"]["rows"].as_array().unwrap().len(), 2);
    assert!(refusal(&query).contains("successes=\"status\""));
    let decided = write_log(dir.path(), log, "time=start,successes=status");
    assert_eq!(throughputs(&decided), "4.00! 4.00!");
}

#[test]
fn the_caption_does_not_deny_that_an_unknown_column_has_the_outcome() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = "start,latency_ms,exception\n".to_owned();
    for (nth, start) in steady(0, 3).enumerate() {
        let exception = if nth % 7 == 0 { "IOException" } else { "" };
        log += &format!("{start},{},{exception}\n", 10 + nth % 37);
    }
    let query = write_log(dir.path(), &log, TIME);
    let report = ForeignReport::of_tables(&query.paths, query.choices.as_ref().unwrap());
    let text = anstream::adapter::strip_str(&report.unwrap().terminal()).to_string();
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let caption = "count all requests, because no column is read as the outcome.";
    assert!(text.contains(caption), "{text}");
}

#[test]
fn few_requests_keep_their_value_and_get_one_warning() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = format!("timeStamp,elapsed,label,success\n{START_MS},4,sign in,true\n");
    for (label, requests) in [("browse", 20), ("pay", 19)] {
        let starts = steady(1, 1).take(requests);
        log.extend(starts.map(|start| format!("{start},10,{label},true\n")));
    }
    let query = write_log(dir.path(), &log, "");
    assert_eq!(throughputs(&query), "250.00! 100.00 100.00!");
    let warning = "The throughput of label sign in may be too high, because it has fewer than 20 \
        requests per run. This also affects 1 other configuration.";
    let messages = messages(&query);
    assert!(messages.contains(warning), "{messages}");
    assert_eq!(messages.matches("fewer than 20").count(), 1);
}

#[test]
fn each_file_needs_enough_requests() {
    let dir = tempfile::tempdir().unwrap();
    let mut paths = Vec::new();
    for run in 0..3 {
        paths.push(dir.path().join(format!("run{run}.csv")));
        // One request per second.
        let starts = steady(100 * run, 10).skip(1).step_by(100);
        fs::write(&paths[run as usize], log(starts)).unwrap();
    }
    assert_eq!(throughputs(&logs(paths, TIME)), "1.11!");
}

#[test]
fn k6_logs_the_end_of_a_request_in_whole_seconds() {
    let dir = tempfile::tempdir().unwrap();
    // 150 requests per second queue at a server that serves 100.
    let overloaded = |header: &str, requests: u64| {
        let mut log = format!("{header},timestamp,metric_value\n");
        for nth in 0..requests {
            let end_s = (START_MS + 10 * (nth + 1)) / 1000;
            log += &format!("http_req_duration,{end_s},{}\n", 10 + nth * 10 / 3);
        }
        write_log(
            dir.path(),
            &log,
            "latency=metric_value,unit=ms,time=timestamp",
        )
    };
    // The earliest start is 0.34 s before the first whole second.
    let query = overloaded("metric_name", 4500);
    assert_eq!(throughputs(&query), "99.26");
    assert!(report(&query).to_string().contains("time (the end)"));
    assert_eq!(throughputs(&overloaded("Metric Name", 4500)), "99.26");
    assert_eq!(throughputs(&overloaded("metric_name", 1000)), "-");
    assert_eq!(throughputs(&overloaded("operation", 4500)), "74.99!");
}

#[test]
fn a_header_that_contradicts_the_guessed_unit_gives_both_readings() {
    let dir = tempfile::tempdir().unwrap();
    let read = |name: &str, first: u64, interval: u64| {
        let starts = (0..2000).map(|nth| first + interval * nth);
        let log = log(starts).replacen("start", name, 1);
        let query = write_log(dir.path(), &log, &format!("time={name}"));
        (throughputs(&query), messages(&query))
    };
    assert_eq!(
        read("start_ns", START_MS * 1_000_000, 10_000_000).0,
        "100.00"
    );

    let since_boot_ns = 9 * 86_400 * 1_000_000_000;
    let (shown, warnings) = read("start_ns", since_boot_ns, 10_000_000);
    assert_eq!(shown, "0.10!");
    let warning = "\"start_ns\" is read as a Unix time in us, but its name says ns. \
        In ns, the throughput is 100 ops/s.";
    assert!(warnings.contains(warning), "{warnings}");

    // The wrong unit makes a pause of each interval.
    let (shown, warnings) = read("start_ns", since_boot_ns, 100_000_000);
    assert_eq!(shown, "-");
    assert!(warnings.contains("is 10.0 ops/s"), "{warnings}");

    let (shown, warnings) = read("start_s", START_MS, 10);
    assert_eq!(shown, "100.00!");
    assert!(
        warnings.contains("In s, the throughput is 0.100"),
        "{warnings}"
    );
}

#[test]
fn a_plot_draws_a_shared_value_once_for_each_configuration() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = "start,endpoint,latency_ms,status\n".to_owned();
    for (nth, start) in steady(0, 10).enumerate() {
        for (endpoint, success) in [("read", 200), ("send", 201)] {
            let status = if nth % 100 == 0 { 500 } else { success };
            log += &format!("{start},{endpoint},10,{status}\n");
        }
    }
    let query = write_log(dir.path(), &log, TIME);
    let layout = |metrics: &[&str]| PlotLayout {
        x: "endpoint".to_owned(),
        y: metrics.iter().map(|name| name.to_string()).collect(),
        ..PlotLayout::default()
    };
    let drawn = |metrics: &[&str]| {
        let points = points(&query, layout(metrics));
        let describe = |point: &Value| {
            let series = point["series"].as_str().unwrap();
            format!("{series}={}", point["y"].as_f64().unwrap().round())
        };
        points.iter().map(describe).collect::<Vec<_>>().join(", ")
    };
    assert_eq!(drawn(&["throughput", "error-rate"]), "=99, =99, =1, =1");
    assert_eq!(
        drawn(&["throughput", "count"]),
        "status 200=99, status 200=99, \
         status 200=990, status 201=990, status 500=10, status 500=10"
    );
    let says_shared = |metrics: &[&str]| {
        let texts = crate::query::texts(&query, &layout(metrics));
        texts.join(" ").contains("cover all outcomes")
    };
    assert!(says_shared(&["throughput", "count"]) && !says_shared(&["throughput"]));
    let warnings = query.plot(&layout(&["throughput"])).unwrap().messages;
    assert!(warnings.concat().contains("failed: 20 requests of 2,000"));
    assert_eq!(throughputs(&query), "99.00 99.00 99.00 99.00");
}

fn throughput_by_nodes() -> PlotLayout {
    PlotLayout {
        x: "nodes".to_owned(),
        y: vec!["throughput".to_owned()],
        ..PlotLayout::default()
    }
}

#[test]
fn outcomes_that_share_a_line_take_one_name_of_the_legend() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = "start,nodes,latency_ms,status\n".to_owned();
    for (nodes, from_s) in [(1, 0), (3, 10)] {
        for (nth, start) in steady(from_s, 10).enumerate() {
            let status = if nth % 20 == 0 { 500 } else { 200 };
            log += &format!("{start},{nodes},10,{status}\n");
        }
    }
    let query = write_log(dir.path(), &log, TIME);
    let layout = |legend: &[&str]| PlotLayout {
        legend: legend.iter().map(|name| name.to_string()).collect(),
        ..throughput_by_nodes()
    };
    let drawn = points(&query, layout(&["all"]));
    assert_eq!(drawn.len(), 2);
    for point in drawn {
        assert_eq!(point["series"], "all");
        assert_eq!(point["y"].as_f64().unwrap().round(), 95.0);
    }
    assert!(query.plot(&layout(&["ok", "failed"])).is_err());
}

#[test]
fn a_plot_without_any_throughput_names_the_rounded_times() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = "start,nodes,latency_ms\n".to_owned();
    for (nodes, from_s) in [(1, 0), (3, 10)] {
        log.extend(steady(from_s, 5).map(|start| format!("{},{nodes},10\n", start / 1000)));
    }
    let query = write_log(dir.path(), &log, TIME);
    let latency_by_throughput = PlotLayout {
        x: "throughput".to_owned(),
        y: vec!["p99".to_owned()],
        ..PlotLayout::default()
    };
    for layout in [throughput_by_nodes(), latency_by_throughput] {
        let error = query.plot(&layout).unwrap_err().to_string();
        assert!(error.contains("all times are multiples of 1 s"), "{error}");
        assert!(!error.contains("errors="), "{error}");
    }
}
