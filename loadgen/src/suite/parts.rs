//! The parts of a suite: `[[also]]`.

use std::collections::BTreeSet;

use super::design::Part;
use super::document::{Invalid, Item, Table};
use super::listed::{listed, replicas, systems, trials};
use super::source::Source;
use super::{Suite, SuiteError, Sweep, Workload, conditions, sweep};
use crate::workload::bounds::{CONNECTIONS, MAX_LISTED, MAX_RATE, MIN_RATE};
use crate::workload::names::check_plain;

/// The key of the parts in a suite's file.
pub(super) const KEY: &str = "also";

const KEYS: [&str; 18] = [
    "name",
    "systems",
    "replicas",
    "workloads",
    "trials",
    "durability",
    "mailbox",
    "consistency",
    "targets",
    "transport",
    "tls",
    "clients",
    "rate",
    "message_bytes",
    "network",
    "rtt",
    "sync_time",
    "client_rtt",
];

/// The settings whose single values are fields of a [`Part`].
const SINGLE: [&str; 6] = [
    "durability",
    "mailbox",
    "sync_time",
    "consistency",
    "clients",
    "rate",
];

const EXAMPLE: &str = "[[also]] with name = \"fifo\" and mailbox = \"fifo\"";

/// Returns the number of parts in a suite's file.
pub(super) fn count(table: &Table<'_>) -> usize {
    let listed = table
        .get(KEY)
        .and_then(|item| item.list(MAX_LISTED, EXAMPLE).ok());
    listed.map_or(0, |parts| parts.len())
}

/// Reads the parts of `suite`, whose other settings have been read already.
///
/// With each part it returns a byte offset for each of its workloads: that of the workload's name in
/// the part, or that of the part if it takes the suite's workloads.
pub(super) fn parts(
    source: &Source,
    table: &Table<'_>,
    suite: &Suite,
    inline: &[Workload],
) -> Result<Vec<(Part, Vec<usize>)>, SuiteError> {
    let Some(item) = table.get(KEY) else {
        return Ok(Vec::new());
    };
    let configurations = suite.configurations()?.into_iter();
    let mut reader = PartReader {
        source,
        suite,
        inline,
        workloads: suite.workloads.clone(),
        configurations: configurations.map(|each| each.name).collect(),
        parts: Vec::new(),
    };
    for item in source.located(item.list(MAX_LISTED, EXAMPLE))? {
        reader.part(&item)?;
    }
    Ok(reader.parts)
}

struct PartReader<'a> {
    source: &'a Source,
    suite: &'a Suite,
    inline: &'a [Workload],
    /// The workloads of the suite and of the parts so far. Different ones have different names.
    workloads: Vec<Workload>,
    /// The names of all configurations so far.
    configurations: BTreeSet<String>,
    parts: Vec<(Part, Vec<usize>)>,
}

impl PartReader<'_> {
    fn part(&mut self, item: &Item<'_>) -> Result<(), SuiteError> {
        let source = self.source;
        let table = source.located(item.table(&format!("tables, as {EXAMPLE}")))?;
        let mut part = source.located(self.settings(&table))?;
        let offsets = match table.get("workloads") {
            Some(item) => {
                let (workloads, offsets) = listed(source, &item, self.inline)?;
                part.workloads = workloads;
                offsets
            }
            None => vec![table.offset; part.workloads.len()],
        };
        for (workload, offset) in part.workloads.iter().zip(&offsets) {
            let same_name = |known: &&Workload| known.name == workload.name;
            let other = self.workloads.iter().find(same_name);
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
            if self.configurations.contains(&configuration.name) {
                let message = format!(
                    "with the name {:?}, two runs would be called {}: choose another one",
                    part.name,
                    configuration.run_id(1)
                );
                return Err(source.error_at(offset_of("name"), message));
            }
            self.configurations.insert(configuration.name);
        }
        self.workloads.extend(part.workloads.iter().cloned());
        self.parts.push((part, offsets));
        Ok(())
    }

    /// Reads all of a part except its `workloads`, which are the suite's at first.
    fn settings(&self, table: &Table<'_>) -> Result<Part, Invalid> {
        table.only(&KEYS)?;
        let item = table.required("name", "name = \"fifo\"")?;
        let name = item.text("text, as \"fifo\"")?;
        check_plain("part", name).map_err(|error| item.invalid(error.to_string()))?;
        if self.parts.iter().any(|(other, _)| other.name == name) {
            return Err(item.invalid(format!("two parts have the name {name}")));
        }
        let suite = self.suite;
        let systems = table.read("systems", systems)?;
        let replicas = table.read("replicas", replicas)?;
        let durability = sweep::single(table, "durability", |item| item.name("durability"))?;
        let mailbox = sweep::single(table, "mailbox", |item| item.name("mailbox"))?;
        Ok(Part {
            name: name.to_owned(),
            systems: systems.unwrap_or_else(|| suite.systems.clone()),
            replicas: replicas.unwrap_or_else(|| suite.replicas.clone()),
            workloads: suite.workloads.clone(),
            trials: table.read("trials", trials)?.unwrap_or(suite.trials),
            durability: durability.unwrap_or(suite.durability),
            mailbox: mailbox.unwrap_or(suite.mailbox),
            conditions: conditions::read(table, suite.conditions)?,
            sweep: Sweep::read(table, &suite.sweep, &SINGLE)?,
            consistency: sweep::single(table, "consistency", |item| item.name("consistency"))?,
            targets: table.read("targets", |item| item.name("targets"))?,
            clients: sweep::single(table, "clients", |item| {
                item.count(CONNECTIONS, " clients or connections")
            })?,
            rate: sweep::single(table, "rate", |item| {
                item.number(MIN_RATE..=MAX_RATE, " a second")
            })?,
        })
    }
}
