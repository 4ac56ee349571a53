//! The answers use only the results of the subject: the system that the report is about.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::json;
use telegraft_analysis::compare;
use telegraft_analysis::report::{Question, Summary};
use telegraft_analysis::stats::NOISE;
use telegraft_formats::systems::{Promise, Promises};

use super::experiments::{results, sizes};
use super::load;
use super::outline::systems::measured_by;
use crate::data;
use crate::fixtures::{Variant, sweep};

/// A closed loop of a user's program.
pub(super) fn program_variant(
    name: &'static str,
    replicas: usize,
    sends: u64,
    median_ms: f64,
) -> Variant {
    Box::new(move |row| {
        load(replicas, 64, sends, median_ms)(row);
        row.system = name.into();
        row.mailbox = "-".into();
        row.config_hash = format!("hash{replicas}");
        row.promises = Some(Promises::of(&[
            Promise::Stores,
            Promise::Numbers,
            Promise::FreshReads,
        ]));
    })
}

/// Writes results of a user's program into `root/directory`. Each of the `clusters` is a number of
/// replicas and a number of sends.
pub(super) fn program_results(
    root: &Path,
    directory: &str,
    name: &'static str,
    clusters: &[(usize, u64)],
) -> PathBuf {
    let variant = |&(replicas, sends): &(usize, u64)| program_variant(name, replicas, sends, 5.0);
    let path = root.join(directory);
    let variants: Vec<_> = clusters.iter().map(variant).collect();
    sweep(&path, 3, &variants);
    path
}

fn add_situation(path: &Path, system: &str, outcome: &str) {
    let situations = [json!({"name": "old-leader", "standing": outcome})];
    let file = json!({"schema_version": 1, "system": system, "interrupted": false, "situations": situations});
    fs::write(path.join("situations.json"), file.to_string()).unwrap();
}

/// Returns the generated texts and plots of the paper in `out`, by their paths below `generated/`.
pub(super) fn generated(out: &Path) -> BTreeMap<String, String> {
    let directory = out.join("generated");
    let read = |(path, bytes): (PathBuf, Vec<u8>)| {
        let name = path.strip_prefix(&directory).unwrap().display().to_string();
        (
            name,
            String::from_utf8_lossy(&bytes).replace("\\allowbreak{}", ""),
        )
    };
    crate::files(&directory).into_iter().map(read).collect()
}

/// Writes a paper, and returns its generated files. A subsection has the text of the pieces that it
/// shows, and these have no entries of their own.
pub(super) fn paper(paths: &[PathBuf]) -> BTreeMap<String, String> {
    let out = tempfile::tempdir().unwrap();
    crate::write_default_paper(paths, out.path()).unwrap();
    let mut files = generated(out.path());
    let pieces: Vec<_> = files
        .extract_if(.., |name, _| name.contains('/') && name.ends_with(".tex"))
        .collect();
    for (name, piece) in pieces {
        let (experiment, _) = name.split_once('/').unwrap();
        let line = format!(
            "\n\\ExperimentPiece{{generated/{}}}",
            name.trim_end_matches(".tex")
        );
        let subsection = files
            .get_mut(&format!("experiment-{experiment}.tex"))
            .unwrap();
        *subsection = subsection.replace(&line, &format!("\n{piece}"));
    }
    files
}

pub(super) fn summary(paths: &[PathBuf]) -> Summary {
    crate::default_draft(paths).unwrap().summary().clone()
}

#[track_caller]
fn assert_same_paper(alone: &[PathBuf], together: &[PathBuf]) {
    // With several directories, the name of a file or a run begins with its directory.
    let prefix = format!("{}/", alone[0].file_name().unwrap().display());
    let alone = paper(alone);
    let together = paper(together);
    assert!(alone.keys().eq(together.keys()));
    for (name, text) in &alone {
        match name.as_str() {
            "systems-answer.tex" => {}
            "values.tex" => text
                .lines()
                // The cells are those of the report, under each experiment's NAME.
                .filter(|line| {
                    let of_cells = ["\\TelegraftTable", "\\TelegraftRow", "\\TelegraftReserve{"];
                    !of_cells.iter().any(|command| line.starts_with(command))
                })
                .for_each(|line| assert!(together[name].contains(line), "{line}")),
            _ => assert_eq!(*text, together[name].replace(&prefix, ""), "{name}"),
        }
    }
}

