//! A percentile that a user has chosen.

use std::fmt;
use std::str::FromStr;

/// A percentile, exact to four decimals. It is displayed as its number: `99.9`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Percentile {
    pub(super) per_million: u64,
}

/// A text is not a percentile.
#[derive(Debug, thiserror::Error)]
#[error(
    "{0:?} is not a percentile: write a number from 1 to 100 with up to four decimals, such as 95 or 99.9"
)]
pub struct NoPercentile(String);

impl Percentile {
    /// Returns the percentile `per_mille` / 10.
    pub const fn per_mille(per_mille: u64) -> Self {
        let per_million = per_mille.saturating_mul(1000);
        Percentile { per_million }
    }

    /// The fewest samples among which one is above the percentile: 100 for the p99. The maximum
    /// needs one.
    pub fn min_samples(self) -> u64 {
        match self.per_million {
            1_000_000.. => 1,
            below => 1_000_000_u64.div_ceil(1_000_000 - below),
        }
    }

    /// The nearest rank among `count` samples, from 1.
    pub fn rank(self, count: u64) -> u64 {
        (count * self.per_million.clamp(1, 1_000_000)).div_ceil(1_000_000)
    }

    /// For example `p99.9` or `max`.
    pub fn name(self) -> String {
        match self.per_million {
            1_000_000.. => "max".to_owned(),
            _ => format!("p{self}"),
        }
    }

    /// Returns the name for a column's key: `p999`. The p9.9 becomes `p9_9`, because it would
    /// otherwise pass for the p99.
    pub fn key(self) -> String {
        let point = if self.per_million < 100_000 { "_" } else { "" };
        self.name().replace('.', point)
    }
}

/// An integer is a per-mille value, as in [`LatencyUs::at`](super::LatencyUs::at).
impl From<u64> for Percentile {
    fn from(per_mille: u64) -> Self {
        Percentile::per_mille(per_mille)
    }
}

impl FromStr for Percentile {
    type Err = NoPercentile;

    fn from_str(text: &str) -> Result<Self, NoPercentile> {
        let number = text.trim().trim_start_matches('p').trim_end_matches('%');
        let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
        match format!("{whole}{decimals:0<4}").parse() {
            // Refuse values below 1, because 0.95 probably means the p95.
            Ok(per_million @ 10_000..=1_000_000) if decimals.len() <= 4 => {
                Ok(Percentile { per_million })
            }
            _ => Err(NoPercentile(text.to_owned())),
        }
    }
}

impl fmt::Display for Percentile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.per_million as f64 / 1e4)
    }
}
