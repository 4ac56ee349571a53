//! A summary of a replica, for the rules.

use std::collections::BTreeMap;
use std::time::Duration;

use telegraft_raft::time::Time;
use telegraft_raft::{Entry, LogIndex, NodeId, Payload, Raft, Role};

use crate::bounds::MAX_NODES;
use crate::disk::Disk;

/// Marks the summary of an entry that changes the members. The lowest three bits are the new voters, from replica 1.
const MEMBERS: u8 = 0x80;
/// Marks such an entry if it begins the change. The next three bits are the old voters.
const JOINT: u8 = 0x40;

/// A summary of an entry: its term, and 0 for a no-op, 1 + the number of the command, or the members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Brief {
    pub(crate) term: u8,
    pub(crate) command: u8,
}

impl Brief {
    pub(crate) fn new(entry: &Entry) -> Self {
        Brief {
            term: small(entry.term),
            command: match &entry.payload {
                Payload::Command(command) => 1 + command[0],
                Payload::Noop => 0,
                Payload::Configuration(configuration) => MEMBERS | bits(&configuration.voters),
                Payload::Joint(members) => {
                    let outgoing = bits(&members.outgoing) << MAX_NODES;
                    MEMBERS | JOINT | outgoing | bits(&members.configuration.voters)
                }
            },
        }
    }

    /// The new voters, as bits from replica 1 on, if the entry changes the members.
    pub(crate) fn voters(&self) -> Option<u8> {
        (self.command & MEMBERS != 0).then_some(self.command & ((1 << MAX_NODES) - 1))
    }

    /// Whether the entry ends a change of members.
    pub(crate) fn ends_change(&self) -> bool {
        self.command & (MEMBERS | JOINT) == MEMBERS
    }
}

fn bits(voters: &BTreeMap<NodeId, String>) -> u8 {
    voters.keys().map(|id| 1 << place(*id)).sum()
}

/// A summary of a replica.
#[derive(Clone, Debug)]
pub(crate) struct View {
    pub(crate) role: Role,
    pub(crate) term: u8,
    pub(crate) durable_term: u8,
    /// The vote in `term`, and the durable vote in `durable_term`. 0 for none.
    pub(crate) vote: u8,
    pub(crate) durable_vote: u8,
    /// For a follower: its leader, the last matching index, and the last acknowledged index.
    pub(crate) followed: Option<(NodeId, LogIndex, LogIndex)>,
    /// For a leader: the last index up to which it knows that each replica's log matches.
    pub(crate) matches: [LogIndex; MAX_NODES],
    pub(crate) durable_index: LogIndex,
    pub(crate) commit: usize,
    /// The number of entries that its checkpoint replaces. `log` and `disk` include them.
    pub(crate) base: usize,
    /// The last entry that it may drop if it waits for no follower.
    pub(crate) forgettable: u8,
    pub(crate) log: Box<[Brief]>,
    /// The durable log.
    pub(crate) disk: Box<[Brief]>,
    /// The number of writes that are not durable yet.
    pub(crate) writes: u8,
}

impl View {
    pub(crate) fn new(core: &Raft, disk: &Disk, now: Time) -> Self {
        let status = core.status();
        let mut matches = [0; MAX_NODES];
        for peer in &status.peers {
            matches[place(peer.id)] = peer.match_index;
        }
        View {
            vote: small(core.hard_state().vote.unwrap_or(0)),
            followed: core.followed(),
            matches,
            durable_index: status.durable_index,
            role: status.role,
            term: small(status.term),
            durable_term: small(disk.hard_state.term),
            durable_vote: small(disk.hard_state.vote.unwrap_or(0)),
            commit: usize::try_from(status.commit_index).expect("logs are short"),
            base: disk.base,
            forgettable: small(core.forgettable(now, Duration::ZERO)),
            log: whole_log(core, disk).map(Brief::new).collect(),
            disk: disk.entries.iter().map(Brief::new).collect(),
            writes: u8::try_from(disk.writes.len()).expect("writes are few"),
        }
    }

    pub(crate) fn leads(&self) -> bool {
        self.role == Role::Leader
    }
}

/// A replica's log in memory, after the entries that its checkpoint replaces.
pub(crate) fn whole_log<'a>(core: &'a Raft, disk: &'a Disk) -> impl Iterator<Item = &'a Entry> {
    let kept = core
        .entries()
        .filter(|entry| entry.index > disk.base as u64);
    disk.checkpoint().iter().chain(kept)
}

/// The place of a replica in arrays of all replicas.
pub(crate) fn place(id: NodeId) -> usize {
    usize::try_from(id - 1).expect("ids are small")
}

pub(crate) fn small(number: u64) -> u8 {
    u8::try_from(number).expect("bounds are small")
}
