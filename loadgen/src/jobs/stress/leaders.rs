//! Finds two leaders in one term, and a term that goes down, from the replicas' status. The history
//! has only what clients see.

use std::collections::BTreeMap;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_generator::driver::telegraft::inspector::Statuses;
use tokio::time::Instant;

use crate::check::Reason;

/// ⚠ A replica counts as the leader of a term only after it has said so for this long, in each of
/// at least [`MIN_POLLS`] polls. A correct program may show its old role with its new term, for
/// example while it stores that term.
pub(super) const CONFIRMATION: Duration = Duration::from_secs(1);
const MIN_POLLS: u32 = 4;
/// Only the leaders of the highest terms are remembered.
const MAX_REMEMBERED_TERMS: usize = 1 << 10;

/// The leaders that polls have shown.
#[derive(Debug, Default)]
pub(super) struct Leaders {
    claims: BTreeMap<NodeId, Claim>,
    /// The first confirmed leader of each term.
    confirmed: BTreeMap<u64, NodeId>,
    first_term: Option<u64>,
    /// Whether the term has ever changed. A program without terms always reports the same one.
    has_terms: bool,
    has_reported: bool,
    /// The term in each replica's last status.
    terms: BTreeMap<NodeId, ObservedTerm>,
}

#[derive(Debug)]
struct ObservedTerm {
    incarnation: u64,
    term: u64,
}

/// An unbroken series of polls in which a replica has led one term.
#[derive(Clone, Copy, Debug)]
struct Claim {
    term: u64,
    since: Instant,
    polls: u32,
}

impl Leaders {
    /// Records a poll. Returns a violation the first time that two replicas have led one term.
    pub(super) fn record_poll(&mut self, statuses: &Statuses, now: Instant) -> Option<Reason> {
        self.claims.retain(|id, claim| {
            let status = statuses.get(id);
            status.is_some_and(|status| status.leads() && status.term == claim.term)
        });
        for (&id, status) in statuses.iter().filter(|(_, status)| status.leads()) {
            let term = status.term;
            let first_term = *self.first_term.get_or_insert(term);
            self.has_terms |= first_term != term;
            let claim = self.claims.entry(id).or_insert(Claim {
                term,
                since: now,
                polls: 0,
            });
            claim.polls += 1;
            if claim.polls < MIN_POLLS || now - claim.since < CONFIRMATION {
                continue;
            }
            let first_leader = *self.confirmed.entry(term).or_insert(id);
            if self.confirmed.len() > MAX_REMEMBERED_TERMS {
                self.confirmed.pop_first();
            }
            if first_leader != id && self.has_terms && !self.has_reported {
                self.has_reported = true;
                return Some(two_leaders(first_leader, id, term));
            }
        }
        None
    }

    /// Records a replica's term, and returns a violation if it went down. The request must have
    /// begun after the previous response. ⚠ Only terms of one process are compared, because a
    /// correct program may show a term before it has stored it.
    pub(super) fn record_term(
        &mut self,
        id: NodeId,
        incarnation: u64,
        term: u64,
    ) -> Option<Reason> {
        let earlier = self.terms.insert(id, ObservedTerm { incarnation, term })?;
        let earlier_term = earlier.term;
        if earlier.incarnation != incarnation || term >= earlier_term {
            return None;
        }
        let text = format!(
            "term-went-down: The status of replica {id} had term {earlier_term}, and later term {term}, without a restart.\n  \
             The rule: currentTerm never decreases."
        );
        let cause = "A replica takes the term of an old reply or request. It must compare that term with currentTerm \
                     when the message arrives (Raft paper, Figure 2).";
        Some(Reason::new(text, cause))
    }
}

fn two_leaders(first: NodeId, second: NodeId, term: u64) -> Reason {
    let text = format!(
        "two-leaders: Replicas {first} and {second} both led term {term}. Each said so in its status for at least {} \
         s.\n  The rule: At most one leader is elected in a term.",
        CONFIRMATION.as_secs()
    );
    let cause = "A term or vote was not persisted, too few votes or stale ones counted, or a leader took a higher \
                 term and did not step down (Raft paper, Figure 2).";
    Reason::new(text, cause)
}

#[cfg(test)]
mod tests {
    use telegraft_generator::driver::telegraft::inspector::Status;

    use super::*;

    struct Leader {
        id: NodeId,
        term: u64,
    }

    /// Consecutive polls that show the same leaders.
    struct Phase<'a> {
        polls: u32,
        leading: &'a [Leader],
    }

    fn polls(polls: u32, leading: &[Leader]) -> Phase<'_> {
        Phase { polls, leading }
    }

    /// Polls every 100 ms.
    fn finds_two_leaders(phases: &[Phase<'_>]) -> bool {
        let mut leaders = Leaders::default();
        let mut now = Instant::now();
        let status = |term| Status {
            role: "leader".to_owned(),
            term,
            applied_index: 0,
            last_index: 0,
        };
        for Phase { polls, leading } in phases {
            let statuses = leading
                .iter()
                .map(|leader| (leader.id, status(leader.term)))
                .collect();
            for _ in 0..*polls {
                now += Duration::from_millis(100);
                if leaders.record_poll(&statuses, now).is_some() {
                    return true;
                }
            }
        }
        false
    }

    #[test]
    fn two_confirmed_leaders_of_a_term_are_found_even_without_overlap() {
        assert!(finds_two_leaders(&[
            polls(1, &[Leader { id: 1, term: 1 }]),
            polls(11, &[Leader { id: 1, term: 2 }, Leader { id: 2, term: 2 }])
        ]));
        assert!(finds_two_leaders(&[
            polls(1, &[Leader { id: 1, term: 1 }]),
            polls(11, &[Leader { id: 2, term: 2 }]),
            polls(11, &[Leader { id: 3, term: 2 }])
        ]));
    }

    #[test]
    fn a_short_claim_an_old_leader_and_a_program_without_terms_are_not_accused() {
        let old: &[_] = &[Leader { id: 1, term: 1 }, Leader { id: 2, term: 2 }];
        let new: &[_] = &[Leader { id: 2, term: 2 }];
        let both: &[_] = &[Leader { id: 1, term: 2 }, Leader { id: 2, term: 2 }];
        assert!(!finds_two_leaders(&[
            polls(30, old),
            polls(9, both),
            polls(1, new),
            polls(9, both),
            polls(30, new)
        ]));
        assert!(!finds_two_leaders(&[
            polls(30, &[Leader { id: 1, term: 1 }]),
            polls(30, &[Leader { id: 2, term: 1 }])
        ]));
    }
}
