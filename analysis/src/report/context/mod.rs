//! The data that all parts of a report are made from: the configurations, which settings were varied,
//! and the [`Design`] of the experiment.

mod design;
pub(crate) mod statements;
pub(crate) mod varied;

use std::sync::OnceLock;

pub(crate) use design::Design;
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::Workload;

use crate::groups::findings::{Effect, effects};
use crate::groups::group::{Group, groups, main_op};
use crate::groups::id;
use crate::groups::settings::Aspect;
use crate::input::data::{Data, Source};
use crate::input::run::P99;
use crate::input::system::is_default;
use statements::OwnStatements;
use varied::{Distinctions, Varied, compared, varied};

/// The number of replicas whose results the findings describe, if it was measured: the smallest one
/// that survives the loss of a replica.
pub(crate) const MAIN_CLUSTER_SIZE: usize = 3;

/// The data of a report, and its runs grouped by configuration.
#[derive(Debug)]
pub(crate) struct Context<'a> {
    pub(crate) data: &'a Data,
    pub(crate) groups: Vec<Group<'a>>,
    /// The settings with several values. The report begins with the first, if it is swept.
    pub(crate) varied: Vec<Varied>,
    /// What tells the configurations of a sweep apart.
    pub(crate) distinctions: Distinctions,
    pub(crate) design: Design,
    /// These results beside those of other experiments, which only the section on other systems shows.
    pub(crate) comparison: Option<Box<Context<'a>>>,
    /// See [`Self::of_experiment`].
    is_one_experiment: bool,
    /// Pairs of a workload's name and a load or derived setting that varies within that workload.
    varied_loads: Vec<(&'a str, Setting)>,
    /// The context of [`Data::subject_data`].
    subject_context: Option<Box<Context<'a>>>,
    /// One for each of the `groups`.
    caches: Vec<GroupCache>,
}

/// What many tables and sentences need to know about one group.
/// ⚠ Code that fills it must not call rayon, whose waiting threads take up other work.
#[derive(Debug, Default)]
pub(crate) struct GroupCache {
    settings_to_name: OnceLock<Vec<Setting>>,
    pub(crate) statements: OnceLock<OwnStatements>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(data: &'a Data) -> Self {
        Context::build(data, false)
    }

    /// Like [`Self::new`], for the directories of one experiment. A sweep may begin in any of them.
    pub(crate) fn of_experiment(data: &'a Data) -> Self {
        Context::build(data, true)
    }

    fn build(data: &'a Data, is_one_experiment: bool) -> Self {
        let groups = groups(data);
        let mut varied_loads = Vec::new();
        for same_workload in by_workload(&groups) {
            let workload = same_workload[0].config().workload.as_str();
            for setting in Setting::except_system_and_replicas() {
                let is_of_workload = setting.is_load() || setting.is_derived();
                if is_of_workload && setting.varies(same_workload.iter().map(Group::config)) {
                    varied_loads.push((workload, setting));
                }
            }
        }
        let compared: Vec<&Group<'_>> = compared(&groups).iter().map(|at| &groups[*at]).collect();
        let mut context = Context {
            data,
            distinctions: Distinctions::among(&compared),
            varied: varied(data, &groups),
            caches: groups.iter().map(|_| GroupCache::default()).collect(),
            groups,
            design: Design::Single,
            comparison: None,
            is_one_experiment,
            varied_loads,
            subject_context: None,
        };
        context.design = Design::of(&context);
        if let Some(subject_data) = &data.subject_data {
            context.subject_context = Some(Box::new(context.part(subject_data)));
        }
        for at in 0..context.groups.len() {
            // A stress run has no default to differ from.
            if !context.groups[at].is_stress() {
                let missing = context.missing_in_label(&context.groups[at]);
                context.groups[at].label.insert_str(0, &missing);
            }
        }
        context
    }

