//! Pilot runs, which find the warm-up and the measured time that a system needs. They leave no
//! results.
//!
//! `ramp.rs` detects the steady state, and `times.rs` lengthens the suite's times accordingly.
//! `catch_up.rs` counts the operations that readers need for a prefill.

mod catch_up;
mod leftovers;
mod ramp;
mod times;

use telegraft_formats::workload::Arrival;
use telegraft_generator::audit::Verdict;
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::collect::Tick;
use telegraft_types::say;

use super::JobError;
use super::run::{Run, RunError, acknowledged};
use crate::launch::Launcher;
pub(crate) use catch_up::catch_up_operations;
pub(crate) use leftovers::{DIRECTORY, clear_leftovers};
use ramp::{LONGEST_PILOT, Ramp, typical_response};
pub(crate) use ramp::{Settling, at_least};
pub(crate) use times::{ExplicitOptions, MIN_TRIALS};

/// The outcome of a pilot run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Piloted {
    /// How the system reached its steady state; `None` if it did not respond.
    pub(crate) settling: Option<Settling>,
    /// The messages that the cluster has acknowledged.
    pub(crate) messages: u64,
}

/// Returns what a pilot run has found. Only wrong responses end the job, because they may not
/// recur. After another failure, the real runs may succeed, and report their own errors in full.
pub(crate) fn outcome(
    result: Result<Piloted, RunError>,
    id: &str,
    stop: &Stop,
) -> Result<Piloted, JobError> {
    match result {
        Ok(result) => return Ok(result),
        Err(violation @ RunError::WrongInPilot(_)) => return Err(JobError::in_run(id)(violation)),
        Err(_) if stop.is_stopped() => {}
        Err(error) => say!(
            "warning: a pilot run failed, so the warm-up and duration may be too short: {error}"
        ),
    }
    Ok(Piloted::default())
}

impl Run {
    /// Loads the cluster until it reaches a steady state.
    pub(crate) async fn pilot(
        &self,
        launcher: Option<&(dyn Launcher + 'static)>,
        may_be_cold: bool,
    ) -> Result<Piloted, RunError> {
        let mut workload = self.workload().clone();
        if let Arrival::Open { stages, .. } = &mut workload.arrival {
            // A warm-up runs at the rate of the first stage.
            stages.truncate(1);
            stages[0].to = None;
        }
        let mut ramp = Ramp::new(workload.is_closed(), may_be_cold)
            .with_catch_up(catch_up_operations(self.settings()));
        let run = self.without_listeners(workload)?;
        let clients = self.stop.unless_stopped(run.set_up()).await;
        let clients = clients.ok_or(RunError::Interrupted)??;
        let _limiter = self.limit_cpus(launcher)?;
        let planned = self.planned.lengths();
        let on_tick = |tick: Tick| {
            ramp.add(
                tick.counts.answered(),
                typical_response(&tick.counts.response),
            );
            ramp.is_over(planned)
        };
        let loaded = Box::pin(run.load_unrecorded(clients, LONGEST_PILOT, on_tick)).await?;
        let messages = acknowledged(&loaded.clients);
        if let Verdict::Violated(findings) = self.with_verdict(loaded, Verdict::Skipped).audit {
            return Err(RunError::WrongInPilot(findings));
        }
        if self.stop.is_stopped() {
            return Err(RunError::Interrupted);
        }
        if !ramp.is_over(planned) {
            say!(
                "warning: the pilot run of {} reached no steady state in {LONGEST_PILOT:?}. Use a longer --warmup.",
                self.planned.id
            );
        }
        Ok(Piloted {
            settling: ramp.settling(),
            messages,
        })
    }
}
