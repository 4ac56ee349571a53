//! Judges a whole suite by its result directory, so that a resumed suite ends as it would have in
//! one go.

use std::collections::BTreeMap;

use telegraft_formats::results::stress::{Judgement, StressVerdict};
use telegraft_formats::results::{
    AuditResult, FailureKind, Operation, ResultDir, ResultsError, RunRow, RunVerdict,
};
use telegraft_formats::suite;
use telegraft_formats::suite::{Overrides, Suite};

use super::plan::Plan;
use super::{SuiteTotals, failures};
use crate::jobs::goals::{self, Configuration};
use crate::jobs::run::PlannedRun;

/// The suite that `bench` runs without an argument.
const DEFAULT_SUITE: &str = "default";

/// Adds to `totals` the failures from before a resume, and whether all runs meet their SLOs.
pub(super) fn whole_suite(
    plan: &Plan,
    results: &ResultDir,
    totals: &mut SuiteTotals,
) -> Result<(), ResultsError> {
    results.for_each(|_, row: RunRow| {
        if row.op == Operation::All && plan.finished.contains(&row.run_id) {
            totals.add_run_before_resume(&row, results);
        }
    })?;
    for row in failures::recorded(results, FailureKind::Violation)? {
        if plan.finished.contains(&row.run_id) {
            totals.violated += 1;
            let note = format!("{}: before the resume, {}", row.run_id, row.reason);
            totals.notes.push(note);
        }
    }
    let default_suite = if plan.suite.name == DEFAULT_SUITE {
        suite::open(DEFAULT_SUITE, &Overrides::default()).ok()
    } else {
        None
    };
    let mut configurations = BTreeMap::new();
    // Do not judge the baseline: it may miss an SLO that this build was changed to meet.
    for run in plan.runs.iter().filter(|run| !run.is_baseline()) {
        let new_configuration = || Configuration {
            name: &run.settings.name,
            workload: &run.settings.workload,
            runs: Vec::new(),
            tolerates_stalls: default_suite
                .as_ref()
                .is_some_and(|opened| has_slos_and_duration_from(&opened.suite, run)),
        };
        let configuration = configurations
            .entry(&run.settings.name)
            .or_insert_with(new_configuration);
        configuration.runs.push(&run.id);
    }
    let configurations: Vec<_> = configurations.into_values().collect();
    let is_suite = true;
    totals.slos = goals::judge(results, &configurations, is_suite, &mut totals.notes)?;
    Ok(())
}

/// Whether the user has left the run's SLOs and duration as `suite` defines them.
fn has_slos_and_duration_from(suite: &Suite, run: &PlannedRun) -> bool {
    let mut workloads = suite.workloads.iter();
    run.settings.duration == suite.duration
        && workloads.any(|workload| {
            workload.name == run.settings.workload.name && workload.slo == run.settings.workload.slo
        })
}

impl SuiteTotals {
    /// Counts what went wrong in a run from before a resume.
    fn add_run_before_resume(&mut self, row: &RunRow, results: &ResultDir) {
        let id = &row.run_id;
        if row.verdict == RunVerdict::AuditFailed {
            if row.has_lost_quorum_for_good() {
                self.has_failed_check = true;
            } else if row.audit.as_str().starts_with(AuditResult::IMPOSSIBLE) {
                self.not_audited += 1;
            } else {
                self.violated += 1;
            }
            self.notes.push(format!(
                "{id}: its audit failed before the resume: {}",
                row.audit
            ));
        } else if row.is_stress() {
            // The row does not show whether the run was inconclusive, so read the verdict file.
            let verdict = results.read_json::<StressVerdict>(&format!("verdict/{id}.json"));
            let why = match verdict {
                Ok(verdict) if verdict.judgement == Judgement::Consistent => return,
                Ok(verdict) => verdict.reasons.join("; "),
                Err(error) => error.to_string(),
            };
            self.has_failed_check = true;
            self.notes
                .push(format!("{id}: it did not pass before the resume: {why}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::jobs::bench::plan::runs_of;

    #[test]
    fn a_changed_slo_or_duration_no_longer_matches_the_default_suite() {
        let default = suite::open(DEFAULT_SUITE, &Overrides::default())
            .unwrap()
            .suite;
        let (runs, _) = runs_of(&default).unwrap();
        let chat = runs
            .iter()
            .find(|run| !run.settings.workload.slo.is_empty())
            .unwrap();
        assert!(has_slos_and_duration_from(&default, chat));
        let mut longer = chat.clone();
        let mut other_slos = chat.clone();
        longer.settings.duration = Duration::from_secs(60);
        other_slos.settings.workload.slo.remove("inbox");
        assert!(
            !has_slos_and_duration_from(&default, &longer)
                && !has_slos_and_duration_from(&default, &other_slos)
        );
    }
}
