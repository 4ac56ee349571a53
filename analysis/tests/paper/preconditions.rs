//! Causes, conclusions and advice appear only where their preconditions hold.

use std::fs;
use std::path::Path;

use telegraft_formats::results::{ArrivalModel, RunRow};
use telegraft_formats::suite::{self, Overrides};
use telegraft_test_support::{ensure_column, set_cells};

use super::{load, paper, paper_of};
use crate::fixtures::{Variant, sweep};

fn set_column(results: &Path, column: &str, value: &str) {
    let path = results.join("runs.csv");
    ensure_column(&path, column);
    set_cells(&path, column, value, |line, _| line > 1);
}

fn markdown(results: &Path) -> String {
    crate::default_draft(&[results.to_owned()])
        .unwrap()
        .report()
        .markdown
        .clone()
}

/// Writes runs of 1 and 3 replicas on a busy machine.
fn busy_machine(column: &str, value: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    sweep(
        dir.path(),
        1,
        &[load(1, 64, 930, 1.0), load(3, 64, 465, 1.0)],
    );
    set_column(dir.path(), "machine_busy", "0.95");
    set_column(dir.path(), column, value);
    dir
}

#[test]
fn the_cost_of_replicas_and_its_cause_each_need_their_precondition() {
    for (column, value, has_cost, blames_cpu) in [
        ("rtt_us", "0", true, true),
        ("sync_time_us", "10000", true, false),
        ("machine_others", "0.8", true, false),
        ("bandwidth_bytes_per_s", "1000000", false, false),
        ("failover_ms", "300", false, false),
    ] {
        let dir = busy_machine(column, value);
        let generated = paper(dir.path());
        let text = generated("conclusions");
        assert_eq!(
            text.contains("Compared with 1 replica"),
            has_cost,
            "{column}: {text}"
        );
        assert_eq!(
            generated("subsections").contains("varies"),
            !has_cost,
            "{column}"
        );
        for text in [text, markdown(dir.path())] {
            assert_eq!(text.contains("competed"), blames_cpu, "{column}: {text}");
        }
    }
}

#[test]
fn a_cpu_limit_is_advised_only_where_bench_accepts_it() {
    for (column, value, setting) in [
        ("rtt_us", "0", ""),
        ("elections", "2", "elections = 2"),
        (
            "election_timeout",
            "150ms-300ms",
            "election_timeout = '150ms-300ms'",
        ),
    ] {
        let dir = busy_machine(column, value);
        let is_advised = markdown(dir.path()).contains("--cpus 0.1");
        let file = dir.path().join("advised.toml");
        fs::write(
            &file,
            format!("workloads = ['write-heavy']\ncpus = 0.1\n{setting}"),
        )
        .unwrap();
        let mut suite = suite::open(file.to_str().unwrap(), &Overrides::default())
            .unwrap()
            .suite;
        assert_eq!(is_advised, suite.fit_cpus(false, false).is_ok(), "{column}");
    }
}

#[test]
fn several_overloads_get_a_bound_and_a_sweep_of_rates_gets_no_advice() {
    for (rates, is_advised) in [([5_000.0, 5_000.0], true), ([5_000.0, 9_000.0], false)] {
        let variants = rates.map(|rate| -> Variant {
            Box::new(move |row: &mut RunRow| {
                row.arrival = ArrivalModel::Open.into();
                row.target_rate_per_s = Some(rate);
                row.unfinished = 1_023;
                row.verdict = "invalid:errors".into();
            })
        });
        let dir = tempfile::tempdir().unwrap();
        sweep(dir.path(), 1, &variants);
        set_column(dir.path(), "overloaded", "1");
        let text = markdown(dir.path());
        assert!(text.contains("up to 50 % below the offered rate"), "{text}");
        assert_eq!(text.contains("lower --rate"), is_advised, "{text}");
    }
}

