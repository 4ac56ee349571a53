//! Reports of sweeps and of many short trials.

mod findings;
mod selection;

use std::collections::HashSet;
use std::fs;

use telegraft_analysis::report::{self, Draft, Question};
use telegraft_formats::results::RunRow;
use telegraft_formats::systems::{Promise, Promises};
use tempfile::TempDir;

use crate::fixtures::{Variant, sweep};

fn variant(change: impl Fn(&mut RunRow) + 'static) -> Variant {
    Box::new(change)
}

fn reported(trials: u32, variants: &[Variant]) -> (TempDir, Draft) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    sweep(&path, trials, variants);
    let draft = crate::default_draft(std::slice::from_ref(&path)).unwrap();
    draft.write(&path).unwrap();
    crate::agreement::check(&draft);
    (dir, draft)
}

fn file(dir: &TempDir, name: &str) -> String {
    fs::read_to_string(dir.path().join("results").join(name)).unwrap()
}

/// Each client adds 100 sends, whatever the number of replicas.
fn client_sweep(client_counts: &[usize], replica_counts: &[usize]) -> Vec<Variant> {
    let mut variants = Vec::new();
    for &replicas in replica_counts {
        variants.extend(client_counts.iter().map(|&clients| {
            variant(move |row| {
                row.replicas = replicas;
                row.clients = clients;
                row.connections = clients;
                row.ok = 100 * clients as u64;
            })
        }));
    }
    variants
}

/// Returns the file of the first plot.
fn first_plot(markdown: &str) -> &str {
    let (_, rest) = markdown.split_once("](plots/").unwrap();
    let (file, _) = rest.split_once(')').unwrap();
    file
}

#[test]
fn a_swept_setting_comes_before_the_replicas() {
    let (dir, draft) = reported(3, &client_sweep(&[1, 8, 64], &[1, 3, 5]));
    let markdown = &draft.report().markdown;
    assert_eq!(first_plot(markdown), "throughput-clients.svg");
    assert!(markdown.contains("| replicas | clients | throughput (ops/s) |"));
    assert!(markdown.contains("| write-heavy | telegraft ×3, 1 client |"));
    assert!(markdown.contains("| write-heavy | telegraft ×3, 64 clients |"));
    let answers = &draft.summary().answers;
    let questions = [0, 1, 2].map(|nth| answers[nth].question);
    assert_eq!(
        questions,
        [Question::Speed, Question::Sweep, Question::Replicas]
    );
    assert!(markdown.contains("| clients | 1 → 64 | 3 replicas | 64."));
    // Nine lines of percentiles need two panels.
    let percentiles = file(&dir, "plots/percentiles-write-heavy.svg");
    assert_eq!(percentiles.matches(">percentile<").count(), 2);
    for plot in fs::read_dir(dir.path().join("results/plots")).unwrap() {
        let svg = fs::read_to_string(plot.unwrap().path()).unwrap_or_default();
        assert!(!svg.contains('…'), "{svg}");
    }
    assert!(file(&dir, "plots/throughput-replicas.svg").contains(">8 clients<"));
}

#[test]
fn the_terminal_has_every_row() {
    let counts: Vec<usize> = (1..=20).collect();
    let (_dir, draft) = reported(1, &client_sweep(&counts, &[1, 3, 5]));
    let text = crate::printed(&draft);
    let is_number = |word: &str| word.parse::<usize>().is_ok();
    let rows = text.lines().filter_map(|line| {
        let names: Vec<&str> = line.split_whitespace().take(2).collect();
        (names.len() == 2 && names.iter().copied().all(is_number)).then_some(names)
    });
    assert_eq!(rows.collect::<HashSet<_>>().len(), 60, "{text}");
}

