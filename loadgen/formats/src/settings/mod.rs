//! The table of settings. Each row describes one setting, and the rest follows from it.
//!
//! | what follows | where |
//! |---|---|
//! | the option, and `compare --by` | `src/options.rs` and `src/compare.rs` of the program |
//! | the key in a suite, the sweep, the run's name, `--explain` | `suite/sweep.rs` |
//! | the column in `runs.csv` | `results/rows/line.rs` |
//! | the words of reports and comparisons | `results/wording.rs` |
//!
//! The settings up to [`Setting::Tls`] have fields of their own, which `config_hash` covers. A later
//! one needs only its row in `table.rs`, and the code that acts on it. That code finds the value in
//! the run's [`Added`]. If the row says that `telegraft node` has an option of the same name, the
//! replicas get the value without further code.

mod added;
mod etcd_timing;
pub mod sites;
mod table;

mod timing;
mod value;

pub use added::Added;
pub use etcd_timing::etcd_flags;
use strum::VariantArray as _;
pub use table::Setting;
pub(crate) use timing::MAX_DELAY;
pub use timing::{TooSlow, check_delays, timeout_advice};
pub(crate) use value::CPUS;
pub use value::{Kind, Refusal, Value, count, rate, within};

use crate::systems::{Promise, System};

/// The value `none`, for a simulated network or disk condition that is switched off.
pub const NO_CONDITION: &str = "none";

/// The description of one setting: a row of the table in `table.rs`.
#[derive(Debug)]
pub struct Definition {
    /// The key in suites.
    pub key: &'static str,
    /// The topic to which the setting belongs.
    pub topic: Topic,
    /// The type of the setting's values, with their unit and bounds.
    pub kind: Kind,
    /// The default, or the value of the built-in closed loops. Reports name only other values.
    pub usual: Option<Value>,
    /// Whether suites and `bench` take a list of values. This is true for every setting in
    /// [`Added`].
    pub sweeps: bool,
    /// Whether the setting affects a system. If not, the system runs once instead of once for each
    /// value of a list.
    pub reaches: fn(System) -> bool,
    /// Whether a value other than the default is passed to `telegraft node`, as the option of the
    /// same name. A system with replicas for which `reaches` is false refuses such a value.
    pub(crate) is_node_option: bool,
    /// The name of the option's value in the help, such as `TIME`.
    pub value_name: &'static str,
    /// The help of the option. It is empty if the table generates no option for the setting.
    pub help: &'static str,
    /// The setting's description in the help of `compare --by`.
    pub about: &'static str,
    /// The label before the setting's value, in a list of all settings.
    pub label: &'static str,
    /// The setting's other names in reports.
    pub names: Names,
}

/// What a setting is about. A command takes the options of whole topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topic {
    /// What is measured.
    Subject,
    /// The number of clients, the message size and the share of reads.
    Volume,
    /// How often operations are scheduled, and how many.
    Arrival,
    /// How requests are made.
    Requests,
    /// A slower network between clients and replicas.
    ClientNetwork,
    /// The replicas' durability, mailbox and CPU limit.
    Replicas,
    /// Tuning options of the replicas, which `cluster` and `stress` take too.
    Tuning,
    /// How the connections are protected.
    Security,
    /// A slower network between the replicas, and slower disks.
    Conditions,
    /// Where replicas and clients are, and a single slow disk.
    Places,
    /// How other systems are used.
    Peers,
    /// The elections after the load.
    Elections,
}

/// The names of a setting in reports.
#[derive(Clone, Copy, Debug)]
pub struct Names {
    /// The key in CSV and JSON.
    pub key: &'static str,
    /// The name in a title, after `by`.
    pub title: &'static str,
    /// The name of a column or an axis, with the unit.
    pub head: &'static str,
    /// The name of a column in a terminal.
    pub short: &'static str,
}

