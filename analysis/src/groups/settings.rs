//! The settings of a configuration, as names with values.

use std::fmt;

use telegraft_formats::results::{ArrivalModel, NOTHING, RunLine};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::AS_NEEDED;

use crate::number::all_digits;

/// Something that describes a configuration, besides its workload, system and replicas. It is
/// displayed as its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Aspect {
    Of(Setting),
    Connections,
    WarmUp,
}

/// Each aspect of a configuration, with its value.
pub(crate) type Settings = Vec<(Aspect, String)>;

/// The aspects that come first, and that a report names even if they have their defaults.
const ALWAYS_NAMED: [Aspect; 9] = [
    Aspect::Of(Setting::Durability),
    Aspect::Of(Setting::Consistency),
    Aspect::Of(Setting::Mailbox),
    Aspect::Of(Setting::Targets),
    Aspect::Of(Setting::Rate),
    Aspect::Of(Setting::Clients),
    Aspect::Connections,
    Aspect::Of(Setting::MessageBytes),
    Aspect::WarmUp,
];

impl Aspect {
    pub(crate) fn all() -> impl Iterator<Item = Aspect> {
        let others = Setting::except_system_and_replicas().map(Aspect::Of);
        let others = others.filter(|aspect| aspect.is_optional());
        ALWAYS_NAMED.into_iter().chain(others)
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Aspect::Of(setting) => setting.definition().label,
            Aspect::Connections => "connections",
            Aspect::WarmUp => "warm-up (s)",
        }
    }

    /// Returns the aspect's name for prose. Unlike [`Aspect::name`], the title is in no row id and
    /// may change.
    pub(crate) fn title(self) -> &'static str {
        match self {
            Aspect::Of(Setting::Rtt) => "added RTT",
            Aspect::Of(Setting::ClientRtt) => "added client RTT",
            Aspect::Of(Setting::SyncTime) => "minimum fsync latency",
            _ => self.name(),
        }
    }

    /// Returns its key in CSV files.
    pub(crate) fn key(self) -> &'static str {
        match self {
            Aspect::Of(Setting::Rate) | Aspect::Connections => self.name(),
            Aspect::Of(setting) => setting.key(),
            Aspect::WarmUp => "warmup_s",
        }
    }

    pub(crate) fn value(self, row: &RunLine) -> String {
        match self {
            Aspect::Of(setting) => setting.text(row),
            Aspect::Connections if row.connections == AS_NEEDED => NOTHING.to_owned(),
            Aspect::Connections => row.connections.to_string(),
            Aspect::WarmUp => all_digits(row.warmup_s),
        }
    }

    /// Whether the aspect is a setting with this property.
    pub(crate) fn is(self, property: impl Fn(Setting) -> bool) -> bool {
        matches!(self, Aspect::Of(setting) if property(setting))
    }

    /// Whether a report omits the aspect when its value is the default.
    pub(crate) fn is_optional(self) -> bool {
        !ALWAYS_NAMED.contains(&self)
    }

    /// Whether readers assume this value, so that a report need not name it.
    pub(crate) fn is_assumed(self, value: &str) -> bool {
        self.is_optional() && self.is(|setting| setting.is_default_text(value))
    }

    /// Whether this aspect follows from the others: each client has its own connection, unless the
    /// workload says otherwise.
    pub(crate) fn is_implied(self, row: &RunLine) -> bool {
        self == Aspect::Connections && row.connections == row.clients
    }

    /// Returns a row's value for a label. The name is left out if the value is clear without it.
    pub(crate) fn label(self, row: &RunLine) -> String {
        use Setting::{Clients, Consistency, Mailbox, Rate, Transport};
        let value = self.value(row);
        match self {
            Aspect::Of(Consistency | Mailbox | Transport) => value,
            Aspect::Of(Rate) => match Rate.of(row) {
                Some(rate) if row.arrival == ArrivalModel::Open => format!("at {rate} ops/s"),
                _ => value,
            },
            Aspect::Of(Clients) if row.clients == AS_NEEDED => "clients as needed".to_owned(),
            Aspect::Of(Clients) if row.clients == 1 => "1 client".to_owned(),
            Aspect::Of(Clients) | Aspect::Connections => format!("{value} {self}"),
            _ => format!("{self} {value}"),
        }
    }

    /// Like [`Aspect::label`], for the name of a LaTeX macro. ⚠ Users' documents have these names.
    pub(crate) fn macro_label(self, row: &RunLine) -> String {
        match self {
            Aspect::Of(Setting::Clients) if row.clients == AS_NEEDED => "clients".to_owned(),
            _ => self.label(row),
        }
    }
}

impl fmt::Display for Aspect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Returns the settings of a configuration, without workload, system and replicas.
pub(crate) fn settings(row: &RunLine) -> Settings {
    Aspect::all()
        .map(|aspect| (aspect, aspect.value(row)))
        .collect()
}

/// The arrival of a closed loop, whose throughput depends on the system. Other loads have a given
/// rate.
pub(crate) const CLOSED: ArrivalModel = ArrivalModel::Closed;
