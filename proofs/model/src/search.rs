//! Runs a search to its end or to a limit.

use std::fmt;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use stateright::{Checker, HasDiscoveries, Model};

use crate::bounds::MAX_WRITES;
use crate::coverage::CoverageGoal;
use crate::explorer::Explorer;
use crate::memory;
use crate::rules::Rule;
use crate::show;
use crate::world::SAFETY;

/// How often to check the limits.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The order in which a search visits states.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Deep paths first. This needs the least memory.
    DepthFirst,
    /// Near states first. With one thread, this finds a shortest path to a broken rule.
    BreadthFirst,
}

/// How a search runs, and when it stops early. It checks the limits five times a second, so it may exceed them
/// a little.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The order in which it visits states.
    pub order: Order,
    /// The number of threads.
    pub threads: usize,
    /// The most distinct states.
    pub max_states: Option<usize>,
    /// The longest time.
    pub max_time: Option<Duration>,
    /// The most memory, in bytes. The table of states may be growing at that moment and need half as much
    /// again, as [`default_memory_limit`](crate::default_memory_limit) allows for.
    pub max_memory: Option<u64>,
}

/// Why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The search visited every state within the bounds.
    Exhausted,
    /// The search visited all states except those with too many open writes.
    TooManyWrites,
    /// A rule was broken.
    Broken,
    /// [`Limits::max_states`] was reached.
    States,
    /// [`Limits::max_time`] was reached.
    Time,
    /// [`Limits::max_memory`] was reached.
    Memory,
    /// The caller interrupted the search.
    Interrupted,
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            End::Exhausted => f.write_str("exhausted"),
            End::TooManyWrites => write!(
                f,
                "not exhausted: states with more than {MAX_WRITES} open writes of a replica were \
                 left out"
            ),
            End::Broken => f.write_str("a rule was broken"),
            End::States => f.write_str("not exhausted: stopped at the limit of states"),
            End::Time => f.write_str("not exhausted: stopped at the limit of time"),
            End::Memory => f.write_str("not exhausted: stopped at the limit of memory"),
            End::Interrupted => f.write_str("not exhausted: interrupted"),
        }
    }
}

/// How far a search has come.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// The number of distinct states.
    pub unique: usize,
    /// The number of states reached, with repetitions.
    pub total: usize,
    /// The length of the longest path.
    pub depth: usize,
    /// The time since the start.
    pub elapsed: Duration,
    /// The number of distinct states of single replicas.
    pub replicas: usize,
    /// The number of distinct messages.
    pub messages: usize,
    /// The most memory that the process has used so far, in bytes, if the system reports it.
    pub peak_memory: Option<u64>,
}

/// The result of a search.
#[derive(Debug)]
pub struct Report {
    /// How far the search came.
    pub progress: Progress,
    /// Why the search ended.
    pub end: End,
    /// The broken rule and the path to it, with a description of each step.
    pub broken: Option<(Rule, Vec<String>)>,
    /// The events that the search has met.
    pub goals: Vec<CoverageGoal>,
    /// The events that an exhaustive search must meet, and this one did not. After an exhaustive search, this
    /// means that the bounds allow less than they seem to.
    pub missed: Vec<CoverageGoal>,
}

/// Searches all states within the bounds of `explorer`. Calls `on_progress` five times a second, which may
/// interrupt the search.
pub fn search(
    explorer: Explorer,
    limits: &Limits,
    on_progress: impl FnMut(&Progress) -> ControlFlow<()>,
) -> Report {
    let checker = explorer
        .checker()
        .threads(limits.threads)
        .finish_when(HasDiscoveries::AnyFailures);
    match limits.order {
        Order::DepthFirst => watch(checker.spawn_dfs(), limits, on_progress),
        Order::BreadthFirst => watch(checker.spawn_bfs(), limits, on_progress),
    }
}

fn watch(
    mut checker: impl Checker<Explorer>,
    limits: &Limits,
    mut on_progress: impl FnMut(&Progress) -> ControlFlow<()>,
) -> Report {
    let mut given_up = None;
    let start = Instant::now();
    let ended = join_all(checker.handles());
    loop {
        match ended.recv_timeout(CHECK_INTERVAL) {
            Ok(()) => break,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => panic!("the search itself failed"),
        }
        let progress = progress(&checker, start);
        let interrupted = on_progress(&progress).is_break();
        let too_many = limits
            .max_states
            .is_some_and(|most| progress.unique >= most);
        let too_long = limits.max_time.is_some_and(|most| progress.elapsed >= most);
        let too_large = limits
            .max_memory
            .is_some_and(|most| memory::resident().is_some_and(|now| now >= most));
        let end = match () {
            () if interrupted => End::Interrupted,
            () if too_large => End::Memory,
            () if too_long => End::Time,
            () if too_many => End::States,
            () => continue,
        };
        given_up.get_or_insert(end);
        checker.model().stopped.store(true, Ordering::Relaxed);
    }
    let progress = progress(&checker, start);
    let model = checker.model();
    // stateright finds the path by running the model again, so the model must not stop.
    model.stopped.store(false, Ordering::Relaxed);
    let path = checker.discovery(SAFETY);
    let broken = path.map(|path| show::counterexample(model, &path.into_vec()));
    let end = match given_up {
        _ if broken.is_some() => End::Broken,
        Some(end) => end,
        None if model.cut.load(Ordering::Relaxed) => End::TooManyWrites,
        None => End::Exhausted,
    };
    let goals = model.goals();
    let mut missed = CoverageGoal::expected(&model.bounds);
    missed.retain(|goal| !goals.contains(goal));
    Report {
        progress,
        end,
        broken,
        goals,
        missed,
    }
}

/// Sends a message when all threads have ended. Closes the channel if one has panicked.
fn join_all(handles: Vec<JoinHandle<()>>) -> mpsc::Receiver<()> {
    let (ended, all_ended) = mpsc::channel();
    thread::spawn(move || {
        if handles.into_iter().all(|handle| handle.join().is_ok()) {
            // Ignore the error: the receiver is gone only if the caller has panicked.
            let _ = ended.send(());
        }
    });
    all_ended
}

fn progress(checker: &impl Checker<Explorer>, start: Instant) -> Progress {
    Progress {
        unique: checker.unique_state_count(),
        total: checker.state_count(),
        depth: checker.max_depth(),
        elapsed: start.elapsed(),
        replicas: checker.model().replicas.len(),
        messages: checker.model().packets.len(),
        peak_memory: memory::peak(),
    }
}
