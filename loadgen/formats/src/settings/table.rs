//! The settings, one row each.

use std::time::Duration;

use strum::{EnumString, IntoStaticStr, VariantArray};
use telegraft_types::{Consistency, DEFAULT_MAILBOX_SIZE, MAX_BATCH, MAX_MAILBOX_SIZE};

use super::timing::MAX_DELAY;
use super::value::{ALL_CPUS, DEFAULT};
use super::{Definition, Kind, NO_CONDITION, Names, Topic, Value};
use crate::settings::sites::Form;
use crate::systems::{Promise, System};
use crate::workload::bounds::{CONNECTIONS, MESSAGE_BYTES, REPLICAS};

/// A setting in which the configurations of a suite can differ.
// Names of runs and columns of tables have this order, so a new setting goes to the end.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumString, IntoStaticStr, VariantArray,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Setting {
    /// Which `[[also]]` table a repeated configuration comes from. Comparing by this setting is an
    /// A/A test, so every significant difference is a false positive.
    Part,
    /// The system under test. Every cluster is compared with `null`, which has no replicas and no
    /// log.
    System,
    /// The number of replicas.
    Replicas,
    /// The number of clients, or of connections in an open loop.
    Clients,
    /// The rate of an open loop.
    Rate,
    /// The size of a message.
    MessageBytes,
    /// The added round trip between replicas.
    Rtt,
    /// The largest random delay of a message between replicas.
    Jitter,
    /// The bandwidth limit of each connection between replicas.
    Bandwidth,
    /// The minimum fsync latency.
    SyncTime,
    /// The added round trip between clients and replicas.
    ClientRtt,
    /// The consistency level of reads.
    Consistency,
    /// Which replicas clients connect to.
    Targets,
    /// Whether writes are synced to disk.
    Durability,
    /// How the consensus actor receives its messages.
    Mailbox,
    /// How sends and reads reach the replicas.
    Transport,
    /// Whether clients and replicas use TLS.
    Tls,
    /// Whether the replicas are those of `bench --baseline-bin`, or this program's.
    Build,
    /// Whether sends to NATS have ids, so that they can be retried.
    Ids,
    /// The most messages that an actor takes at a wake-up.
    Batch,
    /// The most requests of clients that wait for the consensus actor.
    MailboxSize,
    /// How long a replica waits for a leader before it starts an election.
    ElectionTimeout,
    /// The time between a leader's heartbeats.
    Heartbeat,
    /// How often the leader is killed after the load.
    Elections,
    /// The sites, and the round trips between them.
    RoundTrips,
    /// The site of each replica.
    Placement,
    /// The site of the leader.
    LeaderSite,
    /// The site of the clients.
    ClientSite,
    /// The minimum fsync latency of one replica.
    SlowSyncTime,
    /// The replica whose syncs take `SlowSyncTime`.
    SlowReplica,
    /// The CPU limit per replica.
    Cpus,
    /// The share of reads among the operations.
    Reads,
    /// The number of operations that a run measures.
    Operations,
    /// The library that makes the HTTP requests of the load.
    HttpClient,
    /// The share of Raft messages that are lost.
    Loss,
    /// The workload's fault schedule.
    Fault,
    /// What else differs between result directories under one workload name, such as the number of
    /// users or the duration.
    Variant,
}

impl Setting {
    /// Whether the setting concerns sites, placement or the slow replica.
    pub fn is_place(self) -> bool {
        self.definition().topic == Topic::Places
    }

