//! The keys of the results table: the workload and the settings of a configuration.

use std::cmp::Ordering;

use telegraft_formats::results::SettingValue;
use telegraft_formats::settings::Setting;

use super::group::Group;
use crate::lists::grouped_by;

/// A property by which configurations are selected and arranged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    Workload,
    Of(Setting),
}

impl Key {
    pub(crate) fn all() -> impl Iterator<Item = Key> {
        std::iter::once(Key::Workload).chain(Setting::ALL.map(Key::Of))
    }

    /// Returns the keys that have several values. A system that lacks a setting does not make it
    /// vary, and a workload's name stands for its faults and its definition.
    pub(crate) fn varying(groups: &[&Group<'_>]) -> Vec<Key> {
        if groups.len() < 2 {
            return Vec::new();
        }
        let workloads = grouped_by(groups.iter().copied(), |group| &group.config().workload);
        let varies = |key: &Key| {
            if key.is_derived() {
                workloads.iter().any(|groups| key.varies(groups))
            } else {
                key.varies(groups)
            }
        };
        Key::all().filter(varies).collect()
    }

    fn varies(self, groups: &[&Group<'_>]) -> bool {
        let mut values = groups.iter().filter_map(|group| self.value(group));
        let first = values.next();
        values.any(|value| Some(value) != first)
    }

    pub(crate) fn is_derived(self) -> bool {
        self.setting().is_some_and(Setting::is_derived)
    }

    /// The name on the command line: `sync-time`.
    pub(crate) fn name(self) -> &'static str {
        self.setting().map_or("workload", Setting::name)
    }

    /// The name in CSV and JSON: `rtt_ms`.
    pub(crate) fn column_key(self) -> &'static str {
        self.setting()
            .map_or("workload", |setting| setting.names().key)
    }

    /// The name of a column or an axis, with the unit.
    pub(crate) fn header(self) -> &'static str {
        self.setting()
            .map_or("workload", |setting| setting.names().head)
    }

    pub(crate) fn setting(self) -> Option<Setting> {
        match self {
            Key::Workload => None,
            Key::Of(setting) => Some(setting),
        }
    }

    /// Returns `None` if the group's system has no such setting.
    pub(crate) fn value(self, group: &Group<'_>) -> Option<SettingValue> {
        match self {
            Key::Workload => Some(SettingValue::Word(group.config().workload.clone())),
            Key::Of(setting) => setting.of(group.config()),
        }
    }

    /// Names the key with a group's value: `16 clients`.
    pub(crate) fn phrase(self, group: &Group<'_>) -> String {
        match self {
            Key::Workload => group.config().workload.clone(),
            Key::Of(Setting::Build) => {
                format!("the {} build", Setting::Build.amount(group.config()))
            }
            Key::Of(setting) => setting.phrase(group.config()),
        }
    }

    /// Orders numbers by size, before words. Most words are equal here, so a stable sort keeps the
    /// user's order.
    pub(crate) fn order(self, one: &Group<'_>, other: &Group<'_>) -> Ordering {
        let position = |group| {
            let is_number = matches!(self.value(group), Some(SettingValue::Number(_)));
            (
                !is_number,
                self.setting().map(|setting| setting.rank(group.config())),
            )
        };
        let order = position(one).partial_cmp(&position(other));
        order.unwrap_or(Ordering::Equal)
    }
}
