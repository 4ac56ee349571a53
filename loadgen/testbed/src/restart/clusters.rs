//! Groups the directories by the cluster that they belong to.
//!
//! The cluster id is not enough for that. Founders that bootstrap again with the id of their lost
//! directories, as `telegraft node --bootstrap` can, are a new cluster.

use std::collections::{BTreeMap, BTreeSet};

use telegraft_cluster::log::descends_from;
use telegraft_cluster::raft::{Members, NodeId};

use super::directory::{Directories, Directory, LogEnd};

/// Logs by the ids of their replicas.
pub(super) type Logs<'a> = BTreeMap<NodeId, &'a LogEnd>;

/// The directories of one cluster.
#[derive(Debug)]
pub(super) struct Cluster<'a> {
    pub(super) id: &'a str,
    /// By the number in their names.
    pub(super) directories: BTreeMap<NodeId, &'a Directory>,
}

impl<'a> Cluster<'a> {
    /// The directory of `replica`, if it has the right name.
    pub(super) fn directory_of(&self, replica: NodeId) -> Option<&'a Directory> {
        let directory = self.directories.get(&replica).copied();
        directory.filter(|directory| directory.owner() == Some(replica))
    }

    /// The logs of the replicas that can start, and that meet the `condition`.
    pub(super) fn logs(&self, condition: impl Fn(NodeId) -> bool) -> Logs<'a> {
        let ids = self.directories.keys().copied().filter(|id| condition(*id));
        ids.filter_map(|id| Some((id, self.directory_of(id)?.log.as_ref().ok()?)))
            .collect()
    }

    /// All readable logs, also the misnamed ones, by the numbers of their directories.
    pub(super) fn all_logs(&self) -> Logs<'a> {
        let directories = self.directories.iter();
        directories
            .filter_map(|(number, directory)| Some((*number, directory.log.as_ref().ok()?)))
            .collect()
    }

    pub(super) fn has_data(&self) -> bool {
        self.directories.values().copied().any(Directory::has_data)
    }

    pub(super) fn has_met(&self, replica: NodeId) -> bool {
        let mut directories = self.directories.values();
        directories.any(|directory| directory.met.contains_key(&replica))
    }

    pub(super) fn is_recovered_from(&self, cluster_id: &str) -> bool {
        self.id != cluster_id && descends_from(self.id, cluster_id)
    }
}

/// Returns the clusters of all directories whose identity is known.
pub(super) fn group(directories: &Directories) -> Vec<Cluster<'_>> {
    let mut clusters: Vec<Cluster> = Vec::new();
    for (number, directory) in directories {
        let Some(id) = directory.cluster_id() else {
            continue;
        };
        let own = clusters.iter_mut().find(|cluster| {
            let mut others = cluster.directories.values();
            cluster.id == id && !others.any(|other| contradict(directory, other))
        });
        match own {
            Some(cluster) => {
                cluster.directories.insert(*number, directory);
            }
            None => clusters.push(Cluster {
                id,
                directories: [(*number, directory)].into(),
            }),
        }
    }
    clusters
}

/// Whether two directories have records of the same replicas, and agree on none. Within one cluster,
/// single records can differ, because a member may have met an emptied replica first.
fn contradict(one: &Directory, other: &Directory) -> bool {
    let replicas = one.met.keys().copied().chain(one.owner());
    let agreements: Vec<bool> = replicas
        .filter_map(|id| Some(one.record_of(id)? == other.record_of(id)?))
        .collect();
    !agreements.is_empty() && !agreements.contains(&true)
}

/// The voter with the newest log. Only a voter's log counts: a leader that has removed itself may be
/// the only replica with that entry, and then the others need its vote.
pub(super) fn newest_voter<'a>(logs: &Logs<'a>) -> Option<(NodeId, &'a LogEnd)> {
    let logs = logs.iter().map(|(id, log)| (*id, *log));
    let voters = logs.filter(|(id, log)| log.members.is_voter(*id));
    voters.max_by_key(|(_, log)| log.last)
}

/// Whether one of the replicas with these `logs` can win an election. A replica votes only for a
/// log that is at least as new as its own. The `other_voters` have no log here, and vote for any.
pub(super) fn can_elect(logs: &Logs, other_voters: impl Fn(NodeId) -> bool) -> bool {
    logs.values()
        .any(|candidate| can_win(candidate, logs, &other_voters))
}

/// The same, for one `candidate`.
pub(super) fn can_win(
    candidate: &LogEnd,
    logs: &Logs,
    other_voters: impl Fn(NodeId) -> bool,
) -> bool {
    candidate.members.agree(|voter| match logs.get(&voter) {
        Some(log) => log.last <= candidate.last,
        None => other_voters(voter),
    })
}

/// The replicas whose `logs` are copies from before a change of voters, if they could elect a leader
/// among themselves. ⚠ They need no vote of the present voters, so they could do that at any time.
///
/// A replica that only lags behind is never among them, because a majority stores each change of
/// voters before that change ends.
pub(super) fn former_majority(logs: &Logs) -> BTreeSet<NodeId> {
    let mut former = logs.clone();
    if let Some(newest) = logs.values().max_by_key(|log| log.last) {
        former.retain(|_, log| !share_a_set_of_voters(&log.members, &newest.members));
    }
    if !can_elect(&former, |_| false) {
        former.clear();
    }
    former.into_keys().collect()
}

/// Whether the voters are the same, or one change that is in progress leads from these to those.
fn share_a_set_of_voters(one: &Members, other: &Members) -> bool {
    let others = [&other.configuration.voters, &other.outgoing];
    [&one.configuration.voters, &one.outgoing]
        .into_iter()
        .filter(|voters| !voters.is_empty())
        .any(|voters| others.iter().any(|other| other.keys().eq(voters.keys())))
}
