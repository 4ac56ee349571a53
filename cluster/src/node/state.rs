//! Small facts that several actors and the HTTP server read. Each fact has one writer.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, RwLock};

use tokio::sync::{Notify, watch};

use crate::chat::Digest;
use crate::raft::{LogIndex, Members, NodeId, Role, Term};

/// The current leader and this replica's role, as the consensus actor last published them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct View {
    pub(crate) role: Role,
    pub(crate) term: Term,
    pub(crate) leader: Option<NodeId>,
    /// Whether this replica leads and has committed an entry of its own term.
    pub(crate) serving: bool,
}

/// The last applied entry, as the applier last published it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Applied {
    pub(crate) index: LogIndex,
    pub(crate) digest: Digest,
}

/// A phase in the node's life. The node never returns to an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    Running,
    /// The node answers open requests. If it leads, it transfers its leadership.
    Draining,
    /// All actors end.
    Stopped,
}

/// The node's current phase. Clones are handles to the same phase.
///
/// A `watch` channel would do, but it wakes waiting tasks in a random order, and a simulation must give
/// the same trace for the same seed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Life(Arc<LifeInner>);

#[derive(Debug, Default)]
struct LifeInner {
    /// A [`Phase`].
    phase: AtomicU8,
    changed: Notify,
}

impl Life {
    pub(crate) fn phase(&self) -> Phase {
        match self.0.phase.load(Ordering::Acquire) {
            0 => Phase::Running,
            1 => Phase::Draining,
            _ => Phase::Stopped,
        }
    }

    /// Enters a phase, unless the node has already reached it.
    pub(crate) fn go_on(&self, to: Phase) {
        if self.0.phase.fetch_max(to as u8, Ordering::AcqRel) < to as u8 {
            self.0.changed.notify_waiters();
        }
    }

    /// Does some work until the node stops, or until the work is done.
    pub(crate) async fn until_stopped(&self, work: impl Future<Output = ()>) {
        tokio::select! {
            biased;
            () = self.reaches(Phase::Stopped) => {}
            () = work => {}
        }
    }

    /// Waits until the node has reached a phase.
    pub(crate) async fn reaches(&self, phase: Phase) {
        loop {
            // Subscribe before reading the phase, so that no change is missed.
            let changed = self.0.changed.notified();
            if self.phase() >= phase {
                return;
            }
            changed.await;
        }
    }
}

/// Facts that any thread may read.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    /// Whether the log's disk is full, so that writes are refused. The log writer sets it.
    pub(crate) disk_full: AtomicBool,
    /// Whether the log has the texts of all messages. The applier sets it.
    pub(crate) has_texts: AtomicBool,
    /// The first index at which this replica's digest differs from the leader's; 0 if there is none.
    diverged: AtomicU64,
    /// The first commit index that this replica learned after its start; 0 before that. The replay of
    /// the log ends once this entry is applied. The consensus actor sets it.
    replay_through: AtomicU64,
    /// Whether this replica knows the leader of its term. The consensus actor sets it.
    pub(crate) has_leader: AtomicBool,
    /// The replicas' HTTP addresses, which they tell each other when they connect.
    urls: RwLock<BTreeMap<NodeId, String>>,
    /// The members of the cluster. The consensus actor sets them.
    members: RwLock<Arc<Members>>,
    /// The highest id of this replica and of all whose data directories it knows, including removed ones.
    highest_id: AtomicU64,
}

impl Shared {
    /// The first index at which this replica's state differs from the leader's, if it does.
    pub(crate) fn diverged(&self) -> Option<LogIndex> {
        match self.diverged.load(Ordering::Relaxed) {
            0 => None,
            index => Some(index),
        }
    }

    /// Records that this replica's state differs from the leader's.
    pub(crate) fn set_diverged(&self, index: LogIndex) {
        let first =
            self.diverged
                .compare_exchange(0, index.max(1), Ordering::Relaxed, Ordering::Relaxed);
        if first.is_ok() {
            tracing::error!(
                index,
                "this replica's state differs from its leader's: it stops serving"
            );
        }
    }

    /// The last entry to replay after the start, once it is known.
    pub(crate) fn replay_through(&self) -> Option<LogIndex> {
        match self.replay_through.load(Ordering::Relaxed) {
            0 => None,
            index => Some(index),
        }
    }

    /// Records a commit index. Only the first one counts.
    pub(crate) fn committed(&self, index: LogIndex) {
        if self.replay_through.load(Ordering::Relaxed) == 0 {
            self.replay_through.store(index, Ordering::Relaxed);
        }
    }

    /// The members of the cluster, as this replica knows them.
    pub(crate) fn members(&self) -> Arc<Members> {
        let members = self.members.read().expect("no holder of this lock panics");
        Arc::clone(&members)
    }

    pub(crate) fn set_members(&self, members: Members) {
        let mut current = self.members.write().expect("no holder of this lock panics");
        *current = Arc::new(members);
    }

    /// Records that replicas have used these ids.
    pub(crate) fn note_ids<'a>(&self, ids: impl IntoIterator<Item = &'a NodeId>) {
        for id in ids {
            self.highest_id.fetch_max(*id, Ordering::Relaxed);
        }
    }

    /// An id above those of all present and past replicas that this one knows.
    pub(crate) fn next_id(&self) -> NodeId {
        let past = self.highest_id.load(Ordering::Relaxed);
        let highest = self.members().all().into_keys().fold(past, NodeId::max);
        highest.saturating_add(1)
    }

    /// A replica's HTTP address, if it is known.
    pub(crate) fn url(&self, id: NodeId) -> Option<String> {
        let urls = self.urls.read().expect("no holder of this lock panics");
        urls.get(&id).cloned()
    }

    /// Records a replica's HTTP address.
    pub(crate) fn set_url(&self, id: NodeId, url: String) {
        let mut urls = self.urls.write().expect("no holder of this lock panics");
        urls.insert(id, url);
    }
}

/// Why a node has stopped by itself.
#[derive(Clone, Debug)]
struct End {
    reason: String,
    /// Whether it can start again at once.
    starts_again: bool,
}

/// Signals that the node cannot go on. The first reason counts.
#[derive(Clone, Debug)]
pub(crate) struct Fatal(watch::Sender<Option<End>>);

impl Fatal {
    pub(crate) fn new() -> Self {
        Fatal(watch::channel(None).0)
    }

    /// Signals that the node must stop and start again, with the reason.
    pub(crate) fn start_again(&self, reason: String) {
        self.end(End {
            reason,
            starts_again: true,
        });
    }

    /// Whether the node has stopped only to start again.
    pub(crate) fn starts_again(&self) -> bool {
        let end = self.0.borrow();
        end.as_ref().is_some_and(|end| end.starts_again)
    }

    /// Signals that the node must stop, with the reason.
    pub(crate) fn raise(&self, reason: String) {
        self.end(End {
            reason,
            starts_again: false,
        });
    }

    fn end(&self, end: End) {
        self.0.send_if_modified(|first| {
            if first.is_some() {
                return false;
            }
            if end.starts_again {
                tracing::info!("{}", end.reason);
            } else {
                tracing::error!("{}", end.reason);
            }
            *first = Some(end);
            true
        });
    }

    /// Waits until the node must stop, and returns the reason.
    pub(crate) async fn raised(&self) -> String {
        let mut receiver = self.0.subscribe();
        let reason = receiver.wait_for(Option::is_some).await;
        reason
            .expect("this keeps the sender alive")
            .as_ref()
            .expect("waited for")
            .reason
            .clone()
    }
}
