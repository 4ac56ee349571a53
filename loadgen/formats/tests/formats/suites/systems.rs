//! Tests which workloads and settings are planned for systems other than Telegraft.

use std::time::Duration;

use telegraft_formats::settings::{Setting, Value};
use telegraft_formats::suite::{ConditionOverrides, Overrides};
use telegraft_formats::systems::System;

use super::load_suite;

#[test]
fn other_systems_run_workloads_that_only_send_and_read() {
    let overrides = Overrides {
        systems: Some(vec![System::Telegraft, System::Etcd]),
        replicas: Some(vec![1, 3]),
        ..Overrides::default()
    };
    let suite = load_suite("default", &overrides).unwrap();
    let runs = suite.resolve().unwrap();
    let etcd_runs = runs.iter().filter(|run| run.system == System::Etcd);
    let names: Vec<&str> = etcd_runs.map(|run| run.name.as_str()).collect();
    // The other workloads read inboxes, which etcd does not support.
    assert_eq!(names, ["etcd-1-write-heavy", "etcd-3-write-heavy"]);
    assert_eq!(runs.len(), 2 + 6);
}

fn runs_of(suite: &str, overrides: &Overrides) -> Result<Vec<String>, String> {
    let suite = load_suite(suite, overrides).map_err(|error| error.to_string())?;
    let runs = suite.resolve().map_err(|error| error.to_string())?;
    Ok(runs.into_iter().map(|run| run.name).collect())
}

#[test]
fn other_systems_can_have_a_slower_network_but_no_slower_disk() {
    let delay = Some(Duration::from_millis(5));
    let etcd_with = |conditions| Overrides {
        systems: Some(vec![System::Etcd]),
        conditions,
        ..Overrides::default()
    };
    let slow_network = etcd_with(ConditionOverrides {
        rtt: delay,
        ..ConditionOverrides::default()
    });
    assert_eq!(
        runs_of("peers", &slow_network).unwrap()[0],
        "etcd-3-send-only"
    );
    let slow_disk = etcd_with(ConditionOverrides {
        sync_time: delay,
        ..ConditionOverrides::default()
    });
    let error = runs_of("peers", &slow_disk).unwrap_err();
    assert!(
        error.contains("etcd cannot simulate a slow disk"),
        "{error}"
    );
}

#[test]
fn other_systems_have_faults_but_get_no_new_replicas() {
    let overrides = Overrides {
        systems: Some(vec![System::Telegraft, System::Null, System::Nats]),
        replicas: Some(vec![3]),
        ..Overrides::default()
    };
    let runs = runs_of("failover", &overrides).unwrap();
    assert_eq!(runs, ["telegraft-3-failover", "nats-3-failover"]);
    let runs = runs_of("growth", &overrides).unwrap();
    assert!(
        runs.iter().any(|run| run.starts_with("telegraft")),
        "{runs:?}"
    );
    assert!(!runs.iter().any(|run| run.starts_with("nats")), "{runs:?}");
}

#[test]
fn too_many_replicas_for_a_system_are_refused_before_any_run() {
    let overrides = Overrides {
        replicas: Some(vec![5, 7]),
        ..Overrides::default()
    };
    let error = runs_of("peers", &overrides).unwrap_err();
    assert!(error.contains("nats allows 5 replicas at most"), "{error}");
}

#[test]
fn only_nats_runs_with_and_without_ids() {
    let mut overrides = Overrides {
        systems: Some(vec![System::Telegraft, System::Etcd, System::Nats]),
        replicas: Some(vec![3]),
        ..Overrides::default()
    };
    overrides.set(Setting::Ids, &["on", "off"].map(Value::Word));
    let runs = runs_of("send-only", &overrides).unwrap();
    let expected = [
        "telegraft-3-send-only",
        "etcd-3-send-only",
        "nats-3-send-only-ids-on",
        "nats-3-send-only-ids-off",
    ];
    assert_eq!(runs, expected);
}

#[test]
fn a_system_refuses_the_timing_that_it_cannot_have() {
    let runs = |system, replicas, setting: Setting, text: &str| {
        let mut overrides = Overrides {
            systems: Some(vec![system]),
            replicas: Some(vec![replicas]),
            ..Overrides::default()
        };
        overrides.set(setting, &[setting.definition().kind.parse(text).unwrap()]);
        runs_of("send-only", &overrides)
    };
    use Setting::{ElectionTimeout, Elections, Heartbeat};
    use System::{Etcd, Nats, Telegraft};
    assert!(runs(Telegraft, 3, ElectionTimeout, "150ms-150ms").is_ok());
    assert!(runs(Etcd, 3, ElectionTimeout, "150ms").is_ok());
    assert!(runs(Nats, 3, ElectionTimeout, "default").is_ok());
    for (system, replicas, setting, text, expected) in [
        (Etcd, 3, ElectionTimeout, "150ms-155ms", "leave etcd out"),
        (Nats, 3, ElectionTimeout, "150ms", "leave out nats"),
        (Etcd, 3, Elections, "1", "leave out etcd"),
        (Telegraft, 1, Elections, "1", "fewer than 3 replicas"),
        (Telegraft, 3, Heartbeat, "600ms", "must be below"),
    ] {
        let error = runs(system, replicas, setting, text).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}
