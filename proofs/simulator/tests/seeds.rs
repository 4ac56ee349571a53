//! Tests of whole runs: a hundred seeds, the same seed twice, and a failure made smaller.
#![allow(clippy::unwrap_used, reason = "tests may stop at the first surprise")]

use std::ops::ControlFlow;
use std::time::Duration;

use telegraft_simulator::fault::{Fault, Mistake};
use telegraft_simulator::judge::Violation;
use telegraft_simulator::plan::Plan;
use telegraft_simulator::report::Totals;
use telegraft_simulator::rule::Rule;
use telegraft_simulator::run::run;
use telegraft_simulator::seed_runner::{Options, run_all, run_seed};
use telegraft_simulator::shrink::shrink;

fn totals(seeds: std::ops::Range<u64>, nodes: u64, twice: bool) -> Totals {
    let options = Options {
        seeds,
        nodes,
        threads: 2,
        twice,
    };
    let mut totals = Totals::new();
    run_all(&options, |report| {
        totals.add(&report);
        ControlFlow::Continue(())
    });
    println!("{}", totals.text(Duration::from_secs(1), 2));
    totals
}

/// The rarest situations occur in about 3 % of the seeds. So after a change of the replicas' timing, these seeds may miss one by
/// chance. Take others only if `scripts/simulate --seeds 0..5000` shows that it has not become rarer.
#[test]
#[ignore = "slow: CI runs it"]
fn a_hundred_seeds_break_nothing_and_see_everything() {
    let totals = totals(100..200, 5, false);
    assert!(totals.failures.is_empty(), "{:#?}", totals.failures);
    assert_eq!(totals.too_rare(), Vec::<&str>::new());
    assert!(totals.fewest_operations >= 2_000);
    assert!(totals.virtual_s >= 30.0 * 100.0);
    assert!(totals.faults.values().sum::<u64>() >= 1_000);
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_seed_always_gives_the_same_trace() {
    for nodes in [3, 5, 7] {
        let totals = totals(500..503, nodes, true);
        assert!(totals.failures.is_empty(), "{:#?}", totals.failures);
    }
    let hash = |seed| run(&Plan::draw(seed, 3), false).hash;
    assert_ne!(hash(1), hash(2), "another seed is another story");
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_seed_with_a_mistake_always_gives_the_same_trace() {
    for mistake in [
        Mistake::RestartLastVoter,
        Mistake::RestoreOlderCopy,
        Mistake::AddStranger,
        Mistake::Recover { catching_up: true },
    ] {
        let seed = (0..100).find(|seed| {
            let mut faults = Plan::draw(*seed, 3).faults.into_iter();
            faults.any(|due| due.fault == Fault::Mistake(mistake))
        });
        let report = run_seed(seed.unwrap(), 3, true);
        assert_eq!(report.violation, None, "{mistake:?}");
    }
}

/// The command that repeats a failure names the nodes that its run had.
#[test]
fn a_plan_with_fewer_nodes_is_drawn_again_from_their_number() {
    let plans = (0..200).map(|seed| Plan::draw(seed, 5));
    let smaller: Vec<Plan> = plans.filter(|plan| plan.nodes < 5).collect();
    for nodes in 1..=3 {
        assert!(smaller.iter().any(|plan| plan.nodes == nodes), "{nodes}");
    }
    for plan in smaller {
        assert_eq!(Plan::draw(plan.seed, plan.nodes), plan);
    }
}

#[test]
fn a_failure_is_made_smaller_to_what_it_needs() {
    let mut plans = (0..100).map(|seed| Plan::draw(seed, 5));
    let plan = plans.find(|plan| plan.nodes == 5).unwrap();
    let needed = (plan.faults[3].clone(), plan.faults[6].clone());
    let violation = Violation {
        broken: Rule::Heals.broken("made up"),
        at: Duration::from_secs(20),
    };
    // The failure needs two faults, one client, and nine seconds.
    let fails = |plan: &Plan| {
        let has = |due| plan.faults.contains(due);
        let broken = has(&needed.0)
            && has(&needed.1)
            && plan.clients.iter().any(|client| client.number == 4)
            && plan.length >= Duration::from_secs(9);
        broken.then(|| violation.clone())
    };
    let small = shrink(&plan, &violation, 500, fails);
    assert_eq!(small.plan.faults, [needed.0.clone(), needed.1.clone()]);
    assert_eq!(small.plan.clients.len(), 1);
    assert_eq!(small.plan.nodes, 3);
    assert!(small.plan.length < Duration::from_secs(11));
    assert!(small.tries <= 500);
    // Without any tries, the plan stays as it is.
    let same = shrink(&plan, &violation, 0, fails);
    assert_eq!(same.plan, plan);
}

#[test]
fn a_story_tells_faults_roles_and_calls() {
    let mut plan = Plan::draw(3, 3);
    plan.faults.truncate(2);
    plan.length = Duration::from_secs(8);
    plan.operations = 0;
    let report = run(&plan, true);
    assert_eq!(report.violation, None);
    let story = report.story.join("\n");
    for words in [
        "FAULT",
        "is Leader in term",
        "asks node",
        "all faults are over",
    ] {
        assert!(story.contains(words), "{words}");
    }
}

/// These seeds failed when a replica could not answer a leader or candidate that its log did not list.
#[test]
fn a_replica_answers_a_member_that_it_does_not_know_of() {
    for seed in [15_181, 26_094, 63_239] {
        let plan = Plan::draw_without_scenario(seed, 5);
        assert!(plan.operator.is_some(), "seed {seed} has another plan now");
        assert_eq!(run(&plan, false).violation, None, "seed {seed}");
    }
}

/// All disks fill behind a leader with a slow one. Its checkpoint then waits for entries that find no free space.
#[test]
#[ignore = "slow: CI runs it"]
fn full_disks_are_freed_although_the_leader_lags() {
    let plan = Plan::draw(4_834, 5);
    assert!(plan.disk_bytes.is_some(), "the seed has another plan now");
    assert_eq!(run(&plan, false).violation, None);
}

/// The leader's disk is small and slow, but no single write takes as long as a stall.
#[test]
#[ignore = "slow: CI runs it"]
fn a_leader_gives_way_if_its_disk_holds_writes_up_again_and_again() {
    let plan = Plan::draw(1_125, 3);
    assert!(plan.disk_bytes.is_some(), "the seed has another plan now");
    assert_eq!(run(&plan, false).violation, None);
}

/// The leader removes itself just as the operator wants to restore its only follower. No protocol survives that restore.
#[test]
fn no_copy_is_restored_under_a_leader_that_leaves() {
    assert_eq!(run(&Plan::draw(1_914, 5), false).violation, None);
}

/// In this seed, a follower's disk hangs before its new term is durable, and then its leader is cut off.
#[test]
fn a_follower_that_cannot_campaign_ends_its_subscriptions() {
    assert_eq!(run_seed(728, 3, false).violation, None);
}
