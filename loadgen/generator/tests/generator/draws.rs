//! Tests of the random distributions: 10^6 draws with a fixed seed, at a significance level of
//! 0.001. Each test must also reject the same draws for a slightly wrong distribution.

use telegraft_formats::workload::Sizes;
use telegraft_formats::workload::bounds::MIN_BODY_BYTES;
use telegraft_generator::plan::draw::{
    Draws, Hot, Recency, SizeDistribution, Weighted, zipf_weights,
};

use crate::fit::{ChiSquare, MIN_EXPECTED, chi_square, ks_distance, ks_p_value, normal_cdf};

/// The significance level: the probability that a test rejects the right distribution. The seeds
/// are fixed, so a test that passes once always passes.
const ALPHA: f64 = 0.001;
const DRAWS: usize = 1_000_000;
const SEED: u64 = 20_260_301;
/// The expected count of a large cell. 200 cells of this size reveal a distribution that is
/// slightly wrong everywhere.
const LARGE_CELL: f64 = DRAWS as f64 / 200.0;

/// Returns the random numbers for one test.
fn draws(stream: u64) -> Draws {
    Draws::new(SEED, stream, 0)
}

/// Returns how often each of `n` indexes is drawn.
fn counts(n: usize, mut pick: impl FnMut() -> usize) -> Vec<u64> {
    let mut counts = vec![0; n];
    for _ in 0..DRAWS {
        counts[pick()] += 1;
    }
    counts
}

/// Tests the counts with small cells and with large ones. Returns the first test that rejects them.
fn test_fit(counts: &[u64], weights: &[f64]) -> Result<(), ChiSquare> {
    for min_expected in [MIN_EXPECTED, LARGE_CELL] {
        let fit = chi_square(counts, weights, min_expected);
        if fit.p_value() < ALPHA {
            return Err(fit);
        }
    }
    Ok(())
}

/// Checks that the counts follow the weights `right`, but not `wrong`.
#[track_caller]
fn assert_fits(name: &str, counts: &[u64], right: &[f64], wrong: &[f64]) {
    if let Err(fit) = test_fit(counts, right) {
        panic!("{name} (seed {SEED}): {fit:?}, p = {}", fit.p_value());
    }
    assert!(
        test_fit(counts, wrong).is_err(),
        "{name}: a wrong distribution passes"
    );
}

