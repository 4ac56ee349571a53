//! The plot of a trend.

use crate::compare::comparison::Comparison;
use crate::compare::pairs::name;
use crate::compare::rows::SideSample;
use crate::compare::trend_rows::{Trend, TrendRow};
use crate::compare::trial::Statistic;
use crate::plots::Plot;
use crate::plots::sweep::DrawnEstimate;
use crate::plots::trend::{self, Measurement, Series};
use crate::report::wording::cells::heading;

impl Comparison {
    /// Draws the trend of each configuration, those with the largest changes first. Returns `None`
    /// if there are only two sides.
    pub(super) fn plot(&self) -> Option<Plot> {
        let trend = self.trend.as_ref()?;
        let same_configuration = |one: &TrendRow, other: &TrendRow| {
            one.workload == other.workload && one.system == other.system
        };
        let configurations = trend.rows.chunk_by(same_configuration);
        let mut series: Vec<Series> = configurations
            .map(|rows| configuration_series(trend, rows))
            .collect();
        series.sort_by(|one, other| largest_change(other).total_cmp(&largest_change(one)));
        let measurement = |side: &crate::compare::trend_rows::TrendSide| Measurement {
            name: side.short_name.clone(),
            letter: side.letter.to_owned(),
        };
        Some(trend::draw(&trend::TrendPlot {
            heading: heading("trend", "Change from the baseline"),
            measurements: trend.sides.iter().map(measurement).collect(),
            series,
        }))
    }
}

fn configuration_series(trend: &Trend, rows: &[TrendRow]) -> Series {
    let total_changes = |statistic| {
        let row = rows
            .iter()
            .find(|row| row.is_total && row.has_ratios && row.statistic == statistic);
        match row {
            Some(row) => changes(&row.values),
            None => vec![None; trend.sides.len()],
        }
    };
    Series {
        label: name(&rows[0].workload, &rows[0].system),
        throughput_percent: total_changes(Statistic::OkPerS),
        p99_percent: total_changes(Statistic::P99),
    }
}

/// Returns the change of each sample against the first one, in percent.
fn changes(samples: &[SideSample]) -> Vec<Option<DrawnEstimate>> {
    let change = |(index, sample): (usize, &SideSample)| {
        let mut ratio = sample.divided_by(&samples[0])?;
        if index == 0 {
            ratio.interval = None;
        }
        Some(ratio.converted(|ratio| (ratio - 1.0) * 100.0).into())
    };
    samples.iter().enumerate().map(change).collect()
}

fn largest_change(series: &Series) -> f64 {
    let changes = series.throughput_percent.iter().chain(&series.p99_percent);
    let sizes = changes.flatten().map(|change| change.value.abs());
    sizes.fold(0.0, f64::max)
}
