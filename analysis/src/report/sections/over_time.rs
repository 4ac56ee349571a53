//! The plots of single runs over time.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use telegraft_formats::results::PositionRow;
use telegraft_formats::systems::Promise;

use super::results::failover::{self, election_timeout};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::cluster::LagSample;
use crate::input::drawn_runs::median_trial;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by, present};
use crate::plots::timeline::{Quantity, TimelinePlot};
use crate::plots::{self, Colour, Heading, MAX_LINES};
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::document::{Figure, OutputKind, Text};
use crate::report::query::plot::seconds::{is_short, marks, series};
use crate::report::wording::cells::{heading, run_name};
use crate::report::wording::colours;
use crate::report::wording::notes;

/// The maximum number of runs that are plotted over time. Each has two plots.
const MAX_RUNS_OVER_TIME: usize = 6;

/// Fewer points show no change over time, so the paper omits their panel.
const MIN_P99_POINTS_IN_PAPER: usize = 3;

/// Selects the runs to plot: first one run with faults of each configuration, then one run of each
/// workload.
fn plotted_runs<'a>(context: &Context<'a>) -> Vec<&'a Run> {
    let has_faults = |run: &&&Run| run.has_faults();
    // A single configuration has no other plot of its rate.
    let is_only_configuration = context.select(|group| !group.is_null_system()).len() == 1;
    // Invalid runs are plotted too, with a warning mark.
    let is_plottable =
        |run: &&&Run| run.timeline.is_some() && (!is_short(run) || is_only_configuration);
    // Stress runs have their own plots.
    let groups = context.groups.iter().filter(|group| !group.is_stress());
    let with_faults =
        groups.filter_map(|group| group.runs.iter().filter(has_faults).find(is_plottable));
    let per_workload = context.main_groups().into_iter();
    let per_workload = per_workload.filter_map(|group| group.runs.iter().find(is_plottable));
    let runs = grouped_by(with_faults.chain(per_workload), |run| {
        std::ptr::from_ref(**run)
    });
    runs.iter()
        .take(MAX_RUNS_OVER_TIME)
        .map(|same| *same[0])
        .collect()
}

pub(super) fn timelines_with_faults(context: &Context<'_>) -> Vec<Figure> {
    report_timelines(context, Run::has_faults)
}

/// Plots a trial of each system that the answer on faults describes, or else of the first
/// configuration with faults.
pub(crate) fn main_fault_timelines(context: &Context<'_>) -> Vec<Figure> {
    let main = failover::main_groups(context).unwrap_or_default();
    let typical = |group| typical_timeline(context, group);
    let figures: Vec<Figure> = main.into_iter().filter_map(typical).collect();
    if !figures.is_empty() {
        return figures;
    }
    present([fault_groups(context).into_iter().find_map(typical)])
}

/// Plots a trial of each configuration with faults, beginning with the [`main_fault_timelines`].
pub(crate) fn all_fault_timelines(context: &Context<'_>) -> Vec<Figure> {
    let groups = fault_groups(context).into_iter();
    groups
        .filter_map(|group| typical_timeline(context, group))
        .collect()
}

/// Returns the configurations with faults, beginning with those of the answer.
fn fault_groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut groups = failover::main_groups(context).unwrap_or_default();
    groups.extend(failover::with_faults(context).concat());
    // A replica that joins hits no other one, so its run has no outage.
    groups.extend(context.select(|group| group.has_faults() && !group.is_stress()));
    distinct(groups)
}

/// Plots the trial with the median outage. If its seconds are unknown, plots the first valid trial
/// that has them.
fn typical_timeline(context: &Context<'_>, group: &Group<'_>) -> Option<Figure> {
    let has_seconds = |run: &&Run| run.timeline.is_some();
    let mut trials = group.included_runs.iter().copied();
    let Some(median) = median_trial(trials.clone()).filter(has_seconds) else {
        return trials.find_map(|run| paper_timeline(context, run));
    };
    let mut figure = paper_timeline(context, median)?;
    let count = group.per_trial(Run::gap_after_faults_ms).len();
    if count > 1 {
        let lower = text_if(count.is_multiple_of(2), "lower ");
        let metric = if failover::is_outage(group) {
            "write outage"
        } else {
            "gap in writes"
        };
        let choice = format!(" Of {count} trials, it has the {lower}median {metric}.");
        figure.caption = figure.caption.then(Text::plain(choice));
    }
    Some(figure)
}

pub(super) fn timelines_without_faults(context: &Context<'_>) -> Vec<Figure> {
    report_timelines(context, |run| !run.has_faults())
}

fn report_timelines(context: &Context<'_>, is_wanted: fn(&Run) -> bool) -> Vec<Figure> {
    let runs = plotted_runs(context)
        .into_iter()
        .filter(|run| is_wanted(run));
    runs.filter_map(|run| Some(timeline_figure(context, run, timeline_data(run)?)))
        .collect()
}

