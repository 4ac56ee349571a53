//! A write that a replica passes on to its leader: one hop, as between their HTTP servers.

use std::time::Duration;

use telegraft_cluster::chat::{Outcome, SessionKey};
use telegraft_cluster::env::Spawner as _;
use telegraft_cluster::http::{Backend as _, Refusal};
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::testbed::sim::Cut;
use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::operation::Write;
use crate::world::World;

/// How long a request or its answer travels.
const TRAVEL: Duration = Duration::from_millis(1);
/// The timeout for a connection.
const CONNECT: Duration = Duration::from_millis(500);
/// How much longer than the leader's own deadline its answer is awaited. This is less than the
/// second that the `deadlines` rule allows.
const MARGIN: Duration = Duration::from_millis(900);
/// The interval at which the link is checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// Sends a write from one node to another, and waits for the answer.
pub(crate) async fn hop(
    world: &World,
    (from, to): (NodeId, NodeId),
    write: Write,
    key: Option<SessionKey>,
    deadline: Duration,
) -> Result<Outcome, Refusal> {
    let cut = |cut| {
        let network = world.network();
        let cuts = [network.cut_of(from, to), network.cut_of(to, from)];
        cuts.contains(&Some(cut))
    };
    if cut(Cut::Silent) {
        sleep(CONNECT).await;
        return Err(Refusal::NoLeader);
    }
    let Some(up) = world.serving(to).filter(|_| !cut(Cut::Reset)) else {
        return Err(Refusal::NoLeader);
    };
    sleep(TRAVEL).await;
    let (sender, receiver) = oneshot::channel();
    let (node, sim) = (up.node.clone(), up.sim.clone());
    let serving = async move {
        let answer = node.write(write.into(), key, deadline).await;
        sim.wait_until_running().await;
        let _ = sender.send(answer);
    };
    drop(up.sim.spawner().spawn(Box::pin(serving)));
    let answer = async {
        // The node ended with the request.
        let answer = receiver.await.unwrap_or(Err(Refusal::Unknown));
        sleep(TRAVEL).await;
        while cut(Cut::Silent) {
            sleep(CHECK_INTERVAL).await;
        }
        answer
    };
    let breaks = async {
        while !cut(Cut::Reset) {
            sleep(CHECK_INTERVAL).await;
        }
    };
    tokio::select! {
        biased;
        () = breaks => Err(Refusal::Unknown),
        answer = answer => answer,
        () = sleep(deadline + MARGIN) => Err(Refusal::Unknown),
    }
}
