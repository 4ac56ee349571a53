//! The words that identify a configuration for programs: in LaTeX macros, in the keys of write-ups,
//! and in CSV and JSON.
//!
//! ⚠ Users' documents depend on these words, so they never change. Sentences have their own words
//! for settings.

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::{NO_CONDITION, Setting};

/// Identifies a setting's value in the macros of the summary's rows.
pub(crate) fn in_macro(setting: Setting, row: &RunLine) -> String {
    let name = setting.definition().label;
    let value = setting.amount(row);
    let plural = if value == "1" { "" } else { "s" };
    match (setting, value.as_str()) {
        (_, "") | (Setting::HttpClient, _) => value,
        (Setting::Reads, _) => format!("{value} reads"),
        (Setting::Operations, _) => format!("a limit of {value} operation{plural}"),
        (Setting::Clients, _) => format!("{value} client{plural}"),
        (Setting::Elections, _) => format!("{value} election{plural}"),
        (Setting::Rate, _) => format!("{value} operation{plural} a second"),
        (Setting::Cpus, "all") => "the whole machine".to_owned(),
        (Setting::Cpus, _) => format!("{value} processor{plural} for each replica"),
        (Setting::MessageBytes, _) => format!("{}-byte messages", row.message_bytes),
        (_, NO_CONDITION) if setting.is_condition() => format!("no {name}"),
        _ => format!("{name} {value}"),
    }
}

/// Identifies a setting's value in the name of a row: `at 500 ops/s`.
pub(crate) fn in_row(setting: Setting, row: &RunLine) -> String {
    match setting {
        Setting::Consistency | Setting::Mailbox | Setting::Transport => setting.amount(row),
        Setting::Clients if row.clients > 1 => format!("{} clients", row.clients),
        Setting::MessageBytes => format!("message bytes {}", row.message_bytes),
        Setting::Rate => format!("at {} ops/s", setting.amount(row)),
        Setting::Cpus => format!("cpus {}", setting.amount(row)),
        _ => in_macro(setting, row),
    }
}
