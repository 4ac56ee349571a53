//! How a leader judges its followers, with the thresholds by which each replica judges itself (`shared/health.rs`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Consensus;
use crate::http::PeerError;
use crate::log::StaleCopy;
use crate::node::peers::outbox::LinkState;
use crate::node::peers::wire::Frame;
use crate::node::shared::health::STALLED_AFTER;
use crate::raft::{LogIndex, NodeId, OlderCopy};
use crate::time::Time;

/// How long a follower's report of a hanging read stays valid. If all its reads are slow, it reports again in this time.
const READ_REPORT_LIFETIME: Duration = STALLED_AFTER.saturating_mul(2);

/// Why a follower stores nothing.
#[derive(Clone, Copy, Debug, thiserror::Error)]
enum Stall {
    /// A hanging disk can be the cause too, at the start of a term. The follower's own status then says so.
    #[error("it has not answered for {} s: it is paused, its link is too slow, or it cannot reach the leader's address for peers", .0.as_secs())]
    Silent(Duration),
    #[error("it has stored nothing for {} s: its disk may be full, or hang", .0.as_secs())]
    Stuck(Duration),
    #[error("it has stored nothing for {} s, and it gets its heartbeats late: its link is too slow", .0.as_secs())]
    SlowLink(Duration),
}

/// A leader's judgement of a follower.
#[derive(Clone, Copy, Debug)]
pub(super) struct Judgement {
    /// The last entry that the follower has stored.
    pub(super) match_index: LogIndex,
    /// The newest round of heartbeats that the follower has answered.
    round: u64,
    stall: Option<Stall>,
    is_full: bool,
    read_hangs: bool,
    older_copy: Option<OlderCopy>,
    /// Whether the follower's state differs from the leader's.
    differs: bool,
}

impl Judgement {
    /// Whether the follower can store further entries: it is neither stalled nor full.
    pub(super) fn can_store(&self) -> bool {
        self.stall.is_none() && !self.is_full
    }

    /// Whether the follower is not stalled, has lost no entries, and has not diverged from the leader.
    pub(super) fn is_sound(&self) -> bool {
        self.stall.is_none() && self.older_copy.is_none() && !self.differs
    }

    /// Whether the follower could serve as the leader. A full disk does not rule that out: a leader frees it by a drop.
    pub(super) fn can_lead(&self) -> bool {
        self.is_sound() && !self.read_hangs
    }

    /// Tells an operator why the follower does not catch up; none if no reason is known.
    pub(super) fn trouble(&self) -> Option<String> {
        match self.older_copy {
            Some(copy) => Some(format!(
                "its data directory is an older copy: it has lost entries up to {}, and is being refilled",
                copy.acknowledged
            )),
            None if self.read_hangs => Some("a read of its disk hangs".to_owned()),
            None => self.stall.map(|stall| stall.to_string()),
        }
    }
}

impl Consensus {
    /// Judges each follower; none unless this replica leads.
    pub(super) fn judge_followers(&self, now: Time) -> BTreeMap<NodeId, Judgement> {
        let followers = self.core.followers(now).into_iter();
        let judged = followers.map(|(id, seen)| {
            // The leader's heartbeats may be rarer than usual.
            let limit = STALLED_AFTER.max(2 * seen.election_timeout);
            let silent = (seen.silent_for >= limit).then_some(Stall::Silent(seen.silent_for));
            // A follower that answers at all answers new heartbeats at once, whatever its disk does.
            let cause = if seen.round_age >= limit {
                Stall::SlowLink
            } else {
                Stall::Stuck
            };
            let stuck = (seen.stuck_for >= limit).then_some(cause(seen.stuck_for));
            let judgement = Judgement {
                match_index: seen.match_index,
                round: seen.round,
                stall: silent.or(stuck),
                is_full: self.full_disks.contains(id),
                read_hangs: self.hanging_reads.contains_key(&id),
                older_copy: seen.older_copy,
                differs: self.divergence.differs(id),
            };
            (id, judgement)
        });
        judged.collect()
    }

    /// Reports to the leader while a disk read of this replica hangs, because its Raft answers do not show that. Drops the
    /// expired reports of other replicas.
    pub(super) fn report_hanging_reads(&mut self, now: Time) {
        let reports = &mut self.hanging_reads;
        reports.retain(|_, at| now.since(*at) < READ_REPORT_LIFETIME);
        if !self.context.shared.health.hanging_reads(now).is_empty()
            && let Some(leader) = self.core.status().leader
        {
            self.channels.peers.send(leader, Frame::ReadHangs);
        }
    }

