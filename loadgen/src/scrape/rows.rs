//! Turns the rounds of scrapes into the rows of a run.

use std::collections::BTreeMap;

use telegraft_formats::results::{ClusterRow, RefusalRow, SCHEMA_VERSION};
use tokio::time::Instant;

use super::leaders::Changes;
use super::replica::{State, unreachable_row};
use super::stages::Stages;
use super::{Round, Scraped};

/// A round of scrapes. Round `number` ends second `number` − 1.
struct NumberedRound {
    number: u32,
    scrapes: Round,
}

/// The rows of a run.
pub(super) struct ScrapedRows {
    run_id: String,
    /// Each row with the position of its replica.
    rows: Vec<(usize, ClusterRow)>,
    last_round: Option<NumberedRound>,
    /// The replicas' ids. Until a replica answers, its id is assumed to be its position, from 1.
    ids: Vec<u64>,
    /// The stages of each replica.
    stages: Vec<Stages>,
    /// The refused requests, by the replica's position and their reason.
    refusals: BTreeMap<(usize, String), u64>,
    changes: Changes,
}

impl ScrapedRows {
    pub(super) fn new(
        run_id: String,
        replicas: usize,
        from: Instant,
        term_before_load: Option<u64>,
    ) -> Self {
        ScrapedRows {
            changes: Changes::new(run_id.clone(), from, term_before_load),
            stages: (0..replicas).map(|_| Stages::default()).collect(),
            run_id,
            rows: Vec::new(),
            refusals: BTreeMap::new(),
            last_round: None,
            ids: (1..).take(replicas).collect(),
        }
    }

    /// Adds replicas that are scraped from the next round on.
    pub(super) fn add_replicas(&mut self, ids: Vec<u64>) {
        self.ids.extend(ids);
        self.stages.resize_with(self.ids.len(), Stages::default);
    }

    /// Adds a round. Round `n` ends second `n` − 1. The lag in that second comes from the states
    /// `under_load`, which may be empty.
    pub(super) fn add(&mut self, round_number: u32, round: Round, under_load: &[Option<State>]) {
        for ((id, stages), scrape) in self.ids.iter_mut().zip(&mut self.stages).zip(&round) {
            if let Some(scrape) = scrape {
                *id = scrape.state.status.id;
                stages.observe(&scrape.metrics);
            }
        }
        self.changes.observe(&round);
        let before = self.last_round.as_ref().map(|last| &last.scrapes);
        self.changes.observe_checkpoints(before, &round);
        if let Some(second) = round_number.checked_sub(1) {
            for (index, scrape) in round.iter().enumerate() {
                // Rates need the scrape at the start of this second.
                let earlier = match &self.last_round {
                    Some(last) if last.number == second => {
                        last.scrapes.get(index).and_then(Option::as_ref)
                    }
                    _ => None,
                };
                let mut row = match scrape {
                    Some(scrape) => scrape.row(&self.run_id, second, earlier),
                    None => unreachable_row(&self.run_id, second),
                };
                if let Some(Some(state)) = under_load.get(index) {
                    state.write_indexes(&mut row);
                    row.lag_entries = Some(state.lag_entries(under_load));
                }
                if row.refusals_per_s.is_some()
                    && let Some(now) = scrape
                    && let Some(earlier) = earlier
                {
                    for (reason, increase) in now.metrics.refusals_since(&earlier.metrics) {
                        let sum = self.refusals.entry((index, reason.to_owned())).or_default();
                        *sum = sum.saturating_add(increase);
                    }
                }
                self.rows.push((index, row));
            }
        }
        self.last_round = Some(NumberedRound {
            number: round_number,
            scrapes: round,
        });
    }

    /// Returns all rows, each with its replica's id.
    pub(super) fn finish(self) -> Scraped {
        let rows = self.rows.into_iter().map(|(index, mut row)| {
            row.replica = self.ids[index];
            row
        });
        let cluster = rows.collect();
        let refusal = |((index, reason), requests): ((usize, String), u64)| RefusalRow {
            schema_version: SCHEMA_VERSION,
            run_id: self.run_id.clone(),
            replica: self.ids[index],
            reason,
            requests,
        };
        let refusals = self.refusals.into_iter().map(refusal).collect();
        let stages = self.ids.into_iter().zip(self.stages);
        Scraped {
            cluster,
            refusals,
            stages: stages
                .flat_map(|(id, stages)| stages.rows(&self.run_id, id))
                .collect(),
            events: self.changes.events,
        }
    }
}
