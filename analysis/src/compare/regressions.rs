//! Finds regressions: changes for the worse that are larger than a limit.
//!
//! A check that passes because it had no data would be worse than none. So everything that the
//! first side measured must be judged, and whatever could hide a regression makes the check
//! incomplete; see [`Regressions::not_judged`]. The write outage is the exception: it varies too
//! much for that rule, so it can be a regression, but never makes a check incomplete.

use telegraft_formats::results::{Reason, Row as _, RunRow};
use telegraft_formats::workload::counted;

use super::comparison::{Compared, Comparison};
use super::judgement::{Judgement, Regressions};
use super::pairs::{PairKind, Selection, name};
use super::rows::{Correction, MetricRow, SideSample, Untestable};
use super::stalls::Stalls;
use super::trial::Statistic;
use super::write::describe_row;
use crate::lists::distinct;
use crate::number::sig3;
use crate::prose::listed;
use crate::stats::{ALPHA, Better, MIN_TRIALS, Verdict};

impl Comparison {
    /// Looks for significant losses whose estimates exceed `limit`, a fraction: less than 1 −
    /// `limit` times the throughput, more than 1 + `limit` times the response time or the write
    /// outage, or a share of stalled trials that is larger by `limit`. The intervals are widened for
    /// the number of rows, and allow for a change of the machine that `null` shows.
    ///
    /// From now on, [`Comparison::sentence`] and all output state the result. A noise threshold
    /// above `limit` is lowered to it.
    pub fn find_regressions(&mut self, limit: f64) -> &Regressions {
        self.noise = self.noise.min(limit);
        (self.rows, self.stalls) = self.compare(Selection::Included, Correction::Bonferroni);
        let mut regressions = self.check(&self.rows, &self.stalls, limit);
        self.check_outages(&mut regressions);
        if let Some(reason) = self.why_no_trials() {
            regressions.not_judged.insert(0, reason);
        }
        regressions.not_judged.extend(self.missing_configurations());
        regressions.not_judged.extend(self.gaps.iter().cloned());
        regressions.not_judged.extend(self.failures());
        regressions.not_judged.extend(self.disturbed_baselines());
        if regressions.judgement() == Judgement::Passed && !self.invalid.is_empty() {
            self.recheck_with_invalid_runs(&mut regressions);
        }
        if regressions.judgement() == Judgement::Passed {
            self.record_unproven_losses(&mut regressions);
        }
        // The rows of a configuration often have the same reason.
        regressions.not_judged = distinct(regressions.not_judged);
        self.regressions.insert(regressions)
    }

    /// Judges the write outages that could be tested. Timeouts decide them, so machine drift does
    /// not explain a rise.
    fn check_outages(&self, regressions: &mut Regressions) {
        for (index, row) in self.rows.iter().enumerate() {
            let is_outage = row.statistic == Statistic::Outage;
            if !(is_outage && row.pair_kind == PairKind::UnderTest && row.is_tested()) {
                continue;
            }
            let exceeds_limit = match row.absolute_change {
                Some(change) => exceeds(row.statistic, change.resolved_factor(), regressions.limit),
                None => is_loss(row, regressions.limit, 1.0),
            };
            regressions.judged += 1;
            if exceeds_limit && row.verdict() == Some(Verdict::Slower) {
                regressions.found.push(describe_row(row));
                regressions.rows.push(index);
            }
        }
    }

    /// Makes the check incomplete if it would not pass with the invalid runs included.
    fn recheck_with_invalid_runs(&self, regressions: &mut Regressions) {
        let (rows, stalls) = self.compare(Selection::All, Correction::Bonferroni);
        let recheck = self.check(&rows, &stalls, regressions.limit);
        for line in recheck.found.iter().chain(&recheck.not_judged) {
            regressions
                .not_judged
                .push(format!("including invalid runs, {line}"));
        }
        let regressed = recheck
            .rows
            .iter()
            .map(|index| rows[*index].operation_key());
        regressions.cited_operations.extend(regressed);
        regressions
            .cited_operations
            .extend(recheck.cited_operations);
    }

