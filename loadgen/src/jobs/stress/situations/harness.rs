//! The actions of the scripts. Each acts on the cluster or waits for an effect, and notes a step
//! for the user.

mod links;
mod sends;

use std::collections::{BTreeMap, BTreeSet};
use std::slice;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{EventKind, Word as _};
use telegraft_generator::driver::START_LIMIT;
use telegraft_generator::driver::telegraft::inspector::{Inspector, Statuses, leader};
use telegraft_testbed::{LocalCluster, LocalError};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::bugs::Bug;
use super::clients::Clients;
use super::observed_status::{ObservedStatus, Pace};
use crate::check::interface::stall::StallDetector;
use crate::jobs::stress::RunFailure;
use crate::jobs::stress::leaders::CONFIRMATION;
use crate::jobs::stress::live::BrokenRule;
use crate::jobs::stress::sequence::Actions;

/// The pause between two polls of the replicas.
const POLL: Duration = Duration::from_millis(8);
/// More entries than most programs put into one AppendEntries.
pub(super) const MANY_ENTRIES: usize = 200;
/// The entries that a cut-off leader cannot commit. They outnumber those that its successors append
/// meanwhile.
pub(super) const UNCOMMITTED_ENTRIES: usize = 25;
const DEPOSED: &str = "the leader was deposed during a step";
/// A delay that no message outlasts.
const FOR_EVER: Duration = Duration::from_secs(3600);

