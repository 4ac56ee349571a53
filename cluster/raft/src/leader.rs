//! A leader: replicates its log, commits entries, and checks that it still leads.

mod changes;
pub(super) mod lost_entries;
mod upkeep;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;

use super::announce::Announced;
use super::common::Common;
use super::contradiction::Contradiction;
use super::explore::Fingerprint;
use super::io::{ProposeRefusal, ReadMode};
use super::message::{AppendResult, Body};
use super::progress::Progress;
use super::reads::{LeaderReads, ReadOrigin, Rounds};
use super::spare::TokenBucket;
use super::types::{Entry, LogIndex, NodeId, Payload, Term};
use crate::time::Time;

/// ⚠ A lease is shorter than the followers' promise by this fraction. It ends before the promise
/// does even if the replicas' clocks differ in speed by 10 %, far more than working clocks do.
const LEASE_DRIFT_DIVISOR: u32 = 10;

/// The target's progress extends a transfer up to this length. Writes are refused meanwhile.
const LONGEST_TRANSFER: Duration = Duration::from_secs(3);

/// A transfer of leadership in progress (thesis §3.10).
#[derive(Clone, Debug)]
pub(super) struct Transfer {
    pub(super) to: NodeId,
    started_at: Time,
    /// When the leader gives the transfer up, unless the target stores more entries.
    until: Time,
    /// Whether TimeoutNow was sent.
    asked: bool,
}

/// The state of the current term's leader.
#[derive(Clone, Debug)]
pub(super) struct Leader {
    pub(super) peers: BTreeMap<NodeId, Progress>,
    /// The index of the no-op that began the term. Once the no-op is committed, so are all entries before it.
    first_index: LogIndex,
    /// Entries up to this index are closed: committed, and durable on the leader's own disk.
    closed: LogIndex,
    /// Encoded bytes of the open entries, which are those after `closed`. ⚠ An entry that is
    /// committed but not durable here counts too: the leader keeps it in memory while its own disk
    /// hangs.
    open_bytes: usize,
    /// The commit index, and the last time at which it rose or covered the whole log.
    pub(super) committed: (LogIndex, Time),
    rounds: Rounds,
    reads: LeaderReads,
    /// CheckQuorum's timeout starts no earlier than this, because the first responses may take as long as the votes did.
    answers_due: Time,
    heartbeat_at: Time,
    heartbeat_due: bool,
    pub(super) transfer: Option<Transfer>,
    /// ⚠ Whether TimeoutNow was sent in this term. Its receiver can win an election despite the
    /// followers' promises, so the leader has no lease for the rest of the term.
    lease_given_up: bool,
}

impl Leader {
    /// Starts a leadership with a no-op entry, which commits the entries of earlier terms (§5.4.2, §8). `votes_took` is
    /// how long the election took.
    pub(super) fn elected(common: &mut Common, now: Time, votes_took: Duration) -> Self {
        let next_index = common.log.last() + 1;
        let first_kept = common.log.base() + 1;
        let peers = common
            .members
            .all()
            .into_keys()
            .filter(|id| *id != common.id())
            .map(|id| {
                let mut peer = Progress::new(next_index, first_kept, now);
                peer.history.acknowledged = common.acknowledged.get(&id).copied().unwrap_or(0);
                (id, peer)
            })
            .collect();
        let first_index = common.append(Payload::Noop);
        Leader {
            peers,
            first_index,
            closed: first_index,
            open_bytes: 0,
            committed: (common.commit, now),
            rounds: Rounds::default(),
            reads: LeaderReads::default(),
            answers_due: now + votes_took.min(common.options.longest_backoff),
            heartbeat_at: now + common.config.heartbeat_interval,
            heartbeat_due: true,
            transfer: None,
            lease_given_up: false,
        }
    }

    /// Whether an entry of this term is committed. Only then does the commit index cover everything
    /// that earlier leaders committed.
    pub(super) fn serves(&self, common: &Common) -> bool {
        common.commit >= self.first_index
    }

    pub(super) fn propose(
        &mut self,
        common: &mut Common,
        command: Bytes,
    ) -> Result<(Term, LogIndex), ProposeRefusal> {
        if self.transfer.is_some() {
            return Err(ProposeRefusal::Transferring);
        }
        let bytes = Entry::OVERHEAD_BYTES + command.len();
        // Accept a single entry of any length.
        if self.open_bytes > 0 && self.open_bytes + bytes > common.config.max_open_bytes {
            return Err(ProposeRefusal::Overloaded);
        }
        self.open_bytes += bytes;
        for peer in self.peers.values_mut() {
            peer.token_bucket.proposed(bytes);
        }
        let index = common.append(Payload::Command(command));
        Ok((common.term(), index))
    }

