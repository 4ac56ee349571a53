//! Changes the members of a running cluster.

use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::http::api::MemberWanted;
use telegraft_cluster::raft::NodeId;
use telegraft_testbed::Replica;
use tokio::time::{Instant, sleep};

use super::inspector::{Inspector, leader};

/// The timeout of a membership change. The replica itself gives up after 5 s.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

/// The shortest pause after a refused change.
const MIN_PAUSE: Duration = Duration::from_millis(5);
/// The longest such pause. The time of a join includes the last one, so this is its resolution.
pub const MAX_JOIN_PAUSE: Duration = Duration::from_millis(40);
/// Between these bounds, the pause is the time since the join began, divided by this number.
const PAUSE_DIVISOR: u32 = 50;

/// The outcome of one attempt to advance a join.
enum JoinStep {
    BecameLearner,
    IsVoter,
    /// There was no leader, or it did not make the change.
    Refused,
}

/// A replica whose membership changes.
#[derive(Debug)]
pub struct Member {
    client: ReplicaClient,
    /// The replicas that may lead.
    inspector: Inspector,
    id: NodeId,
    peer: String,
}

impl Member {
    /// Prepares to admit `replica` to the cluster of `inspector`.
    pub fn new(inspector: Inspector, replica: &Replica) -> Self {
        Member {
            client: ReplicaClient::new(REQUEST_TIMEOUT),
            inspector,
            id: replica.id,
            peer: replica.peer.clone(),
        }
    }

    /// Asks the leader to remove the replica. Returns whether it did.
    pub async fn leave(&self) -> bool {
        let Some((leader, _)) = leader(&self.inspector.statuses().await) else {
            return false;
        };
        let url = self.inspector.url(leader);
        self.client.remove_member(url, self.id).await.is_ok()
    }

    /// Makes the replica a voter, whether it is a learner now or no member at all. It takes the
    /// place of `replaced`, if that is given.
    pub async fn join(&self, replaced: Option<NodeId>) {
        let began = Instant::now();
        loop {
            match self.advance_join(replaced).await {
                JoinStep::IsVoter => return,
                JoinStep::BecameLearner => {}
                JoinStep::Refused => sleep(pause_after(began.elapsed())).await,
            }
        }
    }

    /// Adds the replica as a learner, or promotes it if it is one.
    async fn advance_join(&self, replaced: Option<NodeId>) -> JoinStep {
        let Some((leader, members)) = self.inspector.leader_and_members().await else {
            return JoinStep::Refused;
        };
        let member = members.iter().find(|member| member.id == self.id);
        if member.is_some_and(|member| member.voter) {
            return JoinStep::IsVoter;
        }
        let is_learner = member.is_some();
        let wanted = MemberWanted {
            peer: self.peer.clone(),
            voter: is_learner,
            replaces: if is_learner { replaced } else { None },
        };
        let url = self.inspector.url(leader);
        // The leader responds once the change is committed. After an error, the next status shows
        // whether it was made anyway.
        match self.client.put_member(url, self.id, &wanted).await {
            Ok(()) if is_learner => JoinStep::IsVoter,
            Ok(()) => JoinStep::BecameLearner,
            Err(_) => JoinStep::Refused,
        }
    }
}

/// Returns the pause after a refusal, in a join that has taken `elapsed` so far.
fn pause_after(elapsed: Duration) -> Duration {
    (elapsed / PAUSE_DIVISOR).clamp(MIN_PAUSE, MAX_JOIN_PAUSE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_grows_with_the_join_and_stays_under_50_ms() {
        let pause_ms = |ms| pause_after(Duration::from_millis(ms)).as_millis();
        assert_eq!([0, 100, 1_000, 60_000].map(pause_ms), [5, 5, 20, 40]);
    }
}
