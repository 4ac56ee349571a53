//! Describes what the settings of a run do not say about its load: the replayed file, the think
//! time and the polls.

use telegraft_formats::results::{ArrivalModel, Operation, RunLine};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::{Arrival, Kind, printable};

use crate::groups::group::Group;
use crate::groups::settings::Aspect;
use crate::input::data::Data;
use crate::input::run::Run;
use crate::lists::distinct;
use crate::number::{Number, all_digits, sig3};
use crate::prose::{join_non_empty, listed, text_if};
use crate::report::context::Context;
use crate::report::document::Rounded;

/// A run that ends this much before its recording has replayed all of it, apart from rounding.
const LENGTH_TOLERANCE_S: f64 = 0.01;

/// For example `500 ops/s`; `None` for a closed loop, and for a replay, whose description has the
/// rate.
pub(crate) fn offered(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let row = group.config();
    let per_s = row.target_rate_per_s?;
    if row.arrival == ArrivalModel::Trace {
        return None;
    }
    let workload = context.workload(group);
    if workload.is_some_and(|workload| workload.arrival.has_varying_rate()) {
        return Some(format!("a mean of {} ops/s", sig3(per_s)));
    }
    Some(format!("{} ops/s", Number::setting(per_s)))
}

/// Returns the rate of an open loop. A replay has only a mean, which is rounded like a measured
/// rate.
pub(crate) fn offered_rate(row: &RunLine) -> Option<Number> {
    Some(rate_like(row, row.target_rate_per_s?))
}

/// Rounds an offered rate as that of `row` is rounded.
pub(crate) fn rate_like(row: &RunLine, per_s: f64) -> Number {
    if row.arrival == ArrivalModel::Trace {
        Number::sig3(per_s)
    } else {
        Number::setting(per_s)
    }
}

/// Returns the rounded mean rate of a replay; `None` for other loads.
pub(crate) fn replay_rate(row: &RunLine) -> Option<String> {
    let rate = offered_rate(row)?;
    (row.arrival == ArrivalModel::Trace).then(|| rate.to_string())
}

/// Returns the mean rates of the replays, which the names of rows have with all digits. A rate that
/// rounding does not shorten is left out, because a text such as `2` may also be a count.
pub(crate) fn rounded_rates(context: &Context<'_>) -> Rounded {
    let rows = context.groups.iter().map(Group::config);
    rows.filter_map(|row| Some((Setting::Rate.amount(row), replay_rate(row)?)))
        .filter(|(exact, rounded)| rounded.len() < exact.len())
        .collect()
}

/// Returns an aspect's value for readers. [`Aspect::value`] is exact, because it is a key.
pub(crate) fn shown(aspect: Aspect, row: &RunLine) -> String {
    match replay_rate(row) {
        Some(rate) if aspect == Aspect::Of(Setting::Rate) => {
            format!("{} at {rate} ops/s", row.arrival)
        }
        _ => aspect.value(row),
    }
}

/// For example `replay of day.csv at 2× speed (mean 98.8 ops/s)`; `None` for other loads.
pub(crate) fn replay(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let row = group.config();
    if row.arrival != ArrivalModel::Trace {
        return None;
    }
    let mut text = "replay".to_owned();
    let mut lacks_set_up = false;
    if let Some(workload) = context.workload(group)
        && let Arrival::Trace { file, speed, .. } = &workload.arrival
    {
        if let Some(window) = workload.selection.busiest {
            text += &format!(" of the busiest {} s", all_digits(window.as_secs_f64()));
        }
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        text += &format!(" of {}", printable(&name));
        text += &format!(" at {}× speed", all_digits(*speed));
        lacks_set_up = context.source(group).lacks_set_up(file);
    }
    let mean = replay_rate(row).map(|rate| format!("mean {rate} ops/s"));
    let is_spread = context.source(group).has_spread_times(&row.workload);
    let spread = text_if(is_spread, "equal timestamps spread at random");
    let empty = text_if(lacks_set_up && has_reads(group), "rooms started empty");
    let cut = cut_short(context, group).unwrap_or_default();
    let details = join_non_empty([mean.unwrap_or_default(), cut, spread, empty], ", ");
    Some(text + &text_if(!details.is_empty(), format!(" ({details})")))
}

