//! The plots of a report that compare configurations.

use std::collections::BTreeSet;

use telegraft_formats::settings::Setting;

use super::results::{latency, stages};
use crate::groups::differences::{same_but, same_but_replicas};
use crate::groups::group::Group;
use crate::groups::id;
use crate::input::run::{P50, P99};
use crate::input::system::with_replicas;
use crate::lists::{evenly, grouped_by_fit};
use crate::plots::{self, MAX_LINES};
use crate::report::document::{Block, Figure, Section, Text};
use crate::report::wording::cells::{heading, latency_in_plot, ms, numbered, response};
use crate::report::wording::colours;
use crate::report::wording::context::{Context, by_workload};
use crate::report::wording::phrases::main_op;

/// The maximum number of workloads with a plot of percentiles.
const MAX_PERCENTILE_PLOTS: usize = 8;

/// The minimum number of points of a curve. Fewer do not show its shape.
const MIN_CURVE_POINTS: usize = 3;

/// The most series in a plot by offered load. Each has two lines.
const MAX_OFFERED_SERIES: usize = MAX_LINES / 2;

/// With more configurations, the plot of stages is so tall that the page collapses it.
const MAX_STAGE_CONFIGURATIONS: usize = 5;

/// Adds the plots of response times. The percentiles and write stages of the configuration that the
/// section's answer describes precede those of the others.
pub(super) fn add_to_latency(context: &Context<'_>, section: &mut Section) {
    let usual = latency::usual(context);
    let mut percentiles = percentiles(context, usual).into_iter();
    section.figures(offered(context).into_iter().chain(percentiles.next()));
    let mut staged = stages::with_stages(context);
    let mut full_plot = stage_means("stages", &staged);
    if staged.len() > MAX_STAGE_CONFIGURATIONS {
        let tall: Vec<_> = full_plot.take().map(Block::Figure).into_iter().collect();
        section.folded("Plot: Stages of all configurations", tall);
        staged.retain(|group| usual.is_some_and(|usual| same_but_replicas(group, usual)));
        section.figures(stage_means("stages-usual", &staged));
    }
    section.figures(full_plot.into_iter().chain(percentiles));
}

/// Plots latency by percentile, with one plot per workload, beginning with the workload of `first`.
fn percentiles(context: &Context<'_>, first: Option<&Group<'_>>) -> Vec<Figure> {
    let mut figures = Vec::new();
    let mut workloads: Vec<_> = by_workload(&context.groups)
        .take(MAX_PERCENTILE_PLOTS)
        .collect();
    workloads.sort_by_key(|groups| {
        first.is_none_or(|first| first.config().workload != groups[0].config().workload)
    });
    for groups in workloads {
        let workload = &groups[0].config().workload;
        let series = groups
            .iter()
            .filter_map(|group| percentile_series(context, group));
        let series: Vec<_> = series.filter(|series| !series.points.is_empty()).collect();
        let is_split = series.len() > MAX_LINES;
        let panel = |series: &[plots::percentiles::Series]| {
            let mut series = series.to_vec();
            colours::tell_apart(series.iter_mut().map(|series| &mut series.colour), is_split);
            series
        };
        let input = plots::percentiles::Percentiles {
            heading: heading(
                format!("percentiles-{workload}"),
                format!("Response time by percentile: {workload}"),
            ),
            panels: evenly(&series, MAX_LINES).map(panel).collect(),
        };
        if input.panels.is_empty() {
            continue;
        }
        let caption = "Response times of all operations, pooled over trials.";
        figures.push(Figure::from_plot(plots::percentiles::draw(&input), caption));
    }
    figures
}

fn percentile_series(
    context: &Context<'_>,
    group: &Group<'_>,
) -> Option<plots::percentiles::Series> {
    let pooled = group.latencies(main_op(group), "")?;
    let points = pooled.latencies.steps(pooled.missed);
    // The axis cannot show 100 %, so the slowest operation is drawn halfway between the previous
    // quantile and 100 %.
    let scheduled = pooled.latencies.count().saturating_add(pooled.missed) as f64;
    let max_quantile = 1.0 - 0.5 / scheduled.max(1.0);
    let points = points.map(|(quantile, us)| (quantile.min(max_quantile), ms(us)));
    let mut label = group.system();
    if pooled.left_out > 0 {
        let valid = group.valid_runs.len();
        let drawn = valid.saturating_sub(pooled.left_out);
        label += &format!(" ({drawn} of {valid} trials)");
    }
    Some(plots::percentiles::Series {
        label,
        colour: colours::of_system(context, group),
        points: points.collect(),
        beyond_timeout: pooled.missed > 0,
    })
}