/// Why a script has not reached its situation.
#[derive(Debug, thiserror::Error)]
pub(in crate::jobs::stress) enum ScriptError {
    /// An election or a race had another outcome than the script needs.
    #[error("{0}")]
    LostRace(&'static str),
    #[error("timed out waiting until {0}")]
    Timeout(String),
    /// The program works in a way that rules the situation out.
    #[error("{0}")]
    RuledOut(String),
    /// A replica has crashed.
    #[error("{0}")]
    Crash(String),
    /// The cluster has not started, or not recovered.
    #[error("{0}")]
    Failure(String),
    #[error(transparent)]
    Cluster(#[from] LocalError),
    #[error(transparent)]
    Run(#[from] RunFailure),
}

pub(in crate::jobs::stress) type ScriptResult<T = ()> = Result<T, ScriptError>;

/// Abandons this attempt unless the situation is as planned. `otherwise` says what has happened
/// instead.
pub(in crate::jobs::stress) fn require(is_planned: bool, otherwise: &'static str) -> ScriptResult {
    if is_planned {
        Ok(())
    } else {
        Err(ScriptError::LostRace(otherwise))
    }
}

/// Something that a script has done or seen.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Step {
    /// The time since the first line of the history.
    pub(super) at_ms: u128,
    pub(super) text: String,
}

/// A cluster for one try of a script. Dropping it kills the replicas.
pub(super) struct Harness {
    pub(super) observed: ObservedStatus,
    pub(super) pace: Pace,
    /// How long the cluster may make no progress while the script waits for it.
    pub(super) stall_timeout: Duration,
    /// The time of the first fault, since the first line of the history.
    pub(super) first_fault: Option<Duration>,
    /// The number of this attempt, from 1.
    pub(super) attempt: u32,
    /// Whether a correct program may lose the script's races in every try, for example because it
    /// dials slowly.
    pub(super) may_skip: bool,
    /// The script's bugs, without those that the outcome of a step has ruled out.
    pub(super) suspects: Vec<Bug>,
    pub(super) steps: Vec<Step>,
    pub(super) clients: Clients,
    /// The sends that are in flight in the background.
    pending_sends: JoinSet<bool>,
    cluster: LocalCluster,
    /// One for each replica, so that a paused one delays no poll.
    inspectors: BTreeMap<NodeId, Inspector>,
    /// The replicas that have a link.
    linked: Vec<NodeId>,
    down: BTreeSet<NodeId>,
    paused: BTreeSet<NodeId>,
    /// The replicas that have missed the last poll.
    unresponsive: Vec<NodeId>,
    /// Whether any status had a last index above its applied index.
    has_shown_unapplied: bool,
    began: Instant,
}

/// Formats replicas: `1, 2 and 3`.
fn ids_text(ids: &[NodeId]) -> String {
    let mut ids: Vec<String> = ids.iter().map(NodeId::to_string).collect();
    ids.sort();
    match ids.pop() {
        Some(last) if !ids.is_empty() => format!("{} and {last}", ids.join(", ")),
        last => last.unwrap_or_default(),
    }
}

// Watching
impl Harness {
    pub(super) fn new(cluster: LocalCluster, clients: Clients, pace: Pace) -> Harness {
        let replicas = cluster.replicas().into_iter();
        let inspectors: BTreeMap<_, _> = replicas
            .map(|replica| (replica.id, Inspector::new(slice::from_ref(&replica.url))))
            .collect();
        let mut harness = Harness {
            observed: ObservedStatus::default(),
            pace,
            stall_timeout: pace.stall_timeout(),
            first_fault: None,
            attempt: 1,
            may_skip: false,
            suspects: Vec::new(),
            steps: Vec::new(),
            clients,
            pending_sends: JoinSet::new(),
            linked: inspectors.keys().copied().collect(),
            inspectors,
            cluster,
            down: BTreeSet::new(),
            paused: BTreeSet::new(),
            unresponsive: Vec::new(),
            has_shown_unapplied: false,
            began: Instant::now(),
        };
        harness.record_fault(EventKind::Start, &harness.all(), "start");
        harness.first_fault = None;
        harness
    }

    pub(super) fn note(&mut self, text: String) {
        let at_ms = self.began.elapsed().as_millis();
        self.steps.push(Step { at_ms, text });
    }

    /// Notes a fault of replicas, in the history too.
    fn record_fault(&mut self, kind: EventKind, ids: &[NodeId], verb: &str) {
        self.first_fault.get_or_insert(self.began.elapsed());
        for id in ids {
            self.clients
                .readers
                .journal
                .nemesis(kind.name(), Some(*id), "");
            self.observed.statuses.remove(id);
        }
        self.note(format!("{verb} {}", ids_text(ids)));
    }

    /// Whether the replica is neither killed nor paused.
    fn is_running(&self, id: NodeId) -> bool {
        !self.down.contains(&id) && !self.paused.contains(&id)
    }

    async fn fetch_statuses(&self) -> Statuses {
        let running = self
            .inspectors
            .iter()
            .filter(|(id, _)| self.is_running(**id));
        let requests = running.map(|(id, inspector)| async {
            // Each inspector has a single replica, which it numbers 1.
            let status = inspector.statuses().await.remove(&1)?;
            Some((*id, status))
        });
        join_all(requests).await.into_iter().flatten().collect()
    }

    /// Polls the running replicas, and updates `observed`.
    pub(super) async fn poll(&mut self) -> ScriptResult {
        if let Some((_, output)) = self.cluster.ended().into_iter().next() {
            return Err(ScriptError::Crash(output));
        }
        let live = &self.clients.readers.live;
        let statuses = live.check_poll(self.fetch_statuses()).await;
        // A replica may miss a poll on a busy machine, so the scripts go on with its last status.
        self.unresponsive = self.observed.statuses.keys().copied().collect();
        self.unresponsive.retain(|id| !statuses.contains_key(id));
        for (id, status) in statuses {
            let is_known_leader = self.observed.leads(id) && self.observed.term(id) == status.term;
            if status.leads() && !is_known_leader {
                let term = status.term;
                let last = status.last_index;
                self.note(format!(
                    "{id} leads term {term}, and its log ends at {last}"
                ));
            }
            self.has_shown_unapplied |= status.last_index > status.applied_index;
            self.observed.statuses.insert(id, status);
        }
        Ok(())
    }

    /// Polls until `has_happened` holds. Returns false if `limit` passes first.
    pub(super) async fn wait_up_to(
        &mut self,
        limit: Duration,
        has_happened: impl Fn(&ObservedStatus) -> bool,
    ) -> ScriptResult<bool> {
        let deadline = Instant::now() + limit;
        loop {
            // On a busy machine the poll itself may outlast the limit, so the last one begins after
            // it.
            let is_last = Instant::now() >= deadline;
            self.poll().await?;
            if has_happened(&self.observed) || is_last {
                return Ok(has_happened(&self.observed));
            }
            // A poll must fit into the time that a message needs on a slow link.
            sleep(POLL.min(self.pace.delay / 2)).await;
        }
    }

    /// Polls until `has_happened` holds. Fails if the cluster stalls or violates a guarantee.
    pub(super) async fn wait_until(
        &mut self,
        awaited: &str,
        has_happened: impl Fn(&ObservedStatus) -> bool,
    ) -> ScriptResult {
        let mut stall_detector = StallDetector::new(self.stall_timeout);
        while !self.wait_up_to(POLL, &has_happened).await? {
            self.check_progress(&mut stall_detector, awaited).await?;
        }
        Ok(())
    }

    /// Like [`wait_until`](Self::wait_until), but also fails if `leader` is deposed first.
    pub(super) async fn wait_while_leading(
        &mut self,
        leader: NodeId,
        awaited: &str,
        has_happened: impl Fn(&ObservedStatus) -> bool,
    ) -> ScriptResult {
        let term = self.observed.term(leader);
        self.wait_until(awaited, |observed| {
            has_happened(observed) || observed.is_deposed(leader, term)
        })
        .await?;
        require(has_happened(&self.observed), DEPOSED)
    }

    /// Fails if the cluster has violated a guarantee, or has stalled. Prompts the leaders first,
    /// so that no wait fails for lack of a request.
    async fn check_progress(
        &mut self,
        stall_detector: &mut StallDetector,
        awaited: &str,
    ) -> ScriptResult {
        let is_sound = self.clients.readers.live.violations().is_empty();
        require(is_sound, "a status showed a violation")?;
        let mut ids = self.linked.clone();
        ids.retain(|id| self.is_running(*id));
        let mut statuses = self.observed.statuses.clone();
        statuses.retain(|id, _| ids.contains(id) && !self.unresponsive.contains(id));
        if !stall_detector.has_stalled(&statuses) {
            if stall_detector.take_prompt() {
                self.prompt_leaders(&ids).await;
            }
            return Ok(());
        }
        let reason = stall_detector.explain(awaited, &statuses, &ids);
        Err(ScriptError::Timeout(reason.to_string()))
    }

    /// Gives messages time to travel, where no status shows that they have arrived.
    pub(super) async fn poll_for(&mut self, time: Duration) -> ScriptResult {
        self.wait_up_to(time, |_| false).await.map(drop)
    }

    /// Waits until one of these replicas leads, and returns it.
    pub(super) async fn elect(&mut self, among: &[NodeId]) -> ScriptResult<NodeId> {
        let awaited = format!("a leader is elected among {}", ids_text(among));
        self.wait_until(&awaited, |observed| observed.leader(among).is_some())
            .await?;
        Ok(self.observed.leader(among).expect("it was just seen"))
    }

    /// Commits a message on all these replicas, and returns their leader.
    pub(super) async fn commit_on_all(&mut self, among: &[NodeId]) -> ScriptResult<NodeId> {
        let leader = self.serve(among).await?;
        self.wait_for_catch_up(leader, among).await?;
        Ok(leader)
    }

    /// Waits until these replicas have applied the leader's whole log.
    pub(super) async fn wait_for_catch_up(
        &mut self,
        leader: NodeId,
        among: &[NodeId],
    ) -> ScriptResult {
        let awaited = format!("{} have applied their leader's log", ids_text(among));
        self.wait_while_leading(leader, &awaited, |observed| {
            observed.have_caught_up(leader, among)
        })
        .await
    }

    /// Commits a first message everywhere. Returns all replicas, the leader first.
    pub(super) async fn begin<const N: usize>(&mut self) -> ScriptResult<[NodeId; N]> {
        let mut all = self.all();
        let leader = self.commit_on_all(&all).await?;
        all.sort_by_key(|id| *id != leader);
        Ok(all.try_into().expect("the script names each replica"))
    }
}

// Processes
impl Harness {
    pub(super) async fn kill(&mut self, ids: &[NodeId]) -> ScriptResult {
        self.record_fault(EventKind::Kill, ids, "kill");
        self.down.extend(ids);
        Ok(self.cluster.kill_together(ids).await?)
    }

    pub(super) async fn restart(&mut self, id: NodeId) -> ScriptResult {
        self.kill(&[id]).await?;
        self.start(&[id]).await
    }

    pub(super) async fn pause(&mut self, id: NodeId) -> ScriptResult {
        self.record_fault(EventKind::Pause, &[id], "pause");
        self.paused.insert(id);
        Ok(self.cluster.pause(id).await?)
    }

    pub(super) async fn resume(&mut self, id: NodeId) -> ScriptResult {
        if self.paused.remove(&id) {
            self.record_fault(EventKind::Resume, &[id], "resume");
            self.cluster.resume(id).await?;
        }
        Ok(())
    }
}

impl Actions for Harness {
    const CLUSTER_KILLS: usize = 3;

    fn all(&self) -> Vec<NodeId> {
        self.inspectors.keys().copied().collect()
    }

    async fn roles(&mut self) -> ScriptResult<(NodeId, Vec<NodeId>)> {
        let leader = self.commit_on_all(&self.all()).await?;
        Ok((leader, self.without(&[leader])))
    }

    async fn block_replies_to(&mut self, leader: NodeId) -> ScriptResult {
        let start = self.observed.last_index(leader);
        let followers = self.without(&[leader]);
        for follower in &followers {
            self.slow_link(leader, *follower)?;
        }
        self.open_writes(leader, 3).await?;
        let has_arrived =
            |observed: &ObservedStatus| followers.iter().any(|id| observed.last_index(*id) > start);
        self.wait_while_leading(leader, "a follower has a pending write", has_arrived)
            .await
    }

    async fn cut_off(&mut self, ids: &[NodeId]) -> ScriptResult {
        self.link_only(&self.without(ids))
    }

    async fn start_uncommittable_writes(&mut self, leader: NodeId) -> ScriptResult {
        // A leader may append nothing more until its earlier entries are committed.
        self.try_open_writes(leader, 3).await.map(drop)
    }

    async fn send_many(&mut self, leader: NodeId) -> ScriptResult {
        self.send(leader, MANY_ENTRIES).await
    }

    async fn pause_leader(&mut self, leader: NodeId) -> ScriptResult {
        self.pause(leader).await?;
        self.cut_off(&[leader]).await
    }

    async fn kill_after_sends(&mut self, leader: NodeId, ids: &[NodeId]) -> ScriptResult {
        // The more sends are open, the sooner a leader that acknowledges too early is ahead of its
        // followers.
        let count = if ids == self.all() {
            1
        } else {
            UNCOMMITTED_ENTRIES
        };
        self.send(leader, count).await?;
        self.kill(ids).await
    }

    /// Starts the replicas, and waits until they respond.
    async fn start(&mut self, ids: &[NodeId]) -> ScriptResult {
        for id in ids {
            self.record_fault(EventKind::Start, &[*id], "start");
            self.down.remove(id);
            self.clients.readers.live.replica_starts(*id);
            self.cluster.restart(*id).await?;
        }
        let all_respond =
            |observed: &ObservedStatus| ids.iter().all(|id| observed.statuses.contains_key(id));
        if !self.wait_up_to(START_LIMIT, all_respond).await? {
            return Err(ScriptError::Timeout(format!(
                "a status arrives from {}",
                ids_text(ids)
            )));
        }
        Ok(())
    }

    async fn serve(&mut self, among: &[NodeId]) -> ScriptResult<NodeId> {
        let awaited = format!(
            "a leader among {} serves a read and a send",
            ids_text(among)
        );
        let mut stall_detector = StallDetector::new(self.stall_timeout);
        // A leader that was deposed meanwhile may never answer.
        let limit = self.pace.election_times(2) + Duration::from_secs(1);
        loop {
            self.poll().await?;
            self.check_progress(&mut stall_detector, &awaited).await?;
            if let Some(leader) = self.observed.leader(among) {
                // A leader without an entry of its own term may refuse reads until it gets a send.
                let has_read = self.clients.read(leader, limit).await;
                let has_sent = self.clients.send(leader, limit).await;
                if has_sent && has_read {
                    self.note(format!("{leader} serves a read, and acknowledges a send"));
                    return Ok(leader);
                }
            }
            sleep(POLL).await;
        }
    }

    async fn read_from_old_leader(&mut self, old: NodeId) -> ScriptResult {
        self.note(format!("read from {old}"));
        let limit = self.pace.election_times(1) + self.pace.round_trips(1) / 2;
        let read = self.clients.read(old, limit);
        let waking = async {
            sleep(self.pace.round_trips(1) / 2).await;
            self.resume(old).await
        };
        let (_, resumed) = tokio::join!(read, waking);
        resumed
    }
}

// Final checks
impl Harness {
    /// If two replicas lead one term, polls until that is confirmed as a violation or has ended.
    pub(super) async fn confirm_two_leaders(&mut self) -> ScriptResult {
        let live = Arc::clone(&self.clients.readers.live);
        let is_resolved = |observed: &ObservedStatus| {
            !observed.has_two_leaders() || !live.violations().is_empty()
        };
        self.wait_up_to(3 * CONFIRMATION, is_resolved)
            .await
            .map(drop)
    }

    /// Reports a violation if a replica that has missed acknowledged sends leads a later term
    /// without them. A voter with a snapshot accepts no entry of such a leader, so no client would
    /// ever see the loss.
    pub(super) fn check_outdated(&self, id: NodeId, term: u64, committed: u64) {
        let last = self.observed.last_index(id);
        if self.observed.leads(id) && self.observed.term(id) > term && last < committed {
            let live = &self.clients.readers.live;
            live.add_violation_of(BrokenRule::LeaderCompleteness, || format!(
                "outdated-leader: Replica {id} was elected with a log that ends at {last}, but entry {committed} was committed before.\n  \
                 The rule: A leader has all entries that were committed in earlier terms."
            ).into());
        }
    }

    /// Reads from the newest leader, without waiting for a recovery that may never come. This tells
    /// a stale read from a loss.
    pub(super) async fn read_leader(&mut self) {
        if let Some((id, _)) = leader(&self.observed.statuses) {
            self.clients.read(id, self.pace.short_stall_timeout()).await;
        }
    }

    /// Ends all faults, waits until the replicas have caught up, and reads everything.
    pub(super) async fn repair_and_read(&mut self) -> ScriptResult {
        self.heal_all()?;
        for id in self.all() {
            self.resume(id).await?;
        }
        let down: Vec<_> = self.down.iter().copied().collect();
        self.start(&down).await?;
        // The final reads would wait long for a leader that does not serve.
        self.serve(&self.all()).await.map_err(|error| match error {
            ScriptError::Timeout(_) => {
                ScriptError::Failure(format!("the cluster did not recover: {error}"))
            }
            other => other,
        })?;
        let readers = self.clients.readers.clone();
        let slowness = self.pace.recovery_timeout_factor();
        let stall_timeout = self.stall_timeout;
        let reading = async {
            let index = readers.wait_until_settled(stall_timeout).await?;
            readers.read_all(index, slowness).await
        };
        tokio::select! {
            read = reading => read?,
            // This notices a replica that dies, and a second leader.
            Err(error) = self.poll_for(FOR_EVER) => return Err(error),
        }
        self.note("read all messages".to_owned());
        Ok(())
    }

    /// Cancels the pending sends, so that nothing writes to the history any more.
    pub(super) async fn cancel_sends(&mut self) {
        self.pending_sends.shutdown().await;
    }
}
