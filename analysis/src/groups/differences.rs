//! Decides whether two configurations differ only in certain settings, so that a ratio shows the effect of these.

use telegraft_formats::results::{NOTHING, RunLine};
use telegraft_formats::settings::{Setting, Topic};

use crate::groups::group::Group;
use crate::groups::pairing::share_directory;
use crate::groups::settings::{Aspect, Settings};
use crate::input::system::{asked_for_same_reads, delays_differ, is_null_system};
use crate::number::all_digits;

/// What must agree besides the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Policy {
    /// Both sides get their delays from the same mechanism, and `null` is no system to compare with.
    Report,
    /// `compare --by` only warns of different mechanisms, and takes `null` too. It may fail a build, so the durations must agree.
    Compare,
}

/// Whether two configurations agree in everything but the `free` aspects and what follows from these.
pub(crate) fn differ_only_in(
    [(a, of_a), (b, of_b)]: [(&RunLine, &Settings); 2],
    free: &[Aspect],
    policy: Policy,
) -> bool {
    let is_free = |setting| free.contains(&Aspect::Of(setting));
    let by_system = a.system != b.system;
    if (&a.workload, &a.arrival) != (&b.workload, &b.arrival)
        || by_system && !is_free(Setting::System)
    {
        return false;
    }
    // `null` has neither peers nor a disk.
    let with_null = is_null_system(a) != is_null_system(b);
    let follows = |aspect, one: &str, other: &str| match aspect {
        Aspect::Connections if is_free(Setting::Clients) || is_free(Setting::Transport) => true,
        Aspect::Of(Setting::Consistency) if by_system && asked_for_same_reads(a, b) => true,
        Aspect::Of(setting) if setting.definition().topic == Topic::Conditions => with_null,
        _ => by_system && (one == NOTHING || other == NOTHING),
    };
    // Measured durations differ in their last digits. With a count of operations, they are a result.
    let duration = |row| (!Setting::Operations.is_unusual(row)).then(|| all_digits(row.duration_s));
    // A system without the setting `ids` stores a repeated send once, if it can.
    let same_ids = || !by_system || Setting::Ids.is_unusual(a) == Setting::Ids.is_unusual(b);
    (a.replicas == b.replicas || with_null || is_free(Setting::Replicas))
        && changed(of_a, of_b)
            .all(|(aspect, one, other)| free.contains(&aspect) || follows(aspect, one, other))
        && match policy {
            Policy::Report => !with_null && !delays_differ(a, b) && same_ids(),
            Policy::Compare => duration(a) == duration(b),
        }
}

/// Returns the aspects that differ, with both values.
pub(crate) fn changed<'s>(
    one: &'s Settings,
    other: &'s Settings,
) -> impl Iterator<Item = (Aspect, &'s str, &'s str)> {
    let pairs = one.iter().zip(other).filter(|(one, other)| one != other);
    pairs.map(|(one, other)| (one.0, one.1.as_str(), other.1.as_str()))
}

/// Whether two groups of a report ran on the same machine and build, and differ only in the `free` aspects.
pub(crate) fn same_unless(one: &Group<'_>, other: &Group<'_>, free: &[Aspect]) -> bool {
    let (a, b) = (one.runs[0], other.runs[0]);
    let sides = [one, other].map(|group| (group.config(), &group.settings));
    a.machine_and_build == b.machine_and_build
        && (a.pool() == b.pool() || a.config().system != b.config().system)
        && differ_only_in(sides, free, Policy::Report)
}

/// Like [`same_unless`], for settings.
pub(crate) fn same_but(one: &Group<'_>, other: &Group<'_>, free: &[Setting]) -> bool {
    let free: Vec<Aspect> = free.iter().copied().map(Aspect::Of).collect();
    same_unless(one, other, &free)
}

pub(crate) fn same_but_replicas(one: &Group<'_>, other: &Group<'_>) -> bool {
    same_but(one, other, &[Setting::Replicas])
}

/// Whether the ratio of two groups shows the effect of the `changed` settings alone. Within one
/// system, a suite may give slow configurations a longer warm-up.
pub(crate) fn are_comparable(one: &Group<'_>, other: &Group<'_>, changed: &[Setting]) -> bool {
    let mut free: Vec<Aspect> = changed.iter().copied().map(Aspect::Of).collect();
    if !changed.contains(&Setting::System) {
        free.extend([Aspect::WarmUp, Aspect::Connections]);
    }
    same_unless(one, other, &free)
}

/// Whether two of `all` groups are points of one curve along a setting.
pub(crate) fn share_curve(
    one: &Group<'_>,
    other: &Group<'_>,
    along: Setting,
    all: &[Group<'_>],
) -> bool {
    match along {
        Setting::System => are_rivals(one, other, all),
        _ => are_comparable(one, other, &[along]),
    }
}

/// Whether two systems are compared by these two of `all` groups. Groups from different directories are compared only if neither
/// took turns with the other's system, because the machine may have changed in between.
pub(crate) fn are_rivals(one: &Group<'_>, other: &Group<'_>, all: &[Group<'_>]) -> bool {
    let took_turns = |one: &Group<'_>, other: &Group<'_>| share_directory(&one.runs, &other.runs);
    let has_closer = |own: &Group<'_>, far: &Group<'_>| {
        let mut of_system = all
            .iter()
            .filter(|it| it.config().system == far.config().system);
        of_system.any(|it| took_turns(own, it) && same_but_system(own, it))
    };
    same_but_system(one, other)
        && (took_turns(one, other) || !has_closer(one, other) && !has_closer(other, one))
}

/// Whether two clusters did the same under the same conditions, on different systems.
fn same_but_system(one: &Group<'_>, other: &Group<'_>) -> bool {
    one.config().system != other.config().system && are_comparable(one, other, &[Setting::System])
}
