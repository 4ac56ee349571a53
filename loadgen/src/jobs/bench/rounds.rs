//! `--precision`: adds rounds of trials until the intervals are narrow enough.
//!
//! A round is one trial of every configuration. Only the width of the intervals ends the rounds. If the size of a difference
//! did, equal builds would differ more often than the intervals admit.

use std::path::Path;

use telegraft_cluster::say;
use telegraft_formats::suite::{MOST_ROUNDS, Suite, SuiteError};
use telegraft_formats::workload::bounds::MAX_RUNS;

use super::SuiteTotals;
use super::prepared::{PrecisionProgress, PreparedSuite, RunList};
use crate::hosts::blocking;
use crate::jobs::JobError;

/// The minimum number of rounds. Fewer trials often underestimate their own variance.
const FEWEST_ROUNDS: u32 = 10;

/// Returns half the width of the widest interval in a result directory, as a fraction. It is infinite if a row has no interval, and
/// `None` if no trial counts.
pub type MeasureWidth = fn(&Path) -> Option<f64>;

/// The rounds of a suite with a precision.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rounds {
    /// The half width to reach, as a fraction.
    goal: f64,
    pub(super) fewest: u32,
    most: u32,
    has_elections: bool,
}

impl Rounds {
    /// Gives all configurations of `suite` the most trials that they may need.
    pub(super) fn plan(suite: &mut Suite, goal: f64) -> Result<Rounds, SuiteError> {
        let configurations = suite.resolve()?;
        let planned = configurations.iter().map(|each| each.trials);
        let fewest = planned.fold(FEWEST_ROUNDS, u32::max);
        let (most, count) = (fewest.max(MOST_ROUNDS), configurations.len() as u64);
        let has_elections = configurations.iter().any(|each| each.added.elections() > 0);
        let refused = |why: String| Err(SuiteError::Override(why));
        if goal <= 0.0 {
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
            goal,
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
            (self.goal * 1e8).round() / 1e6,
            self.most,
            if self.has_elections {
                " This does not apply to election times."
            } else {
                ""
            }
        )
    }

    /// Makes as many rounds of the runs that are left as the goal needs.
    pub(super) async fn make_until_precise(
        self,
        agenda: &PreparedSuite,
        mut list: RunList,
        measure: MeasureWidth,
    ) -> Result<SuiteTotals, JobError> {
        let (plan, workplace) = (&agenda.plan, &agenda.workplace);
        if !workplace.quiet {
            say!("{}", self.describe());
        }
        let finished = plan
            .runs
            .iter()
            .filter(|run| plan.finished.contains(&run.id));
        let begun = finished.map(|run| run.trial).fold(self.fewest, u32::max);
        let (mut totals, mut left) = (SuiteTotals::default(), list.ids.clone());
        for round in begun..=self.most {
            let due = plan.runs.iter().filter(|run| run.trial <= round);
            let due = due.filter_map(|run| left.take(&run.id)).collect();
            totals.add_round(agenda.make_list(list.split_off(due)).await?);
            // The exit code is decided, and further rounds would repeat the failure.
            if totals.interrupted || totals.failed + totals.violated + totals.not_audited > 0 {
                break;
            }
            let directory = workplace.results.path().to_owned();
            let Some(width) = blocking(move || measure(&directory)).await else {
                totals
                    .notes
                    .push("No trials are added, because none is valid.".to_owned());
                break;
            };
            if width <= self.goal {
                if !workplace.quiet {
                    say!(
                        "The 95 % CIs are within ±{:.1} % after {round} trials.",
                        width * 100.0
                    );
                }
                break;
            }
            // The width of an interval falls with the square root of the number of rounds.
            let needed = f64::from(round) * (width / self.goal).powi(2);
            let rounds = (round..self.most).take_while(|it| f64::from(*it) < needed);
            list.outlook = Some(PrecisionProgress {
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
