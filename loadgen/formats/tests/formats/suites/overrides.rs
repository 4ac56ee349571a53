//! Options of the command line replace the settings of the files.

use std::path::PathBuf;
use std::time::Duration;

use telegraft_formats::suite;
use telegraft_formats::suite::{ConditionOverrides, Distance, Overrides};
use telegraft_formats::systems::System;
use telegraft_formats::workload::{Arrival, Operations, Spacing, Stage, Targets, Think};
use telegraft_types::{Consistency, Durability, Mailbox};

use super::{load_suite, stored_text};

#[test]
fn overrides_replace_settings() {
    let overrides = Overrides {
        systems: Some(vec![System::Null]),
        replicas: Some(vec![7]),
        workloads: Some(vec!["read-only".to_owned()]),
        duration: Some(Duration::from_millis(1500)),
        warmup: Some(Duration::ZERO),
        clients: Some(3),
        trials: Some(9),
        seed: Some(77),
        consistency: Some(Consistency::Lease),
        durability: Some(Durability::None),
        mailbox: Some(Mailbox::Fifo),
        targets: Some(Targets::RoundRobin),
        ..Overrides::default()
    };
    let suite = load_suite("default", &overrides).unwrap();
    assert_eq!(suite.systems, [System::Null]);
    assert_eq!(suite.replicas, [7]);
    assert_eq!(suite.duration, Duration::from_millis(1500));
    assert_eq!(suite.warmup, Duration::ZERO);
    assert_eq!(suite.trials, 9);
    assert_eq!(suite.seed, 77);
    assert_eq!(suite.durability, Durability::None);
    assert_eq!(suite.mailbox, Mailbox::Fifo);
    let workload = &suite.workloads[0];
    assert_eq!(workload.name, "read-only");
    let closed = Arrival::Closed {
        clients: 3,
        think: Think::None,
    };
    assert_eq!(workload.arrival, closed);
    assert_eq!(workload.consistency, Consistency::Lease);
    assert_eq!(workload.targets, Targets::RoundRobin);
    assert_eq!(
        suite::load_workload("read-only", &overrides).unwrap(),
        *workload
    );
}

/// `find-max` starts clusters for a single workload.
#[test]
fn overrides_of_the_cluster_hold_for_a_single_workload() {
    let overrides = Overrides {
        durability: Some(Durability::None),
        mailbox: Some(Mailbox::Fifo),
        conditions: ConditionOverrides {
            network: Some(Distance::Continent),
            jitter: Some(Duration::ZERO),
            sync_time: Some(Duration::from_millis(5)),
            ..ConditionOverrides::default()
        },
        ..Overrides::default()
    };
    let suite = suite::load_alone("send-only", &overrides).unwrap();
    assert_eq!(suite.durability, Durability::None);
    assert_eq!(suite.mailbox, Mailbox::Fifo);
    let cluster = suite.conditions.cluster;
    let continent = Distance::Continent.network();
    assert_eq!(cluster.network.round_trip, continent.round_trip);
    assert_eq!(cluster.network.jitter, Duration::ZERO);
    assert_eq!(cluster.sync_time, Duration::from_millis(5));
}

#[test]
fn a_rate_makes_every_workload_an_open_loop() {
    let arrival = |name, clients| {
        let overrides = Overrides {
            rate: Some(750.0),
            clients,
            ..Overrides::default()
        };
        suite::load_workload(name, &overrides).unwrap().arrival
    };
    let open = |connections, spacing| Arrival::Open {
        connections,
        spacing,
        stages: vec![Stage {
            rate: 750.0,
            to: None,
            length: None,
        }],
    };
    assert_eq!(arrival("write-heavy", None), open(0, Spacing::Poisson));
    assert_eq!(arrival("write-heavy", Some(64)), open(64, Spacing::Poisson));
    assert_eq!(arrival("burst", None), open(0, Spacing::Poisson));
    let overrides = Overrides {
        rate: Some(750.0),
        ..Overrides::default()
    };
    let original = load_suite("original", &overrides).unwrap();
    assert_eq!(original.workloads[0].arrival, open(100, Spacing::Constant));
    assert_eq!(original.workloads[5].arrival, open(0, Spacing::Poisson));
}

#[test]
fn a_recording_replaces_the_workloads() {
    let overrides = Overrides {
        trace: Some(PathBuf::from("some/where/monday.csv")),
        speed: Some(0.5),
        clients: Some(12),
        ..Overrides::default()
    };
    let suite = load_suite("failover", &overrides).unwrap();
    let [workload] = suite.workloads.as_slice() else {
        panic!("{:?}", suite.workloads);
    };
    assert_eq!(workload.name, "monday");
    let arrival = Arrival::Trace {
        file: std::env::current_dir()
            .unwrap()
            .join("some/where/monday.csv"),
        speed: 0.5,
        connections: 12,
    };
    assert_eq!(workload.arrival, arrival);
    assert_eq!(workload.operations, Operations::default());
    assert!(workload.faults.is_empty() && workload.slo.is_empty());
    let alone = suite::load_workload("whatever", &overrides).unwrap();
    assert_eq!(alone, *workload);
}

