//! The settings in which configurations can differ, and their words.

use std::fmt;

use serde::Serialize;
use telegraft_loadgen::results::{LogStorage, RunRow};

use super::cells::{count_f64, ms};
use crate::groups::settings::{
    ADDED_CLIENT_RTT, ADDED_JITTER, ADDED_RTT, BANDWIDTH, CLOSED, NO_CONDITION, NOTHING, SYNC_TIME,
};
use crate::input::system::{USUAL_TLS, USUAL_TRANSPORT, has_only_local_reads, tls, transport};
use crate::number::plain;

/// The clients of the built-in closed loops.
const USUAL_CLIENTS: usize = 64;

/// The size of messages in the built-in closed loops.
const USUAL_MESSAGE_BYTES: usize = 128;

/// A setting of a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Setting {
    System,
    Replicas,
    Clients,
    Rate,
    MessageBytes,
    Rtt,
    Jitter,
    Bandwidth,
    SyncTime,
    ClientRtt,
    Consistency,
    Targets,
    Durability,
    Mailbox,
    Transport,
    Tls,
}

/// The value of a setting.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub(crate) enum SettingValue {
    /// A number in the unit that [`SettingNames::head`] names.
    Number(f64),
    Word(String),
}

impl fmt::Display for SettingValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SettingValue::Number(number) => f.write_str(&plain(*number)),
            SettingValue::Word(word) => f.write_str(word),
        }
    }
}

/// The names of a setting.
pub(crate) struct SettingNames {
    /// The key in CSV and JSON.
    pub(crate) key: &'static str,
    /// The name in a title, after `by`.
    pub(crate) title: &'static str,
    /// The name of a column or an axis, with the unit.
    pub(crate) head: &'static str,
    /// The name of a column in a terminal.
    pub(crate) short: &'static str,
}

impl Setting {
    pub(crate) const ALL: [Setting; 16] = [
        Setting::System,
        Setting::Replicas,
        Setting::Clients,
        Setting::Rate,
        Setting::MessageBytes,
        Setting::Rtt,
        Setting::Jitter,
        Setting::Bandwidth,
        Setting::SyncTime,
        Setting::ClientRtt,
        Setting::Consistency,
        Setting::Targets,
        Setting::Durability,
        Setting::Mailbox,
        Setting::Transport,
        Setting::Tls,
    ];

    /// Returns all settings but the system and its replicas, which every row and sentence names anyway.
    pub(crate) fn further() -> impl Iterator<Item = Setting> {
        Setting::ALL.into_iter().skip(2)
    }

    pub(crate) fn names(self) -> SettingNames {
        let same = |name| [name; 4];
        let [key, title, head, short] = match self {
            Setting::System => same("system"),
            Setting::Replicas => ["replicas", "number of replicas", "replicas", "replicas"],
            Setting::Clients => ["clients", "number of clients", "clients", "clients"],
            Setting::Rate => ["rate_per_s", "offered rate", "offered (ops/s)", "rate"],
            Setting::MessageBytes => ["message_bytes", "message size", "message bytes", "bytes"],
            Setting::Rtt => ["rtt_ms", ADDED_RTT, "added rtt (ms)", "rtt ms"],
            Setting::Jitter => ["jitter_ms", ADDED_JITTER, "added jitter (ms)", "jitter ms"],
            Setting::Bandwidth => ["bandwidth_mb_per_s", BANDWIDTH, "bandwidth (MB/s)", "MB/s"],
            Setting::SyncTime => ["sync_time_ms", SYNC_TIME, "least sync time (ms)", "sync ms"],
            Setting::ClientRtt => [
                "client_rtt_ms",
                ADDED_CLIENT_RTT,
                "added client rtt (ms)",
                "client rtt ms",
            ],
            Setting::Consistency => same("consistency"),
            Setting::Targets => same("targets"),
            Setting::Durability => same("durability"),
            Setting::Mailbox => same("mailbox"),
            Setting::Transport => same("transport"),
            Setting::Tls => same("tls"),
        };
        SettingNames {
            key,
            title,
            head,
            short,
        }
    }

    /// Returns the name in the names of files, which is that of the option: `sync-time`.
    pub(crate) fn file_name(self) -> String {
        let key = self.names().key;
        let units = ["_mb_per_s", "_per_s", "_ms"];
        let name = units.iter().find_map(|unit| key.strip_suffix(unit));
        name.unwrap_or(key).replace('_', "-")
    }

    /// Whether the setting slows down the network or the disk by a time.
    pub(crate) fn is_delay(self) -> bool {
        use Setting::{ClientRtt, Jitter, Rtt, SyncTime};
        matches!(self, Rtt | Jitter | SyncTime | ClientRtt)
    }

    /// Whether each workload has its own value, which readers cannot assume.
    pub(crate) fn is_load(self) -> bool {
        matches!(
            self,
            Setting::Clients | Setting::Rate | Setting::MessageBytes
        )
    }

