//! Comparisons of three or more directories.

use std::fs;
use std::path::PathBuf;

use telegraft_analysis::compare::{self, Comparison, Judgement};
use telegraft_analysis::stats::NOISE;
use tempfile::TempDir;

use crate::fixture::{BEFORE, Fixture, Origin, SENDS};
use crate::{check_golden, directory, terminal_text};

/// One suite nonce for each of four days.
const NONCES: [&str; 4] = ["day-0", "day-1", "day-2", "day-3"];

/// Writes a directory that was measured on the day `nth`.
fn day(dir: &TempDir, nth: u64, name: &str, configurations: &[Fixture]) -> Vec<PathBuf> {
    let origin = Origin {
        nonce: NONCES[usize::try_from(nth).unwrap()],
        first_trial_s: nth * 86_400,
        ..BEFORE
    };
    directory(dir, name, &origin, configurations)
}

fn sends(ok_per_s: f64) -> Fixture {
    Fixture {
        ok_per_s,
        p99_variation: 1.0,
        ..SENDS
    }
}

fn chat(p50_us: f64) -> Fixture {
    Fixture {
        workload: "chat",
        arrival: "open",
        p50_us,
        ..SENDS
    }
}

/// Throughput drops on the third day, and the median response time has a bump on the second.
fn four_days(dir: &TempDir) -> Vec<Vec<PathBuf>> {
    let new = Fixture {
        workload: "new",
        ..SENDS
    };
    vec![
        day(dir, 0, "monday", &[sends(5_000.0), chat(9_000.0)]),
        day(dir, 1, "tuesday", &[sends(5_010.0), chat(12_000.0)]),
        day(
            dir,
            2,
            "wednesday",
            &[sends(4_400.0), chat(9_000.0), new.clone()],
        ),
        day(dir, 3, "thursday", &[sends(4_420.0), chat(9_000.0), new]),
    ]
}

#[test]
fn shows_the_trend_with_its_change_points() {
    let dir = tempfile::tempdir().unwrap();
    let days = four_days(&dir);
    let comparison = compare::trend(&days, NOISE).unwrap();
    let sentence = "thursday has 12 % lower throughput than monday in write-heavy, since wednesday; no \
                    significant difference in chat (p50 −1 to +1 %).";
    assert_eq!(comparison.sentence(), sentence);
    check_golden("trend.txt", &comparison.terminal());
    check_golden("trend.md", &comparison.markdown());
    for line in comparison.terminal().lines() {
        assert!(line.chars().count() <= 80, "too wide: {line}");
    }

    let json: serde_json::Value = serde_json::from_str(&comparison.json()).unwrap();
    assert_eq!(json["compared"], "trend");
    assert_eq!(json["b"], "thursday");
    let trend = &json["trend"];
    assert_eq!(trend["sides"][2]["name"], "wednesday");
    assert_eq!(trend["sides"][2]["started_at"], "2026-03-03T12:00:00Z");
    let row = &trend["rows"][0];
    assert_eq!(row["metric"], "ok_per_s");
    assert_eq!(row["first_step"], "C");
    assert_eq!(row["steps"][0]["at"], "C");
    assert_eq!(row["values"].as_array().unwrap().len(), 4);
}

/// The change from the first to the last directory equals their direct comparison.
#[test]
fn the_ends_of_a_trend_are_compared_like_two_sides() {
    let dir = tempfile::tempdir().unwrap();
    let days = four_days(&dir);
    let rows = |comparison: &Comparison| -> serde_json::Value {
        let mut json: serde_json::Value = serde_json::from_str(&comparison.json()).unwrap();
        json["rows"].take()
    };
    let trend = compare::trend(&days, NOISE).unwrap();
    let ends = compare::sides(&days[0], &days[3], NOISE).unwrap();
    assert_eq!(rows(&trend), rows(&ends));
}

#[test]
fn a_temporary_change_is_reported() {
    let dir = tempfile::tempdir().unwrap();
    let days = [
        day(&dir, 0, "a", &[chat(9_000.0)]),
        day(&dir, 1, "b", &[chat(12_000.0)]),
        day(&dir, 2, "c", &[chat(9_000.0)]),
    ];
    let comparison = compare::trend(&days, NOISE).unwrap();
    let expected = "No significant difference between a and c (p50 −0.8 to +0.8 %), but in between, b \
                    has 33 % higher p50 send latency than a in chat.";
    assert_eq!(comparison.sentence(), expected);
}

