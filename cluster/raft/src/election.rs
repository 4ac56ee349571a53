//! Elections: pre-candidates ask whether they would win, candidates request votes.

use std::collections::BTreeMap;
use std::mem;

use super::common::Common;
use super::explore::Fingerprint;
use super::leader::Leader;
use super::message::{Body, Message};
use super::types::{LogIndex, NodeId, Term};
use super::{Raft, RoleState};
use crate::time::Time;

/// The votes received so far.
#[derive(Clone, Debug, Default)]
struct Ballot {
    votes: BTreeMap<NodeId, bool>,
}

/// The result of an election so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The remaining votes decide.
    Open,
    /// A majority granted its vote.
    Won,
    /// So many voters refused that no majority is possible.
    Lost,
}

impl Ballot {
    /// Counts a vote. A granted vote stays granted. A refusal can be followed by a vote: it may
    /// have been the response to an earlier request.
    fn count(&mut self, common: &Common, voter: NodeId, granted: bool) -> Outcome {
        if common.members.is_voter(voter) {
            *self.votes.entry(voter).or_default() |= granted;
        }
        let vote = |voter: NodeId| self.votes.get(&voter).copied();
        if common.members.agree(|voter| vote(voter) == Some(true)) {
            Outcome::Won
        } else if common.members.agree(|voter| vote(voter) != Some(false)) {
            Outcome::Open
        } else {
            Outcome::Lost
        }
    }

    fn fingerprint(&self, out: &mut Fingerprint) {
        let votes = self.votes.iter().map(|(id, granted)| (*id, *granted));
        out.by_member(votes, Fingerprint::flag);
    }
}

/// A replica that asks whether a majority would vote for it (PreVote, thesis §9.6). A replica that
/// could not win thus never disturbs the leader with a new term. Pre-votes are not stored.
#[derive(Clone, Debug)]
pub(super) struct PreCandidate {
    ballot: Ballot,
}

impl PreCandidate {
    /// Asks the other voters whether they would vote for this replica in the next term.
    pub(super) fn ask(common: &mut Common) -> (Self, Outcome) {
        let mut ballot = Ballot::default();
        let outcome = ballot.count(common, common.id(), true);
        let message = Message {
            term: common.term() + 1,
            body: Body::RequestVote {
                pre_vote: true,
                transfer: false,
                last_index: common.log.last(),
                last_term: common.log.last_term(),
            },
        };
        for voter in common.other_voters() {
            common.outbox.send_at_once(voter, message.clone());
        }
        (PreCandidate { ballot }, outcome)
    }

    pub(super) fn count(&mut self, common: &Common, voter: NodeId, granted: bool) -> Outcome {
        self.ballot.count(common, voter, granted)
    }

    pub(super) fn fingerprint(&self, out: &mut Fingerprint) {
        self.ballot.fingerprint(out);
    }
}

/// A replica that requests votes in a new term (§5.2).
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    ballot: Ballot,
    /// When the candidate entered its term.
    since: Time,
}

impl Candidate {
    /// Enters the next term, votes for itself and requests the other voters' votes. ⚠ The requests
    /// leave once the new term and vote are durable. `transfer` tells the voters that the leader
    /// asked for this election.
    pub(super) fn campaign(common: &mut Common, now: Time, transfer: bool) -> (Self, Outcome) {
        common.enter_term(common.term() + 1);
        common.vote_for(common.id());
        let mut ballot = Ballot::default();
        let outcome = ballot.count(common, common.id(), true);
        for voter in common.other_voters() {
            let request = Body::RequestVote {
                pre_vote: false,
                transfer,
                last_index: common.log.last(),
                last_term: common.log.last_term(),
            };
            common.send(voter, request);
        }
        (Candidate { ballot, since: now }, outcome)
    }

    pub(super) fn count(&mut self, common: &Common, voter: NodeId, granted: bool) -> Outcome {
        self.ballot.count(common, voter, granted)
    }

    pub(super) fn fingerprint(&self, out: &mut Fingerprint) {
        self.ballot.fingerprint(out);
    }
}

/// A request for a vote or a pre-vote.
#[derive(Debug)]
pub(super) struct VoteRequest {
    pub(super) term: Term,
    pub(super) pre_vote: bool,
    pub(super) transfer: bool,
    /// Term and index of the candidate's last entry.
    pub(super) last: (Term, LogIndex),
}

/// The steps from a follower to the leader.
impl Raft {
    /// Election timeout: starts a pre-vote.
    pub(super) fn ask_for_pre_votes(&mut self, now: Time) {
        debug_assert!(
            now >= self.common.promised_until || self.common.alone(),
            "a replica that may not vote yet does not campaign"
        );
        self.common.reset_election_timer(now);
        if let (0, Some(interval)) = (self.common.term(), self.common.options.first_election) {
            self.common.election_at = now + interval;
        }
        let (candidate, outcome) = PreCandidate::ask(&mut self.common);
        let role = RoleState::PreCandidate(candidate);
        if let RoleState::Follower(follower) = mem::replace(&mut self.role, role) {
            follower.abort_reads(&mut self.common);
        }
        self.handle_pre_vote_outcome(now, outcome);
    }