    /// Notifies the followers that the core has just found to have lost entries. The frame is sent before their refill.
    pub(super) fn tell_older_copies(&mut self, now: Time) {
        for (peer, copy) in self.core.take_older_copies() {
            tracing::warn!(
                "replica {peer} has acknowledged entry {} and lacks it now: its data directory is an older copy. It is \
                 refilled, and cannot lead meanwhile",
                copy.acknowledged
            );
            self.tell_older_copy(peer, copy);
            // Run the housekeeping now, so that the status shows the older copy at once.
            self.next_housekeeping = now;
        }
    }

    fn tell_older_copy(&self, peer: NodeId, copy: OlderCopy) {
        let (term, index) = copy.refill_to;
        let frame = Frame::StaleCopy(StaleCopy { term, index });
        self.channels.peers.send(peer, frame);
    }

    /// Resends the `StaleCopy` frames, which may have been lost, and publishes what is wrong with each peer.
    pub(super) fn report_peer_problems(&self, now: Time) {
        let followers = self.judge_followers(now);
        for (peer, follower) in &followers {
            if let Some(copy) = follower.older_copy {
                self.tell_older_copy(*peer, copy);
            }
        }
        let (_, members) = self.core.members();
        let own = self.context.id;
        let outsider = self.only_outsider();
        let errors = members.all().into_iter().filter_map(|(id, logged)| {
            let error = match self.channels.peers.link_state(id) {
                LinkState::OtherCluster(reason) if outsider == Some(id) => format!(
                    "replica {own} cannot reach it at {reason}. A majority works without it. If its address is \
                     right, stop it and keep its data directory: any messages there are not merged. Start a new \
                     replica with --join, a new --id and another --data-dir, and run `telegraft admin replace \
                     {id} --with ID --peer ADDRESS --target URL`"
                ),
                LinkState::NoAnswer(reason)
                | LinkState::Refused(reason)
                | LinkState::OtherCluster(reason) => {
                    format!("replica {own} cannot reach it at {reason}")
                }
                LinkState::At(address) if address != logged => format!(
                    "it answers at {address}, but the log has it at {logged}: run `telegraft admin move {id} --peer {address} --target URL`"
                ),
                _ if self.divergence.differs(id) => format!("its state differs from that of replica {own}, which leads"),
                LinkState::At(_) | LinkState::Unknown => followers.get(&id)?.trouble()?,
            };
            Some(PeerError { id, error })
        });
        self.context.shared.set_peer_errors(errors.collect());
    }

    /// The voter with another cluster id, if this replica leads a working majority and there is
    /// exactly one such voter. ⚠ Without a majority, this replica may be the one that is wrong.
    fn only_outsider(&self) -> Option<NodeId> {
        let (_, members) = self.core.members();
        let voters = members.all().into_keys().filter(|id| members.is_voter(*id));
        let mut outsiders = voters.filter(|id| {
            matches!(
                self.channels.peers.link_state(*id),
                LinkState::OtherCluster(_)
            )
        });
        let first = outsiders.next()?;
        let is_only = outsiders.next().is_none();
        (is_only && self.core.status().serving).then_some(first)
    }

    /// Publishes whether this replica awaits a refill or was removed. In both cases it does not campaign.
    pub(super) fn publish_own_health(&self) {
        let shared = &self.context.shared;
        let awaits_refill = self.core.awaits_refill();
        if shared.awaits_refill.load(Ordering::Relaxed) != awaits_refill {
            shared.awaits_refill.store(awaits_refill, Ordering::Relaxed);
            if !awaits_refill {
                tracing::info!("this replica is refilled");
            }
        }
        let is_removed = self.core.is_removed();
        if shared.is_removed.load(Ordering::Relaxed) != is_removed {
            shared.is_removed.store(is_removed, Ordering::Relaxed);
            if is_removed {
                tracing::info!("a peer says that this replica is not a member of its cluster");
            }
        }
    }

    /// The replicas that a majority can rely on: this leader if it can store, and each follower that could lead and has
    /// answered `round` or a later one.
    pub(super) fn reliable(&self, now: Time, round: u64) -> BTreeSet<NodeId> {
        let stores = self.context.shared.health.check_disk(now).is_ok();
        let followers = self.judge_followers(now).into_iter();
        followers
            .filter(|(_, follower)| follower.round >= round && follower.can_lead())
            .map(|(id, _)| id)
            .chain(stores.then_some(self.context.id))
            .collect()
    }
}
