//! The response times of trials.

use telegraft_formats::results::{Latencies, LatencyUs, Percentile};

/// The operations of one trial, or of several together.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Responses {
    pub(crate) latencies: Latencies,
    /// The scheduled operations that did not succeed. Percentiles rank them above every latency.
    pub(crate) missed: u64,
}

impl Responses {
    /// Adds up several trials.
    pub(crate) fn together<'a>(trials: impl IntoIterator<Item = &'a Responses>) -> Responses {
        let mut all = Responses::default();
        for trial in trials {
            all.latencies.merge(&trial.latencies);
            all.missed = all.missed.saturating_add(trial.missed);
        }
        all
    }

    /// Returns a percentile.
    pub(crate) fn at(&self, percentile: impl Into<Percentile>) -> LatencyUs {
        self.latencies.percentile(percentile.into(), self.missed)
    }
}
