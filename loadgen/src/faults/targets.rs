//! Chooses the replicas and links that a fault hits, from the roles in the schedule.

use std::collections::{BTreeMap, BTreeSet};

use telegraft_cluster::raft::NodeId;
use telegraft_generator::plan::draw::Draws;
use telegraft_testbed::{LinkCut, LinkFault};

use crate::faults::kind::{Action, LinkSelector, PartitionShape, ReplicaSelector};

/// The random stream of these choices.
const STREAM: u64 = 0x7a26;

/// One direction of a link: the sender and the receiver.
pub(crate) type Link = (NodeId, NodeId);

/// The state of the cluster when a fault begins, from which its targets are chosen.
#[derive(Clone, Debug)]
pub(crate) struct TargetPicker {
    /// All replicas.
    pub(crate) all: Vec<NodeId>,
    /// The replicas that run.
    pub(crate) up: Vec<NodeId>,
    /// The leader, if it is known.
    pub(crate) leader: Option<NodeId>,
    /// Whether no fault of this kind has had an effect yet. A partition then cuts links that are in
    /// use.
    pub(crate) is_first_of_kind: bool,
    /// The fault's seed for random choices.
    pub(crate) seed: u64,
}

/// A fault with the replicas and links that it hits.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) action: Action,
    pub(crate) replicas: Vec<NodeId>,
    pub(crate) links: BTreeMap<Link, LinkFault>,
    /// The leader, if it is known.
    pub(crate) leader: Option<NodeId>,
}

impl TargetPicker {
    /// Chooses the replicas or links that an action hits.
    pub(crate) fn target(&self, action: Action) -> Target {
        let replicas = match action {
            Action::Kill(selector)
            | Action::Pause(selector)
            | Action::Restart(selector)
            | Action::DiskFull(selector)
            | Action::Members(selector) => self.replicas(selector),
            _ => Vec::new(),
        };
        Target {
            action,
            replicas,
            links: self.links(&action),
            leader: self.leader,
        }
    }

    /// Partitions `part` from the other replicas by silently dropping frames. `action` describes
    /// this partition.
    pub(crate) fn cut_off(&self, part: &[NodeId], action: Action) -> Target {
        let links = both_ways(&self.all, |a, b| part.contains(&a) != part.contains(&b));
        let cut = LinkFault::cut(LinkCut::Silent);
        Target {
            action,
            replicas: Vec::new(),
            links: links.into_iter().map(|link| (link, cut)).collect(),
            leader: self.leader,
        }
    }

    fn draws(&self) -> Draws {
        Draws::new(self.seed, STREAM, 0)
    }

    /// Returns the leader, or a random replica of `candidates` if the leader is not known or not
    /// among them.
    fn leader_or_random(&self, candidates: &[NodeId]) -> Option<NodeId> {
        match self.leader.filter(|leader| candidates.contains(leader)) {
            Some(leader) => Some(leader),
            None if candidates.is_empty() => None,
            None => Some(candidates[self.draws().index_below(candidates.len())]),
        }
    }

    /// Returns the running replicas that have the role `selector`; none if there are none.
    pub(crate) fn replicas(&self, selector: ReplicaSelector) -> Vec<NodeId> {
        let minority = (self.all.len() - 1) / 2;
        let mut drawn = self.up.clone();
        self.draws().shuffle(&mut drawn);
        let count = match selector {
            ReplicaSelector::Leader => {
                return self.leader_or_random(&self.up).into_iter().collect();
            }
            ReplicaSelector::Follower => {
                drawn.retain(|id| Some(*id) != self.leader);
                1
            }
            ReplicaSelector::Minority => minority,
            ReplicaSelector::Majority => {
                // Put the leader last, so that it is spared: alone, it has open writes that it
                // cannot commit, but that a successor may commit.
                drawn.sort_by_key(|id| Some(*id) == self.leader);
                self.all.len() / 2 + 1
            }
            ReplicaSelector::All => self.all.len(),
        };
        drawn.truncate(count);
        drawn.sort_unstable();
        drawn
    }

    /// Returns the links that an action hits, each with its fault; none for an action on replicas.
    fn links(&self, action: &Action) -> BTreeMap<Link, LinkFault> {
        let mut fault = LinkFault::default();
        match *action {
            Action::Partition { style, .. } => fault = LinkFault::cut(style),
            Action::Delay { delay, jitter, .. } => {
                fault.delay = delay;
                fault.jitter = jitter;
            }
            Action::Throttle { bytes_per_s, .. } => fault.bytes_per_s = Some(bytes_per_s),
            Action::Loss { probability, .. } => fault.loss = probability,
            Action::Duplicate { probability, .. } => fault.duplicate = probability,
            Action::Reorder { probability, .. } => fault.reorder = probability,
            _ => {}
        }
        let links = match *action {
            Action::Partition { shape, .. } => self.cuts(shape),
            Action::Delay { on, .. }
            | Action::Throttle { on, .. }
            | Action::Loss { on, .. }
            | Action::Duplicate { on, .. }
            | Action::Reorder { on, .. } => self.selected_links(on),
            Action::Kill(_)
            | Action::Pause(_)
            | Action::Restart(_)
            | Action::DiskFull(_)
            | Action::Members(_) => BTreeSet::new(),
        };
        links.into_iter().map(|link| (link, fault)).collect()
    }

