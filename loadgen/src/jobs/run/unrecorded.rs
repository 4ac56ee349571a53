//! Loads that leave no results, for pilot runs and to warm a program up.

use std::time::Duration;

use telegraft_formats::results::{ResultDir, ResultsError};
use telegraft_formats::workload::{Arrival, Think, Workload};
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::collect::Tick;
use telegraft_generator::plan::Scenario;
use tokio::time::Instant;

use super::{LEAD, Measured, Run, RunContext, RunError};
use crate::jobs::SCRATCH;

/// Returns a closed loop with the operations and the first connections of `workload`. It keeps a system busy, and leaves no backlog.
pub(crate) fn as_closed_loop(workload: &Workload) -> Workload {
    let (clients, think) = (workload.connections(), Think::None);
    Workload {
        arrival: Arrival::Closed { clients, think },
        polling: None,
        ..workload.clone()
    }
}

impl Run {
    /// Warms a program up with a closed loop for `length`, and returns the clients, whose ledgers the audit needs. An open loop near
    /// the warm program's capacity cannot do that: it would take minutes to work off the backlog of the cold seconds.
    pub(super) async fn preheat(
        &self,
        mut workload: Workload,
        context: &RunContext<'_>,
        clients: Vec<Client>,
        length: Duration,
    ) -> Result<Vec<Client>, RunError> {
        // Without listeners, this load does not fix the window in which deliveries are measured.
        workload.listening = None;
        let scenario = Scenario::new(workload, self.seed, None)?;
        let loading =
            Box::pin(self.load_unrecorded(&scenario, context, clients, length, |_| false));
        Ok(loading.await?.clients)
    }

    /// Loads the cluster for `duration`, or until `is_enough` accepts a second.
    pub(crate) async fn load_unrecorded(
        &self,
        scenario: &Scenario,
        context: &RunContext<'_>,
        clients: Vec<Client>,
        duration: Duration,
        mut is_enough: impl FnMut(Tick) -> bool,
    ) -> Result<Measured, RunError> {
        let run = Run {
            warmup: Duration::ZERO,
            duration,
            // The measured load must not repeat these operations, or its joins would change nothing.
            seed: !self.seed,
            ..self.clone()
        };
        let parent = context.results.path();
        let scratch = tempfile::TempDir::with_prefix_in(SCRATCH, parent)
            .map_err(ResultsError::io("write into", parent))?;
        let own = RunContext {
            scraped: false,
            results: &ResultDir::create_at(scratch.path())?,
            stop: &Stop::default(),
            ..*context
        };
        let look = |tick, _| {
            if !own.stop.is_stopped() && is_enough(tick) {
                own.stop.stop();
            }
        };
        let clients = run.connect(scenario, context, clients, None).await?;
        let loading = run.load(scenario, &own, clients, Instant::now() + LEAD, None, look);
        own.stop.on(context.stop.stopped(), loading).await
    }
}
