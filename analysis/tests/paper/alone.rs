//! What an experiment shows depends only on its own directories.

use std::assert_matches;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use proptest::prelude::*;
use proptest::sample::subsequence;
use serde_json::Value;
use telegraft_analysis::report::write_paper;
use telegraft_analysis::write_up::{Problem, WriteUpError, write_up};
use telegraft_test_support::set_cells;

use super::experiments::{Edit, delays, names, results, set_size, sizes};
use super::outline::systems::{measured_by, stress_run};
use super::outline::{arguments, json, macros, report};
use super::revising::{Project, set_clients};

/// Writes results of a built-in suite that began on a day of one month.
fn suite(root: &Path, directory: &str, suite: &str, day: u32, edits: &[Edit]) {
    let runs = results(root, directory, edits).join("runs.csv");
    set_cells(&runs, "suite", suite, |row, _| row > 1);
    let time = format!("2026-03-{day:02}T10:00:00Z");
    set_cells(&runs, "started_at", &time, |row, _| row > 1);
}

const SIZES: [Edit; 2] = [|row| set_size(row, 1), |row| set_size(row, 3)];

/// Returns the value of a key or a marker's content, for a command line whose directories are below `root`.
fn quote(project: &Project, line: &str, marker: &str) -> Result<String, Problem> {
    let start = format!("a <!-- telegraft:{marker} -->");
    let end = "<!-- /telegraft -->";
    let file = project.root().join("text.md");
    fs::write(&file, format!("{start}{end}")).unwrap();
    let words: Vec<_> = line.split(' ').map(|word| project.argument(word)).collect();
    match write_up(&words, &[], &project.root().join("out"), &file, false) {
        Ok(_) => {
            let text = fs::read_to_string(file).unwrap();
            Ok(text.replace(&start, "").replace(end, ""))
        }
        Err(WriteUpError::Markers { mut errors, .. }) => Err(errors.remove(0).problem),
        Err(other) => panic!("{other}"),
    }
}

/// What a report has of one experiment.
#[derive(Debug, PartialEq)]
struct Shown {
    /// The lines of `report.md`, without the links to sections.
    section: Vec<String>,
    /// The content of each CSV and PDF file.
    files: BTreeMap<String, Vec<u8>>,
    macros: BTreeMap<String, String>,
    quoted: String,
}

/// Returns the rows of all tables among these lines, sorted.
fn table_rows(lines: &[String]) -> Vec<&String> {
    let mut rows: Vec<&String> = lines.iter().filter(|line| line.starts_with('|')).collect();
    rows.sort();
    rows
}

/// An experiment, with a key of its report.
#[derive(Clone, Copy, Debug)]
struct Experiment {
    argument: &'static str,
    name: &'static str,
    prefix: &'static str,
    key: &'static str,
}

impl Experiment {
    /// Reads the report of `line` in `out`. With several experiments, it removes the NAME and the paths.
    fn shown(self, project: &Project, line: &str) -> Shown {
        let Experiment { name, key, .. } = self;
        let is_alone = line == self.argument;
        let out = project.root().join("out");
        let page = fs::read_to_string(out.join("report.md")).unwrap();
        let (suffix, prefix, origin, section) = if is_alone {
            let (_, section) = page.split_once("\nMeasured: ").unwrap();
            (String::new(), "", String::new(), section.to_owned())
        } else {
            let (_, rest) = page.split_once(&format!("\n## {name}: ")).unwrap();
            let (section, _) = rest.split_once("\n## ").unwrap();
            let directory = self.argument.rsplit('=').next().unwrap();
            let section = section
                .replace(&format!("--{name}"), "")
                .replace(&format!(" ({name})"), "")
                .replace(&format!(" ./{directory} "), " . ")
                .replace(&format!("- **Directories:** {directory}\n"), "")
                .replace("\n###", "\n##");
            let origin = format!(" from experiment {name}");
            (format!("--{name}"), self.prefix, origin, section)
        };
        let without_link = |line: &str| match line.split_once("](#") {
            Some((title, rest)) => title.to_owned() + rest.split_once(')').unwrap().1,
            None => line.to_owned(),
        };
        let own_file = |(path, content): (std::path::PathBuf, Vec<u8>)| {
            let (stem, extension) = path.file_name()?.to_str()?.rsplit_once('.')?;
            let stem = stem.strip_suffix(&suffix)?;
            let is_compared = ["csv", "pdf"].contains(&extension);
            is_compared.then(|| (format!("{stem}.{extension}"), content))
        };
        Shown {
            section: section.lines().skip(1).map(without_link).collect(),
            files: crate::files(&out)
                .into_iter()
                .filter_map(own_file)
                .collect(),
            macros: macros(&out.join("tables/values.tex"), prefix),
            quoted: quote(project, line, &format!("value {key}{origin}")).unwrap(),
        }
    }
}

