//! Begins and ends a fault, and finds out whether it had an effect.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::EventKind;
use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::systems::Promise;
use telegraft_types::LinkCounts;
use tokio::time::{Instant, sleep};

use super::members::RemovedReplica;
use super::{
    ActiveFault, CounterReading, FaultId, MAX_FAULT_EXTENSION, MAX_LOAD_EXTENSION, Nemesis, POLL,
    RESTART_DELAY,
};
use crate::faults::FaultError;
use crate::faults::kind::Action;
use crate::faults::schedule::ScheduledFault;
use crate::faults::targets::{Target, links_text};
use crate::jobs::stress::RunFailure;
use crate::jobs::stress::plan::BALLAST_MESSAGES;
use crate::scrape::DISK_FULLS;

/// The lowest limit of a throttle, in bytes per second.
const LOWEST_THROTTLE: u64 = 1 << 10;

impl Nemesis<'_> {
    /// Begins a random fault while all clients write. A fault can only harm operations that are
    /// open when it begins.
    pub(super) async fn begin(
        &mut self,
        index: usize,
        fault: &ScheduledFault,
        is_required: bool,
    ) -> Result<(), RunFailure> {
        let action = self.adapt_throttle(fault.action);
        let at = fault.at;
        let leader = self.leader_for(action).await;
        let target = self
            .picker(leader, action.kind(), fault.seed)
            .target(action);
        if let Some(why) = self.reason_to_skip(&target, is_required) {
            self.state.notes.push(format!("{action} at {at:?}: {why}"));
            return Ok(());
        }
        // Wait only for other programs to boot: Telegraft's own replicas must stop cleanly even
        // while they replay their logs.
        if action.kind() == FaultKind::Restart && !self.readers.promises.has(Promise::Metrics) {
            let booting = self.injector.wait_until_listening(&target.replicas);
            if self.stop.unless_stopped(booting).await.is_none() {
                return Ok(());
            }
        }
        self.set_write_burst(true).await;
        let begun = self
            .inject(FaultId::Random(index), target, fault.lasts)
            .await;
        self.set_write_burst(false).await;
        begun
    }

    /// Lowers a throttle to half the mean traffic of the leader's links, so that it affects a slow
    /// program too. Only byte-level proxies count this traffic; with others the throttle stays as
    /// it is.
    fn adapt_throttle(&self, action: Action) -> Action {
        let Action::Throttle { on, bytes_per_s } = action else {
            return action;
        };
        let cluster = &self.injector.cluster;
        let carried = cluster.carried_bytes();
        if carried == 0 {
            return action;
        }
        let links = 2 * (cluster.replicas().len() as u64 - 1);
        let mean_bytes_per_s = carried / links / self.load_start.elapsed().as_secs().max(1);
        Action::Throttle {
            on,
            bytes_per_s: bytes_per_s.min((mean_bytes_per_s / 2).max(LOWEST_THROTTLE)),
        }
    }

    /// Says why a random fault cannot begin.
    fn reason_to_skip(&self, target: &Target, is_required: bool) -> Option<&'static str> {
        let has_removed_replica = self
            .state
            .removed
            .as_ref()
            .is_some_and(|removed| !removed.has_rejoined());
        if !is_required && Instant::now() >= self.load_end {
            // Earlier faults have lasted longer than planned.
            Some("the load ended before it could start")
        } else if target.action.kind() == FaultKind::Members && has_removed_replica {
            Some("another replica has not rejoined yet")
        } else if target.replicas.is_empty() && target.links.is_empty() {
            Some("no target replica is running")
        } else {
            None
        }
    }

    /// Begins a fault.
    pub(super) async fn inject(
        &mut self,
        id: FaultId,
        target: Target,
        lasts: Duration,
    ) -> Result<(), RunFailure> {
        let action = target.action;
        let hit = target.replicas.clone();
        let kind = action.kind();
        let targets = if kind.is_of_links() {
            links_text(target.links.keys())
        } else {
            ids_text(&hit)
        };
        let leader = match target.leader {
            Some(id) => format!("{id} leads"),
            None => "no known leader".to_owned(),
        };
        let detail = format!("{action}: {targets} ({leader})");
        self.live.fault_begins(id, &format!("{action} ({targets})"));
        let mut disk_fulls = BTreeMap::new();
        if kind == FaultKind::DiskFull {
            for id in &hit {
                // A replica that does not answer has just been started.
                let count = self.inspector.counter(*id, DISK_FULLS).await.unwrap_or(0);
                let incarnation = self.live.incarnation(*id);
                disk_fulls.insert(*id, CounterReading { incarnation, count });
            }
        }
        let mut active = ActiveFault {
            target,
            until: Instant::now() + lasts,
            link_counts_before: self.link_counts()?,
            disk_fulls,
            had_effect: false,
        };
        // Write this first, so that the effects come after it in the history.
        if hit.is_empty() {
            self.injector.record(kind.begin(), 0, &detail);
        }
        for id in &hit {
            self.injector.record(kind.begin(), *id, &detail);
        }
        match action {
            Action::Kill(_) => {
                self.injector.kill(&hit).await?;
                active.had_effect = true;
            }
            Action::Pause(_) => {
                for id in &hit {
                    self.injector.pause(*id).await?;
                }
                active.had_effect = true;
            }
            Action::Restart(_) => {
                for id in &hit {
                    active.had_effect |= self.restart(*id).await?;
                }
            }
            Action::DiskFull(_) => {
                for id in &hit {
                    self.injector.fill_disk(*id)?;
                }
                self.live
                    .ballast_messages_left
                    .store(BALLAST_MESSAGES, Ordering::Relaxed);
            }
            Action::Members(_) => {
                let mut replicas = self.injector.cluster.replicas().into_iter();
                let replica = replicas.find(|replica| hit.contains(&replica.id));
                self.state.removed =
                    replica.map(|replica| RemovedReplica::begin(&self.inspector, &replica));
            }
            _ => {}
        }
        self.state.tallies.entry(kind).or_default().done += 1;
        self.state.active.insert(id, active);
        self.set_links()?;
        self.state.first_fault.get_or_insert_with(Instant::now);
        Ok(())
    }

    /// Ends a replica with SIGTERM and starts it again. Returns whether it ended cleanly. If it
    /// takes too long, the launcher kills it, and the run records a crash.
    async fn restart(&mut self, id: NodeId) -> Result<bool, RunFailure> {
        let ended = self.injector.terminate(id).await;
        let clean = ended.is_ok();
        if let Err(error) = ended {
            self.injector
                .record(EventKind::Kill, id, "it did not exit cleanly on SIGTERM");
            self.state.crashes.push(error.to_string());
        }
        sleep(RESTART_DELAY + self.injector.margin).await;
        self.injector.start(id).await?;
        Ok(clean)
    }

    /// Ends a fault, if it is active.
    pub(super) async fn end(&mut self, id: FaultId) -> Result<(), RunFailure> {
        let released = self.release(id).await;
        self.set_links().and(released)
    }

    /// Ends a fault, but leaves the links as they are.
    pub(super) async fn release(&mut self, id: FaultId) -> Result<(), RunFailure> {
        let Some(active) = self.state.active.remove(&id) else {
            return Ok(());
        };
        let kind = active.target.action.kind();
        // If this fails, end the fault first and return the error afterwards.
        let had_effect = self.had_effect(&active).await;
        if matches!(had_effect, Ok(true)) {
            self.state.tallies.entry(kind).or_default().happened += 1;
        }
        let end = kind.end();
        for id in &active.target.replicas {
            // Undo only what is still in effect: a paused replica may have crashed and been
            // restarted since.
            match kind {
                FaultKind::Kill if self.injector.is_down(*id) => self.injector.start(*id).await?,
                FaultKind::Pause => self.injector.resume(*id).await?,
                FaultKind::DiskFull => self.injector.free_disk(*id)?,
                FaultKind::Members => {
                    if let Some(removed) = &self.state.removed {
                        removed.end();
                    }
                    self.injector.record(end, *id, "");
                }
                _ => {}
            }
        }
        if !self.injector.has_full_disk() {
            self.live.ballast_messages_left.store(0, Ordering::Relaxed);
        }
        if kind.is_of_links() {
            self.injector
                .record(end, 0, &active.target.action.to_string());
        }
        self.live.fault_ends(id);
        had_effect.map(drop)
    }

    /// Waits until a fault has had an effect, if it is the first of its kind, but at most
    /// [`MAX_FAULT_EXTENSION`]. Only a required fault prolongs the load, by up to
    /// [`MAX_LOAD_EXTENSION`].
    pub(super) async fn wait_for_effect(
        &mut self,
        id: FaultId,
        is_required: bool,
    ) -> Result<(), RunFailure> {
        let until = if is_required {
            Instant::now() + MAX_LOAD_EXTENSION * self.slowness
        } else {
            self.load_end
                .min(Instant::now() + MAX_FAULT_EXTENSION * self.slowness)
        };
        while let Some(active) = self.state.active.get(&id) {
            let is_first_of_kind = self.has_had_no_effect(active.target.action.kind());
            if !is_first_of_kind || self.had_effect(active).await? || Instant::now() >= until {
                break;
            }
            if !self.wait_until(Instant::now() + POLL).await? {
                break;
            }
        }
        Ok(())
    }

    /// Whether a fault has had an effect: judged by the counts of the links and the replicas'
    /// metrics since it began.
    ///
    /// # Errors
    /// When the links cannot be counted.
    async fn had_effect(&self, active: &ActiveFault) -> Result<bool, RunFailure> {
        if active.had_effect {
            return Ok(true);
        }
        let now = self.link_counts()?;
        let before = active.link_counts_before;
        Ok(match active.target.action.kind() {
            FaultKind::Kill | FaultKind::Pause | FaultKind::Restart => false,
            FaultKind::Partition => {
                // All cuts belong to this fault: there is one partition at a time.
                now.dropped_by_cuts > before.dropped_by_cuts || now.broken > before.broken
            }
            FaultKind::Delay => now.delayed > before.delayed,
            FaultKind::Throttle => now.throttled > before.throttled,
            FaultKind::Loss => now.lost > before.lost,
            FaultKind::Duplicate => now.duplicated > before.duplicated,
            FaultKind::Reorder => now.reordered > before.reordered,
            FaultKind::Members => self
                .state
                .removed
                .as_ref()
                .is_some_and(RemovedReplica::is_removed),
            FaultKind::DiskFull => self.noticed_full_disk(active).await,
        })
    }

    /// Whether a replica that the fault has hit has found its disk full since.
    async fn noticed_full_disk(&self, active: &ActiveFault) -> bool {
        for (id, CounterReading { incarnation, count }) in &active.disk_fulls {
            // A restart resets the metrics.
            let before = if self.live.incarnation(*id) == *incarnation {
                *count
            } else {
                0
            };
            let now = self.inspector.counter(*id, DISK_FULLS).await;
            if now.is_some_and(|now| now > before) {
                return true;
            }
        }
        false
    }

    fn link_counts(&self) -> Result<LinkCounts, FaultError> {
        self.injector
            .cluster
            .link_counts()
            .map_err(FaultError::Links)
    }

    /// Applies the active faults to the links.
    fn set_links(&mut self) -> Result<(), RunFailure> {
        let active = self.state.active.values();
        let faults = active.flat_map(|active| active.target.links.clone());
        Ok(self.injector.set_links(faults)?)
    }
}

/// Formats replicas: `replica 1, 3`.
fn ids_text(ids: &[NodeId]) -> String {
    let texts: Vec<String> = ids.iter().map(NodeId::to_string).collect();
    format!("replica {}", texts.join(", "))
}
