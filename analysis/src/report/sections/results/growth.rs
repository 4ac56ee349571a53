//! What clients notice while a replica restarts, writes a checkpoint, joins or is replaced, and how
//! long that takes.

pub(crate) mod durations;

use strum::IntoEnumIterator as _;
use telegraft_formats::results::{EventKind, LatencyUs, PositionRow};

use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::faults::maintenance::{Phase, Task, phases};
use crate::input::op::SEND;
use crate::input::run::Run;
use crate::number::{count, sig3, spread};
use crate::prose::listed;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId, Text};
use crate::report::wording::cells::{self, ms};

const CAPTION: &str = "\
Send latency during maintenance tasks, in the first included trial. Medians are over the 1 s windows in which only that task ran, so a task under 1 s has none. Their ratios are \
relative to the windows without a task, before the cluster grew. A run with a write outage has no ratios. Log entries and duration are those of a task's first occurrence.";

fn columns() -> [Column; 10] {
    [
        Column::text("workload", "workload"),
        Column::text("system", "system"),
        Column::text("meanwhile", "task"),
        Column::number("entries", "log entries", ""),
        Column::number("took_s", "duration", "s"),
        Column::number("p50_ms", "median per-second p50", "ms")
            .in_group("median per-second", "p50")
            .of(Metric::P50),
        Column::number("p99_ms", "median per-second p99", "ms")
            .in_group("median per-second", "p99")
            .of(Metric::P99),
        Column::number("p99_ratio", "median p99 ratio", "×")
            .in_group("median ratio", "p99")
            .of(Metric::P99),
        Column::number("p50_ratio", "median p50 ratio", "×")
            .in_group("median ratio", "p50")
            .of(Metric::P50),
        Column::number("worst_p99_ms", "max per-second p99", "ms").of(Metric::P99),
    ]
}

/// Whether `task` was the only additional work in this second. For `None`, whether there was no
/// additional work.
fn is_only_task(phases: &[Phase], task: Option<Task>, second: u32) -> bool {
    let mut overlapping = phases.iter().filter(|phase| phase.overlaps(second));
    // A larger cluster is slower, and would make all tasks look cheaper.
    let has_grown = |phase: &Phase| phase.task == Task::Join && phase.from_s < f64::from(second);
    match overlapping.next() {
        None => task.is_none() && !phases.iter().any(has_grown),
        Some(first) => {
            task == Some(first.task) && overlapping.all(|phase| phase.task == first.task)
        }
    }
}

/// The measurements during one task, or during the time without any task.
#[derive(Clone, Copy, Debug)]
struct PhaseResult {
    /// The length of the log when the task began.
    entries: Option<u64>,
    /// How long the task took; none if the run ended first, or if there was no task.
    duration_s: Option<f64>,
    /// The medians of the per-second percentiles. A time beyond the timeout is infinite.
    p50_ms: Option<f64>,
    p99_ms: Option<f64>,
    /// The highest p99 of a single second, which the median hides.
    worst_p99_ms: f64,
}

fn ms_or_infinite(latency: LatencyUs) -> Option<f64> {
    match latency {
        LatencyUs::Known(us) => Some(ms(us)),
        LatencyUs::BeyondTimeout => Some(f64::INFINITY),
        LatencyUs::None => None,
    }
}

fn latency_cell(ms: Option<f64>) -> Cell {
    match ms {
        Some(f64::INFINITY) => cells::latency(LatencyUs::BeyondTimeout),
        known => Cell::number(known),
    }
}

fn ratio(ms: Option<f64>, baseline_ms: Option<f64>) -> Option<f64> {
    let finite = |ms: Option<f64>| ms.filter(|ms| ms.is_finite());
    Some(finite(ms)? / finite(baseline_ms)?)
}

