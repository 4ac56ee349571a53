//! The files that a Mac adds to a directory.

use std::ffi::OsStr;

/// Whether this is the name of a metadata file that macOS adds to archives, memory sticks and
/// folders shown in the Finder. Such files are not results, even if they end in `.csv` or `.json`.
pub fn is_mac_companion(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b"._") || name == ".DS_Store" || name == "__MACOSX"
}
