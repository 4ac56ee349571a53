//! The names of the users who have joined through the dashboard. The chat has no route from an id
//! to a name, so a file in the data directory keeps them for the next start.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use telegraft_cluster::say;
use tempfile::NamedTempFile;

use super::join;

/// A JSON array of names. ⚠ It has no ids, because a restored chat may give them to other users.
const FILE: &str = "dashboard-users.json";
/// The most users whose names the dashboard knows.
const MAX_NAMES: usize = 200;

pub(in crate::cluster) struct Names {
    data_dir: PathBuf,
    pub(super) by_id: BTreeMap<u64, String>,
}

impl Names {
    /// Reads the names in `data_dir`, and asks the replica at `url` for their ids.
    pub(in crate::cluster) async fn load(data_dir: &Path, url: &str) -> Names {
        // Without the file, the dashboard shows numbers until the users join again.
        let bytes = fs::read(data_dir.join(FILE)).unwrap_or_default();
        let stored: Vec<String> = serde_json::from_slice(&bytes).unwrap_or_default();
        let mut by_id = BTreeMap::new();
        for name in stored.into_iter().take(MAX_NAMES) {
            match join::find_user(url, &name).await {
                Ok(id) => by_id.extend([(id, name)]),
                Err(join::Error::Request(error)) if error.status() == Some(404) => {}
                // Each further request could take its whole time limit too.
                Err(_) => break,
            }
        }
        Names {
            data_dir: data_dir.to_owned(),
            by_id,
        }
    }

    pub(super) fn insert(&mut self, id: u64, name: String) {
        if self.by_id.insert(id, name).is_some() {
            return;
        }
        if self.by_id.len() > MAX_NAMES {
            self.by_id.pop_first();
        }
        if let Err(error) = self.store() {
            say!(
                "telegraft: cannot write {FILE}, so a restart forgets the dashboard's names: {error}"
            );
        }
    }

    /// Replaces the file. Only its owner can read it.
    fn store(&self) -> io::Result<()> {
        let file = NamedTempFile::new_in(&self.data_dir)?;
        let names: Vec<&String> = self.by_id.values().collect();
        fs::write(&file, serde_json::to_vec(&names)?)?;
        file.persist(self.data_dir.join(FILE))?;
        Ok(())
    }
}
