//! Support for model checkers, which search all behaviours of a few cores (see `proofs/model/`).
//!
//! A model checker copies cores and must recognise equal states. The hash of a core covers
//! everything that decides its future behaviour. It leaves out what does not: batch numbers count
//! back from the next one, and members may be renamed, because the protocol treats all alike.
//!
//! **The hash leaves out clocks**: the election, promise and heartbeat times, when peers last
//! responded, when rounds were sent, when a transfer ends, and the generator of election timeouts.
//! Two cores with equal hashes behave alike as long as the model checker decides at each step which
//! of these times have expired, by moving the clock far ahead or not at all. One exception is in the
//! hash: whether a pending ReadIndex request counts as lost. Leases depend on when rounds
//! were sent, so a search that covers leases needs more than this hash.

use std::hash::Hasher;

use super::message::{AppendResult, Body, Message};
use super::types::{Entry, HardState, LogIndex, NodeId, Payload};
use super::{Raft, RoleState};
use crate::time::Time;

/// Hashes everything that decides the future of cores and messages.
pub struct Fingerprint<'a> {
    /// The hash.
    pub hasher: &'a mut dyn Hasher,
    /// Renames the members. It is a permutation of their ids.
    pub name: &'a dyn Fn(NodeId) -> NodeId,
    /// Whether the search includes reads. If not, the hash leaves out heartbeat rounds and ReadIndex requests.
    pub reads: bool,
    /// Whether the hash includes a message that waits for a durable term and vote. Return false for a message that the
    /// model checker drops as soon as it is sent.
    pub matters: &'a dyn Fn(&Message) -> bool,
}

impl Fingerprint<'_> {
    pub(super) fn number(&mut self, number: u64) {
        self.hasher.write_u64(number);
    }

    pub(super) fn numbers(&mut self, numbers: impl IntoIterator<Item = u64>) {
        for number in numbers {
            // 0 marks the end, so shift the numbers.
            self.number(number.wrapping_add(1));
        }
        self.number(0);
    }

    pub(super) fn flag(&mut self, flag: bool) {
        self.hasher.write_u8(u8::from(flag));
    }

    pub(super) fn id(&mut self, id: NodeId) {
        self.number((self.name)(id));
    }

    pub(super) fn id_or_none(&mut self, id: Option<NodeId>) {
        // Ids begin at 1, so 0 means none.
        self.number(id.map_or(0, self.name));
    }

    /// Hashes one value for each member, in the order of their new names.
    pub(super) fn by_member<T>(
        &mut self,
        of_members: impl IntoIterator<Item = (NodeId, T)>,
        mut each: impl FnMut(&mut Self, T),
    ) {
        let named = of_members.into_iter();
        let mut named: Vec<_> = named.map(|(id, value)| ((self.name)(id), value)).collect();
        named.sort_by_key(|(name, _)| *name);
        for (name, value) in named {
            self.number(name);
            each(self, value);
        }
        self.number(0);
    }

    fn ids<'i>(&mut self, ids: impl IntoIterator<Item = &'i NodeId>) {
        self.by_member(ids.into_iter().map(|id| (*id, ())), |_, ()| {});
    }

    /// Hashes a term and vote.
    pub fn hard_state(&mut self, hard_state: HardState) {
        self.number(hard_state.term);
        self.id_or_none(hard_state.vote);
    }

    /// Hashes entries.
    pub fn entries<'e>(&mut self, entries: impl IntoIterator<Item = &'e Entry>) {
        for entry in entries {
            self.hasher.write_u8(1);
            self.number(entry.index);
            self.number(entry.term);
            match &entry.payload {
                Payload::Noop => self.hasher.write_u8(0),
                Payload::Command(command) => {
                    self.hasher.write_u8(1);
                    self.number(command.len() as u64);
                    self.hasher.write(command);
                }
                Payload::Configuration(configuration) => {
                    self.hasher.write_u8(2);
                    self.ids(configuration.voters.keys());
                    self.ids(configuration.learners.keys());
                }
                Payload::Joint(members) => {
                    self.hasher.write_u8(3);
                    self.ids(members.outgoing.keys());
                    self.ids(members.configuration.voters.keys());
                    self.ids(members.configuration.learners.keys());
                }
            }
        }
        self.hasher.write_u8(0);
    }

    fn round(&mut self, round: u64) {
        if self.reads {
            self.number(round);
        }
    }

    /// Hashes a message.
    pub fn message(&mut self, message: &Message) {
        self.number(message.term);
        self.hasher.write_u8(kind(&message.body));
        match &message.body {
            Body::RequestVote {
                pre_vote,
                transfer,
                last_index,
                last_term,
            } => {
                self.flag(*pre_vote);
                self.flag(*transfer);
                self.number(*last_index);
                self.number(*last_term);
            }
            Body::Vote { pre_vote, granted } => {
                self.flag(*pre_vote);
                self.flag(*granted);
            }
            Body::AppendEntries {
                prev_index,
                prev_term,
                entries,
                commit,
                round,
            } => {
                self.number(*prev_index);
                self.number(*prev_term);
                self.entries(entries);
                self.number(*commit);
                self.round(*round);
            }
            Body::AppendReply { round, result } => {
                self.round(*round);
                match result {
                    AppendResult::Matched { durable } => self.numbers([*durable]),
                    AppendResult::Conflict {
                        prev_index,
                        hint_index,
                        hint_term,
                    } => self.numbers([*prev_index, *hint_index, *hint_term]),
                }
            }
            Body::ReadIndex { context } => self.number(*context),
            Body::ReadIndexReply { context, index } => {
                self.number(*context);
                self.numbers(*index);
            }
            Body::TimeoutNow => {}
        }
    }
}

