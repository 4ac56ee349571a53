//! The requests of a run that failed in a way that clients retry, from the column `failures` of
//! `intervals.csv`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

/// How a request failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
pub(crate) enum RequestFailure {
    #[strum(to_string = "status {0}")]
    Status(u16),
    #[strum(to_string = "a refused connection")]
    Refused,
    #[strum(to_string = "a broken connection")]
    Reset,
    #[strum(to_string = "a timeout")]
    Timeout,
}

impl RequestFailure {
    fn parse(word: &str) -> Option<Self> {
        match (word, word.parse()) {
            ("refused", _) => Some(RequestFailure::Refused),
            ("reset", _) => Some(RequestFailure::Reset),
            ("timeout", _) => Some(RequestFailure::Timeout),
            (_, Ok(status @ 500..600)) => Some(RequestFailure::Status(status)),
            _ => None,
        }
    }
}

/// The number of failed requests of each kind.
#[derive(Clone, Debug, Default)]
pub(crate) struct FailedRequests(BTreeMap<RequestFailure, u64>);

impl FailedRequests {
    /// Adds a cell such as `503:12 timeout:1`.
    pub(in crate::input) fn add_cell(&mut self, cell: &str) {
        for (word, count) in cell.split(' ').filter_map(|pair| pair.split_once(':')) {
            if let Some(failure) = RequestFailure::parse(word)
                && let Ok(count) = count.parse()
            {
                self.add(failure, count);
            }
        }
    }

    fn add(&mut self, failure: RequestFailure, count: u64) {
        let total = self.0.entry(failure).or_default();
        *total = total.saturating_add(count);
    }

    pub(crate) fn sum<'a>(parts: impl Iterator<Item = &'a FailedRequests>) -> FailedRequests {
        let mut sum = FailedRequests::default();
        for (&failure, &count) in parts.flat_map(|part| &part.0) {
            sum.add(failure, count);
        }
        sum
    }

    /// Returns the kinds with their counts, the most frequent first.
    pub(crate) fn by_frequency(self) -> Vec<(RequestFailure, u64)> {
        let mut counts: Vec<_> = self.0.into_iter().collect();
        counts.sort_by_key(|(_, count)| Reverse(*count));
        counts
    }
}
