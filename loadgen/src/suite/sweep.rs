//! Sweeps: lists of values for a setting. A suite runs every combination of them.

use std::time::Duration;

use telegraft_cluster::http::Consistency;
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::Mailbox;
use telegraft_cluster::testbed::conditions::{MAX_ROUND_TRIP, MAX_SYNC_TIME};

use super::document::{Invalid, Item, Table};
use super::listed::distinct;
use super::{Overrides, System, Tls, Transport};
use crate::driver::Promise;
use crate::workload::bounds::{CONNECTIONS, MAX_RATE, MESSAGE_BYTES, MIN_RATE};
use crate::workload::units::{duration_text, size_text};

/// The keys of the settings that can be swept.
pub(super) const KEYS: [&str; 10] = [
    "clients",
    "rate",
    "message_bytes",
    "rtt",
    "sync_time",
    "consistency",
    "durability",
    "mailbox",
    "transport",
    "tls",
];

/// A setting with one value.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Setting {
    /// As [`Overrides::clients`].
    Clients(usize),
    /// As [`Overrides::rate`].
    Rate(f64),
    /// As [`Overrides::message_bytes`].
    MessageBytes(usize),
    /// The added round trip between replicas.
    Rtt(Duration),
    /// The shortest time of a sync.
    SyncTime(Duration),
    /// As [`Overrides::consistency`].
    Consistency(Consistency),
    /// As [`Overrides::durability`].
    Durability(Durability),
    /// As [`Overrides::mailbox`].
    Mailbox(Mailbox),
    /// As [`Overrides::transport`].
    Transport(Transport),
    /// Whether the cluster uses TLS. Only a sweep has this setting, so a single value is a list of one.
    Tls(Tls),
}

impl Setting {
    /// Returns its key in files.
    pub(super) fn key(self) -> &'static str {
        match self {
            Setting::Clients(_) => "clients",
            Setting::Rate(_) => "rate",
            Setting::MessageBytes(_) => "message_bytes",
            Setting::Rtt(_) => "rtt",
            Setting::SyncTime(_) => "sync_time",
            Setting::Consistency(_) => "consistency",
            Setting::Durability(_) => "durability",
            Setting::Mailbox(_) => "mailbox",
            Setting::Transport(_) => "transport",
            Setting::Tls(_) => "tls",
        }
    }

    /// Returns its value as files and options have it.
    pub(super) fn text(self) -> String {
        match self {
            Setting::Clients(clients) => clients.to_string(),
            Setting::Rate(rate) => rate.to_string(),
            Setting::MessageBytes(bytes) => size_text(bytes as u64),
            Setting::Rtt(time) | Setting::SyncTime(time) => duration_text(time),
            Setting::Consistency(level) => level.to_string(),
            Setting::Durability(mode) => mode.to_string(),
            Setting::Mailbox(order) => order.to_string(),
            Setting::Transport(transport) => transport.to_string(),
            Setting::Tls(tls) => tls.to_string(),
        }
    }

    /// Puts the value into the overrides.
    pub fn set_in(self, overrides: &mut Overrides) {
        match self {
            Setting::Clients(clients) => overrides.clients = Some(clients),
            Setting::Rate(rate) => overrides.rate = Some(rate),
            Setting::MessageBytes(bytes) => overrides.message_bytes = Some(bytes),
            Setting::Rtt(time) => overrides.conditions.rtt = Some(time),
            Setting::SyncTime(time) => overrides.conditions.sync_time = Some(time),
            Setting::Consistency(level) => overrides.consistency = Some(level),
            Setting::Durability(mode) => overrides.durability = Some(mode),
            Setting::Mailbox(order) => overrides.mailbox = Some(order),
            Setting::Transport(transport) => overrides.transport = Some(transport),
            Setting::Tls(_) => overrides.sweep.add([self]),
        }
    }

    /// Whether the overrides have a value or a list for this setting.
    fn is_set_in(self, overrides: &Overrides) -> bool {
        let conditions = &overrides.conditions;
        overrides.sweep.has(self.key())
            || match self {
                Setting::Clients(_) => overrides.clients.is_some(),
                Setting::Rate(_) => overrides.rate.is_some(),
                Setting::MessageBytes(_) => overrides.message_bytes.is_some(),
                Setting::Rtt(_) => conditions.rtt.is_some() || conditions.network.is_some(),
                Setting::SyncTime(_) => conditions.sync_time.is_some(),
                Setting::Consistency(_) => overrides.consistency.is_some(),
                Setting::Durability(_) => overrides.durability.is_some(),
                Setting::Mailbox(_) => overrides.mailbox.is_some(),
                Setting::Transport(_) => overrides.transport.is_some(),
                Setting::Tls(_) => false,
            }
    }

    /// Whether the value changes anything for a system.
    fn concerns(self, system: System) -> bool {
        let promises = system.promises();
        match self {
            // The suite refuses these two for a system file.
            Setting::Mailbox(_) => promises.has(Promise::Mailbox) || system.file().is_some(),
            Setting::Transport(_) => promises.has(Promise::Socket) || system.file().is_some(),
            Setting::Tls(_) => promises.has(Promise::Socket),
            Setting::Rtt(_) | Setting::SyncTime(_) | Setting::Durability(_) => {
                promises.has(Promise::Stores)
            }
            Setting::Consistency(_) => {
                promises.consistency(Consistency::Linearizable) != Consistency::Local
            }
            _ => true,
        }
    }

    fn read(key: &str, item: &Item<'_>) -> Result<Setting, Invalid> {
        Ok(match key {
            "clients" => Setting::Clients(item.count(CONNECTIONS, " clients or connections")?),
            "rate" => Setting::Rate(item.number(MIN_RATE..=MAX_RATE, " a second")?),
            "message_bytes" => Setting::MessageBytes(item.bytes(MESSAGE_BYTES, " bytes")?),
            "rtt" => Setting::Rtt(item.duration(Duration::ZERO..=MAX_ROUND_TRIP)?),
            "sync_time" => Setting::SyncTime(item.duration(Duration::ZERO..=MAX_SYNC_TIME)?),
            "consistency" => Setting::Consistency(item.name(key)?),
            "durability" => Setting::Durability(item.name(key)?),
            "mailbox" => Setting::Mailbox(item.name(key)?),
            "transport" => Setting::Transport(item.name(key)?),
            "tls" => Setting::Tls(item.name(key)?),
            _ => unreachable!("{key} is none of KEYS"),
        })
    }
}