fn paper_timeline(context: &Context<'_>, run: &Run) -> Option<Figure> {
    let mut input = timeline_data(run)?;
    if input.curves(Quantity::P99).max_points() < MIN_P99_POINTS_IN_PAPER {
        input.remove_p99();
    }
    Some(timeline_figure(context, run, input))
}

/// Returns the seconds and the events of a run, without a heading.
fn timeline_data(run: &Run) -> Option<TimelinePlot> {
    let operations = run.timeline.as_ref()?.operations.keys();
    Some(TimelinePlot {
        heading: Heading::default(),
        series: operations.filter_map(|op| series(run, op)).collect(),
        marks: marks(run),
    })
}

/// Plots throughput and p99 over time.
fn timeline_figure(context: &Context<'_>, run: &Run, mut input: TimelinePlot) -> Figure {
    let subject = plots::timeline::subject(&input.series);
    input.heading = heading(
        format!("timeline-{}", run.name),
        format!("{subject} over time: {}", run_name(run).shown()),
    );
    let caption = "One run, from the start of the measurement window.";
    let plot = plots::timeline::draw(&input);
    let alone = Group::new(vec![run]);
    let has_latency = input.curves(Quantity::P99).max_points() > 0;
    let shown = notes::shown(has_latency.then_some(Metric::P99).as_slice(), &[&alone]);
    let notes = shown.notes(OutputKind::SectionPlot);
    let mut figure =
        Figure::from_annotated_plot(plot, caption, &context.doubts_of_run(run), &notes)
            .with_set_up(context.figure_set_up(&[&alone]));
    // Only a system with metrics reports its leader in each second.
    if run.config().promises().has(Promise::Metrics)
        && run.positions.is_empty()
        && !input.marks.is_empty()
    {
        figure = figure.with_note(Text::plain(" Leader changes are detected up to 1 s late."));
    }
    let note = match election_timeout(run.config()) {
        Some(timeout) if run.has_faults() => {
            Text::plain(format!(" {}: {timeout}.", run.config().system))
        }
        _ => Text::default(),
    };
    figure.with_note(note)
}

/// Plots the lag of followers over time.
pub(super) fn lags(context: &Context<'_>) -> Vec<Figure> {
    let mut figures = Vec::new();
    for run in plotted_runs(context)
        .into_iter()
        .filter(|run| !is_short(run))
    {
        let mut by_replica: BTreeMap<u64, Vec<LagSample>> = BTreeMap::new();
        for sample in run.lag_samples() {
            by_replica.entry(sample.replica).or_default().push(sample);
        }
        if by_replica.is_empty() {
            continue;
        }
        let mut followers: Vec<_> = by_replica.into_iter().collect();
        let follower_count = followers.len();
        followers.sort_by_key(|(_, samples)| {
            Reverse(samples.iter().map(|sample| sample.lag_entries).max())
        });
        followers.truncate(MAX_LINES);
        followers.sort_by_key(|(id, _)| *id);
        let replicas = followers
            .into_iter()
            .map(|(id, samples)| plots::lag::Replica {
                label: format!("replica {id}"),
                colour: colours::of_replica(id),
                seconds: samples
                    .chunk_by(|a, b| a.second == b.second)
                    .map(highest_lag)
                    .collect(),
            });
        let mut input = plots::lag::Lag {
            heading: heading(
                format!("lag-{}", run.name),
                format!("Lag and staleness: {}", run_name(run).shown()),
            ),
            replicas: replicas.collect(),
            marks: marks(run),
        };
        let mut caption = "Replication lag of each follower, polled every second.".to_owned();
        if !run.positions.is_empty() {
            caption = format!(
                "Each point is a follower's highest replication lag in the preceding second, polled every {} ms.",
                PositionRow::POLL_INTERVAL_MS
            );
        }
        let mut notes = text_if(
            !run.has_complete_lag(),
            " A killed or paused replica has no samples.",
        );
        if follower_count > MAX_LINES {
            notes += &format!(" The plot has only the {MAX_LINES} replicas that lagged most.");
            for (nth, replica) in input.replicas.iter_mut().enumerate() {
                replica.colour = Colour::Hue(nth);
            }
        }
        let plot = plots::lag::draw(&input);
        let doubts = context.doubts_of_run(run);
        let set_up = context.figure_set_up(&[&Group::new(vec![run])]);
        let figure = Figure::from_marked_plot(plot, &caption, &doubts).with_set_up(set_up);
        figures.push(figure.with_note(Text::plain(notes)));
    }
    figures
}

/// Returns the point for one replica's samples in one second.
fn highest_lag(samples: &[LagSample]) -> plots::lag::Second {
    let lag = samples.iter().map(|sample| sample.lag_entries);
    let stale = samples.iter().filter_map(|sample| sample.stale_entries);
    plots::lag::Second {
        at_s: samples[0].second as f64,
        lag_entries: lag.max().map(|entries| entries as f64),
        stale_entries: stale.max().map(|entries| entries as f64),
    }
}
