//! Tests the parser for the output of YCSB.

use super::*;

pub(super) const YCSB: &str = "\
[OVERALL], RunTime(ms), 10110
[OVERALL], Throughput(ops/sec), 98.91
[TOTAL_GC_TIME_%], Time(%), 0.13
[READ], Operations, 498
[READ], AverageLatency(us), 900.1
[READ], 95thPercentileLatency(us), 1500
[READ], 99thPercentileLatency(us), 2500
[READ], Return=OK, 498
[CLEANUP], Operations, 8
[CLEANUP], 99thPercentileLatency(us), 1
[UPDATE], Operations, 502
[UPDATE], 50thPercentileLatency(us), 812
[UPDATE], Return=OK, 502
";

#[test]
fn parses_ycsb() {
    let expected = [
        entry("read", Statistic::P99, 2500.0),
        entry("update", Statistic::P50, 812.0),
        entry("all", Statistic::OkPerS, 98.91),
    ];
    assert_eq!(read(YCSB), (Tool::Ycsb, expected.to_vec()));
    // The output may follow a shell prompt, and lack the last line break.
    let pasted = format!("me@host:~$ bin/ycsb run basic\nYCSB Client 0.17.0\n{YCSB}");
    assert_eq!(read_values(pasted.trim_end()), expected);
}

#[test]
fn ycsb_failures_do_not_count_as_successes() {
    // All reads failed, so their latencies are in a section of their own.
    let text = "[OVERALL], Throughput(ops/sec), 49711.5\n\
                [READ], Operations, 0\n\
                [READ], AverageLatency(us), NaN\n\
                [READ], 99thPercentileLatency(us), 0\n\
                [READ], Return=ERROR, 100000\n\
                [READ-FAILED], Operations, 100000\n\
                [READ-FAILED], 99thPercentileLatency(us), 40\n";
    assert_eq!(
        read_values(text),
        [
            entry("read", Statistic::P99, None),
            entry("all", Statistic::OkPerS, 0.0)
        ]
    );
    // In early versions, statuses are numbers, and latencies include failures. One percent of the
    // operations failed here.
    let text = |failed: u32| {
        format!(
            "[OVERALL], Throughput(ops/sec), 1000\n[READ], Operations, 1000\n\
             [READ], 99thPercentileLatency(us), 90\n[READ], Return=0, {}\n\
             [READ], Return=1, {failed}\n",
            1000 - failed
        )
    };
    assert_eq!(
        read_values(&text(10)),
        [
            entry("read", Statistic::P99, 90.0),
            entry("all", Statistic::OkPerS, 990.0)
        ]
    );
    assert_eq!(
        read_values(&text(11))[0],
        entry("read", Statistic::P99, None)
    );
    // With latencies by status.
    let text = "[OVERALL], Throughput(ops/sec), 100\n\
                [READ], Operations, 75\n[READ], Return=OK, 75\n[READ], Return=NOT_FOUND, 25\n\
                [READ-NOT_FOUND], Operations, 25\n[READ-NOT_FOUND], 99thPercentileLatency(us), 9\n";
    assert_eq!(read_values(text), [entry("all", Statistic::OkPerS, 75.0)]);
}

/// In early versions, percentiles are in milliseconds. With the old histogram they still are, even
/// if another unit is printed.
#[test]
fn parses_the_units_of_ycsb() {
    let text = "[READ], 95thPercentileLatency(ms), 4\n[READ], 99thPercentileLatency(ms), 7\n";
    assert_eq!(read_values(text), [entry("read", Statistic::P99, 7_000.0)]);
    let resolution_us = |text: &str| {
        parse(text).unwrap().runs[0].operations[0].readings(RateWeight::RunLength)[0].resolution
    };
    let in_us = "[READ], 99thPercentileLatency(us), 7000\n";
    let in_buckets = format!("[READ], LatencyVariance(us), 1.2E10\n{in_us}");
    for (text, expected) in [(text, 1_000.0), (&in_buckets, 1_000.0), (in_us, 1.0)] {
        assert!((resolution_us(text) - expected).abs() < 1e-9, "{text}");
    }
    let (line, message) = parse_error("[READ], 99thPercentileLatency(days), 7\n");
    assert_eq!(line, Some(1));
    assert_eq!(message, "\"7 days\" is not a latency");
}

