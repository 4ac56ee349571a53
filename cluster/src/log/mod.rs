//! The log: the store of a replica. A [`Checkpoint`] next to it shortens a restart.
//!
//! The log is append-only. A new entry whose index is already in the log supersedes the old entry
//! and all that follow it; the old bytes stay in the file. Terms and votes are records among the
//! entries, so one sync covers both. Numbers are little-endian. Checksums are CRC32C. Those of batches
//! and records start from the segment's salt, so that bytes left over from another segment never pass.
//!
//! ```text
//! data-dir/log/  0000000001.log  0000000002.log  …  next.tmp (allocated ahead, all zeros)
//!                0000000001.index                   …  (what recovery must know of the first segment)
//!
//! segment │ header │ batch │ batch │ batch │ zeros …                     │ reserve │
//!         At least LogOptions::segment_bytes long: a batch that needs more space gets a longer
//!         one. Only a full disk leads to shorter ones (`writer/next_segment.rs`). The whole file
//!         is allocated when it is made. Only terms and votes may go into the reserve at its end.
//!
//! header  │ magic 8 │ length 4 │ crc 4 │ version 4 │ salt 4 │ sequence 8 │ oldest 8
//!         │ first batch 8 │ first index 8 │ previous term 8 │ term 8 │ vote 8
//!         │ configuration in force │ zeros up to a multiple of 512 │
//!         crc starts from the length and covers what follows crc. Every version of the format
//!         begins with the first four fields, so that an older telegraft can name the version.
//!         `oldest` is the sequence number of the log's oldest segment: recovery ignores files
//!         before it. `first batch` is the number of the next batch, `first index` the index of
//!         the next entry, and `previous term` the term of the entry before that.
//!
//! batch   │ magic 4 │ header crc 4 │ number 8 │ length 4 │ crc 4 │ records, `length` bytes │
//!         number counts the batches of the whole log from 1. header crc covers number, length
//!         and crc; crc covers the records.
//!
//! record  │ length 4 │ crc 4 │ kind 1 │ body, `length` − 1 bytes │
//!         crc covers length, kind and body. Kind 1 is a term and vote (8 bytes each), always
//!         first in its batch. Kind 2 is an entry, as `Entry::encode` writes it. The top bit of
//!         a length is never set and that of the batch's magic is, so a reader can tell a
//!         record from a batch.
//! ```
//!
//! One call of [`Log::append`] writes one batch and syncs once. An append larger than
//! `MAX_BATCH_BYTES` becomes several batches, each synced before the next is written, because
//! recovery holds one batch in memory.
//!
//! So everything before the last batch was synced, and everything after it is zeros. If the last
//! batch is bad, a crash has torn it. It was never acknowledged, and recovery replaces it by zeros.
//! If another batch was written after a bad one, the log is corrupt, and the replica does not start.
//! Recovery recognizes this by a whole batch header with a higher number, or by a later segment.
//! A file that ends inside a batch is not torn but cut short, and the replica does not start either.
//!
//! Each record has its own checksum, so that a reader need not read the whole batch for one message.
//!
//! The format assumes that a disk writes a sector of 512 bytes whole or not at all. A batch begins in
//! the sector in which the one before it ends, so a torn sector would damage synced bytes.
//!
//! Recovery reads the last segment, and those without an index file (`sealed.rs`). A running replica then
//! checks the others (`check.rs`).
//!
//! Read on in `segment.rs` (the format), `writer.rs`, `create.rs`, `recovery.rs`, `index.rs` and
//! `reader.rs`.

mod allocate;
mod ballast;
mod check;
mod checkpoint;
mod commit_record;
mod contents;
mod create;
mod files;
mod identity;
mod index;
mod known_peers;
mod lease_note;
mod missing_segment;
mod notices;
mod reader;
mod recovery;
mod sealed;
mod segment;
mod writer;
mod zeros;

use std::path::{Path, PathBuf};

