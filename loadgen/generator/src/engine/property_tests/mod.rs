//! Tests the rules for throughput, overload, steadiness and outages on randomly generated servers.
//! The simulated server's own log of operations is the ground truth.
//!
//! `--nocapture` shows how often each claim holds, and `TELEGRAFT_SERVERS` sets the number of
//! servers.

mod server;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use self::server::{Load, LoggedOperation, Server, ServiceDistribution};
use super::backlog::Backlog;
use super::client::Ending;
use super::recorder::{ByKind, Recorder, Times, Window};
use super::steady::{self, Unsteady};
use super::writes::Writes;
use super::{DRAIN, Stop};
use crate::driver::Tries;

/// What a run reports.
struct Reported {
    completed: f64,
    is_overloaded: bool,
    unsteady: Option<Unsteady>,
    writes: Writes,
}

/// Passes the operations to a recorder, as a thread of the generator does.
fn report(server: &Server, log: &[LoggedOperation]) -> Reported {
    let start = Instant::now();
    let at = |seconds: f64| start + Duration::from_secs_f64(seconds);
    let window = Window {
        from: at(server.window.start),
        to: at(server.window.end),
    };
    let (clients, is_random) = match server.load {
        Load::Closed { clients } => (Some(clients), false),
        Load::Open { is_random, .. } => (None, is_random),
    };
    let mut recorder = Recorder::new(
        window,
        Stop::default(),
        Some(Backlog::new(start, window, clients)),
    );
    let mut held_back: Vec<_> = (0..clients.unwrap_or(0)).map(|_| None).collect();
    let mut total = ByKind::default();
    let mut p50_us = Vec::new();
    let mut collect = |recorder: &mut Recorder| {
        while let Some(second) = recorder.pop_finished() {
            let sum = &mut total[Kind::Send.index()];
            let counts = &second.counts[Kind::Send.index()];
            p50_us.push(counts.response.value_at_quantile(0.5));
            // Merging the histograms would take most of the test's time.
            sum.ok += counts.ok;
            sum.failed += counts.missed();
            sum.completed += counts.completed;
        }
    };
    for operation in log {
        let times = Times {
            due: at(operation.due),
            taken: at(operation.sent),
            done: at(operation.done),
        };
        let tries = Tries {
            attempts: 1,
            troubles: operation.error.into_iter().collect(),
        };
        let outcome = match operation.error {
            None => Ending::Ok,
            Some(_) => Ending::Failed,
        };
        if times.done > window.to + DRAIN {
            recorder.unfinished(Kind::Send, times.due, window.to + DRAIN, &tries);
        } else if let Some(held_back) = held_back.get_mut(operation.client) {
            recorder.record_closed_loop(held_back, Kind::Send, times, outcome, &tries);
        } else {
            recorder.record(Kind::Send, times, outcome, &tries);
        }
        collect(&mut recorder);
    }
    recorder.finish();
    collect(&mut recorder);
    let backlog = recorder.backlog.unwrap();
    backlog.settle(&mut total, window);
    let is_overloaded = backlog.has_overload(window, is_random);
    Reported {
        completed: total[Kind::Send.index()].completed,
        is_overloaded,
        unsteady: steady::judge(&backlog, window, &p50_us, is_overloaded),
        writes: recorder.writes,
    }
}

/// Returns the successful operations within the window. An operation at an edge counts with the
/// fraction of its time inside the window, without its wait in the queue.
fn true_completed(log: &[LoggedOperation], window: &Range<f64>) -> f64 {
    let fraction_inside = |operation: &LoggedOperation| {
        let inside = operation.done.min(window.end) - operation.begun.max(window.start);
        inside.max(0.0) / (operation.done - operation.begun)
    };
    log.iter()
        .filter(|operation| operation.error.is_none())
        .map(fraction_inside)
        .sum()
}

/// Returns the longest time between two successes for which some operation was due and had not
/// succeeded.
fn true_outage(log: &[LoggedOperation], window: &Range<f64>) -> f64 {
    let drain_end = window.end + DRAIN.as_secs_f64();
    let mut next_success = window.end;
    let mut first_due = f64::INFINITY;
    let mut longest = 0.0_f64;
    for operation in log
        .iter()
        .rev()
        .take_while(|operation| operation.done >= window.start)
    {
        if operation.error.is_none() && operation.done <= drain_end {
            if operation.done < window.end {
                longest = longest.max(next_success - first_due.max(operation.done));
            }
            next_success = operation.done;
        }
        first_due = first_due.min(operation.due);
    }
    longest.max(next_success - first_due.max(window.start))
}

/// A statement about a run's results, evaluated for one server.
struct Claim {
    text: &'static str,
    /// The percentage of servers for which the claim must hold.
    min_percent: usize,
    holds: bool,
}

impl Claim {
    fn new(text: &'static str, min_percent: usize, holds: bool) -> Self {
        Claim {
            text,
            min_percent,
            holds,
        }
    }
}

