//! Splits a CSV text into records and fields, a block at a time and in bounded memory.
//!
//! Lines end with `\n`, `\r\n` or `\r`. Quotation marks may only stand around whole fields, or doubled inside of them. Programs
//! disagree about others: MySQL, for example, writes `\"`. Spaces may follow a closing quotation mark.

use std::io::{self, Read};
use std::mem::take;
use std::ops::Range;

use super::block::{Block, Place};
use super::error::Cause;
use super::stops::Stops;
use crate::encoding::line_breaks;

/// The longest record in bytes. A message of 64 KiB fits, even if it consists of doubled quotation
/// marks.
pub(super) const MAX_RECORD_BYTES: usize = 1 << 20;

/// The most text in a block. It is more than a record, so that a quoted field that is a little too long is not taken for an open one.
const MAX_BLOCK_BYTES: usize = MAX_RECORD_BYTES + (256 << 10);

/// The most fields of a record: the number of columns in a spreadsheet.
const MAX_FIELDS: usize = 16_384;

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// What the blocks so far have left to the next one.
#[derive(Default)]
pub struct Splitter {
    /// What was read beyond the previous block.
    rest: Vec<u8>,
    separator: u8,
    /// The number of the line at which splitting continues.
    line: u64,
    /// Whether the rest of this line is skipped. The end of a bad record is unknown, so reading continues after its first line.
    is_in_bad_line: bool,
    /// The indexes of the block's fields with doubled quotation marks.
    escaped: Vec<usize>,
    /// Whether a quoted field of the current record has a line break.
    spans_lines: bool,
}

impl Splitter {
    /// Begins at the first line of a text in UTF-8.
    pub fn new(separator: u8) -> Self {
        Splitter {
            separator,
            line: 1,
            ..Splitter::default()
        }
    }

