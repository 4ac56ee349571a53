//! Writes large result directories quickly. Only one run uses the writers of the load generator;
//! the others are copies of its rows and histograms with other names.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use hdrhistogram::Histogram;
use telegraft_formats::results::{
    ArrivalModel, AuditResult, ClusterRow, IntervalRow, LogStorage, ReadConsistency,
    ReplicaMailbox, ResultDir, Row as _, RunRow, RunVerdict, SCHEMA_VERSION, SteadyResult, Tenths,
    latency_histogram,
};
use telegraft_formats::systems::System;
use telegraft_formats::workload::Targets;

const OPERATIONS: [&str; 4] = ["send", "read", "inbox", "join"];

const REPLICAS: u64 = 3;

/// The number of trials per configuration.
const TRIALS: usize = 5;

/// One run in this many loses its leader.
const RUNS_PER_FAULT: usize = 50;

/// The name of the original run. It is as long as those of the copies.
const ORIGINAL_RUN: &str = "telegraft-3-load-00000";

fn id(run: usize) -> String {
    format!("telegraft-3-load-{run:05}")
}

/// Writes a directory with `runs` runs of `seconds` intervals each, with four operations and three
/// replicas.
///
/// # Errors
/// If the directory cannot be written.
pub(crate) fn write(
    path: &Path,
    runs: usize,
    seconds: u32,
) -> Result<(), Box<dyn std::error::Error>> {
    let dir = ResultDir::create_at(path)?;
    dir.write_suite("name = \"large\"\nnonce = \"1f\"\n")?;
    let histograms: Vec<(String, Histogram<u64>)> = (1..)
        .zip(OPERATIONS)
        .flat_map(|(nth, op)| {
            let service = latencies(300.0 * f64::from(nth));
            let response = latencies(400.0 * f64::from(nth));
            [
                (op.to_owned(), response),
                (format!("{op}-service"), service),
            ]
        })
        .collect();

    let began = UNIX_EPOCH + Duration::from_secs(1_772_368_205);
    let length = Duration::from_secs(u64::from(seconds));
    let mut log = dir.create_total_hlog(ORIGINAL_RUN, began)?;
    for (tag, histogram) in &histograms {
        log.write(tag, Duration::ZERO, length, histogram)?;
    }
    log.finish()?;
    let hlog_path = |run: &str| path.join("latency").join(format!("{run}.total.hlog"));
    for run in 1..runs {
        fs::copy(hlog_path(ORIGINAL_RUN), hlog_path(&id(run)))?;
    }

    dir.append_intervals(&intervals(seconds))?;
    copy_rows(path, IntervalRow::FILE, runs)?;
    dir.append_cluster(&cluster(seconds))?;
    copy_rows(path, ClusterRow::FILE, runs)?;

    let rows: Vec<RunRow> = (0..runs)
        .flat_map(|run| {
            // Each operation has a response histogram, followed by a service histogram.
            let response_histograms = histograms.iter().step_by(2);
            response_histograms.map(move |(op, histogram)| row(run, seconds, op, histogram))
        })
        .collect();
    dir.append_run(&rows)?;
    Ok(())
}

/// Replaces the rows of the original run by copies for all runs.
fn copy_rows(path: &Path, file: &str, runs: usize) -> io::Result<()> {
    let text = fs::read_to_string(path.join(file))?;
    let (header, rows) = text.split_once('\n').unwrap_or_default();
    let mut writer = BufWriter::with_capacity(1 << 20, File::create(path.join(file))?);
    writeln!(writer, "{header}")?;
    for run in 0..runs {
        writer.write_all(rows.replace(ORIGINAL_RUN, &id(run)).as_bytes())?;
    }
    writer.flush()
}

/// Returns latencies with an approximately log-normal distribution. They fill thousands of buckets,
/// as in a run of several minutes.
fn latencies(median_us: f64) -> Histogram<u64> {
    let mut histogram = latency_histogram();
    let mut state = 7_u64;
    let mut uniform = || {
        // A linear congruential generator (Knuth, MMIX). Any shuffled numbers would do.
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        f64::from(u32::try_from(state >> 32).unwrap_or(0)) / f64::from(u32::MAX)
    };
    for _ in 0..100_000 {
        // The sum of twelve uniform numbers is almost normal.
        let normal: f64 = (0..12).map(|_| uniform()).sum::<f64>() - 6.0;
        let us = median_us * (0.9 * normal).exp();
        histogram.saturating_record_n(us as u64, 3);
    }
    histogram
}

