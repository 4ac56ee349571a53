//! Records on disk how long the leader needs this replica to grant no vote, so that the promise survives a restart.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use telegraft_types::LONGEST_PROMISE;
use tokio::task::JoinHandle;

use crate::env::{Env, blocking};
use crate::log::LeaseNote;
use crate::raft::{Body, Message, NodeId, Status};

/// Writes a [`LeaseNote`] for each leader that needs less than the longest promise.
#[derive(Debug)]
pub(crate) struct LeaseNotes {
    directory: PathBuf,
    /// The promise that this replica needs when it leads.
    own: Duration,
    /// The sender of the last AppendEntries, with its term and the promise that its lease needs.
    heard: Option<(NodeId, LeaseNote)>,
    /// The last note, and the task that writes it.
    written: Option<(LeaseNote, JoinHandle<()>)>,
}

impl LeaseNotes {
    pub(crate) fn new(directory: PathBuf, own: Duration) -> Self {
        LeaseNotes {
            directory,
            own,
            heard: None,
            written: None,
        }
    }

    /// Records the sender of an AppendEntries, and the `promise` that its lease needs. Ignores other messages.
    pub(super) fn received(&mut self, from: NodeId, message: &Message, promise: Duration) {
        if matches!(message.body, Body::AppendEntries { .. }) {
            let term = message.term;
            self.heard = Some((from, LeaseNote { term, promise }));
        }
    }

    /// Starts to write the note of the present leader, unless that is done or the last write is still open.
    pub(super) fn update(&mut self, env: &Env, status: &Status) {
        let term = status.term;
        let note = match self.heard {
            // ⚠ Require `serving`: a sole voter leads in a term that is not durable yet, and may lose that term in a crash.
            _ if status.serving => LeaseNote {
                term,
                promise: self.own,
            },
            Some((from, note)) if status.leader == Some(from) && note.term == term => note,
            _ => return,
        };
        let is_due =
            |(last, task): &(LeaseNote, JoinHandle<()>)| *last != note && task.is_finished();
        if note.promise >= LONGEST_PROMISE || !self.written.as_ref().is_none_or(is_due) {
            return;
        }
        let (disk, directory) = (Arc::clone(&env.disk), self.directory.clone());
        let spawner = Arc::clone(&env.spawner);
        let write = async move {
            let store = move || note.store(disk.as_ref(), &directory);
            if let Some(Err(error)) = blocking(spawner.as_ref(), store).await {
                tracing::debug!(%error, "cannot note the leader's lease");
            }
        };
        self.written = Some((note, env.spawner.spawn(Box::pin(write))));
    }
}
