//! Carries out the operator's mistakes, one in each file. Each waits for a cluster in which it is dangerous, and gives up
//! if there is none.

mod change_without_majority;
pub(crate) mod emptied;
mod older_copy;
mod recover;
mod restart_last_voter;

use std::time::Duration;

use rand::rngs::StdRng;
use telegraft_cluster::raft::{Members, NodeId};

use crate::fault::Mistake;
use crate::world::World;

/// How long a mistake waits for its opportunity.
const OPPORTUNITY_WITHIN: Duration = Duration::from_secs(8);

/// Makes the mistake of the plan's fault with this number. Returns none if there was no opportunity.
pub(crate) async fn make(
    world: &World,
    mistake: Mistake,
    number: usize,
    length: Duration,
    rng: &mut StdRng,
) -> Option<()> {
    match mistake {
        Mistake::ChangeWithoutMajority => change_without_majority::make(world, rng).await,
        Mistake::RestartLastVoter => restart_last_voter::make(world, number, length, rng).await,
        Mistake::EmptyFirstReplica => emptied::make(world, length).await,
        Mistake::RestoreOlderCopy => older_copy::make(world, number, length, rng).await,
        Mistake::Recover { catching_up } => recover::make(world, catching_up, length, rng).await,
    }
}

/// Returns the leader and its members, if all of them run, follow it and have nearly all of its log.
fn whole_cluster(world: &World) -> Option<(NodeId, Members)> {
    /// More entries than are on their way to a follower that keeps up.
    const NEARLY: u64 = 20;
    let (leader, members) = world.leader()?;
    let is_whole = world.judge().facts(|facts| {
        let leading = &facts.nodes[&leader];
        members.all().keys().all(|id| {
            let node = &facts.nodes[id];
            node.up && node.term == leading.term && node.commit + NEARLY >= leading.commit
        }) && leading.log_term(leading.commit) == Some(leading.term)
    });
    (is_whole && !members.is_joint()).then_some((leader, members))
}

/// Returns the voters except the leader.
fn followers(members: &Members, leader: NodeId) -> Vec<NodeId> {
    let voters = members.configuration.voters.keys().copied();
    voters.filter(|id| *id != leader).collect()
}
