//! Decides from the data directories which replicas a restarted cluster starts, for
//! [`Extras::needs_only_majority`](super::Extras).
//!
//! A restore makes the lists in `cluster.json` false, so the newest log of a voter defines the
//! members. The lists decide only about the replicas of which that log says nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use super::LocalError;
use super::layout::{self, KnownReplicas};
use crate::env::FsDisk;
use crate::log::{Identity, KnownPeers, Log, Lost, Notice, descends_from};
use crate::raft::{LogIndex, Members, NodeId, Term};

/// What the data directories say about the replicas in `cluster.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Membership {
    /// The members that `cluster.json` lists as removed, with their peer addresses in the log.
    pub(super) returned: BTreeMap<NodeId, String>,
    /// The replicas that must not start, although `cluster.json` does not list them as removed.
    pub(super) retired: BTreeSet<NodeId>,
}

/// The contents of one replica's data directory. What cannot be read is left out: the replica
/// reports that error when it starts.
#[derive(Debug, Default)]
struct Directory {
    cluster_id: Option<String>,
    directory_id: Option<String>,
    log: Option<LogEnd>,
    /// The directory id of each peer that the replica has met. Only members meet.
    met: BTreeMap<NodeId, String>,
}

#[derive(Debug)]
struct LogEnd {
    /// The last entry, in the order in which Raft compares logs.
    last: (Term, LogIndex),
    members: Members,
}

/// The replicas' directories that exist.
type Directories = BTreeMap<NodeId, Directory>;

impl Directory {
    fn read(path: &Path) -> Directory {
        // ⚠ The log of an emptied replica that has bootstrapped again is not the cluster's log.
        if !matches!(Lost::load(&FsDisk, path), Ok(None)) {
            return Directory::default();
        }
        let identity = Identity::of_replica(&FsDisk, path).ok().flatten();
        let log = Log::read_state(&FsDisk, &path.join("log")).ok();
        let peers = KnownPeers::load(Arc::new(FsDisk), path);
        Directory {
            cluster_id: identity
                .as_ref()
                .map(|identity| identity.cluster_id.clone()),
            directory_id: identity.map(|identity| identity.directory_id),
            log: log.map(|restored| {
                let (index, term) = restored.last();
                LogEnd {
                    last: (term, index),
                    members: restored.in_force(),
                }
            }),
            met: peers
                .map(|peers| peers.directories().clone())
                .unwrap_or_default(),
        }
    }

    /// The log, if the directory belongs to `cluster`.
    fn log_of(&self, cluster: &str) -> Option<&LogEnd> {
        let is_of_cluster = self.cluster_id.as_deref() == Some(cluster);
        self.log.as_ref().filter(|_| is_of_cluster)
    }

    /// The directory's cluster, if it is known and differs from `cluster`.
    fn other_cluster(&self, cluster: &str) -> Option<&str> {
        self.cluster_id.as_deref().filter(|id| *id != cluster)
    }
}

/// Reads the directories of the `known` replicas in `data_dir`. Writes nothing.
///
/// # Errors
/// The directories of a cluster and of its recovery are mixed, and only the user can choose.
pub(super) fn read(data_dir: &Path, known: &KnownReplicas) -> Result<Membership, LocalError> {
    let mut directories = Directories::new();
    for id in known.ids() {
        let path = layout::replica_dir(data_dir, id);
        if path.exists() {
            directories.insert(id, Directory::read(&path));
        }
    }
    decide(known, &directories).ok_or_else(|| mixed_clusters(data_dir, &directories))
}

