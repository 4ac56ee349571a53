//! The few columns of `runs.csv` that say which runs it has, and what their audits found.

use serde::{Deserialize, Serialize};
use telegraft_formats::results::{
    AuditResult, BadValue, FailureKind, FailureRow, OrOther, Row, RunRow, SCHEMA_VERSION,
};

use crate::input::shards::split_shard_texts;

/// A part of a row, which can be read even if the row's metrics are damaged.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct AuditRow {
    schema_version: u32,
    pub(crate) run_id: String,
    pub(crate) system: String,
    pub(crate) audit: OrOther<AuditResult>,
}

impl AuditRow {
    /// Returns the violation of a run that has no results, if it found one.
    pub(super) fn from_failure(row: &FailureRow) -> Option<AuditRow> {
        if row.kind != FailureKind::Violation {
            return None;
        }
        Some(AuditRow {
            schema_version: SCHEMA_VERSION,
            run_id: row.run_id.clone(),
            system: row.system.clone(),
            audit: OrOther::Other(row.reason.clone()),
        })
    }
}

/// Whether an audit found a consistency violation.
pub(crate) fn is_violation(audit: &OrOther<AuditResult>) -> bool {
    let is_finding = |text: &str| !text.is_empty() && !text.starts_with(AuditResult::IMPOSSIBLE);
    !audit.is_known()
        && split_shard_texts(audit.as_str())
            .into_iter()
            .any(is_finding)
}

impl Row for AuditRow {
    const FILE: &'static str = RunRow::FILE;

    fn check(&self) -> Result<(), BadValue> {
        Ok(())
    }
}
