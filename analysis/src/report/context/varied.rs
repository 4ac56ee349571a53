//! Finds out from the configurations which settings were varied.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::iter::zip;

use telegraft_formats::settings::{Setting, Topic};

use crate::groups::differences::{differ_only_in_settings, share_curve};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::neighbours::FixedValues;
use crate::input::data::Data;
use crate::input::suite::BuiltInSuite;
use crate::input::system::is_default;
use crate::lists::{distinct, grouped_by, grouped_by_fit, grouped_by_key_and_fit};

/// A setting is swept if at least a third of the configurations lie on its curves. A rarer one is
/// only a secondary experiment of a larger suite.
const SWEPT_ONE_IN: usize = 3;

pub(crate) fn is_from_suite_with_main_config(data: &Data, group: &Group<'_>) -> bool {
    let suite = data.built_in_suite_of(group.runs[0]);
    suite.is_some_and(BuiltInSuite::has_main_configuration)
}

/// A setting with several values.
#[derive(Debug)]
pub(crate) struct Varied {
    pub(crate) setting: Setting,
    /// Each curve has the indexes of groups that differ only in this setting, ordered by its value.
    pub(crate) curves: Vec<Vec<usize>>,
    /// Whether the results are mainly about this setting.
    pub(crate) is_swept: bool,
}

impl Varied {
    /// Whether the setting has no section of its own.
    pub(crate) fn is_general_setting(&self) -> bool {
        !matches!(self.setting, Setting::System | Setting::Replicas)
    }

