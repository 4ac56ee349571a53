//! Small facts that several actors and the HTTP server read. Each fact has one writer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, RwLock};

use tokio::sync::{Notify, SetOnce};

use super::health::OwnHealth;
use crate::chat::Digest;
use crate::http::PeerError;
use crate::http::api::{Discarded, LogTerm, Vote};
use crate::log::FreeSpace;
use crate::raft::{LogIndex, Members, NodeId, Raft, Role, Term};

const NO_PANIC: &str = "no holder of this lock panics";

/// The core's vote, election timer and log, for the fields of [`NodeStatus`](crate::http::NodeStatus) with the same names.
#[derive(Clone, Debug, Default)]
pub(crate) struct RaftDetails {
    pub(crate) vote: Option<Vote>,
    pub(crate) pre_vote: bool,
    pub(crate) election_timer_ms: Option<u64>,
    pub(crate) log_terms: Vec<LogTerm>,
    pub(crate) discarded: Option<Discarded>,
}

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

/// The members of the cluster, as the consensus actor last published them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Roster {
    pub(crate) members: Arc<Members>,
    /// The index of the entry with these members, or the base of the log.
    pub(crate) at: LogIndex,
    /// Whether this replica knows that the entry at `at` is committed.
    pub(crate) is_committed: bool,
    /// The index of the previous members' entry, if this replica was a voter among them. That entry is committed.
    pub(crate) voted_before_at: Option<LogIndex>,
}

impl Roster {
    pub(crate) fn of(core: &Raft) -> Self {
        let (at, members) = core.members();
        Roster {
            members: Arc::new(members.clone()),
            at,
            is_committed: at <= core.status().commit_index,
            voted_before_at: core.voted_before_at(),
        }
    }
}

/// A phase in the node's lifecycle. The node never returns to an earlier one.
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
pub(crate) struct Lifecycle(Arc<LifecycleInner>);

#[derive(Debug, Default)]
struct LifecycleInner {
    /// A [`Phase`].
    phase: AtomicU8,
    changed: Notify,
}

impl Lifecycle {
    pub(crate) fn phase(&self) -> Phase {
        match self.0.phase.load(Ordering::Acquire) {
            0 => Phase::Running,
            1 => Phase::Draining,
            _ => Phase::Stopped,
        }
    }

