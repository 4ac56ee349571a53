//! What the author of a write-up must know. The text itself has no notes.

use std::fmt;
use std::path::PathBuf;

use crate::report::document::MARK;

/// A warning about one marker.
#[derive(Debug, PartialEq)]
pub struct Warning {
    /// The name in the marker, and the directory if the marker names one.
    pub(super) key: String,
    pub(super) concern: Concern,
}

#[derive(Debug, PartialEq)]
pub(super) enum Concern {
    /// The report marks the value, for these reasons.
    Marked(Vec<String>),
    /// A note that a table has on the value.
    Note(String),
    /// The report's file has another plot, so the write-up links to its own `copy`.
    CopiedPlot { other: PathBuf, copy: PathBuf },
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = &self.key;
        match &self.concern {
            Concern::Marked(reasons) => write!(
                f,
                "{MARK} The report marks `{key}`: {}. Explain its † in your text, or measure again.",
                reasons.join("; ")
            ),
            Concern::Note(sentences) => write!(f, "note on `{key}`: {sentences}"),
            Concern::CopiedPlot { other, copy } => write!(
                f,
                "note: {} was drawn from other results or by another version, so `{key}` links to {}.",
                other.display(),
                copy.display()
            ),
        }
    }
}
