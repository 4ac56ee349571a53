//! Merges the statements on one property of several configurations.
//!
//! A phrase that all share is said once, and so is a default. Any other phrase gets the names of
//! its configurations. If the output has no names for them, the item lists the values.

use std::collections::HashSet;

use telegraft_formats::settings::Setting;

use super::statement::{Prominence, Property, Statement};
use super::{Content, Item, Scope, sites};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::lists::{distinct, grouped_by, listed};
use crate::report::wording::english;

/// The most configurations that an exception names one by one.
const MAX_NAMED: usize = 3;

/// The keys that name configurations even if the output does not show them.
const SUBJECT: [Key; 2] = [Key::Workload, Key::Of(Setting::System)];

/// The statements on one property, with an entry for each of the groups.
pub(super) struct Merger<'m> {
    pub(super) property: Property,
    pub(super) groups: &'m [&'m Group<'m>],
    pub(super) statements: &'m [Option<Statement>],
    pub(super) scope: &'m Scope,
}

impl Merger<'_> {
    pub(super) fn items(&self) -> Vec<Item> {
        let unshown = self.unshown();
        // An exception and its rule belong to the same outputs.
        let prominence = unshown.iter().map(|(_, said)| said.prominence).min();
        let Some(prominence) = prominence.filter(|lowest| *lowest != Prominence::Assumed) else {
            return Vec::new();
        };
        let item = |content| Item {
            property: self.property,
            prominence,
            content,
        };
        let by_phrase = grouped_by(unshown.iter().copied(), |&(_, said)| &said.phrase);
        let default_count = by_phrase.iter().filter(|same| same[0].1.is_default).count();
        let mut items = Vec::new();
        for same_phrase in &by_phrase {
            if (same_phrase.iter()).all(|(_, said)| said.prominence == Prominence::Assumed) {
                continue;
            }
            let (_, first) = same_phrase[0];
            let phrase = first.phrase.clone();
            let members: Vec<usize> = same_phrase.iter().map(|(at, _)| *at).collect();
            let others = self.contradicting(&phrase);
            let is_rule = first.is_default && default_count == 1 && !self.is_subject();
            items.push(item(if others.is_empty() || is_rule {
                Content::General(phrase + self.qualifier(first))
            } else if let Some(names) = self.names(&members, &others) {
                Content::Exception { names, phrase }
            } else if let [_] = by_phrase[..] {
                let names = format!("{} of {} configurations", members.len(), self.groups.len());
                Content::Exception { names, phrase }
            } else {
                return vec![item(self.alternatives())];
            }));
        }
        items
    }

    /// Returns the statements that the output does not make by itself, with their groups' indexes.
    fn unshown(&self) -> Vec<(usize, &Statement)> {
        let all = self.statements.iter().enumerate();
        all.filter_map(|(at, statement)| Some((at, statement.as_ref()?)))
            .filter(|(_, statement)| !statement.is_shown && !statement.phrase.is_empty())
            .collect()
    }

    /// Returns the indexes of the groups of which readers would believe a phrase by mistake.
    fn contradicting(&self, phrase: &str) -> Vec<usize> {
        // Nobody applies clients to an open loop, or a read mode to a workload without reads.
        let needs_no_limit = matches!(
            self.setting(),
            Some(Setting::Clients | Setting::Consistency)
        );
        let contradicts = |at: &usize| match &self.statements[*at] {
            Some(statement) => !statement.is_shown && statement.phrase != phrase,
            None => !needs_no_limit,
        };
        (0..self.groups.len()).filter(contradicts).collect()
    }

    fn setting(&self) -> Option<Setting> {
        match self.property {
            Property::Key(key) => key.setting(),
            _ => None,
        }
    }

    fn is_subject(&self) -> bool {
        SUBJECT.map(Property::Key).contains(&self.property)
    }

    /// Restricts a general phrase if the output shows other values, or if a system lacks the
    /// setting.
    fn qualifier(&self, general: &Statement) -> &'static str {
        let Some(setting) = self.setting().filter(|setting| *setting != Setting::Rate) else {
            return "";
        };
        let mut statements = self.statements.iter().flatten();
        let is_lacking = |group: &&Group<'_>| setting.of(group.config()).is_none();
        if statements.any(|other| other.is_shown && other.phrase != general.phrase) {
            " unless stated otherwise"
        } else if !setting.is_load()
            && setting != Setting::Consistency
            && self.groups.iter().any(is_lacking)
        {
            " where applicable"
        } else {
            ""
        }
    }

    /// Names the `members` so that no name fits one of the `others`: `chat`, `5 replicas`.
    fn names(&self, members: &[usize], others: &[usize]) -> Option<String> {
        if self.is_subject() {
            return None;
        }
        let mut keys = Key::varying(self.groups);
        keys.retain(|key| self.can_name(*key));
        for key in &keys {
            if let Some(names) = self.names_by(&[*key], members, others) {
                return Some(listed(names, "and"));
            }
        }
        // Drop each key that is not needed, the last one first.
        let mut names = self.names_by(&keys, members, others)?;
        for at in (0..keys.len()).rev() {
            let fewer = [&keys[..at], &keys[at + 1..]].concat();
            if let Some(shorter) = self.names_by(&fewer, members, others) {
                keys = fewer;
                names = shorter;
            }
        }
        (names.len() <= MAX_NAMED).then(|| listed(names, "and"))
    }

    /// Whether readers can find a configuration by a key.
    fn can_name(&self, key: Key) -> bool {
        // A setting's own value is a name only if the phrase explains it, as it does a hash.
        let is_explained = matches!(
            key.setting(),
            Some(Setting::RoundTrips | Setting::Fault | Setting::SlowReplica)
        );
        let is_shown = self.scope.shows_differences || self.scope.shown.contains(&key);
        SUBJECT.contains(&key)
            || (is_shown && (is_explained || Property::Key(key) != self.property))
    }

    /// Returns the members' names by these keys; `None` if one of the `others` has such a name.
    fn names_by(&self, keys: &[Key], members: &[usize], others: &[usize]) -> Option<Vec<String>> {
        let mut names = Vec::new();
        // A name has only the keys that its configuration has: an open loop may lack the clients.
        let own_keys = |at: &&usize| -> Vec<bool> {
            let values = keys.iter().map(|key| key.value(self.groups[**at]));
            values.map(|value| value.is_some()).collect()
        };
        for same_keys in grouped_by(members, own_keys) {
            let mut keys = keys.to_vec();
            keys.retain(|key| key.value(self.groups[*same_keys[0]]).is_some());
            let name_at = |at: &usize| name(&keys, self.groups[*at]);
            let other_names: HashSet<String> = others.iter().map(name_at).collect();
            for name in same_keys.into_iter().map(name_at) {
                if name.is_empty() || other_names.contains(&name) {
                    return None;
                }
                names.push(name);
            }
        }
        Some(distinct(names))
    }

    /// Lists the property's values, without saying which configuration has which.
    fn alternatives(&self) -> Content {
        let statements = self.unshown();
        let mut groups: Vec<&Group<'_>> =
            statements.iter().map(|(at, _)| self.groups[*at]).collect();
        if let Property::Key(key) = self.property
            && groups.iter().all(|group| has_telling_value(key, group))
        {
            groups.sort_by(|one, other| key.order(one, other));
            let values = groups.iter().map(|group| match key {
                Key::Workload => key.phrase(group),
                Key::Of(setting) => setting.amount(group.config()),
            });
            return Content::Values {
                title: key.setting().map_or("workload", title),
                values: distinct(values),
            };
        }
        let phrases = distinct(statements.iter().map(|(_, said)| said.phrase.as_str()));
        Content::General(phrases.join(", or "))
    }
}

