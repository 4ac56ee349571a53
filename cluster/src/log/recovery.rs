//! Recovery: finds out at the start what the log holds, and removes a torn last batch.

use std::path::{Path, PathBuf};

use super::contents::Contents;
use super::files::{Window, remove_if_there};
use super::index::{Index, SegmentId, Stage};
use super::sealed::{self, Sealed};
use super::segment::{
    BATCH_HEADER_BYTES, BatchHeader, HARD_STATE_BYTES, HEADER_START_BYTES, Header, RESERVE_BYTES,
    Record, RecordHeader, file_name, parse_file_name,
};
use super::writer::Segment;
use super::{Durability, LogError, LogOptions};
use crate::codec::DecodeError;
use crate::env::{Disk, DiskFile};
use crate::raft::{Entry, LogIndex, Payload};

/// How many bytes to read at once.
const READ_BYTES: usize = 1 << 20;
/// Zeros to write or to compare with at once.
const ZEROS: [u8; 16 << 10] = [0; 16 << 10];

/// The recovered log.
#[derive(Debug)]
pub(super) struct Found {
    pub(super) contents: Contents,
    pub(super) index: Index,
    pub(super) stage: Stage,
    /// The last segment, to which the log appends.
    pub(super) segment: Segment,
    pub(super) oldest: u64,
    pub(super) next_batch: u64,
    pub(super) torn: Option<(PathBuf, u64)>,
    /// The oldest segment whose file is still there. Those before `oldest` no longer belong to the log.
    pub(super) oldest_file: u64,
    /// Sealed segments that had no index file.
    pub(super) newly_read: Vec<Sealed>,
    /// The last segment that was not read, because it had an index file; 0 if all were read.
    pub(super) unread_through: u64,
}

/// What recovery may do to the files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    /// Recovery only reads the files. Nothing may be appended afterwards.
    Read,
    /// Recovery removes a torn batch, and makes the rest durable.
    Repair,
}

/// Finds out what the log in `dir` holds; none if there is no segment.
pub(super) fn recover(
    disk: &dyn Disk,
    dir: &Path,
    options: &LogOptions,
    access: Access,
) -> Result<Option<Found>, LogError> {
    let durability = match access {
        Access::Read => Durability::None,
        Access::Repair => options.durability,
    };
    let names = disk.list(dir).map_err(LogError::io("cannot list", dir))?;
    let mut sequences: Vec<u64> = names
        .iter()
        .filter_map(|name| parse_file_name(name))
        .collect();
    sequences.sort_unstable();
    let Some(&newest) = sequences.last() else {
        return Ok(None);
    };
    let oldest = SegmentFile::open(disk, dir, newest)?.header.oldest;
    let oldest_file = sequences[0].min(oldest);
    // Older segments no longer belong to the log.
    sequences.retain(|sequence| *sequence >= oldest);
    for (expected, sequence) in (oldest..).zip(&sequences) {
        if expected != *sequence {
            return Err(LogError::Corrupt {
                path: dir.join(file_name(expected)),
                offset: 0,
                what: "the segment is missing".to_owned(),
            });
        }
    }

    let first = SegmentFile::open(disk, dir, oldest)?;
    let mut recovery = Recovery::new(&first, options.understands);
    let (mut newly_read, mut unread_through) = (Vec::new(), 0);
    for sequence in sequences {
        let segment = SegmentFile::open(disk, dir, sequence)?;
        recovery.begin(&segment)?;
        if sequence == newest {
            let end = recovery.read_batches(&segment)?;
            if let Some((_, error)) = recovery.later {
                // Recovery has written nothing so far, so the files stay as the later version left them.
                return Err(error);
            }
            segment.check_length(&end, recovery.next_batch)?;
            let torn = repair_tail(&segment, &end, recovery.next_batch, durability, access)?;
            if access == Access::Repair {
                // After a power cut, a log without syncs may have lost the segment after this one.
                let index_file = sealed::path(dir, newest);
                remove_if_there(disk, &index_file)
                    .map_err(LogError::io("cannot remove", &index_file))?;
            }
            if durability == Durability::Fsync {
                // The segment's name may not be durable yet.
                disk.sync_dir(dir)
                    .map_err(LogError::io("cannot sync", dir))?;
            }
            return Ok(Some(Found {
                torn: torn.then(|| (segment.path.clone(), end.offset)),
                segment: Segment::new(
                    segment.file,
                    segment.path,
                    &segment.header,
                    segment.header_bytes,
                    segment.length,
                    end.offset,
                ),
                contents: recovery.contents,
                index: recovery.index,
                stage: recovery.stage,
                oldest,
                oldest_file,
                next_batch: recovery.next_batch,
                newly_read,
                unread_through,
            }));
        }
        match Sealed::read(disk, dir, segment.id()) {
            Some(sealed) => {
                recovery.join(&segment, sealed);
                unread_through = sequence;
            }
            None => newly_read.push(recovery.read_sealed(&segment)?),
        }
        if durability == Durability::Fsync {
            // The segment was synced before the next one began, unless it was written with
            // `Durability::None`.
            segment
                .file
                .sync_data()
                .map_err(LogError::io("cannot sync", &segment.path))?;
        }
    }
    unreachable!("the loop returns at the newest segment")
}

