//! A cluster of raft-rs, whose nodes are joined by function calls.

use std::mem;

use bytes::Bytes;
use raft::prelude::{ConfState, Entry, EntryType, Message};
use raft::storage::MemStorage;
use raft::{Config, RawNode, StateRole};
use slog::{Discard, Logger, o};

/// How many entries a log has before its older half is dropped.
const KEPT: u64 = 100_000;

pub(crate) struct Cluster {
    nodes: Vec<Node>,
    leader: usize,
}

struct Node {
    raw: RawNode<MemStorage>,
    inbox: Vec<Message>,
    committed: usize,
    dropped: u64,
}

impl Cluster {
    pub(crate) fn new(count: u64) -> Self {
        let voters: Vec<u64> = (1..=count).collect();
        let node = |id| {
            let config = Config {
                id,
                max_size_per_msg: 256 << 10,
                ..Config::default()
            };
            let state = ConfState::from((voters.clone(), Vec::new()));
            let storage = MemStorage::new_with_conf_state(state);
            Node {
                raw: RawNode::new(&config, storage, &Logger::root(Discard, o!())).unwrap(),
                inbox: Vec::new(),
                committed: 0,
                dropped: 0,
            }
        };
        let mut cluster = Cluster {
            nodes: voters.iter().map(|id| node(*id)).collect(),
            leader: 0,
        };
        cluster.nodes[0].raw.campaign().unwrap();
        cluster.settle();
        assert_eq!(cluster.nodes[0].raw.raft.state, StateRole::Leader);
        cluster
    }

    fn settle(&mut self) {
        let mut quiet = false;
        while !quiet {
            quiet = true;
            for at in 0..self.nodes.len() {
                if let Some(messages) = self.nodes[at].wake() {
                    quiet = false;
                    for message in messages {
                        let to = usize::try_from(message.to - 1).unwrap();
                        self.nodes[to].inbox.push(message);
                    }
                }
            }
        }
    }

    /// Proposes a command `count` times, and waits until the leader has committed all.
    pub(crate) fn commit(&mut self, count: usize, command: &Bytes) {
        let leader = &mut self.nodes[self.leader];
        let expected = leader.committed + count;
        for _ in 0..count {
            leader.raw.propose(Vec::new(), command.to_vec()).unwrap();
        }
        self.settle();
        assert_eq!(self.nodes[self.leader].committed, expected);
    }
}

impl Node {
    /// Handles the messages, and returns those to send. `None` if there was nothing to do.
    fn wake(&mut self) -> Option<Vec<Message>> {
        for message in mem::take(&mut self.inbox) {
            self.raw.step(message).unwrap();
        }
        if !self.raw.has_ready() {
            return None;
        }
        let store = self.raw.raft.raft_log.store.clone();
        let mut ready = self.raw.ready();
        let mut messages = ready.take_messages();
        self.count(&ready.take_committed_entries());
        store.wl().append(ready.entries()).unwrap();
        if let Some(state) = ready.hs() {
            store.wl().set_hardstate(state.clone());
        }
        messages.extend(ready.take_persisted_messages());
        let mut light = self.raw.advance(ready);
        if let Some(commit) = light.commit_index() {
            store.wl().mut_hard_state().set_commit(commit);
        }
        messages.extend(light.take_messages());
        self.count(&light.take_committed_entries());
        self.raw.advance_apply();
        let applied = self.raw.raft.raft_log.applied;
        if applied > self.dropped + KEPT {
            self.dropped = applied - KEPT / 2;
            store.wl().compact(self.dropped).unwrap();
        }
        Some(messages)
    }

    fn count(&mut self, committed: &[Entry]) {
        let commands = committed.iter().filter(|entry| {
            entry.get_entry_type() == EntryType::EntryNormal && !entry.data.is_empty()
        });
        self.committed += commands.count();
    }
}
