//! Compares merged rows with the row that a single generator would have written.

use hdrhistogram::Histogram;
use telegraft_formats::results::{
    LogStorage, Operation, ReadConsistency, ReplicaMailbox, SCHEMA_VERSION, SteadyResult,
    latency_histogram,
};
use telegraft_formats::systems::System;
use telegraft_formats::workload::{Kind, Targets};

use super::*;

const DURATION_S: f64 = 10.0;

/// Latencies over four orders of magnitude.
fn known_latencies() -> Vec<u64> {
    (0..50_021_u64)
        .map(|n| 37 + n * n * 7_919 % 90_000_049 / (1 + n % 211))
        .collect()
}

fn histogram(latencies: &[u64]) -> Histogram<u64> {
    let mut histogram = latency_histogram();
    for us in latencies {
        histogram.record(*us).expect("it is below an hour");
    }
    histogram
}

/// A run that only sends messages. Its service times are half of `latencies`, and `failed` more
/// operations failed.
pub(crate) fn run(shard: &str, latencies: &[u64], failed: u64) -> Run {
    let response = histogram(latencies);
    let halves: Vec<u64> = latencies.iter().map(|us| us / 2).collect();
    let service = histogram(&halves);
    let row = RunRow {
        run_id: "telegraft-3-send-t1".to_owned(),
        config_hash: "00ff".to_owned(),
        suite: "default".to_owned(),
        workload: "send".to_owned(),
        system: System::default().into(),
        replicas: 3,
        durability: LogStorage::Fsync.into(),
        consistency: ReadConsistency::Linearizable.into(),
        mailbox: ReplicaMailbox::Lanes.into(),
        targets: Targets::Leader.into(),
        arrival: ArrivalModel::Open.into(),
        clients: 64,
        connections: 64,
        message_bytes: 128,
        target_rate_per_s: Some(5_000.0),
        trial: 1,
        seed: 42,
        started_at: "2026-03-01T12:30:05Z".to_owned(),
        warmup_s: 1.0,
        response_mean_us: Some(Latencies::of(&response).mean_us()),
        generator_cpu_cores: 0.25,
        cluster_cpu_cores: 1.5,
        schedule_lag_p99_us: Some(200),
        audit: AuditResult::Ok.into(),
        verdict: RunVerdict::Valid.into(),
        shard: shard.into(),
        queue_p99_us: Some(30),
        generator_delay_p99_us: Some(40),
        steady: SteadyResult::Steady.into(),
        slo: SloResult::Met.into(),
        audited_replicas: Some(3),
        schema_version: SCHEMA_VERSION,
        duration_s: DURATION_S,
        op: Operation::Kind(Kind::Send).into(),
        attempts: response.len() + failed,
        ok: response.len(),
        ok_per_s: response.len() as f64 / DURATION_S,
        failed,
        ..RunRow::default()
    }
    .with_percentiles(&response, &service);
    let tagged = [("send", response), ("send-service", service)];
    Run {
        latencies: tagged
            .map(|(tag, histogram)| (tag.to_owned(), Latencies::of(&histogram)))
            .into(),
        ..Run::new(vec![row.into()])
    }
}

/// Four shards, each with every fourth latency of `known_latencies` and `failed` failed operations.
fn four_shards(failed: u64) -> Vec<Run> {
    let known_latencies = known_latencies();
    (0..4)
        .map(|shard_index| {
            let latencies: Vec<u64> = known_latencies
                .iter()
                .skip(shard_index)
                .step_by(4)
                .copied()
                .collect();
            run(&format!("{}/4", shard_index + 1), &latencies, failed)
        })
        .collect()
}

/// Merges runs that began at the same time.
fn merge_simultaneous(runs: &[Run], shards: Shards) -> Run {
    let (window_s, skew) = measurement_window(runs);
    assert_eq!(skew, None);
    add_shards(runs, shards, window_s)
}

fn shards() -> Shards {
    Shards {
        expected_count: 4,
        found: Vec::new(),
        problems: Vec::new(),
        start_skew: None,
        uneven_s: None,
    }
}

#[test]
fn a_merged_row_equals_the_row_of_a_single_generator() {
    for failed in [0, 2, 20, 200, 3_000] {
        let whole = run("1/4", &known_latencies(), 4 * failed);
        let merged = merge_simultaneous(&four_shards(failed), shards());
        assert_eq!(merged.latencies, whole.latencies, "bucket by bucket");
        let mut expected = whole.rows[0].clone();
        expected.generator_cpu_cores = 1.0;
        assert_eq!(merged.rows, [expected], "{failed} failed in each");
    }
}

/// The mean of the shards' percentiles would be another number.
#[test]
fn shards_of_different_size_and_speed_have_the_right_percentiles() {
    let mut known_latencies = known_latencies();
    known_latencies.sort_unstable();
    // One shard has the fastest nine tenths, and three others have the rest.
    let (fast, slow) = known_latencies.split_at(known_latencies.len() * 9 / 10);
    let third = slow.len() / 3;
    let latencies_by_shard = [
        fast,
        &slow[..third],
        &slow[third..2 * third],
        &slow[2 * third..],
    ];
    let runs: Vec<Run> = (1..)
        .zip(latencies_by_shard)
        .map(|(number, latencies)| run(&format!("{number}/4"), latencies, 0))
        .collect();
    let merged = merge_simultaneous(&runs, shards());
    let whole = run("1/4", &known_latencies, 0);
    let columns = |run: &Run| {
        let row = &run.rows[0];
        (
            [
                row.response_p50_us,
                row.response_p90_us,
                row.response_p95_us,
            ],
            [
                row.response_p99_us,
                row.response_p999_us,
                row.response_max_us,
            ],
            [row.service_p50_us, row.service_p99_us, row.service_p999_us],
            row.response_mean_us,
        )
    };
    assert_eq!(columns(&merged), columns(&whole));
}

