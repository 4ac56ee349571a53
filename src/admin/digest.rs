//! Compares the states of the replicas by their digests.

use std::fmt::Write;

use serde::Serialize;

use super::remote::{Remote, RequestError};
use super::table::Members;
use crate::exit::{Exit, Failure};

/// The digests after one entry, as `telegraft admin digest --format json` prints them.
#[derive(Debug, Serialize)]
pub(super) struct Comparison {
    index: u64,
    equal: bool,
    digests: Vec<MemberDigest>,
    left_out: Vec<LeftOut>,
}

#[derive(Debug, Serialize)]
struct MemberDigest {
    id: u64,
    digest: String,
}

/// A member whose state was not compared.
#[derive(Debug, Serialize)]
struct LeftOut {
    id: u64,
    reason: String,
}

/// A member that has applied entries.
struct MemberProgress<'a> {
    id: u64,
    url: &'a str,
    index: u64,
}

impl Comparison {
    /// Compares the digests after the newest entry that all members have applied. Skips members
    /// that do not respond, have applied nothing, or lag too far behind.
    pub(super) async fn make(remote: &Remote, members: &Members) -> Result<Self, Failure> {
        let mut applied = Vec::new();
        let mut left_out = Vec::new();
        let mut leave_out = |id, reason: &str| {
            let reason = reason.to_owned();
            left_out.push(LeftOut { id, reason });
        };
        for member in &members.members {
            let id = member.id;
            match (member.applied_index, &member.url) {
                (Some(0), _) => leave_out(id, "it has applied nothing"),
                (Some(index), Some(url)) => applied.push(MemberProgress { id, url, index }),
                _ => leave_out(id, "it did not answer"),
            }
        }
        applied.sort_by_key(|member| member.index);
        for (position, slowest) in applied.iter().enumerate() {
            match digests_at(remote, &applied[position..], slowest.index).await {
                Err(error) if error.is("digest-forgotten") => {
                    leave_out(slowest.id, "it is too far behind the others");
                }
                digests => {
                    let digests = digests?;
                    return Ok(Comparison {
                        index: slowest.index,
                        equal: digests
                            .iter()
                            .all(|member| member.digest == digests[0].digest),
                        digests,
                        left_out,
                    });
                }
            }
        }
        Err(Failure::failed(
            "there is nothing to compare: no reachable replica has applied an entry",
        ))
    }

    /// A difference is a result in any case. Equal digests are one only if a majority of the voters has them.
    pub(super) fn exit(&self, members: &Members) -> Result<Exit, Failure> {
        if !self.equal {
            return Ok(Exit::Inconsistent);
        }
        let voters = members.members.iter().filter(|member| member.voter);
        let is_compared = |id| self.digests.iter().any(|digest| digest.id == id);
        let compared = voters.clone().filter(|voter| is_compared(voter.id)).count();
        let voters = voters.count();
        if compared * 2 > voters {
            Ok(Exit::Done)
        } else {
            Err(Failure::failed(format!(
                "the comparison covers {compared} of {voters} voters, which is no majority"
            )))
        }
    }

    /// Formats the comparison for the terminal.
    pub(super) fn text(&self) -> String {
        let mut text = format!("Digests after entry {}:\n", self.index);
        for MemberDigest { id, digest } in &self.digests {
            let _ = writeln!(text, "  replica {id}: {digest}");
        }
        text.push_str(match (self.equal, self.digests.len()) {
            (_, 1) => "There is no other replica to compare it with.\n",
            (true, _) => "They are equal.\n",
            (false, _) => "⚠ They differ: the replicas do not have the same state.\n",
        });
        for LeftOut { id, reason } in &self.left_out {
            let _ = writeln!(text, "Replica {id} is left out: {reason}.");
        }
        text
    }
}

/// The members' digests after an entry, in the order of their ids.
async fn digests_at(
    remote: &Remote,
    members: &[MemberProgress<'_>],
    index: u64,
) -> Result<Vec<MemberDigest>, RequestError> {
    let mut digests = Vec::new();
    for &MemberProgress { id, url, .. } in members {
        let digest = remote.digest_of(url, index).await?.digest;
        digests.push(MemberDigest { id, digest });
    }
    digests.sort_by_key(|digest| digest.id);
    Ok(digests)
}