    pub(super) fn read(
        &mut self,
        common: &mut Common,
        now: Time,
        origin: ReadOrigin,
        mode: ReadMode,
    ) {
        if mode == ReadMode::Lease && self.serves(common) && self.has_lease(common, now) {
            return origin.answer(common, common.commit);
        }
        self.reads.push(common, origin);
    }

    /// Whether no other leader can have been elected by `now`. A follower that receives a round of heartbeats grants no
    /// vote for the promised time. The lease starts when the round was sent, so before a majority received it.
    fn has_lease(&self, common: &Common, now: Time) -> bool {
        let promise = common.promise_for_lease();
        let lease = promise - promise / LEASE_DRIFT_DIVISOR;
        let heard = self.reached_by_majority(common, Some(now), |peer| peer.round_sent_at);
        !self.lease_given_up && heard.is_some_and(|sent_at| now < sent_at + lease)
    }

    /// The greatest value that a majority of the voters has reached.
    fn reached_by_majority<T: Copy + Ord>(
        &self,
        common: &Common,
        own: T,
        value: impl Fn(&Progress) -> T,
    ) -> T {
        let members = &common.members;
        members.reached(|voter| self.peers.get(&voter).map_or(own, &value))
    }

    /// Handles a follower's response to an AppendEntries (Figure 2, Rules for Servers, Leaders).
    pub(super) fn append_reply(
        &mut self,
        common: &mut Common,
        now: Time,
        from: NodeId,
        round: u64,
        result: AppendResult,
    ) -> Result<(), Contradiction> {
        let Some(peer) = self.peers.get_mut(&from) else {
            return Ok(());
        };
        let newest = self.rounds.newest();
        if round > newest {
            return Err(Contradiction::UnknownRound(round));
        }
        let answer = (round, result);
        lost_entries::check(common, from, peer, answer, newest, self.first_index)?;
        peer.heard_at = now;
        if round > peer.round {
            peer.round = round;
            peer.round_sent_at = self.rounds.sent_at(round).or(peer.round_sent_at);
        }
        let matched_before = peer.match_index;
        match result {
            // If successful: update the follower's next index and match index.
            AppendResult::Matched { durable } => peer.matched(common, now, durable),
            // If the logs are inconsistent: lower the next index. `flush` then retries.
            AppendResult::Conflict {
                prev_index,
                hint_index,
                hint_term,
            } => peer.refused(&common.log, prev_index, hint_index, hint_term),
        }
        if let Some(transfer) = &mut self.transfer
            && transfer.to == from
            && peer.match_index > matched_before
        {
            let latest = transfer.started_at + LONGEST_TRANSFER;
            let extended = latest.min(now + common.follower_timeout());
            transfer.until = transfer.until.max(extended);
        }
        self.confirm_reads(common);
        // Commit what a majority has now.
        self.advance(common, now);
        self.continue_transfer(common);
        Ok(())
    }

    fn confirm_reads(&mut self, common: &mut Common) {
        let round = self.reached_by_majority(common, self.rounds.newest(), |peer| peer.round);
        self.reads.confirmed(common, round);
    }

    /// Advances the commit index and releases open bytes after more entries became durable, here or on a follower.
    pub(super) fn advance(&mut self, common: &mut Common, now: Time) {
        self.advance_commit(common);
        self.release_open_bytes(common);
        self.end_change(common, now);
    }

    /// Commits the entries that are durable on a majority. The leader counts itself only for entries
    /// that are durable on its own disk. ⚠ Only an entry of this term can be committed by counting;
    /// the entries before it are committed with it (§5.4.2).
    fn advance_commit(&mut self, common: &mut Common) {
        let own = common.log.durable();
        let index = self.reached_by_majority(common, own, |peer| peer.match_index);
        if index > common.commit && index >= self.first_index {
            common.commit_to(index);
        }
    }

    /// Subtracts from `open_bytes` the entries that are now both committed and durable here.
    fn release_open_bytes(&mut self, common: &Common) {
        let closed = common.commit.min(common.log.durable());
        if closed <= self.closed {
            return;
        }
        let bytes: usize = common
            .log
            .from(self.closed + 1)
            .take_while(|entry| entry.index <= closed)
            .map(Entry::encoded_len)
            .sum();
        self.open_bytes -= bytes;
        self.closed = closed;
    }