    /// Judges each row of the load as measured, and again corrected for machine drift. A row
    /// regresses if both judgements find a loss, and passes if neither does.
    fn check(&self, rows: &[MetricRow], stalls: &[Stalls], limit: f64) -> Regressions {
        let mut regressions = Regressions {
            limit,
            ..Regressions::default()
        };
        let drift = self.machine_drift(rows);
        let speed_ratio = drift.map_or(1.0, |drift| drift.speed_ratio);
        let mut ambiguous_rows = 0;
        for (index, row) in rows.iter().enumerate() {
            if !must_not_regress(row) {
                continue;
            }
            let is_worse = row.differs() && is_loss(row, limit, 1.0);
            if !row.is_tested() && self.must_be_judged(row) {
                self.record_not_judged(row, &mut regressions);
            } else if !row.is_tested() {
                regressions.without_baseline += 1;
            } else if drift.is_some() && is_worse != is_loss(row, limit, speed_ratio) {
                ambiguous_rows += 1;
            } else {
                regressions.judged += 1;
                if is_worse {
                    regressions.found.push(describe_row(row));
                    regressions.rows.push(index);
                }
            }
        }
        for (index, stalls) in stalls.iter().enumerate() {
            let is_worse =
                stalls.verdict() == Verdict::Slower && stalls.stall_rate_increase().value > limit;
            if is_worse && speed_ratio < 1.0 {
                ambiguous_rows += 1;
            } else if is_worse {
                regressions.judged += 1;
                regressions.found.push(self.describe_stalls(stalls));
                regressions.stalls.push(index);
            }
        }
        if let Some(drift) = drift
            && ambiguous_rows > 0
        {
            let rows = counted(ambiguous_rows, "row");
            let effect = if speed_ratio < 1.0 { "explain" } else { "hide" };
            let change = self.describe_drift(drift);
            let line = format!("{change}, which may {effect} a regression in {rows}");
            regressions.not_judged.insert(0, line);
        }
        regressions
    }

    /// Records the losses that the intervals do not prove, but that must not pass: very large ones,
    /// and those that show only without the stalled trials. One stall among few trials widens an
    /// interval until even a tenfold p99 lies within it. Only two trials may remain without stalls,
    /// so the p-value is used instead of the interval.
    fn record_unproven_losses(&self, regressions: &mut Regressions) {
        const WITHOUT_STALLS: &str = "excluding stalled trials, ";
        let limit = regressions.limit;
        let (unstalled, _) = self.compare(Selection::WithoutStalls, Correction::Bonferroni);
        let candidates = [
            (WITHOUT_STALLS, significant_losses(&unstalled, limit)),
            ("", severe_losses(&self.rows, limit)),
            (WITHOUT_STALLS, severe_losses(&unstalled, limit)),
        ];
        let found = candidates
            .into_iter()
            .find(|(_, losses)| !losses.is_empty());
        let (prefix, losses) = found.unwrap_or_default();
        for (row, text) in losses {
            regressions.not_judged.push(format!("{prefix}{text}"));
            regressions.cited_operations.push(row.operation_key());
        }
    }

    /// Returns messages for the second side's failed runs and unreadable rows. If both sides come
    /// from the same directories, all runs and rows are checked.
    fn failures(&self) -> Vec<String> {
        let is_checked_side =
            |side: &str| self.compared.has_one_source() || side == self.letters[1];
        let failed = self.failed.iter();
        let failed = failed.filter(|invalid| is_checked_side(invalid.side));
        let unreadable = self.problems.iter().filter(|(side, problem)| {
            let loses_run = problem.reason != Reason::HalfWrittenLine;
            is_checked_side(side) && problem.file.ends_with(RunRow::FILE) && loses_run
        });
        let failed = failed.map(|invalid| format!("{} failed: {}", invalid.run, invalid.why));
        failed
            .chain(unreadable.map(|(_, problem)| problem.to_string()))
            .collect()
    }

