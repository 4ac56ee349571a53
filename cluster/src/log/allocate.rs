//! Allocates segment files ahead of time, so that an append does not wait for one.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;

use super::LogError;
use super::files::remove_if_there;
use crate::env::{Disk, DiskFile};

/// The file that becomes the next segment.
pub(super) const SPARE: &str = "next.tmp";

/// A file of zeros, or `None` if the disk is full.
type Prepared = Result<Option<Box<dyn DiskFile>>, LogError>;

/// Allocates files for segments, one at a time.
#[derive(Debug)]
pub(super) struct Allocator {
    maker: SpareFileMaker,
    /// Whether a thread may allocate the next file ahead of time.
    background: bool,
    /// The thread that allocates the next file, if one was started.
    preparing: Option<JoinHandle<Prepared>>,
}

/// Makes the spare file. The background thread has a clone of it.
#[derive(Clone, Debug)]
struct SpareFileMaker {
    disk: Arc<dyn Disk>,
    /// The path of the spare file.
    path: PathBuf,
    /// The usual length of a segment.
    segment_bytes: u64,
    /// Whether to make the allocation durable.
    sync: bool,
}

/// Whether the error means that the disk is full.
pub(crate) fn is_out_of_space(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}

impl SpareFileMaker {
    /// Makes a new spare file of this length. Removes an old one first.
    fn make(&self, bytes: u64) -> Prepared {
        self.discard()?;
        let created = self.disk.create(&self.path).and_then(|file| {
            file.allocate(bytes)?;
            if self.sync {
                file.sync_data()?;
            }
            Ok(file)
        });
        self.none_if_disk_full(created)
    }

    /// Extends an allocated file to at least `bytes`.
    fn extend(&self, file: Box<dyn DiskFile>, bytes: u64) -> Prepared {
        let extended = file.len().and_then(|length| {
            if length < bytes {
                file.allocate(bytes)?;
                if self.sync {
                    file.sync_data()?;
                }
            }
            Ok(file)
        });
        self.none_if_disk_full(extended)
    }

    /// Turns the error of a full disk into `None`. In that case it removes the partial file to free its
    /// space.
    fn none_if_disk_full(&self, made: io::Result<Box<dyn DiskFile>>) -> Prepared {
        match made {
            Ok(file) => Ok(Some(file)),
            Err(error) if is_out_of_space(&error) => {
                self.discard()?;
                Ok(None)
            }
            Err(error) => Err(LogError::io("cannot allocate", &self.path)(error)),
        }
    }

    fn discard(&self) -> Result<(), LogError> {
        remove_if_there(self.disk.as_ref(), &self.path)
            .map_err(LogError::io("cannot remove", &self.path))
    }
}

impl Allocator {
    pub(super) fn new(
        disk: Arc<dyn Disk>,
        dir: &Path,
        segment_bytes: u64,
        sync: bool,
        background: bool,
    ) -> Self {
        Allocator {
            maker: SpareFileMaker {
                disk,
                path: dir.join(SPARE),
                segment_bytes,
                sync,
            },
            background,
            preparing: None,
        }
    }

    /// The path of the file that [`Allocator::take`] returns. The caller renames it.
    pub(super) fn path(&self) -> &Path {
        &self.maker.path
    }

    /// Whether a thread has begun to allocate the next file.
    pub(super) fn is_preparing(&self) -> bool {
        self.preparing.is_some()
    }

    /// Starts a thread that allocates the next file, unless there is one, `background` is off, or there is no space.
    pub(super) fn prepare_ahead(&mut self, has_space: impl FnOnce() -> bool) {
        if self.background && self.preparing.is_none() && has_space() {
            let maker = self.maker.clone();
            // If no thread can start, `take` allocates the file.
            self.preparing = std::thread::Builder::new()
                .name("log-allocator".to_owned())
                .spawn(move || maker.make(maker.segment_bytes))
                .ok();
        }
    }

    /// Returns a file of at least `bytes` zeros, or `None` if the disk is full. Waits for the thread
    /// that allocates it, if there is one.
    pub(super) fn take(&mut self, bytes: u64) -> Prepared {
        let prepared = match self.preparing.take() {
            Some(thread) => thread.join().expect("making a file does not panic")?,
            None => None,
        };
        match prepared {
            Some(file) => self.maker.extend(file, bytes),
            // No thread was started, or it found the disk full. There may be space now.
            None => self.maker.make(bytes),
        }
    }

    /// Removes the spare file, if there is one.
    pub(super) fn discard(&self) -> Result<(), LogError> {
        self.maker.discard()
    }
}

impl Drop for Allocator {
    fn drop(&mut self) {
        // Wait for the thread, so that it never writes into a directory that another process has opened.
        if let Some(thread) = self.preparing.take() {
            drop(thread.join());
        }
    }
}
