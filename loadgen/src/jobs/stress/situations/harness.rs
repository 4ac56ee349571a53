//! The actions of the scripts. Each acts on the cluster or waits for an effect, and notes a step for the user.

mod links;
mod sends;

use std::collections::{BTreeMap, BTreeSet};
use std::slice;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use telegraft_cluster::local::{LocalCluster, LocalError};
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{EventKind, Word as _};
use telegraft_generator::driver::START_LIMIT;
use telegraft_generator::driver::telegraft::inspector::{Inspector, Statuses, leader};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::clients::Clients;
use super::mistakes::Mistake;
use super::seen::{Pace, Seen};
use crate::check::interface::stall::Wait;
use crate::jobs::stress::RunFailure;
use crate::jobs::stress::leaders::CONFIRMATION;
use crate::jobs::stress::sequence::Actions;

/// The pause between two polls of the replicas.
const POLL: Duration = Duration::from_millis(8);
/// More entries than most programs put into one AppendEntries.
pub(super) const MANY: usize = 200;
/// The entries that a cut-off leader cannot commit. They outnumber those that its successors append meanwhile.
pub(super) const UNCOMMITTED: usize = 25;
const DEPOSED: &str = "the leader was deposed during a step";
/// A delay that no message outlasts.
const FOR_EVER: Duration = Duration::from_secs(3600);

