//! The runs of a suite that failed or could not be audited.

use telegraft_formats::results::{
    AuditResult, FailureKind, FailureRow, Operation, ResultDir, ResultsError, Row as _, RunRow,
    RunVerdict,
};

use super::SuiteTotals;
use crate::jobs::{JobContext, JobError, Progress};

impl SuiteTotals {
    /// Counts, prints and records a run that ended without results.
    pub(super) fn add_failure(
        &mut self,
        failure: FailureRow,
        context: &JobContext,
        progress: &Progress,
    ) -> Result<(), JobError> {
        self.failed += 1;
        self.violated += usize::from(failure.kind == FailureKind::Violation);
        self.has_repeatable_failure |= failure.kind == FailureKind::Error;
        progress.done(&format!("⚠ {} failed: {}", failure.run_id, failure.reason));
        context.results.append_if_any(&[failure])?;
        Ok(context.send_results()?)
    }
}

/// Returns the recorded failures of one kind. An unreadable row is an error, because it may be a
/// violation.
pub(super) fn recorded(
    results: &ResultDir,
    kind: FailureKind,
) -> Result<Vec<FailureRow>, ResultsError> {
    let mut rows: Vec<FailureRow> = Vec::new();
    if results.path().join(FailureRow::FILE).exists()
        && let Some(problem) = results.for_each(|_, row| rows.push(row))?.first()
    {
        return Err(ResultsError::Unreadable(problem.clone()));
    }
    rows.retain(|row| row.kind == kind);
    Ok(rows)
}

/// Returns the finished runs whose audit was not possible. ⚠ No other finished run may be repeated.
pub(super) fn unaudited(results: &ResultDir) -> Result<Vec<FailureRow>, ResultsError> {
    let mut rows = Vec::new();
    results.for_each(|_, row: RunRow| {
        if row.op == Operation::All
            && row.verdict == RunVerdict::AuditFailed
            && let Some(reason) = row.audit.as_str().strip_prefix(AuditResult::IMPOSSIBLE)
        {
            rows.push(FailureRow::new(
                &row.run_id,
                row.system.as_str(),
                FailureKind::Unaudited,
                reason,
            ));
        }
    })?;
    Ok(rows)
}
