//! The column `config_hash`.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::time::Duration;

use serde::Serialize;
use telegraft_formats::results::{DelayBy, Word as _};
use telegraft_formats::settings::Added;
use telegraft_formats::workload::{Tls, Workload};
use telegraft_generator::plan::Replay;
use xxhash_rust::xxh3::xxh3_64;

use super::Run;

/// Everything that must be equal in trials of one configuration. Its JSON is hashed, so it is a
/// file format: a new setting goes into `added`, which leaves defaults out.
#[derive(Serialize)]
struct HashedSettings<'a> {
    system: &'a str,
    replicas: usize,
    workload_name: &'a str,
    workload: &'a Workload,
    /// The recording's hash.
    trace: Option<u64>,
    /// Whether the recording's equal times were spread.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    spread: bool,
    /// The hash of the recording's set-up.
    #[serde(skip_serializing_if = "Option::is_none")]
    set_up: Option<u64>,
    warmup: Duration,
    duration: Duration,
    durability: &'a str,
    mailbox: &'a str,
    /// None on the machine's own network and disk, so that earlier versions have the same hash.
    #[serde(skip_serializing_if = "Option::is_none")]
    conditions: Option<[u128; 5]>,
    /// Whether proxies make the delay. It is left out otherwise, for the same reason.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    proxies: bool,
    /// The text of a system file.
    #[serde(skip_serializing_if = "Option::is_none")]
    system_file: Option<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    tls: bool,
    /// The number of hosts that the replicas ran on. Their names are left out, because a resumed
    /// suite may have others.
    #[serde(skip_serializing_if = "Option::is_none")]
    hosts: Option<NonZeroUsize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    added: Option<Added>,
    /// The preheat of a cluster that serves several runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    preheat: Option<Duration>,
}

/// Returns a hash that is equal for runs of the same workload on the same system. Suite, trial,
/// seed and shard may differ.
pub(crate) fn config_hash(run: &Run) -> String {
    let settings = run.settings();
    let cluster = run.cluster_conditions().unwrap_or_default();
    let network = cluster.network;
    let conditions = [
        network.round_trip.as_nanos(),
        network.jitter.as_nanos(),
        network.bytes_per_s.map_or(0, |rate| rate.get().into()),
        cluster.sync_time.as_nanos(),
        settings.conditions.client_rtt.as_nanos(),
    ];
    let has_conditions = conditions.iter().any(|amount| *amount > 0);
    let distinct_hosts: BTreeSet<_> = run.cluster.hosts().iter().collect();
    let configuration = HashedSettings {
        system: settings.system.name(),
        replicas: settings.replicas,
        workload_name: &run.workload().name,
        workload: &run.workload().essence(),
        trace: run.scenario.trace().map(|trace| trace.hash),
        spread: run.scenario.replay().is_some_and(Replay::is_spread),
        set_up: run.scenario.replay().and_then(Replay::set_up_hash),
        warmup: settings.warmup,
        duration: settings.duration,
        durability: run.log_storage().name(),
        mailbox: run.mailbox().name(),
        conditions: if has_conditions {
            Some(conditions)
        } else {
            None
        },
        proxies: run.delay_by() == Some(DelayBy::Proxies),
        system_file: settings.system.file().map(|file| file.text.as_str()),
        tls: run.tls() == Tls::On,
        hosts: NonZeroUsize::new(distinct_hosts.len()),
        added: settings.extra_settings.unusual(),
        preheat: run
            .planned
            .shared_cluster
            .map(|shared_cluster| shared_cluster.preheat),
    };
    let bytes = serde_json::to_vec(&configuration).expect("names and numbers have a JSON form");
    format!("{:016x}", xxh3_64(&bytes))
}
