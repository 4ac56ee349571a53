//! Prepares a cluster for a run: the parameters, results and errors of `Driver::populate`, and
//! helpers that limit its concurrency.

use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use hyper::Method;
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::http::Consistency;
use telegraft_formats::workload::{Share, Targets, Transport};
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;
use url::Url;

use super::{Failed, Limits, OPERATION_DEADLINE, Session};
use crate::plan::People;

/// The most clients that create the population at the same time. More would not be quicker.
const MAX_WORKERS: usize = 64;
/// The most sessions that are opened at once if clients can share connections.
pub(crate) const MAX_CONCURRENT_OPENS: usize = 256;
/// The size of the first round of [`run_in_rounds`], and the lower bound for later rounds.
const MIN_ROUND_SIZE: usize = 4;
/// The target duration of a round of concurrent requests. A request times out after 5 s.
const ROUND_DURATION: Duration = Duration::from_secs(2);
/// The longest time for which a request of the set-up is retried.
const MAX_RETRY_TIME: Duration = Duration::from_secs(120);

/// The two addresses of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The address at which this machine reaches the replica, as `http://127.0.0.1:8351`.
    pub url: String,
    /// The address by which its cluster names it as the leader. The two differ if the replica has
    /// several names, or is reached through a tunnel.
    pub advertised: String,
}

impl From<String> for Endpoint {
    fn from(url: String) -> Self {
        Endpoint {
            advertised: url.clone(),
            url,
        }
    }
}

/// The population that a run needs, and this machine's shard.
#[derive(Clone, Debug)]
pub struct SetUpParams {
    /// The run's nonce. It begins every name, so several runs on one cluster do not collide.
    pub nonce: String,
    /// The users and their rooms.
    pub people: Arc<People>,
    /// The connections of all machines together.
    pub connections: usize,
    /// The consistency of the load's reads.
    pub consistency: Consistency,
    /// The replicas that the clients send to.
    pub targets: Targets,
    /// The transport of sends and reads, if the system has several.
    pub transport: Transport,
    /// Whether sends carry ids for deduplication, if that is optional in the system.
    pub has_ids: bool,
    /// The size of each message that a room begins with, in bytes.
    pub prefill_bytes: usize,
    /// This machine's shard of the clients and users.
    pub share: Share,
    /// Whether this machine's clients act for all users, or only for its own.
    pub all_users: bool,
    /// The time by which the other machines must have created their users and rooms. While it
    /// is far away, HTTP requests are retried for longer than during the load.
    pub deadline: Instant,
}

impl SetUpParams {
    /// Returns the time limits of the set-up's requests. One that fails would end the whole run.
    pub fn limits(&self) -> Limits {
        let left = self.deadline.saturating_duration_since(Instant::now());
        Limits {
            operation: left.clamp(OPERATION_DEADLINE, MAX_RETRY_TIME),
            ..Limits::default()
        }
    }

    /// Returns the numbers of this machine's clients.
    pub(crate) fn clients(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.connections).filter(|client| self.share.has(*client as u64))
    }

    /// The name of a user or a room. Every machine derives the same one.
    pub(crate) fn name(&self, kind: &str, number: usize) -> String {
        format!("{}-{kind}-{number}", self.nonce)
    }

    /// Whether the user belongs to this machine.
    pub(crate) fn has_user(&self, user: usize) -> bool {
        self.share.has(user as u64)
    }

    /// Whether this machine creates the room: it does if the room's creator is its own user.
    pub(crate) fn creates_room(&self, room: usize) -> bool {
        self.has_user(self.people.creator(to_u32(room)) as usize)
    }
}

pub(super) fn to_u32(index: usize) -> u32 {
    u32::try_from(index).expect("populations are bounded")
}

/// A cluster that is ready for a run.
#[derive(Debug)]
pub struct Populated {
    /// The ids of the users, by number; 0 for users for which this machine does not act.
    pub users: Vec<u64>,
    /// The ids of the rooms, by number.
    pub rooms: Vec<u64>,
    /// The sessions of this machine's clients, in their order.
    pub sessions: Vec<Box<dyn Session>>,
}

/// Why the replicas' addresses cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum RoutesError {
    /// There is no address.
    #[error("no target replica was given")]
    Empty,
    /// An address is a URL that requests cannot use.
    #[error("{0:?} is not a replica address: use http://HOST:PORT, or https:// with --certs")]
    NotHttp(String),
    /// An address is not a URL.
    #[error("{url:?} is not a URL: {reason}")]
    NotUrl {
        /// The address.
        url: String,
        /// The parser's error.
        reason: <Url as FromStr>::Err,
    },
}

/// Why a cluster could not be prepared for a run.
#[derive(Debug, thiserror::Error)]
pub enum SetUpError {
    /// The replicas' addresses cannot be used.
    #[error(transparent)]
    Routes(#[from] RoutesError),
    /// This machine has no client to run.
    #[error(
        "shard {}/{} has none of the workload's {connections} connections",
        share.nth + 1,
        share.of
    )]
    EmptyShard {
        /// This machine's shard.
        share: Share,
        /// The connections of all machines together.
        connections: usize,
    },
    /// A request failed, and retries did not help.
    #[error("{method} {path}: {reason}")]
    Request {
        /// The request's method.
        method: Method,
        /// The request's path.
        path: String,
        /// Why the request failed.
        reason: Failed,
    },
    /// A response is not the expected JSON.
    #[error("{method} {path}: invalid response: {reason}")]
    Answer {
        /// The request's method.
        method: Method,
        /// The request's path.
        path: String,
        /// What is wrong with the response.
        reason: serde_json::Error,
    },
    /// Another machine has not created something in time.
    #[error(
        "GET {path}: another shard should have created it by now. Do all shards run the same workload with the same seed \
         and --start-at, and is there enough time before it?"
    )]
    Missing {
        /// The path of the look-up.
        path: String,
    },
    /// A room's first messages could not be sent.
    #[error("cannot send the first messages: {0}")]
    FirstMessages(Failed),
    /// A task has panicked.
    #[error("a task failed: {0}")]
    Task(#[from] JoinError),
}

