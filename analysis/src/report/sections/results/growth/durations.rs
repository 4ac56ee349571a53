//! How long the maintenance tasks took, over all included trials.

use strum::IntoEnumIterator as _;
use telegraft_formats::workload::Targets;

use super::{p99_ratio, runs_with_new_replicas};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::faults::maintenance::{Task, Took};
use crate::number::{Number, sig3, spread};
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, OutputKind, Shown, Table, TableId, Text};
use crate::report::sections::results::faults::{BOUNDS_CAPTION, in_all};
use crate::report::wording::cells;
use crate::report::wording::notes;

const CAPTION: &str = "\
A new replica has joined once it is a voter. A task that ran several times in a trial counts with its longest time.";

/// Follows the caption if a row has a ratio.
const RATIO_CAPTION: &str = " *p99 ratio*: the median per-second p99 of sends during the task, relative to the seconds \
    without a task. It is the median over the trials.";

const COLUMNS: [Column; 7] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::text("task", "task"),
    Column::number("duration_s", "mean", "s"),
    Column::interval("duration_trials_s", "min–max", "s"),
    Column::number("p99_ratio", "p99 ratio", "×").of(Metric::P99),
    Column::text("trials", "trials").page_only(),
];

/// Returns the longest time of these tasks in each trial that had any.
fn per_trial(group: &Group<'_>, tasks: &[Task]) -> Vec<Took> {
    group.per_trial(|run| run.longest_task(tasks))
}

/// Returns the configurations whose cluster got new replicas.
pub(crate) fn groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let configurations = runs_with_new_replicas(context).into_iter();
    configurations.map(|(group, _)| group).collect()
}

/// The duration of each task of each configuration.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = groups(context);
    let mut table = context.table(TableId::Maintenance, "", &groups, &COLUMNS);
    let mut has_ratios = false;
    let mut has_bounds = false;
    for group in &groups {
        for task in Task::iter() {
            let trials = per_trial(group, &[task]);
            if trials.is_empty() {
                continue;
            }
            let times_s: Vec<f64> = trials.iter().map(|took| took.seconds).collect();
            let is_unended = trials.iter().any(|took| took.is_unended);
            let ratios = spread(in_all(&group.included_runs, |run| p99_ratio(run, task)));
            has_ratios |= ratios.is_some();
            has_bounds |= is_unended;
            let [mean, range] = cells::mean_and_range(&times_s, is_unended);
            let values = [
                Cell::text(task.to_string()),
                mean,
                range,
                Cell::number(ratios.map(|ratios| ratios.median)),
                Cell::text(trials.len().to_string()),
            ];
            table
                .showing(shown(Some(task), group))
                .row(cells::row(group, values));
        }
    }
    let caption = CAPTION.to_owned()
        + &text_if(has_ratios, RATIO_CAPTION)
        + &text_if(has_bounds, BOUNDS_CAPTION);
    table.prepend_caption(&caption);
    table.notes.extend(idle_replicas_note(&groups));
    table
}

/// Declares the row of a task. Only the duration of a join is a metric.
pub(super) fn shown(task: Option<Task>, group: &Group<'_>) -> Shown {
    let is_join = matches!(task, Some(Task::Join | Task::Replace));
    notes::shown(is_join.then_some(Metric::JoinTime).as_slice(), &[group])
}

/// Says that the clients keep their replicas, if they are spread over a cluster that grows.
fn idle_replicas_note(groups: &[&Group<'_>]) -> Option<Text> {
    let has_idle_replica = |group: &&Group<'_>| {
        group.config().targets != Targets::Leader && !per_trial(group, &[Task::Join]).is_empty()
    };
    groups
        .iter()
        .any(has_idle_replica)
        .then(|| Text::plain("Clients keep their replicas, so additional replicas get no clients."))
}

/// Gives the longest time of these tasks in any trial: `takes up to 1.04 s`, or
/// `can take over 9.50 s` if a run ended first.
pub(super) fn longest(groups: &[&Group<'_>], tasks: &[Task]) -> Option<String> {
    let trials = groups.iter().flat_map(|group| per_trial(group, tasks));
    let took = trials.reduce(Took::longer)?;
    Some(if took.is_unended {
        format!(
            "can take over {} s",
            Number::sig3(took.seconds).rounded_down()
        )
    } else {
        format!("takes up to {} s", sig3(took.seconds))
    })
}

/// Says how long a new replica needed to become a voter, if any joined.
pub(crate) fn join_sentence(groups: &[&Group<'_>]) -> Option<String> {
    let time = longest(groups, &[Task::Join, Task::Replace])?;
    let runs = groups.iter().flat_map(|group| &group.included_runs);
    let joins = runs.filter_map(|run| Some((run.join_time()?.seconds, *run)));
    let (_, run) = joins.max_by(|a, b| a.0.total_cmp(&b.0))?;
    let mut sentences = vec![format!("A new replica {time} to join.")];
    sentences.extend(notes::sentences(
        OutputKind::Answer,
        &[Metric::JoinTime],
        &[&Group::new(vec![run])],
    ));
    Some(sentences.join(" "))
}
