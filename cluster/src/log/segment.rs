//! The format of a segment file: its header, batches and records. The [module](super) describes it.

use bytes::Bytes;

use crate::codec::{self, DecodeError, Reader};
use crate::raft::{Entry, HardState, LogIndex, Members, Term};

/// The most records in one batch, in bytes; a single record may be larger. Recovery holds one batch
/// in memory. Larger batches would save hardly any syncs.
pub(super) const MAX_BATCH_BYTES: usize = 4 << 20;
/// The end of a segment that is reserved for terms and votes, in bytes. It has space for 1,200 of them.
/// Elections are rare while the disk is full, because the leader goes on leading.
pub(super) const RESERVE_BYTES: u64 = 64 << 10;
/// The reserve is at most a segment's length divided by this number. This matters for the small segments of tests.
const RESERVE_DIVISOR: u64 = 8;
/// The longest header that a reader accepts, in bytes. A configuration of a thousand members fits.
const MAX_HEADER_BYTES: u32 = 1 << 20;
/// A header's length is a multiple of this, in bytes.
const HEADER_UNIT: usize = 512;

const SEGMENT_MAGIC: &[u8; 8] = b"TGRAFLOG";
const VERSION: u32 = 2;
/// The offset of a segment header's checksum, and of the bytes that it covers.
const HEADER_CRC: usize = 12;
const HEADER_BODY: usize = 16;

const BATCH_MAGIC: [u8; 4] = [0xb7, 0x1e, 0x5a, 0xf6];
/// Bytes of a batch before its records.
pub(super) const BATCH_HEADER_BYTES: usize = 24;
/// Bytes of a record before its kind.
const RECORD_HEADER_BYTES: usize = 8;
const KIND_HARD_STATE: u8 = 1;
const KIND_ENTRY: u8 = 2;
/// Bytes of a term-and-vote record.
pub(super) const HARD_STATE_BYTES: usize = RECORD_HEADER_BYTES + 1 + 16;

/// The largest segment, in bytes: offsets in the index have 32 bits.
pub(super) const MAX_SEGMENT_BYTES: u64 = 1 << 30;

/// Bytes of an entry's record.
pub(super) fn entry_record_bytes(entry: &Entry) -> usize {
    RECORD_HEADER_BYTES + 1 + entry.encoded_len()
}

/// How many bytes of a segment are reserved for terms and votes.
pub(super) fn reserve_bytes(segment_bytes: u64) -> u64 {
    RESERVE_BYTES.min(segment_bytes / RESERVE_DIVISOR)
}

/// The name of a segment's file.
pub(super) fn file_name(sequence: u64) -> String {
    format!("{sequence:010}.log")
}

/// The sequence number of the segment with this file name; none for another file.
pub(super) fn parse_file_name(name: &str) -> Option<u64> {
    let sequence = name.strip_suffix(".log")?.parse().ok()?;
    (file_name(sequence) == name).then_some(sequence)
}

fn checksum(salt: u32, parts: &[&[u8]]) -> u32 {
    parts
        .iter()
        .fold(salt, |crc, part| crc32c::crc32c_append(crc, part))
}

/// A segment's header. It repeats the log's state, so that recovery does not need the earlier segments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Header {
    /// The initial value of the checksums of this segment's batches and records.
    pub(super) salt: u32,
    /// The segment's number, counted from 1.
    pub(super) sequence: u64,
    /// The number of the log's oldest segment. Neither it nor any later segment may be missing.
    pub(super) oldest: u64,
    /// The number of this segment's first batch.
    pub(super) first_batch: u64,
    /// The index of this segment's first entry, unless that entry supersedes earlier ones.
    pub(super) first_index: LogIndex,
    /// The term of the last entry before this segment.
    pub(super) previous_term: Term,
    /// The term and vote at the start of this segment.
    pub(super) hard_state: HardState,
    /// The members at the start of this segment.
    pub(super) members: Members,
}

