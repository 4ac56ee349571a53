//! Changes of members that an operator asks for.

use std::collections::BTreeSet;

use super::Consensus;
use crate::http::{ChangeRefused, MAX_MEMBERS, MemberChange};
use crate::node::mailboxes::ChangeReply;
use crate::node::peers::outbox::LinkState;
use crate::node::shared::health::STALLED_AFTER;
use crate::node::shared::state::Roster;
use crate::raft::{ChangeRefusal, Configuration, LogIndex, NodeId, Role, Status, Term};
use crate::time::Time;

/// How many entries a learner may still lack when it becomes a voter. Their size does not count, so on a slow link
/// it may need more than a second to store them.
const MAX_PROMOTION_LAG: u64 = 1_000;

/// A change that waits until the replicas which it needs have answered a round. ⚠ An answer from before the request is not
/// enough: the operator may just have stopped that replica.
#[derive(Debug)]
pub(super) struct AskedChange {
    change: MemberChange,
    term: Term,
    round: u64,
    /// The deadline for the answers. After it, the change is refused.
    until: Time,
    reply: ChangeReply,
}

/// A change that is in progress.
#[derive(Debug)]
pub(super) enum OpenChange {
    /// A change of members, which is complete when the leader of this term has committed the new members.
    Members { term: Term, reply: ChangeReply },
    /// A transfer of leadership, which is complete when the replica with this id leads. It first needs the log up to `last`.
    Leader {
        id: NodeId,
        last: (Term, LogIndex),
        reply: ChangeReply,
    },
}

/// Whether a request has started a change.
enum Begun {
    Change,
    /// The cluster already has the requested state.
    Nothing,
}

impl Consensus {
    /// Accepts a request for a change, and starts a round of heartbeats to see which replicas answer.
    pub(super) fn change(&mut self, now: Time, change: MemberChange, reply: ChangeReply) {
        // An earlier request of this wake-up may be able to begin without any answers, so try it first.
        self.begin_asked_change(now);
        if self.asked_change.is_some() {
            return drop(reply.send(Err(ChangeRefused::InProgress)));
        }
        // ⚠ Only the leader handles the request, because a follower may not know the present members.
        let Some(round) = self.core.ask_for_round() else {
            return drop(reply.send(Err(ChangeRefused::NotLeader)));
        };
        self.asked_change = Some(AskedChange {
            change,
            term: self.core.status().term,
            round,
            until: now + STALLED_AFTER,
            reply,
        });
    }

    /// Begins or refuses the change that waits, unless it may wait longer for answers.
    pub(super) fn begin_asked_change(&mut self, now: Time) {
        let asked = self.asked_change.take();
        let Some(asked) = asked.filter(|asked| !asked.reply.is_closed()) else {
            return;
        };
        let status = self.core.status();
        let reliable = self.reliable(now, asked.round);
        let begun = match asked.change {
            _ if status.role != Role::Leader => Err(ChangeRefused::NotLeader),
            _ if status.term != asked.term => Err(ChangeRefused::NotYet),
            MemberChange::Lead { id } => self.begin_leader_transfer(now, id, &reliable),
            _ => self.change_members(now, &asked.change, &status, reliable),
        };
        match begun {
            Err(ChangeRefused::NoMajority { .. } | ChangeRefused::CannotLead(_))
                if now < asked.until =>
            {
                self.asked_change = Some(asked);
            }
            Ok(Begun::Change) => {
                let (term, reply) = (asked.term, asked.reply);
                self.changes.push(match asked.change {
                    MemberChange::Lead { id } => OpenChange::Leader {
                        id,
                        last: (term, status.last_index),
                        reply,
                    },
                    _ => OpenChange::Members { term, reply },
                });
            }
            Ok(Begun::Nothing) => drop(asked.reply.send(Ok(()))),
            Err(refused) => drop(asked.reply.send(Err(refused))),
        }
    }

    fn change_members(
        &mut self,
        now: Time,
        change: &MemberChange,
        status: &Status,
        reliable: BTreeSet<NodeId>,
    ) -> Result<Begun, ChangeRefused> {
        // ⚠ Compare a request only with committed members. Otherwise the retry of an open change would find nothing to do,
        // and succeed although the change may still be undone.
        if !status.serving {
            return Err(ChangeRefused::NotYet);
        }
        if !self.members_are_settled(status) {
            return Err(ChangeRefused::InProgress);
        }
        let Some(next) = self.next_members(now, change)? else {
            return Ok(Begun::Nothing);
        };
        self.check_majority(&next, reliable)?;
        self.core.change_members(now, next)?;
        Ok(Begun::Change)
    }

    /// Checks that a majority of the next voters is `reliable`. ⚠ New members take effect as soon as they are in the log,
    /// so without this majority the cluster could not even undo the change.
    fn check_majority(
        &self,
        next: &Configuration,
        mut reliable: BTreeSet<NodeId>,
    ) -> Result<(), ChangeRefused> {
        let (_, members) = self.core.members();
        if next.voters == members.configuration.voters || next.voters.is_empty() {
            return Ok(());
        }
        // A replica that moves counts only if it is known to be at its new address.
        let before = members.all();
        reliable.retain(|id| match next.voters.get(id) {
            None => false,
            Some(address) if before.get(id) == Some(&address.as_str()) => true,
            Some(address) => {
                self.is_at(*id, address) || *id == self.context.id && next.voters.len() == 1
            }
        });
        if reliable.len() >= next.quorum() {
            return Ok(());
        }
        Err(ChangeRefused::NoMajority {
            silent: next.voter_ids().difference(&reliable).copied().collect(),
            voters: next.voters.len(),
        })
    }

