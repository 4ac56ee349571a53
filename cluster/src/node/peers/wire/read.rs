//! Reads messages from a connection.

use std::io;

use bytes::BytesMut;
use tokio::io::AsyncReadExt;

use super::framing::WireError;
use crate::env::Stream;

/// When a buffer has less room than this, in bytes, the reader starts a new one.
const MIN_READ_BYTES: usize = 8 << 10;
/// The size of the buffers into which a connection is read, in bytes.
const READ_BYTES: usize = 128 << 10;

/// Why a connection cannot be read any further.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("{0}")]
    Wire(#[from] WireError),
}

impl ReadError {
    /// The `reason` label of this error in the metrics.
    pub(crate) fn reason(&self) -> &'static str {
        match self {
            ReadError::Io(_) => "io",
            ReadError::Wire(WireError::Magic) => "not-a-peer",
            ReadError::Wire(WireError::Version(_)) => "wrong-version",
            ReadError::Wire(WireError::Checksum) => "checksum",
            ReadError::Wire(_) => "garbage",
        }
    }
}

/// Reads until `decode` finds a whole message.
pub(crate) async fn read_frame<T>(
    stream: &mut Box<dyn Stream>,
    input: &mut BytesMut,
    decode: impl Fn(&mut BytesMut) -> Result<Option<T>, WireError>,
) -> Result<T, ReadError> {
    loop {
        if let Some(frame) = decode(input)? {
            return Ok(frame);
        }
        read_more(stream, input).await?;
    }
}

/// Waits for at least one more byte.
pub(crate) async fn read_more(
    stream: &mut Box<dyn Stream>,
    input: &mut BytesMut,
) -> io::Result<()> {
    // Reuse the buffer while it has space. Decoded entries keep their buffer alive, so a new buffer for each read
    // would hold far more memory than the entries need.
    if input.capacity() - input.len() < MIN_READ_BYTES {
        input.reserve(READ_BYTES);
    }
    match stream.read_buf(input).await? {
        0 => Err(io::Error::new(
            io::ErrorKind::UnexpectedEof,
            "closed by the peer",
        )),
        _ => Ok(()),
    }
}
