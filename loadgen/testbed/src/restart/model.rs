//! A model of a data directory, for `histories.rs`.
//!
//! The model knows what no file says: which cluster wrote each directory, which messages it holds,
//! and which ones the last run acknowledged.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use telegraft_cluster::log::Identity;
use telegraft_cluster::raft::{Configuration, NodeId};

use super::decision::{Listing, Plan};
use super::directory::{Directories, Directory, LogEnd, hash_term_ends};
use super::remedy::Remedy;
use crate::layout::is_content;

pub(super) type Ids = BTreeSet<NodeId>;

/// Stands for a state, so that a search need not keep the states themselves.
pub(super) fn fingerprint(state: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    state.hash(&mut hasher);
    hasher.finish()
}

/// One replica's directory, or a backup of it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Stored {
    pub(super) replica: NodeId,
    /// The true cluster. Each bootstrap and each recovery begins a new one.
    pub(super) cluster: u64,
    /// The clusters from which this one was recovered.
    pub(super) origins: Vec<u64>,
    pub(super) messages: BTreeSet<u64>,
    pub(super) voters: Ids,
    /// The time of the log's last entry, which serves as its index.
    pub(super) last: u64,
    /// Each run and each recovery has a term of its own.
    pub(super) term: u64,
    /// The term and the time of the last entry of each earlier term.
    pub(super) earlier: Vec<(u64, u64)>,
    /// The terms that a backup has used a second time, each with the message that the backup got in it.
    pub(super) reused_terms: BTreeMap<u64, u64>,
    /// What the replica has recorded at its last clean stop.
    pub(super) record: Option<Record>,
    /// Whether this is a backup that has run elsewhere, and not here since.
    pub(super) has_run_elsewhere: bool,
    /// Whether the user has restored or recovered the directory since it last ran.
    pub(super) is_users_choice: bool,
    pub(super) cluster_id: String,
    pub(super) directory_id: u64,
    pub(super) met: BTreeMap<NodeId, u64>,
}

/// A committed entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Record {
    entry: (u64, u64),
    /// The last message up to that entry.
    message: Option<u64>,
}

/// How the replicas of a run end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    CleanStop,
    Crash,
}

/// What the last run has left behind.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct LastRun {
    /// The directories of the members that ran.
    pub(super) directories: BTreeMap<NodeId, Stored>,
    /// Copies of the directories from before the run, and from before its message.
    pub(super) copies: [BTreeMap<NodeId, Stored>; 2],
    pub(super) voters: Ids,
    pub(super) messages: BTreeSet<u64>,
    /// Of the other fields. Many states share one last run, and hashing it for each of them is slow.
    fingerprint: u64,
}

impl Hash for LastRun {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.fingerprint.hash(hasher);
    }
}

/// A change of members during a run.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Add,
    Replace {
        old: NodeId,
        /// Whether the old replica stores its removal before it is stopped.
        is_told: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    /// The directories by the number in their names.
    pub(super) directories: BTreeMap<NodeId, Stored>,
    pub(super) listing: Listing,
    /// The names of the other entries in the data directory, except `cluster.json`.
    pub(super) other_entries: BTreeSet<&'static str>,
    /// Whether the next new chat gets the id of the first one, as with `telegraft node --bootstrap`.
    pub(super) reuses_id: bool,
    pub(super) backup: Option<Stored>,
    pub(super) last_run: Rc<LastRun>,
    /// The source of all ids, indexes and messages.
    clock: u64,
}

impl World {
    /// A data directory whose first start was killed after it had created `created` directories.
    pub(super) fn half_started(founders: NodeId, created: NodeId) -> World {
        let mut world = World {
            directories: BTreeMap::new(),
            listing: Listing {
                is_recorded: true,
                founders,
                listed: (1..=founders).collect(),
                removed: Ids::new(),
                running_elsewhere: Ids::new(),
            },
            other_entries: ["node-1.log"].into(),
            reuses_id: false,
            backup: None,
            last_run: Rc::default(),
            clock: 0,
        };
        for id in 1..=created {
            world.bootstrap(id, 0, "first");
        }
        world
    }

