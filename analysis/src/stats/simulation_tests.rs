//! Simulates thousands of experiments to measure how well intervals and tests work. Seeds are
//! fixed, so the printed results are the same on every machine (`cargo test -p telegraft-analysis
//! simulation -- --include-ignored --skip manual_ --nocapture`).

use std::f64::consts::TAU;
use std::sync::Arc;

use telegraft_formats::results::{Latencies, LatencyUs, latency_histogram};

use super::{Estimate, Responses, Sample, rate, typical};
use crate::groups::metric::{Metric, TrialValue};

/// Each simulation derives its own seed from this one.
const SEED: u64 = 20_260_301;

/// The standard deviation of trials: 5 %.
const SPREAD: f64 = 0.05;

/// SplitMix64 (Steele, Lea & Flood, OOPSLA 2014).
pub(crate) struct Random(pub(crate) u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Uniform between 0 and 1, both excluded.
    fn uniform(&mut self) -> f64 {
        ((self.next() >> 11) as f64 + 0.5) / (1_u64 << 53) as f64
    }

    pub(crate) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.next() % bound as u64).unwrap()
    }

    /// Standard normal (Box & Muller 1958).
    fn normal(&mut self) -> f64 {
        (-2.0 * self.uniform().ln()).sqrt() * (TAU * self.uniform()).cos()
    }

    pub(crate) fn log_normal(&mut self, deviation: f64) -> f64 {
        (deviation * self.normal()).exp()
    }

    fn sample(&mut self, n: usize, mut draw: impl FnMut(&mut Random) -> f64) -> Vec<f64> {
        (0..n).map(|_| draw(self)).collect()
    }
}

type Draw = fn(&mut Random) -> f64;

/// Distributions of trials. The intervals are made for the first one.
const DISTRIBUTIONS: [(&str, Draw); 6] = [
    ("log-normal", |random| random.log_normal(SPREAD)),
    ("normal", |random| 1.0 + SPREAD * random.normal()),
    ("uniform", |random| 1.0 + SPREAD * (random.uniform() - 0.5)),
    ("exponential", |random| -random.uniform().ln()),
    ("bimodal", |random| {
        let mode = if random.uniform() < 0.5 { 1.0 } else { 1.2 };
        mode * random.log_normal(0.02)
    }),
    ("one outlier in ten", |random| {
        let times = if random.uniform() < 0.1 { 1.5 } else { 1.0 };
        times * random.log_normal(0.02)
    }),
];

/// The percentage of 2,000 intervals over `n` trials that cover the true geometric mean.
fn coverage(draw: Draw, n: usize) -> f64 {
    let mut random = Random(SEED);
    // So many draws give the true mean to far more digits than an interval has.
    let draws = 1_000_000;
    let logs: f64 = (0..draws).map(|_| draw(&mut random).ln()).sum();
    let truth = (logs / f64::from(draws)).exp();
    percent_covering(truth, || typical(&random.sample(n, draw)).unwrap())
}

#[test]
#[ignore = "slow: CI runs it"]
fn intervals_cover_the_true_value_as_often_as_claimed() {
    eprintln!("seed {SEED}: 2,000 intervals of 95 % each, and how many % cover the truth");
    for (name, draw) in DISTRIBUTIONS {
        let coverages = [3, 5, 10].map(|n| coverage(draw, n));
        let [three, five, ten] = coverages;
        eprintln!("{name}: n = 3: {three:.1}, n = 5: {five:.1}, n = 10: {ten:.1}");
        if name == "log-normal" {
            for percent in coverages {
                assert!((93.0..=97.0).contains(&percent), "{name}: {percent} %");
            }
        }
    }
}

/// The percentage of 2,000 estimates whose interval covers `truth`.
fn percent_covering(truth: f64, mut estimate: impl FnMut() -> Estimate) -> f64 {
    let mut covered = 0_u32;
    for _ in 0..2_000 {
        let interval = estimate().interval.unwrap();
        if interval.low <= truth && truth <= interval.high {
            covered += 1;
        }
    }
    100.0 * f64::from(covered) / 2_000.0
}

/// Interleaved trials of 0.35 s of two configurations, of which the first is 0.65 times as fast.
/// The machine's speed drifts by `drift` from round to round. One trial in 20 stalls for most of
/// its time.
fn interleaved_trials(random: &mut Random, rounds: usize, drift: f64) -> [Vec<(f64, f64)>; 2] {
    let mut machine_speed = 1.0;
    let mut trials = [Vec::new(), Vec::new()];
    for _ in 0..rounds {
        machine_speed *= random.log_normal(drift);
        for (side, per_s) in trials.iter_mut().zip([13_000.0, 20_000.0]) {
            let stalls = random.uniform() < 0.05;
            let active_fraction = if stalls { 0.2 * random.uniform() } else { 1.0 };
            side.push((
                per_s * 0.35 * machine_speed * active_fraction * random.log_normal(0.1),
                0.35,
            ));
        }
    }
    trials
}

#[test]
fn intervals_of_ratios_cover_the_true_value_despite_drift_and_stalls() {
    for rounds in [5, 10, 20] {
        let mut random = Random(SEED + 3);
        let percent = percent_covering(0.65, || {
            let sides = interleaved_trials(&mut random, rounds, 0.05);
            let [slower, faster] = sides.map(|side| Sample::rate(&side).unwrap());
            slower.divided_by(&faster, true).estimate(1.0)
        });
        eprintln!(
            "seed {}: {percent} % of ratios from {rounds} pairs",
            SEED + 3
        );
        assert!((92.0..=99.0).contains(&percent), "{percent} % of {rounds}");
    }
}

