//! Finds configurations that differ in few settings.

use telegraft_formats::results::NOTHING;
use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::settings::Aspect;
use crate::input::system::{asked_for_same_reads, delays_differ};

/// Returns the settings in which two groups differ, with both values. None if workload, system,
/// number of replicas, machine or build differ, or the mechanisms of their
/// delays, because such groups are not compared.
pub(crate) fn differing(
    one: &Group<'_>,
    other: &Group<'_>,
) -> Option<Vec<(Aspect, String, String)>> {
    let same_place = one.runs[0].pool() == other.runs[0].pool();
    let (own, others) = (one.any(), other.any());
    let same_system = (&own.workload, &own.system, own.replicas)
        == (&others.workload, &others.system, others.replicas);
    (same_place && same_system && !delays_differ(own, others)).then(|| changed(one, other))
}

/// Whether two groups can be compared, and are equal in all but the `free` settings.
pub(crate) fn same_but(one: &Group<'_>, other: &Group<'_>, free: &[Setting]) -> bool {
    same_unless(one, other, |aspect| aspect.is(|it| free.contains(&it)))
}

/// Like [`same_but`], for any aspects.
pub(crate) fn same_unless(
    one: &Group<'_>,
    other: &Group<'_>,
    is_free: impl Fn(Aspect) -> bool,
) -> bool {
    differing(one, other).is_some_and(|changed| changed.iter().all(|it| is_free(it.0)))
}

/// Whether two groups are equal except for the number of replicas.
pub(crate) fn same_but_replicas(one: &Group<'_>, other: &Group<'_>) -> bool {
    let (own, others) = (one.any(), other.any());
    one.runs[0].pool() == other.runs[0].pool()
        && (&own.workload, &own.system) == (&others.workload, &others.system)
        && one.settings == other.settings
        && !delays_differ(own, others)
}

/// Whether two systems are compared by these two of `all` groups. Groups from different directories are compared only if neither
/// took turns with the other's system, because the machine may have changed in between.
pub(crate) fn are_rivals(one: &Group<'_>, other: &Group<'_>, all: &[Group<'_>]) -> bool {
    let took_turns = |one: &Group<'_>, other: &Group<'_>| {
        let mut runs = one.runs.iter();
        runs.any(|run| other.runs.iter().any(|it| it.source == run.source))
    };
    let has_closer = |own: &Group<'_>, far: &Group<'_>| {
        let mut of_system = all.iter().filter(|it| it.any().system == far.any().system);
        of_system.any(|it| took_turns(own, it) && same_but_system(own, it))
    };
    same_but_system(one, other)
        && (took_turns(one, other) || !has_closer(one, other) && !has_closer(other, one))
}

/// Whether two clusters did the same under the same conditions, on different systems.
fn same_but_system(one: &Group<'_>, other: &Group<'_>) -> bool {
    let (own, others) = (one.any(), other.any());
    let follows_from_system = |(name, one, other): &(Aspect, String, String)| {
        (*name == Aspect::Of(Setting::Consistency) && asked_for_same_reads(own, others))
            || one == NOTHING
            || other == NOTHING
    };
    own.system != others.system
        && one.is_baseline() == other.is_baseline()
        && one.runs[0].machine_and_build == other.runs[0].machine_and_build
        && (&own.workload, own.replicas) == (&others.workload, others.replicas)
        && !delays_differ(own, others)
        // Every system without this setting keeps a repeated send once, if it can.
        && Setting::Ids.is_unusual(own) == Setting::Ids.is_unusual(others)
        && changed(one, other).iter().all(follows_from_system)
}

fn changed(one: &Group<'_>, other: &Group<'_>) -> Vec<(Aspect, String, String)> {
    let pairs = one.settings.iter().zip(&other.settings);
    pairs
        .filter(|((_, own), (_, others))| own != others)
        .map(|((name, own), (_, others))| (*name, own.clone(), others.clone()))
        .collect()
}
