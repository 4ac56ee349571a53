//! Reads the settings of a recorded run, and formats them for reports and comparisons.

use std::fmt;

use serde::Serialize;

use super::{ArrivalModel, RunLine};
use crate::settings::{Kind, NO_CONDITION, Setting, Value};
use crate::systems::{Promise, System};
use crate::workload::text::with_decimals;
use crate::workload::{AS_NEEDED, with_commas};

/// The value of a setting that the system does not have, such as the mailbox of `null`.
pub const NOTHING: &str = "-";

/// The value of a setting in a report.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum SettingValue {
    /// A number in the unit that the setting's [`head`](crate::settings::Names::head) names.
    Number(f64),
    /// Text that is shown as it is, such as a choice's name or `150–300 ms`.
    Word(String),
}

impl SettingValue {
    fn is_word(&self, expected: &str) -> bool {
        matches!(self, SettingValue::Word(word) if word == expected)
    }
}

impl fmt::Display for SettingValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SettingValue::Number(number) => f.write_str(&with_commas(&with_decimals(*number, 6))),
            SettingValue::Word(word) => f.write_str(word),
        }
    }
}

impl Setting {
    /// Converts a value to the unit of reports.
    pub fn shown(self, value: Value) -> SettingValue {
        SettingValue::Number(match value {
            Value::Bytes(rate) if matches!(self.definition().kind, Kind::Bandwidth) => {
                rate as f64 / 1e6
            }
            Value::Count(number) | Value::Bytes(number) => number as f64,
            // A percentage, rounded to remove floating-point error.
            Value::Share(fraction) => (fraction * 1e14).round() / 1e12,
            Value::Rate(number) | Value::Cpus(number) => number,
            Value::Time(time) => time.as_nanos() as f64 / 1e6,
            Value::Timeout(range) => {
                let shortest = self.shown(Value::Time(range.shortest()));
                let longest = self.shown(Value::Time(range.longest()));
                return SettingValue::Word(format!("{shortest}–{longest} ms"));
            }
            Value::Word(_) => return SettingValue::Word(self.definition().kind.short(value)),
        })
    }

    fn shown_default(self) -> Option<SettingValue> {
        self.definition().usual.map(|value| self.shown(value))
    }

    /// Returns the value in the setting's column. If a result lacks the column, the run had the
    /// default.
    fn recorded(self, row: &RunLine) -> Option<SettingValue> {
        let count = |count: usize| Some(SettingValue::Number(count as f64));
        let time = |us: Option<u64>| us.map(|us| SettingValue::Number(us as f64 / 1e3));
        let word = |word: &str| match word {
            NOTHING => None,
            _ => Some(SettingValue::Word(word.to_owned())),
        };
        match self {
            Setting::Part => word(row.configuration_name()),
            Setting::System => word(row.system.as_str()),
            Setting::Replicas => count(row.replicas),
            Setting::Clients if row.clients == AS_NEEDED => None,
            Setting::Clients => count(row.clients),
            Setting::Rate => row.target_rate_per_s.map(SettingValue::Number),
            Setting::MessageBytes => count(row.message_bytes),
            Setting::Rtt => time(row.rtt_us),
            Setting::Jitter => time(row.jitter_us),
            Setting::Bandwidth => match row.bandwidth_bytes_per_s {
                Some(rate) => Some(SettingValue::Number(rate as f64 / 1e6)),
                // A run with a simulated network always records `rtt_us`.
                None if row.rtt_us.is_some() => self.shown_default(),
                None => None,
            },
            Setting::SyncTime => time(row.sync_time_us),
            Setting::ClientRtt => time(row.client_rtt_us),
            Setting::Consistency => word(row.consistency.as_str()),
            Setting::Targets => word(row.targets.as_str()),
            Setting::Durability => word(row.durability.as_str()),
            Setting::Mailbox => word(row.mailbox.as_str()),
            Setting::Transport => match &row.transport {
                Some(transport) => word(transport.as_str()),
                None => {
                    let promises = row.promises();
                    let speaks_http =
                        !promises.has(Promise::Stores) || promises.has(Promise::Numbers);
                    if speaks_http {
                        self.shown_default()
                    } else {
                        None
                    }
                }
            },
            Setting::Tls => match &row.tls {
                Some(tls) => word(tls.as_str()),
                None => self.shown_default(),
            },
            Setting::Fault | Setting::Variant => word(row.derived.get(&self)?),
            _ => {
                let text = row.added.text(self);
                let applies = text.is_some() || self.applies_to_recorded_system(row);
                match row.added.value(self) {
                    Some(value) if applies => Some(self.shown(value)),
                    _ => word(text?),
                }
            }
        }
    }

