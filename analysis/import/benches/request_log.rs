//! Reads a request log with Unix times, and one with quoted cells and ISO times.
//!
//! `cargo bench --bench request_log`

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

use std::fmt::Write as _;
use std::fs;

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use telegraft_import::{Choices, RowKind, RunTable};

const REQUESTS: u64 = 200_000;

fn unix_time(ms: u64) -> String {
    (1_772_366_400_000 + ms).to_string()
}

fn iso_time(ms: u64) -> String {
    let (minute, second) = (ms / 60_000, ms / 1_000 % 60);
    format!("2026-03-01T12:{minute:02}:{second:02}.{:03}Z", ms % 1_000)
}

fn request_log(criterion: &mut Criterion) {
    let mut choices: Choices = "time=start".parse().unwrap();
    choices.each_row = Some(RowKind::Request);
    let mut group = criterion.benchmark_group("request_log");
    group.throughput(Throughput::Elements(REQUESTS));
    for (name, quote, time) in [
        ("plain", "", unix_time as fn(u64) -> String),
        ("quoted", "\"", iso_time),
    ] {
        let mut text = "start,op,latency_ms,status\n".to_owned();
        for nth in 0..REQUESTS {
            // Multiplying by a prime scatters the values.
            let scattered = nth * 7_919 % 50_021;
            let op = ["send", "read", "inbox"][scattered as usize % 3];
            let status = if scattered % 100 == 0 { 503 } else { 200 };
            let (start, ms) = (time(nth), scattered as f64 / 1e3);
            writeln!(
                text,
                "{quote}{start}{quote},{quote}{op}{quote},{ms},{status}"
            )
            .unwrap();
        }
        let directory = tempfile::tempdir().unwrap();
        let paths = [directory.path().join("log.csv")];
        fs::write(&paths[0], text).unwrap();
        group.bench_function(name, |bencher| {
            bencher.iter(|| RunTable::read(&paths, &choices).unwrap());
        });
    }
    group.finish();
}

criterion_group!(benches, request_log);
criterion_main!(benches);
