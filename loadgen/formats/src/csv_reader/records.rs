//! Splits a CSV text into records, one at a time and in bounded memory.

use std::io::{self, Read};

use csv_core::{ReadRecordResult, Reader, ReaderBuilder};

use super::error::Cause;
use super::quotes::{check_quotes, remove_paddings};
use crate::encoding::line_breaks;

/// The longest record in bytes. A message of 64 KiB fits, even if it consists of doubled quotation
/// marks.
pub(super) const MAX_RECORD_BYTES: usize = 1 << 20;

/// The most fields of a record: the number of columns in a spreadsheet.
const MAX_FIELDS: usize = 16_384;

/// The number of bytes that are read at once.
const READ_BYTES: u64 = 256 * 1024;

/// The bytes that are searched for separators at once: one for each bit of a `u64`.
const BLOCK_BYTES: usize = 64;

/// Reads records whose lines end with `\n`, `\r\n` or `\r`. Blank lines are skipped.
pub(super) struct Records<R> {
    input: R,
    separator: u8,
    parser: Reader,
    /// The part of the input that is in memory.
    text: Vec<u8>,
    /// The start of the next record in `text`.
    next: usize,
    /// Whether all input was read.
    at_end: bool,
    /// The number of the line at `next`, from 1.
    line: u64,
    /// The current record's fields without separators and quotation marks.
    fields: Vec<u8>,
    /// The current record's fields as UTF-8 text, once the record is checked.
    decoded: String,
    /// The end of each field in `fields`, and later in `decoded`.
    ends: Vec<usize>,
    /// The bytes between two fields in `decoded`: 1 if it still has the separators, else 0.
    separator_bytes: usize,
    /// The number of fields.
    field_count: usize,
    /// Whether a line break ends the current record.
    has_line_break: bool,
}

/// The fields of a record.
#[derive(Clone, Copy)]
pub(super) struct Record<'r> {
    /// All fields, with `separator_bytes` between them.
    pub(super) text: &'r str,
    ends: &'r [usize],
    separator_bytes: usize,
    /// Whether the record ends with a line break.
    pub(super) has_line_break: bool,
}

impl<R: Read> Records<R> {
    pub(super) fn new(input: R, separator: u8) -> Self {
        Records {
            input,
            separator,
            parser: ReaderBuilder::new().delimiter(separator).build(),
            text: Vec::new(),
            next: 0,
            at_end: false,
            line: 1,
            fields: Vec::new(),
            decoded: String::new(),
            ends: vec![0; MAX_FIELDS],
            separator_bytes: 0,
            field_count: 0,
            has_line_break: false,
        }
    }

    /// Changes the separator from the next record on.
    pub(super) fn set_separator(&mut self, separator: u8) {
        self.separator = separator;
        self.parser = ReaderBuilder::new().delimiter(separator).build();
    }

    /// Reads the next record and returns the number of its first line; none at the end. After a
    /// record whose end is unknown, reading continues with the line after its first line.
    pub(super) fn next(&mut self) -> io::Result<Option<(u64, Result<(), Cause>)>> {
        while let Some(b'\n' | b'\r') = self.peek(0)? {
            self.skip_line()?;
        }
        if self.peek(0)?.is_none() {
            return Ok(None);
        }
        let line = self.line;
        // The first line needs the parser, which strips a repeated byte-order mark.
        if line > 1
            && let Some(bytes) = self.split_plain_line()
        {
            self.next += bytes;
            self.skip_line()?;
            return Ok(Some((line, Ok(()))));
        }
        let bytes = self.parse()?;
        if let Err(cause) = self.check(bytes) {
            self.field_count = 0;
            self.parser.reset();
            self.skip_line()?;
            return Ok(Some((line, Err(cause))));
        }
        let decoded = self.decode(bytes);
        self.skip_record(bytes)?;
        Ok(Some((line, decoded)))
    }

