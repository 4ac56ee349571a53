//! The note on outages that began only with a write long after the fault.

use std::fs;

use telegraft_analysis::report::query::{PlotLayout, TableLayout};
use tempfile::TempDir;

use super::tables::{FAST, Trial, results};
use super::{json, page, printed};
use crate::paper::paper;
use crate::query::{query, texts};

/// Writes a run with one fault at 1 s. `measured` has the columns of `faults.csv` from
/// `gap_start_ms` on.
fn with_fault(action: &str, role: &str, measured: &str) -> TempDir {
    let dir = results(&[Trial {
        faults: &[&format!("{action},1,{role},1000,,1000,,{measured}")],
        events: &[&format!("1.0,{action},1,{role}")],
        seconds: &[FAST; 9],
    }]);
    let path = dir.path().join("faults.csv");
    let text = fs::read_to_string(&path).unwrap();
    let with_column = text.replace("new_leader_ms", "new_leader_ms,first_write_ms");
    fs::write(path, with_column).unwrap();
    dir
}

pub(super) fn table_text(dir: &TempDir, metric: &str) -> String {
    let layout = TableLayout {
        metrics: vec![metric.to_owned()],
        ..TableLayout::default()
    };
    let table = query(dir.path()).table(&layout).unwrap();
    let text = String::from_utf8(table.bytes).unwrap();
    let words: Vec<_> = text.split_whitespace().collect();
    words.join(" ")
}

#[test]
fn every_output_says_that_a_late_outage_is_too_short() {
    let dir = with_fault("kill", "leader", "1420,620,true,1030,1040");
    let note = "writes were too rare: the outage began up to 420 ms after the fault, \
                so the cluster was unavailable for longer";
    let latex = paper(dir.path());
    for text in [
        printed(dir.path()),
        page(&dir),
        table_text(&dir, "failover"),
        latex("subsections").replace('~', " "),
    ] {
        assert!(text.contains(note), "{text}");
    }
    assert!(latex("conclusions").contains("writes were too rare"));
    assert!(latex("abstract").contains("Rare writes understate the outage"));
    let layout = PlotLayout {
        x: "replicas".to_owned(),
        y: vec!["failover".to_owned()],
        ..PlotLayout::default()
    };
    let plot = texts(&query(dir.path()), &layout).join(" ");
    assert!(plot.contains("rare writes understate"), "{plot}");
    assert!(!table_text(&dir, "throughput").contains("too rare"));
    let tables = &json(dir.path())["tables"];
    assert_eq!(tables["faults"]["rows"][0]["outage_ms"], ">620");
    assert_eq!(tables["failover"]["rows"][0]["failover_ms"], ">900");
    let table = table_text(&dir, "failover");
    assert!(table.contains("≥900"), "{table}");
}

#[test]
fn an_outage_is_late_if_no_write_waited_for_most_of_the_election() {
    for (action, role, measured, is_late) in [
        ("kill", "leader", "1101,1000,true,1090,1101", true),
        // It began within a tenth of its length.
        ("kill", "leader", "1100,1000,true,1090,1100", false),
        // The first write came after the election, and took under 1 ms.
        ("kill", "leader", "1900,1,true,700,900", true),
        // A later write took longer than that one.
        ("kill", "leader", "2900,5,true,700,900", true),
        // A write that was in flight succeeded first.
        ("kill", "leader", "1150,800,true,900,150", false),
        // No write was scheduled.
        ("kill", "leader", ",0,true,900,", false),
        // The leader handed over, returned, or was not hit.
        ("restart", "leader", "1420,620,true,,1040", false),
        ("pause", "leader", "1200,300,true,,500", false),
        ("kill", "follower", "1420,620,true,,1040", false),
        // The client's timeout decided the outage.
        ("pause", "leader", "1700,6000,true,900,6700", false),
    ] {
        let page = page(&with_fault(action, role, measured));
        assert_eq!(page.contains("too rare"), is_late, "{action} {measured}");
    }
}

#[test]
fn a_table_of_outages_gives_the_timeout_of_clients_that_waited_for_a_paused_leader() {
    for (action, has_waited) in [("pause", true), ("kill", false)] {
        let dir = with_fault(action, "leader", "1000,900,true,300,900");
        crate::set_run_column(dir.path(), super::FIRST_RUN, "attempt_limit_ms", "900");
        let table = table_text(&dir, "failover");
        assert_eq!(table.contains("wait up to 900 ms"), has_waited, "{table}");
    }
}

#[test]
fn the_note_on_a_late_outage_gives_the_time_without_a_leader() {
    let dir = with_fault("kill", "leader", "2640,10,true,687,1650");
    let text = table_text(&dir, "failover");
    assert!(text.contains("It had no leader for 687 ms"), "{text}");
}
