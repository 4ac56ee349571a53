//! The operator adds a replica of another cluster that has the same cluster id. Often it also has our replicas' ids.
//!
//! Source: faults.md, "A sound majority".

use std::time::Duration;

use rand::RngExt;
use rand::rngs::StdRng;
use telegraft_cluster::http::MemberChange;
use telegraft_cluster::raft::{Configuration, NodeId};
use telegraft_cluster::testbed::sim::SimDisk;
use tokio::time::sleep;

use super::opportunity;
use crate::operator;
use crate::sometimes::Situation;
use crate::stranger::Stranger;
use crate::world::World;

/// How long the other cluster gets to elect a leader.
const ELECTION: Duration = Duration::from_secs(2);
/// Separates the ids and hosts of each fault's strangers from all others.
const IDS_PER_FAULT: u64 = 100;

/// The stranger is a learner for `length`.
pub(super) async fn make(
    world: &World,
    number: usize,
    length: Duration,
    rng: &mut StdRng,
) -> Option<()> {
    let id = IDS_PER_FAULT * (number as u64 + 1);
    let mut strangers = start_cluster(world, id, rng).await;
    sleep(ELECTION).await;
    // A replica without a leader is more open to peers that it does not know.
    if rng.random_bool(0.3) {
        strangers.truncate(1);
    }
    let judge = world.judge();
    judge.stranger(id);
    let add = MemberChange::Put {
        id,
        peer: address(id),
        voter: false,
        replaces: None,
        is_new: false,
    };
    judge.log(|| format!("MISTAKE: node {id} belongs to another cluster"));
    ask_leader(world, add).await?;
    let (_, members) = world.leader()?;
    members.contains(id).then_some(())?;
    let _mistake = world.begin_mistake();
    sleep(length).await;
    judge.saw(Situation::StrangerAdded);
    ask_leader(world, MemberChange::Remove { id }).await;
    Some(())
}

/// Starts a cluster of replica `id`, which is the first in the list, and of some more replicas.
async fn start_cluster(world: &World, id: NodeId, rng: &mut StdRng) -> Vec<Stranger> {
    let shift = if rng.random_bool(0.75) { 0 } else { id };
    let ours = (1..=world.plan().nodes).filter(|_| rng.random_bool(0.7));
    let hosts = ours.map(|ours| (ours + shift, id + ours));
    let hosts: Vec<(NodeId, NodeId)> = [(id, id)].into_iter().chain(hosts).collect();
    let members = Configuration {
        voters: hosts
            .iter()
            .map(|(id, host)| (*id, address(*host)))
            .collect(),
        ..Configuration::default()
    };
    let mut strangers = Vec::new();
    for (id, host) in hosts {
        let mut settings = world.settings(id, true);
        settings.members = members.clone();
        let at = (host, &*address(host));
        strangers.push(Stranger::start(world, at, settings, SimDisk::new(), rng.random()).await);
    }
    strangers
}

async fn ask_leader(world: &World, change: MemberChange) -> Option<()> {
    let (_turn, leader) = opportunity(world, || world.judge().leader()).await?;
    operator::make(world, leader, change).await;
    Some(())
}

fn address(host: NodeId) -> String {
    format!("stranger{host}:1")
}
