//! Combines a workload with its population and its recording, and creates a run's timeline or
//! client plans from them.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use telegraft_formats::workload::spreadsheet::names_as_text;
use telegraft_formats::workload::trace::{
    SetUp, SetUpRoom, Trace, TraceError, median_send_bytes, read_selected,
};
use telegraft_formats::workload::{Arrival, Kind, Popularity, Population, Step, Targets, Workload};
use telegraft_types::say;

use crate::plan::timeline::scale_by_speed;
use crate::plan::{ClientPlan, Drawn, Mix, People, Rate, StepSource, Timeline};

/// The most entries in the room lists of all closed-loop clients. An entry needs four bytes.
const MAX_ROOM_LIST_ENTRIES: usize = 10_000_000;

/// A workload, its population and its recording.
#[derive(Clone, Debug)]
pub struct Scenario {
    workload: Workload,
    people: Arc<People>,
    replay: Option<Replay>,
    kinds: Vec<Kind>,
}

/// A recording as a workload replays it. Several runs share it.
#[derive(Clone, Debug)]
pub struct Replay {
    /// The recorded operations.
    pub trace: Arc<Trace>,
    /// The period that the recording covers. It may end long after the last operation is due. Zero
    /// if it is not known.
    span: Duration,
    is_spread: bool,
    /// The state in which the recorded load began. `trace` has its users and rooms, with the same
    /// numbers.
    set_up: Option<Arc<SetUp>>,
}

impl Replay {
    /// Whether operations that share a coarse timestamp were spread over its interval.
    pub fn is_spread(&self) -> bool {
        self.is_spread
    }

    /// Returns the time that the whole replay takes at this `speed`.
    pub fn length(&self, speed: f64) -> Option<Duration> {
        let span = self.span.div_f64(speed);
        if self.is_spread {
            // Spread times end before the span does, but may be less than a millisecond before.
            return Some(span);
        }
        let last_due = Duration::from_nanos(self.trace.steps.last()?.due_ns).div_f64(speed);
        Some(span.max(last_due + Duration::from_millis(1)))
    }

    /// The hash of the recording's set-up file, if it has one.
    pub fn set_up_hash(&self) -> Option<u64> {
        self.set_up.as_ref().map(|set_up| set_up.hash)
    }

    /// The state in which the recorded load began, if the recording has a set-up file.
    pub fn set_up(&self) -> Option<&SetUp> {
        self.set_up.as_deref()
    }

    /// Returns the operations for a run of this `length`. If spreading has delayed all of them
    /// beyond its end, the run gets the first one at its start.
    fn trace_for_run(&self, length: Duration, speed: f64) -> Arc<Trace> {
        let is_late =
            |step: &Step| u128::from(scale_by_speed(step.due_ns, speed)) >= length.as_nanos();
        match self.trace.steps.first() {
            Some(first) if self.is_spread && is_late(first) => Arc::new(Trace {
                steps: vec![Step {
                    due_ns: 0,
                    ..*first
                }],
                users: self.trace.users.clone(),
                rooms: self.trace.rooms.clone(),
                ..*self.trace
            }),
            _ => Arc::clone(&self.trace),
        }
    }

    /// Returns the population: users are members of the rooms that they use, and of those that the
    /// set-up gives them.
    fn people(&self) -> People {
        let mut memberships = self.trace.memberships();
        let mut prefill = 0;
        if let Some(set_up) = &self.set_up {
            prefill = set_up.prefill;
            for (number, room) in (0..).zip(&set_up.rooms) {
                for member in &room.members {
                    memberships[*member as usize].push(number);
                }
            }
        }
        People::from_memberships(memberships, self.trace.rooms.len(), prefill)
    }
}

/// Why the operations of a workload cannot be determined.
#[derive(Debug, thiserror::Error)]
pub enum ScenarioError {
    /// The recording cannot be read.
    #[error(transparent)]
    Trace(#[from] TraceError),
    /// A hot set has all rooms, but not all of the traffic or members.
    #[error("all {rooms} items are hot, so none is left for the remaining share of {rest}")]
    AllHot {
        /// The number of rooms.
        rooms: usize,
        /// The share of the other rooms.
        rest: f64,
    },
    /// The clients' room lists would need too much memory.
    #[error(
        "workload {workload}: with popularity \"latest\", every client of a closed loop keeps a list of all rooms, and \
         {clients} clients × {rooms} rooms exceed {MAX_ROOM_LIST_ENTRIES}: use fewer, or an open loop"
    )]
    RoomLists {
        /// The workload's name.
        workload: String,
        /// The number of clients.
        clients: usize,
        /// The number of rooms.
        rooms: usize,
    },
}

fn check_hot_sets(population: &Population) -> Result<(), ScenarioError> {
    for popularity in [population.room_sizes, population.popularity] {
        if let Popularity::Hot { rooms, share } = popularity
            && rooms == population.rooms
            && share < 1.0
        {
            let rest = 1.0 - share;
            return Err(ScenarioError::AllHot { rooms, rest });
        }
    }
    Ok(())
}

