//! The options of a replica's process.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

use tokio::runtime::Handle;

use super::advertise::Advertise;
use super::{MIN_SEGMENT_BYTES, Settings};
use crate::env::FsDisk;
use crate::http::Access;
use crate::log::{Identity, IdentityError};
use crate::node::error::OptionsError;
use crate::raft::NodeId;

/// What [`run`](crate::node::run) needs besides the replica's [`Settings`].
#[derive(Clone, Debug)]
pub struct RunOptions {
    /// The address for clients (HTTP).
    pub listen: SocketAddr,
    /// The address for peers.
    pub peer_listen: SocketAddr,
    /// Who may use the replica. Its certificates also secure the links to the peers.
    pub access: Access,
    /// Whether the replica may listen beyond loopback without TLS.
    pub insecure: bool,
    /// Whether this replica joins a cluster that exists. [`Settings::members`] are then the present members, and this
    /// replica need not be one of them.
    pub joins: bool,
    /// Whether [`Settings::cluster_id`] is only a default, which the id in an existing data directory replaces.
    pub cluster_id_is_default: bool,
    /// The runtime that serves clients. If it has threads of its own ([`http_threads`](crate::node::http_threads)), the
    /// replica's runtime only orders and applies commands. With `None`, one runtime does both.
    pub http_runtime: Option<Handle>,
}

impl RunOptions {
    /// Checks the options and the settings. This happens before the replica opens a file or a socket.
    pub(crate) fn check(&self, settings: &Settings) -> Result<(), OptionsError> {
        if settings.id == 0 {
            return Err(OptionsError::NoId);
        }
        let own_address = settings.members.voters.get(&settings.id);
        if settings.bootstrap && !self.joins && own_address.is_none() {
            return Err(OptionsError::NotInPeers(settings.id));
        }
        let has_tls = self.access.certs.is_some();
        let scheme = if has_tls { "https://" } else { "http://" };
        match (&settings.url, own_address) {
            (Advertise::Url(url), _) if !url.starts_with(scheme) => {
                return Err(OptionsError::AdvertiseUrl(url.clone()));
            }
            (Advertise::Listening(_), Some(address)) => {
                // The members in the log decide later, but most mistakes are visible here.
                settings.url.url(scheme, Some(address))?;
            }
            _ => {}
        }
        if settings.segment_bytes < MIN_SEGMENT_BYTES {
            return Err(OptionsError::SegmentBytes(settings.segment_bytes));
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
