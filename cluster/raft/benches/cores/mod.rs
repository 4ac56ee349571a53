//! Raft cores that are joined by function calls. There is no network, and whatever they write is durable at once.

#![allow(dead_code, reason = "each benchmark uses a part of this")]

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use bytes::Bytes;
use telegraft_raft::time::Time;
use telegraft_raft::{
    Completion, Config, Configuration, Effects, LogIndex, Message, NodeId, Payload, Raft, Restored,
    Role, Term,
};

/// The settings that matter here are those of a replica.
fn config(id: NodeId) -> Config {
    Config {
        id,
        election_timeout: Duration::from_millis(600),
        heartbeat_interval: Duration::from_millis(100),
        max_append_bytes: 256 << 10,
        max_inflight_appends: 2,
        max_open_bytes: 16 << 20,
        tail_bytes: 16 << 20,
        max_pending_reads: 1024,
    }
}

/// A core with what its driver keeps.
pub(crate) struct Replica {
    pub(crate) core: Raft,
    /// Term and index of the last written entry.
    last: (Term, LogIndex),
    inbox: Vec<(NodeId, Message)>,
}

impl Replica {
    /// Takes the effects, and reports their write as durable.
    pub(crate) fn effects(&mut self, now: Time) -> Effects {
        let effects = self.core.take_effects(now);
        if let Some(append) = &effects.append {
            if let Some(entry) = append.entries.last() {
                self.last = (entry.term, entry.index);
            }
            let completion = Completion {
                entries_through: append.batch,
                hard_state_through: append.batch,
                last: self.last,
            };
            self.core.log_completed(now, completion);
        }
        effects
    }
}

/// A cluster of cores.
pub(crate) struct Cores {
    pub(crate) now: Time,
    pub(crate) replicas: Vec<Replica>,
    /// The commands that each replica has handed out as committed.
    committed: Vec<usize>,
    leader: usize,
}

impl Cores {
    /// Starts cores, and waits until one of them leads.
    pub(crate) fn new(count: u64) -> Self {
        let configuration = Configuration {
            voters: (1..=count).map(|id| (id, String::new())).collect(),
            learners: BTreeMap::new(),
        };
        let replica = |id| {
            let restored = Restored {
                configuration: configuration.clone(),
                ..Restored::default()
            };
            Replica {
                core: Raft::new(config(id), restored, id, Time::ZERO),
                last: (0, 0),
                inbox: Vec::new(),
            }
        };
        let replicas: Vec<Replica> = (1..=count).map(replica).collect();
        let mut cores = Cores {
            now: Time::ZERO,
            committed: vec![0; replicas.len()],
            replicas,
            leader: 0,
        };
        cores.elect();
        cores
    }

    /// Returns an independent copy.
    pub(crate) fn fork(&self) -> Self {
        let copy = |replica: &Replica| Replica {
            core: replica.core.fork(replica.core.status().id),
            last: replica.last,
            inbox: replica.inbox.clone(),
        };
        Cores {
            now: self.now,
            replicas: self.replicas.iter().map(copy).collect(),
            committed: self.committed.clone(),
            leader: self.leader,
        }
    }

    /// Lets time pass until a replica leads and serves.
    pub(crate) fn elect(&mut self) {
        loop {
            self.now = self.now + Duration::from_millis(10);
            for replica in &mut self.replicas {
                replica.core.handle_timeout(self.now);
            }
            self.settle();
            let leads = |replica: &Replica| {
                let status = replica.core.status();
                status.role == Role::Leader && status.serving
            };
            if let Some(leader) = self.replicas.iter().position(leads) {
                self.leader = leader;
                return;
            }
        }
    }

    pub(crate) fn leader(&mut self) -> &mut Replica {
        &mut self.replicas[self.leader]
    }

    pub(crate) fn follower(&mut self) -> &mut Replica {
        let follower = (self.leader + 1) % self.replicas.len();
        &mut self.replicas[follower]
    }

    /// Delivers messages until there are none.
    pub(crate) fn settle(&mut self) {
        let mut quiet = false;
        while !quiet {
            quiet = true;
            for at in 0..self.replicas.len() {
                quiet &= !self.wake(at);
            }
        }
    }

    /// Lets a replica handle its messages. Returns whether it did something.
    fn wake(&mut self, at: usize) -> bool {
        let replica = &mut self.replicas[at];
        let mut inbox = mem::take(&mut replica.inbox);
        for (from, message) in inbox.drain(..) {
            replica.core.step(self.now, from, message);
        }
        replica.inbox = inbox;
        let effects = replica.effects(self.now);
        if effects.is_empty() {
            return false;
        }
        let entries = effects.committed.into_iter().flat_map(|it| it.entries);
        self.committed[at] += entries
            .filter(|entry| matches!(entry.payload, Payload::Command(_)))
            .count();
        let from = id(at);
        for envelope in effects.messages {
            let to = usize::try_from(envelope.to - 1).expect("there are few replicas");
            self.replicas[to].inbox.push((from, envelope.message));
        }
        true
    }

    /// Proposes a command `count` times, and waits until the leader has committed all.
    pub(crate) fn commit(&mut self, count: usize, command: &Bytes) {
        let expected = self.committed[self.leader] + count;
        let now = self.now;
        let core = &mut self.leader().core;
        for _ in 0..count {
            core.propose(now, command.clone())
                .expect("the leader accepts this many");
        }
        self.settle();
        assert_eq!(self.committed[self.leader], expected, "all are committed");
    }
}

fn id(at: usize) -> NodeId {
    at as NodeId + 1
}
