//! Adds clients to an open loop whose number of connections is not fixed.
//!
//! A thread adds a client when operations wait and all its clients are busy. The client first opens
//! its session and its connection. Only then does it ask for an operation, so no operation waits
//! for it.
//!
//! More clients do not help a cluster that is stalled or overloaded. They would even lower its
//! throughput, because a new session is a write, and because operations time out in a long queue.
//! So `RecentProgress` stops the growth, and [`Growth`] opens many sessions at a time only while
//! they open about as fast as on the idle cluster.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use super::client::Client;
use super::locked;
use crate::driver::{ATTEMPT_LIMIT, MAX_CONCURRENT_OPENS, Pool, SetUpError, run_in_rounds};

/// A response is slow if it takes this many times as long as its baseline: the recent mean, or the
/// time on the idle cluster.
pub const SLOW: u32 = 4;
/// A shorter time never counts as slow. A cluster on a LAN reaches its peak throughput only with
/// large batches, and a busy machine has pauses of this length.
pub const LEAST_SLOW: Duration = Duration::from_millis(30);
/// The most sessions that are opened at a time during the load. Each may need a connection.
pub const MOST_OPENING: usize = 64;
/// While sessions open slowly, one may be opening for each group of this many clients. Opening
/// sessions then takes under 2 % of the cluster's writes.
const CLIENTS_PER_OPENING: usize = 64;
/// No client is added if operations would then take longer than this. It stays below a replica's
/// request timeout of 5 s.
const MAX_SERVICE_TIME: Duration = Duration::from_secs(4);
/// The first responses of a load do not show the mean service time, because the quick ones come
/// first.
const START_UP_PHASE: Duration = Duration::from_millis(500);
/// [`RecentProgress`] remembers the successes of one to two such periods.
const PERIOD: Duration = Duration::from_secs(1);

/// The clients that a load may add. All its threads share this.
#[derive(Debug)]
pub struct Growth {
    /// The time that the cluster's WAN latency adds to a timeout; 0 by default.
    pub margin: Duration,
    /// New clients are copies of this one, which does no operations.
    template: Client,
    /// How long opening a session takes on the idle cluster.
    idle_write: Duration,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// The unused client numbers, in the order in which new clients get them.
    numbers: std::vec::IntoIter<usize>,
    /// The number of clients so far.
    clients: usize,
    /// The number of sessions that are being opened.
    opening: usize,
    max_opening: usize,
}

impl Growth {
    /// Measures how long opening a session takes on the idle cluster. `clients` are the existing
    /// clients, and additional clients get the `numbers`.
    ///
    /// # Errors
    /// When a session cannot be opened.
    pub async fn new(clients: &[Client], numbers: Vec<usize>) -> Result<Self, SetUpError> {
        let pool = Pool::default();
        let mut timed_clients = Vec::new();
        for _ in 0..3 {
            let began = Instant::now();
            let client = clients[0].open_another(0, &pool).await?;
            timed_clients.push((client, began.elapsed()));
        }
        // Take the median of three: one request may hit a stall, and one may arrive just before a
        // server's periodic tick.
        timed_clients.sort_by_key(|(_, time)| *time);
        let (template, idle_write) = timed_clients.swap_remove(1);
        let state = State {
            numbers: numbers.into_iter(),
            clients: clients.len(),
            opening: 0,
            max_opening: 1,
        };
        // The template must not keep the connections of the set-up open.
        Ok(Growth {
            margin: Duration::ZERO,
            template: template.moved_to(&Pool::default()),
            idle_write,
            state: Mutex::new(state),
        })
    }

    /// Returns how long a write takes at the idle cluster; 0 if the system has no sessions.
    pub fn idle_write(&self) -> Duration {
        self.idle_write
    }

    /// Adds the clients with the numbers below `end`, before the load.
    ///
    /// # Errors
    /// When a session cannot be opened.
    pub async fn add_until(
        &mut self,
        end: usize,
        clients: &mut Vec<Client>,
    ) -> Result<(), SetUpError> {
        let state = self.state.get_mut().expect("no thread has it yet");
        let pool = Pool::default();
        let count = state
            .numbers
            .as_slice()
            .partition_point(|number| *number < end);
        let numbers = state.numbers.by_ref().take(count).collect();
        let open = |number| self.template.open_another(number, &pool);
        let (opened, _) = run_in_rounds(numbers, MAX_CONCURRENT_OPENS, self.margin, open).await?;
        clients.extend(opened);
        state.clients = clients.len();
        Ok(())
    }

    /// Returns the most clients that the load may have.
    pub fn most_clients(&self) -> usize {
        let state = locked(&self.state);
        state.clients + state.numbers.len()
    }

