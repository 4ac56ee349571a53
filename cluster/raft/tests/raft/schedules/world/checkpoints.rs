//! Logs that lose their beginning, and the checkpoints that nodes get instead.

use std::time::Duration;

use rand::RngExt;
use telegraft_raft::{LogIndex, Members, NodeId, Term};

use super::{Event, World};
use crate::schedules::judge::Verdict;
use crate::schedules::plan::MS;
use crate::schedules::tally::Sight;

/// A checkpoint of a leader. Whoever gets it goes on with the leader's first entry, so that it has the same log.
#[derive(Clone, Debug)]
pub(super) struct Checkpoint {
    /// Index and term of the entry before the leader's first one.
    base: (LogIndex, Term),
    /// The members at the base.
    members: Members,
}

impl World<'_> {
    /// Lets a node forget the entries that no follower needs, among those that responded within `timeout`.
    pub(super) fn forget(&mut self, id: NodeId, timeout: Duration) -> Verdict {
        let now = self.now;
        let (base, _) = self.disks[&id].base();
        let node = self.node(id);
        let local = node.clock.read(now);
        let Some(core) = &mut node.core else {
            return Ok(());
        };
        let index = core.forgettable(local, timeout);
        if index <= base {
            return Ok(());
        }
        core.forget_through(index);
        self.note(|| format!("n{id} forgets the entries up to {index}"));
        self.judge.forgot(id, index)?;
        self.disk(id).forget_through(index);
        Ok(())
    }

    /// Sends a checkpoint to each follower that needs one, if this node leads.
    pub(super) fn send_checkpoints(&mut self, id: NodeId) {
        let core = self.nodes[&id].core.as_ref().expect("it runs");
        let peers = core.status().peers;
        for peer in peers.iter().filter(|peer| peer.needs_checkpoint) {
            if !self.sending.insert((id, peer.id)) {
                continue;
            }
            let disk = &self.disks[&id];
            let checkpoint = Checkpoint {
                base: disk.base(),
                members: disk.members().clone(),
            };
            let longest = if self.calm { MS } else { self.timeout() * 3 };
            let at = self.now + self.network_rng.random_range(MS / 10..=longest);
            self.schedule(at, Event::Checkpoint(id, peer.id, checkpoint));
        }
    }

    /// A checkpoint arrives. Unless another leader has sent the missing entries meanwhile, the node starts again with it.
    pub(super) fn install(&mut self, from: NodeId, id: NodeId, checkpoint: Checkpoint) {
        self.sending.remove(&(from, id));
        let Checkpoint { base, members } = checkpoint;
        let disk = &self.disks[&id];
        let goes_on = base.0 <= disk.base().0 || disk.term_at(base.0) == base.1;
        if self.nodes[&id].core.is_none() || goes_on {
            return;
        }
        self.note(|| format!("n{id} gets a checkpoint of n{from}, and goes on after {base:?}"));
        self.judge.tally.saw(Sight::Installed);
        self.stop(id);
        self.disk(id).begin_after(base, members);
        self.start(id, true);
    }
}
