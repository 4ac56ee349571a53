//! Tests the accuracy of open loops: each generated operation is sent once and at its scheduled
//! time, and response times show a server that stalls. Each test runs everything from the workload
//! file to the result files, against a server whose behaviour is known.
//!
//! `scripts/check-known-answers.py` tests the commands against a server with a known capacity.
//!
//! The long versions need an idle machine and a release build:
//! `cargo test --release -p telegraft-loadgen --test accuracy -- --ignored --nocapture`
#![allow(
    clippy::unwrap_used,
    unreachable_pub,
    reason = "tests and their helpers may panic"
)]

#[path = "../generator/tests/generator/fit.rs"]
mod fit;
#[path = "accuracy/harness.rs"]
mod harness;
#[path = "accuracy/server.rs"]
mod server;

use std::assert_matches;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::time::Duration;

use harness::{
    BackgroundLoad, Plan, PlannedStall, RunOutcome, SleepProbe, lock_machine, run, scenario,
    scheduled_steps,
};
use hdrhistogram::Histogram;
use server::Server;
use telegraft_formats::results::LatencyUs;
use telegraft_formats::workload::Step;
use telegraft_test_support::skip;

use crate::fit::{ks_distance, ks_p_value};

const SEED: u64 = 42;
/// How long operations in flight may take after the window. No test here needs longer.
const DRAIN: Duration = Duration::from_secs(10);
/// The significance level of the goodness-of-fit tests.
const ALPHA: f64 = 0.001;

fn poisson(rate: u64, connections: usize) -> String {
    format!("model = \"open\"\nrate = {rate}\nconnections = {connections}")
}

fn constant(rate: u64, connections: usize) -> String {
    format!("{}\nspacing = \"constant\"", poisson(rate, connections))
}

fn plan(seconds: u64) -> Plan {
    Plan {
        seed: SEED,
        seconds,
        drain: DRAIN,
        stall: None,
    }
}

/// Runs 2,000 sends per second with Poisson arrivals for `seconds`. Asserts that every scheduled
/// send was sent, served and recorded.
fn run_sends(seconds: u64) -> RunOutcome {
    let server = Server::start(Duration::ZERO);
    let scenario = scenario(&poisson(2_000, 64), SEED);
    let scheduled = scheduled_steps(&scenario, SEED, seconds).len() as u64;
    // Allow five standard deviations around the expected number.
    let expected = 2_000.0 * seconds as f64;
    assert!((scheduled as f64 - expected).abs() < 5.0 * expected.sqrt());
    let outcome = run(&server, &scenario, plan(seconds));
    outcome.assert_adds_up(scheduled);
    assert_eq!(
        (outcome.row.ok, outcome.served),
        (scheduled, scheduled),
        "{:?}",
        outcome.row
    );
    assert_eq!((outcome.row.attempts, outcome.row.retries), (scheduled, 0));
    let timing = &outcome.measured.totals.timing;
    assert_eq!(timing.lag.len(), scheduled, "each was begun once");
    outcome
}

#[test]
fn each_scheduled_operation_is_sent_once() {
    let _lock = lock_machine();
    run_sends(3);
}

/// Formats percentiles of delays in microseconds.
fn format_delays(name: &str, delays: &Histogram<u64>) -> String {
    let at = |quantile| delays.value_at_quantile(quantile);
    format!(
        "{name}: p50 {} µs, p99 {} µs, p99.9 {} µs, max {} µs",
        at(0.5),
        at(0.99),
        at(0.999),
        delays.max()
    )
}

