//! The nemesis: injects the faults of the fixed sequence and the random schedule, and checks that
//! they have an effect.

mod inject;
mod members;
mod sequence;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use members::{RemovedReplica, rejoin_all};
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::EventKind;
use telegraft_formats::results::stress::{FaultKind, Reached, Situation, Tallies, Tally};
use telegraft_generator::driver::telegraft::inspector::{Inspector, leader};
use telegraft_generator::engine::Stop;
use telegraft_testbed::Replica;
use telegraft_types::LinkCounts;
use tokio::time::{Instant, sleep};

use super::RunFailure;
use super::live::LiveState;
use super::plan::Plan;
use super::settle::Readers;
use super::successes::SuccessesUnderFaults;
use crate::faults::kind::{Action, ReplicaSelector};
use crate::faults::schedule::{ScheduledFault, fits};
use crate::faults::targets::{Target, TargetPicker};
use crate::faults::{FaultEdge, Injector};

/// How often the nemesis checks whether a replica has crashed.
const POLL: Duration = Duration::from_millis(200);
/// How long a fault that needs the leader waits for one.
const FIND_LEADER_TIMEOUT: Duration = Duration::from_millis(1_500);
/// How long all clients write before a fault begins. By then each has ended its last operation,
/// unless something is wrong already.
const WRITE_BURST: Duration = Duration::from_millis(25);
/// The shortest time from a replica's exit to its restart. By then the history has all responses of
/// the old process, so they come before those of the new one.
const RESTART_DELAY: Duration = Duration::from_millis(300);
/// How much longer a fault may last if it is the first of its kind and has had no effect yet.
const MAX_FAULT_EXTENSION: Duration = Duration::from_secs(6);
/// How much longer the load may last for the effect of a required fault, or for a first success
/// under faults.
const MAX_LOAD_EXTENSION: Duration = Duration::from_secs(20);
/// The wait for a first success ends early if the same leader refuses the clients for this long.
const REFUSING_LEADER_TIMEOUT: Duration = Duration::from_secs(1);
/// The run is aborted after this many crashes. A replica that cannot start would crash again and
/// again.
const MAX_CRASHES: usize = 10;

/// Injects the faults of a run.
pub(super) struct Nemesis<'a> {
    pub(super) injector: Injector<'a>,
    pub(super) inspector: Inspector,
    pub(super) live: Arc<LiveState>,
    pub(super) readers: Readers,
    pub(super) stop: Stop,
    /// When the load began.
    pub(super) load_start: Instant,
    /// The planned end of the load. The load lasts longer if a kind of fault has not been injected
    /// by then.
    pub(super) load_end: Instant,
    /// Multiplies the waits that must outlast an election.
    pub(super) slowness: u32,
    pub(super) state: NemesisState,
}

/// Names a fault of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FaultId {
    /// The fixed sequence has one fault at a time.
    Fixed,
    /// The index among the random faults.
    Random(usize),
}

/// The current state of the cluster's faults, and what has happened so far.
#[derive(Debug, Default)]
pub(super) struct NemesisState {
    /// The current faults.
    active: BTreeMap<FaultId, ActiveFault>,
    /// When the first fault was in force.
    first_fault: Option<Instant>,
    /// What has succeeded from then to the end of the load; none if no fault began.
    pub(super) under_faults: Option<SuccessesUnderFaults>,
    /// The situations of the fixed sequence that were tried.
    pub(super) tested: Reached,
    /// The replica that a fault has removed from the members.
    removed: Option<RemovedReplica>,
    /// The number of faults of each kind, and how many had an effect.
    pub(super) tallies: Tallies,
    /// The last output of each replica that crashed.
    pub(super) crashes: Vec<String>,
    /// The stalls that fail the run.
    pub(super) stalls: Vec<RunFailure>,
    /// Faults that did not begin, because no replica was left to hit or the load was over, and
    /// stalls that do not fail the run.
    pub(super) notes: Vec<String>,
}

impl NemesisState {
    /// Marks [`Situation::KilledCluster`] as tested if it was tried. The final reads show the state
    /// of the restarted replicas, even if the fixed sequence had no time to read it.
    pub(super) fn note_final_reads(&mut self) {
        if let Some(is_reached) = self.tested.get_mut(&Situation::KilledCluster) {
            *is_reached = true;
        }
    }
}

/// The value of a replica's counter. A restart resets it, so it belongs to one incarnation.
#[derive(Debug)]
struct CounterReading {
    incarnation: u64,
    count: u64,
}

