//! Finds regressions: changes for the worse that are larger than a limit.
//!
//! A check that passes because it had no data would be worse than none. So everything that the first
//! side measured must be judged, and whatever could hide a regression makes the check incomplete; see
//! [`Regressions::not_judged`].

use std::collections::HashSet;

use telegraft_loadgen::results::{Reason, Row as _, RunRow};

use super::comparison::{Compared, Comparison};
use super::correction::corrected;
use super::judgement::{Judgement, Regressions};
use super::pairs::{Subject, name};
use super::rows::{MetricRow, RowResult, Sample, Untestable};
use super::trial::Measure;
use super::write::change_and_interval;
use crate::number::sig3;
use crate::stats::{ALPHA, Better, Interval, MIN_TRIALS, Verdict};

/// A row does not pass if it may be this many times worse than the limit allows.
const MOST_DOUBT: f64 = 2.0;

impl Comparison {
    /// Looks for rows that are worse than the first side by more than `limit`, a fraction: less than
    /// 1 − `limit` times the throughput, or more than 1 + `limit` times the response time. The tests are
    /// corrected for the number of rows, and allow for a change of the machine that `null` shows.
    ///
    /// From now on, [`Comparison::sentence`] and all output state the result. A noise threshold above
    /// `limit` is lowered to it.
    pub fn find_regressions(&mut self, limit: f64) -> &Regressions {
        if limit < self.noise {
            self.noise = limit;
            self.rows = self.rows_of(|pair| &pair.counted);
        }
        let mut found = self.check(&self.rows, limit);
        found.not_judged.splice(..0, self.nothing_counts());
        found.not_judged.extend(self.vanished());
        found.not_judged.extend(self.gaps.iter().cloned());
        found.not_judged.extend(self.failures());
        if found.judgement() == Judgement::Passed && !self.invalid.is_empty() {
            let with_all = self.check(&self.rows_of(|pair| &pair.all), limit);
            let lines = with_all.found.iter().chain(&with_all.not_judged);
            let marked = lines.map(|line| format!("with the runs that do not count, {line}"));
            found.not_judged.extend(marked);
        }
        // The rows of a configuration often have the same reason.
        let mut known = HashSet::new();
        found.not_judged.retain(|why| known.insert(why.clone()));
        self.regressions.insert(found)
    }

    /// Judges each row as it was measured, and again as if the machine had kept its speed. A row
    /// regresses if both tests say so, and passes if neither does.
    fn check(&self, rows: &[MetricRow], limit: f64) -> Regressions {
        let mut found = Regressions::new(limit);
        let machine = self.machine_change(rows);
        let as_measured = beyond_limit(rows, limit, 1.0);
        let on_same_machine = machine.map(|machine| beyond_limit(rows, limit, machine.speed));
        for (at, row) in rows.iter().enumerate() {
            if row.subject != Subject::Product {
                continue;
            }
            let Some(interval) = row.ratio.and_then(|ratio| ratio.interval) else {
                if self.must_be_judged(row) {
                    found.not_judged.push(self.why_not_judged(row));
                } else {
                    found.without_baseline += 1;
                }
                continue;
            };
            let (place, measure) = (row.configuration(), row.measure.shown());
            let line = format!(
                "{place}, {} {measure}: {}",
                row.op,
                change_and_interval(row)
            );
            // The table must show the difference, too.
            let is_worse = as_measured[at] && row.verdict() == Some(Verdict::Slower);
            let machine_decides =
                machine
                    .zip(on_same_machine.as_ref())
                    .is_some_and(|(machine, beyond)| {
                        if machine.speed < 1.0 {
                            is_worse && !beyond[at]
                        } else {
                            !is_worse && beyond[at]
                        }
                    });
            if machine_decides {
                found.blurred_by_machine += 1;
            } else if is_worse {
                found.judged += 1;
                found.found.push(line);
                found.rows.push(at);
            } else if let Some(why) = doubt(row, interval, limit) {
                found.not_judged.push(format!("{line}{why}"));
            } else {
                found.judged += 1;
            }
        }
        if let Some(machine) = machine.filter(|_| found.blurred_by_machine > 0) {
            let count = found.blurred_by_machine;
            let rows = if count == 1 { "row" } else { "rows" };
            let effect = if machine.speed < 1.0 {
                "explain"
            } else {
                "hide"
            };
            let change = self.machine_changed(machine);
            let line = format!("{change}, which may {effect} a loss in {count} {rows}");
            found.not_judged.insert(0, line);
        }
        found
    }

