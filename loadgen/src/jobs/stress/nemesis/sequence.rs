//! Goes through the fixed sequence while the clients load the cluster. Each fault lasts until its situation is reached, or its time is up.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::stress::Situation;
use telegraft_generator::driver::Limits;
use telegraft_generator::driver::telegraft::inspector::leader;
use tokio::time::{Instant, sleep, timeout};

use super::{FaultId, LAST_ANSWERS, Nemesis, POLL, RUSH, Target};
use crate::check::interface::stall::Wait;
use crate::faults::kind::{Action, ReplicaSelector, Shape, Style};
use crate::faults::schedule::LEAD;
use crate::faults::targets::Choice;
use crate::hosts::lock;
use crate::jobs::stress::RunFailure;
use crate::jobs::stress::client::PROBE;
use crate::jobs::stress::live::LiveState;
use crate::jobs::stress::sequence::{Actions, FixedSequence, LONGEST_SITUATION};
use crate::jobs::stress::situations::{Miss, Played, require};
use crate::jobs::stress::whole_limit;

/// The time that each situation has at least, unless the run is too short for that.
const SHORTEST_SITUATION: Duration = Duration::from_millis(1_500);
/// How often the nemesis looks at the clients' successes.
const GLANCE: Duration = Duration::from_millis(10);
/// How often it asks the replicas while it waits for them.
const ASK: Duration = Duration::from_millis(50);
/// The number of sends that the clients hurry to make before the first fault.
const FIRST_SENDS: u64 = 1_000;
/// The shortest and the longest time in which only the followers' answers are cut off.
const DEAF: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));
/// The number of sends that a lagging follower is to miss, and the fewest that count as far behind.
const MISSED_SENDS: (u64, u64) = (500, 50);
/// How long a follower falls behind, unless it has missed too few sends by then.
const FALLING_BEHIND: Duration = Duration::from_secs(3);
/// A majority that has had a leader for this long without applying an entry has stalled. Its situation then gets more time.
const STALL: Duration = Duration::from_secs(5);
/// A stall of this length fails the run. It does so in `--situations` if an election takes half a second.
const LONG_STALL: Duration = Duration::from_secs(20);
/// The number of reads for a replaced leader. One that wakes up may learn of its successor after the first.
const OLD_LEADER_READS: usize = 3;
/// The limits of these reads at a paused leader. If its queue of connections is full, the kernel tries again after a second.
const WAKING: Limits = whole_limit(Duration::from_secs(3));

impl Nemesis<'_> {
    /// Goes through the fixed sequence, and notes which situations it has reached.
    pub(super) async fn run_sequence(
        &mut self,
        sequence: &FixedSequence,
        seed: u64,
    ) -> Result<(), RunFailure> {
        let count = u32::try_from(sequence.situations.len()).expect("there are five");
        let [shortest, longest] =
            [SHORTEST_SITUATION, LONGEST_SITUATION].map(|it| it * self.slowness);
        let least = (sequence.longest.saturating_sub(LEAD) / count).min(shortest);
        self.fill_log().await?;
        for (later, situation) in (0..count).rev().zip(&sequence.situations) {
            let now = Instant::now();
            let until = self.from + sequence.longest - least * later;
            let until = until.clamp(now + least, now + longest);
            let leader = self.steady((until - least).min(now + longest / 2)).await?;
            if self.stop.is_stopped() {
                return Ok(());
            }
            let choice = self.choice(leader, situation.kind(), seed.wrapping_add(later.into()));
            let mut loaded = UnderLoad {
                nemesis: self,
                choice,
                until,
                since: Instant::now(),
                outside: Vec::new(),
            };
            // Without a known leader, the fault hits any replica.
            let has_hit = leader.is_some() || *situation == Situation::KilledCluster;
            let is_tested = loaded.test(*situation).await? && has_hit;
            self.state.tested.insert(*situation, is_tested);
        }
        let journal = &self.readers.journal;
        journal.nemesis("heal", None, "the situations are over");
        Ok(())
    }

    /// Lets the clients hurry before the first fault. The fixed sequence has few quiet moments, and some mistakes need a long log.
    async fn fill_log(&mut self) -> Result<(), RunFailure> {
        let until = self.from + LEAD;
        self.rush(true).await;
        self.wait(until, |live| live.successes().sends >= FIRST_SENDS)
            .await?;
        self.rush(false).await;
        self.reached(until).await.map(drop)
    }

    /// Makes all clients write without a pause, or ends that.
    pub(super) async fn rush(&self, is_on: bool) {
        self.live.rush.send_replace(is_on);
        if is_on {
            sleep(RUSH).await;
        }
    }

    /// Waits until all replicas are in the leader's term and a send has succeeded. Returns the leader, if there is one.
    async fn steady(&mut self, until: Instant) -> Result<Option<NodeId>, RunFailure> {
        let since = Instant::now();
        loop {
            let statuses = self.inspector.statuses().await;
            let led = leader(&statuses);
            let in_term = |term| statuses.values().filter(|of| of.term == term).count() as u64;
            let is_steady = led.is_some_and(|(_, term)| in_term(term) == self.inspector.replicas())
                && self.live.successes().has_sent(since, &[]);
            if is_steady || Instant::now() >= until || !self.reached(Instant::now() + ASK).await? {
                // A replica with a higher term shows that this leader is deposed.
                let led = led.filter(|(_, term)| statuses.values().all(|of| of.term <= *term));
                return Ok(led.map(|(id, _)| id));
            }
        }
    }

    /// Waits until something is true of the clients. Returns false if the time is up or the run is stopped.
    async fn wait(
        &mut self,
        until: Instant,
        is_true: impl Fn(&LiveState) -> bool,
    ) -> Result<bool, RunFailure> {
        let live = Arc::clone(&self.live);
        loop {
            let watching = async {
                while !is_true(&live) {
                    sleep(GLANCE).await;
                }
            };
            let left = until.saturating_duration_since(Instant::now());
            if timeout(left.min(POLL), watching).await.is_ok() {
                return Ok(true);
            }
            if left <= POLL || !self.reached(Instant::now()).await? {
                return Ok(false);
            }
        }
    }
}