#[test]
fn load_and_run_phases_in_one_file_are_separate() {
    let load = "[OVERALL], RunTime(ms), 900\n[OVERALL], Throughput(ops/sec), 5000\n\
                [INSERT], Operations, 4500\n[INSERT], 99thPercentileLatency(us), 300\n";
    let expected = [
        entry("load insert", Statistic::P99, 300.0),
        entry("load all", Statistic::OkPerS, 5000.0),
        entry("read", Statistic::P99, 2500.0),
        entry("update", Statistic::P50, 812.0),
        entry("all", Statistic::OkPerS, 98.91),
    ];
    assert_eq!(read_values(&format!("{load}{YCSB}")), expected);
    assert_eq!(
        trials(&format!("{load}{YCSB}").repeat(3)),
        [expected.clone(), expected.clone(), expected.clone()]
    );
    // One load for several runs is not part of a trial.
    let text = format!("{load}{YCSB}{YCSB}");
    assert_eq!(trials(&text), [&expected[2..], &expected[2..]]);
    assert!(warnings(&text).contains("so they are left out"));
    assert_eq!(
        trials(&load.repeat(2))[1][0],
        entry("insert", Statistic::P99, 300.0)
    );
}

/// Returns the start of a run of one second.
fn overall(operations: u32) -> String {
    format!("[OVERALL], RunTime(ms), 1000\n[OVERALL], Throughput(ops/sec), {operations}.0\n")
}

/// Returns a section without statuses.
fn latency_section(name: &str, count: u32, p99_us: u32) -> String {
    format!("[{name}], Operations, {count}\n[{name}], 99thPercentileLatency(us), {p99_us}\n")
}

/// Returns the sections of a request.
fn request(name: &str, ok: u32, failed: u32, p99_us: u32) -> String {
    let mut text = latency_section(name, ok, p99_us) + &format!("[{name}], Return=OK, {ok}\n");
    if failed > 0 {
        text += &format!("[{name}], Return=ERROR, {failed}\n");
        text += &latency_section(&format!("{name}-FAILED"), failed, 5);
    }
    text
}

#[test]
fn rejects_runs_of_different_workloads() {
    let run = |reads, other: &str| {
        overall(1000) + &request("READ", reads, 0, 90) + &request(other, 1000 - reads, 0, 90)
    };
    let first = run(500, "UPDATE");
    let text = first.clone() + &run(520, "UPDATE");
    assert_eq!(trials(&text).len(), 2);
    assert!(warnings(&text).starts_with("its 2 runs are treated as trials"));
    for second in [run(950, "UPDATE"), run(500, "INSERT")] {
        let (line, message) = parse_error(&(first.clone() + &second));
        assert_eq!(line, Some(9));
        assert!(
            message.contains("a different operation mix than the one in line 1"),
            "{message}"
        );
    }
}

#[test]
fn a_read_modify_write_is_one_operation_and_fails_with_its_parts() {
    // 600 plain reads, and 400 pairs of a read and an update.
    let run = |failed_reads, failed_updates| {
        overall(1000)
            + &request("READ", 1000 - failed_reads, failed_reads, 90)
            + &request("UPDATE", 400 - failed_updates, failed_updates, 80)
            + &latency_section("READ-MODIFY-WRITE", 400, 170)
    };
    for (text, p99, ok_per_s) in [
        (run(0, 0), Some(170.0), 1000.0),
        (run(0, 400), None, 600.0),
        (run(1000, 400), None, 0.0),
    ] {
        let expected = [
            entry("read-modify-write", Statistic::P99, p99),
            entry("all", Statistic::OkPerS, ok_per_s),
        ];
        assert_eq!(read_values(&text)[2..], expected, "{text}");
        assert_eq!(warnings(&text), "");
    }
}

