//! The rows of the table of effects: how the main metric changes along each setting.

use telegraft_formats::run_table::{Meaning, RunTable};

use super::axes::{Axis, Curve, is_numeric};
use super::figures::{Measure, outcome_columns, phrase, setting_name};
use super::{marks, tables};
use crate::lists::text_if;
use crate::report::document::text::one_line;
use crate::report::query::View;
use crate::report::wording::effects::{self, Comparison, Ratio};
use crate::stats::NOISE;

pub(super) struct Effect {
    pub(super) comparison: Comparison,
    /// Shows the ratio. Empty if several settings change, because `--relative-to` takes one.
    pub(super) command: String,
}

/// Compares each rate, or else the first latency.
pub(super) fn compare(
    table: &RunTable,
    view: &View<'_>,
    axes: &[Axis<'_>],
    measures: &[Measure<'_>],
) -> Vec<Effect> {
    let rates = measures
        .iter()
        .filter(|measure| measure.column.meaning == Meaning::Rate);
    let main_measures = &measures[..rates.count().max(1)];
    let mut comparisons = Vec::new();
    for axis in axes {
        for measure in main_measures {
            for curve in &axis.curves {
                comparisons.extend(compare_along(table, view, axis, curve, measure));
            }
        }
    }
    comparisons
}

fn compare_along(
    table: &RunTable,
    view: &View<'_>,
    axis: &Axis<'_>,
    curve: &Curve<'_>,
    measure: &Measure<'_>,
) -> Vec<Effect> {
    // Settings that change together share their effect.
    let mut changing = axis.changing.clone();
    let first_rows = [curve.iter().map(|rows| rows[0]).collect()];
    changing.retain(|setting| setting.varies_in(&first_rows));
    let mut points = Vec::new();
    let mut marked_points = Vec::new();
    let mut samples = Vec::new();
    let mut setting_values = Vec::new();
    for rows in curve {
        if let Some(estimate) = measure.displayed_estimate(rows)
            && !are_failed_requests(table, rows)
        {
            let labels: Vec<&str> = changing
                .iter()
                .map(|setting| setting.texts[rows[0]].as_str())
                .collect();
            if has_errors(table, rows) || !marks::of_trials(table, rows).is_empty() {
                marked_points.push(points.len());
            }
            points.push((labels.join("/"), estimate.value));
            samples.push(measure.sample(rows));
            setting_values.push(&axis.setting.texts[rows[0]]);
        }
    }
    let setting_names: Vec<String> = changing.into_iter().map(setting_name).collect();
    let curve = effects::Curve {
        setting: setting_names.join("/"),
        metric: measure.name.clone(),
        label: phrase(&axis.others, curve[0]),
        is_numeric: is_numeric(axis.setting),
        points,
        marked_points,
    };
    let comparisons = curve.comparisons(|from, to| {
        let changed = samples[to].as_ref()?.mean();
        let baseline = samples[from].as_ref()?.mean();
        Some(Ratio {
            is_withheld: false,
            mean: changed.divided_by(baseline),
            noise: NOISE,
        })
    });
    let effect = |comparison: Comparison| {
        let baseline = setting_values[comparison.from];
        let relative = view.relative_to(&one_line(&axis.setting.name), baseline);
        let command = tables::command(&relative, vec![measure.argument(view)]);
        Effect {
            comparison,
            command: text_if(setting_names.len() == 1 && !baseline.is_empty(), command),
        }
    };
    comparisons.into_iter().map(effect).collect()
}

/// Whether the rows hold a log's failed requests. Failure is an outcome and not a setting, so such
/// rows are not compared.
fn are_failed_requests(table: &RunTable, rows: &[usize]) -> bool {
    table
        .requests
        .as_ref()
        .is_some_and(|requests| requests.rows[rows[0]].all_failed())
}

/// Whether any operation of a configuration failed. Unlike the marks of values, this tolerates no
/// error, because programs read it from the column `marked` of the effects.
pub(super) fn has_errors(table: &RunTable, rows: &[usize]) -> bool {
    match &table.requests {
        Some(requests) => {
            let counts = requests.rows[rows[0]];
            counts.failed > 0 || counts.error_percent > Some(0.0)
        }
        None => outcome_columns(table)
            .iter()
            .any(|column| table.has_failures(column, rows) && !column.may_have_error_bars()),
    }
}
