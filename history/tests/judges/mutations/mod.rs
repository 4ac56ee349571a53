//! Changes one fact in large good histories.
//!
//! Every mutation is a violation by construction: with the help of the true log, it finds a place
//! where the change contradicts another fact in the history. The checker must find the violation
//! and name it. Each mutation lists the rules that it breaks by their definitions, and the checker
//! must name one of these.

mod inboxes;
mod reads;
mod sends;

use rand::SeedableRng;
use rand::rngs::StdRng;
use telegraft_history::Rule;

use crate::compare::explain;
use crate::facts::Facts;
use crate::story::Story;
use crate::world::{self, Size};
use crate::{HISTORIES, histories};

type Change = fn(&mut Story, &Facts, &mut StdRng) -> bool;

/// A way to change one fact, and the rules that this breaks.
struct Mutation(&'static str, Change, &'static [Rule]);

const MUTATIONS: [Mutation; 33] = [
    // No answer shows the message's log index, so the answers contradict each other and none is
    // known to be the wrong one. The name of the violation depends on the kinds of these answers.
    Mutation(
        "unknown not shown",
        reads::unknown_not_shown,
        &[
            Rule::PageShort,
            Rule::NotAPrefix,
            Rule::BackwardsRead,
            Rule::InboxOrder,
        ],
    ),
    Mutation(
        "read shows a later send",
        reads::shows_later_send,
        &[Rule::FutureRead],
    ),
    Mutation(
        "applied index of the future",
        reads::applied_index_of_the_future,
        &[Rule::FutureRead, Rule::AppliedIndex],
    ),
    Mutation(
        "wrong seq",
        sends::wrong_seq,
        &[Rule::OrderConflict, Rule::Duplicate, Rule::Gap],
    ),
    Mutation(
        "log indexes swapped",
        sends::log_indexes_swapped,
        &[Rule::OrderConflict],
    ),
    Mutation(
        "log against time",
        sends::log_against_time,
        &[Rule::RealTimeOrder],
    ),
    Mutation(
        "same log index",
        sends::same_log_index,
        &[Rule::OrderConflict],
    ),
    Mutation(
        "acknowledged earlier",
        sends::acknowledged_earlier,
        &[Rule::RealTimeOrder],
    ),
    Mutation(
        "sent later",
        sends::sent_later,
        &[Rule::RealTimeOrder, Rule::FutureRead],
    ),
    Mutation(
        "failed is visible",
        sends::failed_is_visible,
        &[Rule::FailedAppeared],
    ),
    Mutation(
        "acknowledged, never there",
        sends::acknowledged_but_never_there,
        &[Rule::Lost, Rule::StaleRead],
    ),
    Mutation("lost", reads::lost, &[Rule::Lost, Rule::StaleRead]),
    Mutation(
        "hole in the final read",
        reads::hole_in_the_final_read,
        &[Rule::Gap],
    ),
    Mutation("first missing", reads::first_missing, &[Rule::Gap]),
    Mutation(
        "hole in a local read",
        reads::hole_in_a_local_read,
        &[Rule::Gap, Rule::NotAPrefix],
    ),
    Mutation(
        "values swapped",
        reads::values_swapped,
        &[Rule::Duplicate, Rule::OrderConflict, Rule::NotAPrefix],
    ),
    Mutation(
        "local read no prefix",
        reads::local_no_prefix,
        &[Rule::Duplicate, Rule::OrderConflict, Rule::NotAPrefix],
    ),
    Mutation(
        "message doubled",
        reads::message_doubled,
        &[Rule::Duplicate],
    ),
    Mutation("unknown twice", reads::unknown_twice, &[Rule::Duplicate]),
    Mutation("never sent", reads::never_sent, &[Rule::Phantom]),
    Mutation(
        "stale by one",
        reads::stale_by_one,
        &[Rule::StaleRead, Rule::Lost],
    ),
    Mutation("page short", reads::page_short, &[Rule::PageShort]),
    Mutation(
        "from the future",
        reads::from_the_future,
        &[Rule::FutureRead],
    ),
    Mutation(
        "applied index too low",
        reads::applied_index_too_low,
        &[Rule::AppliedIndex],
    ),
    Mutation(
        "applied index stale",
        reads::applied_index_stale,
        &[Rule::StaleRead, Rule::AppliedIndex],
    ),
    Mutation("backwards", reads::backwards, &[Rule::BackwardsRead]),
    Mutation(
        "inbox misses one",
        inboxes::misses_one,
        &[Rule::InboxMissing],
    ),
    Mutation(
        "inbox order swapped",
        inboxes::order_swapped,
        &[Rule::InboxOrder],
    ),
    Mutation(
        "inbox doubled",
        inboxes::doubled,
        &[Rule::Duplicate, Rule::InboxOrder],
    ),
    Mutation(
        "inbox before its cursor",
        inboxes::before_its_cursor,
        &[Rule::InboxOrder],
    ),
    Mutation("page long", reads::page_long, &[Rule::PageLong]),
    Mutation(
        "min_index missed",
        reads::min_index_missed,
        &[Rule::AppliedIndex],
    ),
    Mutation("digest changed", inboxes::digest_changed, &[Rule::Digest]),
];

