//! An operator who changes the members of the cluster all the time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::env::Spawner as _;
use telegraft_cluster::http::{Backend as _, ChangeRefused, MemberChange};
use telegraft_cluster::raft::{Members, NodeId};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::sometimes::Situation;
use crate::world::{World, address};

/// How long a node may take to make a change.
const DEADLINE: Duration = Duration::from_secs(2);
/// The pause between two changes, in milliseconds.
const PAUSE: std::ops::Range<u64> = 50..1_500;

/// Changes the members until the run is over.
pub(crate) async fn work(world: World, seed: u64, over: Arc<AtomicBool>) {
    let mut rng = StdRng::seed_from_u64(seed);
    while !over.load(Ordering::Relaxed) {
        sleep(Duration::from_millis(rng.random_range(PAUSE))).await;
        let _turn = world.beside_other_faults().await;
        let Some((leader, members)) = world.leader() else {
            continue;
        };
        if let Some(change) = draw(&world, &members, &mut rng) {
            make(&world, leader, change).await;
        }
    }
}

/// Draws a change that the operator of this cluster could want.
fn draw(world: &World, members: &Members, rng: &mut StdRng) -> Option<MemberChange> {
    let voters: Vec<NodeId> = members.configuration.voters.keys().copied().collect();
    let learners: Vec<NodeId> = members.configuration.learners.keys().copied().collect();
    // A learner that lost its directory before the voters met it is a new replica to them. But the judge no longer follows
    // its disk, and so could not count it for a majority.
    let mut intact = learners.clone();
    intact.retain(|id| !world.judge().facts(|facts| facts.nodes[id].directory_lost));
    let all = members.all();
    let others = world.not_lost();
    let others: Vec<NodeId> = others
        .into_iter()
        .filter(|id| !all.contains_key(id))
        .collect();
    let put = |id: NodeId, voter, replaces| MemberChange::Put {
        id,
        peer: address(id),
        voter,
        replaces,
        is_new: false,
    };
    let least_voters = world.least_voters();
    if (voters.len() as u64) < least_voters {
        return Some(match intact.choose(rng) {
            Some(learner) => put(*learner, true, None),
            None => put(*others.choose(rng)?, false, None),
        });
    }
    Some(match rng.random_range(0..10) {
        0..3 => put(*others.choose(rng)?, false, None),
        3..5 => put(*intact.choose(rng)?, true, None),
        5..7 => put(*intact.choose(rng)?, true, voters.choose(rng).copied()),
        7 => MemberChange::Lead {
            id: *voters.choose(rng)?,
        },
        _ if voters.len() as u64 > least_voters => MemberChange::Remove {
            id: *voters.choose(rng)?,
        },
        _ => MemberChange::Remove {
            id: *learners.choose(rng)?,
        },
    })
}

/// Asks a node to make a change.
pub(crate) async fn make(world: &World, id: NodeId, change: MemberChange) {
    let Some(up) = world.up(id) else {
        return;
    };
    world
        .judge()
        .log(|| format!("the operator asks node {id}: {change:?}"));
    let _removal = matches!(change, MemberChange::Remove { .. }).then(|| world.begin_removal());
    let (sender, receiver) = oneshot::channel();
    let (node, wanted) = (up.node.clone(), change.clone());
    // The request runs inside the node, like the node's HTTP server.
    drop(up.sim.spawner().spawn(Box::pin(async move {
        let _ = sender.send(node.change_members(wanted, DEADLINE).await);
    })));
    let answer = timeout(2 * DEADLINE, receiver).await;
    world
        .judge()
        .log(|| format!("node {id} answers {answer:?}"));
    if let Ok(Ok(Err(ChangeRefused::NoMajority { .. }))) = answer {
        world.judge().saw(Situation::ChangeRefusedWithoutMajority);
    }
    if let Ok(Ok(Ok(()))) = answer {
        world.judge().saw(match change {
            MemberChange::Remove { id: removed } if removed == id => Situation::LeaderRemoved,
            MemberChange::Put { voter: true, .. } => Situation::VoterAdded,
            _ => return,
        });
    }
}
