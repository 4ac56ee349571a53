//! Runs that measure a number of operations: `--operations`. Their duration is only a limit.
//!
//! An open loop knows its due times, so it becomes a run of the right length. A closed loop stops at its last answer, and its
//! rate is the count divided by the time until then. Operations from the warm-up would take a part of that time, so the warm-up is
//! a load of its own, which ends with its last answer.
//!
//! The clients reconnect after the warm-up. Without a warm-up, the cluster gets no other load after
//! the set-up; otherwise `load` says how many messages its pilot run and warm-up added. Shards
//! divide the count as they do the clients. If an operation fails after 6 s without any success,
//! the run ends and is invalid. If only an `[[also]]` table sets a count, the suite's duration
//! limits its runs. The report warns of fewer than three operations for each client, and of less
//! than 2 s with a CPU limit.

use std::time::Duration;

use telegraft_formats::workload::Share;
use telegraft_formats::workload::bounds::{MAX_DURATION, MIN_DURATION};
use telegraft_generator::engine::client::Client;
use tokio::time::{Instant, sleep_until};

use super::{Connected, Measured, Run, RunError, all};
use crate::hosts::blocking;
use crate::jobs::RunDurations;

impl Run {
    /// Returns the number of operations that the run measures on all machines; none if it measures a time.
    pub(crate) fn count(&self) -> Option<u64> {
        self.settings().added.operations()
    }

    /// Returns this machine's part of the operations, if the run is a closed loop with a count. The part follows its
    /// number of clients, so that all shards end at about the same time.
    pub(super) fn quota(&self) -> Option<u64> {
        let count = self.count().filter(|_| self.workload().is_closed())?;
        let Share { nth, of } = self.options.share;
        let (clients, of) = (self.workload().connections() as u64, u64::from(of));
        let of_first = |shards: u64| {
            let their_clients = clients / of * shards + shards.min(clients % of);
            (count * their_clients).div_ceil(clients)
        };
        Some(of_first(u64::from(nth) + 1) - of_first(nth.into()))
    }

    /// Returns the times of the measured load. Without a count, these are the run's own.
    pub(super) async fn lengths_for_count(&self) -> Result<RunDurations, RunError> {
        let mut lengths = self.planned.lengths();
        if self.quota().is_some() {
            lengths.warmup = Duration::ZERO;
        } else if let Some(count) = self.count() {
            let (warmup, limit) = (lengths.warmup, lengths.duration);
            let timeline = self.scenario.timeline(self.planned.seed, warmup, limit)?;
            let dues =
                timeline.filter_map(move |it| Duration::from_nanos(it.due_ns).checked_sub(warmup));
            lengths.duration = blocking(move || length_for(count, dues, limit)).await;
            if let Some(why) = self.workload().too_short_for_seen(lengths.duration) {
                return Err(format!("--operations {count} is too few, because {why}").into());
            }
        }
        Ok(lengths)
    }

    /// Warms the cluster up for a closed loop with a count, from `start_at` on.
    pub(super) async fn warm_up_apart(
        &self,
        clients: Vec<Client>,
        start_at: Option<Instant>,
    ) -> Result<Vec<Client>, RunError> {
        match start_at {
            Some(at) if at < Instant::now() => return Err(RunError::SetUpTooLong(at.elapsed())),
            Some(at) => sleep_until(at).await,
            None => {}
        }
        let workload = self.workload().clone();
        self.preheat(workload, clients, self.settings().warmup)
            .await
    }

    /// Lets the load end after the run's count, if it has one.
    pub(super) fn limit_to_count(&self, clients: &mut Connected) {
        match self.quota() {
            // A shard gets no operation if there are more shards than operations.
            Some(0) => self.stop.stop(),
            Some(count) => clients.threads.limit_to(count),
            None => clients.most_due = self.count(),
        }
    }

    /// Says that a closed loop reached neither of its limits, because the cluster was dead.
    pub(super) fn abandoned(&self, measured: &Measured) -> Option<String> {
        let (quota, counts) = (self.quota()?, all(&measured.collected.total));
        (counts.due() < quota && measured.window.length() < self.settings().duration).then(|| {
            format!(
                "the cluster stopped responding after {} of {quota} operations",
                counts.ok
            )
        })
    }

    /// Returns the rate that an open loop offers in a measured time of this `length`.
    pub(super) fn offered_per_s(&self, length: Duration) -> Option<f64> {
        let RunDurations { warmup, duration } = self.planned.lengths();
        if self.count().is_none() {
            return self.scenario.offered_per_s(warmup, duration);
        }
        // The trials have different lengths. Rounding gives them the same number for a constant rate.
        let rate = self
            .scenario
            .offered_per_s(warmup, length.max(MIN_DURATION))?;
        Some((rate * 1e4).round() / 1e4)
    }
}

/// Returns the measured time for the first `count` of these due times. It lasts until the next operation would be due.
fn length_for(count: u64, mut dues: impl Iterator<Item = Duration>, limit: Duration) -> Duration {
    let last = dues
        .by_ref()
        .take(count as usize)
        .last()
        .unwrap_or_default();
    let least = MIN_DURATION.max(last + Duration::from_nanos(1));
    match dues.next() {
        Some(next) => next.max(least),
        // The workload has no more operations, and the user has not asked for a time.
        None if limit == MAX_DURATION => least,
        None => limit,
    }
}
