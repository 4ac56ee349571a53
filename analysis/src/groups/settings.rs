//! The settings of a configuration, as names with values.

use telegraft_loadgen::results::{ArrivalModel, RunRow};

use crate::input::system::{USUAL_TLS, USUAL_TRANSPORT, tls, transport};
use crate::number::plain;

/// The names and values of [`settings`].
pub(crate) type Settings = [(&'static str, String); 11 + CONDITIONS.len()];

/// The names of the settings for a slower network and disk than the machine has.
pub(crate) const CONDITIONS: [&str; 5] = [
    ADDED_RTT,
    ADDED_JITTER,
    BANDWIDTH,
    SYNC_TIME,
    ADDED_CLIENT_RTT,
];
pub(crate) const ADDED_RTT: &str = "added rtt";
pub(crate) const ADDED_JITTER: &str = "added jitter";
pub(crate) const BANDWIDTH: &str = "bandwidth limit";
pub(crate) const SYNC_TIME: &str = "least sync time";
pub(crate) const ADDED_CLIENT_RTT: &str = "added client rtt";

/// The value of such a setting without a condition.
pub(crate) const NO_CONDITION: &str = "none";

/// The value of a setting that the system does not have, such as the mailbox of the baseline.
pub(crate) const NOTHING: &str = "-";

/// The name of the setting for how requests reach the replicas.
pub(crate) const TRANSPORT: &str = "transport";

/// The name of the setting for encryption.
pub(crate) const TLS: &str = "tls";

/// Whether readers assume this value of a setting, so that a report need not name it.
pub(crate) fn is_assumed(name: &str, value: &str) -> bool {
    match name {
        TRANSPORT => value == USUAL_TRANSPORT,
        TLS => value == USUAL_TLS,
        _ => value == NO_CONDITION && CONDITIONS.contains(&name),
    }
}

/// The name of the setting for the time before measuring begins.
pub(crate) const WARM_UP: &str = "warm-up (s)";

/// Returns a setting for a label. The name is left out if the value is clear without it.
pub(super) fn setting_text(name: &str, value: &str) -> String {
    match name {
        "consistency" | "mailbox" | TRANSPORT => value.to_owned(),
        "arrival" => value.replace("open at", "at"),
        "clients" if value == "1" => "1 client".to_owned(),
        "clients" | "connections" => format!("{value} {name}"),
        _ => format!("{name} {value}"),
    }
}

/// The index of the arrival in [`settings`].
pub(super) const ARRIVAL: usize = 4;
/// The index of the clients in [`settings`].
pub(super) const CLIENTS: usize = 5;

/// Returns the settings of a configuration, without workload, system and replicas.
pub(crate) fn settings(row: &RunRow) -> Settings {
    let rate = row.bandwidth_bytes_per_s;
    #[allow(clippy::cast_precision_loss, reason = "no connection is that fast")]
    let rate = rate.map(|rate| format!("{} MB/s", plain(rate as f64 / 1e6)));
    [
        ("durability", row.durability.to_string()),
        ("consistency", row.consistency.to_string()),
        ("mailbox", row.mailbox.to_string()),
        ("targets", row.targets.to_string()),
        (
            "arrival",
            match row.target_rate_per_s {
                Some(rate) => format!("{} at {} ops/s", row.arrival, plain(rate)),
                None => row.arrival.to_string(),
            },
        ),
        ("clients", row.clients.to_string()),
        ("connections", row.connections.to_string()),
        ("message bytes", row.message_bytes.to_string()),
        (WARM_UP, plain(row.warmup_s)),
        (ADDED_RTT, delay(row.rtt_us)),
        (ADDED_JITTER, delay(row.jitter_us)),
        (BANDWIDTH, rate.unwrap_or_else(|| NO_CONDITION.to_owned())),
        (SYNC_TIME, delay(row.sync_time_us)),
        (ADDED_CLIENT_RTT, delay(row.client_rtt_us)),
        (TRANSPORT, transport(row).unwrap_or(NOTHING).to_owned()),
        (TLS, tls(row).to_owned()),
    ]
}

/// Returns an added delay as the value of a setting.
#[allow(clippy::cast_precision_loss, reason = "conditions are below a second")]
pub(crate) fn delay(us: Option<u64>) -> String {
    match us {
        None | Some(0) => NO_CONDITION.to_owned(),
        Some(us) => format!("{} ms", plain(us as f64 / 1e3)),
    }
}

/// The arrival of a closed loop, whose throughput depends on the system. Other loads have a given rate.
pub(crate) const CLOSED: ArrivalModel = ArrivalModel::Closed;
