//! Reports on stress runs, including those with malformed files.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::{self, Report};
use telegraft_formats::results::stress::{FaultKind, Judgement, Situation, StressVerdict, Tallies};
use telegraft_history::Rule;
use tempfile::TempDir;

use crate::fixtures::{self, StressFixture};

const RUN: &str = "telegraft-5-stress-s7";

/// Creates a directory with one consistent run.
fn consistent_run() -> (TempDir, PathBuf) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    StressFixture::consistent(5, 7).write(&path);
    (dir, path)
}

fn verdict_path(path: &Path) -> PathBuf {
    path.join(format!("verdict/{RUN}.json"))
}

/// Returns the report on one run whose verdict was changed.
fn report_with_verdict(change: impl FnOnce(&mut StressVerdict)) -> Report {
    let (_dir, path) = consistent_run();
    let mut verdict = StressFixture::consistent(5, 7).verdict_file();
    change(&mut verdict);
    fs::write(verdict_path(&path), serde_json::to_vec(&verdict).unwrap()).unwrap();
    report::write(&path).unwrap()
}

/// Returns the first sentence of the report.
fn verdict_line(report: &Report) -> &str {
    let prefixes = ["- Consistent", "- ⚠ Inconclusive: ", "- ⚠ Violated: "];
    let mut lines = report.terminal.lines();
    let first_finding = lines.find(|line| line.starts_with("- "));
    let first_finding = first_finding.unwrap_or_default();
    assert!(
        prefixes
            .iter()
            .any(|prefix| first_finding.starts_with(prefix)),
        "{first_finding}"
    );
    first_finding
}

#[test]
fn a_consistent_run_is_reported_as_consistent() {
    let (_dir, path) = consistent_run();
    let report = report::write(&path).unwrap();
    assert!(
        verdict_line(&report)
            .starts_with("- Consistent, but replicas lag: under faults, no acknowledged")
    );
    assert!(verdict_line(&report).contains("Local reads were stale by up to 3.9 s"));
    assert!(
        !report.terminal.contains("was not audited"),
        "{}",
        report.terminal
    );
    for text in [
        "telegraft stress --replicas 5 --duration 60s --seed 7",
        "telegraft check history/telegraft-5-stress-s7.jsonl",
        "were not injected in any stress run, or had no effect: restart, throttle, duplicate, reorder, members.",
        "![Throughput during a stress run.",
        "15,192 linearizable and 7,596 lease reads",
    ] {
        assert!(
            report.markdown.contains(text),
            "{text}\n{}",
            report.markdown
        );
    }
    assert!(!report.markdown.contains("Violated guarantees"));
    let svg = format!("plots/stress-{RUN}.svg");
    assert!(
        fs::read_to_string(path.join(svg))
            .unwrap()
            .contains(">fault<")
    );
}

/// Each of these changes makes a run inconclusive, whatever judgement its file contains.
#[test]
fn incomplete_or_failed_stress_runs_are_inconclusive() {
    type Change = fn(&mut StressVerdict);
    let changes: [(Change, &str); 8] = [
        (|verdict| verdict.heal_ms = None, "no recovery was observed"),
        (
            |verdict| verdict.deaths.push("node 2: it is broken".to_owned()),
            "a replica crashed unexpectedly",
        ),
        (
            |verdict| verdict.failures.push("the last reads: timeout".to_owned()),
            "the last reads: timeout",
        ),
        (
            |verdict| verdict.faults = Tallies::new(),
            "no fault was requested",
        ),
        (
            |verdict| verdict.faults.entry(FaultKind::Loss).or_default().happened = 0,
            "requested faults with no observed effect: loss",
        ),
        (
            |verdict| verdict.check.acknowledged = 0,
            "no message was acknowledged",
        ),
        (
            |verdict| verdict.judgement = Judgement::Interrupted,
            "it was interrupted",
        ),
        (
            |verdict| verdict.judgement = Judgement::Failed,
            "its verdict does not say why",
        ),
    ];
    for (change, reason) in changes {
        let report = report_with_verdict(change);
        let answer = verdict_line(&report);
        assert!(
            answer.starts_with("- ⚠ Inconclusive: the only stress run tested less"),
            "{answer}"
        );
        assert!(answer.contains(reason), "{reason}: {answer}");
    }
}

