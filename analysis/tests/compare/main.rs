//! Compares whole comparisons of made-up result directories with golden files.
//!
//! `UPDATE_GOLDENFILES=1 cargo test --test compare` rewrites the golden
//! files. Review the difference before committing it.

#![allow(clippy::unwrap_used, reason = "tests may stop at the first surprise")]

mod check_reliability;
mod fixture;
mod inside;
mod lengths;
mod other_tools;
mod paired;
mod regressions;
mod sentences;
mod trend;

use std::fs;
use std::path::{Path, PathBuf};

use fixture::{AFTER, BEFORE, Fixture, Origin, SENDS, write};
use telegraft_analysis::compare::{self, Comparison, Setting};
use telegraft_analysis::stats::NOISE;
use telegraft_test_support::assert_golden;
use tempfile::TempDir;

/// Compares a text with a golden file.
fn check_golden(name: &str, text: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/compare/expected")
        .join(name);
    assert_golden(path, text);
}

fn directory(
    parent: &TempDir,
    name: &str,
    origin: &Origin,
    configurations: &[Fixture],
) -> Vec<PathBuf> {
    let path = parent.path().join(name);
    write(&path, origin, configurations);
    vec![path]
}

/// Creates directories whose comparison has each verdict once, and configurations without a
/// counterpart.
fn before_and_after(dir: &TempDir) -> [Vec<PathBuf>; 2] {
    let reads = Fixture {
        workload: "read-only",
        p99_variation: 1.0,
        ..SENDS
    };
    let open = Fixture {
        workload: "chat",
        arrival: "open",
        ok_per_s: 500.0,
        ..SENDS
    };
    let killed = Fixture {
        workload: "kill-leader",
        trials: 2,
        ..SENDS
    };
    let five_replicas = Fixture {
        replicas: 5,
        ..SENDS
    };
    let before = [
        SENDS,
        five_replicas,
        reads.clone(),
        open.clone(),
        killed.clone(),
    ];
    let faster = Fixture {
        ok_per_s: 5_250.0,
        p50_us: 9_000.0 / 1.05,
        ..SENDS
    };
    let after = [
        faster,
        Fixture {
            replicas: 1,
            ..SENDS
        },
        Fixture {
            p99_us: 20_150.0,
            invalid_trial: Some(2),
            ..reads
        },
        Fixture {
            p50_us: 9_900.0,
            timed_out_trial: Some(3),
            ..open
        },
        Fixture {
            ok_per_s: 2_500.0,
            ..killed
        },
    ];
    [
        directory(dir, "before", &BEFORE, &before),
        directory(dir, "after", &AFTER, &after),
    ]
}

/// Returns the text for terminals in one line.
fn terminal_text(comparison: &Comparison) -> String {
    let text = comparison.terminal();
    let words: Vec<&str> = text.split_whitespace().collect();
    words.join(" ")
}

/// Returns the verdict on a metric from the JSON output.
fn verdict(comparison: &Comparison, workload: &str, metric: &str) -> String {
    row(comparison, workload, metric)["verdict"]
        .as_str()
        .unwrap()
        .to_owned()
}

fn row(comparison: &Comparison, workload: &str, metric: &str) -> serde_json::Value {
    let json: serde_json::Value = serde_json::from_str(&comparison.json()).unwrap();
    let rows = json["rows"].as_array().unwrap();
    let found = rows
        .iter()
        .filter(|row| row["workload"] == workload && row["metric"] == metric);
    let found: Vec<&serde_json::Value> = found.collect();
    assert_eq!(found.len(), 1, "{workload} {metric}: {json}");
    found[0].clone()
}

#[test]
fn compares_two_sides() {
    let dir = tempfile::tempdir().unwrap();
    let [before, after] = before_and_after(&dir);
    let comparison = compare::sides(&before, &after, NOISE).unwrap();
    check_golden("sides.txt", &comparison.terminal());
    check_golden("sides.md", &comparison.markdown());
    check_golden("sides.json", &(comparison.json() + "\n"));
    for line in comparison.terminal().lines() {
        assert!(line.chars().count() <= 80, "too wide: {line}");
    }

    let reversed = compare::sides(&after, &before, NOISE).unwrap();
    for (metric, forward, backward) in [
        ("ok_per_s", "faster", "slower"),
        ("response_p50_us", "faster", "slower"),
        (
            "response_p99_us",
            "no-difference-seen",
            "no-difference-seen",
        ),
    ] {
        assert_eq!(verdict(&comparison, "write-heavy", metric), forward);
        assert_eq!(verdict(&reversed, "write-heavy", metric), backward);
    }
}

