//! The results of a run's load and of its audit.

use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};
use telegraft_formats::results::ElectionRow;
use telegraft_generator::audit::{Coverage, Verdict};
use telegraft_generator::engine::backlog::Backlog;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::collect::Collected;
use telegraft_generator::engine::findings::Findings;
use telegraft_generator::engine::ledger::Ledger;
use telegraft_generator::engine::message_sizes::MessageSizes;
use telegraft_generator::engine::recorder::{Counts, Timing, Window, Writes};

use crate::check::disk_writers::DiskUse;
use crate::check::status_time::StatusTime;
use crate::faults::log::BegunFault;
use crate::faults::planned::Injected;
use crate::launch::machine::MachineUse;
use crate::scrape::Scraped;

/// A run after its load.
#[derive(Debug)]
pub struct Loaded {
    /// The clients, ordered by number. The audit needs their ledgers.
    pub clients: Vec<Client>,
    /// The clients of the remote generators.
    pub(super) remote_clients: Vec<ClientRecord>,
    /// What the clients have measured.
    pub measured: Measured,
    /// What happened to the cluster.
    pub facts: ClusterFacts,
    /// Notes for the user.
    pub notes: Vec<String>,
}

/// The part of a client's state that the audit needs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ClientRecord {
    pub(super) number: u32,
    pub(super) ledger: Ledger,
    pub(super) findings: Findings,
    /// The ids of the rooms that the client has created.
    pub(super) created_rooms: Vec<u64>,
}

impl ClientRecord {
    pub(super) fn new(client: &Client) -> Self {
        ClientRecord {
            number: client.number(),
            ledger: client.ledger.clone(),
            findings: client.findings.clone(),
            created_rooms: client.created.clone(),
        }
    }
}

/// A run after its audit. Its clients have been dropped.
#[derive(Debug)]
pub struct Audited {
    /// What the clients have measured.
    pub measured: Measured,
    /// What happened to the cluster.
    pub facts: ClusterFacts,
    /// What the audit has found.
    pub audit: Verdict,
    /// Notes for the user.
    pub notes: Vec<String>,
}

/// The measurements of a load. For several generators, the collector sums the per-second data,
/// and [`Backlog::add_shard`] and [`GeneratorTotals::add`] sum the rest.
#[derive(Debug)]
pub struct Measured {
    /// The window that was measured. A stop ends it early.
    pub window: Window,
    /// When the window started.
    pub began: SystemTime,
    /// Counts and latencies.
    pub collected: Collected,
    /// The operations over time.
    pub backlog: Backlog,
    /// Everything else that the generator has measured.
    pub totals: GeneratorTotals,
    /// How busy this machine was within the window; none if the kernel does not report it.
    pub machine: Option<MachineUse>,
    /// The number of this machine's CPUs.
    pub cpus: Option<usize>,
}

impl Measured {
    /// Returns the measured time in seconds. It is at least a millisecond, because rates are
    /// divided by it.
    pub(crate) fn seconds(&self) -> f64 {
        self.window.length().as_secs_f64().max(1e-3)
    }
}

/// What a generator measures over a whole load.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct GeneratorTotals {
    /// When writes succeeded.
    pub writes: Writes,
    /// How punctual the generator was.
    pub timing: Timing,
    /// The deliveries to online members; empty if the workload does not measure them.
    #[serde(rename = "seen")]
    pub deliveries: Counts,
    /// The sizes of the acknowledged messages that were due in the window.
    pub message_sizes: MessageSizes,
    /// The number of clients at the end.
    pub clients: usize,
    /// The most clients that the load could have had.
    pub clients_allowed: usize,
    /// The messages that the cluster acknowledged between the set-up and the window.
    pub warmup_messages: u64,
    /// The generator's CPU time within the window, in seconds.
    pub cpu_s: f64,
    /// How long its process was suspended.
    pub paused: Duration,
    /// How often a listen queue of its machine was full; none if the kernel does not report it.
    pub listen_overflows: Option<u64>,
    /// The address of a leader that the clients should have used, but did not know.
    pub unknown_leader: Option<String>,
    /// The measurements that are kept per generator. The first generator's come first.
    #[serde(rename = "parts")]
    pub(super) generators: Vec<GeneratorStats>,
}

