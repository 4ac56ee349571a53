//! Runs that measure a number of operations: `--operations`. Their duration is only a limit.
//!
//! An open loop knows its schedule, so it becomes a run of the right length. A closed loop stops at
//! its last response, and its throughput is the count divided by the time until then. Operations
//! from the warm-up would take a part of that time, so the warm-up is a separate load, which is
//! drained first.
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

use super::{Connected, Measured, Run, RunError, sum_of_kinds};
use crate::jobs::RunDurations;
use crate::threads::blocking;

impl Run {
    /// Returns the number of operations that the run measures on all machines; none if it measures
    /// a time.
    pub(crate) fn count(&self) -> Option<u64> {
        self.settings().extra_settings.operations()
    }

    /// Returns this machine's part of the operations, if the run is a closed loop with a count. The
    /// part follows its number of clients, so that all shards end at about the same time.
    pub(super) fn quota(&self) -> Option<u64> {
        if !self.workload().is_closed() {
            return None;
        }
        let count = self.count()?;
        let Share { nth, of } = self.options.share;
        let shard_count = u64::from(of);
        let clients = self.workload().connections() as u64;
        let quota_of_first = |shards: u64| {
            let their_clients = clients / shard_count * shards + shards.min(clients % shard_count);
            (count * their_clients).div_ceil(clients)
        };
        Some(quota_of_first(u64::from(nth) + 1) - quota_of_first(nth.into()))
    }

    /// Returns the warm-up and duration of the load: the planned ones, adjusted for `--operations`.
    pub(super) async fn lengths_for_count(&self) -> Result<RunDurations, RunError> {
        let mut lengths = self.planned.lengths();
        if self.quota().is_some() {
            lengths.warmup = Duration::ZERO;
        } else if let Some(count) = self.count() {
            let warmup = lengths.warmup;
            let limit = lengths.duration;
            let timeline = self.scenario.timeline(self.planned.seed, warmup, limit);
            let schedule = timeline
                .expect("a closed loop with a count has a quota")
                .filter_map(move |step| Duration::from_nanos(step.due_ns).checked_sub(warmup));
            lengths.duration = blocking(move || length_for(count, schedule, limit)).await;
            if let Some(why) = self.workload().why_too_short_for_delivery(lengths.duration) {
                return Err(format!("--operations {count} is too few, because {why}").into());
            }
        }
        Ok(lengths)
    }

    /// Warms the cluster up for a closed loop with a count, from `start_at` on.
    pub(super) async fn warm_up_separately(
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
            None => clients.operation_limit = self.count(),
        }
    }

    /// Returns the reason if a closed loop reached neither its count nor its duration, because the
    /// cluster stopped responding.
    pub(super) fn abandonment_reason(&self, measured: &Measured) -> Option<String> {
        let quota = self.quota()?;
        let counts = sum_of_kinds(&measured.collected.total);
        let ended_early = measured.window.length() < self.settings().duration;
        if counts.due() >= quota || !ended_early {
            return None;
        }
        Some(format!(
            "the cluster stopped responding after {} of {quota} operations",
            counts.ok
        ))
    }

    /// Returns the rate that an open loop offers in a measured time of this `length`.
    pub(super) fn offered_per_s(&self, length: Duration) -> Option<f64> {
        let RunDurations { warmup, duration } = self.planned.lengths();
        if self.count().is_none() {
            return self.scenario.offered_per_s(warmup, duration);
        }
        // The trials have different lengths. Rounding gives them the same number for a constant
        // rate.
        let rate = self
            .scenario
            .offered_per_s(warmup, length.max(MIN_DURATION))?;
        Some((rate * 1e4).round() / 1e4)
    }
}

/// Returns the measured time for the first `count` scheduled operations. It lasts until the next
/// one's scheduled time.
fn length_for(
    count: u64,
    mut schedule: impl Iterator<Item = Duration>,
    limit: Duration,
) -> Duration {
    let last = schedule
        .by_ref()
        .take(count as usize)
        .last()
        .unwrap_or_default();
    let min_length = MIN_DURATION.max(last + Duration::from_nanos(1));
    match schedule.next() {
        Some(next) => next.max(min_length),
        // The workload has no more operations, and the user has not asked for a time.
        None if limit == MAX_DURATION => min_length,
        None => limit,
    }
}
