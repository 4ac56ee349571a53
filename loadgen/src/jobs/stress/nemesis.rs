//! The nemesis: carries out the fixed sequence and the random faults, and checks that they have an effect.

mod members;
mod sequence;
mod strike;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use members::{RemovedReplica, all_join};
use telegraft_cluster::local::{LinkCounts, Replica};
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::EventKind;
use telegraft_formats::results::stress::{FaultKind, Reached, Situation, Tallies, Tally};
use telegraft_generator::driver::telegraft::inspector::{Inspector, leader};
use telegraft_generator::engine::Stop;
use tokio::time::{Instant, sleep};

use super::RunFailure;
use super::live::LiveState;
use super::plan::Plan;
use super::settle::Readers;
use super::successes::UnderFaults;
use crate::faults::kind::{Action, ReplicaSelector};
use crate::faults::schedule::{ScheduledFault, fits};
use crate::faults::targets::{Choice, Target};
use crate::faults::{FaultEdge, Injector};

/// How often the nemesis checks whether a replica has ended by itself.
const POLL: Duration = Duration::from_millis(200);
/// How long a fault that needs the leader waits for one.
const FIND_LEADER: Duration = Duration::from_millis(1_500);
/// How long all clients write before a fault begins. By then each has ended its last operation, unless
/// something is wrong already.
const RUSH: Duration = Duration::from_millis(25);
/// The shortest time from a replica's end to its restart. By then the history has all answers of the old
/// process, so they come before those of the new one.
const LAST_ANSWERS: Duration = Duration::from_millis(300);
/// How much longer a fault may last if it is the first of its kind and has had no effect yet.
const EXTENSION: Duration = Duration::from_secs(6);
/// How much longer the load may last for the effect of a required fault, or for a first success under faults.
const OVERTIME: Duration = Duration::from_secs(20);
/// How long a leader must refuse the clients in that time before the load ends all the same.
const LEADS_IN_VAIN: Duration = Duration::from_secs(1);
/// The number of replicas that end by themselves before the run is given up. A replica that cannot start
/// would end again and again.
const MAX_DEATHS: usize = 10;

/// Carries out the faults of a run.
pub(super) struct Nemesis<'a> {
    pub(super) injector: Injector<'a>,
    pub(super) inspector: Inspector,
    pub(super) live: Arc<LiveState>,
    pub(super) readers: Readers,
    pub(super) stop: Stop,
    /// When the load began.
    pub(super) from: Instant,
    /// When the load is to end. It lasts longer if a kind of fault has not had its turn by then.
    pub(super) over: Instant,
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
    current: BTreeMap<FaultId, Current>,
    /// When the first fault was in force.
    first_fault: Option<Instant>,
    /// What has succeeded from then to the end of the load; none if no fault began.
    pub(super) under_faults: Option<UnderFaults>,
    /// The situations of the fixed sequence that were tried.
    pub(super) tested: Reached,
    /// The replica that a fault has removed from the members.
    away: Option<RemovedReplica>,
    /// The number of faults of each kind, and how many had an effect.
    pub(super) tallies: Tallies,
    /// The last messages of replicas that ended by themselves.
    pub(super) deaths: Vec<String>,
    /// The stalls that fail the run.
    pub(super) stalls: Vec<RunFailure>,
    /// Faults that did not begin, because no replica was left to hit or the load was over, and stalls that do not fail the run.
    pub(super) notes: Vec<String>,
}

impl NemesisState {
    /// Notes the reads after the load. They show what the restarted replicas have, if the fixed sequence had no time for that.
    pub(super) fn note_final_reads(&mut self) {
        if let Some(is_reached) = self.tested.get_mut(&Situation::KilledCluster) {
            *is_reached = true;
        }
    }
}

