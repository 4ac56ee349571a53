//! Which system some directories are about, and which configurations they share with others.

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;

use crate::groups::differences::{Policy, differ_only_in};
use crate::groups::settings::{Aspect, Settings, settings};
use crate::input::data::Data;
use crate::input::system::{Subject, is_null_system};
use crate::lists::grouped_by;

/// Two systems share a configuration even if it differs in these. Directories that were measured
/// apart often differ in the length of their trials.
const IGNORED: [Aspect; 4] = [
    Aspect::Of(Setting::System),
    Aspect::Of(Setting::Variant),
    Aspect::WarmUp,
    Aspect::Connections,
];

type Configuration<'d> = (&'d RunLine, Settings);

/// The systems in all directories. Methods take indexes into [`Data::sources`].
pub(super) struct Systems<'d> {
    pub(super) data: &'d Data,
    /// See [`Data::ranked_systems`].
    ranked: Vec<(usize, Subject)>,
}

impl<'d> Systems<'d> {
    pub(super) fn new(data: &'d Data) -> Self {
        Systems {
            data,
            ranked: data.ranked_systems(),
        }
    }

    /// Returns the system that the directories are about, if nothing else is read.
    pub(super) fn subject(&self, directories: &[usize]) -> &Subject {
        let directories = self.with_runs(directories);
        let mut ranked = self.ranked.iter();
        let has_runs = |at: &usize| self.data.runs_in(*at).next().is_some();
        match ranked.find(|(source, _)| directories.contains(source)) {
            Some((_, subject)) => subject,
            // The null system runs Telegraft's server.
            None if directories.iter().any(has_runs) => &Subject::Telegraft,
            None => &self.data.subject,
        }
    }

    /// Of two systems that are compared, the findings are about the one with the lower rank.
    pub(super) fn rank(&self, subject: &Subject) -> impl Ord + use<> {
        let position = self.ranked.iter().position(|(_, other)| other == subject);
        (subject.is_peer(), position.unwrap_or(usize::MAX))
    }

    /// Counts the configurations of the directories that the `others` have too.
    pub(super) fn shared(&self, directories: &[usize], others: &[usize]) -> usize {
        let others = self.configurations(others);
        let own = self.configurations(directories);
        own.iter().filter(|one| is_among(one, &others)).count()
    }

    pub(super) fn have_same_configurations(&self, one: &[usize], other: &[usize]) -> bool {
        let [one, other] = [one, other].map(|directories| self.configurations(directories));
        one.iter().all(|own| is_among(own, &other)) && other.iter().all(|own| is_among(own, &one))
    }

    fn configurations(&self, directories: &[usize]) -> Vec<Configuration<'d>> {
        let directories = self.with_runs(directories).into_iter();
        let runs = directories.flat_map(|at| self.data.runs_in(at));
        let benchmarks = runs.filter(|run| !run.is_stress() && !is_null_system(run.config()));
        let rows = grouped_by(benchmarks, |run| run.configuration()).into_iter();
        rows.map(|trials| (trials[0].config(), settings(trials[0].config())))
            .collect()
    }

    /// See [`Data::merged_into`].
    fn with_runs(&self, directories: &[usize]) -> Vec<usize> {
        let directories = directories.iter();
        directories.map(|at| self.data.merged_into(*at)).collect()
    }
}

fn is_among((row, settings): &Configuration<'_>, others: &[Configuration<'_>]) -> bool {
    others.iter().any(|(other_row, other_settings)| {
        let sides = [(*row, settings), (*other_row, other_settings)];
        differ_only_in(sides, &IGNORED, Policy::Compare)
    })
}
