//! Reads the texts of PDF files, for tests.

use super::font::{decode, encode};

/// Returns a text as the file shows it.
pub(in crate::plots) fn shown(text: &str) -> String {
    decode(&encode(text))
}

/// Returns all texts on the page. Panics if the file is malformed.
pub(in crate::plots) fn texts(pdf: &[u8]) -> Vec<String> {
    assert!(pdf.starts_with(b"%PDF-1.4\n"));
    let end = String::from_utf8_lossy(&pdf[pdf.len() - 40..]);
    let (_, end) = end.split_once("startxref\n").expect("the file has an end");
    let xref_offset = end.strip_suffix("\n%%EOF").expect("the file has an end");
    let xref_offset: usize = xref_offset.parse().expect("the xref offset is a number");
    assert!(pdf[xref_offset..].starts_with(b"xref\n"));
    let count = |key: &[u8]| {
        pdf.windows(key.len())
            .filter(|window| *window == key)
            .count()
    };
    assert_eq!(
        count(b"/BaseFont"),
        count(b"/FontFile3"),
        "a font is not embedded"
    );
    // Each operation has its own line, and strings have no line breaks.
    let lines = pdf.split(|byte| *byte == b'\n');
    let strings = lines.filter_map(|line| line.strip_suffix(b" Tj"));
    strings
        .map(|string| decode(&parse_string(string)))
        .collect()
}

/// Returns the bytes of a string in parentheses or in hexadecimal digits.
fn parse_string(string: &[u8]) -> Vec<u8> {
    if let Some(hex) = string.strip_prefix(b"<") {
        let hex = std::str::from_utf8(hex.strip_suffix(b">").unwrap()).unwrap();
        let pairs = (0..hex.len()).step_by(2);
        return pairs
            .map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap())
            .collect();
    }
    let inner = string.strip_prefix(b"(").unwrap();
    let mut rest = inner.strip_suffix(b")").unwrap().iter().copied();
    let mut bytes = Vec::new();
    let mut depth = 0;
    while let Some(byte) = rest.next() {
        match byte {
            b'\\' => {
                let escaped = rest.next().unwrap();
                assert!(b"\\()".contains(&escaped), "no other byte needs an escape");
                bytes.push(escaped);
                continue;
            }
            b'(' => depth += 1,
            b')' => depth -= 1,
            _ => {}
        }
        assert!(depth >= 0, "the string ends too early");
        bytes.push(byte);
    }
    assert_eq!(depth, 0, "the string has no end");
    bytes
}
