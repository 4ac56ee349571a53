//! The names of the systems. This is the only file that lists them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize, Serializer};
use strum::VariantNames;

use super::{Driver, Promises, SystemFile, etcd, nats, null, telegraft};
use crate::workload::UnknownName;

/// A system to measure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum System {
    /// A cluster of this program's replicas.
    #[default]
    Telegraft,
    /// The same HTTP server with nothing behind it. It shows the highest throughput that HTTP allows.
    Null,
    /// A cluster of etcd.
    Etcd,
    /// A cluster of NATS with JetStream.
    Nats,
    /// A cluster of the user's own program. ⚠ No name is ever read as this, so a suite or a result directory cannot start a
    /// program.
    #[doc(hidden)]
    #[serde(skip)]
    File(&'static SystemFile),
}

impl System {
    /// Every system that is built in.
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

    /// Returns what it promises.
    #[doc(hidden)]
    pub fn promises(self) -> Promises {
        self.driver().promises()
    }

    /// Returns its driver.
    #[doc(hidden)]
    pub fn driver(self) -> &'static dyn Driver {
        match self {
            System::Telegraft => &telegraft::Telegraft,
            System::Null => &null::Null,
            System::Etcd => &etcd::Etcd,
            System::Nats => &nats::Nats,
            System::File(file) => file,
        }
    }

    /// Returns the file that describes it, unless it is built in.
    #[doc(hidden)]
    pub fn file(self) -> Option<&'static SystemFile> {
        match self {
            System::File(file) => Some(file),
            _ => None,
        }
    }
}

impl VariantNames for System {
    const VARIANTS: &'static [&'static str] = &{
        let [a, b, c, d] = System::ALL;
        [a.name(), b.name(), c.name(), d.name()]
    };
}

impl FromStr for System {
    type Err = UnknownName;

    fn from_str(text: &str) -> Result<Self, UnknownName> {
        let found = System::ALL.into_iter().find(|each| each.name() == text);
        found.ok_or_else(|| UnknownName::among::<System>(text))
    }
}

impl TryFrom<&str> for System {
    type Error = UnknownName;

    fn try_from(text: &str) -> Result<Self, UnknownName> {
        text.parse()
    }
}

impl From<System> for &'static str {
    fn from(system: System) -> Self {
        system.name()
    }
}

impl From<&System> for &'static str {
    fn from(system: &System) -> Self {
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