/// Returns none if it is ambiguous which cluster is meant.
fn decide(known: &KnownReplicas, directories: &Directories) -> Option<Membership> {
    let Some(cluster) = cluster_to_start(known, directories) else {
        return Some(Membership::default());
    };
    // Only a voter's log counts. A leader that has removed itself may be the only replica with that
    // entry, and then the others need its vote.
    let voters = directories.iter().filter_map(|(id, directory)| {
        let log = directory.log_of(cluster)?;
        if known.removed.contains(id)
            && contradicts_a_present_replica(known, directories, directory)
        {
            return None;
        }
        log.members
            .is_voter(*id)
            .then_some((*id, log, &directory.met))
    });
    let Some((voter, newest, met)) = voters.max_by_key(|(_, log, _)| log.last) else {
        return Some(Membership::default());
    };

    let mut membership = Membership::default();
    let members = newest.members.all();
    for id in known.ids() {
        let directory = directories.get(&id);
        let is_of_other_cluster =
            directory.is_some_and(|directory| directory.other_cluster(cluster).is_some());
        let is_listed_as_removed = known.removed.contains(&id);
        if let Some(address) = members.get(&id) {
            if is_of_other_cluster && !is_only_majority(directories, cluster, &newest.members) {
                return None;
            }
            // ⚠ Emptied founders that have bootstrapped again list all founders, but have never met
            // a removed one. That one would bootstrap under its old id, or stop the others.
            if is_listed_as_removed
                && !is_of_other_cluster
                && (id == voter || met.contains_key(&id))
            {
                membership.returned.insert(id, (*address).to_owned());
            }
        } else if !is_listed_as_removed {
            // A replica that the voter has never met still starts. It is joining, or it has the
            // data that the voter has lost.
            let is_removed = met.contains_key(&id)
                && !is_removal_uncommitted(directories, cluster, &newest.members, id);
            if directory.is_none() || is_of_other_cluster || is_removed {
                membership.retired.insert(id);
            }
        }
    }
    // ⚠ Old replicas must not return beside a recovered one.
    let mut others = directories
        .values()
        .filter_map(|directory| directory.other_cluster(cluster));
    if !membership.returned.is_empty() && others.any(|other| descends_from(other, cluster)) {
        return None;
    }
    Some(membership)
}

/// Whether `directory` knows a replica that is not listed as removed by another directory. ⚠ A
/// removed replica with such a record would stop that replica.
fn contradicts_a_present_replica(
    known: &KnownReplicas,
    directories: &Directories,
    directory: &Directory,
) -> bool {
    directory.met.iter().any(|(peer, recorded)| {
        let actual = directories
            .get(peer)
            .and_then(|peer| peer.directory_id.as_ref());
        !known.removed.contains(peer) && actual.is_some_and(|actual| actual != recorded)
    })
}

/// Whether most voters among `members` meet the `condition`.
fn is_majority(members: &Members, condition: impl Fn(NodeId) -> bool) -> bool {
    let mut voters: Vec<NodeId> = members.all().into_keys().collect();
    voters.retain(|id| members.is_voter(*id));
    voters.iter().filter(|id| condition(**id)).count() * 2 > voters.len()
}

/// Whether the directories hold a majority of the `members` of `cluster`, and of no other cluster.
/// Then a member with another cluster's directory is only one replica that fails.
fn is_only_majority(directories: &Directories, cluster: &str, members: &Members) -> bool {
    let can_elect = |cluster: &str, members: &Members| {
        is_majority(members, |id| log_of(directories, id, cluster).is_some())
    };
    let has_rival = directories.values().any(|directory| {
        let other = directory.other_cluster(cluster).zip(directory.log.as_ref());
        other.is_some_and(|(other, log)| can_elect(other, &log.members))
    });
    can_elect(cluster, members) && !has_rival
}

/// Whether so many logs still list `removed` that no majority of `members` can have its removal.
/// The next leader may then need its vote, or keep it as a member.
fn is_removal_uncommitted(
    directories: &Directories,
    cluster: &str,
    members: &Members,
    removed: NodeId,
) -> bool {
    !is_majority(members, |id| {
        log_of(directories, id, cluster).is_none_or(|log| !log.members.contains(removed))
    })
}

/// The log of replica `id`, if its directory belongs to `cluster`.
fn log_of<'a>(directories: &'a Directories, id: NodeId, cluster: &str) -> Option<&'a LogEnd> {
    directories.get(&id)?.log_of(cluster)
}

