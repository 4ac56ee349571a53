//! What peers tell a replica about itself: that its data directory is lost or an older copy, or that it was removed.
//!
//! ⚠ A peer can be wrong. It may have lost its own directory, or have met an emptied replica first. So a replica believes
//! only a voter of its cluster whose own directory does not contradict the records.

use super::addresses;
use super::directories::{self, Record};
use super::local::Local;
use super::wire::{NEWEST_KIND, Seat, Standing};
use crate::log::{Identity, Lost, Notice, Refill, descends_from};
use crate::node::mailboxes::consensus::Input;
use crate::node::shared::state::Roster;
use crate::raft::{Members, NodeId};

/// What a replica learns about itself in a handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Finding {
    /// The cluster knows this replica by another directory.
    OtherDirectory,
    /// This replica takes itself for the only voter, but the cluster has committed later members. No entry can be committed
    /// without a sole voter, so its directory is an older copy. It has led alone since its start, and cannot be refilled.
    OutgrownCopy,
    /// The cluster has removed this replica.
    Removed,
}

/// What this replica says about itself and about `peer`.
pub(super) fn towards(local: &Local, peer: NodeId) -> Standing {
    let roster = local.context.shared.roster();
    Standing {
        newest_kind: NEWEST_KIND,
        cluster_id: local.identity.cluster_id.clone(),
        sender: local.context.id,
        sender_directory: local.identity.directory_id.clone(),
        sender_seat: seat(&roster.members, local.context.id),
        settled_at: if roster.is_committed { roster.at } else { 0 },
        receiver_seat: seat(&roster.members, peer),
        receiver_directory: directories::of_peer(local, peer),
        sender_addresses: addresses::own(local),
    }
}

fn seat(members: &Members, id: NodeId) -> Seat {
    if members.is_voter(id) {
        Seat::Voter
    } else if members.contains(id) {
        Seat::Learner
    } else {
        Seat::NoMember
    }
}

/// Acts on what a peer says. Returns false if this replica ends because of it.
pub(super) fn heed(local: &Local, theirs: &Standing) -> bool {
    let context = &local.context;
    let record = directories::compare(local, theirs.sender, &theirs.sender_directory);
    let (id, peer) = (context.id, theirs.sender);
    let cause = match find(&local.identity, &context.shared.roster(), record, theirs) {
        None => return true,
        Some(Finding::Removed) => {
            // If the lane is full, the next handshake repeats this.
            let at = theirs.settled_at;
            let _ = context.lanes.peers.try_send(Input::Removed { at });
            return true;
        }
        Some(Finding::OtherDirectory) => format!("replica {peer} knows it by another one"),
        Some(Finding::OutgrownCopy) => format!(
            "this one is an older copy from the time when it was the only voter, and replica {peer} knows later members"
        ),
    };
    let command = match theirs.receiver_seat {
        Seat::NoMember => "telegraft admin add".to_owned(),
        Seat::Learner | Seat::Voter => format!("telegraft admin replace {id}"),
    };
    let reason = format!(
        "replica {id} has lost its data directory: {cause}. It does not serve, and has deleted nothing. Start a new replica \
         with a new --id, an empty directory and --join, and run `{command}`. If most replicas are lost, run `telegraft \
         recover` on one that still has its directory"
    );
    let lost = Lost { reason };
    // ⚠ Otherwise the replica would serve again after each restart, until a peer reaches it.
    if let Err(error) = lost.store(context.env.disk.as_ref(), &local.data_dir) {
        tracing::error!("{error}");
    }
    context.fatal.raise(lost.reason);
    false
}

/// Decides what a peer's words mean for this replica. `record` is what this replica has recorded about the peer.
fn find(own: &Identity, roster: &Roster, record: Record, theirs: &Standing) -> Option<Finding> {
    // An emptied replica of a recovered cluster starts with the cluster's first id.
    let is_ours = descends_from(&theirs.cluster_id, &own.cluster_id);
    if !is_ours || theirs.sender_seat != Seat::Voter || record == Record::Differs {
        return None;
    }
    if *theirs.receiver_directory.as_ref()? != own.directory_id {
        // A peer's record of a voter is reliable. Other records may be of another replica that has used the same id, so
        // only a replica that has never heard of this peer believes them.
        let is_sure = theirs.receiver_seat == Seat::Voter || record == Record::Missing;
        return is_sure.then_some(Finding::OtherDirectory);
    }
    if theirs.cluster_id != own.cluster_id || theirs.settled_at == 0 {
        return None;
    }
    if roster.members.has_only_voter(own.node_id) {
        return (theirs.settled_at > roster.at).then_some(Finding::OutgrownCopy);
    }
    let is_removed = theirs.receiver_seat == Seat::NoMember && theirs.settled_at >= roster.at;
    is_removed.then_some(Finding::Removed)
}

