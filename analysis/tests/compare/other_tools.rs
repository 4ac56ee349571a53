//! Comparisons of files from other load generators.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

use telegraft_analysis::compare::{self, Comparison, Judgement};
use telegraft_analysis::stats::NOISE;
use tempfile::TempDir;

use crate::fixture::{BEFORE, SENDS};
use crate::{directory, row, terminal_text, verdict};

fn file(dir: &TempDir, name: &str, text: &str) -> PathBuf {
    let path = dir.path().join(name);
    fs::write(&path, text).unwrap();
    path
}

fn ycsb(dir: &TempDir, name: &str, ops: f64, p99_us: u32) -> PathBuf {
    let text = format!(
        "[OVERALL], Throughput(ops/sec), {ops}\n[INSERT], 99thPercentileLatency(us), {p99_us}\n"
    );
    file(dir, name, &text)
}

/// Trials of etcd's `benchmark` that differ only in their rates.
fn etcd(dir: &TempDir, name: &str, p50_s: &str) -> Vec<PathBuf> {
    let trial = |trial: u32| {
        let text = format!(
            "Summary:\n  Total:\t1.0 secs.\n  Requests/sec:\t81{trial}0.5\n\n  50% in {p50_s} secs.\n"
        );
        file(dir, &format!("{name}-{trial}"), &text)
    };
    (1..=3).map(trial).collect()
}

fn compared(a: &[PathBuf], b: &[PathBuf]) -> Comparison {
    compare::sides(a, b, NOISE).unwrap()
}

#[test]
fn compares_the_output_of_other_tools() {
    let dir = tempfile::tempdir().unwrap();
    let before = [
        ycsb(&dir, "1", 990.0, 800),
        ycsb(&dir, "2", 1000.0, 805),
        ycsb(&dir, "3", 1010.0, 810),
    ];
    let after = [
        ycsb(&dir, "4", 1190.0, 801),
        ycsb(&dir, "5", 1200.0, 806),
        ycsb(&dir, "6", 1210.0, 809),
    ];
    let comparison = compare::sides(&before, &after, NOISE).unwrap();
    assert_eq!(verdict(&comparison, "YCSB", "ok_per_s"), "faster");
    let text = terminal_text(&comparison);
    assert!(
        text.contains("drift can look like") && !text.contains("different tools"),
        "{text}"
    );
    assert_eq!(
        verdict(&comparison, "YCSB", "response_p99_us"),
        "within-noise"
    );
    let comparison = compare::sides(&before[..1], &after, NOISE).unwrap();
    assert_eq!(verdict(&comparison, "YCSB", "ok_per_s"), "too-few-trials");

    let etcd = dir.path().join("etcd");
    fs::write(&etcd, "Summary:\n  Requests/sec:\t812.5\n").unwrap();
    let comparison = compare::sides(&before, std::slice::from_ref(&etcd), NOISE).unwrap();
    let row = row(&comparison, "YCSB → etcd benchmark", "response_p99_us");
    assert_eq!(row["verdict"], "untestable");
    assert_eq!(row["why"], "not in B");
    let text = terminal_text(&comparison);
    assert!(text.contains("⚠ different tools"), "{text}");

    let results = directory(&dir, "results", &BEFORE, &[SENDS]);
    let text = terminal_text(&compare::sides(&results, &before, NOISE).unwrap());
    assert!(text.contains("⚠ different tools"), "{text}");
    let mixed = [results, vec![etcd]].concat();
    let text = compare::sides(&mixed, &before, NOISE)
        .unwrap_err()
        .to_string();
    assert!(text.contains("a file with result directories"), "{text}");
    let bad = dir.path().join("bad");
    fs::write(&bad, "\n[OVERALL], Throughput(ops/sec), x\n").unwrap();
    let text = compare::sides(&[bad], &before, NOISE)
        .unwrap_err()
        .to_string();
    assert!(text.contains("bad:2: \"x\" is not a number"), "{text}");
}

/// A latency that a tool prints as 1.1 ms may be 1.149 ms.
#[test]
fn rounding_is_no_difference() {
    let dir = tempfile::tempdir().unwrap();
    let a = etcd(&dir, "a", "0.0011");
    for (p50, expected) in [("0.0012", "within-noise"), ("0.0013", "slower")] {
        let b = etcd(&dir, p50, p50);
        let comparison = compared(&a, &b);
        assert_eq!(
            verdict(&comparison, "etcd benchmark", "response_p50_us"),
            expected
        );
    }
}

