//! Changes of leader and new checkpoints between scrapes.

use telegraft_formats::results::{EventKind, EventRow};
use tokio::time::Instant;

use super::Round;
use crate::faults::event_row;

/// The leader in one round of scrapes.
#[derive(Clone, Copy, Debug)]
struct Leader {
    term: u64,
    id: u64,
    /// When the replica answered.
    at: Instant,
}

impl Leader {
    /// Returns the leader that the replica with the highest term names. If several replicas have
    /// that term, the leader's own response is preferred.
    fn in_round(round: &Round) -> Option<Leader> {
        let candidates = round.iter().flatten().filter_map(|scrape| {
            let status = &scrape.state.status;
            let id = status.leader.as_ref()?.id;
            let leader = Leader {
                term: status.term,
                id,
                at: scrape.at,
            };
            let is_own_claim = id == status.id;
            let rank = (status.term, is_own_claim, id);
            Some((rank, leader))
        });
        let newest = candidates.max_by_key(|(rank, _)| *rank);
        newest.map(|(_, leader)| leader)
    }
}

/// Returns the leader's id; none if no replica knows a leader.
pub(super) fn leader(round: &Round) -> Option<u64> {
    Leader::in_round(round).map(|leader| leader.id)
}

/// The changes of leader and the new checkpoints in a run.
#[derive(Debug)]
pub(super) struct Changes {
    run_id: String,
    from: Instant,
    /// The term of the leader before the load, if that is known.
    term_before_load: Option<u64>,
    is_first_round: bool,
    /// A leader of a higher term has been elected during the run; none while no term is known.
    term: Option<u64>,
    pub(super) events: Vec<EventRow>,
}

impl Changes {
    /// Starts without changes. Events count their time from `from`.
    pub(super) fn new(run_id: String, from: Instant, term_before_load: Option<u64>) -> Changes {
        Changes {
            run_id,
            from,
            term_before_load,
            is_first_round: true,
            term: None,
            events: Vec::new(),
        }
    }

    /// Adds a round of scrapes. A term has at most one leader, so only a higher term is a change.
    pub(super) fn observe(&mut self, round: &Round) {
        let leader = Leader::in_round(round);
        if std::mem::take(&mut self.is_first_round) {
            // An election in the warm-up is not part of the run.
            self.term = leader.map(|leader| leader.term).or(self.term_before_load);
        }
        let Some(Leader { term, id, at }) = leader else {
            // Without a leader, the first responses still show the term from which to count.
            let terms = round
                .iter()
                .flatten()
                .map(|scrape| scrape.state.status.term);
            self.term = self.term.or(terms.min());
            return;
        };
        if self.term.is_some_and(|known| term > known) {
            self.record_event(at, EventKind::Leader, id, format!("term {term}"));
        }
        self.term = self.term.max(Some(term));
    }

    /// Notes each replica that has written a checkpoint since the round `before`.
    pub(super) fn observe_checkpoints(&mut self, before: Option<&Round>, round: &Round) {
        let Some(before) = before else {
            return;
        };
        for (before, now) in before.iter().zip(round) {
            let (Some(before), Some(now)) = (before, now) else {
                continue;
            };
            let is_new = before.metrics.checkpoint < now.metrics.checkpoint;
            if is_new && let Some(seconds) = now.metrics.checkpoint_s {
                let detail = format!("{seconds:.3} s");
                self.record_event(now.at, EventKind::Checkpoint, now.state.status.id, detail);
            }
        }
    }

    fn record_event(&mut self, at: Instant, event: EventKind, replica: u64, detail: String) {
        let row = event_row(&self.run_id, self.from, at, event, replica, &detail);
        self.events.push(row);
    }
}
