//! Decides which directory counts if several have the same experiment of a user's program. The code
//! may have changed, so their trials are never pooled, and the findings come from the first one.

use std::cmp::Reverse;

use telegraft_formats::results::SettingValue;
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::Fault;

use crate::input::data::Source;
use crate::input::read::Directory;
use crate::input::run::Run;
use crate::input::situations::{Situation, SituationOutcome};
use crate::input::system::has_system_file;
use crate::lists::{distinct, grouped_by_fit};

/// Lets the directories of one experiment swap their places, so that the one that counts comes first.
pub(in crate::input) fn sort(directories: &mut [Directory]) {
    let designs = directories.iter().enumerate().filter_map(Design::new);
    let experiments = grouped_by_fit(designs, |others, design| {
        others.iter().any(|other| design.is_same_experiment(other))
    });
    let places: Vec<Vec<usize>> = experiments
        .iter()
        .map(|designs| designs.iter().map(|design| design.index).collect())
        .collect();
    for places in places {
        let taken = places
            .iter()
            .map(|at| std::mem::take(&mut directories[*at]));
        let mut sorted: Vec<Directory> = taken.collect();
        sorted.sort_by_cached_key(|one| rank(std::slice::from_ref(&one.source), &one.runs));
        for (at, directory) in places.into_iter().zip(sorted) {
            directories[at] = directory;
        }
    }
}

/// Orders measurements: the newest finished one is first, and drafts are last.
pub(crate) fn rank(sources: &[Source], runs: &[Run]) -> impl Ord + use<> {
    let is_draft = sources.iter().any(|source| source.options.draft);
    let starts = runs.iter().map(|run| &run.config().started_at);
    let started_at = starts.min().cloned();
    (is_draft, !is_finished(sources, runs), Reverse(started_at))
}

/// Whether one result of a situation counts instead of the `other`, by the same rule. ⚠ A run that
/// did not test the situation hides no failure, and nothing hides a violation.
pub(in crate::input) fn supersedes(one: &Situation, other: &Situation, sources: &[Source]) -> bool {
    let rank = |situation: &Situation| {
        let is_draft = sources[situation.source].options.draft;
        let ended_at = situation.ended_at.clone();
        (is_draft, Reverse(ended_at), situation.source)
    };
    let may_hide = match other.outcome {
        SituationOutcome::Violated => false,
        SituationOutcome::Failed => matches!(
            one.outcome,
            SituationOutcome::Violated | SituationOutcome::Failed | SituationOutcome::Passed
        ),
        _ => true,
    };
    one.name == other.name && may_hide && rank(one) < rank(other)
}

fn is_finished(sources: &[Source], runs: &[Run]) -> bool {
    sources.iter().all(|source| source.missing_runs.is_none())
        && !runs.iter().any(Run::was_interrupted)
}

/// A configuration without the length of its trials, in which a draft differs.
#[derive(PartialEq)]
struct Configuration<'d> {
    workload: &'d str,
    faults: Option<&'d [Fault]>,
    settings: Vec<Option<SettingValue>>,
}

/// What a directory measured of users' programs.
struct Design<'d> {
    index: usize,
    is_finished: bool,
    /// There is at least one.
    configurations: Vec<Configuration<'d>>,
}

impl<'d> Design<'d> {
    fn new((index, directory): (usize, &'d Directory)) -> Option<Self> {
        let rows = directory.runs.iter().map(Run::config);
        let configurations = distinct(rows.filter(|row| has_system_file(row)).map(|row| {
            let mut workloads = directory.source.workloads.iter();
            let workload = workloads.find(|workload| workload.name == row.workload);
            Configuration {
                workload: &row.workload,
                faults: workload.map(|workload| &workload.faults[..]),
                settings: Setting::ALL.map(|setting| setting.of(row)).into(),
            }
        }));
        (!configurations.is_empty()).then(|| Design {
            index,
            is_finished: is_finished(std::slice::from_ref(&directory.source), &directory.runs),
            configurations,
        })
    }

    /// Two sweeps of different settings may share their baseline, so that alone is not enough.
    fn is_same_experiment(&self, other: &Self) -> bool {
        let mut own = self.configurations.iter();
        let overlaps = own.any(|configuration| other.configurations.contains(configuration));
        let has_same_shape = self.workloads() == other.workloads() && self.swept() == other.swept();
        overlaps && has_same_shape || self.is_beginning_of(other) || other.is_beginning_of(self)
    }

    fn is_beginning_of(&self, other: &Self) -> bool {
        let mut own = self.configurations.iter();
        !self.is_finished && own.all(|configuration| other.configurations.contains(configuration))
    }

    fn workloads(&self) -> Vec<&str> {
        let mut names = distinct(self.configurations.iter().map(|one| one.workload));
        names.sort_unstable();
        names
    }

    /// Returns for each setting whether it has several values.
    fn swept(&self) -> Vec<bool> {
        let first = &self.configurations[0].settings;
        let varies = |at: usize| {
            let mut configurations = self.configurations.iter();
            configurations.any(|other| other.settings[at] != first[at])
        };
        (0..first.len()).map(varies).collect()
    }
}
