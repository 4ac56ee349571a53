//! The settings of Telegraft's results, as the command line spells them.

use telegraft_formats::results::{NOTHING, SettingValue};
use telegraft_formats::settings::{Kind, Setting};

use super::entry::Entry;
use super::{DIRECTORY, OP, ROLE, Results, TRIAL};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::input::run::Run;
use crate::input::system::delay_mechanism;
use crate::lists::distinct;
use crate::report::query::dataset::{Dimension, DimensionKind, Level};
use crate::report::wording::english;

impl Results<'_> {
    /// Returns a group's value as `--where` and `--relative-to` take it.
    pub(crate) fn spelled(group: &Group<'_>, setting: Setting) -> String {
        let Some(value) = setting.of(group.config()) else {
            return NOTHING.to_owned();
        };
        match (value, setting.definition().kind) {
            (SettingValue::Number(ms), Kind::Delay(_) | Kind::Interval) => format!("{ms}ms"),
            (SettingValue::Number(rate), Kind::Bandwidth) => format!("{rate}MB"),
            (SettingValue::Number(share), _) if setting.is_percentage() => format!("{share}%"),
            // A recorded rate can have a rounding error, as in 24.999999999999996.
            (SettingValue::Number(rate), Kind::Rate) => ((rate * 1e9).round() / 1e9).to_string(),
            (SettingValue::Number(number), _) => number.to_string(),
            (SettingValue::Word(word), Kind::Timeout) => word.replace('–', "ms-").replace(' ', ""),
            (SettingValue::Word(word), _) => word,
        }
    }

    pub(super) fn all_dimensions(&self) -> Vec<Dimension> {
        let mut all: Vec<Dimension> = Key::all().map(|key| self.setting(key)).collect();
        all.extend([
            self.property(OP, DimensionKind::Plain, |entry| {
                Some(Level::word(entry.op.as_str()))
            }),
            self.property("slo", DimensionKind::Plain, |entry| {
                Some(Level::word(&entry.search.as_ref()?.slo()))
            }),
            self.tiebreak(DIRECTORY, |run| self.context.data.source_of(run).to_owned()),
            self.tiebreak("warmup", |run| format!("{}s", run.config().warmup_s)),
            self.tiebreak("config-hash", |run| {
                run.config().config_hash.clone() + delay_mechanism(run.config()).unwrap_or_default()
            }),
        ]);
        if self.split.by_role {
            all.push(self.property(ROLE, DimensionKind::Plain, |entry| {
                Some(Level::word(&entry.replicas.to_string()))
            }));
        }
        if self.split.by_trial {
            all.push(self.property(TRIAL, DimensionKind::Plain, |entry| entry.trial()));
        }
        all
    }

    fn setting(&self, key: Key) -> Dimension {
        let kind = match key {
            Key::Workload | Key::Of(Setting::System) => DimensionKind::Subject,
            Key::Of(Setting::Clients | Setting::Rate) => DimensionKind::Load,
            _ if key.is_derived() => DimensionKind::OfWorkload,
            Key::Of(_) => DimensionKind::Plain,
        };
        let level = |entry: &Entry<'_>| entry.level(key, self.is_for_programs);
        Dimension {
            key: key.column_key().to_owned(),
            header: key.header().to_owned(),
            setting: key.setting(),
            ..self.property(key.name(), kind, level)
        }
    }

    /// Returns a dimension that is not a setting of `bench`.
    fn property(
        &self,
        name: &str,
        kind: DimensionKind,
        level: impl Fn(&Entry<'_>) -> Option<Level>,
    ) -> Dimension {
        Dimension {
            name: name.to_owned(),
            key: name.to_owned(),
            header: name.to_owned(),
            kind,
            is_outcome: false,
            setting: None,
            levels: self.entries.iter().map(level).collect(),
        }
    }

    fn tiebreak(&self, name: &str, word: impl Fn(&Run) -> String) -> Dimension {
        self.property(name, DimensionKind::Tiebreak, |entry| {
            let words = distinct(entry.group.runs.iter().copied().map(&word));
            Some(Level::word(&words.join("+")))
        })
    }
}

impl Entry<'_> {
    fn trial(&self) -> Option<Level> {
        let trial = self.group.config().trial;
        if self.search.is_some() {
            return None;
        }
        Some(Level {
            value: SettingValue::Number(trial.into()),
            spelled: trial.to_string(),
            rank: trial.into(),
            ..Level::word(&format!("trial {trial}"))
        })
    }

    fn level(&self, key: Key, is_for_programs: bool) -> Option<Level> {
        let line = self.group.config();
        let setting = match key {
            Key::Workload => return Some(Level::word(&line.workload)),
            Key::Of(Setting::Rate) if self.search.is_some() => return None,
            Key::Of(setting) => setting,
        };
        let value = key.value(&self.group)?;
        let definition = setting.definition();
        let spelled = Results::spelled(&self.group, setting);
        let label = line.label_of(setting);
        Some(Level {
            is_default: definition
                .usual
                .is_some_and(|usual| setting.shown(usual) == value),
            value,
            spelled,
            label: label.map(str::to_owned),
            phrase: match (setting, label) {
                (_, Some(label)) if !is_for_programs => {
                    format!("{} {label}", setting.names().title)
                }
                (Setting::MessageBytes | Setting::Build | Setting::Cpus, _) => {
                    key.phrase(&self.group)
                }
                _ => setting.label(line),
            },
            prose: prose(setting, &self.group),
            is_self_explanatory: setting != Setting::Mailbox,
            rank: setting.rank(line),
        })
    }
}

/// Names a group's value so that it can follow "with" or "relative to".
fn prose(setting: Setting, group: &Group<'_>) -> String {
    let amount = setting.amount(group.config());
    match (setting, Results::spelled(group, setting).as_str()) {
        (Setting::Consistency, _) => format!("{amount} reads"),
        (Setting::Durability, "fsync") => amount,
        (Setting::Transport, "http") => "HTTP".to_owned(),
        (Setting::Transport, "websocket") => "WebSocket".to_owned(),
        (Setting::Mailbox, "lanes") => "a priority mailbox".to_owned(),
        (Setting::Rtt, "0ms") => "no added RTT".to_owned(),
        (Setting::Rtt, _) => format!("an added RTT of {amount}"),
        (Setting::SyncTime, "0ms") => "no added fsync delay".to_owned(),
        (
            Setting::Targets
            | Setting::LeaderSite
            | Setting::ClientSite
            | Setting::Placement
            | Setting::Fault
            | Setting::Ids
            | Setting::SlowSyncTime,
            _,
        ) => english::setting(setting, group.config()),
        _ => Key::Of(setting).phrase(group),
    }
}
