//! Finds regressions: changes for the worse that are larger than a limit.
//!
//! A check that passes because it had no data would be worse than none. So everything that the
//! first side measured must be judged, and whatever could hide a regression makes the check
//! incomplete; see [`Regressions::not_judged`].

use telegraft_formats::results::{Reason, Row as _, RunRow};

use super::comparison::{Compared, Comparison};
use super::judgement::{Judgement, Regressions};
use super::pairs::{Selection, Subject, name};
use super::rows::{MetricRow, Sample, Untestable};
use super::stalls::Stalls;
use super::trial::Statistic;
use super::write::described;
use crate::lists::distinct;
use crate::number::sig3;
use crate::report::wording::phrases::pluralize;
use crate::stats::{ALPHA, Better, MIN_TRIALS, Verdict};

impl Comparison {
    /// Looks for significant losses whose estimates exceed `limit`, a fraction: less than 1 −
    /// `limit` times the throughput, more than 1 + `limit` times the response time, or a share of
    /// stalled trials that is larger by `limit`. The intervals are widened for the number of rows,
    /// and allow for a change of the machine that `null` shows.
    ///
    /// From now on, [`Comparison::sentence`] and all output state the result. A noise threshold
    /// above `limit` is lowered to it.
    pub fn find_regressions(&mut self, limit: f64) -> &Regressions {
        self.noise = self.noise.min(limit);
        let (rows, stalls) = self.compare(Selection::Valid, true);
        self.rows = rows;
        self.stalls = stalls;
        let mut regressions = self.check(&self.rows, &self.stalls, limit);
        regressions
            .not_judged
            .splice(..0, self.why_no_valid_trials());
        regressions.not_judged.extend(self.missing_configurations());
        regressions.not_judged.extend(self.gaps.iter().cloned());
        regressions.not_judged.extend(self.failures());
        if regressions.judgement() == Judgement::Passed && !self.invalid.is_empty() {
            let (rows, stalls) = self.compare(Selection::All, true);
            let with_invalid_runs = self.check(&rows, &stalls, limit);
            let lines = with_invalid_runs
                .found
                .iter()
                .chain(&with_invalid_runs.not_judged);
            let marked = lines.map(|line| format!("including invalid runs, {line}"));
            regressions.not_judged.extend(marked);
        }
        if regressions.judgement() == Judgement::Passed {
            regressions.not_judged = self.unproven_losses(limit);
        }
        // The rows of a configuration often have the same reason.
        regressions.not_judged = distinct(regressions.not_judged);
        self.regressions.insert(regressions)
    }

    /// Judges each row as it was measured, and again as if the machine had kept its speed. A row
    /// regresses if both say so, and passes if neither does.
    fn check(&self, rows: &[MetricRow], stalls: &[Stalls], limit: f64) -> Regressions {
        let mut regressions = Regressions::new(limit);
        let machine = self.machine_change(rows);
        let speed = machine.map_or(1.0, |machine| machine.speed);
        let mut ambiguous = 0;
        for (at, row) in rows.iter().enumerate() {
            if row.subject != Subject::UnderTest {
                continue;
            }
            let is_worse = row.differs() && is_loss(row, limit, 1.0);
            if !row.is_tested() && self.must_be_judged(row) {
                regressions.not_judged.push(self.why_not_judged(row));
            } else if !row.is_tested() {
                regressions.without_baseline += 1;
            } else if machine.is_some() && is_worse != is_loss(row, limit, speed) {
                ambiguous += 1;
            } else {
                regressions.judged += 1;
                if is_worse {
                    regressions.found.push(described(row));
                    regressions.rows.push(at);
                }
            }
        }
        for (at, stalls) in stalls.iter().enumerate() {
            let is_worse =
                stalls.difference.verdict() == Verdict::Slower && stalls.rise().value > limit;
            if is_worse && speed < 1.0 {
                ambiguous += 1;
            } else if is_worse {
                regressions.judged += 1;
                regressions.found.push(self.stalls_described(stalls));
                regressions.stalls.push(at);
            }
        }
        if let Some(machine) = machine
            && ambiguous > 0
        {
            let rows = pluralize(ambiguous, "row");
            let effect = if speed < 1.0 { "explain" } else { "hide" };
            let change = self.machine_changed(machine);
            let line = format!("{change}, which may {effect} a regression in {rows}");
            regressions.not_judged.insert(0, line);
        }
        regressions
    }

