//! Finds regressions: changes for the worse that are larger than a limit.
//!
//! A check that passes because it had no data would be worse than none. So everything that the first
//! side measured must be judged, and the output of other tools must be complete; see
//! [`Regressions::not_judged`].

use std::collections::HashSet;

use super::comparison::{Compared, Comparison};
use super::judgement::Regressions;
use super::pairs::name;
use super::rows::{MetricRow, RowResult, Sample, Untestable};
use super::write::change_and_interval;
use crate::stats::{Better, MIN_TRIALS};

/// Follows a regression that the test does not confirm once it is corrected for the number of rows.
const CHANCE: &str = "; this may be chance, as one of many rows";

impl Comparison {
    /// Looks for rows whose whole 95 % interval is worse than the first side by more than `limit`, a
    /// fraction: less than 1 − `limit` times the throughput, or more than 1 + `limit` times the
    /// response time. The result is also in [`Comparison::json`].
    pub fn find_regressions(&mut self, limit: f64) -> &Regressions {
        let mut found = Regressions {
            limit,
            found: Vec::new(),
            not_judged: Vec::new(),
            judged: 0,
            without_baseline: 0,
            rows: Vec::new(),
        };
        for (at, row) in self.rows.iter().enumerate() {
            let interval = row.ratio.and_then(|ratio| ratio.interval);
            if let Some(interval) = interval {
                found.judged += 1;
                let regressed = match row.metric.better() {
                    Better::Higher => interval.high < 1.0 - limit,
                    Better::Lower => interval.low > 1.0 + limit,
                };
                if regressed {
                    let what = change_and_interval(row);
                    let (place, op) = (row.configuration(), &row.op);
                    let measure = row.metric.shown();
                    // Without the correction for many rows, some of them regress by accident.
                    let chance = if row.differs() { "" } else { CHANCE };
                    found
                        .found
                        .push(format!("{place}, {op} {measure}: {what}{chance}"));
                    found.rows.push(at);
                }
            } else if self.must_be_judged(row) {
                found.not_judged.push(self.why_not_judged(row));
            } else {
                found.without_baseline += 1;
            }
        }
        found.not_judged.extend(self.vanished());
        found.not_judged.extend(self.gaps.iter().cloned());
        // The rows of a configuration often have the same reason.
        let mut known = HashSet::new();
        found.not_judged.retain(|why| known.insert(why.clone()));
        self.regressions.insert(found)
    }

    /// Whether the check is incomplete if this row cannot be judged.
    ///
    /// A workload that kills its leader may have no known p99 in any run. Other tools inject no
    /// faults, and round short latencies to 0, so a value of theirs that is unknown or 0 may hide a
    /// regression.
    fn must_be_judged(&self, row: &MetricRow) -> bool {
        let first = &row.sides[0];
        first.typical.is_some() || self.foreign && first.count() > 0
    }

    /// Returns why a row has no interval.
    fn why_not_judged(&self, row: &MetricRow) -> String {
        let [a, b] = self.letters;
        let place = row.configuration();
        match row.outcome {
            RowResult::Judged(_) => {
                let [of_a, of_b] = row.sides.each_ref().map(Sample::count);
                format!(
                    "{place}: {of_a} valid trials in {a} and {of_b} in {b}; each needs {MIN_TRIALS}"
                )
            }
            RowResult::Untestable(Untestable::Missing(_)) => {
                let in_b =
                    |other: &&MetricRow| other.pair == row.pair && other.sides[1].count() > 0;
                let mut in_b = self.rows.iter().filter(in_b).peekable();
                if in_b.peek().is_none() {
                    format!("{place}: no valid trials in {b}")
                } else if self.foreign || in_b.any(|other| other.op == row.op) {
                    format!("{place}, {} {}: not in {b}", row.op, row.metric.shown())
                } else {
                    format!("{place}: no `{}` operations in {b}", row.op)
                }
            }
            RowResult::Untestable(_) => {
                let why = row.why(self.letters).unwrap_or_default();
                format!("{place}, {} {}: {why}", row.op, row.metric.shown())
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