#[test]
fn results_of_other_systems_change_no_value_or_verdict_of_the_subject() {
    let dir = tempfile::tempdir().unwrap();
    let mine = program_results(dir.path(), "own", "mine", &[(1, 930), (3, 465)]);
    let yours = program_results(dir.path(), "other", "yours", &[(1, 93), (3, 93)]);
    add_situation(&yours, "yours", "passed");
    let telegraft = sizes(dir.path(), "telegraft");
    let stressed = data("stress/five");
    let answers = |paths: &[PathBuf]| {
        let mut summary = summary(paths);
        summary
            .answers
            .retain(|answer| answer.question != Question::Systems);
        (summary.consistent, summary.verdict, summary.answers)
    };
    let alone = [mine.clone()];
    for paths in [
        [&stressed, &mine, &telegraft, &yours],
        [&stressed, &yours, &telegraft, &mine],
    ] {
        let paths = paths.map(PathBuf::clone);
        assert_same_paper(&alone, &paths);
        assert_eq!(answers(&alone), answers(&paths[1..]));
    }
    measured_by(&yours, "yours", 9);
    let paths = [mine, yours];
    assert!(summary(&paths).notes.concat().contains("are about yours"));
    assert!(summary(&paths).verdict.contains("audited runs of yours"));
    assert!(paper(&paths)["systems-answer.tex"].contains("mine reaches 1,370"));
}

#[test]
fn a_peer_changes_nothing_in_the_paper_on_telegraft() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [
        program_results(dir.path(), "peer", "etcd", &[(3, 930)]),
        results(dir.path(), "own", &[|_| {}]),
    ];
    assert_same_paper(&paths[1..], &paths);
}

#[test]
fn the_violation_of_another_system_changes_no_verdict_on_the_subject() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [
        program_results(dir.path(), "own", "mine", &[(3, 930)]),
        data("stress/violated"),
    ];
    assert_same_paper(&paths[..1], &paths);
    let alone = summary(&paths[..1]);
    let together = summary(&paths);
    let suffix = together.verdict.strip_prefix(&alone.verdict).unwrap();
    assert!(suffix.contains("telegraft, failed"), "{suffix}");
    assert_eq!(together.consistent, Some(false));
    assert!(paper(&paths)["systems-answer.tex"].contains("telegraft was checked separately"));
    let written = crate::write_default_paper(&paths, &dir.path().join("paper")).unwrap();
    assert!(written.left_out.concat().contains("telegraft, failed"));
}

#[test]
fn a_later_directory_of_a_program_adds_only_new_experiments_and_violations() {
    let dir = tempfile::tempdir().unwrap();
    let new = program_results(dir.path(), "v3", "mine", &[(3, 1_860)]);
    let old = program_results(dir.path(), "v2", "mine", &[(3, 930)]);
    let oldest = program_results(dir.path(), "v1", "mine", &[(1, 930), (3, 465)]);
    for (path, outcome) in [(&new, "passed"), (&old, "passed"), (&oldest, "violated")] {
        add_situation(path, "mine", outcome);
    }
    let paths = [new, old, oldest];
    assert_same_paper(&paths[..1], &paths[..2]);
    assert_eq!(summary(&paths[..1]).rows[0], summary(&paths).rows[0]);
    let files = paper(&paths);
    for (name, expected) in [
        ("abstract.tex", "throughput is 5,500 ops/s"),
        // Both cluster sizes come from the oldest version.
        ("abstract.tex", "throughput is 50\\,\\% lower with 3"),
        ("abstract.tex", "old-leader (mine, in v1)"),
        ("consistency-table.tex", "tab:situations"),
        ("conclusions.tex", "violates its guarantees"),
    ] {
        assert!(
            files[name].contains(expected),
            "{expected} in {}",
            files[name]
        );
    }
}

#[test]
fn an_old_copy_of_a_system_file_is_compared_but_not_quoted() {
    let dir = tempfile::tempdir().unwrap();
    let side = |flag: &str, sends| {
        let path = program_results(dir.path(), flag, "mine", &[(3, sends)]);
        let runs = fs::read_to_string(path.join("runs.csv")).unwrap();
        fs::write(path.join("runs.csv"), runs.replace("hash3", flag)).unwrap();
        let file = format!("name = 'mine'\ncommand = ['{flag}']\n");
        fs::write(path.join("system-mine.toml"), file).unwrap();
        [path]
    };
    let comparison = compare::sides(&side("slow", 930), &side("fast", 1_860), NOISE).unwrap();
    let text = comparison
        .terminal()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    for expected in ["5,500", "the system files of A and B differ"] {
        assert!(text.contains(expected), "{expected} in {text}");
    }
    assert!(!text.contains("command ="), "{text}");
}

/// Replaces a text in the rows of a directory. The header stays.
fn edit_rows(path: &Path, from: &str, to: &str) {
    let runs = fs::read_to_string(path.join("runs.csv")).unwrap();
    let (header, rows) = runs.split_once('\n').unwrap();
    assert!(rows.contains(from), "{rows}");
    fs::write(
        path.join("runs.csv"),
        format!("{header}\n{}", rows.replace(from, to)),
    )
    .unwrap();
}

