//! How long it takes to encode and decode what replicas send each other.
//!
//! `cargo bench --bench wire`

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

use std::hint::black_box;

use bytes::{Bytes, BytesMut};
use criterion::{BatchSize, BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use telegraft_cluster::node::wire::Frame;
use telegraft_cluster::raft::{Body, Entry, Message, Payload};

/// Returns an AppendEntries with so many commands of so many bytes each.
fn append(commands: u64, bytes: usize) -> Message {
    let command = Bytes::from(vec![b'c'; bytes]);
    let entry = |index| Entry {
        index,
        term: 1,
        payload: Payload::Command(command.clone()),
    };
    Message {
        term: 1,
        body: Body::AppendEntries {
            prev_index: 0,
            prev_term: 0,
            entries: (1..=commands).map(entry).collect(),
            commit: 0,
            round: 1,
        },
    }
}

fn wire(criterion: &mut Criterion) {
    for (commands, bytes) in [(0, 0), (1, 128), (16, 128), (16, 16 << 10)] {
        let frame = Frame::Raft(append(commands, bytes));
        let mut encoded = Vec::new();
        frame.encode(&mut encoded);
        let name = format!("{commands}-of-{bytes}-bytes");

        let mut group = criterion.benchmark_group("wire/encode");
        group.throughput(Throughput::Bytes(encoded.len() as u64));
        let mut out = Vec::new();
        group.bench_function(BenchmarkId::from_parameter(&name), |bencher| {
            bencher.iter(|| {
                out.clear();
                frame.encode(&mut out);
                black_box(out.len())
            });
        });
        group.finish();

        let mut group = criterion.benchmark_group("wire/decode");
        group.throughput(Throughput::Bytes(encoded.len() as u64));
        group.bench_function(BenchmarkId::from_parameter(&name), |bencher| {
            bencher.iter_batched_ref(
                || BytesMut::from(&encoded[..]),
                |input| Frame::decode(input).unwrap().unwrap(),
                BatchSize::SmallInput,
            );
        });
        group.finish();
    }
}

criterion_group!(benches, wire);
criterion_main!(benches);
