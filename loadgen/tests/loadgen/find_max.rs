//! The search for the highest rate, with simulated systems.

use std::convert::Infallible;
use std::future::{Future, ready};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use telegraft_formats::results::{LatencyUs, ProbeRow, Row as _, SCHEMA_VERSION, searches};
use telegraft_loadgen::jobs::find_max::{
    FoundMax, GENERATOR_TRIES, Limit, MAX_PROBES, MAX_RATE_PER_S, MIN_RATE_PER_S, Options, Probed,
    search, table,
};

/// Returns the default options with this first rate.
fn starting_at(start_per_s: f64) -> Options {
    Options {
        start_per_s,
        max_per_s: MAX_RATE_PER_S,
        precision: 0.02,
        repeats: 3,
    }
}

/// Returns a valid probe that meets the SLO or misses it.
fn valid_probe(rate: f64, meets: bool) -> ProbeRow {
    ProbeRow {
        schema_version: SCHEMA_VERSION,
        nth: 0,
        rate_per_s: rate,
        achieved_per_s: rate,
        p50_us: LatencyUs::Known(850),
        p99_us: LatencyUs::Known(if meets { 12_340 } else { 31_200 }),
        p999_us: if meets {
            LatencyUs::Known(19_000)
        } else {
            LatencyUs::BeyondTimeout
        },
        meets,
        valid: true,
        why: if meets {
            String::new()
        } else {
            "send: response_p99 31.2 ms, bound 20 ms: 1.56 times".to_owned()
        },
    }
}

/// Returns a probe at a rate that the generator could not keep up with.
fn saturated_probe(rate: f64) -> ProbeRow {
    ProbeRow {
        valid: false,
        why: "generator-saturated".to_owned(),
        ..valid_probe(rate, false)
    }
}

/// Returns the output of a future that is ready at once.
fn poll_once<T>(future: impl Future<Output = T>) -> T {
    let mut context = Context::from_waker(Waker::noop());
    match pin!(future).poll(&mut context) {
        Poll::Ready(output) => output,
        Poll::Pending => panic!("the future is not ready"),
    }
}

fn with_enough_connections(row: ProbeRow) -> Probed {
    Probed {
        row,
        lacked_connections: false,
    }
}

fn find(options: Options, mut probe: impl FnMut(f64, usize) -> ProbeRow) -> FoundMax {
    options.check().unwrap();
    let mut probed = Vec::new();
    let probe = |rate, nth| {
        let row = ProbeRow {
            nth,
            ..probe(rate, nth)
        };
        probed.push(row.clone());
        ready(Ok::<_, Infallible>(with_enough_connections(row)))
    };
    let Ok(found) = poll_once(search(options, probe));
    assert_eq!(probed, found.probes, "each probe is reported");
    assert!(found.probes.len() <= MAX_PROBES);
    found
}

#[test]
fn a_fixed_capacity_is_found_from_any_first_rate() {
    for capacity in [1.7, 42.0, 999.0, 4_210.0, 65_536.0, 1_234_567.0] {
        for start in [1.0, 100.0, 4_200.0, 5_000_000.0] {
            let found = find(starting_at(start), |rate, _| {
                valid_probe(rate, rate <= capacity)
            });
            let ratio = found.max_rate / capacity;
            assert!(
                (0.98..=1.0).contains(&ratio),
                "{capacity} from {start}: {found}"
            );
            assert_eq!(found.estimates.len(), 3);
            assert_eq!(found.limited_by, Limit::Slo);
            assert!(found.spread < 1.03 && !found.unstable, "{found}");
            assert!(found.probes.len() < 60, "{} probes", found.probes.len());
        }
    }
}

#[test]
fn a_typical_search_takes_about_25_probes() {
    let found = find(starting_at(1_000.0), |rate, _| {
        valid_probe(rate, rate <= 6_300.0)
    });
    assert!(
        (15..=28).contains(&found.probes.len()),
        "{}",
        found.probes.len()
    );
}

