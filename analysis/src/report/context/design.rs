//! Decides what kind of experiment some results are. Nothing else does.

use super::Context;
use super::varied::{Varied, is_from_suite_with_main_config};
use crate::groups::group::Group;
use crate::input::run::Run;
use crate::input::suite::BuiltInSuite;
use crate::lists::distinct;

/// The kind of an experiment. If several fit, the first one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Design {
    /// Only stress runs and situations.
    Stress,
    /// The user varied settings, also over a built-in suite. There is no main configuration.
    Sweep,
    /// `find-max` searched for the highest rate.
    Search,
    /// The user compared workloads, and no setting.
    Workloads,
    /// This suite wrote the first directory.
    Suite(BuiltInSuite),
    /// Each workload has one main configuration. Any others vary it as a built-in suite would.
    Single,
}

impl Design {
    /// Needs all other fields of the context.
    pub(super) fn of(context: &Context<'_>) -> Design {
        let data = context.data;
        if data.runs.iter().all(Run::is_stress) {
            Design::Stress
        } else if context.has_start_of_sweep() {
            Design::Sweep
        } else if data.has_search() {
            Design::Search
        } else if context.compares_workloads() {
            Design::Workloads
        } else {
            data.built_in_suite_in(0)
                .map_or(Design::Single, Design::Suite)
        }
    }
}

impl<'a> Context<'a> {
    fn has_start_of_sweep(&self) -> bool {
        let first_directory = self.first_directory();
        // Later directories only add to a built-in suite, or to a comparison with the ceiling.
        let has_known_design = self.groups.iter().any(|group| {
            group.directory() == first_directory
                && (group.is_null_system() || self.is_from_built_in_suite(group))
        });
        let may_begin_later = self.is_one_experiment && !has_known_design;
        let begins_sweep = |varied: &Varied, first: &Group<'_>| {
            let has_main_configuration = is_from_suite_with_main_config(self.data, first)
                || self.has_built_in_design(varied, first);
            !has_main_configuration
                && (first.directory() == first_directory || may_begin_later)
                && !self.source(first).is_search()
        };
        self.swept().any(|varied| {
            let first_points = varied.first_points(&self.groups);
            first_points
                .iter()
                .any(|at| begins_sweep(varied, &self.groups[*at]))
        })
    }

    /// Whether `varied` compares cluster sizes or systems as the built-in suites do: in one of
    /// them, against the ceiling, or as one of several experiments. `first` is its first point.
    fn has_built_in_design(&self, varied: &Varied, first: &Group<'_>) -> bool {
        if varied.is_general_setting() {
            return false;
        }
        let has_ceiling = self
            .groups
            .iter()
            .any(|group| group.is_null_system() && group.directory() == first.directory());
        self.is_from_built_in_suite(first) || has_ceiling || self.has_experiment_besides(varied)
    }

    /// Whether the first directory has benchmarks outside the curves of `varied`, and varies a
    /// general setting. The former alone may only mean that a configuration failed.
    fn has_experiment_besides(&self, varied: &Varied) -> bool {
        let benchmarks = self.first_benchmarks();
        let points = self.curves(varied).concat();
        benchmarks.iter().any(|group| !points.contains(group))
            && self
                .varied
                .iter()
                .any(|other| other.is_general_setting() && self.varies_among(other, &benchmarks))
    }

    fn varies_among(&self, varied: &Varied, groups: &[&Group<'a>]) -> bool {
        self.curves(varied)
            .iter()
            .any(|curve| curve.iter().filter(|point| groups.contains(point)).count() > 1)
    }

    fn is_from_built_in_suite(&self, group: &Group<'_>) -> bool {
        self.data.built_in_suite_of(group.runs[0]).is_some()
    }

    fn first_directory(&self) -> usize {
        self.groups.iter().map(Group::directory).min().unwrap_or(0)
    }

    /// Returns the first directory's benchmarks of clusters. They decide the kind of experiment.
    fn first_benchmarks(&self) -> Vec<&Group<'a>> {
        let directory = self.first_directory();
        self.select(|group| {
            group.directory() == directory && !group.is_null_system() && !group.is_stress()
        })
    }

    fn compares_workloads(&self) -> bool {
        let benchmarks = self.first_benchmarks();
        let workloads = distinct(benchmarks.iter().map(|group| &group.config().workload));
        self.varied.is_empty()
            && workloads.len() > 1
            && !benchmarks
                .iter()
                .any(|group| self.is_from_built_in_suite(group))
    }
}