/// For example `telegraft ×3, least sync time 2 ms`: all settings that need a name, except the
/// rate.
fn system_label(context: &Context<'_>, group: &Group<'_>) -> String {
    let row = group.config();
    let named = context.named_in_label(group).into_iter();
    let named = named.filter(|setting| *setting != Setting::Rate);
    named.fold(with_replicas(row), |text, setting| {
        text + ", " + &id::in_row(setting, row)
    })
}

/// Plots response time by offered load, for configurations that differ only in the rate.
pub(super) fn offered(context: &Context<'_>) -> Vec<Figure> {
    let is_probe = |group: &&Group<'_>| context.source(group).is_search();
    let others = context.groups.iter().filter(|group| !is_probe(group));
    let with_rate = others.filter(|group| group.config().target_rate_per_s.is_some());
    // The configurations of a curve differ only in the offered rate.
    let mut curves = grouped_by_fit(with_rate, |curve, group| {
        same_but(group, curve[0], &[Setting::Rate])
    });
    curves.retain(|curve| curve.len() >= MIN_CURVE_POINTS);
    let workloads: BTreeSet<_> = curves
        .iter()
        .map(|curve| &curve[0].config().workload)
        .collect();
    // Curves of one workload differ in the system.
    let colour = |group: &Group<'_>| match workloads.len() {
        0 | 1 => colours::of_system(context, group),
        _ => colours::of_workload(context, &group.config().workload),
    };
    let series = curves.iter().map(|curve| plots::offered::Series {
        label: format!(
            "{}, {}",
            curve[0].config().workload,
            system_label(context, curve[0])
        ),
        colour: colour(curve[0]),
        points: curve.iter().copied().filter_map(offered_point).collect(),
    });
    let series: Vec<_> = series.collect();
    let caption = "Response times of all operations, pooled over the trials of each rate.";
    let is_split = series.len() > MAX_OFFERED_SERIES;
    // The plots of searches share this file name, and take the first numbers.
    let sources = context.data.sources.iter();
    let searches = sources.filter(|source| source.is_search()).count();
    let figure = |(nth, series): (usize, &[plots::offered::Series])| {
        let mut series = series.to_vec();
        colours::tell_apart(series.iter_mut().map(|series| &mut series.colour), is_split);
        let name = numbered("offered-load", searches + nth);
        let heading = heading(name, "Response time vs offered load");
        Figure::from_plot(plots::offered::draw(&heading, &series), caption)
    };
    evenly(&series, MAX_OFFERED_SERIES)
        .enumerate()
        .map(figure)
        .collect()
}

/// Returns the point of a configuration that has a fixed rate.
fn offered_point(group: &Group<'_>) -> Option<plots::offered::Point> {
    let percentile = |per_mille| latency_in_plot(response(group, main_op(group), per_mille));
    Some(plots::offered::Point {
        offered_per_s: group.config().target_rate_per_s?,
        p50: percentile(P50),
        p99: percentile(P99),
        valid: !group.valid_runs.is_empty(),
    })
}

/// Plots the stages of a write in the leader.
fn stage_means(name: &str, groups: &[&Group<'_>]) -> Option<Figure> {
    if groups.is_empty() {
        return None;
    }
    let heading = heading(name, "Write latency breakdown in the leader");
    let means: Vec<_> = groups.iter().map(|group| stages::means(group)).collect();
    let caption = "Mean times over all writes of the trials.";
    let note =
        " The leader's log write is a mean over appends, each of which may carry many writes.";
    let figure = Figure::from_plot(plots::stages::draw(&heading, &means), caption);
    Some(figure.with_note(Text::plain(note)))
}
