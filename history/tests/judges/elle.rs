//! The third reference checker: adya, which infers the dependencies of transactions from
//! list-append histories as Elle does, and looks for cycles among these dependencies and real time.
//!
//! # What it finds
//!
//! With one operation in each transaction, and with strict serializability required:
//! - a failed send that appears (G1a), a message that is twice in one list (duplicate-elements),
//!   and two lists of which neither is a prefix of the other (incompatible-order);
//! - reads that are stale or from the future, acknowledged messages that later reads miss, and
//!   messages ordered against real time. These are cycles of dependencies and real-time order, also
//!   across rooms (G0-realtime, G1c-realtime, G-single-realtime).
//!
//! # What it cannot find
//!
//! It cannot find errors in what the export leaves out (see [`telegraft_history::export`]):
//! sequence numbers, and so gaps in them and wrong acknowledgements; log and applied indexes; local
//! reads, inboxes and digests. It ignores messages that were never sent. It notices a lost message
//! only if a later read misses it.
//!
//! # What is compared
//!
//! It must accept every history that the checker accepts. It must find an anomaly in every history
//! that is not linearizable even without the sequence numbers in acknowledgements. Porcupine
//! decides that on exactly the transactions that were exported.

use adya::{Opts, Valid, Workload};
use telegraft_history::{Line, export, parse_line};

use crate::case::{Action, Case, Outcome};
use crate::compare::{explain, made};
use crate::story::Story;

use crate::{generate, histories, mutations, porcupine};

/// Returns the anomalies that adya finds.
fn anomalies(lines: &[u8]) -> Vec<String> {
    let lines = lines.split_inclusive(|byte| *byte == b'\n');
    let lines = lines.map(|line| -> Line { parse_line(line).unwrap() });
    let mut out = Vec::new();
    export::elle(lines, &mut out).unwrap();
    let text = String::from_utf8(out).unwrap();
    let history = adya::History::from_json(&text).unwrap();
    let report = adya::check(&history, Workload::ListAppend, &Opts::default());
    // If it can infer nothing, it reports "unknown", which is not an anomaly.
    if report.valid == Valid::False {
        report.anomaly_types
    } else {
        Vec::new()
    }
}

fn of_story(story: &Story) -> Vec<String> {
    anomalies(story.history().as_bytes())
}

/// Returns the part of a small history that is exported: whole lists, without acknowledged places.
fn exported(case: &Case) -> Case {
    let mut exported = case.clone();
    exported.operations.retain(|o| match &o.action {
        Action::Send { .. } => true,
        Action::Read {
            after,
            limit,
            outcome: Outcome::Ok(page),
            ..
        } => *after == 0 && page.values.len() < *limit as usize,
        Action::Read { .. } => false,
    });
    // The places in a list follow from its order alone.
    for o in &mut exported.operations {
        if let Some((_, _, page)) = o.page_mut() {
            for (seq, (place, _)) in (1..).zip(&mut page.values) {
                *place = seq;
            }
        }
    }
    exported
}

#[test]
#[ignore = "slow: CI runs it"]
fn adya_accepts_what_the_checker_accepts() {
    for seed in 0..histories() as u64 {
        let good = generate::good(seed);
        let drawn = made(seed).map(|(_, case)| case);
        for case in [Some(good), drawn].into_iter().flatten() {
            let found = anomalies(case.jsonl().as_bytes());
            let verdict = case.verdict();
            assert!(
                found.is_empty() || !verdict.is_consistent(),
                "seed {seed}: adya finds {found:?}, the checker nothing\n{}",
                case.jsonl()
            );
        }
    }
}

#[test]
fn adya_finds_what_the_lists_alone_show() {
    let mut bad = 0;
    for seed in 0..histories() as u64 {
        let Some((kind, case)) = made(seed) else {
            continue;
        };
        if porcupine::linearizable_without_acks(&exported(&case)) {
            continue;
        }
        bad += 1;
        assert!(
            !anomalies(case.jsonl().as_bytes()).is_empty(),
            "seed {seed} ({kind}): adya finds nothing\n{}",
            case.jsonl()
        );
        let verdict = case.verdict();
        assert!(
            !verdict.is_consistent(),
            "seed {seed} ({kind}): {}",
            explain(&verdict)
        );
    }
    assert!(bad >= histories() / 10, "{bad} of {} are bad", histories());
}

/// Mutations of large stories that contradict the final reads or the order of real time.
const SEEN: [&str; 8] = [
    "failed is visible",
    "acknowledged, never there",
    "acknowledged earlier",
    "sent later",
    "lost",
    "hole in the final read",
    "message doubled",
    "unknown twice",
];

/// Mutations of facts that a list-append history does not contain.
const UNSEEN: [&str; 8] = [
    "log indexes swapped",
    "log against time",
    "same log index",
    "never sent",
    "applied index too low",
    "inbox misses one",
    "page short",
    "digest changed",
];

#[test]
#[ignore = "slow: CI runs it"]
fn adya_finds_visible_mutations_of_large_stories() {
    let seeds = || 0..4;
    for seed in seeds() {
        let found = of_story(&mutations::story(seed));
        assert!(found.is_empty(), "seed {seed}: {found:?}");
    }
    let mutants = |name| seeds().filter_map(move |seed| mutations::mutant(name, seed, 0));
    for name in SEEN {
        assert!(mutants(name).count() > 0, "{name}");
        for (n, story) in mutants(name).enumerate() {
            assert!(
                !of_story(&story).is_empty(),
                "{name}, mutant {n}: nothing is found"
            );
        }
    }
    for name in UNSEEN {
        assert!(mutants(name).count() > 0, "{name}");
        for (n, story) in mutants(name).enumerate() {
            let found = of_story(&story);
            assert!(found.is_empty(), "{name}, mutant {n}: {found:?}");
        }
    }
}
