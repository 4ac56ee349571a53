//! Warns about the compared values that a report would mark. The warnings change no value and no
//! verdict.

use telegraft_formats::results::cause::Cause;

use super::comparison::Comparison;
use crate::groups::distortion::Distortion;
use crate::groups::disturbance::DisturbanceKind;
use crate::groups::group::Group;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by};
use crate::report::document::Doubt;

/// A doubt on a configuration of one side.
#[derive(Debug)]
pub(super) struct SideDoubt {
    /// The letter of the side.
    pub(super) side: &'static str,
    pub(super) doubt: Doubt,
}

/// Returns the distortions of the included ones among `runs`, because only these are compared. It
/// leaves out those that the warnings on the runs' causes name. `groups` cover the whole result.
pub(super) fn of_included_runs(runs: &[&Run], groups: &[Group<'_>]) -> Vec<Distortion> {
    let is_compared =
        |run: &&Run| run.is_included() && runs.iter().any(|own| std::ptr::eq(*own, *run));
    let mut distortions = Vec::new();
    for group in groups {
        let compared: Vec<&Run> = group.runs.iter().copied().filter(is_compared).collect();
        if !compared.is_empty() {
            distortions.extend(group.part(compared).distortions());
        }
    }
    let causes: Vec<Cause> = runs.iter().flat_map(|run| run.causes()).collect();
    distortions.retain(|distortion| !causes.iter().any(|cause| names(*cause, *distortion)));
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
    pub(super) fn doubts_of_pairs(&self) -> Vec<SideDoubt> {
        let mut found = Vec::new();
        for (index, pair) in self.pairs.iter().enumerate() {
            let stalls = self.stalls.iter().find(|stalls| stalls.pair == index);
            for (at, side) in self.letters.into_iter().enumerate() {
                let counts_stalls = stalls.is_some_and(|stalls| stalls.sides[at].stalled > 0);
                for doubt in pair.doubts[at].iter().cloned() {
                    let is_stall =
                        doubt.distortion == Distortion::Disturbance(DisturbanceKind::Stall);
                    if !(is_stall && counts_stalls) {
                        found.push(SideDoubt { side, doubt });
                    }
                }
            }
        }
        found
    }

    /// Gives each reason with its configurations: `lost quorum: failover, telegraft ×3 (A, C)`.
    pub(super) fn distortion_warnings(&self) -> Vec<String> {
        let reasons = grouped_by(&self.doubts, |found| found.doubt.distortion.to_string());
        let warning = |same_reason: &Vec<&SideDoubt>| {
            let configurations = grouped_by(same_reason.iter().copied(), |found| {
                found.doubt.subject.clone()
            });
            let names: Vec<String> = configurations
                .iter()
                .map(|sides| self.name_with_sides(sides))
                .collect();
            format!("{}: {}", same_reason[0].doubt.distortion, names.join("; "))
        };
        reasons.iter().map(warning).collect()
    }

    /// Names the one configuration of `doubts`, and its sides if they have different sources.
    fn name_with_sides(&self, doubts: &[&SideDoubt]) -> String {
        let name = &doubts[0].doubt.subject;
        if self.compared.has_one_source() {
            return name.clone();
        }
        let mut letters = distinct(doubts.iter().map(|found| found.side));
        // AA follows Z.
        letters.sort_by_key(|letter| (letter.len(), *letter));
        format!("{name} ({})", letters.join(", "))
    }
}
