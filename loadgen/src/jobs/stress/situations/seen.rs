//! What a script knows about the program: the replicas' last status, and how long its elections take.

use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_generator::driver::telegraft::inspector::{Status, Statuses};

/// The last status of each replica that runs. All numbers of another replica are 0.
#[derive(Debug, Default)]
pub(super) struct Seen(pub(super) Statuses);

impl Seen {
    pub(super) fn term(&self, id: NodeId) -> u64 {
        self.0.get(&id).map_or(0, |status| status.term)
    }

    pub(super) fn last(&self, id: NodeId) -> u64 {
        self.0.get(&id).map_or(0, |status| status.last_index)
    }

    pub(super) fn applied(&self, id: NodeId) -> u64 {
        self.0.get(&id).map_or(0, |status| status.applied_index)
    }

    pub(super) fn leads(&self, id: NodeId) -> bool {
        self.0.get(&id).is_some_and(Status::leads)
    }

    /// Whether the replica no longer leads this term.
    pub(super) fn is_deposed(&self, id: NodeId, term: u64) -> bool {
        !self.leads(id) || self.term(id) != term
    }

    /// Returns the one of these replicas that leads, unless another one has a later term.
    pub(super) fn leader(&self, among: &[NodeId]) -> Option<NodeId> {
        let term = among.iter().map(|id| self.term(*id)).max()?;
        let mut ids = among.iter().copied();
        ids.find(|id| self.leads(*id) && self.term(*id) == term)
    }

    /// Whether these replicas are in the leader's term, and have applied its whole log.
    pub(super) fn follow(&self, leader: NodeId, among: &[NodeId]) -> bool {
        let wanted = (self.term(leader), self.last(leader));
        let mut ids = among.iter();
        ids.all(|id| (self.term(*id), self.applied(*id)) == wanted)
    }

    /// Whether two replicas lead the same term.
    pub(super) fn has_rivals(&self) -> bool {
        let terms = || self.0.values().filter(|it| it.leads()).map(|it| it.term);
        terms().any(|term| terms().filter(|other| *other == term).count() > 1)
    }
}

/// The time from the loss of the leader until another replica leads. All times of a script follow from it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace(pub(super) Duration);

impl Pace {
    /// The pace until one is measured.
    pub(super) const ASSUMED: Pace = Pace(Duration::from_secs(2));
    /// A measured election may be shorter by chance, if it had begun before the leader was cut off.
    pub(super) const SHORTEST: Pace = Pace(Duration::from_millis(150));

    pub(super) fn elections(self, count: u32) -> Duration {
        self.0 * count
    }

    /// The delay of a slow link. A script can act while a message is on its way, and votes still arrive in time.
    pub(super) fn delay(self) -> Duration {
        (self.0 / 5).clamp(Duration::from_millis(20), Duration::from_millis(100))
    }

    /// The time of round trips on a slow link.
    pub(super) fn round_trips(self, count: u32) -> Duration {
        self.delay() * 2 * count
    }

    /// Multiplies the time that a cluster has for its recovery.
    pub(super) fn slowness(self) -> u32 {
        self.0.div_duration_f64(Pace::ASSUMED.0).ceil().max(1.0) as u32
    }

    /// How long a cluster may stand still while a script waits for it. Some programs dial again only after ten seconds. A
    /// program that has failed by a stall gets less time, because it may stall in most situations.
    pub(super) fn stall_timeout(self, is_wrong: bool) -> Duration {
        if is_wrong {
            Duration::from_secs(2) + self.elections(6)
        } else {
            Duration::from_secs(15) + self.elections(10)
        }
    }
}