    /// Returns the setting's row of the table.
    pub fn definition(self) -> Definition {
        match self {
            Setting::Part => Definition {
                about: "Parts of a suite that repeat a configuration: an A/A test",
                ..row("part", Topic::Subject, Kind::Words(&[]))
            },
            Setting::System => Definition {
                about: "The system under test: telegraft, null",
                ..row("system", Topic::Subject, Kind::Words(&[]))
            },
            Setting::Replicas => Definition {
                about: "The number of replicas: 1, 3, 5",
                names: names("replicas", "number of replicas", "replicas", "replicas"),
                ..row("replicas", Topic::Subject, Kind::Count(REPLICAS, ""))
            },
            Setting::Clients => Definition {
                usual: Some(Value::Count(64)),
                sweeps: true,
                help: "Number of clients.\n\n\
                       Each waits for a response before its next request. In an open loop, this fixes the number of connections.",
                about: "The number of clients",
                names: names("clients", "number of clients", "clients", "clients"),
                ..row(
                    "clients",
                    Topic::Volume,
                    Kind::Count(CONNECTIONS, " clients or connections"),
                )
            },
            Setting::Rate => Definition {
                sweeps: true,
                help: "Arrival rate in ops/s (open loop).\n\n\
                       Requests are scheduled independently of the responses.",
                about: "The arrival rate of open loops",
                label: "arrival",
                names: names("rate_per_s", "offered rate", "offered (ops/s)", "rate"),
                ..row("rate", Topic::Arrival, Kind::Rate)
            },
            Setting::MessageBytes => Definition {
                usual: Some(Value::Bytes(128)),
                sweeps: true,
                help: "Size of every message, such as 128 or 4KiB",
                about: "The size of messages",
                label: "message bytes",
                names: names("message_bytes", "message size", "message bytes", "bytes"),
                ..row("message_bytes", Topic::Volume, Kind::Size(MESSAGE_BYTES))
            },
            Setting::Rtt => Definition {
                sweeps: true,
                reaches: has_replicas,
                help: "Added RTT between replicas, such as 10ms",
                about: "The added RTT between replicas",
                label: "added rtt",
                names: names("rtt_ms", "added rtt", "added rtt (ms)", "RTT ms"),
                ..row("rtt", Topic::Conditions, Kind::Delay(MAX_DELAY))
            },
            Setting::Jitter => Definition {
                reaches: has_replicas,
                help: "Add a random delay of up to this time to each message between replicas",
                about: "The added jitter between replicas",
                label: "added jitter",
                names: names(
                    "jitter_ms",
                    "added jitter",
                    "added jitter (ms)",
                    "jitter ms",
                ),
                ..row("jitter", Topic::Conditions, Kind::Delay(MAX_DELAY))
            },
            Setting::Bandwidth => Definition {
                usual: Some(Value::Word(NO_CONDITION)),
                reaches: has_replicas,
                help: "Bytes/s of each connection between replicas, such as 10MB",
                about: "The bandwidth limit per connection between replicas",
                label: "bandwidth limit",
                names: names(
                    "bandwidth_mb_per_s",
                    "bandwidth limit",
                    "bandwidth (MB/s)",
                    "MB/s",
                ),
                ..row("bandwidth", Topic::Conditions, Kind::Bandwidth)
            },
            Setting::SyncTime => Definition {
                sweeps: true,
                reaches: has_replicas,
                help: "Minimum fsync latency, such as 5ms",
                about: "The minimum fsync latency",
                label: "least sync time",
                names: names(
                    "sync_time_ms",
                    "least sync time",
                    "minimum fsync latency (ms)",
                    "fsync ms",
                ),
                ..row("sync_time", Topic::Conditions, Kind::Delay(MAX_DELAY))
            },
            Setting::ClientRtt => Definition {
                help: "Added RTT between clients and replicas, such as 10ms",
                about: "The added RTT between clients and replicas",
                label: "added client rtt",
                names: names(
                    "client_rtt_ms",
                    "added client rtt",
                    "added client rtt (ms)",
                    "client RTT ms",
                ),
                ..row("client_rtt", Topic::ClientNetwork, Kind::Delay(MAX_DELAY))
            },
            Setting::Consistency => Definition {
                sweeps: true,
                reaches: |system| {
                    system.promises().consistency(Consistency::Linearizable) != Consistency::Local
                },
                value_name: "LEVEL",
                help: "Read consistency level",
                about: "The read consistency: linearizable, lease, local",
                ..row("consistency", Topic::Requests, CONSISTENCIES)
            },
            Setting::Targets => Definition {
                value_name: "WHICH",
                help: "Replicas that the clients send to",
                about: "Which replicas the clients talk to: leader, any, round-robin",
                ..row("targets", Topic::Requests, TARGETS)
            },
            Setting::Durability => Definition {
                sweeps: true,
                reaches: has_replicas,
                value_name: "MODE",
                help: "Whether replicas fsync a write before acknowledging it",
                about: "Whether writes are synced to disk: fsync, none",
                ..row("durability", Topic::Replicas, DURABILITIES)
            },
            Setting::Mailbox => Definition {
                sweeps: true,
                reaches: |system| has_capability_or_system_file(system, Promise::Mailbox),
                value_name: "ORDER",
                help: "Order in which a replica handles its messages",
                about: "How replicas queue their messages: lanes, fifo",
                ..row("mailbox", Topic::Replicas, MAILBOXES)
            },
            Setting::Transport => Definition {
                sweeps: true,
                reaches: |system| has_capability_or_system_file(system, Promise::Socket),
                help: "Client protocol for sends and reads",
                about: "The client protocol: http, websocket",
                ..row("transport", Topic::Requests, TRANSPORTS)
            },
            Setting::Tls => Definition {
                sweeps: true,
                reaches: |system| system.promises().has(Promise::Socket),
                help: "Whether clients and replicas use TLS [default: on with --hosts]",
                about: "Whether clients and replicas use TLS: off, on",
                ..row("tls", Topic::Security, TLS_MODES)
            },
            Setting::Build => Definition {
                usual: Some(Value::Word("current")),
                sweeps: true,
                reaches: System::runs_own_replicas,
                about: "The binary: bench --baseline-bin, or the current one",
                ..row("build", Topic::Subject, BUILDS)
            },
            Setting::Ids => Definition {
                sweeps: true,
                reaches: |system| system.has_optional_ids(),
                help: "Whether each send to NATS has a message ID, for deduplication",
                about: "Whether NATS deduplicates sends: on, off",
                ..row("ids", Topic::Peers, ID_MODES)
            },
            Setting::Batch => Definition {
                usual: Some(Value::Count(MAX_BATCH)),
                help: "Maximum batch size of a replica's actors [default: 1024].\n\n\
                       With 1, each send gets its own fsync on every replica.",
                about: "The maximum batch size of an actor",
                names: names("batch", "batch", "maximum batch size", "batch"),
                ..tuning_row("batch", "batch", Kind::Count(1..=MAX_BATCH, " messages"))
            },
            Setting::MailboxSize => Definition {
                usual: Some(Value::Count(DEFAULT_MAILBOX_SIZE)),
                help: "Maximum requests queued in a replica's mailbox [default: 4096].\n\n\
                       Further requests are rejected with 503 (load shedding).",
                about: "The capacity of a replica's mailbox",
                ..tuning_row(
                    "mailbox_size",
                    "mailbox size",
                    Kind::Count(1..=MAX_MAILBOX_SIZE, " requests"),
                )
            },
            Setting::ElectionTimeout => Definition {
                reaches: System::has_timing,
                help: "Election timeout, such as 150ms-300ms [default: 600ms-1.2s].\n\n\
                       The timeout is randomized within this range. A single value T means T to 2T.",
                about: "The election timeout",
                names: names(
                    "election_timeout",
                    "election timeout",
                    "election timeout",
                    "timeout",
                ),
                ..tuning_row("election_timeout", "election timeout", Kind::Timeout)
            },
            Setting::Heartbeat => Definition {
                reaches: System::has_timing,
                help: "Heartbeat interval [default: 1/6 of the minimum election timeout, at most 200ms]",
                about: "The heartbeat interval",
                names: names(
                    "heartbeat_interval_ms",
                    "heartbeat",
                    "heartbeat (ms)",
                    "heartbeat ms",
                ),
                ..tuning_row("heartbeat", "heartbeat", Kind::Interval)
            },
            Setting::Elections => Definition {
                usual: Some(Value::Count(0)),
                sweeps: true,
                reaches: has_replicas,
                help: "Kill the leader N times after the load of each run, and time each election.\n\n\
                       It needs 3 replicas or more, of Telegraft or a system file.",
                about: "How often the leader is killed after the load",
                ..row(
                    "elections",
                    Topic::Elections,
                    Kind::Count(0..=10_000, " elections in a run"),
                )
            },
            Setting::RoundTrips => Definition {
                about: "The sites, and the RTTs between them",
                ..placement_row("round_trips", "sites", Kind::Sites(Form::RoundTrips))
            },
            Setting::Placement => Definition {
                help: "Site of each replica, as virginia-ohio-tokyo [default: round-robin].\n\n\
                       Join names that have hyphens with +, as us-east-1+eu-west-1+sa-east-1.",
                about: "The site of each replica",
                ..placement_row("placement", "placement", Kind::Sites(Form::Placement))
            },
            Setting::LeaderSite => Definition {
                help: "Site of the leader [default: that of replica 1]",
                about: "The site of the leader",
                ..placement_row("leader_site", "leader site", Kind::Sites(Form::Site))
            },
            Setting::ClientSite => Definition {
                help: "Site of the clients [default: colocated with their replica].\n\n\
                       They send to the leader, or with another --targets to the nearest replica.",
                about: "The site of the clients",
                ..placement_row("client_site", "client site", Kind::Sites(Form::Site))
            },
            Setting::SlowSyncTime => Definition {
                help: "Minimum fsync latency of one slow replica, such as 50ms",
                about: "The minimum fsync latency of the slow replica",
                names: names(
                    "slow_sync_time_ms",
                    "slow replica's sync",
                    "slow replica's fsync latency (ms)",
                    "slow fsync ms",
                ),
                ..placement_row(
                    "slow_sync_time",
                    "slow replica's sync",
                    Kind::Delay(MAX_DELAY),
                )
            },
            Setting::SlowReplica => Definition {
                usual: Some(Value::Count(2)),
                help: "Replica with the slow disk of --slow-sync-time [default: 2]",
                about: "The replica with the slow disk",
                ..placement_row("slow_replica", "slow replica", Kind::Count(REPLICAS, ""))
            },
            Setting::Cpus => Definition {
                usual: Some(Value::Word(ALL_CPUS)),
                sweeps: true,
                help: "CPU limit per replica, such as 0.1 [default: all].\n\n\
                       A low limit emulates one machine per replica. Disk and network are not limited.",
                about: "The CPU limit per replica",
                names: names("cpus", "CPU limit", "cpus", "cpus"),
                ..row("cpus", Topic::Replicas, Kind::Cpus)
            },
            Setting::Reads => Definition {
                sweeps: true,
                help: "Share of reads, such as 90%.\n\n\
                       The mix within the workload's reads and within its writes is unchanged.",
                about: "The share of reads",
                names: names("reads_percent", "share of reads", "reads (%)", "reads %"),
                ..row("reads", Topic::Volume, READ_SHARES)
            },
            Setting::Operations => Definition {
                usual: Some(Value::Count(0)),
                sweeps: true,
                help: "Measure N operations instead of a duration.\n\n\
                       The warm-up is excluded. With --duration too, the run ends at whichever comes first.",
                about: "The number of operations that a run measures",
                label: "operations",
                names: names("operation_count", "operation count", "operations", "count"),
                ..row("operation_count", Topic::Arrival, OPERATION_COUNTS)
            },
            Setting::HttpClient => Definition {
                sweeps: true,
                reaches: |system| has_capability_or_system_file(system, Promise::Socket),
                help: "HTTP library of the load generator",
                about: "The load generator's HTTP library: hyper, reqwest",
                label: "HTTP client",
                names: names("http_client", "HTTP client", "HTTP client", "client"),
                ..row("http_client", Topic::Requests, HTTP_CLIENTS)
            },
            Setting::Loss => Definition {
                usual: Some(Value::Share(0.0)),
                sweeps: true,
                reaches: System::runs_own_replicas,
                is_node_option: true,
                help: "Share of Raft messages to drop, such as 5%.\n\n\
                       This is message loss: TCP would turn lost packets into delay instead.",
                about: "The share of Raft messages that are dropped",
                label: "message loss",
                names: names("loss_percent", "message loss", "message loss (%)", "loss %"),
                ..row("loss", Topic::Conditions, LOSSES)
            },
            Setting::Fault => Definition {
                usual: Some(Value::Word(NO_CONDITION)),
                reaches: has_replicas,
                about: "The fault schedule: none, kill leader at 2s",
                ..row("fault", Topic::Replicas, Kind::Words(&[]))
            },
            Setting::Variant => Definition {
                about: "Any other difference in a workload's definition",
                ..row("variant", Topic::Requests, Kind::Words(&[]))
            },
        }
    }
}