/// Records durably that this replica must not vote before its log reaches an entry. The leader repeats its frame meanwhile,
/// so a failed write is tried again.
pub(super) fn note_refill(local: &Local, leader: NodeId, to: Refill) {
    let mut noted = local.refill.lock().expect("no holder of this lock panics");
    if *noted >= Some(to) {
        return;
    }
    tracing::warn!(
        "replica {leader} says that this replica lacks entries which it has acknowledged: its data directory is an older \
         copy. It does not vote until it has entry {}",
        to.index
    );
    match to.store(local.context.env.disk.as_ref(), &local.data_dir) {
        Ok(()) => *noted = Some(to),
        Err(error) => tracing::warn!("{error}"),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::raft::Configuration;

    /// What replica 1 finds. Its directory is "own", and `voters` came with entry 10.
    fn found(
        voters: &[NodeId],
        record: Record,
        change: impl FnOnce(&mut Standing),
    ) -> Option<Finding> {
        let own = Identity {
            cluster_id: "c.recovered-1".to_owned(),
            node_id: 1,
            directory_id: "own".to_owned(),
        };
        let roster = Roster {
            members: Arc::new(Members::from(Configuration {
                voters: voters.iter().map(|id| (*id, String::new())).collect(),
                ..Configuration::default()
            })),
            at: 10,
            is_committed: true,
        };
        let mut theirs = Standing {
            newest_kind: NEWEST_KIND,
            cluster_id: own.cluster_id.clone(),
            sender: 2,
            sender_directory: "two".to_owned(),
            sender_seat: Seat::Voter,
            settled_at: 10,
            receiver_seat: Seat::Voter,
            receiver_directory: Some("own".to_owned()),
            sender_addresses: Vec::new(),
        };
        change(&mut theirs);
        find(&own, &roster, record, &theirs)
    }

    /// The same, if the peer knows replica 1 by another directory.
    fn accused(record: Record, change: impl FnOnce(&mut Standing)) -> Option<Finding> {
        found(&[1, 2, 3], record, |theirs| {
            theirs.receiver_directory = Some("other".to_owned());
            change(theirs);
        })
    }

    #[test]
    fn a_voter_stops_a_replica_that_it_knows_by_another_directory() {
        let lost = Some(Finding::OtherDirectory);
        assert_eq!(accused(Record::Missing, |_| {}), lost);
        assert_eq!(accused(Record::Agrees, |_| {}), lost);
        let removed = |theirs: &mut Standing| theirs.receiver_seat = Seat::NoMember;
        assert_eq!(accused(Record::Missing, removed), lost);
        let recovered = |theirs: &mut Standing| theirs.cluster_id.push_str(".recovered-2");
        assert_eq!(accused(Record::Missing, recovered), lost);
    }

    #[test]
    fn a_wrong_record_stops_no_sound_replica() {
        assert_eq!(found(&[1, 2, 3], Record::Agrees, |_| {}), None);
        // The peer was emptied itself.
        assert_eq!(accused(Record::Differs, |_| {}), None);
        let learner = |theirs: &mut Standing| theirs.sender_seat = Seat::Learner;
        assert_eq!(accused(Record::Agrees, learner), None);
        let old_side = |theirs: &mut Standing| theirs.cluster_id = "c".to_owned();
        assert_eq!(accused(Record::Agrees, old_side), None);
        // The peer lacks the entry that lets this replica vote.
        let lagging = |theirs: &mut Standing| theirs.receiver_seat = Seat::Learner;
        assert_eq!(accused(Record::Agrees, lagging), None);
    }

    #[test]
    fn only_later_committed_members_count() {
        let without_it = |settled_at| {
            move |theirs: &mut Standing| {
                (theirs.receiver_seat, theirs.settled_at) = (Seat::NoMember, settled_at);
            }
        };
        let of_three = |settled_at| found(&[1, 2, 3], Record::Agrees, without_it(settled_at));
        assert_eq!(of_three(10), Some(Finding::Removed));
        assert_eq!((of_three(9), of_three(0)), (None, None));
        let alone = |at| found(&[1], Record::Missing, |theirs| theirs.settled_at = at);
        assert_eq!(alone(11), Some(Finding::OutgrownCopy));
        assert_eq!((alone(10), alone(0)), (None, None));
    }
}
