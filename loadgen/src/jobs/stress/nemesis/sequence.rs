//! Runs the fixed sequence while the clients load the cluster. Each fault lasts until its situation
//! is reached, or its time is up.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::stress::Situation;
use telegraft_generator::driver::Limits;
use telegraft_generator::driver::telegraft::inspector::leader;
use telegraft_testbed::LinkCut;
use tokio::time::{Instant, sleep, timeout};

use super::{FaultId, Nemesis, POLL, RESTART_DELAY, Target, WRITE_BURST};
use crate::check::interface::stall::StallDetector;
use crate::faults::kind::{Action, PartitionShape, ReplicaSelector};
use crate::faults::schedule::LEAD_IN;
use crate::faults::targets::TargetPicker;
use crate::jobs::stress::RunFailure;
use crate::jobs::stress::client::PROBE_LIMITS;
use crate::jobs::stress::live::LiveState;
use crate::jobs::stress::sequence::{Actions, FixedSequence, LONGEST_SITUATION};
use crate::jobs::stress::single_attempt_limits;
use crate::jobs::stress::situations::{ScriptError, ScriptResult, require};
use crate::threads::lock;

/// The time that each situation has at least, unless the run is too short for that.
const SHORTEST_SITUATION: Duration = Duration::from_millis(1_500);
/// How often the nemesis looks at the clients' successes.
const SUCCESS_POLL: Duration = Duration::from_millis(10);
/// How often the nemesis polls the replicas while it waits for them.
const STATUS_POLL: Duration = Duration::from_millis(50);
/// The number of sends that the clients make without think time before the first fault.
const FIRST_SENDS: u64 = 1_000;
/// The shortest and the longest time for which the leader can send but not receive.
const MIN_DEAF_TIME: Duration = Duration::from_millis(100);
const MAX_DEAF_TIME: Duration = Duration::from_secs(1);
/// The number of sends that a lagging follower should miss.
const TARGET_MISSED_SENDS: u64 = 500;
/// A follower that has missed fewer sends is not far behind.
const MIN_MISSED_SENDS: u64 = 50;
/// How long a follower falls behind, unless it has missed too few sends by then.
const LAG_TIME: Duration = Duration::from_secs(3);
/// A majority that has had a leader for this long without applying an entry has stalled. Its
/// situation then gets more time.
const STALL: Duration = Duration::from_secs(5);
/// A stall of this length fails the run. `--situations` has the same limit if an election takes
/// half a second.
const LONG_STALL: Duration = Duration::from_secs(20);
/// The number of reads for a replaced leader. One that wakes up may learn of its successor after
/// the first.
const OLD_LEADER_READS: usize = 3;
/// The limits of these reads at a paused leader. If its queue of connections is full, the kernel
/// tries again after a second.
const PAUSED_READ_LIMITS: Limits = single_attempt_limits(Duration::from_secs(3));

