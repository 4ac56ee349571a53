//! Chooses the cluster to start, and its replicas.
//!
//! Between two runs, a user may delete, restore, recover or rename any `node-<id>` directory, and
//! may lose `cluster.json`. Raft assumes that none of this happens, so the wrong set of replicas
//! could elect a leader and serve an empty, an outdated or a split chat. The lists in
//! `cluster.json` may be false by then. So they only say which directories have precedence, and
//! the newest log of a voter defines the members.
//!
//! [`decide`] takes four steps:
//!
//! 1. It groups the directories into clusters. The *candidates* are those in which a *listed*
//!    replica, one of the last run, has data. If there is none, all clusters with data are.
//! 2. For each candidate, it takes the members from the newest log, and checks that those that can
//!    start can also elect a leader.
//! 3. It goes on if exactly one candidate has a plan, and otherwise returns a [`Refusal`].
//! 4. It checks the plan against what the logs prove: their forks, and their recorded commits. ⚠ This
//!    comes last, so that it only adds refusals, and never lets another candidate start instead.
//!
//! For example, the file lists the replicas 1, 2 and 4, and the user has put a recovered backup of
//! replica 3 in the place of their directories. No listed replica has data, so the recovered
//! cluster is the candidate. Its log has the single voter 3, which starts, and the others retire.
//!
//! Every plan keeps these invariants. `histories.rs` checks the resulting starts against a model.
//!
//! - No started replica has a readable directory of another replica or cluster.
//! - The started replicas can elect a leader, with the votes of the `awaited` ones if there are any.
//! - Blank replicas are no majority beside any data.
//! - The first leader has the newest log of the started voters (`order.rs`).
//! - That log overwrites no entry that half of the voters hold (`conflict.rs`).
//! - It has each entry that a directory of its cluster has recorded as committed, and none of these directories is a fork.
//! - A replica bootstraps only if no directory of its cluster has met it.
//! - Each directory belongs to a `started` replica, or is `unused` and so gets named.
//! - If the directories show that messages of the last run are missing, `loss` says why.

use std::collections::{BTreeMap, BTreeSet};

use telegraft_cluster::log::have_same_origin;
use telegraft_cluster::raft::NodeId;

use super::clusters::{self, Cluster, Logs, can_elect, former_majority, newest_voter};
use super::conflict::Conflict;
use super::directory::{Directories, Directory, LogEnd};
use super::order::StartOrder;
use crate::layout::KnownReplicas;

/// What `cluster.json` says about the replicas.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Listing {
    /// Whether the file exists. Otherwise the founders count as listed.
    pub(super) is_recorded: bool,
    /// The number of replicas with which the cluster began.
    pub(super) founders: NodeId,
    /// The members of the last run, and the replicas that were joining it.
    pub(super) listed: BTreeSet<NodeId>,
    /// The replicas of earlier runs.
    pub(super) removed: BTreeSet<NodeId>,
    /// Without the file: the members that have no directory, and whose peer port is in use.
    pub(super) running_elsewhere: BTreeSet<NodeId>,
}

impl Listing {
    pub(crate) fn new(known: Option<&KnownReplicas>, founders: usize) -> Listing {
        let founders = founders as NodeId;
        let ids = known.map_or_else(|| (1..=founders).collect(), KnownReplicas::ids);
        let removed = known.map_or_default(|known| known.removed.clone());
        Listing {
            is_recorded: known.is_some(),
            founders,
            listed: &ids - &removed,
            removed,
            running_elsewhere: BTreeSet::new(),
        }
    }

    fn names(&self, id: NodeId) -> bool {
        self.listed.contains(&id) || self.removed.contains(&id)
    }
}

