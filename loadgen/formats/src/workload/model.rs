//! The workload: what clients do and when, and what happens to the cluster meanwhile.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantArray, VariantNames};
use telegraft_types::Consistency;

use super::UnknownName;
use crate::workload::Kind;
use crate::workload::bounds::NEEDED_CONNECTIONS;
use crate::workload::trace::Selection;

/// The `connections` of an open loop or a trace that takes as many as it needs.
pub const AS_NEEDED: usize = 0;

/// The default of `limit`, the number of messages in a response.
pub const DEFAULT_LIMIT: usize = 50;

/// The default of `max_errors` for a workload without faults.
pub const DEFAULT_MAX_ERRORS: f64 = 0.01;

/// A workload.
///
/// `config_hash` in `runs.csv` is a hash of the serialized form of this type and of those in it. A
/// renamed field or variant would change it, and results of older versions would no longer match.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Workload {
    /// The name of its file without the extension, or its key in a suite.
    #[serde(skip)]
    pub name: String,
    /// A description of the workload, in one sentence.
    pub description: String,
    /// The consistency that reads ask for.
    pub consistency: Consistency,
    /// The replicas that clients send to.
    pub targets: Targets,
    /// How sends and reads reach the replicas. The default is not serialized, to keep older hashes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub transport: Transport,
    /// The size of a message's body, in bytes.
    pub message_bytes: Sizes,
    /// The largest share of scheduled operations that may fail, stay unknown or stay unfinished. A
    /// run with more is `invalid:errors`. `None` means no limit: the default with faults, which
    /// make operations fail on purpose. The default without faults is 0.01.
    pub max_errors: Option<f64>,
    /// Whether the workload is meant to overload the replicas. Then a late generator does not
    /// invalidate a run, and each replica runs HTTP and consensus on separate threads.
    #[serde(default, skip_serializing_if = "is_default")]
    pub overload: bool,
    /// The users and rooms that exist before the load begins.
    pub population: Population,
    /// When operations are scheduled.
    pub arrival: Arrival,
    /// The columns and the window of the recording, if the arrival is one. The default is not
    /// serialized, so that results of earlier versions keep their hash.
    #[serde(default, skip_serializing_if = "is_default")]
    pub selection: Selection,
    /// Which operations clients do, and how often.
    pub operations: Operations,
    /// Periodic reads of inboxes, in addition to the arrivals.
    pub polling: Option<Polling>,
    /// Users who get new messages by a subscription.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listening: Option<Listening>,
    /// The SLOs of a run, by the name of an operation, or `all`.
    pub slo: BTreeMap<String, Slo>,
    /// The faults, in order of time.
    pub faults: Vec<Fault>,
}

impl Workload {
    /// Returns the number of connections that a run begins with. A closed loop has one for each
    /// client. An open loop without a fixed number adds those that it needs.
    pub fn connections(&self) -> usize {
        self.fixed_connections()
            .unwrap_or(*NEEDED_CONNECTIONS.start())
    }

    fn only_sends_and_reads(&self) -> bool {
        let Operations { send, read, .. } = self.operations;
        let sends_and_reads = Operations {
            send,
            read,
            ..Operations::default()
        };
        self.polling.is_none()
            && (send.is_some() || read.is_some())
            && self.operations == sends_and_reads
    }

    /// Returns a copy without the parts that do not change the load: the description, the path of
    /// the recording, which differs from machine to machine, and whether its columns are checked.
    pub fn essence(&self) -> Workload {
        let mut workload = self.clone();
        workload.description.clear();
        workload.selection.trusts_names = false;
        if let Arrival::Trace { file, .. } = &mut workload.arrival {
            file.clear();
        }
        workload
    }

    /// Whether each client waits for a response before it begins the next operation.
    pub fn is_closed(&self) -> bool {
        matches!(self.arrival, Arrival::Closed { .. })
    }

    /// Returns the kinds of operations in this workload, in the order of [`Kind::ALL`].
    pub fn kinds(&self) -> Vec<Kind> {
        let is_used = |kind: &Kind| {
            let is_polled = *kind == Kind::Inbox && self.polling.is_some();
            is_polled || weight_of(&self.operations, *kind).is_some()
        };
        Kind::ALL.into_iter().filter(is_used).collect()
    }

    /// Returns the largest share of the operations that may fail in a valid run.
    pub fn error_limit(&self) -> f64 {
        // With faults or overload, operations are expected to fail.
        let expects_errors = !self.faults.is_empty() || self.overload;
        let default = if expects_errors {
            1.0
        } else {
            DEFAULT_MAX_ERRORS
        };
        self.max_errors.unwrap_or(default)
    }

