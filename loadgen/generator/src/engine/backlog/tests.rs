//! Tests the backlog with simulated servers, whose capacity is known.

use super::*;
use crate::plan::draw::Draws;

/// The due times of a constant rate for `seconds`.
fn constant_arrivals(rate: f64, seconds: f64) -> Vec<f64> {
    let due_times = (0..).map(|nth| f64::from(nth) / rate);
    due_times.take_while(|due| *due < seconds).collect()
}

fn poisson_arrivals(rate: f64, seconds: f64, seed: u64) -> Vec<f64> {
    let mut draws = Draws::new(seed, 0, 0);
    let mut due = 0.0;
    let due_times = std::iter::repeat_with(|| {
        due += draws.exponential() / rate;
        due
    });
    due_times.take_while(|due| *due < seconds).collect()
}

/// A server that does one operation after the other, and refuses those that would wait for more
/// than `max_wait` seconds.
fn serial_server(capacity: f64, max_wait: f64) -> impl FnMut(f64) -> Option<f64> {
    let mut free_at = 0.0_f64;
    move |due| {
        if free_at - due > max_wait {
            return None;
        }
        free_at = free_at.max(due) + 1.0 / capacity;
        Some(free_at)
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Arrivals {
    Deterministic,
    Random,
}

#[derive(Debug)]
struct Verdict {
    ends_behind: bool,
    is_overloaded: bool,
    /// The throughput in the measured time.
    ok_per_s: f64,
}

/// Runs an open loop. `server` maps a due time to the time of the success, or to `None` for a
/// refusal. All times are in seconds.
fn simulate(
    due_times: &[f64],
    warmup: f64,
    duration: f64,
    arrivals: Arrivals,
    mut server: impl FnMut(f64) -> Option<f64>,
) -> Verdict {
    let start = Instant::now();
    let at = |seconds: f64| start + Duration::from_secs_f64(seconds);
    let window = Window {
        from: at(warmup),
        to: at(warmup + duration),
    };
    let mut backlog = Backlog::new(start, window, None);
    let mut total = ByKind::default();
    let counts = &mut total[Kind::Send.index()];
    for &due_s in due_times {
        let due = at(due_s);
        if let Some(done) = server(due_s).map(at) {
            backlog.succeeded(
                Kind::Send,
                Times {
                    due,
                    taken: due,
                    done,
                },
            );
            counts.ok += u64::from(window.contains(due));
            counts.completed += f64::from(window.contains(done));
        } else {
            backlog.record_shed(Kind::Send, due);
            counts.failed += u64::from(window.contains(due));
        }
    }
    backlog.settle(&mut total, window);
    Verdict {
        ends_behind: backlog.ends_behind(Kind::Send, window),
        is_overloaded: backlog.has_overload(window, arrivals == Arrivals::Random),
        ok_per_s: total[Kind::Send.index()].completed / duration,
    }
}

#[test]
fn a_load_above_the_capacity_is_overloaded_and_completes_the_capacity() {
    for rate in [210.0, 400.0, 20_000.0] {
        for (warmup, latency, max_wait) in [
            (0.0, 0.0, 99.0),
            (1.0, 0.0, 99.0),
            (0.0, 0.8, 99.0),
            (1.0, 0.0, 0.02),
        ] {
            let mut server = serial_server(200.0, max_wait);
            let delayed_server = |due| Some(server(due)? + latency);
            let verdict = simulate(
                &constant_arrivals(rate, warmup + 3.0),
                warmup,
                3.0,
                Arrivals::Deterministic,
                delayed_server,
            );
            let is_as_expected = verdict.ends_behind
                && verdict.is_overloaded
                && (verdict.ok_per_s - 200.0).abs() < 2.0;
            assert!(
                is_as_expected,
                "{rate} {warmup} {latency} {max_wait}: {verdict:?}"
            );
        }
    }
}

#[test]
fn random_arrivals_are_overloaded_only_above_the_capacity() {
    for seed in 0..100 {
        for (rate, is_overloaded) in [(180.0, false), (230.0, true)] {
            let verdict = simulate(
                &poisson_arrivals(rate, 11.0, seed),
                1.0,
                10.0,
                Arrivals::Random,
                serial_server(200.0, 99.0),
            );
            assert_eq!(
                verdict.is_overloaded, is_overloaded,
                "seed {seed}, {rate} a second"
            );
        }
    }
}

#[test]
fn wan_latency_ticks_and_ramps_cause_no_backlog_even_without_a_warm_up() {
    for seconds in [0.45, 1.0, 4.0] {
        let ramp = constant_arrivals(1_000.0, seconds)
            .into_iter()
            .map(|due| (due * seconds).sqrt());
        for due_times in [constant_arrivals(400.0, seconds), ramp.collect()] {
            let assert_keeps_up = |name: &str, server: &mut dyn FnMut(f64) -> Option<f64>| {
                let verdict = simulate(&due_times, 0.0, seconds, Arrivals::Deterministic, server);
                assert!(
                    !verdict.ends_behind && !verdict.is_overloaded,
                    "{name}, {seconds} s: {verdict:?}"
                );
            };
            assert_keeps_up("far", &mut |due| Some(due + 0.8));
            assert_keeps_up("tick", &mut |due| Some((due / 0.13).floor() * 0.13 + 0.13));
            let mut times = [0.001, 0.001, 0.8].into_iter().cycle();
            assert_keeps_up("one far replica", &mut |due| Some(due + times.next()?));
        }
    }
}

#[test]
fn one_stall_is_no_overload_but_lowers_the_rate_if_it_outlasts_the_measured_time() {
    for (stall_start, stall_length) in [
        (0.2, 1.0),
        (1.5, 1.0),
        (2.9, 1.0),
        (3.5, 0.2),
        (3.0, 5.0),
        (1.2, 5.0),
    ] {
        for (rate, is_lost) in [(20.0, false), (190.0, false), (190.0, true)] {
            let mut server = serial_server(200.0, 99.0);
            let stalling = |due: f64| {
                if !(stall_start..stall_start + stall_length).contains(&due) {
                    server(due)
                } else if is_lost {
                    None
                } else {
                    server(stall_start + stall_length)
                }
            };
            let verdict = simulate(
                &constant_arrivals(rate, 4.0),
                1.0,
                3.0,
                Arrivals::Deterministic,
                stalling,
            );
            assert!(
                !verdict.is_overloaded,
                "{stall_start} {stall_length} {rate} {is_lost}: {verdict:?}"
            );
            if stall_length > 4.0 {
                assert!(
                    verdict.ends_behind
                        && (verdict.ok_per_s - rate * (stall_start - 1.0) / 3.0).abs() < 1.0,
                    "{verdict:?}"
                );
            }
        }
    }
}

fn assert_overloaded(
    name: &str,
    rate: f64,
    warmup: f64,
    duration: f64,
    server: impl FnMut(f64) -> Option<f64>,
) {
    let due_times = constant_arrivals(rate, warmup + duration);
    let verdict = simulate(
        &due_times,
        warmup,
        duration,
        Arrivals::Deterministic,
        server,
    );
    assert!(
        verdict.ends_behind && verdict.is_overloaded,
        "{name}: {verdict:?}"
    );
}

#[test]
fn overload_is_detected_despite_low_rates_ticks_stalls_or_timeouts() {
    assert_overloaded("few", 8.0, 0.0, 2.0, serial_server(4.0, 99.0));
    let mut server = serial_server(100.0, 99.0);
    assert_overloaded("tick", 112.0, 0.0, 4.0, |due| {
        Some((server(due)? / 0.4).ceil() * 0.4)
    });
    let mut server = serial_server(100.0, 99.0);
    assert_overloaded("stall", 130.0, 0.0, 4.0, |due| {
        server(if due < 0.02 { due } else { due.max(1.0) })
    });
    let mut server = serial_server(50.0, 99.0);
    assert_overloaded("collapse", 200.0, 5.0, 10.0, |due| {
        server(due).filter(|done| done - due < 6.0)
    });
}
