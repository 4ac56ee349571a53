//! A follower's pool of connections to the leader, within the server's budget of descriptors.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::link::Link;
use crate::env::{DescriptorPermit, Transport};
use crate::http::descriptor_budget::DescriptorBudget;

/// The most idle links to keep. Each request that is being forwarded has a link too.
const MAX_IDLE: usize = 256;
/// How long to keep an idle link. The leader closes it much later. A request that is sent while the
/// leader closes the connection would be lost.
const MAX_IDLE_TIME: Duration = Duration::from_secs(10);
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
    /// The leader's address, according to the newest request.
    address: String,
    /// The links to that address. The most recently used one is at the back.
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

    /// Waits for an idle link, or for the descriptors of a new one. The caller limits the time.
    pub(super) async fn check_out(&self, address: &str) -> Checkout {
        self.follow(address);
        tokio::select! {
            biased;
            link = self.next_idle(address) => Checkout::Idle(link),
            permit = self.next_permit() => Checkout::MayConnect(permit),
        }
    }

    pub(super) async fn connect(
        &self,
        address: &str,
        permit: DescriptorPermit,
    ) -> Result<Link, ConnectError> {
        let connecting = self.transport.connect_counted(address.to_owned(), permit);
        let stream = timeout(self.connect_timeout, connecting)
            .await
            .map_err(|_| ConnectError::Timeout)??;
        Ok(Link::over(stream).await?)
    }

    /// Keeps a link for later requests, unless it is closed or leads to a former leader.
    pub(super) fn check_in(&self, address: &str, link: Link) {
        let mut idle = self.lock();
        if idle.address != address || !link.is_reusable() {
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
    pub(super) fn replace(self: &Arc<Self>, address: &str) {
        let pool = Arc::clone(self);
        let address = address.to_owned();
        tokio::spawn(async move {
            let Ok(permit) = timeout(MAX_REPLACEMENT_WAIT, pool.next_permit()).await else {
                return;
            };
            if !pool.has_room_for(&address) {
                return;
            }
            match pool.connect(&address, permit).await {
                Ok(link) => pool.check_in(&address, link),
                Err(error) => tracing::debug!(%error, "a link to the leader was not replaced"),
            }
        });
    }

    /// Closes the links that have been idle for `idle_timeout`, or for the pool's own limit.
    pub(super) fn sweep(&self, idle_timeout: Duration) {
        self.lock()
            .close_older_than(idle_timeout.min(MAX_IDLE_TIME));
    }

    /// Closes the idle links if the leader has changed.
    fn follow(&self, address: &str) {
        let mut idle = self.lock();
        if idle.address != address {
            address.clone_into(&mut idle.address);
            idle.links.clear();
        }
    }

    fn has_room_for(&self, address: &str) -> bool {
        let idle = self.lock();
        idle.address == address && idle.links.len() < MAX_IDLE
    }

    async fn next_permit(&self) -> DescriptorPermit {
        let count = self.transport.descriptors_per_connection();
        self.descriptors.admit_link(count).await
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
        if idle.address != address {
            return None;
        }
        idle.close_older_than(MAX_IDLE_TIME);
        idle.links.pop_back().map(|(_, link)| link)
    }

    fn lock(&self) -> MutexGuard<'_, Idle> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
