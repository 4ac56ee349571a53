//! Finds regressions: changes for the worse that are larger than a limit.
//!
//! A check that passes because it had no data would be worse than none. So everything that the first
//! side measured must be judged, and whatever could hide a regression makes the check incomplete; see
//! [`Regressions::not_judged`].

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
    /// Looks for significant losses whose estimates exceed `limit`, a fraction: less than 1 − `limit` times the
    /// throughput, more than 1 + `limit` times the response time, or a share of stalled trials that is larger by `limit`.
    /// The intervals are widened for the number of rows, and allow for a change of the machine that `null` shows.
    ///
    /// From now on, [`Comparison::sentence`] and all output state the result. A noise threshold above
    /// `limit` is lowered to it.
    pub fn find_regressions(&mut self, limit: f64) -> &Regressions {
        self.noise = self.noise.min(limit);
        (self.rows, self.stalls) = self.compare(Selection::Counted, true);
        let mut found = self.check(&self.rows, &self.stalls, limit);
        found.not_judged.splice(..0, self.why_no_valid_trials());
        found.not_judged.extend(self.missing_configurations());
        found.not_judged.extend(self.gaps.iter().cloned());
        found.not_judged.extend(self.failures());
        if found.judgement() == Judgement::Passed && !self.invalid.is_empty() {
            let (rows, stalls) = self.compare(Selection::All, true);
            let with_all = self.check(&rows, &stalls, limit);
            let lines = with_all.found.iter().chain(&with_all.not_judged);
            let marked = lines.map(|line| format!("including invalid runs, {line}"));
            found.not_judged.extend(marked);
        }
        if found.judgement() == Judgement::Passed {
            found.not_judged = self.unproven_losses(limit);
        }
        // The rows of a configuration often have the same reason.
        found.not_judged = distinct(found.not_judged);
        self.regressions.insert(found)
    }

    /// Judges each row as it was measured, and again as if the machine had kept its speed. A row
    /// regresses if both say so, and passes if neither does.
    fn check(&self, rows: &[MetricRow], stalls: &[Stalls], limit: f64) -> Regressions {
        let mut found = Regressions::new(limit);
        let machine = self.machine_change(rows);
        let speed = machine.map_or(1.0, |machine| machine.speed);
        let mut blurred = 0;
        for (at, row) in rows.iter().enumerate() {
            if row.subject != Subject::Product {
                continue;
            }
            let is_worse = row.differs() && is_loss(row, limit, 1.0);
            if !row.is_tested() && self.must_be_judged(row) {
                found.not_judged.push(self.why_not_judged(row));
            } else if !row.is_tested() {
                found.without_baseline += 1;
            } else if machine.is_some() && is_worse != is_loss(row, limit, speed) {
                blurred += 1;
            } else {
                found.judged += 1;
                found.found.extend(is_worse.then(|| described(row)));
                found.rows.extend(is_worse.then_some(at));
            }
        }
        for (at, stalls) in stalls.iter().enumerate() {
            let is_worse =
                stalls.difference.verdict() == Verdict::Slower && stalls.rise().value > limit;
            if is_worse && speed < 1.0 {
                blurred += 1;
            } else if is_worse {
                found.judged += 1;
                found.found.push(self.stalls_described(stalls));
                found.stalls.push(at);
            }
        }
        if let Some(machine) = machine.filter(|_| blurred > 0) {
            let rows = pluralize(blurred, "row");
            let effect = if speed < 1.0 { "explain" } else { "hide" };
            let change = self.machine_changed(machine);
            let line = format!("{change}, which may {effect} a regression in {rows}");
            found.not_judged.insert(0, line);
        }
        found
    }

    /// Returns the losses that the intervals do not prove, but that must not pass: very large ones, and those that show
    /// only without the stalled trials. One stall among few trials widens an interval until even a tenfold p99 lies
    /// within it. Only two trials may remain without stalls, so the p-value is used instead of the interval.
    fn unproven_losses(&self, limit: f64) -> Vec<String> {
        let (calm, _) = self.compare(Selection::WithoutStalls, true);
        let is_beyond = |row: &MetricRow, least: f64| {
            let found = row.difference.filter(|_| row.subject == Subject::Product);
            found.is_some_and(|it| {
                exceeds(row.measure, it.ratio.value, least.max(limit).max(it.noise))
            })
        };
        let hidden = |row: &MetricRow| {
            let is_significant = row.difference?.mean.p()? * (calm.len() as f64) < ALPHA;
            (is_significant && is_beyond(row, 0.0)).then(|| described(row))
        };
        let gross = |row: &MetricRow| {
            let (place, op, noun) = (row.configuration(), &row.op, row.measure.noun());
            let ratio = sig3(row.ratio()?.value);
            is_beyond(row, gross_loss(row.measure)).then(|| {
                format!("{place}, {op}: the {noun} is {ratio} times the baseline's, but this is inconclusive without more trials")
            })
        };
        let without = |line| format!("excluding stalled trials, {line}");
        let lines: [Vec<String>; 3] = [
            calm.iter().filter_map(hidden).map(without).collect(),
            self.rows.iter().filter_map(gross).collect(),
            calm.iter().filter_map(gross).map(without).collect(),
        ];
        let first = lines.into_iter().find(|it| !it.is_empty());
        first.unwrap_or_default()
    }

    /// Returns messages for the second side's failed runs and unreadable rows. If both sides come from the same
    /// directories, all runs and rows are checked.
    fn failures(&self) -> Vec<String> {
        let is_new = |side: &str| self.what.has_one_source() || side == self.letters[1];
        let failed = self.invalid.iter();
        let failed = failed.filter(|one| one.has_failed && is_new(one.side));
        let unread = self.problems.iter().filter(|(side, problem)| {
            let loses_run = problem.reason != Reason::HalfWrittenLine;
            is_new(side) && problem.file.ends_with(RunRow::FILE) && loses_run
        });
        let failed = failed.map(|one| format!("{} failed: {}", one.run, one.why));
        failed
            .chain(unread.map(|(_, problem)| problem.to_string()))
            .collect()
    }

    /// Whether the check is incomplete if this row cannot be judged.
    ///
    /// A workload that kills its leader may have no known p99 in any run, which is accepted. Other tools inject no
    /// faults, and round short latencies to 0, so an unknown or zero value from them may hide a regression.
    fn must_be_judged(&self, row: &MetricRow) -> bool {
        let first = &row.sides[0];
        first.estimate.is_some() || self.foreign && first.count() > 0
    }

    /// Returns why a row has no interval.
    fn why_not_judged(&self, row: &MetricRow) -> String {
        let [a, b] = self.letters;
        let place = row.configuration();
        match row.untestable {
            None => {
                let [of_a, of_b] = row.sides.each_ref().map(Sample::count);
                let needs = if of_a.min(of_b) < MIN_TRIALS {
                    "each needs"
                } else {
                    "they must share"
                };
                let of_a = pluralize(of_a, "valid trial");
                format!("{place}: {of_a} in {a} and {of_b} in {b}; {needs} {MIN_TRIALS}")
            }
            Some(Untestable::Missing(_)) => {
                let in_b =
                    |other: &&MetricRow| other.pair == row.pair && other.sides[1].count() > 0;
                let mut in_b = self.rows.iter().filter(in_b).peekable();
                if in_b.peek().is_none() {
                    format!("{place}: no valid trials in {b}")
                } else if self.foreign || in_b.any(|other| other.op == row.op) {
                    format!("{place}, {} {}: not in {b}", row.op, row.measure.shown())
                } else {
                    format!("{place}: no `{}` operations in {b}", row.op)
                }
            }
            Some(_) => {
                let why = row.why(self.letters).unwrap_or_default();
                format!("{place}, {} {}: {why}", row.op, row.measure.shown())
            }
        }
    }

    /// Returns the configurations of the first side that the second lacks. A suite whose configurations
    /// are compared with each other may have some that have no counterpart.
    fn missing_configurations(&self) -> Vec<String> {
        if matches!(self.what, Compared::Setting(_)) {
            return Vec::new();
        }
        let [a, b] = self.letters;
        let alone = self.unpaired.iter().filter(|one| one.side == a);
        let mut lines: Vec<String> = alone
            .map(|one| match self.what {
                Compared::Halves => format!("{}: too few valid trials", one.configuration),
                _ => format!("{}: not in {b}", one.configuration),
            })
            .collect();
        for row in self.trend.iter().flat_map(|trend| &trend.rows) {
            let of_a = row.values.first().is_some_and(|sample| sample.count() > 0);
            if row.change.is_none() && of_a {
                lines.push(format!("{}: not in {b}", name(&row.workload, &row.system)));
            }
        }
        lines
    }
}

/// Returns the loss, as a fraction, beyond which a check cannot pass even if the loss is not significant.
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

/// Whether the whole interval is a loss and the estimate exceeds the limit, after allowing for a machine that has `speed` times
/// its earlier speed.
fn is_loss(row: &MetricRow, limit: f64, speed: f64) -> bool {
    let of_machine = match row.measure {
        Statistic::OkPerS => speed,
        Statistic::P50 | Statistic::P99 => 1.0 / speed,
        Statistic::Arrived => 1.0,
    };
    let is_beyond = |ratio: f64, limit| exceeds(row.measure, ratio / of_machine, limit);
    row.ratio().is_some_and(|ratio| {
        let is_significant = ratio
            .interval
            .is_some_and(|it| is_beyond(it.low, 0.0) && is_beyond(it.high, 0.0));
        is_significant && is_beyond(ratio.value, limit)
    })
}
