//! Makes new segments.

use std::path::Path;
use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::allocate::{Allocator, is_out_of_space};
use super::contents::Contents;
use super::index::{Index, Stage};
use super::recovery::Found;
use super::segment::{Header, file_name, reserve_bytes};
use super::writer::Segment;
use super::{Durability, LogError, LogOptions};
use crate::env::Disk;
use crate::raft::{Configuration, HardState, LogIndex};

/// The header of a segment that begins after `contents`.
pub(super) fn header(
    sequence: u64,
    oldest: u64,
    first_batch: u64,
    contents: &Contents,
    seed: u64,
) -> Header {
    /// Spreads the sequence numbers over all seeds, so that each segment has another salt.
    const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15;
    let mut rng = StdRng::seed_from_u64(seed.wrapping_add(sequence.wrapping_mul(SPREAD)));
    let (previous_term, last_index) = contents.last;
    Header {
        salt: rng.random(),
        sequence,
        oldest,
        first_batch,
        first_index: last_index + 1,
        previous_term,
        hard_state: contents.hard_state,
        members: contents.last_members().clone(),
    }
}

/// Makes the first segment of a new log.
pub(super) fn create(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    configuration: &Configuration,
    options: &LogOptions,
    allocator: &mut Allocator,
) -> Result<Found, LogError> {
    let contents = Contents::new((0, 0), HardState::default(), configuration.clone().into());
    let header = header(1, 1, 1, &contents, options.seed);
    let segment = make_segment(disk, dir, &header, 0, options, allocator)?.ok_or_else(|| {
        LogError::io("cannot allocate a segment in", dir)(std::io::ErrorKind::StorageFull.into())
    })?;
    let first: LogIndex = 0;
    Ok(Found {
        contents,
        index: Index::new(first),
        stage: Stage::new(segment.id, first),
        segment,
        oldest: 1,
        oldest_file: 1,
        next_batch: 1,
        torn: None,
        newly_read: Vec::new(),
        unread_through: 0,
    })
}

/// Makes a segment with space for a first batch of `bytes`; none if the disk is full. The file gets its
/// name only after its header is durable.
pub(super) fn make_segment(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    header: &Header,
    bytes: u64,
    options: &LogOptions,
    allocator: &mut Allocator,
) -> Result<Option<Segment>, LogError> {
    let encoded = header.encode();
    let end = encoded.len() as u64;
    // The reserve for votes is a fraction of the file's final length. Doubling the length overestimates it a little.
    let needed = end + bytes + reserve_bytes(2 * (end + bytes));
    let Some(file) = allocator.take(needed.max(options.segment_bytes))? else {
        return Ok(None);
    };
    // On a Windows drive under WSL 2, an open file has no length any more once it has been renamed.
    let length = file.len();
    let length = length.map_err(LogError::io("cannot read", allocator.path()))?;
    let path = dir.join(file_name(header.sequence));
    let sync = options.durability == Durability::Fsync;
    let begin = || {
        file.write_at(0, &encoded)
            .map_err(|error| ("cannot write", error))?;
        if sync {
            file.sync_data().map_err(|error| ("cannot sync", error))?;
        }
        disk.rename(allocator.path(), &path)
            .map_err(|error| ("cannot rename", error))
    };
    match begin() {
        Err((_, error)) if is_out_of_space(&error) => {
            // The header or the directory needed new blocks. The file is not part of the log yet, so it
            // can be removed.
            allocator.discard()?;
            return Ok(None);
        }
        begun => begun.map_err(|(action, error)| LogError::io(action, allocator.path())(error))?,
    }
    if sync {
        disk.sync_dir(dir)
            .map_err(LogError::io("cannot sync", dir))?;
    }
    Ok(Some(Segment::new(file, path, header, end, length, end)))
}
