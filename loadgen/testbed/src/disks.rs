//! Disks of a limited size, as file systems in memory. They and their contents are removed when the
//! cluster is dropped.
//!
//! A killed launcher leaves its mounts behind. Their names contain its process id, so the next
//! launcher that creates disks can unmount them.

use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, fallocate, statvfs};
use rustix::io::Errno;
use rustix::mount::{MountFlags, UnmountFlags, mount, mount_remount, unmount};

use super::LocalError;

/// The size of a replica's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskLimit {
    /// The size in bytes. The system rounds it up to whole pages. A replica needs space for two log
    /// segments and one more megabyte.
    pub bytes: u64,
}

/// The file that fills a disk.
const FILLER: &str = "filler";
/// The most free bytes that the filler takes. A larger disk shrinks first, because gigabytes would take seconds and much memory.
const MOST_FILLED: u64 = 64 << 20;
/// The bytes that the filler allocates at once. An allocation that finds too little space is undone completely.
const FILL_STEP: u64 = 1 << 20;
/// The most allocations for one fill. The last ones compete with a replica that still writes.
const FILL_ATTEMPTS: usize = 100_000;
/// The prefix of our mounts' names. The launcher's process id follows.
const SOURCE: &str = "telegraft-disk-";

/// Checks whether this process can create disks of a limited size.
///
/// # Errors
/// If the system refuses the mount.
pub fn can_mount() -> Result<(), LocalError> {
    let name = format!("telegraft-can-mount-{}", std::process::id());
    let dir = std::env::temp_dir().join(name);
    let mounted = SmallDisk::mount(&dir, DiskLimit { bytes: 1 << 20 });
    let result = mounted.map(drop);
    // Another thread may be running the same check and may have removed the directory or mounted on
    // it.
    let _ = fs::remove_dir(&dir);
    result
}

/// A file system in memory. Dropping this unmounts it.
#[derive(Debug)]
pub(super) struct SmallDisk {
    path: PathBuf,
    limit: DiskLimit,
}

impl SmallDisk {
    /// Mounts a disk at `path`, hiding what that directory contains.
    pub(super) fn mount(path: &Path, limit: DiskLimit) -> Result<Self, LocalError> {
        let dir = path.display();
        fs::create_dir_all(path).map_err(LocalError::io(format!("make the directory {dir}")))?;
        let source = format!("{SOURCE}{}", std::process::id());
        let size =
            CString::new(format!("size={}", limit.bytes)).expect("a number has no zero byte");
        mount(source, path, "tmpfs", MountFlags::empty(), &*size)
            .map_err(io::Error::from)
            .map_err(LocalError::io(format!(
                "mount a tmpfs on {dir}, which needs the right to mount"
            )))?;
        Ok(SmallDisk {
            path: path.to_owned(),
            limit,
        })
    }

    /// Fills the disk completely.
    pub(super) fn fill(&self) -> Result<(), LocalError> {
        let filled = || -> io::Result<()> {
            let file = File::options()
                .create(true)
                .append(true)
                .open(self.filler())?;
            let disk = statvfs(&self.path)?;
            let excess = (disk.f_bavail * disk.f_frsize).saturating_sub(MOST_FILLED);
            if excess > 0 {
                // If the system refuses this, the filler takes all the space.
                let _ = self.resize(disk.f_blocks * disk.f_frsize - excess);
            }
            let mut last = Ok(());
            for _ in 0..FILL_ATTEMPTS {
                let free = statvfs(&self.path)?;
                let bytes = (free.f_bavail * free.f_frsize).min(FILL_STEP);
                if bytes == 0 {
                    return Ok(());
                }
                let length = file.metadata()?.len();
                last = fallocate(&file, FallocateFlags::empty(), length, bytes);
                match last {
                    // The replica has taken some of the space, so less is left now.
                    Ok(()) | Err(Errno::NOSPC | Errno::INTR) => {}
                    Err(error) => return Err(error.into()),
                }
            }
            Ok(last?)
        };
        filled().map_err(self.cannot("fill"))
    }

    /// Frees the space that [`fill`](Self::fill) has taken.
    pub(super) fn free(&self) -> Result<(), LocalError> {
        let freed = || -> io::Result<()> {
            let disk = statvfs(&self.path)?;
            if disk.f_blocks * disk.f_frsize < self.limit.bytes {
                self.resize(self.limit.bytes)?;
            }
            match fs::remove_file(self.filler()) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
                removed => removed,
            }
        };
        freed().map_err(self.cannot("free"))
    }

    fn resize(&self, bytes: u64) -> Result<(), Errno> {
        mount_remount(&self.path, MountFlags::empty(), format!("size={bytes}"))
    }

    fn filler(&self) -> PathBuf {
        self.path.join(FILLER)
    }

    fn cannot(&self, action: &str) -> impl FnOnce(io::Error) -> LocalError {
        LocalError::io(format!("{action} the disk at {}", self.path.display()))
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A detached mount disappears even if a process still uses it. Errors are ignored, because
        // nobody could handle them.
        let _ = unmount(&self.path, UnmountFlags::DETACH);
    }
}

/// Unmounts the disks of launchers that have ended.
pub(super) fn remove_stale() {
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    for (source, path) in mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ');
        Some((fields.next()?, fields.next()?))
    }) {
        let launcher = source.strip_prefix(SOURCE).and_then(|pid| pid.parse().ok());
        if launcher.is_some_and(super::process::is_gone) {
            // The kernel writes spaces and some other characters in paths as octal numbers. A disk
            // with such a path is not unmounted.
            let _ = unmount(path, UnmountFlags::DETACH);
        }
    }
}
