//! Reads the parts of a suite: `[[also]]` tables, which add runs with settings of their own.

use std::collections::BTreeSet;

use super::design::Part;
use super::document::{Invalid, Item, Table};
use super::listed::{listed_workloads, replicas, systems, trials};
use super::source::Source;
use super::{Overrides, Suite, SuiteError, Sweep, conditions, places, sweep};
use crate::settings::Setting;
use crate::workload::Workload;
use crate::workload::bounds::MAX_LISTED;
use crate::workload::names::check_plain;

/// The key of the parts in a suite's file.
pub(super) const KEY: &str = "also";

/// The keys of a part that are not in the table of settings.
const KEYS: [&str; 6] = [
    "name",
    "systems",
    "replicas",
    "workloads",
    "trials",
    "network",
];

/// The settings whose single values are fields of a [`Part`].
const FIELD_SETTINGS: [Setting; 8] = [
    Setting::Durability,
    Setting::Mailbox,
    Setting::SyncTime,
    Setting::ClientRtt,
    Setting::Consistency,
    Setting::Targets,
    Setting::Clients,
    Setting::Rate,
];

const EXAMPLE: &str = "[[also]] with name = \"fifo\" and mailbox = \"fifo\"";

/// Returns the number of parts in a suite's file.
pub(super) fn count(table: &Table<'_>) -> usize {
    let listed = table
        .get(KEY)
        .and_then(|item| item.list(MAX_LISTED, EXAMPLE).ok());
    listed.map_or(0, |parts| parts.len())
}

/// Returns the note that the parts with these names are left out.
pub(super) fn left_out_note(names: &[String], why: &str) -> String {
    let names = names.join(", ");
    format!("these parts are left out, because {why}: {names}")
}

/// Adds the parts to `suite`, whose other settings have been read already. Returns for each part
/// the byte offset of each workload's name, or of the part if it inherits the workloads.
pub(super) fn read(
    source: &Source,
    table: &Table<'_>,
    suite: &mut Suite,
    inline_workloads: &[Workload],
    overrides: &Overrides,
) -> Result<Vec<Vec<usize>>, SuiteError> {
    let Some(item) = table.get(KEY) else {
        return Ok(Vec::new());
    };
    let configurations = suite.resolve()?.into_iter();
    let mut reader = PartReader {
        source,
        suite,
        inline_workloads,
        overrides,
        configuration_names: configurations
            .map(|configuration| configuration.name)
            .collect(),
    };
    let items = source.located(item.list(MAX_LISTED, EXAMPLE))?;
    items.iter().map(|item| reader.read_part(item)).collect()
}

struct PartReader<'a> {
    source: &'a Source,
    /// The suite with the parts so far.
    suite: &'a mut Suite,
    inline_workloads: &'a [Workload],
    overrides: &'a Overrides,
    /// The names of all configurations so far.
    configuration_names: BTreeSet<String>,
}

impl PartReader<'_> {
    fn read_part(&mut self, item: &Item<'_>) -> Result<Vec<usize>, SuiteError> {
        let source = self.source;
        let table = source.located(item.table(&format!("tables, such as {EXAMPLE}")))?;
        let mut part = source.located(self.read_settings(&table))?;
        source.located(places::check(&table, &part.sweep, &part.replicas))?;
        let offsets = match table.get("workloads") {
            Some(item) => {
                let (workloads, offsets) = listed_workloads(source, &item, self.inline_workloads)?;
                part.workloads = workloads;
                offsets
            }
            None => vec![table.offset; part.workloads.len()],
        };
        for (workload, offset) in part.workloads.iter().zip(&offsets) {
            let same_name = |known: &&Workload| known.name == workload.name;
            let other = self.suite.all_workloads().find(same_name);
            if other.is_some_and(|other| other != workload) {
                let message = format!(
                    "another workload has the name {} and is not the same: results could not tell \
                     them apart",
                    workload.name
                );
                return Err(source.error_at(*offset, message));
            }
        }
        let offset_of = |key| table.get(key).map_or(table.offset, |item| item.offset);
        let configurations = part
            .configurations(self.suite)
            .map_err(|error| source.error_at(offset_of("rate"), error.to_string()))?;
        for configuration in configurations {
            if self.configuration_names.contains(&configuration.name) {
                let message = format!(
                    "with the name {:?}, two runs would be called {}: choose another one",
                    part.name,
                    configuration.run_id(1)
                );
                return Err(source.error_at(offset_of("name"), message));
            }
            self.configuration_names.insert(configuration.name);
        }
        self.suite.also.push(part);
        Ok(offsets)
    }

    /// Reads all of a part except its `workloads`, which are the suite's at first.
    fn read_settings(&self, table: &Table<'_>) -> Result<Part, Invalid> {
        let setting_keys = sweep::settings_with_keys(&FIELD_SETTINGS).map(Setting::key);
        table.allow_only(&KEYS.into_iter().chain(setting_keys).collect::<Vec<_>>())?;
        let item = table.required("name", "name = \"fifo\"")?;
        let name = item.text("a string, such as \"fifo\"")?;
        check_plain("part", name).map_err(|error| item.invalid(error.to_string()))?;
        if self.suite.also.iter().any(|other| other.name == name) {
            return Err(item.invalid(format!("two parts have the name {name}")));
        }
        let suite = &self.suite;
        let systems = systems(table, self.overrides)?;
        let replicas = table.read("replicas", replicas)?;
        let (sweep, unswept) = Sweep::read(table, &suite.sweep, &FIELD_SETTINGS)?;
        Ok(Part {
            name: name.to_owned(),
            systems: systems.unwrap_or_else(|| suite.systems.clone()),
            replicas: replicas.unwrap_or_else(|| suite.replicas.clone()),
            workloads: suite.workloads.clone(),
            trials: table.read("trials", trials)?.unwrap_or(suite.trials),
            durability: unswept.durability.unwrap_or(suite.durability),
            mailbox: unswept.mailbox.unwrap_or(suite.mailbox),
            conditions: conditions::read(table, &unswept, suite.conditions)?,
            sweep,
            consistency: unswept.consistency,
            targets: unswept.targets,
            clients: unswept.clients,
            rate: unswept.rate,
        })
    }
}
