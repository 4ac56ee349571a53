//! A warning needs a cause, appears once, and marks the results that it puts in doubt.

use std::assert_matches;
use std::fs;

use telegraft_formats::results::{LatencyUs, RunRow};
use telegraft_test_support::{ensure_column, set_cells};

use super::{INTERVALS_HEADER, assert_order, draft, printed, sweep_draft};
use crate::fixtures::{Variant, steady_sweep, sweep};

/// Returns the report of one run with this longest wait and these cells of `runs.csv`.
fn run_with(longest_ms: u64, cells: &[(&str, &str)]) -> (tempfile::TempDir, Vec<String>) {
    let dir = tempfile::tempdir().unwrap();
    let variant: Variant = Box::new(move |row| {
        row.response_max_us = LatencyUs::Known(longest_ms * 1_000);
        row.steady = "steady".into();
    });
    steady_sweep(dir.path(), 1, &[variant]);
    let path = dir.path().join("runs.csv");
    for (column, value) in cells {
        ensure_column(&path, column);
        set_cells(&path, column, value, |line, _| line > 1);
    }
    let draft = draft(dir.path());
    draft.write(dir.path()).unwrap();
    (dir, draft.summary().warnings.clone())
}

#[test]
fn a_period_of_the_cpu_limit_is_no_stall() {
    for (cpus, longest_ms, is_stall) in [("", 102, true), ("0.1", 102, false), ("0.1", 400, true)] {
        let (_dir, warnings) = run_with(longest_ms, &[("cpus", cpus)]);
        assert_eq!(
            warnings.concat().contains("stalled"),
            is_stall,
            "{warnings:?}"
        );
    }
}

#[test]
fn a_short_trial_under_a_cpu_limit_is_not_called_steady() {
    for (cpus, expected) in [("", ",steady"), ("0.1", ",not tested")] {
        let (dir, warnings) = run_with(2, &[("cpus", cpus)]);
        let table = fs::read_to_string(dir.path().join("tables/validity.csv")).unwrap();
        assert!(table.trim_end().ends_with(expected), "{table}");
        assert!(warnings.is_empty(), "{warnings:?}");
    }
}

#[test]
fn a_suspended_command_gets_one_warning() {
    let cells = [
        ("paused_ms", "2000"),
        ("steady", "throughput fell from 9 to 1 ops/s"),
    ];
    let (_dir, warnings) = run_with(2_000, &cells);
    assert_matches!(&warnings[..], [only] if only.contains("suspended"));
}

/// Two configurations, of which `change` tells one from the other. Steal slows one of its trials.
fn with_one_disturbed(change: fn(&mut RunRow)) -> [Variant; 2] {
    let disturbed: Variant = Box::new(move |row| {
        change(row);
        if row.trial == 1 {
            row.machine_stolen = Some(0.3);
            row.response_mean_us = Some(3_000.0);
        }
    });
    [disturbed, Box::new(|_| {})]
}

#[test]
fn a_distorted_row_is_marked_and_its_headline_has_the_ci() {
    let draft = sweep_draft(
        3,
        &with_one_disturbed(|row| row.workload = "noisy".to_owned()),
    );
    let page = &draft.report().markdown;
    for (workload, is_marked) in [("noisy", true), ("write-heavy", false)] {
        let row = crate::line_with(page, &format!("| {workload} | 3 |"), 0);
        assert_eq!(row.ends_with("| ⚠ may be distorted |"), is_marked, "{row}");
    }
    let (summary, _) = page.split_once("\n## ").unwrap();
    assert!(
        summary.contains("⚠ May be distorted by CPU steal."),
        "{summary}"
    );
    assert_order(
        &printed(&draft),
        &[
            "⚠ noisy 3 2,750",
            "Marked rows: ⚠ may be distorted by CPU steal.",
        ],
    );
    let headline = [
        "p50 1.",
        "ms (95 % CI ",
        "p99 ",
        "ms (95 % CI ",
        "may be distorted by CPU steal).",
    ];
    let answers = draft.summary().answers.iter();
    let answers: String = answers.map(|answer| answer.text.as_str()).collect();
    assert_order(&answers, &headline);
}

