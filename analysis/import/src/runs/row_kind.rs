//! Tells a table of runs from a request log and from a time series.

use crate::columns::column::{Basis, Column, groups, groups_by, having};
use crate::error::Refusal;
use crate::names::choices::Choices;
use crate::names::words::{Meaning, Words};
use crate::runs::labels;
use crate::{MAX_TRIALS, RunTable};

pub(crate) fn resembles_request_log(table: &RunTable, choices: &Choices) -> bool {
    let columns = &table.columns;
    let configurations = &table.configurations;
    let mut metrics = having(columns, Meaning::is_rate_or_latency);
    let has_only_raw_latencies = metrics.all(|column| column.meaning == Meaning::Latency);
    if has_only_raw_latencies && table.runs() > configurations.len().min(MAX_TRIALS) {
        return true;
    }
    // A log may have a running mean or rate beside its latencies.
    let is_latency = |column: &Column| choices.meaning(&column.name) == Some(Meaning::Latency);
    let has_many_rows = configurations.iter().any(|rows| rows.len() > MAX_TRIALS);
    has_many_rows && columns.iter().any(is_latency)
}

/// Whether a configuration has very many rows, and no column has trial numbers, a rate or a
/// percentile. A log may have a running mean.
pub(crate) fn is_long_without_signs_of_runs(table: &RunTable) -> bool {
    let describes_run = |column: &Column| match column.meaning {
        Meaning::Latency | Meaning::Mean => false,
        other => other == Meaning::Trial || other.is_rate_or_latency(),
    };
    let is_long = |rows: &Vec<usize>| rows.len() > MAX_TRIALS;
    table.configurations.iter().any(is_long) && !table.columns.iter().any(describes_run)
}

/// Refuses a likely request log. The geometric mean of its rows would hide the tail.
pub(crate) fn refuse_request_log(columns: &[Column]) -> Result<(), Refusal> {
    let metrics = having(columns, Meaning::is_rate_or_latency);
    let (raw_latencies, aggregates): (Vec<_>, Vec<_>) =
        metrics.partition(|column| column.meaning == Meaning::Latency);
    let Some(latency) = raw_latencies.first() else {
        return Ok(());
    };
    let is_chosen = latency.basis == Basis::Chosen;
    // Request numbers, keys and client ids tell rows apart, so they may have become labels.
    let is_id = |column: &Column| {
        column.meaning == Meaning::Label
            && column.basis != Basis::Chosen
            && (column.frequencies().len() > MAX_TRIALS || labels::is_counter(column))
    };
    let settings = having(columns, Meaning::is_setting).filter(|column| !is_id(column));
    // A measured rate differs between trials. A log can only repeat it in each row.
    let row_groups = groups(
        latency.texts.len(),
        settings.chain(aggregates.iter().copied()),
    );
    let is_per_request =
        |name: Words| name.is_clock() || name.has("request status code outcome id");
    let has_log_column = raw_latencies.len() == 1
        && aggregates.is_empty()
        && !is_chosen
        && columns.iter().map(Column::words).any(is_per_request);
    if has_log_column || row_groups.iter().any(|rows| rows.len() > MAX_TRIALS) {
        // A log has no column for each metric, so it could not have the chosen one.
        return Err(if is_chosen && latency.is_pivoted {
            Refusal::ManyValuesOfMetric(latency.name.clone())
        } else {
            Refusal::Requests
        });
    }
    Ok(())
}

/// Refuses a time series. Its rows are not independent trials.
pub(crate) fn refuse_time_series(columns: &[Column]) -> Result<(), Refusal> {
    let mut runs = groups_by(columns, Meaning::identifies_run);
    let is_count = |column: &Column| {
        matches!(
            column.meaning,
            Meaning::Replicas | Meaning::Clients | Meaning::Load | Meaning::Trial
        )
    };
    if !columns.iter().any(is_count) {
        // An unknown measurement may have become a label, and so have split a series.
        runs.push((0..columns[0].texts.len()).collect());
    }
    let is_clock = |column: &&Column| column.is_unknown() && Words::split(&column.name).is_clock();
    for clock in columns.iter().filter(is_clock) {
        if runs.iter().any(|rows| advances_evenly(clock, rows)) {
            return Err(Refusal::TimeSeries(clock.name.clone()));
        }
    }
    Ok(())
}

/// Whether the first few steps of a time column are within 10 % of the first step.
fn advances_evenly(clock: &Column, rows: &[usize]) -> bool {
    let steps: Vec<f64> = rows
        .windows(2)
        .filter_map(|pair| Some(time_at(clock, pair[1])? - time_at(clock, pair[0])?))
        .take(4)
        .collect();
    steps.len() > 1
        && steps
            .iter()
            .all(|step| (step - steps[0]).abs() < steps[0] / 10.0)
}

/// Returns a cell's number, or the seconds of a time of day, which are enough to show even steps.
fn time_at(clock: &Column, row: usize) -> Option<f64> {
    if let Some(number) = clock.numbers[row] {
        return Some(number);
    }
    let seconds = clock.texts[row].split([':', 'Z', '+']).nth(2)?;
    seconds.parse().ok()
}
