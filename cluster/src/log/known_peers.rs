//! Remembers the data directory of each peer.
//!
//! A peer that comes back with another directory has forgotten its votes. It could vote twice in one
//! term, so it is refused.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::identity::{IdentityError, load_file, store_file};
use crate::env::Disk;
use crate::raft::NodeId;

pub(super) const FILE: &str = "peers.json";

/// The id of the data directory with which each peer first connected (`peers.json`).
#[derive(Debug)]
pub struct KnownPeers {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    /// The id of each peer's directory.
    directories: BTreeMap<NodeId, String>,
}

impl KnownPeers {
    /// Reads the known peers from a data directory. Without a `peers.json`, there are none yet.
    ///
    /// # Errors
    /// The file cannot be read or understood.
    pub fn load(disk: Arc<dyn Disk>, dir: &Path) -> Result<Self, IdentityError> {
        let directories = load_file(disk.as_ref(), dir, FILE)?.unwrap_or_default();
        Ok(KnownPeers {
            disk,
            dir: dir.to_owned(),
            directories,
        })
    }

    /// Checks that a known peer still has the same data directory. Records a new peer durably.
    ///
    /// # Errors
    /// [`IdentityError::OtherDirectory`] if the peer has another directory, or an error of the system.
    pub fn check_or_record(
        &mut self,
        peer: NodeId,
        directory_id: &str,
    ) -> Result<(), IdentityError> {
        match self.directories.get(&peer) {
            Some(known) if known == directory_id => return Ok(()),
            Some(known) => {
                return Err(IdentityError::OtherDirectory {
                    peer,
                    known: known.clone(),
                    presented: directory_id.to_owned(),
                });
            }
            None => {}
        }
        let mut directories = self.directories.clone();
        directories.insert(peer, directory_id.to_owned());
        self.replace(directories)
    }

    /// The id of each known peer's directory.
    #[must_use]
    pub fn directories(&self) -> &BTreeMap<NodeId, String> {
        &self.directories
    }

    /// Durably records the directory ids that another replica reports. Returns whether one of them replaced a different
    /// id for the same peer.
    ///
    /// # Errors
    /// An error of the system.
    pub fn believe(&mut self, theirs: &BTreeMap<NodeId, String>) -> Result<bool, IdentityError> {
        let mut directories = self.directories.clone();
        let mut is_corrected = false;
        for (peer, directory_id) in theirs {
            let before = directories.insert(*peer, directory_id.clone());
            is_corrected |= before.is_some_and(|before| before != *directory_id);
        }
        if directories != self.directories {
            self.replace(directories)?;
        }
        Ok(is_corrected)
    }

    fn replace(&mut self, directories: BTreeMap<NodeId, String>) -> Result<(), IdentityError> {
        store_file(self.disk.as_ref(), &self.dir, FILE, &directories)?;
        self.directories = directories;
        Ok(())
    }
}