/// What a start does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Plan {
    /// The id of the cluster, which the `bootstrapped` founders get too.
    pub(crate) cluster_id: String,
    /// The replicas to start. One whose directory is lost or corrupt fails, and reports why.
    pub(crate) started: BTreeSet<NodeId>,
    /// The started founders that have never run, and so may create their directories.
    pub(crate) bootstrapped: BTreeSet<NodeId>,
    /// Says which of the started replicas must wait for a leader.
    pub(crate) order: StartOrder,
    /// The peer addresses in the log, for the members whose addresses `cluster.json` does not list.
    pub(crate) logged_addresses: BTreeMap<NodeId, String>,
    /// The members that do not start, because their directory is another replica's or cluster's,
    /// or is part of a majority from before a change of voters.
    pub(crate) withheld: BTreeSet<NodeId>,
    /// The replicas of the last run that are not members any more.
    pub(crate) retired: BTreeSet<NodeId>,
    /// All ids that `cluster.json` lists as removed after this start.
    pub(crate) removed: BTreeSet<NodeId>,
    /// The numbers of the directories that no started replica uses.
    pub(crate) unused: BTreeSet<NodeId>,
    /// The unused directories of removed replicas, whose messages the cluster has.
    pub(super) superseded: BTreeSet<NodeId>,
    /// The unused directories of members that the user starts with `telegraft node`.
    pub(super) started_by_user: BTreeSet<NodeId>,
    /// The members with another launcher, if there is no majority without them.
    pub(super) awaited: BTreeSet<NodeId>,
    pub(super) loss: Option<Loss>,
}

impl Plan {
    /// Keeps the `outdated` replicas from starting. Those that are not in the `newest` log retire.
    fn leave_out(&mut self, outdated: &BTreeSet<NodeId>, newest: &LogEnd) {
        for &id in outdated {
            self.started.remove(&id);
            if newest.members.contains(id) {
                self.withheld.insert(id);
            } else {
                self.logged_addresses.remove(&id);
                self.retired.insert(id);
            }
        }
    }
}

/// Why a start lacks messages that the last run may have had.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    /// The replicas of the last run are no majority, so these replicas of an earlier run return.
    OlderData(BTreeSet<NodeId>),
    /// These directories were recovered from the cluster, and no file says which one ran last.
    Recovered(BTreeSet<NodeId>),
}

/// Why a start is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Refusal {
    /// No replica has a directory. The caller has found other content, so this is no first start.
    NoDirectory,
    /// The directories do not show which of several clusters the user means.
    SeparateClusters,
    /// The replicas that could serve have never met a listed replica that has data.
    Stranger,
    /// There is no majority, and a directory has the name of another replica.
    Misnamed,
    /// Older copies would elect the leader, whichever replicas start first.
    OutdatedMajority,
    /// The newest log would overwrite entries that may be committed.
    Conflict,
    /// Two logs have different entries with one term and index.
    Fork,
    /// The first leader could lack an entry that a directory has recorded as committed.
    LostCommit,
    /// This user may not read a directory, which may have the newest log, or complete a majority.
    Denied,
    NoMajority,
}

/// Plans the start.
pub(super) fn decide(listing: &Listing, directories: &Directories) -> Result<Plan, Refusal> {
    if directories.is_empty() {
        return Err(Refusal::NoDirectory);
    }
    let clusters = clusters::group(directories);
    let data_directory = DataDirectory {
        listing,
        directories,
        clusters: &clusters,
    };
    let mut plans = Vec::new();
    let mut refusal = Refusal::NoMajority;
    for cluster in data_directory.candidates() {
        match data_directory.plan(cluster) {
            Ok(plan) => plans.push((cluster, plan)),
            Err(reason) => refusal = reason,
        }
    }
    match plans.pop() {
        Some((cluster, plan)) if plans.is_empty() => refuse_proven_loss(cluster, plan),
        // Any other reason would rest on an incomplete view.
        _ if directories.values().any(Directory::is_denied) => Err(Refusal::Denied),
        Some(_) => Err(Refusal::SeparateClusters),
        // A mix of directories explains why a candidate lacks some, so it is the better reason.
        None if clusters.iter().filter(|cluster| cluster.has_data()).count() > 1 => {
            Err(Refusal::SeparateClusters)
        }
        None if data_directory.has_misnamed() => Err(Refusal::Misnamed),
        None => Err(refusal),
    }
}

/// A data directory with at least one replica's directory.
struct DataDirectory<'a> {
    listing: &'a Listing,
    directories: &'a Directories,
    clusters: &'a [Cluster<'a>],
}

