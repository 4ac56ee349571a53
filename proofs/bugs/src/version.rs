//! The copy's crates have a version of their own.
//!
//! The copy shares cargo's intermediate files with the project. Cargo tells crates apart by their name, their version
//! and their place in the workspace. With the same version, it would take a crate with bugs for the real one, or the
//! other way round.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::Error;
use crate::edit::text_of;

/// A version with such a suffix still meets every requirement that it met before.
const SUFFIX: &str = "+known-bugs";

/// Adds the suffix to the workspace's version, in the manifest and in the lock file.
pub(crate) fn mark(root: &Path, texts: &mut BTreeMap<PathBuf, String>) -> Result<(), Error> {
    for file in ["Cargo.toml", "Cargo.lock"] {
        let text = text_of(root, Path::new(file), texts)?;
        *text = marked(text);
    }
    Ok(())
}

fn marked(text: &str) -> String {
    let mut marked = String::new();
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        // The lock file names a source after the version of each crate from elsewhere.
        let is_foreign = lines
            .peek()
            .is_some_and(|next| next.starts_with("source = "));
        match line.strip_suffix('"') {
            Some(start) if start.starts_with("version = ") && !is_foreign => {
                marked.extend([start, SUFFIX, "\"\n"]);
            }
            _ => marked.extend([line, "\n"]),
        }
    }
    marked
}
