//! What the paper and the reports say about SLOs, checkpoints, versions and their own files.

use std::fs;

use telegraft_analysis::report::{self};

use super::{load, paper};
use crate::fixtures::{Variant, sweep};
use crate::{committed, committed_names};

#[test]
fn only_configurations_with_an_slo_are_counted() {
    // The fixture's `write-heavy` has an SLO, and no other workload has one.
    let variant = |workload: &'static str, replicas: usize, slo: &'static str| -> Variant {
        Box::new(move |row| {
            load(replicas, 64, 930, 1.0)(row);
            row.workload = workload.to_owned();
            row.slo = slo.into();
        })
    };
    let variants = [
        variant("write-heavy", 1, "met"),
        variant(
            "write-heavy",
            3,
            "missed: send: response_p99 9 ms, bound 2 ms",
        ),
        variant("other", 3, ""),
    ];
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 1, &variants);
    let expected = "1 of 2 configurations with an SLO missed it.";
    let markdown = report::write(dir.path()).unwrap().markdown;
    assert!(markdown.contains(expected), "{markdown}");
    let threats = paper(dir.path())("threats");
    assert!(threats.contains(expected), "{threats}");
    assert!(
        threats.contains("the p99 latency of sends was 9~ms"),
        "{threats}"
    );
    assert!(!threats.contains("response\\_"), "{threats}");
}

#[test]
fn the_design_names_checkpoints() {
    let out = tempfile::tempdir().unwrap();
    crate::write_default_paper(&[crate::data("well")], out.path()).unwrap();
    let main = fs::read_to_string(out.path().join("main.tex")).unwrap();
    let persistence = main
        .lines()
        .find(|line| line.starts_with("Akka Persistence"));
    assert!(persistence.unwrap().contains("checkpoint"), "{main}");
}

#[test]
fn a_peer_has_its_version_as_a_rival_and_as_the_subject() {
    let peer: fn() -> Variant = || {
        Box::new(|row| {
            load(3, 64, 465, 1.0)(row);
            row.system = "etcd".into();
            row.system_version = Some("3.1.4".to_owned());
        })
    };
    for (variants, suite, name) in [
        (vec![peer()], "mine", "method"),
        (vec![load(3, 64, 930, 1.0), peer()], "mine", "method"),
        (
            vec![load(3, 64, 930, 1.0), peer()],
            "exam",
            "systems-answer",
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        sweep(dir.path(), 1, &variants);
        let runs = dir.path().join("runs.csv");
        telegraft_test_support::set_cells(&runs, "suite", suite, |line, _| line > 1);
        let text = paper(dir.path())(name);
        assert!(
            text.contains("The runs used etcd 3.1.4."),
            "{suite}: {text}"
        );
    }
}

/// Returns the committed reports. Another test checks that they are current.
fn committed_reports() -> impl Iterator<Item = String> {
    committed_names().map(|name| fs::read_to_string(committed(name).join("report.md")).unwrap())
}

#[test]
fn a_citation_of_a_table_file_names_the_command_that_writes_it() {
    let mut citations = 0;
    for markdown in committed_reports() {
        for line in markdown.lines().filter(|line| line.contains("tables/")) {
            assert!(line.contains("telegraft report"), "{line}");
            citations += 1;
        }
    }
    assert!(citations > 0);
}

#[test]
fn a_summary_asks_each_question_once_and_lists_its_answers() {
    let mut listed_answers = 0;
    for markdown in committed_reports() {
        let (summary, _) = markdown.split_once("\n## ").unwrap();
        for line in summary.lines().filter(|line| line.starts_with("- [")) {
            let (question, _) = line.split_once("](#").unwrap();
            assert_eq!(summary.matches(question).count(), 1, "{summary}");
        }
        listed_answers += summary.matches("\n  - ").count();
    }
    assert!(listed_answers > 0);
}
