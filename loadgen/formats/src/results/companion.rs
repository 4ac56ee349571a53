//! The files that a Mac adds to a directory.

use std::ffi::OsStr;

/// Whether macOS makes entries of this name: in archives, on memory sticks, and in folders that its Finder has shown. They are no
/// results, even if they have the ending of one.
pub fn is_mac_companion(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b"._") || name == ".DS_Store" || name == "__MACOSX"
}