#[test]
fn a_trend_is_checked_for_regressions_from_its_first_to_its_last_directory() {
    let dir = tempfile::tempdir().unwrap();
    let days = four_days(&dir);
    let mut comparison = compare::trend(&days, NOISE).unwrap();
    let regressions = comparison.find_regressions(0.05);
    assert_eq!(regressions.judgement(), Judgement::Regressed);
    // `new` is not in the first directory.
    assert!(regressions.not_judged.is_empty(), "{regressions:?}");
    // The last directory lacks `write-heavy`, which the first one has.
    let friday = day(&dir, 3, "friday", &[chat(9_000.0)]);
    let mut comparison =
        compare::trend(&[days[0].clone(), days[1].clone(), friday], NOISE).unwrap();
    let regressions = comparison.find_regressions(0.05);
    assert_eq!(regressions.judgement(), Judgement::Incomplete);
    assert_eq!(
        regressions.not_judged,
        ["write-heavy: telegraft ×3: not in C"]
    );
}

#[test]
fn the_plot_is_written_next_to_the_page() {
    let dir = tempfile::tempdir().unwrap();
    let comparison = compare::trend(&four_days(&dir), NOISE).unwrap();
    let page = dir.path().join("the trend.md");
    let plot = dir.path().join("the trend.svg");
    for _ in 0..2 {
        let written = comparison.write(&page).unwrap();
        assert_eq!(written, [page.clone(), plot.clone()]);
    }
    let text = fs::read_to_string(&page).unwrap();
    assert!(text.contains("](the%20trend.svg)\n"), "{text}");
    let svg = fs::read_to_string(&plot).unwrap();
    let document = roxmltree::Document::parse(&svg).unwrap();
    assert_eq!(document.root_element().tag_name().name(), "svg");

    // An SVG file that Telegraft has not written is not overwritten.
    fs::write(&plot, "<svg/>").unwrap();
    fs::remove_file(&page).unwrap();
    let error = comparison.write(&page).unwrap_err().to_string();
    assert!(error.contains("the trend.svg"), "{error}");
    assert_eq!(fs::read_to_string(&plot).unwrap(), "<svg/>");
    assert!(!page.exists());
}

#[test]
fn many_directories_fit_the_terminal() {
    let dir = tempfile::tempdir().unwrap();
    let days: Vec<Vec<PathBuf>> = (0..12)
        .map(|nth: u32| {
            let origin = Origin {
                first_trial_s: u64::from(nth) * 86_400,
                ..BEFORE
            };
            directory(&dir, &format!("day-{nth}"), &origin, &[sends(25_000.0)])
        })
        .collect();
    let comparison = compare::trend(&days, NOISE).unwrap();
    let text = comparison.terminal();
    assert!(
        text.lines().all(|line| line.chars().count() <= 80),
        "{text}"
    );
    assert!(text.contains('…'), "{text}");
    assert!(
        terminal_text(&comparison).contains("L compared with A"),
        "{text}"
    );
}

#[test]
fn a_trend_keeps_the_order_of_its_arguments() {
    let dir = tempfile::tempdir().unwrap();
    let mut versions = [
        day(&dir, 2, "v1", &[sends(5_000.0)]),
        day(&dir, 0, "v2", &[sends(4_000.0)]),
        day(&dir, 1, "v3", &[sends(2_500.0)]),
    ];
    let mut slower = compare::trend(&versions, NOISE).unwrap();
    assert_eq!(
        slower.find_regressions(0.05).judgement(),
        Judgement::Regressed
    );
    let sentence = slower.sentence();
    assert!(sentence.contains("v1 was measured after v2"), "{sentence}");

    versions.reverse();
    let mut faster = compare::trend(&versions, NOISE).unwrap();
    assert_eq!(faster.find_regressions(0.05).judgement(), Judgement::Passed);
}

#[test]
fn a_check_of_the_same_runs_on_both_sides_is_incomplete() {
    let dir = tempfile::tempdir().unwrap();
    let a = day(&dir, 0, "a", &[sends(5_000.0)]);
    let b = day(&dir, 1, "b", &[sends(5_000.0)]);
    let both = [a.clone(), b.clone()].concat();
    for (comparison, expected) in [
        (compare::sides(&a, &b, NOISE), Judgement::Passed),
        (compare::sides(&a, &a, NOISE), Judgement::Incomplete),
        (compare::sides(&a, &both, NOISE), Judgement::Incomplete),
        (
            compare::trend(&[a.clone(), b.clone(), a.clone()], NOISE),
            Judgement::Incomplete,
        ),
    ] {
        assert_eq!(
            comparison.unwrap().find_regressions(0.05).judgement(),
            expected
        );
    }
}
