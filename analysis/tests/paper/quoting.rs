//! A macro or a write-up key has one meaning, and a quoted value keeps its mark.

use std::assert_matches;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use proptest::prelude::*;
use proptest::sample::subsequence;
use telegraft_analysis::report::{Arguments, draft};
use telegraft_analysis::write_up::{Outcome, write_up};
use telegraft_formats::systems::System;
use telegraft_test_support::{ensure_column, set_cells};

use super::experiments::{Edit, delays, plain, results, set_size, sizes};
use super::revising::{Project, clients, crash, set_clients};
use crate::query::{query, table};
use crate::{committed, data, measured};

#[derive(Clone, Debug, PartialEq)]
enum Macro {
    /// Its definition.
    Value(String),
    /// The macros that its error lists.
    Error(Vec<String>),
}

type Macros = BTreeMap<String, Macro>;

fn parse(file: &str) -> Macros {
    let mut macros = Macros::new();
    for line in file.lines() {
        let Some((command, rest)) = line.split_once("{\\") else {
            continue;
        };
        let Some((name, body)) = rest.split_once("}{") else {
            continue;
        };
        let (body, _) = body.rsplit_once('}').unwrap();
        let meaning = match command {
            "\\newcommand" if !body.is_empty() => Macro::Value(body.to_owned()),
            "\\TelegraftAmbiguous" => {
                Macro::Error(body.split("\\do\\").skip(1).map(str::to_owned).collect())
            }
            _ => continue,
        };
        assert!(macros.insert(name.to_owned(), meaning).is_none(), "{name}");
    }
    macros
}

/// Returns the macros that are no errors.
fn defined(macros: &Macros) -> impl Iterator<Item = (&String, &Macro)> {
    let all = macros.iter();
    all.filter(|(_, meaning)| matches!(meaning, Macro::Value(_)))
}

fn number(digits: &str) -> Macro {
    Macro::Value(format!("\\num{{{digits}}}"))
}

impl Project {
    fn macros(&self, line: &str) -> Macros {
        parse(&self.generate(line).0["values.tex"])
    }

    /// Returns the value of a key in a write-up, or the error. After an error, the text is unchanged.
    fn quote(&self, line: &str, key: &str) -> Result<String, String> {
        let words: Vec<PathBuf> = line.split(' ').map(|word| self.argument(word)).collect();
        let file = self.root().join("text.md");
        let start = format!("a <!-- telegraft:value {key} -->");
        let end = "<!-- /telegraft -->";
        fs::write(&file, format!("{start}?{end}")).unwrap();
        let outcome = write_up(&words, &[], self.root(), &file, false);
        let text = fs::read_to_string(file).unwrap();
        let value = text.replace(&start, "").replace(end, "");
        match outcome {
            Ok(_) => Ok(value),
            Err(error) => {
                assert_eq!(value, "?");
                Err(error.to_string())
            }
        }
    }

    /// Returns the values of the keys that the error of an ambiguous key lists.
    fn alternatives(&self, line: &str, key: &str) -> Vec<String> {
        let error = self.quote(line, key).unwrap_err();
        let keys = error.split('`').skip(3).step_by(2);
        keys.map(|key| self.quote(line, key).unwrap()).collect()
    }
}

const THROUGHPUT: &str = "ThreeReplicasWriteHeavyThroughput";

const THROUGHPUT_KEY: &str = "summary/write-heavy/3/ops_per_s";

const THREE_SIZES: [Edit; 3] = [
    |row| set_size(row, 1),
    |row| set_size(row, 3),
    |row| set_size(row, 5),
];

