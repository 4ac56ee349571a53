//! Suite and workload files: what they mean, and which errors their authors see.

mod added;
mod errors;
mod explain;
mod fault_option;
mod mutations;
mod overrides;
mod own_program;
mod parts;
mod places;
mod round_trip;
mod short;
mod spelling;
mod sweeps;
mod systems;

use std::assert_matches;
use std::fs;
use std::path::Path;
use std::time::Duration;

use telegraft_formats::suite;
use telegraft_formats::suite::{Overrides, Suite, SuiteError};
use telegraft_formats::systems::System;
use telegraft_formats::workload::{
    Arrival, FaultAction, FaultTarget, Kind, Popularity, ReadPage, Sizes, Spacing, Stage, Targets,
    Think,
};
use telegraft_types::{Consistency, Mailbox};

const WORKLOAD: &str = r#"
message_bytes = "1KiB"

[arrival]
model = "closed"
clients = 8

[population]
users = 10
rooms = 4
rooms_per_user = 2

[operations.send]
weight = 3

[operations.read]
"#;

const SUITE: &str = r#"
systems = ["telegraft"]
replicas = [3]
workloads = ["small"]
"#;

/// Creates a directory with a suite `all.toml` and a workload `small.toml`.
fn directory(suite: &str, workload: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("all.toml"), suite).unwrap();
    fs::write(dir.path().join("small.toml"), workload).unwrap();
    dir
}

fn load_suite(name: &str, overrides: &Overrides) -> Result<Suite, SuiteError> {
    suite::open(name, overrides).map(|opened| opened.suite)
}

/// Returns the `suite.toml` of a job with the default options.
fn stored_text(suite: &Suite) -> String {
    suite::stored_text(suite, &suite::JobOptions::default(), "0badcafe")
}

fn load_in(dir: &Path, overrides: &Overrides) -> Result<Suite, SuiteError> {
    load_suite(dir.join("all.toml").to_str().unwrap(), overrides)
}

/// Replaces the first occurrence of `from`, which must exist.
fn replaced(text: &str, from: &str, to: &str) -> String {
    assert!(text.contains(from), "{from}");
    text.replacen(from, to, 1)
}

/// Returns the texts of the files in `workloads/`.
fn shipped_files() -> Vec<String> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../workloads");
    let mut paths: Vec<_> = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == "toml")
        })
        .collect();
    paths.sort();
    paths
        .iter()
        .map(|path| fs::read_to_string(path).unwrap())
        .collect()
}

const SUITES: [&str; 12] = [
    "default",
    "replicas",
    "exam",
    "full",
    "conditions",
    "places",
    "peers",
    "delivery",
    "failover",
    "elections",
    "growth",
    "original",
];
const WORKLOADS: [&str; 8] = [
    "write-heavy",
    "read-heavy",
    "send-only",
    "read-only",
    "chat",
    "community",
    "hot-room",
    "burst",
];

fn built_in(name: &str) -> telegraft_formats::workload::Workload {
    suite::load_workload(name, &Overrides::default()).unwrap()
}

#[test]
fn every_shipped_file_is_built_in_and_valid() {
    assert_eq!(shipped_files().len(), SUITES.len() + WORKLOADS.len());
    for name in SUITES {
        let suite = load_suite(name, &Overrides::default()).unwrap();
        assert_eq!(suite.name, name);
        assert!(!suite.description.is_empty(), "{name}");
    }
    let listed: Vec<_> = suite::built_in_suites()
        .iter()
        .map(|suite| suite.name)
        .collect();
    assert_eq!(listed, SUITES);
    let listed: Vec<_> = suite::built_in_workloads()
        .iter()
        .map(|workload| workload.name)
        .collect();
    assert_eq!(listed, WORKLOADS);
    for name in WORKLOADS {
        let workload = built_in(name);
        assert_eq!(workload.name, name);
        assert!(!workload.description.is_empty(), "{name}");
    }
}

