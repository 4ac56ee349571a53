//! Runs the real core once for each of its states and inputs, and remembers the outcome.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use crate::bounds::{Bounds, BoundsError};
use crate::checkpoint::Checkpoint;
use crate::coverage::CoverageGoal;
use crate::input::Input;
use crate::names::Namings;
use crate::packet::Packet;
use crate::replica::{Outcome, Replica};
use crate::table::Table;
use crate::view::View;
use crate::world::World;

/// The model that stateright searches: the real core within bounds.
#[derive(Debug)]
pub struct Explorer {
    pub(crate) bounds: Bounds,
    pub(crate) namings: Namings,
    pub(crate) replicas: Table<Replica>,
    pub(crate) packets: Table<Packet>,
    pub(crate) checkpoints: Table<Checkpoint>,
    outcomes: Table<Outcome>,
    /// Whether the search must stop.
    pub(crate) stopped: AtomicBool,
    /// Whether the search left out states with more than [`MAX_WRITES`](crate::bounds::MAX_WRITES) open writes.
    pub(crate) cut: AtomicBool,
    /// Whether to keep spent packets, to compare both searches.
    #[cfg(test)]
    pub(crate) keeps_spent: bool,
    /// A bit for each [`CoverageGoal`].
    goals: AtomicU32,
}

impl Explorer {
    /// An exploration within these bounds.
    ///
    /// # Errors
    /// It does not support these bounds.
    pub fn new(bounds: Bounds) -> Result<Self, BoundsError> {
        bounds.check()?;
        Ok(Explorer {
            bounds,
            // Replicas that join or leave are not alike.
            namings: Namings::new(if bounds.changes > 0 { 1 } else { bounds.nodes }),
            replicas: Table::default(),
            packets: Table::default(),
            checkpoints: Table::default(),
            outcomes: Table::default(),
            stopped: AtomicBool::new(false),
            cut: AtomicBool::new(false),
            #[cfg(test)]
            keeps_spent: false,
            goals: AtomicU32::new(0),
        })
    }

    pub(crate) fn goals(&self) -> Vec<CoverageGoal> {
        let seen = self.goals.load(Ordering::Relaxed);
        let goals = CoverageGoal::ALL.iter().copied();
        goals.filter(|goal| seen & goal.bit() != 0).collect()
    }

    pub(crate) fn see(&self, goal: CoverageGoal) {
        // Most goals are known already, and reading first does not slow down other threads.
        if self.goals.load(Ordering::Relaxed) & goal.bit() == 0 {
            self.goals.fetch_or(goal.bit(), Ordering::Relaxed);
        }
    }

    pub(crate) fn view(&self, replica: u32) -> &View {
        &self.replicas.get(replica).view
    }

    pub(crate) fn last_term(&self) -> u8 {
        u8::try_from(self.bounds.terms).expect("bounds are small")
    }

    pub(crate) fn replica(&self, world: &World, at: usize) -> &Replica {
        self.replicas.get(world.replicas[at])
    }

    /// Returns the outcome of an input to a replica. Runs the real core only the first time.
    pub(crate) fn outcome(&self, replica: u32, input: Input) -> &Outcome {
        let before = self.replicas.get(replica);
        let number = before.outcome(input, || {
            let outcome = self.run(before, input);
            let hash = u128::from(replica) << 64 | u128::from(input.code());
            self.outcomes.number_of(hash, || outcome)
        });
        self.outcomes.get(number)
    }

    fn run(&self, before: &Replica, input: Input) -> Outcome {
        match before.step(input, self) {
            Ok(step) => {
                let from = before.id();
                let mut sent: Vec<u32> = step
                    .sent
                    .into_iter()
                    .map(|envelope| {
                        let (to, message) = (envelope.to, envelope.message);
                        let (identity, fingerprints) =
                            Packet::hashes(from, to, &message, &self.bounds, &self.namings);
                        self.packets.number_of(identity, || Packet {
                            from,
                            to,
                            message,
                            fingerprints,
                        })
                    })
                    .collect();
                sent.sort_unstable();
                sent.dedup();
                let replica = step.replica;
                Outcome::Step {
                    next: self
                        .replicas
                        .number_of(replica.identity(&self.bounds), || replica),
                    sent: sent.into(),
                    answered: step.answered.into(),
                    goals: step.goals.into(),
                }
            }
            Err((rule, text)) => Outcome::Broken { rule, text },
        }
    }
}