/// A segment that is being read.
pub(super) struct SegmentFile {
    file: Box<dyn DiskFile>,
    path: PathBuf,
    length: u64,
    header: Header,
    header_bytes: u64,
}

impl SegmentFile {
    pub(super) fn open(disk: &dyn Disk, dir: &Path, sequence: u64) -> Result<Self, LogError> {
        let path = dir.join(file_name(sequence));
        let file = disk
            .open(&path)
            .map_err(LogError::io("cannot open", &path))?;
        let length = file.len().map_err(LogError::io("cannot read", &path))?;
        let corrupt = |what: String| LogError::Corrupt {
            path: path.clone(),
            offset: 0,
            what,
        };
        let too_short = || corrupt("the segment header is cut off".to_owned());
        let mut window = Window::new(file.as_ref(), &path, length, HEADER_START_BYTES);
        let start = window.get(0, HEADER_START_BYTES)?.ok_or_else(too_short)?;
        let start = (*start).try_into().expect("it is as long as was asked for");
        let header_bytes = Header::length(start).map_err(|error| corrupt(error.to_string()))?;
        let bytes = window.get(0, header_bytes)?.ok_or_else(too_short)?;
        let body = Header::verify(&bytes).map_err(|error| corrupt(error.to_string()))?;
        let header = Header::decode(body).map_err(|source| LogError::Later {
            path: path.clone(),
            offset: 0,
            source,
        })?;
        if header.sequence != sequence {
            let what = format!("this is segment {}, under another name", header.sequence);
            return Err(corrupt(what));
        }
        Ok(SegmentFile {
            file,
            path,
            length,
            header,
            header_bytes: header_bytes as u64,
        })
    }

    fn id(&self) -> SegmentId {
        SegmentId {
            sequence: self.header.sequence,
            salt: self.header.salt,
        }
    }

    fn corrupt(&self, offset: u64, what: String) -> LogError {
        LogError::Corrupt {
            path: self.path.clone(),
            offset,
            what,
        }
    }

    fn window(&self) -> Window<'_> {
        Window::new(self.file.as_ref(), &self.path, self.length, READ_BYTES)
    }

    /// Fails if the file has been cut short, as by an interrupted copy. ⚠ Its end would pass for a torn batch. But no crash
    /// leaves such a file, because a segment gets its whole length before it gets its name.
    fn check_length(&self, end: &End, next_batch: u64) -> Result<(), LogError> {
        let mut window = Window::new(
            self.file.as_ref(),
            &self.path,
            self.length,
            BATCH_HEADER_BYTES,
        );
        let needed = match window.peek(end.offset, BATCH_HEADER_BYTES)? {
            Some(bytes) => match BatchHeader::parse(self.header.salt, bytes) {
                Some(header) if header.number == next_batch => BATCH_HEADER_BYTES + header.length,
                _ => return Ok(()),
            },
            None => {
                // Only votes may use up the reserve at the end of a segment.
                let vote_bytes = BATCH_HEADER_BYTES + HARD_STATE_BYTES;
                let ends_with_vote = end.last_batch.is_some_and(|(_, bytes)| bytes == vote_bytes);
                let rest = self.scan_tail(end.offset, next_batch)?;
                if ends_with_vote && rest.nonzero_end == end.offset {
                    return Ok(());
                }
                BATCH_HEADER_BYTES
            }
        };
        match (end.offset + needed as u64).saturating_sub(self.length) {
            0 => Ok(()),
            missing => Err(LogError::CutShort {
                path: self.path.clone(),
                offset: end.offset,
                padding_bytes: missing + RESERVE_BYTES,
            }),
        }
    }

    /// Searches the bytes after the last whole batch. It looks at each offset, because a length in a
    /// torn batch cannot be trusted.
    fn scan_tail(&self, from: u64, next_batch: u64) -> Result<Tail, LogError> {
        let mut rest = Tail {
            nonzero_end: from,
            later_batch: None,
        };
        let mut window = self.window();
        let mut offset = from;
        while offset < self.length {
            let piece = usize::try_from(window.left(offset)).unwrap_or(usize::MAX);
            let piece = piece.min(ZEROS.len());
            // A header may begin in this piece and end in the next one.
            let seen = usize::try_from(window.left(offset)).unwrap_or(usize::MAX);
            let seen = seen.min(piece + BATCH_HEADER_BYTES);
            let bytes = window.peek(offset, seen)?.expect("it is before the end");
            if bytes[..piece] != ZEROS[..piece] {
                let last = bytes[..piece].iter().rposition(|byte| *byte != 0);
                let last = last.expect("it is not all zeros");
                rest.nonzero_end = offset + last as u64 + 1;
                rest.later_batch = rest.later_batch.or_else(|| {
                    (0..=last)
                        .filter_map(|at| BatchHeader::parse(self.header.salt, &bytes[at..]))
                        .find(|header| header.number > next_batch)
                        .map(|header| header.number)
                });
            }
            offset += piece as u64;
        }
        Ok(rest)
    }
}

