//! Generates the operations of an open workload in order of time, and divides them among machines
//! and threads.

use std::sync::Arc;
use std::time::Duration;

use telegraft_formats::workload::trace::Trace;
use telegraft_formats::workload::{Kind, NO_ROOM, Polling, Share, Spacing, Step};

use super::{Mix, Rate, stream};
use crate::plan::draw::Draws;

/// The source of a timeline's operations.
#[derive(Clone, Debug)]
pub enum StepSource {
    /// Random draws.
    Drawn(Box<Drawn>),
    /// A recording.
    Recorded {
        /// The recording.
        trace: Arc<Trace>,
        /// The speed relative to the recording: 2 is twice as fast.
        speed: f64,
    },
}

/// Arrivals and polls in order of time.
#[derive(Clone, Debug)]
pub struct Drawn {
    seed: u64,
    spacing: Spacing,
    rate: Rate,
    mix: Mix,
    /// The number of the next arrival, from 0.
    nth: u64,
    /// The time of the next arrival in a process with one arrival per second. See [`Rate`].
    unit_time: f64,
    polls: Option<Polls>,
}

impl Drawn {
    /// Returns arrivals with these rates and operations, and the polls of `polling`.
    pub fn new(
        seed: u64,
        spacing: Spacing,
        rate: Rate,
        mix: Mix,
        polling: Option<&Polling>,
    ) -> Self {
        let polls = polling.and_then(|polling| Polls::new(seed, polling, mix.people().users()));
        let mut drawn = Drawn {
            seed,
            spacing,
            rate,
            mix,
            nth: 0,
            unit_time: 0.0,
            polls,
        };
        if spacing != Spacing::Constant {
            drawn.unit_time = drawn.gap(0);
        }
        drawn
    }

    /// Returns the gap before an arrival, in a process with one arrival per second.
    fn gap(&self, nth: u64) -> f64 {
        match self.spacing {
            Spacing::Constant => 1.0,
            Spacing::Poisson => Draws::new(self.seed, stream::GAPS, nth).exponential(),
            Spacing::Bursts => Draws::new(self.seed, stream::GAPS, nth).burst_gap(),
        }
    }

    /// Returns the due time of the next arrival, if there is one.
    fn arrival_ns(&self) -> Option<u64> {
        let due = self.rate.due(self.unit_time)?;
        // A time that does not fit into 64 bits is centuries away.
        Duration::try_from_secs_f64(due)
            .ok()
            .and_then(|due| u64::try_from(due.as_nanos()).ok())
    }

    fn next(&mut self) -> Option<Step> {
        let arrival = self.arrival_ns();
        let poll = self.polls.as_ref().map(Polls::due_ns);
        if let Some(arrival) = arrival
            && poll.is_none_or(|poll| arrival <= poll)
        {
            return Some(self.draw_arrival(arrival));
        }
        self.polls.as_mut().map(Polls::next)
    }

    /// Draws the operation of the next arrival, and advances to the arrival after it.
    fn draw_arrival(&mut self, due_ns: u64) -> Step {
        let nth = self.nth;
        self.nth += 1;
        self.unit_time += self.gap(self.nth);
        let mut draws = Draws::new(self.seed, stream::ARRIVALS, nth);
        if !self.mix.is_in_turn() {
            return self.mix.drawn(due_ns, &mut draws);
        }
        let users = self.mix.people().users() as u64;
        let user = u32::try_from(nth % users).expect("populations are bounded");
        self.mix.in_turn(due_ns, nth / users, user, &mut draws)
    }
}

/// A user's first poll. The derived order is by time, and then by user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FirstPoll {
    due_ns: u64,
    user: u32,
}

/// The periodic inbox reads of all online users. All users have the same interval, and each has a
/// random offset.
#[derive(Clone, Debug)]
struct Polls {
    interval_ns: u64,
    limit: u32,
    /// Each user's first poll, in order of time.
    first_polls: Arc<[FirstPoll]>,
    /// The index in `first_polls` of the next poll.
    position: usize,
    /// The number of polls that each user has done before this round.
    round: u64,
}

impl Polls {
    /// Returns `None` when no user is online.
    fn new(seed: u64, polling: &Polling, users: usize) -> Option<Self> {
        let online = polling.users.unwrap_or(users).min(users);
        let interval_ns = u64::try_from(polling.every.as_nanos()).expect("durations are bounded");
        let first_poll_ns =
            |user: u32| Draws::new(seed, stream::POLLING, u64::from(user)).below(interval_ns);
        let mut first_polls: Vec<FirstPoll> = (0..u32::try_from(online).expect("bounded"))
            .map(|user| FirstPoll {
                due_ns: first_poll_ns(user),
                user,
            })
            .collect();
        first_polls.sort_unstable();
        if first_polls.is_empty() {
            return None;
        }
        Some(Polls {
            interval_ns,
            limit: u32::try_from(polling.limit).expect("pages are bounded"),
            first_polls: first_polls.into(),
            position: 0,
            round: 0,
        })
    }

    fn due_ns(&self) -> u64 {
        self.first_polls[self.position].due_ns + self.round * self.interval_ns
    }

    fn next(&mut self) -> Step {
        let user = self.first_polls[self.position].user;
        let step = Step {
            due_ns: self.due_ns(),
            kind: Kind::Inbox,
            user,
            room: NO_ROOM,
            size: self.limit,
            latest: false,
        };
        self.position += 1;
        if self.position == self.first_polls.len() {
            self.position = 0;
            self.round += 1;
        }
        step
    }
}

