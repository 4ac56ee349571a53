//! Emulated loss of Raft messages, for experiments.
//!
//! The sender's link drops a message before it is encoded. So loss needs no proxy, and works with
//! TLS and between real hosts. The Raft core is not told, as it would not be on a real network.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::raft::NodeId;

/// The message loss of a replica. By default, nothing is lost.
#[derive(Clone, Copy, Debug, Default)]
pub struct Loss {
    /// The probability that a message is lost, from 0 to 1.
    pub share: f64,
    /// The seed that decides which messages are lost.
    pub seed: u64,
}

impl Loss {
    /// Returns the loss after a restart. `nonce` must differ for each start, or a replica would lose
    /// the same first messages each time, and repeated elections would not be independent samples.
    pub(crate) fn after_restart(self, nonce: u64) -> Self {
        let seed = self.seed ^ nonce;
        Loss { seed, ..self }
    }

    /// Returns the loss of one link. Each link has its own random numbers, so that the copies of a
    /// broadcast are lost independently.
    pub(super) fn on_link(self, from: NodeId, to: NodeId) -> LinkLoss {
        let words = [self.seed, from, to, 0].map(u64::to_le_bytes);
        let seed = words.as_flattened().try_into().expect("32 bytes");
        LinkLoss {
            share: self.share,
            rng: StdRng::from_seed(seed),
        }
    }
}

/// Decides which messages of one link are lost.
#[derive(Debug)]
pub(super) struct LinkLoss {
    share: f64,
    rng: StdRng,
}

impl LinkLoss {
    pub(super) fn drops_next(&mut self) -> bool {
        self.share > 0.0 && self.rng.random::<f64>() < self.share
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const MESSAGES: u32 = 100_000;

    fn dropped(share: f64, seed: u64, from: NodeId, to: NodeId) -> BTreeSet<u32> {
        let mut link = Loss { share, seed }.on_link(from, to);
        let mut dropped = BTreeSet::new();
        for number in 0..MESSAGES {
            if link.drops_next() {
                dropped.insert(number);
            }
        }
        dropped
    }

    /// Allows four standard deviations of the binomial distribution.
    fn assert_share(count: usize, share: f64) {
        let expected = share * f64::from(MESSAGES);
        let tolerance = 4.0 * (expected * (1.0 - share)).sqrt();
        let error = (count as f64 - expected).abs();
        assert!(error <= tolerance, "{count} instead of {expected}");
    }

    #[test]
    fn a_link_drops_the_given_share() {
        for share in [0.0, 0.001, 0.01, 0.2, 0.5] {
            assert_share(dropped(share, 1, 1, 2).len(), share);
        }
    }

    #[test]
    fn a_seed_repeats_its_drops_and_links_are_independent() {
        let first = dropped(0.2, 1, 1, 2);
        assert_eq!(first, dropped(0.2, 1, 1, 2));
        for (seed, from, to) in [(2, 1, 2), (1, 2, 1), (1, 1, 3)] {
            let other = dropped(0.2, seed, from, to);
            assert_share(first.intersection(&other).count(), 0.2 * 0.2);
        }
    }
}
