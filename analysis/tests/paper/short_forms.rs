//! The abstract and the conclusions of several experiments.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::{Arguments, write_paper};
use telegraft_test_support::set_cells;

use super::experiments::{delays, plain, results, sizes};
use super::subject::{generated, paper};

fn set_column(directory: &Path, column: &str, value: &str) {
    set_cells(&directory.join("runs.csv"), column, value, |line, _| {
        line > 1
    });
}

fn crash(root: &Path) -> PathBuf {
    results(root, "crash", &[|row| row.failover_ms = Some(150.0)])
}

fn sentences(files: &BTreeMap<String, String>, file: &str) -> Vec<String> {
    let text = plain(&files[file]).replace('\n', " ");
    text.split(". ").map(|one| one.trim().to_owned()).collect()
}

#[test]
fn one_sentence_names_the_disturbed_results_and_no_row() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    let paths = [sizes(root, "sizes"), delays(root, "delays"), crash(root)];
    for disturbed in &paths[..2] {
        set_column(disturbed, "machine_stolen", "0.4");
    }
    let mut all = sentences(&paper(&paths), "abstract.tex");
    assert!(!all.concat().contains("telegraft ×"), "{all:?}");
    all.retain(|sentence| sentence.contains("CPU steal"));
    let [sentence] = &all[..] else {
        panic!("{all:?}");
    };
    let topics = ["replicas", "RTT", "fault"].map(|topic| sentence.contains(topic));
    assert_eq!(topics, [true, true, false], "{sentence}");
}

#[test]
fn named_experiments_have_their_names_and_share_their_caveat() {
    let dir = tempfile::tempdir().unwrap();
    let words = ["plugged", "battery"].map(|name| {
        let path = crash(&dir.path().join(name));
        // Only the first trial remains, so neither result has a CI.
        set_cells(
            &path.join("runs.csv"),
            "verdict",
            "invalid:errors",
            |_, row| {
                row.iter()
                    .any(|cell| cell.ends_with("-t2") || cell.ends_with("-t3"))
            },
        );
        PathBuf::from(format!("{name}={}", path.display()))
    });
    let out = dir.path().join("paper");
    write_paper(&Arguments::parse(&words).unwrap(), &[], &out).unwrap();
    let files = generated(&out);
    for file in ["abstract.tex", "conclusions.tex"] {
        let text = &files[file];
        assert!(
            text.contains("plugged") && text.contains("battery"),
            "{text}"
        );
    }
    let mut all = sentences(&files, "abstract.tex");
    let count = all.len();
    all.sort();
    all.dedup();
    assert_eq!(all.len(), count, "{all:?}");
}

#[test]
fn only_the_subsection_has_its_heading() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [sizes(dir.path(), "sizes"), delays(dir.path(), "delays")];
    set_column(&paths[1], "machine_stolen", "0.4");
    let files = paper(&paths);
    let (_, rest) = files["experiment-delays.tex"]
        .split_once("ExperimentHeading{")
        .unwrap();
    let (heading, _) = rest.split_once('}').unwrap();
    let heading = heading.to_lowercase();
    for (name, text) in &files {
        let count = text.to_lowercase().matches(&heading).count();
        let is_subsection = name == "experiment-delays.tex";
        assert_eq!(count, usize::from(is_subsection), "{heading} in {name}");
    }
}

#[test]
fn a_machine_is_virtual_in_all_its_directories_if_one_saw_cpu_steal() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [sizes(dir.path(), "sizes"), delays(dir.path(), "delays")];
    set_column(&paths[0], "machine_stolen", "0");
    set_column(&paths[1], "machine_stolen", "0.004");
    let threats = &paper(&paths)["threats.tex"];
    assert_eq!(threats.matches("over loopback").count(), 1, "{threats}");
    assert!(threats.contains("virtual machine"), "{threats}");
}

#[test]
fn the_conclusions_give_each_outage_once() {
    let dir = tempfile::tempdir().unwrap();
    let path = results(
        dir.path(),
        "crash",
        &[
            |row| row.failover_ms = Some(157.0),
            |row| {
                row.replicas = 5;
                row.failover_ms = Some(314.0);
            },
        ],
    );
    let text = &paper(&[path])["conclusions.tex"];
    assert_eq!(
        ["157", "314"].map(|ms| text.matches(ms).count()),
        [1, 1],
        "{text}"
    );
}