/// The operations of a run in order of time, or a shard of them.
///
/// Each thread has its own copy, which computes all operations and returns those of its shard. The
/// threads therefore need no shared queue.
#[derive(Clone, Debug)]
pub struct Timeline {
    source: StepSource,
    /// The index of the next step in a recording.
    trace_position: usize,
    /// The machine's shard of the users.
    machine: Share,
    /// The thread's shard of the machine's operations.
    thread: Share,
    /// The assignment of operations to threads repeats after this many operations.
    connections: u64,
    /// The number of the machine's operations so far, including those of other threads.
    count: u64,
    /// The end of the run. Later operations are left out.
    end_ns: u64,
    /// How many more operations the source may give, for all machines together.
    remaining: u64,
    next: Option<Step>,
}

impl Timeline {
    /// Returns the operations that are due before `end_ns`.
    pub fn new(source: StepSource, end_ns: u64) -> Self {
        let mut timeline = Timeline {
            source,
            trace_position: 0,
            machine: Share::WHOLE,
            thread: Share::WHOLE,
            connections: u64::MAX,
            count: 0,
            end_ns,
            remaining: u64::MAX,
            next: None,
        };
        timeline.next = timeline.find_next();
        timeline
    }

    /// Ends an undivided timeline after `count` operations from `from_ns` on. `count` must be at
    /// least 1. An end time could not do this, because several operations of a recording may have
    /// the same due time.
    pub fn at_most(mut self, count: u64, from_ns: u64) -> Self {
        let earlier = self.clone().take_while(|step| step.due_ns < from_ns);
        // Subtract the operation in `next`, which was already taken from the source.
        self.remaining = earlier.count() as u64 + count - 1;
        self
    }

    /// Returns the operations of one machine's shard of the users.
    ///
    /// # Panics
    /// When the timeline is a machine's shard already.
    pub fn of_machine(mut self, machine: Share) -> Self {
        assert_eq!(
            self.machine,
            Share::WHOLE,
            "a share cannot be divided again"
        );
        self.machine = machine;
        if let Some(step) = self.next
            && !machine.has(u64::from(step.user))
        {
            self.count = 0;
            self.next = self.find_next();
        }
        self
    }

    /// Sets the number of connections, which are assigned to the threads round-robin. A thread with
    /// more connections than another one gets more operations.
    pub fn among(mut self, connections: usize) -> Self {
        self.connections = u64::try_from(connections).unwrap_or(u64::MAX).max(1);
        self
    }

    /// Returns the operations of one thread. The operations are assigned to the threads
    /// round-robin.
    ///
    /// # Panics
    /// When an operation has been taken from the timeline.
    pub fn of_thread(&self, thread: Share) -> Self {
        assert_eq!(
            self.count,
            u64::from(self.next.is_some()),
            "a timeline is shared before its first operation is taken"
        );
        let mut thread_timeline = self.clone();
        thread_timeline.thread = thread;
        if self.next.is_some() && !thread.has(0) {
            thread_timeline.next = thread_timeline.find_next();
        }
        thread_timeline
    }

    /// Returns the due time of the next operation, if there is one.
    pub fn due_ns(&self) -> Option<u64> {
        self.next.map(|step| step.due_ns)
    }

    fn find_next(&mut self) -> Option<Step> {
        loop {
            self.remaining = self.remaining.checked_sub(1)?;
            let step = match &mut self.source {
                StepSource::Drawn(drawn) => drawn.next(),
                StepSource::Recorded { trace, speed } => {
                    let step = trace.steps.get(self.trace_position).copied();
                    self.trace_position += 1;
                    step.map(|step| Step {
                        due_ns: scale_by_speed(step.due_ns, *speed),
                        ..step
                    })
                }
            };
            let step = step.filter(|step| step.due_ns < self.end_ns)?;
            if !self.machine.has(u64::from(step.user)) {
                continue;
            }
            let nth = self.count;
            self.count += 1;
            if self.thread.has(nth % self.connections) {
                return Some(step);
            }
        }
    }
}

impl Iterator for Timeline {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        let step = self.next?;
        self.next = self.find_next();
        Some(step)
    }
}

pub(super) fn scale_by_speed(due_ns: u64, speed: f64) -> u64 {
    if speed == 1.0 {
        due_ns
    } else {
        (due_ns as f64 / speed) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_with_more_connections_get_more_operations() {
        let step = |due_ns| Step {
            due_ns,
            kind: Kind::Inbox,
            user: 0,
            room: NO_ROOM,
            size: 1,
            latest: false,
        };
        let trace = Arc::new(Trace {
            steps: (0..30).map(step).collect(),
            users: vec!["someone".to_owned()],
            rooms: Vec::new(),
            raised: 0,
            hash: 0,
        });
        let whole = Timeline::new(StepSource::Recorded { trace, speed: 1.0 }, 1_000).among(5);
        // Of the five connections, the first two threads have two each, and the third has one.
        let mut all = Vec::new();
        for (nth, expected) in [(0, 12), (1, 12), (2, 6)] {
            let own = whole.of_thread(Share { nth, of: 3 });
            let own: Vec<u64> = own.map(|step| step.due_ns).collect();
            assert_eq!(own.len(), expected);
            all.extend(own);
        }
        all.sort_unstable();
        assert_eq!(all, (0..30).collect::<Vec<u64>>());
    }
}