/// Asserts that operations begin on time. Their p99 lag must be below 1 ms, or below a small
/// multiple of a sleeping thread's wake-up delay. Tries several times. If all tries fail under
/// background load, the test is inconclusive and passes.
fn assert_begun_in_time(seconds: u64) {
    /// The number of tries. A busy machine has idle moments, too.
    const TRIES: usize = 5;
    const BOUND_US: u64 = 1_000;
    /// The allowed lag, as a multiple of the thread's delay. The generator, the server and the
    /// probe share two cores and wait for each other.
    const MAX_LAG_FACTOR: u64 = 4;
    /// The number of cores that other processes may use on a machine that counts as idle.
    const IDLE_CORES: f64 = 0.1;
    let mut reports = Vec::new();
    let mut failed_while_idle = false;
    for _ in 0..TRIES {
        let probe = SleepProbe::start();
        let background_load = BackgroundLoad::start();
        let outcome = run_sends(seconds);
        let wake_up_delays = probe.finish();
        let background_cores = background_load.cores();
        let lag = &outcome.measured.totals.timing.lag;
        reports.push(format!(
            "{}\n{}\nother processes use {background_cores:.2} cores",
            format_delays("begun − due", lag),
            format_delays("a sleeping thread", &wake_up_delays)
        ));
        println!("{}", reports[reports.len() - 1]);
        let bound = BOUND_US.max(MAX_LAG_FACTOR * wake_up_delays.value_at_quantile(0.99));
        if lag.value_at_quantile(0.99) < bound {
            return;
        }
        failed_while_idle |= background_cores < IDLE_CORES;
    }
    assert!(
        !failed_while_idle,
        "operations begin late:\n{}",
        reports.join("\n")
    );
    skip("the background load is too high to test the lag of operations");
}

#[test]
#[ignore = "needs idle CPUs: CI runs it"]
fn when_idle_operations_begin_when_they_are_due() {
    let _lock = lock_machine();
    assert_begun_in_time(3);
}

#[test]
#[ignore = "takes 20 s and an idle machine"]
fn manual_operations_begin_when_they_are_due_for_20_s() {
    let _lock = lock_machine();
    assert_begun_in_time(20);
}

/// Returns the gaps between arrivals, in units of their expected length. `expected` returns the
/// expected number of arrivals until a time.
fn gaps(steps: &[Step], expected: impl Fn(f64) -> f64) -> Vec<f64> {
    let mut gaps = Vec::new();
    let mut previous = 0.0;
    for step in steps {
        let arrivals = expected(step.due_ns as f64 / 1e9);
        gaps.push(arrivals - previous);
        previous = arrivals;
    }
    gaps
}

/// Returns the Kolmogorov-Smirnov p-value for an exponential distribution with mean 1.
fn exponential_p_value(mut gaps: Vec<f64>) -> f64 {
    let distance = ks_distance(&mut gaps, |gap| 1.0 - (-gap).exp());
    ks_p_value(distance, gaps.len())
}

#[test]
#[ignore = "slow: CI runs it"]
fn gaps_are_exponential() {
    // If the rate is off by 3 %, the two distributions are 0.03 / e = 0.011 apart. With 40,000 gaps
    // (20 s), a distance of 0.0098 is significant, so the test detects the error for some seeds
    // only. With 400,000 gaps it detects it for any seed.
    for (seed, seconds, count) in [(SEED, 25, 40_000), (7, 220, 400_000)] {
        let steps = scheduled_steps(&scenario(&poisson(2_000, 64), seed), seed, seconds);
        let p_value_for = |rate: f64| exponential_p_value(gaps(&steps[..count], |at| rate * at));
        let p_correct = p_value_for(2_000.0);
        let p_too_fast = p_value_for(2_060.0);
        let p_too_slow = p_value_for(1_940.0);
        println!(
            "seed {seed}: p = {p_correct:.3} for 2,000/s, {p_too_fast:.2e} 3 % more, {p_too_slow:.2e} less"
        );
        assert!(p_correct > ALPHA, "seed {seed}: p = {p_correct}");
        assert!(
            p_too_fast < ALPHA,
            "seed {seed}: p = {p_too_fast} for a wrong rate"
        );
        assert!(
            p_too_slow < ALPHA,
            "seed {seed}: p = {p_too_slow} for a wrong rate"
        );
    }
}

