//! Measures the false alarm rate and the power of comparisons, on trials that are resampled from
//! the runs in `tests/data/measured/many-trials/`.
//!
//! `cargo test --lib real_trials -- --ignored --nocapture` prints how often each simulated change
//! passes or regresses, in 2,000 draws.

use std::collections::BTreeMap;
use std::path::Path;

use super::comparison::{Compared, Comparison};
use super::pairs::{self, Configuration, Pair, PairKind};
use super::trial::{Statistic, Trial, TrialValue};
use super::{Judgement, Setting};
use crate::input::data::Data;
use crate::input::run::Round;
use crate::stats::simulation_tests::Random;
use crate::stats::{NOISE, Sample};

const SEED: u64 = 20_260_302;

/// Returns the closed loops with at least eight trials that have nine readings: three statistics
/// each for sends, reads and all operations, as in the regression check for CI.
fn real_configurations() -> Vec<Configuration> {
    let results = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/measured/many-trials");
    let runs = ["exam", "peers"].map(|name| results.join(name));
    let mut configurations = pairs::configurations(&Data::read(&runs).unwrap());
    for configuration in &mut configurations {
        configuration
            .trials
            .retain(|trial| !trial.is_excluded && trial.readings.len() == 9);
        // Ratios use the trials' own percentiles. Adding up their histograms would only take time.
        let readings = configuration
            .trials
            .iter_mut()
            .flat_map(|trial| &mut trial.readings);
        for reading in readings.filter(|reading| reading.statistic.is_percentile()) {
            reading.value = TrialValue::Known(reading.value.known().unwrap());
        }
    }
    // A comparison with a baseline leaves out the configurations with a CPU limit.
    let has_cpu_limit = |configuration: &Configuration| {
        configuration
            .row
            .as_ref()
            .is_some_and(|row| row.cpus().is_some())
    };
    configurations
        .retain(|configuration| configuration.trials.len() >= 8 && !has_cpu_limit(configuration));
    configurations
}

fn scale(trial: &mut Trial, statistic: Statistic, factor: f64) {
    for reading in trial
        .readings
        .iter_mut()
        .filter(|reading| reading.statistic == statistic)
    {
        match &mut reading.value {
            TrialValue::Rate(value, _) | TrialValue::Known(value) => *value *= factor,
            other => panic!("{other:?} is not a figure"),
        }
    }
}

/// Whether the ratio of the total rates is within ±5 %.
fn is_precise(sides: &[Vec<Trial>; 2]) -> bool {
    let rate = |trial: &Trial| {
        let mut readings = trial.readings.iter();
        let total =
            readings.find(|reading| reading.op == "all" && reading.statistic == Statistic::OkPerS);
        let ok_per_s = total.unwrap().value.known().unwrap();
        // All trials have the same weight.
        let seconds = 1.0;
        (ok_per_s, seconds)
    };
    let [first, second] = sides
        .each_ref()
        .map(|side| Sample::rate(&side.iter().map(rate).collect::<Vec<_>>()).unwrap());
    let ratio = second.divided_by(&first, true).estimate(1.0);
    ratio.interval.unwrap().high / ratio.value <= 1.05
}

/// Changes a trial of the current build.
type InjectedChange = fn(&mut Trial, &mut Random);

/// Adds rounds until the ratio is precise, as the regression check for CI does, but at most
/// `trials`. Each round has two different trials of one real configuration. Returns the
/// judgement and the number of rounds.
fn simulate_check(
    configuration: &Configuration,
    change: InjectedChange,
    trials: Option<u32>,
    random: &mut Random,
) -> (Judgement, usize) {
    let mut sides = [Vec::new(), Vec::new()];
    let count = configuration.trials.len();
    for round in 1..=trials.unwrap_or(200) {
        let first = random.below(count);
        let second = (first + 1 + random.below(count - 1)) % count;
        for (side, index) in sides.iter_mut().zip([first, second]) {
            side.push(Trial {
                round: Round {
                    source: 0,
                    trial: round,
                },
                ..configuration.trials[index].clone()
            });
        }
        change(sides[1].last_mut().unwrap(), random);
        if round >= 10 && is_precise(&sides) {
            break;
        }
    }
    let rounds = sides[0].len();
    let mut comparison =
        Comparison::new(Compared::Setting(Setting::Build), Default::default(), NOISE);
    comparison.pairs = vec![Pair {
        sides,
        may_be_interleaved: true,
        ..configuration.pair_with(configuration)
    }];
    (comparison.find_regressions(0.05).judgement(), rounds)
}

fn resample(trials: &[Trial], random: &mut Random) -> Vec<Trial> {
    (0..20)
        .map(|_| trials[random.below(trials.len())].clone())
        .collect()
}

