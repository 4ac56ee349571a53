//! The description of an experiment: what was run, in the same words and order in every output.
//!
//! | file | contents |
//! |---|---|
//! | `statement.rs` | what there is to say about one configuration, and how prominently |
//! | `sites.rs` | the words for simulated sites and for a slow replica |
//! | `merge.rs` | how the statements on several configurations become one list |
//!
//! An output passes its configurations and its [`Scope`], and prints a part of the list. It decides
//! nothing else, so a new setting needs no code in any output.

mod merge;
pub(super) mod sites;
mod statement;

use merge::Merger;
pub(crate) use statement::notable_settings;
use statement::{Prominence, Property};
use telegraft_formats::settings::Setting;

use super::context::Context;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::lists::{grouped_by, join_non_empty, listed};
use crate::report::document::Column;
use crate::report::document::text::one_line;

/// With commas, "no CPU limit, fsync" could be read as "no fsync".
const SEPARATOR: &str = "; ";

/// What an output says by itself, and what it was asked for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scope {
    /// The keys that have a column, an axis or a legend.
    pub(crate) shown: Vec<Key>,
    /// The keys by which the configurations were selected. Readers cannot assume their defaults.
    pub(crate) selected: Vec<Key>,
    /// Whether the output names the workloads, and whatever differs within a workload.
    pub(crate) shows_differences: bool,
    /// Whether the output has each configuration's label, such as `telegraft ×3, cpus 0.1`.
    pub(crate) shows_labels: bool,
    /// Whether the values cover only one of several operations.
    pub(crate) covers_one_operation: bool,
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
        Scope {
            shown: vec![Key::Workload],
            ..Scope::default()
        }
    }

    /// The scope of a report's plot whose lines or bars have the configurations' labels.
    pub(crate) fn with_labels() -> Self {
        Scope {
            shows_labels: true,
            ..Scope::with_differences()
        }
    }

    /// The scope of a report's table with these columns.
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
}

/// What was run, in some configurations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Description {
    items: Vec<Item>,
}

/// One entry of a description.
#[derive(Clone, Debug)]
struct Item {
    property: Property,
    prominence: Prominence,
    content: Content,
}

#[derive(Clone, Debug)]
enum Content {
    /// A phrase that holds unless an exception says otherwise.
    General(String),
    /// A phrase that holds for the named configurations.
    Exception { names: String, phrase: String },
    /// The values of a setting, if the output does not say which configuration has which.
    Values {
        title: &'static str,
        values: Vec<String>,
    },
}

/// A list has this many values of a setting. For more, it gives the first and the last.
const MAX_LISTED_VALUES: usize = 6;

impl Description {
    pub(crate) fn new(context: &Context<'_>, groups: &[&Group<'_>], scope: &Scope) -> Self {
        // `null` has the load of the clusters beside it, and none of their other settings.
        let mut clusters = groups.to_vec();
        clusters.retain(|group| !group.is_null_system());
        let described = if clusters.is_empty() {
            groups
        } else {
            &clusters
        };
        let mut items = Vec::new();
        for (property, statements) in statement::all(context, described, scope) {
            let merger = Merger {
                property,
                groups: described,
                statements: &statements,
                scope,
            };
            items.extend(merger.items());
        }
        Description { items }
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

    /// Returns the planned faults and the polls that a share of reads excludes. A small plot keeps
    /// them longest.
    pub(crate) fn faults_and_polls(&self) -> String {
        let wanted = [Property::of(Setting::Fault), Property::Polls];
        self.list(|item| wanted.contains(&item.property))
    }

    /// Returns the replays and, for a plot of throughput, the offered rates. Without them, equal
    /// throughputs read as equal capacities.
    pub(crate) fn offered_load(&self, has_throughput: bool) -> String {
        self.list(|item| {
            item.property == Property::Replay
                || (has_throughput && item.property == Property::of(Setting::Rate))
        })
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
        let mut general = Vec::new();
        let mut exceptions = Vec::new();
        for item in self.items.iter().filter(|item| is_wanted(item)) {
            match &item.content {
                Content::General(phrase) => general.push(phrase.clone()),
                Content::Exception { names, phrase } => exceptions.push((names, phrase.as_str())),
                Content::Values { title, values } => {
                    general.push(format!("{title} {}", value_list(values, "or")));
                }
            }
        }
        let by_names = grouped_by(exceptions, |(names, _)| *names);
        let exceptions = by_names.iter().map(|same_names| {
            let (names, _) = same_names[0];
            let phrases: Vec<&str> = same_names.iter().map(|(_, phrase)| *phrase).collect();
            format!("{names}: {}", phrases.join(", "))
        });
        let exceptions = join_non_empty(exceptions, SEPARATOR);
        let general = general.join(SEPARATOR);
        one_line(&if general.is_empty() || exceptions.is_empty() {
            general + &exceptions
        } else {
            format!("{general} ({exceptions})")
        })
    }
}

fn value_list(values: &[String], conjunction: &str) -> String {
    match values {
        [first, .., last] if values.len() > MAX_LISTED_VALUES => {
            format!("{} values from {first} to {last}", values.len())
        }
        _ => listed(values, conjunction),
    }
}
