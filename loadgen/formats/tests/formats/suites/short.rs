//! Which workloads get the short trials of a suite.

use std::time::Duration;

use telegraft_formats::settings::{Setting, Value};
use telegraft_formats::suite::Overrides;

use super::{SUITE, WORKLOAD, directory, load_in, load_suite, replaced, stored_text};

const SHORT: &str = "trials = 3\nduration = \"5s\"\n[short]\ntrials = 20\nwarmup = \"100ms\"\nduration = \"400ms\"\n";

/// Returns the trials and the measured milliseconds of each configuration.
fn trials_and_millis(workload: &str, overrides: &Overrides) -> Vec<(u32, u128)> {
    let dir = directory(&format!("{SUITE}{SHORT}"), workload);
    let suite = load_in(dir.path(), overrides).unwrap();
    let configurations = suite.resolve().unwrap().into_iter();
    let trials_and_millis = configurations
        .map(|configuration| (configuration.trials, configuration.duration.as_millis()));
    trials_and_millis.collect()
}

fn sweeping(round_trips: &[Value]) -> Overrides {
    let mut overrides = Overrides::default();
    overrides.set(Setting::Rtt, round_trips);
    overrides
}

#[test]
fn only_closed_loops_that_reach_a_steady_state_quickly_get_short_trials() {
    let defaults = Overrides::default();
    assert_eq!(trials_and_millis(WORKLOAD, &defaults), [(20, 400)]);
    for (from, to) in [
        ("clients = 8", "clients = 8\nthink = \"1ms\""),
        ("clients = 8", "clients = 257"),
        ("\"closed\"\nclients = 8", "\"open\"\nrate = 100"),
        ("rooms = 4", "rooms = 4\nprefill = 10000"),
        (
            "[operations.read]",
            "[[faults]]\nat = \"1s\"\naction = \"kill\"\nto = \"leader\"",
        ),
    ] {
        let workload = replaced(WORKLOAD, from, to);
        assert_eq!(
            trials_and_millis(&workload, &defaults),
            [(3, 5_000)],
            "{to}"
        );
    }
}

#[test]
fn max_clients_decides_on_short_trials_also_in_the_stored_suite() {
    let defaults = Overrides::default();
    for (clients, trials) in [(2_000, 20), (2_001, 3)] {
        let workload = replaced(WORKLOAD, "clients = 8", &format!("clients = {clients}"));
        let dir = directory(&format!("{SUITE}{SHORT}max_clients = 2000"), &workload);
        let original = load_in(dir.path(), &defaults).unwrap();
        let dir = directory(&stored_text(&original), &workload);
        let stored = load_in(dir.path(), &defaults).unwrap();
        for suite in [original, stored] {
            assert_eq!(suite.resolve().unwrap()[0].trials, trials);
        }
    }
}

#[test]
fn one_slow_configuration_gives_its_whole_workload_long_trials() {
    let rtt = |ms| Value::Time(Duration::from_millis(ms));
    assert_eq!(
        trials_and_millis(WORKLOAD, &sweeping(&[rtt(0), rtt(10)])),
        [(20, 400); 2]
    );
    assert_eq!(
        trials_and_millis(WORKLOAD, &sweeping(&[rtt(0), rtt(11)])),
        [(3, 5_000); 2]
    );
}

#[test]
fn trials_and_duration_options_override_the_short_trials() {
    let mut overrides = Overrides {
        trials: Some(7),
        ..Overrides::default()
    };
    assert_eq!(trials_and_millis(WORKLOAD, &overrides), [(7, 400)]);
    overrides.trials = None;
    overrides.duration = Some(Duration::from_secs(30));
    assert_eq!(trials_and_millis(WORKLOAD, &overrides), [(3, 30_000)]);
}

#[test]
fn the_open_loop_of_the_default_suite_has_few_long_trials() {
    let suite = load_suite("default", &Overrides::default()).unwrap();
    for configuration in suite.resolve().unwrap() {
        let is_long = configuration.duration > Duration::from_secs(1);
        assert_eq!(
            is_long,
            configuration.workload.name == "chat",
            "{}",
            configuration.name
        );
        assert_eq!(is_long, configuration.trials == 3, "{}", configuration.name);
    }
}
