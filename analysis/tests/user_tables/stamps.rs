//! Whether the times of a log are the starts or the ends of its requests.

use std::fs;
use std::path::Path;

use telegraft_analysis::report::query::Query;

use super::outcomes::{messages, write_log};
use super::throughput::{START_MS, report, throughputs};

const ADVICE: &str = "rename the column to start_time or end_time";

/// 200 requests per second queue at a server that serves 100. Returns their starts and ends in ms.
fn queueing() -> impl Iterator<Item = [u64; 2]> {
    (0..2000).map(|nth| [START_MS + 5 * nth, START_MS + 10 * (nth + 1)])
}

fn write_times(dir: &Path, name: &str, rows: impl Iterator<Item = [u64; 2]>) -> Query {
    let mut log = format!("{name},latency_ms\n");
    log.extend(rows.map(|[time, latency]| format!("{time},{latency}\n")));
    write_log(dir, &log, &format!("time={name}"))
}

fn write_ends(dir: &Path, name: &str) -> Query {
    write_times(dir, name, queueing().map(|[start, end]| [end, end - start]))
}

fn has_advice(query: &Query) -> bool {
    let in_report = report(query).to_string().contains("rename the column");
    assert_eq!(messages(query).contains(ADVICE), in_report);
    in_report
}

#[test]
fn a_column_named_as_the_end_is_read_as_the_end() {
    let dir = tempfile::tempdir().unwrap();
    for name in [
        "end",
        "end_time",
        "EndTime",
        "end_unix_ms",
        "finished_at",
        "Completed (ms)",
    ] {
        let query = write_ends(dir.path(), name);
        assert_eq!(throughputs(&query), "100.00", "{name}");
        assert!(!has_advice(&query), "{name}");
    }
}

#[test]
fn a_neutral_name_with_long_latencies_is_marked() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["timestamp", "ts", "front_end_ts"] {
        let query = write_ends(dir.path(), name);
        // As starts, the times run from 0.01 to 20 s, and the last request takes 10.005 s.
        assert_eq!(throughputs(&query), "66.68!", "{name}");
        assert!(has_advice(&query), "{name}");
        assert!(messages(&query).contains("is 100 ops/s"), "{name}");
    }
}

#[test]
fn a_column_named_as_the_start_and_a_log_of_jmeter_get_no_advice() {
    let dir = tempfile::tempdir().unwrap();
    let starts = || queueing().map(|[start, end]| [start, end - start]);
    for name in ["start", "request_start_ms", "sent_at"] {
        let query = write_times(dir.path(), name, starts());
        assert_eq!(throughputs(&query), "100.00", "{name}");
        assert!(!has_advice(&query), "{name}");
    }
    let mut log = "timeStamp,elapsed,label,success\n".to_owned();
    log.extend(starts().map(|[start, elapsed]| format!("{start},{elapsed},get,true\n")));
    let query = write_log(dir.path(), &log, "");
    assert_eq!(throughputs(&query), "100.00");
    assert!(!has_advice(&query));
}

#[test]
fn the_mark_needs_readings_that_differ_by_a_twentieth() {
    let dir = tempfile::tempdir().unwrap();
    // As starts, the log lasts 10 s. As ends, it begins earlier by the first latency.
    for (first_ms, other_ms, expected) in [
        (500, 10, "100.00"),
        (520, 10, "100.00!"),
        (2510, 2510, "80.00"),
    ] {
        let latency = |nth: u64| if nth == 0 { first_ms } else { other_ms };
        let rows = (0..1000).map(|nth| [START_MS + 10 * nth, latency(nth)]);
        let query = write_times(dir.path(), "ts", rows);
        assert_eq!(throughputs(&query), expected, "{first_ms}");
    }
}

#[test]
fn a_single_request_among_others_gets_no_advice() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = format!("ts,op,latency_ms\n{START_MS},login,4\n");
    log.extend((1..1000).map(|nth| format!("{},read,4\n", START_MS + 10 * nth)));
    assert!(!has_advice(&write_log(dir.path(), &log, "time=ts")));
}

/// Writes a log of k6 with the given rows for each request of [`queueing`], and selects `metric`.
fn write_k6(dir: &Path, metric: &str, rows: impl Fn(u64, u64) -> String) -> Query {
    let mut log = "metric_name,timestamp,metric_value\n".to_owned();
    log.extend(queueing().map(|[start, end]| rows(start, end)));
    Query {
        filters: vec![format!("metric_name={metric}").parse().unwrap()],
        ..write_log(dir, &log, "latency=metric_value,unit=ms,time=timestamp")
    }
}

