//! Each experiment takes its subject from its own directories, and the paper names its main system.

use std::fs;
use std::path::Path;

use serde_json::Value;
use telegraft_formats::systems::{Promise, Promises};
use telegraft_test_support::{ensure_column, set_cells};

use super::{json, report};
use crate::data;
use crate::fixtures::sweep;
use crate::paper::experiments::{Edit, delays, names, results, set_size, sizes};
use crate::paper::revising::{Project, set_clients};
use crate::paper::subject::program_variant;

/// Gives the runs of a directory to a system, on a day of one month. An unknown name is a user's program.
pub(in crate::paper) fn measured_by(directory: &Path, system: &str, day: u32) {
    let runs = directory.join("runs.csv");
    let set = |column: &str, value: &str| {
        ensure_column(&runs, column);
        set_cells(&runs, column, value, |row, _| row > 1);
    };
    let promises = Promises::of(&[Promise::Stores, Promise::Numbers, Promise::FreshReads]);
    set("system", system);
    set("promises", &promises.to_string());
    set("started_at", &format!("2026-03-{day:02}T10:00:00Z"));
}

/// Copies a stress run of Telegraft, as if a user's program had made it.
pub(in crate::paper) fn stress_run(
    root: &Path,
    name: &str,
    fixture: &str,
    program: &str,
    day: u32,
) {
    let fixture = data(fixture);
    let renamed = |text: &str| text.replace("telegraft-", &format!("{program}-"));
    for (path, bytes) in crate::files(&fixture) {
        let relative = path.strip_prefix(&fixture).unwrap().to_str().unwrap();
        let copy = root.join(name).join(renamed(relative));
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::write(copy, renamed(&String::from_utf8(bytes).unwrap())).unwrap();
    }
    if program != "telegraft" {
        measured_by(&root.join(name), program, day);
    }
}

fn single(root: &Path, name: &str, system: &str, day: u32) {
    measured_by(&results(root, name, &[|row| row.ok = 465]), system, day);
}

/// Returns the experiment and the system of each row of a table, without repetitions.
fn rows(report: &Value, table: &str) -> Vec<String> {
    let rows = report["tables"][table]["rows"].as_array().unwrap().iter();
    let cell = |row: &Value, key: &str| row[key].as_str().unwrap_or("-").to_owned();
    let mut rows: Vec<String> = rows
        .map(|row| format!("{} {}", cell(row, "experiment"), cell(row, "system")))
        .collect();
    rows.sort();
    rows.dedup();
    rows
}

fn experiments(report: &Value) -> Vec<&str> {
    let all = report["experiments"].as_array().unwrap().iter();
    let mut names: Vec<&str> = all.map(|one| one["name"].as_str().unwrap()).collect();
    names.sort_unstable();
    names
}

fn main_system(project: &Project, line: &str) -> String {
    let (files, paper) = project.generate(line);
    let (_, rest) = files["values.tex"].split_once("{\\SubjectName}{").unwrap();
    let (name, _) = rest.split_once('}').unwrap();
    let note = format!("main system is {name}");
    assert!(paper.left_out.concat().contains(&note), "{paper:?}");
    name.to_owned()
}

#[test]
fn a_peer_joins_the_experiment_that_shares_the_most_configurations_or_else_is_one() {
    let project = Project::new();
    let root = project.root();
    sizes(root, "sizes");
    delays(root, "delays");
    // It shares one configuration with the delays, whose name comes first, and two with the sizes.
    measured_by(&sizes(root, "etcd"), "etcd", 1);
    measured_by(&results(root, "nats", &[|row| set_size(row, 7)]), "nats", 1);
    for line in ["etcd nats sizes delays", "delays sizes nats etcd"] {
        let report = json(&report(root, line));
        assert_eq!(experiments(&report), ["delays", "nats", "sizes"]);
        let mut compared = rows(&report, "systems");
        compared.retain(|row| row.contains("etcd"));
        assert!(!compared.is_empty());
        assert!(compared.iter().all(|row| row.starts_with("sizes ")));
    }
    let [first, last] = ["etcd sizes", "sizes etcd"].map(|line| report(root, line));
    assert_eq!(first.report(), last.report());
}

#[test]
fn a_program_is_compared_with_the_closest_experiment_which_keeps_its_section() {
    let project = Project::new();
    let root = project.root();
    sizes(root, "sizes");
    delays(root, "delays");
    measured_by(&sizes(root, "mine"), "mine", 1);
    for line in ["mine sizes delays", "delays sizes mine"] {
        let report = json(&report(root, line));
        assert_eq!(experiments(&report), ["delays", "mine", "sizes"]);
        assert_eq!(
            rows(&report, "systems"),
            ["mine ×1", "mine ×3", "telegraft ×1", "telegraft ×3"]
                .map(|system| format!("mine {system}"))
        );
        let (files, _) = project.generate(line);
        assert_eq!(names(&files).len(), 3);
        assert!(
            files["systems-answer.tex"].contains("telegraft 2,750"),
            "{}",
            files["systems-answer.tex"]
        );
    }
    let [first, last] = ["mine sizes", "sizes mine"].map(|line| report(root, line));
    assert!(json(&first).get("experiments").is_none());
    assert_eq!(first.report(), last.report());
}

