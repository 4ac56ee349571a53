//! The part of a cluster that one agent runs: its replicas and their proxies.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::{fs, io};

use serde_json::Value;
use telegraft_cluster::raft::NodeId;
use telegraft_testbed::{FindDialer, LocalCluster, LocalError, LocalOptions, Replica, with_ip};
use tokio::runtime::Handle;

use super::programs::start::inspect;
use super::protocol::{HostState, Request, Step, json};
use super::{HostIndex, Hosts};
use crate::launch::Launcher;
use crate::launch::local::Local;

pub(super) struct HostReplicas {
    pub(super) local: Local,
    data_dir: PathBuf,
    /// Where the data goes if it is kept.
    kept_dir: PathBuf,
    /// The address at which this host's replicas listen.
    own_address: Option<IpAddr>,
    /// The address of each replica, once the cluster starts.
    addresses: Arc<OnceLock<Vec<IpAddr>>>,
}

impl HostReplicas {
    /// Reserves the addresses of the replicas that `placement` puts on the host `own_index`.
    pub(super) fn reserve(
        options: LocalOptions,
        hosts: Arc<Hosts>,
        own_index: HostIndex,
        placement: Vec<HostIndex>,
        kept_dir: PathBuf,
    ) -> Result<HostReplicas, LocalError> {
        let ids = (1..)
            .zip(&placement)
            .filter(|(_, host)| **host == own_index);
        let ids: Vec<NodeId> = ids.map(|(id, _)| id).collect();
        let data_dir = options.data_dir.clone();
        let addresses = Arc::new(OnceLock::new());
        let shared_addresses: Arc<OnceLock<Vec<IpAddr>>> = Arc::clone(&addresses);
        let public_address = options.public_address;
        let find: FindDialer = Arc::new(move |source, proxy| {
            let proxy = with_ip(proxy, public_address);
            let addresses = shared_addresses.get().map_or(&[][..], Vec::as_slice);
            find_dialer(&hosts, &placement, addresses, source, proxy)
        });
        Ok(HostReplicas {
            own_address: options.address,
            local: Local::new(LocalCluster::reserve_part(options, &ids, find)?),
            data_dir,
            kept_dir,
            addresses,
        })
    }

    pub(super) fn control(&mut self, step: Step, runtime: &Handle) -> Result<Value, LocalError> {
        let local = &mut self.local;
        let result = match step {
            Step::Start(replicas) => {
                self.addresses
                    .get_or_init(|| replicas.iter().filter_map(peer_ip).collect());
                local.cluster.start_part(replicas)
            }
            Step::Add(replicas) => {
                local.cluster.learn_of(replicas);
                return local.add().map(json);
            }
            Step::Kill(ids) => runtime.block_on(local.kill(&ids)),
            Step::Process(id, command) => runtime.block_on(local.control(id, command)),
            Step::SetLinks(links) => local.set_links(&links),
            Step::Inspect => {
                return Ok(json(
                    runtime.block_on(inspect(&local.cluster, self.own_address)),
                ));
            }
            Step::ReportState => {
                // The data of a replica that has ended will be moved, so the message must name the
                // new path of its log.
                let current_path = self.data_dir.display().to_string();
                let kept_path = self.kept_dir.display().to_string();
                let ended = local.exited_replicas().into_iter();
                return Ok(json(HostState {
                    ended: ended
                        .map(|(id, text)| (id, text.replace(&current_path, &kept_path)))
                        .collect(),
                    cpu_s: local.cpu_s(),
                    links: local.link_counts()?,
                    carried_bytes: local.carried_bytes(),
                }));
            }
        };
        result.map(json)
    }

    /// Ends the replicas, and removes their data or keeps it.
    pub(super) fn tear_down(
        self,
        cleanly: bool,
        keep_data: bool,
        runtime: &Handle,
    ) -> Result<(), String> {
        let local = Box::new(self.local);
        let ended = runtime.block_on(if cleanly {
            local.stop()
        } else {
            local.kill_all()
        });
        let moved = if keep_data {
            move_entries(&self.data_dir, &self.kept_dir)
        } else {
            Ok(())
        };
        let cleared = moved.and_then(|()| fs::remove_dir_all(&self.data_dir));
        ended.map_err(|error| error.to_string())?;
        cleared.map_err(|error| format!("cannot clear {}: {error}", self.data_dir.display()))
    }
}

/// Moves the entries one by one, because several hosts may share the directory `to`.
fn move_entries(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        fs::rename(entry.path(), to.join(entry.file_name()))?;
    }
    Ok(())
}

fn peer_ip(replica: &Replica) -> Option<IpAddr> {
    let address: SocketAddr = replica.peer.parse().ok()?;
    Some(address.ip())
}

/// Returns the replica that has connected to `proxy` from `source`. If the address is ambiguous,
/// the agents search their processes for the socket.
fn find_dialer(
    hosts: &Hosts,
    placement: &[HostIndex],
    addresses: &[IpAddr],
    source: SocketAddr,
    proxy: SocketAddr,
) -> Option<NodeId> {
    // ⚠ Connections between loopback addresses all come from 127.0.0.1.
    let replicas_at_source: Vec<usize> = if source.ip().is_loopback() {
        Vec::new()
    } else {
        (0..addresses.len())
            .filter(|index| addresses[*index] == source.ip())
            .collect()
    };
    let mut candidates: Vec<HostIndex> = match replicas_at_source[..] {
        [only] => return Some(only as NodeId + 1),
        [] => placement.to_vec(),
        ref several => several.iter().map(|index| placement[*index]).collect(),
    };
    candidates.sort_unstable();
    candidates.dedup();
    let responses =
        hosts.ask_each::<Option<NodeId>>(&candidates, |_| Request::FindDialer { source, proxy });
    responses
        .into_iter()
        .find_map(|response| response.ok().flatten())
}
