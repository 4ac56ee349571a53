//! Finds the fields of one record, and checks its quotation marks.
//!
//! Quotation marks may only stand around whole fields, or doubled inside of them. Programs disagree
//! about others: MySQL, for example, writes `\"`. Spaces may follow a closing quotation mark.

use std::ops::Range;

use super::error::Cause;

/// The most fields of a record: the number of columns in a spreadsheet.
const MAX_FIELDS: usize = 16_384;

/// The bytes that are searched at once: one for each bit of a `u32`.
const BLOCK_BYTES: usize = 32;

/// The fields of a record.
#[derive(Default)]
pub(super) struct Split {
    /// The bytes of each field, without the quotation marks around it.
    pub(super) fields: Vec<Range<usize>>,
    pub(super) has_doubled_quotes: bool,
    /// Whether a quoted field has a line break.
    pub(super) spans_lines: bool,
}

impl Split {
    /// Splits the record at the start of `text`. Returns the position of its line break or of its
    /// error, or else the length of the text.
    #[inline]
    pub(super) fn read(&mut self, text: &[u8], separator: u8) -> (usize, Result<(), Cause>) {
        self.fields.clear();
        self.has_doubled_quotes = false;
        self.spans_lines = false;
        let mut stops = Stops::new(text, separator);
        let mut start = 0;
        while self.fields.len() < MAX_FIELDS - 1 {
            let mut end = stops.next();
            if text.get(end) == Some(&separator) {
                self.fields.push(start..end);
                start = end + 1;
                continue;
            } else if text.get(end) != Some(&b'"') {
                self.fields.push(start..end);
                return (end, Ok(()));
            } else if end > start {
                return (end, Err(Cause::StrayQuote));
            }
            let Some(closing) = self.find_closing_quote(&mut stops) else {
                return (text.len(), Err(Cause::OpenQuote));
            };
            end = stops.next();
            let is_padding = |byte: &u8| matches!(byte, b' ' | b'\t');
            if text.get(end) == Some(&b'"') || !text[closing + 1..end].iter().all(is_padding) {
                return (closing, Err(Cause::StrayQuote));
            }
            self.fields.push(start + 1..closing);
            if text.get(end) != Some(&separator) {
                return (end, Ok(()));
            }
            start = end + 1;
        }
        (start, Err(Cause::TooManyFields(MAX_FIELDS)))
    }

    /// Returns the position of the next quotation mark that is not doubled.
    #[inline(always)]
    fn find_closing_quote(&mut self, stops: &mut Stops<'_>) -> Option<usize> {
        loop {
            let at = stops.next();
            match stops.text[at..] {
                [] => return None,
                [b'"', b'"', ..] => {
                    self.has_doubled_quotes = true;
                    stops.next();
                }
                [b'"', ..] => return Some(at),
                [byte, ..] => self.spans_lines |= matches!(byte, b'\n' | b'\r'),
            }
        }
    }
}

/// The positions of the separators, quotation marks and line breaks in a text. A branch for each
/// byte would be mispredicted at most fields.
struct Stops<'t> {
    text: &'t [u8],
    separator: u8,
    /// The end of the block that was searched last.
    block_end: usize,
    /// A bit for each stop in that block that is not returned yet.
    bits: u32,
}

impl<'t> Stops<'t> {
    fn new(text: &'t [u8], separator: u8) -> Self {
        Stops {
            text,
            separator,
            block_end: 0,
            bits: 0,
        }
    }

    /// Returns the next position, or the length of the text.
    #[inline(always)]
    fn next(&mut self) -> usize {
        while self.bits == 0 {
            let Some(rest @ [_, ..]) = self.text.get(self.block_end..) else {
                return self.text.len();
            };
            self.bits = find_stops(rest, self.separator);
            self.block_end += BLOCK_BYTES;
        }
        let at = self.block_end - BLOCK_BYTES + self.bits.trailing_zeros() as usize;
        self.bits &= self.bits - 1;
        at
    }
}

/// Returns a bit for each of the first bytes of a text, which is set for a stop. The compiler
/// vectorizes the comparisons.
#[inline(always)]
fn find_stops(text: &[u8], separator: u8) -> u32 {
    /// Multiplying by this moves the lowest bits of eight bytes into the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let mut flags = [0; BLOCK_BYTES];
    match text.first_chunk() {
        Some(block) => flags = *block,
        None => flags[..text.len()].copy_from_slice(text),
    }
    for flag in &mut flags {
        let byte = *flag;
        *flag = u8::from((byte == separator) | (byte == b'"') | (byte == b'\n') | (byte == b'\r'));
    }
    let (words, _) = flags.as_chunks::<8>();
    words.iter().rfold(0, |bits, word| {
        (bits << 8) | (u64::from_le_bytes(*word).wrapping_mul(GATHER) >> 56) as u32
    })
}
