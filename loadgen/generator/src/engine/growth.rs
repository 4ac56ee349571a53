//! Adds clients to an open loop whose number of connections is not fixed.
//!
//! A thread adds a client when operations wait and all its clients are busy. The client first opens its session and its connection.
//! Only then does it ask for an operation, so no operation waits for it.
//!
//! More clients do not help a cluster that stands still or is overloaded. They would even lower its rate, because a new session is a
//! write, and because operations time out in a long queue. So `Pace` stops the growth, and [`Growth`] opens many sessions at a time
//! only while that is as quick as at the idle cluster.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use super::client::Client;
use super::locked;
use crate::driver::{ATTEMPT_LIMIT, MAX_OPENED_TOGETHER, Pool, SetUpError, paced};

/// An answer is slow if it takes so many times as long as usual.
pub const SLOW: u32 = 4;
/// No shorter time is slow. A near cluster reaches its highest rate only with large batches, and a busy machine pauses as long.
pub const LEAST_SLOW: Duration = Duration::from_millis(30);
/// The most sessions that are opened at a time during the load. Each may need a connection.
pub const MOST_OPENING: usize = 64;
/// While sessions open slowly, one is opened at a time for so many clients. They then take under 2 % of the cluster's writes.
const CLIENTS_PER_OPENING: usize = 64;
/// The pool does not grow if operations would then take longer than this. A replica gives a request 5 s.
const LONGEST_SERVICE: Duration = Duration::from_secs(4);
/// The first answers of a load do not show the usual service time, because the quick ones come first.
const UNUSUAL_START: Duration = Duration::from_millis(500);
/// [`Pace`] remembers the successes of one to two such periods.
const PERIOD: Duration = Duration::from_secs(1);

/// The clients that a load may add. All its threads share this.
#[derive(Debug)]
pub struct Growth {
    /// What the cluster's distance adds to a time limit; 0 at first.
    pub margin: Duration,
    /// New clients are copies of this one, which does no operations.
    template: Client,
    /// The time for which opening a session takes at the idle cluster.
    idle: Duration,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// The numbers of the further clients.
    numbers: std::vec::IntoIter<usize>,
    /// The number of clients so far.
    clients: usize,
    /// The number of sessions that are being opened, and how many may be.
    opening: usize,
    allowed: usize,
}

impl Growth {
    /// Times the opening of a session at the idle cluster. There are `clients` already, and further ones get the `numbers`.
    ///
    /// # Errors
    /// When a session cannot be opened.
    pub async fn new(clients: &[Client], numbers: Vec<usize>) -> Result<Self, SetUpError> {
        let (pool, mut timed) = (Pool::default(), Vec::new());
        for _ in 0..3 {
            let began = Instant::now();
            timed.push((clients[0].another(0, &pool).await?, began.elapsed()));
        }
        // Take the median of three tries: one may hit a stall, and one may come just before a server's tick.
        timed.sort_by_key(|(_, time)| *time);
        let (template, idle) = timed.swap_remove(1);
        let state = State {
            numbers: numbers.into_iter(),
            clients: clients.len(),
            opening: 0,
            allowed: 1,
        };
        // The template must not keep the connections of the set-up open.
        Ok(Growth {
            margin: Duration::ZERO,
            template: template.moved_to(&Pool::default()),
            idle,
            state: Mutex::new(state),
        })
    }

    /// Returns how long a write takes at the idle cluster; 0 if the system has no sessions.
    pub fn idle_write(&self) -> Duration {
        self.idle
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
        let (state, pool) = (
            self.state.get_mut().expect("no thread has it yet"),
            Pool::default(),
        );
        let count = state
            .numbers
            .as_slice()
            .partition_point(|number| *number < end);
        let numbers = state.numbers.by_ref().take(count).collect();
        let open = |number| self.template.another(number, &pool);
        let (opened, _) = paced(numbers, MAX_OPENED_TOGETHER, self.margin, open).await?;
        clients.extend(opened);
        state.clients = clients.len();
        Ok(())
    }

    /// Returns the most clients that the load may have.
    pub fn most_clients(&self) -> usize {
        let state = locked(&self.state);
        state.clients + state.numbers.len()
    }

