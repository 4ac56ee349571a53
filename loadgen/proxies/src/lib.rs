//! Faulty links between replicas. Each connection between peers runs through a proxy in this
//! process, which can cut, delay, throttle, lose, duplicate and reorder frames.
//!
//! Each replica has one proxy, which listens on the address that the peers know. The replica itself
//! listens on a port that only the proxy uses. So the list of peers is the same with and without
//! proxies, and a data directory can be started either way.
//!
//! A replica only sends requests on connections that it has dialed (see [`telegraft_cluster::node::wire`]). The link
//! from `from` to `to` therefore carries the hello and all frames on the connections that `from`
//! dialed, and the welcome on those that `to` dialed. Faults apply to whole frames; a hello or a
//! welcome is only cut or delayed.
//!
//! That is the proxy for frames (`frame_proxy`, `forward`, `queue`). Another one passes the bytes of any
//! protocol (`byte_proxy`), and asks the kernel who has dialed (`dialers`, `sockets`). It can also hold one connection back (`hold`).
//!
//! This crate may use `telegraft-cluster` and `telegraft-types`. Begin with [`FaultLinks`]. It is a crate of its own because all traffic
//! between the replicas passes it, so it is optimised, and `telegraft-testbed` is not. It is internal: any release may change its items.

mod byte_proxy;
mod dialers;
mod error;
mod forward;
mod frame_proxy;
mod hold;
mod link;
mod proxy;
mod queue;
mod sockets;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_types::LinkCounts;
use tokio::runtime::{Builder, Handle};
use tokio::sync::{oneshot, watch};
use tokio::task::AbortHandle;

pub use dialers::{Dialers, FindDialer};
pub use error::LinkError;
pub use hold::Hold;
use link::{Counters, Link, LinkMap};
pub use proxy::Proxy;

/// The faults of a link from one replica to another; by default none. Several faults apply in this
/// order: cut, loss, duplication, throttling, delay, reordering.
#[derive(Clone, Copy, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct LinkFault {
    /// Whether and how the link is cut.
    pub cut: Option<LinkCut>,
    /// The shortest delay of each frame.
    pub delay: Duration,
    /// The largest additional delay, uniformly distributed. It does not change the order of frames.
    pub jitter: Duration,
    /// The number of bytes per second that the link carries.
    pub bytes_per_s: Option<u64>,
    /// The probability that a frame is lost.
    pub loss: f64,
    /// The probability that a frame arrives twice.
    pub duplicate: f64,
    /// The probability that the next frame overtakes a frame, if the next one follows soon.
    pub reorder: f64,
}

/// The two ways to cut a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum LinkCut {
    /// Open connections break, and so do new ones as soon as they are accepted.
    Reset,
    /// Everything sent vanishes without an error. A new connection waits for its hello or welcome.
    /// Proxies that pass bytes hold them back instead, and deliver them when the link is mended.
    Silent,
}

impl LinkFault {
    /// A fault that only cuts the link.
    pub fn cut(cut: LinkCut) -> Self {
        LinkFault {
            cut: Some(cut),
            ..LinkFault::default()
        }
    }

    /// The faults that need whole frames, with their names.
    fn probabilities(&self) -> [(&'static str, f64); 3] {
        [
            ("loss", self.loss),
            ("duplicate", self.duplicate),
            ("reorder", self.reorder),
        ]
    }

    /// Fails if a number is out of its range.
    pub fn check(&self) -> Result<(), LinkError> {
        for (name, probability) in self.probabilities() {
            if !(0.0..=1.0).contains(&probability) {
                return Err(LinkError::NoProbability(name, probability));
            }
        }
        if self.bytes_per_s == Some(0) {
            return Err(LinkError::NoBandwidth);
        }
        Ok(())
    }
}

/// The proxies of a cluster and the links between its replicas. Dropping this closes the proxies'
/// ports.
#[derive(Debug)]
pub struct FaultLinks {
    links: Arc<LinkMap>,
    counters: Arc<Counters>,
    proxy: Proxy,
    /// The runtime of the proxies' thread, and the task of each replica's proxy.
    runtime: Handle,
    tasks: BTreeMap<NodeId, AbortHandle>,
    proxies: Option<Proxies>,
}

/// The proxies' thread. It runs only the proxies, so nothing else in this process delays a link.
#[derive(Debug)]
struct Proxies {
    /// Dropping this ends the proxies.
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

/// The addresses of a replica and its proxy.
#[derive(Clone, Copy, Debug)]
pub struct Route {
    /// The replica.
    pub id: NodeId,
    /// The address that its peers know.
    pub proxy: SocketAddr,
    /// The address on which the replica itself listens.
    pub replica: SocketAddr,
}

impl Route {
    fn bind(&self) -> Result<TcpListener, LinkError> {
        let action = format!(
            "listen on {} for the proxy of replica {}",
            self.proxy, self.id
        );
        TcpListener::bind(self.proxy).map_err(LinkError::io(action))
    }
}

impl FaultLinks {
    /// Starts the proxies. The replicas from 1 to `last_id` have links.
    pub fn start(
        seed: u64,
        last_id: NodeId,
        routes: &[Route],
        proxy: Proxy,
    ) -> Result<Self, LinkError> {
        let listening = routes.iter().map(|route| Ok((route.bind()?, *route)));
        let listening = listening.collect::<Result<_, LinkError>>()?;
        FaultLinks::serve(seed, last_id, listening, proxy)
            .map_err(LinkError::io("start the proxies"))
    }

