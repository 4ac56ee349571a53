//! A listener of a stress run. It subscribes to a room, and moves from replica to replica.
//!
//! Its pages are not in the history. A page may wait in a buffer, so the time at which the listener
//! reads it says nothing about the replica. The listener checks its pages by itself: they have each
//! message once, in order, and as it was acknowledged.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use serde_json::json;
use telegraft_generator::driver::Tries;
use telegraft_generator::driver::telegraft::call::{Caller, FailedTry, Request};
use telegraft_generator::driver::telegraft::routes::ReplicaIndex;
use telegraft_generator::driver::telegraft::subscription::{SILENCE_LIMIT, Subscription};
use telegraft_generator::engine::Stop;
use telegraft_generator::plan::draw::Draws;
use telegraft_history::{Completion, Consistency};
use tokio::time::{Instant, sleep, timeout};

use super::world::{Room, StressWorld};
use super::{ReadError, pages};

/// The random stream of the listeners' choices.
const RNG_STREAM: u64 = 0x115e;
/// The longest stay at one replica, in milliseconds.
const MAX_STAY_MS: u64 = 6_000;
/// The pause before the next replica.
const PAUSE: Duration = Duration::from_millis(50);
/// The longest time for which a listener sometimes stays away, in milliseconds. Messages may be
/// dropped meanwhile.
const MAX_OFFLINE_MS: u64 = 3_000;
/// After this time without a page, the listener asks its replica whether there is a new message.
const PAGE_TIMEOUT: Duration = Duration::from_millis(400);
/// How often in a row a replica may show a message to a read, and not deliver it. A pause of the
/// replica cannot cause more than one of these, because the replica has answered each read.
const MAX_UNDELIVERED: u32 = 4;

pub(super) struct Listener {
    world: Arc<StressWorld>,
    number: usize,
    caller: Caller,
    draws: Draws,
    /// The seq of the last message that the listener has received.
    last_seq: u64,
    no_more_messages: Stop,
}

impl Listener {
    pub(super) fn new(
        world: Arc<StressWorld>,
        number: usize,
        caller: Caller,
        no_more_messages: Stop,
    ) -> Self {
        Listener {
            draws: Draws::new(world.seed, RNG_STREAM, number as u64),
            world,
            number,
            caller,
            last_seq: 0,
            no_more_messages,
        }
    }

    /// Listens until it has the room's last message.
    pub(super) async fn run(mut self) {
        while !self.is_at_end() {
            let replica = self.draws.index_below(self.caller.routes.count());
            if let Err(failure) = self.listen_at(replica).await
                && let Some(through) = pages::dropped_through(&failure)
            {
                if !self.world.drops_messages || through <= self.last_seq {
                    self.report_violation(
                        replica,
                        &format!("{}, after seq {}", failure.failed, self.last_seq),
                    );
                }
                self.last_seq = self.last_seq.max(through);
            }
            sleep(PAUSE).await;
        }
    }

    fn room(&self) -> &Room {
        &self.world.rooms[self.number % self.world.rooms.len()]
    }

    fn parse(&self, replica: ReplicaIndex, page: &Bytes) -> Result<Completion, ReadError> {
        pages::parse_room_page(
            page,
            &self.world.nonce,
            &self.world.live,
            self.room().id,
            replica as u64 + 1,
        )
    }

    fn is_at_end(&self) -> bool {
        self.no_more_messages.is_stopped()
            && self.last_seq >= self.room().highest_seq.load(Ordering::Relaxed)
    }

    /// Subscribes at a replica, and takes its pages for a while.
    async fn listen_at(&mut self, replica: ReplicaIndex) -> Result<(), FailedTry> {
        let until = Instant::now() + Duration::from_millis(self.draws.below(MAX_STAY_MS));
        let consistency =
            [Consistency::Linearizable, Consistency::Local][self.draws.index_below(2)];
        let request = json!({
            "room_id": self.room().id,
            "after": self.last_seq,
            "limit": 1 + self.draws.below(20),
            "consistency": consistency,
        });
        let subscribing = async {
            let mut subscription =
                Subscription::open(&self.caller.routes, replica, request).await?;
            subscription
                .page()
                .await
                .map(|first_page| (subscription, first_page))
        };
        let Ok(subscribed) = timeout(SILENCE_LIMIT, subscribing).await else {
            return Ok(());
        };
        let (mut subscription, first_page) = subscribed?;
        // A subscription from seq 0 starts at the oldest retained message.
        let may_skip = self.last_seq == 0 && self.world.drops_messages;
        self.check_page(replica, &first_page, may_skip);
        let mut undelivered = 0;
        while !self.is_at_end() && (Instant::now() < until || undelivered > 0) {
            if let Ok(page) = timeout(PAGE_TIMEOUT, subscription.page()).await {
                self.check_page(replica, &page?, false);
                undelivered = 0;
            } else if !self.has_next_message(replica).await {
                undelivered = 0;
            } else if undelivered < MAX_UNDELIVERED {
                undelivered += 1;
            } else {
                let next = self.last_seq + 1;
                self.report_violation(
                    replica,
                    &format!("reads show seq {next}, and the subscription does not deliver it"),
                );
                return Ok(());
            }
        }
        if self.draws.below(4) == 0 {
            let offline = sleep(Duration::from_millis(self.draws.below(MAX_OFFLINE_MS)));
            self.no_more_messages.unless_stopped(offline).await;
        }
        Ok(())
    }

    /// Whether the replica has applied the message that must come next.
    async fn has_next_message(&self, replica: ReplicaIndex) -> bool {
        let path = pages::read_path(self.room().id, self.last_seq, 1, Consistency::Local, 0);
        let request = Request::get(&path);
        let mut tries = Tries::default();
        let Ok(page) = self.caller.once(&request, replica, &mut tries).await else {
            return false;
        };
        let page = self.parse(replica, &page);
        matches!(page, Ok(Completion::Read { values, .. }) if !values.is_empty())
    }

    fn check_page(&mut self, replica: ReplicaIndex, page: &Bytes, mut may_skip: bool) {
        let Ok(Completion::Read { values, .. }) = self.parse(replica, page) else {
            return self.report_violation(replica, "cannot parse a page");
        };
        for (seq, id) in values {
            let after = std::mem::replace(&mut self.last_seq, seq);
            if seq != after + 1 && !may_skip {
                self.report_violation(replica, &format!("seq {seq} follows seq {after}"));
            } else if let Some(other) = self.room().record_message_id(seq, &id) {
                self.report_violation(
                    replica,
                    &format!("seq {seq} is {id:?}, and was {other:?} for a client or subscriber"),
                );
            }
            may_skip = false;
            self.world.live.delivered.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn report_violation(&self, replica: ReplicaIndex, what: &str) {
        let room = self.room().id;
        let replica = replica + 1;
        let text = || format!("a subscriber of room {room} at replica {replica}: {what}");
        self.world.live.add_violation(text);
    }
}
