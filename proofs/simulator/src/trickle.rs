//! The leader's links slow to a trickle while a long message is on them. The other replicas reach each other at full speed,
//! so they must elect another leader and go on.
//!
//! Source: faults.md, "A sound majority".

use std::num::NonZeroUsize;
use std::time::Duration;

use crate::ask::ask;
use crate::burst::{BURST_CLIENT, DEADLINE, MESSAGE_BYTES, long_send};
use crate::liveness::{self, Writer};
use crate::rule::{Broken, Rule};
use crate::sometimes::Situation;
use crate::wait::until;
use crate::world::World;

/// The time for the repeats of the heartbeat, the elections, and a second in which all writes succeed. The message takes 15 s
/// or more.
const REPLACED_WITHIN: Duration = Duration::from_secs(6);

/// Lets the links from the leader carry only `bytes_per_ms`, until another leader serves.
pub(crate) async fn withstand(
    world: &World,
    writer: &Writer,
    bytes_per_ms: NonZeroUsize,
) -> Result<(), Broken> {
    let (judge, sound) = (world.judge(), world.members());
    let Some((leader, members)) = world.leader() else {
        return Ok(());
    };
    if !members.agree(|id| id != leader && sound.contains(&id)) {
        return Ok(());
    }
    judge.log(|| format!("the links from node {leader} carry {bytes_per_ms} kB a second"));
    world.set_must_serve(Vec::new());
    let set_links = |bytes_per_ms| {
        for to in 1..=world.plan().nodes {
            world.network().set_link_bandwidth(leader, to, bytes_per_ms);
        }
    };
    set_links(Some(bytes_per_ms));
    writer.begin_streak();
    let limit = world.plan().timeouts.stretch(REPLACED_WITHIN);
    let serves = || {
        let is_replaced = judge.leader().is_some_and(|id| id != leader);
        (is_replaced && writer.streak() >= Duration::from_secs(1)).then_some(())
    };
    let send = long_send(1, MESSAGE_BYTES);
    let asking = ask(world, BURST_CLIENT, leader, send, DEADLINE);
    let (_, served) = tokio::join!(biased; asking, until(limit, serves));
    if served.is_none() {
        return Err(Rule::MajorityMakesProgress.broken(format!(
            "the links from node {leader} have carried {bytes_per_ms} kB a second for {limit:?}, and no other leader serves; \
             the last failure: {}",
            writer.last_failure()
        )));
    }
    judge.saw(Situation::TricklingLeaderReplaced);
    set_links(None);
    liveness::all_serve(world, writer).await
}
