//! The result of the check for regressions in one sentence.

use super::sentence::weight_of;
use crate::compare::comparison::Comparison;
use crate::compare::control::MachineChange;
use crate::compare::judgement::{Judgement, Regressions};
use crate::compare::pairs::Subject;
use crate::compare::rows::MetricRow;
use crate::number::plain;
use crate::stats::Verdict;

impl Comparison {
    /// Returns the sentence that matches the judgement.
    pub(super) fn sentence_of_check(&self, found: &Regressions) -> String {
        let (limit, baseline) = (plain(found.limit * 100.0), &self.baseline);
        match found.judgement() {
            Judgement::Regressed => {
                let rank = |row: &MetricRow| (row.is_main, weight_of(row));
                let rows = found.rows.iter().map(|at| &self.rows[*at]);
                let worst = rows
                    .reduce(|one, other| if rank(other) > rank(one) { other } else { one })
                    .expect("a regression has a row");
                let others = match found.rows.len() - 1 {
                    0 => String::new(),
                    1 => "; 1 other row regressed, too".to_owned(),
                    count => format!("; {count} other rows regressed, too"),
                };
                let finding = self.finding(worst) + &self.place(worst) + &self.since(worst);
                format!("Regression of more than {limit} %: {finding}{others}.")
            }
            Judgement::Incomplete => {
                let why = match found.not_judged.as_slice() {
                    [] => "nothing could be judged".to_owned(),
                    [only] => only.clone(),
                    [first, others @ ..] => format!("{first}; and {} more", others.len()),
                };
                format!("The check against {baseline} is incomplete: {why}.")
            }
            Judgement::Passed => {
                let is_worse = |row: &&MetricRow| {
                    row.subject == Subject::Product && row.verdict() == Some(Verdict::Slower)
                };
                let worse = match self.rows.iter().filter(is_worse).count() {
                    0 => String::new(),
                    1 => "; 1 row is worse, but may be within the limit".to_owned(),
                    count => format!("; {count} rows are worse, but may be within the limit"),
                };
                format!(
                    "The trials show no regression of more than {limit} % against {baseline}{worse}."
                )
            }
        }
    }

    /// For example `the machine changed: null handles 40 % fewer operations a second in write-heavy`.
    pub(in crate::compare) fn machine_changed(&self, change: MachineChange<'_>) -> String {
        let row = change.row;
        let (system, verb) = (&row.system, super::sentence::verb(row.into(), None));
        let [_, second] = &self.short;
        format!(
            "the machine changed: in {second}, {system} {verb} in {}",
            row.workload
        )
    }
}