/// Returns the length of the log at the first poll from `at_s` on.
fn entries_at(run: &Run, at_s: f64) -> Option<u64> {
    let mut positions = run.positions.iter();
    if let Some(position) = positions.find(|position| position.at_ms as f64 >= at_s * 1e3) {
        let poll_end_ms = position.at_ms + PositionRow::POLL_INTERVAL_MS / 2;
        let known = run
            .positions
            .iter()
            .filter(|other| other.at_ms <= poll_end_ms);
        return known.map(|position| position.applied_index).max();
    }
    // Older results have only a sample at the end of each second.
    let seconds = run.timeline.as_ref()?.replicas.values().flatten();
    let known = seconds.filter(|second| f64::from(second.second) <= at_s);
    known.filter_map(|second| second.commit_index).max()
}

/// Measures the seconds in which only `task` ran, or no task. Returns `None` if there were none.
fn measure_phase(run: &Run, task: Option<Task>) -> Option<PhaseResult> {
    let phases = phases(&run.events);
    let timeline = run.timeline.as_ref()?;
    let seconds = timeline.operations.get(SEND)?.iter();
    let seconds = seconds.filter(|second| is_only_task(&phases, task, second.second));
    let mut p50 = Vec::new();
    let mut p99 = Vec::new();
    for second in seconds {
        p50.extend(ms_or_infinite(second.p50()));
        p99.extend(ms_or_infinite(second.p99()));
    }
    let phase = phases.iter().find(|phase| Some(phase.task) == task);
    let duration_s = phase.and_then(Phase::duration_s);
    // The seconds of a shorter task show mostly the time around it.
    let is_too_short = duration_s.is_some_and(|seconds| seconds < 1.0);
    let median = |values| (!is_too_short).then_some(spread(values)?.median);
    Some(PhaseResult {
        entries: entries_at(run, phase.map_or(0.0, |phase| phase.from_s.max(0.0))),
        duration_s,
        worst_p99_ms: p99.iter().copied().reduce(f64::max)?,
        p50_ms: median(p50),
        p99_ms: median(p99),
    })
}

/// The configurations whose cluster got new replicas, each with its first trial.
fn runs_with_new_replicas<'c, 'a>(context: &'c Context<'a>) -> Vec<(&'c Group<'a>, &'a Run)> {
    let grows = |run: &&Run| {
        let mut events = run.events.iter();
        run.timeline.is_some()
            && events
                .any(|event| event.event == EventKind::Add || event.event == EventKind::Replace)
    };
    let groups = context.groups.iter().filter(|group| !group.is_stress());
    groups
        .filter_map(|group| Some((group, group.included_runs.iter().copied().find(grows)?)))
        .collect()
}

/// Response times during maintenance tasks.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let all = runs_with_new_replicas(context);
    // The notes must count only the trials that the table shows.
    let shown: Vec<Group<'_>> = all.iter().map(|(_, run)| Group::new(vec![run])).collect();
    let groups: Vec<&Group<'_>> = shown.iter().collect();
    let mut table = context.table(TableId::Growth, CAPTION, &groups, &columns());
    for ((group, run), trial) in all.into_iter().zip(groups) {
        for task in [None].into_iter().chain(Task::iter().map(Some)) {
            let Some(result) = measure_phase(run, task) else {
                continue;
            };
            let [p50_ratio, p99_ratio] =
                task.and_then(|task| ratios(run, task)).unwrap_or_default();
            let values = [
                Cell::text(task.map_or("none".to_owned(), |task| task.to_string())),
                result.entries.map_or(Cell::Unknown, Cell::count),
                Cell::number(result.duration_s),
                latency_cell(result.p50_ms),
                latency_cell(result.p99_ms),
                Cell::number(p99_ratio),
                Cell::number(p50_ratio),
                latency_cell(Some(result.worst_p99_ms)),
            ];
            let shown = durations::shown(task, trial);
            table.showing(shown).row(cells::row(group, values));
        }
        if has_unfinished_join(run) {
            table.notes.push(Text::plain(format!(
                "In {}, the run ended before a new replica had caught up, so the duration of that join is unknown.",
                run.name
            )));
        }
    }
    table
}

