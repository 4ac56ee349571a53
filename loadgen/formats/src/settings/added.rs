//! The values of the settings that have no field of their own.

use std::collections::BTreeMap;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Setting, Value};

/// A run's values for the settings that have no field of their own, such as `--cpus`. Missing ones
/// have defaults.
///
/// Each value is parsed once. Its text stays for files, because a later version may write one that
/// this version does not know.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Added(BTreeMap<Setting, Entry>);

#[derive(Clone, Debug, PartialEq)]
struct Entry {
    /// `None` if this version cannot parse the text.
    value: Option<Value>,
    text: String,
}

// No setting accepts NaN.
impl Eq for Added {}

impl Added {
    /// Returns the settings whose values are stored in this type.
    pub(crate) fn settings() -> impl Iterator<Item = Setting> {
        Setting::except_system_and_replicas().filter(|setting| setting.is_added())
    }

    /// Sets the value of a setting. Panics if the setting has a field of its own.
    pub fn set(&mut self, setting: Setting, text: String) {
        assert!(setting.is_added(), "{setting:?} has a field of its own");
        let value = setting.definition().kind.parse(&text).ok();
        self.0.insert(setting, Entry { value, text });
    }

    /// Like [`set`](Self::set), for a value that is parsed and checked already.
    pub fn assign(&mut self, setting: Setting, value: Value) {
        assert!(setting.is_added(), "{setting:?} has a field of its own");
        let entry = Entry {
            value: Some(value),
            text: value.to_string(),
        };
        self.0.insert(setting, entry);
    }

    /// Returns the text of a setting's value, if the run sets one.
    pub fn text(&self, setting: Setting) -> Option<&str> {
        self.0.get(&setting).map(|entry| entry.text.as_str())
    }

    /// Returns the value of a setting, or its default. None if this version does not know the
    /// value.
    pub fn value(&self, setting: Setting) -> Option<Value> {
        match self.0.get(&setting) {
            Some(entry) => entry.value,
            None => setting.definition().usual,
        }
    }

    /// Whether a setting has its default value.
    pub(crate) fn is_default(&self, setting: Setting) -> bool {
        self.value(setting) == setting.definition().usual
    }

    /// Returns the CPU limit per replica from `--cpus`; none without a limit.
    pub fn cpus(&self) -> Option<f64> {
        match self.value(Setting::Cpus)? {
            Value::Cpus(cpus) => Some(cpus),
            _ => None,
        }
    }

    /// Returns the fraction of reads, from 0 to 1; none if the workload keeps its own.
    pub(crate) fn reads(&self) -> Option<f64> {
        match self.value(Setting::Reads)? {
            Value::Share(fraction) => Some(fraction),
            _ => None,
        }
    }

    /// Returns the fraction of Raft messages that are dropped, from 0 to 1; none without loss.
    pub fn loss(&self) -> Option<f64> {
        match self.value(Setting::Loss)? {
            Value::Share(fraction) if fraction > 0.0 => Some(fraction),
            _ => None,
        }
    }

    /// Returns the number of operations to measure; none if the run has only a duration.
    pub fn operations(&self) -> Option<u64> {
        match self.value(Setting::Operations)? {
            Value::Count(count @ 1..) => Some(count as u64),
            _ => None,
        }
    }

    /// Whether the run's sends have ids, by which the system recognises a retry.
    pub fn has_ids(&self) -> bool {
        self.value(Setting::Ids) != Some(Value::Word("off"))
    }

    /// Whether reqwest sends the load.
    pub fn uses_reqwest(&self) -> bool {
        self.value(Setting::HttpClient) == Some(Value::Word("reqwest"))
    }

    /// Returns the arguments of `telegraft node`. A default adds none, because an older program may
    /// lack the option.
    pub fn node_arguments(&self) -> Vec<String> {
        let Added(non_default) = self.unusual().unwrap_or_default();
        non_default
            .into_iter()
            .filter(|(setting, _)| setting.definition().is_node_option)
            .map(|(setting, entry)| format!("--{}={}", setting.name(), entry.text))
            .collect()
    }

    /// Returns the values that are not the defaults; none if all are.
    pub fn unusual(&self) -> Option<Added> {
        let mut non_default = self.0.clone();
        non_default.retain(|setting, _| !self.is_default(*setting));
        if non_default.is_empty() {
            return None;
        }
        Some(Added(non_default))
    }
}

impl Serialize for Added {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(
            self.0
                .iter()
                .map(|(setting, entry)| (setting.key(), &entry.text)),
        )
    }
}

impl<'de> Deserialize<'de> for Added {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut values = Added::default();
        for (key, text) in BTreeMap::<String, String>::deserialize(deserializer)? {
            let setting = Added::settings().find(|setting| setting.key() == key);
            let unknown = || D::Error::custom(format!("unknown setting {key:?}"));
            values.set(setting.ok_or_else(unknown)?, text);
        }
        Ok(values)
    }
}