#[test]
fn an_experiment_shows_the_same_alone_and_among_others_in_any_order() {
    let project = Project::new();
    let root = project.root();
    // All have one configuration in common, each with another throughput.
    sizes(root, "sizes");
    delays(root, "delays");
    suite(root, "a", "exam", 1, &SIZES);
    suite(
        root,
        "b",
        "replicas",
        2,
        &[|row| row.ok = 310, |row| set_size(row, 5)],
    );
    results(root, "one", &[|row| row.ok = 465]);
    results(root, "two", &[|row| row.failover_ms = Some(150.0)]);
    let single: Edit = |row| {
        row.workload = "solo".to_owned();
        row.ok = 3_720;
    };
    results(root, "single", &[single]);
    let program = results(
        root,
        "program",
        &[|row| set_size(row, 7), |row| set_size(row, 9)],
    );
    measured_by(&program, "mine", 3);
    let peer = results(
        root,
        "peer",
        &[|row| set_clients(row, 5), |row| set_clients(row, 6)],
    );
    measured_by(&peer, "nats", 4);
    // These are not checked, and must change no other experiment. Only `base` shares a configuration with etcd.
    measured_by(&sizes(root, "rival"), "rival", 5);
    let other_load: Edit = |row| row.workload = "other".to_owned();
    results(root, "base", &[other_load]);
    measured_by(&results(root, "etcd", &[other_load]), "etcd", 6);
    stress_run(root, "our-stress", "stress/five", "telegraft", 7);
    stress_run(root, "my-stress", "stress/violated", "mine", 8);
    stress_run(root, "rival-stress", "stress/five", "rival", 9);
    let bystanders = vec![
        "rival",
        "base",
        "etcd",
        "our-stress",
        "my-stress",
        "rival-stress",
    ];
    let main = "summary/write-heavy/3/ops_per_s";
    let experiments = [
        ("sizes", "sizes", "ExperimentSizes", "results/3/ops_per_s"),
        (
            "delays",
            "delays",
            "ExperimentDelays",
            "results/20/ops_per_s",
        ),
        (
            "program",
            "program",
            "ExperimentProgram",
            "results/7/ops_per_s",
        ),
        ("peer", "peer", "ExperimentPeer", "results/5/ops_per_s"),
        ("final=a", "final", "ExperimentFinal", main),
        ("larger=b", "larger", "ExperimentLarger", main),
        ("busy=one", "busy", "ExperimentBusy", main),
        ("crash=two", "crash", "ExperimentCrash", main),
        (
            "single",
            "single",
            "ExperimentSingle",
            "summary/solo/3/ops_per_s",
        ),
    ]
    .map(|(argument, name, prefix, key)| Experiment {
        argument,
        name,
        prefix,
        key,
    });
    let out = root.join("out");
    let alone = experiments.map(|one| {
        report(root, one.argument).write(&out).unwrap();
        let mut shown = one.shown(&project, one.argument);
        if ["final", "larger"].contains(&one.name) {
            // Beside other experiments, a built-in suite unfolds the table of its finding.
            let line = format!("{} base", one.argument);
            report(root, &line).write(&out).unwrap();
            let section = one.shown(&project, &line).section;
            assert_eq!(table_rows(&section), table_rows(&shown.section));
            shown.section = section;
        }
        (one.name, shown)
    });
    let alone = BTreeMap::from(alone);
    let config = ProptestConfig {
        cases: 5,
        max_shrink_iters: 0,
        failure_persistence: None,
        rng_seed: proptest::test_runner::RngSeed::Fixed(7),
        ..ProptestConfig::default()
    };
    let arguments_of = (
        subsequence(experiments.map(|one| one.argument).to_vec(), 2..=5),
        subsequence(bystanders, 1..=4),
    );
    let lines = arguments_of.prop_map(|(chosen, others)| [chosen, others].concat());
    proptest!(config, |(words in lines.prop_shuffle())| {
        let chosen = experiments.iter().filter(|one| words.contains(&one.argument));
        let line = words.join(" ");
        report(root, &line).write(&out).unwrap();
        write_paper(&arguments(root, &line), &[], &project.out()).unwrap();
        for one in chosen {
            let own = &alone[one.name];
            let shown = one.shown(&project, &line);
            prop_assert!(own.macros.keys().any(|key| key.ends_with("Throughput")));
            prop_assert_eq!(&shown.section, &own.section);
            prop_assert!(shown.files == own.files, "the files of {}", one.name);
            prop_assert_eq!(&shown.macros, &own.macros);
            prop_assert_eq!(&shown.quoted, &own.quoted);
            let in_paper = macros(&project.out().join("generated/values.tex"), one.prefix);
            prop_assert_eq!(&in_paper, &own.macros);
        }
    });
}

