//! Finds the configurations that differ from one only in certain settings, without comparing all
//! pairs. A sweep may have hundreds of configurations.

use rustc_hash::FxHashMap;
use telegraft_formats::settings::Setting;

use super::differences::differ_only_in_settings;
use super::group::Group;
use super::settings::Aspect;

/// What two configurations must share to differ only in some free settings. The exact rule is
/// [`differ_only_in_settings`].
#[derive(Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct FixedValues<'c> {
    workload: &'c str,
    system: &'c str,
    replicas: Option<usize>,
    aspects: Vec<&'c str>,
}

impl<'c> FixedValues<'c> {
    pub(crate) fn of(group: &'c Group<'_>, free: &[Setting]) -> Self {
        // Two systems need not have the same settings.
        if free.contains(&Setting::System) {
            return FixedValues {
                workload: &group.config().workload,
                ..FixedValues::default()
            };
        }
        let is_fixed = |aspect: Aspect| match aspect {
            // The exact rule sometimes lets these differ.
            Aspect::WarmUp | Aspect::Connections | Aspect::Of(Setting::Variant) => false,
            Aspect::Of(setting) => !free.contains(&setting),
        };
        let row = group.config();
        let fixed = group
            .settings
            .iter()
            .filter(|(aspect, _)| is_fixed(*aspect));
        FixedValues {
            workload: &row.workload,
            system: row.system.as_str(),
            replicas: (!free.contains(&Setting::Replicas)).then_some(row.replicas),
            aspects: fixed.map(|(_, value)| value.as_str()).collect(),
        }
    }
}

/// Some groups, indexed by all settings except the free ones.
#[derive(Debug)]
pub(crate) struct Neighbours<'c, 'a> {
    free: Vec<Setting>,
    by_fixed_values: FxHashMap<FixedValues<'c>, Vec<&'c Group<'a>>>,
}

impl<'c, 'a> Neighbours<'c, 'a> {
    pub(crate) fn among(groups: impl IntoIterator<Item = &'c Group<'a>>, free: &[Setting]) -> Self {
        let mut by_fixed_values: FxHashMap<_, Vec<_>> = FxHashMap::default();
        for group in groups {
            let similar = by_fixed_values.entry(FixedValues::of(group, free));
            similar.or_default().push(group);
        }
        Neighbours {
            free: free.to_vec(),
            by_fixed_values,
        }
    }

    /// Returns the groups that differ from `group` only in the free settings, in their order. That
    /// includes the group itself.
    pub(crate) fn of(&self, group: &'c Group<'a>) -> impl Iterator<Item = &'c Group<'a>> {
        let similar = self
            .by_fixed_values
            .get(&FixedValues::of(group, &self.free));
        let similar = similar.into_iter().flatten().copied();
        similar.filter(move |other| differ_only_in_settings(group, other, &self.free))
    }
}
