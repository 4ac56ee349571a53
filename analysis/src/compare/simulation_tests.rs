//! Measures how the check for regressions ends on simulated builds that take 20 turns.
//!
//! `cargo test -p telegraft-analysis --lib checks_of -- --ignored --nocapture` prints the shares of 2,000 comparisons each.

#![allow(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    clippy::cast_precision_loss,
    reason = "all numbers are small and positive"
)]

use std::sync::Arc;

use hdrhistogram::Histogram;
use telegraft_loadgen::results::{Latencies, LatencyUs};

use super::comparison::{Compared, Comparison};
use super::pairs::{Pair, Subject, Trials};
use super::trial::{Measure, Reading, Trial, TrialValue};
use super::{Judgement, Setting};
use crate::stats::simulation_tests::Random;
use crate::stats::{NOISE, Responses};

const SEED: u64 = 20_260_302;
const TURNS: u32 = 20;

/// A second of 2,000 operations at a given rate. Its speed varies by 10 %, and its tail by 20 % more. A stall lasts 50 to 300 ms,
/// and holds up the operations that are due meanwhile.
fn trial(random: &mut Random, machine: f64, tail: f64, stalls: bool) -> Trial {
    let median_us = 1_000.0 * machine * random.log_normal(0.1);
    let tail = tail * random.log_normal(0.2);
    let mut histogram = Histogram::<u64>::new(2).unwrap();
    let usual = [
        (0.6, 600),
        (1.0, 700),
        (1.4, 600),
        (2.0 * tail, 60),
        (3.0 * tail, 30),
        (5.0 * tail, 10),
    ];
    for (factor, count) in usual {
        histogram
            .record_n((median_us * factor) as u64, count)
            .unwrap();
    }
    if stalls {
        let stall_us = 50_000.0 + 250_000.0 * random.uniform();
        for tenth in 1..=10 {
            histogram
                .record_n(stall_us as u64 * tenth / 10, stall_us as u64 / 5_000)
                .unwrap();
        }
    }
    let responses = Arc::new(Responses {
        latencies: Latencies::of(&histogram),
        missed: 0,
    });
    let reading = |(measure, per_mille)| {
        let LatencyUs::Known(us) = responses.at(per_mille) else {
            panic!("no operation missed");
        };
        Reading {
            op: "send".to_owned(),
            measure,
            value: TrialValue::Histogram(
                Arc::clone(&responses),
                Some(Box::new(TrialValue::Known(us as f64))),
            ),
            step: 0.0,
            seconds: Some(1.0),
        }
    };
    [(Measure::P50, 500), (Measure::P99, 990)]
        .map(reading)
        .into()
}

/// Checks a build whose p99 is `tail` times as long, and which stalls in `stalls` trials. The baseline stalls in one, and the
/// machine drifts by 5 % in each turn.
fn judgement(random: &mut Random, tail: f64, stalls: u32) -> Judgement {
    let first_stalls = [(); 2].map(|()| (random.uniform() * f64::from(TURNS)) as u32);
    let (mut machine, mut sides) = (1.0, [Vec::new(), Vec::new()]);
    for turn in 0..TURNS {
        machine *= random.log_normal(0.05);
        for (side, (tail, stalls)) in [(1.0, 1), (tail, stalls)].into_iter().enumerate() {
            let is_stalled = (turn + first_stalls[side]) % TURNS < stalls;
            sides[side].push(trial(random, machine, tail, is_stalled));
        }
    }
    let turns = [(); 2].map(|()| (0..TURNS).map(|turn| (0, turn)).collect());
    let mut comparison =
        Comparison::new(Compared::Setting(Setting::Build), Default::default(), NOISE);
    comparison.take_pairs(vec![Pair {
        workload: "chat".to_owned(),
        system: "telegraft ×3".to_owned(),
        names: None,
        subject: Subject::Product,
        counted: Trials::new(sides, Some(turns)),
        all: Trials::new(Default::default(), None),
        directories_differ: false,
        delay_warning: None,
    }]);
    comparison.find_regressions(0.05).judgement()
}

fn simulate(comparisons: usize) {
    let mut random = Random(SEED);
    let mut percent = |name: &str, tail, stalls| {
        let all: Vec<Judgement> = (0..comparisons)
            .map(|_| judgement(&mut random, tail, stalls))
            .collect();
        let shares = [
            Judgement::Passed,
            Judgement::Incomplete,
            Judgement::Regressed,
        ]
        .map(|one| 100.0 * all.iter().filter(|it| **it == one).count() as f64 / comparisons as f64);
        eprintln!("seed {SEED}, {name}: {shares:?} % pass, are incomplete, and regress");
        shares
    };
    let [equal_passed, _, regressed] = percent("equal builds", 1.0, 1);
    assert!(regressed <= 5.0);
    let [_, _, regressed] = percent("doubled p99", 2.0, 1);
    assert!(regressed >= 90.0);
    let [passed, _, _] = percent("tenfold p99", 10.0, 1);
    assert!(passed <= 0.0);
    let [passed, _, _] = percent("stalls in 5 trials", 1.0, 5);
    // Short stalls, or a long one in the baseline, may leave the p99 of all trials within twice the limit.
    assert!(passed < equal_passed / 3.0);
}

#[test]
fn checks_of_some_simulated_builds() {
    simulate(100);
}

#[test]
#[ignore = "it takes long"]
fn checks_of_many_simulated_builds() {
    simulate(2_000);
}
