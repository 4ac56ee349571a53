//! Which gaps in a request log are left out of a throughput, and which are marked.

use std::fs;

use telegraft_analysis::report::ForeignReport;
use telegraft_analysis::report::query::{PlotLayout, Query, TableLayout};

use super::outcomes::{logs, messages, write_log};
use super::throughput::{START_MS, TIME, log, report, steady, throughputs};
use crate::query::texts;

const JMETER: &str = "timeStamp,elapsed,label,success,allThreads\n";

/// Returns the throughputs of a log with times in `start`.
fn shown(log: &str, more_columns: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    let columns = format!("{TIME},{more_columns}");
    throughputs(&write_log(dir.path(), log, &columns))
}

/// Returns a log with 100 requests per second, in trials of 10 s that begin at these seconds.
fn trials(column: &str, beginnings_s: &[u64]) -> String {
    let mut log = format!("start,{column},latency_ms\n");
    for (nth, from_s) in beginnings_s.iter().enumerate() {
        log.extend(steady(*from_s, 10).map(|start| format!("{start},{nth},10\n")));
    }
    log
}

/// Returns the throughput of each thread count in a log of JMeter.
fn by_threads(rows: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    let log = format!("{JMETER}{rows}");
    throughputs(&write_log(dir.path(), &log, "label=allThreads"))
}

/// Returns JMeter's rows for steps of 20 s, in which each thread sends 10 requests per second.
fn steps(threads: &[u64]) -> String {
    let mut rows = String::new();
    for (step, threads) in (0..).zip(threads) {
        for nth in 0..200 * threads {
            let start = START_MS + 20_000 * step + nth * 100 / threads;
            rows += &format!("{start},{},get,true,{threads}\n", 100 / threads);
        }
    }
    rows
}

#[test]
fn the_time_between_trials_is_left_out() {
    for beginnings_s in [[0, 10, 20], [0, 40, 80], [0, 100, 200], [0, 15, 86_400]] {
        let log = trials("trial", &beginnings_s);
        assert_eq!(shown(&log, ""), "100.00", "{beginnings_s:?}");
    }
}

#[test]
fn numbered_bursts_are_trials_only_if_the_log_or_the_user_says_so() {
    // Every 2 s, 50 requests of 50 ms start at once. The last ones end after 58.05 s.
    let bursts = |column: &str| {
        let mut log = format!("start,{column},latency_ms\n");
        for nth in 0..30 {
            log += &format!("{},{nth},50\n", START_MS + 1 + 2_000 * nth).repeat(50);
        }
        log
    };
    assert_eq!(shown(&bursts("round"), ""), "25.84!");
    assert_eq!(shown(&bursts("round"), "trial=round"), "1000.00");
    assert_eq!(shown(&bursts("trial"), ""), "1000.00");
}

#[test]
fn a_counter_of_steady_requests_gives_no_mark() {
    let mut log = "start,run,latency_ms\n".to_owned();
    for nth in 0..500 {
        log += &format!("{},{},10\n", START_MS + 100 * nth, nth / 2);
    }
    assert_eq!(shown(&log, ""), "10.02");
}

#[test]
fn rounds_do_not_count_the_time_of_other_configurations() {
    let mut log = "start,nodes,trial,latency_ms\n".to_owned();
    for trial in 0..3 {
        for (nth, (nodes, interval_ms)) in (0..).zip([(1, 5), (3, 10), (5, 20)]) {
            let from_ms = START_MS + 30_000 * trial + 10_000 * nth;
            let starts = (from_ms..from_ms + 10_000).step_by(interval_ms);
            log.extend(starts.map(|start| format!("{start},{nodes},{trial},{interval_ms}\n")));
        }
    }
    assert_eq!(shown(&log, ""), "200.00 100.00 50.00");
    assert_eq!(shown(&log, "ignore=trial"), "85.71! 42.86! 21.43!");
}

#[test]
fn a_name_that_often_counts_requests_needs_the_option() {
    for name in ["iteration", "sample", "attempt", "try"] {
        let log = trials(name, &[0, 40]);
        assert_eq!(shown(&log, ""), "40.00!", "{name}");
        assert_eq!(shown(&log, &format!("trial={name}")), "100.00", "{name}");
    }
}