    /// Splits a curve into the parts whose trials have one length. ⚠ These parts decide the layout
    /// of a report, so that results of another length move no column.
    fn parts_by_length(&self, curve: &[usize], groups: &[Group<'_>]) -> Vec<Vec<usize>> {
        grouped_by_fit(curve.iter().copied(), |part, at| {
            self.setting == Setting::Variant
                || !groups[part[0]].runs[0].has_other_trial_length(groups[*at].runs[0])
        })
    }

    /// Returns the most values on any curve that were measured with one trial length.
    pub(crate) fn value_count(&self, groups: &[Group<'_>]) -> usize {
        let curves = self.curves.iter();
        let parts = curves.flat_map(|curve| self.parts_by_length(curve, groups));
        parts.map(|part| part.len()).max().unwrap_or(0)
    }

    /// Returns the first point of the first curve, and of each of its parts with several points.
    pub(crate) fn first_points(&self, groups: &[Group<'_>]) -> Vec<usize> {
        let curve = &self.curves[0];
        let parts = self.parts_by_length(curve, groups);
        let starts = parts
            .iter()
            .filter(|part| part.len() > 1)
            .map(|part| part[0]);
        distinct([curve[0]].into_iter().chain(starts))
    }
}

/// Returns the settings with several values. The swept ones come first, in the order of their
/// directories. Within a directory, the settings of [`Topic::Subject`] lead, and those with the
/// most values follow. The replicas are last, because nearly every suite varies them.
pub(crate) fn varied(data: &Data, groups: &[Group<'_>]) -> Vec<Varied> {
    let compared = compared(groups);
    let mut settings: Vec<Varied> = Vec::new();
    for setting in Setting::ALL {
        let curves = curves(groups, &compared, setting);
        if !curves.is_empty() {
            let is_swept = setting == Setting::Replicas
                || is_main_experiment(data, groups, &compared, &curves);
            settings.push(Varied {
                setting,
                curves,
                is_swept,
            });
        }
    }
    // A single CPU limit across cluster sizes is part of the replica experiment, not a sweep of its
    // own.
    let replicas_have_limit = settings.iter().any(|varied| {
        varied.setting == Setting::Replicas && most_cpu_limited_points(groups, varied) > 0
    });
    if replicas_have_limit {
        settings.retain(|varied| {
            varied.setting != Setting::Cpus || most_cpu_limited_points(groups, varied) > 1
        });
    }
    settings.sort_by_key(|varied| {
        let on_curves = varied.curves.iter().flatten();
        let first_directory = on_curves.map(|at| groups[*at].directory()).min();
        let is_replicas = varied.setting == Setting::Replicas;
        let is_subject = varied.setting.definition().topic == Topic::Subject;
        let value_count = varied.value_count(groups);
        (
            !varied.is_swept,
            value_count == 1,
            first_directory,
            is_replicas,
            !is_subject,
            Reverse(value_count),
            !varied.setting.is_delay(),
        )
    });
    settings
}

/// Whether enough of the `compared` groups lie on a setting's curves. The first directory that has
/// the setting decides, so that a later one does not change the headlines.
fn is_main_experiment(
    data: &Data,
    groups: &[Group<'_>],
    compared: &[usize],
    curves: &[Vec<usize>],
) -> bool {
    let points = curves.concat();
    // In a built-in suite, the section on elections compares such configurations.
    if points
        .iter()
        .all(|at| groups[*at].has_elections() && is_from_suite_with_main_config(data, &groups[*at]))
    {
        return false;
    }
    let first = points.iter().map(|at| groups[*at].directory()).min();
    let is_in_first = |at: &&usize| Some(groups[**at].directory()) == first;
    let on_curves = points.iter().filter(is_in_first).count();
    on_curves * SWEPT_ONE_IN >= compared.iter().filter(is_in_first).count()
}

/// Returns the largest number of points with a CPU limit on any one curve.
fn most_cpu_limited_points(groups: &[Group<'_>], varied: &Varied) -> usize {
    let has_limit = |at: &&usize| groups[**at].config().cpus().is_some();
    varied
        .curves
        .iter()
        .map(|curve| curve.iter().filter(has_limit).count())
        .max()
        .unwrap_or(0)
}

/// Returns the curves of a setting.
fn curves(groups: &[Group<'_>], compared: &[usize], setting: Setting) -> Vec<Vec<usize>> {
    let value = |at: usize| setting.of(groups[at].config());
    if !setting.varies(compared.iter().map(|at| groups[*at].config())) {
        return Vec::new();
    }
    let mut compared = compared.to_vec();
    compared.retain(|at| value(*at).is_some());
    // The curves follow the order of the default system's configurations, and begin with them.
    compared.sort_by_key(|at| !is_default(groups[*at].config()));
    let fits =
        |curve: &[usize], at: &usize| share_curve(&groups[curve[0]], &groups[*at], setting, groups);
    let fixed_values = |at: &usize| FixedValues::of(&groups[*at], &[setting]);
    let mut curves = grouped_by_key_and_fit(compared, fixed_values, fits);
    // A point that has joined the curve of another trial length stays on that of its own too.
    let mut joined: Vec<usize> = Vec::new();
    for curve in &curves {
        let first = groups[curve[0]].runs[0];
        let has_other_length = |at: &&usize| groups[**at].runs[0].has_other_trial_length(first);
        joined.extend(curve.iter().filter(has_other_length));
    }
    for curve in &mut curves {
        let fitting: Vec<usize> = joined
            .iter()
            .copied()
            .filter(|at| fits(curve, at))
            .collect();
        curve.extend(fitting);
        // Keep the first group of each value.
        let by_value = grouped_by_key_and_fit(
            curve.drain(..),
            |at| value(*at).map(|value| value.to_string()),
            |same, at| value(same[0]) == value(*at),
        );
        curve.extend(by_value.iter().map(|same| same[0]));
        curve.sort_by(|one, other| Key::Of(setting).order(&groups[*one], &groups[*other]));
    }
    curves.retain(|curve| curve.len() > 1);
    curves
}

/// Reorders the groups that differ only in their fault or variant, so that they follow the order of
/// their directories.
pub(crate) fn first_directory_first<'c, 'a>(mut groups: Vec<&'c Group<'a>>) -> Vec<&'c Group<'a>> {
    let derived = [Setting::Fault, Setting::Variant];
    let namesakes = grouped_by_key_and_fit(
        0..groups.len(),
        |at| FixedValues::of(groups[*at], &derived),
        |same, at| differ_only_in_settings(groups[same[0]], groups[*at], &derived),
    );
    for positions in namesakes {
        let mut sorted: Vec<&Group<'_>> = positions.iter().map(|at| groups[*at]).collect();
        sorted.sort_by_key(|group| group.directory());
        for (at, group) in zip(positions, sorted) {
            groups[at] = group;
        }
    }
    groups
}

/// The keys that tell some groups apart. A workload implies its own load.
#[derive(Debug)]
pub(crate) struct Distinctions {
    /// The workload and the system, if they vary.
    of_subjects: Vec<Key>,
    /// The keys that vary within each workload and system.
    within_subject: HashMap<[String; 2], Vec<Key>>,
}

impl Distinctions {
    const SUBJECT: [Key; 2] = [Key::Workload, Key::Of(Setting::System)];

    pub(crate) fn among(all: &[&Group<'_>]) -> Distinctions {
        let mut of_subjects = Key::varying(all);
        of_subjects.retain(|key| Self::SUBJECT.contains(key));
        let subjects = grouped_by(all.iter().copied(), |group| Self::subject(group));
        let within_subject = subjects
            .iter()
            .map(|similar| (Self::subject(similar[0]), Key::varying(similar)))
            .collect();
        Distinctions {
            of_subjects,
            within_subject,
        }
    }

    fn subject(group: &Group<'_>) -> [String; 2] {
        Self::SUBJECT.map(|key| key.value(group).map_or_default(|value| value.to_string()))
    }

    /// Returns the keys that tell a group from the others.
    pub(crate) fn keys(&self, group: &Group<'_>) -> Vec<Key> {
        let own = self.within_subject.get(&Self::subject(group));
        let keys = self.of_subjects.iter().chain(own.into_iter().flatten());
        keys.copied().collect()
    }
}

/// Returns the indexes of the groups that a sweep compares. Beside a cluster, `null` only provides
/// the ceiling.
pub(crate) fn compared(all: &[Group<'_>]) -> Vec<usize> {
    let only_null = all.iter().all(Group::is_null_system);
    let is_compared = |at: &usize| !all[*at].is_stress() && all[*at].is_null_system() == only_null;
    (0..all.len()).filter(is_compared).collect()
}
