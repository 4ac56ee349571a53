//! Malformed histograms of runs.

use std::fs;
use std::time::{Duration, SystemTime};

use hdrhistogram::Histogram;

use super::*;

fn hlog_path(dir: &Path) -> PathBuf {
    dir.join(format!("latency/{RUN}.total.hlog"))
}

/// Returns the problems that a report names for the histograms of [`RUN`].
fn problems(dir: &Path) -> Vec<String> {
    let file = format!("latency/{RUN}.total.hlog");
    let report = report(dir);
    assert!(report.terminal.contains("telegraft ×3"));
    file_warnings(&report)
        .into_iter()
        .map(|line| match line.strip_prefix(&file) {
            Some(rest) => rest.to_owned(),
            None => panic!("{line}"),
        })
        .collect()
}

#[test]
fn missing_histograms_and_directories_are_reported() {
    let copy = copy("well");
    fs::remove_file(hlog_path(copy.path())).unwrap();
    assert_eq!(problems(copy.path()), [": there is no such file"]);
    fs::create_dir(hlog_path(copy.path())).unwrap();
    assert_eq!(problems(copy.path()), [": it is not a regular file"]);
}

#[test]
fn a_corrupt_histogram_does_not_affect_the_others() {
    let copy = copy("well");
    let intact = fs::read_to_string(hlog_path(copy.path())).unwrap();
    let lines: Vec<&str> = intact.lines().collect();
    let send = lines
        .iter()
        .position(|line| line.starts_with("Tag=send"))
        .unwrap();
    let (head, encoded) = lines[send].rsplit_once(',').unwrap();
    for (bad, reason) in [
        ("!".to_owned(), "the histogram is not base64: "),
        (
            encoded[..encoded.len() / 8 * 4].to_owned(),
            "the histogram cannot be decoded: ",
        ),
        (
            encoded.replacen("H", "A", 2),
            "the histogram cannot be decoded: ",
        ),
    ] {
        let mut lines = lines.clone();
        let line = format!("{head},{bad}");
        lines[send] = &line;
        fs::write(hlog_path(copy.path()), lines.join("\n") + "\n").unwrap();
        let problems = problems(copy.path());
        let start = format!(":{}: {reason}", send + 1);
        assert!(problems[0].starts_with(&start), "{start}: {problems:?}");
        assert!(
            problems[1].starts_with(": it has 0 latencies of send, but "),
            "{problems:?}"
        );
        assert_eq!(problems.len(), 2, "the reads are whole: {problems:?}");
    }
    let torn = &intact[..intact.len() - 9];
    fs::write(hlog_path(copy.path()), torn).unwrap();
    assert_eq!(
        problems(copy.path())[0],
        format!(
            ":{}: the last line is half-written, or lacks the line break at its end",
            lines.len()
        )
    );
}

/// Histograms of other tools may have another precision, and still give percentiles.
#[test]
fn histograms_of_another_precision_are_used() {
    let copy = copy("well");
    let runs = fs::read_to_string(copy.path().join("runs.csv")).unwrap();
    let successes = |op: &str| -> u64 {
        let row = runs
            .lines()
            .find(|line| line.contains(RUN) && line.contains(&format!(",{op},")));
        row.unwrap().split(',').nth(24).unwrap().parse().unwrap()
    };
    let dir = ResultDir::open(copy.path()).unwrap();
    let mut writer = dir.create_total_hlog(RUN, SystemTime::UNIX_EPOCH).unwrap();
    for op in ["send", "read"] {
        let mut coarse = Histogram::<u64>::new_with_bounds(1_000, 10_000_000, 1).unwrap();
        coarse.record_n(123_456, successes(op)).unwrap();
        writer
            .write(op, Duration::ZERO, Duration::from_secs(10), &coarse)
            .unwrap();
    }
    let mut unknown = Histogram::<u64>::new(3).unwrap();
    unknown.record(7).unwrap();
    writer
        .write("other", Duration::ZERO, Duration::from_secs(10), &unknown)
        .unwrap();
    writer.finish().unwrap();
    assert_eq!(
        problems(copy.path()),
        [": runs.csv has no row of other: skipped"]
    );
    // The slowest operation of all trials, as the upper bound of its bucket.
    report(copy.path());
    // The slow trial counts as a stall.
    let start = "| write-heavy | send | ⚠ telegraft ×3 |";
    let row = crate::table_row(copy.path(), "latency", start);
    assert!(row.contains("| 127 |"), "{row}");
}

