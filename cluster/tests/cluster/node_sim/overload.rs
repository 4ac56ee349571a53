//! Admission control: open loops above the capacity of links or disks, and closed loops that saturate them.

use std::num::NonZeroUsize;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::distance::MS;
use super::*;

/// The answer to a send, and how long it took.
type Timed = (Result<Outcome, Refusal>, Duration);

/// Offers `rate` sends a second, and returns their answers in the order of the sends.
async fn offer(leader: &Node, bytes: usize, rate: u32, seconds: u32) -> Vec<Timed> {
    offer_within(DEADLINE, leader, bytes, rate, seconds).await
}

async fn offer_within(
    deadline: Duration,
    leader: &Node,
    bytes: usize,
    rate: u32,
    seconds: u32,
) -> Vec<Timed> {
    let (begun, mut sends) = (Instant::now(), Vec::new());
    for number in 0..rate * seconds {
        sleep_until(begun + 1000 * MS * number / rate).await;
        let (node, sent) = (leader.clone(), Instant::now());
        sends.push(tokio::spawn(async move {
            let answer = node.write(send(&"x".repeat(bytes)), None, deadline).await;
            (answer, sent.elapsed())
        }));
    }
    let mut answers = Vec::new();
    for send in sends {
        answers.push(send.await.unwrap());
    }
    answers
}

/// Checks an overload of five times the `capacity`, and a usual load after it.
async fn check_overload(leader: &Node, bytes: usize, capacity: u32) {
    let before = leader.applied().0;
    let answers = offer(leader, bytes, 5 * capacity, 20).await;
    let is_refused = |(answer, _): &&Timed| matches!(answer, Err(Refusal::Overloaded(_)));
    let refused = answers.iter().filter(is_refused).count();
    let proposed = leader.status().await.unwrap().last_index - before;
    assert_eq!(proposed as usize, answers.len() - refused);

    let last_quarter = &answers[answers.len() / 4 * 3..];
    // Count the successes by their end, so that the last queue adds nothing.
    let successes = answers
        .iter()
        .zip(0..)
        .filter(|((answer, _), _)| answer.is_ok());
    let ends = successes.map(|((_, took), number)| 1000 * MS * number / (5 * capacity) + *took);
    let done = ends.filter(|end| (15..20).contains(&end.as_secs()));
    let share = done.count() as f64 / f64::from(5 * capacity);
    let slowest = last_quarter.iter().map(|(_, took)| *took).max().unwrap();
    println!("{share:.2} of {capacity} a second, within {slowest:?}");
    assert!(share >= 0.9 && slowest < DEADLINE / 2);

    let usual = offer(leader, bytes, capacity / 2, 3).await;
    assert!(usual.iter().all(|(answer, _)| answer.is_ok()));
}

#[test]
fn full_links_carry_only_writes_that_are_acknowledged() {
    // The thinner link takes 10 s for what an idle leader proposes at once.
    for (bytes_per_ms, round_trip) in [(500, 0), (100, 0), (500, 200), (1000, 300)] {
        simulate(async {
            let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
            cluster.set_round_trip(round_trip * MS);
            let bandwidth = NonZeroUsize::new(bytes_per_ms);
            cluster.network.set_bandwidth(bandwidth);
            check_overload(&cluster.nodes[&leader].0, 10_000, bytes_per_ms as u32 / 10).await;
        });
    }
}

#[test]
fn full_links_serve_clients_with_short_deadlines_too() {
    simulate(async {
        let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
        cluster.network.set_bandwidth(NonZeroUsize::new(1000));
        let answers = offer_within(1000 * MS, &cluster.nodes[&leader].0, 20_000, 100, 10).await;
        let done = answers[600..].iter().filter(|(answer, _)| answer.is_ok());
        // The links carry 200 of these 400 sends.
        let done = done.count();
        assert!(done >= 180, "{done}");
    });
}

#[test]
fn a_disk_that_syncs_each_entry_stores_only_writes_that_are_acknowledged() {
    simulate(async {
        let mut cluster = Cluster::unstarted(1, 1, Mailbox::Lanes, node::Limits::default());
        cluster.slow_disks.insert(1, 20 * MS);
        cluster
            .boot_with(1, true, |settings| settings.bounds.batch = 1)
            .await;
        cluster.create_lobby().await;
        check_overload(&cluster.nodes[&1].0, 100, 50).await;
    });
}

