//! After the faults: waits until all replicas have caught up, and then reads every room and every
//! inbox completely from every replica that can be read.

use std::sync::Arc;
use std::time::Duration;

use telegraft_formats::systems::{Promise, Promises};
use telegraft_formats::workload::Targets;
use telegraft_generator::driver::telegraft::call::{Caller, Request};
use telegraft_generator::driver::telegraft::connections::Connections;
use telegraft_generator::driver::telegraft::inspector::{Inspector, leader};
use telegraft_generator::driver::telegraft::routes::{ReplicaIndex, Routes};
use telegraft_generator::driver::{Limits, Tries, Trouble};
use telegraft_history::{Completion, Consistency, Op};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::journal::Journal;
use super::live::LiveState;
use super::pages::{self, ReadOutcome};
use super::single_attempt_limits;
use super::world::Accounts;
use super::{ReadError, RunFailure};
use crate::check::interface::stall::{StallDetector, index_if_caught_up};

/// How long the replicas may show no progress after the faults. A replica that was down may have to
/// replay the whole run.
pub(super) const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the final reads follow changes of the leader.
const RETRY_TIMEOUT: Duration = Duration::from_secs(20);
/// How often the replicas are polled.
const POLL: Duration = Duration::from_millis(50);
/// The time limits for reading a page. The replicas have nothing else to do.
const PAGE_LIMITS: Limits = single_attempt_limits(Duration::from_secs(20));
/// The time limits for a read that only makes the leader commit.
const COMMIT_READ_LIMITS: Limits = single_attempt_limits(Duration::from_secs(2));
/// The number of messages on a page of small messages.
const PAGE_SIZE: u32 = 500;
/// The number of messages on a page of large messages.
const BALLAST_PAGE_SIZE: u32 = 50;

/// Reads all rooms and inboxes from all replicas.
#[derive(Clone, Debug)]
pub(super) struct Readers {
    pub(super) promises: Promises,
    pub(super) connections: Connections,
    pub(super) routes: Arc<Routes>,
    pub(super) inspector: Inspector,
    pub(super) journal: Arc<Journal>,
    pub(super) live: Arc<LiveState>,
    pub(super) nonce: String,
    /// The ids of the rooms with small messages.
    pub(super) rooms: Vec<u64>,
    /// The id of the room with large messages.
    pub(super) ballast_room: u64,
    /// The ids of the users whose inboxes are read.
    pub(super) users: Vec<u64>,
}

/// Retries the final reads while `is_retryable` accepts their error. A busy machine can cause an
/// election after the last fault.
async fn retry_during_elections<F>(
    slowness: u32,
    is_retryable: fn(Trouble) -> bool,
    read: impl Fn() -> F,
) -> Result<(), RunFailure>
where
    F: Future<Output = Result<(), RunFailure>>,
{
    // The time counts from the first failure, because a deposed leader may never answer.
    let mut first_failure = None;
    loop {
        let result = read().await;
        let Err(RunFailure::Read {
            reason: ReadError::Request(failed),
            ..
        }) = &result
        else {
            return result;
        };
        let failing_since = *first_failure.get_or_insert_with(Instant::now);
        if !is_retryable(failed.trouble) || failing_since.elapsed() >= RETRY_TIMEOUT * slowness {
            return result;
        }
        sleep(POLL).await;
    }
}

impl Readers {
    pub(super) fn new(
        urls: &[String],
        promises: Promises,
        nonce: &str,
        journal: &Arc<Journal>,
        accounts: &Accounts,
    ) -> Result<Readers, RunFailure> {
        Ok(Readers {
            promises,
            connections: Connections::default(),
            routes: Arc::new(Routes::new(urls, Targets::Any)?),
            inspector: Inspector::new(urls),
            journal: Arc::clone(journal),
            live: Arc::default(),
            nonce: nonce.to_owned(),
            rooms: accounts.rooms.clone(),
            ballast_room: accounts.ballast_room,
            users: accounts.users.iter().map(|user| user.id).collect(),
        })
    }

    /// Returns a caller whose first choice is the replica at `replica_index`.
    pub(super) fn caller(&self, replica_index: ReplicaIndex) -> Caller {
        Caller::new(
            self.connections.clone(),
            Arc::clone(&self.routes),
            replica_index,
        )
    }