    /// A setting that applies to every built-in system applies to a user's program too.
    fn applies_to_recorded_system(self, row: &RunLine) -> bool {
        let reaches = self.definition().reaches;
        match row.system.known() {
            Some(system) => reaches(system),
            None => System::ALL.into_iter().all(reaches),
        }
    }

    /// Returns the value in a row; `None` if the system has no such setting.
    pub fn of(self, row: &RunLine) -> Option<SettingValue> {
        let value = self.recorded(row)?;
        let is_missing = match self.definition().kind {
            Kind::Share { .. } => matches!(value, SettingValue::Word(_)),
            Kind::Count(..) | Kind::Size(_) => value == SettingValue::Number(0.0),
            _ => self == Setting::Consistency && row.has_only_local_reads(),
        };
        if is_missing { None } else { Some(value) }
    }

    /// Whether a row's value differs from the default.
    pub fn differs_from_default(self, row: &RunLine) -> bool {
        let (Some(value), Some(default)) = (self.of(row), self.shown_default()) else {
            return false;
        };
        if value == default {
            return false;
        }
        match self {
            Setting::Clients => row.arrival == ArrivalModel::Closed,
            // These columns can also hold words that are not choices, such as `unknown`.
            Setting::Consistency | Setting::Durability | Setting::Mailbox => self
                .definition()
                .kind
                .words()
                .any(|choice| value.is_word(choice)),
            _ => true,
        }
    }

