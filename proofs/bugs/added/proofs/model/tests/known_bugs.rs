//! With a known bug of the core, the search finds a way to a broken rule.
//!
//! `proofs/bugs/cargo test -p telegraft-model --test known_bugs`
//!
//! The tables show how many distinct states it visits until then. Breadth first, which finds a shortest
//! way:
//!
//! | bug | within | states |
//! |---|---|---|
//! | vote-before-durable | 2 replicas, 1 term | 2 |
//! | acknowledged-before-durable | 2 replicas, 1 term | 18 |
//! | leader-counts-itself-early | 2 replicas, 1 term | 36 |
//! | quorum-one-short | 3 replicas, 1 term | 75 |
//! | two-votes-in-a-term | 3 replicas, 1 term | 89 |
//! | follower-reads-own-commit | 2 replicas, 1 term, a read | 130 |
//! | vote-forgotten-on-restart | 3 replicas, 1 term, a crash | 172 |
//! | old-term-committed-by-counting | 2 replicas, 2 terms, entries one by one | 337 |
//! | matching-entries-cut | 2 replicas, 1 term, a command | 4 283 |
//! | read-before-noop | 2 replicas, 2 terms, a read | 14 630 |
//! | vote-without-comparing-logs | 3 replicas, 2 terms | 25 308 |
//! | superseded-suffix-acknowledged | 3 replicas, 2 terms, a crash | 98 069 |
//! | commit-beyond-match | 3 replicas, 2 terms, a heartbeat | 58 763 |
//! | round-of-earlier-term | 2 replicas, 2 terms, a read | 6 060 |
//!
//! Depth first, where a breadth-first search would take too long:
//!
//! | bug | within | states |
//! |---|---|---|
//! | read-question-reused | 2 replicas, 1 term, a command, 2 reads, a duplicate | 25 834 |
//! | read-without-round | 3 replicas, 2 terms, a read | 2 293 024 |
//! | read-joins-open-round | 3 replicas, 2 terms, a read | 3 261 816 |
//!
//! The last two need three replicas, because the others must elect a new leader while the old one still
//! believes that it leads. Of two replicas, the old leader would have to vote itself. Bugs of leases and
//! promises need clocks, which the model does not have. The simulator finds those.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use std::ops::ControlFlow;

use telegraft_raft::known_bugs::set_for_thread;
use telegraft_model::{Bounds, Explorer, Limits, Order, Rule, search};

/// Several times what any of the searches needs.
const MAX_STATES: usize = 10_000_000;

/// Searches breadth first for a way to break `rule`.
fn breaks(bug: &'static str, rule: Rule, bounds: Bounds) {
    breaks_in_order(Order::BreadthFirst, bug, rule, bounds);
}

fn breaks_in_order(order: Order, bug: &'static str, rule: Rule, bounds: Bounds) {
    let limits = Limits {
        order,
        // One thread visits the same states each time.
        threads: 1,
        max_states: Some(MAX_STATES),
        max_time: None,
        max_memory: None,
    };
    set_for_thread(Some(bug));
    let explorer = Explorer::new(bounds).unwrap();
    let report = search(explorer, &limits, |_| ControlFlow::Continue(()));
    let states = report.progress.unique;
    let Some((broken, way)) = report.broken else {
        panic!("{bug} was not found in {states} states");
    };
    println!("{bug}: {states} states\n{}", way.join("\n"));
    assert_eq!(broken, rule, "{bug}:\n{}", way.join("\n"));
}

#[test]
fn known_bugs_of_elections() {
    let one_term = Bounds::new(3, 1);
    breaks("vote-before-durable", Rule::DurableTerm, Bounds::new(2, 1));
    breaks("two-votes-in-a-term", Rule::OneVote, one_term);
    let crash = Bounds {
        crashes: 1,
        ..one_term
    };
    breaks("vote-forgotten-on-restart", Rule::OneVote, crash);
    breaks(
        "vote-without-comparing-logs",
        Rule::LeaderCompleteness,
        Bounds::new(3, 2),
    );
}

#[test]
fn known_bugs_of_commitment() {
    breaks("quorum-one-short", Rule::DurableCommit, Bounds::new(3, 1));
    breaks(
        "leader-counts-itself-early",
        Rule::DurableCommit,
        Bounds::new(2, 1),
    );
    breaks(
        "acknowledged-before-durable",
        Rule::DurableAcknowledgement,
        Bounds::new(2, 1),
    );
    let single_entries = Bounds {
        single_entries: true,
        ..Bounds::new(2, 2)
    };
    breaks(
        "old-term-committed-by-counting",
        Rule::OwnTermCommit,
        single_entries,
    );
    let command = Bounds {
        commands: 1,
        ..Bounds::new(2, 1)
    };
    breaks("matching-entries-cut", Rule::DurableCommit, command);
}

#[test]
fn known_bug_of_late_completions() {
    let crash = Bounds {
        crashes: 1,
        ..Bounds::new(3, 2)
    };
    breaks(
        "superseded-suffix-acknowledged",
        Rule::DurableAcknowledgement,
        crash,
    );
}

#[test]
fn known_bug_of_commit_indexes() {
    let heartbeat = Bounds {
        heartbeats: 1,
        ..Bounds::new(3, 2)
    };
    breaks("commit-beyond-match", Rule::StateMachineSafety, heartbeat);
}

#[test]
fn known_bugs_of_reads() {
    let read = |terms| Bounds {
        reads: 1,
        duplicates: Some(0),
        ..Bounds::new(2, terms)
    };
    breaks("follower-reads-own-commit", Rule::FreshRead, read(1));
    breaks("read-before-noop", Rule::FreshRead, read(2));
    // The leader asserts that no round is answered before it has begun.
    breaks("round-of-earlier-term", Rule::Assertions, read(2));
    let again = Bounds {
        commands: 1,
        reads: 2,
        duplicates: Some(1),
        ..read(1)
    };
    let bug = "read-question-reused";
    breaks_in_order(Order::DepthFirst, bug, Rule::FreshRead, again);
}

/// A deposed leader answers a read. This takes three replicas, so that the other two can elect a leader and
/// commit without it.
fn bug_of_a_deposed_leader(bug: &'static str) {
    let bounds = Bounds {
        reads: 1,
        duplicates: Some(0),
        ..Bounds::new(3, 2)
    };
    breaks_in_order(Order::DepthFirst, bug, Rule::FreshRead, bounds);
}

#[test]
fn known_bug_of_reads_without_a_round() {
    bug_of_a_deposed_leader("read-without-round");
}

#[test]
fn known_bug_of_reads_that_join_an_open_round() {
    bug_of_a_deposed_leader("read-joins-open-round");
}
