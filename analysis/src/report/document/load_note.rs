//! The notes on the load behind a table's or a plot's values.

use super::Text;
use super::text::one_line;
use crate::lists::capitalized;

/// A property of the load that readers must know to interpret a value.
#[derive(Clone, Debug, PartialEq, strum::Display)]
pub(crate) enum LoadNote {
    /// The rates of open loops. Without them, equal throughputs read as equal capacities.
    #[strum(to_string = "offered rate (open loop): {0}")]
    OfferedRate(String),
    /// The description of a replay.
    #[strum(to_string = "{0}")]
    Replay(String),
    #[strum(to_string = "latency under a CPU limit may include the limiter's pauses")]
    CpuLimit,
}

impl LoadNote {
    /// Returns the note as a plot has it.
    pub(crate) fn phrase(&self) -> String {
        one_line(&self.to_string())
    }

    pub(crate) fn sentence(&self) -> String {
        capitalized(&self.phrase()) + "."
    }

    pub(crate) fn text(&self) -> Text {
        Text::plain(self.sentence())
    }
}