#[test]
fn a_sweep_of_two_versions_is_about_the_newer_one_also_beside_a_later_stress_run() {
    let project = Project::new();
    let root = project.root();
    for (version, day) in [("v1", 1), ("v2", 2)] {
        let edits: [Edit; 2] = [|row| set_clients(row, 5), |row| set_clients(row, 6)];
        measured_by(&results(root, version, &edits), version, day);
    }
    stress_run(root, "retest", "stress/five", "v1", 3);
    // Only a sweep has this table.
    assert!(json(&report(root, "v1 v2"))["tables"]["results"].is_object());
    let beside = json(&report(root, "v1 v2 retest"));
    assert_eq!(experiments(&beside), ["retest", "v2"]);
}

#[test]
fn each_stress_run_is_reported_under_its_own_system() {
    let project = Project::new();
    let root = project.root();
    results(root, "bench", &[|_| {}]);
    stress_run(root, "ours", "stress/five", "telegraft", 1);
    stress_run(root, "theirs", "stress/violated", "mine", 2);
    let draft = report(root, "theirs bench ours");
    assert_eq!(draft.summary().consistent, Some(false));
    let report = json(&draft);
    assert_eq!(experiments(&report), ["bench", "theirs"]);
    let runs = report["tables"]["stress-runs"]["rows"].as_array().unwrap();
    let experiment_of = |system: &str| {
        let run = runs
            .iter()
            .find(|row| row["run"].as_str().unwrap().contains(system));
        run.unwrap()["experiment"].as_str().unwrap()
    };
    assert_eq!(
        [experiment_of("telegraft"), experiment_of("mine")],
        ["bench", "theirs"]
    );

    // The benchmark answers the questions, so the sums are those of Telegraft.
    let violations = |line: &str| {
        let (files, _) = project.generate(line);
        let mut lines = files["values.tex"].lines();
        lines
            .find(|line| line.contains("{\\StressViolations}"))
            .unwrap()
            .to_owned()
    };
    assert_eq!(violations("theirs bench ours"), violations("ours"));
    assert_ne!(violations("theirs"), violations("ours"));
}

#[test]
fn the_main_system_is_the_newest_program_or_else_telegraft_or_else_the_first_by_name() {
    let project = Project::new();
    let root = project.root();
    delays(root, "delays");
    for (name, day) in [("old", 1), ("recent", 2), ("etcd", 3), ("nats", 4)] {
        single(root, name, name, day);
    }
    let programs = ["a", "b"].map(|name| program_variant(name, 3, 465, 5.0));
    sweep(&root.join("both"), 3, &programs);
    let runs = root.join("both/runs.csv");
    set_cells(&runs, "started_at", "2026-03-05T10:00:00Z", |row, _| {
        row > 1
    });
    fs::write(root.join("both/suite.toml"), "systems = ['a', 'b']\n").unwrap();
    for (directories, expected) in [
        (&["x=old", "y=recent", "delays"][..], "recent"),
        (&["x=recent", "y=both"], "b"),
        (&["x=etcd", "delays"], "telegraft"),
        (&["x=nats", "y=etcd"], "etcd"),
    ] {
        let reversed: Vec<&str> = directories.iter().rev().copied().collect();
        for order in [directories, &reversed] {
            assert_eq!(main_system(&project, &order.join(" ")), expected);
        }
    }
}

#[test]
fn the_paper_has_the_verdict_of_a_version_and_that_of_its_repair() {
    let project = Project::new();
    let root = project.root();
    single(root, "v1", "v1", 1);
    stress_run(root, "v1-stress", "stress/violated", "v1", 2);
    single(root, "v2", "v2", 3);
    stress_run(root, "v2-stress", "stress/five", "v2", 4);
    let line = "v1 v1-stress v2 v2-stress";
    assert_eq!(main_system(&project, line), "v2");
    let (files, _) = project.generate(line);
    assert!(!files["abstract.tex"].contains("violates"));
    let verdicts = files["systems-answer.tex"].replace('\n', " ");
    for (program, directory) in [("v1", "v1-stress"), ("v2", "v2-stress")] {
        let alone = report(root, directory).summary().verdict.clone();
        let (label, _) = alone.trim_start_matches("⚠ ").split_once(':').unwrap();
        let verdict = format!("{program} was checked separately. {label}:");
        assert!(verdicts.contains(&verdict), "{verdict} in {verdicts}");
    }
}
