//! The metrics of a replica, for `/metrics`.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Metric, Registry, Unit};

use crate::log::Written;

/// The buckets of most durations: from 10 µs to 21 s, each bound 1.6 times the one before.
fn durations() -> Histogram {
    buckets(1e-5, 1.6, 32)
}

/// Makes a histogram with exponential buckets. People read the bounds as labels, so they are rounded to three digits.
fn buckets(first: f64, factor: f64, count: u16) -> Histogram {
    let bounds = exponential_buckets(first, factor, count).map(|bound| {
        format!("{bound:.2e}")
            .parse::<f64>()
            .expect("it was written as a number")
    });
    Histogram::new(bounds)
}

/// The buckets for numbers of messages: powers of two up to 512, then steps of 512 beyond the default size of the
/// mailbox, then factors of 1.5 beyond its largest size.
fn counts() -> Histogram {
    let steps = (2..=10).map(|step| f64::from(step * 512));
    Histogram::new(
        exponential_buckets(1.0, 2.0, 10)
            .chain(steps)
            .chain(exponential_buckets(6144.0, 1.5, 7)),
    )
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Stage {
    stage: &'static str,
}

/// The reason why something was refused or dropped.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(crate) struct Reason {
    pub(crate) reason: &'static str,
}

/// The counters that a node keeps when it starts again inside its process. Clones are handles to the same counters.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastingCounters {
    /// How often the log's disk has become full.
    pub(crate) disk_fulls: Counter,
    /// Checkpoints that this replica has received completely.
    pub(crate) checkpoints_received: Counter,
}

/// The counters, gauges and histograms of one replica.
#[derive(Debug)]
pub(crate) struct Metrics {
    registry: Registry,
    /// The time that a write waits in the mailbox before it is proposed.
    pub(crate) queue: Histogram,
    /// The time from handing an append to the log writer until it is durable.
    pub(crate) log_write: Histogram,
    /// The time from a proposal until it is committed.
    pub(crate) replication: Histogram,
    /// The time from committing an entry until it is applied.
    pub(crate) apply: Histogram,
    /// The messages in the mailbox when the consensus actor wakes up.
    pub(crate) mailbox_depth: Histogram,
    /// The messages that the consensus actor takes at one wake-up.
    pub(crate) batch: Histogram,
    /// The time from sending a heartbeat until the leader has handled the first answer.
    pub(crate) heartbeat: Histogram,
    /// The time of one write with its fdatasync.
    sync: Histogram,
    log_bytes: Counter,
    log_syncs: Counter,
    /// Raft messages that this replica has sent: requests, responses and heartbeats.
    pub(crate) raft_messages_sent: Counter,
    /// Refused connections and frames of peers.
    pub(crate) peer_rejects: Family<Reason, Counter>,
    /// Frames to or from peers that were dropped at a bound, or by emulated loss.
    pub(crate) frames_dropped: Family<Reason, Counter>,
    /// Client requests that were refused at a bound.
    pub(crate) overloaded: Family<Reason, Counter>,
    /// Elections that this replica has started.
    pub(crate) elections: Counter,
    /// Changes of leader that this replica has seen.
    pub(crate) leader_changes: Counter,
    pub(crate) lasting: LastingCounters,
    pub(crate) term: Gauge,
    pub(crate) commit_index: Gauge,
    pub(crate) applied_index: Gauge,
    pub(crate) last_index: Gauge,
    pub(crate) is_leader: Gauge,
    pub(crate) kept_messages: Gauge,
    pub(crate) kept_from_index: Gauge,
    pub(crate) checkpoint_index: Gauge,
    pub(crate) checkpoint_seconds: Gauge<f64, AtomicU64>,
}

