//! The note that goes with latencies under a CPU limit.

use super::Text;
use crate::lists::capitalized;

/// Says that latencies may include the pauses by which `--cpus` limits a replica.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct CpuLimitNote;

impl CpuLimitNote {
    /// Returns the note as a plot has it.
    pub(crate) fn phrase(self) -> String {
        "latency under a CPU limit may include the limiter's pauses".to_owned()
    }

    pub(crate) fn sentence(self) -> String {
        capitalized(&self.phrase()) + "."
    }

    pub(crate) fn text(self) -> Text {
        Text::plain(self.sentence())
    }
}