/// The names of users and rooms in a recording.
#[derive(Clone, Debug)]
pub struct Names(Option<Arc<ReplayedNames>>);

/// The names in a replayed file, in a form that spreadsheets keep as text.
#[derive(Debug)]
struct ReplayedNames {
    users: Vec<String>,
    rooms: Vec<String>,
}

impl Names {
    /// Returns the name of a user.
    pub fn user(&self, user: u32) -> Cow<'_, str> {
        match &self.0 {
            Some(names) => Cow::Borrowed(&names.users[user as usize]),
            None => Cow::Owned(format!("user-{user}")),
        }
    }

    /// Returns the name of a room.
    pub fn room(&self, room: u32) -> Cow<'_, str> {
        match &self.0 {
            Some(names) => Cow::Borrowed(&names.rooms[room as usize]),
            None => Cow::Owned(format!("room-{room}")),
        }
    }
}

impl Scenario {
    /// The workload.
    pub fn workload(&self) -> &Workload {
        &self.workload
    }

    /// Replaces the workload's choice of replicas that the clients send to.
    pub fn talk_to(&mut self, targets: Targets) {
        self.workload.targets = targets;
    }

    /// The users and their rooms.
    pub fn people(&self) -> &Arc<People> {
        &self.people
    }

    /// The recording, if the workload replays one.
    pub fn trace(&self) -> Option<&Arc<Trace>> {
        self.replay.as_ref().map(|replay| &replay.trace)
    }

    /// The kinds of operations.
    pub fn kinds(&self) -> &[Kind] {
        &self.kinds
    }

    /// The names of users and rooms for a new recording.
    pub fn names(&self) -> Names {
        Names(self.trace().map(|trace| {
            Arc::new(ReplayedNames {
                users: names_as_text(&trace.users),
                rooms: names_as_text(&trace.rooms),
            })
        }))
    }

    /// Returns how long the replay takes, which is at least until just after its last operation;
    /// none without a recording.
    pub fn length(&self) -> Option<Duration> {
        let Arrival::Trace { speed, .. } = &self.workload.arrival else {
            return None;
        };
        self.replay.as_ref()?.length(*speed)
    }

    /// Returns all operations that are due in a run of an open workload. A closed loop has none,
    /// because its times depend on the responses.
    pub fn timeline(&self, seed: u64, warmup: Duration, duration: Duration) -> Option<Timeline> {
        let end_ns = u64::try_from((warmup + duration).as_nanos()).expect("runs are bounded");
        let source = match (&self.workload.arrival, &self.replay) {
            (Arrival::Trace { speed, .. }, Some(replay)) => StepSource::Recorded {
                trace: replay.trace_for_run(warmup + duration, *speed),
                speed: *speed,
            },
            (
                Arrival::Open {
                    spacing, stages, ..
                },
                _,
            ) => {
                let mix = Mix::new(&self.workload, &self.people);
                let rate = Rate::new(stages, warmup);
                let polling = self.workload.polling.as_ref();
                StepSource::Drawn(Box::new(Drawn::new(seed, *spacing, rate, mix, polling)))
            }
            _ => return None,
        };
        Some(Timeline::new(source, end_ns))
    }

    /// Returns the expected number of operations per second that are due; none in a closed loop.
    pub fn offered_per_s(&self, warmup: Duration, duration: Duration) -> Option<f64> {
        let seconds = duration.as_secs_f64();
        match (&self.workload.arrival, &self.replay) {
            (Arrival::Open { stages, .. }, _) => {
                let from = warmup.as_secs_f64();
                let arrivals = Rate::new(stages, warmup).expected(from, from + seconds);
                let polls_per_s = self.workload.polling.map_or(0.0, |polling| {
                    let users = polling.users.unwrap_or(self.people.users());
                    users.min(self.people.users()) as f64 / polling.every.as_secs_f64()
                });
                Some(arrivals / seconds + polls_per_s)
            }
            (Arrival::Trace { speed, .. }, Some(replay)) => {
                let trace = replay.trace_for_run(warmup + duration, *speed);
                let steps_before = |moment: Duration| {
                    let nanos = moment.mul_f64(*speed).as_nanos();
                    trace
                        .steps
                        .partition_point(|step| u128::from(step.due_ns) < nanos)
                        as f64
                };
                Some((steps_before(warmup + duration) - steps_before(warmup)) / seconds)
            }
            _ => None,
        }
    }
}

