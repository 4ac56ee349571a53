//! Sweeps: lists of values for a setting. A suite runs every combination of them.

use std::collections::BTreeMap;
use std::time::Duration;

use super::document::{Invalid, Item, Table};
use super::listed::read_distinct;
use super::{Overrides, places};
use crate::settings::sites::WORLD;
use crate::settings::{Added, CPUS, Kind, Setting, Topic, Value};
use crate::systems::System;
use crate::workload::Tls;
use crate::workload::bounds::{BANDWIDTH, MAX_RATE, MIN_RATE};

/// A list of values for each swept setting. A suite runs every combination of these values, which
/// replace what the suite or its workloads set.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sweep {
    lists: BTreeMap<Setting, Vec<Value>>,
}

/// One point of a sweep: it has one value of each swept setting.
#[derive(Clone, Debug, Default)]
pub(super) struct Combination {
    pub(super) overrides: Overrides,
    /// The end of the configuration's name, as `-clients-8-rtt-1ms`. Lists of one value add nothing
    /// to it.
    pub(super) suffix: String,
}

impl Sweep {
    /// Adds values to the list of a setting.
    pub(super) fn extend(&mut self, setting: Setting, values: &[Value]) {
        assert!(!values.is_empty(), "a list needs at least one value");
        self.lists.entry(setting).or_default().extend(values);
    }

    /// Returns each setting that has a list, with the list.
    pub(super) fn lists(&self) -> impl Iterator<Item = (Setting, &[Value])> {
        self.lists
            .iter()
            .map(|(setting, list)| (*setting, &list[..]))
    }

    /// Keeps the values that `keep` accepts, which may also change them.
    pub(super) fn retain(&mut self, mut keep: impl FnMut(Setting, &mut Value) -> bool) {
        self.lists.retain(|setting, list| {
            list.retain_mut(|value| keep(*setting, value));
            !list.is_empty()
        });
    }

    /// Returns the lists of one topic.
    pub(super) fn only_topic(&self, topic: Topic) -> Sweep {
        let mut lists = self.lists.clone();
        lists.retain(|setting, _| setting.definition().topic == topic);
        Sweep { lists }
    }

    /// Returns the number of combinations, saturating at `u64::MAX`.
    pub(super) fn size(&self) -> u64 {
        let lengths = self.lists().map(|(_, list)| list.len() as u64);
        lengths.fold(1, u64::saturating_mul)
    }

    /// Returns the combinations for a system, ignoring settings that do not affect the system.
    pub(super) fn combinations(&self, system: System) -> Vec<Combination> {
        let mut combinations = vec![Combination::default()];
        for (setting, list) in self.lists() {
            if !(setting.definition().reaches)(system) {
                continue;
            }
            let mut extended = Vec::new();
            for partial in &combinations {
                for &value in list {
                    let mut combination = partial.clone();
                    combination.overrides.set(setting, &[value]);
                    if list.len() > 1 {
                        let value = setting.definition().kind.short(value);
                        combination.suffix += &format!("-{}-{value}", setting.name());
                    }
                    extended.push(combination);
                }
            }
            combinations = extended;
        }
        combinations
    }

    /// Describes the lists of several values: `clients over 1, 8, 64`.
    pub(super) fn descriptions(&self) -> impl Iterator<Item = String> {
        let swept = self.lists().filter(|(_, list)| list.len() > 1);
        swept.map(|(setting, list)| {
            let kind = setting.definition().kind;
            let values: Vec<String> = list.iter().map(|value| kind.short(*value)).collect();
            let name = setting.key().replace('_', " ");
            let unit = if setting.is_percentage() {
                " (in %)"
            } else {
                ""
            };
            format!("{name}{unit} over {}", values.join(", "))
        })
    }

    /// If the rate is swept and the clients are not, fixes the number of connections to `clients`
    /// at every rate.
    pub(super) fn fix_connections(&mut self, clients: Option<usize>) {
        if self.has(Setting::Rate)
            && !self.has(Setting::Clients)
            && let Some(clients) = clients
        {
            self.extend(Setting::Clients, &[Value::Count(clients)]);
        }
    }

    /// Replaces the lists of the settings that the overrides name.
    pub(super) fn apply(&mut self, overrides: &Overrides) {
        let has_network = overrides.conditions.network.is_some();
        let is_overridden = |setting| {
            overrides.field(setting).is_some() || (setting == Setting::Rtt && has_network)
        };
        self.lists.retain(|setting, _| !is_overridden(*setting));
        self.lists.extend(overrides.sweep.lists.clone());
    }