#[test]
fn a_counter_of_requests_or_of_small_bursts_loses_no_time() {
    let counted = |name: &str, requests_per_value: u64, requests_per_burst: u64| {
        let mut log = format!("start,{name},latency_ms\n");
        for nth in 0..600 {
            let burst = nth / requests_per_burst;
            let start = START_MS + 100 * requests_per_burst * burst + nth % requests_per_burst;
            log += &format!("{start},{},10\n", nth / requests_per_value);
        }
        shown(&log, "")
    };
    assert_eq!(counted("sample", 1, 1), "10.02");
    assert_eq!(counted("run", 1, 1), "10.02");
    assert_eq!(counted("iteration", 3, 3), "10.05");
    // 600 requests in 55.059 s.
    assert_eq!(counted("round", 2, 50), "10.90!");
}

#[test]
fn a_short_gap_between_trials_is_counted_and_marked() {
    let mut log = "start,trial,latency_ms\n".to_owned();
    for trial in 0..3 {
        let starts = steady(0, 1).map(|start| start + 1500 * trial);
        log.extend(starts.map(|start| format!("{start},{trial},10\n")));
    }
    assert_eq!(shown(&log, ""), "75.00!");
}

#[test]
fn a_short_gap_between_brief_trials_is_marked_under_any_name() {
    for name in ["trial", "run", "rep"] {
        // Three trials of 0.4 s with 40 requests each. The last one ends after 2 s.
        let mut log = format!("start,{name},latency_ms\n");
        for nth in 0..120 {
            let trial = nth / 40;
            log += &format!("{},{trial},10\n", START_MS + 10 * nth + 400 * trial);
        }
        assert_eq!(shown(&log, ""), "60.00!", "{name}");
    }
}

#[test]
fn an_outage_within_a_trial_is_counted() {
    let renumbered = |log: String| log.replace(",1,", ",0,");
    let log = renumbered(trials("trial", &[0, 20, 60]));
    assert_eq!(shown(&log, ""), "75.00!");
    let log = renumbered(trials("trial", &[0, 100, 200]));
    assert_eq!(shown(&log, ""), "-");
}

#[test]
fn rounded_times_create_no_gaps() {
    let rounded = |step_s: u64, trial_s: u64, period_s: u64| {
        let mut log = "start,trial,latency_ms\n".to_owned();
        for trial in 0..3 {
            let starts = steady(period_s * trial, trial_s).map(|ms| ms / 1000 / step_s * step_s);
            log.extend(starts.map(|start| format!("{start},{trial},10\n")));
        }
        shown(&log, "")
    };
    // The last step is missing from each time: 29.01 s, and 89.03 s.
    assert_eq!(rounded(1, 10, 10), "103.41");
    assert_eq!(rounded(1, 30, 50), "101.09");
    assert_eq!(rounded(5, 50, 50), "103.44");
    assert_eq!(rounded(1, 10, 50), "103.34!");
    assert_eq!(rounded(5, 10, 10), "119.95!");
    assert_eq!(rounded(1, 5, 50), "-");
}

#[test]
fn the_time_of_other_thread_counts_is_left_out() {
    assert_eq!(
        by_threads(&steps(&[5, 10, 20, 10, 5])),
        "50.00 100.00 200.00"
    );
    let wind_down = [(1, 10), (2, 5)]
        .map(|(ms, threads)| format!("{},10,get,true,{threads}\n", START_MS + 60_000 + ms));
    let rows = steps(&[5, 10, 20]) + &wind_down.concat();
    assert_eq!(by_threads(&rows), "50.02 100.00 200.00");
}

#[test]
fn think_time_within_a_step_is_counted() {
    let mut rows = String::new();
    for (step, threads) in (0..).zip([50, 100]) {
        for nth in 0..12 * threads {
            let start = START_MS + 60_000 * step + 5000 * (nth / threads);
            rows += &format!("{},20,get,true,{threads}\n", start + 7);
        }
    }
    assert_eq!(by_threads(&rows), "10.91! 21.81!");
}

