//! Merges the statements on one property of several configurations.
//!
//! ⚠ A phrase stands alone only if it holds for all configurations, or is a default. Any other
//! phrase names its configurations. If the output has no names for them, the item counts them, and
//! lists the values if there are several.

use rustc_hash::FxHashSet;
use telegraft_formats::settings::Setting;

use super::names::{Namer, NamingKey, SUBJECT, title_with_unit};
use super::statement::Property;
use super::{Content, Extent, Item, Scope, sites};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::lists::{distinct, grouped_by};
use crate::prose::listed;
use crate::report::context::Context;
use crate::report::context::statements::{Prominence, Statement};

/// Ends a rule to which the labels of rows have exceptions.
pub(super) const UNLESS_STATED: &str = " unless stated otherwise";

/// The most combinations of settings that an exception names, unless readers need them to know a
/// value that is not the default.
const MAX_NAMED: usize = 3;

/// The statements on one property, with an entry for each of the groups.
pub(super) struct Merger<'m> {
    pub(super) context: &'m Context<'m>,
    pub(super) property: Property,
    pub(super) groups: &'m [&'m Group<'m>],
    pub(super) statements: &'m [Option<Statement>],
    pub(super) scope: &'m Scope,
    pub(super) naming_keys: &'m [NamingKey],
}