impl Nemesis<'_> {
    /// Goes through the fixed sequence, and notes which situations it has reached.
    pub(super) async fn run_sequence(
        &mut self,
        sequence: &FixedSequence,
        seed: u64,
    ) -> Result<(), RunFailure> {
        let count = u32::try_from(sequence.situations.len()).expect("there are five");
        let shortest = SHORTEST_SITUATION * self.slowness;
        let longest = LONGEST_SITUATION * self.slowness;
        let min_time = (sequence.time_limit.saturating_sub(LEAD_IN) / count).min(shortest);
        self.fill_log().await?;
        for (remaining, situation) in (0..count).rev().zip(&sequence.situations) {
            let now = Instant::now();
            let deadline = self.load_start + sequence.time_limit - min_time * remaining;
            let deadline = deadline.clamp(now + min_time, now + longest);
            let leader = self
                .wait_for_stable_leader((deadline - min_time).min(now + longest / 2))
                .await?;
            if self.stop.is_stopped() {
                return Ok(());
            }
            let picker = self.picker(
                leader,
                situation.kind(),
                seed.wrapping_add(remaining.into()),
            );
            let mut under_load = SituationUnderLoad {
                nemesis: self,
                picker,
                deadline,
                last_fault_at: Instant::now(),
                excluded: Vec::new(),
            };
            // Without a known leader, the fault hits any replica.
            let has_intended_target = leader.is_some() || *situation == Situation::KilledCluster;
            let is_reached = under_load.test(*situation).await?;
            let is_tested = is_reached && has_intended_target;
            self.state.tested.insert(*situation, is_tested);
        }
        let journal = &self.readers.journal;
        journal.nemesis("heal", None, "the situations are over");
        Ok(())
    }

    /// Lets the clients write at full speed before the first fault. The fixed sequence has few
    /// quiet moments, and some bugs need a long log.
    async fn fill_log(&mut self) -> Result<(), RunFailure> {
        let deadline = self.load_start + LEAD_IN;
        self.set_write_burst(true).await;
        self.wait_for(deadline, |live| live.successes().sends >= FIRST_SENDS)
            .await?;
        self.set_write_burst(false).await;
        self.wait_until(deadline).await.map(drop)
    }

    /// Makes all clients write without a pause, or ends that.
    pub(super) async fn set_write_burst(&self, is_on: bool) {
        self.live.write_burst.send_replace(is_on);
        if is_on {
            sleep(WRITE_BURST).await;
        }
    }

    /// Waits until all replicas are in the leader's term and a send has succeeded. Returns the
    /// leader, if there is one.
    async fn wait_for_stable_leader(
        &mut self,
        deadline: Instant,
    ) -> Result<Option<NodeId>, RunFailure> {
        let since = Instant::now();
        loop {
            let statuses = self.inspector.statuses().await;
            let elected = leader(&statuses);
            let replicas_in_term = |term| {
                statuses
                    .values()
                    .filter(|status| status.term == term)
                    .count() as u64
            };
            let is_steady = elected
                .is_some_and(|(_, term)| replicas_in_term(term) == self.inspector.replicas())
                && self.live.successes().has_sent(since, &[]);
            if is_steady
                || Instant::now() >= deadline
                || !self.wait_until(Instant::now() + STATUS_POLL).await?
            {
                // A replica with a higher term shows that this leader is deposed.
                if let Some((id, term)) = elected
                    && statuses.values().all(|status| status.term <= term)
                {
                    return Ok(Some(id));
                }
                return Ok(None);
            }
        }
    }

    /// Waits until `condition` holds. Returns false if the time is up or the run is stopped.
    async fn wait_for(
        &mut self,
        deadline: Instant,
        condition: impl Fn(&LiveState) -> bool,
    ) -> Result<bool, RunFailure> {
        let live = Arc::clone(&self.live);
        loop {
            let watching = async {
                while !condition(&live) {
                    sleep(SUCCESS_POLL).await;
                }
            };
            let left = deadline.saturating_duration_since(Instant::now());
            if timeout(left.min(POLL), watching).await.is_ok() {
                return Ok(true);
            }
            if left <= POLL || !self.wait_until(Instant::now()).await? {
                return Ok(false);
            }
        }
    }
}

/// One situation of the fixed sequence.
struct SituationUnderLoad<'a, 'b> {
    nemesis: &'a mut Nemesis<'b>,
    picker: TargetPicker,
    /// When the situation times out.
    deadline: Instant,
    /// A time at which its last fault was in force.
    last_fault_at: Instant,
    /// Sends and reads at these replicas do not show that the situation was tested.
    excluded: Vec<NodeId>,
}

impl SituationUnderLoad<'_, '_> {
    /// Returns whether the situation came about, and all rooms were read from its last leader.
    async fn test(&mut self, situation: Situation) -> Result<bool, RunFailure> {
        let began = self.last_fault_at;
        let script_result = self.play(situation).await;
        self.nemesis.set_write_burst(false).await;
        // A lagging follower may lead before the last fault, so earlier reads qualify. After a
        // restart of the cluster, only new reads do.
        let began = if situation == Situation::KilledCluster {
            self.last_fault_at
        } else {
            began
        };
        let has_read = |live: &LiveState| live.successes().has_reread(began, &self.excluded);
        let is_tested = match script_result {
            Ok(()) => self.nemesis.wait_for(self.deadline, has_read).await?,
            Err(ScriptError::Run(failure)) => return Err(failure),
            Err(_) => false,
        };
        self.nemesis.end(FaultId::Fixed).await.map(|()| is_tested)
    }