#[test]
fn gaps_are_marked_above_a_twentieth_of_the_time() {
    let with_gap = |gap_s: u64| log(steady(0, 19).chain(steady(19 + gap_s, 19)));
    assert_eq!(shown(&with_gap(2), ""), "95.00");
    assert_eq!(shown(&with_gap(3), ""), "92.68!");
}

#[test]
fn a_gap_in_one_file_is_no_gap_while_another_is_busy() {
    let dir = tempfile::tempdir().unwrap();
    let paths = ["run1.csv", "run2.csv"].map(|name| dir.path().join(name));
    fs::write(&paths[0], log(steady(0, 10).chain(steady(20, 10)))).unwrap();
    fs::write(&paths[1], log(steady(10, 10))).unwrap();
    assert_eq!(throughputs(&logs(paths.to_vec(), TIME)), "100.00");
}

/// Returns a log of JMeter in which `browse` pauses for 10 of 20 s, and `pay` for 40 of 50 s.
fn rerun(dir: &tempfile::TempDir) -> Query {
    let mut log = JMETER.to_owned();
    for (label, from_s) in [("browse", 0), ("browse", 15), ("pay", 0), ("pay", 45)] {
        log.extend(steady(from_s, 5).map(|start| format!("{start},10,{label},true,4\n")));
    }
    write_log(dir.path(), &log, "")
}

#[test]
fn one_warning_names_the_worst_gaps_and_the_rate_without_them() {
    let dir = tempfile::tempdir().unwrap();
    let query = rerun(&dir);
    assert_eq!(throughputs(&query), "50.00! 20.00!");
    let warning = "⚠ The throughput of label pay counts gaps: none of its requests is in flight for \
        40.0 of 50.0 s. Without them, it is 100 ops/s. This also affects 1 other configuration.";
    let messages = messages(&query);
    assert!(messages.contains(warning), "{messages}");
    assert_eq!(messages.matches('⚠').count(), 1, "{messages}");
}

#[test]
fn tables_and_plots_carry_the_mark() {
    let dir = tempfile::tempdir().unwrap();
    let query = rerun(&dir);
    let reason = "ounts gaps without requests";
    let table = |metric: &str| {
        let layout = TableLayout {
            metrics: vec![metric.to_owned()],
            ..TableLayout::default()
        };
        String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
    };
    let text = table("throughput");
    assert!(text.contains("⚠ 20.0") && text.contains(reason), "{text}");
    assert!(!table("p50").contains('⚠'));

    let plot = |metric: &str| {
        let layout = PlotLayout {
            x: "label".to_owned(),
            y: vec![metric.to_owned()],
            ..PlotLayout::default()
        };
        texts(&query, &layout).concat()
    };
    assert!(
        plot("throughput").contains(reason),
        "{}",
        plot("throughput")
    );
    assert!(!plot("p50").contains(reason));

    let out = dir.path().join("out");
    let page = ForeignReport::of_tables(&query.paths, query.choices.as_ref().unwrap());
    page.unwrap().write(&out).unwrap();
    let file = fs::read_to_string(out.join("tables/aggregate.md")).unwrap();
    assert!(file.contains("⚠ 20.0") && file.contains(reason), "{file}");
    assert_eq!(
        report(&query)["tables"]["aggregate"]["rows"][1]["ops_per_s"],
        20
    );
}

#[test]
fn a_log_with_more_gaps_than_are_stored_is_read_in_any_order() {
    let mut log = "start,trial,latency_ms\n".to_owned();
    // Two trials with one request in 2 s, which is over 100,000 separate seconds.
    let row = |nth: u64| {
        let trial = nth / 52_000;
        let start = START_MS + 7 + 2000 * nth + 86_400_000 * trial;
        format!("{start},{trial},10\n")
    };
    log.extend((0..104_000).map(|nth| row(nth * 7919 % 104_000)));
    assert_eq!(shown(&log, ""), "0.50");
}