    /// Returns the context of `data`, which has some of these runs. Their distortions stay as they
    /// were decided here.
    pub(crate) fn part<'p>(&self, data: &'p Data) -> Context<'p> {
        let mut part = Context::build(data, self.is_one_experiment);
        for group in &mut part.groups {
            group.inherit_distortions(&self.groups);
        }
        part
    }

    /// Returns the results on which answers and verdicts are based. If a user's program was
    /// measured, the other systems are excluded.
    pub(crate) fn subject_only(&self) -> &Context<'a> {
        self.subject_context.as_deref().unwrap_or(self)
    }

    /// Whether a group measured the system that the answers are about.
    pub(crate) fn is_subject(&self, group: &Group<'_>) -> bool {
        group.config().system.as_str() == self.data.subject.name()
    }

    /// Returns `None` for a group that is not one of [`Self::groups`], such as a part of one.
    pub(crate) fn cache(&self, group: &Group<'_>) -> Option<&GroupCache> {
        Some(&self.caches[self.groups.element_offset(group)?])
    }

    /// Names the settings of [`Self::named_in_label`] that a group's label lacks.
    fn missing_in_label(&self, group: &Group<'_>) -> String {
        let row = group.config();
        let is_missing = |setting: &Setting| !group.labelled.contains(&Aspect::Of(*setting));
        let missing = self.named_in_label(group).into_iter().filter(is_missing);
        missing
            .map(|setting| format!(", {}", id::in_row(setting, row)))
            .collect()
    }

    /// Returns the settings that a sentence about a group must name: those that differ from the
    /// default, and those of the load that vary within its workload.
    pub(crate) fn settings_to_name(&self, group: &Group<'_>) -> Vec<Setting> {
        let is_named = |setting: &Setting| match setting {
            // The first directory decides the findings, so its variant is the default.
            Setting::Variant if group.directory() == 0 => false,
            _ => setting.differs_from_default(group.config()) || self.load_varies(group, *setting),
        };
        let find = || {
            Setting::except_system_and_replicas()
                .filter(is_named)
                .collect()
        };
        match self.cache(group) {
            Some(cache) => cache.settings_to_name.get_or_init(find).clone(),
            None => find(),
        }
    }

    /// Returns the settings that a label must name. A label appears beside the workload's name,
    /// which already implies the load and the faults.
    pub(crate) fn named_in_label(&self, group: &Group<'_>) -> Vec<Setting> {
        let mut named = self.settings_to_name(group);
        let is_implied = |setting: Setting| {
            setting.is_derived() || setting.is_load() && setting != Setting::Reads
        };
        named.retain(|setting| !is_implied(*setting) || self.load_varies(group, *setting));
        named
    }

    /// Returns the `settings` that have the same value in all groups of this workload. A sentence
    /// need not name them.
    pub(crate) fn constant(&self, group: &Group<'_>, settings: &[Setting]) -> Vec<Setting> {
        let settings = settings.iter().copied();
        settings
            .filter(|setting| !self.load_varies(group, *setting))
            .collect()
    }

    fn load_varies(&self, group: &Group<'_>, setting: Setting) -> bool {
        let row = group.config();
        setting.of(row).is_some() && self.varied_loads.contains(&(&row.workload, setting))
    }

    /// Returns the swept settings, the main one first.
    pub(crate) fn swept(&self) -> impl Iterator<Item = &Varied> {
        self.varied.iter().filter(|varied| varied.is_swept)
    }

    /// Whether the results are a sweep without a main configuration. Tables then sum them up.
    pub(crate) fn is_sweep(&self) -> bool {
        self.design == Design::Sweep
    }

    /// Returns the effects of a setting over all its curves.
    pub(crate) fn effects(&self, setting: Setting) -> Vec<Effect<'_>> {
        let tail = self.data.percentiles.last().copied().unwrap_or(P99.into());
        effects(setting, &self.curves_of(setting), tail)
    }

    /// Returns the groups of each curve of a varied setting.
    pub(crate) fn curves(&self, varied: &Varied) -> Vec<Vec<&Group<'a>>> {
        let groups = |curve: &Vec<usize>| curve.iter().map(|at| &self.groups[*at]).collect();
        varied.curves.iter().map(groups).collect()
    }

    /// Returns the curves of a setting; none if it has only one value.
    pub(crate) fn curves_of(&self, setting: Setting) -> Vec<Vec<&Group<'a>>> {
        let varied = self
            .varied
            .iter()
            .filter(|varied| varied.setting == setting);
        varied.flat_map(|varied| self.curves(varied)).collect()
    }

    /// Returns the first directory that has one of a group's runs.
    pub(crate) fn source(&self, group: &Group<'_>) -> &'a Source {
        &self.data.sources[group.directory()]
    }

    /// Returns a group's workload as `suite.toml` describes it, if it does.
    pub(crate) fn workload(&self, group: &Group<'_>) -> Option<&'a Workload> {
        self.data.workload_of(group.runs[0])
    }

    /// Whether a group's workload overloads the replicas on purpose.
    pub(crate) fn is_overload(&self, group: &Group<'_>) -> bool {
        self.workload(group)
            .is_some_and(|workload| workload.overload)
    }

    /// Whether a group belongs to an experiment on actors, elections, placement or CPU limits, and
    /// so does not show the default cluster.
    pub(crate) fn has_own_section(&self, group: &Group<'_>) -> bool {
        let row = group.config();
        let is_placed_or_limited = row.places().is_some() || row.cpus().is_some();
        self.is_overload(group) || group.has_elections() || is_placed_or_limited
    }

    /// Returns the groups that are wanted, in their order.
    pub(crate) fn select(&self, is_wanted: impl Fn(&Group<'a>) -> bool) -> Vec<&Group<'a>> {
        self.groups
            .iter()
            .filter(|group| is_wanted(group))
            .collect()
    }

    /// All groups.
    pub(crate) fn all(&self) -> Vec<&Group<'a>> {
        self.groups.iter().collect()
    }

    /// Returns the main configurations with closed loops, whose throughput depends on the system.
    /// They are those of the first directory that has any.
    pub(crate) fn main_closed_loops(&self) -> Vec<&Group<'a>> {
        let mut main = self.main_groups();
        main.retain(|group| !group.is_open() && group.throughput(main_op(group)).is_some());
        keep_first_directory(main, |group| group.directory())
    }

    /// Returns the configuration of each workload that the findings describe: the subject or else
    /// the default system, with [`MAIN_CLUSTER_SIZE`] if that size was measured. Stress runs have
    /// none, because they do not measure what a workload can reach.
    pub(crate) fn main_groups(&self) -> Vec<&Group<'a>> {
        let has_general_benchmark = self
            .groups
            .iter()
            .any(|group| !group.is_stress() && !self.has_own_section(group));
        let mut main: Vec<&Group<'a>> = Vec::new();
        for same_workload in by_workload(&self.groups) {
            let is_compared = same_workload
                .iter()
                .filter(|group| !group.is_null_system() && !group.is_stress())
                .any(|group| !has_general_benchmark || !self.has_own_section(group));
            if is_compared {
                main.extend(self.most_representative(same_workload));
            }
        }
        main.sort_by_key(|group| !self.is_subject(group));
        main
    }

    /// The criteria are in order of priority. Of equal groups, the first one wins.
    fn most_representative<'c>(&self, groups: &'c [Group<'a>]) -> Option<&'c Group<'a>> {
        let clusters = groups.iter().filter(|group| !group.is_null_system());
        clusters.min_by_key(|group| {
            let row = group.config();
            let is_other_system = !self.is_subject(group);
            let has_other_size = row.replicas != MAIN_CLUSTER_SIZE;
            let has_changed_setting = Setting::except_system_and_replicas()
                .any(|setting| setting.is_added() && setting.differs_from_default(row));
            (
                is_other_system,
                group.directory(),
                !is_default(row),
                has_other_size,
                has_changed_setting,
            )
        })
    }
}

/// Splits the groups of a report, in which those of a workload follow each other.
pub(crate) fn by_workload<'c, 'a>(
    groups: &'c [Group<'a>],
) -> impl Iterator<Item = &'c [Group<'a>]> {
    groups.chunk_by(|one, other| one.config().workload == other.config().workload)
}

/// Keeps the items from the first directory that has any. That directory decides the answers of a
/// report.
pub(crate) fn keep_first_directory<T>(
    mut items: Vec<T>,
    directory: impl Fn(&T) -> usize,
) -> Vec<T> {
    let first = items.iter().map(&directory).min();
    items.retain(|item| Some(directory(item)) == first);
    items
}
