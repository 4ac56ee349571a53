//! Clients send several times what thin links carry. The cluster must keep its rate, and serve as before once they stop.
//! Then a closed loop saturates the same links, and none of its writes may fail.
//!
//! Source: faults.md, "Overload".

use std::num::NonZeroUsize;
use std::time::Duration;

use telegraft_cluster::http::Refusal;
use telegraft_cluster::raft::{Members, NodeId};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::ask::ask;
use crate::burst::{BURST_CLIENT, DEADLINE, long_send};
use crate::liveness::Writer;
use crate::operation::Reply;
use crate::rule::{Broken, Rule};
use crate::sometimes::Situation;
use crate::world::World;

const RULE: Rule = Rule::OverloadCostsOnlyTheSurplus;

const MESSAGE_BYTES: usize = 30_000;
/// How long the overload lasts. A queue without a limit outgrows the deadline well before its end.
const LENGTH: Duration = Duration::from_secs(12);
/// The rate is measured during this last part of the overload.
const MEASURED: Duration = Duration::from_secs(4);
/// The share of the links that must carry acknowledged messages of the overload. The other clients take a part, too.
const LEAST_SHARE: f64 = 0.7;
/// Within this time after the overload, all writes must have succeeded for a second.
const RETURNS_WITHIN: Duration = Duration::from_secs(4);
/// The latency of the closed loop: over half the deadline, with room to spare.
const CLOSED_LOOP_LATENCY: Duration = Duration::from_millis(3500);
/// How many writes each client of the closed loop sends.
const CLOSED_LOOP_ROUNDS: u64 = 3;
/// The first message number of the closed loop, above those of the overload.
const CLOSED_LOOP_FIRST: u64 = 100_000;

/// An overload of thin links.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Overload {
    /// What each link carries in a millisecond.
    pub bytes_per_ms: NonZeroUsize,
    /// The clients send this many times as much.
    pub factor: u32,
}

/// Carries out an overload on a cluster that serves.
pub(crate) async fn withstand(
    world: &World,
    writer: &Writer,
    overload: Overload,
) -> Result<(), Broken> {
    let judge = world.judge();
    // A sole voter waits for no link.
    let needs_links = |(id, members): &(_, Members)| !members.agree(|voter| voter == *id);
    let Some((leader, _)) = world.leader().filter(needs_links) else {
        return Ok(());
    };
    judge.log(|| format!("{overload:?}"));
    world.network().set_bandwidth(Some(overload.bytes_per_ms));
    let transfer = Duration::from_millis((MESSAGE_BYTES / overload.bytes_per_ms) as u64);
    let end = Instant::now() + LENGTH;
    let mut sends = JoinSet::new();
    for number in (1..).take_while(|_| Instant::now() < end) {
        let world = world.clone();
        sends.spawn(async move {
            let send = |number| long_send(number, MESSAGE_BYTES);
            let mut reply = ask(&world, BURST_CLIENT, leader, send(2 * number), DEADLINE).await;
            if matches!(reply, Reply::Refused(Refusal::Unknown)) {
                // A retry takes the links again, whether or not it has the same key.
                reply = ask(&world, BURST_CLIENT, leader, send(2 * number + 1), DEADLINE).await;
            }
            matches!(reply, Reply::Done(_)) && (end - MEASURED..end).contains(&Instant::now())
        });
        sleep(transfer / overload.factor).await;
    }
    sleep(RETURNS_WITHIN).await;
    if writer.streak() < Duration::from_secs(1) {
        return Err(RULE.broken(format!(
            "service has not returned {RETURNS_WITHIN:?} after {overload:?}; the last failure: {}",
            writer.last_failure()
        )));
    }
    let acknowledged = sends.join_all().await.into_iter().filter(|it| *it).count();
    let share = acknowledged as f64 * transfer.div_duration_f64(MEASURED);
    if share < LEAST_SHARE {
        return Err(RULE.broken(format!(
            "only {share:.2} of the capacity is acknowledged at the end of {overload:?}"
        )));
    }
    check_closed_loop(world, leader, transfer).await?;
    world.network().set_bandwidth(None);
    judge.saw(Situation::OverloadWithstood);
    Ok(())
}

/// Runs a closed loop on links that take the time `transfer` for a message. The [`Writer`] continues with its short deadline,
/// and its refusals must not affect these clients.
async fn check_closed_loop(
    world: &World,
    leader: NodeId,
    transfer: Duration,
) -> Result<(), Broken> {
    let mut clients = JoinSet::new();
    for client in 0..CLOSED_LOOP_LATENCY.div_duration_f64(transfer) as u64 {
        let (world, first) = (
            world.clone(),
            CLOSED_LOOP_FIRST + client * CLOSED_LOOP_ROUNDS,
        );
        clients.spawn(async move {
            for number in first..first + CLOSED_LOOP_ROUNDS {
                let send = long_send(number, MESSAGE_BYTES);
                let reply = ask(&world, BURST_CLIENT, leader, send, DEADLINE).await;
                if !matches!(reply, Reply::Done(_)) {
                    return Err(Rule::FittingLoadIsAdmitted.broken(format!(
                        "a closed loop with a latency of {CLOSED_LOOP_LATENCY:?} got: {reply}"
                    )));
                }
            }
            Ok(())
        });
    }
    clients.join_all().await.into_iter().collect()
}