    /// Equal for states in which a start does the same. The clock only gives new values, and a backup matters to a
    /// start only if it has forked the log.
    pub(super) fn start_fingerprint(&self) -> u64 {
        let World {
            directories,
            listing,
            other_entries,
            reuses_id,
            backup,
            last_run,
            clock: _,
        } = self;
        let is_fork = backup.as_ref().is_some_and(|copy| copy.has_run_elsewhere);
        fingerprint(&(
            directories,
            listing,
            other_entries,
            reuses_id,
            is_fork,
            last_run,
        ))
    }

    fn tick(&mut self) -> u64 {
        self.clock += 1;
        self.clock
    }

    fn bootstrap(&mut self, replica: NodeId, cluster: u64, cluster_id: &str) {
        let stored = Stored {
            replica,
            cluster,
            origins: Vec::new(),
            messages: BTreeSet::new(),
            voters: (1..=self.listing.founders).collect(),
            last: 0,
            term: 0,
            earlier: Vec::new(),
            reused_terms: BTreeMap::new(),
            record: None,
            has_run_elsewhere: false,
            is_users_choice: false,
            cluster_id: cluster_id.to_owned(),
            directory_id: self.tick(),
            met: BTreeMap::new(),
        };
        self.directories.insert(replica, stored);
    }

    /// What the files say.
    pub(super) fn files(&self) -> Directories {
        let directories = self.directories.iter();
        let mut files: Directories = directories
            .map(|(number, stored)| (*number, stored.files()))
            .collect();
        // Otherwise all hashes are equal, and would only slow the search down.
        if self
            .directories
            .values()
            .any(|stored| !stored.reused_terms.is_empty())
        {
            hash_term_ends(&mut files, |number, (term, _)| {
                Some(fingerprint(
                    &self.directories[&number].reused_terms.get(&term),
                ))
            });
        }
        files
    }

    /// The same world as if all runs had crashed, so that no directory has a record.
    pub(super) fn without_records(&self) -> World {
        let mut world = self.clone();
        for stored in world.directories.values_mut() {
            stored.record = None;
        }
        world
    }

    /// Whether a directory of the cluster of `log` has a recorded message that `log` lacks.
    pub(super) fn has_recorded_beyond(&self, log: &Stored) -> bool {
        let own = self
            .directories
            .values()
            .filter(|stored| stored.cluster == log.cluster);
        let mut messages = own.filter_map(|stored| stored.record?.message);
        messages.any(|message| !log.messages.contains(&message))
    }

    /// Whether two directories of one cluster have different entries in one term.
    pub(super) fn has_fork(&self, cluster: u64) -> bool {
        let own = || {
            self.directories
                .values()
                .filter(|stored| stored.cluster == cluster)
        };
        own().any(|one| {
            one.reused_terms.iter().any(|(term, message)| {
                let differs = |other: &Stored| other.reused_terms.get(term) != Some(message);
                own().any(|other| other.end_of(*term).is_some() && differs(other))
            })
        })
    }

    /// What `first_start.rs` does; none if the data directory is not empty.
    pub(super) fn new_chat(&self) -> Option<Plan> {
        let has_content = self
            .other_entries
            .iter()
            .any(|name| is_content(name.as_ref()));
        let is_empty = self.directories.is_empty() && !self.listing.is_recorded && !has_content;
        is_empty.then(|| Plan {
            cluster_id: if self.reuses_id {
                "first".to_owned()
            } else {
                self.clock.to_string()
            },
            started: self.listing.listed.clone(),
            bootstrapped: self.listing.listed.clone(),
            ..Plan::default()
        })
    }

    /// Puts one of the last run's `copies` in the place of each directory but the `kept` one.
    pub(super) fn rewind(&mut self, copies: usize, kept: NodeId) {
        for (id, copy) in &self.last_run.copies[copies] {
            if *id != kept {
                let copy = Stored {
                    is_users_choice: true,
                    ..copy.clone()
                };
                self.directories.insert(*id, copy);
            }
        }
    }

    /// Lets `first` append an entry and crash, and `second` win the next term with the votes of the others, and do the same.
    pub(super) fn crash_leaders(&mut self, first: NodeId, second: NodeId) {
        let [lost_entry, term, entry] = [(); 3].map(|()| self.tick());
        self.directories.get_mut(&first).unwrap().last = lost_entry;
        let second = self.directories.get_mut(&second).unwrap();
        second.begin_term(term);
        second.last = entry;
    }

