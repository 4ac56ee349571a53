//! Chooses the replicas and links that a fault hits, from the roles in the schedule.

use std::collections::{BTreeMap, BTreeSet};

use telegraft_cluster::local::{LinkCut, LinkFault};
use telegraft_cluster::raft::NodeId;
use telegraft_generator::plan::draw::Draws;

use crate::faults::kind::{Action, LinkSelector, ReplicaSelector, Shape, Style};

/// The random stream of these choices.
const STREAM: u64 = 0x7a26;

/// One direction of a link: the sender and the receiver.
pub(crate) type Link = (NodeId, NodeId);

/// The state of the cluster when a fault begins, from which its targets are chosen.
#[derive(Clone, Debug)]
pub(crate) struct Choice {
    /// All replicas.
    pub(crate) all: Vec<NodeId>,
    /// The replicas that run.
    pub(crate) up: Vec<NodeId>,
    /// The leader, if it is known.
    pub(crate) leader: Option<NodeId>,
    /// Whether no fault of this kind has had an effect yet. A partition then cuts links that are in use.
    pub(crate) first: bool,
    /// The fault's seed for random choices.
    pub(crate) draw: u64,
}

/// A fault with the replicas and links that it hits.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) action: Action,
    pub(crate) hit: Vec<NodeId>,
    pub(crate) links: BTreeMap<Link, LinkFault>,
    /// The leader, if it is known.
    pub(crate) leader: Option<NodeId>,
}

impl Choice {
    /// Chooses the replicas or links that an action hits.
    pub(crate) fn target(&self, action: Action) -> Target {
        let hit = match action {
            Action::Kill(whom)
            | Action::Pause(whom)
            | Action::Restart(whom)
            | Action::DiskFull(whom)
            | Action::Members(whom) => self.replicas(whom),
            _ => Vec::new(),
        };
        Target {
            action,
            hit,
            links: self.links(&action),
            leader: self.leader,
        }
    }

    /// Cuts `part` off from the other replicas in silence. `action` describes this partition.
    pub(crate) fn cut_off(&self, part: &[NodeId], action: Action) -> Target {
        let links = both_ways(&self.all, |a, b| part.contains(&a) != part.contains(&b));
        let cut = LinkFault::cut(LinkCut::Silent);
        Target {
            action,
            hit: Vec::new(),
            links: links.into_iter().map(|link| (link, cut)).collect(),
            leader: self.leader,
        }
    }

    fn draws(&self) -> Draws {
        Draws::new(self.draw, STREAM, 0)
    }

    /// Returns the leader, or a random replica of `among` if the leader is not known or not among them.
    fn leader_or(&self, among: &[NodeId]) -> Option<NodeId> {
        match self.leader.filter(|leader| among.contains(leader)) {
            Some(leader) => Some(leader),
            None if among.is_empty() => None,
            None => Some(among[self.draws().place(among.len())]),
        }
    }

    /// Returns the running replicas that have the role `whom`; none if there are none.
    pub(crate) fn replicas(&self, whom: ReplicaSelector) -> Vec<NodeId> {
        let few = (self.all.len() - 1) / 2;
        let mut drawn = self.up.clone();
        self.draws().shuffle(&mut drawn);
        let many = match whom {
            ReplicaSelector::Leader => return self.leader_or(&self.up).into_iter().collect(),
            ReplicaSelector::Follower => {
                drawn.retain(|id| Some(*id) != self.leader);
                1
            }
            ReplicaSelector::Minority => few,
            ReplicaSelector::Majority => {
                // Put the leader last, so that it is spared: alone, it has open writes that it cannot
                // commit, but that a successor may commit.
                drawn.sort_by_key(|id| Some(*id) == self.leader);
                self.all.len() / 2 + 1
            }
            ReplicaSelector::All => self.all.len(),
        };
        drawn.truncate(many);
        drawn.sort_unstable();
        drawn
    }

