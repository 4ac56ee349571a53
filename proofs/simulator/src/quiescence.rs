//! Checks that the cluster comes to rest once all faults have ended and the clients stop.

use std::collections::BTreeMap;
use std::time::Duration;

use telegraft_cluster::chat::{Outcome, SessionKey};
use telegraft_cluster::http::{Backend as _, Consistency};
use telegraft_cluster::raft::{LogIndex, NodeId};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::ask::ask;
use crate::client::ROOMS;
use crate::operation::{Call, MessageId, Reply, Write};
use crate::rule::{Broken, Rule};
use crate::world::World;

const RULE: Rule = Rule::Heals;

/// The time within which a node must lead and serve requests.
const LEADER_WITHIN: Duration = Duration::from_secs(8);
/// The time within which all clients must have their last answers.
const CLIENTS_WITHIN: Duration = Duration::from_secs(40);
/// The time within which all nodes must have applied what the leader has committed.
const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(10);
/// The interval between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// The number of the client that makes the calls here.
const LAST_CLIENT: usize = 99;
/// The limit of an inbox page.
const INBOX_PAGE: usize = 500;
/// The deadline of the calls made here.
const DEADLINE: Duration = Duration::from_secs(2);

/// Waits until the cluster has recovered, and checks the final state. Reports the first broken
/// promise to the judge.
pub(crate) async fn come_to_rest(world: &World, clients: JoinSet<()>) {
    if let Err(broken) = rest(world, clients).await {
        world.judge().fail(broken);
    }
}

async fn rest(world: &World, mut clients: JoinSet<()>) -> Result<(), Broken> {
    leader_within(world, LEADER_WITHIN).await?;
    let finishing = async { while clients.join_next().await.is_some() {} };
    timeout(CLIENTS_WITHIN, finishing).await.map_err(|_| {
        RULE.broken(format!(
            "clients wait for answers after {CLIENTS_WITHIN:?} of calm"
        ))
    })?;
    let written = write_something(world).await?;
    let target = catch_up(world, written).await?;
    same_digests(world, target).await?;
    final_reads(world, target).await?;
    final_inboxes(world).await
}

async fn leader_within(world: &World, within: Duration) -> Result<NodeId, Broken> {
    let within = world.plan().timeouts.stretch(within);
    let begun = Instant::now();
    loop {
        for (id, up) in world.all_up() {
            if world.serving(id).is_some() && up.node.leads() && up.node.ready().is_ok() {
                return Ok(id);
            }
        }
        if world.judge().violation().is_some() {
            return Err(RULE.broken("the run has failed"));
        }
        if begun.elapsed() > within {
            return Err(RULE.broken(format!("nobody leads after {within:?} of calm")));
        }
        sleep(CHECK_INTERVAL).await;
    }
}

/// Opens a session and writes with it; the last write is a message. Returns its log index.
async fn write_something(world: &World) -> Result<LogIndex, Broken> {
    let session_id = match write(world, Write::Register, None).await? {
        Outcome::SessionRegistered { session_id, .. } => session_id,
        other => return Err(RULE.broken(format!("a new session in the calm: {other:?}"))),
    };
    let key = |sequence| {
        Some(SessionKey {
            session_id,
            sequence,
        })
    };
    let name = format!("client {LAST_CLIENT}");
    let user = match write(world, Write::User(name), key(1)).await? {
        Outcome::UserCreated { user_id } => user_id,
        other => return Err(RULE.broken(format!("a new user in the calm: {other:?}"))),
    };
    let name = format!("room of client {LAST_CLIENT}");
    let new_room = Write::Room {
        name,
        creator: user,
    };
    let room = match write(world, new_room, key(2)).await? {
        Outcome::RoomCreated { room_id } => room_id,
        other => return Err(RULE.broken(format!("a new room in the calm: {other:?}"))),
    };
    let message = Write::Send {
        room,
        user,
        id: MessageId::new(LAST_CLIENT, 1),
        bytes: 50,
    };
    match write(world, message, key(3)).await? {
        Outcome::Sent { index, .. } => Ok(index),
        other => Err(RULE.broken(format!("a message in the calm: {other:?}"))),
    }
}

/// Repeats a write until it is answered.
async fn write(world: &World, write: Write, key: Option<SessionKey>) -> Result<Outcome, Broken> {
    let begun = Instant::now();
    let mut last = None;
    while begun.elapsed() < LEADER_WITHIN {
        let leader = leader_within(world, LEADER_WITHIN).await?;
        let call = Call::Write {
            write: write.clone(),
            key,
        };
        match ask(world, LAST_CLIENT, leader, call, DEADLINE).await {
            Reply::Done(outcome) => return Ok(outcome),
            reply => last = Some(reply),
        }
        sleep(CHECK_INTERVAL).await;
    }
    Err(RULE.broken(format!("{write:?} has no answer in the calm: {last:?}")))
}

