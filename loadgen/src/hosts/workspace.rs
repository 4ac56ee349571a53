//! An agent's directory, which has its certificates, the user's programs, and the data of its
//! replicas.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;

/// How often to try to remove the directory. A job that is ending may still write into it.
const REMOVAL_ATTEMPTS: usize = 10;

/// A shell script that waits for the end of its input, and then removes the directory that its
/// argument names. It first gives the replicas a second to die, because they may still write.
const SWEEPER: &str = r#"read -r line; if [ -e "$1" ]; then sleep 1; rm -rf -- "$1"; fi"#;

/// A directory that is locked as long as its agent lives.
#[derive(Debug)]
pub(super) struct Workspace {
    path: PathBuf,
    _lock: File,
    /// Removes the directory if the agent is killed. Only the agent holds its input open.
    sweeper: Mutex<Child>,
}

impl Workspace {
    /// Creates a directory in `parent`. Also removes the directories of this machine's agents that
    /// ended together with their sweepers, as in a crash of the machine.
    pub(super) fn create(parent: &Path) -> io::Result<Workspace> {
        // Machines may share `parent` without sharing its locks.
        let host = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let prefix = format!("agent-{}@", host.trim().replace('/', "_"));
        // Locking the parent keeps other agents from removing the new directory before it is
        // locked. If the file system has no locks, nothing is removed.
        let parent_lock = File::open(parent)?;
        if parent_lock.lock().is_ok() {
            for entry in fs::read_dir(parent)?.flatten() {
                let is_ours = entry.file_name().to_string_lossy().starts_with(&prefix);
                if is_ours
                    && File::open(entry.path()).is_ok_and(|directory| directory.try_lock().is_ok())
                {
                    drop(fs::remove_dir_all(entry.path()));
                }
            }
        }
        let path = tempfile::TempDir::with_prefix_in(&prefix, parent)?.keep();
        let lock = File::open(&path)?;
        drop(lock.try_lock());
        let sweeper = Command::new("sh")
            .args(["-c", SWEEPER, "telegraft-sweeper"])
            .arg(&path)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        Ok(Workspace {
            path,
            _lock: lock,
            sweeper: Mutex::new(sweeper),
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the path for a cluster's kept data. It is outside the agent's directory, so it
    /// survives the clean-up.
    pub(super) fn kept_dir(&self, cluster_id: &str) -> PathBuf {
        self.path.with_file_name(format!("kept-{cluster_id}"))
    }

    /// Closes the sweeper's input, and waits for it to exit. Process 1 of a container may never
    /// reap an orphan.
    pub(super) fn reap_sweeper(&self) {
        drop(crate::threads::lock(&self.sweeper).wait());
    }

    pub(super) fn remove(&self) {
        for _ in 0..REMOVAL_ATTEMPTS {
            if fs::remove_dir_all(&self.path).is_ok() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_directory_of_an_agent_that_has_ended_is_removed() {
        let parent = tempfile::tempdir().unwrap();
        let living = Workspace::create(parent.path()).unwrap();
        let killed = Workspace::create(parent.path()).unwrap();
        let left = killed.path().to_owned();
        let kept_dir = killed.kept_dir("c");
        fs::create_dir(&kept_dir).unwrap();
        killed._lock.unlock().unwrap();
        Workspace::create(parent.path()).unwrap();
        assert_eq!(
            [living.path(), &left, &kept_dir].map(Path::exists),
            [true, false, true]
        );
    }
}
