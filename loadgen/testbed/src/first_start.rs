//! Begins a new chat, for [`LocalOptions::needs_only_majority`].
//!
//! ⚠ Only an empty directory gets a new chat. Any other content may be a misplaced backup, or the
//! remains of a chat whose clients expect its messages. So a first start that fails leaves its
//! directory empty again. One that is killed cannot do that, so it keeps a marker until a replica
//! has a log. The marker lets the next start remove its files.

use std::any::Any;
use std::convert::Infallible;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use rand::TryRng as _;
use rand::rngs::SysRng;
use telegraft_cluster::env::{Disk, FsDisk};
use telegraft_cluster::log::{DirectoryLock, has_log, precedes_log};
use telegraft_cluster::raft::NodeId;

use super::ready::READY_POLL;
use super::{LocalError, LocalOptions, layout, restart};

/// The marker. A running start holds a lock on it. As a hidden file, it is no content.
const MARKER: &str = ".first-start";

/// A first start that has not succeeded yet. Dropping it removes the start's files, so its replicas must have ended.
#[derive(Debug)]
pub(super) struct FirstStart {
    data_dir: PathBuf,
    /// Whether the start has created `data_dir` itself.
    is_new_dir: bool,
    founders: NodeId,
    has_succeeded: bool,
    _lock: Box<dyn Any + Send + Sync>,
}

impl FirstStart {
    /// Claims the data directory, and gives the cluster a random id. Returns none if the directory has other
    /// content than the files of a killed first start.
    pub(super) fn claim(
        options: &mut LocalOptions,
        is_new_dir: bool,
    ) -> Result<Option<FirstStart>, LocalError> {
        let dir = &options.data_dir;
        let was_marked = dir.join(MARKER).exists();
        if !was_marked && !layout::content(dir)?.is_empty() {
            return Ok(None);
        }
        // ⚠ Of two simultaneous starts, only one gets the lock. The other must remove nothing.
        let lock = lock_marker(dir)?;
        if was_marked && !has_any_log(dir)? && !remove_killed_start(dir)? {
            return Ok(None);
        }
        if !layout::content(dir)?.is_empty() {
            remove_marker(dir)?;
            return Ok(None);
        }
        let first_start = FirstStart {
            data_dir: dir.clone(),
            is_new_dir,
            founders: options.replicas as NodeId,
            has_succeeded: false,
            _lock: lock,
        };
        let synced = FsDisk.sync_dir(dir);
        synced.map_err(LocalError::io(format!("sync {}", dir.display())))?;
        // ⚠ Clients tell a new chat from an earlier one at the same addresses only by its id.
        let random = SysRng.try_next_u64().map_err(io::Error::other);
        let random = random.map_err(LocalError::io("draw a cluster id"))?;
        options.cluster_id.get_or_insert(format!("{random:016x}"));
        Ok(Some(first_start))
    }

    /// Removes the marker once a replica has a log. Returns only with an error.
    pub(super) async fn watch_for_log(&self) -> Result<Infallible, LocalError> {
        while !has_any_log(&self.data_dir)? {
            tokio::time::sleep(READY_POLL).await;
        }
        remove_marker(&self.data_dir)?;
        std::future::pending().await
    }

    /// Keeps the files.
    pub(super) fn succeed(mut self) -> Result<(), LocalError> {
        self.has_succeeded = true;
        remove_marker(&self.data_dir)
    }
}

impl Drop for FirstStart {
    fn drop(&mut self) {
        let dir = &self.data_dir;
        if self.has_succeeded {
            return;
        }
        // ⚠ A leader may have acknowledged writes already. The next start then continues this one.
        if restart::has_data(dir) {
            let _ = remove_marker(dir);
            return;
        }
        // Ignore errors: most of these files may not exist yet, and the next start names any that remain.
        // The marker may be gone, and the process may be killed during this cleanup too.
        let _lock = lock_marker(dir);
        for id in 1..=self.founders {
            let _ = fs::remove_dir_all(layout::replica_dir(dir, id));
            let _ = fs::remove_file(layout::stderr_file(dir, id));
        }
        let _ = fs::remove_file(dir.join(layout::NEW_FILE));
        let _ = fs::remove_file(layout::path(dir));
        let _ = remove_marker(dir);
        if self.is_new_dir {
            let _ = fs::remove_dir(dir);
        }
    }
}

/// Locks the marker, and creates it if it is missing.
fn lock_marker(dir: &Path) -> Result<Box<dyn Any + Send + Sync>, LocalError> {
    let marker = dir.join(MARKER);
    FsDisk.lock(&marker).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => {
            LocalError::unavailable(format!("another cluster is starting in {}", dir.display()))
        }
        _ => LocalError::io(format!("create {}", marker.display()))(error),
    })
}

/// ⚠ The removal must be durable, or a chat that loses its directories could begin afresh.
fn remove_marker(dir: &Path) -> Result<(), LocalError> {
    let marker = dir.join(MARKER);
    match fs::remove_file(&marker) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed
            .and_then(|()| FsDisk.sync_dir(dir))
            .map_err(LocalError::io(format!("remove {}", marker.display()))),
    }
}

fn has_any_log(dir: &Path) -> Result<bool, LocalError> {
    let content = layout::content(dir)?;
    let mut ids = content.iter().filter_map(|name| layout::replica_id(name));
    Ok(ids.any(|id| has_log(&FsDisk, &layout::replica_dir(dir, id)).is_ok_and(|has| has)))
}

/// Removes the files of a killed first start. Returns false, and removes nothing, if `dir` has other content too.
fn remove_killed_start(dir: &Path) -> Result<bool, LocalError> {
    let content = layout::content(dir)?;
    // A replica may outlive its launcher for a moment.
    let mut locks = Vec::new();
    for name in &content {
        let path = dir.join(name);
        if layout::replica_id(name).is_some() && path.is_dir() {
            let lock = DirectoryLock::of_existing(&FsDisk, &path);
            locks.push(lock.map_err(|error| LocalError::unavailable(error.to_string()))?);
            if !is_unused(&path) {
                return Ok(false);
            }
        } else if !layout::is_launchers_file(name) {
            return Ok(false);
        }
    }
    for path in content.iter().map(|name| dir.join(name)) {
        let removed = if path.is_dir() {
            fs::remove_dir_all(&path)
        } else {
            fs::remove_file(&path)
        };
        removed.map_err(LocalError::io(format!("remove {}", path.display())))?;
    }
    Ok(true)
}

/// Whether a directory holds only what a replica writes before its log.
fn is_unused(directory: &Path) -> bool {
    let is_expected = |entry: fs::DirEntry| {
        entry.file_name().to_str().is_some_and(precedes_log)
            && entry
                .file_type()
                .is_ok_and(|kind| kind.is_file() || (kind.is_dir() && is_unused(&entry.path())))
    };
    fs::read_dir(directory)
        .is_ok_and(|mut entries| entries.all(|entry| entry.is_ok_and(is_expected)))
}
