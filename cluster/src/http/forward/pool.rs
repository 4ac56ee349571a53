//! A follower's pool of connections to the leader, within the server's budget of descriptors.

use std::collections::VecDeque;
use std::future::pending;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::destination::{Destination, Leaders};
use super::link::Link;
use crate::env::{DescriptorPermit, Stream, Transport};
use crate::http::descriptor_budget::DescriptorBudget;

/// The most idle links to keep. Each request that is being forwarded has a link too.
const MAX_IDLE: usize = 256;
/// How long to keep an idle link.
pub(in crate::http) const MAX_IDLE_TIME: Duration = Duration::from_secs(10);
/// How long even a crowded leader keeps an idle link. ⚠ The follower must close it first, because a
/// request that is sent while the leader closes the connection is lost. The margin covers a round
/// trip and the coarse clock of the leader's sweeps.
pub(in crate::http) const MIN_LINK_TIMEOUT: Duration =
    MAX_IDLE_TIME.saturating_add(Duration::from_secs(2));
/// How long a replacement waits for descriptors. The link that it replaces frees its own earlier.
const MAX_REPLACEMENT_WAIT: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct LinkPool {
    connect_timeout: Duration,
    transport: Arc<dyn Transport>,
    descriptors: Arc<DescriptorBudget>,
    idle: Mutex<Idle>,
    became_idle: Notify,
}

#[derive(Debug, Default)]
struct Idle {
    leaders: Leaders,
    /// The links to the current leader. The most recently used one is at the back.
    links: VecDeque<(Instant, Link)>,
}

impl Idle {
    fn close_older_than(&mut self, age: Duration) {
        while let Some((since, _)) = self.links.front()
            && since.elapsed() > age
        {
            self.links.pop_front();
        }
    }
}

/// What a request gets from the pool.
pub(super) enum Checkout {
    Idle(Link),
    MayConnect(DescriptorPermit),
}

#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectError {
    #[error("it does not accept connections in time")]
    Timeout,
    #[error("another replica leads now")]
    Evicted,
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Http(#[from] hyper::Error),
}

impl LinkPool {
    pub(super) fn new(
        connect_timeout: Duration,
        transport: Arc<dyn Transport>,
        descriptors: Arc<DescriptorBudget>,
    ) -> Arc<Self> {
        Arc::new(LinkPool {
            connect_timeout,
            transport,
            descriptors,
            idle: Mutex::default(),
            became_idle: Notify::new(),
        })
    }

    /// Returns the destination of a request to the leader at `address`. Closes the idle links if the
    /// leader has changed.
    pub(super) fn follow(&self, address: &str) -> Destination {
        let mut idle = self.lock();
        if !idle.leaders.is_current(address) {
            idle.links.clear();
        }
        idle.leaders.follow(address)
    }

    /// Makes the requests that wait for a former leader give up their links.
    pub(super) fn evict_former_leaders(&self) {
        self.lock().leaders.evict_former();
    }

    /// Waits for an idle link, or for the descriptors of a new one. The caller limits the time.
    pub(super) async fn check_out(&self, address: &str) -> Checkout {
        let evict = async {
            self.evict_former_leaders();
            pending().await
        };
        tokio::select! {
            biased;
            link = self.next_idle(address) => Checkout::Idle(link),
            permit = self.descriptors.admit_link() => Checkout::MayConnect(permit),
            // This branch is only polled if the request has to wait.
            never = evict => never,
        }
    }

    /// Waits for the descriptors of a new connection, and closes idle links to free them. The caller limits the time.
    pub(super) async fn make_room(&self, address: &str) -> DescriptorPermit {
        let free = async {
            self.evict_former_leaders();
            loop {
                self.next_idle(address).await.close().await;
            }
        };
        tokio::select! {
            biased;
            permit = self.descriptors.admit_link() => permit,
            // This branch is only polled if the caller has to wait.
            never = free => never,
        }
    }

    pub(super) async fn connect(
        &self,
        leader: &Destination,
        permit: DescriptorPermit,
    ) -> Result<Link, ConnectError> {
        let stream = self.connect_stream(leader, permit).await?;
        Ok(Link::over(stream).await?)
    }

    /// Opens a connection that the pool does not keep.
    pub(super) async fn connect_stream(
        &self,
        leader: &Destination,
        permit: DescriptorPermit,
    ) -> Result<Box<dyn Stream>, ConnectError> {
        let connecting = self
            .transport
            .connect_counted(leader.address().to_owned(), permit);
        let stream = leader
            .unless_evicted(timeout(self.connect_timeout, connecting))
            .await
            .ok_or(ConnectError::Evicted)?
            .map_err(|_| ConnectError::Timeout)??;
        Ok(stream)
    }

    /// Keeps a link for later requests, unless it is closed, leads to a former leader, or new clients
    /// need its descriptors.
    pub(super) fn check_in(&self, address: &str, link: Link) {
        if !link.is_reusable() || self.descriptors.yield_link() {
            return;
        }
        let mut idle = self.lock();
        if !idle.leaders.is_current(address) {
            return;
        }
        if idle.links.len() == MAX_IDLE {
            idle.links.pop_front();
        }
        idle.links.push_back((Instant::now(), link));
        drop(idle);
        self.became_idle.notify_one();
    }

    /// Replaces a half-closed link in the background. Otherwise the next request would pay for a
    /// handshake, which may make its client give up too, and so on forever.
    pub(super) fn replace(self: &Arc<Self>, leader: &Destination) {
        let pool = Arc::clone(self);
        let leader = leader.clone();
        tokio::spawn(async move {
            let Ok(permit) = timeout(MAX_REPLACEMENT_WAIT, pool.descriptors.admit_link()).await
            else {
                return;
            };
            if !pool.has_room_for(leader.address()) {
                return;
            }
            match pool.connect(&leader, permit).await {
                Ok(link) => pool.check_in(leader.address(), link),
                Err(error) => tracing::debug!(%error, "a link to the leader was not replaced"),
            }
        });
    }

    /// Closes the links that have been idle for `idle_timeout`, or for the pool's own limit.
    pub(super) fn sweep(&self, idle_timeout: Duration) {
        self.lock()
            .close_older_than(idle_timeout.min(MAX_IDLE_TIME));
    }

    fn has_room_for(&self, address: &str) -> bool {
        let idle = self.lock();
        idle.leaders.is_current(address) && idle.links.len() < MAX_IDLE
    }

    async fn next_idle(&self, address: &str) -> Link {
        loop {
            // Register first, so that a link that another thread checks in meanwhile is not missed.
            let mut became_idle = pin!(self.became_idle.notified());
            became_idle.as_mut().enable();
            if let Some(link) = self.pop_idle(address) {
                return link;
            }
            became_idle.await;
        }
    }

    fn pop_idle(&self, address: &str) -> Option<Link> {
        let mut idle = self.lock();
        if !idle.leaders.is_current(address) {
            return None;
        }
        idle.close_older_than(MAX_IDLE_TIME);
        idle.links.pop_back().map(|(_, link)| link)
    }

    fn lock(&self) -> MutexGuard<'_, Idle> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
