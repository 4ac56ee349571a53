//! Sums up each configuration of a request log over all its outcomes.

use crate::RunTable;
use crate::columns::column::{Column, groups};
use crate::logs::failures::RowCounts;
use crate::logs::throughput::{Meter, Throughput};

/// The rows of a reduced log that differ only in their outcome, or also in JMeter's sampler.
#[derive(Clone, Debug)]
pub struct Aggregate {
    /// The positions of the rows.
    pub rows: Vec<usize>,
    /// The position of the column of samplers, if this is the total of all samplers.
    pub all_samplers: Option<usize>,
    /// The requests, the failures and the error rate.
    pub counts: RowCounts,
    /// `None` if the log has no times.
    pub throughput: Option<Throughput>,
}

/// What is known about the rows of a reduced log.
pub(crate) struct ReducedLog<'l> {
    pub(crate) columns: &'l [Column],
    pub(crate) rows: &'l [RowCounts],
    pub(crate) meter: Option<Meter<'l>>,
    /// Without a column of outcomes, every request with a latency counts as a success.
    pub(crate) has_outcome: bool,
}

impl ReducedLog<'_> {
    /// Returns the throughput of each row's configuration; `None` if its outcome is unclear.
    pub(crate) fn throughputs(&self) -> Vec<Option<Throughput>> {
        let mut throughputs = vec![None; self.rows.len()];
        for rows in self.groups_without(None) {
            if let Some(aggregate) = self.aggregate(rows, None) {
                for row in aggregate.rows {
                    throughputs[row].clone_from(&aggregate.throughput);
                }
            }
        }
        throughputs
    }

    /// Returns all configurations, with a total after those that differ only in the column of
    /// `samplers`. Returns `None` if some outcome is unclear.
    pub(crate) fn aggregates(&self, samplers: Option<usize>) -> Option<Vec<Aggregate>> {
        let configurations = self.groups_without(None);
        let totals = self.groups_without(samplers);
        let has_totals = totals.len() < configurations.len();
        let mut aggregates = Vec::new();
        for total in totals {
            for rows in &configurations {
                if total.binary_search(&rows[0]).is_ok() {
                    aggregates.push(self.aggregate(rows.clone(), None)?);
                }
            }
            if has_totals {
                aggregates.push(self.aggregate(total, samplers)?);
            }
        }
        Some(aggregates)
    }

    fn groups_without(&self, label: Option<usize>) -> Vec<Vec<usize>> {
        let settings = (0..self.columns.len())
            .filter(|at| self.columns[*at].splits_all_outcomes() && Some(*at) != label)
            .map(|at| &self.columns[at]);
        groups(self.rows.len(), settings)
    }

    fn aggregate(&self, rows: Vec<usize>, all_samplers: Option<usize>) -> Option<Aggregate> {
        let parts = || rows.iter().map(|row| &self.rows[*row]);
        let mut counts = RowCounts::total(parts());
        if parts().all(|part| part.error_percent.is_some()) {
            counts.error_percent = Some(counts.failed_percent());
        } else if self.has_outcome {
            return None;
        }
        let successes = counts.requests - counts.failed;
        Some(Aggregate {
            throughput: self
                .meter
                .as_ref()
                .map(|meter| meter.throughput(&rows, successes)),
            rows,
            all_samplers,
            counts,
        })
    }
}

impl RunTable {
    /// Returns a mean or a percentile of the successes among an aggregate's requests.
    pub fn value_of_successes(&self, statistic: &Column, aggregate: &Aggregate) -> Option<f64> {
        let counts = &self.requests.as_ref()?.rows;
        let mut rows = aggregate.rows.clone();
        rows.retain(|row| !counts[*row].all_failed());
        self.pooled_value(statistic, &rows)
    }
}