#[test]
fn each_name_keeps_its_value_or_gives_the_error_beside_any_experiments_in_any_order() {
    let project = Project::new();
    let root = project.root();
    sizes(root, "sizes");
    delays(root, "delays");
    clients(root, "clients");
    crash(root, "crash", "failing");
    results(root, "base", &[|row| row.ok = 465]);
    results(root, "solo", &[|row| row.workload = "solo".to_owned()]);
    let arguments = vec!["sizes", "delays", "clients", "crash", "named=base", "solo"];
    let keys = [
        THROUGHPUT_KEY,
        "summary/write-heavy/1/ops_per_s",
        "summary/solo/3/ops_per_s",
        "results/8/ops_per_s",
    ];
    let alone: BTreeMap<&str, _> = arguments
        .iter()
        .map(|&line| {
            let values = keys.map(|key| project.quote(line, key).ok());
            (line, (project.macros(line), values))
        })
        .collect();
    assert!((0..keys.len()).all(|at| alone.values().any(|(_, values)| values[at].is_some())));
    let config = ProptestConfig {
        cases: 6,
        max_shrink_iters: 10,
        failure_persistence: None,
        rng_seed: proptest::test_runner::RngSeed::Fixed(7),
        ..ProptestConfig::default()
    };
    proptest!(config, |(chosen in subsequence(arguments.clone(), 2..=5).prop_shuffle())| {
        let line = chosen.join(" ");
        let together = project.macros(&line);
        let reversed: Vec<&str> = chosen.iter().rev().copied().collect();
        let reordered = project.macros(&reversed.join(" "));
        prop_assert!(defined(&together).eq(defined(&reordered)));
        let values = keys.map(|key| project.quote(&line, key));
        for (own_macros, own_values) in chosen.iter().map(|argument| &alone[argument]) {
            for (name, own) in own_macros {
                let is_error = matches!(together.get(name), Some(Macro::Error(_)));
                prop_assert!(
                    together.get(name) == Some(own) || is_error && !name.starts_with("Experiment"),
                    "{}", name
                );
            }
            for (own, value) in own_values.iter().zip(&values) {
                match (own, value) {
                    (Some(own), Ok(value)) => prop_assert_eq!(own, value),
                    (Some(_), Err(error)) => prop_assert!(error.contains(" from "), "{}", error),
                    (None, _) => {}
                }
            }
        }
    });
}

#[test]
fn the_error_of_a_shared_name_lists_a_name_for_each_value() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    delays(project.root(), "delays");
    let arguments = ["sizes", "delays"].map(|name| project.argument(name));
    let draft = draft(&Arguments::parse(&arguments).unwrap(), &[]).unwrap();
    let report = project.root().join("report");
    draft.write(&report).unwrap();
    let in_report = parse(&fs::read_to_string(report.join("tables/values.tex")).unwrap());
    for macros in [project.macros("sizes delays"), in_report] {
        let Macro::Error(names) = &macros[THROUGHPUT] else {
            panic!("{:?}", macros[THROUGHPUT]);
        };
        // 930, 1,860 and 93 sends, and the reads of the fixture.
        let values: Vec<Macro> = names.iter().map(|name| macros[name].clone()).collect();
        assert_eq!(values, ["2750", "5500", "273"].map(number));
        assert_eq!(macros["OneReplicaWriteHeavyThroughput"], number("8250"));
    }
    let values = project.alternatives("sizes delays", THROUGHPUT_KEY);
    assert_eq!(values, ["2,750", "5,500", "273"]);
}

#[test]
fn two_single_runs_share_no_name() {
    let project = Project::new();
    results(project.root(), "plain", &[|_| {}]);
    let changed: Edit = |row| {
        set_clients(row, 8);
        row.rtt_us = Some(20_000);
        row.ok = 93;
    };
    results(project.root(), "changed", &[changed]);
    for line in ["plain changed", "changed plain"] {
        assert_matches!(&project.macros(line)[THROUGHPUT], Macro::Error(names) if names.len() == 2);
        let mut values = project.alternatives(line, THROUGHPUT_KEY);
        values.sort();
        assert_eq!(values, ["2,750", "273"], "{line}");
    }
}

#[test]
fn a_built_in_suite_takes_no_name_from_an_earlier_experiment() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    let [exam, stress] = [measured("exam"), data("stress")].map(|path| path.display().to_string());
    let rate = project.quote(&exam, THROUGHPUT_KEY).unwrap();
    let line = format!("sizes {exam}");
    let together = project.macros(&line);
    let Macro::Error(names) = &together[THROUGHPUT] else {
        panic!("{:?}", together[THROUGHPUT]);
    };
    let values: Vec<Macro> = names.iter().map(|name| together[name].clone()).collect();
    assert_eq!(values, ["2750", &rate.replace(',', "")].map(number));
    assert_eq!(
        project.alternatives(&line, THROUGHPUT_KEY),
        ["2,750", &rate]
    );

    // A stress run or another system is reported together with the exam, which does not move the exam.
    results(
        project.root(),
        "chat",
        &[|row| row.workload = "chat".to_owned()],
    );
    let other: Edit = |row| {
        row.workload = "chat".to_owned();
        row.system = System::Etcd.into();
    };
    results(project.root(), "etcd", &[other]);
    for before in [&stress, "x=chat etcd"] {
        let error = project.quote(&format!("{before} {line}"), THROUGHPUT_KEY);
        assert!(error.unwrap_err().contains("fits 2 values"), "{before}");
    }
}