    /// Returns the number of connections, unless the run takes as many as it needs.
    pub fn fixed_connections(&self) -> Option<usize> {
        match self.arrival {
            Arrival::Closed { clients, .. } => Some(clients),
            Arrival::Open { connections, .. } | Arrival::Trace { connections, .. } => {
                if connections == AS_NEEDED {
                    None
                } else {
                    Some(connections)
                }
            }
        }
    }

    /// Returns how many file descriptors a replica needs for this workload's connections. Shared
    /// WebSockets count as none.
    pub fn open_files(&self, has_socket: bool) -> usize {
        let is_shared =
            has_socket && self.only_sends_and_reads() && self.transport == Transport::WebSocket;
        self.listeners() + if is_shared { 0 } else { self.connections() }
    }

    /// Returns the number of listeners. Each has a connection of its own.
    pub fn listeners(&self) -> usize {
        self.listening.map_or(0, |listening| listening.users)
    }

    /// Whether the workload measures `seen`, the delivery latency: the time until online users have
    /// a message.
    pub fn measures_delivery(&self) -> bool {
        self.listening.is_some() || self.polling.is_some_and(|polling| polling.seen)
    }

    /// Messages sent this close to the end of a run are left out of `seen`, because no poll would
    /// fetch them.
    pub fn unpolled_tail(&self) -> Duration {
        /// How long a message may take until a poll can find it.
        const UNTIL_READABLE: Duration = Duration::from_millis(500);
        match self.polling {
            Some(polling) if polling.seen => polling.every + UNTIL_READABLE,
            _ => Duration::ZERO,
        }
    }

    /// Returns an error message if a run of this length is too short to measure `seen`.
    pub fn why_too_short_for_delivery(&self, duration: Duration) -> Option<String> {
        let unpolled_tail = self.unpolled_tail();
        if unpolled_tail.is_zero() || duration > unpolled_tail {
            return None;
        }
        Some(format!(
            "workload {} needs a --duration of more than {}: delivery cannot be measured for sends after the last polls",
            self.name,
            super::units::duration_text(unpolled_tail)
        ))
    }
}

/// The replicas that clients send to.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(
    serialize_all = "kebab-case",
    parse_err_ty = UnknownName,
    parse_err_fn = UnknownName::among::<Targets>
)]
pub enum Targets {
    /// The leader. The clients learn from the cluster which replica leads.
    #[default]
    Leader,
    /// Each client sends to one replica. The clients are spread evenly.
    Any,
    /// Each client sends every operation to the next replica.
    RoundRobin,
}

impl Targets {
    /// Returns its name in files and on the command line.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The name under which delivery latency is reported: from a send's scheduled time until an online
/// member of the room has the message.
pub const SEEN: &str = "seen";

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// How sends and reads reach the replicas.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(
    serialize_all = "lowercase",
    parse_err_ty = UnknownName,
    parse_err_fn = UnknownName::among::<Transport>
)]
pub enum Transport {
    /// HTTP/1.1, with a connection for each client.
    #[default]
    Http,
    /// Up to 1,024 clients of a thread share one WebSocket to each replica.
    WebSocket,
}

/// Whether clients and replicas use TLS and tokens.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    serde::Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(
    serialize_all = "lowercase",
    parse_err_ty = UnknownName,
    parse_err_fn = UnknownName::among::<Tls>
)]
pub enum Tls {
    /// Nothing is encrypted.
    #[default]
    Off,
    /// All connections are encrypted, and clients send a token.
    On,
}

/// The distribution of message sizes, in bytes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Sizes {
    /// One size for all messages.
    Fixed(usize),
    /// Every size from the first to the second is equally likely.
    Uniform(usize, usize),
    /// Log-normal, like the lengths of messages that people write. Sizes below
    /// [`MIN_BODY_BYTES`](crate::workload::bounds::MIN_BODY_BYTES) are raised to it.
    LogNormal {
        /// The median.
        median: usize,
        /// The standard deviation of the size's logarithm.
        sigma: f64,
        /// The largest size. A larger draw is capped at this value.
        max: usize,
    },
    /// Sizes with their weights.
    Table(Vec<(usize, f64)>),
}

