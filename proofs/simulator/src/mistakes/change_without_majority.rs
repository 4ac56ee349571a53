//! The operator removes a voter that runs or promotes a learner that is down, so that no majority would be left.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use telegraft_cluster::http::MemberChange;
use telegraft_cluster::raft::NodeId;
use tokio::time::sleep;

use super::{followers, opportunity, whole_cluster};
use crate::operator;
use crate::world::{World, address};

/// How long the replicas are down before the request: more than two election timeouts.
const DOWN_BEFORE: Duration = Duration::from_millis(1_500);

pub(super) async fn make(world: &World, rng: &mut StdRng) -> Option<()> {
    let (_turn, (down, change)) = opportunity(world, || draw(world, rng)).await?;
    let _mistake = world.begin_mistake();
    world
        .judge()
        .log(|| format!("MISTAKE: nodes {down:?} go down before {change:?}"));
    world.kill_and_hold(&down);
    sleep(DOWN_BEFORE).await;
    let leader = world.judge().leader();
    if let Some(leader) = leader {
        operator::make(world, leader, change).await;
    }
    world.release_all(&down).await;
    leader.map(drop)
}

/// Draws replicas that the cluster can do without, and a change after which it cannot.
fn draw(world: &World, rng: &mut StdRng) -> Option<(Vec<NodeId>, MemberChange)> {
    let (leader, members) = whole_cluster(world).filter(|_| world.is_all_sound())?;
    let mut live = followers(&members, leader);
    if !live.len().is_multiple_of(2) {
        // An even number of voters keeps its majority after either change.
        return None;
    }
    live.shuffle(rng);
    let mut down = live.split_off(live.len() / 2);
    if let Some((&id, _)) = members
        .configuration
        .learners
        .range(..=world.plan().nodes)
        .next()
    {
        down.push(id);
        let promote = MemberChange::Put {
            id,
            peer: address(id),
            voter: true,
            replaces: None,
            is_new: false,
        };
        return Some((down, promote));
    }
    live.push(leader);
    let id = *live.choose(rng)?;
    (!down.is_empty()).then_some((down, MemberChange::Remove { id }))
}
