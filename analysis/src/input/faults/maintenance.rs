//! The maintenance tasks of a run, and how long they took.

use telegraft_formats::results::{EventKind, EventRow};

use crate::input::run::Run;

/// Earlier versions paused for up to this long during a join, in milliseconds.
pub(crate) const OLD_JOIN_PAUSES_MS: u64 = 400;
/// These pauses may be over 5 % of a shorter join.
pub(crate) const SHORT_JOIN_S: f64 = 8.0;

/// Additional work that the cluster does during the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::EnumIter)]
pub(crate) enum Task {
    #[strum(to_string = "a follower restarts")]
    Restart,
    #[strum(to_string = "the replicas write a checkpoint")]
    Checkpoint,
    #[strum(to_string = "a replica joins")]
    Join,
    #[strum(to_string = "a replica is replaced")]
    Replace,
}

/// The time span of one maintenance task.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Phase {
    pub(crate) task: Task,
    pub(crate) from_s: f64,
    /// When the task ended, in seconds; none if the run ended first.
    pub(crate) to_s: Option<f64>,
}

impl Phase {
    /// How long the task took; none if the run ended first.
    pub(crate) fn duration_s(&self) -> Option<f64> {
        // The span of a checkpoint includes the second before the poll that found it.
        let poll_s = if self.task == Task::Checkpoint {
            1.0
        } else {
            0.0
        };
        Some(self.to_s? - poll_s - self.from_s)
    }

    pub(crate) fn overlaps(&self, second: u32) -> bool {
        let start_s = f64::from(second);
        self.from_s < start_s + 1.0 && self.to_s.is_none_or(|to| start_s < to)
    }
}

/// Returns the phases of a run in which the cluster ran a maintenance task.
pub(crate) fn phases(events: &[EventRow]) -> Vec<Phase> {
    let phases = events.iter().filter_map(|event| {
        let end = |kind: EventKind| {
            let mut later = events.iter().filter(|other| other.at_s >= event.at_s);
            let end = later.find(|other| other.event == kind && other.replica == event.replica);
            end.map(|end| end.at_s)
        };
        let (task, to_s) = match event.event.known()? {
            EventKind::Restart => (Task::Restart, end(EventKind::Ready)),
            EventKind::Add => (Task::Join, end(EventKind::Vote)),
            EventKind::Replace => (Task::Replace, end(EventKind::Vote)),
            EventKind::Checkpoint => {
                let task_s: f64 = event.detail.strip_suffix(" s")?.parse().ok()?;
                return Some(Phase {
                    task: Task::Checkpoint,
                    // Replicas are polled once a second, so the checkpoint may have ended up to a
                    // second before the event.
                    from_s: event.at_s - 1.0 - task_s,
                    to_s: Some(event.at_s),
                });
            }
            _ => return None,
        };
        Some(Phase {
            task,
            from_s: event.at_s,
            to_s,
        })
    });
    phases.collect()
}

/// The time that one or more tasks took.
#[derive(Clone, Copy)]
pub(crate) struct Took {
    pub(crate) seconds: f64,
    /// Whether the run ended first, which makes the time a lower bound.
    pub(crate) is_unended: bool,
}

impl Took {
    fn of(phase: &Phase, run: &Run) -> Took {
        let until_end_s = (run.config().duration_s - phase.from_s).max(0.0);
        Took {
            seconds: phase.duration_s().unwrap_or(until_end_s),
            is_unended: phase.to_s.is_none(),
        }
    }

    pub(crate) fn longer(self, other: Took) -> Took {
        Took {
            seconds: self.seconds.max(other.seconds),
            is_unended: self.is_unended || other.is_unended,
        }
    }
}

impl Run {
    /// Returns the longest time of these tasks, if the run had any.
    pub(crate) fn longest_task(&self, tasks: &[Task]) -> Option<Took> {
        let phases = phases(&self.events).into_iter();
        let wanted = phases.filter(|phase| tasks.contains(&phase.task));
        wanted
            .map(|phase| Took::of(&phase, self))
            .reduce(Took::longer)
    }

    /// Returns the longest pause between the polls for each new voter, in milliseconds. Earlier
    /// versions did not record it.
    fn vote_pauses_ms(&self) -> impl Iterator<Item = Option<u64>> {
        let votes = self
            .events
            .iter()
            .filter(|row| row.event == EventKind::Vote);
        votes.map(|row| row.detail.trim_end_matches(" ms").parse().ok())
    }

    /// Returns the resolution of [`Run::join_time`], in seconds.
    pub(crate) fn join_resolution_s(&self) -> f64 {
        let pauses_ms = self
            .vote_pauses_ms()
            .map(|ms| ms.unwrap_or(OLD_JOIN_PAUSES_MS));
        pauses_ms.max().unwrap_or(0) as f64 / 1e3
    }

    /// Whether the pauses of an earlier version lengthened a join by much.
    pub(crate) fn has_coarse_join_time(&self) -> bool {
        let is_short_join = |phase: &Phase| {
            matches!(phase.task, Task::Join | Task::Replace)
                && phase
                    .duration_s()
                    .is_some_and(|took_s| took_s < SHORT_JOIN_S)
        };
        self.vote_pauses_ms().any(|ms| ms.is_none())
            && phases(&self.events).iter().any(is_short_join)
    }

    /// Returns the longest time from the start of a new replica until it is a voter.
    pub(crate) fn join_time(&self) -> Option<Took> {
        self.longest_task(&[Task::Join, Task::Replace])
    }
}