#[test]
fn a_name_without_clients_does_not_choose_the_open_loop() {
    let project = Project::new();
    delays(project.root(), "delays");
    clients(project.root(), "clients");
    let macros = project.macros(&format!("delays clients {}", measured("exam").display()));
    let Macro::Error(names) = &macros["ThreeReplicasSendOnlyAddedRttEightyMsThroughput"] else {
        panic!("the name has one value");
    };
    // The exam's closed and open loop.
    let values: Vec<Macro> = names.iter().map(|name| macros[name].clone()).collect();
    assert_eq!(values, ["12.3", "1040"].map(number));
}

#[test]
fn no_built_in_suite_takes_a_name_from_another() {
    let project = Project::new();
    let [exam, places] = ["exam", "places"].map(|name| measured(name).display().to_string());
    let line = format!("{exam} {places}");
    let mut together = project.macros(&line);
    let Some(Macro::Value(versions)) = together.remove("TelegraftVersion") else {
        panic!("the paper names no version");
    };
    assert!(versions.starts_with("0.1.3") && versions.contains("; 0.1.6"));
    for alone in [&exam, &places] {
        for (name, value) in project.macros(alone) {
            if let Some(now @ Macro::Value(_)) = together.get(&name) {
                assert_eq!(*now, value, "{name}");
            }
        }
    }
    let key = "latency/one-sender/send/telegraft x3, sites world, client site virginia, \
               placement virginia-ohio-ohio, leader site virginia/p50_ms";
    assert!(project.quote(&exam, key).is_ok());
    let error = project.quote(&line, key).unwrap_err();
    assert!(error.contains("fits 2 values"), "{error}");
}

#[test]
fn the_keys_of_the_readme_keep_their_values_beside_other_suites() {
    let project = Project::new();
    let paths = [committed("conditions"), committed("peers")];
    let readme = project.root().join("README.md");
    fs::write(&readme, include_str!("../../../README.md")).unwrap();
    let (outcome, _) = write_up(&paths, &[], project.root(), &readme, true).unwrap();
    assert_eq!(outcome, Outcome::Same);
}

#[test]
fn the_advised_key_follows_its_experiment_into_a_new_directory() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    delays(project.root(), "delays");
    let error = project.quote("sizes delays", THROUGHPUT_KEY).unwrap_err();
    let key = error.split('`').nth(3).unwrap();
    assert_eq!(project.quote("sizes delays", key).unwrap(), "2,750");
    results(
        project.root(),
        "again",
        &[|row| set_size(row, 1), |row| row.ok = 93],
    );
    for line in ["sizes=again delays", "sizes=again"] {
        assert_eq!(project.quote(line, key).unwrap(), "273");
    }
    let error = project.quote("again delays", key).unwrap_err();
    assert!(error.contains("no experiment `sizes`"), "{error}");
}

#[test]
fn a_name_outside_ascii_is_transliterated() {
    let project = Project::new();
    sizes(project.root(), "sizes");
    for (name, spelled) in [("Größe", "Grosse"), ("Замер", "Zamer"), ("?", "Unnamed")] {
        let macros = project.macros(&format!("{name}=sizes"));
        assert_eq!(
            macros[&format!("Experiment{spelled}{THROUGHPUT}")],
            number("2750")
        );
    }
}

#[test]
fn the_advised_key_of_a_long_fault_schedule_has_no_checksum() {
    let project = Project::new();
    results(project.root(), "calm", &[|_| {}]);
    let crashed: Edit = |row| {
        row.failover_ms = Some(150.0);
        row.ok = 93;
    };
    let suite = results(project.root(), "crashes", &[crashed]).join("suite.toml");
    let kills =
        [50, 100, 150].map(|ms| format!("{{ at = '{ms}ms', action = 'kill', to = 'leader' }}"));
    let faults = format!("faults = [{}]", kills.join(", "));
    fs::write(&suite, fs::read_to_string(&suite).unwrap() + &faults).unwrap();
    let line = "x=calm,crashes";
    let key = "throughput/write-heavy/send/pooled_per_s";
    let error = project.quote(line, key).unwrap_err();
    assert!(error.contains("fault 3 × kill leader/"), "{error}");
    let [calm, crashes] = ["calm", "crashes"].map(|alone| project.quote(alone, key).unwrap());
    assert_eq!(project.alternatives(line, key), [calm, crashes]);
}

#[test]
fn each_step_of_a_sweep_has_its_ratio_to_the_first() {
    let project = Project::new();
    results(project.root(), "sizes", &THREE_SIZES);
    let macros = project.macros("sizes");
    for (size, ratio) in [("Three", "0.333"), ("Five", "0.200")] {
        let name = format!("OneReplicaWriteHeavyReplicas{size}InsteadOfOneThroughputRatio");
        assert_eq!(macros[&name], number(ratio));
    }
}

