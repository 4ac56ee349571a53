//! Derives Raft events, such as votes and elections, from the replicas' statuses. An event between
//! two polls may be missed, but every reported event has happened.

use std::collections::BTreeMap;
use std::fmt;

use telegraft_cluster::http::api::{Discarded, NodeStatus, Vote};

use super::events::EventKind;

/// A step of Raft that one replica has taken, for the page to show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    StepsDown { id: u64, term: u64 },
    AsksForPreVotes { id: u64, term: u64 },
    Votes { id: u64, vote: Vote },
    Leads { id: u64, term: u64 },
    Discards { id: u64, entries: Discarded },
}

impl Step {
    pub(super) fn kind(self) -> EventKind {
        match self {
            Step::Leads { .. } => EventKind::Election,
            Step::Discards { .. } => EventKind::Discard,
            _ => EventKind::Change,
        }
    }

    /// Returns the term and the rank within that term, which sort causes before their effects.
    fn sort_key(self) -> (u64, u8) {
        match self {
            Step::Votes { id, vote } if vote.candidate == id => (vote.term, 0),
            Step::Votes { vote, .. } => (vote.term, 1),
            Step::Leads { term, .. } => (term, 2),
            Step::StepsDown { term, .. } => (term, 3),
            Step::AsksForPreVotes { term, .. } => (term, 4),
            Step::Discards { .. } => (u64::MAX, 0),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Step::StepsDown { id, .. } => write!(f, "Replica {id} steps down as leader."),
            Step::AsksForPreVotes { id, .. } => {
                write!(f, "Replica {id} hears no leader, and asks for pre-votes.")
            }
            Step::Votes { id, vote } if vote.candidate == id => {
                write!(
                    f,
                    "Replica {id} begins term {}, and votes for itself.",
                    vote.term
                )
            }
            Step::Votes { id, vote } => {
                write!(
                    f,
                    "Replica {id} votes for {} in term {}.",
                    vote.candidate, vote.term
                )
            }
            Step::Leads { id, term } => write!(f, "Replica {id} leads in term {term}."),
            Step::Discards { id, entries } => {
                match entries.last_index - entries.first_index + 1 {
                    1 => write!(f, "Replica {id} discards 1 entry")?,
                    count => write!(f, "Replica {id} discards {count} entries")?,
                }
                match (entries.first_term, entries.last_term) {
                    (first, last) if first == last => write!(f, " of term {first}."),
                    (first, last) => write!(f, " of terms {first} to {last}."),
                }
            }
        }
    }
}

/// The steps of one replica that the page has shown already.
#[derive(Debug, Default)]
struct ShownSteps {
    /// The term in which it leads.
    leader_term: Option<u64>,
    /// The term of the replica's last shown pre-vote. Repeated pre-votes are shown only once, until
    /// the replica knows a leader again.
    pre_vote_term: Option<u64>,
    vote: Option<Vote>,
    discarded: Option<Discarded>,
}

/// Remembers the steps that the page has shown, so that each appears only once.
#[derive(Debug, Default)]
pub(super) struct StepTracker(BTreeMap<u64, ShownSteps>);

impl StepTracker {
    /// Returns the steps that are new in these responses.
    pub(super) fn new_steps(&mut self, statuses: &[NodeStatus]) -> Vec<Step> {
        let mut steps = Vec::new();
        for status in statuses {
            let id = status.id;
            let term = status.term;
            let shown = self.0.entry(id).or_default();
            let leader_term = if status.role == "leader" {
                Some(term)
            } else {
                None
            };
            if leader_term != shown.leader_term {
                if let Some(old) = shown.leader_term {
                    // A re-elected leader has stepped down before its new term.
                    let term = if leader_term.is_some() { old } else { term };
                    steps.push(Step::StepsDown { id, term });
                }
                if leader_term.is_some() {
                    steps.push(Step::Leads { id, term });
                }
                shown.leader_term = leader_term;
            }
            if status.leader.is_some() {
                shown.pre_vote_term = None;
            } else if status.pre_vote && shown.pre_vote_term != Some(term) {
                shown.pre_vote_term = Some(term);
                steps.push(Step::AsksForPreVotes { id, term });
            }
            if let Some(vote) = status.vote
                && shown.vote != Some(vote)
            {
                shown.vote = Some(vote);
                steps.push(Step::Votes { id, vote });
            }
            if let Some(entries) = status.discarded
                && shown.discarded != Some(entries)
            {
                shown.discarded = Some(entries);
                steps.push(Step::Discards { id, entries });
            }
        }
        steps.sort_by_key(|step| step.sort_key());
        steps
    }

    /// Records that a replica's process starts anew. It then has no role, but still its vote.
    pub(super) fn restart(&mut self, id: u64) {
        let shown = self.0.entry(id).or_default();
        shown.leader_term = None;
        shown.pre_vote_term = None;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn status(id: u64, role: &str, term: u64, mut fields: Value) -> NodeStatus {
        for name in ["commit_index", "applied_index", "last_index", "first_index"] {
            fields[name] = json!(1);
        }
        let rest = json!({
            "id": id, "role": role, "term": term, "cluster_id": "", "digest": "", "members": [], "peers": [],
        });
        for (name, value) in rest.as_object().unwrap() {
            fields[name] = value.clone();
        }
        serde_json::from_value(fields).unwrap()
    }

    fn describe(steps: &mut StepTracker, statuses: &[NodeStatus]) -> Vec<String> {
        steps
            .new_steps(statuses)
            .iter()
            .map(Step::to_string)
            .collect()
    }

    #[test]
    fn election_steps_are_reported_once_in_causal_order() {
        let vote = || json!({"vote": {"term": 2, "candidate": 3}});
        let statuses = [
            status(2, "follower", 2, vote()),
            status(3, "leader", 2, vote()),
        ];
        let mut steps = StepTracker::default();
        let expected = [
            "Replica 3 begins term 2, and votes for itself.",
            "Replica 2 votes for 3 in term 2.",
            "Replica 3 leads in term 2.",
        ];
        assert_eq!(describe(&mut steps, &statuses), expected);
        assert_eq!(describe(&mut steps, &statuses), [""; 0]);
        // A killed leader has not stepped down, and does not vote again.
        steps.restart(3);
        assert_eq!(
            describe(&mut steps, &[status(3, "follower", 2, vote())]),
            [""; 0]
        );
    }

    #[test]
    fn a_deposed_leader_steps_down_requests_pre_votes_and_discards_entries() {
        let mut steps = StepTracker::default();
        steps.new_steps(&[status(1, "leader", 3, json!({}))]);
        let isolated = [status(1, "candidate", 3, json!({"pre_vote": true}))];
        let expected = [
            "Replica 1 steps down as leader.",
            "Replica 1 hears no leader, and asks for pre-votes.",
        ];
        assert_eq!(describe(&mut steps, &isolated), expected);
        assert_eq!(describe(&mut steps, &isolated), [""; 0]);
        let entries = json!({"first_index": 6, "last_index": 65, "first_term": 3, "last_term": 3});
        let rejoined = [status(1, "follower", 4, json!({"discarded": entries}))];
        assert_eq!(
            describe(&mut steps, &rejoined),
            ["Replica 1 discards 60 entries of term 3."]
        );
        assert_eq!(describe(&mut steps, &rejoined), [""; 0]);
    }
}
