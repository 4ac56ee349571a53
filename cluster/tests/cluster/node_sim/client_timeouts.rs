//! Admission control for HTTP clients that time out: a grid of bottlenecks, loads and clients.
//!
//! Each cell also has a client that half-closes, and ends with an audit. The usual tests run a
//! sample of the cells. After a change of the admission rule, run `manual_whole_grid`.

mod rig;

use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinSet;

use super::distance::MS;
use super::{DEADLINE, simulate};
use rig::{Bottleneck, CAPACITY, Client, PATIENT, Rig, SECOND, Sent, Target};

/// The distance between the sample's cells. It is a prime, so all values of each dimension occur.
const SAMPLE_STEP: usize = 13;
/// A closed loop of this size has a latency of just under 3.8 s.
const CLOSED_LOOP_CLIENTS: u32 = CAPACITY * 37 / 10;

/// A load. `impatient` is the share of the sends that come from the cell's client.
#[derive(Clone, Copy, Debug)]
enum Load {
    /// 0.7 of the capacity, and ten times as much for a second.
    Burst { impatient: f64 },
    /// Twice the capacity.
    Overload { impatient: f64 },
    /// A patient closed loop, beside groups of impatient clients.
    ClosedLoopWithMinority { impatient: f64 },
    /// A patient closed loop, beside an overload by impatient clients that ends.
    ClosedLoopAfterMajority,
}

const BURSTS: [Load; 3] = [
    Load::Burst { impatient: 1.0 },
    Load::Burst { impatient: 0.5 },
    Load::Burst { impatient: 0.25 },
];
const OVERLOADS: [Load; 2] = [
    Load::Overload { impatient: 1.0 },
    Load::Overload { impatient: 0.25 },
];
const CLOSED_LOOPS: [Load; 3] = [
    Load::ClosedLoopWithMinority { impatient: 0.4 },
    Load::ClosedLoopWithMinority { impatient: 0.2 },
    Load::ClosedLoopAfterMajority,
];

#[derive(Clone, Copy, Debug)]
struct Cell {
    load: Load,
    bottleneck: Bottleneck,
    target: Target,
    client: Client,
}

fn clients() -> Vec<Client> {
    let mut clients = Vec::new();
    for tries in [3, 1] {
        for declares in [false, true] {
            for timeout in [2000 * MS, 800 * MS, 3500 * MS, 10 * SECOND] {
                clients.push(Client {
                    timeout,
                    declares,
                    tries,
                    ..PATIENT
                });
            }
        }
    }
    clients
}

fn grid(loads: &[Load]) -> Vec<Cell> {
    let mut cells = Vec::new();
    for client in clients() {
        for bottleneck in [Bottleneck::Link, Bottleneck::Disk] {
            for target in [Target::Leader, Target::Follower] {
                cells.extend(loads.iter().map(|&load| Cell {
                    load,
                    bottleneck,
                    target,
                    client,
                }));
            }
        }
    }
    cells
}

/// Runs every `step`th cell, and prints a line for each.
fn check_grid(loads: &[Load], step: usize) {
    let mut failures = 0;
    for cell in grid(loads).into_iter().step_by(step) {
        print!("{cell:?}: ");
        let has_passed = simulate(passes(cell));
        println!("{}", if has_passed { "" } else { " FAILED" });
        failures += usize::from(!has_passed);
    }
    assert_eq!(failures, 0, "cells have failed");
}

async fn passes(cell: Cell) -> bool {
    let (_cluster, rig) = Rig::start(cell.bottleneck, cell.target).await;
    // The server cannot tell such a late half-close from a departure.
    let half_closing = Client {
        half_closes_after: Some(500 * MS),
        ..PATIENT
    };
    let probes = start_sends(&rig, (1..8).map(|nth| 3 * nth * SECOND), half_closing);
    let has_passed = match cell.load {
        Load::Burst { impatient } => recovers(&rig, cell.client, impatient).await,
        Load::Overload { impatient } => keeps_goodput(&rig, cell.client, impatient).await,
        Load::ClosedLoopWithMinority { impatient } => {
            tolerates_minority(&rig, cell.client, impatient).await
        }
        Load::ClosedLoopAfterMajority => stops_shedding(&rig, cell.client).await,
    };
    probes.join_all().await;
    rig.audit().await;
    has_passed
}

fn start_sends(
    rig: &Arc<Rig>,
    times: impl IntoIterator<Item = Duration>,
    client: Client,
) -> JoinSet<Sent> {
    times
        .into_iter()
        .map(|time| Arc::clone(rig).send_at(time, client))
        .collect()
}

/// Returns the times of an open loop. Each stage has a share of the capacity, and its last second.
fn schedule(stages: &[(f64, u32)]) -> Vec<Duration> {
    let mut times = Vec::new();
    let mut time = Duration::ZERO;
    for &(load, end) in stages {
        while time < end * SECOND {
            times.push(time);
            time += (SECOND / CAPACITY).div_f64(load);
        }
    }
    times
}

/// Runs an open loop. Returns the sends of `client`, and those of the patient rest.
async fn open_loop(
    rig: &Arc<Rig>,
    stages: &[(f64, u32)],
    client: Client,
    share: f64,
) -> [Vec<Sent>; 2] {
    let mut rng = StdRng::seed_from_u64(1);
    let (own, rest): (Vec<_>, Vec<_>) = schedule(stages)
        .into_iter()
        .partition(|_| rng.random_bool(share));
    let own = start_sends(rig, own, client);
    let rest = start_sends(
        rig,
        rest,
        Client {
            tries: client.tries,
            ..PATIENT
        },
    );
    [own.join_all().await, rest.join_all().await]
}