/// Whether the run ended before one of its new replicas became a voter.
pub(super) fn has_unfinished_join(run: &Run) -> bool {
    let is_unfinished =
        |phase: &Phase| matches!(phase.task, Task::Join | Task::Replace) && phase.to_s.is_none();
    phases(&run.events).iter().any(is_unfinished)
}

/// An election or another outage is not the cost of a new replica.
fn has_outage(run: &Run) -> bool {
    run.lost_leader() || run.outage().is_some_and(|outage| outage.ms > 0.0)
}

/// Returns the median per-second p50 and p99 during a task, relative to those without any task.
fn ratios(run: &Run, task: Task) -> Option<[Option<f64>; 2]> {
    if has_outage(run) {
        return None;
    }
    let during = measure_phase(run, Some(task))?;
    let baseline = measure_phase(run, None)?;
    let p50_ratio = ratio(during.p50_ms, baseline.p50_ms);
    Some([p50_ratio, ratio(during.p99_ms, baseline.p99_ms)])
}

fn p99_ratio(run: &Run, task: Task) -> Option<f64> {
    ratios(run, task).and_then(|[_, p99_ratio]| p99_ratio)
}

/// Names the longest join, its highest cost and the longest restart, over all included trials. None
/// if no cluster got a new replica.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let groups = durations::groups(context);
    let mut sentences = vec![durations::join_sentence(&groups)?];
    let runs = groups.iter().flat_map(|group| &group.included_runs);
    let ratios = runs.flat_map(|run| [Task::Join, Task::Replace].map(|task| p99_ratio(run, task)));
    if let Some(highest) = ratios.flatten().reduce(f64::max) {
        sentences.push(format!(
            "Meanwhile, the median per-second p99 is up to {} times its baseline.",
            sig3(highest)
        ));
    }
    if let Some(time) = durations::longest(&groups, &[Task::Restart]) {
        sentences.push(format!("A restart {time}."));
    }
    Some(sentences.join(" "))
}

