//! The binary form of integers, bytes and strings, which log records, peer frames and chat commands
//! share. Integers are little-endian and have a fixed width. Byte strings follow their length, a 32-bit
//! integer.

use bytes::{Buf, Bytes};

/// Why bytes could not be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The input ended inside the named field.
    #[error("input ends inside {0}")]
    Truncated(&'static str),
    /// The named field holds a value that no encoder writes.
    #[error("{field} has the impossible value {value}")]
    Invalid {
        /// What was being decoded.
        field: &'static str,
        /// The value that was found.
        value: u64,
    },
    /// The named field holds a version or kind that only a later Telegraft writes.
    #[error("{field} {value}, and this telegraft reads up to {newest}")]
    Later {
        /// What was being decoded.
        field: &'static str,
        /// The value that was found.
        value: u64,
        /// The highest value that this version reads.
        newest: u64,
    },
    /// The named field is not UTF-8.
    #[error("{0} is not UTF-8")]
    NotUtf8(&'static str),
    /// There are bytes after the last field.
    #[error("{0} bytes after the last field")]
    Trailing(usize),
}

impl DecodeError {
    /// Makes the error for an unknown version or kind. A value above `newest` comes from a later Telegraft. Any other
    /// unknown value is invalid.
    pub fn unknown(field: &'static str, value: u64, newest: u64) -> Self {
        if value > newest {
            DecodeError::Later {
                field,
                value,
                newest,
            }
        } else {
            DecodeError::Invalid { field, value }
        }
    }
}

/// Appends the length of `bytes` to `out`, then `bytes`.
///
/// # Panics
/// If the length does not fit into a `u32`. Every encoder limits its fields to far less.
#[inline]
pub fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    let length = u32::try_from(bytes.len()).expect("an encoded field is below 4 GiB");
    out.extend_from_slice(&length.to_le_bytes());
    out.extend_from_slice(bytes);
}

/// Appends `value` to `out`.
#[inline]
pub fn put_u64(out: &mut Vec<u8>, value: u64) {
    out.extend_from_slice(&value.to_le_bytes());
}

/// Appends `value` to `out`.
#[inline]
pub fn put_u32(out: &mut Vec<u8>, value: u32) {
    out.extend_from_slice(&value.to_le_bytes());
}

/// Appends `value` to `out` in one to ten bytes, seven bits in each. Small numbers take fewer bytes.
#[inline]
pub fn put_varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push((value & 0x7f) as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Decodes fields from the front of its input. Byte strings are slices of the input, not copies.
#[derive(Clone, Debug)]
pub struct Reader {
    input: Bytes,
}

impl Reader {
    /// Makes a reader at the start of `input`.
    #[inline]
    pub fn new(input: Bytes) -> Self {
        Reader { input }
    }

    /// The number of bytes that are left.
    #[inline]
    pub fn remaining(&self) -> usize {
        self.input.len()
    }

    #[inline]
    fn need(&self, bytes: usize, field: &'static str) -> Result<(), DecodeError> {
        if self.input.len() < bytes {
            Err(DecodeError::Truncated(field))
        } else {
            Ok(())
        }
    }

    /// Decodes a byte.
    #[inline]
    pub fn u8(&mut self, field: &'static str) -> Result<u8, DecodeError> {
        self.need(1, field)?;
        Ok(self.input.get_u8())
    }

    /// Decodes a byte that must be 0 or 1.
    #[inline]
    pub fn bool(&mut self, field: &'static str) -> Result<bool, DecodeError> {
        match self.u8(field)? {
            0 => Ok(false),
            1 => Ok(true),
            other => Err(DecodeError::Invalid {
                field,
                value: u64::from(other),
            }),
        }
    }

    /// Decodes a 32-bit integer.
    #[inline]
    pub fn u32(&mut self, field: &'static str) -> Result<u32, DecodeError> {
        self.need(4, field)?;
        Ok(self.input.get_u32_le())
    }

    /// Decodes a 64-bit integer.
    #[inline]
    pub fn u64(&mut self, field: &'static str) -> Result<u64, DecodeError> {
        self.need(8, field)?;
        Ok(self.input.get_u64_le())
    }

    /// Decodes a 128-bit integer.
    #[inline]
    pub fn u128(&mut self, field: &'static str) -> Result<u128, DecodeError> {
        self.need(16, field)?;
        Ok(self.input.get_u128_le())
    }

    /// Decodes what [`put_varint`] has written.
    pub fn varint(&mut self, field: &'static str) -> Result<u64, DecodeError> {
        let mut value = 0;
        for (length, byte) in (1..=10).zip(self.input.iter()) {
            let bits = u64::from(byte & 0x7f);
            let shift = 7 * (length - 1);
            if (bits << shift) >> shift != bits {
                return Err(DecodeError::Invalid { field, value: bits });
            }
            value |= bits << shift;
            if *byte < 0x80 {
                self.input.advance(length);
                return Ok(value);
            }
        }
        // The number has no last byte: either the input ended early, or the number is longer than ten bytes.
        match self.input.get(9) {
            None => Err(DecodeError::Truncated(field)),
            Some(_) => Err(DecodeError::Invalid { field, value }),
        }
    }

    /// Decodes a number of items that follow, each of at least `item_bytes`. So a wrong number cannot make the caller
    /// reserve more memory than the input justifies.
    pub fn count(&mut self, item_bytes: usize, field: &'static str) -> Result<usize, DecodeError> {
        let count = self.varint(field)?;
        match usize::try_from(count) {
            Ok(count) if count <= self.remaining() / item_bytes => Ok(count),
            _ => Err(DecodeError::Truncated(field)),
        }
    }

    /// Decodes a byte string.
    #[inline]
    pub fn bytes(&mut self, field: &'static str) -> Result<Bytes, DecodeError> {
        let length = self.u32(field)? as usize;
        self.need(length, field)?;
        Ok(self.input.split_to(length))
    }

    /// Decodes a UTF-8 string.
    pub fn string(&mut self, field: &'static str) -> Result<String, DecodeError> {
        let bytes = self.bytes(field)?;
        std::str::from_utf8(&bytes)
            .map(str::to_owned)
            .map_err(|_| DecodeError::NotUtf8(field))
    }

    /// Checks that no bytes are left.
    #[inline]
    pub fn finish(self) -> Result<(), DecodeError> {
        if self.input.is_empty() {
            Ok(())
        } else {
            Err(DecodeError::Trailing(self.input.len()))
        }
    }
}
