//! Steady series must pass, and the cause of unsteady ones must be found. The series are simulated from
//! fixed seeds.
//!
//! The share of steady series that are judged as unsteady, of 2 000 series with 20 to 120 seconds each:
//!
//! | noise | 1 % | 5 % | 10 % | 20 % |
//! |---|---|---|---|---|
//! | independent | 0.00 % | 0.00 % | 0.20 % | 0.20 % |
//! | correlated, φ = 0.5 | 0.00 % | 0.35 % | 0.75 % | 0.75 % |
//!
//! With 2 % noise, a drift of 15 or 20 % is found in 92 to 97 % of the series with 20 seconds, in
//! more than 99 % with 30 seconds, and in all with 40 seconds or more. If the first 5 of 30 seconds
//! have 70 % of the throughput, this is found in all series with 2 % noise, in 99.8 % with 5 %
//! noise, and in 87 % if that noise is correlated (φ = 0.5).
//!
//! Run with `--nocapture` to see these shares.

use std::cell::Cell;
use std::ops::Range;

use telegraft_generator::plan::draw::Draws;
use telegraft_loadgen::check::steady::{Steadiness, judge};

const SEED: u64 = 11;
const LEVEL: f64 = 10_000.0;

/// Returns a first-order process around a level. `noise` is the standard deviation as a share of
/// the level.
fn noisy(draws: &mut Draws, seconds: usize, noise: f64, phi: f64) -> Vec<f64> {
    let mut state = draws.normal();
    (0..seconds)
        .map(|_| {
            let value = LEVEL * (1.0 + noise * state).max(0.0);
            state = phi * state + (1.0 - phi * phi).sqrt() * draws.normal();
            value
        })
        .collect()
}

/// Returns the share of simulated series whose verdict satisfies `is`.
fn share(
    trials: u64,
    (from, to): (usize, usize),
    make: impl Fn(&mut Draws, usize) -> Vec<f64>,
    is: impl Fn(&Steadiness) -> bool,
) -> f64 {
    let hits = (0..trials).filter(|trial| {
        let mut draws = Draws::new(SEED, 0, *trial);
        let seconds = from + draws.place(to - from + 1);
        is(&judge(&make(&mut draws, seconds)))
    });
    hits.count() as f64 / trials as f64
}

fn drifting(draws: &mut Draws, seconds: usize, noise: f64, drift: f64) -> Vec<f64> {
    let mut values = noisy(draws, seconds, noise, 0.0);
    for (at, value) in values.iter_mut().enumerate() {
        *value *= 1.0 + drift * (at as f64 / (seconds - 1) as f64 - 0.5);
    }
    values
}

fn scaled(mut values: Vec<f64>, seconds: Range<usize>, factor: f64) -> Vec<f64> {
    values[seconds]
        .iter_mut()
        .for_each(|value| *value *= factor);
    values
}

fn unsteady(verdict: &Steadiness) -> bool {
    *verdict != Steadiness::Steady
}

#[test]
#[ignore = "slow: the gate runs it"]
fn noise_is_steady() {
    for phi in [0.0, 0.5] {
        for noise in [0.01, 0.05, 0.1, 0.2] {
            let make = |draws: &mut Draws, seconds| noisy(draws, seconds, noise, phi);
            let rate = share(2_000, (20, 120), make, unsteady);
            println!(
                "noise {noise}, φ {phi}: {:.2} % called unsteady",
                rate * 100.0
            );
            assert!(rate < 0.01, "seed {SEED}, noise {noise}, φ {phi}: {rate}");
        }
    }
}

#[test]
#[ignore = "slow: the gate runs it"]
fn a_drift_is_found_and_named() {
    // The limit for 20 seconds is lower, because 20 values do not show well whether they are correlated.
    for drift in [0.15, -0.15, 0.2, -0.2] {
        for (seconds, least) in [((20, 20), 0.9), ((30, 30), 0.99), ((40, 120), 1.0)] {
            let (named, close) = (Cell::new(0.0), Cell::new(0.0));
            let found = share(
                500,
                seconds,
                |draws, seconds| drifting(draws, seconds, 0.02, drift),
                |verdict| {
                    if let Steadiness::Trend { change, .. } = verdict {
                        named.set(named.get() + 1.0 / 500.0);
                        if (change - drift).abs() < 0.05 {
                            close.set(close.get() + 1.0 / 500.0);
                        }
                    }
                    unsteady(verdict)
                },
            );
            let (named, close) = (named.get(), close.get());
            let what = format!("drift {drift} in {seconds:?} s (seed {SEED})");
            println!("{what}: {found:.3} found, {named:.3} as a trend, {close:.3} its size");
            assert!(found >= least, "{what}: {found} found");
            assert!(named >= least - 0.01, "{what}: {named} named");
            assert!(close >= least - 0.02, "{what}: {close} near its size");
        }
    }
}

#[test]
fn a_small_drift_is_steady() {
    // The drift is significant, but only 5 % over the window.
    let make = |draws: &mut Draws, seconds| drifting(draws, seconds, 0.01, 0.05);
    assert_eq!(share(500, (20, 120), make, unsteady), 0.0);
}

