//! Changes of members that an operator asks for.

use tokio::sync::oneshot;

use super::Consensus;
use crate::http::{ChangeRefused, MAX_MEMBERS, MemberChange};
use crate::raft::{ChangeRefusal, Configuration, NodeId, Role, Status, Term};
use crate::time::Time;

/// How many entries a learner may lack when it becomes a voter. It then needs a fraction of a second for them.
const CAUGHT_UP: u64 = 1_000;

/// Sends the answer to a change of members.
pub(crate) type ChangeReply = oneshot::Sender<Result<(), ChangeRefused>>;

/// A change that is in progress.
#[derive(Debug)]
pub(super) enum OpenChange {
    /// It is complete when the leader of this term has committed the new members.
    Members { term: Term, reply: ChangeReply },
    /// It is complete when the replica with this id leads.
    Leader { id: NodeId, reply: ChangeReply },
}

/// What a request has begun.
enum Begun {
    Change,
    /// The cluster already has the requested state.
    Nothing,
}

impl Consensus {
    /// Begins a change.
    pub(super) fn change(&mut self, now: Time, change: &MemberChange, reply: ChangeReply) {
        let status = self.core.status();
        let begun = match *change {
            // ⚠ A follower may not know the present members.
            _ if status.role != Role::Leader => Err(ChangeRefused::NotLeader),
            MemberChange::Lead { id } => self.let_lead(now, id),
            _ => self.change_members(now, change, &status),
        };
        let term = status.term;
        match begun {
            Ok(Begun::Change) => self.changes.push(match *change {
                MemberChange::Lead { id } => OpenChange::Leader { id, reply },
                _ => OpenChange::Members { term, reply },
            }),
            Ok(Begun::Nothing) => drop(reply.send(Ok(()))),
            Err(refused) => drop(reply.send(Err(refused))),
        }
    }

    fn change_members(
        &mut self,
        now: Time,
        change: &MemberChange,
        status: &Status,
    ) -> Result<Begun, ChangeRefused> {
        // ⚠ Compare a request only with committed members. Otherwise the retry of an open change would find nothing to do,
        // and succeed although the change may still be undone.
        if !status.serving {
            return Err(ChangeRefused::NotYet);
        }
        if !self.members_are_settled(status) {
            return Err(ChangeRefused::InProgress);
        }
        let Some(next) = self.next_members(change)? else {
            return Ok(Begun::Nothing);
        };
        self.core.change_members(now, next)?;
        Ok(Begun::Change)
    }

    /// Whether the last change of members is complete and committed.
    fn members_are_settled(&self, status: &Status) -> bool {
        let (at, members) = self.core.members();
        at <= status.commit_index && !members.is_joint()
    }

    /// Transfers the leadership.
    fn let_lead(&mut self, now: Time, id: NodeId) -> Result<Begun, ChangeRefused> {
        let (_, members) = self.core.members();
        if self.context.id == id {
            Ok(Begun::Nothing)
        } else if !members.configuration.voters.contains_key(&id) {
            Err(ChangeRefused::NoSuchVoter(id))
        } else if self.core.transfer_leadership(now, id) {
            Ok(Begun::Change)
        } else {
            Err(ChangeRefused::InProgress)
        }
    }

    /// The members after a change; none if they stay the same.
    fn next_members(&self, change: &MemberChange) -> Result<Option<Configuration>, ChangeRefused> {
        let (_, members) = self.core.members();
        let mut next = members.configuration.clone();
        match change {
            MemberChange::Put {
                id,
                peer,
                voter,
                replaces,
            } => {
                let is_voter = next.voters.contains_key(id);
                let taken = members.all().into_iter();
                for (other, address) in taken.filter(|(other, _)| other != id) {
                    if address == peer {
                        return Err(ChangeRefused::AddressTaken(other));
                    }
                }
                if *voter && !is_voter {
                    self.check_caught_up(*id)?;
                }
                if let Some(replaced) = replaces {
                    remove(&mut next, *replaced)?;
                }
                next.voters.remove(id);
                next.learners.remove(id);
                let into = if *voter {
                    &mut next.voters
                } else {
                    &mut next.learners
                };
                into.insert(*id, peer.clone());
                if next.members().count() > MAX_MEMBERS {
                    return Err(ChangeRefused::TooMany);
                }
            }
            MemberChange::Remove { id } => {
                remove(&mut next, *id)?;
            }
            MemberChange::Lead { .. } => {}
        }
        Ok((next != members.configuration).then_some(next))
    }

    /// Checks that a learner has almost the whole log. Otherwise a majority could depend on it, and have to wait.
    fn check_caught_up(&self, id: NodeId) -> Result<(), ChangeRefused> {
        let status = self.core.status();
        let peer = status.peers.iter().find(|peer| peer.id == id);
        let peer = peer.ok_or(ChangeRefused::NoLearner(id))?;
        let lacks = status.last_index - peer.match_index;
        if peer.match_index == 0 || lacks > CAUGHT_UP {
            return Err(ChangeRefused::Behind { id, entries: lacks });
        }
        Ok(())
    }

    /// Answers the changes that are complete, and follows new members.
    pub(super) fn follow_changes(&mut self, status: &Status) {
        let (at, members) = self.core.members();
        let is_committed = at <= status.commit_index;
        let follows = (at, is_committed, status.leader);
        if self.followed != follows {
            self.followed = follows;
            let members = members.clone();
            self.channels
                .peers
                .follow(members, is_committed, status.leader);
        }
        if self.changes.is_empty() {
            return;
        }
        let settled = self.members_are_settled(status);
        for change in std::mem::take(&mut self.changes) {
            match change {
                OpenChange::Members { term, reply } => {
                    // ⚠ A later leader may have committed another change in its place.
                    let same_term = status.term == term;
                    if same_term && settled {
                        let _ = reply.send(Ok(()));
                    } else if same_term && status.role == Role::Leader {
                        self.changes.push(OpenChange::Members { term, reply });
                    } else {
                        let _ = reply.send(Err(ChangeRefused::Unknown));
                    }
                }
                OpenChange::Leader { id, reply } => {
                    if status.leader == Some(id) {
                        let _ = reply.send(Ok(()));
                    } else if !reply.is_closed() {
                        self.changes.push(OpenChange::Leader { id, reply });
                    }
                }
            }
        }
    }
}

/// Removes a member from a configuration.
fn remove(from: &mut Configuration, id: NodeId) -> Result<(), ChangeRefused> {
    let removed = from
        .voters
        .remove(&id)
        .or_else(|| from.learners.remove(&id));
    removed.map(drop).ok_or(ChangeRefused::NoSuchMember(id))
}

impl From<ChangeRefusal> for ChangeRefused {
    fn from(refusal: ChangeRefusal) -> Self {
        match refusal {
            ChangeRefusal::NotLeader { .. } => ChangeRefused::NotLeader,
            ChangeRefusal::NotYet => ChangeRefused::NotYet,
            ChangeRefusal::InProgress => ChangeRefused::InProgress,
            ChangeRefusal::NoVoters => ChangeRefused::LastVoter,
        }
    }
}
