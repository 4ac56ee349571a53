//! The description of an experiment: what was run, in the same words and order in every output.
//!
//! | file | contents |
//! |---|---|
//! | `statement.rs` | what there is to say about one configuration, and how prominently |
//! | `sites.rs` | the words for simulated sites and for a slow replica |
//! | `merge.rs` | how the statements on several configurations become one list |
//! | `names.rs` | the names of the configurations for which a phrase holds |
//! | `shorten.rs` | which phrases a small plot keeps, and a table that is handed in |
//!
//! An output passes its configurations and its [`Scope`], and prints a part of the list. It decides
//! nothing else, so a new setting needs no code in any output.

mod merge;
mod names;
mod shorten;
pub(crate) mod sites;
mod statement;

use std::fmt;

use merge::Merger;
use names::NamingKey;
pub(crate) use names::title;
use statement::Property;
pub(crate) use statement::notable_settings;
use telegraft_formats::results::SettingValue;
use telegraft_formats::settings::Setting;

use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::lists::grouped_by;
use crate::prose::{join_non_empty, listed};
use crate::report::context::Context;
use crate::report::context::statements::Prominence;
use crate::report::document::Column;
use crate::report::document::text::one_line;

/// With commas, "no CPU limit, fsync" could be read as "no fsync".
const SEPARATOR: &str = "; ";

/// What an output says by itself, and what it was asked for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scope {
    /// The keys that have a column, an axis or a legend.
    pub(crate) shown: Vec<Key>,
    /// Further keys that the label of each configuration has, in the order of the configurations.
    /// May be empty.
    pub(crate) shown_by_row: Vec<Vec<Key>>,
    /// The keys by which the configurations were selected. Readers cannot assume their defaults.
    pub(crate) selected: Vec<Key>,
    /// Whether the output names the workloads, and whatever differs within a workload.
    pub(crate) shows_differences: bool,
    /// Whether the output has each configuration's label, such as `telegraft ×3, cpus 0.1`.
    pub(crate) shows_labels: bool,
    /// Whether the output has the site of each replica and of the leader, and the slow replica.
    pub(crate) shows_sites: bool,
    /// Whether the output has the stored names of faults, as CSV does, in place of their labels.
    pub(crate) shows_stored_names: bool,
    /// Whether the values cover only one of several operations.
    pub(crate) covers_one_operation: bool,
    pub(crate) own_names: Vec<OwnName>,
}

/// The name under which an output shows one value of a key, such as that of `--rename`.
#[derive(Clone, Debug)]
pub(crate) struct OwnName {
    pub(crate) key: Key,
    pub(crate) value: SettingValue,
    pub(crate) name: String,
}

impl Scope {
    /// The scope of a report's table or plot that has a row or a line for each configuration.
    pub(crate) fn with_differences() -> Self {
        Scope {
            shows_differences: true,
            ..Scope::default()
        }
    }

    /// The scope of a table with a row for each run. Only the workload is sure to be in its name.
    pub(crate) fn of_runs() -> Self {
        Scope::of_keys([Key::Workload])
    }

    /// The scope of a report's plot whose lines or bars have the configurations' labels.
    pub(crate) fn with_labels() -> Self {
        Scope {
            shows_labels: true,
            ..Scope::with_differences()
        }
    }

    /// The scope of a table that shows only these keys.
    pub(crate) fn of_keys(shown: impl IntoIterator<Item = Key>) -> Self {
        Scope {
            shown: shown.into_iter().collect(),
            ..Scope::default()
        }
    }

    /// The scope of a report's table with these columns. ⚠ The names of its rows must have the
    /// workload, and whatever differs within it. Any other table needs its own scope.
    pub(crate) fn of_columns(columns: &[Column]) -> Self {
        let has_column = |key: &str| columns.iter().any(|column| column.key == key);
        let mut shown: Vec<Key> = Key::all()
            .filter(|key| has_column(key.column_key()))
            .collect();
        if has_column("offered_per_s") {
            shown.push(Key::Of(Setting::Rate));
        }
        Scope {
            shown,
            shows_labels: has_column("system"),
            ..Scope::with_differences()
        }
    }

    fn own_name(&self, key: Key, group: &Group<'_>) -> Option<&str> {
        let fits = |own: &&OwnName| own.key == key && key.value(group).as_ref() == Some(&own.value);
        Some(&self.own_names.iter().find(fits)?.name)
    }
}

/// What was run, in some configurations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Description {
    items: Vec<Item>,
    /// See [`Scope::selected`].
    selected: Vec<Key>,
}

/// One entry of a description.
#[derive(Clone, Debug)]
struct Item {
    property: Property,
    prominence: Prominence,
    extent: Extent,
    content: Content,
}

/// The configurations for which an item holds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Extent {
    /// All of them, unless an exception says otherwise.
    General,
    /// Those of the workloads with these names.
    Workloads(String),
    /// Those with these names, which are not only those of workloads.
    Named(String),
    /// Those with these indexes, for which the output has no names.
    Counted { members: Vec<usize>, total: usize },
}

