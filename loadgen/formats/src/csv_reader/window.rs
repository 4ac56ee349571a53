//! The part of a file that is in memory, as text.

use std::io::{self, Read};
use std::mem::take;
use std::ops::Range;

use super::error::Cause;

/// The number of bytes that are read at once.
const READ_BYTES: usize = 64 * 1024;

/// Some consecutive bytes of the input.
pub(super) struct Window<R> {
    input: R,
    /// It has a `?` for each byte that is not UTF-8, so that the other lines can be read.
    pub(super) text: String,
    /// The bytes of the input before `text`.
    pub(super) offset: u64,
    /// Whether all input was read.
    pub(super) at_end: bool,
    /// The position of each such `?` in `text`, and whether the input ends within its character.
    replaced: Vec<(usize, bool)>,
    /// The beginning of a character that the next read completes.
    incomplete: Vec<u8>,
}

impl<R: Read> Window<R> {
    pub(super) fn new(input: R) -> Self {
        Window {
            input,
            text: String::new(),
            offset: 0,
            at_end: false,
            replaced: Vec::new(),
            incomplete: Vec::new(),
        }
    }

    /// Drops the first bytes of the text, and reads more.
    #[cold]
    pub(super) fn advance(&mut self, dropped: usize) -> io::Result<()> {
        let mut bytes = take(&mut self.text).into_bytes();
        bytes.drain(..dropped);
        self.offset += dropped as u64;
        self.replaced.retain(|(at, _)| *at >= dropped);
        self.replaced.iter_mut().for_each(|(at, _)| *at -= dropped);
        bytes.append(&mut self.incomplete);
        bytes.reserve(READ_BYTES);
        let mut more = (&mut self.input).take(READ_BYTES as u64);
        self.at_end = more.read_to_end(&mut bytes)? < READ_BYTES;
        self.text =
            String::from_utf8(bytes).unwrap_or_else(|error| self.repair(error.into_bytes()));
        Ok(())
    }

    fn repair(&mut self, mut bytes: Vec<u8>) -> String {
        let mut at = 0;
        while let Err(error) = str::from_utf8(&bytes[at..]) {
            at += error.valid_up_to();
            let is_cut_off = error.error_len().is_none();
            if is_cut_off && !self.at_end {
                self.incomplete = bytes.split_off(at);
            } else {
                self.replaced.push((at, is_cut_off));
                bytes[at] = b'?';
            }
        }
        String::from_utf8(bytes).expect("all other bytes are replaced")
    }

    /// Checks that some bytes of the text were UTF-8 in the input.
    #[inline]
    pub(super) fn check(&self, bytes: Range<usize>) -> Result<(), Cause> {
        let earlier = self.replaced.partition_point(|(at, _)| *at < bytes.start);
        match self.replaced.get(earlier) {
            Some((at, true)) if *at < bytes.end => Err(Cause::HalfWritten),
            Some((at, false)) if *at < bytes.end => Err(Cause::NotUtf8),
            _ => Ok(()),
        }
    }
}
