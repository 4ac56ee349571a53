//! Reads what the replicas' directories hold.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::ffi::OsString;
use std::hash::{DefaultHasher, Hasher};
use std::io;
use std::path::Path;
use std::sync::Arc;

use telegraft_cluster::env::ReadOnlyDisk;
use telegraft_cluster::log::{
    CommitRecord, Identity, IdentityError, KnownPeers, Log, LogReader, Lost, Notice, has_log,
};
use telegraft_cluster::raft::{LogIndex, Members, NodeId, Term};

use crate::layout;

/// The directories in which a replica has run, by the number in their names.
pub(super) type Directories = BTreeMap<NodeId, Directory>;

/// The contents of one replica's directory.
#[derive(Clone, Debug)]
pub(super) struct Directory {
    /// None if it is unknown which cluster the directory belongs to.
    pub(super) identity: Option<Identity>,
    /// The end of the log, or why the replica cannot start.
    pub(super) log: Result<LogEnd, Unusable>,
    /// The directory id of each peer that the replica has met. Only members meet.
    pub(super) met: BTreeMap<NodeId, String>,
}

/// Why a replica cannot start.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum Unusable {
    /// The files may be intact.
    #[error("this user may not read it")]
    Denied,
    #[error("{0}")]
    Other(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LogEnd {
    /// The last entry, in the order in which Raft compares logs.
    pub(super) last: (Term, LogIndex),
    /// The entry before the log's first one, and then the last entry of each term but the last.
    pub(super) earlier: Vec<(Term, LogIndex)>,
    pub(super) members: Members,
    /// The latest term that the replica has seen.
    pub(super) current_term: Term,
    /// The entry in the directory's [`CommitRecord`], which may be invalid.
    pub(super) record: Option<(Term, LogIndex)>,
    /// The hashes of the entries that are compared with other logs. See [`hash_term_ends`].
    pub(super) hashes: BTreeMap<(Term, LogIndex), u64>,
}

impl LogEnd {
    /// The entry that the replica has recorded as committed, if its log holds it.
    pub(super) fn committed(&self) -> Option<(Term, LogIndex)> {
        self.record.filter(|entry| self.holds(*entry))
    }

    /// The entry before the log's first one.
    pub(super) fn base(&self) -> (Term, LogIndex) {
        self.earlier[0]
    }

    /// The base, and then the last entry of each term.
    pub(super) fn term_ends(&self) -> impl Iterator<Item = (Term, LogIndex)> {
        self.earlier.iter().copied().chain([self.last])
    }

    /// Whether the log has this entry, or begins right after it.
    pub(super) fn holds(&self, (term, index): (Term, LogIndex)) -> bool {
        let end = self.term_ends().find(|(_, end)| index <= *end);
        index >= self.base().1 && end.is_some_and(|(own, _)| own == term)
    }
}

impl Directory {
    pub(super) fn is_denied(&self) -> bool {
        matches!(self.log, Err(Unusable::Denied))
    }

    /// Whether the directory may hold messages.
    pub(super) fn has_data(&self) -> bool {
        !matches!(self.log, Ok(LogEnd { last: (_, 0), .. }))
    }

    pub(super) fn cluster_id(&self) -> Option<&str> {
        Some(&self.identity.as_ref()?.cluster_id)
    }

    /// The replica that the directory belongs to, whatever its name says.
    pub(super) fn owner(&self) -> Option<NodeId> {
        Some(self.identity.as_ref()?.node_id)
    }

    /// The id of the directory by which this one knows `replica`, which may be its own replica.
    pub(super) fn record_of(&self, replica: NodeId) -> Option<&String> {
        match &self.identity {
            Some(identity) if identity.node_id == replica => Some(&identity.directory_id),
            _ => self.met.get(&replica),
        }
    }
}

/// Reads those of the `content` of `data_dir` that are directories with exactly the name `node-<number>`.
pub(super) fn read_all(data_dir: &Path, content: &[OsString]) -> Directories {
    let mut directories = Directories::new();
    let mut readers = BTreeMap::new();
    for number in content.iter().filter_map(|name| layout::replica_id(name)) {
        if let Some((directory, reader)) = read(&layout::replica_dir(data_dir, number)) {
            directories.insert(number, directory);
            readers.extend(reader.map(|reader| (number, reader)));
        }
    }
    hash_term_ends(&mut directories, |number, (_, index)| {
        // A reader keeps its files open, so drop those that are done.
        readers.retain(|other, _| *other >= number);
        hash_entry(&readers[&number], index)
    });
    directories
}

/// Lets each log hash those of its entries that end a term in any log. For each term, the last entry that two logs share is
/// among them. `hash` gets the directories' numbers in ascending order.
pub(super) fn hash_term_ends(
    directories: &mut Directories,
    mut hash: impl FnMut(NodeId, (Term, LogIndex)) -> Option<u64>,
) {
    let logs = directories
        .values()
        .filter_map(|found| found.log.as_ref().ok());
    let ends: BTreeSet<_> = logs.flat_map(LogEnd::term_ends).collect();
    for (number, directory) in directories {
        if let Ok(log) = &mut directory.log {
            let held = ends.iter().copied().filter(|entry| log.holds(*entry));
            log.hashes = held
                .filter_map(|entry| Some((entry, hash(*number, entry)?)))
                .collect();
        }
    }
}

/// Returns none for a dropped entry. So it does for a corrupt one, which the replica reports itself.
fn hash_entry(reader: &LogReader, index: LogIndex) -> Option<u64> {
    let mut bytes = Vec::new();
    reader.entry(index).ok()??.encode(&mut bytes);
    let mut hasher = DefaultHasher::new();
    hasher.write(&bytes);
    Some(hasher.finish())
}

/// Returns none if no replica has run in `path`. A usable log comes with its reader.
fn read(path: &Path) -> Option<(Directory, Option<LogReader>)> {
    if !path.is_dir() {
        return None;
    }
    let mut identity = None;
    let mut met = BTreeMap::new();
    let (log, reader) = match read_files(path, &mut identity, &mut met).transpose()? {
        Ok((log, reader)) => (Ok(log), Some(reader)),
        Err(error) if is_denial(error.as_ref()) => (Err(Unusable::Denied), None),
        Err(error) => (Err(Unusable::Other(error.to_string())), None),
    };
    Some((Directory { identity, log, met }, reader))
}

fn is_denial(error: &(dyn Error + 'static)) -> bool {
    let cause = error
        .source()
        .and_then(|cause| cause.downcast_ref::<io::Error>());
    cause.is_some_and(|cause| cause.kind() == io::ErrorKind::PermissionDenied)
}

/// Reads the `identity` and the peers that the replica has `met` up to the first error, and then returns the log.
fn read_files(
    path: &Path,
    identity: &mut Option<Identity>,
    met: &mut BTreeMap<NodeId, String>,
) -> Result<Option<(LogEnd, LogReader)>, Box<dyn Error>> {
    // ⚠ The log of an emptied replica that has bootstrapped again is not the cluster's log.
    if Lost::load(&ReadOnlyDisk, path)?.is_some() {
        let reason = format!("{} says that it is not the original directory", Lost::FILE);
        return Err(reason.into());
    }
    *identity = Identity::of_replica(&ReadOnlyDisk, path)?;
    let peers = KnownPeers::load(Arc::new(ReadOnlyDisk), path)?;
    *met = peers.directories().clone();
    if !has_log(&ReadOnlyDisk, path)? {
        return if met.is_empty() {
            Ok(None)
        } else {
            Err("its log is gone".into())
        };
    }
    if identity.is_none() {
        return Err(IdentityError::IdentityLost(path.to_owned()).into());
    }
    let (restored, reader) = Log::read_state(Arc::new(ReadOnlyDisk), &path.join("log"))?;
    let (index, term) = restored.last();
    let (base_index, base_term) = restored.base;
    let runs = restored.term_runs.array_windows();
    let ends = runs.map(|&[(_, term), (next, _)]| (term, next - 1));
    let record = CommitRecord::load(&ReadOnlyDisk, path);
    let log = LogEnd {
        last: (term, index),
        earlier: [(base_term, base_index)].into_iter().chain(ends).collect(),
        members: restored.in_force(),
        current_term: restored.hard_state.term,
        record: record.map(|record| (record.term, record.index)),
        hashes: BTreeMap::new(),
    };
    Ok(Some((log, reader)))
}
