//! The plots of single runs over time.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use telegraft_formats::systems::Promise;

use super::results::failover::election_timeout;
use crate::input::cluster::ReplicaSecond;
use crate::input::op::SEND;
use crate::input::run::Run;
use crate::plots::{self, Colour, MAX_LINES};
use crate::report::document::{Figure, Text};
use crate::report::query::plot::seconds::{is_short, marks, series};
use crate::report::wording::cells::{heading, run_name};
use crate::report::wording::colours;
use crate::report::wording::context::Context;

/// The maximum number of runs that are plotted over time. Each has two plots.
const MAX_RUNS_OVER_TIME: usize = 6;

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
    let mut plotted: Vec<&Run> = Vec::new();
    for &run in with_faults.chain(per_workload) {
        if plotted.len() < MAX_RUNS_OVER_TIME
            && !plotted.iter().any(|other| std::ptr::eq(*other, run))
        {
            plotted.push(run);
        }
    }
    plotted
}

pub(super) fn timelines_with_faults(context: &Context<'_>) -> Vec<Figure> {
    let runs = plotted_runs(context).into_iter();
    timelines(runs.filter(|run| run.has_faults()))
}

pub(super) fn timelines_without_faults(context: &Context<'_>) -> Vec<Figure> {
    let runs = plotted_runs(context).into_iter();
    timelines(runs.filter(|run| !run.has_faults()))
}

/// Plots throughput and p99 over time.
fn timelines<'a>(runs: impl Iterator<Item = &'a Run>) -> Vec<Figure> {
    let mut figures = Vec::new();
    for run in runs {
        let Some(timeline) = &run.timeline else {
            continue;
        };
        let series = timeline.operations.keys().filter_map(|op| series(run, op));
        let input = plots::timeline::TimelinePlot {
            heading: heading(
                format!("timeline-{}", run.name),
                format!("Throughput and p99 over time: {}", run_name(run).shown()),
            ),
            series: series.collect(),
            marks: marks(run),
        };
        let caption = "One run, from the start of the measurement window.";
        let mut figure = Figure::from_plot(plots::timeline::draw(&input), caption);
        // Only a system with metrics reports its leader in each second.
        if run.config().promises().has(Promise::Metrics) && !input.marks.is_empty() {
            figure = figure.with_note(Text::plain(" Leader changes are detected up to 1 s late."));
        }
        let note = match election_timeout(run.config()) {
            Some(timeout) if run.has_faults() => {
                Text::plain(format!(" {}: {timeout}.", run.config().system))
            }
            _ => Text::default(),
        };
        figures.push(figure.with_note(note));
    }
    figures
}

/// Plots the lag of followers over time.
pub(super) fn lags(context: &Context<'_>) -> Vec<Figure> {
    let mut figures = Vec::new();
    for run in plotted_runs(context)
        .into_iter()
        .filter(|run| !is_short(run))
    {
        let Some(timeline) = run
            .timeline
            .as_ref()
            .filter(|timeline| timeline.replicas.len() > 1)
        else {
            continue;
        };
        let commits = leader_commits(timeline.replicas.values().flatten());
        // A replica that always led was never behind.
        let was_follower = |seconds: &[ReplicaSecond]| seconds.iter().any(|second| !second.leads());
        let followers = timeline
            .replicas
            .iter()
            .filter(|(_, seconds)| was_follower(seconds));
        let mut followers: Vec<_> = followers.collect();
        let follower_count = followers.len();
        followers.sort_by_key(|(_, seconds)| {
            Reverse(seconds.iter().map(|second| second.lag_entries).max())
        });
        followers.truncate(MAX_LINES);
        followers.sort_by_key(|(id, _)| **id);
        let replicas = followers
            .into_iter()
            .map(|(id, seconds)| plots::lag::Replica {
                label: format!("replica {id}"),
                colour: colours::of_replica(*id),
                seconds: seconds
                    .iter()
                    .map(|second| lag_point(second, &commits))
                    .collect(),
            });
        let mut input = plots::lag::Lag {
            heading: heading(
                format!("lag-{}", run.name),
                format!("Lag and staleness: {}", run_name(run).shown()),
            ),
            replicas: replicas.collect(),
            commits_per_s: run.row(SEND).map(|row| row.ok_per_s),
            marks: marks(run),
        };
        let mut caption = "Replication lag of each follower, polled every second.".to_owned();
        if follower_count > MAX_LINES {
            caption += &format!(
                " Of {follower_count} followers, the plot has the {MAX_LINES} that lagged most."
            );
            for (nth, replica) in input.replicas.iter_mut().enumerate() {
                replica.colour = Colour::Hue(nth);
            }
        }
        figures.push(Figure::from_plot(plots::lag::draw(&input), &caption));
    }
    figures
}

/// Ordered by term first, so that the newer of two leaders decides.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Commit {
    term: Option<u64>,
    index: u64,
}

/// Returns the leader's commit index in each second.
fn leader_commits<'a>(seconds: impl Iterator<Item = &'a ReplicaSecond>) -> BTreeMap<u32, Commit> {
    let mut commits: BTreeMap<u32, Commit> = BTreeMap::new();
    for second in seconds.filter(|second| second.leads()) {
        if let Some(index) = second.commit_index {
            let latest = commits.entry(second.second).or_default();
            *latest = (*latest).max(Commit {
                term: second.term,
                index,
            });
        }
    }
    commits
}

fn lag_point(second: &ReplicaSecond, commits: &BTreeMap<u32, Commit>) -> plots::lag::Second {
    let at_s = f64::from(second.second);
    if second.leads() {
        return plots::lag::Second {
            at_s,
            lag_entries: None,
            stale_entries: None,
        };
    }
    let indexes = commits.get(&second.second).zip(second.applied_index);
    plots::lag::Second {
        at_s,
        lag_entries: second.lag_entries.map(|entries| entries as f64),
        stale_entries: indexes.map(|(commit, applied)| commit.index.saturating_sub(applied) as f64),
    }
}