#[test]
fn a_merged_row_has_the_worst_value_of_each_column() {
    let mut runs = four_shards(0);
    runs[1].rows[0].schedule_lag_p99_us = Some(900);
    runs[2].rows[0].queue_p99_us = None;
    runs[2].rows[0].cluster_cpu_cores = 1.75;
    runs[3].rows[0].slo = "missed: send response_p99 31.2 ms > 20 ms (1.56 x)".into();
    runs[3].rows[0].steady = "the queue grows".into();
    runs[1].rows[0].failover_ms = Some(700.0);
    runs[2].rows[0].failover_ms = Some(640.0);
    for (at, verdict) in [
        "invalid:not-steady",
        "invalid:generator-saturated",
        "invalid:not-steady",
    ]
    .into_iter()
    .enumerate()
    {
        runs[at].rows[0].verdict = verdict.into();
    }
    let merged = merge_simultaneous(&runs, shards());
    let row = &merged.rows[0];
    assert_eq!(row.schedule_lag_p99_us, Some(900));
    assert_eq!(row.queue_p99_us, Some(30));
    assert!((row.cluster_cpu_cores - 1.75).abs() < 1e-9);
    assert_eq!(
        row.slo.as_str(),
        "missed: shard 4/4: send response_p99 31.2 ms > 20 ms (1.56 x)"
    );
    assert_eq!(row.steady.as_str(), "shard 4/4: the queue grows");
    assert_eq!(row.failover_ms, Some(640.0));
    assert_eq!(row.verdict, RunVerdict::GeneratorSaturated);

    runs[0].rows[0].verdict = "invalid:of-a-later-version".into();
    let merged = merge_simultaneous(&runs, shards());
    let verdict = merged.rows[0].verdict.as_str();
    assert_eq!(verdict, "invalid:of-a-later-version");
}

#[test]
fn unchecked_shards_add_no_text() {
    let mut runs = four_shards(0);
    for run in &mut runs[1..3] {
        run.rows[0].slo = SloResult::NotJudged.into();
        run.rows[0].steady = SteadyResult::NotChecked.into();
    }
    let merged = merge_simultaneous(&runs, shards());
    assert_eq!(merged.rows[0].slo, SloResult::NotJudged);
    assert_eq!(merged.rows[0].steady, SteadyResult::NotChecked);
    runs[1].rows[0].steady = "not judged: it has faults".into();
    let merged = merge_simultaneous(&runs, shards());
    assert_eq!(
        merged.rows[0].steady.as_str(),
        "shard 2/4: not judged: it has faults"
    );
}

#[test]
fn a_merged_run_is_unsteady_only_if_a_shard_drifts() {
    const STEADY: &str = "steady";
    const UNJUDGED: &str = "not judged: the load was too high";
    const DRIFTS: &str = "the queue grows";
    let mut runs = four_shards(0);
    for (texts, is_unsteady) in [
        ([STEADY; 4], false),
        ([UNJUDGED; 4], false),
        ([STEADY, UNJUDGED, STEADY, STEADY], false),
        ([STEADY, UNJUDGED, UNJUDGED, STEADY], false),
        ([DRIFTS; 4], true),
        ([STEADY, DRIFTS, STEADY, STEADY], true),
        ([STEADY, UNJUDGED, DRIFTS, STEADY], true),
        ([STEADY, DRIFTS, UNJUDGED, STEADY], true),
    ] {
        for (run, text) in runs.iter_mut().zip(texts) {
            for row in &mut run.rows {
                row.steady = text.into();
            }
        }
        let merged = merge_simultaneous(&runs, shards());
        assert_eq!(merged.is_unsteady(), is_unsteady, "{texts:?}");
    }
}

#[test]
fn a_row_that_one_shard_lacks_is_missing() {
    let mut runs = four_shards(0);
    let complete = Shards {
        expected_count: 4,
        ..shards()
    };
    let merged = merge_simultaneous(&runs, complete.clone());
    assert!(merged.valid());
    runs[3].missing_ops = vec![ALL.clone()];
    let merged = merge_simultaneous(&runs, complete);
    assert!(!merged.valid());
    assert_eq!(merged.verdict(), "incomplete: its row \"all\" is missing");
}

#[test]
fn shards_are_aligned_by_the_clusters_clock() {
    let window_of = |starts_and_offsets: [(f64, Option<f64>); 2]| {
        measurement_window(&starts_and_offsets.map(|(start_s, offset_s)| {
            let mut run = run("1/2", &[100], 0);
            run.start = Some(std::time::Duration::from_secs_f64(1000.0 + start_s));
            run.rows[0].clock_offset_ms = offset_s.map(|seconds| seconds * 1e3);
            run
        }))
    };
    let skew = |is_certain| {
        Some(StartSkew {
            seconds: 5.0,
            is_certain,
        })
    };
    // The second clock is 5 s behind.
    let together = window_of([(0.0, Some(0.0)), (-5.0, Some(-5.0))]);
    assert_eq!(together, (DURATION_S, None));
    let staggered = window_of([(0.0, Some(0.0)), (0.0, Some(-5.0))]);
    assert_eq!(staggered, (DURATION_S + 5.0, skew(true)));
    let unknown = window_of([(0.0, Some(0.0)), (-5.0, None)]);
    assert_eq!(unknown, (DURATION_S, skew(false)));
}
