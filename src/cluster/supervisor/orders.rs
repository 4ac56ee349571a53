//! Executes the actions that the dashboard's buttons request.

use std::collections::BTreeSet;

use serde::Deserialize;
use telegraft_cluster::http::MAX_MEMBERS;
use telegraft_testbed::{LinkCut, LinkFault, LocalError};
use tokio::sync::oneshot;

use super::Supervisor;
use super::events::EventKind;
use super::view::ProcessState;
use crate::cluster::print;

/// What a button of the page does.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case", deny_unknown_fields)]
pub(in crate::cluster) enum Action {
    Kill {
        replica: u64,
    },
    Pause {
        replica: u64,
    },
    Resume {
        replica: u64,
    },
    /// Starts a replica, and first stops it cleanly if it runs.
    Restart {
        replica: u64,
    },
    CutOff {
        replica: u64,
    },
    Reconnect {
        replica: u64,
    },
    /// Cuts the links between these replicas and the others, in place of an earlier partition.
    Split {
        replicas: BTreeSet<u64>,
    },
    /// Heals all links.
    Heal,
    /// Starts the replicas again with a long election timeout, or with the normal one.
    SlowMotion {
        is_on: bool,
    },
    Add,
}

/// An action, and the channel for its outcome.
pub(in crate::cluster) type ActionRequest = (Action, oneshot::Sender<Result<(), ActionError>>);

/// Why an action was not done.
#[derive(Debug, thiserror::Error)]
pub(in crate::cluster) enum ActionError {
    #[error(transparent)]
    Cluster(#[from] LocalError),
    #[error("a new replica needs a leader, and there is none")]
    NoLeader,
    #[error("replica {0} is still joining: it must run, and reach the leader")]
    Joining(u64),
    #[error("a cluster has {MAX_MEMBERS} replicas at most")]
    TooMany,
    #[error("a partition needs two groups: tick some of the replicas, but not all")]
    OneGroup,
}

impl Supervisor<'_> {
    pub(super) async fn execute(&mut self, action: Action) -> Result<(), ActionError> {
        if self.is_redundant(&action) {
            return Ok(());
        }
        let event_text = |id, what| format!("Replica {id} was {what}.");
        let (kind, text) = match action {
            Action::Kill { replica } => {
                self.cluster.kill(replica).await?;
                self.halted.insert(replica, ProcessState::Down);
                (EventKind::Fault, event_text(replica, "killed"))
            }
            Action::Pause { replica } => {
                self.cluster.pause(replica).await?;
                self.halted.insert(replica, ProcessState::Paused);
                (EventKind::Fault, event_text(replica, "paused"))
            }
            Action::Resume { replica } => {
                self.cluster.resume(replica).await?;
                self.halted.remove(&replica);
                (EventKind::Change, event_text(replica, "resumed"))
            }
            Action::Restart { replica } => {
                // The process is gone even if it has not ended cleanly. An unknown id fails below.
                let _ = self.cluster.terminate(replica).await;
                match self.start(replica).await? {
                    Some(ProcessState::Down) => (EventKind::Change, event_text(replica, "started")),
                    _ => (EventKind::Fault, event_text(replica, "restarted")),
                }
            }
            Action::CutOff { replica } => {
                self.check_id(replica)?;
                self.isolated.insert(replica);
                (EventKind::Fault, event_text(replica, "isolated"))
            }
            Action::Reconnect { replica } => {
                self.check_id(replica)?;
                self.isolated.remove(&replica);
                (EventKind::Change, event_text(replica, "reconnected"))
            }
            Action::Split { replicas } => (EventKind::Fault, self.partition(replicas)?),
            Action::Heal => {
                self.isolated.clear();
                self.partition_side.clear();
                (EventKind::Change, "All links were healed.".to_owned())
            }
            Action::SlowMotion { is_on } => (EventKind::Fault, self.change_speed(is_on).await?),
            Action::Add => (EventKind::Change, event_text(self.add()?, "added")),
        };
        self.record_event(kind, text);
        Ok(self.set_links()?)
    }

