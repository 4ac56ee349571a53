//! Polls the replicas' log positions during a run with faults. Reports derive the lag and the
//! catch-up time from them.

use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_formats::results::{PositionRow, ReplicaRole, SCHEMA_VERSION};
use telegraft_generator::driver::telegraft::inspector::status;
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::recorder::Window;
use telegraft_testbed::Replica;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval_at, timeout_at};

const POLL_INTERVAL: Duration = Duration::from_millis(PositionRow::POLL_INTERVAL_MS);
/// A late response is still useful, and each timeout leaves a connection in the listen queue of a
/// paused replica.
const POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// Polls each replica in a task of its own, so that one that hangs delays no other. The window
/// bounds the rows: the longest, of an hour, needs about 10 MB for each replica.
pub(super) struct PositionPoller {
    run_id: String,
    window: Window,
    stop: Stop,
    tasks: JoinSet<Vec<PositionRow>>,
}

impl PositionPoller {
    pub(super) fn start(run_id: &str, window: Window, replicas: Vec<Replica>) -> Self {
        let mut poller = PositionPoller {
            run_id: run_id.to_owned(),
            window,
            stop: Stop::default(),
            tasks: JoinSet::new(),
        };
        for replica in replicas {
            poller.add(replica);
        }
        poller
    }

    /// Polls a replica until the window ends.
    pub(super) fn add(&mut self, replica: Replica) {
        let run_id = self.run_id.clone();
        let window = self.window;
        let stop = self.stop.clone();
        self.tasks.spawn(async move {
            let mut rows = Vec::new();
            let polling = poll(&run_id, &replica, window.from, &mut rows);
            stop.unless_stopped(timeout_at(window.to, polling)).await;
            rows
        });
    }

    /// Stops polling, and returns the responses in the order of time.
    pub(super) async fn finish(self) -> Vec<PositionRow> {
        self.stop.stop();
        let by_replica = self.tasks.join_all().await;
        let mut rows: Vec<PositionRow> = by_replica.into_iter().flatten().collect();
        rows.sort_by_key(|row| (row.at_ms, row.replica));
        rows
    }
}

/// Adds a row for each response, and never returns.
async fn poll(run_id: &str, replica: &Replica, from: Instant, rows: &mut Vec<PositionRow>) {
    let client = ReplicaClient::new(POLL_TIMEOUT);
    // A replica that is stopped at the start of the window needs an earlier position.
    let mut ticks = interval_at(from - POLL_INTERVAL, POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        ticks.tick().await;
        let Ok(status) = status(&client, &replica.url).await else {
            continue;
        };
        // A user's program may name any role.
        let role = status.role.parse().unwrap_or(ReplicaRole::Follower);
        rows.push(PositionRow {
            schema_version: SCHEMA_VERSION,
            run_id: run_id.to_owned(),
            at_ms: u64::try_from(from.elapsed().as_millis()).expect("runs are bounded"),
            replica: replica.id,
            role: role.into(),
            term: status.term,
            applied_index: status.applied_index,
            last_index: status.last_index,
        });
    }
}
