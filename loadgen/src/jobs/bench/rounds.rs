//! `--precision`: adds rounds of trials until the confidence intervals are narrow enough.
//!
//! A round is one trial of every configuration. The stopping rule uses only the width of the
//! intervals. Stopping on the size of a difference would inflate the false positive rate.

use std::collections::BTreeSet;
use std::path::Path;

use telegraft_formats::suite::{MOST_ROUNDS, Suite, SuiteError};
use telegraft_formats::workload::bounds::MAX_RUNS;
use telegraft_types::say;

use super::SuiteTotals;
use super::plan::Plan;
use super::prepared::{PrecisionProgress, PreparedSuite, RunList};
use crate::jobs::JobError;
use crate::threads::blocking;

/// The minimum number of rounds. Fewer trials often underestimate their own variance.
const MIN_ROUNDS: u32 = 10;

/// Returns half the width of the widest interval in a result directory, as a fraction. It is
/// infinite if a row has no interval, and `None` if no trial is valid.
pub type MeasureWidth = fn(&Path) -> Option<f64>;

/// The rounds of a suite with a precision.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rounds {
    /// The half width to reach, as a fraction.
    target_width: f64,
    pub(super) min_trials: u32,
    max_trials: u32,
    has_elections: bool,
}

impl Rounds {
    /// Gives all configurations of `suite` the most trials that they may need.
    pub(super) fn plan(suite: &mut Suite, target_width: f64) -> Result<Rounds, SuiteError> {
        let configurations = suite.resolve()?;
        let planned = configurations.iter().map(|settings| settings.trials);
        let min_trials = planned.fold(MIN_ROUNDS, u32::max);
        let max_trials = min_trials.max(MOST_ROUNDS);
        let count = configurations.len() as u64;
        let has_elections = configurations
            .iter()
            .any(|settings| settings.extra_settings.elections() > 0);
        let refused = |why: String| Err(SuiteError::Override(why));
        if target_width <= 0.0 {
            return refused("no number of trials reaches a precision of 0%: try 5%".to_owned());
        }
        if count * u64::from(max_trials) > MAX_RUNS {
            return refused(format!(
                "--precision may need {max_trials} trials of all {count} configurations, but a result directory is limited to \
                 {MAX_RUNS} runs: choose fewer, for example with --workload"
            ));
        }
        suite.set_trials(max_trials);
        Ok(Rounds {
            target_width,
            min_trials,
            max_trials,
            has_elections,
        })
    }

    pub(super) fn describe(self) -> String {
        if self.min_trials == self.max_trials {
            return format!(
                "--precision adds no trials beyond the {} planned.",
                self.max_trials
            );
        }
        format!(
            "After {} trials, more follow until the 95 % CIs are within ±{} %, up to {} trials.{}",
            self.min_trials,
            (self.target_width * 1e8).round() / 1e6,
            self.max_trials,
            if self.has_elections {
                " This does not apply to election times."
            } else {
                ""
            }
        )
    }

    /// Returns the round that the job must complete before it measures a width.
    fn first_round(self, plan: &Plan) -> u32 {
        let runs = plan.runs.iter();
        let finished = runs.filter(|run| plan.finished.contains(&run.id));
        finished
            .map(|run| run.trial)
            .fold(self.min_trials, u32::max)
    }

    /// Whether the results in `directory` need no further run.
    pub(super) async fn are_finished(
        self,
        plan: &Plan,
        directory: &Path,
        measure: MeasureWidth,
    ) -> bool {
        let round = self.first_round(plan);
        if plan.runs_left().any(|run| run.trial <= round) {
            return false;
        }
        let directory = directory.to_owned();
        let width = blocking(move || measure(&directory)).await;
        width.is_none_or(|width| width <= self.target_width)
    }

    /// Executes rounds until the target width is reached, a run fails, or no round is left.
    pub(super) async fn execute_until_precise(
        self,
        prepared: &PreparedSuite,
        mut list: RunList,
        measure: MeasureWidth,
    ) -> Result<SuiteTotals, JobError> {
        let PreparedSuite { plan, context, .. } = prepared;
        if !context.quiet {
            say!("{}", self.describe());
        }
        let mut totals = SuiteTotals::default();
        let mut remaining_ids = list.ids.clone();
        for round in self.first_round(plan)..=self.max_trials {
            let round_runs: BTreeSet<String> = plan
                .runs
                .iter()
                .filter(|run| run.trial <= round && remaining_ids.contains(&run.id))
                .map(|run| run.id.clone())
                .collect();
            remaining_ids.retain(|id| !round_runs.contains(id));
            totals.add_round(prepared.execute_list(list.next_round(round_runs)).await?);
            // The exit code is decided, and further rounds would repeat the failure.
            if totals.interrupted
                || totals.has_failed_check
                || totals.failed + totals.violated + totals.not_audited > 0
            {
                break;
            }
            let directory = context.results.path().to_owned();
            let Some(width) = blocking(move || measure(&directory)).await else {
                totals
                    .notes
                    .push("No trials are added, because none is valid.".to_owned());
                break;
            };
            if width <= self.target_width {
                if !context.quiet {
                    say!(
                        "The 95 % CIs are within ±{:.1} % after {round} trials.",
                        width * 100.0
                    );
                }
                break;
            }
            // The width of an interval falls with the square root of the number of rounds.
            let needed = f64::from(round) * (width / self.target_width).powi(2);
            let rounds = (round..self.max_trials).take_while(|next| f64::from(*next) < needed);
            list.precision = Some(PrecisionProgress {
                rounds: rounds.count(),
                width_text: if width.is_finite() {
                    format!("±{:.1} % so far", width * 100.0)
                } else {
                    "a row has no 95 % CI yet".to_owned()
                },
            });
        }
        Ok(totals)
    }
}

impl SuiteTotals {
    fn add_round(&mut self, round: SuiteTotals) {
        self.runs += round.runs;
        self.violated += round.violated;
        self.not_audited += round.not_audited;
        self.failed += round.failed;
        self.has_repeatable_failure |= round.has_repeatable_failure;
        self.has_failed_check |= round.has_failed_check;
        self.interrupted |= round.interrupted;
        self.has_full_disk |= round.has_full_disk;
        self.has_changed_program |= round.has_changed_program;
        self.notes.extend(round.notes);
    }
}