#[test]
fn the_exam_leaves_out_the_parts_that_a_baseline_or_a_long_round_trip_cannot_run() {
    let parts = |overrides: &Overrides| -> Vec<String> {
        let suite = load_suite("exam", overrides).unwrap();
        suite.also.into_iter().map(|part| part.name).collect()
    };
    let mut long_rtt = Overrides::default();
    long_rtt.conditions.rtt = Some(Duration::from_millis(150));
    let names = parts(&long_rtt).join(" ");
    assert!(
        names.contains("batch") && !names.contains("places") && !names.contains("timeouts"),
        "{names}"
    );
    let mut paired = Overrides::default();
    let builds = ["baseline", "current"].map(telegraft_formats::settings::Value::Word);
    paired.set(telegraft_formats::settings::Setting::Build, &builds);
    assert_eq!(
        parts(&paired),
        [
            "socket", "curve", "reads", "no-sync", "network", "disk", "far-load", "killed"
        ]
    );
}

#[test]
fn the_default_suite_takes_about_four_minutes() {
    let suite = load_suite("default", &Overrides::default()).unwrap();
    let names: Vec<&str> = suite
        .workloads
        .iter()
        .map(|workload| workload.name.as_str())
        .collect();
    assert_eq!(names, ["write-heavy", "read-heavy", "chat"]);
    assert_eq!(suite.systems, [System::Telegraft, System::Null]);
    assert_eq!(suite.replicas, [1, 3, 5]);
    let (runs, time) = runs_and_time(&suite);
    assert_eq!(runs, 188);
    assert!(time <= Duration::from_secs(240), "{time:?}");
}

/// Returns the number of a suite's runs, and their estimated total time.
fn runs_and_time(suite: &Suite) -> (u32, Duration) {
    const OVERHEAD_PER_RUN: Duration = Duration::from_millis(300);
    let mut runs = 0;
    let mut time = Duration::ZERO;
    for configuration in suite.resolve().unwrap() {
        let per_run = configuration.warmup + configuration.duration + OVERHEAD_PER_RUN;
        runs += configuration.trials;
        time += per_run * configuration.trials;
    }
    (runs, time)
}

#[test]
fn the_full_suite_takes_less_than_half_an_hour() {
    let suite = load_suite("full", &Overrides::default()).unwrap();
    let configurations = suite.resolve().unwrap();
    let (runs, time) = runs_and_time(&suite);
    assert_eq!(runs, 418);
    assert!(time < Duration::from_secs(30 * 60), "{time:?}");
    // Configurations that are compared differ in one setting only.
    let named = |name: &str| {
        let found = configurations
            .iter()
            .find(|configuration| configuration.name == name);
        found.unwrap_or_else(|| panic!("no {name}"))
    };
    let fifo = named("telegraft-3-busy-chat-open-mailbox-fifo");
    assert_eq!(
        suite::RunSettings {
            name: fifo.name.clone(),
            mailbox: Mailbox::Fifo,
            ..named("telegraft-3-busy-chat-open-mailbox-lanes").clone()
        },
        *fifo
    );
    let lease = named("telegraft-3-read-only-reads-consistency-lease");
    assert_eq!(lease.workload.consistency, Consistency::Lease);
    assert_eq!(lease.workload.targets, Targets::Leader);
    let local = named("telegraft-3-read-only-local");
    assert_eq!(local.workload.consistency, Consistency::Local);
    assert_eq!(local.workload.targets, Targets::Any);
    for rate in [2e3, 6e3, 1e4, 14e3, 16e3, 18e3] {
        let offered = named(&format!("telegraft-3-offered-curve-rate-{rate}"));
        assert_eq!(offered.workload.arrival.peak(), Some(rate));
    }
    assert_eq!(
        named("telegraft-5-failover-killed").workload.faults.len(),
        1
    );
}

