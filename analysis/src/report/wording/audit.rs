//! The result of a configuration's audits.

use serde::{Serialize, Serializer};
use telegraft_formats::results::Measurement;

use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::distinct;
use crate::number::count;
use crate::prose::listed;
use crate::report::document::{Cell, Flag};

/// The result of a configuration's audits, which compare what each replica holds with what was
/// acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Audit {
    /// All audits passed.
    Ok,
    /// An audit found a violation.
    Failed,
    /// Not all runs were audited, and no audit found a violation.
    #[strum(to_string = "ok in {audited}/{of}")]
    Partly {
        /// The number of audited runs.
        audited: usize,
        /// The number of all runs.
        of: usize,
    },
    /// There was no audit.
    Skipped,
}

impl Audit {
    /// Returns the result of all trials, valid or not.
    pub(crate) fn from_group(group: &Group<'_>) -> Self {
        let audited = group.runs.iter().filter(|run| run.audited()).count();
        let of = group.runs.len();
        let has_violation = group
            .runs
            .iter()
            .any(|run| !run.audit_ok_or_skipped() && !run.audit_impossible());
        if has_violation {
            Audit::Failed
        } else if audited == 0 && group.runs.iter().all(|run| run.audit_ok_or_skipped()) {
            Audit::Skipped
        } else if audited == of {
            Audit::Ok
        } else {
            Audit::Partly { audited, of }
        }
    }

    /// Returns a cell, with a mark if something is wrong or missing.
    pub(crate) fn cell(self) -> Cell {
        match self {
            Audit::Ok | Audit::Skipped => Cell::text(self.to_string()),
            Audit::Failed => Cell::text(self.to_string()).marked(Flag::FailedAudit),
            Audit::Partly { .. } => Cell::text(self.to_string()).marked(Flag::Explained),
        }
    }
}

impl Serialize for Audit {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Returns what the audit of a run found; empty if it passed.
pub(crate) fn finding(run: &Run) -> &str {
    let mut audits = run.rows.iter().map(|row| &row.audit);
    let found = audits.find(|audit| !audit.is_known());
    found.map_or("", |audit| audit.as_str())
}

/// Narrows "every acknowledged message" to those that the audits could check.
#[derive(Default)]
pub(crate) struct Retention {
    /// Follows the word "message". It is empty if no message was dropped.
    pub(crate) clause: &'static str,
    /// Follows the claim. It is empty if no message was dropped.
    pub(crate) sentence: String,
}

impl Retention {
    pub(crate) fn has_dropped(&self) -> bool {
        !self.clause.is_empty()
    }

    pub(crate) fn in_runs<'a>(runs: impl Iterator<Item = &'a Run>) -> Retention {
        let mut acknowledged = 0.0;
        let mut dropped = 0.0;
        for run in runs.filter(|run| run.audited()) {
            let measured = |column| run.config().measures.value(column).unwrap_or(0.0);
            acknowledged += measured(Measurement::AcknowledgedMessages);
            dropped += measured(Measurement::DroppedMessages);
        }
        if dropped < 1.0 {
            return Retention::default();
        }
        Retention {
            clause: " that retention had not dropped",
            sentence: format!(
                " The audit could check {} of {} messages.",
                count((acknowledged - dropped) as u64),
                count(acknowledged as u64)
            ),
        }
    }
}

/// Says how many replicas the partial audits read, such as `1 of 3 or 1 of 5`.
pub(crate) fn replicas_audited_in_part<'a>(runs: impl Iterator<Item = &'a Run>) -> Option<String> {
    let counts = distinct(runs.filter_map(Run::audited_in_part));
    if counts.is_empty() {
        return None;
    }
    let texts = counts.iter().map(|(read, all)| format!("{read} of {all}"));
    Some(listed(texts, "or"))
}

/// Names the systems whose audits read only some replicas, if the runs have other systems too.
pub(crate) fn systems_audited_in_part<'a>(runs: impl Iterator<Item = &'a Run>) -> Option<String> {
    let audited: Vec<&Run> = runs.filter(|run| run.audited()).collect();
    let name = |run: &&Run| run.config().system.to_string();
    let in_part = audited.iter().filter(|run| run.audited_in_part().is_some());
    let in_part = distinct(in_part.map(name));
    let has_others = audited.iter().any(|run| !in_part.contains(&name(run)));
    if in_part.is_empty() || !has_others {
        return None;
    }
    Some(listed(&in_part, "and"))
}