    /// Reads up to this many bytes, and replaces the `block` by the records that are complete then. There may be none.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn read(&mut self, input: impl Read, block: &mut Block, bytes: usize) -> io::Result<()> {
        block.fields.clear();
        block.records.clear();
        let mut text = take(&mut block.text).into_bytes();
        text.clear();
        text.append(&mut self.rest);
        let bytes = bytes.min(MAX_BLOCK_BYTES - text.len());
        text.reserve(bytes);
        let read = input.take(bytes as u64).read_to_end(&mut text)?;
        // A small file is one block. With a second, empty one, one thread would get all the work of many such files.
        block.is_last = read == 0 || read < bytes && text.ends_with(b"\n");
        let used = self.split(&text, block);
        self.rest.extend(text.drain(used..));
        block.set_text(text);
        for field in self.escaped.drain(..) {
            block.unescape(field);
        }
        Ok(())
    }

    /// Adds the complete records of a text to the block. Returns the length of the text that needs no further look.
    fn split(&mut self, text: &[u8], block: &mut Block) -> usize {
        // The decoder has removed one byte-order mark. Some programs write a second.
        let has_mark = self.line == 1 && text.starts_with(BYTE_ORDER_MARK);
        let mut start = if has_mark { BYTE_ORDER_MARK.len() } else { 0 };
        let is_full = text.len() == MAX_BLOCK_BYTES;
        // A line feed may still follow.
        let text = if block.is_last {
            text
        } else {
            text.trim_suffix(b"\r")
        };
        let text_start = start;
        loop {
            if self.is_in_bad_line {
                let Some(at) = memchr::memchr2(b'\n', b'\r', &text[start..]) else {
                    return text.len();
                };
                start += at + 1 + usize::from(text[start + at..].starts_with(b"\r\n"));
                self.line += 1;
                self.is_in_bad_line = false;
            }
            let Err((end, cause)) = self.split_good_records(text, &mut start, block) else {
                return start;
            };
            if end == text.len() && !block.is_last && !(is_full && start == text_start) {
                return start;
            }
            let cause = match cause {
                // Without a line break, this is the file's last line, and it was cut off.
                Cause::OpenQuote if !self.spans_lines && block.is_last => Cause::HalfWritten,
                Cause::OpenQuote if !self.spans_lines => Cause::TooLong(MAX_RECORD_BYTES),
                other => other,
            };
            block.records.push(Place {
                line: self.line,
                bytes: narrowed(start..start),
                fields: 0..0,
                has_line_break: true,
                error: Some(Box::new(cause)),
            });
            self.is_in_bad_line = true;
        }
    }

    /// Moves `start` to the end of the text, or to a record that is bad or incomplete. Of that one, it returns where splitting
    /// has stopped, and the error if no more text follows.
    #[inline(never)]
    fn split_good_records(
        &mut self,
        text: &[u8],
        start: &mut usize,
        block: &mut Block,
    ) -> Result<(), (usize, Cause)> {
        let mut stops = Stops::new(text, self.separator, *start);
        while *start < text.len() {
            let (first, escaped) = (block.fields.len(), self.escaped.len());
            let split = match self.split_record(&mut stops, *start, &mut block.fields) {
                Ok(end) if block.fields.len() - first >= MAX_FIELDS => {
                    Err((end, Cause::TooManyFields(MAX_FIELDS)))
                }
                Ok(end)
                    if end - *start >= MAX_RECORD_BYTES || end == text.len() && !block.is_last =>
                {
                    Err((end, Cause::TooLong(MAX_RECORD_BYTES)))
                }
                other => other,
            };
            let end = split.inspect_err(|_| self.escaped.truncate(escaped))?;
            if end > *start {
                block.records.push(Place {
                    line: self.line,
                    bytes: narrowed(*start..end),
                    fields: narrowed(first..block.fields.len()),
                    has_line_break: end < text.len(),
                    error: None,
                });
            }
            self.line += 1;
            if self.spans_lines {
                self.line += line_breaks(&text[*start..end]);
            }
            *start = match text[end..] {
                [] => end,
                [b'\r', b'\n', ..] => stops.next() + 1,
                _ => end + 1,
            };
        }
        Ok(())
    }

    /// Adds the fields of the record at `start`. Returns the position of its line break or of its error, or else the length of the text.
    #[inline(always)]
    fn split_record(
        &mut self,
        stops: &mut Stops<'_>,
        mut start: usize,
        fields: &mut Vec<Range<u32>>,
    ) -> Result<usize, (usize, Cause)> {
        let (text, separator) = (stops.text, self.separator);
        self.spans_lines = false;
        loop {
            let mut end = stops.next();
            while text.get(end) == Some(&separator) {
                fields.push(narrowed(start..end));
                (start, end) = (end + 1, stops.next());
            }
            if text.get(end) != Some(&b'"') {
                fields.push(narrowed(start..end));
                return Ok(end);
            } else if end > start {
                return Err((end, Cause::StrayQuote));
            }
            let Some(closing) = self.find_closing_quote(stops, fields.len()) else {
                return Err((text.len(), Cause::OpenQuote));
            };
            fields.push(narrowed(start + 1..closing));
            end = stops.next();
            let is_padding = |byte: &u8| matches!(byte, b' ' | b'\t');
            if text.get(end) == Some(&b'"') || !text[closing + 1..end].iter().all(is_padding) {
                return Err((closing, Cause::StrayQuote));
            } else if text.get(end) != Some(&separator) {
                return Ok(end);
            }
            start = end + 1;
        }
    }

    /// Returns the position of the next quotation mark that is not doubled, in the field with this index.
    #[inline(always)]
    fn find_closing_quote(&mut self, stops: &mut Stops<'_>, field: usize) -> Option<usize> {
        loop {
            let at = stops.next();
            match stops.text[at..] {
                [] => return None,
                [b'"', b'"', ..] => {
                    stops.next();
                    if self.escaped.last() != Some(&field) {
                        self.escaped.push(field);
                    }
                }
                [b'"', ..] => return Some(at),
                [byte, ..] => self.spans_lines |= matches!(byte, b'\n' | b'\r'),
            }
        }
    }
}

/// Positions fit into 32 bits, because a block has at most [`MAX_BLOCK_BYTES`].
#[inline(always)]
fn narrowed(range: Range<usize>) -> Range<u32> {
    range.start as u32..range.end as u32
}
