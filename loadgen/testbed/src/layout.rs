//! `cluster.json`: records the addresses of a data directory's replicas.
//!
//! The replicas' logs contain their peers' addresses, so a restarted cluster must use the same
//! ones.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use telegraft_cluster::raft::NodeId;

use super::LocalError;

const FILE: &str = "cluster.json";
/// The next version of the file, while it is written.
pub(super) const NEW_FILE: &str = "cluster.json.new";
const SCHEMA_VERSION: u32 = 1;

#[derive(Deserialize)]
struct Version {
    schema_version: u32,
}

#[derive(Debug, Serialize, Deserialize)]
struct Layout {
    schema_version: u32,
    /// The replicas with which the cluster began.
    replicas: Vec<RecordedReplica>,
    /// The replicas that joined later. Earlier Telegraft versions do not start them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    joined: Vec<RecordedReplica>,
    /// The replicas that were removed. After a restore, the logs overrule it (`restart/`).
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    removed: BTreeSet<NodeId>,
}

/// The replicas in a data directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct KnownReplicas {
    /// The addresses of the replicas with which the cluster began, from number 1.
    pub(super) founders: Vec<Addresses>,
    /// The addresses of the replicas that joined later.
    pub(super) joined: BTreeMap<NodeId, Addresses>,
    /// The ids of the replicas that were removed.
    pub(super) removed: BTreeSet<NodeId>,
}

impl KnownReplicas {
    /// The ids of all present and past replicas.
    pub(super) fn ids(&self) -> BTreeSet<NodeId> {
        let founders = 1..=self.founders.len() as NodeId;
        let later = self.joined.keys().chain(&self.removed).copied();
        founders.chain(later).collect()
    }

    /// Records that a replica is a member at these addresses.
    pub(super) fn admit(&mut self, id: NodeId, addresses: Addresses) {
        self.removed.remove(&id);
        match (1..)
            .zip(&mut self.founders)
            .find(|(founder, _)| *founder == id)
        {
            Some((_, recorded)) => *recorded = addresses,
            None => self.joined.extend([(id, addresses)]),
        }
    }

    /// Records that a replica is not a member any more.
    pub(super) fn retire(&mut self, id: NodeId) {
        self.joined.remove(&id);
        self.removed.insert(id);
    }
}

/// A replica in the file.
#[derive(Debug, Serialize, Deserialize)]
struct RecordedReplica {
    id: NodeId,
    listen: SocketAddr,
    peer_listen: SocketAddr,
}

/// Reads the addresses of the replicas in `dir`, whose cluster must have begun with `replicas` replicas. Returns `None`
/// if there is no `cluster.json`.
pub(super) fn load(dir: &Path, replicas: usize) -> Result<Option<KnownReplicas>, LocalError> {
    let path = path(dir);
    let invalid = |source| LocalError::Layout {
        path: path.clone(),
        source,
    };
    let bytes = match fs::read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(LocalError::io(format!("read {}", path.display()))(error)),
    };
    // The version is checked first, because later versions may have other fields.
    let Version { schema_version } = serde_json::from_slice(&bytes).map_err(invalid)?;
    if schema_version > SCHEMA_VERSION {
        return Err(LocalError::LaterLayout {
            path,
            found: schema_version,
            known: SCHEMA_VERSION,
        });
    }
    let layout: Layout = serde_json::from_slice(&bytes).map_err(invalid)?;
    check(&layout, &path, replicas)?;
    let addresses = |recorded: &RecordedReplica| Addresses {
        listen: recorded.listen,
        peer_listen: recorded.peer_listen,
    };
    let joined = layout.joined.iter();
    Ok(Some(KnownReplicas {
        founders: layout.replicas.iter().map(addresses).collect(),
        joined: joined
            .map(|recorded| (recorded.id, addresses(recorded)))
            .collect(),
        removed: layout.removed,
    }))
}

/// Writes the addresses of the replicas in `dir`.
pub(super) fn store(dir: &Path, known: &KnownReplicas) -> Result<(), LocalError> {
    let recorded = |(id, addresses): (NodeId, &Addresses)| RecordedReplica {
        id,
        listen: addresses.listen,
        peer_listen: addresses.peer_listen,
    };
    let joined = known.joined.iter().map(|(id, addresses)| (*id, addresses));
    let layout = Layout {
        schema_version: SCHEMA_VERSION,
        replicas: (1..).zip(&known.founders).map(recorded).collect(),
        joined: joined.map(recorded).collect(),
        removed: known.removed.clone(),
    };
    let text = serde_json::to_vec_pretty(&layout).expect("a layout is plain data");
    write_durably(dir, &path(dir), &text)
        .map_err(LocalError::io(format!("write {}", path(dir).display())))
}