#[test]
fn changes_within_the_noise_threshold_do_not_matter() {
    let dir = tempfile::tempdir().unwrap();
    let [before, after] = before_and_after(&dir);
    for (noise, expected) in [(0.0, "faster"), (0.04, "faster"), (0.07, "within-noise")] {
        let comparison = compare::sides(&before, &after, noise).unwrap();
        assert_eq!(
            verdict(&comparison, "write-heavy", "ok_per_s"),
            expected,
            "{noise}"
        );
    }
}

#[test]
fn failures_of_one_side_are_not_called_no_difference() {
    let dir = tempfile::tempdir().unwrap();
    let failing = Fixture {
        timed_out_trial: Some(3),
        ..SENDS
    };
    let before = directory(&dir, "before", &BEFORE, &[SENDS]);
    let after = directory(&dir, "after", &AFTER, &[failing]);
    for (a, b) in [(&before, &after), (&after, &before)] {
        assert_eq!(
            compare::sides(a, b, 0.02).unwrap().sentence(),
            "Only after has too many failures to measure p99 send latency in write-heavy."
        );
    }
}

#[test]
fn a_faster_median_does_not_hide_failures() {
    let dir = tempfile::tempdir().unwrap();
    let failing = Fixture {
        p50_us: SENDS.p50_us / 2.0,
        timed_out_trial: Some(3),
        ..SENDS
    };
    let before = directory(&dir, "before", &BEFORE, &[SENDS]);
    let after = directory(&dir, "after", &AFTER, &[failing]);
    let sentence = compare::sides(&before, &after, 0.02).unwrap().sentence();
    let end = "; only after has too many failures to measure p99 send latency in write-heavy.";
    assert!(sentence.ends_with(end), "{sentence}");
}

/// Latencies are whole microseconds, so a change from 3 to 4 may be a tenth of a microsecond.
#[test]
fn a_change_within_the_clock_resolution_is_noise() {
    let dir = tempfile::tempdir().unwrap();
    let fast = Fixture {
        p50_us: 3.0,
        p99_variation: 0.0,
        ..SENDS
    };
    let a = directory(&dir, "a", &BEFORE, std::slice::from_ref(&fast));
    for (us, expected) in [(4.0, "within-noise"), (5.0, "slower")] {
        let slow = Fixture {
            p50_us: us,
            ..fast.clone()
        };
        let b = directory(&dir, &format!("b{us}"), &AFTER, &[slow]);
        let comparison = compare::sides(&a, &b, NOISE).unwrap();
        assert_eq!(
            verdict(&comparison, "write-heavy", "response_p50_us"),
            expected
        );
    }
}

#[test]
fn the_bonferroni_correction_covers_the_whole_table() {
    let dir = tempfile::tempdir().unwrap();
    let [before, after] = before_and_after(&dir);
    let comparison = compare::sides(&before, &after, NOISE).unwrap();
    let json: serde_json::Value = serde_json::from_str(&comparison.json()).unwrap();
    let rows = json["rows"].as_array().unwrap();
    let tested = || rows.iter().filter(|row| row["p"].is_number());
    assert_eq!(tested().count(), 7);
    for row in tested() {
        let number = |value: &serde_json::Value| value.as_f64().unwrap();
        let low = number(&row["ratio"]["low"]);
        let high = number(&row["ratio"]["high"]);
        let excludes_1 = low > 1.0 || high < 1.0;
        assert_eq!(
            number(&row["p_adjusted"]),
            (number(&row["p"]) * 7.0).min(1.0)
        );
        assert_eq!(number(&row["p_adjusted"]) < 0.05, excludes_1, "{row}");
        assert!((number(&row["ratio_confidence"]) - (1.0 - 0.05 / 7.0)).abs() < 1e-12);
        let is_noise = low >= 1.0 / (1.0 + NOISE) && high <= 1.0 + NOISE;
        let is_significant = row["verdict"] == "faster" || row["verdict"] == "slower";
        assert_eq!(is_significant, excludes_1 && !is_noise, "{row}");
    }
}