    /// Returns the losses that the intervals do not prove, but that must not pass: very large ones,
    /// and those that show only without the stalled trials. One stall among few trials widens an
    /// interval until even a tenfold p99 lies within it. Only two trials may remain without stalls,
    /// so the p-value is used instead of the interval.
    fn unproven_losses(&self, limit: f64) -> Vec<String> {
        let (without_stalls, _) = self.compare(Selection::WithoutStalls, true);
        let mut lines = significant_losses(&without_stalls, limit);
        if lines.is_empty() {
            let gross = gross_losses(&self.rows, limit);
            if !gross.is_empty() {
                return gross;
            }
            lines = gross_losses(&without_stalls, limit);
        }
        lines
            .iter()
            .map(|line| format!("excluding stalled trials, {line}"))
            .collect()
    }

    /// Returns messages for the second side's failed runs and unreadable rows. If both sides come
    /// from the same directories, all runs and rows are checked.
    fn failures(&self) -> Vec<String> {
        let is_checked_side = |side: &str| self.what.has_one_source() || side == self.letters[1];
        let failed = self.invalid.iter();
        let failed = failed.filter(|invalid| invalid.has_failed && is_checked_side(invalid.side));
        let unreadable = self.problems.iter().filter(|(side, problem)| {
            let loses_run = problem.reason != Reason::HalfWrittenLine;
            is_checked_side(side) && problem.file.ends_with(RunRow::FILE) && loses_run
        });
        let failed = failed.map(|invalid| format!("{} failed: {}", invalid.run, invalid.why));
        failed
            .chain(unreadable.map(|(_, problem)| problem.to_string()))
            .collect()
    }

    /// Whether the check is incomplete if this row cannot be judged.
    ///
    /// A workload that kills its leader may have no known p99 in any run, which is accepted. Other
    /// tools inject no faults, and round short latencies to 0, so an unknown or zero value from
    /// them may hide a regression.
    fn must_be_judged(&self, row: &MetricRow) -> bool {
        let first = &row.sides[0];
        first.estimate.is_some() || (self.has_other_tool && first.count() > 0)
    }

    /// Returns why a row has no interval.
    fn why_not_judged(&self, row: &MetricRow) -> String {
        let [a, b] = self.letters;
        let configuration = row.configuration();
        match row.untestable {
            None => {
                let [trials_a, trials_b] = row.sides.each_ref().map(Sample::count);
                let requirement = if trials_a.min(trials_b) < MIN_TRIALS {
                    "each needs"
                } else {
                    "they must share"
                };
                let trials_a = pluralize(trials_a, "valid trial");
                format!(
                    "{configuration}: {trials_a} in {a} and {trials_b} in {b}; {requirement} {MIN_TRIALS}"
                )
            }
            Some(Untestable::Missing(_)) => {
                let mut in_b = self
                    .rows
                    .iter()
                    .filter(|other| other.pair == row.pair && other.sides[1].count() > 0)
                    .peekable();
                if in_b.peek().is_none() {
                    format!("{configuration}: no valid trials in {b}")
                } else if self.has_other_tool || in_b.any(|other| other.op == row.op) {
                    format!(
                        "{configuration}, {} {}: not in {b}",
                        row.op,
                        row.measure.shown()
                    )
                } else {
                    format!("{configuration}: no `{}` operations in {b}", row.op)
                }
            }
            Some(_) => {
                let why = row.why(self.letters).unwrap_or_default();
                format!("{configuration}, {} {}: {why}", row.op, row.measure.shown())
            }
        }
    }

