//! Counts the faults that were planned, carried out and effective.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::FaultKind;

/// The number of faults of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// The faults in the schedule.
    pub scheduled: u64,
    /// The faults that were carried out. A fault is skipped if no replica is left that it could
    /// hit, or if the load has ended or the run was interrupted before its scheduled time.
    pub done: u64,
    /// The faults whose effect was observed: a process was killed or paused, frames were cut, lost,
    /// delayed, duplicated or reordered, or a replica reported its full disk.
    pub happened: u64,
}

/// The tallies by kind. Kinds that were not asked for have no entry.
pub type Tallies = BTreeMap<FaultKind, Tally>;

/// Returns the kinds that were asked for and never had an effect.
pub fn missing(tallies: &Tallies) -> Vec<FaultKind> {
    let ineffective = tallies.iter().filter(|(_, tally)| tally.happened == 0);
    ineffective.map(|(kind, _)| *kind).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_that_never_had_an_effect_is_missing() {
        let tally = |scheduled, done, happened| Tally {
            scheduled,
            done,
            happened,
        };
        let tallies = Tallies::from([
            (FaultKind::Kill, tally(3, 2, 2)),
            (FaultKind::Loss, tally(2, 2, 0)),
            (FaultKind::DiskFull, tally(1, 0, 0)),
        ]);
        assert_eq!(missing(&tallies), [FaultKind::Loss, FaultKind::DiskFull]);
    }
}
