//! Each experiment gets its own subsection, from its own runs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use telegraft_formats::results::RunRow;

use super::subject::{paper, program_variant};
use crate::fixtures::{Variant, steady_sweep};
use crate::{committed, data};

pub(super) type Edit = fn(&mut RunRow);

/// Writes three trials of a user's suite into `root/name`, with a configuration for each edit.
pub(super) fn results(root: &Path, name: &str, edits: &[Edit]) -> PathBuf {
    let variants = edits.iter().map(|&edit| -> Variant {
        Box::new(move |row| {
            row.suite = "mine".to_owned();
            edit(row);
            row.config_hash = format!(
                "{} {} {} {:?} {:?} {:?}",
                row.duration_s,
                row.replicas,
                row.clients,
                row.rtt_us,
                row.target_rate_per_s,
                row.failover_ms.is_some()
            );
        })
    });
    let path = root.join(name);
    steady_sweep(&path, 3, &variants.collect::<Vec<_>>());
    path
}

/// Removes the markup from generated sentences.
pub(super) fn plain(latex: &str) -> String {
    let text = latex.replace('~', " ").replace("\\,\\%", " %");
    text.replace("$-$", "-").replace("$\\times$", "×")
}

pub(super) fn set_size(row: &mut RunRow, replicas: usize) {
    row.replicas = replicas;
    row.ok = 2_790 / replicas as u64;
}

pub(super) fn sizes(root: &Path, name: &str) -> PathBuf {
    results(
        root,
        name,
        &[|row| set_size(row, 1), |row| set_size(row, 3)],
    )
}

/// Its first configuration is the second of [`sizes`], with another throughput.
pub(super) fn delays(root: &Path, name: &str) -> PathBuf {
    let delayed: Edit = |row| {
        row.rtt_us = Some(20_000);
        row.ok = 93;
        row.response_mean_us = Some(20_000.0);
    };
    results(root, name, &[|row| row.ok = 1_860, delayed])
}

/// Returns the names of the experiments, in the order of the paper.
pub(super) fn names(files: &BTreeMap<String, String>) -> Vec<&str> {
    let lines = files["experiments.tex"].lines();
    lines
        .filter_map(|line| {
            line.strip_prefix("\\input{generated/experiment-")?
                .strip_suffix('}')
        })
        .collect()
}

/// Returns the labels of all generated files.
pub(super) fn labels(files: &BTreeMap<String, String>) -> Vec<&str> {
    let texts = files.iter().filter(|(name, _)| name.ends_with(".tex"));
    let labels = texts.flat_map(|(_, text)| text.split("\\label{").skip(1));
    labels
        .map(|rest| rest.split(['}', '\\']).next().unwrap())
        .collect()
}

#[track_caller]
pub(super) fn assert_unique_labels(files: &BTreeMap<String, String>) {
    let mut labels = labels(files);
    labels.sort_unstable();
    assert!(
        labels.array_windows().all(|[one, next]| one != next),
        "{labels:?}"
    );
}

#[test]
fn separate_experiments_keep_their_order_and_their_own_values() {
    let dir = tempfile::tempdir().unwrap();
    let sizes = sizes(dir.path(), "sizes");
    let delays = delays(dir.path(), "Link_Delay");
    for (paths, order) in [
        ([sizes.clone(), delays.clone()], ["sizes", "link-delay"]),
        ([delays, sizes], ["link-delay", "sizes"]),
    ] {
        let files = paper(&paths);
        assert_eq!(names(&files), order);
        for (name, finding) in [
            ("sizes", "lowers throughput from 8,250 to 2,750 ops/s"),
            ("link-delay", "lowers throughput from 5,500 to 27"),
        ] {
            let own = format!("experiment-{name}.tex");
            for file in [&own, "abstract.tex", "conclusions.tex"] {
                assert!(files[file].contains(finding), "{}", files[file]);
            }
            assert!(files[&own].contains(&format!("Discussion{{discussion-{name}.tex}}")));
        }
        for label in [
            "tab:results-sizes",
            "tab:results-link-delay",
            "fig:throughput-rtt-link-delay",
        ] {
            assert!(labels(&files).contains(&label), "{label}");
        }
        assert!(files["method.tex"].contains("12 runs of 4 configurations"));
        assert!(files.values().all(|text| !text.contains("\\gap")));

        assert_unique_labels(&files);
    }
}

