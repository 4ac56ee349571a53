//! Cuts the rows of a file into parts, which threads can read independently.
//!
//! A line break ends a record if an even number of quotation marks precedes it. ⚠ That holds only up to the first bad record. So the
//! parts give the rows of one pass up to its first error, and that error. What follows it must not be used.

use std::io::{self, Read};
use std::sync::Arc;

use memchr::{memchr_iter, memrchr2_iter};
use telegraft_history::decoder;

use super::CsvFile;
use super::head::Header;
use super::records::{MAX_RECORD_BYTES, Records};
use crate::encoding::line_breaks;

/// Where the rows of a file begin, and how they are written. With it, the file can be read again.
pub struct Layout {
    header: Arc<Header>,
    /// The byte between the fields of a row.
    pub separator: u8,
    /// The bytes before the first row, in UTF-8.
    offset: u64,
    line: u64,
}

/// The rows of a file that are not cut off into a part yet.
pub struct Parts {
    input: Box<dyn Read + Send>,
    /// What was read beyond the previous part.
    rest: Vec<u8>,
    /// The number of the line with which `rest` begins.
    line: u64,
    at_end: bool,
}

/// Some whole records.
#[derive(Default)]
pub struct Part {
    text: Vec<u8>,
    line: u64,
    /// Whether it ends the file. The last part has at most one row, and only that one may lack its line break.
    pub is_last: bool,
}

impl<R: Read> CsvFile<R> {
    /// Returns the layout of the rows that are not read yet.
    pub fn into_layout(self) -> Layout {
        let (offset, line) = self.records.position();
        let has_line_break = self.records.record().has_line_break;
        Layout {
            header: self.header,
            separator: self.records.separator,
            // What follows a half-written header is no row.
            offset: if has_line_break { offset } else { u64::MAX },
            line,
        }
    }
}

impl Layout {
    /// Returns the names of the columns.
    pub fn names(&self) -> &[String] {
        &self.header.names
    }

    /// Reads the rows of the `file` in one pass.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn rows<R: Read>(&self, file: R) -> io::Result<CsvFile<impl Read + use<R>>> {
        Ok(self.read(self.skip_header(file)?, self.line))
    }

    /// Begins to cut the rows of the `file` into parts.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn parts(&self, file: impl Read + Send + 'static) -> io::Result<Parts> {
        Ok(Parts {
            input: Box::new(self.skip_header(file)?),
            rest: Vec::new(),
            line: self.line,
            at_end: false,
        })
    }

    /// Reads the rows of a part.
    pub fn rows_of<'p>(&self, part: &'p Part) -> CsvFile<&'p [u8]> {
        self.read(&part.text[..], part.line)
    }

    fn skip_header<R: Read>(&self, file: R) -> io::Result<impl Read + use<R>> {
        let mut text = decoder(file);
        io::copy(&mut (&mut text).take(self.offset), &mut io::sink())?;
        Ok(text)
    }

    fn read<R: Read>(&self, text: R, line: u64) -> CsvFile<R> {
        CsvFile {
            records: Records::new(text, self.separator, line),
            header: Arc::clone(&self.header),
        }
    }
}

impl Parts {
    /// Replaces `part` by the next one, which has about this many bytes, or one longer record.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn cut(&mut self, part: &mut Part, bytes: usize) -> io::Result<()> {
        let text = &mut part.text;
        text.clear();
        text.append(&mut self.rest);
        part.is_last = self.at_end;
        part.line = self.line;
        while !self.at_end {
            text.reserve(bytes);
            self.at_end = (&mut self.input).take(bytes as u64).read_to_end(text)? < bytes;
            let end = match end_of_records(text) {
                Some(end) => end,
                None if self.at_end => 0,
                // The first record has no end within the limit, and so is an error.
                None if text.len() > MAX_RECORD_BYTES + size_of::<char>() => text.len(),
                None => continue,
            };
            self.rest.extend(text.drain(end..));
            break;
        }
        self.line += line_breaks(text);
        Ok(())
    }
}

/// Returns the length of the whole records with which a text begins.
fn end_of_records(text: &[u8]) -> Option<usize> {
    let count_quotes = |text| memchr_iter(b'"', text).count();
    // A line feed may still follow.
    let mut text = text.strip_suffix(b"\r").unwrap_or(text);
    let mut quotes = count_quotes(text);
    for line_break in memrchr2_iter(b'\n', b'\r', text) {
        quotes -= count_quotes(&text[line_break..]);
        if quotes.is_multiple_of(2) {
            return Some(line_break + 1);
        }
        text = &text[..line_break];
    }
    None
}