/// One situation of the fixed sequence.
struct UnderLoad<'a, 'b> {
    nemesis: &'a mut Nemesis<'b>,
    choice: Choice,
    /// When its time is up.
    until: Instant,
    /// A time at which its last fault was in force.
    since: Instant,
    /// The replicas whose sends and readings do not count.
    outside: Vec<NodeId>,
}

impl UnderLoad<'_, '_> {
    /// Returns whether the situation came about, and all rooms were read from its last leader.
    async fn test(&mut self, situation: Situation) -> Result<bool, RunFailure> {
        let began = self.since;
        let played = self.play(situation).await;
        self.nemesis.rush(false).await;
        // A lagging follower may lead before the last fault, but a restart needs a new reading.
        let began = if situation == Situation::KilledCluster {
            self.since
        } else {
            began
        };
        let has_read = |live: &LiveState| live.successes().has_reread(began, &self.outside);
        let is_tested = match played {
            Ok(()) => self.nemesis.wait(self.until, has_read).await?,
            Err(Miss::Run(failure)) => return Err(failure),
            Err(_) => false,
        };
        self.nemesis.end(FaultId::Fixed).await.map(|()| is_tested)
    }

    /// Begins a fault, and ends the previous one. Links that both cut are never open in between.
    async fn switch_to(&mut self, target: Target) -> Played {
        let tallies = &mut self.nemesis.state.tallies;
        tallies.entry(target.action.kind()).or_default().scheduled += 1;
        let ended = self.nemesis.release(FaultId::Fixed).await;
        // The fixed sequence ends its faults itself, so they need no length.
        self.nemesis
            .strike(FaultId::Fixed, target, Duration::ZERO)
            .await?;
        self.since = Instant::now();
        Ok(ended?)
    }

    /// Begins a fault while all clients write.
    async fn surprise(&mut self, action: Action) -> Played {
        self.nemesis.rush(true).await;
        let begun = self.switch_to(self.choice.target(action)).await;
        self.nemesis.rush(false).await;
        begun
    }
}

impl Actions for UnderLoad<'_, '_> {
    const KILLS: usize = 1;

    fn all(&self) -> Vec<NodeId> {
        self.choice.all.clone()
    }

    async fn roles(&mut self) -> Played<(NodeId, Vec<NodeId>)> {
        let leader = self.choice.replicas(ReplicaSelector::Leader);
        let mut followers = self.without(&leader);
        // A replica that has not led yet goes first, because nothing has shown its state.
        followers.sort_by_key(|id| self.nemesis.live.successes().has_led(*id));
        let leader = leader
            .first()
            .ok_or(Miss::Chance("no replica is running"))?;
        Ok((*leader, followers))
    }

    async fn deafen(&mut self, leader: NodeId) -> Played {
        self.nemesis.rush(true).await;
        self.switch_to(self.choice.target(cut(Shape::LeaderDeaf)))
            .await?;
        let (mut pause, longest) = (DEAF.0, DEAF.1 + self.nemesis.injector.margin);
        while self.nemesis.reached(Instant::now() + pause).await? && self.since.elapsed() < longest
        {
            let mut statuses = self.nemesis.inspector.statuses().await;
            let applied = statuses
                .remove(&leader)
                .map_or(u64::MAX, |of| of.applied_index);
            if statuses.values().any(|of| of.last_index > applied) {
                break;
            }
            pause = ASK;
        }
        Ok(())
    }

    async fn cut_off(&mut self, ids: &[NodeId]) -> Played {
        let leader = self.choice.replicas(ReplicaSelector::Leader);
        let shape = match ids {
            _ if ids == leader => Shape::LeaderAlone,
            _ if ids.starts_with(&leader) => Shape::LeaderInMinority,
            _ => Shape::LeaderInMajority,
        };
        self.switch_to(self.choice.cut_off(ids, cut(shape))).await
    }

