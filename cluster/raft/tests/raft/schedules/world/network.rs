//! The network between the nodes.

use rand::RngExt;
use telegraft_raft::{Body, Message, NodeId};

use super::{Cut, Event, Input, World, brief};
use crate::schedules::plan::{Direction, MS, Nanos, Plan};

impl World<'_> {
    pub(super) fn send(&mut self, from: NodeId, to: NodeId, message: Message) {
        let now = self.now;
        let bit = 1u8 << to;
        let row = usize::try_from(from).expect("a few");
        let mut cut = false;
        let mut lag = 0;
        for active in self.cuts.iter().filter(|cut| cut.until > now) {
            if active.links[row] & bit != 0 {
                match active.lag {
                    None => cut = true,
                    Some(more) => lag += more,
                }
            }
        }
        let rng = &mut self.network_rng;
        let Plan {
            mut lost,
            mut duplicated,
            mut late,
            ..
        } = *self.plan;
        if now < self.bad_network_until {
            (lost, duplicated, late) = (0.3, 0.2, 0.3);
        }
        if self.calm {
            (lost, duplicated, late) = (0.0, 0.0, 0.0);
        }
        let timeout = u64::try_from(self.plan.config.election_timeout.as_nanos()).unwrap_or(0);
        let dropped = cut || rng.random_bool(lost);
        let reported = dropped && rng.random_bool(0.3);
        let copies = if rng.random_bool(duplicated) { 2 } else { 1 };
        let mut arrivals = Vec::new();
        for _ in 0..copies {
            let (shortest, longest) = self.plan.latency;
            let longest = if self.calm { MS } else { longest };
            let mut takes = rng.random_range(shortest..=longest) + lag;
            if rng.random_bool(late) {
                takes += rng.random_range(0..=timeout * 2);
            }
            arrivals.push(now + takes);
        }
        self.note(|| {
            let fate = if dropped { " (lost)" } else { "" };
            format!("n{from} → n{to}: {}{fate}", brief(&message))
        });
        if reported {
            self.schedule(now + MS, Event::Arrive(from, Input::Unreachable(to)));
        }
        if dropped {
            return;
        }
        let keeps_order =
            (self.plan.ordered || self.calm) && matches!(message.body, Body::AppendEntries { .. });
        for at in arrivals {
            let at = if keeps_order {
                let last = self.last_append.entry((from, to)).or_default();
                *last = at.max(*last);
                *last
            } else {
                at
            };
            self.schedule(at, Event::Arrive(to, Input::Peer(from, message.clone())));
        }
    }

    pub(super) fn isolate(&mut self, id: NodeId, direction: Direction, lasts: Nanos) {
        self.cut_node(id, direction, self.now + lasts, None);
    }

    /// Cuts the links of one node, or slows them down.
    pub(super) fn cut_node(
        &mut self,
        id: NodeId,
        direction: Direction,
        until: Nanos,
        lag: Option<Nanos>,
    ) {
        self.cut(until, lag, |from, to| match direction {
            Direction::Both => from == id || to == id,
            Direction::In => to == id,
            Direction::Out => from == id,
        });
    }

    pub(super) fn cut(
        &mut self,
        until: Nanos,
        lag: Option<Nanos>,
        is_cut: impl Fn(NodeId, NodeId) -> bool,
    ) {
        let mut links = [0u8; 8];
        for from in self.ids() {
            for to in self.ids() {
                if from != to && is_cut(from, to) {
                    links[usize::try_from(from).expect("a few")] |= 1 << to;
                }
            }
        }
        let now = self.now;
        self.cuts.retain(|cut| cut.until > now);
        self.cuts.push(Cut { until, links, lag });
    }
}