    pub(super) fn unreachable(&mut self, peer: NodeId) {
        if let Some(peer) = self.peers.get_mut(&peer) {
            peer.unreachable();
        }
    }

    /// Starts a transfer of leadership to `to`. The leader refuses proposals during the transfer.
    pub(super) fn transfer(&mut self, common: &mut Common, now: Time, to: NodeId) -> bool {
        let voters = &common.members.configuration.voters;
        let to_voter = self.peers.contains_key(&to) && voters.contains_key(&to);
        if self.transfer.is_some() || !to_voter {
            return false;
        }
        self.transfer = Some(Transfer {
            to,
            started_at: now,
            until: now + common.follower_timeout(),
            asked: false,
        });
        self.continue_transfer(common);
        true
    }

    fn continue_transfer(&mut self, common: &mut Common) {
        let Some(transfer) = &mut self.transfer else {
            return;
        };
        let Some(peer) = self.peers.get(&transfer.to) else {
            // The target of the transfer has been removed from the cluster in the meantime.
            self.transfer = None;
            return;
        };
        let ready = peer.match_index == common.log.last();
        if ready && !transfer.asked {
            transfer.asked = true;
            self.lease_given_up = true;
            common.send(transfer.to, Body::TimeoutNow);
        }
    }

    /// Sends entries that were read from the log for a follower far behind. Without entries, the
    /// read failed.
    pub(super) fn fetched(&mut self, common: &mut Common, now: Time, id: NodeId, read: Vec<Entry>) {
        let Some(peer) = self.peers.get_mut(&id) else {
            return;
        };
        let Some(first) = read.first() else {
            peer.fetch_failed = true;
            return;
        };
        // The read may date from an earlier leadership, or from before a probe.
        let wanted = !peer.is_probing() && peer.next_index == first.index;
        let ours = read.iter().zip(first.index..).all(|(entry, index)| {
            entry.index == index && common.log.term(index) == Some(entry.term)
        });
        if wanted && ours && peer.may_send(common) {
            send_entries(common, now, id, peer, self.rounds.newest(), read);
        }
    }

    /// Whether the leader has heard from no majority for one election timeout (CheckQuorum, thesis
    /// §6.2).
    pub(super) fn lost_quorum(&self, common: &Common, now: Time) -> bool {
        let heard_at = self.reached_by_majority(common, now, |peer| peer.heard_at);
        now >= heard_at.max(self.answers_due) + common.follower_timeout()
    }

    pub(super) fn handle_timeout(&mut self, common: &Common, now: Time) {
        self.transfer.take_if(|transfer| now >= transfer.until);
        if now >= self.heartbeat_at {
            self.heartbeat_at = now + common.config.heartbeat_interval;
            self.heartbeat_due = true;
        }
    }

    pub(super) fn poll_timeout(&self) -> Time {
        let heartbeat = (!self.peers.is_empty()).then_some(self.heartbeat_at);
        let transfer = self.transfer.as_ref().map(|transfer| transfer.until);
        let sends = self.peers.values().filter_map(Progress::next_send);
        let own = [heartbeat, transfer, self.reads.round_at];
        let next = own.into_iter().flatten().chain(sends).min();
        next.unwrap_or(Time::from_nanos(u64::MAX))
    }

