//! Where a peer may be: at its address in the log, at the one in the options, or at one that it has named itself.
//!
//! The log alone is not enough. A peer may have moved while no majority could change the log, or while this replica was down.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use super::local::Local;
use crate::http::MAX_MEMBERS;
use crate::node::error::NodeError;
use crate::node::settings::Settings;
use crate::raft::{NodeId, Restored};

const NO_PANIC: &str = "no holder of this lock panics";

/// Checks that the options name a member at an address that the log has or had for it. Otherwise the data directory may be
/// that of another cluster.
pub(crate) fn check_related(settings: &Settings, restored: &Restored) -> Result<(), NodeError> {
    let is_related = restored.members.iter().any(|(_, members)| {
        let (logged, mut given) = (members.all(), settings.members.members());
        given.any(|(id, address)| logged.get(&id) == Some(&address))
    });
    if is_related {
        return Ok(());
    }
    let members = restored.in_force();
    let members = members.all().into_iter();
    let members: Vec<String> = members.map(|(id, at)| format!("{id}={at}")).collect();
    Err(NodeError::OtherPeers {
        directory: settings.data_dir.clone(),
        cluster_id: settings.cluster_id.clone(),
        members: members.join(","),
    })
}

/// Returns the addresses in the options, and warns of each that differs from the one in the log.
pub(crate) fn given(
    settings: &Settings,
    logged: &BTreeMap<NodeId, &str>,
) -> BTreeMap<NodeId, String> {
    for (id, given) in settings.members.members() {
        if let Some(logged) = logged.get(&id).filter(|logged| **logged != given) {
            tracing::warn!(
                "--peers has replica {id} at {given}, and the log has it at {logged}: both are tried. If it has moved to \
                 {given}, run `telegraft admin move {id} --peer {given}`. Otherwise correct --peers"
            );
        }
    }
    let given = settings.members.members();
    given.map(|(id, at)| (id, at.to_owned())).collect()
}

/// The addresses that this replica names as its own.
pub(super) fn own(local: &Local) -> Vec<String> {
    let (id, members) = (local.context.id, local.context.shared.members());
    let logged = members.all().get(&id).map(ToString::to_string);
    let given = local.given_addresses.get(&id).cloned();
    distinct(logged.into_iter().chain(given))
}

/// Records the addresses that a peer has named as its own.
pub(super) fn note(local: &Local, peer: NodeId, addresses: Vec<String>) {
    let mut named = local.named_addresses.lock().expect(NO_PANIC);
    named.insert(peer, addresses);
    if named.len() > MAX_MEMBERS {
        // The lowest id is usually the oldest.
        named.pop_first();
    }
}

/// The addresses to try for a peer, beginning with the `logged` one.
pub(super) fn to_try(local: &Local, peer: NodeId, logged: &str) -> Vec<String> {
    let named = local.named_addresses.lock().expect(NO_PANIC);
    let given = local.given_addresses.get(&peer).into_iter();
    let others = given.chain(named.get(&peer).into_iter().flatten());
    distinct(iter::once(logged.to_owned()).chain(others.cloned()))
}

fn distinct(addresses: impl Iterator<Item = String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    addresses.filter(|it| seen.insert(it.clone())).collect()
}