#[test]
fn the_shipped_workloads_match_their_descriptions() {
    assert_eq!(built_in("send-only").kinds(), [Kind::Send]);
    let read_only = built_in("read-only");
    assert_eq!(read_only.kinds(), [Kind::Read]);
    let read = read_only.operations.read.unwrap();
    assert_eq!(read.page, ReadPage::Latest);
    assert_eq!(read.limit, 20);
    let prefill = read_only.population.prefill;
    assert!(prefill >= read.limit, "pages are full");

    let chat = built_in("chat");
    assert_eq!(chat.kinds(), [Kind::Send, Kind::Inbox, Kind::Join]);
    assert_eq!(chat.arrival.peak(), Some(202.0));
    assert_matches!(chat.population.room_sizes, Popularity::Zipf(_));
    assert_matches!(chat.message_bytes, Sizes::LogNormal { .. });
    let polling = chat.polling.unwrap();
    assert_eq!(polling.every, Duration::from_secs(2));
    assert_eq!(polling.users, Some(400));
    assert!((polling.rate(&chat.population) - 200.0).abs() < 1e-9);
    assert!(chat.slo["send"].response_p99.is_some() && chat.slo["inbox"].response_p99.is_some());

    let hot = built_in("hot-room");
    assert_eq!(
        hot.population.popularity,
        Popularity::Hot {
            rooms: 1,
            share: 0.9
        }
    );
    let Arrival::Open { stages, .. } = built_in("burst").arrival else {
        panic!("burst is an open loop");
    };
    assert!(
        stages
            .iter()
            .any(|stage| stage.to > Some(stage.rate * 10.0))
    );

    // A suite with one workload can be loaded as this workload.
    let failover = built_in("failover");
    let fault = failover.faults[0];
    assert_eq!(fault.action, FaultAction::Kill);
    assert_eq!(fault.to, FaultTarget::Leader);
    assert_eq!(fault.at, Duration::from_secs(2));
    assert_eq!(fault.lasts, None);
    assert_eq!(failover.max_errors, None, "faults make operations fail");

    let original = load_suite("original", &Overrides::default()).unwrap();
    assert_eq!(original.replicas, [3, 5]);
    for workload in &original.workloads {
        assert_eq!(workload.operations.sequence, [Kind::Read, Kind::Send]);
        assert_eq!(workload.population.users, 100);
        assert_eq!(workload.connections(), 100);
        let rate = workload
            .name
            .strip_prefix("original-")
            .unwrap()
            .parse::<f64>()
            .ok();
        assert_eq!(workload.arrival.peak(), rate, "{}", workload.name);
    }
}

#[test]
fn missing_values_have_the_documented_defaults() {
    let dir = directory(SUITE, WORKLOAD);
    let workload = load_in(dir.path(), &Overrides::default())
        .unwrap()
        .workloads
        .remove(0);
    assert_eq!(workload.name, "small");
    assert_eq!(workload.message_bytes, Sizes::Fixed(1024));
    assert_eq!(workload.targets, Targets::Leader);
    assert_eq!(workload.max_errors, Some(0.01));
    let closed = Arrival::Closed {
        clients: 8,
        think: Think::None,
    };
    assert_eq!(workload.arrival, closed);
    assert_eq!(workload.operations.send.unwrap().weight, 3);
    let read = workload.operations.read.unwrap();
    assert_eq!(read.weight, 1);
    assert_eq!(read.page, ReadPage::SinceLastSeen);
    assert_eq!(read.limit, 50);
    assert_eq!(workload.population.popularity, Popularity::Uniform);
    assert_eq!(workload.population.prefill, 0);

    let open = replaced(
        WORKLOAD,
        "model = \"closed\"\nclients = 8",
        "model = \"open\"\nrate = \"2k\"",
    );
    let dir = directory(SUITE, &open);
    let workload = load_in(dir.path(), &Overrides::default())
        .unwrap()
        .workloads
        .remove(0);
    let open = Arrival::Open {
        connections: 0,
        spacing: Spacing::Poisson,
        stages: vec![Stage {
            rate: 2000.0,
            to: None,
            length: None,
        }],
    };
    assert_eq!(workload.arrival, open);
}

