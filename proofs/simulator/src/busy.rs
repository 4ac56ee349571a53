//! Checks that the cluster serves again while clients still write. A replica that recovers only in silence fails here.
//!
//! Source: faults.md, row 17.

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_cluster::http::{Backend as _, Consistency};
use telegraft_cluster::raft::NodeId;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::ask::ask;
use crate::operation::{Call, MessageId, Reply, Write};
use crate::rule::{Broken, Rule};
use crate::sometimes::Situation;
use crate::straggler::fall_behind;
use crate::world::World;

const RULE: Rule = Rule::ServesUnderLoad;

/// The time within which writes must succeed and all members must answer reads.
const SERVES_WITHIN: Duration = Duration::from_secs(10);
/// How many writes must succeed.
const WRITES: u64 = 10;
/// The pause between two writes. With the time of a write, it is well below the 50 ms of the nodes' shortest regular timer.
const WRITE_PAUSE: Duration = Duration::from_millis(10);
/// The interval between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// The number of the client that makes the calls here.
const BUSY_CLIENT: usize = 98;
/// The room of these calls.
const ROOM: u64 = 1;
/// The deadline of these calls.
const DEADLINE: Duration = Duration::from_millis(500);

/// Writes all the time, and waits until every member serves.
pub(crate) async fn serve_under_load(world: &World) -> Result<(), Broken> {
    let (count, written) = watch::channel(0);
    let checking = async move {
        let straggles = world.plan().straggler && fall_behind(world).await.is_some();
        world.judge().log(|| "all faults are over".to_owned());
        world.judge().calm();
        all_serve(world, &written).await?;
        if straggles {
            world.judge().saw(Situation::CaughtUpUnderLoad);
        }
        Ok(())
    };
    tokio::join!(biased; checking, keep_writing(world, count)).0
}

/// Sends messages to the leader and counts the answers, until nobody looks at the count.
async fn keep_writing(world: &World, count: watch::Sender<u64>) {
    let mut number = 0;
    while !count.is_closed() {
        if let Some(leader) = world.judge().leader() {
            number += 1;
            let member = world.judge().facts(|facts| {
                let room = facts.truth.room(ROOM)?;
                room.members.keys().next().copied()
            });
            let write = Write::Send {
                room: ROOM,
                // Without the room, the chat refuses the message. It is an entry of the log all the same.
                user: member.unwrap_or(1),
                id: MessageId::new(BUSY_CLIENT, number),
                bytes: 100,
            };
            let call = Call::Write { write, key: None };
            if let Reply::Done(_) = ask(world, BUSY_CLIENT, leader, call, DEADLINE).await {
                count.send_modify(|count| *count += 1);
            }
        }
        sleep(WRITE_PAUSE).await;
    }
}

async fn all_serve(world: &World, written: &watch::Receiver<u64>) -> Result<(), Broken> {
    let (begun, before) = (Instant::now(), *written.borrow());
    let mut served = BTreeSet::new();
    loop {
        sleep(CHECK_INTERVAL).await;
        let mut lacking = Vec::new();
        for id in world.members() {
            if !served.contains(&id) {
                match serves(world, id).await {
                    Ok(()) => drop(served.insert(id)),
                    Err(why) => lacking.push(format!("node {id} {why}")),
                }
            }
        }
        let writes = *written.borrow() - before;
        if writes < WRITES {
            lacking.push(format!("only {writes} writes have succeeded"));
        }
        if lacking.is_empty() {
            return Ok(());
        }
        if begun.elapsed() > SERVES_WITHIN || world.judge().violation().is_some() {
            let lacking = lacking.join("; ");
            return Err(RULE.broken(format!("{SERVES_WITHIN:?} after the last fault, {lacking}")));
        }
    }
}

/// Checks that a node is ready and answers a read. The error says what it does instead.
async fn serves(world: &World, id: NodeId) -> Result<(), String> {
    let up = world.up(id).ok_or("is down")?;
    let ready = up.node.ready();
    ready.map_err(|why| format!("is not ready: {why}"))?;
    let call = Call::Page {
        room: ROOM,
        after: 0,
        limit: 3,
        consistency: Consistency::Linearizable,
        min_index: 0,
    };
    let reply = ask(world, BUSY_CLIENT, id, call, DEADLINE).await;
    match reply.applied() {
        Some(_) => Ok(()),
        None => Err(format!("answers a read with: {reply}")),
    }
}
