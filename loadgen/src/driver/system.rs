//! The names of the systems. This is the only file that lists them.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use super::{Driver, Promises, etcd, nats, null, telegraft};
use crate::workload::UnknownName;

/// A system to measure.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(
    serialize_all = "lowercase",
    parse_err_ty = UnknownName,
    parse_err_fn = UnknownName::among::<System>
)]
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
}

impl System {
    /// Every system.
    pub const ALL: [System; 4] = [System::Telegraft, System::Null, System::Etcd, System::Nats];

    /// Returns its name in files and on the command line.
    pub fn name(self) -> &'static str {
        self.into()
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
        }
    }
}
