//! The plots of single runs over time.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use telegraft_formats::systems::Promise;

use super::results::failover::election_timeout;
use crate::input::cluster::ReplicaSecond;
use crate::input::op::SEND;
use crate::input::run::Run;
use crate::plots::{self, Colour, MOST_LINES};
use crate::report::document::{Figure, Text};
use crate::report::query::plot::seconds::{is_short, marks, series};
use crate::report::wording::cells::{heading, marked};
use crate::report::wording::colours;
use crate::report::wording::context::Context;

/// The maximum number of runs that are plotted over time. Each has two plots.
const MAX_RUNS_OVER_TIME: usize = 6;

/// Selects the runs to plot: first one run with faults of each configuration, then one run of each
/// workload.
fn over_time<'a>(context: &Context<'a>) -> Vec<&'a Run> {
    let happened = |run: &&&Run| run.has_faults();
    // A single configuration has no other plot of its rate.
    let is_alone = context.select(|it| !it.is_null_system()).len() == 1;
    // Invalid runs are plotted too, with a warning mark.
    let drawn = |run: &&&Run| run.timeline.is_some() && (!is_short(run) || is_alone);
    // Stress runs have their own plots.
    let groups = context.groups.iter().filter(|group| !group.is_stress());
    let with_faults = groups.filter_map(|group| group.runs.iter().filter(happened).find(drawn));
    let usual = context.usual_groups().into_iter();
    let usual = usual.filter_map(|group| group.runs.iter().find(drawn));
    let mut found: Vec<&Run> = Vec::new();
    for &run in with_faults.chain(usual) {
        if found.len() < MAX_RUNS_OVER_TIME && !found.iter().any(|other| std::ptr::eq(*other, run))
        {
            found.push(run);
        }
    }
    found
}

/// Plots throughput and p99 over time, for the runs with faults or for those without.
pub(super) fn timelines(context: &Context<'_>, with_faults: bool) -> Vec<Figure> {
    let mut figures = Vec::new();
    let runs = over_time(context).into_iter();
    for run in runs.filter(|run| run.has_faults() == with_faults) {
        let Some(timeline) = &run.timeline else {
            continue;
        };
        let series = timeline.operations.keys().filter_map(|op| series(run, op));
        let input = plots::timeline::TimelinePlot {
            heading: heading(
                format!("timeline-{}", run.name),
                format!("Throughput and p99 over time: {}", marked(run)),
            ),
            series: series.collect(),
            marks: marks(run),
        };
        let what = "One run, from the start of the measurement window.";
        let mut figure = Figure::from_plot(plots::timeline::draw(&input), what);
        // Only a system with metrics reports its leader in each second.
        if run.config().promises().has(Promise::Metrics) && !input.marks.is_empty() {
            figure = figure.noting(Text::plain(" Leader changes are detected up to 1 s late."));
        }
        let timeout = election_timeout(run.config()).filter(|_| run.has_faults());
        let note = timeout.map(|it| Text::plain(format!(" {}: {it}.", run.config().system)));
        figures.push(figure.noting(note.unwrap_or_default()));
    }
    figures
}

/// Plots the lag of followers over time.
pub(super) fn lags(context: &Context<'_>) -> Vec<Figure> {
    let mut figures = Vec::new();
    for run in over_time(context).into_iter().filter(|run| !is_short(run)) {
        let Some(timeline) = run.timeline.as_ref().filter(|t| t.replicas.len() > 1) else {
            continue;
        };
        // The commit index of the leader in each second.
        let mut committed: BTreeMap<u32, (Option<u64>, u64)> = BTreeMap::new();
        for second in timeline.replicas.values().flatten() {
            if let (true, Some(index)) = (second.leads(), second.commit_index) {
                let known = committed.entry(second.second).or_default();
                *known = (*known).max((second.term, index));
            }
        }
        // A replica that always led was never behind.
        let followed = |seconds: &[ReplicaSecond]| seconds.iter().any(|s| !s.leads());
        let followers = timeline.replicas.iter().filter(|(_, s)| followed(s));
        let mut followers: Vec<_> = followers.collect();
        let all = followers.len();
        followers
            .sort_by_key(|(_, seconds)| Reverse(seconds.iter().map(|it| it.lag_entries).max()));
        followers.truncate(MOST_LINES);
        followers.sort_by_key(|(id, _)| **id);
        let replicas = followers.into_iter().map(|(id, seconds)| {
            let of_second = |second: &ReplicaSecond| {
                let behind = !second.leads();
                let stale = committed.get(&second.second).zip(second.applied_index);
                plots::lag::Second {
                    at_s: f64::from(second.second),
                    lag_entries: second.lag_entries.filter(|_| behind).map(|it| it as f64),
                    stale_entries: stale
                        .filter(|_| behind)
                        .map(|((_, index), applied)| index.saturating_sub(applied) as f64),
                }
            };
            plots::lag::Replica {
                label: format!("replica {id}"),
                colour: colours::of_replica(*id),
                seconds: seconds.iter().map(of_second).collect(),
            }
        });
        let mut input = plots::lag::Lag {
            heading: heading(
                format!("lag-{}", run.name),
                format!("Lag and staleness: {}", marked(run)),
            ),
            replicas: replicas.collect(),
            commits_per_s: run.row(SEND).map(|row| row.ok_per_s),
            marks: marks(run),
        };
        let mut what = "Replication lag of each follower, polled every second.".to_owned();
        if all > MOST_LINES {
            what +=
                &format!(" Of {all} followers, the plot has the {MOST_LINES} that lagged most.");
            for (nth, replica) in input.replicas.iter_mut().enumerate() {
                replica.colour = Colour::Hue(nth);
            }
        }
        figures.push(Figure::from_plot(plots::lag::draw(&input), &what));
    }
    figures
}
