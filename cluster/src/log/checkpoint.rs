//! The checkpoint: the state after an entry of the log, in a file next to it.
//!
//! A replica starts from its checkpoint, and replays only the entries after it. As long as the log has all entries, the
//! replica can do without the checkpoint.
//!
//! ```text
//! data-dir/checkpoint  │ magic 8 │ crc 4 │ version 4 │ index 8 │ term 8 │ received 8 │ state … │ hash 16 │
//! ```
//!
//! `index` and `term` are those of the last entry in the state. `received` is 1 if another replica has made the
//! checkpoint. crc covers the numbers after it, and `hash` is the XXH3 (128 bits) of the state. Equal states have equal
//! hashes.
//!
//! A replica that lacks entries which the others have dropped gets a checkpoint from its leader, in pieces, and starts
//! again. ⚠ The received file alone tells the replica to reset its log (`Log::begin_after`). So a crash between storing
//! the file and resetting the log does no harm.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::files::{read_whole, remove_if_there};
use super::segment::{u32_at, u64_at};
use super::{Durability, USE_LATER};
use crate::env::{Disk, DiskFile};
use crate::raft::{LogIndex, Term};

pub(super) const FILE: &str = "checkpoint";
/// The file in which this replica writes its own checkpoint.
const OWN: &str = "checkpoint.tmp";
/// The file for the pieces of another replica's checkpoint.
const RECEIVED: &str = "received.tmp";
const MAGIC: &[u8; 8] = b"TGRAFCKP";
const VERSION: u32 = 1;
const HEADER_BYTES: usize = 40;
const HASH_BYTES: usize = 16;

/// A state that was read from a checkpoint.
#[derive(Clone, Debug)]
pub struct Checkpoint {
    /// The last entry in the state.
    pub index: LogIndex,
    /// The term of the checkpoint's last entry.
    pub term: Term,
    /// Whether another replica has made the checkpoint.
    pub received: bool,
    /// The state, in the form in which it was written.
    pub state: Bytes,
}

/// Why a checkpoint cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CheckpointError {
    /// The operating system reported an error.
    #[error("cannot read {path}: {source}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The file has changed since it was written.
    #[error("{0} is damaged")]
    Damaged(PathBuf),
    /// A later version has written the file.
    #[error("a later telegraft wrote {path} (checkpoint version {version}). {USE_LATER}")]
    Later {
        /// The file.
        path: PathBuf,
        /// The version of the file's format.
        version: u32,
    },
}

impl Checkpoint {
    /// Reads the checkpoint of a data directory, if it has one.
    ///
    /// # Errors
    /// The file cannot be read, is damaged, or is of a later version.
    pub fn read(disk: &dyn Disk, directory: &Path) -> Result<Option<Self>, CheckpointError> {
        Checkpoint::read_file(disk, directory.join(FILE))
    }

    fn read_file(disk: &dyn Disk, path: PathBuf) -> Result<Option<Self>, CheckpointError> {
        let bytes = match read_whole(disk, &path) {
            Ok(Some(bytes)) => Bytes::from(bytes),
            Ok(None) => return Ok(None),
            Err(source) => return Err(CheckpointError::Io { path, source }),
        };
        match Checkpoint::decode(&bytes) {
            Some((VERSION, Some(checkpoint))) => Ok(Some(checkpoint)),
            Some((version, _)) if version > VERSION => {
                Err(CheckpointError::Later { path, version })
            }
            _ => Err(CheckpointError::Damaged(path)),
        }
    }

    /// Returns the version, and the checkpoint if its hash is right; none if the header is damaged.
    fn decode(bytes: &Bytes) -> Option<(u32, Option<Self>)> {
        let header = check_header(bytes.first_chunk()?)?;
        let checkpoint = bytes
            .len()
            .checked_sub(HASH_BYTES)
            .filter(|end| *end >= HEADER_BYTES)
            .map(|end| (bytes.slice(HEADER_BYTES..end), &bytes[end..]))
            .filter(|(state, hash)| xxh3_128(state).to_le_bytes() == **hash)
            .map(|(state, _)| Checkpoint {
                index: u64_at(header, 16),
                term: u64_at(header, 24),
                received: u64_at(header, 32) == 1,
                state,
            });
        Some((u32_at(header, 12), checkpoint))
    }
}