#[test]
fn gaps_of_a_ramp_are_exponential_after_time_rescaling() {
    let ramp = "model = \"open\"\n[[arrival.stages]]\nrate = 500\nto = 3500\nfor = \"20s\"\n";
    let steps = scheduled_steps(&scenario(ramp, SEED), SEED, 20);
    let expected = |at: f64| 500.0 * at + 3_000.0 / 20.0 / 2.0 * at * at;
    let p_correct = exponential_p_value(gaps(&steps, expected));
    // The same for a constant rate with the same mean.
    let p_constant = exponential_p_value(gaps(&steps, |at| 2_000.0 * at));
    println!("p = {p_correct:.3}, of a constant rate {p_constant:.2e}");
    assert!(p_correct > ALPHA, "p = {p_correct}");
    assert!(p_constant < ALPHA, "p = {p_constant} for no ramp");
}

/// Computes the response times of operations with these scheduled times, the longest first. The
/// server takes `service` for each operation on one of `connections`, and does not respond during
/// `stall`. All times are in seconds.
fn expected_response_times(
    due: impl Iterator<Item = f64>,
    connections: usize,
    service: f64,
    stall: Range<f64>,
) -> Vec<f64> {
    let nanos = |seconds: f64| (seconds * 1e9).round() as u64;
    let mut free: BinaryHeap<Reverse<u64>> = (0..connections).map(|_| Reverse(0)).collect();
    let response_time = |due: f64| {
        let Reverse(free_ns) = free.pop().expect("there are connections");
        let started = due.max(free_ns as f64 / 1e9);
        let mut done = started + service;
        if stall.contains(&done) {
            done = stall.end;
        }
        free.push(Reverse(nanos(done)));
        done - due
    };
    let mut times: Vec<f64> = due.map(response_time).collect();
    times.sort_unstable_by(|a, b| b.total_cmp(a));
    times
}

/// Stalls a server for a second under a constant load, and compares the longest response times with
/// computed ones. Returns the difference if it is too large.
fn measure_stall() -> Result<(), String> {
    const CONNECTIONS: usize = 16;
    const RATE: u64 = 500;
    /// The allowed relative error of the longest response times.
    const TOLERANCE: f64 = 0.05;
    let server = Server::start(Duration::from_millis(1));
    let scenario = scenario(&constant(RATE, CONNECTIONS), SEED);
    let stall = PlannedStall {
        after: Duration::from_millis(2_500),
        length: Duration::from_secs(1),
    };
    let plan = Plan {
        stall: Some(stall),
        ..plan(6)
    };
    let outcome = run(&server, &scenario, plan);
    let scheduled = 6 * RATE;
    outcome.assert_adds_up(scheduled);
    assert_eq!(
        (outcome.row.ok, outcome.served),
        (scheduled, scheduled),
        "{:?}",
        outcome.row
    );

    let stall = server.stalled();
    let since = |moment: tokio::time::Instant| (moment - outcome.start).as_secs_f64();
    let stalled = since(stall.began)..since(stall.ended);
    assert!(stall.held <= CONNECTIONS as u64, "{stall:?}");
    let service = outcome.measured.collected.total[0].service();
    let median_service = service.value_at_quantile(0.5) as f64 / 1e6;
    let due_times = (0..scheduled).map(|nth| nth as f64 / RATE as f64);
    let expected = expected_response_times(due_times, CONNECTIONS, median_service, stalled);
    let row = &outcome.row;
    let mut result = Ok(());
    for (name, per_mille, measured) in [
        ("p99", 990, row.response_p99_us),
        ("p99.9", 999, row.response_p999_us),
        ("max", 1_000, row.response_max_us),
    ] {
        let LatencyUs::Known(measured) = measured else {
            panic!("{name} is {measured:?}");
        };
        let measured = measured as f64 / 1e6;
        // The number of longer response times.
        let longer = usize::try_from(scheduled - (scheduled * per_mille).div_ceil(1_000)).unwrap();
        let expected = expected[longer];
        println!("response {name}: {measured:.4} s, wanted {expected:.4} s");
        assert!(expected > 0.8, "{name}: {expected} s");
        if (measured / expected - 1.0).abs() >= TOLERANCE {
            result = Err(format!("{name} is {measured} s, wanted {expected} s"));
        }
    }
    // Service times start when a request is sent, so they hardly show the stall: it delayed only
    // one operation in 190 after that point.
    println!("{}", format_delays("service", service));
    let p99 = service.value_at_quantile(0.99);
    let max = service.max();
    assert!(max > 900_000, "open operations waited: {max} µs");
    if p99 >= 50_000 {
        result = result.and(Err(format!("the service time's p99 is {p99} µs")));
    }
    result
}

