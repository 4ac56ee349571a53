//! Finds the steps after which a refused start succeeds.

use std::collections::{BTreeMap, BTreeSet};

use telegraft_cluster::raft::{LogIndex, NodeId, Term};

use super::clusters::{self, Cluster, Logs};
use super::conflict::Conflict;
use super::decision::{Listing, decide};
use super::directory::{Directories, Directory, LogEnd};

/// A way to serve the messages of one cluster. No step deletes anything.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Remedy {
    /// For each replica that stays, the number in the present name of its directory.
    pub(super) kept: BTreeMap<NodeId, NodeId>,
    /// The numbers of the directories to move away.
    pub(super) moved_away: BTreeSet<NodeId>,
    /// The replica to recover from, if the cluster has no majority.
    pub(super) recovered: Option<NodeId>,
}

impl Remedy {
    /// The newest log that stays, with the number of its directory. The cluster serves that log.
    pub(super) fn served<'a>(&self, directories: &'a Directories) -> Option<(NodeId, &'a LogEnd)> {
        let numbers = self.kept.values();
        let logs =
            numbers.filter_map(|number| Some((*number, directories[number].log.as_ref().ok()?)));
        logs.max_by_key(|(_, log)| log.last)
    }
}

/// Returns a remedy for each cluster, or side of a conflict, that can serve its messages again.
/// `recoverable` has the numbers of the directories that `telegraft recover` can open.
pub(super) fn find_all(
    listing: &Listing,
    directories: &Directories,
    recoverable: &[NodeId],
) -> Vec<Remedy> {
    let clusters = clusters::group(directories);
    let mut remedies: Vec<Remedy> = Vec::new();
    // A stack, so that each cluster's sides follow it.
    let mut sides: Vec<Cluster> = clusters.into_iter().rev().collect();
    while let Some(side) = sides.pop() {
        if let Some(conflict) = find_conflict(&side) {
            // A log that ends before the conflict is on both sides.
            sides.push(without(&side, |log| conflict.is_kept_by(log)));
            sides.push(without(&side, |log| conflict.is_overwritten_by(log)));
        } else if let Some(remedy) = find(listing, directories, recoverable, &side) {
            if let Some(conflict) = unserved_log(directories, &side, &remedy) {
                sides.push(without(&side, |log| conflict.is_overwritten_by(log)));
            }
            if !remedies.contains(&remedy) {
                remedies.push(remedy);
            }
        }
    }
    // ⚠ No file says which side the user wants, so the order must not suggest one.
    remedies.sort_by(|one, other| one.kept.values().cmp(other.kept.values()));
    remedies
}

/// An entry at which the logs of `side` divide into two sides.
fn find_conflict(side: &Cluster) -> Option<Conflict> {
    let logs = newest_logs(side);
    Conflict::find_fork(&side.all_logs())
        .or_else(|| Conflict::find_recorded(&logs))
        .or_else(|| Conflict::find_on_half(&logs))
}

fn without<'a>(cluster: &Cluster<'a>, is_left_out: impl Fn(&LogEnd) -> bool) -> Cluster<'a> {
    let mut directories = cluster.directories.clone();
    directories.retain(|_, directory| !directory.log.as_ref().is_ok_and(&is_left_out));
    Cluster {
        id: cluster.id,
        directories,
    }
}

/// The end of a log that the `remedy` does not serve, because the newest one conflicts with it. The
/// user may want that log, if the newest one is a backup that was started.
fn unserved_log(directories: &Directories, cluster: &Cluster, remedy: &Remedy) -> Option<Conflict> {
    let (_, newest) = remedy.served(directories)?;
    let mut logs = cluster.all_logs().into_values();
    logs.find_map(|log| Conflict::between(log, newest))
}

fn newest_logs<'a>(cluster: &Cluster<'a>) -> Logs<'a> {
    let copies = newest_copies(cluster).into_iter();
    copies
        .filter_map(|(id, number)| Some((id, cluster.directories[&number].log.as_ref().ok()?)))
        .collect()
}

fn find(
    listing: &Listing,
    directories: &Directories,
    recoverable: &[NodeId],
    cluster: &Cluster,
) -> Option<Remedy> {
    let mut kept = newest_copies(cluster);
    let after: Directories = kept
        .iter()
        .map(|(replica, number)| (*replica, directories[number].clone()))
        .collect();
    if !after.values().any(Directory::has_data) {
        return None;
    }
    let mut recovered = None;
    if !starts_newest_log(listing, &after) {
        let (survivor, number) = newest_survivor(cluster, recoverable)?;
        kept = [(survivor, number)].into();
        recovered = Some(survivor);
    }
    let mut moved_away: BTreeSet<NodeId> = directories.keys().copied().collect();
    for number in kept.values() {
        moved_away.remove(number);
    }
    Some(Remedy {
        kept,
        moved_away,
        recovered,
    })
}

/// Whether a start succeeds, and does not pass over the newest log of these `directories`.
fn starts_newest_log(listing: &Listing, directories: &Directories) -> bool {
    let newest = directories.values().filter_map(last_entry).max();
    decide(listing, directories).is_ok_and(|plan| {
        let mut started = plan.started.iter().filter_map(|id| directories.get(id));
        started.any(|directory| last_entry(directory) == newest)
    })
}

/// For each replica, the number of the directory with its newest readable log.
fn newest_copies(cluster: &Cluster) -> BTreeMap<NodeId, NodeId> {
    let mut copies: Vec<_> = cluster.directories.iter().collect();
    copies.retain(|(_, directory)| directory.log.is_ok());
    // A later copy replaces an earlier one in the map. Among equal logs, the right name wins.
    copies.sort_by_key(|(number, copy)| (last_entry(copy), copy.owner() == Some(**number)));
    let owners = copies.into_iter();
    owners
        .filter_map(|(number, directory)| Some((directory.owner()?, *number)))
        .collect()
}

/// The replica to recover from, and the number of its directory.
fn newest_survivor(cluster: &Cluster, recoverable: &[NodeId]) -> Option<(NodeId, NodeId)> {
    let directories = cluster.directories.iter();
    let survivors = directories.filter_map(|(number, directory)| {
        let (owner, log) = (directory.owner()?, directory.log.as_ref().ok()?);
        let is_fit =
            directory.has_data() && log.members.contains(owner) && recoverable.contains(number);
        is_fit.then_some((log.last, owner == *number, owner, *number))
    });
    let (_, _, owner, number) = survivors.max()?;
    Some((owner, number))
}

fn last_entry(directory: &Directory) -> Option<(Term, LogIndex)> {
    directory.log.as_ref().ok().map(|log| log.last)
}
