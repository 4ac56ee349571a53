//! How long the load generator takes to draw operations, to record their outcomes, and to read and
//! replay a recording.
//!
//! `cargo bench --bench generator`

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use telegraft_formats::suite::{Overrides, load_workload};
use telegraft_formats::workload::Kind;
use telegraft_formats::workload::trace::{Recording, Trace};
use telegraft_generator::driver::Tries;
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::client::Ending;
use telegraft_generator::engine::recorder::{Recorder, Times, Window};
use telegraft_generator::plan::{Scenario, StepSource, Timeline};
use tokio::time::Instant;

/// An open workload with sends, reads and inboxes.
const WORKLOAD: &str = "chat";
/// The operations that are drawn or replayed at a time.
const OPERATIONS: usize = 10_000;
const RUN_DURATION: Duration = Duration::from_secs(3600);

/// Returns the operations of the workload.
fn workload_timeline() -> Timeline {
    let workload = load_workload(WORKLOAD, &Overrides::default()).unwrap();
    let scenario = Scenario::new(workload, 1, None).unwrap();
    scenario.timeline(1, Duration::ZERO, RUN_DURATION).unwrap()
}

/// Writes a recording of the workload's first operations.
fn write_recording(path: &Path) {
    let (recording, mut writers) = Recording::begin(path, 1).unwrap();
    for step in workload_timeline().take(OPERATIONS) {
        writers[0].push(&step);
    }
    drop(writers);
    let user = |user| format!("user-{user}").into();
    let room = |room| format!("room-{room}").into();
    recording.finish(&user, &room).unwrap();
}

fn generator(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("generator");
    group.throughput(Throughput::Elements(OPERATIONS as u64));

    let timeline = workload_timeline();
    group.bench_function("draw", |bencher| {
        bencher.iter(|| timeline.clone().take(OPERATIONS).last().unwrap());
    });

    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("chat.csv");
    write_recording(&path);
    group.bench_function("read-recording", |bencher| {
        bencher.iter(|| Trace::read(&path).unwrap());
    });
    let trace = Arc::new(Trace::read(&path).unwrap());
    let end_ns = u64::try_from(RUN_DURATION.as_nanos()).unwrap();
    group.bench_function("replay", |bencher| {
        bencher.iter(|| {
            let trace = Arc::clone(&trace);
            let timeline = Timeline::new(StepSource::Recorded { trace, speed: 1.0 }, end_ns);
            assert_eq!(timeline.count(), OPERATIONS);
        });
    });

    group.throughput(Throughput::Elements(1));
    let from = Instant::now();
    let to = from + RUN_DURATION;
    let mut recorder = Recorder::new(Window { from, to }, Stop::default(), None);
    let tries = Tries {
        attempts: 1,
        troubles: Vec::new(),
    };
    let mut micros = 0;
    group.bench_function("measure", |bencher| {
        bencher.iter(|| {
            // Latencies from 0 to 16 ms.
            micros = (micros + 101) % 16_384;
            let times = Times {
                due: from,
                taken: from,
                done: from + Duration::from_micros(micros),
            };
            recorder.record(Kind::Send, times, Ending::Ok, &tries);
        });
    });
    group.finish();
}

criterion_group!(benches, generator);
criterion_main!(benches);