/// Runs a closed loop, and returns the time of its last failure.
async fn closed_loop(
    rig: &Arc<Rig>,
    count: u32,
    client: Client,
    end: Duration,
) -> Option<Duration> {
    let clients: JoinSet<_> = (0..count)
        .map(|_| Arc::clone(rig).send_until(end, client))
        .collect();
    clients.join_all().await.into_iter().flatten().max()
}

fn success_rate(sends: &[Sent], from: Duration) -> f64 {
    let later = sends.iter().filter(|send| send.began >= from);
    later.clone().filter(|send| send.succeeded).count() as f64 / later.count() as f64
}

async fn recovers(rig: &Arc<Rig>, client: Client, share: f64) -> bool {
    let sends = open_loop(rig, &[(0.7, 1), (7.0, 2), (0.7, 40)], client, share).await;
    let rate = success_rate(&sends.concat(), 32 * SECOND);
    print!("{rate:.2} succeed from 30 s after the burst");
    rate >= 0.9
}

async fn keeps_goodput(rig: &Arc<Rig>, client: Client, share: f64) -> bool {
    let [own, rest] = open_loop(rig, &[(2.0, 30)], client, share).await;
    let all = [own.as_slice(), &rest].concat();
    let measured = 10 * SECOND..30 * SECOND;
    let done = all
        .iter()
        .filter(|send| send.succeeded && measured.contains(&send.ended));
    let goodput = done.count() as f64 / f64::from(20 * CAPACITY);
    let fairness = success_rate(&own, measured.start) / success_rate(&all, measured.start);
    print!("goodput {goodput:.2}, relative success rate {fairness:.2}");
    if client.timeout > DEADLINE / 2 {
        // The queue of an overload is short enough for this client.
        goodput >= 0.9 && fairness >= 0.5
    } else {
        // The leader learns of an undeclared timeout only by wasting commits.
        goodput >= if client.declares { 0.9 } else { 0.7 }
    }
}

async fn tolerates_minority(rig: &Arc<Rig>, client: Client, share: f64) -> bool {
    // The writes of a group lie side by side in the queue, so there they look like a majority.
    let group = (share * f64::from(CLOSED_LOOP_CLIENTS)) as u32;
    let sends = group / client.tries;
    let times = (0..5 * sends).map(|nth| (1 + nth / sends * 4) * SECOND);
    let impatient = start_sends(rig, times, client);
    let last_failure = closed_loop(rig, CLOSED_LOOP_CLIENTS - group, PATIENT, 22 * SECOND).await;
    impatient.join_all().await;
    print!("last failure: {last_failure:?}");
    last_failure.is_none()
}

async fn stops_shedding(rig: &Arc<Rig>, client: Client) -> bool {
    let end = 40 * SECOND;
    let impatient = start_sends(rig, schedule(&[(2.0, 10)]), client);
    let last_failure = closed_loop(rig, CLOSED_LOOP_CLIENTS, PATIENT, end).await;
    let impatient = impatient.join_all().await;
    let gone = impatient.iter().map(|send| send.ended).max().unwrap();
    print!("gone at {gone:?}, last failure: {last_failure:?}");
    let calm_from = gone + 10 * SECOND;
    calm_from < end && last_failure.is_none_or(|time| time < calm_from)
}

#[test]
fn the_cluster_recovers_from_a_burst() {
    check_grid(&BURSTS, SAMPLE_STEP);
}

#[test]
fn a_lasting_overload_keeps_most_of_the_goodput() {
    check_grid(&OVERLOADS, SAMPLE_STEP);
}

#[test]
fn a_patient_closed_loop_is_refused_only_beside_an_impatient_majority() {
    check_grid(&CLOSED_LOOPS, SAMPLE_STEP);
}

#[test]
fn a_closed_loop_that_half_closes_after_each_request_gets_no_refusal() {
    for target in [Target::Leader, Target::Follower] {
        simulate(async {
            let (_cluster, rig) = Rig::start(Bottleneck::Disk, target).await;
            let client = Client {
                half_closes_after: Some(MS),
                ..PATIENT
            };
            let last_failure = closed_loop(&rig, CLOSED_LOOP_CLIENTS, client, 15 * SECOND).await;
            assert_eq!(last_failure, None, "{target:?}");
        });
    }
}

#[test]
fn a_late_half_close_costs_neither_its_own_write_nor_the_next_one() {
    for target in [Target::Leader, Target::Follower] {
        simulate(async {
            let (_cluster, rig) = Rig::start(Bottleneck::Disk, target).await;
            // Each write takes 800 ms, and all fit into the log.
            let client = Client {
                half_closes_after: Some(200 * MS),
                ..PATIENT
            };
            let last_failure = closed_loop(&rig, 20, client, 3 * SECOND).await;
            assert_eq!(last_failure, None, "{target:?}");
        });
    }
}

#[test]
fn a_minority_that_abandons_even_a_short_queue_does_not_prolong_the_shedding() {
    simulate(async {
        let (_cluster, rig) = Rig::start(Bottleneck::Disk, Target::Leader).await;
        let client = Client {
            timeout: 200 * MS,
            ..PATIENT
        };
        let _impatient = start_sends(&rig, schedule(&[(2.0, 8), (0.4, 30)]), client);
        let last_failure = closed_loop(&rig, 16, PATIENT, 30 * SECOND).await;
        let last_failure = last_failure.expect("the majority causes refusals");
        assert!(last_failure < 18 * SECOND, "{last_failure:?}");
    });
}

#[test]
#[ignore = "prints all cells, which takes minutes"]
fn manual_whole_grid() {
    check_grid(&[BURSTS.as_slice(), &OVERLOADS, &CLOSED_LOOPS].concat(), 1);
}