    /// Sends each follower the entries that it lacks, in as few messages as possible. Adds a
    /// heartbeat if one is due, if reads wait for a round, or to announce a commit.
    pub(super) fn flush(&mut self, common: &mut Common, now: Time) {
        let serves = self.serves(common);
        let beat = self.heartbeat_due || (serves && self.reads.want_round(common, now));
        if beat {
            self.heartbeat_due = false;
            self.heartbeat_at = now + common.config.heartbeat_interval;
            let round = self.rounds.begin(now, common.config.election_timeout);
            // ⚠ Until the leader serves, its commit index may miss entries of earlier leaders.
            if serves {
                self.reads.join(now, round, common.commit);
            }
        }
        let round = self.rounds.newest();
        if common.commit > self.committed.0 || common.commit == common.log.last() {
            self.committed = (common.commit, now);
        }
        let spare = self.spare_followers(common, now);
        for (id, peer) in &mut self.peers {
            if beat {
                peer.fetch_failed = false;
            }
            let is_spare = spare.contains(id);
            peer.update_is_returning(common, now);
            if is_spare && peer.is_returning {
                peer.token_bucket.refill(common, now);
            } else {
                peer.token_bucket = TokenBucket::unlimited(now);
            }
            // A round of heartbeats ends the delay, so that this follower's reads need not wait for the entries.
            let delay = if is_spare && !beat && !peer.has_full_message(common) {
                common.options.spare.delay
            } else {
                Duration::ZERO
            };
            let delay = delay.max(peer.batching_delay(common, now));
            if !peer.holds_for_batch(common.log.last(), now, delay) {
                let first = peer.next_index;
                send_missing(common, now, *id, peer, round);
                peer.start_store_timer(first, common.log.last(), now);
            }
            if peer.is_announcement_due(common, now) || beat {
                append_entries(common, *id, peer, round, Vec::new());
            }
        }
        if beat {
            // A single voter is its own majority.
            self.confirm_reads(common);
        }
    }

    /// Refuses the pending reads, because this replica no longer leads.
    pub(super) fn abort_reads(self, common: &mut Common) {
        // Remember what each peer has acknowledged, but only up to the commit index: a later leader may supersede the rest.
        let peers = self.peers.iter();
        let acknowledged =
            peers.map(|(id, peer)| (*id, peer.history.acknowledged.min(common.commit)));
        common.acknowledged = acknowledged.collect();
        self.reads.abort_reads(common);
    }

    pub(super) fn fingerprint(&self, out: &mut Fingerprint) {
        let Leader {
            peers,
            first_index,
            closed,
            open_bytes,
            // This field affects only timing, which the fingerprint leaves out.
            committed: _,
            rounds,
            reads,
            answers_due: _,
            heartbeat_at: _,
            heartbeat_due,
            transfer,
            // This field affects only leases, which the fingerprint leaves out.
            lease_given_up: _,
        } = self;
        let peers = peers.iter().map(|(id, peer)| (*id, peer));
        out.by_member(peers, |out, peer| peer.fingerprint(out));
        out.number(*first_index);
        out.number(*closed);
        out.number(*open_bytes as u64);
        out.flag(*heartbeat_due);
        out.id_or_none(transfer.as_ref().map(|transfer| transfer.to));
        out.flag(transfer.as_ref().is_some_and(|transfer| transfer.asked));
        if out.reads {
            out.number(rounds.newest());
            reads.fingerprint(out);
        }
    }
}

/// Sends a follower the next entries, as far as its window and its token bucket permit.
fn send_missing(common: &mut Common, now: Time, id: NodeId, peer: &mut Progress, round: u64) {
    while peer.next_index <= common.log.last()
        && peer.may_send(common)
        && let Some(max_bytes) = peer.next_message_bytes(common)
    {
        let in_memory = peer.next_index >= common.log.tail_first();
        let entries = if in_memory {
            common.log.slice(peer.next_index, max_bytes)
        } else if peer.is_probing() {
            // A probe needs no entries to find where the logs agree.
            Vec::new()
        } else {
            if !peer.fetch_failed {
                common.fetch(id, peer.next_index, max_bytes);
            }
            return;
        };
        send_entries(common, now, id, peer, round, entries);
    }
}

/// Sends a follower its next entries.
fn send_entries(
    common: &mut Common,
    now: Time,
    id: NodeId,
    peer: &mut Progress,
    round: u64,
    entries: Vec<Entry>,
) {
    let bytes = entries.iter().map(Entry::encoded_len).sum();
    let last = peer.next_index - 1 + entries.len() as LogIndex;
    append_entries(common, id, peer, round, entries);
    peer.sent(now, last, bytes);
}

/// Sends an AppendEntries that begins at the follower's next index. Without entries it is a
/// heartbeat.
fn append_entries(
    common: &mut Common,
    id: NodeId,
    peer: &mut Progress,
    round: u64,
    entries: Vec<Entry>,
) {
    let prev_index = peer.next_index - 1;
    let last = prev_index + entries.len() as LogIndex;
    peer.offered = peer.offered.max(last);
    peer.announced = Announced::by_message(common, last);
    let message = Body::AppendEntries {
        prev_index,
        prev_term: common
            .log
            .term(prev_index)
            .expect("the entry before a next index is in the log, or is the base"),
        entries,
        commit: common.commit,
        round,
    };
    common.send(id, message);
}