/// The path of `cluster.json` in `dir`.
pub(super) fn path(dir: &Path) -> PathBuf {
    dir.join(FILE)
}

/// The path of a replica's data directory in `dir`.
pub(super) fn replica_dir(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(format!("node-{id}"))
}

/// The path of the file in `dir` that gets a replica's standard error.
pub(super) fn stderr_file(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(format!("node-{id}.log"))
}

/// The sorted names in `dir` that are content.
pub(super) fn content(dir: &Path) -> Result<Vec<OsString>, LocalError> {
    let entries = fs::read_dir(dir).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.map_err(LocalError::io(format!("list {}", dir.display())))?;
    let mut names: Vec<OsString> = entries.iter().map(fs::DirEntry::file_name).collect();
    names.retain(|name| is_content(name));
    names.sort();
    Ok(names)
}

/// Whether a directory with this entry is not empty. File managers and file systems create the other entries.
pub(super) fn is_content(name: &OsStr) -> bool {
    !name.as_encoded_bytes().starts_with(b".") && name != "lost+found"
}

/// Whether this is the name of a file that the launcher writes.
pub(super) fn is_launchers_file(name: &OsStr) -> bool {
    let replica = name.to_str().and_then(|name| name.strip_suffix(".log"));
    name == FILE
        || name == NEW_FILE
        || replica.is_some_and(|name| replica_id(name.as_ref()).is_some())
}

/// The replica whose data directory has exactly this name.
pub(super) fn replica_id(name: &OsStr) -> Option<NodeId> {
    let number = name.to_str()?.strip_prefix("node-")?;
    let id: NodeId = number.parse().ok()?;
    (id.to_string() == number).then_some(id)
}

/// The addresses at which clients and peers reach a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Addresses {
    pub(super) listen: SocketAddr,
    pub(super) peer_listen: SocketAddr,
}

/// Writes the file so that it survives a power failure. The replicas' logs survive one too, and
/// they contain these addresses.
fn write_durably(dir: &Path, path: &Path, text: &[u8]) -> io::Result<()> {
    let new = dir.join(NEW_FILE);
    let mut file = File::create(&new)?;
    file.write_all(text)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    File::open(dir)?.sync_all()
}

fn check(layout: &Layout, path: &Path, replicas: usize) -> Result<(), LocalError> {
    if layout.replicas.len() != replicas {
        return Err(LocalError::invalid(format!(
            "{} is of a cluster of {} replicas, not of {replicas}: give that number, or another \
             directory",
            path.display(),
            layout.replicas.len(),
        )));
    }
    if !(1..)
        .zip(&layout.replicas)
        .all(|(id, recorded)| recorded.id == id)
    {
        let text = format!("{}: the replicas are not numbered from 1", path.display());
        return Err(LocalError::invalid(text));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORMAT_1: &str = r#"{
  "schema_version": 1,
  "replicas": [
    {
      "id": 1,
      "listen": "127.0.0.1:8351",
      "peer_listen": "127.0.0.1:9351"
    }
  ]
}"#;

    fn load_text(text: &str) -> Result<Option<KnownReplicas>, String> {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(path(dir.path()), text).expect("it is writable");
        load(dir.path(), 1).map_err(|error| error.to_string())
    }

    #[test]
    fn only_an_exact_name_is_that_of_a_replica() {
        assert_eq!(replica_id("node-12".as_ref()), Some(12));
        for name in [
            "node-1.log",
            "node-1.old",
            "node-01",
            "node-+1",
            "node-",
            "old-node-1",
        ] {
            assert_eq!(replica_id(name.as_ref()), None, "{name}");
        }
    }

    #[test]
    fn the_first_format_is_read_and_a_later_one_is_refused_with_its_version() {
        let known = load_text(FORMAT_1).expect("it is read").expect("it exists");
        assert_eq!(known.founders[0].listen.port(), 8351);
        assert_eq!(known.founders[0].peer_listen.port(), 9351);
        assert!(known.joined.is_empty() && known.removed.is_empty());
        let later = r#"{"schema_version": 2, "members": []}"#;
        let error = load_text(later).expect_err("it is of a later version");
        for part in [
            "cluster.json",
            "a later telegraft wrote this",
            "schema_version 2",
        ] {
            assert!(error.contains(part), "{part:?} is not in: {error}");
        }
    }
}