/// What is in a segment after its last whole batch.
struct Tail {
    /// The offset after the last byte that is not zero.
    nonzero_end: u64,
    /// The number of a batch that was written after the missing one.
    later_batch: Option<u64>,
}

/// The end of a segment's whole batches.
struct End {
    offset: u64,
    /// Offset and length of the last whole batch.
    last_batch: Option<(u64, usize)>,
}

/// The log's content, as far as it is known.
#[derive(Debug)]
pub(super) struct Recovery {
    contents: Contents,
    index: Index,
    stage: Stage,
    next_batch: u64,
    /// The segment before the current one, and the end of its batches.
    earlier: Option<(PathBuf, u64)>,
    /// See [`LogOptions::understands`].
    understands: fn(&[u8]) -> Result<(), DecodeError>,
    /// The first entry with a command from a later Telegraft version, unless another entry has superseded it.
    pub(super) later: Option<(LogIndex, LogError)>,
}

impl Recovery {
    /// Begins with the oldest segment.
    pub(super) fn new(
        first: &SegmentFile,
        understands: fn(&[u8]) -> Result<(), DecodeError>,
    ) -> Self {
        let header = &first.header;
        let base = (header.first_index.saturating_sub(1), header.previous_term);
        Recovery {
            contents: Contents::new(base, header.hard_state, header.members.clone()),
            index: Index::new(base.0),
            stage: Stage::new(first.id(), base.0),
            next_batch: header.first_batch,
            earlier: None,
            understands,
            later: None,
        }
    }

    /// Begins the next segment, and checks that it continues the one before.
    pub(super) fn begin(&mut self, segment: &SegmentFile) -> Result<(), LogError> {
        self.check_header(segment)?;
        self.contents.next_segment();
        self.stage.next_segment(segment.id());
        Ok(())
    }

    /// Reads a sealed segment.
    pub(super) fn read_sealed(&mut self, segment: &SegmentFile) -> Result<Sealed, LogError> {
        let end = self.read_batches(segment)?;
        let rest = segment.scan_tail(end.offset, self.next_batch)?;
        if rest.nonzero_end > end.offset {
            let what = "a bad batch with whole ones after it, in the next segment".to_owned();
            return Err(segment.corrupt(end.offset, what));
        }
        self.earlier = Some((segment.path.clone(), end.offset));
        let id = segment.id();
        Ok(Sealed {
            id,
            next_batch: self.next_batch,
            end: end.offset,
            changes: self.contents.changes(),
            index: self.index.segment(id).cloned(),
        })
    }

    /// Clears the index of entry positions. Opening a log needs the positions, but checking it does not.
    pub(super) fn clear_index(&mut self) {
        let (_, last) = self.contents.last;
        self.index = Index::new(last);
    }