/// Checks that the samples follow the cumulative distribution function `right`, but none of
/// `wrong`.
#[track_caller]
fn assert_fits_cdf(
    name: &str,
    mut draw: impl FnMut() -> f64,
    right: impl Fn(f64) -> f64,
    wrong: &[&dyn Fn(f64) -> f64],
) {
    let mut samples: Vec<f64> = (0..DRAWS).map(|_| draw()).collect();
    let p = ks_p_value(ks_distance(&mut samples, right), DRAWS);
    assert!(p >= ALPHA, "{name} (seed {SEED}): p = {p}");
    for (nth, wrong) in wrong.iter().enumerate() {
        let p = ks_p_value(ks_distance(&mut samples, wrong), DRAWS);
        assert!(
            p < ALPHA,
            "{name}: wrong distribution {nth} passes with p = {p}"
        );
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn unit_interval_draws_are_uniform() {
    let mut units = draws(1);
    let wrong = |x: f64| (x / 1.01).min(1.0);
    assert_fits_cdf("unit", || units.unit(), |x| x, &[&wrong]);
    let mut units = draws(2);
    assert_fits_cdf("open unit", || units.open_unit(), |x| x, &[&wrong]);
}

#[test]
#[ignore = "slow: CI runs it"]
fn an_exponential_has_mean_one() {
    let mut draws = draws(3);
    let cdf = |mean: f64| move |x: f64| 1.0 - (-x / mean).exp();
    assert_fits_cdf(
        "exponential",
        || draws.exponential(),
        cdf(1.0),
        &[&cdf(1.01), &cdf(0.99)],
    );
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_normal_has_mean_zero_and_deviation_one() {
    let mut draws = draws(4);
    let cdf = |mean: f64, sigma: f64| move |x: f64| normal_cdf((x - mean) / sigma);
    assert_fits_cdf(
        "normal",
        || draws.normal(),
        cdf(0.0, 1.0),
        &[&cdf(0.01, 1.0), &cdf(0.0, 1.01), &cdf(0.0, 0.99)],
    );
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_log_normal_has_its_median_and_sigma() {
    let mut draws = draws(5);
    let cdf = |median: f64, sigma: f64| move |x: f64| normal_cdf((x / median).ln() / sigma);
    assert_fits_cdf(
        "log-normal",
        || draws.log_normal(300.0, 0.8),
        cdf(300.0, 0.8),
        &[&cdf(303.0, 0.8), &cdf(300.0, 0.808), &cdf(300.0, 0.792)],
    );
}

#[test]
fn below_is_uniform() {
    let mut draws = draws(6);
    for n in [2_usize, 7, 1_000, 65_537] {
        let counts = counts(n, || draws.index_below(n));
        let uniform = vec![1.0; n];
        // A wrong distribution: the first half is 2 % more likely, the second half 2 % less.
        let tilted: Vec<f64> = (0..n)
            .map(|index| if index < n / 2 { 1.02 } else { 0.98 })
            .collect();
        assert_fits(&format!("below {n}"), &counts, &uniform, &tilted);
    }
}

#[test]
fn below_has_no_bias_where_a_plain_product_has_one() {
    // 2^64 is 4/3 of this number. A plain product would give one of three results twice as often.
    let n = 3_u64 << 62;
    let mut draws = draws(7);
    let right = counts(3, || (draws.below(n) % 3) as usize);
    assert_eq!(test_fit(&right, &[1.0; 3]), Ok(()));
    let plain = |bits: u64| (u128::from(bits) * u128::from(n)) >> 64;
    let biased = counts(3, || (plain(draws.u64()) % 3) as usize);
    assert!(test_fit(&biased, &[1.0; 3]).is_err());
}

#[test]
fn zipf_ranks_follow_their_exponent() {
    let mut draws = draws(8);
    for n in [2, 10, 1_000, 100_000] {
        for exponent in [0.0, 0.5, 0.99, 1.0, 1.5] {
            let zipf = Weighted::new(&zipf_weights(n, exponent));
            let counts = counts(n, || zipf.pick(&mut draws));
            assert_fits(
                &format!("Zipf {n}, {exponent}"),
                &counts,
                &zipf_weights(n, exponent),
                &zipf_weights(n, exponent + 0.02),
            );
        }
    }
}

#[test]
fn items_are_picked_by_weight() {
    let mut draws = draws(9);
    let weights = [1.0, 0.0, 20.0, 6.0, 3.0, 0.001, 70.0];
    let weighted = Weighted::new(&weights);
    let counts = counts(weights.len(), || weighted.pick(&mut draws));
    let mut skewed = weights;
    skewed[2] *= 1.02;
    assert_fits("weights", &counts, &weights, &skewed);
    // The test also notices when a rare item and one with no weight are swapped.
    let mut swapped = weights;
    swapped.swap(1, 5);
    assert!(test_fit(&counts, &swapped).is_err());
}

#[test]
fn hot_items_get_their_share() {
    let weights = |n: usize, hot: usize, share: f64| -> Vec<f64> {
        let mut weights = vec![(1.0 - share) / (n - hot) as f64; n];
        weights[..hot].fill(share / hot as f64);
        weights
    };
    let mut draws = draws(10);
    for (n, hot_count, share) in [(100, 10, 0.9), (1_000, 1, 0.5), (5, 4, 0.2)] {
        let hot = Hot::new(n, hot_count, share);
        let counts = counts(n, || hot.pick(&mut draws));
        assert_fits(
            &format!("hot {hot_count} of {n}"),
            &counts,
            &weights(n, hot_count, share),
            &weights(n, hot_count, share - 0.01),
        );
    }
}

#[test]
fn recency_draws_a_zipf_rank_and_moves_the_room_to_the_front() {
    let n = 200;
    let exponent = 1.0;
    let mut draws = draws(11);
    let mut recency = Recency::new(n, exponent);
    // The reference model: a plain move-to-front list.
    let mut list: Vec<usize> = (0..n).collect();
    let counts = counts(n, || {
        let room = recency.room(&mut draws);
        let rank = (list.iter().position(|other| *other == room)).expect("a room of the list");
        list.remove(rank);
        list.insert(0, room);
        rank
    });
    assert_fits(
        "recency",
        &counts,
        &zipf_weights(n, exponent),
        &zipf_weights(n, exponent + 0.02),
    );
}

#[test]
fn recency_prefers_recent_rooms_but_uses_all_equally_in_the_long_run() {
    let n = 50;
    let mut draws = draws(12);
    let mut recency = Recency::new(n, 1.0);
    let mut recency_copy = recency.clone();
    let mut draws_copy = draws.clone();
    let rooms: Vec<usize> = (0..DRAWS).map(|_| recency.room(&mut draws)).collect();
    let again: Vec<usize> = (0..DRAWS)
        .map(|_| recency_copy.room(&mut draws_copy))
        .collect();
    assert!(rooms == again, "a copy draws the same rooms");

    let mut uses = vec![0_usize; n];
    let mut repeats = 0;
    for &[room, next] in rooms.array_windows() {
        uses[room] += 1;
        repeats += usize::from(room == next);
    }
    // The last room is at the front. Rank 0 has a share of 1 / H(50) = 0.222 of the draws.
    let share = repeats as f64 / DRAWS as f64;
    assert!((0.215..0.230).contains(&share), "{share} repeat the room");
    // The draws depend on each other, so a chi-square test is not possible here.
    let min = *uses.iter().min().unwrap();
    let max = *uses.iter().max().unwrap();
    let expected = DRAWS / n;
    assert!(
        min > expected * 9 / 10 && max < expected * 11 / 10,
        "{uses:?}"
    );
}

#[test]
fn sizes_follow_their_distribution() {
    let mut draws = draws(13);
    let min = MIN_BODY_BYTES;
    let max = 1_500;
    let uniform = SizeDistribution::new(Sizes::Uniform(min, max));
    let counted = counts(max + 1, || uniform.size(&mut draws));
    let uniform_weights = |from: usize, to: usize| -> Vec<f64> {
        (0..=max)
            .map(|size| {
                if (from..=to).contains(&size) {
                    1.0
                } else {
                    0.0
                }
            })
            .collect()
    };
    assert_fits(
        "uniform sizes",
        &counted,
        &uniform_weights(min, max),
        &uniform_weights(min + 1, max),
    );
    assert!(test_fit(&counted, &uniform_weights(min, max - 1)).is_err());

    // The smallest and the largest size have the probability of all sizes beyond them. The others
    // have that of the numbers that are rounded to them.
    let log_normal_weights = |median: f64, sigma: f64| -> Vec<f64> {
        let up_to = |size: f64| normal_cdf((size / median).ln() / sigma);
        (0..=max)
            .map(|size| {
                let from = size as f64 - 0.5;
                let to = size as f64 + 0.5;
                match size {
                    _ if size < min => 0.0,
                    _ if size == min => up_to(to),
                    _ if size == max => 1.0 - up_to(from),
                    _ => up_to(to) - up_to(from),
                }
            })
            .collect()
    };
    let sizes = SizeDistribution::new(Sizes::LogNormal {
        median: 300,
        sigma: 0.8,
        max,
    });
    let counted = counts(max + 1, || sizes.size(&mut draws));
    let right = log_normal_weights(300.0, 0.8);
    for wrong in [
        log_normal_weights(303.0, 0.8),
        log_normal_weights(300.0, 0.808),
        log_normal_weights(300.0, 0.792),
    ] {
        assert_fits("log-normal sizes", &counted, &right, &wrong);
    }

    let table = SizeDistribution::new(Sizes::Table(vec![(64, 5.0), (512, 3.0), (64_000, 2.0)]));
    let counted = counts(3, || match table.size(&mut draws) {
        64 => 0,
        512 => 1,
        64_000 => 2,
        other => panic!("{other} is not in the table"),
    });
    assert_fits("table", &counted, &[5.0, 3.0, 2.0], &[5.0, 3.0, 2.04]);
}

/// Returns the first number of a sequence for its seed, stream and index.
type FirstDraw = fn(u64, u64, u64) -> u64;

fn first_draw(seed: u64, stream: u64, index: u64) -> u64 {
    Draws::new(seed, stream, index).u64()
}

/// Flips each input bit, and measures how often each output bit changes. Returns the largest
/// deviation of these probabilities from 0.5, and their mean.
fn avalanche(first_draw: FirstDraw) -> (f64, f64) {
    /// The number of pairs for each bit.
    const PAIRS: u64 = 4_096;
    let mut worst: f64 = 0.0;
    let mut total = 0;
    for word in 0..3 {
        for bit in 0..64 {
            let mut changed = [0_u64; 64];
            for pair in 0..PAIRS {
                // Seeds, streams and indexes are small in practice.
                let mut words = [pair % 16, pair / 16 % 16, pair];
                let before = first_draw(words[0], words[1], words[2]);
                words[word] ^= 1 << bit;
                let difference = before ^ first_draw(words[0], words[1], words[2]);
                for (out, changed) in changed.iter_mut().enumerate() {
                    *changed += difference >> out & 1;
                }
            }
            for changed in changed {
                worst = worst.max((changed as f64 / PAIRS as f64 - 0.5).abs());
                total += changed;
            }
        }
    }
    (worst, total as f64 / (3 * 64 * 64 * PAIRS) as f64)
}

#[test]
#[ignore = "slow: CI runs it"]
fn every_bit_of_seed_stream_and_index_changes_half_of_the_first_draw() {
    // The standard deviation of a share is 0.5 / 64. The largest of 12,288 deviations is expected
    // at about four of these.
    let (worst, mean) = avalanche(first_draw);
    assert!(worst < 6.0 * 0.5 / 64.0, "a bit is off by {worst}");
    assert!((mean - 0.5).abs() < 0.001, "{mean} of the bits change");
    let plain: FirstDraw =
        |seed, stream, index| (seed ^ stream ^ index).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let (worst, _) = avalanche(plain);
    assert!(worst > 0.4, "a bad mixer passes");
}

#[test]
fn neighbouring_sequences_are_independent() {
    // Counts in which of 32 × 32 cells of the unit square each pair falls.
    let are_correlated = |pair: &dyn Fn(u64) -> (u64, u64)| {
        let mut cells = vec![0; 1 << 10];
        for index in 0..DRAWS as u64 {
            let (x, y) = pair(index);
            cells[(x >> 59 << 5 | y >> 59) as usize] += 1;
        }
        let p = chi_square(&cells, &[1.0; 1 << 10], MIN_EXPECTED).p_value();
        // The test is two-sided, because counts that are too even are not random either.
        !(ALPHA / 2.0..=1.0 - ALPHA / 2.0).contains(&p)
    };
    let second_draw = |index| {
        let mut draws = Draws::new(SEED, 0, index);
        draws.u64();
        draws.u64()
    };
    assert!(
        !are_correlated(&|index| (first_draw(SEED, 0, index), first_draw(SEED, 0, index + 1))),
        "indexes"
    );
    assert!(
        !are_correlated(&|index| (first_draw(SEED, 0, index), first_draw(SEED, 1, index))),
        "streams"
    );
    assert!(
        !are_correlated(&|index| (first_draw(SEED, index, 0), first_draw(SEED, index + 1, 0))),
        "streams"
    );
    assert!(
        !are_correlated(&|index| (first_draw(index, 0, 0), first_draw(index + 1, 0, 0))),
        "seeds"
    );
    assert!(
        !are_correlated(&|index| (first_draw(index, 1, 0), first_draw(index, 0, 1))),
        "swapped words"
    );
    assert!(
        !are_correlated(&|index| (first_draw(SEED, 0, index), second_draw(index))),
        "draws"
    );
    assert!(
        !are_correlated(&|index| (first_draw(SEED, 0, index + 1), second_draw(index))),
        "overlaps"
    );
    // The test rejects a counter that is not mixed.
    let counter = |index: u64| index.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    assert!(
        are_correlated(&|index| (counter(index), counter(index + 1))),
        "a counter passes"
    );
}
