//! The members whose majorities decide, including both sets of voters during a change (joint consensus, §6).

use std::collections::BTreeMap;

use super::types::{Configuration, NodeId};
use crate::codec::{self, DecodeError, Reader};

/// The members of a cluster, and the voters before a change that is in progress.
///
/// ⚠ During a change, each decision needs two majorities: one of the new voters and one of the old ones. So the old and the
/// new voters can never decide without each other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The members after the change.
    pub configuration: Configuration,
    /// The voters before the change; empty if no change is in progress.
    pub outgoing: BTreeMap<NodeId, String>,
}

impl From<Configuration> for Members {
    fn from(configuration: Configuration) -> Self {
        Members {
            configuration,
            outgoing: BTreeMap::new(),
        }
    }
}

impl Members {
    /// Whether a change is in progress.
    #[inline]
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether a replica votes.
    #[inline]
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.configuration.voters.contains_key(&id) || self.outgoing.contains_key(&id)
    }

    /// Whether the replica `id` is the only voter.
    pub fn has_only_voter(&self, id: NodeId) -> bool {
        self.is_voter(id) && self.agree(|voter| voter == id)
    }

    /// Whether a replica is a member.
    #[inline]
    pub fn contains(&self, id: NodeId) -> bool {
        self.is_voter(id) || self.configuration.learners.contains_key(&id)
    }

    /// All members with their addresses, in the order of their ids.
    pub fn all(&self) -> BTreeMap<NodeId, &str> {
        let outgoing = self.outgoing.iter();
        let outgoing = outgoing.map(|(id, address)| (*id, address.as_str()));
        // If a member is in both sets, its new address replaces the old one.
        outgoing.chain(self.configuration.members()).collect()
    }

    /// The sets of voters that each need a majority: the new voters and, during a change, the outgoing ones.
    fn sets(&self) -> impl Iterator<Item = &BTreeMap<NodeId, String>> {
        let outgoing = self.is_joint().then_some(&self.outgoing);
        [&self.configuration.voters].into_iter().chain(outgoing)
    }

    /// The greatest value that a majority of each set of voters has reached.
    ///
    /// # Panics
    /// If there are no voters.
    pub fn reached<T: Copy + Ord>(&self, value: impl Fn(NodeId) -> T) -> T {
        let of_set = |voters: &BTreeMap<NodeId, String>| {
            let mut values: Vec<T> = voters.keys().map(|voter| value(*voter)).collect();
            values.sort_unstable_by(|a, b| b.cmp(a));
            values[voters.len() / 2]
        };
        self.sets().map(of_set).min().expect("a leader has voters")
    }

    /// Whether a majority of each set of voters has agreed.
    pub fn agree(&self, has_agreed: impl Fn(NodeId) -> bool) -> bool {
        self.sets().all(|voters| {
            let agreed = voters.keys().filter(|voter| has_agreed(**voter)).count();
            agreed > voters.len() / 2
        })
    }

    /// Appends the binary form to `out`. Without a change, it is that of the configuration, followed by a zero.
    pub fn encode(&self, out: &mut Vec<u8>) {
        self.configuration.encode(out);
        codec::put_u32(
            out,
            u32::try_from(self.outgoing.len()).expect("members are few"),
        );
        for (id, address) in &self.outgoing {
            codec::put_u64(out, *id);
            codec::put_bytes(out, address.as_bytes());
        }
    }

    /// Reads the binary form from `reader`.
    pub fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut members = Members::from(Configuration::decode(reader)?);
        for _ in 0..reader.u32("number of outgoing voters")? {
            let id = reader.u64("member id")?;
            members
                .outgoing
                .insert(id, reader.string("member address")?);
        }
        Ok(members)
    }

    /// Reads the binary form, or that of Telegraft's first version, which has no outgoing voters. Zeros may follow either.
    pub fn decode_padded(reader: &mut Reader) -> Result<Self, DecodeError> {
        let before = reader.clone();
        let configuration = Configuration::decode(reader)?;
        if reader.remaining() < 4 {
            return Ok(configuration.into());
        }
        *reader = before;
        Members::decode(reader)
    }

    /// The length of the binary form, in bytes.
    pub(super) fn encoded_len(&self) -> usize {
        let addresses = self
            .configuration
            .members()
            .map(|(_, address)| address.len());
        let outgoing = self.outgoing.values().map(String::len);
        12 + addresses
            .chain(outgoing)
            .map(|length| 12 + length)
            .sum::<usize>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn voters(ids: &[NodeId]) -> BTreeMap<NodeId, String> {
        ids.iter().map(|id| (*id, format!("n{id}:1"))).collect()
    }

    #[test]
    fn a_change_needs_a_majority_of_the_old_and_of_the_new_voters() {
        let members = Members {
            configuration: Configuration {
                voters: voters(&[3, 4, 5]),
                learners: voters(&[6]),
            },
            outgoing: voters(&[1, 2, 3]),
        };
        let agree = |ids: &[NodeId]| members.agree(|id| ids.contains(&id));
        assert!(agree(&[1, 3, 4]) && agree(&[1, 2, 4, 5]));
        assert!(!agree(&[1, 2, 3]) && !agree(&[3, 4, 5]) && !agree(&[1, 2, 6]));
        // 1 and 2 have reached 20, 3 and 4 have reached 10, and 5 has reached 5.
        let reached = |id| [0, 20, 20, 10, 10, 5, 99][usize::try_from(id).expect("a few")];
        assert_eq!(members.reached(reached), 10);
        let mut encoded = Vec::new();
        members.encode(&mut encoded);
        assert_eq!(encoded.len(), members.encoded_len());
        let decoded = Members::decode(&mut Reader::new(encoded.into()));
        assert_eq!(decoded, Ok(members));
    }
}