    fn serve(
        seed: u64,
        last_id: NodeId,
        listening: Vec<(TcpListener, Route)>,
        proxy: Proxy,
    ) -> io::Result<Self> {
        let counters = Arc::<Counters>::default();
        let ids: Vec<NodeId> = (1..=last_id).collect();
        let links = ids.iter().flat_map(|from| {
            let counters = &counters;
            let others = ids.iter().filter(move |to| *to != from);
            others.map(move |to| {
                let link = Link::new(seed, *from, *to, Arc::clone(counters));
                ((*from, *to), Arc::new(link))
            })
        });
        let links: Arc<LinkMap> = Arc::new(links.collect());

        let (stop, stopped) = oneshot::channel();
        let (started, starting) = mpsc::channel();
        let thread = std::thread::Builder::new()
            .name("link-proxies".to_owned())
            .spawn(move || run(&started, stopped))?;
        let runtime = starting
            .recv()
            .map_err(|_| io::Error::other("their thread has ended"))??;
        let mut links = FaultLinks {
            links,
            counters,
            proxy,
            runtime,
            tasks: BTreeMap::new(),
            proxies: Some(Proxies { stop, thread }),
        };
        for (listener, route) in listening {
            links.accept(listener, route)?;
        }
        Ok(links)
    }

    fn accept(&mut self, listener: TcpListener, route: Route) -> io::Result<()> {
        let _inside = self.runtime.enter();
        let listener = telegraft_cluster::env::with_long_queue(listener)?;
        let proxy = self
            .proxy
            .clone()
            .run(listener, route, Arc::clone(&self.links));
        self.tasks
            .insert(route.id, self.runtime.spawn(proxy).abort_handle());
        Ok(())
    }

    /// Starts the proxy of a replica that joins.
    pub fn add(&mut self, route: Route) -> Result<(), LinkError> {
        if !self.links.keys().any(|(from, _)| *from == route.id) {
            return Err(LinkError::UnknownReplica(route.id));
        }
        let accepting = self.accept(route.bind()?, route);
        accepting.map_err(LinkError::io("start a proxy"))
    }

    /// Ends the proxy of a replica that has left.
    pub fn remove(&mut self, id: NodeId) {
        if let Some(task) = self.tasks.remove(&id) {
            task.abort();
        }
    }

    /// Sets the fault of a link, which also affects open connections.
    pub fn set(&self, from: NodeId, to: NodeId, fault: LinkFault) -> Result<(), LinkError> {
        let Some(link) = self.links.get(&(from, to)) else {
            return Err(LinkError::UnknownLink(from, to));
        };
        let mut probabilities = fault.probabilities().into_iter();
        if self.dialers().is_some()
            && let Some((name, _)) = probabilities.find(|(_, probability)| *probability > 0.0)
        {
            return Err(LinkError::NeedsFrames(name));
        }
        link.set(fault);
        Ok(())
    }

    /// Returns the hold of a link, if the proxies pass bytes.
    pub fn hold(&self, from: NodeId, to: NodeId) -> Option<watch::Sender<Hold>> {
        let link = self.dialers().and(self.links.get(&(from, to)))?;
        Some(link.hold.clone())
    }

    /// Removes the faults of all links.
    pub fn clear(&self) {
        for link in self.links.values() {
            link.set(LinkFault::default());
        }
    }

    /// What the faults have done so far.
    pub fn counts(&self) -> LinkCounts {
        *self.counters.lock()
    }

    /// The bytes that all links have carried so far.
    pub fn carried_bytes(&self) -> u64 {
        self.counters.carried_bytes.load(Ordering::Relaxed)
    }

    /// The processes that may dial, if the proxies pass bytes.
    pub fn dialers(&self) -> Option<&Arc<Dialers>> {
        match &self.proxy {
            Proxy::Frames => None,
            Proxy::Bytes(dialers) => Some(dialers),
        }
    }
}

/// Runs the proxies on this thread until `stopped` completes. `started` receives the result of the
/// start.
fn run(started: &mpsc::Sender<io::Result<Handle>>, stopped: oneshot::Receiver<()>) {
    // The thread that started the proxies waits for this result.
    match Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => {
            let _ = started.send(Ok(runtime.handle().clone()));
            // Dropping the runtime drops its tasks, which closes their connections.
            let _ = runtime.block_on(stopped);
        }
        Err(error) => {
            let _ = started.send(Err(error));
        }
    }
}

impl Drop for FaultLinks {
    fn drop(&mut self) {
        if let Some(Proxies { stop, thread }) = self.proxies.take() {
            drop(stop);
            // If the thread has panicked, stderr already has the message.
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod byte_tests;
#[cfg(test)]
mod peers;
#[cfg(test)]
mod tests;
