//! The parts of a suite: `[[also]]`.

use std::assert_matches;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use telegraft_formats::suite;
use telegraft_formats::suite::{Overrides, RunSettings, Suite};
use telegraft_formats::systems::System;
use telegraft_formats::workload::{Arrival, Spacing, Stage, Targets, Think};
use telegraft_test_support::assert_golden;
use telegraft_types::{Consistency, Durability, Mailbox};

use super::{SUITE, WORKLOAD, directory, load_in, load_suite, replaced, stored_text};

/// A suite of two systems and two workloads, with parts that change every setting that a part can
/// change.
const PARTS: &str = r#"
name = "parts"
description = "Everything that a part may say"
systems = ["telegraft", "null"]
replicas = [1, 3]
workloads = ["small", "send-only"]
trials = 2

[workload.kill]
message_bytes = 64
arrival = { model = "open", rate = 10 }
population = { users = 1, rooms = 1, rooms_per_user = 1 }
operations.send = {}
faults = [{ at = "2s", action = "kill", to = "leader" }]

[[also]]
name = "fifo"
systems = ["telegraft"]
replicas = [3]
workloads = ["small"]
mailbox = "fifo"

[[also]]
name = "again"
trials = 1

[[also]]
name = "otherwise"
replicas = [5, 7]
workloads = ["read-only", "kill"]
trials = 3
durability = "none"
consistency = "local"
targets = "any"
clients = 256
rate = "5k"
"#;

/// Loads a suite, and returns it with its configurations.
fn read(text: &str, overrides: &Overrides) -> (Suite, Vec<RunSettings>) {
    let dir = directory(text, WORKLOAD);
    let suite = load_in(dir.path(), overrides).unwrap();
    let configurations = suite.resolve().unwrap();
    (suite, configurations)
}

/// Returns the ids of the runs, in order.
fn run_ids(suite: &Suite) -> Vec<String> {
    let configurations = suite.resolve().unwrap();
    let runs = suite::interleave(&configurations).into_iter();
    runs.map(|(trial, configuration)| configuration.run_id(trial))
        .collect()
}

fn named<'a>(configurations: &'a [RunSettings], name: &str) -> &'a RunSettings {
    let found = configurations
        .iter()
        .find(|configuration| configuration.name == name);
    found.unwrap_or_else(|| panic!("no {name}"))
}

#[test]
fn the_configurations_of_a_workload_are_interleaved_in_a_changing_order() {
    let (suite, _) = read(PARTS, &Overrides::default());
    let expected = "
        telegraft-1-small-t1 telegraft-3-small-t1 null-small-t1 telegraft-3-small-fifo-t1
        telegraft-1-small-again-t1 telegraft-3-small-again-t1 null-small-again-t1
        telegraft-1-send-only-t1 telegraft-3-send-only-t1 null-send-only-t1
        telegraft-1-send-only-again-t1 telegraft-3-send-only-again-t1 null-send-only-again-t1
        telegraft-5-read-only-otherwise-t1 telegraft-7-read-only-otherwise-t1 null-read-only-otherwise-t1
        telegraft-5-kill-otherwise-t1 telegraft-7-kill-otherwise-t1

        telegraft-3-small-fifo-t2 null-small-t2 telegraft-3-small-t2 telegraft-1-small-t2
        null-send-only-t2 telegraft-3-send-only-t2 telegraft-1-send-only-t2
        null-read-only-otherwise-t2 telegraft-7-read-only-otherwise-t2 telegraft-5-read-only-otherwise-t2
        telegraft-7-kill-otherwise-t2 telegraft-5-kill-otherwise-t2

        telegraft-7-read-only-otherwise-t3 null-read-only-otherwise-t3 telegraft-5-read-only-otherwise-t3
        telegraft-7-kill-otherwise-t3 telegraft-5-kill-otherwise-t3";
    // The null system has no replica to kill, so it does not run that workload.
    assert_eq!(
        run_ids(&suite),
        expected.split_whitespace().collect::<Vec<_>>()
    );
}

