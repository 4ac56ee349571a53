//! Writing and reading result directories. This file has the rows that the tests share.

mod damage;
mod environment;
mod histograms;
mod rows;
mod versions;

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hdrhistogram::Histogram;
use telegraft_formats::results::{
    ArrivalModel, AuditResult, BuildInfo, ClusterRow, DelayBy, Environment, EventRow, IntervalRow,
    LatencyUs, LogStorage, MAX_LATENCY_US, ReadConsistency, ReplicaMailbox, ResultDir,
    ResultsError, Row, RunLine, RunRow, RunVerdict, SCHEMA_VERSION, Shard, SloResult, StageRow,
    SteadyResult, Tenths, add, latency_histogram,
};
use telegraft_formats::systems::System;
use telegraft_formats::workload::Targets;

/// 2026-03-01T12:30:05Z.
fn started_at() -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(1_772_368_205)
}

fn run_row(run_id: &str, op: &str) -> RunRow {
    RunRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        config_hash: "00ff".to_owned(),
        suite: "default".to_owned(),
        workload: "write-heavy".to_owned(),
        system: System::Telegraft.into(),
        replicas: 3,
        durability: LogStorage::Fsync.into(),
        consistency: ReadConsistency::Linearizable.into(),
        mailbox: ReplicaMailbox::Lanes.into(),
        targets: Targets::Leader.into(),
        arrival: ArrivalModel::Closed.into(),
        clients: 64,
        connections: 64,
        message_bytes: 128,
        target_rate_per_s: None,
        trial: 1,
        seed: 42,
        started_at: "2026-03-01T12:30:05Z".to_owned(),
        warmup_s: 1.0,
        duration_s: 10.5,
        op: op.into(),
        attempts: 1012,
        retries: 7,
        ok: 1000,
        failed: 3,
        unknown: 2,
        unfinished: 0,
        ok_per_s: 95.25,
        response_mean_us: Some(812.5),
        response_p50_us: LatencyUs::Known(700),
        response_p90_us: LatencyUs::Known(900),
        response_p95_us: LatencyUs::Known(950),
        response_p99_us: LatencyUs::Known(2000),
        response_p999_us: LatencyUs::BeyondTimeout,
        response_max_us: LatencyUs::BeyondTimeout,
        service_p50_us: LatencyUs::Known(700),
        service_p99_us: LatencyUs::Known(2000),
        service_p999_us: LatencyUs::None,
        generator_cpu_cores: 0.75,
        cluster_cpu_cores: 1.2,
        schedule_lag_p99_us: None,
        audit: "lost: 1 of 1,000 \"sends\"\n(room 7)".into(),
        verdict: RunVerdict::AuditFailed.into(),
        failover_ms: Some(612.0),
        shard: "2/4".into(),
        queue_p99_us: Some(41),
        generator_delay_p99_us: None,
        steady: "not judged: 4 s are too few".into(),
        slo: "missed: send response_p99 31.2 ms > 20 ms (1.56 x)".into(),
        audited_replicas: Some(3),
        generator_busy: Some(0.5),
        machine_busy: Some(0.75),
        machine_stolen: Some(0.125),
        rtt_us: Some(1000),
        jitter_us: Some(100),
        bandwidth_bytes_per_s: None,
        sync_time_us: Some(0),
        client_rtt_us: Some(0),
        flushes_per_write: Some(2.06),
        system_version: Some("3.5.30".to_owned()),
        promises: Some(System::Etcd.promises()),
        delay_by: Some(DelayBy::Proxies.into()),
        election_min_ms: Some(1000),
        election_max_ms: Some(2000),
        attempt_limit_ms: Some(6000),
        transport: Some("websocket".into()),
        tls: Some("on".into()),
        hosts: Some("h1 me@h2".into()),
        busiest_host: Some("h1".into()),
        clock_offset_ms: Some(-5000.012),
    }
}

/// Returns a row that needs no quotes in CSV, and so takes exactly one line.
fn single_line_row() -> RunRow {
    let mut row = run_row("a-1", "send");
    row.audit = AuditResult::Ok.into();
    row
}

fn interval_row(second: u32) -> IntervalRow {
    IntervalRow {
        schema_version: SCHEMA_VERSION,
        run_id: "a-1".to_owned(),
        second,
        op: "send".into(),
        ok: 100,
        failed: 12,
        unknown: 1,
        response_p50_us: Some(700),
        response_p99_us: None,
        response_max_us: Some(1_000_000),
        failures: "503:12 timeout:1".to_owned(),
        unfinished: 2,
        retries: 9,
        service_p50_us: Some(650),
        service_p99_us: None,
        queued: Some(17),
        ok_per_100ms: Some(Tenths([100, 0, 0, 0, 0, 0, 0, 0, 0, 0])),
    }
}

fn cluster_row(second: u32, role: &str) -> ClusterRow {
    let is_reachable = role != "unreachable";
    let value = is_reachable.then_some(u64::from(second));
    ClusterRow {
        schema_version: SCHEMA_VERSION,
        run_id: "a-1".to_owned(),
        second,
        replica: 3,
        role: role.into(),
        term: value,
        commit_index: value,
        applied_index: value,
        last_index: value,
        lag_entries: value,
        cpu_cores: is_reachable.then_some(0.375),
        anon_bytes: value,
        log_bytes_per_s: is_reachable.then_some(1e6),
        fdatasyncs_per_s: None,
        queue_p50_us: value,
        queue_p99_us: None,
        log_write_p50_us: value,
        log_write_p99_us: None,
        commit_p50_us: value,
        commit_p99_us: None,
        apply_p50_us: value,
        apply_p99_us: None,
        mailbox_depth_p99: value,
        batch_mean: is_reachable.then_some(1.5),
        refusals_per_s: None,
        heartbeat_p99_us: value,
        raft_messages_per_s: None,
        elapsed_s: Some(1.0),
        wake_ups_per_s: Some(250.0),
    }
}

fn stage_row(run_id: &str, stage: &str, count: u64) -> StageRow {
    let value = (count > 0).then_some(count);
    StageRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        replica: 2,
        stage: stage.to_owned(),
        count,
        mean_us: (count > 0).then_some(812.125),
        p50_us: value,
        p90_us: value,
        p99_us: value.map(|us| us * 10),
    }
}

fn event_row(run_id: &str, at_s: f64, event: &str, detail: &str) -> EventRow {
    EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        at_s,
        event: event.into(),
        replica: 3,
        detail: detail.to_owned(),
    }
}

fn new_dir(root: &Path) -> ResultDir {
    ResultDir::create(root, "default", started_at()).unwrap()
}

/// Returns the valid rows of `runs.csv` with their line numbers, and the problems of the others.
fn read(dir: &ResultDir) -> (Vec<(u64, RunRow)>, Vec<String>) {
    let read = dir.read_runs().unwrap();
    let problems = read.problems.iter().map(ToString::to_string).collect();
    (read.rows, problems)
}

/// Removes the last `count` columns of a file without quotes.
fn without_last_columns(text: &str, count: usize) -> String {
    text.lines()
        .map(|line| {
            let fields: Vec<&str> = line.split(',').collect();
            fields[..fields.len() - count].join(",") + "\n"
        })
        .collect()
}
