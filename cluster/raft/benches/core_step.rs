//! How long single steps of the Raft core take, in a cluster of three.
//!
//! `cargo bench --bench core_step`

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

mod cores;

use bytes::Bytes;
use criterion::{BatchSize, BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use telegraft_raft::{Body, Envelope, Message, ReadContext, ReadMode};

use cores::{Cores, Replica};

/// Entries in the log before each step.
const BEFORE: usize = 64;

fn settled() -> Cores {
    let mut cores = Cores::new(3);
    cores.commit(BEFORE, &Bytes::from_static(b"before"));
    cores
}

/// The leader proposes commands, and makes the write and the messages of them.
fn propose(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("core_step/propose");
    let mut cores = settled();
    let now = cores.now;
    for (entries, bytes) in [
        (1, 0),
        (1, 128),
        (64, 0),
        (64, 128),
        (1, 64 << 10),
        (64, 64 << 10),
    ] {
        let command = Bytes::from(vec![b'c'; bytes]);
        group.throughput(Throughput::Elements(entries));
        let name = BenchmarkId::from_parameter(format!("{entries}-of-{bytes}-bytes"));
        group.bench_function(name, |bencher| {
            bencher.iter_batched(
                || cores.leader().core.fork(1),
                |mut core| {
                    for _ in 0..entries {
                        core.propose(now, command.clone()).unwrap();
                    }
                    (core.take_effects(now), core)
                },
                BatchSize::LargeInput,
            );
        });
    }
    group.finish();
}

/// Lets the leader propose commands. Returns its message to a follower.
fn proposed(cores: &mut Cores, entries: usize) -> Envelope {
    let now = cores.now;
    let follower = cores.follower().core.status().id;
    let leader = cores.leader();
    for _ in 0..entries {
        let command = Bytes::from(vec![b'c'; 128]);
        leader.core.propose(now, command).unwrap();
    }
    let messages = leader.effects(now).messages.into_iter();
    let mut messages = messages.filter(|envelope| envelope.to == follower);
    messages.next().expect("the follower gets the entries")
}

/// Measures how long a copy of a replica takes for one message.
fn step(criterion: &mut Criterion, name: &str, replica: &Replica, from: u64, message: &Message) {
    let now = Cores::new(1).now + std::time::Duration::from_secs(1);
    criterion.bench_function(&format!("core_step/{name}"), |bencher| {
        bencher.iter_batched(
            || (replica.core.fork(1), message.clone()),
            |(mut core, message)| {
                core.step(now, from, message);
                (core.take_effects(now), core)
            },
            BatchSize::LargeInput,
        );
    });
}

fn messages(criterion: &mut Criterion) {
    let mut cores = settled();
    let leader = cores.leader().core.status().id;
    let append = proposed(&mut cores, 64).message;
    step(criterion, "append-64", cores.follower(), leader, &append);

    // A follower that lacks the entry before them refuses them.
    let mut early = append.clone();
    if let Body::AppendEntries { prev_index, .. } = &mut early.body {
        *prev_index += 1000;
    }
    step(criterion, "conflict", cores.follower(), leader, &early);

    let now = cores.now;
    let follower = cores.follower();
    let from = follower.core.status().id;
    follower.core.step(now, leader, append);
    // The entries must be durable before the follower acknowledges them.
    follower.effects(now);
    let answer = follower.effects(now).messages.remove(0).message;
    step(criterion, "acknowledge-64", cores.leader(), from, &answer);
}

/// A linearizable read, with the round of heartbeats that confirms the leader.
fn read(criterion: &mut Criterion) {
    let mut cores = settled();
    let mut context = 0;
    criterion.bench_function("core_step/read-round", |bencher| {
        bencher.iter(|| {
            context += 1;
            let now = cores.now;
            let core = &mut cores.leader().core;
            core.read(now, ReadContext(context), ReadMode::Linearizable);
            cores.settle();
        });
    });
}

fn election(criterion: &mut Criterion) {
    let cores = settled();
    criterion.bench_function("core_step/election", |bencher| {
        bencher.iter_batched(
            || {
                let mut cores = cores.fork();
                // The leader is gone for the others once it has no messages to send.
                cores.now = cores.now + std::time::Duration::from_secs(60);
                cores
            },
            |mut cores| {
                cores.elect();
                cores
            },
            BatchSize::LargeInput,
        );
    });
}

criterion_group!(benches, propose, messages, read, election);
criterion_main!(benches);