/// A number for each kind of message.
pub(super) fn kind(body: &Body) -> u8 {
    match body {
        Body::RequestVote { .. } => 0,
        Body::Vote { .. } => 1,
        Body::AppendEntries { .. } => 2,
        Body::AppendReply { .. } => 3,
        Body::ReadIndex { .. } => 4,
        Body::ReadIndexReply { .. } => 5,
        Body::TimeoutNow => 6,
    }
}

impl Raft {
    /// Returns an independent copy, which draws its election timeouts from `seed`.
    ///
    /// The copy does not notice followers that lose what they have acknowledged so far. That depends on the order of rounds,
    /// which the hash leaves out, and a model checker's disks lose nothing.
    pub fn fork(&self, seed: u64) -> Raft {
        let mut role = self.role.clone();
        if let RoleState::Leader(leader) = &mut role {
            leader.forget_acknowledgements();
            // The hash also leaves out which entries were sent, so the copy assumes that all were.
            for peer in leader.peers.values_mut() {
                peer.offered = self.common.log.last();
            }
        }
        Raft {
            common: self.common.fork(seed),
            role,
        }
    }

    /// Whether this leader has found a follower that lost acknowledged entries, and has not told the driver yet.
    pub fn has_found_older_copy(&self) -> bool {
        !self.common.older_copies.is_empty()
    }

    /// The entries in memory, in order. That is the whole log until it exceeds
    /// [`Config::tail_bytes`](super::Config::tail_bytes).
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.common.log.from(0)
    }

    /// The current term and vote, which may not be durable yet.
    pub fn hard_state(&self) -> HardState {
        HardState {
            term: self.common.term(),
            vote: self.common.vote(),
        }
    }

    /// For a follower that knows its leader: the leader, the index up to which the logs are known to
    /// be equal, and the last index that the follower has acknowledged.
    pub fn followed(&self) -> Option<(NodeId, LogIndex, LogIndex)> {
        match &self.role {
            RoleState::Follower(follower) => follower.followed(),
            _ => None,
        }
    }

    /// Hashes everything that decides this replica's future. All effects must have been taken.
    pub fn fingerprint(&self, now: Time, out: &mut Fingerprint) {
        self.common.fingerprint(out);
        match &self.role {
            RoleState::Follower(follower) => {
                out.hasher.write_u8(0);
                follower.fingerprint(&self.common, now, out);
            }
            RoleState::PreCandidate(candidate) => {
                out.hasher.write_u8(1);
                candidate.fingerprint(out);
            }
            RoleState::Candidate(candidate) => {
                out.hasher.write_u8(2);
                candidate.fingerprint(out);
            }
            RoleState::Leader(leader) => {
                out.hasher.write_u8(3);
                leader.fingerprint(out);
            }
        }
    }
}
