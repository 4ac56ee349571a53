//! The identity of a data directory, and its lock.

use std::any::Any;
use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::allocate::SPARE;
use super::files;
use super::known_peers;
use super::lease_note::LeaseNote;
use super::segment::parse_file_name;
use crate::env::Disk;
use crate::raft::NodeId;

const LOCK: &str = "LOCK";
const IDENTITY: &str = "identity.json";
/// What to do about a missing or empty data directory.
const NO_DATA: &str = "If this replica has run before, check the path and its volume; if its data is lost, use `telegraft admin \
                       replace ID --target URL`. Only a replica of a new cluster starts with --bootstrap";

/// The subdirectory with the log's segments.
const LOG: &str = "log";
/// When a replica is recovered as the only member, it appends this text and a random number to its cluster id.
const RECOVERED: &str = ".recovered-";

/// The cluster and replica that a data directory belongs to (`identity.json`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    /// The cluster.
    pub cluster_id: String,
    /// The replica.
    pub node_id: NodeId,
    /// A random id of the directory itself. If a replica comes back with another directory, it has forgotten
    /// its votes.
    pub directory_id: String,
}

/// Why a data directory cannot be used, or why a peer is refused.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The operating system reported an error.
    #[error("cannot {action} {path}: {source}")]
    Io {
        /// What failed, as "read".
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// `identity.json` or `peers.json` is damaged, or a later version wrote it.
    #[error("cannot understand {path}: {source}")]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        source: Box<dyn Error + Send + Sync>,
    },
    /// The directory does not exist.
    #[error("there is no data directory {0}. {NO_DATA}")]
    NoDirectory(PathBuf),
    /// The directory is empty.
    #[error("data directory {0} is empty. {NO_DATA}")]
    Empty(PathBuf),
    /// Another process has locked the directory.
    #[error("data directory {0} is in use by another process")]
    InUse(PathBuf),
    /// The directory has a log or known peers, but no identity.
    #[error("data directory {0} holds the files of a replica, but its {IDENTITY} is gone")]
    IdentityLost(PathBuf),
    /// The directory belongs to another cluster.
    #[error("data directory {directory} belongs to cluster {found}, not to {expected}")]
    OtherCluster {
        /// The data directory.
        directory: PathBuf,
        /// The cluster that the directory belongs to.
        found: String,
        /// The cluster of this process.
        expected: String,
    },
    /// The directory belongs to another replica.
    #[error("data directory {directory} belongs to node {found}, not to node {expected}")]
    OtherNode {
        /// The data directory.
        directory: PathBuf,
        /// The replica that the directory belongs to.
        found: NodeId,
        /// The id of this process.
        expected: NodeId,
    },
    /// The log is missing, but `peers.json` shows that the replica has run before. It has forgotten its votes.
    #[error("the log of data directory {0} is lost: replace this replica with a new one")]
    LogLost(PathBuf),
    /// The directory has an identity, but no log. Either the replica has never started, or its log is lost.
    #[error(
        "data directory {0} has no log: if this replica has never run, start it with --bootstrap again; \
         otherwise its log is lost"
    )]
    NoLog(PathBuf),
    /// A peer came back with another data directory.
    #[error(
        "node {peer} has data directory {presented}, but earlier it had {known}: it has \
         forgotten its votes, and must be replaced"
    )]
    OtherDirectory {
        /// The peer.
        peer: NodeId,
        /// The id of the peer's earlier directory.
        known: String,
        /// The id of the peer's current directory.
        presented: String,
    },
}

impl IdentityError {
    pub(super) fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> IdentityError {
        let path = path.to_owned();
        move |source| IdentityError::Io {
            action,
            path,
            source,
        }
    }
}

/// Holds the exclusive lock on a data directory until it is dropped.
#[derive(Debug)]
pub struct DirectoryLock {
    _lock: Box<dyn Any + Send + Sync>,
}

impl DirectoryLock {
    /// Locks a data directory without creating a file. Returns none if there is no lock file, so no replica is running.
    pub fn of_existing(disk: &dyn Disk, dir: &Path) -> Result<Option<Self>, IdentityError> {
        let names = disk.list(dir).map_err(IdentityError::io("list", dir))?;
        let has_file = names.iter().any(|name| name == LOCK);
        has_file.then(|| take_lock(disk, dir)).transpose()
    }
}

impl Identity {
    /// Reads the identity from a data directory; none if the directory has no log or no identity.
    ///
    /// # Errors
    /// The files cannot be read.
    pub fn of_replica(disk: &dyn Disk, dir: &Path) -> Result<Option<Identity>, IdentityError> {
        if !has_log(disk, dir)? {
            return Ok(None);
        }
        load_file(disk, dir, IDENTITY)
    }

    /// Returns the identity for a recovery, which makes this replica the only member of a new cluster. ⚠ The cluster id
    /// changes, so all replicas of the old cluster are refused, even those that this replica does not know.
    pub(crate) fn recovered(&self, seed: u64) -> Identity {
        let number: u32 = StdRng::seed_from_u64(seed).random();
        Identity {
            cluster_id: format!("{}{RECOVERED}{number:08x}", self.cluster_id),
            ..self.clone()
        }
    }

    /// Writes the identity durably.
    pub(crate) fn store(&self, disk: &dyn Disk, dir: &Path) -> Result<(), IdentityError> {
        store_file(disk, dir, IDENTITY, self)
    }