/// A fault that has begun and not ended.
#[derive(Debug)]
struct ActiveFault {
    target: Target,
    /// The scheduled end of the fault.
    until: Instant,
    /// The counts of all links when it began.
    link_counts_before: LinkCounts,
    /// For a full disk: each target's disk-full counter when the fault began.
    disk_fulls: BTreeMap<NodeId, CounterReading>,
    /// Whether it is known to have had an effect.
    had_effect: bool,
}

impl Nemesis<'_> {
    /// Runs the fixed sequence and the schedule, and restarts crashed replicas, until the load is
    /// over.
    ///
    /// # Errors
    /// When a fault cannot be injected.
    pub(super) async fn execute(&mut self, plan: &Plan) -> Result<(), RunFailure> {
        let tallies = plan.kinds.iter().map(|kind| (*kind, Tally::default()));
        self.state.tallies = tallies.collect();
        let mut start = self.load_start;
        if !plan.sequence.situations.is_empty() {
            self.run_sequence(&plan.sequence, plan.seed).await?;
            start = Instant::now();
        }
        let required_count = plan.sequence.other_kinds.len();
        let left = self.load_end.saturating_duration_since(start);
        self.run_schedule(
            &plan.schedule.within(left, required_count),
            start,
            required_count,
        )
        .await?;
        self.wait_until(self.load_end).await?;
        self.wait_for_successes().await
    }

    /// Injects the random faults, whose times are relative to `start`. The first `required_count`
    /// ones take place even if that prolongs the load, so that a slow machine does not leave a kind
    /// out.
    async fn run_schedule(
        &mut self,
        faults: &[ScheduledFault],
        start: Instant,
        required_count: usize,
    ) -> Result<(), RunFailure> {
        for fault in faults {
            let kind = fault.action.kind();
            self.state.tallies.entry(kind).or_default().scheduled += 1;
        }
        let mut begun = 0;
        while let Some((moment, edge)) = self.next_edge(faults, start, begun) {
            let (FaultEdge::Begins(index) | FaultEdge::Ends(index)) = edge;
            let is_required = index < required_count;
            let moment = if is_required {
                moment
            } else {
                moment.min(self.load_end)
            };
            if !self.wait_until(moment).await? {
                break;
            }
            match edge {
                FaultEdge::Begins(_) => {
                    begun += 1;
                    self.begin(index, &faults[index], is_required).await?;
                }
                FaultEdge::Ends(_) => {
                    self.wait_for_effect(FaultId::Random(index), is_required)
                        .await?;
                    self.end(FaultId::Random(index)).await?;
                }
            }
        }
        Ok(())
    }

    /// Notes whether sends and reads have succeeded under faults. If not, it waits for a slow
    /// cluster or election first.
    async fn wait_for_successes(&mut self) -> Result<(), RunFailure> {
        let Some(first_fault) = self.state.first_fault else {
            return Ok(());
        };
        let until = Instant::now() + MAX_LOAD_EXTENSION * self.slowness;
        let mut leader = None;
        // The last leader change or client timeout. Either means that the cluster may only be slow.
        let mut stable_since = Instant::now();
        loop {
            let served = self.live.successes().under_faults(first_fault);
            self.state.under_faults = Some(served);
            if let Some(timed_out_at) = self.live.successes().last_timeout {
                stable_since = stable_since.max(timed_out_at);
            }
            let is_refusing = leader.is_some()
                && stable_since.elapsed() >= REFUSING_LEADER_TIMEOUT + self.injector.margin;
            if (served.send && served.read) || is_refusing || Instant::now() >= until {
                return Ok(());
            }
            let current_leader = self.leader().await;
            if current_leader != leader {
                leader = current_leader;
                stable_since = Instant::now();
            }
            if !self.wait_until(Instant::now() + POLL / 2).await? {
                return Ok(());
            }
        }
    }

    /// Returns the next beginning or end of a fault, and its time. A fault that began late has its
    /// full length anyway. The next fault then waits if the two must not overlap.
    fn next_edge(
        &self,
        faults: &[ScheduledFault],
        start: Instant,
        begun: usize,
    ) -> Option<(Instant, FaultEdge)> {
        let active = &self.state.active;
        let next_end = active
            .iter()
            .filter_map(|(id, fault)| match id {
                FaultId::Fixed => None,
                FaultId::Random(index) => Some((fault.until, FaultEdge::Ends(*index))),
            })
            .min();
        let Some(next_fault) = faults.get(begun) else {
            return next_end;
        };
        let begins_at = start + next_fault.at;
        let actions = active.values().map(|fault| &fault.target.action);
        let replicas = self.injector.cluster.replicas().len();
        let may_overlap = fits(actions, &next_fault.action, replicas);
        match next_end {
            Some((ends_at, _)) if !may_overlap || ends_at <= begins_at => next_end,
            _ => Some((begins_at, FaultEdge::Begins(begun))),
        }
    }

    /// Ends all faults. If one cannot be ended, the others are ended all the same.
    ///
    /// # Errors
    /// The first error.
    pub(super) async fn heal(&mut self) -> Result<(), RunFailure> {
        let mut healed = Ok(());
        for id in self.state.active.keys().copied().collect::<Vec<_>>() {
            healed = healed.and(self.end(id).await);
        }
        healed = healed.and(self.restart_crashed().await);
        let links_healed = self.injector.set_links([]);
        healed.and(links_healed.map_err(RunFailure::from))?;
        if self.state.tallies.contains_key(&FaultKind::Members) && !self.stop.is_stopped() {
            let replicas = self.injector.cluster.replicas();
            let removed = &mut self.state.removed;
            rejoin_all(&self.inspector, &replicas, removed, self.slowness).await?;
        }
        let journal = &self.readers.journal;
        journal.nemesis("heal", None, "all faults are healed");
        Ok(())
    }

    /// Waits until `moment`. Returns false if the run is stopped first.
    async fn wait_until(&mut self, moment: Instant) -> Result<bool, RunFailure> {
        loop {
            self.restart_crashed().await?;
            if self.stop.is_stopped() {
                return Ok(false);
            }
            let now = Instant::now();
            if now >= moment {
                return Ok(true);
            }
            let pause = sleep((moment - now).min(POLL));
            self.stop.unless_stopped(pause).await;
        }
    }

    /// Restarts crashed replicas. Each crash fails the run, but the run continues,
    /// because it may show more.
    async fn restart_crashed(&mut self) -> Result<(), RunFailure> {
        // Sample the CPU times, because a crashed process is counted with its last sample.
        self.injector.cluster.cpu_s();
        if let Some(removed) = &mut self.state.removed {
            removed.reap_task();
        }
        for (id, message) in self.injector.cluster.exited_replicas() {
            self.injector.record(EventKind::Died, id, "by itself");
            self.state.crashes.push(message);
            if self.state.crashes.len() >= MAX_CRASHES {
                return Err(RunFailure::Deaths(MAX_CRASHES));
            }
            self.injector.start(id).await?;
        }
        Ok(())
    }

    /// Asks the replicas who leads.
    async fn leader(&self) -> Option<NodeId> {
        leader(&self.inspector.statuses().await).map(|(id, _)| id)
    }

    /// Returns the leader. Waits for one at most [`FIND_LEADER_TIMEOUT`], unless the action hits
    /// all replicas.
    async fn leader_for(&self, action: Action) -> Option<NodeId> {
        let hits_all = matches!(
            action,
            Action::Kill(ReplicaSelector::All)
                | Action::Pause(ReplicaSelector::All)
                | Action::DiskFull(ReplicaSelector::All)
        );
        let is_needed = !hits_all && !self.injector.running().is_empty();
        let until = Instant::now() + FIND_LEADER_TIMEOUT * self.slowness + self.injector.margin;
        loop {
            let found = self.leader().await;
            if found.is_some() || !is_needed || Instant::now() >= until {
                return found;
            }
            self.stop.unless_stopped(sleep(POLL)).await?;
        }
    }

    /// Returns the state from which the targets of a fault of this kind are chosen.
    fn picker(&self, leader: Option<NodeId>, kind: FaultKind, seed: u64) -> TargetPicker {
        let ids = |replicas: Vec<Replica>| replicas.iter().map(|replica| replica.id).collect();
        TargetPicker {
            all: ids(self.injector.cluster.replicas()),
            up: ids(self.injector.running()),
            leader,
            is_first_of_kind: self.has_had_no_effect(kind),
            seed,
        }
    }

    /// Whether no fault of this kind has had an effect yet.
    fn has_had_no_effect(&self, kind: FaultKind) -> bool {
        let tally = self.state.tallies.get(&kind);
        tally.is_none_or(|tally| tally.happened == 0)
    }
}