#[test]
fn rows_and_captions_name_settings_that_differ_from_the_default() {
    let slow = |rtt_us| {
        variant(move |row| {
            row.rtt_us = Some(rtt_us);
            row.mailbox = "fifo".into();
            row.clients = 8;
        })
    };
    let (dir, draft) = reported(3, &[slow(5_000), slow(0)]);
    let markdown = &draft.report().markdown;
    assert_eq!(first_plot(markdown), "throughput-rtt.svg");
    let set_up =
        "Set-up: write-heavy workload; 3 replicas; 8 clients; a FIFO mailbox; all operations.";
    assert!(markdown.contains(set_up), "{markdown}");
    assert!(
        markdown.contains("| telegraft ×3, added rtt 5 ms, fifo |"),
        "{markdown}"
    );
    let summary = file(&dir, "tables/summary.tex");
    assert!(
        summary.contains(
            "Load: write-heavy workload; 3 replicas; 8 clients; 128-byte messages; fsync on a majority; a FIFO mailbox."
        ),
        "{summary}"
    );
}

#[test]
fn a_comparison_of_systems_begins_with_the_plot_by_system() {
    let system = |name: &'static str| variant(move |row| row.system = name.into());
    let (_dir, draft) = reported(3, &[system("etcd"), system("telegraft")]);
    assert_eq!(
        first_plot(&draft.report().markdown),
        "throughput-system.svg"
    );
    assert_eq!(draft.summary().answers[0].question, Question::Systems);
}

/// Returns the summary of ten trials each of one and three replicas. `change` applies to the first
/// trial with three replicas.
fn summary_with_first_trial(change: fn(&mut RunRow)) -> report::Summary {
    let three_replicas = variant(move |row| {
        row.ok = 744;
        if row.trial == 1 {
            change(row);
        }
    });
    let (_dir, draft) = reported(10, &[variant(|row| row.replicas = 1), three_replicas]);
    draft.summary().clone()
}

fn trial_counts(summary: &report::Summary) -> Vec<usize> {
    summary.rows.iter().map(|row| row.trials).collect()
}

#[test]
fn a_disturbed_trial_is_valid_and_gets_one_note() {
    let summary = summary_with_first_trial(|row| row.machine_stolen = Some(0.33));
    assert_eq!(trial_counts(&summary), [10, 10]);
    let expected = "Noise: 1 of 20 runs had CPU steal; results agree with undisturbed runs.";
    assert!(summary.warnings.is_empty(), "{summary:?}");
    assert!(summary.notes.iter().any(|note| note.starts_with(expected)));
    // Each cluster's CI is wide, but all paired trials have about the same ratio.
    let expected = "Compared with 1 replica, throughput is 20 % lower with 3 replicas (write-heavy, 64 clients).";
    assert_eq!(summary.answers[0].text, expected);
    assert!(summary.notes.contains(
        &"Trials: 10 trials of 0.4 s; ranges are 95 % confidence intervals (CI).".to_owned()
    ));
}

/// Earlier versions marked such a trial as invalid.
#[test]
fn a_trial_that_stalled_throughout_is_valid_with_zero_throughput() {
    let summary = summary_with_first_trial(|row| {
        row.ok = 0;
        row.verdict = "invalid:nothing-due".into();
    });
    assert_eq!(trial_counts(&summary), [10, 10]);
    assert_eq!(
        summary.warnings,
        [
            "⚠ 1 of 20 runs stalled, for up to 400 ms (variant-1-t1). This may distort write-heavy (3 replicas, 64 clients)."
        ]
    );
    assert!(
        summary.answers[0].text.contains("28 % lower"),
        "{summary:?}"
    );
}

#[test]
fn unsteady_trials_are_valid_and_get_a_warning_if_they_are_long_or_the_majority() {
    for (unsteady, seconds, expects_warning) in [(1, 2.0, false), (2, 2.0, true), (1, 20.0, true)] {
        let drifting = variant(move |row| {
            row.duration_s = seconds;
            if row.trial <= unsteady {
                row.steady = "the rate fell".into();
                row.verdict = "invalid:not-steady".into();
            }
        });
        let (_dir, draft) = reported(3, &[drifting]);
        assert_eq!(trial_counts(draft.summary()), [3]);
        let warnings = draft.summary().warnings.concat();
        let expected = format!("{unsteady} of 3 runs did not reach a steady state");
        assert_eq!(warnings.contains(&expected), expects_warning, "{warnings}");
        assert_eq!(
            warnings.contains("--duration. In one, the rate fell"),
            expects_warning
        );
    }
}

