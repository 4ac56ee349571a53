//! Tracks the replicas that planned faults add and replace, and announces them to the clients.

use std::collections::{BTreeMap, BTreeSet};

use telegraft_cluster::raft::NodeId;
use telegraft_formats::workload::bounds::MAX_FAULTS;
use telegraft_generator::driver::telegraft::routes::MemberEvent;
use telegraft_testbed::Replica;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// Each fault announces at most the start and the join of one replica, so the channel is never full.
pub(crate) const MEMBER_EVENTS_CAPACITY: usize = 2 * MAX_FAULTS;

/// The changes of the members in one run.
pub(super) struct MemberChanges {
    announcer: mpsc::Sender<MemberEvent>,
    /// The new replicas that do not vote yet, each with the replica that it replaces.
    joining: BTreeMap<NodeId, Option<NodeId>>,
    /// The replicas that were killed to be replaced.
    replaced: BTreeSet<NodeId>,
    /// Each task waits until a new replica votes.
    joins: JoinSet<Vote>,
}

/// The moment at which a new replica became a voter.
pub(super) struct Vote {
    pub(super) id: NodeId,
    pub(super) at: Instant,
}

fn announce(announcer: &mpsc::Sender<MemberEvent>, event: MemberEvent) {
    // The load may have ended; ignore the error.
    let _ = announcer.try_send(event);
}

impl MemberChanges {
    pub(super) fn new(announcer: mpsc::Sender<MemberEvent>) -> Self {
        MemberChanges {
            announcer,
            joining: BTreeMap::new(),
            replaced: BTreeSet::new(),
            joins: JoinSet::new(),
        }
    }

    /// Begins the join of a replica that runs. `admitted` completes once it votes.
    pub(super) fn begin(
        &mut self,
        new: &Replica,
        replaced: Option<Replica>,
        admitted: impl Future<Output = ()> + Send + 'static,
    ) {
        let id = new.id;
        let replaced_id = replaced.as_ref().map(|replica| replica.id);
        self.joining.insert(id, replaced_id);
        self.replaced.extend(replaced_id);
        announce(&self.announcer, MemberEvent::Started(new.url.clone()));
        let joined = MemberEvent::Joined {
            url: new.url.clone(),
            replaced: replaced.map(|replica| replica.url),
        };
        let announcer = self.announcer.clone();
        self.joins.spawn(async move {
            admitted.await;
            let at = Instant::now();
            announce(&announcer, joined);
            Vote { id, at }
        });
    }

    /// Returns the joins that have ended since the last call. Only then do their replicas count as
    /// members.
    pub(super) fn take_votes(&mut self) -> Vec<Vote> {
        let mut votes = Vec::new();
        while let Some(Ok(vote)) = self.joins.try_join_next() {
            self.joining.remove(&vote.id);
            votes.push(vote);
        }
        votes
    }

    /// Whether a replica votes, and is not being replaced.
    pub(super) fn is_member(&self, id: NodeId) -> bool {
        !self.joining.contains_key(&id) && !self.replaced.contains(&id)
    }

    /// The number of killed replicas that still count as voters, because their replacements have
    /// not joined yet.
    pub(super) fn open_replacements(&self) -> usize {
        self.joining.values().flatten().count()
    }
}
