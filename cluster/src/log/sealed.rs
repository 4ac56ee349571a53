//! Small files that spare recovery from reading sealed segments.
//!
//! A segment is sealed when the next one begins, and does not change any more. The log then writes a file with the
//! segment's sparse index and with the changes that its records made to the log's state. The file is optional: if it is
//! missing or damaged, recovery reads the segment and writes the file again.
//!
//! ```text
//! 0000000001.index  │ magic 8 │ crc 4 │ version 4 │ salt 4 │ sequence 8 │ next batch 8 │ end 8 │ term 8 │ vote 8
//!                   │ last term 8 │ last index 8 │ lowest index 8 │ runs │ members │ supersedes 1
//!                   │ anchors │ breaks │
//!                   crc covers what follows it. Salt and sequence are those of the segment. Each list begins
//!                   with its length.
//! ```

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;

use bytes::Bytes;

use super::contents::Changes;
use super::files::{read_whole, remove_if_there};
use super::index::{Anchor, SegmentId, SegmentIndex};
use super::segment::decode_hard_state;
use crate::codec::{self, DecodeError, Reader};
use crate::env::Disk;
use crate::raft::{LogIndex, Members};

const MAGIC: &[u8; 8] = b"TGRAFIDX";
const VERSION: u32 = 1;
/// The offset of the checksum, and of the bytes that it covers.
const CRC: usize = 8;
const BODY: usize = 12;

/// What recovery must know of a sealed segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Sealed {
    pub(super) id: SegmentId,
    /// The number of the batch after the segment's last one.
    pub(super) next_batch: u64,
    /// The offset after the last batch.
    pub(super) end: u64,
    pub(super) changes: Changes,
    /// None if the log needs none of the segment's entries.
    pub(super) index: Option<SegmentIndex>,
}

/// The path of the file for a segment.
pub(super) fn path(dir: &Path, sequence: u64) -> PathBuf {
    dir.join(format!("{sequence:010}.index"))
}

impl Sealed {
    /// Reads the file of a segment; none if it is missing, damaged or of another version.
    pub(super) fn read(disk: &dyn Disk, dir: &Path, id: SegmentId) -> Option<Self> {
        let bytes = read_whole(disk, &path(dir, id.sequence)).ok()??;
        let body = bytes.get(BODY..)?;
        if bytes[..CRC] != MAGIC[..] || bytes[CRC..BODY] != crc32c::crc32c(body).to_le_bytes() {
            return None;
        }
        let sealed = Sealed::decode(Bytes::copy_from_slice(body)).ok()?;
        (sealed.id == id).then_some(sealed)
    }

