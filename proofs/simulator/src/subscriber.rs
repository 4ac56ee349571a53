//! A client that subscribes to a room or an inbox, and resumes at another replica when its subscription ends.
//!
//! It gets each message once, in order and without gaps, or an error that says where to go on. A replica delivers what it has
//! applied at once, and ends the subscription if it falls behind. A sound replica with a sound leader does not fall behind.
//!
//! Source: faults.md, row 37.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::chat::{Answer, ChatMessage, Page, Query, QueryError};
use telegraft_cluster::env::Spawner as _;
use telegraft_cluster::http::{Backend as _, Consistency, Listen, ListenError};
use telegraft_cluster::node::Node;
use telegraft_cluster::raft::{LogIndex, NodeId};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout};

use crate::client::ROOMS;
use crate::invariants::ensure;
use crate::operation::MessageId;
use crate::reference_model::{Placed, ReferenceModel};
use crate::rule::{Broken, Rule};
use crate::sometimes::Situation;
use crate::world::{Up, World};

const RULE: Rule = Rule::SubscribersMissNothing;

/// The deadline of a page.
const DEADLINE: Duration = Duration::from_secs(1);
/// The interval at which a waiting subscriber looks whether a message is due.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How long a subscription may stay open without a message that another replica has applied.
const BEHIND_AT_MOST: Duration = Duration::from_secs(6);

/// A page of a subscription.
struct Heard {
    messages: Vec<ChatMessage>,
    applied: LogIndex,
    next: Query,
}

struct Subscriber {
    world: World,
    rng: StdRng,
    /// The query for the next page.
    query: Query,
}

/// Subscribes until the task is aborted.
pub(crate) async fn work(world: World, seed: u64) {
    let mut rng = StdRng::seed_from_u64(seed);
    let (id, limit) = (rng.random_range(1..=ROOMS), rng.random_range(3..30));
    let from_start = if rng.random_bool(0.6) {
        Query::Messages {
            room_id: id,
            page: Page::After(0),
            limit,
        }
    } else {
        Query::Inbox {
            user_id: id,
            after: 0,
            limit,
        }
    };
    let query = from_start.clone();
    let mut subscriber = Subscriber { world, rng, query };
    let mut survivor = None;
    loop {
        sleep(Duration::from_millis(subscriber.rng.random_range(50..500))).await;
        // A position from before `recover` means nothing.
        if survivor != subscriber.world.survivor() {
            survivor = subscriber.world.survivor();
            subscriber.query = from_start.clone();
        }
        let id = subscriber
            .rng
            .random_range(1..=subscriber.world.plan().nodes);
        if let Err(broken) = subscriber.subscribe(id).await {
            let text = format!("node {id}, {:?}: {}", subscriber.query, broken.what);
            return subscriber.world.judge().fail(RULE.broken(text));
        }
    }
}

impl Subscriber {
    /// Takes pages from one node, until the subscription ends or the client moves on.
    async fn subscribe(&mut self, id: NodeId) -> Result<(), Broken> {
        let Some(up) = self.world.serving(id) else {
            return Ok(());
        };
        let consistencies = [Consistency::Local, Consistency::Linearizable];
        let mut first = Some(consistencies[self.rng.random_range(0..2)]);
        let mut due_since = None;
        while let Some(answer) = self.next_page(id, &up, first, &mut due_since).await? {
            let heard = match answer {
                Ok(heard) => heard,
                Err(error @ ListenError::Behind(_)) if self.world.must_serve(id) => {
                    let text = format!("no fault hinders it, and it says \"{error}\"");
                    return Err(RULE.broken(text));
                }
                Err(error) => return self.skip_dropped(&error),
            };
            let judge = self.world.judge();
            judge.facts(|facts| check(&facts.model, &self.query, first.is_some(), &heard))?;
            if !heard.messages.is_empty() {
                due_since = None;
                if first.is_some() && judge.facts(|facts| position(&facts.model, &self.query))? > 0
                {
                    judge.saw(Situation::SubscriptionResumed);
                }
            }
            (self.query, first) = (heard.next, None);
            match self.rng.random_range(0..50) {
                0 => break,
                // The client stops reading for a while, and may fall behind dropped messages.
                1 => sleep(Duration::from_millis(self.rng.random_range(500..5_000))).await,
                _ => continue,
            }
            due_since = None;
        }
        Ok(())
    }

    /// Waits for a page, and checks that no message is held back meanwhile. Returns none if the node is disturbed.
    async fn next_page(
        &self,
        id: NodeId,
        up: &Up,
        first: Option<Consistency>,
        due_since: &mut Option<Instant>,
    ) -> Result<Option<Result<Heard, ListenError>>, Broken> {
        let world = &self.world;
        if world.up(id).is_none_or(|now| now.life != up.life) {
            return Ok(None);
        }
        let (before, _) = world.disturbances(id);
        let (sender, mut receiver) = oneshot::channel();
        let (node, query) = (up.node.clone(), self.query.clone());
        // The subscription runs inside the node, like the node's HTTP server.
        drop(up.sim.spawner().spawn(Box::pin(async move {
            let _ = sender.send(listen(&node, query, first).await);
        })));
        let mut was_applied = false;
        loop {
            if let Ok(answer) = timeout(CHECK_INTERVAL, &mut receiver).await {
                return Ok(answer.ok());
            }
            if world.disturbances(id) != (before, false) {
                return Ok(None);
            }
            let due = world.judge().facts(|facts| {
                let after = position(&facts.model, &self.query)?;
                Ok(owed(&facts.model, &self.query, after)
                    .map(|it| it.index)
                    .min())
            })?;
            // The first page waits for a read, which has its own deadline.
            let Some(index) = due.filter(|_| first.is_none()) else {
                continue;
            };
            ensure!(
                !was_applied,
                "it has applied entry {index}, and does not deliver its message"
            );
            was_applied = up.node.applied().0 >= index;
            let limit = world.plan().timeouts.stretch(BEHIND_AT_MOST);
            ensure!(
                due_since.get_or_insert_with(Instant::now).elapsed() < limit,
                "it has lacked entry {index} for {limit:?}, and keeps the subscription"
            );
        }
    }