/// The number of operations of each mutated story; after the last one it starts again. Most are small.
const OPERATIONS: [usize; 8] = [500, 500, 700, 500, 1_000, 500, 2_000, 5_000];
/// The number of mutants of each kind that a small story gets; larger ones get fewer.
const MUTANTS: usize = 5;
/// The least number of mutants of each kind, over all stories.
const LEAST: usize = 12;

/// Returns more seeds if more histories are requested.
fn seeds() -> std::ops::Range<u64> {
    0..(OPERATIONS.len() * (histories() / HISTORIES).max(1)) as u64
}

pub(crate) fn story(seed: u64) -> Story {
    let operations = OPERATIONS[seed as usize % OPERATIONS.len()];
    world::good(seed, Size::drawn(seed, operations))
}

/// Returns a story with one mutation of this name, or none if the story has no place for it.
pub(crate) fn mutant(name: &str, seed: u64, position: u64) -> Option<Story> {
    let Mutation(_, change, _) = MUTATIONS.iter().find(|m| m.0 == name).expect("a mutation");
    let mut story = story(seed);
    let facts = Facts::of(&story);
    let rng = &mut StdRng::seed_from_u64(seed << 16 | position);
    change(&mut story, &facts, rng).then_some(story)
}

#[test]
fn large_good_histories_are_consistent() {
    for seed in seeds() {
        let verdict = story(seed).verdict();
        assert!(
            verdict.is_consistent(),
            "seed {seed}: {}",
            explain(&verdict)
        );
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn every_mutation_is_caught_and_named() {
    let mut made = [0; MUTATIONS.len()];
    let mut missed = Vec::new();
    for seed in seeds() {
        let good = story(seed);
        let facts = Facts::of(&good);
        let operations = OPERATIONS[seed as usize % OPERATIONS.len()];
        let positions = (OPERATIONS[0] * MUTANTS / operations).max(1);
        for (kind, Mutation(name, change, rules)) in MUTATIONS.iter().enumerate() {
            for position in 0..positions as u64 {
                let rng = &mut StdRng::seed_from_u64(seed << 16 | position);
                let mut bad = good.clone();
                if !change(&mut bad, &facts, rng) {
                    continue;
                }
                made[kind] += 1;
                let verdict = bad.verdict();
                let named = |rule: &Rule| verdict.violated.contains_key(rule.name());
                if !rules.iter().any(named) {
                    missed.push(format!(
                        "seed {seed}, position {position}: {name:?} should break one of {rules:?}: {}",
                        explain(&verdict)
                    ));
                }
            }
        }
    }
    assert!(missed.is_empty(), "{}", missed.join("\n"));
    for (Mutation(name, ..), made) in MUTATIONS.iter().zip(made) {
        println!("{name}: {made}");
        assert!(made >= LEAST, "{name}: only {made} mutants were made");
    }
}