#[test]
fn a_directory_joins_an_experiment_that_differs_in_one_setting() {
    let with_longer_warm_up: Edit = |row| {
        set_size(row, 5);
        row.warmup_s += 1.0;
    };
    let with_other_clients: Edit = |row| {
        set_size(row, 5);
        row.clients = 8;
    };
    let with_other_workload: Edit = |row| {
        row.workload = "other".to_owned();
        row.failover_ms = Some(150.0);
    };
    for (edit, expected) in [
        (with_longer_warm_up, &["monday"][..]),
        (with_other_workload, &["monday", "tuesday"]),
        (with_other_clients, &["monday", "tuesday"]),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let paths = [
            sizes(dir.path(), "monday"),
            results(dir.path(), "tuesday", &[edit]),
        ];
        assert_eq!(names(&paper(&paths)), expected);
    }
}

#[test]
fn a_fault_joins_its_control_only_with_the_same_duration() {
    let crash: Edit = |row| row.failover_ms = Some(150.0);
    let longer_crash: Edit = |row| {
        row.failover_ms = Some(150.0);
        row.duration_s = 9.0;
    };
    for (edit, expected) in [(crash, &["calm"][..]), (longer_crash, &["calm", "crash"])] {
        let dir = tempfile::tempdir().unwrap();
        let files = paper(&[
            results(dir.path(), "calm", &[|_| {}]),
            results(dir.path(), "crash", &[edit]),
        ]);
        assert_eq!(names(&files), expected);
        assert!(plain(&files["abstract.tex"]).contains("write outage is 150 ms"));
    }
}

#[test]
fn namesakes_get_different_names_in_any_order() {
    let dir = tempfile::tempdir().unwrap();
    let mut paths = [sizes(dir.path(), "a/run"), delays(dir.path(), "b/run")];
    let forward = paper(&paths);
    paths.reverse();
    let backward = paper(&paths);
    let mut reversed = names(&backward);
    reversed.reverse();
    assert_eq!(names(&forward), reversed);
    assert_ne!(reversed[0], reversed[1]);
}

#[test]
fn the_exam_keeps_its_sections_beside_another_experiment() {
    let dir = tempfile::tempdir().unwrap();
    let alone = paper(&[committed("exam")]);
    let files = paper(&[committed("exam"), delays(dir.path(), "delays")]);
    assert_eq!(names(&files), ["delays"]);
    for question in ["actors", "speed", "latency", "places", "replicas"] {
        for kind in ["answer", "figure", "table"] {
            let name = format!("{question}-{kind}.tex");
            assert_eq!(files[&name], alone[&name], "{name}");
        }
    }
    for conclusion in alone["conclusions.tex"].lines() {
        assert!(
            files["conclusions.tex"].contains(conclusion),
            "{conclusion}"
        );
    }
    assert_unique_labels(&files);
    // The fixture's machine is not that of the exam.
    assert_eq!(files["method.tex"].matches("The runs of").count(), 2);
}

#[test]
fn a_sweep_of_telegraft_beside_a_users_program_names_its_system() {
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 2] = [
        |row| program_variant("mine", 1, 465, 1.0)(row),
        |row| program_variant("mine", 3, 93, 1.0)(row),
    ];
    let files = paper(&[
        delays(dir.path(), "telegraft"),
        results(dir.path(), "own", &edits),
    ]);
    assert_eq!(names(&files), ["telegraft", "own"]);
    assert!(files["abstract.tex"].contains("For Telegraft:"));
    assert!(files["experiment-own.tex"].contains("from 1,370 to"));
}

#[test]
fn only_questions_and_hypotheses_with_results_are_switched_on() {
    let dir = tempfile::tempdir().unwrap();
    let files = paper(&[sizes(dir.path(), "sizes")]);
    let macros = &files["values.tex"];
    assert!(macros.contains("\\TestsReplicas") && macros.contains("\\HasExperiments"));
    for name in [
        "AnswersSpeed",
        "AnswersReplicas",
        "TestsBatching",
        "TestsFaults",
    ] {
        assert!(!macros.contains(name), "{name}");
    }
    // An earlier `main.tex` has the question in any case.
    assert!(files["replicas-answer.tex"].contains("\\ref{sec:experiment-sizes}"));
}