/// Why a script has not reached its situation.
#[derive(Debug, thiserror::Error)]
pub(in crate::jobs::stress) enum Miss {
    /// An election or a race went another way.
    #[error("{0}")]
    Chance(&'static str),
    #[error("timed out waiting until {0}")]
    Timeout(String),
    /// The program works in a way that rules the situation out.
    #[error("{0}")]
    Design(String),
    /// A replica has ended by itself.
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

pub(in crate::jobs::stress) type Played<T = ()> = Result<T, Miss>;

/// Gives this try up unless the situation is as planned. `otherwise` says what has happened instead.
pub(in crate::jobs::stress) fn require(is_planned: bool, otherwise: &'static str) -> Played {
    is_planned.then_some(()).ok_or(Miss::Chance(otherwise))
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
    pub(super) seen: Seen,
    pub(super) pace: Pace,
    /// How long the cluster may stand still while the script waits for it.
    pub(super) stall_timeout: Duration,
    /// The time of the first fault, since the first line of the history.
    pub(super) first_fault: Option<Duration>,
    /// From 1.
    pub(super) nth_try: u32,
    /// Whether a correct program may lose the script's races in every try, for example because it dials slowly.
    pub(super) may_skip: bool,
    /// The script's mistakes, without those that the outcome of a step has ruled out.
    pub(super) suspects: Vec<Mistake>,
    pub(super) steps: Vec<Step>,
    pub(super) clients: Clients,
    /// The sends that nobody waits for.
    open: JoinSet<bool>,
    cluster: LocalCluster,
    /// One for each replica, so that a paused one delays no poll.
    inspectors: BTreeMap<NodeId, Inspector>,
    /// The replicas that have a link.
    linked: Vec<NodeId>,
    down: BTreeSet<NodeId>,
    paused: BTreeSet<NodeId>,
    /// The replicas that have missed the last poll.
    silent: Vec<NodeId>,
    /// Whether any status had a last index above its applied index.
    has_shown_unapplied: bool,
    began: Instant,
}

/// Formats replicas: `1, 2 and 3`.
fn list(ids: &[NodeId]) -> String {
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
        let inspectors = replicas.map(|it| (it.id, Inspector::new(slice::from_ref(&it.url))));
        let mut harness = Harness {
            seen: Seen::default(),
            pace,
            stall_timeout: pace.stall_timeout(false),
            first_fault: None,
            nth_try: 1,
            may_skip: false,
            suspects: Vec::new(),
            steps: Vec::new(),
            clients,
            open: JoinSet::new(),
            inspectors: inspectors.collect(),
            linked: cluster.replicas().iter().map(|it| it.id).collect(),
            cluster,
            down: BTreeSet::new(),
            paused: BTreeSet::new(),
            silent: Vec::new(),
            has_shown_unapplied: false,
            began: Instant::now(),
        };
        harness.fault(EventKind::Start, &harness.all(), "start");
        harness.first_fault = None;
        harness
    }

    pub(super) fn note(&mut self, text: String) {
        let at_ms = self.began.elapsed().as_millis();
        self.steps.push(Step { at_ms, text });
    }

    /// Notes a fault of replicas, in the history too.
    fn fault(&mut self, kind: EventKind, ids: &[NodeId], verb: &str) {
        self.first_fault.get_or_insert(self.began.elapsed());
        for id in ids {
            (self.clients.readers.journal).nemesis(kind.name(), Some(*id), "");
            self.seen.0.remove(id);
        }
        self.note(format!("{verb} {}", list(ids)));
    }

    /// Polls the replicas that run.
    pub(super) async fn look(&mut self) -> Played {
        if let Some((_, last_words)) = self.cluster.ended().into_iter().next() {
            return Err(Miss::Crash(last_words));
        }
        let is_awake = |id| !self.down.contains(id) && !self.paused.contains(id);
        let awake = self.inspectors.iter().filter(|(id, _)| is_awake(*id));
        let asked = awake.map(|(id, one)| async { Some((*id, one.statuses().await.remove(&1)?)) });
        let poll = async { Statuses::from_iter(join_all(asked).await.into_iter().flatten()) };
        let statuses = self.clients.readers.live.check_poll(poll).await;
        // A replica may miss a poll on a busy machine, so the scripts go on with its last status.
        self.silent = Vec::from_iter(self.seen.0.keys().copied());
        self.silent.retain(|id| !statuses.contains_key(id));
        for (id, status) in statuses {
            if status.leads() && !(self.seen.leads(id) && self.seen.term(id) == status.term) {
                let (term, last) = (status.term, status.last_index);
                self.note(format!(
                    "{id} leads term {term}, and its log ends at {last}"
                ));
            }
            self.has_shown_unapplied |= status.last_index > status.applied_index;
            self.seen.0.insert(id, status);
        }
        Ok(())
    }

    /// Waits for something that need not happen. Returns whether it has.
    pub(super) async fn within(
        &mut self,
        limit: Duration,
        has_happened: impl Fn(&Seen) -> bool,
    ) -> Played<bool> {
        let deadline = Instant::now() + limit;
        loop {
            // On a busy machine the poll itself may outlast the limit, so the last one begins after it.
            let is_last = Instant::now() >= deadline;
            self.look().await?;
            if has_happened(&self.seen) || is_last {
                return Ok(has_happened(&self.seen));
            }
            // A poll must fit into the time that a message needs on a slow link.
            sleep(POLL.min(self.pace.delay / 2)).await;
        }
    }

    /// Waits for something that must happen.
    pub(super) async fn until(
        &mut self,
        what: &str,
        has_happened: impl Fn(&Seen) -> bool,
    ) -> Played {
        let mut wait = Wait::new(self.stall_timeout);
        while !self.within(POLL, &has_happened).await? {
            self.go_on(&mut wait, what)?;
        }
        Ok(())
    }

    /// Waits for something that must happen while this replica leads.
    pub(super) async fn until_led(
        &mut self,
        leader: NodeId,
        what: &str,
        has_happened: impl Fn(&Seen) -> bool,
    ) -> Played {
        let term = self.seen.term(leader);
        self.until(what, |now| {
            has_happened(now) || now.is_deposed(leader, term)
        })
        .await?;
        require(has_happened(&self.seen), DEPOSED)
    }

    /// Ends a wait if the cluster has broken a promise, or has stalled.
    fn go_on(&self, wait: &mut Wait, what: &str) -> Played {
        let is_sound = self.clients.readers.live.wrong().is_empty();
        require(is_sound, "a status showed a violation")?;
        let (mut ids, mut statuses) = (self.linked.clone(), self.seen.0.clone());
        ids.retain(|id| !self.down.contains(id) && !self.paused.contains(id));
        statuses.retain(|id, _| ids.contains(id) && !self.silent.contains(id));
        if !wait.is_over(&statuses) {
            return Ok(());
        }
        let states = wait.explain(&statuses, &ids);
        Err(Miss::Timeout(format!("{what}{states}")))
    }

    /// Gives messages time to travel, where no status shows that they have arrived.
    pub(super) async fn linger(&mut self, time: Duration) -> Played {
        self.within(time, |_| false).await.map(drop)
    }

    /// Waits until one of these replicas leads, and returns it.
    pub(super) async fn elect(&mut self, among: &[NodeId]) -> Played<NodeId> {
        let what = format!("a leader is elected among {}", list(among));
        self.until(&what, |now| now.leader(among).is_some()).await?;
        Ok(self.seen.leader(among).expect("it was just seen"))
    }

    /// Commits a message on all these replicas, and returns their leader.
    pub(super) async fn steady(&mut self, among: &[NodeId]) -> Played<NodeId> {
        let leader = self.serve(among).await?;
        self.caught_up(leader, among).await.map(|()| leader)
    }

    /// Waits until these replicas have applied the leader's whole log.
    pub(super) async fn caught_up(&mut self, leader: NodeId, among: &[NodeId]) -> Played {
        let what = format!("{} have applied their leader's log", list(among));
        self.until_led(leader, &what, |now| now.follow(leader, among))
            .await
    }

    /// Commits a first message everywhere. Returns all replicas, the leader first.
    pub(super) async fn begin<const N: usize>(&mut self) -> Played<[NodeId; N]> {
        let mut all = self.all();
        let leader = self.steady(&all).await?;
        all.sort_by_key(|id| *id != leader);
        Ok(all.try_into().expect("the script names each replica"))
    }
}

// Processes
impl Harness {
    pub(super) async fn kill(&mut self, ids: &[NodeId]) -> Played {
        self.fault(EventKind::Kill, ids, "kill");
        self.down.extend(ids);
        Ok(self.cluster.kill_together(ids).await?)
    }

