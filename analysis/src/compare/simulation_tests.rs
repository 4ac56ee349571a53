//! Measures how comparisons end on trials that are drawn from the committed runs.
//!
//! `cargo test --lib real_trials -- --ignored --nocapture` prints the shares of 2,000 draws each.

use std::collections::BTreeMap;
use std::path::Path;

use super::comparison::{Compared, Comparison};
use super::pairs::{self, Configuration, Pair, Subject};
use super::trial::{Statistic, Trial, TrialValue};
use super::{Judgement, Setting};
use crate::input::data::Data;
use crate::stats::simulation_tests::Random;
use crate::stats::{self, NOISE};

const SEED: u64 = 20_260_302;

/// Returns the closed loops with at least eight trials, and with sends and reads like the recipe's nine rows.
fn real_configurations() -> Vec<Configuration> {
    let results = Path::new(env!("CARGO_MANIFEST_DIR")).join("../results");
    let runs = ["exam", "peers"].map(|it| results.join(it));
    let mut all = pairs::configurations(&Data::read(&runs).unwrap());
    for one in &mut all {
        one.trials
            .retain(|it| !it.is_invalid && it.readings.len() == 9);
        // Ratios use the trials' own percentiles. Adding up their histograms would only take time.
        let readings = one.trials.iter_mut().flat_map(|it| &mut it.readings);
        for reading in readings.filter(|it| it.measure.is_percentile()) {
            reading.value = TrialValue::Known(reading.value.known().unwrap());
        }
    }
    // A comparison with a baseline leaves the shares of a processor out.
    let has_share = |one: &Configuration| one.row.as_ref().is_some_and(|row| row.cpus().is_some());
    all.retain(|one| one.trials.len() >= 8 && !has_share(one));
    all
}

fn scale(trial: &mut Trial, measure: Statistic, factor: f64) {
    for reading in trial.readings.iter_mut().filter(|it| it.measure == measure) {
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
        let total = readings.find(|it| it.op == "all" && it.measure == Statistic::OkPerS);
        (total.unwrap().value.known().unwrap(), 1.0)
    };
    let [first, second] = sides
        .each_ref()
        .map(|side| Vec::from_iter(side.iter().map(rate)));
    let ratio = stats::paired_rate_ratio(&second, &first).unwrap().ratio;
    ratio.interval.unwrap().high / ratio.value <= 1.05
}

/// Changes a trial of the current build.
type Change = fn(&mut Trial, &mut Random);

/// Follows the recipe for CI, or makes a fixed number of `trials`. Each round has two different trials of one real configuration.
fn recipe(
    one: &Configuration,
    change: Change,
    trials: Option<u32>,
    random: &mut Random,
) -> (Judgement, usize) {
    let (mut sides, count) = ([Vec::new(), Vec::new()], one.trials.len());
    for round in 1..=trials.unwrap_or(200) {
        let first = random.below(count);
        let second = (first + 1 + random.below(count - 1)) % count;
        for (side, at) in sides.iter_mut().zip([first, second]) {
            side.push(Trial {
                turn: (0, round),
                ..one.trials[at].clone()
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
        has_turns: true,
        ..one.with(one)
    }];
    (comparison.find_regressions(0.05).judgement(), rounds)
}

/// Whether `compare` names a difference between two runs that have the default suite's 20 trials of each configuration.
fn names_a_difference(all: &[Configuration], random: &mut Random) -> bool {
    let mut pair = |one: &Configuration| {
        let mut side =
            || Vec::from_iter((0..20).map(|_| one.trials[random.below(one.trials.len())].clone()));
        Pair {
            sides: [side(), side()],
            ..one.with(one)
        }
    };
    let of_default = |one: &&Configuration| {
        one.workload.ends_with("-heavy") && !one.system.contains(", websocket")
    };
    let mut comparison = Comparison::new(Compared::Sides, Default::default(), NOISE);
    comparison.take_pairs(all.iter().filter(of_default).map(&mut pair).collect());
    let warns = comparison.machine_change(&comparison.rows).is_some();
    let sentence = comparison.sentence();
    let undecided = ["No significant difference", "The comparison of"];
    warns || !undecided.iter().any(|it| sentence.starts_with(it))
}

/// `slack` is the number of percentage points by which few draws may miss the bounds.
fn simulate(draws: usize, slack: f64) {
    let (all, mut random) = (real_configurations(), Random(SEED));
    let products: Vec<_> = all
        .iter()
        .filter(|it| it.with(it).subject == Subject::Product)
        .collect();
    let percent = |count: usize| 100.0 * count as f64 / draws as f64;
    let changes: [(&str, Change); 4] = [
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
        let mut wrong = BTreeMap::new();
        let draw = |_| {
            let one = products[random.below(products.len())];
            let end = recipe(one, change, None, &mut random);
            if (end.0 == Judgement::Passed) != (nth == 0) {
                *wrong.entry((&one.workload, &one.system)).or_insert(0) += 1;
            }
            end
        };
        let ends: Vec<(Judgement, usize)> = (0..draws).map(draw).collect();
        let share = |judgement| percent(ends.iter().filter(|it| it.0 == judgement).count());
        let (passed, regressed) = (share(Judgement::Passed), share(Judgement::Regressed));
        let rounds = ends.iter().map(|it| it.1).sum::<usize>() / draws;
        let found = format!(
            "seed {SEED}, {name}: {passed} % pass and {regressed} % regress, after {rounds} rounds on average. Wrong: {wrong:?}"
        );
        eprintln!("{found}");
        let is_right = if nth == 0 {
            passed >= 95.0 - slack
        } else {
            regressed >= 90.0 - slack
        };
        assert!(is_right, "{found}");
    }
    for trials in [3, 5] {
        let mut passed = |change: Change| {
            let mut draw = |_: &usize| {
                recipe(
                    products[random.below(products.len())],
                    change,
                    Some(trials),
                    &mut random,
                )
                .0 == Judgement::Passed
            };
            percent((0..draws).filter(&mut draw).count())
        };
        let (equal, halved) = (
            passed(|_, _| {}),
            passed(|trial, _| scale(trial, Statistic::OkPerS, 0.5)),
        );
        let found = format!(
            "seed {SEED}, {trials} trials: {equal} % of equal builds pass, and {halved} % with half the rate"
        );
        eprintln!("{found}");
        assert!(halved <= 1.0 + slack, "{found}");
    }
    let named = percent(
        (0..draws)
            .filter(|_| names_a_difference(&all, &mut random))
            .count(),
    );
    eprintln!("seed {SEED}: {named} % of equal default runs differ");
    assert!(named <= 10.0 + slack, "seed {SEED}: {named} %");
}

#[test]
#[ignore = "slow: the gate runs it"]
fn some_draws_of_real_trials() {
    simulate(30, 5.0);
}

#[test]
#[ignore = "it takes minutes"]
fn manual_many_draws_of_real_trials() {
    simulate(2_000, 0.0);
}