    /// Enters a phase, unless the node has already reached it.
    pub(crate) fn advance_to(&self, to: Phase) {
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
    pub(crate) health: OwnHealth,
    /// Whether this replica leads, and has no majority without a follower whose disk is full. The consensus actor sets it.
    pub(crate) majority_lacks_space: AtomicBool,
    /// The two parts of the disk's last [`FreeSpace`]. The log writer measures it for each segment, and the actor of the checkpoints
    /// in between.
    free_bytes: AtomicU64,
    ballast_entry_bytes: AtomicU64,
    /// Whether this replica is an older copy that waits for its refill. The consensus actor sets it.
    pub(crate) awaits_refill: AtomicBool,
    /// Whether a peer has told this replica of its removal. The consensus actor sets it.
    pub(crate) is_removed: AtomicBool,
    /// What is wrong with the other members. The consensus actor sets it.
    peer_errors: RwLock<Vec<PeerError>>,
    /// The vote, the election timer and the log's terms. The consensus actor sets them whenever it is asked for its status.
    raft_details: RwLock<RaftDetails>,
    /// Whether the log has the bodies of all messages. The applier sets it.
    pub(crate) has_bodies: AtomicBool,
    /// The first index at which this replica's digest differs from the leader's; 0 if there is none.
    diverged: AtomicU64,
    /// Whether a leader has lacked an entry that is committed here. The consensus actor sets it.
    pub(crate) has_last_copy: AtomicBool,
    /// Whether this replica knows the leader of its term. The consensus actor sets it.
    pub(crate) has_leader: AtomicBool,
    /// The replicas' HTTP addresses, which they tell each other when they connect.
    urls: RwLock<BTreeMap<NodeId, String>>,
    /// The members of the cluster. The consensus actor sets them.
    roster: RwLock<Roster>,
    /// The ids of this replica and of all whose data directories it knows, including removed ones.
    used_ids: RwLock<BTreeSet<NodeId>>,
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

    /// Whether clients' writes are refused for lack of space, here or on the followers.
    pub(crate) fn refuses_writes(&self) -> bool {
        self.health.is_full() || self.majority_lacks_space.load(Ordering::Relaxed)
    }

    /// By how many bytes the log may still grow, as last measured.
    pub(crate) fn free_bytes(&self) -> u64 {
        if self.health.is_full() {
            return 0;
        }
        self.free_bytes.load(Ordering::Relaxed)
    }

    /// How many bytes of entries still fit into the ballast's space once the disk is full, before a drop must free it.
    pub(crate) fn ballast_entry_bytes(&self) -> u64 {
        self.ballast_entry_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn set_free_space(&self, space: FreeSpace) {
        let bytes = space.beside_ballast.unwrap_or(0);
        self.free_bytes.store(bytes, Ordering::Relaxed);
        self.ballast_entry_bytes
            .store(space.in_ballast, Ordering::Relaxed);
    }

    pub(crate) fn peer_errors(&self) -> Vec<PeerError> {
        self.peer_errors.read().expect(NO_PANIC).clone()
    }

    pub(crate) fn set_peer_errors(&self, errors: Vec<PeerError>) {
        *self.peer_errors.write().expect(NO_PANIC) = errors;
    }

    pub(crate) fn raft_details(&self) -> RaftDetails {
        self.raft_details.read().expect(NO_PANIC).clone()
    }

    pub(crate) fn set_raft_details(&self, details: RaftDetails) {
        *self.raft_details.write().expect(NO_PANIC) = details;
    }

    pub(crate) fn roster(&self) -> Roster {
        self.roster.read().expect(NO_PANIC).clone()
    }

    pub(crate) fn set_roster(&self, roster: Roster) {
        *self.roster.write().expect(NO_PANIC) = roster;
    }

    /// The members of the cluster, as this replica knows them.
    pub(crate) fn members(&self) -> Arc<Members> {
        self.roster().members
    }

    /// Whether a replica is surely no member. Only a replica with a leader knows the present members.
    pub(crate) fn is_stranger(&self, id: NodeId) -> bool {
        self.has_leader.load(Ordering::Relaxed) && !self.members().contains(id)
    }

    /// Records that replicas have used these ids.
    pub(crate) fn note_ids<'a>(&self, ids: impl IntoIterator<Item = &'a NodeId>) {
        self.used_ids.write().expect(NO_PANIC).extend(ids);
    }

    /// The ids of this replica and of all whose data directories it knows, in order.
    pub(crate) fn used_ids(&self) -> Vec<NodeId> {
        let ids = self.used_ids.read().expect(NO_PANIC);
        ids.iter().copied().collect()
    }

    /// An id above those of all present and past replicas that this one knows.
    pub(crate) fn next_id(&self) -> NodeId {
        let past = self.used_ids().last().copied().unwrap_or(0);
        let highest = self.members().all().into_keys().fold(past, NodeId::max);
        highest.saturating_add(1)
    }

    /// A replica's HTTP address, if it is known.
    pub(crate) fn url(&self, id: NodeId) -> Option<String> {
        let urls = self.urls.read().expect(NO_PANIC);
        urls.get(&id).cloned()
    }

    /// Records a replica's HTTP address.
    pub(crate) fn set_url(&self, id: NodeId, url: String) {
        let mut urls = self.urls.write().expect(NO_PANIC);
        urls.insert(id, url);
    }
}

/// Why a node has stopped by itself.
#[derive(Debug)]
struct End {
    reason: String,
    /// Whether the node can restart at once.
    starts_again: bool,
}

/// Signals that the node must stop. Only the first reason is kept.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fatal(Arc<SetOnce<End>>);

impl Fatal {
    /// Signals that the node must stop and start again, with the reason.
    pub(crate) fn start_again(&self, reason: String) {
        self.end(End {
            reason,
            starts_again: true,
        });
    }

    /// Whether the node has stopped only to start again.
    pub(crate) fn starts_again(&self) -> bool {
        self.0.get().is_some_and(|end| end.starts_again)
    }

    /// Signals that the node must stop, with the reason.
    pub(crate) fn raise(&self, reason: String) {
        self.end(End {
            reason,
            starts_again: false,
        });
    }

    fn end(&self, end: End) {
        // Log before the waiting tasks wake up, because they may end the process.
        if self.0.initialized() {
            return;
        }
        if end.starts_again {
            tracing::info!("{}", end.reason);
        } else {
            tracing::error!("{}", end.reason);
        }
        // This fails if another thread has just given a reason.
        let _ = self.0.set(end);
    }

    /// Waits until the node must stop, and returns the reason.
    pub(crate) async fn raised(&self) -> String {
        self.0.wait().await.reason.clone()
    }
}