    /// Whether a replica is known to listen at an address.
    fn is_at(&self, id: NodeId, address: &str) -> bool {
        if id == self.context.id {
            self.channels.peers.is_given(id, address)
        } else {
            matches!(self.channels.peers.link_state(id), LinkState::At(found) if found == address)
        }
    }

    /// Whether the last change of members is complete and committed.
    fn members_are_settled(&self, status: &Status) -> bool {
        let (at, members) = self.core.members();
        at <= status.commit_index && !members.is_joint()
    }

    /// Transfers the leadership.
    fn begin_leader_transfer(
        &mut self,
        now: Time,
        id: NodeId,
        reliable: &BTreeSet<NodeId>,
    ) -> Result<Begun, ChangeRefused> {
        let (_, members) = self.core.members();
        if self.context.id == id {
            Ok(Begun::Nothing)
        } else if !members.configuration.voters.contains_key(&id) {
            Err(ChangeRefused::NoSuchVoter(id))
        } else if !reliable.contains(&id) {
            Err(ChangeRefused::CannotLead(id))
        } else if self.core.transfer_leadership(now, id) {
            Ok(Begun::Change)
        } else {
            Err(ChangeRefused::InProgress)
        }
    }

    /// The members after a change; none if they stay the same.
    fn next_members(
        &self,
        now: Time,
        change: &MemberChange,
    ) -> Result<Option<Configuration>, ChangeRefused> {
        let (_, members) = self.core.members();
        let mut next = members.configuration.clone();
        match change {
            MemberChange::Put {
                id,
                peer,
                voter,
                replaces,
                is_new,
            } => {
                let is_voter = next.voters.contains_key(id);
                if let Some(replaced) = replaces {
                    remove(&mut next, *replaced)?;
                }
                if *is_new {
                    check_new(&next, *id, peer)?;
                }
                // A learner may take the address of a member that no longer answers there, in order to replace that member.
                let is_gone = |other| self.channels.peers.link_state(other).error().is_some();
                let taken = next.members().find(|(other, address)| {
                    other != id && address == peer && (*voter || !is_gone(*other))
                });
                // Allow a taken address if the replica already listens there: replicas may have swapped their addresses.
                if let Some((other, _)) = taken.filter(|_| !self.is_at(*id, peer)) {
                    return Err(ChangeRefused::AddressTaken(other));
                }
                if *voter && !is_voter {
                    self.check_caught_up(now, *id)?;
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
    fn check_caught_up(&self, now: Time, id: NodeId) -> Result<(), ChangeRefused> {
        let status = self.core.status();
        let peer = status.peers.iter().find(|peer| peer.id == id);
        let peer = peer.ok_or(ChangeRefused::NoLearner(id))?;
        let lacks = status.last_index - peer.match_index;
        if peer.match_index > 0 && lacks <= MAX_PROMOTION_LAG {
            return Ok(());
        }
        Err(match self.channels.peers.link_state(id) {
            LinkState::NoAnswer(reason) => ChangeRefused::Unreachable { id, reason },
            LinkState::Refused(reason) | LinkState::OtherCluster(reason) => {
                ChangeRefused::WrongPeer { id, reason }
            }
            LinkState::Unknown | LinkState::At(_) => match self.judge_followers(now)[&id].trouble()
            {
                Some(reason) => ChangeRefused::Stuck { id, reason },
                None => ChangeRefused::Behind { id, entries: lacks },
            },
        })
    }

    /// Updates the links when the members or the leader change, and answers the requests whose change is complete.
    pub(super) fn follow_changes(&mut self, status: &Status) {
        let (at, _) = self.core.members();
        let follows = (at, at <= status.commit_index, status.leader);
        if self.followed != follows {
            self.followed = follows;
            let roster = Roster::of(&self.core);
            self.channels.peers.follow(roster, status.leader);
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
                OpenChange::Leader { id, reply, .. } if status.leader == Some(id) => {
                    let _ = reply.send(Ok(()));
                }
                // ⚠ A target that has caught up was sent TimeoutNow. It may still take over, so that transfer has not failed.
                OpenChange::Leader { id, last, reply }
                    if !self.core.is_transferring() && lacks(status, id, last) =>
                {
                    let _ = reply.send(Err(ChangeRefused::TransferTimedOut(id)));
                }
                OpenChange::Leader { reply, .. } if reply.is_closed() => {}
                OpenChange::Leader { .. } => self.changes.push(change),
            }
        }
    }
}

/// Whether this replica still leads in `term`, and the follower `id` has not stored the entry at `index`.
fn lacks(status: &Status, id: NodeId, (term, index): (Term, LogIndex)) -> bool {
    let mut peers = status.peers.iter();
    status.term == term && peers.any(|peer| peer.id == id && peer.match_index < index)
}

/// Refuses an id that belongs to a voter, or to a learner at another address than `peer`.
fn check_new(members: &Configuration, id: NodeId, peer: &str) -> Result<(), ChangeRefused> {
    if members.voters.contains_key(&id) {
        return Err(ChangeRefused::AlreadyVoter(id));
    }
    match members.learners.get(&id) {
        Some(other) if other != peer => Err(ChangeRefused::OtherLearner {
            id,
            peer: other.clone(),
        }),
        _ => Ok(()),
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
