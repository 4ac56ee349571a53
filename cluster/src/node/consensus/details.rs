//! What the status says about the core's vote, election timer and log.

use crate::http::api::{Discarded, LogTerm, Vote};
use crate::node::shared::state::RaftDetails;
use crate::raft::{Raft, Role};
use crate::time::Time;

/// The most terms that a status lists. Each term has an entry, so they cover at least the newest 20 entries.
const MAX_LOG_TERMS: usize = 20;

pub(super) fn of(core: &Raft, now: Time) -> RaftDetails {
    let status = core.status();
    let newest = core.log_terms().take(MAX_LOG_TERMS);
    let mut log_terms: Vec<LogTerm> = newest
        .map(|(term, indexes)| LogTerm {
            term,
            first_index: *indexes.start(),
            last_index: *indexes.end(),
        })
        .collect();
    log_terms.reverse();
    let election_timer = match status.role {
        Role::Follower | Role::PreCandidate | Role::Candidate => {
            Some(core.poll_timeout().since(now))
        }
        Role::Leader | Role::Learner => None,
    };
    RaftDetails {
        vote: core.vote().map(|candidate| Vote {
            term: status.term,
            candidate,
        }),
        pre_vote: status.role == Role::PreCandidate,
        election_timer_ms: election_timer.and_then(|left| left.as_millis().try_into().ok()),
        log_terms,
        discarded: core.last_superseded().map(|entries| Discarded {
            first_index: *entries.indexes.start(),
            last_index: *entries.indexes.end(),
            first_term: *entries.terms.start(),
            last_term: *entries.terms.end(),
        }),
    }
}
