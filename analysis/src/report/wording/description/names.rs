//! Names the configurations for which a phrase holds, so that no name fits any other configuration.

use rustc_hash::{FxHashMap, FxHashSet};
use telegraft_formats::settings::Setting;

use super::Scope;
use super::statement::Property;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::lists::grouped_by;
use crate::prose::listed;
use crate::report::wording::{english, labels};

/// The keys that name configurations even if the output does not show them.
pub(super) const SUBJECT: [Key; 2] = [Key::Workload, Key::Of(Setting::System)];

/// Up to this many names of one setting repeat its noun.
const MAX_FULL_NAMES: usize = 3;

/// A key by which readers can find configurations.
pub(super) struct NamingKey {
    key: Key,
    /// The words for each group's value; `None` if the group lacks the key.
    words: Vec<Option<String>>,
    /// For each group, whether readers see its value.
    is_shown: Vec<bool>,
}

impl NamingKey {
    /// Returns the keys that vary, and that the output shows for some groups at least. `shown` has
    /// the keys that it shows for each.
    pub(super) fn all(groups: &[&Group<'_>], shown: &[Vec<Key>], scope: &Scope) -> Vec<NamingKey> {
        let mut all = Vec::new();
        for key in Key::varying(groups) {
            let is_shown = shown
                .iter()
                .map(|keys| SUBJECT.contains(&key) || keys.contains(&key));
            let is_shown: Vec<bool> = is_shown.collect();
            if is_shown.contains(&true) {
                let words = groups.iter().map(|group| words(key, group, scope));
                all.push(NamingKey {
                    key,
                    words: words.collect(),
                    is_shown,
                });
            }
        }
        all
    }

    fn can_name(&self, group: usize) -> bool {
        self.is_shown[group] && self.words[group].is_some()
    }
}

fn words(key: Key, group: &Group<'_>, scope: &Scope) -> Option<String> {
    key.value(group)?;
    Some(match (scope.own_name(key, group), key) {
        (Some(name), _) => name.to_owned(),
        // These are the words in the output's cells.
        (None, Key::Workload | Key::Of(Setting::RoundTrips | Setting::Placement)) => {
            key.phrase(group)
        }
        (None, Key::Of(Setting::Fault)) if scope.shows_stored_names => labels::phrase(key, group),
        (None, Key::Of(setting)) => english::setting(setting, group.config()),
    })
}

/// The names of some configurations.
pub(super) struct Names {
    /// The keys of which the names are made.
    pub(super) keys: Vec<Key>,
    /// Each name, with the index of a group that has it.
    all: Vec<(String, usize)>,
}

impl Names {
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// For example `chat and community`, or `election timeout 1–2 ms, 2–4 ms, 3–6 ms and 4–8 ms`.
    pub(super) fn text(&self, groups: &[&Group<'_>], scope: &Scope) -> String {
        if let [Key::Of(setting)] = self.keys[..]
            && setting != Setting::System
            && self.all.len() > MAX_FULL_NAMES
        {
            let amounts = self.all.iter().map(|(_, at)| {
                let own_name = scope.own_name(Key::Of(setting), groups[*at]);
                let amount = || english::amount(setting, groups[*at].config());
                own_name.map_or_else(amount, str::to_owned)
            });
            return format!("{} {}", title_with_unit(setting), listed(amounts, "and"));
        }
        listed(self.all.iter().map(|(name, _)| name), "and")
    }
}

/// Finds names for the phrases on one property. It goes through the groups once for each set of
/// keys that it tries, and not once for each phrase.
pub(super) struct Namer<'n> {
    keys: Vec<&'n NamingKey>,
    /// The phrase that is true of each group; `None` if readers apply no phrase to it.
    truths: &'n [Option<&'n str>],
    /// For each set of indexes of `keys`, the names that fit groups with different phrases.
    ambiguous: FxHashMap<Vec<usize>, FxHashSet<String>>,
}