#[test]
fn a_name_that_two_experiments_have_is_nobodys() {
    let project = Project::new();
    let root = project.root();
    suite(root, "a", "exam", 1, &SIZES);
    results(root, "b", &[|row| set_size(row, 3), |row| set_size(row, 5)]);
    let out = root.join("out");
    for line in ["exam=a mine=b", "mine=b exam=a"] {
        report(root, line).write(&out).unwrap();
        let defined = macros(&out.join("tables/values.tex"), "");
        assert!(!defined.contains_key("ThreeReplicasWriteHeavyThroughput"));
        assert!(defined.contains_key("FiveReplicasWriteHeavyThroughput"));
        assert!(!out.join("plots/throughput-replicas.svg").exists());
        let value = |key: &str| quote(&project, line, &format!("value summary/{key}"));
        assert_eq!(value("write-heavy/1/ops_per_s").unwrap(), "8,250");
        let error = value("write-heavy/3/ops_per_s").unwrap_err();
        let Problem::AmbiguousKey { keys, .. } = error else {
            panic!("{error}");
        };
        assert_eq!(keys.len(), 2);
        for key in keys {
            assert_eq!(
                quote(&project, line, &format!("value {key}")).unwrap(),
                "2,750"
            );
        }
        let error = quote(&project, line, "figure throughput-replicas").unwrap_err();
        let Problem::AmbiguousName { mut names, .. } = error else {
            panic!("{error}");
        };
        names.sort();
        assert_eq!(
            names,
            ["throughput-replicas--exam", "throughput-replicas--mine"]
        );
    }
}

#[test]
fn keys_and_joined_tables_know_the_settings_that_a_table_does_not_show() {
    let project = Project::new();
    let root = project.root();
    sizes(root, "sizes");
    results(
        root,
        "clients",
        &[|row| set_clients(row, 8), |row| set_clients(row, 64)],
    );
    results(root, "solo", &[|row| row.workload = "solo".to_owned()]);
    let line = "a=sizes b=clients c=solo";
    let value = |key: &str| quote(&project, line, &format!("value summary/write-heavy/{key}"));
    assert_eq!(value("3/8/ops_per_s").unwrap(), "731");
    let error = value("3/64/ops_per_s").unwrap_err();
    assert_matches!(error, Problem::AmbiguousKey { count: 2, .. });

    let all = json(&report(root, line));
    let rows = all["tables"]["results"]["rows"].as_array().unwrap();
    let settings =
        |row: &Value| ["replicas", "clients"].map(|key| row[key].to_string().replace('"', ""));
    let settings: Vec<[String; 2]> = rows.iter().map(settings).collect();
    assert_eq!(
        settings,
        [["1", "64"], ["3", "64"], ["3", "8"], ["3", "64"]]
    );
    let table = quote(&project, line, "table results").unwrap();
    assert!(table.contains("of c has no"), "{table}");
}

#[test]
fn the_newest_exam_answers_the_questions_in_any_order() {
    let project = Project::new();
    let root = project.root();
    suite(root, "old", "exam", 1, &SIZES);
    suite(
        root,
        "new",
        "full",
        2,
        &[|row| row.ok = 310, |row| set_size(row, 5)],
    );
    suite(
        root,
        "replicas",
        "replicas",
        3,
        &[|row| row.workload = "other".to_owned()],
    );
    results(root, "try", &[|row| row.workload = "solo".to_owned()]);
    for (line, answering, subsections) in [
        (
            "try a=old b=new replicas",
            "new",
            &["try", "a", "replicas"][..],
        ),
        ("replicas b=new a=old try", "new", &["replicas", "a", "try"]),
        ("try replicas", "replicas", &["try"]),
    ] {
        let (alone, _) = project.generate(answering);
        let (files, _) = project.generate(line);
        assert_eq!(names(&files), subsections);
        assert_eq!(files["speed-table.tex"], alone["speed-table.tex"]);
    }
    let (files, _) = project.generate("try named=replicas");
    assert_eq!(names(&files), ["try", "named"]);
}