/// The measurements of a single generator.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct GeneratorStats {
    /// The name of its host; none unless the job has several generators.
    pub(super) name: Option<String>,
    /// Its operations of all kinds.
    pub(super) counts: Counts,
    /// How busy a remote generator's machine was. [`Measured`] has the first one's.
    pub(super) machine: Option<MachineUse>,
    /// The most by which its start may differ from the first generator's.
    pub(super) start_uncertainty: Duration,
    /// How much of the measured time had passed when it learned of the start.
    pub(super) late_start: Duration,
}

impl GeneratorTotals {
    /// Adds the totals of another generator with the same window. The rules are those by which
    /// `Measures::add_shard` combines the finished columns of shards.
    pub fn add(&mut self, other: GeneratorTotals) {
        self.writes.add(&other.writes);
        self.timing.add(&other.timing);
        self.deliveries.add(&other.deliveries);
        self.message_sizes.add(other.message_sizes);
        self.clients += other.clients;
        self.clients_allowed += other.clients_allowed;
        self.warmup_messages += other.warmup_messages;
        self.cpu_s += other.cpu_s;
        self.paused = self.paused.max(other.paused);
        self.listen_overflows = self.listen_overflows.max(other.listen_overflows);
        self.unknown_leader = self.unknown_leader.take().or(other.unknown_leader);
        self.generators.extend(other.generators);
    }
}

/// What happened to the cluster during a run.
#[derive(Debug, Default)]
pub struct ClusterFacts {
    /// The scrapes of the replicas; empty if they were not scraped.
    pub(crate) scraped: Scraped,
    /// The faults, and the CPU time of the replicas; none for a cluster that was running already.
    pub(super) injected: Option<Injected>,
    /// The disk's flushes for each write of a single client, before the load; none if that is
    /// unknown.
    pub(crate) flushes_per_write: Option<f64>,
    /// The disk's flushes in the measured time; none if that is unknown.
    pub(super) flushes: Option<u64>,
    /// Who wrote to the disk of replicas on this machine; none if that is unknown.
    pub(super) disk_use: Option<DiskUse>,
    /// How many messages the audit could check, if it passed.
    pub(super) audit_coverage: Option<Coverage>,
    /// The hash of a user's program on this machine.
    pub(crate) program_hash: Option<u32>,
    /// How a user's program answered status requests after the audit.
    pub(super) status: Option<StatusTime>,
    /// The fraction by which a replica exceeded its CPU limit; none without a limit.
    pub(super) cpus_exceeded: Option<f64>,
    /// The limit of open files, if it may have been too low for forwarding.
    pub(super) low_file_limit: Option<u64>,
    /// The leader at the start of the run. It is recorded only for a user's program on hosts.
    pub(crate) leader: Option<u64>,
    /// The elections after the load.
    pub(super) elections: Vec<ElectionRow>,
    /// Whether a replica's full disk has made the run invalid.
    pub(crate) has_full_disk: bool,
}

impl ClusterFacts {
    /// Returns the faults in the order in which they began; none if they are only maintenance.
    pub(super) fn faults(&self) -> &[BegunFault] {
        match &self.injected {
            Some(injected) => &injected.faults,
            None => &[],
        }
    }
}

/// Returns the number of the clients' messages that the cluster has acknowledged so far.
pub(crate) fn acknowledged(clients: &[Client]) -> u64 {
    clients
        .iter()
        .map(|client| client.ledger.acknowledged.len())
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn totals_sum_clients_and_cpu_and_keep_the_highest_pause_and_overflows() {
        let totals = |clients, paused_ms, listen_overflows| GeneratorTotals {
            clients,
            cpu_s: 0.25,
            paused: Duration::from_millis(paused_ms),
            listen_overflows,
            ..GeneratorTotals::default()
        };
        let mut sum = totals(3, 700, None);
        sum.add(totals(4, 500, Some(2)));
        assert_eq!((sum.clients, sum.cpu_s), (7, 0.5));
        assert_eq!(
            (sum.paused.as_millis(), sum.listen_overflows),
            (700, Some(2))
        );
    }
}
