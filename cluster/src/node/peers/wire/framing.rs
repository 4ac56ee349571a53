//! What all frames share: their header, their kinds, and the errors of decoding them.

use bytes::{Buf, Bytes, BytesMut};

use crate::codec::DecodeError;

/// The version of this protocol. Peers with another version are refused.
pub(crate) const PROTOCOL_VERSION: u32 = 1;

/// The length of a frame's header (length and checksum), in bytes.
pub(super) const FRAME_HEADER_BYTES: usize = 8;

/// The longest frame, in bytes. This is far more than an AppendEntries of 256 KiB with one more entry of
/// the greatest length, a message of 64 KiB.
pub const MAX_FRAME_BYTES: usize = 1 << 20;

/// The longest hello or welcome, in bytes. They consist of ids and a URL.
pub const MAX_HANDSHAKE_BYTES: usize = 4096;

/// Why bytes from a peer cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    #[error("not a Telegraft peer")]
    Magic,
    #[error("protocol version {0}, this is version {PROTOCOL_VERSION}")]
    Version(u32),
    #[error("a frame of {0} bytes is too long")]
    TooLong(usize),
    #[error("a frame without a kind")]
    Empty,
    #[error("a frame's checksum does not match")]
    Checksum,
    #[error("a frame of unknown kind {0}")]
    Kind(u8),
    #[error("an undecodable frame: {0}")]
    Decode(#[from] DecodeError),
}

pub(super) const KIND_REQUEST_VOTE: u8 = 1;
pub(super) const KIND_VOTE: u8 = 2;
pub(super) const KIND_APPEND_ENTRIES: u8 = 3;
pub(super) const KIND_APPEND_MATCHED: u8 = 4;
pub(super) const KIND_APPEND_CONFLICT: u8 = 5;
pub(super) const KIND_READ_INDEX: u8 = 6;
pub(super) const KIND_READ_INDEX_REPLY: u8 = 7;
pub(super) const KIND_TIMEOUT_NOW: u8 = 8;
pub(super) const KIND_APPLIED: u8 = 9;
pub(super) const KIND_DIVERGED: u8 = 10;
pub(super) const KIND_HELLO: u8 = 11;
pub(super) const KIND_WELCOME: u8 = 12;
pub(super) const KIND_REFUSED: u8 = 13;
pub(super) const KIND_CHECKPOINT_OFFER: u8 = 14;
pub(super) const KIND_CHECKPOINT_ASK: u8 = 15;
pub(super) const KIND_CHECKPOINT_PIECE: u8 = 16;
pub(super) const KIND_DIRECTORIES: u8 = 17;
/// A [`MemberStatus`](super::MemberStatus), followed by the kind and body of a hello.
pub(super) const KIND_STATUS_HELLO: u8 = 18;
/// A [`MemberStatus`](super::MemberStatus), followed by the kind and body of a welcome or a refusal.
pub(super) const KIND_STATUS_ANSWER: u8 = 19;
pub(super) const KIND_STALE_COPY: u8 = 20;
pub(super) const KIND_DISK: u8 = 21;
pub(super) const KIND_TIMEOUT: u8 = 22;
pub(super) const KIND_READ_HANGS: u8 = 23;

/// The newest kind of message that all versions understand.
pub(super) const COMMON_KINDS: u8 = KIND_DIRECTORIES;
/// The newest kind of frame that this version understands.
pub(crate) const NEWEST_KIND: u8 = KIND_READ_HANGS;

/// Appends a frame to `out`. `body` writes its body.
pub(super) fn put_frame(out: &mut Vec<u8>, kind: u8, body: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.extend_from_slice(&[0; FRAME_HEADER_BYTES]);
    out.push(kind);
    body(out);
    let content = start + FRAME_HEADER_BYTES;
    let length = u32::try_from(out.len() - content).expect("a frame is below 4 GiB");
    let crc = crc32c::crc32c(&out[content..]);
    out[start..start + 4].copy_from_slice(&length.to_le_bytes());
    out[start + 4..content].copy_from_slice(&crc.to_le_bytes());
}

/// Takes a frame with its header from the front of `input`, or returns none if it is not complete yet.
/// Does not check the checksum.
pub fn take_raw_frame(
    input: &mut BytesMut,
    max_bytes: usize,
) -> Result<Option<BytesMut>, WireError> {
    if input.len() < FRAME_HEADER_BYTES {
        return Ok(None);
    }
    let length = u32::from_le_bytes(input[..4].try_into().expect("four bytes")) as usize;
    if length > max_bytes {
        return Err(WireError::TooLong(length));
    }
    if length == 0 {
        return Err(WireError::Empty);
    }
    if input.len() < FRAME_HEADER_BYTES + length {
        input.reserve(FRAME_HEADER_BYTES + length - input.len());
        return Ok(None);
    }
    Ok(Some(input.split_to(FRAME_HEADER_BYTES + length)))
}

/// Takes a frame from the front of `input` and returns its kind and body, or none if it is not complete
/// yet.
pub(super) fn take_frame(
    input: &mut BytesMut,
    max_bytes: usize,
) -> Result<Option<(u8, Bytes)>, WireError> {
    let Some(mut frame) = take_raw_frame(input, max_bytes)? else {
        return Ok(None);
    };
    let crc = u32::from_le_bytes(frame[4..8].try_into().expect("four bytes"));
    frame.advance(FRAME_HEADER_BYTES);
    let mut content = frame.freeze();
    if crc32c::crc32c(&content) != crc {
        return Err(WireError::Checksum);
    }
    let kind = content.get_u8();
    Ok(Some((kind, content)))
}
