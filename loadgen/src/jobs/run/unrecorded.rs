//! Loads that leave no results, for pilot runs and to warm a program up.

use std::time::Duration;

use telegraft_formats::results::{ResultDir, ResultsError};
use telegraft_formats::workload::{Arrival, Think, Workload};
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::collect::Tick;
use telegraft_generator::plan::{Scenario, ScenarioError};

use super::{Loaded, Run, RunError};
use crate::jobs::{RunDurations, SCRATCH};

/// Returns a closed loop with the operations and the first connections of `workload`. It keeps a
/// system busy, and leaves no backlog.
pub(crate) fn as_closed_loop(workload: &Workload) -> Workload {
    Workload {
        arrival: Arrival::Closed {
            clients: workload.connections(),
            think: Think::None,
        },
        polling: None,
        ..workload.clone()
    }
}

impl Run {
    /// Warms a program up with a closed loop for `length`, and returns the clients, whose ledgers
    /// the audit needs. An open loop near the warm program's capacity cannot do that: it would take
    /// minutes to work off the backlog of the cold seconds.
    pub(super) async fn preheat(
        &self,
        workload: Workload,
        clients: Vec<Client>,
        length: Duration,
    ) -> Result<Vec<Client>, RunError> {
        let run = self.without_listeners(workload)?;
        let loading = Box::pin(run.load_unrecorded(clients, length, |_| false));
        Ok(loading.await?.clients)
    }

    /// Returns the same run with another workload. Without listeners, its load does not fix the
    /// window in which deliveries are measured.
    pub(crate) fn without_listeners(&self, mut workload: Workload) -> Result<Run, ScenarioError> {
        workload.listening = None;
        Ok(Run {
            scenario: Scenario::new(workload, self.planned.seed, None)?,
            ..self.clone()
        })
    }

    /// Loads the cluster for `duration`, or until `is_enough` is true for a second's measurements.
    pub(crate) async fn load_unrecorded(
        &self,
        clients: Vec<Client>,
        duration: Duration,
        mut is_enough: impl FnMut(Tick) -> bool,
    ) -> Result<Loaded, RunError> {
        let parent = self.results.path();
        let scratch = tempfile::TempDir::with_prefix_in(SCRATCH, parent)
            .map_err(ResultsError::io("write into", parent))?;
        let warmup = Duration::ZERO;
        let mut run = Run {
            results: ResultDir::create_at(scratch.path())?,
            stop: Stop::default(),
            ..self.with_lengths(RunDurations { warmup, duration })
        };
        // The measured load must not repeat these operations, or its joins would change nothing.
        run.planned.seed = !self.planned.seed;
        run.options.scrapes = false;
        run.options.record = None;
        let on_tick = |tick, _| {
            if !run.stop.is_stopped() && is_enough(tick) {
                run.stop.stop();
            }
        };
        let clients = run.connect(clients, None).await?;
        let start = clients.earliest_start();
        let loading = run.generate(clients, start, on_tick);
        run.stop.on(self.stop.stopped(), loading).await
    }
}
