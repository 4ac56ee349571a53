//! Plots the metrics of a user's table along each setting.

use std::iter::zip;

use telegraft_formats::run_table::{Meaning, RunTable};

use super::axes::{Axis, is_numeric};
use super::figures::{Measure, phrase, setting_name, varied};
use super::{marks, tables};
use crate::lists::{distinct, even_chunks, join_non_empty};
use crate::plots::bars::{self, MAX_BARS};
use crate::plots::sweep::DrawnEstimate;
use crate::plots::{marked_label, names};
use crate::report::document::text::one_line;
use crate::report::document::{Doubt, Figure, Text};
use crate::report::query::{PlotLayout, QueryError, View};
use crate::report::wording::cells::{heading, numbered};

/// The maximum number of panels in a plot. Further metrics appear only in the table.
const MAX_PANELS: usize = 8;

#[derive(Default)]
pub(super) struct Plots {
    pub(super) along_settings: Vec<Figure>,
    /// The outcome of a request is no setting, so these plots are only written as files.
    pub(super) along_outcomes: Vec<Figure>,
}

pub(super) fn plots(
    table: &RunTable,
    view: &View<'_>,
    axes: &[Axis<'_>],
    measures: &[Measure<'_>],
) -> Plots {
    let mut plots = Plots::default();
    // A plot over the load already shows every configuration, so it replaces all other plots.
    let load = axes
        .iter()
        .find(|axis| axis.setting.meaning == Meaning::Load);
    let plotted_axes = match load {
        Some(load) => std::slice::from_ref(load),
        None => axes,
    };
    for axis in plotted_axes {
        let figures = if axis.settings_besides_outcomes().is_empty() {
            &mut plots.along_outcomes
        } else {
            &mut plots.along_settings
        };
        let fits =
            is_numeric(axis.setting) || names::has_room_for(&distinct(axis.setting.texts.clone()));
        if fits && let Ok(sweeps) = sweeps(view, axis, measures) {
            figures.extend(sweeps);
        } else {
            figures.extend(named_bars(table, view, axis, measures));
        }
    }
    plots
}

fn sweeps(
    view: &View<'_>,
    axis: &Axis<'_>,
    measures: &[Measure<'_>],
) -> Result<Vec<Figure>, QueryError> {
    let layout = PlotLayout {
        x: one_line(&axis.setting.name),
        y: measures
            .iter()
            .take(MAX_PANELS)
            .map(|measure| measure.argument(view))
            .collect(),
        ..PlotLayout::default()
    };
    let title = format!("Results by {}", setting_name(axis.setting));
    let confounded = axis
        .confounded
        .iter()
        .map(|setting| format!(" {} changes too.", setting_name(setting)));
    let note = join_non_empty(confounded, "");
    let figures = view
        .figures(&layout, &heading(&axis.file, title))?
        .into_iter();
    Ok(figures
        .map(|figure| figure.with_note(Text::plain(&note)))
        .collect())
}

/// Draws a horizontal bar for each configuration, which leaves room for long names. Plots the main
/// metric and the highest percentile.
fn named_bars(
    table: &RunTable,
    view: &View<'_>,
    axis: &Axis<'_>,
    measures: &[Measure<'_>],
) -> Vec<Figure> {
    let latencies = measures[1..]
        .iter()
        .rev()
        .filter(|measure| measure.column.meaning.is_latency());
    let tail = latencies.max_by_key(|measure| measure.column.meaning);
    let mut others = varied(table);
    others.retain(|setting| setting.name != axis.setting.name);
    let name = |rows: &[usize]| {
        let parts = [axis.setting.texts[rows[0]].clone(), phrase(&others, rows)];
        join_non_empty(parts, ", ")
    };
    let ranks = axis.setting.ranks();
    let mut ordered: Vec<_> = zip(&table.configurations, marks::doubts(table)).collect();
    ordered.sort_by(|(one, _), (other, _)| ranks[one[0]].total_cmp(&ranks[other[0]]));
    let mut plots = Vec::new();
    let mut plotted = vec![(&measures[0], "")];
    if let Some(tail) = tail {
        plotted.push((tail, "-latency"));
    }
    for (measure, suffix) in plotted {
        let mut all_bars = Vec::new();
        for (rows, doubts) in &ordered {
            if let Some(estimate) = measure.displayed_estimate(rows) {
                let label = marked_label(&name(rows), !doubts.is_empty());
                all_bars.push(((label, DrawnEstimate::from(estimate)), doubts.clone()));
            }
        }
        let command = tables::command(view, vec![measure.argument(view)]);
        for (chunk_index, chunk) in even_chunks(&all_bars, MAX_BARS).enumerate() {
            let file = numbered(&format!("{}{suffix}", axis.file), chunk_index);
            let title = format!("The {} by {}", measure.name, setting_name(axis.setting));
            let (drawn, doubts): (Vec<_>, Vec<Vec<Doubt>>) = chunk.iter().cloned().unzip();
            let plot = bars::draw(&heading(file, title), &measure.axis(), &drawn);
            plots.push(Figure {
                command: command.clone(),
                ..Figure::from_marked_plot(plot, "Each row is one configuration.", &doubts.concat())
            });
        }
    }
    plots
}
