//! Begins a new chat, for [`LocalOptions::needs_only_majority`].
//!
//! ⚠ Only an empty directory gets a new chat. Any other content may be a misplaced backup, or the
//! remains of a chat whose clients expect its messages. So a first start that fails must leave its
//! directory empty again.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;

use rand::TryRng as _;
use rand::rngs::SysRng;

use super::{LocalError, LocalOptions, layout, restart};
use crate::raft::NodeId;

/// A first start that has not succeeded yet. Dropping it removes the start's files, so its replicas must have ended.
#[derive(Debug)]
pub(super) struct FirstStart {
    data_dir: PathBuf,
    /// Whether the start has created `data_dir` itself.
    is_new_dir: bool,
    founders: NodeId,
    has_succeeded: bool,
}

impl FirstStart {
    /// Claims the data directory, and gives the cluster a random id. Returns none if the directory is not empty.
    pub(super) fn claim(
        options: &mut LocalOptions,
        is_new_dir: bool,
    ) -> Result<Option<FirstStart>, LocalError> {
        if !layout::content(&options.data_dir)?.is_empty() {
            return Ok(None);
        }
        // ⚠ Of two simultaneous starts, only one can create this file. The other must remove nothing.
        let claim = layout::stderr_file(&options.data_dir, 1);
        File::create_new(&claim).map_err(LocalError::io(format!("create {}", claim.display())))?;
        let first_start = FirstStart {
            data_dir: options.data_dir.clone(),
            is_new_dir,
            founders: options.replicas as NodeId,
            has_succeeded: false,
        };
        // ⚠ Clients tell a new chat from an earlier one at the same addresses only by its id.
        let random = SysRng.try_next_u64().map_err(io::Error::other);
        let random = random.map_err(LocalError::io("draw a cluster id"))?;
        options.cluster_id.get_or_insert(format!("{random:016x}"));
        Ok(Some(first_start))
    }

    /// Keeps the files.
    pub(super) fn succeed(mut self) {
        self.has_succeeded = true;
    }
}

impl Drop for FirstStart {
    fn drop(&mut self) {
        let dir = &self.data_dir;
        // ⚠ A leader may have acknowledged writes already. The next start then continues this one.
        if self.has_succeeded || restart::has_data(dir) {
            return;
        }
        // Ignore errors: most of these files may not exist yet, and the next start names any that remain.
        for id in 1..=self.founders {
            let _ = fs::remove_dir_all(layout::replica_dir(dir, id));
            let _ = fs::remove_file(layout::stderr_file(dir, id));
        }
        let _ = fs::remove_file(dir.join(layout::NEW_FILE));
        let _ = fs::remove_file(layout::path(dir));
        if self.is_new_dir {
            let _ = fs::remove_dir(dir);
        }
    }
}
