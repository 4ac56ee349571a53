//! Reads the beginning of a file, by which Telegraft recognises the files that it wrote.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

/// The number of bytes at the beginning of a file that are searched for marks.
const HEAD_BYTES: u64 = 16 << 10;

/// Returns the first [`HEAD_BYTES`] of a regular file.
pub(crate) fn head(path: &Path) -> Option<String> {
    let mut head = Vec::new();
    // Reading a pipe could block forever.
    if !path.is_file() {
        return None;
    }
    let file = File::open(path).ok()?;
    file.take(HEAD_BYTES).read_to_end(&mut head).ok()?;
    Some(String::from_utf8_lossy_owned(head))
}