#[test]
fn a_lower_bound_above_the_p10_is_unreliable() {
    // The fixture's p10 is about 0.6 times its median.
    for (median_ms, is_unreliable) in [(40.0, true), (90.0, true), (160.0, false)] {
        let with_rtt: Variant = Box::new(move |row| {
            load(3, 1, 930, median_ms)(row);
            row.rtt_us = Some(80_000);
            row.client_rtt_us = Some(0);
        });
        let table = paper_of(1, &[with_rtt])("latency-table");
        assert_eq!(table.contains("unreliable"), is_unreliable, "{table}");
    }
}

#[test]
fn a_delivery_paper_leads_with_delivery_latency() {
    let generated = paper(&crate::committed("delivery"));
    assert!(generated("abstract").contains("delivery latency"));
    assert!(generated("subsections").contains("tab:delivery"));
}

fn other_workload(clients: usize) -> Variant {
    Box::new(move |row| {
        load(3, clients, 465, 1.0)(row);
        row.workload = "other".to_owned();
    })
}

fn users_results(variants: &[Variant]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 1, variants);
    set_column(dir.path(), "suite", "mine");
    dir
}

#[test]
fn the_verdict_and_method_of_a_sweep_of_systems_cover_every_system() {
    let etcd: Variant = Box::new(|row| {
        load(3, 64, 465, 1.0)(row);
        row.system = "etcd".into();
    });
    let dir = users_results(&[load(3, 64, 930, 1.0), etcd]);
    // The header and Telegraft's two rows come first.
    let runs = dir.path().join("runs.csv");
    set_cells(&runs, "audit", "a message is lost", |line, _| line > 3);
    let generated = paper(dir.path());
    for name in ["abstract", "consistency-answer", "conclusions"] {
        let text = generated(name);
        assert!(!text.contains("Consistent:"), "{text}");
        assert!(text.contains("1 of 2 audits failed"), "{text}");
    }
    for name in ["abstract", "conclusions"] {
        assert!(generated(name).contains("one of the systems violates"));
    }
    let method = generated("method");
    assert!(method.contains("2 configurations"), "{method}");
}

#[test]
fn a_sweep_with_a_missing_configuration_stays_a_sweep() {
    let dir = users_results(&[
        load(1, 64, 930, 1.0),
        load(3, 64, 465, 1.0),
        other_workload(64),
    ]);
    let generated = paper(dir.path());
    assert!(generated("subsections").contains("tab:results"));
    assert!(generated("actors-answer").contains("No experiment of this report"));
}

#[test]
fn a_workload_in_a_second_directory_is_another_experiment() {
    let first = users_results(&[load(3, 64, 930, 1.0)]);
    let second = users_results(&[other_workload(64)]);
    let files = super::subject::paper(&[first.path().to_owned(), second.path().to_owned()]);
    assert_eq!(super::experiments::names(&files).len(), 2);
}

#[test]
fn a_users_suite_with_a_second_experiment_is_no_sweep_of_replicas() {
    // The clients vary in less than a third of the configurations, so they are not swept.
    let mut variants = vec![load(1, 64, 930, 1.0), load(3, 64, 465, 1.0)];
    for name in ["third", "fourth", "fifth"] {
        variants.push(Box::new(move |row| row.workload = name.to_owned()));
    }
    variants.extend([8, 64].map(other_workload));
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 1, &variants);
    set_column(dir.path(), "suite", "my-exam");
    assert!(paper(dir.path())("conclusions").contains("Compared with 1 replica"));
}

#[test]
fn a_sweep_covers_only_the_questions_that_its_valid_runs_measure() {
    let dir = busy_machine("suite", "mine");
    let generated = paper(dir.path());
    for name in ["actors-answer", "consistency-answer"] {
        assert!(!generated(name).contains("not answer"), "{name}");
    }
    let out = tempfile::tempdir().unwrap();
    let unanswered = || {
        crate::write_default_paper(&[dir.path().to_owned()], out.path())
            .unwrap()
            .unanswered
    };
    assert_eq!(unanswered(), ["actors", "consistency"]);
    set_column(dir.path(), "verdict", "invalid:generator-saturated");
    assert_eq!(
        unanswered(),
        ["actors", "consistency", "speed", "latency", "replicas"]
    );
}
