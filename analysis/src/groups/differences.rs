//! Finds configurations that differ in few settings.

use crate::groups::group::Group;

/// Returns the settings in which two groups differ, with both values. None if workload, system,
/// number of replicas, machine or build differ, because such groups are not compared.
pub(crate) fn differing(
    one: &Group<'_>,
    other: &Group<'_>,
) -> Option<Vec<(&'static str, String, String)>> {
    let same_place = one.runs[0].machine_and_build == other.runs[0].machine_and_build;
    let (own, others) = (one.any(), other.any());
    let same_system = (&own.workload, &own.system, own.replicas)
        == (&others.workload, &others.system, others.replicas);
    (same_place && same_system).then(|| changed(one, other))
}

/// Whether two groups are equal except for the number of replicas.
pub(crate) fn same_but_replicas(one: &Group<'_>, other: &Group<'_>) -> bool {
    let (own, others) = (one.any(), other.any());
    one.runs[0].machine_and_build == other.runs[0].machine_and_build
        && (&own.workload, &own.system) == (&others.workload, &others.system)
        && one.settings == other.settings
}

fn changed(one: &Group<'_>, other: &Group<'_>) -> Vec<(&'static str, String, String)> {
    let pairs = one.settings.iter().zip(&other.settings);
    pairs
        .filter(|((_, own), (_, others))| own != others)
        .map(|((name, own), (_, others))| (*name, own.clone(), others.clone()))
        .collect()
}
