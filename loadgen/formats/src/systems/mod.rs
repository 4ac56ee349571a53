//! The systems that can be measured: their names, and what suites and reports need to know of them.

mod file;
mod promises;
mod table;
pub mod template;

use std::fmt;
use std::str::FromStr;

pub use file::{OPTIONAL_PARTS, SystemFile, in_path};
pub use promises::{Promise, Promises};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use strum::VariantNames;
pub(crate) use table::ElectionTimer;
use table::{BUILT_IN, Definition};

use crate::workload::UnknownName;

/// A system to measure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum System {
    /// A cluster of this program's replicas.
    #[default]
    Telegraft,
    /// The same HTTP server with nothing behind it. It shows the highest throughput that HTTP
    /// allows.
    Null,
    /// A cluster of etcd.
    Etcd,
    /// A cluster of NATS with JetStream.
    Nats,
    /// A user's own program. ⚠ No name parses to this variant, so a suite or a result directory
    /// cannot start a program.
    File(&'static SystemFile),
}

impl System {
    /// The built-in systems.
    pub const ALL: [System; 4] = [System::Telegraft, System::Null, System::Etcd, System::Nats];

    /// Returns its name in files and on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            System::Telegraft => "telegraft",
            System::Null => "null",
            System::Etcd => "etcd",
            System::Nats => "nats",
            System::File(file) => file.name.as_str(),
        }
    }

    /// Returns the system's entry in `BUILT_IN`; none for a user's program, which cannot have the
    /// name of a built-in system.
    fn definition(self) -> Option<&'static Definition> {
        BUILT_IN.iter().find(|row| row.name == self.name())
    }

    /// Returns the system's description for the help text.
    pub fn description(self) -> &'static str {
        let row = self.definition();
        row.map_or("A program of your own", |row| row.description)
    }

    /// Returns the system's promises, given the way in which its driver uses it.
    pub fn promises(self) -> Promises {
        match self.file() {
            Some(file) => file.promises(),
            None => Promises::of(self.definition().expect("it is built in").promises),
        }
    }

    /// Returns the most replicas that the system allows, if it has a limit of its own.
    pub(crate) fn max_replicas(self) -> Option<usize> {
        self.definition()?.max_replicas
    }

    /// Returns how the system's replicas choose their election timeout.
    pub(crate) fn election_timer(self) -> ElectionTimer {
        let row = self.definition();
        match row {
            Some(row) => row.election_timer.clone(),
            None => ElectionTimer::Unknown,
        }
    }

    /// Whether the system's election timeout and heartbeat can be set.
    pub(crate) fn has_timing(self) -> bool {
        matches!(
            self.election_timer(),
            ElectionTimer::Range | ElectionTimer::Ticks
        )
    }

    /// Whether the system's replicas report their role and term over HTTP, which `--elections`
    /// polls.
    pub(crate) fn reports_elections(self) -> bool {
        self == System::Telegraft || self.file().is_some()
    }

    /// Whether the system can run without the message ids that it needs for [`Promise::Once`].
    pub(crate) fn has_optional_ids(self) -> bool {
        self == System::Nats
    }

    /// Whether the replicas are processes of this program, and so take the options of
    /// `telegraft node`.
    pub(crate) fn runs_own_replicas(self) -> bool {
        self == System::Telegraft
    }

    /// Returns the system file of a user's own program; none for a built-in system.
    pub fn file(self) -> Option<&'static SystemFile> {
        match self {
            System::File(file) => Some(file),
            _ => None,
        }
    }
}

impl VariantNames for System {
    const VARIANTS: &'static [&'static str] = &{
        let mut names = [""; BUILT_IN.len()];
        let mut index = 0;
        while index < names.len() {
            names[index] = BUILT_IN[index].name;
            index += 1;
        }
        names
    };
}

impl FromStr for System {
    type Err = UnknownName;

    fn from_str(text: &str) -> Result<Self, UnknownName> {
        let found = System::ALL.into_iter().find(|system| system.name() == text);
        found.ok_or_else(|| UnknownName::among::<System>(text))
    }
}

impl From<System> for &'static str {
    fn from(system: System) -> Self {
        system.name()
    }
}

impl fmt::Display for System {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl Serialize for System {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for System {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        name.parse().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_names_round_trip_and_are_not_user_programs() {
        let names: Vec<_> = System::ALL.into_iter().map(System::name).collect();
        assert_eq!(names, System::VARIANTS);
        for system in System::ALL {
            let text = serde_json::to_string(&system).unwrap();
            assert_eq!(serde_json::from_str::<System>(&text).unwrap(), system);
            assert_eq!(system.file(), None);
        }
    }
}
