//! The links to the other members. Links are opened and closed as the members change.
//!
//! | file | subject |
//! |---|---|
//! | `links` | the actors of the connections to and from each peer; `local` is what they share |
//! | `outbox` | the mailbox of a link |
//! | `loss` | emulated loss of messages |
//! | `wire` | what replicas send each other, and how it is encoded |
//! | `handshake`, `addresses` | how two replicas check each other, and where they look for each other |
//! | `given_peers` | mistakes in `--peers` that the log reveals |
//! | `directories` | how replicas notice a peer that has lost its data directory |
//! | `member_status` | what a replica does when a peer says that its directory is lost or old, or that it was removed |
//! | `transfers` | the actor that sends and receives checkpoints |

mod addresses;
mod directories;
pub(super) mod given_peers;
mod handshake;
pub(super) mod links;
pub(super) mod local;
pub(super) mod loss;
mod member_status;
pub(super) mod outbox;
pub(super) mod transfers;
#[doc(hidden)]
pub mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::watch;
use tokio::task::AbortHandle;

use super::shared::state::Roster;
use crate::http::MAX_MEMBERS;
use crate::raft::NodeId;
use local::Local;
use outbox::{LinkState, Outbox, Outboxes};
use wire::Frame;

#[derive(Debug)]
struct Peer {
    address: String,
    link: AbortHandle,
}

/// The links to the other members. The consensus actor owns them.
#[derive(Debug)]
pub(crate) struct Peers {
    local: Arc<Local>,
    links: BTreeMap<NodeId, Peer>,
    /// The addresses of former members, and of replicas that have introduced themselves. Entries that this replica
    /// lacks may have made them members.
    met: BTreeMap<NodeId, String>,
    outboxes: watch::Sender<Outboxes>,
}

impl Peers {
    /// Connects to all other members.
    pub(crate) fn new(local: Arc<Local>, roster: Roster) -> Self {
        let mut peers = Peers {
            local,
            links: BTreeMap::new(),
            met: BTreeMap::new(),
            outboxes: watch::Sender::default(),
        };
        peers.follow(roster, None);
        peers
    }

    /// The outboxes, for other actors.
    pub(crate) fn outboxes(&self) -> watch::Receiver<Outboxes> {
        self.outboxes.subscribe()
    }

    /// Sends a frame. Returns false if it was dropped.
    pub(crate) fn send(&self, to: NodeId, frame: Frame) -> bool {
        let outboxes = self.outboxes.borrow();
        outboxes.get(&to).is_some_and(|outbox| outbox.send(frame))
    }

    /// The state of the connection to a peer.
    pub(crate) fn link_state(&self, peer: NodeId) -> LinkState {
        let outboxes = self.outboxes.borrow();
        outboxes.get(&peer).map_or_default(Outbox::link_state)
    }

    /// Whether the options give this address for a replica.
    pub(crate) fn is_given(&self, id: NodeId, address: &str) -> bool {
        let given = self.local.given_addresses.get(&id);
        given.is_some_and(|given| given == address)
    }

    /// Connects to new members, and disconnects from former ones once their removal is committed. ⚠ Not earlier: a leader
    /// that removes itself needs the others' answers to commit the removal. The link to `leader` always stays: a replica
    /// that was away for long learns only from the leader that it is a member.
    pub(crate) fn follow(&mut self, roster: Roster, leader: Option<NodeId>) {
        let own = self.local.context.id;
        let all = roster.members.all();
        let mut outboxes = BTreeMap::clone(&self.outboxes.borrow());
        self.links.retain(|id, peer| {
            let stays = match all.get(id) {
                Some(address) => *address == peer.address,
                None => !roster.is_committed || leader == Some(*id),
            };
            if !stays {
                // A link that is up sends what it has, and then ends by itself. So a removed replica learns of its removal.
                let link_state = outboxes.remove(id).map(|outbox| outbox.link_state());
                if !matches!(link_state, Some(LinkState::At(_))) {
                    peer.link.abort();
                }
                remember(&mut self.met, *id, peer.address.clone());
            }
            stays
        });
        for (id, address) in all.into_iter().filter(|(id, _)| *id != own) {
            self.connect(&mut outboxes, id, address);
        }
        if let Some(leader) = leader.filter(|id| *id != own)
            && let Some(address) = self.met.get(&leader).cloned()
        {
            self.connect(&mut outboxes, leader, &address);
        }
        self.outboxes.send_replace(Arc::new(outboxes));
        self.local.context.shared.set_roster(roster);
    }

    /// Connects to a replica that has introduced itself. It may be a member that this one has not heard of.
    pub(crate) fn meet(&mut self, id: NodeId, address: String) {
        remember(&mut self.met, id, address);
        self.connect_to_met(id);
    }

    /// Opens a link to the sender of a message if this replica has no leader. ⚠ A candidate may need this replica's vote
    /// although this replica's log does not list it. A candidate whose connection is still open does not resend its address.
    pub(crate) fn heard_from(&mut self, id: NodeId) {
        if !self.local.context.shared.has_leader.load(Ordering::Relaxed) {
            self.connect_to_met(id);
        }
    }

    fn connect_to_met(&mut self, id: NodeId) {
        if !self.links.contains_key(&id)
            && let Some(address) = self.met.get(&id).cloned()
        {
            let mut outboxes = BTreeMap::clone(&self.outboxes.borrow());
            self.connect(&mut outboxes, id, &address);
            self.outboxes.send_replace(Arc::new(outboxes));
        }
    }

    fn connect(&mut self, outboxes: &mut BTreeMap<NodeId, Outbox>, id: NodeId, address: &str) {
        self.links.entry(id).or_insert_with(|| {
            let address = address.to_owned();
            let (outbox, link) = links::dial(&self.local, id, address.clone());
            outboxes.insert(id, outbox);
            Peer {
                address,
                link: link.abort_handle(),
            }
        });
    }
}

/// Records an address. If there are too many, it forgets that of the lowest id, which is usually the oldest.
fn remember(met: &mut BTreeMap<NodeId, String>, id: NodeId, address: String) {
    if met.len() >= MAX_MEMBERS && !met.contains_key(&id) {
        met.pop_first();
    }
    met.insert(id, address);
}
