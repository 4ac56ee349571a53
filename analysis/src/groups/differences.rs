//! Decides whether two configurations differ only in certain settings, so that a ratio shows the
//! effect of these.

use telegraft_formats::results::{NOTHING, RunLine};
use telegraft_formats::settings::{Setting, Topic};

use crate::groups::group::Group;
use crate::groups::pairing::share_directory;
use crate::groups::settings::{Aspect, Settings};
use crate::input::system::{asked_for_same_reads, delays_differ, has_system_file, is_null_system};
use crate::lists::distinct;
use crate::number::all_digits;
use crate::prose::listed;

/// What must agree besides the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Policy {
    /// Both sides get their delays from the same mechanism, and `null` is never compared with a
    /// real system.
    Report,
    /// `compare --by` only warns of different delay mechanisms, and accepts `null`. Its result can
    /// fail a CI job, so the trial durations must agree.
    Compare,
}

/// Whether two configurations agree in everything but the `free` aspects and what follows from
/// these.
pub(crate) fn differ_only_in(
    [(a, settings_a), (b, settings_b)]: [(&RunLine, &Settings); 2],
    free: &[Aspect],
    policy: Policy,
) -> bool {
    let is_free = |setting| free.contains(&Aspect::Of(setting));
    let systems_differ = a.system != b.system;
    if a.workload != b.workload || a.arrival != b.arrival {
        return false;
    }
    if systems_differ && !is_free(Setting::System) {
        return false;
    }
    // `null` has neither peers nor a disk.
    let only_one_is_null = is_null_system(a) != is_null_system(b);
    let is_implied = |aspect, one: &str, other: &str| match aspect {
        Aspect::WarmUp if is_free(Setting::Variant) && Setting::Variant.varies([a, b]) => true,
        Aspect::Connections if is_free(Setting::Clients) || is_free(Setting::Transport) => true,
        Aspect::Of(Setting::Consistency) if systems_differ && asked_for_same_reads(a, b) => true,
        Aspect::Of(setting) if setting.definition().topic == Topic::Conditions => only_one_is_null,
        _ => systems_differ && (one == NOTHING || other == NOTHING),
    };
    let replicas_agree = a.replicas == b.replicas || only_one_is_null || is_free(Setting::Replicas);
    let settings_agree = replicas_agree
        && changed(settings_a, settings_b)
            .all(|(aspect, one, other)| free.contains(&aspect) || is_implied(aspect, one, other));
    if !settings_agree {
        return false;
    }
    match policy {
        Policy::Report => {
            // A system without the setting `ids` deduplicates sends, if it can.
            let same_ids = !systems_differ
                || Setting::Ids.differs_from_default(a) == Setting::Ids.differs_from_default(b);
            !only_one_is_null && !delays_differ(a, b) && same_ids
        }
        Policy::Compare => is_free(Setting::Variant) || planned_duration(a) == planned_duration(b),
    }
}

/// Rounds the duration, because measured ones differ in their last digits. With an operation limit
/// and in a stress run, the duration is a result, not a setting.
fn planned_duration(row: &RunLine) -> Option<String> {
    let has_operation_limit = Setting::Operations.differs_from_default(row);
    if has_operation_limit || row.is_stress() {
        None
    } else {
        Some(all_digits(row.duration_s))
    }
}

/// Returns the aspects that differ, with both values.
pub(crate) fn changed<'s>(
    one: &'s Settings,
    other: &'s Settings,
) -> impl Iterator<Item = (Aspect, &'s str, &'s str)> {
    let pairs = one.iter().zip(other).filter(|(one, other)| one != other);
    pairs.map(|((aspect, one), (_, other))| (*aspect, one.as_str(), other.as_str()))
}

/// Whether two groups of a report ran on the same machine and build, and differ only in the `free`
/// aspects, and within one system perhaps in the length of their trials.
fn differ_only_in_aspects(one: &Group<'_>, other: &Group<'_>, free: Vec<Aspect>) -> bool {
    have_same_origin(one, other) && settings_differ_only_in(one, other, free)
}

/// Whether two groups ran on the same machine and build, and within one system with the same code.
fn have_same_origin(one: &Group<'_>, other: &Group<'_>) -> bool {
    let a = one.runs[0];
    let b = other.runs[0];
    a.machine_and_build == b.machine_and_build
        && (a.pool() == b.pool() || a.config().system != b.config().system)
}

fn settings_differ_only_in(one: &Group<'_>, other: &Group<'_>, mut free: Vec<Aspect>) -> bool {
    let a = one.runs[0];
    let b = other.runs[0];
    // Only the runs of one system are compared across trial lengths.
    if a.config().system == b.config().system && a.is_compared_across_lengths(b) {
        free.push(Aspect::Of(Setting::Variant));
    }
    let sides = [one, other].map(|group| (group.config(), &group.settings));
    differ_only_in(sides, &free, Policy::Report)
}

/// Whether `later` measured a user's program as an `earlier` directory did, perhaps with trials of
/// another length.
pub(crate) fn repeats(later: &Group<'_>, earlier: &Group<'_>) -> bool {
    if earlier.directory() >= later.directory() || !has_system_file(later.config()) {
        return false;
    }
    let mut free = vec![Aspect::WarmUp];
    if later.runs[0].has_other_trial_length(earlier.runs[0]) {
        free.push(Aspect::Of(Setting::Variant));
    }
    settings_differ_only_in(later, earlier, free)
}