impl Setting {
    /// The setting's name in options, as in `compare --by`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// All settings of a configuration: every variant except [`Setting::Part`].
    pub const ALL: [Setting; Setting::VARIANTS.len() - 1] =
        *Setting::VARIANTS.last_chunk().expect("one is left out");

    /// Returns all settings but the system and its replicas, which every row and sentence names
    /// anyway.
    pub fn except_system_and_replicas() -> impl Iterator<Item = Setting> {
        Setting::ALL.into_iter().skip(2)
    }

    /// Returns the setting's key in suite files.
    pub fn key(self) -> &'static str {
        self.definition().key
    }

    /// Returns the setting's names in reports.
    pub fn names(self) -> Names {
        self.definition().names
    }

    /// Whether the setting's value is stored in [`Added`], because it has no field of its own.
    pub fn is_added(self) -> bool {
        self > Setting::Tls && !self.is_derived()
    }

    /// Whether the setting has no column in `runs.csv`. Reports derive it from the stored workload,
    /// so within one result directory it follows from the workload's name.
    pub fn is_derived(self) -> bool {
        matches!(self, Setting::Fault | Setting::Variant)
    }

    /// Says why the system's replicas cannot have this value, if they cannot.
    pub fn refusal(self, value: Value, system: System) -> Option<String> {
        let row = self.definition();
        let name = self.name();
        let is_refused = row.is_node_option
            && row.usual != Some(value)
            && system.promises().has(Promise::Stores)
            && !(row.reaches)(system);
        if !is_refused {
            return None;
        }
        Some(format!(
            "--{name} {value} does not apply to {system}: leave out {system} or --{name}"
        ))
    }

    /// Whether the setting describes the load. Each workload has its own value, so readers cannot
    /// assume a default.
    pub fn is_load(self) -> bool {
        matches!(self.definition().topic, Topic::Volume | Topic::Arrival)
    }

    /// Whether the setting simulates a slower network or disk.
    pub fn is_condition(self) -> bool {
        let topic = self.definition().topic;
        matches!(topic, Topic::Conditions | Topic::ClientNetwork)
    }

    /// Whether the setting's value is a fraction, which reports show in percent.
    pub fn is_percentage(self) -> bool {
        matches!(self.definition().kind, Kind::Share { .. })
    }

    /// Whether the setting's value is an added delay of the network or the disk.
    pub fn is_delay(self) -> bool {
        matches!(self.definition().kind, Kind::Delay(_))
    }
}

#[cfg(test)]
mod tests {
    use strum::VariantNames;
    use telegraft_types::Consistency;
    use telegraft_types::Durability;
    use telegraft_types::Mailbox;

    use super::*;
    use crate::workload::{Targets, Tls, Transport};

    #[test]
    fn every_row_is_complete() {
        for setting in Setting::ALL {
            let row = setting.definition();
            // A workload has a table `operations`, so the count has another key.
            let key = row.key.replace("operation_count", "operations");
            assert_eq!(key.replace('_', "-"), setting.name());
            assert!(!row.about.is_empty(), "{setting:?}");
            if setting.is_added() {
                let default = row.usual.expect("earlier results have the default");
                assert_eq!(row.kind.parse(&default.to_string()).ok(), Some(default));
                assert!(row.sweeps, "{setting:?}");
            }
        }
    }

    #[test]
    fn keywords_and_defaults_match_their_enums() {
        fn check<T: VariantNames + Default + ToString>(setting: Setting) {
            let row = setting.definition();
            let words: Vec<&str> = row.kind.words().collect();
            assert_eq!(words, T::VARIANTS);
            assert_eq!(row.usual, row.kind.parse(&T::default().to_string()).ok());
        }
        check::<Consistency>(Setting::Consistency);
        check::<Targets>(Setting::Targets);
        check::<Durability>(Setting::Durability);
        check::<Mailbox>(Setting::Mailbox);
        check::<Transport>(Setting::Transport);
        check::<Tls>(Setting::Tls);
    }
}
