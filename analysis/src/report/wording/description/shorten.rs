//! Decides which phrases of a description stay if a plot has no room for all, or if the user
//! replaces the description. It also shortens the description of a table that is handed in.

use std::cmp::Reverse;

use telegraft_formats::settings::Setting;

use super::merge::UNLESS_STATED;
use super::statement::Property;
use super::{Content, Description, Extent, Item};
use crate::groups::key::Key;
use crate::lists::distinct;
use crate::prose::listed;
use crate::report::context::statements::Prominence;
use crate::report::document::{ShortNote, Text};

/// A longer description leaves out the loads of single workloads, if its table is handed in.
const MAX_PRINTED_CHARS: usize = 160;

impl Property {
    /// Returns the property that stands for all those with which this one stays or goes. ⚠ A phrase
    /// on one of them can be the exception to a rule on another, as `chat: open loop` is to
    /// `64 clients`.
    fn family(self) -> Property {
        let setting = match self {
            Property::Replay | Property::ThinkTime => Some(Setting::Rate),
            _ => self.setting(),
        };
        match setting {
            Some(Setting::Clients | Setting::Rate) => Property::of(Setting::Rate),
            Some(Setting::Rtt | Setting::RoundTrips) => Property::of(Setting::Rtt),
            Some(Setting::SyncTime | Setting::SlowSyncTime | Setting::SlowReplica) => {
                Property::of(Setting::SyncTime)
            }
            _ => self,
        }
    }
}

impl Item {
    /// Whether the item has the planned faults, a missing fsync, or the polls that a share of reads
    /// excludes. Readers would misjudge every value without them.
    fn is_essential(&self) -> bool {
        let essential = [
            Property::of(Setting::Fault),
            Property::of(Setting::Durability),
            Property::Polls,
        ];
        self.prominence == Prominence::Notable && essential.contains(&self.property)
    }

    /// Whether the item has the system, or a condition that changes what a result means. The load
    /// and the size of the cluster are no such conditions.
    fn is_qualifier(&self) -> bool {
        let is_condition = self.property.setting().is_some_and(|setting| {
            let is_of_load = setting.is_load() || setting == Setting::Elections;
            !is_of_load && !matches!(setting, Setting::Replicas | Setting::Variant)
        });
        self.is_essential() || (self.prominence == Prominence::Notable && is_condition)
    }

    /// Whether the item is a part of the load for which a workload's name can stand. Clients are no
    /// such part, because they decide a closed loop's throughput.
    fn is_own_load(&self) -> bool {
        matches!(self.extent, Extent::Workloads(_))
            && !self.is_qualifier()
            && ![Property::Replay, Property::of(Setting::Clients)].contains(&self.property)
    }

    /// Whether a sentence that names these keys already says what the item says.
    fn is_among(&self, named: &[Key]) -> bool {
        match self.property {
            // The flushes may show that a configuration lacks the fsync that its name has.
            Property::Key(key) => named.contains(&key) && key != Key::Of(Setting::Durability),
            _ => false,
        }
    }

    fn is_offered_load(&self, has_throughput: bool) -> bool {
        self.property == Property::Replay
            || (has_throughput && self.property == Property::of(Setting::Rate))
    }
}

impl Description {
    /// Returns [`Self::short`] as the set-up of a table.
    pub(crate) fn for_table(&self) -> Text {
        Text::plain(self.short()).printed_as([self.printed()])
    }

    /// Like [`Self::short`], for a table that is handed in. In a long description, a workload's name
    /// stands for its load. ⚠ Open loops are still named, because their throughput is no capacity.
    pub(crate) fn printed(&self) -> ShortNote {
        let whole = self.short();
        let notable = self.items.iter().cloned();
        let notable = notable.filter(|item| item.prominence == Prominence::Notable);
        let (own_loads, mut items): (Vec<Item>, Vec<Item>) = notable.partition(Item::is_own_load);
        let has_rate = |item: &Item| item.property == Property::of(Setting::Rate);
        let is_short = whole.chars().count() <= MAX_PRINTED_CHARS;
        if is_short || own_loads.is_empty() || items.iter().any(has_rate) {
            return ShortNote::set_up(&whole);
        }
        // ⚠ A rule would be false without its exceptions.
        items.retain(|item| own_loads.iter().all(|own| own.property != item.property));
        let open_loops = own_loads.iter().filter_map(|item| match &item.extent {
            Extent::Workloads(names) if has_rate(item) => Some(names),
            _ => None,
        });
        let open_loops = listed(distinct(open_loops), "and");
        if !open_loops.is_empty() {
            items.push(Item {
                property: Property::of(Setting::Rate),
                prominence: Prominence::Notable,
                extent: Extent::Workloads(open_loops),
                content: Content::Phrase("open loop".to_owned()),
            });
        }
        // The sentence says it once for all rules.
        for item in &mut items {
            if let Content::Phrase(phrase) = &mut item.content {
                *phrase = phrase.trim_suffix(UNLESS_STATED).to_owned();
            }
        }
        let selected = Vec::new();
        ShortNote::SetUp(match (Description { items, selected }).short() {
            rest if rest.is_empty() => "Each workload has its own load.".to_owned(),
            rest => format!("Set-up, unless a row differs: {rest}."),
        })
    }

    /// Returns the phrases that a small plot keeps longest.
    pub(crate) fn essentials(&self) -> String {
        self.list(Item::is_essential)
    }

    /// Returns the replays and, for an output of throughput, the offered rates. Without them, equal
    /// throughputs read as equal capacities.
    pub(crate) fn offered_load(&self, has_throughput: bool) -> String {
        self.list(|item| item.is_offered_load(has_throughput))
    }

    /// Returns what a sentence without a set-up must still say, if it names these keys itself.
    pub(crate) fn qualifiers(&self, named: &[Key], has_throughput: bool) -> String {
        self.list(|item| {
            (item.is_qualifier() || item.is_offered_load(has_throughput)) && !item.is_among(named)
        })
    }

    /// Like [`Self::short`], for a sentence that names these keys itself.
    pub(crate) fn short_besides(&self, named: &[Key]) -> String {
        self.list(|item| item.prominence == Prominence::Notable && !item.is_among(named))
    }

    /// Returns [`Self::short`], and then lists with fewer and fewer phrases. The longest phrases go
    /// first. The essentials, the offered load and the selected settings stay.
    pub(crate) fn shortened(&self, has_throughput: bool) -> Vec<String> {
        let is_notable = |item: &Item| item.prominence == Prominence::Notable;
        let must_stay = |item: &Item| {
            let is_selected =
                matches!(item.property, Property::Key(key) if self.selected.contains(&key));
            is_selected || item.is_essential() || item.is_offered_load(has_throughput)
        };
        let notable = || self.items.iter().filter(|item| is_notable(item));
        let mut families = distinct(notable().map(|item| item.property.family()));
        families.retain(|family| {
            !notable().any(|item| item.property.family() == *family && must_stay(item))
        });
        families.sort_by_cached_key(|family| {
            let text = self.list(|item| is_notable(item) && item.property.family() == *family);
            Reverse(text.len())
        });
        let without_first = |count: usize| {
            self.list(|item| {
                is_notable(item) && !families[..count].contains(&item.property.family())
            })
        };
        (0..=families.len()).map(without_first).collect()
    }
}
