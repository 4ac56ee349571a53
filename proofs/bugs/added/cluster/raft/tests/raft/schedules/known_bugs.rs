//! The schedules find each known bug of the core.

use telegraft_raft::known_bugs::set_for_thread;

use super::judge::Violation;
use super::plan::Plan;
use super::world;

/// How many schedules to try for a bug. Ten are enough, and the rest is a margin for changes of the schedules.
const MAX_SCHEDULES: u64 = 200;

/// The known bugs of the core. The others are in its driver, the log, the chat or HTTP.
const CORE_BUGS: &[&str] = &[
    "vote-before-durable",
    "vote-forgotten-on-restart",
    "two-votes-in-a-term",
    "vote-without-comparing-logs",
    "no-pre-vote",
    "no-check-quorum",
    "no-promise-to-leader",
    "no-promise-after-restart",
    "quorum-one-short",
    "old-term-committed-by-counting",
    "leader-counts-itself-early",
    "acknowledged-before-durable",
    "superseded-suffix-acknowledged",
    "matching-entries-cut",
    "commit-beyond-match",
    "lease-too-long",
    "lease-from-answer",
    "lease-kept-after-handover",
    "read-without-round",
    "read-joins-open-round",
    "read-before-noop",
    "follower-reads-own-commit",
    "read-question-reused",
    "round-of-earlier-term",
];

/// Returns the seed of the first schedule that fails with the bug, and why.
fn first_failure(bug: &'static str) -> Option<(u64, Violation)> {
    set_for_thread(Some(bug));
    (0..MAX_SCHEDULES).find_map(|seed| {
        let violation = world::run(&Plan::new(seed, None), None).err()?;
        Some((seed, violation))
    })
}

#[test]
fn schedules_find_every_known_bug_of_the_core() {
    let mut missed = Vec::new();
    for bug in CORE_BUGS {
        match first_failure(bug) {
            Some((seed, violation)) => println!("{bug}: seed {seed}: {violation}"),
            None => missed.push(bug),
        }
    }
    assert!(missed.is_empty(), "not found: {missed:?}");
}