    /// Locks a data directory and reads its identity. With `bootstrap`, an empty or missing directory becomes the
    /// directory of this replica.
    ///
    /// The identity is written before the log. If the process crashes between the two, the next start with
    /// `bootstrap` keeps the identity and creates the log. `seed` determines the id of a new directory.
    ///
    /// # Errors
    /// Another process holds the lock, the directory belongs to another cluster or replica, it is incomplete, or
    /// the system reported an error.
    pub fn load_or_create(
        disk: &dyn Disk,
        dir: &Path,
        cluster_id: &str,
        node_id: NodeId,
        bootstrap: bool,
        seed: u64,
    ) -> Result<(Identity, DirectoryLock), IdentityError> {
        if bootstrap {
            disk.create_dir_all(dir)
                .map_err(IdentityError::io("create", dir))?;
        } else if matches!(disk.list(dir), Err(error) if error.kind() == io::ErrorKind::NotFound) {
            return Err(IdentityError::NoDirectory(dir.to_owned()));
        }
        let lock = take_lock(disk, dir)?;
        let has_log = has_log(disk, dir)?;
        let has_peers = files::read_whole(disk, &dir.join(known_peers::FILE))
            .map_err(IdentityError::io("read", &dir.join(known_peers::FILE)))?
            .is_some();
        let Some(identity) = load_file::<Identity>(disk, dir, IDENTITY)? else {
            if has_log || has_peers {
                return Err(IdentityError::IdentityLost(dir.to_owned()));
            }
            if !bootstrap {
                return Err(IdentityError::Empty(dir.to_owned()));
            }
            let identity = Identity {
                cluster_id: cluster_id.to_owned(),
                node_id,
                directory_id: random_id(seed),
            };
            // ⚠ A `lease.json` left by an earlier cluster would be wrong for the new cluster.
            LeaseNote::remove(disk, dir).map_err(IdentityError::io("clear", dir))?;
            identity.store(disk, dir)?;
            return Ok((identity, lock));
        };

        if !descends_from(&identity.cluster_id, cluster_id) {
            return Err(IdentityError::OtherCluster {
                directory: dir.to_owned(),
                found: identity.cluster_id,
                expected: cluster_id.to_owned(),
            });
        }
        if identity.node_id != node_id {
            return Err(IdentityError::OtherNode {
                directory: dir.to_owned(),
                found: identity.node_id,
                expected: node_id,
            });
        }
        if !has_log && has_peers {
            return Err(IdentityError::LogLost(dir.to_owned()));
        }
        if !has_log && !bootstrap {
            return Err(IdentityError::NoLog(dir.to_owned()));
        }
        // The names of the small files may not be durable yet: the process that made them may have been
        // killed before it synced the directory.
        disk.sync_dir(dir).map_err(IdentityError::io("sync", dir))?;
        Ok((identity, lock))
    }
}

/// Reads a small file of the data directory. Returns `None` if it does not exist.
pub(super) fn load_file<T: DeserializeOwned>(
    disk: &dyn Disk,
    dir: &Path,
    name: &str,
) -> Result<Option<T>, IdentityError> {
    let path = dir.join(name);
    let bytes = files::read_whole(disk, &path).map_err(IdentityError::io("read", &path))?;
    let fields = bytes.map(|bytes| files::decode_fields(&bytes)).transpose();
    fields.map_err(|error| IdentityError::Unreadable {
        path,
        source: Box::new(error),
    })
}

/// Replaces a small file of the data directory, atomically and durably.
pub(super) fn store_file(
    disk: &dyn Disk,
    dir: &Path,
    name: &str,
    content: &impl Serialize,
) -> Result<(), IdentityError> {
    files::replace(disk, dir, name, &files::encode_fields(content))
        .map_err(IdentityError::io("write", &dir.join(name)))
}

/// Whether the cluster with the id `cluster` is `origin`, or was recovered from it.
pub fn descends_from(cluster: &str, origin: &str) -> bool {
    let rest = cluster.strip_prefix(origin);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(RECOVERED))
}

/// Whether two cluster ids are equal, apart from recoveries.
pub fn have_same_origin(one: &str, other: &str) -> bool {
    one.split(RECOVERED).next() == other.split(RECOVERED).next()
}

fn take_lock(disk: &dyn Disk, dir: &Path) -> Result<DirectoryLock, IdentityError> {
    let path = dir.join(LOCK);
    match disk.lock(&path) {
        Ok(lock) => Ok(DirectoryLock { _lock: lock }),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            Err(IdentityError::InUse(dir.to_owned()))
        }
        Err(error) => Err(IdentityError::io("lock", &path)(error)),
    }
}

/// Whether the data directory `dir` has a log segment.
pub fn has_log(disk: &dyn Disk, dir: &Path) -> Result<bool, IdentityError> {
    let log = dir.join(LOG);
    match disk.list(&log) {
        Ok(names) => Ok(names.iter().any(|name| parse_file_name(name).is_some())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(IdentityError::io("list", &log)(error)),
    }
}

/// Whether a new replica may create a file or a directory with this name before it has a log.
pub fn precedes_log(name: &str) -> bool {
    [LOCK, IDENTITY, LOG, SPARE].contains(&name) || name.strip_suffix(".tmp") == Some(IDENTITY)
}

/// Returns 128 random bits in hexadecimal.
fn random_id(seed: u64) -> String {
    let id: u128 = StdRng::seed_from_u64(seed).random();
    format!("{id:032x}")
}
