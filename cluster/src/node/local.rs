//! The state that all links of a node share.

use std::sync::Mutex;

use tokio::sync::{Notify, mpsc};

use super::applier::Ask;
use super::context::Context;
use super::transfers::Transfer;
use crate::log::{Identity, KnownPeers};
use crate::raft::NodeId;

/// What the links need of this node.
#[derive(Debug)]
pub(crate) struct Local {
    pub(crate) context: Context,
    pub(crate) identity: Identity,
    /// The HTTP address that this replica tells its peers.
    pub(crate) url: String,
    pub(crate) known_peers: Mutex<KnownPeers>,
    /// Tells the links that `known_peers` has grown. A `watch` channel would wake them in random order, so a simulation
    /// could not be repeated.
    pub(crate) more_peers: Notify,
    /// The way to the applier.
    pub(crate) asks: mpsc::Sender<Ask>,
    /// The way to the actor that sends and receives checkpoints.
    pub(crate) transfers: mpsc::Sender<(NodeId, Transfer)>,
}
