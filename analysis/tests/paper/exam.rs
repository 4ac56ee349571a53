//! The paper of an exam. That of the included exam is in a golden file, so a new exam needs only
//! `UPDATE_GOLDENFILES=1`. The wording of the findings is checked on a fixture.

use telegraft_test_support::assert_golden;

use super::paper;

/// The generated files that the golden file has.
const PINNED_FILES: [&str; 10] = [
    "abstract",
    "method",
    "actors-answer",
    "actors-table",
    "latency-answer",
    "elections-answer",
    "elections-table",
    "replicas-table",
    "threats",
    "conclusions",
];

#[test]
fn the_paper_of_the_committed_exam_equals_its_golden_file() {
    let generated = paper(&crate::committed("exam"));
    let pinned = PINNED_FILES.map(|name| format!("==> {name} <==\n{}\n", generated(name)));
    assert_golden(crate::data("exam-paper.txt"), &pinned.concat());
}

#[test]
fn the_paper_of_the_exam_names_its_run_and_machine_and_has_five_threats_and_eight_lessons() {
    let exam = crate::measured("exam");
    let generated = paper(&exam);
    assert!(generated("values").contains("\\HasActorControls"));

    let directory = exam.file_name().unwrap().to_str().unwrap();
    assert!(generated("method").contains(&format!("directory {directory} (")));
    for expected in [
        "machine with",
        "over loopback",
        "the write outage is",
        "fault injection. Under faults, no acknowledged message was lost",
    ] {
        assert!(generated("abstract").contains(expected), "{expected}");
    }
    let abstract_text = generated("abstract");
    // The latency of the assignment's own workload comes in addition to the other numbers.
    let (before, rest) = abstract_text.split_once("Latency is ").unwrap();
    let (chat, after) = rest.split_once(").").unwrap();
    assert!(chat.contains("(chat, ") && generated("conclusions").contains(chat));
    let abstract_text = before.to_owned() + after;
    let words = abstract_text.split([' ', '~']);
    let numbers: Vec<_> = words
        .filter(|word| word.contains(char::is_numeric) && *word != "p99")
        .collect();
    assert!(numbers.len() <= 12, "{numbers:?}");
    let sections = ["speed-answer", "replicas-answer"].map(&generated).concat();
    for percent in abstract_text
        .split_whitespace()
        .filter(|word| word.contains("\\%"))
    {
        let percent = percent.trim_end_matches(['.', ',']);
        assert!(
            sections.contains(percent),
            "only the abstract has {percent}"
        );
    }
    let threats = generated("threats");
    let titles: Vec<&str> = threats.split("\\item \\emph{").skip(1).collect();
    assert_eq!(titles.len(), 5, "{threats}");
    for (title, expected) in titles
        .iter()
        .zip(["One machine", "Short trials", "Emulated"])
    {
        assert!(title.starts_with(expected), "{threats}");
    }
    assert!(!threats.contains("telegraft-"), "a run's name: {threats}");
    let conclusions = generated("conclusions");
    assert_eq!(conclusions.matches("\\item").count(), 8, "{conclusions}");
    for condition in ["After a leader crash", "faults of the stress test"] {
        assert!(conclusions.contains(condition), "{conclusions}");
    }

    for (name, expected) in [
        ("abstract", "adding a log and consensus lowers throughput"),
        (
            "consistency-answer",
            "a total order of the messages that is consistent with every response",
        ),
        ("consistency-answer", "The fault types were kill, "),
        ("abstract", "competition for CPUs"),
        ("replicas-figure", "Set-up: 64 clients; "),
        ("actors-table", "CI"),
        ("threats", "shared one disk"),
        ("method", "follows a warm-up of "),
        ("method", "Faults in stress: a seeded schedule."),
        (
            "method",
            "Faults in elections: leader kills after the load.",
        ),
        ("replicas-table", "read-heavy"),
        ("elections-answer", "a separate experiment under load"),
    ] {
        assert!(
            generated(name).contains(expected),
            "{expected} in {}",
            generated(name)
        );
    }
    let steps = generated("replicas-table");
    // The rows with a CPU limit have neither p50 nor p99.
    for (cpus, is_omitted) in [("0.1", true), ("all", false)] {
        let start = format!("{cpus} & 1 & 64 &");
        let row = steps.lines().find(|row| row.starts_with(&start)).unwrap();
        assert_eq!(row.contains("& {--} & {--} &"), is_omitted, "{row}");
    }
    assert!(!generated("elections-table").contains("p99"));

    let method = generated("method");
    let (before, _) = method.split_once(" workloads (").unwrap();
    let (_, rows) = method.split_once("\\midrule").unwrap();
    let rows = rows.split("\\bottomrule").next().unwrap().lines();
    // The further lines of a row begin with an empty cell.
    let rows = rows.filter(|line| line.starts_with(char::is_alphabetic));
    assert!(before.ends_with(&format!(" {}", rows.count())), "{method}");
}