impl DataDirectory<'_> {
    /// The clusters among which the start chooses. ⚠ Listed replicas may have acknowledged writes
    /// since any other directory was used, so another directory's cluster is a candidate only if no
    /// listed replica has data.
    fn candidates(&self) -> Vec<&Cluster<'_>> {
        let mut found = self.clusters_with(|id, directory| {
            directory.has_data() && self.listing.listed.contains(&id)
        });
        if found.is_empty() {
            found = self.clusters_with(|_, directory| directory.has_data() || !self.has_data());
        }
        // The user has asked for a recovered cluster to replace its origin.
        let is_latest = |old: &&Cluster| !found.iter().any(|new| new.is_recovered_from(old.id));
        found.iter().copied().filter(is_latest).collect()
    }

    /// The clusters with a rightly named directory that meets the `condition`.
    fn clusters_with(&self, condition: impl Fn(NodeId, &Directory) -> bool) -> Vec<&Cluster<'_>> {
        let clusters = self.clusters.iter().filter(|cluster| {
            let mut directories = cluster.directories.iter();
            directories
                .any(|(id, directory)| directory.owner() == Some(*id) && condition(*id, directory))
        });
        clusters.collect()
    }

    fn has_data(&self) -> bool {
        self.directories.values().any(Directory::has_data)
    }

    fn has_misnamed(&self) -> bool {
        let mut directories = self.directories.iter();
        directories.any(|(number, directory)| directory.owner().is_some_and(|id| id != *number))
    }

    /// Plans the start of `cluster`, unless it cannot serve, or the user may mean another.
    fn plan(&self, cluster: &Cluster) -> Result<Plan, Refusal> {
        // A member that `cluster.json` does not name has another launcher, so it starts here only if
        // the others need it.
        let plan = if self.listing.is_recorded {
            self.plan_among(cluster, |id| self.listing.names(id))
                .or_else(|_| self.plan_among(cluster, |id| !self.runs_elsewhere(id)))
        } else {
            self.plan_among(cluster, |id| !self.runs_elsewhere(id))
        }?;
        if self.has_rival(cluster, &plan) {
            Err(Refusal::SeparateClusters)
        } else if self.passes_over_stranger(cluster) {
            Err(Refusal::Stranger)
        } else {
            Ok(plan)
        }
    }

    /// Whether a member may be one that the user starts with `telegraft node`.
    fn runs_elsewhere(&self, id: NodeId) -> bool {
        let listing = self.listing;
        let may_run = listing.is_recorded || listing.running_elsewhere.contains(&id);
        may_run && !listing.names(id) && !self.directories.contains_key(&id)
    }

    /// Whether the directory with the name of replica `id` is another replica's or cluster's.
    fn is_foreign(&self, cluster: &Cluster, id: NodeId) -> bool {
        let owner = self.directories.get(&id).and_then(Directory::owner);
        owner.is_some() && cluster.directory_of(id).is_none()
    }

    /// Plans the start of `cluster` with the replicas that `may_start`, if they have a majority.
    fn plan_among(
        &self,
        cluster: &Cluster,
        may_start: impl Fn(NodeId) -> bool,
    ) -> Result<Plan, Refusal> {
        // ⚠ A restore without `recover` forks the log, and terms do not order the two branches. So
        // replicas that continue the last run define the members, however new another log looks.
        let mut logs = cluster.logs(|id| self.listing.listed.contains(&id));
        if !self.continue_last_run(&logs) {
            logs = cluster.logs(&may_start);
        }
        let (voter, newest) = newest_voter(&logs).ok_or(Refusal::NoMajority)?;
        // ⚠ Check this before the newest log chooses the replicas: it may leave out those that it conflicts with.
        refuse_conflict(&logs)?;
        let mut plan = self.choose_replicas(cluster, voter, newest, &may_start);
        let outdated = former_majority(&cluster.logs(|id| plan.started.contains(&id)));
        plan.leave_out(&outdated, newest);
        plan.bootstrapped = self.founders_to_bootstrap(cluster, &plan);

        let logs = cluster.logs(|id| plan.started.contains(&id));
        if !can_elect(&logs, |id| plan.bootstrapped.contains(&id)) {
            plan.awaited = newest.members.all().into_keys().collect();
            plan.awaited.retain(|id| self.runs_elsewhere(*id));
        }
        let other_voters = |id| plan.bootstrapped.contains(&id) || plan.awaited.contains(&id);
        if !can_elect(&logs, other_voters) || self.has_blank_majority(newest, &plan) {
            return Err(if outdated.is_empty() {
                Refusal::NoMajority
            } else {
                Refusal::OutdatedMajority
            });
        }
        refuse_conflict(&logs)?;
        let is_denied = |id| self.directories.get(id).is_some_and(Directory::is_denied);
        if plan.started.iter().any(is_denied) {
            return Err(Refusal::Denied);
        }
        plan.order = StartOrder::new(&logs, &plan.bootstrapped);
        if plan.order.lets_older_term_win() {
            return Err(Refusal::OutdatedMajority);
        }
        plan.removed = &(&self.past_ids() - &plan.started) - &plan.withheld;
        if !self.listing.is_recorded {
            // It is unknown which replicas the last run had.
            plan.retired.clear();
        }
        plan.unused = self.directories.keys().copied().collect();
        plan.unused.retain(|id| !plan.started.contains(id));
        let superseded = cluster.logs(|id| plan.unused.contains(&id)).into_iter();
        plan.superseded = superseded
            .filter(|(id, log)| {
                let was_member = self.directories[&voter].met.contains_key(id);
                let is_prefix = log.last <= newest.last && Conflict::between(log, newest).is_none();
                was_member && !newest.members.contains(*id) && is_prefix
            })
            .map(|(id, _)| id)
            .collect();
        plan.started_by_user = &plan.unused - &plan.withheld;
        plan.started_by_user.retain(|id| {
            let is_member = newest.members.contains(*id) && cluster.directory_of(*id).is_some();
            is_member && !self.listing.names(*id)
        });
        plan.loss = self.loss(cluster, &plan.started);
        Ok(plan)
    }

    /// Whether these `logs` of listed replicas have the members of the last run, and can elect a leader.
    fn continue_last_run(&self, logs: &Logs) -> bool {
        let has_all = |log: &&LogEnd| {
            self.listing
                .listed
                .iter()
                .all(|id| log.members.contains(*id))
        };
        self.listing.is_recorded && logs.values().any(has_all) && can_elect(logs, |_| false)
    }

    /// Decides about each member in the `newest` log, which is that of `voter`, and about each
    /// listed replica.
    fn choose_replicas(
        &self,
        cluster: &Cluster,
        voter: NodeId,
        newest: &LogEnd,
        may_start: impl Fn(NodeId) -> bool,
    ) -> Plan {
        let listing = self.listing;
        let logs = cluster.logs(&may_start);
        let has_met = |id| self.directories[&voter].record_of(id).is_some();

        let mut plan = Plan {
            cluster_id: cluster.id.to_owned(),
            ..Plan::default()
        };
        let members = newest.members.all();
        for (&id, &address) in &members {
            let is_listed = listing.listed.contains(&id);
            let is_foreign = self.is_foreign(cluster, id);
            if is_listed && is_foreign {
                plan.withheld.insert(id);
            // ⚠ Founders that have bootstrapped again list all founders, but have never met a
            // removed one. That one must not return under its old id.
            } else if is_listed || (may_start(id) && has_met(id) && !is_foreign) {
                plan.started.insert(id);
            } else {
                continue;
            }
            if !is_listed || !listing.is_recorded {
                plan.logged_addresses.insert(id, address.to_owned());
            }
        }
        for &id in listing.listed.iter().filter(|id| !members.contains_key(id)) {
            // A replica that the voter has never met still starts. It is joining, or it has the
            // data that the voter has lost.
            let is_removed = has_met(id) && !is_removal_uncommitted(&logs, newest, id);
            if is_removed || self.is_foreign(cluster, id) || !self.directories.contains_key(&id) {
                plan.retired.insert(id);
            } else {
                plan.started.insert(id);
                if !listing.is_recorded {
                    let address = logs.values().find_map(|log| log.members.all().remove(&id));
                    plan.logged_addresses
                        .extend(address.map(|address| (id, address.to_owned())));
                }
            }
        }
        plan
    }

    /// The founders that a killed first start has not reached. ⚠ An emptied replica has forgotten
    /// its votes, so a founder that was met does not bootstrap.
    fn founders_to_bootstrap(&self, cluster: &Cluster, plan: &Plan) -> BTreeSet<NodeId> {
        let founders = plan.started.range(..=self.listing.founders).copied();
        founders
            .filter(|id| !self.directories.contains_key(id) && !cluster.has_met(*id))
            .collect()
    }

    /// Whether replicas that have never taken part in the cluster are a majority beside any data.
    /// ⚠ They could elect a leader with an empty log.
    fn has_blank_majority(&self, newest: &LogEnd, plan: &Plan) -> bool {
        let is_blank = |id| match self.directories.get(&id) {
            Some(directory) => !directory.has_data() && directory.met.is_empty(),
            None => plan.bootstrapped.contains(&id),
        };
        self.has_data() && newest.members.agree(is_blank)
    }

    /// The ids that replicas have had. The directories replace a lost `cluster.json`.
    fn past_ids(&self) -> BTreeSet<NodeId> {
        let mut ids = &self.listing.listed | &self.listing.removed;
        if !self.listing.is_recorded {
            for directory in self.directories.values() {
                ids.extend(directory.met.keys().copied().chain(directory.owner()));
            }
            ids.retain(|id| !self.runs_elsewhere(*id));
        }
        ids
    }

    fn loss(&self, cluster: &Cluster, started: &BTreeSet<NodeId>) -> Option<Loss> {
        if !self.listing.is_recorded {
            let clusters = self.clusters.iter();
            let recovered: BTreeSet<NodeId> = clusters
                .filter(|other| other.is_recovered_from(cluster.id))
                .flat_map(|other| other.directories.keys().copied())
                .collect();
            return (!recovered.is_empty()).then_some(Loss::Recovered(recovered));
        }
        let returned = started & &self.listing.removed;
        let listed = cluster.logs(|id| self.listing.listed.contains(&id) && started.contains(&id));
        let is_older = !returned.is_empty() && !can_elect(&listed, |_| false);
        is_older.then_some(Loss::OlderData(returned))
    }

    /// Whether `cluster` would serve without a listed directory's data, and has never met that
    /// replica. ⚠ Its own replicas may then be emptied ones that have bootstrapped again.
    fn passes_over_stranger(&self, cluster: &Cluster) -> bool {
        let logs = cluster.logs(|_| true);
        self.directories.iter().any(|(id, directory)| {
            let origin = directory.cluster_id();
            self.listing.listed.contains(id)
                && directory.has_data()
                && !logs.contains_key(id)
                && !cluster.has_met(*id)
                && !origin.is_some_and(|origin| cluster.is_recovered_from(origin))
        })
    }

    /// Whether a `recover` has left another cluster that the user may mean instead of `cluster`.
    fn has_rival(&self, cluster: &Cluster, plan: &Plan) -> bool {
        let mut relatives = self
            .clusters
            .iter()
            .filter(|other| other.id != cluster.id && have_same_origin(other.id, cluster.id));
        relatives.any(|other| {
            let logs = other.logs(|id| self.listing.names(id));
            if other.is_recovered_from(cluster.id) {
                // ⚠ Old replicas must not return beside a recovered one.
                return matches!(plan.loss, Some(Loss::OlderData(_))) && !logs.is_empty();
            }
            // Old replicas beside a recovered one are normal, but not in the place of its members.
            let contested = if cluster.is_recovered_from(other.id) {
                &plan.withheld
            } else {
                &self.listing.listed
            };
            logs.keys().any(|id| contested.contains(id)) && can_elect(&logs, |_| false)
        })
    }
}