/// Files with the same problem share one line.
#[test]
fn many_equal_problems_share_one_line() {
    let dir = tempfile::tempdir().unwrap();
    let large = dir.path().join("large");
    large::write(&large, 60, 1).unwrap();
    fs::remove_dir_all(large.join("latency")).unwrap();
    let file_warnings = file_warnings(&report(&large));
    let absent = file_warnings
        .iter()
        .filter(|line| line.ends_with(": there is no such file"));
    // 20 named histogram files, one line for the other 40, and one for environment.json.
    assert_eq!(absent.count(), 20 + 1 + 1, "{file_warnings:?}");
    let more = "latency: 40 more of its files: there is no such file".to_owned();
    assert!(file_warnings.contains(&more), "{file_warnings:?}");
}

/// Each histogram is compared with its row. A wrong one does not affect the others.
#[test]
fn service_times_and_totals_are_checked_too() {
    let copy = copy("open");
    let run = "telegraft-3-send-at-rate-t1";
    let file = format!("latency/{run}.total.hlog");
    let log = ResultDir::open(copy.path()).unwrap().read_total_hlog(run);
    let length = Duration::from_secs(10);
    let mut intervals = log.unwrap().intervals;
    let mut all = Histogram::<u64>::new(3).unwrap();
    for interval in &mut intervals {
        match interval.tag.as_str() {
            "send-service" => interval.histogram.record(7).unwrap(),
            "send" | "read" => all.add(&interval.histogram).unwrap(),
            _ => {}
        }
    }
    let dir = ResultDir::open(copy.path()).unwrap();
    let problems_with_total = |all: &Histogram<u64>| {
        let mut writer = dir.create_total_hlog(run, SystemTime::UNIX_EPOCH).unwrap();
        for interval in &intervals {
            let histogram = &interval.histogram;
            writer
                .write(&interval.tag, Duration::ZERO, length, histogram)
                .unwrap();
        }
        writer.write("all", Duration::ZERO, length, all).unwrap();
        writer
            .write("all-service", Duration::ZERO, length, all)
            .unwrap();
        writer.finish().unwrap();
        let mut problems = file_warnings(&report(copy.path()));
        problems.retain(|line| line.starts_with("latency/"));
        problems
    };
    let service_problem = format!(
        "{file}: it has 4501 latencies of send-service, but 4500 successes according to runs.csv: skipped"
    );
    assert_eq!(
        problems_with_total(&all),
        std::slice::from_ref(&service_problem)
    );
    all.record(7).unwrap();
    let total_problem = |tag: &str| {
        format!(
            "{file}: it has 5001 latencies of {tag}, but 5000 successes according to runs.csv: skipped"
        )
    };
    assert_eq!(
        problems_with_total(&all),
        [service_problem, total_problem("all")]
    );
    // The remaining histograms give the response times; those of all operations are their sum.
    report(copy.path());
    let row = |op: &str| {
        let start = format!("| send-at-rate | {op} | ⚠ telegraft ×3 |");
        crate::table_row(copy.path(), "latency", &start)
    };
    assert!(row("send").ends_with("| 4,500 |"), "{}", row("send"));
    assert!(row("all").ends_with("| 5,000 |"), "{}", row("all"));
}

/// Moves the histograms of [`RUN`] into the packed log, and returns the path of that log.
fn pack(dir: &Path) -> PathBuf {
    let run_log = fs::read_to_string(hlog_path(dir)).unwrap();
    let packed = dir.join("latency/totals.hlog");
    fs::write(&packed, run_log.replace("Tag=", &format!("Tag={RUN}/"))).unwrap();
    fs::remove_file(hlog_path(dir)).unwrap();
    packed
}

#[test]
fn packed_histograms_give_the_same_report() {
    let copy = copy("well");
    let before = report(copy.path());
    pack(copy.path());
    assert_eq!(report(copy.path()), before);
}

#[test]
fn a_damaged_packed_log_is_reported_and_a_per_run_log_takes_precedence() {
    let copy = copy("well");
    let run_log = fs::read(hlog_path(copy.path())).unwrap();
    let packed = pack(copy.path());
    let text = fs::read_to_string(&packed).unwrap();
    fs::write(&packed, text.replace("/send,", "/send,x")).unwrap();
    let found = file_warnings(&report(copy.path())).join("\n");
    assert!(found.starts_with("latency/totals.hlog:"), "{found}");
    assert!(
        found.contains(&format!("totals.hlog: for {RUN}, it has 0 latencies")),
        "{found}"
    );

    fs::write(hlog_path(copy.path()), run_log).unwrap();
    assert_eq!(file_warnings(&report(copy.path())).len(), 1);
}