#[test]
fn coverage_gaps_reach_the_summary_and_the_paper() {
    let (_dir, path) = consistent_run();
    let mut file = StressFixture::consistent(5, 7).verdict_file();
    file.course = [
        (Situation::KilledLeader, true),
        (Situation::PausedLeader, false),
    ]
    .into();
    file.skipped = vec!["`bench` shows whether writes are synced".to_owned()];
    file.passed_over = vec!["kill at 3s: no replica is left".to_owned()];
    fs::write(verdict_path(&path), serde_json::to_vec(&file).unwrap()).unwrap();
    let draft = crate::default_draft(std::slice::from_ref(&path)).unwrap();
    let generated = crate::paper::paper(&path);
    let answer = generated("consistency-answer");
    for text in [&draft.summary().notes.concat(), &answer] {
        for gap in [
            "the leader is paused",
            "whether writes are synced",
            "1 planned fault did not start",
        ] {
            assert!(text.contains(gap), "{gap} in {text}");
        }
        assert!(!text.contains("the leader is killed"), "{text}");
    }
    assert!(answer.contains("\\texttt{bench} shows"), "{answer}");
    for name in ["abstract", "conclusions"] {
        assert!(generated(name).contains("have coverage gaps"), "{name}");
    }
}

#[test]
fn partitions_in_namespaces_report_dropped_packets() {
    let report = |counted| {
        report_with_verdict(|verdict| {
            verdict.links = "namespaces".to_owned();
            verdict.cuts_counted = counted;
            verdict.link_totals.dropped_by_cuts = 1_234;
            verdict.link_totals.broken = 1;
        })
        .markdown
    };
    let packets = "in network namespaces 1,234 packets dropped, 1 packet rejected with a reset";
    let counted = report(true);
    let uncounted = report(false);
    assert!(counted.contains(packets), "{counted}");
    assert!(!counted.contains("could not count"), "{counted}");
    assert!(!uncounted.contains(packets), "{uncounted}");
    assert!(uncounted.contains("could not count"), "{uncounted}");
}

/// Each of these changes makes a run violated.
#[test]
fn any_violation_in_the_verdict_file_is_reported() {
    type Change = fn(&mut StressVerdict);
    let changes: [Change; 3] = [
        |verdict| verdict.check.violated.extend([("lost".to_owned(), 1)]),
        |verdict| verdict.wrong_answers = 1,
        |verdict| verdict.judgement = Judgement::Violated,
    ];
    for change in changes {
        let report = report_with_verdict(change);
        let answer = verdict_line(&report);
        assert!(
            answer.starts_with("- ⚠ Violated: in the only stress run"),
            "{answer}"
        );
        for claim in ["Each reflected every message", "was stale"] {
            assert!(!report.markdown.contains(claim), "{}", report.markdown);
        }
    }
}

#[test]
fn the_page_of_a_violated_run_begins_with_the_violated_rule() {
    let dir = tempfile::tempdir().unwrap();
    fixtures::stress(dir.path());
    let path = dir.path().join("violated");
    let report = report::write(&path).unwrap();
    let (beginning, _) = report.markdown.split_once("![").unwrap();
    assert!(beginning.contains(Rule::Lost.sentence()), "{beginning}");
    assert!(!beginning.contains("invalid"), "{beginning}");
}

#[test]
fn unreadable_verdicts_are_reported_as_inconclusive() {
    let whole =
        serde_json::to_string_pretty(&StressFixture::consistent(5, 7).verdict_file()).unwrap();
    let other_run = whole.replace(RUN, "telegraft-5-stress-s8");
    let newer_schema = whole.replacen("\"schema_version\": 1", "\"schema_version\": 9", 1);
    let half = &whole[..whole.len() / 2];
    let cases: [(&[u8], &str); 6] = [
        (b"", ".json:1: EOF while parsing"),
        (half.as_bytes(), "EOF while parsing"),
        (b"{\"schema_version\": 1}", ".json:1: missing field"),
        (b"\xff\xfe", ".json: it is not valid UTF-8"),
        (
            other_run.as_bytes(),
            "it is the verdict of another run, \"telegraft-5-stress-s8\"",
        ),
        (newer_schema.as_bytes(), ".json:1: this is format version 9"),
    ];
    for (bytes, expected) in cases {
        let (_dir, path) = consistent_run();
        fs::write(verdict_path(&path), bytes).unwrap();
        assert_inconclusive(&report::write(&path).unwrap(), expected);
    }
    let (_dir, path) = consistent_run();
    fs::remove_file(verdict_path(&path)).unwrap();
    let report = report::write(&path).unwrap();
    assert_inconclusive(&report, ".json: there is no such file");
    // The suite still shows how to reproduce the run.
    assert!(
        report.markdown.contains("[stress]\nseed = 7"),
        "{}",
        report.markdown
    );
    let (_dir, path) = consistent_run();
    fs::remove_file(verdict_path(&path)).unwrap();
    fs::create_dir(verdict_path(&path)).unwrap();
    assert_inconclusive(
        &report::write(&path).unwrap(),
        ".json: it is not a regular file",
    );
}