#[test]
#[ignore = "needs idle CPUs: CI runs it"]
fn when_idle_response_times_show_the_whole_length_of_a_stall() {
    let _lock = lock_machine();
    // Try three times: if other processes take the CPU for a tenth of a second at the wrong
    // moment, the server is slower than it reports.
    let mut failures = Vec::new();
    for _ in 0..3 {
        match measure_stall() {
            Ok(()) => break,
            Err(failure) => failures.push(failure),
        }
    }
    assert!(failures.len() < 3, "{failures:?}");
}

#[test]
#[ignore = "slow: CI runs it"]
fn operations_without_a_free_connection_are_unfinished() {
    let _lock = lock_machine();
    // 500 ops/s are scheduled, and each of the two connections completes at most 20 ops/s.
    let server = Server::start(Duration::from_millis(50));
    let scenario = scenario(&constant(500, 2), SEED);
    let outcome = run(
        &server,
        &scenario,
        Plan {
            drain: Duration::from_millis(500),
            ..plan(2)
        },
    );
    outcome.assert_adds_up(1_000);
    let row = &outcome.row;
    assert_eq!((row.failed, row.unknown), (0, 0), "{row:?}");
    // At most 2.5 s on two connections, and at least a few on the slowest machine.
    assert!((10..=102).contains(&row.ok), "{row:?}");
    // An operation that was sent but not answered before the end of the drain is unfinished, too.
    assert!((row.ok..=row.ok + 2).contains(&outcome.served), "{row:?}");
    for percentile in [
        row.response_p50_us,
        row.response_p99_us,
        row.response_max_us,
    ] {
        assert_eq!(percentile, LatencyUs::BeyondTimeout, "{row:?}");
    }
    // 500 operations are scheduled in the first second, and about 40 of them are begun.
    let queued: Vec<u64> = outcome
        .intervals
        .iter()
        .filter_map(|row| row.queued)
        .collect();
    assert!((440..=498).contains(&queued[0]), "{queued:?}");
    assert!(queued[1] > queued[0] + 400, "{queued:?}");
    assert!(row.verdict.as_str().starts_with("invalid:"), "{row:?}");
    // The responses during the drain do not raise the throughput.
    assert!(
        row.ok_per_s <= 41.0 && row.ok_per_s < row.ok as f64 / 2.0,
        "{row:?}"
    );
    assert!(
        outcome
            .measured
            .backlog
            .has_overload(outcome.measured.window, false)
    );
}

#[test]
fn an_open_loop_adds_connections_for_a_slow_server_and_reports_its_offered_rate() {
    let _lock = lock_machine();
    // The server has no sessions, so the set-up cannot predict that 200 connections are needed.
    let server = Server::start(Duration::from_secs(1));
    let arrival = "model = \"open\"\nrate = 200\nspacing = \"constant\"";
    let outcome = run(&server, &scenario(arrival, SEED), plan(3));
    outcome.assert_adds_up(600);
    let row = &outcome.row;
    let clients = outcome.measured.totals.clients;
    assert!((190..=400).contains(&clients), "{clients}");
    assert_matches!(row.response_p50_us, LatencyUs::Known(us) if us < 1_200_000);
    assert!((190.0..=200.0).contains(&row.ok_per_s), "{row:?}");
}
