//! Tests that the search merges only states that behave alike: replicas with the same fingerprint, worlds with
//! the same hash (which differ in the replicas' ids), and worlds that differ only in spent packets.

use std::collections::{BTreeSet, HashMap, HashSet};

use stateright::Model;
use telegraft_raft::NodeId;

use crate::bounds::Bounds;
use crate::explorer::Explorer;
use crate::input::Input;
use crate::names::{MAX_NAMINGS, mix};
use crate::packet::Packet;
use crate::replica::{Outcome, Replica};
use crate::view::place;
use crate::world::{Action, World};

/// Bounds that allow every kind of event. An exhaustive search within them would take too long for a test.
fn many_bounds() -> Vec<Bounds> {
    let all = Bounds {
        commands: 2,
        crashes: 2,
        heartbeats: 2,
        losses: 2,
        transfers: 1,
        ..Bounds::new(3, 3)
    };
    vec![
        all,
        Bounds {
            checkpoints: 2,
            ..all
        },
        Bounds {
            every_message: true,
            single_entries: true,
            ..all
        },
        Bounds {
            duplicates: Some(2),
            ..all
        },
        Bounds {
            heartbeats: 0,
            duplicates: Some(2),
            reads: 2,
            ..all
        },
    ]
}

/// A random path from the start, until no step is left or it has the maximum length.
struct Walk<'e> {
    explorer: &'e Explorer,
    world: World,
    draw: u64,
    steps_left: usize,
}

/// Nearly all paths use up their bounds in fewer steps.
const MAX_STEPS: usize = 150;

impl<'e> Walk<'e> {
    fn new(explorer: &'e Explorer, seed: u64) -> Self {
        Walk {
            explorer,
            world: explorer.init_states().remove(0),
            draw: mix(seed),
            steps_left: MAX_STEPS,
        }
    }
}

impl Iterator for Walk<'_> {
    /// The world before the step, the action, and the world after it.
    type Item = (World, Action, World);

    fn next(&mut self) -> Option<Self::Item> {
        self.steps_left = self.steps_left.checked_sub(1)?;
        let mut actions = Vec::new();
        self.explorer.actions(&self.world, &mut actions);
        while !actions.is_empty() {
            self.draw = mix(self.draw);
            let drawn = usize::try_from(self.draw % actions.len() as u64).expect("it is small");
            let action = actions.swap_remove(drawn);
            if let Some(after) = self.explorer.next_state(&self.world, action) {
                assert!(after.broken.is_none(), "{action:?}: {:?}", after.broken);
                let before = std::mem::replace(&mut self.world, after.clone());
                return Some((before, action, after));
            }
        }
        None
    }
}

/// Returns the place of the replica at which an action happens, and the input.
fn input_of(explorer: &Explorer, action: Action) -> (usize, Input) {
    match action {
        Action::Happen(at, input) => (at.into(), input),
        Action::Deliver(packet) | Action::Duplicate(packet) => {
            let to = explorer.packets.get(packet).to;
            (place(to), Input::Deliver(packet))
        }
        Action::Lose(packet) => {
            let packet = explorer.packets.get(packet);
            let to = u8::try_from(packet.to).expect("ids are small");
            (place(packet.from), Input::MessageLost(to))
        }
    }
}

/// The search remembers the outcome of a step for all replicas with the same fingerprint. Replicas that run the
/// whole path themselves, with their own clocks and batch numbers, must take the same steps.
#[test]
#[ignore = "slow: CI runs it"]
fn replicas_with_the_same_fingerprint_behave_alike() {
    for bounds in many_bounds() {
        let explorer = Explorer::new(bounds).expect("the bounds are fine");
        let mut steps = 0;
        for seed in 0..400 {
            let ids = 1..=bounds.nodes as NodeId;
            let mut own: Vec<Replica> = ids
                .map(|id| Replica::fresh(id, &bounds, &explorer.namings))
                .collect();
            for (before, action, _) in Walk::new(&explorer, seed) {
                let (at, input) = input_of(&explorer, action);
                let Outcome::Step {
                    next,
                    sent,
                    answered,
                    ..
                } = explorer.outcome(before.replicas[at], input)
                else {
                    unreachable!("the path continues");
                };
                let step = own[at].step(input, &explorer);
                let step = step.expect("the remembered step broke no rule");
                let identity = explorer.replicas.get(*next).identity(&bounds);
                assert_eq!(
                    step.replica.identity(&bounds),
                    identity,
                    "{bounds}, seed {seed}, {action:?}"
                );
                let packets: BTreeSet<u32> = step
                    .sent
                    .iter()
                    .map(|envelope| {
                        let (from, to) = (own[at].id(), envelope.to);
                        let message = &envelope.message;
                        let (hash, _) =
                            Packet::hashes(from, to, message, &bounds, &explorer.namings);
                        let unknown = || panic!("{bounds}, seed {seed}: {message:?} is new");
                        explorer.packets.number_of(hash, unknown)
                    })
                    .collect();
                let remembered: BTreeSet<u32> = sent.iter().copied().collect();
                assert_eq!(packets, remembered, "{bounds}, seed {seed}, {action:?}");
                assert_eq!(step.answered[..], answered[..], "{bounds}, seed {seed}");
                own[at] = step.replica;
                steps += 1;
            }
        }
        // Otherwise the search remembered nothing.
        let replicas = explorer.replicas.len();
        assert!(
            steps > 2 * replicas,
            "{bounds}: {steps} steps, {replicas} replicas"
        );
    }
}

