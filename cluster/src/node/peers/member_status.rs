//! What peers tell a replica about itself: that its data directory is lost or an older copy, or that it was removed.
//!
//! ⚠ A peer can be wrong. It may have lost its own directory, have met an emptied replica first, or belong to another
//! cluster with the same id. So a replica believes only a voter whose directory does not contradict the replica's
//! records. The peer's own claim to be a voter is not enough: [`is_witness`] has the exact conditions.

use super::addresses;
use super::directories::{self, Record};
use super::local::Local;
use super::wire::{MemberRole, MemberStatus, NEWEST_KIND};
use crate::log::{Identity, Lost, Notice, StaleCopy, descends_from};
use crate::node::mailboxes::consensus::Input;
use crate::node::shared::state::Roster;
use crate::raft::{LogIndex, Members, NodeId};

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

/// Which side has opened the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dialler {
    ThisReplica,
    Peer,
}

/// What this replica knows about a peer from its own records, independent of the peer's claims.
#[derive(Clone, Copy, Debug)]
struct Contact {
    dialler: Dialler,
    /// How this replica's record of the peer compares with the directory that the peer names.
    record: Record,
    /// Whether this replica has a record of any other voter of its log.
    knows_a_voter: bool,
}

/// What this replica says about itself and about `peer`.
pub(super) fn status_for(local: &Local, peer: NodeId) -> MemberStatus {
    let roster = local.context.shared.roster();
    MemberStatus {
        newest_kind: NEWEST_KIND,
        cluster_id: local.identity.cluster_id.clone(),
        sender: local.context.id,
        sender_directory: local.identity.directory_id.clone(),
        sender_role: role(&roster.members, local.context.id),
        settled_at: settled_at(&roster, peer),
        receiver_role: role(&roster.members, peer),
        receiver_directory: directories::of_peer(local, peer),
        sender_addresses: addresses::own(local),
    }
}

/// The index of a committed configuration to report to `peer`; 0 if none is known. A restarted replica knows of no commit
/// until it has a leader, which an outgrown copy may prevent. So it falls back on the previous configuration.
fn settled_at(roster: &Roster, peer: NodeId) -> LogIndex {
    if roster.is_committed {
        return roster.at;
    }
    // ⚠ A peer that the newest members leave out would take the index as proof of its removal.
    let earlier = roster.voted_before_at;
    earlier
        .filter(|_| roster.members.contains(peer))
        .unwrap_or(0)
}

fn role(members: &Members, id: NodeId) -> MemberRole {
    if members.is_voter(id) {
        MemberRole::Voter
    } else if members.contains(id) {
        MemberRole::Learner
    } else {
        MemberRole::NoMember
    }
}

/// Acts on the status in a peer's handshake. Returns false if this replica must stop because of it.
pub(super) fn handle_peer_status(local: &Local, theirs: &MemberStatus, dialler: Dialler) -> bool {
    let context = &local.context;
    let (id, peer, roster) = (context.id, theirs.sender, context.shared.roster());
    let contact = Contact {
        dialler,
        record: directories::compare(local, peer, &theirs.sender_directory),
        knows_a_voter: directories::knows_a_voter(local, &roster.members),
    };
    let cause = match find(&local.identity, &roster, contact, theirs) {
        None => return true,
        Some(Finding::Removed) => {
            // If the lane is full, the next handshake reports the removal again.
            let at = theirs.settled_at;
            let _ = context.lanes.peers.try_send(Input::Removed { at });
            return true;
        }
        Some(Finding::OtherDirectory) => format!("replica {peer} knows it by another one"),
        Some(Finding::OutgrownCopy) => format!(
            "this one is an older copy from the time when it was the only voter, and replica {peer} knows later members"
        ),
    };
    let command = match theirs.receiver_role {
        MemberRole::NoMember => "telegraft admin add".to_owned(),
        MemberRole::Learner | MemberRole::Voter => format!("telegraft admin replace {id}"),
    };
    let mut reason = format!(
        "replica {id} has lost its data directory: {cause}. It does not serve, and has deleted nothing. Start a new replica \
         with a new --id, an empty directory and --join, and run `{command} --target URL`. If most replicas are lost, run \
         `telegraft recover` on one that still has its directory"
    );
    if !roster.members.is_voter(peer)
        && theirs.receiver_directory.as_ref() != Some(&local.identity.directory_id)
    {
        reason.push_str(". If the peer belongs to another cluster, correct the address there, and delete lost.json here");
    }
    let lost = Lost { reason };
    // ⚠ Store the notice. Otherwise the replica would serve again after each restart, until a peer reaches it.
    if let Err(error) = lost.store(context.env.disk.as_ref(), &local.data_dir) {
        tracing::error!("{error}");
    }
    context.fatal.raise(lost.reason);
    false
}

