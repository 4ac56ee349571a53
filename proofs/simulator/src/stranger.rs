//! A replica that is not part of the judged cluster, although its peers may take it for one. No client reaches it, no fault
//! hits it, and the judge does not look into it.

use std::sync::Arc;

use telegraft_cluster::env::Env;
use telegraft_cluster::node::{self, Node, Settings};
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::testbed::sim::{SimDisk, SimNode};
use telegraft_cluster::time::Time;

use crate::world::World;

/// A running stranger. Dropping it kills its process.
#[derive(Debug)]
pub(crate) struct Stranger {
    pub(crate) node: Node,
    sim: SimNode,
}

impl Stranger {
    /// Starts a replica on a new machine. The network knows the machine as `host`, at `address`.
    pub(crate) async fn start(
        world: &World,
        (host, address): (NodeId, &str),
        settings: Settings,
        disk: SimDisk,
        seed: u64,
    ) -> Stranger {
        let sim = SimNode::new(seed, Time::from_millis(1_000_000));
        let env = Env {
            clock: sim.clock(),
            disk: Arc::new(disk),
            transport: Arc::new(world.network().transport(host)),
            spawner: sim.spawner(),
            seed,
            observer: None,
        };
        let listener = world.network().listen(host, address);
        let started = node::start(env, settings, Box::new(listener)).await;
        let node = started.expect("a stranger's disk is whole").node;
        Stranger { node, sim }
    }
}

impl Drop for Stranger {
    fn drop(&mut self) {
        self.sim.crash();
    }
}