    /// Adds a sealed segment without reading it.
    fn join(&mut self, segment: &SegmentFile, sealed: Sealed) {
        let Sealed {
            next_batch,
            end,
            changes,
            index,
            ..
        } = sealed;
        self.contents.join(&changes);
        let (_, last) = self.contents.last;
        self.index.join(index, changes.lowest, last);
        self.stage.skip_to(last);
        self.next_batch = next_batch;
        self.earlier = Some((segment.path.clone(), end));
    }

    fn check_header(&self, segment: &SegmentFile) -> Result<(), LogError> {
        let header = &segment.header;
        if let Some((path, offset)) = &self.earlier
            && header.first_batch > self.next_batch
        {
            return Err(LogError::Corrupt {
                path: path.clone(),
                offset: *offset,
                what: format!(
                    "batches {} to {} are missing",
                    self.next_batch,
                    header.first_batch - 1
                ),
            });
        }
        let (last_term, last_index) = self.contents.last;
        let continues = header.first_batch == self.next_batch
            && header.first_index == last_index + 1
            && header.previous_term == last_term
            && header.hard_state == self.contents.hard_state
            && header.members == *self.contents.last_members();
        if continues {
            Ok(())
        } else {
            let what = "the segment does not continue the one before".to_owned();
            Err(segment.corrupt(0, what))
        }
    }

    /// Reads all whole batches of a segment.
    fn read_batches(&mut self, segment: &SegmentFile) -> Result<End, LogError> {
        let salt = segment.header.salt;
        let mut window = segment.window();
        let mut end = End {
            offset: segment.header_bytes,
            last_batch: None,
        };
        while let Some(bytes) = window.peek(end.offset, BATCH_HEADER_BYTES)? {
            let Some(header) = BatchHeader::parse(salt, bytes) else {
                break;
            };
            if header.number != self.next_batch {
                break;
            }
            let records_at = end.offset + BATCH_HEADER_BYTES as u64;
            let Some(records) = window.get(records_at, header.length)? else {
                break;
            };
            if !header.verifies(salt, &records) {
                break;
            }
            self.take_records(segment, records_at, records)?;
            let length = BATCH_HEADER_BYTES + header.length;
            end.last_batch = Some((end.offset, length));
            end.offset += length as u64;
            self.next_batch += 1;
            self.index.publish(&mut self.stage, end.offset);
        }
        Ok(end)
    }

    /// Reads the records of a batch whose checksum is right.
    fn take_records(
        &mut self,
        segment: &SegmentFile,
        mut offset: u64,
        mut records: bytes::Bytes,
    ) -> Result<(), LogError> {
        while !records.is_empty() {
            let cut_off = || segment.corrupt(offset, "a record is longer than its batch".into());
            if records.len() < RecordHeader::BYTES {
                return Err(cut_off());
            }
            let length = RecordHeader::parse(&records).record_bytes();
            if records.len() < length {
                return Err(cut_off());
            }
            let content = records.split_to(length).split_off(RecordHeader::BYTES);
            let record = Record::decode(content).map_err(|source| LogError::Later {
                path: segment.path.clone(),
                offset,
                source,
            })?;
            match record {
                Record::HardState(hard_state) => self.contents.hard_state = hard_state,
                Record::Entry(entry) => {
                    self.contents
                        .push(&entry)
                        .map_err(|error| segment.corrupt(offset, error.to_string()))?;
                    self.stage.entry(entry.index, offset);
                    self.check_command(&entry, &segment.path, offset);
                }
            }
            offset += length as u64;
        }
        Ok(())
    }

    /// Remembers the first entry with a command that this version does not understand. Recovery does
    /// not know whether the entry was committed. A superseded entry does not count, because it is no
    /// longer part of the log.
    fn check_command(&mut self, entry: &Entry, path: &Path, offset: u64) {
        if matches!(self.later, Some((index, _)) if entry.index <= index) {
            self.later = None;
        }
        if let Payload::Command(command) = &entry.payload
            && self.later.is_none()
            && let Err(source) = (self.understands)(command)
        {
            let path = path.to_owned();
            let error = LogError::Later {
                path,
                offset,
                source,
            };
            self.later = Some((entry.index, error));
        }
    }
}