/// How operations, or members, are distributed over the rooms.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum Popularity {
    /// Evenly.
    #[default]
    Uniform,
    /// Zipf's law: the k-th room has a weight of 1 / k^exponent.
    Zipf(f64),
    /// The first rooms get a fixed share.
    Hot {
        /// The number of these rooms.
        rooms: usize,
        /// Their share, from 0 to 1.
        share: f64,
    },
    /// Rooms that were used recently are likely to be used again: of the rooms in the order of
    /// their last use, the k-th has a weight of 1 / k^exponent.
    Latest(f64),
}

/// The users and rooms that exist before the load begins.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Population {
    /// The number of users.
    pub users: usize,
    /// The number of rooms.
    pub rooms: usize,
    /// The number of rooms that each user is a member of.
    pub rooms_per_user: usize,
    /// How members are distributed over the rooms. `Latest` is not allowed here.
    pub room_sizes: Popularity,
    /// How operations are distributed over the rooms.
    pub popularity: Popularity,
    /// The number of messages in each room before the load begins.
    pub prefill: usize,
}

/// When operations are scheduled.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Arrival {
    /// A closed loop: each client begins its next operation after the response to the previous one
    /// and its think time.
    Closed {
        /// The number of clients. Each has one operation in flight at a time, on its own
        /// connection.
        clients: usize,
        /// The time between a response and the next operation.
        think: Think,
    },
    /// An open loop: operations are scheduled at set times, however long the others take.
    Open {
        /// The most operations in flight. Further ones wait for a connection. With 0, a run takes
        /// as many as its rate and the response time need.
        connections: usize,
        /// The times between arrivals.
        spacing: Spacing,
        /// The rates, one stage after the other from the start of measuring. The warm-up has the
        /// first stage's first rate. The last rate continues after the last stage.
        stages: Vec<Stage>,
    },
    /// Operations are scheduled at the times in a recording.
    Trace {
        /// The recording.
        file: PathBuf,
        /// The speed relative to the recording: 2 is twice as fast.
        speed: f64,
        /// The most operations in flight, as in [`Arrival::Open`]; 0 for as many as the run
        /// needs.
        connections: usize,
    },
}

/// The kind of an [`Arrival`]: the key `model` in `[arrival]`, and the column `arrival` in
/// `runs.csv`.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
    VariantNames,
)]
#[strum(serialize_all = "lowercase")]
pub enum ArrivalModel {
    /// A closed loop: each client waits for a response before it begins the next operation.
    Closed,
    /// An open loop: operations are scheduled at set times.
    Open,
    /// Operations are scheduled at the times in a recording.
    Trace,
}

impl From<&Arrival> for ArrivalModel {
    fn from(arrival: &Arrival) -> Self {
        match arrival {
            Arrival::Closed { .. } => ArrivalModel::Closed,
            Arrival::Open { .. } => ArrivalModel::Open,
            Arrival::Trace { .. } => ArrivalModel::Trace,
        }
    }
}

impl Arrival {
    /// Whether the offered rate changes over time, in stages or in a recording.
    pub fn has_varying_rate(&self) -> bool {
        match self {
            Arrival::Closed { .. } => false,
            Arrival::Trace { .. } => true,
            Arrival::Open { stages, .. } => {
                let mut rates = stages.iter().flat_map(|stage| [Some(stage.rate), stage.to]);
                rates.any(|rate| rate.is_some_and(|rate| rate != stages[0].rate))
            }
        }
    }

    /// Returns the highest rate of an open loop, in arrivals per second.
    pub fn peak(&self) -> Option<f64> {
        let Arrival::Open { stages, .. } = self else {
            return None;
        };
        let rates = stages.iter().flat_map(|stage| [Some(stage.rate), stage.to]);
        Some(rates.flatten().fold(0.0, f64::max))
    }
}

/// The time between a response and the client's next operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Think {
    /// The client starts its next operation at once.
    #[default]
    None,
    /// The client always waits for this time.
    Fixed(Duration),
    /// Every time from the first to the second is equally likely.
    Uniform(Duration, Duration),
    /// Exponentially distributed with this mean.
    Exponential(Duration),
}

impl Think {
    /// Returns the mean think time.
    pub fn mean(self) -> Duration {
        match self {
            Think::None => Duration::ZERO,
            Think::Fixed(time) | Think::Exponential(time) => time,
            Think::Uniform(from, to) => (from + to) / 2,
        }
    }
}

/// The times between arrivals.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    VariantNames,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Spacing {
    /// A Poisson process, like the arrivals of many independent users.
    #[default]
    Poisson,
    /// Random times with bursts and pauses, like those of people who answer each other. The number
    /// of arrivals varies more than in a Poisson process, by the generator's factor `BURSTINESS`.
    Bursts,
    /// The same time between all arrivals.
    Constant,
}

