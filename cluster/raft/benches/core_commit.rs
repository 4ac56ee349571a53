//! How fast the Raft cores of a cluster commit commands of 128 bytes, without network and disk.
//!
//! `cargo bench --bench core_commit`

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

mod cores;

use bytes::Bytes;
use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};

use cores::Cores;

fn core_commit(criterion: &mut Criterion) {
    let command = Bytes::from(vec![b'c'; 128]);
    for replicas in [1, 3, 5, 7] {
        let mut group = criterion.benchmark_group(format!("core_commit/{replicas}-replicas"));
        for in_flight in [1, 64, 1024] {
            group.throughput(Throughput::Elements(in_flight as u64));
            let mut cores = Cores::new(replicas);
            group.bench_function(BenchmarkId::new("in-flight", in_flight), |bencher| {
                bencher.iter(|| cores.commit(in_flight, &command));
            });
        }
        group.finish();
    }
}

criterion_group!(benches, core_commit);
criterion_main!(benches);
