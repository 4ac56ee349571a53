//! Waits for the first leader of a restart, for [`LocalOptions::needs_only_majority`](super::LocalOptions).
//!
//! `restart/order.rs` says which replicas must wait, so that the newest log wins. ⚠ A failure or a
//! timeout may stop the start, but never lets an older log win.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use telegraft_cluster::env::ReadOnlyDisk;
use telegraft_cluster::log::{Checkpoint, CheckpointError, LogError};
use telegraft_cluster::node::{NodeError, Survivor};
use telegraft_cluster::raft::NodeId;

use super::probe::{Health, Report};
use super::ready::{READY_POLL, ReadyDeadline};
use super::{LocalCluster, LocalError, layout, restart};

/// How long a full disk may hold up a start that makes no progress.
const FULL_DISK_TIMEOUT: Duration = Duration::from_secs(3);
/// The same with retention, which may still free the disk.
const FREEING_TIMEOUT: Duration = Duration::from_secs(15);

type Ids = BTreeSet<NodeId>;

/// Why a running replica may be of no use to the start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trouble {
    FullDisk,
    /// It does not respond, or reports another error.
    Other,
}

impl LocalCluster {
    /// Waits until a leader serves, and then starts the deferred replicas.
    pub(super) async fn wait_for_first_leader(&mut self) -> Result<(), LocalError> {
        let mut limit = ReadyDeadline::new(self.options.ready_timeout);
        let mut full_disk_limit = ReadyDeadline::new(if self.options.retention.is_on() {
            FREEING_TIMEOUT
        } else {
            FULL_DISK_TIMEOUT
        });
        // The older replicas that were stopped, so that deferred ones can run in their place.
        let mut set_aside = BTreeMap::<NodeId, Trouble>::new();
        loop {
            let mut unavailable = self.failed();
            unavailable.extend(set_aside.keys());
            let healths = self.healths().await;
            if self.has_serving_leader(&healths).await {
                return self.spawn_deferred(&Ids::new());
            }
            let mut has_advanced = self.note_received_entries(&healths);
            let mut still_wait = self.must_wait(&unavailable)?;
            still_wait.extend(set_aside.keys());
            has_advanced |= !self.deferred.is_subset(&still_wait);
            self.spawn_deferred(&still_wait)?;
            if self.deferred.is_empty() {
                self.check_ended().await?;
            }

            let mut troubles = troubles(&healths);
            if has_advanced {
                limit.restart();
            }
            if has_advanced || with_full_disk(&troubles).is_empty() {
                full_disk_limit.restart();
            }
            let is_over = limit.is_over(&healths);
            if is_over || full_disk_limit.is_over(&healths) {
                // Before the end, a replica that does not respond may still be reading its log.
                troubles.retain(|_, trouble| is_over || *trouble == Trouble::FullDisk);
                let newest = self.order.newest();
                let mut older = troubles.clone();
                older.retain(|id, _| !newest.contains(id));
                unavailable.extend(older.keys());
                let has_substitute = !older.is_empty() && self.has_substitute(&unavailable);
                unavailable.extend(troubles.keys());
                if has_substitute && !self.needs_newest(&unavailable) {
                    self.defer_again(older.keys().copied().collect()).await?;
                    set_aside.extend(older);
                    continue;
                }
                troubles.extend(&set_aside);
                let full = with_full_disk(&troubles);
                if !full.is_empty() && self.is_blocked(&unavailable) {
                    return Err(self.full_disks(&full, &unavailable));
                }
                if is_over {
                    let mut text = self
                        .no_leader(self.options.ready_timeout, &healths)
                        .to_string();
                    if !self.deferred.is_empty() {
                        text += &self.newest_log_advice();
                    }
                    return Err(LocalError::NotServing(text));
                }
            }
            tokio::time::sleep(READY_POLL).await;
        }
    }

    /// The replicas that have ended, or cannot start at all.
    fn failed(&self) -> Ids {
        let mut failed: Ids = self.exits().into_iter().map(|(id, _)| id).collect();
        failed.extend(&self.withheld_at_start);
        failed.extend(self.order.replicas().filter(|id| self.index(*id).is_err()));
        failed
    }

    /// Tells the order how far the logs have come. Returns whether an older one has grown.
    fn note_received_entries(&mut self, healths: &[(NodeId, Health)]) -> bool {
        let mut has_grown = false;
        for (id, health) in healths {
            if let Health::Not {
                report: Some(report),
                ..
            } = health
            {
                has_grown |= self.order.advance(*id, report.last);
            }
        }
        has_grown
    }