/// A file counts once, even if it was renamed or saved in another encoding.
#[test]
fn copies_of_a_file_count_once() {
    let dir = tempfile::tempdir().unwrap();
    let one = ycsb(&dir, "one.txt", 990.0, 800);
    let text = fs::read_to_string(&one).unwrap();
    let link = dir.path().join("link.txt");
    symlink(&one, &link).unwrap();
    let utf16 = dir.path().join("utf16.txt");
    let units = format!("\u{feff}{text}");
    let units: Vec<u8> = units.encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(&utf16, units).unwrap();
    let side = [
        one.clone(),
        dir.path().join("./one.txt"),
        link,
        file(&dir, "crlf.txt", &text.replace('\n', "\r\n")),
        file(&dir, "cr.txt", &text.replace('\n', "\r")),
        file(&dir, "marked.txt", &format!("\u{feff}{text}")),
        file(&dir, "pasted.txt", &text.replace(' ', "\u{a0}")),
        utf16,
    ];
    let other = ycsb(&dir, "other.txt", 1_190.0, 900);
    let comparison = compared(&side, std::slice::from_ref(&other));
    let row = row(&comparison, "YCSB", "ok_per_s");
    assert_eq!(row["verdict"], "too-few-trials");
    assert_eq!(row["a"]["trials"], 1);
    let text = terminal_text(&comparison);
    for warning in [
        "⚠ one.txt is given more than once: the duplicate is ignored",
        "⚠ link.txt has the same content as one.txt: the duplicate is ignored",
        "⚠ crlf.txt has",
        "⚠ cr.txt has",
        "⚠ marked.txt has",
        "⚠ utf16.txt has",
    ] {
        assert!(text.contains(warning), "{warning}: {text}");
    }
    let text = terminal_text(&compared(&side[..1], &[other, one]));
    let warning = "⚠ both sides include the content of one.txt";
    assert!(text.contains(warning), "{text}");
}

#[test]
fn failures_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let good = ycsb(&dir, "good", 1_001.0, 2_501);
    let text = "[OVERALL], Throughput(ops/sec), 49711.5\n[INSERT], Operations, 0\n\
                [INSERT], 99thPercentileLatency(us), 0\n[INSERT], Return=ERROR, 100000\n";
    let comparison = compared(&[good], &[file(&dir, "bad", text)]);
    for (metric, why) in [
        ("ok_per_s", "0 in B"),
        ("response_p99_us", ">timeout in 1 of 1 trials of B"),
    ] {
        assert_eq!(row(&comparison, "YCSB", metric)["why"], why);
    }
    let text = terminal_text(&comparison);
    let warning = "⚠ bad: 100 % of the operations (insert) failed";
    assert!(text.contains(warning), "{text}");
}

/// Checks two files of three runs each for regressions. `before` and `after` return a tool's output
/// for a run number. Returns the judgement and the lines that explain it.
fn judge_outputs(
    before: &dyn Fn(u32) -> String,
    after: &dyn Fn(u32) -> String,
) -> (Judgement, String) {
    let dir = tempfile::tempdir().unwrap();
    let before = file(&dir, "before", &[1, 2, 3].map(before).concat());
    let after = file(&dir, "after", &[4, 5, 6].map(after).concat());
    let mut comparison = compared(&[before], &[after]);
    let regressions = comparison.find_regressions(0.05);
    let lines = [regressions.found.clone(), regressions.not_judged.clone()].concat();
    (regressions.judgement(), lines.join("\n"))
}

/// Returns runs of hey that last a minute and have more than a million responses.
fn hey(rate: u32, p99_s: &'static str) -> impl Fn(u32) -> String {
    move |run| {
        format!(
            "Summary:\n  Total:\t60.0000 secs\n  Requests/sec:\t{}.0\n  99% in {p99_s} secs\n\
             Status code distribution:\n  [200]\t1000000 responses\n",
            rate + run
        )
    }
}

#[test]
fn a_halved_rate_of_hey_is_a_regression() {
    let before = hey(40_000, "0.0030");
    let (judgement, _) = judge_outputs(&before, &before);
    assert_eq!(judgement, Judgement::Passed);
    let (judgement, lines) = judge_outputs(&before, &hey(20_000, "0.0030"));
    assert_eq!(judgement, Judgement::Regressed);
    assert!(lines.starts_with("hey, all ops/s"), "{lines}");
}

#[test]
fn a_longer_p99_of_oha_is_a_regression() {
    let oha = |p99_ms: u32| {
        move |run: u32| {
            format!(
                "\x1b[1m\x1b[4mSummary:\x1b[0m\n\x1b[38;5;10m  Success rate:\t100.00%\x1b[39m\n  \
                 Total:\t5.000{run} sec\n  Requests/sec:\t1000.0\n\
                 \x1b[38;5;10m  99.00% in {p99_ms}.000{run} ms\x1b[39m\n\
                 Status code distribution:\n  [200] 5000 responses\n"
            )
        }
    };
    let (judgement, lines) = judge_outputs(&oha(2), &oha(200));
    assert_eq!(judgement, Judgement::Regressed);
    assert!(lines.starts_with("oha, all p99 ms"), "{lines}");
}

