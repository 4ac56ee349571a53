//! Splits a CSV text into records and fields, a block at a time and in bounded memory.
//!
//! Lines end with `\n`, `\r\n` or `\r`. Quotation marks may only stand around whole fields, or doubled inside of them. Programs
//! disagree about others: MySQL, for example, writes `\"`. Spaces may follow a closing quotation mark.

use std::io::{self, Read};
use std::mem::take;
use std::ops::Range;

use super::block::{Block, Place};
use super::error::Cause;
use crate::encoding::line_breaks;

/// The longest record in bytes. A message of 64 KiB fits, even if it consists of doubled quotation
/// marks.
pub(super) const MAX_RECORD_BYTES: usize = 1 << 20;

/// The most text in a block. It is more than a record, so that a quoted field that is a little too long is not taken for an open one.
const MAX_BLOCK_BYTES: usize = MAX_RECORD_BYTES + (256 << 10);

/// The most fields of a record: the number of columns in a spreadsheet.
const MAX_FIELDS: usize = 16_384;

/// The bytes that are searched at once: one for each bit of a `u64`.
const SEARCHED_BYTES: usize = 64;

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// The text that is not split yet.
pub struct Splitter<R> {
    input: R,
    state: State,
    /// What was read beyond the previous block.
    rest: Vec<u8>,
}

struct State {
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

impl<R: Read> Splitter<R> {
    pub(super) fn new(input: R, separator: u8) -> Self {
        let state = State {
            separator,
            line: 1,
            is_in_bad_line: false,
            escaped: Vec::new(),
            spans_lines: false,
        };
        Splitter {
            input,
            state,
            rest: Vec::new(),
        }
    }

    /// Reads up to this many bytes, and replaces the `block` by the records that are complete then. There may be none.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn read(&mut self, block: &mut Block, bytes: usize) -> io::Result<()> {
        block.fields.clear();
        block.records.clear();
        let mut text = take(&mut block.text).into_bytes();
        text.clear();
        text.append(&mut self.rest);
        let bytes = bytes.min(MAX_BLOCK_BYTES - text.len());
        text.reserve(bytes);
        block.is_last = (&mut self.input)
            .take(bytes as u64)
            .read_to_end(&mut text)?
            == 0;
        let used = self.state.split(&text, block);
        self.rest.extend(text.drain(used..));
        block.set_text(text);
        self.state
            .escaped
            .drain(..)
            .for_each(|field| block.unescape(field));
        Ok(())
    }
}