    pub(super) fn lose_listing(&mut self) {
        self.listing = Listing::new(None, self.listing.founders.try_into().unwrap());
    }

    /// Runs `telegraft recover --yes`. Returns none if that refuses.
    pub(super) fn recover(&mut self, number: NodeId) -> Option<()> {
        let now = self.tick();
        let stored = self.directories.get_mut(&number)?;
        stored.voters.contains(&stored.replica).then_some(())?;
        stored.origins.push(stored.cluster);
        stored.cluster = now;
        stored.cluster_id += &format!(".recovered-{now}");
        stored.voters = [stored.replica].into();
        stored.begin_term(stored.term + 1);
        stored.last += 1;
        stored.is_users_choice = true;
        Some(())
    }

    /// Starts a copy of the whole cluster that the backup is from, sends no message, and stops it.
    pub(super) fn start_backup(&mut self) -> Option<()> {
        let (term, last) = (self.tick(), self.tick());
        let backup = self
            .backup
            .as_mut()
            .filter(|copy| !copy.has_run_elsewhere)?;
        backup.begin_term(term);
        backup.last = last;
        backup.stop_cleanly();
        backup.has_run_elsewhere = true;
        Some(())
    }

    /// The same, but the copy gets a message, and crashes. It uses the term in which the original went on, with fewer
    /// entries or with more.
    pub(super) fn write_to_backup(&mut self, is_longer: bool) -> Option<()> {
        let message = self.tick();
        let backup = self
            .backup
            .as_mut()
            .filter(|copy| !copy.has_run_elsewhere)?;
        let mut originals = self.last_run.directories.values();
        let original = originals.find(|stored| stored.cluster == backup.cluster)?;
        (original.end_of(backup.term) == Some(backup.last)).then_some(())?;
        let (term, end) = original.term_ends().find(|(term, _)| *term > backup.term)?;
        backup.begin_term(term);
        backup.last = if is_longer { message } else { end - 1 };
        backup.messages.insert(message);
        backup.reused_terms.insert(term, message);
        backup.has_run_elsewhere = true;
        Some(())
    }

    pub(super) fn follow(&mut self, remedy: &Remedy) {
        for number in &remedy.moved_away {
            self.directories.remove(number).unwrap();
        }
        let mut renamed = BTreeMap::new();
        for (replica, number) in &remedy.kept {
            renamed.insert(*replica, self.directories.remove(number).unwrap());
        }
        self.directories.extend(renamed);
        if let Some(replica) = remedy.recovered {
            self.recover(replica).expect("`recover` accepts it");
        }
    }

    /// The directories that the `plan` starts.
    pub(super) fn started(&self, plan: &Plan) -> Vec<&Stored> {
        let ids = plan.started.iter();
        ids.filter_map(|id| self.directories.get(id)).collect()
    }

    /// The log of the replica that wins the election, if one can. The `plan` must be prepared.
    pub(super) fn elect(&self, plan: &Plan) -> Option<Stored> {
        self.elect_without(plan, &plan.order.deferred())
    }

    /// The same, while the `absent` replicas do not run.
    pub(super) fn elect_without(&self, plan: &Plan, absent: &Ids) -> Option<Stored> {
        let mut started = self.started(plan);
        started.retain(|stored| !absent.contains(&stored.replica));
        let winners = started.iter().filter(|candidate| {
            let votes = started.iter().filter(|voter| {
                candidate.voters.contains(&voter.replica) && voter.end() <= candidate.end()
            });
            votes.count() * 2 > candidate.voters.len()
        });
        // If several can win, assume the worst.
        winners.min_by_key(|winner| winner.end()).copied().cloned()
    }

    /// Creates the directories that the `plan` bootstraps, and writes `cluster.json`.
    pub(super) fn prepare(&mut self, plan: &Plan) {
        let new_cluster = self.tick();
        let started = self.started(plan);
        let cluster = started.first().map_or(new_cluster, |first| first.cluster);
        for id in &plan.bootstrapped {
            self.bootstrap(*id, cluster, &plan.cluster_id);
        }
        self.other_entries.insert("node-1.log");
        self.listing.is_recorded = true;
        self.listing.listed = &plan.started | &plan.withheld;
        self.listing.removed = plan.removed.clone();
    }

