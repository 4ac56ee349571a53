//! How the time of a report grows with its number of configurations.
//!
//! `cargo bench --bench report_size`

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

use criterion::{
    BenchmarkId, Criterion, SamplingMode, Throughput, criterion_group, criterion_main,
};
use telegraft_analysis::report;
use telegraft_formats::results::RunRow;

#[allow(dead_code, unused_imports, reason = "the tests use the other fixtures")]
#[path = "../tests/fixtures/mod.rs"]
mod fixtures;

const CONFIGURATIONS: [usize; 2] = [30, 300];
const TRIALS: u32 = 3;

/// One setting with a value for each configuration.
fn sweep(nth: usize) -> fixtures::Variant {
    Box::new(move |row: &mut RunRow| {
        row.message_bytes = 64 + nth;
        row.ok = 2_000 - nth as u64;
    })
}

/// Many workloads, each on three cluster sizes.
fn workloads(nth: usize) -> fixtures::Variant {
    Box::new(move |row: &mut RunRow| {
        row.workload = format!("load-{}", nth / 3);
        row.replicas = [1, 3, 5][nth % 3];
        row.ok = 2_000 / row.replicas as u64;
    })
}

/// Three settings that change together, so that no two configurations share a curve.
fn diagonal(nth: usize) -> fixtures::Variant {
    Box::new(move |row: &mut RunRow| {
        row.message_bytes = 64 + nth;
        row.rtt_us = Some(1_000 * nth as u64);
        row.sync_time_us = Some(100 * nth as u64);
    })
}

fn measure(criterion: &mut Criterion, name: &str, variant: fn(usize) -> fixtures::Variant) {
    let mut group = criterion.benchmark_group(name);
    group.sample_size(10).sampling_mode(SamplingMode::Flat);
    for count in CONFIGURATIONS {
        let dir = tempfile::tempdir().unwrap();
        let results = dir.path().join("results");
        let variants: Vec<_> = (0..count).map(variant).collect();
        fixtures::steady_sweep(&results, TRIALS, &variants);
        group.throughput(Throughput::Elements(count as u64));
        group.bench_function(BenchmarkId::from_parameter(count), |bencher| {
            bencher.iter(|| report::write(&results).unwrap());
        });
    }
    group.finish();
}

fn reports(criterion: &mut Criterion) {
    measure(criterion, "report_of_sweep", sweep);
    measure(criterion, "report_of_workloads", workloads);
    measure(criterion, "report_of_diagonal", diagonal);
}

criterion_group!(benches, reports);
criterion_main!(benches);