#[test]
fn a_finer_precision_is_reached() {
    let options = Options {
        precision: 0.005,
        repeats: 5,
        ..starting_at(1_000.0)
    };
    for capacity in [1_000.4, 1_999.0, 7_777.0, 99_990.0] {
        let found = find(options, |rate, _| valid_probe(rate, rate <= capacity));
        let ratio = found.max_rate / capacity;
        assert!((0.995..=1.0).contains(&ratio), "{capacity}: {found}");
        assert_eq!(found.estimates.len(), 5);
    }
}

#[test]
fn noise_is_averaged_out() {
    for seed in 0..100 {
        let mut rng = StdRng::seed_from_u64(seed);
        // The capacity varies by up to five per cent from probe to probe.
        let found = find(starting_at(500.0), |rate, _| {
            let capacity = 8_000.0 * rng.random_range(0.95..1.05);
            valid_probe(rate, rate <= capacity)
        });
        let ratio = found.max_rate / 8_000.0;
        assert!((0.93..=1.05).contains(&ratio), "seed {seed}: {found}");
        assert!(!found.unstable, "seed {seed}: {found}");
    }
}

#[test]
fn one_wrong_probe_does_not_change_the_result() {
    let undisturbed = find(starting_at(1_000.0), |rate, _| {
        valid_probe(rate, rate <= 9_000.0)
    });
    for disturbed_probe in 1..=undisturbed.probes.len() {
        let found = find(starting_at(1_000.0), |rate, nth| {
            valid_probe(rate, rate <= 9_000.0 && nth != disturbed_probe)
        });
        let ratio = found.max_rate / 9_000.0;
        assert!(
            (0.95..=1.0).contains(&ratio),
            "probe {disturbed_probe}: {found}"
        );
    }
}

#[test]
fn a_system_that_never_meets_the_slo_has_no_rate() {
    let found = find(starting_at(1_000.0), |rate, _| valid_probe(rate, false));
    assert_eq!((found.max_rate, found.limited_by), (0.0, Limit::MinRate));
    assert_eq!(found.estimates, [0.0]);
    assert!(!found.unstable);
    let lowest = found.probes.last().unwrap().rate_per_s;
    assert_eq!(lowest, MIN_RATE_PER_S);
    assert_eq!(found.to_string(), "no rate meets the SLO");
}

#[test]
fn a_system_that_always_meets_the_slo_ends_the_search_at_the_highest_rate() {
    let found = find(starting_at(1_000.0), |rate, _| valid_probe(rate, true));
    assert_eq!(found.limited_by, Limit::MaxRate);
    assert_eq!(found.estimates, [MAX_RATE_PER_S; 3]);
    assert!(
        found
            .probes
            .iter()
            .all(|probe| probe.rate_per_s <= MAX_RATE_PER_S)
    );
}

#[test]
fn a_rate_limited_by_the_generator_is_a_lower_bound() {
    for (capacity, generator) in [(50_000.0, 20_000.0), (20_000.0, 50_000.0)] {
        let found = find(starting_at(1_000.0), |rate, _| {
            if rate > generator {
                saturated_probe(rate)
            } else {
                valid_probe(rate, rate <= capacity)
            }
        });
        let ratio = found.max_rate / 20_000.0;
        assert!((0.98..=1.0).contains(&ratio), "{found}");
        let by_generator = generator < capacity;
        assert_eq!(found.limited_by == Limit::Generator, by_generator);
        assert_eq!(found.to_string().starts_with("at least "), by_generator);
    }
}