fn row(run: usize, seconds: u32, op: &str, histogram: &Histogram<u64>) -> RunRow {
    let configuration = run / TRIALS;
    RunRow {
        run_id: id(run),
        config_hash: format!("{configuration:08x}"),
        suite: "large".to_owned(),
        workload: format!("load-{}", configuration % 10),
        system: System::Telegraft.into(),
        replicas: 3,
        durability: LogStorage::Fsync.into(),
        consistency: ReadConsistency::Linearizable.into(),
        mailbox: ReplicaMailbox::Lanes.into(),
        targets: Targets::Leader.into(),
        arrival: ArrivalModel::Closed.into(),
        clients: 64,
        connections: 64,
        message_bytes: 64 + configuration / 10,
        trial: u32::try_from(run % TRIALS).unwrap_or(0) + 1,
        seed: 42,
        started_at: "2026-03-01T12:30:06Z".to_owned(),
        warmup_s: 1.0,
        op: op.into(),
        generator_cpu_cores: 0.42,
        cluster_cpu_cores: 1.37,
        audit: AuditResult::Ok.into(),
        verdict: RunVerdict::Valid.into(),
        failover_ms: run.is_multiple_of(RUNS_PER_FAULT).then_some(812.5),
        generator_delay_p99_us: Some(148),
        steady: SteadyResult::Steady.into(),
        audited_replicas: Some(3),
        schema_version: SCHEMA_VERSION,
        duration_s: f64::from(seconds),
        response_mean_us: Some(histogram.mean()),
        attempts: histogram.len(),
        ok: histogram.len(),
        ok_per_s: histogram.len() as f64 / f64::from(seconds),
        ..RunRow::default()
    }
    .with_percentiles(histogram, histogram)
}

fn intervals(seconds: u32) -> Vec<IntervalRow> {
    let rows_at = |second: u32| {
        OPERATIONS.map(|op| IntervalRow {
            schema_version: SCHEMA_VERSION,
            run_id: ORIGINAL_RUN.to_owned(),
            second,
            op: op.into(),
            ok: 500 + u64::from(second % 7),
            failed: u64::from(second % 5),
            unknown: 0,
            response_p50_us: Some(400 + u64::from(second % 11)),
            response_p99_us: Some(3_400 + u64::from(second % 101)),
            response_max_us: Some(15_000 + u64::from(second)),
            failures: match second % 5 {
                0 => String::new(),
                failed => format!("503:{failed}"),
            },
            unfinished: 0,
            retries: u64::from(second % 3),
            service_p50_us: Some(390),
            service_p99_us: Some(3_300),
            queued: None,
            ok_per_100ms: Some(Tenths([50 + second % 7; 10])),
        })
    };
    (0..seconds).flat_map(rows_at).collect()
}

fn cluster(seconds: u32) -> Vec<ClusterRow> {
    let sample = |second: u32, replica: u64| {
        let is_leader = replica == 1 + u64::from(second / 200) % REPLICAS;
        let index = u64::from(second) * 2_000 + 1_500;
        let leader_only = |us: u64| is_leader.then_some(us + u64::from(second % 13));
        ClusterRow {
            schema_version: SCHEMA_VERSION,
            run_id: ORIGINAL_RUN.to_owned(),
            second,
            replica,
            role: if is_leader { "leader" } else { "follower" }.into(),
            term: Some(1 + u64::from(second / 200)),
            commit_index: Some(index - replica),
            applied_index: Some(index - 2 * replica),
            last_index: Some(index),
            lag_entries: Some(u64::from(second % 17) * (replica - 1)),
            cpu_cores: Some(0.412 + f64::from(second % 10) / 1_000.0),
            anon_bytes: Some(31_457_280 + u64::from(second)),
            log_bytes_per_s: Some(351_232.5 + f64::from(second)),
            fdatasyncs_per_s: Some(612.5),
            queue_p50_us: leader_only(12),
            queue_p99_us: leader_only(97),
            log_write_p50_us: Some(131),
            log_write_p99_us: Some(404),
            commit_p50_us: leader_only(301),
            commit_p99_us: leader_only(902),
            apply_p50_us: leader_only(9),
            apply_p99_us: leader_only(44),
            ..ClusterRow::default()
        }
    };
    let rows_at = |second| (1..=REPLICAS).map(move |replica| sample(second, replica));
    (0..seconds).flat_map(rows_at).collect()
}