    /// Waits until there is a leader and all replicas have applied its whole log. Returns the last
    /// index.
    ///
    /// # Errors
    /// When the cluster makes no progress for `stall_timeout`. The error has the state of each
    /// replica.
    pub(super) async fn wait_until_settled(
        &self,
        stall_timeout: Duration,
    ) -> Result<u64, RunFailure> {
        let ids: Vec<_> = (1..=self.inspector.replicas()).collect();
        let mut stall_detector = StallDetector::new(stall_timeout);
        let mut previous_index = None;
        loop {
            let statuses = self.inspector.statuses().await;
            let index = leader(&statuses).and(index_if_caught_up(&statuses, ids.len()));
            // Require this twice with the same index: a write may still be in a mailbox and in no
            // log.
            if index == previous_index
                && let Some(index) = index
            {
                return Ok(index);
            }
            previous_index = index;
            if stall_detector.has_stalled(&statuses) {
                let waited_s = stall_detector.began.elapsed().as_secs();
                let headline = format!("the cluster did not recover within {waited_s} s:");
                let reason = stall_detector.explain(&headline, &statuses, &ids);
                return Err(RunFailure::Stalled(reason));
            }
            if index.is_none()
                && let Some((id, term)) = stall_detector.leader_to_read(&statuses)
            {
                // The page begins after the end of the room, so it is empty.
                let has_read = self
                    .read_room_after(id, self.rooms[0], 1 << 30, COMMIT_READ_LIMITS)
                    .await;
                stall_detector.last_read_term = if has_read { Some(term) } else { None };
            }
            sleep(POLL).await;
        }
    }

    /// Reads every room and every inbox from every replica, page by page, and the digests at
    /// `index`. Writes all responses into the history.
    ///
    /// # Errors
    /// When a replica does not answer.
    pub(super) async fn read_all(&self, index: u64, slowness: u32) -> Result<(), RunFailure> {
        let mut tasks = JoinSet::new();
        for (consistency, promise) in [
            (Consistency::Local, Promise::LocalReads),
            (Consistency::Linearizable, Promise::AnyReplica),
        ] {
            if !self.promises.has(promise) {
                continue;
            }
            for replica_index in 0..self.routes.count() {
                let readers = self.clone();
                tasks.spawn(async move {
                    // Only Telegraft specifies which failures an election causes.
                    let is_retryable = if readers.promises.has(Promise::Metrics) {
                        |error_kind| matches!(error_kind, Trouble::Status(503 | 504))
                    } else {
                        Trouble::is_transient
                    };
                    let read = || readers.read_from_replica(replica_index, consistency, index);
                    retry_during_elections(slowness, is_retryable, read).await
                });
            }
        }
        if !self.promises.has(Promise::AnyReplica) {
            let readers = self.clone();
            tasks.spawn(async move {
                let read = || readers.read_from_leader();
                retry_during_elections(slowness, Trouble::is_transient, read).await
            });
        }
        while let Some(read) = tasks.join_next().await {
            read.map_err(RunFailure::FinalReadsPanicked)??;
        }
        if !self.promises.has(Promise::Digest) {
            return Ok(());
        }
        let ids: Vec<u64> = (1..=self.routes.count() as u64).collect();
        let digests = self.inspector.digests(ids.clone(), index).await;
        for (id, response) in &digests {
            self.journal.digest(*id, response.index, &response.digest);
        }
        match ids.iter().find(|id| !digests.contains_key(id)) {
            Some(&replica) => Err(RunFailure::NoDigest { replica, index }),
            None => Ok(()),
        }
    }

    /// Reads everything from the leader.
    async fn read_from_leader(&self) -> Result<(), RunFailure> {
        let number = match leader(&self.inspector.statuses().await) {
            Some((number, _term)) => number,
            None => 1,
        };
        let replica_index = usize::try_from(number - 1).expect("replicas are few");
        self.read_from_replica(replica_index, Consistency::Linearizable, 0)
            .await
    }

    /// Reads the rest of a room from one replica during the load. Returns whether the replica has
    /// answered.
    pub(super) async fn read_room_after(
        &self,
        replica: u64,
        room: u64,
        after: u64,
        limits: Limits,
    ) -> bool {
        let replica_index = usize::try_from(replica - 1).expect("replicas are few");
        let reader = self.reader(replica_index, Consistency::Linearizable, limits);
        reader.read_room(room, after, PAGE_SIZE, 0).await.is_ok()
    }

