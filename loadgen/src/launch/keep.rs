//! Keeps the replicas' data after a failed run. Disks in memory vanish with the cluster, so their
//! content is copied first.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// The directory for the copies, in the directory for the replicas' data.
const KEPT: &str = "kept";

/// Copies `data_dir/node-<id>` of all replicas into `data_dir/kept`, and returns that directory.
///
/// # Errors
/// When a file cannot be copied.
pub(super) fn copy_replica_data(data_dir: &Path, replicas: usize) -> io::Result<PathBuf> {
    for id in 1..=replicas {
        let name = format!("node-{id}");
        copy(&data_dir.join(&name), &data_dir.join(KEPT).join(&name))?;
    }
    Ok(data_dir.join(KEPT))
}

/// Copies a directory with its files and directories. Skips everything else, such as symbolic
/// links.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let kind = entry.file_type()?;
        let to = to.join(entry.file_name());
        if kind.is_dir() {
            copy(&entry.path(), &to)?;
        } else if kind.is_file() {
            fs::copy(entry.path(), &to)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_data_of_all_replicas_is_copied() {
        let dir = tempfile::tempdir().expect("a directory");
        let log = dir.path().join("node-2/log");
        fs::create_dir_all(&log).expect("it is made");
        fs::create_dir_all(dir.path().join("node-1")).expect("it is made");
        fs::write(log.join("1.seg"), "entries").expect("it is written");
        copy_replica_data(dir.path(), 2).expect("it is copied");
        let kept = fs::read_to_string(dir.path().join("kept/node-2/log/1.seg"));
        assert_eq!(kept.expect("the file was copied"), "entries");
        assert!(dir.path().join("kept/node-1").is_dir());
        assert!(
            copy_replica_data(dir.path(), 3).is_err(),
            "there are two replicas"
        );
    }
}
