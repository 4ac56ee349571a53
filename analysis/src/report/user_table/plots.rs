//! Draws the figures of a user's table along each setting.

use telegraft_formats::run_table::{Meaning, RunTable};

use super::axes::{Axis, is_numeric};
use super::figures::{Measure, head, phrase, varied};
use super::tables;
use crate::lists::{distinct, evenly, join_filled};
use crate::plots::bars::{self, MAX_BARS};
use crate::plots::sweep::{self, DrawnEstimate};
use crate::report::document::text::one_line;
use crate::report::document::{Figure, Text};
use crate::report::query::{PlotLayout, QueryError, View};
use crate::report::wording::cells::{heading, numbered};

/// The most panels of a plot. The table has the other figures.
const MAX_PANELS: usize = 8;

pub(super) fn plots(
    table: &RunTable,
    view: &View<'_>,
    axes: &[Axis<'_>],
    figures: &[Measure<'_>],
) -> Vec<Figure> {
    let mut plots = Vec::new();
    // The curves over the load show each configuration, and better than any other plot.
    let load = axes
        .iter()
        .find(|axis| axis.setting.meaning == Meaning::Load);
    for axis in load.map_or(axes, std::slice::from_ref) {
        let fits =
            is_numeric(axis.setting) || sweep::has_room_for(&distinct(axis.setting.texts.clone()));
        if fits && let Ok(sweeps) = sweeps(view, axis, figures) {
            plots.extend(sweeps);
        } else {
            plots.extend(named_bars(table, view, axis, figures));
        }
    }
    plots
}

fn sweeps(
    view: &View<'_>,
    axis: &Axis<'_>,
    figures: &[Measure<'_>],
) -> Result<Vec<Figure>, QueryError> {
    let layout = PlotLayout {
        x: one_line(&axis.setting.name),
        y: figures
            .iter()
            .take(MAX_PANELS)
            .map(|figure| figure.name.clone())
            .collect(),
        ..PlotLayout::default()
    };
    let mut plots = Vec::new();
    for (part, mut shown) in view.plots(&layout)?.into_iter().enumerate() {
        shown.content.heading.title = format!("Results by {}", head(axis.setting));
        for twin in &axis.twins {
            shown
                .notes
                .push(Text::plain(format!("{} changes too.", head(twin))));
        }
        plots.push(shown.figure(&numbered(&axis.file, part)));
    }
    Ok(plots)
}

/// Draws a horizontal bar for each configuration, which has room for any name: of the main figure,
/// and of the highest percentile.
fn named_bars(
    table: &RunTable,
    view: &View<'_>,
    axis: &Axis<'_>,
    figures: &[Measure<'_>],
) -> Vec<Figure> {
    let latencies = figures[1..]
        .iter()
        .rev()
        .filter(|figure| figure.column.meaning.is_latency());
    let tail = latencies.max_by_key(|figure| figure.column.meaning);
    let mut others = varied(table);
    others.retain(|setting| setting.name != axis.setting.name);
    let name = |rows: &[usize]| {
        let parts = [axis.setting.texts[rows[0]].clone(), phrase(&others, rows)];
        join_filled(parts, ", ")
    };
    let ranks = axis.setting.ranks();
    let mut ordered = table.configurations.clone();
    ordered.sort_by(|one, other| ranks[one[0]].total_cmp(&ranks[other[0]]));
    let mut plots = Vec::new();
    for (figure, ending) in [(&figures[0], "")]
        .into_iter()
        .chain(tail.map(|figure| (figure, "-latency")))
    {
        let bar = |rows: &Vec<usize>| Some((name(rows), DrawnEstimate::from(figure.shown(rows)?)));
        let all: Vec<_> = ordered.iter().filter_map(bar).collect();
        let command = tables::command(view, vec![figure.name.clone()]);
        for (part, some) in evenly(&all, MAX_BARS).enumerate() {
            let file = numbered(&format!("{}{ending}", axis.file), part);
            let title = format!("The {} by {}", figure.name, head(axis.setting));
            let plot = bars::draw(&heading(file, title), &figure.axis(), some);
            plots.push(Figure {
                command: command.clone(),
                ..Figure::from_plot(plot, "Each row is one configuration.")
            });
        }
    }
    plots
}