#[test]
fn warns_about_different_machines_and_identical_runs() {
    let dir = tempfile::tempdir().unwrap();
    let here = directory(&dir, "here", &BEFORE, &[SENDS]);
    let there = Origin {
        cpu: "Other CPU",
        fdatasync_p50_us: 190.0,
        ..AFTER
    };
    let there = directory(&dir, "there", &there, &[SENDS]);
    let text = terminal_text(&compare::sides(&here, &there, NOISE).unwrap());
    assert!(
        text.contains("processor Example CPU @ 2.00GHz (A), Other CPU (B)"),
        "{text}"
    );
    assert!(text.contains("0.130 ms (A) and 0.190 ms (B)"), "{text}");
    assert!(
        text.contains("git revision 0123456789ab (A), ba9876543210 (B)"),
        "{text}"
    );
    assert!(text.contains("drift can look like"), "{text}");

    let text = terminal_text(&compare::sides(&here, &here, NOISE).unwrap());
    assert!(text.contains("5 runs are on both sides"), "{text}");

    let both = [here.clone(), there].concat();
    let text = terminal_text(&compare::sides(&both, &here, NOISE).unwrap());
    assert!(text.contains("of A are from different machines"), "{text}");
}

/// Each container has its own host name.
#[test]
fn different_host_names_do_not_mean_different_machines() {
    let dir = tempfile::tempdir().unwrap();
    let one = directory(&dir, "one", &BEFORE, &[SENDS]);
    let other = Origin {
        host: "3f1c5ab7d0e2",
        nonce: "77c1",
        first_trial_s: 30,
        ..BEFORE
    };
    let other = directory(&dir, "other", &other, &[SENDS]);
    let text = terminal_text(&compare::sides(&one, &other, NOISE).unwrap());
    assert!(!text.contains('⚠'), "{text}");
    let expected = "Other differences: host bench-1 (A), 3f1c5ab7d0e2 (B).";
    assert!(text.contains(expected), "{text}");
    let both = [one.clone(), other].concat();
    let text = terminal_text(&compare::sides(&both, &one, NOISE).unwrap());
    assert!(!text.contains("different machines"), "{text}");
}

/// The reason explains why both sides may list the same name.
#[test]
fn configurations_without_a_counterpart_have_a_reason() {
    let dir = tempfile::tempdir().unwrap();
    let a = directory(
        &dir,
        "a",
        &BEFORE,
        &[
            SENDS,
            Fixture {
                replicas: 5,
                ..SENDS
            },
        ],
    );
    let fifo = Fixture {
        mailbox: "fifo",
        ..SENDS
    };
    let b = directory(&dir, "b", &AFTER, &[fifo]);
    let comparison = compare::sides(&a, &b, NOISE).unwrap();
    assert!(comparison.is_empty());
    let text = terminal_text(&comparison);
    for expected in [
        "- only in A: write-heavy: telegraft ×3 (mailbox lanes, not fifo); write-heavy: telegraft ×5",
        "- only in B: write-heavy: telegraft ×3 (mailbox fifo, not lanes)",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
}

#[test]
fn interleaved_directories_have_no_drift() {
    let dir = tempfile::tempdir().unwrap();
    let a = directory(&dir, "a", &BEFORE, &[SENDS]);
    let interleaved = Origin {
        nonce: "77c1",
        first_trial_s: 30,
        ..BEFORE
    };
    let b = directory(&dir, "b", &interleaved, &[SENDS]);
    let text = terminal_text(&compare::sides(&a, &b, NOISE).unwrap());
    assert!(!text.contains('⚠'), "{text}");
}

#[test]
fn missing_directories_are_errors_and_malformed_rows_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let missing = vec![dir.path().join("missing")];
    let existing = directory(&dir, "there", &BEFORE, &[SENDS]);
    assert!(compare::sides(&missing, &existing, NOISE).is_err());
    assert!(compare::by(&missing, Setting::Mailbox, NOISE).is_err());
    assert!(compare::halves(&missing, NOISE).is_err());

    fs::remove_file(existing[0].join("environment.json")).unwrap();
    let runs = existing[0].join("runs.csv");
    let text = fs::read_to_string(&runs).unwrap();
    fs::write(&runs, text.replacen(",closed,64,", ",closed,many,", 1)).unwrap();
    let text = terminal_text(&compare::sides(&existing, &existing, NOISE).unwrap());
    assert!(text.contains("runs.csv:2: "), "{text}");
    assert!(
        text.contains("the machine of there (A) is unknown"),
        "{text}"
    );
}
