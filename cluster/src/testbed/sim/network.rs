//! The network between simulated nodes: their listeners, and the links that are cut or faulty.

use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Waker;
use std::time::Duration;

use rand::SeedableRng;
use rand::rngs::StdRng;
use tokio::io::ReadBuf;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::connection::{Connection, DIALER, LISTENER, Side, Step, Travel};
use super::draw::between;
use super::faults::{Cut, FaultDecision, LinkFaults};
use super::node::SimNode;
use super::trace::Trace;
use crate::env::Stream;
use crate::raft::NodeId;

/// A listener's queue of connections to accept.
pub(super) type Backlog = mpsc::Sender<Box<dyn Stream>>;

/// What the network has done so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NetworkCounts {
    /// Frames sent.
    pub frames: u64,
    /// Frames that never arrive.
    pub lost: u64,
    /// Frames that arrive twice.
    pub duplicated: u64,
    /// Frames held back so that later ones overtake them.
    pub reordered: u64,
    /// Frames sent into a silent cut, and attempts to connect across a cut.
    pub cut: u64,
    /// Connections broken by a reset, by an end that gave up in a silent cut, or by
    /// [`SimNetwork::break_connections`].
    pub broken: u64,
}

/// The network between simulated nodes, with a trace of its traffic.
#[derive(Clone, Debug)]
pub struct SimNetwork(Arc<Mutex<Network>>);

#[derive(Debug)]
struct Network {
    rng: StdRng,
    start: Instant,
    /// The shortest and the longest time that a frame takes.
    latency: (Duration, Duration),
    /// The bandwidth of each connection; none if it has no limit.
    bytes_per_ms: Option<NonZeroUsize>,
    /// The links that have another bandwidth.
    link_bytes_per_ms: BTreeMap<(NodeId, NodeId), Option<NonZeroUsize>>,
    /// The listening node and its backlog, by address.
    listeners: BTreeMap<String, (NodeId, Backlog)>,
    /// The processes given to [`SimNetwork::attach`].
    nodes: BTreeMap<NodeId, SimNode>,
    /// The cuts by link: the sending node and the receiving one.
    cuts: BTreeMap<(NodeId, NodeId), Cut>,
    /// The faults by link.
    faults: BTreeMap<(NodeId, NodeId), LinkFaults>,
    connections: BTreeMap<u64, Connection>,
    next_connection: u64,
    counts: NetworkCounts,
    trace: Trace,
}

/// The answer to an attempt to connect.
pub(super) enum Dialed {
    /// The number of the new connection, and the queue for the listener's end of it.
    Open(u64, Backlog),
    /// No answer: a packet was lost in a silent cut, or the backlog is full. The dialer may try again.
    Silence,
    /// The connection is refused.
    Refused(io::ErrorKind),
}

impl SimNetwork {
    /// Creates a network. Each frame takes a random time between the two latencies.
    pub fn new(seed: u64, latency: (Duration, Duration)) -> Self {
        SimNetwork(Arc::new(Mutex::new(Network {
            rng: StdRng::seed_from_u64(seed),
            start: Instant::now(),
            latency,
            bytes_per_ms: None,
            link_bytes_per_ms: BTreeMap::new(),
            listeners: BTreeMap::new(),
            nodes: BTreeMap::new(),
            cuts: BTreeMap::new(),
            faults: BTreeMap::new(),
            connections: BTreeMap::new(),
            next_connection: 0,
            counts: NetworkCounts::default(),
            trace: Trace::default(),
        })))
    }