    fn selected_links(&self, selector: LinkSelector) -> BTreeSet<Link> {
        let Some(leader) = self.leader_or_random(&self.all) else {
            return BTreeSet::new();
        };
        match selector {
            LinkSelector::All => both_ways(&self.all, |_, _| true),
            LinkSelector::OfLeader => both_ways(&self.all, |a, b| a == leader || b == leader),
            LinkSelector::One => {
                let other = self.random_follower(leader);
                BTreeSet::from([(leader, other), (other, leader)])
            }
        }
    }

    /// Returns a random replica other than `leader`, if possible one that runs.
    fn random_follower(&self, leader: NodeId) -> NodeId {
        let has_running_follower = self.up.iter().any(|id| *id != leader);
        let mut followers = if has_running_follower {
            self.up.clone()
        } else {
            self.all.clone()
        };
        followers.retain(|id| *id != leader);
        followers[self.draws().index_below(followers.len())]
    }

    /// Returns the links that a partition cuts.
    fn cuts(&self, shape: PartitionShape) -> BTreeSet<Link> {
        let leader = self
            .leader_or_random(&self.all)
            .expect("a cluster has replicas");
        let minority = (self.all.len() - 1) / 2;
        let mut others: Vec<NodeId> = self.all.clone();
        others.retain(|id| *id != leader);
        self.draws().shuffle(&mut others);
        // Cuts all links between `part` and the rest, except those of the bridge.
        let between = |part: &[NodeId], bridge: Option<NodeId>| {
            both_ways(&self.all, |a, b| {
                let crosses = part.contains(&a) != part.contains(&b);
                crosses && bridge != Some(a) && bridge != Some(b)
            })
        };
        match shape {
            PartitionShape::LeaderAlone => between(&[leader], None),
            PartitionShape::LeaderInMinority => {
                let mut part = others[..minority - 1].to_vec();
                part.push(leader);
                between(&part, None)
            }
            PartitionShape::LeaderInMajority => between(&others[..minority], None),
            PartitionShape::Ring => {
                let mut ring = others;
                ring.push(leader);
                let position = |id| ring.iter().position(|other| *other == id).unwrap_or(0);
                both_ways(&self.all, |a, b| {
                    let distance = position(a).abs_diff(position(b));
                    distance != 1 && distance != ring.len() - 1
                })
            }
            PartitionShape::Bridge => {
                // If the bridge is the leader, the cut links are hardly used. So for the first
                // partition choose a follower.
                let follower = if self.is_first_of_kind {
                    others.pop()
                } else {
                    None
                };
                let mut all = others;
                all.push(leader);
                self.draws().shuffle(&mut all);
                let bridge = follower.or_else(|| all.pop());
                let half = all.len() / 2;
                between(&all[..half], bridge)
            }
            PartitionShape::LeaderCannotSend => others.into_iter().map(|to| (leader, to)).collect(),
            PartitionShape::LeaderCannotReceive => {
                others.into_iter().map(|from| (from, leader)).collect()
            }
            PartitionShape::OneLink => self.selected_links(LinkSelector::One),
        }
    }
}

/// Returns the links, in both directions, between all pairs for which `is_included` is true.
pub(crate) fn both_ways(
    all: &[NodeId],
    is_included: impl Fn(NodeId, NodeId) -> bool,
) -> BTreeSet<Link> {
    let pairs = all.iter().flat_map(|a| all.iter().map(|b| (*a, *b)));
    pairs
        .filter(|&(a, b)| a != b && is_included(a, b))
        .collect()
}