impl Metrics {
    pub(crate) fn new(lasting: LastingCounters) -> Self {
        let mut all = Registrar(Registry::with_prefix("telegraft"));
        let stages = all.with_unit(
            "stage",
            "Where a write's time goes on this replica: queue, log write, replication, apply",
            Unit::Seconds,
            Family::<Stage, Histogram>::new_with_constructor(durations),
        );
        let stage = |stage| stages.get_or_create(&Stage { stage }).clone();
        // The order of these fields is the order in `/metrics`.
        Metrics {
            queue: stage("queue"),
            log_write: stage("log_write"),
            replication: stage("replication"),
            apply: stage("apply"),
            sync: all.with_unit(
                "log_sync",
                "One write to the log and its fdatasync",
                Unit::Seconds,
                durations(),
            ),
            mailbox_depth: all.add(
                "mailbox_depth",
                "Messages in the mailbox when the consensus actor wakes up",
                counts(),
            ),
            batch: all.add(
                "mailbox_batch",
                "Messages that the consensus actor takes at one wake-up",
                counts(),
            ),
            heartbeat: all.with_unit(
                "heartbeat",
                "From sending a heartbeat until the leader has handled the first answer",
                Unit::Seconds,
                // Use fine buckets: one second has so few heartbeats that their p99 is only as exact as one bucket.
                buckets(5e-4, 1.15, 60),
            ),
            log_bytes: all.with_unit(
                "log_written",
                "Written to the log",
                Unit::Bytes,
                Counter::default(),
            ),
            log_syncs: all.empty("log_syncs", "fdatasyncs of the log"),
            raft_messages_sent: all.empty("raft_messages_sent", "Raft messages sent to peers"),
            peer_rejects: all.empty(
                "peer_rejects",
                "Connections and frames from peers that were refused",
            ),
            frames_dropped: all.empty(
                "frames_dropped",
                "Frames to or from peers dropped at a bound, or by --loss",
            ),
            overloaded: all.empty("overloaded", "Client requests refused at a bound"),
            elections: all.empty("elections", "Elections that this replica began"),
            leader_changes: all.empty(
                "leader_changes",
                "Changes of leader that this replica has seen",
            ),
            lasting: LastingCounters {
                disk_fulls: all.add(
                    "disk_fulls",
                    "How often the disk of the log has become full",
                    lasting.disk_fulls,
                ),
                checkpoints_received: all.add(
                    "checkpoints_received",
                    "Checkpoints that this replica has received from a leader",
                    lasting.checkpoints_received,
                ),
            },
            term: all.empty("term", "The current term"),
            commit_index: all.empty("commit_index", "The commit index"),
            applied_index: all.empty("applied_index", "The last applied index"),
            last_index: all.empty("last_index", "The last index"),
            is_leader: all.empty("is_leader", "1 on the leader, else 0"),
            kept_messages: all.empty("kept_messages", "Chat messages in the index"),
            kept_from_index: all.empty(
                "kept_from_index",
                "Messages before this log index were dropped",
            ),
            checkpoint_index: all.empty(
                "checkpoint_index",
                "The last index in the newest checkpoint",
            ),
            checkpoint_seconds: all.empty(
                "checkpoint_seconds",
                "How long the newest checkpoint took to write",
            ),
            registry: all.0,
        }
    }

    /// Records a write with its sync. `before` and `after` are the log's totals of bytes and syncs around the write.
    pub(crate) fn log_synced(&self, took: Duration, before: Written, after: Written) {
        self.sync.observe(took.as_secs_f64());
        self.log_bytes.inc_by(after.bytes - before.bytes);
        self.log_syncs.inc_by(after.syncs - before.syncs);
    }

    /// Counts a refused connection or frame of a peer.
    pub(crate) fn reject_peer(&self, reason: &'static str) {
        self.peer_rejects.get_or_create(&Reason { reason }).inc();
    }

    /// Counts a dropped frame.
    pub(crate) fn drop_frame(&self, reason: &'static str) {
        self.frames_dropped.get_or_create(&Reason { reason }).inc();
    }

    /// Counts a refused client request.
    pub(crate) fn overload(&self, reason: &'static str) {
        self.overload_many(reason, 1);
    }

    /// Counts client requests that were refused together.
    pub(crate) fn overload_many(&self, reason: &'static str, requests: usize) {
        let counter = self.overloaded.get_or_create(&Reason { reason });
        counter.inc_by(requests as u64);
    }

    /// The text of `/metrics`.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        encode(&mut text, &self.registry).expect("a string takes all that is written to it");
        text
    }
}

/// Registers metrics, and returns a handle to each.
struct Registrar(Registry);

impl Registrar {
    fn add<M: Metric + Clone>(&mut self, name: &str, help: &str, metric: M) -> M {
        self.0.register(name, help, metric.clone());
        metric
    }

    fn empty<M: Metric + Clone + Default>(&mut self, name: &str, help: &str) -> M {
        self.add(name, help, M::default())
    }

    fn with_unit<M: Metric + Clone>(&mut self, name: &str, help: &str, unit: Unit, metric: M) -> M {
        self.0.register_with_unit(name, help, unit, metric.clone());
        metric
    }
}

/// Records that `writes` writes have each spent `time` in a stage.
pub(crate) fn observe_writes(stage: &Histogram, time: Duration, writes: usize) {
    let seconds = time.as_secs_f64();
    for _ in 0..writes {
        stage.observe(seconds);
    }
}

/// Converts a number to a gauge's type.
pub(crate) fn gauge_value(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}