#[test]
fn a_part_differs_from_the_suite_in_its_own_settings_only() {
    let (suite, configurations) = read(PARTS, &Overrides::default());
    let base = named(&configurations, "telegraft-3-small");
    let again = named(&configurations, "telegraft-3-small-again");
    let fifo = named(&configurations, "telegraft-3-small-fifo");
    let renamed = |configuration: &RunSettings| RunSettings {
        name: base.name.clone(),
        ..configuration.clone()
    };
    assert_eq!(
        renamed(again),
        RunSettings {
            trials: 1,
            ..base.clone()
        }
    );
    assert_eq!(
        renamed(fifo),
        RunSettings {
            mailbox: Mailbox::Fifo,
            ..base.clone()
        }
    );
    let otherwise = named(&configurations, "telegraft-5-read-only-otherwise");
    assert_eq!(otherwise.durability, Durability::None);
    assert_eq!(otherwise.mailbox, Mailbox::Lanes);
    assert_eq!(otherwise.trials, 3);
    let workload = &otherwise.workload;
    assert_eq!(workload.consistency, Consistency::Local);
    assert_eq!(workload.targets, Targets::Any);
    let arrival = Arrival::Open {
        connections: 256,
        spacing: Spacing::Poisson,
        stages: vec![Stage {
            rate: 5000.0,
            to: None,
            length: None,
        }],
    };
    assert_eq!(workload.arrival, arrival);
    // A new rate does not remove the faults.
    let kill = named(&configurations, "telegraft-7-kill-otherwise");
    assert_eq!(kill.workload.faults.len(), 1);
    assert_eq!(kill.replicas, 7);
    assert_eq!(kill.workload.arrival, arrival);
    // The part's settings do not change the same workload in the suite.
    assert_eq!(
        base.workload.arrival,
        Arrival::Closed {
            clients: 8,
            think: Think::None
        }
    );
    assert_eq!(suite.also[2].workloads[0], super::built_in("read-only"));
}

#[test]
fn a_part_inherits_the_settings_and_defaults_of_the_suite() {
    let text = format!(
        "{}[[also]]\nname = \"same\"\n",
        replaced(SUITE, "replicas = [3]", "mailbox = \"fifo\"\ntrials = 4")
    );
    let (suite, _) = read(&text, &Overrides::default());
    let part = &suite.also[0];
    assert_eq!(part.systems, [System::Telegraft]);
    assert_eq!(part.replicas, [3]);
    assert_eq!(part.workloads, suite.workloads);
    assert_eq!(part.trials, 4);
    assert_eq!(part.mailbox, Mailbox::Fifo);
    assert_eq!(part.durability, Durability::Fsync);
    assert_eq!(part.consistency, None);
    assert_eq!(part.targets, None);
    assert_eq!(part.clients, None);
    assert_eq!(part.rate, None);
}

#[test]
fn overrides_replace_the_settings_of_parts() {
    let overrides = Overrides {
        duration: Some(Duration::from_secs(4)),
        trials: Some(5),
        clients: Some(3),
        consistency: Some(Consistency::Lease),
        targets: Some(Targets::RoundRobin),
        durability: Some(Durability::Fsync),
        mailbox: Some(Mailbox::Fifo),
        ..Overrides::default()
    };
    let (suite, configurations) = read(PARTS, &overrides);
    assert_eq!(suite.duration, Duration::from_secs(4));
    for configuration in &configurations {
        assert_eq!(configuration.trials, 5, "{}", configuration.name);
        assert_eq!(
            configuration.durability,
            Durability::Fsync,
            "{}",
            configuration.name
        );
        assert_eq!(
            configuration.mailbox,
            Mailbox::Fifo,
            "{}",
            configuration.name
        );
        assert_eq!(
            configuration.workload.connections(),
            3,
            "{}",
            configuration.name
        );
        assert_eq!(configuration.workload.consistency, Consistency::Lease);
        assert_eq!(configuration.workload.targets, Targets::RoundRobin);
    }
    // There is no override for the rate, so the part's own rate stays.
    let otherwise = named(&configurations, "telegraft-5-read-only-otherwise");
    assert_eq!(otherwise.workload.arrival.peak(), Some(5000.0));

    let rate = Overrides {
        rate: Some(70.0),
        ..Overrides::default()
    };
    let (_, configurations) = read(PARTS, &rate);
    for configuration in &configurations {
        assert_eq!(
            configuration.workload.arrival.peak(),
            Some(70.0),
            "{}",
            configuration.name
        );
    }
    let otherwise = named(&configurations, "telegraft-5-read-only-otherwise");
    assert_eq!(otherwise.workload.connections(), 256);
    // The speed also applies to recordings that only a part replays.
    let recording = format!(
        "{SUITE}[workload.day]\narrival = {{ model = \"trace\", file = \"day.csv\" }}\n\
         [[also]]\nname = \"day\"\nworkloads = [\"day\"]\n"
    );
    let faster = Overrides {
        speed: Some(2.0),
        ..Overrides::default()
    };
    let (suite, _) = read(&recording, &faster);
    let arrival = &suite.also[0].workloads[0].arrival;
    assert_matches!(arrival, Arrival::Trace { speed: 2.0, .. });
}