    /// Begins to open a session through `pool`, unless too many are being opened or no number is
    /// left. The future yields `None` if the session cannot be opened.
    pub(super) fn open(
        self: &Arc<Self>,
        pool: &Pool,
    ) -> Option<impl Future<Output = Option<Client>> + use<>> {
        let mut state = locked(&self.state);
        if state.opening >= state.max_opening {
            return None;
        }
        let opening = self.template.open_another(state.numbers.next()?, pool);
        state.clients += 1;
        state.opening += 1;
        let growth = Arc::clone(self);
        let began = Instant::now();
        Some(async move {
            let client = opening.await.ok();
            let is_quick =
                client.is_some() && began.elapsed() <= LEAST_SLOW.max(growth.idle_write * SLOW);
            let mut state = locked(&growth.state);
            state.opening -= 1;
            let max_opening = if is_quick {
                state.max_opening + 1
            } else {
                state.clients / CLIENTS_PER_OPENING
            };
            state.max_opening = max_opening.clamp(1, MOST_OPENING);
            client
        })
    }
}

/// The recent successes of a thread.
#[derive(Debug)]
pub(super) struct RecentProgress {
    /// When the last operation succeeded, but not earlier than the end of the [`START_UP_PHASE`].
    last_success: Instant,
    previous: Period,
    current: Period,
    /// For each kind, whether an operation has begun, and whether one has succeeded. A kind's mean
    /// service time is unknown until its first success.
    begun: [bool; Kind::ALL.len()],
    succeeded: [bool; Kind::ALL.len()],
}

#[derive(Clone, Copy, Debug)]
struct Period {
    began: Instant,
    successes: u32,
    /// The sum of the service times of the successes.
    total_service_time: Duration,
}

impl Period {
    fn new(began: Instant) -> Self {
        Period {
            began,
            successes: 0,
            total_service_time: Duration::ZERO,
        }
    }
}

impl RecentProgress {
    pub(super) fn new(start: Instant) -> Self {
        RecentProgress {
            last_success: start + START_UP_PHASE,
            previous: Period::new(start),
            current: Period::new(start),
            begun: Default::default(),
            succeeded: Default::default(),
        }
    }

    pub(super) fn record_start(&mut self, kind: Kind) {
        self.begun[kind.index()] = true;
    }

    pub(super) fn record_success(&mut self, kind: Kind, taken: Instant, done: Instant) {
        self.succeeded[kind.index()] = true;
        if done >= self.current.began + PERIOD {
            self.previous = self.current;
            self.current = Period::new(done);
        }
        self.last_success = self.last_success.max(done);
        self.current.successes += 1;
        self.current.total_service_time += done - taken;
    }

    /// Returns the most clients that the thread can use: 0 if nothing has succeeded for several
    /// mean service times.
    pub(super) fn max_useful_clients(&self, now: Instant) -> usize {
        let successes = self.previous.successes + self.current.successes;
        let mean_service = (self.previous.total_service_time + self.current.total_service_time)
            .checked_div(successes);
        let all_kinds_succeeded = self.begun == self.succeeded;
        let stall_threshold = match mean_service {
            Some(mean) if all_kinds_succeeded => LEAST_SLOW.max(mean * SLOW),
            _ => ATTEMPT_LIMIT,
        };
        if now - self.last_success > stall_threshold {
            0
        } else if successes == 0 {
            usize::MAX
        } else {
            // By Little's law, the rate times the service time is the number of busy clients.
            let elapsed = now - self.previous.began;
            (f64::from(successes) * MAX_SERVICE_TIME.div_duration_f64(elapsed)) as usize
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_limit_follows_throughput_and_is_zero_in_a_stall() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let mut progress = RecentProgress::new(start);
        assert_eq!(
            progress.max_useful_clients(at(900)),
            usize::MAX,
            "the replicas may be far"
        );
        assert_eq!(progress.max_useful_clients(at(7_000)), 0);
        // 100 operations a second succeed, after 50 ms each.
        for done in (100..=5_100).step_by(10) {
            progress.record_start(Kind::Send);
            progress.record_success(Kind::Send, at(done - 50), at(done));
        }
        assert!((395..=405).contains(&progress.max_useful_clients(at(5_100))));
        assert!(progress.max_useful_clients(at(5_300)) > 300);
        assert_eq!(progress.max_useful_clients(at(5_301)), 0);
        progress.record_start(Kind::Read);
        assert!(
            progress.max_useful_clients(at(5_301)) > 0,
            "reads may be slower"
        );
    }
}