    /// Returns the value in a row; `None` if the system has no such setting.
    pub(crate) fn of(self, row: &RunRow) -> Option<SettingValue> {
        let count =
            |count: usize| (count > 0).then(|| SettingValue::Number(count_f64(count as u64)));
        let time = |us: Option<u64>| us.map(|us| SettingValue::Number(ms(us)));
        let word = |word: &str| (word != NOTHING).then(|| SettingValue::Word(word.to_owned()));
        match self {
            Setting::System => word(row.system.as_str()),
            Setting::Replicas => count(row.replicas),
            Setting::Clients => count(row.clients),
            Setting::Rate => row.target_rate_per_s.map(SettingValue::Number),
            Setting::MessageBytes => count(row.message_bytes),
            Setting::Rtt => time(row.rtt_us),
            Setting::Jitter => time(row.jitter_us),
            Setting::Bandwidth => match row.bandwidth_bytes_per_s {
                Some(rate) => Some(SettingValue::Number(count_f64(rate) / 1e6)),
                None => row.rtt_us.and(word(NO_CONDITION)),
            },
            Setting::SyncTime => time(row.sync_time_us),
            Setting::ClientRtt => time(row.client_rtt_us),
            Setting::Consistency if has_only_local_reads(row) => None,
            Setting::Consistency => word(row.consistency.as_str()),
            Setting::Targets => word(row.targets.as_str()),
            Setting::Durability => word(row.durability.as_str()),
            Setting::Mailbox => word(row.mailbox.as_str()),
            Setting::Transport => word(transport(row)?),
            Setting::Tls => word(tls(row)),
        }
    }

    /// Whether a row's value differs from the default.
    pub(crate) fn is_unusual(self, row: &RunRow) -> bool {
        let Some(value) = self.of(row) else {
            return false;
        };
        let is = |word: &str| matches!(&value, SettingValue::Word(own) if own == word);
        match self {
            Setting::System | Setting::Replicas | Setting::Rate => false,
            Setting::Clients => row.arrival == CLOSED && row.clients != USUAL_CLIENTS,
            Setting::MessageBytes => row.message_bytes != USUAL_MESSAGE_BYTES,
            Setting::Rtt | Setting::Jitter | Setting::SyncTime | Setting::ClientRtt => {
                value != SettingValue::Number(0.0)
            }
            Setting::Bandwidth => !is(NO_CONDITION),
            Setting::Consistency => is("lease") || is("local"),
            Setting::Targets => !is("leader"),
            Setting::Durability => row.durability == LogStorage::NotSynced,
            Setting::Mailbox => is("fifo"),
            Setting::Transport => !is(USUAL_TRANSPORT),
            Setting::Tls => !is(USUAL_TLS),
        }
    }

    /// Returns a row's value with its unit, for a sentence that has named the setting: `20 ms`.
    pub(crate) fn amount(self, row: &RunRow) -> String {
        match self.of(row) {
            None => String::new(),
            Some(SettingValue::Number(0.0)) if self.is_delay() => NO_CONDITION.to_owned(),
            Some(value) if self.is_delay() => format!("{value} ms"),
            Some(value @ SettingValue::Number(_)) if self == Setting::Bandwidth => {
                format!("{value} MB/s")
            }
            Some(value) if self == Setting::MessageBytes => format!("{value} bytes"),
            Some(value) => value.to_string(),
        }
    }

    /// Names the setting with a row's value: `8 clients`, `added rtt 20 ms`.
    pub(crate) fn phrase(self, row: &RunRow) -> String {
        let amount = self.amount(row);
        let counted =
            |noun: &str| format!("{amount} {noun}{}", if amount == "1" { "" } else { "s" });
        match self {
            _ if amount.is_empty() => amount,
            Setting::System => amount,
            Setting::Replicas => counted("replica"),
            Setting::Clients => counted("client"),
            Setting::Rate => format!("{} a second", counted("operation")),
            Setting::MessageBytes => format!("{} messages", amount.replace(" bytes", "-byte")),
            _ if amount == NO_CONDITION && self != Setting::Durability => {
                format!("no {}", self.names().title)
            }
            _ => format!("{} {amount}", self.names().title),
        }
    }

    /// Returns the same as a part of a group's label.
    pub(crate) fn label(self, row: &RunRow) -> String {
        match self {
            Setting::Consistency | Setting::Mailbox | Setting::Transport => self.amount(row),
            Setting::Clients if row.clients > 1 => format!("{} clients", row.clients),
            Setting::MessageBytes => format!("message bytes {}", row.message_bytes),
            Setting::Rate => format!("at {} ops/s", self.amount(row)),
            _ => self.phrase(row),
        }
    }

    /// Whether the rows have different values.
    pub(crate) fn varies<'r>(self, rows: impl IntoIterator<Item = &'r RunRow>) -> bool {
        let mut values = rows.into_iter().filter_map(|row| self.of(row));
        let first = values.next();
        values.any(|value| Some(value) != first)
    }
}
