//! A client's reads: pages of rooms and inboxes, with any consistency, from one replica each.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Kind;
use telegraft_generator::driver::telegraft::call::Request;
use telegraft_generator::driver::telegraft::routes::ReplicaIndex;
use telegraft_generator::driver::{Tries, Trouble};
use telegraft_history::{Completion, Consistency, Op};
use tokio::time::Instant;

use super::{MAX_PAGE_SIZE, PROBE_LIMITS, READ_LIMITS, StressClient};
use crate::jobs::stress::live::ReadSource;
use crate::jobs::stress::pages::{self, ReadOutcome};
use crate::jobs::stress::world::Room;

impl StressClient {
    /// Reads a page of a random room.
    pub(super) async fn read(&mut self) {
        let world = Arc::clone(&self.world);
        let mut room_index = self.draws.index_below(world.rooms.len());
        let mut consistency = self.draw_consistency();
        let mut min_index = 0;
        if let Some(last_write) = self.last_write
            && world.promises.has(Promise::LocalReads)
            && self.draws.below(3) == 0
        {
            // A replica that lags must wait for the client's own write if it is asked for that
            // index.
            room_index = last_write.room_index;
            min_index = last_write.log_index;
            consistency = Consistency::Local;
        }
        let room = &world.rooms[room_index];
        let highest_seq = room.highest_seq.load(Ordering::Relaxed);
        // Mostly read near the end of the room. Sometimes read from its start, past its end, or
        // anywhere.
        let after = match self.draws.below(20) {
            0 => 0,
            1 => highest_seq + self.draws.below(MAX_PAGE_SIZE),
            2 => self.draws.below(highest_seq + 1),
            _ => highest_seq.saturating_sub(self.draws.below(MAX_PAGE_SIZE)),
        };
        let limit = u32::try_from(1 + self.draws.below(MAX_PAGE_SIZE)).expect("pages are small");
        self.read_page(room, after, limit, consistency, min_index)
            .await;
    }

    /// Reads a page of a room from the next replica.
    pub(super) async fn read_page(
        &mut self,
        room: &Room,
        after: u64,
        limit: u32,
        consistency: Consistency,
        min_index: u64,
    ) {
        let replica_index = self.next_replica();
        let op = Op::Read {
            room: room.id,
            after,
            limit,
            consistency,
            replica: replica_index as u64 + 1,
            min_index,
        };
        let path = pages::read_path(room.id, after, limit, consistency, min_index);
        let outcome = self.request_page(op, &path, replica_index).await;
        if let ReadOutcome::Completed(Completion::Read { values, .. }) = outcome
            && let Some((seq, _)) = values.last()
        {
            room.raise_highest_seq(*seq);
        }
    }

    /// Reads the next page of a user's inbox.
    pub(super) async fn read_inbox(&mut self) {
        let world = Arc::clone(&self.world);
        // Each client reads for two users only, so that their cursors advance.
        let count = world.users.len();
        let user_index = (self.number as usize + self.draws.index_below(2)) % count;
        let user = world.users[user_index].id;
        let after = self.cursors.get(&user).copied().unwrap_or(0);
        let replica_index = self.next_replica();
        let limit =
            u32::try_from(1 + self.draws.below(2 * MAX_PAGE_SIZE)).expect("pages are small");
        let consistency = self.draw_consistency();
        let op = Op::Inbox {
            user,
            after,
            limit,
            consistency,
            replica: replica_index as u64 + 1,
        };
        let path = pages::inbox_path(user, after, limit, consistency);
        let next = match self.request_page(op, &path, replica_index).await {
            ReadOutcome::Completed(Completion::Inbox { cursor, .. }) => cursor,
            ReadOutcome::Completed(_) => after,
            // Mostly start again with 0: the offered cursor is often outdated before the next read.
            ReadOutcome::Dropped { through } if self.draws.below(4) == 0 => through,
            ReadOutcome::Dropped { .. } => 0,
        };
        self.cursors.insert(user, next);
    }

    /// Asks the replica at `replica_index`, without retries: a failed read had no effect.
    async fn request_page(
        &mut self,
        op: Op,
        path: &str,
        replica_index: ReplicaIndex,
    ) -> ReadOutcome {
        let world = Arc::clone(&self.world);
        let request = Request::get(path);
        let limits = if self.is_probe {
            PROBE_LIMITS
        } else {
            READ_LIMITS
        };
        self.caller.limits = limits.extended(self.caller.routes.margin);
        let mut tries = Tries::default();
        let began = Instant::now();
        let (kind, source, consistency, min_index) = match op {
            Op::Inbox {
                user, consistency, ..
            } => (Kind::Inbox, ReadSource::Inbox(user), consistency, 0),
            Op::Read {
                room,
                consistency,
                min_index,
                ..
            } => (Kind::Read, ReadSource::Room(room), consistency, min_index),
            Op::Send { .. } => unreachable!("only reads are asked"),
        };
        let replica = replica_index as u64 + 1;
        let incarnation = world.live.incarnation(replica);
        // Look this up before the request, because a later response to another client proves
        // nothing about this read.
        let had_served = world.live.has_served(replica, source, incarnation);
        world.journal.invoke(self.process, &op);
        let response = tokio::select! {
            biased;
            response = self.caller.try_once(&request, replica_index, &mut tries) => Some(response),
            () = world.stop.stopped() => None,
        };
        let completion = match response {
            None => Completion::Fail,
            Some(Ok(bytes)) => {
                world.live.note_served(replica, source, incarnation);
                if kind == Kind::Read && consistency.is_fresh() {
                    world.live.successes().record_read(began);
                }
                pages::parse(&op, &bytes, &world.nonce, &world.live).unwrap_or_else(|why| {
                    world.live.add_violation(|| format!("{op:?}: {why}"));
                    Completion::Fail
                })
            }
            Some(Err(attempt)) => {
                if let Some(through) = pages::dropped_through(&attempt) {
                    // The history checker decides whether the cluster may drop these messages.
                    world.journal.dropped(self.process, &op, through);
                    world.live.reads_of_dropped.fetch_add(1, Ordering::Relaxed);
                    self.record_outcome(kind, &Completion::Fail, began, &tries);
                    return ReadOutcome::Dropped { through };
                }
                let failed = attempt.failed;
                world.live.read_failed(op.kind(), failed.trouble);
                let is_fresh_read = consistency != Consistency::Local || min_index > 0;
                // A local read may fail on a replica that was just started and has not applied its
                // log yet, but not if the same process has answered for the source before.
                let source_must_exist = is_fresh_read
                    || (had_served && world.live.has_served(replica, source, incarnation));
                let is_violation = match failed.trouble {
                    Trouble::Status(404) => source_must_exist,
                    Trouble::Status(status) => status < 500 && status != 408,
                    _ => false,
                };
                if is_violation {
                    world
                        .live
                        .add_violation(|| format!("{op:?} was rejected: {failed}"));
                }
                Completion::Fail
            }
        };
        world.journal.complete(self.process, &op, &completion);
        self.record_outcome(kind, &completion, began, &tries);
        ReadOutcome::Completed(completion)
    }

    /// Draws the consistency of a read.
    fn draw_consistency(&mut self) -> Consistency {
        let drawn = match self.draws.below(10) {
            0..4 => Consistency::Linearizable,
            4..6 => Consistency::Lease,
            _ => Consistency::Local,
        };
        if pages::supports_consistency(self.world.promises, drawn) {
            drawn
        } else {
            Consistency::Linearizable
        }
    }
}
