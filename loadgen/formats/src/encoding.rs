//! Decodes the text files of users: UTF-8, or the encoding that a byte-order mark announces. No
//! other encoding is guessed, because a wrong guess would silently change names.

use std::io::Read;
use std::str::Utf8Error;

pub use telegraft_history::decoder;

/// A file has a byte that is not UTF-8.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{NOT_UTF8}")]
pub struct NotUtf8 {
    /// The line of the first such byte, from 1.
    pub line: u64,
}

/// The message for a line that is not UTF-8.
pub(crate) const NOT_UTF8: &str = "this line is not UTF-8: save the file as UTF-8";

impl NotUtf8 {
    /// Finds the line of an `error` in `bytes`, which begin at the start of a file.
    pub(crate) fn locate(bytes: &[u8], error: Utf8Error) -> NotUtf8 {
        NotUtf8 {
            line: 1 + line_breaks(&bytes[..error.valid_up_to()]),
        }
    }
}

/// Decodes a whole file.
///
/// # Errors
/// The file is not UTF-8, and has no byte-order mark of UTF-16.
pub fn decode(bytes: &[u8]) -> Result<String, NotUtf8> {
    let mut text = Vec::new();
    let read = decoder(bytes).read_to_end(&mut text);
    read.expect("a slice can be read");
    String::from_utf8(text).map_err(|error| NotUtf8::locate(error.as_bytes(), error.utf8_error()))
}

/// Counts the line breaks `\n`, `\r\n` and `\r`.
pub(crate) fn line_breaks(text: &[u8]) -> u64 {
    let mut previous = 0;
    let mut count = 0;
    for byte in text {
        let ends_line = *byte == b'\r' || (*byte == b'\n' && previous != b'\r');
        count += u64::from(ends_line);
        previous = *byte;
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_announces_the_encoding() {
        let text = "# Größe\nname = \"główny\"\n";
        let marked = format!("\u{feff}{text}");
        for bytes in [
            text.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ] {
            assert_eq!(decode(&bytes).as_deref(), Ok(text));
        }
    }

    #[test]
    fn another_encoding_is_an_error_with_its_line() {
        for end in ["\n", "\r\n", "\r"] {
            let bytes = [format!("a{end}ó{end}").as_bytes(), b"g\xb3\xf3wny"].concat();
            assert_eq!(decode(&bytes), Err(NotUtf8 { line: 3 }));
        }
    }
}
