//! The values of the settings that no public struct has a field for.

use std::collections::BTreeMap;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Setting, Value};

/// A run's values for the settings that no public struct has a field for, spelt as in options. Missing ones have defaults.
///
/// The values are texts, because a later version may write some that this one does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Added(BTreeMap<Setting, String>);

impl Added {
    /// Returns the settings whose values are stored in this type.
    pub(crate) fn settings() -> impl Iterator<Item = Setting> {
        Setting::further().filter(|setting| setting.is_added())
    }

    /// Sets the value of a setting. Panics if the setting has a field of its own in a public struct.
    pub fn set(&mut self, setting: Setting, text: String) {
        assert!(setting.is_added(), "{setting:?} has a field of its own");
        self.0.insert(setting, text);
    }

    /// Returns the text of a setting's value, if the run sets one.
    pub fn text(&self, setting: Setting) -> Option<&str> {
        self.0.get(&setting).map(String::as_str)
    }

    /// Returns the value of a setting, or its default. None if this version does not know the value.
    pub fn value(&self, setting: Setting) -> Option<Value> {
        let row = setting.definition();
        self.text(setting)
            .map_or(row.usual, |text| row.kind.parse(text).ok())
    }

    /// Returns the number of processors that `--cpus` gives each replica; none without a limit.
    pub fn cpus(&self) -> Option<f64> {
        self.text(Setting::Cpus)?.parse().ok()
    }

    /// Returns the share of reads, from 0 to 1; none if the workload keeps its own.
    pub(crate) fn reads(&self) -> Option<f64> {
        self.text(Setting::Reads)?.parse().ok()
    }

    /// Returns the number of operations to measure; none if the run measures a time.
    #[doc(hidden)]
    pub fn operations(&self) -> Option<u64> {
        let count = self.text(Setting::Operations)?.parse().ok();
        count.filter(|count| *count > 0)
    }

    /// Whether reqwest sends the load.
    #[doc(hidden)]
    pub fn uses_reqwest(&self) -> bool {
        self.text(Setting::HttpClient) == Some("reqwest")
    }

    /// Returns the arguments of `telegraft node`. A default adds none, because an older program may lack the option.
    pub fn node_arguments(&self) -> Vec<String> {
        let unusual = self.unusual().unwrap_or_default().0.into_iter();
        unusual
            .filter(|(setting, _)| setting.definition().is_node_option)
            .map(|(setting, text)| format!("--{}={text}", setting.name()))
            .collect()
    }

    /// Returns the values that are not the defaults; none if all are.
    pub fn unusual(&self) -> Option<Added> {
        let mut unusual = self.0.clone();
        unusual.retain(|setting, _| self.value(*setting) != setting.definition().usual);
        (!unusual.is_empty()).then_some(Added(unusual))
    }
}

impl Serialize for Added {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(setting, text)| (setting.key(), text)))
    }
}

impl<'de> Deserialize<'de> for Added {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut added = Added::default();
        for (key, text) in BTreeMap::<String, String>::deserialize(deserializer)? {
            let setting = Added::settings().find(|setting| setting.key() == key);
            let unknown = || D::Error::custom(format!("unknown setting {key:?}"));
            added.set(setting.ok_or_else(unknown)?, text);
        }
        Ok(added)
    }
}
