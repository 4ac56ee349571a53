//! The changes of leader during a run.

use std::collections::HashSet;

use telegraft_formats::results::{EventKind, EventRow, Measurement, PositionRow, ReplicaRole};

use crate::input::run::{Run, hits_leader};

impl Run {
    /// Drops the event that earlier versions wrote when they first saw the leader, after failed
    /// scrapes. Only in term 1 is it certain that no leader came before. A stress run has no such
    /// event, and may test a program that counts its terms from 0.
    pub(in crate::input) fn drop_first_sight_of_leader(&mut self) {
        if !self.is_stress() {
            self.events
                .retain(|event| event.event != EventKind::Leader || event.detail != "term 1");
        }
    }

    /// Adds the elections that `positions.csv` shows to the events. `events.csv` has them up to a
    /// second late, and only for a system with metrics.
    pub(in crate::input) fn add_polled_leaders(&mut self) {
        let Some(first) = self.positions.first() else {
            return;
        };
        // A fault may hit the first leader before it responds, so its followers' term stands in.
        let mut first_poll = self.positions.iter().take(self.config().replicas);
        let mut term = first_poll
            .find(|position| leads(position))
            .unwrap_or(first)
            .term;
        let mut polled = Vec::new();
        for position in self.positions.iter().filter(|position| leads(position)) {
            if position.term <= term {
                continue;
            }
            term = position.term;
            polled.push(EventRow {
                schema_version: position.schema_version,
                run_id: position.run_id.clone(),
                at_s: position.at_ms as f64 / 1e3,
                event: EventKind::Leader.into(),
                replica: position.replica,
                detail: format!("term {term}"),
            });
        }
        let terms: HashSet<&String> = polled.iter().map(|event| &event.detail).collect();
        self.events
            .retain(|event| event.event != EventKind::Leader || !terms.contains(&event.detail));
        self.events.extend(polled);
        self.events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    }

    /// Moves the `leader` event after a single fault of the leader to the time of `new_leader_ms`.
    /// That column comes from faster polls than the event.
    pub(in crate::input) fn refine_new_leader_time(&mut self) {
        let faults: Vec<&EventRow> = self
            .events
            .iter()
            .filter(|event| hits_leader(event))
            .collect();
        let [fault] = faults[..] else { return };
        let Some(ms) = self.config().measures.value(Measurement::NewLeaderMs) else {
            return;
        };
        let fault_s = fault.at_s;
        let mut later = self.events.iter_mut().filter(|event| event.at_s > fault_s);
        if let Some(elected) = later.find(|event| event.event == EventKind::Leader) {
            elected.at_s = elected.at_s.min(fault_s + ms / 1e3);
            self.events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
        }
    }

    /// Whether the positions show every election. A program without terms reports a constant.
    pub(crate) fn has_polled_terms(&self) -> bool {
        let leaders = self.positions.iter().filter(|position| leads(position));
        let mut successions = leaders.clone().zip(leaders.skip(1));
        let has_terms =
            successions.all(|(one, next)| one.replica == next.replica || one.term != next.term);
        !self.positions.is_empty() && has_terms
    }

    /// The number of leader changes. The samples miss a change within the first second, which only
    /// the events record.
    pub(crate) fn leader_changes(&self) -> u64 {
        let from_events = self
            .events
            .iter()
            .filter(|event| event.event == EventKind::Leader)
            .count() as u64;
        let from_samples = self
            .cluster
            .as_ref()
            .map_or(0, |cluster| cluster.leader_changes);
        from_events.max(from_samples)
    }
}

fn leads(position: &PositionRow) -> bool {
    position.role == ReplicaRole::Leader
}
