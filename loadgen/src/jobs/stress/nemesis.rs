//! The nemesis: carries out the faults of a schedule, and checks that they have an effect.

mod members;
mod strike;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use members::{Away, all_join};
use telegraft_cluster::local::{LinkCounts, LinkFault};
use telegraft_cluster::raft::NodeId;
use tokio::time::{Instant, sleep};

use super::RunFailure;
use super::journal::Journal;
use super::live::LiveState;
use super::tally::Tallies;
use crate::driver::telegraft::inspector::{Inspector, leader};
use crate::engine::Stop;
use crate::faults::Injector;
use crate::faults::kind::{Action, FaultKind, Whom};
use crate::faults::schedule::{Fault, Schedule, fits};
use crate::faults::targets::{Choice, Link};
use crate::results::EventKind;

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
/// How much longer a fault may last if it is the first of its kind and has had no effect yet. It never
/// lasts longer than the load.
const EXTENSION: Duration = Duration::from_secs(6);
/// The number of replicas that end by themselves before the run is given up. A replica that cannot start
/// would end again and again.
const MAX_DEATHS: usize = 10;

/// Carries out the faults of a run.
pub(super) struct Nemesis<'a> {
    pub(super) injector: Injector<'a>,
    pub(super) inspector: Inspector,
    pub(super) journal: Arc<Journal>,
    pub(super) live: Arc<LiveState>,
    pub(super) stop: Stop,
    /// When the load began.
    pub(super) from: Instant,
    /// When the load ends. No fault begins after it.
    pub(super) over: Instant,
    pub(super) state: State,
}

/// The current state of the cluster's faults, and what has happened so far.
#[derive(Debug, Default)]
pub(super) struct State {
    /// The current faults, by their index in the schedule.
    current: BTreeMap<usize, Current>,
    /// The replica that a fault has removed from the members.
    away: Option<Away>,
    /// The number of faults of each kind, and how many had an effect.
    pub(super) tallies: Tallies,
    /// The last messages of replicas that ended by themselves.
    pub(super) deaths: Vec<String>,
    /// Faults that did not begin, because no replica was left to hit or the load was over.
    pub(super) notes: Vec<String>,
}

/// A fault that has begun and not ended.
#[derive(Debug)]
struct Current {
    action: Action,
    /// When it is to end.
    until: Instant,
    /// The replicas that it hits.
    hit: Vec<NodeId>,
    /// The links that it hits.
    links: BTreeMap<Link, LinkFault>,
    /// The counts of all links when it began.
    before: LinkCounts,
    /// For a full disk: each hit replica's life, and its count of full disks, when the fault began.
    disk_fulls: BTreeMap<NodeId, (u64, u64)>,
    /// Whether it is known to have had an effect.
    had_effect: bool,
}

/// The beginning or the end of a fault, by its index in the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    Ends(usize),
    Begins(usize),
}

impl Nemesis<'_> {
    /// Carries out the schedule, and restarts replicas that end by themselves, until the load is over.
    ///
    /// # Errors
    /// When a fault cannot be carried out.
    pub(super) async fn carry_out(&mut self, schedule: &Schedule) -> Result<(), RunFailure> {
        for fault in &schedule.faults {
            let kind = fault.action.kind();
            self.state.tallies.entry(kind).or_default().scheduled += 1;
        }
        let over = self.over;
        let mut begun = 0;
        while let Some((moment, turn)) = self.next(schedule, begun) {
            if !self.reached(moment.min(over)).await? {
                return Ok(());
            }
            match turn {
                Turn::Begins(nth) => {
                    begun += 1;
                    self.begin(nth, &schedule.faults[nth]).await?;
                }
                Turn::Ends(nth) => {
                    self.wait_for_effect(nth).await?;
                    self.end(nth).await?;
                }
            }
        }
        self.reached(over).await?;
        Ok(())
    }

    /// Returns the next beginning or end of a fault, and its time. A fault that began late has its full
    /// length all the same. The next fault then waits if the two may not go on at the same time.
    fn next(&self, schedule: &Schedule, begun: usize) -> Option<(Instant, Turn)> {
        let current = &self.state.current;
        let ends = current
            .iter()
            .map(|(nth, current)| (current.until, Turn::Ends(*nth)));
        let ends = ends.min();
        let begins = schedule.faults.get(begun).map(|fault| {
            let moment = self.from + fault.at;
            (moment, Turn::Begins(begun), fault.action)
        });
        let Some((moment, turn, action)) = begins else {
            return ends;
        };
        let actions = current.values().map(|current| &current.action);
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
        for nth in self.state.current.keys().copied().collect::<Vec<_>>() {
            healed = healed.and(self.end(nth).await);
        }
        healed = healed.and(self.restart_dead().await);
        let mended = self.injector.set_links([]);
        healed.and(mended.map_err(RunFailure::from))?;
        if self.state.tallies.contains_key(&FaultKind::Members) && !self.stop.is_stopped() {
            let replicas = self.injector.cluster.replicas();
            all_join(&self.inspector, &replicas, &mut self.state.away).await?;
        }
        self.journal.nemesis("heal", None, "everything is healed");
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
            tokio::select! {
                () = sleep((moment - now).min(POLL)) => {}
                () = self.stop.stopped() => {}
            }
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

    /// Returns the replicas that a fault can hit. If the leader is not known, waits for one at most
    /// [`FIND_LEADER`], unless the fault hits all replicas.
    async fn choice(&self, fault: &Fault) -> Choice {
        let all: Vec<NodeId> = self
            .injector
            .cluster
            .replicas()
            .iter()
            .map(|r| r.id)
            .collect();
        let up: Vec<NodeId> = self.injector.running().iter().map(|r| r.id).collect();
        let everyone = matches!(
            fault.action,
            Action::Kill(Whom::All) | Action::Pause(Whom::All) | Action::DiskFull(Whom::All)
        );
        let until = Instant::now() + FIND_LEADER;
        let leader = loop {
            let found = leader(&self.inspector.statuses().await).map(|(id, _)| id);
            if found.is_some() || everyone || up.is_empty() || Instant::now() >= until {
                break found;
            }
            tokio::select! {
                () = sleep(POLL) => {}
                () = self.stop.stopped() => break None,
            }
        };
        let tally = self.state.tallies.get(&fault.action.kind());
        Choice {
            all,
            up,
            leader,
            first: tally.is_none_or(|tally| tally.happened == 0),
            draw: fault.draw,
        }
    }
}
