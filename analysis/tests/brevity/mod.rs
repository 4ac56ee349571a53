//! A report is short, and its sentences agree with the tables beside them.

use std::fs;
use std::path::Path;

use telegraft_analysis::report::{self, Question};
use telegraft_formats::results::{ArrivalModel, OrOther, RunRow};
use telegraft_formats::systems::System;

use crate::fixtures::{Variant, sweep};
use crate::{committed, measured};

/// Writes `trials` trials of each configuration of the default suite, and returns their report.
fn default_suite_report(trials: u32, out: &Path) -> String {
    let mut variants: Vec<Variant> = Vec::new();
    for workload in ["write-heavy", "read-heavy", "chat"] {
        variants.extend([0, 1, 3, 5].map(|replicas| -> Variant {
            Box::new(move |row: &mut RunRow| {
                row.workload = workload.to_owned();
                row.replicas = replicas;
                // Only an open loop's response time includes the schedule lag.
                row.generator_delay_p99_us = Some(5_000);
                row.schedule_lag_p99_us = Some(5_000);
                if workload == "chat" {
                    row.arrival = ArrivalModel::Open.into();
                    row.target_rate_per_s = Some(2_750.0);
                    row.schedule_lag_p99_us = Some(if replicas == 3 { 5_000 } else { 10 });
                }
                if replicas == 0 {
                    row.system = OrOther::Known(System::Null);
                }
            })
        }));
    }
    sweep(out, trials, &variants);
    report::write(out).unwrap().markdown
}

#[test]
fn a_report_like_the_default_one_is_short_and_its_files_have_the_details() {
    let dir = tempfile::tempdir().unwrap();
    let [few, many] =
        [3, 20].map(|trials| default_suite_report(trials, &dir.path().join(trials.to_string())));
    let words = |text: &str| text.split_whitespace().count();
    assert!(words(&many) <= 8_000, "{} words", words(&many));
    assert!(words(&many) < words(&few) * 11 / 10, "trials add words");
    assert!(many.contains(
        "All runs (240 rows): see `tables/every-run.md`, written by `telegraft report`."
    ));

    let send_row = "| chat | send | telegraft ×3 |";
    let file = fs::read_to_string(dir.path().join("20/tables/latency.md")).unwrap();
    assert!(file.contains(send_row) && !many.contains(send_row));

    let (results, threats) = many.split_once("## Threats to validity").unwrap();
    let delay = "Over a quarter of the p99 may be the load generator's own delay in 1 of 12 configurations.";
    assert_eq!(results.matches(delay).count(), 1, "{results}");
    assert_eq!(
        results.matches("may be load generator delay").count(),
        1,
        "{results}"
    );
    assert!(!threats.contains("of the p99"), "{threats}");
}

#[test]
fn exam_answers_quote_latencies_from_their_own_tables() {
    let markdown = fs::read_to_string(committed("exam").join("report.md")).unwrap();
    let mut checked = 0;
    for section in markdown.split("\n## ").skip(1) {
        let (title, _) = section.split_once('\n').unwrap();
        if !title.starts_with("How long") && !title.starts_with("What do the workload") {
            continue;
        }
        let lines = |start| section.lines().filter(move |line| line.starts_with(start));
        let cells: String = lines("| ").collect();
        let answers = lines("**").filter(|line| line.ends_with("**"));
        for sentence in answers.chain(lines("- With 1 client")) {
            let words: Vec<&str> = sentence.split(' ').collect();
            for pair in words.windows(2).filter(|pair| pair[1].starts_with("ms")) {
                // Whole numbers with one digit are settings.
                if pair[0].len() > 1 {
                    let is_in_cell_after =
                        |before| cells.contains(&format!("{before}{} ", pair[0]));
                    assert!(is_in_cell_after(' ') || is_in_cell_after('–'), "{sentence}");
                    checked += 1;
                }
            }
        }
    }
    assert!(checked >= 6, "{checked}");
    for picture in markdown.lines().filter(|line| line.starts_with("![")) {
        assert!(!picture.contains(". "), "several sentences: {picture}");
    }
}

#[test]
fn an_open_loop_summary_has_no_confidence_interval_column() {
    let copy = crate::copy("open");
    let markdown = report::write(copy.path()).unwrap().markdown;
    let (summary, _) = markdown.split_once("\n## ").unwrap();
    assert!(!summary.contains("| 95 % CI |"), "{summary}");
}

#[test]
fn only_tables_that_exclude_an_invalid_run_name_that_run() {
    let dir = tempfile::tempdir().unwrap();
    let variant = |workload: &'static str, replicas, verdict: &'static str| -> Variant {
        Box::new(move |row| {
            row.workload = workload.to_owned();
            row.replicas = replicas;
            row.verdict = verdict.into();
        })
    };
    let variants = [
        variant("write-heavy", 1, "valid"),
        variant("write-heavy", 3, "valid"),
        variant("chat", 3, "invalid:errors"),
    ];
    let path = dir.path().join("results");
    sweep(&path, 1, &variants);
    report::write(&path).unwrap();
    let has_note = |table: &str| {
        let text = fs::read_to_string(path.join(format!("tables/{table}.md"))).unwrap();
        text.contains("Excluded as invalid: variant-2-t1")
    };
    assert!(has_note("throughput") && !has_note("replicas"));
}

#[test]
fn a_comparison_names_the_size_of_messages_if_that_varies() {
    let dir = tempfile::tempdir().unwrap();
    let variants =
        [(1, 128), (3, 128), (1, 16_000), (3, 16_000)].map(|(replicas, bytes)| -> Variant {
            Box::new(move |row| {
                row.replicas = replicas;
                row.message_bytes = bytes;
            })
        });
    sweep(dir.path(), 3, &variants);
    let text = report::write(dir.path()).unwrap().markdown;
    let compares = |line: &&str| line.contains("| replicas | 1 → 3 |");
    let lines: Vec<&str> = text.lines().filter(compares).collect();
    assert!(
        lines.iter().any(|line| line.contains("16,000-byte")),
        "{text}"
    );
}

#[test]
fn a_summary_has_one_answer_on_latency() {
    let draft = crate::default_draft(&[measured("growth")]).unwrap();
    let answers = draft.summary().answers.iter();
    assert_eq!(
        answers
            .filter(|answer| answer.question == Question::Latency)
            .count(),
        1
    );
}
