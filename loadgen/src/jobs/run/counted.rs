//! Runs that measure a number of operations: `--operations`. Their duration is only a limit.
//!
//! An open loop knows its due times, so it becomes a run of the right length. A closed loop stops at its last answer, and its
//! rate is the count divided by the time until then. Operations from the warm-up would take a part of that time, so the warm-up is
//! a load of its own, which ends with its last answer.

use std::time::Duration;

use telegraft_formats::workload::bounds::{MAX_DURATION, MIN_DURATION};
use telegraft_formats::workload::{Share, Workload};
use telegraft_generator::engine::client::Client;
use telegraft_generator::plan::Scenario;
use tokio::time::{Instant, sleep_until};

use super::{Measured, Run, RunContext, RunError, all};
use crate::hosts::blocking;

impl Run {
    /// Returns this machine's part of the operations, if the run is a closed loop with a count.
    pub(super) fn quota(&self, workload: &Workload) -> Option<u64> {
        let count = self.added.operations().filter(|_| workload.is_closed())?;
        let Share { nth, of } = self.share;
        Some(count.saturating_sub(nth.into()).div_ceil(of.into()))
    }

    /// Returns the run with the times of its measured load.
    pub(super) async fn fitted_to_count(&self, scenario: &Scenario) -> Result<Run, RunError> {
        let mut run = self.clone();
        if self.quota(scenario.workload()).is_some() {
            run.warmup = Duration::ZERO;
        } else if let Some(count) = self.added.operations() {
            let timeline = scenario.timeline(self.seed, self.warmup, self.duration)?;
            let (warmup, limit) = (self.warmup, self.duration);
            let dues =
                timeline.filter_map(move |it| Duration::from_nanos(it.due_ns).checked_sub(warmup));
            run.duration = blocking(move || length_for(count, dues, limit)).await;
            if let Some(why) = scenario.workload().too_short_for_seen(run.duration) {
                return Err(format!("--operations {count} is too few, because {why}").into());
            }
        }
        Ok(run)
    }

    /// Warms the cluster up for a closed loop with a count, from `start_at` on.
    pub(super) async fn warm_up_apart(
        &self,
        scenario: &Scenario,
        context: &RunContext<'_>,
        clients: Vec<Client>,
        start_at: Option<Instant>,
    ) -> Result<Vec<Client>, RunError> {
        match start_at {
            Some(at) if at < Instant::now() => return Err(RunError::SetUpTooLong(at.elapsed())),
            Some(at) => sleep_until(at).await,
            None => {}
        }
        let workload = scenario.workload().clone();
        self.preheat(workload, context, clients, self.warmup).await
    }

    /// Says that a closed loop reached neither of its limits, because the cluster was dead.
    pub(super) fn abandoned(&self, measured: &Measured) -> Option<String> {
        let (quota, counts) = (measured.quota?, all(&measured.collected.total));
        (counts.due() < quota && measured.window.length() < self.duration).then(|| {
            format!(
                "the cluster stopped answering after {} of {quota} operations",
                counts.ok
            )
        })
    }

    /// Returns the rate that an open loop offers in a measured time of this `length`.
    pub(super) fn offered_per_s(&self, scenario: &Scenario, length: Duration) -> Option<f64> {
        if self.added.operations().is_none() {
            return scenario.offered_per_s(self.warmup, self.duration);
        }
        // The trials have different lengths. Rounding gives them the same number for a constant rate.
        let rate = scenario.offered_per_s(self.warmup, length.max(MIN_DURATION))?;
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