/// The values of the swept settings. Those of one setting are a list, and several lists multiply. A value replaces what
/// the suite or its workloads say otherwise.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sweep(Vec<Setting>);

/// One value of each list.
#[derive(Clone, Debug, Default)]
pub(super) struct Combination {
    pub(super) changes: Overrides,
    /// The end of the configuration's name, as `-clients-8-rtt-1ms`. Lists of one value add nothing to it.
    pub(super) suffix: String,
}

impl Sweep {
    /// Adds values to their lists.
    pub fn add(&mut self, values: impl IntoIterator<Item = Setting>) {
        self.0.extend(values);
        let rank = |value: &Setting| KEYS.iter().position(|key| *key == value.key());
        self.0.sort_by_key(rank);
    }

    /// Returns the list of each setting that has one.
    pub(super) fn lists(&self) -> impl Iterator<Item = &[Setting]> {
        self.0.chunk_by(|one, next| one.key() == next.key())
    }

    /// Whether the setting with this key has a list.
    pub(super) fn has(&self, key: &str) -> bool {
        self.0.iter().any(|value| value.key() == key)
    }

    /// Returns the first value for TLS.
    pub(crate) fn tls(&self) -> Option<Tls> {
        self.0.iter().find_map(|value| match value {
            Setting::Tls(tls) => Some(*tls),
            _ => None,
        })
    }

    /// Returns the number of combinations; it saturates.
    pub(super) fn size(&self) -> u64 {
        let lengths = self.lists().map(|list| list.len() as u64);
        lengths.fold(1, u64::saturating_mul)
    }

    /// Returns the combinations for a system, without the lists that change nothing for it.
    pub(super) fn combinations(&self, system: System) -> Vec<Combination> {
        let mut combinations = vec![Combination::default()];
        for list in self.lists().filter(|list| list[0].concerns(system)) {
            let with = |mut combination: Combination, value: &Setting| {
                value.set_in(&mut combination.changes);
                if list.len() > 1 {
                    let key = value.key().replace('_', "-");
                    combination.suffix += &format!("-{key}-{}", value.text());
                }
                combination
            };
            let longer = combinations
                .iter()
                .flat_map(|so_far| list.iter().map(|value| with(so_far.clone(), value)));
            combinations = longer.collect();
        }
        combinations
    }

    /// Describes the lists of several values: `clients over 1, 8, 64`.
    pub(super) fn descriptions(&self) -> impl Iterator<Item = String> {
        self.lists().filter(|list| list.len() > 1).map(|list| {
            let values: Vec<String> = list.iter().map(|value| value.text()).collect();
            let name = list[0].key().replace('_', " ");
            format!("{name} over {}", values.join(", "))
        })
    }

    /// Replaces the lists of the settings that the overrides name.
    pub(super) fn apply(&mut self, overrides: &Overrides) {
        self.0.retain(|value| !value.is_set_in(overrides));
        self.add(overrides.sweep.0.iter().copied());
    }

    /// Reads the lists of a suite or a part. It keeps those of `inherited` whose settings the table does not mention.
    ///
    /// The caller reads the single values of the keys in `own`. Any other single value is a list of one.
    pub(super) fn read(
        table: &Table<'_>,
        inherited: &Sweep,
        own: &[&str],
    ) -> Result<Sweep, Invalid> {
        let mentions =
            |key| table.get(key).is_some() || key == "rtt" && table.get("network").is_some();
        let mut sweep = inherited.clone();
        sweep.0.retain(|value| !mentions(value.key()));
        for key in KEYS {
            let read = |item: &Item<'_>| Setting::read(key, item);
            match table.get(key) {
                Some(item) if is_list(&item) => sweep.add(distinct(&item, example(key), read)?),
                Some(item) if !own.contains(&key) => sweep.add([read(&item)?]),
                _ => {}
            }
        }
        Ok(sweep)
    }
}

/// Reads the value of a key, unless it is a list, which [`Sweep::read`] reads.
pub(super) fn single<'a, T>(
    table: &Table<'a>,
    key: &str,
    read: impl FnOnce(&Item<'a>) -> Result<T, Invalid>,
) -> Result<Option<T>, Invalid> {
    let item = table.get(key).filter(|item| !is_list(item));
    item.as_ref().map(read).transpose()
}

/// Whether the value is a list with at least one value.
fn is_list(item: &Item<'_>) -> bool {
    item.list(usize::MAX, "").is_ok()
}

fn example(key: &str) -> &'static str {
    match key {
        "clients" => "[1, 8, 64]",
        "rate" => "[1000, 5000]",
        "message_bytes" => "[128, \"4KiB\"]",
        "consistency" => "[\"linearizable\", \"lease\"]",
        "durability" => "[\"fsync\", \"none\"]",
        "mailbox" => "[\"lanes\", \"fifo\"]",
        "transport" => "[\"http\", \"websocket\"]",
        "tls" => "[\"off\", \"on\"]",
        _ => "[\"0ms\", \"5ms\"]",
    }
}
