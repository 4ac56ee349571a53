//! What a script knows about the program: the replicas' last status, and how long its elections
//! take.

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_generator::driver::telegraft::inspector::{Status, Statuses};

/// The last status of each running replica. For any other replica, the term and the indexes are 0.
#[derive(Debug, Default)]
pub(super) struct ObservedStatus {
    pub(super) statuses: Statuses,
}

impl ObservedStatus {
    pub(super) fn term(&self, id: NodeId) -> u64 {
        self.statuses.get(&id).map_or(0, |status| status.term)
    }

    pub(super) fn last_index(&self, id: NodeId) -> u64 {
        self.statuses.get(&id).map_or(0, |status| status.last_index)
    }

    pub(super) fn applied_index(&self, id: NodeId) -> u64 {
        self.statuses
            .get(&id)
            .map_or(0, |status| status.applied_index)
    }

    pub(super) fn leads(&self, id: NodeId) -> bool {
        self.statuses.get(&id).is_some_and(Status::leads)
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
    pub(super) fn have_caught_up(&self, leader: NodeId, among: &[NodeId]) -> bool {
        among.iter().all(|&id| {
            self.term(id) == self.term(leader) && self.applied_index(id) == self.last_index(leader)
        })
    }

    /// Whether two replicas lead the same term.
    pub(super) fn has_two_leaders(&self) -> bool {
        let leaders = self.statuses.values().filter(|status| status.leads());
        let terms: Vec<u64> = leaders.map(|status| status.term).collect();
        let distinct: BTreeSet<_> = terms.iter().collect();
        distinct.len() < terms.len()
    }
}

/// The delays of a slow link for programs with short RPC timeouts. The first gives the same RTT as
/// the test networks of university courses.
const SHORT_DELAYS: [Duration; 2] = [Duration::from_millis(12), Duration::from_millis(4)];

/// The timing of a script, derived from the program's election time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace {
    /// The time from the loss of the leader until another replica leads.
    election: Duration,
    /// The delay of a slow link. A script can act while a message is on its way, and replies still
    /// arrive in time.
    pub(super) delay: Duration,
}

impl Pace {
    /// The time of an election until one is measured.
    pub(super) const ASSUMED_ELECTION_TIME: Duration = Duration::from_secs(2);

    pub(super) fn new(election: Duration) -> Pace {
        // A measured election may be shorter by chance, if it had begun before the leader was cut
        // off.
        let election = election.max(Duration::from_millis(150));
        let delay = default_delay(election);
        Pace { election, delay }
    }

    /// Takes the next shorter delay. Returns false if there is none.
    pub(super) fn shorten_delay(&mut self) -> bool {
        let shorter = SHORT_DELAYS.into_iter().find(|delay| *delay < self.delay);
        self.delay = shorter.unwrap_or(self.delay);
        shorter.is_some()
    }

    /// The duration of `count` elections.
    pub(super) fn election_times(self, count: u32) -> Duration {
        self.election * count
    }

    /// The duration of `count` round trips with the default delay. It leaves a program time to act
    /// on the messages.
    pub(super) fn round_trips(self, count: u32) -> Duration {
        default_delay(self.election) * 2 * count
    }

    /// The factor by which slow elections extend the recovery timeout.
    pub(super) fn recovery_timeout_factor(self) -> u32 {
        self.election
            .div_duration_f64(Pace::ASSUMED_ELECTION_TIME)
            .ceil() as u32
    }

    /// How long a cluster may make no progress while a script waits for it. Some programs reconnect
    /// only after ten seconds.
    pub(super) fn stall_timeout(self) -> Duration {
        Duration::from_secs(15) + self.election_times(10)
    }

    /// The timeout where a stall is likely. For example, a program that has failed by a stall may
    /// stall in most situations.
    pub(super) fn short_stall_timeout(self) -> Duration {
        Duration::from_secs(2) + self.election_times(6)
    }
}

fn default_delay(election: Duration) -> Duration {
    (election / 5).min(Duration::from_millis(100))
}
