//! Plots the cumulative distribution of each configuration's latencies.

use std::collections::HashMap;

use super::PlotLayout;
use super::lines::Lines;
use super::picture::{JsonPoint, Picture};
use crate::input::run::sum;
use crate::number::Number;
use crate::plots::cumulative::{self, Curve, Distributions};
use crate::prose::join_non_empty;
use crate::report::document::text::one_line;
use crate::report::query::dataset::{Distribution, Row};
use crate::report::query::selection::Selection;
use crate::report::query::{Output, QueryError};
use crate::report::wording::effects::change::parenthesized;

/// A curve is never further below the distribution than this, in percent. That is less than a
/// pixel, and bounds the number of its points.
const RESOLUTION_PERCENT: f64 = 0.1;

pub(crate) fn draw(
    mut selection: Selection<'_>,
    layout: &PlotLayout,
) -> Result<Output, QueryError> {
    if layout.log.is_some_and(|[_, y]| y) {
        return Err(QueryError::Conflict(
            "--cdf takes only --log x or --log none".to_owned(),
        ));
    }
    let dataset = selection.dataset;
    let mut distributions: HashMap<Row, Distribution> = selection
        .rows
        .iter()
        .filter_map(|row| Some((*row, dataset.distribution(*row)?)))
        .collect();
    add_undrawn_failures(&mut distributions, &selection.outcome_groups());
    let mut points: HashMap<Row, _> = distributions
        .iter()
        .map(|(row, distribution)| (*row, curve_points(distribution)))
        .collect();
    let is_undrawn = |row: &Row| points.get(row).is_some_and(Vec::is_empty);
    selection.undrawn_rows = selection.rows.iter().copied().filter(is_undrawn).collect();
    points.retain(|_, points| !points.is_empty());
    if points.is_empty() {
        return Err(QueryError::Conflict(
            "--cdf needs the latencies of successful operations: valid runs with their histograms (latency/), or a log with a row for each request".to_owned(),
        ));
    }
    selection.keep(|row| points.contains_key(row), "without valid latencies");
    let lines = Lines::one_per_row(&mut selection, &layout.series)?;

    let latency = format!("{} (ms)", dataset.latency_name());
    let [x_name, y_name] = if selection.has_only_elections() {
        ["election time (ms)", "completed elections (%)"]
    } else {
        [latency.as_str(), "completed operations (%)"]
    };
    let curves = lines
        .rows
        .iter()
        .zip(lines.names())
        .map(|(line, label)| Curve {
            label,
            points: points[&line[0]].clone(),
        });
    let mut input = Distributions {
        axes: [layout.x_name(x_name), y_name.to_owned()],
        curves: curves.collect(),
    };
    layout.rename_series(input.curves.iter_mut().map(|curve| &mut curve.label))?;
    layout.rename_y([&mut input.axes[1]])?;

    // The CDF and the p50 use the same latencies, so the p50's warnings apply to the CDF too.
    let annotations = lines.annotate(&selection, dataset.metric("p50").as_slice());
    let mut picture = Picture::new(layout, &selection, annotations);
    let mut ends = input.curves.iter().filter_map(|curve| curve.points.last());
    if ends.any(|(_, percent)| *percent < 100.0) {
        picture
            .messages
            .push("Failed operations keep a curve below 100 %.".to_owned());
    }
    if let Some(note) = zeros_note(&input.curves) {
        // A logarithmic axis has no 0, so only `--log x` gives one.
        let [is_logarithmic, _] = *picture.custom.log.get_or_insert([false, false]);
        if is_logarithmic {
            picture.messages.push(note);
        }
    }
    let heading = layout.heading(&format!("CDF of {x_name}"));
    picture.write(&json_points(&input), |custom| {
        cumulative::draw_custom(&heading, &input, custom)
    })
}

/// If no outcome gets a second curve, each curve stands for its whole configuration. It then counts
/// the failures of the outcomes without a latency too.
fn add_undrawn_failures(distributions: &mut HashMap<Row, Distribution>, groups: &[Vec<Row>]) {
    let mut failed_by_curve = HashMap::new();
    for group in groups {
        let parts = group
            .iter()
            .filter_map(|row| distributions.get_key_value(row));
        let failed: u64 = parts.clone().map(|(_, part)| part.failed).sum();
        let mut drawn = parts.filter(|(_, part)| !part.buckets.is_empty());
        if let Some((row, _)) = drawn.next() {
            failed_by_curve.insert(*row, failed);
        }
        if drawn.next().is_some() {
            return;
        }
    }
    for (row, failed) in failed_by_curve {
        distributions
            .entry(row)
            .and_modify(|curve| curve.failed = failed);
    }
}

/// Gives the share of latencies of 0 in each curve that has some.
fn zeros_note(curves: &[Curve]) -> Option<String> {
    let shares = curves.iter().filter_map(|curve| {
        let (_, percent) = curve.points.first().filter(|(ms, _)| *ms == 0.0)?;
        let label = parenthesized(&[&one_line(&curve.label)]);
        Some(format!("{} %{label}", Number::sig3(*percent)))
    });
    let shares = join_non_empty(shares, ", ");
    if shares.is_empty() {
        return None;
    }
    Some(format!(
        "Latencies of 0 ms are drawn at the start of the logarithmic axis: {shares}."
    ))
}

/// Returns some of the latencies, each with the exact percentage of all operations that took at
/// most so long. The shortest and the longest latency are among them.
fn curve_points(distribution: &Distribution) -> Vec<(f64, f64)> {
    let succeeded = sum(distribution.buckets.iter().map(|(_, count)| *count));
    let total = succeeded.saturating_add(distribution.failed) as f64;
    let mut points: Vec<(f64, f64)> = Vec::new();
    let mut completed = 0_u64;
    for &(ms, count) in &distribution.buckets {
        completed = completed.saturating_add(count);
        let percent = 100.0 * completed as f64 / total;
        let has_risen = points
            .last()
            .is_none_or(|(_, last)| percent - last >= RESOLUTION_PERCENT);
        if has_risen || completed == succeeded {
            points.push((ms, percent));
        }
    }
    points
}

fn json_points(input: &Distributions) -> Vec<JsonPoint<'_>> {
    let mut all = Vec::new();
    for curve in &input.curves {
        for &(ms, percent) in &curve.points {
            all.push(JsonPoint {
                panel: &input.axes[1],
                series: &curve.label,
                x: ms.into(),
                y: Some(percent),
                y_95: None,
            });
        }
    }
    all
}