impl State {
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
        let mut stops = Stops::new(text, self.separator, start);
        while start < text.len() {
            let first = block.fields.len();
            let (end, split) = if self.is_in_bad_line {
                let line_break = memchr::memchr2(b'\n', b'\r', &text[start..]);
                let Some(end) = line_break.map(|at| start + at) else {
                    return text.len();
                };
                stops = Stops::new(text, self.separator, end + 1);
                (end, Ok(()))
            } else {
                self.split_record(&mut stops, start, &mut block.fields)
            };
            let can_grow = !block.is_last && !(is_full && start == text_start);
            let is_incomplete = end == text.len() && can_grow;
            if is_incomplete
                || split.is_err()
                || end - start >= MAX_RECORD_BYTES && !self.is_in_bad_line
            {
                block.fields.truncate(first);
                self.escaped
                    .truncate(self.escaped.partition_point(|field| *field < first));
                if is_incomplete {
                    break;
                }
                let cause = match split {
                    // Without a line break, this is the file's last line, and it was cut off.
                    Err(Cause::OpenQuote) if !self.spans_lines && block.is_last => {
                        Cause::HalfWritten
                    }
                    Err(Cause::OpenQuote) if !self.spans_lines => Cause::TooLong(MAX_RECORD_BYTES),
                    other => other.err().unwrap_or(Cause::TooLong(MAX_RECORD_BYTES)),
                };
                block
                    .records
                    .push(self.place(start..start, 0..0, true, Some(Box::new(cause))));
                self.is_in_bad_line = true;
                continue;
            }
            if end > start && !self.is_in_bad_line {
                let place = self.place(
                    start..end,
                    first..block.fields.len(),
                    end < text.len(),
                    None,
                );
                block.records.push(place);
                if self.spans_lines {
                    self.line += line_breaks(&text[start..end]);
                }
            }
            self.is_in_bad_line = false;
            self.line += 1;
            start = text.len().min(end + 1);
            if text[end..].starts_with(b"\r\n") {
                start = stops.next() + 1;
            }
        }
        start
    }

    #[inline(always)]
    fn place(
        &self,
        bytes: Range<usize>,
        fields: Range<usize>,
        has_line_break: bool,
        error: Option<Box<Cause>>,
    ) -> Place {
        Place {
            line: self.line,
            bytes: narrowed(bytes),
            fields: narrowed(fields),
            has_line_break,
            error,
        }
    }

    /// Adds the fields of the record at `start`. Returns the position of its line break or of its error, or else the length of the text.
    #[inline(always)]
    fn split_record(
        &mut self,
        stops: &mut Stops<'_>,
        mut start: usize,
        fields: &mut Vec<Range<u32>>,
    ) -> (usize, Result<(), Cause>) {
        let (text, separator, first) = (stops.text, stops.separator, fields.len());
        self.spans_lines = false;
        let end = loop {
            let mut end = stops.next();
            let mut field = start..end;
            if text.get(end) == Some(&b'"') {
                if end > start {
                    return (end, Err(Cause::StrayQuote));
                }
                let Some(closing) = self.find_closing_quote(stops, fields.len()) else {
                    return (text.len(), Err(Cause::OpenQuote));
                };
                (field, end) = (start + 1..closing, stops.next());
                let is_padding = |byte: &u8| matches!(byte, b' ' | b'\t');
                if text.get(end) == Some(&b'"') || !text[closing + 1..end].iter().all(is_padding) {
                    return (closing, Err(Cause::StrayQuote));
                }
            }
            fields.push(narrowed(field));
            if text.get(end) != Some(&separator) {
                break end;
            }
            start = end + 1;
        };
        if fields.len() - first >= MAX_FIELDS {
            return (end, Err(Cause::TooManyFields(MAX_FIELDS)));
        }
        (end, Ok(()))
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

/// The positions of the separators, quotation marks and line breaks in a text. A branch for each
/// byte would be mispredicted at most fields.
struct Stops<'t> {
    text: &'t [u8],
    separator: u8,
    /// The start of the bytes that were searched last.
    searched: usize,
    /// A bit for each stop among them that is not returned yet.
    bits: u64,
}

impl<'t> Stops<'t> {
    fn new(text: &'t [u8], separator: u8, start: usize) -> Self {
        Stops {
            text,
            separator,
            searched: start,
            bits: find_stops(&text[start..], separator),
        }
    }

    /// Returns the next position, or the length of the text.
    #[inline(always)]
    fn next(&mut self) -> usize {
        while self.bits == 0 {
            self.searched += SEARCHED_BYTES;
            let Some(rest) = self.text.get(self.searched..) else {
                return self.text.len();
            };
            self.bits = find_stops(rest, self.separator);
        }
        let at = self.searched + self.bits.trailing_zeros() as usize;
        self.bits &= self.bits - 1;
        at
    }
}

/// Returns a bit for each of the first bytes of a text, which is set for a stop. The compiler
/// vectorizes the comparisons.
#[inline(never)]
fn find_stops(text: &[u8], separator: u8) -> u64 {
    /// Multiplying by this moves the lowest bits of eight bytes into the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let Some(bytes) = text.first_chunk::<SEARCHED_BYTES>() else {
        let mut padded = [0; SEARCHED_BYTES];
        padded[..text.len()].copy_from_slice(text);
        return find_stops(&padded, separator);
    };
    let mut flags = *bytes;
    for flag in &mut flags {
        let byte = *flag;
        *flag = u8::from((byte == separator) | (byte == b'"') | (byte == b'\n') | (byte == b'\r'));
    }
    let (words, _) = flags.as_chunks::<8>();
    words.iter().rfold(0, |bits, word| {
        (bits << 8) | (u64::from_le_bytes(*word).wrapping_mul(GATHER) >> 56)
    })
}
