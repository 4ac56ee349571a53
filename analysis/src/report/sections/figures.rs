//! The plots of latency percentiles and of the stages of a write.

use super::results::{latency, stages};
use super::sweep_figures;
use crate::groups::differences::differ_only_in_replicas;
use crate::groups::group::{Group, main_op};
use crate::groups::metric::Metric;
use crate::input::run::Run;
use crate::lists::even_chunks;
use crate::plots::sweep::Point;
use crate::plots::{self, MAX_LINES, Plot, marked_label};
use crate::report::context::{Context, by_workload};
use crate::report::document::{Block, Figure, OutputKind, Section, Text};
use crate::report::wording::cells::{doubts, heading, ms};
use crate::report::wording::colours;
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::notes;

/// The maximum number of workloads with a plot of percentiles.
const MAX_PERCENTILE_PLOTS: usize = 8;

/// With more configurations, the plot of stages is so tall that the page collapses it.
const MAX_STAGE_CONFIGURATIONS: usize = 5;

/// Adds the plots of response times. The percentiles and write stages of the configuration that the
/// section's answer describes precede those of the others.
pub(super) fn add_to_latency(context: &Context<'_>, section: &mut Section) {
    let main_group = latency::main_group(context);
    let mut percentiles = percentiles(context, main_group).into_iter();
    section.figures(percentiles.next());
    let mut with_stages = stages::with_stages(context);
    let mut full_plot = stage_means(context, "stages", &with_stages);
    if with_stages.len() > MAX_STAGE_CONFIGURATIONS {
        let tall: Vec<_> = full_plot.take().map(Block::Figure).into_iter().collect();
        section.folded("Plot: Stages of all configurations", tall);
        with_stages.retain(|group| {
            main_group.is_some_and(|main_group| differ_only_in_replicas(group, main_group))
        });
        section.figures(stage_means(context, "stages-usual", &with_stages));
    }
    section.figures(full_plot.into_iter().chain(percentiles));
    section.figures(sweep_figures::by_offered_load(context));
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
        let (drawn, series): (Vec<_>, Vec<_>) = groups
            .iter()
            .filter_map(|group| Some((group, percentile_series(context, group)?)))
            .filter(|(_, series)| !series.points.is_empty())
            .unzip();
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
            panels: even_chunks(&series, MAX_LINES).map(panel).collect(),
        };
        if input.panels.is_empty() {
            continue;
        }
        let caption = "Response times of all operations, pooled over trials.";
        let plot = plots::percentiles::draw(&input);
        figures.push(latency_figure(
            context,
            &Scope::with_labels(),
            plot,
            caption,
            &drawn,
        ));
    }
    figures
}

/// Returns the figure of a plot that has latencies of the `drawn` groups.
pub(super) fn latency_figure(
    context: &Context<'_>,
    scope: &Scope,
    plot: Plot,
    caption: &str,
    drawn: &[&Group<'_>],
) -> Figure {
    let notes = notes::shown(&[Metric::Mean], drawn).notes(OutputKind::SectionPlot);
    Figure::from_annotated_plot(plot, caption, &doubts(drawn), &notes)
        .with_set_up(Description::new(context, drawn, scope).short())
}

/// Returns the bar of a group's throughput or percentile, with the value of each trial.
pub(super) fn bar(x_index: usize, group: &Group<'_>, metric: Metric) -> Point {
    let trial_ms = |run: &Run| Some(metric.trial_value(run, main_op(group))?.known()? / 1e3);
    let point = match metric {
        Metric::OkPerS => sweep_figures::throughput(group),
        _ => Point {
            trials: group.per_trial(trial_ms),
            ..sweep_figures::percentile(group, metric)
        },
    };
    Point { x_index, ..point }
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
    let mut label = group.system_for_readers();
    if pooled.left_out > 0 {
        let valid = group.included_runs.len();
        let drawn = valid.saturating_sub(pooled.left_out);
        label += &format!(" ({drawn} of {valid} trials)");
    }
    Some(plots::percentiles::Series {
        label: marked_label(&label, group.is_distorted()),
        colour: colours::of_system(context, group),
        points: points.collect(),
        beyond_timeout: pooled.missed > 0,
    })
}

/// Plots the stages of a write in the leader.
fn stage_means(context: &Context<'_>, name: &str, groups: &[&Group<'_>]) -> Option<Figure> {
    if groups.is_empty() {
        return None;
    }
    let heading = heading(name, "Write latency breakdown in the leader");
    let means: Vec<_> = groups.iter().map(|group| stages::means(group)).collect();
    let caption = "Mean times per write, pooled over trials.";
    let note =
        " The leader's log write is a mean over appends, each of which may carry many writes.";
    // A configuration without times gets no bar.
    let mut drawn = groups.to_vec();
    drawn.retain(|group| stages::means(group).has_values());
    let plot = plots::stages::draw(&heading, &means);
    let figure = latency_figure(context, &Scope::with_labels(), plot, caption, &drawn);
    Some(figure.with_note(Text::plain(note)))
}
