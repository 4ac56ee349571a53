//! Thousands of random schedules of the Raft core, checked by an independent judge.
//!
//! Each schedule comes from one seed. The cluster has one to five cores, mostly three or five. The network loses,
//! duplicates, delays and cuts messages. Disks are slow or full, and forget in a crash what was not durable yet.
//! Processes stop and die, and clients write and read. In half of the schedules, the members change too, and logs lose
//! their beginning, so that some cores go on after a checkpoint. After every step the [`judge`] checks all inputs and outputs
//! of the cores. In the end the faults stop, and the cluster must recover.
//!
//! A failure prints its seed, the few faults that are enough to cause it, and the end of the trace.
//! `TELEGRAFT_SEED=7 cargo test --test raft schedules -- --nocapture` prints the whole trace of
//! that seed, and with `TELEGRAFT_KEEP=0,3` only these of its faults happen. `TELEGRAFT_SCHEDULES=100000` runs that
//! many schedules per test.
//!
//! The schedules must find the known bugs of the core (`proofs/bugs`), each by the rule that is meant for it.

mod disk;
mod judge;
mod plan;
mod tally;
mod world;

use std::collections::BTreeSet;
use std::env;

use judge::Violation;
use plan::Plan;
use tally::Tally;

/// The number of schedules in each test below.
const SCHEDULES: u64 = 500;
/// The most lines of the trace that a failure prints.
const TRACE_LINES: usize = 80;

fn number_from(variable: &str) -> Option<u64> {
    env::var(variable).ok()?.parse().ok()
}

/// Runs every fourth schedule, starting with the given one.
fn run_part(part: u64) {
    if let Some(seed) = number_from("TELEGRAFT_SEED") {
        if part == 0 {
            replay(seed);
        }
        return;
    }
    let count = number_from("TELEGRAFT_SCHEDULES").unwrap_or(SCHEDULES);
    let mut sum = Tally::default();
    for seed in (0..count).map(|number| number * 4 + part) {
        match world::run(&Plan::new(seed, None), None) {
            Ok(tally) => sum.add(&tally),
            Err(violation) => panic!("{}", explain(seed, &violation)),
        }
    }
    println!("{sum}");
    let missing = sum.missing();
    assert!(missing.is_empty(), "too rare: {missing:?}\n{sum}");
}

fn replay(seed: u64) {
    let keep = env::var("TELEGRAFT_KEEP").ok().map(|list| {
        list.split(',')
            .filter_map(|number| number.parse().ok())
            .collect::<BTreeSet<usize>>()
    });
    let mut trace = Vec::new();
    let outcome = world::run(&Plan::new(seed, keep.as_ref()), Some(&mut trace));
    println!("{}", trace.join("\n"));
    if let Err(violation) = outcome {
        panic!("seed {seed}: {violation}");
    }
}

/// Removes every fault that the failure does not need, and describes the rest.
fn explain(seed: u64, violation: &Violation) -> String {
    let mut keep: BTreeSet<usize> = (0..Plan::new(seed, None).faults.len()).collect();
    for fault in keep.clone() {
        keep.remove(&fault);
        if world::run(&Plan::new(seed, Some(&keep)), None).is_ok() {
            keep.insert(fault);
        }
    }
    let plan = Plan::new(seed, Some(&keep));
    let mut trace = Vec::new();
    let with_fewer = world::run(&plan, Some(&mut trace)).err();
    let kept: Vec<String> = keep.iter().map(ToString::to_string).collect();
    let end = &trace[trace.len().saturating_sub(TRACE_LINES)..];
    format!(
        "seed {seed}: {violation}\n\nwith faults {} only: {}\n{plan:#?}\n{}\n\n\
         replay: TELEGRAFT_SEED={seed} [TELEGRAFT_KEEP={}] cargo test -p telegraft-raft \
         --test raft schedules -- --nocapture",
        kept.join(","),
        with_fewer.map_or_default(|violation| violation.to_string()),
        end.join("\n"),
        kept.join(","),
    )
}

#[test]
fn schedules_first_quarter() {
    run_part(0);
}

#[test]
#[ignore = "slow: CI runs it"]
fn schedules_second_quarter() {
    run_part(1);
}

#[test]
#[ignore = "slow: CI runs it"]
fn schedules_third_quarter() {
    run_part(2);
}

#[test]
#[ignore = "slow: CI runs it"]
fn schedules_fourth_quarter() {
    run_part(3);
}
