//! Plots the metrics of a user's table along each setting.

use std::iter::zip;
use std::slice::from_ref;

use telegraft_import::Meaning;

use super::UserContext;
use super::axes::{Axis, is_numeric};
use super::figures::{phrase, setting_name, varied};
use crate::lists::{distinct, even_chunks, present};
use crate::plots::bars::{self, MAX_BARS};
use crate::plots::sweep::DrawnEstimate;
use crate::plots::{marked_label, names};
use crate::prose::join_non_empty;
use crate::report::document::text::one_line;
use crate::report::document::{Doubt, Figure, Text};
use crate::report::query::PlotLayout;
use crate::report::query::dataset::with_unit;
use crate::report::wording::cells::{heading, numbered};

/// The maximum number of panels in a plot. Further metrics appear only in the table.
const MAX_PANELS: usize = 8;

#[derive(Default)]
pub(super) struct Plots {
    pub(super) along_settings: Vec<Figure>,
    /// The outcome of a request is no setting, so these plots are only written as files.
    pub(super) along_outcomes: Vec<Figure>,
}

impl Plots {
    pub(super) fn new(context: &UserContext<'_>, axes: &[Axis<'_>]) -> Self {
        let mut plots = Plots::default();
        // A plot over the load already shows every configuration, so it replaces all other plots.
        let is_load = |axis: &&Axis<'_>| axis.setting.meaning == Meaning::Load;
        for axis in axes.iter().find(is_load).map_or(axes, from_ref) {
            let figures = if axis.settings_besides_outcomes().is_empty() {
                &mut plots.along_outcomes
            } else {
                &mut plots.along_settings
            };
            figures.extend(sweeps(context, axis).unwrap_or_else(|| named_bars(context, axis)));
        }
        plots
    }
}

/// Returns `None` if the names of the setting's values do not fit below an axis.
fn sweeps(context: &UserContext<'_>, axis: &Axis<'_>) -> Option<Vec<Figure>> {
    let UserContext { view, measures, .. } = context;
    if !is_numeric(axis.setting) && !names::has_room_for(&distinct(axis.setting.texts.clone())) {
        return None;
    }
    let panels = measures.iter().take(MAX_PANELS);
    let layout = PlotLayout {
        x: one_line(&axis.setting.name),
        y: panels.map(|measure| measure.argument(view)).collect(),
        ..PlotLayout::default()
    };
    let title = format!("Results by {}", setting_name(axis.setting));
    let confounded = axis
        .confounded
        .iter()
        .map(|setting| format!(" {} changes too.", setting_name(setting)));
    let note = join_non_empty(confounded, "");
    let figures = view.figures(&layout, &heading(&axis.file, title)).ok()?;
    let with_note = |figure: Figure| figure.with_note(Text::plain(&note));
    Some(figures.into_iter().map(with_note).collect())
}

/// Draws a horizontal bar for each configuration, which leaves room for long names. Plots the main
/// metric and the highest percentile.
fn named_bars(context: &UserContext<'_>, axis: &Axis<'_>) -> Vec<Figure> {
    let UserContext { view, measures, .. } = context;
    let latencies = measures[1..]
        .iter()
        .rev()
        .filter(|measure| measure.column.meaning.is_latency());
    let tail = latencies.max_by_key(|measure| measure.column.meaning);
    let mut others = varied(context.table);
    others.retain(|setting| setting.name != axis.setting.name);
    let name = |rows: &[usize]| {
        let parts = [axis.setting.texts[rows[0]].clone(), phrase(&others, rows)];
        join_non_empty(parts, ", ")
    };
    let ranks = axis.setting.ranks();
    let mut ordered: Vec<_> = zip(&context.table.configurations, &context.doubts).collect();
    ordered.sort_by(|(one, _), (other, _)| ranks[one[0]].total_cmp(&ranks[other[0]]));
    let mut plots = Vec::new();
    let plotted = [
        Some((&measures[0], "")),
        tail.map(|tail| (tail, "-latency")),
    ];
    for (measure, suffix) in present(plotted) {
        let mut all_bars = Vec::new();
        let mut undrawn = Vec::new();
        for (rows, doubts) in &ordered {
            if let Some(estimate) = measure.displayed_estimate(rows) {
                let label = marked_label(&name(rows), !doubts.is_empty());
                all_bars.push(((label, DrawnEstimate::from(estimate)), doubts.to_vec()));
            } else if context.table.trials(rows) == 0 {
                undrawn.extend_from_slice(doubts);
            }
        }
        let command = view.metrics_command(vec![measure.argument(view)]);
        for (chunk_index, chunk) in even_chunks(&all_bars, MAX_BARS).enumerate() {
            let file = numbered(&format!("{}{suffix}", axis.file), chunk_index);
            let title = format!("The {} by {}", measure.name, setting_name(axis.setting));
            let (drawn, mut doubts): (Vec<_>, Vec<Vec<Doubt>>) = chunk.iter().cloned().unzip();
            doubts.push(undrawn.clone());
            let plot = bars::draw(
                &heading(file, title),
                &with_unit(&measure.name, measure.units.symbol()),
                &drawn,
            );
            plots.push(Figure {
                command: command.clone(),
                ..Figure::from_marked_plot(plot, "Each row is one configuration.", &doubts.concat())
            });
        }
    }
    plots
}