    /// Returns the runs of the second side that failed, and its rows that could not be read. Within one
    /// set of directories, these are all runs and rows.
    fn failures(&self) -> Vec<String> {
        let is_new = |side: &str| self.what.is_inside() || side == self.letters[1];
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
    /// A workload that kills its leader may have no known p99 in any run. Other tools inject no
    /// faults, and round short latencies to 0, so a value of theirs that is unknown or 0 may hide a
    /// regression.
    fn must_be_judged(&self, row: &MetricRow) -> bool {
        let first = &row.sides[0];
        first.estimate.is_some() || row.samples.is_some() || self.foreign && first.count() > 0
    }

    /// Returns why a row has no interval.
    fn why_not_judged(&self, row: &MetricRow) -> String {
        let [a, b] = self.letters;
        let place = row.configuration();
        match row.outcome {
            RowResult::Judged(_) => {
                let [of_a, of_b] = row.sides.each_ref().map(Sample::count);
                let needs = if of_a.min(of_b) < MIN_TRIALS {
                    "each needs"
                } else {
                    "they must share"
                };
                format!(
                    "{place}: {of_a} valid trials in {a} and {of_b} in {b}; {needs} {MIN_TRIALS}"
                )
            }
            RowResult::Untestable(Untestable::Missing(_)) => {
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
            RowResult::Untestable(_) => {
                let why = row.why(self.letters).unwrap_or_default();
                format!("{place}, {} {}: {why}", row.op, row.measure.shown())
            }
        }
    }

    /// Returns the configurations of the first side that the second lacks. A suite whose configurations
    /// are compared with each other may have some that have no counterpart.
    fn vanished(&self) -> Vec<String> {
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

/// Returns the worst ratio that the limit allows if the machine's speed changed by the factor `speed`.
fn bound(measure: Measure, limit: f64, speed: f64) -> f64 {
    match measure {
        Measure::OkPerS => (1.0 - limit) * speed,
        Measure::P50 | Measure::P99 => (1.0 + limit) / speed,
        Measure::Arrived => 1.0 - limit,
    }
}

/// Returns for each row whether the corrected one-sided test puts it beyond its [`bound`].
fn beyond_limit(rows: &[MetricRow], limit: f64, speed: f64) -> Vec<bool> {
    let p = |row: &MetricRow| match row.subject {
        Subject::Product => row.p_of_worse_than(bound(row.measure, limit, speed)),
        Subject::Null | Subject::Mixed => None,
    };
    let is_significant = |p: Option<f64>| p.is_some_and(|p| p < ALPHA);
    corrected(rows, p).into_iter().map(is_significant).collect()
}

/// Says why a row does not pass although it is not shown to regress: it is probably far worse than the limit allows.
///
/// A server that stalls in a few trials has a good typical trial, and shows in the figures of all trials together. A stall
/// in one of few trials of the first side hides a loss in both, but not in the medians.
fn doubt(row: &MetricRow, interval: Interval, limit: f64) -> Option<String> {
    let bound = bound(row.measure, limit, 1.0);
    let is_far = |ratio: f64| match row.measure.better() {
        Better::Higher => ratio < bound / MOST_DOUBT,
        Better::Lower => ratio > bound * MOST_DOUBT && ratio > 1.0 + row.noise,
    };
    let ends = [interval.low, interval.high]
        .into_iter()
        .filter(|_| row.is_main);
    let mut ratios = ends
        .chain(row.ratio.map(|it| it.value))
        .chain(row.ratio_of_medians);
    if row.verdict() != Some(Verdict::WithinNoise) && ratios.any(is_far) {
        return Some(" is too uncertain to pass; measure more trials".to_owned());
    }
    let (a, b) = (row.sides[0].estimate?.value, row.sides[1].estimate?.value);
    is_far(b / a).then(|| {
        let [a, b] = [a, b].map(|it| sig3(row.measure.in_shown_unit(it)));
        format!(", but all trials together give {a} → {b}; look for stalls")
    })
}