    pub(super) fn handle_pre_vote_outcome(&mut self, now: Time, outcome: Outcome) {
        match outcome {
            Outcome::Open => {}
            Outcome::Won => self.campaign(now, false),
            Outcome::Lost => self.become_follower(now, self.common.term(), None),
        }
    }

    /// Becomes a candidate in the next term. `transfer` means that the leader asked for it.
    pub(super) fn campaign(&mut self, now: Time, transfer: bool) {
        self.common.reset_election_timer(now);
        self.common.election_at = self.common.election_at + self.common.backoff.wait;
        let (candidate, outcome) = Candidate::campaign(&mut self.common, now, transfer);
        let role = RoleState::Candidate(candidate);
        if let RoleState::Follower(follower) = mem::replace(&mut self.role, role) {
            follower.abort_reads(&mut self.common);
        }
        self.handle_vote_outcome(now, outcome);
    }

    pub(super) fn handle_vote_outcome(&mut self, now: Time, outcome: Outcome) {
        match outcome {
            Outcome::Open => {}
            Outcome::Won => {
                let RoleState::Candidate(candidate) = &self.role else {
                    unreachable!("only a candidate counts votes");
                };
                let leader = Leader::elected(&mut self.common, now, now.since(candidate.since));
                self.role = RoleState::Leader(Box::new(leader));
            }
            Outcome::Lost => self.become_follower(now, self.common.term(), None),
        }
    }

    /// Handles a request for a vote or a pre-vote.
    pub(super) fn vote_requested(&mut self, now: Time, from: NodeId, request: &VoteRequest) {
        // ⚠ The leader's lease relies on this promise, so only a transfer that the leader started
        // overrides it. A leader ignores candidates too: it steps down when CheckQuorum fails.
        let promised =
            now < self.common.promised_until || matches!(self.role, RoleState::Leader(_));
        if promised && !request.transfer {
            return;
        }
        if self.common.may_lack_forgotten(request.last) {
            // ⚠ A replica restored from an older copy grants no vote that it would refuse after its refill. A log that
            // reaches the end of the refill has an entry of the refilling leader's term or a later one. So such a candidate
            // campaigns in a still later term, and this replica never votes again in a term whose vote it may have lost.
            return;
        }
        if request.pre_vote && self.common.outbox.has_unsynced_hard_state() {
            // The last term and vote are not durable yet, so the real vote could not be sent either.
            // ⚠ A candidate that wins the pre-vote and then gets no votes starts one term after
            // another.
            return;
        }
        if !request.pre_vote && request.term > self.common.term() {
            self.become_follower(now, request.term, None);
        }
        let free = match self.common.vote() {
            _ if request.pre_vote && request.term > self.common.term() => true,
            Some(vote) => vote == from,
            None => self.leader().is_none(),
        };
        let own_last = (self.common.log.last_term(), self.common.log.last());
        let complete = request.last >= own_last;
        // ⚠ A replica votes even if its own log does not make it a voter yet. The candidate's log may already list it as
        // a voter, and the candidate may need its vote.
        let granted = free && complete;
        let pre_vote = request.pre_vote;
        let body = Body::Vote { pre_vote, granted };
        if pre_vote && granted {
            // A pre-vote promises nothing, so it need not wait for the disk.
            let term = request.term;
            let message = Message { term, body };
            return self.common.outbox.send_at_once(from, message);
        }
        if granted {
            self.common.vote_for(from);
            self.common.reset_election_timer(now);
        }
        self.common.send(from, body);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use super::*;
    use crate::{Config, Configuration, Options, Restored};

    #[test]
    fn only_the_pre_votes_of_the_first_election_are_hastened() {
        let (timeout, interval) = (Duration::from_millis(600), Duration::from_millis(5));
        let config = Config {
            id: 1,
            election_timeout: timeout,
            heartbeat_interval: Duration::from_millis(100),
            max_append_bytes: 1 << 10,
            max_inflight_appends: 1,
            max_open_bytes: 1 << 10,
            tail_bytes: 1 << 10,
            max_pending_reads: 1,
        };
        let restored = Restored {
            configuration: Configuration {
                voters: (1..=3).map(|id| (id, id.to_string())).collect(),
                learners: BTreeMap::new(),
            },
            ..Restored::default()
        };
        let options = Options::default().hasten_first_election(interval);
        let mut core = Raft::with_options(config, options, restored, 1, Time::ZERO);
        let mut now = Time::ZERO;
        for _ in 0..3 {
            assert_eq!(core.poll_timeout(), now);
            core.handle_timeout(now);
            assert_eq!(core.take_effects(now).messages.len(), 2);
            now = now + interval;
        }
        let body = Body::Vote {
            pre_vote: true,
            granted: true,
        };
        core.step(now, 2, Message { term: 1, body });
        assert_eq!(core.status().term, 1);
        assert!(core.poll_timeout() >= now + timeout);
    }
}