/// Returns those of `all` groups that would add a value to a curve, if they did not come from another
/// machine or build, or from another directory of a user's program or an external cluster. Plots show
/// them, but they get no ratio.
pub(crate) fn added_points<'c, 'a>(
    curve: &[&Group<'_>],
    along: Setting,
    all: &'c [Group<'a>],
) -> Vec<&'c Group<'a>> {
    let first = curve[0];
    let is_added = |group: &&Group<'_>| {
        if along == Setting::System || have_same_origin(first, group) {
            return false;
        }
        let value = along.of(group.config());
        let free = vec![Aspect::Of(along), Aspect::WarmUp, Aspect::Connections];
        value.is_some()
            && curve.iter().all(|point| along.of(point.config()) != value)
            && settings_differ_only_in(first, group, free)
    };
    all.iter().filter(is_added).collect()
}

/// Like [`differ_only_in_aspects`], for settings.
pub(crate) fn differ_only_in_settings(
    one: &Group<'_>,
    other: &Group<'_>,
    free: &[Setting],
) -> bool {
    let free: Vec<Aspect> = free.iter().copied().map(Aspect::Of).collect();
    differ_only_in_aspects(one, other, free)
}

pub(crate) fn differ_only_in_replicas(one: &Group<'_>, other: &Group<'_>) -> bool {
    differ_only_in_settings(one, other, &[Setting::Replicas])
}

/// Whether the ratio of two groups shows the effect of the `changed` settings alone. Within one
/// system, a suite may give slow configurations a longer warm-up.
pub(crate) fn are_comparable(one: &Group<'_>, other: &Group<'_>, changed: &[Setting]) -> bool {
    let mut free: Vec<Aspect> = changed.iter().copied().map(Aspect::Of).collect();
    if !changed.contains(&Setting::System) {
        free.extend([Aspect::WarmUp, Aspect::Connections]);
    }
    differ_only_in_aspects(one, other, free)
}

/// Names the trial lengths that a ratio or a line may mix. Returns `None` if no comparison needs
/// two lengths.
pub(crate) fn trial_length_warning(groups: &[&Group<'_>]) -> Option<String> {
    if distinct(groups.iter().map(|group| group.runs[0].trial_length())).len() < 2 {
        return None;
    }
    let mut groups = groups.to_vec();
    groups.sort_by_key(|group| group.directory());
    let mut lengths = Vec::new();
    for one in &groups {
        for other in &groups {
            let [a, b] = [one.runs[0], other.runs[0]];
            if a.has_other_trial_length(b)
                && a.lacks_length_of(b)
                && differ_in_one_setting_besides_variant(one, other)
            {
                lengths.extend([a.trial_length(), b.trial_length()]);
            }
        }
    }
    if lengths.is_empty() {
        return None;
    }
    Some(format!(
        "The directories differ in their warm-up or duration ({}), which may affect comparisons between them.",
        listed(distinct(lengths), "vs")
    ))
}

/// Uses the wider policy, because a table also compares systems and `null` across trial lengths.
fn differ_in_one_setting_besides_variant(one: &Group<'_>, other: &Group<'_>) -> bool {
    let sides = [one, other].map(|group| (group.config(), &group.settings));
    Setting::ALL.into_iter().any(|setting| {
        let free = [
            Aspect::Of(setting),
            Aspect::Of(Setting::Variant),
            Aspect::Connections,
        ];
        differ_only_in(sides, &free, Policy::Compare)
    })
}

/// Whether two of `all` groups are points of one curve along a setting.
pub(crate) fn share_curve(
    one: &Group<'_>,
    other: &Group<'_>,
    along: Setting,
    all: &[Group<'_>],
) -> bool {
    match along {
        Setting::System => are_compared_systems(one, other, all),
        _ => are_comparable(one, other, &[along]),
    }
}

/// Whether the report compares two systems through these groups. Groups from different directories
/// are compared only if neither was interleaved with the other's system, because the machine may
/// have changed in between.
pub(crate) fn are_compared_systems(one: &Group<'_>, other: &Group<'_>, all: &[Group<'_>]) -> bool {
    if !differ_only_in_system(one, other) {
        return false;
    }
    share_directory(&one.runs, &other.runs)
        || (!has_interleaved_rival(one, other, all) && !has_interleaved_rival(other, one, all))
}

/// Whether `group` shares a directory with a comparable configuration of `rival`'s system.
fn has_interleaved_rival(group: &Group<'_>, rival: &Group<'_>, all: &[Group<'_>]) -> bool {
    all.iter()
        .filter(|other| other.config().system == rival.config().system)
        .any(|other| {
            share_directory(&group.runs, &other.runs) && differ_only_in_system(group, other)
        })
}

/// Whether two clusters ran the same load under the same conditions, on different systems.
fn differ_only_in_system(one: &Group<'_>, other: &Group<'_>) -> bool {
    one.config().system != other.config().system && are_comparable(one, other, &[Setting::System])
}
