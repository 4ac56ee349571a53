//! Opens a history, even if an editor or a shell has saved it in another encoding.

use std::fs::File;
use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;

use crate::error::HistoryError;
use crate::limits::MAX_WHOLE_BYTES;

/// How much of a file is examined to find out how it was saved, in bytes.
const HEAD_BYTES: usize = 64 << 10;

/// The first bytes of compressed files, and the tool that unpacks them.
const COMPRESSED: [(&[u8], &str); 5] = [
    (b"\x1f\x8b", "gunzip"),
    (b"\x28\xb5\x2f\xfd", "unzstd"),
    (b"\xfd7zXZ", "unxz"),
    (b"BZh", "bunzip2"),
    (b"PK\x03\x04", "unzip"),
];

/// A history's lines in UTF-8, separated by line feeds.
pub(crate) trait Source: Read + Seek + Send {}

impl<T: Read + Seek + Send> Source for T {}

/// Opens a file of at most `max_bytes`. The error for a larger file names `input_kind`, such as "a history".
pub(crate) fn open(
    path: &Path,
    max_bytes: u64,
    input_kind: &'static str,
) -> Result<Box<dyn Source>, HistoryError> {
    let unreadable = |error| HistoryError::Read {
        path: path.to_owned(),
        error,
    };
    let mut file = File::open(path).map_err(unreadable)?;
    let metadata = file.metadata().map_err(unreadable)?;
    let too_large = |max_bytes, input_kind| HistoryError::TooLarge {
        path: path.to_owned(),
        most: max_bytes,
        of: input_kind,
    };
    if metadata.len() > max_bytes {
        return Err(too_large(max_bytes, input_kind));
    }
    let mut bytes = Vec::new();
    let mut head = file.by_ref().take(HEAD_BYTES as u64);
    head.read_to_end(&mut bytes).map_err(unreadable)?;
    let mut compressed = COMPRESSED.iter();
    if let Some((_, tool)) = compressed.find(|(first, _)| bytes.starts_with(first)) {
        return Err(HistoryError::Compressed {
            path: path.to_owned(),
            tool,
        });
    }
    if let [0, _, ..] | [_, 0, ..] = bytes[..] {
        let text = "it has NUL bytes: if it is UTF-16, save it as UTF-8";
        return Err(unreadable(io::Error::new(io::ErrorKind::InvalidData, text)));
    }
    let mut decoded_head = Vec::new();
    let read = decoder(&bytes[..]).read_to_end(&mut decoded_head);
    read.map_err(unreadable)?;
    if metadata.is_file() && decoded_head == bytes && !has_returns_only(&bytes) {
        file.seek(SeekFrom::Start(0)).map_err(unreadable)?;
        return Ok(Box::new(file));
    }
    // A pipe can be read only once, and the offsets of a decoded file differ from those on disk. So both stay in memory.
    let mut decoded = decoder(Cursor::new(bytes).chain(file)).take(MAX_WHOLE_BYTES + 1);
    let mut bytes = Vec::new();
    decoded.read_to_end(&mut bytes).map_err(unreadable)?;
    if bytes.len() as u64 > MAX_WHOLE_BYTES {
        let input_kind = "a pipe, or for a file that is not plain UTF-8";
        return Err(too_large(MAX_WHOLE_BYTES, input_kind));
    }
    if has_returns_only(&bytes) {
        // JSON strings escape carriage returns, so these are line ends.
        let returns = bytes.iter_mut().filter(|byte| **byte == b'\r');
        returns.for_each(|byte| *byte = b'\n');
    }
    Ok(Box::new(Cursor::new(bytes)))
}

/// Converts text to UTF-8 from the encoding of its byte-order mark. Without such a mark, the bytes
/// stay as they are, so the caller must validate them.
pub fn decoder(input: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(input)
}

/// Whether carriage returns alone end the lines, as old Macintosh editors write them.
fn has_returns_only(bytes: &[u8]) -> bool {
    bytes.contains(&b'\r') && !bytes.contains(&b'\n')
}
