//! The lock that lets only one process write into a result directory.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process;

use rustix::io::Errno;
use telegraft_types::say;

use super::environment::host;
use super::error::ResultsError;

/// The name of the lock file. It names the process that holds the lock, and that process removes it
/// afterwards.
const FILE: &str = "in-use";

/// The most characters of [`FILE`] that an error quotes.
const MAX_SHOWN: usize = 100;

/// The lock on a result directory. The kernel releases it when the process ends, even by SIGKILL.
#[derive(Debug)]
pub(super) struct DirectoryLock {
    path: PathBuf,
    _file: File,
}

impl DirectoryLock {
    /// Locks `directory`. If the file system has no locks, this prints a warning and succeeds.
    ///
    /// # Errors
    /// Another process holds the lock, or the directory cannot be written to.
    pub(super) fn take(directory: &Path) -> Result<DirectoryLock, ResultsError> {
        let path = directory.join(FILE);
        let lock_error = || ResultsError::io("lock", &path);
        loop {
            let mut options = File::options();
            let options = options.read(true).write(true).create(true).truncate(false);
            let mut file = options.open(&path).map_err(lock_error())?;
            match file.try_lock() {
                Ok(()) => {}
                Err(TryLockError::WouldBlock) => {
                    let reason = format!("{} uses it: wait until it ends", holder(&path));
                    let busy = io::Error::new(ErrorKind::ResourceBusy, reason);
                    return Err(ResultsError::io("write results into", directory)(busy));
                }
                Err(TryLockError::Error(error)) if has_no_locks(&error) => say!(
                    "The file system of {} has no locks ({error}): let no other telegraft write \
                     there meanwhile.",
                    directory.display()
                ),
                Err(TryLockError::Error(error)) => return Err(lock_error()(error)),
            }
            // The last holder may have removed the file after this process opened it. Then another
            // process can lock a new file.
            if is_same_file(&file, &path).map_err(lock_error())? {
                // The holder's name serves only another process's error message, so a failed write
                // is ignored.
                let _ = file.set_len(0);
                let _ = writeln!(file, "process {} on {}", process::id(), host());
                return Ok(DirectoryLock { path, _file: file });
            }
        }
    }
}

impl Drop for DirectoryLock {
    fn drop(&mut self) {
        // Ignore a failure to remove the file: it is then unlocked and harmless.
        let _ = fs::remove_file(&self.path);
    }
}

/// Returns the lock holder's name from the locked file.
fn holder(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap_or_default();
    let line = text.lines().next().unwrap_or_default();
    let name: String = line
        .chars()
        .filter(|c| !c.is_control())
        .take(MAX_SHOWN)
        .collect();
    if name.is_empty() {
        // The holder has not written its name yet.
        return "another process".to_owned();
    }
    name
}

/// Whether `file` is the file at `path`.
fn is_same_file(file: &File, path: &Path) -> io::Result<bool> {
    let opened = file.metadata()?;
    match fs::metadata(path) {
        Ok(current) => Ok((current.dev(), current.ino()) == (opened.dev(), opened.ino())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Whether the error means that the file system has no locks. Some network file systems have none.
fn has_no_locks(error: &io::Error) -> bool {
    let known = [Errno::NOLCK, Errno::OPNOTSUPP, Errno::NOSYS];
    Errno::from_io_error(error).is_some_and(|errno| known.contains(&errno))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::thread;

    use super::*;

    #[test]
    fn the_lock_stays_exclusive_while_its_file_is_removed_and_recreated() {
        let dir = tempfile::tempdir().expect("a directory");
        let holders = AtomicU32::new(0);
        thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    let mut taken = 0;
                    while taken < 100 {
                        if let Ok(lock) = DirectoryLock::take(dir.path()) {
                            assert_eq!(holders.fetch_add(1, Ordering::SeqCst), 0);
                            taken += 1;
                            thread::yield_now();
                            holders.fetch_sub(1, Ordering::SeqCst);
                            drop(lock);
                        }
                    }
                });
            }
        });
        assert!(!dir.path().join(FILE).exists());
    }
}
