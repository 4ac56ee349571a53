//! The variants of each kind of fault.

use telegraft_formats::results::stress::FaultKind;

use crate::faults::kind::{LinkSelector, PartitionShape, ReplicaSelector};

/// The target of a fault, which distinguishes the faults of one kind.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Variant {
    Replicas(ReplicaSelector),
    Cut(PartitionShape),
    Links(LinkSelector),
}

/// Returns the variants of a kind that make sense with so many replicas, the hardest for the
/// cluster first.
pub(crate) fn variants(kind: FaultKind, replicas: usize) -> Vec<Variant> {
    let applicable = |selectors: &[ReplicaSelector]| {
        selectors
            .iter()
            .copied()
            .filter(|selector| is_applicable(*selector, replicas))
            .map(Variant::Replicas)
            .collect()
    };
    match kind {
        FaultKind::Kill | FaultKind::Pause => applicable(&[
            ReplicaSelector::Leader,
            ReplicaSelector::Follower,
            ReplicaSelector::Minority,
            ReplicaSelector::Majority,
            ReplicaSelector::All,
        ]),
        FaultKind::Restart | FaultKind::Members => {
            applicable(&[ReplicaSelector::Leader, ReplicaSelector::Follower])
        }
        FaultKind::DiskFull => applicable(&[
            ReplicaSelector::Leader,
            ReplicaSelector::Follower,
            ReplicaSelector::All,
        ]),
        FaultKind::Partition => {
            let mut shapes = vec![
                // The hardest: the followers receive all pending writes, but the leader gets no
                // acknowledgement.
                PartitionShape::LeaderCannotReceive,
                PartitionShape::LeaderAlone,
                PartitionShape::LeaderCannotSend,
                PartitionShape::OneLink,
            ];
            if replicas > 2 {
                shapes.extend([PartitionShape::LeaderInMajority, PartitionShape::Bridge]);
            }
            if replicas > 3 {
                // In a ring of three, each replica reaches both others, and a minority of three is
                // one replica, which is `LeaderAlone`.
                shapes.extend([PartitionShape::LeaderInMinority, PartitionShape::Ring]);
            }
            shapes.into_iter().map(Variant::Cut).collect()
        }
        _ => [LinkSelector::OfLeader, LinkSelector::All, LinkSelector::One]
            .map(Variant::Links)
            .to_vec(),
    }
}

fn is_applicable(selector: ReplicaSelector, replicas: usize) -> bool {
    match selector {
        ReplicaSelector::Leader => true,
        ReplicaSelector::Follower | ReplicaSelector::All => replicas > 1,
        ReplicaSelector::Minority => (replicas - 1) / 2 > 1,
        ReplicaSelector::Majority => replicas > 2,
    }
}
