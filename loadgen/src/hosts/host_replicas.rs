//! The part of a cluster that one agent runs: its replicas and their proxies.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use serde_json::Value;
use telegraft_cluster::local::{
    Extras, FindDialer, LocalCluster, LocalError, LocalOptions, Replica, with_ip,
};
use telegraft_cluster::raft::NodeId;
use tokio::runtime::Handle;

use super::programs::start::inspect;
use super::protocol::{PartState, Request, Step, json};
use super::{HostIndex, Hosts};
use crate::launch::Launcher;
use crate::launch::local::Local;

pub(super) struct HostReplicas {
    pub(super) local: Local,
    data_dir: PathBuf,
    /// Where the data goes if it is kept.
    kept: PathBuf,
    /// The address at which this host's replicas listen.
    own_address: Option<IpAddr>,
    /// The address of each replica, once the cluster starts.
    addresses: Arc<OnceLock<Vec<IpAddr>>>,
}

impl HostReplicas {
    /// Reserves the addresses of the replicas that `placement` puts on the host `own`.
    pub(super) fn reserve(
        (options, extras): (LocalOptions, Extras),
        (hosts, own): (Arc<Hosts>, HostIndex),
        placement: Vec<HostIndex>,
        kept: PathBuf,
    ) -> Result<HostReplicas, LocalError> {
        let ids = (1..).zip(&placement).filter(|(_, host)| **host == own);
        let ids: Vec<NodeId> = ids.map(|(id, _)| id).collect();
        let (data_dir, addresses) = (options.data_dir.clone(), Arc::new(OnceLock::new()));
        let known: Arc<OnceLock<Vec<IpAddr>>> = Arc::clone(&addresses);
        let public_address = extras.public_address;
        let find: FindDialer = Arc::new(move |source, proxy| {
            let proxy = with_ip(proxy, public_address);
            let addresses = known.get().map_or(&[][..], Vec::as_slice);
            find_dialer(&hosts, &placement, addresses, source, proxy)
        });
        Ok(HostReplicas {
            own_address: extras.address,
            local: Local::new(LocalCluster::reserve_part(options, extras, &ids, find)?),
            data_dir,
            kept,
            addresses,
        })
    }

    pub(super) fn control(&mut self, step: Step, runtime: &Handle) -> Result<Value, LocalError> {
        let local = &mut self.local;
        let done = match step {
            Step::Start(all) => {
                let ip =
                    |replica: &Replica| replica.peer.parse().ok().map(|peer: SocketAddr| peer.ip());
                self.addresses
                    .get_or_init(|| all.iter().filter_map(ip).collect());
                local.cluster.start_part(all)
            }
            Step::Add(all) => {
                local.cluster.learn_of(all);
                return local.add().map(json);
            }
            Step::Kill(ids) => runtime.block_on(local.kill(&ids)),
            Step::Terminate(id) => runtime.block_on(local.terminate(id)),
            Step::Restart(id) => runtime.block_on(local.restart(id)),
            Step::Pause(id) => runtime.block_on(local.pause(id)),
            Step::Resume(id) => runtime.block_on(local.resume(id)),
            Step::SetLinks(links) => local.set_links(&links),
            Step::Inspect => {
                return Ok(json(
                    runtime.block_on(inspect(&local.cluster, self.own_address)),
                ));
            }
            Step::ReportState => {
                // The data of a replica that has ended will be moved, so the message must name the new path of its log.
                let [now, later] =
                    [&self.data_dir, &self.kept].map(|path| path.display().to_string());
                let ended = local.ended().into_iter();
                return Ok(json(PartState {
                    ended: ended
                        .map(|(id, text)| (id, text.replace(&now, &later)))
                        .collect(),
                    cpu_s: local.cpu_s(),
                    links: local.link_counts()?,
                    carried_bytes: local.carried_bytes(),
                }));
            }
        };
        done.map(json)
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
        let keep = || {
            // Hosts may share the directory, so each moves its own replicas.
            fs::create_dir_all(&self.kept)?;
            for entry in fs::read_dir(&self.data_dir)? {
                let entry = entry?;
                fs::rename(entry.path(), self.kept.join(entry.file_name()))?;
            }
            Ok(())
        };
        let cleared = if keep_data { keep() } else { Ok(()) }
            .and_then(|()| fs::remove_dir_all(&self.data_dir));
        ended.map_err(|error| error.to_string())?;
        cleared.map_err(|error| format!("cannot clear {}: {error}", self.data_dir.display()))
    }
}

/// Returns the replica that has connected to `proxy` from `source`. If the address is ambiguous, the agents search their
/// processes for the socket.
fn find_dialer(
    hosts: &Hosts,
    placement: &[HostIndex],
    addresses: &[IpAddr],
    source: SocketAddr,
    proxy: SocketAddr,
) -> Option<NodeId> {
    // ⚠ Connections between loopback addresses all come from 127.0.0.1.
    let is_at_source = |nth: &usize| addresses[*nth] == source.ip() && !source.ip().is_loopback();
    let mut asked: Vec<HostIndex> = match (0..addresses.len())
        .filter(is_at_source)
        .collect::<Vec<_>>()[..]
    {
        [only] => return Some(only as NodeId + 1),
        [] => placement.to_vec(),
        ref several => several.iter().map(|nth| placement[*nth]).collect(),
    };
    asked.sort_unstable();
    asked.dedup();
    let answers =
        hosts.ask_each::<Option<NodeId>>(&asked, |_| Request::FindDialer { source, proxy });
    answers.into_iter().find_map(|answer| answer.ok().flatten())
}