    /// Whether the rows have different values.
    pub fn varies<'r>(self, rows: impl IntoIterator<Item = &'r RunLine>) -> bool {
        let mut values = rows.into_iter().filter_map(|row| self.of(row));
        let first = values.next();
        values.any(|value| Some(value) != first)
    }

    /// Returns a sort key for the row's value, so that the lowest value is the baseline whatever
    /// the order of the runs. The words of an added setting sort as in the table of settings. Other
    /// words all rank the same, except that the suite's own configuration comes before its parts,
    /// because its name is shorter.
    pub fn rank(self, row: &RunLine) -> f64 {
        match self.recorded(row) {
            Some(SettingValue::Number(number)) => number,
            Some(SettingValue::Word(name)) if self == Setting::Part => name.len() as f64,
            Some(_) if self == Setting::Cpus => f64::MAX,
            Some(_) if self == Setting::Fault => self.differs_from_default(row).into(),
            // Sort election timeouts by the middle of their range.
            Some(_) if self == Setting::ElectionTimeout => {
                let ends = [row.election_min_ms, row.election_max_ms];
                ends.into_iter().flatten().map(|ms| ms as f64).sum()
            }
            Some(SettingValue::Word(word)) if self.is_added() => {
                let words = self.definition().kind.words();
                words.take_while(|known| *known != word).count() as f64
            }
            _ => 0.0,
        }
    }

    fn with_unit(self, value: &SettingValue) -> String {
        match (self.definition().kind, value) {
            (Kind::Delay(_), SettingValue::Number(0.0)) => NO_CONDITION.to_owned(),
            (_, SettingValue::Number(0.0)) if self.is_condition() => NO_CONDITION.to_owned(),
            (Kind::Delay(_) | Kind::Interval, SettingValue::Number(_)) => format!("{value} ms"),
            (Kind::Share { .. }, SettingValue::Number(_)) => format!("{value} %"),
            (Kind::Bandwidth, SettingValue::Number(_)) => format!("{value} MB/s"),
            (Kind::Size(_), SettingValue::Number(_)) => format!("{value} bytes"),
            _ => value.to_string(),
        }
    }

    /// Returns a row's value with its unit, for a sentence that has named the setting: `20 ms`.
    pub fn amount(self, row: &RunLine) -> String {
        match self.of(row) {
            Some(value) => self.with_unit(&value),
            None => String::new(),
        }
    }

    /// Returns a row's value as it follows the setting's
    /// [`label`](crate::settings::Definition::label).
    pub fn text(self, row: &RunLine) -> String {
        match (self.definition().kind, self.recorded(row)) {
            (Kind::Rate, Some(rate)) => format!("{} at {rate} ops/s", row.arrival),
            (Kind::Rate, None) => row.arrival.to_string(),
            (_, Some(value)) => self.value_text(&value),
            (_, None) if self.is_condition() => NO_CONDITION.to_owned(),
            (_, None) => NOTHING.to_owned(),
        }
    }

    fn value_text(self, value: &SettingValue) -> String {
        match (self.definition().kind, value) {
            (_, SettingValue::Number(0.0)) if self == Setting::Operations => "unlimited".to_owned(),
            (Kind::Share { .. }, _) => self.with_unit(value),
            (Kind::Count(..) | Kind::Size(_), SettingValue::Number(count)) => count.to_string(),
            _ => self.with_unit(value),
        }
    }

    /// Whether `text`, as [`text`](Self::text) returns it, shows the setting's default value.
    pub fn is_default_text(self, text: &str) -> bool {
        self.shown_default()
            .is_some_and(|default| text == self.value_text(&default))
    }

    /// Names the setting with a row's value: `8 clients`, `added rtt 20 ms`.
    pub fn phrase(self, row: &RunLine) -> String {
        let Some(value) = self.of(row) else {
            return String::new();
        };
        let amount = self.with_unit(&value);
        let plural = if value == SettingValue::Number(1.0) {
            ""
        } else {
            "s"
        };
        let counted = |noun: &str| format!("{amount} {noun}{plural}");
        let is_off = value == SettingValue::Number(0.0) || value.is_word(NO_CONDITION);
        match self {
            _ if value.is_word("") => String::new(),
            Setting::System | Setting::HttpClient | Setting::Variant => amount,
            Setting::Reads => format!("{amount} reads"),
            Setting::Operations => format!("a limit of {}", counted("operation")),
            Setting::Replicas => counted("replica"),
            Setting::Clients => counted("client"),
            Setting::Elections => counted("election"),
            Setting::Rate => format!("{amount} ops/s"),
            Setting::Cpus if value.is_word("all") => "no CPU limit".to_owned(),
            Setting::Cpus => format!("{amount} CPU per replica"),
            Setting::MessageBytes => format!("{value}-byte messages"),
            _ if is_off && self.is_condition() => {
                format!("no {}", self.names().title)
            }
            Setting::Fault if is_off => "no fault".to_owned(),
            Setting::Loss => format!("{amount} message loss"),
            _ => format!("{} {amount}", self.names().title),
        }
    }

    /// Names the setting with a row's value, in the short form for a group's label: `at 500 ops/s`.
    pub fn label(self, row: &RunLine) -> String {
        match self {
            Setting::Consistency | Setting::Mailbox | Setting::Transport => self.amount(row),
            Setting::Clients if row.clients > 1 => format!("{} clients", row.clients),
            Setting::MessageBytes => format!("message bytes {}", row.message_bytes),
            Setting::Rate => format!("at {} ops/s", self.amount(row)),
            Setting::Cpus => format!("cpus {}", self.amount(row)),
            _ => self.phrase(row),
        }
    }

    /// Returns a row's value for one side of a comparison: `8 clients`, `20 ms`.
    pub fn value(self, row: &RunLine) -> String {
        match (self, self.of(row)) {
            (Setting::Clients | Setting::MessageBytes | Setting::Rate, Some(_)) => self.phrase(row),
            _ => self.text(row),
        }
    }
}
