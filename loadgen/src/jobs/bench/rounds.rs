//! `--precision`: adds rounds of trials until the confidence intervals are narrow enough.
//!
//! A round is one trial of every configuration. The stopping rule uses only the width of the
//! intervals. Stopping on the size of a difference would inflate the false positive rate.

use std::path::Path;

use telegraft_cluster::say;
use telegraft_formats::suite::{MOST_ROUNDS, Suite, SuiteError};
use telegraft_formats::workload::bounds::MAX_RUNS;

use super::SuiteTotals;
use super::prepared::{PrecisionProgress, PreparedSuite, RunList};
use crate::hosts::blocking;
use crate::jobs::JobError;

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
    pub(super) fewest: u32,
    most: u32,
    has_elections: bool,
}

impl Rounds {
    /// Gives all configurations of `suite` the most trials that they may need.
    pub(super) fn plan(suite: &mut Suite, target_width: f64) -> Result<Rounds, SuiteError> {
        let configurations = suite.resolve()?;
        let planned = configurations.iter().map(|settings| settings.trials);
        let fewest = planned.fold(MIN_ROUNDS, u32::max);
        let most = fewest.max(MOST_ROUNDS);
        let count = configurations.len() as u64;
        let has_elections = configurations
            .iter()
            .any(|settings| settings.added.elections() > 0);
        let refused = |why: String| Err(SuiteError::Override(why));
        if target_width <= 0.0 {
            return refused("no number of trials reaches a precision of 0%: try 5%".to_owned());
        }
        if count * u64::from(most) > MAX_RUNS {
            return refused(format!(
                "--precision may need {most} trials of all {count} configurations, but a result directory is limited to \
                 {MAX_RUNS} runs: choose fewer, for example with --workload"
            ));
        }
        suite.set_trials(most);
        Ok(Rounds {
            target_width,
            fewest,
            most,
            has_elections,
        })
    }

    /// Returns the suite with the minimum number of trials.
    pub(super) fn shortest(self, suite: &Suite) -> Suite {
        let mut suite = suite.clone();
        suite.set_trials(self.fewest);
        suite
    }

    pub(super) fn describe(self) -> String {
        if self.fewest == self.most {
            return format!(
                "--precision adds no trials beyond the {} planned.",
                self.most
            );
        }
        format!(
            "After {} trials, more follow until the 95 % CIs are within ±{} %, up to {} trials.{}",
            self.fewest,
            (self.target_width * 1e8).round() / 1e6,
            self.most,
            if self.has_elections {
                " This does not apply to election times."
            } else {
                ""
            }
        )
    }

    /// Executes rounds until the target width is reached, a run fails, or no round is left.
    pub(super) async fn make_until_precise(
        self,
        prepared: &PreparedSuite,
        mut list: RunList,
        measure: MeasureWidth,
    ) -> Result<SuiteTotals, JobError> {
        let PreparedSuite { plan, context, .. } = prepared;
        if !context.quiet {
            say!("{}", self.describe());
        }
        let finished = plan
            .runs
            .iter()
            .filter(|run| plan.finished.contains(&run.id));
        let begun = finished.map(|run| run.trial).fold(self.fewest, u32::max);
        let mut totals = SuiteTotals::default();
        let mut left = list.ids.clone();
        for round in begun..=self.most {
            let due = plan.runs.iter().filter(|run| run.trial <= round);
            let due = due.filter_map(|run| left.take(&run.id)).collect();
            totals.add_round(prepared.make_list(list.split_off(due)).await?);
            // The exit code is decided, and further rounds would repeat the failure.
            if totals.interrupted || totals.failed + totals.violated + totals.not_audited > 0 {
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
            let rounds = (round..self.most).take_while(|next| f64::from(*next) < needed);
            list.precision = Some(PrecisionProgress {
                rounds: rounds.count(),
                reached: if width.is_finite() {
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
        self.interrupted |= round.interrupted;
        self.notes.extend(round.notes);
    }
}