impl Header {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(HEADER_UNIT);
        out.extend_from_slice(SEGMENT_MAGIC);
        out.resize(HEADER_BODY, 0);
        // Versions without joint consensus must refuse a segment that begins in a joint configuration.
        let version = if self.members.is_joint() { VERSION } else { 1 };
        codec::put_u32(&mut out, version);
        codec::put_u32(&mut out, self.salt);
        for field in [
            self.sequence,
            self.oldest,
            self.first_batch,
            self.first_index,
            self.previous_term,
            self.hard_state.term,
            self.hard_state.vote.unwrap_or(0),
        ] {
            codec::put_u64(&mut out, field);
        }
        self.members.encode(&mut out);
        out.resize(out.len().next_multiple_of(HEADER_UNIT), 0);
        let length = u32::try_from(out.len()).expect("a configuration is small");
        out[8..HEADER_CRC].copy_from_slice(&length.to_le_bytes());
        let crc = checksum(length, &[&out[HEADER_BODY..]]);
        out[HEADER_CRC..HEADER_BODY].copy_from_slice(&crc.to_le_bytes());
        out
    }

    /// Returns the length of the header that starts with `bytes`.
    pub(super) fn length(bytes: &[u8; HEADER_BODY]) -> Result<usize, HeaderError> {
        if bytes[..8] != SEGMENT_MAGIC[..] {
            return Err(HeaderError::NoSegment);
        }
        let length = u32_at(bytes, 8);
        if length > MAX_HEADER_BYTES || !(length as usize).is_multiple_of(HEADER_UNIT) {
            return Err(HeaderError::Length);
        }
        Ok(length as usize)
    }

    /// Returns the part of a header that its checksum covers, if the checksum is right.
    pub(super) fn verify(bytes: &[u8]) -> Result<Bytes, HeaderError> {
        let length = u32::try_from(bytes.len()).map_err(|_| HeaderError::Length)?;
        let body = bytes.get(HEADER_BODY..).unwrap_or_default();
        if body.is_empty() || checksum(length, &[body]) != u32_at(bytes, HEADER_CRC) {
            return Err(match body.get(..4).map(|version| u32_at(version, 0)) {
                Some(version) if version > VERSION => HeaderError::ChecksumOfLater(version),
                _ => HeaderError::Checksum,
            });
        }
        Ok(Bytes::copy_from_slice(body))
    }

    /// Decodes the bytes that [`verify`](Self::verify) has returned. Every format begins with its version number.
    pub(super) fn decode(body: Bytes) -> Result<Self, DecodeError> {
        let reader = &mut Reader::new(body);
        let version = reader.u32("log version")?;
        if !(1..=VERSION).contains(&version) {
            let newest = VERSION.into();
            return Err(DecodeError::unknown("log version", version.into(), newest));
        }
        Ok(Header {
            salt: reader.u32("salt")?,
            sequence: reader.u64("segment sequence number")?,
            oldest: reader.u64("oldest segment")?,
            first_batch: reader.u64("first batch")?,
            first_index: reader.u64("first index")?,
            previous_term: reader.u64("previous term")?,
            hard_state: decode_hard_state(reader)?,
            members: Members::decode_padded(reader)?,
        })
    }
}

/// Why a segment does not start with a header.
#[derive(Debug, thiserror::Error)]
pub(super) enum HeaderError {
    #[error("this is not a log segment")]
    NoSegment,
    #[error("the segment header has an impossible length")]
    Length,
    #[error("the segment header's checksum is wrong")]
    Checksum,
    #[error(
        "the segment header's checksum is wrong; it names log version {0}, so a later telegraft may have written it"
    )]
    ChecksumOfLater(u32),
}

/// How many bytes at the start of a segment [`Header::length`] needs.
pub(super) const HEADER_START_BYTES: usize = HEADER_BODY;

pub(super) fn decode_hard_state(reader: &mut Reader) -> Result<HardState, DecodeError> {
    let term = reader.u64("term")?;
    let vote = reader.u64("vote")?;
    Ok(HardState {
        term,
        vote: (vote != 0).then_some(vote),
    })
}

/// Encodes one batch. The next batch reuses the buffer.
#[derive(Debug, Default)]
pub(super) struct BatchBuffer {
    bytes: Vec<u8>,
    salt: u32,
}

impl BatchBuffer {
    /// Begins a batch for the segment with this salt.
    pub(super) fn begin(&mut self, salt: u32) {
        self.salt = salt;
        self.bytes.clear();
        self.bytes.resize(BATCH_HEADER_BYTES, 0);
    }

    /// The length so far, header included. The next record begins at this offset in the batch.
    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    pub(super) fn put_hard_state(&mut self, hard_state: HardState) {
        let start = self.begin_record(KIND_HARD_STATE);
        codec::put_u64(&mut self.bytes, hard_state.term);
        codec::put_u64(&mut self.bytes, hard_state.vote.unwrap_or(0));
        self.end_record(start);
    }

    pub(super) fn put_entry(&mut self, entry: &Entry) {
        let start = self.begin_record(KIND_ENTRY);
        entry.encode(&mut self.bytes);
        self.end_record(start);
    }