impl Merger<'_> {
    pub(super) fn items(&self) -> Vec<Item> {
        let unshown = self.unshown();
        // An exception and its rule belong to the same outputs.
        let prominence = unshown.iter().map(|(_, said)| said.prominence).min();
        let Some(prominence) = prominence.filter(|lowest| *lowest != Prominence::Assumed) else {
            return Vec::new();
        };
        let item = |(extent, content)| Item {
            property: self.property,
            prominence,
            extent,
            content,
        };
        let truths = self.truths();
        let (_, any) = unshown[0];
        let is_uniform = truths.iter().flatten().all(|truth| *truth == any.phrase);
        let mut namer = Namer::new(self.property, self.naming_keys, &truths);
        let by_phrase = if is_uniform {
            vec![unshown]
        } else {
            grouped_by(unshown, |&(_, said)| &said.phrase)
        };
        let rule_count = by_phrase
            .iter()
            .filter(|same| same[0].1.can_be_rule)
            .count();
        let mut items = Vec::new();
        for same_phrase in &by_phrase {
            if (same_phrase.iter()).all(|(_, said)| said.prominence == Prominence::Assumed) {
                continue;
            }
            let (_, first) = same_phrase[0];
            let members: Vec<usize> = same_phrase.iter().map(|(at, _)| *at).collect();
            let is_rule = first.can_be_rule && rule_count == 1 && !self.is_subject();
            items.push(item(if is_uniform || is_rule {
                let phrase = first.phrase.clone() + self.qualifier(first);
                (Extent::General, Content::Phrase(phrase))
            } else if let Some(exception) = self.exception(&mut namer, &members, first) {
                exception
            } else if by_phrase.len() == 1 {
                (
                    self.extent_of_unshown(&truths),
                    Content::Phrase(first.phrase.clone()),
                )
            } else {
                return vec![item((self.extent_of_unshown(&truths), self.alternatives()))];
            }));
        }
        items
    }

    /// Returns the statements that the output does not make by itself, with their groups' indexes.
    fn unshown(&self) -> Vec<(usize, &Statement)> {
        let mut unshown = Vec::new();
        for (at, statement) in self.statements.iter().enumerate() {
            if let Some(
                said @ Statement {
                    is_shown: false, ..
                },
            ) = statement
                && !said.phrase.is_empty()
            {
                unshown.push((at, said));
            }
        }
        unshown
    }

    /// Returns the phrase that is true of each group. It is empty if every phrase would be false,
    /// and `None` if readers apply no phrase to the group.
    fn truths(&self) -> Vec<Option<&str>> {
        // Nobody applies clients to an open loop, or a read mode to a workload without reads.
        let needs_no_limit = matches!(
            self.property.setting(),
            Some(Setting::Clients | Setting::Consistency)
        );
        let truths = self.statements.iter().map(|statement| match statement {
            Some(statement) => Some(statement.phrase.as_str()),
            None => (!needs_no_limit).then_some(""),
        });
        truths.collect()
    }

    fn is_subject(&self) -> bool {
        SUBJECT.map(Property::Key).contains(&self.property)
    }

    /// Restricts a general phrase if the output shows other values, or if a system lacks the
    /// setting.
    fn qualifier(&self, general: &Statement) -> &'static str {
        let Some(setting) = self
            .property
            .setting()
            .filter(|setting| *setting != Setting::Rate)
        else {
            return "";
        };
        let mut statements = self.statements.iter().flatten();
        let is_lacking = |group: &&Group<'_>| match setting {
            Setting::SlowReplica => !sites::has_slow_disk(group.config()),
            _ => setting.of(group.config()).is_none(),
        };
        if statements.any(|other| other.is_shown && other.phrase != general.phrase) {
            UNLESS_STATED
        } else if !setting.is_load()
            && setting != Setting::Consistency
            && self.groups.iter().any(is_lacking)
        {
            " where applicable"
        } else {
            ""
        }
    }

    /// Gives the `members`' statement with their names, if the output has few enough of them.
    fn exception(
        &self,
        namer: &mut Namer<'_>,
        members: &[usize],
        statement: &Statement,
    ) -> Option<(Extent, Content)> {
        if self.is_subject() {
            return None;
        }
        let names = namer.names(members)?;
        let row = self.groups[members[0]].config();
        let is_needed = self.property.setting().is_some_and(|setting| {
            setting == Setting::Replicas || setting.differs_from_default(row)
        });
        if names.keys.len() > 1 && names.len() > MAX_NAMED && !is_needed {
            return None;
        }
        let follows_replicas = names.keys.contains(&Key::Of(Setting::Replicas));
        let phrase = match self.property.setting() {
            Some(Setting::Placement) if follows_replicas => sites::placed_in(row),
            _ => None,
        };
        let text = names.text(self.groups, self.scope);
        let extent = match names.keys[..] {
            [Key::Workload] => Extent::Workloads(text),
            _ => Extent::Named(text),
        };
        Some((
            extent,
            Content::Phrase(phrase.unwrap_or_else(|| statement.phrase.clone())),
        ))
    }

    /// Says for which groups one of the unshown phrases holds, if no key names them.
    fn extent_of_unshown(&self, truths: &[Option<&str>]) -> Extent {
        let unshown = self.unshown();
        let phrases: FxHashSet<&str> = unshown.iter().map(|(_, said)| &*said.phrase).collect();
        let applicable = (0..truths.len()).filter(|at| truths[*at].is_some());
        let (members, others): (Vec<usize>, Vec<usize>) =
            applicable.partition(|at| truths[*at].is_some_and(|phrase| phrases.contains(phrase)));
        if others.is_empty() {
            return Extent::General;
        }
        let directories = self.directories(&members);
        let other_directories = self.directories(&others);
        if directories.len() <= MAX_NAMED
            && directories
                .iter()
                .all(|name| !other_directories.contains(name))
        {
            return Extent::Named(listed(directories, "and"));
        }
        Extent::Counted {
            members,
            total: self.groups.len(),
        }
    }

    fn directories(&self, indexes: &[usize]) -> Vec<&str> {
        let runs = indexes.iter().flat_map(|at| &self.groups[*at].runs);
        distinct(runs.map(|run| self.context.data.source_of(run)))
    }

    /// Lists the property's values, without saying which configuration has which.
    fn alternatives(&self) -> Content {
        let mut statements = self.unshown();
        if let Property::Key(key) = self.property
            && statements.iter().all(|(_, said)| said.value.is_some())
        {
            // Without a slow disk, no replica is slow.
            let has_slow_disk =
                |(at, _): &(usize, _)| sites::has_slow_disk(self.groups[*at].config());
            if key == Key::Of(Setting::SlowReplica) && statements.iter().any(has_slow_disk) {
                statements.retain(has_slow_disk);
            }
            statements
                .sort_by(|(one, _), (other, _)| key.order(self.groups[*one], self.groups[*other]));
            let values = statements.iter().filter_map(|(_, said)| said.value.clone());
            return Content::Values {
                title: key.setting().map_or("workload", title_with_unit),
                values: distinct(values),
            };
        }
        let phrases = distinct(statements.iter().map(|(_, said)| said.phrase.as_str()));
        Content::Phrase(phrases.join(", or "))
    }
}
