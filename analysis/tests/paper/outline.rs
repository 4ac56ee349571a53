//! A report and a paper of several experiments show each one's own numbers.

pub(super) mod systems;

use std::assert_matches;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use telegraft_analysis::AnalysisError;
use telegraft_analysis::report::{Arguments, Draft, default_out, draft, write_paper};
use telegraft_test_support::{ensure_column, set_cells};

use super::experiments::{delays, results, sizes};
use super::subject::{generated, program_results};
use crate::data;

/// Parses a command line whose directories are below `root`.
pub(super) fn arguments(root: &Path, line: &str) -> Arguments {
    let word = |word: &str| match word.split_once('=') {
        Some((name, directory)) => format!("{name}={}", root.join(directory).display()).into(),
        None => root.join(word),
    };
    Arguments::parse(&line.split(' ').map(word).collect::<Vec<PathBuf>>()).unwrap()
}

pub(super) fn report(root: &Path, line: &str) -> Draft {
    draft(&arguments(root, line), &[]).unwrap()
}

pub(super) fn json(draft: &Draft) -> Value {
    serde_json::from_str(&draft.json().unwrap()).unwrap()
}

/// Returns the macros that begin with `prefix`, without it.
pub(super) fn macros(file: &Path, prefix: &str) -> BTreeMap<String, String> {
    let text = fs::read_to_string(file).unwrap();
    let definitions = text.lines().filter_map(|line| {
        let rest = line.strip_prefix("\\newcommand{\\")?.strip_prefix(prefix)?;
        let (name, value) = rest.split_once('}')?;
        Some((name.to_owned(), value.to_owned()))
    });
    definitions.collect()
}

#[test]
fn the_joined_effects_name_the_metric_of_each_row() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    sizes(root, "a");
    sizes(root, "b");
    let out = root.join("out");
    report(root, "before=a after=b").write(&out).unwrap();
    let table = fs::read_to_string(out.join("tables/effects.md")).unwrap();
    let rows: Vec<&str> = table.lines().filter(|line| line.contains('→')).collect();
    assert_eq!(rows.len(), 2, "{table}");
    assert!(
        table.lines().next().unwrap().contains("throughput"),
        "{table}"
    );
    assert!(
        rows.iter().all(|row| row.contains("| throughput |")),
        "{table}"
    );
}

#[test]
fn a_table_that_only_one_experiment_has_names_it() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    sizes(root, "a");
    results(root, "b", &[|_| {}]);
    let both = json(&report(root, "sizes=a single=b"));
    let effects = both["tables"]["effects"]["rows"].as_array().unwrap();
    let names: Vec<&Value> = effects.iter().map(|row| &row["experiment"]).collect();
    assert_eq!(names, ["sizes"]);
}

#[test]
fn each_experiment_has_a_section_with_its_own_table_and_plot() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    sizes(root, "a");
    sizes(root, "b");
    let draft = report(root, "read/write=a after=b");
    let out = root.join("out");
    draft.write(&out).unwrap();
    let markdown = &draft.report().markdown;
    for (name, id) in [("read/write", "read-write"), ("after", "after")] {
        assert!(markdown.contains(&format!("\n## {name}: ")), "{markdown}");
        assert!(markdown.contains(&format!("(plots/throughput-replicas--{id}.svg)")));
        assert!(out.join(format!("tables/results--{id}.tex")).exists());
        assert!(draft.styled_summary("").contains(&format!("{name}: ")));
    }
    let table = fs::read_to_string(out.join("tables/results.csv")).unwrap();
    let last_cells = table.lines().map(|line| line.rsplit(',').next().unwrap());
    let expected = ["experiment", "read/write", "read/write", "after", "after"];
    assert_eq!(last_cells.collect::<Vec<_>>(), expected);
    // The files of the former experiments do not stay.
    report(root, "a").write(&out).unwrap();
    assert!(!out.join("tables/results--after.tex").exists());
    assert!(!out.join("plots/throughput-replicas--after.svg").exists());
}

#[test]
fn another_system_joins_the_same_experiment_in_any_order() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    sizes(root, "sizes");
    delays(root, "delays");
    program_results(root, "peer", "etcd", &[(3, 465)]);
    let [first, second] = ["a=sizes b=delays peer", "b=delays a=sizes peer"].map(|line| {
        report(root, line).write(&root.join("out")).unwrap();
        macros(&root.join("out/tables/values.tex"), "ExperimentAEtcd")
    });
    assert!(!first.is_empty());
    assert_eq!(first, second);
}