/// A third of these samples contain no stall, so their intervals cannot allow for one. Coverage is
/// therefore lower for a rate than for a ratio.
#[test]
fn intervals_of_rates_mostly_cover_the_true_value_despite_stalls() {
    let truth = 20_000.0 * (0.95 + 0.05 * 0.1) * 0.005_f64.exp();
    let mut random = Random(SEED + 4);
    let percent = percent_covering(truth, || {
        rate(&interleaved_trials(&mut random, 20, 0.0)[1]).unwrap()
    });
    eprintln!("seed {}: {percent} % of rates from 20 trials", SEED + 4);
    assert!((80.0..=99.0).contains(&percent), "{percent} %");
}

#[derive(Clone, Copy, PartialEq)]
enum Stalls {
    Never,
    OneTrialIn20,
}

/// Trials of 1,000 operations, whose medians have the deviation `spread`. A stall adds 100 slow
/// operations.
fn trials_of_responses(random: &mut Random, spread: f64, stalls: Stalls) -> Vec<Responses> {
    let trial = |nth: usize| {
        let mut histogram = latency_histogram();
        let median = 60.0 * random.log_normal(spread);
        for _ in 0..1_000 {
            histogram
                .record((median * random.log_normal(0.3)) as u64)
                .unwrap();
        }
        if stalls == Stalls::OneTrialIn20 && nth.is_multiple_of(20) {
            histogram.record_n(10_000, 100).unwrap();
        }
        Responses {
            latencies: Latencies::of(&histogram),
            missed: 0,
        }
    };
    (0..200).map(trial).collect()
}

/// The percentage of intervals from `n` of the trials that hold the percentile of `population`.
fn percentile_coverage(
    random: &mut Random,
    population: &[Responses],
    metric: Metric,
    n: usize,
) -> f64 {
    let per_mille = if metric == Metric::P50 { 500 } else { 990 };
    let LatencyUs::Known(truth) = Responses::together(population).at(per_mille) else {
        panic!("no operation missed");
    };
    let to_value =
        |responses: &Responses| TrialValue::from_histogram(Arc::new(responses.clone()), per_mille);
    let trials: Vec<TrialValue> = population.iter().map(to_value).collect();
    percent_covering(truth as f64, || {
        let drawn: Vec<&TrialValue> = (0..n)
            .map(|_| &trials[random.below(trials.len())])
            .collect();
        metric.pool(&drawn).known().unwrap()
    })
}

#[test]
#[ignore = "slow: CI runs it"]
fn intervals_of_rate_median_and_p99_cover_the_true_value_when_trials_differ() {
    let mut random = Random(SEED + 6);
    for spread in [0.05_f64, 0.2, 0.4] {
        let population = trials_of_responses(&mut random, spread, Stalls::Never);
        for n in [3, 10, 18] {
            let rate_coverage = percent_covering((spread * spread / 2.0).exp(), || {
                let trials: Vec<(f64, f64)> =
                    (0..n).map(|_| (random.log_normal(spread), 1.0)).collect();
                rate(&trials).unwrap()
            });
            let [median, p99] = [Metric::P50, Metric::P99]
                .map(|metric| percentile_coverage(&mut random, &population, metric, n));
            let summary = format!(
                "seed {}, spread {spread}, {n} trials: rate {rate_coverage} %, median {median} %, p99 {p99} %",
                SEED + 6
            );
            eprintln!("{summary}");
            assert!(rate_coverage.min(median).min(p99) >= 90.0, "{summary}");
        }
    }
}

/// A sample without a stall underestimates the p99, and its interval cannot allow for that.
#[test]
fn intervals_of_percentiles_mostly_cover_the_true_value_despite_stalls() {
    let mut random = Random(SEED + 5);
    let population = trials_of_responses(&mut random, 0.1, Stalls::OneTrialIn20);
    for (metric, n, min_percent) in [
        (Metric::P50, 3, 92.0),
        (Metric::P50, 20, 92.0),
        (Metric::P99, 3, 78.0),
        (Metric::P99, 20, 65.0),
    ] {
        let percent = percentile_coverage(&mut random, &population, metric, n);
        let summary = format!(
            "seed {}: {percent} % for the {metric:?} from {n} trials",
            SEED + 5
        );
        eprintln!("{summary}");
        assert!(percent >= min_percent, "{summary}");
    }
}

/// At a false-alarm rate of 5 %, more than 31 alarms in 400 tests have a probability of 1 in 200.
#[test]
fn equal_configurations_rarely_differ() {
    for n in [3, 5, 10] {
        let mut random = Random(SEED + 1);
        let mut alarms = 0;
        for _ in 0..400 {
            let mut draw = || random.sample(n, |random| 5_000.0 * random.log_normal(SPREAD));
            let [a, b] = [draw(), draw()].map(|side| Sample::geometric_mean(&side).unwrap());
            alarms += u32::from(a.divided_by(&b, false).p().unwrap() < 0.05);
        }
        eprintln!("seed {}: {alarms} false alarms in 400, n = {n}", SEED + 1);
        assert!(alarms <= 31, "{alarms} of 400 with {n} trials");
    }
}
