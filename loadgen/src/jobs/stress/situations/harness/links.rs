//! The actions on the links between replicas.

use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{EventKind, Word as _};
use telegraft_testbed::{Hold, LinkCut, LinkFault};
use tokio::sync::watch;

use super::{Actions as _, FOR_EVER, Harness, ObservedStatus, ScriptResult, ids_text, require};
use crate::faults::targets::both_ways;

impl Harness {
    fn record_link_change(&mut self, text: String) {
        self.first_fault.get_or_insert(self.began.elapsed());
        self.clients
            .readers
            .journal
            .nemesis(EventKind::Partition.name(), None, &text);
        self.note(text);
    }

    /// Connects exactly the pairs for which `is_linked` holds, and cuts the other links first. A
    /// cut resets the connections, and drops the messages in flight.
    fn relink(&mut self, is_linked: impl Fn(NodeId, NodeId) -> bool) -> ScriptResult {
        let all = self.all();
        let linked = both_ways(&all, &is_linked);
        let cut = both_ways(&all, |from, to| !is_linked(from, to));
        self.linked = all.clone();
        self.linked
            .retain(|id| linked.iter().any(|(from, _)| from == id));
        let reset = LinkFault::cut(LinkCut::Reset);
        for (pairs, fault) in [(cut, reset), (linked, LinkFault::default())] {
            for (from, to) in pairs {
                self.cluster.set_link(from, to, fault)?;
            }
        }
        Ok(())
    }

    /// Links these replicas with each other at full speed, and cuts all other links.
    pub(in super::super) fn link_only(&mut self, ids: &[NodeId]) -> ScriptResult {
        self.relink(|from, to| ids.contains(&from) && ids.contains(&to))?;
        self.record_link_change(match ids.len() {
            0 => "cut all links".to_owned(),
            all if all == self.inspectors.len() => "heal all links".to_owned(),
            _ => format!("connect only {}", ids_text(ids)),
        });
        Ok(())
    }

    /// Heals all links, and delivers the held messages.
    pub(in super::super) fn heal_all(&mut self) -> ScriptResult {
        self.link_only(&self.all())?;
        for from in self.all() {
            for to in self.without(&[from]) {
                self.hold_control(from, to).send_replace(Hold::Released);
            }
        }
        Ok(())
    }

    /// Links `center` with each of the others, and cuts all other links.
    pub(in super::super) fn link_star(
        &mut self,
        center: NodeId,
        others: &[NodeId],
    ) -> ScriptResult {
        let is_spoke = |from, to| from == center && others.contains(&to);
        self.relink(|from, to| is_spoke(from, to) || is_spoke(to, from))?;
        self.record_link_change(format!(
            "connect only {center} to each of {}",
            ids_text(others)
        ));
        Ok(())
    }

    fn delay(&mut self, from: NodeId, to: NodeId, delay: Duration) -> ScriptResult {
        let fault = LinkFault {
            delay,
            ..LinkFault::default()
        };
        Ok(self.cluster.set_link(from, to, fault)?)
    }

    pub(in super::super) fn slow_link(&mut self, a: NodeId, b: NodeId) -> ScriptResult {
        let delay = self.pace.delay;
        self.delay(a, b, delay)?;
        self.delay(b, a, delay)?;
        let ms = delay.as_millis();
        self.record_link_change(format!("delay messages between {a} and {b} by {ms} ms"));
        Ok(())
    }

    /// Stops the messages of one direction, including those in flight.
    pub(in super::super) fn mute(&mut self, from: NodeId, to: NodeId) -> ScriptResult {
        self.delay(from, to, FOR_EVER)?;
        self.record_link_change(format!("stop all messages from {from} to {to}"));
        Ok(())
    }

    /// Resets the connections between two replicas, until this direction is healed. All other
    /// faults stay.
    pub(in super::super) fn cut(&mut self, from: NodeId, to: NodeId) -> ScriptResult {
        self.record_link_change(format!("cut the link from {from} to {to}"));
        Ok(self
            .cluster
            .set_link(from, to, LinkFault::cut(LinkCut::Reset))?)
    }

    pub(in super::super) fn heal(&mut self, from: NodeId, to: NodeId) -> ScriptResult {
        self.record_link_change(format!("let messages from {from} to {to} pass"));
        self.delay(from, to, Duration::ZERO)
    }

    /// Lets new connections wait in the proxy, with their first bytes, until the replicas are
    /// linked.
    pub(in super::super) fn stall(&mut self, a: NodeId, b: NodeId) -> ScriptResult {
        for (from, to) in [(a, b), (b, a)] {
            self.cluster
                .set_link(from, to, LinkFault::cut(LinkCut::Silent))?;
        }
        self.record_link_change(format!("hold messages between {a} and {b}"));
        Ok(())
    }

    fn hold_control(&self, from: NodeId, to: NodeId) -> watch::Sender<Hold> {
        self.cluster.hold(from, to).expect("the proxies pass bytes")
    }

    /// Sets the state of the proxy's [`Hold`], which holds back the next message from one replica
    /// to another, with its connection.
    pub(in super::super) fn hold(&mut self, from: NodeId, to: NodeId, state: Hold) {
        self.hold_control(from, to).send_replace(state);
        self.record_link_change(match state {
            Hold::Answered | Hold::Released => {
                format!("deliver the held message from {from} to {to}")
            }
            Hold::Detached => {
                format!("break the held connection at {from}, so that it reconnects")
            }
            _ => format!("hold back the next message from {from} to {to}"),
        });
    }

    /// Waits until the proxy holds a message.
    pub(in super::super) async fn wait_until_held(
        &mut self,
        from: NodeId,
        to: NodeId,
    ) -> ScriptResult {
        let hold = self.hold_control(from, to);
        let is_holding = |_: &ObservedStatus| *hold.borrow() == Hold::Holding;
        let limit = self.pace.election_times(2);
        if !self.wait_up_to(limit, is_holding).await? {
            self.prompt_leaders(&[from, to]).await;
        }
        let is_held = self.wait_up_to(limit, is_holding).await?;
        require(is_held, "no message arrived to hold back")?;
        self.poll().await
    }
}
