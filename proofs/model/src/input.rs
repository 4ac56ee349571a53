//! The inputs of a replica.

use std::hash::Hasher;

use crate::names::mix;

/// An event at one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    /// The message with this number arrives.
    Deliver(u32),
    /// The oldest open write becomes durable.
    Complete,
    /// The replica has not heard from a leader for an election timeout.
    ElectionTimeout,
    /// The replica leads, and no majority has answered it for an election timeout.
    QuorumTimeout,
    /// The replica leads, and a heartbeat is due.
    Heartbeat,
    /// A client proposes a command.
    Propose(u8),
    /// The replica loses power and restarts.
    Crash {
        /// How many of the open writes were durable all the same.
        survive: u8,
        /// The number of this restart, counted over all replicas.
        crash: u8,
    },
    /// The replica drops the entries up to this index, which its checkpoint replaces.
    Drop(u8),
    /// The replica has received a checkpoint, and restarts with it.
    Install {
        /// The number of the checkpoint.
        checkpoint: u32,
        /// How many of the open writes become durable first.
        survive: u8,
        /// The number of this restart, counted over all replicas.
        restart: u8,
    },
    /// The replica learns of a later term from a refusal.
    Learn(u8),
    /// A client asks for the linearizable read with this number.
    Read(u8),
    /// The replica leads, and is asked to transfer its leadership to this peer.
    Transfer(u8),
    /// The replica leads, and is asked to change the voters to these: the first bit is replica 1.
    Change(u8),
    /// The replica gets a notice that a message to this peer was lost.
    MessageLost(u8),
}

impl Input {
    /// Encodes the input in a number.
    pub(crate) fn code(self) -> u32 {
        let (kind, number) = match self {
            Input::Deliver(packet) => (0, packet),
            Input::Complete => (1, 0),
            Input::ElectionTimeout => (2, 0),
            Input::QuorumTimeout => (3, 0),
            Input::Heartbeat => (4, 0),
            Input::Propose(command) => (5, command.into()),
            Input::Crash { survive, crash } => (6, u32::from(survive) << 8 | u32::from(crash)),
            Input::Read(read) => (7, read.into()),
            Input::Transfer(to) => (8, to.into()),
            Input::MessageLost(peer) => (9, peer.into()),
            Input::Learn(term) => (10, term.into()),
            Input::Change(voters) => (11, voters.into()),
            Input::Drop(index) => (12, index.into()),
            Input::Install {
                checkpoint,
                survive,
                restart,
            } => {
                assert!(checkpoint < 1 << 16 && survive < 1 << 4, "bounds are small");
                (
                    13,
                    checkpoint << 12 | u32::from(survive) << 8 | u32::from(restart),
                )
            }
        };
        number << 4 | kind
    }
}

/// Hashes the codes of inputs, for the map of outcomes.
#[derive(Default)]
pub(crate) struct CodeHasher(u64);

impl Hasher for CodeHasher {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u32(u32::from(*byte));
        }
    }

    fn write_u32(&mut self, code: u32) {
        self.0 = mix(self.0 ^ u64::from(code));
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