/// The id of the latest recovery among the directories; none if they are unrelated. ⚠ A removed
/// replica has a say only if no other directory is left, so it cannot displace a cluster.
fn cluster_to_start<'a>(known: &KnownReplicas, directories: &'a Directories) -> Option<&'a str> {
    let (mut present, mut removed) = (Vec::new(), Vec::new());
    for (id, directory) in directories {
        if known.removed.contains(id) {
            removed.extend(directory.cluster_id.as_deref());
        } else {
            present.extend(directory.cluster_id.as_deref());
        }
    }
    let candidates = if present.is_empty() { removed } else { present };
    let is_latest = |id: &&str| candidates.iter().all(|other| descends_from(id, other));
    candidates.iter().copied().find(is_latest)
}

fn mixed_clusters(data_dir: &Path, directories: &Directories) -> LocalError {
    let mut text =
        "the data directory has replicas from before and after a `telegraft recover`, which \
                    would serve as separate clusters:"
            .to_owned();
    for (id, directory) in directories {
        if let Some(cluster_id) = &directory.cluster_id {
            let path = layout::replica_dir(data_dir, *id);
            text += &format!("\n  {} belongs to cluster {cluster_id}", path.display());
        }
    }
    LocalError::NotServing(format!(
        "{text}\nChoose one cluster, move the other directories out of the data directory, and start \
         again. Keep them: they may hold messages that the chosen cluster lacks. {} needs no change.",
        layout::path(data_dir).display()
    ))
}

#[cfg(test)]
mod tests {
    use super::super::layout::Addresses;
    use super::*;
    use crate::raft::Configuration;

    const OLD: &str = "c";
    const RECOVERED: &str = "c.recovered-1";

    /// A cluster of three founders.
    fn known(joined: &[NodeId], removed: &[NodeId]) -> KnownReplicas {
        let address = "127.0.0.1:1".parse().unwrap();
        let addresses = Addresses {
            listen: address,
            peer_listen: address,
        };
        KnownReplicas {
            founders: vec![addresses; 3],
            joined: joined.iter().map(|id| (*id, addresses)).collect(),
            removed: removed.iter().copied().collect(),
        }
    }

    /// The directory of a replica that has met the founders.
    fn directory(cluster_id: &str, last_index: LogIndex, voters: &[NodeId]) -> Directory {
        let members = Members::from(Configuration {
            voters: voters.iter().map(|id| (*id, String::new())).collect(),
            ..Configuration::default()
        });
        Directory {
            cluster_id: Some(cluster_id.to_owned()),
            log: Some(LogEnd {
                last: (1, last_index),
                members,
            }),
            directory_id: Some(String::new()),
            met: [1, 2, 3].map(|id| (id, String::new())).into(),
        }
    }

    /// The replicas that start; none if the start is refused.
    fn started<const N: usize>(
        known: &KnownReplicas,
        directories: [(NodeId, Directory); N],
    ) -> Option<Vec<NodeId>> {
        let Membership { returned, retired } = decide(known, &directories.into())?;
        let starts = |id: &NodeId| {
            returned.contains_key(id) || !(known.removed.contains(id) || retired.contains(id))
        };
        Some(known.ids().into_iter().filter(starts).collect())
    }

    #[test]
    fn a_replica_that_has_missed_its_removal_does_not_start() {
        for removed in [&[3][..], &[]] {
            let directories = [
                (1, directory(OLD, 20, &[1, 2, 4])),
                (3, directory(OLD, 10, &[1, 2, 3])),
            ];
            let known = known(&[4], removed);
            assert_eq!(started(&known, directories), Some(vec![1, 2, 4]));
        }
    }

    #[test]
    fn a_removed_replica_that_is_recovered_does_not_displace_the_cluster() {
        let directories = [
            (1, directory(OLD, 20, &[1, 2])),
            (3, directory(RECOVERED, 30, &[3])),
        ];
        assert_eq!(started(&known(&[], &[3]), directories), Some(vec![1, 2]));
    }

