//! Reads the records of a CSV text, one at a time and in bounded memory.

use std::io::{self, Read};
use std::ops::Range;

use super::error::Cause;
use super::split::Split;
use super::window::Window;
use crate::encoding::line_breaks;

/// The longest record in bytes. A message of 64 KiB fits, even if it consists of doubled quotation
/// marks.
pub(super) const MAX_RECORD_BYTES: usize = 1 << 20;

/// Reads records whose lines end with `\n`, `\r\n` or `\r`. Blank lines are skipped.
pub(super) struct Records<R> {
    window: Window<R>,
    pub(super) separator: u8,
    /// The start of the next record in the window.
    next: usize,
    /// The number of the line at `next`.
    line: u64,
    /// The current record in the window.
    current: Range<usize>,
    split: Split,
    /// The fields of the current record with single quotation marks, if it has doubled ones.
    unescaped: String,
    /// Whether a line break ends the current record.
    has_line_break: bool,
}

/// The fields of a record.
#[derive(Clone, Copy)]
pub(super) struct Record<'r> {
    /// All fields, perhaps with separators and quotation marks between them.
    pub(super) text: &'r str,
    fields: &'r [Range<usize>],
    /// Whether the record ends with a line break.
    pub(super) has_line_break: bool,
}

impl<R: Read> Records<R> {
    /// The `input` begins with the line of this number. A file begins with line 1.
    pub(super) fn new(input: R, separator: u8, line: u64) -> Self {
        Records {
            window: Window::new(input),
            separator,
            next: 0,
            line,
            current: 0..0,
            split: Split::default(),
            unescaped: String::new(),
            has_line_break: false,
        }
    }

    /// Returns the bytes of the input before the next record, and the number of its line.
    pub(super) fn position(&self) -> (u64, u64) {
        (self.window.offset + self.next as u64, self.line)
    }

    /// Reads the next record and returns the number of its first line; none at the end. After a
    /// record whose end is unknown, reading continues with the line after its first line.
    #[inline(always)]
    pub(super) fn next(&mut self) -> io::Result<Option<(u64, Result<(), Cause>)>> {
        // The decoder has removed one byte-order mark. Some programs write a second.
        if self.line == 1 && self.peek()?.is_some() && self.window.text.starts_with('\u{feff}') {
            self.next = self.next.max('\u{feff}'.len_utf8());
        }
        loop {
            match self.peek()? {
                None => return Ok(None),
                Some(b'\n' | b'\r') => self.skip_line()?,
                Some(_) => break,
            }
        }
        let line = self.line;
        let read = match self.split()? {
            Ok(bytes) => self.take(bytes),
            Err(cause) => {
                self.skip_line()?;
                Err(cause)
            }
        };
        if read.is_err() {
            self.current = 0..0;
            self.split = Split::default();
        }
        Ok(Some((line, read)))
    }

