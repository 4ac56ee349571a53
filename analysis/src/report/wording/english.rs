//! Settings as a sentence names them. Tables keep the short labels, which are keys for write-ups.

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;

use super::phrases::capitalised;
use crate::lists::listed;

/// A site name with fewer characters is treated as an abbreviation, and is not capitalised.
const SHORTEST_PLACE: usize = 4;

/// Names a setting with a row's value, so that it can follow "with": `no syncs`, `round trips of 5 ms`.
pub(crate) fn setting(setting: Setting, row: &RunLine) -> String {
    let amount = setting.amount(row);
    match (setting, amount.as_str()) {
        (Setting::Durability, "none") => "no syncs".to_owned(),
        (Setting::Durability, "fsync") => "syncs".to_owned(),
        (Setting::Durability, "tmpfs") => "logs in memory".to_owned(),
        (Setting::Rtt, "none") => "no added round trips".to_owned(),
        (Setting::SyncTime, "none") => "no added time for syncs".to_owned(),
        (Setting::Build, "baseline" | "current") => format!("the {amount} build"),
        (_, "" | "none" | "default") => setting.phrase(row),
        (Setting::Mailbox, "fifo") => "one queue".to_owned(),
        (Setting::Mailbox, "lanes") => amount,
        (Setting::Transport, "websocket") => "WebSockets".to_owned(),
        (Setting::Transport, "http") => "HTTP".to_owned(),
        (Setting::Tls, "on") => "TLS".to_owned(),
        (Setting::Tls, "off") => "no TLS".to_owned(),
        (Setting::Ids, "on") => "message ids".to_owned(),
        (Setting::Ids, "off") => "no message ids".to_owned(),
        (Setting::Targets, "any") => "requests to any replica".to_owned(),
        (Setting::Targets, "leader" | "followers") => format!("requests to the {amount}"),
        (Setting::Cpus, "0.1") => "a tenth of a processor for each replica".to_owned(),
        (Setting::Consistency, _) => format!("{amount} reads"),
        (Setting::Rtt, _) => format!("round trips of {amount}"),
        (Setting::ClientRtt, _) => format!("round trips of {amount} to the clients"),
        (Setting::Jitter, _) => format!("a jitter of {amount}"),
        (Setting::Bandwidth, _) => format!("links of {amount}"),
        (Setting::SyncTime, _) => format!("syncs of {amount}"),
        (Setting::SlowSyncTime, _) => format!("syncs of {amount} on one replica"),
        (Setting::Batch, "1") => "batches of 1".to_owned(),
        (Setting::Batch, _) => format!("batches of up to {amount}"),
        (Setting::MailboxSize, _) => format!("a mailbox of {amount}"),
        (Setting::ElectionTimeout, _) => format!("an election timeout of {amount}"),
        (Setting::Heartbeat, _) => format!("heartbeats every {amount}"),
        (Setting::RoundTrips, _) => format!("the network “{amount}”"),
        (Setting::LeaderSite, _) => format!("the leader in {}", place(&amount)),
        (Setting::ClientSite, _) => format!("clients in {}", place(&amount)),
        (Setting::Placement, _) => {
            let places: Vec<String> = amount.split('-').map(place).collect();
            format!("replicas in {}", listed(&places, "and"))
        }
        _ => setting.phrase(row),
    }
}

/// Names a second value of a setting that the sentence has named already. A number appears without its noun.
pub(crate) fn second_value(named: Setting, row: &RunLine) -> String {
    let amount = named.amount(row);
    let is_number = amount.starts_with(|c: char| c.is_ascii_digit());
    if is_number && named != Setting::Cpus || amount == "none" && named != Setting::Durability {
        amount
    } else {
        setting(named, row)
    }
}

/// Names the settings in which `row` differs from `base`: `with 8 clients instead of 1`, `without syncs`.
pub(crate) fn change(changed: &[Setting], row: &RunLine, base: &RunLine) -> String {
    let both = |it: &Setting| {
        let (own, other) = (setting(*it, row), second_value(*it, base));
        if own == format!("no {other}") || other == format!("no {own}") {
            own
        } else {
            format!("{own} instead of {other}")
        }
    };
    with_or_without(&listed(
        &changed.iter().map(both).collect::<Vec<_>>(),
        "and",
    ))
}

/// Puts "with" before settings: `with lanes`, `without syncs`.
pub(crate) fn with_or_without(settings: &str) -> String {
    match settings.strip_prefix("no ") {
        Some(lacking) if !lacking.contains(" and ") => format!("without {lacking}"),
        _ => format!("with {settings}"),
    }
}

/// Gives the name of a site its capital, unless it is a code such as `eu` or `rack_2`.
pub(crate) fn place(site: &str) -> String {
    if site.len() >= SHORTEST_PLACE && site.chars().all(char::is_alphabetic) {
        capitalised(site)
    } else {
        site.to_owned()
    }
}
