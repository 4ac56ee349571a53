//! What the stages of a pass over a request log leave to the later ones.

use crate::MAX_CONFIGURATIONS;

/// The notes on the rows of one block.
#[derive(Default)]
pub(crate) struct Notes {
    /// One for each row. Empty in a second pass, and if the labels or their values are too many.
    pub(crate) signatures: Vec<Signature>,
    /// One for each row.
    pub(crate) requests: Vec<SortedRequest>,
}

/// The labels of a row as one number: the position of each among the values of its column. Only rows with equal labels have equal signatures.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Signature(u128);

/// What the grouping has found out about a row.
pub(crate) struct SortedRequest {
    /// The position of its group.
    pub(crate) group: usize,
    /// The longest of its latencies.
    pub(crate) latency_ms: f64,
}

impl Signature {
    /// The survey keeps one value more than a label may have, so the highest position is that limit.
    const BITS_PER_LABEL: u32 = MAX_CONFIGURATIONS.ilog2() + 1;

    pub(crate) const MAX_LABELS: usize = (u128::BITS / Self::BITS_PER_LABEL) as usize;

    pub(crate) fn push(&mut self, position: u16) {
        self.0 = self.0 << Self::BITS_PER_LABEL | u128::from(position);
    }
}
