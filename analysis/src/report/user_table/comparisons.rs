//! The rows of the table of effects: how the main metric changes along each setting.

use telegraft_import::{Meaning, RunTable};

use super::axes::{Axis, Curve, is_numeric};
use super::figures::{Measure, outcome_columns, phrase, setting_name, texts};
use super::{UserContext, marks};
use crate::report::document::text::one_line;
use crate::report::wording::effects::{self, Comparison, Point, Ratio};
use crate::stats::NOISE;

#[derive(Default)]
pub(super) struct Effects {
    pub(super) comparisons: Vec<Comparison>,
    /// They show the ratios, unless several settings change, because `--relative-to` takes one.
    pub(super) commands: Vec<String>,
}

impl Effects {
    /// Compares each rate, or else the first latency.
    pub(super) fn new(context: &UserContext<'_>, axes: &[Axis<'_>]) -> Self {
        let is_rate = |measure: &&Measure<'_>| measure.column.meaning == Meaning::Rate;
        let rates = context.measures.iter().filter(is_rate).count();
        let mut all = Effects::default();
        for axis in axes {
            for measure in &context.measures[..rates.max(1)] {
                for curve in &axis.curves {
                    all.add(context, axis, curve, measure);
                }
            }
        }
        effects::correct_verdicts(&mut all.comparisons);
        all
    }

    fn add(
        &mut self,
        context: &UserContext<'_>,
        axis: &Axis<'_>,
        curve: &Curve<'_>,
        measure: &Measure<'_>,
    ) {
        let UserContext { table, view, .. } = context;
        // Settings that change together share their effect.
        let mut changing = axis.changing.clone();
        let first_rows = [curve.iter().map(|rows| rows[0]).collect()];
        changing.retain(|setting| setting.varies_in(&first_rows));
        let mut measured = Vec::new();
        let mut points = Vec::new();
        for rows in curve {
            if let Some(estimate) = measure.displayed_estimate(rows)
                && !are_failed_requests(table, rows)
            {
                measured.push(rows);
                points.push(Point {
                    label: texts(&changing, rows[0]).join("/"),
                    value: estimate.value,
                    is_marked: has_errors(table, rows) || !marks::of_trials(table, rows).is_empty(),
                });
            }
        }
        let setting_names: Vec<String> = changing.into_iter().map(setting_name).collect();
        let curve = effects::Curve {
            setting: setting_names.join("/"),
            metric: measure.name.clone(),
            unit: measure.units.symbol(),
            label: phrase(&axis.others, curve[0]),
            is_numeric: is_numeric(axis.setting),
            points,
        };
        let mean = |at: usize| Some(measure.sample(measured[at])?.mean());
        let divide = |from, to| {
            Some(Ratio {
                mean: mean(to)?.divided_by(mean(from)?),
                noise: NOISE,
                is_withheld: false,
            })
        };
        for comparison in curve.comparisons(&divide) {
            let baseline = &axis.setting.texts[measured[comparison.from][0]];
            if setting_names.len() == 1 && !baseline.is_empty() {
                let relative = view.relative_to(&one_line(&axis.setting.name), baseline);
                let command = relative.metrics_command(vec![measure.argument(view)]);
                self.commands.push(command);
            }
            self.comparisons.push(comparison);
        }
    }
}

/// Whether the rows hold a log's failed requests. Failure is an outcome and not a setting, so such
/// rows are not compared.
pub(super) fn are_failed_requests(table: &RunTable, rows: &[usize]) -> bool {
    let log = table.requests.as_ref();
    log.is_some_and(|log| log.rows[rows[0]].all_failed())
}

/// Whether any operation of a configuration failed. Unlike the marks of values, this tolerates no
/// error, because programs read it from the column `marked` of the effects.
pub(super) fn has_errors(table: &RunTable, rows: &[usize]) -> bool {
    match &table.requests {
        Some(requests) => {
            let counts = requests.rows[rows[0]];
            counts.failed > 0 || counts.error_percent > Some(0.0)
        }
        None => outcome_columns(table).iter().any(|column| {
            if column.may_have_error_bars() {
                marks::has_many_errors(table, column, rows)
            } else {
                table.has_failures(column, rows)
            }
        }),
    }
}