#[test]
fn the_length_of_a_slow_start_is_found() {
    for (noise, phi, least) in [(0.02, 0.0, 1.0), (0.05, 0.0, 0.98), (0.05, 0.5, 0.8)] {
        let cut = share(
            500,
            (30, 30),
            |draws, seconds| scaled(noisy(draws, seconds, noise, phi), 0..5, 0.7),
            |verdict| {
                let &Steadiness::WarmUpShort { seconds, change } = verdict else {
                    return false;
                };
                seconds.abs_diff(5) <= 1 && (-0.45..-0.15).contains(&change)
            },
        );
        println!("first 5 of 30 s at 70 %, noise {noise}, φ {phi}: {cut} found");
        assert!(cut >= least, "seed {SEED}, noise {noise}, φ {phi}: {cut}");
    }
    // The system becomes faster gradually, for about 10 seconds.
    let ramp = |draws: &mut Draws, seconds| {
        let mut values = noisy(draws, seconds, 0.02, 0.0);
        for (at, value) in values.iter_mut().enumerate() {
            *value *= 1.0 - 0.6 * (-(at as f64) / 4.0).exp();
        }
        values
    };
    let is_cut = |verdict: &Steadiness| matches!(verdict, Steadiness::WarmUpShort { seconds, .. } if (3..=9).contains(seconds));
    let cut = share(500, (30, 120), ramp, is_cut);
    println!("a ramp: {cut} cut");
    assert!(cut > 0.97, "seed {SEED}: {cut} of the ramps are cut");
}

#[test]
fn the_length_of_a_fast_start_is_found() {
    let mut draws = Draws::new(SEED, 1, 0);
    let values = scaled(noisy(&mut draws, 60, 0.02, 0.0), 0..8, 1.5);
    let verdict = judge(&values);
    assert!(
        matches!(verdict, Steadiness::WarmUpShort { seconds: 8, change } if (0.45..0.55).contains(&change)),
        "{verdict:?}"
    );
}

#[test]
fn a_fall_late_in_the_window_is_a_shift() {
    let mut draws = Draws::new(SEED, 2, 0);
    let steady = noisy(&mut draws, 60, 0.02, 0.0);
    let verdict = judge(&scaled(steady.clone(), 40..60, 0.6));
    assert!(
        matches!(verdict, Steadiness::Shift { seconds: 40, change } if (-0.45..-0.35).contains(&change)),
        "{verdict:?}"
    );
    // The system stops answering, early or late.
    for from in [10, 30, 50] {
        let verdict = judge(&scaled(steady.clone(), from..60, 0.0));
        assert!(
            matches!(verdict, Steadiness::Shift { seconds, change } if seconds == from && change < -0.9),
            "{from}: {verdict:?}"
        );
    }
}

#[test]
fn a_single_stalled_second_is_steady() {
    for (seconds, noise) in [(20, 0.0), (20, 0.02), (60, 0.02), (60, 0.1)] {
        for stall in 0..seconds {
            let mut draws = Draws::new(SEED, 3, stall as u64);
            let values = scaled(
                noisy(&mut draws, seconds, noise, 0.0),
                stall..stall + 1,
                0.0,
            );
            let verdict = judge(&values);
            assert_eq!(
                verdict,
                Steadiness::Steady,
                "second {stall} of {seconds}, {noise}"
            );
        }
    }
}

#[test]
fn series_without_noise_have_a_verdict() {
    for level in [0.0, 1.0, 1e9] {
        assert_eq!(judge(&[level; 20]), Steadiness::Steady);
        assert_eq!(judge(&vec![level; 1_000]), Steadiness::Steady);
    }
    // This series is a straight line.
    let line: Vec<f64> = (0..40).map(|second| 100.0 + f64::from(second)).collect();
    let verdict = judge(&line);
    assert!(matches!(verdict, Steadiness::Trend { .. }), "{verdict:?}");
    // These series have only ones and zeros.
    for ones in 0..=24 {
        for order in 0..200 {
            let mut draws = Draws::new(SEED, 4 + ones, order);
            let mut values = [0.0; 24];
            for value in values
                .iter_mut()
                .take(usize::try_from(ones).expect("small"))
            {
                *value = 1.0;
            }
            for at in (1..24).rev() {
                values.swap(at, draws.place(at + 1));
            }
            let numbers = match judge(&values) {
                Steadiness::Trend { change, p } => vec![change, p],
                Steadiness::WarmUpShort { change, .. } | Steadiness::Shift { change, .. } => {
                    vec![change]
                }
                _ => vec![],
            };
            assert!(
                numbers.iter().all(|number| number.is_finite()),
                "{values:?}"
            );
        }
    }
}

#[test]
fn a_long_run_is_judged_in_longer_steps() {
    // One series is a day long, and in another one the first two hours are slow.
    let mut draws = Draws::new(SEED, 5, 0);
    let day = noisy(&mut draws, 86_400, 0.02, 0.0);
    assert_eq!(judge(&day), Steadiness::Steady);
    let verdict = judge(&scaled(day, 0..7_200, 0.7));
    assert!(
        matches!(verdict, Steadiness::WarmUpShort { seconds: 7_200, .. }),
        "{verdict:?}"
    );
}

#[test]
fn verdicts_are_sentences() {
    let verdict = |verdict: Steadiness| verdict.to_string();
    assert_eq!(
        judge(&[5.0; 4]).to_string(),
        "not judged: 4 intervals, 20 are needed"
    );
    assert_eq!(judge(&[5.0; 20]).to_string(), "steady");
    assert_eq!(
        verdict(Steadiness::Trend {
            change: -0.231,
            p: 0.000_41
        }),
        "throughput falls by 23 % over the window (Mann–Kendall, p = 0.0004)"
    );
    assert_eq!(
        verdict(Steadiness::Trend {
            change: 0.5,
            p: 1e-9
        }),
        "throughput rises by 50 % over the window (Mann–Kendall, p < 0.0001)"
    );
    assert_eq!(
        verdict(Steadiness::WarmUpShort {
            seconds: 6,
            change: -0.31
        }),
        "the first 6 s are 31 % below the rest: the warm-up is too short"
    );
    assert_eq!(
        verdict(Steadiness::Shift {
            seconds: 40,
            change: -1.0
        }),
        "throughput falls by 100 % at once after 40 s"
    );
}
