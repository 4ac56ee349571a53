//! The result of the check for regressions in one sentence.

use telegraft_formats::workload::counted;

use super::change::ranges;
use super::sentence::row_weight;
use crate::compare::comparison::Comparison;
use crate::compare::control::MachineDrift;
use crate::compare::judgement::{Judgement, Regressions};
use crate::compare::pairs::PairKind;
use crate::compare::rows::MetricRow;
use crate::compare::stalls::Stalls;
use crate::compare::trial::Statistic;
use crate::number::{all_digits, percent_off, sig3};
use crate::prose::listed;
use crate::stats::{Better, Estimate, Verdict};

impl Comparison {
    /// Returns the sentence that matches the judgement.
    pub(super) fn regression_sentence(&self, regressions: &Regressions) -> String {
        let limit = all_digits(regressions.limit * 100.0);
        let baseline = &self.baseline;
        match regressions.judgement() {
            Judgement::Regressed => {
                let rank = |row: &MetricRow| (row.is_main, row_weight(row));
                let rows = regressions.rows.iter().map(|index| &self.rows[*index]);
                let worst_row =
                    rows.reduce(|one, other| if rank(other) > rank(one) { other } else { one });
                let finding = match worst_row {
                    Some(row) => self.full_finding(row),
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
                "The trials show no regression of more than {limit} % against {baseline}. {}.{}{}",
                self.possible_losses_text(),
                match regressions.without_baseline {
                    0 => String::new(),
                    rows => format!(" The baseline has no value in {rows} of the rows."),
                },
                self.unchecked_times_text()
            ),
        }
    }

    fn outages(&self) -> impl Iterator<Item = &MetricRow> {
        let rows = self.rows.iter();
        rows.filter(|row| row.statistic == Statistic::Outage)
    }

    /// Says which times after faults a passed check does not vouch for. It may be empty.
    fn unchecked_times_text(&self) -> String {
        let mut text = String::new();
        let untested = self.outages().filter(|row| !row.is_tested()).count();
        if untested > 0 {
            let configurations = counted(untested, "configuration");
            text += &format!(" The write outage could not be tested in {configurations}.");
        }
        let longer = self
            .rows
            .iter()
            .filter(|row| !row.statistic.is_checked() && row.verdict() == Some(Verdict::Slower));
        if let Some(row) = longer.max_by(|one, other| row_weight(one).total_cmp(&row_weight(other)))
        {
            text += &format!(
                " The limit does not apply to catch-up and join times, but {}{}.",
                self.finding(row),
                self.location_clause(row)
            );
        }
        text
    }

    /// Whether the sentence of the check, or one of its reasons, quotes the row with this index.
    pub(super) fn is_quoted(&self, index: usize, regressions: &Regressions) -> bool {
        let row = &self.rows[index];
        let is_worst = |(statistic, worst): (Statistic, f64)| {
            let interval = row.ratio().and_then(|ratio| ratio.interval);
            statistic == row.statistic
                && interval.is_some_and(|interval| [interval.low, interval.high].contains(&worst))
        };
        regressions.rows.contains(&index)
            || regressions.cited_operations.contains(&row.operation_key())
            || (regressions.judgement() == Judgement::Passed
                && self.possible_losses().any(is_worst))
    }

    /// Returns the worst ratio that the intervals allow, for each statistic in which that is a
    /// loss.
    fn possible_losses(&self) -> impl Iterator<Item = (Statistic, f64)> {
        let under_test = self
            .rows
            .iter()
            .filter(|row| row.pair_kind == PairKind::UnderTest && row.statistic.is_checked());
        ranges(under_test)
            .into_iter()
            .filter_map(|(statistic, range)| match statistic.better() {
                Better::Higher if range.low < 1.0 => Some((statistic, range.low)),
                Better::Lower if range.high > 1.0 => Some((statistic, range.high)),
                Better::Higher | Better::Lower => None,
            })
    }

    /// Says how large a loss the intervals allow.
    fn possible_losses_text(&self) -> String {
        let losses = self.possible_losses().map(|(statistic, worst)| {
            let direction = match statistic.better() {
                Better::Higher => "lower",
                Better::Lower if statistic.is_fault_time() => "longer",
                Better::Lower => "higher",
            };
            format!("{} % {direction} {}", percent_off(worst), statistic.noun())
        });
        let stalls =
            largest_rise(self.stalls.iter().map(Stalls::stall_rate_increase)).map(|rise| {
                format!(
                    "stalls in another {} % of the trials",
                    percent_off(1.0 + rise)
                )
            });
        let outages = self.outages().filter(|row| row.is_tested());
        let outage = largest_rise(outages.filter_map(|row| Some(row.absolute_change?.rise())))
            .map(|rise_ms| format!("{} ms longer write outage", sig3(rise_ms)));
        let losses: Vec<String> = losses.chain(outage).chain(stalls).collect();
        match losses.as_slice() {
            [] => "The CIs rule out any slowdown".to_owned(),
            losses => format!("The CIs do not rule out {}", listed(losses, "or")),
        }
    }

    /// Describes a change of `null`:
    /// `machine drift: in after, null has 40 % lower throughput in chat`.
    pub(in crate::compare) fn describe_drift(&self, change: MachineDrift<'_>) -> String {
        let row = change.row;
        let system = &row.system;
        let verb = super::sentence::predicate(row.into(), None);
        let [_, second] = &self.short_names;
        format!(
            "machine drift: in {second}, {system} {verb} in {}",
            row.workload
        )
    }
}

/// Returns the largest rise that the intervals allow, if they allow any.
fn largest_rise(rises: impl Iterator<Item = Estimate>) -> Option<f64> {
    let highs = rises.filter_map(|rise| Some(rise.interval?.high));
    highs.filter(|high| *high > 0.0).reduce(f64::max)
}