#[test]
fn the_time_to_a_new_leader_and_the_operations_per_fsync_have_macros() {
    let project = Project::new();
    let runs = crash(project.root(), "crash", "write-heavy").join("runs.csv");
    ensure_column(&runs, "new_leader_ms");
    set_cells(&runs, "new_leader_ms", "120", |line, _| line > 1);
    let macros = project.macros("crash");
    assert_eq!(
        macros["ThreeReplicasWriteHeavyNewLeaderTime"],
        number("120")
    );

    let well = data("well");
    let rows = table(&query(&well), "workload replicas", "", "fsyncs-per-op");
    let row = rows
        .iter()
        .find(|row| row["workload"] == "write-heavy" && row["replicas"] == 3);
    let fsyncs = row.unwrap()["fsyncs_per_op"].as_f64().unwrap();
    let macros = project.macros(&well.display().to_string());
    assert_eq!(
        macros["ThreeReplicasWriteHeavyOpsPerFsync"],
        number(&format!("{:.2}", 1.0 / fsyncs))
    );
}

#[test]
fn a_name_has_the_fault_or_the_directory_in_any_order() {
    let project = Project::new();
    results(project.root(), "calm", &[|_| {}]);
    let crashed: Edit = |row| {
        row.failover_ms = Some(150.0);
        row.ok = 93;
    };
    results(project.root(), "crashed", &[crashed]);
    let longer: Edit = |row| {
        row.duration_s *= 2.0;
        row.ok = 465;
    };
    results(project.root(), "longer", &[longer]);
    for line in ["x=calm,crashed,longer", "x=longer,crashed,calm"] {
        let macros = project.macros(line);
        let value = |rest: &str| macros.get(&format!("ExperimentXThreeReplicasWriteHeavy{rest}"));
        assert_eq!(value("FaultUnknownThroughput"), Some(&number("273")));
        assert_eq!(value("NoFaultInCalmThroughput"), Some(&number("2750")));
        assert_eq!(value("Outage"), Some(&number("150")));
        assert_matches!(value("NoFaultThroughput"), Some(Macro::Error(_)));
        // An outage weighs more in a shorter run.
        let mut names = macros.keys();
        let is_refused = |name: &&String| {
            name.contains("UnknownInsteadOf") && name.contains("VariantDuration")
                || name.contains("InsteadOfUnknown") && name.contains("VariantDuration")
        };
        assert_eq!(names.find(is_refused), None);
    }
}

#[test]
fn the_file_of_a_finding_lists_a_macro_for_each_of_its_numbers() {
    let project = Project::new();
    results(project.root(), "sizes", &THREE_SIZES);
    crash(project.root(), "crash", "failing");
    let search = data("search").display().to_string();
    let (files, _) = project.generate(&format!("sizes crash {search}"));
    let macros = parse(&files["values.tex"]);
    let listed = |experiment: &str| -> Vec<(String, String)> {
        let lines = files[&format!("{experiment}/finding.tex")].lines();
        let comments = lines.filter_map(|line| line.strip_prefix("% \\")?.split_once("{} is "));
        let pairs = comments.map(|(name, shown)| (name.to_owned(), shown.to_owned()));
        pairs.collect()
    };
    for (experiment, ending, shown) in [
        ("sizes", "OneReplicaWriteHeavyThroughput", "8,250"),
        ("sizes", "FiveReplicasWriteHeavyThroughput", "1,650"),
        ("sizes", "ReplicasFiveInsteadOfOneThroughputRatio", "0.200"),
        (
            "sizes",
            "ReplicasFiveInsteadOfOneThroughputChange",
            "−80.02",
        ),
        ("crash", "ThreeReplicasFailingOutage", "150"),
    ] {
        let listed = listed(experiment);
        let found = listed.iter().find(|(name, _)| name.ends_with(ending));
        assert_eq!(found.map(|(_, shown)| &**shown), Some(shown), "{listed:?}");
    }
    assert!(files["sizes/finding.tex"].contains("$-$80.02"));
    let rates = listed("search");
    let (name, rate) = &rates[0];
    assert!(name.ends_with("HighestRate"), "{rates:?}");
    let rate = rate.trim_end_matches('†');
    assert!(plain(&files["search/finding.tex"]).contains(&format!("{rate} ops/s meet")));
    for (name, _) in ["sizes", "crash", "search"].into_iter().flat_map(listed) {
        assert_matches!(macros.get(&name), Some(Macro::Value(_)), "{name}");
    }
}
