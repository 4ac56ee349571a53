//! The operating system's file system.

use std::any::Any;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::Path;

use rustix::fs::{FallocateFlags, FlockOperation, IFlags, ioctl_getflags, ioctl_setflags};
use rustix::io::Errno;

use super::{Disk, DiskFile, Space};

/// Only the owner may use new directories and files. Otherwise other users could read the messages without a token.
const DIRECTORY_MODE: u32 = 0o700;
const FILE_MODE: u32 = 0o600;
/// How many zeros to write at once if the file system cannot allocate blocks, in bytes.
const ZEROS_BYTES: usize = 256 << 10;
/// ext4 keeps up to 4,096 blocks of 4 KiB for its metadata, which not even root can allocate.
const MAX_METADATA_BYTES: u64 = 16 << 20;
/// It keeps at most 1/50 of its device. The size that it reports lacks the journal and the inode
/// tables, so this divisor is lower.
const METADATA_DIVISOR: u64 = 32;

/// The operating system's file system.
#[derive(Clone, Copy, Debug, Default)]
pub struct FsDisk;

impl Disk for FsDisk {
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        if path.is_empty() || path.is_dir() {
            return Ok(());
        }
        let parent = path.parent().unwrap_or(Path::new(""));
        self.create_dir_all(parent)?;
        // Another process may create the directory first. A file in its place is an error.
        match DirBuilder::new().mode(DIRECTORY_MODE).create(path) {
            Err(error) if !path.is_dir() => return Err(error),
            _ => {}
        }
        self.sync_dir(parent)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in std::fs::read_dir(path)? {
            let entry = entry?;
            // Telegraft writes no files whose names are not UTF-8.
            if !entry.file_type()?.is_dir()
                && let Ok(name) = entry.file_name().into_string()
            {
                names.push(name);
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let file = OpenOptions::new().read(true).write(true).open(path)?;
        Ok(Box::new(FsFile(file)))
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        Ok(Box::new(FsFile(create_file(path)?)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        std::fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        std::fs::remove_file(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let path = if path.is_empty() {
            Path::new(".")
        } else {
            path
        };
        File::open(path)?.sync_all()
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Any + Send + Sync>> {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(FILE_MODE)
            .open(path)?;
        // The lock belongs to the open file. It ends when the file is closed, at the latest with the
        // process.
        rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(Box::new(file))
    }

    fn space(&self, path: &Path) -> Option<Space> {
        let found = rustix::fs::statvfs(path).ok()?;
        let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
        let (total, available) = (bytes(found.f_blocks), bytes(found.f_bavail));
        let free = if rustix::process::geteuid().is_root() {
            free_for_root(total, bytes(found.f_bfree), available)
        } else {
            available
        };
        // A file system without a limit reports no blocks.
        (found.f_blocks > 0).then_some(Space {
            total_bytes: total,
            free_bytes: free,
        })
    }
}

/// Creates a file that only its owner may use. Fails if it exists.
pub(super) fn create_file(path: &Path) -> io::Result<File> {
    OpenOptions::new()
        .read(true)
        .write(true)
        .create_new(true)
        .mode(FILE_MODE)
        .open(path)
}

/// The bytes that root can allocate. Root may use the reserved blocks, which `free` includes and
/// `available` does not. But `free` also includes the blocks that ext4 keeps for its metadata.
fn free_for_root(total: u64, free: u64, available: u64) -> u64 {
    let metadata = MAX_METADATA_BYTES.min(total / METADATA_DIVISOR);
    free.saturating_sub(metadata).max(available)
}

/// An open file of the operating system.
#[derive(Debug)]
pub(super) struct FsFile(pub(super) File);

impl DiskFile for FsFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.0.read_exact_at(buffer, offset)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all_at(bytes, offset)
    }

    fn allocate(&self, bytes: u64) -> io::Result<()> {
        let length = self.len()?;
        if bytes <= length {
            return self.0.set_len(bytes);
        }
        if length == 0 {
            write_in_place(&self.0);
        }
        loop {
            match rustix::fs::fallocate(&self.0, FallocateFlags::empty(), 0, bytes) {
                Ok(()) => return Ok(()),
                Err(Errno::INTR) => {}
                // Zeros allocate blocks on every file system. A sparse file could run out of space in the
                // middle of a write.
                Err(Errno::OPNOTSUPP | Errno::NOSYS) => break,
                Err(error) => return Err(error.into()),
            }
        }
        write_zeros(&self.0, length, bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }
}

/// Asks a copy-on-write file system (btrfs) to write this empty file in place. Otherwise each write takes new blocks, and
/// can run out of space even inside an allocated file. btrfs then keeps no checksums for the file, but the log has its
/// own.
fn write_in_place(file: &File) {
    // Ignore errors: most file systems refuse the flag because they do not copy on write.
    if let Ok(flags) = ioctl_getflags(file) {
        let _ = ioctl_setflags(file, flags | IFlags::NOCOW);
    }
}

fn write_zeros(file: &File, mut from: u64, to: u64) -> io::Result<()> {
    let zeros = vec![0; ZEROS_BYTES];
    while from < to {
        let length = (to - from).min(ZEROS_BYTES as u64);
        let zeros = &zeros[..usize::try_from(length).expect("the length is at most ZEROS_BYTES")];
        file.write_all_at(zeros, from)?;
        from += length;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn new_directories_and_files_are_for_their_owner_only() {
        let root = tempfile::tempdir().unwrap();
        let path = |name| root.path().join(name);
        FsDisk.create_dir_all(&path("data/log")).unwrap();
        FsDisk.create(&path("data/log/segment")).unwrap();
        FsDisk.lock(&path("data/lock")).unwrap();
        let mode = |name| path(name).metadata().unwrap().permissions().mode() & 0o777;
        let modes = ["data", "data/log", "data/log/segment", "data/lock"].map(mode);
        assert_eq!(modes, [0o700, 0o700, 0o600, 0o600]);
    }

    #[test]
    fn root_keeps_all_free_space_of_a_file_system_without_reserved_blocks() {
        for free in [0, 1 << 20, 1 << 29] {
            assert_eq!(free_for_root(1 << 30, free, free), free);
        }
    }
}
