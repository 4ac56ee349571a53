//! Detects machine drift between two sides, using `null` as the control.
//!
//! `null` responds without a cluster, so its performance depends only on the machine and the load
//! generator.

use super::comparison::{Compared, Comparison};
use super::rows::MetricRow;
use super::trial::Statistic;
use crate::stats::{Better, Interval};

/// A change in the performance of the system `null` between two sides, which indicates machine
/// drift.
#[derive(Clone, Copy, Debug)]
pub(super) struct MachineDrift<'a> {
    /// The row of `null` that shows the change most clearly.
    pub(super) row: &'a MetricRow,
    /// The second side's speed divided by the first's, taken at the end of its interval that is
    /// farther from 1. This is the largest change that the machine can explain or hide.
    pub(super) speed_ratio: f64,
}

impl Comparison {
    /// Returns the change that `rows` show for `null`. Between the values of a setting, `null` is
    /// no control, because the setting may change its speed too.
    pub(super) fn machine_drift<'a>(&self, rows: &'a [MetricRow]) -> Option<MachineDrift<'a>> {
        if matches!(self.compared, Compared::Setting(_)) {
            return None;
        }
        let controls = || rows.iter().filter(|row| row.is_control());
        let p_value = |row: &MetricRow| {
            row.difference
                .and_then(|difference| difference.p())
                .unwrap_or(1.0)
        };
        // The median of an open loop depends on how fast idle CPUs wake up, so throughput is
        // preferred.
        let has_rate = controls().any(|row| row.statistic == Statistic::OkPerS && row.is_tested());
        let row = controls()
            .filter(|row| row.differs() && (row.statistic == Statistic::OkPerS || !has_rate))
            .min_by(|one, other| p_value(one).total_cmp(&p_value(other)))?;
        let ratio = row.ratio()?;
        let Interval { low, high } = ratio.interval?;
        let farther_bound = if ratio.value < 1.0 { low } else { high };
        let speed_ratio = match row.statistic.better() {
            Better::Higher => farther_bound,
            Better::Lower => 1.0 / farther_bound,
        };
        Some(MachineDrift { row, speed_ratio })
    }
}