impl Scenario {
    /// Reads the recording that a workload replays, if it has one, with its set-up. Describes how the
    /// files were interpreted.
    pub fn read_and_describe(
        workload: &Workload,
    ) -> Result<Option<(Replay, String)>, ScenarioError> {
        let Arrival::Trace { file, .. } = &workload.arrival else {
            return Ok(None);
        };
        let send_bytes = u32::try_from(workload.message_bytes.typical()).unwrap_or(u32::MAX);
        let (mut trace, mut interpretation) = read_selected(file, &workload.selection, send_bytes)?;
        for warning in interpretation.warnings() {
            say!("warning: {}: {warning}", file.display());
        }
        let set_up = SetUp::read_for(file)?;
        if let Some(set_up) = &set_up {
            set_up.add_names_to(&mut trace);
        }
        interpretation.record_set_up(set_up.as_ref());
        let text = interpretation.describe(&trace);
        let replay = Replay {
            trace: Arc::new(trace),
            span: interpretation.span(),
            is_spread: interpretation.spread_over().is_some(),
            set_up: set_up.map(Arc::new),
        };
        Ok(Some((replay, text)))
    }

    /// Draws the population of `workload` with `seed`, or takes it from the recording.
    ///
    /// # Errors
    /// A hot set leaves no other room, or the clients would need too much memory.
    pub fn new(
        workload: Workload,
        seed: u64,
        replay: Option<Replay>,
    ) -> Result<Self, ScenarioError> {
        let list_entries = workload.connections() * workload.population.rooms;
        let has_recency_lists = matches!(workload.population.popularity, Popularity::Latest(_));
        if has_recency_lists && workload.is_closed() && list_entries > MAX_ROOM_LIST_ENTRIES {
            return Err(ScenarioError::RoomLists {
                clients: workload.connections(),
                rooms: workload.population.rooms,
                workload: workload.name,
            });
        }
        let (people, kinds) = match &replay {
            Some(replay) => {
                let steps = replay.trace.steps.iter();
                let kinds: BTreeSet<Kind> = steps.map(|step| step.kind).collect();
                (replay.people(), kinds.into_iter().collect())
            }
            None => {
                check_hot_sets(&workload.population)?;
                (People::new(&workload.population, seed), workload.kinds())
            }
        };
        Ok(Scenario {
            workload,
            people: Arc::new(people),
            replay,
            kinds,
        })
    }

    /// Returns the median size of the messages in bytes. A replay has the sizes of its recording.
    pub fn message_bytes(&self) -> usize {
        let recorded = self.trace().and_then(|trace| median_send_bytes(trace));
        recorded.unwrap_or_else(|| self.workload.message_bytes.typical())
    }

    /// The recording with its set-up, if the workload replays one.
    pub fn replay(&self) -> Option<&Replay> {
        self.replay.as_ref()
    }

    /// Returns the size of the messages with which the rooms are filled before the load.
    pub fn prefill_bytes(&self) -> usize {
        match self.replay().and_then(Replay::set_up) {
            Some(set_up) => set_up.prefill_bytes,
            None => self.workload.message_bytes.typical(),
        }
    }

    /// Returns the state in which the load begins, for a new recording with these `names`.
    pub fn set_up(&self, names: &Names) -> SetUp {
        let people = &self.people;
        let users = (0..).take(people.users());
        let rooms = (0..).take(people.rooms()).map(|room| SetUpRoom {
            name: names.room(room).into_owned(),
            members: people.members_of(room).to_vec(),
        });
        SetUp {
            prefill: people.prefill(),
            prefill_bytes: self.prefill_bytes(),
            users: users.map(|user| names.user(user).into_owned()).collect(),
            rooms: rooms.collect(),
            hash: 0,
        }
    }

    /// Returns the plans of some clients of a closed workload; none for another workload.
    pub fn client_plans(
        &self,
        seed: u64,
        clients: impl Iterator<Item = usize>,
    ) -> Option<Vec<ClientPlan>> {
        let Arrival::Closed { think, .. } = self.workload.arrival else {
            return None;
        };
        let mix = Mix::new(&self.workload, &self.people);
        let all_clients = self.workload.connections();
        let plan = |client| ClientPlan::new(seed, client, all_clients, think, mix.clone());
        Some(clients.map(plan).collect())
    }

    /// Returns the most operations that are due within any interval of this length. For drawn
    /// arrivals, it is the expected number at the highest rate.
    pub fn most_due_within(&self, interval: Duration) -> usize {
        let workload = &self.workload;
        if let (Arrival::Trace { speed, .. }, Some(trace)) = (&workload.arrival, self.trace()) {
            let steps = &trace.steps;
            let interval_ns = interval.mul_f64(*speed).as_nanos();
            let mut first = 0;
            let mut most = 0;
            for (last, step) in steps.iter().enumerate() {
                while u128::from(step.due_ns - steps[first].due_ns) > interval_ns {
                    first += 1;
                }
                most = most.max(last - first + 1);
            }
            return most;
        }
        let polls_per_s = workload
            .polling
            .map(|polling| polling.rate(&workload.population));
        let per_s = workload.arrival.peak().unwrap_or(0.0) + polls_per_s.unwrap_or(0.0);
        (per_s * interval.as_secs_f64()).ceil() as usize
    }
}