/// Waits until all nodes that are not lost run and have applied entry `through`. Returns the index
/// that all have applied.
async fn catch_up(world: &World, through: LogIndex) -> Result<LogIndex, Broken> {
    let begun = Instant::now();
    loop {
        let up = world.all_up();
        let applied: BTreeMap<NodeId, LogIndex> = up
            .iter()
            .map(|(id, up)| (*id, up.node.applied().0))
            .collect();
        let behind: Vec<NodeId> = world
            .members()
            .into_iter()
            .filter(|id| applied.get(id).copied().unwrap_or(0) < through)
            .collect();
        if behind.is_empty() {
            let members = world.members();
            let applied = members.iter().filter_map(|id| applied.get(id));
            return Ok(applied.copied().min().unwrap_or(0));
        }
        if begun.elapsed() > CAUGHT_UP_WITHIN {
            return Err(RULE.broken(format!(
                "nodes {behind:?} have not applied entry {through} after {CAUGHT_UP_WITHIN:?} of \
                 calm; applied are {applied:?}"
            )));
        }
        sleep(CHECK_INTERVAL).await;
    }
}

async fn same_digests(world: &World, index: LogIndex) -> Result<(), Broken> {
    let mut digests = BTreeMap::new();
    let members = world.members();
    let up = world.all_up().into_iter();
    for (id, up) in up.filter(|(id, _)| members.contains(id)) {
        let digest = up.node.digest(Some(index)).await;
        digests.insert(
            id,
            digest.map_err(|refusal| RULE.broken(format!("node {id}: {refusal:?}")))?,
        );
    }
    let mut values = digests.values();
    let first = values.next();
    if values.any(|other| Some(other) != first) {
        return Err(RULE.broken(format!("digests at entry {index} differ: {digests:?}")));
    }
    Ok(())
}

/// Checks that every room, read completely at every node and with every consistency, is the same.
async fn final_reads(world: &World, index: LogIndex) -> Result<(), Broken> {
    for room in 1..=ROOMS {
        let mut first: Option<Option<Vec<(u64, MessageId)>>> = None;
        for id in world.members() {
            for consistency in [
                Consistency::Local,
                Consistency::Lease,
                Consistency::Linearizable,
            ] {
                let call = Call::Page {
                    room,
                    after: 0,
                    limit: usize::MAX >> 1,
                    consistency,
                    min_index: index,
                };
                let shown = match ask(world, LAST_CLIENT, id, call, DEADLINE).await {
                    Reply::Page { messages, .. } => Some(messages),
                    Reply::NotFound { .. } => None,
                    other => {
                        return Err(RULE.broken(format!(
                            "node {id} does not answer a {consistency:?} read of room {room} in \
                             the calm: {other}"
                        )));
                    }
                };
                match &first {
                    None => first = Some(shown),
                    Some(first) if are_equal(first, &shown) => {}
                    Some(first) => {
                        return Err(RULE.broken(format!(
                            "node {id} shows room {room} as {shown:?}, another as {first:?}"
                        )));
                    }
                }
            }
        }
    }
    Ok(())
}

/// Whether two nodes show a room in the same way. One may have dropped more of the oldest messages by now: each read was
/// compared with the log before.
fn are_equal(one: &Option<Vec<(u64, MessageId)>>, other: &Option<Vec<(u64, MessageId)>>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => one.ends_with(other) || other.ends_with(one),
        _ => one == other,
    }
}

/// Checks that the inbox of every user, read page by page at every node, agrees with the log.
async fn final_inboxes(world: &World) -> Result<(), Broken> {
    let due = world.judge().facts(|facts| {
        let users = 1..=facts.model.users.len() as u64;
        let due = users.map(|user| {
            (
                user,
                facts
                    .model
                    .inbox(user, 0, usize::MAX, facts.model.applied()),
            )
        });
        due.collect::<Vec<_>>()
    });
    for (user, due) in due {
        let due: Vec<(u64, u64, MessageId)> =
            due.into_iter().flatten().map(|(_, shown)| shown).collect();
        for id in world.members() {
            for consistency in [Consistency::Local, Consistency::Linearizable] {
                let shown = whole_inbox(world, id, user, consistency).await?;
                if !(shown.ends_with(&due) || due.ends_with(&shown)) {
                    return Err(RULE.broken(format!(
                        "node {id} shows the inbox of user {user} in {consistency:?} reads as \
                         {shown:?}; the log has {due:?}"
                    )));
                }
            }
        }
    }
    Ok(())
}

/// Reads all pages of an inbox.
async fn whole_inbox(
    world: &World,
    id: NodeId,
    user: u64,
    consistency: Consistency,
) -> Result<Vec<(u64, u64, MessageId)>, Broken> {
    let mut all = Vec::new();
    let mut after = 0;
    loop {
        let call = Call::Inbox {
            user,
            after,
            limit: INBOX_PAGE,
            consistency,
        };
        match ask(world, LAST_CLIENT, id, call, DEADLINE).await {
            Reply::Inbox {
                messages, cursor, ..
            } => {
                let last = messages.len() < INBOX_PAGE;
                all.extend(messages);
                if last {
                    return Ok(all);
                }
                if cursor <= after {
                    return Err(RULE.broken(format!(
                        "node {id} gives cursor {cursor} after {after} in the inbox of user {user}"
                    )));
                }
                after = cursor;
            }
            other => {
                return Err(RULE.broken(format!(
                    "node {id} does not answer a {consistency:?} read of the inbox of user {user} \
                     in the calm: {other}"
                )));
            }
        }
    }
}