    /// Runs the cluster, changes its members, and sends a message. Returns none if the cluster
    /// has no majority for that.
    pub(super) fn run(&mut self, plan: &Plan, change: Option<Change>, end: End) -> Option<()> {
        let before_run = self.directories.clone();
        self.prepare(plan);
        let mut leader = self.elect(plan)?;
        leader.begin_term(self.tick());
        leader.has_run_elsewhere = false;
        leader.is_users_choice = false;
        let mut running: Ids = self.started(plan).iter().map(|up| up.replica).collect();
        running.retain(|id| leader.voters.contains(id));
        self.replicate(&mut leader, &running);
        if let Some(change) = change {
            let ids = &self.listing.listed | &self.listing.removed;
            let ids = ids.iter().chain(leader.met.keys()).chain(&plan.unused);
            let new = ids.max().unwrap() + 1;
            self.bootstrap(new, leader.cluster, &leader.cluster_id);
            self.listing.listed.insert(new);
            running.insert(new);
            leader.voters.insert(new);
            self.replicate(&mut leader, &running);
            if let Change::Replace { old, is_told } = change {
                leader.voters.remove(&old).then_some(())?;
                if is_told {
                    self.replicate(&mut leader, &running);
                }
                if running.remove(&old) {
                    self.directories.get_mut(&old)?.stop_cleanly();
                }
                self.listing.listed.remove(&old);
                self.listing.removed.insert(old);
            }
        }
        (running.len() * 2 > leader.voters.len()).then_some(())?;
        self.replicate(&mut leader, &running);
        let copies = [before_run, self.directories.clone()];
        leader.messages.insert(self.tick());
        self.replicate(&mut leader, &running);
        if end == End::CleanStop {
            for id in &running {
                self.directories.get_mut(id)?.stop_cleanly();
            }
        }
        let mut directories = self.directories.clone();
        directories.retain(|id, _| running.contains(id));
        self.last_run = Rc::new(LastRun {
            fingerprint: fingerprint(&(&directories, &copies, &leader.voters, &leader.messages)),
            directories,
            copies,
            voters: leader.voters,
            messages: leader.messages,
        });
        Some(())
    }

    /// Appends an entry to the leader's log, and copies its log and its records of peers.
    fn replicate(&mut self, leader: &mut Stored, running: &Ids) {
        leader.last = self.tick();
        for id in running {
            leader.met.extend(&self.directories[id].met);
            leader.met.insert(*id, self.directories[id].directory_id);
        }
        for id in running {
            let follower = self.directories.get_mut(id).unwrap();
            *follower = Stored {
                replica: *id,
                directory_id: follower.directory_id,
                record: follower.record,
                ..leader.clone()
            };
            follower.met.remove(id);
        }
    }
}

impl Stored {
    /// The last entry, in the order in which Raft compares logs.
    pub(super) fn end(&self) -> (u64, u64) {
        (self.term, self.last)
    }

    fn term_ends(&self) -> impl Iterator<Item = (u64, u64)> {
        self.earlier.iter().copied().chain([self.end()])
    }

    fn end_of(&self, term: u64) -> Option<u64> {
        let (_, end) = self.term_ends().find(|(own, _)| *own == term)?;
        Some(end)
    }

    fn stop_cleanly(&mut self) {
        self.record = Some(Record {
            entry: self.end(),
            message: self.messages.last().copied(),
        });
    }

    fn begin_term(&mut self, term: u64) {
        self.earlier.push((self.term, self.last));
        self.term = term;
    }

    fn files(&self) -> Directory {
        let configuration = Configuration {
            voters: self.voters.iter().map(|id| (*id, String::new())).collect(),
            ..Configuration::default()
        };
        let met = self.met.iter();
        Directory {
            identity: Some(Identity {
                cluster_id: self.cluster_id.clone(),
                node_id: self.replica,
                directory_id: self.directory_id.to_string(),
            }),
            log: Ok(LogEnd {
                last: self.end(),
                earlier: [&[(0, 0)], &self.earlier[..]].concat(),
                current_term: self.term,
                members: configuration.into(),
                record: self.record.map(|record| record.entry),
                hashes: BTreeMap::new(),
            }),
            met: met.map(|(id, known)| (*id, known.to_string())).collect(),
        }
    }
}