#[test]
fn a_distorted_row_of_a_sweep_is_marked() {
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 3, &with_one_disturbed(|row| row.clients = 8));
    let page = draft(dir.path()).report().markdown.clone();
    for (start, is_marked) in [("| 8 |", true), ("| 64 |", false)] {
        let row = crate::line_with(&page, start, 0);
        assert_eq!(row.contains('⚠'), is_marked, "{row}");
    }
}

#[test]
fn the_disturbed_trials_of_a_configuration_get_one_warning() {
    for (workload_with_steal, count) in [("stalling", 1), ("other", 2)] {
        let variants = ["stalling", "other"].map(|workload| -> Variant {
            Box::new(move |row| {
                row.workload = workload.to_owned();
                if (workload, row.trial) == ("stalling", 1) {
                    row.response_max_us = LatencyUs::Known(140_000);
                }
                if (workload, row.trial) == (workload_with_steal, 2) {
                    row.machine_stolen = Some(0.11);
                }
            })
        });
        let draft = sweep_draft(3, &variants);
        let warnings = &draft.summary().warnings;
        assert_eq!(warnings.len(), count, "{warnings:?}");
        let text = warnings.concat();
        assert_order(&text, &["CPU steal reached", "stalled, for up to 140 ms"]);
        assert_eq!(text.matches("may distort stalling").count(), 1, "{text}");
    }
}

#[test]
fn a_disturbed_run_that_is_invalid_distorts_nothing() {
    let variant: Variant = Box::new(|row| {
        if row.trial == 1 {
            row.machine_stolen = Some(0.3);
            row.verdict = "invalid:schedule-missed".into();
        }
    });
    let draft = sweep_draft(3, &[variant]);
    let warnings = &draft.summary().warnings;
    assert_matches!(&warnings[..], [only] if only.contains("1 of 3 runs is invalid"));
}

#[test]
fn an_interrupted_run_gets_one_warning() {
    for suite in ["default", "mine"] {
        let variants = [1, 3].map(|replicas| -> Variant {
            Box::new(move |row| {
                row.suite = suite.to_owned();
                row.replicas = replicas;
                if (replicas, row.trial) == (1, 2) {
                    row.verdict = "invalid:interrupted".into();
                    row.machine_stolen = Some(0.3);
                }
            })
        });
        let text = printed(&sweep_draft(2, &variants));
        assert_order(&text, &["⚠ 1 of 4 runs was interrupted"]);
        assert_eq!(text.matches('⚠').count(), 1, "{text}");
    }
}

#[test]
fn a_single_trial_is_unsteady_only_beyond_the_drift_of_a_shared_machine() {
    for (first, last, seconds, is_unsteady) in [
        (1_850, 2_210, 2, false),
        (1_000, 3_000, 2, true),
        (3_000, 1_000, 2, true),
        (2_000, 1_000, 2, false),
        (2_000, 1_000, 10, true),
        (1_850, 2_210, 10, false),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let flagged: Variant = Box::new(move |row| {
            row.duration_s = f64::from(seconds);
            row.steady = "throughput rose from 1 to 2 ops/s".into();
        });
        steady_sweep(dir.path(), 1, &[flagged]);
        let mut lines = vec![INTERVALS_HEADER.to_owned()];
        let last_bin = seconds * 10 - 1;
        for second in 0..seconds {
            let linear_ramp = (second * 10..second * 10 + 10)
                .map(|bin| ((first * (last_bin - bin) + last * bin) / last_bin).to_string());
            let bins = linear_ramp.collect::<Vec<_>>().join("|");
            lines.push(format!(
                "1,variant-0-t1,{second},send,930,0,0,9,9,9,,0,0,9,9,0,{bins}"
            ));
        }
        fs::write(dir.path().join("intervals.csv"), lines.join("\n") + "\n").unwrap();
        let warnings = draft(dir.path()).summary().warnings.concat();
        let case = format!("{first} to {last} in {seconds} s: {warnings}");
        assert_eq!(warnings.contains("steady state"), is_unsteady, "{case}");
    }
}