/// 0 means that the run measures a duration instead. An open loop computes its whole schedule
/// before it begins, which takes seconds at the upper bound.
const OPERATION_COUNTS: Kind = Kind::Count(0..=100_000_000, " operations");

/// Beyond this bound, fewer than a quarter of the requests get a response.
const LOSSES: Kind = Kind::Share {
    max_percent: 50,
    allows_default: false,
};
const READ_SHARES: Kind = Kind::Share {
    max_percent: 100,
    allows_default: true,
};

// The words that settings take, each with its help. The first word is the default, unless the row
// names another.

const CONSISTENCIES: Kind = Kind::Words(&[
    (
        "linearizable",
        "Sees every write acknowledged before the read began",
    ),
    (
        "lease",
        "The same, but faster, with a leader lease. It relies on the clocks, even while a \
         virtual machine is paused",
    ),
    (
        "local",
        "Sees the replica's local state, which may be stale",
    ),
]);

const TARGETS: Kind = Kind::Words(&[
    ("leader", "All clients send to the leader"),
    ("any", "Each client sends to one replica"),
    ("round-robin", "Each client sends to all replicas in turn"),
]);

const DURABILITIES: Kind = Kind::Words(&[
    ("fsync", "Writes survive a power failure"),
    (
        "none",
        "Writes survive a process crash, but not a power failure",
    ),
]);

