//! The systems that can be measured: their names, and what suites and reports need to know of them.

mod file;
mod promises;
pub mod template;

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

pub use file::{OPTIONAL_PARTS, SystemFile, in_path};
pub use promises::{Promise, Promises};
use serde::{Deserialize, Serialize, Serializer};
use strum::{VariantArray as _, VariantNames};

use crate::workload::UnknownName;

/// The most replicas of a stream of NATS.
const MAX_NATS_REPLICAS: usize = 5;
/// The election timeout that is compiled into the server of NATS.
const NATS_ELECTION_TIMEOUT: RangeInclusive<Duration> =
    Duration::from_secs(4)..=Duration::from_secs(9);

/// How the replicas of a system choose their election timeout. Unlike a [`Promise`], this is not written to result files.
#[derive(PartialEq, Eq)]
pub(crate) enum ElectionTimer {
    /// The replicas draw the timeout from any range that the user sets.
    Range,
    /// The replicas count the timeout in whole heartbeats, up to twice the shortest one (`settings/etcd_timing.rs`).
    Ticks,
    /// The replicas draw the timeout from this range, which cannot be set.
    Fixed(RangeInclusive<Duration>),
    /// The system has no replicas, or does not say.
    Unknown,
}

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
    /// A cluster of the user's own program. ⚠ No name parses to this variant, so a suite or a result directory cannot
    /// start a program.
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
}

#[doc(hidden)]
impl System {
    /// Returns the system's description for the help text.
    pub fn description(self) -> &'static str {
        match self {
            System::Telegraft => "The chat cluster",
            System::Null => {
                "The same HTTP server with nothing behind it: the highest rate possible"
            }
            System::Etcd => "A cluster of etcd, if it is installed",
            System::Nats => "A cluster of NATS with JetStream, if it is installed",
            System::File(_) => "A program of your own",
        }
    }

    /// Returns the system's promises, given the way in which its driver uses it.
    pub fn promises(self) -> Promises {
        use Promise::{
            Accounts, AnyReplica, FreshReads, Inbox, LocalReads, Once, Order, Socket, Stores,
        };
        match self {
            System::Telegraft => Promises::of(Promise::VARIANTS),
            System::Null => Promises::of(&[Accounts, Inbox, Socket]),
            System::Etcd => Promises::of(&[Stores, Once, FreshReads, LocalReads, AnyReplica]),
            System::Nats => Promises::of(&[Stores, Order, Once]),
            System::File(file) => file.promises(),
        }
    }

    /// Returns the most replicas that the system allows, if it has a limit of its own.
    pub(crate) fn max_replicas(self) -> Option<usize> {
        (self == System::Nats).then_some(MAX_NATS_REPLICAS)
    }

    /// Returns how the system's replicas choose their election timeout.
    pub(crate) fn election_timer(self) -> ElectionTimer {
        match self {
            System::Telegraft => ElectionTimer::Range,
            System::Etcd => ElectionTimer::Ticks,
            System::Nats => ElectionTimer::Fixed(NATS_ELECTION_TIMEOUT),
            System::Null | System::File(_) => ElectionTimer::Unknown,
        }
    }

    /// Whether the system's election timeout and heartbeat can be set.
    pub(crate) fn has_timing(self) -> bool {
        matches!(
            self.election_timer(),
            ElectionTimer::Range | ElectionTimer::Ticks
        )
    }

    /// Whether the system's replicas report their role and term over HTTP, which `--elections` polls.
    pub(crate) fn reports_elections(self) -> bool {
        matches!(self, System::Telegraft | System::File(_))
    }

    /// Whether the system can run without the message ids that it needs for [`Promise::Once`].
    pub(crate) fn has_optional_ids(self) -> bool {
        self == System::Nats
    }

    /// Whether the replicas are processes of this program, and so take the options of `telegraft node`.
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