fn encode_header((index, term): (LogIndex, Term), received: bool) -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    header[..8].copy_from_slice(MAGIC);
    header[12..16].copy_from_slice(&VERSION.to_le_bytes());
    header[16..24].copy_from_slice(&index.to_le_bytes());
    header[24..32].copy_from_slice(&term.to_le_bytes());
    header[32..].copy_from_slice(&u64::from(received).to_le_bytes());
    let crc = crc32c::crc32c(&header[12..]);
    header[8..12].copy_from_slice(&crc.to_le_bytes());
    header
}

/// Returns the header if its magic bytes and its checksum are right.
fn check_header(header: &[u8; HEADER_BYTES]) -> Option<&[u8; HEADER_BYTES]> {
    let whole = header[..8] == MAGIC[..] && u32_at(header, 8) == crc32c::crc32c(&header[12..]);
    whole.then_some(header)
}

/// A checkpoint that is being written. It replaces the old one with [`NewCheckpoint::publish`].
#[derive(Debug)]
pub struct NewCheckpoint {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    /// The name of the unfinished file.
    name: &'static str,
    sync: bool,
    file: Box<dyn DiskFile>,
    length: u64,
    hash: Hash,
}

/// The hash of the state so far.
struct Hash(Xxh3);

impl std::fmt::Debug for Hash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Hash")
    }
}

impl NewCheckpoint {
    /// Begins a checkpoint whose last entry has this index and term.
    ///
    /// # Errors
    /// The system reported an error.
    pub fn create(
        disk: Arc<dyn Disk>,
        directory: &Path,
        at: (LogIndex, Term),
        durability: Durability,
    ) -> io::Result<Self> {
        NewCheckpoint::begin(disk, directory, OWN, at, durability)
    }

    /// Begins a copy of another replica's checkpoint.
    ///
    /// # Errors
    /// The system reported an error.
    pub(crate) fn receive(
        disk: Arc<dyn Disk>,
        directory: &Path,
        at: (LogIndex, Term),
        durability: Durability,
    ) -> io::Result<Self> {
        NewCheckpoint::begin(disk, directory, RECEIVED, at, durability)
    }

    fn begin(
        disk: Arc<dyn Disk>,
        directory: &Path,
        name: &'static str,
        at: (LogIndex, Term),
        durability: Durability,
    ) -> io::Result<Self> {
        let path = directory.join(name);
        remove_if_there(disk.as_ref(), &path)?;
        let file = disk.create(&path)?;
        file.write_at(0, &encode_header(at, name == RECEIVED))?;
        Ok(NewCheckpoint {
            disk,
            directory: directory.to_owned(),
            name,
            sync: durability == Durability::Fsync,
            file,
            length: HEADER_BYTES as u64,
            hash: Hash(Xxh3::new()),
        })
    }

    /// Writes the next piece of the state. Each piece becomes durable at once, so that the log never waits for a large
    /// flush.
    ///
    /// # Errors
    /// The system reported an error.
    pub fn write(&mut self, piece: &[u8]) -> io::Result<()> {
        self.hash.0.update(piece);
        self.append(piece)
    }

