//! The labels of events, and the maximum, in a plot over time.

use std::fs;

use telegraft_analysis::report::query::PlotLayout;
use telegraft_formats::results::RunRow;
use telegraft_test_support::{ensure_column, set_cells};
use tempfile::TempDir;

use crate::fixtures::sweep;
use crate::query::{points, query, texts};

/// Writes a run of 10 s with these rows of `events.csv`, each from its time on. The slowest send of
/// second 4 takes 1,015 ms, and that of any other 2 ms.
fn run_with(events: &[String]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    sweep(
        dir.path(),
        1,
        &[Box::new(|row: &mut RunRow| row.duration_s = 10.0)],
    );
    let mut event_rows = "schema_version,run_id,at_s,event,replica,detail\n".to_owned();
    for event in events {
        event_rows += &format!("1,variant-0-t1,{event}\n");
    }
    let mut intervals = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,\
        response_p99_us,response_max_us,failures\n"
        .to_owned();
    for second in 0..10 {
        let max_us = if second == 4 { 1_015_000 } else { 2_000 };
        intervals += &format!("1,variant-0-t1,{second},send,930,0,0,900,1000,{max_us},\n");
        intervals += &format!("1,variant-0-t1,{second},read,70,0,0,900,1000,1500,\n");
    }
    fs::write(dir.path().join("events.csv"), event_rows).unwrap();
    fs::write(dir.path().join("intervals.csv"), intervals).unwrap();
    dir
}

fn over_time(size: Option<&str>) -> PlotLayout {
    PlotLayout {
        x: "time".to_owned(),
        size: size.map(|size| size.parse().unwrap()),
        ..PlotLayout::default()
    }
}

/// Returns `count` pauses of replica 2 with their ends, which are spread over the run.
fn pauses(count: u32) -> Vec<String> {
    let event = |nth: u32| {
        let at_s = 0.5 + 4.5 * f64::from(nth) / f64::from(count);
        let action = if nth.is_multiple_of(2) {
            "pause"
        } else {
            "resume"
        };
        format!("{at_s},{action},2,")
    };
    (0..2 * count).map(event).collect()
}

/// Returns how many pauses and resumptions have a label, and how many only the messages name.
fn count_labels(dir: &TempDir, size: Option<&str>) -> (usize, usize) {
    let count = |text: String| text.matches("pause ").count() + text.matches("resume ").count();
    let layout = PlotLayout {
        subtitle: Some(String::new()),
        ..over_time(size)
    };
    let messages = query(dir.path()).plot(&layout).unwrap().messages;
    (
        count(texts(&query(dir.path()), &layout).concat()),
        count(messages.concat()),
    )
}

#[test]
fn ten_events_get_short_labels_if_the_long_ones_do_not_fit() {
    let dir = run_with(&pauses(5));
    for size in [None, Some("8.5x6cm")] {
        assert_eq!(count_labels(&dir, size), (10, 0), "{size:?}");
    }
}

#[test]
fn the_command_names_each_event_without_a_label() {
    let (drawn, printed) = count_labels(&run_with(&pauses(40)), None);
    assert!(drawn > 0 && printed > 0);
    assert_eq!(drawn + printed, 80);
}

#[test]
fn a_flat_plot_keeps_its_mark_and_labels_a_planned_fault_before_the_reactions() {
    let mut events: Vec<String> = (1..=6).map(|id| format!("5.0,ready,{id},")).collect();
    events.push("5.1,pause,2,follower".to_owned());
    let dir = run_with(&events);
    set_cells(
        &dir.path().join("runs.csv"),
        "machine_stolen",
        "0.4",
        |line, _| line > 1,
    );
    let drawn = texts(&query(dir.path()), &over_time(Some("8.5x4cm")));
    for text in ["pause 2", "† may be distorted by CPU steal"] {
        assert!(drawn.iter().any(|found| found == text), "{drawn:?}");
    }
}

#[test]
fn a_replacement_names_the_new_replica_as_the_new_one() {
    let events = [
        "2,add,4,",
        "2.4,vote,4,",
        "5,replace,5,follower",
        "5.4,vote,5,",
    ];
    let dir = run_with(&events.map(String::from));
    for (size, label) in [
        (None, "replace follower with replica 5"),
        (Some("8.5x4cm"), "replace with 5"),
    ] {
        let drawn = texts(&query(dir.path()), &over_time(size));
        assert!(drawn.iter().any(|text| text == label), "{drawn:?}");
    }
}

#[test]
fn the_maximum_shows_a_single_slow_operation() {
    let dir = run_with(&[]);
    let layout = PlotLayout {
        y: vec!["max".to_owned()],
        ..over_time(None)
    };
    let points = points(&query(dir.path()), layout);
    let maxima: Vec<f64> = points
        .iter()
        .map(|point| point["y"].as_f64().unwrap())
        .collect();
    assert_eq!(
        maxima,
        [2.0, 2.0, 2.0, 2.0, 1015.0, 2.0, 2.0, 2.0, 2.0, 2.0]
    );
    assert_eq!(points[4]["panel"], "max latency (ms)");
}

#[test]
fn a_small_timeline_keeps_the_election_timeout_longer_than_its_faults() {
    let events = [
        "1.01,kill,2,follower",
        "3.01,start,2,",
        "3.35,ready,2,",
        "4.01,pause,1,leader",
        "5.01,leader,3,term 2",
        "6.01,resume,1,",
    ];
    let dir = run_with(&events.map(String::from));
    let suite = dir.path().join("suite.toml");
    let faults = r#"faults = [
        { at = "1s", action = "kill", to = "follower", for = "2s" },
        { at = "4s", action = "pause", to = "leader", for = "2s" },
    ]"#;
    fs::write(&suite, fs::read_to_string(&suite).unwrap() + faults).unwrap();
    let runs = dir.path().join("runs.csv");
    for (column, value) in [
        ("failover_ms", "1015"),
        ("election_min_ms", "600"),
        ("election_max_ms", "1200"),
    ] {
        ensure_column(&runs, column);
        set_cells(&runs, column, value, |line, _| line > 1);
    }
    for (size, has_faults) in [("8.5x6cm", true), ("8.5x5.4cm", false)] {
        let drawn = texts(&query(dir.path()), &over_time(Some(size))).join(" ");
        assert_eq!(drawn.contains("follower at 1s"), has_faults, "{drawn}");
        assert!(drawn.contains("election timeout 600–1,200 ms"), "{drawn}");
    }
}