#[test]
fn a_suite_finds_workloads_in_its_directory() {
    let dir = directory(SUITE, WORKLOAD);
    let suite = load_in(dir.path(), &Overrides::default()).unwrap();
    assert_eq!(suite.name, "all");
    let workload = &suite.workloads[0];
    // An absolute path works from every directory, and so do built-in names.
    let path = dir.path().join("small.toml").display().to_string();
    let overrides = Overrides {
        workloads: Some(vec![path, "write-heavy".to_owned()]),
        ..Overrides::default()
    };
    let suite = load_suite("default", &overrides).unwrap();
    assert_eq!(suite.workloads[0], *workload);
    assert_eq!(suite.workloads[1].name, "write-heavy");
    // A relative path starts from the suite's directory.
    fs::create_dir(dir.path().join("below")).unwrap();
    fs::rename(
        dir.path().join("small.toml"),
        dir.path().join("below/small.toml"),
    )
    .unwrap();
    fs::write(
        dir.path().join("all.toml"),
        replaced(SUITE, "small", "below/small.toml"),
    )
    .unwrap();
    let suite = load_in(dir.path(), &Overrides::default()).unwrap();
    assert_eq!(suite.workloads[0], *workload);
}

#[test]
fn a_workload_can_be_loaded_as_a_suite() {
    let suite = load_suite("chat", &Overrides::default()).unwrap();
    assert_eq!(suite.name.as_str(), "chat");
    assert_eq!(suite.workloads.len(), 1);
    assert_eq!(suite.workloads[0], built_in("chat"));
    assert_eq!(suite.replicas.as_slice(), [3].as_slice());
    assert_eq!(suite.trials, 1);
    assert_eq!(suite.warmup.as_secs(), 1);
    assert_eq!(suite.duration.as_secs(), 10);
    let dir = directory(SUITE, WORKLOAD);
    let path = dir.path().join("small.toml");
    let suite = load_suite(path.to_str().unwrap(), &Overrides::default()).unwrap();
    assert_eq!(suite.name.as_str(), "small");
    assert_eq!(suite.workloads[0].name.as_str(), "small");
}

#[test]
fn a_workload_can_be_loaded_from_a_suite_that_has_no_other() {
    let dir = directory(SUITE, WORKLOAD);
    let load = |name: &str| {
        let path = dir.path().join(name);
        suite::load_workload(path.to_str().unwrap(), &Overrides::default())
    };
    assert_eq!(load("small.toml").unwrap(), load("all.toml").unwrap());
    let error = suite::load_workload("default", &Overrides::default())
        .unwrap_err()
        .to_string();
    assert!(error.contains("default.toml:5:"), "{error}");
    assert!(error.contains("write-heavy, read-heavy, chat"), "{error}");
}

#[test]
fn the_path_of_a_recording_is_relative_to_its_workload() {
    let trace = "[arrival]\nmodel = \"trace\"\nfile = \"day.csv\"\nspeed = 2\n";
    let dir = directory(SUITE, trace);
    let workload = load_in(dir.path(), &Overrides::default())
        .unwrap()
        .workloads
        .remove(0);
    let arrival = Arrival::Trace {
        file: dir.path().join("day.csv"),
        speed: 2.0,
        connections: 0,
    };
    assert_eq!(workload.arrival, arrival);
    assert_eq!(workload.population.users, 1);
    assert_eq!(workload.population.rooms, 1);
}

