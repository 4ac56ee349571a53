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

/// The delays of a slow link for programs that give up their calls soon. With the first, a round trip takes as long as in the
/// networks of courses.
const SHORT_DELAYS: [Duration; 2] = [Duration::from_millis(12), Duration::from_millis(4)];

/// The times of a script, which follow from those of the program.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace {
    /// The time from the loss of the leader until another replica leads.
    election: Duration,
    /// The delay of a slow link. A script can act while a message is on its way, and replies still arrive in time.
    pub(super) delay: Duration,
}

impl Pace {
    /// The time of an election until one is measured.
    pub(super) const ASSUMED: Duration = Duration::from_secs(2);

    pub(super) fn new(election: Duration) -> Pace {
        // A measured election may be shorter by chance, if it had begun before the leader was cut off.
        let election = election.max(Duration::from_millis(150));
        let delay = usual_delay(election);
        Pace { election, delay }
    }

    /// Takes the next shorter delay. Returns false if there is none.
    pub(super) fn shorten_delay(&mut self) -> bool {
        let shorter = SHORT_DELAYS.into_iter().find(|it| *it < self.delay);
        self.delay = shorter.unwrap_or(self.delay);
        shorter.is_some()
    }

    pub(super) fn elections(self, count: u32) -> Duration {
        self.election * count
    }

    /// The time of round trips with the usual delay. It leaves a program time to act on the messages.
    pub(super) fn round_trips(self, count: u32) -> Duration {
        usual_delay(self.election) * 2 * count
    }

    /// Multiplies the time that a cluster has for its recovery.
    pub(super) fn slowness(self) -> u32 {
        self.election.div_duration_f64(Pace::ASSUMED).ceil() as u32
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

fn usual_delay(election: Duration) -> Duration {
    (election / 5).min(Duration::from_millis(100))
}