    fn lock(&self) -> MutexGuard<'_, Network> {
        self.0.lock().expect("no holder of this lock panics")
    }

    /// Tells the network which process runs `node`. If the process is stopped inside a poll
    /// ([`SimNode::stop_inside`]), data that this poll writes then leaves only when the stop ends.
    pub fn attach(&self, node: NodeId, process: &SimNode) {
        self.lock().nodes.insert(node, process.clone());
    }

    /// Cuts the link from one node to the other with [`Cut::Reset`].
    pub fn cut(&self, from: NodeId, to: NodeId) {
        self.cut_as(from, to, Cut::Reset);
    }

    /// Cuts the link from one node to the other.
    pub fn cut_as(&self, from: NodeId, to: NodeId, cut: Cut) {
        let mut network = self.lock();
        network.cuts.insert((from, to), cut);
        network.apply_cuts();
        if cut == Cut::Reset {
            network.break_where(|connection| connection.link(DIALER) == (from, to));
        }
    }

    /// Mends the link from one node to the other.
    pub fn mend_link(&self, from: NodeId, to: NodeId) {
        let mut network = self.lock();
        network.cuts.remove(&(from, to));
        network.apply_cuts();
    }

    /// The cut of the link from one node to the other, if there is one.
    pub fn cut_of(&self, from: NodeId, to: NodeId) -> Option<Cut> {
        self.lock().cuts.get(&(from, to)).copied()
    }

    /// Mends all links.
    pub fn mend(&self) {
        let mut network = self.lock();
        network.cuts.clear();
        network.apply_cuts();
    }

    /// Sets the faults for frames from one node to the other.
    pub fn set_faults(&self, from: NodeId, to: NodeId, faults: LinkFaults) {
        self.lock().faults.insert((from, to), faults);
    }

    /// Limits the bytes that each connection carries in a millisecond, in each direction. None lifts the limit.
    pub fn set_bandwidth(&self, bytes_per_ms: Option<NonZeroUsize>) {
        self.lock().bytes_per_ms = bytes_per_ms;
    }

    /// Like [`set_bandwidth`](Self::set_bandwidth), for the bytes from one node to the other. None ends the exception.
    pub fn set_link_bandwidth(&self, from: NodeId, to: NodeId, bytes_per_ms: Option<NonZeroUsize>) {
        self.lock()
            .link_bytes_per_ms
            .insert((from, to), bytes_per_ms);
    }

    /// Removes the faults of all links.
    pub fn clear_faults(&self) {
        self.lock().faults.clear();
    }

    /// Resets all connections between two nodes, whichever of them dialed.
    pub fn break_connections(&self, one: NodeId, other: NodeId) {
        self.lock().break_where(|connection| {
            let link = connection.link(DIALER);
            link == (one, other) || link == (other, one)
        });
    }

    /// What the network has done so far.
    pub fn counts(&self) -> NetworkCounts {
        self.lock().counts
    }

    /// Adds a line to the trace, with the time.
    pub fn note(&self, what: &str) {
        let mut network = self.lock();
        let now = network.nanos(Instant::now());
        network.trace.note(now, what);
    }

    /// Sets whether the trace is kept as text, which takes time and memory.
    pub fn keep_text(&self, keep: bool) {
        self.lock().trace.keep_text(keep);
    }

    /// The part of the trace that was kept as text: notes, and each frame with its time in
    /// nanoseconds, direction, length, hash and fault decision.
    pub fn trace(&self) -> String {
        self.lock().trace.text().to_owned()
    }

    /// The hash of the whole trace, whether or not it was kept as text.
    pub fn trace_hash(&self) -> u64 {
        self.lock().trace.hash()
    }

    /// Registers `node` as the listener at `address`. New connections go into `backlog`.
    pub(super) fn add_listener(&self, node: NodeId, address: &str, backlog: Backlog) {
        let mut network = self.lock();
        network
            .listeners
            .insert(address.to_owned(), (node, backlog));
    }

    /// Draws the time that one packet takes.
    pub(super) fn packet_time(&self) -> Duration {
        let mut network = self.lock();
        let latency = network.latency;
        between(&mut network.rng, latency)
    }

    /// Tries to open a connection from `from` to `address`.
    pub(super) fn dial(&self, from: NodeId, address: &str) -> Dialed {
        let mut network = self.lock();
        let network = &mut *network;
        let Some((to, listener)) = network.listeners.get(address) else {
            return Dialed::Refused(io::ErrorKind::ConnectionRefused);
        };
        // The request meets the cut of its own direction first. Only if there is none, an answer meets
        // the cut of the other direction.
        let cut_there = network.cuts.get(&(from, *to));
        let cut_back = network.cuts.get(&(*to, from));
        if let Some(cut) = cut_there.or(cut_back) {
            network.counts.cut += 1;
            return match cut {
                Cut::Silent => Dialed::Silence,
                Cut::Reset => Dialed::Refused(io::ErrorKind::HostUnreachable),
            };
        }
        if listener.is_closed() {
            return Dialed::Refused(io::ErrorKind::ConnectionRefused);
        }
        if listener.capacity() == 0 {
            return Dialed::Silence;
        }
        let id = network.next_connection;
        network.next_connection += 1;
        let connection = Connection::new(from, *to, Instant::now());
        network.connections.insert(id, connection);
        Dialed::Open(id, listener.clone())
    }

    pub(super) fn read(
        &self,
        id: u64,
        side: Side,
        buffer: &mut ReadBuf<'_>,
        waker: &Waker,
    ) -> Step {
        let mut network = self.lock();
        let network = &mut *network;
        let connection = network.connections.get_mut(&id);
        let connection = connection.expect("a connection is kept until both streams are dropped");
        let (reader, writer) = connection.link(side);
        let own = network.link_bytes_per_ms.get(&(writer, reader)).copied();
        let bytes_per_ms = own.flatten().or(network.bytes_per_ms);
        let step = connection.read(side, Instant::now(), bytes_per_ms, buffer, waker);
        network.counts.broken += u64::from(connection.has_newly_broken());
        step
    }

    pub(super) fn write(&self, id: u64, side: Side, bytes: &[u8], waker: &Waker) -> Step {
        let mut network = self.lock();
        let network = &mut *network;
        let connection = network.connections.get_mut(&id);
        let connection = connection.expect("a connection is kept until both streams are dropped");
        let link = connection.link(side);
        if network.cuts.get(&link) == Some(&Cut::Reset) {
            connection.break_now(io::ErrorKind::ConnectionReset);
        }
        let now = Instant::now();
        let sent = departure(&network.nodes, link.0, now);
        let mut travel = Travel {
            sent,
            latency: network.latency,
            faults: &network.faults.get(&link).copied().unwrap_or_default(),
            rng: &mut network.rng,
        };
        let (counts, trace) = (&mut network.counts, &mut network.trace);
        let at = nanos(network.start, sent);
        let step = connection.write(side, now, bytes, &mut travel, waker, |frame, decision| {
            counts.frames += 1;
            match decision {
                FaultDecision::Passes => {}
                FaultDecision::Lost => counts.lost += 1,
                FaultDecision::Duplicated => counts.duplicated += 1,
                FaultDecision::HeldBack => counts.reordered += 1,
                FaultDecision::Stuck => counts.cut += 1,
            }
            trace.frame(at, link, frame, decision);
        });
        network.counts.broken += u64::from(connection.has_newly_broken());
        step
    }

    /// Closes the writing half of one end or, with `leave`, drops its stream.
    pub(super) fn end(&self, id: u64, side: Side, leave: bool) {
        // A poisoned lock means that the test has already failed.
        let Ok(mut network) = self.0.lock() else {
            return;
        };
        let network = &mut *network;
        let now = Instant::now();
        let connection = network.connections.get_mut(&id);
        let connection = connection.expect("a connection is kept until both streams are dropped");
        let sent = departure(&network.nodes, connection.link(side).0, now);
        let arrival = sent + between(&mut network.rng, network.latency);
        if leave {
            connection.leave(side, now, arrival);
        } else {
            connection.finish(side, now, arrival);
        }
        network.counts.broken += u64::from(connection.has_newly_broken());
        if connection.is_over() {
            network.connections.remove(&id);
        }
    }
}

