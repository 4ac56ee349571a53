//! The election timeouts of a run. Half of the runs have the default. In the others, each node draws one for each start.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::node::ElectionTimeout;
use telegraft_cluster::raft::NodeId;
use telegraft_types::ELECTION_TIMEOUT;

/// Separates these draws from the others of the seed, so that a change here moves no fault.
const STREAM: u64 = 0x71e0_0075_71e0_0075;
/// The starts of the ranges, in milliseconds.
const SHORTEST_MS: [u64; 6] = [100, 150, 300, 600, 900, 1_200];

/// The timeouts from which the nodes of a run draw theirs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timeouts {
    seed: u64,
    /// Empty if all nodes have the default.
    choices: Vec<ElectionTimeout>,
}

impl Timeouts {
    pub(crate) fn draw(seed: u64) -> Self {
        let rng = &mut StdRng::seed_from_u64(seed ^ STREAM);
        let count = *[0, 0, 0, 0, 1, 2, 2, 3].choose(rng).expect("it has some");
        let choices = SHORTEST_MS.sample(rng, count).map(|ms| {
            let shortest = Duration::from_millis(*ms);
            ElectionTimeout::new(shortest, 2 * shortest).expect("the range is in order")
        });
        Timeouts {
            choices: choices.collect(),
            seed: rng.random(),
        }
    }

    /// The timeout of a node from its start with the number `life` on.
    pub(crate) fn of(&self, node: NodeId, life: u32) -> ElectionTimeout {
        match self.choices[..] {
            [] => ElectionTimeout::default(),
            _ => {
                // The judge asks at each event, and a hash is cheaper than a generator.
                let start = (node << 32) + u64::from(life);
                let hash = xxhash_rust::xxh3::xxh3_64_with_seed(&start.to_le_bytes(), self.seed);
                self.choices[(hash % self.choices.len() as u64) as usize]
            }
        }
    }

    /// Stretches a time limit that suits the default, as far as a node's timeout may be longer.
    pub(crate) fn stretch(&self, limit: Duration) -> Duration {
        let slowest = self.starts().max().unwrap_or_default();
        limit.mul_f64(slowest.div_duration_f64(ELECTION_TIMEOUT))
    }

    /// How many elections the fastest node can start in the time of one with the default.
    pub(crate) fn haste(&self) -> u32 {
        let fastest = self.starts().min().unwrap_or_default();
        ELECTION_TIMEOUT.div_duration_f64(fastest).ceil() as u32
    }

    /// The starts of the ranges, and that of the default.
    fn starts(&self) -> impl Iterator<Item = Duration> {
        let starts = self.choices.iter().map(|timeout| timeout.shortest());
        starts.chain([ELECTION_TIMEOUT])
    }
}
