//! Results whose stored definitions differ: in their faults, or in anything else.

mod any_field;
mod loads;
mod trial_lengths;

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use telegraft_analysis::report;
use telegraft_analysis::report::query::{PlotLayout, Query, TableLayout};
use telegraft_formats::results::{ArrivalModel, EventRow, ResultDir, RunRow, SCHEMA_VERSION};
use telegraft_formats::suite::{self, Overrides};

use crate::fixtures::{Variant, sweep};
use crate::paper::paper;
use crate::query::{query, table};
use crate::set_run_column;

const SUITE: &str = r#"
workloads = ["write-heavy"]
[workload.write-heavy]
message_bytes = 128
arrival = { model = "closed", clients = 64 }
population = { users = 64, rooms = 16, rooms_per_user = 1 }
operations.send = {}
"#;

const REPLAY: &str = r#"
workloads = ["write-heavy"]
[workload.write-heavy]
arrival = { model = "trace", file = "/exports/day.csv", speed = 2 }
"#;

const KILL: &str = r#"{ at = "100ms", action = "kill", to = "leader" }"#;

/// Writes three trials of one configuration. The directory's name is its hash.
fn results(root: &Path, name: &str, suite: &str, edit: impl Fn(&mut RunRow) + 'static) -> PathBuf {
    let path = root.join(name);
    let hash = name.to_owned();
    let variant: Variant = Box::new(move |row| {
        row.suite = "mine".to_owned();
        row.config_hash.clone_from(&hash);
        edit(row);
    });
    sweep(&path, 3, &[variant]);
    fs::write(
        path.join("suite.toml"),
        format!("nonce = {name:?}\n{suite}"),
    )
    .unwrap();
    path
}

fn with_faults(faults: &str) -> String {
    format!("{SUITE}faults = [{faults}]\n")
}

/// Writes trials with a leader crash, and a third of the usual throughput.
fn crash(root: &Path, name: &str, edit: fn(&mut RunRow)) -> PathBuf {
    let path = results(root, name, &with_faults(KILL), move |row| {
        row.ok = 310;
        row.failover_ms = Some(150.0);
        edit(row);
    });
    let events = [1, 2, 3].map(|trial| EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: format!("variant-0-t{trial}"),
        at_s: 0.1,
        event: "kill".into(),
        replica: 1,
        detail: "leader".to_owned(),
    });
    ResultDir::open(&path)
        .unwrap()
        .append_events(&events)
        .unwrap();
    path
}

fn json(paths: &[PathBuf]) -> Value {
    serde_json::from_str(&crate::default_draft(paths).unwrap().json().unwrap()).unwrap()
}

fn column<'j>(report: &'j Value, table: &str, key: &str) -> Vec<&'j str> {
    let rows = report["tables"][table]["rows"]
        .as_array()
        .into_iter()
        .flatten();
    rows.map(|row| row[key].as_str().unwrap()).collect()
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the text of a table and of a plot of a metric.
fn table_and_plot(query: &Query, metric: &str) -> [String; 2] {
    let table = TableLayout {
        metrics: vec![metric.to_owned()],
        ..TableLayout::default()
    };
    let plot = PlotLayout {
        x: "system".to_owned(),
        y: vec![metric.to_owned()],
        ..PlotLayout::default()
    };
    let table = String::from_utf8(query.table(&table).unwrap().bytes).unwrap();
    [
        one_line(&table),
        crate::query::texts(query, &plot).join(" "),
    ]
}

#[test]
fn the_cost_of_a_fault_is_an_effect_of_the_fault() {
    let root = tempfile::tempdir().unwrap();
    let paths = [
        crash(root.path(), "crash", |_| {}),
        results(root.path(), "calm", SUITE, |_| {}),
    ];
    let report = json(&paths);
    assert_eq!(column(&report, "effects", "setting"), ["fault"]);
    assert_eq!(
        column(&report, "effects", "change"),
        ["none → kill leader at 100ms"]
    );
    let ratio = report["tables"]["effects"]["rows"][0]["ratio"]
        .as_f64()
        .unwrap();
    assert!((ratio - 1.0 / 3.0).abs() < 0.005, "{ratio}");

    fs::remove_file(paths[0].join("suite.toml")).unwrap();
    assert_eq!(
        column(&json(&paths), "effects", "change"),
        ["none → kill leader"]
    );
}

