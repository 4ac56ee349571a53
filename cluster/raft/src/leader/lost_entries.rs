//! How a leader notices that a replica has lost durable entries.
//!
//! The paper assumes that stable storage never forgets. But an operator may restore a replica from an older copy of its data,
//! and a disk may lose synced writes. The leader compares each response with the earlier ones, and finds two cases:
//!
//! - **The follower has lost entries.** It refuses an entry that it has acknowledged before. The leader forgets its
//!   acknowledgements, and sends it the log again. This is the *refill*. The driver tells the follower which entry ends the
//!   refill ([`Raft::await_refill`](crate::Raft::await_refill)). Until it has that entry, the follower does not campaign, and
//!   votes only for candidates that have it. Otherwise its vote could elect a leader that lacks a committed entry.
//!   Its new acknowledgements count meanwhile, or a cluster with another replica down could never refill it.
//! - **The leader has lost entries.** The follower acknowledges more than this leader has sent, because an earlier leader has
//!   committed these entries. ⚠ The response must not count: this leader may have other entries at these indexes by now. The leader
//!   names the term of its own entry, so that the follower notices the difference.
//!
//! While no disk forgets, neither case occurs, and nothing here changes what a leader does.

use std::mem;

use crate::common::Common;
use crate::contradiction::Contradiction;
use crate::message::{AppendResult, Body};
use crate::progress::Progress;
use crate::types::{LogIndex, NodeId, Term};

/// A follower that lacks entries which it has acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OlderCopy {
    /// The last entry that the follower had acknowledged.
    pub acknowledged: LogIndex,
    /// Term and index of the entry that ends the refill. The entry has the leader's term, and no later entry was
    /// committed when the leader noticed the loss.
    pub refill_to: (Term, LogIndex),
}

/// What a follower's earlier responses have shown.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// The last entry that the follower has acknowledged. Unlike the match index, it may date from an earlier leadership.
    pub(crate) acknowledged: LogIndex,
    /// The leader's newest round when `acknowledged` last rose. Responses to later rounds were sent after that acknowledgement.
    acknowledged_in: u64,
    /// The last round in which the follower acknowledged an entry that this leader has not sent.
    unsent_in: u64,
    /// Set while the leader resends the log to this follower, whose directory is an older copy.
    pub(crate) older_copy: Option<OlderCopy>,
}

impl History {
    /// Whether a refusal shows that the follower has lost acknowledged entries. ⚠ The response to an earlier round shows
    /// nothing: it may have left the follower before the acknowledgement.
    fn has_lost_entries(&self, round: u64, hint_index: LogIndex) -> bool {
        round > self.acknowledged_in && hint_index < self.acknowledged
    }
}

/// Checks the response of the follower `id` to a round. The leader's term begins with the entry at `first_index`.
pub(super) fn check(
    common: &mut Common,
    id: NodeId,
    peer: &mut Progress,
    (round, result): (u64, AppendResult),
    newest_round: u64,
    first_index: LogIndex,
) -> Result<(), Contradiction> {
    let history = &mut peer.history;
    match result {
        AppendResult::Matched { durable } if durable > peer.offered.max(common.commit) => {
            // Reply at most once per round, because a follower of an earlier Telegraft version just repeats its response.
            if mem::replace(&mut history.unsent_in, newest_round) < newest_round {
                send_heartbeat_at(common, id, newest_round, durable.min(common.log.last()));
            }
            return Err(Contradiction::UnsentEntry(durable));
        }
        AppendResult::Matched { durable } => {
            if durable > history.acknowledged {
                (history.acknowledged, history.acknowledged_in) = (durable, newest_round);
            }
            let copy = &mut history.older_copy;
            copy.take_if(|copy| durable >= copy.refill_to.1);
        }
        AppendResult::Conflict { hint_index, .. }
            if history.has_lost_entries(round, hint_index) =>
        {
            // The refill ends here, because this leader may lose later entries in a crash and then need the follower's vote.
            let index = first_index.max(common.commit).max(common.log.durable());
            let copy = OlderCopy {
                acknowledged: mem::take(&mut history.acknowledged),
                refill_to: (common.term(), index),
            };
            history.older_copy = Some(copy);
            common.older_copies.insert(id, copy);
            peer.restart_probing(hint_index);
        }
        AppendResult::Conflict { .. } => {}
    }
    Ok(())
}

/// Sends a heartbeat whose `prev_index` is `index`. Usual heartbeats name an earlier entry, on which both logs may agree.
fn send_heartbeat_at(common: &mut Common, id: NodeId, round: u64, index: LogIndex) {
    let Some(prev_term) = common.log.term(index) else {
        return;
    };
    let message = Body::AppendEntries {
        prev_index: index,
        prev_term,
        entries: Vec::new(),
        commit: common.commit,
        round,
    };
    common.send(id, message);
}
