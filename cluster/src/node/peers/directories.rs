//! Notices replicas that have lost their data directory.
//!
//! ⚠ Such a replica has forgotten its votes and the entries that it acknowledged, so its peers must refuse it. A peer that
//! never met it cannot notice the loss by itself. Therefore the replicas tell each other all directories that they know.

use std::collections::BTreeMap;
use std::sync::MutexGuard;

use super::local::Local;
use crate::log::{IdentityError, KnownPeers};
use crate::raft::{Members, NodeId};

/// The id of each replica's data directory.
type Directories = BTreeMap<NodeId, String>;

/// The record of a replica that was seen with two directories. No directory has this id, so the replica is refused.
const SEVERAL: &str = "several";

/// How this replica's record of a peer's data directory compares with the directory that the peer names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Record {
    Missing,
    Agrees,
    Differs,
}

fn lock(local: &Local) -> MutexGuard<'_, KnownPeers> {
    let known_peers = local.known_peers.lock();
    known_peers.expect("no holder of this lock panics")
}

/// Applies `change` to the known directories. If it adds any, wakes the links, which send them to their peers.
fn update<T>(local: &Local, change: impl FnOnce(&mut KnownPeers) -> T) -> T {
    let mut known = lock(local);
    let before = known.directories().len();
    let outcome = change(&mut known);
    if known.directories().len() > before {
        local.context.shared.note_ids(known.directories().keys());
        local.more_peers.notify_waiters();
    }
    outcome
}

/// Checks that a peer still has the data directory that it had before.
pub(super) fn check(local: &Local, peer: NodeId, directory_id: &str) -> Result<(), IdentityError> {
    update(local, |known| known.check_or_record(peer, directory_id))?;
    if let Some(observer) = &local.context.env.observer {
        observer.accepted(peer, directory_id);
    }
    Ok(())
}

/// The directory by which this replica knows a peer; none if it knows none, or several.
pub(super) fn of_peer(local: &Local, peer: NodeId) -> Option<String> {
    let known = lock(local).directories().get(&peer).cloned();
    known.filter(|directory_id| directory_id != SEVERAL)
}

/// Compares the directory that a peer names with the one that this replica has recorded for that peer.
pub(super) fn compare(local: &Local, peer: NodeId, directory_id: &str) -> Record {
    match lock(local).directories().get(&peer) {
        None => Record::Missing,
        Some(known) if known == directory_id => Record::Agrees,
        Some(_) => Record::Differs,
    }
}

/// Whether this replica has recorded the directory of one of these voters.
pub(super) fn knows_a_voter(local: &Local, members: &Members) -> bool {
    let known = lock(local);
    known.directories().keys().any(|id| members.is_voter(*id))
}

/// Waits until this replica knows more than `told` directories, and returns all of them.
pub(super) async fn wait_for_more(local: &Local, told: usize) -> Directories {
    loop {
        let more = local.more_peers.notified();
        let known = lock(local).directories().clone();
        if known.len() > told {
            return known;
        }
        more.await;
    }
}

/// Records the directories that a peer knows. Returns false if they cannot be stored, for example on a full disk. The
/// peer must then connect again, and repeat them.
pub(super) fn learn(local: &Local, from: NodeId, theirs: Directories) -> bool {
    let (id, members) = (local.context.id, local.context.shared.members());
    let corrected = update(local, |known| {
        known.believe(&to_record(id, &members, known.directories(), theirs))
    });
    match corrected {
        Ok(false) => {}
        // A record was corrected. The restart closes the connections of the peer whose directory was wrong.
        Ok(true) => local.context.fatal.start_again(format!(
            "replica {from} knows that a peer has lost its data directory"
        )),
        Err(error) => {
            tracing::warn!(peer = from, "a peer's connection was dropped: {error}");
            return false;
        }
    }
    true
}

/// Returns the records that replica `id` adds or changes when a peer sends it the directories `theirs`.
fn to_record(
    id: NodeId,
    members: &Members,
    ours: &Directories,
    theirs: Directories,
) -> Directories {
    let others = theirs.into_iter().filter(|(peer, _)| *peer != id);
    let news = others.filter_map(|(peer, told)| match ours.get(&peer) {
        None => Some((peer, told)),
        Some(own) if *own == told => None,
        // ⚠ Either directory may be the lost one, and an entry that this replica lacks may have promoted the peer.
        Some(_) if !members.is_voter(peer) => Some((peer, SEVERAL.to_owned())),
        // Keep the record: a voter learns the right directory before it gets the entry that lets the peer vote.
        Some(_) if members.is_voter(id) => None,
        // Keep the record. Otherwise it would alternate between `SEVERAL` and a directory, with a restart each time.
        Some(own) if own == SEVERAL || told == SEVERAL => None,
        // Take the sender's record: as a new replica, this one may have met the peer before any other voter.
        Some(_) => Some((peer, told)),
    });
    news.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::Configuration;

    /// What replica `id` records for `peer`. Replicas 1 to 3 vote.
    fn recorded(id: NodeId, peer: NodeId, own: Option<&str>, told: &str) -> Option<String> {
        let members = Members::from(Configuration {
            voters: (1..=3).map(|id| (id, String::new())).collect(),
            ..Configuration::default()
        });
        let ours = own.iter().map(|own| (peer, (*own).to_owned())).collect();
        to_record(id, &members, &ours, [(peer, told.to_owned())].into()).remove(&peer)
    }

    #[test]
    fn a_learner_that_was_seen_with_two_directories_is_refused_with_both() {
        assert_eq!(recorded(1, 4, None, "a").as_deref(), Some("a"));
        assert_eq!(recorded(1, 4, Some("a"), "a"), None);
        assert_eq!(recorded(1, 4, Some("b"), "a").as_deref(), Some(SEVERAL));
        assert_eq!(recorded(1, 4, Some(SEVERAL), "a").as_deref(), Some(SEVERAL));
    }

    #[test]
    fn only_a_new_replica_corrects_its_record_of_a_voter() {
        assert_eq!(recorded(1, 2, Some("a"), "b"), None);
        assert_eq!(recorded(1, 2, Some("a"), SEVERAL), None);
        assert_eq!(recorded(4, 2, Some("b"), "a").as_deref(), Some("a"));
    }
}
