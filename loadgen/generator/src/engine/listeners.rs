//! Runs the users of a workload's `[listening]` section. Each subscribes to its inbox on its own
//! WebSocket, and reconnects to the next replica after a failure. Listeners have their own threads,
//! so that many deliveries do not delay the sends.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{io, thread};

use serde_json::json;
use telegraft_cluster::http::api::InboxPage;
use telegraft_formats::workload::{ListenOn, Listening, Targets};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{Instant, sleep, timeout};

use super::findings::Findings;
use super::inbox::InboxChecker;
use super::locked;
use super::world::World;
use crate::driver::telegraft::routes::{MemberEvent, ReplicaIndex, Routes, RoutesError};
use crate::driver::telegraft::subscription::{SILENCE_LIMIT, Subscription};
use crate::driver::{Driver, Endpoint, Failed, InboxRead, Limits, Retry, Trouble};

/// The most listeners that connect at once before the load. More could overflow a replica's queue
/// of new connections.
const MAX_CONNECTING: usize = 64;
/// How often to check whether all messages have arrived.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Why the listeners cannot begin.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    /// The replicas' addresses cannot be used.
    #[error(transparent)]
    Routes(#[from] RoutesError),
    /// The listeners' threads cannot be started.
    #[error("cannot start the listeners' threads: {0}")]
    Threads(#[from] io::Error),
    /// No replica has the role that the workload asks for.
    #[error("[listening] has on = \"{0}\", but no replica of the target has that role")]
    NoReplica(ListenOn),
    /// A listener did not receive its first page.
    #[error("a listener cannot subscribe: {0}")]
    Subscribe(Failed),
}

/// All listeners of a run. Dropping this ends them.
#[derive(Debug)]
pub struct Listeners {
    runtime: Option<Runtime>,
    shared: Arc<Shared>,
}

/// What the listeners share.
#[derive(Debug)]
struct Shared {
    world: Arc<World>,
    routes: Routes,
    /// The simulated delay from a replica to a listener.
    one_way_delay: Duration,
    first_page_limits: Limits,
    connect_permits: Semaphore,
    findings: Mutex<Findings>,
}

impl Listeners {
    /// Starts the listeners with a simulated `round_trip` to the replicas, and waits until each has
    /// its first page. A listener retries that page within `limits`.
    pub async fn start(
        listening: Listening,
        world: &Arc<World>,
        driver: &dyn Driver,
        endpoints: &[Endpoint],
        round_trip: Duration,
        limits: Limits,
    ) -> Result<Self, ListenError> {
        let urls: Vec<String> = endpoints
            .iter()
            .map(|endpoint| endpoint.url.clone())
            .collect();
        let leader = driver.leader(&urls).await;
        let has_wanted_role = |replica: &ReplicaIndex| match listening.on {
            ListenOn::Leader => leader == Some(*replica),
            ListenOn::Followers => leader != Some(*replica),
            _ => true,
        };
        let replicas: Vec<ReplicaIndex> = (0..urls.len()).filter(has_wanted_role).collect();
        if replicas.is_empty() {
            return Err(ListenError::NoReplica(listening.on));
        }
        let shared = Arc::new(Shared {
            world: Arc::clone(world),
            routes: Routes::to(endpoints, Targets::Any)?,
            one_way_delay: round_trip / 2,
            first_page_limits: limits,
            connect_permits: Semaphore::new(MAX_CONNECTING),
            findings: Mutex::default(),
        });
        let runtime = Builder::new_multi_thread()
            .worker_threads(thread::available_parallelism().map_or(1, usize::from))
            .thread_name("listen")
            .enable_all()
            .build()?;
        let (ready, mut first_pages) = mpsc::channel(MAX_CONNECTING);
        for (user, replica) in (0..)
            .zip(replicas.into_iter().cycle())
            .take(listening.users)
        {
            let is_reader = (user as usize) < listening.readers();
            runtime.spawn(listen(
                Arc::clone(&shared),
                user,
                replica,
                is_reader,
                ready.clone(),
            ));
        }
        let listeners = Listeners {
            runtime: Some(runtime),
            shared,
        };
        drop(ready);
        while let Some(subscribed) = first_pages.recv().await {
            subscribed.map_err(ListenError::Subscribe)?;
        }
        Ok(listeners)
    }

    /// Follows a change of the members.
    pub fn follow(&self, event: &MemberEvent) {
        self.shared.routes.follow(event);
    }

    /// Waits until all messages have arrived, for `limit` at most. Returns the findings about wrong
    /// pages.
    pub async fn finish(&self, limit: Duration) -> Findings {
        let deadline = Instant::now() + limit;
        let deliveries = self.shared.world.deliveries.get();
        while deliveries.is_some_and(|deliveries| deliveries.has_undelivered())
            && Instant::now() < deadline
        {
            sleep(POLL_INTERVAL).await;
        }
        locked(&self.shared.findings).clone()
    }
}

impl Drop for Listeners {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            // Waiting for the threads would block the caller's runtime.
            runtime.shutdown_background();
        }
    }
}