/// A fault that has begun and not ended.
#[derive(Debug)]
struct Current {
    target: Target,
    /// When it is to end.
    until: Instant,
    /// The counts of all links when it began.
    before: LinkCounts,
    /// For a full disk: each hit replica's life, and its count of full disks, when the fault began.
    disk_fulls: BTreeMap<NodeId, (u64, u64)>,
    /// Whether it is known to have had an effect.
    had_effect: bool,
}

impl Nemesis<'_> {
    /// Carries out the fixed sequence and the schedule, and restarts replicas that end by themselves, until the load is over.
    ///
    /// # Errors
    /// When a fault cannot be carried out.
    pub(super) async fn execute(&mut self, plan: &Plan) -> Result<(), RunFailure> {
        let tallies = plan.kinds.iter().map(|kind| (*kind, Tally::default()));
        self.state.tallies = tallies.collect();
        let mut start = self.from;
        if !plan.sequence.situations.is_empty() {
            self.run_sequence(&plan.sequence, plan.seed).await?;
            start = Instant::now();
        }
        let required = plan.sequence.other_kinds.len();
        let left = self.over.saturating_duration_since(start);
        self.follow(&plan.schedule.within(left, required), start, required)
            .await?;
        self.reached(self.over).await?;
        self.wait_for_successes().await
    }

    /// Carries out random faults, whose times count from `start`. The first `required` ones take place even if that
    /// prolongs the load, so that a slow machine does not leave a kind out.
    async fn follow(
        &mut self,
        faults: &[ScheduledFault],
        start: Instant,
        required: usize,
    ) -> Result<(), RunFailure> {
        for fault in faults {
            let kind = fault.action.kind();
            self.state.tallies.entry(kind).or_default().scheduled += 1;
        }
        let mut begun = 0;
        while let Some((moment, turn)) = self.next(faults, start, begun) {
            let (FaultEdge::Begins(nth) | FaultEdge::Ends(nth)) = turn;
            let is_required = nth < required;
            let moment = if is_required {
                moment
            } else {
                moment.min(self.over)
            };
            if !self.reached(moment).await? {
                break;
            }
            match turn {
                FaultEdge::Begins(_) => {
                    begun += 1;
                    self.begin(nth, &faults[nth], is_required).await?;
                }
                FaultEdge::Ends(_) => {
                    self.wait_for_effect(FaultId::Random(nth), is_required)
                        .await?;
                    self.end(FaultId::Random(nth)).await?;
                }
            }
        }
        Ok(())
    }

    /// Notes whether sends and reads have succeeded under faults. If not, it waits for a slow cluster or election first.
    async fn wait_for_successes(&mut self) -> Result<(), RunFailure> {
        let Some(first_fault) = self.state.first_fault else {
            return Ok(());
        };
        let until = Instant::now() + OVERTIME * self.slowness;
        let (mut leads, mut since) = (None, Instant::now());
        loop {
            let served = self.live.successes().under_faults(first_fault);
            self.state.under_faults = Some(served);
            since = since.max(self.live.successes().last_timeout.unwrap_or(since));
            let is_in_vain =
                leads.is_some() && since.elapsed() >= LEADS_IN_VAIN + self.injector.margin;
            if (served.send && served.read) || is_in_vain || Instant::now() >= until {
                return Ok(());
            }
            let now = self.leader().await;
            if now != leads {
                (leads, since) = (now, Instant::now());
            }
            if !self.reached(Instant::now() + POLL / 2).await? {
                return Ok(());
            }
        }
    }

    /// Returns the next beginning or end of a fault, and its time. A fault that began late has its full
    /// length all the same. The next fault then waits if the two may not go on at the same time.
    fn next(
        &self,
        faults: &[ScheduledFault],
        start: Instant,
        begun: usize,
    ) -> Option<(Instant, FaultEdge)> {
        let current = &self.state.current;
        let ends = current.iter().filter_map(|(id, current)| match id {
            FaultId::Fixed => None,
            FaultId::Random(nth) => Some((current.until, FaultEdge::Ends(*nth))),
        });
        let ends = ends.min();
        let begins = faults
            .get(begun)
            .map(|fault| (start + fault.at, FaultEdge::Begins(begun), fault.action));
        let Some((moment, turn, action)) = begins else {
            return ends;
        };
        let actions = current.values().map(|current| &current.target.action);
        let fits = fits(actions, &action, self.injector.cluster.replicas().len());
        match ends {
            Some(end) if !fits || end.0 <= moment => Some(end),
            _ => Some((moment, turn)),
        }
    }

    /// Ends all faults. If one cannot be ended, the others are ended all the same.
    ///
    /// # Errors
    /// The first error.
    pub(super) async fn heal(&mut self) -> Result<(), RunFailure> {
        let mut healed = Ok(());
        for id in self.state.current.keys().copied().collect::<Vec<_>>() {
            healed = healed.and(self.end(id).await);
        }
        healed = healed.and(self.restart_dead().await);
        let mended = self.injector.set_links([]);
        healed.and(mended.map_err(RunFailure::from))?;
        if self.state.tallies.contains_key(&FaultKind::Members) && !self.stop.is_stopped() {
            let replicas = self.injector.cluster.replicas();
            let away = &mut self.state.away;
            all_join(&self.inspector, &replicas, away, self.slowness).await?;
        }
        let journal = &self.readers.journal;
        journal.nemesis("heal", None, "all faults are healed");
        Ok(())
    }

    /// Waits until `moment`. Returns false if the run is stopped first.
    async fn reached(&mut self, moment: Instant) -> Result<bool, RunFailure> {
        loop {
            self.restart_dead().await?;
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

    /// Restarts replicas that have ended by themselves. Each is a failure of the run, but the run goes on,
    /// because it may show more.
    async fn restart_dead(&mut self) -> Result<(), RunFailure> {
        // A process that ends by itself keeps the processor time of this reading.
        self.injector.cluster.cpu_s();
        if let Some(away) = &mut self.state.away {
            away.update();
        }
        for (id, message) in self.injector.cluster.ended() {
            self.injector.record(EventKind::Died, id, "by itself");
            self.state.deaths.push(message);
            if self.state.deaths.len() >= MAX_DEATHS {
                return Err(RunFailure::Deaths(MAX_DEATHS));
            }
            self.injector.start(id).await?;
        }
        Ok(())
    }

    /// Asks the replicas who leads.
    async fn leader(&self) -> Option<NodeId> {
        leader(&self.inspector.statuses().await).map(|(id, _)| id)
    }

    /// Returns the leader. Waits for one at most [`FIND_LEADER`], unless the action hits all replicas.
    async fn leader_for(&self, action: Action) -> Option<NodeId> {
        let everyone = matches!(
            action,
            Action::Kill(ReplicaSelector::All)
                | Action::Pause(ReplicaSelector::All)
                | Action::DiskFull(ReplicaSelector::All)
        );
        let is_needed = !everyone && !self.injector.running().is_empty();
        let until = Instant::now() + FIND_LEADER * self.slowness + self.injector.margin;
        loop {
            let found = self.leader().await;
            if found.is_some() || !is_needed || Instant::now() >= until {
                return found;
            }
            self.stop.unless_stopped(sleep(POLL)).await?;
        }
    }

    /// Returns the replicas that a fault of this kind can hit.
    fn choice(&self, leader: Option<NodeId>, kind: FaultKind, draw: u64) -> Choice {
        let ids = |replicas: Vec<Replica>| replicas.iter().map(|replica| replica.id).collect();
        Choice {
            all: ids(self.injector.cluster.replicas()),
            up: ids(self.injector.running()),
            leader,
            first: self.is_first(kind),
            draw,
        }
    }

    /// Whether no fault of this kind has had an effect yet.
    fn is_first(&self, kind: FaultKind) -> bool {
        let tally = self.state.tallies.get(&kind);
        tally.is_none_or(|tally| tally.happened == 0)
    }
}