/// For example `cut short after 2.00 of 30.0 s`; `None` unless all runs are known to have ended
/// before the recording.
fn cut_short(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let whole_s = context.source(group).replay_s(&group.config().workload)?;
    let rows = group.runs.iter().map(|run| run.config());
    let longest_s = rows
        .map(|row| row.warmup_s + row.duration_s)
        .reduce(f64::max)?;
    (longest_s < whole_s - LENGTH_TOLERANCE_S)
        .then(|| format!("cut short after {} of {} s", sig3(longest_s), sig3(whole_s)))
}

/// Whether a group read rooms or inboxes, whose cost depends on the messages in them.
fn has_reads(group: &Group<'_>) -> bool {
    let mut rows = group.runs.iter().flat_map(|run| &run.rows);
    rows.any(|row| {
        matches!(
            row.op.known(),
            Some(Operation::Kind(Kind::Read | Kind::Inbox))
        )
    })
}

/// Names the think time of a closed loop, so that readers do not mistake the rate for the peak
/// throughput.
pub(crate) fn think_time(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let Arrival::Closed { think, .. } = context.workload(group)?.arrival else {
        return None;
    };
    let ms = think.mean().as_secs_f64() * 1e3;
    if ms <= 0.0 || group.is_open() {
        return None;
    }
    Some(format!("a mean think time of {} ms", all_digits(ms)))
}

/// For example `200 polls/s`; `None` if the run's workload does not poll.
fn polls(data: &Data, run: &Run) -> Option<String> {
    let workload = data.workload_of(run)?;
    let rate = workload.polling?.rate(&workload.population);
    Some(format!("{} polls/s", sig3(rate)))
}

/// Names the polls that a group's share of reads excludes, if it has both.
pub(crate) fn polls_beside_reads(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    if !Setting::Reads.differs_from_default(group.config()) {
        return None;
    }
    let polls = polls(context.data, group.runs[0])?;
    Some(format!("{polls} on top of the mix"))
}

/// Says which polls the groups' shares of reads exclude.
pub(crate) fn reads_note(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    reads_note_for_runs(context.data, groups.iter().map(|group| group.runs[0]))
}

/// Says which polls the rates of the groups' searches exclude.
pub(crate) fn search_note(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    search_note_for_runs(context.data, groups.iter().map(|group| group.runs[0]))
}

/// Returns both notes on polls, for all runs.
pub(crate) fn poll_notes(data: &Data) -> Vec<String> {
    let notes = [
        reads_note_for_runs(data, data.runs.iter()),
        search_note_for_runs(data, data.runs.iter()),
    ];
    notes.into_iter().flatten().collect()
}

fn reads_note_for_runs<'r>(data: &Data, runs: impl Iterator<Item = &'r Run>) -> Option<String> {
    let with_share = runs.filter(|run| Setting::Reads.differs_from_default(run.config()));
    let polls = polls_by_workload(data, with_share)?;
    Some(format!("The share of reads excludes the {polls}."))
}

fn search_note_for_runs<'r>(data: &Data, runs: impl Iterator<Item = &'r Run>) -> Option<String> {
    let probes = runs.filter(|run| data.sources[run.source].is_search());
    let polls = polls_by_workload(data, probes)?;
    Some(format!(
        "The rates of a search exclude the {polls}; throughput includes them."
    ))
}

/// For example `200 polls/s of chat`; `None` if no workload polls.
fn polls_by_workload<'r>(data: &Data, runs: impl Iterator<Item = &'r Run>) -> Option<String> {
    let phrases = distinct(runs.filter_map(|run| {
        let workload = &run.config().workload;
        Some(format!("{} of {workload}", polls(data, run)?))
    }));
    (!phrases.is_empty()).then(|| listed(phrases, "and"))
}