/// A part of an open loop with one rate, or with a rate that changes linearly.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stage {
    /// The rate at its start, in arrivals per second.
    pub rate: f64,
    /// The rate at the stage's end. With `None`, the rate stays constant.
    pub to: Option<f64>,
    /// The stage's length. Only the last stage may have none.
    pub length: Option<Duration>,
}

/// The operations that clients do. Weights are relative to each other.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Operations {
    /// Operations to do one after the other, instead of by weight: each user does so in an open
    /// loop, each client in a closed one.
    pub sequence: Vec<Kind>,
    /// Sends a message to a room that the user is a member of.
    pub send: Option<Weight>,
    /// Reads a room that the user is a member of.
    pub read: Option<Read>,
    /// Reads the new messages in all rooms of a user.
    pub inbox: Option<Inbox>,
    /// Joins a room.
    pub join: Option<Weight>,
    /// Creates a room.
    pub create_room: Option<Weight>,
}

impl Operations {
    /// Returns the weight of a kind, or its count in the sequence if there is one.
    pub fn weight_in_mix(&self, kind: Kind) -> f64 {
        match self.sequence.as_slice() {
            [] => weight_of(self, kind).map_or(0.0, f64::from),
            sequence => sequence.iter().filter(|other| **other == kind).count() as f64,
        }
    }
}

/// Returns the weight of a kind of operation, or `None` if `operations` lacks that kind.
pub fn weight_of(operations: &Operations, kind: Kind) -> Option<u32> {
    match kind {
        Kind::Send => operations.send.map(|send| send.weight),
        Kind::Read => operations.read.map(|read| read.weight),
        Kind::Inbox => operations.inbox.map(|inbox| inbox.weight),
        Kind::Join => operations.join.map(|join| join.weight),
        Kind::CreateRoom => operations.create_room.map(|create| create.weight),
    }
}

/// The weight of an operation that has no other settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Weight {
    /// How often the operation is chosen, relative to the other operations.
    pub weight: u32,
}

/// Reads of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Read {
    /// How often a read is chosen, relative to the other operations.
    pub weight: u32,
    /// The page to read.
    pub page: ReadPage,
    /// The largest number of messages in a response.
    pub limit: usize,
}

/// The page of a room that a read asks for.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantNames,
)]
#[strum(serialize_all = "kebab-case")]
pub enum ReadPage {
    /// The latest messages.
    Latest,
    /// The messages since this user's last read of the room.
    SinceLastSeen,
}

/// Reads of an inbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inbox {
    /// How often an inbox read is chosen, relative to the other operations.
    pub weight: u32,
    /// The largest number of messages in a response.
    pub limit: usize,
}

/// Periodic reads: every online user reads its inbox at a fixed interval, as chat clients do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Polling {
    /// The time between two polls of one user. Each user's first poll is at a random time.
    pub every: Duration,
    /// The number of online users, the first ones of the population. `None`: all of them.
    pub users: Option<usize>,
    /// The largest number of messages in a response.
    pub limit: usize,
    /// Whether a user keeps reading the inbox until a page is not full.
    #[serde(default, skip_serializing_if = "is_default")]
    pub catch_up: bool,
    /// Whether to measure the time until the online users have each message.
    #[serde(default, skip_serializing_if = "is_default")]
    pub seen: bool,
}

/// Users who subscribe to their inboxes, each on a socket of its own.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Listening {
    /// The number of listeners. They are the first users of the population.
    pub users: usize,
    /// The replicas that the listeners connect to.
    pub on: ListenOn,
    /// The share of the listeners that never read their socket. These are the last listeners.
    pub slow: f64,
}

impl Listening {
    /// How long a listener waits for a silent replica. A replica sends an empty page after 5 s
    /// without messages, and an error if the first page is not ready after 5 s.
    pub const SILENCE_LIMIT: Duration = Duration::from_secs(7);

    /// Returns the number of listeners that read their socket.
    pub fn readers(self) -> usize {
        self.users - (self.users as f64 * self.slow).round() as usize
    }
}

/// The replicas over which listeners are spread.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    VariantNames,
)]
#[strum(serialize_all = "lowercase")]
pub enum ListenOn {
    /// All replicas.
    #[default]
    Any,
    /// The replica that leads before the load begins.
    Leader,
    /// The replicas that do not lead before the load begins.
    Followers,
}