#[test]
fn overrides_of_systems_replicas_or_workloads_leave_the_parts_out() {
    let dir = directory(PARTS, WORKLOAD);
    let path = dir.path().join("all.toml");
    let load = |overrides: &Overrides| {
        let opened = suite::open(path.to_str().unwrap(), overrides).unwrap();
        (opened.suite, opened.notes.into_iter().next())
    };
    let defaults = Overrides::default;
    let (suite, note) = load(&defaults());
    assert_eq!(suite.also.len(), 3);
    assert_eq!(note, None);
    let cases = [
        (
            Overrides {
                systems: Some(vec![System::Null]),
                ..defaults()
            },
            "because of --systems,",
        ),
        (
            Overrides {
                replicas: Some(vec![3]),
                ..defaults()
            },
            "because of --replicas,",
        ),
        (
            Overrides {
                workloads: Some(vec!["chat".to_owned()]),
                ..defaults()
            },
            "because of --workload,",
        ),
        (
            Overrides {
                trace: Some(PathBuf::from("day.csv")),
                replicas: Some(vec![3]),
                ..defaults()
            },
            "because of --replicas, --replay,",
        ),
    ];
    for (overrides, expected) in cases {
        let (suite, note) = load(&overrides);
        assert!(suite.also.is_empty(), "{expected}");
        let note = note.unwrap();
        assert!(
            note.starts_with(expected) && note.contains("3 parts"),
            "{note}"
        );
    }
    // Without parts there is no note.
    let overrides = Overrides {
        replicas: Some(vec![3]),
        ..defaults()
    };
    assert!(
        suite::open("send-only", &overrides)
            .unwrap()
            .notes
            .is_empty()
    );
}

#[test]
fn the_faults_of_a_part_must_fit_its_runs() {
    let load_error = |text: &str, overrides: &Overrides| {
        let dir = directory(text, WORKLOAD);
        load_in(dir.path(), overrides).unwrap_err().to_string()
    };
    let too_few_replicas = replaced(PARTS, "replicas = [5, 7]", "replicas = [5, 1]");
    let error = load_error(&too_few_replicas, &Overrides::default());
    assert!(
        error.contains("all.toml:30: workload kill stops a replica"),
        "{error}"
    );
    let short = Overrides {
        duration: Some(Duration::from_secs(1)),
        ..Overrides::default()
    };
    let error = load_error(PARTS, &short);
    assert!(
        error.starts_with("workload kill has a fault at 2s"),
        "{error}"
    );
}

#[test]
fn a_written_suite_has_the_same_runs() {
    let (suite, _) = read(PARTS, &Overrides::default());
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("suite.toml");
    fs::write(&path, stored_text(&suite)).unwrap();
    let reloaded = load_suite(path.to_str().unwrap(), &Overrides::default()).unwrap();
    assert_eq!(reloaded, suite);
    assert_eq!(run_ids(&reloaded), run_ids(&suite));
}

#[test]
fn the_outline_lists_the_configurations() {
    let (suite, _) = read(PARTS, &Overrides::default());
    let text = suite::outline(&suite).unwrap();
    let golden = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/formats/suites/explained/parts-suite.txt"
    );
    assert_golden(golden, &text);
}

#[test]
fn the_workload_of_a_suite_does_not_change_with_its_parts() {
    let text = format!("{SUITE}[[also]]\nname = \"more\"\nworkloads = [\"chat\"]\nclients = 9\n");
    let dir = directory(&text, WORKLOAD);
    let path = dir.path().join("all.toml");
    let workload = suite::load_workload(path.to_str().unwrap(), &Overrides::default()).unwrap();
    assert_eq!(workload.name.as_str(), "small");
    assert_eq!(workload.connections(), 8);
}

#[test]
fn different_workloads_cannot_have_the_same_name() {
    let text = format!(
        "{SUITE}[[also]]\nname = \"same\"\nworkloads = [\"./small.toml\"]\n\
         [[also]]\nname = \"other\"\nworkloads = [\"chat\",\n\"below/small.toml\"]\n"
    );
    let dir = directory(&text, WORKLOAD);
    fs::create_dir(dir.path().join("below")).unwrap();
    let below = dir.path().join("below/small.toml");
    fs::write(&below, WORKLOAD).unwrap();
    let suite = load_in(dir.path(), &Overrides::default()).unwrap();
    assert_eq!(suite.also[0].workloads, suite.also[1].workloads[1..]);
    fs::write(&below, replaced(WORKLOAD, "clients = 8", "clients = 9")).unwrap();
    let error = load_in(dir.path(), &Overrides::default())
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("all.toml:11: another workload has the name small"),
        "{error}"
    );
}