    /// Writes the file. Errors do no harm, because recovery can read the segment instead.
    fn write(&self, disk: &dyn Disk, dir: &Path, sync: bool) {
        let path = path(dir, self.id.sequence);
        let written = remove_if_there(disk, &path).and_then(|()| {
            let file = disk.create(&path)?;
            file.write_at(0, &self.encode())?;
            if sync { file.sync_data() } else { Ok(()) }
        });
        if let Err(error) = written {
            tracing::debug!(%error, "cannot write {}", path.display());
            let _ = remove_if_there(disk, &path);
        }
    }

    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        out.extend_from_slice(MAGIC);
        out.resize(BODY, 0);
        codec::put_u32(&mut out, VERSION);
        codec::put_u32(&mut out, self.id.salt);
        let changes = &self.changes;
        for field in [
            self.id.sequence,
            self.next_batch,
            self.end,
            changes.hard_state.term,
            changes.hard_state.vote.unwrap_or(0),
            changes.last.0,
            changes.last.1,
            changes.lowest.unwrap_or(0),
        ] {
            codec::put_u64(&mut out, field);
        }
        codec::put_varint(&mut out, changes.runs.len() as u64);
        for (first, term) in &changes.runs {
            codec::put_u64(&mut out, *first);
            codec::put_u64(&mut out, *term);
        }
        codec::put_varint(&mut out, changes.members.len() as u64);
        for (index, members) in &changes.members {
            codec::put_u64(&mut out, *index);
            members.encode(&mut out);
        }
        let (anchors, breaks) = match &self.index {
            Some(index) => (&index.anchors[..], &index.breaks[..]),
            None => (&[][..], &[][..]),
        };
        let supersedes = self.index.as_ref().is_some_and(|index| index.supersedes);
        out.push(supersedes.into());
        codec::put_varint(&mut out, anchors.len() as u64);
        for anchor in anchors {
            codec::put_u64(&mut out, anchor.index);
            codec::put_u32(&mut out, anchor.offset);
        }
        codec::put_varint(&mut out, breaks.len() as u64);
        for index in breaks {
            codec::put_u64(&mut out, *index);
        }
        let crc = crc32c::crc32c(&out[BODY..]);
        out[CRC..BODY].copy_from_slice(&crc.to_le_bytes());
        out
    }

    fn decode(body: Bytes) -> Result<Self, DecodeError> {
        let reader = &mut Reader::new(body);
        let version = reader.u32("index version")?;
        if version != VERSION {
            let newest = VERSION.into();
            return Err(DecodeError::unknown(
                "index version",
                version.into(),
                newest,
            ));
        }
        let salt = reader.u32("salt")?;
        let sequence = reader.u64("segment sequence number")?;
        let id = SegmentId { sequence, salt };
        let next_batch = reader.u64("next batch")?;
        let end = reader.u64("end")?;
        let hard_state = decode_hard_state(reader)?;
        let last = (reader.u64("last term")?, reader.u64("last index")?);
        let lowest = reader.u64("lowest index")?;
        let runs = (0..reader.count(16, "number of terms")?)
            .map(|_| Ok((reader.u64("first index of a term")?, reader.u64("term")?)))
            .collect::<Result<_, DecodeError>>()?;
        let members = (0..reader.count(16, "number of changes of members")?)
            .map(|_| {
                let index = reader.u64("index of a change")?;
                Ok((index, Members::decode(reader)?))
            })
            .collect::<Result<_, DecodeError>>()?;
        let supersedes = reader.bool("whether it supersedes")?;
        let anchors: Vec<Anchor> = (0..reader.count(12, "number of places")?)
            .map(|_| {
                Ok(Anchor {
                    index: reader.u64("index of a place")?,
                    offset: reader.u32("place")?,
                })
            })
            .collect::<Result<_, DecodeError>>()?;
        let breaks: Vec<LogIndex> = (0..reader.count(8, "number of breaks")?)
            .map(|_| reader.u64("break"))
            .collect::<Result<_, DecodeError>>()?;
        reader.clone().finish()?;
        Ok(Sealed {
            id,
            next_batch,
            end,
            changes: Changes {
                lowest: (lowest != 0).then_some(lowest),
                hard_state,
                last,
                runs,
                members,
            },
            index: (!anchors.is_empty()).then_some(SegmentIndex {
                id,
                anchors,
                supersedes,
                breaks,
                end,
            }),
        })
    }
}

/// Writes the files of sealed segments.
#[derive(Debug)]
pub(super) struct SealedFiles {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    /// Whether a thread writes them, so that an append does not wait for the disk.
    background: bool,
    /// Whether to make the files durable.
    sync: bool,
    writing: Option<JoinHandle<()>>,
}

impl SealedFiles {
    pub(super) fn new(disk: Arc<dyn Disk>, dir: &Path, background: bool, sync: bool) -> Self {
        SealedFiles {
            disk,
            dir: dir.to_owned(),
            background,
            sync,
            writing: None,
        }
    }

    /// Writes one file for each of these segments.
    pub(super) fn write(&mut self, all: Vec<Sealed>) {
        if all.is_empty() {
            return;
        }
        self.finish();
        let (disk, dir, sync) = (Arc::clone(&self.disk), self.dir.clone(), self.sync);
        let work = move || {
            for sealed in all {
                sealed.write(disk.as_ref(), &dir, sync);
            }
        };
        if self.background {
            // If no thread can start, the next recovery reads the segments.
            self.writing = std::thread::Builder::new()
                .name("log-index".to_owned())
                .spawn(work)
                .ok();
        } else {
            work();
        }
    }

    /// Waits until the last files are written.
    fn finish(&mut self) {
        if let Some(thread) = self.writing.take() {
            drop(thread.join());
        }
    }
}

impl Drop for SealedFiles {
    fn drop(&mut self) {
        // The thread must not write into a directory that another process has opened.
        self.finish();
    }
}
