//! Plans with something that random faults do not bring about: few voters, or a mistake of the operator.

use std::ops::Range;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::fault::{Fault, Mistake};
use crate::plan::{Due, Plan};

/// Separates these draws from the others of the seed, so that a new scenario changes no other plan.
const STREAM: u64 = 0x5ce0_a210_5ce0_a210;
/// The least number of nodes of which a majority is left without one of them.
const THREE: u64 = 3;

/// Gives some plans a scenario. A plan that already has an operator stays as it is.
pub(crate) fn add(plan: &mut Plan) {
    if plan.operator.is_some() {
        return;
    }
    let rng = &mut StdRng::seed_from_u64(plan.seed ^ STREAM);
    match rng.random_range(0..24) {
        0 => plan.nodes = 1,
        1 => plan.nodes = plan.nodes.min(2),
        _ if plan.nodes < THREE => {}
        2..5 => few_voters(plan, rng),
        5..7 => first_replica_emptied(plan, rng),
        7..10 => {
            plan.nodes = three_or_all(plan, rng);
            make(plan, Mistake::RestoreOlderCopy, 1_000..15_000, rng);
        }
        10..13 => {
            plan.nodes = three_or_all(plan, rng);
            drop_entries_soon(plan, rng);
            let catching_up = rng.random_bool(0.5);
            make(plan, Mistake::Recover { catching_up }, 3_000..15_000, rng);
        }
        13..15 => {
            drop_entries_soon(plan, rng);
            plan.straggler = true;
        }
        _ => {}
    }
    plan.faults.sort_by_key(|due| due.at);
}

/// The operator moves between one, two and three voters.
fn few_voters(plan: &mut Plan, rng: &mut StdRng) {
    plan.nodes = THREE;
    plan.operator = Some(rng.random());
    plan.first_voters = rng.random_range(1..=THREE);
    plan.least_voters = 1;
    for at in [700..10_000, 10_000..22_000] {
        make(plan, Mistake::ChangeWithoutMajority, at.clone(), rng);
        make(plan, Mistake::RestartLastVoter, at, rng);
    }
}

/// The cluster grows from one or two voters. Then its first replica loses its directory.
fn first_replica_emptied(plan: &mut Plan, rng: &mut StdRng) {
    plan.operator = Some(rng.random());
    plan.first_voters = if rng.random_bool(0.75) { 1 } else { 2 };
    make(plan, Mistake::EmptyFirstReplica, 3_000..10_000, rng);
}

fn three_or_all(plan: &Plan, rng: &mut StdRng) -> u64 {
    if rng.random_bool(0.5) {
        THREE
    } else {
        plan.nodes
    }
}

/// Lets a follower need a checkpoint after a short absence.
fn drop_entries_soon(plan: &mut Plan, rng: &mut StdRng) {
    plan.retain_messages = Some(rng.random_range(20..100));
    plan.segment_bytes = 1 << 13;
    plan.follower_patience = Duration::from_millis(rng.random_range(50..1_000));
}

/// Adds a mistake at a time within `at_ms`.
fn make(plan: &mut Plan, mistake: Mistake, at_ms: Range<u64>, rng: &mut StdRng) {
    let fault = Fault::Mistake(mistake);
    plan.faults.push(Due {
        at: Duration::from_millis(rng.random_range(at_ms)),
        length: fault.draw_length(rng),
        fault,
        seed: rng.random(),
    });
}
