//! Judges a whole suite by its result directory, so that a resumed suite ends as it would have in one go.

use std::collections::{BTreeMap, BTreeSet};

use telegraft_formats::results::stress::{Judgement, StressVerdict};
use telegraft_formats::results::{
    AuditResult, Operation, ResultDir, ResultsError, RunRow, RunVerdict,
};
use telegraft_formats::suite;
use telegraft_formats::suite::{Overrides, Suite};

use super::SuiteTotals;
use super::fresh::Planned;
use crate::jobs::goals::{self, Configuration};

/// The suite that `bench` runs without an argument.
const DEFAULT_SUITE: &str = "default";

/// Adds to `outcome` the failures of the `earlier` runs from before a resume, and whether all `runs` meet their goals.
pub(super) fn all(
    mut outcome: SuiteTotals,
    results: &ResultDir,
    suite: &Suite,
    runs: &[Planned],
    earlier: &BTreeSet<String>,
) -> Result<SuiteTotals, ResultsError> {
    results.for_each(|_, row: RunRow| {
        if row.op == Operation::All && earlier.contains(&row.run_id) {
            outcome.add_earlier(&row, results);
        }
    })?;
    let default = (suite.name == DEFAULT_SUITE)
        .then(|| suite::load(DEFAULT_SUITE, &Overrides::default()).ok())
        .flatten();
    let mut configurations = BTreeMap::new();
    // Do not judge the baseline: it may miss a goal that this build was changed to meet.
    for run in runs.iter().filter(|run| !run.has_baseline()) {
        let new = || Configuration {
            name: &run.configuration,
            workload: &run.workload,
            runs: Vec::new(),
            tolerates_stalls: default.as_ref().is_some_and(|it| is_part_of(it, run)),
        };
        let configuration = configurations.entry(&run.configuration).or_insert_with(new);
        configuration.runs.push(&run.id);
    }
    let configurations: Vec<_> = configurations.into_values().collect();
    outcome.goals = goals::judge(results, &configurations, true, &mut outcome.notes)?;
    Ok(outcome)
}

/// Whether the run has its goals and its length from this suite, and not from the user.
fn is_part_of(suite: &Suite, run: &Planned) -> bool {
    let mut workloads = suite.workloads.iter();
    run.lengths.duration == suite.duration
        && workloads.any(|it| it.name == run.workload.name && it.slo == run.workload.slo)
}

impl SuiteTotals {
    /// Counts what went wrong in a run from before a resume.
    fn add_earlier(&mut self, row: &RunRow, results: &ResultDir) {
        let id = &row.run_id;
        if row.verdict == RunVerdict::AuditFailed {
            if row.audit.as_str().starts_with(AuditResult::IMPOSSIBLE) {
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
    use crate::jobs::bench::plan;

    #[test]
    fn only_the_goals_and_the_length_of_the_default_suite_are_its_own() {
        let default = suite::load(DEFAULT_SUITE, &Overrides::default()).unwrap();
        let runs = plan(&default).unwrap();
        let chat = runs
            .iter()
            .find(|run| !run.workload.slo.is_empty())
            .unwrap();
        assert!(is_part_of(&default, chat));
        let (mut longer, mut other_goals) = (chat.clone(), chat.clone());
        longer.lengths.duration = Duration::from_secs(60);
        other_goals.workload.slo.remove("inbox");
        assert!(!is_part_of(&default, &longer) && !is_part_of(&default, &other_goals));
    }
}
