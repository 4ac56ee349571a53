//! Log entries, terms and the cluster's configuration.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::members::Members;
use crate::codec::{self, DecodeError, Reader};

/// A replica's number in its cluster, counted from 1.
pub type NodeId = u64;
/// A Raft term; 0 before the first election.
pub type Term = u64;
/// A position in the log. The first entry has index 1; 0 means "before the first entry".
pub type LogIndex = u64;

/// The state besides the log that must survive a restart (Figure 2, "persistent state").
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The latest term that this replica has seen.
    pub term: Term,
    /// The candidate that this replica voted for in `term`.
    pub vote: Option<NodeId>,
}

/// The members of the cluster with their peer addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Configuration {
    /// Members whose votes and acknowledgements count towards a majority.
    pub voters: BTreeMap<NodeId, String>,
    /// Members that receive the log but do not count towards a majority.
    pub learners: BTreeMap<NodeId, String>,
}

impl Configuration {
    /// All members: first the voters, then the learners.
    pub fn members(&self) -> impl Iterator<Item = (NodeId, &str)> {
        self.voters
            .iter()
            .chain(&self.learners)
            .map(|(id, address)| (*id, address.as_str()))
    }

    /// How many voters make a majority.
    #[inline]
    pub fn quorum(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    /// The voters' ids.
    pub fn voter_ids(&self) -> BTreeSet<NodeId> {
        self.voters.keys().copied().collect()
    }

    /// Appends the binary form to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        for members in [&self.voters, &self.learners] {
            codec::put_u32(out, u32::try_from(members.len()).expect("members are few"));
            for (id, address) in members {
                codec::put_u64(out, *id);
                codec::put_bytes(out, address.as_bytes());
            }
        }
    }

    /// Reads the binary form from `reader`.
    pub fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut configuration = Configuration::default();
        for members in [&mut configuration.voters, &mut configuration.learners] {
            for _ in 0..reader.u32("number of members")? {
                let id = reader.u64("member id")?;
                members.insert(id, reader.string("member address")?);
            }
        }
        Ok(configuration)
    }
}

/// The content of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payload {
    /// The first entry of a leader's term (§8). Once it is committed, so are all entries before it.
    Noop,
    /// The cluster's configuration from this entry on.
    Configuration(Configuration),
    /// The members during a change of voters. From this entry until the next configuration, each decision needs a
    /// majority of the old voters and a majority of the new ones.
    Joint(Members),
    /// A command for the state machine. The core does not look inside.
    Command(Bytes),
}

/// An entry of the replicated log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The entry's position in the log.
    pub index: LogIndex,
    /// The term of the leader that appended it.
    pub term: Term,
    /// The entry's content.
    pub payload: Payload,
}

impl Payload {
    /// The members from this entry on, if it changes them.
    pub fn members(&self) -> Option<Members> {
        match self {
            Payload::Configuration(configuration) => Some(configuration.clone().into()),
            Payload::Joint(members) => Some(members.clone()),
            Payload::Noop | Payload::Command(_) => None,
        }
    }
}

impl Entry {
    /// Bytes of an encoded entry without its payload: index, term, kind and payload length.
    pub const OVERHEAD_BYTES: usize = 8 + 8 + 1 + 4;

    /// The entry's size in a frame or a log record, in bytes.
    #[inline]
    pub fn encoded_len(&self) -> usize {
        let payload = match &self.payload {
            Payload::Noop => 0,
            Payload::Command(command) => command.len(),
            Payload::Configuration(configuration) => {
                8 + configuration
                    .members()
                    .map(|(_, address)| 12 + address.len())
                    .sum::<usize>()
            }
            Payload::Joint(members) => members.encoded_len(),
        };
        Self::OVERHEAD_BYTES + payload
    }

    /// Appends the binary form to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        codec::put_u64(out, self.index);
        codec::put_u64(out, self.term);
        match &self.payload {
            Payload::Noop => {
                out.push(0);
                codec::put_bytes(out, &[]);
            }
            Payload::Configuration(configuration) => {
                out.push(1);
                let mut payload = Vec::new();
                configuration.encode(&mut payload);
                codec::put_bytes(out, &payload);
            }
            Payload::Command(command) => {
                out.push(2);
                codec::put_bytes(out, command);
            }
            Payload::Joint(members) => {
                out.push(3);
                let mut payload = Vec::new();
                members.encode(&mut payload);
                codec::put_bytes(out, &payload);
            }
        }
    }

    /// Reads one entry from `reader`. A command shares the input's memory.
    pub fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let index = reader.u64("entry index")?;
        let term = reader.u64("entry term")?;
        let kind = reader.u8("entry kind")?;
        let bytes = reader.bytes("entry payload")?;
        let payload = match kind {
            0 if bytes.is_empty() => Payload::Noop,
            1 => {
                let mut inner = Reader::new(bytes);
                let configuration = Configuration::decode(&mut inner)?;
                inner.finish()?;
                Payload::Configuration(configuration)
            }
            2 => Payload::Command(bytes),
            3 => {
                let mut inner = Reader::new(bytes);
                let members = Members::decode(&mut inner)?;
                inner.finish()?;
                Payload::Joint(members)
            }
            other => return Err(DecodeError::unknown("entry kind", other.into(), 3)),
        };
        Ok(Entry {
            index,
            term,
            payload,
        })
    }
}