    /// Returns the record that was read last. A bad one has no fields.
    #[inline(always)]
    pub(super) fn record(&self) -> Record<'_> {
        Record {
            text: if self.split.has_doubled_quotes {
                &self.unescaped
            } else {
                &self.window.text[self.current.clone()]
            },
            fields: &self.split.fields,
            has_line_break: self.has_line_break,
        }
    }

    /// Splits the record at `next`, and returns its length without the line break. The window then
    /// has the whole line break.
    #[inline(always)]
    fn split(&mut self) -> io::Result<Result<usize, Cause>> {
        loop {
            let rest = &self.window.text.as_bytes()[self.next..];
            let rest = &rest[..rest.len().min(MAX_RECORD_BYTES + 1)];
            let (end, split) = self.split.read(rest, self.separator);
            if end + 1 >= rest.len() && rest.len() <= MAX_RECORD_BYTES && !self.window.at_end {
                self.refill()?;
                continue;
            }
            return Ok(match split {
                Err(Cause::OpenQuote) if self.split.spans_lines => Err(Cause::OpenQuote),
                _ if end >= MAX_RECORD_BYTES => Err(Cause::TooLong(MAX_RECORD_BYTES)),
                // Without a line break, this is the file's last line, and it was cut off.
                Err(Cause::OpenQuote) => Err(Cause::HalfWritten),
                other => other.map(|()| end),
            });
        }
    }

    /// Makes the record at `next`, which is split and `bytes` long, the current one.
    #[inline(always)]
    fn take(&mut self, bytes: usize) -> Result<(), Cause> {
        self.current = self.next..self.next + bytes;
        let text = self.window.text.as_bytes();
        let line_break = match text[self.current.end..] {
            [] => 0,
            [b'\r', b'\n', ..] => 2,
            _ => 1,
        };
        self.has_line_break = line_break > 0;
        self.next = self.current.end + line_break;
        self.line += 1;
        if self.split.spans_lines {
            self.line += line_breaks(&text[self.current.clone()]);
        }
        if self.split.has_doubled_quotes {
            self.unescape();
        }
        self.window.check(self.current.clone())
    }

    #[inline(never)]
    fn unescape(&mut self) {
        let record = &self.window.text[self.current.clone()];
        self.unescaped.clear();
        for field in &mut self.split.fields {
            let start = self.unescaped.len();
            // Each doubled mark ends two pieces, of which the second has nothing else.
            let pieces = record[field.clone()].split_inclusive('"');
            self.unescaped.extend(pieces.step_by(2));
            *field = start..self.unescaped.len();
        }
    }

    /// Returns the byte at `next`; none at the end of the input.
    #[inline(always)]
    fn peek(&mut self) -> io::Result<Option<u8>> {
        if self.next == self.window.text.len() && !self.window.at_end {
            self.refill()?;
        }
        Ok(self.window.text.as_bytes().get(self.next).copied())
    }

    fn refill(&mut self) -> io::Result<()> {
        self.current = 0..0;
        self.window.advance(std::mem::take(&mut self.next))
    }

    /// Skips everything up to the next line break, and the line break.
    #[cold]
    fn skip_line(&mut self) -> io::Result<()> {
        while let Some(byte) = self.peek()? {
            self.next += 1;
            if byte == b'\r' && self.peek()? == Some(b'\n') {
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

impl<'r> Record<'r> {
    /// The number of fields.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.fields.len()
    }

    /// Returns a field; an empty one if the record has fewer.
    #[inline(always)]
    pub(super) fn field(&self, index: usize) -> &'r str {
        let bytes = self.fields.get(index);
        bytes.map_or("", |bytes| &self.text[bytes.clone()])
    }

    /// Returns the bytes of a field, which takes fewer checks than its text.
    #[inline(always)]
    pub(super) fn bytes(&self, index: usize) -> &'r [u8] {
        let bytes = self.fields.get(index);
        bytes.map_or(&[], |bytes| &self.text.as_bytes()[bytes.clone()])
    }

    /// Returns a field without the white space around it. Unlike `str::trim`, this decodes no characters in the usual case.
    #[inline(always)]
    pub(super) fn trimmed(&self, index: usize) -> &'r str {
        let field = self.field(index);
        let is_visible = |byte: &u8| byte.is_ascii_graphic();
        match field.as_bytes() {
            [] => field,
            [only] if is_visible(only) => field,
            [first, .., last] if is_visible(first) && is_visible(last) => field,
            _ => trim(field),
        }
    }

    /// Whether the fields from `first` on are all blank.
    #[inline(always)]
    pub(super) fn is_blank_from(&self, first: usize) -> bool {
        for index in first..self.len() {
            let is_visible = self.bytes(index).first().is_some_and(u8::is_ascii_graphic);
            if is_visible || !self.trimmed(index).is_empty() {
                return false;
            }
        }
        true
    }
}

#[cold]
#[inline(never)]
fn trim(field: &str) -> &str {
    field.trim()
}