    /// Returns the record that was read last. A bad one has no fields.
    pub(super) fn record(&self) -> Record<'_> {
        Record {
            text: &self.decoded,
            ends: &self.ends[..self.field_count],
            separator_bytes: self.separator_bytes,
            has_line_break: self.has_line_break,
        }
    }

    /// Reads the line at `next` without the parser, which takes much longer. Returns the line's
    /// length, if the line is in memory, within the limits, in UTF-8 and free of quotation marks.
    fn split_plain_line(&mut self) -> Option<usize> {
        let rest = &self.text[self.next..];
        let rest = &rest[..rest.len().min(MAX_RECORD_BYTES)];
        let end = memchr::memchr3(b'\n', b'\r', b'"', rest).filter(|end| rest[*end] != b'"')?;
        let line = str::from_utf8(&rest[..end]).ok()?;
        let ends = &mut self.ends[..MAX_FIELDS - 1];
        let mut count = 0;
        for (nth, block) in line.as_bytes().chunks(BLOCK_BYTES).enumerate() {
            let mut separators = find_in_block(block, self.separator);
            while separators != 0 {
                *ends.get_mut(count)? = nth * BLOCK_BYTES + separators.trailing_zeros() as usize;
                count += 1;
                separators &= separators - 1;
            }
        }
        *ends.get_mut(count)? = end;
        line.clone_into(&mut self.decoded);
        self.field_count = count + 1;
        self.separator_bytes = 1;
        self.has_line_break = true;
        Some(end)
    }

    /// Makes text of the fields of the record at `next`, which is `bytes` long.
    fn decode(&mut self, bytes: usize) -> Result<(), Cause> {
        // Validate the source: without separators, the bytes of two fields could form a character.
        if let Err(error) = str::from_utf8(&self.text[self.next..self.next + bytes]) {
            self.field_count = 0;
            return Err(match error.error_len() {
                Some(_) => Cause::NotUtf8,
                // The file ends within a character.
                None => Cause::HalfWritten,
            });
        }
        let length = self.ends[..self.field_count].last().copied().unwrap_or(0);
        let fields = str::from_utf8(&self.fields[..length]);
        let fields = fields.expect("the parser removes only whole characters");
        fields.clone_into(&mut self.decoded);
        self.separator_bytes = 0;
        Ok(())
    }

    /// Parses the record at `next` and returns its length in bytes. Stops early if the record
    /// exceeds a limit.
    fn parse(&mut self) -> io::Result<usize> {
        let mut read = 0;
        let mut written = 0;
        self.field_count = 0;
        while read <= MAX_RECORD_BYTES && self.field_count < MAX_FIELDS {
            // Read more if necessary, because the parser takes an empty input for the end of the
            // file.
            self.peek(read)?;
            let input = &self.text[self.next + read..];
            // The fields are never longer than their source.
            if self.fields.len() <= written + input.len() {
                self.fields.resize(written + input.len() + 1, 0);
            }
            let (result, more_read, more_written, more_ends) = self.parser.read_record(
                input,
                &mut self.fields[written..],
                &mut self.ends[self.field_count..],
            );
            read += more_read;
            written += more_written;
            self.field_count += more_ends;
            if matches!(result, ReadRecordResult::Record | ReadRecordResult::End) {
                break;
            }
        }
        Ok(read)
    }

    /// Checks the quotation marks and the size of the record at `next`, which is `bytes` long.
    /// Removes the spaces after its closing quotation marks.
    fn check(&mut self, bytes: usize) -> Result<(), Cause> {
        let raw = &self.text[self.next..self.next + bytes];
        self.has_line_break = raw.ends_with(b"\n") || raw.ends_with(b"\r");
        let paddings = if raw.contains(&b'"') {
            check_quotes(raw, self.separator)?
        } else {
            Vec::new()
        };
        if bytes > MAX_RECORD_BYTES {
            return Err(Cause::TooLong(MAX_RECORD_BYTES));
        }
        if self.field_count == MAX_FIELDS {
            return Err(Cause::TooManyFields(MAX_FIELDS));
        }
        if !paddings.is_empty() {
            let ends = &mut self.ends[..self.field_count];
            remove_paddings(&paddings, &mut self.fields, ends);
        }
        Ok(())
    }

    /// Returns the byte at this distance from `next`; none after the end of the input.
    fn peek(&mut self, ahead: usize) -> io::Result<Option<u8>> {
        if self.next + ahead == self.text.len() && !self.at_end {
            self.refill()?;
        }
        Ok(self.text.get(self.next + ahead).copied())
    }

    #[cold]
    fn refill(&mut self) -> io::Result<()> {
        self.text.drain(..self.next);
        self.next = 0;
        let mut more = (&mut self.input).take(READ_BYTES);
        self.at_end = more.read_to_end(&mut self.text)? == 0;
        Ok(())
    }

    /// Skips a record.
    fn skip_record(&mut self, bytes: usize) -> io::Result<()> {
        let raw = &self.text[self.next..self.next + bytes];
        // The last line break is skipped below.
        let inside = &raw[..bytes - usize::from(self.has_line_break)];
        if inside.contains(&b'"') {
            self.line += line_breaks(inside);
        }
        self.next += inside.len();
        if self.has_line_break {
            self.skip_line()?;
        }
        Ok(())
    }

    /// Skips everything up to the next line break, and the line break.
    fn skip_line(&mut self) -> io::Result<()> {
        while let Some(byte) = self.peek(0)? {
            self.next += 1;
            if byte == b'\r' && self.peek(0)? == Some(b'\n') {
                self.next += 1;
            }
            if matches!(byte, b'\r' | b'\n') {
                break;
            }
        }
        self.line += 1;
        Ok(())
    }
}

/// Returns a bit for each byte of a block, which is set if the byte is `wanted`. A branch for each
/// byte would be mispredicted at most fields.
fn find_in_block(block: &[u8], wanted: u8) -> u64 {
    /// Multiplying by this moves the lowest bits of eight bytes into the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let mut flags = [!wanted; BLOCK_BYTES];
    flags[..block.len()].copy_from_slice(block);
    for flag in &mut flags {
        *flag = u8::from(*flag == wanted);
    }
    let (words, _) = flags.as_chunks::<8>();
    words.iter().rfold(0, |bits, word| {
        (bits << 8) | (u64::from_le_bytes(*word).wrapping_mul(GATHER) >> 56)
    })
}

impl<'r> Record<'r> {
    /// The number of fields.
    pub(super) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns a field; an empty one if the record has fewer.
    pub(super) fn field(&self, index: usize) -> &'r str {
        let Some(end) = self.ends.get(index) else {
            return "";
        };
        let start = if index == 0 {
            0
        } else {
            self.ends[index - 1] + self.separator_bytes
        };
        &self.text[start..*end]
    }

    /// Whether the fields from `first` on are all blank.
    pub(super) fn is_blank_from(&self, first: usize) -> bool {
        (first..self.len()).all(|index| self.field(index).trim().is_empty())
    }
}
