//! `system-<name>.json`: what results keep of a system file.
//!
//! ⚠ The file's command may have tokens and passwords, so none of its text is stored.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::SCHEMA_VERSION;
use super::directory::ResultDir;
use super::error::ResultsError;
use crate::systems::{OPTIONAL_PARTS, SystemFile};

/// Identifies a system file and the build of its program.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SystemRecord {
    schema_version: u32,
    /// The system's name.
    pub name: String,
    /// The optional features that the file lists.
    pub has: Vec<String>,
    /// The hash of the file's text.
    pub xxh3: String,
    /// The hash of the content of each file of the program, by the hash of its path. It is `None`
    /// until the program has run or was uploaded, and in results of 0.2.0 and earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program_files: Option<BTreeMap<String, String>>,
}

impl SystemRecord {
    /// Describes a system file, without the files of its program.
    pub fn new(file: &SystemFile) -> SystemRecord {
        let features = OPTIONAL_PARTS.iter();
        let features = features.filter(|(_, promise)| file.has.contains(promise));
        SystemRecord {
            schema_version: SCHEMA_VERSION,
            name: file.name.clone(),
            has: features.map(|(name, _)| (*name).to_owned()).collect(),
            xxh3: hash(&file.text),
            program_files: None,
        }
    }
}

fn hash(text: &str) -> String {
    format!("{:016x}", xxh3_64(text.as_bytes()))
}

fn record_name(system: &str) -> String {
    format!("system-{system}.json")
}

/// Versions up to 0.2.0 stored a copy of the system file under this name, and no record.
fn copy_name(system: &str) -> String {
    format!("system-{system}.toml")
}

/// Whether `path` is a regular file. A link or a pipe in somebody else's results is not read.
fn is_regular(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|file| file.is_file())
}

impl ResultDir {
    /// Writes `system-<name>.json`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_system(&self, record: &SystemRecord) -> Result<(), ResultsError> {
        self.write_json(&record_name(&record.name), record)
    }

    /// Returns the file that describes a user's system.
    pub fn system_path(&self, system: &str) -> PathBuf {
        let [record, copy] = [record_name, copy_name].map(|name| self.path().join(name(system)));
        if !record.exists() && copy.exists() {
            copy
        } else {
            record
        }
    }

    /// Reads the record of a user's system; `None` if there is none. A record that is made from an
    /// older version's copy has only the name and the hash.
    ///
    /// # Errors
    /// The file cannot be read or parsed.
    pub fn read_system(&self, system: &str) -> Result<Option<SystemRecord>, ResultsError> {
        let path = self.system_path(system);
        if !is_regular(&path) {
            return Ok(None);
        }
        if path.ends_with(record_name(system)) {
            return self.read_json(&record_name(system)).map(Some);
        }
        Ok(Some(SystemRecord {
            name: system.to_owned(),
            xxh3: hash(&self.read(&copy_name(system))?),
            ..SystemRecord::default()
        }))
    }
}
