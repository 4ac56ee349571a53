//! How fast clusters of three libraries commit commands of 128 bytes, in one thread, without network and disk.
//!
//! Each library gets an in-memory log that is durable at once, messages of at most 256 KiB, and all commands of a
//! round before it may send the first message.

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

#[path = "../cores/mod.rs"]
mod cores;
mod openraft_cluster;
mod raft_rs_cluster;

use bytes::Bytes;
use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};

fn commit(criterion: &mut Criterion) {
    let command = Bytes::from(vec![b'c'; 128]);
    for replicas in [1, 3, 5, 7] {
        for in_flight in [1, 64, 1024] {
            let mut group = criterion
                .benchmark_group(format!("commit/{replicas}-replicas/{in_flight}-in-flight"));
            group.throughput(Throughput::Elements(in_flight as u64));
            let mut ours = cores::Cores::new(replicas);
            group.bench_function(BenchmarkId::from_parameter("telegraft"), |bencher| {
                bencher.iter(|| ours.commit(in_flight, &command));
            });
            let mut raft_rs = raft_rs_cluster::Cluster::new(replicas);
            group.bench_function(BenchmarkId::from_parameter("raft-rs"), |bencher| {
                bencher.iter(|| raft_rs.commit(in_flight, &command));
            });
            let openraft = openraft_cluster::Cluster::new(replicas);
            group.bench_function(BenchmarkId::from_parameter("openraft"), |bencher| {
                bencher.iter(|| openraft.commit(in_flight, &command));
            });
            group.finish();
        }
    }
}

criterion_group!(benches, commit);
criterion_main!(benches);