    /// Adds the next piece of another replica's checkpoint, as [`CheckpointFile::read`] has returned it.
    ///
    /// # Errors
    /// The system reported an error.
    pub(crate) fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_at(self.length, bytes)?;
        self.length += bytes.len() as u64;
        if self.sync {
            self.file.sync_data()?;
        }
        Ok(())
    }

    /// Ends the state, and replaces the old checkpoint. ⚠ The log must hold the checkpoint's last entry by now,
    /// durably: otherwise a crash could leave a checkpoint that is ahead of the log.
    ///
    /// # Errors
    /// The system reported an error. After a crash the directory has the old or the new checkpoint.
    pub fn publish(mut self) -> io::Result<()> {
        let hash = self.hash.0.digest128().to_le_bytes();
        self.append(&hash)?;
        self.replace()
    }

    /// The length of the pieces so far, in bytes.
    pub(crate) fn received(&self) -> u64 {
        self.length - HEADER_BYTES as u64
    }

    /// Reads another replica's checkpoint once all its pieces are there.
    ///
    /// # Errors
    /// The checkpoint is damaged, or cannot be read.
    pub(crate) fn verify(&self) -> Result<Checkpoint, CheckpointError> {
        let path = self.directory.join(self.name);
        let read = Checkpoint::read_file(self.disk.as_ref(), path.clone())?;
        read.ok_or(CheckpointError::Damaged(path))
    }

    /// Replaces the old checkpoint.
    ///
    /// # Errors
    /// The system reported an error. After a crash the directory has the old or the new checkpoint.
    pub(crate) fn replace(self) -> io::Result<()> {
        let (from, to) = (self.directory.join(self.name), self.directory.join(FILE));
        self.disk.rename(&from, &to)?;
        if self.sync {
            self.disk.sync_dir(&self.directory)?;
        }
        Ok(())
    }

    /// Removes the unfinished file.
    ///
    /// # Errors
    /// The system reported an error.
    pub(crate) fn remove(self) -> io::Result<()> {
        self.disk.remove(&self.directory.join(self.name))
    }

    /// Removes the unfinished file of this replica's own checkpoint.
    ///
    /// # Errors
    /// The system reported an error.
    pub(crate) fn discard(disk: &dyn Disk, directory: &Path) -> io::Result<()> {
        remove_if_there(disk, &directory.join(OWN))
    }

    /// Removes the unfinished copy of another replica's checkpoint.
    pub(crate) fn discard_received(disk: &dyn Disk, directory: &Path) -> io::Result<()> {
        remove_if_there(disk, &directory.join(RECEIVED))
    }

    /// Removes all unfinished files of an earlier process.
    ///
    /// # Errors
    /// The system reported an error.
    pub(crate) fn discard_all(disk: &dyn Disk, directory: &Path) -> io::Result<()> {
        NewCheckpoint::discard(disk, directory)?;
        NewCheckpoint::discard_received(disk, directory)
    }
}

/// This replica's checkpoint file, opened to be sent to another replica. It stays readable when a newer checkpoint replaces it.
#[derive(Debug)]
pub(crate) struct CheckpointFile {
    file: Box<dyn DiskFile>,
    /// The last entry in the state.
    pub(crate) index: LogIndex,
    /// The term of the checkpoint's last entry.
    pub(crate) term: Term,
    /// The length of all pieces together, in bytes.
    pub(crate) length: u64,
}

impl CheckpointFile {
    /// Opens the checkpoint of a data directory, if it has one.
    ///
    /// # Errors
    /// The file is damaged, or the system reported an error.
    pub(crate) fn open(disk: &dyn Disk, directory: &Path) -> io::Result<Option<Self>> {
        let file = match disk.open(&directory.join(FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        let mut header = [0; HEADER_BYTES];
        file.read_at(0, &mut header)?;
        let damaged = || io::Error::new(io::ErrorKind::InvalidData, "the checkpoint is damaged");
        let header = check_header(&header).ok_or_else(damaged)?;
        Ok(Some(CheckpointFile {
            index: u64_at(header, 16),
            term: u64_at(header, 24),
            length: file.len()?.saturating_sub(HEADER_BYTES as u64),
            file,
        }))
    }

    /// Reads the piece at `offset`, of at most `most` bytes.
    ///
    /// # Errors
    /// The system reported an error.
    pub(crate) fn read(&self, offset: u64, most: usize) -> io::Result<Bytes> {
        let left = usize::try_from(self.length.saturating_sub(offset)).unwrap_or(usize::MAX);
        let mut piece = vec![0; left.min(most)];
        self.file
            .read_at(HEADER_BYTES as u64 + offset, &mut piece)?;
        Ok(piece.into())
    }
}
