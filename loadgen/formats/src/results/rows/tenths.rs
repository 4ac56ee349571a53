//! The column `ok_per_100ms` of `intervals.csv`: ten counts in one cell.

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A count for each tenth of a second, written as `12|0|0|7|…`, which spreadsheets keep as it is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tenths(pub [u32; 10]);

impl Tenths {
    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Tenths) {
        for (count, more) in self.0.iter_mut().zip(other.0) {
            *count = count.saturating_add(more);
        }
    }
}

impl Display for Tenths {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.map(|count| count.to_string()).join("|"))
    }
}

/// The text is not a [`Tenths`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it is not ten whole numbers with | between them")]
pub struct NoTenths;

impl FromStr for Tenths {
    type Err = NoTenths;

    fn from_str(text: &str) -> Result<Self, NoTenths> {
        let counts: Result<Vec<u32>, _> = text.split('|').map(str::parse).collect();
        let counts = counts.map_err(|_| NoTenths)?;
        counts.try_into().map(Tenths).map_err(|_| NoTenths)
    }
}

impl Serialize for Tenths {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Tenths {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_exactly_ten_counts_are_parsed() {
        let text = "12|0|0|7|0|0|0|0|0|4294967295";
        let tenths: Tenths = text.parse().expect("they are ten");
        assert_eq!(tenths.0, [12, 0, 0, 7, 0, 0, 0, 0, 0, u32::MAX]);
        assert_eq!(tenths.to_string(), text);
        for bad in [
            "",
            "12",
            "1|2|3|4|5|6|7|8|9",
            "1|2|3|4|5|6|7|8|9|10|11",
            "1|2|3|4|5|6|7|8|9|",
            "1|2|3|4|5|6|7|8|9|-1",
            "1|2|3|4|5|6|7|8|9|4294967296",
        ] {
            assert_eq!(bad.parse::<Tenths>(), Err(NoTenths), "{bad:?}");
        }
    }
}