#[test]
fn an_idle_far_cluster_takes_a_burst_in_its_order() {
    simulate(async {
        let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
        cluster.set_round_trip(300 * MS);
        sleep(2000 * MS).await;
        let mut turns = JoinSet::new();
        for turn in 0..25 {
            let node = cluster.nodes[&leader].0.clone();
            // A short send would fit where the long ones before it must wait.
            let sends = [60_000, 60_000, 60_000, 1].map(|bytes| NewSend {
                room_id: 1,
                author: 1,
                body: "x".repeat(bytes).into(),
                key: None,
            });
            turns.spawn(async move {
                sleep(turn * MS).await;
                (turn, node.send_all(&sends, DEADLINE).await)
            });
        }
        let mut turns = turns.join_all().await;
        turns.sort_by_key(|(turn, _)| *turn);
        let answers = turns.into_iter().flat_map(|(_, answers)| answers);
        for (answer, next) in answers.zip(1..) {
            let is_next = matches!(answer, Ok(Outcome::Sent { seq, .. }) if seq == next);
            assert!(is_next, "send {next}: {answer:?}");
        }
    });
}

#[test]
fn a_deposed_leader_refuses_the_writes_that_wait_and_knows_nothing_of_the_others() {
    simulate(async {
        let (cluster, leader, followers) = Cluster::of_three(node::Limits::default()).await;
        for follower in followers {
            cluster.network.cut(leader, follower);
        }
        let leader = &cluster.nodes[&leader].0;
        let before = leader.status().await.unwrap().last_index;
        let write = |_| {
            let node = leader.clone();
            async move { node.write(send(&"x".repeat(60_000)), None, DEADLINE).await }
        };
        let answers = JoinSet::from_iter((0..30).map(write)).join_all().await;
        let count = |refusal: Refusal| {
            let refusal = Err(refusal);
            answers.iter().filter(|it| **it == refusal).count()
        };
        assert_eq!([Refusal::Unknown, Refusal::NoLeader].map(count), [17, 13]);
        assert_eq!(leader.status().await.unwrap().last_index, before + 17);
    });
}

#[test]
fn a_stall_leaves_no_refusals_behind_for_bursts_or_long_messages() {
    for (count, bytes) in [(50, 10_000), (1, 65_000)] {
        simulate(async {
            let (cluster, leader, followers) = Cluster::of_three(node::Limits::default()).await;
            cluster.set_round_trip(300 * MS);
            let leader = &cluster.nodes[&leader].0;
            let set_syncs = |time| {
                for id in followers {
                    cluster.nodes[&id].1.set_write_latency((time, time));
                }
            };
            let bursts = async {
                let mut refused = Vec::new();
                for second in 0..15 {
                    set_syncs(if second == 0 { 3000 * MS } else { MS });
                    let write = |_| {
                        let (node, message) = (leader.clone(), send(&"x".repeat(bytes)));
                        async move { node.write(message, None, DEADLINE).await }
                    };
                    let sends = JoinSet::from_iter((0..count).map(write));
                    refused.push(tokio::spawn(async {
                        sends.join_all().await.iter().any(Result::is_err)
                    }));
                    sleep(1000 * MS).await;
                }
                refused
            };
            let (refused, _) = tokio::join!(bursts, offer(leader, 1000, 60, 15));
            for (second, is_refused) in refused.into_iter().enumerate().skip(7) {
                assert!(
                    !is_refused.await.unwrap(),
                    "{count} sends in second {second}"
                );
            }
        });
    }
}

/// When the attempts of a closed loop ended, counted from its start.
#[derive(Default)]
pub(super) struct Attempts {
    succeeded: Vec<Duration>,
    failed: Vec<Duration>,
}

impl Attempts {
    /// The successes per second between these two seconds.
    fn goodput(&self, from: u32, to: u32) -> f64 {
        let window = 1000 * MS * from..1000 * MS * to;
        let inside = self.succeeded.iter().filter(|at| window.contains(*at));
        inside.count() as f64 / f64::from(to - from)
    }
}

/// Runs a closed loop whose clients retry after 50 ms.
pub(super) async fn closed_loop(
    leader: &Node,
    bytes: usize,
    clients: u32,
    seconds: u32,
) -> Attempts {
    let (begun, mut open, mut attempts) = (Instant::now(), JoinSet::new(), Attempts::default());
    let attempt = |pause| {
        let (node, message) = (leader.clone(), send(&"x".repeat(bytes)));
        async move {
            sleep(pause).await;
            node.write(message, None, DEADLINE).await.is_ok()
        }
    };
    open.extend((0..clients).map(|_| attempt(Duration::ZERO)));
    while begun.elapsed() < 1000 * MS * seconds {
        if open.join_next().await.unwrap().unwrap() {
            attempts.succeeded.push(begun.elapsed());
            open.spawn(attempt(Duration::ZERO));
        } else {
            attempts.failed.push(begun.elapsed());
            open.spawn(attempt(50 * MS));
        }
    }
    attempts
}

