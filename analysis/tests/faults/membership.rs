//! The summary and the paper of a run in which a replica joins.

use std::fs;

use telegraft_analysis::report::query::PlotLayout;
use telegraft_formats::results::RunRow;
use tempfile::TempDir;

use super::rare_writes::table_text;
use super::{FIRST_RUN, json, printed};
use crate::fixtures::sweep;
use crate::paper::paper;
use crate::query::{query, table, texts};
use crate::set_run_column;

/// Writes a trial of 10 s for each time at which the replica becomes a voter. It is added at 2 s.
fn joins(votes_s: &[Option<f64>]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let ten_seconds = |row: &mut RunRow| row.duration_s = 10.0;
    sweep(dir.path(), votes_s.len() as u32, &[Box::new(ten_seconds)]);
    let mut events = "schema_version,run_id,at_s,event,replica,detail\n".to_owned();
    let mut intervals = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,\
        response_p99_us,response_max_us,failures\n"
        .to_owned();
    for (trial, vote_s) in (1..).zip(votes_s) {
        let run = format!("variant-0-t{trial}");
        events += &format!("1,{run},2.0,add,4,\n");
        if let Some(vote_s) = vote_s {
            events += &format!("1,{run},{vote_s},vote,4,40 ms\n");
        }
        for second in 0..10 {
            // From the join on, the p99 is the baseline times the number of the trial.
            let p99_us = if second < 2 { 900 } else { 900 * trial };
            intervals += &format!("1,{run},{second},send,93,0,0,900,{p99_us},{p99_us},\n");
        }
    }
    fs::write(dir.path().join("events.csv"), events).unwrap();
    fs::write(dir.path().join("intervals.csv"), intervals).unwrap();
    dir
}

#[test]
fn the_duration_of_a_join_covers_all_trials_and_the_released_key_only_the_first() {
    let dir = joins(&[Some(3.0), Some(4.0), Some(8.0)]);
    let summary = printed(dir.path());
    assert!(
        summary.contains("a replica joins 3.00 1.00–6.00 2.00"),
        "{summary}"
    );
    assert!(summary.contains("takes up to 6.00 s"), "{summary}");
    let tables = &json(dir.path())["tables"];
    assert_eq!(tables["maintenance"]["rows"][0]["duration_s"], 3.0);
    assert_eq!(tables["recovery"]["rows"][0]["join_time_s"], 3.0);
    assert_eq!(tables["growth"]["rows"][1]["took_s"], 1.0);
}

#[test]
fn a_join_that_outlasts_its_run_makes_the_duration_a_lower_bound() {
    let summary = printed(joins(&[Some(4.0), None]).path());
    assert!(summary.contains("a replica joins >5.00"), "{summary}");
    assert!(summary.contains("can take over 8.00 s"), "{summary}");
}

#[test]
fn the_paper_has_the_timeline_and_the_duration_of_a_join() {
    let generated = paper(joins(&[Some(3.0), Some(4.0), Some(8.0)]).path());
    for (name, expected) in [
        ("subsections", "\\label{fig:timeline-"),
        ("subsections", "\\label{tab:maintenance"),
        ("subsections", "join time is 3.00~s"),
        ("abstract", "join time is 3.00~s"),
    ] {
        let text = generated(name);
        assert!(text.contains(expected), "{expected} in {text}");
    }
}

#[test]
fn a_table_has_the_mean_join_time_and_marks_a_lower_bound() {
    let row = |dir: TempDir| table(&query(dir.path()), "", "", "join-time").remove(0);
    let ended = row(joins(&[Some(3.0), Some(4.0), Some(8.0)]));
    assert_eq!(ended["join_time_s"], 3.0);
    assert!(!ended.to_string().contains("lower bound"), "{ended}");
    let unended = row(joins(&[Some(4.0), None]));
    assert_eq!(unended["join_time_s"], 5.0);
    assert!(unended.to_string().contains("lower bound"), "{unended}");
}

#[test]
fn a_timeline_says_in_words_what_happened_to_the_new_replica() {
    let layout = PlotLayout {
        x: "time".to_owned(),
        ..PlotLayout::default()
    };
    let texts = texts(&query(joins(&[Some(6.0)]).path()), &layout);
    for label in ["add replica 4", "replica 4 is a voter"] {
        assert!(texts.iter().any(|text| text == label), "{texts:?}");
    }
}

#[test]
fn a_short_join_of_an_earlier_version_keeps_its_time_and_gets_a_note() {
    for (vote_s, detail, has_note) in [(2.41, "", true), (2.41, "40 ms", false), (10.0, "", false)]
    {
        let dir = joins(&[Some(vote_s)]);
        let path = dir.path().join("events.csv");
        let events = fs::read_to_string(&path).unwrap();
        fs::write(path, events.replace("40 ms", detail)).unwrap();
        let latex = paper(dir.path());
        for text in [
            printed(dir.path()),
            table_text(&dir, "join-time"),
            latex("abstract").replace('~', " "),
            latex("subsections").replace('~', " "),
        ] {
            let note = "up to 400 ms of the benchmark";
            assert_eq!(text.contains(note), has_note, "{text}");
        }
        let row = table(&query(dir.path()), "", "", "join-time").remove(0);
        assert!((row["join_time_s"].as_f64().unwrap() - (vote_s - 2.0)).abs() < 1e-9);
    }
}

#[test]
fn the_summary_says_if_an_added_replica_gets_no_clients() {
    for (targets, is_idle) in [("leader", false), ("any", true), ("round-robin", true)] {
        let dir = joins(&[Some(3.0)]);
        set_run_column(dir.path(), FIRST_RUN, "targets", targets);
        let summary = printed(dir.path());
        assert_eq!(summary.contains("get no clients"), is_idle, "{summary}");
    }
}
