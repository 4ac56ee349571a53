//! Some consecutive records of a file, with the positions of their fields.

use std::ops::Range;

use super::error::Cause;

/// The records that one read has completed. An empty line is not a record.
#[derive(Default)]
pub struct Block {
    /// It has a `?` for each byte that is not UTF-8, so that the other records can be read.
    pub(super) text: String,
    /// The bytes of each field in the text, without the quotation marks around it.
    pub(super) fields: Vec<Range<u32>>,
    pub(super) records: Vec<Place>,
    /// Whether the file ends here. A record that lacks its line break is alone in the last block, unless a bad one precedes it.
    pub is_last: bool,
}

/// Where a record is in its block.
pub(super) struct Place {
    pub(super) line: u64,
    pub(super) bytes: Range<u32>,
    /// The indexes of its fields. A bad record has none.
    pub(super) fields: Range<u32>,
    pub(super) has_line_break: bool,
    pub(super) error: Option<Box<Cause>>,
}

/// A line of a file, or several if a quoted field has line breaks.
#[derive(Clone, Copy)]
pub struct Record<'b> {
    text: &'b str,
    fields: &'b [Range<u32>],
    place: &'b Place,
}

#[inline(always)]
pub(super) fn widened(range: &Range<u32>) -> Range<usize> {
    range.start as usize..range.end as usize
}

impl Block {
    /// Returns the records in order.
    #[inline]
    pub fn records(&self) -> impl DoubleEndedIterator<Item = Record<'_>> + ExactSizeIterator {
        let record = |place| Record::new(&self.text, &self.fields, place);
        self.records.iter().map(record)
    }

    pub(super) fn record(&self, index: usize) -> Record<'_> {
        Record::new(&self.text, &self.fields, &self.records[index])
    }

    /// Keeps only some records.
    #[inline]
    pub fn retain(&mut self, mut is_kept: impl FnMut(Record<'_>) -> bool) {
        self.records
            .retain(|place| is_kept(Record::new(&self.text, &self.fields, place)));
    }

    /// Keeps only this many records.
    pub fn truncate(&mut self, records: usize) {
        self.records.truncate(records);
    }

    /// Sets the text, in which the records and fields were found. A record that is not UTF-8 becomes a bad one.
    pub(super) fn set_text(&mut self, bytes: Vec<u8>) {
        self.text =
            String::from_utf8(bytes).unwrap_or_else(|error| self.repair(error.into_bytes()));
    }

    fn repair(&mut self, mut bytes: Vec<u8>) -> String {
        let mut at = 0;
        while let Err(error) = str::from_utf8(&bytes[at..]) {
            at += error.valid_up_to();
            bytes[at] = b'?';
            let earlier = self
                .records
                .partition_point(|place| place.bytes.end as usize <= at);
            if let Some(place) = self.records.get_mut(earlier)
                && widened(&place.bytes).contains(&at)
            {
                // Without a length, the file ends within the character.
                let cause = error
                    .error_len()
                    .map_or(Cause::HalfWritten, |_| Cause::NotUtf8);
                place.error.get_or_insert(Box::new(cause));
                place.fields = 0..0;
            }
        }
        String::from_utf8(bytes).expect("all other bytes are replaced")
    }

    /// Replaces a field by a copy at the end of the text, in which the doubled quotation marks are single.
    pub(super) fn unescape(&mut self, field: usize) {
        let single = self.text[widened(&self.fields[field])].replace("\"\"", "\"");
        let start = self.text.len();
        self.text.push_str(&single);
        self.fields[field] = start as u32..self.text.len() as u32;
    }
}

impl<'b> Record<'b> {
    #[inline(always)]
    fn new(text: &'b str, fields: &'b [Range<u32>], place: &'b Place) -> Self {
        let fields = &fields[widened(&place.fields)];
        Record {
            text,
            fields,
            place,
        }
    }

    /// The number of its first line.
    #[inline]
    pub fn line(&self) -> u64 {
        self.place.line
    }

    /// Why the record has no fields.
    #[inline]
    pub fn error(&self) -> Option<&'b Cause> {
        self.place.error.as_deref()
    }

    /// Whether the file ends with this record, without a line break.
    #[inline]
    pub fn lacks_line_break(&self) -> bool {
        !self.place.has_line_break
    }

    /// The number of fields.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.fields.len()
    }

    /// The record as the file has it.
    pub(super) fn source(&self) -> &'b str {
        &self.text[widened(&self.place.bytes)]
    }

    /// Its first line as the file has it. A bad record has one too.
    pub fn first_line(&self) -> &'b str {
        let rest = &self.text[self.place.bytes.start as usize..];
        rest.split(['\n', '\r']).next().unwrap_or_default()
    }

    /// Returns a field; an empty one if the record has fewer.
    #[inline(always)]
    pub(super) fn field(&self, index: usize) -> &'b str {
        let bytes = self.fields.get(index);
        bytes.map_or("", |bytes| &self.text[widened(bytes)])
    }

    /// Returns the bytes of a field, which takes fewer checks than its text.
    #[inline(always)]
    pub fn bytes(&self, index: usize) -> &'b [u8] {
        let bytes = self.fields.get(index);
        bytes.map_or(&[], |bytes| &self.text.as_bytes()[widened(bytes)])
    }

    /// Returns the bytes of each field.
    #[inline(always)]
    pub fn all_bytes(self) -> impl Iterator<Item = &'b [u8]> {
        let text = self.text.as_bytes();
        self.fields.iter().map(|bytes| &text[widened(bytes)])
    }

    /// Returns a field without the white space around it. Unlike `str::trim`, this decodes no characters in the usual case.
    #[inline(always)]
    pub fn trimmed(&self, index: usize) -> &'b str {
        let field = self.field(index);
        let is_visible = |byte: Option<&u8>| byte.is_none_or(u8::is_ascii_graphic);
        if is_visible(field.as_bytes().first()) && is_visible(field.as_bytes().last()) {
            field
        } else {
            trim(field)
        }
    }

    /// Whether the fields from `first` on are all blank.
    #[inline(always)]
    pub(super) fn is_blank_from(&self, first: usize) -> bool {
        let is_visible = self.bytes(first).first().is_some_and(u8::is_ascii_graphic);
        first >= self.len()
            || !is_visible && (first..self.len()).all(|at| trim(self.field(at)).is_empty())
    }
}

#[cold]
#[inline(never)]
fn trim(field: &str) -> &str {
    field.trim()
}