    /// Returns the configurations of the first side that the second lacks. A suite whose
    /// configurations are compared with each other may have some that have no counterpart.
    fn missing_configurations(&self) -> Vec<String> {
        if matches!(self.what, Compared::Setting(_)) {
            return Vec::new();
        }
        let [a, b] = self.letters;
        let only_in_first = self.unpaired.iter().filter(|unpaired| unpaired.side == a);
        let mut lines: Vec<String> = only_in_first
            .map(|unpaired| match self.what {
                Compared::Halves => format!("{}: too few valid trials", unpaired.configuration),
                _ => format!("{}: not in {b}", unpaired.configuration),
            })
            .collect();
        for row in self.trend.iter().flat_map(|trend| &trend.rows) {
            let is_in_first = row.values.first().is_some_and(|sample| sample.count() > 0);
            if row.change.is_none() && is_in_first {
                lines.push(format!("{}: not in {b}", name(&row.workload, &row.system)));
            }
        }
        lines
    }
}

/// Whether a system under test has an estimated loss beyond both `limit` and the noise threshold.
fn has_estimated_loss(row: &MetricRow, limit: f64) -> bool {
    row.subject == Subject::UnderTest
        && row.difference.is_some_and(|difference| {
            exceeds(
                row.measure,
                difference.ratio.value,
                limit.max(difference.noise),
            )
        })
}

/// Describes the losses whose p-values are significant after a Bonferroni correction.
fn significant_losses(rows: &[MetricRow], limit: f64) -> Vec<String> {
    let mut lines = Vec::new();
    for row in rows {
        let p = row.difference.and_then(|difference| difference.mean.p());
        let is_significant = p.is_some_and(|p| p * (rows.len() as f64) < ALPHA);
        if is_significant && has_estimated_loss(row, limit.max(0.0)) {
            lines.push(described(row));
        }
    }
    lines
}

/// Describes the losses beyond [`gross_loss`], whether they are significant or not.
fn gross_losses(rows: &[MetricRow], limit: f64) -> Vec<String> {
    let mut lines = Vec::new();
    for row in rows {
        if let Some(ratio) = row.ratio()
            && has_estimated_loss(row, gross_loss(row.measure).max(limit))
        {
            let configuration = row.configuration();
            let op = &row.op;
            let noun = row.measure.noun();
            let ratio = sig3(ratio.value);
            lines.push(format!(
                "{configuration}, {op}: the {noun} is {ratio} times the baseline's, but this is inconclusive without more trials"
            ));
        }
    }
    lines
}

/// Returns the loss, as a fraction, beyond which a check cannot pass even if the loss is not
/// significant.
fn gross_loss(measure: Statistic) -> f64 {
    match measure {
        Statistic::OkPerS | Statistic::Arrived | Statistic::P50 => 0.25,
        Statistic::P99 => 1.0,
    }
}

/// Whether a ratio is worse than 1 by more than `limit`.
fn exceeds(measure: Statistic, ratio: f64, limit: f64) -> bool {
    match measure.better() {
        Better::Higher => ratio < 1.0 - limit,
        Better::Lower => ratio > 1.0 + limit,
    }
}

/// Whether the whole interval is a loss and the estimate exceeds the limit, after allowing for a
/// machine that has `speed` times its earlier speed.
fn is_loss(row: &MetricRow, limit: f64, speed: f64) -> bool {
    let machine_factor = match row.measure {
        Statistic::OkPerS => speed,
        Statistic::P50 | Statistic::P99 => 1.0 / speed,
        Statistic::Arrived => 1.0,
    };
    let is_beyond = |ratio: f64, limit| exceeds(row.measure, ratio / machine_factor, limit);
    row.ratio().is_some_and(|ratio| {
        let is_significant = ratio
            .interval
            .is_some_and(|interval| is_beyond(interval.low, 0.0) && is_beyond(interval.high, 0.0));
        is_significant && is_beyond(ratio.value, limit)
    })
}