    /// Reads the settings of a suite or a part. It keeps the lists of `inherited` whose settings
    /// the table does not mention.
    ///
    /// A single value of one of the `field_settings` is returned in the overrides, because the
    /// caller has a field for it. Any other single value becomes a list of one.
    pub(super) fn read(
        table: &Table<'_>,
        inherited: &Sweep,
        field_settings: &[Setting],
    ) -> Result<(Sweep, Overrides), Invalid> {
        let mut sweep = inherited.clone();
        let mut unswept = Overrides::default();
        if let Some(network) = table.get("network") {
            sweep.lists.remove(&Setting::Rtt);
            if network.as_text() == Some(WORLD) {
                if let Some(round_trips) = table.get(Setting::RoundTrips.key()) {
                    return Err(round_trips.invalid(
                        "network names the built-in sites: leave out network or round_trips",
                    ));
                }
                sweep
                    .lists
                    .insert(Setting::RoundTrips, vec![Value::Word(WORLD)]);
            }
        }
        for setting in settings_with_keys(field_settings) {
            let Some(item) = table.get(setting.key()) else {
                continue;
            };
            let read = |item: &Item<'_>| read_value(setting, item);
            sweep.lists.remove(&setting);
            let is_list = item.list(usize::MAX, "").is_ok();
            if setting.definition().sweeps && is_list {
                sweep.extend(setting, &read_distinct(&item, "", read)?);
            } else if field_settings.contains(&setting) {
                unswept.set(setting, &[read(&item)?]);
            } else {
                sweep.extend(setting, &[read(&item)?]);
            }
        }
        Ok((sweep, unswept))
    }

    /// Whether the setting has a list.
    pub fn has(&self, setting: Setting) -> bool {
        self.lists.contains_key(&setting)
    }

    /// Returns the first value for TLS.
    pub fn tls(&self) -> Option<Tls> {
        match self.lists.get(&Setting::Tls)?[0] {
            Value::Word(word) => word.parse().ok(),
            _ => None,
        }
    }

    /// Returns the first value of each setting that [`Added`] stores.
    pub fn extra_settings(&self) -> Added {
        let mut extra_settings = Added::default();
        for (setting, list) in self.lists().filter(|(setting, _)| setting.is_added()) {
            extra_settings.assign(setting, list[0]);
        }
        extra_settings
    }

    /// Returns the replicas' tuning options for the suite's stress run: only those with a single
    /// value.
    pub fn for_stress(&self) -> Added {
        let mut single = self.only_topic(Topic::Tuning);
        single.lists.retain(|_, list| list.len() == 1);
        single.extra_settings()
    }

    /// Says why the system's replicas cannot have one of the values, if they cannot.
    pub fn refusal(&self, system: System) -> Option<String> {
        self.lists().find_map(|(setting, list)| {
            list.iter()
                .find_map(|value| setting.refusal(*value, system))
        })
    }
}

/// Returns the settings that can be keys of a suite or a part: those that can be swept, and those
/// in `field_settings`.
pub(super) fn settings_with_keys(field_settings: &[Setting]) -> impl Iterator<Item = Setting> {
    Setting::except_system_and_replicas()
        .filter(|setting| setting.definition().sweeps || field_settings.contains(setting))
}

/// Reads one value of a setting.
pub(super) fn read_value(setting: Setting, item: &Item<'_>) -> Result<Value, Invalid> {
    Ok(match setting.definition().kind {
        kind @ Kind::Share { .. } => {
            let parsed = match item.as_text() {
                Some(text) => kind.parse(text),
                None => kind.parse(&item.share()?.to_string()),
            };
            parsed.map_err(|why| item.invalid_value(why))?
        }
        Kind::Count(bounds, note) => Value::Count(item.count(bounds, note)?),
        Kind::Size(bounds) => Value::Bytes(item.bytes(bounds, " bytes")?),
        Kind::Rate => Value::Rate(item.number(MIN_RATE..=MAX_RATE, " ops/s")?),
        Kind::Cpus => match item.as_text() {
            Some(text) => (Kind::Cpus.parse(text)).map_err(|why| item.invalid_value(why))?,
            None => Value::Cpus(item.number(CPUS, " CPUs")?),
        },
        Kind::Bandwidth => Value::Bytes(item.bytes(BANDWIDTH, " bytes/s")?),
        Kind::Delay(longest) => Value::Time(item.duration(Duration::ZERO..=longest)?),
        kind @ (Kind::Timeout | Kind::Interval) => {
            let parsed = kind.parse(item.text("a duration, such as \"150ms\"")?);
            parsed.map_err(|why| item.invalid_value(why))?
        }
        Kind::Sites(form) => Value::Word(places::read(form, item)?),
        kind @ Kind::Words(_) => {
            let words: Vec<&str> = kind.words().collect();
            Value::Word(item.name_among(setting.key(), &words)?)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sweep_of_percentages_names_its_unit() {
        let mut sweep = Sweep::default();
        sweep.extend(Setting::Loss, &[0.0, 0.01].map(Value::Share));
        let descriptions: Vec<String> = sweep.descriptions().collect();
        assert_eq!(descriptions, ["loss (in %) over 0, 1"]);
    }
}
