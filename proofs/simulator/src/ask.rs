//! A client's call to one node.

use std::time::Duration;

use telegraft_cluster::chat::{Answer, Page, Query};
use telegraft_cluster::env::Spawner as _;
use telegraft_cluster::http::{Backend as _, NewSend, ReadResult, Refusal};
use telegraft_cluster::node::Node;
use telegraft_cluster::raft::NodeId;
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::hop::hop;
use crate::operation::{Call, MessageId, Operation, Reply, Write};
use crate::sometimes::Situation;
use crate::world::World;

/// One in this many writes to a replica that does not lead is passed on to the leader. For the
/// others, the client is told which node leads.
const PASSED_ON: usize = 3;
/// How much longer than the node's deadline a client waits.
const ANSWER_GRACE: Duration = Duration::from_millis(1_500);

/// Calls a node, and reports the call and its reply to the judge.
pub(crate) async fn ask(
    world: &World,
    client: usize,
    id: NodeId,
    call: Call,
    deadline: Duration,
) -> Reply {
    let mut replies = ask_together(world, client, id, vec![call], deadline).await;
    replies.pop().expect("each call has a reply")
}

/// Like [`ask`], for one call or for several sends. The node gets these as one turn of a socket.
pub(crate) async fn ask_together(
    world: &World,
    client: usize,
    id: NodeId,
    calls: Vec<Call>,
    deadline: Duration,
) -> Vec<Reply> {
    let up = world.serving(id);
    let before = world.disturbances(id);
    let invoke = |call: &Call| {
        world.judge().invoked(Operation {
            number: 0,
            client,
            node: id,
            life: up.as_ref().map_or(0, |up| up.life),
            call: call.clone(),
            invoked: Duration::ZERO,
            deadline,
            floor: 0,
            completed: None,
            reply: None,
            undisturbed: false,
            powered: false,
        })
    };
    let numbers: Vec<usize> = calls.iter().map(invoke).collect();
    let for_all = |reply| vec![reply; numbers.len()];
    let replies = match up {
        None => for_all(Reply::NotThere),
        Some(up) => {
            let (sender, receiver) = oneshot::channel();
            let (node, sim) = (up.node.clone(), up.sim.clone());
            let onward = numbers[0].is_multiple_of(PASSED_ON).then(|| world.clone());
            // The request runs inside the node, like the node's HTTP server. It stops and ends with
            // the node, and it is carried out even if the client no longer waits.
            let serving = async move {
                let replies = match <[Call; 1]>::try_from(calls) {
                    Ok([call]) => vec![serve(&node, id, call, deadline, onward).await],
                    Err(sends) => serve_turn(&node, sends, deadline).await,
                };
                // The node may have been stopped at this very moment.
                sim.wait_until_running().await;
                let _ = sender.send(replies);
            };
            drop(up.sim.spawner().spawn(Box::pin(serving)));
            match timeout(deadline + ANSWER_GRACE, receiver).await {
                Ok(Ok(replies)) => replies,
                Ok(Err(_)) => for_all(Reply::Lost),
                Err(_) => for_all(Reply::GaveUp),
            }
        }
    };
    let undisturbed = !before.1 && world.disturbances(id) == before;
    let powered = world.disk(id).has_power();
    let judge = world.judge();
    assert_eq!(replies.len(), numbers.len(), "each call has a reply");
    for (number, reply) in numbers.into_iter().zip(&replies) {
        judge.completed(number, reply.clone(), undisturbed, powered);
    }
    if let [Reply::Done(_), .., Reply::Refused(Refusal::Overloaded(_))] = replies[..] {
        judge.saw(Situation::TurnPartlyRefused);
    }
    replies
}

async fn serve_turn(node: &Node, calls: Vec<Call>, deadline: Duration) -> Vec<Reply> {
    let sends = calls.into_iter().map(|call| match call {
        Call::Write {
            write:
                Write::Send {
                    room,
                    user,
                    id,
                    bytes,
                },
            key,
        } => NewSend {
            room_id: room,
            author: user,
            body: id.body(bytes).into(),
            key,
        },
        other => unreachable!("a turn has only sends, and no {other}"),
    });
    let results = node.send_all(&sends.collect::<Vec<_>>(), deadline).await;
    let replies = results.into_iter();
    replies
        .map(|result| result.map_or_else(Reply::Refused, Reply::Done))
        .collect()
}

async fn serve(
    node: &Node,
    id: NodeId,
    call: Call,
    deadline: Duration,
    onward: Option<World>,
) -> Reply {
    match call {
        Call::Write { write, key } => {
            let mut answer = node.write(write.clone().into(), key, deadline).await;
            if answer == Err(Refusal::NotLeader)
                && let Some(world) = onward
                && let Some(leader) = node.leader()
            {
                world.judge().saw(Situation::WritePassedOn);
                answer = hop(&world, (id, leader.id), write, key, deadline).await;
            }
            match answer {
                Ok(outcome) => Reply::Done(outcome),
                Err(refusal) => Reply::Refused(refusal),
            }
        }
        Call::Page {
            room,
            after,
            limit,
            consistency,
            min_index,
        } => {
            let query = Query::Messages {
                room_id: room,
                page: Page::After(after),
                limit,
            };
            shown(node.read(query, consistency, min_index, deadline).await)
        }
        Call::Inbox {
            user,
            after,
            limit,
            consistency,
        } => {
            let query = Query::Inbox {
                user_id: user,
                after,
                limit,
            };
            shown(node.read(query, consistency, 0, deadline).await)
        }
    }
}

/// Converts the answer to a read.
fn shown(result: ReadResult) -> Reply {
    let (answer, applied) = match result {
        Err(refusal) => return Reply::Refused(refusal),
        Ok((Err(error), applied)) => return Reply::NotFound { error, applied },
        Ok((Ok(answer), applied)) => (answer, applied),
    };
    let (messages, cursor) = match answer.read() {
        Err(refusal) => return Reply::Refused(refusal),
        Ok(Answer::Messages(messages)) => (messages, None),
        Ok(Answer::Inbox { messages, cursor }) => (messages, Some(cursor)),
        Ok(other) => return Reply::Garbled(format!("{other:?}")),
    };
    let identified = messages.into_iter().map(|message| {
        let id = MessageId::from_body(&message.body)?;
        Some((message.room_id, message.seq, id))
    });
    let Some(messages) = identified.collect::<Option<Vec<_>>>() else {
        return Reply::Garbled("a message that nobody sent".to_owned());
    };
    match cursor {
        None => Reply::Page {
            messages: messages.into_iter().map(|(_, seq, id)| (seq, id)).collect(),
            applied,
        },
        Some(cursor) => Reply::Inbox {
            messages,
            cursor,
            applied,
        },
    }
}
