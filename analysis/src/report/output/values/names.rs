//! The names of a configuration in macros. Each has the cluster, the workload and some settings, and
//! fits every configuration that agrees in these.

use std::collections::BTreeSet;

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;
use telegraft_formats::systems::System;

use super::spelling::camel_case;
use crate::groups::group::Group;
use crate::groups::id;
use crate::groups::settings::{Aspect, Settings};
use crate::lists::{distinct, grouped_by};
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::wording::precedence::{Precedence, is_base_of_suite};

/// The digits of the checksum that stands for a long schedule of faults, or for a replayed file.
const CHECKSUM_DIGITS: usize = 8;

/// Something that is true of a configuration.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Property {
    /// The name of an [`Aspect`], and its value.
    Aspect(&'static str, String),
    Directory(String),
}

/// What follows the cluster and the workload in a macro's name.
#[derive(Clone, Default)]
pub(super) struct Name {
    pub(super) words: String,
    /// What the words say.
    pub(super) properties: Vec<Property>,
    pub(super) precedence: Precedence,
    /// Whether the name is defined only for a value that has no other.
    pub(super) is_last_resort: bool,
}

impl Name {
    fn new(row: &RunLine, parts: impl IntoIterator<Item = (Aspect, String)>) -> Name {
        let mut name = Name::default();
        // An unset value has no words, so the name must fit the other values too.
        for (aspect, words) in parts.into_iter().filter(|(_, words)| !words.is_empty()) {
            name.words += &spelled(&words);
            name.properties.push(property(aspect, row));
        }
        name
    }

    fn of_settings(row: &RunLine, settings: impl IntoIterator<Item = Setting>) -> Name {
        let settings = settings.into_iter();
        let parts = settings.map(|setting| (Aspect::Of(setting), id::in_macro(setting, row)));
        Name::new(row, parts.filter(|(_, words)| !has_checksum(words)))
    }

    /// Returns the name that has the label of the group's rows in tables.
    fn of_label(context: &Context<'_>, group: &Group<'_>) -> Name {
        let row = group.config();
        let mut parts = Vec::new();
        for setting in context.named_in_label(group) {
            if !group.labelled.contains(&Aspect::Of(setting)) {
                parts.push((Aspect::Of(setting), id::in_row(setting, row)));
            }
        }
        let labelled = group.labelled.iter();
        parts.extend(labelled.map(|aspect| (*aspect, aspect.macro_label(row))));
        parts.retain(|(aspect, _)| !aspect.is(Setting::is_derived));
        Name::new(row, parts)
    }

    fn in_directory(mut self, directory: &str) -> Name {
        self.words += &spelled(&format!("in {directory}"));
        self.properties
            .push(Property::Directory(directory.to_owned()));
        self.is_last_resort = true;
        self
    }
}

fn property(aspect: Aspect, row: &RunLine) -> Property {
    Property::Aspect(aspect.name(), aspect.value(row))
}

/// The comma between thousands does not end a number.
pub(super) fn spelled(words: &str) -> String {
    camel_case(&words.replace(',', ""))
}

pub(super) fn has_checksum(words: &str) -> bool {
    let mut words = words.split(|c: char| !c.is_ascii_alphanumeric());
    words.any(|word| word.len() == CHECKSUM_DIGITS && word.bytes().all(|c| c.is_ascii_hexdigit()))
}

/// The settings that have several values within a workload.
pub(super) struct Varying {
    /// Each with the name of that workload.
    in_workloads: BTreeSet<(String, Setting)>,
    in_any_workload: Vec<Setting>,
}