    /// The clients have been hurrying since the leader became deaf, so their writes are open.
    async fn strand_writes(&mut self, _: NodeId) -> Played {
        self.nemesis.rush(false).await;
        Ok(())
    }

    async fn send_many(&mut self, _: NodeId) -> Played {
        let before = self.nemesis.live.successes().sends;
        let sent = |live: &LiveState| live.successes().sends - before;
        self.nemesis.rush(true).await;
        let limit = self.until.min(Instant::now() + FALLING_BEHIND);
        self.nemesis
            .wait(limit, |live| sent(live) >= MISSED_SENDS.0)
            .await?;
        let is_far_behind = |live: &LiveState| sent(live) >= MISSED_SENDS.1;
        let has_sent = self.nemesis.wait(self.until, is_far_behind).await?;
        self.nemesis.rush(false).await;
        require(has_sent, "time ran out")
    }

    async fn pause_leader(&mut self, _: NodeId) -> Played {
        self.surprise(Action::Pause(ReplicaSelector::Leader)).await
    }

    async fn kill_after_sends(&mut self, _: NodeId, ids: &[NodeId]) -> Played {
        let is_all = ids == self.choice.all;
        let whom = if is_all {
            ReplicaSelector::All
        } else {
            ReplicaSelector::Leader
        };
        self.surprise(Action::Kill(whom)).await?;
        sleep(LAST_ANSWERS + self.nemesis.injector.margin).await;
        Ok(())
    }

    async fn start(&mut self, _: &[NodeId]) -> Played {
        Ok(self.nemesis.end(FaultId::Fixed).await?)
    }

    async fn serve(&mut self, among: &[NodeId]) -> Played<NodeId> {
        let (since, outside) = (self.since, self.without(among));
        let leader = |live: &LiveState| live.leader.load(Ordering::Relaxed);
        let serves = |live: &LiveState| {
            among.contains(&leader(live)) && live.successes().has_sent(since, &outside)
        };
        let [stall, long_stall] = [STALL, LONG_STALL].map(|it| it * self.nemesis.slowness);
        let text = |idle: Duration| {
            let seconds = idle.as_secs();
            format!(
                "the cluster stalled: a connected majority had a leader, but served no client for {seconds} s"
            )
        };
        let (mut wait, mut longest) = (Wait::new(long_stall), Duration::ZERO);
        let mut polled = Instant::now();
        let has_served = loop {
            if self.nemesis.wait(Instant::now() + POLL, serves).await? {
                break true;
            }
            // If this process stood still, it has observed nothing meanwhile.
            if std::mem::replace(&mut polled, Instant::now()).elapsed() >= stall {
                wait = Wait::new(long_stall);
            }
            let mut statuses = lock(&self.nemesis.live.statuses).clone();
            statuses.retain(|id, _| among.contains(id));
            // The wait is not over yet if the leader may still be going back through a follower's log.
            let (is_over, idle) = (wait.is_over(&statuses), wait.leader_idle());
            longest = longest.max(idle);
            if is_over && idle >= long_stall {
                let report = text(idle) + &wait.explain(&statuses, among);
                self.nemesis.state.stalls.push(RunFailure::Stalled(report));
                return Err(Miss::Chance("time ran out"));
            }
            let has_time = Instant::now() < self.until || idle >= stall;
            if !(self.nemesis.reached(Instant::now()).await? && has_time) {
                break false;
            }
        };
        let note = (longest >= stall).then(|| text(longest));
        self.nemesis.state.notes.extend(note);
        if !has_served {
            return Err(Miss::Chance("time ran out"));
        }
        self.outside = outside;
        Ok(leader(&self.nemesis.live))
    }

    /// Asks for the newest message that another replica has acknowledged.
    async fn ask_old_leader(&mut self, old: NodeId) -> Played {
        let send = self.nemesis.live.successes().newest_send(&[old]);
        let send = send.ok_or(Miss::Chance("no other replica has acknowledged a send"))?;
        let running = self.nemesis.injector.running();
        let is_paused = running.iter().all(|it| it.id != old);
        let limits = if is_paused { WAKING } else { PROBE };
        let readers = self.nemesis.readers.clone();
        let read = |_| readers.room_after(old, send.room, send.seq.saturating_sub(1), limits);
        // The reads wait in a paused leader's sockets, so they are among the first things that it sees.
        let waking = async {
            if is_paused {
                sleep(ASK).await;
                self.nemesis.end(FaultId::Fixed).await?;
            }
            Ok(())
        };
        tokio::join!(join_all((0..OLD_LEADER_READS).map(read)), waking).1
    }
}

/// Returns a partition that no replica notices at once.
fn cut(shape: Shape) -> Action {
    Action::Partition {
        shape,
        style: Style::Silent,
    }
}
