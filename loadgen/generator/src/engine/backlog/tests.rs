//! Loads against simulated servers, whose truth is known.

use super::*;
use crate::plan::draw::Draws;

/// The due times of a constant rate for `seconds`.
fn constant(rate: f64, seconds: f64) -> Vec<f64> {
    let all = (0..).map(|nth| f64::from(nth) / rate);
    all.take_while(|due| *due < seconds).collect()
}

fn poisson(rate: f64, seconds: f64, seed: u64) -> Vec<f64> {
    let (mut draws, mut due) = (Draws::new(seed, 0, 0), 0.0);
    let all = std::iter::repeat_with(|| {
        due += draws.exponential() / rate;
        due
    });
    all.take_while(|due| *due < seconds).collect()
}

/// A server that does one operation after the other, and refuses those that would wait for more than `longest` seconds.
fn serial(capacity: f64, longest: f64) -> impl FnMut(f64) -> Option<f64> {
    let mut free = 0.0_f64;
    move |due| {
        (free - due <= longest).then(|| {
            free = free.max(due) + 1.0 / capacity;
            free
        })
    }
}

/// Returns whether the load ends behind, whether it is overloaded, and the successes per second in its measured time. `server`
/// says when an operation succeeds. All times are in seconds.
fn judged(
    dues: &[f64],
    (warmup, duration): (f64, f64),
    is_random: bool,
    mut server: impl FnMut(f64) -> Option<f64>,
) -> (bool, bool, f64) {
    let start = Instant::now();
    let at = |seconds: f64| start + Duration::from_secs_f64(seconds);
    let window = Window {
        from: at(warmup),
        to: at(warmup + duration),
    };
    let (mut backlog, mut total) = (Backlog::of(start, window, None), ByKind::default());
    let counts = &mut total[Kind::Send.index()];
    for (due, done) in dues.iter().map(|due| (at(*due), server(*due).map(at))) {
        if let Some(done) = done {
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
            backlog.shed(Kind::Send, due);
            counts.failed += u64::from(window.contains(due));
        }
    }
    backlog.settle(&mut total, window);
    (
        backlog.ends_behind(Kind::Send, window),
        backlog.has_overload(window, is_random),
        total[Kind::Send.index()].completed / duration,
    )
}

#[test]
fn a_load_above_the_capacity_is_overloaded_and_completes_the_capacity() {
    for rate in [210.0, 400.0, 20_000.0] {
        for (warmup, distance, longest) in [
            (0.0, 0.0, 99.0),
            (1.0, 0.0, 99.0),
            (0.0, 0.8, 99.0),
            (1.0, 0.0, 0.02),
        ] {
            let mut server = serial(200.0, longest);
            let far = |due| Some(server(due)? + distance);
            let found = judged(&constant(rate, warmup + 3.0), (warmup, 3.0), false, far);
            let is_right = found.0 && found.1 && (found.2 - 200.0).abs() < 2.0;
            assert!(is_right, "{rate} {warmup} {distance} {longest}: {found:?}");
        }
    }
}

#[test]
fn random_arrivals_are_overloaded_only_above_the_capacity() {
    for seed in 0..100 {
        for (rate, is_overloaded) in [(180.0, false), (230.0, true)] {
            let found = judged(
                &poisson(rate, 11.0, seed),
                (1.0, 10.0),
                true,
                serial(200.0, 99.0),
            );
            assert_eq!(found.1, is_overloaded, "seed {seed}, {rate} a second");
        }
    }
}

#[test]
fn distance_ticks_and_ramps_are_no_backlog_however_short_the_warm_up_is() {
    for seconds in [0.45, 1.0, 4.0] {
        let ramp = constant(1_000.0, seconds)
            .into_iter()
            .map(|due| (due * seconds).sqrt());
        for dues in [constant(400.0, seconds), ramp.collect()] {
            let kept_up = |name: &str, server: &mut dyn FnMut(f64) -> Option<f64>| {
                let found = judged(&dues, (0.0, seconds), false, server);
                assert!(!found.0 && !found.1, "{name}, {seconds} s: {found:?}");
            };
            kept_up("far", &mut |due| Some(due + 0.8));
            kept_up("tick", &mut |due| Some((due / 0.13).floor() * 0.13 + 0.13));
            let mut times = [0.001, 0.001, 0.8].into_iter().cycle();
            kept_up("one far replica", &mut |due| Some(due + times.next()?));
        }
    }
}

#[test]
fn one_stall_is_no_overload_but_lowers_the_rate_if_it_outlasts_the_measured_time() {
    for (began, length) in [
        (0.2, 1.0),
        (1.5, 1.0),
        (2.9, 1.0),
        (3.5, 0.2),
        (3.0, 5.0),
        (1.2, 5.0),
    ] {
        for (rate, is_lost) in [(20.0, false), (190.0, false), (190.0, true)] {
            let mut server = serial(200.0, 99.0);
            let stalling = |due: f64| match ((began..began + length).contains(&due), is_lost) {
                (true, true) => None,
                (true, false) => server(began + length),
                (false, _) => server(due),
            };
            let found = judged(&constant(rate, 4.0), (1.0, 3.0), false, stalling);
            assert!(!found.1, "{began} {length} {rate} {is_lost}: {found:?}");
            if length > 4.0 {
                assert!(
                    found.0 && (found.2 - rate * (began - 1.0) / 3.0).abs() < 1.0,
                    "{found:?}"
                );
            }
        }
    }
}

#[test]
fn few_operations_a_tick_an_early_stall_and_a_collapse_do_not_hide_an_overload() {
    let overloaded =
        |name: &str, rate, times: (f64, f64), server: &mut dyn FnMut(f64) -> Option<f64>| {
            let found = judged(&constant(rate, times.0 + times.1), times, false, server);
            assert!(found.0 && found.1, "{name}: {found:?}");
        };
    overloaded("few", 8.0, (0.0, 2.0), &mut serial(4.0, 99.0));
    let mut server = serial(100.0, 99.0);
    overloaded("tick", 112.0, (0.0, 4.0), &mut |due| {
        Some((server(due)? / 0.4).ceil() * 0.4)
    });
    let mut server = serial(100.0, 99.0);
    overloaded("stall", 130.0, (0.0, 4.0), &mut |due| {
        server(if due < 0.02 { due } else { due.max(1.0) })
    });
    let mut server = serial(50.0, 99.0);
    overloaded("collapse", 200.0, (5.0, 10.0), &mut |due| {
        server(due).filter(|done| done - due < 6.0)
    });
}
