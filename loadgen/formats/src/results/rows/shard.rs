//! The column `shard` of `runs.csv`: which part of a shared load a generator produced.

use serde::{Deserialize, Serialize};

use crate::workload::Share;

/// The most generators that can share a load.
const MAX_SHARDS: u32 = 1_000;

/// Which of several generators measured a run: `2 of 4`, or empty for the only one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Shard(String);

impl Shard {
    /// Whether one generator had the whole load.
    pub fn is_whole(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the shard's index and the shard count; none if the text is not like `2 of 4`.
    pub fn share(&self) -> Option<Share> {
        // Earlier versions wrote `2/4`, which spreadsheets read as a date.
        let (number, count) = self
            .0
            .split_once(" of ")
            .or_else(|| self.0.split_once('/'))?;
        let number: u32 = number.parse().ok()?;
        let count: u32 = count.parse().ok()?;
        if !(1..=count).contains(&number) || count > MAX_SHARDS {
            return None;
        }
        Some(Share {
            nth: number - 1,
            of: count,
        })
    }

    /// The text, as files have it.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<Share> for Shard {
    fn from(share: Share) -> Self {
        if share == Share::WHOLE {
            Shard::default()
        } else {
            Shard(format!("{} of {}", share.nth + 1, share.of))
        }
    }
}

impl From<&str> for Shard {
    fn from(text: &str) -> Self {
        Shard(text.to_owned())
    }
}