const MAILBOXES: Kind = Kind::Words(&[
    ("lanes", "Priority mailbox: timers and peers before clients"),
    ("fifo", "One queue, in arrival order"),
]);

const TRANSPORTS: Kind = Kind::Words(&[
    ("http", "One connection per client"),
    (
        "websocket",
        "Up to 1,024 clients share one socket to each replica",
    ),
]);

/// reqwest runs without proxies, redirects and its own retries, and connects at its first requests.
const HTTP_CLIENTS: Kind = Kind::Words(&[
    ("hyper", "Bare connections, with the lowest overhead"),
    ("reqwest", "As in most applications; no TLS or WebSockets"),
]);

const TLS_MODES: Kind = Kind::Words(&[
    ("off", "Nothing is encrypted"),
    (
        "on",
        "All connections are encrypted, and clients send a token",
    ),
]);

const BUILDS: Kind = Kind::Words(&[
    ("baseline", "The binary of --baseline-bin"),
    ("current", "This binary"),
]);

const ID_MODES: Kind = Kind::Words(&[
    ("on", "A send is retried after an error, and stored once"),
    (
        "off",
        "Faster, but a send whose outcome is unknown is not retried",
    ),
]);

/// Returns the row of a setting for sites or a slow disk. It applies to all systems with replicas,
/// so that a system without support for it causes an error instead of ignoring it.
fn placement_row(key: &'static str, label: &'static str, kind: Kind) -> Definition {
    Definition {
        sweeps: true,
        reaches: has_replicas,
        label,
        names: names(key, label, label, label),
        ..row(key, Topic::Places, kind)
    }
}

