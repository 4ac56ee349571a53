//! Whether a run is valid: its audit, its verdict, and whether it is complete.

use telegraft_formats::results::{AuditResult, EventKind, RunLine, RunVerdict, Word as _};

use super::{Run, Shards};
use crate::input::audit_row::is_violation;
use crate::input::system::is_null_system;
use crate::lists::distinct;

/// Precedes the missing rows and shards in a verdict.
pub(crate) const INCOMPLETE: &str = "incomplete: ";

impl Run {
    /// Returns what the audits of the rows found, or `ok`.
    pub(crate) fn audits(&self) -> String {
        non_default_values(self.rows.iter().map(|row| row.audit.as_str()), "ok")
    }

    /// Whether the audit found nothing wrong, or was skipped.
    pub(crate) fn audit_ok_or_skipped(&self) -> bool {
        self.rows.iter().all(|row| row.audit.is_known())
    }

    /// Whether the audit could not be done, and no violation was seen.
    pub(crate) fn audit_impossible(&self) -> bool {
        !self.audit_ok_or_skipped() && !self.rows.iter().any(|row| is_violation(&row.audit))
    }

    /// Whether the run measured a cluster whose replicas can be audited.
    pub(crate) fn has_replicas_to_audit(&self) -> bool {
        !is_null_system(self.config())
    }

    /// Whether there was an audit and it found nothing wrong.
    pub(crate) fn audited(&self) -> bool {
        self.rows.iter().all(|row| row.audit == AuditResult::Ok)
    }

    /// Returns the number of audited replicas and of all replicas, if the audit did not read all of
    /// them. The replicas that were added during the run count too.
    pub(crate) fn audited_in_part(&self) -> Option<(usize, usize)> {
        let row = self.config();
        let audited = row.audited_replicas?;
        let added = self.events.iter().filter(|row| row.event == EventKind::Add);
        let replicas = row.replicas.saturating_add(added.count());
        if self.audited() && audited < replicas {
            Some((audited, replicas))
        } else {
            None
        }
    }

    /// Whether no row and no shard is missing.
    pub(crate) fn is_complete(&self) -> bool {
        self.missing_ops.is_empty() && self.shards.as_ref().is_none_or(Shards::complete)
    }

    /// Whether the run is complete, and neither its verdict nor its audit found anything wrong.
    pub(crate) fn valid(&self) -> bool {
        let late_verdicts = [RunVerdict::ScheduleMissed, RunVerdict::GeneratorSaturated];
        let is_late_but_met_slo = |row: &RunLine| {
            self.met_slo && late_verdicts.iter().any(|verdict| row.verdict == *verdict)
        };
        let rows_are_valid = self
            .rows
            .iter()
            .all(|row| row.counts() || is_late_but_met_slo(row));
        self.is_complete() && self.audit_ok_or_skipped() && rows_are_valid
    }

    /// Whether the run would be valid if any number of its operations were allowed to fail.
    pub(crate) fn is_valid_but_for_errors(&self) -> bool {
        let is_measured = |row: &RunLine| row.counts() || row.verdict == RunVerdict::Errors;
        self.is_complete() && self.audit_ok_or_skipped() && self.rows.iter().all(is_measured)
    }

    /// Whether the run would be valid if its other shards were there.
    pub(crate) fn only_lacks_shards(&self) -> bool {
        let only_some_are_missing = |shards: &Shards| {
            shards.found.len() < shards.expected_count as usize && shards.problems.len() == 1
        };
        let is_otherwise_valid =
            self.audit_ok_or_skipped() && self.rows.iter().all(|row| row.counts());
        self.shards.as_ref().is_some_and(only_some_are_missing)
            && self.missing_ops.is_empty()
            && is_otherwise_valid
    }

    /// Returns the different verdicts of the rows, and what is missing.
    pub(crate) fn verdict(&self) -> String {
        let valid = RunVerdict::Valid.name();
        let verdict = non_default_values(self.rows.iter().map(|row| row.verdict.as_str()), valid);
        let mut problems = Vec::new();
        if let Some(shards) = &self.shards
            && !shards.complete()
        {
            problems.push(shards.problem_text());
        }
        if let Some(missing_rows) = self.missing_rows() {
            problems.push(missing_rows);
        }
        let problems = problems.join("; ");
        if problems.is_empty() {
            verdict
        } else if self.rows.iter().all(|row| row.verdict == RunVerdict::Valid) {
            format!("{INCOMPLETE}{problems}")
        } else {
            format!("{verdict}; {INCOMPLETE}{problems}")
        }
    }

    /// Returns the verdict that all invalid rows share, or `Valid` if there are none. Returns
    /// `None` if the run is incomplete, or its verdicts differ or are unknown.
    pub(crate) fn sole_verdict(&self) -> Option<RunVerdict> {
        if !self.is_complete() {
            return None;
        }
        let mut invalid = self
            .rows
            .iter()
            .map(|row| row.verdict.known())
            .filter(|verdict| *verdict != Some(RunVerdict::Valid));
        let first = invalid.next().unwrap_or(Some(RunVerdict::Valid))?;
        if invalid.any(|other| other != Some(first)) {
            return None;
        }
        Some(first)
    }

    /// Lists the missing rows: `its row "all" is missing`. None if no row is missing.
    pub(crate) fn missing_rows(&self) -> Option<String> {
        let quoted = self
            .missing_ops
            .iter()
            .map(|op| format!("{:?}", op.as_str()));
        let quoted: Vec<String> = quoted.collect();
        match quoted.as_slice() {
            [] => None,
            [one] => Some(format!("its row {one} is missing")),
            several => Some(format!("its rows {} are missing", several.join(", "))),
        }
    }
}

/// Lists the different values except `default`, or returns `default` if there are no others.
pub(crate) fn non_default_values<'a>(
    values: impl Iterator<Item = &'a str>,
    default: &str,
) -> String {
    let found = distinct(values.filter(|value| *value != default));
    if found.is_empty() {
        return default.to_owned();
    }
    found.join("; ")
}
