//! The operating system's file system, for root in another user's data directory.

use std::any::Any;
use std::io;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;

use super::fs_disk::{FsFile, create_file};
use super::{Disk, DiskFile, FsDisk, Space};

/// Gives each new file to one user. Only a file's owner may open it, so a file of root would lock that user out.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OwnedDisk {
    user: u32,
    group: u32,
}

impl OwnedDisk {
    /// The disk for the owner of `path`. Returns none unless this process is root, and `path` is another user's.
    pub(crate) fn for_owner_of(path: &Path) -> Option<OwnedDisk> {
        let metadata = path.metadata().ok()?;
        let (user, group) = (metadata.uid(), metadata.gid());
        (rustix::process::geteuid().is_root() && user != 0).then_some(OwnedDisk { user, group })
    }
}

impl Disk for OwnedDisk {
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        FsDisk.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        FsDisk.list(path)
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        FsDisk.open(path)
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let file = create_file(path)?;
        fchown(&file, Some(self.user), Some(self.group))?;
        Ok(Box::new(FsFile(file)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        FsDisk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        FsDisk.remove(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        FsDisk.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Any + Send + Sync>> {
        // ⚠ Give away only a new file. An existing name may be a link to a file of root.
        match self.create(path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
            _ => FsDisk.lock(path),
        }
    }

    fn space(&self, path: &Path) -> Option<Space> {
        FsDisk.space(path)
    }
}
