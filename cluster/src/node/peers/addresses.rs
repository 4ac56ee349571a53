//! Where a peer may be: at its address in the log, at the one in the options, or at one that it has named itself.
//!
//! The log alone is not enough. A peer may have moved while no majority could change the log, or while this replica was down.

use std::collections::BTreeSet;
use std::iter;

use super::local::Local;
use crate::http::MAX_MEMBERS;
use crate::raft::NodeId;

const NO_PANIC: &str = "no holder of this lock panics";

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