    pub(super) async fn restart(&mut self, id: NodeId) -> Played {
        self.kill(&[id]).await?;
        self.start(&[id]).await
    }

    pub(super) async fn pause(&mut self, id: NodeId) -> Played {
        self.fault(EventKind::Pause, &[id], "pause");
        self.paused.insert(id);
        Ok(self.cluster.pause(id).await?)
    }

    pub(super) async fn resume(&mut self, id: NodeId) -> Played {
        if self.paused.remove(&id) {
            self.fault(EventKind::Resume, &[id], "resume");
            self.cluster.resume(id).await?;
        }
        Ok(())
    }
}

impl Actions for Harness {
    const KILLS: usize = 3;

    fn all(&self) -> Vec<NodeId> {
        self.inspectors.keys().copied().collect()
    }

    async fn roles(&mut self) -> Played<(NodeId, Vec<NodeId>)> {
        let leader = self.steady(&self.all()).await?;
        Ok((leader, self.without(&[leader])))
    }

    async fn deafen(&mut self, leader: NodeId) -> Played {
        let (start, followers) = (self.seen.last(leader), self.without(&[leader]));
        followers.iter().try_for_each(|id| self.slow(leader, *id))?;
        self.open_writes(leader, 3).await?;
        let has_one = |now: &Seen| followers.iter().any(|id| now.last(*id) > start);
        self.until_led(leader, "a follower has a pending write", has_one)
            .await
    }

    async fn cut_off(&mut self, ids: &[NodeId]) -> Played {
        self.link_only(&self.without(ids))
    }

    async fn strand_writes(&mut self, leader: NodeId) -> Played {
        // A leader may append nothing more until its earlier entries are committed.
        self.offer_writes(leader, 3).await.map(drop)
    }

    async fn send_many(&mut self, leader: NodeId) -> Played {
        self.send(leader, MANY).await
    }

    async fn pause_leader(&mut self, leader: NodeId) -> Played {
        self.pause(leader).await?;
        self.cut_off(&[leader]).await
    }

    async fn kill_after_sends(&mut self, leader: NodeId, ids: &[NodeId]) -> Played {
        // The more sends are open, the sooner a leader that acknowledges too early is ahead of its followers.
        let count = if ids == self.all() { 1 } else { UNCOMMITTED };
        self.send(leader, count).await?;
        self.kill(ids).await
    }

