//! Reads settings back from the names that `bench` gives its runs and their sample files, such as
//! `telegraft-3-chat-rtt-10ms-durability-none-t1`.

use std::ops::Range;
use std::path::{Path, PathBuf};

use telegraft_formats::csv_reader::normal_name;
use telegraft_formats::settings::{Kind, Setting, Value};

pub(crate) fn setting_named(name: &str) -> Option<Setting> {
    normal_name(name).replace('_', "-").parse().ok()
}

/// If the words begin with a setting and a value for it, returns the setting and the number of
/// words in its name.
pub(crate) fn leading_setting(words: &[&str]) -> Option<(Setting, usize)> {
    /// As in `slow-sync-time`.
    const LONGEST_NAME: usize = 3;
    (1..=LONGEST_NAME).rev().find_map(|length| {
        let value = words.get(length)?;
        let setting = setting_named(&words[..length].join("-"))?;
        let is_value = match setting.definition().kind {
            Kind::Sites(_) => true,
            kind @ Kind::Words(_) => kind.parse(value).is_ok(),
            kind => value.starts_with(char::is_numeric) || kind.parse(value).is_ok(),
        };
        is_value.then_some((setting, length))
    })
}

/// Removes a setting from the name of a sample file. Returns the other path, and the value.
pub(crate) fn take_setting(path: &Path, setting: Setting) -> Option<(PathBuf, String)> {
    let (configuration, trial) = path.file_stem()?.to_str()?.rsplit_once("-t")?;
    let trial: u32 = trial.parse().ok()?;
    let mut words: Vec<&str> = configuration.split('-').collect();
    let (start, value) = locate(&words, setting)?;
    let text = words[value.clone()].join("-");
    words.drain(start..value.end);
    let name = format!("{}-t{trial}.csv", words.join("-"));
    Some((path.with_file_name(name), text))
}

/// Returns where the setting's name begins, and the words of its value.
fn locate(words: &[&str], wanted: Setting) -> Option<(usize, Range<usize>)> {
    let begins_setting = |at: &usize| leading_setting(&words[*at..]).is_some();
    let next_setting = |from: usize| {
        (from..words.len())
            .find(begins_setting)
            .unwrap_or(words.len())
    };
    let mut start = next_setting(0);
    if wanted == Setting::Replicas {
        // The replicas follow the system, without a name.
        let at = (1..start).find(|at| words[*at].parse::<u8>().is_ok())?;
        return Some((at, at..at + 1));
    }
    while let Some((setting, name_length)) = leading_setting(&words[start..]) {
        let end = next_setting(start + name_length + 1);
        if setting == wanted {
            return Some((start, start + name_length..end));
        }
        start = end;
    }
    None
}

/// Returns a sort key for a setting's time or size, so that `500us` comes before `2ms`.
pub(crate) fn rank(setting: &str, value: &str) -> Option<f64> {
    match setting_named(setting)?
        .definition()
        .kind
        .parse(value)
        .ok()?
    {
        Value::Time(time) => Some(time.as_secs_f64()),
        Value::Bytes(bytes) => Some(bytes as f64),
        _ => None,
    }
}
