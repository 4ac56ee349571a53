//! Reads what the replicas' directories hold.

use std::collections::BTreeMap;
use std::error::Error;
use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::sync::Arc;

use telegraft_cluster::env::ReadOnlyDisk;
use telegraft_cluster::log::{Identity, IdentityError, KnownPeers, Log, Lost, Notice, has_log};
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
#[derive(Clone, Debug, Default)]
pub(super) struct Unusable {
    pub(super) reason: String,
    /// Whether this user may not read the files, which may be intact.
    pub(super) is_denied: bool,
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
}

impl LogEnd {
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
        self.log.as_ref().is_err_and(|unusable| unusable.is_denied)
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
    let ids = content.iter().filter_map(|name| layout::replica_id(name));
    ids.filter_map(|id| Some((id, read(&layout::replica_dir(data_dir, id))?)))
        .collect()
}

/// Returns none if no replica has run in `path`.
fn read(path: &Path) -> Option<Directory> {
    if !path.is_dir() {
        return None;
    }
    let mut directory = Directory {
        identity: None,
        log: Err(Unusable::default()),
        met: BTreeMap::new(),
    };
    let log = read_into(&mut directory, path).transpose()?;
    directory.log = log.map_err(|error| Unusable {
        reason: error.to_string(),
        is_denied: is_denial(error.as_ref()),
    });
    Some(directory)
}

fn is_denial(error: &(dyn Error + 'static)) -> bool {
    let cause = error
        .source()
        .and_then(|cause| cause.downcast_ref::<io::Error>());
    cause.is_some_and(|cause| cause.kind() == io::ErrorKind::PermissionDenied)
}

/// Reads the small files into `directory` up to the first error, and then returns the log's end.
fn read_into(directory: &mut Directory, path: &Path) -> Result<Option<LogEnd>, Box<dyn Error>> {
    // ⚠ The log of an emptied replica that has bootstrapped again is not the cluster's log.
    if Lost::load(&ReadOnlyDisk, path)?.is_some() {
        let reason = format!("{} says that it is not the original directory", Lost::FILE);
        return Err(reason.into());
    }
    directory.identity = Identity::of_replica(&ReadOnlyDisk, path)?;
    let peers = KnownPeers::load(Arc::new(ReadOnlyDisk), path)?;
    directory.met = peers.directories().clone();
    if !has_log(&ReadOnlyDisk, path)? {
        return if directory.met.is_empty() {
            Ok(None)
        } else {
            Err("its log is gone".into())
        };
    }
    if directory.identity.is_none() {
        return Err(IdentityError::IdentityLost(path.to_owned()).into());
    }
    let restored = Log::read_state(&ReadOnlyDisk, &path.join("log"))?;
    let (index, term) = restored.last();
    let (base_index, base_term) = restored.base;
    let runs = restored.term_runs.array_windows();
    let ends = runs.map(|&[(_, term), (next, _)]| (term, next - 1));
    Ok(Some(LogEnd {
        last: (term, index),
        earlier: [(base_term, base_index)].into_iter().chain(ends).collect(),
        members: restored.in_force(),
        current_term: restored.hard_state.term,
    }))
}
