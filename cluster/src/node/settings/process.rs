//! The options of a replica's process.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use super::advertise::Advertise;
use super::{MIN_SEGMENT_BYTES, Mailbox, Retention};
use crate::env::FsDisk;
use crate::log::{Durability, Identity, IdentityError};
use crate::node::error::OptionsError;
use crate::raft::NodeId;

/// The options of [`run`](crate::node::run).
#[derive(Clone, Debug)]
pub struct NodeOptions {
    /// The id of this replica.
    pub id: NodeId,
    /// The address for clients (HTTP).
    pub listen: SocketAddr,
    /// The address for peers.
    pub peer_listen: SocketAddr,
    /// The initial members, including this replica, with their addresses for peers. Later the log defines the members,
    /// and an address from here is tried only if the logged one fails.
    pub peers: BTreeMap<NodeId, String>,
    /// The data directory.
    pub data_dir: PathBuf,
    /// Whether an empty data directory may become a new replica.
    pub bootstrap: bool,
    /// The HTTP address that other replicas and clients are told. The default is `listen`. If that means
    /// every address of the machine, the default has the host of the replica's address for peers.
    pub advertise_url: Option<String>,
    /// The id of the cluster. The default is that of the data directory, or [`default_cluster_id`] of `peers` for a new one.
    pub cluster_id: Option<String>,
    /// The kind of mailbox.
    pub mailbox: Mailbox,
    /// Whether writes are synced.
    pub durability: Durability,
    /// Whether the replica may listen beyond loopback without TLS.
    pub insecure: bool,
    /// The size of a log segment, in bytes, usually [`DEFAULT_SEGMENT_BYTES`](super::DEFAULT_SEGMENT_BYTES).
    pub segment_bytes: u64,
}

/// The options of [`run_with`](crate::node::run_with) besides [`NodeOptions`]. [`RunBuilder`](crate::node::RunBuilder) has all.
#[derive(Clone, Copy, Debug, Default)]
pub struct MoreOptions {
    /// How many messages the cluster keeps while this replica leads.
    pub retention: Retention,
    /// Whether this replica joins a cluster that exists. `NodeOptions::peers` are then the present members, and this
    /// replica need not be one of them.
    pub joins: bool,
    /// Whether this replica starts the cluster's first election at once. Only the program that has just created all data
    /// directories may ask for it: a replica cannot tell a new cluster from a lost directory.
    pub leads_first: bool,
}

impl NodeOptions {
    /// Checks the options. This happens before the replica opens a file or a socket.
    pub(crate) fn check(&self, joins: bool, has_tls: bool) -> Result<(), OptionsError> {
        if self.id == 0 {
            return Err(OptionsError::NoId);
        }
        let own_address = self.peers.get(&self.id);
        if self.bootstrap && !joins && own_address.is_none() {
            return Err(OptionsError::NotInPeers(self.id));
        }
        let scheme = if has_tls { "https://" } else { "http://" };
        match (&self.advertise_url, own_address) {
            (Some(url), _) if !url.starts_with(scheme) => {
                return Err(OptionsError::AdvertiseUrl(url.clone()));
            }
            (None, Some(address)) => {
                // The members in the log decide later, but most mistakes are visible here.
                Advertise::Listening(self.listen).url(scheme, Some(address))?;
            }
            _ => {}
        }
        if self.segment_bytes < MIN_SEGMENT_BYTES {
            return Err(OptionsError::SegmentBytes(self.segment_bytes));
        }
        let addresses = [
            ("--listen", self.listen),
            ("--peer-listen", self.peer_listen),
        ];
        for (option, address) in addresses {
            if !self.insecure && !has_tls && !address.ip().is_loopback() {
                return Err(OptionsError::Insecure { option, address });
            }
        }
        Ok(())
    }
}

/// Returns the id of the cluster whose replica is in a data directory, if there is one.
///
/// # Errors
/// The files cannot be read.
pub fn cluster_in(directory: &Path) -> Result<Option<String>, IdentityError> {
    let identity = Identity::of_replica(&FsDisk, directory)?;
    Ok(identity.map(|identity| identity.cluster_id))
}

/// The default id of a cluster: a hash of its first members.
pub fn default_cluster_id(peers: &BTreeMap<NodeId, String>) -> String {
    let mut text = String::new();
    for (id, address) in peers {
        text.push_str(&format!("{id}={address},"));
    }
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes()))
}
