//! Replication lag and catch-up time, from the replicas' log positions in `positions.csv`.
//!
//! A response counts for the polling interval in which it arrived. The responses of one interval
//! are compared with each other, and never with later ones.

use std::collections::BTreeMap;

use telegraft_formats::results::{
    EventKind, EventRow, PositionRow, Problem, ReplicaRole, Row as _,
};

use crate::input::cluster::LagSample;
use crate::input::faults::RunFault;
use crate::input::run::Run;

const POLL_INTERVAL_MS: u64 = PositionRow::POLL_INTERVAL_MS;

/// Positions that end this long before their run are incomplete.
const MAX_UNPOLLED_S: f64 = 1.0;

/// The faults during which a replica does not respond.
const STOPS: [EventKind; 3] = [EventKind::Kill, EventKind::Pause, EventKind::Restart];
/// The events that end a fault of a replica.
pub(in crate::input) const RETURNS: [EventKind; 3] =
    [EventKind::Start, EventKind::Resume, EventKind::Mend];

/// The time from the end of a fault until its replica has applied what it missed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CatchUp {
    pub(crate) ms: f64,
    /// Whether the run's end or another fault came first. The time is then only a lower bound.
    pub(crate) is_unended: bool,
}

/// The time in which a replica was killed or paused.
struct Downtime {
    replica: u64,
    from_ms: u64,
    to_ms: u64,
}

/// A replica's last response.
struct LastSeen<'r> {
    position: &'r PositionRow,
    /// A restarted replica applies its log again, which does not lower this index.
    highest_applied: u64,
    /// A new replica has lacked its entries only since then.
    first_poll: u64,
}

/// The highest index that any replica has applied, over time. Usually that replica is the leader.
struct Progress<'r> {
    /// The responses that raised the index.
    steps: Vec<&'r PositionRow>,
}

impl<'r> Progress<'r> {
    fn new(positions: &'r [PositionRow]) -> Self {
        let mut steps = Vec::new();
        let mut highest = 0;
        for position in positions {
            if position.applied_index > highest {
                highest = position.applied_index;
                steps.push(position);
            }
        }
        Progress { steps }
    }

    /// Returns the index at the end of a polling interval.
    fn applied_in(&self, poll: u64) -> u64 {
        let count = self.steps.partition_point(|step| poll_of(step) <= poll);
        let last = self.steps[..count].last();
        last.map_or(0, |step| step.applied_index)
    }

    /// Returns for how long a later entry than `index` has been applied, at the time of `poll`.
    fn age_ms(&self, index: u64, poll: u64) -> u64 {
        let count = self
            .steps
            .partition_point(|step| step.applied_index <= index);
        let passed = self.steps.get(count).map_or(poll, |step| poll_of(step));
        poll.saturating_sub(passed) * POLL_INTERVAL_MS
    }
}

/// Returns the number of the polling interval in which a response arrived.
fn poll_of(position: &PositionRow) -> u64 {
    position.at_ms / POLL_INTERVAL_MS
}

pub(in crate::input) fn time_ms(event: &EventRow) -> u64 {
    (event.at_s * 1e3).round() as u64
}

pub(in crate::input) fn is_among(event: &EventRow, kinds: &[EventKind]) -> bool {
    kinds.iter().any(|kind| event.event == *kind)
}

impl Run {
    /// Drops positions that end before the run does, as in a truncated file.
    pub(in crate::input) fn drop_incomplete_positions(&mut self) -> Option<Problem> {
        let last_s = self.positions.last()?.at_ms as f64 / 1e3;
        if last_s + MAX_UNPOLLED_S >= self.config().duration_s {
            return None;
        }
        self.positions.clear();
        let reason = format!(
            "the rows of {} end early, at {last_s} s: they are not used",
            self.name
        );
        Some(Problem::of_file(PositionRow::FILE, reason))
    }

    /// Returns the lag of all replicas but the leader, over time. A run without positions has the
    /// samples of `cluster.csv`.
    pub(crate) fn lag_samples(&self) -> Vec<LagSample> {
        match &self.cluster {
            Some(cluster) if self.positions.is_empty() => cluster.lag_samples.clone(),
            _ => self.polled_lag(),
        }
    }

    /// Whether the samples cover every replica. `cluster.csv` misses the backlog of a stopped one.
    pub(crate) fn has_complete_lag(&self) -> bool {
        !self.positions.is_empty() || self.downtimes().is_empty()
    }