    /// Whether the action would change nothing.
    fn is_redundant(&self, action: &Action) -> bool {
        match action {
            Action::Kill { replica } => self.process_state(*replica) == ProcessState::Down,
            Action::Pause { replica } => self.process_state(*replica) == ProcessState::Paused,
            Action::CutOff { replica } => self.isolated.contains(replica),
            Action::Heal => self.isolated.is_empty() && self.partition_side.is_empty(),
            Action::SlowMotion { is_on } => self.speed.is_slow == *is_on,
            _ => false,
        }
    }

    fn ids(&self) -> BTreeSet<u64> {
        self.cluster
            .replicas()
            .iter()
            .map(|replica| replica.id)
            .collect()
    }

    fn check_id(&self, id: u64) -> Result<(), LocalError> {
        if self.ids().contains(&id) {
            Ok(())
        } else {
            Err(LocalError::UnknownReplica(id))
        }
    }

    /// Starts a replica whose process is gone. Returns its former state if it was paused or down.
    async fn start(&mut self, id: u64) -> Result<Option<ProcessState>, LocalError> {
        self.cluster.restart(id).await?;
        self.steps.restart(id);
        Ok(self.halted.remove(&id))
    }

    fn partition(&mut self, group: BTreeSet<u64>) -> Result<String, ActionError> {
        group.iter().try_for_each(|id| self.check_id(*id))?;
        let others = &self.ids() - &group;
        if group.is_empty() || others.is_empty() {
            return Err(ActionError::OneGroup);
        }
        let text = format!("The cluster was partitioned into {group:?} and {others:?}.");
        self.partition_side = group;
        Ok(text)
    }

    /// Restarts the live replicas, paused ones too, with the new election timeout. All are killed
    /// first, so that no old timeout decides the next election. Returns the event's text.
    async fn change_speed(&mut self, is_slow: bool) -> Result<String, LocalError> {
        self.speed.is_slow = is_slow;
        self.cluster.set_arguments(self.speed.arguments());
        let mut alive = self.ids();
        alive.retain(|id| self.process_state(*id) != ProcessState::Down);
        for id in &alive {
            self.cluster.kill(*id).await?;
            self.halted.insert(*id, ProcessState::Down);
        }
        // A replica that fails to start must not leave the others down.
        let mut started = Ok(());
        for id in alive {
            started = started.and(self.start(id).await.map(drop));
        }
        started?;
        let speed = if is_slow {
            "in slow motion"
        } else {
            "at normal speed"
        };
        Ok(format!(
            "All replicas that were not down were restarted {speed}."
        ))
    }

    fn add(&mut self) -> Result<u64, ActionError> {
        if let Some(id) = self.view.joining {
            return Err(ActionError::Joining(id));
        }
        if self.view.leader.is_none() {
            return Err(ActionError::NoLeader);
        }
        if self.cluster.replicas().len() >= MAX_MEMBERS {
            return Err(ActionError::TooMany);
        }
        let new = self.cluster.add()?;
        let id = new.id;
        self.view.joining = Some(id);
        let _ = print(&[new], self.args.format);
        Ok(id)
    }

    /// Cuts the links of isolated replicas and those across the partition, and heals all others.
    pub(super) fn set_links(&mut self) -> Result<(), LocalError> {
        let ids = self.ids();
        for from in &ids {
            for to in ids.iter().filter(|to| *to != from) {
                let is_cut = self.isolated.contains(from)
                    || self.isolated.contains(to)
                    || self.partition_side.contains(from) != self.partition_side.contains(to);
                let fault = LinkFault {
                    cut: if is_cut { Some(LinkCut::Silent) } else { None },
                    ..LinkFault::default()
                };
                self.cluster.set_link(*from, *to, fault)?;
            }
        }
        Ok(())
    }
}
