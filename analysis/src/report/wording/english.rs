//! Phrases settings for use in sentences. Tables keep the short labels, which write-ups use as
//! keys.

use telegraft_formats::results::{ArrivalModel, RunLine};
use telegraft_formats::settings::Setting;
use telegraft_formats::settings::sites::WORLD;

use super::description::sites::rtt_range;
use super::load::replay_rate;
use crate::prose::{capitalized, listed};

/// A site name with fewer characters is treated as an abbreviation, and is not capitalized.
const MIN_SITE_NAME_CHARS: usize = 4;

/// A value that a sentence names by its presence or absence.
#[derive(Clone, Copy)]
struct Switch {
    noun: &'static str,
    is_on: bool,
}

impl Switch {
    fn for_setting(setting: Setting, row: &RunLine) -> Option<Self> {
        let (noun, on, off) = match setting {
            Setting::Durability => ("fsync", Some("fsync"), "none"),
            Setting::Tls => ("TLS", Some("on"), "off"),
            Setting::Ids => ("message IDs", Some("on"), "off"),
            Setting::Rtt => ("added RTT", None, "none"),
            Setting::SyncTime => ("added fsync latency", None, "none"),
            _ => return None,
        };
        let amount = setting.amount(row);
        let is_on = on == Some(&amount);
        (is_on || amount == off).then_some(Switch { noun, is_on })
    }
}

/// Returns a row's value with its unit, as readers see it.
pub(crate) fn amount(setting: Setting, row: &RunLine) -> String {
    row.label_of(setting)
        .map_or_else(|| setting.amount(row), str::to_owned)
}

/// Names a setting with a row's value, so that it can follow "with": `no fsync`, `5 ms RTT`.
pub(crate) fn setting(setting: Setting, row: &RunLine) -> String {
    let amount = amount(setting, row);
    if let Some(switch) = Switch::for_setting(setting, row) {
        let no = if switch.is_on { "" } else { "no " };
        return format!("{no}{}", switch.noun);
    }
    match (setting, amount.as_str()) {
        (Setting::Rate, _) if row.arrival == ArrivalModel::Trace => {
            replay_rate(row).map_or(amount, |rate| format!("a mean of {rate} ops/s"))
        }
        (Setting::MessageBytes, _) if row.arrival == ArrivalModel::Trace => {
            format!("a median message of {amount}")
        }
        (Setting::Durability, "tmpfs") => "logs on tmpfs".to_owned(),
        (Setting::Build, "baseline" | "current") => format!("the {amount} build"),
        (Setting::SlowSyncTime, "none") => "no slow disk".to_owned(),
        (_, "" | "none" | "default" | "unknown") => setting.phrase(row),
        (Setting::Mailbox, "fifo") => "a FIFO mailbox".to_owned(),
        (Setting::Mailbox, "lanes") => "a priority mailbox".to_owned(),
        (Setting::Transport, "websocket") => "WebSocket".to_owned(),
        (Setting::Transport, "http") => "HTTP".to_owned(),
        (Setting::Targets, "any") => "requests to any replica".to_owned(),
        (Setting::Targets, "leader" | "followers") => format!("requests to the {amount}"),
        (Setting::Cpus, _) if row.cpus().is_some() => {
            format!("a limit of {amount} CPU per replica")
        }
        (Setting::Consistency, _) => format!("{amount} reads"),
        (Setting::Rtt, _) => format!("{amount} RTT"),
        (Setting::ClientRtt, _) => format!("{amount} client RTT"),
        (Setting::Jitter, _) => format!("{amount} jitter"),
        (Setting::Bandwidth, _) => format!("{amount} links"),
        (Setting::SyncTime, _) => format!("{amount} fsync latency"),
        (Setting::SlowSyncTime, _) => format!("{amount} fsync latency on one replica"),
        (Setting::Batch, "1") => "batches of 1".to_owned(),
        (Setting::Batch, _) => format!("batches of up to {amount}"),
        (Setting::MailboxSize, _) => format!("a mailbox size of {amount}"),
        (Setting::ElectionTimeout, _) => format!("an election timeout of {amount}"),
        (Setting::Heartbeat, _) => format!("heartbeats every {amount}"),
        (Setting::RoundTrips, WORLD) => format!("the network “{amount}”"),
        (Setting::RoundTrips, _) => rtt_range(row),
        (Setting::Fault, _) => format!("the fault “{amount}”"),
        (Setting::LeaderSite, _) => format!("the leader in {}", site_name(&amount)),
        (Setting::ClientSite, _) => format!("clients in {}", site_name(&amount)),
        (Setting::Placement, _) => format!(
            "replicas in {}",
            listed(amount.split('-').map(site_name), "and")
        ),
        _ => setting.phrase(row),
    }
}

/// Returns a value without its noun, if that is clear once the sentence has named the setting.
fn bare_value(named: Setting, row: &RunLine) -> Option<String> {
    let amount = amount(named, row);
    let is_number = amount.starts_with(|c: char| c.is_ascii_digit());
    let is_plain_number = is_number && named != Setting::Cpus;
    let is_plain_none = amount == "none" && named != Setting::Durability;
    if !is_plain_number && !is_plain_none {
        return None;
    }
    Some(amount)
}

/// Names a second value of a setting that the sentence has named already. A number appears without
/// its noun.
pub(crate) fn second_value(named: Setting, row: &RunLine) -> String {
    bare_value(named, row).unwrap_or_else(|| setting(named, row))
}

/// Names a setting with its preposition: `with TLS`, `without fsync`.
pub(crate) fn with(named: Setting, row: &RunLine) -> String {
    match Switch::for_setting(named, row) {
        Some(Switch { noun, is_on: false }) => format!("without {noun}"),
        _ => format!("with {}", setting(named, row)),
    }
}

/// Like [`with`], for a [`second_value`].
pub(crate) fn with_second(named: Setting, row: &RunLine) -> String {
    match bare_value(named, row) {
        Some(value) => format!("with {value}"),
        None => with(named, row),
    }
}

/// Names the settings in which `row` differs from `base`: `with 8 clients instead of 1`,
/// `without fsync`.
pub(crate) fn change(changed: &[Setting], row: &RunLine, base: &RunLine) -> String {
    // An on/off setting needs no baseline: "without fsync" implies "instead of with fsync".
    let baseline_clause = |named: Setting| {
        let is_switch = |line: &RunLine| Switch::for_setting(named, line).is_some();
        if is_switch(row) && is_switch(base) {
            String::new()
        } else {
            format!(" instead of {}", second_value(named, base))
        }
    };
    if let [only] = *changed {
        return with(only, row) + &baseline_clause(only);
    }
    let changes = changed
        .iter()
        .map(|named| setting(*named, row) + &baseline_clause(*named));
    format!("with {}", listed(changes, "and"))
}

/// Capitalizes the name of a site, unless it is a code such as `eu` or `rack_2`.
pub(crate) fn site_name(site: &str) -> String {
    if site.len() >= MIN_SITE_NAME_CHARS && site.chars().all(char::is_alphabetic) {
        capitalized(site)
    } else {
        site.to_owned()
    }
}
