//! One machine's part of a cluster that spans several. All machines reserve their addresses first, and then each starts its
//! replicas with the addresses of all.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use telegraft_cluster::raft::NodeId;
use telegraft_proxies::{FaultLinks, FindDialer};

use super::layout::Addresses;
use super::ports::PortPair;
use super::{LocalCluster, LocalError, LocalOptions, Replica, System, options, ports, reservation};

/// Returns `address` with its IP address replaced by `ip`, if that is given. NAT in a cloud keeps the port.
pub fn with_ip(address: SocketAddr, ip: Option<IpAddr>) -> SocketAddr {
    ip.map_or(address, |ip| SocketAddr::new(ip, address.port()))
}

/// The ports of a replica. No cluster on this machine takes them while this exists.
#[derive(Debug)]
pub struct FreeAddresses(PortPair);

impl FreeAddresses {
    /// The address for clients, and the address for peers.
    pub fn addresses(&self) -> [SocketAddr; 2] {
        [self.0.listen.address(), self.0.peer_listen.address()]
    }
}

/// Reserves the ports that this number of `replicas` at `ip` would get now.
///
/// # Errors
/// If there are not enough free ports.
pub fn free_addresses(
    ip: IpAddr,
    base_port: Option<u16>,
    replicas: usize,
) -> Result<Vec<FreeAddresses>, LocalError> {
    let pairs = ports::take_pairs(ip, base_port, replicas)?;
    Ok(pairs.into_iter().map(FreeAddresses).collect())
}

impl LocalCluster {
    /// Reserves the addresses of the replicas with these `ids`, and starts their proxies. `find_dialer` must know the replicas of
    /// all machines.
    ///
    /// # Errors
    /// If the data directory or the ports are not available.
    pub fn reserve_part(
        options: LocalOptions,
        ids: &[NodeId],
        find_dialer: FindDialer,
    ) -> Result<Self, LocalError> {
        let options = options::absolute(options)?;
        let assigned = reservation::assign_at(&options, options.ip(), ids)?;
        LocalCluster::new(options, assigned, Some(find_dialer))
    }

    /// Starts this machine's replicas of a new cluster of `all`. Does not wait until they serve.
    ///
    /// # Errors
    /// If a replica cannot be started.
    pub fn start_part(&mut self, all: Vec<Replica>) -> Result<(), LocalError> {
        for replica in &all {
            let address = |text: &str| text.rsplit('/').next()?.parse().ok();
            let (listen, peer_listen) = address(&replica.url)
                .zip(address(&replica.peer))
                .ok_or_else(|| {
                    LocalError::invalid(format!("replica {} has no addresses", replica.id))
                })?;
            self.known.founders.push(Addresses {
                listen,
                peer_listen,
            });
        }
        self.learn_of(all);
        self.spawn_all(self.options.elects_early && self.options.system == System::Telegraft)
    }

    /// Notes which replicas the whole cluster has now.
    pub fn learn_of(&mut self, mut all: Vec<Replica>) {
        all.retain(|replica| self.index(replica.id).is_err());
        self.elsewhere = all;
    }

    /// Returns a function that finds a dialer among this machine's replicas, if the proxies pass bytes.
    pub fn own_dialers(&self) -> Option<FindDialer> {
        let dialers = Arc::clone(self.fault_links.as_ref().and_then(FaultLinks::dialers)?);
        Some(Arc::new(move |source, proxy| {
            dialers.find_here(source, proxy)
        }))
    }

    /// The replicas of all machines, in the order of their ids.
    pub(super) fn all_replicas(&self) -> Vec<Replica> {
        let mut all = [self.replicas(), self.elsewhere.clone()].concat();
        all.sort_by_key(|replica| replica.id);
        all
    }
}