pub(crate) use allocate::is_out_of_space;
pub(crate) use ballast::{Ballast, FreeSpace};
pub use check::Check;
pub(crate) use checkpoint::CheckpointFile;
pub use checkpoint::{Checkpoint, CheckpointError, NewCheckpoint};
pub use commit_record::CommitRecord;
pub use identity::{DirectoryLock, Identity, IdentityError};
pub use identity::{descends_from, has_log, have_same_origin, precedes_log};
pub use index::Beginning;
pub use known_peers::KnownPeers;
pub(crate) use lease_note::LeaseNote;
pub use missing_segment::MissingSegment;
pub(crate) use notices::LastCopy;
pub use notices::{Lost, Notice, StaleCopy};
pub use reader::LogReader;
pub use telegraft_types::Durability;
pub use writer::{Log, Written};

use crate::codec::DecodeError;
use crate::raft::{LogIndex, Restored};

/// How a log is opened.
#[derive(Clone, Debug)]
pub struct LogOptions {
    /// Whether appends are synced.
    pub durability: Durability,
    /// The usual size of a segment file, in bytes. A batch that needs more space gets a larger file.
    pub segment_bytes: u64,
    /// Recovery returns the newest entries in memory, up to this many encoded bytes.
    pub tail_bytes: usize,
    /// Seed for segment salts.
    pub seed: u64,
    /// Checks whether the state machine understands a command. The log refuses other commands: a
    /// replica that skipped one would silently differ from the others.
    pub understands: fn(&[u8]) -> Result<(), DecodeError>,
    /// Whether background threads allocate the next segment and write zeros ahead of time. Otherwise the appending
    /// thread allocates a segment when the current one is full. The simulator turns the threads off, so that its runs
    /// are repeatable.
    pub background_allocation: bool,
}

/// Why the log could not be opened, written or read.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The operating system reported an error.
    #[error("{action} {path}: {source}")]
    Io {
        /// What failed, as "cannot open".
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
    /// Durable bytes have changed since they were written.
    #[error("corrupt log: {path} at offset {offset}: {what}")]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// The offset in the file, in bytes.
        offset: u64,
        /// What is wrong there.
        what: String,
    },
    /// The last segment lacks its end, so the log may lack acknowledged entries.
    #[error(
        "the log file {path} is cut short: it ends inside the batch at offset {offset}. An interrupted copy leaves such a \
         file, which may lack acknowledged messages"
    )]
    CutShort {
        /// The file.
        path: PathBuf,
        /// The offset after the last whole batch, in bytes.
        offset: u64,
        /// With this many zeros appended, the file opens with its whole batches.
        padding_bytes: u64,
    },
    /// The log does not hold this entry, or its write is not durable yet.
    #[error("entry {0} is not in the log")]
    NotThere(LogIndex),
    /// A part of the log whose checksum is right, but which this version cannot read.
    #[error("a later telegraft wrote this: {path} at offset {offset} ({source}). {USE_LATER}")]
    Later {
        /// The file.
        path: PathBuf,
        /// The offset in the file, in bytes.
        offset: u64,
        /// The decoding error.
        source: DecodeError,
    },
    /// This version does not understand the command of an entry, so it can neither store nor apply the
    /// entry.
    #[error("a later telegraft wrote this: entry {index} ({source}). {USE_LATER}")]
    LaterEntry {
        /// The entry.
        index: LogIndex,
        /// The decoding error.
        source: DecodeError,
    },
    /// There is no log, and the caller did not ask for a new one.
    #[error("there is no log in {0}; --bootstrap makes a new one")]
    Missing(PathBuf),
    /// An earlier write or sync failed, so it is unknown what the disk holds.
    #[error("the log accepts no writes after an earlier failure: {0}")]
    Poisoned(String),
}

/// What to do about files of a later version.
pub const USE_LATER: &str = "Nothing is damaged: start that version, or a newer one";

impl LogError {
    /// Adds the failed action and the file to an error of the system.
    fn io(action: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> LogError {
        let path = path.to_owned();
        move |source| LogError::Io {
            action,
            path,
            source,
        }
    }
}

/// The result of recovery.
#[derive(Clone, Debug, Default)]
pub struct Recovered {
    /// The state that the core starts from.
    pub restored: Restored,
    /// File and offset of a torn last batch, if recovery replaced one by zeros.
    pub torn: Option<(PathBuf, u64)>,
}