#[test]
fn a_plot_that_the_report_splits_has_all_its_parts() {
    let variant = |(clients, replicas): (usize, usize)| -> Variant {
        Box::new(move |row| {
            row.suite = "mine".to_owned();
            row.clients = clients;
            row.connections = clients;
            row.replicas = replicas;
        })
    };
    let grid = (1..=9).flat_map(|clients| (1..=9).map(move |replicas| (clients, replicas)));
    let dir = tempfile::tempdir().unwrap();
    steady_sweep(dir.path(), 1, &grid.map(variant).collect::<Vec<_>>());
    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    let markdown = &draft.report().markdown;
    let parts = markdown.matches("](plots/throughput-clients").count();
    assert!(parts > 1, "{markdown}");
    let text = super::paper(dir.path())("subsections");
    let figures = text.matches("\\caption{Throughput by number of clients.");
    assert_eq!(figures.count(), parts, "{text}");
}

#[test]
fn a_program_without_a_valid_run_does_not_get_the_result_of_telegraft() {
    fn failed(row: &mut RunRow, replicas: usize) {
        program_variant("mine", replicas, 93, 1.0)(row);
        row.verdict = "invalid:generator-saturated".into();
    }
    let dir = tempfile::tempdir().unwrap();
    let edits: [Edit; 4] = [
        |row| failed(row, 1),
        |row| failed(row, 3),
        |row| set_size(row, 1),
        |row| set_size(row, 3),
    ];
    let files = paper(&[results(dir.path(), "both", &edits)]);
    for name in ["abstract.tex", "conclusions.tex"] {
        let text = &files[name];
        assert!(
            text.contains("no valid run") && !text.contains("ops/s"),
            "{text}"
        );
    }
}

#[test]
fn a_finding_names_the_end_of_a_sweep_that_has_no_valid_run() {
    let dir = tempfile::tempdir().unwrap();
    let failed: Edit = |row| {
        set_size(row, 5);
        row.verdict = "invalid:generator-saturated".into();
    };
    let edits = [
        |row: &mut RunRow| set_size(row, 1),
        |row: &mut RunRow| set_size(row, 3),
        failed,
    ];
    let text = &paper(&[results(dir.path(), "sizes", &edits)])["abstract.tex"];
    assert!(
        text.contains("There is no valid run with 5 replicas."),
        "{text}"
    );
}

#[test]
fn a_dropped_experiment_loses_its_file_and_its_discussion_gets_a_note() {
    let dir = tempfile::tempdir().unwrap();
    let out = dir.path().join("paper");
    let notes = |path| {
        crate::write_default_paper(&[path], &out)
            .unwrap()
            .left_out
            .concat()
    };
    assert!(notes(sizes(dir.path(), "sizes")).contains("main.tex: discussion-sizes.tex."));
    fs::write(out.join("discussion-sizes.tex"), "Mine.").unwrap();
    assert!(
        notes(delays(dir.path(), "delays")).contains("No experiment inputs discussion-sizes.tex.")
    );
    assert!(!out.join("generated/experiment-sizes.tex").exists());
}

#[test]
fn a_search_states_its_rate_and_does_not_count_its_probes_as_missed_slos() {
    let files = paper(&[data("search")]);
    let probes = fs::read_to_string(data("search").join("find-max.csv")).unwrap();
    let mut reader = csv::Reader::from_reader(probes.as_bytes());
    let rows = reader.deserialize::<BTreeMap<String, String>>().flatten();
    let met = rows.filter(|row| row["meets"] == "true");
    let highest = met
        .map(|row| row["rate_per_s"].parse::<f64>().unwrap())
        .reduce(f64::max);
    let expected = format!(" {} ops/s", highest.unwrap());
    for name in ["experiment-search.tex", "abstract.tex", "conclusions.tex"] {
        let text = plain(&files[name]).replace(',', "");
        let sentence = text
            .split(". ")
            .find(|sentence| sentence.contains("meet the SLO"));
        assert!(
            sentence.is_some_and(|sentence| sentence.contains(&expected)),
            "{expected} in {text}"
        );
    }
    assert!(!files["threats.tex"].contains("missed"));
}
