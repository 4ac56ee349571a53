//! Reads what the replicas' directories hold.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::env::FsDisk;
use crate::log::{Identity, IdentityError, KnownPeers, Log, Lost, Notice, has_log};
use crate::raft::{LogIndex, Members, NodeId, Term};
use crate::testbed::local::{LocalError, layout};

/// The directories in which a replica has run, by the number in their names.
pub(super) type Directories = BTreeMap<NodeId, Directory>;

/// The contents of one replica's directory.
#[derive(Clone, Debug)]
pub(super) struct Directory {
    /// None if it is unknown which cluster the directory belongs to.
    pub(super) identity: Option<Identity>,
    /// The end of the log, or why the replica cannot start.
    pub(super) log: Result<LogEnd, String>,
    /// The directory id of each peer that the replica has met. Only members meet.
    pub(super) met: BTreeMap<NodeId, String>,
}

#[derive(Clone, Debug)]
pub(super) struct LogEnd {
    /// The last entry, in the order in which Raft compares logs.
    pub(super) last: (Term, LogIndex),
    pub(super) members: Members,
    /// The latest term that the replica has seen.
    pub(super) current_term: Term,
}

impl Directory {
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

/// Reads each directory in `data_dir` that is named exactly `node-<number>`.
pub(super) fn read_all(data_dir: &Path) -> Result<Directories, LocalError> {
    let entries = fs::read_dir(data_dir).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.map_err(LocalError::io(format!("list {}", data_dir.display())))?;
    let mut directories = Directories::new();
    for entry in entries {
        let path = entry.path();
        if let Some(id) = layout::replica_id(&entry.file_name())
            && path.is_dir()
            && let Some(directory) = read(&path)
        {
            directories.insert(id, directory);
        }
    }
    Ok(directories)
}

/// Finds the logs that a slip in a restore has left where no replica reads them: in `data_dir`
/// itself, under another name, or one level too deep.
pub(super) fn find_stray_logs(data_dir: &Path) -> Vec<PathBuf> {
    let mut places = vec![data_dir.to_owned()];
    for path in children(data_dir) {
        if path.file_name().and_then(layout::replica_id).is_some() {
            places.extend(children(&path));
        } else {
            places.push(path);
        }
    }
    places.retain(|path| matches!(has_log(&FsDisk, path), Ok(true)));
    places.sort();
    places
}

/// What can be listed of the entries of `path`.
fn children(path: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}

/// Returns none if no replica has run in `path`.
fn read(path: &Path) -> Option<Directory> {
    let mut directory = Directory {
        identity: None,
        log: Err(String::new()),
        met: BTreeMap::new(),
    };
    let log = read_into(&mut directory, path).transpose()?;
    directory.log = log.map_err(|error| error.to_string());
    Some(directory)
}

/// Reads the small files into `directory` up to the first error, and then returns the log's end.
fn read_into(directory: &mut Directory, path: &Path) -> Result<Option<LogEnd>, Box<dyn Error>> {
    // ⚠ The log of an emptied replica that has bootstrapped again is not the cluster's log.
    if Lost::load(&FsDisk, path)?.is_some() {
        let reason = format!("{} says that it is not the original directory", Lost::FILE);
        return Err(reason.into());
    }
    directory.identity = Identity::of_replica(&FsDisk, path)?;
    let peers = KnownPeers::load(Arc::new(FsDisk), path)?;
    directory.met = peers.directories().clone();
    if !has_log(&FsDisk, path)? {
        return if directory.met.is_empty() {
            Ok(None)
        } else {
            Err("its log is gone".into())
        };
    }
    if directory.identity.is_none() {
        return Err(IdentityError::IdentityLost(path.to_owned()).into());
    }
    let restored = Log::read_state(&FsDisk, &path.join("log"))?;
    let (index, term) = restored.last();
    Ok(Some(LogEnd {
        last: (term, index),
        members: restored.in_force(),
        current_term: restored.hard_state.term,
    }))
}