/// Formats links: `2→1 2→3` for single directions, `1–2` for both.
pub(crate) fn links_text<'a>(links: impl IntoIterator<Item = &'a Link>) -> String {
    let links: BTreeSet<Link> = links.into_iter().copied().collect();
    let texts = links.iter().filter_map(|(from, to)| {
        if !links.contains(&(*to, *from)) {
            Some(format!("{from}→{to}"))
        } else if from < to {
            Some(format!("{from}–{to}"))
        } else {
            None
        }
    });
    texts.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::launch::combine_faults;

    fn new_picker(replicas: u64, leader: Option<u64>, seed: u64) -> TargetPicker {
        TargetPicker {
            all: (1..=replicas).collect(),
            up: (1..=replicas).collect(),
            leader,
            is_first_of_kind: false,
            seed,
        }
    }

    /// Whether frames from `from` reach `to` directly.
    fn reaches(cuts: &BTreeSet<Link>, from: u64, to: u64) -> bool {
        from == to || !cuts.contains(&(from, to))
    }

    /// The number of replicas that `id` can exchange frames with, including itself.
    fn connected_count(cuts: &BTreeSet<Link>, all: u64, id: u64) -> usize {
        let is_connected = |other: &u64| reaches(cuts, id, *other) && reaches(cuts, *other, id);
        (1..=all).filter(is_connected).count()
    }

    #[test]
    fn partitions_have_their_shapes() {
        for seed in 0..50 {
            let picker = new_picker(5, Some(2), seed);
            let cuts = picker.cuts(PartitionShape::LeaderAlone);
            assert_eq!(connected_count(&cuts, 5, 2), 1);
            assert_eq!(connected_count(&cuts, 5, 3), 4);
            let sizes = |shape| {
                let cuts = picker.cuts(shape);
                let leader = connected_count(&cuts, 5, 2);
                let mut all: Vec<usize> = (1..=5).map(|id| connected_count(&cuts, 5, id)).collect();
                all.sort_unstable();
                (leader, all)
            };
            assert_eq!(
                sizes(PartitionShape::LeaderInMinority),
                (2, vec![2, 2, 3, 3, 3])
            );
            assert_eq!(
                sizes(PartitionShape::LeaderInMajority),
                (3, vec![2, 2, 3, 3, 3])
            );
            assert_eq!(sizes(PartitionShape::Ring), (3, vec![3; 5]));
            let (_, bridge_sizes) = sizes(PartitionShape::Bridge);
            assert_eq!(bridge_sizes, [3, 3, 3, 3, 5]);
            for replicas in [3, 5] {
                let mut picker = new_picker(replicas, Some(2), seed);
                picker.is_first_of_kind = true;
                let cuts = picker.cuts(PartitionShape::Bridge);
                assert!(cuts.iter().any(|(from, _)| *from == 2), "{cuts:?}");
            }
            assert_eq!(sizes(PartitionShape::OneLink), (4, vec![4, 4, 5, 5, 5]));
            let outbound_cuts = picker.cuts(PartitionShape::LeaderCannotSend);
            assert!((1..=5).all(|to| to == 2 || !reaches(&outbound_cuts, 2, to)));
            assert!((1..=5).all(|from| reaches(&outbound_cuts, from, 2) || from == 2));
            let inbound_cuts = picker.cuts(PartitionShape::LeaderCannotReceive);
            assert!((1..=5).all(|from| from == 2 || !reaches(&inbound_cuts, from, 2)));
            assert!((1..=5).all(|to| reaches(&inbound_cuts, 2, to)));
        }
    }

    #[test]
    fn roles_are_resolved_to_running_replicas() {
        for seed in 0..50 {
            let mut picker = new_picker(5, Some(4), seed);
            assert_eq!(picker.replicas(ReplicaSelector::Leader), [4]);
            assert_ne!(picker.replicas(ReplicaSelector::Follower), [4]);
            assert_eq!(picker.replicas(ReplicaSelector::Minority).len(), 2);
            let majority = picker.replicas(ReplicaSelector::Majority);
            assert!(
                majority.len() == 3 && !majority.contains(&4),
                "{majority:?}"
            );
            assert_eq!(picker.replicas(ReplicaSelector::All), [1, 2, 3, 4, 5]);
            // If the leader is down, a running replica is hit instead.
            picker.up = vec![2, 5];
            assert!(
                [[2], [5]].contains(
                    &picker
                        .replicas(ReplicaSelector::Leader)
                        .try_into()
                        .expect("one")
                )
            );
            assert_eq!(picker.replicas(ReplicaSelector::All), [2, 5]);
            picker.up.clear();
            assert!(
                picker.replicas(ReplicaSelector::Leader).is_empty()
                    && picker.replicas(ReplicaSelector::All).is_empty()
            );
        }
    }

    #[test]
    fn faults_of_one_link_are_combined() {
        let cut = LinkFault::cut(LinkCut::Silent);
        let lossy = LinkFault {
            loss: 0.2,
            bytes_per_s: Some(10),
            ..LinkFault::default()
        };
        let both = combine_faults(lossy, cut);
        assert_eq!((both.cut, both.loss), (Some(LinkCut::Silent), 0.2));
        assert_eq!(both.bytes_per_s, Some(10));
        assert_eq!(combine_faults(lossy, LinkFault::default()), lossy);
        let links = [(1, 2), (2, 1), (3, 1)];
        assert_eq!(links_text(&links), "1–2 3→1");
    }
}
