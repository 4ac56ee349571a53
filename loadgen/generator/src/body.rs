//! Message bodies. Each body names its message, so the audit can compute it again and compare it
//! with what a replica holds, byte for byte, without a list of what was sent.
//!
//! A body is `5f3a9c21-17-204-128-` (the run's nonce, the client, the client's number for the
//! message, the size in bytes), padded with letters to that size. JSON escapes none of it.

use std::fmt::NumBuffer;

use bytes::BufMut;

/// The text that pads a body to its size.
const PADDING: &[u8; 64] = b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+.";

/// Identifies a message of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MessageId {
    /// The client's number, from 0.
    pub client: u32,
    /// The client's number for the message, from 0.
    pub number: u32,
}

/// Appends the body of a message to `out`; it is `bytes` long.
pub fn write(out: &mut Vec<u8>, nonce: &str, id: MessageId, bytes: usize) {
    let start = out.len();
    out.extend_from_slice(nonce.as_bytes());
    for number in [id.client.into(), id.number.into(), bytes as u64] {
        put_field(out, "-", number);
    }
    out.push(b'-');
    let end = start + bytes;
    // The padding starts at a different letter for each message, so that mixed-up bodies are
    // noticed.
    let mut padding_offset = (id.number as usize).wrapping_add(id.client as usize) % PADDING.len();
    while out.len() < end {
        let padding = &PADDING[padding_offset..];
        let length = padding.len().min(end - out.len());
        out.extend_from_slice(&padding[..length]);
        padding_offset = 0;
    }
}

/// Appends a text and a number. This is several times faster than `write!`.
#[inline]
pub(crate) fn put_field(out: &mut impl BufMut, text: &str, number: u64) {
    out.put_slice(text.as_bytes());
    out.put_slice(number.format_into(&mut NumBuffer::new()).as_bytes());
}

/// Returns which message of the run `nonce` a body claims to be, and the size that it claims.
pub fn id(body: &str, nonce: &str) -> Option<(MessageId, usize)> {
    let mut fields = body.strip_prefix(nonce)?.strip_prefix('-')?.splitn(4, '-');
    let client = fields.next()?.parse().ok()?;
    let number = fields.next()?.parse().ok()?;
    let bytes = fields.next()?.parse().ok()?;
    fields.next()?;
    Some((MessageId { client, number }, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_encodes_its_message_id_and_has_the_requested_size() {
        for (client, number, bytes) in [(0, 0, 32), (17, 204, 128), (9_999_999, 99_999_999, 61_440)]
        {
            let mut body = Vec::new();
            let message = MessageId { client, number };
            write(&mut body, "5f3a9c21", message, bytes);
            let body = String::from_utf8(body).expect("ASCII");
            assert_eq!(body.len(), bytes, "{body}");
            assert_eq!(id(&body, "5f3a9c21"), Some((message, bytes)), "{body}");
            assert_eq!(id(&body, "5f3a9c22"), None, "{body}");
        }
        assert_eq!(id("hello", "5f3a9c21"), None);
        assert_eq!(id("5f3a9c21-1-x-32-", "5f3a9c21"), None);
    }
}
