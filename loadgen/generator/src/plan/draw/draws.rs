//! The random number generator, with the distributions that need no table.

use std::f64::consts::TAU;

/// The increment of SplitMix64's counter: 2^64 divided by the golden ratio, rounded to an odd
/// number.
const GOLDEN_GAMMA: u64 = 0x9e37_79b9_7f4a_7c15;
/// 2^-53: the distance of the evenly spaced numbers in [0, 1) that an `f64` can hold.
const UNIT_SPACING: f64 = 1.0 / (1_u64 << 53) as f64;
/// The variance of the number of arrivals in bursts, relative to that of a Poisson process. It was
/// counted in the messages of a public channel; see `workloads/community.toml`.
pub const BURSTINESS: f64 = 2.4;

/// A sequence of random numbers that follows from a seed, a stream and an index.
///
/// The generator is SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number
/// generators", OOPSLA 2014): a counter whose values are mixed. The counter starts at a mix of
/// seed, stream and index, so neighbouring sequences start at unrelated points of the cycle, which
/// has a length of 2^64. A new sequence costs three mixes, which is cheap enough to have one for
/// each operation.
///
/// Of 10^7 sequences of 16 numbers, two overlap with a probability of about 10^-4. Then two
/// operations draw the same numbers, which does no harm.
#[derive(Clone, Debug)]
pub struct Draws {
    counter: u64,
}

impl Draws {
    /// Returns the sequence for an item of a stream. Each purpose, such as arrivals, has its own
    /// stream.
    pub fn new(seed: u64, stream: u64, index: u64) -> Self {
        let counter = [seed, stream, index].into_iter().fold(0, |state, word| {
            mix((state ^ word).wrapping_add(GOLDEN_GAMMA))
        });
        Draws { counter }
    }

    /// Returns 64 random bits.
    pub fn u64(&mut self) -> u64 {
        self.counter = self.counter.wrapping_add(GOLDEN_GAMMA);
        mix(self.counter)
    }

    /// Returns a number in [0, 1), uniformly distributed, with 53 random bits.
    pub fn unit(&mut self) -> f64 {
        unit_from_bits(self.u64())
    }

    /// Returns a number in (0, 1], uniformly distributed, with 53 random bits. Its logarithm is
    /// finite.
    pub fn open_unit(&mut self) -> f64 {
        open_unit_from_bits(self.u64())
    }

    /// Returns one of 0, 1, … `n` − 1, each with exactly the same probability (Lemire, "Fast random
    /// integer generation in an interval", ACM TOMACS 29(1), 2019, algorithm 5). It draws more than
    /// once with a probability below `n` / 2^64.
    ///
    /// # Panics
    /// When `n` is 0.
    pub fn below(&mut self, n: u64) -> u64 {
        assert!(n > 0, "a draw below 0");
        loop {
            let product = u128::from(self.u64()) * u128::from(n);
            let high = (product >> 64) as u64;
            let low = product as u64;
            // 2^64 is not a multiple of n in general, so some results would have one product more
            // than others. Products whose low half is below 2^64 mod n are rejected. This threshold
            // is below n, so a low half of n or more needs no division.
            if low >= n || low >= n.wrapping_neg() % n {
                return high;
            }
        }
    }

    /// Returns an index of a list with `n` items, as [`Draws::below`].
    ///
    /// # Panics
    /// When `n` is 0.
    pub fn index_below(&mut self, n: usize) -> usize {
        // The result is below n, which is a usize.
        self.below(n as u64) as usize
    }

    /// Shuffles a list. Every order has the same probability (Durstenfeld, "Algorithm 235: random
    /// permutation", CACM 7(7), 1964).
    pub fn shuffle<T>(&mut self, list: &mut [T]) {
        for last in (1..list.len()).rev() {
            list.swap(last, self.index_below(last + 1));
        }
    }

    /// Returns an exponentially distributed number with mean 1, by inversion. It is at most 53 ln 2
    /// = 36.7.
    pub fn exponential(&mut self) -> f64 {
        -self.open_unit().ln()
    }