impl Polling {
    /// Returns the number of online users.
    pub fn online(&self, population: &Population) -> usize {
        self.users.unwrap_or(population.users)
    }

    /// Returns the polls per second of all online users together.
    pub fn rate(&self, population: &Population) -> f64 {
        self.online(population) as f64 / self.every.as_secs_f64()
    }
}

/// The SLOs for one kind of operation. An operation that did not succeed counts as slower than all
/// others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Slo {
    /// The largest median response time.
    pub response_p50: Option<Duration>,
    /// The largest 90th percentile.
    pub response_p90: Option<Duration>,
    /// The largest 95th percentile.
    pub response_p95: Option<Duration>,
    /// The largest 99th percentile.
    pub response_p99: Option<Duration>,
    /// The largest 99.9th percentile.
    pub response_p999: Option<Duration>,
    /// The longest response time.
    pub response_max: Option<Duration>,
    /// The largest share of scheduled operations that may fail, stay unknown or stay unfinished.
    pub failed: Option<f64>,
    /// The lowest number of successful operations per second.
    pub ok_per_s: Option<f64>,
}

impl Slo {
    /// Returns each percentile that has an SLO, in thousandths, with its limit.
    pub fn limits(&self) -> impl Iterator<Item = (u64, Duration)> {
        let limits = [500, 900, 950, 990, 999, 1000]
            .into_iter()
            .zip(self.responses());
        limits.filter_map(|(per_mille, (_, limit))| Some((per_mille, limit?)))
    }

    /// Returns the response time SLOs with their names in files, in ascending order.
    pub fn responses(&self) -> [(&'static str, Option<Duration>); 6] {
        [
            ("response_p50", self.response_p50),
            ("response_p90", self.response_p90),
            ("response_p95", self.response_p95),
            ("response_p99", self.response_p99),
            ("response_p999", self.response_p999),
            ("response_max", self.response_max),
        ]
    }
}

/// A fault under load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    /// When the fault begins, from the start of the measured time.
    pub at: Duration,
    /// The action.
    pub action: FaultAction,
    /// The replica that it hits.
    pub to: FaultTarget,
    /// The time until a paused replica continues, a killed one is started again, or a partition
    /// ends. `None`: until the load is over.
    pub lasts: Option<Duration>,
}

/// What happens to the replica.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[strum(serialize_all = "kebab-case")]
pub enum FaultAction {
    /// SIGKILL.
    Kill,
    /// SIGSTOP, and SIGCONT later.
    Pause,
    /// SIGTERM; once the replica has ended, it is started again at once.
    Restart,
    /// A new replica joins the cluster. No existing replica is affected.
    Add,
    /// SIGKILL; a new replica takes its place.
    Replace,
    /// Nothing passes between the replica and its peers. Clients still reach it.
    Partition,
}

impl FaultAction {
    /// Whether the cluster gets a new replica.
    pub fn changes_members(self) -> bool {
        matches!(self, FaultAction::Add | FaultAction::Replace)
    }

    /// Returns the words before the replica's name in an event: `restart of`.
    pub fn label(self) -> &'static str {
        match self {
            FaultAction::Kill => "kill -9 of",
            FaultAction::Pause => "SIGSTOP of",
            FaultAction::Restart => "restart of",
            FaultAction::Partition => "partition of",
            FaultAction::Add => "new",
            FaultAction::Replace => "replacement of",
        }
    }

    /// Says what happens to the replica.
    pub(crate) fn effect_text(self) -> &'static str {
        match self {
            FaultAction::Kill => "is killed (SIGKILL)",
            FaultAction::Pause => "is paused (SIGSTOP)",
            FaultAction::Restart => "is stopped (SIGTERM) and restarted immediately",
            FaultAction::Partition => "is partitioned from its peers",
            FaultAction::Add => "joins the cluster",
            FaultAction::Replace => "is killed (SIGKILL) and replaced by a new replica",
        }
    }

    /// Says how the replica recovers; none if the fault has no duration.
    pub(crate) fn recovery_text(self) -> Option<&'static str> {
        match self {
            FaultAction::Kill => Some("is restarted"),
            FaultAction::Pause => Some("resumes"),
            FaultAction::Partition => Some("reconnects"),
            FaultAction::Restart | FaultAction::Add | FaultAction::Replace => None,
        }
    }
}

/// The replica that a fault hits, chosen when the fault happens.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[strum(serialize_all = "kebab-case")]
pub enum FaultTarget {
    /// The leader.
    Leader,
    /// The first replica that does not lead.
    Follower,
}
