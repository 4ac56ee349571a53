//! Checks the quotation marks of a record, because the parser accepts them anywhere.

use super::error::Cause;

/// Spaces or tabs after a closing quotation mark. The parser appends them to the field.
pub(super) struct Padding {
    /// The field's index in its record.
    field: usize,
    bytes: usize,
}

/// Checks that quotation marks are only around whole fields, or doubled inside of them. Programs
/// disagree about other quotation marks: MySQL, for example, writes `\"`.
///
/// Returns the paddings of the quoted fields, in their order.
pub(super) fn check_quotes(raw: &[u8], separator: u8) -> Result<Vec<Padding>, Cause> {
    let is_padding = |byte: &&u8| matches!(byte, b' ' | b'\t') && **byte != separator;
    let mut paddings = Vec::new();
    let mut field = 0;
    let mut rest = raw;
    loop {
        if let Some(quoted) = rest.strip_prefix(b"\"") {
            rest = match after_closing_quote(quoted) {
                Some(after) => after,
                None if raw.iter().any(|byte| is_line_break(*byte)) => {
                    return Err(Cause::OpenQuote);
                }
                // Without a line break, this is the file's last line, and it was cut off.
                None => return Err(Cause::HalfWritten),
            };
            let bytes = rest.iter().take_while(is_padding).count();
            if bytes > 0 {
                paddings.push(Padding { field, bytes });
                rest = &rest[bytes..];
            }
        } else {
            let end = rest
                .iter()
                .position(|byte| *byte == separator || is_line_break(*byte));
            let (text, after) = rest.split_at(end.unwrap_or(rest.len()));
            if text.contains(&b'"') {
                return Err(Cause::StrayQuote);
            }
            rest = after;
        }
        match rest.split_first() {
            Some((byte, after)) if *byte == separator => rest = after,
            Some((byte, _)) if !is_line_break(*byte) => return Err(Cause::StrayQuote),
            _ => return Ok(paddings),
        }
        field += 1;
    }
}

/// Returns the bytes after the first quotation mark that is not doubled.
fn after_closing_quote(mut quoted: &[u8]) -> Option<&[u8]> {
    loop {
        let quote = quoted.iter().position(|byte| *byte == b'"')?;
        let after = &quoted[quote + 1..];
        match after.strip_prefix(b"\"") {
            Some(rest) => quoted = rest,
            None => return Some(after),
        }
    }
}

fn is_line_break(byte: u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}

/// Removes the `paddings` from a parsed record, whose `fields` end at `ends`.
#[cold]
pub(super) fn remove_paddings(paddings: &[Padding], fields: &mut [u8], ends: &mut [usize]) {
    let mut paddings = paddings.iter().peekable();
    let mut start = 0;
    let mut written = 0;
    for (index, end) in ends.iter_mut().enumerate() {
        let padding = paddings.next_if(|padding| padding.field == index);
        let text = start..*end - padding.map_or(0, |padding| padding.bytes);
        let text_bytes = text.len();
        fields.copy_within(text, written);
        written += text_bytes;
        start = *end;
        *end = written;
    }
}