/// Whether `compare` names a difference between two runs that have 20 trials of
/// each configuration.
fn reports_a_difference(configurations: &[Configuration], random: &mut Random) -> bool {
    let mut pair = |configuration: &Configuration| Pair {
        sides: [
            resample(&configuration.trials, random),
            resample(&configuration.trials, random),
        ],
        ..configuration.pair_with(configuration)
    };
    let has_default_workload =
        |configuration: &&Configuration| configuration.workload.ends_with("-heavy");
    let mut comparison = Comparison::new(Compared::Sides, Default::default(), NOISE);
    comparison.compare_pairs(
        configurations
            .iter()
            .filter(has_default_workload)
            .map(&mut pair)
            .collect(),
    );
    let reports_drift = comparison.machine_drift(&comparison.rows).is_some();
    // Read the sentence itself, because a false alarm is what the user is told.
    let sentence = comparison.sentence();
    let undecided = ["No significant difference", "The comparison of"];
    reports_drift || !undecided.iter().any(|start| sentence.starts_with(start))
}

/// Checks power and false alarm rate. `slack` loosens the bounds by this many percentage points,
/// for small numbers of draws.
fn simulate(draws: usize, slack: f64) {
    let configurations = real_configurations();
    let mut random = Random(SEED);
    let under_test: Vec<_> = configurations
        .iter()
        .filter(|configuration| configuration.pair_with(configuration).kind == PairKind::UnderTest)
        .collect();
    let percent = |count: usize| 100.0 * count as f64 / draws as f64;
    let changes: [(&str, InjectedChange); 4] = [
        ("equal builds", |_, _| {}),
        ("a loss of 10 %", |trial, _| {
            scale(trial, Statistic::OkPerS, 0.9)
        }),
        ("a doubled p99", |trial, _| {
            scale(trial, Statistic::P99, 2.0)
        }),
        (
            "stalls of 0.3 s in a quarter of the trials",
            |trial, random| {
                if random.below(4) == 0 {
                    scale(trial, Statistic::OkPerS, 0.7);
                    trial.waits.as_mut().unwrap().longest_us = Some(300_000);
                }
            },
        ),
    ];
    for (nth, (name, change)) in changes.into_iter().enumerate() {
        let should_pass = nth == 0;
        let mut misjudged = BTreeMap::new();
        let mut judgements = Vec::new();
        let mut total_rounds = 0;
        for _ in 0..draws {
            let configuration = under_test[random.below(under_test.len())];
            let (judgement, rounds) = simulate_check(configuration, change, None, &mut random);
            if (judgement == Judgement::Passed) != should_pass {
                *misjudged
                    .entry((&configuration.workload, &configuration.system))
                    .or_insert(0) += 1;
            }
            judgements.push(judgement);
            total_rounds += rounds;
        }
        let percent_judged = |wanted: Judgement| {
            percent(
                judgements
                    .iter()
                    .filter(|judgement| **judgement == wanted)
                    .count(),
            )
        };
        let passed = percent_judged(Judgement::Passed);
        let regressed = percent_judged(Judgement::Regressed);
        let rounds = total_rounds / draws;
        let summary = format!(
            "seed {SEED}, {name}: {passed} % pass and {regressed} % regress, after {rounds} rounds on average. Wrong: {misjudged:?}"
        );
        eprintln!("{summary}");
        let is_right = if should_pass {
            passed >= 95.0 - slack
        } else {
            regressed >= 90.0 - slack
        };
        assert!(is_right, "{summary}");
    }
    for trials in [3, 5] {
        let mut passed = |change: InjectedChange| {
            let mut count = 0;
            for _ in 0..draws {
                let configuration = under_test[random.below(under_test.len())];
                let (judgement, _) =
                    simulate_check(configuration, change, Some(trials), &mut random);
                if judgement == Judgement::Passed {
                    count += 1;
                }
            }
            percent(count)
        };
        let equal = passed(|_, _| {});
        let halved = passed(|trial, _| scale(trial, Statistic::OkPerS, 0.5));
        let summary = format!(
            "seed {SEED}, {trials} trials: {equal} % of equal builds pass, and {halved} % with half the rate"
        );
        eprintln!("{summary}");
        assert!(halved <= 1.0 + slack, "{summary}");
    }
    let mut false_alarms = 0;
    for _ in 0..draws {
        if reports_a_difference(&configurations, &mut random) {
            false_alarms += 1;
        }
    }
    let false_alarm_percent = percent(false_alarms);
    eprintln!("seed {SEED}: {false_alarm_percent} % of equal default runs differ");
    assert!(
        false_alarm_percent <= 10.0 + slack,
        "seed {SEED}: {false_alarm_percent} %"
    );
}

#[test]
#[ignore = "slow: CI runs it"]
fn power_and_false_alarm_rate_hold_on_real_trials() {
    simulate(30, 5.0);
}

#[test]
#[ignore = "it takes minutes"]
fn manual_error_rates_hold_in_many_draws_of_real_trials() {
    simulate(2_000, 0.0);
}