    fn polled_lag(&self) -> Vec<LagSample> {
        let progress = Progress::new(&self.positions);
        let downtimes = self.downtimes();
        let mut last_seen: BTreeMap<u64, LastSeen<'_>> = BTreeMap::new();
        let mut leader: Option<&PositionRow> = None;
        let mut samples = Vec::new();
        for responses in self.positions.chunk_by(|a, b| poll_of(a) == poll_of(b)) {
            for position in responses {
                let before = last_seen.get(&position.replica);
                let applied_before = before.map_or(0, |seen| seen.highest_applied);
                let seen = LastSeen {
                    position,
                    highest_applied: applied_before.max(position.applied_index),
                    first_poll: before.map_or(poll_of(position), |seen| seen.first_poll),
                };
                last_seen.insert(position.replica, seen);
                // A partitioned leader may not know its successor, which has a higher term.
                let is_newest = leader.is_none_or(|leader| leader.term <= position.term);
                if position.role == ReplicaRole::Leader && is_newest {
                    leader = Some(position);
                }
            }
            let Some(leader) = leader else { continue };
            let now_ms = responses[0].at_ms;
            let poll = poll_of(&responses[0]);
            for (&replica, seen) in &mut last_seen {
                // A stopped replica keeps its position until it responds again. The position of
                // one that is merely slow is unknown.
                let is_stopped = downtimes.iter().any(|down| {
                    down.replica == replica
                        && down.from_ms <= now_ms
                        && seen.position.at_ms < down.to_ms
                });
                // A leader may commit entries between its last response and its fault. Its
                // followers' next responses show these.
                if is_stopped && seen.position.role == ReplicaRole::Leader {
                    let next_poll = poll_of(seen.position) + 1;
                    seen.highest_applied = progress.applied_in(next_poll.min(poll));
                }
                let is_known = is_stopped || poll_of(seen.position) == poll;
                if is_known && replica != leader.replica {
                    let applied = seen.highest_applied;
                    let polled_ms = (poll - seen.first_poll) * POLL_INTERVAL_MS;
                    samples.push(LagSample {
                        second: now_ms / 1000,
                        replica,
                        lag_entries: leader.last_index.saturating_sub(seen.position.last_index),
                        stale_entries: Some(progress.applied_in(poll) - applied),
                        stale_ms: Some(progress.age_ms(applied, poll).min(polled_ms)),
                    });
                }
            }
        }
        samples
    }

    fn downtimes(&self) -> Vec<Downtime> {
        let mut downtimes = Vec::new();
        for (at, event) in self.events.iter().enumerate() {
            if is_among(event, &STOPS) {
                downtimes.push(Downtime {
                    replica: event.replica,
                    from_ms: time_ms(event),
                    to_ms: self.next_event_ms(at, &RETURNS),
                });
            }
        }
        downtimes
    }

    /// Returns when the replica of the event at `index` has its next event of these kinds, or else
    /// the end of the measured time.
    fn next_event_ms(&self, index: usize, kinds: &[EventKind]) -> u64 {
        let replica = self.events[index].replica;
        let mut later = self.events[index + 1..].iter();
        let next = later.find(|event| event.replica == replica && is_among(event, kinds));
        next.map_or(self.duration_ms(), time_ms)
    }

    /// Returns the longest catch-up after the faults that ended in the measured time.
    pub(crate) fn catch_up(&self) -> Option<CatchUp> {
        let progress = Progress::new(&self.positions);
        self.returns()
            .map(|index| self.catch_up_after(index, &progress))
            .reduce(|one, other| CatchUp {
                ms: one.ms.max(other.ms),
                is_unended: one.is_unended || other.is_unended,
            })
    }

    /// Returns the catch-up of each of the run's `faults`, if it ended in the measured time.
    pub(crate) fn catch_ups(&self) -> Vec<Option<CatchUp>> {
        let progress = Progress::new(&self.positions);
        let catch_up = |fault: &RunFault| {
            let end_ms = fault.end_ms?;
            let index = self.returns().find(|index| {
                let event = &self.events[*index];
                event.replica == fault.replica && time_ms(event) >= end_ms
            })?;
            Some(self.catch_up_after(index, &progress))
        };
        self.faults.iter().map(catch_up).collect()
    }

    /// Returns the indexes of the events after which the positions show a catch-up.
    fn returns(&self) -> impl Iterator<Item = usize> {
        (0..self.events.len()).filter(|index| {
            let event = &self.events[*index];
            !self.positions.is_empty()
                && is_among(event, &RETURNS)
                && event.at_s < self.config().duration_s
        })
    }

    /// Returns the catch-up that begins with the event at `index`.
    fn catch_up_after(&self, index: usize, progress: &Progress<'_>) -> CatchUp {
        use EventKind::{Kill, Partition, Pause, Restart};
        let replica = self.events[index].replica;
        let from_ms = time_ms(&self.events[index]);
        let until_ms = self.next_event_ms(index, &[Kill, Partition, Pause, Restart]);
        // Even a healthy follower learns of a commit only after the network's delay.
        let polls_behind = 1 + self.network_rtt_ms() / POLL_INTERVAL_MS;
        let responses = self.positions.iter().filter(|position| {
            position.replica == replica && (from_ms..until_ms).contains(&position.at_ms)
        });
        let mut end_ms = until_ms;
        let mut is_unended = true;
        for response in responses {
            end_ms = response.at_ms;
            let target = progress.applied_in(poll_of(response).saturating_sub(polls_behind));
            if response.applied_index >= target {
                is_unended = false;
                break;
            }
        }
        CatchUp {
            ms: end_ms.saturating_sub(from_ms) as f64,
            is_unended,
        }
    }

    /// Returns the emulated RTT with its jitter, plus the measured network time on real hosts.
    fn network_rtt_ms(&self) -> u64 {
        let config = self.config();
        let emulated_us = config.rtt_us.unwrap_or(0) as f64 + config.jitter_us.unwrap_or(0) as f64;
        let real_us = self.write_path.as_ref().map_or(0.0, |path| path.network_us);
        ((emulated_us + real_us) / 1e3) as u64
    }
}
