//! The settings whose values can be compared.

use telegraft_loadgen::results::RunRow;

use crate::groups::settings::{ADDED_RTT, NOTHING, SYNC_TIME, TLS, TRANSPORT, delay};
use crate::input::system::{tls, transport};
use crate::number::{count, plain};

/// A setting whose values are compared within one suite.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Setting {
    /// How the consensus actor receives its messages.
    Mailbox,
    /// The consistency level of reads.
    Consistency,
    /// Whether writes are synced to disk.
    Durability,
    /// The system under test. Every cluster is compared with the baseline, which has no
    /// replicas and no log.
    System,
    /// The number of replicas.
    Replicas,
    /// Which replicas clients connect to.
    Targets,
    /// The number of clients, or of connections in an open loop.
    Clients,
    /// The rate of an open loop.
    Rate,
    /// The size of a message.
    MessageBytes,
    /// The added round trip between replicas.
    Rtt,
    /// The shortest time of a sync to disk.
    SyncTime,
    /// The `[[also]]` table of a configuration that a suite has several times. Nothing else differs,
    /// so every difference is a false alarm.
    Part,
    /// How sends and reads reach the replicas.
    Transport,
    /// Whether clients and replicas use TLS.
    Tls,
}

impl Setting {
    /// The setting's name in `compare --by`.
    pub fn name(self) -> &'static str {
        match self {
            Setting::Mailbox => "mailbox",
            Setting::Consistency => "consistency",
            Setting::Durability => "durability",
            Setting::System => "system",
            Setting::Replicas => "replicas",
            Setting::Targets => "targets",
            Setting::Clients => "clients",
            Setting::Rate => "rate",
            Setting::MessageBytes => "message-bytes",
            Setting::Rtt => "rtt",
            Setting::SyncTime => "sync-time",
            Setting::Part => "part",
            Setting::Transport => TRANSPORT,
            Setting::Tls => TLS,
        }
    }

    /// The setting's name in labels, as in [`crate::groups::settings::settings`].
    pub(super) fn shown_as(self) -> &'static str {
        match self {
            Setting::Rate => "arrival",
            Setting::MessageBytes => "message bytes",
            Setting::Rtt => ADDED_RTT,
            Setting::SyncTime => SYNC_TIME,
            _ => self.name(),
        }
    }

    /// Returns the value in a run, with its unit.
    pub(super) fn value(self, row: &RunRow) -> String {
        match self {
            Setting::Mailbox => row.mailbox.to_string(),
            Setting::Consistency => row.consistency.to_string(),
            Setting::Durability => row.durability.to_string(),
            Setting::System => row.system.to_string(),
            Setting::Replicas => row.replicas.to_string(),
            Setting::Targets => row.targets.to_string(),
            Setting::Transport => transport(row).unwrap_or(NOTHING).to_owned(),
            Setting::Tls => tls(row).to_owned(),
            Setting::Clients if row.clients == 1 => "1 client".to_owned(),
            Setting::Clients => format!("{} clients", count(row.clients as u64)),
            Setting::Rate => match row.target_rate_per_s {
                Some(rate) => format!("{} ops/s", plain(rate)),
                None => row.arrival.to_string(),
            },
            Setting::MessageBytes => format!("{}-byte messages", count(row.message_bytes as u64)),
            Setting::Rtt => delay(row.rtt_us),
            Setting::SyncTime => delay(row.sync_time_us),
            Setting::Part => configuration_name(row).to_owned(),
        }
    }

    /// Orders the values, whatever the order of the runs: the others are compared with the lowest.
    /// Words have no order, except that the suite's own configuration has a shorter name than those
    /// of its parts.
    #[allow(clippy::cast_precision_loss, reason = "settings are far below 2^52")]
    pub(super) fn rank(self, row: &RunRow) -> f64 {
        match self {
            Setting::Clients => row.clients as f64,
            Setting::Rate => row.target_rate_per_s.unwrap_or(0.0),
            Setting::MessageBytes => row.message_bytes as f64,
            Setting::Rtt => row.rtt_us.unwrap_or(0) as f64,
            Setting::SyncTime => row.sync_time_us.unwrap_or(0) as f64,
            Setting::Part => configuration_name(row).len() as f64,
            _ => 0.0,
        }
    }
}

/// Returns a run's id without its trial: `telegraft-3-chat` for `telegraft-3-chat-t1`.
pub(super) fn configuration_name(row: &RunRow) -> &str {
    let name = row.run_id.strip_suffix(&format!("-t{}", row.trial));
    name.unwrap_or_default()
}