/// The hashes of all worlds that follow a world.
fn successors(explorer: &Explorer, world: &World) -> BTreeSet<u64> {
    let mut actions = Vec::new();
    explorer.actions(world, &mut actions);
    let next = actions.into_iter();
    next.filter_map(|action| explorer.next_state(world, action))
        .map(|next| next.fingerprint)
        .collect()
}

#[test]
#[ignore = "slow: CI runs it"]
fn worlds_with_the_same_hash_have_the_same_successors() {
    for bounds in many_bounds() {
        let explorer = Explorer::new(bounds).expect("the bounds are fine");
        let mut known: HashMap<u64, (World, BTreeSet<u64>)> = HashMap::new();
        let mut compared = 0;
        for seed in 0..300 {
            for (_, action, world) in Walk::new(&explorer, seed) {
                let Some((other, lead_to)) = known.get(&world.fingerprint) else {
                    let lead_to = successors(&explorer, &world);
                    known.insert(world.fingerprint, (world, lead_to));
                    continue;
                };
                if (other.replicas, &other.network) != (world.replicas, &world.network) {
                    let lead_to_here = successors(&explorer, &world);
                    assert_eq!(*lead_to, lead_to_here, "{bounds}, seed {seed}, {action:?}");
                    compared += 1;
                }
            }
        }
        assert!(compared > 300, "{bounds}: {compared} worlds were compared");
    }
}

/// Searches all states, and returns their number and the hashes of the combined states of the replicas, without
/// packets.
///
/// It also leaves out the messages that wait for a disk. Only one of each kind waits for each peer, so the answer
/// to a spent packet may replace a waiting message. That message then counts as lost, as any packet may be.
fn states_without_packets(bounds: Bounds, keeps_spent: bool) -> (usize, HashSet<u64>) {
    let mut explorer = Explorer::new(bounds).expect("the bounds are fine");
    explorer.keeps_spent = keeps_spent;
    let fingerprint = |world: &World| {
        let replicas = world.replicas.map(|replica| {
            let replica = explorer.replicas.get(replica);
            replica.fingerprints_without_held(&bounds, &explorer.namings)
        });
        explorer.fingerprint(world, replicas.each_ref(), &[0; MAX_NAMINGS])
    };
    let mut open = explorer.init_states();
    let mut seen: HashSet<u64> = open.iter().map(|world| world.fingerprint).collect();
    let mut found = HashSet::new();
    while let Some(world) = open.pop() {
        found.insert(fingerprint(&world));
        let mut actions = Vec::new();
        explorer.actions(&world, &mut actions);
        for action in actions {
            if let Some(next) = explorer.next_state(&world, action)
                && seen.insert(next.fingerprint)
            {
                open.push(next);
            }
        }
    }
    (seen.len(), found)
}

/// Checks that the replicas reach the same states with and without spent packets.
fn spent_packets_change_nothing(bounds: Bounds) {
    let (all, with_spent) = states_without_packets(bounds, true);
    let (fewer, found) = states_without_packets(bounds, false);
    println!("{bounds}: {all} worlds, {fewer} without spent packets");
    // With crashes there may even be more worlds, because a replica sends again what it has forgotten.
    assert_ne!(fewer, all, "{bounds}: no packet was spent");
    let missed = with_spent.difference(&found).count();
    let more = found.difference(&with_spent).count();
    assert_eq!((missed, more), (0, 0), "{bounds}: of {}", with_spent.len());
}

#[test]
#[ignore = "slow: CI runs it"]
fn removing_spent_packets_loses_no_state() {
    let one_term = Bounds::new(2, 1);
    let two_terms = Bounds::new(2, 2);
    for bounds in [
        Bounds {
            commands: 1,
            crashes: 1,
            ..one_term
        },
        two_terms,
        Bounds {
            checkpoints: 1,
            ..two_terms
        },
        Bounds {
            checkpoints: 1,
            ..Bounds::new(3, 1)
        },
        Bounds {
            commands: 1,
            crashes: 1,
            ..two_terms
        },
        Bounds {
            crashes: 1,
            duplicates: Some(1),
            ..two_terms
        },
        Bounds {
            reads: 1,
            duplicates: Some(0),
            ..two_terms
        },
        Bounds {
            crashes: 1,
            ..Bounds::new(3, 1)
        },
    ] {
        spent_packets_change_nothing(bounds);
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn removing_spent_packets_loses_no_state_with_every_message() {
    spent_packets_change_nothing(Bounds {
        every_message: true,
        ..Bounds::new(2, 2)
    });
}