/// For example `chat with 5 replicas`.
fn name(keys: &[Key], group: &Group<'_>) -> String {
    let mut phrases = Vec::new();
    for key in keys.iter().filter(|key| key.value(group).is_some()) {
        phrases.push(match key {
            // These are the words in the output's cells.
            Key::Workload | Key::Of(Setting::RoundTrips | Setting::Placement) => key.phrase(group),
            Key::Of(setting) => english::setting(*setting, group.config()),
        });
    }
    match &phrases[..] {
        [] => String::new(),
        [only] => only.clone(),
        [first, others @ ..] => format!("{first} with {}", others.join(", ")),
    }
}

/// Whether a group's value of a key can stand for its phrase.
fn has_telling_value(key: Key, group: &Group<'_>) -> bool {
    match key {
        Key::Workload => true,
        Key::Of(setting) if sites::has_phrase(setting) => {
            sites::cell_says_all(setting, group.config())
        }
        Key::Of(setting) => setting.of(group.config()).is_some(),
    }
}

/// Names a setting before a list of its values.
fn title(setting: Setting) -> &'static str {
    match setting {
        Setting::Rate => "offered rate in ops/s",
        Setting::Rtt => "added RTT",
        Setting::ClientRtt => "added client RTT",
        Setting::SyncTime => "minimum fsync latency",
        Setting::Tls => "use of TLS",
        Setting::Ids => "use of message IDs",
        _ => setting.names().title,
    }
}