    /// Returns the links that an action hits, each with its fault; none for an action on replicas.
    fn links(&self, action: &Action) -> BTreeMap<Link, LinkFault> {
        let mut fault = LinkFault::default();
        match *action {
            Action::Partition {
                style: Style::Reset,
                ..
            } => fault = LinkFault::cut(LinkCut::Reset),
            Action::Partition { .. } => fault = LinkFault::cut(LinkCut::Silent),
            Action::Delay { delay, jitter, .. } => (fault.delay, fault.jitter) = (delay, jitter),
            Action::Throttle { bytes_per_s, .. } => fault.bytes_per_s = Some(bytes_per_s),
            Action::Loss { share, .. } => fault.loss = share,
            Action::Duplicate { share, .. } => fault.duplicate = share,
            Action::Reorder { share, .. } => fault.reorder = share,
            _ => {}
        }
        let links = match *action {
            Action::Partition { shape, .. } => self.cuts(shape),
            Action::Delay { on, .. }
            | Action::Throttle { on, .. }
            | Action::Loss { on, .. }
            | Action::Duplicate { on, .. }
            | Action::Reorder { on, .. } => self.which(on),
            Action::Kill(_)
            | Action::Pause(_)
            | Action::Restart(_)
            | Action::DiskFull(_)
            | Action::Members(_) => BTreeSet::new(),
        };
        links.into_iter().map(|link| (link, fault)).collect()
    }

    /// Returns the links that `which` names.
    fn which(&self, which: LinkSelector) -> BTreeSet<Link> {
        let Some(leader) = self.leader_or(&self.all) else {
            return BTreeSet::new();
        };
        match which {
            LinkSelector::All => both_ways(&self.all, |_, _| true),
            LinkSelector::OfLeader => both_ways(&self.all, |a, b| a == leader || b == leader),
            LinkSelector::One => {
                let other = self.other(leader);
                BTreeSet::from([(leader, other), (other, leader)])
            }
        }
    }

    /// Returns a random replica other than `leader`, if possible one that runs.
    fn other(&self, leader: NodeId) -> NodeId {
        let not = |ids: &[NodeId]| -> Vec<NodeId> {
            ids.iter().copied().filter(|id| *id != leader).collect()
        };
        let (up, all) = (not(&self.up), not(&self.all));
        let among = if up.is_empty() { all } else { up };
        among[self.draws().place(among.len())]
    }

    /// Returns the links that a partition cuts.
    fn cuts(&self, shape: Shape) -> BTreeSet<Link> {
        let leader = self.leader_or(&self.all).expect("a cluster has replicas");
        let few = (self.all.len() - 1) / 2;
        let mut others: Vec<NodeId> = self.all.clone();
        others.retain(|id| *id != leader);
        self.draws().shuffle(&mut others);
        // Cuts all links between `part` and the rest, except those of the bridge.
        let between = |part: &[NodeId], bridge: Option<NodeId>| {
            both_ways(&self.all, |a, b| {
                let in_part = (part.contains(&a), part.contains(&b));
                in_part.0 != in_part.1 && bridge != Some(a) && bridge != Some(b)
            })
        };
        match shape {
            Shape::LeaderAlone => between(&[leader], None),
            Shape::LeaderInMinority => {
                let mut part = others[..few - 1].to_vec();
                part.push(leader);
                between(&part, None)
            }
            Shape::LeaderInMajority => between(&others[..few], None),
            Shape::Ring => {
                let mut ring = others;
                ring.push(leader);
                let place = |id| ring.iter().position(|other| *other == id);
                both_ways(&self.all, |a, b| {
                    let (a, b) = (place(a).unwrap_or(0), place(b).unwrap_or(0));
                    let apart = a.abs_diff(b);
                    apart != 1 && apart != ring.len() - 1
                })
            }
            Shape::Bridge => {
                // If the bridge is the leader, the cut links are hardly used. So for the first partition
                // choose a follower.
                let follower = if self.first { others.pop() } else { None };
                let mut all = others;
                all.push(leader);
                self.draws().shuffle(&mut all);
                let bridge = follower.or_else(|| all.pop());
                let half = all.len() / 2;
                between(&all[..half], bridge)
            }
            Shape::LeaderUnheard => others.into_iter().map(|to| (leader, to)).collect(),
            Shape::LeaderDeaf => others.into_iter().map(|from| (from, leader)).collect(),
            Shape::OneLink => self.which(LinkSelector::One),
        }
    }
}