#[test]
fn a_schedule_is_named_as_it_ran() {
    let name = |faults: &str| {
        let root = tempfile::tempdir().unwrap();
        let path = results(root.path(), "r", &with_faults(faults), |_| {});
        let rows = table(&query(&path), "fault", "", "throughput");
        rows[0]["fault"].as_str().unwrap().to_owned()
    };
    let pause = |length| {
        format!(r#"{{ at = "200ms", action = "pause", to = "follower", for = "{length}" }}"#)
    };
    // The runs last 400 ms.
    assert_eq!(name(&pause("200ms")), "pause follower at 200ms for 200ms");
    assert_eq!(name(&pause("20s")), "pause follower at 200ms");
    let [one, other] =
        ["10ms", "20ms"].map(|length| name(&format!("{KILL}, {KILL}, {}", pause(length))));
    assert!(one.starts_with("2 × kill leader + pause follower"), "{one}");
    assert_ne!(one, other);
}

#[test]
fn tables_plots_and_the_paper_name_a_fault_that_all_runs_share() {
    let root = tempfile::tempdir().unwrap();
    let path = crash(root.path(), "crash", |_| {});
    let [table, plot] = table_and_plot(&query(&path), "p99");
    for text in [table, plot, paper(&path)("method")] {
        assert!(text.contains("kill leader at 100ms"), "{text}");
    }
}

#[test]
fn compared_outages_come_with_their_election_timeouts() {
    let root = tempfile::tempdir().unwrap();
    let ours = crash(root.path(), "a", |row| {
        row.election_min_ms = Some(60);
        row.election_max_ms = Some(120);
    });
    let theirs = crash(root.path(), "b", |row| {
        row.system = "etcd".into();
        row.failover_ms = Some(250.0);
        row.election_min_ms = Some(100);
        row.election_max_ms = Some(190);
    });
    let out = tempfile::tempdir().unwrap();
    let report = report::write_all(&[ours, theirs], out.path()).unwrap();
    let mut texts = table_and_plot(&query(root.path()), "failover").to_vec();
    texts.push(one_line(&report.terminal));
    for file in ["tables/results.md", "tables/effects.md"] {
        texts.push(fs::read_to_string(out.path().join(file)).unwrap());
    }
    for text in texts {
        for timeout in ["telegraft 60–120 ms", "etcd 100–190 ms"] {
            assert!(text.contains(timeout), "{text}");
        }
    }
}

#[test]
fn the_name_of_a_suites_file_does_not_change_its_tables() {
    let tables = |name: &'static str| {
        let root = tempfile::tempdir().unwrap();
        let variants = [20_000, 60_000].map(|rtt_us| -> Variant {
            Box::new(move |row| {
                row.suite = name.to_owned();
                row.rtt_us = Some(rtt_us);
            })
        });
        let path = root.path().join("results");
        sweep(&path, 1, &variants);
        let mut file = root.path().join(format!("{name}.toml"));
        fs::write(&file, SUITE).unwrap();
        // The second round is `bench results/suite.toml`.
        for _ in 0..2 {
            let opened = suite::open(file.to_str().unwrap(), &Overrides::default()).unwrap();
            file = path.join("suite.toml");
            fs::write(
                &file,
                suite::stored_text(&opened.suite, &opened.options, "1f"),
            )
            .unwrap();
        }
        json(&[path])["tables"].take()
    };
    let expected = tables("mine");
    assert!(expected.get("results").is_some());
    assert_eq!(tables("exam"), expected);
}

fn set_replay(row: &mut RunRow) {
    row.arrival = ArrivalModel::Trace.into();
    row.target_rate_per_s = Some(593.0 / 6.0);
}

#[test]
fn the_paper_describes_a_replay_by_its_recording() {
    let root = tempfile::tempdir().unwrap();
    let path = results(root.path(), "r", REPLAY, set_replay);
    let without_counts = paper(&path)("method");
    assert!(!without_counts.contains("users & "), "{without_counts}");

    set_run_column(&path, "variant-0-t1", "trace_users", "55");
    set_run_column(&path, "variant-0-t1", "trace_rooms", "6");
    let method = paper(&path)("method");
    for expected in [
        "replay of day.csv at 2",
        "mean \\num{98.8} ",
        "users & 55 ",
        "rooms & 6 ",
    ] {
        assert!(method.contains(expected), "{expected} in {method}");
    }
}

#[test]
fn another_recording_under_the_same_name_is_a_variant() {
    let root = tempfile::tempdir().unwrap();
    let paths = ["0a", "0b"].map(|hash| {
        let path = results(root.path(), hash, REPLAY, set_replay);
        let recordings = format!(r#"[{{"file": "/exports/day.csv", "xxh3": "{hash}"}}]"#);
        fs::write(path.join("recordings.json"), recordings).unwrap();
        path
    });
    assert_eq!(
        column(&json(&paths), "effects", "change"),
        ["recording 0a → recording 0b"]
    );
}
