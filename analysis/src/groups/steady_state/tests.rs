//! Draws suites of the exam's size, with and without a planted warm-up effect.

use telegraft_formats::results::{ArrivalModel, IntervalRow, Tenths};

use super::*;
use crate::input::shards::tests::run;
use crate::stats::simulation_tests::Random;

const SUITES: u64 = 100;
const CONFIGURATIONS: usize = 70;
const TRIALS: usize = 10;

/// The standard deviations of the machine's speed. On the noisy machine, the ratio of a trial's
/// ends deviates by about 20 %, as on a shared virtual machine. On the quiet one it is about 5 %.
const QUIET: f64 = 0.05;
const NOISY: f64 = 0.2;

/// The correlation of the machine's speed in neighbouring bins of 100 ms.
const CORRELATION: f64 = 0.88;

fn interval(second: u32, counts: [u32; 10], p50_us: u64) -> IntervalRow {
    IntervalRow {
        schema_version: 1,
        run_id: String::new(),
        second,
        op: "send".into(),
        ok: counts.into_iter().map(u64::from).sum(),
        failed: 0,
        unknown: 0,
        response_p50_us: Some(p50_us),
        response_p99_us: None,
        response_max_us: None,
        failures: String::new(),
        unfinished: 0,
        retries: 0,
        service_p50_us: None,
        service_p99_us: None,
        queued: None,
        ok_per_100ms: Some(Tenths(counts)),
    }
}

/// A trial of 64 clients.
fn closed_loop(counts: [u32; 10], duration_s: f64, steady: &str) -> Run {
    let mut run = run("", &[1_000], 0);
    run.rows[0].arrival = ArrivalModel::Closed.into();
    run.rows[0].steady = steady.into();
    run.quarters = RunQuarters::from_row(&interval(0, counts, 1_000), duration_s);
    run
}

/// Returns the indexes of the configurations that get the warning, for each seed. The throughput
/// of the first one rises linearly by the fraction `rise` in each trial.
fn warned_configurations(drift: f64, rise: f64) -> Vec<Vec<usize>> {
    // The generator has flagged every run, which alone must cause no warning.
    let flagged = closed_loop([0; 10], 1.0, "throughput rose from 10 to 20 ops/s");
    let mut runs = vec![vec![flagged; TRIALS]; CONFIGURATIONS];
    let step = drift * (1.0 - CORRELATION * CORRELATION).sqrt();
    let draw_suite = |seed| {
        let mut random = Random(seed);
        let mut speed = random.log_normal(drift);
        for trial in 0..TRIALS {
            for (nth, trials) in runs.iter_mut().enumerate() {
                let rise = if nth == 0 { rise } else { 0.0 };
                let counts = std::array::from_fn(|bin| {
                    speed = speed.powf(CORRELATION) * random.log_normal(step);
                    (2_000.0 * speed * (1.0 + rise * (bin as f64 + 0.5) / 10.0)) as u32
                });
                trials[trial].quarters = RunQuarters::from_row(&interval(0, counts, 1_000), 1.0);
            }
        }
        let groups: Vec<_> = runs
            .iter()
            .map(|trials| Group::new(trials.iter().collect()))
            .collect();
        let ramps = ramps(&groups);
        let is_warned = |group| {
            !unsteady_runs(group).is_empty()
                || ramps.iter().any(|ramp| std::ptr::eq(ramp.group, group))
        };
        (0..CONFIGURATIONS)
            .filter(|nth| is_warned(&groups[*nth]))
            .collect()
    };
    (0..SUITES).map(draw_suite).collect()
}

fn assert_rare(what: &str, suites: &[Vec<usize>], is_wrong: fn(&[usize]) -> bool) {
    let seeds: Vec<_> = (0..suites.len())
        .filter(|seed| is_wrong(&suites[*seed]))
        .collect();
    println!("{what}: {} of {SUITES} suites", seeds.len());
    assert!(seeds.len() * 10 <= suites.len(), "{what}: seeds {seeds:?}");
}

