//! The cases of the rules for results without `faults.csv`. Each run lasts 10 s, and has a fault at
//! 2 s.

use serde_json::Value;
use telegraft_analysis::report;

use super::{FIRST_RUN, append_event, json, run, with_fault};
use crate::paper::paper;
use crate::query::{query, table};
use crate::set_run_column;

#[derive(Debug, PartialEq)]
enum Verdict {
    NoOutage,
    Outage,
    LowerBound,
    Unknown,
}

use Verdict::{LowerBound, NoOutage, Outage, Unknown};

/// The fault, later events, columns of `runs.csv`, `failover_ms`, and what a report must say.
#[rustfmt::skip]
const CASES: [(&str, &[&str], &str, u32, Verdict); 15] = [
    ("kill follower", &[], "arrival=open", 40, NoOutage),
    ("kill follower", &[], "arrival=open", 254, Unknown),
    ("kill follower", &[], "arrival=open gap_before_fault_ms=250", 254, NoOutage),
    ("kill follower", &[], "arrival=open gap_before_fault_ms=10", 254, Outage),
    ("kill follower", &[], "arrival=closed", 254, Outage),
    ("kill follower", &["2.01,kill,2,follower"], "arrival=open", 3_000, Outage),
    ("kill leader", &[], "arrival=open", 254, Outage),
    ("pause leader", &["2.2,resume,1,"], "arrival=open", 254, Unknown),
    ("pause leader", &["3.0,leader,2,term 2"], "arrival=open", 254, Outage),
    ("pause leader", &[], "arrival=open new_leader_ms=200", 254, Outage),
    ("kill follower", &["2.0,last-write,0,"], "arrival=open", 8_000, LowerBound),
    ("kill leader", &[], "failed=1", 7_990, LowerBound),
    ("kill leader", &[], "failed=1", 9_400, Outage),
    ("pause leader", &["10.001,resume,1,"], "", 8_010, LowerBound),
    ("pause leader", &["10.001,resume,1,"], "", 6_000, Outage),
];

#[test]
fn each_case_gets_its_verdict_in_both_tables() {
    for (fault, events, columns, gap_ms, expected) in CASES {
        let (action, role) = fault.split_once(' ').unwrap();
        let dir = with_fault(action, role, &[run(3, 1, gap_ms)]);
        for event in events {
            append_event(dir.path(), event);
        }
        for column in columns.split_whitespace() {
            let (name, value) = column.split_once('=').unwrap();
            set_run_column(dir.path(), FIRST_RUN, name, value);
        }
        let tables = &json(dir.path())["tables"];
        let shown = tables["failover"]["rows"][0].get("failover_ms").unwrap();
        let verdict = match shown.as_f64() {
            Some(0.0) => NoOutage,
            Some(ms) if ms == f64::from(gap_ms) => Outage,
            None if shown.is_null() => Unknown,
            _ if shown.to_string().contains('>') => LowerBound,
            _ => panic!("{fault} {events:?} {columns}: {shown}"),
        };
        assert_eq!(verdict, expected, "{fault} {events:?} {columns}");
        assert_eq!(tables["faults"]["rows"][0]["outage_ms"], *shown);
        let queried = &table(&query(dir.path()), "", "", "failover")[0];
        assert_eq!(queried["failover_ms"].is_null(), expected == Unknown);
    }
}

#[test]
fn an_unknown_outage_is_reported_with_its_gap() {
    let dir = with_fault("kill", "follower", &[run(3, 1, 396)]);
    set_run_column(dir.path(), FIRST_RUN, "arrival", "open");
    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    for text in [draft.styled_summary(""), paper(dir.path())("subsections")] {
        assert!(
            text.contains("396") && text.contains("is unknown"),
            "{text}"
        );
    }
}

#[test]
fn a_sweep_of_unknown_outages_keeps_its_column_its_effect_and_its_figure() {
    let dir = with_fault(
        "kill",
        "follower",
        &[
            run(3, 10, 396),
            run(3, 40, 410),
            run(5, 10, 380),
            run(5, 40, 420),
        ],
    );
    for nth in 0..4 {
        set_run_column(dir.path(), &format!("variant-{nth}-t1"), "arrival", "open");
    }
    let report = json(dir.path());
    let [result, effect] = ["results", "effects"].map(|name| &report["tables"][name]["rows"][0]);
    assert_eq!(result.get("failover_ms"), Some(&Value::Null));
    assert_eq!(effect["metric"], "write outage");
    assert_eq!(effect["ratio"], "⚠ –");
    assert!(!report.to_string().contains("writes continued without"));
    report::write_all(&[dir.path().to_owned()], dir.path()).unwrap();
    assert!(dir.path().join("plots/failover-replicas.svg").exists());
}
