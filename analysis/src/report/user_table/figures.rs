//! Names the metric and setting columns of a user's table, and aggregates metrics over trials.

use telegraft_formats::workload::counted;
use telegraft_import::{Basis, Column, Meaning, RunTable, Series};

use crate::number::{Number, mean};
use crate::report::document::text::one_line;
use crate::report::document::{self, Cell};
use crate::report::query::View;
use crate::report::query::dataset::without_interval;
use crate::report::wording::units::{MS, NS, US, Unit, Units};
use crate::stats::{Estimate, Sample};

/// A shorter latency, in its unit, would be shown with too many zeros.
const MIN_SHOWN: f64 = 0.01;

/// A metric column, with its name and units.
pub(super) struct Measure<'t> {
    table: &'t RunTable,
    pub(super) column: &'t Column,
    /// The metric's name in the report.
    pub(super) name: String,
    /// The start of its CSV and JSON keys, before the unit.
    pub(super) key_stem: String,
    pub(super) units: Units,
}

/// The display name of a metric, and the start of its CSV and JSON keys.
pub(super) struct MetricNames {
    pub(super) name: String,
    pub(super) key_stem: String,
}

/// Returns the columns whose meaning `is_wanted`, in the order of a report.
pub(super) fn columns(table: &RunTable, is_wanted: fn(Meaning) -> bool) -> Vec<&Column> {
    let mut found: Vec<&Column> = table.columns.iter().collect();
    found.retain(|column| is_wanted(column.meaning));
    found.sort_by_key(|column| column.meaning);
    found
}

pub(super) fn columns_at<'t>(table: &'t RunTable, positions: &[usize]) -> Vec<&'t Column> {
    positions.iter().map(|at| &table.columns[*at]).collect()
}

/// Returns the cells that a row has in some columns.
pub(super) fn texts<'t>(columns: &[&'t Column], row: usize) -> Vec<&'t str> {
    columns.iter().map(|column| &*column.texts[row]).collect()
}

/// Returns the rate and latency columns that have a value. The first is the main metric.
pub(super) fn measures<'t>(table: &'t RunTable) -> Vec<Measure<'t>> {
    let mut metrics = columns(table, Meaning::is_rate_or_latency);
    metrics.retain(|column| column.numbers.iter().any(Option::is_some));
    metrics.sort_by(|one, other| metric_order(one).cmp(&metric_order(other)));
    let (latencies, rates): (Vec<&Column>, Vec<_>) = metrics
        .iter()
        .partition(|column| column.meaning.is_latency());
    let times = latencies
        .iter()
        .flat_map(|column| column.numbers.iter().flatten().copied());
    // All latencies share a unit, because they share the axis of a plot.
    let latency_units = if times.clone().all(|ms| ms < 1.0) {
        Units::best_fit(MS, &[NS, US, MS], times, MIN_SHOWN)
    } else {
        Units::only(MS)
    };
    let measure = |column: &'t Column| match column.meaning {
        Meaning::Rate => rate_measure(table, column, rates.len() == 1),
        latency => {
            let statistic = latency.to_string();
            let MetricNames { name, key_stem } =
                latency_names(&column.series, &statistic, &statistic.replace('.', ""));
            Measure {
                table,
                column,
                name,
                key_stem,
                units: latency_units,
            }
        }
    };
    metrics.into_iter().map(measure).collect()
}

fn rate_measure<'t>(table: &'t RunTable, column: &'t Column, is_only_rate: bool) -> Measure<'t> {
    let mut measure = measure_from_header(table, column, "rate");
    measure.units = plain_units("");
    if column.series.is_empty() {
        measure.name = "throughput".to_owned();
        measure.units = plain_units("ops/s");
    }
    // The header of a series may say which operations the rate counts, so it stays the name.
    if column.series.is_empty() || is_only_rate && column.basis != Basis::Guessed {
        measure.key_stem = "ops_per_s".to_owned();
    }
    measure
}

/// Adds a column's series to the name and the key of a statistic: `read p99` and `p99_read`.
pub(super) fn latency_names(series: &Series, name: &str, key: &str) -> MetricNames {
    match one_line(series).as_str() {
        "" => MetricNames {
            name: name.to_owned(),
            key_stem: key.to_owned(),
        },
        heading => MetricNames {
            name: format!("{heading} {name}"),
            key_stem: format!("{key}_{}", one_line(series.key_words()).replace(' ', "_")),
        },
    }
}

/// Returns a unit that is never converted, and is not part of a key.
pub(super) fn plain_units(symbol: &'static str) -> Units {
    Units::only(Unit::new(symbol, "", 1.0))
}

/// Returns the errors and successes.
pub(super) fn outcome_measures(table: &RunTable) -> Vec<Measure<'_>> {
    let outcomes = columns(table, Meaning::is_outcome).into_iter();
    outcomes
        .map(|column| measure_from_header(table, column, "outcome"))
        .collect()
}

