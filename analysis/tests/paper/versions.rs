//! The paper on a user's program: comparisons of two versions, and sweeps of the RTT.

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::Question;
use telegraft_test_support::set_cells;

use super::subject::{paper, program_results, program_variant, summary};
use crate::fixtures::{Variant, sweep};

/// Writes a suite with interleaved trials of `old` and `new`. The last trial is invalid for `new`,
/// and fast for `old`.
fn versions(root: &Path) -> PathBuf {
    let old: Variant = Box::new(|row| {
        program_variant("old", 3, if row.trial == 4 { 9_300 } else { 465 }, 8.0)(row);
    });
    let new: Variant = Box::new(|row| {
        program_variant("new", 3, 1_860, 2.0)(row);
        if row.trial == 4 {
            row.verdict = "invalid:schedule-missed".into();
        }
    });
    write_interleaved(root, &[old, new])
}

fn write_interleaved(root: &Path, old_and_new: &[Variant; 2]) -> PathBuf {
    let path = root.join("versions");
    sweep(&path, 4, old_and_new);
    let suite = fs::read_to_string(path.join("suite.toml")).unwrap();
    // Any TOML syntax must give the order of the versions.
    let suite = format!("systems=[\n  'old', # baseline\n  'new',\n]\n{suite}");
    fs::write(path.join("suite.toml"), suite).unwrap();
    path
}

#[test]
fn rows_keep_their_released_names() {
    let dir = tempfile::tempdir().unwrap();
    let path = versions(dir.path());
    telegraft_analysis::report::write(&path).unwrap();
    let table = fs::read_to_string(path.join("tables/versions.csv")).unwrap();
    assert!(
        table.contains("write-heavy (three replicas, 64 clients)"),
        "{table}"
    );
}

#[test]
fn versions_are_compared_by_their_interleaved_trials() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [
        program_results(dir.path(), "exam", "old", &[(3, 930)]),
        versions(dir.path()),
    ];
    set_cells(&paths[0].join("runs.csv"), "suite", "exam", |row, _| {
        row > 1
    });
    let text = crate::printed(&crate::default_draft(&paths).unwrap());
    assert!(
        text.contains("directory") && text.contains("  versions  "),
        "{text}"
    );
    let answers = summary(&paths).answers;
    let answer = answers
        .iter()
        .find(|answer| answer.question == Question::Systems);
    let answer = &answer.unwrap().text;
    assert!(
        answer.contains("new reaches 5,500 ops/s and old 1,370, in 3 trials"),
        "{answer}"
    );
    let files = paper(&paths);
    for (name, expected) in [
        ("abstract.tex", "throughput is 2,750 ops/s"),
        ("abstract.tex", "64 clients), new handles 4 times as many"),
        (
            "conclusions.tex",
            "64 clients), new handles 4 times as many",
        ),
        ("versions-answer.tex", "(ratio 4.00, 95\\,\\% CI "),
        ("versions-answer.tex", "median latency is 75\\,\\% lower"),
        ("versions-answer.tex", "No stress run has tested it."),
        (
            "versions-table.tex",
            "& 1370{$^{\\dagger}$} & 5500 & 4.00{$^{\\dagger}$}",
        ),
        (
            "versions-table.tex",
            "(the load generator missed its schedule)",
        ),
        ("versions-figure.tex", "generated/versions.pdf"),
        (
            "values.tex",
            "\\VersionsThroughputRatio}{\\num{4.00}\\TelegraftMark}",
        ),
        (
            "values.tex",
            "\\OldThreeReplicasWriteHeavyThroughput}{\\num{2750}",
        ),
    ] {
        assert!(
            files[name].contains(expected),
            "{expected} in {}",
            files[name]
        );
    }
    assert!(!files["values.tex"].contains("HasSystems"));
}

#[test]
fn the_conclusions_compare_two_versions_once() {
    let dir = tempfile::tempdir().unwrap();
    let text = &paper(&[versions(dir.path())])["conclusions.tex"];
    let comparisons = text.matches("new handles").count() + text.matches("Going from").count();
    assert_eq!(comparisons, 1, "{text}");
}

#[test]
fn the_paper_reports_a_version_that_loses_messages() {
    for (first_failing_trial, name, expected) in [
        (4, "abstract.tex", "However, new violated its guarantees."),
        (
            1,
            "systems-answer.tex",
            "new was checked separately. Inconsistent",
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let new: Variant = Box::new(move |row| {
            program_variant("new", 3, 1_860, 2.0)(row);
            if row.trial >= first_failing_trial {
                row.audit = "a message is lost".into();
                row.verdict = "invalid:audit".into();
            }
        });
        let files = paper(&[write_interleaved(
            dir.path(),
            &[program_variant("old", 3, 465, 8.0), new],
        )]);
        assert!(files[name].contains(expected), "{}", files[name]);
    }
}

#[test]
fn programs_without_interleaved_trials_are_not_versions() {
    let dir = tempfile::tempdir().unwrap();
    let paths = ["old", "new"].map(|name| program_results(dir.path(), name, name, &[(3, 930)]));
    let files = paper(&paths);
    assert!(!files["values.tex"].contains("HasVersions"));
    assert!(files["systems-answer.tex"].contains("were not interleaved"));
}

#[test]
fn an_rtt_sweep_gets_a_plot_and_no_redundant_throughput_table() {
    let dir = tempfile::tempdir().unwrap();
    let variants = [0, 20, 80].map(|ms: u32| -> Variant {
        Box::new(move |row| {
            program_variant("mine", 3, 930, f64::from(ms + 2))(row);
            row.rtt_us = Some(u64::from(ms) * 1_000);
            row.config_hash = ms.to_string();
        })
    });
    sweep(dir.path(), 3, &variants);
    let files = paper(&[dir.path().to_owned()]);
    let [name] = super::experiments::names(&files)[..] else {
        panic!("{}", files["experiments.tex"]);
    };
    let text = &files[&format!("experiment-{name}.tex")];
    assert!(text.contains("Response time by added RTT"), "{text}");
    let has_table = |stem| text.contains(&format!("tab:{stem}-{name}"));
    assert!(has_table("results"), "{text}");
    assert!(!has_table("throughput") && !has_table("summary"), "{text}");
}
