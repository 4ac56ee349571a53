//! The result of the check for regressions in one sentence.

use super::change::ranges;
use super::sentence::weight_of;
use crate::compare::comparison::Comparison;
use crate::compare::control::MachineChange;
use crate::compare::judgement::{Judgement, Regressions};
use crate::compare::pairs::Subject;
use crate::compare::rows::MetricRow;
use crate::compare::trial::Statistic;
use crate::lists::listed;
use crate::number::{all_digits, percent_off};
use crate::stats::Better;

impl Comparison {
    /// Returns the sentence that matches the judgement.
    pub(super) fn sentence_of_check(&self, regressions: &Regressions) -> String {
        let limit = all_digits(regressions.limit * 100.0);
        let baseline = &self.baseline;
        match regressions.judgement() {
            Judgement::Regressed => {
                let rank = |row: &MetricRow| (row.is_main, weight_of(row));
                let rows = regressions.rows.iter().map(|at| &self.rows[*at]);
                let worst_row =
                    rows.reduce(|one, other| if rank(other) > rank(one) { other } else { one });
                let finding = match worst_row {
                    Some(row) => self.finding(row) + &self.location(row) + &self.since(row),
                    None => self.stalls_finding(&self.stalls[regressions.stalls[0]]),
                };
                let others = match regressions.found.len() - 1 {
                    0 => String::new(),
                    1 => "; 1 other row regressed, too".to_owned(),
                    count => format!("; {count} other rows regressed, too"),
                };
                format!("Regression of more than {limit} %: {finding}{others}.")
            }
            Judgement::Incomplete => {
                let reason = match regressions.not_judged.as_slice() {
                    [] => "nothing could be tested".to_owned(),
                    [only] => only.clone(),
                    [first, others @ ..] => format!("{first}; and {} more", others.len()),
                };
                format!("The check against {baseline} is incomplete: {reason}.")
            }
            Judgement::Passed => format!(
                "The trials show no regression of more than {limit} % against {baseline}. {}.{}",
                self.possible_losses_text(),
                match regressions.without_baseline {
                    0 => String::new(),
                    rows => format!(" The baseline has no value in {rows} of the rows."),
                }
            ),
        }
    }

    /// Whether the sentence of the check, or one of its reasons, quotes the row with this index.
    pub(super) fn is_quoted(&self, at: usize, regressions: &Regressions) -> bool {
        let row = &self.rows[at];
        let name = format!("{}, {}", row.configuration(), row.op);
        let is_worst = |(measure, worst): (Statistic, f64)| {
            let interval = row.ratio().and_then(|ratio| ratio.interval);
            measure == row.measure
                && interval.is_some_and(|interval| [interval.low, interval.high].contains(&worst))
        };
        regressions.rows.contains(&at)
            || regressions
                .not_judged
                .iter()
                .any(|reason| reason.contains(&name))
            || (regressions.judgement() == Judgement::Passed
                && self.possible_losses().any(is_worst))
    }

    /// Returns the worst ratio that the intervals allow, for each measure in which that is a loss.
    fn possible_losses(&self) -> impl Iterator<Item = (Statistic, f64)> {
        let under_test = self
            .rows
            .iter()
            .filter(|row| row.subject == Subject::UnderTest);
        ranges(under_test)
            .into_iter()
            .filter_map(|(measure, range)| match measure.better() {
                Better::Higher => (range.low < 1.0).then_some((measure, range.low)),
                Better::Lower => (range.high > 1.0).then_some((measure, range.high)),
            })
    }

    /// Says how large a loss the intervals allow.
    fn possible_losses_text(&self) -> String {
        let losses = self.possible_losses().map(|(measure, worst)| {
            let direction = if worst < 1.0 { "lower" } else { "higher" };
            format!("{} % {direction} {}", percent_off(worst), measure.noun())
        });
        let largest_rise = self
            .stalls
            .iter()
            .filter_map(|stalls| stalls.rise().interval)
            .map(|interval| interval.high)
            .filter(|high| *high > 0.0)
            .reduce(f64::max);
        let stalls = largest_rise.map(|rise| {
            format!(
                "stalls in another {} % of the trials",
                percent_off(1.0 + rise)
            )
        });
        match losses.chain(stalls).collect::<Vec<_>>().as_slice() {
            [] => "The CIs rule out any slowdown".to_owned(),
            losses => format!("The CIs do not rule out {}", listed(losses, "or")),
        }
    }

    /// Describes a change of `null`:
    /// `machine drift: in after, null has 40 % lower throughput in chat`.
    pub(in crate::compare) fn machine_changed(&self, change: MachineChange<'_>) -> String {
        let row = change.row;
        let system = &row.system;
        let verb = super::sentence::predicate(row.into(), None);
        let [_, second] = &self.short;
        format!(
            "machine drift: in {second}, {system} {verb} in {}",
            row.workload
        )
    }
}
