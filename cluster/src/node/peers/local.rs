//! The state that all links of a node share.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Mutex;

use telegraft_types::Timing;
use tokio::sync::{Notify, mpsc};

use super::loss::Loss;
use super::wire::Transfer;
use crate::log::{Identity, KnownPeers, StaleCopy};
use crate::node::mailboxes::applier::ApplierRequest;
use crate::node::shared::context::Context;
use crate::raft::NodeId;

/// The state of this node that all its links share.
#[derive(Debug)]
pub(crate) struct Local {
    pub(crate) context: Context,
    pub(crate) identity: Identity,
    pub(crate) data_dir: PathBuf,
    pub(crate) timing: Timing,
    pub(crate) loss: Loss,
    /// The replicas' addresses from the options. A link tries the address in the log first.
    pub(crate) given_addresses: BTreeMap<NodeId, String>,
    /// The addresses that each peer has named as its own.
    pub(crate) named_addresses: Mutex<BTreeMap<NodeId, Vec<String>>>,
    /// The HTTP address that this replica tells its peers.
    pub(crate) url: String,
    pub(crate) known_peers: Mutex<KnownPeers>,
    /// Tells the links that `known_peers` has grown. A `watch` channel would wake them in random order, so a simulation
    /// could not be repeated.
    pub(crate) more_peers: Notify,
    /// The content of the file that marks the data directory as an older copy; none if there is no such mark.
    pub(crate) stale_copy: Mutex<Option<StaleCopy>>,
    /// Why each peer was last refused. A reason is logged once.
    pub(crate) refusals: Mutex<BTreeMap<NodeId, String>>,
    /// The channel for requests to the applier.
    pub(crate) applier_requests: mpsc::Sender<ApplierRequest>,
    /// The channel to the actor that sends and receives checkpoints.
    pub(crate) transfers: mpsc::Sender<(NodeId, Transfer)>,
}
