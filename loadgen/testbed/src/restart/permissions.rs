//! Finds the commands that let this user read the replicas' directories.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::process::{getegid, geteuid};
use telegraft_types::shell_word;

use super::directory::Directories;
use crate::layout::replica_dir;

/// Returns a shell command for each of the `directories` that this user may not read.
pub(super) fn repairs(data_dir: &Path, directories: &Directories) -> Vec<String> {
    let denied = directories.iter().filter(|(_, found)| found.is_denied());
    denied
        .map(|(number, _)| repair(&replica_dir(data_dir, *number)))
        .collect()
}

fn repair(path: &Path) -> String {
    // `chown -R` does not follow a symbolic link.
    let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    if has_other_owner(&path) {
        let (user, group) = (geteuid().as_raw(), getegid().as_raw());
        format!("sudo chown -R {user}:{group} {}", shell_word(&path))
    } else {
        format!("chmod -R u+rwX {}", shell_word(&path))
    }
}

/// Whether `path`, or anything visible below it, belongs to another user.
fn has_other_owner(path: &Path) -> bool {
    let Ok(metadata) = path.symlink_metadata() else {
        return false;
    };
    let mut entries = fs::read_dir(path).into_iter().flatten().flatten();
    metadata.uid() != geteuid().as_raw()
        || (metadata.is_dir() && entries.any(|entry| has_other_owner(&entry.path())))
}