#[test]
fn unknown_names_and_contradictions_are_refused() {
    let load_error =
        |suite: &str, overrides: &Overrides| load_suite(suite, overrides).unwrap_err().to_string();
    let defaults = Overrides::default();
    let text = load_error("nightly", &defaults);
    assert!(
        text.contains("no suite \"nightly\"") && text.contains("default"),
        "{text}"
    );
    let text = load_error("orignal", &defaults);
    assert!(text.contains("did you mean \"original\"?"), "{text}");
    let text = load_error("no/such.toml", &defaults);
    assert!(text.contains("no/such.toml"), "{text}");
    let workloads = |names: &[&str]| Overrides {
        workloads: Some(names.iter().map(|name| (*name).to_owned()).collect()),
        ..Overrides::default()
    };
    let text = load_error("default", &workloads(&["wirte-heavy"]));
    assert!(text.contains("no workload \"wirte-heavy\""), "{text}");
    assert!(text.contains("did you mean \"write-heavy\"?"), "{text}");
    let text = load_error("default", &workloads(&["send-only", "send-only"]));
    assert!(text.contains("named twice"), "{text}");
    let text = load_error("chat", &workloads(&["send-only"]));
    assert!(text.contains("chat is a workload already"), "{text}");
    let short = Overrides {
        duration: Some(Duration::from_secs(1)),
        ..Overrides::default()
    };
    let text = load_error("failover", &short);
    assert!(text.contains("has a fault at 2s"), "{text}");
    let too_few_replicas = Overrides {
        replicas: Some(vec![1]),
        ..Overrides::default()
    };
    let text = load_error("failover", &too_few_replicas);
    assert!(text.contains("at least 3 replicas"), "{text}");
}

#[test]
fn the_examples_in_the_readme_are_valid() {
    let readme = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../workloads/README.md");
    let readme = fs::read_to_string(readme).unwrap();
    // Some blocks are complete files. The others are only parts of one.
    let example = |start: &str| {
        let blocks = readme.split("```toml").skip(1);
        let texts = blocks.filter_map(|block| {
            let (_, after_fence) = block.split_once('\n')?;
            after_fence.split("```").next()
        });
        let found: Vec<&str> = texts.filter(|text| text.starts_with(start)).collect();
        let [text] = found.as_slice() else {
            panic!("{start}: {found:?}");
        };
        (*text).to_owned()
    };
    let suite = example("name = \"nightly\"") + &example("[[also]]");
    let dir = directory(&suite, &example("description = \"Two hundred"));
    let suite = load_in(dir.path(), &Overrides::default()).unwrap();
    assert_eq!(suite.name, "nightly");
    let names: Vec<&str> = suite
        .workloads
        .iter()
        .map(|workload| workload.name.as_str())
        .collect();
    assert_eq!(names, ["write-heavy", "mine"]);
    let parts: Vec<&str> = suite.also.iter().map(|part| part.name.as_str()).collect();
    assert_eq!(parts, ["fifo", "rate-5k"]);
    let small = dir.path().join("small.toml");
    suite::load_workload(small.to_str().unwrap(), &Overrides::default()).unwrap();
    let sweep = directory(&example("workloads = [\"first\"]"), "");
    let first = example("description = \"Eight clients");
    fs::write(sweep.path().join("first.toml"), first).unwrap();
    let sweep = load_in(sweep.path(), &Overrides::default()).unwrap();
    assert_eq!(sweep.workloads[0].name, "first");
    // Each line with a popularity or a size shows a valid value.
    for line in readme.lines() {
        let text = if line.starts_with("popularity = ") {
            replaced(
                WORKLOAD,
                "rooms_per_user = 2",
                &format!("rooms_per_user = 2\n{line}"),
            )
        } else if line.starts_with("message_bytes = ") {
            replaced(WORKLOAD, "message_bytes = \"1KiB\"", line)
        } else {
            continue;
        };
        fs::write(&small, text).unwrap();
        suite::load_workload(small.to_str().unwrap(), &Overrides::default()).expect(line);
    }
}