    fn begin_record(&mut self, kind: u8) -> usize {
        let start = self.bytes.len();
        self.bytes.resize(start + RECORD_HEADER_BYTES, 0);
        self.bytes.push(kind);
        start
    }

    fn end_record(&mut self, start: usize) {
        let length = self.bytes.len() - start - RECORD_HEADER_BYTES;
        let length = i32::try_from(length).expect("an entry is below 2 GiB");
        let length = length.to_le_bytes();
        let crc = checksum(
            self.salt,
            &[&length, &self.bytes[start + RECORD_HEADER_BYTES..]],
        );
        self.bytes[start..start + 4].copy_from_slice(&length);
        self.bytes[start + 4..start + 8].copy_from_slice(&crc.to_le_bytes());
    }

    /// Ends the batch and returns all its bytes.
    pub(super) fn finish(&mut self, number: u64) -> &[u8] {
        let (header, records) = self.bytes.split_at_mut(BATCH_HEADER_BYTES);
        let length = i32::try_from(records.len()).expect("a batch is below 2 GiB");
        header[..4].copy_from_slice(&BATCH_MAGIC);
        header[8..16].copy_from_slice(&number.to_le_bytes());
        header[16..20].copy_from_slice(&length.to_le_bytes());
        header[20..24].copy_from_slice(&checksum(self.salt, &[records]).to_le_bytes());
        let crc = checksum(self.salt, &[&header[8..]]);
        header[4..8].copy_from_slice(&crc.to_le_bytes());
        &self.bytes
    }
}

/// A batch header with a valid checksum.
#[derive(Clone, Copy, Debug)]
pub(super) struct BatchHeader {
    pub(super) number: u64,
    /// The length of its records, in bytes.
    pub(super) length: usize,
    crc: u32,
}

impl BatchHeader {
    /// Returns the batch header at the start of `bytes`, if there is a whole one.
    pub(super) fn parse(salt: u32, bytes: &[u8]) -> Option<Self> {
        let bytes = bytes.get(..BATCH_HEADER_BYTES)?;
        if bytes[..4] != BATCH_MAGIC || checksum(salt, &[&bytes[8..]]) != u32_at(bytes, 4) {
            return None;
        }
        Some(BatchHeader {
            number: u64_at(bytes, 8),
            length: u32_at(bytes, 16) as usize,
            crc: u32_at(bytes, 20),
        })
    }

    /// Whether the checksum of these records is right.
    pub(super) fn verifies(&self, salt: u32, records: &[u8]) -> bool {
        checksum(salt, &[records]) == self.crc
    }
}

/// Whether a batch seems to begin here, whole or not.
pub(super) fn starts_batch(bytes: &[u8]) -> bool {
    bytes.starts_with(&BATCH_MAGIC)
}

/// The length and checksum in front of a record.
#[derive(Clone, Copy, Debug)]
pub(super) struct RecordHeader {
    /// The length of kind and body, in bytes.
    length: usize,
    crc: u32,
}

impl RecordHeader {
    pub(super) const BYTES: usize = RECORD_HEADER_BYTES;

    /// # Panics
    /// If `bytes` is shorter than [`Self::BYTES`].
    pub(super) fn parse(bytes: &[u8]) -> Self {
        RecordHeader {
            length: u32_at(bytes, 0) as usize,
            crc: u32_at(bytes, 4),
        }
    }

    /// The length of the whole record, in bytes.
    pub(super) fn record_bytes(&self) -> usize {
        RECORD_HEADER_BYTES + self.length
    }

    /// Whether the checksum of this kind and body is right.
    pub(super) fn verifies(&self, salt: u32, content: &[u8]) -> bool {
        let length = u32::try_from(self.length).expect("it was one");
        checksum(salt, &[&length.to_le_bytes(), content]) == self.crc
    }
}

/// A record's content.
#[derive(Debug)]
pub(super) enum Record {
    HardState(HardState),
    Entry(Entry),
}

impl Record {
    /// Decodes a record's kind and body.
    pub(super) fn decode(content: Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(content);
        let record = match reader.u8("record kind")? {
            KIND_HARD_STATE => Record::HardState(decode_hard_state(&mut reader)?),
            KIND_ENTRY => Record::Entry(Entry::decode(&mut reader)?),
            other => {
                let newest = KIND_ENTRY.into();
                return Err(DecodeError::unknown("record kind", other.into(), newest));
            }
        };
        reader.finish()?;
        Ok(record)
    }
}

pub(super) fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(bytes[at..at + 4].try_into().expect("four bytes"))
}

pub(super) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight bytes"))
}
