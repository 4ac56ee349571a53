//! The operating system's file system, for programs that only inspect a data directory.

use std::any::Any;
use std::fs::File;
use std::io;
use std::path::Path;

use rustix::fs::FlockOperation;

use super::fs_disk::FsFile;
use super::{Disk, DiskFile, FsDisk};

/// Opens nothing for writing, so it can read a backup on a read-only file system. Each write fails.
#[derive(Clone, Copy, Debug)]
pub struct ReadOnlyDisk;

impl Disk for ReadOnlyDisk {
    fn create_dir_all(&self, _path: &Path) -> io::Result<()> {
        refuse()
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        FsDisk.list(path)
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        Ok(Box::new(FsFile(File::open(path)?)))
    }

    fn create(&self, _path: &Path) -> io::Result<Box<dyn DiskFile>> {
        refuse()
    }

    fn rename(&self, _from: &Path, _to: &Path) -> io::Result<()> {
        refuse()
    }

    fn remove(&self, _path: &Path) -> io::Result<()> {
        refuse()
    }

    fn sync_dir(&self, _path: &Path) -> io::Result<()> {
        refuse()
    }

    /// The file must exist. A shared lock excludes a replica too, and NFS grants no other on a read-only file.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Any + Send + Sync>> {
        let file = File::open(path)?;
        rustix::fs::flock(&file, FlockOperation::NonBlockingLockShared)?;
        Ok(Box::new(file))
    }
}

fn refuse<T>() -> io::Result<T> {
    Err(io::ErrorKind::ReadOnlyFilesystem.into())
}