    /// Also waits until they answer.
    async fn start(&mut self, ids: &[NodeId]) -> Played {
        for id in ids {
            self.fault(EventKind::Start, &[*id], "start");
            self.down.remove(id);
            self.clients.readers.live.replica_starts(*id);
            self.cluster.restart(*id).await?;
        }
        let answer = |now: &Seen| ids.iter().all(|id| now.0.contains_key(id));
        let has_started = self.within(START_LIMIT, answer).await?;
        let late = || Miss::Timeout(format!("a status arrives from {}", list(ids)));
        has_started.then_some(()).ok_or_else(late)
    }

    async fn serve(&mut self, among: &[NodeId]) -> Played<NodeId> {
        let what = format!("a leader among {} serves a read and a send", list(among));
        let mut wait = Wait::new(self.stall_timeout);
        // A leader that was deposed meanwhile may never answer.
        let limit = self.pace.elections(2) + Duration::from_secs(1);
        loop {
            self.look().await?;
            self.go_on(&mut wait, &what)?;
            if let Some(leader) = self.seen.leader(among) {
                // A leader without an entry of its own term may refuse reads until it gets a send.
                let has_read = self.clients.read(leader, limit).await;
                if self.clients.send(leader, limit).await && has_read {
                    self.note(format!("{leader} serves a read, and acknowledges a send"));
                    return Ok(leader);
                }
            }
            sleep(POLL).await;
        }
    }

    async fn ask_old_leader(&mut self, old: NodeId) -> Played {
        self.note(format!("read from {old}"));
        let limit = self.pace.elections(1) + self.pace.round_trips(1) / 2;
        let read = self.clients.read(old, limit);
        let waking = async {
            sleep(self.pace.round_trips(1) / 2).await;
            self.resume(old).await
        };
        tokio::join!(read, waking).1
    }
}

// The end
impl Harness {
    /// Watches two leaders of one term until that is confirmed or over.
    pub(super) async fn confirm_rivals(&mut self) -> Played {
        let live = Arc::clone(&self.clients.readers.live);
        let is_clear = |now: &Seen| !now.has_rivals() || !live.wrong().is_empty();
        self.within(3 * CONFIRMATION, is_clear).await.map(drop)
    }

    /// Reports a violation if a replica that has missed acknowledged sends leads a later term without them. A voter with a
    /// snapshot accepts no entry of such a leader, so no client would ever see the loss.
    pub(super) fn check_outdated(&self, id: NodeId, (term, committed): (u64, u64)) {
        let last = self.seen.last(id);
        if self.seen.leads(id) && self.seen.term(id) > term && last < committed {
            self.clients.readers.live.add_wrong(|| format!(
                "outdated-leader: Replica {id} was elected with a log that ends at {last}, but entry {committed} was committed before.\n  \
                 The rule: A leader has all entries that were committed in earlier terms."
            ));
        }
    }

    /// Reads from the newest leader, without waiting for a recovery that may never come. This tells a stale read from a loss.
    pub(super) async fn read_leader(&mut self) {
        if let Some((id, _)) = leader(&self.seen.0) {
            self.clients.read(id, self.pace.stall_timeout(true)).await;
        }
    }

    /// Ends all faults, waits until the replicas have caught up, and reads everything.
    pub(super) async fn repair_and_read(&mut self) -> Played {
        self.mend_all()?;
        for id in self.all() {
            self.resume(id).await?;
        }
        self.start(&Vec::from_iter(self.down.clone())).await?;
        // The final reads would wait long for a leader that does not serve.
        self.serve(&self.all()).await.map_err(|miss| match miss {
            Miss::Timeout(_) => Miss::Failure(format!("the cluster did not recover: {miss}")),
            other => other,
        })?;
        let urls: Vec<String> = (self.cluster.replicas().into_iter().map(|it| it.url)).collect();
        let (inspector, readers) = (Inspector::new(&urls), self.clients.readers.clone());
        let (slowness, stall_timeout) = (self.pace.slowness(), self.stall_timeout);
        let reading = async {
            let index = readers.settled(&inspector, stall_timeout).await?;
            readers.read_all(&inspector, index, slowness).await
        };
        tokio::select! {
            read = reading => read?,
            // This notices a replica that dies, and a second leader.
            Err(miss) = self.linger(FOR_EVER) => return Err(miss),
        }
        self.note("read all messages".to_owned());
        Ok(())
    }

    /// Gives up the open sends, so that nothing writes to the history any more.
    pub(super) async fn give_up(&mut self) {
        self.open.shutdown().await;
    }
}
