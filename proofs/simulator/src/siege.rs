//! While a sound majority runs, clients make progress whatever the other replicas do.
//!
//! Random faults end soon, so they hide a replica that stops the cluster for as long as its own trouble lasts. A siege
//! spares one majority, and gives all other replicas faults that last. The idea is that of the "liveness mode" in
//! TigerBeetle's simulator.
//!
//! Source: faults.md, "A sound majority".

use std::collections::BTreeSet;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::raft::NodeId;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::inject;
use crate::liveness::Writer;
use crate::plan::Plan;
use crate::rule::{Broken, Rule};
use crate::sometimes::Situation;
use crate::world::World;

/// All faults of a siege begin within this time, in milliseconds.
pub(crate) const ONSET_MS: u64 = 1_000;
/// Every write must succeed for this long. On small disks, these writes are more than a disk holds.
const STREAK: Duration = Duration::from_secs(3);
/// A streak that ends before this time is not enough, because some faults take long to show.
const SHOWS_WITHIN: Duration = Duration::from_secs(5);
/// The time for the elections before a streak.
const ELECTIONS: Duration = Duration::from_secs(4);
/// The length of a message that fills small disks, in bytes.
const LONG_MESSAGE_BYTES: usize = 24_000;
/// The interval between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The longest time from the end of one streak to the end of the next.
fn recovery_timeout(plan: &Plan) -> Duration {
    plan.timeouts.stretch(ELECTIONS) + STREAK
}

/// How long a siege lasts. It outlasts the recovery timeout, also if the writes begin to fail late.
pub(crate) fn length(plan: &Plan) -> Duration {
    Duration::from_millis(ONSET_MS) + SHOWS_WITHIN + recovery_timeout(plan)
}

/// Carries out the plan's siege on a cluster that serves, and waits until its faults have ended.
pub(crate) async fn withstand(world: &World, writer: &Writer) -> Result<(), Broken> {
    let plan = world.plan();
    let Some(others) = draw_others(world).filter(|others| !others.is_empty()) else {
        return Ok(());
    };
    world.judge().log(|| format!("SIEGE of nodes {others:?}"));
    let end = Instant::now() + length(plan);
    let spares_leader = world.leader().is_some_and(|(id, _)| !others.contains(&id));
    if spares_leader && plan.disk_bytes.is_none() {
        let mut spared = world.members();
        spared.retain(|id| !others.contains(id));
        world.set_must_serve(spared);
    }
    let mut faults = JoinSet::new();
    for (due, number) in plan.siege.iter().zip(plan.faults.len()..) {
        faults.spawn(inject::carry_out(
            world.clone(),
            number,
            due.clone(),
            others.clone(),
        ));
    }
    sleep(Duration::from_millis(ONSET_MS)).await;
    writer.send_bytes(plan.disk_bytes.map(|_| LONG_MESSAGE_BYTES));
    await_streak(world, writer, &others, end).await?;
    writer.send_bytes(None);
    while faults.join_next().await.is_some() {}
    world.set_must_serve(Vec::new());
    Ok(())
}

/// Draws a least majority of sound replicas, and returns all other nodes. The leader is one of them in many sieges.
fn draw_others(world: &World) -> Option<Vec<NodeId>> {
    let rng = &mut StdRng::seed_from_u64(world.plan().siege.first()?.seed);
    let (leader, members) = world.leader()?;
    let mut order = world.members();
    order.shuffle(rng);
    let spares_leader = rng.random_bool(0.6);
    order.sort_by_key(|id| (*id == leader) == spares_leader);
    let mut majority = order.clone();
    for other in order {
        if members.agree(|id| id != other && majority.contains(&id)) {
            majority.retain(|id| *id != other);
        }
    }
    let nodes = 1..=world.plan().nodes;
    Some(nodes.filter(|id| !majority.contains(id)).collect())
}

async fn await_streak(
    world: &World,
    writer: &Writer,
    others: &[NodeId],
    end: Instant,
) -> Result<(), Broken> {
    let judge = world.judge();
    let begun = Instant::now();
    let mut due = begun + recovery_timeout(world.plan());
    let mut have_led = BTreeSet::from_iter(judge.leader());
    writer.begin_streak();
    while Instant::now() < end && judge.violation().is_none() {
        sleep(CHECK_INTERVAL).await;
        let has_streak = writer.streak() >= STREAK;
        if has_streak && begun.elapsed() >= SHOWS_WITHIN {
            judge.saw(Situation::SiegeWithstood);
            if world.plan().disk_bytes.is_some() {
                judge.saw(Situation::SmallDisksWrittenThrough);
            }
            return Ok(());
        }
        // Each of the others may be elected once before its fault shows.
        let leader = judge.leader().filter(|id| others.contains(id));
        if has_streak || leader.is_some_and(|id| have_led.insert(id) || is_excepted(world, id)) {
            due = Instant::now() + recovery_timeout(world.plan());
        }
        if Instant::now() >= due {
            return Err(Rule::MajorityMakesProgress.broken(format!(
                "only nodes {others:?} have faults, and writes have not succeeded for {STREAK:?} in a row; the last failure: {}",
                writer.last_failure()
            )));
        }
    }
    Ok(())
}

/// The exception: a leader with damaged links keeps its office while a majority answers it, and the cluster goes at its pace.
fn is_excepted(world: &World, leader: NodeId) -> bool {
    let (_, may_be_stopped) = world.disturbances(leader);
    !may_be_stopped && world.has_damaged_link(leader)
}
