//! Rules of the benchmark that shaped a result are stated, without a warning.

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use telegraft_formats::results::{
    EventRow, LatencyUs, ResultDir, RunRow, SERVICE_SUFFIX, latency_histogram,
};
use tempfile::TempDir;

use super::{draft, printed};
use crate::fixtures::{Variant, sweep};
use crate::set_run_column;

const RUN: &str = "variant-0-t1";

/// Writes a run in which `action` hits the leader.
fn with_fault(action: &str, variant: Variant) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 1, &[variant]);
    let event = EventRow {
        schema_version: 1,
        run_id: RUN.to_owned(),
        at_s: 2.0,
        event: action.into(),
        replica: 1,
        detail: "leader".to_owned(),
    };
    let results = ResultDir::open(dir.path()).unwrap();
    results.append_events(&[event]).unwrap();
    dir
}

/// An open loop with an outage.
#[derive(Clone, Copy, Debug)]
struct OpenLoop {
    rate_per_s: u64,
    service_ms: u64,
    connections_used: usize,
    outage_ms: u64,
}

const FAR_REPLICAS: OpenLoop = OpenLoop {
    rate_per_s: 300,
    service_ms: 100,
    connections_used: 80,
    outage_ms: 1_500,
};

impl OpenLoop {
    fn write(self) -> TempDir {
        let dir = with_fault(
            "kill",
            Box::new(move |row: &mut RunRow| {
                row.arrival = "open".into();
                row.target_rate_per_s = Some(self.rate_per_s as f64);
                row.duration_s = 10.0;
                // The fixture adds 10 % in the first trial, and 7 reads to 93 sends.
                row.ok = self.rate_per_s * 93 / 11;
                row.service_p50_us = LatencyUs::Known(self.service_ms * 1_000);
                row.service_p99_us = row.service_p50_us;
                row.service_p999_us = row.service_p50_us;
                row.failover_ms = Some(self.outage_ms as f64);
            }),
        );
        let used = self.connections_used.to_string();
        set_run_column(dir.path(), RUN, "connections_used", &used);
        dir
    }

    /// Simulates the queue, and returns how long after the outage an operation still waited.
    fn simulated_drain_ms(self) -> f64 {
        let outage_ms = self.outage_ms as f64;
        let mut free_at_ms = vec![0.0; self.connections_used];
        for nth in 0.. {
            let due_ms = nth as f64 * 1e3 / self.rate_per_s as f64;
            let connection = &mut free_at_ms[nth % self.connections_used];
            if due_ms > outage_ms && *connection <= due_ms {
                return due_ms - outage_ms;
            }
            *connection = due_ms.max(*connection).max(outage_ms) + self.service_ms as f64;
        }
        unreachable!("the connections suffice for the rate")
    }
}

#[test]
fn a_slow_drain_gets_a_note_with_its_connections_and_no_warning() {
    let dir = FAR_REPLICAS.write();
    let draft = draft(dir.path());
    let text = printed(&draft);
    assert!(text.contains("backlog"), "{text}");
    let summary = draft.summary();
    let mut notes = summary.notes.iter();
    let note = notes.find(|note| note.contains("backlog")).unwrap();
    assert!(note.contains("through 80 connections"), "{note}");
    assert!(note.contains("--clients"), "{note}");
    let (_, estimate) = note.split_once("an estimated ").unwrap();
    let estimate_ms: f64 = estimate.split(' ').next().unwrap().parse().unwrap();
    // Operations complete in waves, one service time apart.
    let error_ms = (estimate_ms - FAR_REPLICAS.simulated_drain_ms()).abs();
    assert!(error_ms <= 100.0, "{note}: {error_ms}");

    assert!(!summary.warnings.concat().contains("backlog"));
    assert!(draft.report().markdown.contains("through 80 connections"));
}

#[test]
fn a_quick_drain_gets_no_note() {
    let a_connection_for_each = OpenLoop {
        connections_used: 480,
        ..FAR_REPLICAS
    };
    let local_failover = OpenLoop {
        rate_per_s: 2_000,
        service_ms: 2,
        connections_used: 66,
        outage_ms: 900,
    };
    for load in [a_connection_for_each, local_failover] {
        assert!(load.simulated_drain_ms() < load.outage_ms as f64 / 10.0);
        let summary = printed(&draft(load.write().path()));
        assert!(summary.contains("kill leader"), "{load:?}: {summary}");
        assert!(!summary.contains("backlog"), "{load:?}: {summary}");
    }
}

#[test]
fn a_variable_rate_gets_the_note_only_with_a_measured_wait() {
    for (queue_p99_us, has_note) in [("100", false), ("1400000", true)] {
        let dir = FAR_REPLICAS.write();
        set_run_column(dir.path(), RUN, "target_rate_per_s", "");
        set_run_column(dir.path(), RUN, "queue_p99_us", queue_p99_us);
        let summary = printed(&draft(dir.path()));
        assert_eq!(summary.contains("backlog"), has_note, "{summary}");
    }
}

#[test]
fn a_queue_in_the_cluster_is_not_blamed_on_the_connections() {
    // The median is 100 ms, but a fifth of the operations took 1 ms.
    let dir = FAR_REPLICAS.write();
    fs::remove_file(dir.path().join(format!("latency/{RUN}.total.hlog"))).unwrap();
    let results = ResultDir::open(dir.path()).unwrap();
    let mut writer = results.create_total_hlog(RUN, UNIX_EPOCH).unwrap();
    let mut rows = Vec::new();
    results.for_each(|_, row: RunRow| rows.push(row)).unwrap();
    for row in rows {
        let mut times = latency_histogram();
        times.record_n(1_000, row.ok / 5).unwrap();
        times.record_n(100_000, row.ok - row.ok / 5).unwrap();
        for suffix in ["", SERVICE_SUFFIX] {
            let tag = format!("{}{suffix}", row.op);
            let length = Duration::from_secs(10);
            writer.write(&tag, Duration::ZERO, length, &times).unwrap();
        }
    }
    writer.finish().unwrap();
    let summary = printed(&draft(dir.path()));
    assert!(summary.contains("kill leader"), "{summary}");
    assert!(!summary.contains("backlog"), "{summary}");
}

#[test]
fn the_conditions_of_a_run_with_a_partition_name_its_proxies() {
    let names_proxies = |dir: &TempDir| {
        let draft = draft(dir.path());
        let mut lines = draft.report().markdown.lines();
        lines.any(|line| line.starts_with("Conditions:") && line.contains("proxies"))
    };
    let with = |action| with_fault(action, Box::new(|_: &mut RunRow| {}));
    assert!(names_proxies(&with("partition")));
    let dir = with("pause");
    assert!(!names_proxies(&dir));

    // The proxies are there even if the partition never began.
    let path = dir.path().join("suite.toml");
    let fault = "faults = [{ at = '395ms', action = 'partition', to = 'follower' }]";
    fs::write(&path, fs::read_to_string(&path).unwrap() + fault).unwrap();
    assert!(names_proxies(&dir));
}