/// Returns the links, in both directions, between all pairs for which `take` is true.
pub(crate) fn both_ways(all: &[NodeId], take: impl Fn(NodeId, NodeId) -> bool) -> BTreeSet<Link> {
    let pairs = all.iter().flat_map(|a| all.iter().map(|b| (*a, *b)));
    pairs.filter(|&(a, b)| a != b && take(a, b)).collect()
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
    use crate::launch::together;

    fn choice(replicas: u64, leader: Option<u64>, draw: u64) -> Choice {
        Choice {
            all: (1..=replicas).collect(),
            up: (1..=replicas).collect(),
            leader,
            first: false,
            draw,
        }
    }

    /// Whether frames from `from` reach `to` directly.
    fn heard(cuts: &BTreeSet<Link>, from: u64, to: u64) -> bool {
        from == to || !cuts.contains(&(from, to))
    }

    /// The number of replicas that `id` can exchange frames with, including itself.
    fn in_touch(cuts: &BTreeSet<Link>, all: u64, id: u64) -> usize {
        let touch = |other: &u64| heard(cuts, id, *other) && heard(cuts, *other, id);
        (1..=all).filter(touch).count()
    }

    #[test]
    fn partitions_have_their_shapes() {
        for draw in 0..50 {
            let of = choice(5, Some(2), draw);
            let cuts = of.cuts(Shape::LeaderAlone);
            assert_eq!(in_touch(&cuts, 5, 2), 1);
            assert_eq!(in_touch(&cuts, 5, 3), 4);
            let sizes = |shape| {
                let cuts = of.cuts(shape);
                let leader = in_touch(&cuts, 5, 2);
                let mut all: Vec<usize> = (1..=5).map(|id| in_touch(&cuts, 5, id)).collect();
                all.sort_unstable();
                (leader, all)
            };
            assert_eq!(sizes(Shape::LeaderInMinority), (2, vec![2, 2, 3, 3, 3]));
            assert_eq!(sizes(Shape::LeaderInMajority), (3, vec![2, 2, 3, 3, 3]));
            assert_eq!(sizes(Shape::Ring), (3, vec![3; 5]));
            assert_eq!(sizes(Shape::Bridge).1, [3, 3, 3, 3, 5]);
            for replicas in [3, 5] {
                let mut of = choice(replicas, Some(2), draw);
                of.first = true;
                let cuts = of.cuts(Shape::Bridge);
                assert!(cuts.iter().any(|(from, _)| *from == 2), "{cuts:?}");
            }
            assert_eq!(sizes(Shape::OneLink), (4, vec![4, 4, 5, 5, 5]));
            let unheard = of.cuts(Shape::LeaderUnheard);
            assert!((1..=5).all(|to| to == 2 || !heard(&unheard, 2, to)));
            assert!((1..=5).all(|from| heard(&unheard, from, 2) || from == 2));
            let deaf = of.cuts(Shape::LeaderDeaf);
            assert!((1..=5).all(|from| from == 2 || !heard(&deaf, from, 2)));
            assert!((1..=5).all(|to| heard(&deaf, 2, to)));
        }
    }

    #[test]
    fn roles_are_resolved_to_running_replicas() {
        for draw in 0..50 {
            let mut of = choice(5, Some(4), draw);
            assert_eq!(of.replicas(ReplicaSelector::Leader), [4]);
            assert_ne!(of.replicas(ReplicaSelector::Follower), [4]);
            assert_eq!(of.replicas(ReplicaSelector::Minority).len(), 2);
            let majority = of.replicas(ReplicaSelector::Majority);
            assert!(
                majority.len() == 3 && !majority.contains(&4),
                "{majority:?}"
            );
            assert_eq!(of.replicas(ReplicaSelector::All), [1, 2, 3, 4, 5]);
            // If the leader is down, a running replica is hit instead.
            of.up = vec![2, 5];
            assert!(
                [[2], [5]].contains(
                    &of.replicas(ReplicaSelector::Leader)
                        .try_into()
                        .expect("one")
                )
            );
            assert_eq!(of.replicas(ReplicaSelector::All), [2, 5]);
            of.up.clear();
            assert!(
                of.replicas(ReplicaSelector::Leader).is_empty()
                    && of.replicas(ReplicaSelector::All).is_empty()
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
        let both = together(lossy, cut);
        assert_eq!((both.cut, both.loss), (Some(LinkCut::Silent), 0.2));
        assert_eq!(both.bytes_per_s, Some(10));
        assert_eq!(together(lossy, LinkFault::default()), lossy);
        let links = [(1, 2), (2, 1), (3, 1)];
        assert_eq!(links_text(&links), "1–2 3→1");
    }
}