#[test]
fn a_median_that_includes_failures_is_unknown_but_not_beyond_the_timeout() {
    let dir = tempfile::tempdir().unwrap();
    let oha = |name: &str, failed: u32| {
        let text = format!(
            "Summary:\n  Success rate:\t100.00%\n  Total:\t10.0 secs\n  Requests/sec:\t100.0\n\
             Response time distribution:\n  50.00% in 0.0110 secs\n\
             Status code distribution:\n  [200] {} responses\n  [502] {failed} responses\n",
            1000 - failed
        );
        [file(&dir, name, &text)]
    };
    for (failed, beyond_timeout, why) in [
        (70, 0, "includes failures in B"),
        (600, 1, ">timeout in 1 of 1 trials of B"),
    ] {
        let comparison = compared(&oha("a", 1), &oha("b", failed));
        let p50 = row(&comparison, "oha", "response_p50_us");
        assert!(p50["b"]["value"].is_null(), "{p50}");
        assert_eq!(p50["b"]["trials_beyond_timeout"], beyond_timeout);
        assert_eq!(p50["why"], why);
        assert_eq!(
            terminal_text(&comparison).contains(">timeout"),
            beyond_timeout > 0
        );
    }
}

/// Returns runs of YCSB whose throughput covers about 1,000 operations.
fn ycsb_runs(lines: &'static str) -> impl Fn(u32) -> String {
    move |run| {
        format!("[OVERALL], RunTime(ms), 1000\n[OVERALL], Throughput(ops/sec), 100{run}\n{lines}")
    }
}

#[test]
fn a_check_never_passes_because_a_value_is_missing() {
    let complete = ycsb_runs("[READ], 99thPercentileLatency(us), 900\n[READ], Return=OK, 1000\n");
    let (judgement, _) = judge_outputs(&complete, &complete);
    assert_eq!(judgement, Judgement::Passed);
    let no_p99 = ycsb_runs("[READ], 95thPercentileLatency(us), 900\n[READ], Return=OK, 1000\n");
    let half_listed = ycsb_runs("[READ], 99thPercentileLatency(us), 900\n[READ], Return=OK, 500\n");
    let failing = ycsb_runs(
        "[READ], 99thPercentileLatency(us), 900\n[READ], Return=OK, 980\n[READ], Return=ERROR, 20\n",
    );
    let zero_p99 = ycsb_runs("[READ], 99thPercentileLatency(ms), 0\n[READ], Return=OK, 1000\n");
    for (before, after, expected) in [
        (&no_p99, &no_p99, "before (run 1): it has no p99 of `read`"),
        (
            &no_p99,
            &complete,
            "before (run 1): it has no p99 of `read`",
        ),
        (&complete, &no_p99, "YCSB, read p99 ms: not in B"),
        (
            &half_listed,
            &half_listed,
            "it lists only 500 of its 1,001 operations",
        ),
        (&ycsb_runs(""), &ycsb_runs(""), "it has no p99 of `all`"),
        (
            &failing,
            &failing,
            "read p99 ms: >timeout in 3 of 3 trials of A",
        ),
        (&zero_p99, &complete, "read p99 ms: 0 in a trial of A"),
    ] {
        let (judgement, lines) = judge_outputs(before, after);
        assert_eq!(judgement, Judgement::Incomplete, "{expected}: {lines}");
        assert!(lines.contains(expected), "{expected}: {lines}");
    }
}

#[test]
fn a_trial_that_lacks_an_operation_of_the_others_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let trial = |number: u32| ycsb(&dir, &number.to_string(), f64::from(1000 + number), 800);
    let cut = file(&dir, "cut", "[OVERALL], Throughput(ops/sec), 1000\n");
    let after = [trial(4), trial(5), trial(6), cut];
    let mut comparison = compared(&[1, 2, 3].map(trial), &after);
    let expected = ["cut: it has no `insert` operations, which other trials have"];
    assert_eq!(comparison.find_regressions(0.05).not_judged, expected);
}

#[test]
fn a_run_that_a_file_repeats_counts_once() {
    let dir = tempfile::tempdir().unwrap();
    let runs = [1, 2, 1].map(hey(40_000, "0.0030")).concat();
    let other = hey(40_000, "0.0030")(3);
    let comparison = compared(&[file(&dir, "runs", &runs)], &[file(&dir, "other", &other)]);
    assert_eq!(row(&comparison, "hey", "ok_per_s")["a"]["trials"], 2);
    let text = terminal_text(&comparison);
    let warning = "runs (run 3) has the same content as runs (run 1)";
    assert!(text.contains(warning), "{text}");
}

#[test]
fn throughput_is_weighted_by_trial_duration() {
    let dir = tempfile::tempdir().unwrap();
    let run = |seconds: u32| {
        let ms = seconds * 1_000;
        let rate = 6_000 / seconds;
        format!("[OVERALL], RunTime(ms), {ms}\n[OVERALL], Throughput(ops/sec), {rate}\n")
    };
    let runs = [file(&dir, "runs", &[1, 2, 12].map(run).concat())];
    let comparison = compared(&runs, &runs);
    assert_eq!(row(&comparison, "YCSB", "ok_per_s")["a"]["value"], 1_200.0);
    assert!(terminal_text(&comparison).contains("(3 trials of 5 s each)"));
}