/// Searches a system whose limit changes with each estimate. Each limit is a rate, and whether it
/// is the generator's.
fn find_with_limits(limits: [(f64, bool); 3]) -> FoundMax {
    let options = Options {
        precision: 0.1,
        ..starting_at(1_000.0)
    };
    // The numbers of probes after which the finished estimates ended.
    let mut ends = Vec::new();
    let mut found = None;
    for repeats in 1..=limits.len() {
        let so_far = find(Options { repeats, ..options }, |rate, nth| {
            let (limit, is_generator) = limits[ends.partition_point(|end| *end < nth)];
            if rate > limit && is_generator {
                saturated_probe(rate)
            } else {
                valid_probe(rate, rate <= limit)
            }
        });
        ends.push(so_far.probes.len());
        found = Some(so_far);
    }
    found.unwrap()
}

#[test]
fn the_median_is_exact_only_if_raising_the_lower_bounds_cannot_change_it() {
    for (limits, expected) in [
        (
            [(1_000.0, true), (2_000.0, false), (3_000.0, false)],
            Limit::Generator,
        ),
        (
            [(1_000.0, false), (2_000.0, true), (3_000.0, false)],
            Limit::Generator,
        ),
        (
            [(1_000.0, false), (2_000.0, false), (3_000.0, true)],
            Limit::Slo,
        ),
        // The last two estimates are equal, so their order must not matter.
        (
            [(1_000.0, false), (2_000.0, true), (2_000.0, false)],
            Limit::Slo,
        ),
        (
            [(1_000.0, false), (2_000.0, false), (2_000.0, true)],
            Limit::Slo,
        ),
        (
            [(1_000.0, false), (2_000.0, true), (2_000.0, true)],
            Limit::Generator,
        ),
    ] {
        let found = find_with_limits(limits);
        assert!((1_800.0..=2_000.0).contains(&found.max_rate), "{found}");
        assert_eq!(found.limited_by, expected, "{limits:?}: {found}");
    }
}

#[test]
fn a_rate_is_probed_again_after_the_generator_failed_once() {
    let mut tried = Vec::new();
    let found = find(starting_at(1_000.0), |rate, nth| {
        tried.push(rate);
        if nth == 2 {
            saturated_probe(rate)
        } else {
            valid_probe(rate, rate <= 5_000.0)
        }
    });
    assert_eq!(tried[1], tried[2]);
    assert_eq!(found.limited_by, Limit::Slo);
    assert!(found.max_rate > 4_900.0, "{found}");

    let always_saturated = find(starting_at(8.0), |rate, _| saturated_probe(rate));
    assert_eq!(
        (always_saturated.max_rate, always_saturated.limited_by),
        (0.0, Limit::Generator)
    );
    assert_eq!(
        always_saturated.probes.len(),
        4 * GENERATOR_TRIES,
        "8, 4, 2, 1"
    );
}

#[test]
fn a_system_whose_capacity_changes_is_unstable() {
    let first = find(
        Options {
            repeats: 1,
            ..starting_at(1_000.0)
        },
        |rate, _| valid_probe(rate, rate <= 6_000.0),
    );
    let probes_before_change = first.probes.len();
    for (later_factor, stable) in [(1.6, false), (0.5, false), (1.05, true)] {
        let found = find(starting_at(1_000.0), |rate, nth| {
            let factor = if nth <= probes_before_change {
                1.0
            } else {
                later_factor
            };
            valid_probe(rate, rate <= 6_000.0 * factor)
        });
        assert_eq!(found.unstable, !stable, "{found}");
        let ratio = found.max_rate / (6_000.0 * later_factor);
        assert!(
            (0.97..=1.0).contains(&ratio),
            "the median is the later capacity: {found}"
        );
        assert_eq!(
            found.to_string().contains("\nunstable, median of 3"),
            !stable
        );
        let spread = later_factor.max(1.0 / later_factor);
        assert!((found.spread / spread - 1.0).abs() < 0.05, "{found}");
    }
}

#[test]
fn the_number_of_probes_is_bounded() {
    let options = Options {
        precision: 0.005,
        repeats: 10,
        ..starting_at(1.0)
    };
    let mut at_the_bound = 0;
    for seed in 0..50 {
        let mut rng = StdRng::seed_from_u64(seed);
        let found = find(options, |rate, _| match rng.random_range(0..3) {
            0 => saturated_probe(rate),
            draw => valid_probe(rate, draw == 1),
        });
        if found.probes.len() == MAX_PROBES {
            at_the_bound += 1;
        }
        assert!(!found.estimates.is_empty(), "seed {seed}");
    }
    assert!(at_the_bound > 0, "some searches reach the bound");
}

