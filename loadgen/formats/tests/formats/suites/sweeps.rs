//! Lists of values for a setting, in files and in overrides.

use std::fs;
use std::time::Duration;

use telegraft_formats::settings::{Setting, Value};
use telegraft_formats::suite::{Overrides, Suite, SuiteError};
use telegraft_formats::workload::Sizes;
use telegraft_types::Durability;

use super::{SUITE, WORKLOAD, directory, load_in, load_suite, stored_text};

const SWEPT: &str = r#"
systems = ["telegraft", "null"]
workloads = ["small"]
clients = [1, 8]
rtt = ["0ms", "5ms"]
sync_time = ["1ms"]
message_bytes = "4KiB"

[[also]]
name = "alone"
systems = ["telegraft"]
clients = 1
network = {}
sync_time = "0ms"
durability = ["fsync", "none"]

[[also]]
name = "open"
systems = ["null"]
rate = [0.5, "2k"]
"#;

fn load(text: &str, overrides: &Overrides) -> Result<Suite, SuiteError> {
    load_in(directory(text, WORKLOAD).path(), overrides)
}

fn names(suite: &Suite) -> Vec<String> {
    let configurations = suite.resolve().unwrap().into_iter();
    configurations
        .map(|configuration| configuration.name)
        .collect()
}

fn sweeping(setting: Setting, values: &[Value]) -> Overrides {
    let mut overrides = Overrides::default();
    overrides.set(setting, values);
    overrides
}

#[test]
fn sweeps_form_a_cartesian_product_and_parts_inherit_them() {
    let suite = load(SWEPT, &Overrides::default()).unwrap();
    assert_eq!(
        names(&suite),
        [
            "telegraft-3-small-clients-1-rtt-0s",
            "telegraft-3-small-clients-1-rtt-5ms",
            "telegraft-3-small-clients-8-rtt-0s",
            "telegraft-3-small-clients-8-rtt-5ms",
            // The null system has no peers.
            "null-small-clients-1",
            "null-small-clients-8",
            "telegraft-3-small-alone-durability-fsync",
            "telegraft-3-small-alone-durability-none",
            "null-small-open-clients-1-rate-0.5",
            "null-small-open-clients-1-rate-2000",
            "null-small-open-clients-8-rate-0.5",
            "null-small-open-clients-8-rate-2000",
        ]
    );
    let configurations = suite.resolve().unwrap();
    let settings = |index: usize| {
        let workload = &configurations[index].workload;
        let cluster = configurations[index].conditions.cluster;
        assert_eq!(workload.message_bytes, Sizes::Fixed(4096));
        let delays = [cluster.network.round_trip, cluster.sync_time].map(|delay| delay.as_millis());
        (
            workload.connections(),
            delays,
            configurations[index].durability,
        )
    };
    assert_eq!(settings(0), (1, [0, 1], Durability::Fsync));
    assert_eq!(settings(3), (8, [5, 1], Durability::Fsync));
    assert_eq!(settings(7), (1, [0, 0], Durability::None));
    assert_eq!(configurations[11].workload.arrival.peak(), Some(2000.0));
    assert_eq!(configurations[11].workload.connections(), 8);
}

#[test]
fn a_written_suite_has_the_same_sweeps() {
    let mut single = Overrides::default();
    single.set(Setting::Rtt, &[Value::Time(Duration::from_millis(2))]);
    let sizes = sweeping(Setting::MessageBytes, &[64, 1024].map(Value::Bytes));
    for overrides in [Overrides::default(), single, sizes] {
        let suite = load(SWEPT, &overrides).unwrap();
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("suite.toml");
        let text = stored_text(&suite);
        fs::write(&path, &text).unwrap();
        let reloaded = load_suite(path.to_str().unwrap(), &Overrides::default());
        assert_eq!(reloaded.expect(&text), suite, "{text}");
    }
}

#[test]
fn an_option_replaces_the_list_of_its_setting() {
    let mut single = Overrides::default();
    single.set(Setting::Clients, &[Value::Count(3)]);
    let suite = load(SWEPT, &single).unwrap();
    let configurations = suite.resolve().unwrap();
    assert_eq!(configurations.len(), 7);
    assert!(
        configurations
            .iter()
            .all(|configuration| configuration.workload.connections() == 3)
    );

    // A list is a new set of combinations, so the parts are left out.
    let suite = load(
        SWEPT,
        &sweeping(Setting::Clients, &[2, 4].map(Value::Count)),
    )
    .unwrap();
    assert_eq!(names(&suite)[0], "telegraft-3-small-clients-2-rtt-0s");
    assert_eq!(names(&suite).len(), 6);
}

#[test]
fn invalid_lists_are_refused_with_their_line() {
    for (line, error) in [
        (
            "clients = [1, 8, 1]",
            "all.toml:5: clients = 1: this is listed twice",
        ),
        (
            "rtt = [\"1ms\", \"2s\"]",
            "all.toml:5: rtt = \"2s\": it is out",
        ),
        ("mailbox = [\"lanes\", \"fifi\"]", "did you mean \"fifo\""),
        ("clients = []", "not an empty list"),
    ] {
        let found = load(&format!("{SUITE}{line}"), &Overrides::default());
        let found = found.unwrap_err().to_string();
        assert!(found.contains(error), "{found}");
    }
    for (setting, values, error) in [
        (
            Setting::Clients,
            [4, 4].map(Value::Count),
            "--clients is named twice",
        ),
        (
            Setting::MessageBytes,
            [64, 8].map(Value::Bytes),
            "8 is out of bounds",
        ),
    ] {
        let found = load(SUITE, &sweeping(setting, &values))
            .unwrap_err()
            .to_string();
        assert!(found.contains(error), "{found}");
    }
}

#[test]
fn a_sweep_with_too_many_combinations_is_refused_before_it_is_expanded() {
    let clients: Vec<_> = (1..=900).map(Value::Count).collect();
    let sizes: Vec<_> = (101..=1000).map(Value::Bytes).collect();
    let rates: Vec<_> = (1..=900).map(|rate| Value::Rate(rate.into())).collect();
    let mut overrides = sweeping(Setting::Clients, &clients);
    overrides.set(Setting::MessageBytes, &sizes);
    overrides.set(Setting::Rate, &rates);
    let suite = load(SUITE, &overrides).unwrap();
    let error = suite.resolve().unwrap_err().to_string();
    assert!(error.contains("729000000 runs"), "{error}");
}

#[test]
fn a_given_number_of_clients_stays_fixed_at_every_rate() {
    let connections = |text: &str, clients| {
        let text = format!("workloads = [\"send-only\"]\n{text}");
        let overrides = Overrides {
            clients,
            ..Overrides::default()
        };
        let configurations = load(&text, &overrides).unwrap().resolve().unwrap();
        configurations.last().unwrap().workload.fixed_connections()
    };
    let part = "[[also]]\nname = \"open\"\n";
    for text in [
        "rate = [5, 6]".to_owned(),
        format!("{part}rate = 5"),
        format!("{part}rate = [5, 6]"),
    ] {
        assert_eq!(connections(&text, None), None, "{text}");
        assert_eq!(connections(&text, Some(64)), Some(64), "{text}");
        assert_eq!(
            connections(&format!("{text}\nclients = 64"), None),
            Some(64),
            "{text}"
        );
    }
}