    #[test]
    fn old_replicas_with_newer_logs_do_not_start_beside_a_recovered_one() {
        for removed in [&[1, 2][..], &[]] {
            let directories = [
                (1, directory(OLD, 20, &[1, 2, 3])),
                (2, directory(OLD, 20, &[1, 2, 3])),
                (3, directory(RECOVERED, 10, &[3])),
            ];
            assert_eq!(started(&known(&[], removed), directories), Some(vec![3]));
        }
    }

    #[test]
    fn old_replicas_do_not_return_beside_a_recovered_one_whose_log_is_corrupt() {
        let corrupt = Directory {
            log: None,
            ..directory(RECOVERED, 10, &[3])
        };
        let directories = [(1, directory(OLD, 20, &[1, 2, 3])), (3, corrupt)];
        assert_eq!(started(&known(&[], &[1, 2]), directories), Some(vec![3]));
    }

    #[test]
    fn old_replicas_do_not_return_beside_a_recovered_one_that_is_listed_as_removed() {
        let directories = [
            (1, directory(OLD, 20, &[1, 2, 3])),
            (2, directory(OLD, 20, &[1, 2, 3])),
            (4, directory(RECOVERED, 10, &[2, 4])),
        ];
        assert_eq!(started(&known(&[], &[1, 3, 4]), directories), None);
    }

    #[test]
    fn a_leader_starts_if_only_its_own_log_has_its_removal() {
        let directories = [
            (1, directory(OLD, 21, &[2])),
            (2, directory(OLD, 20, &[1, 2])),
        ];
        assert_eq!(started(&known(&[], &[3]), directories), Some(vec![1, 2]));
    }

    #[test]
    fn a_replica_starts_until_a_majority_has_its_removal() {
        let started_with = |removal_is_on: &[NodeId]| {
            let directories = [1, 2, 3, 4].map(|id| {
                if removal_is_on.contains(&id) {
                    (id, directory(OLD, 21, &[1, 2, 4]))
                } else {
                    (id, directory(OLD, 20, &[1, 2, 3, 4]))
                }
            });
            started(&known(&[4], &[]), directories)
        };
        assert_eq!(started_with(&[1]), Some(vec![1, 2, 3, 4]));
        assert_eq!(started_with(&[1, 2]), Some(vec![1, 2, 4]));
    }

    #[test]
    fn an_old_member_is_refused_only_if_its_own_cluster_could_serve() {
        let started_with = |old_voters: &[NodeId]| {
            let directories = [
                (2, directory(OLD, 10, old_voters)),
                (4, directory(RECOVERED, 20, &[2, 4, 5])),
                (5, directory(RECOVERED, 20, &[2, 4, 5])),
            ];
            started(&known(&[4, 5], &[1, 3]), directories)
        };
        assert_eq!(started_with(&[1, 2, 3]), Some(vec![2, 4, 5]));
        assert_eq!(started_with(&[2]), None);
    }

    #[test]
    fn a_removed_replica_does_not_return_beside_founders_that_have_bootstrapped_again() {
        let bootstrapped = |peer| Directory {
            directory_id: Some("new".to_owned()),
            met: [(peer, "new".to_owned())].into(),
            ..directory(OLD, 10, &[1, 2, 3])
        };
        for last_index in [5, 20] {
            let directories = [
                (1, bootstrapped(2)),
                (2, bootstrapped(1)),
                (3, directory(OLD, last_index, &[1, 2, 3])),
            ];
            assert_eq!(started(&known(&[], &[3]), directories), Some(vec![1, 2]));
        }
    }

    #[test]
    fn a_log_does_not_retire_a_replica_that_it_has_never_met() {
        let directories = [
            (1, directory(OLD, 20, &[1, 2, 3])),
            (4, directory(OLD, 10, &[1, 2, 3, 4])),
        ];
        let all = Some(vec![1, 2, 3, 4]);
        assert_eq!(started(&known(&[4], &[]), directories), all);
    }
}