    /// Goes on where an error says, if it is about dropped messages.
    fn skip_dropped(&mut self, error: &ListenError) -> Result<(), Broken> {
        match (error, &mut self.query) {
            (
                ListenError::Query(QueryError::MessagesDropped { first_seq }),
                Query::Messages { page, .. },
            ) => *page = Page::After(first_seq - 1),
            (
                ListenError::Query(QueryError::InboxDropped { cursor }),
                Query::Inbox { after, .. },
            ) => {
                *after = *cursor;
            }
            // The client has got its position from this cluster.
            (ListenError::BeyondEnd(_), _) => return Err(RULE.broken(error.to_string())),
            _ => return Ok(()),
        }
        let judge = self.world.judge();
        judge.saw(Situation::SubscriberBehindDrop);
        judge.facts(|facts| {
            let kept_from = facts.model.kept_from(facts.model.applied());
            ensure!(
                position(&facts.model, &self.query)? < kept_from,
                "it says \"{error}\", and the entries from {kept_from} on are kept"
            );
            Ok(())
        })
    }
}

/// Gets a page as the socket does: a read with the client's consistency comes before the `first` one.
async fn listen(
    node: &Node,
    query: Query,
    first: Option<Consistency>,
) -> Result<Heard, ListenError> {
    let listen = match first {
        Some(consistency) => {
            node.read(query.clone(), consistency, 0, DEADLINE)
                .await?
                .0?
                .check_position()?;
            Listen::first(query)
        }
        None => Listen::later(query),
    };
    let delivery = node.listen(listen, DEADLINE).await?;
    let (page, applied, next) = delivery.into_parts().expect("this client has room");
    let (Answer::Messages(messages) | Answer::Inbox { messages, .. }) = page.read()? else {
        unreachable!("only rooms and inboxes have subscriptions");
    };
    Ok(Heard {
        messages,
        applied,
        next,
    })
}

/// Checks that a page has the messages from its query up to the next one, in order.
fn check(
    model: &ReferenceModel,
    query: &Query,
    is_first: bool,
    heard: &Heard,
) -> Result<(), Broken> {
    let mut after = position(model, query)?;
    if is_first && after == 0 {
        // A new subscription begins with the first message that is kept.
        after = model.kept_from(heard.applied).saturating_sub(1);
    }
    let through = position(model, &heard.next)?;
    let mut indexes = vec![after];
    for message in &heard.messages {
        let placed = placed(model, message.room_id, message.seq)?;
        ensure!(
            MessageId::from_body(&message.body) == Some(placed.id)
                && indexes.last() < Some(&placed.index)
                && placed.index <= through,
            "message {} of room {} is wrong or out of order",
            message.seq,
            message.room_id
        );
        indexes.push(placed.index);
    }
    let mut due = owed(model, query, after).filter(|it| it.index <= through);
    match due.find(|it| !indexes.contains(&it.index)) {
        Some(Placed { id, index, .. }) => Err(RULE.broken(format!("it skips {id}, entry {index}"))),
        None => Ok(()),
    }
}

/// Returns the log index after which a query begins.
fn position(model: &ReferenceModel, query: &Query) -> Result<LogIndex, Broken> {
    match *query {
        Query::Messages {
            room_id,
            page: Page::After(seq @ 1..),
            ..
        } => Ok(placed(model, room_id, seq)?.index),
        Query::Inbox { after, .. } => Ok(after),
        _ => Ok(0),
    }
}

fn placed(model: &ReferenceModel, room: u64, seq: u64) -> Result<Placed, Broken> {
    let found = model.room(room).and_then(|room| {
        let position = usize::try_from(seq.checked_sub(1)?).ok()?;
        room.messages.get(position).copied()
    });
    found.ok_or_else(|| RULE.broken(format!("room {room} has no message {seq}")))
}

/// Returns the messages after a log index that a subscriber must get, room by room. An inbox may also have messages from
/// before its user joined a room.
fn owed<'a>(
    model: &'a ReferenceModel,
    query: &'a Query,
    after: LogIndex,
) -> impl Iterator<Item = &'a Placed> {
    model.rooms.iter().zip(1..).flat_map(move |(room, id)| {
        let since = match query {
            Query::Messages { room_id, .. } => (*room_id == id).then_some(0),
            Query::Inbox { user_id, .. } => room.members.get(user_id).copied(),
            _ => None,
        };
        let first = since.map_or(room.messages.len(), |since| room.count_at(since.max(after)));
        &room.messages[first..]
    })
}