#[derive(Clone, Debug)]
enum Content {
    Phrase(String),
    /// The values of a setting, if the output does not say which configuration has which.
    Values {
        title: &'static str,
        values: Vec<String>,
    },
}

impl fmt::Display for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Content::Phrase(phrase) => f.write_str(phrase),
            Content::Values { title, values } => write!(f, "{title} {}", value_list(values, "or")),
        }
    }
}

/// A list has this many values of a setting. For more, it gives the first and the last.
const MAX_LISTED_VALUES: usize = 6;

impl Description {
    pub(crate) fn new(context: &Context<'_>, groups: &[&Group<'_>], scope: &Scope) -> Self {
        // `null` has the load of the clusters beside it, and none of their other settings.
        let has_clusters = groups.iter().any(|group| !group.is_null_system());
        let mut indexes: Vec<usize> = (0..groups.len()).collect();
        indexes.retain(|at| !has_clusters || !groups[*at].is_null_system());
        let described: Vec<&Group<'_>> = indexes.iter().map(|at| groups[*at]).collect();
        let mut shown = statement::shown_keys(context, &described, scope);
        for (keys, at) in shown.iter_mut().zip(indexes) {
            keys.extend(scope.shown_by_row.get(at).into_iter().flatten());
        }
        let naming_keys = NamingKey::all(&described, &shown, scope);
        let mut items = Vec::new();
        for (property, statements) in statement::all(context, &described, shown, scope) {
            let merger = Merger {
                context,
                property,
                groups: &described,
                statements: &statements,
                scope,
                naming_keys: &naming_keys,
            };
            items.extend(merger.items());
        }
        Description {
            items,
            selected: scope.selected.clone(),
        }
    }

    /// Whether [`Self::short`] gives a value of this key.
    pub(crate) fn states(&self, key: Key) -> bool {
        let mut items = self.items.iter();
        items.any(|item| {
            item.property == Property::Key(key) && item.prominence == Prominence::Notable
        })
    }

    /// Whether there is nothing to say, as for a user's own table.
    pub(crate) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Returns what readers would not assume. Every table and plot has this list:
    /// `chat workload; 3 replicas; open loop, 402 ops/s offered; 20 ms RTT`.
    pub(crate) fn short(&self) -> String {
        self.list(|item| item.prominence == Prominence::Notable)
    }

    /// Like [`Self::short`], with the defaults that a summary states.
    pub(crate) fn for_summary(&self) -> String {
        self.list(|item| item.prominence <= Prominence::Basic)
    }

    /// Returns what [`Self::short`] leaves out.
    pub(crate) fn beyond_short(&self) -> String {
        self.list(|item| item.prominence > Prominence::Notable)
    }

    /// Returns what [`Self::for_summary`] leaves out.
    pub(crate) fn beyond_summary(&self) -> String {
        self.list(|item| item.prominence > Prominence::Basic)
    }

    pub(crate) fn whole(&self) -> String {
        self.list(|_| true)
    }

    /// Removes the settings that have several values, and returns them as the object of a sentence:
    /// `the number of replicas (1, 3 and 5)`.
    pub(crate) fn take_varied(&mut self) -> String {
        let mut varied = Vec::new();
        self.items.retain(|item| match &item.content {
            Content::Values { title, values } if item.prominence == Prominence::Notable => {
                varied.push(format!("the {title} ({})", value_list(values, "and")));
                false
            }
            _ => true,
        });
        one_line(&listed(varied, "and"))
    }

    /// Lists the wanted items, with the exceptions in parentheses at the end.
    fn list(&self, is_wanted: impl Fn(&Item) -> bool) -> String {
        let wanted = self.items.iter().filter(|item| is_wanted(item));
        let mut general = Vec::new();
        let mut exceptions = Vec::new();
        for same_extent in grouped_by(wanted, |&item| &item.extent) {
            let phrases = same_extent.iter().map(|item| item.content.to_string());
            let names = match &same_extent[0].extent {
                Extent::General => {
                    general.extend(phrases);
                    continue;
                }
                Extent::Workloads(names) | Extent::Named(names) => names.clone(),
                Extent::Counted { members, total } => {
                    format!("{} of {total} configurations", members.len())
                }
            };
            exceptions.push(format!("{names}: {}", join_non_empty(phrases, ", ")));
        }
        let exceptions = exceptions.join(SEPARATOR);
        let general = general.join(SEPARATOR);
        one_line(&if general.is_empty() || exceptions.is_empty() {
            general + &exceptions
        } else {
            format!("{general} ({exceptions})")
        })
    }
}

/// Lists the values of a setting, or gives their range if there are many.
pub(crate) fn value_list(values: &[String], conjunction: &str) -> String {
    match values {
        [first, .., last] if values.len() > MAX_LISTED_VALUES => {
            format!("{} values from {first} to {last}", values.len())
        }
        _ => listed(values, conjunction),
    }
}