    /// The replicas that must still wait. Fails if the newest log is intact, but no replica with it runs.
    fn must_wait(&mut self, unavailable: &Ids) -> Result<Ids, LocalError> {
        loop {
            if let Some(deferred) = self.order.deferred_without(unavailable) {
                return Ok(deferred);
            }
            let newest = self.order.newest();
            let directory = |id: &NodeId| layout::replica_dir(&self.options.data_dir, *id);
            match newest.iter().find(|id| is_lost_or_corrupt(&directory(id))) {
                Some(id) => self.order.forget(*id),
                None => return Err(self.newest_failed(&newest)),
            }
        }
    }

    /// Whether a deferred replica may run in the place of an `unavailable` one.
    fn has_substitute(&self, unavailable: &Ids) -> bool {
        let still_wait = self.order.deferred_without(unavailable);
        still_wait.is_some_and(|ids| !(&self.deferred - unavailable).is_subset(&ids))
    }

    /// Stops replicas until a leader serves. ⚠ With their substitutes, they could elect an older log.
    async fn defer_again(&mut self, ids: Vec<NodeId>) -> Result<(), LocalError> {
        self.kill_together(&ids).await?;
        self.deferred.extend(ids);
        Ok(())
    }

    /// Whether the newest log cannot be served without one of the `unavailable` replicas.
    fn is_blocked(&self, unavailable: &Ids) -> bool {
        !self.order.has_majority_without(unavailable) || self.needs_newest(unavailable)
    }

    /// Whether only `unavailable` replicas have the newest log, and the others could serve an older one.
    fn needs_newest(&self, unavailable: &Ids) -> bool {
        self.order.deferred_without(unavailable).is_none()
    }

    fn newest_failed(&self, newest: &Ids) -> LocalError {
        let mut ends: BTreeMap<NodeId, String> = self.ended().into_iter().collect();
        let causes = newest.iter().map(|id| {
            let unstarted =
                || format!("replica {id} cannot start, because its peer address is unavailable");
            ends.remove(id).unwrap_or_else(unstarted)
        });
        let causes: Vec<String> = causes.collect();
        LocalError::NotServing(causes.join("\n") + &self.newest_log_advice())
    }

    fn full_disks(&self, full: &Ids, unavailable: &Ids) -> LocalError {
        let data_dir = &self.options.data_dir;
        let mut text =
            "the cluster does not start, because the disk of these replicas is full:".to_owned();
        for id in full {
            text += &format!("\n  {}", layout::replica_dir(data_dir, *id).display());
        }
        text += if self.options.retention.is_on() {
            "\nDropping old messages needs space too. Free a few megabytes, and start the cluster again."
        } else {
            "\nFree disk space, or start the cluster with --retain-bytes or --retain-messages, which drop the oldest messages."
        };
        for (_, end) in self.ended() {
            text += &format!("\n{end}");
        }
        if self.needs_newest(unavailable) {
            text += &self.newest_log_advice();
        }
        LocalError::NotServing(text)
    }

    fn newest_log_advice(&self) -> String {
        restart::newest_log_advice(&self.options.data_dir, &self.order.newest())
    }
}

fn troubles(healths: &[(NodeId, Health)]) -> BTreeMap<NodeId, Trouble> {
    let troubles = healths.iter().filter_map(|(id, health)| {
        let Health::Not { report, .. } = health else {
            return None;
        };
        match report {
            Some(report) if report.has_full_disk() => Some((*id, Trouble::FullDisk)),
            Some(Report { error: None, .. }) => None,
            _ => Some((*id, Trouble::Other)),
        }
    });
    troubles.collect()
}

fn with_full_disk(troubles: &BTreeMap<NodeId, Trouble>) -> Ids {
    let full = troubles
        .iter()
        .filter(|(_, trouble)| **trouble == Trouble::FullDisk);
    full.map(|(id, _)| *id).collect()
}

/// Whether a stopped replica can never serve its log. Unlike the plan, this checks all its files.
fn is_lost_or_corrupt(directory: &Path) -> bool {
    match Survivor::open(directory) {
        Err(
            NodeError::Lost { .. }
            | NodeError::Log(LogError::Corrupt { .. } | LogError::CutShort { .. }),
        ) => true,
        Err(NodeError::Checkpoint { .. }) => !matches!(
            Checkpoint::read(&ReadOnlyDisk, directory),
            Err(CheckpointError::Io { .. } | CheckpointError::Later { .. })
        ),
        _ => false,
    }
}
