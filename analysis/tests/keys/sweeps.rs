//! The keys of users' own sweeps. A change to these fixtures invalidates their pinned keys.

use telegraft_formats::results::{
    ArrivalModel, ElectionRow, EventRow, ResultDir, RunRow, SCHEMA_VERSION,
};

use crate::fixtures::{Variant, sweep};

/// Checks a sweep of three steps on 3 and 5 replicas. `add_files` gets each run's id.
fn check(name: &str, set_step: fn(&mut RunRow, u64), add_files: fn(&ResultDir, String)) {
    let mut variants: Vec<Variant> = Vec::new();
    for replicas in [3, 5] {
        for step in [1, 2, 4] {
            variants.push(Box::new(move |row| {
                row.suite = "mine".to_owned();
                row.replicas = replicas;
                row.response_mean_us = Some(step as f64 * 11_000.0);
                set_step(row, step);
            }));
        }
    }
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join(name);
    sweep(&path, 3, &variants);
    let results = ResultDir::open(&path).unwrap();
    for variant in 0..variants.len() {
        for trial in 1..=3 {
            add_files(&results, format!("variant-{variant}-t{trial}"));
        }
    }
    let draft = crate::default_draft(std::slice::from_ref(&path)).unwrap();
    draft.write(&path).unwrap();
    super::check(name, &draft, &path);
}

fn set_rtt(row: &mut RunRow, step: u64) {
    row.rtt_us = Some(step * 10_000);
    row.ok = 3_720 / step;
}

fn set_rate(row: &mut RunRow, step: u64) {
    row.arrival = ArrivalModel::Open.into();
    row.target_rate_per_s = Some(step as f64 * 2_750.0);
    row.ok = 930 * step;
}

fn set_outage(row: &mut RunRow, step: u64) {
    set_rtt(row, step);
    row.failover_ms = Some((step * 50 + u64::from(row.trial)) as f64);
}

fn add_kill_event(results: &ResultDir, run_id: String) {
    let event = EventRow {
        schema_version: SCHEMA_VERSION,
        run_id,
        at_s: 0.01,
        event: "kill".into(),
        replica: 1,
        detail: "leader".to_owned(),
    };
    results.append_events(&[event]).unwrap();
}

fn add_elections(results: &ResultDir, run_id: String) {
    let elections = [200.0, 300.0].map(|ms| ElectionRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.clone(),
        killed: 1,
        leader: Some(2),
        elected_ms: Some(ms),
        uncertainty_ms: Some(1.0),
        first_write_ms: Some(ms + 10.0),
        terms: 1,
        limit_ms: 5_000.0,
    });
    results.append_if_any(&elections).unwrap();
}

#[test]
fn a_sweep_of_closed_loops_keeps_its_keys() {
    check("sweep-rtt", set_rtt, |_, _| {});
}

#[test]
fn a_sweep_of_rates_keeps_its_keys() {
    check("sweep-rate", set_rate, |_, _| {});
}

#[test]
fn a_sweep_with_faults_keeps_its_keys() {
    check("sweep-faults", set_outage, add_kill_event);
}

#[test]
fn a_sweep_of_elections_keeps_its_keys() {
    check("sweep-elections", set_rtt, add_elections);
}