#[test]
fn invalid_overrides_are_refused() {
    let defaults = Overrides::default;
    let trace = || Some(PathBuf::from("day.csv"));
    let cases: Vec<(Overrides, &str)> = vec![
        (
            Overrides {
                trace: trace(),
                rate: Some(5.0),
                ..defaults()
            },
            "--speed",
        ),
        (
            Overrides {
                trace: trace(),
                workloads: Some(vec!["chat".to_owned()]),
                ..defaults()
            },
            "--replay replaces",
        ),
        (
            Overrides {
                trace: Some(PathBuf::from("….csv")),
                ..defaults()
            },
            "letters, digits",
        ),
        (
            Overrides {
                trace: Some(PathBuf::from("/")),
                ..defaults()
            },
            "letters, digits",
        ),
        (
            Overrides {
                speed: Some(2.0),
                ..defaults()
            },
            "--speed is for a recording",
        ),
        (
            Overrides {
                trace: trace(),
                speed: Some(0.0),
                ..defaults()
            },
            "0.001 to 1000",
        ),
        (
            Overrides {
                rate: Some(0.0),
                ..defaults()
            },
            "0.001 to 1000000",
        ),
        (
            Overrides {
                rate: Some(f64::NAN),
                ..defaults()
            },
            "NaN is out of bounds",
        ),
        (
            Overrides {
                rate: Some(f64::INFINITY),
                ..defaults()
            },
            "--rate: inf is out of bounds",
        ),
        (
            Overrides {
                clients: Some(0),
                ..defaults()
            },
            "1 to 10000",
        ),
        (
            Overrides {
                trials: Some(0),
                ..defaults()
            },
            "1 to 1000",
        ),
        (
            Overrides {
                replicas: Some(vec![0]),
                ..defaults()
            },
            "1 to 99",
        ),
        (
            Overrides {
                replicas: Some(vec![]),
                ..defaults()
            },
            "at least one",
        ),
        (
            Overrides {
                replicas: Some(vec![3, 3]),
                ..defaults()
            },
            "twice",
        ),
        (
            Overrides {
                systems: Some(vec![]),
                ..defaults()
            },
            "at least one",
        ),
        (
            Overrides {
                workloads: Some(vec![]),
                ..defaults()
            },
            "at least one",
        ),
        (
            Overrides {
                duration: Some(Duration::ZERO),
                ..defaults()
            },
            "1ms to 1h",
        ),
        (
            Overrides {
                duration: Some(Duration::MAX),
                ..defaults()
            },
            "1ms to 1h",
        ),
        (
            Overrides {
                warmup: Some(Duration::from_secs(3601)),
                ..defaults()
            },
            "0s to 1h",
        ),
        (
            Overrides {
                seed: Some(u64::MAX),
                ..defaults()
            },
            "the seed",
        ),
    ];
    for (overrides, expected) in cases {
        let error = load_suite("default", &overrides).unwrap_err().to_string();
        assert!(error.contains(expected), "{expected}: {error}");
    }
}

#[test]
fn a_workload_that_only_polls_cannot_have_a_rate() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("polls.toml");
    let text = "message_bytes = 64\n[arrival]\nmodel = \"open\"\nrate = 0\n[polling]\n\
                every = \"1s\"\n[population]\nusers = 4\nrooms = 2\nrooms_per_user = 1\n";
    std::fs::write(&path, text).unwrap();
    let overrides = Overrides {
        rate: Some(5.0),
        ..Overrides::default()
    };
    let error = load_suite(path.to_str().unwrap(), &overrides)
        .unwrap_err()
        .to_string();
    assert!(error.contains("only polls"), "{error}");
}

#[test]
fn options_drop_the_descriptions_that_they_may_have_made_false() {
    let outline = |name: &str, change: fn(&mut Overrides)| {
        let mut overrides = Overrides::default();
        change(&mut overrides);
        let suite = load_suite(name, &overrides).unwrap();
        suite::outline(&suite).unwrap() + &stored_text(&suite)
    };
    assert!(outline("default", |options| options.seed = Some(7)).contains("1, 3 and 5"));
    assert!(!outline("default", |options| options.replicas = Some(vec![7])).contains("1, 3 and 5"));
    assert!(outline("burst", |options| options.trials = Some(2)).contains("sudden rise"));
    assert!(!outline("burst", |options| options.rate = Some(100.0)).contains("sudden rise"));
    let local = |options: &mut Overrides| options.consistency = Some(Consistency::Local);
    assert!(!outline("read-only", local).contains("a linearizable read"));

    let replay = outline("default", |options| {
        options.trace = Some(PathBuf::from("/day.csv"));
        options.speed = Some(2.0);
    });
    assert!(
        replay.starts_with("default\n  Replay of /day.csv, 2 times as fast.\n\n"),
        "{replay}"
    );
}
