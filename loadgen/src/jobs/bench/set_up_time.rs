//! Estimates the time for the writes before a load: users, rooms, memberships and the prefill.
//!
//! The constants are those of the suite `growth`, with three replicas on two cores of a 2 GHz Xeon.

use telegraft_formats::suite::RunSettings;
use telegraft_formats::systems::Promise;
use telegraft_generator::plan::Replay;

use crate::jobs::run::PlannedRun;

/// The time per write if concurrent writes keep the CPUs busy.
const BUSY_WRITE_S: f64 = 60e-6;
/// The latency of a write if they do not.
const WRITE_LATENCY_S: f64 = 0.9e-3;
/// The time in which the audit reads one message back.
const AUDIT_S: f64 = 17e-6;
/// The most concurrent requests of a set-up.
const MAX_CONCURRENCY: usize = 64;

/// The state in which a load begins.
struct InitialState {
    users: usize,
    rooms: usize,
    memberships: usize,
    /// The messages in each room.
    prefill: usize,
}

impl InitialState {
    fn of(run: &PlannedRun) -> Self {
        if let Some(replay) = &run.replay {
            return InitialState::of_replay(replay);
        }
        let population = &run.settings.workload.population;
        InitialState {
            users: population.users,
            rooms: population.rooms,
            memberships: population.users * population.rooms_per_user,
            prefill: population.prefill,
        }
    }

    fn of_replay(replay: &Replay) -> Self {
        let users = replay.trace.users.len();
        let set_up = replay.set_up();
        InitialState {
            users,
            rooms: replay.trace.rooms.len(),
            // Without a set-up file, an exact count would need a pass over all operations.
            memberships: set_up.map_or(users, |set_up| {
                set_up.rooms.iter().map(|room| room.members.len()).sum()
            }),
            prefill: set_up.map_or(0, |set_up| set_up.prefill),
        }
    }
}

/// The writes of a run's set-up.
pub(super) struct SetUpWrites {
    /// The writes of all clients.
    total: usize,
    /// The writes that the busiest client makes, one after the other.
    sequential: usize,
    /// The messages that the audit reads back.
    audited: usize,
}

impl SetUpWrites {
    pub(super) fn of(run: &PlannedRun) -> Self {
        let state = InitialState::of(run);
        let promises = run.settings.system.promises();
        let clients = run
            .settings
            .workload
            .connections()
            .clamp(1, MAX_CONCURRENCY);
        let account_writes = if promises.has(Promise::Accounts) {
            state.users + state.rooms + state.memberships
        } else {
            0
        };
        let messages = state.rooms * state.prefill;
        SetUpWrites {
            total: account_writes + messages,
            // One client sends all messages of a room.
            sequential: account_writes.div_ceil(clients)
                + state.rooms.div_ceil(clients) * state.prefill,
            audited: if promises.has(Promise::Stores) {
                messages
            } else {
                0
            },
        }
    }

    /// The time for the writes and their audit, without emulated delays.
    pub(super) fn work_s(&self) -> f64 {
        let cpu_bound_s = self.total as f64 * BUSY_WRITE_S;
        let latency_bound_s = self.sequential as f64 * WRITE_LATENCY_S;
        cpu_bound_s.max(latency_bound_s) + self.audited as f64 * AUDIT_S
    }

    /// The time that emulated delays add.
    pub(super) fn delay_s(&self, settings: &RunSettings) -> f64 {
        let cluster = settings.conditions.cluster;
        let delay = cluster.network.round_trip + cluster.sync_time;
        delay.as_secs_f64() * self.sequential as f64
    }
}