impl Varying {
    pub(super) fn among<'r>(rows: impl IntoIterator<Item = &'r RunLine>) -> Varying {
        let mut in_workloads = BTreeSet::new();
        for rows in grouped_by(rows, |row| row.workload.clone()) {
            for setting in Setting::except_system_and_replicas() {
                if setting.varies(rows.iter().copied()) {
                    in_workloads.insert((rows[0].workload.clone(), setting));
                }
            }
        }
        let in_any_workload = Setting::except_system_and_replicas()
            .filter(|setting| in_workloads.iter().any(|(_, varied)| varied == setting))
            .collect();
        Varying {
            in_workloads,
            in_any_workload,
        }
    }

    fn has(&self, row: &RunLine, setting: Setting) -> bool {
        self.in_workloads.contains(&(row.workload.clone(), setting))
    }

    fn settings(&self, along: Option<Setting>) -> impl Iterator<Item = Setting> {
        let all = self.in_any_workload.iter().copied();
        all.filter(move |setting| Some(*setting) != along && *setting != Setting::Variant)
    }

    /// Names the settings that readers would not assume.
    fn name_without_defaults(&self, row: &RunLine, along: Option<Setting>) -> Name {
        let is_named = |setting: &Setting| {
            !setting.is_derived()
                && (setting.differs_from_default(row)
                    || setting.is_load() && self.has(row, *setting))
        };
        Name::of_settings(row, self.settings(along).filter(is_named))
    }

    /// Names all settings that vary in the row's workload.
    fn full_name(&self, row: &RunLine, along: Option<Setting>) -> Name {
        let settings = self.settings(along);
        Name::of_settings(row, settings.filter(|setting| self.has(row, *setting)))
    }
}

/// A configuration, or a curve of configurations, with its names.
#[derive(Default)]
pub(super) struct Configuration<'a> {
    /// The cluster and the workload: `ThreeReplicasWriteHeavy`.
    pub(super) stem: String,
    pub(super) names: Vec<Name>,
    /// The position of its first directory on the command line.
    pub(super) directory: usize,
    /// The value of each aspect.
    settings: Settings,
    directories: Vec<String>,
    row: Option<&'a RunLine>,
    /// The setting along which a curve runs.
    along: Option<Setting>,
}

/// Names the configurations of one experiment.
pub(super) struct Naming<'c> {
    pub(super) context: &'c Context<'c>,
    /// Among the rows of its summary.
    pub(super) in_summary: Varying,
    pub(super) in_all: Varying,
}

impl Naming<'_> {
    /// With `along`, it returns the curve along that setting on which the group lies.
    pub(super) fn configuration<'a>(
        &self,
        group: &Group<'a>,
        along: Option<Setting>,
    ) -> Configuration<'a> {
        let context = self.context;
        let row = group.config();
        let sources = distinct(group.runs.iter().map(|run| run.source));
        let directories = sources
            .iter()
            .map(|at| context.data.sources[*at].name.clone());
        let directories: Vec<String> = directories.collect();
        let precedence = Precedence::of_group(context, group);

        let mut names = vec![self.in_summary.name_without_defaults(row, along)];
        names.retain(|name| !name.words.is_empty());
        if along.is_none() {
            names.push(Name::of_label(context, group));
        }
        let full_name = self.in_all.full_name(row, along);
        if precedence == Precedence::None {
            names.push(full_name.clone());
        }
        for name in &mut names {
            name.precedence = precedence;
        }
        let mut shortest = Name::default();
        if is_base_of_suite(context, group) {
            shortest.precedence = precedence;
        }
        names.push(shortest);
        let first_directory = directories.iter().min();
        names.extend(first_directory.map(|directory| full_name.in_directory(directory)));

        Configuration {
            stem: cluster_name(row) + &camel_case(&row.workload),
            names,
            directory: context.source(group).position,
            settings: group.settings.clone(),
            directories,
            row: Some(row),
            along,
        }
    }
}

impl Configuration<'_> {
    /// Stands for all results. Its macros have only the names of their values.
    pub(super) fn of_totals() -> Self {
        Configuration {
            names: vec![Name::default()],
            ..Configuration::default()
        }
    }

    pub(super) fn fits(&self, name: &Name) -> bool {
        let mut named = name.properties.iter();
        named.all(|property| match property {
            Property::Aspect(name, value) => self
                .settings
                .iter()
                .any(|(aspect, own)| own == value && aspect.name() == *name),
            Property::Directory(directory) => self.directories.contains(directory),
        })
    }

    /// Returns the name with the settings that vary among several experiments.
    pub(super) fn name_among(&self, experiments: &Varying) -> Option<Name> {
        Some(experiments.name_without_defaults(self.row?, self.along))
    }
}

/// For example `ThreeReplicas` or `EtcdOneReplica`.
fn cluster_name(row: &RunLine) -> String {
    let is_default = row.system.as_str() == System::default().to_string();
    let replicas = match row.replicas {
        0 => String::new(),
        1 => "1 replica".to_owned(),
        count => format!("{count} replicas"),
    };
    text_if(!is_default, camel_case(row.system.as_str())) + &camel_case(&replicas)
}
