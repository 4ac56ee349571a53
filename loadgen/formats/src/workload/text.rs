//! Text helpers: decodes files as editors save them, makes untrusted text safe to print, and
//! formats counts for messages.

use std::io::Read as _;

use crate::csv_reader;

/// The file has NUL bytes, which no text has.
#[derive(Debug, thiserror::Error)]
#[error("this is UTF-16 without a byte-order mark, or not text: save the file as UTF-8")]
pub struct NulBytes;

/// Decodes a file in UTF-8, in Windows-1252, or in the encoding that its byte-order mark names.
/// Lines end with `\n` in the result.
pub fn decoded(bytes: &[u8]) -> Result<String, NulBytes> {
    let mut text = Vec::new();
    let read = csv_reader::decoded(bytes).read_to_end(&mut text);
    read.expect("a slice can be read");
    let text = csv_reader::utf8_or_windows_1252(&text);
    if text.contains('\0') {
        return Err(NulBytes);
    }
    Ok(unix_lines(&text))
}

/// Returns text from a file as one line that is safe to print. Tabs and line breaks become spaces.
/// Other control characters, which a terminal could interpret, become U+FFFD.
pub fn printable(text: &str) -> String {
    let characters = text.chars().map(|character| match character {
        '\t' | '\n' | '\r' => ' ',
        _ if character.is_control() => char::REPLACEMENT_CHARACTER,
        _ => character,
    });
    characters.collect()
}

/// Returns the beginning of a response as one line that is safe to print.
pub fn excerpt(body: &[u8]) -> String {
    const MAX_BYTES: usize = 400;
    let text = String::from_utf8_lossy(&body[..body.len().min(MAX_BYTES)]);
    let ellipsis = if body.len() > MAX_BYTES { "…" } else { "" };
    printable(text.trim()) + ellipsis
}

/// Converts the line ends of Windows (`\r\n`) and of old Macs (`\r`).
fn unix_lines(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}

/// Returns an error message for a character that only looks like TOML, such as a typographic
/// quotation mark from a word processor or web page. Characters in quotes and comments are ignored.
pub fn look_alike(line: &str) -> Option<String> {
    if line.starts_with("```") {
        return Some("``` belongs to Markdown: remove the line".to_owned());
    }
    let mut quote: Option<char> = None;
    for character in line.chars() {
        if quote.is_some() {
            if quote == Some(character) {
                quote = None;
            }
            continue;
        }
        let (description, replacement) = match character {
            '"' | '\'' => {
                quote = Some(character);
                continue;
            }
            '#' => return None,
            '“' | '”' | '„' | '‟' | '«' | '»' | '‘' | '’' | '‚' | '″' => {
                ("a typographic quotation mark", "\"")
            }
            '\u{a0}' | '\u{2007}' | '\u{202f}' | '\u{3000}' => {
                ("a no-break space", "a plain space")
            }
            '＝' => ("a wide equals sign", "="),
            '–' | '—' | '−' => ("a dash", "-"),
            _ => continue,
        };
        let shown = if character.is_whitespace() {
            format!("U+{:04X}", u32::from(character))
        } else {
            character.to_string()
        };
        return Some(format!("{shown} is {description}: write {replacement}"));
    }
    None
}

/// Returns a count with its noun in the singular or plural: `1 room`, `3 rooms`.
pub fn counted(count: usize, noun: &str) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{plural}")
}

/// Rounds `value` to `decimals` places, and drops the zeros at the end of its fraction.
pub(crate) fn with_decimals(value: f64, decimals: usize) -> String {
    let text = format!("{value:.decimals$}");
    if text.contains('.') {
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    } else {
        text
    }
}

/// Adds commas between the thousands of a number without a sign.
pub fn with_commas(number: &str) -> String {
    let (whole, rest) = number.split_at(number.find('.').unwrap_or(number.len()));
    let mut text = String::new();
    for (index, digit) in whole.chars().enumerate() {
        if index > 0 && (whole.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_read_as_editors_save_it() {
        let text = "# Größe\nname = \"a\"\n";
        let utf16 = |mark: [u8; 2], bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            mark.into_iter()
                .chain(text.encode_utf16().flat_map(bytes))
                .collect()
        };
        for bytes in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            b"# Gr\xf6\xdfe\nname = \"a\"\n".to_vec(),
            utf16([0xff, 0xfe], u16::to_le_bytes),
            utf16([0xfe, 0xff], u16::to_be_bytes),
            text.replace('\n', "\r\n").into_bytes(),
            text.replace('\n', "\r").into_bytes(),
        ] {
            assert_eq!(decoded(&bytes).ok().as_deref(), Some(text));
        }
    }

    #[test]
    fn utf16_without_a_byte_order_mark_is_refused() {
        let bytes: Vec<u8> = "a = 1".encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(decoded(&bytes).is_err());
    }

    #[test]
    fn lookalike_characters_are_explained() {
        let message_for = |line| look_alike(line).unwrap_or_default();
        assert_eq!(
            message_for("name = “x”"),
            "“ is a typographic quotation mark: write \""
        );
        assert_eq!(
            message_for("name\u{a0}= 1"),
            "U+00A0 is a no-break space: write a plain space"
        );
        assert_eq!(message_for("name = \"“x”\" # – “"), "");
        assert!(message_for("```toml").contains("Markdown"));
    }
}