#[test]
fn k6_stamps_a_websocket_session_at_either_end() {
    let dir = tempfile::tempdir().unwrap();
    let metric = "ws_session_duration";
    for has_ends in [false, true] {
        let query = write_k6(dir.path(), metric, |start, end| {
            let time = if has_ends { end } else { start };
            format!("ws_sessions,{start},1\n{metric},{time},{}\n", end - start)
        });
        assert_eq!(throughputs(&query), "100.00", "{has_ends}");
        assert!(!messages(&query).contains(ADVICE));
    }
}

#[test]
fn k6_sessions_without_their_handshakes_are_marked_until_the_column_is_renamed() {
    let dir = tempfile::tempdir().unwrap();
    let metric = "ws_session_duration";
    let query = write_k6(dir.path(), metric, |start, end| {
        format!("{metric},{end},{}\n", end - start)
    });
    assert_eq!(throughputs(&query), "66.68!");
    assert!(messages(&query).contains("to end_time if it uses k6/websockets"));

    let log = fs::read_to_string(&query.paths[0]).unwrap();
    let log = log.replacen("timestamp", "end_time", 1);
    let renamed = write_log(
        dir.path(),
        &log,
        "latency=metric_value,unit=ms,time=end_time",
    );
    assert_eq!(throughputs(&renamed), "100.00");
}

/// Returns the start and end in ms of each session that begins within 40 s. Each of 40 users opens
/// its next session after a pause. `length_ms` gives a session's length from its start.
fn sessions(pause_ms: u64, length_ms: fn(u64) -> u64) -> Vec<[u64; 2]> {
    let mut all = Vec::new();
    for user in 0..40 {
        let mut start = 100 * user;
        while start < 40_000 {
            let end = start + length_ms(start) + user * 7 % 10 * 100;
            all.push([start, end]);
            start = end + pause_ms;
        }
    }
    all
}

#[test]
fn k6_sessions_that_are_open_at_the_stop_do_not_hide_the_module() {
    let dir = tempfile::tempdir().unwrap();
    let lengths: [fn(u64) -> u64; 3] = [|start| 1000 + start / 3, |start| 50 + start / 2, |_| 5000];
    for length_ms in lengths {
        for pause_ms in [0, 700] {
            let all = sessions(pause_ms, length_ms);
            let ends: Vec<u64> = all
                .iter()
                .map(|[_, end]| *end)
                .filter(|end| *end <= 40_000)
                .collect();
            let truth = 1000.0 * ends.len() as f64 / *ends.iter().max().unwrap() as f64;
            for (has_ends, unit_ms) in [(true, 1000), (false, 1000), (true, 1), (false, 1)] {
                let stamp = |ms: u64| (START_MS + ms) / unit_ms;
                let mut log = "metric_name,timestamp,metric_value\n".to_owned();
                for &[start, end] in &all {
                    log += &format!("ws_sessions,{0},1\nws_connecting,{0},3\n", stamp(start));
                    if end <= 40_000 {
                        let time = stamp(if has_ends { end } else { start });
                        log += &format!("ws_session_duration,{time},{}\n", end - start);
                    }
                }
                let query = Query {
                    filters: vec!["metric_name=ws_session_duration".parse().unwrap()],
                    ..write_log(
                        dir.path(),
                        &log,
                        "latency=metric_value,unit=ms,time=timestamp",
                    )
                };
                // A marked value does not parse.
                let shown: f64 = throughputs(&query).parse().unwrap();
                let case = format!("pause {pause_ms}, unit {unit_ms}, ends {has_ends}");
                assert!(
                    (shown / truth - 1.0).abs() < 0.05,
                    "{case}: {shown} for {truth}"
                );
                assert!(!messages(&query).contains(ADVICE), "{case}");
            }
        }
    }
}

#[test]
fn k6_stamps_a_websocket_handshake_at_its_start() {
    let dir = tempfile::tempdir().unwrap();
    let query = write_k6(dir.path(), "ws_connecting", |start, end| {
        format!(
            "ws_sessions,{start},1\nws_connecting,{start},{}\n",
            end - start
        )
    });
    assert_eq!(throughputs(&query), "100.00");
    assert!(!messages(&query).contains(ADVICE));
}
