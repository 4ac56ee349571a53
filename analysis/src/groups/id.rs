//! The words that identify a configuration for programs: in LaTeX macros, in the keys of write-ups,
//! and in CSV and JSON.
//!
//! ⚠ Users' documents depend on these words, so they never change. Sentences have their own words
//! for settings.

use telegraft_formats::results::{RunLine, SettingValue};
use telegraft_formats::settings::{NO_CONDITION, Setting};

use crate::prose::text_if;

/// Identifies a setting's value in the macros of the summary's rows.
pub(crate) fn in_macro(setting: Setting, row: &RunLine) -> String {
    let Some(value) = setting.of(row) else {
        return String::new();
    };
    let name = setting.definition().label;
    let amount = setting.amount(row);
    let plural = text_if(value != SettingValue::Number(1.0), "s");
    match setting {
        _ if is_word(&value, "") => String::new(),
        Setting::HttpClient | Setting::Variant => amount,
        Setting::Reads => format!("{amount} reads"),
        Setting::Operations => format!("a limit of {amount} operation{plural}"),
        Setting::Clients => format!("{amount} client{plural}"),
        Setting::Elections => format!("{amount} election{plural}"),
        Setting::Rate => format!("{amount} operation{plural} a second"),
        Setting::Cpus if is_word(&value, "all") => "the whole machine".to_owned(),
        Setting::Cpus => format!("{amount} processor{plural} for each replica"),
        Setting::MessageBytes => format!("{}-byte messages", row.message_bytes),
        Setting::Fault if is_off(&value) => "no fault".to_owned(),
        _ if is_off(&value) && setting.is_condition() => format!("no {name}"),
        _ => format!("{name} {amount}"),
    }
}

fn is_off(value: &SettingValue) -> bool {
    *value == SettingValue::Number(0.0) || is_word(value, NO_CONDITION)
}

fn is_word(value: &SettingValue, expected: &str) -> bool {
    matches!(value, SettingValue::Word(word) if word == expected)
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

/// Identifies a setting's value in a row that compares two versions of a program. Returns `None` if
/// sentences spell it the same way.
pub(crate) fn in_version_row(setting: Setting, row: &RunLine) -> Option<String> {
    let value = setting.of(row)?;
    let amount = setting.amount(row);
    Some(match setting {
        Setting::Rate => in_macro(setting, row),
        Setting::MessageBytes => format!("{value}-byte messages"),
        Setting::Durability if is_word(&value, "fsync") => "syncs".to_owned(),
        Setting::Durability if is_off(&value) => "no syncs".to_owned(),
        Setting::Durability if is_word(&value, "tmpfs") => "logs in memory".to_owned(),
        Setting::Rtt if is_off(&value) => "no added round trips".to_owned(),
        Setting::SyncTime if is_off(&value) => "no added time for syncs".to_owned(),
        _ if is_off(&value) || is_word(&value, "") || is_word(&value, "default") => return None,
        Setting::Transport if is_word(&value, "websocket") => "WebSockets".to_owned(),
        Setting::Cpus if value == SettingValue::Number(0.1) => {
            "a tenth of a processor for each replica".to_owned()
        }
        Setting::Cpus => in_macro(setting, row),
        Setting::Rtt => format!("round trips of {amount}"),
        Setting::ClientRtt => format!("round trips of {amount} to the clients"),
        Setting::Jitter => format!("a jitter of {amount}"),
        Setting::Bandwidth => format!("links of {amount}"),
        _ => return None,
    })
}