/// Returns the claims that apply to a server.
fn claims(server: &Server) -> Vec<Claim> {
    let log = server.simulate();
    let window = &server.window;
    let reported = report(server, &log);
    let expected_completed = true_completed(&log, window);
    let duration = window.end - window.start;
    let operations = log
        .iter()
        .filter(|operation| window.contains(&operation.due))
        .count();
    let load_factor = match server.load {
        Load::Closed { .. } => None,
        Load::Open { factor, .. } => Some(factor),
    };
    let is_within_5_percent = |expected_completed: f64| {
        (reported.completed - expected_completed).abs() <= 0.05 * expected_completed
    };
    // A server that keeps up has the offered rate. With few operations, chance decides which of
    // them it finishes within the window.
    let ends_paused = server
        .pause
        .as_ref()
        .is_some_and(|pause| pause.contains(&window.end));
    let keeps_up = load_factor.is_some_and(|factor| factor < 1.0) && !ends_paused;
    let successes = log
        .iter()
        .filter(|operation| window.contains(&operation.due) && operation.error.is_none());
    let is_rate_correct = is_within_5_percent(expected_completed)
        || (keeps_up && is_within_5_percent(successes.count() as f64));
    let warns = reported.unsteady.is_some() || reported.is_overloaded;
    let outage_ms = reported
        .writes
        .longest_gap(0, (duration * 1e3).round() as u64);
    let mut claims = vec![
        Claim::new(
            "the rate is within 5 % of the work in the window alone, or the run says why not",
            97,
            is_within_5_percent(expected_completed) || warns,
        ),
        Claim::new(
            "the rate is within 5 %, or the run says why not",
            99,
            is_rate_correct || warns,
        ),
        Claim::new(
            "the outage is within 2 ms",
            100,
            (outage_ms as f64 - true_outage(&log, window) * 1e3).abs() <= 2.0,
        ),
    ];
    let is_long_enough = window.start >= 2.0 * server.response && duration >= 5.0 * server.response;
    let has_headroom = load_factor.is_none_or(|factor| factor <= 0.8);
    if is_long_enough && has_headroom && server.pause.is_none() && server.slow_start.is_none() {
        claims.push(Claim::new("a steady server gets no warning", 95, !warns));
    }
    let is_long_run = operations >= 2_000
        && duration >= 50.0 * server.response
        && server.distribution != ServiceDistribution::HeavyTail
        && server.pause.is_none();
    match (load_factor, is_long_run) {
        (Some(1.15..), true) => claims.push(Claim::new(
            "overload is named from 1.15 on",
            99,
            reported.is_overloaded,
        )),
        (Some(1.15..), false) => claims.push(Claim::new(
            "overload is named from 1.15 on, other runs",
            75,
            reported.is_overloaded,
        )),
        (Some(..=0.8), true) => claims.push(Claim::new(
            "overload is not named up to 0.8",
            99,
            !reported.is_overloaded,
        )),
        (Some(..=0.8), false) => claims.push(Claim::new(
            "overload is not named up to 0.8, other runs",
            90,
            !reported.is_overloaded,
        )),
        _ => {}
    }
    if is_long_run {
        claims.push(Claim::new(
            "the rate of a long run is within 5 %, warning or not",
            99,
            is_rate_correct,
        ));
    }
    if server.slow_start.is_some() && operations >= 500 && duration >= 1.0 {
        let mut warm = server.clone();
        warm.slow_start = None;
        if reported.completed < 0.9 * true_completed(&warm.simulate(), window) {
            claims.push(Claim::new(
                "a slow start that costs 10 % gets a warning",
                90,
                warns,
            ));
        }
    }
    claims
}

/// The servers to which one claim applied.
#[derive(Debug, Default)]
struct Tally {
    servers: usize,
    failing_seeds: Vec<u64>,
}

#[test]
fn reported_results_match_the_logs_of_drawn_servers() {
    // Some claims apply to one server in twenty. With fewer servers, a single miss would break
    // their bound of 99 %.
    let servers = std::env::var("TELEGRAFT_SERVERS").map_or(2_000, |text| text.parse().unwrap());
    let mut tallies = BTreeMap::<_, Tally>::new();
    for seed in 0..servers {
        for claim in claims(&Server::draw(seed)) {
            let tally = tallies.entry((claim.text, claim.min_percent)).or_default();
            tally.servers += 1;
            if !claim.holds {
                tally.failing_seeds.push(seed);
            }
        }
    }
    assert_eq!(tallies.len(), 10, "each claim needs servers");
    let mut failing = BTreeMap::new();
    for ((claim, min_percent), tally) in tallies {
        let count = tally.servers;
        let passed = count - tally.failing_seeds.len();
        println!(
            "{claim}: {passed} of {count} ({:.1} %)",
            100.0 * passed as f64 / count as f64
        );
        if 100 * passed < min_percent * count {
            failing.insert(claim, tally);
        }
    }
    assert!(
        failing.is_empty(),
        "failing claims with their seeds: {failing:?}"
    );
}
