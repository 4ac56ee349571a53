//! How a leader changes the members (§6).

use super::{Leader, append_entries};
use crate::common::Common;
use crate::io::ChangeRefusal;
use crate::members::Members;
use crate::message::Body;
use crate::progress::Progress;
use crate::time::Time;
use crate::types::{Configuration, LogIndex, NodeId, Payload, Term};

impl Leader {
    /// Begins a change of members (§6).
    pub(crate) fn change_members(
        &mut self,
        common: &mut Common,
        now: Time,
        next: Configuration,
    ) -> Result<(Term, LogIndex), ChangeRefusal> {
        // ⚠ Until an entry of this term is committed, another replica may still commit an earlier leader's change.
        if !self.serves(common) || self.transfer.is_some() {
            return Err(ChangeRefusal::NotYet);
        }
        if common.members.is_joint() || common.changed_at() > common.commit {
            return Err(ChangeRefusal::InProgress);
        }
        if next.voters.is_empty() {
            return Err(ChangeRefusal::NoVoters);
        }
        let voters = &common.members.configuration.voters;
        let payload = if next.voters.keys().eq(voters.keys()) {
            // The voters stay the same, so no joint consensus is needed.
            Payload::Configuration(next)
        } else {
            Payload::Joint(Members {
                outgoing: voters.clone(),
                configuration: next,
            })
        };
        let index = self.append_members(common, now, payload);
        Ok((common.term(), index))
    }

    fn append_members(&mut self, common: &mut Common, now: Time, payload: Payload) -> LogIndex {
        let index = common.append(payload);
        let appended = common.log.from(index).next().expect("it was just appended");
        self.open_bytes += appended.encoded_len();
        let first_kept = common.log.base() + 1;
        for id in common.members.all().into_keys() {
            if id != common.id() {
                let new = || Progress::new(index, first_kept, now);
                self.peers.entry(id).or_insert_with(new);
            }
        }
        index
    }

    /// Continues a change of members once its entry is committed. After the joint entry, the leader appends the new members.
    /// After that entry, it tells removed members of the commit, so that they stop campaigning, and forgets them. ⚠ Neither
    /// step may come earlier: a later leader may remove an uncommitted entry, which must leave no lasting effect.
    pub(super) fn end_change(&mut self, common: &mut Common, now: Time) {
        if common.changed_at() > common.commit || !self.serves(common) {
            return;
        }
        if common.members.is_joint() {
            let next = common.members.configuration.clone();
            self.append_members(common, now, Payload::Configuration(next));
        } else {
            let peers = self.peers.keys().copied();
            let removed: Vec<NodeId> = peers.filter(|id| !common.members.contains(*id)).collect();
            for id in removed {
                let mut peer = self.peers.remove(&id).expect("it is one of them");
                // No majority needed this follower, so it may lack the change itself.
                let lacking = if peer.next_index >= common.log.tail_first() {
                    let max_bytes = common.config.max_append_bytes;
                    common.log.slice(peer.next_index, max_bytes)
                } else {
                    Vec::new()
                };
                append_entries(common, id, &mut peer, self.rounds.newest(), lacking);
            }
        }
    }

    /// Whether a committed change of members has removed this replica from the voters.
    pub(crate) fn has_left(&self, common: &Common) -> bool {
        !common.is_voter() && common.changed_at() <= common.commit
    }

    /// Asks the follower with the longest log to lead, so that nobody waits for an election timeout.
    pub(crate) fn ask_successor_to_campaign(&self, common: &mut Common) {
        let voters = common.members.configuration.voters.keys();
        let known = voters.filter_map(|id| Some((self.peers.get(id)?.match_index, *id)));
        if let Some((_, successor)) = known.max() {
            common.send(successor, Body::TimeoutNow);
        }
    }
}
