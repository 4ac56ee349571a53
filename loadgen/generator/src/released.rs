//! Items that are kept only for programs that were written against earlier versions. Telegraft
//! itself uses nothing here.

use std::sync::Arc;
use std::time::Duration;

use telegraft_formats::workload::trace::Trace;
use telegraft_formats::workload::{Arrival, Listening, Workload};
use tokio::time::Instant;

use crate::driver::{Driver, Endpoint, Limits, SetUpParams};
use crate::engine::backlog::Backlog;
use crate::engine::client::Client;
use crate::engine::listeners::{ListenError, Listeners};
use crate::engine::recorder::{Recorder, Second, Window};
use crate::engine::world::World;
use crate::engine::{Load, LoadError, Threads};
use crate::plan::draw::Draws;
use crate::plan::{Scenario, ScenarioError, Timeline, read_and_warn};

/// The former name of [`SetUpParams`].
#[deprecated(note = "use `SetUpParams`")]
pub type Scene = SetUpParams;

impl Load {
    /// The former name of [`Threads::count`].
    #[deprecated(note = "use `threads.count()`")]
    pub fn thread_count(&self) -> usize {
        self.threads.count()
    }
}

impl Recorder {
    /// The former name of [`Recorder::pop_finished`].
    #[deprecated(note = "use `pop_finished`")]
    pub fn take_over(&mut self) -> Option<Second> {
        self.pop_finished()
    }
}

impl Draws {
    /// Returns an index of a list with `n` items, as [`Draws::below`].
    ///
    /// # Panics
    /// When `n` is 0.
    pub fn place(&mut self, n: usize) -> usize {
        self.index_below(n)
    }
}

impl Backlog {
    /// Returns empty steps for an open loop that begins at `start`.
    pub fn new(_timeline: &Timeline, start: Instant, window: Window) -> Self {
        Self::for_load(start, window, None)
    }
}

impl Scenario {
    /// Reads the recording that a workload replays; none for other workloads. Warnings about the
    /// file go to stderr.
    ///
    /// # Errors
    /// What is wrong with the recording, and in which line.
    pub fn read_trace(workload: &Workload) -> Result<Option<Arc<Trace>>, ScenarioError> {
        let Arrival::Trace { file, .. } = &workload.arrival else {
            return Ok(None);
        };
        let (trace, _) = read_and_warn(file, workload)?;
        Ok(Some(Arc::new(trace)))
    }
}

impl Listeners {
    /// Starts the listeners, and waits until each has its first page.
    pub async fn start(
        listening: Listening,
        world: &Arc<World>,
        driver: &dyn Driver,
        endpoints: &[Endpoint],
    ) -> Result<Self, ListenError> {
        let limits = Limits::default();
        Self::start_with_round_trip(listening, world, driver, endpoints, Duration::ZERO, limits)
            .await
    }
}

impl Threads {
    /// Distributes the clients over `count` threads, at most one for each client, and waits until
    /// they have opened their connections. A connection that is not open by `until` is opened when
    /// an operation needs it.
    ///
    /// # Errors
    /// When a thread cannot be started.
    pub async fn connect(
        clients: Vec<Client>,
        count: usize,
        until: Instant,
    ) -> Result<Self, LoadError> {
        Self::connect_first(clients, usize::MAX, count, until).await
    }
}