/// Runs one listener, and reports its first page to `ready`. A reader then reads further pages. Any
/// other listener keeps its socket open without reading.
async fn listen(
    shared: Arc<Shared>,
    user: u32,
    replica: ReplicaIndex,
    is_reader: bool,
    ready: mpsc::Sender<Result<(), Failed>>,
) {
    let mut listener = Listener {
        shared: &shared,
        inbox: InboxChecker {
            world: &shared.world,
            user,
            last_seqs: BTreeMap::new(),
        },
        replica,
        cursor: None,
        subscription: None,
    };
    let permit = shared.connect_permits.acquire().await;
    let first_page = listener.first_page().await;
    drop(permit);
    // The run may have ended; ignore the error.
    let _ = ready.send(first_page).await;
    drop(ready);
    if !is_reader {
        return std::future::pending().await;
    }
    // Delivery latency includes the pauses before a new subscription, so they are those of a client.
    let mut retry = None;
    loop {
        match listener.next_page().await {
            Ok(()) => retry = None,
            Err(failed) if failed.trouble.is_transient() => {
                listener.replica = shared.routes.after_failure(listener.replica, false);
                let attempts = retry.get_or_insert_with(|| Retry::new(Limits::default()));
                // Unlike an operation, a listener never gives up.
                if attempts.pause(failed).await.is_err() {
                    retry = None;
                }
            }
            // The cluster has dropped messages that this listener needs. Its later deliveries are
            // counted as unfinished.
            Err(failed) if failed.trouble == Trouble::Status(410) => return,
            Err(failed) => {
                let mut findings = locked(&shared.findings);
                findings.add(|| format!("listener {user} got a bad response: {}", failed.detail));
                return;
            }
        }
    }
}

struct Listener<'a> {
    shared: &'a Shared,
    inbox: InboxChecker<'a>,
    replica: ReplicaIndex,
    cursor: Option<String>,
    subscription: Option<Subscription>,
}

impl Listener<'_> {
    /// Subscribes, with retries, because the cluster may be in an election.
    async fn first_page(&mut self) -> Result<(), Failed> {
        let mut retry = Retry::new(self.shared.first_page_limits);
        while let Err(failed) = self.next_page().await {
            retry.pause(failed).await?;
        }
        Ok(())
    }

    /// Takes the next page, and subscribes first if it must. After an error there is no
    /// subscription.
    async fn next_page(&mut self) -> Result<(), Failed> {
        let Shared { world, routes, .. } = self.shared;
        let next = async {
            let mut subscription = match self.subscription.take() {
                Some(subscription) => subscription,
                None => {
                    let user_id = world.users[self.inbox.user as usize];
                    let request =
                        json!({"user_id": user_id, "after": self.cursor.as_deref().unwrap_or("0")});
                    Box::pin(Subscription::open(routes, self.replica, request)).await?
                }
            };
            subscription.page().await.map(|page| (subscription, page))
        };
        let next = timeout(SILENCE_LIMIT, next).await;
        let next = next.map_err(|_| Trouble::Timeout)?;
        let (subscription, bytes) = next.map_err(|error| error.failed)?;
        let violation = |detail| Failed {
            detail,
            ..Trouble::Wrong.into()
        };
        let page = serde_json::from_slice::<InboxPage<'_>>(&bytes);
        let page = page.map_err(|error| violation(format!("invalid page: {error}")))?;
        let InboxRead { messages, cursor } = page.into();
        let arrived = self.inbox.check_page(&messages).map_err(violation)?;
        if let Some(deliveries) = world.deliveries.get() {
            let ids = arrived.iter().filter_map(|message| message.id);
            // Add the delay to the timestamp. A sleep would hold up the next page, which a real
            // network does not.
            deliveries.record_arrival(ids, Instant::now() + self.shared.one_way_delay);
        }
        self.cursor = Some(cursor);
        self.subscription = Some(subscription);
        Ok(())
    }
}