/// Makes the last whole batch of the last segment durable, and overwrites everything after it with
/// zeros. Returns whether there was a torn batch.
fn repair_tail(
    segment: &SegmentFile,
    end: &End,
    next_batch: u64,
    durability: Durability,
    access: Access,
) -> Result<bool, LogError> {
    let rest = segment.scan_tail(end.offset, next_batch)?;
    if let Some(later) = rest.later_batch {
        let what = format!("batch {next_batch} is bad, and batch {later} was written after it");
        return Err(segment.corrupt(end.offset, what));
    }
    let torn = rest.nonzero_end > end.offset;
    if access == Access::Read {
        return Ok(torn);
    }
    let cannot_write = || LogError::io("cannot write", &segment.path);
    let mut offset = end.offset;
    while offset < rest.nonzero_end {
        let length = usize::try_from(rest.nonzero_end - offset).unwrap_or(usize::MAX);
        let zeros = &ZEROS[..length.min(ZEROS.len())];
        segment
            .file
            .write_at(offset, zeros)
            .map_err(cannot_write())?;
        offset += zeros.len() as u64;
    }
    if durability == Durability::None {
        return Ok(torn);
    }
    if let Some((offset, length)) = end.last_batch {
        // The sync of this batch may have failed, or the process may have ended before it. Then the
        // bytes are in the page cache, which may mark them as clean, but not on the disk. So write
        // them again.
        let mut last_batch = vec![0; length];
        segment
            .file
            .read_at(offset, &mut last_batch)
            .map_err(LogError::io("cannot read", &segment.path))?;
        segment
            .file
            .write_at(offset, &last_batch)
            .map_err(cannot_write())?;
    }
    segment
        .file
        .sync_data()
        .map_err(LogError::io("cannot sync", &segment.path))?;
    Ok(torn)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::sync::Arc;

    use super::super::{Log, LogOptions};
    use super::*;
    use crate::raft::{Append, Configuration, Entry, HardState, Payload};
    use crate::testbed::sim::SimDisk;

    #[test]
    fn a_log_may_begin_after_the_first_entry() {
        let disk = Arc::new(SimDisk::new());
        let dir = Path::new("/log");
        disk.create_dir_all(dir).unwrap();
        let configuration = Configuration {
            voters: [(1, "here:1".to_owned())].into(),
            learners: [(4, "there:1".to_owned())].into(),
        };
        let hard_state = HardState {
            term: 5,
            vote: Some(4),
        };
        let header = Header {
            salt: 17,
            sequence: 7,
            oldest: 7,
            first_batch: 40,
            first_index: 101,
            previous_term: 3,
            hard_state,
            members: configuration.clone().into(),
        };
        let file = disk.create(&dir.join(file_name(7))).unwrap();
        file.allocate(8 << 10).unwrap();
        file.write_at(0, &header.encode()).unwrap();
        // A segment before the oldest was not removed in time.
        disk.create(&dir.join(file_name(5))).unwrap();

        let options = LogOptions {
            durability: Durability::Fsync,
            segment_bytes: 8 << 10,
            tail_bytes: 1 << 20,
            seed: 1,
            understands: |_| Ok(()),
            background_allocation: false,
        };
        let open = || Log::open(Arc::clone(&disk) as _, dir, None, options.clone()).unwrap();
        let (mut log, recovered) = open();
        let restored = recovered.restored;
        assert_eq!(restored.hard_state, hard_state);
        assert_eq!(restored.configuration, configuration);
        assert_eq!((restored.base, restored.last_index), ((100, 3), 100));
        assert!(restored.tail.is_empty() && restored.term_runs.is_empty());

        let entry = |index, term| Entry {
            index,
            term,
            payload: Payload::Command(vec![9; 1000].into()),
        };
        let mut batch = 0;
        let mut append = |entries: Vec<Entry>| {
            batch += 1;
            let append = Append {
                batch,
                hard_state: None,
                entries,
            };
            log.append(vec![append]).unwrap();
        };
        append((101..121).map(|index| entry(index, 4)).collect());
        append((101..103).map(|index| entry(index, 5)).collect());
        drop(log);
        let (log, recovered) = open();
        let restored = recovered.restored;
        assert_eq!(restored.base, (100, 3));
        assert_eq!(restored.term_runs, [(101, 5)]);
        assert_eq!(restored.tail, [entry(101, 5), entry(102, 5)]);
        let reader = log.reader();
        assert_eq!(reader.read(102, 102, 0).unwrap(), [entry(102, 5)]);
        for beyond in [100, 103] {
            let error = reader.read(beyond, 200, 0).unwrap_err();
            assert_matches!(error, LogError::NotThere(index) if index == beyond);
        }
    }
}
