//! Tests the suites in which a user's own program takes Telegraft's place.

use std::fs;

use telegraft_formats::suite::{self, Overrides, RunSettings};

use super::{load_suite, stored_text};

/// Returns overrides that select a user's program. `features` lists its optional features.
fn program(features: &str) -> Overrides {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("mine.toml");
    let text = format!("name = 'mine'\ncommand = ['false', '{{listen}}']\nhas = [{features}]");
    fs::write(&path, text).expect("it is written");
    Overrides {
        systems: Some(vec![suite::load_system(&path).expect("it is right")]),
        ..Overrides::default()
    }
}

/// Returns a suite's configurations, and the note on what was adapted or left out.
fn planned(name: &str, overrides: &Overrides) -> (Vec<RunSettings>, String) {
    let opened = suite::open(name, overrides).expect(name);
    (opened.suite.resolve().expect(name), opened.notes.join("\n"))
}

#[test]
fn a_program_without_optional_features_can_run_the_exam() {
    let (runs, note) = planned("exam", &program(""));
    for name in [
        "mine-1-write-heavy",
        "mine-5-read-heavy-rooms",
        "mine-3-crowd-curve-clients-4",
        "mine-3-send-only-network-rtt-20ms",
        "mine-3-failover-killed",
        "mine-5-elections-timeouts",
    ] {
        assert!(runs.iter().any(|run| run.name == name), "{name}");
    }
    assert!(runs.iter().all(|run| run.name.starts_with("mine-")));
    assert_eq!(runs[0].trials, 3, "the exam must fit into half an hour");
    assert!(note.contains("reads rooms instead of inboxes"), "{note}");
    assert!(note.contains("(try --cpus): shares"), "{note}");
    assert!(note.contains("socket, no-sync, disk"), "{note}");
}

/// Returns the highest offered rate in ops/s, including polls.
fn peak_rate(configuration: &RunSettings) -> f64 {
    let workload = &configuration.workload;
    let polls = workload
        .polling
        .map(|polling| polling.rate(&workload.population));
    workload.arrival.peak().unwrap_or(0.0) + polls.unwrap_or(0.0)
}

#[test]
fn open_loops_suit_a_slow_program_unless_the_user_chooses_the_load() {
    let highest_rate = |name, overrides: &Overrides| {
        let (runs, _) = planned(name, overrides);
        runs.iter().map(peak_rate).fold(0.0, f64::max)
    };
    let mut overrides = program("'accounts', 'inbox'");
    for name in ["default", "exam", "conditions", "failover", "peers"] {
        assert!(
            (20.0..=40.0).contains(&highest_rate(name, &overrides)),
            "{name}"
        );
    }
    assert!(highest_rate("community", &overrides) >= 240.0);
    overrides.rate = Some(700.0);
    assert!(highest_rate("failover", &overrides) >= 700.0);
}

#[test]
fn a_note_names_the_optional_feature_that_would_add_runs() {
    let has_lease = |runs: &[RunSettings]| runs.iter().any(|run| run.name.ends_with("lease"));
    let (runs, note) = planned("full", &program(""));
    assert!(note.contains("does not list \"lease\": reads"), "{note}");
    assert!(!has_lease(&runs));
    let (runs, _) = planned("full", &program("'lease'"));
    assert!(has_lease(&runs));
}

#[test]
fn a_stored_suite_plans_the_same_runs() {
    let dir = tempfile::tempdir().unwrap();
    let overrides = program("");
    for name in [
        "exam",
        "full",
        "conditions",
        "elections",
        "peers",
        "original",
    ] {
        let first = load_suite(name, &overrides).unwrap();
        let path = dir.path().join("suite.toml");
        fs::write(&path, stored_text(&first)).unwrap();
        let (again, note) = planned(path.to_str().unwrap(), &overrides);
        assert!(!again.is_empty() && note.is_empty(), "{name}: {note}");
        assert_eq!(again, first.resolve().unwrap(), "{name}");
    }
}

#[test]
fn a_replay_gets_no_note_on_the_rates_that_it_replaces() {
    let mut overrides = program("'accounts', 'inbox'");
    assert!(planned("default", &overrides).1.contains("20 ops/s"));
    overrides.trace = Some("day.csv".into());
    assert!(!planned("default", &overrides).1.contains("20 ops/s"));
}