#[test]
fn sections_that_repeat_operations_do_not_count_again() {
    let text = overall(1000)
        + &request("SCAN", 500, 500, 90)
        + &latency_section("SCAN-LATENCY-PER-RECORD", 1000, 2)
        + &latency_section("Intended-SCAN", 500, 7000)
        + &latency_section("Intended-SCAN-FAILED", 500, 7000)
        + &latency_section("Intended-CLEANUP", 4, 1)
        + &latency_section("USED_MEM_MB", 10, 300);
    let expected = [
        entry("scan", Statistic::P99, None),
        entry("scan-latency-per-record", Statistic::P99, None),
        entry("intended-scan", Statistic::P99, None),
        entry("all", Statistic::OkPerS, 500.0),
    ];
    assert_eq!(read_values(&text), expected);
    assert_eq!(warnings(&text), "");
}

#[test]
fn reads_with_wrong_values_have_failed() {
    let text = overall(1000)
        + &request("READ", 900, 100, 90)
        + &latency_section("VERIFY", 1000, 3)
        + "[VERIFY], Return=OK, 700\n[VERIFY], Return=ERROR, 100\n\
           [VERIFY], Return=UNEXPECTED_STATE, 200\n";
    let expected = [
        entry("read", Statistic::P99, None),
        entry("all", Statistic::OkPerS, 700.0),
    ];
    assert_eq!(read_values(&text), expected);
}

#[test]
fn load_phase_throughput_excludes_retries() {
    let text = overall(1000) + &request("INSERT", 1000, 500, 90);
    assert_eq!(
        read_values(&text)[1],
        entry("all", Statistic::OkPerS, 1000.0)
    );
    assert_eq!(warnings(&text), "");
}

#[test]
fn every_measurement_type_is_read_or_has_a_warning() {
    let raw = |name: &str| {
        format!(
            "[{name}], Total Operations, 1000\n\
             [{name}], Below is a summary of latency in microseconds:, -1\n\
             [{name}], p5, 11\n[{name}], p50, 40\n[{name}], p99, 95\n[{name}], p99.9, 600\n"
        )
    };
    let text = overall(1000) + &raw("READ") + "[READ], Return=OK, 1000\n";
    let expected = [
        entry("read", Statistic::P50, 40.0),
        entry("read", Statistic::P99, 95.0),
    ];
    assert_eq!(read_values(&text)[..2], expected);

    let hdr = overall(1000) + &request("HdrREAD", 995, 5, 90);
    let expected = [
        entry("read", Statistic::P99, 90.0),
        entry("all", Statistic::OkPerS, 995.0),
    ];
    for second in [raw("RawREAD"), latency_section("BucketREAD", 995, 0)] {
        let text = hdr.clone() + &second + &latency_section("HdrCLEANUP", 1, 9);
        assert_eq!(read_values(&text), expected);
        assert_eq!(warnings(&text), "");
    }

    let series =
        overall(1000) + "[READ], Operations, 1000\n[READ], Return=OK, 1000\n[READ], 0, 41.5\n";
    let found = warnings(&series);
    assert!(
        found.starts_with("it has no p99 of `read` (measurementtype"),
        "{found}"
    );
    let overflown = series + "[READ], LatencyVariance(us), 1.0E12\n";
    assert!(warnings(&overflown).contains("raise histogram.buckets"));
}

#[test]
fn counts_are_checked_against_the_throughput() {
    for (reads, expected) in [
        (1000, ""),
        (600, "it lists only 600 of its 1,000 operations"),
        (
            1500,
            "it lists 1,500 operations, but its throughput covers only 1,000; some may be parts of others",
        ),
    ] {
        assert_eq!(
            warnings(&(overall(1000) + &request("READ", reads, 0, 90))),
            expected
        );
    }
    let prefixed = format!("{YCSB}client-2 | [READ], Return=ERROR, 7\n");
    assert!(warnings(&prefixed).starts_with("line 14 has a metric"));
}
