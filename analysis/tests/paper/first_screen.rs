//! What the top of a report of several experiments says, and where its sections lead.

use std::fs;

use telegraft_analysis::report::{Arguments, draft};
use telegraft_test_support::{ensure_column, set_cells};

use super::experiments::{delays, results, sizes};
use super::outline::report;
use super::revising::Project;
use super::subject::program_results;
use crate::fixtures::probes;
use crate::{data, measured};

/// Returns the text before the first section.
fn top(markdown: &str) -> &str {
    markdown.split("\n## ").next().unwrap()
}

#[test]
fn each_finding_has_the_warnings_of_its_experiment() {
    let dir = tempfile::tempdir().unwrap();
    sizes(dir.path(), "sound");
    let path = delays(dir.path(), "flawed").join("environment.json");
    let environment = fs::read_to_string(&path).unwrap();
    fs::write(path, environment.replace("release", "debug")).unwrap();
    let draft = report(dir.path(), "sound flawed");
    let (sound, flawed) = top(&draft.report().markdown)
        .split_once("- [flawed")
        .unwrap();
    assert!(!sound.contains('⚠'), "{sound}");
    assert!(flawed.contains('⚠') && flawed.contains("debug"), "{flawed}");
}

#[test]
fn the_times_in_a_finding_are_in_an_open_table_of_its_section() {
    let paths = ["growth", "elections"].map(measured);
    let draft = draft(&Arguments::unnamed(&paths), &[]).unwrap();
    let markdown = &draft.report().markdown;
    for name in ["growth", "elections"] {
        let (_, item) = top(markdown).split_once(&format!("- [{name}")).unwrap();
        let finding = item.lines().nth(1).unwrap();
        let words: Vec<&str> = finding.split(' ').collect();
        let times = words.array_windows().filter(|[number, unit]| {
            let is_number = number.len() > 2 && number.starts_with(char::is_numeric);
            is_number && !number.contains('–') && ["ms", "s"].contains(&unit.trim_suffix(','))
        });
        let times: Vec<&str> = times.map(|[number, _]| *number).take(4).collect();
        assert!(!times.is_empty(), "{finding}");
        let (_, section) = markdown.split_once(&format!("\n## {name}")).unwrap();
        let (open, _) = section.split_once("<details>").unwrap();
        let rows = open.lines().filter(|line| line.starts_with('|'));
        let cells: Vec<&str> = rows.flat_map(|row| row.split([' ', '>', '≥'])).collect();
        assert!(
            times.iter().all(|time| cells.contains(time)),
            "{times:?} in {open}"
        );
    }
}

#[test]
fn a_section_links_to_its_plot_in_its_own_experiment() {
    let dir = tempfile::tempdir().unwrap();
    let line = ["well", "open"].map(|name| format!("{name}={}", data(name).display()));
    let out = dir.path().join("out");
    let arguments = Arguments::parse(&line.map(Into::into)).unwrap();
    draft(&arguments, &[]).unwrap().write(&out).unwrap();
    let [markdown, html] =
        ["report.md", "report.html"].map(|file| fs::read_to_string(out.join(file)).unwrap());
    for section in markdown.split("\n## ").skip(1).take(2) {
        let (name, _) = section.split_once(':').unwrap();
        let link = section.lines().find(|line| line.starts_with("Plot: ["));
        let (_, file) = link.unwrap().split_once("](plots/").unwrap();
        let plot = file.strip_suffix(".svg)").unwrap();
        assert!(plot.ends_with(&format!("--{name}")), "{plot}");
        assert!(out.join(format!("plots/{plot}.svg")).exists());
        for attribute in ["id=\"", "href=\"#"] {
            assert!(html.contains(&format!("{attribute}figure-{plot}\"")));
        }
    }
}

#[test]
fn the_searches_of_one_command_are_not_said_to_span_directories() {
    let dir = tempfile::tempdir().unwrap();
    for replicas in ["1", "3"] {
        let path = dir.path().join("highest").join(replicas);
        probes(&path, &[(800, true), (1_600, false)]);
        // Runs with the same nonce would be copies.
        fs::write(path.join("suite.toml"), "").unwrap();
        set_cells(&path.join("runs.csv"), "replicas", replicas, |row, _| {
            row > 1
        });
    }
    let draft = report(dir.path(), "highest");
    let markdown = &draft.report().markdown;
    assert!(markdown.contains("from separate searches"), "{markdown}");
    assert!(!markdown.contains("across result directories"));
}

#[test]
fn tls_is_named_if_it_keeps_telegraft_out_of_the_comparison() {
    let project = Project::new();
    let root = project.root();
    let own = program_results(root, "own", "mine", &[(3, 465)]).join("runs.csv");
    let built_in = results(root, "built-in", &[|_| {}]).join("runs.csv");
    let set_tls = |runs: &_, tls| {
        ensure_column(runs, "tls");
        set_cells(runs, "tls", tls, |row, _| row > 1);
    };
    set_tls(&own, "off");
    for (tls, is_named) in [("on", true), ("off", false)] {
        set_tls(&built_in, tls);
        let notes = project.generate("own built-in").1.left_out.concat();
        assert_eq!(notes.contains("--insecure"), is_named, "{notes}");
        let draft = report(root, "own built-in");
        assert_eq!(
            top(&draft.report().markdown).contains("--insecure"),
            is_named
        );
    }
}

#[test]
fn a_papers_verdict_names_its_system_beside_an_experiment_on_another() {
    let project = Project::new();
    let exam = sizes(project.root(), "exam").join("runs.csv");
    set_cells(&exam, "suite", "exam", |row, _| row > 1);
    program_results(project.root(), "own", "mine", &[(3, 465)]);
    for (line, is_named) in [("exam", false), ("own exam", true)] {
        let (files, _) = project.generate(line);
        for file in ["abstract.tex", "consistency-answer.tex", "conclusions.tex"] {
            assert_eq!(files[file].contains("For Telegraft: "), is_named, "{file}");
        }
    }
}