/// Returns the time at which data leaves `node` if it is written now: at once, or at the end of the stop
/// if the process is stopped inside a poll.
fn departure(nodes: &BTreeMap<NodeId, SimNode>, node: NodeId, now: Instant) -> Instant {
    let stopped = nodes.get(&node).and_then(SimNode::stopped_until);
    stopped.map_or(now, |until| until.max(now))
}

fn nanos(start: Instant, now: Instant) -> u64 {
    u64::try_from(now.duration_since(start).as_nanos()).unwrap_or(u64::MAX)
}

impl Network {
    fn nanos(&self, now: Instant) -> u64 {
        nanos(self.start, now)
    }

    /// Updates every connection with the directions that are cut silently.
    fn apply_cuts(&mut self) {
        let now = Instant::now();
        for connection in self.connections.values_mut() {
            let silent = [DIALER, LISTENER]
                .map(|side| self.cuts.get(&connection.link(side)) == Some(&Cut::Silent));
            connection.set_silent(silent, now, &mut self.rng);
            self.counts.broken += u64::from(connection.has_newly_broken());
        }
    }

    /// Resets the connections that meet the condition.
    fn break_where(&mut self, chosen: impl Fn(&Connection) -> bool) {
        for connection in self.connections.values_mut() {
            if chosen(connection) {
                connection.break_now(io::ErrorKind::ConnectionReset);
                self.counts.broken += u64::from(connection.has_newly_broken());
            }
        }
    }
}
