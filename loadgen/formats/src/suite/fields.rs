//! Maps settings to the fields of [`Overrides`]. A setting without a field is stored in the
//! [`Sweep`](super::Sweep), where a single value is a list of one.

use std::num::NonZeroU64;

use super::Overrides;
use crate::settings::{Setting, Value};

/// Converts a value of the setting's own enum, such as a `Consistency`, to a [`Value`].
pub(super) fn word_value(setting: Setting, word: impl ToString) -> Value {
    let value = setting.definition().kind.parse(&word.to_string());
    value.expect("the table has every word of the type")
}

impl Overrides {
    /// Gives a setting one value of its kind, or a list to sweep.
    pub fn set(&mut self, setting: Setting, values: &[Value]) {
        use Value::{Bytes, Count, Rate, Time, Word};
        let conditions = &mut self.conditions;
        match (setting, values) {
            (Setting::Clients, &[Count(clients)]) => self.clients = Some(clients),
            (Setting::Rate, &[Rate(rate)]) => self.rate = Some(rate),
            (Setting::MessageBytes, &[Bytes(bytes)]) => self.message_bytes = Some(bytes),
            (Setting::Rtt, &[Time(time)]) => conditions.rtt = Some(time),
            (Setting::Jitter, &[Time(time)]) => conditions.jitter = Some(time),
            (Setting::Bandwidth, &[Bytes(rate)]) => {
                conditions.bandwidth = NonZeroU64::new(rate as u64)
            }
            (Setting::SyncTime, &[Time(time)]) => conditions.sync_time = Some(time),
            (Setting::ClientRtt, &[Time(time)]) => conditions.client_rtt = Some(time),
            (Setting::Consistency, [Word(word)]) => self.consistency = word.parse().ok(),
            (Setting::Targets, [Word(word)]) => self.targets = word.parse().ok(),
            (Setting::Durability, [Word(word)]) => self.durability = word.parse().ok(),
            (Setting::Mailbox, [Word(word)]) => self.mailbox = word.parse().ok(),
            (Setting::Transport, [Word(word)]) => self.transport = word.parse().ok(),
            _ => self.sweep.extend(setting, values),
        }
    }

    /// Returns the value in the field of a setting.
    pub(super) fn field(&self, setting: Setting) -> Option<Value> {
        let conditions = &self.conditions;
        let bytes = |rate: NonZeroU64| usize::try_from(rate.get()).unwrap_or(usize::MAX);
        match setting {
            Setting::Clients => self.clients.map(Value::Count),
            Setting::Rate => self.rate.map(Value::Rate),
            Setting::MessageBytes => self.message_bytes.map(Value::Bytes),
            Setting::Rtt => conditions.rtt.map(Value::Time),
            Setting::Jitter => conditions.jitter.map(Value::Time),
            Setting::Bandwidth => conditions.bandwidth.map(bytes).map(Value::Bytes),
            Setting::SyncTime => conditions.sync_time.map(Value::Time),
            Setting::ClientRtt => conditions.client_rtt.map(Value::Time),
            Setting::Consistency => self.consistency.map(|value| word_value(setting, value)),
            Setting::Targets => self.targets.map(|value| word_value(setting, value)),
            Setting::Durability => self.durability.map(|value| word_value(setting, value)),
            Setting::Mailbox => self.mailbox.map(|value| word_value(setting, value)),
            Setting::Transport => self.transport.map(|value| word_value(setting, value)),
            _ => None,
        }
    }
}
