//! Changes of the cluster's members: what a request asks for, and why one is refused.

use bytes::Bytes;

use super::action::{check_no_body, from_json, text};
use super::api::{MemberWanted, NewLeader};
use super::backend::{ChangeRefused, MemberChange};
use super::number::ID_BOUND;
use super::problem::{self, Failure, quote};
use super::route::Target;
use crate::raft::NodeId;

/// The longest address of a member, in bytes. The longest name of a host and a port fit.
const MAX_ADDRESS_BYTES: usize = 260;

/// Parses and checks the body of a change. `is_new` is that of [`MemberChange::Put`].
pub(super) fn parse(target: Target, body: &Bytes, is_new: bool) -> Result<MemberChange, Failure> {
    let text = text(body)?;
    Ok(match target {
        Target::PutMember(id) => {
            let MemberWanted {
                peer,
                voter,
                replaces,
            } = from_json(text)?;
            check_id("the node's id", id)?;
            if let Some(replaced) = replaces {
                check_id("replaces", replaced)?;
            }
            if replaces == Some(id) {
                return Err(Failure::bad_request(
                    "a node cannot replace itself: the new one needs an id of its own",
                ));
            }
            check_address(&peer)?;
            MemberChange::Put {
                id,
                peer,
                voter,
                replaces,
                is_new,
            }
        }
        Target::RemoveMember(id) => {
            check_no_body(text)?;
            MemberChange::Remove { id }
        }
        Target::Leader => {
            let NewLeader { id } = from_json(text)?;
            check_id("id", id)?;
            MemberChange::Lead { id }
        }
    })
}

fn check_id(what: &str, id: NodeId) -> Result<(), Failure> {
    if (1..ID_BOUND).contains(&id) {
        Ok(())
    } else {
        Err(Failure::bad_request(format!(
            "{what} is {id}: it must be from 1 and below 2^53"
        )))
    }
}

/// Checks that an address has a host and a port.
fn check_address(address: &str) -> Result<(), Failure> {
    let parts = address.rsplit_once(':');
    let valid = parts.is_some_and(|(host, port)| {
        let odd = |char: char| char.is_whitespace() || char.is_control() || "=,/".contains(char);
        !host.is_empty() && !host.contains(odd) && port.parse::<u16>().is_ok_and(|port| port > 0)
    });
    if valid && address.len() <= MAX_ADDRESS_BYTES {
        Ok(())
    } else {
        Err(Failure::bad_request(format!(
            "peer is {}: it must be a host and a port, such as 10.0.0.4:9351",
            quote(address)
        )))
    }
}

impl From<ChangeRefused> for Failure {
    fn from(refused: ChangeRefused) -> Self {
        let kind = match refused {
            ChangeRefused::NotLeader => problem::NOT_LEADER,
            ChangeRefused::NotYet | ChangeRefused::InProgress => problem::MEMBERS_BUSY,
            ChangeRefused::NoSuchMember(_) | ChangeRefused::NoSuchVoter(_) => problem::NO_SUCH_NODE,
            ChangeRefused::Behind { .. }
            | ChangeRefused::Stuck { .. }
            | ChangeRefused::Unreachable { .. } => problem::NOT_CAUGHT_UP,
            ChangeRefused::LastVoter
            | ChangeRefused::NoLearner(_)
            | ChangeRefused::AddressTaken(_)
            | ChangeRefused::NoMajority { .. }
            | ChangeRefused::CannotLead(_)
            | ChangeRefused::TransferTimedOut(_)
            | ChangeRefused::TooMany => problem::CHANGE_REFUSED,
            ChangeRefused::AlreadyVoter(_) | ChangeRefused::OtherLearner { .. } => {
                problem::ID_TAKEN
            }
            ChangeRefused::WrongPeer { .. } => problem::WRONG_PEER,
            ChangeRefused::Unknown => problem::CHANGE_UNANSWERED,
            ChangeRefused::Unsupported => problem::NOT_FOUND,
        };
        Failure::new(kind, refused.to_string())
    }
}
