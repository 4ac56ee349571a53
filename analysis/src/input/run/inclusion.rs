//! Which runs the results of a report include: the valid ones, and two kinds of invalid ones.
//!
//! The verdict `invalid:schedule-missed` compares the schedule lag with the run's own p99. So it
//! hits the fast trials, and the valid ones alone would be the slow ones. SLOs and searches
//! use only the valid runs.

use telegraft_formats::results::cause::MAX_BUSY;
use telegraft_formats::results::{RunRow, RunVerdict};

use super::{Run, missed};

/// The flaw of an invalid run that the results include, with a mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display)]
pub(crate) enum MinorFlaw {
    /// The generator started operations a little late. Response times include that lag.
    #[strum(to_string = "schedule lag")]
    ScheduleLag,
    /// A majority served a `load`, but the audit could not reach another replica.
    #[strum(to_string = "not audited")]
    NotAudited,
}

impl Run {
    /// Whether the results include the run.
    pub(crate) fn is_included(&self) -> bool {
        self.valid() || self.minor_flaw().is_some()
    }

    /// Whether the run is invalid only because the job was interrupted. That has one warning, and
    /// casts no doubt on the other trials, so their rows get no mark.
    pub(crate) fn was_interrupted(&self) -> bool {
        self.line().verdict == RunVerdict::Interrupted
            && self.is_complete()
            && self.audit_ok_or_skipped()
    }

    /// Returns the flaw of a run that is invalid, but included.
    pub(crate) fn minor_flaw(&self) -> Option<MinorFlaw> {
        match self.sole_verdict()? {
            RunVerdict::ScheduleMissed if !self.is_probe && self.was_only_a_little_late() => {
                Some(MinorFlaw::ScheduleLag)
            }
            RunVerdict::AuditFailed if self.lacks_only_its_audit() => Some(MinorFlaw::NotAudited),
            _ => None,
        }
    }

    /// With several generators, the verdict may also mean that one of them missed the start.
    fn was_only_a_little_late(&self) -> bool {
        let has_one_generator = self.generators.is_empty() && self.shards.is_none();
        has_one_generator && self.audit_ok_or_skipped() && self.line().has_short_schedule_lag()
    }

    /// The audit's verdict comes first and hides all others, so this checks the errors and the
    /// generator too.
    fn lacks_only_its_audit(&self) -> bool {
        let line = self.line();
        let share_of_errors = self.total(missed) as f64 / self.total(scheduled) as f64;
        let has_few_errors = self.total(|row| row.ok) > 0
            && self
                .error_limit
                .is_some_and(|limit| share_of_errors <= limit);
        let generator_kept_up = line.generator_busy <= Some(MAX_BUSY)
            && (line.schedule_lag_p99_us.is_none() || line.has_short_schedule_lag());
        line.is_load()
            && line.has_unreachable_replica()
            && !line.has_unreachable_majority()
            && self.audit_impossible()
            && has_few_errors
            && generator_kept_up
    }
}

fn scheduled(row: &RunRow) -> u64 {
    row.ok.saturating_add(missed(row))
}