#[test]
fn a_closed_loop_that_fits_its_deadline_gets_the_whole_link_and_no_refusal() {
    for (bytes_per_ms, bytes) in [(100, 10_000), (300, 60_000), (1000, 20_000)] {
        for (round_trip, latency_ms) in [
            (0, 1500),
            (0, 3000),
            (0, 4400),
            (100, 4000),
            (300, 2000),
            (300, 3800),
        ] {
            simulate(async {
                let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
                cluster.set_round_trip(round_trip * MS);
                cluster
                    .network
                    .set_bandwidth(NonZeroUsize::new(bytes_per_ms));
                // A short write lets the leader's windows learn the new round trip.
                cluster.write(send("first"), None).await;
                let clients = (latency_ms * bytes_per_ms / bytes) as u32;
                let attempts = closed_loop(&cluster.nodes[&leader].0, bytes, clients, 15).await;
                let share = attempts.goodput(3, 15) * bytes as f64 / (1000 * bytes_per_ms) as f64;
                println!(
                    "{bytes_per_ms} kB/s, RTT {round_trip} ms, latency {latency_ms} ms: {share:.2}"
                );
                assert_eq!(attempts.failed.first(), None);
                assert!(share >= 0.9);
            });
        }
    }
}

#[test]
fn a_closed_loop_that_fits_its_deadline_gets_every_fsync_and_no_refusal() {
    for (fsync_ms, clients) in [(10, 400), (20, 100), (50, 64), (50, 85), (200, 21)] {
        simulate(async {
            let mut cluster = Cluster::unstarted(1, 1, Mailbox::Lanes, node::Limits::default());
            cluster.slow_disks.insert(1, fsync_ms * MS);
            cluster
                .boot_with(1, true, |settings| settings.bounds.batch = 1)
                .await;
            cluster.create_lobby().await;
            let attempts = closed_loop(&cluster.nodes[&1].0, 100, clients, 20).await;
            let share = attempts.goodput(0, 20) * f64::from(fsync_ms) / 1000.0;
            println!("fsync {fsync_ms} ms, {clients} clients: {share:.2}");
            assert_eq!(attempts.failed.first(), None);
            // A share above 1 means that writes have shared an fsync.
            assert!((0.9..=1.0).contains(&share));
        });
    }
}

#[test]
fn a_client_with_a_short_deadline_causes_no_refusals_for_others() {
    for deadline_ms in [1, 300, 3000] {
        simulate(async {
            let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
            cluster.network.set_bandwidth(NonZeroUsize::new(500));
            let leader = &cluster.nodes[&leader].0;
            let impatient = async {
                sleep(1000 * MS).await;
                offer_within(deadline_ms * MS, leader, 10_000, 50, 10).await
            };
            let (attempts, impatient) =
                tokio::join!(closed_loop(leader, 10_000, 200, 15), impatient);
            assert!(impatient.iter().all(|(answer, _)| answer.is_err()));
            assert_eq!(attempts.failed.first(), None, "deadline {deadline_ms} ms");
        });
    }
}

#[test]
fn a_closed_loop_returns_to_no_refusals_after_a_stall_or_a_burst() {
    for clients in [150, 215] {
        for (stall_ms, burst) in [(3000, 0), (6000, 0), (1, 500)] {
            simulate(async {
                let (cluster, leader, followers) = Cluster::of_three(node::Limits::default()).await;
                cluster.network.set_bandwidth(NonZeroUsize::new(500));
                let leader = &cluster.nodes[&leader].0;
                let disturb = async {
                    sleep(6000 * MS).await;
                    for time in [stall_ms * MS, MS] {
                        for id in followers {
                            cluster.nodes[&id].1.set_write_latency((time, time));
                        }
                        sleep(200 * MS).await;
                    }
                    offer(leader, 10_000, burst, 1).await
                };
                let (attempts, _) = tokio::join!(closed_loop(leader, 10_000, clients, 32), disturb);
                let last = *attempts
                    .failed
                    .last()
                    .expect("the disturbance causes refusals");
                println!(
                    "{clients} clients, stall {stall_ms} ms, burst {burst}: last refusal at {last:?}"
                );
                assert!(last < (6000 + stall_ms) * MS + 2 * DEADLINE);
                assert!(attempts.goodput(22, 32) >= 45.0);
            });
        }
    }
}

#[test]
fn a_saturated_leader_adapts_to_a_longer_round_trip() {
    simulate(async {
        let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
        cluster.network.set_bandwidth(NonZeroUsize::new(1000));
        let move_apart = async {
            sleep(4000 * MS).await;
            cluster.set_round_trip(300 * MS);
        };
        let load = closed_loop(&cluster.nodes[&leader].0, 20_000, 100, 30);
        let goodput = tokio::join!(load, move_apart).0.goodput(20, 30);
        assert!(goodput >= 45.0, "{goodput} of 50");
    });
}