    /// Begins a fault, and ends the previous one. Links that both cut are never open in between.
    async fn switch_to(&mut self, target: Target) -> ScriptResult {
        let tallies = &mut self.nemesis.state.tallies;
        tallies.entry(target.action.kind()).or_default().scheduled += 1;
        let ended = self.nemesis.release(FaultId::Fixed).await;
        // The fixed sequence ends its faults itself, so they need no length.
        self.nemesis
            .inject(FaultId::Fixed, target, Duration::ZERO)
            .await?;
        self.last_fault_at = Instant::now();
        Ok(ended?)
    }

    /// Begins a fault while all clients write.
    async fn inject_during_writes(&mut self, action: Action) -> ScriptResult {
        self.nemesis.set_write_burst(true).await;
        let begun = self.switch_to(self.picker.target(action)).await;
        self.nemesis.set_write_burst(false).await;
        begun
    }
}

impl Actions for SituationUnderLoad<'_, '_> {
    const CLUSTER_KILLS: usize = 1;

    fn all(&self) -> Vec<NodeId> {
        self.picker.all.clone()
    }

    async fn roles(&mut self) -> ScriptResult<(NodeId, Vec<NodeId>)> {
        let leader = self.picker.replicas(ReplicaSelector::Leader);
        let mut followers = self.without(&leader);
        // A replica that has not led yet goes first, because nothing has shown its state.
        followers.sort_by_key(|id| self.nemesis.live.successes().has_led(*id));
        let leader = leader
            .first()
            .ok_or(ScriptError::LostRace("no replica is running"))?;
        Ok((*leader, followers))
    }

    async fn block_replies_to(&mut self, leader: NodeId) -> ScriptResult {
        self.nemesis.set_write_burst(true).await;
        self.switch_to(
            self.picker
                .target(silent_partition(PartitionShape::LeaderCannotReceive)),
        )
        .await?;
        let mut pause = MIN_DEAF_TIME;
        let longest = MAX_DEAF_TIME + self.nemesis.injector.margin;
        while self.nemesis.wait_until(Instant::now() + pause).await?
            && self.last_fault_at.elapsed() < longest
        {
            let mut statuses = self.nemesis.inspector.statuses().await;
            let applied = statuses
                .remove(&leader)
                .map_or(u64::MAX, |status| status.applied_index);
            if statuses.values().any(|status| status.last_index > applied) {
                break;
            }
            pause = STATUS_POLL;
        }
        Ok(())
    }

    async fn cut_off(&mut self, ids: &[NodeId]) -> ScriptResult {
        let leader = self.picker.replicas(ReplicaSelector::Leader);
        let shape = if ids == leader {
            PartitionShape::LeaderAlone
        } else if ids.starts_with(&leader) {
            PartitionShape::LeaderInMinority
        } else {
            PartitionShape::LeaderInMajority
        };
        self.switch_to(self.picker.cut_off(ids, silent_partition(shape)))
            .await
    }

    /// The clients have been writing at full speed since `block_replies_to`, so their writes are
    /// pending already.
    async fn start_uncommittable_writes(&mut self, _: NodeId) -> ScriptResult {
        self.nemesis.set_write_burst(false).await;
        Ok(())
    }

    async fn send_many(&mut self, _: NodeId) -> ScriptResult {
        let before = self.nemesis.live.successes().sends;
        let sent = |live: &LiveState| live.successes().sends - before;
        self.nemesis.set_write_burst(true).await;
        let limit = self.deadline.min(Instant::now() + LAG_TIME);
        self.nemesis
            .wait_for(limit, |live| sent(live) >= TARGET_MISSED_SENDS)
            .await?;
        let is_far_behind = |live: &LiveState| sent(live) >= MIN_MISSED_SENDS;
        let has_sent = self.nemesis.wait_for(self.deadline, is_far_behind).await?;
        self.nemesis.set_write_burst(false).await;
        require(has_sent, "time ran out")
    }

    async fn pause_leader(&mut self, _: NodeId) -> ScriptResult {
        self.inject_during_writes(Action::Pause(ReplicaSelector::Leader))
            .await
    }