#[test]
fn an_invalid_trial_is_excluded_only_from_its_own_row() {
    let summary =
        summary_with_first_trial(|row| row.verdict = "invalid:generator-saturated".into());
    assert_eq!(trial_counts(&summary), [10, 9]);
    let notes = summary.notes.join(" ");
    assert!(
        notes.contains("Omitted: 1 of 20 runs (invalid)."),
        "{notes}"
    );
}

#[test]
fn a_ratio_of_rows_with_different_trials_states_its_operands() {
    let slow_at_first = |replicas, verdict: &'static str| {
        variant(move |row| {
            row.replicas = replicas;
            row.ok = if replicas == 1 { 930 } else { 744 };
            if row.trial == 1 {
                row.ok = 93;
                row.verdict = verdict.into();
            }
        })
    };
    let variants = [
        slow_at_first(1, "valid"),
        slow_at_first(3, "invalid:generator-saturated"),
    ];
    let (_dir, draft) = reported(4, &variants);
    let expected = "20 % lower with 3 replicas, at 2,200 vs 2,750 in 3 paired trials";
    let answer = &draft.summary().answers[0].text;
    assert!(answer.contains(expected), "{answer}");
}

#[test]
fn speed_and_latency_describe_the_users_program() {
    let user_program = variant(|row| {
        row.system = "mine".into();
        row.ok = 93;
        row.promises = Some(Promises::of(&[Promise::Stores, Promise::Numbers]));
    });
    let (_dir, draft) = reported(3, &[variant(|_| {}), user_program]);
    for question in [Question::Speed, Question::Latency] {
        let mut answers = draft.summary().answers.iter();
        let text = &answers
            .find(|answer| answer.question == question)
            .unwrap()
            .text;
        assert!(text.contains("replicas of mine"), "{text}");
    }
}

#[test]
fn an_slo_is_judged_on_the_valid_trials_together() {
    let results = |slow_trials: u32, verdict: &'static str| {
        let trials = variant(move |row| {
            row.slo = "met".into();
            if row.trial <= slow_trials {
                row.slo = "missed: send: response_p50 9 ms, bound 2 ms".into();
                row.response_mean_us = Some(9_000.0);
                row.verdict = verdict.into();
            }
        });
        reported(3, &[trials])
    };
    let warnings = |slow_trials, verdict| {
        let (_dir, draft) = results(slow_trials, verdict);
        draft.summary().warnings.join(" ")
    };
    assert!(!warnings(1, "valid").contains("SLO"));
    assert!(warnings(2, "valid").starts_with("⚠ The only configuration with an SLO missed it."));
    assert!(!warnings(2, "invalid:generator-saturated").contains("SLO"));

    let (dir, draft) = results(2, "valid");
    let path = dir.path().join("results");
    let miss = "missed an SLO with its 3 trials pooled: send: ";
    assert!(draft.report().markdown.contains(miss));
    let threats = crate::paper::paper(&path)("threats");
    let in_words = "with its 3 trials pooled: the median latency of sends was ";
    for expected in ["A service-level objective (SLO) is", in_words] {
        assert!(threats.contains(expected), "{threats}");
    }
    // Without histograms, each trial is judged alone.
    fs::remove_dir_all(path.join("latency")).unwrap();
    let markdown = report::write(&path).unwrap().markdown;
    assert!(
        markdown.contains("missed an SLO in 2 of 3 trials"),
        "{markdown}"
    );
    let threats = crate::paper::paper(&path)("threats");
    let in_words = "the median latency of sends was 9~ms, but should be at most 2~ms.";
    assert!(threats.contains(in_words), "{threats}");
}

#[test]
fn a_small_effect_reads_as_not_significant_and_keeps_its_csv_value() {
    // Ratios of 0.98, 1.00 and 1.02 have a CI of about ±5 %.
    let with_rtt = variant(|row| {
        row.rtt_us = Some(5_000);
        row.ok = 960 + 20 * u64::from(row.trial);
    });
    let (dir, draft) = reported(3, &[variant(|row| row.ok = 1_000), with_rtt]);
    let markdown = &draft.report().markdown;
    assert!(markdown.contains("| not significant |"), "{markdown}");
    assert!(!markdown.contains("within 10"), "{markdown}");
    assert!(file(&dir, "tables/effects.csv").contains(",within 10 %"));
}