    /// Returns a gap between two arrivals in bursts, with mean 1: hyperexponential with two phases
    /// of the same weight. Its variance is [`BURSTINESS`], and over long times the number of
    /// arrivals varies as much (Cox, *Renewal Theory*, 1962).
    pub(crate) fn burst_gap(&mut self) -> f64 {
        let short_probability =
            f64::midpoint(1.0, ((BURSTINESS - 1.0) / (BURSTINESS + 1.0)).sqrt());
        let phase_probability = if self.unit() < short_probability {
            short_probability
        } else {
            1.0 - short_probability
        };
        self.exponential() / (2.0 * phase_probability)
    }

    /// Returns a normally distributed number with mean 0 and standard deviation 1 (Box and Muller,
    /// "A note on the generation of random normal deviates", Ann. Math. Statist. 29, 1958). It is
    /// between −8.6 and 8.6. The method makes a second number from the same two draws, which is not
    /// kept, so that no result depends on an earlier call.
    pub fn normal(&mut self) -> f64 {
        let radius = (-2.0 * self.open_unit().ln()).sqrt();
        radius * (TAU * self.unit()).cos()
    }

    /// Returns a log-normally distributed number. `sigma` is the standard deviation of its
    /// logarithm.
    pub fn log_normal(&mut self, median: f64, sigma: f64) -> f64 {
        median * (sigma * self.normal()).exp()
    }
}

fn unit_from_bits(bits: u64) -> f64 {
    (bits >> 11) as f64 * UNIT_SPACING
}

fn open_unit_from_bits(bits: u64) -> f64 {
    ((bits >> 11) + 1) as f64 * UNIT_SPACING
}

/// The finalizer of SplitMix64 (Stafford's variant 13 of the one in MurmurHash3). It is a
/// bijection. Each bit of the input changes about half of the bits of the output.
fn mix(mut bits: u64) -> u64 {
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shuffle_gives_every_order_the_same_probability() {
        let mut counts = std::collections::BTreeMap::new();
        for index in 0..6_000 {
            let mut list = ['a', 'b', 'c'];
            Draws::new(1, 2, index).shuffle(&mut list);
            *counts.entry(list).or_insert(0) += 1;
        }
        assert_eq!(counts.len(), 6);
        // The expected count is 1000. 150 is five standard deviations.
        assert!(
            counts.values().all(|count| (850..1150).contains(count)),
            "{counts:?}"
        );
    }

    #[test]
    fn the_mixer_is_splitmix64() {
        // The first outputs of the published C code (Vigna, prng.di.unimi.it/splitmix64.c) with the
        // state 1234567.
        let mut draws = Draws { counter: 1_234_567 };
        let first: Vec<u64> = (0..5).map(|_| draws.u64()).collect();
        assert_eq!(
            first,
            [
                6_457_827_717_110_365_317,
                3_203_168_211_198_807_973,
                9_817_491_932_198_370_423,
                4_593_380_528_125_082_431,
                16_408_922_859_458_223_821,
            ]
        );
    }

    #[test]
    fn a_sequence_follows_from_seed_stream_and_index_alone() {
        // These numbers must never change, or the seeds of earlier results would give other runs.
        let mut draws = Draws::new(42, 1, 7);
        assert_eq!(
            [draws.u64(), draws.u64()],
            [4_701_748_120_975_515_541, 7_111_329_887_509_600_787]
        );
        let mut again = Draws::new(42, 1, 7);
        again.u64();
        assert_eq!(again.clone().u64(), again.u64());
    }

    #[test]
    fn uniform_draws_stay_within_their_bounds() {
        assert_eq!(unit_from_bits(0), 0.0);
        assert_eq!(unit_from_bits(u64::MAX), 1.0_f64.next_down());
        assert_eq!(open_unit_from_bits(0), f64::EPSILON / 2.0);
        assert_eq!(open_unit_from_bits(u64::MAX), 1.0);
        let mut draws = Draws::new(1, 2, 3);
        for _ in 0..100_000 {
            assert!((0.0..1.0).contains(&draws.unit()));
            let open = draws.open_unit();
            assert!(open > 0.0 && open <= 1.0);
            assert_eq!(draws.below(1), 0);
            assert!(draws.below(u64::MAX) < u64::MAX);
        }
    }
}