fn refuse_conflict(logs: &Logs) -> Result<(), Refusal> {
    Conflict::find_on_half(logs).map_or(Ok(()), |_| Err(Refusal::Conflict))
}

/// Returns the `plan`, unless a directory of the `cluster` proves that it loses entries. ⚠ That includes the directories
/// that do not start: a learner or a member with another launcher may have the only whole log.
fn refuse_proven_loss(cluster: &Cluster, plan: Plan) -> Result<Plan, Refusal> {
    let logs = cluster.all_logs();
    if Conflict::find_fork(&logs).is_some() {
        return Err(Refusal::Fork);
    }
    let leaders = plan.order.possible_leaders();
    let is_safe = |entry: Conflict| leaders.iter().all(|log| entry.is_kept_by(log));
    if Conflict::recorded(&logs).all(is_safe) {
        Ok(plan)
    } else {
        Err(Refusal::LostCommit)
    }
}

/// Whether so many `logs` still list `removed` that no majority can have its removal. The next
/// leader may then need its vote, or keep it as a member.
fn is_removal_uncommitted(logs: &Logs, newest: &LogEnd, removed: NodeId) -> bool {
    let may_have_removal = |id| {
        logs.get(&id)
            .is_none_or(|log| !log.members.contains(removed))
    };
    !newest.members.agree(may_have_removal)
}