/// Returns a row that applies to every system, and has its key for all its names. The default is no
/// delay, or the first word.
fn row(key: &'static str, topic: Topic, kind: Kind) -> Definition {
    let value_name = match kind {
        Kind::Share { .. } => "SHARE",
        Kind::Count(..) | Kind::Cpus => "N",
        Kind::Size(_) | Kind::Bandwidth => "BYTES",
        Kind::Rate => "RATE",
        Kind::Delay(_) | Kind::Interval => "TIME",
        Kind::Timeout => "RANGE",
        Kind::Sites(Form::Site) => "SITE",
        Kind::Sites(_) => "SITES",
        Kind::Words(_) => "NAME",
    };
    Definition {
        key,
        topic,
        usual: match kind {
            Kind::Delay(_) => Some(Value::Time(Duration::ZERO)),
            Kind::Timeout | Kind::Interval | Kind::Share { .. } => Some(Value::Word(DEFAULT)),
            Kind::Sites(_) => Some(Value::Word(NO_CONDITION)),
            _ => kind.words().next().map(Value::Word),
        },
        kind,
        sweeps: false,
        reaches: |_| true,
        is_node_option: false,
        value_name,
        help: "",
        about: "",
        label: key,
        names: names(key, key, key, key),
    }
}

/// Returns the row of an option that only Telegraft's replicas have.
fn tuning_row(key: &'static str, label: &'static str, kind: Kind) -> Definition {
    Definition {
        sweeps: true,
        reaches: System::runs_own_replicas,
        is_node_option: true,
        label,
        names: names(key, label, label, label),
        ..row(key, Topic::Tuning, kind)
    }
}

fn names(key: &'static str, title: &'static str, head: &'static str, short: &'static str) -> Names {
    Names {
        key,
        title,
        head,
        short,
    }
}

fn has_replicas(system: System) -> bool {
    system.promises().has(Promise::Stores)
}

/// Whether the system has the capability or a system file. A system file gets the setting
/// so that an unsupported value causes an error instead of being ignored.
fn has_capability_or_system_file(system: System, promise: Promise) -> bool {
    system.promises().has(promise) || system.file().is_some()
}