impl<'n> Namer<'n> {
    pub(super) fn new(
        property: Property,
        keys: &'n [NamingKey],
        truths: &'n [Option<&'n str>],
    ) -> Self {
        // A setting's own value is a name only if the phrase explains it, as it does a hash.
        let can_name = |naming: &&NamingKey| {
            use Setting::{Fault, LeaderSite, Placement, RoundTrips, SlowReplica};
            Property::Key(naming.key) != property
                || matches!(
                    naming.key.setting(),
                    Some(RoundTrips | Placement | LeaderSite | Fault | SlowReplica)
                )
        };
        Namer {
            keys: keys.iter().filter(can_name).collect(),
            truths,
            ambiguous: FxHashMap::default(),
        }
    }

    /// Names some groups that share a phrase, by as few keys as possible.
    pub(super) fn names(&mut self, members: &[usize]) -> Option<Names> {
        let mut keys: Vec<usize> = (0..self.keys.len()).collect();
        if let Some(names) = keys.iter().find_map(|key| self.names_by(&[*key], members)) {
            return Some(names);
        }
        // Drop each key that is not needed, the last one first.
        let mut names = self.names_by(&keys, members)?;
        for at in (0..keys.len()).rev() {
            let fewer = [&keys[..at], &keys[at + 1..]].concat();
            if let Some(shorter) = self.names_by(&fewer, members) {
                keys = fewer;
                names = shorter;
            }
        }
        Some(names)
    }

    /// Returns `None` if one of the members' names by these keys also fits another phrase's group.
    fn names_by(&mut self, keys: &[usize], members: &[usize]) -> Option<Names> {
        let mut all = Vec::new();
        for &member in members {
            // A name has only the keys that its row has: an open loop may lack the clients.
            let mut own_keys = keys.to_vec();
            own_keys.retain(|key| self.keys[*key].can_name(member));
            let name = self.name(&own_keys, member);
            if name.is_empty() || self.ambiguous_names(own_keys).contains(&name) {
                return None;
            }
            all.push((name, member));
        }
        let same_names = grouped_by(all, |(name, _)| name.clone()).into_iter();
        Some(Names {
            keys: keys.iter().map(|key| self.keys[*key].key).collect(),
            all: same_names.map(|mut same| same.swap_remove(0)).collect(),
        })
    }

    fn ambiguous_names(&mut self, keys: Vec<usize>) -> &FxHashSet<String> {
        if !self.ambiguous.contains_key(&keys) {
            let mut first_phrases = FxHashMap::default();
            let mut ambiguous = FxHashSet::default();
            for (at, truth) in self.truths.iter().enumerate() {
                let Some(phrase) = truth else { continue };
                let name = self.name(&keys, at);
                if *first_phrases.entry(name.clone()).or_insert(phrase) != phrase {
                    ambiguous.insert(name);
                }
            }
            self.ambiguous.insert(keys.clone(), ambiguous);
        }
        &self.ambiguous[&keys]
    }

    /// For example `chat with 5 replicas`.
    fn name(&self, keys: &[usize], group: usize) -> String {
        let mut name = String::new();
        let mut separator = "";
        for key in keys {
            if let Some(words) = &self.keys[*key].words[group] {
                name = name + separator + words;
                separator = if separator.is_empty() { " with " } else { ", " };
            }
        }
        name
    }
}

/// Names a setting before a list of its values.
pub(super) fn title_with_unit(setting: Setting) -> &'static str {
    match setting {
        Setting::Rate => "offered rate in ops/s",
        _ => title(setting),
    }
}

/// Names a setting in a sentence or a heading.
pub(crate) fn title(setting: Setting) -> &'static str {
    match setting {
        Setting::Batch => "batch size",
        Setting::Rtt => "added RTT",
        Setting::ClientRtt => "added client RTT",
        Setting::SyncTime => "minimum fsync latency",
        Setting::Tls => "use of TLS",
        Setting::Ids => "use of message IDs",
        _ => setting.names().title,
    }
}
