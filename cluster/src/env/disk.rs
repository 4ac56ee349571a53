//! The disk of a node.
//!
//! All calls block. The log writer makes them on its own thread. Recovery and readers make them on
//! threads that may block.

use std::any::Any;
use std::fmt::Debug;
use std::io;
use std::path::Path;

/// A file system, or its simulation.
pub trait Disk: Debug + Send + Sync {
    /// Creates a directory and its missing parents, and makes them durable.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;
    /// Returns the names of the files in a directory, sorted.
    fn list(&self, path: &Path) -> io::Result<Vec<String>>;
    /// Opens an existing file for reading and writing.
    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>>;
    /// Creates a file. Fails if it exists.
    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>>;
    /// Renames a file and replaces the target. This is durable after [`Disk::sync_dir`] of the parent.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file. This is durable after [`Disk::sync_dir`] of the parent.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Makes the creations, renames and removals in a directory durable.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// Takes an exclusive lock on a file, and creates the file if it is missing. The lock lasts until the
    /// returned value is dropped or the process ends. Fails with [`io::ErrorKind::WouldBlock`] if another
    /// process holds the lock.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Any + Send + Sync>>;
    /// Returns the size of the file system that holds a directory; none if it is unknown or has no limit.
    fn space(&self, _path: &Path) -> Option<Space> {
        None
    }
}

/// The size of a file system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Space {
    /// The size of the file system, in bytes.
    pub total_bytes: u64,
    /// How many more bytes this process can use.
    pub free_bytes: u64,
}

/// An open file.
pub trait DiskFile: Debug + Send + Sync {
    /// Returns the file's length, in bytes.
    fn len(&self) -> io::Result<u64>;
    /// Whether the file is empty.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
    /// Reads at `offset` until `buffer` is full. Fails with [`io::ErrorKind::UnexpectedEof`] at the end
    /// of the file.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()>;
    /// Writes all of `bytes` at `offset`. This is durable after [`DiskFile::sync_data`].
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Makes the file `bytes` long, with allocated blocks that read as zeros. Later writes within this
    /// length do not run out of space, except on a file system that always copies on write. This is
    /// durable after [`DiskFile::sync_data`].
    fn allocate(&self, bytes: u64) -> io::Result<()>;
    /// Makes all earlier writes durable (fdatasync).
    fn sync_data(&self) -> io::Result<()>;
}