    fn reader(
        &self,
        replica_index: ReplicaIndex,
        consistency: Consistency,
        limits: Limits,
    ) -> ReplicaReader<'_> {
        let mut caller = self.caller(replica_index);
        caller.limits = limits.extended(caller.routes.margin);
        ReplicaReader {
            readers: self,
            process: self.journal.new_process(),
            caller,
            replica_index,
            consistency,
        }
    }

    /// Reads every room from one replica, and its part of the inboxes.
    async fn read_from_replica(
        &self,
        replica_index: ReplicaIndex,
        consistency: Consistency,
        min_index: u64,
    ) -> Result<(), RunFailure> {
        let reader = self.reader(replica_index, consistency, PAGE_LIMITS);
        let rooms = self.rooms.iter().map(|room| (*room, PAGE_SIZE));
        for (room, limit) in rooms.chain([(self.ballast_room, BALLAST_PAGE_SIZE)]) {
            reader.read_room(room, 0, limit, min_index).await?;
        }
        if !self.promises.has(Promise::Inbox) {
            return Ok(());
        }
        let splits_inboxes =
            consistency != Consistency::Local && self.promises.has(Promise::AnyReplica);
        for (user_index, user) in self.users.iter().enumerate() {
            // An inbox repeats the messages of rooms for each member. So a linearizable read from
            // one replica is enough, and local reads are made from all replicas.
            if !splits_inboxes || user_index % self.routes.count() == replica_index {
                reader.read_inbox(*user).await?;
            }
        }
        Ok(())
    }
}

/// Reads from one replica with one consistency, as one process of the history.
struct ReplicaReader<'a> {
    readers: &'a Readers,
    process: u64,
    caller: Caller,
    replica_index: ReplicaIndex,
    consistency: Consistency,
}

impl ReplicaReader<'_> {
    /// Reads a room page by page.
    async fn read_room(
        &self,
        room: u64,
        mut after: u64,
        limit: u32,
        min_index: u64,
    ) -> Result<(), RunFailure> {
        loop {
            let op = Op::Read {
                room,
                after,
                limit,
                consistency: self.consistency,
                replica: self.replica_index as u64 + 1,
                min_index,
            };
            let path = pages::read_path(room, after, limit, self.consistency, min_index);
            let next = match self.request_page(&op, &path).await? {
                ReadOutcome::Completed(Completion::Read { values, .. })
                    if values.len() == limit as usize =>
                {
                    values.last().map_or(after, |(seq, _)| *seq)
                }
                ReadOutcome::Dropped { through } => through,
                // A page that is not full is the last one.
                ReadOutcome::Completed(_) => after,
            };
            if next <= after {
                return Ok(());
            }
            after = next;
        }
    }

    /// Reads an inbox page by page.
    async fn read_inbox(&self, user: u64) -> Result<(), RunFailure> {
        let mut after = 0;
        loop {
            let op = Op::Inbox {
                user,
                after,
                limit: PAGE_SIZE,
                consistency: self.consistency,
                replica: self.replica_index as u64 + 1,
            };
            let path = pages::inbox_path(user, after, PAGE_SIZE, self.consistency);
            match self.request_page(&op, &path).await? {
                ReadOutcome::Dropped { through } if through > after => after = through,
                ReadOutcome::Completed(Completion::Inbox { values, cursor, .. })
                    if values.len() == PAGE_SIZE as usize && cursor > after =>
                {
                    after = cursor;
                }
                _ => return Ok(()),
            }
        }
    }

    /// Reads one page and writes the operation into the history.
    async fn request_page(&self, op: &Op, path: &str) -> Result<ReadOutcome, RunFailure> {
        let Readers { journal, live, .. } = self.readers;
        let request = Request::get(path);
        let mut tries = Tries::default();
        journal.invoke(self.process, op);
        let response = self
            .caller
            .try_once(&request, self.replica_index, &mut tries)
            .await;
        if let Some(through) = response.as_ref().err().and_then(pages::dropped_through) {
            journal.dropped(self.process, op, through);
            return Ok(ReadOutcome::Dropped { through });
        }
        if let Err(attempt) = &response {
            live.read_failed(op.kind(), attempt.failed.trouble);
        }
        let response = response.map_err(|attempt| ReadError::Request(attempt.failed));
        let page = response.and_then(|bytes| pages::parse(op, &bytes, &self.readers.nonce, live));
        journal.complete(self.process, op, page.as_ref().unwrap_or(&Completion::Fail));
        page.map(ReadOutcome::Completed)
            .map_err(|reason| RunFailure::Read {
                replica: self.replica_index as u64 + 1,
                path: path.to_owned(),
                reason,
            })
    }
}