    /// Returns a message for each disturbed configuration of the first side, which may be so slow
    /// that it hides a regression. Interleaved trials share their disturbances.
    fn disturbed_baselines(&self) -> Vec<String> {
        if self.compared == Compared::Halves {
            return Vec::new();
        }
        let disturbed = self.pairs.iter().filter(|pair| {
            pair.kind == PairKind::UnderTest
                && !pair.baseline_disturbances.is_empty()
                && !pair.is_interleaved()
        });
        let messages = disturbed.map(|pair| {
            format!(
                "{}: the baseline may be distorted by {}, which can hide a regression",
                name(&pair.workload, &pair.system),
                listed(&pair.baseline_disturbances, "and")
            )
        });
        messages.collect()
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

    /// Adds to `regressions` why a row has no interval.
    fn record_not_judged(&self, row: &MetricRow, regressions: &mut Regressions) {
        let [a, b] = self.letters;
        let configuration = row.configuration();
        let reason = match row.untestable {
            None => {
                let [trials_a, trials_b] = row.sides.each_ref().map(SideSample::count);
                let requirement = if trials_a.min(trials_b) < MIN_TRIALS {
                    "each needs"
                } else {
                    "they must share"
                };
                let trials_a = counted(trials_a, "usable trial");
                format!(
                    "{configuration}: {trials_a} in {a} and {trials_b} in {b}; {requirement} {MIN_TRIALS}"
                )
            }
            Some(Untestable::Missing(_)) => {
                let mut rows_in_b = self
                    .rows
                    .iter()
                    .filter(|other| other.pair == row.pair && other.sides[1].count() > 0)
                    .peekable();
                if rows_in_b.peek().is_none() {
                    format!("{configuration}: no valid trials in {b}")
                } else if self.has_other_tool || rows_in_b.any(|other| other.op == row.op) {
                    regressions.cited_operations.push(row.operation_key());
                    format!("{}: not in {b}", row.name())
                } else {
                    format!("{configuration}: no `{}` operations in {b}", row.op)
                }
            }
            Some(Untestable::FaultsInOtherDuration) => format!(
                "{configuration}: the trials have faults, and differ in length; measure {a} and {b} \
                 with the same --duration"
            ),
            Some(_) => {
                regressions.cited_operations.push(row.operation_key());
                let why = row.untestable_reason(self.letters).unwrap_or_default();
                format!("{}: {why}", row.name())
            }
        };
        regressions.not_judged.push(reason);
    }

    /// Returns the configurations of the first side that the second lacks. A suite whose
    /// configurations are compared with each other may have some that have no counterpart.
    fn missing_configurations(&self) -> Vec<String> {
        if matches!(self.compared, Compared::Setting(_)) {
            return Vec::new();
        }
        let [a, b] = self.letters;
        let only_in_first = self.unpaired.iter().filter(|unpaired| unpaired.side == a);
        let mut lines: Vec<String> = only_in_first
            .map(|unpaired| match self.compared {
                Compared::Halves => format!("{}: too few valid trials", unpaired.configuration),
                _ => format!("{}: not in {b}", unpaired.configuration),
            })
            .collect();
        for row in self.trend.iter().flat_map(|trend| &trend.rows) {
            let is_in_first = row.values.first().is_some_and(|sample| sample.count() > 0);
            if row.change.is_none() && is_in_first && !row.statistic.is_fault_time() {
                lines.push(format!("{}: not in {b}", name(&row.workload, &row.system)));
            }
        }
        lines
    }
}

/// Whether a check passes only if it rules out a regression in this row.
fn must_not_regress(row: &MetricRow) -> bool {
    row.pair_kind == PairKind::UnderTest && !row.statistic.is_fault_time()
}

/// Whether a system under test has an estimated loss beyond both `limit` and the noise threshold.
fn has_estimated_loss(row: &MetricRow, limit: f64) -> bool {
    must_not_regress(row)
        && row.difference.is_some_and(|difference| {
            exceeds(
                row.statistic,
                difference.ratio.value,
                limit.max(difference.noise),
            )
        })
}

/// Describes the losses whose p-values are significant after a Bonferroni correction.
fn significant_losses(rows: &[MetricRow], limit: f64) -> Vec<(&MetricRow, String)> {
    let mut losses = Vec::new();
    let tests = rows
        .iter()
        .filter(|row| !row.statistic.is_fault_time())
        .count();
    for row in rows {
        let p = row.difference.and_then(|difference| difference.mean.p());
        let is_significant = p.is_some_and(|p| p * (tests as f64) < ALPHA);
        if is_significant && has_estimated_loss(row, limit.max(0.0)) {
            losses.push((row, describe_row(row)));
        }
    }
    losses
}

/// Describes the losses beyond [`severe_loss_threshold`], whether they are significant or not.
fn severe_losses(rows: &[MetricRow], limit: f64) -> Vec<(&MetricRow, String)> {
    let mut losses = Vec::new();
    for row in rows {
        if let Some(ratio) = row.ratio()
            && has_estimated_loss(row, severe_loss_threshold(row.statistic).max(limit))
        {
            let configuration = row.configuration();
            let op = &row.op;
            let noun = row.statistic.noun();
            let ratio = sig3(ratio.value);
            let text = format!(
                "{configuration}, {op}: the {noun} is {ratio} times the baseline's, but this is inconclusive without more trials"
            );
            losses.push((row, text));
        }
    }
    losses
}

/// Returns the loss, as a fraction, beyond which a check cannot pass even if the loss is not
/// significant.
fn severe_loss_threshold(statistic: Statistic) -> f64 {
    match statistic {
        Statistic::OkPerS | Statistic::DeliveryRatio | Statistic::P50 => 0.25,
        Statistic::P99 => 1.0,
        Statistic::Outage | Statistic::CatchUp | Statistic::JoinTime => f64::INFINITY,
    }
}

/// Whether a ratio is worse than 1 by more than `limit`.
fn exceeds(statistic: Statistic, ratio: f64, limit: f64) -> bool {
    match statistic.better() {
        Better::Higher => ratio < 1.0 - limit,
        Better::Lower => ratio > 1.0 + limit,
    }
}

/// Whether the whole interval is a loss and the estimate exceeds the limit, after allowing for a
/// machine that has `speed_ratio` times its earlier speed.
fn is_loss(row: &MetricRow, limit: f64, speed_ratio: f64) -> bool {
    let machine_factor = match row.statistic {
        Statistic::OkPerS => speed_ratio,
        Statistic::P50 | Statistic::P99 => 1.0 / speed_ratio,
        Statistic::DeliveryRatio | Statistic::Outage | Statistic::CatchUp | Statistic::JoinTime => {
            1.0
        }
    };
    let is_beyond = |ratio: f64, limit| exceeds(row.statistic, ratio / machine_factor, limit);
    row.ratio().is_some_and(|ratio| {
        let is_significant = ratio
            .interval
            .is_some_and(|interval| is_beyond(interval.low, 0.0) && is_beyond(interval.high, 0.0));
        is_significant && is_beyond(ratio.value, limit)
    })
}
