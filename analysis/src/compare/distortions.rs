//! Warns about the compared values that a report would mark. The warnings change no value. A
//! disturbed baseline also makes a check for regressions incomplete.

use telegraft_formats::results::cause::Cause;

use super::comparison::Comparison;
use crate::groups::distortion::Distortion;
use crate::groups::disturbance::DisturbanceKind;
use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by};
use crate::prose::join_non_empty;
use crate::report::document::Doubt;

/// Returns the distortions of the included ones among `runs`, because only these are compared. It
/// leaves out those that the warnings on the runs' causes name. `groups` cover the whole result.
pub(super) fn of_included_runs(runs: &[&Run], groups: &[Group<'_>]) -> Vec<Distortion> {
    let mut distortions = marks(runs, groups);
    let causes: Vec<Cause> = runs.iter().flat_map(|run| run.causes()).collect();
    distortions.retain(|distortion| !causes.iter().any(|cause| names(*cause, *distortion)));
    distortions
}

/// Returns the disturbances for which a report marks the included ones among `runs`.
pub(super) fn disturbances(runs: &[&Run], groups: &[Group<'_>]) -> Vec<DisturbanceKind> {
    let marks = marks(runs, groups).into_iter();
    let kinds = marks.filter_map(|mark| match mark {
        // A check also compares the trials without stalls. A ramp is how the system behaves.
        Distortion::Disturbance(DisturbanceKind::Stall | DisturbanceKind::Ramp) => None,
        Distortion::Disturbance(kind) => Some(kind),
        _ => None,
    });
    kinds.collect()
}

fn marks(runs: &[&Run], groups: &[Group<'_>]) -> Vec<Distortion> {
    let is_compared =
        |run: &&Run| run.is_included() && runs.iter().any(|own| std::ptr::eq(*own, *run));
    let mut distortions = Vec::new();
    for group in groups {
        let compared: Vec<&Run> = group.runs.iter().copied().filter(is_compared).collect();
        if !compared.is_empty() {
            distortions.extend(group.part(compared).distortions());
        }
    }
    distinct(distortions)
}

/// Whether the warning on `cause` tells of `distortion`.
fn names(cause: Cause, distortion: Distortion) -> bool {
    match distortion {
        Distortion::Overload | Distortion::OverloadedTrials => matches!(cause, Cause::Overload(_)),
        Distortion::Disturbance(kind) => DisturbanceKind::from_cause(cause) == Some(kind),
        _ => false,
    }
}

impl Comparison {
    /// Returns the doubts on both sides of all pairs, except for stalls that the comparison counts.
    pub(super) fn doubts_of_pairs(&self) -> Vec<(&'static str, Doubt)> {
        let mut found = Vec::new();
        for (index, pair) in self.pairs.iter().enumerate() {
            let stalls = self.stalls.iter().find(|stalls| stalls.pair == index);
            for (at, side) in self.letters.into_iter().enumerate() {
                let counts_stalls = stalls.is_some_and(|stalls| stalls.sides[at].stalled > 0);
                for doubt in pair.doubts[at].iter().cloned() {
                    let is_stall =
                        doubt.distortion == Distortion::Disturbance(DisturbanceKind::Stall);
                    if !(is_stall && counts_stalls) {
                        found.push((side, doubt));
                    }
                }
            }
        }
        found
    }

    /// Gives each reason with its configurations: `lost quorum: failover, telegraft ×3 (A, C)`.
    pub(super) fn distortion_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for same_reason in grouped_by(&self.doubts, |(_, doubt)| doubt.distortion.to_string()) {
            let (_, first) = same_reason[0];
            let configurations = grouped_by(same_reason, |(_, doubt)| &doubt.subject);
            let names = configurations.iter().map(|sides| {
                let (_, doubt) = sides[0];
                let mut letters = distinct(sides.iter().map(|(letter, _)| *letter));
                // AA follows Z.
                letters.sort_by_key(|letter| (letter.len(), *letter));
                doubt.subject.clone() + &self.side_suffix(&letters.join(", "))
            });
            warnings.push(format!(
                "{}: {}",
                first.distortion,
                join_non_empty(names, "; ")
            ));
        }
        warnings
    }
}