/// Returns the numeric columns that vary and have no recognised meaning.
pub(super) fn other_measures(table: &RunTable) -> Vec<Measure<'_>> {
    let others = table
        .columns
        .iter()
        .filter(|column| column.is_other_metric());
    others
        .map(|column| measure_from_header(table, column, "other"))
        .collect()
}

fn measure_from_header<'t>(
    table: &'t RunTable,
    column: &'t Column,
    key_prefix: &str,
) -> Measure<'t> {
    let name = one_line(&column.name);
    let needs_unit = has_percentages(column) && !name.contains('%');
    Measure {
        table,
        column,
        key_stem: format!("{key_prefix}_{name}"),
        name,
        units: plain_units(if needs_unit { "%" } else { "" }),
    }
}

/// Sorts rates before latencies, and then by series and statistic.
fn metric_order(column: &Column) -> (bool, &str, Meaning) {
    (column.meaning.is_latency(), &column.series, column.meaning)
}

impl Measure<'_> {
    /// Returns the name that selects this metric in a command.
    pub(super) fn argument(&self, view: &View<'_>) -> String {
        view.metric_argument(&self.name, &self.units.key(&self.key_stem))
    }

    /// Returns the columns of the value and of its interval.
    pub(super) fn columns(&self) -> Vec<document::Column> {
        self.units.columns(&self.key_stem, &self.name, None)
    }

    /// Returns the mean of rates, and the geometric mean of latencies. A latency of 0 has no
    /// logarithm, and gets the plain mean. Copied rows count once.
    pub(super) fn sample(&self, rows: &[usize]) -> Option<Sample> {
        let rows = self.table.rows_without_copies(self.column, rows);
        let trials = self.column.numbers_in(&rows);
        if self.column.meaning.is_latency()
            && let Some(sample) = Sample::geometric_mean(&trials)
        {
            return Some(sample);
        }
        let equally_weighted: Vec<_> = trials.iter().map(|value| (*value, 1.0)).collect();
        Sample::rate(&equally_weighted)
    }

    /// Returns the value of a configuration, in the stored unit; `None` if no trial has one.
    pub(super) fn estimate(&self, rows: &[usize]) -> Option<Estimate> {
        if let Some(sample) = self.sample(rows) {
            return Some(sample.estimate());
        }
        // Zeros and negative numbers have a mean, but no interval.
        let trials = self.column.numbers_in(rows);
        Some(without_interval(mean(&trials)?, trials.len()))
    }

    /// Returns the estimate in the displayed unit.
    pub(super) fn displayed_estimate(&self, rows: &[usize]) -> Option<Estimate> {
        Some(self.units.estimate(self.estimate(rows)?))
    }
}

/// Returns what a report calls a setting.
pub(super) fn setting_name(setting: &Column) -> String {
    match setting.meaning {
        Meaning::Replicas | Meaning::Clients => setting.meaning.to_string(),
        _ => one_line(&setting.name),
    }
}

/// Returns the settings that vary, in an order that is independent of the file's.
pub(super) fn varied(table: &RunTable) -> Vec<&Column> {
    let mut varied = columns(table, Meaning::is_setting);
    varied.retain(|column| column.varies());
    // Recognised settings come before other labels, and text comes before numbers.
    varied.sort_by_cached_key(|column| {
        let is_label = column.meaning == Meaning::Label;
        let is_numeric = !column.has_text();
        (is_label, is_numeric, column.meaning, column.name.clone())
    });
    varied
}

/// Returns some settings of a configuration: `3 replicas, batch 8`.
pub(super) fn phrase(settings: &[&Column], rows: &[usize]) -> String {
    let given = settings
        .iter()
        .filter(|column| !column.texts[rows[0]].is_empty());
    let phrases = given.map(|column| match (column.meaning, column.numbers[rows[0]]) {
        (Meaning::Replicas, Some(count)) => counted(count as usize, "replica"),
        (Meaning::Clients, Some(count)) => counted(count as usize, "client"),
        _ => format!("{} {}", column.name, column.texts[rows[0]]),
    });
    let text = phrases.collect::<Vec<_>>().join(", ");
    if text.is_empty() && !settings.is_empty() {
        format!("no {}", settings[0].name)
    } else {
        text
    }
}

fn has_percentages(column: &Column) -> bool {
    column.texts.iter().any(|text| text.ends_with('%'))
}

/// A whole count keeps all its digits.
pub(super) fn outcome_cell(outcome: Option<f64>) -> Cell {
    match outcome {
        Some(count) if count.fract() == 0.0 => Cell::Number(Number::setting(count)),
        other => Cell::number(other),
    }
}

/// Returns the columns of errors and successes, including those that a command uses as settings.
pub(super) fn outcome_columns(table: &RunTable) -> Vec<&Column> {
    let all = table.columns.iter();
    all.filter(|column| column.has_outcomes()).collect()
}
