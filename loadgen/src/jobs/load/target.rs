//! One run on a cluster that is already up. `load` makes one, `find-max` one for each probe.

use telegraft_generator::audit;

use crate::jobs::pilot::{self, Piloted};
use crate::jobs::run::{Run, RunError, RunResult, summary};
use crate::jobs::{JobError, Progress, new_nonce};

/// Takes all steps of the run. Returns `None` if it was interrupted before the load.
///
/// # Errors
/// When the run fails or its results cannot be written.
pub(crate) async fn run_on_target(
    run: &Run,
    progress: &mut Progress,
) -> Result<Option<RunResult>, RunError> {
    let Some(audited) = Box::pin(run.measure(None, progress)).await? else {
        return Ok(None);
    };
    let mut result = run.conclude(audited)?;
    progress.done(&summary(run, &result));
    let findings = match &result.audited.audit {
        audit::Verdict::Violated(findings) => findings.examples().to_vec(),
        audit::Verdict::Impossible(why) => vec![format!("the audit was not possible: {why}")],
        audit::Verdict::Ok { .. } | audit::Verdict::Skipped => Vec::new(),
    };
    result.notes = [findings, result.audited.notes.clone(), result.notes].concat();
    Ok(Some(result))
}

/// Executes the pilot of a run. The pilot gets its own users and rooms, which stay in the cluster.
pub(crate) async fn pilot_on_target(mut run: Run) -> Result<Piloted, JobError> {
    run.options.nonce = new_nonce()?;
    let may_be_cold = false;
    pilot::outcome(
        run.pilot(None, may_be_cold).await,
        &run.planned.id,
        &run.stop,
    )
}
