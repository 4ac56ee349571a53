//! Decides why the values of a configuration may be distorted.
//!
//! The decision is made once, on the whole result. A selection of configurations or trials inherits
//! it, so all warnings, tables and plots agree. Only the steady state is a property of several
//! trials together, so [`split_by_directory`] tests it again.

use std::fmt;

use telegraft_formats::results::cause::overload;

use super::disturbance::{DisturbanceKind, harmful_disturbances};
use super::faults::has_unplanned_election;
use super::group::Group;
use super::steady_state::ramps;
use crate::input::data::Data;
use crate::input::run::{MinorFlaw, Run};
use crate::lists::{distinct, grouped_by};
use crate::prose::text_if;

/// A reason to mark the values of a configuration. ⚠ Its text is a value in the column `flags`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display)]
pub(crate) enum Distortion {
    #[strum(to_string = "overloaded")]
    Overload,
    /// Most trials kept up with their load.
    #[strum(to_string = "overloaded in some trials")]
    OverloadedTrials,
    #[strum(to_string = "lost quorum")]
    LostQuorum,
    #[strum(to_string = "runs with schedule lag included")]
    ScheduleLag,
    #[strum(to_string = "not audited")]
    NotAudited,
    #[strum(to_string = "may be distorted by {0}")]
    Disturbance(DisturbanceKind),
    /// Concerns only the highest rate of a search.
    #[strum(to_string = "too few samples for the SLO's percentile")]
    FewProbeSamples,
    /// This and the next six concern only a user's table.
    #[strum(to_string = "{0}")]
    Errors(WorstRun),
    #[strum(to_string = "failed runs left out")]
    LeftOutRuns,
    /// The configuration has no value, so a plot names it.
    #[strum(to_string = "all runs failed")]
    AllRunsFailed,
    #[strum(to_string = "includes failed runs")]
    FailedRuns,
    #[strum(to_string = "the file's last number may be cut off")]
    CutOff,
    #[strum(to_string = "trials differ at least twofold")]
    WideSpread,
    #[strum(to_string = "a guessed split hides the tail latency")]
    HiddenTail,
    /// This and the following ones concern only the throughput of a user's request log.
    #[strum(to_string = "counts gaps without requests")]
    IncludesGaps,
    #[strum(to_string = "too few requests for a throughput")]
    FewRequests,
    #[strum(to_string = "times are too coarse")]
    RoundedTimes,
    #[strum(to_string = "unclear unit of time")]
    UnclearTimeUnit,
    #[strum(to_string = "times may be starts or ends")]
    StartsOrEnds,
}

/// The worst cell in a user's column of errors or successes. Only the user knows what has failed,
/// so a mark quotes the cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct WorstRun {
    pub(crate) column: Excerpt<64>,
    cell: Excerpt<24>,
    /// Orders the cells of one column. The worst is the greatest.
    pub(crate) rank: usize,
}

impl WorstRun {
    pub(crate) fn new(column: &str, cell: &str, rank: usize) -> WorstRun {
        WorstRun {
            column: Excerpt::new(column),
            cell: Excerpt::new(cell),
            rank,
        }
    }
}

impl fmt::Display for WorstRun {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [column, cell] = [self.column.text(), self.cell.text()];
        write!(out, "{column:?} is {cell} in the worst run")
    }
}

/// The beginning of a text. It has a fixed size, because distortions are copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Excerpt<const BYTES: usize> {
    bytes: [u8; BYTES],
    len: usize,
    is_whole: bool,
}

impl<const BYTES: usize> Excerpt<BYTES> {
    fn new(text: &str) -> Self {
        let len = text.floor_char_boundary(BYTES);
        let mut bytes = [0; BYTES];
        bytes[..len].copy_from_slice(&text.as_bytes()[..len]);
        let is_whole = len == text.len();
        Excerpt {
            bytes,
            len,
            is_whole,
        }
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes[..self.len]).into_owned()
            + &text_if(!self.is_whole, "…")
    }
}

/// A distortion, and the name of a run that causes it.
#[derive(Clone, Debug)]
pub(super) struct DistortedRun {
    run: String,
    distortion: Distortion,
}

impl DistortedRun {
    fn lacks_steady_state(&self) -> bool {
        matches!(
            self.distortion,
            Distortion::Disturbance(DisturbanceKind::Unsteady | DisturbanceKind::Ramp)
        )
    }
}

impl Distortion {
    /// Returns the flaw of the invalid runs that the values include.
    pub(crate) fn flaw(self) -> Option<MinorFlaw> {
        match self {
            Distortion::ScheduleLag => Some(MinorFlaw::ScheduleLag),
            Distortion::NotAudited => Some(MinorFlaw::NotAudited),
            _ => None,
        }
    }

    /// Elections follow the load, so it does not matter whether that kept to its schedule.
    pub(crate) fn affects_elections(self) -> bool {
        !matches!(
            self,
            Distortion::Overload | Distortion::OverloadedTrials | Distortion::ScheduleLag
        )
    }
}