#[test]
fn the_newest_result_of_a_situation_counts_in_any_order() {
    let dir = tempfile::tempdir().unwrap();
    let days = [(1, "failed"), (2, "passed"), (3, "not-reached")];
    let [failed, passed, not_reached] = days.map(|(day, outcome)| {
        let path = dir.path().join(outcome);
        fs::create_dir(&path).unwrap();
        let file = json!({
            "schema_version": 1,
            "system": "mine",
            "ended_at": format!("2026-03-0{day}T10:00:00Z"),
            "interrupted": false,
            "situations": [{"name": "old-leader", "standing": outcome}],
        });
        fs::write(path.join("situations.json"), file.to_string()).unwrap();
        path
    });
    for (older, newer, consistent, has_failure) in [
        (&failed, &passed, Some(true), false),
        (&passed, &not_reached, None, false),
        (&failed, &not_reached, None, true),
    ] {
        for paths in [[older, newer], [newer, older]] {
            let found = summary(&paths.map(PathBuf::clone));
            assert_eq!(found.consistent, consistent, "{paths:?}");
            assert_eq!(found.verdict.contains("1 failed"), has_failure, "{paths:?}");
        }
    }
}

#[test]
fn repetitions_are_counted_and_only_a_violation_changes_the_verdict() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [("v2", "mine"), ("v1", "mine"), ("other", "yours")]
        .map(|(directory, name)| program_results(dir.path(), directory, name, &[(3, 930)]));
    add_situation(&paths[0], "mine", "passed");
    add_situation(&paths[1], "mine", "failed");
    edit_rows(&paths[1], ",ok,", ",not possible: no leader,");
    let found = summary(&paths);
    assert_eq!(found.consistent, Some(true), "{}", found.verdict);
    assert!(
        found
            .notes
            .concat()
            .contains("excluded from the findings: 3 runs")
    );
    assert!(
        found
            .notes
            .concat()
            .contains("excluded from the findings: 1 situation")
    );

    // Every row of `yours` has a malformed cell, but its violation is still reported.
    edit_rows(&paths[2], ",ok,", ",a message is lost,");
    edit_rows(&paths[2], "hash3", "#REF!");
    assert!(summary(&paths).verdict.contains("yours, failed"));
}

#[test]
fn the_suite_of_another_system_does_not_choose_the_percentiles() {
    let dir = tempfile::tempdir().unwrap();
    let paths = ["etcd", "mine"].map(|name| program_results(dir.path(), name, name, &[(3, 930)]));
    fs::write(paths[0].join("suite.toml"), "percentiles = [75]\n").unwrap();
    let printed = |paths| crate::printed(&crate::default_draft(paths).unwrap());
    assert!(printed(&paths[..1]).contains("p75"));
    assert!(!printed(&paths).contains("p75"));
}

#[test]
fn the_paper_explains_a_delayed_ack_once() {
    let root = tempfile::tempdir().unwrap();
    let results = program_results(root.path(), "mine", "mine", &[(1, 930), (3, 465)]);
    let runs = results.join("runs.csv");
    let text = fs::read_to_string(&runs).unwrap();
    let (header, rows) = text.split_once('\n').unwrap();
    let column_index = header
        .split(',')
        .position(|column| column == "delayed_ack")
        .unwrap();
    let delayed_rows = rows.lines().map(|row| {
        let mut cells: Vec<_> = row.split(',').collect();
        cells[column_index] = "1";
        cells.join(",") + "\n"
    });
    fs::write(
        &runs,
        format!("{header}\n{}", delayed_rows.collect::<String>()),
    )
    .unwrap();
    let paper = paper(&[results]);
    let files_with = |words: &str| {
        let found = paper.iter().filter(|(_, text)| text.contains(words));
        found.map(|(name, _)| name.as_str()).collect::<Vec<_>>()
    };
    assert_eq!(files_with("delayed ACK"), ["latency-answer.tex"]);
    assert_eq!(
        files_with("may limit these results"),
        ["replicas-answer.tex", "speed-answer.tex"]
    );
}

#[test]
fn the_method_names_a_system_whose_reads_are_not_linearizable() {
    let runs = fs::read_to_string(crate::committed("peers").join("runs.csv")).unwrap();
    let (header, rows) = runs.split_once('\n').unwrap();
    for (system, has_local_reads) in [("nats", true), ("etcd", false)] {
        let dir = tempfile::tempdir().unwrap();
        let rows: String = rows
            .split_inclusive('\n')
            .filter(|row| row.contains(system))
            .collect();
        fs::write(dir.path().join("runs.csv"), format!("{header}\n{rows}")).unwrap();
        let method = &paper(&[dir.path().to_owned()])["method.tex"];
        assert_eq!(
            method.contains("has local reads"),
            has_local_reads,
            "{system}"
        );
    }
}