    async fn kill_after_sends(&mut self, _: NodeId, ids: &[NodeId]) -> ScriptResult {
        let is_all = ids == self.picker.all;
        let selector = if is_all {
            ReplicaSelector::All
        } else {
            ReplicaSelector::Leader
        };
        self.inject_during_writes(Action::Kill(selector)).await?;
        sleep(RESTART_DELAY + self.nemesis.injector.margin).await;
        Ok(())
    }

    async fn start(&mut self, _: &[NodeId]) -> ScriptResult {
        Ok(self.nemesis.end(FaultId::Fixed).await?)
    }

    async fn serve(&mut self, among: &[NodeId]) -> ScriptResult<NodeId> {
        let since = self.last_fault_at;
        let excluded = self.without(among);
        let serves = |live: &LiveState| {
            let leader = live.leader.load(Ordering::Relaxed);
            among.contains(&leader) && live.successes().has_sent(since, &excluded)
        };
        let stall = STALL * self.nemesis.slowness;
        let long_stall = LONG_STALL * self.nemesis.slowness;
        let mut stall_detector = StallDetector::new(long_stall);
        let mut longest_idle = Duration::ZERO;
        let mut polled = Instant::now();
        let has_served = loop {
            if self.nemesis.wait_for(Instant::now() + POLL, serves).await? {
                break true;
            }
            // If this process was suspended, it has observed nothing meanwhile.
            if polled.elapsed() >= stall {
                stall_detector = StallDetector::new(long_stall);
            }
            polled = Instant::now();
            let mut statuses = lock(&self.nemesis.live.statuses).clone();
            statuses.retain(|id, _| among.contains(id));
            // The cluster has not stalled yet if the leader may still be backtracking through a
            // follower's log.
            let has_stalled = stall_detector.has_stalled(&statuses);
            let idle = stall_detector.leader_idle();
            longest_idle = longest_idle.max(idle);
            if has_stalled && idle >= long_stall {
                let reason = stall_detector.explain(&stall_text(idle), &statuses, among);
                self.nemesis.state.stalls.push(RunFailure::Stalled(reason));
                return Err(ScriptError::LostRace("time ran out"));
            }
            let has_time = Instant::now() < self.deadline || idle >= stall;
            let is_running = self.nemesis.wait_until(Instant::now()).await?;
            if !is_running || !has_time {
                break false;
            }
        };
        if longest_idle >= stall {
            self.nemesis.state.notes.push(stall_text(longest_idle));
        }
        if !has_served {
            return Err(ScriptError::LostRace("time ran out"));
        }
        self.excluded = excluded;
        Ok(self.nemesis.live.leader.load(Ordering::Relaxed))
    }

    /// Asks for the newest message that another replica has acknowledged.
    async fn read_from_old_leader(&mut self, old: NodeId) -> ScriptResult {
        let send = self.nemesis.live.successes().newest_send(&[old]);
        let send = send.ok_or(ScriptError::LostRace(
            "no other replica has acknowledged a send",
        ))?;
        let running = self.nemesis.injector.running();
        let is_paused = running.iter().all(|replica| replica.id != old);
        let limits = if is_paused {
            PAUSED_READ_LIMITS
        } else {
            PROBE_LIMITS
        };
        let readers = self.nemesis.readers.clone();
        let read = |_| readers.read_room_after(old, send.room, send.seq.saturating_sub(1), limits);
        // The reads wait in a paused leader's sockets, so they are among the first things that it
        // sees.
        let waking = async {
            if is_paused {
                sleep(STATUS_POLL).await;
                self.nemesis.end(FaultId::Fixed).await?;
            }
            Ok(())
        };
        let reads = join_all((0..OLD_LEADER_READS).map(read));
        let (_, resumed) = tokio::join!(reads, waking);
        resumed
    }
}

fn stall_text(idle: Duration) -> String {
    let seconds = idle.as_secs();
    format!(
        "the cluster stalled: a connected majority had a leader, but served no client for {seconds} s"
    )
}

/// Returns a partition that no replica notices at once.
fn silent_partition(shape: PartitionShape) -> Action {
    Action::Partition {
        shape,
        style: LinkCut::Silent,
    }
}