/// Describes each configuration in a few sentences.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let sentences = runs_with_new_replicas(context).into_iter().filter_map(|(group, run)| {
        let entries = measure_phase(run, None)?.entries?;
        let mut text = format!(
            "{}, starting with {} entries in the log of {}",
            group.config().workload,
            count(entries),
            group.system()
        );
        if group.included_runs.len() > 1 {
            text += ", in the first included trial";
        }
        let mut times = Vec::new();
        for (task, phrase) in [
            (Task::Restart, "a restarted follower is ready after"),
            (Task::Join, "a new replica becomes a voter after"),
            (Task::Replace, "a replica is replaced after"),
        ] {
            if let Some(task_s) = measure_phase(run, Some(task)).and_then(|result| result.duration_s) {
                times.push(format!("{phrase} {} s", sig3(task_s)));
            }
        }
        if !times.is_empty() {
            text += &format!(": {}", listed(&times, "and"));
        }
        if has_outage(run) {
            return Some(Text::plain(text + ". The run also had a write outage, which may affect the latencies."));
        }
        for task in [Task::Checkpoint, Task::Join, Task::Replace] {
            if let Some([Some(p50_ratio), Some(p99_ratio)]) = ratios(run, task) {
                text += &format!(
                    ". While {task}, the median per-second p50 of sends is {} times its baseline, and the p99 {} times",
                    sig3(p50_ratio),
                    sig3(p99_ratio)
                );
            }
        }
        Some(Text::plain(text + "."))
    });
    sentences.collect()
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::EventRow;
    use telegraft_formats::results::{IntervalRow, RunRow, SCHEMA_VERSION};

    use super::*;
    use crate::input::timeline::Timeline;

    fn event(at_s: f64, event: EventKind, replica: u64, detail: &str) -> EventRow {
        EventRow {
            schema_version: SCHEMA_VERSION,
            run_id: "a".to_owned(),
            at_s,
            event: event.into(),
            replica,
            detail: detail.to_owned(),
        }
    }

    /// Returns a run whose seconds have these p99s, and a tenth of them as their p50. In a second
    /// without one, half of the sends timed out.
    fn run_with(p99s_us: &[Option<u64>], events: &[EventRow]) -> Run {
        let mut timeline = Timeline::default();
        for (second, p99_us) in (0..).zip(p99s_us) {
            timeline.add(&IntervalRow {
                schema_version: SCHEMA_VERSION,
                run_id: "a".to_owned(),
                second,
                op: SEND.clone(),
                ok: 100,
                failed: 0,
                unknown: if p99_us.is_some() { 0 } else { 100 },
                response_p50_us: p99_us.map(|us| us / 10),
                response_p99_us: *p99_us,
                response_max_us: *p99_us,
                failures: String::new(),
                unfinished: 0,
                retries: 0,
                service_p50_us: None,
                service_p99_us: None,
                queued: None,
                ok_per_100ms: None,
            });
        }
        Run {
            timeline: Some(timeline),
            events: events.to_vec(),
            ..Run::new(vec![RunRow::default().into()])
        }
    }

    #[test]
    fn a_short_task_has_no_medians_and_a_second_beyond_the_timeout_is_the_worst() {
        let events = [
            event(1.2, EventKind::Restart, 1, "follower"),
            event(1.5, EventKind::Ready, 1, ""),
            event(3.0, EventKind::Add, 4, ""),
            event(6.0, EventKind::Vote, 4, ""),
        ];
        let p99s_us = [
            Some(1000),
            Some(9000),
            Some(3000),
            Some(4000),
            None,
            Some(6000),
        ];
        let run = run_with(&p99s_us, &events);
        let latencies = |task| {
            let result = measure_phase(&run, task).unwrap();
            [result.p50_ms, result.p99_ms, Some(result.worst_p99_ms)]
        };
        assert_eq!(latencies(None), [0.2, 2.0, 3.0].map(Some));
        assert_eq!(latencies(Some(Task::Restart)), [None, None, Some(9.0)]);
        let join = [0.6, 6.0, f64::INFINITY].map(Some);
        assert_eq!(latencies(Some(Task::Join)), join);
        assert_eq!(ratio(join[1], Some(2.0)), Some(3.0));
        assert_eq!(ratio(join[2], Some(2.0)), None);
    }

    #[test]
    fn a_phase_ends_when_its_replica_completes_the_task() {
        let events = [
            event(2.0, EventKind::Restart, 1, "follower"),
            event(2.1, EventKind::Start, 1, ""),
            event(2.5, EventKind::Ready, 1, ""),
            event(5.5, EventKind::Add, 4, ""),
            event(6.0, EventKind::Replace, 5, "follower"),
            event(7.5, EventKind::Vote, 5, ""),
            event(9.0, EventKind::Checkpoint, 2, "0.250 s"),
        ];
        let phases = phases(&events);
        let found: Vec<_> = phases
            .iter()
            .map(|phase| (phase.task, phase.from_s, phase.to_s))
            .collect();
        let expected = [
            (Task::Restart, 2.0, Some(2.5)),
            (Task::Join, 5.5, None),
            (Task::Replace, 6.0, Some(7.5)),
            (Task::Checkpoint, 7.75, Some(9.0)),
        ];
        assert_eq!(found, expected);
        let seconds = |phase: &Phase| -> Vec<u32> {
            (0..12).filter(|second| phase.overlaps(*second)).collect()
        };
        assert_eq!(seconds(&phases[0]), [2]);
        assert_eq!(seconds(&phases[1]), [5, 6, 7, 8, 9, 10, 11]);
        assert_eq!(seconds(&phases[3]), [7, 8]);
        let exclusive_seconds = |task| -> Vec<u32> {
            (0..12)
                .filter(|second| is_only_task(&phases, task, *second))
                .collect()
        };
        assert_eq!(exclusive_seconds(None), [0, 1, 3, 4]);
        assert_eq!(exclusive_seconds(Some(Task::Join)), [5, 9, 10, 11]);
        let joined = Phase {
            to_s: Some(6.0),
            ..phases[1]
        };
        assert!(!is_only_task(&[joined], None, 7), "the cluster has grown");
    }
}