/// Runs `work` on all `items` at once. Returns the results in the order of the items.
async fn run_concurrently<T, R, F>(
    items: Vec<T>,
    work: impl Fn(T) -> F,
) -> Result<Vec<R>, SetUpError>
where
    F: Future<Output = Result<R, SetUpError>> + Send + 'static,
    R: Send + 'static,
{
    let mut tasks = JoinSet::new();
    for (index, item) in items.into_iter().enumerate() {
        let work = work(item);
        tasks.spawn(async move { (index, work.await) });
    }
    let mut indexed_results: Vec<(usize, R)> = Vec::new();
    while let Some(task) = tasks.join_next().await {
        let (index, result) = task?;
        indexed_results.push((index, result?));
    }
    indexed_results.sort_unstable_by_key(|(index, _)| *index);
    Ok(indexed_results
        .into_iter()
        .map(|(_, result)| result)
        .collect())
}

/// Runs `work` on all `items` in concurrent rounds, sized so that the cluster responds in time.
/// `margin` is the time that WAN latency adds to a round. Returns the results in the order of the
/// items, and the size that the next round would have.
pub(crate) async fn run_in_rounds<T, R, F>(
    items: Vec<T>,
    max_round_size: usize,
    margin: Duration,
    work: impl Fn(T) -> F,
) -> Result<(Vec<R>, usize), SetUpError>
where
    F: Future<Output = Result<R, SetUpError>> + Send + 'static,
    R: Send + 'static,
{
    let mut items = items.into_iter();
    let mut results = Vec::new();
    let mut round_size = MIN_ROUND_SIZE;
    while items.len() > 0 {
        let began = Instant::now();
        let round = run_concurrently(items.by_ref().take(round_size).collect(), &work).await?;
        if round.len() == round_size {
            let size_for_target =
                round_size as f64 * (ROUND_DURATION + margin).div_duration_f64(began.elapsed());
            round_size = (size_for_target as usize).clamp(MIN_ROUND_SIZE, max_round_size);
        }
        results.extend(round);
    }
    Ok((results, round_size))
}

/// Runs `work` for each number below `count`, distributed over at most [`MAX_WORKERS`] of the
/// `workers`. Returns the results in the order of the numbers. After an error, `workers` is empty.
pub(crate) async fn distribute<W, R>(
    workers: &mut Vec<W>,
    count: usize,
    work: impl for<'a> Fn(&'a mut W, usize) -> BoxFuture<'a, Result<R, SetUpError>>
    + Send
    + Sync
    + 'static,
) -> Result<Vec<R>, SetUpError>
where
    W: Send + 'static,
    R: Send + 'static,
{
    let idle = workers.split_off(workers.len().min(MAX_WORKERS));
    let worker_count = workers.len();
    let work = Arc::new(work);
    let busy: Vec<(usize, W)> = std::mem::take(workers).into_iter().enumerate().collect();
    let finished_workers = run_concurrently(busy, |(first, mut worker)| {
        let work = Arc::clone(&work);
        async move {
            let mut results = Vec::new();
            for number in (first..count).step_by(worker_count) {
                results.push((number, work(&mut worker, number).await?));
            }
            Ok((worker, results))
        }
    })
    .await?;
    let mut numbered_results = Vec::new();
    for (worker, results) in finished_workers {
        workers.push(worker);
        numbered_results.extend(results);
    }
    workers.extend(idle);
    numbered_results.sort_unstable_by_key(|(number, _)| *number);
    Ok(numbered_results
        .into_iter()
        .map(|(_, result)| result)
        .collect())
}

#[cfg(test)]
mod tests {
    use tokio::sync::Semaphore;
    use tokio::time::sleep;

    use super::*;

    struct OpeningTimes {
        longest_wait: Duration,
        total: Duration,
    }

    /// Opens 512 sessions at a cluster that takes 20 ms for a `batch` of them.
    async fn open_sessions(batch: usize) -> OpeningTimes {
        let cluster = Arc::new(Semaphore::new(batch));
        let began = Instant::now();
        let open = |()| {
            let cluster = Arc::clone(&cluster);
            let sent = Instant::now();
            async move {
                let _permit = cluster.acquire().await;
                sleep(Duration::from_millis(20)).await;
                Ok(sent.elapsed())
            }
        };
        let (waits, _) = run_in_rounds(vec![(); 512], usize::MAX, Duration::ZERO, open)
            .await
            .unwrap();
        assert_eq!(waits.len(), 512);
        OpeningTimes {
            longest_wait: waits.into_iter().max().unwrap(),
            total: began.elapsed(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn sessions_open_as_fast_as_the_cluster_takes_them() {
        let longest = open_sessions(1).await.longest_wait;
        assert!(longest <= ROUND_DURATION, "{longest:?}");
        let total = open_sessions(1_024).await.total;
        assert!(total <= Duration::from_millis(3 * 20), "{total:?}");
    }
}