#[test]
fn the_verdict_covers_all_experiments() {
    let dir = tempfile::tempdir().unwrap();
    sizes(dir.path(), "good");
    let bad = delays(dir.path(), "bad");
    set_cells(
        &bad.join("runs.csv"),
        "audit",
        "lost a message",
        |row, _| row > 1,
    );
    let draft = report(dir.path(), "good bad");
    assert_eq!(draft.summary().consistent, Some(false));
}

#[test]
fn several_inputs_get_the_same_directory_of_their_own() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    sizes(root, "a");
    delays(root, "b");
    delays(root, "elsewhere/b");
    let out = |line| default_out(&arguments(root, line).paths);
    assert_eq!(out("a"), root.join("a"));
    assert_eq!(out("a b"), root.join("a+b-report"));
    assert_eq!(out("b a"), out("a b"));
    assert_ne!(out("a elsewhere/b"), out("a b"));
    // A wildcard then finds the report too.
    report(root, "a b").write(&out("a b")).unwrap();
    assert_eq!(out("a a+b-report b"), out("a b"));
}

/// Writes results of a program with `sends` per trial, measured on a day of one month.
fn measured(root: &Path, directory: &str, day: u32, sends: u64) -> PathBuf {
    let path = program_results(root, directory, "mine", &[(3, sends)]);
    let time = format!("2026-03-{day:02}T10:00:00Z");
    set_cells(&path.join("runs.csv"), "started_at", &time, |row, _| {
        row > 1
    });
    path
}

#[test]
fn the_newest_finished_measurement_of_a_program_counts() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    let old = measured(root, "old", 1, 930);
    measured(root, "new", 2, 1_860);
    let suite = measured(root, "draft", 3, 2_790).join("suite.toml");
    let text = fs::read_to_string(&suite).unwrap();
    fs::write(suite, format!("draft = true\n{text}")).unwrap();
    let unfinished = measured(root, "unfinished", 4, 3_720);
    fs::write(unfinished.join("bench.unfinished"), "later-t1\n").unwrap();
    let paper = |line| {
        let out = root.join("paper");
        let paper = write_paper(&arguments(root, line), &[], &out).unwrap();
        (generated(&out), paper.left_out.join("\n"))
    };
    let (expected, _) = paper("new");
    for line in ["old new", "new old", "unfinished draft old new"] {
        let (files, notes) = paper(line);
        assert_eq!(files["speed-answer.tex"], expected["speed-answer.tex"]);
        assert!(notes.contains(&old.display().to_string()), "{notes}");
        let answers = report(root, line).summary().answers.clone();
        assert_eq!(answers[0], report(root, "new").summary().answers[0]);
    }
    let both = json(&report(root, "before=old after=new"));
    assert_eq!(both["summary"]["rows"][0]["experiment"], "before");
    assert_eq!(both["summary"]["rows"][1]["experiment"], "after");
    set_cells(
        &old.join("runs.csv"),
        "audit",
        "lost a message",
        |row, _| row > 1,
    );
    assert_eq!(report(root, "old new").summary().consistent, Some(false));
}

#[test]
fn similar_names_and_too_many_experiments_are_refused() {
    let error = |names: &[String]| {
        let word = |name: &String| format!("{name}={}", data("well").display()).into();
        let words: Vec<PathBuf> = names.iter().map(word).collect();
        draft(&Arguments::parse(&words).unwrap(), &[]).unwrap_err()
    };
    let similar = error(&["rtt<10ms", "rtt>10ms"].map(String::from));
    assert_matches!(similar, AnalysisError::SimilarNames { .. });
    let names: Vec<String> = (0..251).map(|nth| format!("e{nth}")).collect();
    let too_many = error(&names);
    assert_matches!(too_many, AnalysisError::TooManyExperiments { count: 251 });
}

#[test]
fn the_terminal_keeps_the_notes_on_each_experiments_values() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    sizes(root, "sizes");
    let runs = delays(root, "delays").join("runs.csv");
    let has_note = |line| report(root, line).styled_summary("").contains("steal");
    assert!(!has_note("sizes delays"));
    ensure_column(&runs, "machine_stolen");
    set_cells(&runs, "machine_stolen", "0.04", |row, _| row > 1);
    assert!(has_note("delays"));
    assert!(has_note("sizes delays"));
}