/// Decides whether a peer's status shows that this replica's directory is lost or outdated, or that it was removed.
fn find(
    own: &Identity,
    roster: &Roster,
    contact: Contact,
    theirs: &MemberStatus,
) -> Option<Finding> {
    let record = contact.record;
    // An emptied replica of a recovered cluster starts with the cluster's first id.
    let is_ours = descends_from(&theirs.cluster_id, &own.cluster_id);
    if !is_ours || theirs.sender_role != MemberRole::Voter || record == Record::Differs {
        return None;
    }
    if *theirs.receiver_directory.as_ref()? != own.directory_id {
        // A peer's record of a voter is reliable. Other records may be of another replica that has used the same id, so
        // only a replica that has never heard of this peer believes them.
        let is_sure = theirs.receiver_role == MemberRole::Voter || record == Record::Missing;
        let is_believed = is_sure && is_witness(roster, contact, theirs);
        return is_believed.then_some(Finding::OtherDirectory);
    }
    // The peer knows this replica by its current directory, so the two have met before.
    if theirs.cluster_id != own.cluster_id || theirs.settled_at == 0 {
        return None;
    }
    if roster.members.has_only_voter(own.node_id) {
        return (theirs.settled_at > roster.at).then_some(Finding::OutgrownCopy);
    }
    let is_removed = theirs.receiver_role == MemberRole::NoMember && theirs.settled_at >= roster.at;
    is_removed.then_some(Finding::Removed)
}

/// Whether a peer that knows this replica by another directory may stop it. ⚠ This replica's log must list the peer as a voter.
///
/// There is one exception. An emptied replica's log may list none of the present voters, and only they can stop it from
/// acknowledging writes. So a replica that knows no other voter also believes a peer that dials it and calls it a voter.
fn is_witness(roster: &Roster, contact: Contact, theirs: &MemberStatus) -> bool {
    let is_claimed = contact.dialler == Dialler::Peer && theirs.receiver_role == MemberRole::Voter;
    roster.members.is_voter(theirs.sender) || (is_claimed && !contact.knows_a_voter)
}