#[test]
fn a_failed_probe_ends_the_search() {
    let mut last = 0;
    let probe = |rate: f64, nth: usize| {
        last = nth;
        ready(if nth < 3 {
            Ok(with_enough_connections(valid_probe(rate, true)))
        } else {
            Err("no cluster")
        })
    };
    let error = poll_once(search(starting_at(10.0), probe)).unwrap_err();
    assert_eq!((error, last), ("no cluster", 3));
}

#[test]
fn options_have_bounds() {
    let valid = starting_at(1_000.0);
    assert_eq!(valid.check(), Ok(()));
    for (invalid, expected) in [
        (starting_at(0.0), "--start-rate is 0,"),
        (starting_at(f64::NAN), "--start-rate is NaN"),
        (starting_at(1e9), "must be from 1 to 10000000"),
        (
            Options {
                precision: 0.0,
                ..valid
            },
            "from 0.005 to 0.5",
        ),
        (
            Options {
                repeats: 0,
                ..valid
            },
            "must be from 1 to 10",
        ),
    ] {
        let error = invalid.check().unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn the_table_is_sorted_by_rate_and_the_rows_by_time() {
    let options = Options {
        repeats: 1,
        precision: 0.5,
        ..starting_at(100.0)
    };
    let found = find(options, |rate, _| match rate {
        ..250.0 => valid_probe(rate, true),
        ..350.0 => valid_probe(rate, false),
        _ => saturated_probe(rate),
    });
    assert_eq!(
        table(&found.probes, &[], &[]),
        "\
offered/s  achieved/s     p50      p99     p99.9  meets
      100       100.0  850 µs  12.3 ms     19 ms  yes
      200       200.0  850 µs  12.3 ms     19 ms  yes
    282.8       282.8  850 µs  31.2 ms  >timeout  no       send: response_p99 31.2 ms, bound 20 ms: 1.56 times
      400       400.0  850 µs  31.2 ms  >timeout  invalid  generator-saturated
      400       400.0  850 µs  31.2 ms  >timeout  invalid  generator-saturated
"
    );
    assert_eq!(found.to_string(), "200 ops/s meet the SLO");
    let rows = &found.probes;
    let order: Vec<(usize, f64)> = rows.iter().map(|row| (row.nth, row.rate_per_s)).collect();
    let expected = [(1, 100.0), (2, 200.0), (3, 400.0), (4, 400.0), (5, 282.8)];
    assert_eq!(order, expected);
    assert!(rows.iter().all(|row| row.check() == Ok(())));
}

#[test]
fn the_probes_alone_give_each_estimate_of_a_noisy_system() {
    for seed in 0..2_000 {
        let mut rng = StdRng::seed_from_u64(seed);
        let capacity = 10_f64.powf(rng.random_range(-0.3..4.0));
        let options = Options {
            max_per_s: [MAX_RATE_PER_S, 600.0][rng.random_range(0..2)],
            precision: [0.005, 0.02, 0.5][rng.random_range(0..3)],
            repeats: rng.random_range(1..=5),
            ..starting_at(500.0)
        };
        let mut found = find(options, |rate, _| match rng.random_range(0..6) {
            0 => saturated_probe(rate),
            _ => valid_probe(rate, rate <= capacity * rng.random_range(0.5..2.0)),
        });
        found.estimates.sort_by(f64::total_cmp);
        let reconstructed = searches::ranked(&found.probes);
        let reconstructed: Vec<f64> = reconstructed
            .iter()
            .map(|search| search.rate_per_s)
            .collect();
        assert_eq!(reconstructed, found.estimates, "seed {seed}");
    }
}