impl<'a> Group<'a> {
    /// Returns the reasons to mark the group's values.
    pub(crate) fn distortions(&self) -> Vec<Distortion> {
        let all = self.distorted_runs.iter().map(|run| run.distortion);
        distinct(all.filter(|distortion| match distortion {
            // Without an included run, there is no value to distort.
            Distortion::Disturbance(kind) => {
                !self.included_runs.is_empty() && !kind.is_expected_in(self.config())
            }
            _ => true,
        }))
    }

    pub(crate) fn is_distorted(&self) -> bool {
        !self.distortions().is_empty()
    }

    /// Whether the group had this disturbance, and it was not harmless.
    pub(crate) fn is_harmed_by(&self, kind: DisturbanceKind) -> bool {
        let mut runs = self.distorted_runs.iter();
        runs.any(|run| run.distortion == Distortion::Disturbance(kind))
    }

    /// Returns the group of some of this group's runs, with the distortions that they cause.
    pub(crate) fn part(&self, runs: Vec<&'a Run>) -> Group<'a> {
        let mut part = Group::new(runs);
        part.inherit_distortions(std::slice::from_ref(self));
        part
    }

    /// Takes the distortions of its runs from the groups of the whole result.
    pub(crate) fn inherit_distortions(&mut self, whole: &[Group<'_>]) {
        let all = whole.iter().flat_map(|group| &group.distorted_runs);
        let own = all.filter(|distorted| self.runs.iter().any(|run| run.name == distorted.run));
        self.distorted_runs = own.cloned().collect();
    }
}

/// Sets the distortions of all groups of a result.
pub(super) fn decide(groups: &mut [Group<'_>], data: &Data) {
    let has_ramp = have_ramps(&groups.iter().collect::<Vec<_>>());
    for (group, has_ramp) in groups.iter_mut().zip(has_ramp) {
        group.distorted_runs = distorted_runs(group, has_ramp, data);
    }
}

/// Returns the parts of each group, one for each directory. A part lacks a steady state if the
/// report of its directory alone says so. It inherits all other distortions.
pub(crate) fn split_by_directory<'a>(groups: &[Group<'a>], data: &Data) -> Vec<Vec<Group<'a>>> {
    let split = |group: &Group<'a>| {
        let directories = grouped_by(group.runs.clone(), |run| run.source);
        directories
            .into_iter()
            .map(|runs| group.part(runs))
            .collect()
    };
    let mut parts: Vec<Vec<Group<'a>>> = groups.iter().map(split).collect();
    for directory in grouped_by(parts.iter_mut().flatten(), |part| part.directory()) {
        let has_ramp = have_ramps(&directory.iter().map(|part| &**part).collect::<Vec<_>>());
        for (part, has_ramp) in directory.into_iter().zip(has_ramp) {
            let mut own = distorted_runs(part, has_ramp, data);
            own.retain(DistortedRun::lacks_steady_state);
            part.distorted_runs.retain(|run| !run.lacks_steady_state());
            part.distorted_runs.extend(own);
        }
    }
    parts
}

/// Tests the groups together, and says for each whether all its trials changed in the same way.
fn have_ramps(groups: &[&Group<'_>]) -> Vec<bool> {
    let ramps = ramps(groups.iter().copied());
    groups
        .iter()
        .map(|group| ramps.iter().any(|ramp| ramp.group == *group))
        .collect()
}

fn distorted_runs(group: &Group<'_>, has_ramp: bool, data: &Data) -> Vec<DistortedRun> {
    let mut found = overloaded_runs(group, data);
    for &run in &group.included_runs {
        if run.lost_quorum() && !run.is_stress() {
            found.push((run, Distortion::LostQuorum));
        }
        match run.minor_flaw() {
            Some(MinorFlaw::ScheduleLag) => found.push((run, Distortion::ScheduleLag)),
            Some(MinorFlaw::NotAudited) => found.push((run, Distortion::NotAudited)),
            None => {}
        }
        if has_unplanned_election(run) {
            found.push((run, Distortion::Disturbance(DisturbanceKind::Election)));
        }
        if has_ramp {
            found.push((run, Distortion::Disturbance(DisturbanceKind::Ramp)));
        }
    }
    for (run, kind) in harmful_disturbances(group, data) {
        found.push((run, Distortion::Disturbance(kind)));
    }
    found
        .into_iter()
        .map(|(run, distortion)| DistortedRun {
            run: run.name.clone(),
            distortion,
        })
        .collect()
}

/// Returns nothing if the workload overloads the system on purpose.
fn overloaded_runs<'a>(group: &Group<'a>, data: &Data) -> Vec<(&'a Run, Distortion)> {
    let workload = data.workload_of(group.runs[0]);
    if workload.is_some_and(|workload| workload.overload) {
        return Vec::new();
    }
    if group.is_overloaded() {
        let runs = group.runs.iter().copied();
        let overloaded = runs.filter(|run| Group::new(vec![run]).is_overloaded());
        return overloaded.map(|run| (run, Distortion::Overload)).collect();
    }
    let runs = group.included_runs.iter().copied();
    runs.filter(|run| overload(run.line()).is_some())
        .map(|run| (run, Distortion::OverloadedTrials))
        .collect()
}
