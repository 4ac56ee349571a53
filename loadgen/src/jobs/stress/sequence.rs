//! The fixed sequence: the situations (scripted fault scenarios) with which every run begins,
//! because they expose the classic Raft bugs.
//!
//! Their steps are written once, in [`Actions`]. `nemesis/sequence.rs` has these actions for a
//! cluster under load, and `situations/harness.rs` for the idle cluster of `--situations`.

use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::stress::{FaultKind, Situation};

use super::situations::{ScriptResult, require};
use crate::faults::schedule::{LEAD_IN, TAIL, min_duration};

/// The longest time for one situation. It is enough for two elections with timeouts of several
/// seconds.
pub(super) const LONGEST_SITUATION: Duration = Duration::from_secs(24);

/// What the situations do with a cluster.
pub(super) trait Actions {
    /// How often all replicas are killed. A program that persists asynchronously may survive a
    /// single kill by chance.
    const CLUSTER_KILLS: usize;

    fn all(&self) -> Vec<NodeId>;
    /// Waits until the cluster is stable. Returns the leader and the followers.
    async fn roles(&mut self) -> ScriptResult<(NodeId, Vec<NodeId>)>;
    /// Starts writes that reach a follower, and keeps the follower's replies from the leader.
    async fn block_replies_to(&mut self, leader: NodeId) -> ScriptResult;
    /// Partitions these replicas from the others, and heals earlier partitions.
    async fn cut_off(&mut self, ids: &[NodeId]) -> ScriptResult;
    /// Starts writes that the leader cannot commit.
    async fn start_uncommittable_writes(&mut self, leader: NodeId) -> ScriptResult;
    /// Lets the leader commit more entries than one AppendEntries usually has.
    async fn send_many(&mut self, leader: NodeId) -> ScriptResult;
    async fn pause_leader(&mut self, leader: NodeId) -> ScriptResult;
    /// Kills replicas just after the leader has acknowledged sends.
    async fn kill_after_sends(&mut self, leader: NodeId, ids: &[NodeId]) -> ScriptResult;
    async fn start(&mut self, ids: &[NodeId]) -> ScriptResult;
    /// Waits for a leader among these replicas that serves the clients, and returns it.
    async fn serve(&mut self, among: &[NodeId]) -> ScriptResult<NodeId>;
    /// Reads from a replaced leader, which need not answer. If it is paused, it wakes up to the
    /// read.
    async fn read_from_old_leader(&mut self, old: NodeId) -> ScriptResult;

    /// Returns the other replicas.
    fn without(&self, ids: &[NodeId]) -> Vec<NodeId> {
        self.all()
            .into_iter()
            .filter(|id| !ids.contains(id))
            .collect()
    }

    /// Runs the steps of a situation.
    async fn play(&mut self, situation: Situation) -> ScriptResult {
        let (mut leader, followers) = self.roles().await?;
        match situation {
            // The successor must commit the first writes, and the later ones reach nobody.
            Situation::IsolatedLeader => {
                self.block_replies_to(leader).await?;
                self.cut_off(&[leader]).await?;
                self.start_uncommittable_writes(leader).await?;
                self.serve(&followers).await?;
                self.read_from_old_leader(leader).await
            }
            Situation::PausedLeader => {
                self.pause_leader(leader).await?;
                self.serve(&followers).await?;
                self.read_from_old_leader(leader).await
            }
            Situation::LaggingFollower => {
                self.cut_off(&followers[..1]).await?;
                self.send_many(leader).await?;
                self.promote(followers[0], leader).await
            }
            Situation::KilledLeader => {
                self.kill_after_sends(leader, &[leader]).await?;
                self.serve(&followers).await.map(drop)
            }
            Situation::KilledCluster => {
                let all = self.all();
                for _ in 0..Self::CLUSTER_KILLS {
                    self.kill_after_sends(leader, &all).await?;
                    self.start(&all).await?;
                    leader = self.serve(&all).await?;
                }
                Ok(())
            }
        }
    }

    /// Makes `successor` the leader, because only a leader's state can be read. First a minority is
    /// partitioned, so that the leader needs `successor` for a quorum, and its log overtakes
    /// theirs. Then the other replicas with the new entries are partitioned, so only `successor`
    /// can win. With an even number of replicas, one other follower may win too.
    async fn promote(&mut self, successor: NodeId, leader: NodeId) -> ScriptResult {
        let minority = (self.all().len() - 1) / 2;
        let mut overtaken = self.without(&[successor, leader]);
        let mut rivals = overtaken.split_off(minority);
        rivals.insert(0, leader);
        rivals.truncate(minority);
        self.cut_off(&overtaken).await?;
        self.serve(&self.without(&overtaken)).await?;
        self.cut_off(&rivals).await?;
        let elected = self.serve(&self.without(&rivals)).await?;
        require(elected == successor, "the replica with the shorter log won")
    }
}

/// The part of the fixed sequence that a run's faults and replicas allow.
#[derive(Clone, Debug)]
pub(super) struct FixedSequence {
    pub(super) situations: Vec<Situation>,
    /// The kinds of faults that the fixed sequence leaves to the random schedule.
    pub(super) other_kinds: Vec<FaultKind>,
    /// The time limit of the sequence, including the lead-in before its first fault. It leaves
    /// enough of the load for `other_kinds`.
    pub(super) time_limit: Duration,
}

impl FixedSequence {
    pub(super) fn new(replicas: usize, kinds: &[FaultKind], duration: Duration) -> FixedSequence {
        let mut situations = Situation::ALL.to_vec();
        situations.retain(|situation| situation.needs(replicas, kinds).is_none());
        let mut other_kinds = kinds.to_vec();
        other_kinds.retain(|kind| situations.iter().all(|situation| situation.kind() != *kind));
        let reserve = match other_kinds.as_slice() {
            [] => TAIL,
            others => min_duration(others),
        };
        let time_limit = match u32::try_from(situations.len()).expect("there are five") {
            0 => Duration::ZERO,
            count => (duration.saturating_sub(reserve)).min(LEAD_IN + LONGEST_SITUATION * count),
        };
        FixedSequence {
            situations,
            other_kinds,
            time_limit,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sequence_has_what_the_faults_and_replicas_allow() {
        use FaultKind::{Delay, Kill, Partition, Pause};
        let minute = Duration::from_secs(60);
        let whole = FixedSequence::new(3, &[Kill, Pause, Partition, Delay], minute);
        assert_eq!(whole.situations, Situation::ALL);
        assert_eq!(whole.other_kinds, [Delay]);
        assert_eq!(whole.time_limit + min_duration(&[Delay]), minute);

        let alone = FixedSequence::new(1, &[Kill, Pause], minute);
        assert_eq!(alone.situations, [Situation::KilledCluster]);
        assert_eq!(alone.other_kinds, [Pause]);
        assert_eq!(
            FixedSequence::new(3, &[Delay], minute).time_limit,
            Duration::ZERO
        );
    }
}
