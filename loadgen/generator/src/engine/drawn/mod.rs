//! Tries the rules for rates, overload, steadiness and outages on servers that are drawn at random. The server's own list of
//! operations is the truth.
//!
//! `--nocapture` shows the figures, and `TELEGRAFT_SERVERS` sets the number of servers.

mod server;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use self::server::{Load, Served, Server, Shape};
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
fn report(server: &Server, list: &[Served]) -> Reported {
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
        Some(Backlog::of(start, window, clients)),
    );
    let mut carried = Vec::from_iter((0..clients.unwrap_or(0)).map(|_| None));
    let (mut total, mut p50_us) = (ByKind::default(), Vec::new());
    let mut collect = |recorder: &mut Recorder| {
        while let Some(second) = recorder.pop_finished() {
            let (sum, counts) = (
                &mut total[Kind::Send.index()],
                &second.counts[Kind::Send.index()],
            );
            p50_us.push(counts.response.value_at_quantile(0.5));
            // Merging the histograms would take most of the test's time.
            sum.ok += counts.ok;
            sum.failed += counts.missed();
            sum.completed += counts.completed;
        }
    };
    for it in list {
        let times = Times {
            due: at(it.due),
            taken: at(it.sent),
            done: at(it.done),
        };
        let tries = Tries {
            attempts: 1,
            troubles: Vec::from_iter(it.trouble),
        };
        let outcome = it.trouble.map_or(Ending::Ok, |_| Ending::Failed);
        if times.done > window.to + DRAIN {
            recorder.unfinished(Kind::Send, times.due, window.to + DRAIN, &tries);
        } else if let Some(carried) = carried.get_mut(it.client) {
            recorder.record_closed(carried, Kind::Send, times, outcome, &tries);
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

/// Returns the successful work within the window. An operation at an edge counts by its part, without its wait in the queue.
fn work(list: &[Served], window: &Range<f64>) -> f64 {
    let part = |it: &Served| {
        (it.done.min(window.end) - it.begun.max(window.start)).max(0.0) / (it.done - it.begun)
    };
    list.iter()
        .filter(|it| it.trouble.is_none())
        .map(part)
        .sum()
}

/// Returns the longest time between two successes for which some operation was due and had not succeeded.
fn outage(list: &[Served], window: &Range<f64>) -> f64 {
    let is_ok = |it: &Served| it.trouble.is_none() && it.done <= window.end + DRAIN.as_secs_f64();
    let (mut next_success, mut first_due, mut longest) = (window.end, f64::INFINITY, 0.0_f64);
    for it in list.iter().rev().take_while(|it| it.done >= window.start) {
        if is_ok(it) {
            if it.done < window.end {
                longest = longest.max(next_success - first_due.max(it.done));
            }
            next_success = it.done;
        }
        first_due = first_due.min(it.due);
    }
    longest.max(next_success - first_due.max(window.start))
}

/// Returns the claims that apply to a server. Each has the percentage of servers for which it must hold, and whether it holds.
fn claims(server: &Server) -> Vec<(&'static str, usize, bool)> {
    let (list, window) = (server.play(), &server.window);
    let (reported, truth) = (report(server, &list), work(&list, window));
    let duration = window.end - window.start;
    let operations = list.iter().filter(|it| window.contains(&it.due)).count();
    let factor = match server.load {
        Load::Closed { .. } => None,
        Load::Open { factor, .. } => Some(factor),
    };
    let is_near = |truth: f64| (reported.completed - truth).abs() <= 0.05 * truth;
    // A server that keeps up has the offered rate. With few operations, chance decides which of them it finishes within the window.
    let ends_paused = server
        .pause
        .as_ref()
        .is_some_and(|it| it.contains(&window.end));
    let keeps_up = factor.is_some_and(|it| it < 1.0) && !ends_paused;
    let successes = list
        .iter()
        .filter(|it| window.contains(&it.due) && it.trouble.is_none());
    let is_right = is_near(truth) || keeps_up && is_near(successes.count() as f64);
    let warns = reported.unsteady.is_some() || reported.is_overloaded;
    let outage_ms = reported
        .writes
        .longest_gap(0, (duration * 1e3).round() as u64);
    let mut claims = vec![
        (
            "the rate is within 5 % of the work in the window alone, or the run says why not",
            97,
            is_near(truth) || warns,
        ),
        (
            "the rate is within 5 %, or the run says why not",
            99,
            is_right || warns,
        ),
        (
            "the outage is within 2 ms",
            100,
            (outage_ms as f64 - outage(&list, window) * 1e3).abs() <= 2.0,
        ),
    ];
    let has_time = window.start >= 2.0 * server.response && duration >= 5.0 * server.response;
    if has_time && factor <= Some(0.8) && server.pause.is_none() && server.slow_start.is_none() {
        claims.push(("a steady server gets no warning", 95, !warns));
    }
    let is_clear = operations >= 2_000
        && duration >= 50.0 * server.response
        && server.shape != Shape::HeavyTail
        && server.pause.is_none();
    match (factor, is_clear) {
        (Some(1.15..), true) => {
            claims.push(("overload is named from 1.15 on", 99, reported.is_overloaded))
        }
        (Some(1.15..), false) => claims.push((
            "overload is named from 1.15 on, other runs",
            75,
            reported.is_overloaded,
        )),
        (Some(..=0.8), true) => claims.push((
            "overload is not named up to 0.8",
            99,
            !reported.is_overloaded,
        )),
        (Some(..=0.8), false) => claims.push((
            "overload is not named up to 0.8, other runs",
            90,
            !reported.is_overloaded,
        )),
        _ => {}
    }
    if is_clear {
        claims.push((
            "the rate of a long run is within 5 %, warning or not",
            99,
            is_right,
        ));
    }
    if server.slow_start.is_some() && operations >= 500 && duration >= 1.0 {
        let mut warm = server.clone();
        warm.slow_start = None;
        if reported.completed < 0.9 * work(&warm.play(), window) {
            claims.push(("a slow start that costs 10 % gets a warning", 90, warns));
        }
    }
    claims
}

#[test]
fn the_figures_are_true_for_drawn_servers() {
    // Some claims apply to one server in twenty. With fewer servers, a single miss would break their bound of 99 %.
    let servers = std::env::var("TELEGRAFT_SERVERS").map_or(2_000, |it| it.parse().unwrap());
    let mut tallies = BTreeMap::<_, (usize, Vec<u64>)>::new();
    for seed in 0..servers {
        for (claim, percent, holds) in claims(&Server::draw(seed)) {
            let (count, wrong) = tallies.entry((claim, percent)).or_default();
            *count += 1;
            wrong.extend((!holds).then_some(seed));
        }
    }
    assert_eq!(tallies.len(), 10, "each claim needs servers");
    tallies.retain(|(claim, percent), (count, wrong)| {
        let right = *count - wrong.len();
        println!(
            "{claim}: {right} of {count} ({:.1} %)",
            100.0 * right as f64 / *count as f64
        );
        100 * right < percent * *count
    });
    assert!(
        tallies.is_empty(),
        "failing claims with their seeds: {tallies:?}"
    );
}