#[test]
fn drift_alone_seldom_gets_the_warning() {
    for drift in [QUIET, NOISY] {
        let suites = warned_configurations(drift, 0.0);
        assert_rare(&format!("false alarms, drift {drift}"), &suites, |warned| {
            !warned.is_empty()
        });
    }
}

#[test]
fn a_ramp_in_one_configuration_is_seldom_missed() {
    for (drift, rise) in [(QUIET, 0.2), (QUIET, -0.2), (NOISY, 1.0)] {
        let suites = warned_configurations(drift, rise);
        assert_rare(
            &format!("missed ramps of {rise}, drift {drift}"),
            &suites,
            |warned| !warned.contains(&0),
        );
    }
}

/// Returns the ramps of three equal trials, in percent of the start.
fn ramps_of(run: &Run) -> Vec<(Quantity, f64)> {
    let groups = [Group::new(vec![run; 3])];
    let found = ramps(&groups).into_iter();
    found
        .map(|ramp| (ramp.quantity, (ramp.ratio * 100.0).round()))
        .collect()
}

#[test]
fn waves_partial_bins_small_changes_and_faults_are_no_ramps() {
    let ends_early = [900, 900, 900, 450, 0, 0, 0, 0, 0, 0];
    for run in [
        closed_loop([0, 64, 0, 64, 0, 64, 0, 64, 0, 64], 1.0, "steady"),
        closed_loop(ends_early, 0.35, "steady"),
        closed_loop(
            [900, 900, 900, 930, 930, 930, 930, 970, 970, 970],
            1.0,
            "steady",
        ),
        closed_loop(ends_early, 0.4, "not judged: replicas were hit by faults"),
    ] {
        assert_eq!(ramps_of(&run), [], "{:?}", run.quarters);
    }
    let halved = closed_loop(ends_early, 0.4, "steady");
    assert_eq!(ramps_of(&halved), [(Quantity::Throughput, 50.0)]);
}

#[test]
fn an_open_loop_has_a_ramp_if_its_response_time_more_than_doubles() {
    for (last_us, expected) in [
        (1_900, vec![]),
        (3_000, vec![(Quantity::ResponseTime, 300.0)]),
    ] {
        let mut run = run("", &[1_000], 0);
        let rows = [interval(0, [50; 10], 1_000), interval(3, [50; 10], last_us)];
        run.quarters = rows
            .iter()
            .filter_map(|row| RunQuarters::from_row(row, 4.0))
            .reduce(RunQuarters::merged);
        assert_eq!(ramps_of(&run), expected);
    }
}

#[test]
fn a_small_change_of_a_single_trial_counts_only_if_the_trial_is_long() {
    for (duration_s, expected) in [(2.0, 0), (180.0, 1)] {
        let counts = [100, 100, 100, 100, 100, 100, 100, 100, 100, 10];
        let mut run = closed_loop(counts, 1.0, "throughput fell from 1000 to 100 ops/s");
        run.rows[0].duration_s = duration_s;
        assert_eq!(unsteady_runs(&Group::new(vec![&run])).len(), expected);
    }
}

#[test]
fn single_runs_decide_if_they_are_few_or_too_short() {
    for (trials, steady, expected) in [
        (2, "throughput fell from 88 to 4.1 ops/s", 2),
        (3, "throughput fell from 88 to 4.1 ops/s", 0),
        (3, "the median response time rose from 1.0 to 3.0 ms", 0),
        (
            3,
            "the warm-up is too short for a response time of 900 ms",
            3,
        ),
    ] {
        let run = closed_loop(
            [900, 800, 700, 600, 500, 400, 300, 200, 100, 40],
            1.0,
            steady,
        );
        let group = Group::new(vec![&run; trials]);
        assert_eq!(unsteady_runs(&group).len(), expected, "{trials}: {steady}");
    }
}