/// Records durably that this replica may have forgotten entries up to `to`. The leader repeats its frame meanwhile,
/// so a failed write is tried again.
pub(super) fn mark_stale_copy(local: &Local, leader: NodeId, to: StaleCopy) {
    let mut noted = local
        .stale_copy
        .lock()
        .expect("no holder of this lock panics");
    if *noted >= Some(to) {
        return;
    }
    tracing::warn!(
        "replica {leader} says that this replica lacks entries which it has acknowledged: its data directory is an older \
         copy. Until it has entry {}, it votes only for candidates that have it",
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

    /// The members `voters`, which came with the committed entry 10.
    fn roster(voters: &[NodeId]) -> Roster {
        Roster {
            members: Arc::new(Members::from(Configuration {
                voters: voters.iter().map(|id| (*id, String::new())).collect(),
                ..Configuration::default()
            })),
            at: 10,
            is_committed: true,
            voted_before_at: Some(9),
        }
    }

    /// What replica 1 finds when it dials replica 2. Its directory is "own".
    fn found(
        voters: &[NodeId],
        record: Record,
        change: impl FnOnce(&mut MemberStatus),
    ) -> Option<Finding> {
        let contact = Contact {
            dialler: Dialler::ThisReplica,
            record,
            knows_a_voter: record != Record::Missing,
        };
        found_in(contact, voters, change)
    }

    fn found_in(
        contact: Contact,
        voters: &[NodeId],
        change: impl FnOnce(&mut MemberStatus),
    ) -> Option<Finding> {
        let own = Identity {
            cluster_id: "c.recovered-1".to_owned(),
            node_id: 1,
            directory_id: "own".to_owned(),
        };
        let mut theirs = MemberStatus {
            newest_kind: NEWEST_KIND,
            cluster_id: own.cluster_id.clone(),
            sender: 2,
            sender_directory: "two".to_owned(),
            sender_role: MemberRole::Voter,
            settled_at: 10,
            receiver_role: MemberRole::Voter,
            receiver_directory: Some("own".to_owned()),
            sender_addresses: Vec::new(),
        };
        change(&mut theirs);
        find(&own, &roster(voters), contact, &theirs)
    }

    /// The same, if the peer knows replica 1 by another directory.
    fn accused(record: Record, change: impl FnOnce(&mut MemberStatus)) -> Option<Finding> {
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
        let removed = |theirs: &mut MemberStatus| theirs.receiver_role = MemberRole::NoMember;
        assert_eq!(accused(Record::Missing, removed), lost);
        let recovered = |theirs: &mut MemberStatus| theirs.cluster_id.push_str(".recovered-2");
        assert_eq!(accused(Record::Missing, recovered), lost);
    }

    #[test]
    fn a_wrong_record_stops_no_sound_replica() {
        assert_eq!(found(&[1, 2, 3], Record::Agrees, |_| {}), None);
        // The peer was emptied itself.
        assert_eq!(accused(Record::Differs, |_| {}), None);
        let learner = |theirs: &mut MemberStatus| theirs.sender_role = MemberRole::Learner;
        assert_eq!(accused(Record::Agrees, learner), None);
        let old_side = |theirs: &mut MemberStatus| theirs.cluster_id = "c".to_owned();
        assert_eq!(accused(Record::Agrees, old_side), None);
        // The peer lacks the entry that lets this replica vote.
        let lagging = |theirs: &mut MemberStatus| theirs.receiver_role = MemberRole::Learner;
        assert_eq!(accused(Record::Agrees, lagging), None);
    }

    #[test]
    fn an_unlisted_peer_stops_only_a_replica_that_knows_no_voter_and_that_it_dials_as_one() {
        let stops = |dialler, knows_a_voter, receiver_role| {
            let contact = Contact {
                dialler,
                record: Record::Missing,
                knows_a_voter,
            };
            let finding = found_in(contact, &[1, 3], |theirs| {
                theirs.receiver_directory = Some("other".to_owned());
                theirs.receiver_role = receiver_role;
            });
            finding.is_some()
        };
        assert!(stops(Dialler::Peer, false, MemberRole::Voter));
        assert!(!stops(Dialler::ThisReplica, false, MemberRole::Voter));
        assert!(!stops(Dialler::Peer, true, MemberRole::Voter));
        assert!(!stops(Dialler::Peer, false, MemberRole::Learner));
    }

    #[test]
    fn an_open_change_settles_the_one_before_and_removes_nobody() {
        let open = Roster {
            is_committed: false,
            ..roster(&[1, 2])
        };
        assert_eq!((settled_at(&open, 2), settled_at(&open, 3)), (9, 0));
        assert_eq!(settled_at(&roster(&[1, 2]), 3), 10);
    }

    #[test]
    fn only_later_committed_members_count() {
        let without_it = |settled_at| {
            move |theirs: &mut MemberStatus| {
                (theirs.receiver_role, theirs.settled_at) = (MemberRole::NoMember, settled_at);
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