    /// Begins to open a session through `pool`, unless too many are being opened or no number is left. The result is none if it
    /// fails.
    pub(super) fn open(
        self: &Arc<Self>,
        pool: &Pool,
    ) -> Option<impl Future<Output = Option<Client>> + use<>> {
        let mut state = locked(&self.state);
        if state.opening >= state.allowed {
            return None;
        }
        let opening = self.template.another(state.numbers.next()?, pool);
        (state.clients, state.opening) = (state.clients + 1, state.opening + 1);
        let (growth, began) = (Arc::clone(self), Instant::now());
        Some(async move {
            let client = opening.await.ok();
            let is_quick =
                client.is_some() && began.elapsed() <= LEAST_SLOW.max(growth.idle * SLOW);
            let mut state = locked(&growth.state);
            state.opening -= 1;
            let allowed = if is_quick {
                state.allowed + 1
            } else {
                state.clients / CLIENTS_PER_OPENING
            };
            state.allowed = allowed.clamp(1, MOST_OPENING);
            client
        })
    }
}

/// The recent successes of a thread.
#[derive(Debug)]
pub(super) struct Pace {
    /// The last success, but no moment before the end of the [`UNUSUAL_START`].
    last: Instant,
    /// The period before the current one, and the current one.
    periods: [Period; 2],
    /// For each kind, whether an operation has begun, and whether one has succeeded. Until then, its usual time is unknown.
    begun: [bool; Kind::ALL.len()],
    succeeded: [bool; Kind::ALL.len()],
}

#[derive(Clone, Copy, Debug)]
struct Period {
    began: Instant,
    successes: u32,
    /// The sum of their service times.
    service: Duration,
}

impl Period {
    fn new(began: Instant) -> Self {
        Period {
            began,
            successes: 0,
            service: Duration::ZERO,
        }
    }
}

impl Pace {
    pub(super) fn new(start: Instant) -> Self {
        Pace {
            last: start + UNUSUAL_START,
            periods: [Period::new(start); 2],
            begun: Default::default(),
            succeeded: Default::default(),
        }
    }

    pub(super) fn begun(&mut self, kind: Kind) {
        self.begun[kind.index()] = true;
    }

    pub(super) fn succeeded(&mut self, kind: Kind, taken: Instant, done: Instant) {
        self.succeeded[kind.index()] = true;
        if done >= self.periods[1].began + PERIOD {
            self.periods = [self.periods[1], Period::new(done)];
        }
        self.last = self.last.max(done);
        self.periods[1].successes += 1;
        self.periods[1].service += done - taken;
    }

    /// Returns the most clients that the thread has use for: none if nothing has succeeded for several usual service times.
    pub(super) fn useful_clients(&self, now: Instant) -> usize {
        let [earlier, current] = self.periods;
        let successes = earlier.successes + current.successes;
        let usual = (earlier.service + current.service).checked_div(successes);
        let usual = usual.filter(|_| self.begun == self.succeeded);
        if now - self.last > usual.map_or(ATTEMPT_LIMIT, |usual| LEAST_SLOW.max(usual * SLOW)) {
            0
        } else if successes == 0 {
            usize::MAX
        } else {
            // By Little's law, the rate times the service time is the number of busy clients.
            (f64::from(successes) * LONGEST_SERVICE.div_duration_f64(now - earlier.began)) as usize
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_has_use_for_more_clients_while_operations_succeed() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let mut pace = Pace::new(start);
        assert_eq!(
            pace.useful_clients(at(900)),
            usize::MAX,
            "the replicas may be far"
        );
        assert_eq!(pace.useful_clients(at(7_000)), 0);
        // 100 operations a second succeed, after 50 ms each.
        for done in (100..=5_100).step_by(10) {
            pace.begun(Kind::Send);
            pace.succeeded(Kind::Send, at(done - 50), at(done));
        }
        assert!((395..=405).contains(&pace.useful_clients(at(5_100))));
        assert!(pace.useful_clients(at(5_300)) > 300);
        assert_eq!(pace.useful_clients(at(5_301)), 0);
        pace.begun(Kind::Read);
        assert!(pace.useful_clients(at(5_301)) > 0, "reads may be slower");
    }
}