fn assert_inconclusive(report: &Report, expected: &str) {
    let answer = verdict_line(report);
    assert!(
        answer.starts_with("- ⚠ Inconclusive: the only stress run tested less"),
        "{answer}"
    );
    let prefix = format!("- ⚠ verdict/{RUN}.json");
    let mut lines = report.terminal.lines();
    let is_reported = lines.any(|line| line.starts_with(&prefix) && line.contains(expected));
    assert!(is_reported, "{expected}\n{}", report.terminal);
}

/// Violations are reported even if the run's rows were lost.
#[test]
fn a_verdict_without_rows_is_still_reported() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    fixtures::stress(dir.path());
    fs::rename(dir.path().join("violated"), &path).unwrap();
    let runs = path.join("runs.csv");
    let text = fs::read_to_string(&runs).unwrap();
    let header = text.lines().next().unwrap();
    fs::write(&runs, format!("{header}\n")).unwrap();
    let report = report::write(&path).unwrap();
    assert!(verdict_line(&report).starts_with("- ⚠ Violated: in the only stress run"));
    let expected = "runs.csv: telegraft-3-stress-s8 has a verdict (verdict/telegraft-3-stress-s8.json) but no row";
    assert!(report.terminal.contains(expected), "{}", report.terminal);
}

/// Pictures from files are embedded as images, so that their scripts do not run.
#[test]
fn pictures_of_violations_are_embedded_as_images() {
    let dir = tempfile::tempdir().unwrap();
    fixtures::stress(dir.path());
    let path = dir.path().join("violated");
    let picture = path.join("verdict/telegraft-3-stress-s8.1.svg");
    fs::write(
        &picture,
        "<svg onload=\"alert(1)\"><script>'\"</script></svg>",
    )
    .unwrap();
    let report = report::write(&path).unwrap();
    let page = fs::read_to_string(path.join("report.html")).unwrap();
    let image = "<img src=\"data:image/svg+xml,%3Csvg%20onload%3D%22alert%281%29%22%3E";
    assert!(page.contains(image), "{page}");
    assert!(!page.contains("<svg onload") && !page.contains("'\"</script>"));
    let linked = "Diagram: `verdict/telegraft-3-stress-s8.1.svg`";
    assert!(report.markdown.contains(linked), "{}", report.markdown);
    fs::write(&picture, [0xff; 8]).unwrap();
    let report = report::write(&path).unwrap();
    let expected = "- ⚠ verdict/telegraft-3-stress-s8.1.svg: it is not valid UTF-8";
    assert!(report.terminal.contains(expected), "{}", report.terminal);
}

#[test]
fn csv_has_one_count_in_each_field() {
    let (_dir, path) = consistent_run();
    let mut verdict = StressFixture::consistent(5, 7).verdict_file();
    verdict.link_totals.dropped_by_cuts = 2_097;
    verdict.link_totals.broken = 3;
    verdict.link_totals.delayed = 18_143;
    fs::write(verdict_path(&path), serde_json::to_vec(&verdict).unwrap()).unwrap();
    report::write(&path).unwrap();
    let mut reader = csv::Reader::from_path(path.join("tables/stress-faults.csv")).unwrap();
    let rows: Vec<HashMap<String, String>> = reader.deserialize().map(Result::unwrap).collect();
    let row = |fault| rows.iter().find(|row| row["fault"] == fault).unwrap();
    assert_eq!(row("delay")["seen"], "18143");
    assert_eq!(row("partition")["seen"], "2097");
    assert_eq!(row("partition")["seen_broken_connections"], "3");
}

#[test]
fn a_violated_situation_is_the_answer_on_consistency() {
    let (_dir, path) = consistent_run();
    let file = r#"{"schema_version": 1, "system": "telegraft", "interrupted": false,
        "situations": [{"name": "old-leader", "standing": "violated"}]}"#;
    fs::write(path.join("situations.json"), file).unwrap();
    let report = report::write(&path).unwrap();
    assert!(verdict_line(&report).contains("old-leader"));
    assert!(!report.markdown.contains("**Consistent"));
}
