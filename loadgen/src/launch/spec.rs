//! The specification from which a job starts a cluster, locally or on hosts.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::{Mailbox, Retention, http_threads};
use telegraft_formats::places::Places;
use telegraft_formats::settings::Added;
use telegraft_formats::systems::System;
use telegraft_formats::workload::Tls;
use telegraft_generator::driver;
use telegraft_testbed::{DiskLimit, LinkFault, Links, LocalOptions};
use telegraft_types::Conditions;

/// How long a fresh cluster may take to start and elect a leader.
pub(crate) const READY_TIMEOUT: Duration = Duration::from_secs(30);

/// Enough HTTP threads to accept requests faster than the consensus actor handles them. With one
/// thread, requests queue in the sockets instead.
const OVERLOAD_THREADS: usize = 4;

/// The settings of a cluster. [`LocalOptions`] describes most of them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Spec {
    /// An agent gets only the system's name, because a user's system cannot be deserialized.
    #[serde(skip)]
    pub(crate) system: System,
    pub(crate) replicas: usize,
    /// The number of replicas per machine for which HTTP threads are sized; by default the
    /// cluster's size.
    pub(crate) replicas_for_thread_count: Option<usize>,
    pub(crate) durability: Durability,
    pub(crate) mailbox: Mailbox,
    pub(crate) conditions: Conditions,
    pub(crate) tls: Tls,
    pub(crate) links: Links,
    /// The delay of all links, from when the cluster serves.
    pub(crate) delay: LinkFault,
    pub(crate) byte_proxies: bool,
    pub(crate) elects_early: bool,
    /// Whether requests are meant to fill the mailbox of the consensus actor.
    pub(crate) is_overloaded: bool,
    pub(crate) disk_bytes: Option<u64>,
    pub(crate) segment_bytes: Option<u64>,
    pub(crate) retention: Retention,
    #[serde(rename = "added")]
    pub(crate) extra_settings: Added,
    /// The seed that decides which messages `--loss` drops.
    pub(crate) loss_seed: u64,
}

impl Spec {
    /// Returns the options for running the replicas on one machine. `program` is the binary of a
    /// system other than Telegraft, such as etcd. A caller that starts replicas adds [`Spec::certs`].
    pub(crate) fn options(
        &self,
        binary: &Path,
        program: Option<&Path>,
        data_dir: &Path,
    ) -> LocalOptions {
        let min_threads = if self.is_overloaded {
            OVERLOAD_THREADS
        } else {
            0
        };
        // A replica with less than two CPUs gains nothing from further threads.
        let max_threads = match self.extra_settings.cpus() {
            Some(cpus) => cpus.max(1.0) as usize - 1,
            None => usize::MAX,
        };
        let placement =
            Places::of(&self.extra_settings, self.replicas).expect("the suite has checked them");
        let mut arguments = self.extra_settings.node_arguments();
        if self.extra_settings.loss().is_some() {
            arguments.push(format!("--loss-seed={}", self.loss_seed));
        }
        let mut options = LocalOptions {
            replicas: self.replicas,
            durability: self.durability,
            mailbox: self.mailbox,
            conditions: self.conditions,
            ready_timeout: READY_TIMEOUT * self.extra_settings.slowness(),
            links: self.links,
            disk: self.disk_bytes.map(|bytes| DiskLimit { bytes }),
            segment_bytes: self.segment_bytes,
            retention: self.retention,
            http_threads: self
                .replicas_for_thread_count
                .map(|replicas| http_threads(replicas).min(max_threads).max(min_threads)),
            elects_early: self.elects_early,
            byte_proxies: self.byte_proxies,
            uneven: placement.map_or_default(|placement| placement.uneven()),
            arguments,
            ..LocalOptions::new(binary, data_dir)
        };
        driver::of(self.system).configure(&mut options, program, &self.extra_settings);
        options
    }

    /// Returns the directory of the replicas' certificates, given that of the job's.
    pub(crate) fn certs(&self, job_certs: Option<&Path>) -> Option<PathBuf> {
        let certs = || job_certs.expect("a job with TLS makes certificates");
        (self.tls == Tls::On).then(|| certs().to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_http_threads_need_not_follow_the_size_of_the_cluster() {
        for (is_overloaded, min_threads) in [(false, 0), (true, OVERLOAD_THREADS)] {
            for replicas in [1, 3, 5] {
                let spec = Spec {
                    replicas,
                    replicas_for_thread_count: Some(5),
                    is_overloaded,
                    ..Spec::default()
                };
                let options = spec.options(Path::new(""), None, Path::new(""));
                assert_eq!(options.http_threads, Some(http_threads(5).max(min_threads)));
            }
        }
    }
}
